//! The *fate* of a segment is what will happen to it, such as "delete now" or "compact". The dashboard's segment map
//! draws each segment by its fate, and adds up the segments of each fate.

use std::ops::AddAssign;

use crate::plan::retention::{LogRetention, RetainedLog, RetentionReason, RetentionVerdict, SegmentAmount};

/// What the map shows for a segment. Of the fates that retention gives, the most urgent sorts first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum SegmentFate {
    /// The next retention check deletes the segment.
    Delete,
    /// The segment expires within 24 hours.
    Soon,
    /// Something keeps Kafka from deleting or compacting the segment.
    Blocked,
    /// The retention settings of the topic are unknown.
    Unknown,
    /// The log cleaner will compact the segment.
    Compact,
    Keep,
    /// The segment takes the appends and has not expired.
    Active,
    /// A scan found damage in the segment. This fate and the next two are drawn over that of retention.
    Damaged,
    /// Kafka would truncate or delete the segment at its next startup.
    StartCut,
    /// The open plan deletes records of the segment.
    PlanCut,
}

impl SegmentFate {
    pub(crate) const ALL: [Self; 10] = [
        Self::Delete,
        Self::Soon,
        Self::Blocked,
        Self::Unknown,
        Self::Compact,
        Self::Keep,
        Self::Active,
        Self::Damaged,
        Self::StartCut,
        Self::PlanCut,
    ];

    pub(crate) fn of(verdicts: &LogRetention, index: usize) -> Self {
        let Some(segment) = verdicts.segments.get(index) else {
            return Self::Unknown;
        };
        // Kafka deletes the oldest segments first, so a count says which ones are deleted.
        let deleted_by_tomorrow = verdicts.totals.delete.segments + verdicts.totals.next_day.segments;
        let is_soon = (index as u64) < deleted_by_tomorrow;
        match (segment.verdict, segment.reason) {
            (RetentionVerdict::Delete, _) => Self::Delete,
            (RetentionVerdict::Held, RetentionReason::RetentionUnknown) => Self::Unknown,
            (RetentionVerdict::Held, _) => Self::Blocked,
            _ if is_soon => Self::Soon,
            (_, RetentionReason::RetentionUnknown) => Self::Unknown,
            (RetentionVerdict::Compact, _) => Self::Compact,
            _ if index + 1 == verdicts.segments.len() => Self::Active,
            _ => Self::Keep,
        }
    }
}

/// The number of segments and the bytes of their `.log` files, by fate.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct FateTally {
    amounts: [SegmentAmount; SegmentFate::ALL.len()],
    /// The partitions with a retention setting that is unknown.
    pub(crate) unknown_partitions: u64,
    /// The bytes to delete from partitions that lose no record, because those segments are before the log start offset.
    pub(crate) before_log_start: u64,
}

impl FateTally {
    pub(crate) fn of(log: &RetainedLog, verdicts: &LogRetention) -> Self {
        let mut tally =
            Self { unknown_partitions: u64::from(!log.limits.evidence.are_limits_known()), ..Self::default() };
        for (index, segment) in log.facts.segments.iter().enumerate() {
            tally.add(SegmentFate::of(verdicts, index), SegmentAmount { segments: 1, bytes: segment.bytes });
        }
        // `verdicts` has the log start offset after the next retention check. If that does not rise, no record is lost.
        if verdicts.log_start_offset <= log.facts.log_start_offset {
            tally.before_log_start = tally.get(SegmentFate::Delete).bytes;
        }
        tally
    }

    pub(crate) fn add(&mut self, fate: SegmentFate, more: SegmentAmount) {
        if let Some(amount) = self.amounts.get_mut(fate as usize) {
            *amount += more;
        }
    }

    /// Returns the bytes that the next retention check deletes, without `before_log_start`, which loses no record.
    pub(crate) fn expired_bytes(&self) -> u64 {
        self.get(SegmentFate::Delete).bytes - self.before_log_start
    }

    pub(crate) fn get(&self, fate: SegmentFate) -> SegmentAmount {
        self.amounts.get(fate as usize).copied().unwrap_or_default()
    }

    pub(crate) fn total(&self) -> SegmentAmount {
        let mut all = SegmentAmount::default();
        for amount in self.amounts {
            all += amount;
        }
        all
    }

    /// Returns the key by which rows are ranked, highest first.
    pub(crate) fn urgency(&self) -> [u64; 5] {
        use SegmentFate::{Blocked, Delete, Soon, Unknown};
        let bytes = |fate| self.get(fate).bytes;
        [bytes(Delete), bytes(Blocked), bytes(Unknown), bytes(Soon), self.total().bytes]
    }
}

impl AddAssign<&Self> for FateTally {
    fn add_assign(&mut self, other: &Self) {
        for (amount, other) in self.amounts.iter_mut().zip(other.amounts) {
            *amount += other;
        }
        self.unknown_partitions += other.unknown_partitions;
        self.before_log_start += other.before_log_start;
    }
}

impl std::iter::Sum for FateTally {
    fn sum<I: Iterator<Item = Self>>(parts: I) -> Self {
        let mut sum = Self::default();
        parts.for_each(|part| sum += &part);
        sum
    }
}

pub(crate) fn fate_label(fate: SegmentFate) -> &'static str {
    match fate {
        SegmentFate::Delete => "delete now",
        SegmentFate::Soon => "within 24 h",
        SegmentFate::Blocked => "blocked",
        SegmentFate::Unknown => "unknown",
        SegmentFate::Compact => "compact",
        SegmentFate::Keep => "keep",
        SegmentFate::Active => "active",
        SegmentFate::Damaged => "damaged",
        SegmentFate::StartCut => "delete at start",
        SegmentFate::PlanCut => "delete by plan",
    }
}
