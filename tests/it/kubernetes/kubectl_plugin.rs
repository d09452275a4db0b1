//! What `kubectl krescue` sends to a fake kubectl. The drills in `tests/containers` run it on a real cluster.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Command;

use krescue::testing::format::properties::Properties;
use test_support::program::{RunOutput, run_output};

const PLUGIN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/packaging/kubectl-krescue");

/// Plays a running pod that already has krescue's container. It records each call, and what the login's stream carries.
const KUBECTL: &str = r#"#!/bin/sh
printf '%s\0' "$@" >>"$HOME/arguments"; printf '%s\n' "$1 $2 $3" >>"$HOME/calls"
case $* in
  *KRESCUE_POD_DIR*) printf '%s\n' "$@" >"$HOME/krescue" ;;
  *'dd bs=1'*)
    while read -r size name && [ "$size" != end ]; do dd bs=1 "count=$size" "of=$HOME/pod/$name" 2>/dev/null; done
    echo ready; cat >/dev/null ;;
  *'uname -m'*) echo 'x86_64||' ;;
  *ephemeral-storage*) printf %s "$POD_STORAGE" ;;
  *'du -skx'*) for last; do :; done; printf '4\t/tmp/krescue\n'; [ "$last" != /cache ] || printf '2048\t/cache\n' ;;
  *'exec -i'*) cat >/dev/null ;;
  *'{range .spec.containers'*) echo 'kafka apache/kafka' ;;
  *--ignore-not-found*) [ "$LAST_LOOK" ] && printf %s "$LAST_LOOK" ;;
  *restartPolicy*)
    if [ "$IS_HELD" ]; then echo 'u|prod|u|1|HELD-BY-KRESCUE|Always|||2|w krescue-kafka-1|krescue-kafka-1|w|apache/kafka|w|'
    else echo 'u|prod|u|1|apache/kafka|Always||today|0|krescue-kafka-live-1|krescue-kafka-live-1||||'; fi ;;
esac
"#;

struct Workstation(tempfile::TempDir);

impl Workstation {
    fn new() -> Self {
        let this = Self(tempfile::tempdir().unwrap());
        fs::create_dir(this.path("pod")).unwrap();
        this.write("bin/kubectl", KUBECTL);
        fs::set_permissions(this.path("bin/kubectl"), fs::Permissions::from_mode(0o755)).unwrap();
        this
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::create_dir_all(self.path(name).parent().unwrap()).unwrap();
        fs::write(self.path(name), content).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    fn plugin(&self, variables: &[(&str, &str)], arguments: &[&str]) -> RunOutput {
        self.plugin_through(&[], variables, arguments)
    }

    /// Runs the plugin through the command `launcher`. If it hangs, it is killed after a minute.
    fn plugin_through(&self, launcher: &[&str], variables: &[(&str, &str)], arguments: &[&str]) -> RunOutput {
        let path = format!("{}:{}", self.path("bin").display(), std::env::var("PATH").unwrap());
        let mut command = Command::new("timeout");
        command.args(["-s", "KILL", "60"]).args(launcher).arg(PLUGIN);
        command.arg("kafka-0").args(arguments).current_dir(self.0.path());
        command.env("HOME", self.0.path()).env("PATH", path).env("KRESCUE_BINARY", self.path("bin/kubectl"));
        run_output(command.envs(variables.iter().copied()).output().unwrap())
    }

    fn properties_in_pod(&self) -> Properties {
        Properties::parse(&fs::read(self.path("pod/3-client.properties")).unwrap()).unwrap()
    }

    /// Returns the content of the copy that `path` names in the pod.
    fn copy(&self, path: &str) -> Vec<u8> {
        assert!(path.starts_with("/tmp/krescue/run."), "{path}");
        fs::read(self.path("pod").join(path.rsplit('/').next().unwrap())).unwrap()
    }

    fn copy_count(&self) -> usize {
        fs::read_dir(self.path("pod")).unwrap().count()
    }
}

#[test]
fn the_files_that_the_properties_name_reach_the_pod() {
    let here = Workstation::new();
    let every_byte: Vec<u8> = (0..=255).collect();
    here.write("my 'keys'/a $(b) \\ \u{e9}\u{1f511}\n.p12", &every_byte);
    here.write("-trust \u{fc}.jks", "trust");
    here.write("token", "token\n");
    here.write("a \"b\".keytab", "");
    here.write("unnamed", "unnamed");
    let text = [
        &b"# ssl.keystore.location=unnamed \\\r\nssl.truststore.location=unnamed\r\n"[..],
        b"  ssl.keystore.\\\n   location : my\\ 'keys'/a $(b) \\\\ \\u00E9\\ud83d\\udd11\\n\\\r\n\t.p12  \n",
        b"ssl.truststore.location -trust \xfc.jks\r",
        b"sasl.jaas.config=M required /* keyTab=unnamed */ password=\"keyTab=unnamed \\\\\" \xe9\" \\\n",
        b"  keyTab = \"a \\\\\"b\\\\\".keytab\" ssl.truststore.location='-trust \xfc.jks' ticketCache=/no/such/file;\n",
        b"!comment\nsasl.oauthbearer.token.endpoint.url=file:token\nother.location=unnamed\nssl.key.password=hunter2\\",
    ]
    .concat();
    here.write("client.properties", &text);
    let ran = here.plugin(&[], &["--command-config", "client.properties", "--", "status"]).exits(0);

    let sent = here.properties_in_pod();
    let original = Properties::parse(&text).unwrap();
    let trust_store = sent.get("ssl.truststore.location").unwrap();
    assert_eq!(here.copy(sent.get("ssl.keystore.location").unwrap()), every_byte);
    assert_eq!(here.copy(trust_store), b"trust");
    let url = sent.get("sasl.oauthbearer.token.endpoint.url").unwrap();
    assert_eq!(here.copy(url.strip_prefix("file:").unwrap()), b"token\n");
    let (start, rest) = sent.get("sasl.jaas.config").unwrap().split_once("keyTab = \"").unwrap();
    let (keytab, end) = rest.split_once('"').unwrap();
    assert_eq!(start, "M required /* keyTab=unnamed */ password=\"keyTab=unnamed \\\" \u{e9}\" ");
    assert_eq!(here.copy(keytab), b"");
    assert_eq!(end, format!(" ssl.truststore.location=\"{trust_store}\" ticketCache=/no/such/file;"));
    assert!(ran.err.contains("ticketCache"), "{}", ran.err);
    assert_eq!(here.copy_count(), 5);

    let lines = |properties: &Properties| {
        properties.entries.iter().map(|entry| (entry.key.clone(), entry.line)).collect::<BTreeMap<_, _>>()
    };
    assert_eq!(lines(&sent), lines(&original));
    assert_eq!((sent.get("ssl.key.password"), sent.get("other.location")), (Some("hunter2"), Some("unnamed")));
    assert!(!here.read("arguments").contains("hunter2"));
}

#[test]
fn config_providers_are_resolved_on_the_workstation() {
    let here = Workstation::new();
    here.write("secrets/all.properties", "store=keys.p12\npassword = p\u{e4}ss\\\\ word\nunused=hunter2\n");
    here.write("secrets/key", "line 1\nline 2\n");
    here.write("outside/key", "hunter2");
    here.write("keys.p12", "keys");
    let class = "class=org.apache.kafka.common.config.provider.";
    here.write(
        "client.properties",
        format!(
            "config.providers=f,d,e\nconfig.providers.f.{class}FileConfigProvider\n\
             config.providers.d.{class}DirectoryConfigProvider\nconfig.providers.d.param.allowed.paths=/x, secrets/\n\
             config.providers.e.{class}EnvVarConfigProvider\nconfig.providers.e.param.allowlist.pattern=MY_.*\n\
             ssl.keystore.location=${{f:secrets/all.properties:store}}\nssl.keystore.key=${{d:secrets:key}}\n\
             ssl.key.password=<${{f:secrets/all.properties:password}}${{e:MY_WORD}}>\n\
             ssl.left=${{d:outside:key}}${{d:secrets/../outside:key}}${{e:OTHER}}${{f:/in/the/pod:key}}${{g:OTHER}}\n\
             unused=${{f:secrets/all.properties:unused}}\n"
        ),
    );
    here.plugin(&[("MY_WORD", " 007"), ("OTHER", "hunter2")], &["--command-config=client.properties"]).exits(0);
    let sent = here.properties_in_pod();
    assert_eq!(here.copy(sent.get("ssl.keystore.location").unwrap()), b"keys");
    assert_eq!(sent.get("ssl.keystore.key"), Some("line 1\nline 2\n"));
    assert_eq!(sent.get("ssl.key.password"), Some("<p\u{e4}ss\\ word 007>"));
    assert!(!here.read("pod/3-client.properties").contains("hunter2"));
    assert_eq!(here.copy_count(), 2);
}

#[test]
fn a_file_in_the_command_is_the_workstations_if_it_exists_there() {
    for (arguments, copies, command) in [
        (&["--", "status", "--command-config", "a b"][..], 1, "status"),
        (&["--", "--command-config=a b", "status", "it's\n"], 1, "status\nit's\n"),
        (&["--command-config", "a b", "--", "status", "--command-config", "a b"], 1, "status"),
        (&["--", "status", "--command-config", "/of/the/pod"], 0, "status\n--command-config\n/of/the/pod"),
        (&["--", "dump", "--", "--command-config", "a b"], 0, "dump\n--\n--command-config\na b"),
    ] {
        let here = Workstation::new();
        here.write("a b", "");
        here.plugin(&[], arguments).exits(0);
        let call = here.read("krescue");
        assert!(call.ends_with(&format!("/tmp/krescue/krescue\n{command}\n")), "{call}");
        assert_eq!((here.copy_count(), call.matches("KRESCUE_COMMAND_CONFIG=a b\n").count()), (copies, copies));
    }
}

#[test]
fn a_login_that_cannot_be_read_is_refused_before_any_request() {
    let here = Workstation::new();
    here.write("folder", "ssl.keystore.location=pod");
    let class = "org.apache.kafka.common.config.provider.FileConfigProvider";
    here.write("key", format!("config.providers=f\nconfig.providers.f.class={class}\nssl.key.password=${{f:key:pw}}"));
    for (arguments, cause) in [
        (&["--command-config", "missing"][..], "missing"),
        (&["--command-config", "folder"], "not a readable file"),
        (&["--command-config", "key"], "the key pw"),
        (&["--command-config", "key", "--", "status", "--command-config", "folder"], "only one"),
        (&["--command-config", "key", "--", "--broker-login"], "either"),
        (&["--command-config"], "needs a value"),
    ] {
        let error = here.plugin(&[], arguments).exits(2).err;
        assert!(error.contains(cause) && !here.path("calls").exists(), "{error}");
    }
}

#[test]
fn every_request_and_printed_command_has_the_cluster_and_the_user() {
    let here = Workstation::new();
    let variables = [("IS_HELD", "yes"), ("LAST_LOOK", "|u|HELD-BY-KRESCUE")];
    let ran = here.plugin(&variables, &["--kubeconfig", "it's mine", "--as=sre", "--context", "eu"]).exits(0);
    let calls = here.read("calls");
    assert!(calls.lines().all(|call| call == "--kubeconfig=it's mine --context=eu --as=sre"), "{calls}");
    let release = r"kubectl krescue kafka-0 -n prod --context eu --kubeconfig 'it'\''s mine' --as sre --release";
    assert!(ran.err.contains("still held") && ran.err.contains(release), "{}", ran.err);
}

#[test]
fn a_pod_is_called_held_only_if_the_last_look_shows_that() {
    for (last_look, says) in [
        ("", "unknown whether"),
        ("|new|apache/kafka", "no longer held"),
        ("2027-01-01T00:00:00Z|u|HELD-BY-KRESCUE", "no longer held"),
    ] {
        let error = Workstation::new().plugin(&[("IS_HELD", "yes"), ("LAST_LOOK", last_look)], &[]).exits(0).err;
        assert!(error.contains(says) && !error.contains("still held"), "{error}");
    }
}

#[test]
fn the_plugin_hangs_up_and_ends_although_its_signals_are_lost() {
    let here = Workstation::new();
    // A shell cannot trap a signal that was ignored when it started.
    let launcher = ["sh", "-c", r#"trap '' HUP TERM CONT; exec "$@""#, "sh"];
    here.plugin_through(&launcher, &[], &["--", "status"]).exits(0);
    assert_eq!(here.read("arguments").matches(": >run.done").count(), 1);
}

#[test]
fn the_binary_is_copied_only_if_it_fits_the_storage_limit() {
    for (storage, fits) in [
        ("main \n", true),
        ("main 4Mi\n", true),
        ("main 3Mi\n", false),
        // A tenth of the limit stays free.
        ("main 3300Ki\n", false),
        ("main 2M\nmain \nmain 2e6\n", true),
        ("main 1Mi\ninit 2Mi\ninit 2Mi\n", false),
        ("main \ninit 1G\n", true),
        ("main 3000000000m\n", false),
        ("main 4Mi\ndir /cache\n", false),
        ("main 6Mi\ndir /cache\n", true),
    ] {
        let here = Workstation::new();
        here.write("binary", vec![0; 3 << 20]);
        let launcher = ["env", "KRESCUE_BINARY=binary"];
        let ran = here.plugin_through(&launcher, &[("POD_STORAGE", storage)], &["--", "status"]);
        assert_eq!(ran.exit, if fits { 0 } else { 4 }, "{storage}: {}", ran.err);
        assert_eq!(here.read("arguments").contains("mv new.$$ krescue"), fits, "{storage}");
    }
}
