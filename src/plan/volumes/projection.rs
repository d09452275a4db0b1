//! Projects the usage of a volume. The verdict, the time left, the amount to free and every preview read this curve.
//!
//! A *source* is one thing that takes space, such as a topic. The `Curve` adds up the bytes that all sources will write
//! and Kafka will delete over the next year. Usage rises and falls with each deletion, and its *level* is the height at
//! which those peaks settle. A `VolumeForecast` reads from the curve whether the volume fills or reaches a level. The
//! *view* is how far ahead the history of the rates allows that judgment. A `Heading` says where the volume ends up
//! after the steps that krescue suggests. A rate is extended as far ahead as its history supports (`Proved`), or
//! forever (`Sustained`).

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::rate::{DAY, HOUR, LOOK_AHEAD, Rate, RateReach, float, whole};
use super::source::UsageSource;
use super::{NEARLY_FULL, ReplicaLoad, ReplicationState, SizeLimits, UsageCause, VolumeLoad};
use crate::format::file_name::DirName;
use crate::plan::retention::WhatIf;
use crate::terms::TopicPartition;

/// Deleted and temporary files are gone after this many seconds at most.
const RETURN_DELAY_S: f64 = 60.0;
/// The seconds between the points of a curve that comes close to the size of its volume.
const FINE_STEP: f64 = 300.0;
/// Writes are new until their rate has held for this many seconds.
const NEW_WRITES_S: f64 = 36.0;
/// A level is judged over at most this many seconds.
const MAX_VIEW: f64 = 120.0 * DAY;
/// A source with less than this share of the writes and of the data has no effect on the view.
const MINOR_SHARE: f64 = 0.05;
/// A sudden rise of a rate may be a harmless burst until it has written one part in this many of the volume.
pub(super) const BURST_DIVISOR: u64 = 100;
/// A rate has jumped if it is this many times the average of the whole log. Bursty producers stay below that.
const JUMP_BY_SIZE: f64 = 10.0;

/// Each point of a curve is this share further from now than the one before.
const CURVE_STEP: f64 = 0.08;
/// The seconds from now to the second point.
const FIRST_STEP: f64 = 5.0;

/// Usages that differ by less than this share of the volume are the same level.
const SAME_LEVEL: f64 = 0.02;
/// The view ends where rates that have not held long enough would add this share of the volume.
const MAX_DOUBT: f64 = 0.05;
/// A volume still grows if its peaks rise by more than this share of the bytes written meanwhile.
const MAX_LEVEL_RISE: f64 = 0.1;

/// The values of `segment.ms` that are suggested, in seconds.
const SEGMENT_SECONDS: [u64; 3] = [86_400, 21_600, 3_600];
/// A suggested segment lasts at most one part in this many of its topic's retention.
const RETENTION_DIVISOR: u64 = 7;
/// A `Heading` ignores a change of less than this many percentage points.
const LEVEL_PERCENT: f64 = 1.5;

/// What the operator is about to do to a volume. The default is nothing.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct VolumeChange {
    /// The new limits of each topic.
    pub(crate) limits: BTreeMap<String, WhatIf>,
    /// The highest `segment.bytes` of those topics.
    pub(crate) segment_bytes: Option<u64>,
    /// Whether those topics get `file.delete.delay.ms=0`.
    pub(crate) skips_delete_delay: bool,
    /// The bytes of the oldest records that are deleted now.
    pub(crate) deleted_record_bytes: u64,
    /// The other bytes that are freed.
    pub(crate) freed_file_bytes: u64,
    /// The name of a partition dir whose writes leave the volume.
    pub(crate) moved: Option<String>,
    /// The bytes that a startup and its catch-up write first.
    pub(crate) startup_bytes: u64,
}

impl VolumeChange {
    pub(super) fn applied_to(&self, source: &UsageSource) -> SizeLimits {
        let Some(new) = source.cause.topic().and_then(|topic| self.limits.get(topic)) else {
            return source.limits;
        };
        let segment_bytes = source.limits.segment_bytes.min(self.segment_bytes.unwrap_or(u64::MAX));
        let mut limits = SizeLimits { segment_bytes, ..with_retention(source.limits, *new) };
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
    pub(super) sources: Vec<UsageSource>,
    pub(super) used: u64,
    /// The size without the blocks that are reserved for root.
    pub(super) capacity: u64,
    /// The used bytes that become free by themselves: deleted and temporary files, and preallocated blocks.
    pub(super) self_freeing: u64,
    /// Whether all of its log dirs are cordoned.
    pub(super) is_cordoned: bool,
    /// The partitions that are being moved here, with the bytes that each copy has so far.
    pub(super) arriving: Vec<(TopicPartition, u64)>,
    /// The bytes per second of the new writes, even of those that are too brief for the curve.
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
    /// Builds one source for each topic, kind of replica copy and growing file, and finds those whose rate has jumped.
    pub(crate) fn from_load(load: &VolumeLoad) -> Self {
        let mut sources = replica_sources(load);
        let files = load.other_growth.iter().filter(|(cause, _)| *cause != UsageCause::Unexplained);
        let files: Vec<_> = files.map(|(cause, trace)| UsageSource::new(cause.clone(), Rate::current(trace))).collect();
        let files_rate: f64 = files.iter().map(|source| source.rate.bytes_per_s).sum();
        let unexplained = load.other_growth.iter().find(|(cause, _)| *cause == UsageCause::Unexplained);
        let unexplained_rate = unexplained.map(|(_, trace)| Rate::current(trace));
        let rates = sources.iter().map(|source| &source.rate).chain(&unexplained_rate);
        let new_rate = whole(rates.map(|rate| rate.newer_than(NEW_WRITES_S)).sum());
        // The unexplained growth includes that of the identified files, so only one of the two counts. The files are
        // used if they explain at least half of it.
        match unexplained.map(|(_, trace)| Rate::persistent(trace)) {
            Some(rate) if rate.bytes_per_s > 2.0 * files_rate => {
                sources.push(UsageSource::new(UsageCause::Unexplained, rate));
            }
            _ => sources.extend(files),
        }
        let used = load.space.used();
        let self_freeing = load.replicas().map(|replica| replica.self_freeing).sum();
        let copies = load.replicas().filter(|replica| replica.cause == UsageCause::Move);
        let arriving = copies.filter_map(|copy| Some((partition_at(&copy.path)?, copy.bytes))).collect();
        let capacity = used.saturating_add(load.space.free);
        let is_cordoned = !load.dirs.is_empty() && load.cordoned == load.dirs;
        let mut projection = Self { sources, used, capacity, self_freeing, is_cordoned, arriving, new_rate };
        let jumps: Vec<bool> = projection.sources.iter().map(|source| projection.is_jump(source)).collect();
        for (source, has_jumped) in projection.sources.iter_mut().zip(jumps) {
            source.has_jumped = has_jumped;
        }
        projection
    }

    /// Checks whether the rate of `source` has jumped, and is more than a burst.
    fn is_jump(&self, source: &UsageSource) -> bool {
        // A rate from a leader or under a quota has no history to compare with. It has jumped if the log would be many
        // times larger, had it always grown so fast.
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
        // A smaller burst is a jump only if it may fill a volume that would have room without it. A burst is expected
        // to write `LOOK_AHEAD` times as much again.
        let may_fill = float(burst) * LOOK_AHEAD >= float(self.capacity - self.used);
        let was_nearly_full = self.used.saturating_sub(burst) >= self.capacity / 100 * NEARLY_FULL;
        may_fill && !was_nearly_full && !self.fills_at_lasting_rates(DAY)
    }

    pub(crate) fn forecast(&self, change: &VolumeChange) -> VolumeForecast {
        let used = self
            .used
            .saturating_add(change.startup_bytes)
            .saturating_sub(change.deleted_record_bytes.saturating_add(change.freed_file_bytes));
        let mut step = DAY;
        let mut sustained = self.curve(change, RateReach::Sustained);
        // If the next day needs over half of the free space, sample finely to catch the peaks between deletions.
        if sustained.peak_need(whole(DAY)) > self.capacity.saturating_sub(used) / 2 {
            step = FINE_STEP;
            sustained = self.curve_with_step(change, RateReach::Sustained, step);
        }
        let proved = self.curve_with_step(change, RateReach::Proved, step);
        VolumeForecast::new(used.min(self.capacity), self.capacity, proved, sustained, self.forecast_span())
    }

    /// Returns the view in seconds: the furthest that the history of any major source allows a forecast.
    pub(super) fn forecast_span(&self) -> f64 {
        let rates = self.sources.iter().map(|source| source.rate.sustained());
        let min_rate = (rates.clone().sum::<f64>() * MINOR_SHARE).min(rates.fold(0.0, f64::max));
        let min_bytes = MINOR_SHARE * float(self.used);
        let is_major = |source: &&UsageSource| source.rate.sustained() >= min_rate || source.bytes() > min_bytes;
        let major = self.sources.iter().filter(is_major);
        major.map(|source| source.rate.horizon(RateReach::Proved)).fold(HOUR, f64::max).min(MAX_VIEW)
    }

    pub(crate) fn forecast_span_s(&self) -> u64 {
        whole(self.forecast_span())
    }

    /// Checks whether a replica on the volume is known to be fetching a backlog.
    pub(crate) fn is_catching_up(&self) -> bool {
        self.sources.iter().any(UsageSource::is_fetching)
    }

    /// Adds up all sources after `change`. `reach` says how long their rates are assumed to go on.
    pub(super) fn curve(&self, change: &VolumeChange, reach: RateReach) -> Curve {
        self.curve_with_step(change, reach, DAY)
    }

    fn curve_with_step(&self, change: &VolumeChange, reach: RateReach, max_step: f64) -> Curve {
        let mut curve = Curve::flat(max_step);
        for source in &self.sources {
            let limits = change.applied_to(source);
            source.add_to(&mut curve.0, limits, reach, change.moved.as_deref());
        }
        let delay = float(self.delay_s()).min(RETURN_DELAY_S);
        for totals in curve.0.iter_mut().filter(|totals| totals.time > delay) {
            totals.deleted += float(self.self_freeing);
        }
        curve.without_oldest(change.deleted_record_bytes)
    }

    /// Checks whether the volume would be full within a day if all rates went on.
    pub(crate) fn may_fill(&self) -> bool {
        let free = self.capacity - self.used;
        let written: f64 = self.sources.iter().map(|source| source.rate.written(DAY, RateReach::Sustained)).sum();
        written > float(free) && self.curve(&VolumeChange::default(), RateReach::Sustained).peak_need(whole(DAY)) > free
    }

    /// Returns how long the free space would last under the writes that began in the last half minute.
    pub(crate) fn lasts_under_new_writes(&self) -> Option<u64> {
        (self.capacity - self.used).checked_div(self.new_rate)
    }

    /// Returns the longest time from reaching a limit to the removal of a file, in seconds.
    pub(crate) fn delay_s(&self) -> u64 {
        let delays = self.sources.iter().filter(|source| source.limits.deletes).map(|source| source.limits.delay_ms);
        delays.max().unwrap_or(SizeLimits::NONE.delay_ms).div_ceil(1000)
    }

    /// Returns the bytes that the next retention check deletes under the limits of `change`, and only under those.
    pub(crate) fn deleted_by(&self, change: &VolumeChange) -> u64 {
        let deleted = |change: &VolumeChange| self.curve(change, RateReach::Proved).at(self.first_check()).deleted;
        whole(deleted(change) - deleted(&VolumeChange::default()))
    }

    /// Returns the bytes that the next retention check frees under the present limits.
    pub(crate) fn deleted_at_check(&self) -> u64 {
        whole(self.curve(&VolumeChange::default(), RateReach::Proved).at(self.first_check()).deleted)
    }

    /// Returns what is still on disk of the deleted segments, and of the oversized ones of `topics`.
    pub(crate) fn delayed_deletion(&self, topics: &BTreeSet<String>) -> DelayedDeletion {
        let is_named = |source: &&UsageSource| source.cause.topic().is_some_and(|topic| topics.contains(topic));
        let mut all = DelayedDeletion { bytes: self.self_freeing, after_writes: 0 };
        for deletion in self.sources.iter().filter(is_named).flat_map(UsageSource::delayed_deletions) {
            all.bytes += deletion.bytes;
            all.after_writes += deletion.after_writes;
        }
        all
    }

    /// Returns the seconds until a curve shows the effect of new limits. The margin of 10% covers the distance between
    /// two of its points.
    pub(super) fn first_check(&self) -> f64 {
        (float(self.delay_s()) * 1.1).max(5.0)
    }

    /// Returns how many seconds of records a size limit of `bytes` keeps of `topic`. That follows from the write rate,
    /// or without writes from the ages of the segments on disk.
    pub(crate) fn seconds_in(&self, topic: &str, bytes: u64) -> Option<u64> {
        let seconds = |source: &UsageSource| source.seconds_in(bytes).or_else(|| source.age_kept_by(bytes));
        self.sources_of(topic).filter_map(seconds).map(whole).min()
    }

    pub(super) fn sources_of(&self, topic: &str) -> impl Iterator<Item = &UsageSource> {
        self.sources.iter().filter(move |source| source.cause.topic() == Some(topic))
    }

    /// Returns the topics whose segments span so much time that they keep expired records.
    pub(crate) fn segment_savings(&self) -> Vec<SegmentSaving> {
        let mut savings = Vec::new();
        for source in self.sources.iter().filter(|source| !source.limits.is_compacted && !source.limits.is_tiered) {
            let UsageCause::Topic(topic) = &source.cause else { continue };
            let SizeLimits { ms: Some(kept_ms), bytes: None, .. } = source.limits else { continue };
            // The rate is known only back to the oldest record, so suggest no segment that spans more time.
            let fits = |seconds: &u64| *seconds <= kept_ms / 1000 / RETENTION_DIVISOR && float(*seconds) < source.age();
            let Some(segment_seconds) = SEGMENT_SECONDS.into_iter().find(fits) else { continue };
            let rate = source.lasting_rate.sustained();
            let all_segments = float(source.limits.segment_bytes) * float(source.partitions());
            let segment_now = all_segments.min(rate * float(source.limits.segment_ms) / 1000.0);
            let bytes = whole(((segment_now - rate * float(segment_seconds)) / 2.0).clamp(0.0, source.bytes()));
            if bytes > 0 {
                savings.push(SegmentSaving { topic: topic.clone(), segment_seconds, bytes });
            }
        }
        savings
    }
}

/// Groups the replicas by topic. One that is catching up counts twice: for its topic's new writes and for its backlog.
fn replica_sources(load: &VolumeLoad) -> Vec<UsageSource> {
    let mut groups: BTreeMap<(&UsageCause, bool), Vec<&ReplicaLoad>> = BTreeMap::new();
    for replica in load.replicas().filter(|replica| !replica.segments.is_empty() || replica.incoming > 0) {
        let is_catching_up = replica.replication == ReplicationState::CatchingUp;
        groups.entry((&replica.cause, is_catching_up)).or_default().push(replica);
        if is_catching_up {
            groups.entry((&UsageCause::CatchUp, true)).or_default().push(replica);
        }
    }
    let until = load.measured_at();
    let sources = groups.into_iter().map(|((cause, _), replicas)| {
        if cause.is_copy() {
            UsageSource::for_copy(cause.clone(), &replicas, until)
        } else {
            UsageSource::for_topic(cause.clone(), &replicas, load, until)
        }
    });
    sources.collect()
}

/// Returns `limits` with the `new` retention. Those of a tiered topic are its local ones, which `new` can only lower.
fn with_retention(limits: SizeLimits, new: WhatIf) -> SizeLimits {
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

/// The totals from now until `time`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct CurveTotals {
    pub(super) time: f64,
    pub(super) written: f64,
    pub(super) deleted: f64,
}

impl CurveTotals {
    pub(super) fn at(time: f64) -> Self {
        Self { time, written: 0.0, deleted: 0.0 }
    }

    pub(super) fn growth(self) -> f64 {
        self.written - self.deleted
    }
}

/// The bytes that will be written to a volume and deleted from it. The default is that of an unchanging volume.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct Curve(pub(super) Vec<CurveTotals>);

// No total is NaN.
impl Eq for Curve {}

impl Curve {
    /// Returns a curve without changes. In the first day, its points are at most `max_step` seconds apart.
    fn flat(max_step: f64) -> Self {
        let next = |time: &f64| Some(time + (time * CURVE_STEP).min(if *time < DAY { max_step } else { f64::MAX }));
        let later = std::iter::successors(Some(FIRST_STEP), next).take_while(|time| *time < 365.0 * DAY);
        Self(std::iter::once(0.0).chain(later).map(CurveTotals::at).collect())
    }

    /// Returns the curve of writes that nothing deletes.
    #[cfg(test)]
    pub(crate) fn steady(bytes_per_s: u64) -> Self {
        let point = |time: f64| CurveTotals { written: float(bytes_per_s) * time, ..CurveTotals::at(time) };
        Self(vec![point(0.0), point(365.0 * DAY)])
    }

    /// Returns the curve after `bytes` of the oldest records were deleted. Retention cannot delete those again.
    pub(crate) fn without_oldest(&self, bytes: u64) -> Self {
        let reduced = |point: &CurveTotals| CurveTotals { deleted: (point.deleted - float(bytes)).max(0.0), ..*point };
        Self(self.0.iter().map(reduced).collect())
    }

    /// Returns the seconds until `free` bytes are used up.
    pub(crate) fn seconds_until_full(&self, free: u64) -> Option<u64> {
        // Interpolate between the last point that fits and the first one that does not.
        let (a, b) = self.0.iter().zip(self.0.iter().skip(1)).find(|(_, b)| b.growth() > float(free))?;
        Some(whole(a.time + (b.time - a.time) * (float(free) - a.growth()) / (b.growth() - a.growth())))
    }

    /// Returns the most space that the next `seconds` need.
    pub(crate) fn peak_need(&self, seconds: u64) -> u64 {
        whole(self.peak(0.0, float(seconds)))
    }

    /// Returns how many bytes of the oldest records must be deleted, so that `free` bytes hold `reserved` more and then
    /// the next `seconds`.
    pub(crate) fn shortage(&self, free: u64, reserved: u64, seconds: u64) -> u64 {
        let room = float(free) - float(reserved);
        let end = self.at(float(seconds));
        let points = self.0.iter().take_while(|point| point.time < end.time).chain([&end]);
        // Retention would delete the same oldest records, so its deletions do not reduce the shortage.
        points.filter(|point| point.growth() > room).map(|point| whole(point.written - room)).max().unwrap_or(0)
    }

    /// Returns the highest growth between two times. It is negative while the usage is lower than now.
    pub(super) fn peak(&self, from: f64, to: f64) -> f64 {
        let between = self.0.iter().filter(|point| point.time >= from && point.time <= to);
        between.map(|point| point.growth()).fold(self.at(to).growth(), f64::max)
    }

    pub(super) fn at(&self, time: f64) -> CurveTotals {
        let (before, after) = self.0.split_at(self.0.partition_point(|point| point.time <= time));
        let (Some(a), Some(b)) = (before.last(), after.first()) else {
            return before.last().copied().unwrap_or(CurveTotals::at(time));
        };
        let between = |from: f64, to: f64| from + (to - from) * (time - a.time) / (b.time - a.time);
        CurveTotals { time, written: between(a.written, b.written), deleted: between(a.deleted, b.deleted) }
    }
}

/// Returns a time that is not before the first point after `time`.
pub(super) fn next_time(time: f64) -> f64 {
    (time + time * CURVE_STEP).max(FIRST_STEP)
}

/// Where a volume is heading. A level is the used bytes at the peaks between two deletions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum VolumeOutlook {
    /// It is full after this time.
    Full { seconds: u64 },
    /// It rises or falls to a level.
    LevelsOff { bytes: u64, seconds: u64 },
    /// It is still growing at the end of the view.
    Grows { bytes: u64, seconds: u64 },
    /// It is at its level already.
    Steady { bytes: u64 },
}

impl VolumeOutlook {
    pub(crate) fn full_in(self) -> Option<u64> {
        if let Self::Full { seconds } = self { Some(seconds) } else { None }
    }

    /// Returns the level, and the seconds until it is reached.
    pub(crate) fn level(self) -> Option<(u64, u64)> {
        match self {
            Self::LevelsOff { bytes, seconds } => Some((bytes, seconds)),
            Self::Steady { bytes } => Some((bytes, 0)),
            Self::Full { .. } | Self::Grows { .. } => None,
        }
    }
}

/// The usage of a volume over time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct VolumeForecast {
    pub(crate) used: u64,
    pub(crate) capacity: u64,
    pub(crate) outlook: VolumeOutlook,
    /// The curve as far as the history of each rate supports it.
    pub(crate) proved: Curve,
    /// The curve if all rates go on.
    pub(crate) sustained: Curve,
    /// The seconds for which the outlook holds.
    pub(crate) view_s: u64,
}

impl VolumeForecast {
    fn new(used: u64, capacity: u64, proved: Curve, sustained: Curve, view: f64) -> Self {
        let mut proved_peak = 0.0_f64;
        let free = float(capacity - used);
        // End the view where the two curves part, because the outlook would then rest on rates that are too new.
        let agreed = proved.0.iter().zip(&sustained.0).take_while(|(proved, sustained)| {
            proved_peak = proved_peak.max(proved.growth());
            sustained.growth() <= free.min(proved_peak + MAX_DOUBT * float(capacity))
        });
        let view = agreed.last().map_or(0.0, |(point, _)| point.time).min(view);
        let outlook = match proved.seconds_until_full(capacity - used) {
            Some(seconds) => VolumeOutlook::Full { seconds },
            None => outlook_without_filling(&sustained, view, float(used), SAME_LEVEL * float(capacity)),
        };
        Self { used, capacity, outlook, proved, sustained, view_s: outlook.full_in().unwrap_or(whole(view)) }
    }

    /// Returns the used bytes at the end of the view.
    pub(crate) fn final_usage(&self) -> u64 {
        match self.outlook {
            VolumeOutlook::Full { .. } => self.capacity,
            VolumeOutlook::LevelsOff { bytes, .. }
            | VolumeOutlook::Grows { bytes, .. }
            | VolumeOutlook::Steady { bytes } => bytes,
        }
    }

    /// Returns `bytes` in percent of the volume, rounded up as in `df`.
    pub(crate) fn percent(&self, bytes: u64) -> u64 {
        u64::try_from((u128::from(bytes) * 100).div_ceil(self.capacity.max(1).into())).unwrap_or(u64::MAX)
    }

    /// Returns the highest usage in each of `count` equal parts of the next `seconds`, as far as the outlook holds.
    pub(crate) fn usage(&self, seconds: u64, count: u16) -> Vec<u64> {
        let curve = if self.outlook.full_in().is_some() { &self.proved } else { &self.sustained };
        let edge = |part: u16| float(seconds) * f64::from(part) / f64::from(count);
        let parts = (0..count).take_while(|part| self.outlook.level().is_some() || edge(*part) <= float(self.view_s));
        let usage = |part: u16| match self.outlook.level() {
            // Once the level is reached, show it, because late points are too far apart to show each deletion.
            Some((level, reached)) if edge(part) >= float(reached) => level,
            _ => whole(float(self.used) + curve.peak(edge(part), edge(part + 1))).min(self.capacity),
        };
        parts.map(usage).collect()
    }
}

/// Returns the outlook of a volume that does not fill within `view` seconds. Usages that differ by at most `tolerance`
/// bytes count as equal.
fn outlook_without_filling(curve: &Curve, view: f64, used: f64, tolerance: f64) -> VolumeOutlook {
    // Usage is a sawtooth, so compare the peak in the second half of the view with the peak before it. The start of the
    // view is left out.
    let rise = curve.peak(view / 2.0, view) - curve.peak(view / 8.0, view / 2.0);
    let half = curve.at(view / 2.0);
    let end = curve.at(view);
    let level = curve.peak(view / 4.0, view);
    let bytes = whole(used + level);
    let rise_per_write = rise / (end.written - half.written).max(1.0);
    // A rise above `tolerance` is growth too, unless it is tiny compared with the writes. The curve's points have then
    // only hit the sawtooth at different heights.
    if rise_per_write > MAX_LEVEL_RISE || rise > tolerance && rise_per_write > MAX_LEVEL_RISE / 10.0 {
        return VolumeOutlook::Grows { bytes, seconds: whole(view) };
    }
    if level.abs() <= tolerance {
        return VolumeOutlook::Steady { bytes };
    }
    let reached = curve.0.iter().find(|point| (level - point.growth()) * level.signum() <= tolerance / 2.0);
    VolumeOutlook::LevelsOff { bytes, seconds: whole(reached.map_or(view, |point| point.time)) }
}

/// The usage of a volume in the coming days.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Heading {
    /// It stays at this percentage.
    Stays(u64),
    /// It rises or falls to this percentage.
    LevelsOff(u64),
    /// It still grows when it reaches `percent` after this time. Its history shows no more.
    Rises { percent: u64, seconds: u64 },
    /// It is full after this time.
    Fills { seconds: u64 },
}

impl Heading {
    pub(crate) fn percent(self) -> u64 {
        match self {
            Self::Stays(percent) | Self::LevelsOff(percent) | Self::Rises { percent, .. } => percent,
            Self::Fills { .. } => 100,
        }
    }

    /// Judges the `samples` of a volume's usage at the `times`. It has `used` of `capacity` bytes now.
    pub(super) fn from_samples(times: &[f64], samples: &[f64], used: u64, capacity: u64) -> Option<Self> {
        let percent = |bytes: f64| bytes * 100.0 / float(capacity).max(1.0);
        let highest = |samples: &[f64]| percent(samples.iter().copied().fold(0.0, f64::max));
        let end = *times.last()?;
        // The first quarter of the time is ignored, and the last quarter is compared with the middle half.
        let (earlier, latest) = samples.split_at(times.partition_point(|time| *time < end * 0.75).min(samples.len()));
        let middle = earlier.get(times.partition_point(|time| *time < end * 0.25)..).unwrap_or_default();
        let level = highest(middle).max(highest(latest));
        if level >= 100.0 {
            let full = samples.iter().position(|bytes| percent(*bytes) >= 100.0)?;
            let before = full.saturating_sub(1);
            let from = percent(*samples.get(before)?);
            let to = percent(*samples.get(full)?);
            let start = *times.get(before)?;
            let end = *times.get(full)?;
            let share = if to > from { (100.0 - from) / (to - from) } else { 0.0 };
            return Some(Self::Fills { seconds: whole(start + (end - start) * share) });
        }
        let rounded = whole(level.round());
        Some(if highest(latest) > highest(middle) + LEVEL_PERCENT {
            Self::Rises { percent: rounded, seconds: whole(end) }
        } else if (level - percent(float(used))).abs() < LEVEL_PERCENT {
            Self::Stays(rounded)
        } else {
            Self::LevelsOff(rounded)
        })
    }
}

/// What a lower `segment.ms` saves. Kafka deletes only whole segments, so on average half of one has expired.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SegmentSaving {
    pub(crate) topic: String,
    pub(crate) segment_seconds: u64,
    pub(crate) bytes: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn heading(used: u64, samples: [f64; 5]) -> Heading {
        Heading::from_samples(&[0.0, 250.0, 500.0, 750.0, 1000.0], &samples, used, 100).unwrap()
    }

    #[test]
    fn only_a_volume_that_has_stopped_growing_is_called_level() {
        assert_eq!(heading(61, [61.0; 5]), Heading::Stays(61));
        assert_eq!(heading(95, [95.0, 78.0, 77.0, 78.0, 76.0]), Heading::LevelsOff(78));
        assert_eq!(heading(50, [50.0, 55.0, 60.0, 65.0, 70.0]), Heading::Rises { percent: 70, seconds: 1000 });
        assert_eq!(heading(90, [90.0, 95.0, 100.0, 105.0, 110.0]), Heading::Fills { seconds: 500 });
        assert_eq!(heading(90, [90.0, 115.0, 140.0, 165.0, 190.0]), Heading::Fills { seconds: 100 });
    }
}
