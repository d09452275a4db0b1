//! Finds the segments of a log that a cleanup may delete, from its retention verdicts.

use super::{FreeableLog, FreeableSegment};
use crate::plan::retention::{
    LogFacts, LogRetention, LogRole, RetentionLimits, RetentionVerdict, SegmentFacts, is_internal,
};
use crate::terms::Offset;

/// Returns the segments that a cleanup may delete, oldest first.
///
/// Compacted, tiered, internal and future logs have none. The active segment and segments that extend past the high
/// watermark are excluded.
pub(crate) fn freeable(facts: &LogFacts, limits: &RetentionLimits, judged: &LogRetention) -> Option<FreeableLog> {
    if is_protected(facts, limits) {
        return None;
    }
    let high_watermark = facts.high_watermark.offset()?;
    let last = facts.segments.len().checked_sub(1)?;
    let mut segments = Vec::new();
    for (index, (segment, judged)) in facts.segments.iter().zip(&judged.segments).enumerate() {
        let Some(next_offset) = facts.next_offset(index) else {
            break;
        };
        if index == last || next_offset > high_watermark {
            break;
        }
        let past_retention = judged.verdict == RetentionVerdict::Delete;
        segments.push(freed(segment, next_offset, past_retention));
    }
    log_of(facts, segments)
}

/// Returns the segments that the next retention pass deletes. The active segment is excluded: the broker deletes it
/// after rolling it.
///
/// If the verdicts are not `certain` (what-if limits, or a clock that may be wrong), deleting the segments counts as
/// data loss.
pub(crate) fn past_retention(facts: &LogFacts, judged: &LogRetention, certain: bool) -> Option<FreeableLog> {
    let last = facts.segments.len().checked_sub(1)?;
    let expired = facts
        .segments
        .iter()
        .zip(&judged.segments)
        .take_while(|(_, judged)| judged.verdict == RetentionVerdict::Delete);
    let segments: Vec<FreeableSegment> = expired
        .take(last)
        .enumerate()
        .filter_map(|(index, (segment, _))| Some(freed(segment, facts.next_offset(index)?, certain)))
        .collect();
    log_of(facts, segments)
}

/// Checks whether no valid record of a log is given up for space.
pub(super) fn is_protected(facts: &LogFacts, limits: &RetentionLimits) -> bool {
    let topic = &facts.topic_partition.topic;
    facts.role != LogRole::Current
        || is_internal(topic)
        || topic.starts_with("__")
        || limits.policy.compacts()
        || limits.may_be_tiered()
}

pub(super) fn freed(segment: &SegmentFacts, next_offset: Offset, past_retention: bool) -> FreeableSegment {
    FreeableSegment {
        base_offset: segment.base_offset,
        next_offset,
        bytes: segment.bytes,
        freed: segment.freed,
        largest_timestamp: segment.largest_timestamp,
        past_retention,
    }
}

/// Wraps `segments` in a [`FreeableLog`], or returns `None` if there are none.
pub(super) fn log_of(facts: &LogFacts, segments: Vec<FreeableSegment>) -> Option<FreeableLog> {
    (!segments.is_empty()).then(|| FreeableLog {
        log_dir: facts.log_dir.clone(),
        dir_name: facts.dir_name.clone(),
        topic_partition: facts.topic_partition.clone(),
        log_start_offset: facts.log_start_offset,
        log_end_offset: facts.log_end_offset,
        segments,
        mirrors: Vec::new(),
        unknown_mirrors: Vec::new(),
        presumed_past: 0,
    })
}
