//! The table of partitions and findings.
//!
//! ```text
//!   PARTITION        DIR    STATE▲             SIZE         LOSS  FINDING
//! › payments-1       data1  Needs decision  256 KiB  205 records  CRC mismatch at offset 333
//!   ▸ 17 partitions         OK             2.10 MiB
//! ```

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;

use super::head::lines;
use super::{crash_cost, notes};
use crate::dashboard::kit::Direction;
use crate::dashboard::kit::view::{Cell, Column, DataTable, Row, Rows, SortOrder, Theme, gauge};
use crate::dashboard::panes;
use crate::dashboard::panes::recovery::state::column::LogColumn;
use crate::dashboard::panes::recovery::state::digest::{Digest, Entry};
use crate::dashboard::panes::recovery::state::progress::Meter;
use crate::dashboard::panes::recovery::state::{LogTable, progress};
use crate::dashboard::panes::recovery::text::explain;
use crate::dashboard::state::logs::row::LogRow;
use crate::dashboard::state::logs::status::Status;
use crate::dashboard::state::world::World;
use crate::log::Finding;
use crate::present::{recovery, text};

/// From this width on, the state, the loss and the finding have their own columns in a summary.
const WIDE_SUMMARY: u16 = 90;
/// From this width on, a finding is shown with its place.
const WIDE_FINDING: u16 = 110;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Field {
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

/// A list of rows to draw.
pub(super) struct Listing<'a> {
    pub(super) world: &'a World,
    pub(super) digest: &'a Digest,
    pub(super) entries: &'a [Entry],
    /// The cursor, the marks and the order; `None` in a summary.
    pub(super) view: Option<&'a LogTable>,
    pub(super) theme: &'a Theme,
}

impl<'a> Listing<'a> {
    /// Draws the rows. The header is left out if it would take the place of a row in a summary.
    pub(super) fn render(&self, table: &mut DataTable, area: Rect, buf: &mut Buffer) {
        let has_header = self.view.is_some() || area.height > lines(self.entries.len()).min(3);
        let fields = self.fields(area.width);
        let columns: Vec<Column> = fields.iter().map(|&field| self.column(field, has_header)).collect();
        let row = |index: usize| {
            let entry = self.entries.get(index).copied().unwrap_or(Entry::Healthy);
            let cells = fields.iter().map(|&field| self.cell(entry, field, area.width));
            let id = entry.row(&self.world.logs).map(|row| row.id);
            let is_marked = self.view.zip(id).is_some_and(|(view, id)| view.marks.contains(&id));
            Row::new(cells.collect()).marked(is_marked)
        };
        let rows = Rows {
            columns: &columns,
            len: self.entries.len(),
            cursor: self.view.and_then(LogTable::entry_cursor),
            row,
        };
        table.render(&rows, self.theme, area, buf);
    }

    fn fields(&self, width: u16) -> Vec<Field> {
        use Field::{CrashCost, Dir, Finding, Loss, Name, Progress, Rate, Result, Segments, Size, State, TimeLeft};
        let is_moving = !self.digest.in_progress.is_empty();
        match (self.view, is_moving) {
            (None, true) if width < WIDE_SUMMARY => vec![Name, Progress, Result],
            (None, false) if width < WIDE_SUMMARY => vec![Name, Size, Result],
            (None, true) => vec![Name, Dir, State, Progress, Rate, TimeLeft, Loss],
            (None, false) => vec![Name, Dir, State, Size, Loss, Finding],
            (Some(_), true) => vec![Name, Dir, State, Progress, Segments, Size, Rate, TimeLeft, Loss, Finding],
            (Some(_), false) if !self.world.is_live() => vec![Name, Dir, State, Segments, Size, Loss, Finding],
            (Some(view), false) => {
                let has_results =
                    !self.digest.notable.is_empty() || matches!(view.sort, LogColumn::Offsets | LogColumn::Finding);
                let results = if has_results { &[Loss, Finding][..] } else { &[] };
                [&[Name, Dir, State, Segments, Size, CrashCost], results].concat()
            }
        }
    }

    /// Checks whether a row says nothing without its finding.
    fn has_warning(&self) -> bool {
        let logs = &self.world.logs;
        self.entries.iter().any(|entry| {
            entry.finding(logs).is_some() || entry.row(logs).is_some_and(|row| row.status() == Status::Warning)
        })
    }

    fn column(&self, field: Field, has_header: bool) -> Column {
        let title = |title| if has_header { title } else { "" };
        let is_moving = !self.digest.in_progress.is_empty();
        let (column, drop_order, sorts_by) = match field {
            Field::Name => (Column::name(title("PARTITION")), 0, Some(LogColumn::Partition)),
            Field::Dir => (Column::name(title("DIR")), 6, Some(LogColumn::Dir)),
            Field::State => (Column::text(title("STATE")), 0, Some(LogColumn::State)),
            Field::Progress => (Column::flexible(title("PROGRESS"), 11, 45), 0, None),
            Field::Segments => (Column::number(title("SEGMENTS")), 7, Some(LogColumn::Segments)),
            Field::Size => (Column::number(title("SIZE")), 4, Some(LogColumn::Bytes)),
            Field::CrashCost => (Column::number(title(crash_cost::COLUMN)), 3, None),
            Field::Rate => (Column::number(title("      RATE")), 3, None),
            Field::TimeLeft => (Column::number(title("  LEFT")), 2, None),
            Field::Loss => (Column::number(title("LOSS")), 1, Some(LogColumn::Offsets)),
            Field::Finding => {
                let order = if is_moving {
                    8
                } else if self.has_warning() {
                    2
                } else {
                    5
                };
                (Column::text(title("FINDING")), order, Some(LogColumn::Finding))
            }
            Field::Result => (Column::text(title("RESULT")), 0, None),
        };
        match self.view.filter(|view| Some(view.sort) == sorts_by) {
            Some(view) => {
                let descends = view.sort.descends() == (view.direction == Direction::Natural);
                let order = if descends { SortOrder::Descending } else { SortOrder::Ascending };
                column.sorted(Some(order))
            }
            None => column.optional(drop_order),
        }
    }

    fn cell(&self, entry: Entry, field: Field, width: u16) -> Cell<'a> {
        let logs = &self.world.logs;
        let (text, style) = match (entry.row(logs), entry.finding(logs)) {
            (Some(row), _) if field == Field::Progress => return self.progress(row),
            (Some(row), _) => self.of_partition(row, field, width),
            (_, Some((dir, finding))) if field == Field::Name => (explain::subject(dir, finding), self.theme.text),
            (_, Some((_, finding))) => self.of_finding(finding, field),
            (None, None) => self.of_fold(entry, field),
        };
        Cell::text(text, style)
    }

    fn progress(&self, row: &LogRow) -> Cell<'a> {
        let theme = self.theme;
        let meter = progress::of_partition(self.world, row);
        let (done, total, style) = match (meter.and_then(|meter| meter.fraction()), row.status()) {
            (Some(fraction), _) => (fraction.done, fraction.total, theme.busy),
            (None, Status::Waiting | Status::InProgress) => (0, 0, theme.busy),
            (None, Status::NotScanned | Status::Skipped | Status::MetadataLog) => {
                return Cell::text("", theme.text);
            }
            (None, status) => (1, 1, notes::style(panes::recovery::text::status_urgency(status), theme)),
        };
        Cell::drawn(move |width| {
            let mut spans = gauge(done, total, width.saturating_sub(5), style, theme);
            let percent = text::percent(done, total).map(|percent| format!(" {percent:>3}%"));
            spans.extend(percent.map(|percent| Span::styled(percent, theme.text)));
            spans
        })
    }

    fn of_partition(&self, row: &LogRow, field: Field, width: u16) -> (String, Style) {
        let world = self.world;
        let theme = self.theme;
        let meter = || progress::of_partition(world, row);
        let by_status = notes::style(panes::recovery::text::status_urgency(row.status()), theme);
        let by_loss = notes::style(panes::recovery::text::loss_urgency(&world.logs, row), theme);
        let plain = |text: Option<String>| (text.unwrap_or_default(), theme.text);
        match field {
            Field::Name => plain(Some(row.dir_name.clone())),
            Field::Dir => plain(self.dir(row)),
            Field::State => (row.label().to_owned(), by_status),
            Field::Segments => plain(match meter().and_then(|meter| meter.items) {
                Some(items) => Some(format!("{}/{}", items.done, items.total)),
                None => row.segments.map(text::count),
            }),
            Field::Size => plain(row.bytes.map(text::bytes)),
            Field::CrashCost if row.is_metadata_log() => plain(None),
            Field::CrashCost => plain(row.boot_reads.map(text::bytes)),
            Field::Rate => plain(meter().and_then(|meter| meter.rate).map(text::rate)),
            Field::TimeLeft => plain(meter().and_then(|meter: Meter| meter.seconds_left).map(text::duration)),
            Field::Loss if row.status() == Status::Waiting => plain(None),
            Field::Loss if world.logs.is_refetched(row) => ("none: refetch".to_owned(), by_loss),
            Field::Loss if row.status() == Status::ToTrim && row.corrupt_records().is_some() => {
                let count = text::count(row.corrupt_records().unwrap_or(0));
                (format!("{count}+ records"), by_status)
            }
            Field::Loss => (panes::recovery::text::loss_label(world.logs.loss_of(row)).unwrap_or_default(), by_status),
            Field::Finding if width < WIDE_FINDING => plain(Some(panes::recovery::text::row_finding_kind(row))),
            Field::Finding => plain(Some(panes::recovery::text::row_finding_label(row))),
            Field::Result => (panes::recovery::text::progress::result(&world.logs, row, meter()), by_loss),
            Field::Progress => plain(None),
        }
    }

    /// Returns the log dir of a partition, with the number of the Kafka thread that is recovering it.
    fn dir(&self, row: &LogRow) -> Option<String> {
        let label = &self.world.logs.dir_of(row)?.label;
        let mut works = self.world.booting().into_iter().flat_map(|boot| &boot.report.works);
        Some(match works.find(|work| work.name == row.dir_name) {
            Some(work) => format!("{label} #{}", work.thread),
            None => label.clone(),
        })
    }

    fn of_finding(&self, finding: &Finding, field: Field) -> (String, Style) {
        let style = self.theme.severity(finding.severity);
        match field {
            Field::State => (recovery::severity_label(finding.severity).to_owned(), style),
            Field::Finding => (recovery::finding_label(finding), self.theme.text),
            Field::Result => (recovery::finding_label(finding), style),
            _ => (String::new(), style),
        }
    }

    fn of_fold(&self, fold: Entry, field: Field) -> (String, Style) {
        let is_healthy = fold == Entry::Healthy;
        let tally = if is_healthy { &self.digest.healthy } else { &self.digest.unread_minor };
        let glyph = self.view.map_or_default(LogTable::fold).glyph();
        let text = match field {
            Field::Name if is_healthy => {
                format!("{glyph} {}", text::plural(tally.partitions, "partition", "partitions"))
            }
            Field::Name => format!("{glyph} {} empty or internal", text::count(tally.partitions)),
            Field::State | Field::Result if is_healthy => return ("OK".to_owned(), self.theme.good),
            Field::State if tally.count(Status::Waiting) > 0 => "Waiting".to_owned(),
            Field::State => "Not scanned".to_owned(),
            Field::CrashCost => text::bytes(tally.startup_bytes),
            Field::Segments => text::count(tally.segments),
            Field::Size => text::bytes(tally.bytes),
            _ => String::new(),
        };
        (text, self.theme.text)
    }
}
