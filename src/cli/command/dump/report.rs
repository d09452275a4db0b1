//! Writes the rows of a dump as text or JSON, and counts the findings.

use std::fmt::{self, Display, Write as _};
use std::io::{self, BufWriter, Write};

use serde::Serialize;

use crate::present::dump::Row;
use crate::terms::printable::excerpt;

/// How many characters of a finding are shown. It may quote a damaged file.
const MAX_TEXT: usize = 4096;
/// The most bytes of a row that are held in memory.
const PIECE: usize = 16 << 10;

/// The severity of a finding. The names are those of the other commands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Severity {
    Warning,
    Loss,
    Fatal,
}

impl Severity {
    fn name(self) -> &'static str {
        match self {
            Self::Warning => "warning",
            Self::Loss => "loss",
            Self::Fatal => "fatal",
        }
    }
}

/// Writes rows and counts the findings.
pub(super) struct Report<'a> {
    out: &'a mut dyn Write,
    is_json: bool,
    file: String,
    findings: u64,
}

impl<'a> Report<'a> {
    /// Returns a report on the file called `file`.
    pub(super) fn new(out: &'a mut dyn Write, is_json: bool, file: String) -> Self {
        Self { out, is_json, file, findings: 0 }
    }

    pub(super) fn findings(&self) -> u64 {
        self.findings
    }

    pub(super) fn row(&mut self, row: &(impl Display + Serialize)) -> io::Result<()> {
        if self.is_json {
            let mut out = BufWriter::with_capacity(PIECE, &mut *self.out);
            serde_json::to_writer(&mut out, row)?;
            out.write_all(b"\n")?;
            // `flush` would also flush `out`, with a system call for each row.
            out.into_inner()?;
            return Ok(());
        }
        let mut pieces = Pieces { out: self.out, text: String::new(), written: Ok(()) };
        let _ = write!(pieces, "{row}");
        pieces.written?;
        writeln!(pieces.out, "{}", pieces.text)
    }

    pub(super) fn finding(
        &mut self,
        code: &'static str,
        severity: Severity,
        position: u64,
        text: impl Into<String>,
    ) -> io::Result<()> {
        self.findings += 1;
        let row = Row::new("finding")
            .with("code", code)
            .with("severity", severity.name())
            .with("file", self.file.as_str())
            .with("position", position)
            .with("text", excerpt(&text.into(), MAX_TEXT).into_owned());
        self.row(&row)
    }
}

/// Passes a long row on in pieces. The terminal's writer holds all text of one `write!` in memory to escape it.
struct Pieces<'a> {
    out: &'a mut dyn Write,
    text: String,
    written: io::Result<()>,
}

impl fmt::Write for Pieces<'_> {
    fn write_str(&mut self, mut rest: &str) -> fmt::Result {
        while self.text.len() + rest.len() > PIECE {
            let mut end = PIECE - self.text.len();
            while !rest.is_char_boundary(end) {
                end -= 1;
            }
            let (start, after) = rest.split_at(end);
            self.written = write!(self.out, "{}{start}", self.text);
            self.written.as_ref().map_err(|_| fmt::Error)?;
            self.text.clear();
            rest = after;
        }
        self.text.push_str(rest);
        Ok(())
    }
}
