//! Estimates from the sizes and times of its files how fast a replica grows, and when retention slows that.

use super::{Cause, SegmentTimes};
use crate::terms::Timestamp;

/// A rate is the average of at least this many ms, if the segments reach back so far.
const RATE_WINDOW_MS: u64 = 60_000;
/// Files that were all written within this many ms, as by a copy, show no rate.
const MIN_WRITING_MS: u64 = 5_000;
/// A measured rate counts toward a flood up to this many times the rate that the segments show.
const MAX_SPEED_UP: u64 = 4;
const DAY_MS: u64 = 86_400_000;
const DEFAULT_SEGMENT_BYTES: u64 = 1 << 30;
const HOUR_S: u64 = 3_600;

/// The rate at which retention will delete from one log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ExpectedDeletion {
    /// The seconds until the first file is gone, at the latest.
    pub(crate) after_s: u64,
    pub(crate) bytes_per_s: u64,
}

/// The settings that bound the size of a replica.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct SizeLimits {
    pub(crate) ms: Option<u64>,
    pub(crate) bytes: Option<u64>,
    pub(crate) is_compacted: bool,
    pub(crate) segment_bytes: u64,
    /// The longest time from reaching a limit to the removal of the file.
    pub(crate) delay_ms: u64,
}

/// The size and the growth of one partition dir.
#[derive(Debug, Clone)]
pub(crate) struct ReplicaLoad {
    pub(crate) cause: Cause,
    pub(crate) bytes: u64,
    pub(crate) stale_bytes: u64,
    /// The segments in the order of their offsets.
    pub(crate) segments: Vec<SegmentTimes>,
    /// When the first segment was created, if that is known.
    pub(crate) begun: Option<Timestamp>,
    /// The time from which ages count: now, or the last write to a volume that Kafka does not serve.
    pub(crate) until: Timestamp,
    pub(crate) bytes_per_s: u64,
    /// The bytes that it has still to copy.
    pub(crate) incoming: u64,
    /// `None` if the topic's settings are unknown.
    pub(crate) limits: Option<SizeLimits>,
}

impl ReplicaLoad {
    pub(crate) fn new(cause: Cause) -> Self {
        Self {
            cause,
            bytes: 0,
            stale_bytes: 0,
            segments: Vec::new(),
            begun: None,
            until: Timestamp::NONE,
            bytes_per_s: 0,
            incoming: 0,
            limits: Some(SizeLimits::default()),
        }
    }

    pub(crate) fn log_bytes(&self) -> u64 {
        self.segments.iter().map(|it| it.bytes).sum()
    }

    pub(crate) fn written_at(&self) -> Option<Timestamp> {
        Some(self.segments.iter().rfind(|it| it.bytes > 0)?.written_at)
    }

    /// Checks whether it was written in the last minute before `until`.
    pub(super) fn is_active(&self) -> bool {
        self.written_at().is_some_and(|it| self.age(it) <= RATE_WINDOW_MS)
    }

    fn age(&self, at: Timestamp) -> u64 {
        u64::try_from(self.until.0.saturating_sub(at.0)).unwrap_or(0)
    }

    /// Returns the age of each known moment, newest first, with the bytes that were written after it.
    fn history(&self) -> impl Iterator<Item = (u64, u64)> {
        let ends = self.segments.iter().rev().map(|it| (it.written_at, it.bytes));
        let moments = ends.chain(self.begun.map(|at| (at, 0)));
        moments.scan(0, |after, (at, bytes)| {
            *after += bytes;
            Some((self.age(at), *after - bytes))
        })
    }

    /// Returns the rate of the last writes, unless those ended more than `idle_ms` ago.
    pub(crate) fn recent_rate(&self, idle_ms: u64) -> Option<u64> {
        let idle = Some(self.age(self.written_at()?)).filter(|it| *it <= idle_ms)?;
        let spans = || self.history().map(|(age, bytes)| (age.saturating_sub(idle), bytes));
        let (ms, bytes) = spans().find(|it| it.0 >= RATE_WINDOW_MS).or_else(|| spans().max())?;
        (ms >= MIN_WRITING_MS).then(|| scale(bytes, 1000, ms))
    }

    /// Returns the oldest segment of a log that has lost older ones, if the recent rate depends on when it began.
    pub(crate) fn recent_remainder(&self, idle_ms: u64) -> Option<SegmentTimes> {
        let idle = Some(self.age(self.written_at()?)).filter(|it| *it <= idle_ms)?;
        let first = *self.segments.first()?;
        let is_recent = self.age(first.written_at).saturating_sub(idle) < RATE_WINDOW_MS;
        (first.base_offset > 0 && is_recent).then_some(first)
    }

    /// Returns the bytes of the last `ms`. A segment is assumed to have filled evenly.
    fn written_within(&self, ms: u64) -> u64 {
        let mut newer = (0, 0);
        for (age, bytes) in self.history() {
            if age > ms {
                return newer.1 + scale(bytes - newer.1, ms - newer.0, age - newer.0);
            }
            newer = (age, bytes);
        }
        self.log_bytes()
    }

    /// Returns the age of the oldest segment, and the rate in the older half of that time. Retention by time deletes at
    /// this rate.
    fn oldest(&self) -> (u64, u64) {
        let age = self.segments.first().map_or(0, |it| self.age(it.written_at));
        let bytes = self.after_oldest().saturating_sub(self.written_within(age / 2));
        (age, scale(bytes, 2000, age))
    }

    fn after_oldest(&self) -> u64 {
        self.segments.iter().skip(1).map(|it| it.bytes).sum()
    }

    /// Returns the limits that are seen to work. A log that is far beyond a limit is blocked, and promises nothing.
    ///
    /// Without its settings, a log that has lost its first segment is taken to be at its time limit.
    fn working_limits(&self) -> SizeLimits {
        let age = self.oldest().0;
        let Some(limits) = self.limits else {
            let is_trimmed = self.segments.first().is_some_and(|it| it.base_offset > 0);
            return SizeLimits {
                ms: is_trimmed.then_some(age),
                segment_bytes: DEFAULT_SEGMENT_BYTES,
                ..SizeLimits::default()
            };
        };
        let grace_ms = limits.delay_ms.saturating_mul(2);
        let settled = self.after_oldest().saturating_sub(self.written_within(grace_ms));
        SizeLimits {
            ms: limits.ms.filter(|it| age <= it.saturating_add(grace_ms)),
            bytes: limits.bytes.filter(|it| settled <= *it),
            ..limits
        }
    }

    /// Returns the growth of the last day and the next hour, beyond what retention deletes.
    pub(super) fn surplus(&self) -> u64 {
        let (limits, (age, old_rate)) = (self.working_limits(), self.oldest());
        if self.cause.is_copy() || limits.bytes.is_some_and(|it| self.log_bytes() >= it) {
            return 0;
        }
        let is_trimmed = self.segments.first().is_some_and(|it| it.base_offset > 0);
        let (ms, deleted) = match limits.ms {
            Some(limit) if is_trimmed && age >= limit / 2 => (DAY_MS.min(age / 2), old_rate),
            _ => (DAY_MS, 0),
        };
        let past = self.written_within(ms).saturating_sub(scale(deleted, ms, 1000));
        // A burst of a few seconds says little about the next hour, so the segments must bear the rate out.
        let written = self.recent_rate(u64::MAX).unwrap_or_else(|| scale(past, 1000, RATE_WINDOW_MS));
        let rate = self.bytes_per_s.min(written.saturating_mul(MAX_SPEED_UP));
        past.saturating_add(rate.saturating_sub(deleted).saturating_mul(HOUR_S))
    }

    /// Returns the deletions of the old segments, and those that keep up with the current rate at last.
    pub(super) fn deletions(&self) -> Vec<ExpectedDeletion> {
        if self.cause.is_copy() {
            return Vec::new();
        }
        let (limits, (age, old_rate)) = (self.working_limits(), self.oldest());
        let time_for = |bytes: u64| bytes.saturating_mul(1000).checked_div(self.bytes_per_s);
        let peak = limits.bytes.map(|it| it.saturating_add(limits.segment_bytes));
        let by_size = peak.and_then(|it| time_for(it.saturating_sub(self.log_bytes())));
        let roll = time_for(limits.segment_bytes);
        let by_time = limits.ms.zip(roll).map(|(ms, roll)| ms.saturating_add(roll));
        let by_cleaner = roll.filter(|_| limits.is_compacted);
        let level = [by_size, by_time, by_cleaner].into_iter().flatten().min();
        let expiry = limits.ms.map(|it| it.saturating_sub(age));
        let expiry = expiry.filter(|it| level.is_none_or(|level| *it < level));
        let rest = self.bytes_per_s.saturating_sub(expiry.map_or(0, |_| old_rate));
        let steps = [(expiry, old_rate), (level, rest)].into_iter().filter(|it| it.1 > 0);
        let deletions = steps.filter_map(|(ms, bytes_per_s)| {
            let after_s = ms?.saturating_add(limits.delay_ms).div_ceil(1000);
            Some(ExpectedDeletion { after_s, bytes_per_s })
        });
        deletions.collect()
    }
}

/// Returns `value * times / over`, or 0 if `over` is 0.
fn scale(value: u64, times: u64, over: u64) -> u64 {
    let scaled = (u128::from(value) * u128::from(times)).checked_div(u128::from(over));
    u64::try_from(scaled.unwrap_or(0)).unwrap_or(u64::MAX)
}
