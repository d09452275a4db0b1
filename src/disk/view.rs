//! Read-only views of a [`Storage`].

use std::io;
use std::path::Path;

use super::error::{DiskAction, DiskError};
use super::ownership::Ownership;
use super::storage::{FileStat, Listed, Piece, ReadAt, Storage};

/// Another way to read a storage. Each view is a [`Storage`] that refuses every change.
pub(crate) trait DiskView: Send + Sync {
    /// Returns the storage that answers whatever the view does not.
    fn base(&self) -> &dyn Storage;

    /// Implements [`Storage::open`].
    fn open_file(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError>;

    /// Implements [`Storage::list`].
    fn entries(&self, dir: &Path) -> Result<Vec<Listed>, DiskError> {
        self.base().list(dir)
    }

    /// Implements [`Storage::list_sparing`].
    fn entries_sparing(&self, dir: &Path, spares: fn(&str) -> bool) -> Result<(Vec<Listed>, Vec<String>), DiskError> {
        self.base().list_sparing(dir, spares)
    }
}

fn read_only(path: &Path) -> Result<(), DiskError> {
    let error = io::ErrorKind::ReadOnlyFilesystem.into();
    Err(DiskError::new(DiskAction::Write, path, error))
}

impl<V: DiskView> Storage for V {
    fn list(&self, dir: &Path) -> Result<Vec<Listed>, DiskError> {
        self.entries(dir)
    }

    fn list_sparing(&self, dir: &Path, spares: fn(&str) -> bool) -> Result<(Vec<Listed>, Vec<String>), DiskError> {
        self.entries_sparing(dir, spares)
    }

    fn stat(&self, path: &Path) -> Result<FileStat, DiskError> {
        self.base().stat(path)
    }

    fn open(&self, path: &Path) -> Result<Box<dyn ReadAt>, DiskError> {
        self.open_file(path)
    }

    fn write_file(&self, path: &Path, _: &[u8], _: &Ownership) -> Result<(), DiskError> {
        read_only(path)
    }

    fn copy_range(&self, _: &Path, _: u64, _: u64, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn copy_into(&self, _: &Path, _: Piece, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn set_owner(&self, path: &Path, _: &Ownership) -> Result<(), DiskError> {
        read_only(path)
    }

    fn set_mtime(&self, path: &Path, _: i64) -> Result<(), DiskError> {
        read_only(path)
    }

    fn set_len(&self, path: &Path, _: u64) -> Result<(), DiskError> {
        read_only(path)
    }

    fn rename(&self, path: &Path, _: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn link(&self, path: &Path, _: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn remove(&self, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn remove_dir(&self, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn create_dir(&self, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn sync_file(&self, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn sync_dir(&self, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }

    fn sync_volume(&self, path: &Path) -> Result<(), DiskError> {
        read_only(path)
    }
}
