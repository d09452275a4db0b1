//! `U` lists the applied plans, and plans the undo of one.

use ratatui::layout::Rect;
use ratatui::text::Span;

use crate::dashboard::action::{Action, Operation};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::forms::plan::open;
use crate::dashboard::kit::view::drawn::ClickTarget;
use crate::dashboard::kit::view::{CANCEL, CHOOSE, Dialog, KeyHint, Theme, fit, row_mark};
use crate::dashboard::operation;
use crate::dashboard::operation::admin::change_of;
use crate::dashboard::state::State;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::view::Pending;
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
        notify(state, effects, NoticeLevel::Note, text);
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
    let change = change_of(state, item);
    let whole = change.and_then(|change| AdminRequest::restoring(state.made_with(&change.plan)));
    let restore = change.and_then(|change| change.plan.restore_request());
    let act = restore.map_or_else(|| Operation::plan(Request::Undo(item.plan.clone())), Operation::Change);
    let why = operation::rules::refusal(state, &act);
    if why.is_none() {
        match whole {
            Some(request) => open::plan_change(state, request, effects),
            None => state.follow_with(Action::Do(act)),
        }
    } else if let Some(Overlay::Kept { refused, .. }) = state.view.top_mut() {
        *refused = why;
    }
}

pub(crate) fn applied_plans(
    items: &[BackupFacts],
    cursor: usize,
    state: &State,
    theme: &Theme,
    screen: Rect,
) -> Dialog {
    let mut dialog = Dialog::new("Undo an applied plan", 100);
    let title_width = usize::from(dialog.inner_width(screen)).saturating_sub(40);
    let row = |title: &str, when: &str, size: &str, can_undo: &str| {
        let title = fit(title, title_width);
        format!("{title}  {when:<16}  {size:>9}  {can_undo:<7}")
    };
    let heading = format!("  {}", row("PLAN", "APPLIED", "BACKUP", "UNDO"));
    dialog.body.text(heading, theme.heading());
    for (index, item) in items.iter().enumerate() {
        let (mark, style) = row_mark(index == cursor, theme);
        let when = text::age(item.at, state.now);
        let can_undo = match item.why_not {
            None => "yes",
            Some(_) if state.view.dialogs.undo_first.contains_key(&item.plan) => "not yet",
            Some(_) => "no",
        };
        let (title, backup) = match change_of(state, item) {
            Some(change) if let parts @ [_, _, ..] = state.made_with(&change.plan) => {
                let names = text::topic_list(parts.iter().filter_map(AdminChange::topic));
                (format!("{} topics: {names}", parts.len()), "settings".to_owned())
            }
            Some(change) => (text::capitalized(&readable_description(&change.plan)), "settings".to_owned()),
            None => (title(item, state), text::bytes(item.bytes)),
        };
        let text = row(&title, &when, &backup, can_undo);
        dialog.body.line(vec![mark, Span::styled(text, style)]).clickable(ClickTarget::row(index, cursor));
    }
    dialog.keep_visible = Some(cursor + 1);
    dialog.keys = vec![CHOOSE, CANCEL];
    if let Some(item) = items.get(cursor) {
        let hash = short_hash(&item.plan);
        let when = text::date_time(item.at, &state.setup.zone);
        let facts = match change_of(state, item) {
            Some(change) => {
                // The row of several topics has only the hash of one part.
                let plan = if state.made_with(&change.plan).len() > 1 {
                    "One plan".to_owned()
                } else {
                    format!("Plan {hash}")
                };
                let limit = change.plan.topic().map_or("", |_| admin::NOT_RESTORED);
                format!("{plan}, applied to the running cluster on {when}. The undo sets the old values again. {limit}")
            }
            None => format!("Plan {hash}, applied by {} on {when}. It changed {}.", item.who, partitions(item)),
        };
        dialog.pinned.text(facts, theme.text);
        if let Some(first) = state.view.dialogs.undo_first.get(&item.plan) {
            dialog.pinned.text(format!("To undo it, {}.", undo_first_text(first)), theme.warn);
            dialog.keys.insert(1, KeyHint::new("Enter", "Undo the later plan first"));
        } else if let Some(why) = &item.why_not {
            let text = with_period(&format!("It cannot be undone: {why}"));
            dialog.pinned.text(text, theme.warn);
        } else {
            dialog.keys.insert(1, KeyHint::new("Enter", "Review the undo"));
        }
    }
    dialog
}

fn title(item: &BackupFacts, state: &State) -> String {
    let title = state.view.dialogs.applied_titles.get(&item.plan);
    title.map_or_else(|| format!("Change {}", partitions(item)), String::clone)
}

fn partitions(item: &BackupFacts) -> String {
    names_text(&item.partitions.iter().map(String::as_str).collect::<Vec<_>>())
}
