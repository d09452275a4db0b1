//! Takes every change to the running cluster through the same stages, from the command line and from the dashboard.
//!
//! ```text
//! request ──► plan ──► store ──► review, confirm ──► gate ──► apply, audit
//! ```
//!
//! The *gate* checks a plan's preconditions. A *trial* makes a plan and asks the gate without storing anything, so that
//! krescue suggests only commands that would work. A *step* is such a suggestion: the command to run next.

use serde_json::{Map, json};

use super::commands::{client_options, krescue_command};
use super::gate::{Gate, broken_rules};
use super::plan::plan_request;
use super::topic_limits::estimate_retained;
use crate::client::{Client, ClusterMetadata};
use crate::engine::{AdminStore, Confirmed};
use crate::host::launch::entered_container;
use crate::host::pod::Pod;
use crate::host::pod::spec::STRIMZI_CLUSTER_LABEL;
use crate::ops::cluster::HostBroker;
use crate::ops::cluster::connection::LiveClient;
use crate::ops::offline::{planning_options, writable_state_dir};
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::{AdminAction, AdminFolder, AdminPlan, AdminRequest, PendingLimit, PlanCommand};
use crate::present::admin::review::action_text;
use crate::present::command_line::short_hash;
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

    /// Returns the plan of `request`, with the figures and commands that its review shows.
    pub(crate) async fn plan(self, request: &AdminRequest) -> Result<AdminPlan, OpError> {
        let plan = self.draft(request).await?;
        let mut estimates = Vec::new();
        for part in plan.parts() {
            estimates.extend(estimate_retained(self.client, part).await);
        }
        Ok(AdminPlan { retained: estimates, operator_commands: topic_operator_commands(self.host, &plan), ..plan })
    }

    /// Returns the plan without the figures that only its review needs.
    pub(crate) async fn draft(self, request: &AdminRequest) -> Result<AdminPlan, OpError> {
        plan_request(self, &in_broker_paths(request)).await
    }

    /// Returns the gate of `plan`. `arguments` are those of the command that makes the plan; `None` in the dashboard.
    pub(crate) fn gate(self, plan: &'a AdminPlan, arguments: Option<&'a str>) -> Gate<'a> {
        Gate { context: self.context, client: self.client, plan, command_arguments: arguments }
    }

    /// Returns the command of Kafka's own tools that makes the same change as `plan`.
    pub(crate) fn kafka_command(self, plan: &AdminPlan) -> String {
        plan.kafka_command(&client_options(self.context, self.client))
    }

    /// Returns this host's broker if it belongs to the cluster and is not running.
    pub(crate) fn stopped_host(&self, metadata: &ClusterMetadata) -> Option<&HostBroker> {
        self.host.filter(|host| {
            host.cluster_id.is_some() && host.cluster_id == metadata.cluster_id && !metadata.is_online(host.node_id)
        })
    }

    /// Returns the plan of `request` if it changes something and passes the gate. Nothing is stored.
    pub(crate) async fn passing_plan(self, request: &AdminRequest) -> Option<AdminPlan> {
        writable_state_dir(self.context)?;
        let plan = self.draft(request).await.ok()?;
        let arguments = shell::join(request.arguments());
        self.gate(&plan, Some(&arguments)).check(Confirmed::ByHash).await.ok()?;
        (!plan.changes_nothing()).then_some(plan)
    }

    /// Works like [`Self::passing_plan`], but also rejects topic settings that Kafka would ignore or not work with.
    async fn trial(self, request: &AdminRequest) -> Option<AdminPlan> {
        let plan = self.passing_plan(request).await?;
        // The gate lets the operator apply such settings. For all other actions, it has checked the rules.
        for part in plan.parts().iter().filter(|part| matches!(part.act, AdminAction::TopicConfigs { .. })) {
            if !broken_rules(self.client, part).await.is_empty() {
                return None;
            }
        }
        Some(plan)
    }

    /// Returns the step of `request` if it passes its trial. `code` names the step's problem in the JSON output.
    pub(crate) async fn propose(self, request: &AdminRequest, code: &str) -> Option<NextStep> {
        let plan = self.trial(request).await?;
        Some(change_step(self.context, &action_text(&plan), request.clone(), code))
    }
}

impl LiveClient {
    pub(crate) fn admin<'a>(&'a self, context: &'a Context) -> ClusterAdmin<'a> {
        ClusterAdmin { context, client: &self.client, host: self.local_broker.as_ref() }
    }
}

/// Returns `request` with a log dir of this host under the path that the broker's container has for it.
pub(crate) fn in_broker_paths(request: &AdminRequest) -> AdminRequest {
    let mut request = request.clone();
    if let AdminRequest::Move { to: Some(dir), .. } | AdminRequest::Cordon { dir, .. } = &mut request {
        *dir = entered_container().as_seen_by_broker(dir.as_ref()).display().to_string();
    }
    request
}

/// Stores a plan with its list of lost records, so that its hash can apply it. A read-only session stores nothing.
pub(crate) fn store_plan(context: &Context, plan: &AdminPlan) -> Result<(), OpError> {
    if context.read_only_reason().is_some() {
        return Ok(());
    }
    Ok(AdminStore::new(&context.state_dir()?.value).save(plan)?)
}

/// Returns the stored plan whose hash starts with `prefix`.
pub(crate) fn find_plan(context: &Context, folder: AdminFolder, prefix: &str) -> Result<AdminPlan, OpError> {
    Ok(AdminStore::new(&context.state_dir()?.value).find(prefix, folder)?)
}

/// Returns the error for a stored plan that does something other than the command with these `arguments`.
pub(crate) fn other_command_error(context: &Context, plan: &AdminPlan, arguments: &str) -> OpError {
    let hash = short_hash(&plan.hash);
    let what = action_text(plan);
    OpError::usage(format!("plan {hash} belongs to a different command ({what})")).code(ErrorCode::PlanMismatch).hint(
        format!("Nothing was changed. Show this command's own plan and hash: {}", krescue_command(context, arguments)),
    )
}

/// Returns the step that runs the subcommand `arguments`. The caller has asked the gate about its plan.
pub(crate) fn subcommand_step(context: &Context, action: &str, arguments: &[String], code: Option<&str>) -> NextStep {
    let arguments = [planning_options(context).arguments().as_slice(), arguments].concat();
    NextStep { code: code.map(str::to_owned), ..NextStep::plan(action.to_owned(), arguments) }
}

/// Works like [`subcommand_step`], for a `request` that the dashboard can open too.
pub(crate) fn change_step(context: &Context, action: &str, request: AdminRequest, code: &str) -> NextStep {
    request_step(context, action, request, false).with_code(code)
}

/// Works like [`change_step`], for topic settings that are meant to stay.
pub(crate) fn lasting_step(context: &Context, action: &str, request: AdminRequest, code: &str) -> NextStep {
    request_step(context, action, request, true).with_code(code)
}

fn request_step(context: &Context, action: &str, request: AdminRequest, is_lasting: bool) -> NextStep {
    let arguments = request.command_line().lasting(is_lasting).with(&planning_options(context)).arguments();
    StepKind::Plan(PlanCommand { action: action.to_owned(), arguments, change: Some(Box::new(request)), is_lasting })
        .into()
}

/// Returns the plan of `request` if it passes its trial, for a caller that describes the step itself.
pub(crate) async fn trial_plan(context: &Context, client: &Client, request: &AdminRequest) -> Option<AdminPlan> {
    ClusterAdmin::new(context, client).trial(request).await
}

/// Works like [`trial_plan`], for retention limits that were chosen while the broker was down. If the operator chose
/// all the values, and krescue none (`is_proposed`), passing the gate is enough.
pub(crate) async fn trial_plan_of_limits(
    context: &Context,
    client: &Client,
    limits: &[PendingLimit],
) -> Option<AdminPlan> {
    let admin = ClusterAdmin::new(context, client);
    let request = PendingLimit::request(limits);
    if limits.iter().any(|limit| limit.is_proposed) {
        return admin.trial(&request).await;
    }
    admin.passing_plan(&request).await
}

/// Returns the commands that make the changes of `plan` in the `KafkaTopic` resources too, if Strimzi runs the broker.
fn topic_operator_commands(host: Option<&HostBroker>, plan: &AdminPlan) -> Vec<String> {
    let pod = Pod::current();
    let has_label = pod.and_then(|pod| pod.with_spec(|spec| spec.label(STRIMZI_CLUSTER_LABEL).map(drop))).is_some();
    if !has_label && !host.is_some_and(has_strimzi_log_dirs) {
        return Vec::new();
    }
    let options = pod.map_or_default(Pod::kubectl_options);
    let patch = |action: &AdminAction| {
        let AdminAction::TopicConfigs { topic, changes } = action else {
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

/// Recognizes Strimzi by its fixed log dir paths. This works without the pod's label, as after a plain `kubectl exec`.
fn has_strimzi_log_dirs(host: &HostBroker) -> bool {
    let name = format!("kafka-log{}", host.node_id);
    host.log_dirs.iter().any(|dir| dir.to_string_lossy().starts_with("/var/lib/kafka/data") && dir.ends_with(&name))
}
