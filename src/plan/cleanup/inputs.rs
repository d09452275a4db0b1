//! The inputs of a cleanup: the request, the stale files and the deletable segments.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use crate::log::UsageKind;
use crate::terms::{Offset, Timestamp, TopicPartition};

/// The goal of a cleanup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CleanupGoal {
    /// Delete all files that are confirmed to be stale.
    Leftovers,
    /// Delete all directories that the metadata confirms to be stray.
    Strays,
    /// Delete the segments that the next retention pass would delete.
    PastRetention,
    /// Free at least this many more bytes, least risky first.
    Free(u64),
}

/// Whether files are confirmed to be stale.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StaleProof {
    /// The files are confirmed to be stale.
    Proved,
    /// The files could not be confirmed, for this reason.
    Missing(String),
}

/// Stale files that Kafka would remove at startup or on a timer, or a stray directory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StaleFiles {
    pub log_dir: PathBuf,
    pub dir_name: String,
    /// The file names. If the whole directory is deleted, all of its files are listed.
    pub files: Vec<String>,
    pub kind: UsageKind,
    pub removes_dir: bool,
    /// Bytes on the volume.
    pub allocated: u64,
    /// Bytes of the `.log` files among them.
    pub log_bytes: u64,
    /// Whether the files are confirmed to be stale.
    pub proof: StaleProof,
}

/// A segment that a cleanup may delete.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FreeableSegment {
    pub base_offset: Offset,
    /// The offset after its last batch.
    pub next_offset: Offset,
    /// Bytes of its `.log`.
    pub bytes: u64,
    /// The disk space that all of its files occupy, in bytes.
    pub freed: u64,
    /// Its largest timestamp, as retention sees it.
    pub largest_timestamp: Timestamp,
    /// Whether retention deletes it at the next pass.
    pub past_retention: bool,
}

/// A log whose oldest segments a cleanup may delete.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FreeableLog {
    pub log_dir: PathBuf,
    pub dir_name: String,
    pub topic_partition: TopicPartition,
    /// The current log start offset.
    pub log_start_offset: Offset,
    /// The log end offset, if it is known without a scan.
    pub log_end_offset: Option<Offset>,
    /// The deletable segments, oldest first. If the active one is among them, an empty segment takes its place.
    pub segments: Vec<FreeableSegment>,
    pub mirrors: Vec<MirrorCopy>,
    /// One message for each reason why the state of other mirrors is unknown.
    pub unknown_mirrors: Vec<String>,
    /// How many of its oldest segments are past retention only by settings or a clock that may be wrong.
    pub presumed_past: usize,
}

/// How far a mirror has copied a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MirrorCopy {
    /// The cluster that the topic is copied to.
    pub mirror: String,
    /// The last offset that is known to be copied, if any.
    pub copied: Option<Offset>,
    /// The timestamp of the mirror's newest offset sync.
    pub last_sync: Option<Timestamp>,
}

impl MirrorCopy {
    /// Returns how many offsets from `start` to `end` (exclusive) the mirror is not known to have copied.
    pub(crate) fn uncopied(&self, start: Offset, end: Offset) -> u64 {
        let first = self.copied.map_or(start, |copied| copied.plus(1).max(start));
        u64::try_from(end.0.saturating_sub(first.0)).unwrap_or(0)
    }
}

impl FreeableLog {
    /// Sets the mirrors, and the reasons why others are `unknown`. Deleting a segment that a mirror may not have copied
    /// counts as data loss, even if the segment is past retention.
    #[must_use]
    pub(crate) fn mirrored_by(mut self, mirrors: Vec<MirrorCopy>, unknown: Vec<String>) -> Self {
        let start = self.log_start_offset;
        for segment in &mut self.segments {
            let base = segment.base_offset.max(start);
            let lacks = |mirror: &MirrorCopy| mirror.uncopied(base, segment.next_offset) > 0;
            segment.past_retention &= unknown.is_empty() && !mirrors.iter().any(lacks);
        }
        self.mirrors = mirrors;
        self.unknown_mirrors = unknown;
        self
    }
}
