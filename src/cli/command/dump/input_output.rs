//! Reads the file that `krescue dump` decodes, and writes the decoded rows as text or JSON. All decoders use this.

use std::fmt::{self, Display, Write as _};
use std::io::{self, BufWriter, Write};
use std::path::{Path, PathBuf};

use serde::Serialize;

use crate::disk::{DiskAction, DiskError, ReadAt, RealStorage, Storage as _};
use crate::log::Severity;
use crate::ops::{ErrorCode, OpError};
use crate::present::dump::DumpRow;
use crate::terms::printable::excerpt;

pub(super) const READ_SIZE: usize = 1 << 20;

/// How many characters of a finding are shown. It may quote a damaged file.
const MAX_FINDING_CHARS: usize = 4096;

/// The most bytes of a row that are held in memory.
const MAX_PIECE_BYTES: usize = 16 << 10;

/// A file and its length when it was opened.
pub(super) struct DumpedFile {
    path: PathBuf,
    file: Box<dyn ReadAt>,
    pub(super) len: u64,
}

impl DumpedFile {
    pub(super) fn open(path: &Path) -> Result<Self, OpError> {
        let open_error =
            |error: &DiskError| OpError::failed("cannot dump the file").code(ErrorCode::FileUnreadable).because(error);
        let file = RealStorage.open(path).map_err(|error| open_error(&error))?;
        let len = file.file_len().map_err(|error| open_error(&DiskError::new(DiskAction::Stat, path, error)))?;
        file.advise_sequential();
        Ok(Self { path: path.to_owned(), file, len })
    }

    /// Reads `count` bytes at `position`, or fewer at the end of the file.
    pub(super) fn read(&self, position: u64, count: usize) -> Result<Vec<u8>, OpError> {
        let remaining = self.len.saturating_sub(position);
        let mut bytes = vec![0; usize::try_from(remaining).unwrap_or(count).min(count)];
        let done = self.file.fill(&mut bytes, position).map_err(|error| {
            let error = DiskError::new(DiskAction::Read, &self.path, error).at(position);
            OpError::failed("cannot read the file").code(ErrorCode::FileUnreadable).because(&error)
        })?;
        bytes.truncate(done);
        Ok(bytes)
    }

    /// Reads the whole file. The caller has checked its length.
    pub(super) fn read_all(&self) -> Result<Vec<u8>, OpError> {
        self.read(0, usize::MAX)
    }

    /// Returns the position of the first non-zero byte at or after `position`, or the file's length if there is none.
    pub(super) fn first_non_zero(&self, position: u64) -> Result<u64, OpError> {
        let mut at = position;
        loop {
            let bytes = self.read(at, READ_SIZE)?;
            if bytes.is_empty() {
                return Ok(at);
            }
            if let Some(index) = bytes.iter().position(|byte| *byte != 0) {
                return Ok(at + index as u64);
            }
            at += bytes.len() as u64;
        }
    }
}

/// The bytes of the last read, from position `start`. They save a system call for each small batch.
#[derive(Default)]
pub(super) struct CachedRange {
    start: u64,
    bytes: Vec<u8>,
}

impl CachedRange {
    /// Returns `count` bytes at `position`, or fewer at the end of the file.
    pub(super) fn get(&mut self, source: &DumpedFile, position: u64, count: usize) -> Result<&[u8], OpError> {
        let remaining = source.len.saturating_sub(position);
        let count = usize::try_from(remaining).unwrap_or(count).min(count);
        let skip = position.checked_sub(self.start).and_then(|skip| usize::try_from(skip).ok());
        let range = match skip.map(|skip| skip..skip.saturating_add(count)) {
            Some(cached) if cached.end <= self.bytes.len() => cached,
            _ => {
                self.bytes = source.read(position, count.max(READ_SIZE))?;
                self.start = position;
                0..count.min(self.bytes.len())
            }
        };
        Ok(self.bytes.get(range).unwrap_or_default())
    }
}

/// Writes rows and counts the findings.
pub(super) struct DumpReport<'a> {
    out: &'a mut dyn Write,
    is_json: bool,
    file_name: String,
    pub(super) findings: u64,
}

impl<'a> DumpReport<'a> {
    pub(super) fn new(out: &'a mut dyn Write, is_json: bool, file_name: String) -> Self {
        Self { out, is_json, file_name, findings: 0 }
    }

    pub(super) fn row(&mut self, row: &(impl Display + Serialize)) -> io::Result<()> {
        if self.is_json {
            let mut out = BufWriter::with_capacity(MAX_PIECE_BYTES, &mut *self.out);
            serde_json::to_writer(&mut out, row)?;
            out.write_all(b"\n")?;
            // `flush` would also flush `out`, with a system call for each row.
            out.into_inner()?;
            return Ok(());
        }
        let mut pieces = PiecewiseWriter { out: self.out, pending: String::new(), result: Ok(()) };
        let _ = write!(pieces, "{row}");
        pieces.result?;
        writeln!(pieces.out, "{}", pieces.pending)
    }

    pub(super) fn finding(
        &mut self,
        code: &'static str,
        severity: Severity,
        position: u64,
        text: impl Into<String>,
    ) -> io::Result<()> {
        self.findings += 1;
        let severity = match severity {
            Severity::Routine => "routine",
            Severity::Warning => "warning",
            Severity::Loss => "loss",
            Severity::Fatal => "fatal",
        };
        let row = DumpRow::new("finding")
            .with("code", code)
            .with("severity", severity)
            .with("file", self.file_name.as_str())
            .with("position", position)
            .with("text", excerpt(&text.into(), MAX_FINDING_CHARS).into_owned());
        self.row(&row)
    }
}

/// Passes a long row on in pieces. The terminal's writer holds all text of one `write!` in memory to escape it.
struct PiecewiseWriter<'a> {
    out: &'a mut dyn Write,
    pending: String,
    /// The result of the last write, because `fmt::Error` cannot carry an I/O error.
    result: io::Result<()>,
}

impl fmt::Write for PiecewiseWriter<'_> {
    fn write_str(&mut self, mut rest: &str) -> fmt::Result {
        while self.pending.len() + rest.len() > MAX_PIECE_BYTES {
            let (start, after) = rest.split_at(rest.floor_char_boundary(MAX_PIECE_BYTES - self.pending.len()));
            self.result = write!(self.out, "{}{start}", self.pending);
            self.result.as_ref().map_err(|_| fmt::Error)?;
            self.pending.clear();
            rest = after;
        }
        self.pending.push_str(rest);
        Ok(())
    }
}
