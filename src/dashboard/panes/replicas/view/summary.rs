//! Draws the Replicas pane on the overview: the brokers that are behind, or all brokers with the worst partitions. A
//! *sample* is one poll of the cluster. It `is_current` while the brokers still answer.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::Span;

use super::{ReplicaList, ReplicaTables, notes, trend_cell};
use crate::dashboard::kit::view::{Cell, Column, DataTable, Prose, TableContent, TableRow, Theme, cells};
use crate::dashboard::panes::replicas::state::history::LagPoints;
use crate::dashboard::panes::replicas::text::{
    ShownSample, TextTone, TonedText, connection_notes, freshness_label, lag_size_text,
};
use crate::dashboard::panes::replicas::view;
use crate::dashboard::screen::pane::{Summary, SummaryHeight};
use crate::dashboard::state::State;
use crate::terms::broker_login::{LOGIN_KEY, LoginOffer, PURPOSE};

/// The lines that the chart gets if there is space.
const CHART_HEIGHT: u16 = 8;
/// From this width on, the chart is beside the worst partitions.
const SIDE_BY_SIDE_WIDTH: u16 = 88;
/// The width of the sparkline in the line of a broker.
const TREND_WIDTH: u16 = 16;
/// The table of brokers needs room for this many rows. A longer one has its problems first.
const MIN_BROKER_ROWS: u16 = 4;

pub(crate) struct ReplicasSummary;

impl Summary for ReplicasSummary {
    fn headline(&self, state: &State, theme: &Theme) -> Option<Span<'static>> {
        freshness_label(state).map(|note| notes::span(note, theme))
    }

    fn height(&self, state: &State, width: u16) -> SummaryHeight {
        let lines = |notes: &[TonedText]| {
            let mut text = Prose::default();
            for note in notes {
                text.text(&note.text, ratatui::style::Style::new());
            }
            text.height(width)
        };
        let status = connection_status(state);
        let Some(sample) = ShownSample::on_screen(state) else {
            return SummaryHeight::new(2, lines(&status).max(2));
        };
        let count_lines = lines(&counts_and_dangers(sample));
        let worst_and_chart = match cells(state.view.replicas.worst_rows.len()) {
            0 if !sample.is_current() || charted_broker(sample).is_none() => 0,
            0 => 1 + CHART_HEIGHT,
            rows if width >= SIDE_BY_SIDE_WIDTH => 1 + (rows + 1).max(CHART_HEIGHT),
            rows => 1 + rows + 1,
        };
        let brokers = sample.summary.brokers.len();
        let max_useful =
            cells(brokers + 2).saturating_add(lines(&status) + count_lines).saturating_add(worst_and_chart);
        let is_healthy = sample.is_current() && sample.summary.troubled_brokers().is_empty();
        if is_healthy && status.is_empty() && count_lines == 1 {
            // One line says that all is well, and only the table of the brokers says more.
            return SummaryHeight { min: 1, max_useful, next_useful: 2 + cells(brokers).min(MIN_BROKER_ROWS) };
        }
        SummaryHeight::new(2, max_useful)
    }

    fn render(&self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let Some(sample) = ShownSample::on_screen(state) else {
            render_notes_that_fit(&connection_status(state), theme, area, buf);
            return;
        };
        let tables = ReplicaTables { sample, theme };
        let essential = [connection_status(state), vec![sample.health_note()]].concat();
        let text_height = notes::prose(&essential, theme).height(area.width);
        let available = area.height.saturating_sub(text_height);
        let brokers = cells(sample.summary.brokers.len());
        if available < 1 + brokers.min(MIN_BROKER_ROWS) {
            return render_compact(tables, area, buf);
        }
        let table_height = brokers.saturating_add(1).min(available);
        let text = [connection_status(state), counts_and_dangers(sample)].concat();
        let needed = notes::prose(&text, theme).height(area.width);
        let gap = u16::from(table_height.saturating_add(needed) < area.height);
        let heights = [Constraint::Length(table_height), Constraint::Fill(1)];
        let [table, rest] = Layout::vertical(heights).spacing(gap).areas(area);
        tables.render_brokers(&mut DataTable::default(), None, table, buf);
        let rest = render_notes_that_fit(&text, theme, rest, buf);
        let [_, rest] = Layout::vertical([Constraint::Length(1), Constraint::Fill(1)]).areas(rest);
        render_worst_and_chart(tables, rest, buf);
    }
}

/// Says why there is no current answer. The pane itself has the cause.
fn connection_status(state: &State) -> Vec<TonedText> {
    if state.world_on_screen().cluster.unreachable_since.is_some() {
        return vec![TextTone::Warn.text(match state.view.broker_login.offer() {
            LoginOffer::Connection => format!("Press {LOGIN_KEY} to {PURPOSE}."),
            LoginOffer::Permissions | LoginOffer::Nothing => "No broker answers.".to_owned(),
        })];
    }
    if state.world_on_screen().logs.node_kind.is_controller() && ShownSample::on_screen(state).is_some() {
        return Vec::new();
    }
    connection_notes(state)
}

fn counts_and_dangers(sample: ShownSample<'_>) -> Vec<TonedText> {
    let dangers = sample.risk_notes().into_iter().filter(|note| note.tone == TextTone::Danger);
    let quorum = sample.quorum_note().filter(|note| note.tone != TextTone::Plain);
    [sample.health_note()].into_iter().chain(dangers).chain(quorum).collect()
}

/// Returns the area below the notes. One that does not fit whole is skipped.
fn render_notes_that_fit(notes: &[TonedText], theme: &Theme, mut area: Rect, buf: &mut Buffer) -> Rect {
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
    let troubled = if sample.is_current() { sample.summary.troubled_brokers() } else { Vec::new() };
    let row_count = troubled.len().min(area.height.saturating_sub(1).max(1).into());
    let format_row = |index: usize| {
        let cells = troubled.get(index).map(|broker| {
            let points = sample.state.view.replicas.history.broker_points(broker.id);
            let more = match troubled.len() - row_count {
                hidden @ 1.. if index + 1 == row_count => format!("+{hidden} more"),
                _ => String::new(),
            };
            vec![
                Cell::text(format!("broker {}", broker.id), theme.title),
                notes::cell(sample.broker_label(broker), theme),
                Cell::text(format!("lag {:>9}", lag_size_text(broker.lag)), theme.warn),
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
    let [top, rest] = Layout::vertical([Constraint::Length(cells(row_count)), Constraint::Fill(1)]).areas(area);
    let rows = TableContent { columns: &columns, len: row_count, cursor: None, format_row };
    DataTable::default().render(&rows, theme, top, buf);
    render_notes_that_fit(&[connection_status(sample.state), counts_and_dangers(sample)].concat(), theme, rest, buf);
}

/// Returns the id and the history of the worst broker, or else of this one, if it has had any lag.
fn charted_broker(sample: ShownSample<'_>) -> Option<(i32, LagPoints)> {
    let local = sample.summary.brokers.iter().find(|broker| broker.is_local);
    let broker = sample.summary.troubled_brokers().first().copied().or(local)?;
    let points = sample.state.view.replicas.history.broker_points(broker.id);
    view::has_lag(&points).then_some((broker.id, points))
}

/// Draws the worst partitions and the chart of the worst broker, as far as there is room.
fn render_worst_and_chart(tables: ReplicaTables<'_>, area: Rect, buf: &mut Buffer) {
    let ReplicaTables { sample, theme } = tables;
    let view = &sample.state.view.replicas;
    let points = if area.height >= view::MIN_CHART_HEIGHT { charted_broker(sample) } else { None };
    let list_height = cells(view.worst_rows.len() + 1);
    let [list, chart_area] = match (view.worst_rows.as_slice(), &points) {
        ([], _) => [Rect::ZERO, area],
        (_, Some(_)) if area.width >= SIDE_BY_SIDE_WIDTH => {
            Layout::horizontal([Constraint::Fill(1); 2]).spacing(3).areas(area)
        }
        (_, Some(_)) if area.height > list_height + view::MIN_CHART_HEIGHT => {
            let heights = [Constraint::Length(list_height), Constraint::Fill(1)];
            Layout::vertical(heights).spacing(1).areas(area)
        }
        _ => [area, Rect::ZERO],
    };
    if list.height >= list_height.min(3) && !view.worst_rows.is_empty() {
        let is_of_one_broker = sample.summary.troubled_brokers().len() == 1;
        let worst = ReplicaList { indexes: &view.worst_rows, cursor: None, is_of_one_broker };
        tables.render_replicas(&mut DataTable::default(), worst, list, buf);
    }
    if !chart_area.is_empty()
        && let Some((broker, points)) = points
    {
        view::render_lag_chart(&format!("broker {broker}"), &points, theme, chart_area, buf);
    }
}
