//! Follows the records of a damaged batch by their length fields.

use super::source::SegmentSource;
use crate::format::Cursor;
use crate::format::compression::Compression;
use crate::format::record_batch::{BatchHeader, HEADER_LEN};

/// The most bytes that the varints at the start of a record have.
const RECORD_START: u64 = 26;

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
    let mut cursor = Cursor::new(source.read(start, RECORD_START));
    let end = u64::try_from(cursor.varint().ok()?).ok()? + start + cursor.position() as u64;
    let attributes = cursor.i8().ok()?;
    let _ = cursor.varlong().ok()?;
    let is_inside = (0..=header.last_offset_delta).contains(&cursor.varint().ok()?);
    let key_end = field_len(&mut cursor)? + start + cursor.position() as u64;
    let mut cursor = Cursor::new(source.read(key_end, RECORD_START));
    let value_end = field_len(&mut cursor)? + key_end + cursor.position() as u64;
    (attributes == 0 && is_inside && value_end < end).then_some(end)
}
