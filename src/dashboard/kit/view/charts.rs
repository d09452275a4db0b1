//! Draws bars, sparklines and the line of a chart.
//!
//! Bars and sparklines are one line high, and fit into a line of text or a table cell. The line of a chart is in
//! box-drawing characters, because many console fonts lack the Braille dots that ratatui offers.

use std::cmp::Ordering;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::symbols::block::FULL;
use ratatui::text::Span;

use super::theme::Theme;
use crate::present::text::{scaled, share_cells};

/// The glyphs of a sparkline, lowest first.
const LEVELS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/// Returns a progress bar of `width` cells. It is full only when all is done, and empty only when nothing is.
///
/// It is lower than a cell, so that the bars of two rows stay apart.
pub(crate) fn gauge(done: u64, total: u64, width: u16, style: Style, theme: &Theme) -> Vec<Span<'static>> {
    let width = usize::from(width);
    let min_filled = usize::from(done > 0 && total > 0 && width > 1);
    let filled = scaled(done, total, width).max(min_filled);
    vec![Span::styled("▇".repeat(filled), style), Span::styled("·".repeat(width - filled), theme.bar_rest)]
}

/// Returns a bar whose length compares `bytes` with `whole`. It is lower than a cell, so that rows stay apart.
pub(crate) fn size_bar(bytes: u64, whole: u64, width: u16, style: Style, theme: &Theme) -> Vec<Span<'static>> {
    let filled = gauge(bytes, whole, width, style, theme).into_iter().take(1);
    filled.map(|span| Span::styled("▅".repeat(span.width()), style)).collect()
}

/// Returns a bar of exactly `width` cells that is divided among `parts`: an amount, its glyph and its style.
///
/// Every part above zero gets at least one cell if the width allows, so that small shares stay visible.
pub(crate) fn stacked_bar(parts: &[(u64, char, Style)], width: u16) -> Vec<Span<'static>> {
    let amounts: Vec<u64> = parts.iter().map(|&(amount, ..)| amount).collect();
    let lengths = share_cells(&amounts, width);
    let span = |(&(_, glyph, style), length): (&(u64, char, Style), usize)| {
        Span::styled(glyph.to_string().repeat(length), style)
    };
    parts.iter().zip(lengths).map(span).collect()
}

/// Returns the newest `width` of `values` as a sparkline, scaled from zero to their maximum and padded on the left.
pub(crate) fn sparkline(values: &[u64], width: u16) -> String {
    let width = usize::from(width);
    let newest = values.iter().skip(values.len().saturating_sub(width));
    let max = newest.clone().copied().max().unwrap_or(0);
    let glyph = |&value: &u64| {
        let level = scaled(value, max, LEVELS.len() - 1).max(usize::from(value > 0));
        LEVELS.get(level).copied().unwrap_or('█')
    };
    format!("{:>width$}", newest.map(glyph).collect::<String>())
}

/// Turns the curve that a chart has drawn in `area` with `Marker::Block` into a thin line. In each column, it joins the
/// height of the previous column to the block that is farthest from it.
pub(crate) fn thin_out_curve(area: Rect, buf: &mut Buffer) {
    let area = area.intersection(buf.area);
    let mut previous_y: Option<u16> = None;
    for x in area.left()..area.right() {
        let mut blocks = Vec::new();
        for y in area.top()..area.bottom() {
            if let Some(cell) = buf.cell_mut((x, y)).filter(|cell| cell.symbol() == FULL) {
                blocks.push((y, cell.fg));
                cell.reset();
            }
        }
        let farthest = blocks.into_iter().max_by_key(|&(y, _)| previous_y.map(|from| from.abs_diff(y)));
        let Some((to, color)) = farthest else {
            continue;
        };
        let from = previous_y.replace(to).unwrap_or(to);
        for y in from.min(to)..=from.max(to) {
            let glyph = match from.cmp(&to) {
                Ordering::Equal => '─',
                Ordering::Less if y == from => '┐',
                Ordering::Less if y == to => '└',
                Ordering::Greater if y == from => '┘',
                Ordering::Greater if y == to => '┌',
                _ => '│',
            };
            if let Some(cell) = buf.cell_mut((x, y)) {
                cell.set_char(glyph).set_fg(color);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dashboard::kit::view::canvas;

    fn text(spans: &[Span<'_>]) -> String {
        spans.iter().map(|span| span.content.as_ref()).collect()
    }

    #[test]
    fn a_gauge_is_full_only_at_the_end_and_empty_only_at_the_start() {
        let theme = Theme::built_in(false);
        let bar = |done| text(&gauge(done, 1000, 4, theme.bar, &theme));
        assert_eq!([bar(0), bar(1), bar(999)], ["····", "▇···", "▇▇▇·"]);
        assert_eq!([bar(1000), bar(u64::MAX)], ["▇▇▇▇", "▇▇▇▇"]);
    }

    #[test]
    fn a_stacked_bar_fills_its_width_and_shows_small_parts() {
        let bar = |amounts: [u64; 3], width| {
            let parts = amounts.into_iter().zip(['a', 'b', 'c']);
            let parts: Vec<_> = parts.map(|(n, glyph)| (n, glyph, Style::new())).collect();
            text(&stacked_bar(&parts, width))
        };
        assert_eq!(bar([1000, 1, 0], 5), "aaaab");
        assert_eq!(bar([1, 1, 2], 8), "aabbcccc");
        assert_eq!(bar([1, 1, 1], 2).len(), 2);
        assert_eq!(bar([0, 0, 0], 4), "");
    }

    #[test]
    fn a_sparkline_shows_the_newest_values() {
        assert_eq!(sparkline(&[900, 0, 1, 70], 3), "▁▂█");
        assert_eq!(sparkline(&[0], 3), "  ▁");
    }

    #[test]
    fn the_line_has_no_breaks() {
        let mut buf = Buffer::with_lines([" ██ ", " █ █", "█   "]);
        thin_out_curve(buf.area, &mut buf);
        assert_eq!(canvas::to_text(&buf), " ┌─┐\n │ └\n─┘\n");
    }
}
