//! A refusal names its reason and changes nothing.

use std::fs;

use test_support::apply::copy_tree;
use test_support::lock::hold_lock;
use test_support::metadata_damage::damage;
use tokio::net::TcpSocket;

use super::node::{Node, ONLY_VOTER};

const CLUSTER: &str = "MkU3OEVBNTcwNTJENDM2Qg";
const OTHER_ID: &str = "J8aAPcfLQt2bqs1JT_rMgQ";

pub(super) fn lost() -> Node {
    let node = Node::small();
    node.log.lose();
    node
}

#[test]
fn a_running_node_is_refused() {
    let node = lost();
    let _lock = hold_lock(&node.path("data1"));
    node.refuses(&["rebuild"], "broker_running");
}

#[test]
fn mixed_cluster_ids_are_refused() {
    let node = lost();
    let other = Node::small().into_second_broker();
    for file in ["data1/meta.properties", "data2/meta.properties"] {
        other.replace(file, CLUSTER, OTHER_ID);
    }
    let copy = other.path("data1");
    node.refuses(&["repair", "--from", copy.to_str().unwrap()], "cluster_mismatch");
    node.refuses(&["rebuild", "--facts", &other.export()], "cluster_mismatch");
    node.replace("data2/meta.properties", CLUSTER, OTHER_ID);
    node.refuses(&["rebuild"], "cluster_mismatch");
}

#[test]
fn two_ids_for_one_topic_are_refused() {
    let node = lost();
    let id = format!("version: 0\ntopic_id: {OTHER_ID}");
    fs::write(node.path("data2/orders-1/partition.metadata"), id).unwrap();
    let refusal = node.refuses(&["rebuild"], "metadata_conflict");
    assert!(refusal.contains(OTHER_ID), "{refusal}");
}

#[test]
fn an_unknown_record_version_is_refused() {
    let node = Node::new();
    let (segment, start, _) = node.log.creation_of("last");
    node.log.edit(&segment, |bytes| {
        let length = u32::from_be_bytes(bytes[start + 8..start + 12].try_into().unwrap());
        let batch = &mut bytes[start..start + 12 + length as usize];
        let record = batch.windows(8).position(|window| window == b"\x01\x02\x00\x05last");
        batch[record.unwrap() + 2] = 99;
        let crc = crc32c::crc32c(&batch[21..]);
        batch[17..21].copy_from_slice(&crc.to_be_bytes());
    });
    damage("flipped bit above")(&node.log);
    for command in ["repair", "rebuild"] {
        node.refuses(&[command], "metadata_conflict");
    }
}

/// Returns voters 2 and 3. Their sockets are bound and do not listen, so they refuse connections.
pub(super) fn down_voters() -> ([TcpSocket; 2], String) {
    let down = [(); 2].map(|()| {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        socket
    });
    let [second, third] = [0, 1].map(|index| down[index].local_addr().unwrap());
    (down, format!("2@{second},3@{third}"))
}

#[test]
fn a_voter_is_not_emptied_while_the_others_are_down() {
    let node = Node::new();
    let (_sockets, voters) = down_voters();
    node.configure(&format!("{ONLY_VOTER},{voters}"));
    node.log.remove("quorum-state");
    damage("flipped bit above")(&node.log);
    node.refuses(&["repair"], "quorum_unsafe");
}

#[test]
fn a_missing_partition_is_named() {
    let node = lost();
    fs::remove_dir_all(node.path("data2/orders-1")).unwrap();
    let refusal = node.refuses(&["rebuild"], "metadata_incomplete");
    assert!(refusal.contains("orders-1"), "{refusal}");
    node.apply(&["rebuild", "--allow-missing"]);
}

#[test]
fn a_checkpoint_shows_a_missing_last_partition_and_a_missing_topic() {
    let node = lost();
    let checkpoint = node.path("data1/replication-offset-checkpoint");
    fs::write(&checkpoint, "0\n1\norders 5 10\n").unwrap();
    let refusal = node.refuses(&["rebuild"], "metadata_incomplete");
    assert!(refusal.contains("orders-5"), "{refusal}");

    fs::write(&checkpoint, "0\n1\nrefunds 0 10\n").unwrap();
    let findings = node.metadata(&["rebuild"]).exits(3).kind("finding");
    let lost = findings.iter().find(|finding| finding["text"].as_str().unwrap().contains("refunds")).unwrap();
    assert_eq!([&lost["code"], &lost["severity"]], ["facts_missing", "loss"]);
}

#[test]
fn two_directories_for_one_partition_are_refused() {
    let node = lost();
    copy_tree(&node.path("data1/orders-0"), &node.path("data2/orders-0"));
    node.refuses(&["rebuild"], "metadata_conflict");
}

#[test]
fn an_intact_log_is_not_rebuilt() {
    Node::new().refuses(&["rebuild"], "precondition");
}

#[test]
fn a_damaged_copy_is_not_taken() {
    let node = lost();
    let other = Node::small().into_second_broker();
    damage("only snapshot: truncated")(&other.log);
    let copy = other.path("data1");
    node.refuses(&["repair", "--from", copy.to_str().unwrap()], "metadata_incomplete");
}

#[test]
fn bad_facts_are_refused() {
    let node = lost();
    node.refuses(&["rebuild", "--facts", "absent.json"], "file_unreadable");
    fs::write(node.path("cut.json"), r#"{"kind":"metadata_facts""#).unwrap();
    node.refuses(&["rebuild", "--facts", "cut.json"], "file_invalid");
    let facts = lost().into_second_broker();
    let twice = [facts.export(), facts.export()].join(",");
    node.refuses(&["rebuild", "--facts", &twice], "metadata_conflict");
}

#[test]
fn the_old_log_cannot_be_discarded() {
    lost().refuses(&["rebuild", "--quarantine", "none"], "precondition");
}

#[test]
fn an_unmounted_log_dir_is_refused() {
    let node = lost();
    fs::remove_dir_all(node.path("data2")).unwrap();
    fs::create_dir(node.path("data2")).unwrap();
    let refusal = node.refuses(&["rebuild", "--allow-missing"], "metadata_incomplete");
    assert!(refusal.contains("data2"), "{refusal}");
}

#[test]
fn the_other_voters_of_a_dynamic_quorum_count_as_missing() {
    let node = lost();
    let (_sockets, voters) = down_voters();
    let addresses = voters.replace("2@", "").replace("3@", "");
    let servers = format!("controller.quorum.bootstrap.servers=127.0.0.1:0,{addresses}");
    node.replace("server.properties", ONLY_VOTER, &servers);
    let refusal = node.refuses(&["rebuild"], "metadata_incomplete");
    assert!(refusal.contains("the other controllers"), "{refusal}");
}

#[test]
fn a_host_that_gave_no_facts_is_named() {
    let node = lost();
    let other = lost().into_second_broker();
    let facts = fs::read_to_string(other.export()).unwrap();
    let answered = format!("kafka-2 | CHANGED | rc=0 >>\n{facts}\n");
    let all = format!("{answered}kafka-3 | FAILED | rc=127 >>\nkrescue: not found\n");
    fs::write(node.path("all.txt"), all).unwrap();
    let refusal = node.refuses(&["rebuild", "--facts", "all.txt"], "file_invalid");
    assert!(refusal.contains("kafka-3 gave no facts: krescue: not found"), "{refusal}");
    fs::write(node.path("all.txt"), answered).unwrap();
    node.apply(&["rebuild", "--facts", "all.txt"]);
}
