//! Limits what fills a volume, on the running cluster.
//!
//! A size limit or a shorter retention lasts, so it is preferred. A quota slows every producer of the cluster. It is set
//! only if a limit would act too late, or if the space is short and there is no other remedy.

use std::ops::ControlFlow;

use super::lasting::LastingFix;
use super::step::{Stage, copy_seconds, need};
use super::{Attempt, ClusterState, Facts, Space, Step, Unread, VolumeCleanup};
use crate::check::step::{NextStep, SpaceStep};
use crate::plan::budget::VolumeBudget;
use crate::plan::preflight::ProblemKind;

/// On a served volume, a remedy must act within one part in this many of the time left. The operator needs time too.
const SAFETY_FACTOR: u64 = 2;

/// What the cluster can do about the producers of a volume.
enum Restraint {
    Step(Box<Step>),
    /// A quota or a size limit already keeps them from filling it soon.
    InEffect,
    Unavailable,
}

/// Adds the change that should be in effect before a cleanup, which must gain `needed` bytes.
///
/// The leaders then keep less for this broker to fetch. `has_culprit` says whether certain topics filled the volume.
pub(super) fn before_cleanup(
    space: Space<'_>,
    cleanup: &VolumeCleanup,
    needed: u64,
    has_culprit: bool,
    steps: &mut Vec<Step>,
) -> Stage {
    let (budget, gain) = (&cleanup.budget, cleanup.selection.gain);
    let is_enough = gain >= needed;
    if !cleanup.loses_records() {
        // The check after a move of the flood decides whether any volume still needs a limit or a quota.
        let lasts = is_enough && (cleanup.moves_growth() || !budget.is_short(gain));
        if lasts || !has_culprit {
            return ControlFlow::Continue(());
        }
    }
    let cluster = need(space.cluster, || Unread::Cluster)?;
    if !cluster.answers || steps.iter().any(|step| matches!(step, Step::Relieve(_) | Step::SlowProducers { .. })) {
        return ControlFlow::Continue(());
    }
    let fix = LastingFix::before_start(space);
    if has_culprit {
        // No quota helps a volume that cannot hold the catch-up. A limit makes that smaller.
        if !is_enough && let Some(limit) = fix.size_limit(budget) {
            steps.push(limit);
        } else if let Restraint::Step(step) = restraint(space, cluster, &fix, budget, if is_enough { gain } else { 0 })
        {
            steps.push(*step);
        }
    } else if budget.ordinary.is_some() {
        steps.extend(fix.shorter_retention());
    }
    ControlFlow::Continue(())
}

/// Returns the `last` step of a stopped broker. If the producers would soon fill a volume, they are limited first.
pub(super) fn before_start(facts: Facts<'_>, last: NextStep, steps: &mut Vec<Step>) -> Stage<NextStep> {
    let Facts { report, space, .. } = facts;
    let refilling = report.of_kind(ProblemKind::Refills).and_then(|problem| space.budget_of(problem.dir.as_ref()?));
    let Some(budget) = refilling else {
        return ControlFlow::Continue(last);
    };
    // The budget does not have the effect of those steps. The check after them decides.
    let is_changed = steps.iter().any(|step| step.makes_room() || !step.limits().is_empty());
    if is_changed || report.has_unread_batches() || !budget.is_short(0) {
        return ControlFlow::Continue(last);
    }
    let is_limited = space.choices.pending.iter().any(|limit| Some(limit.topic.as_str()) == budget.growing_topic());
    if is_limited && budget.lasts(0) >= Some(budget.retention_delay_s()) {
        return ControlFlow::Continue(last);
    }
    let cluster = need(space.cluster, || Unread::Cluster)?;
    if cluster.answers {
        // No producer is slowed for space that something else has taken.
        if budget.topic().is_none() && budget.growers.is_empty() {
            return ControlFlow::Continue(last);
        }
        match restraint(space, cluster, &LastingFix::before_start(space), budget, 0) {
            Restraint::Step(step) => {
                steps.push(*step);
                return ControlFlow::Continue(last);
            }
            Restraint::InEffect => return ControlFlow::Continue(last),
            Restraint::Unavailable => {}
        }
    }
    let topic = budget.growing_topic().map(str::to_owned);
    ControlFlow::Continue(SpaceStep::StopProducers { topic, then: last }.into())
}

/// Chooses one change for a volume that gains `gain` bytes before the start.
fn restraint(
    space: Space<'_>,
    cluster: &ClusterState,
    fix: &LastingFix,
    budget: &VolumeBudget,
    gain: u64,
) -> Restraint {
    if is_slowed(cluster, budget) {
        return Restraint::InEffect;
    }
    let limits = budget.growing_topic().and_then(|topic| cluster.limits.get(topic));
    let delay_s = limits.map_or_else(|| budget.retention_delay_s(), |limits| limits.delay_ms / 1000);
    let is_late = budget.lasts(gain).is_some_and(|seconds| seconds < delay_s);
    if is_late && let Some(quota) = quota(space, budget, None) {
        return Restraint::Step(Box::new(quota));
    }
    if budget.growing_topic().is_some()
        && let Some(limit) = fix.size_limit(budget)
    {
        return Restraint::Step(Box::new(limit));
    }
    if !is_late && limits.is_some_and(|limits| !limits.is_compacted && limits.bytes.is_some()) {
        return Restraint::InEffect;
    }
    match quota(space, budget, None) {
        Some(quota) if budget.is_short(gain) => Restraint::Step(Box::new(quota)),
        _ => Restraint::Unavailable,
    }
}

/// Returns the quota for a served volume that would be full before the `remedy` acts, or soon if there is none.
pub(super) fn while_served(space: Space<'_>, budget: &VolumeBudget, remedy: Option<&Step>) -> Option<Step> {
    let pressure = budget.pressure.as_ref()?;
    let topic = pressure.fastest()?.cause.topic()?;
    // A flood that pauses may have ended, and a quota would then slow only the others.
    if pressure.projection.is_pausing(topic) && !budget.is_short(0) {
        return None;
    }
    if space.cluster.is_none_or(|cluster| !cluster.answers || is_slowed(cluster, budget)) {
        return None;
    }
    let moving = copy_seconds(space.budgets.iter().map(|other| other.incoming).max().unwrap_or(0));
    let delay_s = remedy.map_or(0, Step::seconds).max(budget.retention_delay_s()).max(moving);
    let grace_s = delay_s.saturating_mul(SAFETY_FACTOR);
    let is_late = pressure.full_in()? <= grace_s;
    // A new limit reaches this host's metadata log, and so the forecast, a moment after the cluster reports it.
    let reported = space.cluster.and_then(|cluster| cluster.limits.get(topic));
    let is_outdated = reported.is_some_and(|limits| pressure.projection.lacks_size_limit(topic, limits.bytes));
    let has_no_remedy = remedy.is_none() && !is_outdated && pressure.is_soon_full() && budget.is_short(0);
    if !is_late && !has_no_remedy {
        return None;
    }
    quota(space, budget, Some(grace_s))
}

fn is_slowed(cluster: &ClusterState, budget: &VolumeBudget) -> bool {
    cluster.quota.is_some_and(|quota| budget.is_slowed_by(quota))
}

fn quota(space: Space<'_>, budget: &VolumeBudget, grace_s: Option<u64>) -> Option<Step> {
    if space.attempts.contains_key(&Attempt::Quota) {
        return None;
    }
    Some(Step::SlowProducers { dir: budget.dirs.first()?.clone(), bytes_per_s: budget.quota_rate(grace_s), lowest: 0 })
}
