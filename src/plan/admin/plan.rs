//! The plan that answers a request to the running cluster.
//!
//! krescue changes no file for such a plan; it sends requests to a broker. The plan is shown, hashed, confirmed and
//! audited like an offline plan. Its hash is the SHA-256 of the JSON of its [`AdminPlanKind`], so that JSON is fixed.
//!
//! A plan has one or more *parts*, each a change to one topic, partition or quota. Or it has one *task*, such as an
//! election, which has no undo. Its *loss account* lists the records that it deletes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize, Serializer};

use super::change::kafka_delete_command;
use super::{AdminAction, AdminChange, AdminRequest, AdminTask, QuotaChange, Retained};
use crate::plan::loss::LossAccount;
use crate::plan::{Class, sha256};
use crate::terms::{Offset, TopicPartition};

/// A plan for the running cluster, with its loss account. It has one confirmation and one undo.
#[derive(Debug, Clone)]
pub(crate) struct AdminPlan {
    pub(crate) hash: String,
    pub(crate) kind: AdminPlanKind,
    pub(crate) loss: LossAccount,
    /// What each topic keeps whose limits change. It depends on the moment, so the hash does not cover it.
    pub(crate) retained: Vec<Retained>,
    /// The commands without which Strimzi's Topic Operator may revert the change. The hash does not cover them either.
    pub(crate) operator_commands: Vec<String>,
}

/// What a plan does. Its hash covers all of this.
#[derive(Debug, Clone)]
pub(crate) enum AdminPlanKind {
    Single(Box<AdminChange>),
    /// Changes a client id's quota, and the levels that would override it.
    Quota {
        change: Box<AdminChange>,
        levels: Vec<QuotaChange>,
    },
    /// Changes or restores the config of several topics.
    Topics {
        parts: Vec<AdminChange>,
        /// The topics of a restore that have nothing to restore.
        skipped: Vec<String>,
    },
    /// Deletes records from a topic, or from several partitions.
    Deletions {
        parts: Vec<AdminChange>,
        /// The partitions that have no leader.
        skipped: Vec<String>,
    },
    Task(Box<AdminTask>),
}

impl From<AdminChange> for AdminPlan {
    /// Returns the plan of one change, with the losses that the change shows by itself.
    fn from(change: AdminChange) -> Self {
        let loss = LossAccount::of_admin_change(&change);
        Self::of_change(change, loss)
    }
}

impl AdminPlan {
    pub(crate) fn new(kind: AdminPlanKind, loss: LossAccount) -> Self {
        // The plan holds only strings and numbers, so serialization cannot fail.
        let hash = sha256(&serde_json::to_vec(&kind).unwrap_or_default());
        Self { hash, kind, loss, retained: Vec::new(), operator_commands: Vec::new() }
    }

    pub(crate) fn of_change(change: AdminChange, loss: LossAccount) -> Self {
        Self::new(AdminPlanKind::Single(Box::new(change)), loss)
    }

    pub(crate) fn of_task(task: AdminTask, loss: LossAccount) -> Self {
        Self::new(AdminPlanKind::Task(Box::new(task)), loss)
    }

    pub(crate) fn single_change(&self) -> Option<&AdminChange> {
        match &self.kind {
            AdminPlanKind::Single(change) => Some(change),
            _ => None,
        }
    }

    pub(crate) fn task(&self) -> Option<&AdminTask> {
        match &self.kind {
            AdminPlanKind::Task(task) => Some(task),
            _ => None,
        }
    }

    /// Checks whether the plan is for several topics, partitions or quota levels.
    pub(crate) fn is_combined(&self) -> bool {
        !matches!(self.kind, AdminPlanKind::Single(_) | AdminPlanKind::Task(_))
    }

    /// Returns the changes that the plan consists of. A task has none.
    pub(crate) fn parts(&self) -> &[AdminChange] {
        match &self.kind {
            AdminPlanKind::Single(change) | AdminPlanKind::Quota { change, .. } => std::slice::from_ref(&**change),
            AdminPlanKind::Topics { parts, .. } | AdminPlanKind::Deletions { parts, .. } => parts,
            AdminPlanKind::Task(_) => &[],
        }
    }

    /// Works like [`Self::parts`], but one deletion of records stands for all of its topic.
    pub(crate) fn part_of_each_topic(&self) -> Vec<&AdminChange> {
        let mut parts = Vec::from_iter(self.parts());
        parts.dedup_by(|a, b| matches!(a.act, AdminAction::DeleteRecords { .. }) && a.topic() == b.topic());
        parts
    }

    /// Returns the changes of other quota levels (such as the default for users) that would override the plan's quota.
    pub(crate) fn quota_levels(&self) -> &[QuotaChange] {
        match &self.kind {
            AdminPlanKind::Quota { levels, .. } => levels,
            _ => &[],
        }
    }

    /// Returns the requested topics or partitions that the plan leaves out.
    pub(crate) fn skipped(&self) -> &[String] {
        match &self.kind {
            AdminPlanKind::Topics { skipped, .. } | AdminPlanKind::Deletions { skipped, .. } => skipped,
            _ => &[],
        }
    }

    /// Returns the first offset that is kept in each partition that loses records.
    pub(crate) fn cuts(&self) -> BTreeMap<TopicPartition, Offset> {
        let cuts = self.parts().iter().filter_map(|part| match &part.act {
            AdminAction::DeleteRecords { partition, before, .. } if !part.changes_nothing() => {
                Some((partition.clone(), *before))
            }
            _ => None,
        });
        cuts.collect()
    }

    pub(crate) fn class(&self) -> Class {
        match self.task() {
            Some(task) => task.class,
            None => self.parts().iter().map(AdminChange::class).max().unwrap_or(Class::A),
        }
    }

    pub(crate) fn cluster_id(&self) -> Option<&str> {
        match self.task() {
            Some(task) => task.cluster_id.as_deref(),
            None => self.parts().first()?.cluster_id.as_deref(),
        }
    }

    /// Returns the notes about the whole plan. Those about one of several topics or partitions are in its part.
    pub(crate) fn notes(&self) -> &[String] {
        match &self.kind {
            AdminPlanKind::Single(change) | AdminPlanKind::Quota { change, .. } => &change.notes,
            AdminPlanKind::Topics { .. } | AdminPlanKind::Deletions { .. } => &[],
            AdminPlanKind::Task(task) => &task.notes,
        }
    }

    /// Checks whether the cluster already is as the plan would leave it.
    pub(crate) fn changes_nothing(&self) -> bool {
        match self.task() {
            Some(task) => task.changes_nothing(),
            None => self.quota_levels().is_empty() && self.parts().iter().all(AdminChange::changes_nothing),
        }
    }

    /// Returns the equivalent commands for Kafka's own tools. `options` are the connection options.
    pub(crate) fn kafka_command(&self, options: &str) -> String {
        match &self.kind {
            AdminPlanKind::Task(task) => task.kafka_command(options),
            AdminPlanKind::Deletions { .. } => kafka_delete_command(options, &self.cuts()),
            AdminPlanKind::Single(_) | AdminPlanKind::Quota { .. } | AdminPlanKind::Topics { .. } => {
                let parts = self.parts().iter().map(|part| part.kafka_command(options));
                let levels =
                    self.quota_levels().iter().map(|quota| quota.level.kafka_command(options, quota.bytes_per_s));
                parts.chain(levels).collect::<Vec<_>>().join(" && ")
            }
        }
    }
}

/// The folder of the state dir that stores a plan: one has the single changes, and one the tasks. Combined plans have a
/// third folder, which is always searched first, so either value finds them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AdminFolder {
    Changes,
    Tasks,
}

impl AdminFolder {
    pub(crate) fn of_request(request: &AdminRequest) -> Self {
        if request.is_task() { Self::Tasks } else { Self::Changes }
    }

    pub(crate) fn of_plan(plan: &AdminPlan) -> Self {
        if plan.single_change().is_some() { Self::Changes } else { Self::Tasks }
    }
}

/// The JSON of a plan for several topics, partitions or quota levels. Its first part shows which of these it is.
#[derive(Serialize, Deserialize)]
pub(crate) struct CombinedJson {
    parts: Vec<AdminChange>,
    quotas: Vec<QuotaChange>,
    skipped: Vec<String>,
}

impl Serialize for AdminPlanKind {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Single(change) => Serialize::serialize(change, serializer),
            Self::Task(task) => task.serialize(serializer),
            Self::Quota { change, levels } => {
                let parts = vec![AdminChange::clone(change)];
                CombinedJson { parts, quotas: levels.clone(), skipped: Vec::new() }.serialize(serializer)
            }
            Self::Topics { parts, skipped } | Self::Deletions { parts, skipped } => {
                CombinedJson { parts: parts.clone(), quotas: Vec::new(), skipped: skipped.clone() }
                    .serialize(serializer)
            }
        }
    }
}

impl From<CombinedJson> for AdminPlanKind {
    fn from(CombinedJson { parts, quotas, skipped }: CombinedJson) -> Self {
        match parts.first() {
            Some(change @ AdminChange { act: AdminAction::ProducerQuota { .. }, .. }) => {
                Self::Quota { change: Box::new(change.clone()), levels: quotas }
            }
            Some(AdminChange { act: AdminAction::DeleteRecords { .. }, .. }) => Self::Deletions { parts, skipped },
            _ => Self::Topics { parts, skipped },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{AdminLoss, AdminTaskAction, QuotaLimit};

    fn quota(before: Option<u64>, restores: Option<String>) -> AdminPlan {
        let act = AdminAction::ProducerQuota { client_id: None, bytes_per_s: Some(5), before };
        AdminPlan::from(AdminChange { restores, loss: AdminLoss::default(), ..AdminChange::lossless(None, act) })
    }

    fn keep_quota(plans: Vec<String>) -> AdminPlan {
        let plan = AdminTask {
            cluster_id: None,
            request: AdminRequest::KeepQuota(None),
            action: AdminTaskAction::Keep { plans, settings: Vec::new() },
            class: Class::A,
            notes: Vec::new(),
        };
        AdminPlan::of_task(plan, LossAccount::default())
    }

    #[test]
    fn a_request_is_met_only_by_its_own_plan() {
        let plans = [quota(None, None), keep_quota(Vec::new())];
        let met = |request: AdminRequest| plans.each_ref().map(|plan| request.is_met_by(plan));
        assert_eq!(met(AdminRequest::Quota { client_id: None, cap: QuotaLimit::Rate(5) }), [true, false]);
        assert_eq!(met(AdminRequest::KeepQuota(None)), [false, true]);
        assert_eq!(met(AdminRequest::KeepQuota(Some("other".to_owned()))), [false, false]);
    }

    #[test]
    fn a_plan_for_the_current_state_changes_nothing_unless_it_is_a_restore() {
        assert!(quota(Some(5), None).changes_nothing());
        assert!(!quota(Some(6), None).changes_nothing());
        assert!(!quota(Some(5), Some("hash".to_owned())).changes_nothing());
        assert!(keep_quota(Vec::new()).changes_nothing());
        assert!(!keep_quota(vec!["hash".to_owned()]).changes_nothing());
    }

    #[test]
    fn a_combined_plan_keeps_its_json_and_its_kind() {
        let change = quota(None, None).parts()[0].clone();
        let json = format!(r#"{{"parts":[{}],"quotas":[],"skipped":[]}}"#, serde_json::to_string(&change).unwrap());
        let kind = AdminPlanKind::from(serde_json::from_str::<CombinedJson>(&json).unwrap());
        assert!(matches!(kind, AdminPlanKind::Quota { .. }));
        assert_eq!(AdminPlan::new(kind, LossAccount::default()).hash, sha256(json.as_bytes()));
        assert_eq!(AdminPlan::from(change.clone()).hash, change.hash());
    }
}
