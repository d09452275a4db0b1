//! A power cut can take acknowledged records that no checkpoint shows.

use std::fs;

use test_support::fixture::SEGMENT;

use super::*;

fn warns(tree: &Tree, arguments: &[&str]) -> bool {
    let summary = run_on(tree, &[arguments, &["--json"]].concat()).summary();
    let unchecked = summary["loss_account"]["unchecked"].as_array().unwrap();
    unchecked.contains(&json!("lost_writes"))
}

#[test]
fn an_empty_newest_segment_after_a_crash_is_a_sign_of_lost_writes() {
    let tree = Tree::t4();
    assert!(!warns(&tree, &["preflight"]));
    for suffix in ["log", "index", "timeindex"] {
        fs::write(tree.t0(4000, suffix), "").unwrap();
    }
    assert!(warns(&tree, &["preflight"]));
    let out = run_on(&tree, &["preflight"]).out;
    assert!(out.contains("If writes did not reach the disk") && !out.contains("power cut"), "{out}");
    tree.write("d1/.kafka_cleanshutdown", r#"{"version":0,"brokerEpoch":7}"#);
    assert!(!warns(&tree, &["preflight"]));
}

#[test]
fn the_salvage_of_a_lost_end_says_that_more_may_be_lost() {
    let tree = Tree::t4();
    let salvage = ["salvage", "t-0", "--no-other-copy"];
    tree.edit(&tree.t0(3000, "log"), |bytes| {
        bytes[BATCH..2 * BATCH].fill(0);
    });
    assert!(!warns(&tree, &salvage));
    tree.edit(&tree.t0(3000, "log"), |bytes| bytes.truncate(SEGMENT - 100));
    assert!(warns(&tree, &salvage));
}

fn apply(tree: &Tree, arguments: &[&str]) {
    run_on(tree, &[arguments, &["--apply", "--yes-to-all"]].concat()).exits(0);
}

#[test]
fn a_deliberate_cut_is_no_sign_but_a_later_loss_is() {
    for offset in [3000, 3500] {
        let tree = Tree::t4();
        corrupt(&tree, offset);
        apply(&tree, &["recover", "--like-kafka"]);
        assert!(!warns(&tree, &["preflight"]), "{offset}");
        assert!(!warns(&tree, &["recover"]), "{offset}");
        tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 3700\n");
        assert!(warns(&tree, &["preflight"]), "{offset}");
    }
}

#[test]
fn a_recovery_does_not_erase_the_warning() {
    for mode in ["verify", "clean"] {
        let tree = Tree::t4();
        tree.edit(&tree.t0(3000, "log"), |bytes| bytes[BATCH..].fill(0));
        apply(&tree, &["recover", "--like-kafka", "--hand-over", mode]);
        assert!(warns(&tree, &["preflight"]), "{mode}");
    }
}

#[test]
fn before_kafka_3_7_an_empty_marker_is_kafkas_only_right_after_its_checkpoints() {
    let tree = Tree::t4();
    fs::write(tree.t0(4000, "log"), "").unwrap();
    tree.write("d1/log-start-offset-checkpoint", "0\n0\n");
    tree.write("d1/.kafka_cleanshutdown", "");
    let marker = fs::metadata(tree.path("d1/.kafka_cleanshutdown")).unwrap();
    let checkpoint = fs::File::open(tree.path("d1/log-start-offset-checkpoint")).unwrap();
    for (seconds, is_warned) in [(1, false), (90, true)] {
        let written = marker.modified().unwrap() - std::time::Duration::from_secs(seconds);
        checkpoint.set_modified(written).unwrap();
        let words = ["--log-dirs", "d1", "--kafka-version", "3.6.2", "preflight", "--json"];
        let summary = run(&tree.path("."), &words).summary();
        let unchecked = summary["loss_account"]["unchecked"].as_array().unwrap();
        assert_eq!(unchecked.contains(&json!("lost_writes")), is_warned);
    }
}
