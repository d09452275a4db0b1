//! A quorum of one voter: a combined node, or a controller with one broker.

use krescue::engine::{Confirmed, JobOutcome, JobSpec, PlanStore, Who};
use krescue::terms::Timestamp;
use krescue::testing::engine::apply_here;
use test_support::metadata_damage::{DAMAGE, Log, damage, names};
use test_support::real_kafka::tree;
use test_support::storage::StoppingStorage;

use super::cluster::{COMBINED, Cluster, Quorum};

const GUARD: &str = "krescue-is-repairing.cleaned";
/// The cleanup policy of `table`, and the numbers of ACLs and SCRAM users.
const ALL_SETTINGS: &str = "compact 1 1";
/// The damage that is tried on a broker-only node. The rest differs only for the only voter.
const OF_BROKER: [&str; 12] = [
    "torn tail",
    "flipped bit below",
    "flipped bit above",
    "segment missing above",
    "newest snapshot: flipped bit",
    "newest snapshot: truncated",
    "newest snapshot: empty",
    "no snapshot, log start above 0",
    "stale .checkpoint.part",
    "quorum-state empty",
    "leader-epoch-checkpoint zeroed",
    "directory lost",
];

/// Applies the recommended repair to node 1, which must be `expected`, and proves the result.
fn repair_only_voter(cluster: &mut Cluster, expected: &str) -> String {
    assert_eq!(cluster.advice(1), expected);
    cluster.apply(1, &[if expected == "rebuild" { "rebuild" } else { "repair" }]);
    assert_eq!(cluster.advice(1), "none");
    cluster.start(&[1]);
    if expected != "rebuild" {
        assert_eq!(cluster.ask("settings"), ALL_SETTINGS);
    }
    cluster.prove(&[1]);
    expected.to_owned()
}

/// Starts a node on its damaged log, which makes strays, and kills it.
fn make_strays(cluster: &mut Cluster, id: usize) {
    cluster.start(&[id]);
    cluster.kill(&[id]);
    assert!(!cluster.strays(id).is_empty());
}

pub(super) fn only_voter(version: &str) {
    let mut cluster = Cluster::fill(version, Quorum::Static, &[COMBINED]);
    let role = "only voter";
    cluster.case(role, "killed during a rebuild, then started", interrupted);
    for (name, expected) in [("directory lost", "rebuild"), ("flipped bit below", "merge")] {
        cluster.case(role, &format!("{name}, then started"), |cluster| {
            damage(name)(&cluster.log(1));
            make_strays(cluster, 1);
            if expected == "merge" {
                // The node has gone back to the deleted topic of this name, and has made an empty directory for it.
                let refusal = cluster.refuses(1, &["repair"], "metadata_conflict");
                let empty = "in reborn-0 on node 1 (it has no record)";
                assert!(refusal.contains(empty), "{refusal}");
                let dirs = ["data1", "data2"].map(|log_dir| cluster.folder(1).join(log_dir).join("reborn-0"));
                let dir = dirs.iter().find(|dir| dir.exists()).unwrap();
                std::fs::rename(dir, cluster.folder(1).join("reborn-0")).unwrap();
            }
            repair_only_voter(cluster, expected)
        });
    }
    for (name, damage, expected) in DAMAGE {
        cluster.case(role, name, |cluster| {
            damage(&cluster.log(1));
            repair_only_voter(cluster, expected)
        });
    }
    cluster.finish();
}

/// Kafka exits on an unfinished repair, marks nothing stray, and leaves a state from which the repair can go on.
fn interrupted(cluster: &mut Cluster) -> String {
    damage("only snapshot: empty")(&cluster.log(1));
    let shown = cluster.krescue(1, 3, &["metadata", "rebuild"]);
    let hash = shown.lines.last().unwrap()["plan"].as_str().unwrap().to_owned();
    let state = cluster.folder(1).join("state");
    let stored = PlanStore::new(&state).find(&hash).unwrap();
    let spec = JobSpec::of(&stored, Timestamp(0), Who::named("tester"), Confirmed::ByHash);
    let log = cluster.log(1);
    let all = cluster.log(1).segments().len();
    // The first kill leaves only the guard file, the second a part of the old segments, and the third none.
    for segments_left in [all, all - 1, 0] {
        let mut changes = 0;
        while !log.0.join(GUARD).exists() || log.segments().len() > segments_left {
            let before = names(&log.0);
            let outcome = apply_here(&StoppingStorage::after(changes), &state, &stored, &spec, |_| ());
            assert!(outcome != JobOutcome::Done && changes < 1000, "{outcome:?}");
            changes = if names(&log.0) == before { changes + 1 } else { 0 };
        }
        let output = cluster.fail_to_start(1);
        assert!(output.contains("krescue-is-repairing"), "{output}");
        assert_eq!(cluster.strays(1), Vec::<String>::new());
    }
    cluster.krescue(1, 0, &["metadata", "rebuild", "--apply", "--yes", &hash]);
    cluster.start(&[1]);
    cluster.prove(&[1]);
    "rebuild, resumed".to_owned()
}

pub(super) fn standalone(version: &str) {
    let mut cluster = Cluster::fill(version, Quorum::Dynamic, &[COMBINED]);
    for (name, expected) in [("directory lost", "rebuild"), ("flipped bit above", "merge")] {
        cluster.case("only voter, dynamic", name, |cluster| {
            damage(name)(&cluster.log(1));
            repair_only_voter(cluster, expected)
        });
    }
    cluster.finish();
}

/// Node 1 is the controller, and node 2 the broker.
pub(super) fn separate_controller(version: &str) {
    let mut cluster = Cluster::fill(version, Quorum::Static, &["controller", "broker"]);
    controller_cases(&mut cluster);
    let refetch = |cluster: &mut Cluster| {
        let advice = cluster.advice(2);
        cluster.apply(2, &["repair"]);
        cluster.start(&[2]);
        cluster.prove(&[2]);
        advice
    };
    cluster.case("broker-only", "segment missing above, then started", |cluster| {
        damage("segment missing above")(&cluster.log(2));
        cluster.refuses(2, &["repair"], "quorum_unsafe");
        cluster.start(&[1]);
        make_strays(cluster, 2);
        refetch(cluster)
    });
    for name in OF_BROKER {
        cluster.case("broker-only", name, |cluster| {
            damage(name)(&cluster.log(2));
            cluster.start(&[1]);
            refetch(cluster)
        });
    }
    cluster.finish();
}

fn controller_cases(cluster: &mut Cluster) {
    let role = "only voter, with a broker";
    let take_copy = |cluster: &mut Cluster| {
        cluster.apply(1, &["repair", "--from", &cluster.log_dir(2)]);
        cluster.start(&[1, 2]);
        assert_eq!(cluster.ask("settings"), ALL_SETTINGS);
        cluster.prove(&[1, 2]);
        "copy".to_owned()
    };
    for name in ["directory lost", "flipped bit above"] {
        cluster.case(role, name, |cluster| {
            damage(name)(&cluster.log(1));
            assert_eq!(cluster.advice(1), "copy");
            cluster.refuses(1, &["rebuild", "--facts", &cluster.export(2)], "precondition");
            take_copy(cluster)
        });
    }
    cluster.case(role, "directory lost, then started", |cluster| {
        cluster.log(1).lose();
        cluster.start(&[1]);
        let refusal = cluster.refuses(2, &["repair", "--refetch"], "quorum_unsafe");
        assert!(refusal.contains("does not know these partitions"), "{refusal}");
        cluster.kill(&[1]);
        take_copy(cluster)
    });
    cluster.case(role, "directory lost on both, with an old backup", |cluster| {
        let backup = cluster.path("nodes/backup");
        tree::copy(&cluster.folder(2), &backup);
        Log::of(&backup).end_before("late");
        cluster.log(1).lose();
        cluster.log(2).lose();
        let backup = backup.join("data1");
        let facts = cluster.export(2);
        let sources = ["--from", backup.to_str().unwrap(), "--facts", &facts];
        cluster.refuses(1, &[&["repair"], &sources[..]].concat(), "metadata_incomplete");
        cluster.apply(1, &[&["rebuild"], &sources[..]].concat());
        cluster.apply(2, &["repair", "--from", &cluster.log_dir(1)]);
        cluster.start(&[1, 2]);
        assert_eq!(cluster.ask("settings"), ALL_SETTINGS);
        cluster.prove(&[1, 2]);
        "rebuild from a backup".to_owned()
    });
    cluster.case(role, "directory lost on both", |cluster| {
        cluster.log(1).lose();
        cluster.log(2).lose();
        cluster.refuses(1, &["rebuild"], "metadata_incomplete");
        cluster.apply(1, &["rebuild", "--facts", &cluster.export(2)]);
        cluster.apply(2, &["repair", "--from", &cluster.log_dir(1)]);
        cluster.start(&[1, 2]);
        cluster.prove(&[1, 2]);
        "rebuild with facts".to_owned()
    });
}
