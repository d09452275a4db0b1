//! Two brokers in ZooKeeper mode: actions on the running cluster, then plans that have only ZooKeeper to go by.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::zookeeper::ZooKeeper;

use super::{CLIENTS, NodeFolder, of_kind, of_topic, problems};
use crate::reference_loader::work_folder;

const VERSION: &str = "2.8.2";
const APPLY: &str = "--apply --yes-to-all";

#[test]
fn a_cluster_in_zookeeper_mode_is_served_live_and_offline_2_8_2() {
    let kafka = Kafka::resolve(VERSION);
    let clients = Kafka::resolve(CLIENTS);
    let folder = work_folder("older-cluster");
    let zookeeper = ZooKeeper::start(&kafka, &folder.join("zookeeper"));
    let settings = ["log.segment.bytes=131072", "offsets.topic.num.partitions=1"];
    let [mut one, mut two] = [1, 2].map(|id| {
        let node = folder.join(format!("node{id}"));
        Broker::in_zookeeper_mode(Arc::clone(&kafka), &node, id, &zookeeper.connect("a/b"), &settings)
    });
    one.start();
    two.start();
    let mut admin = Admin::start(&clients, &format!("{},{}", one.bootstrap(), two.bootstrap()));
    admin.run("set broker 1 log.retention.ms -1");
    let topics = [("inherits", "1,2"), ("forever", "1,2 retention.ms=-1"), ("solo", "1 retention.ms=3600000")];
    for (topic, rest) in topics {
        admin.run(&format!("create {topic} {rest}"));
        admin.run(&format!("produce {topic} 0 600 1000"));
    }
    admin.run("commit readers solo 0 10");
    let node = one.folder().to_owned();
    let host = NodeFolder::new(&node, VERSION);
    running(host, &mut admin, &two.bootstrap());

    one.kill();
    one.expire_session();
    admin.wait_for("state forever 0", "2 2");
    // The other broker is found in ZooKeeper.
    let replicas = host.exits("replicas", 3);
    assert_eq!(of_topic(&replicas, "replica", "forever")["leader_id"], 2);

    two.kill();
    two.expire_session();
    // The limit applies only while the brokers are stopped, so that Kafka's own retention deletes nothing.
    let limit = |ms: i64| format!(r#"{{"version":1,"config":{{"retention.ms":"{ms}"}}}}"#);
    zookeeper.set("/a/b/config/topics/solo", &limit(1));
    let (log_start, moved_to) = only_zookeeper(host);
    zookeeper.set("/a/b/config/topics/solo", &limit(-1));

    two.start();
    one.start();
    admin.wait_for("state inherits 0", "2 1,2");
    admin.wait_for("state solo 0", "1 1");
    assert_eq!(admin.run("offset solo 0 earliest"), log_start.to_string());
    assert_eq!(admin.run("dirs 1 forever"), format!("{{0={}}}", moved_to.display()));
    host.exits("replicas --wait-in-sync 2m", 0);
    let replicas = host.exits("replicas --all --broker 1", 0);
    for topic in ["inherits", "forever"] {
        let replica = of_topic(&replicas, "replica", topic);
        assert_eq!((&replica["log_start_offset"], &replica["log_end_offset"]), (&0.into(), &600.into()), "{replica}");
    }
    drop((admin, one, two, zookeeper));
    fs::remove_dir_all(folder).unwrap();
}

/// Runs each command for a running cluster, and asks Kafka's own client for its effect.
fn running(host: NodeFolder<'_>, admin: &mut Admin, other: &str) {
    host.exits("replicas --wait-in-sync 2m", 0);
    let volumes = host.exits(&format!("--bootstrap {other} volumes"), 0);
    assert!(volumes.text.contains("node2/data1"), "{}", volumes.text);
    let stop = host.exits("preflight --stop", 3);
    let found = problems(&stop.lines);
    assert!(found.iter().any(|problem| problem.contains("solo: ")), "{found:#?}");
    assert!(!found.iter().any(|problem| problem.contains("forever: ")), "{found:#?}");

    host.exits(&format!("retention solo --set retention.ms=2h {APPLY}"), 0);
    admin.wait_for("config topic solo retention.ms", "DYNAMIC_TOPIC_CONFIG 7200000");
    host.exits(&format!("retention solo --restore {APPLY}"), 0);
    admin.wait_for("config topic solo retention.ms", "DYNAMIC_TOPIC_CONFIG 3600000");

    let deleted = host.exits(&format!("delete-records solo-0 --to-offset 50 {APPLY}"), 0);
    assert!(deleted.text.contains("\"group\":\"readers\""), "{}", deleted.text);
    assert_eq!(admin.run("offset solo 0 earliest"), "50");

    host.exits(&format!("quota --client-id other --producer-rate 1MiB/s {APPLY}"), 0);
    host.exits(&format!("quota --client-id other --restore {APPLY}"), 0);

    let to = other_dir(host.folder, "inherits-0");
    host.exits(&format!("move inherits-0 --to {} {APPLY}", to.display()), 0);
    admin.wait_for("dirs 1 inherits", &format!("{{0={}}}", to.display()));
}

/// Plans and applies while no broker runs. Returns the new start of `solo-0` and the new log dir of `forever-0`.
fn only_zookeeper(host: NodeFolder<'_>) -> (i64, PathBuf) {
    host.exits(&format!("recover {APPLY}"), 0);
    let segments = host.run("segments");
    for (topic, limit) in [("inherits", -1), ("forever", -1), ("solo", 1)] {
        let line = of_topic(&segments, "retention", topic);
        assert_eq!((&line["retention_ms"], &line["retention_known"]), (&limit.into(), &true.into()), "{line}");
    }
    let cleanup = host.exits(&format!("cleanup --past-retention --quarantine none {APPLY}"), 0);
    let changed = of_kind(&cleanup.lines, "partition").into_iter();
    let changed: Vec<_> = changed.filter(|line| line["verdict"] == "delete").collect();
    assert!(changed.len() == 1 && changed[0]["topic"] == "solo", "{changed:#?}");

    let truncate = host.exits(&format!("truncate inherits-0 --to-offset 300 {APPLY}"), 0);
    assert!(truncate.ends()["inherits-0"] <= 300, "{}", truncate.tail());
    let found = problems(&truncate.lines);
    let names_the_isr = |problem: &String| {
        problem.starts_with("other_replicas") && problem.contains("ZooKeeper") && problem.contains("broker 2")
    };
    assert!(found.iter().any(names_the_isr), "{found:#?}");

    let to = other_dir(host.folder, "forever-0");
    host.exits(&format!("move forever-0 --to {} {APPLY}", to.display()), 0);
    (changed[0]["log_start_offset"].as_i64().unwrap(), to)
}

/// Returns the log dir of `node` that does not have `partition`.
fn other_dir(node: &Path, partition: &str) -> PathBuf {
    let mut dirs = ["data1", "data2"].into_iter().map(|dir| node.join(dir));
    dirs.find(|dir| !dir.join(partition).exists()).unwrap()
}
