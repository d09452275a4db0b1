//! The glyphs and colors of the segment map. The taller a block is, the sooner Kafka deletes it.

use ratatui::style::{Modifier, Style};
use ratatui::text::Span;

use crate::dashboard::kit::view::{Theme, stacked_bar};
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
        Fate::Damaged => '!',
        Fate::StartCut => '×',
        Fate::PlanCut => '▓',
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
        Fate::Damaged => theme.danger.add_modifier(Modifier::BOLD | Modifier::REVERSED),
        Fate::StartCut | Fate::PlanCut => theme.danger,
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
pub(super) fn partition_spans(columns: &[Option<Fate>], theme: &Theme) -> Vec<Span<'static>> {
    spans_with(columns, theme, run)
}

/// Returns a line to go under [`partition_spans`] that makes the blocks taller.
pub(super) fn base_spans(columns: &[Option<Fate>], theme: &Theme) -> Vec<Span<'static>> {
    spans_with(columns, theme, |fate, width| match fate {
        Fate::Blocked | Fate::Unknown | Fate::Compact | Fate::Damaged | Fate::StartCut | Fate::PlanCut => {
            run(fate, width)
        }
        Fate::Active => "█".repeat(width.saturating_sub(1)) + " ",
        Fate::Delete | Fate::Soon | Fate::Keep => "█".repeat(width),
    })
}

fn spans_with(columns: &[Option<Fate>], theme: &Theme, run: impl Fn(Fate, usize) -> String) -> Vec<Span<'static>> {
    let mut drawn = 0;
    let span = |same: &[Option<Fate>]| {
        drawn += same.len();
        match same.first().copied().flatten() {
            // Only the end of the log has the arrow.
            Some(Fate::Active) if drawn < columns.len() => {
                Span::styled(run(Fate::Keep, same.len()), style(Fate::Keep, theme))
            }
            Some(fate) => Span::styled(run(fate, same.len()), style(fate, theme)),
            None => Span::raw(" ".repeat(same.len())),
        }
    };
    columns.chunk_by(PartialEq::eq).map(span).collect()
}

/// Returns the columns of several partitions: their bytes by fate, oldest first. Damage has no place in that order.
pub(super) fn tally_columns(tally: &Tally, plan_deletes_oldest: bool, width: u16) -> Vec<Option<Fate>> {
    let mut fates = Fate::ALL;
    fates.rotate_right(usize::from(plan_deletes_oldest));
    let part = |fate| {
        let amount = tally.get(fate);
        let weight = if fate == Fate::Damaged { amount.bytes } else { amount.bytes.max(amount.segments) };
        (weight, glyph(fate), Style::new())
    };
    let parts = stacked_bar(&fates.map(part), width).into_iter().zip(fates);
    parts.flat_map(|(span, fate)| std::iter::repeat_n(Some(fate), span.width())).collect()
}
