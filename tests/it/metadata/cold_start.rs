//! `status --merge` compares the partition dirs of a stopped cluster with the metadata logs that can be elected.

use std::fs;

use serde_json::{Value, json};
use test_support::program::RunOutput;

use super::node::{Node, ONLY_VOTER};

const LOST_TOPICS: [&str; 3] = ["last-0", "late-0", "late-1"];

/// Returns three voters with the same partitions and logs.
fn voters() -> [Node; 3] {
    [1, 2, 3].map(|id| {
        let node = Node::new();
        for file in ["data1/meta.properties", "data2/meta.properties"] {
            node.replace(file, "node.id=1", &format!("node.id={id}"));
        }
        node.configure(&format!("node.id={id}\n{ONLY_VOTER},2@127.0.0.1:0,3@127.0.0.1:0"));
        node.log.remove("quorum-state");
        node
    })
}

fn statuses(nodes: &[Node]) -> Vec<Value> {
    nodes.iter().map(|node| node.run(&["status"]).kind("status").remove(0)).collect()
}

fn merge(on: &Node, statuses: &[Value]) -> RunOutput {
    let lines: Vec<String> = statuses.iter().map(Value::to_string).collect();
    fs::write(on.path("all.json"), lines.join("\n")).unwrap();
    test_support::program::run(on.root(), &["status", "--merge", "all.json", "--json"])
}

/// Returns what the merged status says about the metadata, after checking that it allows a start only without that.
fn gap_of(on: &Node, statuses: &[Value]) -> Value {
    let merged = merge(on, statuses);
    let mut steps = merged.kind("cold_start").remove(0);
    let has_gap = !steps["metadata"].is_null();
    assert_eq!(steps["method"] == "repair_metadata", has_gap, "{steps}");
    assert_eq!(merged.kind("boot_place").is_empty(), has_gap);
    if has_gap {
        merged.exits(3);
    }
    steps["metadata"].take()
}

fn gap(nodes: &[Node]) -> Value {
    gap_of(&nodes[0], &statuses(nodes))
}

#[test]
fn logs_that_are_all_lost_or_empty_are_rebuilt() {
    let nodes = voters();
    assert_eq!(gap(&nodes), Value::Null);
    for node in &nodes {
        node.log.lose();
    }
    fs::create_dir(&nodes[0].log.0).unwrap();
    nodes[0].log.write("00000000000000000000.log", b"");
    let found = gap(&nodes);
    assert_eq!(found["repair"], "rebuild");
    assert_eq!(found["partitions"].as_array().unwrap().len(), 33);
    assert_eq!(gap(&nodes[..2])["missing_voters"], json!([3]));

    // After the rebuild, the other two could still elect one of themselves.
    nodes[0].apply(&["rebuild", "--facts", &nodes[1].export(), &nodes[2].export()]);
    let found = gap(&nodes);
    assert_eq!([&found["repair"], &found["complete_on"]], [&json!("copy"), &json!(1)]);
    assert_eq!(found["lacking_voters"], json!([2, 3]));
    for node in &nodes[1..] {
        node.apply(&["repair", "--from", nodes[0].path("data1").to_str().unwrap()]);
    }
    assert_eq!(gap(&nodes), Value::Null);
}

#[test]
fn a_short_log_counts_only_if_it_can_be_elected() {
    let nodes = voters();
    nodes[2].log.end_before("late");
    assert_eq!(gap(&nodes), Value::Null);
    nodes[1].log.lose();
    let found = gap(&nodes);
    assert_eq!([&found["repair"], &found["partitions"]], [&json!("copy"), &json!(LOST_TOPICS)]);
    nodes[0].log.end_before("late");
    let found = gap(&nodes);
    assert_eq!([&found["repair"], &found["partitions"]], [&json!("rebuild"), &json!(LOST_TOPICS)]);
}

#[test]
fn the_lost_logs_of_a_dynamic_quorum_are_rebuilt() {
    let nodes = voters();
    for node in &nodes {
        node.log.lose();
        node.add_setting("controller.quorum.voters=\ncontroller.quorum.bootstrap.servers=127.0.0.1:0,127.0.0.1:0");
    }
    assert_eq!(gap(&nodes)["repair"], "rebuild");
}

#[test]
fn a_topic_that_was_deleted_while_a_broker_was_down_is_not_lost() {
    let nodes = voters();
    let mut all = statuses(&nodes);
    let (_, id) = nodes[0].topics().into_iter().find(|(name, _)| name == "late").unwrap();
    // Nodes 1 and 2 ran on, and have written a snapshot after the deletion.
    for status in &mut all[..2] {
        status["ends"].as_array_mut().unwrap().retain(|end| end["topic"] != "late");
        status["vote"]["topics"].as_object_mut().unwrap().remove(id.as_str().unwrap()).unwrap();
        status["vote"]["log_end_offset"] = 9000.into();
    }
    assert_eq!(gap_of(&nodes[0], &all), Value::Null);

    // They began again from nothing instead, and have overtaken node 3.
    for status in &mut all[..2] {
        status["vote"]["topics"] = json!({});
    }
    let found = gap_of(&nodes[0], &all);
    assert_eq!([&found["repair"], &found["complete_on"]], [&json!("rebuild"), &json!(3)]);
}
