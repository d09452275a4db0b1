//! Each kind of damage is repaired, the old log is kept, and the undo restores every byte.

use std::fs;

use serde_json::json;
use test_support::apply::{contents, copy_tree};
use test_support::metadata_damage::{DAMAGE, damage, names};
use test_support::program::plan_of;

use super::node::{Node, config};

fn repairs_and_undoes(repair: &str) {
    let topics = Node::new().topics();
    for (name, damage, _) in DAMAGE.iter().filter(|(.., needed)| *needed == repair) {
        let node = Node::new();
        damage(&node.log);
        let before = node.files();
        assert_eq!(node.check()["repair"], repair, "{name}");
        let command = if repair == "rebuild" { repair } else { "repair" };
        let old_log = node.log.0.exists().then(|| contents(&node.log.0));
        let applied = node.apply(&[command]);
        if repair == "none" {
            assert!(node.files() == before, "{name}");
            continue;
        }
        let after = node.check();
        assert_eq!([&after["repair"], &after["startup"]], ["none", "starts"], "{name}");
        assert_eq!(node.topics(), topics, "{name}");

        let plan = plan_of(&applied);
        let quarantine = node.state().join("quarantine");
        if let Some(old_log) = old_log {
            let kept = quarantine.join(&names(&quarantine)[0]);
            assert!(contents(&kept.join("__cluster_metadata-0")) == old_log, "{name}");
        }
        node.run(&["undo", &plan, "--apply", "--yes-to-all"]).exits(0);
        assert!(node.files() == before, "{name}");
    }
}

#[test]
fn harmless_damage_is_left_alone() {
    repairs_and_undoes("none");
}

#[test]
#[ignore = "slow"]
fn files_that_kafka_does_not_need_are_removed() {
    repairs_and_undoes("remove_files");
}

#[test]
fn valid_records_are_merged() {
    repairs_and_undoes("merge");
}

#[test]
fn a_lost_log_is_rebuilt() {
    repairs_and_undoes("rebuild");
}

#[test]
fn a_rebuild_says_what_is_lost_and_suspends_retention() {
    let node = Node::new();
    node.log.lose();
    let before = node.files();
    let shown = node.metadata(&["rebuild"]).exits(3);
    assert!(node.files() == before);
    for lost in ["ACL", "SCRAM", "quotas"] {
        assert!(shown.out.contains(lost), "{}", shown.out);
    }
    shown.finding("retention_suspended");

    node.metadata(&["rebuild", "--apply", "--yes", &plan_of(&shown)]).exits(0);
    let image = node.metadata(&["show"]);
    let topics = image.kind("metadata_topic");
    let orders = topics.iter().find(|topic| topic["topic"] == "orders").unwrap();
    assert_eq!(orders["configs"]["retention.ms"], "-1");
    assert_eq!(orders["configs"]["retention.bytes"], "-1");
    let partitions = image.kind("metadata_partition");
    assert_eq!(partitions.len(), 33);
    assert!(partitions.iter().all(|partition| partition["leader_epoch"].as_i64() >= Some(1000)));
    let next_producer_id = &image.kind("metadata_image")[0]["next_producer_id"];
    assert!(next_producer_id.as_i64() >= Some(1_000_000_000));
}

#[test]
fn strays_come_back_if_the_metadata_knows_their_id() {
    let node = Node::new();
    let before = node.files();
    node.make_stray("data1/orders-0");
    let foreign = node.path("data2/gone-0.0123456789abcdef0123456789abcdef-stray");
    copy_tree(&node.path("data2/orders-1"), &foreign);
    let id = "version: 0\ntopic_id: J8aAPcfLQt2bqs1JT_rMgQ";
    fs::write(foreign.join("partition.metadata"), id).unwrap();

    assert_eq!(node.check()["repair"], "restore_strays");
    node.apply(&["repair"]);
    fs::remove_dir_all(foreign).unwrap();
    assert!(node.files() == before);
}

#[test]
fn a_stray_replaces_the_empty_partition_that_kafka_created() {
    let node = Node::new();
    let dir = node.path("data1/orders-0");
    let records = contents(&dir);
    let stray = node.path(&node.make_stray("data1/orders-0"));
    fs::create_dir(&dir).unwrap();
    fs::copy(stray.join("partition.metadata"), dir.join("partition.metadata")).unwrap();
    fs::write(dir.join("00000000000000000000.log"), "").unwrap();
    let before = node.files();

    let plan = plan_of(&node.apply(&["repair"]));
    assert!(contents(&dir) == records);
    node.run(&["undo", &plan, "--apply", "--yes-to-all"]).exits(0);
    assert!(node.files() == before);
}

#[test]
fn the_copy_of_another_node_is_taken() {
    let node = Node::new();
    let other = Node::new().into_second_broker();
    damage("only snapshot: empty")(&node.log);
    node.apply(&["repair", "--from", other.path("data1").to_str().unwrap()]);
    assert_eq!(node.check()["startup"], "starts");
    let [ours, theirs] = [node, other].map(|node| node.metadata(&["show"]).kind("metadata_topic"));
    assert_eq!(ours, theirs);
}

#[test]
fn the_replica_with_the_newest_log_leads() {
    let node = Node::small();
    let other = Node::small().into_second_broker();
    node.log.lose();
    other.log.lose();
    fs::write(node.path("data1/orders-0/00000000000000000000.log"), "").unwrap();
    fs::write(other.path("data1/orders-2/00000000000000000000.log"), "").unwrap();

    node.apply(&["rebuild", "--facts", &other.export()]);
    let partitions = node.metadata(&["show"]).kind("metadata_partition");
    for (partition, leader) in [(0, 2), (2, 1)] {
        let line = &partitions[partition];
        // Kafka elects the only replica in the ISR when its broker starts.
        assert_eq!([&line["leader"], &line["isr"]], [&json!(null), &json!([leader])]);
        assert_eq!(line["replicas"].as_array().unwrap().len(), 2);
    }
}

#[test]
fn a_log_in_its_own_log_dir_is_rebuilt_there() {
    let node = Node::small();
    node.log.lose();
    let dir = node.path("metadata");
    fs::create_dir(&dir).unwrap();
    fs::copy(node.path("data1/meta.properties"), dir.join("meta.properties")).unwrap();
    node.replace("metadata/meta.properties", "OkcsOx5scsnh4fD_o7MdGQ", "J8aAPcfLQt2bqs1JT_rMgQ");
    node.configure(&format!("metadata.log.dir={}", dir.display()));

    node.apply(&["rebuild"]);
    assert!(dir.join("__cluster_metadata-0").exists() && !node.log.0.exists());
    assert_eq!(node.check()["startup"], "starts");
}

#[test]
fn show_hides_secrets() {
    let node = Node::small();
    let secret = "hunter2";
    node.append(&[config(4, "1", "ssl.key.password", Some(secret))]);

    for shown in [node.metadata(&["show"]), node.text(&["metadata", "show", "--verbose"])] {
        assert!(shown.out.contains("ssl.key.password") && !shown.out.contains(secret), "{}", shown.out);
    }
    assert!(!node.text(&["metadata", "export"]).out.contains(secret));
}
