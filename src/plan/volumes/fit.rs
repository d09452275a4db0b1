//! Finds the topic settings with which a volume *fits*, which means that its usage levels off with space to spare. A
//! *source* is one thing on the volume, such as a topic. A *peak* is the highest projected usage, after the best
//! *moves* of replicas to other volumes, and a *goal* is the peak to reach. A topic's limit applies to all its brokers,
//! so their *reports* count too: the capacity and the replica sizes that the cluster lists for each.
//!
//! Each search tries candidate settings on the volume's projected usage:
//!
//! - [`VolumeLayout::fit_time_limits`] shortens the retention of all large topics by one share, as from 7 days to 6.
//! - [`VolumeLayout::size_limit`] finds the `retention.bytes` for a *flood*, which is a topic that alone fills the
//!   volume. The limit of a *rescue* need only hold for hours, and a *lasting* one for good.
//! - [`Pressure::cleaner_change`] finds the settings with which a compacted topic and the log cleaner's copies fit.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::iter::{once, successors};

use super::brokers::MIN_KEPT_DIVISOR;
use super::layout::OVERSHOOT_PERCENT;
use super::projection::next_time;
use super::rate::{HOUR, Rate, RateReach, age, float, whole};
use super::source::UsageSource;
use super::{
    BrokerSpace, CleanerSettings, Horizon, NEARLY_FULL, Pressure, Projection, SizeLimits, UsageCause, VolumeChange,
    VolumeLayout, WEEK_SECONDS, move_limit,
};
use crate::plan::retention::WhatIf;
use crate::plan::retention::host::{fitting_segment_bytes, smaller_segment_bytes};
use crate::terms::{Order, Timestamp};

/// The volume should level off at this usage, in percent, or at `FALLBACK_PERCENT` if that is out of reach.
pub(crate) const GOAL_PERCENT: u64 = 80;
const FALLBACK_PERCENT: u64 = 87;
/// A topic is large if it has one part in this many of the largest one.
const LARGE_DIVISOR: u64 = 20;
/// The topics keep at least this share of their bytes. Otherwise they are not what fills the volume.
const MIN_KEPT_SHARE: f64 = 0.25;
/// krescue shortens the large topics by itself only if they hold one part in this many of the used space.
const CAUSE_DIVISOR: u64 = 3;
/// Their segments are made smaller if one of each partition takes one part in this many of the volume.
const SEGMENTS_DIVISOR: u64 = 4;
/// The search for the share of retention to keep starts here.
const MIN_SHARE: f64 = 0.000_1;
/// If the share for all brokers is too long for this one, it is multiplied by this until it fits.
const SHARE_STEP: f64 = 0.93;
/// A new time limit is rounded down to the largest of these units of which it has at least ten.
const TIME_UNITS_S: [u64; 10] = [86_400, 43_200, 21_600, 3_600, 1_800, 600, 300, 60, 5, 1];

/// A limit computed from all brokers' reports is used only if it is at most this many times this broker's own.
const MAX_SHARED_FACTOR: u32 = 2;
/// A limit is lowered only by at least one part in this many, so that a little growth asks for no new one.
const MIN_CUT_DIVISOR: u64 = 8;
/// A rescue leaves free an extra percentage of what the topics write until the next retention check. It aims for the
/// first percentage, and accepts the second.
const RATE_MARGIN_PERCENTS: [u64; 2] = [75, 25];
const KIB: u64 = 1024;

/// A compacted topic's settings are judged for this many seconds.
const CLEANER_HORIZON_S: f64 = 12.0 * HOUR;
/// After this many seconds, the cleaner has caught up.
const CLEANER_WARM_UP_S: f64 = 600.0;
/// An idle cleaner looks for work this often by default, in ms.
pub(crate) const CLEANER_BACKOFF_MS: u64 = 15_000;
/// The mildest settings are taken that keep the volume at this share of its size.
const CLEANER_GOAL: f64 = 0.8;
/// Settings that do not prevent a full volume must lower its level by this share, or make it last this many times as
/// long.
const MIN_SAVING: f64 = 0.05;
const MIN_POSTPONEMENT: f64 = 1.5;
/// The values of `max.compaction.lag.ms` that are tried. Each run rewrites all live records, so a long one is better.
const LAGS_MS: [u64; 3] = [3_600_000, 300_000, 60_000];
/// The segments are made smaller at most this many times.
const SEGMENT_STEPS: usize = 3;

/// The topics that the operator has added (`true`) or left out (`false`).
pub(crate) type TopicChoices = BTreeMap<String, bool>;

/// Why a topic is shortened only if the operator chooses it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ProtectionReason {
    Internal,
    Compacted,
    KeptForEver,
}

/// A large topic to which `retention.ms` applies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FitTopic {
    pub(crate) name: String,
    /// The seconds that it keeps now. Without a limit, that is the age of its oldest record.
    pub(crate) current_s: u64,
    pub(crate) new_limit_s: Option<u64>,
    pub(crate) is_chosen: bool,
    pub(crate) protection: Option<ProtectionReason>,
    pub(crate) segment_bytes: u64,
    pub(crate) min_segment_bytes: u64,
    partitions: u64,
    bytes: u64,
    oldest_record_age_s: u64,
    /// The size at which it levels off.
    final_bytes: u64,
}

impl FitTopic {
    /// Returns `None` if a time limit cannot shorten `source`.
    fn of(source: &UsageSource, choices: &TopicChoices) -> Option<Self> {
        let limits = source.limits;
        // The limit of a tiered topic would delete its remote segments too.
        if !limits.deletes || limits.is_tiered {
            return None;
        }
        let UsageCause::Topic(name) = &source.cause else { return None };
        let protection = if name.starts_with("__") {
            Some(ProtectionReason::Internal)
        } else if limits.is_compacted {
            Some(ProtectionReason::Compacted)
        } else {
            limits.ms.is_none().then_some(ProtectionReason::KeptForEver)
        };
        let by_size = limits.bytes.and_then(|bytes| source.seconds_in(bytes)).map(whole);
        let kept_s = limits.ms.map(|ms| ms / 1000).into_iter().chain(by_size).min().unwrap_or(whole(source.age()));
        (kept_s > 1).then(|| Self {
            name: name.clone(),
            current_s: kept_s,
            new_limit_s: None,
            is_chosen: choices.get(name).copied().unwrap_or(protection.is_none()),
            protection,
            segment_bytes: limits.segment_bytes,
            min_segment_bytes: limits.min_segment_bytes,
            partitions: source.partitions(),
            bytes: whole(source.bytes()),
            oldest_record_age_s: whole(source.age()),
            final_bytes: whole(source.bytes().max(source.lasting_rate.sustained() * float(kept_s))),
        })
    }
}

/// The time limits with which a volume fits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TimeLimitFit {
    /// The largest comes first. None gets a limit if the chosen ones cannot make the volume fit.
    pub(crate) topics: Vec<FitTopic>,
    /// A lower `segment.bytes` for them, if retention could not act on their segments in time.
    pub(crate) segment_bytes: Option<u64>,
    /// The usage in percent at which the volume then levels off.
    pub(crate) percent: u64,
    /// The size of a volume that needs no change.
    pub(crate) needed_size: u64,
    /// Whether the operator chose the shortened topics, or they hold enough of the volume to be its problem.
    pub(crate) is_proportionate: bool,
}

impl TimeLimitFit {
    /// Returns each topic that is shortened, with its new limit in seconds.
    pub(crate) fn shortened(&self) -> impl Iterator<Item = (&FitTopic, u64)> + Clone {
        self.topics.iter().filter_map(|topic| Some((topic, topic.new_limit_s?)))
    }

    pub(crate) fn change(&self) -> VolumeChange {
        let limit = |seconds: u64| WhatIf {
            retention_ms: i64::try_from(seconds.saturating_mul(1000)).ok(),
            retention_bytes: None,
        };
        let limits = self.shortened().map(|(topic, seconds)| (topic.name.clone(), limit(seconds)));
        VolumeChange { limits: limits.collect(), segment_bytes: self.segment_bytes, ..VolumeChange::default() }
    }

    /// Adds the limits for another volume, which were found with these in effect.
    pub(crate) fn merge(&mut self, later: Self) {
        for topic in later.topics {
            match self.topics.iter_mut().find(|own| own.name == topic.name) {
                Some(own) => own.new_limit_s = topic.new_limit_s.or(own.new_limit_s),
                None => self.topics.push(topic),
            }
        }
        self.segment_bytes = self.segment_bytes.into_iter().chain(later.segment_bytes).min();
    }

    /// Gives each chosen topic `share` of its present retention, rounded down to a readable number.
    fn shorten_to(&mut self, share: f64) {
        for topic in self.topics.iter_mut().filter(|topic| topic.is_chosen) {
            let seconds = whole((float(topic.current_s) * share).floor());
            let unit = TIME_UNITS_S.into_iter().find(|unit| seconds / unit >= 10).unwrap_or(1);
            topic.new_limit_s = Some((seconds / unit * unit).max(1));
        }
    }
}

/// The topics that have filled a volume together, and share the cost of a cleanup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OrdinaryGrowth {
    pub(crate) at: Timestamp,
    /// The seconds of records that each has.
    pub(crate) history_s: BTreeMap<String, u64>,
    /// The limits that end the growth, unless the topics have them already.
    pub(crate) fit: Option<TimeLimitFit>,
}

impl OrdinaryGrowth {
    /// Returns the thousandths of its history that `topic` loses if its records until `time` are deleted. Returns
    /// `None` if the topic is not one of these, or would keep less than `MIN_KEPT_SHARE`.
    pub(crate) fn lost_permille(&self, topic: &str, time: Timestamp) -> Option<u64> {
        let kept_share = age(time, self.at) / float(*self.history_s.get(topic)?).max(1.0);
        (kept_share >= MIN_KEPT_SHARE).then(|| whole((1.0 - kept_share) * 1000.0))
    }
}

/// A `retention.bytes` for a topic.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct SizeLimit {
    pub(crate) topic: String,
    pub(crate) bytes: u64,
    /// The seconds of records that this keeps, if that is known.
    pub(crate) kept_s: Option<u64>,
    /// A lower `segment.bytes`, because retention deletes no active segment.
    pub(crate) segment_bytes: Option<u64>,
    /// Whether the topic gets `file.delete.delay.ms=0`, because the volume has no room for its deleted segments.
    pub(crate) skips_delete_delay: bool,
    /// Whether it is sized for the volume, and not for an amount that the operator wants now.
    pub(crate) is_lasting: bool,
}

impl SizeLimit {
    pub(crate) fn change(&self) -> VolumeChange {
        let limit = WhatIf { retention_ms: None, retention_bytes: i64::try_from(self.bytes).ok() };
        let Self { segment_bytes, skips_delete_delay, .. } = *self;
        VolumeChange {
            limits: [(self.topic.clone(), limit)].into(),
            segment_bytes,
            skips_delete_delay,
            ..VolumeChange::default()
        }
    }

    /// Returns the names and the values of the topic's settings.
    pub(crate) fn settings(&self) -> Vec<(String, String)> {
        let all = [
            ("retention.bytes", Some(self.bytes)),
            ("segment.bytes", self.segment_bytes),
            ("file.delete.delay.ms", self.skips_delete_delay.then_some(0)),
        ];
        all.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?.to_string()))).collect()
    }
}

/// The new settings of a compacted topic.
///
/// They always include `file.delete.delay.ms=0`. Otherwise the old files of several runs can be on the volume together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CleanerChange {
    pub(crate) segment_bytes: Option<u64>,
    lag_ms: Option<u64>,
}

impl CleanerChange {
    /// Returns the names and the values of the topic's settings.
    pub(crate) fn settings(self) -> Vec<(String, String)> {
        let all = [
            ("file.delete.delay.ms", Some(0)),
            ("segment.bytes", self.segment_bytes),
            ("max.compaction.lag.ms", self.lag_ms),
        ];
        all.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?.to_string()))).collect()
    }

    /// Returns each setting as `key=value`.
    pub(crate) fn assignments(self) -> Vec<String> {
        self.settings().iter().map(|(key, value)| format!("{key}={value}")).collect()
    }

    pub(super) fn applied_to(self, limits: SizeLimits) -> SizeLimits {
        let max_lag_ms = self.lag_ms.unwrap_or(limits.cleaner.max_lag_ms);
        SizeLimits {
            segment_bytes: self.segment_bytes.unwrap_or(limits.segment_bytes),
            segment_ms: limits.segment_ms.min(max_lag_ms),
            cleaner: CleanerSettings { max_lag_ms, delete_delay_ms: 0, ..limits.cleaner },
            ..limits
        }
    }
}

/// What one topic does to a volume on which nothing else grows.
#[derive(Debug, Clone, Copy)]
struct CleanerEffect {
    /// The seconds until the volume is full.
    full_in: Option<f64>,
    /// The highest share of the volume that is used once the cleaner has caught up.
    level: f64,
}

impl Pressure {
    /// Returns the large topics that a cleanup shortens together, if the volume is nearly full or filling, and no topic
    /// floods it or has just doubled.
    pub(crate) fn ordinary_growth(&self) -> Option<OrdinaryGrowth> {
        if !self.is_tight() || self.bytes_per_s() == 0 || self.flood().is_some() || !self.doubled_topics().is_empty() {
            return None;
        }
        let mut topics = self.projection.large_topics(&TopicChoices::new());
        topics.retain(|topic| topic.is_chosen);
        let are_the_cause = topics.iter().map(|topic| topic.bytes).sum::<u64>() >= self.space.used() / CAUSE_DIVISOR;
        are_the_cause.then(|| OrdinaryGrowth {
            at: self.at,
            history_s: topics
                .into_iter()
                .map(|topic| (topic.name, topic.current_s.min(topic.oldest_record_age_s)))
                .collect(),
            fit: self.projection.fit_time_limits(&TopicChoices::new(), None).filter(|fit| fit.is_proportionate),
        })
    }

    /// Returns the mildest settings that keep a compacted `topic` from filling the volume. If there are none, it
    /// returns those that make room for the cleaner's next copy. It returns `None` if the topic fits, or if no setting
    /// helps.
    pub(crate) fn cleaner_change(&self, topic: &str) -> Option<CleanerChange> {
        let source = self.projection.sources_of(topic).find(|source| source.has_cleaner_runs())?;
        let before_quota = source.rate_before_quota.filter(|rate| rate.is_finite());
        let bytes_per_s = source.rate.sustained().max(before_quota.unwrap_or(0.0));
        let present = self.cleaner_effect(source, bytes_per_s, source.limits);
        let fits_already = present.full_in.is_none() && present.level * 100.0 < float(NEARLY_FULL);
        if bytes_per_s <= 0.0 || fits_already {
            return None;
        }
        let with_effect = |change: CleanerChange| {
            (change, self.cleaner_effect(source, bytes_per_s, change.applied_to(source.limits)))
        };
        let candidates: Vec<_> = self.cleaner_candidates(source).into_iter().map(with_effect).collect();

        let fitting = candidates.iter().filter(|(_, effect)| effect.full_in.is_none());
        let Some(lowest_level) = fitting.clone().map(|(_, effect)| effect.level).min_by(f64::total_cmp) else {
            // Nothing fits. Ending the delete delay, with or without smaller segments, may still buy time.
            if source.limits.cleaner.delete_delay_ms == 0 {
                return None;
            }
            let min_seconds = present.full_in? * MIN_POSTPONEMENT;
            let postpones = |effect: &CleanerEffect| effect.full_in.is_some_and(|seconds| seconds > min_seconds);
            let postponing = candidates.iter().find(|(change, effect)| change.lag_ms.is_none() && postpones(effect));
            return postponing.map(|(change, _)| *change);
        };
        // Leave room for the writes while the cleaner sleeps, which the projection does not model.
        let backlog = bytes_per_s * float(CLEANER_BACKOFF_MS) / 1000.0 / float(self.projection.capacity);
        let goal = (CLEANER_GOAL - backlog).max(lowest_level + MIN_SAVING / 2.0);
        let (change, effect) = fitting.into_iter().find(|(_, effect)| effect.level <= goal)?;
        (present.full_in.is_some() || effect.level <= present.level - MIN_SAVING).then_some(*change)
    }

    /// Returns the settings that are worth a try, the mildest first.
    fn cleaner_candidates(&self, source: &UsageSource) -> Vec<CleanerChange> {
        let SizeLimits { segment_bytes, cleaner, .. } = source.limits;
        let smaller = |bytes: &u64| smaller_segment_bytes(*bytes, source.limits.min_segment_bytes);
        let largest = segment_bytes.min(self.projection.capacity / source.partitions().max(1));
        let sizes = successors(smaller(&largest), smaller).take(SEGMENT_STEPS);
        let sizes: Vec<_> = once(None).chain(sizes.map(Some)).collect();
        // Kafka rejects a maximum lag below the minimum.
        let lags = LAGS_MS.into_iter().map(|lag| lag.max(cleaner.min_lag_ms)).filter(|lag| *lag < cleaner.max_lag_ms);
        let with_lag = |lag_ms| sizes.iter().map(move |&segment_bytes| CleanerChange { segment_bytes, lag_ms });
        once(None).chain(lags.map(Some)).flat_map(with_lag).collect()
    }

    /// Simulates the volume while only `source` grows, at `bytes_per_s` and under `limits`.
    fn cleaner_effect(&self, source: &UsageSource, bytes_per_s: f64, limits: SizeLimits) -> CleanerEffect {
        let times = successors(Some(next_time(0.0)), |time| Some(next_time(*time)));
        let times: Vec<f64> = times.take_while(|time| *time <= CLEANER_HORIZON_S).collect();
        let Projection { used, self_freeing, capacity, .. } = *self.projection;
        let mut used = vec![float(used.saturating_sub(self_freeing)); times.len()];
        for future in source.size_forecasts(&times, &Rate::fixed(bytes_per_s), limits) {
            for (used, bytes) in used.iter_mut().zip(&future.bytes) {
                *used += bytes - future.now;
            }
        }
        let shares = || times.iter().zip(&used).map(|(time, used)| (*time, used / float(capacity)));
        // If Kafka is not writing to the volume yet, a cleanup before the start makes room for the first runs.
        let from = if self.is_served { 0.0 } else { CLEANER_WARM_UP_S };
        let full_in = shares().find(|(time, share)| *time >= from && *share >= 1.0).map(|(time, _)| time);
        let caught_up = shares().filter(|(time, _)| *time >= CLEANER_WARM_UP_S);
        CleanerEffect { full_in, level: caught_up.map(|(_, share)| share).fold(0.0, f64::max) }
    }
}

impl VolumeLayout {
    /// Finds the longest share of their retention with which the large topics let `volume` reach the goal, counting the
    /// moves that become possible. `to_free` is an amount that the operator has asked for. Returns `None` if the volume
    /// fits already, or no limit helps.
    pub(crate) fn fit_time_limits(
        &self,
        volume: usize,
        choices: &TopicChoices,
        to_free: Option<u64>,
    ) -> Option<TimeLimitFit> {
        let projection = self.volumes.get(volume)?;
        let at_percent = |percent: u64| self.bytes_at_percent(volume, percent);
        let peak = |fit: &TimeLimitFit| self.best_moves(volume, &fit.change()).peak;
        let mut topics = projection.large_topics(choices);
        // A flood has a size limit of its own.
        topics.retain(|topic| !self.floods.contains(&topic.name));
        topics.first()?;
        let segment_bytes = projection.smaller_segments(&topics);
        let mut fit = TimeLimitFit { segment_bytes, topics, percent: 0, needed_size: 0, is_proportionate: false };
        let present_peak = peak(&fit);
        if present_peak <= at_percent(GOAL_PERCENT) {
            return None;
        }
        fit.needed_size = volume_size_for(present_peak);

        // Take the first goal that is not below `lowest_goal`, which is the best that shortening can reach.
        let mut trial = fit.clone();
        trial.shorten_to(MIN_SHARE);
        let chosen_bytes: u64 = trial.shortened().map(|(topic, _)| topic.bytes).sum();
        let max_deleted = whole(float(chosen_bytes) * (1.0 - MIN_KEPT_SHARE));
        let mut lowest_goal = peak(&trial).max(projection.used.saturating_sub(max_deleted));
        if fit.segment_bytes.is_some() {
            // The old, large segments take time to expire, and until then the usage may exceed the goal only by
            // `OVERSHOOT_PERCENT`. If the usage is over that, less a margin of 2, the fallback goal is used.
            let within_overshoot = projection.used.saturating_sub(at_percent(OVERSHOOT_PERCENT - 2));
            lowest_goal = lowest_goal.max(within_overshoot.min(at_percent(FALLBACK_PERCENT)));
        }
        let asked_goal = to_free.map(|bytes| projection.used.saturating_sub(bytes).min(at_percent(GOAL_PERCENT)));
        let mut goals = asked_goal.into_iter().chain([GOAL_PERCENT, FALLBACK_PERCENT].map(at_percent));
        let Some(goal) = goals.find(|goal| (lowest_goal..present_peak).contains(goal)) else {
            // The operator can still choose other topics, unless all of them together are too small.
            let all: u64 = fit.topics.iter().map(|topic| topic.final_bytes).sum();
            let has_others = fit.topics.iter().any(|topic| !topic.is_chosen);
            return (has_others && present_peak.saturating_sub(all) < at_percent(FALLBACK_PERCENT)).then_some(fit);
        };

        // Bisect for the longest share that meets the goal, to within 1%.
        let mut fitting_share = MIN_SHARE;
        let mut too_long = 1.0;
        while too_long > fitting_share * 1.01 {
            let share = (fitting_share * too_long).sqrt();
            trial.shorten_to(share);
            if peak(&trial) <= goal {
                fitting_share = share;
            } else {
                too_long = share;
            }
        }
        if to_free.is_none()
            && let Some(cluster_share) = self.share_of_all_brokers(&fit)
            && cluster_share <= fitting_share * f64::from(MAX_SHARED_FACTOR)
        {
            // Each host tries the same shares, so different estimates of the rates rarely give different limits.
            let mut shares = successors(Some(cluster_share), |share| Some(share * SHARE_STEP));
            let fits = |share: &f64| {
                trial.shorten_to(*share);
                *share <= fitting_share || *share < 1.0 && peak(&trial) <= goal.max(move_limit(projection.capacity))
            };
            fitting_share = shares.find(fits)?;
        }
        fit.shorten_to(fitting_share);
        fit.is_proportionate = !choices.is_empty() || chosen_bytes >= projection.used / CAUSE_DIVISOR;
        fit.percent = self.best_moves(volume, &fit.change()).level.div_ceil(at_percent(1).max(1));
        Some(fit)
    }

    /// Returns the share of their retention that the chosen topics can keep on the fullest broker which they fill.
    fn share_of_all_brokers(&self, fit: &TimeLimitFit) -> Option<f64> {
        let chosen = fit.topics.iter().filter(|topic| topic.is_chosen && topic.bytes > 0);
        let growth = chosen.map(|topic| (topic.name.as_str(), float(topic.final_bytes) / float(topic.bytes)));
        let shares = self.brokers.iter().filter_map(|broker| broker.kept_share(growth.clone()));
        shares.filter(|share| *share >= MIN_KEPT_SHARE).reduce(f64::min)
    }

    /// Returns the highest limit for `topic` with which `volume` reaches the goal after the best moves. The other
    /// brokers of the topic can hold it too, as far as they report their volumes.
    ///
    /// Returns `None` if the topic has such a limit already, or if Kafka would ignore one.
    pub(crate) fn size_limit(&self, volume: usize, topic: &str) -> Option<SizeLimit> {
        let projection = self.volumes.get(volume)?;
        let is_of_topic = |source: &&UsageSource| source.cause == UsageCause::Topic(topic.to_owned());
        let sources: Vec<&UsageSource> = projection.sources.iter().filter(is_of_topic).collect();
        let current = sources.first()?.limits;
        // The limit of a tiered topic would delete its remote segments too.
        if !current.deletes || current.is_compacted || current.is_tiered {
            return None;
        }
        let partitions: u64 = sources.iter().map(|source| source.partitions()).sum();
        let for_brokers = self.brokers.iter().filter_map(|broker| broker.segment_bytes(topic, &current));
        let for_volume =
            fitting_segment_bytes(projection.capacity, partitions, current.segment_bytes, current.min_segment_bytes);
        let segment_bytes = for_brokers.chain(for_volume).min();
        let segment_size = segment_bytes.unwrap_or(current.segment_bytes);
        let is_rescue = self.horizon != Horizon::Lasting;

        // Find the bounds of the limit. The topic keeps at least a fixed part of its bytes plus the free space.
        let free = projection.capacity.saturating_sub(projection.used).saturating_add(projection.self_freeing);
        let lowest_for = |usable: u64| (usable / MIN_KEPT_DIVISOR / partitions.max(1)).max(KIB);
        let mut min_bytes = lowest_for(free.saturating_add(whole(sources.iter().map(|source| source.bytes()).sum())));
        let mut max_bytes = u64::MAX;
        let with_new_segments = SizeLimits { segment_bytes: segment_size, ..current };
        if is_rescue && sources.iter().any(|source| source.has_oversized_segment(with_new_segments)) {
            // Kafka deletes a large segment only once the newer ones have reached the limit. So the limit must not
            // exceed what a partition has in `newer` segments plus the `room` that it has left to grow.
            let newer = whole(sources.iter().map(|source| source.most_after_oldest()).fold(0.0, f64::max));
            let room = free.saturating_sub(self.written_until_check(volume)) / partitions.max(1);
            max_bytes = self.round_limit(newer.saturating_add(room).max(lowest_for(free)));
            min_bytes = min_bytes.min(max_bytes);
        }

        // Find the highest limit that is enough for this broker.
        let (goal, tolerated) = self.limit_goals(volume);
        let mut lowest = SizeLimit {
            topic: topic.to_owned(),
            bytes: min_bytes,
            kept_s: None,
            segment_bytes,
            skips_delete_delay: false,
            is_lasting: true,
        };
        lowest.skips_delete_delay =
            is_rescue && current.cleaner.delete_delay_ms > 0 && self.best_moves(volume, &lowest.change()).peak > goal;
        let limit = |bytes| SizeLimit { bytes, ..lowest.clone() };
        let peak = |bytes| self.best_moves(volume, &limit(bytes).change()).peak;
        let is_tolerated = |bytes: u64| peak(bytes) <= tolerated;
        let largest_volume = self.volumes.iter().map(|volume| volume.capacity).max()?;
        let mut bytes = self.round_limit(bisect_limit(min_bytes, largest_volume, |bytes| peak(bytes) <= goal)?);
        // A little less margin is better than deleting records now.
        let largest_replica =
            whole(self.sources().filter(is_of_topic).map(UsageSource::largest_replica_bytes).fold(0.0, f64::max));
        if bytes < largest_replica && is_tolerated(largest_replica) {
            bytes = largest_replica.next_multiple_of(rounding_unit(largest_replica));
        }

        // The limit applies to all brokers of the topic, so prefer one that is computed from their reports.
        let shared = if is_rescue {
            let written = self.written_until_check(volume) / partitions.max(1);
            // A partition exceeds its limit by up to a segment, plus the writes until the next retention check.
            let excess = segment_size + written + written / 100 * RATE_MARGIN_PERCENTS[0];
            self.fullest_broker_limit(topic, excess).filter(|shared| *shared <= bytes || is_tolerated(*shared))
        } else {
            self.shared_size_limit(topic, segment_size, bytes, is_tolerated)
        };
        bytes = shared.unwrap_or(bytes).min(max_bytes);

        // An existing limit is never raised, and is replaced only if that makes a difference.
        if let Some(old) = current.bytes {
            let makes_it_fit = bytes < old && is_tolerated(bytes);
            let changes_more = segment_bytes.is_some() || lowest.skips_delete_delay;
            if old <= bytes + bytes / MIN_CUT_DIVISOR && !changes_more && !makes_it_fit {
                return None;
            }
            bytes = bytes.min(old);
        }
        Some(SizeLimit { kept_s: projection.seconds_in(topic, bytes), ..limit(bytes) })
    }

    /// Rounds a limit down: by at most a tenth if it is lasting, and by at most a hundredth for a rescue.
    fn round_limit(&self, bytes: u64) -> u64 {
        match self.horizon {
            Horizon::Lasting => rounded_bytes(bytes),
            Horizon::Rescue(_) => (bytes - bytes % rounding_unit(bytes / 10)).max(KIB),
        }
    }

    /// Returns the peak that a limit aims for, and the highest one that it accepts. A lasting limit accepts the usage
    /// up to which moves may fill a volume.
    fn limit_goals(&self, volume: usize) -> (u64, u64) {
        let goal = self.bytes_at_percent(volume, self.horizon.goal_percent());
        match self.horizon {
            Horizon::Lasting => (goal, move_limit(self.bytes_at_percent(volume, 100))),
            Horizon::Rescue(_) => {
                // A rescue may fill one more percent if the settings, and so the growth, of all topics are known. A
                // topic that seems to neither delete nor compact counts as unknown.
                let has_unknown_settings = |source: &UsageSource| {
                    source.cause.topic().is_some() && !source.limits.deletes && !source.limits.is_compacted
                };
                let goal = if self.sources().any(has_unknown_settings) {
                    goal
                } else {
                    goal + self.bytes_at_percent(volume, 1)
                };
                let written = self.written_until_check(volume);
                RATE_MARGIN_PERCENTS.map(|percent| goal.saturating_sub(written / 100 * percent)).into()
            }
        }
    }

    /// Returns the limit that all brokers of `topic` can hold, if each partition exceeds it by `excess` bytes.
    fn fullest_broker_limit(&self, topic: &str, excess: u64) -> Option<u64> {
        let limits =
            self.brokers.iter().filter_map(|broker| broker.size_limit(topic, excess, self.horizon.goal_percent()));
        limits.min().map(|bytes| self.round_limit(bytes))
    }

    /// Returns the limit for the fullest broker of `topic`, or `None` if only this one needs a limit.
    ///
    /// `local` is the limit that this broker's projection needs, and `fits` says whether it could hold a higher one.
    fn shared_size_limit(&self, topic: &str, segment: u64, local: u64, fits: impl Fn(u64) -> bool) -> Option<u64> {
        let by_report = |broker: &BrokerSpace| broker.size_limit(topic, segment, self.horizon.goal_percent());
        let mut own_reported = self.brokers.iter().find(|broker| broker.is_own).and_then(by_report);
        let mut max_shared = local.saturating_mul(MAX_SHARED_FACTOR.into());
        // A report ignores growth, so it suggests a higher limit than `local`. With one volume, growth is the whole
        // difference, and the other brokers get the same allowance. With several, uneven volumes may cause it.
        if self.volumes.len() == 1 {
            max_shared = max_shared.saturating_add(own_reported.unwrap_or(0).saturating_sub(local));
        } else {
            own_reported = None;
        }
        let low_limits: Vec<u64> =
            self.brokers.iter().filter_map(by_report).filter(|limit| *limit <= max_shared).collect();
        let shared = low_limits.iter().copied().min()?;
        if shared >= local && low_limits.len() == 1 {
            return None;
        }
        // The fullest broker is assumed to grow like this one, with `less_room` bytes less for each partition. So a
        // limit fits there if that limit plus `less_room` fits here.
        let less_room = own_reported.map_or(0, |own| own - shared);
        let lowest = self.brokers.iter().filter_map(|broker| broker.lowest_limit(topic)).min()?;
        // Each host tries the same values, so different estimates of the rates rarely give different limits.
        let mut candidate = shared;
        loop {
            let needed_here = rounded_bytes(candidate).saturating_add(less_room);
            if needed_here <= local || fits(needed_here) || candidate <= KIB {
                return Some(rounded_bytes(candidate));
            }
            candidate -= candidate.div_ceil(MIN_CUT_DIVISOR);
            if candidate <= lowest {
                return (lowest <= local + local / MIN_CUT_DIVISOR).then(|| rounded_bytes(lowest));
            }
        }
    }
}

/// Returns about the highest limit below `too_high` that `fits`, or the initial `limit` if no higher one does.
fn bisect_limit(mut limit: u64, mut too_high: u64, fits: impl Fn(u64) -> bool) -> Option<u64> {
    while too_high > limit + limit / 64 {
        let middle: u64 = (u128::from(limit) * u128::from(too_high)).isqrt().try_into().ok()?;
        if fits(middle) {
            limit = middle;
        } else {
            too_high = middle;
        }
    }
    Some(limit)
}

/// Returns the size of a volume that `bytes` fill to `GOAL_PERCENT`.
pub(crate) fn volume_size_for(bytes: u64) -> u64 {
    (bytes / GOAL_PERCENT).saturating_mul(100)
}

impl Projection {
    /// Returns the limits that make the volume fit and free the `asked` bytes, or `None` if that is needless or futile.
    pub(crate) fn fit_time_limits(&self, choices: &TopicChoices, asked: Option<u64>) -> Option<TimeLimitFit> {
        VolumeLayout::from_projections([self]).fit_time_limits(0, choices, asked)
    }

    /// Returns a lower `segment.bytes` if the active segments, which retention cannot delete, take too much space.
    fn smaller_segments(&self, topics: &[FitTopic]) -> Option<u64> {
        let chosen = || topics.iter().filter(|topic| topic.is_chosen);
        let active: u64 =
            chosen().map(|topic| topic.segment_bytes.saturating_mul(topic.partitions).min(topic.final_bytes)).sum();
        if active <= self.capacity / SEGMENTS_DIVISOR {
            return None;
        }
        let largest = chosen().map(|topic| topic.segment_bytes).max()?;
        let min_valid = chosen().map(|topic| topic.min_segment_bytes).max()?;
        fitting_segment_bytes(self.capacity, chosen().map(|topic| topic.partitions).sum(), largest, min_valid)
    }

    /// Returns the topics that are large beside the largest unprotected one, or that the operator has named.
    fn large_topics(&self, choices: &TopicChoices) -> Vec<FitTopic> {
        let mut topics: Vec<FitTopic> =
            self.sources.iter().filter_map(|source| FitTopic::of(source, choices)).collect();
        topics.dedup_by(|a, b| a.name == b.name);
        topics.order_by_key(|topic| Reverse(topic.final_bytes));
        let largest = topics.iter().find(|topic| topic.protection.is_none()).or(topics.first());
        let min_bytes = largest.map_or(0, |topic| topic.final_bytes) / LARGE_DIVISOR;
        topics.retain(|topic| topic.final_bytes > min_bytes || choices.contains_key(&topic.name));
        topics
    }

    /// Checks whether the volume gets nearly full within a week, if the cleaner keeps the most that it may.
    pub(crate) fn depends_on_cleaner(&self) -> bool {
        let need = self.curve(&VolumeChange::default(), RateReach::Sustained).peak_need(WEEK_SECONDS);
        self.used.saturating_add(need) >= self.capacity / 100 * NEARLY_FULL
    }
}

/// Rounds down to whole KiB, MiB or GiB, by at most a tenth, and to no less than 1 KiB.
pub(crate) fn rounded_bytes(bytes: u64) -> u64 {
    (bytes - bytes % rounding_unit(bytes)).max(KIB)
}

fn rounding_unit(bytes: u64) -> u64 {
    [KIB * KIB * KIB, KIB * KIB].into_iter().find(|unit| bytes / unit >= 10).unwrap_or(KIB)
}
