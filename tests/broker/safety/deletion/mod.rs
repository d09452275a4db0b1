//! Real brokers confirm what retention deletes.

use std::fs;
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde_json::Value;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::{Broker, ClusterMember, STARTUP_TIMEOUT};
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::trio::RunOutput;

use crate::reference_loader::work_folder;

const VERSION: &str = "4.4.0";
const RECORDS: i64 = 2500;
const SMALL_SEGMENTS: &str = "log.segment.bytes=1048576";
/// Keeps retention from running until the broker is restarted with [`restart_with_retention`].
const RETENTION_PAUSED: &str = "log.initial.task.delay.ms=3600000";

/// Topic settings change while broker 1 is down, and the other brokers have a much shorter default retention than it has.
#[test]
fn other_brokers_supply_topic_overrides_but_not_this_brokers_defaults() {
    let kafka = Kafka::resolve(VERSION);
    let folder = work_folder("deletion-other-brokers");
    let brokers = ClusterMember::of_cluster(3).into_iter().map(|seat| {
        let retention = match seat.id {
            1 => "log.retention.hours=2160",
            _ => "log.retention.ms=1",
        };
        let folder = folder.join(format!("node{}", seat.id));
        fs::create_dir_all(&folder).unwrap();
        let settings = [SMALL_SEGMENTS, RETENTION_PAUSED, retention];
        let broker = Broker::for_member(Arc::clone(&kafka), &folder, seat, &settings);
        broker.format(&[]);
        broker
    });
    let mut brokers: Vec<Broker> = brokers.collect();
    brokers.iter_mut().for_each(Broker::launch);
    brokers.iter_mut().for_each(Broker::wait_until_up);
    let others = format!("{},{}", brokers[1].bootstrap(), brokers[2].bootstrap());
    let mut admin = Admin::start(&kafka, &others);
    let topics = ["inherits", "lengthened", "shortened"];
    for (topic, setting) in topics.into_iter().zip(["", "retention.ms=1", ""]) {
        admin.run(format!("create {topic} 1 {setting}").trim_end());
        admin.run(&format!("produce {topic} 0 {RECORDS} 1000"));
    }
    let broker = &mut brokers[0];
    broker.stop();
    admin.run("set topic lengthened retention.ms 86400000");
    admin.run("set topic shortened retention.ms 1");
    wait_for(&mut admin, "config topic shortened retention.ms", "DYNAMIC_TOPIC_CONFIG 1");

    let config = broker.properties().display().to_string();
    let with_config = ["--config", &config, "--bootstrap", &others];
    let predicted = krescue(broker, &with_config, "segments --json").exits(0);
    assert_eq!(log(&predicted, "shortened")["settings_source"], "other_brokers");
    assert_eq!(log(&predicted, "inherits")["retention_ms"], 2160 * 3_600_000_i64);
    let dirs = format!("{0}/data1,{0}/data2", broker.folder().display());
    let without_config = ["--log-dirs", &dirs, "--bootstrap", &others];
    let partial = krescue(broker, &without_config, "segments --json").exits(3);
    assert_eq!(log(&partial, "inherits")["retention_known"], false);
    let plan = krescue(broker, &without_config, "cleanup --past-retention --quarantine none --json");
    let deleted = plan.lines.iter().filter(|line| line["verdict"] == "delete");
    let deleted: Vec<_> = deleted.map(|line| &line["topic"]).collect();
    assert_eq!(deleted, ["shortened"], "{}{}", plan.out, plan.err);

    restart_with_retention(broker);
    wait_for(&mut admin, "offset shortened 0 earliest", &RECORDS.to_string());
    for topic in topics {
        let start = admin.run(&format!("offset {topic} 0 earliest"));
        let predicted = log(&predicted, topic)["log_start_offset_after"].to_string();
        assert_eq!(predicted, start, "{topic}");
    }
    drop((admin, brokers));
    fs::remove_dir_all(&folder).unwrap();
}

#[test]
fn a_sole_eligible_replica_deletes_past_a_stale_high_watermark_checkpoint() {
    let kafka = Kafka::resolve(VERSION);
    let folder = work_folder("deletion-eligible-replica");
    let mut broker = Broker::create(Arc::clone(&kafka), &folder, &[SMALL_SEGMENTS, RETENTION_PAUSED]);
    broker.start();
    let mut admin = Admin::start(&kafka, &broker.bootstrap());
    admin.run("create expired 1 retention.ms=1");
    admin.run(&format!("produce expired 0 {RECORDS} 1000"));
    broker.stop();
    for dir in ["data1", "data2"].map(|dir| folder.join(dir)) {
        if dir.join("expired-0").exists() {
            fs::write(dir.join("replication-offset-checkpoint"), "0\n1\nexpired 0 0\n").unwrap();
        }
    }
    let config = broker.properties().display().to_string();
    let predicted = krescue(&broker, &["--config", &config], "segments --json").exits(0);
    assert_eq!(log(&predicted, "expired")["log_start_offset_after"], RECORDS);

    restart_with_retention(&mut broker);
    wait_for(&mut admin, "offset expired 0 earliest", &RECORDS.to_string());
    drop((admin, broker));
    fs::remove_dir_all(&folder).unwrap();
}

fn restart_with_retention(broker: &mut Broker) {
    let settings = fs::read_to_string(broker.properties()).unwrap();
    let frequent = "log.initial.task.delay.ms=0\nlog.retention.check.interval.ms=500";
    fs::write(broker.properties(), settings.replace(RETENTION_PAUSED, frequent)).unwrap();
    broker.start();
}

/// Waits until all brokers give `answer`. The client picks a broker at random, so many answers in a row are required.
fn wait_for(admin: &mut Admin, question: &str, answer: &str) {
    let begin = Instant::now();
    let mut in_a_row = 0;
    while in_a_row < 20 {
        let found = admin.try_run(question);
        if found.as_deref() == Ok(answer) {
            in_a_row += 1;
        } else {
            assert!(begin.elapsed() < STARTUP_TIMEOUT, "{question}: {found:?}");
            in_a_row = 0;
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

fn krescue(broker: &Broker, options: &[&str], command: &str) -> RunOutput {
    let output = Command::new(env!("CARGO_BIN_EXE_krescue"))
        .args(["--kafka-version", VERSION, "--state-dir"])
        .arg(broker.folder().join("state"))
        .args(options)
        .args(command.split(' '))
        .output();
    RunOutput::of(output.unwrap())
}

/// Returns the `retention` line of a topic's only partition.
fn log<'a>(output: &'a RunOutput, topic: &str) -> &'a Value {
    let mut lines = output.lines.iter();
    let found = lines.find(|line| line["kind"] == "retention" && line["topic"] == topic);
    found.unwrap_or_else(|| panic!("{}{}", output.out, output.err))
}
