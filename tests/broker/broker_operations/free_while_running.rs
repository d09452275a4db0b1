//! Each way that `cleanup --free` lists for a running broker frees what its row says.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::Kafka;

use super::tiered::{SETTINGS, STORAGE};
use super::{eventually, krescue, lines, partition_dir};

const AMOUNT: u64 = 1500 << 10;

on_each_release!(listed);

fn log_bytes(broker: &Broker, topic: &str) -> u64 {
    let files = fs::read_dir(partition_dir(broker, &format!("{topic}-0"))).unwrap().flatten();
    let logs = files.filter(|file| file.file_name().to_str().unwrap().contains(".log"));
    logs.map(|log| log.metadata().map_or(0, |stat| stat.len())).sum()
}

/// Applies a row, and returns the bytes that it promised.
fn take(kafka: &Kafka, broker: &Broker, what: &str, topic: &str) -> u64 {
    let list = format!("cleanup --free {AMOUNT} --on data1 --quarantine none --json");
    let row = || {
        let ran = krescue(kafka, broker, &list);
        let mut rows = lines(&ran, "live_way").into_iter();
        let found =
            rows.find(|row| row["what"] == what && row["topic"] == topic && row["allocated"].as_u64() >= Some(AMOUNT));
        found.cloned().ok_or_else(|| format!("{what}: {ran:?}"))
    };
    let row = eventually(row, Result::is_ok).unwrap();
    let words: Vec<String> = serde_json::from_value(row["command"].clone()).unwrap();
    // The first four words are the options that `krescue` adds.
    krescue(kafka, broker, &format!("{} --apply --yes-to-all", words[4..].join(" "))).exits(0);
    row["allocated"].as_u64().unwrap()
}

fn listed(kafka: &Arc<Kafka>, folder: &Path) {
    let remote = format!("rsm.config.dir={}/remote", folder.display());
    let more = [
        remote.as_str(),
        "log.initial.task.delay.ms=1000",
        "log.segment.delete.delay.ms=500",
        "log.cleaner.backoff.ms=500",
    ];
    let mut broker = Broker::create(Arc::clone(kafka), folder, &[&SETTINGS[..], &more].concat());
    broker.extras.jars.push(kafka.jar_from("DirectoryStorage", STORAGE));
    broker.start();
    let mut admin = Admin::start(kafka, &broker.bootstrap());
    for topic in [
        "tiered 1 remote.storage.enable=true",
        "limited 1",
        "cut 1",
        "keyed 1 cleanup.policy=compact segment.bytes=100000000",
    ] {
        admin.run(&format!("create {topic}"));
    }
    for topic in ["tiered", "limited", "cut"] {
        admin.run(&format!("produce {topic} 0 5000 1000"));
    }
    let now = UNIX_EPOCH.elapsed().unwrap().as_millis();
    admin.run(&format!("produce-at keyed {} 40 50000", now - 3_600_000));
    for (what, topic) in
        [("retention", "limited"), ("delete_records", "cut"), ("roll", "keyed"), ("local_retention", "tiered")]
    {
        let before = log_bytes(&broker, topic);
        let promised = take(kafka, &broker, what, topic);
        let freed = || {
            if what == "roll" {
                admin.run(&format!("produce-at keyed {now} 1 1"));
            }
            before.saturating_sub(log_bytes(&broker, topic))
        };
        // The promise includes the indexes.
        eventually(freed, |bytes| bytes.abs_diff(promised) < promised / 20);
    }
    assert_eq!(admin.run("offset tiered 0 earliest"), "0");
}
