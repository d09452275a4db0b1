//! Derives damaged ranges from a scan: their positions, the offsets that they covered, and where consumers can resume.
//!
//! No checksum covers a batch's base offset, so only the neighbors can expose a wrong one; see [`OffsetOrder`]. A gap
//! between two batches proves nothing, because compaction leaves gaps. An overlap never occurs in a healthy log.

use serde::{Deserialize, Serialize};

use super::producer_events::ScannedAbort;
use super::segment_scan::{ScanStop, SegmentScan};
use crate::format::record_batch::{BatchHeader, HEADER_LEN};
use crate::terms::{Offset, Position};

/// How many misplaced batches of one segment are kept.
const MAX_MISPLACED: usize = 64;

/// The offsets that a damaged part of a segment covered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Damage {
    /// The first offset that consumers cannot read correctly.
    pub first_offset: Offset,
    /// The last such offset (inclusive); `None` if it is unknown.
    pub last_offset: Option<Offset>,
    /// The offset of the next valid batch; `None` if none is known.
    pub resume_offset: Option<Offset>,
    /// Whether Kafka starts and leaves the damage in place, without making it worse.
    pub survives_startup: bool,
}

impl Damage {
    /// Returns the range for people: `offsets 333 to 334`.
    pub(crate) fn offsets_text(self) -> String {
        match self.last_offset {
            Some(last) if last == self.first_offset => format!("offset {last}"),
            Some(last) => format!("offsets {} to {last}", self.first_offset),
            None => format!("offset {} onward", self.first_offset),
        }
    }
}

/// The signs of damage that a scan collects in addition to what Kafka's recovery needs.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct DamageSigns {
    pub(super) order: OffsetOrder,
    /// The stretches without a valid batch, from the place where the scan stopped.
    pub(super) ranges: Vec<BadRange>,
    /// The header of the batch whose checksum stopped the scan.
    pub(super) rejected: Option<BatchHeader>,
    /// Whether a batch that Kafka's loader accepts has an unknown magic, or a lower leader epoch than an earlier one.
    pub(crate) has_odd_header: bool,
    /// The offset after the batch before each of [`SegmentScan::epochs`].
    pub(crate) before_epochs: Vec<Offset>,
    /// Every ABORT marker; `None` if they are unknown.
    pub(crate) aborts: Option<Vec<ScannedAbort>>,
    /// Whether [`SegmentScan::producers`] is only a *summary*, which may lack the events of finished transactions.
    pub(super) has_summary: bool,
}

/// A stretch of a segment that holds no valid batch.
#[derive(Debug, Clone, Copy)]
pub(super) struct BadRange {
    pub(super) position: u64,
    pub(super) len: u64,
    /// The offset after the valid batch before it; `None` for the first range, where the scan knows it.
    pub(super) first_offset: Option<Offset>,
    /// The base offset of the valid batch after it.
    pub(super) resume_offset: Option<Offset>,
}

/// What is wrong at a damaged place.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum DamageCause {
    /// The checksum does not match.
    Checksum,
    /// The length field is impossible.
    Length,
    /// The file ends in the middle of a batch.
    Incomplete,
    /// The bytes are not a valid batch; the search after the first damage does not find out why.
    Invalid,
    /// The header has this base offset, which contradicts the neighbors.
    BaseOffset(Offset),
    /// The checksum is valid, but the magic or the length is wrong.
    Header,
    /// The leader epoch contradicts the neighbors.
    LeaderEpoch,
    /// Valid batches are not this log's.
    Foreign,
    /// Intact batches may not be this log's, or may have other offsets.
    Ambiguous,
}

/// One damaged place of a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DamagedPlace {
    pub(crate) cause: DamageCause,
    pub(crate) position: Position,
    pub(crate) len: u64,
    pub(crate) damage: Damage,
    /// Whether this is damage only if the log has no other gap, which would show that it was compacted.
    #[serde(skip)]
    pub(crate) assumes_no_gaps: bool,
}

/// What is known about a segment from outside of it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Surroundings {
    /// The base offset of the next segment; `None` for the active segment.
    pub(crate) next_base: Option<Offset>,
    /// Whether nothing suggests that the log was ever compacted.
    pub(crate) is_gapless: bool,
    /// The checkpointed recovery point and high watermark.
    pub(crate) checkpoints: [Option<Offset>; 2],
}

impl SegmentScan {
    /// Returns the damaged places. A torn or zeroed tail of the active segment is not damage: any crash can leave one.
    pub(crate) fn damaged_places(&self, surroundings: Surroundings) -> Vec<DamagedPlace> {
        let misplaced = self.signs.order.misplaced.iter().map(|batch| {
            let ends_log = batch.next.is_none() && surroundings.next_base.is_none();
            let is_last = batch.jump.position + batch.jump.size == self.file_len;
            let next = if is_last { batch.next.or(surroundings.next_base) } else { batch.next };
            misplaced_place(batch.jump, next, ends_log)
        });
        let ranges = self.signs.ranges.iter();
        misplaced
            .chain(self.raised_last_batch(surroundings))
            .chain(ranges.filter_map(|range| self.corrupt_place(range, surroundings)))
            .collect()
    }

    /// Checks whether the segment is anything but whole batches with consecutive offsets, which its index fits.
    pub(crate) fn is_irregular(&self) -> bool {
        let order = &self.signs.order;
        self.stop != ScanStop::EndOfFile || self.index_fault.is_some() || order.gaps > 0 || !order.misplaced.is_empty()
    }

    /// Checks whether the first `len` bytes are valid batches, and no header of the segment is suspect.
    pub(crate) fn is_regular_up_to(&self, len: u64) -> bool {
        let order = &self.signs.order;
        self.valid_up_to.0 >= len && order.gaps == 0 && order.misplaced.is_empty() && !self.signs.has_odd_header
    }

    /// Returns the aborts if the producer events are only a summary, and so do not show them all.
    pub(crate) fn summarized_aborts(&self) -> Option<&[ScannedAbort]> {
        if self.signs.has_summary && self.producers.is_some() { self.signs.aborts.as_deref() } else { None }
    }

    /// Returns the memory that the producer events and the aborts take.
    pub(crate) fn producer_bytes(&self) -> usize {
        size_of_val(self.producers.as_deref().unwrap_or_default())
            + size_of_val(self.signs.aborts.as_deref().unwrap_or_default())
    }

    /// Returns how many gaps between batches no overlap explains.
    pub(crate) fn offset_gaps(&self) -> u64 {
        self.signs.order.gaps
    }

    /// Returns the last batch that was read, if the gap before it comes from a base offset that damage has raised. No
    /// later batch of the segment can show that. In a closed segment, the evidence is an overlap with the next one. In
    /// the active segment, the stored base offset must differ from the expected one in exactly one bit.
    fn raised_last_batch(&self, surroundings: Surroundings) -> Option<DamagedPlace> {
        let jump = self.signs.order.last_jump.filter(|jump| jump.is_gap())?;
        let end = jump.position + jump.size;
        if end < self.valid_up_to.0 {
            return None;
        }
        if let Some(next_base) = surroundings.next_base {
            let overlaps = jump.stored_end() > next_base && jump.expected_end() <= next_base;
            let next = (end == self.file_len).then_some(next_base);
            return overlaps.then(|| misplaced_place(jump, next, false));
        }
        let checkpoints = || surroundings.checkpoints.into_iter().flatten();
        // A checkpoint at the end that the batch would have without the gap confirms damage. One within its stored
        // offsets shows a real gap. Without either, one flipped bit counts only in a log that was never compacted.
        let is_confirmed = checkpoints().any(|offset| offset == jump.expected_end());
        let is_real_gap = checkpoints().any(|offset| jump.stored < offset && offset <= jump.stored_end());
        let may_be_real_gap = is_real_gap || !surroundings.is_gapless;
        if !jump.is_one_bit() || may_be_real_gap && !is_confirmed {
            return None;
        }
        Some(DamagedPlace { assumes_no_gaps: !is_confirmed, ..misplaced_place(jump, None, true) })
    }

    /// Returns the offsets that a range without valid batches has cost, or `None` if it covers none or is the ordinary
    /// tail of a crash. A scan that stopped at a bad control record or at falling offsets has its own finding instead.
    fn corrupt_place(&self, range: &BadRange, surroundings: Surroundings) -> Option<DamagedPlace> {
        let cause = match (&self.stop, range.first_offset) {
            (ScanStop::ControlInvalid { .. } | ScanStop::OffsetsGoBack { .. }, None) => return None,
            (_, Some(_)) => DamageCause::Invalid,
            (ScanStop::CrcMismatch { .. }, None) => DamageCause::Checksum,
            (ScanStop::Torn, None) if range.resume_offset.is_none() => DamageCause::Incomplete,
            (_, None) => DamageCause::Length,
        };
        let first_offset = range.first_offset.unwrap_or(self.next_offset);
        let resume_offset = range.resume_offset.or(surroundings.next_base);
        let is_crash_tail = matches!(cause, DamageCause::Incomplete | DamageCause::Invalid)
            || self.tail.as_ref().is_some_and(|tail| tail.all_zero);
        if resume_offset.map_or(is_crash_tail, |resume| resume <= first_offset) {
            return None;
        }
        let last_offset = resume_offset.map(|resume| resume.plus(-1)).or_else(|| self.claimed_last_offset(range));
        let damage = Damage { first_offset, last_offset, resume_offset, survives_startup: true };
        Some(DamagedPlace { cause, position: Position(range.position), len: range.len, damage, assumes_no_gaps: false })
    }

    /// Returns the last offset in the header of a corrupt last batch, if the header's other fields agree with it.
    fn claimed_last_offset(&self, range: &BadRange) -> Option<Offset> {
        let header = self.signs.rejected.as_ref()?;
        let is_plausible = header.size() <= range.len
            && header.base_offset >= self.next_offset
            && header.last_offset_delta >= 0
            && i64::from(header.records_count) == i64::from(header.last_offset_delta) + 1;
        is_plausible.then(|| header.last_offset())
    }
}

/// Describes a batch with a wrong base offset. The damaged bytes are its header, and the damaged offsets reach to
/// `next`, the next batch's base offset. `ends_log` is set if Kafka may take its log end offset from this batch.
fn misplaced_place(jump: OffsetJump, next: Option<Offset>, ends_log: bool) -> DamagedPlace {
    let end = next.unwrap_or(jump.expected_end()).max(jump.expected_end());
    DamagedPlace {
        cause: DamageCause::BaseOffset(jump.stored),
        position: Position(jump.position),
        len: jump.size.min(HEADER_LEN as u64),
        damage: Damage {
            first_offset: jump.expected,
            last_offset: Some(end.plus(-1)),
            resume_offset: Some(end),
            survives_startup: !ends_log,
        },
        assumes_no_gaps: false,
    }
}

/// A batch that does not begin where the batch before it ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct OffsetJump {
    pub(super) position: u64,
    pub(super) size: u64,
    /// The offset after the previous batch, or the segment's base offset.
    pub(super) expected: Offset,
    /// The base offset in the batch's header.
    pub(super) stored: Offset,
    /// How many offsets the batch covers.
    pub(super) span: i64,
}

impl OffsetJump {
    pub(super) fn is_gap(self) -> bool {
        self.stored > self.expected
    }

    /// Returns the offset after the batch if it began at the expected offset.
    fn expected_end(self) -> Offset {
        self.expected.plus(self.span)
    }

    /// Returns the offset after the batch according to its header.
    pub(super) fn stored_end(self) -> Offset {
        Offset(self.stored.0.saturating_add(self.span))
    }

    fn is_one_bit(self) -> bool {
        (self.stored.0 ^ self.expected.0).count_ones() == 1
    }

    /// Checks whether a raised base offset explains why this batch overlaps one that begins at `next`. It does if the
    /// batch exactly fills the offsets from `expected` to `next`, or fits there once one flipped bit is cleared.
    fn fits_before(self, next: Offset) -> bool {
        let valid_range = self.expected.0..=next.0.saturating_sub(self.span);
        self.expected_end() == next || (0..63).any(|bit| valid_range.contains(&(self.stored.0 & !(1 << bit))))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Misplaced {
    pub(super) jump: OffsetJump,
    /// The base offset of the next batch, if one was read.
    pub(super) next: Option<Offset>,
}

/// The jumps of one segment. Batches that follow each other without a jump are not reported to it.
#[derive(Debug, Clone, Default)]
pub(super) struct OffsetOrder {
    pub(super) misplaced: Vec<Misplaced>,
    /// The latest jump; `None` once the next batch has shown that it was one wrong base offset.
    pub(super) last_jump: Option<OffsetJump>,
    /// Gaps that no overlap explains.
    pub(super) gaps: u64,
}

impl OffsetOrder {
    /// Processes a batch that does not begin at the expected offset. A gap followed by an overlap blames the first
    /// batch, whose base offset was raised. An overlap alone blames this batch. Any other gap is only counted.
    #[cold]
    pub(super) fn on_jump(&mut self, mut jump: OffsetJump) {
        let previous = self.last_jump.take();
        match previous.filter(|earlier| earlier.position + earlier.size == jump.position) {
            Some(raised) if raised.is_gap() => {
                if !jump.is_gap() && raised.fits_before(jump.stored) {
                    self.gaps = self.gaps.saturating_sub(1);
                    return self.add_misplaced(raised, Some(jump.stored));
                }
            }
            // The previous batch was lowered, so this one is compared with where that batch should have ended.
            Some(lowered) if jump.stored >= lowered.expected_end() => {
                if let Some(last) = self.misplaced.last_mut().filter(|batch| batch.jump == lowered) {
                    last.next = Some(jump.stored);
                }
                jump.expected = lowered.expected_end();
                if jump.stored == jump.expected {
                    return;
                }
            }
            Some(_) | None => {}
        }
        if jump.is_gap() {
            self.gaps += 1;
        } else {
            self.add_misplaced(jump, None);
        }
        self.last_jump = Some(jump);
    }

    fn add_misplaced(&mut self, jump: OffsetJump, next: Option<Offset>) {
        if self.misplaced.len() < MAX_MISPLACED {
            self.misplaced.push(Misplaced { jump, next });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the indexes of the misplaced batches; each batch has one byte and ten offsets.
    fn misplaced(bases: &[i64]) -> Vec<u64> {
        let mut order = OffsetOrder::default();
        let mut expected = Offset(0);
        for (position, stored) in (0..).zip(bases.iter().copied().map(Offset)) {
            if stored != expected {
                order.on_jump(OffsetJump { position, size: 1, expected, stored, span: 10 });
            }
            expected = stored.plus(10);
        }
        order.misplaced.iter().map(|batch| batch.jump.position).collect()
    }

    #[test]
    fn gaps_are_no_damage() {
        assert_eq!(misplaced(&[4, 30, 40, 1074, 5000]), [0; 0]);
    }

    #[test]
    fn a_raised_batch_is_blamed_and_not_its_successor() {
        assert_eq!(misplaced(&[0, 10 + 1024, 20, 30]), [1]);
    }

    #[test]
    fn a_lowered_batch_is_blamed_once() {
        assert_eq!(misplaced(&[0, 10, 20 - 16, 30, 40]), [2]);
    }

    #[test]
    fn a_raised_batch_between_real_gaps_is_found() {
        assert_eq!(misplaced(&[0, 25 + 256, 70, 100]), [1]);
    }
}
