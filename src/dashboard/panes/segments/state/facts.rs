//! What the Segments pane has read about retention, and the keys that identify its rows across reads.
//!
//! The *host map* is the pane's list of topics or partitions. A *verdict* is what retention does with a segment.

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
    /// Every setting of every topic.
    pub settings: Arc<SettingsTable>,
    /// The source and the age of each kind of fact.
    pub sources: FactSources,
    /// The findings of the read, one sentence each.
    pub notes: Vec<String>,
    pub at: Timestamp,
}

/// Identifies a partition by its log dir and the name of its own dir.
pub(crate) type LogKey = (PathBuf, String);

/// The quantity that the width of a segment on the map follows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum MapScale {
    /// The size of the segment.
    #[default]
    Bytes,
    /// The time that the segment spans.
    Time,
}

/// A row of the host map by its index, which is valid only until the next read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum HostRow {
    /// A topic, by its index in [`Judged::topics`].
    Topic(usize),
    /// A partition, by its index in [`Judged::logs`].
    Log(usize),
}

/// Identifies a row of the host map, whatever the order of the rows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum HostKey {
    Topic(String),
    Log(LogKey),
}

/// What retention does with the partitions of the host under one set of retention settings.
#[derive(Debug, Clone, Default)]
pub(crate) struct Judged {
    /// The verdicts on each partition, in the order of the facts.
    pub logs: Vec<LogRetention>,
    /// The sums by topic, largest topic first.
    pub topics: Vec<TopicRetention>,
}

/// Identifies a row in the table of a partition's segments.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SegmentKey {
    /// A segment, by its base offset.
    Segment(Offset),
    /// A stale file of a former segment.
    Leftover(Option<Offset>, StaleSegmentKind),
}

/// Returns the keys of a partition's rows: its segments, then its stale files.
pub(crate) fn segment_keys(log: &RetainedLog) -> impl Iterator<Item = SegmentKey> + '_ {
    let segments = log.facts.segments.iter();
    let stale_files = log.facts.leftovers.iter();
    segments
        .map(|segment| SegmentKey::Segment(segment.base_offset))
        .chain(stale_files.map(|file| SegmentKey::Leftover(file.base_offset, file.kind)))
}

pub(crate) fn key(log: &RetainedLog) -> LogKey {
    (log.facts.log_dir.clone(), log.facts.dir_name.clone())
}

pub(crate) fn find<'a>(facts: &'a RetentionFacts, wanted: &LogKey) -> Option<(usize, &'a RetainedLog)> {
    let mut logs = facts.host.logs.iter().enumerate();
    logs.find(|(_, log)| log.facts.dir_name == wanted.1 && log.facts.log_dir == wanted.0)
}
