//! The same damage has different outcomes and remedies in different roles.

use std::fs;

use test_support::metadata_log::{EPOCH, PAYLOAD, SNAPSHOT_193, segment};

use super::node::{Found, Node};

const DAMAGED: &str = "metadata_damaged";

const SNAPSHOT_177: &str = "00000000000000000177-0000000002.checkpoint";

#[test]
fn an_undamaged_broker_is_safe() {
    let node = Node::broker_only();
    node.assert_safe();
}

#[test]
fn a_torn_tail_on_a_broker_is_safe() {
    let node = Node::broker_only();
    node.log.truncate(&segment(238), 680);
    node.assert_safe();
}

#[test]
fn a_broker_fetches_again_after_a_flipped_bit_below_the_snapshot() {
    let node = Node::broker_only();
    node.log.flip(&segment(62), PAYLOAD, 1);
    node.finding().is(DAMAGED, "warning").at(&segment(62), 0, 62).says("will fetch");
}

#[test]
fn a_broker_fetches_again_after_a_flipped_bit_above_the_snapshot() {
    let node = Node::broker_only();
    node.log.flip(&segment(215), PAYLOAD, 1);
    node.finding().is(DAMAGED, "warning").at(&segment(215), 0, 215).advises("knows this host's topics");
}

#[test]
fn a_broker_does_not_fetch_a_missing_segment_again() {
    let node = Node::broker_only();
    node.log.remove_segments(215..=215);
    node.finding()
        .is(DAMAGED, "loss")
        .at(&segment(228), 0, 215)
        .says("2 partition dirs to -stray: late-0, late-1.")
        .advises("Do not remove __cluster_metadata-0 by hand");
}

#[test]
fn a_corrupt_segment_without_an_index_leaves_a_gap_on_a_broker() {
    let node = Node::broker_only();
    node.log.flip(&segment(215), PAYLOAD, 1);
    node.log.remove("00000000000000000215.index");
    node.finding().is(DAMAGED, "loss").at(&segment(215), 0, 215).says("late-0, late-1.");
}

#[test]
fn a_flipped_bit_in_the_snapshot_stops_a_broker() {
    let node = Node::broker_only();
    node.log.flip(SNAPSHOT_177, 1000, 1);
    node.finding().stops_startup(DAMAGED).says("will exit");
}

#[test]
fn a_truncated_snapshot_hangs_a_broker() {
    let node = Node::broker_only();
    node.log.truncate(SNAPSHOT_177, 1800);
    node.finding().stops_startup(DAMAGED).says("will not finish starting");
}

#[test]
fn an_empty_snapshot_hangs_a_broker() {
    let node = Node::broker_only();
    node.log.write(SNAPSHOT_177, []);
    node.finding().stops_startup(DAMAGED).says("will not finish starting");
}

#[test]
fn a_missing_snapshot_stops_a_broker() {
    let node = Node::broker_only();
    node.log.remove_segments(..164);
    node.log.remove_snapshots_below(i64::MAX);
    node.finding().stops_startup(DAMAGED).advises("which fetches the log again");
}

#[test]
fn a_raised_leader_epoch_stops_a_broker() {
    let node = Node::broker_only();
    node.log.flip(&segment(215), EPOCH + 2, 1);
    node.finding().stops_startup(DAMAGED).at(&segment(215), 0, 215);
}

#[test]
fn a_broker_fetches_a_lost_log_again() {
    let node = Node::broker_only();
    fs::remove_dir_all(&node.log.0).unwrap();
    node.finding().is("metadata_log", "warning").says("will fetch");
}

#[test]
fn an_undamaged_voter_of_three_is_safe() {
    let node = Node::one_of_three([true, true]);
    node.assert_safe();
}

#[test]
fn a_voter_of_three_fetches_again_after_a_flipped_bit() {
    let node = Node::one_of_three([true, true]);
    node.log.flip(&segment(315), PAYLOAD, 1);
    node.finding().is(DAMAGED, "warning").advises("only while all other voters are up");
}

#[test]
fn a_voter_must_not_start_with_a_truncated_log_while_another_voter_is_down() {
    let node = Node::one_of_three([true, false]);
    node.log.flip(&segment(315), PAYLOAD, 1);
    Found::only(&node.preflight().exits(3)).is(DAMAGED, "loss").says("Another voter is unreachable");
}

#[test]
fn a_voter_must_not_start_with_a_lost_log_while_another_voter_is_down() {
    let node = Node::one_of_three([true, false]);
    fs::remove_dir_all(&node.log.0).unwrap();
    Found::only(&node.preflight().exits(3)).is("metadata_log", "loss");
}

#[test]
fn a_voter_of_three_is_emptied_only_while_the_others_are_up() {
    let node = Node::one_of_three([true, true]);
    node.log.remove_segments(323..=323);
    node.finding().is(DAMAGED, "loss").advises("Never empty a voter while another voter is down");
}

#[test]
fn a_lost_log_of_the_only_voter_makes_everything_stray() {
    let node = Node::only_voter();
    fs::remove_dir_all(&node.log.0).unwrap();
    let found = node.finding();
    found.is("metadata_log", "fatal").says("33 partition dirs");
    assert_eq!(found.0["at_boot"], "marks_stray");
}

#[test]
fn a_log_with_only_the_formatted_snapshot_is_a_lost_log() {
    let node = Node::only_voter();
    node.log.remove_where(|offset, name| offset > 0 || !name.contains(".checkpoint"));
    node.finding().is("metadata_log", "fatal").says("33 partition dirs");
}

#[test]
fn a_lost_log_of_a_dynamic_quorum_leaves_no_voter_and_no_strays() {
    let node = Node::only_voter();
    node.configure("broker,controller", "controller.quorum.bootstrap.servers=127.0.0.1:0", &["data1", "data2"]);
    fs::remove_dir_all(&node.log.0).unwrap();
    let found = node.finding();
    found.stops_startup("metadata_log");
    assert!(!found.0["text"].as_str().unwrap().contains("stray"), "{found:?}");
}

#[test]
fn an_undamaged_controller_is_safe() {
    let node = Node::controller_only();
    node.assert_safe();
}

#[test]
fn a_flipped_bit_on_a_controller_names_the_topics_that_the_brokers_lose() {
    let node = Node::controller_only();
    node.log.flip(&segment(35), PAYLOAD, 1);
    node.finding().is(DAMAGED, "loss").at(&segment(35), 0, 35).says("the creation of late, last.");
}

#[test]
fn a_damaged_snapshot_stops_a_controller() {
    let node = Node::controller_only();
    node.log.flip(SNAPSHOT_193, 1000, 1);
    node.finding().stops_startup(DAMAGED);
}

#[test]
fn a_lost_log_of_a_controller_is_fatal() {
    let node = Node::controller_only();
    fs::remove_dir_all(&node.log.0).unwrap();
    node.finding().is("metadata_log", "fatal").advises("Stop all broker-only nodes");
}

#[test]
fn a_controller_that_looks_newly_formatted_by_kafka_3_gets_a_warning() {
    let node = Node::controller_only();
    let formatted = node.log.read("00000000000000000000-0000000000.checkpoint");
    fs::write(node.path("data1/bootstrap.checkpoint"), formatted).unwrap();
    fs::remove_dir_all(&node.log.0).unwrap();
    node.finding().is("metadata_log", "warning").says("first startup");
}

#[test]
fn an_undamaged_dynamic_quorum_is_safe() {
    let node = Node::standalone_controller();
    node.assert_safe();
}

#[test]
fn a_newly_formatted_dynamic_quorum_is_safe() {
    let node = Node::standalone_controller();
    fs::remove_dir_all(node.path("data1")).unwrap();
    fs::rename(node.path("formatted"), node.path("data1")).unwrap();
    node.assert_safe();
}

#[test]
fn the_voter_records_decide_the_role_in_a_dynamic_quorum() {
    let node = Node::standalone_controller();
    let servers = "controller.quorum.bootstrap.servers=127.0.0.1:0,127.0.0.1:0";
    node.configure("controller", servers, &["data1"]);
    node.log.flip(&segment(0), 174 + PAYLOAD, 1);
    node.finding().is(DAMAGED, "loss").at(&segment(0), 174, 3).says("only voter");
}

#[test]
fn a_lost_log_of_a_standalone_controller_stops_the_startup() {
    let node = Node::standalone_controller();
    fs::remove_dir_all(&node.log.0).unwrap();
    node.finding().stops_startup("metadata_log");
}

#[test]
fn quorum_state_decides_the_role_without_a_configuration() {
    let node = Node::broker_only();
    node.log.flip(&segment(215), PAYLOAD, 1);
    let ran = node.run_on(&["--log-dirs", "data1,data2"], &["preflight", "--json"]);
    Found::only(&ran.exits(3)).is(DAMAGED, "warning");
}

#[test]
fn a_node_of_unknown_role_is_treated_as_the_only_voter() {
    let node = Node::broker_only();
    node.log.flip(&segment(215), PAYLOAD, 1);
    node.log.remove("quorum-state");
    let ran = node.run_on(&["--log-dirs", "data1,data2"], &["preflight", "--json"]);
    Found::only(&ran.exits(3)).is(DAMAGED, "loss").says("If this node is the only voter");
}
