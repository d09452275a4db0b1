//! Counts how often krescue and Kafka read the unflushed segments of a stopped node, without krescue's code.
//!
//! Damaged partitions do not count. Neither does `__consumer_offsets`, which a loss account reads to name the groups.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

use test_support::real_kafka::batches::batches;
use test_support::real_kafka::preload;

use super::intact::{HIGH_WATERMARKS, base_offset, checkpoint, entries, segments, unflushed};
use super::node::Node;

/// From this many unflushed bytes on, the operator must be told to recover even an undamaged node.
pub(super) const LARGE: u64 = 1 << 30;
/// A command finds a segment's end by reading from its last index entry. That cost does not grow with the data, but it is
/// a third of a small drill's segments. There, krescue's reads up to this size do not count, nor those of a larger last batch.
const LOOKUP_BYTES: u64 = 8 << 10;
const MARKER: &str = ".kafka_cleanshutdown";

pub(super) type Environment = Vec<(&'static str, OsString)>;

/// The unflushed segments of a node when the operator first looks at it, with their sizes.
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Meter {
    folder: PathBuf,
    sizes: BTreeMap<PathBuf, u64>,
    /// The size of the last batch of each segment, on a small node.
    last_batches: BTreeMap<PathBuf, u64>,
    pub(super) has_saved_scan: bool,
    /// Whether the operator has applied a recovery.
    pub(super) is_recovered: bool,
}

/// Bytes of the segments of a [`Meter`].
#[derive(Debug, Clone, Copy)]
pub(super) struct Passes {
    pub(super) unflushed: u64,
    pub(super) by_krescue: u64,
    pub(super) by_kafka: u64,
    pub(super) is_recovered: bool,
}

impl Passes {
    /// Checks the limit for a saved scan: 5% of a large node. In a small one, the last seconds of load weigh more.
    pub(super) fn skips_most(self) -> bool {
        let percent = if self.unflushed < LARGE { 25 } else { 5 };
        (self.by_krescue + self.by_kafka) * 100 <= self.unflushed * percent
    }

    /// Checks the limit of 1.1 passes. A small node may be started without a recovery, and Kafka then has its own pass.
    pub(super) fn is_slower(self) -> bool {
        let is_handed_over = self.is_recovered || self.unflushed >= LARGE;
        let read = self.by_krescue + if is_handed_over { self.by_kafka } else { 0 };
        read * 10 > self.unflushed * 11
    }
}

impl Meter {
    pub(super) fn start(node: &Node, is_damaged: impl Fn(&str) -> bool) -> Self {
        let crashed = node.log_dirs().into_iter().filter(|dir| !dir.join(MARKER).exists());
        let dirs = crashed.flat_map(|log_dir| entries(&log_dir)).filter(|dir| {
            let name = dir.file_name().unwrap().to_str().unwrap();
            !name.starts_with("__consumer_offsets") && !is_damaged(name) && is_whole(dir)
        });
        let files = dirs.flat_map(|dir| unflushed(&dir, segments(&dir)));
        let sizes = files.map(|file| (file.canonicalize().unwrap(), file.metadata().unwrap().len()));
        let sizes: BTreeMap<_, _> = sizes.collect();
        let mut last_batches = BTreeMap::new();
        if sizes.values().sum::<u64>() < LARGE {
            for path in sizes.keys() {
                let last = batches(&fs::read(path).unwrap()).pop();
                last_batches.extend(last.map(|batch| (path.clone(), batch.length as u64)));
            }
        }
        let meter =
            Self { folder: node.folder.clone(), sizes, last_batches, has_saved_scan: false, is_recovered: false };
        for program in ["krescue", "kafka"] {
            File::create(meter.log(program)).unwrap();
        }
        meter
    }

    pub(super) fn for_krescue(&self) -> Environment {
        self.environment("krescue", "")
    }

    /// Counts only the threads that load the partitions. The others read for clients and for the cleaner.
    pub(super) fn for_kafka(&self) -> Environment {
        self.environment("kafka", "log-recovery")
    }

    pub(super) fn finish(mut self) -> Passes {
        // A cleanup copies the segments that it deletes to the quarantine.
        self.sizes.retain(|path, _| path.exists());
        let unflushed = self.sizes.values().sum();
        let is_lookup = |bytes, path: &Path| {
            unflushed < LARGE && (bytes <= LOOKUP_BYTES || self.last_batches.get(path) == Some(&bytes))
        };
        let passes = Passes {
            unflushed,
            by_krescue: self.bytes_read("krescue", is_lookup),
            by_kafka: self.bytes_read("kafka", |_, _| false),
            is_recovered: self.is_recovered,
        };
        let is_complete = passes.by_kafka > 0 && passes.by_krescue + passes.by_kafka >= passes.unflushed;
        assert!(
            is_complete || self.has_saved_scan || passes.unflushed < LARGE,
            "some reads were not logged: {passes:?}"
        );
        passes
    }

    fn log(&self, program: &str) -> PathBuf {
        self.folder.join(format!("reads-of-{program}"))
    }

    fn environment(&self, program: &str, threads: &str) -> Environment {
        vec![
            ("LD_PRELOAD", preload::library("read-logger", include_str!("read_logger.rs")).into()),
            ("READ_LOG", self.log(program).into()),
            ("READ_LOG_THREADS", threads.into()),
        ]
    }

    /// Adds up the reads, except each that `is_lookup` by its size and file.
    fn bytes_read(&self, program: &str, is_lookup: impl Fn(u64, &Path) -> bool) -> u64 {
        let text = fs::read_to_string(self.log(program)).unwrap();
        let reads = text.lines().map(|line| line.split_once(' ').unwrap());
        let reads = reads.map(|(bytes, path)| (bytes.parse::<u64>().unwrap(), Path::new(path)));
        let counted = reads.filter(|&(bytes, path)| self.sizes.contains_key(path) && !is_lookup(bytes, path));
        counted.map(|(bytes, _)| bytes).sum()
    }
}

/// Checks that a kill or a power cut has left no partial batch and no emptied segment, and all of the high watermark.
fn is_whole(dir: &Path) -> bool {
    let files = unflushed(dir, segments(dir));
    let mut end = 0;
    let are_whole = files.iter().all(|file| {
        fs::read(file).is_ok_and(|bytes| {
            let last = batches(&bytes).pop();
            end = last.map_or(base_offset(file), |batch| batch.last_offset + 1);
            last.map_or(bytes.is_empty() && Some(file) == files.last(), |batch| {
                batch.position + batch.length == bytes.len()
            })
        })
    });
    are_whole && checkpoint(dir, HIGH_WATERMARKS) <= Some(end)
}
