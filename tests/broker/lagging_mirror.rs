//! A real MirrorMaker 2 falls behind with one task, and catches up with the number that krescue proposes.

use std::fs;
use std::process::Command;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::process::Process;
use test_support::real_kafka::trio::RunOutput;

use crate::broker_operations::{eventually, krescue, lines};
use crate::mirroring::mirror_properties;
use crate::reference_loader::work_folder;

/// Writes a backlog, and then 200 records of 1 kB a second until the result is dropped.
fn produce(mut admin: Admin) -> mpsc::Sender<()> {
    let (running, stopped) = mpsc::channel();
    std::thread::spawn(move || {
        let mut due = Instant::now();
        let mut count = 1500;
        while stopped.recv_timeout(due.saturating_duration_since(Instant::now())) == Err(RecvTimeoutError::Timeout) {
            for partition in 0..4 {
                admin.run(&format!("produce busy {partition} {count} 1000"));
            }
            (due, count) = (due + Duration::from_millis(200), 10);
        }
    });
    running
}

#[test]
fn more_tasks_end_the_lag() {
    let kafka = Kafka::resolve_with_mirror("3.9.1");
    let folder = work_folder("lagging-mirror");
    let settings = ["offsets.topic.num.partitions=1", "quota.window.num=2"];
    let [mut primary, mut secondary] =
        ["primary", "secondary"].map(|name| Broker::create(Arc::clone(&kafka), &folder.join(name), &settings));
    primary.launch();
    secondary.start();
    primary.wait_until_up();
    // Each task has a client id of its own, so this limits a task as a distant link would.
    krescue(&kafka, &secondary, "quota --producer-rate 100KiB/s --apply --yes-to-all").exits(0);
    let mut admin = Admin::start(&kafka, &primary.bootstrap());
    admin.run("create busy 1/1/1/1");
    let load = produce(admin);
    let start = |setting: &str| {
        let flows = format!(
            "primary->secondary.topics = busy\nsecondary->primary.emit.heartbeats.enabled = false\n\
             secondary.producer.buffer.memory = 262144\n{setting}\n"
        );
        let file = folder.join("mm2.properties");
        fs::write(&file, mirror_properties(&primary, &secondary, &flows)).unwrap();
        let mut command = kafka.attached("384m", "org.apache.kafka.connect.mirror.MirrorMaker");
        Process::spawn(command.arg(file), &folder.join("mm2.log"))
    };
    let ask = |words: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
        command.env("XDG_STATE_HOME", &folder).arg("mirror").args(words);
        command.arg(format!("--cluster=primary={}", primary.bootstrap()));
        command.arg(format!("--cluster=secondary={}", secondary.bootstrap()));
        RunOutput::of(command.output().unwrap())
    };
    let flow = || {
        let ran = ask(&["flows", "--json"]);
        let found = lines(&ran, "flow").into_iter().find(|line| line["source"] == "primary");
        found.cloned().unwrap_or_default()
    };
    let mut mirror = start("");
    let slow = eventually(flow, |line| {
        matches!((line["written_per_s"].as_u64(), line["copied_per_s"].as_u64()), (Some(170..230), Some(70..140)))
    });
    assert_eq!(slow["lag_trend"], "growing");
    eprintln!("{}", ask(&["flows"]).out);
    let advice = || ask(&["lint", "--json"]).lines.into_iter().find(|line| line["code"] == "W-TASKS");
    let advice = eventually(advice, Option::is_some).unwrap();
    let step = advice["next"].as_str().unwrap().split_once("Set ").unwrap().1;
    mirror.stop(Signal::SIGTERM);
    let mut mirror = start(step.split_once(',').unwrap().0);
    eventually(flow, |line| line["lag_trend"] == "shrinking");
    drop(load);
    eventually(flow, |line| line["lag_trend"].is_null() && line["behind"] == 0);
    mirror.stop(Signal::SIGKILL);
    primary.kill();
    secondary.kill();
    fs::remove_dir_all(&folder).unwrap();
}
