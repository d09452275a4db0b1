//! Every line of `--topic-config` is used or reported, and a mistake never falls back to the default.

use test_support::program::RunOutput;

use super::host::{AgedBroker, CONFIG, PAST_RETENTION, topics_deleted_from};

/// Longer than the age of the records, which is longer than the default.
const NINETY_DAYS: i64 = 7_776_000_000;

fn with_file(text: &str, command: &str) -> RunOutput {
    let host = AgedBroker::without_metadata();
    host.write("topics", text);
    host.run(&format!("{CONFIG} --topic-config topics"), command)
}

fn retention_of_orders(text: &str) -> serde_json::Value {
    let ran = with_file(text, "segments orders-0 --json").exits(0);
    ran.kind("retention")[0]["retention_ms"].clone()
}

/// Checks that `text` is reported with `code` and `words`, and that `orders` is not cleaned by the default.
#[track_caller]
fn is_reported(text: &str, code: &str, words: &str) {
    let text = format!("audit retention.ms=1000\n{text}\n");
    let ran = with_file(&text, PAST_RETENTION).exits(3);
    let findings = ran.kind("finding").into_iter();
    let mut findings = findings.filter(|line| line["code"] == code);
    let finding = findings.find(|line| line.to_string().contains(words));
    let finding = finding.unwrap_or_else(|| panic!("{}", ran.out));
    assert_eq!(finding["severity"], "warning");
    assert_eq!(topics_deleted_from(&ran), ["audit".to_owned()].into());
}

#[test]
fn a_byte_order_mark_is_ignored() {
    let text = format!("\u{feff}Topic: orders\tPartitionCount: 3\tConfigs: retention.ms={NINETY_DAYS}\n");
    assert_eq!(retention_of_orders(&text), NINETY_DAYS);
}

#[test]
fn kafka_configs_output_is_used_and_topics_of_other_brokers_raise_no_alarm() {
    let text = format!(
        "Dynamic configs for topic elsewhere are:\nDynamic configs for topic orders are:\n  \
         retention.ms={NINETY_DAYS} sensitive=false synonyms={{DYNAMIC_TOPIC_CONFIG:retention.ms={NINETY_DAYS}}}\n"
    );
    assert_eq!(retention_of_orders(&text), NINETY_DAYS);
}

#[test]
fn a_partition_name_is_reported() {
    is_reported("orders-0 retention.ms=-1", "topic_config_unused", "write orders.");
}

#[test]
fn a_misspelled_topic_is_reported() {
    is_reported("ordres retention.ms=-1", "topic_config_unused", "topics line 2");
}

#[test]
fn a_misspelled_key_is_reported() {
    let words = "topics line 2: topic orders: retention.mss";
    let text = "audit retention.ms=1000\norders retention.mss=-1\n";
    let ran = with_file(text, PAST_RETENTION).exits(3);
    assert_eq!(ran.out.matches(words).count(), 1, "{}", ran.out);
    assert_eq!(topics_deleted_from(&ran), ["audit".to_owned()].into());
}

#[test]
fn an_invalid_value_is_reported() {
    is_reported("orders retention.ms=90d", "topic_config_unknown", "topics line 2");
}

#[test]
fn a_value_that_a_later_line_replaces_is_reported() {
    let text = "orders retention.ms=1\norders retention.ms=-1";
    is_reported(text, "topic_config_unused", "line 3 sets it again");
}

#[test]
fn a_colon_after_the_topic_is_an_error() {
    let ran = with_file("orders: retention.ms=-1\n", PAST_RETENTION).exits(2);
    assert!(ran.err.contains("topics line 1"), "{}", ran.err);
}

#[test]
fn a_kafka_configs_line_without_its_heading_is_an_error() {
    let text = "  retention.ms=-1 sensitive=false synonyms={DYNAMIC_TOPIC_CONFIG:retention.ms=-1}\n";
    let ran = with_file(text, PAST_RETENTION).exits(2);
    assert!(ran.err.contains("topics line 1"), "{}", ran.err);
}

#[test]
fn an_empty_file_is_reported_and_vouches_for_nothing() {
    let ran = with_file("", "segments orders-0 --json").exits(3);
    assert_eq!(ran.finding("topic_config_unused")["severity"], "warning");
    assert_eq!(ran.kind("retention")[0]["retention_known"], false);
}

#[test]
#[ignore = "slow"]
fn every_command_reports_an_unused_line() {
    let host = AgedBroker::new();
    host.write("topics", "ordres retention.ms=-1\n");
    let commands = [
        "scan",
        "recover",
        "verify",
        "preflight --structure",
        "status",
        "volumes",
        "segments",
        "cleanup --leftovers",
        "truncate orders-0 --to-offset 10",
        "jobs",
    ];
    let is_silent = |command: &&str| {
        let ran = host.run(&format!("{CONFIG} --topic-config topics"), command);
        !(ran.out + &ran.err).contains("topics line 1 is not used")
    };
    let silent: Vec<_> = commands.into_iter().filter(is_silent).collect();
    assert_eq!(silent, [""; 0]);
}
