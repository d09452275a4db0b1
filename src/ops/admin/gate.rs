//! Every precondition of a change to the running cluster: the host's policy, the cluster's identity, and the values
//! that the plan was made for.
//!
//! Both front ends ask the gate before they ask for a confirmation, and the apply asks it again.

use super::apply::FROM_DASHBOARD;
use super::facts::{own_value, topic_values};
use super::plan::{is_recreated, topic_id};
use super::workflow::krescue_command;
use crate::client::Client;
use crate::engine::{Confirmed, audit_refusal};
use crate::ops::cluster::connection::confirm_cluster;
use crate::ops::{Context, ErrorCode, OpError, clock};
use crate::plan::{CORDONED_LOG_DIRS, Class, LiveAction, LivePlan};

/// A kind of plan for the running cluster.
pub(crate) trait Change: Sized {
    fn risk(&self) -> Class;
    /// Returns the id of the cluster that the plan was made for.
    fn cluster(&self) -> Option<&str>;
    /// Refuses if the values to change differ from those that the plan was made for.
    async fn check_values(gate: &Gate<'_, Self>) -> Result<(), OpError>;
}

/// A plan and the cluster that it would change.
pub(crate) struct Gate<'a, P = LivePlan> {
    pub(crate) context: &'a Context,
    pub(crate) client: &'a Client,
    pub(crate) plan: &'a P,
    /// The arguments of the krescue command that makes the plan again; `None` in the dashboard.
    pub(crate) words: Option<String>,
}

impl<P: Change> Gate<'_, P> {
    /// Returns the refusal that an apply would get now. It records nothing.
    pub(crate) async fn check(&self, confirmed: Confirmed) -> Result<(), OpError> {
        if let Some(why) = self.policy_refusal(confirmed) {
            return Err(OpError::refused(why).code(ErrorCode::ReadOnly));
        }
        self.check_unchanged().await
    }

    /// Like [`Self::check`], for an attempt to apply the plan. A refusal by policy is recorded in the audit log.
    pub(crate) async fn pass(&self, confirmed: Confirmed) -> Result<(), OpError> {
        if let Some(why) = self.policy_refusal(confirmed)
            && let Some(dir) = &self.context.settings.state_dir
        {
            // The refusal applies even if it cannot be audited.
            let who = self.context.who();
            let what = self.words.as_deref().unwrap_or(FROM_DASHBOARD);
            let _ = audit_refusal(&dir.value, (&who, clock::now()), what, &why);
        }
        self.check(confirmed).await
    }

    /// Returns why the session or the host's policy forbids the plan, if it does.
    fn policy_refusal(&self, confirmed: Confirmed) -> Option<String> {
        let (policy, class) = (&self.context.settings.policy, self.plan.risk());
        let yes_to_all = policy.forbids_yes_to_all();
        let rule = policy.no_classes.iter().find(|rule| rule.value == class);
        (self.context.forbidden())
            .or(yes_to_all.filter(|_| confirmed == Confirmed::YesToAll))
            .or_else(|| Some(format!("class {class:?} is forbidden ({})", rule?.place)))
    }

    fn replan_hint(&self) -> String {
        let Some(words) = &self.words else {
            return "Nothing was changed. Create the plan again.".to_owned();
        };
        let command = krescue_command(self.context, words);
        format!("Nothing was changed. Create a new plan: {command}")
    }

    /// Refuses if the cluster, the topic or the values to change differ from those that the plan was made for.
    pub(super) async fn check_unchanged(&self) -> Result<(), OpError> {
        let client = self.client;
        let metadata = client.metadata(Some(&[])).await?;
        confirm_cluster(client, self.plan.cluster(), metadata.cluster_id.as_deref())?;
        P::check_values(self).await
    }

    /// Returns the refusal of a plan that was made before `what` changed.
    pub(crate) fn stale(&self, what: &str) -> OpError {
        OpError::refused(format!("{what} was changed since the plan was made"))
            .code(ErrorCode::PlanStale)
            .hint(self.replan_hint())
    }
}

impl Change for LivePlan {
    fn risk(&self) -> Class {
        self.class()
    }

    fn cluster(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    async fn check_values(gate: &Gate<'_, Self>) -> Result<(), OpError> {
        let client = gate.client;
        let changed = |what: &str| Err(gate.stale(what));
        if let Some(topic) = gate.plan.topic() {
            let id = topic_id(client, topic).await?;
            if id.is_none() && gate.plan.topic_id.is_some() {
                return Err(OpError::refused(format!("topic {topic} no longer exists"))
                    .code(ErrorCode::PlanStale)
                    .hint("Nothing was changed."));
            }
            if is_recreated(gate.plan, id.as_ref()) {
                let text = format!("topic {topic} was deleted and recreated since the plan was made");
                return Err(OpError::refused(text).code(ErrorCode::PlanStale).hint(gate.replan_hint()));
            }
        }
        match &gate.plan.act {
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
                if let Some(what) = super::groups::first_difference(client, &positions.changes).await? {
                    return changed(&what);
                }
            }
            LiveAction::AbortTransaction(abort) => super::abort::check(client, abort).await?,
            LiveAction::Balance(moves) => super::balance::check(client, moves).await?,
            LiveAction::DeleteRecords { .. } | LiveAction::MoveReplica { .. } => {}
        }
        Ok(())
    }
}
