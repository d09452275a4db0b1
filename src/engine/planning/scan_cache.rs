//! Caches in memory what was read from the segments of damaged partitions. krescue makes one plan for each possible
//! repair of such a partition, and the cache lets these plans share a single read of the disk.
//!
//! A partition's entries are valid while its files have the same names, inodes, lengths and modification times. What
//! does not fit the memory budget is read again.

use std::collections::{BTreeMap, HashMap};
use std::fmt;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use super::log_target::LogTarget;
use crate::engine::lock;
use crate::engine::read::segment_file::ValidBatches;
use crate::engine::salvage::{DamageAssessment, SalvageInputs, SalvageResult};
use crate::log::{RebuiltIndex, ReplayedEvents, SegmentLimits, SegmentScan};
use crate::plan::recovery::{ReplayRequest, ScanRequest};
use crate::plan::salvage::RewritePart;
use crate::terms::Offset;

/// The bytes of memory that one cache may hold.
const BUDGET: u64 = 64 << 20;

/// The readings of the damaged partitions of one broker.
#[derive(Default)]
pub(crate) struct ScanCache {
    partitions: Mutex<HashMap<PathBuf, Arc<PartitionCache>>>,
    held: Arc<AtomicU64>,
}

impl ScanCache {
    /// Returns the readings of a partition. They are empty if its files have changed.
    pub(in crate::engine) fn of(&self, target: &LogTarget) -> Arc<PartitionCache> {
        let mut hasher = DefaultHasher::new();
        for stamp in target.entries.iter().map(|file| &file.stamp) {
            (&stamp.name, stamp.inode, stamp.len, stamp.mtime_ns).hash(&mut hasher);
        }
        let files = hasher.finish();
        let path = target.path();
        let mut partitions = lock(&self.partitions);
        if let Some(known) = partitions.get(&path).filter(|cache| cache.files == files) {
            return Arc::clone(known);
        }
        partitions.remove(&path);
        Arc::new(PartitionCache {
            files,
            scans: Memo::new(&self.held),
            replays: Memo::new(&self.held),
            batches: Memo::new(&self.held),
            assessments: Memo::new(&self.held),
            salvages: Memo::new(&self.held),
        })
    }

    /// Keeps the readings of a partition for later plans.
    pub(in crate::engine) fn keep(&self, target: &LogTarget, readings: Arc<PartitionCache>) {
        lock(&self.partitions).insert(target.path(), readings);
    }
}

impl fmt::Debug for ScanCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScanCache").field("held", &self.held).finish_non_exhaustive()
    }
}

/// The readings of one partition.
pub(in crate::engine) struct PartitionCache {
    /// The hash of the stamps of its files.
    files: u64,
    pub(in crate::engine) scans: Memo<ScanKey, SegmentScan>,
    pub(in crate::engine) replays: Memo<ReplayRequest, ReplayedEvents>,
    /// The headers of a segment's valid batches. The key says whether the segment is damaged.
    pub(in crate::engine) batches: Memo<bool, ValidBatches>,
    pub(in crate::engine) assessments: Memo<SalvageInputs, DamageAssessment>,
    pub(in crate::engine) salvages: Memo<SalvageInputs, SalvageResult>,
}

impl PartitionCache {
    pub(in crate::engine) fn add_scan(&self, key: ScanKey, scan: &SegmentScan) {
        let in_memory = |index: &RebuiltIndex| match index {
            RebuiltIndex::Bytes(bytes) => bytes.len(),
            RebuiltIndex::OnDisk { .. } | RebuiltIndex::Stored { .. } => 0,
        };
        let bytes = in_memory(&scan.offset_index)
            + in_memory(&scan.time_index)
            + scan.producer_bytes()
            + size_of_val(scan.epochs.as_slice());
        self.scans.insert(scan.base_offset, key, scan, bytes);
    }
}

/// The bytes that a scan has read, and what it did with the indexes.
#[derive(PartialEq)]
pub(in crate::engine) enum ScanKey {
    /// A segment on disk, whose indexes were rebuilt and compared.
    Recovered(ScanRequest),
    /// A segment on disk, whose batches were only checked.
    Verified(ScanRequest),
    /// The first `len` bytes of a segment after its salvage. The rebuilt indexes were not compared.
    Repaired { parts: Vec<RewritePart>, len: u64, limits: SegmentLimits },
}

/// The results of one kind of reading, by the offset at which it starts and its other inputs.
pub(in crate::engine) struct Memo<K, V> {
    entries: Mutex<BTreeMap<Offset, Vec<(K, V)>>>,
    /// The bytes that the whole cache holds. `own` is this memo's share, which is subtracted when it is dropped.
    held: Arc<AtomicU64>,
    own: AtomicU64,
}

impl<K: PartialEq, V: Clone> Memo<K, V> {
    fn new(held: &Arc<AtomicU64>) -> Self {
        Self { entries: Mutex::default(), held: Arc::clone(held), own: AtomicU64::new(0) }
    }

    pub(in crate::engine) fn get(&self, start: Offset, key: &K) -> Option<V> {
        self.view(start, key, V::clone)
    }

    pub(in crate::engine) fn view<R>(&self, start: Offset, key: &K, view: impl FnOnce(&V) -> R) -> Option<R> {
        let entries = lock(&self.entries);
        let (_, value) = entries.get(&start)?.iter().rfind(|(stored_key, _)| stored_key == key)?;
        Some(view(value))
    }

    /// Adds a copy of a value that has `heap_bytes`, if the budget allows.
    pub(in crate::engine) fn insert(&self, start: Offset, key: K, value: &V, heap_bytes: usize) {
        let bytes = (size_of::<(K, V)>() + heap_bytes) as u64;
        if self.held.fetch_add(bytes, Ordering::Relaxed) + bytes > BUDGET {
            self.held.fetch_sub(bytes, Ordering::Relaxed);
            return;
        }
        self.own.fetch_add(bytes, Ordering::Relaxed);
        let mut entries = lock(&self.entries);
        let list = entries.entry(start).or_default();
        list.reserve_exact(1);
        list.push((key, value.clone()));
    }
}

impl<K, V> Drop for Memo<K, V> {
    fn drop(&mut self) {
        self.held.fetch_sub(*self.own.get_mut(), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_budget_is_shared_and_a_dropped_partition_frees_its_part() {
        let held = Arc::default();
        let first = Memo::new(&held);
        let second = Memo::new(&held);
        first.insert(Offset(0), (), &1, 40 << 20);
        second.insert(Offset(0), (), &2, 40 << 20);
        assert_eq!(first.get(Offset(0), &()), Some(1));
        assert_eq!(second.get(Offset(0), &()), None);
        drop(first);
        second.insert(Offset(0), (), &2, 40 << 20);
        assert_eq!(second.get(Offset(0), &()), Some(2));
    }
}
