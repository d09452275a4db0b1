//! The state that the dialogs share.

use std::collections::HashMap;
use std::sync::Arc;

use super::overlay::Overlay;
use super::plan::state::{CheckedChange, Review};
use super::submission::Submission;
use crate::dashboard::state::advice::PlanFacts;
use crate::dashboard::state::world::ShownPlan;
use crate::plan::{AdminRequest, BrokerResult};
use crate::route::next_step::NextStep;

#[derive(Debug, Clone, Default)]
pub struct DialogsView {
    /// The content of the open plan dialog. Only one is open at a time.
    pub(crate) review: Option<Review>,
    /// The request that the open form waits for. The reply to any other is ignored.
    pub(crate) request: Option<Submission>,
    /// How many bytes that request has read, and how many it will read.
    pub(crate) progress: Option<(u64, u64)>,
    /// The hash of the plan that answers a [`Submission`], and that request. Cancelling discards the plan.
    pub(crate) chosen_plan: Option<(String, Submission)>,
    pub(crate) facts: Option<Arc<PlanFacts>>,
    /// The titles of applied plans, by hash.
    pub(crate) applied_titles: HashMap<String, String>,
    /// For each plan that only later plans block, the one to undo first.
    pub(crate) undo_first: HashMap<String, String>,
    /// The plans for the running cluster that this session has made, by hash.
    pub(crate) checked_plans: HashMap<String, Arc<CheckedChange>>,
    /// Whether the open plan for the running cluster will be applied as a lasting change.
    pub(crate) is_lasting: bool,
    /// The requested retention limit that solves a lack of space permanently. Its plan opens as a lasting change.
    pub(crate) lasting_request: Option<AdminRequest>,
    /// What the applied changes have freed, by hash.
    pub(crate) broker_results: HashMap<String, Vec<BrokerResult>>,
    /// The form that led to the open plan, to which Esc returns.
    pub(crate) origin: Option<Overlay>,
    /// The id of the newest dialog that starts or stops the broker.
    pub(crate) last_service_form: u64,
}

impl DialogsView {
    /// Returns the request of a form that the plan `hash` answers.
    pub(crate) fn request_of(&self, hash: &str) -> Option<&Submission> {
        let (chosen, request) = self.chosen_plan.as_ref()?;
        (chosen == hash).then_some(request)
    }

    pub(crate) fn facts_of(&self, shown: &ShownPlan) -> Arc<PlanFacts> {
        let known = self.facts.clone().filter(|facts| facts.hash == shown.hash);
        known.unwrap_or_else(|| Arc::new(PlanFacts::of_plan(&shown.hash, &shown.plan)))
    }

    /// Returns the step that resolves the refusal, if the preconditions of the plan `hash` are not met.
    pub(crate) fn step_after(&self, hash: &str) -> Option<&NextStep> {
        let facts = self.facts.as_ref().filter(|facts| facts.hash == hash)?;
        facts.refusal()?.step.as_ref()
    }
}
