//! The route of a broker whose log dirs are in use, and the step that its health calls for.
//!
//! A *route* is the list of steps back to a broker that serves. Two sources compete for the next step: the steps that
//! this file *plans*, mostly to free volumes, and the cause of the health verdict. `health_first` decides between them.
//! The dashboard calls it for each frame, because its samples are newer than its last check. A volume is *tight* (it
//! raises the alarm) if it is 90% full or will be within a day. A *limit* is a lower retention setting, and a *flood*
//! is a topic whose writes are filling a volume.

use std::ops::ControlFlow;
use std::path::Path;

use super::free_space::{self, Size};
use super::next_step::{NextStep, QuorumTask, ReplicaTask, RestartCause, StartupTask, StepKind};
use super::relief::{self, ReliefSteps};
use super::repairs::end_with_manual;
use super::step::{End, Stage, end_with, need};
use super::stopped::find_lost_records;
use super::{Route, RouteAttempt, RouteFacts, RouteStep, SpaceOptions, Unread, producers};
use crate::check::health::controller::{NoLeaderView, QuorumCause};
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::check::health::{Health, HealthCause};
use crate::check::verdict::Label;
use crate::log::FindingCode;
use crate::observe::server_log::StartupPhase;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{Remedy, RemedyAction, VolumeGoal};
use crate::plan::preflight::ProblemKind;
use crate::plan::volumes::{Horizon, LogDirState, Pressure, RESCUE_SECONDS};
use crate::terms::command_line::Subcommand;

/// What the planned step of a running broker is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Planned {
    #[default]
    Nothing,
    /// It is a plan that frees a volume which raises the alarm.
    FreesTightVolume,
    /// It is about a volume that raises no alarm yet.
    Precaution,
    /// It restarts the broker.
    Restart,
    /// It is any other advice.
    Advice,
}

/// Plans the route, and then puts the step of the health verdict in front if that is more urgent.
pub(super) fn route(facts: RouteFacts<'_>) -> Route {
    let health = facts.report.health.as_ref();
    let mut route = Route::default();
    // No step is planned while the broker is starting or stopping, or another krescue has locked its log dirs.
    if !health.is_some_and(is_busy) {
        let mut advice = None;
        route = Route::build(|steps| add_steps(facts, steps, &mut advice));
        route.advice = if route.steps.is_empty() && route.unread.is_none() { advice } else { None };
    }
    if route.steps.is_empty() && route.unread.is_some() {
        return route;
    }
    // If no step sends the queued limits now, they are listed after the steps.
    if route.unread.is_none() && !route.steps.iter().any(|step| matches!(step, RouteStep::SendLimits(_))) {
        route.later.extend(facts.space.choices.pending.iter().cloned());
    }
    route.planned = route.next_step().map_or_default(|first| planned_subject(facts, first));
    if let Some(step) = health.and_then(|health| health_first(health, route.planned)) {
        route.steps.insert(0, step.into());
        (route.planned, route.advice) = (Planned::Nothing, None);
    }
    route
}

fn planned_subject(facts: RouteFacts<'_>, first: &RouteStep) -> Planned {
    let is_tight = facts.report.pressure.iter().any(Pressure::is_tight);
    match first {
        RouteStep::Manual(step) => match &step.kind {
            StepKind::Restart { .. } => Planned::Restart,
            StepKind::PauseProducers { .. } => Planned::FreesTightVolume,
            kind if kind.is_about_volume() && !is_tight => Planned::Precaution,
            _ => Planned::Advice,
        },
        RouteStep::Repair(_)
        | RouteStep::AskAboutFiles(_)
        | RouteStep::NameTopic { .. }
        | RouteStep::AwaitLeaders { .. } => Planned::Advice,
        RouteStep::SendLimits(_) | RouteStep::SlowProducers { .. } | RouteStep::LiftQuota => Planned::FreesTightVolume,
        RouteStep::Cleanup(_) | RouteStep::Relieve(_) if is_tight => Planned::FreesTightVolume,
        RouteStep::Cleanup(_) | RouteStep::Relieve(_) => Planned::Precaution,
    }
}

/// Adds the steps in order of urgency: send the queued limits, free and restart for an offline log dir, then free the
/// volumes in use. `advice` gets the first step of a permanent fix, which is not a part of the route.
fn add_steps(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>, advice: &mut Option<RouteStep>) -> Stage {
    let RouteFacts { report, space, .. } = facts;
    let has_offline_dir = report.of_kind(ProblemKind::Offline).is_some();
    if !space.choices.pending.is_empty() && !space.has_tried(RouteAttempt::SendLimits) {
        let mut limits = vec![RouteStep::SendLimits(space.choices.pending.clone())];
        // Limits that krescue has proposed may need a producer quota until they act. Typed ones are sent without it.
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
            RouteStep::Relieve(change) => !change.remedy.is_move(),
            _ => matches!(step, RouteStep::SlowProducers { .. } | RouteStep::SendLimits(_)),
        });
    }
    let full = report.lack_of_space().and_then(|problem| problem.dir.as_deref());
    if let Some(dir) = full
        && !space.broker.served.iter().any(|served| served == dir)
    {
        // Kafka's files can be changed only in a log dir that the broker has taken offline. It runs no retention there.
        let bytes = space.budget_of(dir).map_or(0, VolumeBudget::missing);
        let goal = VolumeGoal { dir: dir.to_owned(), bytes, topic: None };
        free_space::add_steps(space, &[goal], Size::WithHeadroom, steps)?;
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

fn restart(space: SpaceOptions<'_>, dir: &Path, steps: &mut Vec<RouteStep>) -> Stage {
    let stop = space.broker.hold.clone();
    steps.push(StepKind::Restart { dir: dir.to_owned(), stop, cause: RestartCause::HasRoom }.into());
    steps.push(StepKind::Start(space.broker.start.clone()).into());
    relief::ahead::add_steps_after_start(space, steps)?;
    // Only a stopped broker shows what its startup needs.
    ControlFlow::Break(End::Open)
}

/// Adds the rescue: the steps that make the volumes in use last 12 hours. Returns the first step of the capacity
/// advice, which makes them fit for good. There is advice only if no rescue is needed.
fn relieve_served_volumes(space: SpaceOptions<'_>, steps: &mut Vec<RouteStep>) -> Stage<Option<RouteStep>> {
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
    let mut rescue = ReliefSteps::while_served(space, lists, Horizon::Rescue(RESCUE_SECONDS));
    if remedies(&rescue).any(|remedy| matches!(remedy.action, RemedyAction::DeleteRecords(_))) {
        need(cluster.commits.as_ref(), || Unread::Commits)?;
    }
    let advice = if rescue.is_empty() { ReliefSteps::while_served(space, lists, Horizon::Lasting) } else { Vec::new() };
    // Deleting a file is faster than setting a quota.
    let deletes_file = remedies(&rescue).next().is_some_and(|remedy| remedy.is_outside_kafka() && remedy.is_harmless());
    if !deletes_file {
        producers::bridge(space, &[rescue.as_slice(), &advice].concat(), &mut rescue)?;
    }
    let has_flood = space.budgets.iter().any(|budget| budget.growing_topic().is_some());
    if rescue.iter().all(RouteStep::is_wait) {
        // Only waits are left, so the step about krescue's temporary quota goes first. The advice to keep the quota is
        // left out if it would hide a wait, or a permanent fix that can end the quota.
        let awaits_advice = !has_flood && remedies(&advice).next().is_some();
        let quota = producers::settle_quota(space);
        let is_kept = matches!(quota.as_ref().and_then(RouteStep::manual), Some(StepKind::KeepQuota { .. }));
        if !is_kept || rescue.is_empty() && !awaits_advice {
            rescue.splice(0..0, quota);
        }
    }
    let next = advice.into_iter().next();
    if let Some(RouteStep::Manual(step)) = rescue.first()
        && step.has_code(NextStep::STOP_PRODUCERS)
    {
        match &next {
            // All topics are growing normally, and a permanent fix exists. Drop the steps, so that this fix becomes the
            // next step instead of stopping the producers.
            Some(RouteStep::Relieve(_)) if !has_flood => rescue.clear(),
            // The producers must stay stopped until the volume is larger, so enlarging it becomes a step too.
            Some(RouteStep::Manual(step)) if matches!(step.kind, StepKind::EnlargeVolume { .. }) => {
                rescue.push(step.clone().into());
            }
            _ => {}
        }
    }
    steps.append(&mut rescue);
    ControlFlow::Continue(next)
}

fn remedies(steps: &[RouteStep]) -> impl Iterator<Item = &Remedy> {
    steps.iter().filter_map(RouteStep::remedy)
}

/// Adds a restart if the broker keeps deleted files open on a tight volume. A limit would free nothing, because the
/// broker would keep the segments that it deletes open too.
fn restart_for_held_files(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>) -> Stage {
    let RouteFacts { report, space, .. } = facts;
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
    steps.push(StepKind::Restart { dir: dir.clone(), stop, cause: RestartCause::HoldsDeletedFiles(bytes) }.into());
    end_with(steps, StepKind::Start(space.broker.start.clone()))
}

fn is_busy(health: &Health) -> bool {
    matches!(health.label, Label::Starting | Label::CrashLoop | Label::Stopping | Label::Start(_))
}

/// Returns the step that the health verdict calls for, or `None` if the `planned` step is more urgent. If either would
/// restart the broker while a peer or the quorum is down, it returns the step that brings those back instead.
pub(crate) fn health_first(health: &Health, planned: Planned) -> Option<NextStep> {
    let own = is_first(health, planned).then(|| {
        if health.lacks_login {
            return log_in(Subcommand::Status);
        }
        if health.node_kind.is_controller() && matches!(health.cause, HealthCause::Unavailable(_)) {
            return StepKind::Quorum(QuorumTask::BringBackBrokers).into();
        }
        cause_step(&health.cause)
    });
    let restarts = match &own {
        Some(step) => matches!(step.kind, StepKind::RepairDisk { .. }) || step.has_code(Diagnosis::FOLLOWER_FAILED),
        None => planned == Planned::Restart,
    };
    // A restart beside a dead peer can cost the quorum, or the last replica.
    if restarts && let Some(cause) = &health.before_restart {
        return Some(cause_step(cause).with_code(NextStep::OTHER_REPLICAS));
    }
    own
}

/// Returns the step of the health where nothing was planned.
pub(crate) fn health_step(health: &Health) -> NextStep {
    health_first(health, Planned::Nothing).unwrap_or(NextStep::NOTHING)
}

pub(super) fn log_in(command: Subcommand) -> NextStep {
    NextStep::from(StepKind::LogIn(command)).with_code("broker_login")
}

/// Checks whether the step of the health verdict goes before the `planned` step.
fn is_first(health: &Health, planned: Planned) -> bool {
    if planned == Planned::Nothing || is_busy(health) {
        return true;
    }
    if let Some(diagnosis) = health.cause.diagnosis() {
        // Freeing a tight volume goes before any diagnosis but that of a loss.
        return diagnosis.harm == Harm::Loss || planned != Planned::FreesTightVolume;
    }
    if planned != Planned::Precaution {
        return false;
    }
    // Any problem goes before a precaution, except a temporary setting, which is restored only once the volumes fit.
    health.cause.is_problem() && !matches!(health.cause, HealthCause::EmergencySetting { .. })
}

fn cause_step(cause: &HealthCause) -> NextStep {
    let kind = match cause {
        HealthCause::Diagnosed(found) | HealthCause::AwaitsQuorum(found) => return found.step(),
        HealthCause::NotChecked(problem) | HealthCause::CannotWrite(problem) => StepKind::FollowAdvice(problem.clone()),
        HealthCause::Quorum(cause) => return quorum_step(cause),
        HealthCause::StalledStartup { progress, .. } => StepKind::Attend(match progress.phase {
            StartupPhase::Loading => StartupTask::CheckDisks,
            _ => StartupTask::CheckControllers,
        }),
        HealthCause::ForbiddenStartup { stop, pid, .. } => StepKind::StopNow { command: stop.clone(), pid: *pid },
        HealthCause::KillAhead { stop, .. }
        | HealthCause::DoomedLoop { stop, .. }
        | HealthCause::SlowRecovery { stop, .. } => StepKind::RecoverOffline(stop.clone()),
        HealthCause::CannotRegister { remedy } => StepKind::Attend(StartupTask::AllowRegistration(remedy)),
        HealthCause::CrashLoop { .. }
        | HealthCause::FailuresOvercome { .. }
        | HealthCause::Starting(_)
        | HealthCause::Launching => StepKind::FollowStartup,
        HealthCause::Stopping => StepKind::Attend(StartupTask::AwaitExit),
        HealthCause::StoppingInRecovery(pid) => StepKind::Attend(StartupTask::Kill(*pid)),
        HealthCause::OtherKrescue(_) => StepKind::Attend(StartupTask::AwaitJob),
        HealthCause::StartupLosses(_) => StepKind::SeeLosses,
        HealthCause::Full { is_offline, .. } => StepKind::FreeSpace { is_served: !is_offline },
        HealthCause::Filling { .. } => StepKind::FreeSpace { is_served: true },
        HealthCause::FailedDir { state, .. } => StepKind::RepairDisk { is_offline: *state == LogDirState::Offline },
        HealthCause::Absent(_) => StepKind::SeeReplicas(ReplicaTask::CheckNetwork),
        HealthCause::Unavailable(_) => StepKind::SeeReplicas(ReplicaTask::BringBack),
        HealthCause::Stuck(found) => StepKind::SeeReplicas(ReplicaTask::Unstick(found.clone().map(|(_, cause)| cause))),
        HealthCause::CatchingUp { peer, seconds_left, .. } => StepKind::SeeReplicas(ReplicaTask::WatchLag {
            is_peer: peer.is_some(),
            is_shrinking: seconds_left.is_some(),
        }),
        HealthCause::CatchingUpOnDisk(_) => {
            StepKind::SeeReplicas(ReplicaTask::WatchLag { is_peer: false, is_shrinking: false })
        }
        HealthCause::PeerFault { peer, dir, .. } => {
            StepKind::SeeReplicas(ReplicaTask::HelpPeer { peer: *peer, is_down: dir.is_none() })
        }
        HealthCause::EmergencySetting { .. } => StepKind::SettleSetting,
        HealthCause::Damaged(_) => StepKind::SeeDamage,
        HealthCause::Unreachable
        | HealthCause::UnconfirmedIsr(_)
        | HealthCause::HiddenTopics
        | HealthCause::NotListed => StepKind::SeeWhyUnknown,
        HealthCause::InSync { only_here: Some(only_here), .. } => StepKind::Healthy { only_here: *only_here },
        HealthCause::Awaited | HealthCause::Projecting | HealthCause::InSync { only_here: None, .. } => {
            StepKind::Nothing
        }
    };
    kind.into()
}

fn quorum_step(cause: &QuorumCause) -> NextStep {
    let task = match cause {
        QuorumCause::Awaited => return NextStep::NOTHING,
        QuorumCause::InSync { .. } => return StepKind::Healthy { only_here: 0 }.into(),
        QuorumCause::Unknown(NoLeaderView::NoLeader) => QuorumTask::AwaitElection,
        QuorumCause::Unknown(NoLeaderView::NeedsLogin | NoLeaderView::Failed(_)) => QuorumTask::LogIn,
        QuorumCause::NotFollowing { leader } => QuorumTask::CheckNetwork { leader: *leader },
        QuorumCause::VotersDown { ids, .. } | QuorumCause::VotersUnreachable(ids) => QuorumTask::BringBack(ids.clone()),
        QuorumCause::DiskReplaced(id) => QuorumTask::AddAgain(*id),
        QuorumCause::CatchingUp { id, .. } => QuorumTask::AwaitCatchUp(*id),
    };
    StepKind::Quorum(task).into()
}
