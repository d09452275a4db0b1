//! Opens, replaces and closes the forms in the stack of open dialogs (`View::overlays`). At most one form is open.

use super::overlay::Overlay;
use super::submission::Submission;
use crate::dashboard::action::Action;
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::state::State;

/// Opens a form in place of all dialogs.
pub(super) fn open(state: &mut State, form: Overlay) {
    state.view.overlays = vec![form];
}

/// Opens a form over the open dialog, to which Esc returns.
pub(crate) fn push(state: &mut State, form: Overlay, effects: &mut Effects) {
    close(state);
    state.view.overlays.push(form);
    effects.push(Effect::DrainInput);
}

/// Remembers the form that asks for a plan, so that Esc in that plan returns to it.
pub(super) fn leave(state: &mut State, form: Overlay) {
    state.view.dialogs.origin = Some(form);
}

/// Returns the open form. The quit question may cover it.
pub(crate) fn current(state: &mut State) -> Option<&mut Overlay> {
    state.view.overlays.iter_mut().find(|overlay| overlay.is_form())
}

/// Stores a changed copy of the open form.
pub(super) fn replace(state: &mut State, form: Overlay) {
    match current(state) {
        Some(current) => *current = form,
        None => open(state, form),
    }
}

pub(crate) fn close(state: &mut State) {
    state.view.overlays.retain(|overlay| !overlay.is_form());
}

/// Explains in a dialog why a form cannot be opened.
pub(super) fn explain(state: &mut State, title: &str, lines: Vec<String>) {
    state.view.overlays.push(Overlay::lines(title, lines));
}

pub(super) fn request(state: &mut State, request: Submission, effects: &mut Effects) {
    state.view.dialogs.request = Some(request.clone());
    state.view.dialogs.progress = None;
    effects.push(Effect::Submit(request));
}

pub(crate) fn cancel_request(state: &mut State, effects: &mut Effects) {
    if state.view.dialogs.request.take().is_some() {
        effects.push(Effect::CancelSubmission);
    }
}

/// Moves a position in a list of `len` entries.
pub(crate) fn shift(position: &mut usize, action: &Action, len: usize) {
    let last = len.saturating_sub(1);
    *position = match action {
        Action::MoveBy(rows) => position.saturating_add_signed(*rows).min(last),
        Action::First => 0,
        Action::Last => last,
        _ => *position,
    };
}
