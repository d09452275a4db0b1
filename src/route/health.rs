//! The step that the health of a broker calls for, and whether it goes before the step that was planned.
//!
//! The dashboard judges the health by newer samples than its last check had, and so asks this again for each frame.

use super::Broker;
use crate::check::health::controller::{NoLeaderView, QuorumCause};
use crate::check::health::diagnosis::{Diagnosis, Harm};
use crate::check::health::{Health, HealthCause};
use crate::check::label::Label;
use crate::check::report::HostReport;
use crate::check::step::{ClusterStep, HostStep, NextStep, QuorumTask, ReplicaTask, StartupTask, StepKind};
use crate::check::verdict::StartVerdict;
use crate::observe::server_log::BootPhase;
use crate::plan::loss::Copies;
use crate::plan::volumes::DirState;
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

pub(super) fn is_busy(health: &Health) -> bool {
    matches!(health.label, Label::Starting | Label::CrashLoop | Label::Stopping | Label::Start(_))
}

/// Returns the step of the health, unless the `planned` one goes first.
pub(crate) fn health_first(health: &Health, planned: Planned) -> Option<NextStep> {
    let own = is_first(health, planned).then(|| {
        if health.lacks_login {
            return log_in(Subcommand::Status);
        }
        if health.node_kind.is_controller() && matches!(health.cause, HealthCause::Unavailable(_)) {
            return ClusterStep::Quorum(QuorumTask::BringBackBrokers).into();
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

/// Returns the login of a stopped broker, if a loss forbids its start and the other brokers may have those records.
pub(super) fn login_before_loss(report: &HostReport, broker: &Broker) -> Option<NextStep> {
    if !broker.lacks_login || report.verdict() != Some(StartVerdict::DoNotStart) {
        return None;
    }
    let mut losses = report.loss.entries.iter().filter(|entry| entry.is_data_loss() && !entry.accepted);
    losses.any(|entry| entry.other_copies == Copies::Unknown).then(|| log_in(Subcommand::Preflight))
}

fn log_in(command: Subcommand) -> NextStep {
    NextStep::from(StepKind::LogIn(command)).with_code("broker_login")
}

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
    // A temporary change is settled only once the volumes fit.
    health.cause.is_problem() && !matches!(health.cause, HealthCause::EmergencySetting { .. })
}

fn cause_step(cause: &HealthCause) -> NextStep {
    let kind = match cause {
        HealthCause::Diagnosed(found) | HealthCause::AwaitsQuorum(found) => return found.step.clone(),
        HealthCause::NotChecked(problem) | HealthCause::CannotWrite(problem) => {
            return HostStep::FollowAdvice((**problem).clone()).into();
        }
        HealthCause::Quorum(cause) => return quorum_step(cause),
        HealthCause::StalledStartup { progress, .. } => StepKind::Attend(match progress.phase {
            BootPhase::Loading => StartupTask::CheckDisks,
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
        HealthCause::FailedDir { state, .. } => StepKind::RepairDisk { is_offline: *state == DirState::Offline },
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
    ClusterStep::Quorum(task).into()
}
