//! A new follower stops at a corrupt batch of its leader. `replicas` names the leader, and its advice gets the follower in sync.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::Arc;

use serde_json::json;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::{Broker, ClusterMember};
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::trio::RunOutput;

use super::{eventually, kafka_tool, krescue, lines, partition_dir};

/// For each partition, the byte of a batch and its bit to flip: in a record, in the leader epoch, in the base offset.
const DAMAGE: [(usize, u8); 3] = [(200, 1), (15, 64), (6, 4)];
/// The partition without damage.
const HEALTHY: i64 = 3;

on_each_release!(stuck);

/// Damages the first batch after 1.5 MB of `partition`, and returns its offset.
fn damage(leader: &Broker, partition: usize) -> i64 {
    let path = partition_dir(leader, &format!("orders-{partition}")).join(format!("{:020}.log", 0));
    let bytes = fs::read(&path).unwrap();
    let mut position = 0;
    while position < 1_500_000 {
        position += 12 + u32::from_be_bytes(*bytes[position + 8..].first_chunk().unwrap()) as usize;
    }
    let (at, bit) = DAMAGE[partition];
    let file = OpenOptions::new().write(true).open(path).unwrap();
    file.write_all_at(&[bytes[position + at] ^ bit], (position + at) as u64).unwrap();
    i64::from_be_bytes(*bytes[position..].first_chunk().unwrap())
}

fn stuck(kafka: &Arc<Kafka>, folder: &Path) {
    let brokers = ClusterMember::of_cluster(2).into_iter().map(|seat| {
        let folder = folder.join(format!("node{}", seat.id));
        fs::create_dir_all(&folder).unwrap();
        let broker = Broker::for_member(Arc::clone(kafka), &folder, seat, &[]);
        broker.format(&[]);
        broker
    });
    let mut brokers: Vec<Broker> = brokers.collect();
    brokers.iter_mut().for_each(Broker::launch);
    brokers.iter_mut().for_each(Broker::wait_until_up);
    let leader = &brokers[0];
    let follower = &brokers[1];
    let mut admin = Admin::start(kafka, &leader.bootstrap());
    admin.run("create orders 1/1/1/1");
    for partition in 0..=HEALTHY {
        admin.run(&format!("produce orders {partition} 2500 1000"));
    }
    let offsets = [0, 1, 2].map(|partition| damage(leader, partition));
    let entries = (0..=HEALTHY).map(|number| json!({ "topic": "orders", "partition": number, "replicas": [1, 2] }));
    let file = json!({ "version": 1, "partitions": entries.collect::<Vec<_>>() });
    fs::write(folder.join("follower.json"), file.to_string()).unwrap();
    let reassign = format!(
        "kafka-reassign-partitions.sh --bootstrap-server {} --execute --reassignment-json-file follower.json",
        leader.bootstrap()
    );
    kafka_tool(kafka, folder, &reassign);
    eventually(|| admin.run(&format!("state orders {HEALTHY}")), |state| state == "1 1,2");

    let corrupt_offsets = |ran: &RunOutput| -> Vec<Option<i64>> {
        let rows = lines(ran, "replica").into_iter().filter(|row| row["broker"] == 2);
        rows.map(|row| row["leader_corrupt_offset"].as_i64()).collect()
    };
    let expected: Vec<_> = offsets.map(Some).into_iter().chain([None]).collect();
    let ran = eventually(|| krescue(kafka, follower, "replicas orders --json"), |ran| corrupt_offsets(ran) == expected);
    for (partition, offset) in (0..).zip(offsets) {
        assert!(ran.replica(partition, 2)["log_end_offset"].as_i64().unwrap() <= offset);
        assert_eq!(admin.run(&format!("state orders {partition}")), "1 1");
    }
    let text = krescue(kafka, follower, "replicas").exits(3).out;
    eprintln!("{text}");
    assert!(text.contains("krescue salvage orders-") && !text.contains("restarts the fetcher"));
    let (_, verify) = text.split_once("`krescue verify ").unwrap();
    let verified = krescue(kafka, leader, &format!("verify {}", verify.split_once('`').unwrap().0));
    eprintln!("{}", verified.exits(3).out);

    brokers[0].stop();
    for partition in 0..HEALTHY {
        let salvage = format!("salvage orders-{partition} --apply --yes-to-all");
        krescue(kafka, &brokers[0], &salvage).exits(0);
    }
    brokers[0].start();
    for partition in 0..HEALTHY {
        let state = || admin.try_run(&format!("state orders {partition}"));
        eventually(state, |state| state.as_ref().is_ok_and(|text| text.ends_with(" 1,2"))).unwrap();
    }
    admin.run("read-all orders 10000");
}
