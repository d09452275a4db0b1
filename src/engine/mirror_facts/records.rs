//! Reads a partition's records in order, as a `read_committed` consumer sees them.

use std::collections::BTreeMap;
use std::path::Path;

use super::batches::each_batch_from;
use crate::disk::{DiskError, ReadOptions, Storage, WindowBuffer};
use crate::engine::segments::last_position_before;
use crate::mirror::{CommittedRecords, InternalRecord};
use crate::terms::{Offset, Timestamp};

/// The result of reading one partition.
#[derive(Debug, Default)]
pub(super) struct ReadLog {
    /// The offset after the last batch.
    pub(super) log_end_offset: Option<Offset>,
    /// The timestamp of the last batch.
    pub(super) newest_timestamp: Option<Timestamp>,
    /// The file name and a message for each part that was skipped.
    pub(super) findings: Vec<(String, String)>,
}

/// Reads segments one after the other.
pub(super) struct RecordReader<'a> {
    pub(super) storage: &'a dyn Storage,
    pub(super) manner: ReadOptions<'a>,
    pub(super) buffer: &'a mut WindowBuffer,
    pub(super) records: CommittedRecords,
    /// How many bytes at the start of a segment are not needed, by its base offset.
    pub(super) skipped_heads: BTreeMap<Offset, u64>,
}

impl RecordReader<'_> {
    /// Reads the segments of `dir` in order, and passes each committed record that has a key to `on_record`.
    ///
    /// A corrupt batch is skipped and reported. Bytes that cannot be framed as a batch end their segment. With
    /// `tail`, only about that many bytes at the end of the log are read.
    pub(super) fn read(
        &mut self,
        dir: &Path,
        segments: &[(Offset, String)],
        tail: Option<u64>,
        on_record: &mut dyn FnMut(&InternalRecord<'_>),
    ) -> Result<ReadLog, DiskError> {
        let mut read = ReadLog::default();
        let start = tail.and_then(|bytes| self.start_of_tail(dir, segments, bytes));
        let (first, mut position) = start.unwrap_or_default();
        for (base, name) in segments.iter().skip(first) {
            self.records.reaches(*base);
            position = position.max(self.skipped_heads.get(base).copied().unwrap_or(0));
            self.segment(&dir.join(name), name, position, &mut read, on_record)?;
            position = 0;
        }
        read.log_end_offset = self.records.log_end_offset();
        read.newest_timestamp = self.records.newest_timestamp();
        if self.records.dropped() > 0 {
            let text = format!("skipped {} records of open transactions: too many to buffer", self.records.dropped());
            read.findings.push((dir.display().to_string(), text));
        }
        Ok(read)
    }

    /// Returns the number of the segment and the position of a batch that at least `bytes` follow.
    fn start_of_tail(&self, dir: &Path, segments: &[(Offset, String)], mut bytes: u64) -> Option<(usize, u64)> {
        for (number, (_, name)) in segments.iter().enumerate().rev() {
            let path = dir.join(name);
            let len = self.storage.stat(&path).ok()?.len;
            if let Some(limit) = len.checked_sub(bytes) {
                let index = self.storage.open(&path.with_extension("index")).ok();
                let found = index.and_then(|file| last_position_before(&*file, file.file_len().ok()?, limit).ok());
                return Some((number, found.map_or(0, |position| position.0)));
            }
            bytes -= len;
        }
        None
    }

    fn segment(
        &mut self,
        path: &Path,
        name: &str,
        position: u64,
        read: &mut ReadLog,
        on_record: &mut dyn FnMut(&InternalRecord<'_>),
    ) -> Result<(), DiskError> {
        let records = &mut self.records;
        let skipped = each_batch_from(self.storage, path, position, self.manner, self.buffer, &mut |framed, batch| {
            records.push(framed, batch, on_record)
        })?;
        let named = skipped.into_iter().map(|text| (name.to_owned(), text));
        read.findings.extend(named);
        Ok(())
    }
}
