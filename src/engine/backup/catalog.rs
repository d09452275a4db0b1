//! Lists and deletes (*purges*) the contents of the quarantine, the directory for krescue's backups: the backups of
//! each plan, and the saves.
//!
//! A [`SegmentSave`] is one run of `quarantine save`, which keeps copies of segments that Kafka is deleting. The file
//! `saves/ID` in the state dir names its folder.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::journal::{JournalContents, JournalLine, drop_backup_records, journal_hashes};
use crate::disk::{
    CopyRange, DeletedSegment, DiskAction, DiskError, HeldSegment, HeldSegments, ReadRateLimiter, RealStorage,
    Storage as _, files, if_exists,
};
use crate::engine::audit::{AuditAction, AuditEntry, append_audit_line};
use crate::engine::export::{ExportCheckpoints, ExportSource, markers_path};
use crate::engine::job::handle::{JobState, list_jobs};
use crate::engine::read::dir_facts::read_whole;
use crate::engine::{EngineError, JobOutcome, Who, plan_undo};
use crate::format::file_name::{FileKind, PARTITION_METADATA, segment_file_name};
use crate::plan::{Policy, RecoveryPlan};
use crate::terms::{Offset, Order, Timestamp, TopicPartition, limits};

const SAVES_FOLDER: &str = "saves";
/// The rate limit is applied after this many bytes.
const COPY_CHUNK_BYTES: u64 = 4 << 20;
/// Modification times are compared in whole seconds, because not every file system keeps finer ones.
const SECOND_NS: i64 = 1_000_000_000;

/// One entry of `quarantine ls`: the backup of an applied plan, or a [`SegmentSave`].
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct QuarantineEntry {
    /// The hash of the applied plan, or the id of the save.
    pub id: String,
    pub created_at: Timestamp,
    pub who: Who,
    /// The plan's folder in the quarantine.
    pub dir: PathBuf,
    /// The total length of the folder's files, in bytes. Hard links count in full.
    pub bytes: u64,
    pub file_count: u64,
    /// The directory names of the partitions that the plan changes.
    pub partitions: Vec<String>,
    /// The outcome of the apply; `None` if it was killed.
    pub outcome: Option<JobOutcome>,
    /// The reason why the plan cannot be undone; `None` if it can.
    pub undo_blocker: Option<String>,
}

impl QuarantineEntry {
    /// Returns the size of the data in the backup. Holes and indexes are left out: an index is preallocated with 10 MiB
    /// of zeros, which not every file system stores as a hole.
    pub(crate) fn data_bytes(&self) -> u64 {
        let data = |name: &str, file: &Metadata| {
            if name.contains(".index") || name.contains(".timeindex") {
                return 0;
            }
            file.len().min(file.blocks().saturating_mul(512))
        };
        bytes_and_files(&self.dir, data).map_or(self.bytes, |(bytes, _)| bytes)
    }

    /// Returns the disk space that deleting the backup frees. A file that has another link frees nothing.
    pub(crate) fn freed_bytes(&self) -> u64 {
        let freed = |_: &str, file: &Metadata| if file.nlink() == 1 { file.blocks().saturating_mul(512) } else { 0 };
        bytes_and_files(&self.dir, freed).map_or(0, |(bytes, _)| bytes)
    }
}

/// Returns the backups of all plans in a state dir, oldest first, and checks whether each plan can still be undone.
pub(crate) fn list_backups(state_dir: &Path, now: Timestamp) -> Result<Vec<QuarantineEntry>, EngineError> {
    let mut backups = Vec::new();
    for hash in journal_hashes(state_dir)? {
        let Some(journal) = JournalContents::read(state_dir, &hash)? else { continue };
        let Some(dir) = journal.latest_run.quarantine.clone() else { continue };
        let (bytes, file_count) = bytes_and_files(&dir, |_, file| file.len())?;
        // Files that an interrupted purge left must stay visible.
        if journal.purged_at.is_some() && file_count == 0 {
            continue;
        }
        let undo_blocker = match plan_undo(state_dir, &hash, now) {
            Ok(_) => describe_missing_backup(&journal),
            Err(EngineError::CannotUndo { cause, .. }) => Some(cause),
            Err(error) => Some(error.sentence()),
        };
        backups.push(QuarantineEntry {
            id: hash,
            created_at: journal.latest_run.at,
            who: journal.latest_run.who,
            dir,
            bytes,
            file_count,
            partitions: journal.latest_run.partitions,
            outcome: journal.outcome,
            undo_blocker,
        });
    }
    backups.order_by_key(|plan| plan.created_at);
    Ok(backups)
}

/// Names a file of a plan's backup that is gone or cannot be examined. The undo itself checks the contents.
pub(in crate::engine) fn describe_missing_backup(journal: &JournalContents) -> Option<String> {
    // An interrupted undo no longer needs what it has put back.
    if journal.has_undo_begun {
        return None;
    }
    let partition_backups = journal.partitions.values().flat_map(|log| log.backups.values());
    let top_level_backups = journal.dirs.values().flat_map(|dir| {
        dir.backups.checkpoints.iter().flat_map(|checkpoint| &checkpoint.kept).chain(&dir.backups.marker)
    });
    let paths = partition_backups.chain(top_level_backups).filter_map(|saved| saved.path.as_ref());
    let failures = paths.filter_map(|path| Some((path, path.symlink_metadata().err()?)));
    let (path, error) = failures.min_by_key(|(path, _)| *path)?;
    Some(format!("its backup {} cannot be read: {error}", path.display()))
}

/// Deletes a plan's backup. The plan can no longer be undone afterwards.
pub(crate) fn purge_backup(
    state_dir: &Path,
    backup: &QuarantineEntry,
    who: &Who,
    at: Timestamp,
    policy: &Policy,
) -> Result<(), EngineError> {
    let refused = |cause: String| EngineError::Refused { cause };
    if let Some(cause) = policy.forbids_changes() {
        return Err(refused(cause));
    }
    if let Some(save) = SegmentSave::list(state_dir).iter().find(|save| save.id == backup.id) {
        return save.purge(state_dir, who, at, backup.bytes);
    }
    let running_job = list_jobs(state_dir)?.into_iter().find(|job| {
        let uses_backup = job.spec.plan == backup.id || job.spec.undoes.as_ref() == Some(&backup.id);
        uses_backup && job.state == JobState::Running
    });
    if let Some(job) = running_job {
        return Err(refused(format!("job {} is using it", job.id)));
    }
    let Some(journal) = JournalContents::read(state_dir, &backup.id)? else {
        return Err(refused("its journal is missing".to_owned()));
    };
    // The path comes from the journal, so make sure that it is this plan's folder before deleting it.
    if backup.dir.file_name().is_none_or(|name| name != backup.id.as_str()) {
        return Err(refused(format!("{} does not belong to that plan", backup.dir.display())));
    }
    let purged = JournalLine::Purged { at, who: who.clone() };
    // If the state dir is on the full volume, the journal can be written only once the backup is gone.
    let recorded = drop_backup_records(state_dir, &backup.id, &journal, purged.clone());
    let is_full = matches!(&recorded, Err(EngineError::Disk(error)) if error.is_out_of_space());
    if !is_full {
        recorded?;
    }
    if_exists(files::remove_dir_all(&backup.dir).map_err(DiskError::of(DiskAction::Remove, &backup.dir)))?;
    if is_full {
        drop_backup_records(state_dir, &backup.id, &journal, purged)?;
    }
    let folder = backup.dir.display();
    tracing::info!(target: "engine", "Deleted the backup in {folder}. Its plan can no longer be undone.");
    audit_backup(state_dir, &backup.id, who, at, AuditAction::Purge { dir: backup.dir.clone(), bytes: backup.bytes })
}

fn audit_backup(state_dir: &Path, id: &str, who: &Who, at: Timestamp, act: AuditAction) -> Result<(), EngineError> {
    append_audit_line(state_dir, &AuditEntry { plan: Some(id.to_owned()), ..AuditEntry::new(who, at, act) })
}

/// Deletes the backups that a cleanup names. Those that an interrupted run has deleted are no longer listed.
pub(in crate::engine) fn purge_planned_backups(
    state_dir: &Path,
    plan: &RecoveryPlan,
    who: &Who,
    at: Timestamp,
) -> Result<(), EngineError> {
    let hashes: Vec<&str> = plan.partitions().filter_map(|log| log.purged_plan()).collect();
    if hashes.is_empty() {
        return Ok(());
    }
    let mut backups = list_backups(state_dir, at)?;
    backups.retain(|backup| hashes.contains(&backup.id.as_str()));
    // The host's policy has allowed the whole plan.
    let purge = |backup| purge_backup(state_dir, backup, who, at, &Policy::default());
    backups.iter().try_for_each(purge)
}

/// Returns the sum of `size` over all files under `dir`, and their number; zeros if `dir` does not exist.
fn bytes_and_files(dir: &Path, size: fn(&str, &Metadata) -> u64) -> Result<(u64, u64), EngineError> {
    let mut bytes = 0;
    let mut files = 0;
    let mut dirs = vec![dir.to_owned()];
    while let Some(dir) = dirs.pop() {
        let list_error = |error| DiskError::new(DiskAction::List, &dir, error);
        for entry in if_exists(std::fs::read_dir(&dir).map_err(list_error))?.into_iter().flatten() {
            let entry = entry.map_err(list_error)?;
            let metadata = entry.metadata().map_err(list_error)?;
            if metadata.is_dir() {
                dirs.push(entry.path());
            } else {
                bytes += size(&entry.file_name().to_string_lossy(), &metadata);
                files += 1;
            }
        }
    }
    Ok((bytes, files))
}

/// One run of `quarantine save`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct SegmentSave {
    pub(crate) id: String,
    pub(crate) dir: PathBuf,
    at: Timestamp,
    who: Who,
    /// The name of the copy of each partition dir.
    names: BTreeMap<PathBuf, String>,
    /// The partition dir and the base offset of each segment that the broker still served when it was saved.
    #[serde(default)]
    removed: Vec<(PathBuf, i64)>,
    is_complete: bool,
}

impl SegmentSave {
    /// Describes a save of `held`, the segments that Kafka is deleting. The copy of a partition dir is named after its
    /// partition. If a partition has several dirs, their copies are numbered, as in `orders-0.1-delete`.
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
        let served = held.iter().map(|held| &held.segment).filter(|segment| segment.is_served());
        Self {
            dir: quarantine.join(format!("saved-{id}")),
            id,
            at,
            who,
            names,
            removed: served.map(|segment| (segment.dir.clone(), segment.base_offset.0)).collect(),
            is_complete: false,
        }
    }

    /// Returns the saves of a state dir. A record is left out if it is unreadable, or if its folder is not `saved-ID`.
    pub(crate) fn list(state_dir: &Path) -> Vec<Self> {
        let read = |entry: std::fs::DirEntry| {
            let bytes = read_whole(&RealStorage, &entry.path(), limits::ADMIN_PLAN.bytes()).ok()?;
            let save: Self = serde_json::from_slice(&bytes).ok()?;
            (entry.file_name() == save.id.as_str() && save.dir.ends_with(format!("saved-{}", save.id))).then_some(save)
        };
        state_dir.join(SAVES_FOLDER).read_dir().into_iter().flatten().flatten().filter_map(read).collect()
    }

    fn copy_path(&self, segment: &DeletedSegment) -> Option<PathBuf> {
        Some(self.dir.join(self.names.get(&segment.dir)?).join(segment.name()))
    }

    /// Returns the time of this save and its copy of the partition dir `dir`, if the copy can fill a gap there. It must
    /// have a segment that `dir` lacks now, whose base offset passes `is_missed`, and that is in `removed`. Those are
    /// the segments that another program deleted while Kafka still served them.
    pub(crate) fn copy_that_fills_gap(
        &self,
        dir: &Path,
        is_missed: impl Fn(Offset) -> bool,
    ) -> Option<(Timestamp, PathBuf)> {
        let copy = self.dir.join(self.names.get(dir)?);
        // The saved records do not belong to a partition that was created again since.
        if RealStorage.stat(&dir.join(PARTITION_METADATA)).is_ok_and(|stat| stat.mtime_ns / 1_000_000 > self.at.0) {
            return None;
        }
        let missed = self.removed.iter().filter(|(saved_dir, base)| saved_dir == dir && is_missed(Offset(*base)));
        let mut names = missed.map(|(_, base)| segment_file_name(Offset(*base), FileKind::Log));
        let fills_gap = names.any(|name| copy.join(&name).exists() && !dir.join(&name).exists());
        fills_gap.then_some((self.at, copy))
    }

    /// Returns whether the copy of `segment` is up to date, or `None` if there is no copy.
    pub(crate) fn is_copy_current(&self, segment: &DeletedSegment) -> Option<bool> {
        let copy = RealStorage.stat(&self.copy_path(segment)?).ok()?;
        Some(copy.len == segment.stat.len && copy.mtime_ns / SECOND_NS == segment.stat.mtime_ns / SECOND_NS)
    }

    pub(crate) fn create_dirs(&self) -> Result<(), DiskError> {
        self.names.values().try_for_each(|name| RealStorage.create_dir(&self.dir.join(name)))
    }

    /// Saves `segment` without using space, as a link to its file or to an `earlier` copy. Returns whether that worked.
    pub(crate) fn try_link(&self, segment: &DeletedSegment, earlier: &[Self]) -> bool {
        let Some(to) = self.copy_path(segment) else { return false };
        let current = earlier.iter().filter(|save| save.is_copy_current(segment) == Some(true));
        if current.filter_map(|save| save.copy_path(segment)).any(|path| RealStorage.link(&path, &to).is_ok()) {
            return true;
        }
        // The path may lead to another file by now, because Kafka keeps renaming and deleting.
        let is_same =
            |metadata: Metadata| (metadata.dev(), metadata.ino()) == (segment.stat.device, segment.stat.inode);
        let is_linked = RealStorage.link(&segment.last_path(), &to).is_ok() && to.symlink_metadata().is_ok_and(is_same);
        if !is_linked {
            let _ = RealStorage.remove(&to);
        }
        is_linked
    }

    /// Copies a segment. The copy gets the segment's name only when it is complete.
    pub(crate) fn copy(&self, held: &HeldSegment, limiter: &ReadRateLimiter) -> Result<(), DiskError> {
        let to = self.copy_path(&held.segment).unwrap_or_default();
        let part = to.with_extension("part");
        held.with_path(|from| {
            let stat = RealStorage.stat(from)?;
            // Copying 0 bytes creates the empty file.
            RealStorage.copy_range(from, 0, 0, &part)?;
            for position in (0..stat.len.div_ceil(COPY_CHUNK_BYTES)).map(|chunk| chunk * COPY_CHUNK_BYTES) {
                let len = COPY_CHUNK_BYTES.min(stat.len - position);
                RealStorage.copy_into(from, CopyRange { from: position, len, to: position }, &part)?;
                limiter.acquire(len);
            }
            RealStorage.set_mtime(&part, stat.mtime_ns)?;
            RealStorage.sync_file(&part)?;
            RealStorage.rename(&part, &to)
        })
        .inspect_err(|_| drop(RealStorage.remove(&part)))
    }

    /// Saves the commit and abort markers of the transactions that end in segments which are not deleted, so that an
    /// export knows their outcome. Returns the failures.
    pub(crate) fn save_txn_markers(&self, held: &HeldSegments, limiter: &ReadRateLimiter) -> Vec<DiskError> {
        let saved: BTreeSet<_> =
            held.iter().map(|held| (held.segment.dir.as_path(), held.segment.base_offset)).collect();
        let keep = |dir: &Path, name: &str| {
            let source = ExportSource::list(held, dir, TopicPartition::new("", 0), &ExportCheckpoints::default())?;
            let found = source.later_markers(held, limiter, |base| saved.contains(&(dir, base)));
            for (base, markers) in found.map_err(DiskError::of(DiskAction::Read, dir))? {
                let path = markers_path(&self.dir.join(name), base);
                files::replace_atomically(&path, &markers, files::PRIVATE_MODE)
                    .map_err(DiskError::of(DiskAction::Write, &path))?;
            }
            Ok(())
        };
        self.names.iter().filter_map(|(dir, name)| keep(dir, name).err()).collect()
    }

    /// Writes the file `saves/ID`, which makes the save appear in [`Self::list`].
    pub(crate) fn write_record(&self, state_dir: &Path) -> Result<(), DiskError> {
        RealStorage.create_dir(&state_dir.join(SAVES_FOLDER))?;
        let path = state_dir.join(SAVES_FOLDER).join(&self.id);
        let write = || files::replace_atomically(&path, &serde_json::to_vec(self)?, files::PRIVATE_MODE);
        write().map_err(DiskError::of(DiskAction::Write, &path))
    }

    /// Syncs the folders of the copies, of the save and of the quarantine. Then records the outcome of `command` in the
    /// state dir and the audit log.
    pub(crate) fn finish(&mut self, state_dir: &Path, command: String, is_complete: bool) -> Result<(), EngineError> {
        let dirs = self.names.values().map(|name| self.dir.join(name));
        for dir in dirs.chain(self.dir.ancestors().take(2).map(Path::to_owned)) {
            RealStorage.sync_dir(&dir)?;
        }
        self.is_complete = is_complete;
        self.write_record(state_dir)?;
        let act = AuditAction::Live {
            cluster_id: None,
            what: format!("Save deleted segments in {}", self.dir.display()),
            line: command,
            outcome: if is_complete { "done" } else { "incomplete" }.to_owned(),
        };
        audit_backup(state_dir, &self.id, &self.who, self.at, act)
    }

    /// Describes the save as `quarantine ls` lists it.
    pub(crate) fn to_entry(&self) -> Result<QuarantineEntry, EngineError> {
        let (bytes, file_count) = bytes_and_files(&self.dir, |_, file| file.len())?;
        Ok(QuarantineEntry {
            id: self.id.clone(),
            created_at: self.at,
            who: self.who.clone(),
            dir: self.dir.clone(),
            bytes,
            file_count,
            partitions: self.names.values().cloned().collect(),
            outcome: self.is_complete.then_some(JobOutcome::Done),
            undo_blocker: Some("it holds the deleted records that were saved for export".to_owned()),
        })
    }

    /// Deletes the copies, and then the record.
    fn purge(&self, state_dir: &Path, who: &Who, at: Timestamp, bytes: u64) -> Result<(), EngineError> {
        if self.dir.exists() {
            files::remove_dir_all(&self.dir).map_err(DiskError::of(DiskAction::Remove, &self.dir))?;
        }
        RealStorage.remove(&state_dir.join(SAVES_FOLDER).join(&self.id))?;
        audit_backup(state_dir, &self.id, who, at, AuditAction::Purge { dir: self.dir.clone(), bytes })
    }
}
