//! Deletions of records in several partitions, by what the groups have read, and by time.

use std::process::Command;
use std::sync::Arc;

use serde_json::{Value, json};
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::source::now_ms;
use test_support::real_kafka::trio::{RunOutput, Trio};

use super::cluster_changes::{assert_audited, becomes};
use crate::reference_loader::work_folder;

on_each_release!(only_the_planned_records_are_deleted);

const HOUR_MS: i64 = 3_600_000;

fn only_the_planned_records_are_deleted(trio: &mut Trio) {
    for topic in ["orders", "clicks", "unread", "joined"] {
        trio.admin.run(&format!("create {topic} 1,2,3/2,3,1/3,1,2"));
        for partition in 0..3 {
            trio.admin.run(&format!("produce {topic} {partition} 100 100"));
        }
    }
    listed_offsets_have_one_account(trio);
    consumed_records_need_a_commit_of_every_reader(trio);
    a_compacted_topic_refuses_the_whole_plan(trio);
}

fn starts(trio: &mut Trio, topic: &str) -> [i64; 3] {
    [0, 1, 2].map(|partition| trio.admin.run(&format!("offset {topic} {partition} earliest")).parse().unwrap())
}

fn run(trio: &Trio, line: &str, exit: i32) -> Vec<Value> {
    trio.krescue(&line.split(' ').chain(["--json"]).collect::<Vec<_>>()).exits(exit).lines
}

fn listed_offsets_have_one_account(trio: &mut Trio) {
    trio.admin.run("commit slow orders 1 15");
    let line = "delete-records orders:0=10,1=20 clicks:2=30";
    let summary = run(trio, line, 3).pop().unwrap();
    let entries = summary["loss_account"]["entries"].as_array().unwrap().iter();
    let lost: Vec<_> =
        entries.map(|entry| json!([entry["partition"], entry["records"], entry["groups"][0]["group"]])).collect();
    assert_eq!(json!(lost), json!([["clicks-2", 30, null], ["orders-0", 10, null], ["orders-1", 20, "slow"]]));
    let hash = summary["plan"].as_str().unwrap();
    run(trio, &format!("delete-records orders:0=10,1=20 --apply --yes {hash}"), 2);
    run(trio, &format!("{line} --apply --yes {hash}"), 0);
    assert_eq!([starts(trio, "orders"), starts(trio, "clicks")], [[10, 20, 0], [0, 0, 30]]);
    assert_audited(trio, 1);
}

fn consumed_records_need_a_commit_of_every_reader(trio: &mut Trio) {
    for commit in ["slow orders 0 40", "fast orders 0 90", "fast orders 1 90", "fast orders 2 90"] {
        trio.admin.run(&format!("commit {commit}"));
    }
    for commit in ["fast clicks 0 100", "fast clicks 1 50", "fast joined 0 50"] {
        trio.admin.run(&format!("commit {commit}"));
    }
    // The members of these groups never commit. They hold back their own topics, and no other.
    trio.admin.run("join old joined classic");
    if trio.kafka.is_4() {
        trio.admin.run("create modern 1,2,3");
        trio.admin.run("produce modern 0 100 100");
        trio.admin.run("commit fast modern 0 50");
        trio.admin.run("join new modern consumer");
        assert_eq!(run(trio, "delete-records modern-0 --consumed", 3)[0]["lost_records"], 0);
    }
    run(trio, "delete-records orders clicks unread joined --consumed --apply --yes-to-all", 0);
    let all = ["orders", "clicks", "unread", "joined"].map(|topic| starts(trio, topic));
    assert_eq!(all, [[40, 20, 0], [100, 50, 30], [0, 0, 0], [0, 0, 0]]);
}

fn a_compacted_topic_refuses_the_whole_plan(trio: &mut Trio) {
    trio.admin.run("set topic unread cleanup.policy compact");
    becomes(trio, "config topic unread cleanup.policy", "DYNAMIC_TOPIC_CONFIG compact");
    let refused = run(trio, "delete-records unread:0=5 orders:2=5 --apply --yes-to-all", 4).pop().unwrap();
    assert_eq!(refused["error_code"], "request_rejected");
    assert_eq!(starts(trio, "orders")[2], 0);
}

#[test]
fn an_empty_search_by_time_proves_nothing() {
    let kafka = Kafka::resolve("4.4.0");
    let folder = work_folder("live-empty-search");
    // The segments below the log start stay until the retention check.
    let settings = ["log.initial.task.delay.ms=3600000", "log.segment.bytes=1048576"];
    let mut broker = Broker::create(Arc::clone(&kafka), &folder, &settings);
    broker.start();
    let mut admin = Admin::start(&kafka, &broker.bootstrap());
    admin.run("create dated 1 retention.ms=-1");
    let now = now_ms();
    let ago = |hours: i64| now - hours * HOUR_MS;
    // Each segment takes two records.
    for hours in [90, 60, 30] {
        admin.run(&format!("produce-at dated {} 4 500000", ago(hours)));
    }
    let lost = |line: &str| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
        command.arg("--config").arg(broker.properties()).arg("--state-dir").arg(folder.join("state"));
        command.args(["--bootstrap", &broker.bootstrap()]).args(line.split(' ')).arg("--json");
        let ran = RunOutput::of(command.output().unwrap());
        ran.lines[0]["lost_records"].as_u64().unwrap_or_else(|| panic!("{}{}", ran.out, ran.err))
    };
    assert_eq!(lost("delete-records dated-0 --delete-before 4 --apply --yes-to-all"), 4);
    assert_eq!(admin.run(&format!("offset dated 0 {}", ago(100))), "-1", "Kafka finds none of 8 newer records");

    let by_time = |hours| lost(&format!("delete-records dated-0 --delete-before-time {}", ago(hours)));
    assert_eq!([100, 80, 40, 10].map(by_time), [0, 0, 4, 8]);
    let by_limit = |hours: i64| lost(&format!("retention dated --set retention.ms={hours}h"));
    assert_eq!([100, 80, 40, 10].map(by_limit), [0, 0, 4, 8]);
    broker.kill();
    std::fs::remove_dir_all(folder).unwrap();
}
