//! A [`Storage`] that remembers listings and small files, so that all readers of one inspection ask the disk once.
//!
//! It changes nothing. Stale answers are safe: the job that applies a plan first compares it with [`RealStorage`].

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use foldhash::HashMap;

use super::error::{DiskAction, DiskError};
use super::hang::{GuardLevel, guard_level_of};
use super::listing::PackedListing;
use super::plain_file::{PAGE_BYTES, PlainFile};
use super::storage::{DiskView, ListedEntry, ReadAt, RealStorage, Storage};

/// The memory for listings, which is enough for about a million files. Further ones are read each time.
const MAX_LISTING_BYTES: usize = 32 << 20;
const MAX_FILE_BYTES: usize = 16 << 20;
/// What a map entry and its allocations cost beyond their contents, roughly.
const OVERHEAD_BYTES: usize = 96;

/// A view of the disk. Its clones share the memory. The default view remembers nothing.
#[derive(Clone, Default)]
pub(crate) struct CachedStorage(Option<Arc<DiskCache>>);

#[derive(Default)]
struct DiskCache {
    /// The thread that lists a directory holds its lock, so that others wait for the result.
    listings: Mutex<HashMap<OsString, Arc<Mutex<Option<PackedListing>>>>>,
    listing_bytes: AtomicUsize,
    files: Mutex<HashMap<OsString, Arc<[u8]>>>,
    file_bytes: AtomicUsize,
}

impl CachedStorage {
    /// Returns a view that remembers what it reads. An error is never remembered.
    pub(crate) fn with_cache() -> Self {
        Self(Some(Arc::default()))
    }

    /// Frees what this view and its clones remember.
    pub(crate) fn clear_cache(&self) {
        if let Some(cache) = &self.0 {
            *lock(&cache.listings) = HashMap::default();
            *lock(&cache.files) = HashMap::default();
            cache.listing_bytes.store(0, Ordering::Relaxed);
            cache.file_bytes.store(0, Ordering::Relaxed);
        }
    }
}

impl std::fmt::Debug for CachedStorage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CachedStorage").finish_non_exhaustive()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Adds the cost of an entry to `used`, and returns whether `used` was still below `limit`, so that it may be kept.
fn try_reserve(used: &AtomicUsize, limit: usize, path: &Path, bytes: usize) -> bool {
    used.fetch_add(bytes + path.as_os_str().len() + OVERHEAD_BYTES, Ordering::Relaxed) < limit
}

impl DiskView for CachedStorage {
    fn base(&self) -> &dyn Storage {
        &RealStorage
    }

    fn entries(&self, dir: &Path) -> Result<Vec<ListedEntry>, DiskError> {
        let Some(cache) = &self.0 else {
            return RealStorage.list(dir);
        };
        let slot = Arc::clone(lock(&cache.listings).entry(dir.into()).or_default());
        let mut slot = lock(&slot);
        if let Some(listed) = slot.as_ref().and_then(PackedListing::unpack) {
            return Ok(listed);
        }
        let listed = RealStorage.list(dir)?;
        let packed = PackedListing::pack(&listed);
        if try_reserve(&cache.listing_bytes, MAX_LISTING_BYTES, dir, packed.byte_len()) {
            *slot = Some(packed);
        }
        Ok(listed)
    }

    fn entries_sparing(
        &self,
        dir: &Path,
        spares: fn(&str) -> bool,
    ) -> Result<(Vec<ListedEntry>, Vec<String>), DiskError> {
        match self.0.as_ref().map(|_| self.list(dir)) {
            Some(Ok(listed)) => Ok((listed, Vec::new())),
            Some(Err(error)) if error.action == DiskAction::List => Err(error),
            // The full listing failed to `stat` an entry. That may be a directory for which `spares` skips the `stat`.
            _ => RealStorage.list_sparing(dir, spares),
        }
    }

    fn open_file(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError> {
        let Some(cache) = &self.0 else {
            return RealStorage.open(path);
        };
        let cached = lock(&cache.files).get(path.as_os_str()).cloned();
        if let Some(bytes) = cached {
            let len = bytes.len() as u64;
            return Ok(Box::new(SmallFile { path: path.to_owned(), len, source: None, bytes: bytes.into() }));
        }
        let file = RealStorage.open(path)?;
        let len = file.opened_len().unwrap_or(u64::MAX);
        // A disk that fails or is remote is asked only for the bytes that are needed.
        if len > PAGE_BYTES || guard_level_of(path) > Some(GuardLevel::UncachedReads) {
            return Ok(file);
        }
        let source = Some((file, Arc::clone(cache)));
        Ok(Box::new(SmallFile { path: path.to_owned(), len, source, bytes: OnceLock::new() }))
    }
}

/// A file of at most one page, so that every read of it fails if one does. The first read takes all of it.
struct SmallFile {
    path: PathBuf,
    len: u64,
    /// The open file and the cache that gets its bytes. It is `None` if the bytes came from the cache.
    source: Option<(Box<dyn ReadAt>, Arc<DiskCache>)>,
    bytes: OnceLock<Arc<[u8]>>,
}

impl SmallFile {
    /// Returns the contents. The first call reads them, and adds them to the cache if it has room.
    fn bytes(&self) -> io::Result<&[u8]> {
        if let (None, Some((file, cache))) = (self.bytes.get(), &self.source) {
            let mut bytes = vec![0; usize::try_from(self.len).map_err(io::Error::other)?];
            let read = file.fill(&mut bytes, 0)?;
            bytes.truncate(read);
            let bytes = self.bytes.get_or_init(|| bytes.into());
            if try_reserve(&cache.file_bytes, MAX_FILE_BYTES, &self.path, read) {
                lock(&cache.files).insert(self.path.clone().into(), Arc::clone(bytes));
            }
        }
        Ok(self.bytes.get().map_or(&[], |bytes| bytes))
    }

    /// Checks whether the page may be a hole, which only the file system knows.
    fn may_be_hole(&self, position: u64) -> bool {
        position >= self.len || !self.bytes().is_ok_and(|bytes| bytes.iter().any(|byte| *byte != 0))
    }
}

impl ReadAt for SmallFile {
    fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        let start = usize::try_from(position).unwrap_or(usize::MAX);
        io::Read::read(&mut self.bytes()?.get(start..).unwrap_or_default(), buffer)
    }

    fn file_len(&self) -> io::Result<u64> {
        Ok(self.len)
    }

    fn next_data(&self, position: u64) -> io::Result<Option<u64>> {
        match &self.source {
            Some((file, _)) => file.next_data(position),
            None if self.may_be_hole(position) => PlainFile::open(&self.path)?.next_data(position),
            None => Ok(Some(position)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn listings_and_small_files_are_remembered_unless_the_view_is_live() {
        let dir = tempfile::tempdir().unwrap();
        let disk = CachedStorage::with_cache();
        let live = CachedStorage::default();
        let files = ["small", "large"].map(|name| dir.path().join(name));
        let write_and_read = |disk: &CachedStorage, byte| {
            for (path, len) in files.iter().zip([4096, 4097]) {
                fs::write(path, vec![byte; len]).unwrap();
            }
            fs::write(dir.path().join(format!("new-{byte}")), "").unwrap();
            let last = |path: &PathBuf| {
                let file = disk.open(path).unwrap();
                let mut bytes = [0; 2];
                let position = file.file_len().unwrap() - 1;
                assert_eq!(file.fill(&mut bytes, position).unwrap(), 1);
                bytes[0]
            };
            (files.each_ref().map(last), disk.list(dir.path()).unwrap().len())
        };
        assert_eq!(write_and_read(&live, 1), ([1, 1], 3));

        assert_eq!(write_and_read(&disk, 2), ([2, 2], 4));
        assert_eq!(write_and_read(&disk, 3), ([2, 3], 4));
        assert_eq!(RealStorage.list(dir.path()).unwrap().len(), 5);
        assert!(disk.remove(&files[0]).is_err());

        assert_eq!(write_and_read(&live, 4), ([4, 4], 6));
    }
}
