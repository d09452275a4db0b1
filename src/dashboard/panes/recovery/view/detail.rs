//! Draws an open partition: its findings and segments, and the explanation and the bytes of the selected one.
//!
//! The bytes are shown in hex, with the fields that they decode to.
//!
//! ```text
//! 31744  00 00 00 00 00 00 04 b1 00 00 04 73 00 00 00 03  ...........s....
//! ```

use crossterm::event::KeyCode;
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect, Spacing};
use ratatui::text::{Line, Span};

use super::notes::{self, Viewport};
use crate::dashboard::action::PaneId;
use crate::dashboard::kit::view::{Cell, Column, DataTable, PaneFrame, Prose, TableRow, Theme, rows_of};
use crate::dashboard::panes::recovery::state::detail::{BytesView, DetailItem, PartitionDetail};
use crate::dashboard::panes::recovery::text::{LabelledNote, explain, loss_urgency, severity_urgency};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::PartitionRow;
use crate::dashboard::state::world::World;
use crate::present::{recovery, text};

/// From this width on, the bytes stand beside the explanation.
const WIDE: u16 = 156;
/// The width of the frame around the bytes.
const BYTES_WIDTH: u16 = 82;
/// The header and the rows that the list gets on a low screen.
const MIN_LIST_LINES: u16 = 4;

/// The bytes in one line of a wide and of a narrow dump.
const WIDE_HEX_ROW: usize = 16;
const NARROW_HEX_ROW: usize = 8;
/// The width of a field's name, gap included.
const FIELD_NAME_WIDTH: usize = 22;
/// The fields stand beside the dump if this many columns are left for them.
const FIELDS_WIDTH: usize = 50;

/// The scroll positions of an open partition.
#[derive(Debug, Default)]
pub(super) struct DetailView {
    pub(super) list: DataTable,
    pub(super) text: Viewport,
}

impl DetailView {
    pub(crate) fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let world = state.shown();
        let Some((detail, row)) = state.view.detail.as_ref().zip(state.selected_log()) else {
            let frame = PaneFrame::of_sizes(PaneId::Recovery, state).border(theme.key);
            let note = LabelledNote::plain("This partition no longer exists. Press Esc to go back.");
            notes::prose(&[note], theme).render(frame.render(theme, area, buf), buf);
            return;
        };
        let items = PartitionDetail::items(world, row);
        let sizes = notes::prose(&explain::sizes(world, row), theme);
        let sizes_height = sizes.height(PaneFrame::inner_width(area.width));
        let rows = u16::try_from(items.len()).unwrap_or(u16::MAX);
        let list_height = rows.saturating_add(rows.min(1)).min((area.height / 4).max(MIN_LIST_LINES));
        let heights = [Constraint::Length(sizes_height + list_height + 2), Constraint::Fill(1)];
        let [top, bottom] = Layout::vertical(heights).spacing(Spacing::Overlap(1)).areas(area);

        let dir = world.logs.dir_of(row).map(|dir| format!(" on {}", dir.label));
        let status = notes::style(loss_urgency(&world.logs, row), theme);
        let inner = PaneFrame::of_sizes(PaneId::Recovery, state)
            .inside(&format!("{}{}", row.dir_name, dir.unwrap_or_default()))
            .headline(Span::styled(row.label(), status))
            .border(theme.key)
            .render(theme, top, buf);
        let list = sizes.render(inner, buf);
        let columns = [
            Column::text("KIND"),
            Column::name("FILE").optional(1),
            Column::number("SIZE").optional(2),
            Column::text("RESULT"),
        ];
        let cursor = Some(detail.cursor.min(items.len().saturating_sub(1)));
        let content = rows_of(&columns, &items, cursor, |&item| TableRow::new(cells(world, row, item, theme)));
        self.list.render(&content, theme, list, buf);
        self.render_text(state, row, theme, bottom, buf);
    }

    /// Draws the text about the selected finding or segment.
    fn render_text(&mut self, state: &State, row: &PartitionRow, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let world = state.shown();
        let item = state.view.detail.as_ref().and_then(|detail| detail.selected(world));
        let (title, mut explanation) = match item {
            Some(DetailItem::Finding(finding)) => ("Finding", explain::partition_finding(world, row, finding)),
            Some(DetailItem::Segment(segment)) => ("Segment", explain::segment(state, segment)),
            None => ("Result", Vec::new()),
        };
        explanation.extend(explain::outcome(state, row));
        let operations = explain::operations(world, row, item.and_then(DetailItem::file_name).as_deref());
        let detail = state.view.detail.as_ref().filter(|detail| detail.place(world).is_some());
        let mut left = area;
        let mut right = None;
        if detail.is_some() && area.width >= WIDE {
            let widths = [Constraint::Fill(1), Constraint::Length(BYTES_WIDTH)];
            let [text, bytes] = Layout::horizontal(widths).spacing(Spacing::Overlap(1)).areas(area);
            (left, right) = (text, Some(PaneFrame::titled("Bytes").render(theme, bytes, buf)));
        }
        let inner = PaneFrame::titled(title).render(theme, left, buf);
        let bytes = |width| detail.map(|detail| hex_lines(detail.bytes.as_ref(), theme, width));
        let parts = [
            Some(notes::prose(&explanation, theme).lines(inner.width)),
            if right.is_none() { bytes(inner.width) } else { None },
            Some(notes::prose(&operations, theme).lines(inner.width)),
        ];
        let parts: Vec<_> = parts.into_iter().flatten().filter(|part| !part.is_empty()).collect();
        let scroll = state.view.table.scroll;
        self.text = Viewport::render(parts.join(&Line::default()), scroll, inner, buf);
        if let Some(area) = right {
            let beside = Viewport::render(bytes(area.width).unwrap_or_default(), scroll, area, buf);
            self.text.end = self.text.end.max(beside.end);
        }
        self.text.render_hint(("J/K", KeyCode::Char('J')), theme, area, buf);
    }
}

fn cells(world: &World, row: &PartitionRow, item: DetailItem<'_>, theme: &Theme) -> Vec<Cell<'static>> {
    let plain = |text: String| Cell::text(text, theme.text);
    let file = plain(item.file_name().unwrap_or_default());
    match item {
        DetailItem::Finding(finding) => {
            let (label, style) = if explain::is_refetched(world, row, finding) {
                (explain::REFETCHED, theme.warn)
            } else {
                (recovery::severity_label(finding.severity), notes::style(severity_urgency(finding.severity), theme))
            };
            let lost = (finding.lost_bytes > 0).then(|| format!("−{}", text::bytes(finding.lost_bytes)));
            let result = Cell::text(text::capitalized(&recovery::finding(finding)), style);
            vec![Cell::text(label, style), file, Cell::text(lost.unwrap_or_default(), style), result]
        }
        DetailItem::Segment(segment) => {
            let result = match segment.valid_bytes.filter(|&valid| valid < segment.bytes) {
                Some(valid) => Cell::text(format!("Valid up to byte {}", text::count(valid)), theme.warn),
                None if segment.scanned => plain(text::plural(segment.records, "record", "records")),
                None => plain("Not read".to_owned()),
            };
            vec![plain("Segment".to_owned()), file, plain(text::bytes(segment.bytes)), result]
        }
    }
}

/// Returns the lines of the dump. The bytes from the position on are highlighted.
fn hex_lines(view: Option<&BytesView>, theme: &Theme, width: u16) -> Vec<Line<'static>> {
    let mut title = Prose::default();
    let Some(view) = view else {
        return title.text("Reading the bytes.", theme.text).lines(width);
    };
    if let Some(error) = &view.error {
        let text = format!("Could not read the bytes: {error}");
        return title.text(text, theme.warn).lines(width);
    }
    let name = view.file.file_name().unwrap_or_default().to_string_lossy();
    let position = text::count(view.position.0);
    let len = text::count(view.file_len);
    title.text(format!("{name} at byte {position} of {len}"), theme.title);
    let mut lines = title.lines(width);

    let digits = view.from.0.saturating_add(view.bytes.len() as u64).to_string().len();
    let dump_width = |row: usize| digits + 3 + 4 * row;
    let row_len = if dump_width(WIDE_HEX_ROW) <= width.into() { WIDE_HEX_ROW } else { NARROW_HEX_ROW };
    let starts = (view.from.0..).step_by(row_len);
    let rows = starts.zip(view.bytes.chunks(row_len));
    let mut dump = rows.map(|(start, bytes)| {
        let mut line = Line::from(Span::styled(format!("{start:>digits$}  "), theme.dim));
        line.extend(hex_row(view, start, bytes, row_len, theme));
        line
    });
    let indent = dump_width(row_len) + 3;
    let Some(beside) = usize::from(width).checked_sub(indent).filter(|&beside| beside >= FIELDS_WIDTH) else {
        lines.extend(dump);
        lines.extend(decoded_fields(view, theme).lines(width));
        return lines;
    };
    for field in decoded_fields(view, theme).lines(u16::try_from(beside).unwrap_or(width)) {
        let mut line = dump.next().unwrap_or_default();
        line.push_span(" ".repeat(indent.saturating_sub(line.width())));
        line.extend(field);
        lines.push(line);
    }
    lines.extend(dump);
    lines
}

/// Returns the hex and the text of the bytes at `start`.
fn hex_row(view: &BytesView, start: u64, bytes: &[u8], row_len: usize, theme: &Theme) -> Vec<Span<'static>> {
    let style = |at: u64| if at >= view.position.0 { theme.warn } else { theme.text };
    let printable = |byte: u8| match byte {
        b' '..=b'~' => char::from(byte),
        _ => '.',
    };
    let all = || (start..).zip(bytes.iter().copied());
    let mut spans: Vec<_> = all().map(|(at, byte)| Span::styled(format!("{byte:02x} "), style(at))).collect();
    spans.push(Span::raw(" ".repeat(3 * (row_len - bytes.len()) + 1)));
    spans.extend(all().map(|(at, byte)| Span::styled(printable(byte).to_string(), style(at))));
    spans
}

fn decoded_fields(view: &BytesView, theme: &Theme) -> Prose {
    let mut prose = Prose::default();
    for field in &view.fields {
        let name = Span::styled(format!("{:<FIELD_NAME_WIDTH$}", field.name), theme.heading());
        let mut value = vec![Span::styled(field.value.clone(), theme.text)];
        value.extend(field.wrong.iter().map(|problem| Span::styled(format!(" {problem}"), theme.danger)));
        prose.hanging(vec![name], value);
    }
    prose
}
