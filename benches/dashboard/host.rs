//! Writes the log dirs of a large broker that crashed.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use krescue::terms::TopicPartition;
use test_support::fixture::{BatchSpec, TOPIC_ID, file_name};

pub(crate) const PARTITIONS: i32 = 10_000;
pub(crate) const SEGMENTS: i32 = 10;
const LOG_DIRS: usize = 2;
/// Each segment has one batch of this many records.
pub(crate) const RECORDS: i64 = 10;
/// Every such partition ends in an incomplete batch, so that the panes have problems to sort.
const TORN_EVERY: i32 = 100;

pub(crate) fn partition(number: i32) -> TopicPartition {
    TopicPartition::new(format!("topic-{}", number / 100), number % 100)
}

/// Writes the log dirs into `folder` and returns them. Startup would read the last segment of each partition.
pub(crate) fn write(folder: &Path) -> Vec<PathBuf> {
    write_partitions(folder, PARTITIONS)
}

pub(crate) fn write_partitions(folder: &Path, partitions: i32) -> Vec<PathBuf> {
    let write_dir = |index: usize| {
        let dir = folder.join(format!("data{}", index + 1));
        fs::create_dir(&dir).unwrap();
        let identity = format!(
            "version=1\nnode.id=3\ncluster.id=MkU3OEVBNTcwNTJENDM2Qg\ndirectory.id=AAAAAAAAAAAAAAAAAAA{}1A\n",
            index + 1
        );
        fs::write(dir.join("meta.properties"), identity).unwrap();
        let numbers: Vec<i32> = (0..partitions).skip(index).step_by(LOG_DIRS).collect();
        let mut checkpoint = format!("0\n{}\n", numbers.len());
        let flushed = i64::from(SEGMENTS - 1) * RECORDS;
        for number in numbers {
            write_partition(&dir.join(partition(number).to_string()), number);
            writeln!(checkpoint, "topic-{} {} {flushed}", number / 100, number % 100).unwrap();
        }
        for name in ["recovery-point-offset-checkpoint", "replication-offset-checkpoint"] {
            fs::write(dir.join(name), &checkpoint).unwrap();
        }
        dir
    };
    (0..LOG_DIRS).map(write_dir).collect()
}

fn write_partition(dir: &Path, number: i32) {
    fs::create_dir(dir).unwrap();
    for index in 0..SEGMENTS {
        let base = i64::from(index) * RECORDS;
        let batch = BatchSpec::new(base);
        let mut log = batch.encode();
        if index == SEGMENTS - 1 && number % TORN_EVERY == 0 {
            log.extend(&BatchSpec::new(base + RECORDS).encode()[..200]);
        }
        let last_time = (batch.timestamp + RECORDS - 1).to_be_bytes();
        let last_delta = (batch.records - 1).to_be_bytes();
        fs::write(dir.join(file_name(base, "log")), log).unwrap();
        fs::write(dir.join(file_name(base, "index")), b"").unwrap();
        let time_index = [&last_time[..], &last_delta].concat();
        fs::write(dir.join(file_name(base, "timeindex")), time_index).unwrap();
    }
    fs::write(dir.join("leader-epoch-checkpoint"), "0\n1\n0 0\n").unwrap();
    fs::write(dir.join("partition.metadata"), format!("version: 0\ntopic_id: {TOPIC_ID}")).unwrap();
}
