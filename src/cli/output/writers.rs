//! Gives output the form that its reader needs: ASCII only, one line of JSON, or nothing once a pipe is closed.
//!
//! `--ascii` replaces only the symbols that krescue itself prints. Letters are left alone, so a path or a group name in
//! another script can still be read and pasted.

use std::borrow::Cow;
use std::io::{self, Write};

use serde::Serialize;

fn ascii_replacement(symbol: char) -> Option<&'static str> {
    Some(match symbol {
        '█' | '▇' | '┃' => "#",
        '▓' => "%",
        '▒' => ":",
        '░' => ".",
        '─' | '−' | '–' | '—' | '·' => "-",
        '│' => "|",
        '┌' | '┐' | '└' | '┘' | '├' | '┤' | '┬' | '┴' | '┼' | '✓' => "+",
        '•' | '●' => "*",
        '✗' | '×' => "x",
        '…' => "...",
        '→' => "->",
        '←' => "<-",
        '↑' | '▲' => "^",
        '↓' | '▼' | '▾' => "v",
        '›' | '▶' | '▸' => ">",
        '‹' => "<",
        '≤' => "<=",
        '≥' => ">=",
        '≠' => "!=",
        '≈' => "~",
        '±' => "+/-",
        'µ' => "u",
        _ => return None,
    })
}

/// Returns `text` with krescue's symbols replaced.
pub(super) fn to_ascii(text: &str) -> Cow<'_, str> {
    if text.is_ascii() {
        return Cow::Borrowed(text);
    }
    let mut plain = String::with_capacity(text.len());
    for symbol in text.chars() {
        match ascii_replacement(symbol) {
            Some(ascii) => plain.push_str(ascii),
            None => plain.push(symbol),
        }
    }
    Cow::Owned(plain)
}

/// A writer that replaces krescue's symbols. A symbol must arrive within one write, as it does from `write!`.
pub(in crate::cli) struct AsciiWriter<W>(pub(in crate::cli) W);

impl<W: Write> Write for AsciiWriter<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        for chunk in bytes.utf8_chunks() {
            self.0.write_all(to_ascii(chunk.valid()).as_bytes())?;
            self.0.write_all(chunk.invalid())?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// Writes to `inner` until its reader closes the pipe, and discards everything after that.
///
/// `krescue scan --json | head -1` must keep its exit code, and an apply must not stop because its output is no longer
/// read.
pub(in crate::cli) struct IgnoreBrokenPipe<W> {
    inner: W,
    closed: bool,
}

impl<W: Write> IgnoreBrokenPipe<W> {
    pub(in crate::cli) fn new(inner: W) -> Self {
        Self { inner, closed: false }
    }

    fn ignore_broken_pipe<T>(&mut self, result: io::Result<T>, success: T) -> io::Result<T> {
        match result {
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => {
                self.closed = true;
                Ok(success)
            }
            other => other,
        }
    }
}

impl<W: Write> Write for IgnoreBrokenPipe<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.closed {
            return Ok(bytes.len());
        }
        let result = self.inner.write(bytes);
        self.ignore_broken_pipe(result, bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        if self.closed {
            return Ok(());
        }
        let result = self.inner.flush();
        self.ignore_broken_pipe(result, ())
    }
}

pub(in crate::cli) fn write_json_line(out: &mut dyn Write, line: &impl Serialize) -> io::Result<()> {
    serde_json::to_writer(&mut *out, line)?;
    out.write_all(b"\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn symbols_are_replaced_and_names_are_kept() {
        let mut out = AsciiWriter(Vec::new());
        write!(out, "██░ 1 → 2 · /größe/日本…").unwrap();
        out.write_all(b"\xff").unwrap();
        let expected = ["##. 1 -> 2 - /größe/日本...".as_bytes(), b"\xff"].concat();
        assert_eq!(out.0, expected);
    }

    struct Closed;

    impl Write for Closed {
        fn write(&mut self, _: &[u8]) -> io::Result<usize> {
            Err(io::ErrorKind::BrokenPipe.into())
        }

        fn flush(&mut self) -> io::Result<()> {
            Err(io::ErrorKind::BrokenPipe.into())
        }
    }

    #[test]
    fn a_closed_pipe_is_not_an_error() {
        let mut out = IgnoreBrokenPipe::new(Closed);
        assert!(writeln!(out, "a line").is_ok());
        assert!(out.flush().is_ok());
    }
}
