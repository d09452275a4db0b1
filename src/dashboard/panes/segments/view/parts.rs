//! The parts that the levels of the Segments pane share: the glyphs and colors of the map, its legend, and the text
//! around it.
//!
//! The *map* is a bar with a block for each segment, whose glyph shows its *fate*: what will happen to it. The taller a
//! block is, the sooner Kafka deletes it. The legend's counts of fates add up to the number of segments. `StartCut` and
//! `PlanCut` mean that the next startup or the open plan deletes records of the segment.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};
use ratatui::text::{Line, Span};

use crate::dashboard::kit::view::names::cut_middle;
use crate::dashboard::kit::view::{Prose, Theme, highlight_keys, pack_into_lines, stacked_bar};
use crate::dashboard::panes::segments;
use crate::dashboard::state::State;
use crate::present::admin::freeing::Freeing;
use crate::present::retention::advice::{AdviceChange, RetentionAdvice};
use crate::present::retention::fate::{FateTally, SegmentFate, fate_label};
use crate::present::text;

const LEGEND_GAP: &str = "  ";
const MIN_DETAIL_LINES: u16 = 2;

pub(super) fn fate_glyph(fate: SegmentFate) -> char {
    match fate {
        SegmentFate::Delete => '▇',
        SegmentFate::Soon => '▅',
        SegmentFate::Blocked => '▒',
        SegmentFate::Unknown => '·',
        SegmentFate::Compact => '≡',
        SegmentFate::Keep => '▃',
        SegmentFate::Active => '▶',
        SegmentFate::Damaged => '!',
        SegmentFate::StartCut => '×',
        SegmentFate::PlanCut => '▓',
    }
}

pub(super) fn fate_style(fate: SegmentFate, theme: &Theme) -> Style {
    match fate {
        // Retention is routine, so it must not look like a loss of data.
        SegmentFate::Delete => theme.warn,
        SegmentFate::Soon | SegmentFate::Compact => theme.busy,
        SegmentFate::Blocked => theme.marked,
        SegmentFate::Unknown => theme.warn.add_modifier(Modifier::BOLD),
        SegmentFate::Keep | SegmentFate::Active => theme.good,
        SegmentFate::Damaged => theme.danger.add_modifier(Modifier::BOLD | Modifier::REVERSED),
        SegmentFate::StartCut | SegmentFate::PlanCut => theme.danger,
    }
}

/// Returns `width` columns of one fate. The active segment is a kept one that ends in an arrow.
fn glyph_run(fate: SegmentFate, width: usize) -> String {
    let body = fate_glyph(if fate == SegmentFate::Active { SegmentFate::Keep } else { fate });
    let mut text = body.to_string().repeat(width.saturating_sub(1));
    text.extend((width > 0).then(|| fate_glyph(fate)));
    text
}

/// Returns the glyphs of a map, given the fate of each column. A column without one is a border.
pub(super) fn map_spans(columns: &[Option<SegmentFate>], theme: &Theme) -> Vec<Span<'static>> {
    run_spans(columns, theme, glyph_run)
}

/// Returns a line to go under [`map_spans`] that makes the blocks taller.
pub(super) fn map_base_spans(columns: &[Option<SegmentFate>], theme: &Theme) -> Vec<Span<'static>> {
    run_spans(columns, theme, |fate, width| match fate {
        SegmentFate::Active => "█".repeat(width.saturating_sub(1)) + " ",
        SegmentFate::Delete | SegmentFate::Soon | SegmentFate::Keep => "█".repeat(width),
        _ => glyph_run(fate, width),
    })
}

fn run_spans(
    columns: &[Option<SegmentFate>],
    theme: &Theme,
    run_text: impl Fn(SegmentFate, usize) -> String,
) -> Vec<Span<'static>> {
    let mut columns_done = 0;
    let span = |equal_columns: &[Option<SegmentFate>]| {
        columns_done += equal_columns.len();
        match equal_columns.first().copied().flatten() {
            // Only the end of the log has the arrow.
            Some(SegmentFate::Active) if columns_done < columns.len() => {
                Span::styled(run_text(SegmentFate::Keep, equal_columns.len()), fate_style(SegmentFate::Keep, theme))
            }
            Some(fate) => Span::styled(run_text(fate, equal_columns.len()), fate_style(fate, theme)),
            None => Span::raw(" ".repeat(equal_columns.len())),
        }
    };
    columns.chunk_by(PartialEq::eq).map(span).collect()
}

/// Returns the columns of several partitions: their bytes by fate, oldest first. Damage has no place in that order.
pub(super) fn columns_by_fate(tally: &FateTally, plan_deletes_oldest: bool, width: u16) -> Vec<Option<SegmentFate>> {
    let mut fates = SegmentFate::ALL;
    // What a plan deletes is last in `ALL`, as for a truncation. A deletion of the oldest segments belongs in front.
    fates.rotate_right(usize::from(plan_deletes_oldest));
    let part = |fate| {
        let amount = tally.get(fate);
        // Empty segments get some weight too, so that their fate shows.
        let weight = if fate == SegmentFate::Damaged { amount.bytes } else { amount.bytes.max(amount.segments) };
        (weight, fate_glyph(fate), Style::new())
    };
    let parts = stacked_bar(&fates.map(part), width).into_iter().zip(fates);
    parts.flat_map(|(span, fate)| std::iter::repeat_n(Some(fate), span.width())).collect()
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LegendDetail {
    Name,
    Count,
}

pub(super) fn legend(tally: &FateTally, detail: LegendDetail, width: u16, theme: &Theme) -> Vec<Line<'static>> {
    let entry = |fate| {
        let amount = tally.get(fate);
        let name = fate_label(fate);
        let count = text::count(amount.segments);
        let label = match detail {
            LegendDetail::Name => format!(" {name}"),
            LegendDetail::Count => format!(" {count} {name}"),
        };
        let glyph = Span::styled(fate_glyph(fate).to_string(), fate_style(fate, theme));
        Line::from(vec![glyph, Span::styled(label, theme.text)])
    };
    let occurring = SegmentFate::ALL.into_iter().filter(|&fate| tally.get(fate).segments > 0);
    pack_into_lines(occurring.map(entry), LEGEND_GAP, width)
}

pub(super) fn no_facts_prose(state: &State, theme: &Theme) -> Prose {
    let mut text = Prose::default();
    text.line(highlight_keys(&segments::text::no_facts_text(state), theme));
    text
}

/// Returns the headline of a frame in the color of the fate that it names.
pub(super) fn headline(tally: &FateTally, is_preview: bool, theme: &Theme) -> Span<'static> {
    let (text, fate) = segments::text::headline(tally, is_preview);
    let style = if fate == SegmentFate::Keep { theme.text } else { fate_style(fate, theme) };
    if is_preview { Span::styled(format!("Preview: {text}"), style) } else { Span::styled(text, style) }
}

/// Returns the style of an advice's cause. The size of a partition that Kafka compacts as usual is no warning.
pub(super) fn cause_style(advice: &RetentionAdvice, theme: &Theme) -> Style {
    if advice.is_routine { theme.text } else { theme.warn }
}

/// Adds the steps that `advice` recommends, each with the key that takes it.
pub(super) fn add_advice_steps(text: &mut Prose, state: &State, advice: &RetentionAdvice, theme: &Theme) {
    for step in &advice.steps {
        let key = match (segments::text::operation_for_step(state, step), &step.change) {
            (Some(_), _) => " Press f to plan it.",
            (None, AdviceChange::Manual) => "",
            (None, _) => " Press C for the command.",
        };
        text.hanging(vec![Span::styled("→ ", theme.key)], highlight_keys(&format!("{}{key}", step.text), theme));
    }
}

/// Adds the space that the newest retention change of `topic`, or of any topic, has freed so far.
pub(super) fn add_freed_space(text: &mut Prose, state: &State, topic: Option<&String>, theme: &Theme) {
    let is_shown = |freeing: &&Freeing| topic.is_none_or(|topic| freeing.frees_topic(topic));
    if let Some(freeing) = state.world_on_screen().freed_space.iter().rfind(is_shown) {
        text.text(state.freed_summary(freeing), theme.busy);
    }
}

/// Splits `height` lines off the bottom of `area`, and returns them.
pub(super) fn take_bottom(area: &mut Rect, height: u16) -> Rect {
    let height = height.min(area.height);
    area.height -= height;
    Rect { y: area.bottom(), height, ..*area }
}

pub(super) fn take_top(area: &mut Rect, height: u16) -> Rect {
    let top = Rect { height: height.min(area.height), ..*area };
    area.y += top.height;
    area.height -= top.height;
    top
}

/// Draws `detail` below a line across the frame, at the bottom of `area`, and shrinks `area` to the rest.
pub(super) fn render_detail(detail: &Prose, theme: &Theme, area: &mut Rect, buf: &mut Buffer) {
    let height = detail.height(area.width).max(MIN_DETAIL_LINES);
    detail.render(take_bottom(area, height), buf);
    // The table keeps its header and three rows before the line gets any space.
    if area.height > 4 {
        render_divider("", theme, take_bottom(area, 1), buf);
    }
}

/// Draws a line across the frame around `line`, with a title unless that is empty.
pub(super) fn render_divider(title: &str, theme: &Theme, line: Rect, buf: &mut Buffer) {
    let rule = format!("├{}┤", "─".repeat(usize::from(line.width) + 2));
    buf.set_string(line.x.saturating_sub(2), line.y, rule, theme.key);
    if !title.is_empty() {
        let title = format!(" {} ", cut_middle(title, line.width));
        buf.set_string(line.x.saturating_sub(1), line.y, title, Style::reset().patch(theme.title));
    }
}
