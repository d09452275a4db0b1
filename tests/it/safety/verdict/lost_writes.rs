//! A power cut can take acknowledged records that no checkpoint shows.

use super::*;
use crate::support::fixture::SEGMENT;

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
    assert!(run_on(&tree, &["preflight"]).out.contains("power cut"));
    tree.write("d1/.kafka_cleanshutdown", "");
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
