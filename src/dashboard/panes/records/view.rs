//! Draws the record viewer: the batches or the records of a partition, and one record in full. It marks each *loss*:
//! a range of offsets that a plan or the broker's next startup would lose. The viewer's *grain* says whether its rows
//! are batches or records.
//!
//! ```text
//! ┌ payments-1 › segment 1,531 › records ───────────── 781 records at risk ┐
//! │   OFFSET▲  TIME            KEY        VALUE                 NOTE       │
//! │     1,659  11-30 09:41:08  card-7730  (null)                tombstone  │
//! │   ▒ Corrupt data at offsets 1,660 to 1,667 (1.10 KiB).                 │
//! │ ›   1,668  11-30 09:41:08  card-1180  {"amount":80,"curr…   at risk    │
//! ├ Offset 1,668 ───────────────────────────────────── 2026-11-30 09:41:08 ┤
//! │ Kafka would delete offsets 1,660 to 2,440.                             │
//! └────────────────────────────────────────────────────────────────────────┘
//! ```

use crossterm::event::KeyCode::{Char, Home, PageDown};
use crossterm::event::KeyEvent;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::text::Span;

use super::state::{RecordViewer, ViewerInput, WindowPurpose};
use crate::dashboard::action::{Action, FormKind};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::SortOrder;
use crate::dashboard::kit::view::canvas::width;
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, KeyHint, PaneFrame, Prose, TableRow, Theme, field_spans, highlight_keys, rows_of,
    split_frames,
};
use crate::dashboard::panes::recovery::view::notes::Viewport;
use crate::dashboard::screen::keymap::{self, Binding, act, binding};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::plan::AdminAction;
use crate::plan::loss::{Count, LossAccount, LossEntry, OtherCopies, RecordState};
use crate::present::account::count_text;
use crate::present::records::{
    Payload, WindowBatch, WindowRow, WindowRowContent, WindowRowKind, loss_labels, offsets_text, readers_text,
};
use crate::present::text;

/// From this height on, the text about the selected row has five lines instead of three, and previews the value.
const TALL_HEIGHT: u16 = 32;
/// After a jump, this many rows are shown before the cursor.
const CONTEXT_ROWS: usize = 3;
const MIN_WIDTH_FOR_YEAR: u16 = 110;

static KEYS: [Binding; 9] = [
    binding(&[Char('g')], "g", "Go to an offset or a time", act(Action::Letter('g'))),
    binding(&[Home], "Home G", "Go to the first or the last record", act(Action::MoveToFirst)),
    binding(&[Char('/')], "/", "Search the keys, values and headers from here on", act(Action::OpenFilter)),
    binding(&[Char('n')], "n", "Find the next match", act(Action::Letter('n'))),
    binding(&[Char(']')], "]", "Go to the next loss, also in another partition", act(Action::Letter(']'))),
    binding(&[Char('b')], "b", "Switch between records and batches", act(Action::Letter('b'))),
    binding(&[Char('T')], "T", "Truncate the partition here", act(Action::OpenForm(FormKind::Truncate))),
    binding(&[Char('E')], "E", "Export the records from here on", act(Action::Letter('E'))),
    binding(&[Char('r')], "r", "Read the records again", act(Action::Refresh)),
];

#[derive(Debug, Default)]
pub(crate) struct ViewerPane {
    table: DataTable,
    record_viewport: Viewport,
    last_window_id: u64,
    last_cursor_line: usize,
}

impl Pane for ViewerPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let Some(viewer) = &state.view.record_viewer else {
            return;
        };
        let formatter = RowFormatter { state, viewer, theme };
        let mut frame = PaneFrame::titled(&viewer.partition.name).border(theme.key).headline(formatter.headline());
        let selected = viewer.selected_row();
        if let Some(entry) = selected {
            frame = frame.breadcrumb(&format!("segment {}", text::offset(entry.segment)));
        }
        let status = status_text(viewer, theme);
        if let Some((scroll, entry)) = viewer.record_scroll.zip(selected)
            && status.is_empty()
        {
            let frame = frame.breadcrumb(&format!("offset {}", text::offset(entry.first_offset)));
            let inner = frame.render(theme, area, buf);
            let mut text = formatter.row_details(entry);
            formatter.add_fields(&mut text, entry);
            self.record_viewport = Viewport::render(text.lines(inner.width), scroll, inner, buf);
            return self.record_viewport.render_scroll_hint(("↑↓", PageDown), theme, area, buf);
        }
        let frame = frame.breadcrumb(match viewer.grain() {
            WindowRowKind::Batches => "batches",
            WindowRowKind::Records => "records",
        });
        let Some(entry) = selected else {
            let inner = frame.render(theme, area, buf);
            let mut text = status;
            if text.is_empty() {
                text.text("This partition has no records.", theme.text);
            }
            text.render(inner, buf);
            return;
        };
        let width = PaneFrame::inner_width(area.width);
        let mut detail = if status.is_empty() { formatter.row_details(entry) } else { status };
        let is_tall = area.height >= TALL_HEIGHT;
        let height = detail.height(width).max(if is_tall { 5 } else { 3 });
        let previews_value = is_tall && viewer.input.is_none();
        if previews_value && let WindowRowContent::Record(_, data) = &entry.content {
            detail.text(data.value.preview(), theme.text);
        }
        let [upper, lower] = split_frames(area, area.height.saturating_sub(height.saturating_add(1)));
        let inner = frame.render(theme, upper, buf);
        self.render_rows(formatter, inner, buf);
        let time = entry.timestamp().map(|timestamp| Span::raw(text::date_time(timestamp, &state.setup.zone)));
        let below = PaneFrame::titled(format!("Offset {}", text::offset(entry.first_offset)));
        detail.render(below.headline(time).border(theme.key).render(theme, lower, buf), buf);
    }

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action> {
        let scroll = state.view.record_viewer.as_ref()?.record_scroll;
        let page = scroll.map_or(self.table.page_rows(), |_| self.record_viewport.height);
        let tables = [&KEYS[..], &keymap::SORT_KEYS, &keymap::MOVE_KEYS];
        let action = tables.iter().find_map(|table| keymap::action_for_key(table, key, page))?;
        Some(match scroll {
            Some(scroll) => self.record_viewport.clamp_move(action, scroll),
            None => action,
        })
    }

    fn bindings(&self, _: &State) -> Vec<&'static Binding> {
        KEYS.iter().collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let Some(viewer) = &state.view.record_viewer else {
            return Vec::new();
        };
        let hint = KeyHint::new;
        let back = hint("Esc", "Back");
        let mut hints = match (&viewer.input, viewer.record_scroll, viewer.grain()) {
            (Some(_), ..) => return vec![hint("Enter", "Start"), hint("Esc", "Cancel")],
            _ if viewer.selected_row().is_none() => return vec![back],
            (_, Some(_), _) => return vec![back, hint("↑↓", "Scroll")],
            (.., WindowRowKind::Batches) => vec![back, hint("Enter", "Records")],
            _ if viewer.selected_row().is_some_and(|entry| entry.batch().is_none()) => vec![back],
            (.., WindowRowKind::Records) => vec![back, hint("Enter", "Open")],
        };
        let search = if viewer.search_text.is_empty() { hint("/", "Find") } else { hint("n", "Next") };
        hints.extend([hint("g", "Go to"), search, hint("T", "Truncate"), hint("E", "Export")]);
        let has_losses = viewer.marked_losses(state).is_some_and(|account| account.entries.len() > 1);
        hints.extend(has_losses.then_some(hint("]", "Next loss")));
        hints.extend([hint("b", "Batches or records"), hint("/", "Find")].into_iter().filter(|hint| *hint != search));
        hints
    }
}

impl ViewerPane {
    fn render_rows(&mut self, formatter: RowFormatter<'_>, area: Rect, buf: &mut Buffer) {
        let viewer = formatter.viewer;
        if let Some(page) = viewer.loaded.as_ref().filter(|page| page.id != self.last_window_id) {
            // Rows that were read to scroll on must not move the cursor on screen.
            let is_scrolling = matches!(page.purpose, WindowPurpose::Scroll(_));
            self.table
                .scroll_row_to_line(viewer.cursor, if is_scrolling { self.last_cursor_line } else { CONTEXT_ROWS });
            self.last_window_id = page.id;
        }
        let columns = formatter.columns(area.width);
        let rows = rows_of(&columns, viewer.rows(), Some(viewer.cursor), |entry| formatter.row(entry, area.width));
        self.table.render(&rows, formatter.theme, area, buf);
        self.last_cursor_line = self.table.line_of_row(viewer.cursor);
    }
}

/// Returns the input line, a message, or what is being read. It takes the place of the text about the selected row.
fn status_text(viewer: &RecordViewer, theme: &Theme) -> Prose {
    let mut text = Prose::default();
    if let Some((kind, field)) = &viewer.input {
        let (label, help) = match kind {
            ViewerInput::GoTo => ("Go to ", "An offset, or a time such as 09:41 or 2026-11-30 09:41:07."),
            ViewerInput::Search => ("Find ", "Exact text in a key, a value or a header, from the selected row on."),
            ViewerInput::Export => ("Export to ", "The committed records from the selected row on, as JSON lines."),
        };
        text.hanging(vec![Span::styled(label, theme.key)], field_spans(field, true, theme));
        if viewer.message.is_none() {
            text.text(help, theme.text);
        }
    }
    match (&viewer.message, viewer.pending_read) {
        (Some(message), _) => text.text(message, theme.warn),
        (_, Some((_, WindowPurpose::Search))) => text.line(highlight_keys("Searching… Press Esc to stop.", theme)),
        (_, Some((_, WindowPurpose::Jump(_)))) => text.text("Reading…", theme.busy),
        _ => &mut text,
    };
    text
}

impl RecordViewer {
    /// Returns the losses to mark: those of the plan, or else those of the next startup.
    fn marked_losses<'a>(&'a self, state: &'a State) -> Option<&'a LossAccount> {
        self.plan_loss.as_ref().or(state.world.logs.loss_at_startup())
    }

    /// Returns the loss that includes a row. If the plan aborts a transaction, only the rows of that producer are lost.
    fn loss_of<'a>(&'a self, state: &'a State, entry: &WindowRow) -> Option<&'a LossEntry> {
        let producer = entry.batch().and_then(WindowBatch::transaction_producer);
        if self.aborted_producer().is_some_and(|aborted| Some(aborted) != producer) {
            return None;
        }
        // A row without a batch is damaged bytes. A plan may not list those, so also search the startup's losses.
        let of_startup = if entry.batch().is_none() { state.world.logs.loss_at_startup() } else { None };
        let accounts = self.marked_losses(state).into_iter().chain(of_startup);
        let mut losses = accounts.flat_map(|account| &account.entries);
        losses.find(|loss| loss.partition == self.partition.name && entry.is_in(loss))
    }

    /// Returns the producer whose transaction the plan aborts. The records of other producers in its range stay.
    fn aborted_producer(&self) -> Option<i64> {
        let Overlay::Plan(dialog) = self.covered_dialogs.last()? else {
            return None;
        };
        match &dialog.single_change()?.act {
            AdminAction::AbortTransaction(abort) => Some(abort.producer_id.0),
            _ => None,
        }
    }
}

/// Formats the rows of the viewer, and the text about one of them.
#[derive(Clone, Copy)]
struct RowFormatter<'a> {
    state: &'a State,
    viewer: &'a RecordViewer,
    theme: &'a Theme,
}

impl RowFormatter<'_> {
    /// Returns the color of a loss. Records that have expired or have a proved copy elsewhere are only a warning.
    fn loss_style(self, loss: &LossEntry) -> Style {
        match (loss.state, loss.other_copies) {
            (RecordState::Expired, _) | (_, OtherCopies::Proved) => self.theme.warn,
            _ => self.theme.danger,
        }
    }

    /// Returns the size of the loss at the cursor, or else of the partition's first one.
    fn headline(self) -> Option<Span<'static>> {
        let viewer = self.viewer;
        let mut losses = viewer.marked_losses(self.state)?.entries.iter();
        let selected = viewer.selected_row().and_then(|entry| viewer.loss_of(self.state, entry));
        let loss = selected.or_else(|| losses.find(|loss| loss.partition == viewer.partition.name))?;
        let amount = (loss.count != Count::Unknown).then(|| count_text(loss.count))?;
        let (fate, _) = loss_labels(loss);
        Some(Span::styled(format!("{amount} {fate}"), self.loss_style(loss)))
    }

    fn is_below_log_start(self, entry: &WindowRow) -> bool {
        let start = self.viewer.loaded.as_ref().and_then(|page| page.window.log_start);
        start.is_some_and(|start| entry.last_offset < start)
    }

    /// Returns the cell of the NOTE column: what happens to the row, and its kind, such as "at risk, tombstone".
    fn note(self, entry: &WindowRow) -> Span<'static> {
        let loss = self.viewer.loss_of(self.state, entry);
        let fate = if self.is_below_log_start(entry) { Some("deleted") } else { loss.map(|loss| loss_labels(loss).0) };
        let words: Vec<_> = fate.into_iter().chain(entry.kind()).collect();
        Span::styled(words.join(", "), loss.map_or(self.theme.warn, |loss| self.loss_style(loss)))
    }

    fn columns(self, available: u16) -> Vec<Column> {
        let offset = Column::number("OFFSET").sorted_by_pane(Some(SortOrder::Ascending));
        if self.viewer.grain() == WindowRowKind::Batches {
            return vec![
                offset,
                Column::text("TIME"),
                Column::number("RECORDS"),
                Column::number("SIZE"),
                Column::text("CODEC").optional(1),
                Column::number("PRODUCER").optional(2),
                Column::number("POSITION").optional(3),
                Column::text("NOTE"),
            ];
        }
        let keys = self.viewer.rows().iter().map(|entry| match &entry.content {
            WindowRowContent::Record(_, data) => width(&data.key.preview()),
            _ => 0,
        });
        let key_width = keys.max().unwrap_or(0).min(available / 4);
        vec![
            offset,
            Column::text("TIME"),
            Column::flexible("KEY", key_width.min(8), key_width),
            Column::flexible("VALUE", 8, u16::MAX),
            Column::text("NOTE"),
        ]
    }

    fn row(self, entry: &WindowRow, available: u16) -> TableRow<'static> {
        let theme = self.theme;
        let plain = |text: String| Cell::text(text, theme.text);
        let time = entry.timestamp().map(|timestamp| text::date_time(timestamp, &self.state.setup.zone));
        // A narrow table drops the year from a time that has a date.
        let time = time.as_deref().unwrap_or("-");
        let drops_year = available < MIN_WIDTH_FOR_YEAR && time.len() > "MM-DD hh:mm:ss".len();
        let time = if drops_year { time.split_once('-').map_or(time, |(_year, rest)| rest) } else { time };
        let mut cells = vec![plain(text::offset(entry.first_offset)), plain(time.to_owned())];
        let or_dash = |text: Option<String>| plain(text.unwrap_or_else(|| "-".to_owned()));
        match &entry.content {
            WindowRowContent::Damage(text) => {
                return TableRow::banner(Span::styled(format!("▒ {text}"), theme.danger));
            }
            WindowRowContent::Record(_, data) => {
                cells.push(Cell::text(data.key.preview(), theme.key));
                cells.push(plain(data.value.preview()));
            }
            WindowRowContent::Batch(batch) => cells.extend([
                or_dash(batch.record_count().map(text::count)),
                plain(text::bytes(batch.size)),
                plain(batch.codec()),
                or_dash(batch.producer().map(|producer| producer.to_string())),
                plain(text::count(batch.position)),
            ]),
        }
        cells.push(Cell::Text(self.note(entry)));
        TableRow::new(cells)
    }

    /// Returns the fate of a row, who has read it, and its batch.
    fn row_details(self, entry: &WindowRow) -> Prose {
        let theme = self.theme;
        let mut details = Prose::default();
        let mut spans = Vec::new();
        if self.is_below_log_start(entry) {
            spans.push(Span::styled("This is below the log start offset, so Kafka no longer serves it. ", theme.warn));
        } else if let Some(loss) = self.viewer.loss_of(self.state, entry) {
            let offsets = offsets_text(loss.first_offset.unwrap_or(entry.first_offset), loss.last_offset);
            let (_, sentence_start) = loss_labels(loss);
            spans.push(Span::styled(format!("{sentence_start} {offsets}. "), self.loss_style(loss)));
        } else if matches!(entry.content, WindowRowContent::Damage(_)) {
            let step = "The verdict may not include this damage. Type :verify to check it. ";
            spans.push(Span::styled(step, theme.warn));
        }
        spans.push(Span::styled(readers_text(&self.viewer.group_commits, entry.first_offset), theme.text));
        if spans.iter().any(|span| !span.content.is_empty()) {
            details.line(spans);
        }
        match &entry.content {
            WindowRowContent::Damage(text) => details.text(text, theme.text),
            _ => details.text(entry.batch_text().unwrap_or_default(), theme.text),
        };
        details
    }

    /// Adds the time, the headers, the key and the value of a record in full.
    fn add_fields(self, text: &mut Prose, entry: &WindowRow) {
        let WindowRowContent::Record(_, data) = &entry.content else {
            return;
        };
        let label = |name: &'static str| Span::styled(name, self.theme.title);
        let time = text::date_time(data.timestamp, &self.state.setup.zone);
        text.blank().labelled(label("Time"), Span::raw(format!("{time} ({} ms)", data.timestamp.0)));
        if let Some(kind) = entry.kind() {
            text.labelled(label("Note"), Span::styled(kind, self.theme.warn));
        }
        for (name, value) in &data.headers {
            text.labelled(label("Header"), Span::raw(format!("{}: {}", name.preview(), value.preview())));
        }
        if let Some(more @ 1..) = data.header_count.checked_sub(data.headers.len()) {
            text.labelled(label("Header"), Span::raw(format!("{more} more")));
        }
        for (name, payload) in [("Key", &data.key), ("Value", &data.value)] {
            let (format, lines) = Payload::label_and_lines(payload);
            text.labelled(label(name), Span::styled(format, self.theme.key));
            for line in lines {
                text.hanging(vec![Span::raw("  ")], vec![Span::raw(line)]);
            }
        }
    }
}
