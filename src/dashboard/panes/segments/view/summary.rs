//! Draws the Segments pane's box on the overview: the next deletion by retention, and the most urgent partitions.

use std::cmp::Reverse;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use ratatui::widgets::{Paragraph, Widget as _};

use super::parts::{self, LegendDetail, headline, no_facts, take_bottom, take_top};
use super::{HostMap, has_titles};
use crate::dashboard::kit::minor_label;
use crate::dashboard::kit::view::canvas::{put, width, wrap};
use crate::dashboard::kit::view::{DataTable, Theme, cells, names};
use crate::dashboard::panes::segments;
use crate::dashboard::panes::segments::state::facts::HostRow;
use crate::dashboard::panes::segments::state::outlook::{self, ExpiryCause, RetentionOutlook};
use crate::dashboard::screen::pane::{Height, Summary};
use crate::dashboard::state::State;
use crate::plan::retention::{HostRetention, RetainedLog};
use crate::present::text;
use crate::present::volumes::rough_duration;

/// The summary asks for no more rows than this.
const MAX_ROWS: u16 = 20;
/// From this height on, the table gives up a line to count the rows that do not fit.
const MIN_HEIGHT_FOR_COUNT: u16 = 6;

pub(crate) struct SegmentsSummary;

impl Summary for SegmentsSummary {
    fn headline(&self, state: &State, theme: &Theme) -> Option<Span<'static>> {
        let view = &state.view.segments;
        let facts = state.shown().retention.as_ref()?;
        if view.error.is_some() {
            let age = text::age(facts.at, state.now);
            return Some(Span::styled(format!("outdated, read {age}"), theme.warn));
        }
        (!facts.host.logs.is_empty()).then(|| headline(&view.actual.total, false, theme))
    }

    fn height(&self, state: &State, width: u16) -> Height {
        if state.shown().retention.is_none() {
            let lines = cells(wrap(&segments::text::no_facts(state), width).len()).max(2);
            return Height::new(lines, lines);
        }
        let outlook = &state.view.segments.actual;
        let rows = cells(outlook.ranked.len()).clamp(1, MAX_ROWS);
        let next = u16::from(state.shown().is_live());
        let legend = cells(parts::legend(&outlook.total_drawn, LegendDetail::Name, width, &Theme::default()).len());
        Height::new(2 + next, next + rows + 2 + legend)
    }

    fn render(&self, state: &State, theme: &Theme, mut area: Rect, buf: &mut Buffer) {
        let Some(facts) = &state.shown().retention else {
            no_facts(state, theme).render(area, buf);
            return;
        };
        let outlook = &state.view.segments.actual;
        if area.height > 1
            && let Some(next) = NextDeletion::of(state)
        {
            next.render(theme, take_top(&mut area, 1), buf);
        }
        let legend = parts::legend(&outlook.total_drawn, LegendDetail::Name, area.width, theme);
        let legend_height = cells(legend.len());
        // The parts follow each other, also where they do not fill the pane.
        let rows = cells(outlook.ranked.len()).max(1);
        let has_fold = outlook.folded > 0;
        area.height = area.height.min(rows.saturating_add(1 + u16::from(has_fold) + legend_height));
        if area.height >= legend_height + 2 {
            Paragraph::new(legend).render(take_bottom(&mut area, legend_height), buf);
        }
        let has_line_for_fold = has_fold && area.height > rows;
        let counts_hidden_rows = area.height <= rows && area.height >= MIN_HEIGHT_FOR_COUNT;
        if has_line_for_fold || counts_hidden_rows {
            let line = take_bottom(&mut area, 1);
            let shown = area.height - u16::from(has_titles(area.height, rows.into()));
            put(buf, line, (0, 0), &rest_text(outlook, shown.into()), theme.dim);
        }
        HostMap::of_overview(state, facts, theme).render_table(&mut DataTable::default(), None, area, buf);
    }
}

/// The sentence about what a running broker deletes next. It has a partition's name between its two parts.
struct NextDeletion<'a> {
    start: String,
    log: &'a RetainedLog,
    end: String,
}

impl<'a> NextDeletion<'a> {
    fn of(state: &'a State) -> Option<Self> {
        let world = state.shown();
        let outlook = &state.view.segments.actual;
        if !world.is_live() {
            return None;
        }
        let host = &world.retention.as_ref()?.host;
        if outlook.total.expired() > 0 {
            return Self::due(host, outlook);
        }
        let next = outlook::next_expiry(host, &outlook.judged, world.logs.writes())?;
        let time = rough_duration(next.seconds);
        let end = match next.cause {
            ExpiryCause::Time => format!(", in {time}."),
            ExpiryCause::TimeUnlessWritten => format!(", in {time} or later."),
            ExpiryCause::Size => format!(", in {time} at this rate."),
        };
        Some(Self { start: format!("Next to expire: {} of ", text::bytes(next.bytes)), log: next.log, end })
    }

    /// Names the partition with the most expired bytes, and counts the others.
    fn due(host: &'a HostRetention, outlook: &RetentionOutlook) -> Option<Self> {
        let expired =
            host.logs.iter().enumerate().map(|(number, log)| (log, outlook.tally(&HostRow::Log(number)).expired()));
        let expired: Vec<_> = expired.filter(|(_, bytes)| *bytes > 0).collect();
        let (log, _) = *expired.iter().min_by_key(|(_, bytes)| Reverse(*bytes))?;
        let end = match expired.len() - 1 {
            0 => ".".to_owned(),
            others => format!(" and {} more.", text::count(others as u64)),
        };
        Some(Self { start: format!("Due for deletion: {} of ", text::bytes(outlook.total.expired())), log, end })
    }

    fn render(self, theme: &Theme, line: Rect, buf: &mut Buffer) {
        let room = line.width.saturating_sub(width(&self.start) + width(&self.end));
        let name = names::listed(&self.log.facts.dir_name, room, line);
        put(buf, line, (0, 0), &[self.start, name, self.end].concat(), theme.text);
    }
}

/// Counts what follows the first `shown` rows.
fn rest_text(outlook: &RetentionOutlook, shown: usize) -> String {
    let hidden = outlook.ranked.get(shown..).unwrap_or_default();
    if hidden.is_empty() {
        return format!("▸ {}", minor_label(outlook.folded));
    }
    let rows = if outlook.is_by_topic() {
        text::plural(hidden.len() as u64, "more topic", "more topics")
    } else {
        text::plural(hidden.len() as u64 + outlook.folded, "more partition", "more partitions")
    };
    match hidden.iter().map(|row| outlook.tally(row).expired()).sum() {
        0 => format!("… {rows}"),
        bytes => format!("… {rows}, with {} expired", text::bytes(bytes)),
    }
}
