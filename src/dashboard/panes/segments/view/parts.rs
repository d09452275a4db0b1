//! The parts that the levels of the Segments pane share.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;

use super::map;
use crate::dashboard::kit::view::names::cut_middle;
use crate::dashboard::kit::view::{Prose, Theme, with_keys};
use crate::dashboard::panes::segments::text;
use crate::dashboard::state::State;
use crate::present::admin::freeing::Freeing;
use crate::present::retention::advice::Advice;
use crate::present::retention::fate::{Fate, Tally};

/// Explains an empty pane.
pub(super) fn no_facts(state: &State, theme: &Theme) -> Prose {
    let mut text = Prose::default();
    text.line(with_keys(&text::no_facts(state), theme));
    text
}

/// Returns the headline of a frame in the color of the fate that it names.
pub(super) fn headline(tally: &Tally, is_preview: bool, theme: &Theme) -> Span<'static> {
    let (text, fate) = text::headline(tally, is_preview);
    let style = match fate {
        Fate::Keep => theme.text,
        _ => map::style(fate, theme),
    };
    if is_preview { Span::styled(format!("Preview: {text}"), style) } else { Span::styled(text, style) }
}

/// Returns the style of a cause. The size of a partition that Kafka compacts as usual is no warning.
pub(super) fn cause_style(advice: &Advice, theme: &Theme) -> Style {
    if advice.is_routine { theme.text } else { theme.warn }
}

/// Adds the steps that remove a cause.
pub(super) fn add_steps(text: &mut Prose, state: &State, advice: &Advice, theme: &Theme) {
    for step in text::steps(state, advice) {
        let arrow = vec![Span::styled("→ ", theme.key)];
        text.hanging(arrow, with_keys(&step.text, theme));
    }
}

/// Adds what the newest change of `topic`, or of any topic, has freed so far.
pub(super) fn add_freed(text: &mut Prose, state: &State, topic: Option<&String>, theme: &Theme) {
    let is_shown = |freeing: &&Freeing| topic.is_none_or(|topic| freeing.is_of(topic));
    if let Some(freeing) = state.shown().freeing.iter().rfind(is_shown) {
        text.text(state.freed_summary(freeing), theme.busy);
    }
}

/// Splits `height` lines off the bottom of `area`, and returns them.
pub(super) fn take_bottom(area: &mut Rect, height: u16) -> Rect {
    let height = height.min(area.height);
    area.height -= height;
    Rect { y: area.bottom(), height, ..*area }
}

/// Splits `height` lines off the top of `area`, and returns them.
pub(super) fn take_top(area: &mut Rect, height: u16) -> Rect {
    let top = Rect { height: height.min(area.height), ..*area };
    area.y += top.height;
    area.height -= top.height;
    top
}

/// Draws `detail` below a line across the frame, at the bottom of `area`. It takes at least `least` lines of text.
pub(super) fn render_detail(detail: &Prose, least: u16, theme: &Theme, area: &mut Rect, buf: &mut Buffer) {
    let height = detail.height(area.width).max(least);
    detail.render(take_bottom(area, height), buf);
    // The table keeps its header and three rows before the line gets any space.
    if area.height > 4 {
        render_rule("", theme, take_bottom(area, 1), buf);
    }
}

/// Draws a line across the frame around `line`, with a title unless that is empty.
pub(super) fn render_rule(title: &str, theme: &Theme, line: Rect, buf: &mut Buffer) {
    let rule = format!("├{}┤", "─".repeat(usize::from(line.width) + 2));
    buf.set_string(line.x.saturating_sub(2), line.y, rule, theme.key);
    if !title.is_empty() {
        let title = format!(" {} ", cut_middle(title, line.width));
        buf.set_string(line.x.saturating_sub(1), line.y, title, Style::reset().patch(theme.title));
    }
}
