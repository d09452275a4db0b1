//! Compares krescue's recovery of damaged partitions with that of the release that wrote them.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use test_support::real_kafka::broker::STARTUP_TIMEOUT;
use test_support::real_kafka::compare::{SnapshotOrder, differences};
use test_support::real_kafka::damage::common;
use test_support::real_kafka::loader::{Loaded, Node, load};
use test_support::real_kafka::multiply::{Plan, multiply};
use test_support::real_kafka::process::Process;
use test_support::real_kafka::source::Source;
use test_support::real_kafka::tree;

use super::{NodeFolder, of_kind};
use crate::recovery_equivalence::number;

/// The minimum number of partitions that both sides must have recovered.
const COMPARED: usize = 200;

/// Damages copies of the partitions of `source` in `folder`. Returns a report of each that differs after recovery.
pub(super) fn compare_recoveries(source: &Source, folder: &Path, uses_zookeeper: bool) -> Vec<String> {
    let version = source.kafka.version.as_str();
    let [before, kafka, krescue] = ["before", "kafka", "krescue"].map(|side| folder.join(side));
    let plan = Plan { seed: number("KRESCUE_SEED", 1), copies: 5, kinds: &common() };
    let mut damaged = multiply(source, &before, plan);
    // One partition that Kafka cannot load would end its startup.
    let refused = with_verdict(&before, version, "refused");
    for partition in &refused {
        damaged.remove(partition).unwrap();
        fs::remove_dir_all(before.join(partition)).unwrap();
    }
    for side in [&kafka, &krescue] {
        tree::copy(&before, side);
        source.write_properties(side);
    }
    if uses_zookeeper {
        boot_and_halt(source, &kafka, damaged.len());
    } else {
        load_without_metadata(source, &kafka);
    }
    // krescue gets no --topic-config: the index settings must come from ZooKeeper or the metadata log.
    let recover = "recover --like-kafka --hand-over none --quarantine none --apply --yes-to-all";
    let answer = NodeFolder::new(&krescue, version).run(recover);
    assert!(matches!(answer.exit, 0 | 3), "{}", answer.tail());
    let mut wrong = Vec::new();
    for (partition, done) in &damaged {
        let [kafka, krescue] = [&kafka, &krescue].map(|side| tree::read(&side.join(partition), |_| true));
        let lines = differences(SnapshotOrder::Free, &kafka, &krescue);
        if !lines.is_empty() {
            wrong.push(format!("{partition}: did {done:?}\n    {}", lines.join("\n    ")));
        }
    }
    let compared = damaged.len();
    eprintln!(
        "{version}: {compared} partitions compared, {} differ; {} taken out as not loadable",
        wrong.len(),
        refused.len()
    );
    assert!(compared >= COMPARED, "only {compared} partitions were compared");
    wrong
}

/// Returns the partitions in `folder` that get `verdict` in a recovery plan, each as `dir/partition`.
fn with_verdict(folder: &Path, version: &str, verdict: &str) -> BTreeSet<String> {
    let plan = NodeFolder::new(folder, version).run("recover --like-kafka --quarantine none");
    let partitions = of_kind(&plan.lines, "partition").into_iter();
    let path = |line: &serde_json::Value| {
        let dir = Path::new(line["dir"].as_str().unwrap()).file_name().unwrap();
        format!("{}/{}", dir.display(), line["dir_name"].as_str().unwrap())
    };
    partitions.filter(|line| line["verdict"] == verdict).map(path).collect()
}

/// Starts a real broker in `folder`, and halts it as soon as it has loaded its `partitions`.
fn boot_and_halt(source: &Source, folder: &Path, partitions: usize) {
    let mut command = source.kafka.attached("512m", "BootAndHalt");
    command.arg(folder.join("server.properties"));
    let log = folder.join("server.log");
    let mut broker = Process::spawn(&mut command, &log);
    broker.wait(STARTUP_TIMEOUT);
    let output = broker.output();
    let loaded = output.matches("Completed load of ").count();
    // Some releases skip `-stray` dirs.
    assert!(output.contains(" logs in ") && loaded * 10 > partitions * 9, "{loaded} loaded, see {}", log.display());
    assert!(!output.contains("Error while loading log"), "see {}", log.display());
}

/// Runs Kafka's log manager alone. A whole KRaft broker would rename the copies, which its metadata lacks, to `-stray`.
fn load_without_metadata(source: &Source, folder: &Path) {
    let node = Node {
        properties: &folder.join("server.properties"),
        topics: &folder.join("topics"),
        now: source.now,
        log_dirs: Vec::new(),
    };
    for (path, loaded) in load(&source.kafka, &node) {
        assert_eq!(loaded, Loaded::Yes, "{}", path.display());
    }
}
