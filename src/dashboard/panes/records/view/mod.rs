//! The record viewer: the batches or the records of a partition, and one record in full.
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

mod rows;

use crossterm::event::KeyCode::{Char, Home, PageDown};
use crossterm::event::KeyEvent;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;

use self::rows::Shown;
use super::state::{InputKind, Purpose, Viewer};
use crate::dashboard::action::{Action, FormKind};
use crate::dashboard::kit::view::{DataTable, KeyHint, PaneFrame, Prose, Row, Rows, Theme, field_spans, with_keys};
use crate::dashboard::panes::recovery::view::notes::Viewport;
use crate::dashboard::panes::replicas::view::notes::split_frames;
use crate::dashboard::screen::keymap;
use crate::dashboard::screen::keymap::{Binding, act, binding};
use crate::dashboard::screen::pane::Pane;
use crate::dashboard::state::State;
use crate::present::records::{Content, Grain};
use crate::present::text;

/// The lines about the selected row, on a low and on a high screen.
const DETAIL_LINES: [u16; 2] = [3, 5];
const TALL: u16 = 32;
/// After a jump, this many rows are shown before the cursor.
const CONTEXT: usize = 3;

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
        let shown = Shown { state, viewer, theme };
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
        if let (Content::Record(_, data), None, true) = (&entry.content, &viewer.input, area.height >= TALL) {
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
    fn render_rows(&mut self, shown: Shown<'_>, area: Rect, buf: &mut Buffer) {
        let viewer = shown.viewer;
        if let Some(page) = viewer.page.as_ref().filter(|page| page.id != self.last.0) {
            // A window that follows the cursor must not move the rows on screen.
            let line = if matches!(page.purpose, Purpose::Scroll(_)) { self.last.1 } else { CONTEXT };
            self.table.place(viewer.cursor, line);
            self.last.0 = page.id;
        }
        let entries = viewer.entries();
        let rows = Rows {
            columns: &shown.columns(area.width),
            len: entries.len(),
            cursor: Some(viewer.cursor),
            row: |at: usize| entries.get(at).map_or_else(|| Row::new(Vec::new()), |entry| shown.row(entry, area.width)),
        };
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
        (_, Some((_, Purpose::Search))) => text.line(with_keys("Searching… Press Esc to stop.", theme)),
        (_, Some((_, Purpose::Jump(_)))) => text.text("Reading…", theme.busy),
        _ => &mut text,
    };
    text
}
