//! Kafka does not read again what krescue has recovered.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use test_support::fixture::edit;

use super::broker::Broker;
use super::logs::read_logs;
use super::states::{PLAIN, flip_bit, tear_tail};

const CLEAN: &str = "recover --apply --yes-to-all";

fn files(broker: &Broker) -> BTreeMap<PathBuf, u64> {
    let dirs = read_logs(broker).into_keys().map(|name| broker.partition(&name));
    let entries = dirs.flat_map(|dir| fs::read_dir(dir).unwrap().map(Result::unwrap));
    entries.map(|entry| (entry.path(), entry.metadata().unwrap().len())).collect()
}

#[test]
fn the_partitions_beside_an_undecided_one_end_in_an_empty_segment_until_the_undo() {
    let broker = Broker::sole();
    flip_bit(&broker);
    let before = files(&broker);
    let applied = broker.result(CLEAN);
    let undecided = broker.partition(PLAIN);
    assert!(!undecided.with_file_name(".kafka_cleanshutdown").exists());
    let mut logs = read_logs(&broker);
    logs.retain(|name, _| name != PLAIN && undecided.with_file_name(name).exists());
    assert!(logs.len() > 5);
    for (name, log) in logs {
        let last = log.segments.last().unwrap();
        assert_eq!((last.base, last.len), (log.recovery_point, 0), "{name}");
    }
    let plan = applied["plan"].as_str().unwrap();
    broker.run(&format!("undo {plan} --apply --yes-to-all")).exits(0);
    assert_eq!(files(&broker), before);
}

#[test]
#[ignore = "slow"]
fn those_segments_are_no_sign_of_a_power_cut_and_the_decision_brings_the_marker() {
    let broker = Broker::sole();
    flip_bit(&broker);
    broker.run(CLEAN).exits(3);
    let open = broker.verdict();
    broker.follow(&open);
    assert!(broker.partition(PLAIN).with_file_name(".kafka_cleanshutdown").exists());
    for summary in [open, broker.verdict()] {
        let unchecked = summary["loss_account"]["unchecked"].as_array().unwrap();
        assert!(!unchecked.contains(&"lost_writes".into()), "{summary}");
    }
}

#[test]
#[ignore = "slow"]
fn a_step_keeps_the_operators_mode_and_has_no_marker_for_a_selection() {
    let broker = Broker::sole();
    flip_bit(&broker);
    for (command, step) in [
        ("recover", "recover"),
        ("recover --hand-over verify", "recover --hand-over verify"),
        ("recover --partition plain-0", "recover --partition plain-0"),
    ] {
        let expected = format!("{step} --decide plain-0=salvage");
        assert_eq!(broker.step(&broker.result(command)), Some(expected));
    }
}

#[test]
fn only_a_plan_without_the_marker_lets_kafka_reread() {
    let broker = Broker::sole();
    let logs = read_logs(&broker);
    let last = logs.values().filter_map(|log| log.segments.last());
    let bytes = last.map(|segment| segment.used_len() as u64).sum();
    tear_tail(&broker);
    let plan = broker.run("recover --hand-over verify").out;
    let size = krescue::testing::plan::size_text(bytes);
    assert!(plan.contains(&format!("Kafka rereads {size}")), "{size}: {plan}");
    let plan = broker.run("recover").out;
    assert!(plan.contains("Kafka skips recovery") && !plan.contains("Kafka rereads"), "{plan}");
    flip_bit(&broker);
    let plan = broker.run("recover --decide plain-0=leave").out;
    assert!(!plan.contains("Kafka skips recovery"), "{plan}");
}

#[test]
fn a_recovery_point_and_a_snapshot_at_the_log_end_skip_nothing() {
    let broker = Broker::sole();
    broker.run("recover --hand-over verify --apply --yes-to-all").exits(0);
    edit(&broker.file(PLAIN, 179, "log"), |bytes| bytes[70] ^= 1);
    assert_eq!(broker.verdict()["verdict"], "do_not_start");
}
