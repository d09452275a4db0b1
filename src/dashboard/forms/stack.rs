//! Opens, replaces and closes the forms in the stack of open dialogs (`View::overlays`). At most one form is open.

use super::overlay::Overlay;
use super::submission::Submission;
use crate::dashboard::action::Action;
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::state::State;

/// Opens a form in place of all dialogs.
pub(super) fn open_form_alone(state: &mut State, form: Overlay) {
    state.view.overlays = vec![form];
}

/// Opens a form over the open dialog, to which Esc returns.
pub(crate) fn push_form(state: &mut State, form: Overlay, effects: &mut Effects) {
    close_form(state);
    state.view.overlays.push(form);
    effects.push(Effect::DiscardTypeAhead);
}

/// Remembers the form that asks for a plan, so that Esc in that plan returns to it.
pub(super) fn remember_origin(state: &mut State, form: Overlay) {
    state.view.dialogs.origin_form = Some(form);
}

/// Returns the open form. The quit question may cover it.
pub(crate) fn current_form(state: &mut State) -> Option<&mut Overlay> {
    state.view.overlays.iter_mut().find(|overlay| overlay.is_form())
}

/// Stores a changed copy of the open form.
pub(super) fn store_form(state: &mut State, form: Overlay) {
    match current_form(state) {
        Some(current) => *current = form,
        None => open_form_alone(state, form),
    }
}

pub(crate) fn close_form(state: &mut State) {
    state.view.overlays.retain(|overlay| !overlay.is_form());
}

/// Explains in a dialog why a form cannot be opened.
pub(super) fn show_explanation(state: &mut State, title: &str, lines: Vec<String>) {
    state.view.overlays.push(Overlay::text(title, lines));
}

/// Sends the request of a form to a planning thread. From now on, only the reply to this one is taken.
pub(super) fn send_request(state: &mut State, request: Submission, effects: &mut Effects) {
    state.view.dialogs.pending_request = Some(request.clone());
    state.view.dialogs.request_progress = None;
    effects.push(Effect::Submit(request));
}

pub(crate) fn cancel_request(state: &mut State, effects: &mut Effects) {
    if state.view.dialogs.pending_request.take().is_some() {
        effects.push(Effect::CancelSubmission);
    }
}

/// Moves `position` in a list of `len` entries if `action` is a cursor key.
pub(crate) fn move_cursor(position: &mut usize, action: &Action, len: usize) {
    let last = len.saturating_sub(1);
    *position = match action {
        Action::MoveBy(rows) => position.saturating_add_signed(*rows).min(last),
        Action::MoveToFirst => 0,
        Action::MoveToLast => last,
        _ => *position,
    };
}
