//! Derives damaged ranges from a scan: their positions, the offsets that they covered, and where consumers can resume.

use serde::{Deserialize, Serialize};

use super::offset_order::{Jump, OffsetOrder};
use super::segment_scan::{ScanStop, SegmentScan};
use super::transaction_summary::ScannedAbort;
use crate::format::record_batch::{BatchHeader, HEADER_LEN};
use crate::terms::{Offset, Position};

/// The offsets that a damaged part of a segment covered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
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
    /// Whether [`SegmentScan::producers`] may lack the events of finished transactions.
    pub(super) has_summary: bool,
}

/// A stretch of a segment that holds no valid batch.
#[derive(Debug, Clone, Copy)]
pub(super) struct BadRange {
    pub(super) position: u64,
    pub(super) len: u64,
    /// The offset after the valid batch before it; `None` for the first range, where the scan knows it.
    pub(super) after: Option<Offset>,
    /// The base offset of the valid batch after it.
    pub(super) before: Option<Offset>,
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
    /// Returns the damaged places. A torn or zeroed tail of the active segment is not damage: every crash can leave one.
    pub(crate) fn damaged_places(&self, around: Surroundings) -> Vec<DamagedPlace> {
        let misplaced = self.signs.order.misplaced.iter().map(|batch| {
            let ends_log = batch.next.is_none() && around.next_base.is_none();
            let is_last = batch.jump.position + batch.jump.size == self.file_len;
            let next = if is_last { batch.next.or(around.next_base) } else { batch.next };
            misplaced_place(batch.jump, next, ends_log)
        });
        let ranges = self.signs.ranges.iter();
        misplaced
            .chain(self.raised_last_batch(around))
            .chain(ranges.filter_map(|range| self.corrupt_place(range, around)))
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

    /// Checks the last batch that was read, if there is a gap before it. No later batch of the segment can contradict it.
    fn raised_last_batch(&self, around: Surroundings) -> Option<DamagedPlace> {
        let jump = self.signs.order.last_jump.filter(|jump| jump.is_gap())?;
        let end = jump.position + jump.size;
        if end < self.valid_up_to.0 {
            return None;
        }
        if let Some(next_base) = around.next_base {
            let overlaps = jump.stored_end() > next_base && jump.expected_end() <= next_base;
            let next = (end == self.file_len).then_some(next_base);
            return overlaps.then(|| misplaced_place(jump, next, false));
        }
        let checkpoints = || around.checkpoints.into_iter().flatten();
        let is_confirmed = checkpoints().any(|offset| offset == jump.expected_end());
        let is_real_gap = checkpoints().any(|offset| jump.stored < offset && offset <= jump.stored_end());
        if !jump.is_one_bit() || !is_confirmed && (is_real_gap || !around.is_gapless) {
            return None;
        }
        Some(DamagedPlace { assumes_no_gaps: !is_confirmed, ..misplaced_place(jump, None, true) })
    }

    fn corrupt_place(&self, range: &BadRange, around: Surroundings) -> Option<DamagedPlace> {
        let cause = match (&self.stop, range.after) {
            (ScanStop::ControlInvalid { .. } | ScanStop::OffsetsGoBack { .. }, None) => {
                return None;
            }
            (_, Some(_)) => DamageCause::Invalid,
            (ScanStop::CrcMismatch { .. }, None) => DamageCause::Checksum,
            (ScanStop::Torn, None) if range.before.is_none() => DamageCause::Incomplete,
            (_, None) => DamageCause::Length,
        };
        let first = range.after.unwrap_or(self.next_offset);
        let resume = range.before.or(around.next_base);
        let is_crash_tail = matches!(cause, DamageCause::Incomplete | DamageCause::Invalid)
            || self.tail.as_ref().is_some_and(|tail| tail.all_zero);
        if resume.map_or(is_crash_tail, |resume| resume <= first) {
            return None;
        }
        let last = resume.map(|resume| resume.plus(-1));
        Some(DamagedPlace {
            cause,
            position: Position(range.position),
            len: range.len,
            damage: Damage {
                first_offset: first,
                last_offset: last.or_else(|| self.claimed_last_offset(range)),
                resume_offset: resume,
                survives_startup: true,
            },
            assumes_no_gaps: false,
        })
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

/// `ends_log` is set if Kafka may take its log end offset from the wrong value.
fn misplaced_place(jump: Jump, next: Option<Offset>, ends_log: bool) -> DamagedPlace {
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
