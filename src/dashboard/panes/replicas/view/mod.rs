//! Draws the Replicas pane: which brokers are behind, by how much, for how long, and why.
//!
//! It has a table of brokers and a table of replicas. The lag over time is a chart or a sparkline. A *sample* is one
//! poll of the cluster. It `is_current` while the brokers still answer. Without a quorum, nothing updates its ISRs, so
//! they show as "old". A narrow screen drops the column with the highest `optional` number first, and never one with 0.
//!
//! ```text
//! ┌ 5 Replicas ─────────────────────────────────── live, 2 s ago ┐
//! │   BROKER  STATE        IN SYNC       LAG  TREND          ETA │
//! │   1       up             12/12       0 B  ▁▁▁▁▁▁▁▁         - │
//! │ › 3 this  catching up     2/12  28.9 MiB  ██▇▇▆▆▅▅     ~72 s │
//! │ 10 partitions are under-replicated, none is below min ISR.   │
//! ├ Partitions on broker 3 ──────────────────────────────────────┤
//! ```

pub(crate) mod notes;
pub(crate) mod summary;

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::buffer::Buffer;
use ratatui::layout::{Alignment, Constraint, Layout, Margin, Rect};
use ratatui::style::Style;
use ratatui::symbols::Marker;
use ratatui::text::{Line, Span};
use ratatui::widgets::{Axis, Block, Borders, Chart, Dataset, GraphType, Padding, Widget as _};

use super::state::history::{Lag, LagPoints};
use super::state::table::{BrokerSummary, BrokerSyncState, ReplicaColumn, ReplicaListScope, ReplicaPage, ReplicaTable};
use super::text::{ShownSample, connection_notes, freshness_label, lag_count_text, lag_size_text};
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, KeyHint, PaneFrame, Prose, TableRow, Theme, canvas, cells, gauge, highlight_keys, rows_of,
    sparkline, split_frames, thin_out_curve,
};
use crate::dashboard::kit::{SortKey, folded_rows_text};
use crate::dashboard::screen::keymap::{
    self, Binding, NEXT_COLUMN, PREVIOUS_COLUMN, QUERY_BROKERS, REVERSE_ORDER, act, binding,
};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::observe::cluster::InSyncEstimate;
use crate::present::replicas::{bytes_rate, id_list};
use crate::present::text::{count, duration, plural};
use crate::terms::Timestamp;

/// From this inner width on, a chart is beside the text or the list that it belongs to.
const SIDE_BY_SIDE_WIDTH: u16 = 104;
/// A table keeps this many lines, its header included, however long the text below it is.
const MIN_TABLE_HEIGHT: u16 = 4;
/// The lines that a chart needs, its title and its time axis included.
const MIN_CHART_HEIGHT: u16 = 5;
/// The time axis covers at least this many seconds.
const MIN_CHART_SECONDS: u64 = 30;
/// The index of the trend among the columns of replicas: after LAG.
const TREND_COLUMN: usize = 6;

static KEYS: [Binding; 10] = [
    binding(&[KeyCode::Enter], "Enter", "List the partitions of the broker", act(Action::Enter)),
    binding(&[KeyCode::Esc], "Esc", "Clear the filter, or go back", act(Action::Back)),
    notes::DETAILS_KEY,
    keymap::TOGGLE_FOLD,
    binding(
        &[KeyCode::Char('v')],
        "v",
        "Show all replicas, this broker's followers or its leaders",
        act(Action::NextReplicaScope),
    ),
    NEXT_COLUMN,
    PREVIOUS_COLUMN,
    REVERSE_ORDER,
    binding(&[KeyCode::Char('/')], "/", "Filter by partition or \"broker N\" (! inverts it)", act(Action::OpenFilter)),
    QUERY_BROKERS,
];

#[derive(Debug, Default)]
pub(crate) struct ReplicasPane {
    brokers: DataTable,
    replicas: DataTable,
}

impl Pane for ReplicasPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let headline = freshness_label(state).map(|note| notes::span(note, theme));
        let frame = PaneFrame::of_pane(PaneId::Replicas).border(theme.key).headline(headline);
        let Some(sample) = ShownSample::on_screen(state) else {
            let inner = frame.render(theme, area, buf);
            notes::render(&connection_notes(state), theme, inner, buf);
            return;
        };
        let tables = ReplicaTables { sample, theme };
        match state.view.replicas.page() {
            ReplicaPage::Brokers => self.render_broker_page(tables, frame, area, buf),
            _ => self.render_replica_page(tables, frame.breadcrumb(&list_title(state)), area, buf),
        }
    }

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action> {
        let page = match state.view.replicas.page() {
            ReplicaPage::Brokers => self.brokers.page_rows(),
            _ => self.replicas.page_rows(),
        };
        keymap::action_for_key(&KEYS, key, page).or_else(|| keymap::action_for_key(&keymap::MOVE_KEYS, key, page))
    }

    fn bindings(&self, _state: &State) -> Vec<&'static Binding> {
        KEYS.iter().chain(&keymap::MOVE_KEYS).collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let hints: &[_] = match state.view.replicas.page() {
            _ if ShownSample::on_screen(state).is_none() => &[("r", "Retry"), ("Esc", "Back")],
            ReplicaPage::Brokers => {
                &[("Enter", "Partitions"), ("v", "Views"), ("/", "Filter"), ("r", "Refresh"), ("d", "Details")]
            }
            _ => {
                &[("Esc", "Back"), ("v", "Views"), ("< >", "Sort"), ("/", "Filter"), ("x", "Actions"), ("d", "Details")]
            }
        };
        hints.iter().map(|&(key, label)| KeyHint::new(key, label)).collect()
    }
}

fn list_title(state: &State) -> String {
    let view = &state.view.replicas;
    let title = match (view.page(), view.scope) {
        (ReplicaPage::Broker(id), _) => format!("Broker {id}"),
        (_, ReplicaListScope::Cluster) => "All Brokers".to_owned(),
        (_, ReplicaListScope::Following) => "This Broker as Follower".to_owned(),
        (_, ReplicaListScope::Leading) => "Followers of This Broker".to_owned(),
    };
    notes::title_with_filter(title, &view.filter)
}

impl ReplicasPane {
    /// Draws the brokers and the state of the cluster, then the selected broker in the space that is left.
    fn render_broker_page(&mut self, tables: ReplicaTables<'_>, frame: PaneFrame, area: Rect, buf: &mut Buffer) {
        let ReplicaTables { sample, theme } = tables;
        let selected = sample.state.view.replicas.selected_broker();
        let text = sample.cluster_notes();
        let text_height = notes::prose(&text, theme).height(PaneFrame::inner_width(area.width));
        let available = area.height.saturating_sub(2);
        let table_height = cells(sample.summary.brokers.len() + 1)
            .min(available.saturating_sub(text_height.saturating_add(1)).max(MIN_TABLE_HEIGHT));
        // The 3 lines are the two borders and the gap between the table and the text.
        let upper_height = table_height.saturating_add(text_height).saturating_add(3);
        // The height changes in steps, so that a line more or less of text rarely moves the frame below.
        let upper_height = if area.height > 24 { upper_height.next_multiple_of(3) } else { upper_height };
        let previewed = if area.height.saturating_sub(upper_height) >= MIN_TABLE_HEIGHT { selected } else { None };
        let [upper, lower] = split_frames(area, previewed.map_or(area.height, |_| upper_height));
        let inner = frame.render(theme, upper, buf);
        if let Some((_, broker)) = previewed {
            render_broker_preview(tables, broker.id, lower, buf);
        }
        let gap = u16::from(table_height.saturating_add(text_height) < inner.height);
        let heights = [Constraint::Length(table_height), Constraint::Fill(1)];
        let [table, rest] = Layout::vertical(heights).spacing(gap).areas(inner);
        tables.render_brokers(&mut self.brokers, selected.map(|(place, _)| place), table, buf);
        notes::render(&text, theme, rest, buf);
    }

    /// Draws a list of replicas, and below it the text and the chart of the selected one.
    fn render_replica_page(&mut self, tables: ReplicaTables<'_>, frame: PaneFrame, area: Rect, buf: &mut Buffer) {
        let ReplicaTables { sample, theme } = tables;
        let view = &sample.state.view.replicas;
        let cursor = view.cursor_row_and_index(sample.facts);
        let selected = cursor.and_then(|(place, index)| Some((place, index, sample.facts.rows.get(index)?)));
        let Some((place, index, row)) = selected else {
            let inner = frame.render(theme, area, buf);
            notes::render(&sample.why_empty(), theme, inner, buf);
            return;
        };
        let text = sample.replica_notes(index);
        let points = view.history.replica_points(index);
        let width = PaneFrame::inner_width(area.width);
        let prose = notes::prose(&text, theme);
        let half = (width / 2).saturating_sub(2);
        let available = area.height.saturating_sub(3);
        // The chart gives way if the text needs the whole width.
        let is_side_by_side = width >= SIDE_BY_SIDE_WIDTH
            && has_lag(&points)
            && prose.height(half) <= available.saturating_sub(MIN_TABLE_HEIGHT);
        let text_width = if is_side_by_side { half } else { width };
        let text_height = prose.height(text_width);
        let detail_height = if is_side_by_side {
            text_height.max(area.height * 2 / 5)
        } else if has_lag(&points) {
            text_height.saturating_add(MIN_CHART_HEIGHT).max(area.height / 2)
        } else {
            text_height
        };
        let table_height = available.saturating_sub(detail_height).max(MIN_TABLE_HEIGHT);
        let table_height = table_height.min(cells(view.row_order.len() + 1 + usize::from(view.folded_count() > 0)));
        let [upper, lower] = split_frames(area, table_height.saturating_add(2));

        let inner = frame.render(theme, upper, buf);
        let position = format!("{} of {}", count(place as u64 + 1), count(view.row_order.len() as u64));
        let detail = PaneFrame::titled(format!("{} on broker {}", row.partition, row.broker))
            .headline(Span::styled(position, theme.text))
            .render(theme, lower, buf);
        let list = ReplicaList {
            indexes: &view.row_order,
            cursor: Some(place),
            is_of_one_broker: matches!(view.page(), ReplicaPage::Broker(_)),
        };
        let inner = render_fold_line(view, 2, theme, inner, buf);
        tables.render_replicas(&mut self.replicas, list, inner, buf);
        let chart_area = if is_side_by_side {
            let widths = [Constraint::Length(text_width), Constraint::Fill(1)];
            let [left, right] = Layout::horizontal(widths).spacing(1).areas(detail);
            notes::render(&text, theme, left, buf);
            let divider = Block::new().borders(Borders::LEFT).border_style(theme.border);
            let chart_area = divider.clone().padding(Padding::left(1)).inner(right);
            divider.render(right, buf);
            chart_area
        } else {
            notes::render(&text, theme, detail, buf)
        };
        render_lag_chart("this replica", &points, theme, chart_area, buf);
    }
}

/// Draws the line that counts the hidden empty and internal partitions, and returns the area above it for the list.
fn render_fold_line(view: &ReplicaTable, indent: u16, theme: &Theme, area: Rect, buf: &mut Buffer) -> Rect {
    if view.folded_count() == 0 || area.height < 3 {
        return area;
    }
    let rows = cells(view.row_order.len() + 1).min(area.height - 1);
    let [list, line] = Layout::vertical([rows, 1].map(Constraint::Length)).areas(area);
    Prose::default()
        .line(highlight_keys(&folded_rows_text(view.folded_count()), theme))
        .render(line.inner(Margin::new(indent, 0)), buf);
    list
}

/// Draws the worst partitions of a broker and the chart of its total lag.
fn render_broker_preview(tables: ReplicaTables<'_>, id: i32, area: Rect, buf: &mut Buffer) {
    let ReplicaTables { sample, theme } = tables;
    let view = &sample.state.view.replicas;
    let partitions = plural(view.row_order.len() as u64 + view.folded_count(), "partition", "partitions");
    let inner = PaneFrame::titled(format!("Broker {id}"))
        .headline(Span::styled(partitions, theme.text))
        .render(theme, area, buf);
    let points = view.history.broker_points(id);
    let wants_chart = has_lag(&points) && inner.height >= MIN_CHART_HEIGHT;
    let [list, chart_area] = if wants_chart && inner.width >= SIDE_BY_SIDE_WIDTH {
        Layout::horizontal([Constraint::Fill(1); 2]).spacing(3).areas(inner)
    } else if wants_chart && inner.height >= 4 * MIN_CHART_HEIGHT {
        Layout::vertical([Constraint::Fill(1); 2]).spacing(1).areas(inner)
    } else {
        [inner, Rect::ZERO]
    };
    let preview = ReplicaList { indexes: &view.row_order, cursor: None, is_of_one_broker: true };
    let list = render_fold_line(view, 0, theme, list, buf);
    tables.render_replicas(&mut DataTable::default(), preview, list, buf);
    if !chart_area.is_empty() {
        render_lag_chart(&format!("broker {id}"), &points, theme, chart_area, buf);
    }
}

#[derive(Clone, Copy)]
struct ReplicaList<'a> {
    /// The indexes of the rows in the sample.
    indexes: &'a [usize],
    /// A list without a cursor is a preview, which shows no sort arrow.
    cursor: Option<usize>,
    /// Whether all replicas are on one broker that the title names.
    is_of_one_broker: bool,
}

#[derive(Clone, Copy)]
struct ReplicaTables<'a> {
    sample: ShownSample<'a>,
    theme: &'a Theme,
}

impl<'a> ReplicaTables<'a> {
    fn render_brokers(self, table: &mut DataTable, cursor: Option<usize>, area: Rect, buf: &mut Buffer) {
        // The padding keeps the columns in place while their values change.
        let columns = [
            Column::text("BROKER"),
            Column::text("STATE      "),
            Column::number(if self.sample.is_current() { "IN SYNC" } else { "LAST ISR" }),
            Column::flexible("", 6, 20).optional(4),
            Column::number("      LAG"),
            Column::number("RECORDS").optional(3),
            Column::flexible("TREND", 5, 40).optional(2),
            Column::number("    ETA").optional(1),
        ];
        let rows =
            rows_of(&columns, &self.sample.summary.brokers, cursor, |broker| TableRow::new(self.broker_cells(broker)));
        table.render(&rows, self.theme, area, buf);
    }

    fn broker_cells(self, broker: &BrokerSummary) -> Vec<Cell<'a>> {
        let Self { sample, theme } = self;
        let (style, bar_style) = match broker.state {
            BrokerSyncState::Up if sample.is_current() => (theme.text, theme.good),
            BrokerSyncState::Up => (theme.text, theme.text),
            _ => (theme.warn, theme.warn),
        };
        let name = if broker.is_local {
            Cell::text(format!("{} this", broker.id), theme.title)
        } else {
            Cell::text(broker.id.to_string(), theme.text)
        };
        let replicas = broker.replicas;
        let (in_sync, share) = if sample.lacks_quorum() {
            (0, "old".to_owned())
        } else {
            (broker.in_sync, format!("{}/{}", count(broker.in_sync), count(replicas)))
        };
        let points = sample.state.view.replicas.history.broker_points(broker.id);
        vec![
            name,
            notes::cell(sample.broker_label(broker), theme),
            Cell::text(share, style),
            Cell::by_width(move |width| gauge(in_sync, replicas, width, bar_style, theme)),
            Cell::text(lag_size_text(broker.lag), style),
            Cell::text(lag_count_text(broker.lag), style),
            trend_cell(points, sample.summary.peak_lag, bar_style),
            Cell::text(sample.eta_label(broker.eta, broker.lag), style),
        ]
    }

    fn render_replicas(self, table: &mut DataTable, list: ReplicaList<'_>, area: Rect, buf: &mut Buffer) {
        let view = &self.sample.state.view.replicas;
        let sort = list.cursor.map(|_| view.sort.column);
        // `None` is the trend, which cannot be sorted by.
        let mut kinds: Vec<Option<ReplicaColumn>> = ReplicaColumn::ALL.map(Some).into();
        kinds.insert(TREND_COLUMN, None);
        if list.is_of_one_broker && sort != Some(ReplicaColumn::Broker) {
            kinds.retain(|kind| *kind != Some(ReplicaColumn::Broker));
        }
        let column_of_kind = |kind: &Option<ReplicaColumn>| match *kind {
            None => Column::flexible("TREND", 8, 32).optional(6),
            Some(kind) if Some(kind) == sort => table_column(kind).sorted_by_pane(view.sort.arrow(kind)),
            Some(kind) => table_column(kind).optional(self.drop_order(kind)),
        };
        let columns: Vec<Column> = kinds.iter().map(column_of_kind).collect();
        let rows = rows_of(&columns, list.indexes, list.cursor, |&index| {
            TableRow::new(kinds.iter().filter_map(|kind| self.replica_cell(index, *kind)).collect())
        });
        table.render(&rows, self.theme, area, buf);
    }

    /// Returns a column's `optional` number. A sample from the local metadata log has no lag, so leader and ISR stay.
    fn drop_order(self, kind: ReplicaColumn) -> u8 {
        match kind {
            ReplicaColumn::Partition | ReplicaColumn::Status => 0,
            ReplicaColumn::Leader | ReplicaColumn::Isr if self.sample.is_from_disk() => 1,
            ReplicaColumn::Broker => 1,
            ReplicaColumn::LagRecords => 2,
            ReplicaColumn::InSyncIn | ReplicaColumn::LagBytes => 3,
            ReplicaColumn::Isr => 4,
            ReplicaColumn::Leader => 5,
            ReplicaColumn::WriteRate => 7,
        }
    }

    fn replica_cell(self, index: usize, kind: Option<ReplicaColumn>) -> Option<Cell<'a>> {
        let Self { sample, theme } = self;
        let history = &sample.state.view.replicas.history;
        let row = sample.facts.rows.get(index)?;
        let track = history.track(index)?;
        let lag = Lag::or_unknown(track.lag);
        let (style, trend_style) = match row.in_sync_in {
            InSyncEstimate::Now => (theme.text, theme.good),
            _ => (theme.warn, theme.warn),
        };
        let plain = |text: String| Cell::text(text, theme.text);
        Some(match kind {
            None => trend_cell(history.replica_points(index), history.replica_peak(), trend_style),
            Some(ReplicaColumn::Partition) => plain(row.partition.to_string()),
            Some(ReplicaColumn::Leader) => plain(id_list(row.leader.as_slice())),
            Some(ReplicaColumn::Isr) => plain(id_list(&row.isr)),
            Some(ReplicaColumn::Broker) => plain(row.broker.to_string()),
            Some(ReplicaColumn::LagRecords) => Cell::text(lag_count_text(lag), style),
            Some(ReplicaColumn::LagBytes) => Cell::text(lag_size_text(lag), style),
            Some(ReplicaColumn::WriteRate) => plain(bytes_rate(row)),
            Some(ReplicaColumn::InSyncIn) => Cell::text(sample.eta_label(row.in_sync_in, lag), style),
            Some(ReplicaColumn::Status) => notes::cell(sample.replica_status(row), theme),
        })
    }
}

fn table_column(kind: ReplicaColumn) -> Column {
    match kind {
        ReplicaColumn::Partition => Column::name(kind.title()),
        ReplicaColumn::Isr | ReplicaColumn::Status => Column::text(kind.title()),
        ReplicaColumn::LagBytes | ReplicaColumn::InSyncIn => Column::number(format!("{:>9}", kind.title())),
        ReplicaColumn::WriteRate => Column::number(format!("{:>10}", kind.title())),
        _ => Column::number(kind.title()),
    }
}

fn trend_cell<'a>(points: LagPoints, peak: u64, style: Style) -> Cell<'a> {
    Cell::by_width(move |width| vec![Span::styled(trend_sparkline(&points, peak, width), style)])
}

/// Returns a sparkline of the newest points, on a scale from zero to at least `peak`.
fn trend_sparkline(points: &LagPoints, peak: u64, width: u16) -> String {
    let newest = points.iter().skip(points.len().saturating_sub(width.into()));
    // The peak takes part as one more value, whose glyph is dropped.
    let values: Vec<u64> = newest.map(|(_, lag)| *lag).chain([peak]).collect();
    let mut line = sparkline(&values, width.saturating_add(1));
    line.pop();
    line.trim_start().to_owned()
}

#[expect(clippy::cast_precision_loss, reason = "a position on a chart")]
fn to_f64(value: u64) -> f64 {
    value as f64
}

fn has_lag(points: &LagPoints) -> bool {
    points.iter().any(|(_, lag)| *lag > 0)
}

/// Draws the lag in records of `subject`. An area too low for a chart gets a sparkline.
fn render_lag_chart(subject: &str, points: &LagPoints, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let (Some((first, _)), Some((last, newest))) = (points.first(), points.last()) else {
        let text = format!("No chart: the lag of {subject} is unknown.");
        Prose::default().text(text, theme.text).render(area, buf);
        return;
    };
    if !has_lag(points) {
        return;
    }
    let style: Style = if *newest > 0 { theme.warn } else { theme.good };
    if area.height < MIN_CHART_HEIGHT {
        let label = "Lag trend  ";
        let line = trend_sparkline(points, 0, area.width.saturating_sub(canvas::width(label)));
        Line::from(vec![Span::raw(label), Span::styled(line, style)]).render(area, buf);
        return;
    }
    Span::styled(format!("Lag of {subject} in records"), theme.title).render(area, buf);
    let area = Rect::new(area.x, area.y + 1, area.width, area.height - 1);
    let span_ms = last.0.abs_diff(first.0);
    let seconds = span_ms.div_ceil(1000).next_multiple_of(MIN_CHART_SECONDS).max(MIN_CHART_SECONDS);
    let top = round_axis_top(points.iter().map(|(_, lag)| *lag).max().unwrap_or(0));
    let position = |(at, lag): &(Timestamp, u64)| (-to_f64(last.0.abs_diff(at.0)), to_f64(*lag));
    let data: Vec<(f64, f64)> = points.iter().map(position).collect();
    let line = Dataset::default().marker(Marker::Block).graph_type(GraphType::Line).style(style).data(&data);
    let label = |text: String| Span::styled(text, Style::reset().patch(theme.text));
    let x_axis = Axis::default()
        .style(theme.border)
        .bounds([-to_f64(seconds.saturating_mul(1000)), 0.0])
        .labels_alignment(Alignment::Right)
        .labels([label(String::new()), label(String::new())]);
    let y_axis = Axis::default()
        .style(theme.border)
        .bounds([0.0, to_f64(top)])
        .labels_alignment(Alignment::Right)
        .labels([label("0".to_owned()), label(count(top))]);
    Chart::new(vec![line]).x_axis(x_axis).y_axis(y_axis).render(area, buf);
    thin_out_curve(area, buf);
    let indent = canvas::width(&count(top)).min(area.width);
    let axis = Rect::new(area.x + indent, area.bottom() - 1, area.width - indent, 1);
    Span::styled(format!("{} ago", duration(seconds)), theme.text).render(axis, buf);
    Span::styled("now", theme.text).into_right_aligned_line().render(axis, buf);
}

/// Rounds up to a multiple of half a power of ten, so that the scale does not change with every sample.
fn round_axis_top(value: u64) -> u64 {
    let unit = 10_u64.pow(value.max(1).ilog10()).div_ceil(2);
    value.max(1).div_ceil(unit).saturating_mul(unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_lag_stays_low_on_the_shared_scale() {
        let points = vec![(Timestamp(0), 0), (Timestamp(1), 10)];
        assert_eq!(trend_sparkline(&points, 0, 3), "▁█");
        assert_eq!(trend_sparkline(&points, 1000, 3), "▁▂");
        assert_eq!(trend_sparkline(&points, 1000, 0), "");
    }
}
