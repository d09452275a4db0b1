//! The results of a retention prediction: verdicts, reasons, margins, and their totals for a log, a topic or a host.

use std::ops::AddAssign;

use serde::{Deserialize, Serialize};

use crate::terms::{Offset, Timestamp};

/// What the next retention pass does with a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum RetentionVerdict {
    /// The next retention check deletes the segment.
    Delete,
    /// The segment is kept, because no rule selects it yet.
    Keep,
    /// A rule selects the segment, but its deletion or compaction is blocked.
    Held,
    /// The cleaner's next run on the log compacts the segment.
    Compact,
    /// The file is stale. Kafka removes it at startup or on a timer.
    Leftover,
}

/// The reason for a verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum RetentionReason {
    /// The segment is below the log start offset.
    LogStart,
    /// The size limit, `retention.bytes`.
    Size,
    /// The age limit, `retention.ms`.
    Time,
    /// The segment is the active one.
    Active,
    /// The segment extends past the high watermark, or the high watermark is unknown.
    HighWatermark,
    /// This segment, or an older one that is kept, has a timestamp in the future.
    FutureTimestamp,
    /// An older segment is kept, and Kafka deletes only from the start of a log.
    OlderSegment,
    /// The cleanup policy does not include `delete`.
    Policy,
    /// Neither a time nor a size limit is set.
    Unlimited,
    /// It may not have been copied to the remote store.
    NotUploaded,
    /// Its policy has `compact`, and the broker has no cleaner.
    CleanerOff,
    /// The policy has `compact`, and the cleaner marked the log as uncleanable after an error. This lasts until a
    /// restart.
    CleanerGaveUp,
    /// It is dirty: not compacted since it was written.
    DirtyRatio,
    /// It is compacted already.
    Compacted,
    /// The segment is younger than `min.compaction.lag.ms`.
    CompactionLag,
    /// An open transaction blocks its compaction.
    OpenTransaction,
    /// Its file is `.deleted`.
    Deleted,
    /// Its file is from an interrupted compaction.
    Cleaned,
    /// Its file replaces other segments at the next startup.
    Swap,
    /// The topic's retention settings are unknown.
    RetentionUnknown,
}

/// The verdict on one segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SegmentRetention {
    pub verdict: RetentionVerdict,
    /// The rule that decides.
    pub reason: RetentionReason,
    /// A second rule that would also delete it.
    pub also: Option<RetentionReason>,
    /// The ms by which it is past `retention.ms`, negative if it is not yet. `None` without a time limit.
    pub over_ms: Option<i64>,
    /// The bytes by which the log exceeds the size at which this segment is deleted. If negative, that many bytes must
    /// still be appended. `None` without a size limit.
    pub over_bytes: Option<i64>,
    /// When the segment passes the time limit. The next pass after that deletes it.
    pub changes_at: Option<Timestamp>,
    /// The base offset of the older segment that blocks its deletion.
    pub held_by: Option<Offset>,
}

/// The verdicts on one log.
#[derive(Debug, Clone, PartialEq)]
pub struct LogRetention {
    /// One for each segment, in their order.
    pub segments: Vec<SegmentRetention>,
    /// Log start offset once the pass is done.
    pub log_start_offset: Offset,
    /// The base offset of the new empty segment, if all segments are deleted.
    pub rolls_at: Option<Offset>,
    /// The latest record timestamp at which an append rolls the active segment, if known.
    pub active_rolls_at: Option<Timestamp>,
    /// The earliest such timestamp. Each segment rolls earlier by a random part of `segment.jitter.ms`.
    pub active_rolls_from: Option<Timestamp>,
    /// How far it is compacted; `None` if its policy does not compact.
    pub dirty: Option<DirtyPart>,
    pub totals: RetentionTotals,
}

impl LogRetention {
    /// Returns how many of the oldest segments are deleted.
    pub(crate) fn deleted_count(&self) -> usize {
        usize::try_from(self.totals.delete.segments).unwrap_or(usize::MAX)
    }
}

/// The compaction state of a log.
#[derive(Debug, Clone, Copy, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct DirtyPart {
    /// Bytes of the segments before the first dirty offset.
    pub clean_bytes: u64,
    /// The dirty bytes that the next run would compact.
    pub dirty_bytes: u64,
    /// The first offset that has not been compacted.
    pub first_dirty: Offset,
    /// The first offset that the cleaner must not compact.
    pub first_uncleanable: Offset,
    /// What keeps the cleaner from going further.
    pub limited_by: RetentionReason,
    /// The dirty share of the clean and dirty bytes, from 0 to 1.
    pub ratio: f64,
    /// Whether the log is eligible for compaction, by `min.cleanable.dirty.ratio` or `max.compaction.lag.ms`.
    pub is_due: bool,
    /// The number of offsets in the dirty segments, an upper bound on their keys.
    pub dirty_offsets: u64,
    /// Whether a dirty segment spans more offsets than the cleaner's map holds keys, so that a run may stop inside it.
    pub is_dense: bool,
    /// Whether the cleaner updated its checkpoint long after this log was due without advancing the log. That suggests
    /// that it has marked the log as uncleanable.
    pub is_passed_over: bool,
}

/// A number of segments and their disk usage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct SegmentAmount {
    pub segments: u64,
    /// Bytes on the volume of all their files.
    pub bytes: u64,
}

impl SegmentAmount {
    pub(super) fn add(&mut self, bytes: u64) {
        self.segments += 1;
        self.bytes = self.bytes.saturating_add(bytes);
    }
}

impl AddAssign for SegmentAmount {
    fn add_assign(&mut self, other: Self) {
        self.segments += other.segments;
        self.bytes = self.bytes.saturating_add(other.bytes);
    }
}

/// The segments of one or more logs, totaled by verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RetentionTotals {
    /// All segments, whatever their verdict.
    pub all: SegmentAmount,
    /// What the next pass deletes.
    pub delete: SegmentAmount,
    /// The segments that expire within the following 24 hours if nothing is appended.
    pub next_day: SegmentAmount,
    /// The segments whose deletion or compaction is blocked.
    pub held: SegmentAmount,
    pub keep: SegmentAmount,
    /// The segments that the cleaner compacts next.
    pub compact: SegmentAmount,
}

impl RetentionTotals {
    pub(super) fn add(&mut self, verdict: RetentionVerdict, bytes: u64) {
        self.all.add(bytes);
        match verdict {
            RetentionVerdict::Delete => self.delete.add(bytes),
            RetentionVerdict::Held => self.held.add(bytes),
            RetentionVerdict::Compact => self.compact.add(bytes),
            RetentionVerdict::Keep | RetentionVerdict::Leftover => self.keep.add(bytes),
        }
    }
}

impl AddAssign for RetentionTotals {
    fn add_assign(&mut self, other: Self) {
        self.all += other.all;
        self.delete += other.delete;
        self.next_day += other.next_day;
        self.held += other.held;
        self.keep += other.keep;
        self.compact += other.compact;
    }
}
