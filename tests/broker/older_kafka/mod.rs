//! Kafka 2.8 to 3.7, and ZooKeeper mode.

mod cluster;
mod failures;
mod life_cycle;
mod recovery;

use std::path::Path;
use std::process::Command;

use serde_json::Value;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use test_support::real_kafka::krescue::{Answer, watch_command};
use test_support::real_kafka::process::Process;

/// The release whose Java clients the tests use. They work with all older brokers.
const CLIENTS: &str = "3.9.1";

/// krescue on the host of one broker.
#[derive(Debug, Clone, Copy)]
struct NodeFolder<'a> {
    folder: &'a Path,
    version: &'a str,
}

impl<'a> NodeFolder<'a> {
    fn new(folder: &'a Path, version: &'a str) -> Self {
        Self { folder, version }
    }

    /// Runs the command `words` with `--json`.
    fn run(self, words: &str) -> Answer {
        let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
        command.arg("--config").arg(self.folder.join("server.properties"));
        command.arg("--state-dir").arg(self.folder.with_extension("state"));
        command.args(["--kafka-version", self.version]);
        Answer::new(&command.args(words.split(' ')).arg("--json").output().unwrap())
    }

    /// Runs the command `words`, and fails unless it exits with `exit`.
    #[track_caller]
    fn exits(self, words: &str, exit: i32) -> Answer {
        let answer = self.run(words);
        assert_eq!(answer.exit, exit, "{words}\n{}\n{}", problems(&answer.lines).join("\n"), answer.tail());
        answer
    }
}

fn of_kind<'a>(lines: &'a [Value], kind: &str) -> Vec<&'a Value> {
    lines.iter().filter(|line| line["kind"] == kind).collect()
}

/// Returns the first line of `kind` about `topic`.
#[track_caller]
fn of_topic<'a>(answer: &'a Answer, kind: &str, topic: &str) -> &'a Value {
    let mut lines = of_kind(&answer.lines, kind).into_iter();
    let found = lines.find(|line| line["topic"] == topic);
    found.unwrap_or_else(|| panic!("no {kind} of {topic}\n{}", answer.tail()))
}

/// Returns the findings that are not routine, each as `code: text`.
fn problems(lines: &[Value]) -> Vec<String> {
    let findings = of_kind(lines, "finding").into_iter();
    let findings = findings.filter(|line| line["severity"] != "routine");
    let text = |line: &Value| format!("{}: {}", line["code"].as_str().unwrap(), line["text"]);
    findings.map(text).collect()
}

fn has_problem(answer: &Answer, code: &str) -> bool {
    let start = format!("{code}:");
    problems(&answer.lines).iter().any(|problem| problem.starts_with(&start))
}

/// Launches `broker` under `watch`, which finds the process and its version by itself.
fn watch_startup(broker: &mut Broker) -> Answer {
    let output = broker.folder().join("watch");
    let mut watch = Process::spawn(&mut watch_command(broker.folder(), &[]), &output);
    broker.launch();
    let exit = watch.wait(STARTUP_TIMEOUT).code().unwrap();
    let text = watch.output();
    let lines = text.lines().filter_map(|line| serde_json::from_str(line).ok());
    let lines = lines.collect();
    Answer { exit, lines, text }
}
