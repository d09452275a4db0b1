//! Passes each key to the dialog on top, and handles the keys of the small dialogs.

use tui_input::{Input, InputRequest};

use crate::app::AppEffect;
use crate::app::action::{Action, FormKind};
use crate::app::operation::Operation;
use crate::app::state::{CommandLine, Overlay, Pending, State, WorkKind};
use crate::app::{Effects, command, live_actions, operation};
use crate::plan::ChangeRequest;

use super::acts::{self, review};
use super::{forms, free_space, keys, live, segments};

/// The help has fewer paragraphs than this.
const MAX_HELP_LINES: usize = 200;

/// Gives `action` to the dialog on top. Returns it if no dialog is open.
pub(super) fn on_action(state: &mut State, action: Action, effects: &mut Effects) -> Option<Action> {
    let Some(top) = state.view.top() else {
        return Some(action);
    };
    match (top, &action) {
        (_, Action::OpenHelp) => keys::open_help(state),
        (Overlay::Plan(_) | Overlay::Live(_), _) => review::on_action(state, &action, effects),
        (Overlay::Quit, _) => on_quit(state, &action, effects),
        (_, Action::Quit) | (Overlay::Chooser { .. }, Action::Choose('q')) => {
            keys::quit(state, effects);
        }
        // There is no broker to go back to.
        (Overlay::Chooser { .. }, Action::Back) => {}
        (Overlay::Filter { before, .. }, Action::Back) => {
            keys::apply_filter(state, before.clone());
            state.view.overlays.pop();
        }
        (Overlay::WhatIf, _) => segments::on_form_action(state, &action, effects),
        (Overlay::Form(_), _) => forms::on_action(state, &action, effects),
        (_, Action::Back) | (Overlay::Lines { .. }, Action::Enter | Action::Choose('d')) => {
            state.view.overlays.pop();
        }
        (Overlay::FreeSpace(_), _) => free_space::on_action(state, &action, effects),
        (Overlay::Lines { .. }, Action::OpenCommand) => keys::open_command(state),
        (Overlay::Lines { .. } | Overlay::Acts { .. }, Action::OpenForm(_))
        | (Overlay::Acts { .. }, Action::Do(Operation::Scan)) => {
            state.view.overlays.pop();
            keys::dispatch(state, action, effects);
        }
        (_, Action::SaveScreen) => keys::save_screen(state, effects),
        (Overlay::Command(line), _) => on_command(state, line.clone(), &action, effects),
        (Overlay::Acts { .. }, Action::Enter | Action::Choose(_)) => {
            choose_action(state, &action, effects);
        }
        (Overlay::Kept { .. }, Action::Enter) => choose_undo(state, effects),
        (&Overlay::Chooser { cursor }, Action::Enter) => {
            state.view.overlays.pop();
            effects.push(AppEffect::OpenBroker(cursor));
        }
        (Overlay::Filter { input, .. }, Action::Enter) => {
            let text = input.value().to_owned();
            keys::set_filter(state, &text);
            state.view.overlays.pop();
        }
        _ => move_or_edit(state, &action),
    }
    None
}

/// Plans the undo of the selected plan, or shows why it cannot be undone.
fn choose_undo(state: &mut State, effects: &mut Effects) {
    let Some(Overlay::Kept { items, cursor, .. }) = state.view.top() else {
        return;
    };
    let Some(item) = items.get(*cursor).filter(|item| item.why_not.is_none()) else {
        return;
    };
    let change = live_actions::change_of(state, item);
    let whole = change.and_then(|it| ChangeRequest::restoring(state.made_with(&it.plan)));
    let restore = change.and_then(|it| it.plan.restore_request());
    let act = restore.map_or_else(|| Operation::Undo(item.plan.clone()), Operation::Live);
    let why = operation::refusal(state, &act);
    if why.is_none() {
        match whole {
            Some(request) => live::plan_change(state, request, effects),
            None => acts::on_operation(state, act, effects),
        }
    } else if let Some(Overlay::Kept { refused, .. }) = state.view.top_mut() {
        *refused = why;
    }
}

/// Starts an action of the menu, or shows why it is not available. The letter of a hidden action works too.
fn choose_action(state: &mut State, action: &Action, effects: &mut Effects) {
    let Some(Overlay::Acts { items, cursor, .. }) = state.view.top() else {
        return;
    };
    let all = operation::menu(state);
    let item = match action {
        Action::Choose(letter) => items.iter().chain(&all).find(|it| it.letter == *letter),
        _ => items.get(*cursor),
    };
    // That row does what its key does on a pane, which includes the choice of repairs.
    if item.is_some_and(|it| it.letter == 'R' && matches!(it.act, Operation::Recover(_))) {
        state.view.overlays.pop();
        return keys::dispatch(state, Action::OpenForm(FormKind::Recover), effects);
    }
    let Some(act) = item.map(|it| it.act.clone()) else {
        return;
    };
    // The host may have changed since the menu was opened.
    let why = operation::refusal(state, &act);
    if why.is_none() {
        state.view.overlays.pop();
        acts::on_operation(state, act, effects);
    } else if let Some(Overlay::Acts { refused, .. }) = state.view.top_mut() {
        *refused = why;
    }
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
            keys::set_filter(state, &text);
        }
        (Some(Overlay::Lines { lines, scroll, .. }), _) => shift(scroll, action, lines.len()),
        _ => {}
    }
}

/// Moves a position in a list of `len` entries.
pub(super) fn shift(position: &mut usize, action: &Action, len: usize) {
    let last = len.saturating_sub(1);
    *position = match action {
        Action::MoveBy(rows) => position.saturating_add_signed(*rows).min(last),
        Action::First => 0,
        Action::Last => last,
        _ => *position,
    };
}

fn on_command(state: &mut State, mut line: CommandLine, action: &Action, effects: &mut Effects) {
    match action {
        Action::Enter => match command::parse(line.input.value(), state) {
            Ok(action) => {
                state.view.overlays.pop();
                keys::dispatch(state, action, effects);
                return;
            }
            Err(error) => line.error = Some(error),
        },
        Action::Edit(InputRequest::DeletePrevChar) if line.input.value().is_empty() => {
            state.view.overlays.pop();
            return;
        }
        Action::Edit(request) => {
            line.input.handle(*request);
            suggest(&mut line, state);
        }
        Action::Complete(step) => complete(&mut line, *step, state),
        Action::MoveBy(rows) => {
            // Unlike Tab, this stops at both ends of the list.
            let (from, last) = (line.picked.map_or(-1, usize::cast_signed), line.candidates.len().cast_signed() - 1);
            let step = (from + rows).min(last).max(0);
            line.picked = Some(0);
            complete(&mut line, step, state);
        }
        _ => {}
    }
    if let Some(top) = state.view.top_mut() {
        *top = Overlay::Command(line);
    }
}

fn suggest(line: &mut CommandLine, state: &State) {
    (line.error, line.picked) = (None, None);
    line.candidates = command::complete(line.input.value(), state);
}

/// Inserts the next completion and a space. After the only completion, the next word is suggested.
fn complete(line: &mut CommandLine, step: isize, state: &State) {
    let len = line.candidates.len().cast_signed();
    let index = match line.picked {
        _ if len == 0 => return,
        Some(index) => index.cast_signed() + step,
        None if step < 0 => len - 1,
        None => 0,
    };
    let index = index.rem_euclid(len).cast_unsigned();
    if let Some(text) = line.candidates.get(index) {
        line.input = Input::new(format!("{text} "));
    }
    (line.error, line.picked) = (None, Some(index));
    if len == 1 {
        suggest(line, state);
    }
}

fn on_quit(state: &mut State, action: &Action, effects: &mut Effects) {
    let kind = state.world.busy().map(|work| &work.kind);
    match (action, kind) {
        (Action::Back, _) => {
            state.view.overlays.pop();
        }
        // A job outlives the dashboard, so a second Ctrl-C leaves it running.
        (_, None) | (Action::Choose('y' | 'l') | Action::Quit, Some(WorkKind::Apply { .. })) => {
            effects.push(AppEffect::Quit);
        }
        (Action::Choose('t'), Some(WorkKind::Apply { .. })) => {
            state.view.overlays.pop();
            state.view.pending = Pending::Quit;
            acts::stop(state, effects);
        }
        (_, Some(WorkKind::Apply { .. })) => {}
        (Action::Choose('y' | 'e') | Action::Quit, Some(_)) => {
            effects.extend([AppEffect::CancelPlan, AppEffect::Quit]);
        }
        (_, Some(_)) => {}
    }
}
