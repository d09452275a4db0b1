//! An all-clear needs listeners that can start, and voters that can be reached.

use std::fs::{self, Permissions};
use std::net::TcpListener;
use std::os::unix::fs::{PermissionsExt as _, chown};

use serde_json::Value;
use test_support::fake_broker::FakeBroker;
use test_support::metadata_log::{batch, compact};
use test_support::ports::stop_listening;
use test_support::program::{RunOutput, run_output};
use test_support::security::{listener_cases, listener_settings, write_listener_files};
use test_support::skip::skip;

use crate::cli::last_stop::StoppedBroker;

const WRONG_PASSWORD: &str = "{p12}|ssl.keystore.password=XYZZY";
const NO_ENTRY: &str = "sasl.enabled.mechanisms=PLAIN";

/// A broker that is safe to start, and its configuration before any change.
struct Node {
    host: StoppedBroker,
    config: String,
}

impl Node {
    fn new() -> Self {
        let host = StoppedBroker::new();
        write_listener_files(host.home());
        Self { config: host.config(), host }
    }

    fn controller_port(&self) -> &str {
        self.config.lines().find_map(|line| line.strip_prefix("controller.quorum.voters=1@127.0.0.1:")).unwrap()
    }

    fn set(&self, settings: &str) -> &Self {
        let settings = settings
            .replace("{folder}", self.host.home().to_str().unwrap())
            .replace("{port}", &self.host.port.to_string())
            .replace("{controller}", self.controller_port());
        self.host.write("server.properties", format!("{}{settings}\n", self.config));
        self
    }

    fn listener(&self, protocol: &str, settings: &str) -> &Self {
        self.set(&listener_settings(protocol, settings))
    }

    fn preflight(&self) -> RunOutput {
        self.host.run("preflight --json --verbose")
    }

    fn verdict(&self) -> Value {
        self.preflight().summary()["verdict"].clone()
    }

    /// Returns the codes of the findings before a stop that have `text`.
    fn before_stop(&self, text: &str) -> Vec<Value> {
        let findings = self.host.run("preflight --stop --json --verbose").kind("finding").into_iter();
        findings
            .filter(|finding| finding["text"].as_str().unwrap().contains(text))
            .map(|finding| finding["code"].clone())
            .collect()
    }
}

fn closed_port() -> u16 {
    stop_listening(TcpListener::bind("127.0.0.1:0").unwrap()).port()
}

#[test]
fn the_verdict_agrees_with_a_real_broker() {
    let node = Node::new();
    for case in listener_cases() {
        let expected = match case.verdict {
            "safe" => "safe_to_start",
            "care" => "start_with_care",
            _ => "do_not_start",
        };
        let ran = node.set(&case.settings).preflight();
        let findings: Vec<_> =
            ran.kind("finding").into_iter().filter(|finding| finding["partition"].is_null()).collect();
        assert_eq!(ran.summary()["verdict"], expected, "{}\n{findings:#?}", case.settings);
        assert!(!["XYZZY", "-secret"].iter().any(|secret| ran.out.contains(secret)), "{}", ran.out);
    }
}

#[test]
fn a_fault_names_the_line_of_its_setting() {
    let node = Node::new();
    let finding = node.listener("SSL", WRONG_PASSWORD).preflight().exits(3).finding("config_invalid");
    assert_eq!(finding["line"], node.host.config().lines().count());
    assert_eq!(finding["at_boot"], "exits");
}

#[test]
fn what_only_the_broker_can_read_is_named_and_is_no_alarm() {
    let node = Node::new();
    for settings in [
        "{file}|{p12}|ssl.keystore.password=${env:STORE_PASSWORD}",
        "{p12}|ssl.keystore.password=XYZZY|ssl.keystore.type=BCFKS",
        "{p12}|ssl.keystore.password=XYZZY|ssl.provider=BCJSSE",
    ] {
        let ran = node.listener("SSL", settings).preflight().exits(0);
        assert!(ran.kind("finding").iter().any(|finding| finding["rule"] == "listener_out_of_reach"), "{}", ran.out);
        assert!(node.host.run("preflight").out.contains("listeners"), "{settings}");
    }
}

#[test]
fn a_store_is_opened_with_the_rights_of_the_user_who_can_change_the_configuration() {
    if !nix::unistd::geteuid().is_root() {
        return skip("root");
    }
    let node = Node::new();
    node.listener("SSL", WRONG_PASSWORD);
    chown(node.host.path("server.properties"), Some(4242), Some(4242)).unwrap();
    fs::set_permissions(node.host.home(), Permissions::from_mode(0o755)).unwrap();
    for (mode, exit) in [(0o644, 3), (0o600, 0)] {
        fs::set_permissions(node.host.path("client.p12"), Permissions::from_mode(mode)).unwrap();
        node.preflight().exits(exit);
    }
}

#[test]
fn a_jaas_file_needs_a_section_for_the_listener() {
    let node = Node::new();
    node.listener("SASL_PLAINTEXT", NO_ENTRY);
    let option = format!("-Djava.security.auth.login.config={}", node.host.path("jaas.conf").display());
    for (section, exit) in [("KafkaServer", 0), ("out.KafkaServer", 0), ("KafkaClient", 3)] {
        node.host.write("jaas.conf", format!("{section} {{ a.PlainLoginModule required; }};"));
        run_output(node.host.command("preflight").env("KAFKA_OPTS", &option).output().unwrap()).exits(exit);
    }
}

#[test]
fn a_dynamic_setting_may_replace_a_wrong_one() {
    let node = Node::new();
    let dir = node.host.path("data1/__cluster_metadata-0");
    let files = fs::read_dir(&dir).unwrap().map(|entry| entry.unwrap().path());
    let segment = files.filter(|path| path.extension().is_some_and(|extension| extension == "log")).max().unwrap();
    let last = node.host.run(&["dump", segment.to_str().unwrap(), "--json"]).kind("batch").pop().unwrap();
    let offset = last["last_offset"].as_i64().unwrap();
    let epoch = last["leader_epoch"].as_i64().unwrap();
    let record =
        [vec![1, 4, 0, 4], compact("1"), compact("listener.name.out.ssl.keystore.password"), compact("a"), vec![0]];
    node.host.edit(&segment, |bytes| bytes.extend(batch(offset + 1, epoch.try_into().unwrap(), &record.concat())));
    assert_eq!(node.listener("SSL", "{p12}").verdict(), "safe_to_start");
    assert_eq!(node.listener("SSL", WRONG_PASSWORD).verdict(), "start_with_care");
}

#[test]
fn the_own_entry_among_the_voters_must_lead_to_this_node() {
    let node = Node::new();
    assert_eq!(node.set("controller.quorum.voters=1@localhost:{controller}").verdict(), "safe_to_start");
    let ran = node.set("controller.quorum.voters=1@127.0.0.2:{controller}").preflight().exits(3);
    assert_eq!(ran.finding("not_looked_at")["rule"], "config");
}

#[test]
fn a_stop_is_not_safe_if_the_next_startup_may_fail() {
    let node = Node::new();
    let _broker = FakeBroker::start(&node.host.path("server.properties"));
    assert_eq!(node.listener("SSL", "{p12}").before_stop("OUT"), [Value::Null; 0]);
    assert_eq!(node.listener("SSL", WRONG_PASSWORD).before_stop("OUT"), ["config_invalid"]);
    assert_eq!(node.listener("SASL_PLAINTEXT", NO_ENTRY).before_stop("OUT"), ["not_looked_at"]);
    assert_eq!(
        node.set("controller.quorum.voters=1@127.0.0.2:{controller}").before_stop("its controller listener"),
        ["not_looked_at"]
    );
    let broker_only = format!(
        "process.roles=broker\nlisteners=PLAINTEXT://127.0.0.1:{{port}}\ncontroller.quorum.voters=2@127.0.0.1:{}",
        closed_port()
    );
    assert_eq!(node.set(&broker_only).before_stop("next startup"), ["controller_away"]);
}
