//! Computes for every segment of a log its retention *verdict* and the reason: deleted, kept, compacted, or *held*,
//! which means that a limit selects the segment but something, such as the high watermark, blocks that.
//!
//! It simulates Kafka's retention pass, to find how many of the oldest segments each rule deletes. It also predicts
//! which segments the log cleaner compacts next (`LogCleanerManager.grabFilthiestCompactedLog`, `cleanableOffsets`).

use super::facts::{LogFacts, SegmentFacts};
use super::limits::RetentionLimits;
use super::surprise::USUAL_SKEW_MS;
use super::verdict::{DirtyPart, LogRetention, RetentionReason, RetentionTotals, RetentionVerdict, SegmentRetention};
use crate::plan::volumes::float;
use crate::terms::{Offset, Timestamp};

/// The horizon of the `next_day` total.
const DAY_MS: i64 = 86_400_000;

/// How long a log may be due while others are compacted before it counts as passed over, in ms.
const PASSED_OVER_MS: i64 = 3_600_000;

/// Evaluates every segment as the broker's retention pass would at `now`. A limit that is only assumed deletes nothing.
pub fn plan_retention(log: &LogFacts, limits: &RetentionLimits, now: Timestamp) -> LogRetention {
    let assumed = apply_limits(log, limits, now);
    if limits.evidence.are_limits_known() {
        return assumed;
    }
    hold_assumed_deletions(log, apply_limits(log, &limits.only_known(), now), &assumed)
}

fn apply_limits(log: &LogFacts, limits: &RetentionLimits, now: Timestamp) -> LogRetention {
    let dirty = limits.policy.compacts().then(|| CompactionFacts { log, limits, now }.dirty_part()).flatten();
    let pass = RetentionPass { log, limits, now, is_compacted_first: dirty.is_some_and(|dirty| dirty.is_due) };
    let deleted = pass.run();
    let excess = i128::from(log.bytes()) - i128::from(limits.retention_bytes);
    Evaluator { pass, deleted, dirty, blocker: None, last_to_expire: None, excess }.run()
}

/// Combines the verdicts under the known limits with those under the assumed ones. A segment that only an assumed limit
/// would delete is held.
fn hold_assumed_deletions(log: &LogFacts, mut known: LogRetention, assumed: &LogRetention) -> LogRetention {
    use RetentionReason::{RetentionUnknown, Size, Time, Unlimited};
    use RetentionVerdict::{Delete, Held, Keep};
    let mut totals = RetentionTotals { next_day: known.totals.next_day, ..RetentionTotals::default() };
    let pairs = known.segments.iter_mut().zip(&assumed.segments);
    for ((segment, assumed), facts) in pairs.zip(&log.segments) {
        let (verdict, reason, held_by) = match (segment.verdict, assumed.verdict, segment.reason) {
            (Delete | Held, ..) => (segment.verdict, segment.reason, segment.held_by),
            (_, Delete, _) => (Held, RetentionUnknown, None),
            (_, Held, _) => (Held, assumed.reason, assumed.held_by),
            (Keep, _, Time | Size | Unlimited) => (Keep, RetentionUnknown, None),
            (verdict, _, reason) => (verdict, reason, None),
        };
        *segment = SegmentRetention { verdict, reason, held_by, ..*segment };
        totals.add(verdict, facts.freed);
    }
    LogRetention { totals, ..known }
}

/// Gives each segment of one log its verdict, oldest first. `deleted` says how many of them retention deletes.
struct Evaluator<'a> {
    pass: RetentionPass<'a>,
    deleted: DeletedCounts,
    dirty: Option<DirtyPart>,
    /// The index of the first segment that is kept, and the reason. It blocks the deletion of later ones.
    blocker: Option<(usize, RetentionReason)>,
    /// The largest timestamp among the kept segments so far, and the index of its segment.
    last_to_expire: Option<(Timestamp, usize)>,
    /// The size of the segments after the current one, minus `retention.bytes`. It is meaningless without a limit.
    excess: i128,
}

impl Evaluator<'_> {
    fn run(mut self) -> LogRetention {
        let RetentionPass { log, limits, now, .. } = self.pass;
        let count = self.deleted.count();
        let tomorrow = RetentionPass { now: Timestamp(now.0.saturating_add(DAY_MS)), ..self.pass };
        let count_tomorrow = tomorrow.run().count();
        let mut totals = RetentionTotals::default();
        let mut segments = Vec::with_capacity(log.segments.len());
        for (index, segment) in log.segments.iter().enumerate() {
            self.excess -= i128::from(segment.bytes);
            let mut retention = self.evaluate_segment(index);
            if index >= count {
                self.last_to_expire = self.last_to_expire.max(Some((segment.largest_timestamp, index)));
                self.note_older_blocker(index, &mut retention);
            }
            totals.add(retention.verdict, segment.freed);
            if index >= count && index < count_tomorrow {
                totals.next_day.add(segment.freed);
            }
            segments.push(retention);
        }
        let rolls_at = log.active_since.map(|since| Timestamp(since.0.saturating_add(limits.segment_ms)));
        let deletes_all = count > 0 && count == log.segments.len();
        LogRetention {
            segments,
            log_start_offset: self.pass.log_start_after(count),
            rolls_at: if deletes_all { log.log_end_offset } else { None },
            active_rolls_at: rolls_at,
            active_rolls_from: rolls_at.map(|at| Timestamp(at.0.saturating_sub(limits.max_jitter_ms()))),
            dirty: self.dirty,
            totals,
        }
    }

    /// Sets `held_by` of a kept segment to the older one that will still block its deletion when it passes its limit.
    fn note_older_blocker(&self, index: usize, retention: &mut SegmentRetention) {
        use RetentionReason::{HighWatermark, NotUploaded, Size, Time};
        if retention.verdict != RetentionVerdict::Keep {
            return;
        }
        let older = match (retention.reason, self.blocker, self.last_to_expire) {
            (Time, _, Some((_, older))) if older < index => {
                retention.changes_at = self.changes_at(older, retention.verdict);
                older
            }
            (Time | Size, Some((older, HighWatermark | NotUploaded)), _) => older,
            _ => return,
        };
        retention.held_by = self.pass.log.segments.get(older).map(|segment| segment.base_offset);
    }

    fn evaluate_segment(&mut self, index: usize) -> SegmentRetention {
        let over_bytes = self.over_bytes();
        let (verdict, reason, held_by) = self.decide(index, over_bytes);
        let by_time = self.pass.is_expired(index);
        let by_size = over_bytes.is_some_and(|over| over >= 0);
        let also = match reason {
            RetentionReason::Size if by_time => Some(RetentionReason::Time),
            RetentionReason::Time if by_size && verdict == RetentionVerdict::Delete => Some(RetentionReason::Size),
            _ => None,
        };
        let changes_at = self.changes_at(index, verdict);
        SegmentRetention { verdict, reason, also, over_ms: self.over_ms(index), over_bytes, changes_at, held_by }
    }

    /// Returns a segment's verdict, its reason, and the older segment that blocks it. Call it in offset order: the
    /// first segment that stays becomes the `blocker` of all later ones.
    fn decide(&mut self, index: usize, over_bytes: Option<i64>) -> (RetentionVerdict, RetentionReason, Option<Offset>) {
        use RetentionVerdict::{Delete, Held, Keep};
        if let Some(reason) = self.deleted.reason(index) {
            return (Delete, reason, None);
        }
        let limits = self.pass.limits;
        // Only the log cleaner applies retention to a compacted log, and it is disabled or has given up on this one.
        if !limits.gets_retention_pass() {
            let reason =
                if limits.cleaner_enabled { RetentionReason::CleanerGaveUp } else { RetentionReason::CleanerOff };
            return (Held, reason, None);
        }
        let is_selected = self.is_selected(index, over_bytes);
        let is_future = self.is_future(index);
        let (verdict, reason) = match self.blocker {
            // Without a blocker, this is the oldest segment that stays, so the cause is in the segment itself.
            None if is_selected && !self.pass.is_committed(index) => (Held, RetentionReason::HighWatermark),
            None if is_selected && !self.pass.may_leave_local(index) => (Held, RetentionReason::NotUploaded),
            None if is_future => (Held, RetentionReason::FutureTimestamp),
            Some((_, RetentionReason::FutureTimestamp)) if is_selected => (Held, RetentionReason::FutureTimestamp),
            Some(_) if is_selected && !self.pass.is_committed(index) => (Held, RetentionReason::HighWatermark),
            Some((_, reason @ RetentionReason::NotUploaded)) if is_selected => (Held, reason),
            Some(_) if is_selected => (Held, RetentionReason::OlderSegment),
            _ => (Keep, self.keep_reason(index)),
        };
        let waits_for_older = verdict == Held && reason != RetentionReason::HighWatermark;
        let older = self.blocker.and_then(|(older, _)| self.pass.log.segments.get(older));
        let held_by = if waits_for_older { older.map(|segment| segment.base_offset) } else { None };
        self.blocker.get_or_insert((index, reason));
        if verdict == Keep
            && let Some((verdict, reason)) = self.cleaner_verdict(index)
        {
            return (verdict, reason, None);
        }
        (verdict, reason, held_by)
    }

    /// Returns whether a rule selects the segment for deletion, ignoring anything that blocks it.
    fn is_selected(&self, index: usize, over_bytes: Option<i64>) -> bool {
        let by_size = over_bytes.is_some_and(|over| over >= 0) && !self.pass.is_compacted_first;
        let by_limits = self.pass.limits.deletes() && (self.pass.is_expired(index) || by_size);
        (by_limits || self.pass.is_before_log_start(index)) && !self.pass.is_empty_active(index)
    }

    /// Returns whether a time limit applies and the segment's largest timestamp is in the future.
    ///
    /// A record that arrives while the files are read is a little ahead too, and so is one from a producer with a fast
    /// clock. Such a timestamp counts only if it keeps an expired segment.
    fn is_future(&self, index: usize) -> bool {
        let ahead_ms = -self.pass.age_ms(index).unwrap_or(0);
        if self.time_limit_ms().is_none() || ahead_ms <= 0 {
            return false;
        }
        ahead_ms > i128::from(USUAL_SKEW_MS) || self.pass.is_expired(index + 1)
    }

    fn keep_reason(&self, index: usize) -> RetentionReason {
        let limits = self.pass.limits;
        let is_active = index + 1 == self.pass.log.segments.len();
        let over_size = self.pass.excess_bytes(self.deleted.count()).is_some_and(|over| over > 0);
        if is_active {
            RetentionReason::Active
        } else if !limits.deletes() {
            RetentionReason::Policy
        } else if over_size && index == self.deleted.count() {
            RetentionReason::Size
        } else if limits.retention_ms >= 0 {
            RetentionReason::Time
        } else if limits.retention_bytes >= 0 {
            RetentionReason::Size
        } else {
            RetentionReason::Unlimited
        }
    }

    /// Returns the cleaner's verdict on a segment that retention keeps, or `None` if the log is not compacted.
    fn cleaner_verdict(&self, index: usize) -> Option<(RetentionVerdict, RetentionReason)> {
        use RetentionReason::{Active, Compacted, DirtyRatio, HighWatermark, OpenTransaction};
        use RetentionVerdict::{Compact, Held, Keep};
        let dirty = self.dirty?;
        let segments = &self.pass.log.segments;
        let Some(next) = segments.get(index + 1) else { return Some((Keep, Active)) };
        if segments.get(index)?.base_offset >= dirty.first_uncleanable {
            let is_blocked = matches!(dirty.limited_by, OpenTransaction | HighWatermark);
            return Some((if is_blocked { Held } else { Keep }, dirty.limited_by));
        }
        Some(if next.base_offset <= dirty.first_dirty { (Keep, Compacted) } else { (Compact, DirtyRatio) })
    }

    /// Returns `retention.ms`, if it is set and the policy deletes.
    fn time_limit_ms(&self) -> Option<i64> {
        let limits = self.pass.limits;
        (limits.deletes() && limits.retention_ms >= 0).then_some(limits.retention_ms)
    }

    fn over_ms(&self, index: usize) -> Option<i64> {
        let limit = self.time_limit_ms()?;
        Some(clamp(self.pass.age_ms(index)? - i128::from(limit)))
    }

    fn over_bytes(&self) -> Option<i64> {
        let limited = self.pass.limits.retention_bytes >= 0 && self.pass.limits.deletes();
        limited.then(|| clamp(self.excess))
    }

    /// Returns when the segment passes the time limit. Kafka requires it to be strictly older than the limit.
    fn changes_at(&self, index: usize, verdict: RetentionVerdict) -> Option<Timestamp> {
        let limit = self.time_limit_ms()?;
        let segment = self.pass.log.segments.get(index)?;
        let at = segment.largest_timestamp.0.saturating_add(limit).saturating_add(1);
        let is_pending = verdict != RetentionVerdict::Delete && at > self.pass.now.0;
        is_pending.then_some(Timestamp(at))
    }
}

fn clamp(value: i128) -> i64 {
    i64::try_from(value).unwrap_or(if value < 0 { i64::MIN } else { i64::MAX })
}

/// The number of segments that each rule deletes, from the oldest: `before_start`, then `over_size`, then `expired`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
struct DeletedCounts {
    before_start: usize,
    over_size: usize,
    expired: usize,
}

impl DeletedCounts {
    fn count(self) -> usize {
        self.before_start + self.over_size + self.expired
    }

    /// Returns the rule that deletes segment `index`, if any.
    fn reason(self, index: usize) -> Option<RetentionReason> {
        if index < self.before_start {
            return Some(RetentionReason::LogStart);
        }
        if index < self.before_start + self.over_size {
            return Some(RetentionReason::Size);
        }
        (index < self.count()).then_some(RetentionReason::Time)
    }
}

#[derive(Clone, Copy)]
struct RetentionPass<'a> {
    log: &'a LogFacts,
    limits: &'a RetentionLimits,
    now: Timestamp,
    /// Whether the cleaner compacts the log first. The size limit applies afterwards, to sizes that are not known yet.
    is_compacted_first: bool,
}

impl RetentionPass<'_> {
    /// Applies the rules in Kafka's order; each begins at the first segment that the one before left.
    fn run(&self) -> DeletedCounts {
        let mut deleted = DeletedCounts::default();
        if !self.limits.gets_retention_pass() {
            return deleted;
        }
        deleted.before_start = self.count_deleted(0, |index| self.is_before_log_start(index));
        if !self.limits.deletes() {
            return deleted;
        }
        let first = deleted.count();
        if !self.is_compacted_first
            && let Some(mut excess) = self.excess_bytes(first)
        {
            deleted.over_size = self.count_deleted(first, |index| {
                excess -= self.bytes(index);
                excess >= 0
            });
        }
        deleted.expired = self.count_deleted(deleted.count(), |index| self.is_expired(index));
        deleted
    }

    /// Returns how many consecutive segments from `first` are deleted by `rule`.
    fn count_deleted(&self, first: usize, mut rule: impl FnMut(usize) -> bool) -> usize {
        let is_deleted = |index: &usize| {
            self.is_committed(*index) && rule(*index) && !self.is_empty_active(*index) && self.may_leave_local(*index)
        };
        (first..self.log.segments.len()).take_while(is_deleted).count()
    }

    /// Returns by how many bytes the segments from `first` exceed the size limit. Returns `None` if they are below it
    /// or there is no limit.
    fn excess_bytes(&self, first: usize) -> Option<i128> {
        let limit = i128::from(self.limits.retention_bytes);
        let total: i128 = (first..self.log.segments.len()).map(|index| self.bytes(index)).sum();
        (limit >= 0 && total >= limit).then_some(total - limit)
    }

    fn bytes(&self, index: usize) -> i128 {
        self.log.segments.get(index).map_or(0, |segment| i128::from(segment.bytes))
    }

    /// Returns whether the whole segment is below the high watermark.
    fn is_committed(&self, index: usize) -> bool {
        match (self.log.high_watermark.offset(), self.log.next_offset(index)) {
            (Some(high_watermark), Some(next)) => high_watermark >= next,
            _ => false,
        }
    }

    /// Returns whether the whole segment is below the log start offset. The last segment never is.
    fn is_before_log_start(&self, index: usize) -> bool {
        self.log.segments.get(index + 1).is_some_and(|next| next.base_offset <= self.log.log_start_offset)
    }

    /// Returns whether a segment's newest record is older than the time limit.
    fn is_expired(&self, index: usize) -> bool {
        let limit = self.limits.retention_ms;
        limit >= 0 && self.age_ms(index).is_some_and(|age| age > i128::from(limit))
    }

    /// Returns the age of a segment's newest record in ms. It is negative for a future timestamp.
    fn age_ms(&self, index: usize) -> Option<i128> {
        let segment = self.log.segments.get(index)?;
        Some(i128::from(self.now.0) - i128::from(segment.largest_timestamp.0))
    }

    fn is_empty_active(&self, index: usize) -> bool {
        index + 1 == self.log.segments.len() && self.bytes(index) == 0
    }

    /// Returns whether a segment may be deleted locally. A tiered segment must be uploaded first, unless it is below
    /// the log start offset.
    fn may_leave_local(&self, index: usize) -> bool {
        let next = self.log.segments.get(index + 1);
        let uploaded = next.zip(self.limits.evidence.uploaded_until);
        !self.limits.tiered
            || self.is_before_log_start(index)
            || uploaded.is_some_and(|(next, until)| next.base_offset <= until)
    }

    /// Returns the log start offset after `count` segments are deleted. It never decreases, and stays in a tiered log.
    fn log_start_after(&self, count: usize) -> Offset {
        if self.limits.tiered {
            return self.log.log_start_offset;
        }
        let first = self.log.segments.get(count);
        let base = first.map(|segment| segment.base_offset).or(self.log.log_end_offset);
        base.map_or(self.log.log_start_offset, |base| base.max(self.log.log_start_offset))
    }
}

/// The inputs of the compaction prediction for one log.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CompactionFacts<'a> {
    pub log: &'a LogFacts,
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
        let clean_bytes: u64 = self.segments_between(Offset(i64::MIN), first_dirty).map(|segment| segment.bytes).sum();
        let dirty_bytes = self.segments_between(from, limit_base).map(|segment| segment.bytes).sum::<u64>();
        let ratio = float(dirty_bytes) / float(clean_bytes.saturating_add(dirty_bytes).max(1));
        let is_overdue = dirty_bytes > 0 && self.is_overdue(first_dirty, limit_base);
        let is_dirty = ratio > self.limits.min_cleanable_dirty_ratio;
        let is_due = is_dirty || is_overdue;
        let spans = self.offset_spans(from, limit_base);
        let map_keys = u64::try_from(self.limits.cleaner_map_keys).unwrap_or(0);
        Some(DirtyPart {
            dirty_offsets: spans.iter().sum(),
            is_dense: map_keys > 0 && spans.iter().any(|span| *span > map_keys),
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

    /// Returns the segments whose base offset is at least `from` and below `limit`.
    fn segments_between(&self, from: Offset, limit: Offset) -> impl Iterator<Item = &SegmentFacts> {
        self.log.segments.iter().filter(move |segment| (from..limit).contains(&segment.base_offset))
    }

    /// Returns how many offsets each dirty segment spans.
    fn offset_spans(&self, from: Offset, limit: Offset) -> Vec<u64> {
        let segments = self.log.segments.iter().enumerate();
        let dirty = segments.filter(|(_, segment)| (from..limit).contains(&segment.base_offset));
        let spans = dirty.filter_map(|(index, segment)| {
            u64::try_from(self.log.next_offset(index)?.0.saturating_sub(segment.base_offset.0)).ok()
        });
        spans.collect()
    }

    /// Returns whether the cleaner wrote the dir's checkpoint long after this log became due.
    fn is_passed_over(&self, from: Offset, limit: Offset) -> bool {
        let newest = self.segments_between(from, limit).map(|segment| segment.largest_timestamp).max();
        // The last dirty segment was closed when the active one began, and could be compacted after the lag.
        let lag = self.limits.min_compaction_lag_ms;
        let due = newest.max(self.log.active_since).map(|at| Timestamp(at.0.saturating_add(lag)));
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
            let mut dirty = segments.iter().filter(|segment| segment.base_offset >= first_dirty);
            let too_young =
                dirty.find(|segment| i128::from(segment.largest_timestamp.0) > i128::from(self.now.0) - lag);
            if let Some(segment) = too_young {
                lower(segment.base_offset, RetentionReason::CompactionLag);
            }
        }
        limit
    }

    /// Returns whether a dirty record is older than `max.compaction.lag.ms`, judging by segment timestamps.
    fn is_overdue(&self, first_dirty: Offset, limit: Offset) -> bool {
        let lag = self.limits.max_compaction_lag_ms;
        let timestamps = self.segments_between(first_dirty, limit).map(|segment| segment.largest_timestamp.0);
        let oldest = timestamps.filter(|timestamp| *timestamp > 0).min();
        oldest.is_some_and(|oldest| i128::from(self.now.0) - i128::from(oldest) > i128::from(lag))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metadata::CleanupPolicy;
    use crate::plan::retention::facts::{HighWatermark, LogRole, SegmentFacts, TimeSource};
    use crate::plan::retention::{OpenTransaction, RetentionEvidence, WhatIf};
    use crate::terms::{ProducerId, TopicPartition};

    const NOW: i64 = 1_700_300_000_000;
    const DAY: i64 = DAY_MS;

    /// Returns a log with 1,000 offsets per segment, given each segment's bytes and age in ms.
    fn log(segments: &[(u64, i64)]) -> LogFacts {
        let segments: Vec<SegmentFacts> = (0..)
            .zip(segments)
            .map(|(number, (bytes, age))| SegmentFacts {
                base_offset: Offset(number * 1000),
                bytes: *bytes,
                allocated: *bytes,
                freed: *bytes + 8,
                largest_timestamp: Timestamp(NOW - age),
                time_source: TimeSource::TimeIndex,
            })
            .collect();
        let end = Offset(i64::try_from(segments.len()).unwrap() * 1000);
        LogFacts {
            log_dir: "/d".into(),
            dir_name: "t-0".to_owned(),
            topic_partition: TopicPartition::new("t", 0),
            role: LogRole::Current,
            segments,
            log_start_offset: Offset(0),
            log_end_offset: Some(end),
            high_watermark: HighWatermark::SoleInSync(end),
            active_since: None,
            cleaner_offset: None,
            cleaner_written_at: None,
            open_transaction: None,
            recovered_from: None,
            leftovers: vec![],
            findings: vec![],
        }
    }

    fn limits(retention_ms: i64, retention_bytes: i64) -> RetentionLimits {
        RetentionLimits {
            retention_ms,
            retention_bytes,
            policy: CleanupPolicy::Delete,
            tiered: false,
            cleaner_enabled: true,
            cleaner_gave_up: false,
            cleaner_map_keys: 1500,
            segment_ms: 7 * DAY,
            segment_jitter_ms: 0,
            min_compaction_lag_ms: 0,
            max_compaction_lag_ms: i64::MAX,
            min_cleanable_dirty_ratio: 0.5,
            evidence: RetentionEvidence::COMPLETE,
        }
    }

    fn labels(judged: &LogRetention) -> Vec<String> {
        let label = |segment| {
            let [verdict, reason]: [String; 2] = serde_json::from_value(segment).unwrap();
            format!("{verdict} {reason}")
        };
        judged.segments.iter().map(|segment| label(serde_json::json!([segment.verdict, segment.reason]))).collect()
    }

    #[test]
    fn a_record_that_arrives_during_the_read_has_no_future_timestamp() {
        let judged = plan_retention(&log(&[(100, 3 * DAY), (100, -2_000)]), &limits(DAY, -1), Timestamp(NOW));
        assert_eq!(labels(&judged), ["delete time", "keep active"]);
        let rolled = plan_retention(&log(&[(100, -1_000), (100, -2_000)]), &limits(DAY, -1), Timestamp(NOW));
        assert_eq!(labels(&rolled), ["keep time", "keep active"]);
    }

    #[test]
    fn a_near_future_timestamp_counts_if_it_keeps_an_expired_segment() {
        let judged = plan_retention(&log(&[(100, -60_000), (100, 3 * DAY)]), &limits(DAY, -1), Timestamp(NOW));
        assert_eq!(labels(&judged), ["held future_timestamp"; 2]);
    }

    #[test]
    fn a_future_timestamp_blocks_all_later_segments() {
        let mut log = log(&[(115_100, 3 * DAY); 4]);
        log.segments[1].largest_timestamp = Timestamp(4_102_444_800_000);
        let judged = plan_retention(&log, &limits(DAY, -1), Timestamp(NOW));
        assert_eq!(
            labels(&judged),
            ["delete time", "held future_timestamp", "held future_timestamp", "held future_timestamp"]
        );
        assert_eq!(judged.segments[2].held_by, Some(Offset(1000)));
        let changes = judged.segments[1].changes_at;
        assert_eq!(changes, Some(Timestamp(4_102_444_800_000 + DAY + 1)));
        assert_eq!(judged.totals.held.segments, 3);
        assert_eq!(judged.totals.delete.bytes, 115_108);
        assert_eq!(judged.log_start_offset, Offset(1000));
    }

    #[test]
    fn size_retention_deletes_down_to_exactly_the_limit() {
        let log = log(&[(1_000_000, 0), (1_000_000, 0), (1_000_000, 0), (800_000, 0)]);
        for (limit, deleted) in [(2_500_000, 1), (2_800_000, 1), (2_800_001, 0), (0, 4)] {
            let judged = plan_retention(&log, &limits(-1, limit), Timestamp(NOW));
            assert_eq!(judged.deleted_count(), deleted, "{limit}");
        }
        let judged = plan_retention(&log, &limits(-1, 2_500_000), Timestamp(NOW));
        assert_eq!(judged.segments[1].over_bytes, Some(-700_000));
        assert_eq!(labels(&judged)[1], "keep size");
        let all = plan_retention(&log, &limits(-1, 0), Timestamp(NOW));
        assert_eq!(all.rolls_at, Some(Offset(4000)));
        assert_eq!(all.log_start_offset, Offset(4000));
    }

    #[test]
    fn an_unknown_or_lower_high_watermark_blocks_deletion() {
        let mut log = log(&[(115_100, 3 * DAY)]);
        let judge = |log: &LogFacts| labels(&plan_retention(log, &limits(DAY, -1), Timestamp(NOW)));
        assert_eq!(judge(&log), ["delete time"]);
        log.high_watermark = HighWatermark::Checkpoint(Offset(500));
        assert_eq!(judge(&log), ["held high_watermark"]);
        log.high_watermark = HighWatermark::Unknown;
        assert_eq!(judge(&log), ["held high_watermark"]);
    }

    #[test]
    fn a_compacted_log_is_left_to_the_cleaner() {
        let mut log = log(&[(115_100, 3 * DAY); 4]);
        log.cleaner_offset = Some(Offset(1000));
        let mut compact = limits(DAY, -1);
        compact.policy = CleanupPolicy::Compact;
        let judged = plan_retention(&log, &compact, Timestamp(NOW));
        assert_eq!(labels(&judged), ["keep compacted", "compact dirty_ratio", "compact dirty_ratio", "keep active"]);
        let dirty = judged.dirty.unwrap();
        assert_eq!((dirty.clean_bytes, dirty.dirty_bytes), (115_100, 230_200));
        assert!((dirty.ratio - 0.667).abs() < 0.001 && dirty.is_due);
        log.log_start_offset = Offset(1000);
        let judged = plan_retention(&log, &compact, Timestamp(NOW));
        assert_eq!(labels(&judged)[0], "delete log_start");
        log.open_transaction =
            Some(OpenTransaction { producer_id: ProducerId(7), first_offset: Offset(2500), timestamp: Timestamp(NOW) });
        let judged = plan_retention(&log, &compact, Timestamp(NOW));
        assert_eq!(labels(&judged)[2], "held open_transaction");
        compact.cleaner_enabled = false;
        let judged = plan_retention(&log, &compact, Timestamp(NOW));
        assert_eq!(labels(&judged)[0], "held cleaner_off");
    }

    #[test]
    fn cleaner_backlog_map_size_and_skipped_logs_are_reported() {
        let mut log = log(&[(100, 3 * DAY), (100, 3 * DAY), (100, DAY), (100, DAY)]);
        log.segments[2].base_offset = Offset(2600);
        let mut compact = limits(DAY, -1);
        compact.policy = CleanupPolicy::Compact;
        let dirty = |log: &LogFacts| plan_retention(log, &compact, Timestamp(NOW)).dirty.unwrap();
        let found = dirty(&log);
        // 1,000 and 1,600 and 400 offsets; the map holds 1,500 keys.
        assert_eq!((found.dirty_bytes, found.dirty_offsets), (300, 3000));
        assert!(found.is_dense && found.is_due && !found.is_passed_over);
        log.cleaner_offset = Some(Offset(2600));
        assert!(!dirty(&log).is_dense);
        log.cleaner_offset = None;
        for (written, passed_over) in [(NOW - DAY + 3_600_000, false), (NOW - DAY + 3_600_001, true)] {
            log.cleaner_written_at = Some(Timestamp(written));
            assert_eq!(dirty(&log).is_passed_over, passed_over);
        }
        // It was due only when the next segment began.
        log.active_since = Some(Timestamp(NOW - DAY + 60_000));
        assert!(!dirty(&log).is_passed_over);
    }

    #[test]
    fn an_uncleanable_log_is_neither_compacted_nor_deleted() {
        let log = log(&[(100, 3 * DAY); 3]);
        for policy in [CleanupPolicy::Compact, CleanupPolicy::CompactDelete] {
            let mut limits = limits(DAY, -1);
            (limits.policy, limits.cleaner_gave_up) = (policy, true);
            let judged = plan_retention(&log, &limits, Timestamp(NOW));
            assert_eq!(labels(&judged), ["held cleaner_gave_up"; 3]);
        }
    }

    #[test]
    fn jitter_lets_a_segment_roll_earlier_but_never_before_it_begins() {
        let mut log = log(&[(100, DAY)]);
        log.active_since = Some(Timestamp(NOW));
        let mut limits = limits(-1, -1);
        for (jitter, earlier) in [(0, 0), (DAY, DAY), (99 * DAY, 7 * DAY)] {
            limits.segment_jitter_ms = jitter;
            let judged = plan_retention(&log, &limits, Timestamp(NOW));
            let at = NOW + 7 * DAY;
            assert_eq!(judged.active_rolls_at, Some(Timestamp(at)));
            assert_eq!(judged.active_rolls_from, Some(Timestamp(at - earlier)));
        }
    }

    #[test]
    fn tiered_segments_are_deleted_only_below_the_log_start() {
        let mut log = log(&[(100, 3 * DAY), (100, 3 * DAY), (100, 3 * DAY), (100, 0)]);
        let mut tiered = limits(DAY, -1);
        tiered.tiered = true;
        let judge = |log: &LogFacts, limits: &RetentionLimits| labels(&plan_retention(log, limits, Timestamp(NOW)));
        let held = "held not_uploaded";
        assert_eq!(judge(&log, &tiered), [held, held, held, "keep active"]);
        log.log_start_offset = Offset(2000);
        let starts = "delete log_start";
        assert_eq!(judge(&log, &tiered), [starts, starts, held, "keep active"]);
        // An empty policy deletes nothing, unless the topic is tiered: then the local limits still count.
        tiered.policy = CleanupPolicy::KeepAll;
        assert_eq!(judge(&log, &tiered)[2], held);
        tiered.tiered = false;
        assert_eq!(judge(&log, &tiered)[2], "keep policy");
    }

    #[test]
    fn compaction_respects_the_min_and_max_lag() {
        let log = log(&[(900, 3 * DAY), (900, 2 * DAY), (100, DAY / 2), (100, 0)]);
        let mut compact = limits(-1, -1);
        compact.policy = CleanupPolicy::Compact;
        let dirty = |limits: &RetentionLimits| plan_retention(&log, limits, Timestamp(NOW)).dirty.unwrap();
        // Strictly younger than the lag: one that is as old as it may be compacted.
        for (lag, until) in [(0, 3000), (DAY / 2, 3000), (DAY / 2 + 1, 2000), (4 * DAY, 0)] {
            compact.min_compaction_lag_ms = lag;
            let found = dirty(&compact);
            assert_eq!(found.first_uncleanable, Offset(until), "{lag}");
            let verdicts = labels(&plan_retention(&log, &compact, Timestamp(NOW)));
            let held = verdicts.iter().filter(|label| *label == "keep compaction_lag");
            assert_eq!(held.count(), usize::try_from((3000 - until) / 1000).unwrap());
        }
        compact.min_compaction_lag_ms = 0;
        let mut log = log.clone();
        log.cleaner_offset = Some(Offset(2000));
        let due = |log: &LogFacts, most: i64| {
            let mut limits = compact;
            limits.max_compaction_lag_ms = most;
            plan_retention(log, &limits, Timestamp(NOW)).dirty.unwrap().is_due
        };
        // 100 dirty bytes of 1,900 are too few, until they wait for too long.
        assert!(!due(&log, i64::MAX) && !due(&log, DAY / 2));
        assert!(due(&log, DAY / 2 - 1));
        log.cleaner_offset = Some(Offset(3000));
        assert!(!due(&log, 1), "nothing is dirty");
    }

    #[test]
    fn compact_and_delete_deletes_by_time_but_sizes_are_judged_once_it_is_compacted() {
        let log = log(&[(100, 3 * DAY), (100, 3 * DAY), (100, 0), (100, 0)]);
        let mut both = limits(DAY, 250);
        both.policy = CleanupPolicy::CompactDelete;
        let judged = plan_retention(&log, &both, Timestamp(NOW));
        assert_eq!(judged.segments[0].reason, RetentionReason::Time);
        assert_eq!(judged.deleted_count(), 2);
        both.retention_ms = -1;
        let judged = plan_retention(&log, &both, Timestamp(NOW));
        assert_eq!(labels(&judged)[0], "compact dirty_ratio");
    }

    #[test]
    fn other_values_change_verdicts_and_sums() {
        let log = log(&[(100, 3 * DAY), (100, 2 * DAY), (100, DAY), (100, 0)]);
        let limits = limits(7 * DAY, -1);
        let judged = plan_retention(&log, &limits, Timestamp(NOW));
        assert_eq!(judged.deleted_count(), 0);
        let overrides = WhatIf { retention_ms: Some(DAY + DAY / 2), retention_bytes: None };
        let judged = plan_retention(&log, &limits.what_if(overrides), Timestamp(NOW));
        assert_eq!(judged.deleted_count(), 2);
        assert_eq!(judged.totals.next_day.segments, 1);
        assert_eq!(judged.segments[0].over_ms, Some(DAY + DAY / 2));
        assert_eq!(judged.segments[3].changes_at, Some(Timestamp(NOW + DAY + DAY / 2 + 1)));
    }

    #[test]
    fn an_assumed_time_limit_deletes_nothing_and_a_known_size_limit_still_does() {
        let log = log(&[(100, 9 * DAY), (100, 9 * DAY), (100, DAY), (100, 0)]);
        let mut limits = limits(7 * DAY, 300);
        limits.evidence.time_known = false;
        let judged = plan_retention(&log, &limits, Timestamp(NOW));
        let unknown = ["held retention_unknown", "keep retention_unknown"];
        assert_eq!(labels(&judged), ["delete size", unknown[0], unknown[1], "keep active"]);
        assert_eq!(judged.log_start_offset, Offset(1000));
        assert_eq!((judged.deleted_count(), judged.totals.held.segments), (1, 1));
        assert_eq!(judged.segments[1].over_ms, None);
    }

    #[test]
    fn an_old_segment_after_a_newer_one_is_blocked() {
        let log = log(&[(100, 0), (100, 9 * DAY), (100, 0)]);
        let judged = plan_retention(&log, &limits(7 * DAY, -1), Timestamp(NOW));
        assert_eq!(labels(&judged)[..2], ["keep time", "held older_segment"]);
        assert_eq!(judged.segments[1].held_by, Some(Offset(0)));
    }
}
