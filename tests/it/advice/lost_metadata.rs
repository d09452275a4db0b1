//! The only voter has lost its metadata log, mostly because Kafka has emptied it on a full volume.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::process::Command;

use serde_json::Value;
use test_support::fixture::edit;
use test_support::lock::hold_lock;
use test_support::namespace::inside;

use super::broker::{Broker, LOG_DIRS, METADATA, losses, next_command, resize};

fn empty_the_log(broker: &Broker) {
    resize(&broker.file(METADATA, 0, "log"), 0);
}

fn damage_the_log(broker: &Broker) {
    edit(&broker.file(METADATA, 0, "log"), |bytes| bytes[70] ^= 1);
}

/// Returns the topics whose valid records a plan deletes.
fn losing_topics(summary: &Value) -> BTreeSet<&str> {
    let entries = losses(summary).iter().filter(|loss| loss["cause"] == "plan" && loss["state"] == "valid");
    entries.map(|loss| loss["partition"].as_str().unwrap().rsplit_once('-').unwrap().0).collect()
}

fn cleanup(broker: &Broker, options: &str) -> Value {
    let mut command = Broker::options();
    command.extend(["cleanup", "--on", broker.path("data1").to_str().unwrap()].map(str::to_owned));
    broker.run_exactly(&command, &format!("--free 1GiB --quarantine none --json {options}")).summary()
}

/// Takes each step until the broker may start, and returns their codes.
fn follow_all(broker: &Broker) -> Vec<Value> {
    let mut codes = Vec::new();
    loop {
        let mut summary = broker.verdict();
        if summary["verdict"] != "do_not_start" {
            return codes;
        }
        codes.push(summary["next_code"].clone());
        assert!(codes.len() <= 8, "{codes:?}");
        if summary["next_code"] == "name_topic" {
            assert_eq!(next_command(&summary), None);
            let (_, command) = summary["next_text"].as_str().unwrap().split_once("run: krescue ").unwrap();
            summary["next_command"] = shlex::split(command).into();
        }
        broker.follow(&summary);
    }
}

#[test]
fn a_removed_log_that_was_saved_is_copied_back_and_not_rebuilt() {
    let broker = Broker::sole();
    let dir = broker.partition(METADATA);
    let segment = broker.file(METADATA, 0, "log");
    let records = fs::read(&segment).unwrap();
    let held = (LOG_DIRS.map(|name| hold_lock(&broker.path(name))), File::open(&segment).unwrap());
    fs::remove_dir_all(&dir).unwrap();
    broker.run("quarantine save").exits(0);
    drop(held);

    let verdict = broker.verdict();
    let (_, command) = verdict["next_text"].as_str().unwrap().split_once("check again: ").expect("a copy back");
    assert!(Command::new("sh").args(["-c", command]).current_dir(broker.home()).status().unwrap().success());
    assert_eq!(fs::read(&segment).unwrap(), records);
    assert!(!broker.run("preflight --json").codes().contains(&"metadata_log".to_owned()));
}

#[test]
#[ignore = "slow"]
fn without_any_metadata_the_operator_names_the_topic() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    empty_the_log(&broker);
    broker.fill_volume(0);
    let codes = follow_all(&broker);
    assert!(codes.contains(&"name_topic".into()), "{codes:?}");
    assert!(codes.contains(&"metadata_log".into()), "{codes:?}");
}

#[test]
#[ignore = "slow"]
fn a_backup_supplies_the_settings() {
    if !inside() {
        return;
    }
    let broker = Broker::sole_on_one_volume();
    broker.run("metadata backup --to backups").exits(0);
    empty_the_log(&broker);
    // Now only the backup shows which topics are compacted.
    for dir in ["data1", "data2"] {
        broker.write(&format!("{dir}/cleaner-offset-checkpoint"), "0\n0\n");
    }
    broker.fill_volume(0);
    let all = cleanup(&broker, "");
    let topics = losing_topics(&all);
    assert!(topics.contains("plain") && !topics.contains("compacted"), "{topics:?}");
    let codes = follow_all(&broker);
    assert!(!codes.contains(&"name_topic".into()), "{codes:?}");
    assert!(codes.contains(&"metadata_log".into()), "{codes:?}");
}

#[test]
#[ignore = "slow"]
fn only_the_named_topic_loses_records_unless_it_was_compacted() {
    for fault in [empty_the_log, damage_the_log] {
        let broker = Broker::sole();
        fault(&broker);
        let named = cleanup(&broker, "--from-topic plain");
        assert_eq!(losing_topics(&named), ["plain"].into());
        assert_eq!(named["class"], "C");
        let shortened = broker.result("cleanup --past-retention plain --what-if retention.bytes=1 --quarantine none");
        assert_eq!(losing_topics(&shortened), ["plain"].into());
        for options in ["--from-topic compacted", "--from-topic __consumer_offsets"] {
            assert_ne!(cleanup(&broker, options)["class"], "C", "{options}");
        }
    }
}

#[test]
fn a_backup_from_before_a_topic_was_recreated_is_not_used() {
    let broker = Broker::sole();
    broker.run("metadata backup --to backups").exits(0);
    empty_the_log(&broker);
    assert!(losing_topics(&cleanup(&broker, "")).contains("plain"));
    broker.write("data1/plain-0/partition.metadata", "version: 0\ntopic_id: MkU3OEVBNTcwNTJENDM2Qg");
    assert!(!losing_topics(&cleanup(&broker, "")).contains("plain"));
}
