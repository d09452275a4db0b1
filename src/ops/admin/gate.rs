//! Every precondition of a change to the running cluster: the host's policy, the cluster's identity, the values
//! that the plan was made for, what Kafka would reject, and the room for the log cleaner.
//!
//! Both front ends ask the gate before they ask for a confirmation, and the apply asks it again.

use super::apply::FROM_DASHBOARD;
use super::cleaner_room::check_cleaner_room;
use super::facts::{own_value, producer_quotas, topic_values};
use super::groups::first_difference;
use super::groups_below::Readers;
use super::plan::{is_recreated, topic_id};
use super::route::Route;
use super::rules::broken_rules;
use super::workflow::krescue_command;
use crate::client::{Client, topic_names};
use crate::engine::{Confirmed, audit_refusal};
use crate::ops::cluster::connection::confirm_cluster;
use crate::ops::{Context, ErrorCode, OpError, clock};
use crate::plan::{
    AdminChange, AdminPlan, CORDONED_LOG_DIRS, ClusterAction, ClusterPlan, ClusterRequest, LiveAction, LivePlan,
    RecordsTo,
};
use crate::terms::Offset;

/// A plan and the cluster that it would change.
pub(crate) struct Gate<'a> {
    pub(crate) context: &'a Context,
    pub(crate) client: &'a Client,
    pub(crate) plan: &'a AdminPlan,
    /// The arguments of the krescue command that makes the plan again; `None` in the dashboard.
    pub(crate) words: Option<&'a str>,
}

impl Gate<'_> {
    /// Returns the refusal that an apply would get now. It records nothing.
    pub(crate) async fn check(&self, confirmed: Confirmed) -> Result<(), OpError> {
        if let Some(why) = self.policy_refusal(confirmed) {
            return Err(OpError::refused(why).code(ErrorCode::ReadOnly));
        }
        self.check_unchanged().await?;
        self.check_still_consumed().await?;
        for part in self.plan.part_of_each_topic() {
            check_cleaner_room(self.context, self.client, part).await?;
            // Kafka accepts any settings, and so does the gate.
            if !matches!(part.act, LiveAction::TopicConfigs { .. })
                && let Some(rule) = broken_rules(self.client, part).await.into_iter().next()
            {
                return Err(OpError::refused(rule).code(ErrorCode::RequestRejected).hint("Nothing was changed."));
            }
        }
        Ok(())
    }

    /// Like [`Self::check`], for an attempt to apply the plan. A refusal by policy is recorded in the audit log.
    pub(crate) async fn pass(&self, confirmed: Confirmed) -> Result<(), OpError> {
        if let Some(why) = self.policy_refusal(confirmed)
            && let Some(dir) = &self.context.settings.state_dir
        {
            // The refusal applies even if it cannot be audited.
            let who = self.context.who();
            let what = self.words.unwrap_or(FROM_DASHBOARD);
            let _ = audit_refusal(&dir.value, (&who, clock::now()), what, &why);
        }
        self.check(confirmed).await
    }

    /// Returns why the session or the host's policy forbids the plan, if it does.
    fn policy_refusal(&self, confirmed: Confirmed) -> Option<String> {
        let policy = &self.context.settings.policy;
        let class = self.plan.class();
        let yes_to_all = if confirmed == Confirmed::YesToAll { policy.forbids_yes_to_all() } else { None };
        self.context.forbidden().or(yes_to_all).or_else(|| policy.forbids_class(class))
    }

    fn replan_hint(&self) -> String {
        let Some(words) = self.words else {
            return "Nothing was changed. Create the plan again.".to_owned();
        };
        let command = krescue_command(self.context, words);
        format!("Nothing was changed. Create a new plan: {command}")
    }

    /// Refuses if the cluster, the topic or the values to change differ from those that the plan was made for.
    pub(super) async fn check_unchanged(&self) -> Result<(), OpError> {
        let client = self.client;
        let metadata = client.metadata(Some(&[])).await?;
        confirm_cluster(client, self.plan.cluster_id(), metadata.cluster_id.as_deref())?;
        match &self.plan.change {
            AdminChange::Live(plan) => self.check_live_values(plan).await,
            AdminChange::Cluster(plan) => self.check_cluster_state(plan).await,
            AdminChange::Combined(plan) => {
                for part in self.plan.part_of_each_topic() {
                    self.check_live_values(part).await?;
                }
                for change in &plan.quotas {
                    if producer_quotas(client).await?.get(&change.level) != change.before {
                        return Err(self.stale("the quota"));
                    }
                }
                Ok(())
            }
        }
    }

    /// Refuses to delete the consumed records if a group has since gone back to them, or has begun to read the topic.
    async fn check_still_consumed(&self) -> Result<(), OpError> {
        let losing = self.plan.parts().iter().filter(|part| !part.changes_nothing());
        let cuts = losing.filter_map(|part| match &part.act {
            LiveAction::DeleteRecords { partition, before, found_by: Some(RecordsTo::Consumed), .. } => {
                Some((partition, *before))
            }
            _ => None,
        });
        let cuts: Vec<_> = cuts.collect();
        if cuts.is_empty() {
            return Ok(());
        }
        let metadata = self.client.metadata(Some(&topic_names(cuts.iter().map(|cut| cut.0)))).await?;
        let readers = Readers::ask(self.client, &metadata).await?;
        for (partition, before) in cuts {
            if !readers.consumed(partition, Offset(i64::MAX)).is_ok_and(|consumed| consumed >= before) {
                return Err(self.stale(&format!("what the groups have read in {partition}")));
            }
        }
        Ok(())
    }

    /// Returns the refusal of a plan that was made before `what` changed.
    fn stale(&self, what: &str) -> OpError {
        OpError::refused(format!("{what} was changed since the plan was made"))
            .code(ErrorCode::PlanStale)
            .hint(self.replan_hint())
    }

    pub(super) async fn check_live_values(&self, plan: &LivePlan) -> Result<(), OpError> {
        let client = self.client;
        let changed = |what: &str| Err(self.stale(what));
        if let Some(topic) = plan.topic() {
            let id = topic_id(client, topic).await?;
            if id.is_none() && plan.topic_id.is_some() {
                return Err(OpError::refused(format!("topic {topic} no longer exists"))
                    .code(ErrorCode::PlanStale)
                    .hint("Nothing was changed."));
            }
            if is_recreated(plan, id.as_ref()) {
                let text = format!("topic {topic} was deleted and recreated since the plan was made");
                return Err(OpError::refused(text).code(ErrorCode::PlanStale).hint(self.replan_hint()));
            }
        }
        match &plan.act {
            LiveAction::TopicConfigs { topic, changes } => {
                let now = topic_values(client, topic).await?;
                for change in changes {
                    if own_value(&now, &change.key) != change.before {
                        return changed(&change.key);
                    }
                }
            }
            LiveAction::ProducerQuota { client_id, before, .. } => {
                let now = client.producer_quota(client_id.as_deref()).await?;
                if now != *before {
                    return changed("the quota");
                }
            }
            LiveAction::Cordon { broker, before, .. } => {
                if super::plan::cordoned(client, *broker).await? != *before {
                    return changed(CORDONED_LOG_DIRS);
                }
            }
            LiveAction::GroupPositions(positions) => {
                if let Some(what) = first_difference(client, &positions.changes).await? {
                    return changed(&what);
                }
            }
            LiveAction::AbortTransaction(abort) => super::abort::check(client, abort).await?,
            LiveAction::Balance(moves) => super::balance::check(client, moves).await?,
            LiveAction::DeleteRecords { .. } | LiveAction::MoveReplica { .. } => {}
        }
        Ok(())
    }

    async fn check_cluster_state(&self, plan: &ClusterPlan) -> Result<(), OpError> {
        let request = match &plan.action {
            // The log may grow meanwhile, which changes nothing about a reset.
            ClusterAction::ResetGroups { changes } => {
                let difference = first_difference(self.client, changes).await?;
                return difference.map_or(Ok(()), |what| Err(self.stale(&what)));
            }
            // The plan may have left out partitions because of this host's files, which the gate does not have.
            ClusterAction::Elect { elections, orders } => {
                let elected = elections.iter().map(|election| &election.partition);
                let all = elected.chain(orders.iter().map(|order| &order.partition));
                ClusterRequest::elect(all.cloned().collect(), plan.request.chosen_broker())
            }
            ClusterAction::CancelReassignments { .. } | ClusterAction::Keep { .. } => plan.request.clone(),
        };
        let (current, _) = Route::new(self.context, self.client).plan_cluster(&request).await?;
        if current.action == plan.action {
            return Ok(());
        }
        Err(self.stale(match plan.action {
            ClusterAction::Keep { .. } => "the list of temporary changes",
            _ => "the state of the replicas",
        }))
    }
}
