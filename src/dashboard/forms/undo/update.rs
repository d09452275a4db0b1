//! Opens the list of applied plans, and plans the undo of one.

use crate::dashboard::action::{Action, Operation};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::request;
use crate::dashboard::operation;
use crate::dashboard::state::State;
use crate::dashboard::state::notice::Level;
use crate::dashboard::state::view::Pending;
use crate::dashboard::update::common::notify;
use crate::plan::ChangeRequest;
use crate::present::facts::BackupFacts;
use crate::terms::Order;

/// Shows the applied plans, unless another dialog was opened in the meantime.
pub(crate) fn show_applied_plans(state: &mut State, mut items: Vec<BackupFacts>, effects: &mut Effects) {
    if state.view.pending != Pending::ShowKept {
        return;
    }
    state.view.pending = Pending::Nothing;
    state.view.notice = None;
    if !state.view.overlays.is_empty() {
        return;
    }
    items.extend(operation::admin::restorable(state));
    items.order_by_key(|item| std::cmp::Reverse(item.at));
    if items.is_empty() {
        let text = "Nothing to undo: the state dir has no backup and no saved setting.";
        notify(state, effects, Level::Note, text);
        return;
    }
    let newest = items.iter().position(|item| item.why_not.is_none());
    state.view.overlays.push(Overlay::Kept { items, cursor: newest.unwrap_or(0), refused: None });
    effects.push(Effect::DrainInput);
}

/// Plans the undo of the selected plan or of the later plan that blocks it, or shows why it cannot be undone.
pub(crate) fn choose_undo(state: &mut State, effects: &mut Effects) {
    let Some(Overlay::Kept { items, cursor, .. }) = state.view.top() else {
        return;
    };
    let Some(selected) = items.get(*cursor) else {
        return;
    };
    let first = state.view.dialogs.undo_first.get(&selected.plan);
    let item = items.iter().find(|item| Some(&item.plan) == first).unwrap_or(selected);
    if item.why_not.is_some() {
        return;
    }
    let change = operation::admin::change_of(state, item);
    let whole = change.and_then(|change| ChangeRequest::restoring(state.made_with(&change.plan)));
    let restore = change.and_then(|change| change.plan.restore_request());
    let act = restore.map_or_else(|| Operation::Undo(item.plan.clone()), |request| Operation::Change(request.into()));
    let why = operation::rules::refusal(state, &act);
    if why.is_none() {
        match whole {
            Some(request) => request::plan_change(state, request, effects),
            None => state.follow_with(Action::Do(act)),
        }
    } else if let Some(Overlay::Kept { refused, .. }) = state.view.top_mut() {
        *refused = why;
    }
}
