//! `preflight` predicts the startups that fail because of ZooKeeper, and `watch` gives their next step.

use std::fs;
use std::sync::Arc;

use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::zookeeper::ZooKeeper;

use super::{NodeFolder, has_problem, problems, watch_startup};
use crate::reference_loader::work_folder;

#[test]
fn zookeeper_failures_are_predicted_and_explained_2_8_2() {
    failures("2.8.2");
}

#[test]
fn zookeeper_failures_are_predicted_and_explained_3_9_1() {
    failures("3.9.1");
}

fn failures(version: &str) {
    let kafka = Kafka::resolve(version);
    let folder = work_folder(&format!("older-failures-{version}"));
    let node = folder.join("node");
    let zookeeper = ZooKeeper::start(&kafka, &folder.join("zookeeper"));
    let with =
        |connect: &str, settings: &[&str]| Broker::in_zookeeper_mode(Arc::clone(&kafka), &node, 1, connect, settings);
    let host = NodeFolder::new(&node, version);
    let connect = zookeeper.connect("kafka");
    let mut broker = with(&connect, &[]);
    broker.start();
    broker.kill();
    fails(host, &mut broker, "zookeeper_session", "old session");

    // Another chroot is what an emptied ZooKeeper looks like. The failed startup leaves a new cluster id there.
    let mut broker = with(&zookeeper.connect("emptied"), &[]);
    fails(host, &mut broker, "zookeeper_cluster_id", "Do not delete meta.properties");
    assert!(has_problem(&host.exits("preflight", 3), "zookeeper_cluster_id"));

    drop(zookeeper);
    let mut broker = with(&connect, &["zookeeper.connection.timeout.ms=2000"]);
    fails(host, &mut broker, "zookeeper_away", "could not be reached");
    fs::remove_dir_all(folder).unwrap();
}

/// Checks that `preflight` has only the problem `code`, that the startup fails, and that `watch` advises `next`.
#[track_caller]
fn fails(host: NodeFolder<'_>, broker: &mut Broker, code: &str, next: &str) {
    let preflight = host.exits("preflight", 3);
    let found = problems(&preflight.lines);
    assert!(found.len() == 1 && has_problem(&preflight, code), "{found:#?}");
    let watch = watch_startup(broker);
    broker.wait_for_failure(&["Exiting Kafka"]);
    let summary = watch.lines.last().unwrap();
    assert_eq!((watch.exit, &summary["outcome"]), (1, &"failed".into()), "{}", watch.tail());
    assert!(summary["next"].to_string().contains(next), "{summary}");
}
