//! `watch` with excerpts from the logs of running brokers.

use test_support::program::{RunOutput, run};

use super::piped;
use super::server_log::logs;

const UNKNOWN_HOST: &str = include_str!("../../golden/server-logs/running/unknown-host.txt");
const MIN_ISR: &str = include_str!("../../golden/server-logs/running/min-isr.txt");
const OLD_INDEX: &str = include_str!("../../golden/server-logs/running/old-index.txt");
const SHRINK: &str = include_str!("../../golden/server-logs/running/shrink.txt");

fn watch(log: &str) -> RunOutput {
    let home = tempfile::tempdir().unwrap();
    piped(home.path(), &["watch", "--log", "-", "--json"], log.as_bytes())
}

fn codes(ran: &RunOutput) -> Vec<String> {
    ran.kind("finding").iter().map(|finding| finding["code"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn an_excerpt_is_diagnosed_and_is_no_startup() {
    let home = tempfile::tempdir().unwrap();
    for (log, code) in [
        (UNKNOWN_HOST, "leader_unreachable"),
        (MIN_ISR, "writes_refused"),
        (OLD_INDEX, "writes_refused"),
        (SHRINK, "follower_behind"),
        (SHRINK.repeat(3).as_str(), "isr_flapping"),
    ] {
        std::fs::write(home.path().join("part.log"), log).unwrap();
        for ran in [watch(log), run(home.path(), &["watch", "--log", "part.log", "--json"])] {
            assert_eq!(codes(&ran), [code]);
            assert!(ran.kind("progress").is_empty());
            assert_eq!(ran.exits(1).summary()["outcome"], "running");
        }
    }
}

#[test]
fn one_stall_of_many_partitions_is_no_flapping() {
    let lines = ["a-0", "a-1", "b-0", "b-1"].map(|name| SHRINK.replace("orders-0", name));
    assert_eq!(codes(&watch(&lines.concat())), ["follower_behind"]);
}

#[test]
fn only_the_newest_process_is_diagnosed() {
    let whole = String::from_utf8(logs()["4.4.0-clean-boot.log"].clone()).unwrap();
    let started = "Kafka Server started (kafka.server.KafkaRaftServer)\n";
    let startup = whole.split_inclusive(started).next().unwrap();
    let refuses = |log: [&str; 2]| codes(&watch(&log.concat()).exits(0)).iter().any(|code| code == "writes_refused");
    assert!(refuses([startup, MIN_ISR]));
    assert!(!refuses([MIN_ISR, startup]));
}

#[test]
fn routine_lines_are_no_killed_startup() {
    let roll = "[2026-12-30 10:00:00,000] INFO [ProducerStateManager partition=a-0] Wrote producer snapshot at offset 5 \
        with 1 producer ids in 1 ms. (org.apache.kafka.storage.internals.log.ProducerStateManager)\n";
    assert_eq!(watch(roll).lines().pop().unwrap()["outcome"], "running");
}
