//! Reads batches from any position of a segment, and follows the records of a damaged batch by their length fields.

use std::ops::Range;

use crate::format::Cursor;
use crate::format::batch::{HEADER_UP_TO_MAGIC, frame};
use crate::format::checksum::{crc32, crc32c_append};
use crate::format::compression::Compression;
use crate::format::legacy_message::{self, LegacyHeader};
use crate::format::record_batch::{BatchHeader, CHECKED_FROM, HEADER_LEN, MAGIC};
use crate::terms::{Offset, limits};

/// Larger batches are checksummed in pieces, so that a corrupt length is never allocated.
const CHECKSUM_PIECE_BYTES: u64 = 128 << 10;

/// The most bytes that the varints at the start of a record have.
const MAX_RECORD_PREFIX: u64 = 26;

/// The bytes of one segment. A source that can fail keeps its error for its owner, and returns no bytes from then on.
pub(crate) trait SegmentSource {
    /// Returns `len` bytes from `position`, or fewer at the end of the file. Unreadable bytes are zeros.
    fn read(&mut self, position: u64, len: u64) -> &[u8];

    /// Notes a valid batch that may be asked for again. A source need not keep it.
    fn remember(&mut self, _position: u64, _header: &BatchHeader) {}

    /// Returns the header of a valid batch that was remembered.
    fn remembered(&mut self, _position: u64) -> Option<BatchHeader> {
        None
    }

    /// Checks whether all bytes of a range that was read are really on the disk.
    fn is_readable(&self, _range: Range<u64>) -> bool {
        true
    }
}

impl SegmentSource for &[u8] {
    fn read(&mut self, position: u64, len: u64) -> &[u8] {
        let rest = usize::try_from(position).ok().and_then(|at| self.get(at..)).unwrap_or_default();
        usize::try_from(len).ok().and_then(|len| rest.get(..len)).unwrap_or(rest)
    }
}

/// Returns the unchecked header at `position`.
pub(crate) fn header_at(source: &mut impl SegmentSource, position: u64) -> Option<BatchHeader> {
    let cached = source.remembered(position);
    cached.or_else(|| BatchHeader::decode(source.read(position, HEADER_LEN as u64)))
}

/// Checks whether the batch at `position` is at least a header, and ends at or before `limit`.
pub(super) fn batch_fits(header: &BatchHeader, position: u64, limit: u64) -> bool {
    (HEADER_LEN as u64..=limit.saturating_sub(position)).contains(&header.size())
}

pub(super) fn crc_of(source: &mut impl SegmentSource, mut crc: u32, range: Range<u64>) -> u32 {
    let mut position = range.start;
    while position < range.end {
        let len = (range.end - position).min(CHECKSUM_PIECE_BYTES);
        crc = crc32c_append(crc, source.read(position, len));
        position += len;
    }
    crc
}

/// Returns the header of the batch at `position` if it has magic 2, ends at or before `limit` and matches its checksum.
pub(crate) fn valid_header_at(source: &mut impl SegmentSource, position: u64, limit: u64) -> Option<BatchHeader> {
    if let Some(header) = source.remembered(position) {
        return batch_fits(&header, position, limit).then_some(header);
    }
    let header = header_at(source, position)?;
    let covered = position + CHECKED_FROM as u64..position + header.size();
    let is_valid = header.magic == MAGIC
        && header.last_offset_delta >= 0
        && batch_fits(&header, position, limit)
        && crc_of(source, 0, covered) == header.crc;
    if is_valid {
        source.remember(position, &header);
    }
    is_valid.then_some(header)
}

/// Returns the size and the last offset of a valid message of magic 0 or 1 at `position`.
pub(super) fn legacy_at(source: &mut impl SegmentSource, position: u64, limit: u64) -> Option<(u64, Offset)> {
    // Only batches of magic 2 are remembered.
    if source.remembered(position).is_some() {
        return None;
    }
    let start = source.read(position, HEADER_UP_TO_MAGIC as u64);
    let frame = frame(start, limit.saturating_sub(position)).ok()?;
    if !matches!(frame.magic, 0 | 1) || frame.size > limits::BATCH_AFTER_DAMAGE.bytes() {
        return None;
    }
    let message = source.read(position, frame.size);
    let computed = crc32(message.get(legacy_message::CHECKED_FROM..)?);
    (LegacyHeader::decode(message)?.crc == computed).then_some((frame.size, frame.offset))
}

/// Returns the position up to which the records of the damaged batch at `start` still parse. The last can be torn.
pub(super) fn records_end(source: &mut impl SegmentSource, start: u64, header: &BatchHeader) -> u64 {
    let mut end = start + HEADER_LEN as u64;
    if header.attributes.compression() != Ok(Compression::None) {
        return end;
    }
    for _ in 0..header.records_count {
        match record_end(source, end, header) {
            Some(next) => end = next,
            None => break,
        }
    }
    end
}

/// Returns the end of the record at `start`, if its length agrees with those of its key and value.
fn record_end(source: &mut impl SegmentSource, start: u64, header: &BatchHeader) -> Option<u64> {
    let field_len = |cursor: &mut Cursor<'_>| match cursor.varint().ok()? {
        -1 => Some(0),
        len => u64::try_from(len).ok(),
    };
    let mut cursor = Cursor::new(source.read(start, MAX_RECORD_PREFIX));
    let end = u64::try_from(cursor.varint().ok()?).ok()? + start + cursor.position() as u64;
    let attributes = cursor.i8().ok()?;
    let _timestamp_delta = cursor.varlong().ok()?;
    let has_valid_offset = (0..=header.last_offset_delta).contains(&cursor.varint().ok()?);
    let key_end = field_len(&mut cursor)? + start + cursor.position() as u64;
    let mut cursor = Cursor::new(source.read(key_end, MAX_RECORD_PREFIX));
    let value_end = field_len(&mut cursor)? + key_end + cursor.position() as u64;
    (attributes == 0 && has_valid_offset && value_end < end).then_some(end)
}
