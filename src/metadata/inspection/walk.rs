//! Splits a segment or a snapshot of the metadata log into valid batches and the invalid bytes between them.

use crate::format::batch::{FrameEnd, LOG_OVERHEAD, frame};
use crate::format::record_batch::{Batch, BatchError, BatchHeader, HEADER_LEN, MAGIC, UncheckedBatch, crc_matches};
use crate::format::zeros::are_zeros;
use crate::metadata::metadata_dir::READ_WINDOW_BYTES;
use crate::terms::limits;

/// The size of a batch that holds one no-op record. No record that changes metadata is this small.
const NO_OP_BATCH_BYTES: u64 = 72;

/// The size of the batch that holds a snapshot's footer.
const FOOTER_BATCH_BYTES: u64 = 75;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BadBytesKind {
    /// The file ends inside the batch.
    Incomplete,
    Zeros,
    Checksum,
    Length,
    Magic(i8),
    /// The bytes do not look like a batch at all.
    Garbage,
}

/// A range of bytes that holds no valid batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BadBytes {
    pub(crate) kind: BadBytesKind,
    /// The bytes up to the next valid batch, or to the end of the file.
    pub(crate) len: u64,
    /// The size of the batch: `len`, or for an incomplete batch what its length field says.
    pub(crate) batch_bytes: Option<u64>,
    /// The number of records by the header of an incomplete batch.
    pub(crate) declared_record_count: Option<i32>,
    /// Whether Kafka takes this position for the end of the file and reports no error.
    pub(crate) looks_like_end: bool,
}

impl BadBytes {
    /// Returns whether the range is as small as a no-op, and therefore cannot have held a change of metadata.
    pub(crate) fn has_no_op_size(&self) -> bool {
        self.batch_bytes == Some(NO_OP_BATCH_BYTES)
    }

    /// Returns whether the range at `position` has the size of a footer and ends a snapshot of `file_bytes`.
    pub(super) fn is_footer(&self, position: u64, file_bytes: u64) -> bool {
        self.batch_bytes == Some(FOOTER_BATCH_BYTES) && position + self.len == file_bytes
    }
}

/// What begins at a position of a file.
#[derive(Clone, Copy)]
pub(super) enum WalkItem<'a> {
    Batch(&'a Batch<'a>),
    Bad(BadBytes),
}

/// Calls `visit` with the position of each item in a file of `len` bytes. `read` takes a position and a byte count.
pub(super) fn walk<E>(
    len: u64,
    read: impl FnMut(u64, usize) -> Result<Vec<u8>, E>,
    mut visit: impl FnMut(u64, WalkItem<'_>),
) -> Result<(), E> {
    let mut file = BufferedFile { read, len, start: 0, bytes: Vec::new() };
    let mut position = 0;
    while position < len {
        let kind = match frame(file.bytes_at(position, HEADER_LEN)?, len - position) {
            Err(FrameEnd::EndOfLog) => BadBytesKind::Incomplete,
            Err(FrameEnd::TooSmall { .. }) => BadBytesKind::Garbage,
            Ok(frame) if frame.is_legacy() => BadBytesKind::Magic(frame.magic),
            Ok(frame) => match file.batch_at(position, frame.size)? {
                Ok(batch) => {
                    visit(position, WalkItem::Batch(&batch));
                    position += frame.size;
                    continue;
                }
                Err(BatchError::Crc { .. }) => BadBytesKind::Checksum,
                Err(_) => BadBytesKind::Garbage,
            },
        };
        let end = file.find_next_batch(position + 1)?;
        let range = file.bytes_at(position, cap_to_batch_limit(end - position))?;
        let range = range.get(..cap_to_batch_limit(end - position)).unwrap_or(range);
        visit(position, WalkItem::Bad(classify(kind, range, end - position, end == len)));
        position = end;
    }
    Ok(())
}

/// Refines `kind` now that the extent of the bad range is known. If the range has a valid checksum as a whole, it is
/// one batch in which only the length or the magic is corrupt.
fn classify(kind: BadBytesKind, range: &[u8], len: u64, reaches_end: bool) -> BadBytes {
    // The checksum covers neither the length nor the magic.
    let is_whole_batch = crc_matches(range);
    let refined = match kind {
        _ if are_zeros(range) && range.len() >= LOG_OVERHEAD => BadBytesKind::Zeros,
        BadBytesKind::Magic(_) if is_whole_batch => kind,
        BadBytesKind::Magic(_) => BadBytesKind::Garbage,
        _ if is_whole_batch => BadBytesKind::Length,
        BadBytesKind::Incomplete if !reaches_end => BadBytesKind::Garbage,
        _ => kind,
    };
    let is_incomplete = refined == BadBytesKind::Incomplete;
    // The length field follows the 8 bytes of the base offset.
    let length = range.get(8..).and_then(<[u8]>::first_chunk);
    let declared = length.map(|length| u64::from(u32::from_be_bytes(*length)) + LOG_OVERHEAD as u64);
    let header = if is_incomplete { BatchHeader::decode(range) } else { None };
    BadBytes {
        kind: refined,
        len,
        batch_bytes: if is_incomplete { declared } else { Some(len) },
        declared_record_count: header.map(|header| header.records_count),
        looks_like_end: kind == BadBytesKind::Incomplete,
    }
}

fn cap_to_batch_limit(bytes: u64) -> usize {
    usize::try_from(bytes).unwrap_or(limits::METADATA_BATCH.len()).min(limits::METADATA_BATCH.len())
}

struct BufferedFile<R> {
    read: R,
    len: u64,
    /// The position in the file at which `bytes` begin.
    start: u64,
    bytes: Vec<u8>,
}

impl<E, R: FnMut(u64, usize) -> Result<Vec<u8>, E>> BufferedFile<R> {
    /// Returns the bytes from `position` on: at least `count`, unless the file ends.
    #[inline]
    fn bytes_at(&mut self, position: u64, count: usize) -> Result<&[u8], E> {
        let end = (position + count as u64).min(self.len);
        if position < self.start || end > self.start + self.bytes.len() as u64 {
            self.bytes = (self.read)(position, count.max(READ_WINDOW_BYTES))?;
            self.start = position;
        }
        Ok(self.bytes.get(cap_to_batch_limit(position - self.start)..).unwrap_or_default())
    }

    #[inline]
    fn batch_at(&mut self, position: u64, size: u64) -> Result<Result<Batch<'_>, BatchError>, E> {
        let bytes = self.bytes_at(position, cap_to_batch_limit(size))?;
        Ok(UncheckedBatch::split_first(bytes).and_then(|(batch, _)| batch.check_crc()))
    }

    /// Returns the position of the first valid batch from `from` on, or the length of the file.
    fn find_next_batch(&mut self, from: u64) -> Result<u64, E> {
        for position in from..self.len {
            let Some(header) = BatchHeader::decode(self.bytes_at(position, HEADER_LEN)?) else {
                break;
            };
            // Metadata batches have no producer. That rules out nearly all positions without a checksum.
            let is_candidate = header.magic == MAGIC
                && header.producer_id.0 == -1
                && header.base_sequence == -1
                && header.size() <= self.len - position;
            if is_candidate && self.batch_at(position, header.size())?.is_ok() {
                return Ok(position);
            }
        }
        Ok(self.len)
    }
}
