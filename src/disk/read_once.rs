//! Lets the passes of one command share what they read from the log dirs.
//!
//! The rules, the scan and the retention check each list every partition and open the same small files. While a
//! [`ReadOnce`] exists, only the first of them asks the kernel. This holds for the whole process, so it suits a command
//! that reports one moment, and not the dashboard or a job. A plan is compared with the disk again before it is applied.

use std::ffi::OsString;
use std::hash::BuildHasher as _;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, RwLock};

use foldhash::HashMap;
use foldhash::fast::FixedState;

use super::direct::PAGE_BYTES;
use super::error::DiskError;
use super::hang::{Care, care_of, is_inside};
use super::plain_file::PlainFile;
use super::storage::{Listed, ReadAt};

/// After this many bytes, all results are dropped. Such a host needs the memory for its facts and its plan.
const MAX_BYTES: usize = 48 << 20;
/// What an allocation and a map entry cost beyond their contents, roughly.
const OVERHEAD_BYTES: usize = 32;
/// Threads wait for each other only if their paths fall into the same part.
const PARTS: usize = 64;

static CURRENT: RwLock<Option<Arc<Results>>> = RwLock::new(None);
static IS_ACTIVE: AtomicBool = AtomicBool::new(false);

/// While this exists, a listing or a file of at most one page in the log dirs is read once.
#[must_use]
#[derive(Debug)]
pub(crate) struct ReadOnce(());

impl ReadOnce {
    /// Begins to keep results. It ends with this value, or with the first change to a log dir.
    pub(crate) fn of(log_dirs: &[PathBuf]) -> Self {
        set(Some(Arc::new(Results {
            log_dirs: log_dirs.to_vec(),
            parts: std::array::from_fn(|_| Mutex::default()),
            bytes: AtomicUsize::new(0),
        })));
        Self(())
    }
}

impl Drop for ReadOnce {
    fn drop(&mut self) {
        set(None);
    }
}

fn set(results: Option<Arc<Results>>) {
    let mut current = CURRENT.write().unwrap_or_else(PoisonError::into_inner);
    IS_ACTIVE.store(results.is_some(), Ordering::Relaxed);
    *current = results;
}

struct Results {
    log_dirs: Vec<PathBuf>,
    parts: [Mutex<HashMap<OsString, Kept>>; PARTS],
    bytes: AtomicUsize,
}

#[derive(Clone)]
enum Kept {
    Listing(Arc<[Listed]>),
    File(Arc<[u8]>),
}

impl Results {
    fn around(path: &Path) -> Option<Arc<Self>> {
        if !IS_ACTIVE.load(Ordering::Relaxed) {
            return None;
        }
        let current = CURRENT.read().unwrap_or_else(PoisonError::into_inner);
        let covers = |it: &&Arc<Self>| it.log_dirs.iter().any(|dir| is_inside(path, dir));
        current.as_ref().filter(covers).cloned()
    }

    fn part(&self, path: &Path) -> Option<MutexGuard<'_, HashMap<OsString, Kept>>> {
        let hash = FixedState::default().hash_one(path.as_os_str());
        let part = self.parts.get(usize::try_from(hash % PARTS as u64).ok()?)?;
        part.lock().ok()
    }

    fn get(&self, path: &Path) -> Option<Kept> {
        self.part(path)?.get(path.as_os_str()).cloned()
    }

    fn keep(&self, path: &Path, bytes: usize, kept: impl FnOnce() -> Kept) {
        let bytes = bytes + path.as_os_str().len() + 3 * OVERHEAD_BYTES;
        if self.bytes.fetch_add(bytes, Ordering::Relaxed) < MAX_BYTES {
            let (key, kept) = (path.into(), kept());
            if let Some(mut part) = self.part(path) {
                part.insert(key, kept);
            }
        } else {
            set(None);
        }
    }
}

/// Drops all results if `path`, which is about to change, is in a log dir.
pub(super) fn before_change(path: &Path) {
    if Results::around(path).is_some() {
        set(None);
    }
}

/// Returns the earlier listing of `dir`, or the result of `read`. An error is never kept.
pub(super) fn list(
    dir: &Path,
    read: impl FnOnce() -> Result<Vec<Listed>, DiskError>,
) -> Result<Vec<Listed>, DiskError> {
    let Some(results) = Results::around(dir) else {
        return read();
    };
    if let Some(Kept::Listing(listed)) = results.get(dir) {
        return Ok(listed.to_vec());
    }
    let listed = read()?;
    let size = |it: &Listed| size_of::<Listed>() + it.name.len() + OVERHEAD_BYTES;
    let bytes = listed.iter().map(size).sum();
    results.keep(dir, bytes, || Kept::Listing(listed.as_slice().into()));
    Ok(listed)
}

/// Opens a file, unless its bytes are known.
pub(super) fn open(path: &Path) -> io::Result<Box<dyn ReadAt>> {
    let Some(results) = Results::around(path) else {
        return Ok(Box::new(PlainFile::open(path)?));
    };
    let (file, len, bytes) = if let Some(Kept::File(bytes)) = results.get(path) {
        (None, bytes.len() as u64, bytes.into())
    } else {
        let file = PlainFile::open(path)?;
        let len = file.opened_len()?;
        // A disk that fails or is remote is asked only for the bytes that are needed.
        if len > PAGE_BYTES || care_of(path) > Some(Care::UncachedReads) {
            return Ok(Box::new(file));
        }
        (Some((file, results)), len, OnceLock::new())
    };
    let path = path.to_owned();
    Ok(Box::new(SmallFile {
        path,
        len,
        file,
        bytes,
    }))
}

/// A file of at most one page, so that every read of it fails if one does. The first read takes all of it.
struct SmallFile {
    path: PathBuf,
    len: u64,
    /// It is open only if the bytes were not known.
    file: Option<(PlainFile, Arc<Results>)>,
    bytes: OnceLock<Arc<[u8]>>,
}

impl SmallFile {
    fn bytes(&self) -> io::Result<&[u8]> {
        if let (None, Some((file, results))) = (self.bytes.get(), &self.file) {
            let mut bytes = vec![0; usize::try_from(self.len).map_err(io::Error::other)?];
            let read = file.fill(&mut bytes, 0)?;
            bytes.truncate(read);
            let bytes = self.bytes.get_or_init(|| bytes.into());
            results.keep(&self.path, read, || Kept::File(Arc::clone(bytes)));
        }
        Ok(self.bytes.get().map_or(&[], |it| it))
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
        PlainFile::open(&self.path)?.next_data(position)
    }

    fn data_end(&self, position: u64) -> io::Result<u64> {
        PlainFile::open(&self.path)?.data_end(position)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::disk::{RealStorage, Storage as _};

    #[test]
    fn only_small_files_in_the_log_dirs_are_read_once_and_only_until_a_change() {
        let folder = tempfile::tempdir().unwrap();
        let log_dir = folder.path().join("data");
        fs::create_dir(&log_dir).unwrap();
        let files = ["data/small", "data/large", "data-beside"].map(|it| folder.path().join(it));
        let write = |byte| {
            for (path, len) in files.iter().zip([4096, 4097, 1]) {
                fs::write(path, vec![byte; len]).unwrap();
            }
            fs::write(log_dir.join(format!("new-{byte}")), "").unwrap();
        };
        let read = || {
            let last = |path: &PathBuf| {
                let (file, mut bytes) = (RealStorage.open(path).unwrap(), [0; 2]);
                let position = file.file_len().unwrap() - 1;
                assert_eq!(file.fill(&mut bytes, position).unwrap(), 1);
                bytes[0]
            };
            let entries = RealStorage.list(&log_dir).unwrap().len();
            (files.each_ref().map(last), entries)
        };
        write(1);
        let once = ReadOnce::of(std::slice::from_ref(&log_dir));
        assert_eq!(read(), ([1, 1, 1], 3));
        write(2);
        assert_eq!(read(), ([1, 2, 2], 3));
        RealStorage.remove(&log_dir.join("new-1")).unwrap();
        write(3);
        assert_eq!(read(), ([3, 3, 3], 4));
        drop(once);
        let once = ReadOnce::of(std::slice::from_ref(&log_dir));
        read();
        drop(once);
        write(4);
        assert_eq!(read(), ([4, 4, 4], 5));
    }
}
