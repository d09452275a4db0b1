//! Draws a dialog over the panes: a body that scrolls, lines that always stay visible, and the keys that work.
//! The functions at the end build the fields and rows that several dialogs have.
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
use super::drawn::{self, ClickTarget, Paging};
use super::frame::PaneFrame;
use super::keys::{KeyHint, key_lines, mark_keys_clickable};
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
const BORDER_LINES: u16 = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum DialogPlacement {
    /// In the middle; the panes are dimmed.
    #[default]
    Center,
    /// Across the bottom; the pane keeps its colors, because it shows the effect of what is typed.
    Bottom,
    /// Over all panes and without borders, so that the terminal can select its text.
    Borderless,
}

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
    pub(crate) essential_paragraphs: usize,
    /// Text below the body that never scrolls: a prompt or a refusal.
    pub(crate) pinned: Prose,
    pub(crate) keys: Vec<KeyHint>,
    /// The outer width on a terminal that is wide enough.
    pub(crate) max_width: u16,
    /// The style of the border; the theme's key color if `None`.
    pub(crate) border: Option<Style>,
    pub(crate) placement: DialogPlacement,
}

impl Dialog {
    pub(crate) fn new(title: impl Into<String>, max_width: u16) -> Self {
        Self { title: title.into(), max_width, ..Self::default() }
    }

    /// Returns the width of the text on `screen`, for bars and tables in the body.
    pub(crate) fn inner_width(&self, screen: Rect) -> u16 {
        match self.placement {
            DialogPlacement::Borderless => screen.width,
            _ => PaneFrame::inner_width(self.outer_width(screen)),
        }
    }

    fn outer_width(&self, screen: Rect) -> u16 {
        match self.placement {
            DialogPlacement::Center => self.max_width.min(screen.width),
            DialogPlacement::Bottom | DialogPlacement::Borderless => screen.width,
        }
    }

    pub(crate) fn fits_essentials(&self, theme: &Theme, screen: Rect) -> bool {
        let width = self.inner_width(screen);
        let available = usize::from(screen.height.saturating_sub(BORDER_LINES));
        let lines = self.body.wrapped_paragraphs(0, width).take(self.essential_paragraphs).flatten();
        self.essential_paragraphs == 0 || lines.count() + self.footer_lines(width, available, theme).len() <= available
    }

    pub(crate) fn render(&self, theme: &Theme, screen: Rect, buf: &mut Buffer) {
        let screen = screen.intersection(buf.area);
        let width = self.inner_width(screen);
        let available = usize::from(match self.placement {
            DialogPlacement::Center | DialogPlacement::Borderless => screen.height.saturating_sub(BORDER_LINES),
            DialogPlacement::Bottom => (screen.height.saturating_mul(2) / 3).saturating_sub(BORDER_LINES),
        });
        let footer = self.footer_lines(width, available, theme);
        let body_height = available.saturating_sub(footer.len());
        let first = self.first_visible(width, body_height);
        let body = self.body.wrapped_paragraphs(first, width).flatten();
        let mut lines: Vec<Line<'static>> = body.take(body_height + 1).collect();
        let has_more = lines.len() > body_height;
        lines.truncate(body_height);
        let visible_body_height = cells(lines.len());
        lines.extend(footer);

        let area = self.prepare_area(cells(lines.len()).saturating_add(BORDER_LINES), theme, screen, buf);
        let frame =
            PaneFrame::titled(&self.title).headline(self.badge.clone()).border(self.border.unwrap_or(theme.key));
        let inner = match self.placement {
            DialogPlacement::Borderless => area.inner(Margin::new(0, 1)),
            _ => frame.render(theme, area, buf),
        };
        let key_line_count = key_lines(&self.keys, width, theme).len();
        let rows = lines.iter().zip(inner.rows());
        for (line, row) in rows.skip(lines.len().saturating_sub(key_line_count)) {
            mark_keys_clickable(line, row);
        }
        self.body.record_click_targets(first, Rect { height: visible_body_height.min(inner.height), ..inner });
        let paging = self.paging(first, width, body_height);
        drawn::edit_frame_record(|drawn| drawn.paging = Some(paging));
        Paragraph::new(lines).render(inner, buf);
        if first > 0 || has_more {
            self.render_scroll_position(first, has_more, theme, area, buf);
        }
    }

    /// Returns the pinned text and the keys, separated by blank lines where there is room for them.
    fn footer_lines(&self, width: u16, available: usize, theme: &Theme) -> Vec<Line<'static>> {
        let parts = [self.pinned.lines(width), key_lines(&self.keys, width, theme)];
        let needed: usize = parts.iter().map(Vec::len).sum();
        // With its two blank lines, the footer must leave a third of the height to the body.
        let is_spacious = self.placement != DialogPlacement::Bottom && needed + 2 <= available * 2 / 3;
        let mut lines = Vec::new();
        for part in parts.into_iter().filter(|part| !part.is_empty()) {
            let has_text_above = !self.body.is_empty() || !lines.is_empty();
            if is_spacious && has_text_above {
                lines.push(Line::default());
            }
            lines.extend(part);
        }
        lines
    }

    /// Returns the earliest start from which the paragraphs before `end` all fit into `height` lines.
    fn earliest_start(&self, end: usize, width: u16, height: usize) -> usize {
        let mut used = 0;
        let fits = |&index: &usize| {
            let lines = self.body.wrapped_paragraphs(index, width).next();
            used += lines.map_or(0, |lines| lines.len());
            used <= height
        };
        let start = (0..end).rev().take_while(fits).last();
        start.unwrap_or(end.saturating_sub(1))
    }

    /// Returns the first paragraph to show in a body of `height` lines.
    fn first_visible(&self, width: u16, height: usize) -> usize {
        let first = self.scroll.min(self.earliest_start(self.body.paragraph_count(), width, height));
        match self.keep_visible.filter(|&index| index < self.body.paragraph_count()) {
            Some(index) => first.max(self.earliest_start(index + 1, width, height)).min(index),
            None => first,
        }
    }

    /// Returns how far the page keys move: a cursor by the paragraphs on screen, or else the text by one full screen.
    fn paging(&self, first: usize, width: u16, height: usize) -> Paging {
        let mut used = 0;
        let on_screen = self.body.wrapped_paragraphs(first, width).take_while(|lines| {
            used += lines.len();
            used <= height
        });
        let on_screen = on_screen.count().max(1);
        if self.keep_visible.is_some() || self.has_cursor() {
            let page = on_screen.min(MAX_CURSOR_PAGE).cast_signed();
            return Paging { up: -page, down: page, to_end: None };
        }
        let distance_to = |to: usize| to.cast_signed() - self.scroll.cast_signed();
        let last_start = self.earliest_start(self.body.paragraph_count(), width, height);
        Paging {
            up: distance_to(self.earliest_start(first, width, height)),
            down: distance_to(last_start.min(first + on_screen)),
            to_end: Some(distance_to(last_start)),
        }
    }

    /// Checks whether the arrow keys move a cursor, and do not scroll.
    fn has_cursor(&self) -> bool {
        self.placement == DialogPlacement::Bottom || self.keys.iter().any(|hint| hint.key == "↑↓")
    }

    /// Returns the area of a dialog of `height` lines. Clears it with a margin, and dims the panes around a centered
    /// one.
    fn prepare_area(&self, height: u16, theme: &Theme, screen: Rect, buf: &mut Buffer) -> Rect {
        let height = height.min(screen.height);
        let y = match self.placement {
            DialogPlacement::Center => {
                // Not every terminal can dim text, and dimmed gray is too dark to read.
                let dimmed =
                    theme.dim.fg.map_or(Style::reset().add_modifier(Modifier::DIM), |gray| Style::reset().fg(gray));
                buf.set_style(screen, dimmed);
                screen.y + (screen.height - height).div_ceil(2)
            }
            DialogPlacement::Bottom => screen.bottom() - height,
            DialogPlacement::Borderless => {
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

    /// Draws the scrollbar, and a clickable hint on the bottom border that says where the hidden text is.
    fn render_scroll_position(&self, first: usize, has_more: bool, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let last = self.body.paragraph_count().saturating_sub(1);
        let mut position =
            ScrollbarState::new(self.body.paragraph_count()).position(if has_more { first } else { last });
        let track = area.inner(Margin::new(0, 1));
        if !track.is_empty() {
            scrollbar().render(track, buf, &mut position);
        }
        let (more, key) = if has_more { (" ↓ more ", KeyCode::PageDown) } else { (" ↑ more ", KeyCode::PageUp) };
        let border = area.inner(Margin::new(1, 0));
        if let Some(bottom) = border.rows().next_back() {
            drawn::mark_clickable(bottom, ClickTarget::Key(key));
        }
        put_right(buf, border, (0, area.height.saturating_sub(1)), more, theme.key);
    }
}

/// Returns the value of a form field. With the focus it has a cursor, and a proposed value looks like selected text.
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
pub(crate) fn add_name_choices(body: &mut Prose, choice: &NameChoice, indent: u16, theme: &Theme) {
    const LISTED_NAMES: usize = 6;
    let max_width = PaneFrame::inner_width(80).saturating_sub(indent);
    let margin = || vec![Span::raw(" ".repeat(indent.into()))];
    let first = (choice.selected + 1).saturating_sub(LISTED_NAMES);
    for (index, name) in choice.matches.iter().enumerate().skip(first).take(LISTED_NAMES) {
        let (_, style) = row_mark(index == choice.selected, theme);
        body.hanging(margin(), vec![Span::styled(cut_middle(name, max_width), style)]);
        body.clickable(ClickTarget::row(index, choice.selected));
    }
    let more = choice.matches.len().saturating_sub(first + LISTED_NAMES);
    if more > 0 {
        let text = format!("{} more. Type to narrow the list.", text::count(more as u64));
        body.hanging(margin(), vec![Span::styled(text, theme.dim)]);
    }
}

pub(crate) fn add_plan_line(body: &mut Prose, line: &PlanLine, theme: &Theme) {
    add_aligned_plan_line(body, line, 0, theme);
}

/// Adds a line whose label is padded to at least `label_width` characters.
pub(crate) fn add_aligned_plan_line(body: &mut Prose, line: &PlanLine, label_width: usize, theme: &Theme) {
    let label = Span::styled(format!("{:label_width$}", line.label), theme.title);
    body.labelled(label, Span::styled(line.text.clone(), theme.tone(line.tone)));
}

pub(crate) fn input_spans(input: &Input, theme: &Theme) -> Vec<Span<'static>> {
    let chars = || input.value().chars();
    let before: String = chars().take(input.cursor()).collect();
    let after: String = chars().skip(input.cursor()).collect();
    vec![Span::styled(before, theme.title), Span::styled("▏", theme.key), Span::styled(after, theme.title)]
}

pub(crate) fn row_mark(is_selected: bool, theme: &Theme) -> (Span<'static>, Style) {
    if is_selected { (Span::styled("› ", theme.key), theme.selected) } else { (Span::raw("  "), theme.text) }
}

/// Pads `text` to `columns` cells, or shortens it in the middle.
pub(crate) fn fit_to_width(text: &str, columns: usize) -> String {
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
