//! `segments` says why a compacted partition is large, and `--keys` counts its records.

use std::fs;
use std::ops::Range;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use test_support::fixture::{BatchSpec, Tree};
use test_support::lock::hold_lock_as_broker;
use test_support::program::{RunOutput, run};

/// A batch with a key of 8 bytes and a value of 1,000: a header of 61 bytes, and 9 that frame the record.
const VALUE: u64 = 1078;
/// A batch with a tombstone for such a key.
const TOMBSTONE: u64 = 76;
const COMPACT: &str = "t cleanup.policy=compact\n";

/// A segment: its base offset and its batches.
type Segment = (i64, Vec<u8>);

/// Returns a segment that begins at `base` and has a record for each of `offsets`. Its keys repeat after `keys` offsets.
fn values(base: i64, offsets: Range<i64>, keys: i64) -> Segment {
    (base, offsets.flat_map(|offset| BatchSpec::keyed(offset, &format!("{:08}", offset % keys), Some(1000))).collect())
}

/// Returns a segment whose tombstones delete the keys from 0 to `count`.
fn tombstones(base: i64, count: i64) -> Segment {
    (base, (0..count).flat_map(|key| BatchSpec::keyed(base + key, &format!("{key:08}"), None)).collect())
}

/// Returns a broker whose `t-0` has these segments, is committed up to `end`, and is cleaned up to `cleaned`.
fn broker(segments: &[Segment], cleaned: i64, end: i64) -> Tree {
    let tree = Tree::t4();
    fs::remove_dir_all(tree.path("d1/t-0")).unwrap();
    tree.add_partition("d1", "t-0", 0);
    for (base, bytes) in segments {
        fs::write(tree.t0(*base, "log"), bytes).unwrap();
        fs::write(tree.t0(*base, "index"), []).unwrap();
        fs::write(tree.t0(*base, "timeindex"), []).unwrap();
    }
    tree.write("d1/recovery-point-offset-checkpoint", format!("0\n1\nt 0 {}\n", segments.last().unwrap().0));
    tree.write("d1/replication-offset-checkpoint", format!("0\n1\nt 0 {end}\n"));
    tree.write("d1/cleaner-offset-checkpoint", format!("0\n1\nt 0 {cleaned}\n"));
    // A checkpoint from long after the records would show that the cleaner has skipped the partition.
    let written = std::time::UNIX_EPOCH + Duration::from_secs(1_700_000_000);
    test_support::fixture::set_modified(&tree.path("d1/cleaner-offset-checkpoint"), written);
    tree
}

/// 1,000 records with keys of their own are cleaned, 200 are dirty, and 10 are in the active segment.
fn growing() -> Tree {
    let segments = [0..500, 500..1000, 1000..1200, 1200..1210].map(|offsets| values(offsets.start, offsets, i64::MAX));
    broker(&segments, 1000, 1210)
}

/// 1,000 cleaned records, and dirty tombstones for all but 10 of them.
fn mostly_deleted() -> Tree {
    let segments =
        [values(0, 0..500, i64::MAX), values(500, 500..1000, i64::MAX), tombstones(1000, 990), (1990, vec![])];
    broker(&segments, 1000, 1990)
}

/// 1,000 dirty records of 10 keys.
fn overwritten() -> Tree {
    broker(&[values(0, 0..500, 10), values(500, 500..990, 10), values(990, 990..1000, 10)], 0, 1000)
}

fn segments(tree: &Tree, topic_config: &str, more: &[&str]) -> RunOutput {
    tree.write("topics", topic_config);
    let named = ["--log-dirs", "d1", "--topic-config", "topics", "--now", "1700000600000", "segments"];
    run(&tree.path("."), &[&named, more].concat())
}

fn compaction(tree: &Tree, topic_config: &str, more: &[&str]) -> Value {
    segments(tree, topic_config, &[more, &["--json"]].concat()).kind("retention")[0]["compaction"].take()
}

fn causes(compaction: &Value) -> Vec<&str> {
    compaction["causes"].as_array().unwrap().iter().map(|cause| cause["cause"].as_str().unwrap()).collect()
}

fn key_bytes(live: u64, overwritten: u64, deleted: u64) -> Value {
    json!({"live_bytes": live, "overwritten_bytes": overwritten, "deleted_bytes": deleted, "other_bytes": 0})
}

#[test]
fn new_keys_are_named_and_the_parts_add_up() {
    let tree = growing();
    let found = compaction(&tree, COMPACT, &[]);
    let parts = ["cleaned_bytes", "dirty_bytes", "active_bytes"].map(|name| found[name].as_u64().unwrap());
    assert_eq!(parts, [1000 * VALUE, 200 * VALUE, 10 * VALUE]);
    assert_eq!(causes(&found), ["new_keys", "dirty_ratio"]);
    assert_eq!((&found["causes"][0]["bytes"], &found["keys"]), (&json!(1000 * VALUE), &Value::Null));
    assert!(found["kept_share"].as_f64().unwrap() > 0.99, "{found}");
    // The topic is most of the host, so the list of topics explains it too.
    for words in [&["t-0"][..], &[]] {
        let text = segments(&tree, COMPACT, words).exits(0).out;
        assert!(text.contains("█ 1.02 MiB cleaned  ▒ 210 KiB dirty  ░ 10.5 KiB active"), "{text}");
    }
}

#[test]
fn a_fixed_key_set_is_not_called_growing() {
    let segments = [(0, vec![]), values(500, 900..1000, 100), values(1000, 1000..1001, 100)];
    assert_eq!(causes(&compaction(&broker(&segments, 1000, 1001), COMPACT, &[])), ["cleaned"]);
}

#[test]
fn small_dirty_records_rank_by_what_they_may_delete() {
    let found = compaction(&mostly_deleted(), COMPACT, &[]);
    assert_eq!(causes(&found)[0], "dirty_ratio");
    let command = found["causes"][0]["steps"][0]["command"].as_str().unwrap();
    assert!(command.ends_with("--topic t --add-config max.compaction.lag.ms=3600000"), "{command}");
}

#[test]
fn a_large_active_segment_gets_a_size_that_still_holds_the_largest_batch() {
    let large = |offset| BatchSpec::keyed(offset, "key", Some(1 << 20));
    let tree = broker(&[(0, (0..17).flat_map(large).collect())], 0, 17);
    let first_step = |config: &str| compaction(&tree, config, &[])["causes"][0]["steps"][0]["command"].to_string();
    assert!(first_step(COMPACT).contains("segment.bytes=4194304"));
    assert!(first_step(&format!("{COMPACT}t max.message.bytes=5000000\n")).contains("segment.bytes=5242880"));
    assert!(!first_step(&format!("{COMPACT}t max.message.bytes=50000000\n")).contains("segment.bytes"));
}

#[test]
fn what_stops_the_cleaner_is_the_cause() {
    let tree = overwritten();
    assert_eq!(causes(&compaction(&tree, COMPACT, &[])), ["due"]);
    let patient = format!("{COMPACT}t min.compaction.lag.ms=86400000\n");
    assert_eq!(causes(&compaction(&tree, &patient, &[])), ["compaction_lag"]);
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 100\n");
    assert_eq!(causes(&compaction(&tree, COMPACT, &[])), ["high_watermark"]);
}

#[test]
fn a_limit_without_the_policy_delete_is_marked() {
    let tree = overwritten();
    let ignored = |config: &str| segments(&tree, config, &["--json"]).kind("retention")[0]["ignored_limits"].take();
    let limited = format!("{COMPACT}t retention.bytes=1000\nt retention.ms=-1\n");
    assert_eq!(ignored(&limited), json!(["retention.bytes"]));
    assert_eq!(causes(&compaction(&tree, &limited, &[])), ["due", "ignored_limit"]);
    assert!(segments(&tree, &limited, &["t-0"]).out.contains("1000 B (topic, ignored)"));
    // The default of 7 days is ignored too, but it was not set for this topic.
    assert_eq!(ignored(COMPACT), json!(["retention.ms"]));
    assert_eq!(ignored("t cleanup.policy=compact,delete\nt retention.ms=86400000\n"), json!([]));
}

#[test]
fn a_partition_that_is_not_known_to_be_compacted_gets_no_cause_and_no_read() {
    let tree = overwritten();
    for config in ["t cleanup.policy=delete\n", "other cleanup.policy=compact\n"] {
        assert_eq!(compaction(&tree, config, &[]), Value::Null, "{config}");
        segments(&tree, config, &["--keys"]).exits(2);
    }
}

#[test]
fn keys_counts_live_overwritten_and_deleted_bytes_and_changes_nothing() {
    let cases = [
        (growing(), key_bytes(1210 * VALUE, 0, 0), "new_keys"),
        (overwritten(), key_bytes(10 * VALUE, 990 * VALUE, 0), "due"),
        (mostly_deleted(), key_bytes(10 * VALUE, 990 * VALUE, 990 * TOMBSTONE), "dirty_ratio"),
    ];
    for (tree, keys, cause) in cases {
        let before = tree.fingerprint("d1");
        let found = compaction(&tree, COMPACT, &["t-0", "--keys"]);
        assert_eq!((&found["keys"], causes(&found)), (&keys, vec![cause]));
        assert_eq!(tree.fingerprint("d1"), before);
    }
}

#[test]
fn the_text_has_the_counts_for_a_partition_and_for_a_host() {
    let tree = overwritten();
    let text = segments(&tree, COMPACT, &["t-0", "--keys"]).exits(0).out;
    assert!(text.contains("█ 10.5 KiB live  ▒ 1.01 MiB overwritten  ░ 0 B deleted"), "{text}");
    let text = segments(&tree, COMPACT, &["--keys"]).exits(0).out;
    let is_row = |line: &str| line.split_whitespace().eq(["t", "1", "10.5", "KiB", "1.01", "MiB", "0", "B", "0", "B"]);
    assert!(text.lines().any(is_row), "{text}");
}

#[test]
fn a_damaged_partition_is_not_counted() {
    let tree = overwritten();
    tree.edit(&tree.t0(0, "log"), |bytes| bytes[5000] ^= 1);
    let ran = segments(&tree, COMPACT, &["--keys", "--json"]).exits(3);
    assert_eq!(ran.kind("retention")[0]["compaction"]["keys"], Value::Null);
    assert!(ran.finding("not_looked_at")["dir"].as_str().unwrap().ends_with("t-0"));
}

#[test]
fn the_keys_of_a_running_broker_are_read_at_the_limited_rate() {
    let tree = overwritten();
    let _broker = hold_lock_as_broker(&tree.path("d1"));
    let started = Instant::now();
    let found = compaction(&tree, COMPACT, &["--keys", "--rate", "2MiB/s"]);
    assert_eq!(found["keys"]["live_bytes"], 10 * VALUE);
    // The partition has 1,078,000 bytes, and the limiter credits at most 100 ms.
    assert!(started.elapsed() > Duration::from_millis(400));
}
