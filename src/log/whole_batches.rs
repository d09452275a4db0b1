//! The scanner's fast path: splits off complete batches of magic 2 with a single check of each header.

use crate::format::batch::{HEADER_UP_TO_MAGIC, LOG_OVERHEAD};
use crate::format::checksum::{LANES, side_by_side_up_to};
use crate::format::record_batch::{BatchHeader, HEADER_LEN};

/// The position in a batch of magic 2 at which its checksummed part starts.
pub(super) const CHECKED_FROM: usize = 21;
/// Larger batches are checksummed in pieces, to stay in the CPU cache and never allocate a corrupt length.
pub(super) const STREAM_ABOVE: u64 = 256 << 10;

/// A batch that is too large to be split off, while its checksum is computed.
#[derive(Debug)]
pub(super) struct OpenBatch {
    pub(super) header: BatchHeader,
    pub(super) crc: u32,
    pub(super) left: u64,
}

/// Splits off several short batches that are completely in the window. `remaining` is the distance to the end of the
/// file.
#[inline]
pub(super) fn split_several(window: &[u8], mut remaining: u64) -> Option<[&[u8]; LANES]> {
    let mut batches = [&[] as &[u8]; LANES];
    let mut rest = window;
    let limit = side_by_side_up_to() as u64;
    for batch in &mut batches {
        *batch = split_whole(rest, remaining, limit)?;
        remaining -= batch.len() as u64;
        rest = rest.get(batch.len()..)?;
    }
    Some(batches)
}

/// Splits off a batch of magic 2 with at most `limit` bytes, if it is completely in the window.
#[inline]
pub(super) fn split_whole(window: &[u8], remaining: u64, limit: u64) -> Option<&[u8]> {
    let start: &[u8; HEADER_UP_TO_MAGIC] = window.first_chunk()?;
    let [_, _, _, _, _, _, _, _, length @ .., _, _, _, _, magic] = start;
    let length: &[u8; 4] = length;
    let size = u64::try_from(i32::from_be_bytes(*length)).ok()? + LOG_OVERHEAD as u64;
    let fits = magic.cast_signed() >= 2 && size >= HEADER_LEN as u64 && size <= limit && size <= remaining;
    if fits { window.get(..usize::try_from(size).ok()?) } else { None }
}

/// Returns the part of a batch that its checksum covers.
#[inline]
pub(super) fn covered(batch: &[u8]) -> &[u8] {
    batch.get(CHECKED_FROM..).unwrap_or_default()
}
