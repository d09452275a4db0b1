//! The line of a chart, in box-drawing characters. Many console fonts lack the Braille dots that ratatui offers.

use std::cmp::Ordering;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::symbols::block::FULL;

/// Turns the curve that a chart has drawn in `area` with `Marker::Block` into a thin line.
pub(crate) fn thin_line(area: Rect, buf: &mut Buffer) {
    let area = area.intersection(buf.area);
    let mut last: Option<u16> = None;
    for x in area.left()..area.right() {
        let mut blocks = Vec::new();
        for y in area.top()..area.bottom() {
            if let Some(cell) = buf.cell_mut((x, y)).filter(|cell| cell.symbol() == FULL) {
                blocks.push((y, cell.fg));
                cell.reset();
            }
        }
        let farthest = blocks.into_iter().max_by_key(|block| last.map(|y| y.abs_diff(block.0)));
        let Some((to, color)) = farthest else {
            continue;
        };
        let from = last.replace(to).unwrap_or(to);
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

    #[test]
    fn the_line_has_no_breaks() {
        let mut buf = Buffer::with_lines([" ██ ", " █ █", "█   "]);
        thin_line(buf.area, &mut buf);
        assert_eq!(canvas::to_text(&buf), " ┌─┐\n │ └\n─┘\n");
    }
}
