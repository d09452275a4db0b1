//! Takes every change to the running cluster through the same stages, from the command line and from the dashboard.
//!
//! ```text
//! request ──► plan ──► store ──► review, confirm ──► gate ──► apply, audit
//! ```
//!
//! A change that krescue proposes as a next step has passed the gate, and keeps to Kafka's rules.

use std::sync::Arc;

use serde_json::{Map, json};

use super::apply::{self, AppliedPlan, MoveEnd};
use super::commands::{client_options, krescue_command};
use super::gate::{Gate, broken_rules};
use super::loss::LiveDraft;
use super::plan::{plan_deletions, plan_quota, plan_request, plan_topics};
use super::topic_limits::retained;
use crate::client::{Client, ClusterMetadata};
use crate::engine::{ClusterStore, Confirmed, LiveStore};
use crate::host::launch::entered;
use crate::host::pod::Pod;
use crate::host::pod::spec::STRIMZI_CLUSTER;
use crate::ops::admin::keep;
use crate::ops::cluster::HostBroker;
use crate::ops::cluster::connection::{BlockingClient, LiveClient};
use crate::ops::leaders::{elect, reassignments, reset};
use crate::ops::offline::{planning_options, writable_state_dir};
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::PlanCommand;
use crate::plan::loss::LossAccount;
use crate::plan::{
    AdminChange, AdminPlan, AdminRequest, ChangeRequest, ClusterPlan, ClusterRequest, LiveAction, PendingLimit,
    PlanFormat,
};
use crate::present::admin::review::action_text;
use crate::present::command_line::short_hash;
use crate::present::leaders;
use crate::route::next_step::{NextStep, StepKind};
use crate::terms::shell;

/// Plans and applies changes to one running cluster, as seen from this host.
#[derive(Clone, Copy)]
pub(crate) struct ClusterAdmin<'a> {
    pub(crate) context: &'a Context,
    pub(crate) client: &'a Client,
    /// This host's broker. While it is stopped, its files show what an election gives up.
    pub(crate) host: Option<&'a HostBroker>,
}

impl<'a> ClusterAdmin<'a> {
    /// Returns an admin that does not read this host's files.
    pub(crate) fn new(context: &'a Context, client: &'a Client) -> Self {
        Self { context, client, host: None }
    }

    pub(crate) async fn plan(self, request: &ChangeRequest) -> Result<AdminPlan, OpError> {
        let plan = self.draft(request).await?;
        let mut all = Vec::new();
        for part in plan.parts() {
            all.extend(retained(self.client, part).await);
        }
        Ok(AdminPlan { retained: all, operator_commands: topic_operator_commands(self.host, &plan), ..plan })
    }

    /// Returns the plan without the figures that only its review needs.
    pub(crate) async fn draft(self, request: &ChangeRequest) -> Result<AdminPlan, OpError> {
        Ok(match &in_broker_paths(request) {
            ChangeRequest::Live(request) if request.deletion_parts().is_some() => {
                plan_deletions(self.client, std::slice::from_ref(request)).await?
            }
            ChangeRequest::Topics(requests)
                if requests.first().is_some_and(|request| request.deletion_parts().is_some()) =>
            {
                plan_deletions(self.client, requests).await?
            }
            ChangeRequest::Topics(requests) => plan_topics(self.context, self.client, requests).await?,
            ChangeRequest::Live(AdminRequest::Quota { client_id, cap }) => {
                plan_quota(self.context, self.client, client_id.as_deref(), *cap).await?
            }
            ChangeRequest::Live(request) => {
                let LiveDraft { plan, loss } = plan_request(self.context, self.client, request).await?;
                AdminPlan::new(AdminChange::Live(Arc::new(plan)), loss)
            }
            ChangeRequest::Cluster(request) => {
                let (plan, loss) = self.plan_cluster(request).await?;
                AdminPlan::new(AdminChange::Cluster(Arc::new(plan)), loss)
            }
        })
    }

    pub(crate) async fn plan_cluster(self, request: &ClusterRequest) -> Result<(ClusterPlan, LossAccount), OpError> {
        let metadata = self.client.metadata(None).await?;
        let draft = match request {
            ClusterRequest::Elect(named) | ClusterRequest::ElectBroker(_, named) => {
                elect::plan(self, &metadata, named, request.chosen_broker()).await?
            }
            ClusterRequest::KeepConfigs(_) | ClusterRequest::KeepTopics(_) | ClusterRequest::KeepQuota(_) => {
                keep::plan(self, &metadata, request).await?
            }
            ClusterRequest::ResetGroups(named) => reset::plan(self, named, &[]).await?,
            ClusterRequest::ResetCommits { groups, only } => reset::plan(self, groups, only).await?,
            ClusterRequest::CancelReassignments(named) => reassignments::plan(self.client, &metadata, named).await?,
        };
        let plan = ClusterPlan {
            cluster_id: metadata.cluster_id,
            request: request.clone(),
            action: draft.action,
            class: draft.class,
            notes: draft.notes,
        };
        Ok((plan, draft.loss))
    }

    /// `words` are the arguments of the command that makes the plan again; `None` in the dashboard.
    pub(crate) fn gate(self, plan: &'a AdminPlan, words: Option<&'a str>) -> Gate<'a> {
        Gate { context: self.context, client: self.client, plan, words }
    }

    /// Passes the gate, applies a plan and audits it. `words` are as for [`Self::gate`].
    pub(crate) async fn apply(
        self,
        plan: &AdminPlan,
        confirmed: Confirmed,
        words: Option<&str>,
        end: MoveEnd<'_>,
    ) -> Result<AppliedPlan, OpError> {
        apply::run(self.gate(plan, words), confirmed, &self.kafka_command(plan), end).await
    }

    /// Returns the command of Kafka's own tools that makes the same change as `plan`.
    pub(crate) fn kafka_command(self, plan: &AdminPlan) -> String {
        let options = client_options(self.context, self.client);
        match &plan.change {
            AdminChange::Live(plan) => plan.kafka_command(&options),
            AdminChange::Cluster(plan) => leaders::kafka_command(plan, &options),
            AdminChange::Combined(plan) => plan.kafka_command(&options),
        }
    }

    /// Returns this host's broker if it belongs to the cluster and is not running.
    pub(crate) fn stopped_host(&self, metadata: &ClusterMetadata) -> Option<&HostBroker> {
        self.host.filter(|host| {
            host.cluster_id.is_some()
                && host.cluster_id == metadata.cluster_id
                && metadata.brokers.iter().all(|broker| broker.id != host.node_id)
        })
    }

    /// Returns the plan of `request` if it changes something and passes the gate. Nothing is stored.
    pub(crate) async fn passing_plan(self, request: ChangeRequest) -> Option<AdminPlan> {
        writable_state_dir(self.context)?;
        let plan = self.draft(&request).await.ok()?;
        let words = shell::join(request.arguments());
        self.gate(&plan, Some(&words)).check(Confirmed::ByHash).await.ok()?;
        (!plan.changes_nothing()).then_some(plan)
    }

    /// Works like [`Self::passing_plan`], for a request of krescue's own. It may break none of Kafka's rules.
    async fn trial(self, request: ChangeRequest) -> Option<AdminPlan> {
        let plan = self.passing_plan(request).await?;
        // The gate has checked the other actions.
        for part in plan.parts().iter().filter(|part| matches!(part.act, LiveAction::TopicConfigs { .. })) {
            if !broken_rules(self.client, part).await.is_empty() {
                return None;
            }
        }
        Some(plan)
    }

    /// Returns the step of `request` if it passes its trial.
    pub(crate) async fn propose(self, request: &ClusterRequest, code: &str) -> Option<NextStep> {
        let plan = self.trial(request.clone().into()).await?;
        Some(change_step(self.context, &action_text(&plan), request.clone(), code))
    }
}

impl LiveClient {
    /// Returns the admin that changes this cluster.
    pub(crate) fn route<'a>(&'a self, context: &'a Context) -> ClusterAdmin<'a> {
        ClusterAdmin { context, client: &self.client, host: self.host.as_ref() }
    }
}

impl BlockingClient {
    /// Returns the admin that changes this cluster.
    pub(crate) fn route<'a>(&'a self, context: &'a Context) -> ClusterAdmin<'a> {
        ClusterAdmin { context, client: &self.client, host: self.host.as_ref() }
    }
}

/// Returns `request` with a log dir of this host under the path that the broker's container has for it.
pub(crate) fn in_broker_paths(request: &ChangeRequest) -> ChangeRequest {
    let mut request = request.clone();
    if let ChangeRequest::Live(AdminRequest::Move { to: Some(dir), .. } | AdminRequest::Cordon { dir, .. }) =
        &mut request
    {
        *dir = entered().as_seen_by_broker(dir.as_ref()).display().to_string();
    }
    request
}

/// Stores a plan with its account, so that its hash can apply it. A read-only session stores nothing.
pub(crate) fn store_plan(context: &Context, plan: &AdminPlan) -> Result<(), OpError> {
    if context.forbidden().is_some() {
        return Ok(());
    }
    let state_dir = &context.state_dir()?.value;
    match &plan.change {
        AdminChange::Live(live) => {
            let store = LiveStore::new(state_dir);
            store.keep(live)?;
            store.save_loss(&plan.hash, &plan.loss)?;
        }
        AdminChange::Cluster(cluster) => ClusterStore::new(state_dir).keep(cluster, &plan.loss)?,
        AdminChange::Combined(combined) => ClusterStore::new(state_dir).keep_combined(combined, plan)?,
    }
    Ok(())
}

/// Returns the stored plan whose hash starts with `prefix`.
pub(crate) fn find_plan(context: &Context, format: PlanFormat, prefix: &str) -> Result<AdminPlan, OpError> {
    let state_dir = &context.state_dir()?.value;
    if let Some(plan) = ClusterStore::new(state_dir).find_combined(prefix)? {
        return Ok(plan);
    }
    Ok(match format {
        PlanFormat::Live => {
            let store = LiveStore::new(state_dir);
            let (hash, plan) = store.find(prefix)?;
            let loss = store.loss_of(&hash, &plan);
            AdminPlan::new(AdminChange::Live(Arc::new(plan)), loss)
        }
        PlanFormat::Cluster => {
            let (plan, loss) = ClusterStore::new(state_dir).find(prefix)?;
            AdminPlan::new(AdminChange::Cluster(Arc::new(plan)), loss)
        }
    })
}

/// Returns the error for a stored plan that does something other than the command with these `words`.
pub(crate) fn other_command(context: &Context, plan: &AdminPlan, words: &str) -> OpError {
    let hash = short_hash(&plan.hash);
    let what = action_text(plan);
    OpError::usage(format!("plan {hash} belongs to a different command ({what})")).code(ErrorCode::PlanMismatch).hint(
        format!("Nothing was changed. Show this command's own plan and hash: {}", krescue_command(context, words)),
    )
}

/// Returns the step that runs the subcommand `arguments`. The caller has asked the gate about its plan.
pub(crate) fn subcommand_step(context: &Context, action: &str, arguments: &[String], code: Option<&str>) -> NextStep {
    let arguments = [planning_options(context).arguments().as_slice(), arguments].concat();
    NextStep { code: code.map(str::to_owned), ..NextStep::plan(action.to_owned(), arguments) }
}

/// Works like [`subcommand_step`], for a `request` that the dashboard can open too.
pub(crate) fn change_step(context: &Context, action: &str, request: impl Into<ChangeRequest>, code: &str) -> NextStep {
    request_step(context, action, request.into(), false).with_code(code)
}

/// Works like [`change_step`], for topic settings that are meant to stay.
pub(crate) fn lasting_step(context: &Context, action: &str, request: ChangeRequest, code: &str) -> NextStep {
    request_step(context, action, request, true).with_code(code)
}

fn request_step(context: &Context, action: &str, request: ChangeRequest, is_lasting: bool) -> NextStep {
    let arguments = request.command_line().lasting(is_lasting).with(&planning_options(context)).arguments();
    StepKind::Plan(PlanCommand { action: action.to_owned(), arguments, change: Some(Box::new(request)), is_lasting })
        .into()
}

/// Returns the plan of `request` if it passes its trial, for a caller that describes the step itself.
pub(crate) async fn trial_plan(
    context: &Context,
    client: &Client,
    request: &(impl Clone + Into<ChangeRequest>),
) -> Option<AdminPlan> {
    ClusterAdmin::new(context, client).trial(request.clone().into()).await
}

/// Works like [`trial_plan`], for the limits that have waited for a broker. Those of the operator may break a rule.
pub(crate) async fn trial_of_pending(context: &Context, client: &Client, limits: &[PendingLimit]) -> Option<AdminPlan> {
    let admin = ClusterAdmin::new(context, client);
    let request = PendingLimit::request(limits);
    if limits.iter().any(|limit| limit.is_proposed) {
        return admin.trial(request).await;
    }
    admin.passing_plan(request).await
}

/// Returns the commands that make the changes of `plan` in the `KafkaTopic` resources too, if Strimzi runs the broker.
fn topic_operator_commands(host: Option<&HostBroker>, plan: &AdminPlan) -> Vec<String> {
    let pod = Pod::of_session();
    let has_label = pod.and_then(|pod| pod.read(|spec| spec.label(STRIMZI_CLUSTER).map(drop))).is_some();
    if !has_label && !host.is_some_and(has_strimzi_log_dirs) {
        return Vec::new();
    }
    let options = pod.map_or_default(Pod::kubectl_options);
    let patch = |action: &LiveAction| {
        let LiveAction::TopicConfigs { topic, changes } = action else {
            return None;
        };
        let config: Map<_, _> =
            changes.iter().map(|change| (change.key.clone(), change.value.clone().into())).collect();
        let resource = format!("kafkatopic/{topic}");
        let patch = json!({ "spec": { "config": config } }).to_string();
        let words = ["kubectl"].into_iter().chain(options.iter().map(String::as_str));
        Some(shell::join(words.chain(["patch", &resource, "--type=merge", "-p", &patch])))
    };
    plan.parts().iter().filter_map(|part| patch(&part.act)).collect()
}

/// Strimzi's log dirs cannot be configured, so they also show it after a plain `kubectl exec`.
fn has_strimzi_log_dirs(host: &HostBroker) -> bool {
    let name = format!("kafka-log{}", host.node_id);
    host.log_dirs.iter().any(|dir| dir.to_string_lossy().starts_with("/var/lib/kafka/data") && dir.ends_with(&name))
}
