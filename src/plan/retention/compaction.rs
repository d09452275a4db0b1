//! Predicts which segments the log cleaner compacts next (`LogCleanerManager.grabFilthiestCompactedLog`,
//! `cleanableOffsets`).

use super::facts::LogFacts;
use super::limits::RetentionLimits;
use super::verdict::RetentionReason;
use crate::terms::{Offset, Timestamp};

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

/// How long a log may be due while others are compacted before it counts as passed over, in ms.
const PASSED_OVER_MS: i64 = 3_600_000;

/// The inputs of the compaction prediction for one log.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CompactionFacts<'a> {
    /// The log's segments and offsets.
    pub log: &'a LogFacts,
    /// The log's retention and compaction settings.
    pub limits: &'a RetentionLimits,
    pub now: Timestamp,
}

impl CompactionFacts<'_> {
    /// Returns how far the log is compacted; `None` if it has no segment.
    pub(crate) fn dirty_part(&self) -> Option<DirtyPart> {
        let segments = &self.log.segments;
        let active = segments.last()?;
        let start = self.log.log_start_offset;
        // Kafka resets a checkpoint that is before the log start offset or after the active segment's base offset.
        let first_dirty = match self.log.cleaner_offset {
            Some(offset) if offset >= start && offset <= active.base_offset => offset,
            _ => start,
        };
        let (first_uncleanable, limited_by) = self.first_uncleanable(first_dirty);
        // Kafka compacts whole segments, so round an offset down to its segment's base offset.
        let floor = |offset: Offset| {
            let mut bases = segments.iter().rev().map(|segment| segment.base_offset);
            bases.find(|base| *base <= offset).unwrap_or(offset)
        };
        let limit_base = floor(first_uncleanable.min(active.base_offset));
        let from = floor(first_dirty.min(limit_base));
        let sum = |is_in: &dyn Fn(Offset) -> bool| -> u64 {
            segments.iter().filter(|segment| is_in(segment.base_offset)).map(|segment| segment.bytes).sum()
        };
        let clean_bytes = sum(&|base| base < first_dirty);
        let dirty_bytes = sum(&|base| base >= from && base < limit_base);
        let ratio = ratio(dirty_bytes, clean_bytes.saturating_add(dirty_bytes));
        let overdue = dirty_bytes > 0 && self.is_overdue(first_dirty, limit_base);
        let is_dirty = ratio > self.limits.min_cleanable_dirty_ratio;
        let is_due = is_dirty || overdue;
        let spans = self.spans(from, limit_base);
        let map = u64::try_from(self.limits.cleaner_map_keys).unwrap_or(0);
        Some(DirtyPart {
            dirty_offsets: spans.iter().sum(),
            is_dense: map > 0 && spans.iter().any(|span| *span > map),
            is_passed_over: is_dirty && self.is_passed_over(from, limit_base),
            clean_bytes,
            dirty_bytes,
            first_dirty,
            first_uncleanable: limit_base,
            limited_by,
            ratio,
            is_due,
        })
    }

    /// Returns how many offsets each dirty segment spans.
    fn spans(&self, from: Offset, limit: Offset) -> Vec<u64> {
        let segments = self.log.segments.iter().enumerate();
        segments
            .filter(|(_, segment)| segment.base_offset >= from && segment.base_offset < limit)
            .filter_map(|(index, segment)| {
                let next = self.log.next_offset(index)?;
                u64::try_from(next.0.saturating_sub(segment.base_offset.0)).ok()
            })
            .collect()
    }

    /// Returns whether the cleaner wrote the dir's checkpoint long after this log became due.
    fn is_passed_over(&self, from: Offset, limit: Offset) -> bool {
        let segments = self.log.segments.iter();
        let dirty = segments.filter(|segment| segment.base_offset >= from && segment.base_offset < limit);
        let newest = dirty.map(|segment| segment.largest_timestamp).max();
        // The last dirty segment was closed when the active one began, and could be compacted after the lag.
        let lag = self.limits.min_compaction_lag_ms;
        let due = newest.max(self.log.active_since);
        let due = due.map(|at| Timestamp(at.0.saturating_add(lag)));
        due.zip(self.log.cleaner_written_at)
            .is_some_and(|(due, written)| written.0.saturating_sub(due.0) > PASSED_OVER_MS)
    }

    /// Returns the first offset that may not be compacted, and what decides it.
    fn first_uncleanable(&self, first_dirty: Offset) -> (Offset, RetentionReason) {
        let segments = &self.log.segments;
        let active = segments.last().map_or(first_dirty, |active| active.base_offset);
        let mut limit = (active, RetentionReason::Active);
        let mut lower = |offset: Offset, reason| {
            if offset < limit.0 {
                limit = (offset, reason);
            }
        };
        // The last stable offset is the high watermark where no transaction is open.
        if let Some(high_watermark) = self.log.high_watermark.offset() {
            lower(high_watermark, RetentionReason::HighWatermark);
        }
        if let Some(open) = self.log.open_transaction {
            lower(open.first_offset, RetentionReason::OpenTransaction);
        }
        let lag = i128::from(self.limits.min_compaction_lag_ms);
        if lag > 0 {
            let too_young = segments
                .iter()
                .filter(|segment| segment.base_offset >= first_dirty)
                .find(|segment| i128::from(segment.largest_timestamp.0) > i128::from(self.now.0) - lag);
            if let Some(segment) = too_young {
                lower(segment.base_offset, RetentionReason::CompactionLag);
            }
        }
        limit
    }

    /// Returns whether a dirty record is older than `max.compaction.lag.ms`, judging by segment timestamps.
    fn is_overdue(&self, first_dirty: Offset, limit: Offset) -> bool {
        let lag = self.limits.max_compaction_lag_ms;
        let oldest = self
            .log
            .segments
            .iter()
            .filter(|segment| segment.base_offset >= first_dirty && segment.base_offset < limit)
            .map(|segment| segment.largest_timestamp.0)
            .filter(|timestamp| *timestamp > 0)
            .min();
        oldest.is_some_and(|oldest| i128::from(self.now.0) - i128::from(oldest) > i128::from(lag))
    }
}

/// Returns `part` of `whole`, from 0 to 1.
fn ratio(part: u64, whole: u64) -> f64 {
    if whole == 0 {
        return 0.0;
    }
    #[expect(clippy::cast_precision_loss, reason = "Kafka divides as doubles too")]
    let ratio = part as f64 / whole as f64;
    ratio
}
