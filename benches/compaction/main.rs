//! Compacts the same log with krescue and with Kafka's cleaner, once with few keys and once with many.
//!
//! `cargo bench --features real-kafka --bench compaction`. It needs `python3`, and free space for three copies of the log.
//!
//! | Variable | Meaning |
//! |---|---|
//! | `KRESCUE_BENCH_MIB` | The size of the log, 2048 by default. The 5 million keys shrink with it. |
//! | `KRESCUE_ROUNDS` | The number of runs of each side, 3 by default. The run with the median ratio is printed. |
//! | `KRESCUE_BINARY` | Another binary to measure |
//! | `KRESCUE_BENCH_DIR` | Where the logs are written |
//!
//! The records are uncompressed, with values of 100 bytes, and the page cache is warm. krescue's time is that of the whole
//! command. Kafka's is only the time in its `Cleaner`. Both must leave the same newest record of each key.
#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    clippy::indexing_slicing,
    reason = "a bench prints, and fails by panicking"
)]

use std::env;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Instant;

use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::checkpoint::{self, HIGH_WATERMARK, RECOVERY_POINT};
use test_support::real_kafka::kafka::{JvmExtras, Kafka, run};

const VERSION: &str = "4.4.0";
const TOPIC: &str = "accounts";
const PARTITION: &str = "accounts-0";
const FULL_MIB: u64 = 2048;
const GOAL_RATIO: u32 = 3;
const GOAL_MIB: u32 = 256;
const PEAK_MEMORY: &str = include_str!("../peak_memory.py");
const HARNESS: &str = include_str!("CleanerBench.java");

/// One run of each side.
struct Round {
    kafka_seconds: f64,
    krescue_seconds: f64,
    krescue_kib: u64,
}

impl Round {
    fn ratio(&self) -> f64 {
        self.kafka_seconds / self.krescue_seconds
    }
}

fn main() {
    let number = |name: &str, default: u64| env::var(name).map_or(default, |text| text.parse().unwrap());
    let mib = number("KRESCUE_BENCH_MIB", FULL_MIB);
    let kafka = Kafka::resolve(VERSION);
    let parent = env::var_os("KRESCUE_BENCH_DIR").map_or_else(env::temp_dir, PathBuf::from);
    let folder = tempfile::tempdir_in(parent).unwrap();
    let [empty, source, node] = ["empty", "source", "node"].map(|name| folder.path().join(name));
    create_topic(&kafka, &empty);
    for keys in [10_000, 5_000_000 * mib / FULL_MIB] {
        copy(&empty, &source);
        write_log(&kafka, &source, mib << 20, keys);
        let mut rounds: Vec<_> =
            (0..number("KRESCUE_ROUNDS", 3)).map(|_| measure(&kafka, &source, &node, keys)).collect();
        rounds.sort_by(|left, right| left.ratio().total_cmp(&right.ratio()));
        let median = &rounds[rounds.len() / 2];
        let peak_mib = rounds.iter().map(|round| round.krescue_kib >> 10).max().unwrap();
        println!(
            "{mib} MiB, {keys} keys: Kafka {:.2} s, krescue {:.2} s, {:.1} x Kafka's speed (goal {GOAL_RATIO}), \
             peak memory {peak_mib} MiB (goal under {GOAL_MIB} MiB)",
            median.kafka_seconds,
            median.krescue_seconds,
            median.ratio()
        );
    }
}

/// Leaves a stopped broker with the empty topic in `node`.
fn create_topic(kafka: &Arc<Kafka>, node: &Path) {
    let mut broker = Broker::create(Arc::clone(kafka), node, &[]);
    broker.start();
    let mut admin = Admin::start(kafka, &broker.bootstrap());
    admin.run(&format!("create {TOPIC} 1 cleanup.policy=compact"));
    admin.wait_for(&format!("offsets {TOPIC} latest"), "0");
    broker.stop();
}

fn write_log(kafka: &Kafka, node: &Path, bytes: u64, keys: u64) {
    let end_offset = harness(kafka, node, &["write", &bytes.to_string(), &keys.to_string()]).parse().unwrap();
    for name in [HIGH_WATERMARK, RECOVERY_POINT] {
        let path = log_dir(node).join(name);
        let mut offsets = checkpoint::read(&path);
        offsets.insert((TOPIC.to_owned(), 0), end_offset);
        checkpoint::write(&path, &offsets);
    }
}

fn measure(kafka: &Arc<Kafka>, source: &Path, node: &Path, keys: u64) -> Round {
    copy(source, node);
    let kafka_seconds = harness(kafka, node, &["clean"]).parse().unwrap();
    let expected = harness(kafka, node, &["digest"]);
    assert!(expected.starts_with(&format!("{keys} ")), "Kafka left these records: {expected}");

    copy(source, node);
    let properties = Broker::at(Arc::clone(kafka), node, &[]).properties();
    let binary = env::var_os("KRESCUE_BINARY").unwrap_or_else(|| env!("CARGO_BIN_EXE_krescue").into());
    let mut command = Command::new("python3");
    command.args(["-c", PEAK_MEMORY]).arg(binary).stdin(Stdio::null());
    command.arg("--config").arg(properties).args(["--kafka-version", VERSION, "--state-dir"]).arg(node.join("state"));
    command.args(["cleanup", "--select", &format!("compact:{PARTITION}"), "--on"]).arg(log_dir(node));
    let begin = Instant::now();
    let output = run(command.args(["--apply", "--yes-to-all"]), "krescue's compaction");
    let krescue_seconds = begin.elapsed().as_secs_f64();
    assert_eq!(harness(kafka, node, &["digest"]), expected, "krescue left other records than Kafka");
    let krescue_kib = String::from_utf8_lossy(&output.stdout).trim().parse().unwrap();
    Round { kafka_seconds, krescue_seconds, krescue_kib }
}

/// Runs `CleanerBench` on the partition of `node`, and returns its result.
fn harness(kafka: &Kafka, node: &Path, words: &[&str]) -> String {
    // The tests' JVMs have no optimizing compiler and little room for young objects. A broker has both.
    let options = ["-XX:TieredStopAtLevel=4", "-Xms1g", "-XX:MaxNewSize=256m"].map(str::to_owned).to_vec();
    let extras = JvmExtras { options, jars: vec![kafka.jar_from("CleanerBench", HARNESS)] };
    let mut command = kafka.java_with("1g", "CleanerBench", &extras);
    let output = run(command.arg(log_dir(node).join(PARTITION)).args(words), "Kafka's log classes");
    let text = String::from_utf8_lossy(&output.stdout);
    text.lines().find_map(|line| line.strip_prefix("RESULT ")).unwrap().to_owned()
}

fn log_dir(node: &Path) -> PathBuf {
    ["data1", "data2"].map(|dir| node.join(dir)).into_iter().find(|dir| dir.join(PARTITION).is_dir()).unwrap()
}

/// Replaces `to` with a copy of `from`. The copy is synced, so that neither side waits for its writeback.
fn copy(from: &Path, to: &Path) {
    if to.exists() {
        fs::remove_dir_all(to).unwrap();
    }
    run(Command::new("cp").args(["-a", "--reflink=never"]).args([from, to]), "copying the node");
    rustix::fs::syncfs(File::open(to).unwrap()).unwrap();
}
