//! Kafka starts right after `recover --before-start`, so that command leaves it nothing to delete.

use std::fs;

use serde_json::Value;
use test_support::fixture::edit;
use test_support::namespace::{inside, mount_tmpfs};
use test_support::program::RunOutput;

use super::broker::{Broker, resize};
use super::logs::{Log, Segment};
use super::states::{self, PLAIN};

const UNIT: &str = "recover --before-start --apply --yes-to-all --json";

fn log(broker: &Broker, name: &str) -> Log {
    Log::read(&broker.partition(name))
}

/// Overwrites some records of the second batch of a segment, and returns that batch's first offset.
fn garble(segment: &Segment) -> i64 {
    edit(&segment.path, |bytes| bytes[segment.bytes_of(1)][62..70].fill(0xff));
    segment.batches[1].0.first
}

/// Returns the last line about a partition.
fn result_of(ran: &RunOutput, name: &str) -> Value {
    ran.kind("partition").into_iter().rfind(|result| result["dir_name"] == name).unwrap()
}

#[test]
fn a_flipped_bit_is_corrected_with_a_backup() {
    let broker = Broker::sole();
    let before = log(&broker, PLAIN).on_disk();
    states::flip_bit(&broker);
    let damaged = fs::read(broker.file(PLAIN, 155, "log")).unwrap();

    broker.run("recover --before-start").exits(3);
    assert_eq!(fs::read(broker.file(PLAIN, 155, "log")).unwrap(), damaged);

    let summary = broker.run(UNIT).exits(0).summary();
    assert_eq!(log(&broker, PLAIN).after_startup(), before);
    assert!(broker.path("data1/.kafka_cleanshutdown").exists() && broker.path("data2/.kafka_cleanshutdown").exists());
    broker.run(&format!("undo {} --apply --yes-to-all", summary["plan"].as_str().unwrap()));
    assert_eq!(fs::read(broker.file(PLAIN, 155, "log")).unwrap(), damaged);
}

#[test]
fn a_sole_replica_loses_only_the_damaged_batch_and_the_unit_fails() {
    let broker = Broker::sole();
    let before = log(&broker, PLAIN).on_disk();
    let damaged = garble(&states::segment(&broker, PLAIN, 155));
    broker.run(UNIT).exits(3);
    let after = log(&broker, PLAIN).after_startup();
    assert_eq!(before.difference(&after).map(|batch| batch.first).collect::<Vec<_>>(), [damaged]);
}

/// Damages the last segment of the demo's `orders-0`, which has three replicas. Returns the first damaged offset.
fn garble_replica(broker: &Broker) -> i64 {
    garble(log(broker, "orders-0").segments.iter().rfind(|segment| segment.batches.len() > 3).unwrap())
}

#[test]
fn a_replica_whose_peers_are_silent_gets_no_gap_and_keeps_a_backup() {
    let broker = Broker::replicated().without_peers();
    let before = log(&broker, "orders-0").on_disk();
    let damaged = garble_replica(&broker);
    let valid = log(&broker, "orders-0").on_disk();
    let ran = broker.run(UNIT).exits(3);
    assert_eq!(log(&broker, "orders-0").on_disk(), before.into_iter().filter(|batch| batch.first < damaged).collect());
    assert_eq!(result_of(&ran, "payments-1")["verdict"], "salvage");
    broker.run(&format!("undo {} --apply --yes-to-all", ran.summary()["plan"].as_str().unwrap()));
    assert_eq!(log(&broker, "orders-0").on_disk(), valid);
}

#[test]
fn a_replica_whose_leader_has_the_records_loses_nothing() {
    let broker = Broker::replicated();
    garble_replica(&broker);
    broker.run(UNIT).exits(0);
    assert_ne!(broker.verdict()["verdict"], "do_not_start");
}

#[test]
fn a_backup_that_does_not_fit_does_not_prevent_the_repair() {
    if !inside() {
        return;
    }
    let broker = Broker::sole();
    let before = log(&broker, PLAIN).on_disk();
    states::flip_bit(&broker);
    let small = broker.home().join("small");
    mount_tmpfs(&small, "size=4k");
    fs::write(small.join("full"), [1; 4096]).unwrap();
    broker.run("recover --decide rest=best --quarantine small/q --apply --yes-to-all").exits(4);
    broker.run(&format!("{UNIT} --quarantine small/q")).exits(0);
    assert_eq!(log(&broker, PLAIN).after_startup(), before);
}

#[test]
fn a_time_index_that_would_expire_fresh_records_is_rebuilt() {
    let broker = Broker::sole();
    let index = broker.file("consumed-0", 0, "timeindex");
    let last_entry = || *fs::read(&index).unwrap().last_chunk::<12>().unwrap();
    let right = last_entry();
    resize(&index, 10_485_756);
    broker.run(UNIT).exits(0);
    assert_eq!(last_entry(), right);
}

#[test]
fn a_partition_that_kafka_would_replace_gets_its_topic_id_back() {
    let broker = Broker::sole();
    let file = broker.partition(PLAIN).join("partition.metadata");
    let right = fs::read(&file).unwrap();
    fs::remove_file(&file).unwrap();
    broker.run(UNIT).exits(0);
    assert_eq!(fs::read(&file).unwrap(), right);
}

#[test]
fn a_transaction_index_that_a_check_has_seen_is_rebuilt() {
    let broker = Broker::sole();
    let index = broker.file("transactions-0", 0, "txnindex");
    let right = fs::read(&index).unwrap();
    broker.verdict();
    fs::remove_file(&index).unwrap();
    broker.run(UNIT).exits(0);
    assert_eq!(fs::read(&index).unwrap(), right);
}

#[test]
fn an_incomplete_last_batch_is_trimmed_in_spite_of_a_clean_shutdown() {
    for is_unattended in [false, true] {
        let broker = Broker::sole();
        states::stop_cleanly(&broker);
        let last = states::segment(&broker, PLAIN, 179);
        states::tear_tail(&broker);
        let verdict = broker.verdict();
        assert_eq!(verdict["verdict"], "do_not_start");
        if is_unattended {
            broker.run(UNIT);
        } else {
            broker.follow(&verdict);
        }
        assert_eq!(fs::read(&last.path).unwrap().len(), last.len, "{is_unattended}");
        assert_eq!(broker.verdict()["verdict"], "safe_to_start");
    }
}
