//! `segments` explains the verdicts that operators do not expect. `tests/broker/retention_advice.rs` takes the steps.

use std::fs::File;
use std::path::Path;
use std::time::{Duration, SystemTime};

use serde_json::Value;
use test_support::fixture::Tree;
use test_support::program::{RunOutput, run};

const DAY_S: u64 = 86_400;
/// The time of the fixture's first record, in seconds. Its last one is 400 s later.
const STAMPED_S: u64 = 1_700_000_000;
const NOW_S: u64 = STAMPED_S + 30 * DAY_S;
const WEEK: &str = "t retention.ms=604800000\n";

fn touch(path: &Path, seconds: u64) {
    let time = SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
    File::open(path).unwrap().set_modified(time).unwrap();
}

/// Returns four segments that were written at `written`, by a broker that last ran at `alive`.
fn written_at(written: u64, alive: u64) -> Tree {
    let tree = Tree::t4();
    for base in [0, 1000, 2000, 3000] {
        touch(&tree.t0(base, "log"), written);
    }
    touch(&tree.path("d1/replication-offset-checkpoint"), alive);
    tree
}

fn segments(tree: &Tree, topic_config: &str, more: &[&str]) -> RunOutput {
    tree.write("topics", topic_config);
    let now = format!("{NOW_S}000");
    let named = ["--log-dirs", "d1", "--topic-config", "topics", "--now", &now, "segments"];
    run(&tree.path("."), &[&named, more].concat())
}

fn explanation(tree: &Tree, topic_config: &str) -> Value {
    segments(tree, topic_config, &["--json"]).kind("retention")[0]["explanation"].take()
}

fn commands(explanation: &Value) -> Vec<&str> {
    let steps = explanation["steps"].as_array().unwrap().iter();
    steps.filter_map(|step| step["command"].as_str()).collect()
}

fn stamp_in_2100(tree: &Tree, base: i64) {
    tree.edit(&tree.t0(base, "timeindex"), |bytes| {
        let last = bytes.len() - 12;
        bytes[last..last + 8].copy_from_slice(&4_102_444_800_000_i64.to_be_bytes());
    });
}

#[test]
fn new_records_with_old_timestamps_are_explained_and_no_cleanup_is_offered() {
    let tree = written_at(NOW_S - 60, NOW_S);
    let found = explanation(&tree, WEEK);
    assert_eq!(found["cause"], "old_timestamps");
    let [keep, prevent] = commands(&found)[..] else {
        panic!("{found}");
    };
    assert!(keep.ends_with(&format!("retention t --set retention.ms={}000", 37 * DAY_S)), "{keep}");
    assert!(prevent.ends_with("--topic t --add-config message.timestamp.type=LogAppendTime"), "{prevent}");
    for words in [&["t-0"][..], &[]] {
        let text = segments(&tree, WEEK, words).exits(0).out;
        assert!(text.contains(keep) && text.contains(prevent), "{text}");
        assert!(!text.contains("cleanup --past-retention"), "{text}");
    }
    let stamped = "t retention.ms=604800000\nt message.timestamp.type=LogAppendTime\n";
    assert_eq!(explanation(&tree, stamped), Value::Null);
}

#[test]
fn records_with_little_retention_left_are_explained_before_they_expire() {
    let tree = written_at(NOW_S - 60, NOW_S);
    let config = format!("t retention.ms={}000\n", 30 * DAY_S + 600);
    assert_eq!(explanation(&tree, &config)["cause"], "old_timestamps");
}

#[test]
fn old_records_are_not_called_new() {
    let stopped = STAMPED_S + 500;
    let cases = [
        ("written when they were stamped", written_at(stopped, NOW_S), WEEK),
        ("trimmed after the broker stopped", written_at(NOW_S - 60, stopped), WEEK),
        ("kept for another month", written_at(NOW_S - 60, NOW_S), "t retention.ms=5184000000\n"),
        ("deleted by size too", written_at(NOW_S - 60, NOW_S), "t retention.ms=604800000\nt retention.bytes=0\n"),
    ];
    for (case, tree, config) in cases {
        assert_eq!(explanation(&tree, config), Value::Null, "{case}");
    }
}

#[test]
fn a_preview_is_not_explained() {
    let tree = written_at(NOW_S - 60, NOW_S);
    let ran = segments(&tree, WEEK, &["--json", "--what-if", "retention.ms=1d"]);
    assert_eq!(ran.kind("retention")[0]["explanation"], Value::Null);
}

#[test]
fn the_deletion_includes_each_expired_segment_that_a_future_one_blocks() {
    for (bases, before) in [(&[1000][..], 4000), (&[0, 2000], 4000), (&[0, 3000], 3000), (&[0, 2000, 3000], 2000)] {
        let tree = written_at(STAMPED_S + 500, NOW_S);
        for base in bases {
            stamp_in_2100(&tree, *base);
        }
        let found = explanation(&tree, WEEK);
        assert_eq!(found["cause"], "future_timestamp");
        let delete = format!("delete-records t-0 --delete-before {before}");
        assert!(commands(&found)[0].ends_with(&delete), "{found}");
    }
}

#[test]
fn no_deletion_is_advised_past_the_high_watermark() {
    let tree = written_at(STAMPED_S + 500, NOW_S);
    stamp_in_2100(&tree, 0);
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 500\n");
    let found = explanation(&tree, "t retention.ms=5184000000\n");
    assert_eq!(found["cause"], "future_timestamp");
    assert!(!found.to_string().contains("delete-records"), "{found}");
}

#[test]
fn a_compacted_partition_with_only_an_active_segment_is_explained() {
    let compact = "t cleanup.policy=compact\nt segment.ms=5184000000\n";
    let tree = Tree::t4();
    assert_eq!(explanation(&tree, compact), Value::Null);
    std::fs::remove_dir_all(tree.path("d1/t-0")).unwrap();
    tree.add_partition("d1", "t-0", 1);
    let found = explanation(&tree, compact);
    assert_eq!(found["cause"], "active_segment");
    assert!(commands(&found)[0].ends_with("max.compaction.lag.ms=3600000"), "{found}");
    let patient = format!("{compact}t min.compaction.lag.ms=7200000\n");
    assert!(commands(&explanation(&tree, &patient))[0].ends_with("=7200000"));
    // The default segment.ms of 7 days has passed, so no setting is missing.
    let due = explanation(&tree, "t cleanup.policy=compact\n");
    assert_eq!((due["cause"].as_str(), commands(&due).len()), (Some("active_segment"), 0));
}

#[test]
fn a_segment_after_a_blocked_one_is_not_promised_to_expire() {
    let tree = written_at(STAMPED_S, NOW_S);
    let config = format!("t retention.ms={}000\n", 31 * DAY_S);
    let promises = || segments(&tree, &config, &["t-0"]).out.matches("expires in").count();
    assert_eq!(promises(), 3);
    stamp_in_2100(&tree, 0);
    assert_eq!(promises(), 0);
    let lines = segments(&tree, &config, &["t-0", "--json"]).kind("segment");
    for line in &lines[1..3] {
        assert_eq!(line["held_by"], 0, "{line}");
        assert_eq!(line["changes_at"], "2100-02-01T00:00:00.001Z");
    }
}
