//! Decides which records krescue's own compaction removes from a partition, and rewrites their batches.
//!
//! The data records of a log are numbered in the order in which they are read. Offsets would not do, because a cleaned
//! log can span far more offsets than it has records. A [`RecordSet`] has one bit for each number.
//!
//! [`NewestKeys`] finds the records that a later record with the same key overwrites, in a bounded amount of memory.
//! Keys are compared by a 128-bit hash. Its secret is random, so no producer can choose two keys that collide.
//!
//! [`ProducerHistory`] follows the outcome of each transaction, and the batches that hold the producers' sequence
//! numbers. The outcomes come from the markers, because a transaction index can be missing or stale.
//!
//! A batch that loses records keeps its base offset, last offset, leader epoch, producer and base sequence, as with
//! Kafka's cleaner.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::ops::Range;
use std::path::Path;

use foldhash::fast::RandomState as FastState;
use siphasher::sip128::SipHasher13;

use crate::format::compression::{Compression, compress};
use crate::format::control_record::{ControlError, ControlType, decode_end_txn_marker};
use crate::format::record::{Record, RecordError, Records, plain_records};
use crate::format::record_batch::{Batch, BatchHeader, TimestampType, encode_batch};
use crate::format::transaction_record::encode_placeholder;
use crate::terms::{Offset, ProducerId, Timestamp, limits};

/// Kafka recognizes a retry of this many of a producer's last batches. After a crash, it finds them in the log.
const RETRIED_BATCHES: usize = 5;
/// To bound memory, at this many producers their last batches so far are marked to stay, and tracking starts again.
const MAX_PRODUCERS: usize = 100_000;

/// The table of [`NewestKeys`] takes 140 MiB with this many keys.
const MAX_KEYS: usize = 5_872_000;
/// The table grows in few large steps, so that the old one adds little to the memory of the new one.
const TABLE_GROWTH: usize = 8;
const MIN_KEYS: usize = 11_500;
/// This many keys are looked up together, so that the processor waits for their cache misses at the same time.
const PENDING_KEYS: usize = 32;

const WORD_BITS: u32 = u64::BITS;

/// Calls `visit` with the number, the fields and the uncompressed bytes of each record of `batch`.
#[inline]
pub(crate) fn for_each_record(
    batch: &Batch<'_>,
    first_number: u32,
    mut visit: impl FnMut(u32, &Record<'_>, &[u8]),
) -> Result<(), RecordError> {
    let plain = plain_records(batch.header(), batch.payload(), limits::WHOLE_BATCH.len())?;
    let mut records = Records::new(batch.header(), &plain);
    let mut start = 0;
    let mut number = first_number;
    while let Some(record) = records.next() {
        let end = records.position();
        visit(number, &record?, plain.get(start..end).unwrap_or_default());
        start = end;
        number += 1;
    }
    Ok(())
}

/// Returns `batch` without the records whose numbers pass `is_removed`. At least one record must stay.
pub(crate) fn without_records(
    batch: &Batch<'_>,
    first_number: u32,
    is_removed: impl Fn(u32) -> bool,
) -> Result<Vec<u8>, RecordError> {
    let mut header = BatchHeader { records_count: 0, ..*batch.header() };
    let mut newest = Timestamp::NONE;
    let mut plain = Vec::new();
    for_each_record(batch, first_number, |number, record, bytes| {
        if !is_removed(number) {
            plain.extend_from_slice(bytes);
            header.records_count += 1;
            newest = newest.max(record.timestamp);
        }
    })?;
    if header.attributes.timestamp_type() == TimestampType::CreateTime {
        header.max_timestamp = newest;
    }
    let codec = header.attributes.compression().map_err(RecordError::UnknownCodec)?;
    if let Some(packed) = compress(codec, &plain) {
        return Ok(encode_batch(&header, &packed));
    }
    header.attributes = header.attributes.with_compression(Compression::None);
    Ok(encode_batch(&header, &plain))
}

/// Returns the empty batch that replaces the one with this header, in the log in `dir`.
pub(crate) fn without_all_records(header: &BatchHeader, dir: &Path) -> Vec<u8> {
    let attributes = header.attributes.with_compression(Compression::None).without_delete_horizon();
    // The path shows the topic. A transaction log gets a harmless tombstone, as Kafka 3.9.1 hangs on an empty batch
    // there.
    encode_placeholder(&BatchHeader { attributes, ..*header }, dir)
}

/// The transactions of a log, and the batches that hold the sequence numbers of its producers.
#[derive(Debug, Default)]
pub(crate) struct ProducerHistory {
    /// The first offset of each open transaction.
    open: HashMap<ProducerId, Offset, FastState>,
    /// The aborted transactions of each producer, oldest first.
    aborted: HashMap<ProducerId, Vec<Range<Offset>>, FastState>,
    /// The base offsets of each producer's last batches, newest last.
    last_batches: HashMap<ProducerId, [Offset; RETRIED_BATCHES], FastState>,
    /// The base offsets of the batches that must stay, in ascending order once the history is finished.
    kept_batches: Vec<Offset>,
}

impl ProducerHistory {
    #[inline]
    pub(crate) fn add(&mut self, batch: &Batch<'_>) -> Result<(), ControlError> {
        let header = batch.header();
        let producer = header.producer_id;
        if producer.0 < 0 {
            return Ok(());
        }
        if header.attributes.is_control() {
            if let Some(marker) = decode_end_txn_marker(batch.bytes())?
                && let Some(first) = self.open.remove(&producer)
                && marker.control_type == ControlType::Abort
            {
                self.aborted.entry(producer).or_default().push(first..header.base_offset);
            }
            return Ok(());
        }
        // A cleaner empties only the batches of transactions that have ended.
        if header.attributes.is_transactional() && header.records_count > 0 {
            self.open.entry(producer).or_insert(header.base_offset);
        }
        if self.last_batches.len() == MAX_PRODUCERS {
            self.finish();
        }
        let last_batches = self.last_batches.entry(producer).or_insert([header.base_offset; RETRIED_BATCHES]);
        last_batches.rotate_left(1);
        let [.., newest] = last_batches;
        *newest = header.base_offset;
        Ok(())
    }

    /// Lets the batch at `base_offset` stay, whoever wrote it.
    pub(crate) fn keep_batch(&mut self, base_offset: Offset) {
        self.kept_batches.push(base_offset);
    }

    /// Adds the last batches of each producer to those that must stay. Call it before `keeps_batch_in`.
    pub(crate) fn finish(&mut self) {
        self.kept_batches.extend(self.last_batches.drain().flat_map(|(_, offsets)| offsets));
        self.kept_batches.sort();
        self.kept_batches.dedup();
    }

    #[inline]
    pub(crate) fn has_open_transaction(&self) -> bool {
        !self.open.is_empty()
    }

    pub(crate) fn first_open_offset(&self) -> Option<Offset> {
        self.open.values().min().copied()
    }

    #[inline]
    pub(crate) fn is_aborted(&self, header: &BatchHeader) -> bool {
        if !header.attributes.is_transactional() {
            return false;
        }
        let aborted = self.aborted.get(&header.producer_id).map_or(&[][..], Vec::as_slice);
        let at = aborted.partition_point(|transaction| transaction.end <= header.base_offset);
        aborted.get(at).is_some_and(|transaction| transaction.contains(&header.base_offset))
    }

    /// Checks whether a batch that begins among `offsets` must stay, even without its records.
    #[inline]
    pub(crate) fn keeps_batch_in(&self, offsets: Range<Offset>) -> bool {
        let at = self.kept_batches.partition_point(|kept| *kept < offsets.start);
        self.kept_batches.get(at).is_some_and(|kept| offsets.contains(kept))
    }
}

/// The four words of a key's hash, and then the number of its newest record plus 1. An empty slot has only zeros.
type KeySlot = [u32; 5];

/// The newest record of each key, as far as the table has room.
pub(crate) struct NewestKeys {
    hasher: SipHasher13,
    slots: Vec<KeySlot>,
    key_count: usize,
    /// The keys that `slots` can take, and the keys that the largest table can take.
    capacity: usize,
    max_keys: usize,
    pending: Vec<KeySlot>,
    /// The first record whose key did not fit. No key is added after it.
    first_skipped: Option<u32>,
}

impl Default for NewestKeys {
    fn default() -> Self {
        Self::with_max_keys(MAX_KEYS)
    }
}

impl NewestKeys {
    pub(crate) fn with_max_keys(max_keys: usize) -> Self {
        let random = RandomState::new();
        let capacity = MIN_KEYS.min(max_keys);
        Self {
            hasher: SipHasher13::new_with_keys(random.hash_one(0), random.hash_one(1)),
            slots: empty_slots(capacity),
            key_count: 0,
            capacity,
            max_keys,
            pending: Vec::with_capacity(PENDING_KEYS),
            first_skipped: None,
        }
    }

    /// Adds the record `number`, which is later than all that were added. The records that it overwrites are in
    /// `overwritten` after the next [`Self::flush`] at the latest.
    #[inline]
    pub(crate) fn add(&mut self, key: &[u8], number: u32, overwritten: &mut RecordSet) {
        let hash = self.hasher.hash(key).as_u128();
        #[expect(clippy::cast_possible_truncation, reason = "the hash is split into its words")]
        let word = |at: u32| (hash >> (32 * at)) as u32;
        self.pending.push([word(0), word(1), word(2), word(3), number + 1]);
        if self.pending.len() == PENDING_KEYS {
            self.flush(overwritten);
        }
    }

    /// Inserts the pending keys. It first touches all their slots, so that the cache misses overlap.
    pub(crate) fn flush(&mut self, overwritten: &mut RecordSet) {
        let mut pending = std::mem::take(&mut self.pending);
        let first_words = pending.iter().filter_map(|entry| self.slots.get(self.first_probe(entry))?.first());
        std::hint::black_box(first_words.fold(0, |sum, word| sum ^ word));
        for entry in pending.drain(..) {
            self.insert_entry(entry, overwritten);
        }
        self.pending = pending;
    }

    /// Empties the table after a pass over the records. Returns the record at which another pass must begin, if any.
    pub(crate) fn end_pass(&mut self, overwritten: &mut RecordSet) -> Option<u32> {
        self.flush(overwritten);
        let first = self.first_skipped.take()?;
        self.slots.fill([0; 5]);
        self.key_count = 0;
        Some(first)
    }

    #[inline]
    fn insert_entry(&mut self, entry: KeySlot, overwritten: &mut RecordSet) {
        if self.key_count == self.capacity && self.capacity < self.max_keys {
            self.grow();
        }
        let is_full = self.key_count == self.capacity;
        let Some(slot) = self.slot_of(&entry) else {
            return;
        };
        if let Some(older) = record_number(slot) {
            *slot = entry;
            overwritten.insert(older);
        } else if is_full {
            self.first_skipped = self.first_skipped.or(record_number(&entry));
        } else {
            *slot = entry;
            self.key_count += 1;
        }
    }

    fn grow(&mut self) {
        self.capacity = (self.capacity * TABLE_GROWTH).min(self.max_keys);
        let old = std::mem::replace(&mut self.slots, empty_slots(self.capacity));
        for entry in old.into_iter().filter(|entry| record_number(entry).is_some()) {
            if let Some(slot) = self.slot_of(&entry) {
                *slot = entry;
            }
        }
    }

    /// Returns the slot that has the key of `entry`, or else the empty one that would take it.
    #[inline]
    fn slot_of(&mut self, entry: &KeySlot) -> Option<&mut KeySlot> {
        let mut at = self.first_probe(entry);
        loop {
            let slot = self.slots.get(at)?;
            if record_number(slot).is_none() || slot.first_chunk::<4>() == entry.first_chunk::<4>() {
                return self.slots.get_mut(at);
            }
            at = if at + 1 == self.slots.len() { 0 } else { at + 1 };
        }
    }

    #[inline]
    fn first_probe(&self, [first_word, ..]: &KeySlot) -> usize {
        ((u64::from(*first_word) * self.slots.len() as u64) >> 32) as usize
    }
}

/// A fifth of the slots stays empty, which keeps a search short and ends it.
fn empty_slots(keys: usize) -> Vec<KeySlot> {
    vec![[0; 5]; keys + keys / 4 + 1]
}

#[inline]
fn record_number([.., number]: &KeySlot) -> Option<u32> {
    number.checked_sub(1)
}

/// A set of record numbers, with one bit for each record.
#[derive(Debug, Default)]
pub(crate) struct RecordSet {
    words: Vec<u64>,
    len: u32,
}

impl RecordSet {
    pub(crate) fn len(&self) -> u32 {
        self.len
    }

    #[inline]
    pub(crate) fn contains(&self, number: u32) -> bool {
        self.word(number) & bit_mask(number) != 0
    }

    #[inline]
    pub(crate) fn insert(&mut self, number: u32) {
        let at = (number / WORD_BITS) as usize;
        if at >= self.words.len() {
            self.words.resize(at + 1, 0);
        }
        if let Some(word) = self.words.get_mut(at) {
            self.len += u32::from(*word & bit_mask(number) == 0);
            *word |= bit_mask(number);
        }
    }

    pub(crate) fn remove(&mut self, number: u32) {
        if let Some(word) = self.words.get_mut((number / WORD_BITS) as usize) {
            self.len -= u32::from(*word & bit_mask(number) != 0);
            *word &= !bit_mask(number);
        }
    }

    pub(crate) fn count_in(&self, numbers: Range<u32>) -> u32 {
        let mut count = 0;
        let mut next = numbers.start;
        while next < numbers.end {
            let skipped = next % WORD_BITS;
            let taken = (WORD_BITS - skipped).min(numbers.end - next);
            count += ((self.word(next) >> skipped) << (WORD_BITS - taken)).count_ones();
            next += taken;
        }
        count
    }

    #[inline]
    fn word(&self, number: u32) -> u64 {
        self.words.get((number / WORD_BITS) as usize).copied().unwrap_or(0)
    }
}

#[inline]
fn bit_mask(number: u32) -> u64 {
    1 << (number % WORD_BITS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_smaller_table_takes_more_passes_to_the_same_result() {
        let keys: Vec<[u8; 4]> = (0..40_000_u32).map(|at| (at.wrapping_mul(at) % 30_011).to_be_bytes()).collect();
        let newest: HashMap<_, _> = keys.iter().zip(0_u32..).collect();
        assert!(newest.len() > MIN_KEYS);
        for (max_keys, has_one_pass) in [(MAX_KEYS, true), (newest.len(), true), (4000, false)] {
            let mut table = NewestKeys::with_max_keys(max_keys);
            let mut overwritten = RecordSet::default();
            let mut passes = 0;
            let mut next = Some(0);
            while let Some(first) = next {
                for (key, number) in keys.iter().zip(0..).skip(first as usize) {
                    table.add(key, number, &mut overwritten);
                }
                next = table.end_pass(&mut overwritten);
                passes += 1;
            }
            assert_eq!(passes == 1, has_one_pass);
            assert!(table.slots.len() <= max_keys * 5 / 4 + 1);
            for (key, number) in keys.iter().zip(0..) {
                assert_eq!(overwritten.contains(number), newest[key] != number);
            }
        }
    }

    #[test]
    fn every_range_is_counted_as_a_list_counts_it() {
        let members = [0, 1, 63, 64, 65, 127, 130, 191];
        let mut set = RecordSet::default();
        members.iter().chain(&members).for_each(|number| set.insert(*number));
        assert_eq!(set.len(), 8);
        for start in 0..200 {
            for end in start..260 {
                let expected = members.iter().filter(|number| (start..end).contains(*number)).count();
                assert_eq!(set.count_in(start..end) as usize, expected, "{start}..{end}");
            }
        }
    }
}
