//! A box over the panes: a body that scrolls, lines that always stay visible, and the keys that work.
//!
//! ```text
//! ┌ Truncate orders-1 at offset 100 ───────────────── DATA LOSS ┐
//! │ Deletes    165 valid records (offsets 100 to 264, 64.3 KiB) │  body
//! │                                                             │
//! │ To confirm, type:  orders-1 165 records                     │  pinned
//! │                                                             │
//! │ Enter Apply  Esc Cancel                                     │  keys
//! └─────────────────────────────────────────────────────────────┘
//! ```

use crossterm::event::KeyCode;
use ratatui::buffer::Buffer;
use ratatui::layout::{Margin, Rect};
use ratatui::style::{Modifier, Style};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Clear, Paragraph, ScrollbarState, StatefulWidget as _, Widget as _};
use tui_input::Input;

use super::canvas::{cells, put_right, width};
use super::drawn;
use super::drawn::{ClickTarget, Paging};
use super::frame::PaneFrame;
use super::keys::{KeyHint, clickable_keys, key_lines};
use super::names::cut_middle;
use super::prose::Prose;
use super::table::scrollbar;
use super::theme::Theme;
use crate::dashboard::kit::{NameChoice, TextField};
use crate::present::plan_line::PlanLine;
use crate::present::text;

/// Fewer columns than this beside a dialog are cleared, because they would show only pieces of words.
const MIN_BACKDROP: u16 = 16;
/// A page key moves a cursor by at most this many rows.
const MAX_CURSOR_PAGE: usize = 10;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum DialogPlacement {
    /// In the middle; the panes are dimmed.
    #[default]
    Center,
    /// Across the bottom; the pane keeps its colors, because it shows the effect of what is typed.
    Bottom,
    /// Over all panes and without borders, so that the terminal can select its text.
    Bare,
}

/// A dialog. Its text wraps, and its body scrolls.
#[derive(Debug, Clone, Default)]
pub(crate) struct Dialog {
    pub(crate) title: String,
    /// A label in the top right corner, such as the risk of a plan.
    pub(crate) badge: Option<Span<'static>>,
    pub(crate) body: Prose,
    /// The first paragraph of the body that is shown. A value past the end shows the end.
    pub(crate) scroll: usize,
    /// A paragraph of the body that is scrolled into view, such as the selected row.
    pub(crate) keep_visible: Option<usize>,
    /// The number of paragraphs at the top of the body that must be visible without scrolling.
    pub(crate) essential: usize,
    /// Text below the body that never scrolls: a prompt or a refusal.
    pub(crate) pinned: Prose,
    pub(crate) keys: Vec<KeyHint>,
    /// The outer width on a terminal that is wide enough.
    pub(crate) max_width: u16,
    /// The style of the border; the theme's key color if `None`.
    pub(crate) border: Option<Style>,
    pub(crate) anchor: DialogPlacement,
}

impl Dialog {
    pub(crate) fn new(title: impl Into<String>, max_width: u16) -> Self {
        Self { title: title.into(), max_width, ..Self::default() }
    }

    /// Returns the width of the text on `screen`, for bars and tables in the body.
    pub(crate) fn inner_width(&self, screen: Rect) -> u16 {
        match self.anchor {
            DialogPlacement::Bare => screen.width,
            _ => PaneFrame::inner_width(self.outer_width(screen)),
        }
    }

    fn outer_width(&self, screen: Rect) -> u16 {
        match self.anchor {
            DialogPlacement::Center => self.max_width.min(screen.width),
            DialogPlacement::Bottom | DialogPlacement::Bare => screen.width,
        }
    }

    /// Checks whether `screen` has room for the essential paragraphs.
    pub(crate) fn fits(&self, theme: &Theme, screen: Rect) -> bool {
        let width = self.inner_width(screen);
        let available = usize::from(screen.height.saturating_sub(2));
        let essential = self.body.paragraphs(0, width).take(self.essential);
        self.essential == 0 || essential.flatten().count() + self.foot(width, available, theme).len() <= available
    }

    pub(crate) fn render(&self, theme: &Theme, screen: Rect, buf: &mut Buffer) {
        let screen = screen.intersection(buf.area);
        let width = self.inner_width(screen);
        let available = usize::from(match self.anchor {
            DialogPlacement::Center | DialogPlacement::Bare => screen.height.saturating_sub(2),
            DialogPlacement::Bottom => (screen.height.saturating_mul(2) / 3).saturating_sub(2),
        });
        let foot = self.foot(width, available, theme);
        let body_height = available.saturating_sub(foot.len());
        let first = self.first_shown(width, body_height);
        let body = self.body.paragraphs(first, width).flatten();
        let mut lines: Vec<Line<'static>> = body.take(body_height + 1).collect();
        let has_more = lines.len() > body_height;
        lines.truncate(body_height);
        let shown_height = cells(lines.len());
        lines.extend(foot);

        let area = self.place(cells(lines.len()).saturating_add(2), theme, screen, buf);
        let frame =
            PaneFrame::titled(&self.title).headline(self.badge.clone()).border(self.border.unwrap_or(theme.key));
        let inner = match self.anchor {
            DialogPlacement::Bare => area.inner(Margin::new(0, 1)),
            _ => frame.render(theme, area, buf),
        };
        let key_count = key_lines(&self.keys, width, theme).len();
        let rows = lines.iter().zip(inner.rows());
        for (line, row) in rows.skip(lines.len().saturating_sub(key_count)) {
            clickable_keys(line, row);
        }
        let height = shown_height.min(inner.height);
        self.body.record_targets(first, Rect { height, ..inner });
        let paging = self.paging(first, width, body_height);
        drawn::note(|drawn| drawn.paging = Some(paging));
        Paragraph::new(lines).render(inner, buf);
        if first > 0 || has_more {
            self.show_position(first, has_more, theme, area, buf);
        }
    }

    /// Returns the pinned text and the keys, separated by blank lines where there is room for them.
    fn foot(&self, width: u16, available: usize, theme: &Theme) -> Vec<Line<'static>> {
        let parts = [self.pinned.lines(width), key_lines(&self.keys, width, theme)];
        let needed: usize = parts.iter().map(Vec::len).sum();
        let is_spacious = self.anchor != DialogPlacement::Bottom && needed + 2 <= available * 2 / 3;
        let mut lines = Vec::new();
        for part in parts.into_iter().filter(|part| !part.is_empty()) {
            if is_spacious && !(self.body.is_empty() && lines.is_empty()) {
                lines.push(Line::default());
            }
            lines.extend(part);
        }
        lines
    }

    /// Returns the earliest start from which the paragraphs before `end` all fit into `height` lines.
    fn start_for(&self, end: usize, width: u16, height: usize) -> usize {
        let mut used = 0;
        let fits = |&index: &usize| {
            let lines = self.body.paragraphs(index, width).next();
            used += lines.map_or(0, |lines| lines.len());
            used <= height
        };
        let start = (0..end).rev().take_while(fits).last();
        start.unwrap_or(end.saturating_sub(1))
    }

    /// Returns the first paragraph to show in a body of `height` lines.
    fn first_shown(&self, width: u16, height: usize) -> usize {
        let first = self.scroll.min(self.start_for(self.body.len(), width, height));
        match self.keep_visible.filter(|&index| index < self.body.len()) {
            Some(index) => first.max(self.start_for(index + 1, width, height)).min(index),
            None => first,
        }
    }

    /// Returns how far the page keys move: a cursor by the paragraphs on screen, or else the text by one full screen.
    fn paging(&self, first: usize, width: u16, height: usize) -> Paging {
        let mut used = 0;
        let whole = self.body.paragraphs(first, width).take_while(|lines| {
            used += lines.len();
            used <= height
        });
        let whole = whole.count().max(1);
        if self.keep_visible.is_some() || self.has_cursor() {
            let page = whole.min(MAX_CURSOR_PAGE).cast_signed();
            return Paging { up: -page, down: page, end: None };
        }
        let step = |to: usize| to.cast_signed() - self.scroll.cast_signed();
        let last = self.start_for(self.body.len(), width, height);
        Paging {
            up: step(self.start_for(first, width, height)),
            down: step(last.min(first + whole)),
            end: Some(step(last)),
        }
    }

    /// Checks whether the arrow keys move a cursor, and do not scroll.
    fn has_cursor(&self) -> bool {
        self.anchor == DialogPlacement::Bottom || self.keys.iter().any(|hint| hint.key == "↑↓")
    }

    /// Clears the area of the dialog with a margin, and dims the panes around one in the middle.
    fn place(&self, height: u16, theme: &Theme, screen: Rect, buf: &mut Buffer) -> Rect {
        let height = height.min(screen.height);
        let y = match self.anchor {
            DialogPlacement::Center => {
                // Not every terminal can dim text, and dimmed gray is too dark to read.
                let dimmed =
                    theme.dim.fg.map_or(Style::reset().add_modifier(Modifier::DIM), |gray| Style::reset().fg(gray));
                buf.set_style(screen, dimmed);
                screen.y + (screen.height - height).div_ceil(2)
            }
            DialogPlacement::Bottom => screen.bottom() - height,
            DialogPlacement::Bare => {
                Clear.render(screen, buf);
                screen.y
            }
        };
        let width = self.outer_width(screen);
        let side = (screen.width - width) / 2;
        let backdrop = if side < MIN_BACKDROP { 0 } else { side - 1 };
        Clear.render(Rect { y, height, ..screen }.inner(Margin::new(backdrop, 0)), buf);
        Rect::new(screen.x + side, y, width, height)
    }

    fn show_position(&self, first: usize, has_more: bool, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let last = self.body.len().saturating_sub(1);
        let mut position = ScrollbarState::new(self.body.len()).position(if has_more { first } else { last });
        let track = area.inner(Margin::new(0, 1));
        if !track.is_empty() {
            scrollbar().render(track, buf, &mut position);
        }
        let (more, key) = if has_more { (" ↓ more ", KeyCode::PageDown) } else { (" ↑ more ", KeyCode::PageUp) };
        let border = area.inner(Margin::new(1, 0));
        if let Some(bottom) = border.rows().next_back() {
            drawn::clickable(bottom, ClickTarget::Key(key));
        }
        put_right(buf, border, (0, area.height.saturating_sub(1)), more, theme.key);
    }
}

/// Returns the value of a form field. With the focus it has a cursor, and a proposed value is highlighted as selected text.
pub(crate) fn field_spans(field: &TextField, has_focus: bool, theme: &Theme) -> Vec<Span<'static>> {
    let value = field.value().to_owned();
    if !has_focus {
        vec![Span::styled(value, theme.text)]
    } else if field.is_proposed() {
        vec![Span::styled(value, theme.selected), Span::styled("▏", theme.key)]
    } else {
        input_spans(&field.input, theme)
    }
}

/// Adds the names that match a field, `indent` columns from the left edge of a dialog of 80 columns.
pub(crate) fn add_choice(body: &mut Prose, choice: &NameChoice, indent: u16, theme: &Theme) {
    const LISTED_NAMES: usize = 6;
    let room = PaneFrame::inner_width(80).saturating_sub(indent);
    let margin = || vec![Span::raw(" ".repeat(indent.into()))];
    let first = (choice.selected + 1).saturating_sub(LISTED_NAMES);
    for (index, name) in choice.matches.iter().enumerate().skip(first).take(LISTED_NAMES) {
        let (_, style) = row_mark(index == choice.selected, theme);
        body.hanging(margin(), vec![Span::styled(cut_middle(name, room), style)]);
        body.clickable(ClickTarget::row(index, choice.selected));
    }
    let more = choice.matches.len().saturating_sub(first + LISTED_NAMES);
    if more > 0 {
        let text = format!("{} more. Type to narrow the list.", text::count(more as u64));
        body.hanging(margin(), vec![Span::styled(text, theme.dim)]);
    }
}

/// The keys of a field while it lists names.
pub(crate) const CHOICE_KEYS: [KeyHint; 3] = [CHOOSE, KeyHint::new("Tab", "Complete"), CANCEL];
pub(crate) const CANCEL: KeyHint = KeyHint::new("Esc", "Cancel");
pub(crate) const BACK: KeyHint = KeyHint::new("Esc", "Back");
pub(crate) const CLOSE: KeyHint = KeyHint::new("Esc", "Close");
pub(crate) const CHOOSE: KeyHint = KeyHint::new("↑↓", "Choose");

pub(crate) fn add_labelled(body: &mut Prose, line: &PlanLine, theme: &Theme) {
    add_aligned(body, line, 0, theme);
}

/// Adds a line whose label is padded to at least `label_width` characters.
pub(crate) fn add_aligned(body: &mut Prose, line: &PlanLine, label_width: usize, theme: &Theme) {
    let label = Span::styled(format!("{:label_width$}", line.label), theme.title);
    body.labelled(label, Span::styled(line.text.clone(), theme.tone(line.tone)));
}

/// Returns the typed text with a cursor in it.
pub(crate) fn input_spans(input: &Input, theme: &Theme) -> Vec<Span<'static>> {
    let chars = || input.value().chars();
    let before: String = chars().take(input.cursor()).collect();
    let after: String = chars().skip(input.cursor()).collect();
    vec![Span::styled(before, theme.title), Span::styled("▏", theme.key), Span::styled(after, theme.title)]
}

/// Returns the mark in front of a row, and the style of the row.
pub(crate) fn row_mark(is_selected: bool, theme: &Theme) -> (Span<'static>, Style) {
    if is_selected { (Span::styled("› ", theme.key), theme.selected) } else { (Span::raw("  "), theme.text) }
}

/// Pads or shortens `text` to `columns` cells.
pub(crate) fn fit(text: &str, columns: usize) -> String {
    let text = cut_middle(text, cells(columns));
    let padding = columns.saturating_sub(usize::from(width(&text)));
    text + &" ".repeat(padding)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dashboard::kit::view::canvas::to_text;

    fn screen(dialog: &Dialog, width: u16, height: u16) -> String {
        let area = Rect::new(0, 0, width, height);
        let mut buf = Buffer::filled(area, ratatui::buffer::Cell::new("#"));
        dialog.render(&Theme::built_in(false), area, &mut buf);
        to_text(&buf)
    }

    fn long_dialog() -> Dialog {
        let mut dialog = Dialog::new("Plan", 30);
        for number in 0..20 {
            dialog.body.text(format!("step {number}."), Style::new());
        }
        dialog.pinned.text("Refused.", Style::new());
        dialog
    }

    #[test]
    fn text_stays_beside_a_dialog_only_where_there_is_room() {
        assert!(screen(&long_dialog(), 80, 30).contains("# │ step 0."));
        let screen = screen(&long_dialog(), 60, 30);
        let mut rows = screen.lines().filter(|row| row.contains('│'));
        assert_eq!(rows.clone().count(), 22);
        assert!(rows.all(|row| !row.contains('#')), "{screen}");
    }

    #[test]
    fn the_body_scrolls_to_its_end_and_the_pinned_text_stays() {
        let mut dialog = long_dialog();
        let top = screen(&dialog, 40, 10);
        assert!(top.contains("step 0.") && top.contains("↓ more"), "{top}");
        dialog.scroll = usize::MAX;
        let end = screen(&dialog, 40, 10);
        assert!(end.contains("step 14.") && end.contains("step 19."), "{end}");
        assert!(top.contains("Refused.") && end.contains("Refused."));
    }

    #[test]
    fn any_size_can_be_drawn() {
        for (width, height) in (0..12).flat_map(|width| (0..8).map(move |height| (width, height))) {
            let rows = screen(&long_dialog(), width, height).lines().count();
            assert_eq!(rows, usize::from(height));
        }
    }
}
