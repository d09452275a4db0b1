//! An operator who confirms a route whenever its `Consent` asks, and a ledger of the numbers that were confirmed.
//!
//! A record is 1 KiB of a partition's writes.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::actions::{Action, LimitChange};
use super::cluster::{Cluster, Partition, ReplicaId};
use super::log::{KIB, Log};
use super::view::{partition, topic_name, topic_of};
use crate::plan::loss::{LossAccount, LossCause, LossEntry, RecordState};
use crate::plan::{Class, PendingLimit};
use crate::route::outline::{self, Outline, OutlineStep, OutlineTask, StepCost};
use crate::route::run::Consent;
use crate::terms::Offset;

#[derive(Default)]
pub(super) struct Confirmations {
    /// The steps on the screen that may delete records.
    shown: Vec<OutlineStep>,
    /// The bytes that each topic had got when they were counted.
    shown_ends: Vec<f64>,
    consent: Option<Consent>,
    confirmed_ends: Vec<f64>,
    /// The sum of the confirmed bytes of each topic.
    confirmed: BTreeMap<usize, f64>,
    /// The bytes that each topic had got when its first limit was confirmed.
    limited_at: BTreeMap<usize, f64>,
}

impl Confirmations {
    pub(super) fn show(&mut self, cluster: &Cluster, broker: usize, actions: &[Action]) {
        self.shown = actions.iter().filter_map(|action| step(cluster, broker, action)).collect();
        self.shown_ends = ends(cluster);
    }

    /// Counts the loss of `action` again, and confirms until the consent allows it.
    pub(super) fn approve(&mut self, cluster: &Cluster, broker: usize, action: &Action) {
        let Some(mut step) = step(cluster, broker, action) else { return };
        for is_outdated in [false, true] {
            let written =
                ends(cluster).into_iter().zip(&self.confirmed_ends).map(|(now, then)| ((now - then) / KIB) as u64);
            let written = written.enumerate().map(|(topic, records)| (topic_name(topic), records));
            step.cost.written_since_count = written.filter(|_| !step.cost.limits.is_empty()).collect();
            if self.consent.as_ref().is_some_and(|consent| consent.excess_of_plan(&step, &step.cost).is_none()) {
                break;
            }
            if is_outdated {
                self.show(cluster, broker, std::slice::from_ref(action));
            }
            self.confirm();
        }
        self.consent.as_mut().unwrap().note_applied(step.task, &step.cost);
    }

    fn confirm(&mut self) {
        let outline = Outline { steps: self.shown.clone(), ..Outline::default() };
        for entry in outline.loss().entries {
            let bytes = entry.count.value().unwrap_or(0) as f64 * KIB;
            *self.confirmed.entry(topic_of(&outline::topic_of(&entry))).or_default() += bytes;
        }
        for step in outline.steps.iter().filter(|step| step.uncounted_topics().next().is_none()) {
            for topic in step.cost.limits.iter().map(|limit| topic_of(&limit.topic)) {
                self.limited_at.entry(topic).or_insert(self.shown_ends[topic]);
            }
        }
        self.confirmed_ends.clone_from(&self.shown_ends);
        self.consent = Some(Consent::new(Arc::new(outline)));
    }

    /// Returns the confirmed bytes of `topic`, plus what was written since its limit was confirmed.
    pub(super) fn allowed_loss(&self, cluster: &Cluster, topic: usize) -> f64 {
        let written = self.limited_at.get(&topic).map_or(0.0, |then| ends(cluster)[topic] - then);
        self.confirmed.get(&topic).unwrap_or(&0.0) + written
    }
}

pub(super) fn can_be_counted(cluster: &Cluster, broker: usize, action: &Action) -> bool {
    step(cluster, broker, action).is_none_or(|step| step.uncounted_topics().next().is_none())
}

fn ends(cluster: &Cluster) -> Vec<f64> {
    let mut ends = vec![0.0; cluster.topics.len()];
    for partition in &cluster.partitions {
        ends[partition.id.topic] += partition.original.end();
    }
    ends
}

/// Returns an action that may delete records, with the loss that the host of `broker` can count now.
fn step(cluster: &Cluster, broker: usize, action: &Action) -> Option<OutlineStep> {
    let own = |id: ReplicaId| {
        cluster.brokers[broker].replicas.iter().find(|replica| replica.id == id).map(|replica| &replica.log)
    };
    let find = |id: ReplicaId| cluster.partitions.iter().find(|partition| partition.id == id).unwrap();
    let mut entries = Vec::new();
    let mut limits = Vec::new();
    match action {
        Action::Cleanup { segments, .. } => {
            for oldest in segments {
                let mut log = own(oldest.replica).unwrap().clone();
                let start = log.start();
                log.delete(oldest.count);
                entries.extend(entry(find(oldest.replica), start, log.start()));
            }
        }
        Action::DeleteRecords(cuts) => {
            entries.extend(cuts.iter().filter_map(|(id, position)| entry(find(*id), find(*id).start, *position)));
        }
        Action::SetLimits(changes) => {
            // Only the capacity advice limits the time, and that is no run.
            for LimitChange { topic, bytes, .. } in changes {
                let set = vec![("retention.bytes".to_owned(), (*bytes)?.to_string())];
                limits.push(PendingLimit { topic: topic_name(*topic), set, is_proposed: true });
                for of_topic in cluster.partitions.iter().filter(|partition| partition.id.topic == *topic) {
                    let leader = of_topic.leader.map(|leader| &cluster.replica(leader).log);
                    entries.extend(beyond_limit(of_topic, leader.or(own(of_topic.id)), (*bytes)?));
                }
            }
        }
        _ => return None,
    }
    let task = if matches!(action, Action::Cleanup { .. }) { OutlineTask::Cleanup } else { OutlineTask::Limit };
    let loss = LossAccount { entries, ..LossAccount::default() };
    let cost = StepCost { class: Class::C, loss, limits, ..StepCost::default() };
    Some(OutlineStep { cost, ..OutlineStep::new(task, String::new()) })
}

fn beyond_limit(of: &Partition, log: Option<&Log>, limit: f64) -> Option<LossEntry> {
    match log {
        Some(log) => entry(of, log.start(), log.end() - limit),
        None => Some(LossEntry::new(&partition(of.id).to_string(), (None, None), LossCause::Plan, RecordState::Valid)),
    }
}

/// Returns the unexpired records between two positions.
fn entry(of: &Partition, from: f64, to: f64) -> Option<LossEntry> {
    let [first, end] =
        [(from.max(of.original.start()) / KIB).floor(), (to / KIB).ceil()].map(|offset| Offset(offset as i64));
    let range = (Some(first), Some(end));
    (first < end).then(|| LossEntry::new(&partition(of.id).to_string(), range, LossCause::Plan, RecordState::Valid))
}
