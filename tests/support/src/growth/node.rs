//! A crashed broker in its usual state: only the active segments are unflushed, and no segment is past its retention.

use std::fs::{self, File};
use std::io::Write as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use krescue::terms::{LeaderEpoch, Offset, Timestamp};
use krescue::testing::format::producer_snapshot;
use krescue::testing::format::record_batch::UncheckedBatch;

use super::clusters::{Shape, batch, commit};
use crate::fixture::partition_dir;

const WRITTEN: Timestamp = Timestamp(1_700_000_100_000);

/// The folder of the broker `primary`.
pub struct Node(PathBuf);

impl Node {
    pub fn write(folder: &Path, shape: &Shape) -> Self {
        shape.write(folder);
        let node = Self(folder.join("primary"));
        node.configure("log.retention.ms=3000000000000");
        let active = i64::from(shape.segments - 1);
        let is_added = |name: &str| name.starts_with('t') && name.as_bytes()[1].is_ascii_digit();
        set_offsets(&node.0.join("data1"), "recovery-point", is_added, active);
        for topic in 0..shape.topics {
            for partition in 0..shape.partitions {
                let dir = node.dir(&format!("t{topic}-{partition}"));
                for base in 0..active {
                    fs::write(dir.join(format!("{base:020}.index")), []).unwrap();
                }
            }
        }
        node
    }

    pub fn dir(&self, partition: &str) -> PathBuf {
        partition_dir(&self.0, partition)
    }

    pub fn configure(&self, line: &str) {
        let config = File::options().append(true).open(self.0.join("server.properties"));
        writeln!(config.unwrap(), "{line}").unwrap();
    }

    /// Adds segments of these sizes. The values are zeros, which are holes in all but the last segment.
    pub fn add_records(&self, partition: &str, sizes: &[u64]) {
        self.add_segments(partition, sizes, &[(b"k".to_vec(), vec![0; 500_000])]);
    }

    /// Adds a segment in which the group `busy` commits offset 1 of `t0-0` again and again, and an active one.
    pub fn add_commits(&self, bytes: u64) {
        let number = krescue::testing::format::group_record::partition_of_group("busy", 4).unwrap();
        // Long names make few records of many bytes, which are quick to decode.
        let mut commits = vec![commit("busy", &"x".repeat(249), 0); 100];
        commits.push(commit("busy", "t0", 0));
        self.add_segments(&format!("__consumer_offsets-{number}"), &[bytes, 1 << 20], &commits);
    }

    /// Overwrites a page near the end of a partition that has had [`Self::add_records`].
    pub fn damage(&self, partition: &str) {
        let file = File::options().write(true).open(self.active(partition)).unwrap();
        file.write_all_at(&[0xff; 4096], file.metadata().unwrap().len() - 700_000).unwrap();
    }

    fn active(&self, partition: &str) -> PathBuf {
        let files = fs::read_dir(self.dir(partition)).unwrap().map(|entry| entry.unwrap().path());
        files.filter(|path| path.extension().is_some_and(|extension| extension == "log")).max().unwrap()
    }

    fn add_segments(&self, partition: &str, sizes: &[u64], records: &[(Vec<u8>, Vec<u8>)]) {
        let dir = self.dir(partition);
        let active = self.active(partition);
        let mut next: i64 = active.file_stem().unwrap().to_str().unwrap().parse().unwrap();
        let old = fs::read(&active).unwrap();
        let mut rest = old.as_slice();
        let mut epoch = LeaderEpoch(0);
        while let Ok((batch, after)) = UncheckedBatch::split_first(rest) {
            let header = batch.header();
            (next, epoch, rest) = (header.next_offset().0, header.partition_leader_epoch, after);
        }
        let time_index = [&WRITTEN.0.to_be_bytes()[..], &[0; 4]].concat();
        fs::write(active.with_extension("index"), []).unwrap();
        fs::write(active.with_extension("timeindex"), []).unwrap();
        let mut bytes = batch(Offset(0), epoch, WRITTEN, records);
        let len = bytes.len() as u64;
        let mut base = next;
        let before_zeros = bytes.iter().rposition(|byte| *byte != 0).unwrap() + 1;
        for (number, size) in (1..).zip(sizes) {
            base = next;
            let path = |suffix: &str| dir.join(format!("{base:020}.{suffix}"));
            let log = File::create(path("log")).unwrap();
            let mut index = Vec::new();
            let written = if number == sizes.len() { bytes.len() } else { before_zeros };
            log.set_len(size / len * len).unwrap();
            for position in (0..size / len).map(|index| index * len) {
                bytes[..8].copy_from_slice(&next.to_be_bytes());
                log.write_all_at(&bytes[..written], position).unwrap();
                next += i64::try_from(records.len()).unwrap();
                index.extend(i32::try_from(next - 1 - base).unwrap().to_be_bytes());
                index.extend(i32::try_from(position).unwrap().to_be_bytes());
            }
            fs::write(path("index"), &index[8..]).unwrap();
            fs::write(path("timeindex"), &time_index).unwrap();
            fs::write(path("snapshot"), producer_snapshot::encode(&[])).unwrap();
        }
        for (checkpoint, offset) in [("recovery-point", base), ("replication", next)] {
            set_offsets(dir.parent().unwrap(), checkpoint, |name| name == partition, offset);
        }
    }
}

fn set_offsets(log_dir: &Path, checkpoint: &str, is_meant: impl Fn(&str) -> bool, offset: i64) {
    let path = log_dir.join(format!("{checkpoint}-offset-checkpoint"));
    let text = fs::read_to_string(&path).unwrap();
    let lines = text.lines().map(|line| match line.rsplit_once(' ') {
        Some((name, _)) if is_meant(&name.replace(' ', "-")) => format!("{name} {offset}\n"),
        _ => format!("{line}\n"),
    });
    fs::write(path, lines.collect::<String>()).unwrap();
}
