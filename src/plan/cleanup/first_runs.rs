//! Predicts which runs Kafka's log cleaner makes on a partition soon after a stopped broker starts.

use super::cleaner::{CleanerCopies, segment_bytes};
use crate::plan::retention::{CompactionFacts, DirtyPart, RetainedLog, RetentionReason};
use crate::plan::volumes::float;
use crate::terms::{Offset, Timestamp};

/// An active segment with this share of `segment.bytes` rolls at one of the next writes.
const FULL_SHARE: f64 = 0.99;

/// The runs that the cleaner of a stopped broker makes on one log: at the start, and after the first write.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FirstRuns<'a> {
    pub(crate) log: &'a RetainedLog,
    at_start: Option<DirtyPart>,
    /// It includes the active segment, which that write rolls.
    after_write: Option<DirtyPart>,
    /// Whether the active segment is older than `max.compaction.lag.ms`.
    is_overdue: bool,
}

impl<'a> FirstRuns<'a> {
    /// Returns `None` if the cleaner leaves `log` alone.
    pub(crate) fn of(log: &'a RetainedLog, now: Timestamp) -> Option<Self> {
        let limits = &log.limits;
        if !limits.cleaner_enabled || !limits.policy.compacts() {
            return None;
        }
        let part = CompactionFacts { log: &log.facts, limits, now }.dirty_part()?;
        let active = log.facts.segments.last()?;
        let age = |since: Timestamp| now.0.saturating_sub(since.0);
        let first_age = age(log.facts.active_since.unwrap_or(active.largest_timestamp));
        let is_full = float(active.bytes) >= FULL_SHARE * float(segment_bytes(log));
        let rolls = active.bytes > 0 && (is_full || first_age > limits.segment_ms - limits.max_jitter_ms());
        let is_cleanable = part.limited_by == RetentionReason::Active
            && log.facts.open_transaction.is_none()
            && age(active.largest_timestamp).max(0) >= limits.min_compaction_lag_ms;
        let rolled =
            DirtyPart { dirty_bytes: part.dirty_bytes + active.bytes, first_uncleanable: Offset(i64::MAX), ..part };
        let runs = Self {
            log,
            at_start: part.is_due.then_some(part),
            after_write: (rolls && is_cleanable).then_some(rolled),
            is_overdue: first_age > limits.max_compaction_lag_ms,
        };
        (part.is_due || runs.due_after_write(0).is_some()).then_some(runs)
    }

    /// Returns the run after the first write, if the run at the start has `kept` these bytes.
    fn due_after_write(&self, kept: u64) -> Option<DirtyPart> {
        let part = self.after_write?;
        let (clean, dirty) = match self.at_start {
            Some(first) => (kept, part.dirty_bytes - first.dirty_bytes),
            None => (part.clean_bytes, part.dirty_bytes),
        };
        let is_dirty = float(dirty) > self.log.limits.min_cleanable_dirty_ratio * float(clean + dirty);
        (self.is_overdue || is_dirty).then_some(part)
    }

    /// Returns the most that the runs may copy.
    pub(crate) fn most_copied(&self) -> u64 {
        self.at_start.iter().chain(&self.after_write).map(|part| part.clean_bytes + part.dirty_bytes).sum()
    }

    /// Returns the copies. `kept` returns the bytes that stay of a part.
    pub(crate) fn copies(&self, mut kept: impl FnMut(&DirtyPart) -> u64) -> CleanerCopies {
        let first = self.at_start.as_ref().map_or(0, &mut kept);
        match self.due_after_write(first) {
            Some(part) => CleanerCopies { before_roll: first, last: kept(&part) },
            None => CleanerCopies { before_roll: 0, last: first },
        }
    }
}
