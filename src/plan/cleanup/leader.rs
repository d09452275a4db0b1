//! Compares a replica with its leader's copy, to find the segments that the leader has deleted.

use super::freeable::{freed, log_of};
use super::{FreeableLog, FreeableSegment};
use crate::log::catch_up::LeaderLog;
use crate::plan::retention::{LogFacts, RetentionLimits, is_internal};
use crate::terms::Offset;

/// What the leader of a partition reports about its log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LeaderCopy {
    pub(crate) leader: i32,
    /// The log start offset. Every follower adopts it.
    pub(crate) log_start: Offset,
    /// The first offset on the leader's own disk, from which an empty follower fetches.
    pub(crate) local_start: Offset,
    pub(crate) log_end: Offset,
    pub(crate) bytes: u64,
    /// Whether `bytes` includes segments below the start, so that the catch-up is only an upper bound. The number of
    /// records gives no better estimate, because the remaining ones can be far larger than the deleted ones.
    pub(crate) counts_deleted: bool,
}

impl LeaderCopy {
    /// Returns the log on the leader's own disk.
    pub(crate) fn log(&self) -> LeaderLog {
        LeaderLog { start: self.local_start, end: self.log_end, bytes: self.bytes }
    }

    /// Returns `known` with the segments that the leader has deleted marked as given up, or `None` if that adds none.
    pub(crate) fn deleted_segments(
        &self,
        (facts, limits): (&LogFacts, &RetentionLimits),
        known: Option<&FreeableLog>,
    ) -> Option<FreeableLog> {
        let topic = &facts.topic_partition.topic;
        let is_kept = is_internal(topic) || topic.starts_with("__");
        if is_kept || limits.policy.compacts() || limits.may_be_tiered() {
            return None;
        }
        let closed = facts.segments.iter().zip(facts.segments.iter().skip(1));
        let deleted = closed.take_while(|(_, next)| next.base_offset <= self.log_start);
        let mut segments: Vec<_> = deleted.map(|(segment, next)| freed(segment, next.base_offset, true)).collect();
        let before = known.map_or(&[][..], |log| &log.segments);
        let active = before.get(segments.len()).filter(|segment| segment.next_offset <= self.log_start);
        segments.extend(active.map(|segment| FreeableSegment { past_retention: true, ..*segment }));
        if segments.len() <= before.iter().take_while(|segment| segment.past_retention).count() {
            return None;
        }
        let count = segments.len();
        segments.extend(before.iter().skip(count));
        match known {
            // No mirror can still copy what the leader has deleted.
            Some(known) => Some(FreeableLog { segments, ..known.clone() }),
            None => log_of(facts, segments),
        }
    }
}
