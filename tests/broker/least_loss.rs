//! A cleanup on a follower takes what its leaders have deleted, and a replica that can be fetched again. The broker then
//! leads those partitions and serves every record that the old leader had.

use std::process::Command;

use serde_json::Value;
use test_support::real_kafka::krescue::Answer;
use test_support::real_kafka::trio::Trio;

use crate::reference_loader::work_folder;

const RECORDS: i64 = 4000;
const REPLICATED: [&str; 3] = ["trimmed", "emptied", "consumed"];

#[test]
fn a_follower_gives_up_only_what_its_leaders_do_not_need_3_9_1() {
    run("3.9.1");
}

#[test]
fn a_follower_gives_up_only_what_its_leaders_do_not_need_4_4_0() {
    run("4.4.0");
}

fn offset(trio: &mut Trio, topic: &str, which: &str) -> i64 {
    let answer = trio.admin.run(&format!("offset {topic} 0 {which}"));
    answer.parse().unwrap()
}

/// Leaves broker 1 stopped. Its leaders have since deleted the oldest half of `trimmed` and all of `emptied`.
fn stopped_follower(version: &str) -> Trio {
    let mut trio = Trio::start(version, &work_folder(&format!("least-loss-{version}")));
    // The sole copy has the oldest records.
    for (topic, replicas) in [("audit", "1")].into_iter().chain(REPLICATED.map(|topic| (topic, "1,2,3"))) {
        trio.admin.run(&format!("create {topic} {replicas} retention.ms=-1"));
        trio.admin.run(&format!("produce {topic} 0 {RECORDS} 1000"));
    }
    trio.admin.run(&format!("commit billing consumed 0 {RECORDS}"));
    trio.broker(1).stop();
    trio.admin.run("set topic trimmed retention.bytes 1500000");
    trio.admin.run("set topic emptied retention.ms 1");
    trio.admin.wait_for("offset emptied 0 earliest", &RECORDS.to_string());
    trio.admin.run("set topic emptied retention.ms -1");
    trio.admin.wait_for("config topic emptied retention.ms", "DYNAMIC_TOPIC_CONFIG -1");
    assert!(offset(&mut trio, "trimmed", "earliest") > 0);
    trio.admin.run("set topic trimmed retention.bytes -1");
    trio.admin.run("produce emptied 0 10 1000");
    trio
}

fn cleanup(trio: &mut Trio, words: &[&str]) -> Answer {
    let version = trio.kafka.version.clone();
    let folder = trio.broker(1).folder().to_owned();
    let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
    command.current_dir(&folder).env("XDG_STATE_HOME", &folder);
    command.args(["--config", "server.properties", "--kafka-version", &version]);
    command.args(["cleanup", "--on", "data1", "--quarantine", "none", "--json"]);
    Answer::new(&command.args(words).output().unwrap())
}

/// Returns the row whose name starts with `name` and that is in the group `order` of the list.
#[track_caller]
fn row<'a>(answer: &'a Answer, order: u64, name: &str) -> Option<&'a Value> {
    let mut rows = answer.lines.iter().filter(|line| line["order"] == order);
    rows.find(|row| row["row"].as_str().unwrap().starts_with(name))
}

fn run(version: &str) {
    let mut trio = stopped_follower(version);
    let start = offset(&mut trio, "trimmed", "earliest");
    let listed = cleanup(&mut trio, &["--free", "1"]);
    let text = &listed.text;
    let trimmed = row(&listed, 3, "segments:trimmed-0").unwrap_or_else(|| panic!("{text}"));
    assert!(trimmed["log_start_offset"].as_i64().unwrap() <= start, "{trimmed}");
    assert!(row(&listed, 5, "replica:emptied-0").is_some(), "{text}");
    // Kafka would fetch the same bytes into the same log dir again.
    assert!(row(&listed, 5, "replica:consumed-0").is_none(), "{text}");
    assert!(row(&listed, 5, "replica:audit-0").is_none(), "{text}");

    let all = cleanup(&mut trio, &["--free", "1TiB"]);
    let given_up = all.lines.iter().filter(|row| row["order"] == 1 || row["order"] == 3);
    let given_up: u64 = given_up.map(|row| row["allocated"].as_u64().unwrap()).sum();
    let lossy = cleanup(&mut trio, &["--free", &(given_up + 1).to_string()]);
    let chosen = lossy.lines.iter().filter(|row| row["order"] == 6 && row["chosen"] == true);
    let chosen: Vec<_> = chosen.map(|row| &row["row"]).collect();
    assert_eq!(chosen, ["segments:consumed-0:1"], "{}", lossy.text);
    let better = lossy.lines.last().unwrap()["next_command"].to_string();
    assert!(better.contains("replicas"), "{better}");

    let name = trimmed["row"].as_str().unwrap();
    let rows = ["--select", name, "--select", "replica:emptied-0"];
    let applied = cleanup(&mut trio, &[&rows[..], &["--apply", "--yes-to-all"]].concat());
    assert_eq!(applied.exit, 0, "{}", applied.text);
    let entries = &applied.lines.last().unwrap()["loss_account"]["entries"];
    let by_plan = entries.as_array().unwrap().iter().filter(|entry| entry["cause"] == "plan");
    let by_plan: Vec<_> = by_plan
        .map(|entry| format!("{} {} {}", entry["partition"], entry["state"], entry["other_copies"]).replace('"', ""))
        .collect();
    assert_eq!(by_plan, ["emptied-0 replica proved", "trimmed-0 expired none"]);

    trio.broker(1).start();
    for (topic, records) in REPLICATED.into_iter().zip([RECORDS - start, 10, RECORDS]) {
        let state = format!("state {topic} 0");
        while !trio.admin.run(&state).ends_with(" 1,2,3") {}
        // The controller may have elected the preferred leader already.
        let _ = trio.admin.try_run(&format!("elect {topic} 0"));
        trio.admin.wait_for(&state, "1 1,2,3");
        trio.admin.run(&format!("read-all {topic} {records}"));
    }
    trio.admin.run(&format!("read-all audit {RECORDS}"));
}
