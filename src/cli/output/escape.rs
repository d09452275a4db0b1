//! The one place where text is made safe for a terminal.
//!
//! Names of directories, groups and clients can hold any character, and by the time a sentence is written they are part
//! of it. So every control character in formatted text is escaped, and krescue marks its own colors and line breaks
//! with a number that is random for each process and is never printed.

use std::borrow::Cow;
use std::fmt::{self, Display};
use std::hash::{BuildHasher as _, RandomState};
use std::io::{self, Write};
use std::sync::LazyLock;

use crate::terms::printable::printable;

/// Stands for the `ESC [` of krescue's own escape sequences. Marked text is still valid for [`width`](super::width).
static MARK: LazyLock<String> = LazyLock::new(|| format!("\x1b[{};", RandomState::new().hash_one(0)));
/// The rest of the marked sequence for a line break.
const LINE_BREAK: &str = "E";

/// Marks the escape sequences of a style as krescue's own.
pub(super) fn mark_as_own(sequences: impl Display) -> String {
    sequences.to_string().replace("\x1b[", &MARK)
}

/// Joins the lines of a paragraph, a table cell or a message. A plain `\n` inside them is shown escaped.
pub(crate) fn join_lines(lines: impl IntoIterator<Item = impl Display>) -> String {
    let lines: Vec<String> = lines.into_iter().map(|line| line.to_string()).collect();
    lines.join(&line_break())
}

pub(super) fn line_break() -> String {
    format!("{}{LINE_BREAK}", *MARK)
}

/// Escapes everything but the marked sequences, which stay marked.
pub(super) fn escape(text: &str) -> Cow<'_, str> {
    if !text.contains('\x1b') {
        return printable(text);
    }
    let parts: Vec<Cow<'_, str>> = text.split(MARK.as_str()).map(printable).collect();
    Cow::Owned(parts.join(MARK.as_str()))
}

/// A writer that escapes the text of `write!` and `writeln!`, except for the newlines at its start and its end.
///
/// Bytes that are given to `write_all` are data, and pass unchanged.
pub(in crate::cli) struct EscapingWriter<W>(pub(in crate::cli) W);

impl<W: Write> Write for EscapingWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn write_fmt(&mut self, arguments: fmt::Arguments<'_>) -> io::Result<()> {
        // Text without arguments is all krescue's own.
        if let Some(text) = arguments.as_str() {
            return self.0.write_all(text.as_bytes());
        }
        let text = arguments.to_string();
        let (leading_newlines, rest) = text.split_at(text.len() - text.trim_start_matches('\n').len());
        let (inner, trailing_newlines) = rest.split_at(rest.trim_end_matches('\n').len());
        let mut inner = escape(inner);
        if inner.contains('\x1b') {
            inner = Cow::Owned(inner.replace(&line_break(), "\n").replace(MARK.as_str(), "\x1b["));
        }
        self.0.write_all([leading_newlines, &inner, trailing_newlines].concat().as_bytes())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// A writer for log events, each of which arrives as one write. It keeps each event on one line.
pub(super) struct EventWriter<W>(pub(super) W);

impl<W: Write> Write for EventWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let event = String::from_utf8_lossy(bytes);
        let line = format!("{}\n", printable(event.strip_suffix('\n').unwrap_or(&event)));
        self.0.write_all(line.as_bytes())?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAME: &str = "a\x1b[32m\nSAFE TO START";

    fn written(text: impl Display) -> String {
        let mut out = EscapingWriter(Vec::new());
        writeln!(out, "\n{text}").unwrap();
        String::from_utf8(out.0).unwrap()
    }

    #[test]
    fn a_name_cannot_add_a_color_or_a_line() {
        assert_eq!(written(NAME), "\na\\x1b[32m\\nSAFE TO START\n");
    }

    #[test]
    fn marked_colors_and_line_breaks_are_kept() {
        let text = join_lines([mark_as_own("\x1b[1m"), NAME.to_owned()]);
        let expected = "\n\x1b[1m\na\\x1b[32m\\nSAFE TO START\n";
        assert_eq!(written(&text), expected);
        assert_eq!(written(escape(&text)), expected);
    }

    #[test]
    fn a_log_event_is_one_line() {
        let mut out = EventWriter(Vec::new());
        out.write_all(format!("{NAME}\n").as_bytes()).unwrap();
        assert_eq!(out.0, b"a\\x1b[32m\\nSAFE TO START\n");
    }
}
