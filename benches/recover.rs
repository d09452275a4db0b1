//! Compares `recover --hand-over verify` with a real broker's log loading on the same log dirs, in alternating runs
//! with a warm or cold page cache.
//!
//! `cargo bench --features real-kafka --bench recover [-- NAME.. TURNS]`. It needs what the broker tests need, and 9
//! GiB below the target folder.
//!
//! The broker's time comes from its line `Loaded N logs in T ms`. krescue's is the wall-clock time of the whole
//! command, plan and apply. Before each run the recovery points are reset and the producer snapshots are moved away, so
//! both read and check every batch.
#![expect(
    clippy::unwrap_used,
    clippy::panic,
    clippy::print_stdout,
    clippy::indexing_slicing,
    reason = "a bench prints, and fails by panicking"
)]

#[path = "recover/logs.rs"]
mod logs;
#[expect(dead_code, unused_imports, reason = "the broker tests use the rest")]
#[path = "../tests/broker/support/mod.rs"]
mod support;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use logs::{RECOVER, fill, forget, log_dir, median};
use support::broker::{Broker, STARTUP_TIMEOUT};
use support::kafka::{Kafka, run, target};
use support::process::Process;

const VERSION: &str = "4.4.0";
/// The default number of runs of each program.
const ROUNDS: usize = 3;

/// The contents of the log dirs and the settings of a comparison.
struct Shape {
    name: &'static str,
    partitions: usize,
    segments: usize,
    segment_bytes: usize,
    batch_bytes: usize,
    /// The broker's recovery threads for its only log dir.
    threads: u32,
    /// Whether the page cache is dropped before each run, which needs root.
    cold: bool,
    /// How many times faster krescue is meant to be.
    goal: f64,
}

const SHAPES: [Shape; 5] = [
    Shape {
        name: "large",
        partitions: 1,
        segments: 4,
        segment_bytes: 1 << 30,
        batch_bytes: 16 << 10,
        threads: 1,
        cold: false,
        goal: 4.0,
    },
    Shape {
        name: "medium",
        partitions: 200,
        segments: 1,
        segment_bytes: 20 << 20,
        batch_bytes: 16 << 10,
        threads: 2,
        cold: false,
        goal: 5.0,
    },
    Shape {
        name: "cold",
        partitions: 200,
        segments: 1,
        segment_bytes: 20 << 20,
        batch_bytes: 16 << 10,
        threads: 2,
        cold: true,
        goal: 2.0,
    },
    Shape {
        name: "small",
        partitions: 2000,
        segments: 1,
        segment_bytes: 2 << 10,
        batch_bytes: 512,
        threads: 1,
        cold: false,
        goal: 20.0,
    },
    // The default number of threads from Kafka 4.0 on.
    Shape {
        name: "small-2",
        partitions: 2000,
        segments: 1,
        segment_bytes: 2 << 10,
        batch_bytes: 512,
        threads: 2,
        cold: false,
        goal: 20.0,
    },
];

fn main() {
    let wanted: Vec<String> = std::env::args()
        .skip(1)
        .filter(|name| !name.starts_with('-'))
        .collect();
    let turns = wanted.iter().find_map(|word| word.parse().ok());
    let wanted: Vec<String> = wanted
        .into_iter()
        .filter(|word| word.parse::<usize>().is_err())
        .collect();
    for shape in SHAPES
        .iter()
        .filter(|shape| wanted.is_empty() || wanted.iter().any(|name| name == shape.name))
    {
        let kafka = Kafka::resolve(VERSION);
        let folder = target().join("kafka/bench").join(shape.name);
        let _ = fs::remove_dir_all(&folder);
        let threads = format!("num.recovery.threads.per.data.dir={}", shape.threads);
        let dirs = format!("log.dirs={}", log_dir(&folder).display());
        let settings = ["log.index.interval.bytes=4096", &threads, &dirs];
        let mut broker = Broker::create(kafka.clone(), &folder, &settings);
        broker.start();
        let mut create = kafka.java("256m", "org.apache.kafka.tools.TopicCommand");
        create.args([
            "--bootstrap-server",
            &broker.bootstrap(),
            "--create",
            "--topic",
            "bench",
            "--partitions",
        ]);
        run(
            create.arg(shape.partitions.to_string()),
            "creating the topic",
        );
        // The broker creates the dirs after it has answered. At startup it treats a dir without its metadata as a
        // stray.
        let asked = Instant::now();
        let made = |folder: &Path| {
            let dirs = partition_dirs(folder).into_iter();
            dirs.filter(|dir| dir.join("partition.metadata").exists())
                .count()
        };
        while made(&folder) < shape.partitions {
            assert!(
                asked.elapsed() < STARTUP_TIMEOUT,
                "the broker does not make its partitions"
            );
            std::thread::sleep(Duration::from_millis(100));
        }
        broker.kill();
        let dirs = partition_dirs(&folder);
        for dir in &dirs {
            fill(dir, shape.segments, shape.segment_bytes, shape.batch_bytes);
        }
        let mut rounds = Vec::new();
        // The first turn makes the indexes that both find afterwards.
        for round in 0..=turns.unwrap_or(ROUNDS) {
            forget(&folder, &dirs, shape.cold);
            let ours = krescue(&folder, RECOVER);
            forget(&folder, &dirs, shape.cold);
            let theirs = boot(&kafka, &folder);
            if round > 0 {
                println!("        turn {round}: broker {theirs:.2?}, krescue {ours:.2?}");
                rounds.push((ours.as_secs_f64(), theirs.as_secs_f64()));
            }
        }
        let ratio = median(rounds.iter().map(|(ours, theirs)| theirs / ours));
        println!(
            "{:<7} {:>5} logs of {} x {:>10} B  broker with {} threads {:>7.3} s  krescue {:>7.3} s  {:>5.1} x (goal {} x)",
            shape.name,
            shape.partitions,
            shape.segments,
            shape.segment_bytes,
            shape.threads,
            median(rounds.iter().map(|(_, theirs)| *theirs)),
            median(rounds.iter().map(|(ours, _)| *ours)),
            ratio,
            shape.goal
        );
        let [scan, verify] = ["scan", "verify"].map(|words| {
            median((0..ROUNDS).map(|_| {
                forget(&folder, &dirs, shape.cold);
                krescue(&folder, words).as_secs_f64()
            }))
        });
        println!("        scan {scan:.3} s, verify {verify:.3} s");
        fs::remove_dir_all(&folder).unwrap();
    }
}

fn partition_dirs(folder: &Path) -> Vec<PathBuf> {
    fs::read_dir(log_dir(folder))
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| {
            path.file_name()
                .unwrap()
                .to_string_lossy()
                .starts_with("bench-")
        })
        .collect()
}

fn krescue(folder: &Path, words: &str) -> Duration {
    let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
    command
        .arg("--config")
        .arg(folder.join("server.properties"))
        .arg("--state-dir")
        .arg(folder.join("state"));
    command
        .args(["--kafka-version", VERSION])
        .args(words.split(' '));
    let start = Instant::now();
    let output = command.output().unwrap();
    let took = start.elapsed();
    assert!(
        output.status.success() || (words != RECOVER && output.status.code() == Some(3)),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    took
}

/// Starts the broker with production JVM flags instead of the tests' fast-start flags, and returns its reported load
/// time.
fn boot(kafka: &Kafka, folder: &Path) -> Duration {
    let test = kafka.java("1g", "BootAndHalt");
    let mut command = Command::new(test.get_program());
    command.args(
        test.get_args()
            .filter(|argument| !argument.to_string_lossy().starts_with("-XX:")),
    );
    command.arg(folder.join("server.properties"));
    let mut process = Process::spawn(&mut command, &folder.join("boot.log"));
    process.wait(STARTUP_TIMEOUT);
    let output = process.output();
    let line = output
        .lines()
        .find(|line| line.contains("Loaded ") && line.contains(" logs in "))
        .unwrap();
    let millis: String = line
        .split(" logs in ")
        .nth(1)
        .unwrap()
        .chars()
        .take_while(char::is_ascii_digit)
        .collect();
    Duration::from_millis(millis.parse().unwrap_or_else(|_| panic!("{line}")))
}
