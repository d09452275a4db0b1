//! Drives `CompactionClient.java`, and compares what its consumer reads.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use test_support::real_kafka::admin::Admin;
use test_support::real_kafka::kafka::{JvmExtras, Kafka};

use super::segments::{self, Logs, Record};

const SOURCES: [(&str, &str); 5] = [
    ("CompactionClient.java", include_str!("CompactionClient.java")),
    ("Groups.java", include_str!("Groups.java")),
    ("Requests.java", include_str!("Requests.java")),
    ("SeededLogs.java", include_str!("SeededLogs.java")),
    ("Segments.java", include_str!("Segments.java")),
];
const SHARE_GROUP: (&str, &str) = ("ShareGroup.java", include_str!("ShareGroup.java"));

#[derive(Debug)]
pub(super) struct Client {
    pub(super) shell: Admin,
    /// The seeded topics. Each has one partition.
    pub(super) topics: Vec<String>,
    /// Takes the long answers.
    file: PathBuf,
}

/// What a `read_committed` consumer got, by partition.
pub(super) type Reading = BTreeMap<String, Consumed>;

#[derive(Debug, Clone)]
pub(super) struct Consumed {
    /// The log start offset, the last stable offset and the log end offset.
    offsets: String,
    pub(super) records: Vec<Record>,
}

impl Client {
    pub(super) fn start(kafka: &Kafka, folder: &Path, seed: u64, logs: usize) -> Self {
        let mut sources = SOURCES.map(|(name, text)| (name, text.to_owned())).to_vec();
        if kafka.is_4() {
            sources.push((SHARE_GROUP.0, SHARE_GROUP.1.to_owned()));
        } else {
            for (_, text) in &mut sources {
                *text = text.replace("common.record.internal.", "common.record.");
            }
        }
        let files: Vec<_> = sources.iter().map(|(name, text)| (*name, text.as_str())).collect();
        let extras = JvmExtras { jars: vec![kafka.jar_from_files("CompactionClient", &files)], ..JvmExtras::default() };
        let mut command = kafka.java_with("512m", "CompactionClient", &extras);
        // Kafka 3.9 has only a preview of the consumer protocol, whose coordinator cannot load a log that Kafka's own
        // cleaner has compacted. There, all groups are classic.
        let protocol = if kafka.is_4() { "consumer" } else { "classic" };
        command.args([&seed.to_string(), &logs.to_string(), protocol]);
        let topics = (0..logs).map(|number| format!("log{number}")).collect();
        Self { shell: Admin::spawn(command), topics, file: folder.join("answer") }
    }

    #[track_caller]
    pub(super) fn run(&mut self, words: &str) -> String {
        self.shell.run(words)
    }

    /// Runs a command whose last arguments are all seeded topics.
    #[track_caller]
    pub(super) fn run_on_all(&mut self, words: &str) {
        self.shell.run(&format!("{words} {}", self.topics.join(" ")));
    }

    /// Reads partition dirs without a broker.
    pub(super) fn dump(&mut self, dirs: &[PathBuf]) -> Logs {
        let dirs: Vec<_> = dirs.iter().map(|dir| dir.to_str().unwrap()).collect();
        self.shell.run(&format!("dump {} {}", self.file.display(), dirs.join(" ")));
        segments::parse(&fs::read_to_string(&self.file).unwrap())
    }

    /// Returns the offset that Kafka finds for each of the `times`, by partition.
    pub(super) fn search(&mut self, times: &[i64]) -> BTreeMap<String, Vec<Option<i64>>> {
        let times: Vec<_> = times.iter().map(i64::to_string).collect();
        let answer = self.shell.run(&format!("search {}", times.join(" ")));
        let offset = |text: &str| (text != "-1").then(|| text.parse().unwrap());
        let partitions = answer.split(' ').map(|word| word.split_once('=').unwrap());
        partitions
            .map(|(partition, offsets)| (partition.to_owned(), offsets.split(',').map(offset).collect()))
            .collect()
    }

    /// Consumes each seeded topic from its start.
    pub(super) fn read(&mut self) -> Reading {
        self.shell.run(&format!("read {}", self.file.display()));
        let mut reading = Reading::new();
        for line in fs::read_to_string(&self.file).unwrap().lines() {
            let words: Vec<_> = line.split(' ').collect();
            if words[0] == "offsets" {
                reading.insert(words[1].to_owned(), Consumed { offsets: words[2..].join(" "), records: Vec::new() });
            } else {
                reading.get_mut(words[1]).unwrap().records.push(Record::parse(&words[2..]));
            }
        }
        assert_eq!(reading.len(), self.topics.len());
        reading
    }
}

impl Consumed {
    /// Returns the newest record of each key that is not deleted.
    fn table(&self) -> BTreeMap<&str, &Record> {
        let mut table: BTreeMap<_, _> = self.records.iter().map(|record| (record.key.as_str(), record)).collect();
        table.retain(|_, record| record.value_bytes.is_some());
        table
    }
}

/// Returns the differences between the offsets and the tables of two readings.
pub(super) fn differences(expected: &Reading, found: &Reading) -> Vec<String> {
    assert!(expected.values().any(|consumed| !consumed.table().is_empty()));
    let mut faults = Vec::new();
    for (partition, expected) in expected {
        let found = &found[partition];
        if found.offsets != expected.offsets {
            faults.push(format!("{partition}: the offsets are {}, not {}", found.offsets, expected.offsets));
        }
        let expected = expected.table();
        let found = found.table();
        if let Some(key) = expected.keys().chain(found.keys()).find(|key| expected.get(*key) != found.get(*key)) {
            faults.push(format!("{partition}: the table has {:?}, not {:?}", found.get(key), expected.get(key)));
        }
    }
    faults
}
