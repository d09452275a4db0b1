//! Draws pane 4: the volumes of the log dirs, what fills them, and when they will be full.
//!
//! ```text
//! ┌ 4 Volumes ─────────────────────────────────────────────── data1 is full in 3 h ┐
//! │   LOG DIR  STATE   USAGE                             USED      FREE    FULL IN │
//! │ › data1    online  ███████████████████████████▓▓▒░    97%  54.0 GiB        3 h │
//! │   data2    online  █████████████████░░░░░░░░░░░░░░    56%   800 GiB    21 days │
//! ├ data1  /var/lib/kafka/data1 ──────────────────────────────────── xfs, 1.75 TiB ┤
//! │ █ topics 1.55 TiB   ▓ stale Kafka files 91.0 GiB   ▒ other files 64.0 GiB      │
//! │ LARGEST  ON DISK  SHARE           LAST 24 H   USED  measured                   │
//! │ clicks   930 GiB  ▇▇▇▇▇▇▇▇▇  58%   +336 GiB   100%│          ▄▄▄▀▀▀•••         │
//! │ orders   410 GiB  ▇▇▇▇       25%  +72.0 GiB    80%│▄▄▄▄▀▀▀▀▀▀                  │
//! └────────────────────────────────────────────────────────────────────────────────┘
//! ```
//!
//! The top level has the table of log dirs, and the volume of the selected one. Enter drills down by kind, topic,
//! partition and segment. Esc goes back up.

pub(crate) mod parts;
pub(crate) mod summary;

use crossterm::event::{KeyCode, KeyEvent};
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::text::{Line, Span};
use ratatui::widgets::{Paragraph, Widget as _};

use self::parts::pane_frame;
use crate::dashboard::action::{Action, FormKind, Operation};
use crate::dashboard::kit::view::canvas::cut_end;
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, KeyHint, PaneFrame, Prose, TableRow, Theme, cells, rows_of, size_bar, split_frames,
};
use crate::dashboard::kit::{Sort, SortDirection};
use crate::dashboard::panes::segments::view::partition;
use crate::dashboard::panes::volumes;
use crate::dashboard::panes::volumes::state::VolumesView;
use crate::dashboard::panes::volumes::state::items::{UsageItem, UsageKey, VolumeColumn};
use crate::dashboard::panes::volumes::state::usage::VolumeSums;
use crate::dashboard::screen::keymap::{self, Binding, NEXT_COLUMN, PREVIOUS_COLUMN, REVERSE_ORDER, act, binding};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::log::{Finding, Severity, UsageKind};
use crate::plan::balance::is_uneven;
use crate::plan::volumes::{SOON_SECONDS, VolumeRow};
use crate::present::text;
use crate::present::volumes::{UNKNOWN, VolumesFacts, bytes_or_unknown, rough_duration};

/// The age in ms from which the age of the counts is shown.
const OLD_COUNT_MS: i64 = 60_000;
/// The detail area of the drill-down has at least this many lines, so that the table does not jump as the cursor moves.
const MIN_DETAIL_HEIGHT: u16 = 3;
const HEADER_AND_BORDERS: u16 = 3;

static KEYS: [Binding; 12] = [
    binding(&[KeyCode::Enter], "Enter", "Drill down to topics, partitions and files", act(Action::Enter)),
    binding(&[KeyCode::Char('f')], "f", "Free disk space", act(Action::OpenFreeSpace { target: None, dir: None })),
    binding(
        &[KeyCode::Char(' ')],
        "Space",
        "Mark or unmark the row; F deletes marked rows first",
        act(Action::ToggleMark),
    ),
    binding(&[KeyCode::Char('v')], "v", "Show the log dirs of the whole cluster", act(Action::ToggleClusterVolumes)),
    NEXT_COLUMN,
    PREVIOUS_COLUMN,
    REVERSE_ORDER,
    binding(&[KeyCode::Char('/')], "/", "Filter by a regular expression (! inverts it)", act(Action::OpenFilter)),
    binding(&[KeyCode::Esc], "Esc", "Clear the filter, or go up one level", act(Action::Back)),
    binding(
        &[KeyCode::Char('d'), KeyCode::Char('i')],
        "d",
        "Show all findings and figures of the log dir",
        act(Action::Letter('d')),
    ),
    binding(
        &[KeyCode::Char('b')],
        "b",
        "Even out the log dirs with the fewest moves",
        act(Action::Do(Operation::Balance)),
    ),
    binding(
        &[KeyCode::Char('e')],
        "e",
        "Evacuate the log dir: copy it off its failing disk",
        act(Action::OpenForm(FormKind::Evacuate)),
    ),
];

#[derive(Debug, Default)]
pub(crate) struct VolumesPane {
    dirs: DataTable,
    items: DataTable,
}

impl Pane for VolumesPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let view = &state.view.volumes;
        let facts = state.world_on_screen().volumes.as_deref();
        let Some(facts) = facts.filter(|facts| !facts.report.rows.is_empty()) else {
            let inner = pane_frame(state, theme).render(theme, area, buf);
            parts::empty_text(state, theme).render(inner, buf);
            return;
        };
        if view.open_dir.is_some() {
            render_contents(&mut self.items, state, theme, area, buf);
        } else {
            LogDirsPage { state, facts, theme }.render(&mut self.dirs, area, buf);
        }
    }

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action> {
        let page = match state.view.volumes.open_dir {
            Some(_) => self.items.page_rows(),
            None => self.dirs.page_rows(),
        };
        keymap::action_for_key(&KEYS, key, page).or_else(|| keymap::action_for_key(&keymap::MOVE_KEYS, key, page))
    }

    fn bindings(&self, _: &State) -> Vec<&'static Binding> {
        KEYS.iter().chain(&keymap::MOVE_KEYS).collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let mut hints = vec![KeyHint::new("Enter", "Open"), KeyHint::new("F", "Free space")];
        if state.view.volumes.open_dir.is_none()
            && state.world_on_screen().volumes.iter().any(|facts| is_uneven(&facts.report))
        {
            hints.push(KeyHint::new("b", "Balance"));
        }
        hints.extend(match state.view.volumes.open_dir {
            Some(_) => [KeyHint::new("Space", "Mark"), KeyHint::new("Esc", "Back")],
            None => [KeyHint::new("d", "Details"), KeyHint::new("v", "Cluster")],
        });
        hints.extend([KeyHint::new("x", "Actions"), KeyHint::new(">", "Sort")]);
        hints
    }
}

struct LogDirsPage<'a> {
    state: &'a State,
    facts: &'a VolumesFacts,
    theme: &'a Theme,
}

impl<'a> LogDirsPage<'a> {
    fn render(&self, table: &mut DataTable, area: Rect, buf: &mut Buffer) {
        let view = &self.state.view.volumes;
        let theme = self.theme;
        let mut top_frame = pane_frame(self.state, theme).headline(parts::headline(self.state, theme));
        if view.filter.is_active() {
            top_frame = top_frame.breadcrumb(&format!("/{}", view.filter.text()));
        }
        let Some(selected) = view.current_dir_index(&self.facts.report) else {
            let inner = top_frame.render(theme, area, buf);
            let text = "No log dir matches the filter. Press Esc to clear it.";
            Prose::default().text(text, theme.text).render(inner, buf);
            return;
        };
        let row_count = cells(view.dir_order.len()).min((area.height / 4).max(2));
        let [upper, lower] = split_frames(area, row_count + HEADER_AND_BORDERS);
        let inner = top_frame.render(theme, upper, buf);
        self.render_volume(selected, lower, buf);
        let columns = self.columns();
        let cursor = view.dir_cursor(&self.facts.report);
        let rows =
            rows_of(&columns, &view.dir_order, cursor, |&index| self.dir_cells(index).map_or_default(TableRow::new));
        table.render(&rows, theme, inner, buf);
    }

    fn columns(&self) -> Vec<Column> {
        let sort = self.state.view.volumes.sorts.log_dirs;
        let number = |title, column, drop_order| number_column(sort, title, column, drop_order);
        // By name, the log dirs are in the order of the configuration, which needs no arrow unless it is reversed.
        let by_name = if sort.direction == SortDirection::Reversed { sort.arrow(VolumeColumn::Name) } else { None };
        vec![
            Column::name("LOG DIR").sorted_by_pane(by_name),
            Column::text("STATE").sorted_by_pane(sort.arrow(VolumeColumn::State)),
            Column::flexible("USAGE", 24, 120),
            number("SIZE", VolumeColumn::Size, 3),
            number("    FREE", VolumeColumn::FreeBytes, 0),
            number("USED", VolumeColumn::UsedPercent, 0),
            number("KAFKA", VolumeColumn::Kafka, 2),
            number("OTHER", VolumeColumn::OtherFiles, 4),
            number("IMBALANCE", VolumeColumn::Imbalance, 5),
            number("   FULL IN", VolumeColumn::TimeUntilFull, 1),
        ]
    }

    fn dir_cells(&self, index: usize) -> Option<Vec<Cell<'a>>> {
        let world = self.state.world_on_screen();
        let view = &self.state.view.volumes;
        let theme = self.theme;
        let row = self.facts.report.rows.get(index)?;
        let volume = view.volume_of(index)?;
        let plain = |text: String| Cell::text(text, theme.text);
        let (urgency, condition) = volumes::text::dir_condition(row);
        let is_unreadable = view.dir_notes.get(index)?.has_unreadable_parts;
        // `is_whole` is false while the files are still being counted.
        let at_least = if row.facts.usage.is_whole { "" } else { "+" };
        let kafka = if is_unreadable { UNKNOWN.to_owned() } else { format!("{}{at_least}", text::bytes(row.kafka())) };
        let imbalance = row.imbalance.map(|percent| format!("{percent:+}%"));
        let [usage, size, free, used, other, full_in] = self.volume_cells(row, volume);
        Some(vec![
            plain(world.logs.dir_label(&row.facts.dir)),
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

    /// Returns the cells that describe the file system. They appear once, in the row of its first log dir. A filter may
    /// hide that row, so it repeats them.
    fn volume_cells(&self, row: &VolumeRow, volume: &'a VolumeSums) -> [Cell<'a>; 6] {
        let world = self.state.world_on_screen();
        let theme = self.theme;
        let plain = |text: String| Cell::text(text, theme.text);
        if !self.state.view.volumes.filter.is_active()
            && let Some(first) = &row.shares_with
        {
            let text = format!("same volume as {}", world.logs.dir_label(first));
            let mut cells = [(); 6].map(|()| plain(String::new()));
            cells[0] = Cell::by_width(move |width| vec![Span::raw(cut_end(&text, width))]);
            return cells;
        }
        let used = row.facts.space.map(|space| space.used_percent());
        let full_in =
            match volumes::text::active_forecast(self.state, row).and_then(|forecast| forecast.outlook.full_in()) {
                _ if row.is_exhausted() => Cell::text("now", theme.danger),
                Some(..60) => Cell::text("< 1 min", theme.danger),
                Some(seconds @ ..=SOON_SECONDS) => Cell::text(rough_duration(seconds), theme.warn),
                Some(seconds) => plain(rough_duration(seconds)),
                None => plain("-".to_owned()),
            };
        [
            Cell::by_width(move |width| parts::usage_bar(volume, width, theme)),
            plain(bytes_or_unknown(row.facts.space.map(|space| space.total))),
            plain(bytes_or_unknown(row.facts.space.map(|space| space.free))),
            match used {
                Some(used) => Cell::text(format!("{used}%"), parts::usage_style(used, theme)),
                None => plain("-".to_owned()),
            },
            plain(bytes_or_unknown(row.foreign)),
            full_in,
        ]
    }

    /// Draws the volume of the log dir at `index`: its legend, its problems, its largest topics and its history.
    fn render_volume(&self, index: usize, area: Rect, buf: &mut Buffer) {
        let view = &self.state.view.volumes;
        let theme = self.theme;
        let report = &self.facts.report;
        let (Some(row), Some(volume)) = (report.rows.get(index), view.volume_of(index)) else {
            return;
        };
        let label = volumes::text::volume_label(self.state.world_on_screen(), row);
        let mount = row.facts.mount_point.as_ref();
        let mounted_on = mount.map_or_default(|path| format!(" on {}", path.display()));
        let inner = PaneFrame::titled(format!("{label}{mounted_on}"))
            .headline(self.volume_headline(row))
            .border(theme.key)
            .render(theme, area, buf);
        let shows_sizes = true;
        let mut lines = parts::usage_legend(volume, shows_sizes, inner.width, theme);
        let available = usize::from(inner.height).saturating_sub(lines.len());
        // The table says that a volume is full, and the details have the routine notes.
        let full = row.full_finding();
        let findings = view.dir_notes.get(index).into_iter().flat_map(|notes| &notes.findings);
        let findings: Vec<Finding> = findings
            .filter(|finding| finding.severity > Severity::Routine && Some(*finding) != full.as_ref())
            .cloned()
            .collect();
        lines.extend(self.finding_lines(row, &findings, inner.width, available));
        let spare = usize::from(inner.height).saturating_sub(lines.len());
        let rows = [Constraint::Length(cells(lines.len())), Constraint::Fill(1)];
        let gap = u16::from(spare >= usize::from(parts::MIN_CHART_HEIGHT) + 2);
        let [top, middle] = Layout::vertical(rows).spacing(gap).areas(inner);
        Paragraph::new(lines).render(top, buf);
        let forecast = parts::volume_forecast(self.state, self.facts, volume);
        parts::render_topics_and_history(volume, forecast, theme, middle, buf);
    }

    /// Returns the file system, and how current the counts are.
    fn volume_headline(&self, row: &VolumeRow) -> Span<'static> {
        let view = &self.state.view.volumes;
        let facts = self.facts;
        if !facts.report.is_whole() {
            let done = text::count(facts.dirs_done);
            let total = text::count(facts.dirs_total);
            return Span::styled(format!("counting, {done} of {total} dirs"), self.theme.busy);
        }
        let is_old = self.state.now.0 - facts.at.0 >= OLD_COUNT_MS;
        // Samples of the file sizes keep the counts current, so they have no age. A walk counts all files again.
        let age = if view.is_sampled {
            None
        } else if view.is_walking {
            Some("counting again".to_owned())
        } else {
            is_old.then(|| format!("counted {}", text::age(facts.at, self.state.now)))
        };
        let size = row.facts.space.map(|space| match space.reserved() {
            0 => text::bytes(space.total),
            reserved => format!("{} ({} reserved)", text::bytes(space.total), text::bytes(reserved)),
        });
        let phrases = row.facts.fs_type.clone().into_iter().chain(size).chain(age);
        Span::raw(phrases.collect::<Vec<_>>().join(", "))
    }

    /// Returns the findings that fit whole into `available` lines, worst first, and a line that counts the others.
    fn finding_lines(&self, row: &VolumeRow, findings: &[Finding], width: u16, available: usize) -> Vec<Line<'static>> {
        let theme = self.theme;
        let mut lines = Vec::new();
        let mut listed = 0;
        for finding in findings {
            let style = theme.severity(finding.severity);
            let mut prose = Prose::default();
            prose.text(volumes::text::finding_text(finding), style);
            if let Some(remedy) = volumes::text::remedy_text(row, finding) {
                prose.text(remedy, theme.key);
            }
            let finding_lines = prose.lines(width);
            let count_line = usize::from(listed + 1 < findings.len());
            if lines.len() + finding_lines.len() + count_line > available {
                break;
            }
            lines.extend(finding_lines);
            listed += 1;
        }
        if let Some(next) = findings.get(listed) {
            let style = theme.severity(next.severity);
            let count = text::plural((findings.len() - listed) as u64, "more finding", "more findings");
            lines.push(Line::from(vec![
                Span::styled("Press ", style),
                Span::styled("d", theme.key.patch(theme.title)),
                Span::styled(format!(" to read {count}."), style),
            ]));
        }
        lines
    }
}

/// Draws the drill-down: what fills a log dir, a kind, a topic or a partition.
fn render_contents(table: &mut DataTable, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    let view = &state.view.volumes;
    let dir = view.open_dir.iter().map(|dir| state.world_on_screen().logs.dir_label(dir));
    let filter = view.filter.is_active().then(|| format!("/{}", view.filter.text()));
    let names = dir.chain(view.drill_path.iter().map(UsageKey::name)).chain(filter);
    let top_frame = names.fold(pane_frame(state, theme), |frame, name| frame.breadcrumb(&name));
    let total = format!("{} on disk", text::bytes(view.total_allocated));
    let top_frame = top_frame.headline(match view.mark_count_and_bytes() {
        (0, _) => Span::raw(total),
        (marks, bytes) => Span::styled(format!("{marks} marked, {}", text::bytes(bytes)), theme.marked),
    });
    let Some(item) = view.selected_item() else {
        let inner = top_frame.render(theme, area, buf);
        Prose::default().text(no_items_text(view), theme.text).render(inner, buf);
        return;
    };
    let detail = item_detail(item, theme);
    let height = detail.height(PaneFrame::inner_width(area.width)).max(MIN_DETAIL_HEIGHT);
    let [upper, lower] = split_frames(area, area.height.saturating_sub(height.saturating_add(1)));
    let inner = top_frame.render(theme, upper, buf);
    let below = PaneFrame::titled(item.name()).border(theme.key);
    detail.render(below.render(theme, lower, buf), buf);
    let columns = item_columns(view);
    let rows = rows_of(&columns, view.items(), view.item_cursor(), |item| {
        TableRow::new(item_cells(item, state, theme)).marked(view.is_marked(item))
    });
    table.render(&rows, theme, inner, buf);
    if let (Some(dir), UsageKey::PartitionDir(name)) = (&view.open_dir, &item.key) {
        let used = cells(view.items().len() + 1);
        let [_, unused] = Layout::vertical([Constraint::Length(used), Constraint::Fill(1)]).areas(inner);
        partition::render_preview(state, &(dir.clone(), name.clone()), theme, unused, buf);
    }
}

/// Returns a column of numbers. The one that decides the order is never dropped.
fn number_column(sort: Sort<VolumeColumn>, title: &str, column: VolumeColumn, drop_order: u8) -> Column {
    let drop_order = if sort.column == column { 0 } else { drop_order };
    Column::number(title).sorted_by_pane(sort.arrow(column)).optional(drop_order)
}

fn item_columns(view: &VolumesView) -> Vec<Column> {
    let sort = view.sorts.items;
    let number = |title, column, drop_order| number_column(sort, title, column, drop_order);
    vec![
        Column::name("NAME").sorted_by_pane(sort.arrow(VolumeColumn::Name)),
        number("ON DISK", VolumeColumn::Allocated, 0),
        Column::flexible("SHARE", 8, 90),
        Column::number(""),
        number("SIZE", VolumeColumn::LogBytes, 0),
        Column::number("LAST 24 H").optional(1),
        number("FILES", VolumeColumn::Files, 2),
        number("LAST WRITE", VolumeColumn::LastWrite, 3),
    ]
}

fn item_cells<'a>(item: &UsageItem, state: &State, theme: &'a Theme) -> Vec<Cell<'a>> {
    let view = &state.view.volumes;
    let plain = |text: String| Cell::text(text, theme.text);
    let or_dash = |text: Option<String>| text.map_or_else(|| Cell::text("-", theme.dim), plain);
    // The bar has the color that its kind has in the bar of the volume.
    let style = match view.drill_path.first().unwrap_or(&item.key) {
        UsageKey::Kind(kind) if kind.is_leftover() => theme.warn,
        UsageKey::Kind(UsageKind::Foreign) => theme.busy,
        _ => theme.bar,
    };
    let bytes = item.usage.allocated;
    let total = view.total_allocated;
    vec![
        Cell::text(item.name(), if item.note.is_some() { theme.warn } else { theme.text }),
        plain(text::bytes(bytes)),
        Cell::by_width(move |width| size_bar(bytes, total, width, style, theme)),
        parts::share_cell(bytes, total, theme),
        or_dash((item.segments > 0).then(|| text::bytes(item.log_bytes))),
        parts::growth_cell(item.written_last_day, theme),
        or_dash(file_count(item).map(text::count)),
        or_dash(item.written_at.map(|at| text::age(at, state.now))),
    ]
}

/// Returns the number of files, if it is known. Those outside the log dir are counted only when they are opened.
fn file_count(item: &UsageItem) -> Option<u64> {
    Some(item.usage.files).filter(|files| *files > 0 && item.key != UsageKey::Kind(UsageKind::Foreign))
}

/// Explains the sizes of the selected item, and what it is.
fn item_detail(item: &UsageItem, theme: &Theme) -> Prose {
    let mut prose = Prose::default();
    let label = |text: &'static str| Span::styled(text, theme.heading());
    let size = text::bytes(item.usage.allocated);
    let files = text::plural(item.usage.files, "file", "files");
    if item.segments > 0 {
        let on_disk = format!("{size} allocated by {files}, with indexes and in whole blocks");
        prose.labelled(label("ON DISK"), Span::raw(on_disk));
        let size = text::bytes(item.log_bytes);
        let size = format!("{size} in .log files, as the other panes show it");
        prose.labelled(label("SIZE"), Span::raw(size));
        if item.preallocated > 0 {
            let size = text::bytes(item.preallocated);
            prose.text(format!("The file system has preallocated {size} for segments to grow into."), theme.text);
        }
    } else if file_count(item).is_some() {
        prose.labelled(label("ON DISK"), Span::raw(format!("{size} allocated by {files}")));
    }
    let style = if item.note.is_some() { theme.warn } else { theme.text };
    match &item.key {
        UsageKey::ForeignEntry(path) if path.starts_with('/') => prose.text(path.clone(), style),
        _ => prose.text(volumes::text::item_note(item), style),
    };
    prose
}

fn no_items_text(view: &VolumesView) -> String {
    if view.filter.is_active() {
        return "Nothing matches the filter. Press Esc to clear it.".to_owned();
    }
    match (view.drill_path.last(), view.partition_files.as_ref().map(|listing| &listing.files)) {
        (Some(UsageKey::PartitionDir(_)), None) => "Listing the files.".to_owned(),
        (Some(UsageKey::PartitionDir(_)), Some(Err(cause))) => format!("Cannot list the files: {cause}"),
        _ => "There are no files here. Press Esc to go back.".to_owned(),
    }
}
