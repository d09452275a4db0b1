//! `status` gives the verdict of `preflight` and shows known damage.

use serde_json::Value;
use test_support::fixture::Tree;

use super::known_damage::{left, verified};
use super::{corrupt, run_on};

fn status(tree: &Tree, exit: i32) -> Value {
    let mut lines = run_on(tree, &["status", "--json"]).exits(exit).lines();
    lines.remove(0)
}

#[test]
fn status_reads_no_batches_and_so_is_never_safe_to_start() {
    assert_eq!(status(&Tree::t4(), 0)["verdict"], "start_with_care");
}

#[test]
fn status_shows_a_batch_that_was_left() {
    let tree = left("verify");
    let line = status(&tree, 3);
    assert_eq!(line["verdict"], "start_with_care");
    assert_eq!(line["damaged"][0]["partition"], "t-0");
    assert_eq!(line["damaged"][0]["first_offset"], 1500);
    assert_eq!(line["damaged"][0]["resume_offset"], 1510);
    let out = run_on(&tree, &["status"]).exits(3).out;
    let verdict = "START WITH CARE: t-0 is damaged at offsets 1500 to 1509";
    assert!(out.contains(verdict), "{out}");
}

#[test]
fn status_forgets_damage_that_was_repaired() {
    let tree = verified();
    assert_eq!(status(&tree, 3)["damaged"][0]["last_offset"], 1509);
    corrupt(&tree, 1500);
    assert_eq!(status(&tree, 0)["damaged"], serde_json::json!([]));
}

#[test]
fn a_decision_that_is_not_applied_does_not_change_the_verdict() {
    let tree = Tree::t4_unflushed();
    corrupt(&tree, 1500);
    for way in ["t-0=leave", "t-0=cut-here", "t-0=like-kafka"] {
        run_on(&tree, &["recover", "--decide", way]).exits(3);
        assert_eq!(status(&tree, 3)["verdict"], "do_not_start", "{way}");
    }
}

#[test]
fn known_damage_forbids_a_start_once_its_index_is_missing() {
    let tree = left("verify");
    std::fs::remove_file(tree.t0(1000, "index")).unwrap();
    assert_eq!(status(&tree, 3)["verdict"], "do_not_start");
}
