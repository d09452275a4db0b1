//! The top level of the Volumes pane: the table of log dirs, and the volume of the selected one.

use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Paragraph, Widget as _};

use super::parts;
use super::parts::{frame, order, split};
use crate::dashboard::kit::Direction;
use crate::dashboard::kit::view::canvas::cut;
use crate::dashboard::kit::view::{Cell, Column, DataTable, PaneFrame, Prose, Row, Rows, Theme, cells};
use crate::dashboard::panes::volumes;
use crate::dashboard::panes::volumes::state::model::Volume;
use crate::dashboard::panes::volumes::state::sort::VolumeColumn;
use crate::dashboard::state::State;
use crate::log::{Finding, Severity};
use crate::plan::volumes::{SOON_SECONDS, VolumeRow};
use crate::present::pressure::rough_duration;
use crate::present::text;
use crate::present::volumes::{UNKNOWN, VolumesFacts, known};

/// The age in ms from which the age of the counts is shown.
const OLD_COUNT_MS: i64 = 60_000;

/// The inputs of the top level.
pub(super) struct Page<'a> {
    pub(super) state: &'a State,
    pub(super) facts: &'a VolumesFacts,
    pub(super) theme: &'a Theme,
}

impl<'a> Page<'a> {
    pub(super) fn render(&self, table: &mut DataTable, area: Rect, buf: &mut Buffer) {
        let view = &self.state.view.volumes;
        let theme = self.theme;
        let mut top = frame(self.state, theme).headline(parts::headline(self.state, theme));
        if view.filter.is_active() {
            top = top.inside(&format!("/{}", view.filter.text()));
        }
        let Some(selected) = view.dir_index(&self.facts.report) else {
            let inner = top.render(theme, area, buf);
            let text = "No log dir matches the filter. Press Esc to clear it.";
            Prose::default().text(text, theme.text).render(inner, buf);
            return;
        };
        let rows = cells(view.dirs().len()).min((area.height / 4).max(2));
        let [upper, lower] = split(area, rows + 3);
        let inner = top.render(theme, upper, buf);
        self.volume(selected, lower, buf);
        let rows = Rows {
            columns: &self.columns(),
            len: view.dirs().len(),
            cursor: view.dir_cursor(&self.facts.report),
            row: |at: usize| {
                let cells = view.dirs().get(at).and_then(|&index| self.cells(index));
                Row::new(cells.unwrap_or_default())
            },
        };
        table.render(&rows, theme, inner, buf);
    }

    fn columns(&self) -> Vec<Column> {
        let sort = self.state.view.volumes.of_dirs;
        // The column that decides the order is never dropped.
        let number = |title: &str, column, drop_order| {
            let drop_order = if sort.column == column { 0 } else { drop_order };
            Column::number(title).sorted(order(sort, column)).optional(drop_order)
        };
        let by_name = if sort.direction == Direction::Turned { order(sort, VolumeColumn::Name) } else { None };
        vec![
            Column::name("LOG DIR").sorted(by_name),
            Column::text("STATE").sorted(order(sort, VolumeColumn::State)),
            Column::flexible("USAGE", 24, 120),
            number("SIZE", VolumeColumn::Size, 3),
            number("    FREE", VolumeColumn::Free, 0),
            number("USED", VolumeColumn::Used, 0),
            number("KAFKA", VolumeColumn::Kafka, 2),
            number("OTHER", VolumeColumn::Foreign, 4),
            number("IMBALANCE", VolumeColumn::Imbalance, 5),
            number("   FULL IN", VolumeColumn::FullIn, 1),
        ]
    }

    fn cells(&self, index: usize) -> Option<Vec<Cell<'a>>> {
        let world = self.state.shown();
        let view = &self.state.view.volumes;
        let theme = self.theme;
        let row = self.facts.report.rows.get(index)?;
        let volume = view.volume_of(index)?;
        let plain = |text: String| Cell::text(text, theme.text);
        let (urgency, condition) = volumes::text::condition(row);
        let kafka = match view.notes_of(index)?.has_unreadable_parts {
            true => UNKNOWN.to_owned(),
            false if row.facts.usage.is_whole => text::bytes(row.kafka()),
            false => format!("{}+", text::bytes(row.kafka())),
        };
        let imbalance = row.imbalance.map(|percent| format!("{percent:+}%"));
        let [usage, size, free, used, other, full_in] = self.volume_cells(row, volume);
        Some(vec![
            plain(volumes::text::label(world, &row.facts.dir)),
            Cell::text(condition, theme.urgency(urgency)),
            usage,
            size,
            free,
            used,
            plain(kafka),
            other,
            plain(imbalance.unwrap_or_else(|| "-".to_owned())),
            full_in,
        ])
    }

    /// Returns the cells that describe the file system. They appear once, in the row of its first log dir.
    fn volume_cells(&self, row: &VolumeRow, volume: &'a Volume) -> [Cell<'a>; 6] {
        let world = self.state.shown();
        let theme = self.theme;
        let plain = |text: String| Cell::text(text, theme.text);
        if !self.state.view.volumes.filter.is_active()
            && let Some(first) = &row.shares_with
        {
            let text = format!("same volume as {}", volumes::text::label(world, first));
            let mut cells = [(); 6].map(|()| plain(String::new()));
            cells[0] = Cell::drawn(move |width| vec![Span::raw(cut(&text, width))]);
            return cells;
        }
        let used = row.facts.space.map(|space| space.used_percent());
        let full_in = match volumes::text::forecast(self.state, row).and_then(|forecast| forecast.outlook.full_in()) {
            _ if row.is_exhausted() => Cell::text("now", theme.danger),
            Some(..60) => Cell::text("< 1 min", theme.danger),
            Some(seconds @ ..=SOON_SECONDS) => Cell::text(rough_duration(seconds), theme.warn),
            Some(seconds) => plain(rough_duration(seconds)),
            None => plain("-".to_owned()),
        };
        [
            Cell::drawn(move |width| parts::bar(volume, width, theme)),
            plain(known(row.facts.space.map(|space| space.total))),
            plain(known(row.facts.space.map(|space| space.free))),
            match used {
                Some(used) => Cell::text(format!("{used}%"), parts::usage_style(used, theme)),
                None => plain("-".to_owned()),
            },
            plain(known(row.foreign)),
            full_in,
        ]
    }

    /// Draws the volume of the log dir at `index`: its legend, its problems, its largest topics and its history.
    fn volume(&self, index: usize, area: Rect, buf: &mut Buffer) {
        let view = &self.state.view.volumes;
        let theme = self.theme;
        let report = &self.facts.report;
        let (Some(row), Some(volume)) = (report.rows.get(index), view.volume_of(index)) else {
            return;
        };
        let label = volumes::text::volume_label(self.state.shown(), row);
        let mount = row.facts.mount_point.as_ref();
        let place = mount.map_or_else(String::new, |path| format!(" on {}", path.display()));
        let inner = PaneFrame::titled(format!("{label}{place}"))
            .headline(self.status(row))
            .border(theme.key)
            .render(theme, area, buf);
        let mut lines = parts::legend(volume, true, inner.width, theme);
        let available = usize::from(inner.height).saturating_sub(lines.len());
        // The table says that a volume is full, and the details have the routine notes.
        let full = row.full_finding();
        let findings = view.notes_of(index).into_iter().flat_map(|notes| &notes.findings);
        let findings: Vec<Finding> = findings
            .filter(|finding| finding.severity > Severity::Routine && Some(*finding) != full.as_ref())
            .cloned()
            .collect();
        lines.extend(self.findings(row, &findings, inner.width, available));
        let spare = usize::from(inner.height).saturating_sub(lines.len());
        let rows = [Constraint::Length(cells(lines.len())), Constraint::Fill(1)];
        let gap = u16::from(spare >= usize::from(parts::MIN_CHART_HEIGHT) + 2);
        let [top, middle] = Layout::vertical(rows).spacing(gap).areas(inner);
        Paragraph::new(lines).render(top, buf);
        let projection = parts::projection(self.state, self.facts, volume);
        parts::pictures(volume, projection, theme, middle, buf);
    }

    /// Returns the file system, and how current the counts are.
    fn status(&self, row: &VolumeRow) -> Span<'static> {
        let view = &self.state.view.volumes;
        let facts = self.facts;
        if !facts.report.is_whole() {
            let done = text::count(facts.dirs_done);
            let total = text::count(facts.dirs_total);
            return Span::styled(format!("counting, {done} of {total} dirs"), self.theme.busy);
        }
        let is_old = self.state.now.0 - facts.at.0 >= OLD_COUNT_MS;
        let age = if view.is_sampled {
            None
        } else if view.is_reading {
            Some("counting again".to_owned())
        } else {
            is_old.then(|| format!("counted {}", text::age(facts.at, self.state.now)))
        };
        let size = row.facts.space.map(|space| match space.reserved() {
            0 => text::bytes(space.total),
            reserved => format!("{} ({} reserved)", text::bytes(space.total), text::bytes(reserved)),
        });
        let facts = row.facts.fs_type.clone().into_iter().chain(size).chain(age);
        Span::raw(facts.collect::<Vec<_>>().join(", "))
    }

    /// Returns the findings that fit whole into `available` lines, worst first, and a line that counts the others.
    fn findings(&self, row: &VolumeRow, findings: &[Finding], width: u16, available: usize) -> Vec<Line<'static>> {
        let theme = self.theme;
        let mut lines = Vec::new();
        let mut shown = 0;
        for finding in findings {
            let style = theme.severity(finding.severity);
            let mut prose = Prose::default();
            prose.text(volumes::text::finding_text(finding), style);
            if let Some(remedy) = volumes::text::remedy(row, finding) {
                prose.text(remedy, theme.key);
            }
            let more = prose.lines(width);
            if lines.len() + more.len() + usize::from(shown + 1 < findings.len()) > available {
                break;
            }
            lines.extend(more);
            shown += 1;
        }
        if let Some(next) = findings.get(shown) {
            let style = theme.severity(next.severity);
            let count = text::plural((findings.len() - shown) as u64, "more finding", "more findings");
            lines.push(Line::from(vec![
                Span::styled("Press ", style),
                Span::styled("d", theme.key.patch(theme.title)),
                Span::styled(format!(" to read {count}."), style),
            ]));
        }
        lines
    }
}
