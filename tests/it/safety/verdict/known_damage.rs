//! Damage that startup does not read stays visible until it is repaired or gone.

use std::fs;

use serde_json::json;
use test_support::fixture::{BatchSpec, Tree, segment};

use super::{corrupt, crashed_broker, damage, first_line, recover, run_on};

/// Returns a log whose batch at offset 1500 is corrupt, after `--decide t-0=leave` was applied.
pub(super) fn left(hand_over: &str) -> Tree {
    let tree = Tree::t4_unflushed();
    corrupt(&tree, 1500);
    let decide = ["recover", "--decide", "t-0=leave", "--hand-over", hand_over];
    run_on(&tree, &[&decide[..], &["--apply", "--yes-to-all"]].concat()).exits(0);
    tree
}

/// Returns a log whose batch at offset 1500 is corrupt and below the recovery point, after `verify` found it.
pub(super) fn verified() -> Tree {
    let tree = Tree::t4();
    corrupt(&tree, 1500);
    run_on(&tree, &["verify"]).exits(3);
    tree
}

#[track_caller]
fn assert_visible(tree: &Tree) {
    for command in ["recover", "preflight"] {
        let ran = run_on(tree, &[command, "--json"]).exits(3);
        assert_eq!(damage(&ran), [json!([1500, 1509, 1510])], "{command}");
    }
    let ran = run_on(tree, &["preflight", "--json"]);
    assert_eq!(ran.summary()["verdict"], "start_with_care");
}

#[track_caller]
fn assert_gone(tree: &Tree) {
    let ran = run_on(tree, &["preflight", "--json"]).exits(0);
    assert_eq!(damage(&ran), [json!(null); 0]);
}

#[test]
fn the_plan_that_leaves_a_batch_shows_its_offsets() {
    let tree = Tree::t4_unflushed();
    corrupt(&tree, 1500);
    let ran = run_on(&tree, &["recover", "--decide", "t-0=leave", "--json"]);
    assert_eq!(damage(&ran), [json!([1500, 1509, 1510])]);
}

#[test]
fn a_batch_that_was_left_stays_visible_below_the_new_recovery_point() {
    assert_visible(&left("verify"));
}

#[test]
fn a_batch_that_was_left_stays_visible_under_a_clean_marker() {
    let tree = left("clean");
    assert!(tree.path("d1/.kafka_cleanshutdown").exists());
    assert_visible(&tree);
}

#[test]
fn the_verdict_names_a_batch_that_was_left() {
    let broker = crashed_broker();
    recover(&broker, &["--decide", "payments-1=leave"]);
    let ran = broker.run(&["preflight"]).exits(3);
    let expected = "START WITH CARE: payments-1 is damaged at offsets 333 to 334.";
    assert!(first_line(&ran).starts_with(expected), "{}", ran.out);
}

#[test]
fn damage_that_verify_found_stays_visible() {
    assert_visible(&verified());
}

#[test]
fn verifying_another_partition_forgets_nothing() {
    let tree = verified();
    tree.add_partition("d1", "u-0", 1);
    run_on(&tree, &["verify", "--partition", "u-0"]).exits(0);
    assert_visible(&tree);
}

#[test]
fn damage_stays_visible_when_its_segment_grows() {
    let tree = Tree::t4();
    tree.write("d1/.kafka_cleanshutdown", "");
    corrupt(&tree, 3500);
    run_on(&tree, &["verify"]).exits(3);
    tree.edit(&tree.t0(3000, "log"), |bytes| {
        bytes.extend(BatchSpec::new(4000).encode());
    });
    let ran = run_on(&tree, &["preflight", "--json"]).exits(3);
    assert_eq!(damage(&ran), [json!([3500, 3509, 3510])]);
}

#[test]
fn damage_follows_a_partition_to_another_log_dir() {
    let tree = verified();
    fs::rename(tree.path("d1"), tree.path("d2")).unwrap();
    let ran = test_support::program::run(&tree.path("."), &["--log-dirs", "d2", "preflight", "--json"]);
    assert_eq!(damage(&ran), [json!([1500, 1509, 1510])]);
}

#[test]
fn a_corrupt_index_stays_visible_until_it_is_rebuilt() {
    let tree = Tree::t4();
    tree.edit(&tree.t0(1000, "index"), |bytes| bytes[23] ^= 1);
    run_on(&tree, &["verify"]).exits(3);
    let ran = run_on(&tree, &["preflight", "--json"]).exits(3);
    assert_eq!(ran.finding("index_corrupt")["partition"], "t-0");
    run_on(&tree, &["verify", "--fix", "--apply", "--yes-to-all"]).exits(0);
    assert_gone(&tree);
}

#[test]
fn a_repair_in_place_ends_the_warning() {
    let tree = left("verify");
    corrupt(&tree, 1500);
    assert_gone(&tree);
}

#[test]
fn restoring_a_shortened_segment_ends_the_warning() {
    let tree = Tree::t4();
    tree.edit(&tree.t0(1000, "log"), |bytes| bytes.truncate(115_000));
    let ran = run_on(&tree, &["verify", "--json"]).exits(3);
    assert_eq!(damage(&ran), [json!([1990, 1999, 2000])]);
    fs::write(tree.t0(1000, "log"), segment(1000)).unwrap();
    assert_gone(&tree);
}

#[test]
fn deleting_the_segment_ends_the_warning() {
    let tree = verified();
    for base in [0, 1000] {
        for kind in ["log", "index", "timeindex"] {
            fs::remove_file(tree.t0(base, kind)).unwrap();
        }
    }
    assert_gone(&tree);
}

#[test]
fn a_log_start_offset_after_the_damage_ends_the_warning() {
    let tree = verified();
    tree.write("d1/log-start-offset-checkpoint", "0\n1\nt 0 1510\n");
    assert_gone(&tree);
}

#[test]
fn a_truncation_ends_the_warning() {
    let tree = Tree::t4();
    tree.write("d1/replication-offset-checkpoint", "0\n1\nt 0 3000\n");
    corrupt(&tree, 3990);
    run_on(&tree, &["recover", "--apply", "--yes-to-all"]).exits(0);
    assert_gone(&tree);
}

#[test]
fn a_record_that_does_not_parse_is_replaced_by_the_next_verify() {
    let tree = verified();
    for entry in fs::read_dir(tree.path("state/krescue/damage")).unwrap() {
        fs::write(entry.unwrap().path(), "{").unwrap();
    }
    run_on(&tree, &["verify"]).exits(3);
    assert_visible(&tree);
}

#[test]
fn the_account_of_a_cleanup_has_the_cut_that_a_check_found() {
    let broker = crashed_broker();
    let cuts = || {
        let summary = broker.run(&["cleanup", "--on", "data1", "--stale-files", "--json"]).summary();
        let entries = summary["loss_account"]["entries"].as_array().unwrap().iter();
        let cuts = entries.filter(|loss| loss["cause"] == "startup_recovery" && loss["partition"] == "payments-1");
        cuts.map(|cut| cut["first_offset"].clone()).collect::<Vec<_>>()
    };
    broker.run(&["preflight"]).exits(3);
    assert_eq!(cuts(), [333]);
    recover(&broker, &["--decide", "payments-1=like-kafka"]);
    assert_eq!(cuts(), [0; 0]);
}
