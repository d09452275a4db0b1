//! Makes a running broker's writes durable, and learns whether any of them failed.
//!
//! `fdatasync` on the broker's files would hide a write error from the broker. `syncfs` does not, and it reports each
//! error since its descriptor was opened, even if another process has seen that error.

use std::fs::{File, read_to_string};
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use super::error::{DiskAction, DiskError};
use super::files;
use super::unchanged::cache_identity;

/// An open directory that stands for its volume. Open it before the first read, and keep it.
#[derive(Debug)]
pub(crate) struct VolumeSync {
    dir: File,
    path: PathBuf,
}

impl VolumeSync {
    /// Opens a directory that is expected on `device`.
    pub(crate) fn open(path: &Path, device: u64) -> Result<Self, DiskError> {
        let dir = files::open(path).and_then(|dir| {
            let is_same = dir.metadata()?.dev() == device;
            is_same.then_some(dir).ok_or_else(|| io::Error::other("its volume has changed"))
        });
        Ok(Self { dir: dir.map_err(DiskError::of(DiskAction::Open, path))?, path: path.to_owned() })
    }

    /// Writes the volume's dirty pages to its disk.
    pub(crate) fn sync(&self) -> Result<(), DiskError> {
        rustix::io::retry_on_intr(|| rustix::fs::syncfs(&self.dir))
            .map_err(|errno| DiskError::new(DiskAction::Sync, &self.path, errno.into()))
    }

    /// Returns a word that changes only if the volume has lost its page cache: at a reboot, or with a new mount.
    pub(crate) fn cache_identity(&self) -> String {
        cache_identity(&self.path).trim().replace(' ', "-")
    }

    /// Returns the kernel's release if it is older than Linux 5.8, so that its `syncfs` reports no write errors.
    pub(crate) fn outdated_kernel() -> Option<String> {
        let release = read_to_string("/proc/sys/kernel/osrelease");
        let release = release.as_deref().map_or("an unknown release", str::trim);
        let numbers = release.split(['.', '-']).map_while(|part| part.parse::<u32>().ok());
        numbers.lt([5, 8]).then(|| release.to_owned())
    }
}
