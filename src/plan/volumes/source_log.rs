//! Models one replica for the forecast of a volume's usage: its segments, and what the log cleaner does to them.
//! The forecast is a *curve*, whose *points* are the usage at future times. Sizes are in bytes, and times and ages in
//! seconds from now. `SizeLimits` are a topic's retention and segment settings.
//!
//! The cleaner runs when the dirty part of a compacted log exceeds its *dirty limit*, which follows from
//! `min.cleanable.dirty.ratio` and `max.compaction.lag.ms`. Each run needs space for a copy. It keeps the cleaned part,
//! and adds to it the share of the dirty part that the earlier runs have kept.

use std::path::PathBuf;

use super::rate::{RateReach, age, float};
use super::{ReplicaLoad, SizeLimits, VolumeLoad};
use crate::metadata::LogConfig;
use crate::plan::retention::kept_share::KeptShare;
use crate::terms::Offset;

/// A replica that is still being copied is modeled as this many segments, with evenly spaced ages.
const COPY_SEGMENTS: u32 = 32;
/// Something holds up the cleaner if a log has been due for this many seconds.
const CLEANER_TIMEOUT: f64 = 600.0;

/// The cleaner is assumed to write this many bytes a second.
const CLEANER_RATE: f64 = 200e6;
/// Kafka deletes an old file in another thread, so even without a delay the file may stay this long.
const DELETION_MS: u64 = 100;
/// Segments differ in size by a batch or so. A dirty part within this share of the dirty limit may or may not reach it.
const TIE_SHARE: f64 = 0.01;
/// The cleaner's copy gets this margin, because it has indexes too, and its size is an estimate.
const COPY_FACTOR: f64 = 1.05;
/// Between two points of a curve, at most this many runs are simulated. The last one does the work of all later ones.
const MAX_RUNS: usize = 4;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct SourceSegment {
    /// The size of the log up to the end of this segment.
    pub(super) end: f64,
    /// The age of the newest record in it or before it, because only a prefix of a log is deleted.
    pub(super) age: f64,
}

/// One replica of a topic, as the forecast sees it.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct ReplicaModel {
    pub(super) path: PathBuf,
    /// The space that its files take.
    pub(super) allocated: f64,
    /// The last one is the active segment.
    pub(super) segments: Vec<SourceSegment>,
    /// The seconds since the active segment began, and since the first one did.
    pub(super) active_age: f64,
    pub(super) age: f64,
    /// Its part of the topic's writes.
    pub(super) write_share: f64,
    /// Whether retention fails to delete its oldest segment although that is due.
    pub(super) is_blocked: bool,
    /// `None` if nothing shows what the cleaner keeps of it.
    pub(super) compaction: Option<CompactionSoFar>,
}

impl ReplicaModel {
    /// Returns the end of the newest segment that exceeds `segment.bytes` by a clear margin of one half. A size limit
    /// frees such a segment late, because Kafka deletes it only once the newer ones have reached the limit.
    pub(super) fn oversized_end(&self, limits: SizeLimits) -> Option<f64> {
        let max_bytes = 1.5 * float(limits.segment_bytes);
        let starts = std::iter::once(0.0).chain(self.segments.iter().map(|segment| segment.end));
        let oversized = self.segments.iter().zip(starts).filter(|(segment, start)| segment.end - start > max_bytes);
        oversized.map(|(segment, _)| segment.end).last()
    }

    /// Models the segments on disk. A replica that is catching up or being moved (`is_copying`) gets made-up segments
    /// of its final size instead.
    pub(super) fn of(replica: &ReplicaLoad, limits: SizeLimits, write_share: f64, load: &VolumeLoad) -> Self {
        let mut last = SourceSegment { end: 0.0, age: f64::MAX };
        let mut segments = Vec::with_capacity(replica.segments.len());
        if !replica.is_copying() {
            for segment in &replica.segments {
                last = SourceSegment {
                    end: last.end + float(segment.bytes),
                    age: last.age.min(age(segment.written_at, load.now)),
                };
                segments.push(last);
            }
        } else if write_share > 0.0 {
            let bytes = float(replica.log_bytes() + replica.incoming);
            let span = float(limits.ms.unwrap_or(0)) / 1000.0;
            let parts = (1..=COPY_SEGMENTS).map(|number| f64::from(number) / f64::from(COPY_SEGMENTS));
            segments.extend(parts.map(|part| SourceSegment { end: bytes * part, age: span * (1.0 - part) }));
        }
        let oldest =
            replica.begun_at.map(|at| age(at, load.now)).or(segments.first().map(|segment| segment.age)).unwrap_or(0.0);
        Self {
            path: replica.path.clone(),
            allocated: float(replica.bytes),
            active_age: segments.iter().rev().nth(1).map_or(oldest, |segment| segment.age),
            age: oldest,
            segments,
            write_share,
            // A segment that waits for its upload may wait for ever. `is_served` means that the broker is running.
            is_blocked: replica.is_blocked || limits.is_tiered && load.is_served && replica.is_overdue(load.now),
            compaction: None,
        }
    }

    /// Adds what the cleaner has done to `replica`. Its topic gets `bytes_per_s`, and its broker has been down for
    /// `downtime` seconds.
    pub(super) fn note_compaction(
        &mut self,
        replica: &ReplicaLoad,
        limits: SizeLimits,
        bytes_per_s: f64,
        downtime: f64,
    ) {
        let last_cleaned = replica.cleaned_segments().checked_sub(1).and_then(|index| self.segments.get(index));
        let Some(progress) = replica.cleaner_progress else { return };
        // Before the first run, only a sample of the keys (`is_confirmed`) shows what the cleaner will keep.
        if replica.is_copying() || last_cleaned.is_none() && !progress.kept.is_confirmed {
            return;
        }
        // The first record of each key stays like a cleaned one.
        let cleaned_bytes = last_cleaned.map_or(0.0, |segment| segment.end) + float(progress.kept.key_set_bytes);
        let cleaned_bytes = cleaned_bytes.min(self.bytes());
        // `self_freeing` counts the deleted and temporary files, which are taken for those of a run under way.
        let copied = float(replica.self_freeing);
        let compaction = CompactionSoFar { kept: progress.kept, cleaned_bytes, copied, is_overdue: false };
        // The cleaner is overdue if the segments that it has long had time for would alone make the log due.
        let max_wait = downtime + CLEANER_TIMEOUT + float(limits.cleaner.min_lag_ms) / 1000.0;
        let closed = self.segments.split_last().map_or(&[][..], |(_, closed)| closed);
        let long_dirty =
            closed.iter().rfind(|segment| segment.age > max_wait).map_or(0.0, |segment| segment.end - cleaned_bytes);
        let mut runs = self.cleaner_runs(compaction, 1.0, limits, self.write_share * bytes_per_s);
        runs.ends.closed = long_dirty;
        let is_overdue = long_dirty > 0.0 && runs.next_end() <= long_dirty && copied == 0.0;
        self.compaction = Some(CompactionSoFar { is_overdue, ..compaction });
    }

    /// Returns what to expect of the cleaner. For a warning (`Proved`), it keeps only the share that its history shows.
    /// For a statement that the space is enough (`Sustained`), it keeps the most that it may.
    pub(super) fn cleaner_outlook(&self, reach: RateReach) -> CleanerOutlook {
        let on_schedule = self.compaction.filter(|compaction| !compaction.is_overdue);
        let kept = match reach {
            RateReach::Proved => self.compaction.map_or(0.0, |compaction| compaction.kept.lasting),
            RateReach::Sustained => on_schedule.map_or(1.0, |compaction| compaction.kept.at_most),
        };
        CleanerOutlook { kept, on_schedule }
    }

    /// Sets up the simulation of the cleaner's future runs, each of which keeps the share `kept` of the dirty bytes.
    pub(super) fn cleaner_runs(
        &self,
        compaction: CompactionSoFar,
        kept: f64,
        limits: SizeLimits,
        bytes_per_s: f64,
    ) -> CleanerRuns {
        let end = self.bytes() - compaction.cleaned_bytes;
        // Only a write rolls a segment.
        let (until_roll, size) = if bytes_per_s > 0.0 { self.roll_sizes(limits, bytes_per_s) } else { (1.0, 1.0) };
        CleanerRuns {
            settings: limits.cleaner,
            segment_bytes: limits.segment_bytes,
            ends: SegmentEnds { closed: end - self.active_bytes(), active: end + until_roll, now: end, size },
            bytes_per_s,
            kept,
            cleaned_bytes: compaction.cleaned_bytes,
            cleaned_until: 0.0,
            copied: compaction.copied,
            reached: end,
        }
    }

    /// Adds the cleaner's `runs` to `effects`. If the topic also has retention, its deletions shift the later runs, so
    /// only the space for the next run's copy is added.
    pub(super) fn add_runs(
        &self,
        mut runs: CleanerRuns,
        has_retention: bool,
        moments: &[RetentionProgress],
        effects: &mut LogEffects,
    ) {
        let end = runs.ends.now;
        let position = |written: f64| if written < 0.0 { f64::MIN } else { end + self.write_share * written };
        for ((moment, deleted), peak) in moments.iter().zip(&mut effects.deleted).zip(&mut effects.peaks) {
            let cleaned = runs.advance(position(moment.before_delete_delay), position(moment.written));
            if !has_retention {
                *deleted += cleaned.removed;
                *peak = peak.max(cleaned.peak);
                continue;
            }
            *peak = peak.max(cleaned.peak - cleaned.removed);
            if runs.cleaned_until > 0.0 {
                return;
            }
        }
    }

    /// Returns the bytes until the active segment is rolled, and the size of the later segments.
    pub(super) fn roll_sizes(&self, limits: SizeLimits, bytes_per_s: f64) -> (f64, f64) {
        let roll_bytes = float(limits.segment_bytes);
        let roll_time = float(limits.segment_ms) / 1000.0;
        let until_roll = (roll_bytes - self.active_bytes()).min(bytes_per_s * (roll_time - self.active_age)).max(0.0);
        (until_roll, roll_bytes.min(bytes_per_s * roll_time).max(1.0))
    }

    pub(super) fn active_bytes(&self) -> f64 {
        self.bytes() - self.segments.iter().rev().nth(1).map_or(0.0, |segment| segment.end)
    }

    pub(super) fn bytes(&self) -> f64 {
        self.segments.last().map_or(0.0, |segment| segment.end)
    }
}

/// What the cleaner has done to a log so far.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct CompactionSoFar {
    pub(super) kept: KeptShare,
    pub(super) cleaned_bytes: f64,
    /// The files of a run that is under way.
    pub(super) copied: f64,
    /// Whether the cleaner should have compacted the log some time ago.
    pub(super) is_overdue: bool,
}

/// How much a topic writes from now until `time`, and how much of that retention has handled. `f64::MIN` means none.
#[derive(Debug, Clone, Copy)]
pub(super) struct RetentionProgress {
    pub(super) time: f64,
    /// The new bytes that the check of `retention.bytes` has counted, and those that `retention.ms` has deleted.
    pub(super) checked: f64,
    pub(super) expired: f64,
    /// All writes until this time, and those until one `file.delete.delay.ms` before it. Only the cleaner needs them.
    pub(super) written: f64,
    pub(super) before_delete_delay: f64,
}

/// What Kafka does to the logs of a topic, at each point of a curve.
pub(super) struct LogEffects {
    /// The bytes that are deleted since the time before.
    pub(super) deleted: Vec<f64>,
    /// The space that the cleaner needs for a moment. It compacts one log at a time, so the largest need counts.
    pub(super) peaks: Vec<f64>,
}

impl LogEffects {
    pub(super) fn new(count: usize) -> Self {
        Self { deleted: vec![0.0; count], peaks: vec![0.0; count] }
    }
}

/// What a curve expects of the cleaner for one log.
#[derive(Debug, Clone, Copy)]
pub(super) struct CleanerOutlook {
    /// The share of the new writes that stays.
    pub(super) kept: f64,
    /// The state from which its runs follow. `None` if nothing says when they come, or what they free.
    pub(super) on_schedule: Option<CompactionSoFar>,
}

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
    fn first_after(self, position: f64) -> f64 {
        if position < self.closed {
            return self.closed;
        }
        if position < self.active {
            return self.active;
        }
        self.active + (((position - self.active) / self.size).floor() + 1.0) * self.size
    }

    /// Returns the last end up to `position`, which must not be before the first one.
    fn last_until(self, position: f64) -> f64 {
        if position < self.active {
            return self.closed;
        }
        self.active + ((position - self.active) / self.size).floor() * self.size
    }
}

/// The effect of the cleaner at one point of a curve.
#[derive(Debug, Clone, Copy, Default)]
struct CleanerStep {
    /// The bytes that it has removed since the point before.
    removed: f64,
    /// How far a run since then has taken the log above its size at this point.
    peak: f64,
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

impl CleanerRuns {
    /// Returns the position up to which the next run compacts. A segment that is not closed yet triggers the run only
    /// if it exceeds the dirty limit by `TIE_SHARE`.
    fn next_end(&self) -> f64 {
        let next = self.first_end_above(1.0);
        if next <= self.ends.closed { next } else { self.first_end_above(1.0 + TIE_SHARE) }
    }

    /// Returns the first segment end at which the dirty part exceeds `share` times the dirty limit.
    fn first_end_above(&self, share: f64) -> f64 {
        let ratio = self.settings.min_dirty_ratio;
        let by_ratio = if ratio < 1.0 { self.cleaned_bytes * ratio / (1.0 - ratio) } else { f64::MAX };
        let by_lag = if self.bytes_per_s > 0.0 { self.written_in(self.settings.max_lag_ms) } else { f64::MAX };
        // The half byte keeps a rounding error from finding the last run's end again.
        self.ends.first_after(self.cleaned_until + share * by_ratio.min(by_lag) + 0.5)
    }

    /// Returns the newest bytes, which `min.compaction.lag.ms` protects.
    fn protected_bytes(&self) -> f64 {
        self.written_in(self.settings.min_lag_ms)
    }

    fn written_in(&self, ms: u64) -> f64 {
        self.bytes_per_s * float(ms) / 1000.0
    }

    /// Simulates the runs until the log has grown to the position `end`. A run that began before the log reached
    /// `settled_end` is over, and its old files are gone. A later one only takes space for its copy.
    fn advance(&mut self, settled_end: f64, end: f64) -> CleanerStep {
        let protected = self.protected_bytes();
        let mut step = CleanerStep::default();
        for number in 1..=MAX_RUNS {
            let next = self.next_end();
            if next + protected > settled_end {
                break;
            }
            let until = if number == MAX_RUNS { self.ends.last_until(settled_end - protected).max(next) } else { next };
            let removed = (until - self.cleaned_until) * (1.0 - self.kept);
            // Only the last run's peak counts, because the log and its copy are then at their largest. The peak is
            // relative to the final size: the run has its copy and what it will discard, but not the later writes.
            let discarded = (next - self.cleaned_until) * (1.0 - self.kept);
            let written_since = settled_end - (until + protected).max(self.ends.now);
            step.peak = (self.copy_space(next) + discarded - written_since).max(0.0);
            step.removed += removed;
            self.cleaned_bytes += (until - self.cleaned_until) * self.kept;
            self.cleaned_until = until;
            self.copied = 0.0;
        }
        let next = self.next_end();
        if next + protected <= end {
            step.peak = step.peak.max(self.copy_space(next));
        }
        // With only new keys, the dirty part reaches the size of the cleaned one at the end of a segment. The run then
        // comes at that end or at the next, so the copy must fit at both.
        let early = self.first_end_above(1.0 - TIE_SHARE);
        if early > self.ends.closed && early < next && (self.reached..=end).contains(&(early + protected)) {
            step.peak = step.peak.max(self.copy_space(early) - (end - protected - early));
        }
        self.reached = end;
        step
    }

    fn copy_space(&self, position: f64) -> f64 {
        let kept = self.cleaned_bytes + (position - self.cleaned_until) * self.kept;
        (COPY_FACTOR * self.settings.copy_bytes(kept, self.segment_bytes) - self.copied).max(0.0)
    }
}
