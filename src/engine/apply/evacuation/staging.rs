//! The copy of one partition, from its first file to the rename that shows it to Kafka.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use crate::disk::{DiskError, FileStat, Ownership, Storage, unless_hung};
use crate::engine::apply::stamps::{StampError, check_partition};
use crate::engine::backup::quarantine::with_suffix;
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::file_stamp::{list_log, stamps_of};
use crate::engine::read::gaps::read_gap_map;
use crate::format::file_name::{FileKind, PartitionFile, segment_file_name};
use crate::plan::evacuation::{GapMap, MAP_SUFFIX, can_gain_bytes, is_copy};
use crate::plan::{FileStamp, PartitionPlan, StepAction};
use crate::terms::Order;

/// A file to copy.
pub(super) struct StagedFile<'a> {
    pub(super) stamp: &'a FileStamp,
    pub(super) source: PathBuf,
    pub(super) copy: PathBuf,
    pub(super) owner: Ownership,
    pub(super) map: GapMap,
    /// Whether the first pass over it is done.
    pub(super) is_copied: bool,
}

/// A partition whose copy has a temporary name.
pub(super) struct Staging<'a> {
    pub(super) plan: &'a PartitionPlan,
    dir: &'a Path,
    /// The final path of the copy.
    pub(super) home: &'a Path,
    pub(super) files: Vec<StagedFile<'a>>,
}

/// Why the copy of a partition cannot begin.
pub(super) enum BeginError {
    /// The other partitions may still be readable.
    Source(String),
    Target(DiskError),
}

impl From<DiskError> for BeginError {
    fn from(error: DiskError) -> Self {
        Self::Target(error)
    }
}

impl<'a> Staging<'a> {
    /// Creates the directory, or takes over that of an earlier run. Returns `None` if the copy is in place and complete.
    pub(super) fn begin(
        storage: &dyn Storage,
        log_dir: &Path,
        plan: &'a PartitionPlan,
    ) -> Result<Option<Self>, BeginError> {
        let Some(StepAction::MoveDir { from: dir, to: home }) = plan.steps.last().map(|step| &step.action) else {
            return Ok(None);
        };
        let source = log_dir.join(&plan.dir_name);
        let is_home = storage.stat(home).is_ok();
        if is_home {
            let placed = stamps_of(&storage.list(home)?);
            if !is_copy(&plan.stamps, &placed) {
                let text = format!("{} was created since the plan was made", home.display());
                return Err(BeginError::Source(text));
            }
            if !can_gain_bytes(&plan.stamps, &placed) {
                return Ok(None);
            }
        }
        let of_source = |error: StampError| BeginError::Source(error.message());
        check_partition(storage, &source, &plan.stamps).map_err(of_source)?;
        let stat = storage.stat(&source).map_err(|error| of_source(StampError::Disk(error)))?;
        if is_home {
            // Kafka must not see a file while its gaps are being filled.
            storage.rename(home, dir)?;
            storage.sync_volume(dir)?;
        }
        storage.create_dir(dir)?;
        let owner = Ownership::of_dir(&source).map_err(|error| of_source(StampError::Disk(error)))?;
        storage.set_owner(dir, &owner)?;
        let mut staging = Self { plan, dir, home, files: Vec::new() };
        staging.find_files(storage, &source, &stat)?;
        Ok(Some(staging))
    }

    fn find_files(&mut self, storage: &dyn Storage, source: &Path, dir: &FileStat) -> Result<(), DiskError> {
        let earlier = list_log(storage, self.dir)?;
        let earlier: HashMap<&str, _> = earlier.iter().map(|file| (file.name.as_str(), file.stat)).collect();
        let stamps: HashMap<&str, _> = self.plan.stamps.iter().map(|stamp| (stamp.name.as_str(), stamp)).collect();
        for step in &self.plan.steps {
            let (StepAction::CopyOut { .. }, Some(&stamp)) = (&step.action, stamps.get(step.file.as_str())) else {
                continue;
            };
            let source = source.join(&stamp.name);
            let copy = self.dir.join(&stamp.name);
            let found = earlier.get(stamp.name.as_str());
            let map = earlier.get(format!("{}{MAP_SUFFIX}", stamp.name).as_str());
            let has_map = map.is_some_and(|stat| stat.mtime_ns == stamp.mtime_ns);
            // Filling a gap changes the time of the file, but its map stays true.
            let is_copied =
                found.is_some_and(|stat| stat.len == stamp.len && (has_map || stat.mtime_ns == stamp.mtime_ns));
            let map = match map {
                Some(_) if is_copied => read_gap_map(storage, &copy, stamp.len)?,
                Some(_) => storage.remove(&with_suffix(&copy, MAP_SUFFIX)).map(|()| GapMap::default())?,
                None => GapMap::default(),
            };
            let owner = unless_hung(&source, |path| Ownership::of(path).ok()).flatten();
            let owner = owner.map_or_else(|| owner_of(dir, dir.mode & 0o666), Ownership::for_copy);
            if let Some(writable) = found.and(owner.made_writable()) {
                storage.set_owner(&copy, &writable)?;
            }
            self.files.push(StagedFile { stamp, source, copy, owner, map, is_copied });
        }
        // The small files say whose records these are, and the newest records are the least likely to be anywhere else.
        self.files.order_by_key(|file| {
            (PartitionFile::parse(&file.stamp.name).is_log(), std::cmp::Reverse(file.stamp.name.clone()))
        });
        Ok(())
    }

    /// Leaves out the damaged files that Kafka rebuilds, and gives the copy its name. All files must be durable.
    ///
    /// Returns the names of the files that are left out.
    pub(super) fn finish(&self, storage: &dyn Storage) -> Result<Vec<String>, DiskError> {
        use FileKind::{Index, Snapshot, TimeIndex, TxnIndex};
        for file in self.files.iter().filter(|file| file.owner.made_writable().is_some()) {
            storage.set_owner(&file.copy, &file.owner)?;
        }
        let mut dropped = Vec::new();
        for file in self.files.iter().filter(|file| !file.map.is_empty()) {
            let PartitionFile::Segment { offset, kind } = PartitionFile::parse(&file.stamp.name) else {
                continue;
            };
            // Only a missing offset index makes Kafka rebuild the other two.
            let kinds: &[FileKind] = match kind {
                Index | TimeIndex => &[Index, TimeIndex],
                TxnIndex => &[Index, TimeIndex, TxnIndex],
                Snapshot => &[Snapshot],
                FileKind::Log => continue,
            };
            let names = kinds.iter().map(|kind| segment_file_name(offset, *kind));
            for name in names.chain([format!("{}{MAP_SUFFIX}", file.stamp.name)]) {
                remove_if_exists(storage, &self.dir.join(name))?;
            }
            dropped.push(file.stamp.name.clone());
        }
        if !dropped.is_empty() {
            storage.sync_dir(self.dir)?;
        }
        storage.rename(self.dir, self.home)?;
        Ok(dropped)
    }
}

impl StagedFile<'_> {
    /// Creates the copy as a hole of the source's length.
    pub(super) fn create(&self, storage: &dyn Storage) -> Result<(), DiskError> {
        storage.write_file(&self.copy, b"", self.owner.made_writable().as_ref().unwrap_or(&self.owner))?;
        storage.set_len(&self.copy, self.stamp.len)
    }

    /// Records that the copy is durable apart from the gaps in its map.
    pub(super) fn seal(&self, storage: &dyn Storage, had_map: bool) -> Result<(), DiskError> {
        let path = with_suffix(&self.copy, MAP_SUFFIX);
        if !self.map.is_empty() {
            let temp = with_suffix(&path, TEMP_SUFFIX);
            storage.write_file(&temp, self.map.encode().as_bytes(), &self.owner)?;
            storage.set_mtime(&temp, self.stamp.mtime_ns)?;
            storage.sync_file(&temp)?;
            storage.rename(&temp, &path)?;
            storage.sync_dir(self.copy.parent().unwrap_or(&self.copy))?;
        }
        storage.set_mtime(&self.copy, self.stamp.mtime_ns)?;
        if had_map && self.map.is_empty() {
            remove_if_exists(storage, &with_suffix(&path, TEMP_SUFFIX))?;
            remove_if_exists(storage, &path)?;
        }
        Ok(())
    }
}

fn owner_of(stat: &FileStat, mode: u32) -> Ownership {
    Ownership { uid: stat.uid, gid: stat.gid, mode, attributes: Vec::new() }
}

fn remove_if_exists(storage: &dyn Storage, path: &Path) -> Result<(), DiskError> {
    match storage.remove(path) {
        Err(error) if error.is_not_found() => Ok(()),
        removed => removed,
    }
}
