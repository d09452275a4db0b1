//! The *pressure* on a volume: how full it is, how long its free space lasts, and what fills it. A *share* is the part
//! that one cause has, such as a topic. A *flood* is a topic that causes most of the growth. A *source* is the
//! projected writes of one cause.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::projection::{CurveTotals, next_time};
use super::rate::{HOUR, RateReach, age, float, whole};
use super::{Projection, SpaceFacts, VolumeChange, VolumeForecast, VolumeLoad};
use crate::terms::{Order, Timestamp};

/// From this usage on, in percent, a volume is nearly full and drawn in red.
pub(crate) const NEARLY_FULL: u64 = 90;
/// A volume that is full within this many seconds is filling.
pub(crate) const SOON_SECONDS: u64 = 86_400;

/// One burst can fill a nearly full volume, so it ranks like one that lasts at most this many seconds.
const NEARLY_FULL_SECONDS: u64 = 900;
/// A flood takes at least one part in this many of the volume, unless its rate has jumped.
const MIN_FLOOD_DIVISOR: u64 = 10;
/// A flood has this share of the volume's growth.
const FLOOD_SHARE: f64 = 0.6;
/// That share also exceeds its share of the older data by this much. Otherwise the topic is merely the largest.
const DISPROPORTION: f64 = 0.3;

/// Something that takes space on a volume.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum UsageCause {
    Topic(String),
    /// A compacted topic that the log cleaner no longer compacts.
    DeadCleaner(String),
    /// Replicas that are not in sync, and fetch from their leaders.
    CatchUp,
    /// Replicas that are being moved here from another log dir.
    Move,
    /// Kafka's files that belong to no live replica.
    StaleFiles,
    /// Deleted files that the broker has not closed.
    HeldFiles,
    /// Everything else outside of the partition dirs. It has only a size: `File` and `Unexplained` have its growth.
    OtherFiles,
    /// A file or a folder that was seen to grow.
    File(PathBuf),
    #[default]
    Unexplained,
}

impl UsageCause {
    /// Checks whether its writes end by themselves.
    pub(crate) fn is_copy(&self) -> bool {
        matches!(self, Self::CatchUp | Self::Move)
    }

    pub(crate) fn topic(&self) -> Option<&str> {
        match self {
            Self::Topic(name) | Self::DeadCleaner(name) => Some(name),
            _ => None,
        }
    }
}

/// The deleted files that a running broker has kept open for longer than a healthy one does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct HeldFiles {
    pub(crate) bytes: u64,
    /// Whether the broker holds a segment that it still serves, because something else has deleted that.
    pub(crate) has_served_segment: bool,
}

/// The part of a volume and of its growth that has one cause.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct Share {
    pub(crate) cause: UsageCause,
    pub(crate) bytes: u64,
    pub(crate) bytes_per_s: u64,
    /// The number of its partition dirs on the volume.
    pub(crate) partitions: u64,
    /// Its growth after deletions: in the next hour, until the volume is full, and in the last day.
    pub(crate) next_hour: u64,
    until_full: u64,
    last_day: u64,
    /// Whether its write rate is suddenly far above the usual one.
    pub(crate) has_jumped: bool,
    has_cleaner_runs: bool,
}

impl Share {
    fn new(cause: UsageCause) -> Self {
        Self { cause, ..Self::default() }
    }

    /// Returns its growth from a day ago until the volume is full.
    fn growth(&self) -> u64 {
        self.last_day.saturating_add(self.until_full)
    }
}

/// The state of one volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Pressure {
    pub(crate) dirs: Vec<PathBuf>,
    pub(crate) space: SpaceFacts,
    pub(crate) at: Timestamp,
    /// Whether Kafka writes to it. If not, the forecast uses the last write rates, as if the broker started now.
    pub(crate) is_served: bool,
    /// What is on the volume, fastest first.
    pub(crate) shares: Arc<[Share]>,
    /// The sum of `retention.bytes` over the replicas here, if the volume is smaller than that.
    pub(crate) excess_limits: Option<u64>,
    /// The bytes that moves and catch-ups are known to write still.
    pub(crate) incoming: u64,
    /// The topics that a quota has slowed or that a cleanup has shortened. Neither ends their growth.
    pub(crate) restrained_topics: BTreeSet<String>,
    /// The seconds since a topic on it has got a new retention from this host, if that was in the last day.
    pub(crate) limit_age: Option<u64>,
    /// The seconds since the first of those changes.
    pub(crate) first_limit_age: Option<u64>,
    /// The seconds since this host has set or lowered a temporary quota for all producers.
    pub(crate) quota_age: Option<u64>,
    pub(crate) held_files: Option<HeldFiles>,
    pub(crate) projection: Arc<Projection>,
    pub(crate) forecast: Arc<VolumeForecast>,
}

impl Pressure {
    pub(crate) fn assess(load: &VolumeLoad) -> Self {
        let projection = Projection::from_load(load);
        let forecast = projection.forecast(&VolumeChange::default());
        let size_limits = load.replicas().filter_map(|replica| replica.limits?.bytes).fold(0, u64::saturating_add);
        let slowed = projection.sources.iter().filter(|source| source.rate_before_quota.is_some());
        let slowed = slowed.filter_map(|source| source.cause.topic());
        let limited_at =
            load.replicas().filter_map(|replica| load.retention_changes.get(replica.cause.topic()?)).flatten();
        Self {
            dirs: load.dirs.clone(),
            space: load.space,
            at: load.now,
            is_served: load.is_served,
            shares: shares_by_cause(load, &projection, forecast.outlook.full_in()).into(),
            excess_limits: (size_limits > load.space.total).then_some(size_limits),
            incoming: load.replicas().map(|replica| replica.incoming).sum(),
            restrained_topics: load.cleaned_up.iter().cloned().chain(slowed.map(str::to_owned)).collect(),
            limit_age: limited_at.clone().max().map(|at| whole(age(*at, load.now))),
            first_limit_age: limited_at.min().map(|at| whole(age(*at, load.now))),
            quota_age: load.quota.map(|quota| whole(age(quota.since, load.now))),
            held_files: load.held_files,
            projection: Arc::new(projection),
            forecast: Arc::new(forecast),
        }
    }

    /// Returns the rate of all writes, before deletions.
    pub(crate) fn bytes_per_s(&self) -> u64 {
        self.shares.iter().map(|share| share.bytes_per_s).sum()
    }

    pub(crate) fn full_in(&self) -> Option<u64> {
        self.forecast.outlook.full_in()
    }

    pub(crate) fn has_dir(&self, dir: &Path) -> bool {
        self.dirs.iter().any(|own_dir| own_dir == dir)
    }

    pub(crate) fn is_restrained(&self, topic: &str) -> bool {
        self.restrained_topics.contains(topic)
    }

    /// Checks whether the volume is nearly full or will be full soon.
    pub(crate) fn is_tight(&self) -> bool {
        self.is_nearly_full() || self.time_left().is_some()
    }

    pub(crate) fn is_nearly_full(&self) -> bool {
        self.space.used_percent() >= NEARLY_FULL
    }

    /// Returns the bytes that a restart of the broker frees, if that destroys no record.
    pub(crate) fn freed_by_restart(&self) -> Option<u64> {
        let held = self.held_files?;
        (!held.has_served_segment).then_some(held.bytes)
    }

    /// Checks whether the log cleaner's copy fills the volume: until it is full, writes take under half the free space.
    pub(crate) fn is_filled_by_cleaner(&self) -> bool {
        let rate = self.bytes_per_s();
        let is_early = self.full_in().is_some_and(|seconds| rate.saturating_mul(seconds) < self.space.free / 2);
        is_early && self.fastest().is_some_and(|share| share.has_cleaner_runs)
    }

    /// Returns the seconds until the volume is full, if that is soon.
    pub(crate) fn time_left(&self) -> Option<u64> {
        self.full_in().filter(|seconds| *seconds <= SOON_SECONDS)
    }

    /// Checks whether the volume is full within an hour.
    pub(crate) fn is_soon_full(&self) -> bool {
        self.full_in().is_some_and(|seconds| float(seconds) <= HOUR)
    }

    /// Returns the key that sorts the worst volume first.
    pub(crate) fn severity_key(&self) -> (u64, Reverse<u64>) {
        let times = self.time_left().into_iter().chain(self.is_nearly_full().then_some(NEARLY_FULL_SECONDS));
        (times.min().unwrap_or(u64::MAX), Reverse(self.space.used_percent()))
    }

    /// Returns what takes the most space.
    pub(crate) fn largest(&self) -> Option<&Share> {
        self.shares.iter().rev().filter(|share| share.bytes > 0).max_by_key(|share| share.bytes)
    }

    /// Returns what uses up the free space of a volume that is filling. The topic that grows most may only be waiting
    /// for a deletion, so a flood comes before it, and so does a dead cleaner with over a quarter of its growth.
    pub(crate) fn fastest(&self) -> Option<&Share> {
        self.time_left()?;
        let busiest =
            self.shares.iter().rev().filter(|share| share.bytes_per_s > 0).max_by_key(|share| share.until_full)?;
        if !matches!(busiest.cause, UsageCause::Topic(_)) {
            return Some(busiest);
        }
        let is_major_dead_cleaner = |share: &&Share| {
            matches!(share.cause, UsageCause::DeadCleaner(_)) && share.until_full > busiest.until_full / 4
        };
        let flood = self.flood().map(|(_, share)| share).filter(|share| share.bytes_per_s > 0);
        flood.or(self.shares.iter().find(is_major_dead_cleaner)).or(Some(busiest))
    }

    /// Counts the topics with over a tenth of the fastest one's growth. It is 0 if a flood or no topic is the cause.
    pub(crate) fn growing_topic_count(&self) -> usize {
        let is_topic = |share: &&Share| matches!(share.cause, UsageCause::Topic(_));
        let Some(fastest) = self.fastest().filter(is_topic) else { return 0 };
        if self.flood().is_some() {
            return 0;
        }
        let min_growth = fastest.until_full / MIN_FLOOD_DIVISOR;
        self.shares.iter().filter(is_topic).filter(|share| share.until_full > min_growth).count()
    }

    /// Returns the topics that have filled the volume, those that grew most first. Each has doubled in a day, and they
    /// hold a quarter of the used space each, or half of it together.
    pub(crate) fn doubled_topics(&self) -> Vec<String> {
        let used = self.space.used();
        let min_growth = self.space.total / MIN_FLOOD_DIVISOR;
        let doubled =
            self.shares.iter().filter(|share| share.growth().min(share.bytes) > min_growth.max(share.bytes / 2));
        let hold_half_together = doubled.clone().map(|share| share.bytes).sum::<u64>() > used / 2;
        let mut growers: Vec<_> = doubled.filter(|share| hold_half_together || share.bytes > used / 4).collect();
        growers.order_by_key(|share| Reverse(share.growth()));
        growers.iter().filter_map(|share| Some(share.cause.topic()?.to_owned())).collect()
    }

    /// Works like [`Self::flood`], but also finds a flooding topic that has stopped growing at its size limit.
    pub(crate) fn flooding_topic(&self) -> Option<&str> {
        let growing = self.flood().map(|(topic, _)| topic);
        // Once a retention limit and a quota have stopped a flood, any small topic has most of the growth. So the topic
        // at its size limit comes first.
        if self.limit_age.is_some() && self.quota_age.is_some() {
            return self.limited_flood().or(growing);
        }
        growing.or_else(|| self.limited_flood())
    }

    /// Returns the topic whose size limit hides its flood: krescue has set that limit, or it keeps less than an hour.
    fn limited_flood(&self) -> Option<&str> {
        let (topic, kept_s) = self.projection.limited_flood()?;
        (self.is_restrained(topic) || kept_s < HOUR).then_some(topic)
    }

    /// Returns the user topic that floods the volume: it has most of the growth, and more than its size explains.
    ///
    /// The growth of the last day counts, so a flood remains the cause after its producers were slowed.
    pub(crate) fn flood(&self) -> Option<(&str, &Share)> {
        let jumped = self.flood_by_jump();
        let grown = self.flood_by_growth();
        // On a nearly full volume, prefer the one that has grown: any small topic could fill the little that is left.
        let share = if self.is_nearly_full() { grown.or(jumped) } else { jumped.or(grown) }?;
        match &share.cause {
            UsageCause::Topic(name) if !name.starts_with("__") => Some((name.as_str(), share)),
            _ => None,
        }
    }

    /// Returns the cause whose rate has just jumped, if it will take most of the free space soon. A catch-up is not the
    /// work of producers, so it neither is a flood nor hides one.
    fn flood_by_jump(&self) -> Option<&Share> {
        let jumped = self.shares.iter().filter(|share| share.has_jumped).max_by_key(|share| share.until_full)?;
        let produced = |share: &Share| if share.cause == UsageCause::CatchUp { 0 } else { share.until_full };
        (self.time_left().is_some() && self.fraction(jumped, produced, 1) > FLOOD_SHARE).then_some(jumped)
    }

    /// Returns the cause that has grown most, the last day included, if that is more than its size explains.
    fn flood_by_growth(&self) -> Option<&Share> {
        let min_bytes = self.space.total / MIN_FLOOD_DIVISOR;
        let grown = self.shares.iter().max_by_key(|share| share.growth())?;
        let older = |share: &Share| share.cause.topic().map_or(0, |_| share.bytes.saturating_sub(share.last_day));
        // A cause needs `FLOOD_SHARE` of all growth. Unless it has jumped or doubled in a day, its part of the growth
        // must also exceed its part of the topics' older data by `DISPROPORTION`.
        let is_new = grown.has_jumped || grown.last_day > grown.bytes / 2;
        let explained = if is_new { 0.0 } else { self.fraction(grown, older, min_bytes) + DISPROPORTION };
        let is_dominant = self.fraction(grown, Share::growth, 1) > FLOOD_SHARE.max(explained);
        (grown.growth() > min_bytes && is_dominant).then_some(grown)
    }

    /// Returns the `amount` of `share` divided by that of all shares, or by `min_total` if that is more.
    fn fraction(&self, share: &Share, amount: fn(&Share) -> u64, min_total: u64) -> f64 {
        float(amount(share)) / float(self.shares.iter().map(amount).fold(0, u64::saturating_add).max(min_total))
    }
}

/// Splits the usage and the growth of a volume by cause, fastest first.
fn shares_by_cause(load: &VolumeLoad, projection: &Projection, full_in: Option<u64>) -> Vec<Share> {
    let stale =
        Share { bytes: load.replicas().map(|replica| replica.stale_bytes).sum(), ..Share::new(UsageCause::StaleFiles) };
    let mut by_cause = BTreeMap::from([(&UsageCause::StaleFiles, stale)]);
    for replica in load.replicas() {
        let share = by_cause.entry(&replica.cause).or_insert_with(|| Share::new(replica.cause.clone()));
        share.bytes += replica.bytes;
        share.partitions += 1;
    }
    let end = float(full_in.unwrap_or(SOON_SECONDS).clamp(1, SOON_SECONDS));
    for source in &projection.sources {
        // `Sustained` lets a rate go on forever, and `Proved` as long as its history supports. `None` moves no replica.
        let growth = |time, reach| {
            let mut totals = CurveTotals::at(time);
            source.add_to(std::slice::from_mut(&mut totals), source.limits, reach, None);
            whole(totals.growth())
        };
        let share = by_cause.entry(&source.cause).or_insert_with(|| Share::new(source.cause.clone()));
        share.bytes_per_s += whole(source.rate.bytes_per_s);
        share.next_hour += growth(HOUR, RateReach::Sustained);
        // The forecast has only a few points in time, so the cleaner's copy shows only at the first one after `end`.
        let with_copy = if source.has_cleaner_runs() { growth(next_time(end), RateReach::Proved) } else { 0 };
        share.until_full += growth(end, RateReach::Proved).max(with_copy);
        share.last_day += whole(source.last_day_growth);
        share.has_jumped |= source.has_jumped;
        share.has_cleaner_runs |= source.has_cleaner_runs();
    }
    let mut shares: Vec<Share> = by_cause.into_values().collect();
    // The size of the other files is known only if all partition dirs could be listed.
    if load.replicas.is_some() {
        let held = load.held_files.map_or(0, |held| held.bytes).min(load.other_bytes());
        shares.push(Share { bytes: held, ..Share::new(UsageCause::HeldFiles) });
        shares.push(Share { bytes: load.other_bytes() - held, ..Share::new(UsageCause::OtherFiles) });
    }
    shares.retain(|share| share.bytes > 0 || share.bytes_per_s > 0);
    shares.order_by_key(|share| Reverse((share.bytes_per_s, share.bytes)));
    shares
}
