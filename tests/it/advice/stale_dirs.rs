//! A move leaves a `-future` or `-delete` dir. A cleanup takes it only while the current replica has its records.

use std::fs;

use test_support::apply::copy_tree;
use test_support::fixture::edit;

use super::broker::{Broker, delete_segment, losses, next_command};
use super::freed_space::shell;

const MOVED: &str = "consumed-0";
const ID: &str = "3f0c1e9ad2b64c1c8a7be6f1a2b3c4d5";
const CLEANUP: &str = "cleanup --stale-files --quarantine none";

type Fault = (&'static str, fn(&Broker));

const FAULTS: [Fault; 6] = [
    ("without its head", |broker| delete_segment(&broker.file(MOVED, 0, "log"))),
    ("with a gap", make_gap),
    ("corrupt", corrupt),
    ("missing", |broker| fs::remove_dir_all(broker.partition(MOVED)).unwrap()),
    ("shorter", |broker| delete_segment(&broker.file(MOVED, 137, "log"))),
    ("created again", |broker| {
        for base in [0, 36, 70, 101, 137] {
            delete_segment(&broker.file(MOVED, base, "log"));
        }
        fs::write(broker.file(MOVED, 0, "log"), "").unwrap();
    }),
];

fn make_gap(broker: &Broker) {
    delete_segment(&broker.file(MOVED, 36, "log"));
}

fn corrupt(broker: &Broker) {
    edit(&broker.file(MOVED, 36, "log"), |bytes| bytes[5000..6000].fill(0));
    broker.run("verify").exits(3);
}

/// Returns whether a cleanup deletes a copy with this `suffix`, after `fault` has changed the current replica.
fn is_deleted(suffix: &str, fault: fn(&Broker)) -> bool {
    let broker = Broker::sole();
    let copy = broker.path(format!("data2/{MOVED}.{ID}-{suffix}"));
    copy_tree(&broker.partition(MOVED), &copy);
    fault(&broker);
    broker.run(&format!("{CLEANUP} --apply --yes-to-all")).exits(0);
    !copy.exists()
}

#[test]
fn a_copy_stays_if_the_current_replica_lacks_its_records() {
    for suffix in ["delete", "future"] {
        assert!(is_deleted(suffix, |_| {}), "{suffix}");
        for (what, fault) in FAULTS {
            assert!(!is_deleted(suffix, fault), "{suffix}, {what}");
        }
    }
}

/// Returns the segments of the current replica, joined.
fn batches(broker: &Broker) -> Vec<u8> {
    let bases = [0, 36, 70, 101, 137].into_iter();
    bases.flat_map(|base| fs::read(broker.file(MOVED, base, "log")).unwrap_or_default()).collect()
}

#[test]
fn the_next_steps_take_lost_records_from_the_copy() {
    let missing = FAULTS.into_iter().find(|(what, _)| *what == "missing").unwrap();
    for (suffix, (what, fault)) in
        [("delete", missing), ("delete", ("gap", make_gap)), ("future", ("corrupt", corrupt))]
    {
        let broker = Broker::sole();
        let before = batches(&broker);
        copy_tree(&broker.partition(MOVED), &broker.path(format!("data2/{MOVED}.{ID}-{suffix}")));
        fault(&broker);
        let summary = broker.verdict();
        if next_command(&summary).is_some() {
            broker.follow(&summary);
        } else {
            shell(&broker, summary["next_text"].as_str().unwrap().split_once("check again: ").unwrap().1);
        }
        assert!(batches(&broker) == before, "{what}: {summary}");
        assert!(losses(&broker.verdict()).is_empty(), "{what}");
    }
}

#[test]
fn the_dir_of_a_deleted_topic_needs_no_current_replica() {
    assert!(is_deleted("delete", |broker| {
        let metadata = format!("data2/{MOVED}.{ID}-delete/partition.metadata");
        broker.write(&metadata, "version: 0\ntopic_id: WJP-YmuvQ7ieid7KZyv-lA");
        fs::remove_dir_all(broker.partition(MOVED)).unwrap();
    }));
}

#[test]
fn without_the_metadata_a_lost_log_dir_keeps_the_copy() {
    let broker = Broker::sole();
    let copy = broker.path(format!("data2/{MOVED}.{ID}-delete"));
    copy_tree(&broker.partition(MOVED), &copy);
    fs::remove_dir_all(broker.path("data1")).unwrap();
    broker.run(&format!("{CLEANUP} --apply --yes-to-all"));
    assert!(copy.exists());
}

#[test]
fn a_plan_says_that_it_cancels_a_move() {
    let broker = Broker::sole();
    copy_tree(&broker.partition(MOVED), &broker.path(format!("data2/{MOVED}.{ID}-future")));
    let plan = broker.run(CLEANUP).out;
    assert!(plan.contains("cancels its move") && !plan.contains("by itself"), "{plan}");
}
