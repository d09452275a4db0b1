//! Draws the record viewer: the batches or the records of a partition, and one record in full.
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

use super::state::{InputKind, Viewer, WindowPurpose};
use crate::dashboard::action::{Action, FormKind};
use crate::dashboard::kit::SortOrder;
use crate::dashboard::kit::view::canvas::width;
use crate::dashboard::kit::view::{
    Cell, Column, DataTable, KeyHint, PaneFrame, Prose, TableRow, Theme, field_spans, rows_of, split_frames, with_keys,
};
use crate::dashboard::panes::recovery::view::notes::Viewport;
use crate::dashboard::screen::keymap::{self, Binding, act, binding};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::plan::loss::{Count, LossEntry, OtherCopies, RecordState};
use crate::present::account::count_text;
use crate::present::records::{Grain, Payload, WindowRow, WindowRowContent, loss_labels, offsets_text, readers_text};
use crate::present::text;

/// The lines about the selected row, on a low and on a high screen.
const DETAIL_LINES: [u16; 2] = [3, 5];
const TALL: u16 = 32;
/// After a jump, this many rows are shown before the cursor.
const CONTEXT: usize = 3;

/// From this width on, a time has its year and a key more room.
const WIDE: u16 = 110;

static KEYS: [Binding; 9] = [
    binding(&[Char('g')], "g", "Go to an offset or a time", act(Action::Choose('g'))),
    binding(&[Home], "Home G", "Go to the first or the last record", act(Action::First)),
    binding(&[Char('/')], "/", "Search the keys, values and headers from here on", act(Action::OpenFilter)),
    binding(&[Char('n')], "n", "Find the next match", act(Action::Choose('n'))),
    binding(&[Char(']')], "]", "Go to the next loss, also in another partition", act(Action::Choose(']'))),
    binding(&[Char('b')], "b", "Switch between records and batches", act(Action::Choose('b'))),
    binding(&[Char('T')], "T", "Truncate the partition here", act(Action::OpenForm(FormKind::Truncate))),
    binding(&[Char('E')], "E", "Export the records from here on", act(Action::Choose('E'))),
    binding(&[Char('r')], "r", "Read the records again", act(Action::Refresh)),
];

#[derive(Debug, Default)]
pub(crate) struct ViewerPane {
    table: DataTable,
    record: Viewport,
    /// The id of the window in the last frame, and the line of the cursor in it.
    last: (u64, usize),
}

impl Pane for ViewerPane {
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let Some(viewer) = &state.view.viewer else {
            return;
        };
        let shown = ShownRecords { state, viewer, theme };
        let mut frame = PaneFrame::titled(&viewer.partition.name).border(theme.key).headline(shown.headline());
        let selected = viewer.selected();
        if let Some(entry) = selected {
            frame = frame.inside(&format!("segment {}", text::offset(entry.segment)));
        }
        let status = status(viewer, theme);
        if let (Some(scroll), Some(entry), true) = (viewer.record, selected, status.is_empty()) {
            let frame = frame.inside(&format!("offset {}", text::offset(entry.first)));
            let inner = frame.render(theme, area, buf);
            let mut text = shown.facts(entry);
            shown.add_fields(&mut text, entry);
            self.record = Viewport::render(text.lines(inner.width), scroll, inner, buf);
            return self.record.render_hint(("↑↓", PageDown), theme, area, buf);
        }
        let frame = frame.inside(match viewer.grain() {
            Grain::Batches => "batches",
            Grain::Records => "records",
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
        let mut detail = if status.is_empty() { shown.facts(entry) } else { status };
        let [low, high] = DETAIL_LINES;
        let height = detail.height(width).max(if area.height < TALL { low } else { high });
        if let (WindowRowContent::Record(_, data), None, true) = (&entry.content, &viewer.input, area.height >= TALL) {
            detail.text(data.value.preview(), theme.text);
        }
        let [upper, lower] = split_frames(area, area.height.saturating_sub(height.saturating_add(1)));
        let inner = frame.render(theme, upper, buf);
        self.render_rows(shown, inner, buf);
        let time = entry.timestamp().map(|timestamp| Span::raw(text::date_time(timestamp, &state.setup.zone)));
        let below = PaneFrame::titled(format!("Offset {}", text::offset(entry.first)));
        detail.render(below.headline(time).border(theme.key).render(theme, lower, buf), buf);
    }

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action> {
        let scroll = state.view.viewer.as_ref()?.record;
        let page = scroll.map_or(self.table.page(), |_| self.record.height);
        let tables = [&KEYS[..], &keymap::SORT, &keymap::MOVES];
        let action = tables.iter().find_map(|table| keymap::find(table, key, page))?;
        Some(match scroll {
            Some(scroll) => self.record.limit(action, scroll),
            None => action,
        })
    }

    fn bindings(&self, _: &State) -> Vec<&'static Binding> {
        KEYS.iter().collect()
    }

    fn key_hints(&self, state: &State) -> Vec<KeyHint> {
        let Some(viewer) = &state.view.viewer else {
            return Vec::new();
        };
        let hint = KeyHint::new;
        let back = KeyHint::new("Esc", "Back");
        let mut hints = match (&viewer.input, viewer.record, viewer.grain()) {
            (Some(_), ..) => return vec![hint("Enter", "Start"), hint("Esc", "Cancel")],
            _ if viewer.selected().is_none() => return vec![back],
            (_, Some(_), _) => return vec![back, hint("↑↓", "Scroll")],
            (.., Grain::Batches) => vec![back, hint("Enter", "Records")],
            _ if viewer.selected().is_some_and(|entry| entry.batch().is_none()) => vec![back],
            (.., Grain::Records) => vec![back, hint("Enter", "Open")],
        };
        let search = if viewer.search.is_empty() { hint("/", "Find") } else { hint("n", "Next") };
        hints.extend([hint("g", "Go to"), search, hint("T", "Truncate"), hint("E", "Export")]);
        let has_losses = viewer.account(state).is_some_and(|account| account.entries.len() > 1);
        hints.extend(has_losses.then_some(hint("]", "Next loss")));
        hints.extend([hint("b", "Batches or records"), hint("/", "Find")].into_iter().filter(|hint| *hint != search));
        hints
    }
}

impl ViewerPane {
    fn render_rows(&mut self, shown: ShownRecords<'_>, area: Rect, buf: &mut Buffer) {
        let viewer = shown.viewer;
        if let Some(page) = viewer.page.as_ref().filter(|page| page.id != self.last.0) {
            // A window that follows the cursor must not move the rows on screen.
            let line = if matches!(page.purpose, WindowPurpose::Scroll(_)) { self.last.1 } else { CONTEXT };
            self.table.place(viewer.cursor, line);
            self.last.0 = page.id;
        }
        let columns = shown.columns(area.width);
        let rows = rows_of(&columns, viewer.entries(), Some(viewer.cursor), |entry| shown.row(entry, area.width));
        self.table.render(&rows, shown.theme, area, buf);
        self.last.1 = self.table.line_of(viewer.cursor);
    }
}

/// Returns the input line, a message, or what is being read. It takes the place of the text about the selected row.
fn status(viewer: &Viewer, theme: &Theme) -> Prose {
    let mut text = Prose::default();
    if let Some((kind, field)) = &viewer.input {
        let (label, help) = match kind {
            InputKind::GoTo => ("Go to ", "An offset, or a time such as 09:41 or 2026-11-30 09:41:07."),
            InputKind::Search => ("Find ", "Exact text in a key, a value or a header, from the selected row on."),
            InputKind::Export => ("Export to ", "The committed records from the selected row on, as JSON lines."),
        };
        text.hanging(vec![Span::styled(label, theme.key)], field_spans(field, true, theme));
        if viewer.message.is_none() {
            text.text(help, theme.text);
        }
    }
    match (&viewer.message, viewer.reading) {
        (Some(message), _) => text.text(message, theme.warn),
        (_, Some((_, WindowPurpose::Search))) => text.line(with_keys("Searching… Press Esc to stop.", theme)),
        (_, Some((_, WindowPurpose::Jump(_)))) => text.text("Reading…", theme.busy),
        _ => &mut text,
    };
    text
}

/// Formats the rows of the viewer, and the text about one of them.
#[derive(Clone, Copy)]
struct ShownRecords<'a> {
    state: &'a State,
    viewer: &'a Viewer,
    theme: &'a Theme,
}

impl ShownRecords<'_> {
    /// Returns the color of a loss. Records that have expired or have a proved copy elsewhere are only a warning.
    fn style(self, loss: &LossEntry) -> Style {
        match (loss.state, loss.other_copies) {
            (RecordState::Expired, _) | (_, OtherCopies::Proved) => self.theme.warn,
            _ => self.theme.danger,
        }
    }

    /// Returns the size of the loss at the cursor, or else of the partition's first one.
    fn headline(self) -> Option<Span<'static>> {
        let viewer = self.viewer;
        let mut losses = viewer.account(self.state)?.entries.iter();
        let selected = viewer.selected().and_then(|entry| viewer.loss_of(self.state, entry));
        let loss = selected.or_else(|| losses.find(|loss| loss.partition == viewer.partition.name))?;
        let amount = (loss.count != Count::Unknown).then(|| count_text(loss.count))?;
        Some(Span::styled(format!("{amount} {}", loss_labels(loss).0), self.style(loss)))
    }

    fn is_deleted(self, entry: &WindowRow) -> bool {
        let start = self.viewer.page.as_ref().and_then(|page| page.window.log_start);
        start.is_some_and(|start| entry.last < start)
    }

    fn note(self, entry: &WindowRow) -> Span<'static> {
        let loss = self.viewer.loss_of(self.state, entry);
        let fate = match loss {
            _ if self.is_deleted(entry) => Some("deleted"),
            loss => loss.map(|loss| loss_labels(loss).0),
        };
        let words: Vec<_> = fate.into_iter().chain(entry.kind()).collect();
        Span::styled(words.join(", "), loss.map_or(self.theme.warn, |loss| self.style(loss)))
    }

    fn columns(self, available: u16) -> Vec<Column> {
        let offset = Column::number("OFFSET").sorted(Some(SortOrder::Ascending));
        if self.viewer.grain() == Grain::Batches {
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
        let keys = self.viewer.entries().iter().map(|entry| match &entry.content {
            WindowRowContent::Record(_, data) => width(&data.key.preview()),
            _ => 0,
        });
        let key = keys.max().unwrap_or(0).min(available / 4);
        vec![
            offset,
            Column::text("TIME"),
            Column::flexible("KEY", key.min(8), key),
            Column::flexible("VALUE", 8, u16::MAX),
            Column::text("NOTE"),
        ]
    }

    fn row(self, entry: &WindowRow, available: u16) -> TableRow<'static> {
        let theme = self.theme;
        let plain = |text: String| Cell::text(text, theme.text);
        let time = entry.timestamp().map(|timestamp| text::date_time(timestamp, &self.state.setup.zone));
        let time = match time.as_deref().unwrap_or("-") {
            time if available < WIDE && time.len() > 14 => time.split_once('-').map_or(time, |parts| parts.1),
            time => time,
        };
        let mut cells = vec![plain(text::offset(entry.first)), plain(time.to_owned())];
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
                or_dash(batch.records().map(text::count)),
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
    fn facts(self, entry: &WindowRow) -> Prose {
        let theme = self.theme;
        let mut facts = Prose::default();
        let mut first = Vec::new();
        if self.is_deleted(entry) {
            first.push(Span::styled("This is below the log start offset, so Kafka no longer serves it. ", theme.warn));
        } else if let Some(loss) = self.viewer.loss_of(self.state, entry) {
            let offsets = offsets_text(loss.first_offset.unwrap_or(entry.first), loss.last_offset);
            first.push(Span::styled(format!("{} {offsets}. ", loss_labels(loss).1), self.style(loss)));
        } else if matches!(entry.content, WindowRowContent::Damage(_)) {
            let step = "The verdict may not include this damage. Type :verify to check it. ";
            first.push(Span::styled(step, theme.warn));
        }
        first.push(Span::styled(readers_text(&self.viewer.commits, entry.first), theme.text));
        if first.iter().any(|span| !span.content.is_empty()) {
            facts.line(first);
        }
        match &entry.content {
            WindowRowContent::Damage(text) => facts.text(text, theme.text),
            _ => facts.text(entry.batch_text().unwrap_or_default(), theme.text),
        };
        facts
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
            let (format, lines) = Payload::full(payload);
            text.labelled(label(name), Span::styled(format, self.theme.key));
            for line in lines {
                text.hanging(vec![Span::raw("  ")], vec![Span::raw(line)]);
            }
        }
    }
}
