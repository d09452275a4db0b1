//! Damaged snapshots on a node that is the only voter.

use std::fs;

use test_support::metadata_log::{MAGIC, SNAPSHOT_193, segment};

use super::node::Node;

const DAMAGED: &str = "metadata_damaged";

const SNAPSHOT_162: &str = "00000000000000000162-0000000002.checkpoint";

/// Returns the node after retention has removed everything that the newest snapshot covers.
fn with_one_snapshot() -> Node {
    let node = Node::only_voter();
    node.log.remove_segments(..165);
    node.log.remove_snapshots_below(193);
    node
}

#[test]
fn a_flipped_bit_in_the_newest_snapshot_stops_the_startup() {
    let node = Node::only_voter();
    node.log.flip(SNAPSHOT_193, 1000, 1);
    let found = node.finding();
    found.stops_startup(DAMAGED).in_file(SNAPSHOT_193).advises(&format!("move {SNAPSHOT_193} out"));
    assert_eq!(found.0["position"], 83);
}

#[test]
fn a_truncated_newest_snapshot_stops_the_startup() {
    let node = Node::only_voter();
    node.log.truncate(SNAPSHOT_193, 2017);
    node.finding().stops_startup(DAMAGED).in_file(SNAPSHOT_193).advises(&format!("move {SNAPSHOT_193} out"));
}

#[test]
fn an_empty_newest_snapshot_stops_the_startup() {
    let node = Node::only_voter();
    node.log.write(SNAPSHOT_193, []);
    node.finding().stops_startup(DAMAGED).in_file(SNAPSHOT_193).says("is empty");
}

#[test]
fn a_snapshot_without_its_header_stops_the_startup() {
    let node = Node::only_voter();
    node.log.edit(SNAPSHOT_193, |bytes| drop(bytes.drain(..83)));
    node.finding().stops_startup(DAMAGED).says("snapshot header");
}

#[test]
fn a_newer_magic_in_the_snapshot_stops_the_startup() {
    let node = Node::only_voter();
    node.log.flip(SNAPSHOT_193, 83 + MAGIC, 1);
    node.finding().stops_startup(DAMAGED).says("magic 3");
}

#[test]
fn a_snapshot_with_a_torn_footer_is_a_warning() {
    let node = Node::only_voter();
    node.log.truncate(SNAPSHOT_193, 4030);
    node.finding().is(DAMAGED, "warning").in_file(SNAPSHOT_193);
}

#[test]
fn removing_the_damaged_snapshot_repairs_the_node() {
    let node = Node::only_voter();
    node.log.remove(SNAPSHOT_193);
    node.assert_safe();
}

#[test]
fn two_damaged_snapshots_must_both_be_removed() {
    let node = Node::only_voter();
    node.log.write(SNAPSHOT_193, []);
    node.log.write(SNAPSHOT_162, []);
    node.finding().stops_startup(DAMAGED).advises(&format!("move {SNAPSHOT_162} and {SNAPSHOT_193} out"));
}

#[test]
fn a_damaged_snapshot_must_stay_if_the_log_after_the_older_one_has_a_gap() {
    let node = Node::only_voter();
    node.log.write(SNAPSHOT_193, []);
    node.log.remove_segments(157..=157);
    node.finding().stops_startup(DAMAGED).advises("Stop all broker-only nodes");
}

#[test]
fn a_flipped_bit_in_the_only_snapshot_stops_the_startup() {
    let node = with_one_snapshot();
    node.log.flip(SNAPSHOT_193, 1000, 1);
    node.finding().stops_startup(DAMAGED).in_file(SNAPSHOT_193).advises("Stop all broker-only nodes");
}

#[test]
fn a_truncated_only_snapshot_stops_the_startup() {
    let node = with_one_snapshot();
    node.log.truncate(SNAPSHOT_193, 2017);
    node.finding().stops_startup(DAMAGED).in_file(SNAPSHOT_193);
}

#[test]
fn an_empty_only_snapshot_stops_the_startup() {
    let node = with_one_snapshot();
    node.log.write(SNAPSHOT_193, []);
    node.finding().stops_startup(DAMAGED).in_file(SNAPSHOT_193);
}

#[test]
fn a_truncated_only_snapshot_without_later_records_makes_everything_stray() {
    let node = with_one_snapshot();
    node.log.remove_segments(..);
    node.log.truncate(SNAPSHOT_193, 2017);
    node.finding().is(DAMAGED, "loss").in_file(SNAPSHOT_193).says("33 partition dirs");
}

#[test]
fn an_only_snapshot_that_ends_at_a_batch_boundary_loses_the_missing_topics() {
    let node = with_one_snapshot();
    node.log.remove_segments(..);
    node.log.truncate(SNAPSHOT_193, 3959);
    node.finding()
        .is(DAMAGED, "loss")
        .in_file(SNAPSHOT_193)
        .says("3 partition dirs to -stray: last-0, late-0, late-1.");
}

#[test]
fn a_log_that_starts_above_zero_without_a_snapshot_stops_the_startup() {
    let node = with_one_snapshot();
    node.log.remove(SNAPSHOT_193);
    node.finding().stops_startup(DAMAGED).in_file(&segment(165));
}

#[test]
fn a_corrupt_older_snapshot_is_safe() {
    let node = Node::only_voter();
    node.log.flip(SNAPSHOT_162, 1000, 1);
    node.assert_safe();
}

#[test]
fn a_leftover_partial_snapshot_is_safe() {
    let node = Node::only_voter();
    node.log.write("00000000000000000340-0000000003.checkpoint.part", "partial");
    node.assert_safe();
}

#[test]
fn a_log_of_one_rebuilt_snapshot_is_safe() {
    let node = Node::only_voter();
    fs::remove_dir_all(&node.log.0).unwrap();
    fs::rename(node.path("rebuilt/__cluster_metadata-0"), &node.log.0).unwrap();
    node.assert_safe();
}

#[test]
fn a_log_that_is_older_than_a_downloaded_snapshot_is_ignored() {
    let node = Node::controller_only();
    // Replaying the log after offset 100 would create the snapshot's topics a second time.
    node.log.write("00000000000000000100-0000000009.checkpoint", node.log.read(SNAPSHOT_193));
    node.log.remove_where(|offset, name| offset > 100 && name.contains(".checkpoint"));
    node.log.remove("leader-epoch-checkpoint");
    node.assert_safe();
}
