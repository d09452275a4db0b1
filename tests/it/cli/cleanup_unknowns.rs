//! `cleanup` with unknown settings, damaged metadata, a mount inside a log dir, or an open file.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::time::{Duration, SystemTime};

use tempfile::TempDir;
use test_support::apply::copy_tree;
use test_support::fixture::Tree;
use test_support::lock::hold_lock;
use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::{RunOutput, run};

use super::past_retention::walk;

const METADATA: &str = "data1/__cluster_metadata-0";
const PAST: &str = "--past-retention";
const FREE: &str = "--free 1GiB --on data1";
/// A time at which all records of the demo are past a week's retention.
const NOW: Duration = Duration::from_secs(2_000_000_000);

/// A crashed broker whose files were written `hours` before [`NOW`].
fn crashed(hours: u64) -> TempDir {
    let home = tempfile::tempdir().unwrap();
    krescue::demo::write_crashed(home.path()).unwrap();
    let written = SystemTime::UNIX_EPOCH + NOW - Duration::from_hours(hours);
    for path in walk(home.path()) {
        fs::File::open(path).unwrap().set_modified(written).unwrap();
    }
    home
}

fn cleanup(home: &Path, words: &str) -> RunOutput {
    let line = format!("--kafka-version 4.4.0 cleanup {words} --quarantine none --json");
    run(home, &line.split(' ').collect::<Vec<_>>())
}

fn plan(home: &TempDir, words: &str) -> RunOutput {
    let now = NOW.as_millis();
    cleanup(home.path(), &format!("{words} --config server.properties --now {now}"))
}

/// Returns the partitions whose oldest segments are deleted, with the bytes that count as lost.
fn lost_bytes_by_partition(ran: &RunOutput) -> BTreeMap<String, u64> {
    let findings = ran.kind("finding").into_iter();
    findings
        .filter(|line| line["code"] == "log_start_moves")
        .map(|line| (line["partition"].as_str().unwrap().to_owned(), line["lost_bytes"].as_u64().unwrap()))
        .collect()
}

#[test]
fn without_metadata_every_deletion_is_a_loss_and_compacted_topics_are_kept() {
    let home = crashed(0);
    fs::remove_dir_all(home.path().join(METADATA)).unwrap();
    let ran = plan(&home, FREE).exits(3);
    assert_eq!(ran.summary()["class"], "C");
    assert_eq!(ran.finding("topic_config_unknown")["severity"], "warning");
    let cut = lost_bytes_by_partition(&ran);
    assert!(!cut.keys().any(|log| is_compacted(log)), "{cut:?}");
    assert!(cut.values().all(|lost| *lost > 0), "{cut:?}");
}

fn is_compacted(log: &str) -> bool {
    ["__", "users", "sessions"].iter().any(|of| log.starts_with(of))
}

#[test]
fn a_topic_that_looks_compacted_is_known_only_with_its_policy() {
    let home = crashed(0);
    fs::remove_dir_all(home.path().join(METADATA)).unwrap();
    let topics = "users cleanup.policy=delete\nsessions retention.ms=1\n";
    fs::write(home.path().join("topics"), topics).unwrap();
    let ran = plan(&home, "--past-retention --topic-config topics").exits(3);
    assert_eq!(ran.summary()["class"], "B");
    assert_eq!(lost_bytes_by_partition(&ran).into_keys().collect::<Vec<_>>(), ["users-0"]);
}

#[test]
fn a_damaged_metadata_log_lets_nothing_pass_as_harmless() {
    let home = crashed(0);
    let log = home.path().join(METADATA).join("00000000000000000000.log");
    let mut bytes = fs::read(&log).unwrap();
    // Damage after the topic records hides later changes of their settings.
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(&log, &bytes).unwrap();
    assert_eq!(lost_bytes_by_partition(&plan(&home, PAST).exits(3)), BTreeMap::new());
    assert!(lost_bytes_by_partition(&plan(&home, FREE).exits(3))["orders-1"] > 0);
    // Damage before them hides all settings.
    bytes[400] ^= 1;
    fs::write(&log, &bytes).unwrap();
    let ran = plan(&home, PAST).exits(4);
    assert!(ran.err.contains("--topic-config"), "{}", ran.err);
    assert_eq!(lost_bytes_by_partition(&plan(&home, FREE).exits(3)), BTreeMap::new());
}

#[test]
fn the_limits_of_the_broker_need_known_and_valid_topic_overrides() {
    let tree = Tree::t4();
    tree.write("d1/.kafka_cleanshutdown", "");
    tree.write("server.properties", "log.dirs=d1\nlog.retention.hours=1\n");
    tree.write("topics", "t retention.ms=forever\n");
    let words = "--past-retention --config server.properties --log-dirs d1 --apply --yes-to-all";
    let with_topics = format!("{words} --topic-config topics");
    cleanup(&tree.path("."), &with_topics).exits(4);
    cleanup(&tree.path("."), words).exits(3);
    assert!(tree.t0(0, "log").exists());
    tree.write("topics", "Dynamic configs for topic t are:\n");
    let ran = cleanup(&tree.path("."), &with_topics).exits(0);
    assert_eq!(ran.summary()["class"], "B");
    assert!(!tree.t0(3000, "log").exists() && tree.t0(4000, "log").exists());
}

#[test]
fn a_partition_on_another_mount_frees_nothing_on_the_volume() {
    if !inside() {
        return;
    }
    let home = crashed(0);
    let log = home.path().join("data1/orders-1");
    let aside = home.path().join("aside");
    fs::write(log.join("00000000000000000007.log.deleted"), [7; 5000]).unwrap();
    let freed = |words: &str| {
        let lines = plan(&home, words).exits(3).kind("partition").into_iter();
        let lines = lines.filter(|line| line["dir_name"] == "orders-1");
        lines.filter_map(|line| line["freed_bytes"].as_u64()).sum::<u64>()
    };
    assert!(freed(FREE) > 0);
    fs::rename(&log, &aside).unwrap();
    mount_tmpfs(&log, "size=64m");
    copy_tree(&aside.join("."), &log);
    assert_eq!(freed(FREE), 0);
    assert!(freed(PAST) > 0);
    let ran = run(home.path(), &["--log-dirs", "data1", "volumes", "--json"]);
    let mut warnings = ran.kind("finding");
    warnings.retain(|line| line["text"].as_str().unwrap().contains("through a mount"));
    assert_eq!(warnings.len(), 1, "{}", ran.out);
    assert_eq!(warnings[0]["file"], "orders-1");
}

#[test]
fn a_dir_with_an_open_file_is_refused_while_the_broker_runs() {
    if !inside() {
        return;
    }
    let tree = Tree::t4();
    mount_tmpfs(&tree.path("d2"), "size=1m");
    tree.add_log_dir("d2", 2);
    tree.add_partition("d2", "u-0", 1);
    let leftover = "d2/u-0/00000000000000000007.log.deleted";
    tree.write(leftover, [7; 5000]);
    let _lock = hold_lock(&tree.path("d1"));
    let words = "--free 1KiB --on d2 --log-dirs d1,d2 --beside-broker --apply --yes-to-all";
    let open = fs::File::open(tree.path("d2/u-0/00000000000000000000.log")).unwrap();
    let ran = cleanup(&tree.path("."), words).exits(4);
    assert!(ran.err.contains("0.log open or mapped"), "{}", ran.err);
    assert!(tree.path(leftover).exists());
    drop(open);
    cleanup(&tree.path("."), words).exits(0);
    assert!(!tree.path(leftover).exists());
}
