//! Applies the steps of one partition.
//!
//! [`PartitionApply::prepare`] backs up the data that will be deleted and writes new files under temporary names, which Kafka
//! ignores. Once that is durable, [`PartitionApply::execute`] runs the steps in plan order, stage by stage. Each step is one
//! system call, so a kill leaves a prefix of the steps. The steps of one stage may become durable in any order. The
//! caller syncs between stages, so that a power failure is no worse than a kill.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::log_failure::ApplyFailure;
use super::log_progress::{AppliedSteps, Identity, StepMatcher};
use super::recheck::recheck_corruption;
use super::relocation::{begin_copy, copy_out, rename_dir};
use super::repair::entry_path;
use super::salvage::copy_part;
use super::staging_dir::StagingDir;
use super::stamps::{StampError, check_partition};
use crate::disk::{DiskError, NewOwner, Ownership, Piece, Storage};
use crate::engine::JobEvent;
use crate::engine::audit::job_audit::{PartitionAudit, action_lengths};
use crate::engine::backup::journal::{Journal, JournalLine};
use crate::engine::backup::quarantine::{QuarantineDir, RangeBackup, restore_to_temp, verify_backup, with_suffix};
use crate::engine::job::context::JobContext;
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::file_owner::ownership;
use crate::engine::read::file_stamp::{list_log, stamps_of};
use crate::engine::store::plan_store::StoredPlan;
use crate::engine::store::scans::Trims;
use crate::format::file_name::PartitionFile;
use crate::plan::{PartitionPlan, Step, StepAction, Verdict};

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

/// One partition with steps to apply.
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
        shelf: Option<StagingDir>,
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
            staging: shelf,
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
        self.staging.take_if(|shelf| !shelf.suits(&self.dir));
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
            let name = old_names.get(step.file.as_str()).copied();
            let name = name.unwrap_or(&step.file);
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
                        let path = self.dir.join(source);
                        copy_part(shared, self.plan, source, [&path, &temp], [*start, *len])?;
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
        if self.plan.verdict != Verdict::TakeBack {
            return Ok(());
        }
        match storage.stat(&self.dir) {
            Err(error) if error.is_not_found() => {}
            found => return found.map(drop),
        }
        let owner = owner.of_new_dir(self.log_dir)?;
        storage.create_dir(&self.dir)?;
        storage.set_owner(&self.dir, &owner)?;
        storage.sync_dir(self.log_dir)
    }

    /// Returns the temporary path of the file that a step creates.
    fn temp_path(&self, step: &Step) -> PathBuf {
        let staged = self.staging.as_ref().and_then(|shelf| shelf.staged_path(step));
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
        let storage = shared.storage;
        storage.write_file(temp, &bytes, &owner)?;
        if let StepAction::Allocate { len, .. } = step.action {
            storage.set_len(temp, len)?;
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

    /// Runs the steps of the next stage.
    pub(in crate::engine) fn execute(&mut self, shared: &ApplyShared<'_>) -> Result<(), ApplyFailure> {
        let storage = shared.storage;
        if self.audit_record.is_empty() {
            self.check(storage).map_err(|error| match error {
                StampError::Disk(error) => error.file_error().into(),
                other => ApplyFailure::Failed(other.message()),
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
            shared.context.count_step();
            shared.context.emit(JobEvent::Step {
                log_dir: self.log_dir.to_owned(),
                dir_name: self.plan.dir_name.clone(),
                file: step.file.clone(),
                reason: step.reason.clone(),
            });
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
        let steps = StepMatcher {
            storage,
            dir: self.log_dir.join(&self.plan.dir_name),
            plan: self.plan,
            backups: None,
            final_stamps: None,
            identity: Identity::Same,
        };
        match steps.done()? {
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

    fn step(&mut self, shared: &ApplyShared<'_>, step: &Step) -> Result<(), ApplyFailure> {
        let storage = shared.storage;
        let path = self.dir.join(&step.file);
        match &step.action {
            // This run has reused the name of an earlier run's temporary file.
            StepAction::Remove { .. } if self.temp_files.contains(&path) => {}
            StepAction::Remove { .. } => match storage.remove(&path) {
                // An interrupted run may already have removed its own temporary file.
                Err(error) if error.is_not_found() && step.file.ends_with(TEMP_SUFFIX) => {}
                // After a power failure, any subset of a stage's removals may have persisted.
                Err(error) if error.is_not_found() && self.is_move() => {}
                removed => removed?,
            },
            StepAction::SetLen { to, .. } => shared.trims.set_len(storage, &path, *to)?,
            StepAction::Write { .. }
            | StepAction::CopyPart { .. }
            | StepAction::Allocate { .. }
            | StepAction::Restore { .. } => self.put_in_place(shared, step)?,
            StepAction::Append { from, to, kept } => {
                let piece = Piece { from: 0, len: kept.len, to: *from };
                match &kept.path {
                    Some(source) => storage.copy_into(source, piece, &path)?,
                    None => storage.set_len(&path, *to)?,
                }
                storage.set_mtime(&path, kept.mtime_ns)?;
            }
            StepAction::Rename { to } => storage.rename(&path, &self.dir.join(to))?,
            StepAction::RemoveDir => match storage.remove_dir(&self.dir) {
                Err(error) if error.is_not_found() => {}
                removed => removed?,
            },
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

    fn is_move(&self) -> bool {
        matches!(self.plan.verdict, Verdict::Move(_))
    }

    /// Removes the temporary files after an apply that ended early.
    pub(in crate::engine) fn clean_up(&mut self, storage: &dyn Storage) {
        for temp in std::mem::take(&mut self.temp_files) {
            // If this fails, a later plan removes the file.
            let _ = storage.remove(&temp);
        }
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
