//! The rows of the form that frees space while the broker serves the volume.

use crossterm::event::KeyCode;
use ratatui::layout::Rect;
use ratatui::text::Span;

use super::{FIELD_COUNT, OTHER_LINES, Page, risk_style};
use crate::dashboard::forms::free_space::state::live::{LiveList, LiveRow};
use crate::dashboard::kit::view::drawn::Target;
use crate::dashboard::kit::view::names::cut_middle;
use crate::plan::Class;
use crate::plan::cleanup::Remedy;
use crate::plan::loss::{LossClaim, LossEvidence};
use crate::present::account::claim::{self, DELETED_BACKUP, UNRECOGNIZED_FILE};
use crate::present::cleanup::live::{brokers, fit_topic_text, frees, needed_size_text, risk, what, when};
use crate::present::text::bytes;

impl Page<'_> {
    /// Adds the rows around the focus. A way has two lines, and a topic has one.
    pub(super) fn live_rows(&mut self, list: &LiveList, screen: Rect) {
        let theme = self.theme;
        let all = list.rows().collect::<Vec<_>>();
        let focused = self.form.focused_row();
        self.dialog.body.blank();
        for text in &list.all.warnings {
            self.dialog.body.text(text.clone(), theme.warn);
        }
        if all.is_empty() {
            let text = "  Nothing here can be freed while the broker is running.";
            self.dialog.body.text(text, theme.warn);
            return;
        }
        let height = usize::from((screen.height.saturating_sub(OTHER_LINES) / 2).clamp(4, 12))
            + (all.len() - list.all.ways.len()).min(3) / 2;
        let first = focused.map_or(0, |index| (index + 2).min(all.len()).saturating_sub(height));
        let header = format!("{:>14}  {:<13}  WHAT", "FREES", "RISK");
        self.dialog.body.text(header, theme.heading());
        for (at, row) in all.iter().enumerate().skip(first).take(height) {
            let has_focus = focused == Some(at);
            let target =
                if has_focus { Target::Key(KeyCode::Char(' ')) } else { Target::row(FIELD_COUNT + at, self.place()) };
            match *row {
                LiveRow::Way(index, way) => {
                    let (risk, class) = risk(way);
                    let mut start = self.row_start(list.marked.contains(&index), has_focus, way.freed);
                    start.push(Span::styled(format!("{risk:<15}"), risk_style(class, theme)));
                    let indent = Span::raw(" ".repeat(start.iter().map(Span::width).sum()));
                    let body = &mut self.dialog.body;
                    body.hanging(start, vec![Span::raw(what(way))]).clickable(target.clone());
                    let effect =
                        way.fit().map_or_else(|| format!("{}, on {}", when(way), brokers(way)), needed_size_text);
                    body.hanging(vec![indent], vec![Span::styled(effect, theme.dim)]).clickable(target);
                }
                LiveRow::Topic(index, topic) => {
                    let chosen = if list.marked.contains(&index) { "[x]" } else { "[·]" };
                    let check = Span::styled(
                        if topic.is_chosen { chosen } else { "[ ]" },
                        if has_focus { theme.selected } else { theme.key },
                    );
                    let name = Span::raw(format!(" {:<20} ", cut_middle(&topic.name, 20)));
                    let start = vec![self.cursor(has_focus), Span::raw("    "), check, name];
                    self.dialog.body.hanging(start, vec![Span::raw(fit_topic_text(topic))]).clickable(target);
                }
            }
            if has_focus {
                self.dialog.keep_visible = Some(self.dialog.body.len() - 1);
            }
        }
        if let hidden @ 1.. = all.len().saturating_sub(height) {
            self.dialog.body.text(format!("  ↑↓ {hidden} more"), theme.text);
        }
    }

    /// Pins what the selection frees and loses.
    pub(super) fn live_effect(&mut self, list: &LiveList) {
        let theme = self.theme;
        let dialog = &mut self.dialog;
        if list.all.pending > 0 {
            let text = format!("Kafka is already freeing {}.", bytes(list.all.pending));
            dialog.pinned.text(text, theme.busy);
        }
        if self.form.error.is_some() {
            return;
        }
        if list.amount != self.form.target {
            dialog.pinned.text("Press Enter to list the ways for this amount.", theme.title);
        } else if !list.marked.is_empty() {
            let class = if list.selected().any(Remedy::loses_records) {
                dialog.border = Some(theme.danger);
                Class::C
            } else if list.selected().any(Remedy::hastens_kafka) {
                Class::B
            } else {
                Class::A
            };
            let claim = LossEvidence::of_selection(class, self.form.marked_ways()).claim();
            let is_later = list.selected().all(Remedy::deletes_only_later);
            let loss = match claim {
                LossClaim::NoLoss => "No record is lost.",
                LossClaim::NotChecked(_) | LossClaim::OtherLoss => "No record is deleted.",
                LossClaim::DeletesBackup => DELETED_BACKUP,
                LossClaim::DeletesUnrecognized => UNRECOGNIZED_FILE,
                LossClaim::Risk(Class::C) if is_later => "No record here is that old yet. All will expire sooner.",
                LossClaim::Risk(Class::C) => "Every replica loses valid records.",
                LossClaim::Risk(_) => "Only expired or replaced records are deleted.",
            };
            let only = if list.marked.len() == 1 { list.selected().next() } else { None };
            let freed = only.map_or_else(|| bytes(self.form.freed()), frees);
            let style = risk_style(claim.class(), theme);
            dialog.badge = Some(Span::styled(claim::label(&claim), style));
            dialog.pinned.line(vec![Span::styled(format!("Frees {freed}. "), theme.title), Span::styled(loss, style)]);
        } else if !list.all.ways.is_empty() {
            dialog.pinned.text("Nothing is selected. Press Space to select a row.", theme.title);
        }
    }
}
