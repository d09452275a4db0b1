//! Remembers what was seen on a volume, which shows what the times of its files do not.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use super::trace::{DAY, DETAILED_SPAN, MIN_PERIOD, age, float};
use super::{Cause, SegmentTimes, Trace, VolumeLoad};
use crate::terms::Timestamp;

/// Beyond the recent ones, two samples that are kept are about this share of their age apart.
const MIN_GAP: f64 = 0.15;
/// A log that has not changed for this many seconds was idle, and not just between two batches.
const IDLE: f64 = 10.0;
/// A sample that is older than this many seconds says little about the current rate.
pub(super) const MAX_RECENT: f64 = 90.0;

/// Sizes over time, oldest first. The older they are, the fewer are kept.
#[derive(Debug, Clone, Default)]
pub(crate) struct Sizes(Vec<(Timestamp, u64)>);

impl Sizes {
    pub(crate) fn note(&mut self, at: Timestamp, size: u64) {
        push(&mut self.0, (at, size), |sample| sample.0);
    }

    pub(crate) fn trace(&self) -> Trace {
        Trace::of_sizes(&self.0)
    }

    /// Returns the growth per second in the last `seconds`, or since the sample before them.
    pub(crate) fn rate(&self, seconds: f64) -> u64 {
        let trace = self.trace();
        super::trace::whole(trace.rate(0.0..seconds.min(trace.span())))
    }
}

/// The files of one folder that is not Kafka's.
#[derive(Debug, Clone)]
pub(crate) struct FolderSample {
    pub(crate) dir: PathBuf,
    pub(crate) bytes: u64,
    /// The largest of the files that are being written, its size, and when it was created.
    pub(crate) file: PathBuf,
    pub(crate) file_bytes: u64,
    pub(crate) created: Option<Timestamp>,
}

#[derive(Debug, Default)]
struct LogSamples {
    active: Vec<SegmentTimes>,
    /// The base offset of a segment that retention should have deleted, and when that was first seen.
    overdue: Option<(i64, Timestamp)>,
}

/// The samples of one volume.
#[derive(Debug, Default)]
pub(crate) struct VolumeSamples {
    logs: HashMap<PathBuf, LogSamples>,
    /// The first size of each folder, and all its sizes.
    folders: HashMap<PathBuf, (u64, Sizes)>,
    /// The bytes outside of the partition dirs.
    rest: Sizes,
}

impl VolumeSamples {
    /// Remembers the sizes in `load` and `folders`, and gives `load` all that was seen so far.
    pub(crate) fn note(&mut self, load: &mut VolumeLoad, folders: &[FolderSample]) {
        let now = load.now;
        let mut before = std::mem::take(&mut self.logs);
        for replica in load.replicas_mut() {
            let mut log = before.remove(&replica.path).unwrap_or_default();
            if replica.is_copying() {
                continue;
            }
            let Some(mut active) = replica.segments.last().copied() else {
                continue;
            };
            if age(active.written_at, now) > IDLE {
                active.written_at = now;
            }
            log.active.retain(|sample| (sample.base_offset, sample.bytes) < (active.base_offset, active.bytes));
            push(&mut log.active, active, |sample| sample.written_at);
            replica.samples.clone_from(&log.active);
            // A limit that was just lowered leaves overdue segments too, but only until the next retention check.
            let first = if replica.is_overdue(now) {
                replica.segments.first().map(|segment| segment.base_offset)
            } else {
                None
            };
            log.overdue = first.map(|first| log.overdue.filter(|overdue| overdue.0 == first).unwrap_or((first, now)));
            let grace = replica.limits.map_or(0.0, |limits| float(limits.delay_ms) / 500.0).max(MAX_RECENT);
            replica.is_blocked = log.overdue.is_some_and(|overdue| age(overdue.1, now) > grace);
            self.logs.insert(replica.path.clone(), log);
        }
        self.folders.retain(|dir, _| folders.iter().any(|folder| folder.dir == *dir));
        load.others = folders.iter().filter_map(|folder| self.note_folder(folder, now)).collect();
        if load.replicas.is_some() {
            self.rest.note(now, load.other_bytes());
            load.others.push((Cause::Unexplained, self.rest.trace()));
        }
    }

    /// Returns the growth of a folder, once it was seen to grow.
    fn note_folder(&mut self, folder: &FolderSample, now: Timestamp) -> Option<(Cause, Trace)> {
        let (first, sizes) = self.folders.entry(folder.dir.clone()).or_insert_with(|| {
            let created = folder.created.map(|at| (at, folder.bytes.saturating_sub(folder.file_bytes)));
            (folder.bytes, Sizes(created.into_iter().collect()))
        });
        sizes.note(now, folder.bytes);
        let grown = folder.bytes.checked_sub(*first).filter(|bytes| *bytes > 0)?;
        let name = if folder.file_bytes >= grown { &folder.file } else { &folder.dir };
        Some((Cause::File(name.clone()), sizes.trace()))
    }

    /// Returns the folders that are being sampled.
    pub(crate) fn folders(&self) -> impl Iterator<Item = &Path> {
        self.folders.keys().map(PathBuf::as_path)
    }

    /// Checks whether files in other folders have just grown fast enough to use up `free` bytes in two days.
    pub(crate) fn has_unnamed_growth(&self, free: u64) -> bool {
        let named: u64 = self.folders.values().map(|folder| folder.1.rate(IDLE)).sum();
        float(self.rest.rate(IDLE).saturating_sub(2 * named)) * 2.0 * DAY > float(free)
    }

    /// Checks whether the samples show the rates at `now`.
    pub(crate) fn is_current(&self, now: Timestamp) -> bool {
        self.rest.0.iter().any(|sample| (MIN_PERIOD + 0.4..MAX_RECENT).contains(&age(sample.0, now)))
    }
}

/// Appends a sample, and thins out the older ones. If the clock has gone back, the later samples are dropped.
fn push<T>(samples: &mut Vec<T>, new: T, time: impl Fn(&T) -> Timestamp) {
    let now = time(&new);
    samples.retain(|sample| time(sample) < now);
    let outdated = samples.iter().skip(1).take_while(|sample| age(time(sample), now) > DETAILED_SPAN).count();
    samples.drain(..outdated);
    samples.dedup_by(|later, kept| age(time(kept), time(later)) < MIN_GAP * (age(time(later), now) - MAX_RECENT));
    samples.push(new);
}
