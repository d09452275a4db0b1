//! The facts that retention depends on: the state of a log on disk, and the origin and age of the other facts.
//!
//! The engine reads them, and `plan_retention` predicts from them which segments Kafka deletes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use super::verdict::RetentionReason;
use crate::log::Finding;
use crate::terms::{Offset, ProducerId, Timestamp, TopicPartition};

/// The source of a segment's largest timestamp.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum TimeSource {
    /// The last entry of its time index, which Kafka trusts.
    TimeIndex,
    /// Its batch headers, which Kafka scans at startup or still has in memory from writing them.
    Batches,
    /// No record has one: the modification time of its `.log`.
    FileTime,
}

/// The size and age of one segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SegmentFacts {
    pub base_offset: Offset,
    /// Bytes of its `.log`, as retention counts them.
    pub bytes: u64,
    /// Bytes that its `.log` takes on the volume.
    pub allocated: u64,
    /// The disk space of all its files, which its deletion frees.
    pub freed: u64,
    /// The timestamp that time-based retention uses.
    pub largest_timestamp: Timestamp,
    pub time_source: TimeSource,
}

impl SegmentFacts {
    pub(crate) fn find(segments: &[Self], base_offset: Offset) -> Option<&Self> {
        segments.get(segments.binary_search_by_key(&base_offset, |segment| segment.base_offset).ok()?)
    }
}

/// The high watermark that the next retention pass will see, by source.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum HighWatermark {
    /// This broker is the only in-sync replica, and that is enough. Once it leads, the high watermark is the log end
    /// offset.
    SoleInSync(Offset),
    /// The leader in the running cluster reported it. It is capped at the local log end offset.
    Reported(Offset),
    /// The dir's checkpoint, between log start and log end.
    Checkpoint(Offset),
    /// No source has it.
    Unknown,
}

impl HighWatermark {
    /// Returns the offset, exclusive; `None` if it is not known.
    pub fn offset(self) -> Option<Offset> {
        match self {
            Self::SoleInSync(offset) | Self::Reported(offset) | Self::Checkpoint(offset) => Some(offset),
            Self::Unknown => None,
        }
    }
}

/// Whether a log is the current replica or a future one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum LogRole {
    /// The log that serves the partition.
    #[default]
    Current,
    /// A `-future` log, which replaces the current one once it has caught up in its new log dir.
    Future,
}

/// A transaction that has no marker yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OpenTransaction {
    pub producer_id: ProducerId,
    /// Its first offset. Later records are not compacted and not visible to `read_committed` consumers.
    pub first_offset: Offset,
    /// The producer's last timestamp.
    pub timestamp: Timestamp,
}

impl OpenTransaction {
    /// The default of `transaction.max.timeout.ms`, after which Kafka aborts a transaction at the latest.
    pub(crate) const DEFAULT_MAX_TIMEOUT_MS: i64 = 900_000;
}

/// The kind of a stale segment file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum StaleSegmentKind {
    /// `.log.deleted`, which Kafka unlinks after `file.delete.delay.ms` or at the next startup.
    Deleted,
    /// `.log.cleaned`, from a running or interrupted compaction or split.
    Cleaned,
    /// `.log.swap`, the result of a compaction or split. At startup it replaces the original segments.
    Swap,
}

impl StaleSegmentKind {
    pub(crate) fn reason(self) -> RetentionReason {
        match self {
            Self::Deleted => RetentionReason::Deleted,
            Self::Cleaned => RetentionReason::Cleaned,
            Self::Swap => RetentionReason::Swap,
        }
    }
}

/// A stale `.log` file that is not part of the log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StaleSegment {
    /// Its base offset, if its name has one.
    pub base_offset: Option<Offset>,
    pub kind: StaleSegmentKind,
    pub bytes: u64,
    /// Bytes that it takes on the volume.
    pub allocated: u64,
    /// When it was renamed, by the change time of its inode.
    pub changed_at: Timestamp,
}

/// The on-disk state of one log.
#[derive(Debug, Clone, PartialEq)]
pub struct LogFacts {
    pub log_dir: PathBuf,
    pub dir_name: String,
    pub topic_partition: TopicPartition,
    pub role: LogRole,
    /// Its segments by base offset; the last one is active.
    pub segments: Vec<SegmentFacts>,
    /// The checkpointed log start, at least the first base offset.
    pub log_start_offset: Offset,
    /// The log end offset, or `None` if it cannot be read.
    pub log_end_offset: Option<Offset>,
    pub high_watermark: HighWatermark,
    /// The timestamp of the active segment's first batch, from which `segment.ms` is measured.
    pub active_since: Option<Timestamp>,
    /// The first offset that the cleaner has not compacted; `None` where its checkpoint has no entry.
    pub cleaner_offset: Option<Offset>,
    /// When the cleaner last wrote the dir's checkpoint, for any log. `None` if there is no checkpoint.
    pub cleaner_written_at: Option<Timestamp>,
    pub open_transaction: Option<OpenTransaction>,
    /// The offset from which Kafka rescans the log at startup, if the shutdown was unclean.
    pub recovered_from: Option<Offset>,
    /// The stale segment files in the directory.
    pub leftovers: Vec<StaleSegment>,
    pub findings: Vec<Finding>,
}

impl LogFacts {
    /// Returns the bytes of all its `.log` files, as `retention.bytes` counts them.
    pub fn bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.bytes).sum()
    }

    /// Returns the offset after segment `index`. For the last segment this is the log end offset, which may be unknown.
    pub fn next_offset(&self, index: usize) -> Option<Offset> {
        match self.segments.get(index + 1) {
            Some(next) => Some(next.base_offset),
            None => self.log_end_offset,
        }
    }
}

/// Where high watermarks, log starts and settings are from.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FactSources {
    /// When the brokers were queried. `None` if they were not, or did not respond.
    pub asked: Option<Timestamp>,
    /// The reason why they did not respond.
    pub silence: Option<String>,
    /// The partitions whose log start offset this host's broker reported.
    pub log_starts: BTreeSet<TopicPartition>,
    /// The topics whose settings the broker reported.
    pub settings: BTreeSet<String>,
    /// When the broker last wrote the checkpoints of each log dir.
    pub checkpoints: BTreeMap<PathBuf, CheckpointTimes>,
    /// The timestamp of this host's newest metadata record, if it has metadata.
    pub metadata: Option<Timestamp>,
    /// Whether `metadata` is the time at which ZooKeeper was read instead.
    pub from_zookeeper: bool,
}

/// When a broker last wrote a dir's checkpoints; `None` for one that is not there.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CheckpointTimes {
    /// When `replication-offset-checkpoint` was last written.
    pub high_watermarks: Option<Timestamp>,
    /// When `log-start-offset-checkpoint` was last written.
    pub log_starts: Option<Timestamp>,
}
