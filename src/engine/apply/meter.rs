//! Measures the space that a cleanup really frees on one volume.

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use super::apply_log::ApplyShared;
use super::log_failure::ApplyFailure;
use crate::disk::{Volume, VolumeSpace, pool_of};
use crate::format::quantity::size_text;

/// The file system's own bookkeeping can hide a smaller gain.
pub(super) const MIN_MEASURED: u64 = 256 << 10;
/// The time that a file system gets to release the blocks of deleted files.
const RELEASE_TIME: Duration = Duration::from_secs(1);
/// The same for a file system that releases them only with a later transaction, or on a server.
const LATE_RELEASE_TIME: Duration = Duration::from_secs(10);
const POLLS: u32 = 30;
/// Records are kept once this many pieces in a row, with this many bytes, have shown no gain beside another writer.
const MAX_DOUBTS: u32 = 3;
const MAX_DOUBTED_BYTES: u64 = 16 << 20;

pub(super) struct SpaceMeter {
    path: PathBuf,
    releases_late: bool,
    /// The free bytes before the job, before the deletions that are not confirmed yet, and at the last reading.
    first: u64,
    mark: u64,
    last: u64,
    /// The bytes that all deletions should have freed, and the part of those since the mark.
    promised: u64,
    due: u64,
    /// The pieces in a row during which the free space fell, and their bytes.
    doubts: u32,
    doubted_bytes: u64,
}

impl SpaceMeter {
    /// Takes the first reading. Returns `None` if the volume reports no size, or gets the backup too.
    pub(super) fn start(path: &Path, quarantine: Option<&Path>) -> Option<Self> {
        let volume = Volume::of(path).ok()?;
        let backup_pool = quarantine.and_then(|dir| dir.ancestors().find_map(pool_of));
        let free = free_bytes(path)?;
        if backup_pool == Some(volume.pool()) {
            return None;
        }
        Some(Self {
            path: path.to_owned(),
            releases_late: volume.is_network() || matches!(volume.fs_type.as_str(), "btrfs" | "zfs" | "bcachefs"),
            first: free,
            mark: free,
            last: free,
            promised: 0,
            due: 0,
            doubts: 0,
            doubted_bytes: 0,
        })
    }

    /// Notes that the next deletions should free `bytes`.
    pub(super) fn promise(&mut self, bytes: u64) {
        if self.due == 0 && bytes > 0 {
            self.mark = free_bytes(&self.path).unwrap_or(self.last);
        }
        self.due += bytes;
        self.promised += bytes;
    }

    /// Fails if the free space stood still despite the deletions. If it fell, another program is writing, and one
    /// reading proves nothing. Several fail too, if going on `loses_records`.
    pub(super) fn confirm(&mut self, shared: &ApplyShared<'_>, loses_records: bool) -> Result<(), ApplyFailure> {
        if self.due < self.resolution() {
            return Ok(());
        }
        let due = std::mem::take(&mut self.due);
        self.doubts += 1;
        self.doubted_bytes += due;
        let needs_gain = loses_records && self.doubts >= MAX_DOUBTS && self.doubted_bytes >= MAX_DOUBTED_BYTES;
        let floor = if needs_gain { 0 } else { self.mark.saturating_sub(due / 4) };
        // A compressed file frees only a fraction of its size.
        let unchanged = floor..self.mark + due / 16;
        if !self.stays(shared, |free| unchanged.contains(&free))? {
            if self.last >= unchanged.end {
                (self.doubts, self.doubted_bytes) = (0, 0);
            }
            return Ok(());
        }
        shared.context.stalled.store(true, Ordering::Relaxed);
        Err(ApplyFailure::Failed(format!(
            "the job stopped, because deleting {} freed only {} on the volume of {}. A snapshot, a hard link or an open \
             file keeps the space in use",
            size_text(due),
            size_text(self.last.saturating_sub(self.mark)),
            self.path.display()
        )))
    }

    /// Waits for the promised space, as long as the file system may need to release it.
    pub(super) fn settle(&mut self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        let enough = self.first + self.promised - self.promised / 10;
        if self.promised >= self.resolution() {
            self.stays(shared, |free| free < enough)?;
        }
        Ok(())
    }

    /// Returns the smallest gain that a reading shows. A deletion makes btrfs and ZFS copy their metadata.
    fn resolution(&self) -> u64 {
        if self.releases_late { 4 * MIN_MEASURED } else { MIN_MEASURED }
    }

    /// Returns by how much the free space has grown since the first reading.
    pub(super) fn gain(&self) -> u64 {
        free_bytes(&self.path).unwrap_or(self.last).saturating_sub(self.first)
    }

    /// Checks whether every reading of the free space matches until the release time is over.
    fn stays(&mut self, shared: &ApplyShared<'_>, matches: impl Fn(u64) -> bool) -> Result<bool, ApplyFailure> {
        let timeout = if self.releases_late { LATE_RELEASE_TIME } else { RELEASE_TIME };
        let start = Instant::now();
        while let Some(free) = free_bytes(&self.path) {
            self.last = free;
            if !matches(free) || shared.context.is_cancelled() {
                break;
            }
            if start.elapsed() >= timeout {
                return Ok(true);
            }
            std::thread::sleep(timeout / POLLS);
            if self.releases_late {
                shared.storage.sync_volume(&self.path)?;
            }
        }
        Ok(false)
    }
}

/// Includes the blocks that are reserved for root, because a deletion refills those first.
fn free_bytes(path: &Path) -> Option<u64> {
    let space = VolumeSpace::of(path).ok()?;
    (space.total > 0).then_some(space.free_root)
}
