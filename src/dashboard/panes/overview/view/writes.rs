//! What the running broker is writing now: a graph of the host, and the fastest topics.
//!
//! ```text
//! ┌ Writes ──────────────── 1.42 MiB/s, this broker accepts writes ┐
//! │ ▃▄▅▆▇█▇▆▅▄▃▃▄▅▆▇█▇▆▅▄▃▃▄▅▆▇█▇▆▅▄  last 2 min, 0 to 2.10 MiB/s │
//! │ clicks  ▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅   512 KiB/s │
//! │ orders  ▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅▅                         208 KiB/s │
//! ```

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::Span;
use ratatui::widgets::{Sparkline, Widget as _};

use crate::check::health::Writes;
use crate::dashboard::kit::is_internal;
use crate::dashboard::kit::view::canvas::{put, put_right};
use crate::dashboard::kit::view::{Cell, Column, DataTable, Row, Rows, Theme, cells, size_bar};
use crate::dashboard::screen::pane::{Height, Summary};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::write_rates::WriteRates;
use crate::dashboard::verdict::HostVerdict;
use crate::present::text;

/// From this width on, the topics stand beside the graph.
const SIDE_BY_SIDE: u16 = 100;
/// The columns of the caption beside a graph of one line.
const CAPTION_WIDTH: u16 = 30;
/// The summary asks for no more topics than this.
const MAX_TOPICS: usize = 5;

#[derive(Debug, Default)]
pub(super) struct WritesSummary;

impl Summary for WritesSummary {
    fn headline(&self, state: &State, theme: &Theme) -> Option<Span<'static>> {
        let rate = text::rate(state.shown().logs.writes()?.total());
        Some(match HostVerdict::of(state).writes {
            Writes::Accepted { .. } => Span::styled(format!("{rate}, this broker accepts writes"), theme.good),
            Writes::Refused(_) | Writes::RefusedInLog => {
                Span::styled(format!("{rate}, some writes are refused"), theme.danger)
            }
            Writes::Unknown => Span::styled(rate, theme.text),
        })
    }

    /// The height depends on the topics that exist, because those that are being written come and go.
    fn height(&self, state: &State, width: u16) -> Height {
        let topics = state.shown().logs.topics().iter().filter(|topic| !is_internal(topic));
        let topics = cells(topics.take(MAX_TOPICS).count()).max(1);
        if width >= SIDE_BY_SIDE {
            Height::new(3, topics.max(3) + 1)
        } else {
            Height::new(1 + topics.min(2), 1 + topics)
        }
    }

    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let Some(writes) = state.shown().logs.writes() else {
            put(buf, area, (0, 0), "Measuring the write rates…", theme.busy);
            return;
        };
        let [graph, topics] = if area.width >= SIDE_BY_SIDE {
            Layout::horizontal([Constraint::Fill(1); 2]).spacing(4).areas(area)
        } else {
            let graph = area.height.saturating_sub(cells(MAX_TOPICS)).max(1);
            Layout::vertical([Constraint::Length(graph), Constraint::Fill(1)]).areas(area)
        };
        render_graph(writes, theme, graph, buf);
        if writes.topics().is_empty() {
            let quiet = writes.quiet_since().and_then(|since| text::span(since, state.now));
            let text = format!("Nothing was written in the last {}.", quiet.as_deref().unwrap_or("second"));
            put(buf, topics, (0, 0), &text, theme.text);
        } else {
            render_topics(writes, theme, topics, buf);
        }
    }
}

/// The caption is below the graph, or beside a graph of one line.
fn render_graph(writes: &WriteRates, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let plot = if area.height > 1 {
        Rect { height: area.height - 1, ..area }
    } else {
        Rect { width: area.width.saturating_sub(CAPTION_WIDTH), ..area }
    };
    let graph = writes.graph(plot.width);
    let peak = graph.rates.iter().flatten().copied().max().unwrap_or(0);
    // A rate above zero gets at least the lowest block.
    let least = peak.div_ceil(u64::from(plot.height.max(1)) * 8);
    let bars = graph.rates.iter().map(|rate| rate.filter(|rate| *rate > 0).map_or(0, |rate| rate.max(least)));
    Sparkline::default().data(bars).max(peak.max(1)).style(theme.busy).render(plot, buf);
    for (x, rate) in (0..).zip(&graph.rates) {
        let mark = match rate {
            None => "·",
            Some(0) => "_",
            Some(_) => continue,
        };
        put(buf, plot, (x, plot.height.saturating_sub(1)), mark, theme.bar_rest);
    }
    let caption = format!("last {} min, 0 to {}", graph.minutes, text::rate(peak));
    put_right(buf, area, (0, area.height.saturating_sub(1)), &caption, theme.text);
}

fn render_topics(writes: &WriteRates, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let topics = writes.topics();
    let title = |title| if area.height > 3 { title } else { "" };
    let columns = [Column::name(title("FASTEST TOPICS")), Column::flexible("", 4, u16::MAX), Column::number("")];
    let fastest = topics.first().map_or(0, |(_, rate)| *rate);
    let row = |index: usize| {
        let cells = topics.get(index).map(|(topic, rate)| {
            vec![
                Cell::text(topic, theme.text),
                Cell::drawn(move |width| size_bar(*rate, fastest, width, theme.busy, theme)),
                Cell::text(format!("{:>10}", text::rate(*rate)), theme.text),
            ]
        });
        Row::new(cells.unwrap_or_default())
    };
    DataTable::default().render(&Rows { columns: &columns, len: topics.len(), cursor: None, row }, theme, area, buf);
}
