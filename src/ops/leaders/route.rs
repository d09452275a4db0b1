//! The route of a [`ClusterRequest`]: plan, store, gate, apply and audit.

use super::{elect, keep, reassignments, reset};
use crate::check::step::NextStep;
use crate::client::{Client, ClusterMetadata};
use crate::engine::{AuditAction, ClusterStore, Confirmed, audit_change};
use crate::ops::admin::account::AdminPlan;
use crate::ops::admin::apply::ApplyResult;
use crate::ops::admin::gate::{Change, Gate};
use crate::ops::admin::groups::first_difference;
use crate::ops::admin::next_step::step;
use crate::ops::admin::workflow::client_options;
use crate::ops::cluster::HostBroker;
use crate::ops::offline::writable_state_dir;
use crate::ops::{Context, OpError, clock};
use crate::plan::loss::LossAccount;
use crate::plan::{Class, ClusterAction, ClusterPlan, ClusterRequest};
use crate::present::leaders;
use crate::terms::shell;

/// A running cluster, as seen from this host.
#[derive(Clone, Copy)]
pub(crate) struct Route<'a> {
    pub(crate) context: &'a Context,
    pub(crate) client: &'a Client,
    /// This host's broker. While it is stopped, its files show what an election gives up.
    pub(crate) host: Option<&'a HostBroker>,
}

/// What the planner of one action returns.
pub(super) struct Planned {
    pub(super) action: ClusterAction,
    pub(super) class: Class,
    pub(super) loss: LossAccount,
    pub(super) notes: Vec<String>,
}

impl Route<'_> {
    pub(crate) async fn plan(self, request: &ClusterRequest) -> Result<AdminPlan<ClusterPlan>, OpError> {
        let metadata = self.client.metadata(None).await?;
        let planned = match request {
            ClusterRequest::Elect(named) | ClusterRequest::ElectBroker(_, named) => {
                elect::plan(self, &metadata, named, request.chosen_broker()).await?
            }
            ClusterRequest::KeepConfigs(_) | ClusterRequest::KeepQuota(_) => {
                keep::plan(self, &metadata, request).await?
            }
            ClusterRequest::ResetGroups(named) => reset::plan(self, named, &[]).await?,
            ClusterRequest::ResetCommits { groups, only } => reset::plan(self, groups, only).await?,
            ClusterRequest::CancelReassignments(named) => reassignments::plan(self.client, &metadata, named).await?,
        };
        let plan = ClusterPlan {
            cluster_id: metadata.cluster_id,
            request: request.clone(),
            action: planned.action,
            class: planned.class,
            notes: planned.notes,
        };
        let loss = planned.loss;
        Ok(AdminPlan { plan, loss })
    }

    /// Returns the step of `request` if its plan changes something and passes the gate. Nothing is stored.
    pub(crate) async fn propose(self, request: &ClusterRequest, code: &str) -> Option<NextStep> {
        writable_state_dir(self.context)?;
        let plan = self.plan(request).await.ok()?.plan;
        let words = Some(shell::join(request.arguments()));
        let gate = self.gate(&plan, words);
        gate.check(Confirmed::ByHash).await.ok()?;
        let (action, arguments) = (leaders::action_text(&plan), request.arguments());
        (!plan.changes_nothing()).then(|| step(self.context, &action, &arguments, Some(code)))
    }

    /// `words` are the arguments of the command that makes the plan again; `None` in the dashboard.
    pub(crate) fn gate<'g>(&'g self, plan: &'g ClusterPlan, words: Option<String>) -> Gate<'g, ClusterPlan> {
        Gate { context: self.context, client: self.client, plan, words }
    }

    /// Applies a plan. Returns the result, and the account as it is known afterwards.
    pub(crate) async fn apply(
        self,
        made: &AdminPlan<ClusterPlan>,
        (confirmed, words): (Confirmed, Option<String>),
    ) -> Result<(ApplyResult, LossAccount), OpError> {
        let (plan, mut loss) = (&made.plan, made.loss.clone());
        self.gate(plan, words).pass(confirmed).await?;
        let (hash, who) = (plan.hash(), self.context.who());
        let state_dir = &self.context.state_dir()?.value;
        let audit = |outcome: String, loss: Option<&LossAccount>| {
            let action = AuditAction::Live {
                cluster_id: plan.cluster_id.clone(),
                what: leaders::audit_text(plan),
                line: leaders::kafka_command(plan, &client_options(self.context, self.client)),
                outcome,
            };
            let (by, about) = ((&who, clock::now()), (hash.as_str(), None, loss));
            audit_change(state_dir, by, about, confirmed, action)
        };
        // krescue may be killed, and the account is the only record of where the logs were cut.
        audit("begun".to_owned(), Some(&loss).filter(|it| !it.is_empty()))?;
        let (store, cluster) = (ClusterStore::new(state_dir), plan.cluster_id.as_deref());
        let sent = match &plan.action {
            ClusterAction::Elect { elections, orders } => {
                let saved = (&store, cluster);
                elect::apply(self, saved, (elections, orders), &mut loss).await
            }
            ClusterAction::ResetGroups { changes } => Ok(reset::apply(self.client, (&store, cluster), changes).await),
            ClusterAction::Keep { plans, settings } => keep::apply(state_dir, plans, settings),
            ClusterAction::CancelReassignments { reassignments } => {
                reassignments::cancel(self.client, reassignments).await
            }
        };
        let mut done = sent.inspect_err(|error| {
            // The brokers' error matters more than a failure to audit it.
            let _ = audit(format!("failed: {}", error.in_one_line()), None);
        })?;
        if let Err(error) = audit(done.outcome(), Some(&loss)).and(store.mark_applied(&hash)) {
            let error = OpError::from(error).in_one_line();
            (done.left).push(format!("the audit log could not record the result: {error}"));
        }
        Ok((done, loss))
    }

    /// Returns this host's broker if it belongs to the cluster and is not running.
    pub(super) fn stopped_host(&self, metadata: &ClusterMetadata) -> Option<&HostBroker> {
        self.host.filter(|host| {
            host.cluster_id.is_some()
                && host.cluster_id == metadata.cluster_id
                && metadata.brokers.iter().all(|it| it.id != host.node_id)
        })
    }
}

/// Stores a plan so that its hash can apply it, and returns the hash. A read-only session stores nothing.
pub(crate) fn store_plan(context: &Context, made: &AdminPlan<ClusterPlan>) -> Result<String, OpError> {
    if context.forbidden().is_none() {
        ClusterStore::new(&context.state_dir()?.value).keep(&made.plan, &made.loss)?;
    }
    Ok(made.plan.hash())
}

/// Returns the stored plan whose hash starts with `prefix`.
pub(crate) fn find_plan(context: &Context, prefix: &str) -> Result<AdminPlan<ClusterPlan>, OpError> {
    let (plan, loss) = ClusterStore::new(&context.state_dir()?.value).find(prefix)?;
    Ok(AdminPlan { plan, loss })
}

impl Change for ClusterPlan {
    fn risk(&self) -> Class {
        self.class
    }

    fn cluster(&self) -> Option<&str> {
        self.cluster_id.as_deref()
    }

    async fn check_values(gate: &Gate<'_, Self>) -> Result<(), OpError> {
        let (context, client, plan) = (gate.context, gate.client, gate.plan);
        // The log may grow meanwhile, which changes nothing about a reset.
        if let ClusterAction::ResetGroups { changes } = &plan.action {
            let difference = first_difference(client, changes).await?;
            return difference.map_or(Ok(()), |what| Err(gate.stale(&what)));
        }
        let route = Route { context, client, host: None };
        // The plan may have left out partitions because of this host's files, which the gate does not have.
        let request = match &plan.action {
            ClusterAction::Elect { elections, orders } => {
                let elected = elections.iter().map(|it| &it.partition);
                let all = elected.chain(orders.iter().map(|it| &it.partition));
                ClusterRequest::elect(all.cloned().collect(), plan.request.chosen_broker())
            }
            _ => plan.request.clone(),
        };
        if route.plan(&request).await?.plan.action == plan.action {
            return Ok(());
        }
        Err(gate.stale(match plan.action {
            ClusterAction::Keep { .. } => "the list of temporary changes",
            _ => "the state of the replicas",
        }))
    }
}
