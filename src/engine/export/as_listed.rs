//! Reads the files that an export has listed, also after a running broker has renamed them.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use crate::disk::{DiskAction, DiskError, DiskView, ReadAt, Storage};
use crate::engine::backup::quarantine::with_suffix;

pub(super) struct AsListed<'a> {
    pub(super) storage: &'a dyn Storage,
    /// The inode and the length of each file.
    pub(super) files: &'a BTreeMap<PathBuf, (u64, u64)>,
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
        if now.is_some_and(|it| it.inode == inode) {
            return opened;
        }
        // Kafka adds `.deleted` to a name, and removes `.swap` from one.
        for renamed in [with_suffix(path, ".deleted"), path.with_extension("")] {
            if self.storage.stat(&renamed).is_ok_and(|it| it.inode == inode) {
                return self.storage.open(&renamed);
            }
        }
        // Some file systems have no stable inode numbers.
        if now.is_some_and(|it| it.len != len) {
            let cause = io::Error::other("the broker replaced this file during the export");
            return Err(DiskError::new(DiskAction::Read, path, cause));
        }
        opened
    }
}
