//! What the operator has agreed to by confirming a route.
//!
//! Each step is planned again when its turn has come, and its real plan may differ from the one that was shown. It runs
//! only if it gives up nothing beyond the outline. Cleanups and limits together delete no more records of a topic than
//! were shown, apart from what producers have written since.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use crate::check::outline::{CountedEnd, Outline, OutlineStep, StepCost, Task, covers, topic_of};
use crate::plan::loss::{Cause, LossEntry, RecordState};
use crate::plan::{Class, PendingLimit};
use crate::terms::{Offset, TopicPartition};

/// A confirmed outline, and what is left of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Consent {
    shown: Arc<Outline>,
    /// The records that the shown steps delete, and those that the applied ones have deleted.
    confirmed: Deleted,
    spent: Deleted,
    /// The segments that the shown cleanups delete, as far as no cleanup has touched their partition since.
    segments: BTreeMap<PathBuf, usize>,
    /// The shown limits that have not been set yet.
    limits: Vec<PendingLimit>,
}

/// The oldest records that several steps delete. A limit can include those of a cleanup, and they count once.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
struct Deleted {
    by_topic: BTreeMap<String, u64>,
    /// The first and the last offset in each partition.
    ranges: BTreeMap<String, (Offset, Offset)>,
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
    /// It limits this topic, and what that deletes was not counted for the confirmation or cannot be counted now.
    NotCounted(String),
    /// It slows the producers more than was shown.
    Quota,
    /// It keeps no backup, although the shown step did.
    Backup,
    /// It is of another kind, or has a higher risk.
    Step,
}

impl Consent {
    pub(crate) fn new(shown: Arc<Outline>) -> Self {
        let mut confirmed = Deleted::default();
        let mut segments = BTreeMap::new();
        for step in &shown.steps {
            confirmed.add(step.task, &step.cost);
            if step.task == Task::Cleanup {
                segments.extend(step.cost.segments.clone());
            }
        }
        Self { limits: shown.limits().cloned().collect(), shown, confirmed, spent: Deleted::default(), segments }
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

    /// Returns why the confirmation does not include `step`, however few records its plan will delete.
    pub(crate) fn unconfirmed(&self, step: &OutlineStep) -> Option<Excess> {
        if !self.has_shown(step) && !self.is_routine(step.task) {
            return Some(Excess::Step);
        }
        let lowest = self.shown.costs().filter_map(|cost| cost.quota).map(|quota| quota.lowest).min();
        if step.cost.quota.zip(lowest).is_some_and(|(quota, lowest)| quota.rate < lowest) {
            return Some(Excess::Quota);
        }
        let mut uncounted = self.shown.steps.iter().flat_map(OutlineStep::uncounted);
        let is_limited = |topic: &String| step.cost.limits.iter().any(|limit| limit.topic == *topic);
        if let Some(topic) = uncounted.find(is_limited).or_else(|| step.uncounted().next()) {
            return Some(Excess::NotCounted(topic));
        }
        self.lower_limit(&self.limits_to_set(&step.cost.limits))
    }

    /// Returns what `step` would do beyond the outline if its plan has this `cost`.
    pub(crate) fn excess(&self, step: &OutlineStep, cost: &StepCost) -> Option<Excess> {
        let found = self.unconfirmed(step).or_else(|| match step.task {
            // Kafka keeps deleting by a limit, so it can overtake any group.
            Task::Limit if !cost.limits.is_empty() => {
                self.lower_limit(&cost.limits).or_else(|| self.more_records(step.task, cost))
            }
            Task::Limit | Task::Cleanup => self.more_records(step.task, cost).or_else(|| self.other_group(cost)),
            _ => self.other_range(cost),
        });
        found.or_else(|| self.other_choice(cost)).or_else(|| self.higher_risk(step.task, cost))
    }

    /// Notes that a step with this `cost` was applied.
    pub(crate) fn spend(&mut self, task: Task, cost: &StepCost) {
        self.spent.add(task, cost);
        self.segments.retain(|dir, _| !cost.segments.contains_key(dir));
        self.limits.retain(|shown| cost.limits.iter().all(|set| set.topic != shown.topic));
    }

    /// Returns the segments that were shown. A cleanup that has grown since can be held to them.
    pub(crate) fn segments(&self) -> &BTreeMap<PathBuf, usize> {
        &self.segments
    }

    /// Returns where the partitions ended when the shown limits were counted.
    pub(crate) fn log_ends(&self) -> BTreeMap<TopicPartition, CountedEnd> {
        self.shown.costs().flat_map(|cost| cost.log_ends.clone()).collect()
    }

    /// Returns the limits that a run sets in place of the `wanted` ones. If those are lower by now, it sets the shown ones.
    pub(crate) fn limits_to_set(&self, wanted: &[PendingLimit]) -> Vec<PendingLimit> {
        let is_wanted = |shown: &&PendingLimit| wanted.iter().any(|limit| limit.topic == shown.topic);
        let shown: Vec<PendingLimit> = self.limits.iter().filter(is_wanted).cloned().collect();
        if self.lower_limit(wanted).is_some() && !shown.is_empty() { shown } else { wanted.to_vec() }
    }

    /// Checks whether a step needs no mention, because it is a usual part of such a route and loses nothing by itself.
    fn is_routine(&self, task: Task) -> bool {
        match task {
            Task::Fix | Task::Recover | Task::Cleanup => self.shown.has(Task::Start) || self.shown.has(Task::Stop),
            Task::Move => [Task::Cleanup, Task::Limit, Task::Quota].into_iter().any(|task| self.shown.has(task)),
            Task::LiftQuota => true,
            _ => false,
        }
    }

    fn lower_limit(&self, limits: &[PendingLimit]) -> Option<Excess> {
        let is_shown = |limit: &&PendingLimit| self.shown.limits().any(|shown| limit.keeps_as_much_as(shown));
        limits.iter().find(|limit| !is_shown(limit)).map(|limit| Excess::Limit(limit.topic.clone()))
    }

    fn more_records(&self, task: Task, cost: &StepCost) -> Option<Excess> {
        let mut total = self.spent.clone();
        total.add(task, cost);
        for entry in cost.lost().filter(|entry| entry.cause == Cause::Plan) {
            let topic = topic_of(entry);
            let count = |by_topic: &BTreeMap<String, u64>| by_topic.get(&topic).copied().unwrap_or(0);
            let exceeds = match entry.count.number() {
                Some(_) => {
                    count(&total.by_topic) > count(&self.confirmed.by_topic).saturating_add(count(&cost.written))
                }
                None if task == Task::Limit => return Some(Excess::NotCounted(topic)),
                // The records were not counted, so only the same segments are known to be no more.
                None => cost.segments.iter().any(|(dir, count)| self.segments.get(dir) < Some(count)),
            };
            if exceeds {
                return Some(Excess::Records(topic));
            }
        }
        None
    }

    fn other_group(&self, cost: &StepCost) -> Option<Excess> {
        let shown = || self.shown.costs().flat_map(StepCost::lost);
        // The outline has said that it does not know all groups.
        if shown().any(|entry| !entry.groups_complete) {
            return None;
        }
        let known: BTreeSet<&str> = shown().flat_map(|entry| &entry.groups).map(|known| known.group.as_str()).collect();
        let other = cost.lost().flat_map(|entry| &entry.groups).find(|other| !known.contains(other.group.as_str()))?;
        Some(Excess::Group(other.group.clone()))
    }

    fn other_range(&self, cost: &StepCost) -> Option<Excess> {
        // Kafka never acknowledged a half-written batch.
        let mut lost = cost.lost().filter(|entry| entry.state != RecordState::Incomplete && !entry.accepted);
        let is_shown =
            |entry: &LossEntry| self.shown.costs().flat_map(StepCost::lost).any(|shown| covers(shown, entry));
        lost.find(|entry| !is_shown(entry)).map(|entry| Excess::Range(entry.partition.clone()))
    }

    fn other_choice(&self, cost: &StepCost) -> Option<Excess> {
        let shown = self.shown.costs();
        if let Some((name, _)) =
            cost.decisions.iter().find(|decision| !shown.clone().any(|by| by.decisions.contains(decision)))
        {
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

impl Deleted {
    fn add(&mut self, task: Task, cost: &StepCost) {
        if !matches!(task, Task::Cleanup | Task::Limit) {
            return;
        }
        for entry in cost.lost().filter(|entry| entry.cause == Cause::Plan) {
            let Some(mut records) = entry.count.number() else { continue };
            if let Some((first, last)) = entry.first_offset.zip(entry.last_offset) {
                let earlier = self.ranges.get(&entry.partition).copied();
                let repeated = earlier.map_or(0, |(from, to)| (to.min(last).0 - from.max(first).0 + 1).max(0));
                records = records.min(u64::try_from(last.0 - first.0 + 1 - repeated).unwrap_or(0));
                let (from, to) = earlier.unwrap_or((first, last));
                self.ranges.insert(entry.partition.clone(), (from.min(first), to.max(last)));
            }
            let sum = self.by_topic.entry(topic_of(entry)).or_default();
            *sum = sum.saturating_add(records);
        }
    }
}
