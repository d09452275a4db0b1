//! The result types of a retention prediction: verdicts, reasons and margins.

use serde::{Deserialize, Serialize};

use super::compaction::DirtyPart;
use super::totals::RetentionTotals;
use crate::terms::{Offset, Timestamp};

/// What the next retention pass does with a segment. The JSON names are stable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RetentionVerdict {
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

/// The reason for a verdict. The JSON names are stable.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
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
    /// What the next pass does with the segment.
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
    /// The totals by verdict.
    pub totals: RetentionTotals,
}

impl LogRetention {
    /// Returns how many of the oldest segments are deleted.
    pub(crate) fn deleted(&self) -> usize {
        usize::try_from(self.totals.delete.segments).unwrap_or(usize::MAX)
    }
}
