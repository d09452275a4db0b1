//! Applies the steps of one partition.
//!
//! [`PartitionApply::prepare`] backs up the data that will be deleted, records the backups in the journal, and writes
//! new files under temporary names, which Kafka ignores. Once that is durable, [`PartitionApply::execute`] runs the
//! steps in plan order, stage by stage. A stage is the steps between two syncs. Each step is one system call, so a kill
//! leaves a prefix of the steps. The steps of one stage may become durable in any order. The caller syncs between
//! stages, so that a power failure is no worse than a kill.
//!
//! A corrupt batch is read from the disk once more before its segment is truncated there. Otherwise one bad read caused
//! by a disk, a cable or memory would permanently delete valid batches.
//!
//! The small new files of many partitions wait in one partition's directory, a [`StagingDir`], until they are renamed.
//! A file system places a file near its directory. One file in each of 2,000 directories costs a sync 2,700 writes; the
//! same files in 32 directories cost 150. krescue cannot use a directory of its own, because Kafka refuses to start
//! with an unknown directory in a log dir. After a kill, the next plan for the host partition removes the staged files.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use super::failure::ApplyFailure;
use super::relocation::{begin_copy, copy_out, rename_dir};
use super::repair::entry_path;
use super::resume::{AppliedSteps, StepMatcher};
use super::salvage::copy_part;
use super::stamps::{StampError, check_partition};
use crate::disk::{CopyRange, DiskAction, DiskError, Inheritance, NewOwner, Ownership, ReadAt, Storage, if_exists};
use crate::engine::audit::{PartitionAudit, action_lengths};
use crate::engine::backup::journal::{Journal, JournalLine};
use crate::engine::backup::quarantine::{
    QuarantineDir, RangeBackup, RemovedRange, restore_to_temp, verify_backup, with_suffix,
};
use crate::engine::job::context::JobContext;
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::file_metadata::{list_log, ownership, stamp, stamps_of};
use crate::engine::store::plan_store::StoredPlan;
use crate::engine::store::scans::Trims;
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
    pub(in crate::engine) trims: Trims,
    pub(in crate::engine) owner: NewOwner,
}

impl ApplyShared<'_> {
    /// Reports the new state of a partition in the log dir with this index.
    pub(super) fn emit_state(&self, dir_index: usize, log: &PartitionPlan, state: LogState) {
        let (Some(dir), Some(counters)) = (self.stored.plan.log_dirs.get(dir_index), self.context.dir(dir_index))
        else {
            return;
        };
        if matches!(state, LogState::Done | LogState::Left) {
            counters.logs_done.fetch_add(1, Ordering::Relaxed);
        }
        let verdict = Some(log.verdict.clone());
        self.context.emit(JobEvent::Log { log_dir: dir.path.clone(), dir_name: log.dir_name.clone(), state, verdict });
    }

    /// Counts and reports an applied step.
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
    /// The steps that an interrupted run already applied.
    done: AppliedSteps,
    /// The backups, by step index.
    pub(super) backups: BTreeMap<usize, RangeBackup>,
    /// Temporary files that have not been renamed yet.
    temp_files: BTreeSet<PathBuf>,
    /// The pending steps with their indexes, grouped by stage. The next stage is last.
    pub(super) stages: Vec<Vec<(usize, &'a Step)>>,
    /// The applied steps, for the audit log.
    audit_record: PartitionAudit<'a>,
}

impl<'a> PartitionApply<'a> {
    /// Creates the apply for one partition of `log_dir`, skipping the steps in `done`.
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
        let left = |stage: &[(usize, &'a Step)]| {
            let left = stage.iter().copied();
            left.filter(|(number, _)| !done.has(*number)).collect::<Vec<_>>()
        };
        let mut stages: Vec<_> = stages.map(left).filter(|left| !left.is_empty()).collect();
        stages.reverse();
        Self {
            log_dir,
            plan,
            dir,
            staging,
            done,
            backups: BTreeMap::new(),
            temp_files: BTreeSet::new(),
            stages,
            audit_record: PartitionAudit::new(log_dir, plan),
        }
    }

    /// Returns how many steps were pending when this run started.
    pub(in crate::engine) fn steps_left(&self) -> u64 {
        self.plan.steps.len().saturating_sub(self.done.count()) as u64
    }

    pub(in crate::engine) fn is_done(&self) -> bool {
        self.stages.is_empty()
    }

    pub(in crate::engine) fn audit_record(&self) -> &PartitionAudit<'a> {
        &self.audit_record
    }

    /// Backs up the data that will be deleted and writes the temporary files. Kafka's files do not change.
    pub(in crate::engine) fn prepare(&mut self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        // A cleanup backs up each stage just before it runs.
        if writes_late(self.plan) {
            return Ok(());
        }
        self.recreate_dir(shared.storage, shared.owner)?;
        self.staging.take_if(|staging| !staging.suits(&self.dir));
        let copies = self.done.pending(&self.plan.steps).find_map(|step| match &step.action {
            StepAction::CopyOut { to, .. } => Some(to),
            _ => None,
        });
        if let Some(copy) = copies {
            begin_copy(shared.storage, &self.dir, copy, &self.plan.steps)?;
        }
        // A file that an earlier step renames still has its old name at this point.
        let mut old_names: HashMap<&str, &str> = HashMap::new();
        let mut made: BTreeSet<&str> = BTreeSet::new();
        for (number, step) in self.plan.steps.iter().enumerate().skip(self.done.prefix_len) {
            if self.done.has(number) {
                made.insert(&step.file);
                continue;
            }
            if shared.context.is_cancelled() {
                return Err(ApplyFailure::Stopped);
            }
            let name = old_names.get(step.file.as_str()).copied().unwrap_or(&step.file);
            match &step.action {
                StepAction::Remove { len } => self.back_up(shared, number, name, 0, *len)?,
                StepAction::SetLen { from, to } => {
                    // A file that this plan creates was already read during planning.
                    if !made.contains(step.file.as_str()) {
                        let path = self.dir.join(name);
                        recheck_corruption(shared.storage, self.plan, &step.file, &path, *to)?;
                    }
                    self.back_up(shared, number, name, *to, *from)?;
                }
                StepAction::Write { replaces, .. }
                | StepAction::CopyPart { replaces, .. }
                | StepAction::Allocate { replaces, .. } => {
                    if let Some(len) = replaces {
                        self.back_up(shared, number, name, 0, *len)?;
                    }
                    made.insert(step.file.as_str());
                    let temp = self.temp_path(step);
                    self.write(shared, step, &temp)?;
                    if let StepAction::CopyPart { source, start, len, .. } = &step.action {
                        let source = old_names.get(source.as_str()).copied().unwrap_or(source);
                        copy_part(shared, self.plan, source, &self.dir.join(source), &temp, *start, *len)?;
                    }
                }
                StepAction::Rename { to } => {
                    if made.contains(step.file.as_str()) {
                        made.insert(to);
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
                    copy_out(shared, self.log_dir, &source, &to.join(name))?;
                }
                StepAction::RemoveDir | StepAction::SetOwner { .. } | StepAction::MoveDir { .. } => {}
            }
        }
        self.record_backups(shared)
    }

    /// Recreates a partition directory that the plan being undone removed.
    fn recreate_dir(&self, storage: &dyn Storage, owner: NewOwner) -> Result<(), DiskError> {
        if self.plan.verdict != Verdict::TakeBack || if_exists(storage.stat(&self.dir))?.is_some() {
            return Ok(());
        }
        let owner = owner.of_new_dir(self.log_dir)?;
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
    fn write(&mut self, shared: &ApplyShared<'_>, step: &Step, temp: &Path) -> Result<(), ApplyFailure> {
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
        let mut owner = shared.owner.of_file(self.log_dir, path)?;
        let log = self.plan.stamps.iter().find(|stamp| PartitionFile::parse(&stamp.name).is_log());
        if let Some(log) = log.and_then(|log| shared.storage.stat(&path.with_file_name(&log.name)).ok()) {
            owner.mode = log.mode & 0o777;
        }
        Ok(owner)
    }

    /// Runs the steps of the next stage. Before the first step, it checks that the partition is unchanged.
    pub(in crate::engine) fn execute(&mut self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        let storage = shared.storage;
        if self.audit_record.is_empty() {
            self.check(storage).map_err(|error| match error {
                StampError::Disk(error) => error.file_error().into(),
                other => ApplyFailure::Failed(other.to_string()),
            })?;
        }
        for (number, step) in self.stages.last().cloned().unwrap_or_default() {
            if shared.context.is_cancelled() {
                return Err(ApplyFailure::Stopped);
            }
            if writes_late(self.plan) && matches!(step.action, StepAction::Write { .. }) {
                self.write(shared, step, &self.temp_path(step))?;
                storage.sync_file(&self.temp_path(step))?;
            }
            self.step(shared, step)?;
            let (action, before, after) = action_lengths(&step.action);
            let kept = self.backups.remove(&number);
            tracing::debug!(target: "engine", number, action, file = ?step.file, before, after, "Applied a step");
            let (sha256, backup) = kept.map_or_default(|kept| (kept.sha256, kept.path));
            self.audit_record.add(step, sha256, backup);
            shared.emit_step(self.log_dir, self.plan, step);
        }
        self.stages.pop();
        if self.is_done() {
            self.record_final_stamps(shared)?;
        }
        Ok(())
    }

    /// Checks that the partition has not changed since the checks before the apply.
    fn check(&self, storage: &dyn Storage) -> Result<(), StampError> {
        if self.done.is_none() {
            return check_partition(storage, &self.dir, &self.plan.stamps);
        }
        match StepMatcher::resuming(storage, self.log_dir, self.plan).done()? {
            done if done == self.done => Ok(()),
            _ => Err(StampError::Changed(format!("{} changed since it was checked", self.dir.display()))),
        }
    }

    /// Records the partition's final file stamps in the journal, if an undo is possible.
    fn record_final_stamps(&self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        if shared.quarantine.root.is_none() {
            return Ok(());
        }
        Ok(shared.journal.write(&JournalLine::LogLeft {
            dir: self.log_dir.to_owned(),
            partition: self.plan.dir_name.clone(),
            stamps: stamps_of(&list_log(shared.storage, &self.dir)?),
        })?)
    }

    /// Applies one step. Its backup and its temporary file must already exist.
    fn step(&mut self, shared: &ApplyShared<'_>, step: &Step) -> Result<(), ApplyFailure> {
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
                rename_dir(storage, self.plan, from, to)?;
                self.dir = dir_after_step(std::mem::take(&mut self.dir), step);
            }
            StepAction::SetOwner { to, .. } => {
                storage.set_owner(&entry_path(&self.dir, &step.file), &ownership(to))?;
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
                self.write(shared, step, &local_temp)?;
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
    pub(in crate::engine) fn clean_up(&mut self, storage: &dyn Storage) {
        for temp in std::mem::take(&mut self.temp_files) {
            // If this fails, a later plan removes the file.
            let _ = storage.remove(&temp);
        }
    }

    /// Backs up the files that the next stage of a cleanup deletes or replaces.
    pub(super) fn back_up_stage(&mut self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        if !writes_late(self.plan) {
            return Ok(());
        }
        for (number, step) in self.stages.last().cloned().unwrap_or_default() {
            if shared.context.is_cancelled() {
                return Err(ApplyFailure::Stopped);
            }
            let (from, until) = match step.action {
                StepAction::Remove { len } | StepAction::Write { replaces: Some(len), .. } => (0, len),
                StepAction::SetLen { from, to } => (to, from),
                _ => continue,
            };
            self.back_up(shared, number, &step.file, from, until)?;
            // No lock keeps other programs from these files, and the copies take time.
            let path = self.dir.join(&step.file);
            if self.plan.is_outside() && !self.plan.stamps.contains(&stamp(&step.file, &shared.storage.stat(&path)?)) {
                return Err(ApplyFailure::Failed(format!("{} changed since it was checked", path.display())));
            }
        }
        self.record_backups(shared)
    }

    /// Writes the backups of the pending steps to the journal.
    fn record_backups(&self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        let kept: Vec<(usize, SavedFile)> =
            self.backups.iter().filter_map(|(number, kept)| Some((*number, kept.file.clone()?))).collect();
        if !kept.is_empty() {
            shared.journal.write(&JournalLine::Log {
                dir: self.log_dir.to_owned(),
                partition: self.plan.dir_name.clone(),
                kept,
            })?;
        }
        Ok(())
    }

    /// Backs up the byte range that a step removes. Without a quarantine, regenerable bytes are skipped and others only
    /// hashed.
    fn back_up(
        &mut self,
        shared: &ApplyShared<'_>,
        number: usize,
        name: &str,
        from: u64,
        until: u64,
    ) -> Result<(), ApplyFailure> {
        let Some(step) = self.plan.steps.get(number) else {
            return Ok(());
        };
        let quarantine = shared.quarantine;
        // An undo needs no backup: applying the original plan again reverses it.
        let wanted = quarantine.root.is_some() || step.quarantine == Quarantine::Keep;
        let ours = shared.stored.plan.undoes.is_some() || name.ends_with(TEMP_SUFFIX);
        if !wanted || ours {
            return Ok(());
        }
        let path = self.dir.join(name);
        let stat = shared.storage.stat(&path)?;
        let stamp = stamp(name, &stat);
        let cut = RemovedRange {
            path: &path,
            stamp: &stamp,
            from,
            until,
            in_place: matches!(step.action, StepAction::SetLen { .. }),
            quarantine: step.quarantine,
        };
        // A cleanup is meant to free the file's space.
        let backup = match self.plan.verdict {
            Verdict::Delete(_) => quarantine.back_up(cut)?,
            _ => quarantine.back_up_or_keep(cut, self.log_dir)?,
        };
        self.backups.insert(number, backup);
        Ok(())
    }
}

/// Checks whether new files are written just before their step. A cleanup must free space first, as the volume may be
/// full.
pub(in crate::engine) fn writes_late(plan: &PartitionPlan) -> bool {
    matches!(plan.verdict, Verdict::Delete(_))
}

/// Returns the path of the partition directory after `step`.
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
    let is_of_cut = |finding: &Finding| {
        finding.file.as_deref() == Some(name)
            && finding.position.is_some_and(|at| at.0 == position)
            && is_corruption(finding)
    };
    if !plan.findings.iter().any(is_of_cut) {
        return Ok(());
    }
    let read = |source| DiskError::new(DiskAction::Read, path, source).at(position);
    let is_good = storage.open(path).and_then(|log| valid_batch_at(log.as_ref(), position).map_err(read));
    if is_good.map_err(|error| error.file_error())? {
        return Err(FileError::other(format!(
            "{}: the batch at byte {position} was corrupt when the plan was made but is valid \
             now. The disk, cable or memory may be faulty: check the kernel log, then create a \
             new plan",
            path.display(),
        )));
    }
    Ok(())
}

fn is_corruption(finding: &Finding) -> bool {
    matches!(
        finding.code,
        FindingCode::CrcMismatch
            | FindingCode::TornTail
            | FindingCode::ZeroTail
            | FindingCode::LengthTooSmall
            | FindingCode::LengthPastEnd
    )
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
    let mut stored = [0; 4];
    log.fill(&mut stored, position + crc_offset as u64)?;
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
    Ok(at == frame.size && u32::from_be_bytes(stored) == crc)
}

/// One partition's share of another partition's directory.
#[derive(Debug)]
pub(super) struct StagingDir {
    dir: PathBuf,
    inheritance: Inheritance,
    /// Distinguishes this partition's file names from those of the others.
    number: usize,
}

impl StagingDir {
    /// Checks whether a file created here inherits the same attributes as one created in `dir`.
    fn suits(&self, dir: &Path) -> bool {
        Inheritance::of(dir).is_ok_and(|own| own == self.inheritance)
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
        let Some((host, guests)) = group.split_last() else {
            continue;
        };
        let dir = dir.path.join(&host.dir_name);
        let inheritance = Inheritance::of(&dir).ok();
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
