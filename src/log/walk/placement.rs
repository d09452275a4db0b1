//! Finds a wrong base offset that overlaps no other batch, because it stays within a gap of a compacted log.
//!
//! The evidence is the indexes, the snapshot and the producer's sequence numbers. An index has
//! no checksum either, so one index against one base offset is ambiguous.

use std::ops::RangeInclusive;

use super::context::{describes, differ_in_one_bit};
use super::source::{SegmentSource, fits, header_at, valid_at};
use super::{RangeDoubt, SegmentContext, span};
use crate::format::record_batch::{BatchHeader, MAGIC};
use crate::terms::Offset;

/// How far the next batch of the same producer is looked for, in bytes.
const LOOKAHEAD: u64 = 16 << 10;

/// What the evidence says about a base offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OffsetPlacement {
    /// A file confirms it.
    Confirmed,
    /// Nothing contradicts it.
    Unopposed,
    /// It is proven to be this one.
    Moved(Offset),
    /// It may be `other`. The batches up to the position `until` are in doubt.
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
pub(super) struct Placed<'a> {
    pub(super) segment: &'a SegmentContext,
    pub(super) position: u64,
    pub(super) header: &'a BatchHeader,
    /// The offset after the previous batch.
    pub(super) lowest: Offset,
    /// The [`shift`] of the producer's previous batch.
    pub(super) shift_before: Option<i64>,
}

/// Returns a batch's base offset minus its sequence number. That never falls within one producer epoch.
pub(super) fn shift(header: &BatchHeader) -> Option<i64> {
    let has_sequence = header.producer_id.is_some() && header.base_sequence >= 0;
    has_sequence.then(|| (header.base_offset.0).saturating_sub(header.base_sequence.into()))
}

impl Placed<'_> {
    fn end(&self) -> u64 {
        self.position + self.header.size()
    }

    /// Returns the base offset of what follows, if that is not damaged.
    fn following(&self, source: &mut impl SegmentSource) -> Option<Offset> {
        let segment = self.segment;
        let end = self.end();
        if end == segment.len {
            return segment.next_base;
        }
        let next = header_at(source, end)
            .filter(|next| next.magic == MAGIC && fits(next, end, segment.len) && segment.can_hold(next));
        next.map(|next| next.base_offset)
    }

    /// Returns the base offsets with which the batch fits between its neighbors.
    fn possible_bases(&self, following: Option<Offset>) -> RangeInclusive<Offset> {
        let limit = following.or(self.segment.next_base);
        self.lowest..=limit.map_or(Offset(i64::MAX), |limit| limit.plus(-span(self.header)))
    }

    /// Returns the other base offsets that fit, and differ in one bit.
    pub(super) fn alternatives(&self, source: &mut impl SegmentSource) -> Vec<Offset> {
        self.flips(self.possible_bases(self.following(source))).collect()
    }

    fn flips(&self, possible: RangeInclusive<Offset>) -> impl Iterator<Item = Offset> + use<> {
        let stored = self.header.base_offset.0;
        let flips = (0..64).map(move |bit| Offset(stored ^ (1 << bit)));
        flips.filter(move |offset| possible.contains(offset))
    }

    /// Checks whether the offsets have advanced exactly as far as the producer's sequence numbers since its previous
    /// batch. No lower base offset is possible then.
    pub(super) fn is_lowest(&self) -> bool {
        self.shift_before.is_some() && self.shift_before == shift(self.header)
    }

    /// Weighs the evidence about the batch's base offset. One file that agrees confirms it. Another offset, one bit
    /// away, is proven by two pieces of evidence, by one if the stored offset overlaps a neighbor, or by an exact fit
    /// of the sequence numbers. Less evidence leaves it ambiguous.
    pub(super) fn judge(&self, source: &mut impl SegmentSource) -> OffsetPlacement {
        let stored = self.header.base_offset;
        let following = self.following(source);
        let possible = self.possible_bases(following);
        if possible.is_empty() || possible == (stored..=stored) {
            return OffsetPlacement::Unopposed;
        }
        let mut named = self.named_offsets(&possible);
        let indexed = self.indexed_offsets(following.is_some());
        if named.contains(&stored) || indexed.contains(&Some(stored)) {
            return OffsetPlacement::Confirmed;
        }
        let is_alternative = |offset: &Offset| possible.contains(offset) && differ_in_one_bit(offset.0, stored.0);
        if indexed.iter().flatten().any(is_alternative) && !self.segment.misfits(source).are_stale() {
            named.extend(indexed.into_iter().flatten());
        }
        named.retain(is_alternative);
        let overlaps = !possible.contains(&stored);
        let by_sequence = self.by_sequence(source, possible);
        match (named.as_slice(), by_sequence) {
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
    fn named_offsets(&self, possible: &RangeInclusive<Offset>) -> Vec<Offset> {
        let segment = self.segment;
        let header = self.header;
        let delta = i64::from(header.last_offset_delta);
        let [first, last] = [possible.start(), possible.end()].map(|base| base.plus(delta));
        let snapshot = segment.last_batches(first, last).find(|entry| describes(entry, header));
        let snapshot = snapshot.map(|entry| entry.last_offset);
        let aborts = &segment.witnesses.aborts;
        let abort = aborts.get(aborts.partition_point(|abort| abort.last_offset < first));
        let abort = abort.filter(|abort| header.attributes.is_control() && abort.producer_id == header.producer_id);
        let last_offsets = [snapshot, snapshot, abort.map(|abort| abort.last_offset)];
        last_offsets.into_iter().flatten().map(|last| last.plus(-delta)).collect()
    }

    /// Returns the base offsets that the offset index and the time index give the batch.
    fn indexed_offsets(&self, is_bounded: bool) -> [Option<Offset>; 2] {
        let segment = self.segment;
        let header = self.header;
        // An entry names the last batch of an append, so it is about this batch only if it names no later one.
        let is_before = |position: i32| u64::from(position.unsigned_abs()) <= self.position;
        let entries = segment.index.partition_point(|entry| is_before(entry.position));
        let indexed = entries.checked_sub(1).and_then(|at| segment.index.get(at));
        let indexed = indexed.map(|entry| segment.absolute(entry.relative_offset));
        let indexed = indexed.filter(|offset| is_bounded || *offset == header.last_offset());
        [indexed, segment.timed_offset(header)].map(|last| Some(last?.plus(-i64::from(header.last_offset_delta))))
    }

    /// Compares the batch with the producer's previous and next one.
    fn by_sequence(&self, source: &mut impl SegmentSource, possible: RangeInclusive<Offset>) -> OffsetPlacement {
        let Some(own) = shift(self.header) else {
            return OffsetPlacement::Unopposed;
        };
        let lowest = self.shift_before.unwrap_or(i64::MIN);
        let later = self.next_of_producer(source);
        let later = later.and_then(|(end, next)| Some((end, next, shift(&next)?)));
        let later = later.filter(|(.., shift)| *shift >= lowest);
        let shifts = lowest..=later.map_or(i64::MAX, |(.., shift)| shift);
        if shifts.contains(&own) {
            return OffsetPlacement::Unopposed;
        }
        let sequence = i64::from(self.header.base_sequence);
        let Some(other) = self.flips(possible).find(|base| shifts.contains(&base.0.saturating_sub(sequence))) else {
            return OffsetPlacement::Unopposed;
        };
        if shifts.start() == shifts.end() {
            return OffsetPlacement::Moved(other);
        }
        // Instead of this batch being too high, the later one can be too low if a gap follows it.
        let may_be_lowered = |(end, next, _): &(u64, BatchHeader, i64)| {
            own > lowest && header_at(source, *end).is_none_or(|n| n.base_offset > next.next_offset())
        };
        let until = later.filter(may_be_lowered).map(|(end, ..)| end);
        OffsetPlacement::Ambiguous { other, until: until.unwrap_or(self.end()) }
    }

    /// Returns the producer's next data batch of the same epoch with its end position, if that is near.
    fn next_of_producer(&self, source: &mut impl SegmentSource) -> Option<(u64, BatchHeader)> {
        let len = self.segment.len;
        let mut position = self.end();
        while position <= self.end() + LOOKAHEAD {
            let next = header_at(source, position).filter(|next| fits(next, position, len))?;
            if next.producer_id == self.header.producer_id && next.base_sequence >= 0 {
                let is_later = next.producer_epoch == self.header.producer_epoch
                    && next.base_sequence > self.header.base_sequence
                    && next.base_offset >= self.header.next_offset();
                let valid = is_later.then(|| valid_at(source, position, len))??;
                return Some((position + valid.size(), valid));
            }
            position += next.size();
        }
        None
    }
}
