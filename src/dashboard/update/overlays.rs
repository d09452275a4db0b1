//! Passes keys and results to the dialog on top (an `Overlay`), and handles the keys of the small dialogs. A *form* is
//! a dialog that leads to a plan or a command, and has its own module.

use super::common::{self, notify};
use super::operations;
use crate::dashboard::action::{Action, Operation};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::command::update::on_command_line_action;
use crate::dashboard::forms::menu::start_chosen_item;
use crate::dashboard::forms::next_step::{self, InterruptedRequest};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::update::return_to_origin_form;
use crate::dashboard::forms::recover::state::RecoverStage;
use crate::dashboard::forms::stack::{cancel_request, close_form, current_form, move_cursor, push_form};
use crate::dashboard::forms::submission::{FormResult, Submission};
use crate::dashboard::forms::undo::undo_selected;
use crate::dashboard::forms::{
    free_space, move_replica, plan, recover, retention, route, service, shell_commands, truncate,
};
use crate::dashboard::state::State;
use crate::dashboard::state::advice::PlanRefusal;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::view::PendingAction;
use crate::dashboard::state::work::WorkKind;
use crate::dashboard::verdict::wording::sentence;

/// The limit for scrolling the help, whose length only the view knows.
const MAX_HELP_LINES: usize = 200;

/// Gives `action` to the dialog on top. Returns it if no dialog is open.
pub(super) fn offer_to_top_dialog(state: &mut State, action: Action, effects: &mut Effects) -> Option<Action> {
    let Some(top) = state.view.top_overlay() else {
        return Some(action);
    };
    match (top, &action) {
        (_, Action::OpenHelp) => common::open_help(state),
        (Overlay::Plan(_), _) => plan::update::on_action(state, &action, effects),
        (Overlay::QuitQuestion, _) => on_quit_question(state, &action, effects),
        (_, Action::Quit) | (Overlay::BrokerChooser { .. }, Action::Letter('q')) => {
            common::quit_or_confirm(state, effects);
        }
        // There is no broker to go back to.
        (Overlay::BrokerChooser { .. }, Action::Back) => {}
        (Overlay::Filter { previous, .. }, Action::Back) => {
            common::apply_filter(state, previous.clone());
            state.view.overlays.pop();
        }
        (Overlay::FreeSpace(_), _) => free_space::update::on_action(state, &action, effects),
        (Overlay::Retention, _) => retention::update::on_form_action(state, &action, effects),
        (form, _) if form.is_form() => on_form_action(state, &action, effects),
        (_, Action::Back) | (Overlay::Text { .. }, Action::Enter | Action::Letter('d')) => {
            state.view.overlays.pop();
        }
        (Overlay::Text { .. }, Action::OpenCommandLine) => common::open_command(state),
        (Overlay::Text { .. } | Overlay::Menu { .. }, Action::OpenForm(_))
        | (Overlay::Menu { .. }, Action::Do(Operation::Scan)) => {
            state.view.overlays.pop();
            state.queue_action(action);
        }
        (_, Action::SaveScreen) => common::save_screen(state, effects),
        (Overlay::CommandLine(line), _) => on_command_line_action(state, line.clone(), &action),
        (Overlay::Menu { .. }, Action::Enter | Action::Letter(_)) => start_chosen_item(state, &action),
        (Overlay::UndoList { .. }, Action::Enter) => undo_selected(state, effects),
        (&Overlay::BrokerChooser { cursor }, Action::Enter) => {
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

/// Moves the cursor of the small dialog on top, scrolls it, or edits its text.
fn move_or_edit(state: &mut State, action: &Action) {
    let broker_count = state.world.found_brokers.len();
    match (state.view.top_overlay_mut(), action) {
        (Some(Overlay::BrokerChooser { cursor }), _) => move_cursor(cursor, action, broker_count),
        (Some(Overlay::UndoList { items, cursor, refusal }), _) => {
            *refusal = None;
            move_cursor(cursor, action, items.len());
        }
        (Some(Overlay::Menu { items, cursor, refusal }), _) => {
            *refusal = None;
            move_cursor(cursor, action, items.len());
        }
        (Some(Overlay::Help { input, scroll }), Action::Edit(request)) => {
            input.handle(*request);
            *scroll = 0;
        }
        (Some(Overlay::Help { scroll, .. }), _) => move_cursor(scroll, action, MAX_HELP_LINES),
        (Some(Overlay::Filter { input, .. }), Action::Edit(request)) => {
            input.handle(*request);
            let text = input.value().to_owned();
            common::set_filter(state, &text);
        }
        (Some(Overlay::Text { lines, scroll, .. }), _) => move_cursor(scroll, action, lines.len()),
        _ => {}
    }
}

/// Handles a key of the question how to quit. A job can be left running (`y`, `l`) or stopped first (`t`). A scan is
/// cancelled. Without either, any key but Esc quits, unless krescue is running a confirmed list of steps to a serving
/// broker (`active_run`). Quitting ends that run, so it takes `y` or a second quit key.
fn on_quit_question(state: &mut State, action: &Action, effects: &mut Effects) {
    if *action == Action::Back {
        state.view.overlays.pop();
        return;
    }
    let is_confirmed = matches!(action, Action::Letter('y') | Action::Quit);
    match state.world.requested_work().map(|work| &work.kind) {
        None if is_confirmed || state.active_run().is_none() => effects.push(Effect::Quit),
        // A job outlives the dashboard, so a second Ctrl-C leaves it running.
        Some(WorkKind::Apply { .. }) if is_confirmed || *action == Action::Letter('l') => effects.push(Effect::Quit),
        Some(WorkKind::Apply { .. }) if *action == Action::Letter('t') => {
            state.view.overlays.pop();
            state.view.pending = PendingAction::Quit;
            operations::stop_work(state, effects);
        }
        Some(WorkKind::Scan | WorkKind::Verify) if is_confirmed || *action == Action::Letter('e') => {
            effects.extend([Effect::CancelPlan, Effect::Quit]);
        }
        _ => {}
    }
}

fn waits_for_plan(form: &Overlay) -> bool {
    match form {
        Overlay::AwaitingPlan => true,
        Overlay::Recover(form) => form.stage == RecoverStage::Scanning,
        _ => false,
    }
}

/// Passes a key to the open form. The first three forms handle Esc themselves, and Esc closes any other.
fn on_form_action(state: &mut State, action: &Action, effects: &mut Effects) {
    let Some(form) = current_form(state).cloned() else {
        return;
    };
    match form {
        // From the second damaged partition on, Esc returns to the previous one.
        Overlay::Recover(form) if matches!(form.stage, RecoverStage::Choosing(1..)) => {
            recover::update::on_action(state, form, action, effects);
        }
        Overlay::Service(form) => service::update::on_action(state, *form, action, effects),
        Overlay::Route(form) => route::update::on_action(state, *form, action, effects),
        form if *action == Action::Back => {
            if waits_for_plan(&form) {
                state.view.pending = PendingAction::Nothing;
                effects.push(Effect::CancelPlan);
            }
            close_form(state);
            // Reopen the form that has asked for the plan. The page of shell commands is no step of that planning.
            if !matches!(form, Overlay::ShellCommands(_)) {
                return_to_origin_form(state);
            }
        }
        Overlay::ShellCommands(page) => shell_commands::on_action(state, page, action, effects),
        Overlay::Recover(form) => recover::update::on_action(state, form, action, effects),
        Overlay::Truncate(form) => truncate::on_action(state, form, action, effects),
        Overlay::MoveReplica(form) => move_replica::on_action(state, form, action, effects),
        Overlay::KafkaVersion(form) => next_step::on_version_action(state, form, action, effects),
        Overlay::PlanRefused(refused) => {
            if let (Some(step), Action::Enter | Action::Letter('R')) = (refused.step, action) {
                next_step::open_step(state, &step, InterruptedRequest::NextStep, effects);
            }
        }
        _ => {}
    }
}

/// Gives a planning thread's answer to the open form, unless the request has been cancelled or replaced.
pub(super) fn on_form_result(state: &mut State, request: Submission, answer: FormResult, effects: &mut Effects) {
    let dialogs = &mut state.view.dialogs;
    if dialogs.pending_request.as_ref() != Some(&request) {
        return;
    }
    if let FormResult::Progress { done, total } = answer {
        dialogs.request_progress = Some((done, total));
        return;
    }
    dialogs.pending_request = None;
    match (current_form(state).cloned(), answer) {
        (Some(Overlay::Truncate(form)), answer) => truncate::on_preview(state, form, answer),
        (Some(Overlay::Recover(_)), FormResult::Failed(cause)) => {
            close_form(state);
            notify(state, effects, NoticeLevel::Error, &sentence(&cause));
        }
        (Some(Overlay::Recover(form)), answer) => {
            recover::update::on_form_result(state, form, request, answer, effects);
        }
        _ => {}
    }
}

/// Shows why no plan could be made, unless the operator has stopped waiting for it.
pub(super) fn on_plan_refused(state: &mut State, refused: PlanRefusal, effects: &mut Effects) {
    let waits_in_form = state.view.dialogs.pending_request.take().is_some();
    if state.view.pending == PendingAction::ShowPlan || waits_in_form {
        state.view.pending = PendingAction::Nothing;
        state.view.notice = None;
        retention::update::on_plan_failed(state, &refused.cause);
        push_form(state, Overlay::PlanRefused(refused), effects);
    }
}

/// Runs after every event, and drops what closed dialogs have left: a form that waits for no plan any more, the form
/// that Esc would return to, the review of a closed plan, a form's pending request, and the plan that it got.
pub(super) fn clean_up_closed_dialogs(state: &mut State, effects: &mut Effects) {
    let is_waiting = current_form(state).is_some_and(|form| waits_for_plan(form));
    if is_waiting && state.view.pending != PendingAction::ShowPlan {
        close_form(state);
    }
    let is_planning = state.view.pending == PendingAction::ShowPlan || state.world.pending_admin_request.is_some();
    if !is_planning && state.view.all_overlays().next().is_none() {
        state.view.dialogs.origin_form = None;
    }
    let has_plan = state.view.all_overlays().any(Overlay::is_plan);
    if !has_plan {
        plan::open::drop_review(state);
    }
    match current_form(state) {
        Some(Overlay::AwaitingPlan) | None => cancel_request(state, effects),
        // The operator is back at the choice of repairs. Its old plan is dropped below, because Enter makes a new one.
        Some(Overlay::Recover(form)) if matches!(form.stage, RecoverStage::Choosing(_)) => {}
        Some(_) => return,
    }
    if !has_plan && let Some((hash, _)) = state.view.dialogs.form_plan.take() {
        state.world.plan.take_if(|shown| shown.hash == hash);
    }
}
