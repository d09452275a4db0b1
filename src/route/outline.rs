//! A route as the operator sees and confirms it: each step with its effect and its cost, and where the volumes end up.
//!
//! A *route* is the list of steps back to a broker that serves. A *limit* is a new retention setting for a topic.
//! `Class` is the risk of a step: A loses no data, B deletes what Kafka would delete anyway, and C loses data.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use serde::Serialize;

use super::next_step::{NextStep, ReplicaTask, StepKind};
use crate::plan::loss::{LossAccount, LossCause, LossClaim, LossEntry};
use crate::plan::volumes::{Heading, SegmentSaving};
use crate::plan::{Class, OnLoss, PendingLimit};
use crate::terms::{Offset, TopicPartition};

/// All steps of a route, in words. The first is the next step.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Outline {
    pub(crate) steps: Vec<OutlineStep>,
    /// Whether the result of a step can add others.
    pub(crate) is_open_ended: bool,
    /// A log dir on each volume, and how its usage develops afterwards. It is empty if no volume is at risk.
    pub(crate) usage_afterward: Vec<(PathBuf, Heading)>,
    pub(crate) hints: Vec<RouteHint>,
    /// The topics whose records the operator has chosen to keep.
    pub(crate) spared_topics: BTreeSet<String>,
    /// The rule of the host's policy that forbids one of the steps.
    pub(crate) forbidding_rule: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct OutlineStep {
    pub(crate) task: OutlineTask,
    /// The code of the finding or the error that the step is about.
    pub(crate) code: Option<String>,
    /// What it does, as a command: `Start the broker`.
    pub(crate) title: String,
    /// Its main figure in a few words: `frees 41 GiB`.
    pub(crate) effect: String,
    /// The expected time until it has had its effect.
    pub(crate) seconds: u64,
    pub(crate) cost: StepCost,
    /// Labelled sentences for an operator who inspects it.
    pub(crate) details: Vec<(&'static str, String)>,
}

/// The kind of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum OutlineTask {
    Stop,
    /// Deletes files that are not Kafka's.
    DeleteFiles,
    /// Frees space in the log dirs.
    Cleanup,
    /// Reads the batches to see what the partitions need. `status` may list it where `preflight` lists a recovery.
    Check,
    /// Applies the safe fixes of `preflight --fix`.
    Fix,
    Recover,
    /// Applies any repair other than a fix or a recovery.
    Repair,
    /// Accepts the losses that have already happened.
    AcceptLoss,
    Start,
    /// Changes the settings or the log start offsets of topics on the running cluster.
    Limit,
    /// Sets a producer quota, which `lift_quota` removes.
    Quota,
    LiftQuota,
    /// Moves replicas between the log dirs of the running broker.
    Move,
    /// Moves the commits that are beyond a cut back to it.
    ResetGroups,
    /// Waits for Kafka. The text output does not list this as a step.
    Wait,
    /// Something that only the operator can do.
    Outside,
}

/// All that a step gives up or decides.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct StepCost {
    pub(crate) class: Class,
    /// What krescue may say about the loss of records.
    pub(crate) claim: LossClaim,
    /// Whether its plan alone would be confirmed by a typed phrase.
    pub(crate) needs_phrase: bool,
    /// Whether it removes something and keeps no backup of it.
    pub(crate) lacks_backup: bool,
    /// Whether it has class C only because it moves the only copy of a partition.
    pub(crate) is_sole_copy_move: bool,
    pub(crate) loss: LossAccount,
    /// The option that it takes for each damaged partition.
    pub(crate) decisions: Vec<(String, OnLoss)>,
    /// The files outside the partitions that it deletes.
    pub(crate) deleted_files: BTreeSet<PathBuf>,
    /// The number of oldest segments that it deletes from each partition dir which loses valid records.
    pub(crate) deleted_segments: BTreeMap<PathBuf, usize>,
    pub(crate) limits: Vec<PendingLimit>,
    /// The seconds of records that each topic keeps under its new size limit, as far as that is known.
    pub(crate) kept_seconds: BTreeMap<String, u64>,
    /// Where the partitions of the limited topics ended when their loss was counted.
    pub(crate) log_ends: BTreeMap<TopicPartition, CountedEnd>,
    /// The records written to each topic since the operator confirmed the cost. Only a later check of it fills this in.
    pub(crate) written_since_count: BTreeMap<String, u64>,
    pub(crate) quota: Option<QuotaRange>,
}

/// The log end offset that a count of records rests on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CountedEnd {
    pub(crate) offset: Offset,
    /// Whether it is from the files of a replica that may lack the newest records of the others.
    pub(crate) may_lag: bool,
}

/// The rate of a quota, and the rate to which it may be lowered, in bytes per second.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct QuotaRange {
    pub(crate) rate: u64,
    pub(crate) lowest: u64,
}

/// An optional tip, which is shown beside the steps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RouteHint {
    /// A topic keeps expired records, because Kafka deletes only whole segments.
    ShorterSegments(SegmentSaving),
    /// The volume of `dir` reserves enough for root to cover the startup.
    RootReserve { dir: PathBuf, bytes: u64 },
}

impl Outline {
    /// Checks whether the outline says more than the next step does: it has several steps, including a plan or a stop.
    pub(crate) fn has_several_steps(&self) -> bool {
        self.steps.len() > 1 && self.steps.iter().any(|step| step.task.is_plan() || step.task == OutlineTask::Stop)
    }

    /// Returns the steps that a list shows. A wait is only the progress of the step before it.
    pub(crate) fn listed_steps(&self) -> impl Iterator<Item = &OutlineStep> + Clone {
        self.steps.iter().filter(|step| step.task != OutlineTask::Wait)
    }

    pub(crate) fn has_task(&self, task: OutlineTask) -> bool {
        self.steps.iter().any(|step| step.task == task)
    }

    pub(crate) fn highest_class(&self) -> Class {
        self.costs().map(|cost| cost.class).max().unwrap_or(Class::A)
    }

    pub(crate) fn worst_claim(&self) -> LossClaim {
        LossClaim::worst(self.costs().map(|cost| &cost.claim))
    }

    pub(crate) fn costs(&self) -> impl Iterator<Item = &StepCost> + Clone {
        self.steps.iter().map(|step| &step.cost)
    }

    pub(crate) fn limits(&self) -> impl Iterator<Item = &PendingLimit> + Clone {
        self.costs().flat_map(|cost| &cost.limits)
    }

    /// Returns the records that the cluster may lose, each range once.
    pub(crate) fn loss(&self) -> LossAccount {
        let mut total = LossAccount::default();
        for cost in self.costs() {
            // A cleanup and a limit both delete the oldest records, so the later one can include the earlier one.
            let deleted = cost.loss.deleted_by_plan().filter(|entry| entry.last_offset.is_some());
            let deleted: BTreeMap<&str, &LossEntry> = deleted.map(|entry| (entry.partition.as_str(), entry)).collect();
            total.entries.retain(|earlier| {
                let is_included =
                    deleted.get(earlier.partition.as_str()).is_some_and(|later| covers_range(later, earlier));
                earlier.cause != LossCause::Plan || !is_included
            });
            total.merge(cost.data_losses().cloned());
            total.unchecked.extend(&cost.loss.unchecked);
        }
        total
    }

    pub(crate) fn topics_losing_records(&self) -> BTreeSet<String> {
        let cleanups = self.steps.iter().filter(|step| step.task == OutlineTask::Cleanup);
        let deleted = cleanups.flat_map(|step| step.cost.loss.deleted_by_plan());
        let limited = self.limits().filter(|limit| limit.deletes_records());
        deleted.map(topic_of).chain(limited.map(|limit| limit.topic.clone())).collect()
    }

    pub(crate) fn steps_after_start(&self) -> impl Iterator<Item = &OutlineStep> {
        self.steps.iter().skip_while(|step| step.task != OutlineTask::Start).skip(1)
    }

    /// Returns the expected seconds until the broker serves, if the route starts it.
    pub(crate) fn seconds_until_start(&self) -> Option<u64> {
        let start = self.steps.iter().position(|step| step.task == OutlineTask::Start)?;
        // Kafka acts on a limit while the later steps run.
        let awaited = self.steps.iter().take(start + 1).filter(|step| step.task != OutlineTask::Limit);
        Some(awaited.map(|step| step.seconds).sum())
    }
}

impl OutlineStep {
    pub(crate) fn new(task: OutlineTask, title: String) -> Self {
        let cost = StepCost::default();
        Self { task, code: None, title, effect: String::new(), seconds: 0, cost, details: Vec::new() }
    }

    /// Returns the topics of a limit whose loss could not be counted. No confirmation of a route covers those.
    pub(crate) fn uncounted_topics(&self) -> impl Iterator<Item = String> {
        let is_limit = self.task == OutlineTask::Limit;
        self.cost.data_losses().filter(move |entry| is_limit && entry.count.value().is_none()).map(topic_of)
    }
}

impl OutlineTask {
    /// Returns the kind of a step that needs no plan.
    pub(crate) fn of_manual(step: &NextStep) -> Self {
        match &step.kind {
            kind if kind.is_stop() => Self::Stop,
            kind if kind.awaits_space() => Self::Wait,
            StepKind::Plan(_) if step.has_code(NextStep::BEYOND_CUT) => Self::ResetGroups,
            StepKind::ResetAfterStart(_) => Self::ResetGroups,
            StepKind::Restart { .. } => Self::Stop,
            StepKind::Start(_) | StepKind::StartWithoutConsumers { .. } => Self::Start,
            // The outline has a limit after the start, which replaces stopping the producers. So only `then` counts.
            StepKind::StopProducers { then, .. } => Self::of_manual(then),
            StepKind::ScanForRepair | StepKind::CheckBatches => Self::Check,
            StepKind::FollowStartup | StepKind::HandleReplicas(ReplicaTask::WatchLag { .. }) => Self::Wait,
            _ => Self::Outside,
        }
    }

    pub(crate) fn is_plan(self) -> bool {
        !matches!(self, Self::Stop | Self::Check | Self::Start | Self::Wait | Self::Outside)
    }
}

impl Default for StepCost {
    fn default() -> Self {
        Self {
            class: Class::A,
            claim: LossClaim::NoLoss,
            needs_phrase: false,
            lacks_backup: false,
            is_sole_copy_move: false,
            loss: LossAccount::default(),
            decisions: Vec::new(),
            deleted_files: BTreeSet::new(),
            deleted_segments: BTreeMap::new(),
            limits: Vec::new(),
            kept_seconds: BTreeMap::new(),
            log_ends: BTreeMap::new(),
            written_since_count: BTreeMap::new(),
            quota: None,
        }
    }
}

impl StepCost {
    /// Returns the cost of `limits`, without the records that they delete at once.
    pub(crate) fn of_limits(limits: Vec<PendingLimit>) -> Self {
        let class = if limits.iter().any(PendingLimit::deletes_records) { Class::C } else { Class::B };
        Self { class, claim: LossClaim::Risk(class), needs_phrase: true, limits, ..Self::default() }
    }

    /// Returns the entries by which the cluster may lose records.
    pub(crate) fn data_losses(&self) -> impl Iterator<Item = &LossEntry> + Clone {
        self.loss.entries.iter().filter(|entry| entry.is_data_loss())
    }
}

/// Returns the topic of an entry, or the name of its dir if that is no partition.
pub(crate) fn topic_of(entry: &LossEntry) -> String {
    if let Some(whole_topic) = entry.partition.strip_suffix("-*") {
        return whole_topic.to_owned();
    }
    entry.topic_partition().map_or_else(|| entry.partition.clone(), |partition| partition.topic)
}

/// Checks whether the range of `outer` includes that of `entry`. An unknown offset includes every other.
pub(crate) fn covers_range(outer: &LossEntry, entry: &LossEntry) -> bool {
    let begins_in = outer.first_offset.is_none_or(|first| entry.first_offset >= Some(first));
    let ends_in = outer.last_offset.is_none_or(|last| entry.last_offset.is_some_and(|own| own <= last));
    outer.partition == entry.partition && begins_in && ends_in
}
