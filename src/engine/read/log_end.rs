//! Finds where a log ends without a recovery, by reading only the end of a segment.
//!
//! A corrupt batch ends the log, as it does in recovery.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use crate::disk::{DiskEntryKind, DiskError, ReadOptions, SegmentBytes, Storage, WindowBuffer};
use crate::engine::retention::{last_position_before, tail_starts};
use crate::format::batch::frame;
use crate::format::file_name::{FileKind, PartitionFile};
use crate::format::record_batch::{BatchHeader, HEADER_LEN, crc_matches};
use crate::terms::{Offset, Position, Timestamp, limits};

/// A segment's `.log` file, and the batch from which it is read.
#[derive(Debug, Clone, Copy)]
pub(super) struct SegmentTail<'a> {
    pub(super) path: &'a Path,
    pub(super) base_offset: Offset,
    pub(super) len: u64,
    /// The position of a batch. `None` stands for that of the last index entry.
    pub(super) start_position: Option<u64>,
}

/// What the valid batches at the end of a segment show.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) struct SegmentEnd {
    /// The offset after the last valid batch, or the base offset if there is none.
    pub(in crate::engine) next_offset: Offset,
    /// The header of the last valid batch. A message of magic 0 or 1 has none.
    pub(super) last_header: Option<BatchHeader>,
    /// The highest producer id in the batches that were read, or -1.
    pub(super) highest_producer_id: i64,
    /// The position after the last valid batch.
    pub(super) valid_len: u64,
}

impl SegmentEnd {
    /// Returns the largest timestamp of the last batch.
    pub(in crate::engine) fn newest_timestamp(&self) -> Option<Timestamp> {
        self.last_header.map(|header| header.max_timestamp).filter(|timestamp| timestamp.0 >= 0)
    }
}

/// Finds the end of the log whose last segment is the file at `path`.
pub(in crate::engine) fn read_segment_end(
    storage: &dyn Storage,
    path: &Path,
    base_offset: Offset,
    options: ReadOptions<'_>,
    buffer: &mut WindowBuffer,
) -> Result<SegmentEnd, DiskError> {
    let len = storage.stat(path)?.len;
    SegmentTail { path, base_offset, len, start_position: None }.find_end(storage, options, buffer)
}

/// Returns the offsets from the first segment of the partition dir `dir` to its log end.
pub(crate) fn read_offset_range(
    storage: &dyn Storage,
    dir: &Path,
    options: ReadOptions<'_>,
    buffer: &mut WindowBuffer,
) -> Result<Range<Offset>, DiskError> {
    let listed = storage.list(dir)?;
    let files = listed.iter().filter(|entry| entry.stat.kind == DiskEntryKind::File && entry.is_utf8);
    let segments =
        files.filter_map(|file| Some((PartitionFile::parse(&file.name).offset_of_kind(FileKind::Log)?, &*file.name)));
    let segments: BTreeMap<Offset, &str> = segments.collect();
    let (Some(first), Some((last, name))) = (segments.keys().next(), segments.last_key_value()) else {
        return Ok(Offset::ZERO..Offset::ZERO);
    };
    Ok(*first..read_segment_end(storage, &dir.join(name), *last, options, buffer)?.next_offset)
}

/// Returns the last position before `end` that the offset index of the segment `log` has; `None` if it is unreadable.
pub(super) fn last_indexed_position(storage: &dyn Storage, log: &Path, end: u64) -> Option<u64> {
    let index = storage.open(&log.with_extension("index")).ok()?;
    Some(last_position_before(index.as_ref(), index.opened_len().ok()?, end).ok()?.0)
}

impl SegmentTail<'_> {
    /// Reads up to the first batch that is not valid.
    pub(super) fn find_end(
        self,
        storage: &dyn Storage,
        options: ReadOptions<'_>,
        buffer: &mut WindowBuffer,
    ) -> Result<SegmentEnd, DiskError> {
        self.visit_batches(storage, options, buffer, &mut |_, _| ())
    }

    /// Reads up to the first batch that is not valid, and passes each valid batch of magic 2 with its bytes to `visit`.
    /// If no valid batch is at the last index entry, it starts from an earlier one.
    pub(super) fn visit_batches(
        self,
        storage: &dyn Storage,
        options: ReadOptions<'_>,
        buffer: &mut WindowBuffer,
        visit: &mut impl FnMut(&BatchHeader, &[u8]),
    ) -> Result<SegmentEnd, DiskError> {
        // A missing or corrupt index only makes the search slower.
        let starts = match self.start_position {
            Some(start) => vec![Position(start)],
            None => self.indexed_starts(storage).unwrap_or_default(),
        };
        let (fallback, preferred) = starts.split_last().unwrap_or((&Position(0), &[]));
        let mut bytes = SegmentBytes::new(storage.open(self.path)?, self.path, self.len, buffer, options);
        for start in preferred {
            let end = self.walk(&mut bytes, start.0, visit)?;
            if end.valid_len > start.0 {
                return Ok(end);
            }
            bytes.rewind();
        }
        self.walk(&mut bytes, fallback.0, visit)
    }

    /// Returns the positions to try as the start, the one nearest to the end first.
    fn indexed_starts(self, storage: &dyn Storage) -> Option<Vec<Position>> {
        let index = storage.open(&self.path.with_extension("index")).ok()?;
        tail_starts(index.as_ref(), index.opened_len().ok()?, self.len).ok()
    }

    /// Reads the valid batches from the position `start` on.
    fn walk(
        self,
        bytes: &mut SegmentBytes<'_>,
        start: u64,
        visit: &mut impl FnMut(&BatchHeader, &[u8]),
    ) -> Result<SegmentEnd, DiskError> {
        let mut end =
            SegmentEnd { next_offset: self.base_offset, last_header: None, highest_producer_id: -1, valid_len: start };
        let mut window: &[u8] = &[];
        loop {
            let remaining = self.len.saturating_sub(end.valid_len);
            match next_batch(window, remaining) {
                NextBatch::NeedsBytes(count) => {
                    window = bytes.window(end.valid_len, count)?;
                    let has_shrunk = window.len() < count;
                    if has_shrunk {
                        return Ok(end);
                    }
                }
                // A first batch that is below the base offset cannot belong to this segment.
                NextBatch::Valid { size, next_offset, header }
                    if end.valid_len > start || next_offset > self.base_offset =>
                {
                    if let Some(header) = &header {
                        visit(header, window.get(..size).unwrap_or_default());
                    }
                    let producer_id = header.map_or(-1, |header| header.producer_id.0);
                    end.highest_producer_id = end.highest_producer_id.max(producer_id);
                    end.next_offset = next_offset;
                    end.last_header = header;
                    end.valid_len += size as u64;
                    window = window.get(size..).unwrap_or_default();
                }
                NextBatch::Valid { .. } | NextBatch::Invalid => return Ok(end),
            }
        }
    }
}

/// What the bytes at a position hold.
enum NextBatch {
    Valid {
        size: usize,
        next_offset: Offset,
        header: Option<BatchHeader>,
    },
    /// This many bytes are needed to decide. The file has them.
    NeedsBytes(usize),
    Invalid,
}

/// Checks the batch at the start of `bytes`. The file has `remaining` bytes from there.
fn next_batch(bytes: &[u8], remaining: u64) -> NextBatch {
    let header_len = usize::try_from(remaining).map_or(HEADER_LEN, |remaining| remaining.min(HEADER_LEN));
    if bytes.len() < header_len {
        return NextBatch::NeedsBytes(header_len);
    }
    let Ok(framed) = frame(bytes, remaining) else {
        return NextBatch::Invalid;
    };
    let size = usize::try_from(framed.size).unwrap_or(usize::MAX);
    if framed.is_legacy() {
        return NextBatch::Valid { size, next_offset: framed.offset.plus(1), header: None };
    }
    let Some(header) = BatchHeader::decode(bytes) else {
        return NextBatch::Invalid;
    };
    // A larger batch is not read into memory, so its checksum stays unchecked.
    if size <= limits::WHOLE_BATCH.len() {
        match bytes.get(..size) {
            None => return NextBatch::NeedsBytes(size),
            Some(batch) if !crc_matches(batch) => return NextBatch::Invalid,
            Some(_) => {}
        }
    }
    NextBatch::Valid { size, next_offset: header.next_offset(), header: Some(header) }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU64;

    use super::*;
    use crate::disk::{ReadRateLimiter, RealStorage};
    use crate::format::offset_index::{self, OffsetEntry};
    use crate::format::record_batch::tests::case_batch;

    const BATCH: u64 = 1151;

    /// Returns `count` batches of ten offsets each, from offset 100 on.
    fn batches(count: i64) -> Vec<u8> {
        (0..count).flat_map(|number| case_batch(100 + 10 * number, 5000)).collect()
    }

    fn index_at(positions: &[u64]) -> Vec<u8> {
        let entry = |position: &u64| OffsetEntry { relative_offset: 9, position: i32::try_from(*position).unwrap() };
        offset_index::encode(&positions.iter().map(entry).collect::<Vec<_>>())
    }

    /// Returns the log end offset, and the bytes of the segment that were read to find it.
    fn end_of(segment: &[u8], index: &[u8]) -> (i64, u64) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("00000000000000000100.log");
        std::fs::write(&path, segment).unwrap();
        std::fs::write(path.with_extension("index"), index).unwrap();
        let pace = ReadRateLimiter::unlimited();
        let counter = AtomicU64::new(0);
        let options = ReadOptions { pace: &pace, keeps_cache: true, counter: &counter };
        let end = read_segment_end(&RealStorage, &path, Offset(100), options, &mut WindowBuffer::default()).unwrap();
        (end.next_offset.0, counter.into_inner())
    }

    #[test]
    fn only_the_bytes_from_the_last_index_entry_in_the_segment_are_read() {
        let trimmed = index_at(&[4 * BATCH, 8 * BATCH]);
        let preallocated = [trimmed.clone(), vec![0; 8000]].concat();
        let past_the_end = index_at(&[4 * BATCH, 8 * BATCH, 12 * BATCH]);
        for index in [trimmed, preallocated, past_the_end] {
            assert_eq!(end_of(&batches(10), &index), (200, 2 * BATCH));
        }
    }

    #[test]
    fn a_length_that_ends_in_the_last_indexed_batch_causes_no_full_read() {
        let growing = &batches(1000)[..usize::try_from(998 * BATCH + 100).unwrap()];
        let (end, read) = end_of(growing, &index_at(&[994 * BATCH, 998 * BATCH]));
        assert_eq!(end, 10_080);
        assert!(read < 5 * BATCH, "{read}");
    }

    #[test]
    fn a_segment_of_several_windows_without_index_entries_is_read_once() {
        assert_eq!(end_of(&batches(1000), &[]), (10_100, 1000 * BATCH));
    }

    #[test]
    fn an_index_entry_that_points_to_no_batch_is_ignored() {
        assert_eq!(end_of(&batches(10), &index_at(&[8 * BATCH + 100])).0, 200);
    }

    #[test]
    fn a_torn_or_corrupt_batch_ends_the_log() {
        let mut segment = batches(3);
        assert_eq!(end_of(&segment[..segment.len() - 1], &[]).0, 120);
        segment[1300] ^= 1;
        assert_eq!(end_of(&segment, &[]).0, 110);
        assert_eq!(end_of(&[], &[]), (100, 0));
    }
}
