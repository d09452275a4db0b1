//! Passes keys and results to the open form.

use super::common::notify;
use crate::dashboard::action::Action;
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::move_replica;
use crate::dashboard::forms::next_step::state::Resume;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::update::step_back;
use crate::dashboard::forms::recover::state::Step;
use crate::dashboard::forms::stack::{cancel_request, close, current, push};
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::forms::{next_step, plan, recover, retention, route, service, shell_commands, truncate};
use crate::dashboard::state::State;
use crate::dashboard::state::advice::Refused;
use crate::dashboard::state::notice::Level;
use crate::dashboard::state::view::Pending;
use crate::dashboard::verdict::wording::sentence;

/// Checks whether a form waits for the answer to an [`Effect::Plan`].
fn waits_for_plan(form: &Overlay) -> bool {
    match form {
        Overlay::Planning => true,
        Overlay::Recover(form) => form.step == Step::Scanning,
        _ => false,
    }
}

/// Handles a key of the open form.
pub(super) fn on_action(state: &mut State, action: &Action, effects: &mut Effects) {
    let Some(form) = current(state).cloned() else {
        return;
    };
    match form {
        Overlay::Recover(form) if matches!(form.step, Step::Choosing(1..)) => {
            recover::update::on_action(state, form, action, effects);
        }
        Overlay::Service(form) => service::update::on_action(state, *form, action, effects),
        Overlay::Route(form) => route::update::on_action(state, *form, action, effects),
        form if *action == Action::Back => {
            if waits_for_plan(&form) {
                state.view.pending = Pending::Nothing;
                effects.push(Effect::CancelPlan);
            }
            close(state);
            if !matches!(form, Overlay::Commands(_)) {
                step_back(state);
            }
        }
        Overlay::Commands(page) => shell_commands::update::on_action(state, page, action, effects),
        Overlay::Recover(form) => recover::update::on_action(state, form, action, effects),
        Overlay::Truncate(form) => truncate::update::on_action(state, form, action, effects),
        Overlay::Move(form) => move_replica::update::on_action(state, form, action, effects),
        Overlay::Version(form) => next_step::update::on_version_action(state, form, action, effects),
        Overlay::Refused(refused) => {
            if let (Some(step), Action::Enter | Action::Choose('R')) = (refused.step, action) {
                next_step::update::open_step(state, &step, Resume::NextStep, effects);
            }
        }
        _ => {}
    }
}

/// Takes the result of what the open form has submitted.
pub(super) fn on_result(state: &mut State, request: Submission, answer: FormResult, effects: &mut Effects) {
    let dialogs = &mut state.view.dialogs;
    if dialogs.request.as_ref() != Some(&request) {
        return;
    }
    if let FormResult::Progress { done, total } = answer {
        dialogs.progress = Some((done, total));
        return;
    }
    dialogs.request = None;
    match (current(state).cloned(), answer) {
        (Some(Overlay::Truncate(form)), answer) => truncate::update::on_answer(state, form, answer),
        (Some(Overlay::Recover(_)), FormResult::Failed(cause)) => {
            close(state);
            let text = sentence(&cause);
            notify(state, effects, Level::Error, &text);
        }
        (Some(Overlay::Recover(form)), answer) => {
            recover::update::on_answer(state, form, (request, answer), effects);
        }
        _ => {}
    }
}

/// Shows why no plan could be made, unless the operator has stopped waiting for it.
pub(super) fn on_refused(state: &mut State, refused: Refused, effects: &mut Effects) {
    let waits_in_form = state.view.dialogs.request.take().is_some();
    if state.view.pending == Pending::ShowPlan || waits_in_form {
        (state.view.pending, state.view.notice) = (Pending::Nothing, None);
        retention::update::on_plan_failed(state, &refused.cause);
        push(state, Overlay::Refused(refused), effects);
    }
}

/// Cleans up after the dialogs that were closed, by a key or by any other event.
pub(super) fn after_event(state: &mut State, effects: &mut Effects) {
    let is_waiting = current(state).is_some_and(|form| waits_for_plan(form));
    if is_waiting && state.view.pending != Pending::ShowPlan {
        close(state);
    }
    let is_planning = state.view.pending == Pending::ShowPlan || state.world.live_work.is_some();
    if !is_planning && state.view.all_overlays().next().is_none() {
        state.view.dialogs.origin = None;
    }
    let has_plan = state.view.all_overlays().any(Overlay::is_plan);
    if !has_plan {
        plan::open::forget(state);
    }
    match current(state) {
        Some(Overlay::Planning) | None => cancel_request(state, effects),
        // The form that a cancelled plan returns to makes a new one.
        Some(Overlay::Recover(form)) if matches!(form.step, Step::Choosing(_)) => {}
        Some(_) => return,
    }
    if !has_plan && let Some((hash, _)) = state.view.dialogs.chosen_plan.take() {
        state.world.plan.take_if(|shown| shown.hash == hash);
    }
}
