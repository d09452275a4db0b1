//! Counts what this process has read, as the progress of work that has no known total.

use std::sync::atomic::{AtomicU64, Ordering};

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
