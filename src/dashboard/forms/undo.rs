//! `U` lists the applied plans, and plans the undo of one. A plan that changed this broker's files is undone from its
//! backup. A change to the running cluster is undone by setting the old values again.

use ratatui::layout::Rect;
use ratatui::text::Span;

use crate::dashboard::action::{Action, Operation};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::open;
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::{CANCEL, CHOOSE, Dialog, KeyHint, Theme, fit_to_width, row_mark};
use crate::dashboard::operation;
use crate::dashboard::operation::admin::change_of_undo_row;
use crate::dashboard::state::State;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::view::PendingAction;
use crate::dashboard::update::common::notify;
use crate::plan::{AdminChange, AdminRequest};
use crate::present::admin::{self, readable_description};
use crate::present::command_line::short_hash;
use crate::present::facts::BackupFacts;
use crate::present::offline::request::Request;
use crate::present::offline::review::undo_first_text;
use crate::present::partition_text::names_text;
use crate::present::text::{self, with_period};
use crate::terms::Order;

/// The columns of a row without its title.
const FIXED_WIDTH: usize = 40;

/// Shows the applied plans, unless another dialog was opened in the meantime.
pub(crate) fn show_applied_plans(state: &mut State, mut items: Vec<BackupFacts>, effects: &mut Effects) {
    if state.view.pending != PendingAction::ShowAppliedPlans {
        return;
    }
    state.view.pending = PendingAction::Nothing;
    state.view.notice = None;
    if !state.view.overlays.is_empty() {
        return;
    }
    items.extend(operation::admin::undo_rows(state));
    items.order_by_key(|item| std::cmp::Reverse(item.at));
    if items.is_empty() {
        let text = "Nothing to undo: the state dir has no backup and no saved setting.";
        notify(state, effects, NoticeLevel::Note, text);
        return;
    }
    let newest_undoable = items.iter().position(|item| item.undo_refusal.is_none());
    state.view.overlays.push(Overlay::UndoList { items, cursor: newest_undoable.unwrap_or(0), refusal: None });
    effects.push(Effect::DiscardTypeAhead);
}

/// Plans the undo of the selected plan or of the later plan that blocks it, or shows why it cannot be undone.
pub(crate) fn undo_selected(state: &mut State, effects: &mut Effects) {
    let Some(Overlay::UndoList { items, cursor, .. }) = state.view.top_overlay() else { return };
    let Some(selected) = items.get(*cursor) else { return };
    let blocking_hash = state.view.dialogs.undo_blockers.get(&selected.plan);
    let item = items.iter().find(|item| Some(&item.plan) == blocking_hash).unwrap_or(selected);
    if item.undo_refusal.is_some() {
        return;
    }
    let change = change_of_undo_row(state, item);
    // A plan for several topics is restored as a whole.
    let restore_all_topics = change.and_then(|change| AdminRequest::restoring(state.changes_made_with(&change.plan)));
    let restore_one = change.and_then(|change| change.plan.restore_request());
    let undo = restore_one.map_or_else(|| Operation::plan(Request::Undo(item.plan.clone())), Operation::ChangeCluster);
    let why = operation::rules::refusal(state, &undo);
    if why.is_none() {
        match restore_all_topics {
            Some(request) => open::plan_change(state, request, effects),
            None => state.queue_action(Action::Do(undo)),
        }
    } else if let Some(Overlay::UndoList { refusal, .. }) = state.view.top_overlay_mut() {
        *refusal = why;
    }
}

pub(crate) fn dialog(items: &[BackupFacts], cursor: usize, state: &State, theme: &Theme, screen: Rect) -> Dialog {
    let mut dialog = Dialog::new("Undo an applied plan", 100);
    let title_width = usize::from(dialog.inner_width(screen)).saturating_sub(FIXED_WIDTH);
    let row = |title: &str, when: &str, size: &str, can_undo: &str| {
        let title = fit_to_width(title, title_width);
        format!("{title}  {when:<16}  {size:>9}  {can_undo:<7}")
    };
    dialog.body.text(format!("  {}", row("PLAN", "APPLIED", "BACKUP", "UNDO")), theme.heading());
    for (index, item) in items.iter().enumerate() {
        let (mark, style) = row_mark(index == cursor, theme);
        let when = text::age(item.at, state.now);
        let can_undo = match item.undo_refusal {
            None => "yes",
            Some(_) if state.view.dialogs.undo_blockers.contains_key(&item.plan) => "not yet",
            Some(_) => "no",
        };
        let (title, backup) = match change_of_undo_row(state, item) {
            Some(change) if let parts @ [_, _, ..] = state.changes_made_with(&change.plan) => {
                let names = text::topic_list(parts.iter().filter_map(AdminChange::topic));
                (format!("{} topics: {names}", parts.len()), "settings".to_owned())
            }
            Some(change) => (text::capitalized(&readable_description(&change.plan)), "settings".to_owned()),
            None => (offline_title(item, state), text::bytes(item.bytes)),
        };
        let text = row(&title, &when, &backup, can_undo);
        dialog.body.line(vec![mark, Span::styled(text, style)]).clickable(ClickTarget::row(index, cursor));
    }
    dialog.keep_visible = Some(cursor + 1);
    dialog.keys = vec![CHOOSE, CANCEL];
    if let Some(item) = items.get(cursor) {
        dialog.pinned.text(details_text(item, state), theme.text);
        if let Some(first) = state.view.dialogs.undo_blockers.get(&item.plan) {
            dialog.pinned.text(format!("To undo it, {}.", undo_first_text(first)), theme.warn);
            dialog.keys.insert(1, KeyHint::new("Enter", "Undo the later plan first"));
        } else if let Some(why) = &item.undo_refusal {
            dialog.pinned.text(with_period(&format!("It cannot be undone: {why}")), theme.warn);
        } else {
            dialog.keys.insert(1, KeyHint::new("Enter", "Review the undo"));
        }
    }
    dialog
}

fn details_text(item: &BackupFacts, state: &State) -> String {
    let hash = short_hash(&item.plan);
    let when = text::date_time(item.at, &state.setup.zone);
    let Some(change) = change_of_undo_row(state, item) else {
        return format!("Plan {hash}, applied by {} on {when}. It changed {}.", item.who, partitions_text(item));
    };
    // The row of several topics has only the hash of one part.
    let is_combined = state.changes_made_with(&change.plan).len() > 1;
    let plan = if is_combined { "One plan".to_owned() } else { format!("Plan {hash}") };
    let limit = change.plan.topic().map_or("", |_| admin::NOT_RESTORED);
    format!("{plan}, applied to the running cluster on {when}. The undo sets the old values again. {limit}")
}

fn offline_title(item: &BackupFacts, state: &State) -> String {
    let title = state.view.dialogs.applied_titles.get(&item.plan);
    title.map_or_else(|| format!("Change {}", partitions_text(item)), String::clone)
}

fn partitions_text(item: &BackupFacts) -> String {
    names_text(&item.partitions.iter().map(String::as_str).collect::<Vec<_>>())
}
