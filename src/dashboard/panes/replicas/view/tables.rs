//! The table of brokers and the table of replicas.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;

use super::chart::trend;
use super::notes;
use super::notes::sort_order;
use crate::dashboard::kit::view::{Cell, Column, DataTable, Row, Rows, Theme, gauge};
use crate::dashboard::panes::replicas::state::column::ReplicaColumn;
use crate::dashboard::panes::replicas::state::history::{Points, TotalLag};
use crate::dashboard::panes::replicas::state::summary::{BrokerState, BrokerSummary};
use crate::dashboard::panes::replicas::text::{Sample, lag_count, lag_size};
use crate::observe::cluster::InSyncIn;
use crate::present::replicas::{bytes_rate, ids};
use crate::present::text::count;

/// The replicas that a table shows.
#[derive(Clone, Copy)]
pub(super) struct ReplicaList<'a> {
    /// The indexes of the rows in the sample.
    pub(super) indexes: &'a [usize],
    /// A list without a cursor is a preview, which shows no sort arrow.
    pub(super) cursor: Option<usize>,
    /// Whether all replicas are on one broker that the title names.
    pub(super) is_of_one_broker: bool,
}

/// Draws the tables of a sample.
#[derive(Clone, Copy)]
pub(super) struct Tables<'a> {
    pub(super) sample: Sample<'a>,
    pub(super) theme: &'a Theme,
}

pub(super) fn trend_cell<'a>(points: Points, peak: u64, style: Style) -> Cell<'a> {
    Cell::drawn(move |width| vec![Span::styled(trend(&points, peak, width), style)])
}

impl<'a> Tables<'a> {
    pub(super) fn brokers(self, table: &mut DataTable, cursor: Option<usize>, area: Rect, buf: &mut Buffer) {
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
        let brokers = &self.sample.summary.brokers;
        let row = |index: usize| Row::new(brokers.get(index).map_or_default(|broker| self.broker(broker)));
        let rows = Rows { columns: &columns, len: brokers.len(), cursor, row };
        table.render(&rows, self.theme, area, buf);
    }

    fn broker(self, broker: &BrokerSummary) -> Vec<Cell<'a>> {
        let Self { sample, theme } = self;
        let (style, bar) = match broker.state {
            BrokerState::Up if sample.is_current() => (theme.text, theme.good),
            BrokerState::Up => (theme.text, theme.text),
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
        let points = sample.state.view.replicas.history().broker_points(broker.id);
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

    pub(super) fn replicas(self, table: &mut DataTable, list: ReplicaList<'_>, area: Rect, buf: &mut Buffer) {
        let view = &self.sample.state.view.replicas;
        let sort = list.cursor.map(|_| view.sort);
        // `None` is the trend, which cannot be sorted by.
        let mut kinds: Vec<Option<ReplicaColumn>> = ReplicaColumn::ALL.map(Some).into();
        kinds.insert(6, None);
        if list.is_of_one_broker && sort != Some(ReplicaColumn::Replica) {
            kinds.retain(|kind| *kind != Some(ReplicaColumn::Replica));
        }
        let column = |kind: &Option<ReplicaColumn>| match *kind {
            None => Column::flexible("TREND", 8, 32).optional(6),
            Some(kind) if Some(kind) == sort => column(kind).sorted(Some(sort_order(kind.descends(), view.direction))),
            Some(kind) => column(kind).optional(self.drop_order(kind)),
        };
        let columns: Vec<Column> = kinds.iter().map(column).collect();
        let row = |place: usize| {
            let index = list.indexes.get(place);
            let cells = kinds.iter().filter_map(|kind| self.cell(*index?, *kind));
            Row::new(cells.collect())
        };
        let rows = Rows { columns: &columns, len: list.indexes.len(), cursor: list.cursor, row };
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
        let history = sample.state.view.replicas.history();
        let row = sample.facts.rows.get(index)?;
        let track = history.track(index)?;
        let lag = TotalLag::of(track.lag);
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
