//! The state that the dialogs share, or that outlives one of them. An *offline* plan changes this broker's files.

use std::collections::HashMap;
use std::sync::Arc;

use super::overlay::Overlay;
use super::plan::state::{CheckedAdminPlan, PlanDialogContent};
use super::submission::Submission;
use crate::dashboard::state::advice::PlanFacts;
use crate::dashboard::state::world::CurrentPlan;
use crate::plan::{AdminRequest, BrokerResult};
use crate::route::next_step::NextStep;

#[derive(Debug, Clone, Default)]
pub struct DialogsState {
    /// The content of the open plan dialog. Only one is open at a time.
    pub(crate) review: Option<PlanDialogContent>,
    /// The request that the open form waits for. The reply to any other is ignored.
    pub(crate) pending_request: Option<Submission>,
    /// How many bytes that request has read, and how many it will read.
    pub(crate) request_progress: Option<(u64, u64)>,
    /// The hash of the plan that was made for a form, and the form's request. Cancelling discards the plan.
    pub(crate) form_plan: Option<(String, Submission)>,
    /// What the planning thread has found out about the newest offline plan, such as its loss.
    pub(crate) plan_facts: Option<Arc<PlanFacts>>,
    pub(crate) applied_titles: HashMap<String, String>,
    /// For each applied plan whose undo only later plans block, the hash of the one to undo first.
    pub(crate) undo_blockers: HashMap<String, String>,
    /// The plans for the running cluster that this session has made, by hash.
    pub(crate) admin_plans: HashMap<String, Arc<CheckedAdminPlan>>,
    /// Whether the open plan for the running cluster is meant to stay, and not to be restored after the emergency.
    pub(crate) is_lasting: bool,
    /// The requested retention limit that solves a lack of space permanently. Its plan opens as a lasting change.
    pub(crate) lasting_request: Option<AdminRequest>,
    /// What the applied changes have freed, by hash.
    pub(crate) broker_results: HashMap<String, Vec<BrokerResult>>,
    /// The form that led to the open plan, to which Esc returns.
    pub(crate) origin_form: Option<Overlay>,
    pub(crate) last_service_form_id: u64,
}

impl DialogsState {
    /// Returns the request of a form that the plan `hash` answers.
    pub(crate) fn submission_of(&self, hash: &str) -> Option<&Submission> {
        let (planned_hash, request) = self.form_plan.as_ref()?;
        (planned_hash == hash).then_some(request)
    }

    /// Returns the facts that came with the plan, or else those that follow from the plan alone.
    pub(crate) fn facts_of(&self, shown: &CurrentPlan) -> Arc<PlanFacts> {
        let received = self.plan_facts.clone().filter(|facts| facts.hash == shown.hash);
        received.unwrap_or_else(|| Arc::new(PlanFacts::of_plan(&shown.hash, &shown.plan)))
    }

    /// Returns the step that resolves the refusal, if the preconditions of the plan `hash` are not met.
    pub(crate) fn step_after_refusal(&self, hash: &str) -> Option<&NextStep> {
        let facts = self.plan_facts.as_ref().filter(|facts| facts.hash == hash)?;
        facts.refusal()?.step.as_ref()
    }
}
