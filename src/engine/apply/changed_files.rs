//! Remembers what a job has changed, so that a small plan can sync only that.
//!
//! A sync of a whole volume also waits for the writes of every other program. On a busy disk, that can take minutes.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use crate::disk::{CopyRange, DiskEntryKind, DiskError, FileStat, ListedEntry, Ownership, ReadAt, Storage, if_exists};
use crate::engine::lock;

/// With more changed files and directories than this, one sync of each volume is faster.
const MAX_PATHS: usize = 256;

/// A storage that passes each call on, and records the paths that it changes.
pub(super) struct ChangeTracker<'a> {
    storage: &'a dyn Storage,
    /// What has changed since the last sync. It is `None` if that is too much, or unknown.
    paths: Mutex<Option<BTreeSet<PathBuf>>>,
}

impl<'a> ChangeTracker<'a> {
    /// With `follows_other_job`, the first sync covers whole volumes, because that job's changes may not be durable.
    pub(super) fn new(storage: &'a dyn Storage, follows_other_job: bool) -> Self {
        Self { storage, paths: Mutex::new((!follows_other_job).then(BTreeSet::new)) }
    }

    /// Adds a log dir with all its files, because Kafka may not have flushed them.
    pub(super) fn add_log_dir(&self, log_dir: &Path) -> Result<(), DiskError> {
        let mut dirs = vec![log_dir.to_owned()];
        while let Some(dir) = dirs.pop()
            && lock(&self.paths).is_some()
        {
            for entry in self.storage.list(&dir)? {
                match entry.stat.kind {
                    DiskEntryKind::File => self.record(&dir.join(entry.name)),
                    DiskEntryKind::Dir if dir == log_dir && entry.name != "lost+found" => {
                        dirs.push(dir.join(entry.name));
                    }
                    _ => {}
                }
            }
        }
        Ok(())
    }

    /// Makes the changes so far durable. If they are many, it syncs the `volumes`.
    pub(super) fn sync<'p>(&self, mut volumes: impl Iterator<Item = &'p PathBuf>) -> Result<(), DiskError> {
        let Some(paths) = lock(&self.paths).replace(BTreeSet::new()) else {
            return volumes.try_for_each(|path| {
                self.storage.sync_volume(path).map(|()| tracing::debug!(target: "engine", ?path, "Synced a volume"))
            });
        };
        // A file comes before its directory.
        for path in paths.iter().rev() {
            if_exists(self.storage.sync_file(path))?;
            tracing::debug!(target: "engine", ?path, "Synced a path");
        }
        Ok(())
    }

    /// Records a file or directory, and the directory that names it.
    fn record(&self, path: &Path) {
        let mut paths = lock(&self.paths);
        if let Some(paths) = paths.as_mut() {
            paths.extend(path.ancestors().take(2).map(Path::to_owned));
        }
        paths.take_if(|paths| paths.len() > MAX_PATHS);
    }

    /// Records that `path` is gone. What had changed below it is now below `to`, if it was renamed.
    fn record_gone(&self, path: &Path, to: Option<&Path>) {
        if let Some(paths) = lock(&self.paths).as_mut() {
            let gone: Vec<_> = paths.extract_if(.., |recorded| recorded.starts_with(path)).collect();
            let below = gone.iter().filter_map(|recorded| recorded.strip_prefix(path).ok());
            paths.extend(below.filter(|rest| !rest.as_os_str().is_empty()).filter_map(|rest| Some(to?.join(rest))));
        }
        path.parent().into_iter().chain(to).for_each(|changed| self.record(changed));
    }

    /// Records `path` and passes on the `result` of its change. Recorded any earlier, a sync in between could miss it.
    fn record_after(&self, path: &Path, result: Result<(), DiskError>) -> Result<(), DiskError> {
        self.record(path);
        result
    }
}

impl Storage for ChangeTracker<'_> {
    fn list(&self, dir: &Path) -> Result<Vec<ListedEntry>, DiskError> {
        self.storage.list(dir)
    }

    fn list_sparing(&self, dir: &Path, spares: fn(&str) -> bool) -> Result<(Vec<ListedEntry>, Vec<String>), DiskError> {
        self.storage.list_sparing(dir, spares)
    }

    fn stat(&self, path: &Path) -> Result<FileStat, DiskError> {
        self.storage.stat(path)
    }

    fn open(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError> {
        self.storage.open(path)
    }

    fn write_file(&self, path: &Path, bytes: &[u8], owner: &Ownership) -> Result<(), DiskError> {
        self.record_after(path, self.storage.write_file(path, bytes, owner))
    }

    fn copy_range(&self, from: &Path, position: u64, len: u64, to: &Path) -> Result<(), DiskError> {
        self.record_after(to, self.storage.copy_range(from, position, len, to))
    }

    fn copy_into(&self, from: &Path, piece: CopyRange, to: &Path) -> Result<(), DiskError> {
        self.record_after(to, self.storage.copy_into(from, piece, to))
    }

    fn set_owner(&self, path: &Path, owner: &Ownership) -> Result<(), DiskError> {
        self.record_after(path, self.storage.set_owner(path, owner))
    }

    fn set_mtime(&self, path: &Path, mtime_ns: i64) -> Result<(), DiskError> {
        self.record_after(path, self.storage.set_mtime(path, mtime_ns))
    }

    fn set_len(&self, path: &Path, len: u64) -> Result<(), DiskError> {
        self.record_after(path, self.storage.set_len(path, len))
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.storage.rename(from, to).map(|()| self.record_gone(from, Some(to)))
    }

    fn link(&self, from: &Path, to: &Path) -> Result<(), DiskError> {
        self.storage.link(from, to).map(|()| self.record(to))
    }

    fn remove(&self, path: &Path) -> Result<(), DiskError> {
        self.storage.remove(path).map(|()| self.record_gone(path, None))
    }

    fn remove_dir(&self, dir: &Path) -> Result<(), DiskError> {
        self.storage.remove_dir(dir).map(|()| self.record_gone(dir, None))
    }

    fn create_dir(&self, dir: &Path) -> Result<(), DiskError> {
        let missing: Vec<&Path> = dir.ancestors().take_while(|path| self.storage.stat(path).is_err()).collect();
        self.storage.create_dir(dir)?;
        for created in missing {
            self.record(created);
        }
        Ok(())
    }

    fn sync_file(&self, path: &Path) -> Result<(), DiskError> {
        self.storage.sync_file(path)
    }

    fn sync_dir(&self, dir: &Path) -> Result<(), DiskError> {
        self.storage.sync_dir(dir)
    }

    fn sync_volume(&self, path: &Path) -> Result<(), DiskError> {
        self.storage.sync_volume(path)
    }
}
