//! Opens the forms and handles their keys.

mod commands;
mod next_step;
mod recover;
mod service;
mod truncate;

use crate::app::event::Level;
use crate::app::operation::Operation;
use crate::app::state::advice::Refused;
use crate::app::state::forms::recover::Step;
use crate::app::state::forms::version::Resume;
use crate::app::state::forms::{CleanupSelection, Form, FormResult, OpenForm, Submission};
use crate::app::state::{Overlay, Pending};
use crate::app::verdict::sentence;
use crate::app::{Action, AppEffect, Effects, State};

use super::acts::{self, review};
use super::{notify, segments};

pub(super) use commands::open_commands;
pub(super) use next_step::{after_refusal, on_advised, open_accept_loss, open_evacuation, open_recover};
pub(super) use recover::{on_scanned, plan, plan_choices_again};
pub(super) use service::{on_service, open_service};
pub(super) use truncate::open_truncate;

/// Opens the list of plans that can be undone.
pub(super) fn open_undo(state: &mut State, effects: &mut Effects) {
    acts::on_operation(state, Operation::ListKept, effects);
}

/// Asks for the plan of what is selected in the form that frees space.
pub(super) fn plan_cleanup(state: &mut State, selection: CleanupSelection, effects: &mut Effects) {
    plan(state, Submission::Cleanup(selection), effects);
}

/// Opens a form in place of all dialogs.
pub(super) fn open(state: &mut State, form: OpenForm) {
    state.view.overlays = vec![Overlay::Form(Box::new(Form(form)))];
}

/// Opens a form over the open dialog, to which Esc returns.
fn push(state: &mut State, form: OpenForm, effects: &mut Effects) {
    close(state);
    state.view.overlays.push(Overlay::Form(Box::new(Form(form))));
    effects.push(AppEffect::DrainInput);
}

/// Remembers the form that asks for a plan, so that Esc in that plan returns to it.
fn leave(state: &mut State, form: OpenForm) {
    state.view.dialogs.origin = Some(Overlay::Form(Box::new(Form(form))));
}

/// Returns to the form that led to the dialog that was just closed.
pub(super) fn step_back(state: &mut State) {
    if state.view.overlays.is_empty() {
        match state.view.dialogs.origin.take() {
            Some(Overlay::WhatIf) => segments::reopen_form(state),
            form => state.view.overlays.extend(form),
        }
    }
}

/// Returns the open form. The quit question may cover it.
fn current(state: &mut State) -> Option<&mut OpenForm> {
    let mut overlays = state.view.overlays.iter_mut();
    overlays.find_map(|overlay| match overlay {
        Overlay::Form(form) => Some(&mut form.0),
        _ => None,
    })
}

/// Stores a changed copy of the open form.
fn replace(state: &mut State, form: OpenForm) {
    match current(state) {
        Some(current) => *current = form,
        None => open(state, form),
    }
}

fn close(state: &mut State) {
    let overlays = &mut state.view.overlays;
    overlays.retain(|overlay| !matches!(overlay, Overlay::Form(_)));
}

/// Explains in a dialog why a form cannot be opened.
fn explain(state: &mut State, title: &str, lines: Vec<String>) {
    state.view.overlays.push(Overlay::Lines { title: title.to_owned(), lines, scroll: 0 });
}

fn request(state: &mut State, request: Submission, effects: &mut Effects) {
    state.view.dialogs.request = Some(request.clone());
    state.view.dialogs.progress = None;
    effects.push(AppEffect::Submit(request));
}

fn cancel_request(state: &mut State, effects: &mut Effects) {
    if state.view.dialogs.request.take().is_some() {
        effects.push(AppEffect::CancelSubmission);
    }
}

/// Checks whether a form waits for the answer to an [`AppEffect::Plan`].
fn waits_for_plan(form: &OpenForm) -> bool {
    match form {
        OpenForm::Planning => true,
        OpenForm::Recover(form) => form.step == Step::Scanning,
        OpenForm::Truncate(_)
        | OpenForm::Version(_)
        | OpenForm::Refused(_)
        | OpenForm::Service(_)
        | OpenForm::Commands(_) => false,
    }
}

/// Handles a key of the open form.
pub(super) fn on_action(state: &mut State, action: &Action, effects: &mut Effects) {
    let Some(form) = current(state).cloned() else {
        return;
    };
    match form {
        OpenForm::Recover(form) if matches!(form.step, Step::Choosing(1..)) => {
            recover::on_action(state, form, action, effects);
        }
        OpenForm::Service(form) => service::on_action(state, *form, action, effects),
        form if *action == Action::Back => {
            if waits_for_plan(&form) {
                state.view.pending = Pending::Nothing;
                effects.push(AppEffect::CancelPlan);
            }
            close(state);
            if !matches!(form, OpenForm::Commands(_)) {
                step_back(state);
            }
        }
        OpenForm::Planning => {}
        OpenForm::Commands(page) => commands::on_action(state, page, action, effects),
        OpenForm::Recover(form) => recover::on_action(state, form, action, effects),
        OpenForm::Truncate(form) => truncate::on_action(state, form, action, effects),
        OpenForm::Version(form) => next_step::on_version_action(state, form, action, effects),
        OpenForm::Refused(refused) => {
            if let (Some(step), Action::Enter | Action::Choose('R')) = (refused.step, action) {
                next_step::open_step(state, &step, Resume::NextStep, effects);
            }
        }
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
        (Some(OpenForm::Truncate(form)), answer) => truncate::on_answer(state, form, answer),
        (Some(OpenForm::Recover(_)), FormResult::Failed(cause)) => {
            close(state);
            let text = sentence(&cause);
            notify(state, effects, Level::Error, &text);
        }
        (Some(OpenForm::Recover(form)), answer) => {
            recover::on_answer(state, form, (request, answer), effects);
        }
        _ => {}
    }
}

/// Shows why no plan could be made, unless the operator has stopped waiting for it.
pub(super) fn on_refused(state: &mut State, refused: Refused, effects: &mut Effects) {
    let waits_in_form = state.view.dialogs.request.take().is_some();
    if state.view.pending == Pending::ShowPlan || waits_in_form {
        (state.view.pending, state.view.notice) = (Pending::Nothing, None);
        segments::on_plan_failed(state, &refused.cause);
        push(state, OpenForm::Refused(refused), effects);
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
        review::forget(state);
    }
    match current(state) {
        Some(OpenForm::Planning) | None => cancel_request(state, effects),
        // The form that a cancelled plan returns to makes a new one.
        Some(OpenForm::Recover(form)) if matches!(form.step, Step::Choosing(_)) => {}
        Some(_) => return,
    }
    if !has_plan && let Some((hash, _)) = state.view.dialogs.chosen_plan.take() {
        state.world.plan.take_if(|shown| shown.hash == hash);
    }
}
