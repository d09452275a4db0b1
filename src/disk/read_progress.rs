//! Measures what this process has read, whichever code reads it.
//!
//! The counters show the progress of work that has no known total. A [`ReadTally`] shows how much of one file is read.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock, Weak};

pub(crate) static DIRS_LISTED: Counter = Counter(AtomicU64::new(0));
pub(crate) static FILES_OPENED: Counter = Counter(AtomicU64::new(0));
pub(crate) static BYTES_READ: Counter = Counter(AtomicU64::new(0));

/// A number that only grows.
pub(crate) struct Counter(AtomicU64);

impl Counter {
    pub(super) fn add(&self, count: u64) {
        self.0.fetch_add(count, Ordering::Relaxed);
    }

    pub(crate) fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// The device and the inode of a file.
type FileId = (u64, u64);

static TALLIES: RwLock<BTreeMap<FileId, Vec<Weak<ReadTally>>>> = RwLock::new(BTreeMap::new());

/// The part of a file's first bytes that was not read since the tally began.
#[derive(Debug)]
pub(crate) struct ReadTally {
    file: FileId,
    /// The end of each unread range, by its start.
    unread: Mutex<BTreeMap<u64, u64>>,
}

impl ReadTally {
    /// Starts to count the reads of the first `len` bytes, through the files that are opened from now on.
    pub(crate) fn begin(device: u64, inode: u64, len: u64) -> Arc<Self> {
        let tally = Arc::new(Self { file: (device, inode), unread: Mutex::new([(0, len)].into()) });
        let mut tallies = TALLIES.write().unwrap_or_else(PoisonError::into_inner);
        tallies.entry(tally.file).or_default().push(Arc::downgrade(&tally));
        tally
    }

    pub(super) fn all_of_file(device: u64, inode: u64) -> Vec<Arc<Self>> {
        let tallies = TALLIES.read().unwrap_or_else(PoisonError::into_inner);
        tallies.get(&(device, inode)).into_iter().flatten().filter_map(Weak::upgrade).collect()
    }

    fn unread(&self) -> MutexGuard<'_, BTreeMap<u64, u64>> {
        self.unread.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn unread_bytes(&self) -> u64 {
        self.unread().iter().map(|(start, end)| end - start).sum()
    }

    /// Removes `read` from the unread ranges. Of each range that it overlaps, the parts on either side remain.
    pub(super) fn record_read(&self, read: Range<u64>) {
        let mut unread = self.unread();
        while let Some((&start, &end)) = unread.range(..read.end).next_back().filter(|(_, end)| **end > read.start) {
            unread.remove(&start);
            unread.extend([(start, read.start), (read.end, end)].into_iter().filter(|(start, end)| start < end));
        }
    }
}

impl Drop for ReadTally {
    fn drop(&mut self) {
        let mut tallies = TALLIES.write().unwrap_or_else(PoisonError::into_inner);
        let of_this_file = tallies.entry(self.file).or_default();
        of_this_file.retain(|tally| tally.strong_count() > 0);
        if of_this_file.is_empty() {
            tallies.remove(&self.file);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_byte_counts_once() {
        let tally = ReadTally::begin(0, 0, 100);
        for (read, unread) in [(10..20, 90), (10..20, 90), (30..30, 90), (90..200, 80), (5..50, 45), (0..100, 0)] {
            tally.record_read(read);
            assert_eq!(tally.unread_bytes(), unread);
        }
        drop(tally);
        assert!(ReadTally::all_of_file(0, 0).is_empty());
    }
}
