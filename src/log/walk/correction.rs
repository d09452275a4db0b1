//! Restores a damaged batch from its own checksum: the fields outside of it, or one flipped bit under it.
//!
//! CRC-32C has a Hamming distance of at least 4 up to 256 MiB. One flipped bit is therefore always located, and an even
//! number of flipped bits is never taken for one. Other damage is taken for one bit with a chance of the batch's size
//! in bits divided by 2^32, so the records of the result must decode too.
//!
//! A damaged *range* is the bytes between two valid batches, and its `defect` says what is wrong with its first batch.
//! `Invalid` is a bad checksum, and `BaseOffset` a base offset that contradicts the neighbors. `Moved` and `Epoch` hold
//! the value that is proved right. The valid data continues at `resume_offset`, which is `None` at the log's end.
//! `range.is_dense` means that nothing before the range shows compaction, and `segment.is_gapless` that nothing in the
//! whole log does. `keeps_ambiguous` is the operator's choice to keep batches that are in doubt. A batch's `span` is
//! its number of offsets. An epoch is *listed* if `leader-epoch-checkpoint` has it for that offset.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::context::differ_in_one_bit;
use super::placement::{BatchInContext, OffsetPlacement};
use super::source::{SegmentSource, batch_fits, crc_of, header_at};
use super::{DamagedRange, Defect, SegmentContext, span};
use crate::format::batch::{HEADER_UP_TO_MAGIC, LOG_OVERHEAD_I64};
use crate::format::record::{Records, plain_records};
use crate::format::record_batch::{BatchHeader, CHECKED_FROM, CRC_OFFSET, HEADER_LEN, MAGIC};
use crate::terms::{LeaderEpoch, Offset, limits};

/// The reflected polynomial of CRC-32C.
const POLYNOMIAL: u32 = 0x82f6_3b78;

/// One change that restores a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(tag = "field", rename_all = "snake_case")]
pub(crate) enum Correction {
    BaseOffset {
        from: i64,
        to: i64,
    },
    Length {
        from: i32,
        to: i32,
    },
    LeaderEpoch {
        from: i32,
        to: i32,
    },
    Magic {
        from: i8,
        to: i8,
    },
    /// One bit of the checksum or under it. `byte` is its position in the file, and bit 0 is the lowest.
    Bit {
        byte: u64,
        bit: u32,
    },
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CorrectedBatch {
    pub(crate) header: BatchHeader,
    pub(crate) bytes: Vec<u8>,
    pub(crate) corrections: Vec<Correction>,
}

/// Restores the first batch of `range`; `None` if its damage cannot be located.
pub(crate) fn correct(
    source: &mut impl SegmentSource,
    segment: &SegmentContext,
    range: &DamagedRange,
) -> Option<CorrectedBatch> {
    let position = range.position;
    // Nothing can be restored if several readings fit, or if the bytes may be those of another log.
    if matches!(range.defect, Defect::Overlap | Defect::Ambiguous) || range.starts_foreign() {
        return None;
    }
    let stored = header_at(source, position)?;
    let limit = range.end().min(position + limits::CORRECTED_BATCH.bytes());
    let (size, flipped) = if let Some(size) = size_matching_crc(source, &stored, position..limit) {
        (size, None)
    } else {
        let flipped = flipped_bit(source, &stored, position..limit)?;
        (stored.size(), Some(flipped))
    };
    let mut bytes = source.read(position, size).to_vec();
    let mut corrections = Vec::new();
    if let Some((byte, bit)) = flipped {
        *bytes.get_mut(usize::try_from(byte).ok()?)? ^= 1 << bit;
        corrections.push(Correction::Bit { byte: position + byte, bit });
    }
    let mut header = BatchHeader::decode(&bytes)?;
    header.magic = MAGIC;
    header.batch_length = i32::try_from(i64::try_from(size).ok()? - LOG_OVERHEAD_I64).ok()?;
    header.base_offset = restored_base_offset(source, segment, range, &header)?;
    header.partition_leader_epoch = restored_epoch(segment, range, &header)?;
    corrections.extend(changed_fields(&stored, &header));
    let unchecked = bytes.iter_mut().take(HEADER_UP_TO_MAGIC);
    unchecked.zip(header.encode()).for_each(|(to, byte)| *to = byte);
    has_valid_records(&header, &bytes).then_some(CorrectedBatch { header, bytes, corrections })
}

/// Checks whether `correct` may restore a batch of `range`, which has no valid batch. It reads no earlier bytes.
pub(crate) fn may_correct(source: &mut impl SegmentSource, range: Range<u64>) -> bool {
    let mut position = range.start;
    while let Some(header) = header_at(source, position) {
        let batch = position..range.end.min(position + limits::CORRECTED_BATCH.bytes());
        // Valid messages may follow one of an old format, because the search for valid batches does not find those.
        let may_be_legacy = matches!(header.magic, 0 | 1) && header.batch_length > 0 && header.crc != 0;
        if may_be_legacy
            || size_matching_crc(source, &header, batch.clone()).is_some()
            || flipped_bit(source, &header, batch).is_some()
        {
            return true;
        }
        if !batch_fits(&header, position, range.end) {
            break;
        }
        position += header.size();
    }
    false
}

/// Returns the size at which the stored checksum fits: the stored size, one that differs in a bit, or all of `range`.
pub(super) fn size_matching_crc(
    source: &mut impl SegmentSource,
    header: &BatchHeader,
    range: Range<u64>,
) -> Option<u64> {
    let with_length = |batch_length| BatchHeader { batch_length, ..*header }.size();
    let range_len = range.end - range.start;
    let flipped = (0..32).map(|bit| with_length(header.batch_length ^ (1 << bit)));
    let mut sizes: Vec<u64> = flipped.chain([header.size(), range_len]).collect();
    sizes.retain(|size| (HEADER_LEN as u64..=range_len).contains(size));
    sizes.sort_unstable();
    let mut crc = 0;
    let mut checked_len = CHECKED_FROM as u64;
    sizes.into_iter().find(|&size| {
        crc = crc_of(source, crc, range.start + checked_len..range.start + size);
        checked_len = size;
        crc == header.crc
    })
}

/// Returns the byte within the batch, and the bit, whose flip explains the checksum mismatch.
pub(super) fn flipped_bit(
    source: &mut impl SegmentSource,
    header: &BatchHeader,
    range: Range<u64>,
) -> Option<(u64, u32)> {
    if !batch_fits(header, range.start, range.end) {
        return None;
    }
    let size = header.size();
    let end = range.start + size;
    let mut register = header.crc ^ crc_of(source, 0, range.start + CHECKED_FROM as u64..end);
    if !source.is_readable(range.start..end) {
        return None;
    }
    if register.is_power_of_two() {
        // The flipped bit is in the stored checksum itself, which is big-endian.
        let bit = register.trailing_zeros();
        return Some((CRC_OFFSET as u64 + 3 - u64::from(bit / 8), bit % 8));
    }
    // Run the register backward over zero bytes until it holds only the flipped bit.
    (CHECKED_FROM as u64..size).rev().find_map(|byte| {
        for _ in 0..8 {
            let carry = register >> 31;
            register = ((register ^ (POLYNOMIAL * carry)) << 1) | carry;
        }
        (register < 256 && register.is_power_of_two()).then(|| (byte, register.trailing_zeros()))
    })
}

/// Returns the base offset for a restored batch, which no checksum covers; `None` if the evidence allows several. It
/// trusts the following batch first, then the indexes and the producer's state (`BatchInContext::judge`), and the
/// `stored` value last. `expected` is the offset after the previous batch. The `alternatives` are the offsets that fit
/// and differ from `stored` in one bit. `checkpoints` are the recovery point and the high watermark.
fn restored_base_offset(
    source: &mut impl SegmentSource,
    segment: &SegmentContext,
    range: &DamagedRange,
    header: &BatchHeader,
) -> Option<Offset> {
    let stored = header.base_offset;
    let expected = range.first_offset;
    if let Defect::Moved(right) = range.defect {
        return Some(right);
    }
    let end = range.position + header.size();
    let following =
        if end == range.end() { range.resume_offset } else { header_at(source, end).map(|next| next.base_offset) };
    let expected_end = expected.plus(span(header));
    if following == Some(expected_end) {
        let is_inside = range.resume_offset.is_none_or(|resume| expected_end <= resume);
        return is_inside.then_some(expected);
    }
    let placed = BatchInContext {
        segment,
        position: range.position,
        header,
        min_base: expected,
        shift_before: range.shift_before,
    };
    let placement = placed.judge(source);
    if let OffsetPlacement::Moved(right) = placement {
        return Some(right);
    }
    let was_never_compacted = range.is_dense && segment.is_gapless;
    let ends_in_range = |base: &Offset| range.resume_offset.is_none_or(|resume| base.plus(span(header)) <= resume);
    let mut alternatives = placed.alternative_bases(source);
    alternatives.retain(ends_in_range);
    let is_one_bit = differ_in_one_bit(stored.0, expected.0) && ends_in_range(&expected);
    let ends_log = range.resume_offset.is_none() && segment.checkpoints.contains(&Some(expected_end));
    let fits_neighbors = stored >= expected && segment.can_hold(header) && ends_in_range(&stored);
    // Replace the stored base offset only if it cannot be right, or if flipping one bit makes the log end at a
    // checkpoint. A gap before the batch proves nothing, because compaction leaves gaps too.
    if range.defect == Defect::BaseOffset || !fits_neighbors || ends_log && is_one_bit {
        let is_only_fit = was_never_compacted || alternatives == [expected];
        return (ends_log || is_one_bit && is_only_fit).then_some(expected);
    }
    // Give up on a segment's first batch if it starts above the file name's offset and more damage follows it. A sector
    // of another partition is then the likelier cause.
    let starts_late = range.position == 0 && segment.previous_epoch.is_some() && stored > expected;
    if was_never_compacted && starts_late && end < range.end() {
        return None;
    }
    if matches!(placement, OffsetPlacement::Ambiguous { .. }) && !segment.keeps_ambiguous {
        return None;
    }
    // Give up if the batch's epoch is listed for an alternative but not for `stored`: either field can be wrong.
    let has_its_epoch = |offset| segment.listed_epoch(offset) == Some(header.partition_leader_epoch);
    let may_have_moved = !(was_never_compacted && stored == expected)
        && range.defect == Defect::Invalid
        && !has_its_epoch(stored)
        && alternatives.into_iter().any(has_its_epoch);
    (!may_have_moved).then_some(stored)
}

/// Returns a leader epoch that fits the neighbors: the stored one if anything confirms it, or else the checkpoint's.
fn restored_epoch(segment: &SegmentContext, range: &DamagedRange, header: &BatchHeader) -> Option<LeaderEpoch> {
    if let Defect::Epoch(right) = range.defect {
        return Some(right);
    }
    let after = range.next_batch.map(|next| next.partition_leader_epoch);
    let fits = |epoch: &LeaderEpoch| {
        range.epoch_before.is_none_or(|before| before <= *epoch) && after.is_none_or(|after| *epoch <= after)
    };
    let listed = segment.listed_epoch(header.base_offset);
    let stored = Some(header.partition_leader_epoch).filter(fits);
    let is_confirmed = stored.is_some() && [listed, range.epoch_before, after].contains(&stored);
    if is_confirmed { stored } else { listed.filter(fits).or(stored) }
}

fn changed_fields(stored: &BatchHeader, restored: &BatchHeader) -> Vec<Correction> {
    let mut changes = Vec::new();
    let from = stored.base_offset.0;
    let to = restored.base_offset.0;
    changes.extend((from != to).then_some(Correction::BaseOffset { from, to }));
    let from = stored.batch_length;
    let to = restored.batch_length;
    changes.extend((from != to).then_some(Correction::Length { from, to }));
    let [from, to] = [stored, restored].map(|header| header.partition_leader_epoch.0);
    changes.extend((from != to).then_some(Correction::LeaderEpoch { from, to }));
    let from = stored.magic;
    let to = restored.magic;
    changes.extend((from != to).then_some(Correction::Magic { from, to }));
    changes
}

/// Checks that the records decompress, fill the batch exactly, and have rising offsets within its range.
fn has_valid_records(header: &BatchHeader, batch: &[u8]) -> bool {
    let payload = batch.get(HEADER_LEN..).unwrap_or_default();
    if header.last_offset_delta < 0 || batch.len() as u64 != header.size() {
        return false;
    }
    if header.records_count == 0 {
        return payload.is_empty();
    }
    let Ok(plain) = plain_records(header, payload, limits::CORRECTED_RECORDS.len()) else {
        return false;
    };
    let mut lowest = header.base_offset;
    Records::new(header, &plain).all(|record| {
        record.is_ok_and(|record| {
            let rises = (lowest..=header.last_offset()).contains(&record.offset);
            lowest = record.offset.plus(1);
            rises
        })
    })
}
