//! The next steps that change the running cluster. Each has passed the gate, and keeps to Kafka's rules.

use super::route::Route;
use super::rules::broken_rules;
use crate::check::step::{NextStep, StepKind};
use crate::client::Client;
use crate::engine::Confirmed;
use crate::ops::Context;
use crate::ops::offline::{planning_options, writable_state_dir};
use crate::plan::{AdminPlan, ChangeRequest, ClusterRequest, LiveAction, PendingLimit};
use crate::present::admin::review::action_text;
use crate::terms::shell;

/// Returns the step that runs the subcommand `arguments`. The caller has asked the gate about its plan.
pub(crate) fn step(context: &Context, action: &str, arguments: &[String], code: Option<&str>) -> NextStep {
    let arguments = [planning_options(context).arguments().as_slice(), arguments].concat();
    NextStep { code: code.map(str::to_owned), ..NextStep::plan(action.to_owned(), arguments) }
}

/// Works like [`step`], for a `request` that the dashboard can open too.
pub(crate) fn change_step(context: &Context, action: &str, request: impl Into<ChangeRequest>, code: &str) -> NextStep {
    request_step(context, action, request.into(), false).with_code(code)
}

/// Works like [`change_step`], for topic settings that are meant to stay.
pub(crate) fn lasting_step(context: &Context, action: &str, request: ChangeRequest, code: &str) -> NextStep {
    request_step(context, action, request, true).with_code(code)
}

fn request_step(context: &Context, action: &str, request: ChangeRequest, is_lasting: bool) -> NextStep {
    let arguments = request.command_line().lasting(is_lasting).with(&planning_options(context)).arguments();
    StepKind::Plan { action: action.to_owned(), arguments, change: Some(Box::new(request)), is_lasting }.into()
}

impl Route<'_> {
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

/// Returns the plan of `request` if it passes its trial, for a caller that describes the step itself.
pub(crate) async fn trial(
    context: &Context,
    client: &Client,
    request: &(impl Clone + Into<ChangeRequest>),
) -> Option<AdminPlan> {
    Route::new(context, client).trial(request.clone().into()).await
}

/// Works like [`trial`], for the limits that have waited for a broker. Those of the operator may break a rule.
pub(crate) async fn trial_of_pending(context: &Context, client: &Client, limits: &[PendingLimit]) -> Option<AdminPlan> {
    let route = Route::new(context, client);
    let request = PendingLimit::request(limits);
    if limits.iter().any(|limit| limit.is_proposed) {
        return route.trial(request).await;
    }
    route.passing_plan(request).await
}
