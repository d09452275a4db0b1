//! Compares the progress that `watch` reports for a real startup with the kernel's read counters of its threads.
#![expect(clippy::cast_precision_loss, reason = "shares in percent")]

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::Value;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::krescue::watch_command;
use test_support::real_kafka::process::Process;
use test_support::real_kafka::random::Random;
use test_support::real_kafka::startup_load::{BATCH, Sample, Shape, batch, sample, write_logs};

use crate::reference_loader::work_folder;

/// The allowed error of the progress, in percent of the whole startup.
const OFF: f64 = 3.0;

#[test]
fn progress_is_what_the_threads_have_read_3_9_1_1_thread() {
    measured("3.9.1", 1);
}

#[test]
fn progress_is_what_the_threads_have_read_4_0_2_1_thread() {
    measured("4.0.2", 1);
}

#[test]
fn progress_is_what_the_threads_have_read_4_4_0_2_threads() {
    measured("4.4.0", 2);
}

/// Watches the startup of a crashed broker.
fn measured(version: &str, threads: u32) {
    let folder = work_folder(&format!("watch-accuracy-{version}-{threads}"));
    let node = folder.join("node");
    let setting = format!("num.recovery.threads.per.data.dir={threads}");
    let mut broker = Broker::create(Kafka::resolve(version), &node, &[&setting]);
    let bulk = write_logs(&node, Shape::USUAL);
    let sizes = write_points(&node);
    // Flush first, or each fsync of the startup waits for what was just written.
    rustix::fs::syncfs(fs::File::open(&node).unwrap()).unwrap();
    let recording = folder.join("boot.jsonl");
    let options = ["--record", recording.to_str().unwrap()];
    let mut watch = Process::spawn(&mut watch_command(&node, &options), &folder.join("watch"));
    broker.launch();
    let truth = sample(&broker);
    let status = watch.wait(STARTUP_TIMEOUT);
    broker.wait_until_up();
    let total = bulk + bytes_said_to_be_read(&broker.output(), &sizes);
    broker.kill();
    // These partitions belong to no topic, so they are strays to this broker.
    assert_eq!(status.code(), Some(3), "{}", watch.output());
    let lines: Vec<Value> = (watch.output().lines())
        .filter_map(|line| serde_json::from_str(line).ok())
        .filter(|line: &Value| line["kind"] == "progress")
        .collect();
    let last = lines.last().unwrap();
    assert_eq!(last["bytes_total"].as_u64(), Some(total));
    assert_eq!(last["bytes_done"].as_u64(), Some(total));
    // The counters are independent of recovery points. The total is the planned bytes plus one header for each batch.
    let read = truth.last().unwrap().bytes as f64 / total as f64;
    assert!((1.0..1.0 + OFF / 100.0).contains(&read), "{read} of what was planned was read");
    let checked = compare(&lines, &truth, total);
    eprintln!("{version}, {threads} threads: {total} bytes, {checked} progress lines within {OFF} %");
    replayed(&folder);
    fs::remove_dir_all(&folder).unwrap();
}

/// Compares each progress line of the loading phase with the counters, and returns the number of lines.
///
/// A poll reads its counters between its own time and that of the next poll, however late this test runs.
fn compare(lines: &[Value], truth: &[Sample], total: u64) -> usize {
    let all = truth.last().unwrap().bytes as f64;
    let percent = |sample: Option<&Sample>| sample.map_or(0.0, |at| at.bytes as f64 * 100.0 / all);
    let at = |line: &Value| {
        let at: jiff::Timestamp = line["at"].as_str().unwrap().parse().unwrap();
        at.as_millisecond()
    };
    let mut before = 0;
    let mut checked = 0;
    for (number, line) in lines.iter().enumerate() {
        let done = line["bytes_done"].as_u64().unwrap();
        assert!(done >= before, "went back: {line}");
        before = done;
        if line["phase"] != "loading" {
            continue;
        }
        let said = done as f64 * 100.0 / total as f64;
        let earlier = truth.iter().rfind(|sample| sample.end <= at(line));
        let least = percent(earlier) - OFF;
        let next = lines.get(number + 1).map_or(i64::MAX, at);
        let later = truth.iter().find(|sample| sample.begin >= next);
        let most = percent(later.or(truth.last())) + OFF;
        assert!(
            (least..=most).contains(&said),
            "{said} is not in {least} .. {most}: {}, {}, {} of {} bytes",
            line["at"],
            line["bytes_source"],
            line["bytes_done"],
            line["bytes_total"]
        );
        checked += 1;
    }
    checked
}

/// Checks that the recording of the same startup shows the same outcome.
fn replayed(folder: &Path) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_krescue"));
    command.arg("replay").arg(folder.join("boot.jsonl"));
    let output = command.env_clear().stdin(Stdio::null()).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(output.status.success(), "{text}");
    assert_eq!(text.lines().nth(1), Some("Result: The broker is up."), "{text}");
    assert!(text.contains("LOSS"), "{text}");
}

/// Segments of a log with a recovery point, and batches of one.
const SEGMENTS: i64 = 3;
const BATCHES: i64 = 128;

/// Writes a partition for each kind of recovery point: none, 0, inside a segment, at its base, at the end, and past the
/// end. Returns the size of each segment.
fn write_points(node: &Path) -> BTreeMap<(String, i64), u64> {
    let mut random = Random::new(11);
    let end = SEGMENTS * BATCHES;
    let points = [None, Some(0), Some(BATCHES + 40), Some(2 * BATCHES), Some(end), Some(end + 1000)];
    let mut sizes = BTreeMap::new();
    let mut lines = Vec::new();
    for (number, point) in points.iter().enumerate() {
        let name = format!("points-{number}");
        let dir = node.join("data1").join(&name);
        fs::create_dir(&dir).unwrap();
        for first in (0..SEGMENTS).map(|segment| segment * BATCHES) {
            let log: Vec<u8> = (first..first + BATCHES).flat_map(|base| batch(base, &random.bytes(BATCH))).collect();
            let file = |ending: &str| dir.join(format!("{first:020}.{ending}"));
            fs::write(file("log"), &log).unwrap();
            fs::write(file("index"), []).unwrap();
            fs::write(file("timeindex"), []).unwrap();
            sizes.insert((name.clone(), first), log.len() as u64);
        }
        lines.extend(point.map(|point| format!("points {number} {point}\n")));
    }
    let text = format!("0\n{}\n{}", lines.len(), lines.concat());
    fs::write(node.join("data1/recovery-point-offset-checkpoint"), text).unwrap();
    sizes
}

/// Returns the bytes of the segments that the broker logs as recovered.
fn bytes_said_to_be_read(output: &str, sizes: &BTreeMap<(String, i64), u64>) -> u64 {
    let mut said = BTreeMap::new();
    for line in output.lines() {
        let Some((_, rest)) = line.split_once("[LogLoader partition=points-") else {
            continue;
        };
        let Some((_, base)) = rest.split_once("Recovering unflushed segment ") else {
            continue;
        };
        let number = rest.split(',').next().unwrap();
        let base: i64 = base.split('.').next().unwrap().parse().unwrap();
        let key = (format!("points-{number}"), base);
        said.insert(key.clone(), sizes[&key]);
    }
    let of = |number: u32| {
        let name = format!("points-{number}");
        said.keys().filter(|(log, _)| *log == name).count()
    };
    // The test proves nothing if all segments or none were read.
    assert_eq!([0, 1, 2, 3, 4].map(of), [3, 3, 2, 1, 1], "{said:?}");
    said.values().sum()
}
