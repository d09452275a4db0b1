//! Sets and lifts a producer quota, for a volume that would fill before its remedy has freed space.
//!
//! Kafka has no quota for a topic. A quota holds back every client id by itself, so it is the last resort, and only the
//! writes after it show whether it is low enough. It never goes below what the other topics need. If that is still too
//! much, the operator must stop the producers.
//!
//! A *remedy* is, for example, a move or a *limit*: a lower retention setting, which acts at Kafka's next retention
//! check. A *flood* is a topic whose writes fill the volume. `flood_topic` names it, and `growing_topic` does so only
//! until the flood has ended. The functions here return steps of the *route*, which leads to a serving broker.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use super::next_step::{NextStep, StepKind};
use super::relief::{self, full_threshold};
use super::step::{StageResult, copy_seconds, need_fact};
use super::{RouteAttempt, RouteStep, SpaceContext, UnreadFact};
use crate::plan::budget::{MIN_RUN_SECONDS, VolumeBudget};
use crate::plan::cleanup::Remedy;
use crate::plan::volumes::{Horizon, Pressure, QUOTA_EFFECT_SECONDS, RESCUE_SECONDS, UsageCause, float, rounded_bytes};

/// Below this many bytes per second, a request of Kafka's default size may be delayed until it times out.
const MIN_QUOTA: u64 = 64 << 10;
/// The lowest quota is this many times the rate of the topics that are no flood, so that those are not slowed.
const OTHER_TOPICS_FACTOR: u64 = 2;
/// A quota is the affordable rate divided by this, because a flood may have several client ids and leaders.
const FLOOD_FACTOR: u64 = 4;
/// It takes up to this many seconds to set a quota, to measure its effect and to lower it.
const SECOND_TRY_SECONDS: u64 = 150;

/// A volume that is full before its remedy has freed space.
struct Shortfall<'a> {
    budget: &'a VolumeBudget,
    /// The topic that fills it.
    topic: &'a str,
    /// The bytes per second at which the free space lasts until the remedy acts.
    affordable_rate: u64,
}

impl Shortfall<'_> {
    /// Returns a quota at which the free space lasts. If there is no time to lower it later, it is the lowest allowed
    /// one. Returns `None` if it would not be below both the present writes and three quarters of the `current` quota.
    fn quota(&self, space: SpaceContext<'_>, current: Option<u64>) -> Option<RouteStep> {
        if !is_flood(self.budget, self.topic) || space.has_tried(RouteAttempt::Quota) {
            return None;
        }
        let rates = space.pressures().flat_map(|pressure| pressure.projection.topic_rates());
        let others_here: u64 = rates.filter(|(topic, _)| !is_flood(self.budget, topic)).map(|(_, rate)| rate).sum();
        let others_elsewhere = space.cluster.and_then(|cluster| cluster.other_topics_rate).unwrap_or(0);
        let others_rate = others_here.max(others_elsewhere);
        let lowest = others_rate.saturating_mul(OTHER_TOPICS_FACTOR).max(MIN_QUOTA).next_multiple_of(1024);

        let write_rate = self.budget.bytes_per_second.max(1);
        // Kafka grants a quota to each client id. Writes of 3 MiB/s under a quota of 1 MiB/s show three client ids.
        let client_ids = current.map_or(1, |quota| write_rate.div_ceil(quota.max(1)));
        // `startup_bytes` is above 0 only while the broker is stopped.
        let can_lower_later = self.budget.free / write_rate > SECOND_TRY_SECONDS || self.budget.startup_bytes > 0;
        let fitting = if can_lower_later { rounded_bytes(self.affordable_rate / client_ids / FLOOD_FACTOR) } else { 0 };
        let bytes_per_s = fitting.max(lowest);
        let is_slower = bytes_per_s < write_rate.min(current.map_or(u64::MAX, |quota| quota - quota / 4));
        is_slower.then_some(RouteStep::SlowProducers { bytes_per_s, min_bytes_per_s: lowest })
    }

    fn pause_step(&self) -> RouteStep {
        let dir = self.budget.dirs.first().cloned().unwrap_or_default();
        StepKind::PauseProducers { topic: self.topic.to_owned(), dir }.into()
    }

    /// Works like [`Self::quota`] once the cluster has said what is written to its other brokers.
    fn quota_for_cluster(&self, space: SpaceContext<'_>) -> StageResult<Option<RouteStep>> {
        let cluster = need_fact(space.cluster, || UnreadFact::Cluster)?;
        if !cluster.is_reachable || self.quota(space, cluster.quota).is_none() {
            return ControlFlow::Continue(None);
        }
        need_fact(cluster.other_topics_rate, || UnreadFact::OtherTopicsRate(self.topic.to_owned()))?;
        ControlFlow::Continue(self.quota(space, cluster.quota))
    }
}

/// Checks whether `topic` floods the volume, alone or together with others.
pub(super) fn is_flood(budget: &VolumeBudget, topic: &str) -> bool {
    budget.flood_topic() == Some(topic) || budget.growing_topics.iter().any(|grower| grower == topic)
}

/// Returns the shortfall of a stopped broker's flooded volume, if it would be full before a limit acts. A cleanup frees
/// `gain` bytes before the start.
fn shortfall_at_start<'a>(space: SpaceContext<'_>, budget: &'a VolumeBudget, gain: u64) -> Option<Shortfall<'a>> {
    let topic = budget.growing_topic()?;
    // The metadata log of a stopped broker may lack the topic's newest settings.
    let newest_limits = space.cluster.and_then(|cluster| cluster.limits.get(topic));
    let limit_s = budget.limit_seconds().max(newest_limits.map_or(0, |limits| limits.delay_ms / 1000));
    let free = budget.free.saturating_add(gain).saturating_sub(budget.startup_bytes);
    (budget.seconds_until_full(gain)? < limit_s).then_some(Shortfall { budget, topic, affordable_rate: free / limit_s })
}

/// Returns the quota that the running cluster should get before this broker starts, if one is needed and possible.
pub(super) fn quota_before_start(
    space: SpaceContext<'_>,
    budget: &VolumeBudget,
    gain: u64,
) -> StageResult<Option<RouteStep>> {
    match shortfall_at_start(space, budget, gain) {
        // If a quota is set already, it is left alone until the running broker shows its effect.
        Some(shortfall) if !space.has_quota() => shortfall.quota_for_cluster(space),
        _ => ControlFlow::Continue(None),
    }
}

/// Returns the quota that a flooded volume may need after the start, or else the stop of the producers that it needs.
pub(super) fn quota_or_pause_after_start(
    space: SpaceContext<'_>,
    budget: &VolumeBudget,
    gain: u64,
) -> Option<RouteStep> {
    // Only half of the freed bytes count, because clients that have waited write faster at first.
    let quota = shortfall_at_start(space, budget, gain / 2)?.quota(space, None);
    quota.or_else(|| Some(shortfall_at_start(space, budget, gain)?.pause_step()))
}

/// Wraps the `last` step of a stopped broker in a stop of the producers, if they would fill a volume at once.
pub(super) fn with_producers_stopped(space: SpaceContext<'_>, last: NextStep) -> NextStep {
    match space.budgets.iter().find(|budget| budget.fills_before_limit(0)) {
        // `fills_before_limit(0)`: without freeing any bytes, the volume is full before a new limit acts.
        Some(budget) if !space.has_quota() => {
            StepKind::StopProducers { topic: budget.growing_topic().map(str::to_owned), then: Box::new(last) }.into()
        }
        _ => last,
    }
}

/// Slows the producers if a volume of a running broker would be full before the `remedies` have freed space. It adds to
/// `steps` a wait until the writes show the effect of a new quota, or else a lower quota, or else a request that the
/// operator stops the producers.
pub(super) fn slow_until_freed(
    space: SpaceContext<'_>,
    remedies: &[RouteStep],
    steps: &mut Vec<RouteStep>,
) -> StageResult {
    let Some(shortfall) = space.budgets.iter().find_map(|budget| running_shortfall(space, budget, remedies)) else {
        return ControlFlow::Continue(());
    };
    let dir = shortfall.budget.dirs.first().cloned().unwrap_or_default();
    let first_wait = steps.iter().position(RouteStep::awaits_space).unwrap_or(steps.len());
    let quota_age = shortfall.budget.pressure.as_ref().and_then(|pressure| pressure.quota_age);
    let unmeasured_s = quota_age.map_or(0, |age| QUOTA_EFFECT_SECONDS.saturating_sub(age));
    let lasts_until_measured = shortfall.budget.free > shortfall.budget.bytes_per_second.saturating_mul(unmeasured_s);
    if unmeasured_s > 0 && lasts_until_measured {
        steps.insert(first_wait, StepKind::AwaitQuota { dir, seconds: unmeasured_s }.into());
    } else if let Some(quota) = shortfall.quota_for_cluster(space)? {
        steps.insert(0, quota);
    } else {
        steps.truncate(first_wait);
        steps.push(shortfall.pause_step());
    }
    ControlFlow::Continue(())
}

/// Returns the shortfall of a running broker's volume, if it will be full before the `remedies` have freed space. That
/// time is the duration of the planned changes, or else the wait for Kafka's retention, or else `MIN_RUN_SECONDS`.
fn running_shortfall<'a>(
    space: SpaceContext<'a>,
    budget: &'a VolumeBudget,
    remedies: &[RouteStep],
) -> Option<Shortfall<'a>> {
    // `is_served` means that Kafka is writing to the volume.
    let pressure = budget.pressure.as_ref().filter(|pressure| pressure.is_served)?;
    // Deleted segments that wait for their removal can be the largest cause, but they do not grow.
    let fastest = pressure.fastest().filter(|share| share.cause != UsageCause::StaleFiles);
    let topic = fastest.map_or(budget.growing_topic(), |share| share.cause.topic())?;
    // A flood that pauses may have ended, and a quota would then slow only the others.
    if budget.flood_topic() == Some(topic) && pressure.projection.is_pausing(topic) {
        return None;
    }
    let mut full_in_s = pressure.full_in();
    let incoming_copy_s = copy_seconds(space.budgets.iter().map(|other| other.incoming).max().unwrap_or(0));
    let changes = remedies.iter().filter(|step| matches!(step, RouteStep::ChangeCluster(_) | RouteStep::SendLimits(_)));
    let awaits_space = |step: &RouteStep| matches!(step.manual_kind(), Some(StepKind::AwaitFreeing { bytes: 1.., .. }));
    let remedy_s = if let Some(seconds) = changes.map(RouteStep::expected_seconds).max() {
        // A remedy that changes compaction does not wait for a retention check, as a limit does.
        let uses_log_cleaner = remedies.iter().filter_map(RouteStep::remedy).any(Remedy::bounds_growth);
        if uses_log_cleaner { seconds } else { seconds.max(budget.limit_seconds()) }
    } else if let Some(seconds) = budget.limit_due_in()
        && remedies.iter().any(awaits_space)
    {
        // The forecast assumes that Kafka has applied the new limit, but it has not yet. So divide the free space by
        // the write rate instead. If an earlier limit of the last day has had time to act, there is no shortfall.
        if pressure.first_limit_age > Some(budget.retention_delay_s()) {
            return None;
        }
        full_in_s = budget.free.checked_div(budget.bytes_per_second);
        seconds
    } else if remedies.iter().any(RouteStep::awaits_space) || has_newer_limit(space, pressure, topic) {
        budget.retention_delay_s()
    } else {
        MIN_RUN_SECONDS
    };
    let remedy_s = remedy_s.max(incoming_copy_s).max(1);
    // Unless the topic is a flood, its long-term rate must fill the volume too. A few busy minutes stop no producer.
    let is_certain = is_flood(budget, topic) || pressure.projection.fills_at_lasting_rates(float(remedy_s));
    if full_in_s? > remedy_s || !is_certain {
        return None;
    }
    Some(Shortfall { budget, topic, affordable_rate: budget.free / remedy_s })
}

/// Checks whether the cluster reports a size limit for `topic` that the forecast lacks. The forecast reads this host's
/// metadata log, which gets a new limit a moment later.
fn has_newer_limit(space: SpaceContext<'_>, pressure: &Pressure, topic: &str) -> bool {
    let reported = space.cluster.and_then(|cluster| cluster.limits.get(topic));
    reported.is_some_and(|limits| pressure.projection.lacks_size_limit(topic, limits.bytes))
}

/// Returns what to do about the temporary quota that krescue has set from this host, if there is one. It simulates each
/// volume without the quota. The quota is lifted unless it is too new to judge, replicas are still being copied, a
/// volume would fill, or a limit has yet to free the space that the producers' backlog needs.
pub(super) fn lift_or_keep_quota(space: SpaceContext<'_>) -> Option<RouteStep> {
    let age = space.pressures().find_map(|pressure| pressure.quota_age)?;
    if space.has_tried(RouteAttempt::LiftQuota) {
        return None;
    }
    let layout = relief::layout_without_quota(space, Horizon::Rescue(RESCUE_SECONDS));
    let peaks = layout.peaks();
    for (index, (budget, pressure)) in space.measured_volumes().enumerate() {
        let dir = budget.dirs.first()?.clone();
        let topics = topics_needing_quota(budget, pressure);
        if topics.is_empty() {
            continue;
        }
        // Kafka deletes an oversized segment only once the newer ones have reached the size limit. So `delayed.bytes`
        // become free only after the producers have written `delayed.after_writes` more.
        let delayed = pressure.projection.delayed_deletion(&topics);
        let awaits_limit = budget.limit_due_in().is_some();
        let would_fill =
            peaks.get(index) > Some(&full_threshold(budget)) || budget.fills_before_limit(0) && !awaits_limit;
        // Without the quota, the producers first send their backlog, so the writes until the next check count twice.
        let backlog_may_overflow = delayed.after_writes + 2 * layout.written_until_check(index) >= budget.free;
        let step = if age < QUOTA_EFFECT_SECONDS {
            StepKind::AwaitQuota { dir, seconds: QUOTA_EFFECT_SECONDS - age }
        } else if space.budgets.iter().any(|other| other.incoming > 0) {
            StepKind::AwaitMove { dir }
        } else if would_fill {
            StepKind::KeepQuota { topics, dir }
        } else if backlog_may_overflow && (awaits_limit || delayed.bytes > budget.headroom()) {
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

/// Returns the flood of a volume, or else its fastest topic if it is about to fill, or else those that the quota slows.
fn topics_needing_quota(budget: &VolumeBudget, pressure: &Pressure) -> BTreeSet<String> {
    if let Some(flood) = budget.growing_topic() {
        return [flood.to_owned()].into();
    }
    if !budget.fills_before_limit(0) {
        return pressure.projection.held_back_topics();
    }
    let fastest = pressure.projection.topic_rates().into_iter().max_by_key(|(_, rate)| *rate);
    fastest.map(|(topic, _)| topic.to_owned()).into_iter().collect()
}
