//! Watches real startups from their first second.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use serde_json::Value;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use test_support::real_kafka::krescue::watch_command;
use test_support::real_kafka::process::Process;
use test_support::real_kafka::source::{SETTINGS, Source};

use crate::hand_over::cut_tails;
use crate::reference_loader::work_folder;

#[test]
fn a_boot_is_watched_to_its_end_3_9_1() {
    with_crashed_broker("3.9.1", "whole", watch_to_the_end);
}

#[test]
fn a_boot_is_watched_to_its_end_4_4_0() {
    with_crashed_broker("4.4.0", "whole", watch_to_the_end);
}

#[test]
fn truncations_at_startup_are_reported_3_9_1() {
    with_crashed_broker("3.9.1", "damaged", watch_truncations);
}

#[test]
fn truncations_at_startup_are_reported_4_4_0() {
    with_crashed_broker("4.4.0", "damaged", watch_truncations);
}

#[test]
fn a_killed_startup_is_a_failure_3_9_1() {
    with_crashed_broker("3.9.1", "killed", watch_a_kill);
}

#[test]
fn a_killed_startup_is_a_failure_4_4_0() {
    with_crashed_broker("4.4.0", "killed", watch_a_kill);
}

/// Runs `scenario` with a copy of the crashed broker and a folder for output.
fn with_crashed_broker(version: &str, name: &str, scenario: fn(Broker, &Path)) {
    let source = Source::shared(version);
    let folder = work_folder(&format!("watch-{name}-{version}"));
    let node = folder.join("node");
    source.copy_to(&node);
    let broker = Broker::at(Arc::clone(&source.kafka), &node, &SETTINGS);
    scenario(broker, &folder);
    fs::remove_dir_all(&folder).unwrap();
}

fn watch_to_the_end(mut broker: Broker, folder: &Path) {
    let node = broker.folder().to_owned();
    let structure = structure(&node);
    // The watch starts before the broker, so it waits for the process.
    let mut watch = Process::spawn(&mut watch_command(&node, &[]), &folder.join("watch"));
    broker.launch();
    let status = watch.wait(STARTUP_TIMEOUT);
    broker.wait_until_up();
    let lines = lines(&watch.output());
    assert_eq!(status.code(), Some(0), "{}", watch.output());
    let progress: Vec<_> = lines.iter().filter(|line| line["kind"] == "progress").collect();
    let of = |line: &Value, name: &str| line[name].as_u64().unwrap_or(0);
    for pair in progress.windows(2) {
        assert!(of(pair[0], "bytes_done") <= of(pair[1], "bytes_done"), "{pair:?}");
        assert!(of(pair[0], "logs_done") <= of(pair[1], "logs_done"), "{pair:?}");
    }
    let last = progress.last().unwrap();
    assert_eq!(of(last, "bytes_total"), structure.0, "what this boot reads");
    assert_eq!(of(last, "bytes_done"), structure.0);
    assert_eq!(of(last, "logs_total"), structure.1);
    assert_eq!(of(last, "logs_done"), structure.1);
    broker.kill();
}

/// `watch` exits with 3, or with 0 if Kafka only trimmed torn tails.
fn watch_truncations(mut broker: Broker, folder: &Path) {
    let node = broker.folder().to_owned();
    // This startup trims what the crash left, so that the next one finds only the damage made here.
    broker.start();
    broker.kill();
    assert!(!cut_tails(&node).is_empty());
    let before = log_sizes(&node);
    let mut watch = Process::spawn(&mut watch_command(&node, &[]), &folder.join("watch-damaged"));
    broker.start();
    let status = watch.wait(STARTUP_TIMEOUT);
    let log = broker.output();
    let losing = ["Record is corrupt", "Deleting segments as part of log recovery", "Found invalid offset"]
        .iter()
        .any(|words| log.contains(words));
    assert_eq!(status.code(), Some(if losing { 3 } else { 0 }), "{}", watch.output());
    let cuts = log.matches("Corruption found in segment").count();
    let told = lines(&watch.output()).iter().filter(|line| line["code"] == "cut").count();
    assert_eq!(told, cuts);
    assert!(cuts > 5, "{log}");
    broker.kill();
    let measured = bytes_cut(&watch.output(), &before, &log_sizes(&node));
    // The last partition's truncation may be reported after loading, when its file is already growing again.
    assert!(measured * 2 > cuts, "{measured} of {cuts}");
}

fn watch_a_kill(mut broker: Broker, folder: &Path) {
    let node = broker.folder().to_owned();
    let mut watch = Process::spawn(&mut watch_command(&node, &[]), &folder.join("watch-killed"));
    broker.launch();
    let id = broker.process_id().unwrap();
    watch.wait_for("\"phase\":\"starting\"", STARTUP_TIMEOUT);
    assert_eq!(broker.process_id(), Some(id));
    broker.kill();
    assert_eq!(watch.wait(STARTUP_TIMEOUT).code(), Some(1), "{}", watch.output());
}

/// Returns the length of each segment, by its path.
fn log_sizes(node: &Path) -> BTreeMap<String, u64> {
    let mut sizes = BTreeMap::new();
    for dir in ["data1", "data2"].map(|dir| node.join(dir)) {
        for log in fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()) {
            let files = fs::read_dir(&log).into_iter().flatten().flatten();
            for file in files.filter(|file| file.path().extension().is_some_and(|of| of == "log")) {
                let len = file.metadata().unwrap().len();
                sizes.insert(file.path().display().to_string(), len);
            }
        }
    }
    sizes
}

/// Compares the reported truncated bytes with the file sizes before and after. Returns how many truncations reported a
/// size.
fn bytes_cut(text: &str, before: &BTreeMap<String, u64>, after: &BTreeMap<String, u64>) -> usize {
    let mut measured = 0;
    for line in lines(text).iter().filter(|line| line["code"] == "cut") {
        let Some(lost) = line["lost_bytes"].as_u64() else {
            continue;
        };
        let of = |name: &str| line[name].as_str().unwrap();
        let base = line["base_offset"].as_i64().unwrap();
        let path = format!("{}/{}/{base:020}.log", of("dir"), of("partition"));
        // The broker's own topics are written to again once it is up.
        if of("partition").contains("transactions-") {
            // So are these, a marker of 78 bytes for each transaction that has timed out.
            let grown = (after[&path] + lost).checked_sub(before[&path]);
            assert_eq!(grown.map(|bytes| bytes % 78), Some(0), "{line}");
        } else if !of("partition").starts_with("__") {
            assert_eq!(before[&path] - after[&path], lost, "{line}");
        }
        measured += 1;
    }
    measured
}

/// Returns the bytes that a startup reads, and the number of partitions.
fn structure(node: &Path) -> (u64, u64) {
    let logs = bytes_that_are_read(node);
    (logs.values().sum(), logs.len() as u64)
}

/// Returns the bytes that a startup reads in each partition directory, according to `scan --structure`.
pub(crate) fn bytes_that_are_read(node: &Path) -> BTreeMap<String, u64> {
    let output = Command::new(env!("CARGO_BIN_EXE_krescue"))
        .env_remove("XDG_STATE_HOME")
        .arg("--config")
        .arg(node.join("server.properties"))
        .args(["scan", "--structure", "--json"])
        .output()
        .unwrap();
    let mut reads = BTreeMap::new();
    for line in lines(&String::from_utf8_lossy(&output.stdout)) {
        if line["kind"] == "partition" && line["dir_name"] != "__cluster_metadata-0" {
            let name = line["dir_name"].as_str().unwrap().to_owned();
            reads.insert(name, line["scan_bytes"].as_u64().unwrap());
        }
    }
    reads
}

pub(crate) fn lines(text: &str) -> Vec<Value> {
    text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
}
