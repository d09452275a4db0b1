//! The bytes of a file in hex, and the fields that they decode to.
//!
//! ```text
//! 31744  00 00 00 00 00 00 04 b1 00 00 04 73 00 00 00 03  ...........s....
//! ```

use ratatui::text::{Line, Span};

use crate::dashboard::kit::view::{Prose, Theme};
use crate::dashboard::panes::recovery::state::detail::BytesView;
use crate::present::text;

/// The bytes in one line of a wide and of a narrow dump.
const WIDE_ROW: usize = 16;
const NARROW_ROW: usize = 8;
/// The width of a field's name, gap included.
const NAME_WIDTH: usize = 22;
/// The fields stand beside the dump if this many columns are left for them.
const FIELDS_WIDTH: usize = 50;

/// Returns the lines of the dump. The bytes from the position on are highlighted.
pub(super) fn lines(view: Option<&BytesView>, theme: &Theme, width: u16) -> Vec<Line<'static>> {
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
    let row_len = if dump_width(WIDE_ROW) <= width.into() { WIDE_ROW } else { NARROW_ROW };
    let starts = (view.from.0..).step_by(row_len);
    let rows = starts.zip(view.bytes.chunks(row_len));
    let mut dump = rows.map(|(start, bytes)| {
        let mut line = Line::from(Span::styled(format!("{start:>digits$}  "), theme.dim));
        line.extend(row(view, start, bytes, row_len, theme));
        line
    });
    let indent = dump_width(row_len) + 3;
    let Some(beside) = usize::from(width).checked_sub(indent).filter(|&beside| beside >= FIELDS_WIDTH) else {
        lines.extend(dump);
        lines.extend(fields(view, theme).lines(width));
        return lines;
    };
    for field in fields(view, theme).lines(u16::try_from(beside).unwrap_or(width)) {
        let mut line = dump.next().unwrap_or_default();
        line.push_span(" ".repeat(indent.saturating_sub(line.width())));
        line.extend(field);
        lines.push(line);
    }
    lines.extend(dump);
    lines
}

/// Returns the hex and the text of the bytes at `start`.
fn row(view: &BytesView, start: u64, bytes: &[u8], row_len: usize, theme: &Theme) -> Vec<Span<'static>> {
    let style = |at: u64| {
        if at >= view.position.0 { theme.warn } else { theme.text }
    };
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

fn fields(view: &BytesView, theme: &Theme) -> Prose {
    let mut prose = Prose::default();
    for field in &view.fields {
        let name = Span::styled(format!("{:<NAME_WIDTH$}", field.name), theme.heading());
        let mut value = vec![Span::styled(field.value.clone(), theme.text)];
        value.extend(field.wrong.iter().map(|problem| Span::styled(format!(" {problem}"), theme.danger)));
        prose.hanging(vec![name], value);
    }
    prose
}
