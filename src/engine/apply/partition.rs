//! Applies the *steps* (file operations) that a plan has for one partition.
//!
//! [`PartitionApply::prepare`] backs up the data that will be deleted, records the backups in the journal, and writes
//! new files under temporary names, which Kafka ignores. Once that is durable, [`PartitionApply::run_next_stage`]
//! runs the steps in plan order. A stage is the steps between two syncs. Each step is one system call, so a kill leaves
//! a prefix of the steps. The steps of one stage may become durable in any order. The caller syncs between stages, so
//! that a power failure is no worse than a kill.
//!
//! A corrupt batch is read from the disk once more before its segment is truncated there. Otherwise one bad read caused
//! by a disk, a cable or memory would permanently delete valid batches.
//!
//! The small new files of many partitions wait in one partition's directory, a [`StagingDir`], until they are renamed.
//! A file system places a file near its directory. One file in each of 2,000 directories costs a sync 2,700 writes; the
//! same files in 32 directories cost 150. krescue cannot use a directory of its own, because Kafka refuses to start
//! with an unknown directory in a log dir. After a kill, the next plan for that partition removes the staged files.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io::ErrorKind;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::relocation::{copy_to_temp, prepare_copy_dir, rename_moved_dir};
use super::repair::entry_path;
use super::resume::{AppliedSteps, StepMatcher};
use super::salvage::write_segment_part;
use super::stamps::{StampError, check_partition_stamps};
use super::{ApplyFailure, stop_if_requested};
use crate::disk::{
    CopyRange, DiskAction, DiskError, InheritedAttributes, NewOwner, Ownership, ReadAt, Storage, if_exists,
};
use crate::engine::audit::{PartitionAudit, action_name_and_lengths};
use crate::engine::backup::journal::{Journal, JournalLine};
use crate::engine::backup::quarantine::{
    QuarantineDir, RangeBackup, RemovedRange, restore_to_temp, verify_backup, with_suffix,
};
use crate::engine::job::context::JobContext;
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::file_metadata::{decode_owner, file_stamp, list_partition_dir, stamps_of};
use crate::engine::store::plan_store::StoredPlan;
use crate::engine::store::scans::SegmentTrims;
use crate::engine::{JobEvent, LogState};
use crate::format::batch::{HEADER_UP_TO_MAGIC, frame};
use crate::format::checksum::{crc32_append, crc32c_append};
use crate::format::file_name::PartitionFile;
use crate::format::{legacy_message, record_batch};
use crate::log::{Finding, FindingCode};
use crate::plan::{LogDirPlan, PartitionPlan, Quarantine, SavedFile, Step, StepAction, Verdict};
use crate::terms::{FileError, Order};

/// The bytes of a corrupt batch that are read again at once.
const RECHECK_WINDOW: usize = 1 << 20;

/// The partitions that share one staging directory. More would grow the directory, and directories never shrink.
pub(super) const PARTITIONS_PER_STAGING_DIR: usize = 64;
/// The largest staged file, in bytes. A larger one is better placed near its own partition.
const MAX_STAGED_BYTES: u64 = 64 << 10;

/// The state that all partitions of one apply share.
pub(in crate::engine) struct ApplyShared<'a> {
    pub(in crate::engine) storage: &'a dyn Storage,
    pub(in crate::engine) stored: &'a StoredPlan,
    pub(in crate::engine) context: &'a JobContext,
    pub(in crate::engine) quarantine: QuarantineDir<'a>,
    pub(in crate::engine) journal: &'a Journal,
    /// Records each truncation, so that the saved scan of the segment can follow it.
    pub(in crate::engine) trims: SegmentTrims,
    pub(in crate::engine) owner: NewOwner,
}

impl ApplyShared<'_> {
    pub(super) fn emit_partition_state(&self, dir_index: usize, log: &PartitionPlan, state: LogState) {
        let Some(dir) = self.stored.plan.log_dirs.get(dir_index) else { return };
        let Some(counters) = self.context.dir_counters(dir_index) else { return };
        // `Left` means that the apply leaves the partition unchanged.
        if matches!(state, LogState::Done | LogState::Left) {
            counters.partitions_done.fetch_add(1, Ordering::Relaxed);
        }
        let verdict = Some(log.verdict.clone());
        self.context.emit(JobEvent::Log { log_dir: dir.path.clone(), dir_name: log.dir_name.clone(), state, verdict });
    }

    pub(super) fn emit_step(&self, log_dir: &Path, log: &PartitionPlan, step: &Step) {
        self.context.count_step();
        self.context.emit(JobEvent::Step {
            log_dir: log_dir.to_owned(),
            dir_name: log.dir_name.clone(),
            file: step.file.clone(),
            reason: step.reason.clone(),
        });
    }
}

pub(in crate::engine) struct PartitionApply<'a> {
    pub(super) log_dir: &'a Path,
    pub(super) plan: &'a PartitionPlan,
    pub(super) dir: PathBuf,
    staging: Option<StagingDir>,
    already_applied: AppliedSteps,
    /// The backups, by step index.
    pub(super) backups: BTreeMap<usize, RangeBackup>,
    /// Temporary files that have not been renamed yet.
    temp_files: BTreeSet<PathBuf>,
    /// The pending steps with their indexes, grouped by stage. The next stage is last.
    pub(super) stages: Vec<Vec<(usize, &'a Step)>>,
    pub(super) audit_record: PartitionAudit<'a>,
}

impl<'a> PartitionApply<'a> {
    pub(super) fn new(
        log_dir: &'a Path,
        plan: &'a PartitionPlan,
        done: AppliedSteps,
        staging: Option<StagingDir>,
    ) -> Self {
        let mut dir = log_dir.join(&plan.dir_name);
        for step in plan.steps.iter().take(done.prefix_len) {
            dir = dir_after_step(dir, step);
        }
        let numbered: Vec<(usize, &Step)> = plan.steps.iter().enumerate().collect();
        let stages = numbered.chunk_by(|_, (_, next)| !next.after_sync);
        let pending_in = |stage: &[(usize, &'a Step)]| {
            stage.iter().copied().filter(|(number, _)| !done.contains(*number)).collect::<Vec<_>>()
        };
        let mut stages: Vec<_> = stages.map(pending_in).filter(|stage| !stage.is_empty()).collect();
        stages.reverse();
        Self {
            log_dir,
            plan,
            dir,
            staging,
            already_applied: done,
            backups: BTreeMap::new(),
            temp_files: BTreeSet::new(),
            stages,
            audit_record: PartitionAudit::new(log_dir, plan),
        }
    }

    /// Returns how many steps were pending when this run started.
    pub(in crate::engine) fn pending_step_count(&self) -> u64 {
        self.plan.steps.len().saturating_sub(self.already_applied.count()) as u64
    }

    pub(in crate::engine) fn is_done(&self) -> bool {
        self.stages.is_empty()
    }

    /// Backs up the data that will be deleted and writes the temporary files. Kafka's files do not change.
    pub(in crate::engine) fn prepare(&mut self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        // A cleanup backs up each stage just before it runs.
        if frees_before_writing(self.plan) {
            return Ok(());
        }
        self.recreate_dir(shared.storage, shared.owner)?;
        self.staging.take_if(|staging| !staging.inherits_like(&self.dir));
        let move_target = self.already_applied.pending(&self.plan.steps).find_map(|step| match &step.action {
            StepAction::CopyOut { to, .. } => Some(to),
            _ => None,
        });
        if let Some(target) = move_target {
            prepare_copy_dir(shared.storage, &self.dir, target, &self.plan.steps)?;
        }
        // A file that an earlier step renames still has its old name at this point.
        let mut old_names: HashMap<&str, &str> = HashMap::new();
        // The files that the steps so far create, which are not the ones that planning has scanned.
        let mut created: BTreeSet<&str> = BTreeSet::new();
        for (number, step) in self.plan.steps.iter().enumerate().skip(self.already_applied.prefix_len) {
            if self.already_applied.contains(number) {
                created.insert(&step.file);
                continue;
            }
            stop_if_requested(shared.context)?;
            let name = old_names.get(step.file.as_str()).copied().unwrap_or(&step.file);
            match &step.action {
                StepAction::Remove { len } => self.back_up(shared, number, name, 0..*len)?,
                StepAction::SetLen { from, to } => {
                    if !created.contains(step.file.as_str()) {
                        let path = self.dir.join(name);
                        recheck_corruption(shared.storage, self.plan, &step.file, &path, *to)?;
                    }
                    self.back_up(shared, number, name, *to..*from)?;
                }
                StepAction::Write { replaces, .. }
                | StepAction::CopyPart { replaces, .. }
                | StepAction::Allocate { replaces, .. } => {
                    if let Some(len) = replaces {
                        self.back_up(shared, number, name, 0..*len)?;
                    }
                    created.insert(step.file.as_str());
                    let temp = self.temp_path(step);
                    self.write_temp(shared, step, &temp)?;
                    if let StepAction::CopyPart { source, start, len, .. } = &step.action {
                        let source = old_names.get(source.as_str()).copied().unwrap_or(source);
                        write_segment_part(shared, self.plan, source, &self.dir.join(source), &temp, *start, *len)?;
                    }
                }
                StepAction::Rename { to } => {
                    if created.contains(step.file.as_str()) {
                        created.insert(to);
                    }
                    old_names.insert(to, name);
                }
                StepAction::Restore { kept, .. } => {
                    let temp = self.temp_path(step);
                    self.temp_files.insert(temp.clone());
                    restore_to_temp(shared.storage, kept, &temp)?;
                }
                StepAction::Append { kept, .. } => verify_backup(shared.storage, kept)?,
                StepAction::CopyOut { to, .. } => {
                    let source = self.dir.join(name);
                    copy_to_temp(shared, self.log_dir, &source, &to.join(name))?;
                }
                StepAction::RemoveDir | StepAction::SetOwner { .. } | StepAction::MoveDir { .. } => {}
            }
        }
        self.record_backups(shared)
    }

    /// In an undo (`TakeBack`), recreates the partition directory if the undone plan removed it.
    fn recreate_dir(&self, storage: &dyn Storage, owner: NewOwner) -> Result<(), DiskError> {
        if self.plan.verdict != Verdict::TakeBack || if_exists(storage.stat(&self.dir))?.is_some() {
            return Ok(());
        }
        let owner = owner.for_new_dir(self.log_dir)?;
        storage.create_dir(&self.dir)?;
        storage.set_owner(&self.dir, &owner)?;
        storage.sync_dir(self.log_dir)
    }

    /// Returns the temporary path of the file that a step creates.
    fn temp_path(&self, step: &Step) -> PathBuf {
        let staged = self.staging.as_ref().and_then(|staging| staging.staged_path(step));
        staged.unwrap_or_else(|| with_suffix(&self.dir.join(&step.file), TEMP_SUFFIX))
    }

    /// Writes the temporary file of a step. For `CopyPart` it stays empty and the caller fills it.
    fn write_temp(&mut self, shared: &ApplyShared<'_>, step: &Step, temp: &Path) -> Result<(), ApplyFailure> {
        let bytes = match &step.action {
            StepAction::Write { content, .. } => shared.stored.content(content)?,
            StepAction::CopyPart { .. } | StepAction::Allocate { .. } => Arc::default(),
            _ => return Ok(()),
        };
        let path = self.dir.join(&step.file);
        let owner = self.owner_of(shared, &path)?;
        self.temp_files.insert(temp.to_owned());
        shared.storage.write_file(temp, &bytes, &owner)?;
        if let StepAction::Allocate { len, .. } = step.action {
            shared.storage.set_len(temp, len)?;
        }
        Ok(())
    }

    /// Returns the owner and mode with which a file is written. A new one takes its mode from a segment.
    fn owner_of(&self, shared: &ApplyShared<'_>, path: &Path) -> Result<Ownership, DiskError> {
        if let Ok(owner) = Ownership::of(path) {
            return Ok(owner);
        }
        let mut owner = shared.owner.for_file(self.log_dir, path)?;
        let segment = self.plan.stamps.iter().find(|stamp| PartitionFile::parse(&stamp.name).is_log());
        if let Some(stat) = segment.and_then(|segment| shared.storage.stat(&path.with_file_name(&segment.name)).ok()) {
            owner.mode = stat.mode & 0o777;
        }
        Ok(owner)
    }

    /// Runs the steps of the next stage. Before the first step, it checks that the partition is unchanged.
    pub(in crate::engine) fn run_next_stage(&mut self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        let storage = shared.storage;
        let is_first_stage = self.audit_record.is_empty();
        if is_first_stage {
            self.check_unchanged(storage).map_err(|error| match error {
                StampError::Disk(error) => error.to_file_error().into(),
                other => ApplyFailure::Failed(other.to_string()),
            })?;
        }
        for (number, step) in self.stages.last().cloned().unwrap_or_default() {
            stop_if_requested(shared.context)?;
            if frees_before_writing(self.plan) && matches!(step.action, StepAction::Write { .. }) {
                self.write_temp(shared, step, &self.temp_path(step))?;
                storage.sync_file(&self.temp_path(step))?;
            }
            self.apply_step(shared, step)?;
            let (action, before, after) = action_name_and_lengths(&step.action);
            tracing::debug!(target: "engine", number, action, file = ?step.file, before, after, "Applied a step");
            let (sha256, backup) = self.backups.remove(&number).map_or_default(|kept| (kept.sha256, kept.path));
            self.audit_record.add_step(step, sha256, backup);
            shared.emit_step(self.log_dir, self.plan, step);
        }
        self.stages.pop();
        if self.is_done() {
            self.record_final_stamps(shared)?;
        }
        Ok(())
    }

    /// Checks that the partition has not changed since the checks before the apply.
    fn check_unchanged(&self, storage: &dyn Storage) -> Result<(), StampError> {
        if self.already_applied.is_empty() {
            return check_partition_stamps(storage, &self.dir, &self.plan.stamps);
        }
        if StepMatcher::for_resume(storage, self.log_dir, self.plan).find_applied()? == self.already_applied {
            return Ok(());
        }
        Err(StampError::NoMatchingState(format!("{} changed since it was checked", self.dir.display())))
    }

    /// Records the stamps (name, inode, length, time) of the partition's files in the journal, if an undo is possible.
    fn record_final_stamps(&self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        if shared.quarantine.root.is_none() {
            return Ok(());
        }
        Ok(shared.journal.write(&JournalLine::LogLeft {
            dir: self.log_dir.to_owned(),
            partition: self.plan.dir_name.clone(),
            stamps: stamps_of(&list_partition_dir(shared.storage, &self.dir)?),
        })?)
    }

    /// Applies one step. Its backup and its temporary file must already exist.
    fn apply_step(&mut self, shared: &ApplyShared<'_>, step: &Step) -> Result<(), ApplyFailure> {
        let storage = shared.storage;
        let path = self.dir.join(&step.file);
        match &step.action {
            // The stale temporary file that the plan removes has been overwritten by this run, which still needs it.
            StepAction::Remove { .. } if self.temp_files.contains(&path) => {}
            StepAction::Remove { .. } => match storage.remove(&path) {
                // An interrupted run may already have removed its own temporary file.
                Err(error) if error.is_not_found() && step.file.ends_with(TEMP_SUFFIX) => {}
                // After a power failure, any subset of a stage's removals may have persisted.
                Err(error) if error.is_not_found() && self.plan.verdict.relocation().is_some() => {}
                removed => removed?,
            },
            StepAction::SetLen { to, .. } => shared.trims.set_len(storage, &path, *to)?,
            StepAction::Write { .. }
            | StepAction::CopyPart { .. }
            | StepAction::Allocate { .. }
            | StepAction::Restore { .. } => self.put_in_place(shared, step)?,
            StepAction::Append { from, to, kept } => {
                let piece = CopyRange { from: 0, len: kept.len, to: *from };
                match &kept.path {
                    Some(source) => storage.copy_into(source, piece, &path)?,
                    None => storage.set_len(&path, *to)?,
                }
                storage.set_mtime(&path, kept.mtime_ns)?;
            }
            StepAction::Rename { to } => storage.rename(&path, &self.dir.join(to))?,
            StepAction::RemoveDir => _ = if_exists(storage.remove_dir(&self.dir))?,
            StepAction::CopyOut { to, .. } => {
                let target = to.join(&step.file);
                match storage.rename(&with_suffix(&target, TEMP_SUFFIX), &target) {
                    // An interrupted run already renamed it.
                    Err(error) if error.is_not_found() && storage.stat(&target).is_ok() => {}
                    renamed => renamed?,
                }
            }
            StepAction::MoveDir { from, to } => {
                rename_moved_dir(storage, self.plan, from, to)?;
                self.dir = dir_after_step(std::mem::take(&mut self.dir), step);
            }
            StepAction::SetOwner { to, .. } => {
                storage.set_owner(&entry_path(&self.dir, &step.file), &decode_owner(to))?;
            }
        }
        Ok(())
    }

    /// Renames a step's temporary file to its final name.
    fn put_in_place(&mut self, shared: &ApplyShared<'_>, step: &Step) -> Result<(), ApplyFailure> {
        let storage = shared.storage;
        let path = self.dir.join(&step.file);
        let temp = self.temp_path(step);
        match storage.rename(&temp, &path) {
            // A bind mount or project quota separates the staging directory from the partition. Only a rename reveals
            // that.
            Err(error) if error.source.kind() == ErrorKind::CrossesDevices && !temp.starts_with(&self.dir) => {
                tracing::debug!(target: "engine", ?path, "Cannot rename the staged file. Writing it again in place");
                let local_temp = with_suffix(&path, TEMP_SUFFIX);
                storage.remove(&temp)?;
                self.write_temp(shared, step, &local_temp)?;
                storage.sync_file(&local_temp)?;
                storage.rename(&local_temp, &path)?;
                self.temp_files.remove(&local_temp);
            }
            renamed => renamed?,
        }
        self.temp_files.remove(&temp);
        Ok(())
    }

    /// Removes the temporary files after an apply that ended early.
    pub(in crate::engine) fn remove_temp_files(&mut self, storage: &dyn Storage) {
        for temp in std::mem::take(&mut self.temp_files) {
            // If this fails, a later plan removes the file.
            let _ = storage.remove(&temp);
        }
    }

    /// Backs up the files that the next stage of a cleanup deletes or replaces.
    pub(super) fn back_up_stage(&mut self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        if !frees_before_writing(self.plan) {
            return Ok(());
        }
        for (number, step) in self.stages.last().cloned().unwrap_or_default() {
            stop_if_requested(shared.context)?;
            let removed = match step.action {
                StepAction::Remove { len } | StepAction::Write { replaces: Some(len), .. } => 0..len,
                StepAction::SetLen { from, to } => to..from,
                _ => continue,
            };
            self.back_up(shared, number, &step.file, removed)?;
            // No lock protects a directory outside the partitions (`is_outside`), and the copies take time.
            let path = self.dir.join(&step.file);
            if self.plan.is_outside()
                && !self.plan.stamps.contains(&file_stamp(&step.file, &shared.storage.stat(&path)?))
            {
                return Err(ApplyFailure::Failed(format!("{} changed since it was checked", path.display())));
            }
        }
        self.record_backups(shared)
    }

    /// Writes the backups of the pending steps to the journal.
    fn record_backups(&self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        let kept: Vec<(usize, SavedFile)> =
            self.backups.iter().filter_map(|(number, kept)| Some((*number, kept.saved_file.clone()?))).collect();
        if !kept.is_empty() {
            shared.journal.write(&JournalLine::Log {
                dir: self.log_dir.to_owned(),
                partition: self.plan.dir_name.clone(),
                kept,
            })?;
        }
        Ok(())
    }

    /// Backs up the bytes that the step with index `number` removes from the file `name`. Without a quarantine (the
    /// directory for backups), bytes that Kafka can rebuild are skipped, and others are only hashed.
    fn back_up(
        &mut self,
        shared: &ApplyShared<'_>,
        number: usize,
        name: &str,
        removed: Range<u64>,
    ) -> Result<(), ApplyFailure> {
        let Some(step) = self.plan.steps.get(number) else { return Ok(()) };
        let quarantine = shared.quarantine;
        let needs_backup_or_hash = quarantine.root.is_some() || step.quarantine == Quarantine::Keep;
        // An undo needs no backup: applying the original plan again reverses it.
        let is_undo = shared.stored.plan.undoes.is_some();
        if !needs_backup_or_hash || is_undo || name.ends_with(TEMP_SUFFIX) {
            return Ok(());
        }
        let path = self.dir.join(name);
        let stat = shared.storage.stat(&path)?;
        let stamp = file_stamp(name, &stat);
        let range = RemovedRange {
            path: &path,
            stamp: &stamp,
            from: removed.start,
            until: removed.end,
            is_modified_in_place: matches!(step.action, StepAction::SetLen { .. }),
            quarantine: step.quarantine,
        };
        // A cleanup must free the space, so it may not keep a file with bad sectors in the log dir as its backup.
        let backup = match self.plan.verdict {
            Verdict::Delete(_) => quarantine.back_up(range)?,
            _ => quarantine.back_up_or_keep_original(range, self.log_dir)?,
        };
        self.backups.insert(number, backup);
        Ok(())
    }
}

/// Checks whether new files are written just before their step. A cleanup must free space first, as the volume may be
/// full.
pub(in crate::engine) fn frees_before_writing(plan: &PartitionPlan) -> bool {
    matches!(plan.verdict, Verdict::Delete(_))
}

fn dir_after_step(dir: PathBuf, step: &Step) -> PathBuf {
    match &step.action {
        StepAction::MoveDir { from, to } if *from == dir => to.clone(),
        _ => dir,
    }
}

/// Checks that the batch at the truncation point is still corrupt. `name` is the file's name in the plan and `path` is
/// its current location. The error is a message with the file and the position.
fn recheck_corruption(
    storage: &dyn Storage,
    plan: &PartitionPlan,
    name: &str,
    path: &Path,
    position: u64,
) -> Result<(), FileError> {
    use FindingCode::{CrcMismatch, LengthPastEnd, LengthTooSmall, TornTail, ZeroTail};
    let is_corruption_here = |finding: &Finding| {
        let is_here = finding.file.as_deref() == Some(name) && finding.position.is_some_and(|at| at.0 == position);
        is_here && matches!(finding.code, CrcMismatch | TornTail | ZeroTail | LengthTooSmall | LengthPastEnd)
    };
    if !plan.findings.iter().any(is_corruption_here) {
        return Ok(());
    }
    let read_error = |source| DiskError::new(DiskAction::Read, path, source).at(position);
    let is_valid = storage.open(path).and_then(|log| valid_batch_at(log.as_ref(), position).map_err(read_error));
    if is_valid.map_err(|error| error.to_file_error())? {
        return Err(FileError::other(format!(
            "{}: the batch at byte {position} was corrupt when the plan was made but is valid now. The disk, cable or \
             memory may be faulty: check the kernel log, then create a new plan",
            path.display(),
        )));
    }
    Ok(())
}

/// Checks whether a complete batch with a valid checksum starts at `position`. A batch can have up to 2 GiB, so it is
/// read in windows.
fn valid_batch_at(log: &dyn ReadAt, position: u64) -> std::io::Result<bool> {
    let remaining = log.file_len()?.saturating_sub(position);
    let mut header = vec![0; HEADER_UP_TO_MAGIC];
    // Bypass the page cache, which holds the bytes that planning read.
    log.drop_cached(position, HEADER_UP_TO_MAGIC as u64);
    log.fill(&mut header, position)?;
    let Ok(frame) = frame(&header, remaining) else {
        return Ok(false);
    };
    let (crc_offset, checked_from) = if frame.is_legacy() {
        (legacy_message::CRC_OFFSET, legacy_message::CHECKED_FROM)
    } else {
        (record_batch::CRC_OFFSET, record_batch::CHECKED_FROM)
    };
    if frame.size < record_batch::HEADER_LEN as u64 && !frame.is_legacy() {
        return Ok(false);
    }
    log.drop_cached(position, frame.size);
    let mut stored_crc = [0; 4];
    log.fill(&mut stored_crc, position + crc_offset as u64)?;
    let mut window = vec![0; RECHECK_WINDOW];
    let mut at = checked_from as u64;
    let mut crc = 0;
    while at < frame.size {
        let len = usize::try_from(frame.size - at).map_or(RECHECK_WINDOW, |rest| rest.min(RECHECK_WINDOW));
        let window = window.get_mut(..len).unwrap_or_default();
        if log.fill(window, position + at)? < len {
            return Ok(false);
        }
        crc = if frame.is_legacy() { crc32_append(crc, window) } else { crc32c_append(crc, window) };
        at += len as u64;
    }
    Ok(at == frame.size && u32::from_be_bytes(stored_crc) == crc)
}

/// The directory of another partition, the *host*, in which a partition's small new files wait.
#[derive(Debug)]
pub(super) struct StagingDir {
    dir: PathBuf,
    inheritance: InheritedAttributes,
    /// Distinguishes this partition's file names from those of the others.
    number: usize,
}

impl StagingDir {
    /// Checks whether a file created here inherits the same attributes as one created in `dir`.
    fn inherits_like(&self, dir: &Path) -> bool {
        InheritedAttributes::of(dir).is_ok_and(|own| own == self.inheritance)
    }

    /// Returns the staging path for a step's file; `None` if it is written in its own partition directory.
    pub(super) fn staged_path(&self, step: &Step) -> Option<PathBuf> {
        let name = || format!("{}.{}{TEMP_SUFFIX}", step.file, self.number);
        is_small_write(step).then(|| self.dir.join(name()))
    }
}

/// Returns a log dir's partitions with their staging directories, ordered by location on the volume. The assignment
/// depends only on the plan, so a resumed run reuses the files of the interrupted one.
pub(super) fn assign_staging_dirs(dir: &LogDirPlan) -> Vec<(&PartitionPlan, Option<StagingDir>)> {
    let (mut staged, others): (Vec<_>, Vec<_>) = dir.partitions.iter().partition(|log| can_share_staging_dir(log));
    let mut logs: Vec<_> = others.into_iter().map(|log| (log, None)).collect();
    // The last file by name is `partition.metadata`, which was created together with its directory.
    staged.order_by_key(|log| log.stamps.last().map(|stamp| stamp.inode));
    for group in staged.chunks_mut(PARTITIONS_PER_STAGING_DIR) {
        group.order_by_key(|log| &log.dir_name);
        // The last partition is the host: its directory is listed again before its steps, after the others' files have
        // left.
        let Some((host, guests)) = group.split_last() else { continue };
        let dir = dir.path.join(&host.dir_name);
        let inheritance = InheritedAttributes::of(&dir).ok();
        for (number, guest) in guests.iter().enumerate() {
            let staging = inheritance.clone().map(|inheritance| StagingDir { dir: dir.clone(), inheritance, number });
            logs.push((guest, staging));
        }
        logs.push((host, None));
    }
    logs
}

/// Checks whether a partition can share a staging directory. One that is moved or has stale temporary files cannot,
/// because its steps could affect the others' files.
fn can_share_staging_dir(log: &PartitionPlan) -> bool {
    let is_risky = |step: &Step| {
        step.file.ends_with(TEMP_SUFFIX) || matches!(step.action, StepAction::MoveDir { .. } | StepAction::RemoveDir)
    };
    log.verdict == Verdict::Recover && log.steps.iter().any(is_small_write) && !log.steps.iter().any(is_risky)
}

fn is_small_write(step: &Step) -> bool {
    matches!(&step.action, StepAction::Write { content, .. } if content.len <= MAX_STAGED_BYTES)
}
