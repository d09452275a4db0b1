//! The plan dialog: review, write mode, confirmation and apply.

use tui_input::InputRequest;

use super::admin_update;
use super::open::{ALREADY_APPLIED, forget, offline_obstacle};
use super::state::{Blocker, EnabledBy, Review, Unfolded};
use crate::check::step::NextStep;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::route::limits;
use crate::dashboard::forms::stack::shift;
use crate::dashboard::forms::{next_step, retention, shell_commands};
use crate::dashboard::kit::Prompt;
use crate::dashboard::panes::records;
use crate::dashboard::state::State;
use crate::dashboard::state::notice::Level;
use crate::dashboard::update::common;
use crate::dashboard::update::common::notify;
use crate::plan::PlanKind;
use crate::present::confirm::{Confirmation, Phrase};

/// Handles a key of the plan dialog.
pub(crate) fn on_action(state: &mut State, action: &Action, effects: &mut Effects) {
    if state.view.top().is_some_and(Overlay::has_prompt) {
        return on_prompt(state, action, effects);
    }
    let is_applied = state.view.plan_dialog().is_some_and(|dialog| dialog.applied);
    let leads_on = |step: &NextStep| match action {
        Action::Choose('R') => true,
        Action::Enter | Action::Choose('a' | 'w' | 'y') => step.asks_for_version(),
        _ => false,
    };
    if next_step::update::after_refusal(state, leads_on, effects) {
        return;
    }
    match action {
        Action::Quit => common::quit(state, effects),
        Action::Back | Action::Enter if is_applied => close(state),
        Action::Back => {
            close(state);
            step_back(state);
        }
        Action::Enter | Action::Choose('a' | 'y') => ask(state, effects),
        Action::Choose('w') => {
            if obstacle(state).is_none() {
                enable(state, EnabledBy::Key);
            }
            ask(state, effects);
        }
        Action::Choose('d') => toggle_details(state),
        Action::Choose('c') if !is_applied => {
            let command = state.view.dialogs.review.iter().map(|review| review.command.clone());
            let lines = std::iter::once("# Apply this plan".to_owned()).chain(command);
            shell_commands::update::open_commands(state, lines.collect(), effects);
        }
        Action::Choose('V' | 'v') => records::update::open_plan(state, effects),
        Action::Choose('K') => admin_update::keep(state, effects),
        Action::Choose('t') => {
            toggle_limit(state, effects);
            admin_update::toggle_lasting(state);
            admin_update::next_throttle(state, effects);
        }
        Action::Choose('A') if state.shown_change().is_none() => next_hand_over(state),
        Action::OpenCommand => common::open_command(state),
        Action::SaveScreen => common::save_screen(state, effects),
        _ => scroll(state, action),
    }
}

fn close(state: &mut State) {
    state.view.overlays.pop();
    forget(state);
}

fn scroll(state: &mut State, action: &Action) {
    let review = state.view.dialogs.review.as_ref();
    let len = admin_update::outcome_len(state).or(review.map(Review::len));
    if let Some(dialog) = state.view.plan_dialog_mut() {
        shift(&mut dialog.scroll, action, len.unwrap_or(0));
    }
}

fn toggle_details(state: &mut State) {
    let is_offline = state.shown_change().is_none();
    let Some(review) = &mut state.view.dialogs.review else {
        return;
    };
    let (unfolded, scroll) = match review.unfolded {
        Unfolded::Nothing if is_offline => (Unfolded::DetailsOnly, review.text.notes.len() + 1),
        Unfolded::Nothing => (Unfolded::Details, review.summary_len() + 1),
        Unfolded::Details | Unfolded::DetailsOnly => (Unfolded::Nothing, 0),
    };
    review.unfolded = unfolded;
    if let Some(dialog) = state.view.plan_dialog_mut() {
        dialog.scroll = scroll;
    }
}

/// Switches whether the limits of a cleanup follow the start.
fn toggle_limit(state: &mut State, effects: &mut Effects) {
    if state.shown_change().is_none()
        && limits::of_plan(state).is_some()
        && let Some(wanted) = &mut state.view.route.wanted
    {
        wanted.is_sent = !wanted.is_sent;
        super::open::open_offline(state, effects);
    }
}

fn next_hand_over(state: &mut State) {
    let (Some(Overlay::Plan(_)), Some(shown)) = (state.view.top(), &state.world.plan) else {
        return;
    };
    let next = shown.request.next_hand_over();
    state.follow_with(Action::SetHandOver(next));
}

fn enable(state: &mut State, by: EnabledBy) {
    let was_enabled = state.session.is_armed();
    if state.session.arm(state.now).is_ok()
        && !was_enabled
        && let Some(review) = &mut state.view.dialogs.review
    {
        review.write_mode = Some(by);
    }
}

/// Enables write mode for `:write`.
pub(crate) fn enable_by_command(state: &mut State, effects: &mut Effects) {
    enable(state, EnabledBy::Command);
    let review = state.view.dialogs.review.as_ref();
    let is_lifted = review.is_some_and(Review::needs_write_mode);
    if let Some(dialog) = state.view.plan_dialog_mut() {
        dialog.refused.take_if(|_| is_lifted);
        return;
    }
    let text = "Changes are enabled until the next plan is applied.";
    notify(state, effects, Level::Warn, text);
}

/// Opens the confirmation, or shows why the plan cannot be applied.
fn ask(state: &mut State, effects: &mut Effects) {
    let refusal = check(state);
    let Some(review) = &mut state.view.dialogs.review else {
        return;
    };
    let prompt = Prompt::new(review.confirmation.shown.clone(), state.now);
    if refusal.is_none() {
        // The effect is in view while the plan is confirmed.
        review.unfolded = Unfolded::Nothing;
    }
    if let Some(dialog) = state.view.plan_dialog_mut() {
        if refusal.is_none() {
            (dialog.prompt, dialog.scroll) = (Some(prompt), 0);
        }
        dialog.refused = refusal;
        effects.push(Effect::DrainInput);
    }
}

/// Returns why the plan cannot be applied now, and notes in the review whether write mode would lift that.
fn check(state: &mut State) -> Option<String> {
    const READ_ONLY: &str = "This session is read-only. Press w to enable changes.";
    let (blocker, why) = match obstacle(state) {
        Some(why) => (Blocker::Obstacle, why),
        None if state.session.is_armed() => return None,
        None => (Blocker::ReadOnly, READ_ONLY.to_owned()),
    };
    if let Some(review) = &mut state.view.dialogs.review {
        review.blocked_by = Some(blocker);
    }
    Some(why)
}

/// Returns why the plan in the dialog cannot be applied even in write mode.
fn obstacle(state: &State) -> Option<String> {
    match (state.view.top(), &state.world.plan) {
        (Some(Overlay::Plan(dialog)), _) if dialog.applied => Some(ALREADY_APPLIED.to_owned()),
        _ if let Some(checked) = state.shown_change() => admin_update::obstacle(state, &checked),
        (Some(Overlay::Plan(dialog)), Some(shown)) if shown.hash == dialog.hash => offline_obstacle(state, shown),
        _ => Some("A newer plan replaced this one. Type :plan to review it.".to_owned()),
    }
}

enum Answer {
    Yes,
    No,
    Typing,
}

fn on_prompt(state: &mut State, action: &Action, effects: &mut Effects) {
    match action {
        Action::MoveBy(_) => return scroll(state, action),
        Action::Choose('d') => return toggle_details(state),
        _ => {}
    }
    let view = &mut state.view;
    let dialog = view.overlays.last_mut().and_then(Overlay::as_plan_mut);
    let (Some(dialog), Some(review)) = (dialog, &mut view.dialogs.review) else {
        return;
    };
    let Some(prompt) = &mut dialog.prompt else {
        return;
    };
    if prompt.is_deaf(state.now) && *action != Action::Back {
        return;
    }
    match answer(prompt, &review.confirmation, action) {
        Answer::Typing => {}
        Answer::No => {
            dialog.prompt = None;
            if review.write_mode.take_if(|by| *by == EnabledBy::Key).is_some() {
                state.session.disarm();
            }
        }
        Answer::Yes => {
            dialog.prompt = None;
            apply(state, effects);
        }
    }
}

/// Takes a key of the confirmation. The default is No, and Esc is always No.
fn answer(prompt: &mut Prompt, confirmation: &Confirmation, action: &Action) -> Answer {
    let typed = prompt.input.value().to_owned();
    match (&prompt.phrase, action) {
        (Phrase::Yes, Action::Edit(InputRequest::InsertChar('y' | 'Y'))) if typed.is_empty() => Answer::Yes,
        (Phrase::Yes, Action::Edit(request @ InputRequest::InsertChar(letter)))
            if confirmation.begins_with(&format!("{typed}{letter}")) =>
        {
            prompt.input.handle(*request);
            Answer::Typing
        }
        (_, Action::Enter) if confirmation.accepts(&typed) => Answer::Yes,
        (_, Action::Back | Action::Quit) | (Phrase::Yes, Action::Edit(InputRequest::InsertChar(_)) | Action::Enter) => {
            Answer::No
        }
        (Phrase::Exactly(_), Action::Enter) => {
            prompt.wrong = true;
            Answer::Typing
        }
        (Phrase::Exactly(_), Action::Edit(request)) => {
            prompt.wrong = false;
            prompt.input.handle(*request);
            Answer::Typing
        }
        _ => Answer::Typing,
    }
}

/// Applies the confirmed plan and ends write mode.
fn apply(state: &mut State, effects: &mut Effects) {
    // The broker may have started while the phrase was typed.
    if let Some(why) = check(state) {
        if let Some(dialog) = state.view.plan_dialog_mut() {
            dialog.refused = Some(why);
        }
        return;
    }
    state.session.disarm();
    state.view.dialogs.origin = None;
    state.view.volumes.on_plan_applied();
    state.view.segments.on_plan_applied();
    records::update::close(state, effects);
    if let Some(checked) = state.shown_change() {
        return admin_update::apply(state, &checked.plan, effects);
    }
    limits::on_confirmed(state, effects);
    let Some(shown) = &mut state.world.plan else {
        return;
    };
    shown.applied = true;
    let view = &mut state.view;
    view.overlays.clear();
    view.detail = None;
    view.dialogs.chosen_plan = None;
    view.pane = match (view.pane, shown.plan.act) {
        (PaneId::Overview, _) | (PaneId::Segments, PlanKind::CleanUp) => view.pane,
        (_, PlanKind::CleanUp | PlanKind::Move) => {
            view.cluster_volumes = None;
            PaneId::Volumes
        }
        _ => PaneId::Recovery,
    };
    let plan = shown.hash.clone();
    effects.push(Effect::Apply { plan });
}

/// Returns to the form that led to the dialog that was just closed.
pub(crate) fn step_back(state: &mut State) {
    if state.view.overlays.is_empty() {
        match state.view.dialogs.origin.take() {
            Some(Overlay::WhatIf) => retention::update::reopen_form(state),
            form => state.view.overlays.extend(form),
        }
    }
}
