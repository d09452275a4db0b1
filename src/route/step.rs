//! A route, which is the list of steps back to a broker that serves, and the helpers that build it.
//!
//! A route is built in *stages*, such as freeing space or repairing. Each appends steps, and returns a `StageResult` so
//! that `?` can end the route early. A *remedy* is one way to free space, a *limit* is a lower retention setting, and a
//! volume is *served* if a running broker uses it.

use std::ops::ControlFlow;
use std::path::PathBuf;

use super::next_step::{NextStep, StepKind};
use super::{RouteAttempt, RouteRepair, StepPurpose, UnreadFact, VolumeCleanup};
use crate::plan::PendingLimit;
use crate::plan::cleanup::{Choices, Remedy, RemedyAction};
use crate::terms::TopicPartition;

/// The assumed rate of a copy between two volumes, in bytes per second.
const COPY_RATE: u64 = 100 << 20;

/// The steps back to a broker that serves, in their order.
#[derive(Debug, Clone, Default)]
pub(crate) struct Route {
    pub(crate) steps: Vec<RouteStep>,
    /// If there are no `steps`, the first step of a permanent fix for the volumes. It needs a confirmation of its own.
    pub(crate) capacity_advice: Option<RouteStep>,
    /// The fact that the caller must read before the route can continue.
    pub(crate) unread_fact: Option<UnreadFact>,
    /// The limits that follow the steps, but cannot be sent yet.
    pub(crate) later_limits: Vec<PendingLimit>,
    /// Whether the result of a step can change the steps after it.
    pub(crate) is_open_ended: bool,
    /// What the first step is for. It is `NothingPlanned` if an urgent step for the broker's health was put in front.
    pub(crate) purpose: StepPurpose,
}

#[derive(Debug, Clone)]
pub(crate) enum RouteStep {
    /// A plan for the files of a stopped broker, or the election of a better replica as the leader.
    Repair(RouteRepair),
    /// One plan that frees volumes which Kafka does not serve.
    Cleanup(Vec<VolumeCleanup>),
    /// A change to a served volume, or to a topic on the running cluster.
    ChangeCluster(ClusterChange),
    /// Sends the limits that were chosen while the broker was down.
    SendLimits(Vec<PendingLimit>),
    /// A quota for all producers, which buys a volume time. It is never lowered below `min_bytes_per_s`.
    SlowProducers { bytes_per_s: u64, min_bytes_per_s: u64 },
    /// Restores the quota from before, because the volumes last without it.
    LiftQuota,
    /// Asks about files that are not Kafka's, before a cleanup deletes any record.
    AskAboutFiles(FilesQuestion),
    /// Asks whether a topic with unknown settings may lose records.
    AskAboutTopic { dir: PathBuf, needed: u64, topic: String },
    /// Waits until the leader of `partition` has removed what it has deleted, which lowers the `needed` bytes.
    AwaitLeaderDeletion { dir: PathBuf, needed: u64, partition: TopicPartition },
    /// Something that needs no plan.
    Manual(NextStep),
}

/// A remedy that needs a running broker, and the volume that it is for.
#[derive(Debug, Clone)]
pub(crate) struct ClusterChange {
    pub(crate) dir: PathBuf,
    pub(crate) remedy: Remedy,
}

/// The question whether `files` may be deleted, while the volume of `dir` lacks the `needed` bytes.
#[derive(Debug, Clone)]
pub(crate) struct FilesQuestion {
    pub(crate) dir: PathBuf,
    pub(crate) needed: u64,
    pub(crate) files: Remedy,
    pub(crate) choices: Choices,
}

/// Why a route ends before its last stage.
pub(super) enum EarlyEnd {
    /// What follows depends on the result of the last step.
    Open,
    Unread(UnreadFact),
}

/// The result of a stage: the route continues with the next one, or ends.
pub(super) type StageResult<T = ()> = ControlFlow<EarlyEnd, T>;

/// Adds a `step` after which the broker must be checked again.
pub(super) fn end_with<T>(steps: &mut Vec<RouteStep>, step: impl Into<RouteStep>) -> StageResult<T> {
    steps.push(step.into());
    ControlFlow::Break(EarlyEnd::Open)
}

/// Returns a `fact`, or ends the route so that the caller reads it and asks again.
pub(super) fn need_fact<T>(fact: Option<T>, unread: impl FnOnce() -> UnreadFact) -> StageResult<T> {
    fact.map_or_else(|| ControlFlow::Break(EarlyEnd::Unread(unread())), ControlFlow::Continue)
}

pub(super) fn has_repair(steps: &[RouteStep], repairs: &[RouteRepair]) -> bool {
    steps.iter().any(|step| matches!(step, RouteStep::Repair(repair) if repairs.contains(repair)))
}

impl Route {
    pub(crate) fn next_step(&self) -> Option<&RouteStep> {
        self.steps.first().or(self.capacity_advice.as_ref())
    }

    pub(super) fn build(stages: impl FnOnce(&mut Vec<RouteStep>) -> StageResult) -> Self {
        let mut route = Self::default();
        match stages(&mut route.steps) {
            ControlFlow::Break(EarlyEnd::Unread(fact)) => route.unread_fact = Some(fact),
            ControlFlow::Break(EarlyEnd::Open) => route.is_open_ended = true,
            ControlFlow::Continue(()) => {}
        }
        route
    }
}

impl<T: Into<NextStep>> From<T> for RouteStep {
    fn from(step: T) -> Self {
        Self::Manual(step.into())
    }
}

impl RouteStep {
    /// Returns its remedy, if that needs a running broker.
    pub(super) fn remedy(&self) -> Option<&Remedy> {
        if let Self::ChangeCluster(change) = self { Some(&change.remedy) } else { None }
    }

    pub(crate) fn move_while_running(&self) -> Option<&Remedy> {
        self.remedy().filter(|remedy| remedy.is_move())
    }

    /// Returns the key under which a failure to plan this step is remembered, so that the next route can avoid it.
    pub(crate) fn attempt(&self) -> Option<RouteAttempt> {
        Some(match self {
            Self::Repair(repair) => RouteAttempt::Repair(*repair),
            Self::Cleanup(volumes) if volumes.len() > 1 => RouteAttempt::JointCleanup,
            Self::Cleanup(_) => RouteAttempt::Cleanup,
            Self::ChangeCluster(change) => match change.remedy.action {
                RemedyAction::Fit(_) => RouteAttempt::ShortenRetention,
                RemedyAction::Retention(_) => RouteAttempt::SizeLimit,
                RemedyAction::DeleteRecords(_) => RouteAttempt::DeleteRecords,
                _ => RouteAttempt::OtherRemedy,
            },
            Self::SendLimits(_) => RouteAttempt::SendLimits,
            Self::SlowProducers { .. } => RouteAttempt::Quota,
            Self::LiftQuota => RouteAttempt::LiftQuota,
            Self::AskAboutTopic { .. } => RouteAttempt::AskAboutTopic,
            Self::AskAboutFiles(_) | Self::AwaitLeaderDeletion { .. } | Self::Manual(_) => return None,
        })
    }

    /// Returns the settings that it gives to topics.
    pub(crate) fn limits(&self) -> Vec<PendingLimit> {
        match self {
            Self::SendLimits(limits) => limits.clone(),
            Self::ChangeCluster(change) => {
                // `true` marks the limits as proposed by krescue, not as the operator's own.
                change.remedy.request().map_or_default(|request| PendingLimit::from_request(&request, true))
            }
            _ => Vec::new(),
        }
    }

    pub(super) fn frees_unserved_volume(&self) -> bool {
        matches!(self, Self::Cleanup(_) | Self::AskAboutFiles(_))
    }

    pub(super) fn is_quota(&self) -> bool {
        matches!(self, Self::SlowProducers { .. })
    }

    pub(super) fn manual_kind(&self) -> Option<&StepKind> {
        if let Self::Manual(step) = self { Some(&step.kind) } else { None }
    }

    pub(super) fn awaits_space(&self) -> bool {
        self.manual_kind().is_some_and(StepKind::awaits_space)
    }

    /// Returns the seconds that it is expected to take until its space is free.
    pub(crate) fn expected_seconds(&self) -> u64 {
        let duration = |remedy: &Remedy| {
            let copy = if remedy.is_move() { copy_seconds(remedy.freed) } else { 0 };
            remedy.within_ms.unwrap_or(0) / 1000 + copy + compaction_seconds(remedy)
        };
        match self {
            Self::Cleanup(volumes) => volumes.iter().flat_map(|volume| volume.selection.marked()).map(duration).sum(),
            Self::ChangeCluster(change) => duration(&change.remedy),
            _ => 0,
        }
    }
}

pub(crate) fn copy_seconds(bytes: u64) -> u64 {
    bytes / COPY_RATE
}

/// Returns the time that `remedy` takes if it is a compaction, whose job reads the segments twice.
pub(crate) fn compaction_seconds(remedy: &Remedy) -> u64 {
    match &remedy.action {
        RemedyAction::Compact { compaction, .. } => copy_seconds(2 * compaction.read_bytes),
        _ => 0,
    }
}
