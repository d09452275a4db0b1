//! The saved scans as `prescan` extends them: it reads partitions, syncs their volume, and then commits.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::io;
use std::path::{Path, PathBuf};

use super::boots::{broker_ran_at, has_lost_cache, note_boot};
use super::folder::{ScanFolder, allocated, limit};
use super::followed::FollowedSegment;
use super::growth::ReadLimits;
use super::proof::{PartitionNames, SegmentPlace};
use super::saved::{folder_path, remove_log_dir, saved_name, stamp_name, writing_group};
use crate::disk::{DiskAction, DiskError, FileVersion, PrivateDir, ReadRateLimiter, files, mount_identity};
use crate::format::checksum::crc32c;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::log::SegmentLimits;
use crate::terms::Offset;

/// With less space than this fraction of a segment, its scan would probably not fit and is not begun.
const SPACE_RATIO: u64 = 200;

/// The only writer of one user's saved scans in a state dir.
#[derive(Debug)]
pub(crate) struct SavedScans {
    state_dir: PathBuf,
    folder: ScanFolder,
    /// The group that can write all log dirs.
    group: Option<u32>,
    /// The segments by the names of their records.
    segments: HashMap<String, FollowedSegment>,
    /// The records that this pass has come by.
    visited: HashSet<String>,
    /// The checksum of the identity of each log dir's mount in this pass.
    mounts: HashMap<PathBuf, Option<u32>>,
    /// The space of each record that no segment has claimed yet.
    unclaimed: HashMap<String, u64>,
    /// The bytes by which the records may still grow.
    space: u64,
    /// The log dirs in which a segment was left out for lack of space.
    lacks_space: HashSet<PathBuf>,
    pending_bytes: u64,
    /// When the broker had last used each log dir, as of its first commit.
    first_ran_at: HashMap<PathBuf, Option<i64>>,
}

impl SavedScans {
    /// Opens or creates the folder. Fails with `WouldBlock` if another process is writing to it.
    pub(crate) fn create(state_dir: &Path, log_dirs: &[PathBuf]) -> io::Result<Self> {
        let group = log_dirs
            .iter()
            .map(|dir| writing_group(dir))
            .reduce(|all, group| if all == group { all } else { None })
            .flatten();
        let mut scans = Self {
            state_dir: state_dir.to_owned(),
            folder: locked_folder(state_dir, group)?,
            group,
            segments: HashMap::new(),
            visited: HashSet::new(),
            mounts: HashMap::new(),
            unclaimed: HashMap::new(),
            space: 0,
            lacks_space: HashSet::new(),
            pending_bytes: 0,
            first_ran_at: HashMap::new(),
        };
        scans.unclaimed = scans.folder.records().map(|(name, stat)| (name, allocated(stat.len()))).collect();
        scans.measure_space();
        Ok(scans)
    }

    fn measure_space(&mut self) {
        let used = self.folder.used_bytes();
        self.space = limit(&self.state_dir, used).saturating_sub(used);
    }

    /// Checks whether a recovery would trust a saved scan on the file system of a log dir.
    pub(crate) fn supports(&mut self, log_dir: &Path) -> bool {
        self.mount(log_dir).is_some()
    }

    fn mount(&mut self, log_dir: &Path) -> Option<u32> {
        let identify = || mount_identity(log_dir).map(|identity| crc32c(identity.as_bytes()));
        *self.mounts.entry(log_dir.to_owned()).or_insert_with(identify)
    }

    /// Scans what is new in the unflushed segments of a partition, and returns its size. Nothing is saved yet.
    pub(crate) fn read(
        &mut self,
        dir: &Path,
        recovery_point: Offset,
        high_watermark: Offset,
        limits: SegmentLimits,
        rate_limit: &ReadRateLimiter,
        stop: &dyn Fn() -> bool,
    ) -> Result<u64, DiskError> {
        let names = match PartitionNames::read(dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(0),
            names => names.map_err(DiskError::of(DiskAction::List, dir))?,
        };
        let log_dir = dir.parent().unwrap_or(dir);
        let mount = self.mount(log_dir);
        let device = |path: &Path| FileVersion::of(path).map(|version| version.device);
        let is_savable = mount.is_some() && device(dir) == device(log_dir);
        let read_limits = ReadLimits::new(rate_limit, stop);
        let flushed = names.segments.partition_point(|base| *base <= recovery_point).saturating_sub(1);
        let mut scanned = 0;
        for &base_offset in names.segments.iter().skip(flushed) {
            let place = SegmentPlace {
                path: dir.join(segment_file_name(base_offset, FileKind::Log)),
                base_offset,
                limits,
                mount: mount.unwrap_or(0),
                snapshots: names.snapshots_in(dir, base_offset),
                high_watermark,
                logged_truncations: Vec::new(),
            };
            // A link can lead to a volume that the pass does not sync.
            let is_savable = is_savable && !place.path.is_symlink();
            match self.read_segment(&place, is_savable, &read_limits) {
                Err(error) if error.is_not_found() => {}
                read => scanned += read?,
            }
        }
        Ok(scanned)
    }

    fn read_segment(
        &mut self,
        place: &SegmentPlace,
        is_savable: bool,
        limits: &ReadLimits<'_>,
    ) -> Result<u64, DiskError> {
        let Some(version) = FileVersion::of(&place.path).filter(|version| version.len > 0) else {
            return Ok(0);
        };
        let name = saved_name(&place.path, version);
        self.visited.insert(name.clone());
        let unclaimed = self.unclaimed.remove(&name).unwrap_or(0);
        let follow = |name: &String| FollowedSegment::new(name.clone(), place.clone());
        let segment = self.segments.entry(name).or_insert_with_key(follow);
        let has_space = self.space > allocated(version.len / SPACE_RATIO + 1).max(segment.needed_space);
        let space = if has_space && is_savable { self.space } else { 0 };
        let used = segment.record_bytes() + unclaimed;
        let pending = segment.pending.len() as u64;
        let scanned = segment.read(&self.folder, place, version, space, limits);
        if !has_space && segment.unscanned_bytes() > 0 {
            self.lacks_space.extend(place.path.ancestors().nth(2).map(Path::to_owned));
        }
        self.space = (self.space + used).saturating_sub(segment.record_bytes());
        self.pending_bytes = (self.pending_bytes + segment.pending.len() as u64).saturating_sub(pending);
        scanned
    }

    /// Returns the size of what waits in memory for [`Self::commit`].
    pub(crate) fn pending_bytes(&self) -> u64 {
        self.pending_bytes
    }

    fn count_pending(&mut self) {
        self.pending_bytes = self.segments.values().map(|segment| segment.pending.len() as u64).sum();
    }

    /// Saves what was read of a log dir, whose volume must have been synced since. Fails with `StorageFull` at the cap.
    pub(crate) fn commit(&mut self, log_dir: &Path) -> io::Result<()> {
        let mut result = Ok(());
        for segment in self.segments.values_mut().filter(|segment| is_in(segment, log_dir)) {
            result = result.and(segment.commit(&self.folder));
        }
        self.count_pending();
        result?;
        // The note of an earlier boot stays until the broker runs again.
        let ran_at = broker_ran_at(log_dir);
        let has_run = *self.first_ran_at.entry(log_dir.to_owned()).or_insert(ran_at) != ran_at;
        if has_run || has_lost_cache(&self.folder, log_dir) != Some(true) {
            note_boot(&self.folder, log_dir)?;
        }
        if self.lacks_space.remove(log_dir) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        match stamp_name(log_dir) {
            Some(name) => self.folder.dir.edit_or_replace(&name)?.set_len(0),
            None => Ok(()),
        }
    }

    /// Returns the unflushed bytes of a log dir that this pass has seen and no scan covers.
    pub(crate) fn unscanned_bytes(&self, log_dir: &Path) -> u64 {
        let is_current = |name: &String| self.visited.is_empty() || self.visited.contains(name);
        let current = self.segments.iter().filter(|(name, segment)| is_current(name) && is_in(segment, log_dir));
        current.map(|(_, segment)| segment.unscanned_bytes()).sum()
    }

    /// Returns the dirs of the partitions whose scan has stopped at a corrupt batch.
    pub(crate) fn corrupt_partitions(&self) -> BTreeSet<PathBuf> {
        let corrupt = self.segments.values().filter(|segment| segment.is_corrupt());
        corrupt.filter_map(|segment| segment.place.path.parent().map(Path::to_owned)).collect()
    }

    /// Returns the folder if a recovery would ignore it, because another user can write to it.
    pub(crate) fn untrusted_folder(&self) -> Option<PathBuf> {
        (!self.folder.dir.is_private()).then(|| folder_path(&self.state_dir, nix::unistd::geteuid().as_raw()))
    }

    /// Deletes the scans of a log dir.
    pub(crate) fn discard(&mut self, log_dir: &Path) {
        let followed = self.segments.extract_if(|_, segment| is_in(segment, log_dir));
        let dirs = followed.filter_map(|(_, segment)| segment.place.path.parent().map(Path::to_owned));
        remove_log_dir(&self.folder, log_dir, dirs);
        self.count_pending();
    }

    /// Deletes the records of the segments that the pass has not come by: they are flushed or gone. That is not proved
    /// below the dirs that it has left `unread`.
    pub(crate) fn end_pass(&mut self, unread: &[PathBuf]) {
        // This succeeds only if the locked folder was deleted or replaced.
        if let Ok(folder) = locked_folder(&self.state_dir, self.group) {
            self.folder = folder;
        }
        let visited = std::mem::take(&mut self.visited);
        self.segments.retain(|name, segment| {
            visited.contains(name) || unread.iter().any(|dir| segment.place.path.starts_with(dir))
        });
        if unread.is_empty() {
            self.unclaimed.clear();
        }
        for (name, _) in self.folder.records() {
            if !self.segments.contains_key(&name) && !self.unclaimed.contains_key(&name) {
                self.folder.remove(&name);
            }
        }
        self.mounts.clear();
        self.count_pending();
        self.measure_space();
    }
}

fn locked_folder(state_dir: &Path, group: Option<u32>) -> io::Result<ScanFolder> {
    let path = folder_path(state_dir, nix::unistd::geteuid().as_raw());
    files::create_dir_all(&path, 0o700)?;
    let dir = PrivateDir::of_user(&path, nix::unistd::geteuid().as_raw(), group)?;
    dir.try_lock()?;
    Ok(ScanFolder { dir })
}

fn is_in(segment: &FollowedSegment, log_dir: &Path) -> bool {
    segment.place.path.ancestors().nth(2) == Some(log_dir)
}
