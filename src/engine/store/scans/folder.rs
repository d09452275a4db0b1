//! Manages `STATE/scans-UID`, the folder of the stored scans. Each *record* in it says how far one segment was checked,
//! so that a later run need not read those batches again. The records are only a cache, so their size is limited and
//! they are deleted when the volume fills up.

use std::fs::Metadata;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use super::record::{ScanRecord, read_record};
use crate::disk::{FileVersion, PAGE_BYTES, PrivateDir, VolumeSpace, files, read_only_reason};

/// The most that the stored scans of one user take.
const MAX_BYTES: u64 = 1 << 30;
/// The records take at most a tenth of the free space beyond these bytes, and half of the inodes beyond these.
const RESERVED_BYTES: u64 = 128 << 20;
const RESERVED_INODES: u64 = 10_000;
/// An older record is deleted when a new one is written.
const MAX_AGE: Duration = Duration::from_hours(7 * 24);
pub(super) const SUFFIX: &str = ".scan";

pub(super) fn record_name(version: FileVersion) -> String {
    format!("{}-{}{SUFFIX}", version.device, version.inode)
}

/// Returns the space that a record of `len` bytes takes.
pub(super) fn disk_bytes(len: u64) -> u64 {
    len.next_multiple_of(PAGE_BYTES)
}

/// This user's stored scans in one state dir.
#[derive(Debug)]
pub(in crate::engine) struct ScanFolder {
    pub(super) dir: PrivateDir,
}

impl ScanFolder {
    pub(super) fn path_of(state_dir: &Path, user: u32) -> PathBuf {
        state_dir.join(format!("scans-{user}"))
    }

    fn path(state_dir: &Path) -> PathBuf {
        Self::path_of(state_dir, nix::unistd::geteuid().as_raw())
    }

    /// Opens the folder, if it exists, can be trusted and may be changed.
    pub(in crate::engine) fn open(state_dir: &Path) -> Option<Self> {
        let dir = PrivateDir::open(&Self::path(state_dir)).ok()?;
        read_only_reason().is_none().then_some(Self { dir })
    }

    /// Opens the folder, and first creates it if the volume has space for records.
    pub(super) fn create(state_dir: &Path) -> Option<Self> {
        if read_only_reason().is_none() && space_limit(state_dir, 0) > 0 {
            let path = Self::path(state_dir);
            // Kubernetes' `fsGroup` sets the setgid and group write bits. It also changes the ctime of each segment,
            // which makes every record in the folder invalid.
            let has_fs_group_bits = |stat: Metadata| stat.is_dir() && stat.mode() & 0o2020 == 0o2020;
            if path.symlink_metadata().is_ok_and(has_fs_group_bits) {
                files::remove_dir_all(&path).ok()?;
            }
            files::create_dir_all(&path, 0o700).ok()?;
        }
        Self::open(state_dir)
    }

    pub(super) fn records(&self) -> impl Iterator<Item = (String, Metadata)> {
        let entries = self.dir.entries().into_iter().flatten().flatten();
        let named = entries.filter_map(|file| Some((file.file_name().into_string().ok()?, file.metadata().ok()?)));
        named.filter(|(name, _)| name.ends_with(SUFFIX))
    }

    pub(in crate::engine) fn used_bytes(&self) -> u64 {
        self.records().map(|(_, stat)| disk_bytes(stat.len())).sum()
    }

    pub(in crate::engine) fn clear(&self) {
        for (name, _) in self.records() {
            self.remove(&name);
        }
    }

    pub(super) fn remove(&self, name: &str) {
        // A record that cannot be deleted cannot be opened for writing either, so it is not used.
        let _ = self.dir.remove(name);
    }

    /// Deletes the old records, and the outdated ones if space is short. Returns the bytes that may be added.
    pub(super) fn prune(&self, state_dir: &Path) -> u64 {
        let mut used = self.used_bytes();
        let limit = space_limit(state_dir, used);
        let is_space_short = used > limit / 4;
        for (name, stat) in self.records() {
            let age = stat.modified().ok().and_then(|time| time.elapsed().ok());
            if age > Some(MAX_AGE) || is_space_short && self.scanned_bytes(&name).is_none() {
                self.remove(&name);
                used = used.saturating_sub(disk_bytes(stat.len()));
            }
        }
        limit.saturating_sub(used)
    }

    /// Returns how much of its segment a record covers; `None` if the segment has changed.
    fn scanned_bytes(&self, name: &str) -> Option<u64> {
        let bytes = read_record(&self.dir.open_read_write(name).ok()?)?;
        let record = ScanRecord::decode(&bytes)?;
        record.position_in(FileVersion::of(record.segment)?)
    }
}

/// Returns the most that the records may take, of which `used` bytes are on the volume already.
pub(super) fn space_limit(state_dir: &Path, used: u64) -> u64 {
    let absolute = std::path::absolute(state_dir).unwrap_or_default();
    let Some(space) = absolute.ancestors().find_map(|dir| VolumeSpace::of(dir).ok()) else {
        return 0;
    };
    let bytes = space.free_user.saturating_add(used).saturating_sub(RESERVED_BYTES) / 10;
    let inodes = space.free_inodes.unwrap_or(u64::MAX).saturating_sub(RESERVED_INODES) / 2;
    bytes.min(inodes.saturating_mul(PAGE_BYTES)).min(MAX_BYTES)
}

/// Deletes the stored scans if their volume has filled up, so that they now take more than twice their limit.
pub(crate) fn release_scan_space(state_dir: &Path) {
    if let Some(folder) = ScanFolder::open(state_dir)
        && space_limit(state_dir, 0) < MAX_BYTES / 2
    {
        let used = folder.used_bytes();
        if used / 2 > space_limit(state_dir, used) {
            folder.clear();
        }
    }
}

/// Deletes the stored scans, after an error that puts the disk in doubt.
pub(super) fn discard_scans(state_dir: &Path) {
    if let Some(folder) = ScanFolder::open(state_dir) {
        folder.clear();
    }
}
