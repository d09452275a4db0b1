//! Handles the keys of the overview, the screen with a summary of each main pane.

use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::state::State;

/// Moves the focus, or opens the focused pane or the verdict. Returns `false` for an action that all panes share.
pub(crate) fn on_action(state: &mut State, action: &Action) -> bool {
    match *action {
        Action::CyclePane(steps) | Action::MoveBy(steps) => state.view.focus.move_by(steps),
        Action::MoveToFirst => state.view.focus.move_to(PaneId::Recovery),
        Action::MoveToLast => state.view.focus.move_to(PaneId::Replicas),
        Action::Enter => state.queue_action(Action::ShowPane(state.view.focus.pane())),
        Action::Letter('d') => state.queue_action(Action::ShowVerdict),
        _ => return false,
    }
    true
}
