//! Finds the records that a later record with the same key overwrites, in a bounded amount of memory.
//!
//! Keys are compared by a 128-bit hash. Its secret is random, so no producer can choose two keys that collide.

use std::hash::{BuildHasher as _, RandomState};

use siphasher::sip128::SipHasher13;

use super::RecordSet;

/// The table takes 140 MiB with this many keys.
const MAX_KEYS: usize = 5_872_000;
/// The table grows in few large steps, so that the old one adds little to the memory of the new one.
const GROWTH: usize = 8;
const MIN_KEYS: usize = 11_500;
/// This many keys are looked up together, so that the processor waits for their cache misses at the same time.
const PENDING_KEYS: usize = 32;

/// The four words of a key's hash, and then the number of its newest record plus 1. An empty slot has only zeros.
type Slot = [u32; 5];

/// The newest record of each key, as far as the table has room.
pub(crate) struct NewestKeys {
    hasher: SipHasher13,
    slots: Vec<Slot>,
    keys: usize,
    /// The keys that `slots` can take, and the keys that the largest table can take.
    capacity: usize,
    max_keys: usize,
    pending: Vec<Slot>,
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
            keys: 0,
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

    pub(crate) fn flush(&mut self, overwritten: &mut RecordSet) {
        let mut pending = std::mem::take(&mut self.pending);
        let first_words = pending.iter().filter_map(|entry| self.slots.get(self.home(entry))?.first());
        std::hint::black_box(first_words.fold(0, |sum, word| sum ^ word));
        for entry in pending.drain(..) {
            self.put(entry, overwritten);
        }
        self.pending = pending;
    }

    /// Empties the table after a pass over the records. Returns the record at which another pass must begin, if any.
    pub(crate) fn end_pass(&mut self, overwritten: &mut RecordSet) -> Option<u32> {
        self.flush(overwritten);
        let first = self.first_skipped.take()?;
        self.slots.fill([0; 5]);
        self.keys = 0;
        Some(first)
    }

    #[inline]
    fn put(&mut self, entry: Slot, overwritten: &mut RecordSet) {
        if self.keys == self.capacity && self.capacity < self.max_keys {
            self.grow();
        }
        let is_full = self.keys == self.capacity;
        let Some(slot) = self.slot_of(&entry) else {
            return;
        };
        if let Some(older) = number_in(slot) {
            *slot = entry;
            overwritten.insert(older);
        } else if is_full {
            self.first_skipped = self.first_skipped.or(number_in(&entry));
        } else {
            *slot = entry;
            self.keys += 1;
        }
    }

    fn grow(&mut self) {
        self.capacity = (self.capacity * GROWTH).min(self.max_keys);
        let old = std::mem::replace(&mut self.slots, empty_slots(self.capacity));
        for entry in old.into_iter().filter(|entry| number_in(entry).is_some()) {
            if let Some(slot) = self.slot_of(&entry) {
                *slot = entry;
            }
        }
    }

    /// Returns the slot that has the key of `entry`, or else the empty one that would take it.
    #[inline]
    fn slot_of(&mut self, entry: &Slot) -> Option<&mut Slot> {
        let mut at = self.home(entry);
        loop {
            let slot = self.slots.get(at)?;
            if number_in(slot).is_none() || slot.first_chunk::<4>() == entry.first_chunk::<4>() {
                return self.slots.get_mut(at);
            }
            at = if at + 1 == self.slots.len() { 0 } else { at + 1 };
        }
    }

    #[inline]
    fn home(&self, [first_word, ..]: &Slot) -> usize {
        ((u64::from(*first_word) * self.slots.len() as u64) >> 32) as usize
    }
}

/// A fifth of the slots stays empty, which keeps a search short and ends it.
fn empty_slots(keys: usize) -> Vec<Slot> {
    vec![[0; 5]; keys + keys / 4 + 1]
}

#[inline]
fn number_in([.., number]: &Slot) -> Option<u32> {
    number.checked_sub(1)
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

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
}
