//! A real broker starts after partitions were moved and old segments were deleted offline. It serves each log from the
//! planned start offset, and producers and consumer groups continue.

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::broker::{Broker, STARTUP_TIMEOUT};
use test_support::real_kafka::kafka::Kafka;
use test_support::real_kafka::krescue::Answer;
use test_support::real_kafka::process::Process;
use test_support::real_kafka::source::SETTINGS;

use crate::reference_loader::work_folder;

const DIRS: [&str; 2] = ["data1", "data2"];
const EPOCHS: &str = "past-0/leader-epoch-checkpoint";
const CLEANUP: [&str; 5] = ["cleanup", "--past-retention", "past", "--quarantine", "none"];

#[test]
fn a_broker_serves_moved_and_cleaned_partitions_3_9_1() {
    moved_and_cleaned("3.9.1");
}

#[test]
fn a_broker_serves_moved_and_cleaned_partitions_4_0_2() {
    moved_and_cleaned("4.0.2");
}

#[test]
fn a_broker_serves_moved_and_cleaned_partitions_4_4_0() {
    moved_and_cleaned("4.4.0");
}

/// Runs krescue on the node in `folder`, with the system clock.
pub(crate) fn krescue(folder: &Path, version: &str, words: &[&str]) -> Answer {
    let output = Command::new(env!("CARGO_BIN_EXE_krescue"))
        .env_remove("XDG_STATE_HOME")
        .arg("--config")
        .arg(folder.join("server.properties"))
        .args(["--kafka-version", version, "--state-dir"])
        .arg(folder.with_extension("state"))
        .args(words)
        .output()
        .unwrap();
    Answer::new(&output)
}

/// Applies the command and checks that it completes for each selected partition.
pub(crate) fn done(folder: &Path, version: &str, words: &[&str]) -> Answer {
    let all = [words, &["--apply", "--yes-to-all", "--json"]].concat();
    let answer = krescue(folder, version, &all);
    assert_eq!(answer.exit, 0, "{words:?}\n{}", answer.tail());
    answer
}

/// Returns the log dir that holds a partition, and the other one.
fn place(folder: &Path, partition: &str) -> (PathBuf, PathBuf) {
    let [one, other] = DIRS.map(|dir| folder.join(dir));
    if one.join(partition).is_dir() {
        (one, other)
    } else {
        assert!(other.join(partition).is_dir(), "{partition}");
        (other, one)
    }
}

/// Returns a log's new start offset from the output of an apply.
fn start_of(answer: &Answer, topic: &str) -> i64 {
    let mut lines = answer.lines.iter();
    let is_it = |line: &&serde_json::Value| {
        line["kind"] == "partition" && line["topic"] == topic && line["verdict"] == "delete"
    };
    let line = lines.find(is_it);
    let line = line.unwrap_or_else(|| panic!("no {topic} in {}", answer.tail()));
    // The consumer group has not reached the new start offset.
    let [group] = line["groups"].as_array().unwrap().as_slice() else { panic!("{line}") };
    assert_eq!(group["group"], format!("readers-{topic}"));
    let start = line["log_start_offset"].as_i64().unwrap();
    assert!((10..start).contains(&group["committed"].as_i64().unwrap()));
    let mut findings = answer.lines.iter();
    let is_told = |line: &serde_json::Value| line["code"] == "groups_below_start";
    assert!(findings.any(is_told), "{}", answer.tail());
    start
}

/// Returns the topic config key for the segment size, and the factor that scales all sizes so that six records fill the
/// smallest segment that this release accepts.
fn segment_key_and_scale(kafka: &Kafka) -> (&'static str, u32) {
    if kafka.knows_segment_key() { (kafka.segment_key(), 1) } else { ("segment.bytes", 16) }
}

/// Appends ten segments of six records.
fn produce(shell: &mut Admin, kafka: &Kafka, topic: &str) {
    let (_, scale) = segment_key_and_scale(kafka);
    shell.run(&format!("produce {topic} 0 60 {}", 10_000 * scale));
}

/// Creates the topics, each with a group that has read ten of its records.
fn create_topics(shell: &mut Admin, kafka: &Kafka) {
    let (key, scale) = segment_key_and_scale(kafka);
    let by_size = format!("retention.bytes={}", 150_000 * scale);
    for (topic, more) in [("oldest", "retention.ms=-1"), ("past", by_size.as_str()), ("moved", "retention.ms=-1")] {
        shell.run(&format!("create {topic} 1 {key}={} {more}", 65_536 * scale));
        produce(shell, kafka, topic);
        assert_eq!(shell.run(&format!("consume readers {topic} 10")), "0 9");
    }
}

fn moved_and_cleaned(version: &str) {
    let kafka = Kafka::resolve(version);
    let folder = work_folder(&format!("relocating-{version}"));
    let node = folder.join("node");
    // Delays the broker's own retention until after the test.
    let settings = [&SETTINGS[..], &["log.initial.task.delay.ms=3600000"]].concat();
    let mut broker = Broker::create(Arc::clone(&kafka), &node, &settings);
    broker.start();
    let mut shell = Admin::start(&kafka, &broker.bootstrap());
    create_topics(&mut shell, &kafka);
    let mut command = kafka.attached("256m", "GoOn");
    let death = folder.join("death");
    command.arg(broker.bootstrap()).arg(&death);
    let mut producers = Process::spawn(&mut command, &folder.join("go-on.log"));
    producers.wait_for("READY", STARTUP_TIMEOUT);
    broker.kill();
    fs::write(&death, "").unwrap();

    // The partitions are moved as the kill left them. State that only the source log dir has must move with them.
    let mut went = Vec::new();
    for partition in ["moved-0", "go-on-idempotent-0", "go-on-transactions-0"] {
        let (from, to) = place(&node, partition);
        let answer = done(&node, version, &["move", partition, "--to", to.to_str().unwrap()]);
        let mut lines = answer.lines.iter();
        assert!(lines.any(|line| line["verdict"] == "move" && line["applied"] == true));
        assert!(!from.join(partition).exists() && to.join(partition).is_dir());
        went.push((partition, to));
    }
    let past = done(&node, version, &CLEANUP);
    let past = start_of(&past, "past");
    assert!((20..60).contains(&past), "{past}");
    let (on, _) = place(&node, "oldest-0");
    let size = format!("{}KiB", 150 * segment_key_and_scale(&kafka).1);
    let words = ["cleanup", "--free", &size, "--from-topic", "oldest", "--quarantine", "none", "--on"];
    let freed = done(&node, version, &[&words[..], &[on.to_str().unwrap()]].concat());
    let oldest = start_of(&freed, "oldest");
    assert!(oldest > 0);

    // A move that is killed between its renames leaves the partition under its final name in both log dirs. Kafka
    // refuses to start, and repeating the move repairs it.
    let (partition, to) = went[0].clone();
    let mut dirs = DIRS.map(|dir| node.join(dir)).into_iter();
    let from = dirs.find(|dir| *dir != to).unwrap();
    copy(&to.join(partition), &from.join(partition));
    broker.launch();
    broker.wait_for("Duplicate log directories", STARTUP_TIMEOUT);
    broker.wait_for_end(STARTUP_TIMEOUT);
    done(&node, version, &["move", partition, "--to", to.to_str().unwrap()]);
    assert!(!from.join(partition).exists());

    broker.start();
    let status = producers.wait(STARTUP_TIMEOUT);
    let said = producers.output();
    assert!(status.success() && said.contains("WENT ON"), "{status}\n{said}");
    for (topic, start) in [("past", past), ("oldest", oldest), ("moved", 0)] {
        is_served(&mut shell, topic, start);
    }
    for (partition, to) in &went {
        let topic = partition.strip_suffix("-0").unwrap();
        let dirs = shell.run(&format!("dirs 1 {topic}"));
        assert_eq!(dirs, format!("{{0={}}}", to.display()), "{partition}");
    }
    let past = cleaned_once_more((&mut broker, &mut shell), &kafka, &node);
    for (partition, to) in &went {
        assert!(to.join(partition).is_dir(), "{partition}");
    }
    eprintln!(
        "{version}: {} partitions moved, log starts {past} and {oldest} as planned; producers and the group went on",
        went.len()
    );
    fs::remove_dir_all(&folder).unwrap();
}

/// Checks that a log of 60 records starts at `start`, and that a group and a producer can continue on it.
fn is_served(shell: &mut Admin, topic: &str, start: i64) {
    let earliest = shell.run(&format!("offset {topic} 0 earliest"));
    assert_eq!(earliest, start.to_string(), "{topic}");
    assert_eq!(shell.run(&format!("offset {topic} 0 latest")), "60", "{topic}");
    // A group resumes at its committed offset, or at the new log start offset.
    let first = start.max(10);
    let read = shell.run(&format!("consume readers {topic} 5"));
    assert_eq!(read, format!("{first} {}", first + 4), "{topic}");
    shell.run(&format!("produce {topic} 0 3 1000"));
    assert_eq!(shell.run(&format!("offset {topic} 0 latest")), "63", "{topic}");
}

/// Cleans a log with two leader epochs after a clean shutdown, while a twin broker deletes the same segments itself.
/// Both must leave the same checkpoints. Returns the new log start offset.
fn cleaned_once_more((broker, shell): (&mut Broker, &mut Admin), kafka: &Arc<Kafka>, node: &Path) -> i64 {
    produce(shell, kafka, "past");
    broker.stop();
    let twin = node.with_extension("twin");
    fs::create_dir(&twin).unwrap();
    for dir in DIRS {
        copy(&node.join(dir), &twin);
    }
    let cleaned = done(node, &kafka.version, &CLEANUP);
    let past = start_of(&cleaned, "past");
    assert!((63..123).contains(&past), "{past}");
    let place = place(node, "past-0").0.file_name().unwrap().to_owned();
    let lines = |folder: &Path, file: &str| {
        // The file has the version, the count, and then one entry a line. Partitions are in no particular order.
        let text = fs::read_to_string(folder.join(&place).join(file)).unwrap();
        let mut lines: Vec<String> = text.lines().skip(1).map(str::to_owned).collect();
        lines[1..].sort();
        lines
    };
    let ours = lines(node, EPOCHS);
    deletes_by_itself(kafka, &twin, &place, past);
    // The twin's startup added the epoch in which it was the leader.
    let twins: Vec<String> = lines(&twin, EPOCHS).into_iter().filter(|line| !line.ends_with(" 123")).collect();
    assert_eq!(ours[1..], twins[1..]);
    broker.start();
    assert_eq!(shell.run("offset past 0 earliest"), past.to_string());
    assert_eq!(shell.run("offset past 0 latest"), "123");
    let read = shell.run("consume readers past 3");
    assert_eq!(read, format!("{past} {}", past + 2));
    broker.stop();
    for file in [EPOCHS, "log-start-offset-checkpoint"] {
        assert_eq!(lines(node, file), lines(&twin, file), "{file}");
    }
    past
}

/// Lets a separate broker delete the expired segments of `past-0`, and shuts it down cleanly.
fn deletes_by_itself(kafka: &Arc<Kafka>, twin: &Path, place: &OsStr, start: i64) {
    let settings = [
        &SETTINGS[..],
        &["log.initial.task.delay.ms=100", "log.retention.check.interval.ms=200", "log.segment.delete.delay.ms=0"],
    ]
    .concat();
    let mut broker = Broker::at(Arc::clone(kafka), twin, &settings);
    broker.start();
    let limit = Instant::now() + STARTUP_TIMEOUT;
    let first = || {
        let names = fs::read_dir(twin.join(place).join("past-0")).unwrap();
        let bases = names.filter_map(|entry| {
            let name = entry.unwrap().file_name().into_string().unwrap();
            name.strip_suffix(".log")?.parse::<i64>().ok()
        });
        bases.min()
    };
    while first() != Some(start) {
        assert!(Instant::now() < limit, "{:?}, not {start}", first());
        std::thread::sleep(Duration::from_millis(50));
    }
    broker.stop();
}

fn copy(from: &Path, to: &Path) {
    let status = Command::new("cp").arg("-a").arg(from).arg(to).status().unwrap();
    assert!(status.success());
}
