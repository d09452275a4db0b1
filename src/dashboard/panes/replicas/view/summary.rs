//! The Replicas pane as the overview shows it: the brokers that are behind, or all brokers with the worst partitions and a chart.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::Span;

use super::{ReplicaList, ReplicaTables, notes, trend_cell};
use crate::dashboard::kit::view::{Cell, Column, DataTable, Prose, Rows, TableRow, Theme, cells};
use crate::dashboard::panes::replicas::state::history::Points;
use crate::dashboard::panes::replicas::text::{ShownSample, TextTone, TonedText, connection, freshness, lag_size};
use crate::dashboard::panes::replicas::view;
use crate::dashboard::screen::pane::{Height, Summary};
use crate::dashboard::state::State;
use crate::terms::broker_login::{LOGIN_KEY, LoginOffer, PURPOSE};

/// The lines that the chart gets if there is space.
const CHART_HEIGHT: u16 = 8;
/// From this width on, the chart is beside the worst partitions.
const SIDE_BY_SIDE: u16 = 88;
/// The width of the sparkline in the line of a broker.
const TREND_WIDTH: u16 = 16;

pub(crate) struct ReplicasSummary;

impl Summary for ReplicasSummary {
    fn headline(&self, state: &State, theme: &Theme) -> Option<Span<'static>> {
        freshness(state).map(|note| notes::span(note, theme))
    }

    fn height(&self, state: &State, width: u16) -> Height {
        let lines = |notes: &[TonedText]| {
            let mut text = Prose::default();
            for note in notes {
                text.text(&note.text, ratatui::style::Style::new());
            }
            text.height(width)
        };
        let wanted = match ShownSample::of(state) {
            None => lines(&status(state)),
            Some(sample) => {
                let text = lines(&status(state)) + lines(&sentences(sample));
                let below = match cells(state.view.replicas.worst.len()) {
                    0 if !sample.is_current() || charted(sample).is_none() => 0,
                    0 => 1 + CHART_HEIGHT,
                    rows if width >= SIDE_BY_SIDE => 1 + (rows + 1).max(CHART_HEIGHT),
                    rows => 1 + rows + 1,
                };
                cells(sample.summary.brokers.len() + 2).saturating_add(text).saturating_add(below)
            }
        };
        let calm = ShownSample::of(state).filter(|sample| sample.is_current() && sample.summary.troubled().is_empty());
        match calm.filter(|sample| status(state).is_empty() && lines(&sentences(*sample)) == 1) {
            // One line says that all is well, and only the table of the brokers says more.
            Some(sample) => Height { min: 1, wanted, next: 2 + cells(sample.summary.brokers.len()).min(4) },
            None => Height::new(2, wanted.max(2)),
        }
    }

    fn render(&self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let Some(sample) = ShownSample::of(state) else {
            render_whole(&status(state), theme, area, buf);
            return;
        };
        let tables = ReplicaTables { sample, theme };
        let essential = [status(state), vec![sample.health()]].concat();
        let text_height = notes::prose(&essential, theme).height(area.width);
        let available = area.height.saturating_sub(text_height);
        let brokers = cells(sample.summary.brokers.len());
        // A longer list has its problems first, so its first rows are enough.
        if available < 1 + brokers.min(4) {
            return render_compact(tables, area, buf);
        }
        let table_height = brokers.saturating_add(1).min(available);
        let text = [status(state), sentences(sample)].concat();
        let needed = notes::prose(&text, theme).height(area.width);
        let gap = u16::from(table_height.saturating_add(needed) < area.height);
        let heights = [Constraint::Length(table_height), Constraint::Fill(1)];
        let [table, rest] = Layout::vertical(heights).spacing(gap).areas(area);
        tables.brokers(&mut DataTable::default(), None, table, buf);
        let rest = render_whole(&text, theme, rest, buf);
        let [_, rest] = Layout::vertical([Constraint::Length(1), Constraint::Fill(1)]).areas(rest);
        render_pictures(tables, rest, buf);
    }
}

/// Says why there is no current answer. The pane itself has the cause.
fn status(state: &State) -> Vec<TonedText> {
    if state.shown().cluster.lost.is_some() {
        return vec![TextTone::Warn.note(match state.view.broker_login.offer() {
            LoginOffer::Connection => format!("Press {LOGIN_KEY} to {PURPOSE}."),
            LoginOffer::Permissions | LoginOffer::Nothing => "No broker answers.".to_owned(),
        })];
    }
    if state.shown().logs.node_kind.is_controller() && ShownSample::of(state).is_some() {
        return Vec::new();
    }
    connection(state)
}

/// Returns the counts and the dangers. The pane itself has the other notes.
fn sentences(sample: ShownSample<'_>) -> Vec<TonedText> {
    let dangers = sample.risks().into_iter().filter(|note| note.tone == TextTone::Danger);
    let quorum = sample.quorum().filter(|note| note.tone != TextTone::Plain);
    [sample.health()].into_iter().chain(dangers).chain(quorum).collect()
}

/// Draws each note that fits whole, and returns the area below them.
fn render_whole(notes: &[TonedText], theme: &Theme, mut area: Rect, buf: &mut Buffer) -> Rect {
    for note in notes {
        let text = notes::prose(std::slice::from_ref(note), theme);
        if text.height(area.width) <= area.height {
            area = text.render(area, buf);
        }
    }
    area
}

/// Draws a line for each broker that is behind, worst first, and the counts.
fn render_compact(ReplicaTables { sample, theme }: ReplicaTables<'_>, area: Rect, buf: &mut Buffer) {
    let troubled = if sample.is_current() { sample.summary.troubled() } else { Vec::new() };
    let shown = troubled.len().min(area.height.saturating_sub(1).max(1).into());
    let row = |index: usize| {
        let cells = troubled.get(index).map(|broker| {
            let points = sample.state.view.replicas.history.broker_points(broker.id);
            let more = match troubled.len() - shown {
                hidden @ 1.. if index + 1 == shown => format!("+{hidden} more"),
                _ => String::new(),
            };
            vec![
                Cell::text(format!("broker {}", broker.id), theme.title),
                notes::cell(sample.broker_label(broker), theme),
                Cell::text(format!("lag {:>9}", lag_size(broker.lag)), theme.warn),
                trend_cell(points, sample.summary.peak_lag, theme.warn),
                Cell::text(sample.eta_label(broker.eta, broker.lag), theme.warn),
                Cell::text(more, theme.warn),
            ]
        });
        TableRow::new(cells.unwrap_or_default())
    };
    let text = || Column::text("");
    let trend = Column::flexible("", 4, TREND_WIDTH).optional(2);
    let columns = [text(), text(), text(), trend, text().optional(1), text()];
    let [top, rest] = Layout::vertical([Constraint::Length(cells(shown)), Constraint::Fill(1)]).areas(area);
    let rows = Rows { columns: &columns, len: shown, cursor: None, row };
    DataTable::default().render(&rows, theme, top, buf);
    render_whole(&[status(sample.state), sentences(sample)].concat(), theme, rest, buf);
}

/// Returns the id and the history of the worst broker, or else of this one, if it has had any lag.
fn charted(sample: ShownSample<'_>) -> Option<(i32, Points)> {
    let local = sample.summary.brokers.iter().find(|broker| broker.is_local);
    let broker = sample.summary.troubled().first().copied().or(local)?;
    let points = sample.state.view.replicas.history.broker_points(broker.id);
    view::has_lag(&points).then_some((broker.id, points))
}

/// Fills the rest with the worst partitions and the chart of the worst broker.
fn render_pictures(tables: ReplicaTables<'_>, area: Rect, buf: &mut Buffer) {
    let ReplicaTables { sample, theme } = tables;
    let view = &sample.state.view.replicas;
    let troubled = sample.summary.troubled();
    let points = if area.height >= view::MIN_CHART_HEIGHT { charted(sample) } else { None };
    let list_height = cells(view.worst.len() + 1);
    let [list, graph] = match (view.worst.as_slice(), &points) {
        ([], _) => [Rect::ZERO, area],
        (_, Some(_)) if area.width >= SIDE_BY_SIDE => {
            Layout::horizontal([Constraint::Fill(1); 2]).spacing(3).areas(area)
        }
        (_, Some(_)) if area.height > list_height + view::MIN_CHART_HEIGHT => {
            let heights = [Constraint::Length(list_height), Constraint::Fill(1)];
            Layout::vertical(heights).spacing(1).areas(area)
        }
        _ => [area, Rect::ZERO],
    };
    if list.height >= list_height.min(3) && !view.worst.is_empty() {
        let worst = ReplicaList { indexes: &view.worst, cursor: None, is_of_one_broker: troubled.len() == 1 };
        tables.replicas(&mut DataTable::default(), worst, list, buf);
    }
    if !graph.is_empty()
        && let Some((broker, points)) = points
    {
        view::render_lag_chart(&format!("broker {broker}"), &points, theme, graph, buf);
    }
}
