//! Sets and lifts a producer quota, for a volume that would fill before its remedy has freed space.
//!
//! Kafka has no quota for a topic. A quota holds back every client id by itself, so it is the last resort, and only the
//! writes after it show whether it is low enough. It never goes below what the other topics need. If that is still too
//! much, the operator must stop the producers.
//!
//! A *remedy* is, for example, a move or a *limit*: a lower retention setting, which acts at Kafka's next retention
//! check. A *flood* is a topic whose writes are filling the volume.

use std::ops::ControlFlow;

use super::next_step::{NextStep, StepKind};
use super::relief::{self, full_at};
use super::step::{Stage, copy_seconds, need};
use super::{RouteAttempt, RouteStep, SpaceOptions, Unread};
use crate::plan::budget::{SHORT_SECONDS, VolumeBudget};
use crate::plan::cleanup::Remedy;
use crate::plan::volumes::{Horizon, Pressure, QUOTA_EFFECT_SECONDS, RESCUE_SECONDS, UsageCause, float, rounded_bytes};

/// Below this many bytes per second, a request of Kafka's default size may be delayed until it times out.
const MIN_QUOTA: u64 = 64 << 10;
/// A quota leaves the producers of the other topics this many times their rate.
const BYSTANDER_FACTOR: u64 = 2;
/// A quota is sized for this many times the flood that is known: a flood may have several client ids and leaders.
const FLOOD_FACTOR: u64 = 4;
/// It takes up to this many seconds to set a quota, to measure its effect and to lower it.
const SECOND_TRY_SECONDS: u64 = 150;

/// A volume that is full before its remedy has freed space.
struct Shortfall<'a> {
    budget: &'a VolumeBudget,
    /// The topic that fills it.
    topic: &'a str,
    /// The bytes per second at which the free space lasts until then.
    allowed: u64,
}

impl Shortfall<'_> {
    /// Returns a quota at which the free space lasts, or `None` unless that is below both the present writes and three
    /// quarters of the `current` quota. If there is no time to lower it later, it starts at the lowest allowed rate.
    fn quota(&self, space: SpaceOptions<'_>, current: Option<u64>) -> Option<RouteStep> {
        if !is_flood(self.budget, self.topic) || space.has_tried(RouteAttempt::Quota) {
            return None;
        }
        let rates = space.pressures().flat_map(|pressure| pressure.projection.topic_rates());
        let here: u64 = rates.filter(|(topic, _)| !is_flood(self.budget, topic)).map(|(_, rate)| rate).sum();
        let elsewhere = space.cluster.and_then(|cluster| cluster.other_writes).unwrap_or(0);
        let lowest = here.max(elsewhere).saturating_mul(BYSTANDER_FACTOR).max(MIN_QUOTA).next_multiple_of(1024);

        let written = self.budget.bytes_per_second.max(1);
        // Kafka grants a quota to each client id. Writes of 3 MiB/s under a quota of 1 MiB/s show three such shares.
        let granted = current.map_or(1, |quota| written.div_ceil(quota.max(1)));
        let has_second_try = self.budget.free / written > SECOND_TRY_SECONDS || self.budget.startup > 0;
        let wanted = if has_second_try { rounded_bytes(self.allowed / granted / FLOOD_FACTOR) } else { 0 };
        let bytes_per_s = wanted.max(lowest);
        let is_slower = bytes_per_s < written.min(current.map_or(u64::MAX, |quota| quota - quota / 4));
        is_slower.then_some(RouteStep::SlowProducers { bytes_per_s, lowest })
    }

    fn pause(&self) -> RouteStep {
        let dir = self.budget.dirs.first().cloned().unwrap_or_default();
        StepKind::PauseProducers { topic: self.topic.to_owned(), dir }.into()
    }

    /// Works like [`Self::quota`] once the cluster has said what is written to its other brokers.
    fn measured_quota(&self, space: SpaceOptions<'_>) -> Stage<Option<RouteStep>> {
        let cluster = need(space.cluster, || Unread::Cluster)?;
        if !cluster.answers || self.quota(space, cluster.quota).is_none() {
            return ControlFlow::Continue(None);
        }
        need(cluster.other_writes, || Unread::OtherWrites(self.topic.to_owned()))?;
        ControlFlow::Continue(self.quota(space, cluster.quota))
    }
}

/// Checks whether `topic` floods the volume, alone or together with others.
pub(super) fn is_flood(budget: &VolumeBudget, topic: &str) -> bool {
    budget.topic() == Some(topic) || budget.growers.iter().any(|grower| grower == topic)
}

/// Returns the shortfall of a flooded volume that gains `gain` bytes before the start.
fn at_start<'a>(space: SpaceOptions<'_>, budget: &'a VolumeBudget, gain: u64) -> Option<Shortfall<'a>> {
    let topic = budget.growing_topic()?;
    // The metadata log of a stopped broker may lack the topic's newest settings.
    let reported = space.cluster.and_then(|cluster| cluster.limits.get(topic));
    let seconds = budget.limit_seconds().max(reported.map_or(0, |limits| limits.delay_ms / 1000));
    let free = budget.free.saturating_add(gain).saturating_sub(budget.startup);
    (budget.lasts(gain)? < seconds).then_some(Shortfall { budget, topic, allowed: free / seconds })
}

/// Returns the quota that the running cluster should get before this broker starts, if one is needed and possible.
pub(super) fn before_start(space: SpaceOptions<'_>, budget: &VolumeBudget, gain: u64) -> Stage<Option<RouteStep>> {
    match at_start(space, budget, gain) {
        // If a quota is set already, it is left alone until the running broker shows its effect.
        Some(late) if !space.has_quota() => late.measured_quota(space),
        _ => ControlFlow::Continue(None),
    }
}

/// Returns the quota that a flooded volume may need after the start, or else the stop of the producers that it needs.
pub(super) fn after_start(space: SpaceOptions<'_>, budget: &VolumeBudget, gain: u64) -> Option<RouteStep> {
    // Only half of the freed bytes count, because clients that have waited write faster at first.
    let quota = at_start(space, budget, gain / 2)?.quota(space, None);
    quota.or_else(|| Some(at_start(space, budget, gain)?.pause()))
}

/// Returns the `last` step of a stopped broker, after a stop of the producers if they would fill a volume at once.
pub(super) fn stop_before(space: SpaceOptions<'_>, last: NextStep) -> NextStep {
    match space.budgets.iter().find(|budget| budget.is_short(0)) {
        Some(budget) if !space.has_quota() => {
            StepKind::StopProducers { topic: budget.growing_topic().map(str::to_owned), then: Box::new(last) }.into()
        }
        _ => last,
    }
}

/// Slows the producers if a volume of a running broker would be full before the `remedies` have freed space. It adds to
/// `steps` a wait until the writes show the effect of a new quota, or else a lower quota, or else a request that the
/// operator stops the producers.
pub(super) fn bridge(space: SpaceOptions<'_>, remedies: &[RouteStep], steps: &mut Vec<RouteStep>) -> Stage {
    let Some(late) = space.budgets.iter().find_map(|budget| while_served(space, budget, remedies)) else {
        return ControlFlow::Continue(());
    };
    let dir = late.budget.dirs.first().cloned().unwrap_or_default();
    let first_wait = steps.iter().position(RouteStep::is_wait).unwrap_or(steps.len());
    let quota_age = late.budget.pressure.as_ref().and_then(|pressure| pressure.quota_age);
    let unmeasured_s = quota_age.map_or(0, |age| QUOTA_EFFECT_SECONDS.saturating_sub(age));
    if unmeasured_s > 0 && late.budget.free > late.budget.bytes_per_second.saturating_mul(unmeasured_s) {
        steps.insert(first_wait, StepKind::AwaitQuota { dir, seconds: unmeasured_s }.into());
    } else if let Some(quota) = late.measured_quota(space)? {
        steps.insert(0, quota);
    } else {
        steps.truncate(first_wait);
        steps.push(late.pause());
    }
    ControlFlow::Continue(())
}

/// Returns the shortfall of a running broker's volume, if it will be full before the `remedies` have freed space. That
/// time is the duration of the planned changes, or else the wait for Kafka's retention, or else `SHORT_SECONDS`.
fn while_served<'a>(
    space: SpaceOptions<'a>,
    budget: &'a VolumeBudget,
    remedies: &[RouteStep],
) -> Option<Shortfall<'a>> {
    let pressure = budget.pressure.as_ref().filter(|pressure| pressure.is_served)?;
    // Deleted segments that wait for their removal can be the largest cause, but they do not grow.
    let fastest = pressure.fastest().filter(|share| share.cause != UsageCause::StaleFiles);
    let topic = fastest.map_or(budget.growing_topic(), |share| share.cause.topic())?;
    // A flood that pauses may have ended, and a quota would then slow only the others.
    if budget.topic() == Some(topic) && pressure.projection.is_pausing(topic) {
        return None;
    }
    let mut lasts_s = pressure.full_in();
    let moving_s = copy_seconds(space.budgets.iter().map(|other| other.incoming).max().unwrap_or(0));
    let changes = remedies.iter().filter(|step| matches!(step, RouteStep::Relieve(_) | RouteStep::SendLimits(_)));
    let is_freeing = |step: &RouteStep| matches!(step.manual(), Some(StepKind::AwaitFreeing { bytes: 1.., .. }));
    let remedy_s = if let Some(seconds) = changes.map(RouteStep::seconds).max() {
        // The log cleaner waits for no retention check.
        let is_cleaned = remedies.iter().filter_map(RouteStep::remedy).any(Remedy::bounds_growth);
        if is_cleaned { seconds } else { seconds.max(budget.limit_seconds()) }
    } else if let Some(seconds) = budget.limit_due_in()
        && remedies.iter().any(is_freeing)
    {
        // Kafka has yet to apply a new limit. The forecast assumes that it has, so divide the free space by the write
        // rate instead. If an earlier limit has already acted, the volume does not count as short.
        if pressure.first_limit_age > Some(budget.retention_delay_s()) {
            return None;
        }
        lasts_s = budget.free.checked_div(budget.bytes_per_second);
        seconds
    } else if remedies.iter().any(RouteStep::is_wait) || has_newer_limit(space, pressure, topic) {
        budget.retention_delay_s()
    } else {
        SHORT_SECONDS
    };
    let remedy_s = remedy_s.max(moving_s).max(1);
    // Unless the topic is a flood, its long-term rate must fill the volume too. A few busy minutes stop no producer.
    let is_certain = is_flood(budget, topic) || pressure.projection.fills_at_lasting_rates(float(remedy_s));
    if lasts_s? > remedy_s || !is_certain {
        return None;
    }
    Some(Shortfall { budget, topic, allowed: budget.free / remedy_s })
}

/// Checks whether the cluster reports a size limit for `topic` that the forecast lacks. The forecast reads this host's
/// metadata log, which gets a new limit a moment later.
fn has_newer_limit(space: SpaceOptions<'_>, pressure: &Pressure, topic: &str) -> bool {
    let reported = space.cluster.and_then(|cluster| cluster.limits.get(topic));
    reported.is_some_and(|limits| pressure.projection.lacks_size_limit(topic, limits.bytes))
}

/// Returns what to do about the temporary quota that krescue has set from this host, if there is one. It simulates each
/// volume without the quota. The quota is lifted unless it is too new to judge, replicas are still being copied, a
/// volume would fill, or a limit has yet to free the space that the producers' backlog needs.
pub(super) fn settle_quota(space: SpaceOptions<'_>) -> Option<RouteStep> {
    let age = space.pressures().find_map(|pressure| pressure.quota_age)?;
    if space.has_tried(RouteAttempt::LiftQuota) {
        return None;
    }
    let layout = relief::layout(space, Horizon::Rescue(RESCUE_SECONDS));
    let peaks = layout.peaks();
    let volumes = space.budgets.iter().filter_map(|budget| Some((budget, budget.pressure.as_ref()?)));
    for (index, (budget, pressure)) in volumes.enumerate() {
        let dir = budget.dirs.first()?.clone();
        let topics = match budget.growing_topic() {
            Some(flood) => [flood.to_owned()].into(),
            None if budget.is_short(0) => {
                let fastest = pressure.projection.topic_rates().into_iter().max_by_key(|(_, rate)| *rate);
                fastest.map(|(topic, _)| topic.to_owned()).into_iter().collect()
            }
            None => pressure.projection.held_back_topics(),
        };
        let delayed = pressure.projection.delayed_deletion(&topics);
        // Without the quota, the producers first flush their backlog.
        let may_overflow = delayed.after_writes + 2 * layout.written_until_check(index) >= budget.free;
        let step = if topics.is_empty() {
            continue;
        } else if age < QUOTA_EFFECT_SECONDS {
            StepKind::AwaitQuota { dir, seconds: QUOTA_EFFECT_SECONDS - age }
        } else if space.budgets.iter().any(|other| other.incoming > 0) {
            StepKind::AwaitMove { dir }
        } else if peaks.get(index) > Some(&full_at(budget)) || budget.is_short(0) && budget.limit_due_in().is_none() {
            StepKind::KeepQuota { topics, dir }
        } else if may_overflow && (budget.limit_due_in().is_some() || delayed.bytes > budget.headroom()) {
            let writing_s = delayed.after_writes / budget.bytes_per_second.max(1);
            let seconds = budget.limit_due_in().unwrap_or(budget.retention_delay_s()) + writing_s;
            let bytes = pressure.projection.deleted_at_check().max(delayed.bytes);
            StepKind::AwaitFreeing { dir, bytes, within_ms: seconds * 1000 }
        } else {
            continue;
        };
        return Some(step.into());
    }
    Some(RouteStep::LiftQuota)
}
