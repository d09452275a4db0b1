//! Builds the route of a running broker: the steps that keep it serving, or bring an offline log dir back.
//!
//! Two sources compete for the first step: the steps that `add_steps` plans, mostly to free volumes, and the step that
//! the health verdict calls for. `urgent_health_step` decides between them. The dashboard calls it for each frame,
//! because its samples are newer than its last check.
//!
//! A volume is *tight* if it is 90% full or will be full within a day. A *limit* is a lower retention setting, which is
//! *queued* while it waits for the broker to be up. A stage such as `add_steps` returns `Break` to end the route early:
//! after a step whose result decides the rest, or for an `UnreadFact`, which the caller reads before it asks again.

use std::ops::ControlFlow;
use std::path::Path;

use super::free_space::{self, CleanupSize};
use super::next_step::{NextStep, QuorumTask, ReplicaTask, RestartCause, StartupTask, StepKind};
use super::relief::{self, ReliefSteps};
use super::repairs::end_with_manual;
use super::step::{EarlyEnd, StageResult, end_with, need_fact};
use super::stopped::step_for_missing_records;
use super::{Route, RouteAttempt, RouteFacts, RouteStep, SpaceContext, UnreadFact, producers};
use crate::check::health::controller::{NoLeaderView, QuorumCause};
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::check::health::{Health, HealthCause};
use crate::check::verdict::VerdictLabel;
use crate::log::FindingCode;
use crate::observe::server_log::StartupPhase;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{Remedy, RemedyAction, VolumeGoal};
use crate::plan::preflight::ProblemKind;
use crate::plan::volumes::{Horizon, LogDirState, Pressure, RESCUE_SECONDS};
use crate::terms::command_line::Subcommand;

/// What the first planned step of a running broker is for. This decides whether the health verdict's step goes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum StepPurpose {
    #[default]
    NothingPlanned,
    FreesTightVolume,
    /// It is about a volume that is not tight yet.
    Precaution,
    Restart,
    Advice,
}

/// Plans the route, and then puts the step of the health verdict in front if that is more urgent.
pub(super) fn route(facts: RouteFacts<'_>) -> Route {
    let health = facts.report.health.as_ref();
    let mut route = Route::default();
    if !health.is_some_and(is_busy) {
        let mut advice = None;
        route = Route::build(|steps| add_steps(facts, steps, &mut advice));
        route.capacity_advice = if route.steps.is_empty() && route.unread_fact.is_none() { advice } else { None };
    }
    if route.steps.is_empty() && route.unread_fact.is_some() {
        return route;
    }
    // If no step sends the queued limits now, they are listed after the steps.
    if route.unread_fact.is_none() && !route.steps.iter().any(|step| matches!(step, RouteStep::SendLimits(_))) {
        route.later_limits.extend(facts.space.choices.pending_limits.iter().cloned());
    }
    route.purpose = route.next_step().map_or_default(|first| purpose_of(facts, first));
    if let Some(step) = health.and_then(|health| urgent_health_step(health, route.purpose)) {
        route.steps.insert(0, step.into());
        // This tells the dashboard that the first step is the verdict's, which a newer verdict may replace.
        route.purpose = StepPurpose::NothingPlanned;
        route.capacity_advice = None;
    }
    route
}

fn purpose_of(facts: RouteFacts<'_>, first: &RouteStep) -> StepPurpose {
    let is_tight = facts.report.pressure.iter().any(Pressure::is_tight);
    match first {
        RouteStep::Manual(step) => match &step.kind {
            StepKind::Restart { .. } => StepPurpose::Restart,
            StepKind::PauseProducers { .. } => StepPurpose::FreesTightVolume,
            kind if kind.is_about_volume() && !is_tight => StepPurpose::Precaution,
            _ => StepPurpose::Advice,
        },
        RouteStep::Repair(_)
        | RouteStep::AskAboutFiles(_)
        | RouteStep::AskAboutTopic { .. }
        | RouteStep::AwaitLeaderDeletion { .. } => StepPurpose::Advice,
        RouteStep::SendLimits(_) | RouteStep::SlowProducers { .. } | RouteStep::LiftQuota => {
            StepPurpose::FreesTightVolume
        }
        RouteStep::Cleanup(_) | RouteStep::ChangeCluster(_) if is_tight => StepPurpose::FreesTightVolume,
        RouteStep::Cleanup(_) | RouteStep::ChangeCluster(_) => StepPurpose::Precaution,
    }
}

/// Adds the steps in order of urgency: send the queued limits, free and restart for an offline log dir, then free the
/// volumes in use. `advice` gets the first step of a permanent fix, which is not a part of the route.
fn add_steps(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>, advice: &mut Option<RouteStep>) -> StageResult {
    let RouteFacts { report, space, .. } = facts;
    let has_offline_dir = report.problem_of_kind(ProblemKind::Offline).is_some();
    if !space.choices.pending_limits.is_empty() && !space.has_tried(RouteAttempt::SendLimits) {
        let mut limits = vec![RouteStep::SendLimits(space.choices.pending_limits.clone())];
        // Limits that krescue has proposed may need a producer quota until they act. The operator's own get none.
        if !has_offline_dir && space.choices.pending_limits.iter().all(|limit| limit.is_proposed) {
            producers::slow_until_freed(space, &limits.clone(), &mut limits)?;
        }
        steps.append(&mut limits);
        if !has_offline_dir {
            return ControlFlow::Continue(());
        }
    }
    let is_soon_full = |pressure: &Pressure| pressure.is_served && pressure.is_soon_full();
    if has_offline_dir && report.pressure.iter().any(is_soon_full) {
        // The restart may have to wait for a peer, and the broker must not lose another log dir meanwhile. So the
        // quota, the limits and the cluster changes that move no replica go before the restart.
        add_rescue(space, steps)?;
        steps.retain(|step| match step {
            RouteStep::ChangeCluster(change) => !change.remedy.is_move(),
            _ => matches!(step, RouteStep::SlowProducers { .. } | RouteStep::SendLimits(_)),
        });
    }
    let full_dir = report.lack_of_space().and_then(|problem| problem.dir.as_deref());
    if let Some(dir) = full_dir
        && !space.broker.served_dirs.iter().any(|served| served == dir)
    {
        // Kafka's files can be changed only in a log dir that the broker has taken offline. It runs no retention there.
        let bytes = space.budget_of(dir).map_or(0, VolumeBudget::required_bytes);
        let goal = VolumeGoal { dir: dir.to_owned(), bytes, topic: None };
        free_space::add_steps(space, &[goal], CleanupSize::WithHeadroom, steps)?;
        return end_with_restart(space, dir, steps);
    }
    if full_dir.is_none() {
        let offline = report.serious_problems().find(|problem| problem.kind == ProblemKind::Offline);
        if let Some(dir) = offline.and_then(|problem| problem.dir.as_deref()) {
            return end_with_restart(space, dir, steps);
        }
        // A held `.lock` file is a blocking problem only if its holder is not the broker.
        if let Some(lock) = report.blocking_problems().find(|problem| problem.finding.code == FindingCode::LockHeld) {
            return end_with(steps, NextStep::fix_problem(lock));
        }
    }
    restart_to_close_deleted_files(facts, steps)?;
    *advice = add_rescue(space, steps)?;
    match step_for_missing_records(report) {
        Some(step) => end_with_manual(facts, steps, step),
        None => ControlFlow::Continue(()),
    }
}

/// Ends the route with a restart, which is the only way to bring the offline log dir `dir` back.
fn end_with_restart(space: SpaceContext<'_>, dir: &Path, steps: &mut Vec<RouteStep>) -> StageResult {
    let stop = space.broker.keep_stopped.clone();
    steps.push(StepKind::Restart { dir: dir.to_owned(), stop, cause: RestartCause::DirIsOffline }.into());
    steps.push(StepKind::Start(space.broker.start_command.clone()).into());
    relief::ahead::add_steps_after_start(space, steps)?;
    // The route ends here, because what the startup needs can be checked only once the broker has stopped.
    ControlFlow::Break(EarlyEnd::Open)
}

/// Adds the rescue: the steps that make the volumes in use last 12 hours. Returns the first step of the capacity
/// advice, which makes them fit for good. There is advice only if no rescue is needed.
fn add_rescue(space: SpaceContext<'_>, steps: &mut Vec<RouteStep>) -> StageResult<Option<RouteStep>> {
    let mut dirs = Vec::new();
    for budget in relief::volumes_to_fix(space) {
        dirs.extend(space.broker.served_dirs.iter().find(|dir| budget.has_dir(dir)).cloned());
    }
    if dirs.is_empty() {
        steps.extend(producers::lift_or_keep_quota(space));
        return ControlFlow::Continue(None);
    }
    if let Some(step) = space.step_after_failed_listing() {
        return end_with(steps, step.clone());
    }
    let lists = need_fact(space.remedy_lists, || UnreadFact::RemedyLists(dirs))?;
    let cluster = need_fact(space.cluster, || UnreadFact::Cluster)?;
    let mut rescue = ReliefSteps::for_served_volumes(space, lists, Horizon::Rescue(RESCUE_SECONDS));
    if remedies(&rescue).any(|remedy| matches!(remedy.action, RemedyAction::DeleteRecords(_))) {
        need_fact(cluster.commits.as_ref(), || UnreadFact::Commits)?;
    }
    let advice =
        if rescue.is_empty() { ReliefSteps::for_served_volumes(space, lists, Horizon::Lasting) } else { Vec::new() };
    // If the first remedy deletes a harmless file outside Kafka, no quota is added, because the deletion is faster.
    let starts_by_deleting_file =
        remedies(&rescue).next().is_some_and(|remedy| remedy.is_outside_kafka() && remedy.is_harmless());
    if !starts_by_deleting_file {
        producers::slow_until_freed(space, &[rescue.as_slice(), &advice].concat(), &mut rescue)?;
    }
    if rescue.iter().all(RouteStep::awaits_space) {
        prepend_quota_step(space, &advice, &mut rescue);
    }
    let first_advice = advice.into_iter().next();
    if matches!(rescue.first(), Some(RouteStep::Manual(step)) if step.has_code(NextStep::STOP_PRODUCERS)) {
        match &first_advice {
            // All topics are growing normally, so the permanent fix becomes the next step and no producer is stopped.
            Some(RouteStep::ChangeCluster(_)) if !has_flood(space) => rescue.clear(),
            // The producers must stay stopped until the volume is larger, so enlarging it becomes a step too.
            Some(RouteStep::Manual(step)) if matches!(step.kind, StepKind::EnlargeVolume { .. }) => {
                rescue.push(step.clone().into());
            }
            _ => {}
        }
    }
    steps.append(&mut rescue);
    ControlFlow::Continue(first_advice)
}

/// Puts the step that lifts, keeps or awaits krescue's temporary producer quota in front of `rescue`, which is empty or
/// only waits for Kafka to free space.
fn prepend_quota_step(space: SpaceContext<'_>, advice: &[RouteStep], rescue: &mut Vec<RouteStep>) {
    let Some(step) = producers::lift_or_keep_quota(space) else { return };
    // The advice to keep the quota must not hide a wait, or a permanent fix that can end the quota.
    let keeps_quota = matches!(step.manual_kind(), Some(StepKind::KeepQuota { .. }));
    let has_permanent_fix = !has_flood(space) && remedies(advice).next().is_some();
    let hides_better_step = keeps_quota && (!rescue.is_empty() || has_permanent_fix);
    if !hides_better_step {
        rescue.insert(0, step);
    }
}

/// Checks whether the writes of one topic are filling a volume.
fn has_flood(space: SpaceContext<'_>) -> bool {
    space.budgets.iter().any(|budget| budget.growing_topic().is_some())
}

fn remedies(steps: &[RouteStep]) -> impl Iterator<Item = &Remedy> {
    steps.iter().filter_map(RouteStep::remedy)
}

/// Adds a restart if the broker keeps deleted files open on a tight volume. A limit would free nothing, because the
/// broker would keep the segments that it deletes open too.
fn restart_to_close_deleted_files(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>) -> StageResult {
    let RouteFacts { report, space, .. } = facts;
    let must_await_peer = report.health.as_ref().is_some_and(|health| health.restart_blocker.is_some());
    if must_await_peer && report.pressure.iter().any(Pressure::is_soon_full) {
        // The volumes must last until the peer is back.
        return ControlFlow::Continue(());
    }
    let mut tight = report.pressure.iter().filter(|pressure| pressure.is_tight());
    let Some((dir, bytes)) = tight.find_map(|pressure| pressure.dirs.first().zip(pressure.freed_by_restart())) else {
        return ControlFlow::Continue(());
    };
    let stop = space.broker.keep_stopped.clone();
    steps.push(StepKind::Restart { dir: dir.clone(), stop, cause: RestartCause::HoldsDeletedFiles(bytes) }.into());
    end_with(steps, StepKind::Start(space.broker.start_command.clone()))
}

/// Checks whether the broker is starting or stopping, or another krescue has locked its log dirs.
fn is_busy(health: &Health) -> bool {
    matches!(
        health.label,
        VerdictLabel::Starting | VerdictLabel::CrashLoop | VerdictLabel::Stopping | VerdictLabel::Start(_)
    )
}

/// Returns the step that the health verdict calls for, or `None` if the `planned` step is more urgent. If either would
/// restart the broker while a peer or the quorum is down, it returns the step that brings those back instead.
pub(crate) fn urgent_health_step(health: &Health, planned: StepPurpose) -> Option<NextStep> {
    let urgent_step = is_health_more_urgent(health, planned).then(|| verdict_step(health));
    let needs_restart = match &urgent_step {
        Some(step) => matches!(step.kind, StepKind::RepairDisk { .. }) || step.has_code(Diagnosis::FOLLOWER_FAILED),
        None => planned == StepPurpose::Restart,
    };
    // A restart beside a dead peer can cost the quorum, or the last replica.
    if needs_restart && let Some(cause) = &health.restart_blocker {
        return Some(cause_step(cause).with_code(NextStep::OTHER_REPLICAS));
    }
    urgent_step
}

fn verdict_step(health: &Health) -> NextStep {
    if health.lacks_login {
        return log_in_step(Subcommand::Status);
    }
    if health.node_kind.is_controller() && matches!(health.cause, HealthCause::PartitionsUnavailable(_)) {
        return StepKind::Quorum(QuorumTask::BringBackBrokers).into();
    }
    cause_step(&health.cause)
}

/// Returns the step that the health verdict calls for if no other step was planned.
pub(crate) fn health_step(health: &Health) -> NextStep {
    urgent_health_step(health, StepPurpose::NothingPlanned).unwrap_or(NextStep::NOTHING)
}

pub(super) fn log_in_step(command: Subcommand) -> NextStep {
    NextStep::from(StepKind::LogIn(command)).with_code("broker_login")
}

fn is_health_more_urgent(health: &Health, planned: StepPurpose) -> bool {
    if planned == StepPurpose::NothingPlanned || is_busy(health) {
        return true;
    }
    if let Some(diagnosis) = health.cause.diagnosis() {
        // Freeing a tight volume goes before any diagnosis but that of a loss.
        return diagnosis.harm == Harm::Loss || planned != StepPurpose::FreesTightVolume;
    }
    if planned != StepPurpose::Precaution {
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
        HealthCause::StalledStartup { progress, .. } => StepKind::HandleStartup(match progress.phase {
            StartupPhase::Loading => StartupTask::CheckDisks,
            _ => StartupTask::CheckControllers,
        }),
        HealthCause::ForbiddenStartup { stop, pid, .. } => StepKind::StopNow { command: stop.clone(), pid: *pid },
        HealthCause::KillAhead { stop, .. }
        | HealthCause::RecoveryKillLoop { stop, .. }
        | HealthCause::SlowRecovery { stop, .. } => StepKind::RecoverOffline(stop.clone()),
        HealthCause::CannotRegister { remedy } => StepKind::HandleStartup(StartupTask::AllowRegistration(remedy)),
        HealthCause::CrashLoop { .. }
        | HealthCause::FailuresOvercome { .. }
        | HealthCause::Starting(_)
        | HealthCause::Launching => StepKind::FollowStartup,
        HealthCause::Stopping => StepKind::HandleStartup(StartupTask::AwaitExit),
        HealthCause::StoppingInRecovery(pid) => StepKind::HandleStartup(StartupTask::Kill(*pid)),
        HealthCause::OtherKrescue(_) => StepKind::HandleStartup(StartupTask::AwaitJob),
        HealthCause::StartupLosses(_) => StepKind::ReviewStartupLosses,
        HealthCause::VolumeFull { is_offline, .. } => StepKind::FreeSpace { is_served: !is_offline },
        HealthCause::VolumeFilling { .. } => StepKind::FreeSpace { is_served: true },
        HealthCause::FailedDir { state, .. } => StepKind::RepairDisk { is_offline: *state == LogDirState::Offline },
        HealthCause::FencedOrSilent(_) => StepKind::HandleReplicas(ReplicaTask::CheckNetwork),
        HealthCause::PartitionsUnavailable(_) => StepKind::HandleReplicas(ReplicaTask::BringBack),
        HealthCause::StuckFollower(found) => {
            StepKind::HandleReplicas(ReplicaTask::FixStuckFollower(found.clone().map(|(_, cause)| cause)))
        }
        HealthCause::CatchingUp { peer, seconds_left, .. } => StepKind::HandleReplicas(ReplicaTask::WatchLag {
            is_peer: peer.is_some(),
            is_shrinking: seconds_left.is_some(),
        }),
        HealthCause::CatchingUpByLocalMetadata(_) => {
            StepKind::HandleReplicas(ReplicaTask::WatchLag { is_peer: false, is_shrinking: false })
        }
        HealthCause::PeerFault { peer, dir, .. } => {
            StepKind::HandleReplicas(ReplicaTask::HelpPeer { peer: *peer, is_down: dir.is_none() })
        }
        HealthCause::EmergencySetting { .. } => StepKind::RestoreOrKeepSetting,
        HealthCause::Damaged(_) => StepKind::ReviewDamage,
        HealthCause::ClusterUnreachable
        | HealthCause::UnconfirmedIsr(_)
        | HealthCause::HiddenTopics
        | HealthCause::NotListed => StepKind::FindWhyUnknown,
        HealthCause::InSync { only_in_sync_here: Some(only_here), .. } => {
            StepKind::Healthy { only_in_sync_here: *only_here }
        }
        HealthCause::AwaitsFirstSample
        | HealthCause::AwaitsVolumeForecast
        | HealthCause::InSync { only_in_sync_here: None, .. } => StepKind::Nothing,
    };
    kind.into()
}

fn quorum_step(cause: &QuorumCause) -> NextStep {
    let task = match cause {
        QuorumCause::AwaitsFirstSample => return NextStep::NOTHING,
        QuorumCause::InSync { .. } => return StepKind::Healthy { only_in_sync_here: 0 }.into(),
        QuorumCause::Unknown(NoLeaderView::NoLeader) => QuorumTask::AwaitElection,
        QuorumCause::Unknown(NoLeaderView::NeedsLogin | NoLeaderView::Failed(_)) => QuorumTask::LogIn,
        QuorumCause::NotFollowing { leader } => QuorumTask::CheckNetwork { leader: *leader },
        QuorumCause::VotersDown { ids, .. } | QuorumCause::VotersUnreachable(ids) => {
            QuorumTask::StartVoters(ids.clone())
        }
        QuorumCause::DiskReplaced(id) => QuorumTask::AddVoterAgain(*id),
        QuorumCause::CatchingUp { id, .. } => QuorumTask::AwaitCatchUp(*id),
    };
    StepKind::Quorum(task).into()
}
