//! Broker 2 is compacted while broker 1 keeps running. It must rejoin the ISR, and serve the same tables as broker 1.
//!
//! Broker 2 follows half of the logs. It leads the others until its crash, and ends them with records that overwrite keys
//! but never reach broker 1. Those records are truncated later, so they must replace nothing.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use test_support::real_kafka::broker::{Broker, ClusterMember};
use test_support::real_kafka::kafka::Kafka;

use super::client::{Client, Reading, differences};
use super::seeded::{self, DIRS, compacted_dirs};
use super::tool::Tool;
use super::{assert_none, isolated};

const LOGS: usize = 16;
/// The number of keys that the unreplicated batch overwrites.
const KEYS: i64 = 60;

#[test]
fn rejoins_the_isr_3_9_1() {
    isolated("follower", "3.9.1", run);
}

#[test]
fn rejoins_the_isr_4_4_0() {
    isolated("follower", "4.4.0", run);
}

fn run(kafka: &Arc<Kafka>, folder: &Path, seed: u64) {
    let [mut first, mut second] = start_brokers(kafka, folder);
    let node = second.folder().to_owned();
    let mut client = Client::start(kafka, folder, seed, LOGS);
    client.run(&format!("connect {}", first.bootstrap()));
    client.run(&format!("create {} 1,2 2,1", kafka.segment_key()));
    client.run("write 40 old");
    client.run("write 15 new");
    client.shell.wait_for("states", "1:1,2 2:1,2");
    seeded::wait_for_high_watermarks(&node, &client);

    let led: Vec<_> = client.topics.iter().skip(1).step_by(2).cloned().collect();
    let frozen = Pid::from_raw(first.process_id().unwrap().cast_signed());
    kill(frozen, Signal::SIGSTOP).unwrap();
    // A fetch that was already waiting may still take the first of these batches to broker 1.
    for (keys, value) in [(1, "perhaps-replicated"), (KEYS, "unreplicated")] {
        client.run(&format!("append {} {} {keys} {value} {}", second.bootstrap(), seeded::now(), led.join(" ")));
    }
    second.kill();
    kill(frozen, Signal::SIGCONT).unwrap();
    client.shell.wait_for("states", "1:1");
    client.run("await-leaders");
    client.run_on_all(&format!("append {} {} 2 later", first.bootstrap(), seeded::now()));
    let expected = client.read();

    let mut originals = seeded::originals(&node, &mut client);
    originals.retain(|partition, _| expected.contains_key(partition));
    for topic in &led {
        originals.get_mut(&format!("{topic}-0")).unwrap().durable_offset -= KEYS;
    }
    let tool = Tool { node: &node, version: &kafka.version, state: node.with_extension("state") };
    // Both log dirs are on this volume.
    tool.apply(&tool.free("1t", DIRS[0]));
    let logs = client.dump(&compacted_dirs(&node));
    let mut faults = Vec::new();
    for (partition, original) in &originals {
        let own =
            original.violations(&logs[partition]).into_iter().chain(original.too_little_removed(&logs[partition]));
        faults.extend(own.take(3).map(|fault| format!("{partition}: {fault}")));
    }
    assert_none(&faults, "in the files of broker 2");

    second.start();
    client.shell.wait_for("states", "1:1,2");
    client.run("lead 2 1");
    client.shell.wait_for("states", "2:1,2");
    client.run("await-leaders");
    let found = client.read();
    assert_none(&differences(&expected, &found), "in what broker 2 serves");
    // Broker 2 has kept its compacted logs, instead of fetching them again.
    let records = |reading: &Reading| reading.values().map(|consumed| consumed.records.len()).sum::<usize>();
    eprintln!("broker 1 served {} records, and broker 2 {}", records(&expected), records(&found));
    assert!(records(&found) < records(&expected) / 2);
    second.kill();
    first.kill();
}

/// Starts broker 1, which is also the only controller, and broker 2.
fn start_brokers(kafka: &Arc<Kafka>, folder: &Path) -> [Broker; 2] {
    let mut settings = seeded::settings(kafka);
    settings.push("replica.fetch.wait.max.ms=100");
    let mut first = Broker::create(Arc::clone(kafka), &folder.join("node1"), &settings);
    let mut seat = ClusterMember::of_cluster(1).remove(0);
    seat.id = 2;
    let mode = format!(
        "process.roles=broker\nnode.id=2\ncontroller.quorum.voters=1@127.0.0.1:{}\nlisteners=PLAINTEXT://127.0.0.1:{}\n\
         controller.listener.names=CONTROLLER\nlistener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
        first.seat.ports().1,
        seat.ports().0
    );
    let node = folder.join("node2");
    fs::create_dir(&node).unwrap();
    let mut second = Broker::configure(Arc::clone(kafka), &node, seat, &mode, &settings);
    second.format(&[]);
    first.launch();
    second.start();
    first.wait_until_up();
    [first, second]
}
