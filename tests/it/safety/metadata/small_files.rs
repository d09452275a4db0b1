//! The small files of the metadata log.

use std::fs;

use super::node::Node;

const DAMAGED: &str = "metadata_damaged";

const EPOCHS: &str = "leader-epoch-checkpoint";

#[test]
fn an_empty_quorum_state_stops_the_startup_and_may_be_removed() {
    let node = Node::only_voter();
    node.log.write("quorum-state", []);
    node.finding()
        .stops_startup("metadata_log")
        .in_file("quorum-state")
        .advises("Move quorum-state out of the log dirs. Kafka starts without it.");
}

#[test]
fn a_truncated_quorum_state_stops_a_broker() {
    let node = Node::broker_only();
    node.log.truncate("quorum-state", 40);
    node.finding().stops_startup("metadata_log").in_file("quorum-state");
}

#[test]
fn a_quorum_state_with_a_misspelled_field_stops_the_startup() {
    let node = Node::only_voter();
    node.log.flip("quorum-state", 3, 1);
    node.finding().stops_startup("metadata_log").in_file("quorum-state").says("clusterId");
}

#[test]
fn one_of_three_voters_may_lose_its_vote_only_under_conditions() {
    let node = Node::one_of_three([true, true]);
    node.log.write("quorum-state", []);
    node.finding()
        .stops_startup("metadata_log")
        .in_file("quorum-state")
        .advises("may start only while all other voters are up");
}

#[test]
fn a_missing_quorum_state_is_safe() {
    let node = Node::only_voter();
    node.log.remove("quorum-state");
    node.assert_safe();
}

#[test]
fn an_empty_leader_epoch_checkpoint_is_safe() {
    let node = Node::only_voter();
    node.log.write(EPOCHS, []);
    node.assert_safe();
}

#[test]
fn a_zeroed_leader_epoch_checkpoint_stops_the_startup() {
    let node = Node::only_voter();
    node.log.write(EPOCHS, [0; 20]);
    node.finding().stops_startup(DAMAGED).in_file(EPOCHS).advises("Move leader-epoch-checkpoint out");
}

#[test]
fn a_leader_epoch_checkpoint_that_is_a_line_short_stops_the_startup() {
    let node = Node::only_voter();
    node.log.write(EPOCHS, "0\n3\n1 0\n2 117\n");
    node.finding().stops_startup(DAMAGED).in_file(EPOCHS);
}

#[test]
fn a_zeroed_leader_epoch_checkpoint_stops_a_broker() {
    let node = Node::broker_only();
    node.log.write(EPOCHS, [0; 20]);
    node.finding().stops_startup(DAMAGED).in_file(EPOCHS);
}

#[test]
fn an_empty_partition_metadata_stops_the_startup() {
    let node = Node::only_voter();
    node.log.write("partition.metadata", []);
    node.finding().stops_startup(DAMAGED).in_file("partition.metadata");
}

#[test]
fn another_topic_id_stops_the_startup() {
    let node = Node::only_voter();
    node.log.write("partition.metadata", "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAABAQ");
    node.finding().stops_startup(DAMAGED).in_file("partition.metadata");
}

#[test]
fn a_missing_partition_metadata_is_safe() {
    let node = Node::only_voter();
    node.log.remove("partition.metadata");
    node.assert_safe();
}

#[test]
fn an_empty_bootstrap_checkpoint_stops_the_startup() {
    let node = Node::broker_only();
    fs::write(node.path("data1/bootstrap.checkpoint"), []).unwrap();
    node.finding().stops_startup(DAMAGED).in_file("bootstrap.checkpoint");
}

#[test]
fn a_missing_bootstrap_checkpoint_is_safe() {
    let node = Node::broker_only();
    fs::remove_file(node.path("data1/bootstrap.checkpoint")).unwrap();
    node.assert_safe();
}

#[test]
fn a_snapshot_name_without_an_offset_stops_the_startup() {
    let node = Node::only_voter();
    node.log.write("backup.checkpoint", []);
    node.finding().stops_startup("foreign_name").in_file("backup.checkpoint");
}
