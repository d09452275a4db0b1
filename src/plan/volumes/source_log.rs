//! One log of a source: its segments, and what the log cleaner does to them.

use std::path::PathBuf;

use super::cleaner::{CleanerRuns, SegmentEnds};
use super::rate::Reach;
use super::trace::{age, float};
use super::{ReplicaLoad, SizeLimits, VolumeLoad};
use crate::plan::retention::kept_share::KeptShare;

/// The log that a catch-up copies is taken to have this many segments, of even ages.
const COPY_SEGMENTS: u32 = 32;
/// Something holds up the cleaner if a log has been due for this many seconds.
const CLEANER_TIMEOUT: f64 = 600.0;

/// A segment on disk.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Segment {
    /// The size of the log up to the end of this segment.
    pub(super) end: f64,
    /// The age of the newest record in it or before it, because only a prefix of a log is deleted.
    pub(super) age: f64,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) struct Log {
    pub(super) path: PathBuf,
    /// The space that its files take.
    pub(super) allocated: f64,
    /// The last one is the active segment.
    pub(super) segments: Vec<Segment>,
    /// The seconds since the active segment began, and since the first one did.
    pub(super) active_age: f64,
    pub(super) age: f64,
    /// Its part of the topic's writes.
    pub(super) share: f64,
    pub(super) is_blocked: bool,
    /// `None` if nothing shows what the cleaner keeps of it.
    pub(super) compaction: Option<Compaction>,
}

/// What the cleaner has done to a log so far.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Compaction {
    pub(super) kept: KeptShare,
    pub(super) cleaned_bytes: f64,
    /// The files of a run that is under way.
    pub(super) copied: f64,
    /// Whether the cleaner should have compacted the log some time ago.
    pub(super) is_overdue: bool,
}

/// What a topic has written until one time of a curve, as far as each limit can have acted on it by then.
#[derive(Debug, Clone, Copy)]
pub(super) struct Moment {
    pub(super) time: f64,
    pub(super) checked: f64,
    pub(super) expired: f64,
    /// All writes until this time, and those until one `file.delete.delay.ms` before it. Only the cleaner needs them.
    pub(super) written: f64,
    pub(super) settled: f64,
}

/// What Kafka does to the logs of a source, at each time of a curve.
pub(super) struct Effects {
    /// The bytes that are deleted since the time before.
    pub(super) deleted: Vec<f64>,
    /// The space that the cleaner needs for a moment. It compacts one log at a time, so the largest need counts.
    pub(super) peaks: Vec<f64>,
}

impl Effects {
    pub(super) fn new(count: usize) -> Self {
        Self { deleted: vec![0.0; count], peaks: vec![0.0; count] }
    }
}

/// What a curve expects of the cleaner for one log.
#[derive(Debug, Clone, Copy)]
pub(super) struct Cleaning {
    /// The share of the new writes that stays.
    pub(super) kept: f64,
    /// The state from which its runs follow. `None` if nothing says when they come, or what they free.
    pub(super) on_schedule: Option<Compaction>,
}

impl Log {
    /// Returns the end of the newest segment that is clearly larger than `limits` allow a new one to become.
    pub(super) fn oversized_end(&self, limits: SizeLimits) -> Option<f64> {
        let most = 1.5 * float(limits.segment_bytes);
        let starts = std::iter::once(0.0).chain(self.segments.iter().map(|segment| segment.end));
        let oversized = self.segments.iter().zip(starts).filter(|(segment, start)| segment.end - start > most);
        oversized.map(|(segment, _)| segment.end).last()
    }

    pub(super) fn of(replica: &ReplicaLoad, limits: SizeLimits, share: f64, load: &VolumeLoad) -> Self {
        let mut last = Segment { end: 0.0, age: f64::MAX };
        let mut segments = Vec::with_capacity(replica.segments.len());
        if !replica.is_copying() {
            for segment in &replica.segments {
                last = Segment {
                    end: last.end + float(segment.bytes),
                    age: last.age.min(age(segment.written_at, load.now)),
                };
                segments.push(last);
            }
        } else if share > 0.0 {
            let bytes = float(replica.log_bytes() + replica.incoming);
            let span = float(limits.ms.unwrap_or(0)) / 1000.0;
            let parts = (1..=COPY_SEGMENTS).map(|number| f64::from(number) / f64::from(COPY_SEGMENTS));
            segments.extend(parts.map(|part| Segment { end: bytes * part, age: span * (1.0 - part) }));
        }
        let oldest =
            replica.begun.map(|at| age(at, load.now)).or(segments.first().map(|segment| segment.age)).unwrap_or(0.0);
        Self {
            path: replica.path.clone(),
            allocated: float(replica.bytes),
            active_age: segments.iter().rev().nth(1).map_or(oldest, |segment| segment.age),
            age: oldest,
            segments,
            share,
            // A segment that waits for its upload may wait for ever.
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
        let Some(progress) = replica.cleaned else { return };
        if replica.is_copying() || last_cleaned.is_none() && !progress.kept.is_confirmed {
            return;
        }
        // The first record of each key stays like a cleaned one.
        let cleaned_bytes = last_cleaned.map_or(0.0, |segment| segment.end) + float(progress.kept.key_set_bytes);
        let cleaned_bytes = cleaned_bytes.min(self.bytes());
        let copied = float(replica.returning);
        let compaction = Compaction { kept: progress.kept, cleaned_bytes, copied, is_overdue: false };
        let waiting = downtime + CLEANER_TIMEOUT + float(limits.cleaner.min_lag_ms) / 1000.0;
        let closed = self.segments.split_last().map_or(&[][..], |(_, closed)| closed);
        let waited =
            closed.iter().rfind(|segment| segment.age > waiting).map_or(0.0, |segment| segment.end - cleaned_bytes);
        let mut runs = self.cleaner_runs(compaction, 1.0, limits, self.share * bytes_per_s);
        runs.ends.closed = waited;
        let is_overdue = waited > 0.0 && runs.next_end() <= waited && copied == 0.0;
        self.compaction = Some(Compaction { is_overdue, ..compaction });
    }

    /// An alarm assumes that the cleaner keeps no more than its history shows, and a promise that it removes no more.
    pub(super) fn cleaning(&self, reach: Reach) -> Cleaning {
        let on_schedule = self.compaction.filter(|compaction| !compaction.is_overdue);
        let kept = match reach {
            Reach::Proved => self.compaction.map_or(0.0, |compaction| compaction.kept.lasting),
            Reach::Sustained => on_schedule.map_or(1.0, |compaction| compaction.kept.at_most),
        };
        Cleaning { kept, on_schedule }
    }

    pub(super) fn cleaner_runs(
        &self,
        compaction: Compaction,
        kept: f64,
        limits: SizeLimits,
        bytes_per_s: f64,
    ) -> CleanerRuns {
        let end = self.bytes() - compaction.cleaned_bytes;
        // Only a write rolls a segment.
        let (until_roll, size) = if bytes_per_s > 0.0 { self.rolls(limits, bytes_per_s) } else { (1.0, 1.0) };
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

    /// Adds the cleaner's `runs` to `effects`. Retention changes when the later ones come, so with it only the copy of
    /// the next run counts.
    pub(super) fn add_runs(
        &self,
        mut runs: CleanerRuns,
        has_retention: bool,
        moments: &[Moment],
        effects: &mut Effects,
    ) {
        let end = runs.ends.now;
        let position = |written: f64| if written < 0.0 { f64::MIN } else { end + self.share * written };
        for ((moment, deleted), peak) in moments.iter().zip(&mut effects.deleted).zip(&mut effects.peaks) {
            let cleaned = runs.advance(position(moment.settled), position(moment.written));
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
    pub(super) fn rolls(&self, limits: SizeLimits, bytes_per_s: f64) -> (f64, f64) {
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
