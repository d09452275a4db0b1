//! A repair lets Kafka delete nothing that it would have kept, and reminds the operator until retention is back.

use std::fs;

use serde_json::json;
use test_support::lock::hold_lock;
use test_support::metadata_damage::damage;
use test_support::metadata_log::compact;

use super::node::{Node, config};

const FOREVER: &str = "9223372036854775807";
const TOPIC: u8 = 2;
const BROKER: u8 = 4;

fn topic(name: &str, id: u8) -> Vec<u8> {
    [vec![1, 2, 0], compact(name), vec![id; 16], vec![0]].concat()
}

fn removal(id: u8) -> Vec<u8> {
    [vec![1, 9, 0], vec![id; 16], vec![0]].concat()
}

fn snapshot_has(node: &Node, text: &str) -> bool {
    let bytes = fs::read(node.log.0.join(node.log.newest_snapshot())).unwrap();
    memchr::memmem::find(&bytes, text.as_bytes()).is_some()
}

/// Returns a node that has lost a record before `values`, after its repair, and the output of the repair.
fn repaired_with(values: &[Vec<u8>]) -> (Node, String) {
    let node = Node::new();
    node.append(values);
    damage("flipped bit above")(&node.log);
    let out = node.apply(&["repair"]).out;
    (node, out)
}

#[test]
fn a_new_snapshot_has_no_setting_of_a_deleted_topic() {
    let node = Node::new();
    let copy = Node::new();
    copy.append(&[
        topic("reborn", 7),
        config(TOPIC, "reborn", "retention.ms", Some("61234")),
        config(BROKER, "", "log.retention.ms", Some("75678")),
        removal(7),
        topic("reborn", 8),
        config(BROKER, "", "log.retention.ms", None),
    ]);
    node.log.lose();
    node.apply(&["repair", "--from", copy.path("data1").to_str().unwrap()]);
    assert!(snapshot_has(&node, "reborn"));
    assert!(!snapshot_has(&node, "61234") && !snapshot_has(&node, "75678"));
    let [ours, theirs] = [&node, &copy].map(|node| node.metadata(&["show"]));
    assert_eq!(ours.kind("metadata_partition"), theirs.kind("metadata_partition"));
    for field in ["brokers", "features", "acls", "scram_credentials", "quotas"] {
        assert_eq!(ours.kind("metadata_image")[0][field], theirs.kind("metadata_image")[0][field]);
    }
}

#[test]
fn a_topic_inherits_nothing_from_one_whose_record_is_lost() {
    let orphan = config(TOPIC, "reborn", "segment.ms", Some("61234"));
    let node = Node::new();
    node.append(&[orphan, removal(7), topic("reborn", 8)]);
    damage("flipped bit above")(&node.log);
    node.apply(&["repair", "--allow-missing"]);
    assert!(snapshot_has(&node, "reborn"));
    assert!(!snapshot_has(&node, "61234"));
}

#[test]
fn a_topic_from_after_the_loss_is_protected_from_a_lost_default() {
    let (node, out) = repaired_with(&[]);
    assert_eq!(node.configs("last"), json!({"retention.ms": "-1", "retention.bytes": "-1"}));
    assert!(out.contains("Topic last gets the overrides"), "{out}");
}

#[test]
fn settings_from_after_the_loss_stay() {
    let set = [("cleanup.policy", "delete"), ("retention.ms", "5000"), ("retention.bytes", "9000")];
    let (node, out) = repaired_with(&set.map(|(key, value)| config(TOPIC, "orders", key, Some(value))));
    for (key, value) in set {
        assert_eq!(node.configs("orders")[key], value);
    }
    assert!(!out.contains("Topic orders"), "{out}");
}

#[test]
fn a_compacted_topic_keeps_its_policy_and_is_not_cleaned() {
    let (node, out) = repaired_with(&[
        config(TOPIC, "last", "cleanup.policy", Some("compact")),
        config(TOPIC, "last", "max.compaction.lag.ms", Some("5000")),
    ]);
    let expected =
        json!({"cleanup.policy": "compact", "min.compaction.lag.ms": FOREVER, "max.compaction.lag.ms": FOREVER});
    assert_eq!(node.configs("last"), expected);
    assert!(out.contains("max.compaction.lag.ms=5000"), "{out}");
}

#[test]
fn a_default_policy_of_compact_is_not_overridden() {
    let node = Node::small();
    node.log.lose();
    node.configure("log.cleanup.policy=compact");
    node.apply(&["rebuild"]);
    assert_eq!(node.configs("orders"), json!({"min.compaction.lag.ms": FOREVER}));
}

#[test]
fn a_topic_that_may_be_tiered_needs_its_setting() {
    let node = Node::small();
    node.log.lose();
    fs::create_dir(node.path("data2/remote-log-index-cache")).unwrap();
    let refusal = node.refuses(&["rebuild", "--allow-missing"], "metadata_incomplete");
    assert!(refusal.contains("unknown for these topics: orders"), "{refusal}");
    fs::write(node.path("topics"), "orders remote.storage.enable=true\n").unwrap();
    node.apply(&["rebuild", "--topic-config", "topics"]);
    assert_eq!(node.configs("orders")["remote.storage.enable"], "true");
    assert_eq!(node.configs("orders")["retention.ms"], "-1");
}

#[test]
fn the_tiering_of_a_broker_counts_on_the_controller() {
    let controller = Node::small().into_controller();
    let broker = Node::small().into_second_broker();
    broker.add_setting("remote.log.storage.system.enable=true");
    controller.log.lose();
    broker.log.lose();
    let refusal = controller.refuses(&["rebuild", "--facts", &broker.export()], "metadata_incomplete");
    assert!(refusal.contains("node 2 sets remote.log.storage"), "{refusal}");
}

#[test]
fn a_topic_that_the_log_creates_twice_is_named() {
    let node = Node::new();
    node.append(&[topic("last", 8)]);
    let check = node.metadata(&["check"]).exits(3);
    assert!(check.out.contains("already exists: last"), "{}", check.out);
    let shown = node.metadata(&["repair", "--allow-missing"]).exits(3);
    assert!(shown.out.contains("creates topic last twice"), "{}", shown.out);
    assert!(shown.out.contains("renames them to -stray"), "{}", shown.out);
}

fn reminds(node: &Node, command: &str) -> bool {
    let out = node.text(&[command]).out;
    out.contains("Retention or compaction has been off")
}

#[test]
fn the_reminder_lasts_until_the_overrides_are_changed() {
    let node = Node::small();
    assert!(!reminds(&node, "preflight"));
    node.log.lose();
    let plan = node.apply(&["rebuild"]).out;
    // No setting of the topic is known, so no command can restore them.
    assert!(!plan.contains("--delete-config"), "{plan}");
    let stopped = node.run(&["preflight"]).exits(3);
    let next = stopped.finding("retention_suspended")["next"].to_string();
    assert!(next.contains("cleanup.policy=delete"), "{next}");
    assert_eq!(stopped.summary()["verdict"], "start_with_care");
    assert!(stopped.finding("retention_suspended")["text"].as_str().unwrap().contains("orders"));
    assert!(reminds(&node, "status"));
    let lock = hold_lock(&node.path("data1"));
    assert!(reminds(&node, "status"));
    drop(lock);

    node.append(&[config(TOPIC, "orders", "retention.ms", Some("86400000"))]);
    assert!(!reminds(&node, "preflight"));
    assert!(!reminds(&node, "status"));
}

#[test]
fn the_reminder_can_be_dismissed() {
    let node = Node::small();
    node.log.lose();
    node.apply(&["rebuild"]);
    node.append(&[config(BROKER, "", "krescue.retention.off", None)]);
    assert!(!reminds(&node, "preflight"));
}
