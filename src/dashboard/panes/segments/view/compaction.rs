//! The bars of a compacted partition.
//!
//! ```text
//! Parts  ██████▒▒▒▒▒░  █ 200 MiB cleaned  ▒ 200 MiB dirty  ░ 60.0 MiB active
//! ```

use ratatui::text::Span;

use crate::dashboard::kit::view::{Prose, Theme, stacked_bar};
use crate::plan::retention::compacted_size::CompactedSize;
use crate::present::retention::compaction::{GLYPHS, Section, part_sections};

/// The columns of a label and the gap after it.
const LABEL_WIDTH: u16 = 7;
/// The columns of the longest legend and the gap before it.
const LEGEND_WIDTH: u16 = 60;
const MIN_BAR_WIDTH: u16 = 6;

/// Returns the bars for a pane of this width.
pub(super) fn bars(size: &CompactedSize, width: u16, theme: &Theme) -> Prose {
    let mut bars = Prose::default();
    bars.hanging(label("Parts", theme), bar(part_sections(size.parts), width, theme));
    bars
}

fn label(text: &str, theme: &Theme) -> Vec<Span<'static>> {
    vec![Span::styled(format!("{text:width$}", width = usize::from(LABEL_WIDTH)), theme.dim)]
}

fn bar(sections: [Section; 3], width: u16, theme: &Theme) -> Vec<Span<'static>> {
    let looks = GLYPHS.into_iter().zip([theme.good, theme.busy, theme.text]);
    let parts: Vec<_> = sections.iter().zip(looks).map(|(it, (glyph, style))| (it.bytes, glyph, style)).collect();
    let mut spans = stacked_bar(&parts, width.saturating_sub(LABEL_WIDTH + LEGEND_WIDTH).max(MIN_BAR_WIDTH));
    for (section, (_, glyph, style)) in sections.into_iter().zip(parts) {
        spans.push(Span::styled(format!("  {glyph} "), style));
        spans.push(Span::styled(section.label(), theme.text));
    }
    spans
}
