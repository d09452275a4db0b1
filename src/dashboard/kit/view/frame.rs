//! The frame of a pane, with its title on the left and its headline fact on the right.
//!
//! ```text
//! ┌ 4 Volumes ───────────────── data1 is full in 3 h ┐
//! ```

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::symbols::merge::MergeStrategy;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Block, Padding, Widget as _};

use super::canvas::width;
use super::names::cut_middle;
use super::theme::Theme;
use crate::dashboard::action::PaneId;
use crate::dashboard::state::State;

/// The columns of a frame that are not content: two borders and two spaces.
const MARGINS: u16 = 4;

#[derive(Debug, Clone)]
pub(crate) struct PaneFrame {
    title: String,
    headline: Option<Span<'static>>,
    border: Option<Style>,
    age: Option<String>,
}

impl PaneFrame {
    /// Returns the frame of a pane, titled with its key and name.
    pub(crate) fn of_pane(pane: PaneId) -> Self {
        Self::titled(format!("{} {}", pane.digit(), pane.title()))
    }

    /// Returns the frame of a pane that shows file sizes, which can be out of date.
    pub(crate) fn of_pane_with_age(pane: PaneId, state: &State) -> Self {
        Self::of_pane(pane).with_sample_age(state)
    }

    /// Adds the age of the last sample of the log dirs to the title, if that sample is no longer live.
    pub(crate) fn with_sample_age(self, state: &State) -> Self {
        Self { age: state.sample_age_text(), ..self }
    }

    pub(crate) fn titled(title: impl Into<String>) -> Self {
        Self { title: title.into(), headline: None, border: None, age: None }
    }

    /// Appends the name of what is open in the pane: `3 Segments › orders-1`.
    pub(crate) fn breadcrumb(mut self, name: &str) -> Self {
        self.title = format!("{} › {name}", self.title);
        self
    }

    /// Sets the headline fact. It is left out whole if it does not fit, so it should be short.
    pub(crate) fn headline(mut self, headline: impl Into<Option<Span<'static>>>) -> Self {
        self.headline = headline.into().filter(|span| !span.content.is_empty());
        self
    }

    /// Draws the border and the title in `style`, for example to show the focus.
    pub(crate) fn border(mut self, style: Style) -> Self {
        self.border = Some(style);
        self
    }

    pub(crate) fn inner_width(outer: u16) -> u16 {
        outer.saturating_sub(MARGINS)
    }

    /// Draws the frame and returns the area inside it.
    pub(crate) fn render(self, theme: &Theme, area: Rect, buf: &mut Buffer) -> Rect {
        let area = area.intersection(buf.area);
        let age = self.age.map_or_default(|age| format!("({age}) "));
        let available = Self::inner_width(area.width).saturating_sub(width(&age));
        // The headline and the gap before it may shorten a long title down to a third of the frame.
        let min_title_width = width(&self.title).min(available / 3);
        let width_with_gap = |span: &Span<'_>| width(&span.content).saturating_add(3);
        let headline = self.headline.filter(|span| width_with_gap(span).saturating_add(min_title_width) <= available);
        let title_width = available - headline.as_ref().map_or(0, width_with_gap);
        let title_style = self.border.unwrap_or(theme.text).patch(theme.title);
        let title = format!(" {} ", cut_middle(&self.title, title_width));
        // The style is set cell by cell, so that a title does not inherit the color of the border.
        let mut block = Block::bordered()
            .merge_borders(MergeStrategy::Exact)
            .padding(Padding::horizontal(1))
            .border_style(Style::reset().patch(self.border.unwrap_or(theme.border)))
            .title(Line::from(vec![
                Span::styled(title, Style::reset().patch(title_style)),
                Span::styled(age, Style::reset().patch(theme.warn)),
            ]));
        if let Some(span) = headline {
            let style = Style::reset().patch(span.style);
            block = block.title(Line::styled(format!(" {span} "), style).right_aligned());
        }
        let inner = block.inner(area);
        block.render(area, buf);
        inner
    }
}

/// Divides `area` into two frames that share a border. The upper one is `height` lines high.
pub(crate) fn split_frames(area: Rect, height: u16) -> [Rect; 2] {
    let height = height.min(area.height);
    let shared = height.saturating_sub(1);
    [Rect { height, ..area }, Rect { y: area.y + shared, height: area.height - shared, ..area }]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dashboard::kit::view::canvas::to_text;

    fn top_line(title: &str, width: u16) -> String {
        let mut buf = Buffer::empty(Rect::new(0, 0, width, 2));
        let frame = PaneFrame::titled(title).headline(Span::raw("full in 3 h"));
        frame.render(&Theme::built_in(false), buf.area, &mut buf);
        to_text(&buf).lines().next().unwrap().to_owned()
    }

    #[test]
    fn a_headline_is_shown_whole_or_not_at_all() {
        assert_eq!(top_line("Volumes", 26), "┌ Volumes ── full in 3 h ┐");
        assert_eq!(top_line("Volumes", 16), "┌ Volumes ─────┐");
        assert_eq!(top_line("a-long-name-7", 25), "┌ a-l…e-7 ─ full in 3 h ┐");
    }
}
