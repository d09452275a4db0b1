//! The future of a compacted log: its dirty part grows until the cleaner runs, and each run needs space for a copy.
//!
//! A run keeps the cleaned part, and adds to it the share of the dirty part that the earlier runs have kept.

use super::trace::float;
use crate::cluster::LogConfig;
use crate::plan::retention::kept_share::KeptShare;
use crate::terms::Offset;

/// The cleaner is assumed to write this many bytes a second.
const CLEANER_RATE: f64 = 200e6;
/// Kafka deletes an old file in another thread, so even without a delay the file may stay this long.
const DELETION_MS: u64 = 100;
/// Segments differ in size by a batch or so. A dirty part within this share of its limit may or may not reach it.
const TIE: f64 = 0.01;
/// The copy has indexes too, and its size is an estimate.
const COPY_FACTOR: f64 = 1.05;
/// Between two points of a curve, this many runs are followed one by one. The last one stands for all others.
const MAX_RUNS: usize = 4;

/// The settings that decide when the cleaner compacts a log, and how long the old files stay.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct CleanerSettings {
    pub(crate) min_dirty_ratio: f64,
    pub(crate) min_lag_ms: u64,
    pub(crate) max_lag_ms: u64,
    pub(crate) delete_delay_ms: u64,
}

// Kafka accepts no ratio that is NaN.
impl Eq for CleanerSettings {}

impl CleanerSettings {
    /// Kafka's defaults.
    pub(crate) const DEFAULT: Self =
        Self { min_dirty_ratio: 0.5, min_lag_ms: 0, max_lag_ms: u64::MAX, delete_delay_ms: 60_000 };

    pub(crate) fn of(config: &LogConfig) -> Self {
        let ms = |value: i64| u64::try_from(value).unwrap_or(0);
        Self {
            min_dirty_ratio: config.min_cleanable_dirty_ratio.value,
            min_lag_ms: ms(config.min_compaction_lag_ms.value),
            max_lag_ms: ms(config.max_compaction_lag_ms.value),
            delete_delay_ms: ms(config.file_delete_delay_ms.value),
        }
    }

    /// Returns the free space that a run needs, if it keeps `kept` bytes.
    ///
    /// The cleaner copies the whole log, one segment's worth at a time. The old files stay for `file.delete.delay.ms`.
    pub(crate) fn copy_bytes(self, kept: f64, segment_bytes: u64) -> f64 {
        kept.min(float(segment_bytes) + self.undeleted_bytes(segment_bytes))
    }

    /// Works like [`Self::copy_bytes`] for a run that follows one which has kept `kept_before` bytes.
    pub(crate) fn second_copy_bytes(self, kept_before: f64, kept: f64, segment_bytes: u64) -> f64 {
        self.copy_bytes(kept + kept_before.min(self.undeleted_bytes(segment_bytes)), segment_bytes)
    }

    /// Returns how much of its finished copies can be on the volume beside their old files.
    fn undeleted_bytes(self, segment_bytes: u64) -> f64 {
        let written_in = |ms: u64| CLEANER_RATE * float(ms) / 1000.0;
        written_in(self.delete_delay_ms).max(written_in(DELETION_MS).min(float(segment_bytes)))
    }
}

/// How far the cleaner has compacted a log, and what it has kept.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct CleanerProgress {
    pub(crate) first_dirty: Offset,
    pub(crate) kept: KeptShare,
}

/// Where a log's segments end, counted in bytes from the start of its dirty part.
#[derive(Debug, Clone, Copy)]
pub(super) struct SegmentEnds {
    /// The end of the segments that are closed now, and of the active one.
    pub(super) closed: f64,
    pub(super) active: f64,
    /// The end of the log now.
    pub(super) now: f64,
    /// The size of each later segment.
    pub(super) size: f64,
}

impl SegmentEnds {
    /// Returns the first end after `position`.
    fn after(self, position: f64) -> f64 {
        if position < self.closed {
            return self.closed;
        }
        if position < self.active {
            return self.active;
        }
        self.active + (((position - self.active) / self.size).floor() + 1.0) * self.size
    }

    /// Returns the last end up to `position`, which must not be before the first one.
    fn until(self, position: f64) -> f64 {
        if position < self.active {
            return self.closed;
        }
        self.active + ((position - self.active) / self.size).floor() * self.size
    }
}

/// The runs of the cleaner on one log. A position counts bytes from the start of the part that is dirty now.
#[derive(Debug, Clone, Copy)]
pub(super) struct CleanerRuns {
    pub(super) settings: CleanerSettings,
    pub(super) segment_bytes: u64,
    pub(super) ends: SegmentEnds,
    pub(super) bytes_per_s: f64,
    /// The share of the dirty bytes that a run keeps.
    pub(super) kept: f64,
    pub(super) cleaned_bytes: f64,
    /// The position up to which the log is compacted.
    pub(super) cleaned_until: f64,
    /// The part of the next copy that is on the volume already.
    pub(super) copied: f64,
    /// The end of the log at the point before.
    pub(super) reached: f64,
}

/// The effect of the cleaner at one point of a curve.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Cleaned {
    /// The bytes that it has removed since the point before.
    pub(super) removed: f64,
    /// How far a run since then has taken the log above its size at this point.
    pub(super) peak: f64,
}

impl CleanerRuns {
    /// Returns the position up to which the next run compacts.
    pub(super) fn next_end(&self) -> f64 {
        let next = self.end_after(1.0);
        if next <= self.ends.closed { next } else { self.end_after(1.0 + TIE) }
    }

    /// Returns the first segment end at which the dirty part exceeds this `share` of its limit.
    fn end_after(&self, share: f64) -> f64 {
        let ratio = self.settings.min_dirty_ratio;
        let by_ratio = if ratio < 1.0 { self.cleaned_bytes * ratio / (1.0 - ratio) } else { f64::MAX };
        let by_lag = if self.bytes_per_s > 0.0 { self.written_in(self.settings.max_lag_ms) } else { f64::MAX };
        // The half byte keeps a rounding error from finding the last run's end again.
        self.ends.after(self.cleaned_until + share * by_ratio.min(by_lag) + 0.5)
    }

    /// Returns the newest bytes, which `min.compaction.lag.ms` protects.
    fn protected(&self) -> f64 {
        self.written_in(self.settings.min_lag_ms)
    }

    fn written_in(&self, ms: u64) -> f64 {
        self.bytes_per_s * float(ms) / 1000.0
    }

    /// Moves on to the time at which the log ends at `end`. The runs that began before it ended at `settled` are over,
    /// and their old files are gone.
    pub(super) fn advance(&mut self, settled: f64, end: f64) -> Cleaned {
        let protected = self.protected();
        let mut cleaned = Cleaned::default();
        for number in 1..=MAX_RUNS {
            let next = self.next_end();
            if next + protected > settled {
                break;
            }
            let until = if number == MAX_RUNS { self.ends.until(settled - protected).max(next) } else { next };
            let removed = (until - self.cleaned_until) * (1.0 - self.kept);
            // Only the last run counts, because the log and its copy are then at their largest.
            let dirty = (next - self.cleaned_until) * (1.0 - self.kept);
            let written_since = settled - (until + protected).max(self.ends.now);
            cleaned.peak = (self.copy_until(next) + dirty - written_since).max(0.0);
            cleaned.removed += removed;
            self.cleaned_bytes += (until - self.cleaned_until) * self.kept;
            self.cleaned_until = until;
            self.copied = 0.0;
        }
        let next = self.next_end();
        if next + protected <= end {
            cleaned.peak = cleaned.peak.max(self.copy_until(next));
        }
        // With only new keys, the dirty part reaches the size of the cleaned one at the end of a segment. The run then
        // comes at that end or at the next, so the copy must fit at both.
        let early = self.end_after(1.0 - TIE);
        if early > self.ends.closed && early < next && (self.reached..=end).contains(&(early + protected)) {
            cleaned.peak = cleaned.peak.max(self.copy_until(early) - (end - protected - early));
        }
        self.reached = end;
        cleaned
    }

    /// Returns the space that the run up to `position` needs.
    fn copy_until(&self, position: f64) -> f64 {
        let kept = self.cleaned_bytes + (position - self.cleaned_until) * self.kept;
        (COPY_FACTOR * self.settings.copy_bytes(kept, self.segment_bytes) - self.copied).max(0.0)
    }
}
