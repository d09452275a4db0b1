//! A plan promises an undo only if its backup fits every limit of the quarantine.

use std::fs;
use std::os::unix::fs::chown;

use nix::mount::{MsFlags, mount};
use serde_json::{Value, json};
use test_support::program::RunOutput;
use test_support::random::Random;
use test_support::sweep;

use super::host::{Chroot, KAFKA};

const CONFIG: &str = "/claim/server.properties";
const POD: &str = "/own/pod.json";
const PROMISE: &str = "can be undone";
const MIB: usize = 1 << 20;
/// The plan deletes this file of 2 MiB.
const STALE: &str = "/claim/data1/cut-0/00000000000000000050.log.deleted";
/// The files of both cgroup versions.
const CGROUP_LIMITS: [&str; 2] = ["/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"];
const CGROUP_USAGE: [&str; 2] = ["/sys/fs/cgroup/memory.stat", "/sys/fs/cgroup/memory/memory.stat"];

#[derive(Debug, Clone, Copy)]
enum Limit {
    Volume,
    EphemeralStorage,
    EmptyDir,
    PodMemory,
    CgroupMemory,
}

const LIMITS: [Limit; 5] =
    [Limit::Volume, Limit::EphemeralStorage, Limit::EmptyDir, Limit::PodMemory, Limit::CgroupMemory];

fn held_pod() -> Option<Chroot> {
    let host = Chroot::enter()?;
    host.mount(None, "/claim").log_dirs("/claim").config(CONFIG, "/claim");
    host.write(STALE, &"x".repeat(2 * MIB)).write("/own/held", "").write("/own/server.log", "");
    for path in ["/own", STALE] {
        chown(path, Some(KAFKA), Some(KAFKA)).unwrap();
    }
    Some(host)
}

/// Gives `/scratch` a `limit` of `bytes`, of which other files have `used`.
fn set_limit(host: &Chroot, limit: Limit, bytes: usize, used: usize) {
    let quantity = if bytes.is_multiple_of(MIB) { format!("{}Mi", bytes / MIB) } else { format!("{}k", bytes / 1000) };
    let (empty_dir, limits) = match limit {
        Limit::EphemeralStorage => (json!({}), json!({"ephemeral-storage": quantity})),
        Limit::EmptyDir => (json!({"sizeLimit": quantity}), json!({})),
        Limit::PodMemory => (json!({"medium": "Memory"}), json!({"memory": quantity})),
        Limit::Volume | Limit::CgroupMemory => (json!({}), json!({})),
    };
    let mounts = json!([{"name": "data", "mountPath": "/claim"}, {"name": "scratch", "mountPath": "/scratch"}]);
    let broker = json!({"name": "kafka", "image": "HELD-BY-KRESCUE", "command": ["kafka-server-start.sh", CONFIG],
        "resources": {"limits": limits}, "volumeMounts": mounts});
    let pod = json!({
        "kind": "Pod", "metadata": {"name": "kafka-0"},
        "spec": {
            "containers": [broker], "ephemeralContainers": [{"name": "krescue", "volumeMounts": mounts}],
            "volumes": [{"name": "data", "persistentVolumeClaim": {}}, {"name": "scratch", "emptyDir": empty_dir}],
        },
        "status": {"containerStatuses": [{"name": "kafka", "state": {"waiting": {}}}]},
    });
    let size = format!("size={}", if matches!(limit, Limit::Volume) { bytes } else { 1024 * MIB });
    fs::create_dir_all("/scratch").unwrap();
    mount(Some("scratch"), "/scratch", Some("tmpfs"), MsFlags::empty(), Some(&*size)).unwrap();
    host.write(POD, &pod.to_string()).write("/scratch/other/file", &"x".repeat(used));
    let memory = if matches!(limit, Limit::CgroupMemory) { bytes.to_string() } else { "max".to_owned() };
    for (limit_file, usage_file) in CGROUP_LIMITS.into_iter().zip(CGROUP_USAGE) {
        host.write(limit_file, &memory).write(usage_file, &format!("file {bytes}\nshmem {used}\ntotal_shmem {used}\n"));
    }
}

fn in_pod(host: &Chroot, line: &str) -> RunOutput {
    let session = [("DIR", "/own"), ("CONTAINER", "kafka"), ("SELF", "krescue")];
    let session = session.map(|(name, value)| (format!("KRESCUE_POD_{name}"), value.to_owned()));
    host.krescue_with(KAFKA, &session, &line.split_whitespace().collect::<Vec<_>>())
}

fn cleanup(options: &str) -> String {
    format!("--config {CONFIG} --kafka-version 4.4.0 cleanup --stale-files --quarantine /scratch/kept {options}")
}

/// Returns the text of a plan from its line about the backup on, without line breaks.
fn backup_text(ran: &RunOutput) -> String {
    let (_, text) = ran.out.split_once("  Backup ").unwrap_or_else(|| panic!("{ran:?}"));
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn an_unreadable_source_never_makes_a_backup_fit() {
    let Some(host) = held_pod() else { return };
    let plan = || backup_text(&in_pod(&host, &cleanup("")));
    for seed in sweep::seeds(0..10, 10) {
        let mut random = Random::new(seed);
        for limit in LIMITS {
            // The backup would fit if nothing else were there.
            let used = 3 * MIB + random.below(MIB);
            set_limit(&host, limit, used + random.below(2 * MIB - 8192), used);
            assert!(plan().starts_with("None"), "seed {seed}, {limit:?}: {}", plan());
            for source in [&[POD][..], &["/scratch/other"], &CGROUP_LIMITS, &CGROUP_USAGE] {
                for path in source {
                    host.mode(path, 0);
                }
                let text = plan();
                let warns = text.starts_with("None") || text.contains("Not checked");
                assert!(warns && !text.contains(PROMISE), "seed {seed}, {limit:?} without {source:?}: {text}");
                for path in source {
                    host.mode(path, 0o755);
                }
            }
            let json = fs::read_to_string(POD).unwrap();
            host.write(POD, &json[..random.below(json.len())]);
            assert!(!plan().contains(PROMISE), "seed {seed}, {limit:?} with a torn file");

            set_limit(&host, limit, (8 + random.below(8)) * MIB, used);
            assert!(plan().contains(PROMISE), "seed {seed}, {limit:?}: {}", plan());
        }
    }
}

#[test]
fn a_backup_over_a_limit_is_refused_and_the_next_step_keeps_none() {
    let Some(host) = held_pod() else { return };
    let mut next = Value::Null;
    for limit in LIMITS {
        set_limit(&host, limit, 4 * MIB, 3 * MIB);
        next = in_pod(&host, &cleanup("--apply --yes-to-all --json")).exits(4).summary()["next_command"].take();
        assert!(next.as_array().unwrap().contains(&json!("none")), "{limit:?}: {next}");
        assert!(fs::exists(STALE).unwrap() && !fs::exists("/scratch/kept").unwrap());
    }
    let next: Vec<String> = serde_json::from_value(next).unwrap();
    let ran = in_pod(&host, &format!("{} --apply --yes-to-all", next.join(" "))).exits(0);
    assert!(backup_text(&ran).starts_with("None") && !fs::exists(STALE).unwrap());
}

#[test]
fn a_pod_without_the_plugin_does_not_promise_a_backup_in_its_container() {
    let Some(host) = held_pod() else { return };
    host.write("/scratch/file", "").mode("/scratch", 0o777);
    let line = cleanup("");
    let variables = [("KUBERNETES_SERVICE_HOST".to_owned(), "localhost".to_owned())];
    let plan = || backup_text(&host.krescue_with(KAFKA, &variables, &line.split_whitespace().collect::<Vec<_>>()));
    assert!(plan().contains("Not checked"), "{}", plan());
    host.mount(None, "/scratch");
    assert!(plan().contains(PROMISE), "{}", plan());
}
