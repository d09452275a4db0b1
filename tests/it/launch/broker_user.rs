//! The broker's user is the one that starts it, whoever owns the first log dir.

use std::os::unix::fs::{MetadataExt as _, chown};
use std::path::Path;

use serde_json::json;

use super::host::{Chroot, KAFKA, ROOT, log_dirs_in};

const CONFIG: &str = "/opt/kafka/config/server.properties";
const START: &str = "/opt/kafka/bin/kafka-server-start.sh /opt/kafka/config/server.properties";
const UNIT: &str = "/etc/systemd/system/kafka.service";
const STRANGER: u32 = 5000;
const FIX: [&str; 8] = ["--config", CONFIG, "--state-dir", "/state", "preflight", "--fix", "--apply", "--yes-to-all"];

fn installed() -> Option<Chroot> {
    let host = Chroot::enter()?;
    host.tarball("/opt/kafka").log_dirs("/data").config(CONFIG, "/data");
    Some(host)
}

fn give(path: impl AsRef<Path>, user: u32) {
    chown(&path, Some(user), Some(user)).unwrap();
    for entry in path.as_ref().read_dir().into_iter().flatten() {
        give(entry.unwrap().path(), user);
    }
}

fn owners() -> [u32; 3] {
    log_dirs_in("/data").map(|dir| Path::new(&dir).metadata().unwrap().uid())
}

#[test]
fn the_files_go_to_the_user_of_the_supervisor() {
    let Some(host) = installed() else { return };
    for (file, text) in [
        (UNIT, format!("[Service]\nUser=kafka\nExecStart={START}\n")),
        ("/etc/supervisor/conf.d/kafka.conf", format!("[program:kafka]\ncommand={START}\nuser=kafka ; not root\n")),
        ("/etc/supervisord.conf", format!("[supervisord]\nuser=4242\n[program:kafka]\ncommand={START}\n")),
    ] {
        host.write(file, &text);
        for (dir, owner) in [("/data/data1", ROOT), ("/data/data1", STRANGER), ("/data", ROOT)] {
            give(dir, owner);
            let ran = host.krescue(ROOT, &FIX);
            assert_eq!(owners(), [KAFKA; 3], "{file}, {dir} of {owner}: {ran:?}");
        }
        std::fs::remove_file(file).unwrap();
    }
}

#[test]
fn the_files_go_to_the_user_of_the_pod() {
    let Some(host) = installed() else { return };
    let mounts = json!([{"name": "data", "mountPath": "/data"}]);
    let command: Vec<_> = START.split(' ').collect();
    let pod = json!({
        "kind": "Pod", "metadata": {"name": "kafka-0"},
        "spec": {
            "securityContext": {"runAsUser": KAFKA, "runAsGroup": KAFKA},
            "containers": [{"name": "kafka", "image": "HELD-BY-KRESCUE", "command": command, "volumeMounts": mounts}],
            "ephemeralContainers": [{"name": "krescue", "volumeMounts": mounts}],
        },
        "status": {"containerStatuses": [{"name": "kafka", "state": {"waiting": {}}}]},
    });
    host.write("/own/pod.json", &pod.to_string()).write("/own/held", "");
    let session = [("DIR", "/own"), ("CONTAINER", "kafka"), ("SELF", "krescue")];
    give("/data", ROOT);
    let ran =
        host.krescue_with(ROOT, &session.map(|(name, value)| (format!("KRESCUE_POD_{name}"), value.to_owned())), &FIX);
    assert_eq!(owners(), [KAFKA; 3], "{ran:?}");
}

#[test]
fn without_a_supervisor_the_order_of_the_log_dirs_does_not_matter() {
    let Some(host) = installed() else { return };
    for dir in log_dirs_in("/data") {
        for owner in [ROOT, STRANGER] {
            give(&dir, owner);
            let ran = host.krescue(ROOT, &FIX);
            assert_eq!(owners(), [KAFKA; 3], "{dir} of {owner}: {ran:?}");
        }
    }
}

#[test]
fn a_unit_that_runs_kafka_as_root_needs_no_other_owner() {
    let Some(host) = installed() else { return };
    host.unit(UNIT, &format!("ExecStart={START}"));
    give("/data/data2", ROOT);
    host.krescue(ROOT, &FIX).exits(0);
    assert_eq!(owners(), [KAFKA, ROOT, KAFKA]);
}
