//! Draws the Replicas pane: which brokers are behind, by how much, for how long, and why.
//!
//! It has a table of brokers and a table of replicas. The lag over time is a chart or a sparkline.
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

use super::state::history::{Lag, Points};
use super::state::table::{BrokerSummary, BrokerSyncState, ReplicaColumn, ReplicaListScope, ReplicaPage, ReplicaTable};
use super::text::{ShownSample, connection, freshness, lag_count, lag_size};
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, KeyHint, PaneFrame, Prose, TableRow, Theme, canvas, cells, gauge, rows_of, sparkline,
    split_frames, thin_line, with_keys,
};
use crate::dashboard::kit::{SortKey, fold_line};
use crate::dashboard::screen::keymap::{
    self, Binding, NEXT_COLUMN, PREVIOUS_COLUMN, QUERY_BROKERS, REVERSE_ORDER, act, binding,
};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::observe::cluster::InSyncIn;
use crate::present::replicas::{bytes_rate, ids};
use crate::present::text::{count, duration, plural};
use crate::terms::Timestamp;

/// From this inner width on, a chart is beside the text or the list that it belongs to.
const SIDE_BY_SIDE: u16 = 104;
/// A table keeps this many lines, its header included, however long the text below it is.
const MIN_TABLE_HEIGHT: u16 = 4;

/// The lines that a chart needs, its title and its time axis included.
const MIN_CHART_HEIGHT: u16 = 5;
/// The time axis covers at least this many seconds.
const MIN_CHART_SECONDS: u64 = 30;

static KEYS: [Binding; 10] = [
    binding(&[KeyCode::Enter], "Enter", "List the partitions of the broker", act(Action::Enter)),
    binding(&[KeyCode::Esc], "Esc", "Clear the filter, or go back", act(Action::Back)),
    notes::DETAILS,
    keymap::FOLD,
    binding(
        &[KeyCode::Char('v')],
        "v",
        "Show all replicas, this broker's followers or its leaders",
        act(Action::NextScope),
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
        let headline = freshness(state).map(|note| notes::span(note, theme));
        let frame = PaneFrame::of(PaneId::Replicas).border(theme.key).headline(headline);
        let Some(sample) = ShownSample::of(state) else {
            let inner = frame.render(theme, area, buf);
            notes::render(&connection(state), theme, inner, buf);
            return;
        };
        let tables = ReplicaTables { sample, theme };
        match state.view.replicas.page() {
            ReplicaPage::Brokers => self.render_brokers(tables, frame, area, buf),
            _ => self.render_replicas(tables, frame.inside(&list_title(state)), area, buf),
        }
    }

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action> {
        let page = match state.view.replicas.page() {
            ReplicaPage::Brokers => self.brokers.page(),
            _ => self.replicas.page(),
        };
        keymap::find(&KEYS, key, page).or_else(|| keymap::find(&keymap::MOVES, key, page))
    }

    fn bindings(&self, _state: &State) -> Vec<&'static Binding> {
        KEYS.iter().chain(&keymap::MOVES).collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let hints: &[_] = match state.view.replicas.page() {
            _ if ShownSample::of(state).is_none() => &[("r", "Retry"), ("Esc", "Back")],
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
    notes::with_filter(title, &view.filter)
}

impl ReplicasPane {
    /// Draws the brokers and the state of the cluster, then the selected broker in the space that is left.
    fn render_brokers(&mut self, tables: ReplicaTables<'_>, frame: PaneFrame, area: Rect, buf: &mut Buffer) {
        let ReplicaTables { sample, theme } = tables;
        let selected = sample.state.view.replicas.selected_broker();
        let text = sample.cluster_notes();
        let text_height = notes::prose(&text, theme).height(PaneFrame::inner_width(area.width));
        let available = area.height.saturating_sub(2);
        let table_height = cells(sample.summary.brokers.len() + 1)
            .min(available.saturating_sub(text_height.saturating_add(1)).max(MIN_TABLE_HEIGHT));
        let used = table_height.saturating_add(text_height).saturating_add(3);
        // The height changes in steps, so that a line more or less of text rarely moves the frame below.
        let used = if area.height > 24 { used.next_multiple_of(3) } else { used };
        let previewed = if area.height.saturating_sub(used) >= MIN_TABLE_HEIGHT { selected } else { None };
        let [upper, lower] = split_frames(area, previewed.map_or(area.height, |_| used));
        let inner = frame.render(theme, upper, buf);
        if let Some((_, broker)) = previewed {
            render_broker(tables, broker.id, lower, buf);
        }
        let gap = u16::from(table_height.saturating_add(text_height) < inner.height);
        let heights = [Constraint::Length(table_height), Constraint::Fill(1)];
        let [table, rest] = Layout::vertical(heights).spacing(gap).areas(inner);
        tables.brokers(&mut self.brokers, selected.map(|(place, _)| place), table, buf);
        notes::render(&text, theme, rest, buf);
    }

    /// Draws a list of replicas, and below it the text and the chart of the selected one.
    fn render_replicas(&mut self, tables: ReplicaTables<'_>, frame: PaneFrame, area: Rect, buf: &mut Buffer) {
        let ReplicaTables { sample, theme } = tables;
        let view = &sample.state.view.replicas;
        let cursor = view.cursor(sample.facts);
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
        let is_wide = width >= SIDE_BY_SIDE
            && has_lag(&points)
            && prose.height(half) <= available.saturating_sub(MIN_TABLE_HEIGHT);
        let text_width = if is_wide { half } else { width };
        let text_height = prose.height(text_width);
        let wanted = match (is_wide, !has_lag(&points)) {
            (_, true) => text_height,
            (true, _) => text_height.max(area.height * 2 / 5),
            (false, _) => text_height.saturating_add(MIN_CHART_HEIGHT).max(area.height / 2),
        };
        let table_height = available.saturating_sub(wanted).max(MIN_TABLE_HEIGHT);
        let table_height = table_height.min(cells(view.order.len() + 1 + usize::from(view.folded() > 0)));
        let [upper, lower] = split_frames(area, table_height.saturating_add(2));

        let inner = frame.render(theme, upper, buf);
        let position = format!("{} of {}", count(place as u64 + 1), count(view.order.len() as u64));
        let detail = PaneFrame::titled(format!("{} on broker {}", row.partition, row.broker))
            .headline(Span::styled(position, theme.text))
            .render(theme, lower, buf);
        let list = ReplicaList {
            indexes: &view.order,
            cursor: Some(place),
            is_of_one_broker: matches!(view.page(), ReplicaPage::Broker(_)),
        };
        let inner = render_fold(view, 2, theme, inner, buf);
        tables.replicas(&mut self.replicas, list, inner, buf);
        let graph = if is_wide {
            let widths = [Constraint::Length(text_width), Constraint::Fill(1)];
            let [left, right] = Layout::horizontal(widths).spacing(1).areas(detail);
            notes::render(&text, theme, left, buf);
            let divider = Block::new().borders(Borders::LEFT).border_style(theme.border);
            let graph = divider.clone().padding(Padding::left(1)).inner(right);
            divider.render(right, buf);
            graph
        } else {
            notes::render(&text, theme, detail, buf)
        };
        render_lag_chart("this replica", &points, theme, graph, buf);
    }
}

/// Counts the folded partitions below the rows of the list, and returns the area that is left for those.
fn render_fold(view: &ReplicaTable, indent: u16, theme: &Theme, area: Rect, buf: &mut Buffer) -> Rect {
    if view.folded() == 0 || area.height < 3 {
        return area;
    }
    let rows = cells(view.order.len() + 1).min(area.height - 1);
    let [list, line] = Layout::vertical([rows, 1].map(Constraint::Length)).areas(area);
    Prose::default().line(with_keys(&fold_line(view.folded()), theme)).render(line.inner(Margin::new(indent, 0)), buf);
    list
}

/// Draws the worst partitions of a broker and the chart of its total lag.
fn render_broker(tables: ReplicaTables<'_>, id: i32, area: Rect, buf: &mut Buffer) {
    let ReplicaTables { sample, theme } = tables;
    let view = &sample.state.view.replicas;
    let partitions = plural(view.order.len() as u64 + view.folded(), "partition", "partitions");
    let inner = PaneFrame::titled(format!("Broker {id}"))
        .headline(Span::styled(partitions, theme.text))
        .render(theme, area, buf);
    let points = view.history.broker_points(id);
    let [list, graph] = if !has_lag(&points) || inner.height < MIN_CHART_HEIGHT {
        [inner, Rect::ZERO]
    } else if inner.width >= SIDE_BY_SIDE {
        Layout::horizontal([Constraint::Fill(1); 2]).spacing(3).areas(inner)
    } else if inner.height >= 4 * MIN_CHART_HEIGHT {
        Layout::vertical([Constraint::Fill(1); 2]).spacing(1).areas(inner)
    } else {
        [inner, Rect::ZERO]
    };
    let preview = ReplicaList { indexes: &view.order, cursor: None, is_of_one_broker: true };
    let list = render_fold(view, 0, theme, list, buf);
    tables.replicas(&mut DataTable::default(), preview, list, buf);
    if !graph.is_empty() {
        render_lag_chart(&format!("broker {id}"), &points, theme, graph, buf);
    }
}

/// The replicas that a table shows.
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
    fn brokers(self, table: &mut DataTable, cursor: Option<usize>, area: Rect, buf: &mut Buffer) {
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
        let rows = rows_of(&columns, &self.sample.summary.brokers, cursor, |broker| TableRow::new(self.broker(broker)));
        table.render(&rows, self.theme, area, buf);
    }

    fn broker(self, broker: &BrokerSummary) -> Vec<Cell<'a>> {
        let Self { sample, theme } = self;
        let (style, bar) = match broker.state {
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
            Cell::drawn(move |width| gauge(in_sync, replicas, width, bar, theme)),
            Cell::text(lag_size(broker.lag), style),
            Cell::text(lag_count(broker.lag), style),
            trend_cell(points, sample.summary.peak_lag, bar),
            Cell::text(sample.eta_label(broker.eta, broker.lag), style),
        ]
    }

    fn replicas(self, table: &mut DataTable, list: ReplicaList<'_>, area: Rect, buf: &mut Buffer) {
        let view = &self.sample.state.view.replicas;
        let sort = list.cursor.map(|_| view.sort.column);
        // `None` is the trend, which cannot be sorted by.
        let mut kinds: Vec<Option<ReplicaColumn>> = ReplicaColumn::ALL.map(Some).into();
        kinds.insert(6, None);
        if list.is_of_one_broker && sort != Some(ReplicaColumn::Replica) {
            kinds.retain(|kind| *kind != Some(ReplicaColumn::Replica));
        }
        let column = |kind: &Option<ReplicaColumn>| match *kind {
            None => Column::flexible("TREND", 8, 32).optional(6),
            Some(kind) if Some(kind) == sort => column(kind).sorted(view.sort.arrow(kind)),
            Some(kind) => column(kind).optional(self.drop_order(kind)),
        };
        let columns: Vec<Column> = kinds.iter().map(column).collect();
        let rows = rows_of(&columns, list.indexes, list.cursor, |&index| {
            TableRow::new(kinds.iter().filter_map(|kind| self.cell(index, *kind)).collect())
        });
        table.render(&rows, self.theme, area, buf);
    }

    /// Returns how early a column gives way on a narrow screen. Leader and ISR are all that the disk knows.
    fn drop_order(self, kind: ReplicaColumn) -> u8 {
        match kind {
            ReplicaColumn::Partition | ReplicaColumn::Note => 0,
            ReplicaColumn::Leader | ReplicaColumn::Isr if self.sample.is_from_disk() => 1,
            ReplicaColumn::Replica => 1,
            ReplicaColumn::LagRecords => 2,
            ReplicaColumn::InSyncIn | ReplicaColumn::LagBytes => 3,
            ReplicaColumn::Isr => 4,
            ReplicaColumn::Leader => 5,
            ReplicaColumn::Rate => 7,
        }
    }

    fn cell(self, index: usize, kind: Option<ReplicaColumn>) -> Option<Cell<'a>> {
        let Self { sample, theme } = self;
        let history = &sample.state.view.replicas.history;
        let row = sample.facts.rows.get(index)?;
        let track = history.track(index)?;
        let lag = Lag::of(track.lag);
        let (style, trend) = match row.in_sync_in {
            InSyncIn::Now => (theme.text, theme.good),
            _ => (theme.warn, theme.warn),
        };
        let plain = |text: String| Cell::text(text, theme.text);
        Some(match kind {
            None => trend_cell(history.replica_points(index), history.replica_peak(), trend),
            Some(ReplicaColumn::Partition) => plain(row.partition.to_string()),
            Some(ReplicaColumn::Leader) => plain(ids(row.leader.as_slice())),
            Some(ReplicaColumn::Isr) => plain(ids(&row.isr)),
            Some(ReplicaColumn::Replica) => plain(row.broker.to_string()),
            Some(ReplicaColumn::LagRecords) => Cell::text(lag_count(lag), style),
            Some(ReplicaColumn::LagBytes) => Cell::text(lag_size(lag), style),
            Some(ReplicaColumn::Rate) => plain(bytes_rate(row)),
            Some(ReplicaColumn::InSyncIn) => Cell::text(sample.eta_label(row.in_sync_in, lag), style),
            Some(ReplicaColumn::Note) => notes::cell(sample.status(row), theme),
        })
    }
}

fn column(kind: ReplicaColumn) -> Column {
    match kind {
        ReplicaColumn::Partition => Column::name(kind.title()),
        ReplicaColumn::Isr | ReplicaColumn::Note => Column::text(kind.title()),
        ReplicaColumn::LagBytes | ReplicaColumn::InSyncIn => Column::number(format!("{:>9}", kind.title())),
        ReplicaColumn::Rate => Column::number(format!("{:>10}", kind.title())),
        _ => Column::number(kind.title()),
    }
}

fn trend_cell<'a>(points: Points, peak: u64, style: Style) -> Cell<'a> {
    Cell::drawn(move |width| vec![Span::styled(trend(&points, peak, width), style)])
}

/// Returns a sparkline of the newest points, on a scale from zero to at least `peak`.
fn trend(points: &Points, peak: u64, width: u16) -> String {
    let shown = points.iter().skip(points.len().saturating_sub(width.into()));
    // The peak takes part as one more value, whose glyph is dropped.
    let values: Vec<u64> = shown.map(|(_, lag)| *lag).chain([peak]).collect();
    let mut line = sparkline(&values, width.saturating_add(1));
    line.pop();
    line.trim_start().to_owned()
}

#[expect(clippy::cast_precision_loss, reason = "a position on a chart")]
fn coordinate(value: u64) -> f64 {
    value as f64
}

/// Checks whether there is any lag to draw.
fn has_lag(points: &Points) -> bool {
    points.iter().any(|(_, lag)| *lag > 0)
}

/// Draws the lag in records of `subject`. An area too low for a chart gets a sparkline.
fn render_lag_chart(subject: &str, points: &Points, theme: &Theme, area: Rect, buf: &mut Buffer) {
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
        let line = trend(points, 0, area.width.saturating_sub(11));
        Line::from(vec![Span::raw("Lag trend  "), Span::styled(line, style)]).render(area, buf);
        return;
    }
    let title = Span::styled(format!("Lag of {subject} in records"), theme.title);
    title.render(area, buf);
    let area = Rect::new(area.x, area.y + 1, area.width, area.height - 1);
    let span_ms = last.0.abs_diff(first.0);
    let seconds = span_ms.div_ceil(1000).next_multiple_of(MIN_CHART_SECONDS).max(MIN_CHART_SECONDS);
    let top = round_up(points.iter().map(|(_, lag)| *lag).max().unwrap_or(0));
    let position = |(at, lag): &(Timestamp, u64)| (-coordinate(last.0.abs_diff(at.0)), coordinate(*lag));
    let data: Vec<(f64, f64)> = points.iter().map(position).collect();
    let line = Dataset::default().marker(Marker::Block).graph_type(GraphType::Line).style(style).data(&data);
    let label = |text: String| Span::styled(text, Style::reset().patch(theme.text));
    let x_axis = Axis::default()
        .style(theme.border)
        .bounds([-coordinate(seconds.saturating_mul(1000)), 0.0])
        .labels_alignment(Alignment::Right)
        .labels([label(String::new()), label(String::new())]);
    let y_axis = Axis::default()
        .style(theme.border)
        .bounds([0.0, coordinate(top)])
        .labels_alignment(Alignment::Right)
        .labels([label("0".to_owned()), label(count(top))]);
    let chart = Chart::new(vec![line]).x_axis(x_axis).y_axis(y_axis);
    chart.render(area, buf);
    thin_line(area, buf);
    let indent = canvas::width(&count(top)).min(area.width);
    let axis = Rect::new(area.x + indent, area.bottom() - 1, area.width - indent, 1);
    Span::styled(format!("{} ago", duration(seconds)), theme.text).render(axis, buf);
    Span::styled("now", theme.text).into_right_aligned_line().render(axis, buf);
}

/// Rounds up to a multiple of half a power of ten, so that the scale does not change with every sample.
fn round_up(value: u64) -> u64 {
    let unit = 10_u64.pow(value.max(1).ilog10()).div_ceil(2);
    value.max(1).div_ceil(unit).saturating_mul(unit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_lag_stays_low_on_the_shared_scale() {
        let points = vec![(Timestamp(0), 0), (Timestamp(1), 10)];
        assert_eq!(trend(&points, 0, 3), "▁█");
        assert_eq!(trend(&points, 1000, 3), "▁▂");
        assert_eq!(trend(&points, 1000, 0), "");
    }
}
