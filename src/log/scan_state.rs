//! Saves the state of a [`SegmentScanner`] between two batches, so that another process can continue from there.
//!
//! The state is saved as a series of *increments*. Each has the scanner's counters in full, but only the index entries,
//! epochs, aborts and producer events that are new. All numbers are varints. Only valid batches are described: whatever
//! ended a scan is read again.
//!
//! `resume_from` rejects a state that undamaged batches cannot lead to. A saved increment's checksum does not prove
//! that its values are right, and a wrong offset would make the next valid batch look like damage.
//!
//! The scanner's `signs` are hints of damage that Kafka does not look for. A *jump* is a batch that does not start
//! where the previous one ended, `has_odd_header` marks an unknown magic or a falling leader epoch, and `before_epochs`
//! has the end offset of the batch before each epoch. `wrappers` counts compressed messages of magic 0 and 1, and
//! `producer_end` is the offset after the last batch of magic 2. `overflowed` means that the producer events were too
//! many, and were dropped. `largest_next_offset` exceeds `next_offset` only if the offsets went backward.

use super::damage::{Misplaced, OffsetJump, OffsetOrder};
use super::parser::SegmentLimits;
use super::producer_events::{ABORTS_PER_EVENT, DataRun, MAX_EVENTS, ProducerEvent, ScannedAbort, TransactionMarker};
use super::segment_scan::ScanStop;
use super::segment_scanner::SegmentScanner;
use crate::format::cursor::{Cursor, put_varlong};
use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::format::record_batch::BatchHeader;
use crate::format::{offset_index, time_index};
use crate::terms::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp};

const OFFSET_WORDS: usize = offset_index::ENTRY_LEN / 4;
const TIME_WORDS: usize = time_index::ENTRY_LEN / 4;

/// A separator that each increment has between its producer events and its aborts.
const END_OF_EVENTS: usize = 0;

/// How much of a scanner's state has been saved.
#[derive(Debug, Default)]
pub(crate) struct SavedMark {
    /// The end of the batches that the saved state describes.
    pub(crate) position: u64,
    offset_bytes: usize,
    time_bytes: usize,
    epochs: usize,
    aborts: usize,
    next_offset: Offset,
}

/// Generates `put_counters` and `read_counters`, which encode and decode the fields that every increment has in full.
macro_rules! counter_fields {
    ($($($name:ident).+),+) => {
        impl SegmentScanner {
            fn put_counters(&self, out: &mut Vec<u8>) {
                $(self.$($name).+.put(out);)+
            }

            fn read_counters(&mut self, from: &mut Cursor<'_>) -> Option<()> {
                $(self.$($name).+ = IncrementField::read(from)?;)+
                Some(())
            }
        }
    };
}

counter_fields! {
    position, next_offset, largest_next_offset, producer_end, batches, records, highest_epoch, wrappers,
    signs.order, signs.has_odd_header, producers.overflowed,
    index.last_indexed_position, index.last_offset, index.last_time, index.largest_timestamp, index.largest_offset
}

impl SegmentScanner {
    /// Returns the end of the valid batches so far; `None` if the batch that ended the scan is partly in the state.
    pub(crate) fn resumable_position(&self) -> Option<u64> {
        match self.stop {
            ScanStop::EndOfFile
            | ScanStop::Torn
            | ScanStop::LengthTooSmall { .. }
            | ScanStop::BatchTooShort { .. }
            | ScanStop::CrcMismatch { .. } => Some(self.position),
            ScanStop::ControlInvalid { .. }
            | ScanStop::OffsetOverflow { .. }
            | ScanStop::OffsetsGoBack { .. }
            | ScanStop::Fatal { .. } => None,
        }
    }

    /// Returns the position of the last indexed batch, and the highest producer id so far or -1. Returns `None` if
    /// there were too many producer events to keep.
    pub(crate) fn last_indexed_and_highest_producer(&self) -> Option<(u64, i64)> {
        let ids = self.producers.events.iter().map(|event| event.producer_id().0);
        (!self.producers.overflowed).then(|| (self.index.last_indexed_position, ids.max().unwrap_or(-1)))
    }

    /// Checks whether the producers' state is complete, so that a recovery need not read the batches for it.
    pub(crate) fn has_producers(&self) -> bool {
        !self.producers.overflowed
    }

    /// Notes that the present state is saved. The returned mark shows `increment_since` where the new entries begin.
    pub(crate) fn mark_saved(&mut self) -> SavedMark {
        self.producers.mark_saved();
        SavedMark {
            position: self.position,
            offset_bytes: self.index.offset_entries.len(),
            time_bytes: self.index.time_entries.len(),
            epochs: self.epochs.len(),
            aborts: self.producers.transactions.aborts.len(),
            next_offset: self.next_offset,
        }
    }

    /// Encodes what has changed since the last `mark`. The scanner must have a [`Self::resumable_position`].
    pub(crate) fn increment_since(&self, mark: &SavedMark) -> Vec<u8> {
        let mut out = Vec::new();
        self.put_counters(&mut out);
        put_entries::<OFFSET_WORDS>(&self.index.offset_entries, mark.offset_bytes, &mut out);
        put_entries::<TIME_WORDS>(&self.index.time_entries, mark.time_bytes, &mut out);
        put_list_from(&self.epochs, mark.epochs, &mut out);
        put_list_from(&self.signs.before_epochs, mark.epochs, &mut out);
        self.producers.unsaved_events(mark.next_offset).put(&mut out);
        END_OF_EVENTS.put(&mut out);
        put_aborts(self.producers.transactions.aborts.get(mark.aborts..).unwrap_or_default(), &mut out);
        out
    }

    /// Gives a new scanner the state of `increments`; `None` if they are malformed, inconsistent or show damage.
    pub(crate) fn resume_from<'a>(mut self, increments: impl Iterator<Item = &'a [u8]>) -> Option<Self> {
        for increment in increments {
            let from = &mut Cursor::new(increment);
            let had_overflowed = self.producers.overflowed;
            self.read_counters(from)?;
            self.producers.overflowed |= had_overflowed;
            read_entries::<OFFSET_WORDS>(from, &mut self.index.offset_entries)?;
            read_entries::<TIME_WORDS>(from, &mut self.index.time_entries)?;
            self.epochs.append(&mut IncrementField::read(from)?);
            self.signs.before_epochs.append(&mut IncrementField::read(from)?);
            let events = IncrementField::read(from)?;
            usize::read(from).filter(|marker| *marker == END_OF_EVENTS)?;
            self.producers.restore(events, &read_aborts(from)?)?;
        }
        self.is_consistent().then_some(self)
    }

    /// Returns a scanner that continues after the valid batches, in a file that now has `len` bytes. It holds none of
    /// the entries and events so far, so it is only good for further increments.
    pub(crate) fn continuation(&self, len: u64) -> Option<Self> {
        self.resumable_position().filter(|position| *position <= len)?;
        let mut next = Self::summarizing(self.base_offset, len, SegmentLimits::NONE);
        next.index = self.index.with_space_left();
        let mut counters = Vec::new();
        self.put_counters(&mut counters);
        next.read_counters(&mut Cursor::new(&counters))?;
        Some(next)
    }

    /// Checks whether the valid batches are followed by zeros, as in a preallocated segment.
    pub(crate) fn has_met_zeros(&self) -> bool {
        self.stop == ScanStop::LengthTooSmall { size: 0 }
    }

    /// Checks whether the scan has stopped at a batch that was written in full, in a file of `file_len` bytes.
    pub(crate) fn has_rejected_whole_batch(&self, file_len: u64) -> bool {
        let ends_file = self.signs.rejected.is_some_and(|header| self.position + header.size() == file_len);
        ends_file || self.resumable_position().is_none()
    }

    /// Checks that the fields agree and show no damage. Damage is reported only from the batches, not a saved state.
    fn is_consistent(&self) -> bool {
        self.position <= self.len
            && self.has_consistent_offsets()
            && self.has_consistent_gaps()
            && self.has_consistent_offset_index()
            && self.has_consistent_time_index()
            && self.has_consistent_epochs()
            && self.has_consistent_producers()
    }

    /// Checks whether the batch with `header` can be the last that was scanned.
    pub(crate) fn ends_with(&self, header: &BatchHeader) -> bool {
        self.next_offset == header.last_offset().plus(1)
            && self.producer_end == Some(self.next_offset)
            && self.highest_epoch == header.partition_leader_epoch
            && self.index.largest_timestamp >= header.max_timestamp
    }

    fn has_scanned(&self, offset: Offset) -> bool {
        (self.base_offset..self.next_offset).contains(&offset)
    }

    fn has_consistent_offsets(&self) -> bool {
        let span = self.next_offset.0.saturating_sub(self.base_offset.0);
        let counts = [self.batches, self.records, self.wrappers, self.signs.order.gaps];
        u32::try_from(span).is_ok_and(|span| counts.iter().all(|count| *count <= span.into()))
            && self.next_offset == self.largest_next_offset
            && (self.batches == 0) == (self.position == 0)
    }

    /// Checks that no batch is misplaced, and that the last gap, if any, is within the scanned bytes and offsets.
    fn has_consistent_gaps(&self) -> bool {
        let order = &self.signs.order;
        order.misplaced.is_empty()
            && order.last_jump.is_some() == (order.gaps > 0)
            && order.last_jump.is_none_or(|jump| {
                let end_order = jump.position.saturating_add(jump.size).cmp(&self.position);
                // The batch after the gap is the last one by position exactly if it is the last one by offset.
                jump.is_gap()
                    && jump.span > 0
                    && self.has_scanned(jump.expected)
                    && end_order.is_le()
                    && end_order == jump.stored_end().cmp(&self.next_offset)
            })
    }

    fn has_consistent_offset_index(&self) -> bool {
        let index = &self.index;
        let mut entries = offset_index::decode(&index.offset_entries).map(|entry| {
            let position = u64::try_from(entry.position).unwrap_or(u64::MAX);
            (position, self.base_offset.plus(entry.relative_offset.into()))
        });
        let last = entries.clone().next_back();
        index.last_offset == last.map(|(_, offset)| offset)
            && index.last_indexed_position == last.map_or(0, |(position, _)| position)
            && entries.clone().is_sorted_by(|a, b| a.0 < b.0 && a.1 < b.1)
            && entries.all(|(position, offset)| position < self.position && self.has_scanned(offset))
    }

    fn has_consistent_time_index(&self) -> bool {
        let index = &self.index;
        let entries = time_index::decode(&index.time_entries)
            .map(|entry| (entry.timestamp, self.base_offset.plus(entry.relative_offset.into())));
        let last = entries.clone().next_back();
        let mut all = entries.chain(index.largest_time().filter(|largest| Some(*largest) != last));
        index.last_time == last
            && index.largest_time() >= last
            && all.clone().is_sorted_by(|a, b| a.0 < b.0 && a.1 < b.1)
            && all.all(|(_, offset)| self.has_scanned(offset))
    }

    fn has_consistent_epochs(&self) -> bool {
        let epochs = &self.epochs;
        let previous_ends = &self.signs.before_epochs;
        !self.signs.has_odd_header
            && self.highest_epoch == epochs.last().map_or(LeaderEpoch(-1), |entry| entry.epoch)
            && epochs.is_sorted_by(|a, b| a.epoch < b.epoch && a.start_offset < b.start_offset)
            && epochs.len() == previous_ends.len()
            && epochs.iter().zip(previous_ends).all(|(entry, previous_end)| {
                entry.epoch.0 >= 0
                    && self.has_scanned(entry.start_offset)
                    && (self.base_offset..=entry.start_offset).contains(previous_end)
                    && (*previous_end == entry.start_offset || self.signs.order.gaps > 0)
            })
    }

    fn has_consistent_producers(&self) -> bool {
        let end = self.producer_end.unwrap_or(self.base_offset);
        let mut spans = self.producers.events.iter().filter_map(|event| match event {
            ProducerEvent::Data(run) => Some((run.first_base_offset, run.last_offset)),
            ProducerEvent::Marker(marker) => Some((marker.offset, marker.offset)),
            ProducerEvent::Emptied(_) => None,
        });
        let aborts = &self.producers.transactions.aborts;
        let abort_offsets =
            aborts.iter().flat_map(|abort| [Some(abort.offset), abort.first_offset, abort.oldest_other]);
        (self.base_offset..=self.next_offset).contains(&end)
            && aborts.is_sorted_by(|a, b| a.offset < b.offset)
            && abort_offsets.flatten().all(|offset| self.has_scanned(offset))
            && spans.clone().is_sorted_by(|a, b| a.0 < b.0)
            && spans.all(|(first, last)| self.has_scanned(first) && (first..end).contains(&last))
    }
}

/// Encodes the index entries from byte `start` on. Each 32-bit word is its difference from that of the entry before.
fn put_entries<const WORDS: usize>(entries: &[u8], start: usize, out: &mut Vec<u8>) {
    let (words, _) = entries.get(start..).unwrap_or_default().as_chunks::<4>();
    let (entries, _) = words.as_chunks::<WORDS>();
    entries.len().put(out);
    let mut previous = [0_i32; WORDS];
    for entry in entries {
        for (word, previous) in entry.iter().zip(&mut previous) {
            let word = i32::from_be_bytes(*word);
            word.wrapping_sub(std::mem::replace(previous, word)).put(out);
        }
    }
}

fn read_entries<const WORDS: usize>(from: &mut Cursor<'_>, entries: &mut Vec<u8>) -> Option<()> {
    let mut entry = [0_i32; WORDS];
    for _ in 0..usize::read(from)? {
        for word in &mut entry {
            *word = word.wrapping_add(i32::read(from)?);
            entries.extend_from_slice(&word.to_be_bytes());
        }
    }
    Some(())
}

/// Encodes each abort as its producer id and offset, as differences from the previous abort. Then come the distances
/// back to the start of its transaction and of the oldest other open one, where 0 means `None`.
fn put_aborts(aborts: &[ScannedAbort], out: &mut Vec<u8>) {
    let mut id = 0;
    let mut offset = 0;
    for abort in aborts {
        abort.producer_id.0.wrapping_sub(id).put(out);
        abort.offset.0.wrapping_sub(offset).put(out);
        id = abort.producer_id.0;
        offset = abort.offset.0;
        for earlier in [abort.first_offset, abort.oldest_other] {
            earlier.map_or(0, |earlier| offset.wrapping_sub(earlier.0)).put(out);
        }
    }
}

fn read_aborts(from: &mut Cursor<'_>) -> Option<Vec<ScannedAbort>> {
    let mut aborts = Vec::new();
    let mut id = 0_i64;
    let mut offset = 0_i64;
    while !from.is_empty() && aborts.len() < ABORTS_PER_EVENT * MAX_EVENTS {
        id = id.wrapping_add(i64::read(from)?);
        offset = offset.wrapping_add(i64::read(from)?);
        let mut earlier = || match i64::read(from)? {
            ..0 => None,
            0 => Some(None),
            distance => Some(Some(Offset(offset.checked_sub(distance)?))),
        };
        let first_offset = earlier()?;
        let oldest_other = earlier()?;
        aborts.push(ScannedAbort { producer_id: ProducerId(id), offset: Offset(offset), first_offset, oldest_other });
    }
    from.is_empty().then_some(aborts)
}

trait IncrementField: Sized {
    fn put(&self, out: &mut Vec<u8>);
    fn read(from: &mut Cursor<'_>) -> Option<Self>;
}

macro_rules! impl_for_numbers {
    ($($number:ty: $widen:expr),+) => {$(
        impl IncrementField for $number {
            fn put(&self, out: &mut Vec<u8>) {
                put_varlong(out, $widen(*self));
            }

            fn read(from: &mut Cursor<'_>) -> Option<Self> {
                i128::from(from.varlong().ok()?).try_into().ok()
            }
        }
    )+};
}

/// A count that does not fit becomes a number that cannot be read back.
fn widen_count(count: impl TryInto<i64>) -> i64 {
    count.try_into().unwrap_or(-1)
}

impl_for_numbers! { i16: i64::from, i32: i64::from, i64: std::convert::identity, u64: widen_count, usize: widen_count }

macro_rules! impl_for_structs {
    ($($name:ident { $($field:tt),+ })+) => {$(
        impl IncrementField for $name {
            fn put(&self, out: &mut Vec<u8>) {
                $(self.$field.put(out);)+
            }

            fn read(from: &mut Cursor<'_>) -> Option<Self> {
                Some(Self { $($field: IncrementField::read(from)?),+ })
            }
        }
    )+};
}

impl_for_structs! {
    Offset { 0 }
    Timestamp { 0 }
    LeaderEpoch { 0 }
    ProducerId { 0 }
    ProducerEpoch { 0 }
    EpochEntry { epoch, start_offset }
    OffsetJump { position, size, expected, stored, span }
    Misplaced { jump, next }
    OffsetOrder { misplaced, last_jump, gaps }
    TransactionMarker { producer_id, producer_epoch, offset, aborts, coordinator_epoch, timestamp }
    DataRun {
        producer_id, producer_epoch, first_base_offset, transactional, last_sequence, last_offset, offset_delta, timestamp
    }
}

impl IncrementField for bool {
    fn put(&self, out: &mut Vec<u8>) {
        out.push(u8::from(*self));
    }

    fn read(from: &mut Cursor<'_>) -> Option<Self> {
        Some(from.i8().ok()? != 0)
    }
}

impl<A: IncrementField, B: IncrementField> IncrementField for (A, B) {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
        self.1.put(out);
    }

    fn read(from: &mut Cursor<'_>) -> Option<Self> {
        Some((A::read(from)?, B::read(from)?))
    }
}

impl<T: IncrementField> IncrementField for Option<T> {
    fn put(&self, out: &mut Vec<u8>) {
        put_list_from(self.as_slice(), 0, out);
    }

    fn read(from: &mut Cursor<'_>) -> Option<Self> {
        Some(Vec::<T>::read(from)?.pop())
    }
}

impl<T: IncrementField> IncrementField for Vec<T> {
    fn put(&self, out: &mut Vec<u8>) {
        put_list_from(self, 0, out);
    }

    fn read(from: &mut Cursor<'_>) -> Option<Self> {
        let len = usize::read(from).filter(|len| *len <= MAX_EVENTS)?;
        (0..len).map(|_| T::read(from)).collect()
    }
}

fn put_list_from<T: IncrementField>(items: &[T], start: usize, out: &mut Vec<u8>) {
    let items = items.get(start..).unwrap_or_default();
    items.len().put(out);
    for item in items {
        item.put(out);
    }
}

impl IncrementField for ProducerEvent {
    fn put(&self, out: &mut Vec<u8>) {
        match *self {
            Self::Data(run) => (0_i16, run).put(out),
            Self::Marker(marker) => (1_i16, marker).put(out),
            Self::Emptied(id) => (2_i16, id).put(out),
        }
    }

    fn read(from: &mut Cursor<'_>) -> Option<Self> {
        match i16::read(from)? {
            0 => IncrementField::read(from).map(Self::Data),
            1 => IncrementField::read(from).map(Self::Marker),
            2 => IncrementField::read(from).map(Self::Emptied),
            _ => None,
        }
    }
}
