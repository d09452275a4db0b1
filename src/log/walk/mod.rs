//! Divides a segment into valid batches and damaged ranges, and continues after each damaged range.
//!
//! Kafka's recovery, which [`SegmentScanner`](crate::log::SegmentScanner) reproduces, checks only checksums and stops at
//! the first bad one. A [`BatchWalk`] also checks the fields that no checksum covers: base offset, length, leader epoch
//! and magic.

mod correction;
mod epochs;
mod search;
mod source;
#[cfg(test)]
mod tests;

use std::ops::Range;
use std::sync::Arc;

pub(crate) use correction::{Corrected, Correction, correct};
pub(crate) use source::{SegmentSource, header_at, valid_at};

use self::search::{Floor, Search};
use self::source::legacy_at;
use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::format::offset_index::OffsetEntry;
use crate::format::record_batch::BatchHeader;
use crate::terms::{LeaderEpoch, Offset};

/// What is known about a segment without reading its batches.
#[derive(Debug, Clone, Default)]
pub(crate) struct SegmentContext {
    pub(crate) base_offset: Offset,
    /// The length of the `.log` file in bytes.
    pub(crate) len: u64,
    /// The base offset of the next segment; `None` for the active segment.
    pub(crate) next_base: Option<Offset>,
    /// The entries of `leader-epoch-checkpoint`, in ascending order.
    pub(crate) epochs: Arc<[EpochEntry]>,
    /// The leader epoch of the last valid batch before this segment.
    pub(crate) previous_epoch: Option<LeaderEpoch>,
    /// The leader epoch of the first batch of the next segment.
    pub(crate) next_epoch: Option<LeaderEpoch>,
    /// The entries of the segment's `.index`, in ascending order.
    pub(crate) index: Vec<OffsetEntry>,
    /// Whether nothing suggests that the log was ever compacted.
    pub(crate) is_gapless: bool,
    /// The checkpointed recovery point and high watermark.
    pub(crate) checkpoints: [Option<Offset>; 2],
}

impl SegmentContext {
    /// Returns the checkpoint's entry for the epoch that contains `offset`.
    pub(crate) fn epoch_at(&self, offset: Offset) -> Option<EpochEntry> {
        let after = self.epochs.partition_point(|it| it.start_offset <= offset);
        self.epochs.get(after.checked_sub(1)?).copied()
    }

    fn lists_epoch(&self, epoch: LeaderEpoch) -> bool {
        let found = self.epochs.binary_search_by_key(&epoch, |it| it.epoch);
        found.is_ok()
    }

    /// Checks whether the index has an entry for this batch.
    fn indexes(&self, position: u64, header: &BatchHeader) -> bool {
        let found = i32::try_from(position).ok().and_then(|position| {
            let at = self.index.binary_search_by_key(&position, |it| it.position);
            self.index.get(at.ok()?)
        });
        // An entry can name the last offset of several batches that were appended together.
        found.is_some_and(|it| {
            self.base_offset.plus(i64::from(it.relative_offset)) >= header.base_offset
        })
    }

    /// Checks whether this segment can hold the offsets of a batch.
    fn can_hold(&self, header: &BatchHeader) -> bool {
        let relative = header.base_offset.0.checked_sub(self.base_offset.0);
        let last = relative.and_then(|it| it.checked_add(i64::from(header.last_offset_delta)));
        last.is_some_and(|it| (0..=i64::from(i32::MAX)).contains(&it))
            && self.next_base.is_none_or(|it| header.last_offset() < it)
    }
}

/// The next part of a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Found {
    /// A valid batch of magic 2.
    Batch { position: u64, header: BatchHeader },
    /// A message of magic 0 or 1 with a valid checksum.
    Legacy { position: u64, size: u64 },
    /// The bytes up to the next valid batch, or up to the end of the file.
    Damaged(DamagedRange),
}

/// What is wrong with the first batch of a damaged range.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Defect {
    /// The bytes are not a batch with a valid checksum.
    Invalid,
    /// The checksum is valid, but the base offset contradicts the neighbors.
    BaseOffset,
    /// This batch overlaps the next valid one, and either base offset can be the wrong one. The range has both.
    Overlap,
    /// The checksum is valid, but the leader epoch should be this one.
    Epoch(LeaderEpoch),
}

/// The bytes between two valid batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct DamagedRange {
    pub(crate) position: u64,
    pub(crate) len: u64,
    /// The offset after the valid batch before the range, or the segment's base offset.
    pub(crate) first_offset: Offset,
    /// The base offset of the valid batch or the segment after the range; `None` at the end of the log.
    pub(crate) resume_offset: Option<Offset>,
    /// The leader epoch of the valid batch before the range.
    pub(crate) epoch_before: Option<LeaderEpoch>,
    /// The valid batch after the range, if this segment has one.
    pub(crate) after: Option<BatchHeader>,
    pub(crate) defect: Defect,
    /// Whether the search hit its limit, so that the range may contain valid batches.
    pub(crate) gave_up: bool,
}

impl DamagedRange {
    /// Returns the position after the range.
    pub(crate) fn end(&self) -> u64 {
        self.position + self.len
    }

    /// Returns what is left after the range's first batch; `None` if that is nothing.
    pub(crate) fn after_first(&self, first: &BatchHeader) -> Option<Self> {
        let len = self.len.checked_sub(first.size()).filter(|it| *it > 0)?;
        Some(Self {
            position: self.position + first.size(),
            len,
            first_offset: first.next_offset(),
            defect: Defect::Invalid,
            ..*self
        })
    }

    /// Checks whether this is what any crash can leave: an invalid end of the log that was never checkpointed.
    pub(crate) fn is_torn_tail(&self, segment: &SegmentContext) -> bool {
        let mut checkpoints = segment.checkpoints.into_iter().flatten();
        self.resume_offset.is_none()
            && self.defect == Defect::Invalid
            && !self.gave_up
            && checkpoints.all(|it| it <= self.first_offset)
    }
}

/// Walks one segment from its start. The work is linear in the length of the file.
#[derive(Debug)]
pub(crate) struct BatchWalk<'a> {
    segment: &'a SegmentContext,
    search: Search<'a>,
    position: u64,
    next_offset: Offset,
    epoch: Option<LeaderEpoch>,
}

impl<'a> BatchWalk<'a> {
    pub(crate) fn new(segment: &'a SegmentContext) -> Self {
        Self {
            segment,
            search: Search::new(segment),
            position: 0,
            next_offset: segment.base_offset,
            epoch: segment.previous_epoch,
        }
    }

    /// Skips to a batch that the index names.
    pub(crate) fn seek(&mut self, position: u64) {
        self.position = position;
    }

    /// Returns the next part; `None` at the end of the file. The parts cover the file without gaps or overlaps.
    pub(crate) fn next(&mut self, source: &mut impl SegmentSource) -> Option<Found> {
        let position = self.position;
        if position >= self.segment.len {
            return None;
        }
        let Some(header) = valid_at(source, position, self.segment.len) else {
            if let Some((size, last_offset)) = legacy_at(source, position, self.segment.len) {
                self.position += size;
                self.next_offset = self.next_offset.max(last_offset.plus(1));
                return Some(Found::Legacy { position, size });
            }
            let after = self.search.after_invalid(source, position, self.floor());
            return Some(self.damaged(Defect::Invalid, after));
        };
        let end = position + header.size();
        if let Some((defect, until)) = self.defect(source, &header, end) {
            let after = self.search.at_boundary(source, until, self.floor());
            return Some(self.damaged(defect, after));
        }
        self.position = end;
        self.next_offset = header.next_offset();
        self.epoch = Some(header.partition_leader_epoch);
        Some(Found::Batch { position, header })
    }

    fn floor(&self) -> Floor {
        Floor {
            offset: self.next_offset,
            epoch: self.epoch,
        }
    }

    /// Moves to the batch `after` the damage.
    fn damaged(&mut self, defect: Defect, after: Option<(u64, BatchHeader)>) -> Found {
        let end = after.map_or(self.segment.len, |(position, _)| position);
        let after = after.map(|(_, header)| header);
        let range = DamagedRange {
            position: self.position,
            len: end - self.position,
            first_offset: self.next_offset,
            resume_offset: after.map(|it| it.base_offset).or(self.segment.next_base),
            epoch_before: self.epoch,
            after,
            defect,
            gave_up: self.search.gave_up(),
        };
        self.position = end;
        self.next_offset = range.resume_offset.unwrap_or(self.next_offset);
        Found::Damaged(range)
    }

    /// Checks the fields outside the checksum of the batch that ends at `end`. A defect comes with its end position.
    fn defect(
        &mut self,
        source: &mut impl SegmentSource,
        header: &BatchHeader,
        end: u64,
    ) -> Option<(Defect, u64)> {
        if header.base_offset != self.next_offset
            && let Some(misplaced) = self.misplaced(source, header, end)
        {
            return Some(misplaced);
        }
        let epoch = epochs::right_epoch(source, self.segment, self.floor(), header, end)?;
        Some((Defect::Epoch(epoch), end))
    }

    /// Judges a batch that does not start where the previous one ended. A gap alone proves nothing: compaction leaves gaps.
    fn misplaced(
        &mut self,
        source: &mut impl SegmentSource,
        header: &BatchHeader,
        end: u64,
    ) -> Option<(Defect, u64)> {
        let len = self.segment.len;
        let wrong_if = |is_wrong: bool| is_wrong.then_some((Defect::BaseOffset, end));
        let direct = valid_at(source, end, len).filter(|it| self.segment.can_hold(it));
        let is_continued = direct.is_some_and(|it| it.base_offset == header.next_offset());
        if header.base_offset < self.next_offset {
            // The first batch of a follower's log can start below the segment's base offset.
            return wrong_if(
                !(self.position == 0 && self.segment.can_hold(header) && is_continued),
            );
        }
        if is_continued || !self.segment.can_hold(header) {
            return wrong_if(!is_continued);
        }
        let successor = direct
            .map(|it| (end, it))
            .or_else(|| self.search.at_boundary(source, end, self.floor()));
        match successor {
            Some((_, next)) if next.base_offset >= header.next_offset() => None,
            Some((position, next)) => {
                let after_both = position + next.size();
                let third = valid_at(source, after_both, len);
                let limit = third.map(|it| it.base_offset).or(self.segment.next_base);
                let is_raised = self.causes_overlap(header, &next, limit);
                is_raised.map_or(Some((Defect::Overlap, after_both)), wrong_if)
            }
            None => wrong_if(self.segment.next_base.is_none() && self.raises_log_end(header)),
        }
    }

    /// Decides whether this batch was raised, or the `next` one lowered; `None` if both fit equally well. `limit` is the
    /// offset that follows both.
    fn causes_overlap(
        &self,
        header: &BatchHeader,
        next: &BatchHeader,
        limit: Option<Offset>,
    ) -> Option<bool> {
        let room = next.base_offset.0.saturating_sub(span(header));
        if room < self.next_offset.0 {
            return Some(false);
        }
        let highest = limit.map_or(i64::MAX, |it| it.0.saturating_sub(span(next)));
        if room == self.next_offset.0 || highest < header.next_offset().0 {
            return Some(true);
        }
        let may_be_raised = is_one_bit_from(header.base_offset, self.next_offset.0, room);
        let may_be_lowered = is_one_bit_from(next.base_offset, header.next_offset().0, highest);
        if may_be_raised == may_be_lowered {
            // Without compaction, the gap before this batch speaks against it.
            return self.segment.is_gapless.then_some(true);
        }
        Some(may_be_raised)
    }

    /// Judges a gap before the last batch of the log, which no later batch can contradict.
    fn raises_log_end(&self, header: &BatchHeader) -> bool {
        let checkpoints = || self.segment.checkpoints.into_iter().flatten();
        let is_one_bit =
            is_one_bit_from(header.base_offset, self.next_offset.0, self.next_offset.0);
        let is_confirmed = checkpoints().any(|it| it == self.next_offset.plus(span(header)));
        let is_real_gap = checkpoints().any(|it| it == header.next_offset());
        // Salvage itself leaves a gap before an empty batch or a restored marker.
        let is_data = header.records_count > 0 && !header.attributes.is_control();
        let is_gapless = self.segment.is_gapless;
        !is_real_gap
            && if is_confirmed {
                is_one_bit || is_gapless && is_data
            } else {
                is_one_bit && is_gapless && is_data
            }
    }
}

/// Checks whether a batch that follows the offset `expected` shows that the log was compacted.
///
/// A gap before an empty batch or a marker does not, because salvage leaves such gaps.
pub(crate) fn shows_compaction(header: &BatchHeader, expected: Offset) -> bool {
    let is_filler =
        header.attributes.is_control() || header.records_count == 0 && span(header) == 1;
    !is_filler && (header.base_offset > expected || i64::from(header.records_count) < span(header))
}

/// Returns how many offsets a batch covers.
fn span(header: &BatchHeader) -> i64 {
    i64::from(header.last_offset_delta) + 1
}

/// Checks whether one flipped bit turns `stored` into an offset from `lowest` to `highest`.
fn is_one_bit_from(stored: Offset, lowest: i64, highest: i64) -> bool {
    (0..64).any(|bit| (lowest..=highest).contains(&(stored.0 ^ (1 << bit))))
}

/// Returns the byte ranges of the valid batches in an active segment, including those after damage.
///
/// A batch that is only the value of a record is not among them.
pub fn valid_batches(mut segment: &[u8], base_offset: Offset) -> Vec<Range<u64>> {
    let context = SegmentContext {
        base_offset,
        len: segment.len() as u64,
        ..SegmentContext::default()
    };
    let mut walk = BatchWalk::new(&context);
    let parts = std::iter::from_fn(|| walk.next(&mut segment));
    let batches = parts.filter_map(|found| match found {
        Found::Batch { position, header } => Some(position..position + header.size()),
        Found::Legacy { .. } | Found::Damaged(_) => None,
    });
    batches.collect()
}
