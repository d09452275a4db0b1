//! The glyphs and colors of the segment map. The taller a block is, the sooner Kafka deletes it.

use ratatui::style::{Modifier, Style};
use ratatui::text::Span;

use crate::dashboard::kit::view::{Theme, stacked_bar};
use crate::dashboard::panes::segments::state::map::SegmentMap;
use crate::present::retention::fate::{Fate, Tally};

pub(super) fn glyph(fate: Fate) -> char {
    match fate {
        Fate::Delete => '▇',
        Fate::Soon => '▅',
        Fate::Blocked => '▒',
        Fate::Unknown => '·',
        Fate::Compact => '≡',
        Fate::Keep => '▃',
        Fate::Active => '▶',
    }
}

pub(super) fn style(fate: Fate, theme: &Theme) -> Style {
    match fate {
        // Retention is routine, so it must not look like a loss of data.
        Fate::Delete => theme.warn,
        Fate::Soon | Fate::Compact => theme.busy,
        Fate::Blocked => theme.marked,
        Fate::Unknown => theme.warn.add_modifier(Modifier::BOLD),
        Fate::Keep | Fate::Active => theme.good,
    }
}

/// Returns `width` columns of one fate. The active segment is a kept one that ends in an arrow.
fn run(fate: Fate, width: usize) -> String {
    let body = glyph(if fate == Fate::Active { Fate::Keep } else { fate });
    let mut run = body.to_string().repeat(width.saturating_sub(1));
    run.extend((width > 0).then(|| glyph(fate)));
    run
}

/// Returns the map of a partition.
pub(super) fn partition_spans(map: &SegmentMap, theme: &Theme) -> Vec<Span<'static>> {
    spans_with(map, theme, run)
}

/// Returns a line to go under [`partition_spans`] that makes the blocks taller.
pub(super) fn base_spans(map: &SegmentMap, theme: &Theme) -> Vec<Span<'static>> {
    spans_with(map, theme, |fate, width| match fate {
        Fate::Blocked | Fate::Unknown | Fate::Compact => run(fate, width),
        Fate::Active => "█".repeat(width.saturating_sub(1)) + " ",
        Fate::Delete | Fate::Soon | Fate::Keep => "█".repeat(width),
    })
}

fn spans_with(map: &SegmentMap, theme: &Theme, run: impl Fn(Fate, usize) -> String) -> Vec<Span<'static>> {
    let mut spans: Vec<Span<'static>> = Vec::new();
    let mut end = 0;
    for block in &map.blocks {
        let border = " ".repeat(block.columns.start.saturating_sub(end).into());
        let text = border + &run(block.fate, block.columns.len());
        let style = style(block.fate, theme);
        match spans.last_mut() {
            Some(last) if last.style == style => last.content.to_mut().push_str(&text),
            _ => spans.push(Span::styled(text, style)),
        }
        end = block.columns.end;
    }
    spans
}

/// Returns the map of several partitions: their bytes by fate, the most urgent first.
pub(super) fn tally_spans(tally: &Tally, width: u16, theme: &Theme) -> Vec<Span<'static>> {
    let part = |fate| {
        let amount = tally.get(fate);
        let weight = amount.bytes.max(amount.segments);
        (weight, glyph(fate), style(fate, theme))
    };
    let spans = stacked_bar(&Fate::ALL.map(part), width).into_iter();
    let redraw = |(span, fate): (Span<'_>, Fate)| Span::styled(run(fate, span.width()), span.style);
    spans.zip(Fate::ALL).map(redraw).collect()
}
