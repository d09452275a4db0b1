//! Asks for a plan.

use super::admin_state::LiveWork;
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::recover::state::{RecoverForm, Step};
use crate::dashboard::forms::stack::{open, request};
use crate::dashboard::forms::submission::Submission;
use crate::dashboard::operation;
use crate::dashboard::state::State;
use crate::dashboard::state::notice::Level;
use crate::dashboard::state::plan_request::{PlanRequest, Scope};
use crate::dashboard::state::view::Pending;
use crate::dashboard::state::world::BrokerActivity;
use crate::dashboard::update::common::notify;
use crate::plan::{ChangeRequest, HandOver, PlanKind};
use crate::present::cleanup::request::CleanupRequest;

pub(crate) fn request_without_hand_over(scope: Scope) -> PlanRequest {
    PlanRequest { scope, hand_over: HandOver::None, ..PlanRequest::default() }
}

/// Plans a cleanup. The form that asked for it stays open below the plan.
pub(crate) fn clean_up(state: &mut State, request: CleanupRequest, effects: &mut Effects) {
    state.view.pending = Pending::ShowPlan;
    state.view.tell(Level::Note, "Preparing the plan…", state.now);
    let request = request_without_hand_over(Scope::Cleanup(request));
    effects.push(Effect::Plan(request));
}

pub(crate) fn recovery_request(state: &State, scope: Scope) -> PlanRequest {
    PlanRequest {
        hand_over: match scope {
            Scope::All => state.view.hand_over.0,
            _ => state.view.hand_over.unless_clean(),
        },
        scope,
        ..PlanRequest::default()
    }
}

/// Checks whether the newest plan answers `request` and is not older than the newest scan.
pub(crate) fn is_planned(state: &State, request: &PlanRequest) -> bool {
    state.world.plan.as_ref().is_some_and(|shown| {
        !shown.applied
            && shown.beside == BrokerActivity::Nobody
            && shown.request == *request
            && state.world.logs.scanned_at() <= Some(shown.made)
            && shown.plan.act == PlanKind::Recover
            && state.view.dialogs.request_of(&shown.hash).is_none()
            && state.view.dialogs.facts_of(shown).refusal().is_none()
    })
}

pub(crate) fn plan(state: &mut State, request: PlanRequest, effects: &mut Effects) {
    plan_for_form(state, Overlay::Planning, request, effects);
}

/// Requests a plan, and shows `form` until the plan is ready.
pub(crate) fn plan_for_form(state: &mut State, form: Overlay, request: PlanRequest, effects: &mut Effects) {
    state.view.pending = Pending::ShowPlan;
    state.view.dialogs.progress = None;
    open(state, form);
    send(state, request, effects);
}

pub(crate) fn send(state: &mut State, request: PlanRequest, effects: &mut Effects) {
    let is_read_only = state.session.forbidden().is_some();
    state.world.logs.on_requested(&request, is_read_only);
    effects.push(Effect::Plan(request));
}

/// Starts the check of the batches that a recovery has skipped.
pub(crate) fn verify_skipped(state: &mut State, effects: &mut Effects) {
    send(state, PlanRequest { verifies: true, ..request_without_hand_over(Scope::Skipped) }, effects);
}

/// Waits for the plan that answers `wanted`.
pub(crate) fn submit(state: &mut State, wanted: Submission, effects: &mut Effects) {
    let form = RecoverForm { step: Step::Planning, ..RecoverForm::default() };
    open(state, Overlay::Recover(form));
    request(state, wanted, effects);
}

/// Requests the plan of a change, unless another request is in progress.
pub(crate) fn plan_change(state: &mut State, request: impl Into<ChangeRequest>, effects: &mut Effects) {
    match operation::admin::busy(state) {
        Some(why) => notify(state, effects, Level::Warn, &why),
        None => ask_brokers(state, Effect::PlanChange(request.into()), effects),
    }
}

/// Requests a plan with the effect that makes it.
pub(crate) fn ask_brokers(state: &mut State, make: Effect, effects: &mut Effects) {
    state.view.overlays.clear();
    state.world.live_work = Some(LiveWork { what: "preparing a plan".to_owned(), since: state.now });
    let text = "Asking the brokers for the effect of the change…";
    state.view.tell(Level::Note, text, state.now);
    effects.push(make);
}
