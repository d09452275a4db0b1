//! A broker under Docker or in a pod, from the files that the engine or the kubectl plugin leaves.

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::{MetadataExt as _, chown};
use std::path::Path;

use serde_json::{Value, json};
use test_support::program::RunOutput;

use super::host::{Chroot, KAFKA, ROOT, SETTINGS, log_dirs_in};

const HOME: &str = "/var/lib/docker/containers/c";
const VOLUME: &str = "/var/lib/docker/volumes/data/_data";
const WRITTEN: &str = "/var/lib/docker/overlay2/m/diff";
const IMAGE: &str = "/var/lib/docker/overlay2/i/diff";
const CONFIG: &str = "/opt/kafka/config/server.properties";
const START_SCRIPT: &str = "/etc/kafka/docker/run";
const RECOVER: [&str; 5] = ["recover", "--hand-over", "clean", "--apply", "--yes-to-all"];

/// Returns the variables for the node's settings, and `more`.
fn variables(more: &str) -> Vec<(String, String)> {
    let settings = format!("{SETTINGS}log.dirs={}\n{more}", log_dirs_in("/data").join(","));
    let pairs = settings.lines().filter_map(|line| line.split_once('='));
    pairs.map(|(key, value)| (format!("KAFKA_{}", key.to_uppercase().replace('.', "_")), value.to_owned())).collect()
}

fn crashed(host: &Chroot, data: &str) {
    host.log_dirs(data);
    fs::remove_file(format!("{data}/data1/.kafka_cleanshutdown")).unwrap();
}

fn is_recovered(data: &str) -> bool {
    Path::new(data).join("data1/.kafka_cleanshutdown").exists()
}

fn docker_host() -> Option<Chroot> {
    let host = Chroot::enter()?;
    crashed(&host, VOLUME);
    host.write("/var/lib/docker/image/overlay2/layerdb/mounts/c/mount-id", "m")
        .write("/var/lib/docker/overlay2/m/lower", "i/diff")
        .write("/run/docker.sock", "")
        .write(&format!("{IMAGE}{START_SCRIPT}"), "#!/bin/sh\n")
        .tarball(&format!("{IMAGE}/opt/kafka"));
    Some(host)
}

fn describe(host: &Chroot, state: &Value, settings: &str) {
    let env: Vec<_> = variables(settings).iter().map(|(name, value)| format!("{name}={value}")).collect();
    let container = json!({
        "Name": "/broker", "Driver": "overlay2", "State": state, "Path": START_SCRIPT, "LogPath": format!("{HOME}/c-json.log"),
        "Config": {"Image": "apache/kafka", "Env": env, "User": "4242:4242"},
        "MountPoints": {"/data": {"Type": "volume", "Name": "data", "Spec": {"Source": "data"}}},
        "NetworkSettings": {"Networks": {"app": {}}},
    });
    host.write(&format!("{HOME}/config.v2.json"), &container.to_string());
}

fn findings(run: &RunOutput, code: &str) -> String {
    run.kind("finding").iter().filter(|finding| finding["code"] == code).map(Value::to_string).collect()
}

#[test]
fn a_container_is_chosen_by_its_name() {
    let Some(host) = docker_host() else { return };
    describe(&host, &json!({"ExitCode": 137}), "");
    // The other node has the same id, so only the name tells them apart.
    host.tarball("/app/k").log_dirs("/d").config("/c/k.properties", "/d");
    host.unit("/etc/systemd/system/kafka.service", "ExecStart=/app/k/bin/kafka-server-start.sh /c/k.properties");
    for arguments in [&["status"][..], &["status", "--node", "1"]] {
        let error = host.krescue(ROOT, arguments).exits(2).err;
        assert!(error.contains("--node broker ") && error.contains("--config /c/k.properties"), "{error}");
    }
    let status = host.krescue(ROOT, &["status", "--node", "broker", "--json"]).lines().remove(0);
    assert_eq!(status["log_dirs"], json!(log_dirs_in(VOLUME)));
}

#[test]
fn a_start_script_that_fails_is_a_crash_loop_until_the_container_is_stopped() {
    let Some(host) = docker_host() else { return };
    let now = jiff::Timestamp::now().to_string();
    let line = json!({"log": "CLUSTER_ID is required.\n", "stream": "stdout", "time": now});
    host.write(&format!("{HOME}/c-json.log"), &format!("{line}\n"));
    describe(
        &host,
        &json!({"Running": true, "Restarting": true, "ExitCode": 1, "StartedAt": now, "FinishedAt": now}),
        "",
    );
    let check = host.krescue(ROOT, &["preflight", "--json"]).exits(3);
    assert!(check.out.contains("CLUSTER_ID is required."), "{}", check.out);
    assert!(check.summary().to_string().contains("docker stop -t 600 broker"), "{}", check.summary());
    let dirs = log_dirs_in(VOLUME).join(",");
    for options in [&[][..], &["--log-dirs", &dirs]] {
        let refusal = host.krescue(ROOT, &[options, &RECOVER].concat()).exits(4).err;
        assert!(refusal.contains("docker stop -t 600 broker") && !is_recovered(VOLUME), "{refusal}");
    }
    describe(&host, &json!({}), "");
    let run = host.krescue(ROOT, &RECOVER);
    assert!(is_recovered(VOLUME), "{}{}", run.out, run.err);
}

#[test]
fn a_bad_variable_is_named_even_if_the_configuration_is_half_written() {
    let Some(host) = docker_host() else { return };
    describe(&host, &json!({}), "num.io.threads=many");
    host.write(&format!("{WRITTEN}{CONFIG}"), "node.id=1\n");
    let check = host.krescue(ROOT, &["preflight", "--json"]).exits(3);
    assert_eq!(check.summary()["verdict"], "do_not_start");
    assert!(findings(&check, "config_invalid").contains("KAFKA_NUM_IO_THREADS"), "{}", check.out);
}

#[test]
fn an_edit_of_the_mounted_settings_counts_before_the_next_start() {
    let Some(host) = docker_host() else { return };
    describe(&host, &json!({}), "");
    let mounted = format!("{WRITTEN}/mnt/shared/config/server.properties");
    let generated = format!("{WRITTEN}{CONFIG}");
    let text = format!("{SETTINGS}log.dirs={}\nnum.io.threads=many", log_dirs_in("/data").join(","));
    host.write(&mounted, "num.io.threads=many").write(&generated, &text);
    let problems = || findings(&host.krescue(ROOT, &["preflight", "--json"]), "config_invalid");
    assert!(problems().contains("num.io.threads"));
    fs::File::open(generated).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    host.write(&mounted, "num.io.threads=8");
    assert_eq!(problems(), "");
}

#[test]
fn a_config_provider_reads_the_files_of_the_container_only() {
    let Some(host) = docker_host() else { return };
    describe(&host, &json!({}), "");
    let provider =
        "config.providers=f\nconfig.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider";
    let text = format!(
        "{SETTINGS}log.dirs={}\n{provider}\nnum.io.threads=${{f:/secrets/values:n}}",
        log_dirs_in("/data").join(",")
    );
    host.write(&format!("{WRITTEN}{CONFIG}"), &text).write("/secrets/values", "n=8");
    let problems = || findings(&host.krescue(ROOT, &["preflight", "--json"]), "config_invalid");
    assert!(problems().contains("does not exist"));
    // A directory of the writable layer hides a link of the image.
    host.link(&format!("{IMAGE}/secrets"), "/secrets").write(&format!("{WRITTEN}/secrets/other"), "");
    assert!(problems().contains("does not exist"));
    // This link is a loop in the container, and leads to the file on the host.
    let file = format!("{WRITTEN}/secrets/values");
    host.link(&file, "/secrets/values").write("/secrets/values", "n=many");
    assert_eq!(problems(), "");
    fs::remove_file(&file).unwrap();
    host.write(&file, "n=few").write("/secrets/values", "n=8");
    assert!(problems().contains("num.io.threads"));
}

#[test]
fn root_follows_no_link_in_a_volume() {
    let Some(host) = docker_host() else { return };
    describe(&host, &json!({}), "");
    let checkpoint = format!("{VOLUME}/data1/recovery-point-offset-checkpoint");
    fs::rename(&checkpoint, "/home/kafka/checkpoint").unwrap();
    host.link(&checkpoint, "/home/kafka/checkpoint");
    let run = host.krescue(ROOT, &["preflight", "--json"]);
    assert!(run.out.contains("is a link of a container"), "{}", run.out);
}

#[test]
fn a_controller_is_reached_by_the_name_of_its_container() {
    let Some(host) = docker_host() else { return };
    describe(&host, &json!({}), "process.roles=broker\ncontroller.quorum.voters=2@controller:9093");
    let _port = TcpListener::bind("127.0.0.7:9093").unwrap();
    for (network, is_running, is_away) in [("app", true, false), ("app", false, true), ("other", false, false)] {
        let peer = json!({
            "Name": "/app-controller-1", "State": {"Running": is_running, "Pid": std::process::id()},
            "NetworkSettings": {"Networks": {network: {"Aliases": ["controller"], "IPAddress": "127.0.0.7"}}},
        });
        host.write("/var/lib/docker/containers/p/config.v2.json", &peer.to_string());
        let away = findings(&host.krescue(ROOT, &["preflight", "--json"]), "controller_away");
        assert_eq!(!away.is_empty(), is_away, "{network}, {is_running}: {away}");
    }
}

#[test]
fn a_volume_without_its_container_takes_the_version_from_an_image_or_the_metadata() {
    let Some(host) = docker_host() else { return };
    host.write("/var/lib/docker/overlay2/old/diff/opt/kafka/libs/kafka_2.13-3.9.1.jar", "");
    let check = || host.krescue(ROOT, &["preflight", "--json"]).out;
    assert!(check().contains(r#""4.4.0","version_source":"no other image"#), "{}", check());
    fs::remove_dir_all(IMAGE).unwrap();
    assert!(check().contains(r#""4.4.0","version_source":"the metadata"#), "{}", check());
    let run = host.krescue(ROOT, &RECOVER);
    assert!(is_recovered(VOLUME), "{}{}", run.out, run.err);
}

#[test]
fn the_version_can_be_in_the_server_log_or_be_a_tag_of_confluent() {
    let Some(host) = Chroot::enter() else { return };
    let lines = [
        "Registered kafka:type=kafka.Log4jController MBean (kafka.utils.Log4jControllerRegistration$)",
        "Recovering 1 logs from /data/data1 since no clean shutdown file was found (kafka.log.LogManager)",
        "Kafka version: 4.4.2 (org.apache.kafka.common.utils.AppInfoParser)",
    ];
    let log = lines.map(|line| format!("[2026-11-30 10:00:00,000] INFO {line}\n")).concat();
    host.log_dirs("/data").config(CONFIG, "/data").write("/opt/kafka/logs/server.log", &log);
    for (options, version) in [(&[][..], "4.4.2"), (&["--kafka-version", "7.6.1"], "3.6.1")] {
        let status = host.krescue(ROOT, &[options, &["status", "--json"]].concat()).lines().remove(0);
        assert_eq!(status["kafka_version"], version, "{status}");
    }
}

#[test]
fn an_unusable_state_dir_leads_to_a_command_that_works() {
    let Some(host) = Chroot::enter() else { return };
    crashed(&host, "/data");
    host.mount(None, "/var/tmp").mode("/home/kafka", 0o500);
    let refusal = host.krescue(KAFKA, &RECOVER).exits(4).err;
    assert!(refusal.contains("the undo and the audit log in /var/tmp/krescue-4242"), "{refusal}");
    let command = refusal[refusal.find("--state-dir").unwrap()..].lines().next().unwrap();
    let run = host.krescue(KAFKA, &command.split(' ').collect::<Vec<_>>());
    assert!(is_recovered("/data") && Path::new("/var/tmp/krescue-4242/audit.jsonl").exists(), "{}{}", run.out, run.err);
}

#[test]
fn the_brokers_user_recovers_a_log_dir_that_has_roots_user_or_group() {
    let Some(host) = Chroot::enter() else { return };
    crashed(&host, "/data");
    let marker = "/data/data1/.kafka_cleanshutdown";
    // These are the root of a claim with `fsGroup`, and the volume of Apache's image.
    for (uid, gid, mode) in [(ROOT, KAFKA, 0o2775), (KAFKA, ROOT, 0o775)] {
        chown("/data/data1", Some(uid), Some(gid)).unwrap();
        let run = host.mode("/data/data1", mode).krescue(KAFKA, &RECOVER);
        assert_eq!(
            fs::metadata(marker).map(|metadata| [metadata.uid(), metadata.gid()]).ok(),
            Some([KAFKA; 2]),
            "{}",
            run.err
        );
        fs::remove_file(marker).unwrap();
    }
}

/// The broker mounts a part of its claim at `/data`.
const IN_CLAIM: &str = "/krescue-volumes/data/part";

fn pod_host() -> Option<Chroot> {
    let host = Chroot::enter()?;
    host.mount(None, "/plugin")
        .mount(None, "/krescue-volumes/data")
        .tarball("/opt/kafka")
        .write(START_SCRIPT, "#!/bin/sh\n");
    crashed(&host, IN_CLAIM);
    Some(host)
}

fn describe_pod(host: &Chroot, image: &str, state: &str, script: &str) {
    let pod = json!({
        "kind": "Pod",
        "metadata": {
            "name": "kafka-1", "namespace": "prod", "labels": {"strimzi.io/cluster": "main"},
            "ownerReferences": [{"kind": "StrimziPodSet", "name": "main-brokers"}],
        },
        "spec": {
            "containers": [{
                "name": "kafka", "image": image, "command": ["sh", "-c", format!("{script}; exec {START_SCRIPT}")],
                "volumeMounts": [{"name": "data", "mountPath": "/data", "subPath": "part"}],
            }],
            "ephemeralContainers": [{"name": "own", "volumeMounts": [{"name": "data", "mountPath": "/krescue-volumes/data"}]}],
        },
        "status": {"containerStatuses": [{"name": "kafka", "state": {state: {}}}]},
    });
    host.write("/plugin/pod.json", &pod.to_string());
}

fn in_pod(host: &Chroot, arguments: &[&str]) -> RunOutput {
    let session = [("DIR", "/plugin"), ("CONTAINER", "kafka"), ("SELF", "own")];
    let session = session.map(|(name, value)| (format!("KRESCUE_POD_{name}"), value.to_owned()));
    host.krescue_with(KAFKA, &[variables(""), session.into()].concat(), arguments)
}

#[test]
fn an_offline_plan_needs_a_hold_that_the_kubelet_has_seen() {
    let Some(host) = pod_host() else { return };
    let held = "HELD-BY-KRESCUE";
    for (image, state, step) in
        [("apache/kafka", "waiting", "hold"), (held, "running", "hold"), (held, "waiting", "release")]
    {
        describe_pod(&host, image, state, "set -e");
        in_pod(&host, &["rescue-pod", "--plugin", step]).exits(0);
        let refusal = in_pod(&host, &RECOVER).exits(4).err;
        assert!(refusal.contains("kubectl krescue kafka-1 -n prod --hold") && !is_recovered(IN_CLAIM), "{refusal}");
    }
    in_pod(&host, &["rescue-pod", "--plugin", "hold"]).exits(0);
    let run = in_pod(&host, &RECOVER);
    assert!(is_recovered(IN_CLAIM), "{}{}", run.out, run.err);
    assert!(run.out.contains("kubectl krescue kafka-1 -n prod -- undo"), "{}", run.out);
    assert!(Path::new("/krescue-volumes/data/krescue/audit.jsonl").exists());
}

#[test]
fn a_hold_pauses_the_operator_and_needs_the_data_on_a_volume() {
    let Some(host) = pod_host() else { return };
    describe_pod(&host, "apache/kafka", "waiting", "set -e");
    let answer = in_pod(&host, &["rescue-pod", "--plugin", "check"]).exits(0).out;
    assert_eq!(answer, "pause kafkas.kafka.strimzi.io main strimzi.io/pause-reconciliation ReconciliationPaused\n");
    describe_pod(&host, "apache/kafka", "waiting", "export KAFKA_LOG_DIRS=/home/kafka/logs");
    assert!(in_pod(&host, &["rescue-pod", "--plugin", "check"]).exits(4).err.contains("/home/kafka/logs"));
}

#[test]
fn the_variables_are_the_settings_only_if_the_command_is_understood() {
    let Some(host) = pod_host() else { return };
    for (script, is_known) in [
        ("export KAFKA_NODE_ID=${HOSTNAME##*-}", true),
        ("export KAFKA_LOG_RETENTION_MS=$(cat /limit)", false),
        (". /scripts/settings.sh", false),
    ] {
        describe_pod(&host, "apache/kafka", "waiting", script);
        let check = in_pod(&host, &["preflight", "--json"]);
        assert_eq!(findings(&check, "config_invalid") + &findings(&check, "controller_away"), "", "{script}");
        assert_eq!(!check.out.contains("no server.properties is known"), is_known, "{script}: {}", check.out);
        assert!(check.out.contains(IN_CLAIM), "{}", check.out);
    }
}
