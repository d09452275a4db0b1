//! Passes keys and results to the dialog or form on top, and handles the keys of the small dialogs.

use super::common::{self, notify};
use super::operations;
use crate::dashboard::action::{Action, Operation};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::command::update::on_command;
use crate::dashboard::forms::menu::choose_action;
use crate::dashboard::forms::next_step::{self, Resume};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::update::step_back;
use crate::dashboard::forms::recover::state::RecoverStage;
use crate::dashboard::forms::stack::{cancel_request, close, current, push, shift};
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::forms::undo::choose_undo;
use crate::dashboard::forms::{
    free_space, move_replica, plan, recover, retention, route, service, shell_commands, truncate,
};
use crate::dashboard::state::State;
use crate::dashboard::state::advice::Refused;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::view::Pending;
use crate::dashboard::state::work::WorkKind;
use crate::dashboard::verdict::wording::sentence;

/// The help has fewer paragraphs than this.
const MAX_HELP_LINES: usize = 200;

/// Gives `action` to the dialog on top. Returns it if no dialog is open.
pub(super) fn on_action(state: &mut State, action: Action, effects: &mut Effects) -> Option<Action> {
    let Some(top) = state.view.top() else {
        return Some(action);
    };
    match (top, &action) {
        (_, Action::OpenHelp) => common::open_help(state),
        (Overlay::Plan(_), _) => plan::update::on_action(state, &action, effects),
        (Overlay::Quit, _) => on_quit(state, &action, effects),
        (_, Action::Quit) | (Overlay::Chooser { .. }, Action::Choose('q')) => {
            common::quit(state, effects);
        }
        // There is no broker to go back to.
        (Overlay::Chooser { .. }, Action::Back) => {}
        (Overlay::Filter { before, .. }, Action::Back) => {
            common::apply_filter(state, before.clone());
            state.view.overlays.pop();
        }
        (Overlay::FreeSpace(_), _) => free_space::update::on_action(state, &action, effects),
        (Overlay::WhatIf, _) => retention::update::on_form_action(state, &action, effects),
        (form, _) if form.is_form() => on_form_action(state, &action, effects),
        (_, Action::Back) | (Overlay::Lines { .. }, Action::Enter | Action::Choose('d')) => {
            state.view.overlays.pop();
        }
        (Overlay::Lines { .. }, Action::OpenCommand) => common::open_command(state),
        (Overlay::Lines { .. } | Overlay::Acts { .. }, Action::OpenForm(_))
        | (Overlay::Acts { .. }, Action::Do(Operation::Scan)) => {
            state.view.overlays.pop();
            state.follow_with(action);
        }
        (_, Action::SaveScreen) => common::save_screen(state, effects),
        (Overlay::Command(line), _) => on_command(state, line.clone(), &action),
        (Overlay::Acts { .. }, Action::Enter | Action::Choose(_)) => {
            choose_action(state, &action);
        }
        (Overlay::Kept { .. }, Action::Enter) => choose_undo(state, effects),
        (&Overlay::Chooser { cursor }, Action::Enter) => {
            state.view.overlays.pop();
            effects.push(Effect::OpenBroker(cursor));
        }
        (Overlay::Filter { input, .. }, Action::Enter) => {
            let text = input.value().to_owned();
            common::set_filter(state, &text);
            state.view.overlays.pop();
        }
        _ => move_or_edit(state, &action),
    }
    None
}

fn move_or_edit(state: &mut State, action: &Action) {
    let brokers = state.world.choices.len();
    match (state.view.top_mut(), action) {
        (Some(Overlay::Chooser { cursor }), _) => shift(cursor, action, brokers),
        (Some(Overlay::Kept { items, cursor, refused }), _) => {
            *refused = None;
            shift(cursor, action, items.len());
        }
        (Some(Overlay::Acts { items, cursor, refused }), _) => {
            *refused = None;
            shift(cursor, action, items.len());
        }
        (Some(Overlay::Help { input, scroll }), Action::Edit(request)) => {
            input.handle(*request);
            *scroll = 0;
        }
        (Some(Overlay::Help { scroll, .. }), _) => shift(scroll, action, MAX_HELP_LINES),
        (Some(Overlay::Filter { input, .. }), Action::Edit(request)) => {
            input.handle(*request);
            let text = input.value().to_owned();
            common::set_filter(state, &text);
        }
        (Some(Overlay::Lines { lines, scroll, .. }), _) => shift(scroll, action, lines.len()),
        _ => {}
    }
}

/// Handles a key of the question how to quit. A job can be left running (`y`, `l`) or stopped first (`t`). A scan is
/// cancelled. While krescue takes confirmed steps by itself and no job runs, only `y` or a second quit key quits.
fn on_quit(state: &mut State, action: &Action, effects: &mut Effects) {
    let kind = state.world.busy().map(|work| &work.kind);
    match (action, kind) {
        (Action::Back, _) => {
            state.view.overlays.pop();
        }
        (_, None) if state.route_run().is_some() && !matches!(action, Action::Choose('y') | Action::Quit) => {}
        // A job outlives the dashboard, so a second Ctrl-C leaves it running.
        (_, None) | (Action::Choose('y' | 'l') | Action::Quit, Some(WorkKind::Apply { .. })) => {
            effects.push(Effect::Quit);
        }
        (Action::Choose('t'), Some(WorkKind::Apply { .. })) => {
            state.view.overlays.pop();
            state.view.pending = Pending::Quit;
            operations::stop(state, effects);
        }
        (_, Some(WorkKind::Apply { .. })) => {}
        (Action::Choose('y' | 'e') | Action::Quit, Some(_)) => {
            effects.extend([Effect::CancelPlan, Effect::Quit]);
        }
        (_, Some(_)) => {}
    }
}

fn waits_for_plan(form: &Overlay) -> bool {
    match form {
        Overlay::Planning => true,
        Overlay::Recover(form) => form.step == RecoverStage::Scanning,
        _ => false,
    }
}

fn on_form_action(state: &mut State, action: &Action, effects: &mut Effects) {
    let Some(form) = current(state).cloned() else {
        return;
    };
    match form {
        Overlay::Recover(form) if matches!(form.step, RecoverStage::Choosing(1..)) => {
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
        Overlay::Commands(page) => shell_commands::on_action(state, page, action, effects),
        Overlay::Recover(form) => recover::update::on_action(state, form, action, effects),
        Overlay::Truncate(form) => truncate::on_action(state, form, action, effects),
        Overlay::Move(form) => move_replica::on_action(state, form, action, effects),
        Overlay::Version(form) => next_step::on_version_action(state, form, action, effects),
        Overlay::Refused(refused) => {
            if let (Some(step), Action::Enter | Action::Choose('R')) = (refused.step, action) {
                next_step::open_step(state, &step, Resume::NextStep, effects);
            }
        }
        _ => {}
    }
}

/// Takes the result of what the open form has submitted.
pub(super) fn on_form_result(state: &mut State, request: Submission, answer: FormResult, effects: &mut Effects) {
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
        (Some(Overlay::Truncate(form)), answer) => truncate::on_answer(state, form, answer),
        (Some(Overlay::Recover(_)), FormResult::Failed(cause)) => {
            close(state);
            notify(state, effects, NoticeLevel::Error, &sentence(&cause));
        }
        (Some(Overlay::Recover(form)), answer) => recover::update::on_answer(state, form, request, answer, effects),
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

/// Runs after every event, and drops what closed dialogs have left: a form that waits for no plan any more, the form
/// that Esc would return to, the review of a closed plan, a form's pending request, and the plan that it got.
pub(super) fn after_event(state: &mut State, effects: &mut Effects) {
    let is_waiting = current(state).is_some_and(|form| waits_for_plan(form));
    if is_waiting && state.view.pending != Pending::ShowPlan {
        close(state);
    }
    let is_planning = state.view.pending == Pending::ShowPlan || state.world.admin_work.is_some();
    if !is_planning && state.view.all_overlays().next().is_none() {
        state.view.dialogs.origin = None;
    }
    let has_plan = state.view.all_overlays().any(Overlay::is_plan);
    if !has_plan {
        plan::open::forget(state);
    }
    match current(state) {
        Some(Overlay::Planning) | None => cancel_request(state, effects),
        // The operator is back at the choice of repairs. Its old plan is dropped below, because Enter makes a new one.
        Some(Overlay::Recover(form)) if matches!(form.step, RecoverStage::Choosing(_)) => {}
        Some(_) => return,
    }
    if !has_plan && let Some((hash, _)) = state.view.dialogs.chosen_plan.take() {
        state.world.plan.take_if(|shown| shown.hash == hash);
    }
}
