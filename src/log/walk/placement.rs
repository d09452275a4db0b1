//! Finds a wrong base offset that overlaps no other batch, because it stays within a gap of a compacted log.
//!
//! A batch's checksum does not cover its base offset, so a flipped bit there goes unnoticed. The evidence is the
//! indexes, the producer snapshot and the producer's sequence numbers. An index has no checksum either, so one index
//! against one base offset is ambiguous.

use std::ops::RangeInclusive;

use super::context::{describes, differ_in_one_bit};
use super::source::{SegmentSource, batch_fits, header_at, valid_header_at};
use super::{RangeDoubt, SegmentContext, span};
use crate::format::record_batch::{BatchHeader, MAGIC};
use crate::terms::Offset;

/// How far the next batch of the same producer is looked for, in bytes.
const LOOKAHEAD_BYTES: u64 = 16 << 10;

/// What the evidence says about a base offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OffsetPlacement {
    /// An index or the producer snapshot confirms the stored base offset.
    Confirmed,
    /// Nothing contradicts the stored base offset.
    Unopposed,
    /// The stored base offset is wrong, and this one is proven instead.
    Moved(Offset),
    /// The true base offset may be `other`. The batches up to the byte position `until` are in doubt.
    Ambiguous { other: Offset, until: u64 },
}

impl OffsetPlacement {
    /// Returns what is unsure about a batch whose header has the base offset `stored`.
    pub(super) fn doubt(self, stored: Offset) -> Option<RangeDoubt> {
        match self {
            Self::Ambiguous { other, .. } => Some(RangeDoubt::BaseOffset { stored, other }),
            Self::Confirmed | Self::Unopposed | Self::Moved(_) => None,
        }
    }
}

/// A batch with a valid checksum, and what came before it.
#[derive(Debug, Clone, Copy)]
pub(super) struct BatchInContext<'a> {
    pub(super) segment: &'a SegmentContext,
    pub(super) position: u64,
    pub(super) header: &'a BatchHeader,
    /// The offset after the previous batch.
    pub(super) min_base: Offset,
    /// The `sequence_shift` of the producer's previous batch.
    pub(super) shift_before: Option<i64>,
}

/// Returns a batch's base offset minus its sequence number. That never falls within one producer epoch, because each
/// record takes an offset, but only the producer's own records take a sequence number.
pub(super) fn sequence_shift(header: &BatchHeader) -> Option<i64> {
    let has_sequence = header.producer_id.is_some() && header.base_sequence >= 0;
    has_sequence.then(|| (header.base_offset.0).saturating_sub(header.base_sequence.into()))
}

impl BatchInContext<'_> {
    fn end(&self) -> u64 {
        self.position + self.header.size()
    }

    /// Returns the base offset of what follows, if that is not damaged.
    fn next_base_offset(&self, source: &mut impl SegmentSource) -> Option<Offset> {
        let segment = self.segment;
        let end = self.end();
        if end == segment.len {
            return segment.next_base;
        }
        let next = header_at(source, end)
            .filter(|next| next.magic == MAGIC && batch_fits(next, end, segment.len) && segment.can_hold(next));
        next.map(|next| next.base_offset)
    }

    /// Returns the base offsets with which the batch fits between its neighbors.
    fn possible_bases(&self, next_base: Option<Offset>) -> RangeInclusive<Offset> {
        let limit = next_base.or(self.segment.next_base);
        self.min_base..=limit.map_or(Offset(i64::MAX), |limit| limit.plus(-span(self.header)))
    }

    /// Returns the other base offsets that fit, and differ in one bit.
    pub(super) fn alternative_bases(&self, source: &mut impl SegmentSource) -> Vec<Offset> {
        self.one_bit_away(self.possible_bases(self.next_base_offset(source))).collect()
    }

    fn one_bit_away(&self, possible: RangeInclusive<Offset>) -> impl Iterator<Item = Offset> + use<> {
        let stored = self.header.base_offset.0;
        let flips = (0..64).map(move |bit| Offset(stored ^ (1 << bit)));
        flips.filter(move |offset| possible.contains(offset))
    }

    /// Checks whether the offsets have advanced exactly as far as the producer's sequence numbers since its previous
    /// batch. No lower base offset is possible then.
    pub(super) fn has_lowest_base(&self) -> bool {
        self.shift_before.is_some() && self.shift_before == sequence_shift(self.header)
    }

    /// Weighs the evidence about the batch's base offset. One file that agrees confirms it. Another offset, one bit
    /// away, is proven by two pieces of evidence, by one if the stored offset overlaps a neighbor, or by an exact fit
    /// of the sequence numbers. Less evidence leaves it ambiguous.
    pub(super) fn judge(&self, source: &mut impl SegmentSource) -> OffsetPlacement {
        let stored = self.header.base_offset;
        let next_base = self.next_base_offset(source);
        let possible = self.possible_bases(next_base);
        if possible.is_empty() || possible == (stored..=stored) {
            return OffsetPlacement::Unopposed;
        }
        let mut suggested = self.bases_from_producer_files(&possible);
        let indexed = self.bases_from_indexes(next_base.is_some());
        if suggested.contains(&stored) || indexed.contains(&Some(stored)) {
            return OffsetPlacement::Confirmed;
        }
        let is_alternative = |offset: &Offset| possible.contains(offset) && differ_in_one_bit(offset.0, stored.0);
        // An index is stale if it contradicts more batches than one wrong base offset explains. It then has no vote.
        if indexed.iter().flatten().any(is_alternative) && !self.segment.index_mismatches(source).are_stale() {
            suggested.extend(indexed.into_iter().flatten());
        }
        suggested.retain(is_alternative);
        let overlaps = !possible.contains(&stored);
        let by_sequence = self.judge_by_sequence(source, possible);
        match (suggested.as_slice(), by_sequence) {
            ([first, second, ..], _) if first == second => OffsetPlacement::Moved(*first),
            ([one], _) if overlaps => OffsetPlacement::Moved(*one),
            ([one], OffsetPlacement::Moved(other) | OffsetPlacement::Ambiguous { other, .. }) if *one == other => {
                OffsetPlacement::Moved(other)
            }
            ([other, ..], _) => OffsetPlacement::Ambiguous { other: *other, until: self.end() },
            ([], _) => by_sequence,
        }
    }

    /// Returns the base offset that the snapshot and the transaction index give the batch. The snapshot has a checksum,
    /// so it counts twice.
    fn bases_from_producer_files(&self, possible: &RangeInclusive<Offset>) -> Vec<Offset> {
        let segment = self.segment;
        let header = self.header;
        let delta = i64::from(header.last_offset_delta);
        let [first, last] = [possible.start(), possible.end()].map(|base| base.plus(delta));
        let snapshot = segment.producers_ending_in(first, last).find(|entry| describes(entry, header));
        let snapshot = snapshot.map(|entry| entry.last_offset);
        let aborts = &segment.witnesses.aborts;
        let abort = aborts.get(aborts.partition_point(|abort| abort.last_offset < first));
        let abort = abort.filter(|abort| header.attributes.is_control() && abort.producer_id == header.producer_id);
        let last_offsets = [snapshot, snapshot, abort.map(|abort| abort.last_offset)];
        last_offsets.into_iter().flatten().map(|last| last.plus(-delta)).collect()
    }

    /// Returns the base offsets that the offset index and the time index give the batch.
    fn bases_from_indexes(&self, has_successor: bool) -> [Option<Offset>; 2] {
        let segment = self.segment;
        let header = self.header;
        // An entry has the position of an append's first batch and the offset of its last, which may be a later batch.
        // Only an intact next batch (`has_successor`) lets `judge` rule that out. Without one, the entry can only
        // confirm the stored offset.
        let is_before = |position: i32| u64::from(position.unsigned_abs()) <= self.position;
        let entries = segment.index.partition_point(|entry| is_before(entry.position));
        let indexed = entries.checked_sub(1).and_then(|at| segment.index.get(at));
        let indexed = indexed.map(|entry| segment.absolute(entry.relative_offset));
        let indexed = indexed.filter(|offset| has_successor || *offset == header.last_offset());
        [indexed, segment.time_index_offset(header)].map(|last| Some(last?.plus(-i64::from(header.last_offset_delta))))
    }

    /// Checks that the batch's `sequence_shift` lies between those of the producer's previous and next batch.
    fn judge_by_sequence(&self, source: &mut impl SegmentSource, possible: RangeInclusive<Offset>) -> OffsetPlacement {
        let Some(own_shift) = sequence_shift(self.header) else {
            return OffsetPlacement::Unopposed;
        };
        let min_shift = self.shift_before.unwrap_or(i64::MIN);
        let next_batch = self.next_of_producer(source);
        let next_batch = next_batch.and_then(|(end, next)| Some((end, next, sequence_shift(&next)?)));
        let next_batch = next_batch.filter(|(.., shift)| *shift >= min_shift);
        let allowed_shifts = min_shift..=next_batch.map_or(i64::MAX, |(.., shift)| shift);
        if allowed_shifts.contains(&own_shift) {
            return OffsetPlacement::Unopposed;
        }
        let sequence = i64::from(self.header.base_sequence);
        let has_allowed_shift = |base: &Offset| allowed_shifts.contains(&base.0.saturating_sub(sequence));
        let Some(other) = self.one_bit_away(possible).find(has_allowed_shift) else {
            return OffsetPlacement::Unopposed;
        };
        if allowed_shifts.start() == allowed_shifts.end() {
            return OffsetPlacement::Moved(other);
        }
        // If the conflict is with the producer's next batch, that one may be too low instead, which would leave a gap
        // after it. Unless the batch after it shows that there is no gap, the doubt covers both batches.
        let may_be_lowered = |(end, next, _): &(u64, BatchHeader, i64)| {
            own_shift > min_shift && header_at(source, *end).is_none_or(|third| third.base_offset > next.next_offset())
        };
        let until = next_batch.filter(may_be_lowered).map(|(end, ..)| end);
        OffsetPlacement::Ambiguous { other, until: until.unwrap_or(self.end()) }
    }

    /// Returns the producer's next data batch of the same epoch with its end position, if that is near.
    fn next_of_producer(&self, source: &mut impl SegmentSource) -> Option<(u64, BatchHeader)> {
        let len = self.segment.len;
        let mut position = self.end();
        while position <= self.end() + LOOKAHEAD_BYTES {
            let next = header_at(source, position).filter(|next| batch_fits(next, position, len))?;
            if next.producer_id == self.header.producer_id && next.base_sequence >= 0 {
                let is_later = next.producer_epoch == self.header.producer_epoch
                    && next.base_sequence > self.header.base_sequence
                    && next.base_offset >= self.header.next_offset();
                let valid = if is_later { valid_header_at(source, position, len) } else { None };
                return valid.map(|valid| (position + valid.size(), valid));
            }
            position += next.size();
        }
        None
    }
}
