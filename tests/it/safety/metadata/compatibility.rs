//! Intact metadata that the release or the configuration cannot load.

use std::fs;

use test_support::metadata_log::{SNAPSHOT_193, feature, orphan_partition, segment, topic};

use super::node::Node;

const INCOMPATIBLE: &str = "metadata_incompatible";

fn state(voted_id: i32, voter: i32) -> String {
    format!(
        r#"{{"clusterId":"","leaderId":-1,"leaderEpoch":3,"votedId":{voted_id},"appliedOffset":0,"currentVoters":[{{"voterId":{voter}}}],"data_version":0}}"#
    )
}

/// Returns a broker of Kafka 3.7 without partitions, whose log sets a level that 3.7 supports.
fn broker_of_3_7() -> Node {
    let mut node = Node::broker_only();
    node.release = Some("3.7.2");
    node.remove_all_partitions();
    node.log.remove_where(|_, _| true);
    node.log.remove("leader-epoch-checkpoint");
    node.log.write(&segment(0), test_support::metadata_log::batch(0, 1, &feature("metadata.version", 19)));
    fs::remove_file(node.path("data1/bootstrap.checkpoint")).unwrap();
    node
}

#[test]
fn a_metadata_version_above_the_release_stops_the_startup() {
    let mut node = Node::only_voter();
    node.release = Some("4.3.1");
    node.finding()
        .stops_startup(INCOMPATIBLE)
        .in_file(SNAPSHOT_193)
        .says("metadata.version to level 33")
        .advises("Kafka 4.4 or newer");
}

#[test]
fn a_metadata_version_above_the_release_stops_a_broker() {
    let mut node = Node::broker_only();
    node.release = Some("3.8.1");
    node.finding().stops_startup(INCOMPATIBLE).says("metadata.version to level 21").advises("Kafka 3.9 or newer");
}

#[test]
fn a_newer_release_loads_an_older_metadata_version() {
    let mut node = Node::broker_only();
    node.release = Some("4.4.0");
    node.assert_safe();
}

#[test]
fn a_metadata_version_below_the_release_stops_the_startup() {
    let node = Node::only_voter();
    node.log.append(&feature("metadata.version", 6));
    node.finding().stops_startup(INCOMPATIBLE).at(&segment(347), 360, 352).advises("kafka-features.sh upgrade");
}

#[test]
fn a_feature_level_above_the_release_stops_the_startup() {
    let node = Node::only_voter();
    node.log.append(&feature("group.version", 2));
    node.finding().stops_startup(INCOMPATIBLE).at(&segment(347), 360, 352).says("group.version to level 2");
}

#[test]
fn an_unknown_feature_stops_the_startup() {
    let node = Node::only_voter();
    node.log.append(&feature("future.version", 1));
    node.finding().stops_startup(INCOMPATIBLE).at(&segment(347), 360, 352);
}

#[test]
fn an_unknown_feature_that_is_off_is_safe() {
    let node = Node::only_voter();
    node.log.append(&feature("future.version", 0));
    node.assert_safe();
}

#[test]
fn an_assumed_release_turns_an_unsupported_level_into_a_warning() {
    let mut node = Node::only_voter();
    node.release = None;
    node.log.append(&feature("metadata.version", 40));
    node.finding().is(INCOMPATIBLE, "warning").advises("--kafka-version");
}

#[test]
fn a_release_newer_than_krescue_turns_an_unsupported_level_into_a_warning() {
    let mut node = Node::only_voter();
    node.release = Some("4.9.0");
    node.log.append(&feature("metadata.version", 40));
    node.finding().is(INCOMPATIBLE, "warning");
}

#[test]
fn a_record_of_an_unknown_type_stops_the_startup() {
    let node = Node::only_voter();
    node.log.append(&[1, 99, 0, 0]);
    node.finding().stops_startup(INCOMPATIBLE).at(&segment(347), 360, 352).says("type 99");
}

#[test]
fn a_record_of_an_unknown_version_with_a_known_layout_is_a_warning() {
    let node = Node::only_voter();
    node.log.append(&topic("new", 9));
    node.finding().is(INCOMPATIBLE, "warning").at(&segment(347), 360, 352).says("version 9");
}

#[test]
fn a_record_that_cannot_be_parsed_stops_the_startup() {
    let node = Node::only_voter();
    node.log.append(&[1, 2, 0, 50]);
    node.finding().stops_startup(INCOMPATIBLE).at(&segment(347), 360, 352).says("cannot be parsed");
}

#[test]
fn a_partition_of_an_unknown_topic_stops_the_startup() {
    let node = Node::only_voter();
    node.log.append(&orphan_partition());
    node.finding().stops_startup(INCOMPATIBLE).at(&segment(347), 360, 352).says("does not exist");
}

#[test]
fn a_second_topic_of_the_same_name_stops_the_startup() {
    let node = Node::controller_only();
    node.log.append(&topic("orders", 0));
    node.finding().stops_startup(INCOMPATIBLE).at(&segment(347), 360, 352).says("already exists");
}

#[test]
fn the_end_of_a_transaction_that_never_began_stops_the_startup() {
    let node = Node::only_voter();
    node.log.append(&[1, 24, 0, 0]);
    node.finding().stops_startup(INCOMPATIBLE).at(&segment(347), 360, 352).says("transaction");
}

#[test]
fn a_transaction_that_is_still_open_is_safe() {
    let node = Node::only_voter();
    node.log.append(&[1, 23, 0, 0]);
    node.assert_safe();
}

#[test]
fn other_voters_in_quorum_state_stop_kafka_3_7() {
    let node = broker_of_3_7();
    node.log.write("quorum-state", state(-1, 8));
    node.finding().stops_startup(INCOMPATIBLE).in_file("quorum-state").says("[8]");
}

#[test]
fn a_vote_of_a_broker_stops_kafka_3_7() {
    let node = broker_of_3_7();
    node.log.write("quorum-state", state(9, 9));
    node.finding().stops_startup(INCOMPATIBLE).says("holds a vote");
}

#[test]
fn kafka_3_7_discards_an_empty_quorum_state() {
    let node = broker_of_3_7();
    node.log.write("quorum-state", []);
    node.finding().is("metadata_log", "warning");
}

#[test]
fn other_voters_in_quorum_state_are_safe_on_a_newer_broker() {
    let node = Node::broker_only();
    node.log.write("quorum-state", state(-1, 8));
    node.assert_safe();
}

#[test]
fn other_voters_in_quorum_state_are_a_warning_on_a_newer_controller() {
    let node = Node::only_voter();
    node.log.write("quorum-state", state(-1, 8));
    node.finding().is(INCOMPATIBLE, "warning").in_file("quorum-state");
}

#[test]
fn a_static_quorum_configured_as_dynamic_has_no_voter() {
    let node = Node::only_voter();
    node.configure("broker,controller", "controller.quorum.bootstrap.servers=127.0.0.1:0", &["data1", "data2"]);
    node.finding().stops_startup(INCOMPATIBLE).advises("controller.quorum.voters");
}

#[test]
fn the_only_dynamic_voter_needs_its_directory_id() {
    let node = Node::standalone_controller();
    let meta = "version=1\nnode.id=1\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\ndirectory.id=OkcsOx5scsnh4fD_o7MdGQ\n";
    fs::write(node.path("data1/meta.properties"), meta).unwrap();
    node.finding().stops_startup(INCOMPATIBLE).in_file("meta.properties");
}
