//! Asks for a plan, and opens the plan dialog. An *offline* plan changes this broker's files. The *gate* checks its
//! preconditions, and its *hand-over* is the checkpoints and the marker that it writes for Kafka's next startup.

use super::state::{PlanDialog, Review};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::recover::state::{RecoverForm, RecoverStage};
use crate::dashboard::forms::shell_commands;
use crate::dashboard::forms::stack;
use crate::dashboard::forms::submission::Submission;
use crate::dashboard::operation::{admin, rules};
use crate::dashboard::state::State;
use crate::dashboard::state::advice::Refused;
use crate::dashboard::state::logs::VerifyScope;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::view::Pending;
use crate::dashboard::state::world::ShownPlan;
use crate::dashboard::update::common::notify;
use crate::plan::cleanup::CleanupRequest;
use crate::plan::{AdminRequest, PlanKind};
use crate::present::offline::has_work;
use crate::present::offline::request::Request;
use crate::present::review::PlanReview;
use crate::present::text::with_period;

pub(super) const ALREADY_APPLIED: &str = "This plan was already applied.";

/// Plans a cleanup. The form that asked for it stays open below the plan.
pub(crate) fn clean_up(state: &mut State, request: CleanupRequest, effects: &mut Effects) {
    state.view.pending = Pending::ShowPlan;
    state.view.tell(NoticeLevel::Note, "Preparing the plan…", state.now);
    effects.push(Effect::Plan(Request::Cleanup(request)));
}

/// Returns the recovery of the whole broker, with the hand-over that is selected.
pub(crate) fn whole_recovery(state: &State) -> Request {
    Request::recovery(state.view.hand_over)
}

/// Checks whether the newest plan can be shown for `request` without planning again: it is that recovery, made for a
/// stopped broker since the last scan, without a form's choices, and neither applied nor refused.
pub(crate) fn is_planned(state: &State, request: &Request) -> bool {
    state.world.plan.as_ref().is_some_and(|shown| {
        !shown.applied
            && !shown.was_in_use
            && shown.request == *request
            && state.world.logs.scanned_at <= Some(shown.made)
            && shown.plan.act == PlanKind::Recover
            && state.view.dialogs.request_of(&shown.hash).is_none()
            && state.view.dialogs.facts_of(shown).refusal().is_none()
    })
}

pub(crate) fn plan(state: &mut State, request: Request, effects: &mut Effects) {
    plan_for_form(state, Overlay::Planning, request, effects);
}

/// Requests a plan, and shows `form` until the plan is ready.
pub(crate) fn plan_for_form(state: &mut State, form: Overlay, request: Request, effects: &mut Effects) {
    state.view.pending = Pending::ShowPlan;
    state.view.dialogs.progress = None;
    stack::open(state, form);
    send(state, request, effects);
}

pub(crate) fn send(state: &mut State, request: Request, effects: &mut Effects) {
    // No other request starts a scan that reports into the rows.
    if request.recovers_whole_broker() {
        let is_read_only = state.session.forbidden().is_some();
        state.world.logs.on_requested(None, is_read_only);
    }
    effects.push(Effect::Plan(request));
}

/// Starts a verification, which reports into the rows.
pub(crate) fn verify(state: &mut State, scope: VerifyScope, effects: &mut Effects) {
    let is_read_only = state.session.forbidden().is_some();
    state.world.logs.on_requested(Some(scope.clone()), is_read_only);
    effects.push(Effect::Verify(scope));
}

/// Waits for the plan that answers `wanted`.
pub(crate) fn submit(state: &mut State, wanted: Submission, effects: &mut Effects) {
    let form = RecoverForm { step: RecoverStage::Planning, ..RecoverForm::default() };
    stack::open(state, Overlay::Recover(form));
    stack::request(state, wanted, effects);
}

/// Requests the plan of a change, unless another request is in progress.
pub(crate) fn plan_change(state: &mut State, request: AdminRequest, effects: &mut Effects) {
    match admin::busy(state) {
        Some(why) => notify(state, effects, NoticeLevel::Warn, &why),
        None => ask_brokers(state, Effect::PlanChange(request), effects),
    }
}

/// Requests a plan with the effect that makes it.
pub(crate) fn ask_brokers(state: &mut State, make: Effect, effects: &mut Effects) {
    state.view.overlays.clear();
    state.world.admin_work = Some("preparing a plan".to_owned());
    let text = "Asking the brokers for the effect of the change…";
    state.view.tell(NoticeLevel::Note, text, state.now);
    effects.push(make);
}

pub(crate) fn open_offline(state: &mut State, effects: &mut Effects) {
    let Some(shown) = &state.world.plan else {
        return;
    };
    let facts = state.view.dialogs.facts_of(shown);
    let content = PlanReview::of_offline(&shown.plan, &shown.hash, &facts.loss)
        .with_backup(&facts.backup)
        .with_copy(facts.copy.as_deref());
    let review = Review {
        is_recovery: shown.plan.act == PlanKind::Recover && shown.plan.undoes.is_none(),
        ..Review::new(&content, &state.offline_review_context(shown), shell_commands::plan_command(state, shown))
    };
    let dialog = PlanDialog::new(shown.hash.clone(), None, offline_obstacle(state, shown));
    // A plan must not be shown over an older, frozen screen.
    state.frozen = None;
    state.view.table.touch();
    open(state, dialog, review, effects);
}

/// Opens a plan dialog in place of any other plan dialog or waiting form.
pub(super) fn open(state: &mut State, dialog: PlanDialog, review: Review, effects: &mut Effects) {
    forget(state);
    let view = &mut state.view;
    if let Some(viewer) = &mut view.viewer {
        // Only one plan is open at a time.
        (viewer.covered, viewer.plan_loss) = (Vec::new(), None);
    }
    view.overlays.retain(|overlay| !overlay.is_plan() && !overlay.is_form());
    view.overlays.push(Overlay::Plan(dialog));
    view.dialogs.review = Some(review);
    view.notice.take_if(|notice| notice.level == NoticeLevel::Note);
    effects.push(Effect::DrainInput);
}

/// Drops the content of a closed plan dialog, and ends write mode if it was enabled there.
pub(crate) fn forget(state: &mut State) {
    let review = state.view.dialogs.review.take();
    if review.is_some_and(|review| review.write_mode.is_some()) {
        state.session.disarm();
    }
}

/// Returns the first reason why the plan cannot be applied even in write mode, including what has changed in this
/// session since the gate was asked.
pub(super) fn offline_obstacle(state: &State, shown: &ShownPlan) -> Option<String> {
    let cannot = |why: &String| with_period(&format!("This plan cannot be applied: {why}"));
    let because = |holds: bool, text: &str| holds.then(|| text.to_owned());
    // A cleanup of an offline log dir does not need the broker stopped.
    let refusal = if shown.plan.beside_broker { rules::busy } else { rules::offline_refusal };
    let gate = || match &state.view.dialogs.facts_of(shown).gate {
        Some(answer) => answer.as_ref().err().map(Refused::text),
        None if shown.was_in_use => Some("The broker was running when this plan was made. Make a new plan.".to_owned()),
        None if !shown.plan.needs_kafka_version() => None,
        None => state.world.broker.as_ref()?.act_refused.as_ref().map(cannot),
    };
    because(shown.applied, ALREADY_APPLIED)
        .or_else(|| because(!has_work(&shown.plan), "There is nothing to apply."))
        .or_else(|| state.session.refusal())
        .or_else(gate)
        .or_else(|| refusal(state))
        .or_else(|| shown.unstored.as_ref().map(cannot))
}
