//! Draws the list of applied plans.

use ratatui::layout::Rect;
use ratatui::text::Span;

use crate::dashboard::kit::view::drawn::Target;
use crate::dashboard::kit::view::{CANCEL, CHOOSE, Dialog, KeyHint, Theme, fit, row_mark};
use crate::dashboard::operation::admin::change_of;
use crate::dashboard::state::State;
use crate::plan::LivePlan;
use crate::present::admin;
use crate::present::admin::report::readable_description;
use crate::present::command_line::short_hash;
use crate::present::facts::BackupFacts;
use crate::present::loss::names_text;
use crate::present::offline::review::undo_first_text;
use crate::present::text::{self, with_period};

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
                let names = text::topic_list(parts.iter().filter_map(LivePlan::topic));
                (format!("{} topics: {names}", parts.len()), "settings".to_owned())
            }
            Some(change) => (text::capitalized(&readable_description(&change.plan)), "settings".to_owned()),
            None => (title(item, state), text::bytes(item.bytes)),
        };
        let text = row(&title, &when, &backup, can_undo);
        dialog.body.line(vec![mark, Span::styled(text, style)]).clickable(Target::row(index, cursor));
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
