//! Measures and shortens text, writes it into cells, and converts a screen to ASCII or to text.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

use crate::terms::printable::is_unprintable;

/// Writes `text` at column `x` of row `y` of `area`, both counted from its corner; what does not fit is cut.
///
/// Returns the column after the text.
pub(crate) fn put(buf: &mut Buffer, area: Rect, (x, y): (u16, u16), text: &str, style: Style) -> u16 {
    let area = area.intersection(buf.area);
    if y >= area.height || x >= area.width {
        return x;
    }
    let max_width = usize::from(area.width - x);
    let (end, _) = buf.set_stringn(area.x + x, area.y + y, text, max_width, style);
    end - area.x
}

/// Writes `text` so that it ends at the right edge of row `y`, unless it would start before column `min_x`.
pub(crate) fn put_right(buf: &mut Buffer, area: Rect, (min_x, y): (u16, u16), text: &str, style: Style) {
    if let Some(x) = area.width.checked_sub(width(text)).filter(|&x| x >= min_x) {
        put(buf, area, (x, y), text, style);
    }
}

pub(crate) fn style_row(buf: &mut Buffer, area: Rect, y: u16, style: Style) {
    if y < area.height {
        let row = Rect::new(area.x, area.y + y, area.width, 1);
        buf.set_style(row.intersection(buf.area), style);
    }
}

/// Removes the characters that reorder text, which could disguise a name. ratatui itself drops control characters.
pub(crate) fn strip_unprintable(buf: &mut Buffer) {
    for cell in &mut buf.content {
        if cell.symbol().len() > 1 && cell.symbol().contains(is_unprintable) {
            let kept = cell.symbol().replace(is_unprintable, "");
            cell.set_symbol(if kept.is_empty() { " " } else { &kept });
        }
    }
}

pub(crate) fn width(text: &str) -> u16 {
    cells(text.width())
}

/// Shortens text to `max_width` columns and ends it with `…`.
pub(crate) fn cut_end(text: &str, max_width: u16) -> String {
    if width(text) <= max_width {
        return text.to_owned();
    }
    let (head, _) = text.split_at(fitting_len(text.chars(), usize::from(max_width).saturating_sub(1)));
    if max_width > 0 { format!("{head}…") } else { head.to_owned() }
}

/// Returns the length in bytes of as many of `chars` as fit into `max_width` columns.
pub(super) fn fitting_len(chars: impl Iterator<Item = char>, max_width: usize) -> usize {
    let mut used = 0;
    let fits = |c: &char| {
        used += c.width().unwrap_or(0);
        used <= max_width
    };
    chars.take_while(fits).map(char::len_utf8).sum()
}

/// Breaks a text into lines of at most `max_width` columns, at spaces where there are any.
pub(crate) fn wrap(text: &str, max_width: u16) -> Vec<String> {
    let max_width = usize::from(max_width.max(1));
    let mut lines = Vec::new();
    let mut line = String::new();
    for mut word in text.split_whitespace() {
        loop {
            let gap = usize::from(!line.is_empty());
            if line.width() + gap + word.width() <= max_width {
                if gap == 1 {
                    line.push(' ');
                }
                line.push_str(word);
                break;
            }
            if !line.is_empty() {
                lines.push(std::mem::take(&mut line));
                continue;
            }
            // The word is longer than a line. Take at least one character, or this would loop forever.
            let first_width = word.chars().next().and_then(UnicodeWidthChar::width).unwrap_or(0);
            let (head, rest) = word.split_at(fitting_len(word.chars(), max_width.max(first_width)));
            lines.push(head.to_owned());
            word = rest;
        }
    }
    if !line.is_empty() || lines.is_empty() {
        lines.push(line);
    }
    lines
}

/// Replaces every cell that is not ASCII, for terminals and fonts without other glyphs.
pub(crate) fn to_ascii(buf: &mut Buffer) {
    for cell in &mut buf.content {
        if !cell.symbol().is_ascii() {
            cell.set_symbol(ascii_substitute(cell.symbol()));
        }
    }
}

fn ascii_substitute(symbol: &str) -> &'static str {
    match symbol {
        "█" | "▇" | "┃" => "#",
        "▓" => "%",
        "▒" => ":",
        "▁" => "_",
        "▂" => ",",
        "▃" | "╌" | "┄" | "─" | "−" | "–" => "-",
        "▄" | "▅" => "=",
        "▆" | "•" | "●" => "*",
        "▀" => "\"",
        "▎" | "▍" | "▋" | "▊" | "▉" | "░" | "·" => ".",
        "▏" | "│" | "▌" | "▐" | "▕" | "┊" => "|",
        "┌" | "┐" | "└" | "┘" | "├" | "┤" | "┬" | "┴" | "┼" | "✓" => "+",
        "≡" => "c",
        "✗" | "×" => "x",
        "…" => "~",
        "≠" => "!",
        "▲" | "↑" => "^",
        "▼" | "↓" | "▾" => "v",
        "←" | "‹" | "≤" => "<",
        "›" | "▶" | "→" | "▸" => ">",
        // Charts may draw with Braille dots.
        "\u{2800}" => " ",
        _ if symbol.starts_with(|c| ('\u{2801}'..='\u{28ff}').contains(&c)) => "*",
        _ => "?",
    }
}

/// Returns the screen as text, one line for each row, without trailing spaces.
pub(crate) fn to_text(buf: &Buffer) -> String {
    let mut text = String::new();
    for y in buf.area.top()..buf.area.bottom() {
        let mut line = String::new();
        let mut skip = 0;
        for x in buf.area.left()..buf.area.right() {
            // A wide character covers the cells after it.
            if skip > 0 {
                skip -= 1;
                continue;
            }
            if let Some(cell) = buf.cell((x, y)) {
                skip = cell.symbol().width().saturating_sub(1);
                line.push_str(cell.symbol());
            }
        }
        text.push_str(line.trim_end());
        text.push('\n');
    }
    text
}

/// Converts a length to the type of screen coordinates, and saturates.
pub(crate) fn cells(len: usize) -> u16 {
    u16::try_from(len).unwrap_or(u16::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_written_outside_of_the_area() {
        let mut buf = Buffer::empty(Rect::new(0, 0, 4, 2));
        let area = Rect::new(1, 0, 9, 9);
        assert_eq!(put(&mut buf, area, (0, 0), "abcdef", Style::new()), 3);
        put(&mut buf, area, (0, 5), "x", Style::new());
        put(&mut buf, area, (30, 0), "x", Style::new());
        put(&mut buf, Rect::ZERO, (0, 0), "x", Style::new());
        assert_eq!(to_text(&buf), " abc\n\n");
    }

    #[test]
    fn cut_texts_say_so() {
        assert_eq!(cut_end("orders-7", 8), "orders-7");
        assert_eq!(cut_end("orders-7", 5), "orde…");
        assert_eq!(cut_end("orders-7", 0), "");
        assert_eq!(cut_end("日本語", 3), "日…");
    }

    #[test]
    fn lines_break_at_spaces_and_long_words_anywhere() {
        assert_eq!(wrap("a disk holds it", 6), ["a disk", "holds", "it"]);
        assert_eq!(wrap("/var/lib/kafka x", 5), ["/var/", "lib/k", "afka", "x"]);
        assert_eq!(wrap("", 5), [""]);
        assert_eq!(wrap("日本", 1), ["日", "本"]);
    }

    #[test]
    fn the_ascii_pass_leaves_ascii_only() {
        let mut buf = Buffer::empty(Rect::new(0, 0, 8, 1));
        put(&mut buf, Rect::new(0, 0, 8, 1), (0, 0), "█░…−│日x", Style::new());
        to_ascii(&mut buf);
        assert!(buf.content.iter().all(|cell| cell.symbol().is_ascii()));
    }
}
