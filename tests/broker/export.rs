//! Compares `export` with what consumers read from a real broker, and produces its output back by the documented recipe.

use std::fmt::Write as _;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use test_support::real_kafka::kafka::{Kafka, run};
use test_support::real_kafka::krescue::Answer;
use test_support::real_kafka::tree;

use crate::reference_loader::work_folder;

const PAGE: &str = include_str!("../../docs/export.md");
const SETTINGS: [&str; 4] = [
    "log.segment.bytes=1048576",
    "transaction.state.log.num.partitions=1",
    "log.initial.task.delay.ms=0",
    "log.flush.start.offset.checkpoint.interval.ms=200",
];

#[test]
fn an_export_equals_what_consumers_read_and_is_produced_back_3_9_1() {
    round_trip("3.9.1");
}

#[test]
fn an_export_equals_what_consumers_read_and_is_produced_back_4_4_0() {
    round_trip("4.4.0");
}

fn round_trip(version: &str) {
    let kafka = Kafka::resolve(version);
    let folder = work_folder(&format!("export-{version}"));
    let mut broker = Broker::create(Arc::clone(&kafka), &folder.join("node"), &SETTINGS);
    broker.start();
    let traffic = |mode: &str| {
        let mut program = kafka.program_from("ExportTraffic", include_str!("../support/java/ExportTraffic.java"));
        program.arg(broker.bootstrap()).arg(&folder).arg(mode).run("the traffic");
    };
    let consumed = |name: &str| -> Vec<String> {
        fs::read_to_string(folder.join(name)).unwrap().lines().map(str::to_owned).collect()
    };
    traffic("write");
    wait_for_log_start(broker.folder());
    // A copy of an idle broker's files is what a kill would leave.
    let dead = ["data1", "data2"].map(|dir| {
        tree::copy(&broker.folder().join(dir), &folder.join(dir));
        folder.join(dir).display().to_string()
    });
    let dead = dead.join(",");

    let mut compared = 0;
    for topic in ["orders", "appended", "text"] {
        for level in ["read_committed", "read_uncommitted"] {
            let exported = export(&dead, &[topic, "--isolation-level", level]);
            let exported: Vec<String> = exported.lines.iter().map(as_consumed).collect();
            assert_same(&exported, &consumed(&format!("{topic}.{level}")), &format!("{topic}, {level}"));
            compared += exported.len();
        }
    }
    let orders = consumed("orders.read_committed");
    assert!(orders.len() > 4000 && orders.len() < consumed("orders.read_uncommitted").len());
    let running = export(&format!("{0}/data1,{0}/data2", broker.folder().display()), &["orders"]);
    assert!(running.text.contains("--rate") && running.lines.len() == orders.len());
    assert_same(&export(&dead, &["text"]).lines, &kcat(&broker.bootstrap()), "kcat");

    run_recipe(&folder, &dead, &broker.bootstrap());
    traffic("read");
    let without_offsets = |lines: &[String]| -> Vec<String> {
        let without = |line: &String| {
            let (partition, rest) = line.split_once(' ').unwrap();
            format!("{partition} {}", rest.split_once(' ').unwrap().1)
        };
        lines.iter().map(without).collect()
    };
    let restored = consumed("orders-restored.read_committed");
    assert_same(&without_offsets(&restored), &without_offsets(&orders), "the recipe");
    eprintln!("{version}: {compared} exported records equal the consumer's, {} were produced back", restored.len());
    broker.kill();
    fs::remove_dir_all(&folder).unwrap();
}

#[track_caller]
fn assert_same<T: PartialEq + std::fmt::Debug>(found: &[T], expected: &[T], what: &str) {
    for (found, expected) in found.iter().zip(expected) {
        assert_eq!(found, expected, "{what}");
    }
    assert!(!expected.is_empty(), "{what}");
    assert_eq!(found.len(), expected.len(), "{what}");
}

fn wait_for_log_start(node: &Path) {
    let begin = Instant::now();
    let has_entry = |dir: &&str| {
        let text = fs::read_to_string(node.join(dir).join("log-start-offset-checkpoint"));
        text.is_ok_and(|text| text.contains("orders 1 17"))
    };
    while !["data1", "data2"].iter().any(has_entry) {
        assert!(begin.elapsed() < STARTUP_TIMEOUT, "the log start offset was not checkpointed");
        std::thread::sleep(Duration::from_millis(50));
    }
}

fn export(log_dirs: &str, arguments: &[&str]) -> Answer {
    let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
    command.args(["--log-dirs", log_dirs, "export"]).args(arguments);
    Answer::new(&run(&mut command, "krescue export"))
}

/// Returns an exported record as a line of `ExportTraffic.java`.
fn as_consumed(record: &Value) -> String {
    let mut line = format!("{} {} {}", record["partition"], record["offset"], record["ts"]);
    let headers = record["headers"].as_array().unwrap().iter().map(|item| (item, "headers_encoding"));
    let fields = [(&record["key"], "key_encoding"), (&record["payload"], "payload_encoding")];
    for (value, encoding) in fields.into_iter().chain(headers) {
        match value.as_str() {
            None => write!(line, " null"),
            Some(text) if record[encoding] == "base64" => write!(line, " '{text}'"),
            Some(text) => write!(line, " '{}'", STANDARD.encode(text)),
        }
        .unwrap();
    }
    line
}

/// Returns the lines of `kcat -J` for the topic without binary data, without the field that names the broker.
fn kcat(bootstrap: &str) -> Vec<Value> {
    let mut command = Command::new("kcat");
    command.args(["-C", "-J", "-e", "-q", "-t", "text", "-b", bootstrap]);
    let mut lines = Answer::new(&run(&mut command, "kcat, from the Debian package kcat")).lines;
    for line in &mut lines {
        let fields = line.as_object_mut().unwrap();
        fields.remove("broker");
        fields.entry("headers").or_insert(Value::Array(Vec::new()));
    }
    lines.sort_by_key(|line| line["partition"].as_i64());
    lines
}

/// Runs the program and the command of the page's recipe.
fn run_recipe(folder: &Path, log_dirs: &str, bootstrap: &str) {
    let program = PAGE.split("```").find_map(|block| block.strip_prefix("python\n"));
    fs::write(folder.join("produce.py"), program.unwrap()).unwrap();
    let line = PAGE.lines().find(|line| line.contains("| python3 produce.py")).unwrap();
    let bin = Path::new(env!("CARGO_BIN_EXE_krescue")).parent().unwrap();
    let mut shell = Command::new("bash");
    shell
        .args(["-o", "pipefail", "-c", &line.replace("kafka-1:9092", bootstrap)])
        .env("PATH", format!("{}:/usr/bin:/bin", bin.display()))
        .env("KRESCUE_LOG_DIRS", log_dirs)
        .current_dir(folder);
    run(&mut shell, "the recipe, which needs the Debian package python3-confluent-kafka");
}
