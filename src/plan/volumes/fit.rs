//! Makes a volume fit: shortens the retention of its large topics by the same share, until it levels off with room.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::layout::OVERSHOOT_PERCENT;
use super::size_limit::MAX_SHARED_FACTOR;
use super::source::Source;
use super::trace::{age, float, whole};
use super::{Cause, Change, Layout, Pressure, Projection, move_limit};
use crate::plan::retention::WhatIf;
use crate::plan::retention::segment_size::fitting_segment_bytes;
use crate::terms::{Order, Timestamp};

/// The volume should level off at this usage, in percent, or else at the second.
pub(crate) const GOAL_PERCENT: u64 = 80;
const FALLBACK_PERCENT: u64 = 87;
/// A topic is large if it has one part in this many of the largest one.
const LARGE_DIVISOR: u64 = 20;
/// The topics keep at least this share of their bytes. Otherwise they are not what fills the volume.
const MIN_KEPT: f64 = 0.25;
/// They pay without being asked only if they hold one part in this many of the used space.
const CAUSE_DIVISOR: u64 = 3;
/// Their segments are made smaller if one of each partition takes one part in this many of the volume.
const SEGMENTS_DIVISOR: u64 = 4;
const MIN_SHARE: f64 = 0.000_1;
/// If the share for all brokers is too long for this one, it is multiplied by this until it fits.
const SHARE_STEP: f64 = 0.93;
/// A new limit is at least ten of one of these units, in seconds.
const UNITS: [u64; 10] = [86_400, 43_200, 21_600, 3_600, 1_800, 600, 300, 60, 5, 1];

/// The topics that the operator has added (`true`) or left out (`false`).
pub(crate) type TopicChoices = BTreeMap<String, bool>;

/// Why a topic is shortened only if the operator chooses it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Protection {
    Internal,
    Compacted,
    KeptForEver,
}

/// A large topic to which `retention.ms` applies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FitTopic {
    pub(crate) name: String,
    /// The seconds that it keeps now. Without a limit, that is the age of its oldest record.
    pub(crate) before: u64,
    /// The new limit in seconds, if it gets one.
    pub(crate) after: Option<u64>,
    pub(crate) is_chosen: bool,
    pub(crate) protection: Option<Protection>,
    pub(crate) segment_bytes: u64,
    pub(crate) min_segment_bytes: u64,
    partitions: u64,
    bytes: u64,
    /// The age of its oldest record in seconds.
    age: u64,
    /// The size at which it levels off.
    level: u64,
}

/// The limits with which a volume fits.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Fit {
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

/// The topics that have filled a volume together, and share the cost of a cleanup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OrdinaryGrowth {
    pub(crate) at: Timestamp,
    /// The seconds of records that each has.
    pub(crate) kept: BTreeMap<String, u64>,
    /// The limits that end the growth, unless the topics have them already.
    pub(crate) fit: Option<Fit>,
}

impl OrdinaryGrowth {
    /// Returns by how many thousandths `topic` is shortened if it loses its records until `time`, or `None` if that is
    /// not its part.
    pub(crate) fn cut(&self, topic: &str, time: Timestamp) -> Option<u64> {
        let left = age(time, self.at) / float(*self.kept.get(topic)?).max(1.0);
        (left >= MIN_KEPT).then(|| whole((1.0 - left) * 1000.0))
    }
}

impl Pressure {
    /// Returns the topics that share the cost, if the volume is tight and nothing else is the cause.
    pub(crate) fn ordinary_growth(&self) -> Option<OrdinaryGrowth> {
        if !self.is_tight() || self.bytes_per_s() == 0 || self.flood().is_some() || !self.growers().is_empty() {
            return None;
        }
        let mut topics = self.projection.large_topics(&TopicChoices::new());
        topics.retain(|topic| topic.is_chosen);
        (topics.iter().map(|topic| topic.bytes).sum::<u64>() >= self.space.used() / CAUSE_DIVISOR).then(|| {
            OrdinaryGrowth {
                at: self.at,
                kept: topics.into_iter().map(|topic| (topic.name, topic.before.min(topic.age))).collect(),
                fit: self.projection.fit(&TopicChoices::new(), None).filter(|fit| fit.is_proportionate),
            }
        })
    }
}

impl Fit {
    /// Returns each topic that is shortened, with its new limit in seconds.
    pub(crate) fn shortened(&self) -> impl Iterator<Item = (&FitTopic, u64)> + Clone {
        self.topics.iter().filter_map(|topic| Some((topic, topic.after?)))
    }

    pub(crate) fn change(&self) -> Change {
        let limit = |seconds: u64| WhatIf {
            retention_ms: i64::try_from(seconds.saturating_mul(1000)).ok(),
            retention_bytes: None,
        };
        let limits = self.shortened().map(|(topic, seconds)| (topic.name.clone(), limit(seconds)));
        Change { limits: limits.collect(), segment_bytes: self.segment_bytes, ..Change::default() }
    }

    /// Adds the limits for another volume, which were found with these in effect.
    pub(crate) fn merge(&mut self, later: Self) {
        for topic in later.topics {
            match self.topics.iter_mut().find(|own| own.name == topic.name) {
                Some(own) => own.after = topic.after.or(own.after),
                None => self.topics.push(topic),
            }
        }
        self.segment_bytes = self.segment_bytes.into_iter().chain(later.segment_bytes).min();
    }

    fn shorten_to(&mut self, share: f64) {
        for topic in self.topics.iter_mut().filter(|topic| topic.is_chosen) {
            let seconds = whole((float(topic.before) * share).floor());
            let unit = UNITS.into_iter().find(|unit| seconds / unit >= 10).unwrap_or(1);
            topic.after = Some((seconds / unit * unit).max(1));
        }
    }
}

impl Layout {
    /// Works like [`Projection::fit`] for one `volume`, and counts the moves that the shorter limits make possible.
    pub(crate) fn fit(&self, volume: usize, choices: &TopicChoices, asked: Option<u64>) -> Option<Fit> {
        let projection = self.volumes.get(volume)?;
        let part = |percent: u64| self.part(volume, percent);
        let peak = |fit: &Fit| self.relief(volume, &fit.change()).peak;
        let mut topics = projection.large_topics(choices);
        // A flood has a size limit of its own.
        topics.retain(|topic| !self.floods.contains(&topic.name));
        topics.first()?;
        let segment_bytes = projection.smaller_segments(&topics);
        let mut fit = Fit { segment_bytes, topics, percent: 0, needed_size: 0, is_proportionate: false };
        let unchanged = peak(&fit);
        if unchanged <= part(GOAL_PERCENT) {
            return None;
        }
        fit.needed_size = size_for(unchanged);

        let mut tried = fit.clone();
        tried.shorten_to(MIN_SHARE);
        let bytes: u64 = tried.shortened().map(|(topic, _)| topic.bytes).sum();
        let mut least = peak(&tried).max(projection.used.saturating_sub(whole(float(bytes) * (1.0 - MIN_KEPT))));
        if fit.segment_bytes.is_some() {
            // On a nearly full volume, the first goal would leave the rolled segments no time to expire.
            least = least.max(projection.used.saturating_sub(part(OVERSHOOT_PERCENT - 2)).min(part(FALLBACK_PERCENT)));
        }
        let for_amount = asked.map(|bytes| projection.used.saturating_sub(bytes).min(part(GOAL_PERCENT)));
        let mut goals = for_amount.into_iter().chain([GOAL_PERCENT, FALLBACK_PERCENT].map(part));
        let Some(goal) = goals.find(|goal| (least..unchanged).contains(goal)) else {
            // The operator can still choose other topics, unless all of them together are too small.
            let all: u64 = fit.topics.iter().map(|topic| topic.level).sum();
            let has_others = fit.topics.iter().any(|topic| !topic.is_chosen);
            return (has_others && unchanged.saturating_sub(all) < part(FALLBACK_PERCENT)).then_some(fit);
        };
        let mut enough = MIN_SHARE;
        let mut too_long = 1.0;
        while too_long > enough * 1.01 {
            let share = (enough * too_long).sqrt();
            tried.shorten_to(share);
            if peak(&tried) <= goal {
                enough = share;
            } else {
                too_long = share;
            }
        }
        if asked.is_none()
            && let Some(shared) = self.share_of_all_brokers(&fit)
            && shared <= enough * f64::from(MAX_SHARED_FACTOR)
        {
            // Each host tries the same shares, so different estimates of the rates rarely give different limits.
            let mut shares = std::iter::successors(Some(shared), |share| Some(share * SHARE_STEP));
            let fits = |share: &f64| {
                tried.shorten_to(*share);
                *share <= enough || *share < 1.0 && peak(&tried) <= goal.max(move_limit(projection.capacity))
            };
            enough = shares.find(fits)?;
        }
        fit.shorten_to(enough);
        fit.is_proportionate = !choices.is_empty() || bytes >= projection.used / CAUSE_DIVISOR;
        fit.percent = self.relief(volume, &fit.change()).level.div_ceil(part(1).max(1));
        Some(fit)
    }

    /// Returns the share of their retention that the chosen topics can keep on the fullest broker which they fill.
    fn share_of_all_brokers(&self, fit: &Fit) -> Option<f64> {
        let chosen = fit.topics.iter().filter(|topic| topic.is_chosen && topic.bytes > 0);
        let growth = chosen.map(|topic| (topic.name.as_str(), float(topic.level) / float(topic.bytes)));
        let shares = self.brokers.iter().filter_map(|broker| broker.kept_share(growth.clone()));
        shares.filter(|share| *share >= MIN_KEPT).reduce(f64::min)
    }
}

/// Returns the size of a volume on which `bytes` are the goal.
pub(crate) fn size_for(bytes: u64) -> u64 {
    (bytes / GOAL_PERCENT).saturating_mul(100)
}

impl Projection {
    /// Returns the limits that make the volume fit and free the `asked` bytes, or `None` if that is needless or futile.
    pub(crate) fn fit(&self, choices: &TopicChoices, asked: Option<u64>) -> Option<Fit> {
        Layout::of([self]).fit(0, choices, asked)
    }

    fn smaller_segments(&self, topics: &[FitTopic]) -> Option<u64> {
        let chosen = || topics.iter().filter(|topic| topic.is_chosen);
        let active: u64 =
            chosen().map(|topic| topic.segment_bytes.saturating_mul(topic.partitions).min(topic.level)).sum();
        if active <= self.capacity / SEGMENTS_DIVISOR {
            return None;
        }
        let largest = chosen().map(|topic| topic.segment_bytes).max()?;
        let least = chosen().map(|topic| topic.min_segment_bytes).max()?;
        fitting_segment_bytes(self.capacity, chosen().map(|topic| topic.partitions).sum(), largest, least)
    }

    fn large_topics(&self, choices: &TopicChoices) -> Vec<FitTopic> {
        let mut topics: Vec<FitTopic> =
            self.sources.iter().filter_map(|source| FitTopic::of(source, choices)).collect();
        topics.dedup_by(|a, b| a.name == b.name);
        topics.order_by_key(|topic| Reverse(topic.level));
        let largest = topics.iter().find(|topic| topic.protection.is_none()).or(topics.first());
        let least = largest.map_or(0, |topic| topic.level) / LARGE_DIVISOR;
        topics.retain(|topic| topic.level > least || choices.contains_key(&topic.name));
        topics
    }
}

impl FitTopic {
    fn of(source: &Source, choices: &TopicChoices) -> Option<Self> {
        // The limit of a tiered topic would delete its remote segments too.
        let limits = Some(source.limits).filter(|limits| limits.deletes && !limits.is_tiered)?;
        let Cause::Topic(name) = &source.cause else { return None };
        let protection = match limits.ms {
            _ if name.starts_with("__") => Some(Protection::Internal),
            _ if limits.is_compacted => Some(Protection::Compacted),
            None => Some(Protection::KeptForEver),
            Some(_) => None,
        };
        let by_size = limits.bytes.and_then(|bytes| source.seconds_in(bytes)).map(whole);
        let before = limits.ms.map(|ms| ms / 1000).into_iter().chain(by_size).min().unwrap_or(whole(source.age()));
        (before > 1).then(|| Self {
            name: name.clone(),
            before,
            after: None,
            is_chosen: choices.get(name).copied().unwrap_or(protection.is_none()),
            protection,
            segment_bytes: limits.segment_bytes,
            min_segment_bytes: limits.min_segment_bytes,
            partitions: source.partitions(),
            bytes: whole(source.bytes()),
            age: whole(source.age()),
            level: whole(source.bytes().max(source.lasting.sustained() * float(before))),
        })
    }
}
