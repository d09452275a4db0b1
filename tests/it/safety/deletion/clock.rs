//! A segment that was past retention at the broker's last write is harmless by any clock.

use serde_json::Value;

use super::host::{AgedBroker, CONFIG, DAY_MS, FREE_ALL, PAST_RETENTION, topics_deleted_from};

#[test]
fn segments_that_expired_before_a_long_outage_are_not_data_loss() {
    let host = AgedBroker::new();
    host.set_last_write(host.now - 2 * DAY_MS);
    let ran = host.run(CONFIG, PAST_RETENTION).exits(3);
    assert_eq!(ran.summary()["class"], "B");
    assert!(!ran.out.contains("clock is wrong"), "{}", ran.out);
}

#[test]
fn segments_that_expired_during_a_long_outage_are_data_loss() {
    let host = AgedBroker::new();
    host.set_last_write(host.crashed_at);
    let ran = host.run(CONFIG, PAST_RETENTION).exits(3);
    assert_eq!(ran.summary()["class"], "C");
    assert!(ran.out.contains("clock is wrong"), "{}", ran.out);
}

#[test]
fn a_clock_before_the_last_write_causes_no_data_loss() {
    let host = AgedBroker::new();
    host.set_last_write(host.now + 2 * DAY_MS);
    let ran = host.run(CONFIG, PAST_RETENTION).exits(3);
    assert_eq!(ran.summary()["class"], "B");
}

#[test]
fn a_size_limit_does_not_depend_on_the_clock() {
    let host = AgedBroker::new();
    host.configure("log.retention.ms=-1\nlog.retention.bytes=1");
    host.set_last_write(host.crashed_at);
    let ran = host.run(CONFIG, PAST_RETENTION).exits(3);
    assert_eq!(ran.summary()["class"], "B");
    assert!(topics_deleted_from(&ran).contains("audit"));
}

#[test]
fn free_ranks_what_expired_before_the_outage_as_harmless_and_the_rest_as_loss() {
    let host = AgedBroker::new();
    host.write("topics", "audit retention.ms=86400000\n");
    host.set_last_write(host.crashed_at + 2 * DAY_MS);
    let ran = host.run(&format!("{CONFIG} --topic-config topics"), FREE_ALL);
    let classes = |name: &str| -> Vec<Value> {
        let lines = ran.kind("freeable").into_iter();
        lines
            .filter(|line| line["dir_name"] == name && line["cost"] != "leftover")
            .map(|line| line["class"].clone())
            .collect()
    };
    assert_eq!(classes("audit-0"), ["B"]);
    assert_eq!(classes("orders-1"), ["C"]);
}
