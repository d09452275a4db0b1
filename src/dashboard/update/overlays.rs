//! Passes each key to the dialog on top, and handles the keys of the small dialogs.

use super::{common, forms, operations};
use crate::dashboard::action::{Action, Operation};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::command::update::on_command;
use crate::dashboard::forms::menu::update::choose_action;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::stack::shift;
use crate::dashboard::forms::undo::update::choose_undo;
use crate::dashboard::forms::{free_space, plan, retention};
use crate::dashboard::state::State;
use crate::dashboard::state::view::Pending;
use crate::dashboard::state::work::WorkKind;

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
        (form, _) if form.is_form() => forms::on_action(state, &action, effects),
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
