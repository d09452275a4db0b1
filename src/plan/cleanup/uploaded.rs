//! Selects local segments that are in tiered storage. Deleting them loses nothing, and the log start offset stays.

use super::freeable::{freed, log_of};
use super::{CleanupPlan, DeletionCost, FreeableLog};
use crate::plan::retention::{LogFacts, RetentionLimits};

/// Returns the oldest segments that are in tiered storage, at most `max_segments` of them.
///
/// They count as past retention, because that is what lets a cleanup take them before any valid record.
pub(crate) fn uploaded_segments(
    facts: &LogFacts,
    limits: &RetentionLimits,
    max_segments: usize,
) -> Option<FreeableLog> {
    let until = limits.evidence.uploaded_until?;
    let until = until.min(facts.high_watermark.offset()?);
    let closed = facts.segments.iter().zip(facts.segments.iter().skip(1));
    let segments = closed
        .take_while(|(_, next)| next.base_offset <= until)
        .take(max_segments)
        .map(|(segment, next)| freed(segment, next.base_offset, true));
    log_of(facts, segments.collect())
}

impl CleanupPlan {
    /// Returns the cost of the segments of log `index` that are marked as past retention.
    pub(crate) fn harmless_cost(&self, index: usize) -> DeletionCost {
        if self.uploaded.contains(&index) { DeletionCost::Uploaded } else { DeletionCost::PastRetention }
    }
}
