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

const MAX_CACHE_BYTES: u64 = 64 << 20;

/// What was read from the damaged partitions of one broker.
#[derive(Default)]
pub(crate) struct ScanCache {
    partitions: Mutex<HashMap<PathBuf, Arc<PartitionCache>>>,
    total_bytes: Arc<AtomicU64>,
}

impl ScanCache {
    /// Returns the cache of a partition, or an empty one if its files have changed. Only `insert` stores that.
    pub(in crate::engine) fn for_partition(&self, target: &LogTarget) -> Arc<PartitionCache> {
        let mut hasher = DefaultHasher::new();
        for stamp in target.entries.iter().map(|file| &file.stamp) {
            (&stamp.name, stamp.inode, stamp.len, stamp.mtime_ns).hash(&mut hasher);
        }
        let stamps_hash = hasher.finish();
        let path = target.path();
        let mut partitions = lock(&self.partitions);
        if let Some(cached) = partitions.get(&path).filter(|cache| cache.stamps_hash == stamps_hash) {
            return Arc::clone(cached);
        }
        partitions.remove(&path);
        Arc::new(PartitionCache {
            stamps_hash,
            scans: CachedReads::new(&self.total_bytes),
            replays: CachedReads::new(&self.total_bytes),
            valid_batches: CachedReads::new(&self.total_bytes),
            assessments: CachedReads::new(&self.total_bytes),
            salvages: CachedReads::new(&self.total_bytes),
        })
    }

    /// Keeps the cache of a partition for later plans.
    pub(in crate::engine) fn insert(&self, target: &LogTarget, cache: Arc<PartitionCache>) {
        lock(&self.partitions).insert(target.path(), cache);
    }
}

impl fmt::Debug for ScanCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ScanCache").field("held", &self.total_bytes).finish_non_exhaustive()
    }
}

/// What was read from one partition. A *salvage* repairs damaged batches, and an *assessment* finds them.
pub(in crate::engine) struct PartitionCache {
    stamps_hash: u64,
    pub(in crate::engine) scans: CachedReads<ScanKey, SegmentScan>,
    pub(in crate::engine) replays: CachedReads<ReplayRequest, ReplayedEvents>,
    /// The headers of a segment's valid batches. The key says whether the segment is damaged.
    pub(in crate::engine) valid_batches: CachedReads<bool, ValidBatches>,
    pub(in crate::engine) assessments: CachedReads<SalvageInputs, DamageAssessment>,
    pub(in crate::engine) salvages: CachedReads<SalvageInputs, SalvageResult>,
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

/// The cached results of one kind of read, by the offset at which the read starts and by its other inputs.
pub(in crate::engine) struct CachedReads<K, V> {
    entries: Mutex<BTreeMap<Offset, Vec<(K, V)>>>,
    /// The bytes that the whole cache holds. `own_bytes` is the share of these entries, and is subtracted on drop.
    total_bytes: Arc<AtomicU64>,
    own_bytes: AtomicU64,
}

impl<K: PartialEq, V: Clone> CachedReads<K, V> {
    fn new(total_bytes: &Arc<AtomicU64>) -> Self {
        Self { entries: Mutex::default(), total_bytes: Arc::clone(total_bytes), own_bytes: AtomicU64::new(0) }
    }

    pub(in crate::engine) fn get(&self, start: Offset, key: &K) -> Option<V> {
        self.with_value(start, key, V::clone)
    }

    pub(in crate::engine) fn with_value<R>(&self, start: Offset, key: &K, view: impl FnOnce(&V) -> R) -> Option<R> {
        let entries = lock(&self.entries);
        let (_, value) = entries.get(&start)?.iter().rfind(|(stored_key, _)| stored_key == key)?;
        Some(view(value))
    }

    /// Adds a copy of a value that has `heap_bytes`, if the budget allows.
    pub(in crate::engine) fn insert(&self, start: Offset, key: K, value: &V, heap_bytes: usize) {
        let bytes = (size_of::<(K, V)>() + heap_bytes) as u64;
        if self.total_bytes.fetch_add(bytes, Ordering::Relaxed) + bytes > MAX_CACHE_BYTES {
            self.total_bytes.fetch_sub(bytes, Ordering::Relaxed);
            return;
        }
        self.own_bytes.fetch_add(bytes, Ordering::Relaxed);
        let mut entries = lock(&self.entries);
        let list = entries.entry(start).or_default();
        list.reserve_exact(1);
        list.push((key, value.clone()));
    }
}

impl<K, V> Drop for CachedReads<K, V> {
    fn drop(&mut self) {
        self.total_bytes.fetch_sub(*self.own_bytes.get_mut(), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_budget_is_shared_and_a_dropped_partition_frees_its_part() {
        let total_bytes = Arc::default();
        let first = CachedReads::new(&total_bytes);
        let second = CachedReads::new(&total_bytes);
        first.insert(Offset(0), (), &1, 40 << 20);
        second.insert(Offset(0), (), &2, 40 << 20);
        assert_eq!(first.get(Offset(0), &()), Some(1));
        assert_eq!(second.get(Offset(0), &()), None);
        drop(first);
        second.insert(Offset(0), (), &2, 40 << 20);
        assert_eq!(second.get(Offset(0), &()), Some(2));
    }
}
