//! Draws the Segments pane's box on the overview: the next deletion by retention, and the most urgent partitions. An
//! *outlook* has what retention deletes, and `actual_outlook` follows the real settings. Empty and internal partitions
//! are *folded* into one line. `is_broker_sampled` means that the broker has started and its files are polled.

use std::cmp::Reverse;

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;
use ratatui::widgets::{Paragraph, Widget as _};

use super::parts::{self, LegendDetail, headline, no_facts_prose, take_bottom, take_top};
use super::{HostMap, has_titles};
use crate::dashboard::kit::minor_partitions_label;
use crate::dashboard::kit::view::canvas::{put, width, wrap};
use crate::dashboard::kit::view::{DataTable, Theme, cells, names};
use crate::dashboard::panes::segments;
use crate::dashboard::panes::segments::state::facts::RetentionRow;
use crate::dashboard::panes::segments::state::outlook::{self, ExpiryCause, RetentionOutlook};
use crate::dashboard::screen::pane::{Summary, SummaryHeight};
use crate::dashboard::state::State;
use crate::plan::retention::{HostRetention, RetainedLog};
use crate::present::text;
use crate::present::volumes::rough_duration;

const MAX_ROWS: u16 = 20;
/// From this height on, the table gives up a line to count the rows that do not fit.
const MIN_HEIGHT_FOR_COUNT: u16 = 6;

pub(crate) struct SegmentsSummary;

impl Summary for SegmentsSummary {
    fn headline(&self, state: &State, theme: &Theme) -> Option<Span<'static>> {
        let view = &state.view.segments;
        let facts = state.world_on_screen().retention.as_ref()?;
        if view.error.is_some() {
            let age = text::age(facts.read_at, state.now);
            return Some(Span::styled(format!("outdated, read {age}"), theme.warn));
        }
        (!facts.host.logs.is_empty()).then(|| headline(&view.actual_outlook.total, false, theme))
    }

    fn height(&self, state: &State, width: u16) -> SummaryHeight {
        if state.world_on_screen().retention.is_none() {
            let lines = cells(wrap(&segments::text::no_facts_text(state), width).len()).max(2);
            return SummaryHeight::new(lines, lines);
        }
        let outlook = &state.view.segments.actual_outlook;
        let rows = cells(outlook.overview_rows.len()).clamp(1, MAX_ROWS);
        let next_deletion = u16::from(state.world_on_screen().is_broker_sampled());
        let legend =
            cells(parts::legend(&outlook.total_with_marks, LegendDetail::Name, width, &Theme::default()).len());
        // The table adds a header and a line that counts the hidden rows.
        SummaryHeight::new(2 + next_deletion, next_deletion + rows + 2 + legend)
    }

    fn render(&self, state: &State, theme: &Theme, mut area: Rect, buf: &mut Buffer) {
        let Some(facts) = &state.world_on_screen().retention else {
            no_facts_prose(state, theme).render(area, buf);
            return;
        };
        let outlook = &state.view.segments.actual_outlook;
        if area.height > 1
            && let Some(next) = NextDeletion::find(state)
        {
            next.render(theme, take_top(&mut area, 1), buf);
        }
        let legend = parts::legend(&outlook.total_with_marks, LegendDetail::Name, area.width, theme);
        let legend_height = cells(legend.len());
        // Shrink the area to the content, so that the legend directly follows the last row.
        let rows = cells(outlook.overview_rows.len()).max(1);
        let has_fold = outlook.folded_count > 0;
        area.height = area.height.min(rows.saturating_add(1 + u16::from(has_fold) + legend_height));
        if area.height >= legend_height + 2 {
            Paragraph::new(legend).render(take_bottom(&mut area, legend_height), buf);
        }
        let has_line_for_fold = has_fold && area.height > rows;
        let counts_hidden_rows = area.height <= rows && area.height >= MIN_HEIGHT_FOR_COUNT;
        if has_line_for_fold || counts_hidden_rows {
            let line = take_bottom(&mut area, 1);
            let visible_rows = area.height - u16::from(has_titles(area.height, rows.into()));
            put(buf, line, (0, 0), &hidden_rows_text(outlook, visible_rows.into()), theme.dim);
        }
        HostMap::for_overview(state, facts, theme).render_table(&mut DataTable::default(), None, area, buf);
    }
}

/// The sentence about what a running broker deletes next. The partition's name is shortened to fit.
struct NextDeletion<'a> {
    prefix: String,
    log: &'a RetainedLog,
    suffix: String,
}

impl<'a> NextDeletion<'a> {
    fn find(state: &'a State) -> Option<Self> {
        let world = state.world_on_screen();
        let outlook = &state.view.segments.actual_outlook;
        if !world.is_broker_sampled() {
            return None;
        }
        let host = &world.retention.as_ref()?.host;
        if outlook.total.expired_bytes() > 0 {
            return Self::already_expired(host, outlook);
        }
        let next = outlook::next_expiry(host, &outlook.verdicts, world.logs.write_rates())?;
        let time = rough_duration(next.seconds);
        let suffix = match next.cause {
            ExpiryCause::Time => format!(", in {time}."),
            ExpiryCause::TimeUnlessWritten => format!(", in {time} or later."),
            ExpiryCause::Size => format!(", in {time} at this rate."),
        };
        Some(Self { prefix: format!("Next to expire: {} of ", text::bytes(next.bytes)), log: next.log, suffix })
    }

    /// Names the partition with the most expired bytes, and counts the others.
    fn already_expired(host: &'a HostRetention, outlook: &RetentionOutlook) -> Option<Self> {
        let expired = host
            .logs
            .iter()
            .enumerate()
            .map(|(index, log)| (log, outlook.tally(&RetentionRow::Partition(index)).expired_bytes()));
        let expired: Vec<_> = expired.filter(|(_, bytes)| *bytes > 0).collect();
        let (log, _) = *expired.iter().min_by_key(|(_, bytes)| Reverse(*bytes))?;
        let suffix = match expired.len() - 1 {
            0 => ".".to_owned(),
            others => format!(" and {} more.", text::count(others as u64)),
        };
        Some(Self {
            prefix: format!("Due for deletion: {} of ", text::bytes(outlook.total.expired_bytes())),
            log,
            suffix,
        })
    }

    fn render(self, theme: &Theme, line: Rect, buf: &mut Buffer) {
        let name_width = line.width.saturating_sub(width(&self.prefix) + width(&self.suffix));
        let name = names::fit_for_row(&self.log.facts.dir_name, name_width, line);
        put(buf, line, (0, 0), &[self.prefix, name, self.suffix].concat(), theme.text);
    }
}

fn hidden_rows_text(outlook: &RetentionOutlook, visible_rows: usize) -> String {
    let hidden = outlook.overview_rows.get(visible_rows..).unwrap_or_default();
    if hidden.is_empty() {
        return format!("▸ {}", minor_partitions_label(outlook.folded_count));
    }
    let rows = if outlook.is_overview_by_topic() {
        text::plural(hidden.len() as u64, "more topic", "more topics")
    } else {
        text::plural(hidden.len() as u64 + outlook.folded_count, "more partition", "more partitions")
    };
    match hidden.iter().map(|row| outlook.tally(row).expired_bytes()).sum() {
        0 => format!("… {rows}"),
        bytes => format!("… {rows}, with {} expired", text::bytes(bytes)),
    }
}
