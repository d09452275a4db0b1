//! Draws the Recovery pane's table of partitions and findings, in the pane itself and in its summary on the overview.
//!
//! ```text
//!   PARTITION        DIR    STATE▲             SIZE         LOSS  FINDING
//! › payments-1       data1  Needs decision  256 KiB  205 records  CRC mismatch at offset 333
//!   ▸ 17 partitions         OK             2.10 MiB
//! ```
//!
//! A *fold* is one row that stands for many partitions. The `NameGrid` lists their names in the space below the table.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;

use super::{crash_cost, notes};
use crate::dashboard::kit::minor_partitions_label;
use crate::dashboard::kit::view::canvas::{self, put};
use crate::dashboard::kit::view::drawn::{ClickTarget, mark_clickable};
use crate::dashboard::kit::view::{Cell, Column, DataTable, TableRow, Theme, gauge, names, rows_of};
use crate::dashboard::panes::recovery::state::column::RecoveryColumn;
use crate::dashboard::panes::recovery::state::progress;
use crate::dashboard::panes::recovery::state::{HostDigest, RecoveryRow, RecoveryTable};
use crate::dashboard::panes::recovery::text::{
    explain, host, loss_label, loss_urgency, row_finding_label, short_row_finding_label, status_urgency,
};
use crate::dashboard::state::logs::row::{LogId, PartitionRow};
use crate::dashboard::state::logs::status::RowStatus;
use crate::dashboard::state::world::World;
use crate::log::Finding;
use crate::present::{recovery, text};

/// From this width on, the state, the loss and the finding have their own columns in a summary.
const WIDE_SUMMARY_WIDTH: u16 = 90;
/// From this width on, a finding is shown with its place.
const FINDING_PLACE_WIDTH: u16 = 110;

const USUAL_GRID_NAME_WIDTH: u16 = 24;
const MAX_GRID_NAME_WIDTH: u16 = 44;
/// The width that a cell of the grid needs for its status glyph and gaps, and for the partition's size.
const GRID_GAPS: u16 = 5;
const GRID_SIZE_WIDTH: u16 = 10;
const GRID_SIZES_MIN_WIDTH: u16 = 70;
/// The names that decide the width of a cell of the grid. Later ones are shortened to it.
const MEASURED_NAMES: usize = 200;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ListingColumn {
    Name,
    Dir,
    State,
    Progress,
    Segments,
    Size,
    /// What Kafka would recover if the running broker crashed now.
    CrashCost,
    Rate,
    TimeLeft,
    Loss,
    Finding,
    /// The state and the loss in one cell.
    Result,
}

pub(super) struct RecoveryListing<'a> {
    pub(super) world: &'a World,
    pub(super) digest: &'a HostDigest,
    pub(super) entries: &'a [RecoveryRow],
    /// The cursor, the marks and the order; `None` in a summary.
    pub(super) pane_table: Option<&'a RecoveryTable>,
    pub(super) theme: &'a Theme,
}

impl<'a> RecoveryListing<'a> {
    /// Draws the rows. A summary omits the header if that would hide one of its first three rows.
    pub(super) fn render(&self, table: &mut DataTable, area: Rect, buf: &mut Buffer) {
        let has_header = self.pane_table.is_some() || area.height > canvas::cells(self.entries.len()).min(3);
        let fields = self.choose_fields(area.width);
        let columns: Vec<Column> = fields.iter().map(|&field| self.column(field, has_header)).collect();
        let rows = rows_of(&columns, self.entries, self.pane_table.and_then(RecoveryTable::cursor_index), |&entry| {
            let cells = fields.iter().map(|&field| self.cell(entry, field, area.width));
            let id = entry.partition(&self.world.logs).map(|row| row.id);
            let is_marked = self.pane_table.zip(id).is_some_and(|(view, id)| view.marked_partitions.contains(&id));
            TableRow::new(cells.collect()).marked(is_marked)
        });
        table.render(&rows, self.theme, area, buf);
    }

    /// Chooses the columns. A summary has fewer than the pane, and a scan or a startup adds those for its progress.
    fn choose_fields(&self, width: u16) -> Vec<ListingColumn> {
        use ListingColumn::{
            CrashCost, Dir, Finding, Loss, Name, Progress, Rate, Result, Segments, Size, State, TimeLeft,
        };
        let has_progress = !self.digest.in_progress.is_empty();
        match (self.pane_table, has_progress) {
            (None, true) if width < WIDE_SUMMARY_WIDTH => vec![Name, Progress, Result],
            (None, false) if width < WIDE_SUMMARY_WIDTH => vec![Name, Size, Result],
            (None, true) => vec![Name, Dir, State, Progress, Rate, TimeLeft, Loss],
            (None, false) => vec![Name, Dir, State, Size, Loss, Finding],
            (Some(_), true) => vec![Name, Dir, State, Progress, Segments, Size, Rate, TimeLeft, Loss, Finding],
            // Only a broker that has started and is being sampled has a cost of a crash.
            (Some(_), false) if !self.world.is_broker_sampled() => {
                vec![Name, Dir, State, Segments, Size, Loss, Finding]
            }
            (Some(view), false) => {
                let has_results = !self.digest.notable_rows.is_empty()
                    || matches!(view.sort.column, RecoveryColumn::Loss | RecoveryColumn::Finding);
                let results = if has_results { &[Loss, Finding][..] } else { &[] };
                [&[Name, Dir, State, Segments, Size, CrashCost], results].concat()
            }
        }
    }

    /// Checks whether a row is a warning or a finding, which cannot be understood without the FINDING column.
    fn has_warning(&self) -> bool {
        let logs = &self.world.logs;
        self.entries.iter().any(|entry| {
            entry.finding(logs).is_some() || entry.partition(logs).is_some_and(|row| row.status() == RowStatus::Warning)
        })
    }

    fn column(&self, field: ListingColumn, has_header: bool) -> Column {
        let title = |title| if has_header { title } else { "" };
        let has_progress = !self.digest.in_progress.is_empty();
        // On a narrow screen the highest drop order goes first, and 0 never. The sorted column always stays.
        let (column, drop_order, sorts_by) = match field {
            ListingColumn::Name => (Column::name(title("PARTITION")), 0, Some(RecoveryColumn::Partition)),
            ListingColumn::Dir => (Column::name(title("DIR")), 6, Some(RecoveryColumn::Dir)),
            ListingColumn::State => (Column::text(title("STATE")), 0, Some(RecoveryColumn::State)),
            ListingColumn::Progress => (Column::flexible(title("PROGRESS"), 11, 45), 0, None),
            ListingColumn::Segments => (Column::number(title("SEGMENTS")), 7, Some(RecoveryColumn::Segments)),
            ListingColumn::Size => (Column::number(title("SIZE")), 4, Some(RecoveryColumn::Bytes)),
            ListingColumn::CrashCost => (Column::number(title(crash_cost::COLUMN_TITLE)), 3, None),
            // A column is as wide as its content, so padded titles keep these two steady while the values change.
            ListingColumn::Rate => (Column::number(title("      RATE")), 3, None),
            ListingColumn::TimeLeft => (Column::number(title("  LEFT")), 2, None),
            ListingColumn::Loss => (Column::number(title("LOSS")), 1, Some(RecoveryColumn::Loss)),
            ListingColumn::Finding if has_progress => {
                (Column::text(title("FINDING")), 8, Some(RecoveryColumn::Finding))
            }
            ListingColumn::Finding => {
                let order = if self.has_warning() { 2 } else { 5 };
                (Column::text(title("FINDING")), order, Some(RecoveryColumn::Finding))
            }
            ListingColumn::Result => (Column::text(title("RESULT")), 0, None),
        };
        match self.pane_table.zip(sorts_by).and_then(|(view, key)| view.sort.arrow(key)) {
            Some(order) => column.sorted_by_pane(Some(order)),
            None => column.optional(drop_order),
        }
    }

    fn cell(&self, entry: RecoveryRow, field: ListingColumn, width: u16) -> Cell<'a> {
        let logs = &self.world.logs;
        let (text, style) = match (entry.partition(logs), entry.finding(logs)) {
            (Some(row), _) if field == ListingColumn::Progress => return self.progress_cell(row),
            (Some(row), _) => self.partition_text(row, field, width),
            (_, Some((dir, finding))) if field == ListingColumn::Name => {
                (explain::finding_subject(dir, finding), self.theme.text)
            }
            (_, Some((_, finding))) => self.finding_text(finding, field),
            (None, None) => self.fold_text(entry, field),
        };
        Cell::text(text, style)
    }

    fn progress_cell(&self, row: &PartitionRow) -> Cell<'a> {
        let theme = self.theme;
        let meter = progress::partition_meter(self.world, row);
        let (done, total, style) = match (meter.and_then(|meter| meter.fraction()), row.status()) {
            (Some(fraction), _) => (fraction.done, fraction.total, theme.busy),
            (None, RowStatus::Waiting | RowStatus::InProgress) => (0, 0, theme.busy),
            (None, RowStatus::NotScanned | RowStatus::Skipped | RowStatus::MetadataLog) => {
                return Cell::text("", theme.text);
            }
            (None, status) => (1, 1, notes::urgency_style(status_urgency(status), theme)),
        };
        Cell::by_width(move |width| {
            let mut spans = gauge(done, total, width.saturating_sub(5), style, theme);
            let percent = text::percent(done, total).map(|percent| format!(" {percent:>3}%"));
            spans.extend(percent.map(|percent| Span::styled(percent, theme.text)));
            spans
        })
    }

    fn partition_text(&self, row: &PartitionRow, field: ListingColumn, width: u16) -> (String, Style) {
        let world = self.world;
        let theme = self.theme;
        let meter = || progress::partition_meter(world, row);
        let status_style = notes::urgency_style(status_urgency(row.status()), theme);
        let loss_style = notes::urgency_style(loss_urgency(&world.logs, row), theme);
        let plain = |text: Option<String>| (text.unwrap_or_default(), theme.text);
        match field {
            ListingColumn::Name => plain(Some(row.dir_name.clone())),
            ListingColumn::Dir => plain(self.dir_text(row)),
            ListingColumn::State => (row.status_label().to_owned(), status_style),
            ListingColumn::Segments => plain(match meter().and_then(|meter| meter.items) {
                Some(items) => Some(format!("{}/{}", items.done, items.total)),
                None => row.segments.map(text::count),
            }),
            ListingColumn::Size => plain(row.bytes.map(text::bytes)),
            ListingColumn::CrashCost if row.is_metadata_log() => plain(None),
            ListingColumn::CrashCost => plain(row.startup_read_bytes.map(text::bytes)),
            ListingColumn::Rate => plain(meter().and_then(|meter| meter.bytes_per_s).map(text::rate)),
            ListingColumn::TimeLeft => plain(meter().and_then(|meter| meter.seconds_left).map(text::duration)),
            ListingColumn::Loss if row.status() == RowStatus::Waiting => plain(None),
            ListingColumn::Loss if world.logs.is_refetched(row) => ("none: refetch".to_owned(), loss_style),
            // The count is that of the corrupt batch at the trimmed end. More records may follow it.
            ListingColumn::Loss if let (RowStatus::ToTrim, Some(count)) = (row.status(), row.corrupt_records()) => {
                (format!("{}+ records", text::count(count)), status_style)
            }
            ListingColumn::Loss => (loss_label(world.logs.loss_of(row)).unwrap_or_default(), status_style),
            ListingColumn::Finding if width < FINDING_PLACE_WIDTH => plain(Some(short_row_finding_label(row))),
            ListingColumn::Finding => plain(Some(row_finding_label(row))),
            ListingColumn::Result => (host::result_text(&world.logs, row, meter()), loss_style),
            ListingColumn::Progress => plain(None),
        }
    }

    /// Returns the log dir of a partition, with the number of the Kafka thread that is recovering it.
    fn dir_text(&self, row: &PartitionRow) -> Option<String> {
        let label = &self.world.logs.dir_of(row)?.label;
        let mut recovering = self.world.startup_in_progress().into_iter().flat_map(|startup| &startup.report.works);
        Some(match recovering.find(|work| work.name == row.dir_name) {
            Some(work) => format!("{label} #{}", work.thread),
            None => label.clone(),
        })
    }

    fn finding_text(&self, finding: &Finding, field: ListingColumn) -> (String, Style) {
        let style = self.theme.severity(finding.severity);
        match field {
            ListingColumn::State => (recovery::severity_label(finding.severity).to_owned(), style),
            ListingColumn::Finding => (recovery::finding_label(finding), self.theme.text),
            ListingColumn::Result => (recovery::finding_label(finding), style),
            _ => (String::new(), style),
        }
    }

    fn fold_text(&self, fold: RecoveryRow, field: ListingColumn) -> (String, Style) {
        let is_healthy = fold == RecoveryRow::HealthyFold;
        let tally = if is_healthy { &self.digest.healthy } else { &self.digest.unscanned_minor };
        let glyph = self.pane_table.map_or_default(|view| view.fold).glyph();
        let text = match field {
            ListingColumn::Name if is_healthy => {
                format!("{glyph} {}", text::plural(tally.partitions, "partition", "partitions"))
            }
            ListingColumn::Name => format!("{glyph} {} empty or internal", text::count(tally.partitions)),
            ListingColumn::State | ListingColumn::Result if is_healthy => return ("OK".to_owned(), self.theme.good),
            ListingColumn::State if tally.count(RowStatus::Waiting) > 0 => "Waiting".to_owned(),
            ListingColumn::State => "Not scanned".to_owned(),
            ListingColumn::CrashCost => text::bytes(tally.startup_bytes),
            ListingColumn::Segments => text::count(tally.segments),
            ListingColumn::Size => text::bytes(tally.bytes),
            _ => String::new(),
        };
        (text, self.theme.text)
    }
}

/// Returns the lines of a table with its header. An empty table has none.
pub(super) fn table_height(rows: usize) -> u16 {
    canvas::cells(rows).saturating_add(u16::from(rows > 0))
}

/// The partitions that have no row in the table, in columns.
pub(super) struct NameGrid<'a> {
    rows: Vec<&'a PartitionRow>,
    /// The empty and internal partitions, which share the last line.
    minor_count: usize,
    name_width: u16,
}

impl<'a> NameGrid<'a> {
    pub(super) fn new(world: &'a World, ids: &[LogId]) -> Self {
        let all = ids.iter().filter_map(|&id| world.logs.row(id));
        let (minor, rows): (Vec<_>, Vec<_>) = all.partition(|row| row.is_empty_or_internal());
        let mut widths: Vec<u16> =
            rows.iter().take(MEASURED_NAMES).map(|row| names::width_in_row(&row.dir_name)).collect();
        widths.sort_unstable();
        // A few long names, such as those of stale dirs, must not cost a column.
        let typical_width = widths.get(widths.len() * 2 / 3).copied().unwrap_or(0).max(USUAL_GRID_NAME_WIDTH);
        let name_width = widths.last().copied().unwrap_or(0).min(typical_width).min(MAX_GRID_NAME_WIDTH);
        Self { rows, minor_count: minor.len(), name_width }
    }

    fn cell_width(&self, width: u16) -> u16 {
        self.name_width + GRID_GAPS + if width >= GRID_SIZES_MIN_WIDTH { GRID_SIZE_WIDTH } else { 0 }
    }

    /// Returns how many columns fit. The last one needs no gap of 3 cells after it.
    fn columns(&self, width: u16) -> u16 {
        (width.saturating_add(3) / self.cell_width(width)).max(1)
    }

    pub(super) fn height(&self, width: u16) -> u16 {
        canvas::cells(self.rows.len()).div_ceil(self.columns(width)).saturating_add(u16::from(self.minor_count > 0))
    }

    /// Draws the names column by column. If they do not all fit, the last cell counts the rest.
    pub(super) fn render(&self, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let columns = self.columns(area.width);
        let cell_width = self.cell_width(area.width);
        let height = canvas::cells(self.rows.len()).div_ceil(columns).min(area.height);
        let capacity = usize::from(columns) * usize::from(height);
        let cells = (0..columns).flat_map(|x| (0..height).map(move |y| (x * cell_width, y)));
        for (index, ((x, y), row)) in cells.zip(&self.rows).enumerate() {
            if index + 1 == capacity && self.rows.len() > capacity {
                let more = format!("  and {} more", text::count((self.rows.len() + self.minor_count - index) as u64));
                put(buf, area, (x, y), &more, theme.text);
                return;
            }
            let (mark, style) = if row.status() == RowStatus::Ok { ("✓", theme.good) } else { ("·", theme.dim) };
            put(buf, area, (x, y), mark, style);
            let place = Rect::new(area.x + x, area.y + y, cell_width, 1).intersection(area);
            mark_clickable(place, ClickTarget::ListedRow(index, row.dir_name.clone()));
            put(buf, area, (x + 2, y), &names::fit_for_row(&row.dir_name, self.name_width, place), theme.text);
            if area.width >= GRID_SIZES_MIN_WIDTH {
                let size = format!("{:>8}", row.bytes.map_or_default(text::bytes));
                put(buf, area, (x + self.name_width + 4, y), &size, theme.text);
            }
        }
        if self.minor_count > 0 {
            put(buf, area, (2, height), &minor_partitions_label(self.minor_count as u64), theme.dim);
        }
    }
}
