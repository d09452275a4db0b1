//! Opens the plan dialog.

use super::state::{PlanDialog, Review};
use crate::dashboard::action::{Operation, Target};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::shell_commands;
use crate::dashboard::operation;
use crate::dashboard::state::State;
use crate::dashboard::state::advice::Refused;
use crate::dashboard::state::notice::Level;
use crate::dashboard::state::world::{BrokerActivity, ShownPlan};
use crate::plan::PlanKind;
use crate::present::review::PlanReview;
use crate::present::text::with_period;

pub(super) const ALREADY_APPLIED: &str = "This plan was already applied.";

/// Opens the newest offline plan.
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
        ..Review::new(&content, &state.offline_review_context(shown), shell_commands::text::plan_command(state, shown))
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
    view.notice.take_if(|notice| notice.level == Level::Note);
    effects.push(Effect::DrainInput);
}

/// Drops the content of a closed plan dialog, and ends write mode if it was enabled there.
pub(crate) fn forget(state: &mut State) {
    let review = state.view.dialogs.review.take();
    if review.is_some_and(|review| review.write_mode.is_some()) {
        state.session.disarm();
    }
}

/// Returns the gate's refusal, or what has changed in this session since the gate was asked.
pub(super) fn offline_obstacle(state: &State, shown: &ShownPlan) -> Option<String> {
    let cannot = |why: &String| with_period(&format!("This plan cannot be applied: {why}"));
    let because = |holds: bool, text: &str| holds.then(|| text.to_owned());
    // A cleanup of an offline log dir does not need the broker stopped.
    let operation = if shown.plan.beside_broker { Operation::AskFree } else { Operation::Recover(Target::All) };
    let gate = || match &state.view.dialogs.facts_of(shown).gate {
        Some(answer) => answer.as_ref().err().map(Refused::text),
        None if shown.beside == BrokerActivity::LiveBroker => {
            Some("The broker was running when this plan was made. Make a new plan.".to_owned())
        }
        None if !shown.plan.needs_kafka_version() => None,
        None => state.world.broker.as_ref()?.act_refused.as_ref().map(cannot),
    };
    because(shown.applied, ALREADY_APPLIED)
        .or_else(|| because(shown.changes_nothing(), "There is nothing to apply."))
        .or_else(|| state.session.refusal())
        .or_else(gate)
        .or_else(|| operation::rules::refusal(state, &operation))
        .or_else(|| shown.unstored.as_ref().map(cannot))
}
