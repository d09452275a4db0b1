//! Holds the segments and retention settings that the Segments pane has read, and the keys that identify its rows
//! across reads. The pane lists topics or partitions, and the segments of the partition that is open.

use std::path::PathBuf;
use std::sync::Arc;

use crate::metadata::SettingsTable;
use crate::plan::retention::{FactSources, HostRetention, LogRetention, RetainedLog, StaleSegmentKind, TopicRetention};
use crate::terms::{Offset, Timestamp};

/// The partitions and their retention settings, as they were read at one moment.
#[derive(Debug, Clone, PartialEq)]
pub struct RetentionFacts {
    pub host: HostRetention,
    pub settings_source: String,
    pub settings: Arc<SettingsTable>,
    /// The source and the age of each kind of fact.
    pub sources: FactSources,
    /// The findings of the read, one sentence each.
    pub warnings: Vec<String>,
    pub read_at: Timestamp,
}

/// Identifies a partition by its log dir and the name of its own dir.
pub(crate) type PartitionDirKey = (PathBuf, String);

/// The quantity that the width of a segment in a partition's bar follows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum MapScale {
    #[default]
    Bytes,
    Time,
}

/// A row of the list of topics or partitions by its index, which is valid only until the next read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RetentionRow {
    /// A topic, by its index in `HostRetentionVerdicts::topics`.
    Topic(usize),
    /// A partition, by its index in `HostRetentionVerdicts::logs`.
    Partition(usize),
}

/// Identifies a row of the list of topics or partitions, whatever the order of the rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RetentionRowKey {
    Topic(String),
    Partition(PartitionDirKey),
}

/// What retention does with the partitions of the host under one set of retention settings.
#[derive(Debug, Clone, Default)]
pub(crate) struct HostRetentionVerdicts {
    /// What happens to each segment of each partition, in the order of `RetentionFacts::host`.
    pub logs: Vec<LogRetention>,
    /// The sums by topic, largest topic first.
    pub topics: Vec<TopicRetention>,
}

/// Identifies a row in the table of a partition's segments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SegmentKey {
    Segment(Offset),
    StaleFile(Option<Offset>, StaleSegmentKind),
}

/// Returns the keys of a partition's rows: its segments, then its stale files.
pub(crate) fn segment_keys(log: &RetainedLog) -> impl Iterator<Item = SegmentKey> + '_ {
    let segments = log.facts.segments.iter();
    let stale_files = log.facts.leftovers.iter();
    segments
        .map(|segment| SegmentKey::Segment(segment.base_offset))
        .chain(stale_files.map(|file| SegmentKey::StaleFile(file.base_offset, file.kind)))
}

pub(crate) fn partition_dir_key(log: &RetainedLog) -> PartitionDirKey {
    (log.facts.log_dir.clone(), log.facts.dir_name.clone())
}

pub(crate) fn find_by_dir_key<'a>(
    facts: &'a RetentionFacts,
    (log_dir, dir_name): &PartitionDirKey,
) -> Option<(usize, &'a RetainedLog)> {
    let mut logs = facts.host.logs.iter().enumerate();
    logs.find(|(_, log)| log.facts.dir_name == *dir_name && log.facts.log_dir == *log_dir)
}
