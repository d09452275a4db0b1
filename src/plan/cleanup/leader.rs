//! Compares a replica with its leader's copy: which segments the leader has deleted, and how much the replica will fetch.

use super::freeable::{freed, log_of};
use super::{FreeableLog, FreeableSegment};
use crate::plan::preflight::SegmentFacts;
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
    /// The size of its segments.
    pub(crate) bytes: u64,
    /// Whether `bytes` includes segments below the start, so that the catch-up is only an upper bound. The number of
    /// records gives no better estimate, because the remaining ones can be far larger than the deleted ones.
    pub(crate) counts_deleted: bool,
}

impl LeaderCopy {
    /// Estimates the bytes that a follower with `segments` writes until it has caught up. `flushed` is its recovery point.
    ///
    /// The segments below the leader's start are not subtracted: Kafka deletes them minutes after the follower has begun to
    /// fetch.
    pub(crate) fn catch_up(&self, segments: &[SegmentFacts], flushed: Offset) -> u64 {
        let has_records = segments.iter().any(|it| it.bytes > 0);
        if has_records && flushed >= self.log_end || self.local_start >= self.log_end {
            return 0;
        }
        let ends = segments.iter().skip(1).map(|it| it.base_offset);
        // The end of the active segment is not known without reading it, and is at least the recovery point.
        let last = segments.last().map(|it| flushed.max(it.base_offset.plus(1)));
        let shared = segments.iter().zip(ends.chain(last));
        let shared = shared.filter(|(_, end)| *end > self.local_start);
        self.bytes_from_start_of(segments).unwrap_or(self.bytes).saturating_sub(shared.map(|(it, _)| it.bytes).sum())
    }

    /// Estimates the leader's bytes from the first of `segments` on, if it has older ones. A follower never fetches those.
    ///
    /// The size of a record is the leader's average or the follower's, whichever is larger.
    fn bytes_from_start_of(&self, segments: &[SegmentFacts]) -> Option<u64> {
        let (active, closed) = segments.split_last()?;
        let start = segments.first()?.base_offset;
        if start <= self.local_start || start > self.log_end {
            return None;
        }
        let count = |from: Offset, to: Offset| u128::from(to.0.abs_diff(from.0));
        let scaled = |bytes: u64, offsets: u128| (u128::from(bytes) * count(start, self.log_end)).checked_div(offsets);
        let theirs = scaled(self.bytes, count(self.local_start, self.log_end));
        let ours = scaled(closed.iter().map(|it| it.bytes).sum(), count(start, active.base_offset));
        Some(u64::try_from(theirs.max(ours)?).ok()?.min(self.bytes))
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
        let before = known.map_or(&[][..], |it| &it.segments);
        let active = before.get(segments.len()).filter(|it| it.next_offset <= self.log_start);
        segments.extend(active.map(|it| FreeableSegment { past_retention: true, ..*it }));
        if segments.len() <= before.iter().take_while(|it| it.past_retention).count() {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_follower_fetches_what_the_leader_has_beyond_their_shared_segments() {
        // Three segments of 100 offsets and 1,000 bytes.
        let segments =
            [0, 100, 200].map(|base| SegmentFacts { base_offset: Offset(base), bytes: 1000, index: None, mtime_ns: 0 });
        let fetched = |segments: &[SegmentFacts], start: i64, end: i64| {
            let leader = LeaderCopy {
                leader: 2,
                log_start: Offset(start),
                local_start: Offset(start),
                log_end: Offset(end),
                bytes: (end - start).unsigned_abs() * 10,
                counts_deleted: false,
            };
            leader.catch_up(segments, Offset(300))
        };
        assert_eq!(fetched(&segments, 0, 300), 0);
        assert_eq!(fetched(&segments, 0, 500), 2000);
        assert_eq!(fetched(&segments, 200, 500), 2000);
        assert_eq!(fetched(&segments, 400, 500), 1000);
        assert_eq!(fetched(&[], 0, 300), 3000);
        // What a cleanup has deleted is not fetched again.
        assert_eq!(fetched(&segments[1..], 0, 500), 2000);
        assert_eq!(fetched(&segments[2..], 0, 500), 2000);
    }
}
