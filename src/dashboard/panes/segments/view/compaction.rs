//! The bars of a compacted partition.
//!
//! ```text
//! Parts  ██████▒▒▒▒▒░  █ 200 MiB cleaned  ▒ 200 MiB dirty  ░ 60.0 MiB active
//! Keys   ██▒▒▒▒▒▒▒▒▒░  █ 80.0 MiB live  ▒ 370 MiB overwritten  ░ 10.0 MiB deleted
//! ```

use ratatui::text::Span;

use crate::dashboard::kit::view::{Prose, Theme, gauge, stacked_bar, with_keys};
use crate::dashboard::panes::segments::state::facts::LogKey;
use crate::dashboard::panes::segments::state::keys::{KeyReads, RunningRead};
use crate::plan::retention::compacted_size::CompactedSize;
use crate::present::retention::compaction::{GLYPHS, Section, key_sections, part_sections};
use crate::present::text;

/// The columns of a label and the gap after it.
const LABEL_WIDTH: u16 = 7;
/// The columns of the longest legend and the gap before it.
const LEGEND_WIDTH: u16 = 61;
const MIN_BAR_WIDTH: u16 = 6;

/// Returns the bars of partition `log` for a pane of this width.
pub(super) fn bars(size: &CompactedSize, log: &LogKey, reads: &KeyReads, width: u16, theme: &Theme) -> Prose {
    let keys = match (reads.running_for(log), reads.finished.get(log).map(|read| &read.result)) {
        (Some(read), _) => progress(read, width, theme),
        (None, Some(Ok(keys))) => bar(key_sections(*keys), width, theme),
        (None, Some(Err(cause))) => {
            let mut spans = vec![Span::styled(format!("Not counted: {} ", text::with_period(cause)), theme.warn)];
            spans.extend(with_keys("Press K to try again.", theme));
            spans
        }
        (None, None) => with_keys("Press K to count the live, overwritten and deleted records.", theme),
    };
    let mut bars = Prose::default();
    bars.hanging(label("Parts", theme), bar(part_sections(size.parts), width, theme));
    bars.hanging(label("Keys", theme), keys);
    bars
}

fn progress(read: &RunningRead, width: u16, theme: &Theme) -> Vec<Span<'static>> {
    let mut spans = gauge(read.percent, 100, bar_width(width), theme.busy, theme);
    let pace = if read.is_unlimited { "" } else { " at a limited rate" };
    spans.push(Span::styled(format!("  Reading{pace}: {}%. ", read.percent), theme.text));
    spans.extend(with_keys("Press Esc to cancel.", theme));
    spans
}

fn bar_width(width: u16) -> u16 {
    width.saturating_sub(LABEL_WIDTH + LEGEND_WIDTH).max(MIN_BAR_WIDTH)
}

fn label(text: &str, theme: &Theme) -> Vec<Span<'static>> {
    vec![Span::styled(format!("{text:width$}", width = usize::from(LABEL_WIDTH)), theme.dim)]
}

fn bar(sections: [Section; 3], width: u16, theme: &Theme) -> Vec<Span<'static>> {
    let looks = GLYPHS.into_iter().zip([theme.good, theme.busy, theme.text]);
    let parts: Vec<_> =
        sections.iter().zip(looks).map(|(section, (glyph, style))| (section.bytes, glyph, style)).collect();
    let mut spans = stacked_bar(&parts, bar_width(width));
    for (section, (_, glyph, style)) in sections.into_iter().zip(parts) {
        spans.push(Span::styled(format!("  {glyph} "), style));
        spans.push(Span::styled(section.label(), theme.text));
    }
    spans
}
