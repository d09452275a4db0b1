//! Draws pane 2: the progress and the results of a scan, an apply or a startup.
//!
//! ```text
//! ┌ 2 Recovery ───────────────────────────────── 205 records at risk ┐
//! │ data1  ▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▇▅▅▅▃▃▃  11 partitions  1.41 MiB    │
//! │ 17 OK, 2 to trim, 1 needs a decision                             │
//! │   PARTITION        STATE▲              SIZE         LOSS         │
//! │ › payments-1       Needs decision   256 KiB  205 records         │
//! ├ payments-1 ─────────────────────────────────── R Choose a repair ┤
//! │ Kafka would delete 205 valid records (96.0 KiB) at startup.      │
//! └──────────────────────────────────────────────────────────────────┘
//! ```

mod crash_cost;
mod detail;
mod head;
pub(crate) mod notes;
pub(crate) mod summary;
mod table;

use crossterm::event::KeyCode::{self, Char, Enter, Esc};
use crossterm::event::KeyEvent;
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Margin, Rect, Spacing};
use ratatui::text::{Line, Span};

use self::detail::DetailView;
use self::head::{Head, Trend};
use self::notes::{TextBox, Viewport};
use self::table::{Grid, Listing};
use super::state::{RecoveryPage, RecoveryRow};
use super::text::{LabelledNote, explain, host};
use crate::check::verdict::Urgency;
use crate::dashboard::action::{Action, FormKind, PaneId};
use crate::dashboard::kit::view::{DataTable, KeyHint, PaneFrame, Theme, canvas};
use crate::dashboard::kit::{RowFold, minor_label};
use crate::dashboard::panes::segments::view::partition;
use crate::dashboard::screen::keymap::{
    self, Binding, FOLD, NEXT_COLUMN, PREVIOUS_COLUMN, REVERSE_ORDER, act, binding,
};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::PartitionRow;
use crate::dashboard::state::logs::status::RowStatus;
use crate::present::text;

/// From this width on, the Broker box stands beside the box of the selected row.
const WIDE: u16 = 116;
/// From this height on, the throughput gets a chart.
const TALL: u16 = 34;
/// The lines of that chart.
const CHART_HEIGHT: u16 = 8;
/// Below this height there is only the table.
const MIN_BOX_HEIGHT: u16 = 13;
/// The box has room for a loss and its four repair options.
const MIN_BOX_LINES: u16 = 5;
/// The header and the rows that the table keeps before the lines above it get any.
const MIN_TABLE_LINES: u16 = 4;

static TABLE_KEYS: [Binding; 10] = [
    binding(&[Enter], "Enter", "Show the findings and segments of the partition", act(Action::Enter)),
    binding(&[Char(' ')], "Space", "Mark or unmark the partition", act(Action::ToggleMark)),
    NEXT_COLUMN,
    PREVIOUS_COLUMN,
    REVERSE_ORDER,
    binding(&[Char('/')], "/", "Filter by a regular expression (! inverts it)", act(Action::OpenFilter)),
    binding(&[Esc], "Esc", "Clear the filter, or go back to the overview", act(Action::Back)),
    binding(&[Char('d'), Char('i')], "d", "Show the findings, segments and bytes of the row", act(Action::Choose('d'))),
    FOLD,
    binding(&[Char('b')], "b", "Show the broker, its startups and the last job", act(Action::Choose('b'))),
];

static DETAIL_KEYS: [Binding; 4] = [
    binding(&[Esc], "Esc", "Go back to the table", act(Action::Back)),
    binding(&[Enter], "Enter", "Show the records of the finding, or the batches of the segment", act(Action::Enter)),
    binding(&[Char('J')], "J", "Scroll the text down", act(Action::Choose('J'))),
    binding(&[Char('K')], "K", "Scroll the text up", act(Action::Choose('K'))),
];

static PAGE_KEYS: [Binding; 2] = [
    binding(&[Esc], "Esc", "Go back to the table", act(Action::Back)),
    binding(&[Char('b')], "b", "Show or close the broker's facts", act(Action::Choose('b'))),
];

#[derive(Debug, Default)]
pub(crate) struct RecoveryPane {
    table: DataTable,
    detail: DetailView,
    page: Viewport,
}

impl Pane for RecoveryPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let area = area.intersection(buf.area);
        if state.view.detail.is_some() {
            return self.detail.render(state, theme, area, buf);
        }
        if let Some(page) = state.view.table.page {
            return self.render_page(state, page, theme, area, buf);
        }
        let boxes = boxes(state, theme, area.width);
        let columns = [Constraint::Fill(4), Constraint::Fill(3)];
        let columns = Layout::horizontal(columns.into_iter().take(boxes.len())).spacing(Spacing::Overlap(1));
        let widths = columns.split(area);
        let wanted = boxes.iter().zip(widths.iter()).map(|(text_box, area)| text_box.height(area.width));
        let box_lines = box_lines(state, theme, area, wanted.max().unwrap_or(0));
        let (main, bottom) = if box_lines == 0 {
            (area, Rect::ZERO)
        } else {
            let heights = [Constraint::Fill(1), Constraint::Length(box_lines + 2)];
            let [main, bottom] = Layout::vertical(heights).spacing(Spacing::Overlap(1)).areas(area);
            (main, bottom)
        };
        let frame = PaneFrame::of_sizes(PaneId::Recovery, state).border(theme.key);
        let inner = frame.headline(head::headline(state, theme)).render(theme, main, buf);
        self.render_main(state, theme, inner, area.height >= TALL, buf);
        for (text, area) in boxes.into_iter().zip(columns.split(bottom).iter()) {
            text.render(theme, *area, buf);
        }
    }

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action> {
        let view = &state.view;
        let page = match (&view.detail, view.table.page) {
            (Some(_), _) => self.detail.list.page(),
            (None, Some(_)) => self.page.height,
            (None, None) => self.table.page(),
        };
        let mut tables = key_tables(state).into_iter();
        let action = tables.find_map(|table| keymap::find(table, key, page))?;
        // Only the pane knows how many lines a text has, so it stops the scrolling at the end.
        let scroll = view.table.scroll;
        let is_page = view.detail.is_none() && view.table.page.is_some();
        Some(match action {
            Action::Choose('J') if scroll >= self.detail.text.end => Action::Nothing,
            action @ (Action::MoveBy(_) | Action::Last) if is_page => self.page.limit(action, scroll),
            action => action,
        })
    }

    fn bindings(&self, state: &State) -> Vec<&'static Binding> {
        key_tables(state).into_iter().flatten().collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let hint = KeyHint::new;
        let table = &state.view.table;
        let recover = hint("R", if needs_decision(state) { "Repair" } else { "Recover" });
        let back = hint("Esc", "Back");
        if state.view.detail.is_some() {
            return vec![hint("Enter", "Records"), recover, hint("T", "Truncate"), back];
        }
        if table.page.is_some() {
            return vec![hint("↑↓", "Scroll"), back];
        }
        let mut hints = match (table.selected_entry, table.fold) {
            (Some(RecoveryRow::Healthy | RecoveryRow::Minor), RowFold::Closed) => vec![hint("Enter", "Unfold")],
            (Some(RecoveryRow::Healthy | RecoveryRow::Minor), RowFold::Open) => vec![hint("Enter", "Fold")],
            (Some(RecoveryRow::Partition(_)), _) => vec![hint("Enter", "Open"), hint("V", "Records")],
            (Some(RecoveryRow::Finding { .. }), _) => vec![hint("Enter", "Details")],
            (None, _) => Vec::new(),
        };
        hints.extend([recover, hint("x", "Actions"), hint("b", "Broker"), back]);
        hints
    }
}

impl RecoveryPane {
    fn render_page(&mut self, state: &State, page: RecoveryPage, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let (title, notes) = match page {
            RecoveryPage::Broker => {
                ("Broker".to_owned(), [host::startup_alerts(state), host::broker_facts(state)].concat())
            }
            RecoveryPage::Selected => selected(state).unwrap_or_default(),
        };
        let frame = PaneFrame::of_sizes(PaneId::Recovery, state).inside(&title).border(theme.key);
        let inner = frame.render(theme, area, buf);
        let mut lines = notes::prose(&notes, theme).lines(inner.width);
        if let (RecoveryPage::Broker, Some(cost)) = (page, crash_cost::text_box(state, theme)) {
            lines.extend([Line::default(), Line::styled(crash_cost::TITLE, theme.heading())]);
            lines.extend(cost.prose.lines(inner.width));
        }
        self.page = Viewport::render(lines, state.view.table.scroll, inner, buf);
        self.page.render_hint(("↑↓", KeyCode::PageDown), theme, area, buf);
    }

    /// Draws the content of the main frame: the head, the table, and the folded partitions in the space that is left.
    fn render_main(&mut self, state: &State, theme: &Theme, area: Rect, is_tall: bool, buf: &mut Buffer) {
        let world = state.shown();
        let view = &state.view.table;
        let has_chart = is_tall && head::has_trend(world);
        let trend = if has_chart { Trend::Separate } else { Trend::Inline };
        let budget = area.height.saturating_sub(MIN_TABLE_LINES.min(table_lines(state)));
        let head = Head::new(state, theme, area.width, budget, trend);
        let notice = notes::prose(notice(state).as_slice(), theme);
        let chart = if has_chart { CHART_HEIGHT } else { 0 };
        let used = head.height() + chart + notice.height(area.width);
        let free = area.height.saturating_sub(used);
        let wanted = table_lines(state);
        let gap = u16::from(used > 0 && (free > wanted || is_tall));
        let table = wanted.min(free.saturating_sub(gap));
        let [top, chart, bottom, notice_area, _, table, _, rest] = Layout::vertical([
            Constraint::Length(head.top_height()),
            Constraint::Length(chart),
            Constraint::Length(head.bottom_height()),
            Constraint::Length(notice.height(area.width)),
            Constraint::Length(gap),
            Constraint::Length(table),
            Constraint::Length(u16::from(free > wanted.saturating_add(gap))),
            Constraint::Fill(1),
        ])
        .areas(area);
        head.render(state, theme, [top, bottom], buf);
        head::render_chart(world, theme, chart, buf);
        notice.render(notice_area, buf);
        if !view.entries.is_empty() {
            let listing = Listing { world, digest: &view.digest, entries: &view.entries, view: Some(view), theme };
            listing.render(&mut self.table, table, buf);
        }
        let grid = folded(state);
        let names = rest.inner(Margin::new(2, 0));
        grid.render(theme, names, buf);
        let heights = [Constraint::Length(grid.height(names.width)), Constraint::Fill(1)];
        let [_, unused] = Layout::vertical(heights).areas(rest);
        if let Some((dir, row)) = state.selected_log().and_then(|row| Some((world.logs.dir_of(row)?, row))) {
            partition::render_preview(state, &(dir.path.clone(), row.dir_name.clone()), theme, unused, buf);
        }
    }
}

fn key_tables(state: &State) -> [&'static [Binding]; 2] {
    match (&state.view.detail, state.view.table.page) {
        (Some(_), _) => [&DETAIL_KEYS, &keymap::MOVES],
        (None, Some(_)) => [&PAGE_KEYS, &keymap::MOVES],
        (None, None) => [&TABLE_KEYS, &keymap::MOVES],
    }
}

fn folded(state: &State) -> Grid<'_> {
    Grid::new(state.shown(), &state.view.table.folded)
}

/// Returns the lines of the whole table, header included.
fn table_lines(state: &State) -> u16 {
    canvas::cells(state.view.table.entries.len()).saturating_add(1)
}

fn needs_decision(state: &State) -> bool {
    state.selected_log().is_some_and(|row| row.startup.is_none() && row.open_ask().is_some())
}

/// Says why the table is empty, or what the filter and the marks select.
fn notice(state: &State) -> Option<LabelledNote> {
    let view = &state.view.table;
    let mut parts = Vec::new();
    if view.filter.is_active() {
        let shown = text::plural(view.order.len() as u64, "partition matches", "partitions match");
        parts.push(format!("{shown} /{}/. Press Esc to clear the filter.", view.filter.text()));
    }
    if !view.marks.is_empty() {
        parts.push(format!("{} marked.", text::count(view.marks.len() as u64)));
    }
    let selection = (!parts.is_empty()).then(|| LabelledNote::plain(parts.join(" ")));
    host::empty(state.shown(), &view.digest).or(selection)
}

/// Returns the title and the whole text of the selected row.
fn selected(state: &State) -> Option<(String, Vec<LabelledNote>)> {
    let logs = &state.shown().logs;
    let view = &state.view.table;
    let entry = view.selected_entry?;
    Some(match (entry.row(logs), entry.finding(logs)) {
        (Some(row), _) => (row.dir_name.clone(), explain::partition(state, row)),
        (_, Some((dir, finding))) => (explain::subject(dir, finding), explain::finding(finding)),
        (None, None) if entry == RecoveryRow::Minor => {
            let label = minor_label(view.digest.unread_minor.partitions);
            let note = LabelledNote::plain(format!("Press Enter to list or fold {label}."));
            ("Empty and internal partitions".to_owned(), vec![note])
        }
        (None, None) => ("Healthy partitions".to_owned(), explain::healthy(state.shown(), &view.digest.healthy)),
    })
}

/// Returns the text boxes under the table: one for the selected row (or for the cost of a crash, if the row is healthy)
/// and one for the broker. A narrow screen gets only the first, unless the startup has alerts and the row no problem.
fn boxes(state: &State, theme: &Theme, width: u16) -> Vec<TextBox> {
    let row_box = selected(state).map(|(title, text)| {
        let hint = needs_decision(state).then(|| Span::styled("R Choose a repair", theme.key));
        TextBox {
            frame: PaneFrame::titled(title).headline(hint),
            prose: notes::prose(&text, theme),
            key: 'd',
            on_click: needs_decision(state).then_some(FormKind::FirstStep),
        }
    });
    let is_finding = matches!(state.view.table.selected_entry, Some(RecoveryRow::Finding { .. }));
    let status = state.selected_log().map(PartitionRow::status);
    let has_nothing_to_explain =
        !is_finding && matches!(status, None | Some(RowStatus::Ok | RowStatus::NotScanned | RowStatus::MetadataLog));
    let cost_box = if has_nothing_to_explain { crash_cost::text_box(state, theme) } else { None };
    let mut facts = host::startup_alerts(state);
    // Once the broker is up, only a danger matters more than the cost of a crash.
    let has_alerts =
        !facts.is_empty() && (cost_box.is_none() || facts.iter().any(|note| note.urgency == Some(Urgency::Danger)));
    facts.extend(host::broker_facts(state));
    let broker_box = TextBox {
        frame: PaneFrame::titled(if has_alerts { "Startup" } else { "Broker" }),
        prose: notes::prose(&facts, theme),
        key: 'b',
        on_click: None,
    };
    let is_problem = is_finding || status.is_some_and(RowStatus::is_problem);
    match cost_box.or(row_box) {
        Some(row_box) if width >= WIDE => vec![row_box, broker_box],
        Some(row_box) if is_problem || !has_alerts => vec![row_box],
        _ => vec![broker_box],
    }
}

/// Returns the lines inside the boxes: a fixed share, so that the table does not jump, plus what the table does not need.
fn box_lines(state: &State, theme: &Theme, area: Rect, wanted: u16) -> u16 {
    if area.height < MIN_BOX_HEIGHT {
        return 0;
    }
    let available = area.height - 3;
    let share = (available / 3).max(MIN_BOX_LINES);
    let width = PaneFrame::inner_width(area.width);
    let head = Head::new(state, theme, width, available, Trend::Inline).height();
    let notice = notes::prose(notice(state).as_slice(), theme).height(width);
    let mut main = table_lines(state).saturating_add(head + notice + 1);
    if area.height >= TALL {
        let chart = u16::from(head::has_trend(state.shown())) * CHART_HEIGHT;
        let names = folded(state).height(width.saturating_sub(4));
        main = main.saturating_add(chart).saturating_add(names.saturating_add(2));
    }
    share.max(wanted.min(available.saturating_sub(main)))
}
