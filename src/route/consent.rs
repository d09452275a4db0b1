//! What the operator has agreed to by confirming a route.
//!
//! Each step is planned again when its turn has come, and its real plan may differ from the one that was shown. It runs
//! only if it gives up nothing beyond the outline.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use crate::check::outline::{Outline, OutlineStep, StepCost, Task, covers, topic_of};
use crate::plan::loss::{Cause, LossEntry, RecordState};
use crate::plan::{Class, PendingLimit};

/// A confirmed outline, and what is left of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Consent {
    shown: Arc<Outline>,
    /// The records that cleanups may still delete from each topic.
    records: BTreeMap<String, u64>,
    /// The segments that the shown cleanups delete, as far as no cleanup has touched their partition since.
    segments: BTreeMap<PathBuf, usize>,
    /// The shown limits that have not been set yet.
    limits: Vec<PendingLimit>,
}

/// What a step would do beyond the outline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Excess {
    /// It deletes more records of this topic.
    Records(String),
    /// This partition loses other records.
    Range(String),
    /// This consumer group would notice the loss.
    Group(String),
    /// It takes a decision about this damaged partition.
    Decision(String),
    File(PathBuf),
    /// It sets a lower limit for this topic.
    Limit(String),
    /// It keeps no backup, although the shown step did.
    Backup,
    /// It is of another kind, or has a higher risk.
    Step,
}

impl Consent {
    pub(crate) fn new(shown: Arc<Outline>) -> Self {
        let (mut records, mut segments) = (BTreeMap::new(), BTreeMap::new());
        for step in shown.steps.iter().filter(|step| step.task == Task::Cleanup) {
            for (topic, count) in deleted_records(&step.cost) {
                *records.entry(topic).or_default() += count.unwrap_or(0);
            }
            segments.extend(step.cost.segments.clone());
        }
        Self { limits: shown.limits().cloned().collect(), shown, records, segments }
    }

    pub(crate) fn shown(&self) -> &Outline {
        &self.shown
    }

    /// Checks whether the outline had a step like `step`.
    pub(crate) fn has_shown(&self, step: &OutlineStep) -> bool {
        let is_told_by_code = matches!(step.task, Task::Repair | Task::Outside);
        self.shown.steps.iter().any(|shown| shown.task == step.task && (!is_told_by_code || shown.code == step.code))
    }

    /// Checks whether the outline had a cleanup, and left nothing for the operator to do in its place.
    pub(crate) fn keeps_unknown_files(&self) -> bool {
        self.shown.has(Task::Cleanup) && !self.shown.has(Task::Outside)
    }

    /// Returns what `step` would do beyond the outline if its plan has this `cost`.
    pub(crate) fn excess(&self, step: &OutlineStep, cost: &StepCost) -> Option<Excess> {
        if !self.has_shown(step) && !self.is_routine(step.task) {
            return Some(Excess::Step);
        }
        let found = match step.task {
            Task::Limit if !cost.limits.is_empty() => self.lower_limit(&cost.limits),
            Task::Cleanup => self.more_records(cost).or_else(|| self.other_group(cost)),
            _ => self.other_range(cost),
        };
        found.or_else(|| self.other_choice(cost)).or_else(|| self.higher_risk(step.task, cost))
    }

    /// Notes that a step with this `cost` was applied.
    pub(crate) fn spend(&mut self, task: Task, cost: &StepCost) {
        if task == Task::Cleanup {
            for (topic, count) in deleted_records(cost) {
                self.records.entry(topic).and_modify(|left| *left = left.saturating_sub(count.unwrap_or(u64::MAX)));
            }
        }
        self.segments.retain(|dir, _| !cost.segments.contains_key(dir));
        self.limits.retain(|shown| cost.limits.iter().all(|set| set.topic != shown.topic));
    }

    /// Returns the segments that were shown. A cleanup that has grown since can be held to them.
    pub(crate) fn segments(&self) -> &BTreeMap<PathBuf, usize> {
        &self.segments
    }

    /// Returns the shown limits for the topics of `wanted`, as far as they have not been set.
    pub(crate) fn limits_for(&self, wanted: &[PendingLimit]) -> Vec<PendingLimit> {
        self.limits.iter().filter(|shown| wanted.iter().any(|it| it.topic == shown.topic)).cloned().collect()
    }

    /// Checks whether a step needs no mention, because it is a usual part of such a route and loses nothing by itself.
    fn is_routine(&self, task: Task) -> bool {
        match task {
            Task::Fix | Task::Recover | Task::Cleanup => self.shown.has(Task::Start) || self.shown.has(Task::Stop),
            Task::Quota | Task::LiftQuota | Task::Move => may_slow_producers(&self.shown),
            _ => false,
        }
    }

    fn lower_limit(&self, limits: &[PendingLimit]) -> Option<Excess> {
        let is_shown = |limit: &&PendingLimit| self.shown.limits().any(|shown| limit.keeps_as_much_as(shown));
        limits.iter().find(|limit| !is_shown(limit)).map(|limit| Excess::Limit(limit.topic.clone()))
    }

    fn more_records(&self, cost: &StepCost) -> Option<Excess> {
        let mut topics = deleted_records(cost).into_iter();
        let exceeds = |topic: &String, count: Option<u64>| match count {
            Some(count) => count > self.records.get(topic).copied().unwrap_or(0),
            // The records were not counted, so only the same segments are known to be no more.
            None => cost.segments.iter().any(|(dir, count)| self.segments.get(dir) < Some(count)),
        };
        topics.find(|(topic, count)| exceeds(topic, *count)).map(|(topic, _)| Excess::Records(topic))
    }

    fn other_group(&self, cost: &StepCost) -> Option<Excess> {
        let shown = || self.shown.costs().flat_map(StepCost::lost);
        // The outline has said that it does not know all groups.
        if shown().any(|entry| !entry.groups_complete) {
            return None;
        }
        let known: BTreeSet<&str> = shown().flat_map(|entry| &entry.groups).map(|it| it.group.as_str()).collect();
        let other = cost.lost().flat_map(|entry| &entry.groups).find(|it| !known.contains(it.group.as_str()))?;
        Some(Excess::Group(other.group.clone()))
    }

    fn other_range(&self, cost: &StepCost) -> Option<Excess> {
        // Kafka never acknowledged a half-written batch.
        let mut lost = cost.lost().filter(|entry| entry.state != RecordState::Incomplete && !entry.accepted);
        let is_shown = |entry: &LossEntry| self.shown.costs().flat_map(StepCost::lost).any(|it| covers(it, entry));
        lost.find(|entry| !is_shown(entry)).map(|entry| Excess::Range(entry.partition.clone()))
    }

    fn other_choice(&self, cost: &StepCost) -> Option<Excess> {
        let shown = self.shown.costs();
        if let Some((name, _)) = cost.decisions.iter().find(|it| !shown.clone().any(|by| by.decisions.contains(it))) {
            return Some(Excess::Decision(name.clone()));
        }
        cost.files.iter().find(|file| !shown.clone().any(|by| by.files.contains(*file))).cloned().map(Excess::File)
    }

    fn higher_risk(&self, task: Task, cost: &StepCost) -> Option<Excess> {
        if cost.needs_phrase && cost.class > self.shown.class() && task != Task::LiftQuota {
            return Some(Excess::Step);
        }
        let mut alike = self.shown.steps.iter().filter(|shown| shown.task == task);
        let loses_for_good = cost.lacks_backup && cost.class == Class::C && task != Task::AcceptLoss;
        (loses_for_good && !alike.any(|shown| shown.cost.lacks_backup)).then_some(Excess::Backup)
    }
}

/// Checks whether a run of `outline` may set a quota that it does not list. Only the running broker shows the need.
pub(crate) fn may_slow_producers(outline: &Outline) -> bool {
    [Task::Cleanup, Task::Limit, Task::Quota, Task::Move].into_iter().any(|task| outline.has(task))
}

/// Returns the records that a plan deletes from each topic. The number is `None` if they were not counted.
fn deleted_records(cost: &StepCost) -> BTreeMap<String, Option<u64>> {
    let mut topics = BTreeMap::new();
    for entry in cost.lost().filter(|entry| entry.cause == Cause::Plan) {
        let sum: &mut Option<u64> = topics.entry(topic_of(entry)).or_insert(Some(0));
        *sum = sum.zip(entry.count.number()).map(|(sum, more)| sum.saturating_add(more));
    }
    topics
}
