//! The healthy logs of `tests/golden/judged`.

use std::collections::BTreeMap;
use std::sync::OnceLock;

use test_support::golden_archive::{below, unpack};

use crate::log::{self, Batch, Files, Records};

pub(crate) const CHECKPOINTS: [&str; 4] = ["recovery-point", "replication", "log-start", "cleaner"];

#[derive(Clone)]
pub(crate) struct Partition {
    pub(crate) version: &'static str,
    pub(crate) name: String,
    pub(crate) files: Files,
    /// The same partition on the other broker.
    pub(crate) replica: Files,
    /// The other partition of the topic.
    pub(crate) sibling: Files,
    /// Whether the broker was shut down, and not killed.
    pub(crate) is_clean: bool,
    /// Its entries of the [`CHECKPOINTS`].
    pub(crate) checkpoints: [Option<i64>; 4],
    pub(crate) batches: Vec<Batch>,
    /// By base offset, for the batches of transactions.
    pub(crate) aborted: BTreeMap<i64, Option<bool>>,
    /// What a consumer with `read_committed` gets.
    pub(crate) committed: Records,
}

impl Partition {
    pub(crate) fn log_start(&self) -> i64 {
        self.checkpoints[2].unwrap_or(0)
    }

    pub(crate) fn end(&self) -> i64 {
        self.batches.last().unwrap().last + 1
    }

    /// Returns the log on a follower that copied its gaps, and whose own cleaner has this checkpoint.
    pub(crate) fn as_follower(&self, cleaned: Option<i64>) -> Self {
        let mut follower = self.clone();
        follower.checkpoints[3] = cleaned;
        follower
    }

    pub(crate) fn is_compacted(&self) -> bool {
        self.checkpoints[3].is_some()
    }

    /// Checks whether Kafka's startup scans this segment of `files`, and rebuilds its indexes.
    pub(crate) fn is_recovered(&self, files: &Files, segment: i64) -> bool {
        let mut later = log::of_kind(files, "log").into_iter();
        let next = later.find(|(base, _)| *base > segment).map(|(base, _)| base);
        let is_flushed = self.is_clean || next.is_some_and(|base| Some(base) <= self.checkpoints[0]);
        !is_flushed || !files.contains_key(&log::name(segment, "index"))
    }
}

pub(crate) fn corpus() -> &'static [Partition] {
    static CORPUS: OnceLock<Vec<Partition>> = OnceLock::new();
    CORPUS.get_or_init(|| ["3.9.1", "4.4.0"].into_iter().flat_map(partitions).collect())
}

fn partitions(version: &'static str) -> Vec<Partition> {
    let path = format!("{}/tests/golden/judged/{version}.tar.zst", env!("CARGO_MANIFEST_DIR"));
    let all = unpack(&std::fs::read(path).unwrap());
    let dir = |broker: u8, name: &str| {
        let mut files = below(&all, &format!("{broker}/{name}/"));
        files.remove("");
        files
    };
    let names = all.keys().filter_map(|path| path.strip_prefix("1/")?.strip_suffix('/'));
    let partition = |name: &str| {
        let (topic, number) = name.rsplit_once('-').unwrap();
        let checkpoints = CHECKPOINTS.map(|file| {
            let text = std::str::from_utf8(&all[&format!("1/{file}-offset-checkpoint")]).unwrap();
            let entry = format!("{topic} {number} ");
            text.lines().find_map(|line| line.strip_prefix(&entry)?.parse().ok())
        });
        let files = dir(1, name);
        let batches = log::read(&files).unwrap();
        let aborted = log::aborted(&batches);
        let is_visible = |batch: &&Batch| {
            batch.has_data() && aborted.get(&batch.base).is_none_or(|is_aborted| *is_aborted == Some(false))
        };
        let mut committed: Records = batches.iter().filter(is_visible).flat_map(Batch::records).collect();
        Partition {
            version,
            name: name.to_owned(),
            replica: dir(2, name),
            sibling: dir(1, &format!("{topic}-{}", u8::from(number == "0"))),
            is_clean: all.contains_key("1/.kafka_cleanshutdown"),
            committed: committed.split_off(&checkpoints[2].unwrap_or(0)),
            files,
            checkpoints,
            batches,
            aborted,
        }
    };
    names.map(partition).collect()
}
