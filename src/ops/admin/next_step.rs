//! The next steps that change the running cluster. Each has passed the gate.

use super::account::AdminPlan;
use super::gate::Gate;
use super::plan::plan_request;
use crate::check::step::{NextStep, StepKind};
use crate::client::Client;
use crate::engine::Confirmed;
use crate::ops::Context;
use crate::ops::offline::{global_arguments, writable_state_dir};
use crate::plan::{AdminRequest, LiveAction, LivePlan};

/// Returns the step that runs the subcommand `arguments`. The caller has asked the gate about its plan.
pub(crate) fn step(context: &Context, action: &str, arguments: &[String], code: Option<&str>) -> NextStep {
    NextStep {
        kind: StepKind::Plan {
            action: action.to_owned(),
            arguments: [global_arguments(context).as_slice(), arguments].concat(),
        },
        code: code.map(str::to_owned),
    }
}

/// Returns the plan of `request` if it changes something and passes the gate. Nothing is stored.
pub(crate) async fn trial(context: &Context, client: &Client, request: &AdminRequest) -> Option<AdminPlan> {
    writable_state_dir(context)?;
    let made = plan_request(context, client, request).await.ok()?;
    let gate = Gate { context, client, plan: &made.plan, words: Some(request.command_text()) };
    gate.check(Confirmed::ByHash).await.ok()?;
    (!changes_nothing(&made.plan)).then_some(made)
}

/// Checks whether the cluster already is as `plan` would leave it. A restore always drops its saved values.
pub(crate) fn changes_nothing(plan: &LivePlan) -> bool {
    match &plan.act {
        _ if plan.restores.is_some() => false,
        LiveAction::TopicConfigs { changes, .. } => changes.iter().all(|it| it.value == it.before),
        LiveAction::DeleteRecords { before, log_start, .. } => before <= log_start,
        LiveAction::ProducerQuota { bytes_per_s, before, .. } => bytes_per_s == before,
        _ => false,
    }
}
