//! Kafka's own work raises no alarm, but the same files without the sign of that work do.

use std::fs::{self, File};
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::time::{Duration, UNIX_EPOCH};

use krescue::engine::{JobEvent, PlanSpec, Reading, start_plan};
use krescue::log::{FindingCode, Severity};
use krescue::terms::{KafkaVersion, Offset, Timestamp};
use krescue::testing::engine::LogDirUse;
use test_support::fixture::{BatchSpec, Tree, set_modified};
use test_support::lock::hold_lock_as_broker;
use test_support::program::program;

use super::{corrupt, run_on};

/// Returns the codes of the findings that are more than notes.
fn alarms(tree: &Tree) -> Vec<String> {
    let commands = ["preflight", "preflight --structure", "verify", "scan"];
    let findings = commands.iter().flat_map(|command| {
        let words: Vec<_> = command.split(' ').chain(["--json"]).collect();
        run_on(tree, &words).kind("finding")
    });
    let serious = findings.filter(|finding| finding["severity"] != "routine" && !finding["partition"].is_null());
    let mut codes: Vec<_> = serious.map(|finding| finding["code"].as_str().unwrap().to_owned()).collect();
    codes.sort();
    codes.dedup();
    codes
}

fn rename(tree: &Tree, base: i64, kinds: &[&str], suffix: &str) {
    for kind in kinds {
        fs::rename(tree.t0(base, kind), tree.t0(base, &format!("{kind}.{suffix}"))).unwrap();
    }
}

#[test]
fn a_new_segment_needs_no_indexes() {
    let tree = Tree::t4();
    fs::write(tree.t0(4000, "log"), "").unwrap();
    assert_eq!(alarms(&tree), [""; 0]);
    tree.write("d1/.kafka_cleanshutdown", "");
    assert_eq!(alarms(&tree), [""; 0]);
    fs::remove_file(tree.t0(3000, "index")).unwrap();
    assert_eq!(alarms(&tree), ["index_missing"]);
}

#[test]
fn a_half_deleted_segment_is_not_missing() {
    let tree = Tree::t4();
    rename(&tree, 0, &["log"], "deleted");
    assert_eq!(alarms(&tree), [""; 0]);
    fs::remove_file(tree.t0(0, "log.deleted")).unwrap();
    assert_eq!(alarms(&tree), ["index_orphaned", "segment_missing"]);
}

#[test]
#[ignore = "slow"]
fn each_step_of_a_swap_is_harmless() {
    let tree = Tree::t4_unflushed();
    let kinds = ["log", "index", "timeindex"];
    let swap = |kind: &str| tree.t0(0, &format!("{kind}.swap"));
    for kind in kinds {
        fs::copy(tree.t0(0, kind), swap(kind)).unwrap();
    }
    tree.edit(&swap("log"), |bytes| {
        bytes.extend(fs::read(tree.t0(1000, "log")).unwrap());
    });
    for base in [0, 1000] {
        for kinds in kinds.chunks(2) {
            assert_eq!(alarms(&tree), [""; 0], "{base} {kinds:?}");
            rename(&tree, base, kinds, "deleted");
        }
    }
    for kind in kinds {
        assert_eq!(alarms(&tree), [""; 0], "{kind}");
        fs::rename(swap(kind), tree.t0(0, kind)).unwrap();
    }
}

#[test]
fn an_empty_dir_is_new_unless_a_checkpoint_shows_records() {
    let tree = Tree::t4();
    fs::create_dir(tree.path("d1/u-0")).unwrap();
    assert_eq!(alarms(&tree), [""; 0]);
    tree.write("d1/replication-offset-checkpoint", "0\n2\nt 0 4000\nu 0 7\n");
    assert_eq!(alarms(&tree), ["end_below_high_watermark", "partition_metadata", "stray_partition"]);
}

#[test]
fn a_running_broker_may_be_creating_an_empty_partition_again() {
    let tree = Tree::t4();
    fs::create_dir(tree.path("d1/u-0")).unwrap();
    tree.write("d1/u-0/leader-epoch-checkpoint", "");
    tree.write("d1/u-0/00000000000000000000.log", "");
    tree.write("d1/replication-offset-checkpoint", "0\n2\nt 0 4000\nu 0 7\n");
    let _lock = hold_lock_as_broker(&tree.path("d1"));
    assert_eq!(alarms(&tree), [""; 0]);
    fs::remove_file(tree.path("d1/t-0/partition.metadata")).unwrap();
    assert!(alarms(&tree).contains(&"partition_metadata".to_owned()));
}

#[test]
#[ignore = "slow"]
fn a_recreated_topic_does_not_inherit_the_high_watermark() {
    let tree = Tree::t4();
    let deleted = tree.path(&format!("d1/t-0.{:032x}-delete", 7));
    fs::rename(tree.path("d1/t-0"), &deleted).unwrap();
    tree.add_partition("d1", "t-0", 1);
    tree.write("d1/recovery-point-offset-checkpoint", "0\n0\n");
    let written_at = |file: &str, seconds: u64| {
        let time = UNIX_EPOCH + Duration::from_secs(1_700_000_000 + seconds);
        File::open(tree.path(file)).unwrap().set_modified(time).unwrap();
    };
    // Second 0 is 22:13:20 UTC.
    let formatted_at = |time: &str| {
        let text = fs::read_to_string(tree.path("d1/meta.properties")).unwrap();
        let keys: String = text.split_inclusive('\n').filter(|line| !line.starts_with('#')).collect();
        tree.write("d1/meta.properties", format!("#\n#{time} 2023\n{keys}"));
        written_at("d1/meta.properties", 0);
    };
    formatted_at("Tue Nov 14 22:13:20 UTC");
    written_at("d1/replication-offset-checkpoint", 2);
    written_at("d1/t-0/partition.metadata", 1);
    assert_eq!(alarms(&tree), ["end_below_high_watermark"]);
    written_at("d1/t-0/partition.metadata", 3);
    assert_eq!(alarms(&tree), [""; 0]);
    // A copy has set the file times. That no longer matters a day later.
    formatted_at("Tue Nov 14 22:09:00 UTC");
    assert_eq!(alarms(&tree), ["end_below_high_watermark"]);
    written_at("d1/replication-offset-checkpoint", 100_002);
    written_at("d1/t-0/partition.metadata", 100_003);
    assert_eq!(alarms(&tree), [""; 0]);
    written_at("d1/replication-offset-checkpoint", 2);
    written_at("d1/t-0/partition.metadata", 3);
    formatted_at("Wed Nov 15 03:58:19 NPT");
    assert_eq!(alarms(&tree), [""; 0]);
    fs::remove_dir_all(deleted).unwrap();
    assert_eq!(alarms(&tree), ["end_below_high_watermark"]);
    written_at("d1/replication-offset-checkpoint", 1);
    written_at("d1/recovery-point-offset-checkpoint", 2);
    assert_eq!(alarms(&tree), [""; 0]);
}

#[test]
fn a_partition_that_moves_back_does_not_inherit_its_old_high_watermark() {
    let tree = Tree::t4();
    let future = format!("u-0.{:032x}-future", 7);
    tree.add_partition("d1", &future, 1);
    for checkpoint in ["replication-offset-checkpoint", "recovery-point-offset-checkpoint"] {
        tree.write(&format!("d1/{checkpoint}"), "0\n2\nt 0 4000\nu 0 9000\n");
    }
    let written_at = |file: &str, seconds: u64| {
        set_modified(&tree.path("d1").join(file), UNIX_EPOCH + Duration::from_secs(1_700_000_000 + seconds));
    };
    let is_short = || run_on(&tree, &["scan", "--json"]).codes().contains(&"end_below_high_watermark".to_owned());
    written_at("meta.properties", 0);
    written_at("replication-offset-checkpoint", 100_002);
    written_at(&format!("{future}/partition.metadata"), 100_003);
    assert!(!is_short());
    // This copy had those records, and Kafka's startup can replace the source with it.
    written_at("replication-offset-checkpoint", 100_004);
    assert!(is_short());
}

#[test]
fn a_clean_stop_needs_no_recovery() {
    let tree = Tree::t4();
    tree.write("d1/.kafka_cleanshutdown", "");
    rename(&tree, 0, &["log", "index", "timeindex"], "deleted");
    assert_eq!(run_on(&tree, &["recover", "--json"]).exits(0).summary()["steps"], 0);
    assert_ne!(run_on(&tree, &["recover", "--json", "--like-kafka"]).summary()["steps"], 0);
}

#[test]
#[ignore = "slow"]
fn files_that_change_under_a_live_scan_neither_fake_nor_hide_damage() {
    let tree = Tree::t4();
    tree.add_partition("d1", "u-0", 1);
    corrupt(&tree, 2500);
    let mut spec = PlanSpec::new(vec![tree.path("d1")], KafkaVersion::NEWEST_KNOWN, Timestamp(1_700_000_400_000));
    (spec.reading, spec.verify, spec.threads) = (Reading::Everything, true, 1.try_into().ok());
    spec.beside = LogDirUse::LiveBroker { bytes_per_second: Some(150_000) };
    let scan = start_plan(spec).unwrap();
    assert!(scan.events().iter().any(|event| matches!(event, JobEvent::Segment { .. })));
    for base in [0, 1000] {
        rename(&tree, base, &["log", "index", "timeindex"], "deleted");
    }
    fs::rename(tree.path("d1/u-0"), tree.path(&format!("d1/u-0.{:032x}-delete", 7))).unwrap();
    let plan = scan.join().unwrap().plan;
    let serious = plan
        .partitions()
        .flat_map(|partition| &partition.findings)
        .filter(|finding| finding.severity > Severity::Routine);
    let found: Vec<_> = serious.map(|finding| (finding.code, finding.offset)).collect();
    assert_eq!(found, [(FindingCode::CrcMismatch, Some(Offset(2500)))]);
}

#[test]
fn an_export_follows_the_segments_that_kafka_renames() {
    let tree = Tree::t4();
    let mut command = program(&tree.path("."));
    let mut export = command.args(["--log-dirs", "d1", "export", "t-0"]).stdout(Stdio::piped()).spawn().unwrap();
    // The full pipe holds the export back.
    let mut lines = BufReader::new(export.stdout.take().unwrap()).lines();
    lines.next().unwrap().unwrap();
    for base in [2000, 3000] {
        rename(&tree, base, &["log", "index", "timeindex"], "deleted");
    }
    fs::write(tree.t0(2000, "log"), BatchSpec::new(3990).encode()).unwrap();
    assert_eq!(lines.count(), 3999);
    assert!(export.wait().unwrap().success());
}
