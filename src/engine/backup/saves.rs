//! Keeps deleted segments in the quarantine. The file `saves/ID` in the state dir names the folder of each save.

use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::kept_plans::{PlanBackup, size_of};
use crate::disk::{
    DeletedSegment, DiskAction, DiskError, HeldSegment, HeldSegments, Piece, ReadRateLimiter, RealStorage,
    Storage as _, files,
};
use crate::engine::audit::audit_file::{AuditAction, AuditEntry, audit_line};
use crate::engine::export::{ExportCheckpoints, ExportSource, markers_path};
use crate::engine::read::dir_facts::read_whole;
use crate::engine::{EngineError, JobOutcome, Who};
use crate::format::file_name::FileKind;
use crate::format::file_name::PARTITION_METADATA;
use crate::format::file_name::segment_file_name;
use crate::terms::Offset;
use crate::terms::{Timestamp, TopicPartition, limits};

const FOLDER: &str = "saves";
/// The rate limit is applied after this many bytes.
const STEP: u64 = 4 << 20;
/// Not every file system keeps a finer modification time.
const SECOND_NS: i64 = 1_000_000_000;

/// One run of `quarantine save`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Save {
    pub(crate) id: String,
    pub(crate) dir: PathBuf,
    at: Timestamp,
    who: Who,
    /// The name of the copy of each partition dir.
    names: BTreeMap<PathBuf, String>,
    /// The partition dir and the base offset of each segment that the broker still served.
    #[serde(default)]
    removed: Vec<(PathBuf, i64)>,
    is_complete: bool,
}

impl Save {
    /// Describes a save of `held`. A copy is named after its partition, unless that has several dirs.
    pub(crate) fn new(quarantine: &Path, held: &HeldSegments, who: Who, at: Timestamp) -> Self {
        let id = format!("{:08x}", crc32fast::hash(format!("{} {}", at.0, std::process::id()).as_bytes()));
        let mut dirs = BTreeMap::<String, BTreeSet<&Path>>::new();
        for HeldSegment { segment, .. } in held.iter() {
            let partition = segment.dir_name().partition().map(ToString::to_string);
            dirs.entry(partition.unwrap_or_default()).or_default().insert(&segment.dir);
        }
        let mut names = BTreeMap::new();
        for (partition, dirs) in dirs {
            for (number, dir) in dirs.iter().enumerate() {
                let name = if dirs.len() == 1 { partition.clone() } else { format!("{partition}.{number}-delete") };
                names.insert(dir.to_path_buf(), name);
            }
        }
        Self {
            dir: quarantine.join(format!("saved-{id}")),
            id,
            at,
            who,
            names,
            removed: held
                .iter()
                .map(|held| &held.segment)
                .filter(|segment| segment.is_served())
                .map(|segment| (segment.dir.clone(), segment.base_offset.0))
                .collect(),
            is_complete: false,
        }
    }

    /// Returns the saves whose record can be read, and names a folder that is their own.
    pub(crate) fn list(state_dir: &Path) -> Vec<Self> {
        let read = |entry: std::fs::DirEntry| {
            let bytes = read_whole(&RealStorage, &entry.path(), limits::ADMIN_PLAN.bytes()).ok()?;
            let save: Self = serde_json::from_slice(&bytes).ok()?;
            (entry.file_name() == save.id.as_str() && save.dir.ends_with(format!("saved-{}", save.id))).then_some(save)
        };
        state_dir.join(FOLDER).read_dir().into_iter().flatten().flatten().filter_map(read).collect()
    }

    fn path_of(&self, segment: &DeletedSegment) -> Option<PathBuf> {
        Some(self.dir.join(self.names.get(&segment.dir)?).join(segment.name()))
    }

    /// Returns the time and the folder of the copy, if it has a removed segment that `dir` lacks and that `is_missed`.
    pub(crate) fn copy_for(&self, dir: &Path, is_missed: impl Fn(Offset) -> bool) -> Option<(Timestamp, PathBuf)> {
        let copy = self.dir.join(self.names.get(dir)?);
        let is_recreated =
            RealStorage.stat(&dir.join(PARTITION_METADATA)).is_ok_and(|stat| stat.mtime_ns / 1_000_000 > self.at.0);
        let missed = self.removed.iter().filter(|segment| segment.0 == dir && is_missed(Offset(segment.1)));
        let mut names = missed.map(|segment| segment_file_name(Offset(segment.1), FileKind::Log));
        (!is_recreated && names.any(|name| copy.join(&name).exists() && !dir.join(&name).exists()))
            .then_some((self.at, copy))
    }

    /// Returns whether the copy of `segment` is up to date, or `None` if there is no copy.
    pub(crate) fn is_current(&self, segment: &DeletedSegment) -> Option<bool> {
        let copy = RealStorage.stat(&self.path_of(segment)?).ok()?;
        Some(copy.len == segment.stat.len && copy.mtime_ns / SECOND_NS == segment.stat.mtime_ns / SECOND_NS)
    }

    pub(crate) fn create_dirs(&self) -> Result<(), DiskError> {
        self.names.values().try_for_each(|name| RealStorage.create_dir(&self.dir.join(name)))
    }

    /// Saves `segment` without using space, as a link to its file or to an `earlier` copy. Returns whether that worked.
    pub(crate) fn link(&self, segment: &DeletedSegment, earlier: &[Self]) -> bool {
        let Some(to) = self.path_of(segment) else {
            return false;
        };
        let current = earlier.iter().filter(|save| save.is_current(segment) == Some(true));
        if current.filter_map(|save| save.path_of(segment)).any(|path| RealStorage.link(&path, &to).is_ok()) {
            return true;
        }
        let is_same =
            |metadata: std::fs::Metadata| (metadata.dev(), metadata.ino()) == (segment.stat.device, segment.stat.inode);
        let is_linked = RealStorage.link(&segment.last_path(), &to).is_ok() && to.symlink_metadata().is_ok_and(is_same);
        if !is_linked {
            let _ = RealStorage.remove(&to);
        }
        is_linked
    }

    /// Copies a segment. The copy gets the segment's name only when it is complete.
    pub(crate) fn copy(&self, held: &HeldSegment, limiter: &ReadRateLimiter) -> Result<(), DiskError> {
        let to = self.path_of(&held.segment).unwrap_or_default();
        let part = to.with_extension("part");
        held.read(|from| {
            let stat = RealStorage.stat(from)?;
            RealStorage.copy_range(from, 0, 0, &part)?;
            for position in (0..stat.len.div_ceil(STEP)).map(|chunk| chunk * STEP) {
                let len = STEP.min(stat.len - position);
                RealStorage.copy_into(from, Piece { from: position, len, to: position }, &part)?;
                limiter.acquire(len);
            }
            RealStorage.set_mtime(&part, stat.mtime_ns)?;
            RealStorage.sync_file(&part)?;
            RealStorage.rename(&part, &to)
        })
        .inspect_err(|_| drop(RealStorage.remove(&part)))
    }

    /// Saves the markers of the transactions that end in segments which are not deleted. Returns the failures.
    pub(crate) fn keep_markers(&self, held: &HeldSegments, limiter: &ReadRateLimiter) -> Vec<DiskError> {
        let saved: BTreeSet<_> =
            held.iter().map(|held| (held.segment.dir.as_path(), held.segment.base_offset)).collect();
        let keep = |dir: &Path, name: &str| {
            let source = ExportSource::list(held, dir, TopicPartition::new("", 0), &ExportCheckpoints::default())?;
            let found = source.later_markers(held, limiter, |base| saved.contains(&(dir, base)));
            for (base, markers) in found.map_err(DiskError::of(DiskAction::Read, dir))? {
                let path = markers_path(&self.dir.join(name), base);
                files::replace(&path, &markers, files::PRIVATE).map_err(DiskError::of(DiskAction::Write, &path))?;
            }
            Ok(())
        };
        self.names.iter().filter_map(|(dir, name)| keep(dir, name).err()).collect()
    }

    pub(crate) fn record(&self, state_dir: &Path) -> Result<(), DiskError> {
        RealStorage.create_dir(&state_dir.join(FOLDER))?;
        let path = state_dir.join(FOLDER).join(&self.id);
        let write = || files::replace(&path, &serde_json::to_vec(self)?, files::PRIVATE);
        write().map_err(DiskError::of(DiskAction::Write, &path))
    }

    /// Makes the names durable, and records the outcome of `command`.
    pub(crate) fn finish(&mut self, state_dir: &Path, command: String, is_complete: bool) -> Result<(), EngineError> {
        let dirs = self.names.values().map(|name| self.dir.join(name));
        for dir in dirs.chain(self.dir.ancestors().take(2).map(Path::to_owned)) {
            RealStorage.sync_dir(&dir)?;
        }
        self.is_complete = is_complete;
        self.record(state_dir)?;
        let act = AuditAction::Live {
            cluster_id: None,
            what: format!("Save deleted segments in {}", self.dir.display()),
            line: command,
            outcome: if is_complete { "done" } else { "incomplete" }.to_owned(),
        };
        self.audit(state_dir, (&self.who, self.at), act)
    }

    /// Describes the save as `quarantine ls` lists it.
    pub(crate) fn as_backup(&self) -> Result<PlanBackup, EngineError> {
        let (bytes, files) = size_of(&self.dir, |_, file| file.len())?;
        Ok(PlanBackup {
            plan: self.id.clone(),
            at: self.at,
            who: self.who.clone(),
            dir: self.dir.clone(),
            bytes,
            files,
            partitions: self.names.values().cloned().collect(),
            ended: self.is_complete.then_some(JobOutcome::Done),
            why_not: Some("it holds the deleted records that were saved for export".to_owned()),
        })
    }

    /// Deletes the copies, and then the record.
    pub(super) fn purge(&self, state_dir: &Path, by: (&Who, Timestamp), bytes: u64) -> Result<(), EngineError> {
        if self.dir.exists() {
            files::remove_dir_all(&self.dir).map_err(DiskError::of(DiskAction::Remove, &self.dir))?;
        }
        RealStorage.remove(&state_dir.join(FOLDER).join(&self.id))?;
        self.audit(state_dir, by, AuditAction::Purge { dir: self.dir.clone(), bytes })
    }

    fn audit(&self, state_dir: &Path, (who, at): (&Who, Timestamp), act: AuditAction) -> Result<(), EngineError> {
        let plan = Some(self.id.clone());
        audit_line(
            state_dir,
            &AuditEntry { at: at.rfc3339(), who: who.into(), confirmed: None, plan, undoes: None, act },
        )
    }
}
