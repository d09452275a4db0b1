//! Takes each step that `segments` advises for an unexpected verdict, and checks its effect on a real broker.
//!
//! Every topic that gets a step has a twin that gets none. The twin shows that the cause is real.

use std::process::Command;
use std::sync::Arc;

use serde_json::Value;
use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::Broker;
use test_support::real_kafka::isolation;
use test_support::real_kafka::kafka::{Kafka, run};
use test_support::real_kafka::source::now_ms;
use test_support::real_kafka::trio::RunOutput;

use crate::reference_loader::work_folder;

const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;
/// Two records of this size do not fit in a segment.
const LARGE: u32 = 600_000;
/// The first start deletes and compacts nothing, so that krescue sees what the producers wrote.
const IDLE: [&str; 3] =
    ["log.initial.task.delay.ms=3600000", "log.retention.check.interval.ms=3600000", "log.cleaner.backoff.ms=3600000"];
const BUSY: [&str; 3] =
    ["log.initial.task.delay.ms=200", "log.retention.check.interval.ms=200", "log.cleaner.backoff.ms=200"];

#[test]
fn each_advised_step_works_on_kafka_4_4_0() {
    each_advised_step_works("4.4.0", "org.apache.kafka.tools.ConfigCommand");
}

#[test]
fn each_advised_step_works_on_kafka_3_9_1() {
    each_advised_step_works("3.9.1", "kafka.admin.ConfigCommand");
}

struct Scene {
    kafka: Arc<Kafka>,
    /// The class behind `kafka-configs.sh`.
    config_tool: &'static str,
    broker: Broker,
    admin: Admin,
}

fn each_advised_step_works(version: &str, config_tool: &'static str) {
    let kafka = Kafka::resolve(version);
    if !isolation::is_inside() {
        return isolation::run_current_test();
    }
    let folder = work_folder(&format!("retention-advice-{version}"));
    let mut broker = Broker::create(Arc::clone(&kafka), &folder, &IDLE);
    broker.start();
    let mut scene = Scene { admin: Admin::start(&kafka, &broker.bootstrap()), kafka, config_tool, broker };
    scene.write_topics();
    scene.take_steps();

    scene.broker.stop();
    let seat = scene.broker.seat.clone();
    scene.broker = Broker::for_member(Arc::clone(&scene.kafka), &folder, seat, &BUSY);
    scene.broker.start();
    scene.check_old_timestamps();
    scene.check_future_timestamp();
    scene.check_compaction();
    scene.broker.kill();
    std::fs::remove_dir_all(folder).unwrap();
}

impl Scene {
    /// Writes `count` records with one key, each with a timestamp that is `ahead_ms` after the present.
    fn write(&mut self, topic: &str, ahead_ms: i64, count: u32, size: u32) {
        let at = now_ms() + ahead_ms;
        self.admin.run(&format!("produce-at {topic} {at} {count} {size}"));
    }

    fn write_topics(&mut self) {
        for topic in ["late", "late-kept", "late-stamped"] {
            self.admin.run(&format!("create {topic} 1"));
            self.write(topic, -30 * DAY_MS, 5, 10);
        }
        for topic in ["ahead", "ahead-freed"] {
            let settings = format!("segment.bytes=1048576 message.timestamp.after.max.ms={}", i64::MAX);
            self.admin.run(&format!("create {topic} 1 {settings}"));
            for days in [400, -10, 400, -9, 0] {
                self.write(topic, days * DAY_MS, 1, LARGE);
            }
        }
        for (topic, hours) in [("keyed", -2), ("keyed-sooner", -2), ("keyed-due", -200)] {
            self.admin.run(&format!("create {topic} 1 cleanup.policy=compact"));
            self.write(topic, hours * HOUR_MS, 5, 10);
        }
        // krescue counts a write only if the broker wrote its checkpoint then, which it does every 5 s.
        let written = |dir: &str| self.broker.folder().join(dir).join("replication-offset-checkpoint").exists();
        self.wait_until(|| written("data1") && written("data2"));
    }

    fn wait_until(&self, is_done: impl Fn() -> bool) {
        let begin = std::time::Instant::now();
        while !is_done() {
            assert!(begin.elapsed() < test_support::real_kafka::broker::STARTUP_TIMEOUT, "{}", self.broker.output());
            std::thread::sleep(std::time::Duration::from_millis(100));
        }
    }

    /// Runs a command with `--json`, and returns its first line of `kind`.
    fn ask(&self, arguments: &[&str], kind: &str) -> Value {
        let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
        command.arg("--config").arg(self.broker.properties());
        command.arg("--state-dir").arg(self.broker.folder().join("state"));
        command.args(["--bootstrap", &self.broker.bootstrap()]);
        command.args(arguments).arg("--json");
        let ran = RunOutput::of(command.output().unwrap());
        let line = ran.lines.iter().find(|line| line["kind"] == kind);
        line.unwrap_or_else(|| panic!("{}{}", ran.out, ran.err)).clone()
    }

    fn explanation(&self, topic: &str) -> Value {
        self.ask(&["segments", &format!("{topic}-0")], "retention")["explanation"].clone()
    }

    /// Runs the command of step `index` as it is printed.
    fn take_step(&self, topic: &str, cause: &str, index: usize) {
        let explanation = self.explanation(topic);
        assert_eq!(explanation["cause"], cause, "{topic}: {explanation}");
        let line = explanation["steps"][index]["command"].as_str().unwrap();
        eprintln!("{line}");
        match line.split_once(' ').unwrap() {
            ("kafka-configs.sh", arguments) => {
                let mut tool = self.kafka.java("128m", self.config_tool);
                run(tool.args(arguments.split(' ')), line);
            }
            ("krescue", arguments) => {
                let script = format!("\"$0\" {arguments} --apply --yes-to-all");
                let mut shell = Command::new("sh");
                shell.args(["-c", &script, env!("CARGO_BIN_EXE_krescue")]);
                let ran = RunOutput::of(shell.output().unwrap());
                // A temporary change ends with 3.
                assert!([0, 3].contains(&ran.exit), "{}{}", ran.out, ran.err);
            }
            _ => panic!("{line}"),
        }
    }

    fn take_steps(&self) {
        self.take_step("late-kept", "old_timestamps", 0);
        self.take_step("late-stamped", "old_timestamps", 1);
        self.take_step("ahead-freed", "future_timestamp", 1);
        let plan = self.ask(&["delete-records", "ahead-0", "--delete-before", "1"], "summary");
        assert_eq!(plan["loss_account"]["unchecked"][0], "retention", "{plan}");
        // The step names all records that are gone after it, also those that retention would delete.
        let step = self.explanation("ahead-freed")["steps"][0].to_string();
        assert!(step.contains("--delete-before 4"), "{step}");
        self.take_step("ahead-freed", "future_timestamp", 0);
        self.take_step("keyed-sooner", "active_segment", 0);
        self.wait_until(|| self.explanation("late-kept").is_null());
        // Only a new record is missing now.
        for topic in ["keyed-sooner", "keyed-due"] {
            self.wait_until(|| {
                let explanation = self.explanation(topic);
                explanation["cause"] == "active_segment" && explanation["steps"][0]["command"].is_null()
            });
        }
    }

    /// Returns after a whole retention check has run. The topic `late` loses a record in each of two checks.
    fn pass_a_retention_check(&mut self) {
        for _ in 0..2 {
            self.write("late", -30 * DAY_MS, 1, 10);
            let end = self.admin.run("offset late 0 latest");
            self.admin.wait_for("offset late 0 earliest", &end);
        }
    }

    fn check_old_timestamps(&mut self) {
        self.admin.wait_for("offset late 0 earliest", "5");
        self.admin.wait_for("offset late-stamped 0 earliest", "5");
        self.write("late-kept", -30 * DAY_MS, 3, 10);
        self.write("late-stamped", -30 * DAY_MS, 3, 10);
        self.pass_a_retention_check();
        self.pass_a_retention_check();
        assert_eq!(self.admin.run("stored late-kept"), "0,1,2,3,4,5,6,7");
        assert_eq!(self.admin.run("stored late-stamped"), "5,6,7");
    }

    fn check_future_timestamp(&mut self) {
        self.admin.wait_for("offset ahead-freed 0 earliest", "4");
        assert_eq!(self.admin.run("stored ahead-freed"), "4");
        assert_eq!(self.admin.run("stored ahead"), "0,1,2,3,4");
        self.write("ahead-freed", 400 * DAY_MS, 1, 10);
        let tomorrow = now_ms() + DAY_MS;
        let first_from_tomorrow = format!("offset ahead-freed 0 {tomorrow}");
        assert_eq!(self.admin.run(&first_from_tomorrow), "-1");
    }

    fn check_compaction(&mut self) {
        for topic in ["keyed", "keyed-sooner", "keyed-due"] {
            assert_eq!(self.admin.run(&format!("stored {topic}")), "0,1,2,3,4");
            self.write(topic, 0, 1, 10);
        }
        self.admin.wait_for("stored keyed-sooner", "4,5");
        self.admin.wait_for("stored keyed-due", "4,5");
        assert_eq!(self.admin.run("stored keyed"), "0,1,2,3,4,5");
    }
}
