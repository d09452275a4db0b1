//! A route, which is the list of steps back to a broker that serves, and the helpers with which its stages build it.
//!
//! Each *stage* (see `route`) appends steps, and returns a `Stage` so that `?` can end the route early. The *driver* is
//! `ops::next_step`. A *remedy* is one way to free space, and a volume is *served* if a running broker uses it.

use std::ops::ControlFlow;
use std::path::PathBuf;

use super::next_step::{NextStep, StepKind};
use super::{Planned, RouteAttempt, RouteRepair, Unread, VolumeCleanup};
use crate::plan::PendingLimit;
use crate::plan::cleanup::{Choices, Remedy, RemedyAction};
use crate::terms::TopicPartition;

/// The assumed rate of a copy between two volumes, in bytes per second.
const COPY_RATE: u64 = 100 << 20;

/// The steps back to a broker that serves, in their order.
#[derive(Debug, Clone, Default)]
pub(crate) struct Route {
    pub(crate) steps: Vec<RouteStep>,
    /// The first step of the capacity advice, if there are no `steps`. It needs a confirmation of its own.
    pub(crate) advice: Option<RouteStep>,
    /// The fact that the later steps depend on.
    pub(crate) unread: Option<Unread>,
    /// The limits that follow the steps, but cannot be sent yet.
    pub(crate) later: Vec<PendingLimit>,
    /// Whether the result of a step can change the steps after it.
    pub(crate) is_open: bool,
    /// What the first step is about, unless it is that of the broker's health.
    pub(crate) planned: Planned,
}

/// One step of a route.
#[derive(Debug, Clone)]
pub(crate) enum RouteStep {
    /// A plan for the files of a stopped broker, or an election that spares it one.
    Repair(RouteRepair),
    /// One plan that frees volumes which Kafka does not serve.
    Cleanup(Vec<VolumeCleanup>),
    /// A change to a served volume, or to a topic on the running cluster.
    Relieve(ClusterChange),
    /// Sends the limits that have waited for a broker.
    SendLimits(Vec<PendingLimit>),
    /// A quota for all producers, which buys a volume time. It is never lowered below `lowest`.
    SlowProducers { bytes_per_s: u64, lowest: u64 },
    /// Restores the quota from before, because the volumes last without it.
    LiftQuota,
    /// Asks about files that are not Kafka's, before a cleanup deletes any record.
    AskAboutFiles(FilesQuestion),
    /// Asks whether a topic with unknown settings may lose records.
    NameTopic { dir: PathBuf, needed: u64, topic: String },
    /// Waits until the leader of `partition` has removed what it has deleted, which lowers the `needed` bytes.
    AwaitLeaders { dir: PathBuf, needed: u64, partition: TopicPartition },
    /// Something that needs no plan.
    Manual(NextStep),
}

/// A remedy that needs a running broker, and the volume that it is for.
#[derive(Debug, Clone)]
pub(crate) struct ClusterChange {
    pub(crate) dir: PathBuf,
    pub(crate) remedy: Remedy,
}

/// Whether `files` are still needed, while the volume of `dir` lacks the `needed` bytes.
#[derive(Debug, Clone)]
pub(crate) struct FilesQuestion {
    pub(crate) dir: PathBuf,
    pub(crate) needed: u64,
    pub(crate) files: Remedy,
    pub(crate) choices: Choices,
}

/// Why a route has no more steps before its last stage.
pub(super) enum End {
    /// What follows depends on the result of the last step.
    Open,
    Unread(Unread),
}

/// The result of a stage: the route continues with the next one, or ends.
pub(super) type Stage<T = ()> = ControlFlow<End, T>;

/// Adds a `step` after which the broker must be checked again.
pub(super) fn end_with<T>(steps: &mut Vec<RouteStep>, step: impl Into<RouteStep>) -> Stage<T> {
    steps.push(step.into());
    ControlFlow::Break(End::Open)
}

/// Returns a `fact`, or ends the route until the driver has read it.
pub(super) fn need<T>(fact: Option<T>, unread: impl FnOnce() -> Unread) -> Stage<T> {
    fact.map_or_else(|| ControlFlow::Break(End::Unread(unread())), ControlFlow::Continue)
}

/// Checks whether `steps` have one of the `repairs`.
pub(super) fn has_repair(steps: &[RouteStep], repairs: &[RouteRepair]) -> bool {
    steps.iter().any(|step| matches!(step, RouteStep::Repair(repair) if repairs.contains(repair)))
}

impl Route {
    pub(crate) fn next_step(&self) -> Option<&RouteStep> {
        self.steps.first().or(self.advice.as_ref())
    }

    pub(super) fn build(stages: impl FnOnce(&mut Vec<RouteStep>) -> Stage) -> Self {
        let mut route = Self::default();
        match stages(&mut route.steps) {
            ControlFlow::Break(End::Unread(fact)) => route.unread = Some(fact),
            ControlFlow::Break(End::Open) => route.is_open = true,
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
        if let Self::Relieve(change) = self { Some(&change.remedy) } else { None }
    }

    pub(crate) fn move_while_running(&self) -> Option<&Remedy> {
        self.remedy().filter(|remedy| remedy.is_move())
    }

    /// Returns the name under which the failure of its plan is remembered.
    pub(crate) fn attempt(&self) -> Option<RouteAttempt> {
        Some(match self {
            Self::Repair(repair) => RouteAttempt::Repair(*repair),
            Self::Cleanup(volumes) if volumes.len() > 1 => RouteAttempt::JointCleanup,
            Self::Cleanup(_) => RouteAttempt::Cleanup,
            Self::Relieve(change) => match change.remedy.action {
                RemedyAction::Fit(_) => RouteAttempt::Fit,
                RemedyAction::Retention(_) => RouteAttempt::SizeLimit,
                RemedyAction::DeleteRecords(_) => RouteAttempt::DeleteRecords,
                _ => RouteAttempt::Remedy,
            },
            Self::SendLimits(_) => RouteAttempt::SendLimits,
            Self::SlowProducers { .. } => RouteAttempt::Quota,
            Self::LiftQuota => RouteAttempt::LiftQuota,
            Self::NameTopic { .. } => RouteAttempt::NameTopic,
            Self::AskAboutFiles(_) | Self::AwaitLeaders { .. } | Self::Manual(_) => return None,
        })
    }

    /// Returns the settings that it gives to topics.
    pub(crate) fn limits(&self) -> Vec<PendingLimit> {
        match self {
            Self::SendLimits(limits) => limits.clone(),
            Self::Relieve(change) => change.remedy.request().map_or_default(|request| PendingLimit::of(&request, true)),
            _ => Vec::new(),
        }
    }

    /// Checks whether it frees a volume that Kafka does not serve.
    pub(super) fn makes_room(&self) -> bool {
        matches!(self, Self::Cleanup(_) | Self::AskAboutFiles(_))
    }

    pub(super) fn is_quota(&self) -> bool {
        matches!(self, Self::SlowProducers { .. })
    }

    /// Returns the kind of a step that needs no plan.
    pub(super) fn manual(&self) -> Option<&StepKind> {
        if let Self::Manual(step) = self { Some(&step.kind) } else { None }
    }

    pub(super) fn is_wait(&self) -> bool {
        self.manual().is_some_and(StepKind::awaits_space)
    }

    /// Returns the seconds that it is expected to take until its space is free.
    pub(crate) fn seconds(&self) -> u64 {
        let of_remedy = |remedy: &Remedy| {
            let copy = if remedy.is_move() { copy_seconds(remedy.freed) } else { 0 };
            remedy.within_ms.unwrap_or(0) / 1000 + copy + compaction_seconds(remedy)
        };
        match self {
            Self::Cleanup(volumes) => volumes.iter().flat_map(|volume| volume.selection.marked()).map(of_remedy).sum(),
            Self::Relieve(change) => of_remedy(&change.remedy),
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
