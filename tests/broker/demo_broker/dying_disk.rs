//! Generates `demo-data/dying-disk.tar.zst`:
//! `cargo test --test broker generates_the_dying_disk_demo -- --ignored`.

use std::fs;
use std::sync::Arc;

use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::source::now_ms;

use super::generate::{GENERATOR_SETTINGS, TOPICS, copy_broker, isolated_kafka, pack_demo};
use crate::reference_loader::work_folder;

#[test]
#[ignore = "writes demo-data/dying-disk.tar.zst; needs root, GNU tar and zstd"]
fn generates_the_dying_disk_demo() {
    let Some(kafka) = isolated_kafka() else {
        return;
    };
    let folder = work_folder("demo-dying-disk");
    let node = folder.join("node1");
    let mut broker = Broker::create(Arc::clone(&kafka), &node, &GENERATOR_SETTINGS);
    broker.start();
    let mut admin = Admin::start(&kafka, &broker.bootstrap());
    for (topic, replicas, kib, _) in TOPICS.into_iter().filter(|topic| topic.0 != "sessions") {
        let replicas = vec!["1"; replicas.split('/').count()].join("/");
        let segment = format!("{}={}", kafka.segment_key(), kib * 1024);
        admin.run(&format!("create {topic} {replicas} {segment}"));
    }
    let mut traffic = Admin::start_class(&kafka, "DemoTraffic", &broker.bootstrap());
    traffic.run("history 16 0");
    traffic.run("write");
    broker.kill();
    let killed_at = now_ms();

    let demo = folder.join("demo");
    copy_broker(&broker, &demo, (killed_at, killed_at + 60_000));
    assert!(pack_demo(&demo, "dying-disk") < 200_000);
    fs::remove_dir_all(&folder).unwrap();
}
