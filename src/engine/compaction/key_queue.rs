//! Looks up the keys of a survey on a second thread, while the first one reads and decodes the next batches.

use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use crate::disk::spawn_without_signals;
use crate::log::compaction::{NewestKeys, RecordSet};

/// A chunk is handed over at about this size in memory. Looking it up takes far longer than starting a thread.
const CHUNK_BYTES: usize = 2 << 20;

/// Records in the order in which they were read.
#[derive(Default)]
struct Chunk {
    /// The keys, one after the other.
    keys: Vec<u8>,
    /// The number of each record, and the length of its key.
    records: Vec<(u32, usize)>,
    aborted: Vec<Range<u32>>,
}

impl Chunk {
    fn is_full(&self) -> bool {
        self.keys.len() + size_of_val(&*self.records) + size_of_val(&*self.aborted) >= CHUNK_BYTES
    }
}

/// What the keys have shown so far.
pub(super) struct KeyTable {
    keys: NewestKeys,
    pub(super) removed: RecordSet,
    waiting: Chunk,
}

impl KeyTable {
    /// Locks the table, and looks up the chunk that waits. Whichever thread comes first does that, so the order holds.
    fn up_to_date(table: &Mutex<Self>) -> MutexGuard<'_, Self> {
        let mut table = table.lock().unwrap_or_else(PoisonError::into_inner);
        table.look_up_waiting();
        table
    }

    fn look_up_waiting(&mut self) {
        self.waiting.aborted.drain(..).flatten().for_each(|number| self.removed.insert(number));
        let mut rest = self.waiting.keys.as_slice();
        for (number, len) in self.waiting.records.drain(..) {
            let key;
            (key, rest) = rest.split_at(len);
            // An earlier pass has found a later record for each key that it has removed.
            if !self.removed.contains(number) {
                self.keys.add(key, number, &mut self.removed);
            }
        }
        self.keys.flush(&mut self.removed);
        self.waiting.keys.clear();
    }

    /// Returns the record at which another pass must begin, if some keys did not fit.
    pub(super) fn end_pass(&mut self) -> Option<u32> {
        self.keys.end_pass(&mut self.removed)
    }
}

/// Takes the records of a pass in their order.
pub(super) struct KeyQueue {
    table: Arc<Mutex<KeyTable>>,
    next: Chunk,
}

impl KeyQueue {
    pub(super) fn new(keys: NewestKeys) -> Self {
        let table = KeyTable { keys, removed: RecordSet::default(), waiting: Chunk::default() };
        Self { table: Arc::new(Mutex::new(table)), next: Chunk::default() }
    }

    #[inline]
    pub(super) fn add(&mut self, key: &[u8], number: u32) {
        self.next.keys.extend_from_slice(key);
        self.next.records.push((number, key.len()));
        if self.next.is_full() {
            self.hand_over();
        }
    }

    pub(super) fn add_aborted(&mut self, numbers: Range<u32>) {
        self.next.aborted.push(numbers);
        if self.next.is_full() {
            self.hand_over();
        }
    }

    /// Returns the table with all records that were added.
    pub(super) fn table(&mut self) -> MutexGuard<'_, KeyTable> {
        let mut table = KeyTable::up_to_date(&self.table);
        std::mem::swap(&mut table.waiting, &mut self.next);
        table.look_up_waiting();
        table
    }

    fn hand_over(&mut self) {
        std::mem::swap(&mut KeyTable::up_to_date(&self.table).waiting, &mut self.next);
        let table = Arc::clone(&self.table);
        // Without the thread, the next call looks the chunk up.
        let _ = spawn_without_signals("krescue-keys", move || drop(KeyTable::up_to_date(&table)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_order_of_the_records_holds_across_chunks() {
        const RECORDS: u32 = 40_000;
        let mut queue = KeyQueue::new(NewestKeys::default());
        for number in 0..RECORDS {
            let key = (number % 100).to_be_bytes().repeat(100);
            queue.add(&key, number);
        }
        queue.add_aborted(RECORDS..RECORDS + 5);
        assert!(RECORDS as usize * 400 > 5 * CHUNK_BYTES);
        let removed = &queue.table().removed;
        assert_eq!(removed.count(0..RECORDS - 100), RECORDS - 100);
        assert_eq!(removed.count(RECORDS - 100..RECORDS), 0);
        assert_eq!(removed.count(RECORDS..RECORDS + 10), 5);
    }
}
