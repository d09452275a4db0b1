//! The keys of the overview.

use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::state::State;

/// Handles the keys that move the focus of the overview or open the focused pane.
pub(crate) fn on_action(state: &mut State, action: &Action) -> bool {
    match *action {
        Action::BesidePane(steps) | Action::MoveBy(steps) => state.view.focus.step(steps),
        Action::First => state.view.focus.set(PaneId::Recovery),
        Action::Last => state.view.focus.set(PaneId::Replicas),
        Action::Enter => state.follow_with(Action::ShowPane(state.view.focus.pane())),
        Action::Choose('d') => state.follow_with(Action::ShowVerdict),
        _ => return false,
    }
    true
}
