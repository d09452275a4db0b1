//! Lets a real broker write the seeded logs, and describes the node that it leaves.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::{SystemTime, UNIX_EPOCH};

use test_support::real_kafka::batches::batches;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::checkpoint::{self, CLEANER, HIGH_WATERMARK};
use test_support::real_kafka::kafka::{Kafka, run};

use super::client::Client;
use super::rules::Original;
use super::wait_until;

pub(super) const DIRS: [&str; 2] = ["data1", "data2"];
/// The `min.compaction.lag.ms` that `SeededLogs.java` gives to every seventh topic.
const LAG_MS: i64 = 3_600_000;

const SETTINGS: [&str; 15] = [
    // The cleaner acts only where a test lowers this ratio, so that it does not cover up what krescue did.
    "log.cleaner.min.cleanable.ratio=1",
    "log.cleaner.backoff.ms=200",
    "log.segment.delete.delay.ms=0",
    "auto.create.topics.enable=false",
    "auto.leader.rebalance.enable=false",
    "broker.heartbeat.interval.ms=500",
    "offsets.topic.num.partitions=2",
    "transaction.state.log.num.partitions=2",
    "transaction.max.timeout.ms=86400000",
    "replica.high.watermark.checkpoint.interval.ms=2000",
    "group.consumer.heartbeat.interval.ms=200",
    "group.consumer.min.heartbeat.interval.ms=200",
    "group.coordinator.append.linger.ms=0",
    "log.index.size.max.bytes=1048576",
    "num.recovery.threads.per.data.dir=2",
];
const SETTINGS_OF_4: [&str; 5] = [
    "share.coordinator.state.topic.replication.factor=1",
    "share.coordinator.state.topic.min.isr=1",
    "share.coordinator.state.topic.num.partitions=1",
    "group.share.heartbeat.interval.ms=200",
    "group.share.min.heartbeat.interval.ms=200",
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stop {
    Clean,
    Crash,
}

/// Logs before the compaction, by the name of their partition.
pub(super) type Originals = BTreeMap<String, Original>;

pub(super) fn settings(kafka: &Kafka) -> Vec<&'static str> {
    [&SETTINGS[..], if kafka.is_4() { &SETTINGS_OF_4 } else { &[] }].concat()
}

/// Copies the stopped node `from` to the folder `to`, whose log dirs are missing or empty.
pub(super) fn copy_node(kafka: &Arc<Kafka>, from: &Path, to: &Path) -> Broker {
    fs::create_dir_all(to).unwrap();
    run(Command::new("cp").arg("-a").args(DIRS.map(|dir| from.join(dir))).arg(to), "copying the log dirs");
    Broker::at(Arc::clone(kafka), to, &settings(kafka))
}

/// Formats and starts a broker, and creates the seeded topics on it.
pub(super) fn start_node(kafka: &Arc<Kafka>, node: &Path, client: &mut Client) -> Broker {
    let mut broker = Broker::create(Arc::clone(kafka), node, &settings(kafka));
    broker.start();
    client.run(&format!("connect {}", broker.bootstrap()));
    client.run(&format!("create {} 1", kafka.segment_key()));
    broker
}

/// Stops a broker. A crash comes soon after more writes, so that the high watermarks on disk are too low.
pub(super) fn stop_node(broker: &mut Broker, client: &mut Client, stop: Stop) {
    if stop == Stop::Clean {
        return broker.stop();
    }
    wait_for_high_watermarks(broker.folder(), client);
    client.run("write 2 new");
    broker.kill();
}

pub(super) fn wait_for_high_watermarks(node: &Path, client: &Client) {
    wait_until("the high watermarks are checkpointed", || {
        let high_watermarks = checkpoints(node, HIGH_WATERMARK);
        client.topics.iter().map(|topic| format!("{topic}-0")).all(|partition| {
            let active = active_segment(node, &partition);
            let last = batches(&fs::read(active).unwrap()).pop();
            last.is_some_and(|batch| high_watermarks.get(&partition) > Some(&batch.last_offset))
        })
    });
}

/// Waits until Kafka's cleaner has cleaned all closed segments of `topics`.
pub(super) fn wait_for_cleaner(node: &Path, topics: &[String]) {
    wait_until("the cleaner has finished", || {
        let cleaned = checkpoints(node, CLEANER);
        let mut partitions = topics.iter().map(|topic| format!("{topic}-0"));
        partitions
            .all(|partition| cleaned.get(&partition).copied().unwrap_or(0) >= active_base_offset(node, &partition))
    });
}

/// Appends all but the last byte of a batch, as a crash during a write does. Its records must replace nothing.
pub(super) fn tear_tail(node: &Path, partition: &str) {
    let path = active_segment(node, partition);
    let bytes = fs::read(&path).unwrap();
    let batches = batches(&bytes);
    let model = batches.iter().find(|batch| !batch.control).unwrap_or(&batches[0]);
    let mut torn = bytes[model.position..model.position + model.length - 1].to_vec();
    torn[..8].copy_from_slice(&(batches.last().unwrap().last_offset + 1).to_be_bytes());
    File::options().append(true).open(path).unwrap().write_all(&torn).unwrap();
}

/// Reads the compacted partitions of a stopped node. All of their records count as durable.
pub(super) fn originals(node: &Path, client: &mut Client) -> Originals {
    let high_watermarks = checkpoints(node, HIGH_WATERMARK);
    let cleaned = checkpoints(node, CLEANER);
    let now = now();
    let logs = client.dump(&compacted_dirs(node)).into_iter();
    logs.map(|(partition, log)| {
        let number = partition.strip_prefix("log").map(|rest| rest.strip_suffix("-0").unwrap().parse::<u32>().unwrap());
        let original = Original {
            durable_offset: log.end_offset(),
            high_watermark: high_watermarks.get(&partition).copied().unwrap_or(0),
            lag_timestamp: if number.is_some_and(|number| number % 7 == 3) { now - LAG_MS } else { i64::MAX },
            cleaner_checkpoint: cleaned.get(&partition).copied().unwrap_or(0),
            log,
        };
        (partition, original)
    })
    .collect()
}

/// Returns the dirs of the seeded and the internal compacted topics.
pub(super) fn compacted_dirs(node: &Path) -> Vec<PathBuf> {
    let entries = DIRS.iter().flat_map(|dir| fs::read_dir(node.join(dir)).unwrap().map(Result::unwrap));
    let is_compacted =
        |name: &str| ["log", "__consumer_offsets", "__transaction_state"].iter().any(|prefix| name.starts_with(prefix));
    let entries = entries.filter(|entry| is_compacted(entry.file_name().to_str().unwrap()));
    entries.map(|entry| entry.path()).filter(|path| path.is_dir()).collect()
}

pub(super) fn partition_dir(node: &Path, partition: &str) -> PathBuf {
    let mut dirs = DIRS.iter().map(|dir| node.join(dir).join(partition));
    dirs.find(|dir| dir.is_dir()).unwrap_or_else(|| panic!("{} has no {partition}", node.display()))
}

fn active_segment(node: &Path, partition: &str) -> PathBuf {
    let paths = fs::read_dir(partition_dir(node, partition)).unwrap().map(|entry| entry.unwrap().path());
    paths.filter(|path| path.extension().is_some_and(|extension| extension == "log")).max().unwrap()
}

pub(super) fn active_base_offset(node: &Path, partition: &str) -> i64 {
    active_segment(node, partition).file_stem().unwrap().to_str().unwrap().parse().unwrap()
}

/// Returns the entries of the checkpoint `file` in both log dirs, by the name of their partition.
pub(super) fn checkpoints(node: &Path, file: &str) -> BTreeMap<String, i64> {
    let entries = DIRS.iter().flat_map(|dir| checkpoint::read(&node.join(dir).join(file)));
    entries.map(|((topic, number), offset)| (format!("{topic}-{number}"), offset)).collect()
}

/// Returns the time in Unix milliseconds.
#[expect(clippy::disallowed_methods, reason = "a real broker uses the wall clock")]
pub(super) fn now() -> i64 {
    i64::try_from(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis()).unwrap()
}
