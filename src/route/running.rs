//! The route of a broker whose log dirs are in use.

use std::ops::ControlFlow;
use std::path::Path;

use super::amount::Size;
use super::relief::{self, Relief};
use super::repairs::end_with_manual;
use super::step::{End, Stage, end_with, need};
use super::stopped::find_lost_records;
use super::{Attempt, Facts, Planned, Route, Space, Step, Unread, health, producers, room};
use crate::check::step::{NextStep, RestartCause, SpaceStep, StepKind};
use crate::log::FindingCode;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{Remedy, RemedyAction, VolumeGoal};
use crate::plan::preflight::ProblemKind;
use crate::plan::volumes::{Horizon, Pressure, RESCUE_SECONDS};

pub(super) fn route(facts: Facts<'_>) -> Route {
    let health = facts.report.health.as_ref();
    let mut route = Route::default();
    // Nothing is planned beside a startup or a shutdown.
    if !health.is_some_and(health::is_busy) {
        let mut advice = None;
        route = Route::build(|steps| add_steps(facts, steps, &mut advice));
        route.advice = if route.steps.is_empty() && route.unread.is_none() { advice } else { None };
    }
    if route.steps.is_empty() && route.unread.is_some() {
        return route;
    }
    // These limits wait for a broker that answers.
    if route.unread.is_none() && !route.steps.iter().any(|step| matches!(step, Step::SendLimits(_))) {
        route.later.extend(facts.space.choices.pending.iter().cloned());
    }
    route.planned = subject(facts, route.next_step());
    if let Some(step) = health.and_then(|health| health::health_first(health, route.planned)) {
        route.steps.insert(0, step.into());
        (route.planned, route.advice) = (Planned::Nothing, None);
    }
    route
}

fn subject(facts: Facts<'_>, first: Option<&Step>) -> Planned {
    let is_tight = facts.report.pressure.iter().any(Pressure::is_tight);
    match first {
        None => Planned::Nothing,
        Some(Step::Manual(step)) => match step.on_volume() {
            Some(SpaceStep::Restart { .. }) => Planned::Restart,
            Some(SpaceStep::PauseProducers { .. }) => Planned::FreesTightVolume,
            Some(_) if !is_tight => Planned::Precaution,
            _ => Planned::Advice,
        },
        Some(Step::Repair(_) | Step::AskAboutFiles { .. } | Step::NameTopic { .. } | Step::AwaitLeaders { .. }) => {
            Planned::Advice
        }
        Some(Step::SendLimits(_) | Step::SlowProducers { .. } | Step::LiftQuota) => Planned::FreesTightVolume,
        Some(_) if is_tight => Planned::FreesTightVolume,
        Some(_) => Planned::Precaution,
    }
}

fn add_steps(facts: Facts<'_>, steps: &mut Vec<Step>, advice: &mut Option<Step>) -> Stage {
    let Facts { report, space, .. } = facts;
    let has_offline_dir = report.of_kind(ProblemKind::Offline).is_some();
    if !space.choices.pending.is_empty() && !space.attempts.contains_key(&Attempt::SendLimits) {
        let mut limits = vec![Step::SendLimits(space.choices.pending.clone())];
        // A limit that the operator has typed goes at once.
        if !has_offline_dir && space.choices.pending.iter().all(|limit| limit.is_proposed) {
            producers::bridge(space, &limits.clone(), &mut limits)?;
        }
        steps.append(&mut limits);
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
    *advice = relieve_served_volumes(space, steps)?;
    match find_lost_records(report) {
        Some(step) => end_with_manual(facts, steps, step),
        None => ControlFlow::Continue(()),
    }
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
    relief::ahead::add_steps_after_start(space, steps)?;
    // Only a stopped broker shows what its startup needs.
    ControlFlow::Break(End::Open)
}

/// Adds the rescue of the served volumes. If they need none, it returns the first step of the capacity advice.
fn relieve_served_volumes(space: Space<'_>, steps: &mut Vec<Step>) -> Stage<Option<Step>> {
    let mut dirs = Vec::new();
    for budget in relief::volumes_to_fix(space) {
        dirs.extend(space.broker.served.iter().find(|dir| budget.holds(dir)).cloned());
    }
    if dirs.is_empty() {
        steps.extend(producers::settle_quota(space));
        return ControlFlow::Continue(None);
    }
    if let Some(step) = space.failed_listing() {
        return end_with(steps, step.clone());
    }
    let lists = need(space.lists, || Unread::Lists(dirs))?;
    let cluster = need(space.cluster, || Unread::Cluster)?;
    let mut rescue = Relief::while_served(space, lists, Horizon::Rescue(RESCUE_SECONDS));
    if remedies(&rescue).any(|remedy| matches!(remedy.action, RemedyAction::DeleteRecords(_))) {
        need(cluster.commits.as_ref(), || Unread::Commits)?;
    }
    let advice = if rescue.is_empty() { Relief::while_served(space, lists, Horizon::Lasting) } else { Vec::new() };
    // Deleting a file is faster than setting a quota.
    let deletes_file = remedies(&rescue).next().is_some_and(|remedy| remedy.is_outside_kafka() && remedy.is_harmless());
    if !deletes_file {
        producers::bridge(space, &[rescue.as_slice(), &advice].concat(), &mut rescue)?;
    }
    let has_flood = space.budgets.iter().any(|budget| budget.growing_topic().is_some());
    if rescue.iter().all(Step::is_wait) {
        // Without a flood that the operator could stop, only the lasting fix can end a quota that must stay.
        let awaits_advice = !has_flood && remedies(&advice).next().is_some();
        let quota = producers::settle_quota(space);
        let is_kept =
            matches!(&quota, Some(Step::Manual(step)) if matches!(step.on_volume(), Some(SpaceStep::KeepQuota { .. })));
        if !is_kept || rescue.is_empty() && !awaits_advice {
            rescue.splice(0..0, quota);
        }
    }
    let next = advice.into_iter().next();
    if let Some(Step::Manual(step)) = rescue.first()
        && step.has_code(SpaceStep::STOP_PRODUCERS)
    {
        match &next {
            // The route has no plan for ordinary growth, and the sooner the lasting one is applied, the shorter the stop.
            Some(Step::Relieve(_)) if !has_flood => rescue.clear(),
            // Nothing else makes the room that the producers wait for.
            Some(Step::Manual(step)) if matches!(step.on_volume(), Some(SpaceStep::EnlargeVolume { .. })) => {
                rescue.push(step.clone().into());
            }
            _ => {}
        }
    }
    steps.append(&mut rescue);
    ControlFlow::Continue(next)
}

fn remedies(steps: &[Step]) -> impl Iterator<Item = &Remedy> {
    steps.iter().filter_map(|step| if let Step::Relieve(change) = step { Some(&change.remedy) } else { None })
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
