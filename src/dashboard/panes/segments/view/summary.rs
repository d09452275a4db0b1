//! The Segments pane as the overview shows it: the top of the host map and its legend.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use ratatui::widgets::{Paragraph, Widget as _};

use super::host::HostMap;
use super::legend;
use super::parts::{headline, no_facts, take_bottom};
use crate::dashboard::kit::view::canvas::{put, wrap};
use crate::dashboard::kit::view::{DataTable, Theme, cells};
use crate::dashboard::panes::segments;
use crate::dashboard::screen::pane::{Height, Summary};
use crate::dashboard::state::State;
use crate::present::text;

/// The summary asks for no more rows than this.
const MAX_ROWS: u16 = 20;

#[derive(Debug, Default)]
pub(crate) struct SegmentsSummary {
    table: DataTable,
}

impl Summary for SegmentsSummary {
    fn headline(&self, state: &State, theme: &Theme) -> Option<Span<'static>> {
        let (view, facts) = (&state.view.segments, state.shown().retention.as_ref()?);
        if view.error.is_some() {
            let age = text::age(facts.at, state.now);
            return Some(Span::styled(format!("outdated, read {age}"), theme.warn));
        }
        (!facts.host.logs.is_empty()).then(|| headline(&view.actual().total, false, theme))
    }

    fn height(&self, state: &State, width: u16) -> Height {
        if state.shown().retention.is_none() {
            let lines = cells(wrap(&segments::text::no_facts(state), width).len()).max(2);
            return Height { min: lines, wanted: lines };
        }
        let outlook = state.view.segments.actual();
        let rows = cells(outlook.ranked.len()).clamp(1, MAX_ROWS);
        Height { min: 2, wanted: rows + 2 + legend::compact_height(&outlook.total_drawn, width) }
    }

    fn render(&mut self, state: &State, theme: &Theme, mut area: Rect, buf: &mut Buffer) {
        let Some(facts) = &state.shown().retention else {
            no_facts(state, theme).render(area, buf);
            return;
        };
        let outlook = state.view.segments.actual();
        let legend = legend::compact(&outlook.total_drawn, area.width, theme);
        let legend_height = cells(legend.len());
        if area.height >= legend_height + 2 {
            Paragraph::new(legend).render(take_bottom(&mut area, legend_height), buf);
        }
        if area.height > 5 {
            let line = take_bottom(&mut area, 1);
            let hidden = outlook.ranked.len().saturating_sub(usize::from(area.height) - 1);
            let (one, many) = if outlook.is_by_topic() {
                ("more topic", "more topics")
            } else {
                ("more partition", "more partitions")
            };
            if hidden > 0 {
                let rows = text::plural(hidden as u64, one, many);
                let shown = outlook.ranked.iter().take(outlook.ranked.len() - hidden);
                let more =
                    match outlook.total.expired().saturating_sub(shown.map(|row| outlook.tally(row).expired()).sum()) {
                        0 => format!("… {rows}"),
                        bytes => format!("… {rows}, with {} expired", text::bytes(bytes)),
                    };
                put(buf, line, (0, 0), &more, theme.dim);
            }
        }
        HostMap::of_overview(state, facts, theme).render_table(&mut self.table, None, area, buf);
    }
}
