//! Kafka's 7-day default is not evidence of a broker's retention.

use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::time::{Duration, Instant, UNIX_EPOCH};

use test_support::fake_broker::FakeBroker;
use test_support::program::{program, verdicts};

use super::host::{AgedBroker, CONFIG, DIRS_ONLY, FREE_ALL, PAST_RETENTION, topics_deleted_from};
use crate::cli::watch::{BEGUN, say};

#[test]
fn past_retention_without_server_properties_deletes_nothing_and_names_the_remedy() {
    let host = AgedBroker::new();
    host.configure("log.retention.hours=2160");
    let ran = host.run(DIRS_ONLY, PAST_RETENTION).exits(3);
    assert!(topics_deleted_from(&ran).is_empty());
    let next = ran.finding("retention_unknown")["next"].to_string();
    assert!(next.contains("--config FILE"), "{next}");
}

#[test]
fn a_longer_retention_in_server_properties_keeps_everything() {
    let host = AgedBroker::new();
    host.configure("log.retention.hours=2160");
    let ran = host.run(CONFIG, PAST_RETENTION).exits(0);
    assert!(topics_deleted_from(&ran).is_empty());
}

#[test]
fn the_default_counts_once_server_properties_is_read() {
    let ran = AgedBroker::new().run(CONFIG, PAST_RETENTION).exits(3);
    assert_eq!(ran.summary()["class"], "B");
    assert!(topics_deleted_from(&ran).contains("orders"));
    assert!(!ran.codes().contains(&"retention_unknown".to_owned()));
}

#[test]
fn the_server_properties_of_another_broker_are_not_evidence() {
    let host = AgedBroker::new();
    host.configure("node.id=2");
    let ran = host.run(CONFIG, "segments orders-0 --json").exits(3);
    assert_eq!(ran.kind("retention")[0]["retention_known"], false);
}

#[test]
fn a_topic_with_its_own_limit_is_cleaned_and_the_others_are_left_out() {
    let host = AgedBroker::new();
    host.write("topics", "orders retention.ms=86400000\n");
    let options = format!("{DIRS_ONLY} --topic-config topics");
    let ran = host.run(&options, PAST_RETENTION).exits(3);
    assert_eq!(ran.summary()["class"], "B");
    assert_eq!(topics_deleted_from(&ran), ["orders".to_owned()].into());
    assert_eq!(ran.finding("retention_unknown")["severity"], "warning");
}

#[test]
fn free_offers_a_topic_of_unknown_retention_only_as_data_loss() {
    let ran = AgedBroker::new().run(DIRS_ONLY, FREE_ALL).exits(3);
    assert_eq!(ran.summary()["class"], "C");
    let mut offers = ran.kind("freeable");
    offers.retain(|line| line["cost"] != "leftover");
    assert!(!offers.is_empty());
    assert!(offers.iter().all(|line| line["class"] == "C"), "{offers:?}");
}

#[test]
fn segments_predicts_no_deletion_by_an_assumed_limit() {
    let ran = AgedBroker::new().run(DIRS_ONLY, "segments orders-0 --json").exits(3);
    assert_eq!(verdicts(&ran), ["held retention_unknown"; 2]);
    let log = &ran.kind("retention")[0];
    assert_eq!(log["retention_known"], false);
    assert_eq!(log["log_start_offset_after"], log["log_start_offset"]);
}

#[test]
fn segments_does_not_print_an_assumed_limit() {
    let ran = AgedBroker::new().run(DIRS_ONLY, "segments orders-0").exits(3);
    let mut rows = ran.out.lines().map(str::trim);
    let limit = rows.find_map(|row| row.strip_prefix("retention.ms"));
    assert_eq!(limit.map(str::trim), Some("unknown"), "{}", ran.out);
}

#[test]
fn a_what_if_limit_replaces_an_unknown_one() {
    let command = "segments orders-0 --json --what-if retention.ms=1d";
    let ran = AgedBroker::new().run(DIRS_ONLY, command);
    assert_eq!(verdicts(&ran), ["delete time"; 2]);
}

#[test]
fn server_properties_alone_do_not_rule_out_topic_overrides() {
    let ran = AgedBroker::without_metadata().run(CONFIG, PAST_RETENTION).exits(3);
    assert!(topics_deleted_from(&ran).is_empty());
    let next = ran.finding("retention_unknown")["next"].to_string();
    assert!(next.contains("--topic-config FILE"), "{next}");
}

#[test]
fn a_compacted_topic_is_protected_when_its_policy_may_be_a_broker_default() {
    let host = AgedBroker::new();
    host.write("topics", "orders retention.ms=86400000\n");
    host.write("data2/cleaner-offset-checkpoint", "0\n1\norders 0 10\n");
    let options = format!("{DIRS_ONLY} --topic-config topics");
    let ran = host.run(&options, PAST_RETENTION).exits(3);
    assert!(topics_deleted_from(&ran).is_empty());
    let next = ran.finding("retention_unknown")["next"].to_string();
    assert!(next.contains("cleanup.policy"), "{next}");
}

#[test]
fn watch_predicts_no_first_pass_by_an_assumed_limit() {
    let host = AgedBroker::without_metadata();
    let log = File::create(host.path("server.log")).unwrap();
    let broker = FakeBroker::writing(&host.path("server.properties"), log.try_clone().unwrap());
    say(&log, BEGUN[0]);
    let mut watch = program(&host.path("."))
        .args(CONFIG.split(' '))
        .args(["--now", &host.now.to_string(), "watch"])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(watch.stdout.take().unwrap()).lines();
    let mut first_lines = lines.by_ref().take(60).map(Result::unwrap);
    let line = first_lines.find(|line| line.contains("retention"));
    drop(broker);
    watch.wait().unwrap();
    let line = line.unwrap();
    assert!(line.contains("is unknown") && !line.contains("retention deletes"), "{line}");
}

#[test]
#[ignore = "slow"]
fn a_file_that_changed_under_a_silent_broker_is_not_evidence() {
    let host = AgedBroker::new();
    let _broker = FakeBroker::with_jvm_thread(&host.path("server.properties"));
    let is_known = || host.run(CONFIG, "segments orders-0 --json").kind("retention")[0]["retention_known"] == true;
    let deploy = |line: &str| {
        host.configure(line);
        File::open(host.path("server.properties")).unwrap().set_modified(UNIX_EPOCH).unwrap();
    };
    assert!(is_known());
    // A change in the first seconds of a process counts as older than it.
    let start = Instant::now();
    while is_known() {
        assert!(start.elapsed() < Duration::from_mins(1));
        deploy("log.retention.hours=1");
    }
    for line in ["log.retention.bytes=-1", "log.retention.bytes=1", "log.cleanup.policy=compact"] {
        deploy(line);
        assert!(!is_known(), "{line}");
        let text = host.run(CONFIG, "segments orders-0 --verbose").exits(3).out;
        for key in ["retention.ms", "retention.bytes", "cleanup.policy"] {
            let values: Vec<_> = text.lines().filter_map(|line| line.trim().strip_prefix(key)).map(str::trim).collect();
            assert_eq!(values, ["unknown"], "{text}");
        }
        assert!(!text.contains("Topic size limit"), "{text}");
        assert!(topics_deleted_from(&host.run(CONFIG, PAST_RETENTION)).is_empty());
    }
}
