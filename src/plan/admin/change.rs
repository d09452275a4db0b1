//! The one request and the one plan that the route and the front ends know for a change to the running cluster.
//!
//! Plans are stored in two formats, [`LivePlan`] and [`ClusterPlan`]. A [`CombinedPlan`] is found under either.

use std::sync::Arc;

use super::combined::topics_command;
use super::{AdminRequest, ClusterPlan, ClusterRequest, CombinedPlan, LiveAction, LivePlan, RecordsTo, Retained};
use crate::plan::Class;
use crate::plan::loss::LossAccount;
use crate::terms::{CommandLine, Offset, TopicPartition};

/// The format in which a plan is stored. Each has its own folder in the state dir.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PlanFormat {
    Live,
    Cluster,
}

/// A requested change to the running cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ChangeRequest {
    Live(AdminRequest),
    Cluster(ClusterRequest),
    /// A config change for each of several topics, or a restore for each. All changes reset the same keys.
    /// Or deletions of records in several places: each before an offset, or all up to the same point.
    Topics(Vec<AdminRequest>),
}

impl From<AdminRequest> for ChangeRequest {
    fn from(request: AdminRequest) -> Self {
        Self::Live(request)
    }
}

impl From<ClusterRequest> for ChangeRequest {
    fn from(request: ClusterRequest) -> Self {
        Self::Cluster(request)
    }
}

impl ChangeRequest {
    /// Returns the request that sets these keys and values on each topic.
    pub(crate) fn topic_configs(changes: Vec<(String, Vec<(String, String)>)>) -> Self {
        Self::all(
            changes.into_iter().map(|(topic, set)| AdminRequest::Configs { topic, set, reset: Vec::new() }).collect(),
        )
    }

    /// Returns the request that deletes the records before each offset. Of two offsets for a partition, the lower counts.
    pub(crate) fn delete_records(mut cuts: Vec<(TopicPartition, Offset)>) -> Self {
        cuts.sort_unstable();
        cuts.dedup_by(|later, first| later.0 == first.0);
        let request = |(partition, before)| AdminRequest::DeleteRecords { partition, to: RecordsTo::Offset(before) };
        Self::all(cuts.into_iter().map(request).collect())
    }

    /// Returns one request for `requests`. Several must be as [`Self::Topics`] describes.
    pub(crate) fn all(requests: Vec<AdminRequest>) -> Self {
        <[AdminRequest; 1]>::try_from(requests).map_or_else(Self::Topics, |[only]| Self::Live(only))
    }

    /// Returns the request that undoes the changes of `parts`, which one plan has made.
    pub(crate) fn restoring(parts: &[LivePlan]) -> Option<Self> {
        let requests: Vec<_> =
            parts.iter().filter(|part| part.can_be_restored()).filter_map(LivePlan::restore_request).collect();
        (!requests.is_empty()).then(|| Self::all(requests))
    }

    pub(crate) fn format(&self) -> PlanFormat {
        match self {
            Self::Live(_) | Self::Topics(_) => PlanFormat::Live,
            Self::Cluster(_) => PlanFormat::Cluster,
        }
    }

    pub(crate) fn command_line(&self) -> CommandLine {
        match self {
            Self::Live(request) => request.command_line(),
            Self::Cluster(request) => request.command_line(),
            Self::Topics(requests) => topics_command(requests),
        }
    }

    /// Returns the arguments of [`Self::command_line`].
    pub(crate) fn arguments(&self) -> Vec<String> {
        self.command_line().arguments()
    }

    /// Checks whether a stored plan does what was requested.
    pub(crate) fn is_met_by(&self, plan: &AdminPlan) -> bool {
        let combines =
            |all: &[AdminRequest]| matches!(&plan.change, AdminChange::Combined(combined) if combined.meets(all));
        match self {
            Self::Live(request @ AdminRequest::DeleteTopicRecords { .. }) => combines(std::slice::from_ref(request)),
            Self::Live(request) => matches!(plan.parts(), [only] if request.is_met_by(only)),
            Self::Topics(requests) => combines(requests),
            Self::Cluster(request) => plan.request() == Some(request),
        }
    }
}

/// The part of a plan that its hash covers.
#[derive(Debug, Clone)]
pub(crate) enum AdminChange {
    Live(Arc<LivePlan>),
    Cluster(Arc<ClusterPlan>),
    Combined(Arc<CombinedPlan>),
}

/// A plan for the running cluster, with its loss account.
#[derive(Debug, Clone)]
pub(crate) struct AdminPlan {
    pub(crate) hash: String,
    pub(crate) change: AdminChange,
    pub(crate) loss: LossAccount,
    /// What each topic keeps whose limits change. It depends on the moment, so the hash does not cover it.
    pub(crate) retained: Vec<Retained>,
    /// The commands without which Strimzi's Topic Operator may revert the change. The hash does not cover them either.
    pub(crate) operator_commands: Vec<String>,
}

impl From<LivePlan> for AdminPlan {
    /// Returns the plan with the losses that it shows by itself.
    fn from(plan: LivePlan) -> Self {
        let loss = LossAccount::of_admin_plan(&plan);
        Self::new(AdminChange::Live(Arc::new(plan)), loss)
    }
}

impl AdminPlan {
    pub(crate) fn new(change: AdminChange, loss: LossAccount) -> Self {
        let hash = match &change {
            AdminChange::Live(plan) => plan.hash(),
            AdminChange::Cluster(plan) => plan.hash(),
            AdminChange::Combined(plan) => plan.hash(),
        };
        Self { hash, change, loss, retained: Vec::new(), operator_commands: Vec::new() }
    }

    pub(crate) fn format(&self) -> PlanFormat {
        match self.change {
            AdminChange::Live(_) => PlanFormat::Live,
            AdminChange::Cluster(_) | AdminChange::Combined(_) => PlanFormat::Cluster,
        }
    }

    /// Returns the plan, if it is a single [`LivePlan`].
    pub(crate) fn live(&self) -> Option<&Arc<LivePlan>> {
        match &self.change {
            AdminChange::Live(plan) => Some(plan),
            AdminChange::Cluster(_) | AdminChange::Combined(_) => None,
        }
    }

    /// Returns the [`LivePlan`]s that the plan consists of.
    pub(crate) fn parts(&self) -> &[LivePlan] {
        match &self.change {
            AdminChange::Live(plan) => std::slice::from_ref(&**plan),
            AdminChange::Cluster(_) => &[],
            AdminChange::Combined(plan) => &plan.parts,
        }
    }

    /// Works like [`Self::parts`], but one deletion of records stands for all of its topic.
    pub(crate) fn part_of_each_topic(&self) -> Vec<&LivePlan> {
        let mut parts = Vec::from_iter(self.parts());
        parts.dedup_by(|a, b| matches!(a.act, LiveAction::DeleteRecords { .. }) && a.topic() == b.topic());
        parts
    }

    /// Returns the request that the plan answers, if its format stores that.
    pub(crate) fn request(&self) -> Option<&ClusterRequest> {
        match &self.change {
            AdminChange::Live(_) | AdminChange::Combined(_) => None,
            AdminChange::Cluster(plan) => Some(&plan.request),
        }
    }

    pub(crate) fn class(&self) -> Class {
        match &self.change {
            AdminChange::Live(plan) => plan.class(),
            AdminChange::Cluster(plan) => plan.class,
            AdminChange::Combined(plan) => plan.class(),
        }
    }

    pub(crate) fn cluster_id(&self) -> Option<&str> {
        match &self.change {
            AdminChange::Live(plan) => plan.cluster_id.as_deref(),
            AdminChange::Cluster(plan) => plan.cluster_id.as_deref(),
            AdminChange::Combined(plan) => plan.parts.first()?.cluster_id.as_deref(),
        }
    }

    pub(crate) fn notes(&self) -> &[String] {
        match &self.change {
            AdminChange::Live(plan) => &plan.notes,
            AdminChange::Cluster(plan) => &plan.notes,
            AdminChange::Combined(plan) => plan.quota().map_or(&[], |part| part.notes.as_slice()),
        }
    }

    /// Checks whether the cluster already is as the plan would leave it.
    pub(crate) fn changes_nothing(&self) -> bool {
        match &self.change {
            AdminChange::Live(plan) => plan.changes_nothing(),
            AdminChange::Cluster(plan) => plan.changes_nothing(),
            AdminChange::Combined(plan) => plan.quotas.is_empty() && plan.parts.iter().all(LivePlan::changes_nothing),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::{ClusterAction, LiveLoss, LiveMirrors, QuotaLimit};

    fn quota(before: Option<u64>, restores: Option<String>) -> AdminPlan {
        AdminPlan::from(LivePlan {
            schema: 1,
            cluster_id: None,
            topic_id: None,
            made_anew: false,
            act: LiveAction::ProducerQuota { client_id: None, bytes_per_s: Some(5), before },
            restores,
            loss: LiveLoss::default(),
            groups: Vec::new(),
            groups_unasked: Vec::new(),
            notes: Vec::new(),
            deletes_later: false,
            mirrors: LiveMirrors::default(),
        })
    }

    fn keep_quota(plans: Vec<String>) -> AdminPlan {
        let plan = ClusterPlan {
            cluster_id: None,
            request: ClusterRequest::KeepQuota(None),
            action: ClusterAction::Keep { plans, settings: Vec::new() },
            class: Class::A,
            notes: Vec::new(),
        };
        AdminPlan::new(AdminChange::Cluster(Arc::new(plan)), LossAccount::default())
    }

    #[test]
    fn a_request_is_met_only_by_its_own_plan() {
        let plans = [quota(None, None), keep_quota(Vec::new())];
        let met = |request: ChangeRequest| plans.each_ref().map(|plan| request.is_met_by(plan));
        assert_eq!(met(AdminRequest::Quota { client_id: None, cap: QuotaLimit::Rate(5) }.into()), [true, false]);
        assert_eq!(met(ClusterRequest::KeepQuota(None).into()), [false, true]);
        assert_eq!(met(ClusterRequest::KeepQuota(Some("other".to_owned())).into()), [false, false]);
    }

    #[test]
    fn a_plan_for_the_current_state_changes_nothing_unless_it_is_a_restore() {
        assert!(quota(Some(5), None).changes_nothing());
        assert!(!quota(Some(6), None).changes_nothing());
        assert!(!quota(Some(5), Some("hash".to_owned())).changes_nothing());
        assert!(keep_quota(Vec::new()).changes_nothing());
        assert!(!keep_quota(vec!["hash".to_owned()]).changes_nothing());
    }
}
