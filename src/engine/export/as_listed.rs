//! Reads the files that an export has listed, also after a running broker has renamed them.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};

use crate::disk::{DiskAction, DiskError, DiskView, ReadAt, Storage};
use crate::engine::backup::quarantine::with_suffix;

pub(super) struct AsListed<'a> {
    storage: &'a dyn Storage,
    /// The inode and the length of each file.
    files: &'a BTreeMap<PathBuf, (u64, u64)>,
    is_outdated: AtomicBool,
}

impl<'a> AsListed<'a> {
    pub(super) fn new(storage: &'a dyn Storage, files: &'a BTreeMap<PathBuf, (u64, u64)>) -> Self {
        Self { storage, files, is_outdated: AtomicBool::new(false) }
    }

    /// Checks whether a file could not be opened because the broker has deleted or replaced it.
    pub(super) fn is_outdated(&self) -> bool {
        self.is_outdated.load(Ordering::Relaxed)
    }
}

impl DiskView for AsListed<'_> {
    fn base(&self) -> &dyn Storage {
        self.storage
    }

    fn open_file(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError> {
        let opened = self.storage.open(path);
        let Some(&(inode, len)) = self.files.get(path) else {
            return opened;
        };
        let now = self.storage.stat(path).ok();
        if now.is_some_and(|stat| stat.inode == inode) {
            return opened;
        }
        // Kafka adds `.deleted` to a name, and removes `.swap` from one.
        for renamed in [with_suffix(path, ".deleted"), path.with_extension("")] {
            if self.storage.stat(&renamed).is_ok_and(|stat| stat.inode == inode) {
                return self.storage.open(&renamed);
            }
        }
        // Some file systems have no stable inode numbers.
        let is_replaced = now.is_some_and(|stat| stat.len != len);
        if is_replaced || opened.as_ref().is_err_and(DiskError::is_not_found) {
            self.is_outdated.store(true, Ordering::Relaxed);
        }
        if is_replaced {
            let cause = io::Error::other("the broker replaced this file during the export");
            return Err(DiskError::new(DiskAction::Read, path, cause));
        }
        opened
    }
}
