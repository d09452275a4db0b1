//! The volumes of one broker over the coming days, and what moves and new limits would do to them.
//!
//! A `Projection` has one usage curve for a volume. A *layout* has a coarse one for each replica, so that it can place
//! the replica on another volume. It answers how full each volume gets after a *rescue* (a fix for the next hours) or
//! after a lasting fix. A *flood* is one topic that fills a volume, and a *limit* is a topic's retention setting. A
//! *source* is one thing that takes space, such as a topic. `self_freeing` counts the bytes of deleted and temporary
//! files, which Kafka frees by itself. An *oversized* segment is much larger than `segment.bytes` now allows.
//! `RateReach::Proved` extends a rate only as far as its history supports, and `Sustained` extends it forever.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::projection::partition_at;
use super::rate::{HOUR, Rate, RateReach, float, whole};
use super::source::UsageSource;
use super::{BrokerSpace, CleanerChange, GOAL_PERCENT, Heading, Projection, SizeLimits, UsageCause, VolumeChange};
use crate::terms::{Order, TopicPartition};

/// No move leaves its destination fuller than this, in percent.
const MOVE_LIMIT_PERCENT: u64 = 85;
/// A fix lasts if it holds for this many seconds, and for twice the retention of the large topics.
pub(crate) const WEEK_SECONDS: u64 = 7 * 86_400;
/// A rescue lasts this many seconds, which is long enough for people to decide on a lasting fix.
pub(crate) const RESCUE_SECONDS: u64 = 12 * 3_600;
/// The moves and the limits of a rescue leave a volume this full, in percent.
const RESCUE_PERCENT: u64 = 98;
const RESCUE_SAMPLES: i32 = 32;
/// A flood is still going on if `RESCUE_SECONDS` at its rate write more than its last day's growth divided by this.
const ONGOING_DIVISOR: f64 = 3.0;
/// A topic counts as a flood if its size limit keeps less than this share of the time that `retention.ms` allows.
const LIMITED_FLOOD_SHARE: f64 = 0.3;
/// Usage may exceed the goal by this many percent of the volume until the oversized segments have expired.
pub(super) const OVERSHOOT_PERCENT: u64 = 12;
/// A forecast has this many extra samples in its first step. That of a lasting fix has `LATE_SAMPLES` steps.
const EARLY_SAMPLES: i32 = 5;
const LATE_SAMPLES: i32 = 16;
/// A replica is not worth a move if it is smaller than this share of the volume, and than this share of the largest.
const MIN_MOVE_OF_VOLUME: f64 = 0.01;
const MIN_MOVE_OF_LARGEST: f64 = 0.05;
/// The retention of a topic with less than this share of the volume does not decide how far to look.
const MINOR_TOPIC: f64 = 0.01;

/// Returns the usage up to which moves may fill a volume of `capacity` bytes.
pub(crate) fn move_limit(capacity: u64) -> u64 {
    whole(float(capacity) * float(MOVE_LIMIT_PERCENT) / 100.0)
}

/// How far a layout looks, and how full its volumes may get until then.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Horizon {
    /// The volumes must not fill within this many seconds.
    Rescue(u64),
    /// The volumes must level off, with room to spare.
    #[default]
    Lasting,
}

impl Horizon {
    /// Returns the usage in percent that moves and limits aim for.
    pub(crate) fn goal_percent(self) -> u64 {
        match self {
            Self::Rescue(_) => RESCUE_PERCENT,
            Self::Lasting => GOAL_PERCENT,
        }
    }
}

/// A replica, and the index of the volume that it goes to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct VolumeMove {
    pub(crate) partition: TopicPartition,
    pub(crate) to: usize,
}

/// The moves that relieve a volume most, and its usage after them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MoveRelief {
    pub(crate) moves: Vec<VolumeMove>,
    /// The highest usage after them, in bytes.
    pub(crate) peak: u64,
    /// The same, once the oversized segments have expired.
    pub(crate) level: u64,
}

/// The volumes of a broker, after the steps that were applied to them so far. An index names a volume.
#[derive(Debug, Clone, Default)]
pub(crate) struct VolumeLayout {
    pub(crate) horizon: Horizon,
    pub(super) volumes: Vec<Projection>,
    /// The topics that flood a volume. They are projected at their current rate if that has jumped, and all other
    /// topics at their *lasting* rate, which is that of most of the last day.
    pub(super) floods: BTreeSet<String>,
    /// The space of each running broker that reports it, including this one. It is empty if no other broker reports.
    pub(super) brokers: Vec<BrokerSpace>,
    /// The replicas that may be moved, and the volumes that may take them.
    movable: BTreeSet<TopicPartition>,
    destinations: BTreeSet<usize>,
    /// The replicas that are on their way to another volume, or will be.
    moved: BTreeMap<TopicPartition, usize>,
}

/// The usage of each volume and of each movable replica at the sampled times.
struct SampledUsage {
    volumes: Vec<Vec<f64>>,
    movable: Vec<MovableReplica>,
    /// The index of the first sample after the oversized segments have expired.
    first_settled: usize,
}

struct MovableReplica {
    partition: TopicPartition,
    bytes: Vec<f64>,
    peak: f64,
}

impl VolumeLayout {
    /// Returns the layout in which the moves that Kafka has begun are finished.
    pub(crate) fn from_projections<'a>(volumes: impl IntoIterator<Item = &'a Projection>) -> Self {
        let mut layout = Self { volumes: volumes.into_iter().cloned().collect(), ..Self::default() };
        if layout.volumes.len() == 1 {
            return layout;
        }
        // A move's partial copy is taken off its destination, where the whole replica counts instead.
        for (index, volume) in layout.volumes.iter_mut().enumerate() {
            volume.sources.retain(|source| source.cause != UsageCause::Move);
            for (partition, copied) in std::mem::take(&mut volume.arriving) {
                volume.used = volume.used.saturating_sub(copied);
                layout.moved.insert(partition, index);
            }
        }
        layout
    }

    pub(crate) fn add_flood(&mut self, topic: &str) {
        self.floods.insert(topic.to_owned());
    }

    /// Makes new limits fit the volumes of these brokers too, because a topic's limit applies to all its replicas.
    pub(crate) fn share_limits_with(&mut self, brokers: &[BrokerSpace]) {
        self.brokers = brokers.to_vec();
    }

    /// Returns the flood that would be largest on `volume` in a week, even if it was noticed on another volume.
    pub(crate) fn flood_on(&self, volume: usize) -> Option<&str> {
        let sources = self.volumes.get(volume)?.sources.iter().filter(|source| self.is_flood(source));
        let in_a_week = |source: &UsageSource| source.bytes() + self.rate_of(source).sustained() * float(WEEK_SECONDS);
        sources.max_by(|a, b| in_a_week(a).total_cmp(&in_a_week(b)))?.cause.topic()
    }

    pub(crate) fn allow_moves(
        &mut self,
        replicas: impl IntoIterator<Item = TopicPartition>,
        destinations: impl IntoIterator<Item = usize>,
    ) {
        self.movable.extend(replicas);
        self.destinations.extend(destinations);
    }

    /// Lets every replica be moved to every volume.
    pub(crate) fn allow_all_moves(&mut self) {
        if self.volumes.len() > 1 {
            let replicas = self.sources().flat_map(UsageSource::sizes);
            self.movable = replicas.filter_map(|(dir, _)| partition_at(dir)).collect();
            let uncordoned = self.volumes.iter().enumerate().filter(|(_, volume)| !volume.is_cordoned);
            self.destinations = uncordoned.map(|(index, _)| index).collect();
        }
    }

    /// Keeps the replicas on `volume` in place whose size `is_too_large`.
    pub(crate) fn forbid_moves(&mut self, volume: usize, is_too_large: impl Fn(u64) -> bool) {
        let Some(volume) = self.volumes.get(volume) else { return };
        let large = volume.sources.iter().flat_map(UsageSource::sizes).filter(|(_, bytes)| is_too_large(whole(*bytes)));
        for partition in large.filter_map(|(dir, _)| partition_at(dir)) {
            self.movable.remove(&partition);
        }
    }

    pub(crate) fn has_size_limit(&self, topic: &str) -> bool {
        self.sources().any(|source| source.cause.topic() == Some(topic) && source.limits.bytes.is_some())
    }

    /// Frees `bytes` for good, as by deleting a file that is not Kafka's.
    pub(crate) fn free(&mut self, volume: usize, bytes: u64) {
        if let Some(volume) = self.volumes.get_mut(volume) {
            volume.used = volume.used.saturating_sub(bytes);
        }
    }

    pub(crate) fn occupy(&mut self, volume: usize, bytes: u64) {
        if let Some(volume) = self.volumes.get_mut(volume) {
            volume.used = volume.used.saturating_add(bytes);
        }
    }

    /// Deletes stale files. The layout has already counted on Kafka to delete some of them.
    pub(crate) fn delete_stale(&mut self, volume: usize, bytes: u64) {
        self.free(volume, bytes);
        if let Some(volume) = self.volumes.get_mut(volume) {
            volume.self_freeing = volume.self_freeing.saturating_sub(bytes);
        }
    }

    /// Deletes the `count` oldest segments of the replica in `dir`, which take `bytes` on `volume`.
    pub(crate) fn delete_oldest(&mut self, volume: usize, dir: &Path, count: usize, bytes: u64) {
        self.free(volume, bytes);
        for source in self.volumes.get_mut(volume).into_iter().flat_map(|volume| &mut volume.sources) {
            source.delete_oldest(dir, count, float(bytes));
        }
    }

    pub(crate) fn is_moved(&self, partition: &TopicPartition) -> bool {
        self.moved.contains_key(partition)
    }

    /// Returns the space that the replica of `partition` takes.
    pub(crate) fn size_of(&self, partition: &TopicPartition) -> u64 {
        let name = partition.to_string();
        self.sources().find_map(|source| source.size_of(&name)).map_or(0, whole)
    }

    /// Ends the growth of the files that are not Kafka's.
    pub(crate) fn stop_other_writers(&mut self, volume: usize) {
        if let Some(volume) = self.volumes.get_mut(volume) {
            volume.sources.retain(|source| !matches!(source.cause, UsageCause::File(_) | UsageCause::Unexplained));
        }
    }

    /// Gives the topics the limits of `change` on all volumes.
    pub(crate) fn set_limits(&mut self, change: &VolumeChange) {
        for source in self.sources_mut() {
            source.limits = change.applied_to(source);
        }
    }

    pub(crate) fn set_cleaner(&mut self, topic: &str, change: CleanerChange) {
        for source in self.sources_mut().filter(|source| source.cause.topic() == Some(topic)) {
            source.limits = change.applied_to(source.limits);
        }
    }

    /// Replaces what this host knows about the settings of `topic` with the cluster's answer.
    pub(crate) fn replace_limits(&mut self, topic: &str, limits: SizeLimits) {
        for source in self.sources_mut().filter(|source| source.cause == UsageCause::Topic(topic.to_owned())) {
            source.limits = limits;
        }
    }

    /// Projects the topics that a quota has slowed at their earlier rates, as if the quota were removed.
    pub(crate) fn lift_quota(&mut self) {
        for source in self.sources_mut() {
            if let Some(rate) = source.rate_without_quota() {
                source.lasting_rate = Rate::fixed(rate);
                source.has_jumped = false;
            }
        }
    }

    /// Projects each flood at its lasting rate from now on, if it has ended or is pausing on its busiest volume. A
    /// source has a `rate_if_ended` only while its writes pause. That is its lasting rate if they do not resume.
    pub(crate) fn end_paused_floods(&mut self) {
        for topic in self.floods.clone() {
            let is_ongoing = self.volumes.iter().any(|volume| volume.is_flooded_by(&topic));
            let mut sources: Vec<_> =
                self.sources_mut().filter(|source| source.cause.topic() == Some(&topic)).collect();
            sources.order_by(|a, b| b.rate.sustained().total_cmp(&a.rate.sustained()));
            let is_pausing = sources.first().is_some_and(|fastest| fastest.rate_if_ended.is_some());
            if is_ongoing && !is_pausing {
                continue;
            }
            for source in sources {
                source.has_jumped = false;
                if let Some(rate) = source.rate_if_ended.take() {
                    source.lasting_rate = rate;
                }
            }
        }
    }

    pub(crate) fn apply_moves(&mut self, moves: &[VolumeMove]) {
        self.moved.extend(moves.iter().map(|planned| (planned.partition.clone(), planned.to)));
    }

    pub(crate) fn bytes_at_percent(&self, volume: usize, percent: u64) -> u64 {
        self.volumes.get(volume).map_or(0, |volume| volume.capacity / 100 * percent)
    }

    /// Returns the highest usage of each volume from the next retention check on.
    pub(crate) fn peaks(&self) -> Vec<u64> {
        let usage = self.sample_usage(None, &VolumeChange::default());
        (0..self.volumes.len()).map(|volume| whole(self.peak_of(&usage, volume))).collect()
    }

    /// Predicts for each volume whether its usage stays, levels off, keeps rising or fills it.
    pub(crate) fn headings(&self) -> Vec<Option<Heading>> {
        let mut established = self.clone();
        for volume in &mut established.volumes {
            let small = MINOR_TOPIC * float(volume.capacity);
            // The first minutes of a small topic say nothing about the coming days.
            let is_new =
                |source: &UsageSource| source.bytes() <= small && source.lasting_rate.horizon(RateReach::Proved) < HOUR;
            for source in volume.sources.iter_mut().filter(|source| source.cause.topic().is_some() && is_new(source)) {
                source.lasting_rate = Rate::default();
            }
        }
        let (times, _) = established.times_to_sample(&VolumeChange::default());
        let usage = established.sample_usage(None, &VolumeChange::default());
        let volumes = self.volumes.iter().zip(&usage.volumes);
        volumes.map(|(volume, samples)| Heading::from_samples(&times, samples, volume.used, volume.capacity)).collect()
    }

    /// Returns the bytes that the topics write to `volume` before the next retention check has freed anything.
    pub(crate) fn written_until_check(&self, volume: usize) -> u64 {
        let Some(volume) = self.volumes.get(volume) else { return 0 };
        let seconds = volume.first_check();
        let topics = volume.sources.iter().filter(|source| source.cause.topic().is_some());
        whole(topics.map(|source| self.rate_of(source).written(seconds, RateReach::Sustained)).sum())
    }

    /// Returns the seconds after which `volume` stays below `bytes`, or `None` if it does not.
    pub(crate) fn seconds_until_below(&self, volume: usize, bytes: u64) -> Option<u64> {
        let (times, _) = self.times_to_sample(&VolumeChange::default());
        let usage = self.sample_usage(None, &VolumeChange::default());
        let last_above = usage.volumes.get(volume)?.iter().rposition(|used| *used >= float(bytes));
        times.get(last_above.map_or(0, |at| at + 1)).copied().map(whole)
    }

    /// Returns the moves that bring `volume` closest to the goal under the limits of `change`.
    ///
    /// It moves the largest replicas that fit elsewhere, and ends with the smallest one that is enough.
    pub(crate) fn best_moves(&self, volume: usize, change: &VolumeChange) -> MoveRelief {
        let mut usage = self.sample_usage(Some(volume), change);
        let goal = float(self.bytes_at_percent(volume, self.horizon.goal_percent()));
        let mut candidates = std::mem::take(&mut usage.movable);
        candidates.order_by(|a, b| a.peak.total_cmp(&b.peak));
        let largest = candidates.last().map_or(0.0, |replica| replica.peak);
        let min_peak =
            (largest * MIN_MOVE_OF_LARGEST).min(float(self.bytes_at_percent(volume, 100)) * MIN_MOVE_OF_VOLUME);
        candidates.retain(|replica| replica.peak >= min_peak.max(1.0));
        // With new limits, a destination may barely pass the goal, so that the move still fits when it is made later.
        let max_percent = if change.limits.is_empty() { MOVE_LIMIT_PERCENT } else { GOAL_PERCENT + 2 };
        let mut moves = Vec::new();
        loop {
            let excess = self.peak_of(&usage, volume) - goal;
            if excess <= 0.0 {
                break;
            }
            let smallest_enough = candidates.partition_point(|replica| replica.peak < excess);
            let index = smallest_enough.min(candidates.len().saturating_sub(1));
            let Some(replica) = candidates.get(index) else { break };
            let Some(to) = self.destination(&usage, volume, replica, max_percent) else {
                // The larger ones do not fit either.
                candidates.truncate(index);
                continue;
            };
            let replica = candidates.remove(index);
            usage.add(volume, &replica.bytes, -1.0);
            usage.add(to, &replica.bytes, 1.0);
            moves.push(VolumeMove { partition: replica.partition, to });
        }
        let samples = usage.volumes.get(volume).and_then(|samples| samples.get(usage.first_settled..));
        let level = whole(highest(samples.unwrap_or_default()));
        MoveRelief { moves, peak: whole(self.peak_of(&usage, volume)), level }
    }

    /// Returns the volume that is emptiest with `replica`, among those that it fills no further than `percent`.
    fn destination(&self, usage: &SampledUsage, from: usize, replica: &MovableReplica, percent: u64) -> Option<usize> {
        let mut best: Option<(f64, usize)> = None;
        for &to in self.destinations.iter().filter(|to| **to != from) {
            let (Some(volume), Some(bytes)) = (self.volumes.get(to), usage.volumes.get(to)) else { continue };
            let peak = bytes.iter().zip(&replica.bytes).map(|(own, added)| own + added).fold(0.0, f64::max);
            let share = peak / float(volume.capacity);
            if peak <= float(self.bytes_at_percent(to, percent)) && best.is_none_or(|(lowest, _)| share < lowest) {
                best = Some((share, to));
            }
        }
        best.map(|(_, to)| to)
    }

    /// Returns the highest usage of `volume`. Samples before `first_settled` count `OVERSHOOT_PERCENT` less.
    fn peak_of(&self, usage: &SampledUsage, volume: usize) -> f64 {
        let samples = usage.volumes.get(volume).map_or_default(Vec::as_slice);
        let (early, late) = samples.split_at(usage.first_settled.min(samples.len()));
        highest(late).max(highest(early) - float(self.bytes_at_percent(volume, OVERSHOOT_PERCENT)))
    }

    /// Samples the future under the limits of `change`. It lists the movable replicas of the volume `from`.
    fn sample_usage(&self, from: Option<usize>, change: &VolumeChange) -> SampledUsage {
        let (times, first_settled) = self.times_to_sample(change);
        let base = |volume: &Projection| vec![float(volume.used.saturating_sub(volume.self_freeing)); times.len()];
        let mut usage =
            SampledUsage { volumes: self.volumes.iter().map(base).collect(), movable: Vec::new(), first_settled };
        let may_move = !self.moved.is_empty() || from.is_some() && !self.movable.is_empty();
        for (index, volume) in self.volumes.iter().enumerate() {
            for source in &volume.sources {
                for future in source.size_forecasts(&times, self.rate_of(source), change.applied_to(source)) {
                    let partition = if may_move { future.path.and_then(partition_at) } else { None };
                    let new_volume = partition.as_ref().and_then(|partition| self.moved.get(partition)).copied();
                    // Replace the replica's present size with its future, on the volume where it will be.
                    usage.subtract(index, future.now);
                    usage.add(new_volume.unwrap_or(index), &future.bytes, 1.0);
                    if let Some(partition) = partition
                        && from == Some(index)
                        && new_volume.is_none()
                        && self.movable.contains(&partition)
                    {
                        let peak = highest(&future.bytes);
                        usage.movable.push(MovableReplica { partition, bytes: future.bytes, peak });
                    }
                }
            }
        }
        usage
    }

    /// Returns the times to sample in seconds from now, and the index of the first one after the oversized segments
    /// have expired. That one is at most halfway through the forecast, so the second half always counts in full.
    fn times_to_sample(&self, change: &VolumeChange) -> (Vec<f64>, usize) {
        let first_check = self.volumes.iter().map(Projection::first_check).fold(0.0, f64::max);
        if let Horizon::Rescue(seconds) = self.horizon {
            return (sample_times(first_check, float(seconds), RESCUE_SAMPLES), 0);
        }
        let mut longest_retention = 0.0_f64;
        let mut expiries = Vec::new();
        for volume in &self.volumes {
            for source in volume.sources.iter().filter(|source| source.bytes() > MINOR_TOPIC * float(volume.capacity)) {
                let limits = change.applied_to(source);
                let Some(retention_s) = limits.ms.map(|ms| float(ms) / 1000.0) else { continue };
                longest_retention = longest_retention.max(retention_s);
                if source.has_oversized_segment(limits) {
                    expiries.push(retention_s);
                }
            }
        }
        let known_span = self.volumes.iter().map(Projection::lasting_forecast_span).fold(HOUR, f64::max);
        let span = known_span.min(float(WEEK_SECONDS).max(2.0 * longest_retention));
        let mut times = sample_times(first_check, span, LATE_SAMPLES);
        // The usage peaks just before oversized segments expire.
        times.extend(expiries.iter().filter(|expiry| (first_check..span).contains(*expiry)));
        times.order_by(f64::total_cmp);
        times.dedup();
        let last_expiry = expiries.into_iter().reduce(f64::max);
        let first_settled =
            last_expiry.map_or(0, |expiry| times.partition_point(|time| *time < first_check + expiry.min(span / 2.0)));
        (times, first_settled)
    }

    fn is_flood(&self, source: &UsageSource) -> bool {
        source.cause.topic().is_some_and(|topic| self.floods.contains(topic))
    }

    fn rate_of<'a>(&self, source: &'a UsageSource) -> &'a Rate {
        if source.has_jumped && self.is_flood(source) { &source.rate } else { &source.lasting_rate }
    }

    pub(super) fn sources(&self) -> impl Iterator<Item = &UsageSource> {
        self.volumes.iter().flat_map(|volume| &volume.sources)
    }

    fn sources_mut(&mut self) -> impl Iterator<Item = &mut UsageSource> {
        self.volumes.iter_mut().flat_map(|volume| &mut volume.sources)
    }
}

impl SampledUsage {
    /// Adds `bytes` to the samples of `volume`. A `factor` of -1 removes them.
    fn add(&mut self, volume: usize, bytes: &[f64], factor: f64) {
        for (total, bytes) in self.volumes.get_mut(volume).into_iter().flatten().zip(bytes) {
            *total += factor * bytes;
        }
    }

    fn subtract(&mut self, volume: usize, bytes: f64) {
        for total in self.volumes.get_mut(volume).into_iter().flatten() {
            *total -= bytes;
        }
    }
}

impl Projection {
    /// Returns how many seconds ahead the history of the large sources allows a forecast at their lasting rates.
    fn lasting_forecast_span(&self) -> f64 {
        let major = self.sources.iter().filter(|source| source.bytes() > MINOR_TOPIC * float(self.capacity));
        major.map(|source| source.lasting_rate.horizon(RateReach::Proved)).fold(self.forecast_span(), f64::max)
    }

    /// Checks whether the writes of `topic` have fallen far below the rate that the forecast counts on.
    pub(crate) fn is_pausing(&self, topic: &str) -> bool {
        self.sources_of(topic).any(|source| source.rate_if_ended.is_some())
    }

    pub(crate) fn topics_at_size_limit(&self) -> Vec<&str> {
        let is_at_limit = |source: &&UsageSource| {
            source.limits.bytes.is_some_and(|bytes| source.largest_replica_bytes() >= float(bytes))
        };
        self.sources.iter().filter(is_at_limit).filter_map(|source| source.cause.topic()).collect()
    }

    /// Returns the fastest topic and the seconds of records that its size limit keeps, if that is only a small part of
    /// its time limit. Such a topic no longer grows, but is still a flood.
    pub(crate) fn limited_flood(&self) -> Option<(&str, f64)> {
        let topics = self.sources.iter().filter(|source| source.cause.topic().is_some());
        let fastest = topics.max_by(|a, b| a.rate.sustained().total_cmp(&b.rate.sustained()))?;
        let kept_s = fastest.seconds_in(fastest.limits.bytes?)?;
        // A topic without a time limit is compared with Kafka's default retention, which is a week.
        let retention_s = fastest.limits.ms.map_or(float(WEEK_SECONDS), |ms| float(ms) / 1000.0);
        if kept_s > retention_s * LIMITED_FLOOD_SHARE {
            return None;
        }
        Some((fastest.cause.topic()?, kept_s))
    }

    /// Returns the topics whose producers a quota has slowed.
    pub(crate) fn held_back_topics(&self) -> BTreeSet<String> {
        let slowed = self.sources.iter().filter(|source| source.rate_without_quota().is_some());
        slowed.filter_map(|source| source.cause.topic()).map(str::to_owned).collect()
    }

    /// Checks whether the flood of `topic` continues, or is only held back by a quota.
    pub(crate) fn is_flooded_by(&self, topic: &str) -> bool {
        let rate_of = |source: &UsageSource| source.rate.sustained().max(source.rate_before_quota.unwrap_or(0.0));
        let rate: f64 = self.sources_of(topic).map(rate_of).sum();
        let grown: f64 = self.sources_of(topic).map(|source| source.last_day_growth).sum();
        !self.is_pausing(topic) && rate * float(RESCUE_SECONDS) > grown / ONGOING_DIVISOR
    }

    /// Checks whether this projection assumes a higher `retention.bytes` for `topic` than `limit`, or none at all.
    pub(crate) fn lacks_size_limit(&self, topic: &str, limit: Option<u64>) -> bool {
        self.sources_of(topic).any(|source| source.limits.bytes.unwrap_or(u64::MAX) > limit.unwrap_or(u64::MAX))
    }

    /// Returns the bytes per second of each topic: the higher of its current and its lasting rate.
    pub(crate) fn topic_rates(&self) -> BTreeMap<&str, u64> {
        let mut rates = BTreeMap::new();
        for source in &self.sources {
            if let Some(topic) = source.cause.topic() {
                *rates.entry(topic).or_default() += whole(source.rate.bytes_per_s.max(source.lasting_rate.bytes_per_s));
            }
        }
        rates
    }

    /// Checks whether the volume is full within `seconds` even without the rates that have only just begun.
    pub(crate) fn fills_at_lasting_rates(&self, seconds: f64) -> bool {
        let futures = self
            .sources
            .iter()
            .flat_map(|source| source.size_forecasts(&[seconds], &source.lasting_rate, source.limits));
        let growth: f64 = futures.map(|future| highest(&future.bytes) - future.now).sum();
        growth > float(self.capacity - self.used)
    }
}

/// Returns rising times from `first` to `span` seconds later: a few early ones, and `count` that cover the span.
fn sample_times(first: f64, span: f64, count: i32) -> Vec<f64> {
    let step = span / f64::from(count);
    let early = (1..=EARLY_SAMPLES).rev().map(|power| step / 3.0_f64.powi(power));
    // Steps that the golden ratio makes uneven meet the daily cycles and the deletions in different phases.
    let late = (1..=count).map(|number| step * (f64::from(number) - (f64::from(count - number) * 0.618).fract()));
    let mut times: Vec<f64> = std::iter::once(0.0).chain(early).chain(late).map(|time| first + time).collect();
    times.order_by(f64::total_cmp);
    times
}

fn highest(samples: &[f64]) -> f64 {
    samples.iter().copied().fold(0.0, f64::max)
}
