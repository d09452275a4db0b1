//! The legend of the segment map. It names the fates that occur, so its counts add up to the number of segments.

use ratatui::text::{Line, Span};

use super::map;
use crate::dashboard::kit;
use crate::dashboard::kit::view::Theme;
use crate::present::retention::fate::{Fate, Tally, fate_label};
use crate::present::text;

const GAP: &str = "  ";

/// How much the legend says about each fate.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Detail {
    Name,
    Count,
}

/// Returns the legend with the counts of segments.
pub(super) fn with_counts(tally: &Tally, width: u16, theme: &Theme) -> Vec<Line<'static>> {
    lines(tally, Detail::Count, width, theme)
}

/// Returns the legend with the names alone.
pub(super) fn compact(tally: &Tally, width: u16, theme: &Theme) -> Vec<Line<'static>> {
    lines(tally, Detail::Name, width, theme)
}

/// Returns the number of lines of [`compact`].
pub(super) fn compact_height(tally: &Tally, width: u16) -> u16 {
    let entries = occurring(tally).map(|fate| 2 + fate_label(fate).len());
    let breaks = line_starts(entries, width);
    kit::view::cells(breaks.filter(|&starts| starts).count())
}

fn occurring(tally: &Tally) -> impl Iterator<Item = Fate> {
    Fate::ALL.into_iter().filter(|&fate| tally.get(fate).segments > 0)
}

/// Returns for each entry whether it starts a line. An entry is never split.
fn line_starts(widths: impl Iterator<Item = usize>, width: u16) -> impl Iterator<Item = bool> {
    let mut used = None;
    widths.map(move |entry| {
        let joined = used.map(|used| used + GAP.len() + entry);
        let joined = joined.filter(|&joined| joined <= usize::from(width));
        used = joined.or(Some(entry));
        joined.is_none()
    })
}

fn lines(tally: &Tally, detail: Detail, width: u16, theme: &Theme) -> Vec<Line<'static>> {
    let entry = |fate| {
        let amount = tally.get(fate);
        let name = fate_label(fate);
        let count = text::count(amount.segments);
        let label = match detail {
            Detail::Name => format!(" {name}"),
            Detail::Count => format!(" {count} {name}"),
        };
        let glyph = Span::styled(map::glyph(fate).to_string(), map::style(fate, theme));
        Line::from(vec![glyph, Span::styled(label, theme.text)])
    };
    let entries: Vec<Line<'static>> = occurring(tally).map(entry).collect();
    let starts: Vec<bool> = line_starts(entries.iter().map(Line::width), width).collect();
    let mut lines: Vec<Line<'static>> = Vec::new();
    for (entry, starts_line) in entries.into_iter().zip(starts) {
        if !starts_line && let Some(line) = lines.last_mut() {
            line.extend([Span::raw(GAP)].into_iter().chain(entry.spans));
        } else {
            lines.push(entry);
        }
    }
    lines
}
