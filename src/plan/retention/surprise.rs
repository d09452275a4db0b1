//! Finds the cause when retention follows its rules but does not do what its settings suggest. For example, records
//! with old timestamps are deleted as soon as they arrive, and one future timestamp keeps all later segments.

use super::facts::{LogFacts, TimeSource};
use super::host::RetainedLog;
use super::limits::{PolicyEvidence, is_internal};
use super::verdict::{LogRetention, RetentionReason};
use crate::terms::{Offset, Timestamp};

/// A timestamp may be this much older than its write, in ms, because of batching, retries and replication.
const USUAL_DELAY_MS: i64 = 600_000;
/// A timestamp may be this many ms in the future. It is Kafka 4's default of `message.timestamp.after.max.ms`.
pub(crate) const USUAL_SKEW_MS: i64 = 3_600_000;
/// A running broker writes its high watermarks at least this often, in ms.
const CHECKPOINT_MS: i64 = 60_000;

/// The last write to a segment whose records had used up their retention when they arrived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LateWrite {
    /// The index of the segment.
    pub(crate) segment: usize,
    pub(crate) at: Timestamp,
}

impl LateWrite {
    /// Returns the most delayed write to `log`. `written` has the modification time of each segment.
    ///
    /// A file that changed after `broker_alive`, the last sign of the broker, was changed by a repair, not a producer.
    pub(crate) fn find(log: &RetainedLog, written: &[Timestamp], broker_alive: Timestamp) -> Option<Self> {
        let segments = &log.facts.segments;
        let limit = log.limits.retention_ms;
        let newest = segments.iter().rposition(|segment| segment.bytes > 0)?;
        let writes = segments.iter().zip(written).enumerate();
        let late = writes.filter_map(|(index, (segment, &at))| {
            let delay = at.0.saturating_sub(segment.largest_timestamp.0);
            // The newest segment is late if its records arrived with 90% of their retention used up. An older one
            // counts only if it had expired on arrival, because a refetched replica writes old segments late too.
            let max_usual_delay = if index == newest {
                (limit - limit / 10).max(USUAL_DELAY_MS)
            } else {
                limit.saturating_add(USUAL_DELAY_MS)
            };
            let is_late = delay > max_usual_delay
                && segment.bytes > 0
                && segment.time_source != TimeSource::FileTime
                && at.0 <= broker_alive.0.saturating_add(CHECKPOINT_MS);
            is_late.then_some((delay, Self { segment: index, at }))
        });
        late.max_by_key(|(delay, _)| *delay).map(|(_, write)| write)
    }
}

/// The cause of an unexpected verdict. A partition has at most one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Surprise {
    /// New records have old timestamps, so Kafka deletes them soon after they arrive.
    OldTimestamps(LateWrite),
    /// A segment with a future timestamp blocks the deletion of all later ones.
    FutureTimestamp {
        /// The index of the segment.
        segment: usize,
        /// The log start offset that unblocks them. `None` if `DeleteRecords` cannot help or would delete remote data.
        delete_before: Option<Offset>,
    },
    /// The records of a compacted partition are in the active segment, which the log cleaner never reads.
    ActiveSegment,
}

impl Surprise {
    /// Returns the cause, if there is one. `verdicts` must follow the partition's own limits.
    pub(crate) fn find(log: &RetainedLog, verdicts: &LogRetention, now: Timestamp) -> Option<Self> {
        if is_internal(&log.facts.topic_partition.topic) {
            return None;
        }
        old_timestamps(log, verdicts, now)
            .or_else(|| future_timestamp(log, verdicts, now))
            .or_else(|| active_segment(log, verdicts))
    }

    /// Returns its name in JSON.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::OldTimestamps(_) => "old_timestamps",
            Self::FutureTimestamp { .. } => "future_timestamp",
            Self::ActiveSegment => "active_segment",
        }
    }

    /// Returns its place in a list. Lost records come before a growing disk.
    pub(crate) fn rank(self) -> u8 {
        match self {
            Self::OldTimestamps(_) => 0,
            Self::FutureTimestamp { .. } => 1,
            Self::ActiveSegment => 2,
        }
    }
}

/// Reports a recent write whose segment the time limit deletes within a day, because its records arrived old.
fn old_timestamps(log: &RetainedLog, verdicts: &LogRetention, now: Timestamp) -> Option<Surprise> {
    let write = log.limits.evidence.late_write?;
    let segment = verdicts.segments.get(write.segment)?;
    let deleted_by_tomorrow = verdicts.totals.delete.segments + verdicts.totals.next_day.segments;
    // `over_bytes` is negative until the size limit deletes the segment, and `None` without such a limit.
    let is_by_time_alone =
        segment.reason != RetentionReason::LogStart && segment.over_bytes.is_none_or(|over| over < 0);
    let age = now.0.saturating_sub(write.at.0);
    let is_new = (-CHECKPOINT_MS..log.limits.retention_ms).contains(&age);
    // A tiered segment only leaves the local disk.
    let is_lost = (write.segment as u64) < deleted_by_tomorrow && !log.limits.tiered;
    (is_lost && is_by_time_alone && is_new).then_some(Surprise::OldTimestamps(write))
}

fn future_timestamp(log: &RetainedLog, verdicts: &LogRetention, now: Timestamp) -> Option<Surprise> {
    let facts = &log.facts;
    let first_kept = verdicts.deleted_count();
    let timestamp = facts.segments.get(first_kept)?.largest_timestamp.0;
    if verdicts.segments.get(first_kept)?.reason != RetentionReason::FutureTimestamp
        || timestamp.saturating_sub(now.0) <= USUAL_SKEW_MS
    {
        return None;
    }
    // `DeleteRecords` would delete the remote segments of a tiered topic too.
    let delete_before = if log.limits.may_be_tiered() { None } else { end_of_deletion(facts, verdicts, now) };
    Some(Surprise::FutureTimestamp { segment: first_kept, delete_before })
}

/// Returns the offset up to which `DeleteRecords` must delete to unblock retention. The *obstacle* is the first kept
/// segment, which has a future timestamp, and any later such segments that expired ones follow. The offset includes
/// those expired segments, because retention would delete them at once, but no segment with a valid, unexpired
/// timestamp. Returns `None` if the obstacle is the active segment, or ends above the high watermark.
fn end_of_deletion(facts: &LogFacts, verdicts: &LogRetention, now: Timestamp) -> Option<Offset> {
    let first_kept = verdicts.deleted_count();
    let mut obstacle_end = facts.segments.get(first_kept + 1)?.base_offset;
    let mut end = obstacle_end;
    let mut follows_future = false;
    for (index, (segment, verdict)) in facts.segments.iter().zip(&verdicts.segments).enumerate().skip(first_kept) {
        let is_future = segment.largest_timestamp > now;
        if !is_future {
            if verdict.over_ms.is_none_or(|over| over <= 0) {
                break;
            }
            if follows_future {
                obstacle_end = segment.base_offset;
            }
            end = facts.next_offset(index).unwrap_or(segment.base_offset);
        }
        follows_future = is_future;
    }
    let high_watermark = facts.high_watermark.offset()?;
    (high_watermark >= obstacle_end).then_some(end.min(high_watermark))
}

/// Reports a compacted partition whose bytes are nearly all in the active segment, so that only a roll is missing.
fn active_segment(log: &RetainedLog, verdicts: &LogRetention) -> Option<Surprise> {
    let facts = &log.facts;
    let active = log.facts.segments.last()?;
    let offsets = facts.log_end_offset?.0.saturating_sub(active.base_offset.0);
    let has_nearly_all = facts.bytes() - active.bytes <= active.bytes / 10;
    let can_be_compacted = log.limits.gets_retention_pass()
        && log.limits.evidence.policy == PolicyEvidence::Known
        && facts.open_transaction.is_none()
        && verdicts.active_rolls_at.is_some();
    let is_kept = verdicts.segments.last()?.reason == RetentionReason::Active;
    // `dirty` is `None` unless the cleanup policy has `compact`.
    (verdicts.dirty.is_some() && offsets > 1 && has_nearly_all && can_be_compacted && is_kept)
        .then_some(Surprise::ActiveSegment)
}
