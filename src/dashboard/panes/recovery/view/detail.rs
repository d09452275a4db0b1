//! Draws a partition that is open in the Recovery pane. The upper frame lists its findings and segments. The lower one
//! explains the selected line, and shows its bytes in hex with the fields that they decode to.
//!
//! ```text
//! 31744  00 00 00 00 00 00 04 b1 00 00 04 73 00 00 00 03  ...........s....
//! ```

use crossterm::event::KeyCode;
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Rect, Spacing};
use ratatui::text::{Line, Span};

use super::notes::{self, Viewport};
use super::table::table_height;
use crate::dashboard::action::PaneId;
use crate::dashboard::kit::view::{Cell, Column, DataTable, PaneFrame, Prose, TableRow, Theme, rows_of};
use crate::dashboard::panes::recovery::state::detail::{BytesView, DetailItem, PartitionDetail};
use crate::dashboard::panes::recovery::text::{LabelledNote, explain, loss_urgency, severity_urgency};
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::PartitionRow;
use crate::dashboard::state::world::World;
use crate::present::{recovery, text};

/// From this width on, the bytes stand beside the explanation.
const SIDE_BY_SIDE_MIN_WIDTH: u16 = 156;
const BYTES_WIDTH: u16 = 82;
/// The header and the rows that the list gets on a low screen.
const MIN_LIST_LINES: u16 = 4;

const WIDE_HEX_ROW: usize = 16;
const NARROW_HEX_ROW: usize = 8;
/// The width of a field's name, gap included.
const FIELD_NAME_WIDTH: usize = 22;
/// The fields stand beside the dump if this many columns are left for them.
const FIELDS_WIDTH: usize = 50;

#[derive(Debug, Default)]
pub(super) struct DetailView {
    pub(super) list: DataTable,
    pub(super) text_viewport: Viewport,
}

impl DetailView {
    pub(crate) fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let world = state.world_on_screen();
        let Some((detail, row)) = state.view.partition_detail.as_ref().zip(state.selected_partition_row()) else {
            let frame = PaneFrame::of_pane_with_age(PaneId::Recovery, state).border(theme.key);
            let note = LabelledNote::plain("This partition no longer exists. Press Esc to go back.");
            notes::prose(&[note], theme).render(frame.render(theme, area, buf), buf);
            return;
        };
        let items = PartitionDetail::items(world, row);
        let sizes = notes::prose(&explain::size_notes(world, row), theme);
        let sizes_height = sizes.height(PaneFrame::inner_width(area.width));
        let list_height = table_height(items.len()).min((area.height / 4).max(MIN_LIST_LINES));
        let heights = [Constraint::Length(sizes_height + list_height + 2), Constraint::Fill(1)];
        let [top, bottom] = Layout::vertical(heights).spacing(Spacing::Overlap(1)).areas(area);

        let dir = world.logs.dir_of(row).map(|dir| format!(" on {}", dir.label));
        let status = notes::urgency_style(loss_urgency(&world.logs, row), theme);
        let inner = PaneFrame::of_pane_with_age(PaneId::Recovery, state)
            .breadcrumb(&format!("{}{}", row.dir_name, dir.unwrap_or_default()))
            .headline(Span::styled(row.status_label(), status))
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
        let content = rows_of(&columns, &items, cursor, |&item| TableRow::new(item_cells(world, row, item, theme)));
        self.list.render(&content, theme, list, buf);
        self.render_text(state, row, theme, bottom, buf);
    }

    /// Draws the explanation, the bytes and the file operations of the selected line. They scroll together.
    fn render_text(&mut self, state: &State, row: &PartitionRow, theme: &Theme, area: Rect, buf: &mut Buffer) {
        let world = state.world_on_screen();
        let item = state.view.partition_detail.as_ref().and_then(|detail| detail.selected_item(world));
        let (title, mut explanation) = match item {
            Some(DetailItem::Finding(finding)) => ("Finding", explain::partition_finding_notes(world, row, finding)),
            Some(DetailItem::Segment(segment)) => ("Segment", explain::segment_notes(state, segment)),
            None => ("Result", Vec::new()),
        };
        explanation.extend(explain::outcome_notes(state, row));
        let operations = explain::operation_notes(world, row, item.and_then(DetailItem::file_name).as_deref());
        let detail = state.view.partition_detail.as_ref().filter(|detail| detail.selected_position(world).is_some());
        let mut text_area = area;
        let mut bytes_area = None;
        if detail.is_some() && area.width >= SIDE_BY_SIDE_MIN_WIDTH {
            let widths = [Constraint::Fill(1), Constraint::Length(BYTES_WIDTH)];
            let [text, bytes] = Layout::horizontal(widths).spacing(Spacing::Overlap(1)).areas(area);
            text_area = text;
            bytes_area = Some(PaneFrame::titled("Bytes").render(theme, bytes, buf));
        }
        let inner = PaneFrame::titled(title).render(theme, text_area, buf);
        let bytes = |width| detail.map(|detail| hex_lines(detail.bytes.as_ref(), theme, width));
        let parts = [
            Some(notes::prose(&explanation, theme).lines(inner.width)),
            if bytes_area.is_none() { bytes(inner.width) } else { None },
            Some(notes::prose(&operations, theme).lines(inner.width)),
        ];
        let parts: Vec<_> = parts.into_iter().flatten().filter(|part| !part.is_empty()).collect();
        let scroll = state.view.recovery_table.scroll;
        self.text_viewport = Viewport::render(parts.join(&Line::default()), scroll, inner, buf);
        if let Some(area) = bytes_area {
            let beside = Viewport::render(bytes(area.width).unwrap_or_default(), scroll, area, buf);
            self.text_viewport.max_scroll = self.text_viewport.max_scroll.max(beside.max_scroll);
        }
        self.text_viewport.render_scroll_hint(("J/K", KeyCode::Char('J')), theme, area, buf);
    }
}

fn item_cells(world: &World, row: &PartitionRow, item: DetailItem<'_>, theme: &Theme) -> Vec<Cell<'static>> {
    let plain = |text: String| Cell::text(text, theme.text);
    let file = plain(item.file_name().unwrap_or_default());
    match item {
        DetailItem::Finding(finding) => {
            let (label, style) = if explain::is_refetched(world, row, finding) {
                (explain::REFETCHED_LABEL, theme.warn)
            } else {
                (
                    recovery::severity_label(finding.severity),
                    notes::urgency_style(severity_urgency(finding.severity), theme),
                )
            };
            let lost = (finding.lost_bytes > 0).then(|| format!("−{}", text::bytes(finding.lost_bytes)));
            let result = Cell::text(text::capitalized(&recovery::finding_text(finding)), style);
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

    let digits = view.start.0.saturating_add(view.bytes.len() as u64).to_string().len();
    // A line has its position, three spaces, and four columns for each byte: three in hex and one as text.
    let dump_width = |row: usize| digits + 3 + 4 * row;
    let row_len = if dump_width(WIDE_HEX_ROW) <= width.into() { WIDE_HEX_ROW } else { NARROW_HEX_ROW };
    let starts = (view.start.0..).step_by(row_len);
    let rows = starts.zip(view.bytes.chunks(row_len));
    let mut dump = rows.map(|(start, bytes)| {
        let mut line = Line::from(Span::styled(format!("{start:>digits$}  "), theme.dim));
        line.extend(hex_row(view, start, bytes, row_len, theme));
        line
    });
    let indent = dump_width(row_len) + 3;
    let width_beside = usize::from(width).saturating_sub(indent);
    if width_beside < FIELDS_WIDTH {
        lines.extend(dump);
        lines.extend(decoded_fields(view, theme).lines(width));
        return lines;
    }
    for field in decoded_fields(view, theme).lines(u16::try_from(width_beside).unwrap_or(width)) {
        let mut line = dump.next().unwrap_or_default();
        line.push_span(" ".repeat(indent.saturating_sub(line.width())));
        line.extend(field);
        lines.push(line);
    }
    lines.extend(dump);
    lines
}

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
        value.extend(field.problem.iter().map(|problem| Span::styled(format!(" {problem}"), theme.danger)));
        prose.hanging(vec![name], value);
    }
    prose
}
