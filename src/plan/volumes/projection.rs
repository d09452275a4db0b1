//! Projects the usage of a volume. The verdict, the time left, the amount to free and every preview read this curve.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::curve::Curve;
use super::rate::{LOOK_AHEAD, Rate, Reach};
use super::source::Source;
use super::trace::{DAY, HOUR, float, whole};
use super::{Cause, Forecast, NEARLY_FULL, ReplicaLoad, Replication, SizeLimits, VolumeLoad};
use crate::format::file_name::DirName;
use crate::plan::retention::WhatIf;
use crate::terms::TopicPartition;

/// Deleted and temporary files are gone after this many seconds at most.
const RETURN_DELAY: f64 = 60.0;
/// The seconds between the points of a curve that comes close to the size of its volume.
const FINE_STEP: f64 = 300.0;
/// Writes are new for this many seconds.
const NEW_WRITES: f64 = 36.0;
/// A level is judged over at most this many seconds.
const MAX_VIEW: f64 = 120.0 * DAY;
/// A source with less than this share of the writes and of the data does not decide how far that is.
const MINOR_SHARE: f64 = 0.05;
/// A jump may be a burst until it has written one part in this many of the volume.
pub(super) const BURST_DIVISOR: u64 = 100;
/// A rate has jumped if it is this many times the average of the whole log. Bursty producers stay below that.
const JUMP_BY_SIZE: f64 = 10.0;

/// What the operator is about to do to a volume. The default is nothing.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Change {
    /// The new limits of each topic.
    pub(crate) limits: BTreeMap<String, WhatIf>,
    /// The highest `segment.bytes` of those topics.
    pub(crate) segment_bytes: Option<u64>,
    /// Whether those topics get `file.delete.delay.ms=0`.
    pub(crate) skips_delete_delay: bool,
    /// The bytes of the oldest records that are deleted now.
    pub(crate) records: u64,
    /// The other bytes that are freed.
    pub(crate) files: u64,
    /// The name of a partition dir whose writes leave the volume.
    pub(crate) moved: Option<String>,
    /// The bytes that a startup and its catch-up write first.
    pub(crate) startup: u64,
}

impl Change {
    /// Returns the limits that `source` has after the change.
    pub(super) fn applied_to(&self, source: &Source) -> SizeLimits {
        let Some(new) = source.cause.topic().and_then(|topic| self.limits.get(topic)) else {
            return source.limits;
        };
        let segment_bytes = source.limits.segment_bytes.min(self.segment_bytes.unwrap_or(u64::MAX));
        let mut limits = SizeLimits { segment_bytes, ..changed(source.limits, *new) };
        if self.skips_delete_delay {
            limits.delay_ms = limits.delay_ms.saturating_sub(std::mem::take(&mut limits.cleaner.delete_delay_ms));
        }
        limits
    }
}

/// Returns the partition that a current or a future replica's dir belongs to.
pub(super) fn partition_at(path: &Path) -> Option<TopicPartition> {
    DirName::parse(path.file_name()?.to_str()?).partition().cloned()
}

/// Everything that writes to a volume or is deleted from it.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Projection {
    pub(super) sources: Vec<Source>,
    pub(super) used: u64,
    /// The size without the blocks that are reserved for root.
    pub(super) capacity: u64,
    pub(super) returning: u64,
    /// Whether all of its log dirs are cordoned.
    pub(super) is_cordoned: bool,
    /// The partitions that are being moved here, with the bytes that each copy has so far.
    pub(super) arriving: Vec<(TopicPartition, u64)>,
    /// The rate of the writes that have just begun, whether or not they count yet.
    new_rate: u64,
}

// No rate or age is NaN.
impl Eq for Projection {}

/// Space that a size limit frees late. Kafka deletes a segment only once the newer ones have reached the limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct DelayedDeletion {
    pub(crate) bytes: u64,
    /// The bytes that the producers must write first.
    pub(crate) after_writes: u64,
}

impl Projection {
    pub(crate) fn of(load: &VolumeLoad) -> Self {
        let mut groups: BTreeMap<(&Cause, bool), Vec<&ReplicaLoad>> = BTreeMap::new();
        for replica in load.replicas().filter(|replica| !replica.segments.is_empty() || replica.incoming > 0) {
            let is_catching_up = replica.replication == Replication::CatchingUp;
            groups.entry((&replica.cause, is_catching_up)).or_default().push(replica);
            if is_catching_up {
                groups.entry((&Cause::CatchUp, true)).or_default().push(replica);
            }
        }
        let until = load.measured_at();
        let source = |((cause, _), replicas): ((&Cause, bool), Vec<&ReplicaLoad>)| {
            if cause.is_copy() {
                Source::of_copy(cause.clone(), &replicas, until)
            } else {
                Source::of_topic(cause.clone(), &replicas, load, until)
            }
        };
        let mut sources: Vec<Source> = groups.into_iter().map(source).collect();
        let (rest, files): (Vec<_>, Vec<_>) = load.others.iter().partition(|other| other.0 == Cause::Unexplained);
        let files: Vec<_> = files.iter().map(|other| Source::new(other.0.clone(), Rate::current(&other.1))).collect();
        let named: f64 = files.iter().map(|source| source.rate.bytes_per_s).sum();
        let unexplained = rest.first().map(|other| Rate::current(&other.1));
        let new_rate = whole(
            sources.iter().map(|source| &source.rate).chain(&unexplained).map(|rate| rate.newer_than(NEW_WRITES)).sum(),
        );
        // The rest includes the named files, so only one of the two counts.
        match rest.first().map(|other| Rate::persistent(&other.1)).filter(|rate| rate.bytes_per_s > 2.0 * named) {
            Some(rate) => sources.push(Source::new(Cause::Unexplained, rate)),
            None => sources.extend(files),
        }
        let used = load.space.used();
        let returning = load.replicas().map(|replica| replica.returning).sum();
        let copies = load.replicas().filter(|replica| replica.cause == Cause::Move);
        let arriving = copies.filter_map(|copy| Some((partition_at(&copy.path)?, copy.bytes))).collect();
        let capacity = used.saturating_add(load.space.free);
        let is_cordoned = !load.dirs.is_empty() && load.cordoned == load.dirs;
        let mut projection = Self { sources, used, capacity, returning, is_cordoned, arriving, new_rate };
        let jumps: Vec<bool> = projection.sources.iter().map(|source| projection.is_jump(source)).collect();
        for (source, has_jumped) in projection.sources.iter_mut().zip(jumps) {
            source.has_jumped = has_jumped;
        }
        projection
    }

    /// Checks whether the rate of `source` has jumped, and is more than a burst.
    fn is_jump(&self, source: &Source) -> bool {
        // The rate of a leader or under a quota has no history, but the size of the log shows the earlier one.
        let size = source.bytes().max(float(self.capacity / BURST_DIVISOR));
        if !source.limits.is_compacted && source.rate.usual() * source.age() > JUMP_BY_SIZE * size {
            return true;
        }
        let burst = whole(source.jump_bytes);
        if burst == 0 {
            return false;
        }
        if burst > self.capacity / BURST_DIVISOR {
            return true;
        }
        // A smaller one is the cause only if it fills a volume that would have room without it.
        let may_fill = float(burst) * LOOK_AHEAD >= float(self.capacity - self.used);
        let was_nearly_full = self.used.saturating_sub(burst) >= self.capacity / 100 * NEARLY_FULL;
        may_fill && !was_nearly_full && !self.fills_at_lasting_rates(DAY)
    }

    /// Returns the future of the volume after `change`.
    pub(crate) fn forecast(&self, change: &Change) -> Forecast {
        let used = self.used.saturating_add(change.startup).saturating_sub(change.records.saturating_add(change.files));
        let mut step = DAY;
        let mut sustained = self.curve(change, Reach::Sustained);
        // Near the top, it matters whether the peak before one deletion fits.
        if sustained.need(whole(DAY)) > self.capacity.saturating_sub(used) / 2 {
            (step, sustained) = (FINE_STEP, self.sampled(change, Reach::Sustained, FINE_STEP));
        }
        let proved = self.sampled(change, Reach::Proved, step);
        Forecast::new(used.min(self.capacity), self.capacity, proved, sustained, self.view())
    }

    /// Returns the seconds for which the history of the major sources says anything.
    pub(super) fn view(&self) -> f64 {
        let rates = self.sources.iter().map(|source| source.rate.sustained());
        let least = (rates.clone().sum::<f64>() * MINOR_SHARE).min(rates.fold(0.0, f64::max));
        let is_major =
            |source: &&Source| source.rate.sustained() >= least || source.bytes() > MINOR_SHARE * float(self.used);
        let major = self.sources.iter().filter(is_major);
        major.map(|source| source.rate.horizon(Reach::Proved)).fold(HOUR, f64::max).min(MAX_VIEW)
    }

    pub(crate) fn view_s(&self) -> u64 {
        whole(self.view())
    }

    /// Checks whether a replica on the volume is known to be fetching a backlog.
    pub(crate) fn is_catching_up(&self) -> bool {
        self.sources.iter().any(Source::is_fetching)
    }

    pub(super) fn curve(&self, change: &Change, reach: Reach) -> Curve {
        self.sampled(change, reach, DAY)
    }

    fn sampled(&self, change: &Change, reach: Reach, max_step: f64) -> Curve {
        let mut curve = Curve::flat(max_step);
        for source in &self.sources {
            let limits = change.applied_to(source);
            source.add_to(&mut curve.0, limits, reach, change.moved.as_deref());
        }
        let delay = float(self.delay_s()).min(RETURN_DELAY);
        for totals in curve.0.iter_mut().filter(|totals| totals.time > delay) {
            totals.deleted += float(self.returning);
        }
        curve.without_oldest(change.records)
    }

    /// Checks whether the volume would be full within a day if all rates went on.
    pub(crate) fn may_fill(&self) -> bool {
        let free = self.capacity - self.used;
        let written: f64 = self.sources.iter().map(|source| source.rate.written(DAY, Reach::Sustained)).sum();
        written > float(free) && self.curve(&Change::default(), Reach::Sustained).need(whole(DAY)) > free
    }

    /// Returns how long the free space would last under the writes that began in the last half minute.
    pub(crate) fn lasts_under_new_writes(&self) -> Option<u64> {
        (self.capacity - self.used).checked_div(self.new_rate)
    }

    /// Returns the longest time from reaching a limit to the removal of a file, in seconds.
    pub(crate) fn delay_s(&self) -> u64 {
        let known = self.sources.iter().filter(|source| source.limits.deletes).map(|source| source.limits.delay_ms);
        known.max().unwrap_or(SizeLimits::NONE.delay_ms).div_ceil(1000)
    }

    /// Returns the bytes that the next retention check deletes under the limits of `change`, and only under those.
    pub(crate) fn deleted_by(&self, change: &Change) -> u64 {
        let deleted = |change: &Change| self.curve(change, Reach::Proved).at(self.first_check()).deleted;
        whole(deleted(change) - deleted(&Change::default()))
    }

    /// Returns the bytes that the next retention check frees under the present limits.
    pub(crate) fn deleted_at_check(&self) -> u64 {
        whole(self.curve(&Change::default(), Reach::Proved).at(self.first_check()).deleted)
    }

    /// Returns what is still on disk of the deleted segments, and of the oversized ones of `topics`.
    pub(crate) fn delayed_deletion(&self, topics: &BTreeSet<String>) -> DelayedDeletion {
        let is_named = |source: &&Source| source.cause.topic().is_some_and(|topic| topics.contains(topic));
        let mut all = DelayedDeletion { bytes: self.returning, after_writes: 0 };
        for deletion in self.sources.iter().filter(is_named).flat_map(Source::delayed_deletions) {
            all.bytes += deletion.bytes;
            all.after_writes += deletion.after_writes;
        }
        all
    }

    /// Returns a time by which a curve shows the effect of new limits.
    pub(super) fn first_check(&self) -> f64 {
        (float(self.delay_s()) * 1.1).max(5.0)
    }

    /// Returns the seconds of records that a size limit keeps of a topic: at its rate, or else of those on disk.
    pub(crate) fn seconds_in(&self, topic: &str, bytes: u64) -> Option<u64> {
        let sources = self.sources.iter().filter(|source| source.cause.topic() == Some(topic));
        sources.filter_map(|source| source.seconds_in(bytes).or_else(|| source.age_of_newest(bytes))).map(whole).min()
    }
}

/// The limits of a tiered topic are its local ones, which a change of the total ones can only lower.
fn changed(limits: SizeLimits, new: WhatIf) -> SizeLimits {
    if !limits.deletes {
        return limits;
    }
    let limit = |new: Option<i64>, old: Option<u64>| match new {
        Some(new) if limits.is_tiered => u64::try_from(new).into_iter().chain(old).min(),
        Some(new) => u64::try_from(new).ok(),
        None => old,
    };
    SizeLimits { ms: limit(new.retention_ms, limits.ms), bytes: limit(new.retention_bytes, limits.bytes), ..limits }
}
