//! Reads a partition in order: the complete batches of each segment, or the records as a `read_committed` consumer sees
//! them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::disk::{DiskError, ListedEntry, ReadOptions, SegmentBytes, Storage, WindowBuffer};
use crate::engine::retention::last_position_before;
use crate::format::batch::{Frame, FrameEnd, HEADER_UP_TO_MAGIC, frame};
use crate::format::file_name::{FileKind, PartitionFile};
use crate::mirror::{CommittedRecords, InternalRecord};
use crate::terms::{Offset, limits};

pub(super) struct RecordReader<'a> {
    pub(super) storage: &'a dyn Storage,
    pub(super) options: ReadOptions<'a>,
    pub(super) buffer: &'a mut WindowBuffer,
    pub(super) records: CommittedRecords,
    /// How many bytes at the start of a segment are not needed, by its base offset.
    pub(super) skipped_heads: BTreeMap<Offset, u64>,
}

impl RecordReader<'_> {
    /// Reads the segments of `dir` in order, and passes each committed record that has a key to `on_record`.
    ///
    /// A corrupt batch is skipped and reported. Bytes that cannot be framed as a batch end their segment. With
    /// `tail_bytes`, only about that much of the log's end is read. Returns a path and a message per skipped part.
    pub(super) fn read(
        &mut self,
        dir: &Path,
        segments: &[(Offset, String)],
        tail_bytes: Option<u64>,
        on_record: &mut dyn FnMut(&InternalRecord<'_>),
    ) -> Result<Vec<(PathBuf, String)>, DiskError> {
        let mut findings = vec![];
        let start = tail_bytes.and_then(|bytes| self.start_of_tail(dir, segments, bytes));
        let (first, mut position) = start.unwrap_or_default();
        for (base, name) in segments.iter().skip(first) {
            self.records.raise_log_end_offset(*base);
            position = position.max(self.skipped_heads.get(base).copied().unwrap_or(0));
            let on_batch: &mut OnBatch<'_> = &mut |framed, batch| self.records.push(framed, batch, on_record);
            let path = dir.join(name);
            let skipped = for_each_batch(self.storage, &path, position, self.options, self.buffer, on_batch)?;
            findings.extend(skipped.into_iter().map(|text| (path.clone(), text)));
            position = 0;
        }
        if self.records.dropped_records() > 0 {
            let text =
                format!("skipped {} records of open transactions: too many to buffer", self.records.dropped_records());
            findings.push((dir.to_owned(), text));
        }
        Ok(findings)
    }

    /// Returns the index of the segment and the position of a batch that at least `bytes` follow.
    fn start_of_tail(&self, dir: &Path, segments: &[(Offset, String)], mut bytes: u64) -> Option<(usize, u64)> {
        for (segment_index, (_, name)) in segments.iter().enumerate().rev() {
            let path = dir.join(name);
            let len = self.storage.stat(&path).ok()?.len;
            if let Some(limit) = len.checked_sub(bytes) {
                let index = self.storage.open(&path.with_extension("index")).ok();
                let found = index.and_then(|file| last_position_before(&*file, file.file_len().ok()?, limit).ok());
                return Some((segment_index, found.map_or(0, |position| position.0)));
            }
            bytes -= len;
        }
        None
    }
}

/// Returns the base offset, file name and length of each segment in a partition directory, in offset order.
pub(in crate::engine) fn segments_in(
    storage: &dyn Storage,
    dir: &Path,
) -> Result<Vec<(Offset, String, u64)>, DiskError> {
    let segment = |entry: ListedEntry| {
        let base = PartitionFile::parse(&entry.name).offset_of_kind(FileKind::Log)?;
        Some((base, entry.name, entry.stat.len))
    };
    let mut segments: Vec<_> = storage.list(dir)?.into_iter().filter_map(segment).collect();
    segments.sort_unstable();
    Ok(segments)
}

/// Receives one batch. An error describes what is wrong with it.
pub(super) type OnBatch<'a> = dyn FnMut(Frame, &[u8]) -> Result<(), String> + 'a;

/// Passes each batch of a segment from byte `start` on to `on_batch`. Returns a message for each skipped part.
///
/// A batch that `on_batch` rejects is skipped. Bytes that cannot be framed as a batch end the segment.
pub(in crate::engine) fn for_each_batch(
    storage: &dyn Storage,
    path: &Path,
    start: u64,
    options: ReadOptions<'_>,
    buffer: &mut WindowBuffer,
    on_batch: &mut OnBatch<'_>,
) -> Result<Vec<String>, DiskError> {
    let len = storage.stat(path)?.len;
    let file = storage.open(path)?;
    let mut bytes = SegmentBytes::new(file, path, len, buffer, options);
    let mut skipped = vec![];
    let mut position = start.min(len);
    let mut needed = HEADER_UP_TO_MAGIC;
    loop {
        // Requesting a window moves bytes in the buffer, so consume all batches of one window first. The inner loop
        // yields the bytes that the next window must have.
        let window = bytes.window(position, needed)?;
        let mut rest = window;
        needed = loop {
            let bytes_left = len - position;
            // If the first batch of a window is incomplete, the file was truncated in the meantime.
            let is_first = rest.len() == window.len();
            if !is_first && rest.len() < HEADER_UP_TO_MAGIC && (rest.len() as u64) < bytes_left {
                break HEADER_UP_TO_MAGIC;
            }
            let framed = match frame(rest, bytes_left) {
                Ok(framed) => framed,
                Err(end) => {
                    skipped.extend(describe_unframed(end, position, bytes_left));
                    return Ok(skipped);
                }
            };
            let size = usize::try_from(framed.size).unwrap_or(usize::MAX);
            let is_within_limit = framed.size <= limits::WHOLE_BATCH.bytes();
            let was_requested_whole = is_first && needed >= size;
            if is_within_limit && rest.len() < size && !was_requested_whole {
                break size;
            }
            let whole = if is_within_limit { rest.get(..size) } else { None };
            let result = match whole {
                None => Err(format!("a batch of {} bytes exceeds the limit of {}", framed.size, limits::WHOLE_BATCH)),
                Some(batch) => on_batch(framed, batch),
            };
            if let Err(text) = result {
                skipped.push(format!("skipped the batch at byte {position}: {text}"));
            }
            position += framed.size;
            rest = rest.get(size..).unwrap_or_default();
        };
    }
}

/// Describes bytes that are not a batch; `None` at the end of the file.
fn describe_unframed(end: FrameEnd, position: u64, bytes_left: u64) -> Option<String> {
    let what = match end {
        FrameEnd::EndOfLog => "incomplete batch",
        FrameEnd::TooSmall { .. } => "invalid batch header",
    };
    (bytes_left > 0).then(|| format!("{what} at byte {position}, {bytes_left} bytes before the end"))
}
