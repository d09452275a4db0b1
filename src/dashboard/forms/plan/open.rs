//! Asks for a plan, and opens the plan dialog. An *offline* plan changes this broker's files. The *gate* checks its
//! preconditions, and its *hand-over* is the checkpoints and the marker that it writes for Kafka's next startup.

use super::state::{PlanDialog, PlanDialogContent};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::recover::state::{RecoverForm, RecoverStage};
use crate::dashboard::forms::shell_commands;
use crate::dashboard::forms::stack;
use crate::dashboard::forms::submission::Submission;
use crate::dashboard::operation::{admin, rules};
use crate::dashboard::state::State;
use crate::dashboard::state::advice::PlanRefusal;
use crate::dashboard::state::logs::VerifyScope;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::view::PendingAction;
use crate::dashboard::state::world::CurrentPlan;
use crate::dashboard::update::common::notify;
use crate::plan::cleanup::CleanupRequest;
use crate::plan::{AdminRequest, PlanKind};
use crate::present::offline::has_work;
use crate::present::offline::request::Request;
use crate::present::review::PlanReview;
use crate::present::text::with_period;

pub(super) const ALREADY_APPLIED: &str = "This plan was already applied.";

/// Plans a cleanup. The form that asked for it stays open below the plan.
pub(crate) fn request_cleanup(state: &mut State, request: CleanupRequest, effects: &mut Effects) {
    state.view.pending = PendingAction::ShowPlan;
    state.view.show_notice(NoticeLevel::Note, "Preparing the plan…", state.now);
    effects.push(Effect::Plan(Request::Cleanup(request)));
}

/// Returns the recovery of the whole broker, with the hand-over that is selected.
pub(crate) fn whole_recovery_request(state: &State) -> Request {
    Request::recovery(state.view.hand_over)
}

/// Checks whether the newest plan can be shown for `request` without planning again: it is that recovery, made for a
/// stopped broker since the last scan, without a form's choices, and neither applied nor refused.
pub(crate) fn can_reuse_plan(state: &State, request: &Request) -> bool {
    state.world.plan.as_ref().is_some_and(|shown| {
        !shown.is_applied
            && !shown.were_dirs_in_use
            && shown.request == *request
            && state.world.logs.scanned_at <= Some(shown.made_at)
            && shown.plan.act == PlanKind::Recover
            && state.view.dialogs.submission_of(&shown.hash).is_none()
            && state.view.dialogs.facts_of(shown).refusal().is_none()
    })
}

/// Requests an offline plan, and shows a waiting dialog until it is ready.
pub(crate) fn plan_offline(state: &mut State, request: Request, effects: &mut Effects) {
    plan_for_form(state, Overlay::AwaitingPlan, request, effects);
}

/// Requests a plan, and shows `form` until the plan is ready.
pub(crate) fn plan_for_form(state: &mut State, form: Overlay, request: Request, effects: &mut Effects) {
    state.view.pending = PendingAction::ShowPlan;
    state.view.dialogs.request_progress = None;
    stack::open_form_alone(state, form);
    plan_without_dialog(state, request, effects);
}

pub(crate) fn plan_without_dialog(state: &mut State, request: Request, effects: &mut Effects) {
    // Only a recovery of the whole broker starts a scan for the Recovery pane. `None` says that it is no verification.
    if request.recovers_whole_broker() {
        let is_read_only = state.session.read_only_reason().is_some();
        state.world.logs.on_scan_requested(None, is_read_only);
    }
    effects.push(Effect::Plan(request));
}

/// Starts a verification, which updates the rows of the Recovery pane.
pub(crate) fn start_verify(state: &mut State, scope: VerifyScope, effects: &mut Effects) {
    let is_read_only = state.session.read_only_reason().is_some();
    state.world.logs.on_scan_requested(Some(scope.clone()), is_read_only);
    effects.push(Effect::Verify(scope));
}

/// Sends a form's request for a plan. The recovery form serves as the dialog that waits for it.
pub(crate) fn submit_and_wait(state: &mut State, submission: Submission, effects: &mut Effects) {
    let form = RecoverForm { stage: RecoverStage::Planning, ..RecoverForm::default() };
    stack::open_form_alone(state, Overlay::Recover(form));
    stack::send_request(state, submission, effects);
}

/// Requests the plan of a change, unless another request is in progress.
pub(crate) fn plan_change(state: &mut State, request: AdminRequest, effects: &mut Effects) {
    match admin::busy_refusal(state) {
        Some(why) => notify(state, effects, NoticeLevel::Warn, &why),
        None => start_admin_planning(state, Effect::PlanChange(request), effects),
    }
}

/// Closes all dialogs, and runs `planning`, an effect that plans a change to the running cluster.
pub(crate) fn start_admin_planning(state: &mut State, planning: Effect, effects: &mut Effects) {
    state.view.overlays.clear();
    state.world.pending_admin_request = Some("preparing a plan".to_owned());
    state.view.show_notice(NoticeLevel::Note, "Asking the brokers for the effect of the change…", state.now);
    effects.push(planning);
}

pub(crate) fn show_offline_plan(state: &mut State, effects: &mut Effects) {
    let Some(shown) = &state.world.plan else { return };
    let facts = state.view.dialogs.facts_of(shown);
    let content = PlanReview::of_offline(&shown.plan, &shown.hash, &facts.loss)
        .with_backup_fits(&facts.backup_fits)
        .with_copy_text(facts.move_text.as_deref());
    let review = PlanDialogContent {
        is_recovery: shown.plan.act == PlanKind::Recover && shown.plan.undoes.is_none(),
        ..PlanDialogContent::new(
            &content,
            &state.offline_review_context(shown),
            shell_commands::plan_command(state, shown),
        )
    };
    let dialog = PlanDialog::new(shown.hash.clone(), None, offline_obstacle(state, shown));
    // If the operator has frozen the screen, it shows an older state. A plan must not be shown over that.
    state.frozen = None;
    state.view.recovery_table.mark_outdated();
    show_plan_dialog(state, dialog, review, effects);
}

/// Opens a plan dialog in place of any other plan dialog or waiting form.
pub(super) fn show_plan_dialog(
    state: &mut State,
    dialog: PlanDialog,
    review: PlanDialogContent,
    effects: &mut Effects,
) {
    drop_review(state);
    let view = &mut state.view;
    if let Some(viewer) = &mut view.record_viewer {
        // Only one plan is open at a time, so the record viewer forgets the plan dialog from which it was opened.
        viewer.covered_dialogs = Vec::new();
        viewer.plan_loss = None;
    }
    view.overlays.retain(|overlay| !overlay.is_plan() && !overlay.is_form());
    view.overlays.push(Overlay::Plan(dialog));
    view.dialogs.review = Some(review);
    view.notice.take_if(|notice| notice.level == NoticeLevel::Note);
    effects.push(Effect::DiscardTypeAhead);
}

/// Drops the content of a closed plan dialog, and ends write mode if it was enabled there.
pub(crate) fn drop_review(state: &mut State) {
    if state.view.dialogs.review.take().is_some_and(|review| review.write_enabled_by.is_some()) {
        state.session.disable_writes();
    }
}

/// Returns the first reason why the plan cannot be applied even in write mode, including what has changed in this
/// session since the gate was asked.
pub(super) fn offline_obstacle(state: &State, shown: &CurrentPlan) -> Option<String> {
    if shown.is_applied {
        return Some(ALREADY_APPLIED.to_owned());
    }
    if !has_work(&shown.plan) {
        return Some("There is nothing to apply.".to_owned());
    }
    let cannot_apply = |why: &String| with_period(&format!("This plan cannot be applied: {why}"));
    // A cleanup of an offline log dir does not need the broker stopped.
    let host_refusal = if shown.plan.beside_broker { rules::busy_refusal } else { rules::offline_refusal };
    // The `None` arms stand in if the gate was not asked. `act_refused` forbids plans that need the Kafka version.
    let gate_refusal = || match &state.view.dialogs.facts_of(shown).gate_result {
        Some(gate_result) => gate_result.as_ref().err().map(PlanRefusal::text),
        None if shown.were_dirs_in_use => {
            Some("The broker was running when this plan was made. Make a new plan.".to_owned())
        }
        None if !shown.plan.needs_kafka_version() => None,
        None => state.world.broker.as_ref()?.act_refused.as_ref().map(cannot_apply),
    };
    let refusal = state.session.write_refusal().or_else(gate_refusal).or_else(|| host_refusal(state));
    refusal.or_else(|| shown.why_not_stored.as_ref().map(cannot_apply))
}
