//! The dialogs that choose from a list: actions, applied plans and brokers.

use ratatui::layout::Rect;
use ratatui::text::Span;

use crate::app::live_actions::change_of;
use crate::app::operation::MenuItem;
use crate::app::state::State;
use crate::app::{Action, menu};
use crate::plan::{Class, LivePlan};
use crate::present::admin;
use crate::present::admin::report::readable_description;
use crate::present::command_line::short_hash;
use crate::present::confirm::class_word;
use crate::present::facts::{BackupFacts, BrokerChoice};
use crate::present::loss::names_text;
use crate::present::text;
use crate::present::text::with_period;
use crate::tui::drawn::Target;
use crate::tui::kit::Dialog;
use crate::tui::pane::KeyHint;
use crate::tui::theme::Theme;

use super::{CANCEL, CHOOSE, CLOSE, fit, row_mark};

pub(super) fn actions(
    (items, cursor): (&[MenuItem], usize),
    refused: Option<&str>,
    state: &State,
    theme: &Theme,
    screen: Rect,
) -> Dialog {
    let mut dialog = Dialog::new(format!("Actions for {}", menu::subject(state)), 96);
    if items.is_empty() {
        dialog.body.text(refused.unwrap_or("This row has no actions."), theme.text);
        dialog.keys = vec![CLOSE];
        return dialog;
    }
    let risks = items.iter().map(|item| item.class.len());
    let risk_width = risks.fold("RISK".len(), usize::max);
    let text_width = usize::from(dialog.inner_width(screen)).saturating_sub(9 + risk_width);
    let heading = format!("  KEY  {}  RISK", fit("ACTION", text_width));
    dialog.body.text(heading, theme.heading());
    for (index, item) in items.iter().enumerate() {
        let (mark, style) = row_mark(index == cursor, theme);
        let is_loss = item.class == class_word(Some(Class::C));
        let risk_style = if is_loss { theme.danger } else { theme.text };
        let styled = |text: String, own| Span::styled(text, if index == cursor { style } else { own });
        dialog
            .body
            .line(vec![
                mark,
                styled(format!("{:<5}", item.letter), theme.key.patch(theme.title)),
                styled(fit(&item.text, text_width) + "  ", theme.text),
                styled(fit(item.class, risk_width), risk_style),
            ])
            .clickable(Target::Act(Action::Choose(item.letter)));
    }
    dialog.keep_visible = Some(cursor + 1);
    if let Some(item) = items.get(cursor) {
        if item.text.chars().count() > text_width {
            dialog.pinned.text(&item.text, theme.text);
        }
        if let Some(why) = refused.or(item.refused.as_deref()) {
            dialog.pinned.text(why, theme.warn);
        }
    }
    dialog.keys = vec![CHOOSE, KeyHint::new("Enter", "Start"), CLOSE];
    dialog
}

pub(super) fn applied_plans(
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
        let can_undo = item.why_not.as_ref().map_or("yes", |_| "no");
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
        let (hash, when) = (short_hash(&item.plan), text::date_time(item.at, &state.setup.zone));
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
        if let Some(why) = &item.why_not {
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

pub(super) fn brokers(choices: &[BrokerChoice], cursor: usize, theme: &Theme) -> Dialog {
    let mut dialog = Dialog::new("Choose a broker", 100);
    let text = "Several brokers were found on this host.";
    dialog.body.text(text, theme.text).blank();
    for (index, choice) in choices.iter().enumerate() {
        let (mark, style) = row_mark(index == cursor, theme);
        let label = Span::styled(choice.label.clone(), theme.title.patch(style));
        dialog.body.hanging(vec![mark], vec![label]).clickable(Target::row(index, cursor));
        let dirs = choice.log_dirs.iter().map(|dir| dir.display().to_string());
        let dirs = dirs.collect::<Vec<_>>().join(", ");
        let facts = format!("Found through {}. Log dirs: {dirs}", choice.source);
        let facts = Span::styled(facts, theme.text);
        dialog.body.hanging(vec![Span::raw("    ")], vec![facts]);
        if index == cursor {
            dialog.keep_visible = Some(dialog.body.len() - 1);
        }
    }
    dialog.keys = vec![CHOOSE, KeyHint::new("Enter", "Open"), KeyHint::new("q", "Quit")];
    dialog
}
