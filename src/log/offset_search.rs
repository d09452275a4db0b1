//! Finds an offset in a segment as Kafka does.
//!
//! The lookup in an index is a binary search that assumes sorted entries (`AbstractIndex`). The search in the segment's
//! file continues from there (`FileRecords.searchForOffsetFromPosition`).

use std::cmp::Ordering;

use super::header_walk::{WalkHalt, whole_batch};
use crate::format::batch::Frame;
use crate::format::legacy_message::base_offset;
use crate::format::offset_index::{self, OffsetEntry};
use crate::format::time_index::{self, TimeEntry};
use crate::format::txn_index;
use crate::terms::{KafkaVersion, Offset, Position, Timestamp, limits};

/// Bytes at an index's end that Kafka searches first, to touch few pages.
const WARM_BYTES: usize = 8192;

/// The algorithm with which a Kafka release searches for an offset, starting at an index entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum OffsetSearch {
    /// Up to 3.9: stop at the first batch whose last offset is at least the target.
    LastOffset,
    /// In 4.0: stop at the same batch, and also read its base offset.
    LastOffsetThenBase,
    /// Since 4.1: stop at the first batch whose base offset is at least the target, or at the previous batch if that
    /// contains the target. A compressed message of magic 0 or 1 must be decompressed to get its base offset.
    BaseOffset,
}

impl OffsetSearch {
    pub fn of(version: KafkaVersion) -> Self {
        if version >= KafkaVersion::new(4, 1, 0) {
            Self::BaseOffset
        } else if version >= KafkaVersion::new(4, 0, 0) {
            Self::LastOffsetThenBase
        } else {
            Self::LastOffset
        }
    }
}

/// A target offset and the start position from the segment's offset index (`LogSegment.translateOffset`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct OffsetLookup {
    pub offset: Offset,
    /// Where the search begins.
    pub position: Position,
}

/// A search in progress. It receives each batch from [`OffsetLookup::position`] on.
#[derive(Debug)]
pub(super) struct OffsetFinder {
    search: OffsetSearch,
    target: Offset,
    /// The position and last offset of the previous batch, whose base offset is below the target.
    previous: Option<(u64, Offset)>,
}

impl OffsetFinder {
    pub(super) fn new(search: OffsetSearch, target: Offset) -> Self {
        Self { search, target, previous: None }
    }

    /// Processes the batch at `position`, where `bytes` starts. Returns the position of the batch with the target, once
    /// that is known.
    pub(super) fn on_batch(
        &mut self,
        position: u64,
        frame: &Frame,
        last_offset: Offset,
        bytes: &[u8],
    ) -> Result<Option<u64>, WalkHalt> {
        if self.search != OffsetSearch::BaseOffset && last_offset < self.target {
            return Ok(None);
        }
        if self.search == OffsetSearch::LastOffset {
            return Ok(Some(position));
        }
        let base = read_base_offset(frame, position, bytes)?;
        if self.search == OffsetSearch::BaseOffset && base < self.target {
            self.previous = Some((position, last_offset));
            return Ok(None);
        }
        let previous = if base > self.target { self.previous_with_target() } else { None };
        Ok(Some(previous.unwrap_or(position)))
    }

    pub(super) fn previous_with_target(&self) -> Option<u64> {
        self.previous.filter(|(_, last)| *last >= self.target).map(|(position, _)| position)
    }
}

/// Returns a batch's base offset, decompressing a message of magic 0 or 1 if necessary.
pub(super) fn read_base_offset(frame: &Frame, position: u64, bytes: &[u8]) -> Result<Offset, WalkHalt> {
    if !frame.is_legacy() {
        return Ok(frame.offset);
    }
    if frame.size > limits::WHOLE_BATCH.bytes() {
        return Err(WalkHalt::Fatal(format!(
            "a message of {} bytes at position {position} exceeds the limit of {}",
            frame.size,
            limits::WHOLE_BATCH
        )));
    }
    base_offset(whole_batch(frame, bytes)?, limits::DECOMPRESSED_BATCH.len()).map_err(|error| {
        WalkHalt::Fatal(format!(
            "a compressed message of magic 0 or 1 at position {position} does not decompress: {error}"
        ))
    })
}

/// Returns the slot of the last entry that is not greater than the target. It follows Kafka's exact steps, so an
/// unsorted index gives the same result. `compare` compares a slot's entry with the target.
fn floor_slot(entries: usize, entry_len: usize, compare: impl Fn(usize) -> Ordering) -> Option<usize> {
    let last = entries.checked_sub(1)?;
    let first_warm = last.saturating_sub(WARM_BYTES / entry_len);
    let (mut low, mut high) = if compare(first_warm).is_lt() {
        (first_warm, last)
    } else if compare(0).is_gt() {
        return None;
    } else {
        (0, first_warm)
    };
    while low < high {
        let middle = (low + high).div_ceil(2);
        match compare(middle) {
            Ordering::Greater => high = middle - 1,
            Ordering::Equal => return Some(middle),
            Ordering::Less => low = middle,
        }
    }
    Some(low)
}

/// The entries of an offset index. A partial entry at the end is ignored.
#[derive(Debug, Clone)]
pub struct OffsetIndexSearch {
    base_offset: Offset,
    /// A preallocated index has over a million entries, so only those that a search visits are decoded.
    entries: Vec<[u8; offset_index::ENTRY_LEN]>,
}

impl OffsetIndexSearch {
    /// Takes the index of the segment at `base_offset`.
    pub fn new(bytes: &[u8], base_offset: Offset) -> Self {
        Self { base_offset, entries: bytes.as_chunks().0.to_vec() }
    }

    /// Returns the position in the `.log` file at which a search for `offset` starts (`OffsetIndex.lookup`).
    pub fn lookup(&self, offset: Offset) -> Position {
        let entry = self.floor_slot(offset).and_then(|slot| self.entry(slot));
        let position = entry.and_then(|entry| u64::try_from(entry.position).ok());
        Position(position.unwrap_or(0))
    }

    /// Keeps the entries below `offset` (`OffsetIndex.truncateTo`); returns the length that is left, in bytes.
    pub fn truncate_to(&mut self, offset: Offset) -> u64 {
        let kept = self.floor_slot(offset).map_or(0, |slot| slot + usize::from(self.compare(slot, offset).is_lt()));
        self.entries.truncate(kept);
        (kept * offset_index::ENTRY_LEN) as u64
    }

    fn entry(&self, slot: usize) -> Option<OffsetEntry> {
        offset_index::decode(self.entries.get(slot)?).next()
    }

    fn floor_slot(&self, offset: Offset) -> Option<usize> {
        floor_slot(self.entries.len(), offset_index::ENTRY_LEN, |slot| self.compare(slot, offset))
    }

    fn compare(&self, slot: usize, offset: Offset) -> Ordering {
        let relative = self.entry(slot).map_or(0, |entry| i64::from(entry.relative_offset));
        self.base_offset.plus(relative).cmp(&offset)
    }
}

/// The entries of a time index. A partial entry at the end is ignored.
#[derive(Debug, Clone)]
pub(crate) struct TimeIndexSearch {
    base_offset: Offset,
    entries: Vec<TimeEntry>,
}

impl TimeIndexSearch {
    pub(crate) fn new(bytes: &[u8], base_offset: Offset) -> Self {
        Self { base_offset, entries: time_index::decode(bytes).collect() }
    }

    /// Keeps the entries whose offset is below `offset` (`TimeIndex.truncateTo`).
    pub(crate) fn truncate_to(&mut self, offset: Offset) {
        let compare = |slot: usize| self.offset_at(slot).cmp(&offset);
        let floor = floor_slot(self.entries.len(), time_index::ENTRY_LEN, compare);
        let kept = floor.map_or(0, |slot| slot + usize::from(compare(slot).is_lt()));
        self.entries.truncate(kept);
    }

    pub(crate) fn last(&self) -> Option<(Timestamp, Offset)> {
        let last = self.entries.len().checked_sub(1)?;
        let entry = self.entries.get(last)?;
        Some((entry.timestamp, self.offset_at(last)))
    }

    /// Appends an entry as Kafka does when it closes a segment: only if the timestamp is larger and the offset is not
    /// smaller.
    pub(crate) fn append(&mut self, timestamp: Timestamp, offset: Offset) {
        let (last, last_offset) = self.last().unwrap_or((Timestamp::NONE, self.base_offset));
        let relative = i32::try_from(offset.0.wrapping_sub(self.base_offset.0));
        if let Ok(relative_offset) = relative
            && timestamp > last
            && offset >= last_offset
        {
            self.entries.push(TimeEntry { timestamp, relative_offset });
        }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        time_index::encode(&self.entries)
    }

    fn offset_at(&self, slot: usize) -> Offset {
        let relative = self.entries.get(slot).map_or(0, |entry| i64::from(entry.relative_offset));
        self.base_offset.plus(relative)
    }
}

/// Returns the position of the first transaction index entry that ends at or after `offset`; `None` if there is none
/// (`TransactionIndex.truncateTo`).
pub(crate) fn txn_index_truncation(bytes: &[u8], offset: Offset) -> Option<u64> {
    txn_index::decode(bytes).position(|txn| txn.last_offset >= offset).map(|slot| (slot * txn_index::ENTRY_LEN) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offsets(pairs: &[(i32, i32)]) -> Vec<u8> {
        let entry = |(relative_offset, position): &(i32, i32)| OffsetEntry {
            relative_offset: *relative_offset,
            position: *position,
        };
        offset_index::encode(&pairs.iter().map(entry).collect::<Vec<_>>())
    }

    #[test]
    fn an_offset_is_looked_for_from_the_entry_at_or_below_it() {
        let bytes = offsets(&[(9, 100), (19, 200), (29, 300)]);
        let index = OffsetIndexSearch::new(&bytes, Offset(1000));
        for (offset, position) in [(1000, 0), (1008, 0), (1009, 100), (1028, 200), (9999, 300)] {
            assert_eq!(index.lookup(Offset(offset)), Position(position), "{offset}");
        }
        assert_eq!(OffsetIndexSearch::new(&[], Offset(0)).lookup(Offset(5)), Position(0));
    }

    #[test]
    fn entries_at_or_after_the_target_are_removed() {
        let bytes = offsets(&[(9, 100), (19, 200), (29, 300)]);
        for (offset, left) in [(1000, 0), (1009, 0), (1010, 8), (1019, 8), (1020, 16), (1500, 24)] {
            let mut index = OffsetIndexSearch::new(&bytes, Offset(1000));
            assert_eq!(index.truncate_to(Offset(offset)), left, "{offset}");
        }
    }

    #[test]
    fn many_entries_are_found_in_both_halves_of_the_search() {
        let pairs: Vec<(i32, i32)> = (0..5000).map(|n| (n * 10 + 9, n * 100)).collect();
        let index = OffsetIndexSearch::new(&offsets(&pairs), Offset(0));
        for n in [0, 1, 2499, 3974, 3975, 3976, 4998, 4999] {
            let last = i64::from(n) * 10 + 9;
            let position = Position(u64::try_from(n).unwrap() * 100);
            assert_eq!(index.lookup(Offset(last)), position, "{n}");
            assert_eq!(index.lookup(Offset(last + 5)), position, "{n}");
        }
    }

    #[test]
    fn trailing_zeros_count_as_entries_as_in_kafka() {
        // A full-size index whose tail was never trimmed: the warm end is all zeros, which are below the target.
        let mut bytes = offsets(&[(9, 100), (19, 200)]);
        bytes.resize(bytes.len() + 16_384, 0);
        let index = OffsetIndexSearch::new(&bytes, Offset(0));
        assert_eq!(index.lookup(Offset(25)), Position(0));
    }

    #[test]
    fn the_last_time_entry_is_appended_only_if_it_rises() {
        let entries = [(100, 9), (200, 19), (300, 29)]
            .map(|(timestamp, relative_offset)| TimeEntry { timestamp: Timestamp(timestamp), relative_offset });
        let mut index = TimeIndexSearch::new(&time_index::encode(&entries), Offset(0));
        index.truncate_to(Offset(29));
        assert_eq!(index.last(), Some((Timestamp(200), Offset(19))));
        index.append(Timestamp(200), Offset(25));
        index.append(Timestamp(250), Offset(15));
        assert_eq!(index.last(), Some((Timestamp(200), Offset(19))));
        index.append(Timestamp(250), Offset(25));
        assert_eq!(index.last(), Some((Timestamp(250), Offset(25))));
        let mut empty = TimeIndexSearch::new(&[], Offset(7));
        empty.append(Timestamp::NONE, Offset(7));
        assert!(empty.encode().is_empty());
    }
}
