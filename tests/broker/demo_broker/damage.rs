//! Kafka's own log loading confirms what `demo-data/README.md` says about the damage.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use krescue::demo::DemoTree;
use krescue::testing::demo::write_broker;
use test_support::fixture::partition_dir;
use test_support::real_kafka::batches::batches;
use test_support::real_kafka::compare::{differences, is_compared, order};
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::krescue::Target;
use test_support::real_kafka::loader::{Loaded, Node, load};
use test_support::real_kafka::tree;

use super::generate::{VERSION, segments, topic_overrides};
use crate::reference_loader::work_folder;

#[test]
fn kafka_truncates_exactly_the_three_damaged_partitions_of_the_demo() {
    let kafka = Kafka::resolve(VERSION);
    let folder = work_folder("demo-broker-damage");
    let by_kafka = folder.join("kafka");
    let by_krescue = folder.join("krescue");
    let demo = unpack(&by_kafka);
    unpack(&by_krescue);
    let topics = folder.join("topics");
    fs::write(&topics, topic_overrides(&kafka)).unwrap();
    let node = Node { properties: &demo.config, topics: &topics, now: demo.now.0, log_dirs: Vec::new() };
    let loaded = load(&kafka, &node);
    assert_eq!(loaded.len(), 19);
    assert!(loaded.values().all(|result| *result == Loaded::Yes), "{loaded:?}");
    let names = loaded.keys().map(|dir| dir.file_name().unwrap());
    let names: Vec<_> = names.map(|name| name.to_str().unwrap()).collect();

    let mut truncated = BTreeMap::new();
    for name in &names {
        let [before, after] = [&by_krescue, &by_kafka].map(|broker| logs(broker, name));
        if before != after {
            let last_batch = batches(after.last().unwrap()).pop().unwrap();
            let deleted_segments = before.len() - after.len();
            truncated.insert(*name, (last_batch.last_offset + 1, deleted_segments));
        }
    }
    let expected = [("notifications-0", (1494, 0)), ("orders-2", (1888, 0)), ("payments-1", (1660, 3))];
    assert_eq!(truncated, BTreeMap::from(expected));

    let target = Target { folder: &by_krescue, version: VERSION, now: demo.now.0 };
    target.recover("none");
    for name in names {
        let [theirs, ours] = [&by_kafka, &by_krescue].map(|node| tree::read(&partition_dir(node, name), is_compared));
        let found = differences(order(VERSION), &theirs, &ours);
        assert!(found.is_empty(), "{name}: {found:#?}");
    }
    fs::remove_dir_all(&folder).unwrap();
}

fn unpack(folder: &Path) -> DemoTree {
    fs::create_dir(folder).unwrap();
    write_broker(folder).unwrap()
}

/// Returns the contents of a partition's segments, oldest first.
fn logs(broker: &Path, name: &str) -> Vec<Vec<u8>> {
    let files = segments(&partition_dir(broker, name));
    files.iter().map(|file| fs::read(file).unwrap()).collect()
}
