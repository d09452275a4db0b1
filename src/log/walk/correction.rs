//! Restores a damaged batch from its own checksum: the fields outside of it, or one flipped bit under it.
//!
//! CRC-32C has a Hamming distance of at least 4 up to 256 MiB. One flipped bit is therefore always located, and an even
//! number of flipped bits is never taken for one. Other damage is taken for one bit with a chance of the batch's size in
//! bits divided by 2^32, so the records of the result must decode too.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::context::differ_in_one_bit;
use super::placement::{OffsetPlacement, Placed};
use super::source::{SegmentSource, crc_of, fits, header_at};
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

/// A restored batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Corrected {
    pub(crate) header: BatchHeader,
    pub(crate) bytes: Vec<u8>,
    pub(crate) corrections: Vec<Correction>,
}

/// Restores the first batch of `range`; `None` if its damage cannot be located.
pub(crate) fn correct(
    source: &mut impl SegmentSource,
    segment: &SegmentContext,
    range: &DamagedRange,
) -> Option<Corrected> {
    let position = range.position;
    if matches!(range.defect, Defect::Overlap | Defect::Unplaced) || range.starts_foreign() {
        return None;
    }
    let stored = header_at(source, position)?;
    let limit = range.end().min(position + limits::CORRECTED_BATCH.bytes());
    let (size, flipped) = if let Some(size) = checked_size(source, &stored, position..limit) {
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
    header.base_offset = base_offset(source, segment, range, &header)?;
    header.partition_leader_epoch = epoch(segment, range, &header)?;
    corrections.extend(changed_fields(&stored, &header));
    let unchecked = bytes.iter_mut().take(HEADER_UP_TO_MAGIC);
    unchecked.zip(header.encode()).for_each(|(to, byte)| *to = byte);
    has_valid_records(&header, &bytes).then_some(Corrected { header, bytes, corrections })
}

/// Checks whether [`correct`] may restore a batch of `range`, in which none is valid. It reads nothing before the range.
pub(crate) fn may_correct(source: &mut impl SegmentSource, range: Range<u64>) -> bool {
    let mut position = range.start;
    while let Some(header) = header_at(source, position) {
        let batch = position..range.end.min(position + limits::CORRECTED_BATCH.bytes());
        // The search for valid batches does not find the messages that can follow one of an old format.
        let may_be_legacy = matches!(header.magic, 0 | 1) && header.batch_length > 0 && header.crc != 0;
        if may_be_legacy
            || checked_size(source, &header, batch.clone()).is_some()
            || flipped_bit(source, &header, batch).is_some()
        {
            return true;
        }
        if !fits(&header, position, range.end) {
            break;
        }
        position += header.size();
    }
    false
}

/// Returns the size at which the stored checksum fits: the stored size, one that differs in a bit, or all of `range`.
pub(super) fn checked_size(source: &mut impl SegmentSource, header: &BatchHeader, range: Range<u64>) -> Option<u64> {
    let with_length = |batch_length| BatchHeader { batch_length, ..*header }.size();
    let all = range.end - range.start;
    let flipped = (0..32).map(|bit| with_length(header.batch_length ^ (1 << bit)));
    let mut sizes: Vec<u64> = flipped.chain([header.size(), all]).collect();
    sizes.retain(|size| (HEADER_LEN as u64..=all).contains(size));
    sizes.sort_unstable();
    let mut crc = 0;
    let mut done = CHECKED_FROM as u64;
    sizes.into_iter().find(|&size| {
        crc = crc_of(source, crc, range.start + done..range.start + size);
        done = size;
        crc == header.crc
    })
}

/// Returns the byte within the batch, and the bit, whose flip explains the checksum mismatch.
pub(super) fn flipped_bit(
    source: &mut impl SegmentSource,
    header: &BatchHeader,
    range: Range<u64>,
) -> Option<(u64, u32)> {
    if !fits(header, range.start, range.end) {
        return None;
    }
    let size = header.size();
    let end = range.start + header.size();
    let mut register = header.crc ^ crc_of(source, 0, range.start + CHECKED_FROM as u64..end);
    if !source.is_readable(range.start..end) {
        return None;
    }
    if register.is_power_of_two() {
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
/// trusts the following batch first, then the indexes and the producer's state (`Placed::judge`), and the `stored`
/// value last. `first` is the offset after the previous batch. *Gapless* means that the log was never compacted.
fn base_offset(
    source: &mut impl SegmentSource,
    segment: &SegmentContext,
    range: &DamagedRange,
    header: &BatchHeader,
) -> Option<Offset> {
    let stored = header.base_offset;
    let first = range.first_offset;
    if let Defect::Moved(right) = range.defect {
        return Some(right);
    }
    let end = range.position + header.size();
    let following =
        if end == range.end() { range.resume_offset } else { header_at(source, end).map(|next| next.base_offset) };
    let expected_end = first.plus(span(header));
    if following == Some(expected_end) {
        let is_inside = range.resume_offset.is_none_or(|resume| expected_end <= resume);
        return is_inside.then_some(first);
    }
    let placed = Placed { segment, position: range.position, header, lowest: first, shift_before: range.shift_before };
    let placement = placed.judge(source);
    if let OffsetPlacement::Moved(right) = placement {
        return Some(right);
    }
    let is_gapless = range.is_dense && segment.is_gapless;
    let ends_in_range = |base: &Offset| (range.resume_offset).is_none_or(|resume| base.plus(span(header)) <= resume);
    let mut others = placed.alternatives(source);
    others.retain(ends_in_range);
    let is_one_bit = differ_in_one_bit(stored.0, first.0) && ends_in_range(&first);
    let ends_log = range.resume_offset.is_none() && segment.checkpoints.contains(&Some(expected_end));
    let is_between = stored >= first && segment.can_hold(header) && ends_in_range(&stored);
    // Only a base offset that cannot be right is replaced. A gap before it does not show that.
    if range.defect == Defect::BaseOffset || !is_between || ends_log && is_one_bit {
        let is_only_fit = is_gapless || others == [first];
        return (ends_log || is_one_bit && is_only_fit).then_some(first);
    }
    // Give up on a segment's first batch if it starts above the file name's offset and more damage follows it. A sector
    // of another partition is then the likelier cause.
    if is_gapless && range.position == 0 && segment.previous_epoch.is_some() && stored > first && end < range.end() {
        return None;
    }
    if matches!(placement, OffsetPlacement::Ambiguous { .. }) && !segment.keeps_ambiguous {
        return None;
    }
    // Where the leader epoch disagrees too, either field can be the wrong one.
    let has_its_epoch = |offset| segment.listed_epoch(offset) == Some(header.partition_leader_epoch);
    let may_have_moved = !(is_gapless && stored == first)
        && range.defect == Defect::Invalid
        && !has_its_epoch(stored)
        && others.into_iter().any(has_its_epoch);
    (!may_have_moved).then_some(stored)
}

/// Returns the leader epoch that fits the neighbors.
fn epoch(segment: &SegmentContext, range: &DamagedRange, header: &BatchHeader) -> Option<LeaderEpoch> {
    if let Defect::Epoch(right) = range.defect {
        return Some(right);
    }
    let after = range.after.map(|next| next.partition_leader_epoch);
    let fits = |epoch: &LeaderEpoch| {
        range.epoch_before.is_none_or(|before| before <= *epoch) && after.is_none_or(|after| *epoch <= after)
    };
    let listed = segment.listed_epoch(header.base_offset);
    let stored = Some(header.partition_leader_epoch).filter(fits);
    let is_confirmed = stored.is_some() && [listed, range.epoch_before, after].contains(&stored);
    if is_confirmed {
        return stored;
    }
    listed.filter(fits).or(stored)
}

fn changed_fields(stored: &BatchHeader, right: &BatchHeader) -> Vec<Correction> {
    let mut changes = Vec::new();
    let from = stored.base_offset.0;
    let to = right.base_offset.0;
    changes.extend((from != to).then_some(Correction::BaseOffset { from, to }));
    let from = stored.batch_length;
    let to = right.batch_length;
    changes.extend((from != to).then_some(Correction::Length { from, to }));
    let [from, to] = [stored, right].map(|header| header.partition_leader_epoch.0);
    changes.extend((from != to).then_some(Correction::LeaderEpoch { from, to }));
    let from = stored.magic;
    let to = right.magic;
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
