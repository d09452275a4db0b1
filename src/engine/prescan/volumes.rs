//! The volumes that passes sync, and the memory of their errors.
//!
//! After a failed write the next sync succeeds, and the page cache still shows the lost bytes. So an error counts for as
//! long as that cache lives, and a file in the state dir carries it over a restart of the service.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::{Path, PathBuf};

use crate::disk::{DiskError, RealStorage, Storage as _, VolumeSync, files};

#[derive(Debug)]
struct SyncedVolume {
    handle: VolumeSync,
    /// The file whose existence records an error. It works without contents, as on a full volume.
    marker: PathBuf,
    error: Option<String>,
}

/// The open volumes, by device.
#[derive(Debug)]
pub(super) struct SyncedVolumes {
    state_dir: PathBuf,
    by_device: BTreeMap<u64, SyncedVolume>,
}

impl SyncedVolumes {
    pub(super) fn new(state_dir: &Path) -> Self {
        Self { state_dir: state_dir.to_owned(), by_device: BTreeMap::new() }
    }

    /// Opens the volume of `dir` unless it is open, and returns its device.
    pub(super) fn open(&mut self, dir: &Path) -> Result<u64, DiskError> {
        let device = RealStorage.stat(dir)?.device;
        if let Entry::Vacant(entry) = self.by_device.entry(device) {
            let handle = VolumeSync::open(dir, device)?;
            let marker = self.state_dir.join(format!("disk-error-{device}-{}", handle.cache_identity()));
            let error = (marker.try_exists().ok() != Some(false))
                .then(|| format!("an earlier run recorded it in {}", marker.display()));
            entry.insert(SyncedVolume { handle, marker, error });
        }
        Ok(device)
    }

    /// Syncs an open volume, and records an error.
    pub(super) fn sync(&mut self, device: u64) {
        let volume = self.by_device.get(&device);
        if let Some(error) = volume.and_then(|volume| volume.handle.sync().err()) {
            self.fail(device, error.message());
        }
    }

    /// Records an error of an open volume.
    pub(super) fn fail(&mut self, device: u64, cause: String) {
        if let Some(volume) = self.by_device.get_mut(&device) {
            volume.error.get_or_insert(cause);
        }
        self.store_errors();
    }

    /// Writes the missing markers. Each pass calls this, in case the state dir was not writable before.
    pub(super) fn store_errors(&self) {
        for volume in self.by_device.values() {
            if let Some(cause) = &volume.error
                && !volume.marker.exists()
                && let Err(error) = files::write(&volume.marker, format!("{cause}\n"))
            {
                tracing::warn!(target: "engine", path = ?volume.marker, %error, "Cannot record a disk error");
            }
        }
    }

    /// Returns the first error of a volume.
    pub(super) fn error_of(&self, device: u64) -> Option<&str> {
        self.by_device.get(&device)?.error.as_deref()
    }
}
