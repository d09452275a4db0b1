//! Writes records to a new file, in the format of `krescue export`.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use super::PartitionRecords;
use crate::disk::{RealStorage, confined_to, files};
use crate::engine::{ExportFilter, ExportSink, ExportedRecord, Isolation, RecordLines, Skipped};
use crate::ops::OpError;
use crate::present::text::plural;
use crate::terms::{Offset, Timestamp};

struct Sink<'a> {
    lines: RecordLines<&'a File>,
    skipped: u64,
}

impl ExportSink for Sink<'_> {
    fn record(&mut self, record: &ExportedRecord<'_>) -> io::Result<()> {
        self.lines.write(record)
    }

    fn skipped(&mut self, _: &Skipped) {
        self.skipped += 1;
    }

    fn progress(&mut self, _: u64) {}
}

impl PartitionRecords {
    /// Exports the committed records from `from` on, and returns the result as sentences.
    ///
    /// Only the user can read the file. It gets its name once it is complete, and never replaces another one. In a
    /// demo, a relative path starts at its folder.
    pub(crate) fn export(&self, from: Offset, file: &Path, log_dirs: &[PathBuf]) -> Result<String, OpError> {
        let failed = |error: io::Error| OpError::failed(format!("cannot write {}: {error}", file.display()));
        let file =
            confined_to().map_or_else(|| std::path::absolute(file), |folder| Ok(folder.join(file))).map_err(failed)?;
        let folder = file.parent().unwrap_or(&file).canonicalize().map_err(failed)?;
        if log_dirs.iter().flat_map(|dir| dir.canonicalize()).any(|dir| folder.starts_with(dir)) {
            return Err(OpError::refused("an export cannot be written into a log dir"));
        }
        if file.symlink_metadata().is_ok() {
            let text = format!("{} already exists. Choose another name", file.display());
            return Err(OpError::refused(text));
        }
        let partial = files::TempFile::beside(&file).map_err(failed)?;
        let mut sink = Sink { lines: RecordLines::new(&partial.file, false), skipped: 0 };
        let filter = ExportFilter {
            offsets: from..Offset(i64::MAX),
            times: Timestamp(i64::MIN)..Timestamp(i64::MAX),
            isolation: Isolation::ReadCommitted,
            below_log_start: false,
        };
        sink.lines.start(&self.source.partition).map_err(failed)?;
        let counts = self.source.export(&RealStorage, &self.limiter, &filter, &mut sink);
        let counts = counts.map_err(failed)?;
        let skipped = sink.skipped;
        sink.lines.flush().map_err(failed)?;
        partial.file.sync_all().map_err(failed)?;
        partial.keep_as(&file).map_err(failed)?;
        let records = plural(counts.records, "record", "records");
        let left_out = [
            (counts.aborted_records, "aborted record", "aborted records"),
            (counts.below_log_start, "deleted record", "deleted records"),
            (skipped, "damaged or uncommitted range", "damaged or uncommitted ranges"),
        ];
        let left_out = left_out.into_iter().filter(|(count, ..)| *count > 0);
        let left_out: Vec<_> = left_out.map(|(count, one, many)| plural(count, one, many)).collect();
        let done = format!("Exported {records} to {}.", file.display());
        Ok(if left_out.is_empty() { done } else { format!("{done} Left out: {}.", left_out.join(", ")) })
    }
}
