//! Draws the Recovery pane: the progress and the results of a scan, a job of krescue or a Kafka startup.
//!
//! The main frame has the *head*, which is about the whole host, and the table of partitions. Text *boxes* below it
//! explain the selected row and the broker. A *page* shows the whole text of a box in place of all that. A *fold* is
//! one row that stands for the healthy partitions, or for the empty and internal (*minor*) ones.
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
use self::head::{PaneHead, TrendStyle};
use self::notes::{TextBox, Viewport};
use self::table::{NameGrid, RecoveryListing};
use super::state::{RecoveryPage, RecoveryRow};
use super::text::{LabelledNote, explain, host};
use crate::check::verdict::Urgency;
use crate::dashboard::action::{Action, FormKind, PaneId};
use crate::dashboard::kit::view::{DataTable, KeyHint, PaneFrame, Theme, canvas};
use crate::dashboard::kit::{RowFold, minor_partitions_label};
use crate::dashboard::panes::segments::view::partition;
use crate::dashboard::screen::keymap::{
    self, Binding, NEXT_COLUMN, PREVIOUS_COLUMN, REVERSE_ORDER, TOGGLE_FOLD, act, binding,
};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::PartitionRow;
use crate::dashboard::state::logs::status::RowStatus;
use crate::present::text;

/// From this width on, the Broker box stands beside the box of the selected row.
const TWO_BOXES_MIN_WIDTH: u16 = 116;
const CHART_MIN_PANE_HEIGHT: u16 = 34;
const CHART_HEIGHT: u16 = 8;
const BOXES_MIN_PANE_HEIGHT: u16 = 13;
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
    binding(&[Char('d'), Char('i')], "d", "Show the findings, segments and bytes of the row", act(Action::Letter('d'))),
    TOGGLE_FOLD,
    binding(&[Char('b')], "b", "Show the broker, its startups and the last job", act(Action::Letter('b'))),
];

static DETAIL_KEYS: [Binding; 4] = [
    binding(&[Esc], "Esc", "Go back to the table", act(Action::Back)),
    binding(&[Enter], "Enter", "Show the records of the finding, or the batches of the segment", act(Action::Enter)),
    binding(&[Char('J')], "J", "Scroll the text down", act(Action::Letter('J'))),
    binding(&[Char('K')], "K", "Scroll the text up", act(Action::Letter('K'))),
];

static PAGE_KEYS: [Binding; 2] = [
    binding(&[Esc], "Esc", "Go back to the table", act(Action::Back)),
    binding(&[Char('b')], "b", "Show or close the broker's facts", act(Action::Letter('b'))),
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
        if state.view.partition_detail.is_some() {
            return self.detail.render(state, theme, area, buf);
        }
        if let Some(page) = state.view.recovery_table.open_page {
            return self.render_page(state, page, theme, area, buf);
        }
        let boxes = text_boxes(state, theme, area.width);
        let columns = [Constraint::Fill(4), Constraint::Fill(3)];
        let columns = Layout::horizontal(columns.into_iter().take(boxes.len())).spacing(Spacing::Overlap(1));
        let widths = columns.split(area);
        let text_heights = boxes.iter().zip(widths.iter()).map(|(text_box, area)| text_box.height(area.width));
        let box_lines = lines_for_boxes(state, theme, area, text_heights.max().unwrap_or(0));
        let [main, bottom] = if box_lines == 0 {
            [area, Rect::ZERO]
        } else {
            let heights = [Constraint::Fill(1), Constraint::Length(box_lines + 2)];
            Layout::vertical(heights).spacing(Spacing::Overlap(1)).areas(area)
        };
        let frame = PaneFrame::of_pane_with_age(PaneId::Recovery, state).border(theme.key);
        let inner = frame.headline(head::headline(state, theme)).render(theme, main, buf);
        self.render_main(state, theme, inner, area.height >= CHART_MIN_PANE_HEIGHT, buf);
        for (text, area) in boxes.into_iter().zip(columns.split(bottom).iter()) {
            text.render(theme, *area, buf);
        }
    }

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action> {
        let view = &state.view;
        let page_rows = match (&view.partition_detail, view.recovery_table.open_page) {
            (Some(_), _) => self.detail.list.page_rows(),
            (None, Some(_)) => self.page.height,
            (None, None) => self.table.page_rows(),
        };
        let action = key_tables(state).into_iter().find_map(|table| keymap::action_for_key(table, key, page_rows))?;
        // Only the pane knows how many lines a text has, so it stops the scrolling at the end.
        let scroll = view.recovery_table.scroll;
        let is_page = view.partition_detail.is_none() && view.recovery_table.open_page.is_some();
        Some(match action {
            Action::Letter('J') if scroll >= self.detail.text_viewport.max_scroll => Action::Nothing,
            action @ (Action::MoveBy(_) | Action::MoveToLast) if is_page => self.page.clamp_move(action, scroll),
            action => action,
        })
    }

    fn bindings(&self, state: &State) -> Vec<&'static Binding> {
        key_tables(state).into_iter().flatten().collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let hint = KeyHint::new;
        let table = &state.view.recovery_table;
        let recover = hint("R", if needs_decision(state) { "Repair" } else { "Recover" });
        let back = hint("Esc", "Back");
        if state.view.partition_detail.is_some() {
            return vec![hint("Enter", "Records"), recover, hint("T", "Truncate"), back];
        }
        if table.open_page.is_some() {
            return vec![hint("↑↓", "Scroll"), back];
        }
        let mut hints = match (table.selected_entry, table.fold) {
            (Some(RecoveryRow::HealthyFold | RecoveryRow::MinorFold), RowFold::Closed) => vec![hint("Enter", "Unfold")],
            (Some(RecoveryRow::HealthyFold | RecoveryRow::MinorFold), RowFold::Open) => vec![hint("Enter", "Fold")],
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
            RecoveryPage::SelectedRow => selected_row_text(state).unwrap_or_default(),
        };
        let frame = PaneFrame::of_pane_with_age(PaneId::Recovery, state).breadcrumb(&title).border(theme.key);
        let inner = frame.render(theme, area, buf);
        let mut lines = notes::prose(&notes, theme).lines(inner.width);
        if let (RecoveryPage::Broker, Some(cost)) = (page, crash_cost::text_box(state, theme)) {
            lines.extend([Line::default(), Line::styled(crash_cost::TITLE, theme.heading())]);
            lines.extend(cost.prose.lines(inner.width));
        }
        self.page = Viewport::render(lines, state.view.recovery_table.scroll, inner, buf);
        self.page.render_scroll_hint(("↑↓", KeyCode::PageDown), theme, area, buf);
    }

    /// Draws the inside of the main frame: the head with its chart, a notice and the table.
    fn render_main(&mut self, state: &State, theme: &Theme, area: Rect, is_tall: bool, buf: &mut Buffer) {
        let world = state.world_on_screen();
        let view = &state.view.recovery_table;
        let has_chart = is_tall && head::has_throughput_trend(world);
        let trend = if has_chart { TrendStyle::Chart } else { TrendStyle::Sparkline };
        let full_table_height = table_lines(state);
        let max_head_height = area.height.saturating_sub(MIN_TABLE_LINES.min(full_table_height));
        let head = PaneHead::new(state, theme, area.width, max_head_height, trend);
        let notice = notes::prose(table_notice(state).as_slice(), theme);
        let chart = if has_chart { CHART_HEIGHT } else { 0 };
        let used = head.height() + chart + notice.height(area.width);
        let free = area.height.saturating_sub(used);
        let gap = u16::from(used > 0 && (free > full_table_height || is_tall));
        let table = full_table_height.min(free.saturating_sub(gap));
        let [top, chart, bottom, notice_area, _, table, _, rest] = Layout::vertical([
            Constraint::Length(head.top_height()),
            Constraint::Length(chart),
            Constraint::Length(head.bottom_height()),
            Constraint::Length(notice.height(area.width)),
            Constraint::Length(gap),
            Constraint::Length(table),
            Constraint::Length(u16::from(free > full_table_height.saturating_add(gap))),
            Constraint::Fill(1),
        ])
        .areas(area);
        head.render(state, theme, [top, bottom], buf);
        head::render_throughput_chart(world, theme, chart, buf);
        notice.render(notice_area, buf);
        if !view.entries.is_empty() {
            let listing =
                RecoveryListing { world, digest: &view.digest, entries: &view.entries, pane_table: Some(view), theme };
            listing.render(&mut self.table, table, buf);
        }
        // The space that is left gets the names of the folded partitions, and then the segments of the selected one.
        let grid = folded_names(state);
        let names = rest.inner(Margin::new(2, 0));
        grid.render(theme, names, buf);
        let heights = [Constraint::Length(grid.height(names.width)), Constraint::Fill(1)];
        let [_, unused] = Layout::vertical(heights).areas(rest);
        if let Some((dir, row)) = state.selected_partition_row().and_then(|row| Some((world.logs.dir_of(row)?, row))) {
            partition::render_preview(state, &(dir.path.clone(), row.dir_name.clone()), theme, unused, buf);
        }
    }
}

fn key_tables(state: &State) -> [&'static [Binding]; 2] {
    match (&state.view.partition_detail, state.view.recovery_table.open_page) {
        (Some(_), _) => [&DETAIL_KEYS, &keymap::MOVE_KEYS],
        (None, Some(_)) => [&PAGE_KEYS, &keymap::MOVE_KEYS],
        (None, None) => [&TABLE_KEYS, &keymap::MOVE_KEYS],
    }
}

fn folded_names(state: &State) -> NameGrid<'_> {
    NameGrid::new(state.world_on_screen(), &state.view.recovery_table.folded_healthy)
}

/// Returns the lines of the whole table, header included.
fn table_lines(state: &State) -> u16 {
    canvas::cells(state.view.recovery_table.entries.len()).saturating_add(1)
}

/// Checks whether Kafka would delete valid records of the selected partition, and no repair is chosen yet. Once Kafka
/// is starting (`row.startup`), it is too late to choose one.
fn needs_decision(state: &State) -> bool {
    state.selected_partition_row().is_some_and(|row| row.startup.is_none() && row.open_decision().is_some())
}

/// Says why the table is empty, or what the filter and the marks select.
fn table_notice(state: &State) -> Option<LabelledNote> {
    let view = &state.view.recovery_table;
    let mut parts = Vec::new();
    if view.filter.is_active() {
        let matching = text::plural(view.sorted_partitions.len() as u64, "partition matches", "partitions match");
        parts.push(format!("{matching} /{}/. Press Esc to clear the filter.", view.filter.text()));
    }
    if !view.marked_partitions.is_empty() {
        parts.push(format!("{} marked.", text::count(view.marked_partitions.len() as u64)));
    }
    let selection = (!parts.is_empty()).then(|| LabelledNote::plain(parts.join(" ")));
    host::no_partitions_note(state.world_on_screen(), &view.digest).or(selection)
}

fn selected_row_text(state: &State) -> Option<(String, Vec<LabelledNote>)> {
    let logs = &state.world_on_screen().logs;
    let view = &state.view.recovery_table;
    let entry = view.selected_entry?;
    Some(match (entry.partition(logs), entry.finding(logs)) {
        (Some(row), _) => (row.dir_name.clone(), explain::partition_notes(state, row)),
        (_, Some((dir, finding))) => (explain::finding_subject(dir, finding), explain::finding_notes(finding)),
        (None, None) if entry == RecoveryRow::MinorFold => {
            let label = minor_partitions_label(view.digest.unscanned_minor.partitions);
            let note = LabelledNote::plain(format!("Press Enter to list or fold {label}."));
            ("Empty and internal partitions".to_owned(), vec![note])
        }
        (None, None) => {
            ("Healthy partitions".to_owned(), explain::healthy_notes(state.world_on_screen(), &view.digest.healthy))
        }
    })
}

/// Returns the text boxes under the table: one for the selected row (or for the cost of a crash, if the row is healthy)
/// and one for the broker. A narrow screen gets only the first, unless the startup has alerts and the row no problem.
fn text_boxes(state: &State, theme: &Theme, width: u16) -> Vec<TextBox> {
    let row_box = selected_row_text(state).map(|(title, text)| {
        let hint = needs_decision(state).then(|| Span::styled("R Choose a repair", theme.key));
        TextBox {
            frame: PaneFrame::titled(title).headline(hint),
            prose: notes::prose(&text, theme),
            expand_key: 'd',
            on_click: needs_decision(state).then_some(FormKind::FirstStep),
        }
    });
    let is_finding = matches!(state.view.recovery_table.selected_entry, Some(RecoveryRow::Finding { .. }));
    let status = state.selected_partition_row().map(PartitionRow::status);
    let has_nothing_to_explain =
        !is_finding && matches!(status, None | Some(RowStatus::Ok | RowStatus::NotScanned | RowStatus::MetadataLog));
    // The *cost of a crash* is how long Kafka would take to recover each log dir.
    let cost_box = if has_nothing_to_explain { crash_cost::text_box(state, theme) } else { None };
    let mut facts = host::startup_alerts(state);
    // Startup alerts can take the place of the cost box only if one of them is a danger.
    let has_alerts =
        !facts.is_empty() && (cost_box.is_none() || facts.iter().any(|note| note.urgency == Some(Urgency::Danger)));
    facts.extend(host::broker_facts(state));
    let broker_box = TextBox {
        frame: PaneFrame::titled(if has_alerts { "Startup" } else { "Broker" }),
        prose: notes::prose(&facts, theme),
        expand_key: 'b',
        on_click: None,
    };
    let is_problem = is_finding || status.is_some_and(RowStatus::is_problem);
    match cost_box.or(row_box) {
        Some(row_box) if width >= TWO_BOXES_MIN_WIDTH => vec![row_box, broker_box],
        Some(row_box) if is_problem || !has_alerts => vec![row_box],
        _ => vec![broker_box],
    }
}

/// Returns the lines inside the boxes. They get a fixed share, so that the table does not jump. A longer text also gets
/// the lines that the main frame does not need.
fn lines_for_boxes(state: &State, theme: &Theme, area: Rect, text_height: u16) -> u16 {
    if area.height < BOXES_MIN_PANE_HEIGHT {
        return 0;
    }
    // The two frames share a border, so they have three.
    let available = area.height - 3;
    let fixed_share = (available / 3).max(MIN_BOX_LINES);
    let width = PaneFrame::inner_width(area.width);
    let head = PaneHead::new(state, theme, width, available, TrendStyle::Sparkline).height();
    let notice = notes::prose(table_notice(state).as_slice(), theme).height(width);
    // `main` is the height that `render_main` needs. The added lines are spacing, and the 4 columns are margins.
    let mut main = table_lines(state).saturating_add(head + notice + 1);
    if area.height >= CHART_MIN_PANE_HEIGHT {
        let chart = u16::from(head::has_throughput_trend(state.world_on_screen())) * CHART_HEIGHT;
        let names = folded_names(state).height(width.saturating_sub(4));
        main = main.saturating_add(chart).saturating_add(names.saturating_add(2));
    }
    fixed_share.max(text_height.min(available.saturating_sub(main)))
}
