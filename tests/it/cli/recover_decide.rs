//! `recover --decide` chooses the repair of a partition from which Kafka would delete valid records.

use std::fs;

use test_support::fixture::{SEGMENT, Tree, segment};
use test_support::program::{RunOutput, run};

/// Runs `recover` on `d1` at the fixtures' moment.
pub(super) fn recover(tree: &Tree, more: &[&str]) -> RunOutput {
    let common = ["--log-dirs", "d1", "--kafka-version", "4.4.0", "--now", "1700000400000", "recover"];
    run(&tree.path("."), &[&common[..], more].concat())
}

fn log(tree: &Tree, base: i64) -> Vec<u8> {
    fs::read(tree.t0(base, "log")).unwrap()
}

#[test]
fn an_open_decision_puts_do_not_start_on_the_first_line() {
    let tree = Tree::t4_corrupt();
    let scan = ["--log-dirs", "d1", "--kafka-version", "4.4.0", "scan"];
    let scan = run(&tree.path("."), &scan);
    for ran in [recover(&tree, &[]), recover(&tree, &["--apply", "--yes-to-all"]), scan] {
        let text = ran.exits(3).out;
        let first = text.lines().next().unwrap();
        assert!(first.starts_with("DO NOT START") && first.contains("t-0"), "{text}");
        assert!(text.contains("recover --decide t-0="), "{text}");
    }
    let decided = recover(&tree, &["--decide", "t-0=cut-here"]);
    assert!(!decided.out.contains("DO NOT START"), "{}", decided.out);
}

#[test]
fn cut_only_here_is_of_class_c_and_a_second_run_has_nothing_to_do() {
    let tree = Tree::t4_corrupt();
    let apply = ["--json", "--apply", "--yes-to-all"];
    let ran = recover(&tree, &[&apply[..], &["--decide", "t-0=cut-here"]].concat()).exits(0);
    assert_eq!(ran.summary()["class"], "C");
    assert_eq!(ran.kind("partition")[0]["decided"], "cut_here");
    assert_eq!(log(&tree, 1000), segment(1000)[..57_550]);
    assert_eq!(log(&tree, 2000).len(), SEGMENT);
    let again = recover(&tree, &apply).exits(0);
    assert_eq!(again.summary()["steps"], 0);
}

#[test]
fn leave_moves_the_recovery_point_past_the_damage() {
    let tree = Tree::t4_corrupt();
    let before = log(&tree, 1000);
    let apply = ["--json", "--apply", "--yes-to-all"];
    let ran = recover(&tree, &[&apply[..], &["--decide", "t-0=leave"]].concat()).exits(0);
    assert_eq!(ran.summary()["class"], "B");
    assert_eq!(log(&tree, 1000), before);
    let points = fs::read_to_string(tree.path("d1/recovery-point-offset-checkpoint")).unwrap();
    assert_eq!(points, "0\n1\nt 0 4000\n");
    let again = recover(&tree, &apply).exits(0);
    assert_eq!(again.summary()["steps"], 0);
}

#[test]
fn a_decision_that_cannot_work_leaves_the_partition_undecided() {
    let tree = Tree::t4_corrupt();
    let more = ["--json", "--hand-over", "none", "--decide", "t-0=leave"];
    let ran = recover(&tree, &more).exits(3);
    assert_eq!(ran.summary()["ask"], 1);
    assert_eq!(ran.kind("partition")[0]["decided"], serde_json::Value::Null);
    let refused = ran.finding("decision_refused");
    assert!(refused["text"].as_str().unwrap().contains("--hand-over none"));
}

#[test]
fn a_decision_that_is_not_needed_is_an_error() {
    let tree = Tree::t4();
    for name in ["t-0=leave", "t-1=like-kafka"] {
        let ran = recover(&tree, &["--decide", name]).exits(2);
        assert!(ran.err.contains(&format!("--decide names {}", &name[..3])), "{}", ran.err);
    }
    let ran = recover(&tree, &["--decide", "t-0=cut"]).exits(2);
    for option in ["set-aside", "cut-here", "like-kafka", "leave"] {
        assert!(ran.err.contains(option), "{}", ran.err);
    }
}

#[test]
fn a_replica_is_not_set_aside_while_the_isr_is_unknown() {
    let tree = Tree::t4_corrupt();
    let before = log(&tree, 1000);
    let decide = ["--json", "--decide", "t-0=set-aside"];
    let apply = ["--apply", "--yes-to-all"];
    recover(&tree, &[&decide[..], &apply].concat()).exits(3);
    let ran = recover(&tree, &decide).exits(3);
    let line = &ran.kind("partition")[0];
    assert_eq!(line["decided"], serde_json::Value::Null);
    assert_eq!(line["in_sync_elsewhere"], serde_json::Value::Null);
    let refused = ran.finding("decision_refused");
    let text = refused["text"].as_str().unwrap();
    assert!(text.contains("the ISR is unknown"), "{text}");
    assert_eq!(log(&tree, 1000), before);
}

#[test]
fn damage_in_the_last_segment_can_be_left_under_a_marker_and_loses_only_its_batch() {
    let tree = Tree::t4_unflushed();
    tree.edit(&tree.t0(3000, "log"), |bytes| bytes[57_650] ^= 0xff);
    let text = recover(&tree, &["--hand-over", "clean"]).exits(3).out;
    let row = text.lines().find(|line| line.starts_with("  leave"));
    assert!(row.is_some_and(|row| row.contains("Needs --hand-over clean")), "{text}");
    let plan = recover(&tree, &["--hand-over", "clean", "--decide", "t-0=leave"]).out;
    assert!(plan.contains("t-0 (offsets 3,500 to 3,509, corrupt)"), "{plan}");
}
