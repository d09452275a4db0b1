//! Starts the action that was chosen in the menu.

use super::items;
use crate::dashboard::action::{Action, FormKind, Operation};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::operation;
use crate::dashboard::state::State;

/// Starts an action of the menu, or shows why it is not available. The letter of a hidden action works too.
pub(crate) fn choose_action(state: &mut State, action: &Action) {
    let Some(Overlay::Acts { items, cursor, .. }) = state.view.top() else {
        return;
    };
    let all = items::menu(state);
    let item = match action {
        Action::Choose(letter) => items.iter().chain(&all).find(|item| item.letter == *letter),
        _ => items.get(*cursor),
    };
    // These rows do what their keys do on a pane. For a recovery, that includes the choice of repairs.
    let form = item.and_then(|item| match (item.letter, &item.act) {
        ('R', Operation::Recover(_)) => Some(FormKind::Recover),
        ('W', _) => Some(FormKind::Retention),
        _ => None,
    });
    if let Some(form) = form {
        state.view.overlays.pop();
        return state.follow_with(Action::OpenForm(form));
    }
    let Some(act) = item.map(|item| item.act.clone()) else {
        return;
    };
    // The host may have changed since the menu was opened.
    let why = operation::rules::refusal(state, &act);
    if why.is_none() {
        state.view.overlays.pop();
        state.follow_with(Action::Do(act));
    } else if let Some(Overlay::Acts { refused, .. }) = state.view.top_mut() {
        *refused = why;
    }
}
