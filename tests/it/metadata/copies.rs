//! Copies of the log that are outdated, and what a copy must bring with it.

use std::fs;
use std::time::{Duration, UNIX_EPOCH};

use serde_json::Value;

use super::node::{Node, ONLY_VOTER, config};
use super::refusals::down_voters;

/// Returns a node whose log lacks the topics `late` and `last`.
fn outdated() -> Node {
    let node = Node::new();
    node.log.end_before("late");
    node
}

fn log_dir(node: &Node) -> String {
    node.path("data1").display().to_string()
}

fn facts_of_broker_without_log() -> (Node, String) {
    let broker = Node::new().into_second_broker();
    broker.log.lose();
    let facts = broker.export();
    (broker, facts)
}

#[test]
fn a_copy_must_know_the_partitions_of_the_brokers() {
    let controller = Node::new().into_controller();
    let copy = outdated();
    let (_broker, facts) = facts_of_broker_without_log();
    controller.log.lose();
    let refusal = controller.refuses(&["repair", "--from", &log_dir(&copy), "--facts", &facts], "metadata_incomplete");
    assert!(refusal.contains("late-0"), "{refusal}");
    let alone = controller.metadata(&["repair", "--from", &log_dir(&copy)]).exits(3);
    assert!(alone.out.contains("not compared with any partition"), "{}", alone.out);
}

#[test]
fn a_controller_that_lacks_the_partitions_of_the_brokers_gets_no_all_clear() {
    let controller = outdated().into_controller();
    let (_broker, facts) = facts_of_broker_without_log();
    let refusal = controller.refuses(&["repair", "--facts", &facts], "metadata_incomplete");
    assert!(refusal.contains("late-0"), "{refusal}");
}

#[test]
fn an_old_backup_is_used_only_with_retention_turned_off() {
    let node = Node::new();
    let backup = Node::new();
    node.log.lose();
    let segment = fs::File::open(node.path("data1/orders-0/00000000000000000000.log")).unwrap();
    segment.set_modified(UNIX_EPOCH + Duration::from_secs(4_000_000_000)).unwrap();
    let refusal = node.refuses(&["repair", "--from", &log_dir(&backup)], "metadata_incomplete");
    assert!(refusal.contains("may be outdated"), "{refusal}");
    let applied = node.apply(&["rebuild", "--from", &log_dir(&backup)]);
    assert!(applied.codes().iter().any(|code| code == "retention_suspended"));
}

#[test]
fn an_older_copy_does_not_replace_an_intact_log() {
    let copy = outdated();
    Node::new().refuses(&["rebuild", "--from", &log_dir(&copy)], "precondition");
}

#[test]
fn one_of_several_voters_skips_every_epoch_in_which_it_may_have_voted() {
    let state =
        |node: &Node| -> Value { serde_json::from_slice(&fs::read(node.log.0.join("quorum-state")).unwrap()).unwrap() };
    let copy = Node::small();
    let epoch = state(&copy)["leaderEpoch"].as_i64().unwrap();
    let (_sockets, voters) = down_voters();
    for words in [&["repair", "--from", &log_dir(&copy)][..], &["repair"]] {
        let node = Node::small();
        node.configure(&format!("{ONLY_VOTER},{voters}"));
        node.log.write("quorum-state", b"");
        node.apply(words);
        let state = state(&node);
        assert_eq!(state["leaderEpoch"], epoch + 1_000_000);
        assert_eq!([&state["leaderId"], &state["votedId"]], [-1, -1]);
    }
}

#[test]
fn settings_for_the_topics_of_other_nodes_are_used() {
    let controller = Node::new().into_controller();
    let (_broker, facts) = facts_of_broker_without_log();
    controller.log.lose();
    fs::write(controller.path("topics"), "orders retention.ms=5\nordres retention.ms=5\n").unwrap();
    let ran = controller.metadata(&["rebuild", "--facts", &facts, "--topic-config", "topics"]).exits(3);
    let unused = ran.finding("topic_config_unused");
    assert!(unused["text"].as_str().unwrap().ends_with(": ordres."), "{unused}");
    assert!(!format!("{}{}", ran.out, ran.err).contains("is not used"));
}

#[test]
fn a_controller_takes_a_copy_with_replicated_partitions_only_after_a_comparison() {
    let copy = Node::small();
    let broker = Node::small().into_second_broker();
    copy.log.lose();
    broker.log.lose();
    let facts = broker.export();
    copy.apply(&["rebuild", "--facts", &facts]);
    let controller = Node::small().into_controller();
    controller.log.lose();
    let from = ["repair", "--from", &log_dir(&copy)];
    controller.metadata(&from).exits(3);

    // The cluster has run on the rebuilt log, so the copy may be any earlier state.
    copy.append(&[config(2, "orders", "segment.ms", Some("7777777"))]);
    controller.refuses(&from, "metadata_incomplete");
    controller.metadata(&[&from[..], &["--allow-missing"]].concat()).exits(3);
    controller.apply(&[&from[..], &["--facts", &facts]].concat());
}
