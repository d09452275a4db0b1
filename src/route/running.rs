//! The route of a broker whose log dirs are in use.

use std::ops::ControlFlow;
use std::path::Path;

use super::amount::Size;
use super::lasting::{self, LastingFix};
use super::repairs::end_with_manual;
use super::step::{End, Stage, end_with, need};
use super::stopped::find_lost_records;
use super::{Attempt, Facts, Planned, Route, Space, Step, Unread, health, producers, room};
use crate::check::health::HealthCause;
use crate::check::step::{NextStep, RestartCause, SpaceStep, StepKind};
use crate::log::FindingCode;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::VolumeGoal;
use crate::plan::preflight::ProblemKind;
use crate::plan::volumes::Pressure;

pub(super) fn route(facts: Facts<'_>) -> Route {
    let health = facts.report.health.as_ref();
    // Nothing is planned beside a startup or a shutdown.
    let mut route = if health.is_some_and(health::is_busy) {
        Route::default()
    } else {
        Route::build(|steps| add_steps(facts, steps))
    };
    if route.steps.is_empty() && route.unread.is_some() {
        return route;
    }
    if route.steps.is_empty() && can_lift_quota(facts) {
        route.steps.push(Step::LiftQuota);
    }
    // These limits wait for a broker that answers.
    if route.unread.is_none() && !route.steps.iter().any(|step| matches!(step, Step::SendLimits(_))) {
        route.later.extend(facts.space.choices.pending.iter().cloned());
    }
    route.planned = subject(facts, route.steps.first());
    if let Some(step) = health.and_then(|health| health::health_first(health, route.planned)) {
        route.steps.insert(0, step.into());
        route.planned = Planned::Nothing;
    }
    route
}

/// Checks whether a quota that bought the time for a new limit is all that is left to settle.
fn can_lift_quota(facts: Facts<'_>) -> bool {
    let Facts { report, space, .. } = facts;
    let is_settled = report.health.as_ref().is_some_and(|it| matches!(it.cause, HealthCause::EmergencySetting { .. }));
    let has_both = report.pressure.iter().any(|pressure| pressure.has_quota && pressure.has_new_limit);
    is_settled && has_both && !space.attempts.contains_key(&Attempt::LiftQuota)
}

fn subject(facts: Facts<'_>, first: Option<&Step>) -> Planned {
    let is_tight = facts.report.pressure.iter().any(Pressure::is_tight);
    match first {
        None => Planned::Nothing,
        Some(Step::Manual(step)) => match step.on_volume() {
            Some(SpaceStep::Restart { .. }) => Planned::Restart,
            Some(_) if !is_tight => Planned::Precaution,
            _ => Planned::Advice,
        },
        Some(Step::Repair(_) | Step::AskAboutFiles { .. } | Step::NameTopic { .. } | Step::AwaitLeaders { .. }) => {
            Planned::Advice
        }
        Some(Step::SendLimits(_)) => Planned::FreesTightVolume,
        Some(_) if is_tight => Planned::FreesTightVolume,
        Some(_) => Planned::Precaution,
    }
}

fn add_steps(facts: Facts<'_>, steps: &mut Vec<Step>) -> Stage {
    let Facts { report, space, .. } = facts;
    let has_offline_dir = report.of_kind(ProblemKind::Offline).is_some();
    if !space.choices.pending.is_empty() && !space.attempts.contains_key(&Attempt::SendLimits) {
        if !has_offline_dir {
            steps.extend(quota_for_pending(space)?);
        }
        steps.push(Step::SendLimits(space.choices.pending.clone()));
        if !has_offline_dir {
            return ControlFlow::Continue(());
        }
    }
    let is_soon_full = |pressure: &Pressure| pressure.is_served && pressure.is_soon_full();
    if has_offline_dir && report.pressure.iter().any(is_soon_full) {
        // The restart may have to wait for a peer, and the broker must not lose another log dir meanwhile.
        relieve_served_volumes(space, steps)?;
        steps.retain(|step| match step {
            Step::Relieve(change) => !change.remedy.is_move(),
            _ => matches!(step, Step::SlowProducers { .. } | Step::SendLimits(_)),
        });
    }
    let full = report.lack_of_space().and_then(|problem| problem.dir.as_deref());
    if let Some(dir) = full
        && !space.broker.served.iter().any(|served| served == dir)
    {
        free_offline_dir(space, dir, steps)?;
        return restart(space, dir, steps);
    }
    if full.is_none() {
        let offline = report.serious().find(|problem| problem.kind == ProblemKind::Offline);
        if let Some(dir) = offline.and_then(|problem| problem.dir.as_deref()) {
            return restart(space, dir, steps);
        }
        // The lock is a reason not to start only if its holder is no broker.
        if let Some(lock) = report.blocking().find(|problem| problem.finding.code == FindingCode::LockHeld) {
            return end_with(steps, NextStep::fix(lock));
        }
    }
    restart_for_held_files(facts, steps)?;
    relieve_served_volumes(space, steps)?;
    if steps.is_empty() {
        steps.extend(lasting::keep_quota(space).map(Step::Manual));
    }
    match find_lost_records(report) {
        Some(step) => end_with_manual(facts, steps, step),
        None => ControlFlow::Continue(()),
    }
}

/// Returns the quota that bridges the time until the waiting limits act. One that the operator has typed goes at once.
fn quota_for_pending(space: Space<'_>) -> Stage<Option<Step>> {
    let pending = &space.choices.pending;
    let is_soon_full = |budget: &VolumeBudget| budget.pressure.as_ref().is_some_and(Pressure::is_soon_full);
    if !pending.iter().all(|limit| limit.is_proposed) || !space.budgets.iter().any(is_soon_full) {
        return ControlFlow::Continue(None);
    }
    need(space.cluster, || Unread::Cluster)?;
    let limits = Step::SendLimits(pending.clone());
    ControlFlow::Continue(space.budgets.iter().find_map(|it| producers::while_served(space, it, Some(&limits))))
}

/// Kafka's files can be changed only in a log dir that the broker has taken offline. It runs no retention there.
fn free_offline_dir(space: Space<'_>, dir: &Path, steps: &mut Vec<Step>) -> Stage {
    let bytes = space.budget_of(dir).map_or(0, VolumeBudget::missing);
    let goal = VolumeGoal { dir: dir.to_owned(), bytes, topic: None };
    room::add_steps(space, &[goal], Size::WithHeadroom, steps)
}

fn restart(space: Space<'_>, dir: &Path, steps: &mut Vec<Step>) -> Stage {
    let stop = space.broker.hold.clone();
    steps.push(SpaceStep::Restart { dir: dir.to_owned(), stop, cause: RestartCause::HasRoom }.into());
    steps.push(StepKind::Start(space.broker.start.clone()).into());
    lasting::ahead::add_steps_after_start(space, steps)?;
    // Only a stopped broker shows what its startup needs.
    ControlFlow::Break(End::Open)
}

/// Adds the lasting fix of the served volumes. A quota comes first if the fix would be too late.
fn relieve_served_volumes(space: Space<'_>, steps: &mut Vec<Step>) -> Stage {
    let mut dirs = Vec::new();
    for budget in lasting::volumes_to_fix(space) {
        dirs.extend(space.broker.served.iter().find(|dir| budget.holds(dir)).cloned());
    }
    if dirs.is_empty() {
        return ControlFlow::Continue(());
    }
    if let Some(step) = space.failed_listing() {
        return end_with(steps, step.clone());
    }
    let lists = need(space.lists, || Unread::Lists(dirs))?;
    need(space.cluster, || Unread::Cluster)?;
    let mut fix = LastingFix::while_served(space, lists).into_steps();
    // Deleting a file is faster than setting a quota.
    let deletes_file = |step: &Step| matches!(step, Step::Relieve(change) if change.remedy.is_outside_kafka() && change.remedy.is_harmless());
    if !fix.first().is_some_and(deletes_file) {
        let mut served = space.budgets.iter().filter(|budget| lists.iter().any(|list| budget.holds(&list.dir)));
        let quota = served.find_map(|budget| {
            // The space is free when the slowest of the changes has had its effect.
            let changes = fix.iter().filter(|step| matches!(step, Step::Relieve(_)));
            producers::while_served(space, budget, changes.max_by_key(|step| step.seconds()))
        });
        steps.extend(quota);
    }
    steps.append(&mut fix);
    ControlFlow::Continue(())
}

/// Restarts a broker whose deleted files make a volume tight. It would keep the segments that a limit deletes open too.
fn restart_for_held_files(facts: Facts<'_>, steps: &mut Vec<Step>) -> Stage {
    let Facts { report, space, .. } = facts;
    let must_await_peer = report.health.as_ref().is_some_and(|health| health.before_restart.is_some());
    if must_await_peer && report.pressure.iter().any(Pressure::is_soon_full) {
        // The volumes must last until the peer is back.
        return ControlFlow::Continue(());
    }
    let mut tight = report.pressure.iter().filter(|pressure| pressure.is_tight());
    let Some((dir, bytes)) = tight.find_map(|pressure| pressure.dirs.first().zip(pressure.freed_by_restart())) else {
        return ControlFlow::Continue(());
    };
    let stop = space.broker.hold.clone();
    steps.push(SpaceStep::Restart { dir: dir.clone(), stop, cause: RestartCause::HoldsDeletedFiles(bytes) }.into());
    end_with(steps, StepKind::Start(space.broker.start.clone()))
}
