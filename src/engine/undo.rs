//! Plans an undo: the steps of an applied plan in reverse, using their backups. The plan's *journal* lists those
//! backups. The *marker* is Kafka's clean shutdown marker, and a *stamp* is a file's name, inode, length and time.
//!
//! Every intermediate state is one that the apply passed through, so Kafka can start from each and reaches the applied
//! plan's result. The order is: remove the marker that the apply wrote, restore the checkpoints, restore the original
//! marker, then reverse the steps. A truncation changed the marker and the recovery points before its steps, so its
//! undo restores them last. While a replica is still shortened, the marker is restored empty, because its broker epoch
//! would claim that no record was lost.
//!
//! [`find_first_undos`] finds the plans whose undo is blocked only by later plans. Undoing a later plan brings back the
//! files that it found. That helps only if those are the files that the earlier plan left. If the broker ran between
//! the two plans, they are not, and no undo is offered.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};

use super::backup::catalog::{QuarantineEntry, describe_missing_backup};
use super::backup::journal::{JournalContents, JournalDir, journal_hashes};
use super::planning::log_target::{TEMP_SUFFIX, is_temp_file, remove_temp_step};
use crate::disk::{FileStat, LogDirListing, RealStorage, Storage};
use crate::engine::apply::metadata_log::{MetadataLogGuard, is_krescue_file};
use crate::engine::apply::repair::{applied_repairs, is_renamed_dir};
use crate::engine::apply::resume::{StampStrictness, StepMatcher, matches_stamp};
use crate::engine::apply::run::is_unlisted_log_dir;
use crate::engine::apply::stamps::{StampError, check_no_new_partitions, stale_file_error};
use crate::engine::backup::quarantine::is_kept_original;
use crate::engine::diagnostics::short_hash;
use crate::engine::read::dir_facts::{STAMPED_FILES, top_level_stamps};
use crate::engine::read::file_bytes::hash_range;
use crate::engine::read::file_metadata::{file_stamp, list_partition_dir, stamps_of};
use crate::engine::store::plan_store::{DraftPlan, StoredPlan};
use crate::engine::{EngineError, PlanStore};
use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, RECOVERY_POINT_CHECKPOINT};
use crate::format::quantity::size_text;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::{
    DirRepair, DirUndo, FileStamp, HandOver, LogDirPlan, PartitionPlan, Quarantine, RecoveryPlan, SavedFile, Step,
    StepAction, StepContent, StopState, Verdict,
};
use crate::terms::{CommandLine, Order as _, Timestamp};

/// Plans the undo of a fully or partly applied plan, without changing anything. `prefix` is the start of that plan's
/// hash.
pub fn plan_undo(state_dir: &Path, prefix: &str, now: Timestamp) -> Result<DraftPlan, EngineError> {
    let stored = PlanStore::new(state_dir).find(prefix)?;
    let journal = JournalContents::read(state_dir, &stored.hash)?;
    let journal = check_undoable(&stored, journal)?;
    let planner =
        UndoPlanner { storage: &RealStorage, state_dir, plan: &stored.plan, hash: &stored.hash, journal: &journal };
    // The apply did not touch a log dir that could not be listed.
    let listed = stored.plan.log_dirs.iter().filter(|dir| !is_unlisted_log_dir(dir));
    let log_dirs = listed.map(|dir| planner.plan_log_dir(dir)).collect::<Result<_, _>>()?;
    let plan = RecoveryPlan {
        hand_over: HandOver::None,
        quarantine: None,
        undoes: Some(stored.hash.clone()),
        now,
        log_dirs,
        ..stored.plan.clone()
    };
    let has_nothing_to_undo = |dir: &LogDirPlan| {
        !dir.removes_marker
            && dir.undo.as_ref().is_none_or(|undo| *undo == DirUndo::default())
            && dir.partitions.iter().all(|log| log.steps.is_empty())
    };
    // Even without steps, an undo must remove the file that keeps Kafka from starting on a half-changed metadata log.
    let is_guarded = MetadataLogGuard::for_plan(&RealStorage, &plan).is_some_and(|log| log.has_guard_file());
    if plan.log_dirs.iter().all(has_nothing_to_undo) && !is_guarded {
        return Err(planner.refused("the log dirs are already in their state from before the plan".to_owned()));
    }
    tracing::trace!(target: "engine", undoes = %stored.hash, "Planned an undo");
    Ok(DraftPlan::of(plan))
}

/// Returns the journal, or an error if the plan or its journal rules out an undo.
fn check_undoable(stored: &StoredPlan, journal: Option<JournalContents>) -> Result<JournalContents, EngineError> {
    let refused = |cause: String| Err(EngineError::CannotUndo { plan: stored.hash.clone(), cause });
    if let Some(undone) = &stored.plan.undoes {
        let undone = short_hash(undone);
        return refused(format!("it is itself the undo of plan {undone}: create that plan again instead"));
    }
    if let Some(evacuation) = stored.plan.evacuation() {
        let source = evacuation.source.path.display();
        return refused(format!(
            "an evacuation does not change {source}: to use it again, move the copies out of the other log dirs"
        ));
    }
    if stored.plan.is_balance() {
        return refused(format!("to undo a balance, move each partition back with {}", CommandLine::move_replica()));
    }
    for dir in &stored.plan.log_dirs {
        if let Some(log) = dir.partitions.iter().find(|log| log.verdict.relocation().is_some()) {
            let command = CommandLine::move_replica().partition(&log.dir_name).to(&dir.path);
            return refused(format!("to undo a move, move the partition back: {command}"));
        }
    }
    let Some(journal) = journal else {
        return refused("it was never applied from this state dir".to_owned());
    };
    match journal.undo_blocker() {
        Some(cause) => refused(cause),
        None => Ok(journal),
    }
}

struct UndoPlanner<'a> {
    storage: &'a dyn Storage,
    state_dir: &'a Path,
    plan: &'a RecoveryPlan,
    hash: &'a str,
    journal: &'a JournalContents,
}

impl UndoPlanner<'_> {
    fn refused(&self, cause: String) -> EngineError {
        EngineError::CannotUndo { plan: self.hash.to_owned(), cause }
    }

    fn changed_since_apply(&self, error: StampError) -> EngineError {
        match error {
            StampError::Disk(error) if error.is_not_found() => self.refused(error.message()),
            StampError::Disk(error) => error.into(),
            StampError::StaleFile { path, change } => {
                self.refused(format!("{} {change} since the plan was applied", path.display()))
            }
            StampError::NoMatchingState(change) => self.refused(format!("{change} since the plan was applied")),
        }
    }

    /// Plans the undo in one log dir: its partitions, checkpoints and marker. It is refused if a file is in neither the
    /// state from before the plan nor one that the apply wrote.
    fn plan_log_dir(&self, dir: &LogDirPlan) -> Result<LogDirPlan, EngineError> {
        let undo_plans = || dir.partitions.iter().map(|log| self.plan_partition(dir, log)).collect::<Result<_, _>>();
        // A plan that deletes only files outside the partitions has no checkpoint or marker to compare.
        if self.plan.is_outside_only() {
            return Ok(LogDirPlan { partitions: undo_plans()?, ..dir.clone() });
        }
        let listing = LogDirListing::read(self.storage, &dir.path)?;
        let planned: BTreeSet<&str> = dir.partitions.iter().map(|log| log.dir_name.as_str()).collect();
        let is_planned = |name: &str| planned.contains(name) || is_renamed_dir(dir, name);
        check_no_new_partitions(&listing, is_planned).map_err(|error| self.changed_since_apply(error))?;
        let journaled = self.journal.dirs.get(&dir.path);
        let partitions = undo_plans()?;
        let mut undo = DirUndo::default();
        for name in STAMPED_FILES.into_iter().filter(|name| *name != CLEAN_SHUTDOWN_MARKER) {
            let step = self.plan_checkpoint(dir, &listing, journaled, name);
            undo.checkpoints.extend(step.map_err(|error| self.changed_since_apply(error))?);
        }
        let marker = listing.entry(CLEAN_SHUTDOWN_MARKER);
        let mut removes_marker = false;
        if !matches_stamp(dir.stamp(CLEAN_SHUTDOWN_MARKER), marker) {
            removes_marker = has_written_marker(dir, marker).map_err(|error| self.changed_since_apply(error))?;
            if let Some(backup) = journaled.and_then(|journaled| journaled.backups.marker.clone()) {
                self.restore_marker(dir, backup, marker, &mut undo)?;
            }
        }
        // `mends` are the repairs of the log dir's top-level entries.
        undo.mends = applied_repairs(self.storage, dir).filter_map(DirRepair::inverse).collect();
        undo.mends.reverse();
        // A truncation `lowered` the recovery points before its steps, so they and the marker come back `late`, after
        // the steps of the partitions.
        if dir.lowered.is_some() {
            undo.late.extend(undo.checkpoints.extract_if(.., |step| step.file == RECOVERY_POINT_CHECKPOINT));
            undo.late.extend(undo.marker.take());
        }
        Ok(LogDirPlan {
            stop: if marker.is_some() { StopState::Clean } else { StopState::Unclean },
            removes_marker,
            partitions,
            stamps: top_level_stamps(&listing),
            undo: Some(undo),
            ..LogDirPlan::empty(dir.path.clone())
        })
    }

    /// Adds the steps that bring back the marker from `backup`. `current` is the marker that is there now.
    fn restore_marker(
        &self,
        dir: &LogDirPlan,
        mut backup: SavedFile,
        current: Option<&FileStat>,
        undo: &mut DirUndo,
    ) -> Result<(), EngineError> {
        let restore = |kept, replaces| {
            self.undo_step(CLEAN_SHUTDOWN_MARKER, StepAction::Restore { kept: Box::new(kept), replaces })
        };
        if backup.len > 0 && self.is_shortened_since(&dir.path)? {
            backup = without_broker_epoch(&backup);
        }
        // The broker epoch comes back only after the steps (`late`), when the replicas have their records again.
        if dir.empties_marker() {
            undo.marker = current.is_none().then(|| restore(without_broker_epoch(&backup), None));
            undo.late.push(restore(backup, Some(0)));
        } else {
            undo.marker = Some(restore(backup, current.map(|stat| stat.len)));
        }
        Ok(())
    }

    /// Checks whether a later plan that is still in effect may have shortened a replica in `log_dir`.
    fn is_shortened_since(&self, log_dir: &Path) -> Result<bool, EngineError> {
        let shortens = |hash: &String| -> Result<bool, EngineError> {
            let journal = JournalContents::read(self.state_dir, hash)?;
            if journal
                .is_none_or(|journal| journal.undone_by.is_some() || journal.latest_run.at < self.journal.latest_run.at)
            {
                return Ok(false);
            }
            let dirs = PlanStore::new(self.state_dir).find(hash)?.plan.log_dirs;
            Ok(dirs.iter().any(|dir| dir.path == log_dir && dir.shortens_replica()))
        };
        let hashes = journal_hashes(self.state_dir)?;
        Ok(hashes.iter().any(|hash| hash != self.hash && shortens(hash).unwrap_or(true)))
    }

    /// Returns the step that restores a checkpoint; `None` if it is unchanged.
    fn plan_checkpoint(
        &self,
        dir: &LogDirPlan,
        listing: &LogDirListing,
        journaled: Option<&JournalDir>,
        name: &str,
    ) -> Result<Option<Step>, StampError> {
        let current = listing.entry(name);
        if matches_stamp(dir.stamp(name), current) {
            return Ok(None);
        }
        let written: Vec<_> = journaled
            .into_iter()
            .flat_map(|journaled| &journaled.backups.checkpoints)
            .filter(|checkpoint| checkpoint.name == name)
            .collect();
        let (Some(current), Some(first_write)) = (current, written.first()) else {
            let how = if current.is_some() { "was modified" } else { "was deleted" };
            return Err(stale_file_error(&dir.path, name, how));
        };
        let path = dir.path.join(name);
        let mut is_from_apply = false;
        for written in &written {
            is_from_apply |=
                current.len == written.len && hash_range(self.storage, &path, 0, current.len)? == written.sha256;
        }
        if !is_from_apply {
            return Err(stale_file_error(&dir.path, name, "was modified"));
        }
        let action = match first_write.kept.clone() {
            Some(kept) => StepAction::Restore { kept: Box::new(kept), replaces: Some(current.len) },
            None => StepAction::Remove { len: current.len },
        };
        Ok(Some(self.undo_step(name, action)))
    }

    /// Plans the undo of one partition: finds out from its files which steps were applied, and reverses those.
    fn plan_partition(&self, dir: &LogDirPlan, log: &PartitionPlan) -> Result<PartitionPlan, EngineError> {
        let path = dir.path.join(&log.dir_name);
        let journaled = self.journal.partition(&dir.path, &log.dir_name);
        let mut steps = Vec::new();
        let mut current_stamps = log.stamps.clone();
        // `reaches_end` is false for a partition that the apply skipped or could not repair, and so has not touched.
        if log.verdict.reaches_end() {
            let backups = journaled.map(|journaled| &journaled.backups);
            let matcher = StepMatcher {
                storage: self.storage,
                dir: path.clone(),
                plan: log,
                // With the backups, the matcher accepts a truncated file that has part of its old bytes again. Only an
                // interrupted undo explains that.
                backups: if self.journal.has_undo_begun { backups } else { None },
                final_stamps: journaled.and_then(|journaled| journaled.final_stamps.as_deref()),
                strictness: StampStrictness::AllowCopy,
            };
            let applied = matcher.find_applied().map_err(|error| self.changed_since_apply(error))?;
            // Steps that needed no sync between them need none in reverse either.
            let mut after_sync = true;
            for (number, step) in log.steps.iter().enumerate().rev() {
                if !applied.contains(number) {
                    after_sync |= step.after_sync;
                    continue;
                }
                let inverse = self.inverse_step(step, backups.and_then(|backups| backups.get(&number)))?;
                steps.extend(inverse.map(|inverse| Step { after_sync, ..inverse }));
                after_sync = step.after_sync;
            }
            let mut listed = list_partition_dir(self.storage, &path)?;
            // In a directory outside the partitions, the plan `owns` only the files that its steps name.
            listed.retain(|entry| log.owns(&entry.name));
            let temps = listed.iter().filter(|entry| is_temp_file(entry));
            steps.splice(0..0, temps.map(|temp| remove_temp_step(&file_stamp(&temp.name, &temp.stat))));
            current_stamps = stamps_of(&listed);
        }
        let verdict = if !steps.is_empty() {
            Verdict::TakeBack
        } else if log.verdict.reaches_end() {
            Verdict::Nothing
        } else {
            Verdict::Skipped { why: "not changed by that plan".to_owned() }
        };
        Ok(PartitionPlan {
            verdict,
            findings: unrestorable_findings(log, &steps),
            steps,
            log_start_offset: None,
            log_end_offset: None,
            stamps: current_stamps,
            ..log.clone()
        })
    }

    /// Returns the inverse of a step; `None` if it needs none, such as the removal of a temporary file.
    fn inverse_step(&self, step: &Step, backup: Option<&SavedFile>) -> Result<Option<Step>, EngineError> {
        let require_backup = || {
            let original = backup.and_then(|file| file.path.as_deref()).filter(|path| is_kept_original(path));
            if let Some(path) = original.filter(|path| self.storage.stat(path).is_err()) {
                let path = path.display();
                return Err(self.refused(format!("{} had bad sectors, and its only backup {path} is gone", step.file)));
            }
            backup.cloned().map(Box::new).ok_or_else(|| self.refused(format!("there is no backup of {}", step.file)))
        };
        let action = match &step.action {
            StepAction::Remove { .. } if step.file.ends_with(TEMP_SUFFIX) => return Ok(None),
            StepAction::Remove { .. } => StepAction::Restore { kept: require_backup()?, replaces: None },
            StepAction::SetLen { from, to } => StepAction::Append { from: *to, to: *from, kept: require_backup()? },
            StepAction::Write { content: StepContent { len, .. }, replaces }
            | StepAction::CopyPart { len, replaces, .. }
            | StepAction::Allocate { len, replaces } => match replaces {
                None => StepAction::Remove { len: *len },
                Some(_) => StepAction::Restore { kept: require_backup()?, replaces: Some(*len) },
            },
            StepAction::Rename { to } => {
                return Ok(Some(self.undo_step(to, StepAction::Rename { to: step.file.clone() })));
            }
            StepAction::SetOwner { from, to } => StepAction::SetOwner { from: to.clone(), to: from.clone() },
            // An undo recreates a removed directory without a step. Undos and moves are never undone.
            StepAction::RemoveDir
            | StepAction::Restore { .. }
            | StepAction::Append { .. }
            | StepAction::CopyOut { .. }
            | StepAction::MoveDir { .. } => return Ok(None),
        };
        Ok(Some(self.undo_step(&step.file, action)))
    }

    fn undo_step(&self, file: &str, action: StepAction) -> Step {
        let reason = format!("restore the state before plan {}", short_hash(self.hash));
        Step::new(file, action, Quarantine::Regenerable, &reason).after_sync()
    }
}

/// Explains a `marker` that differs from the one found at planning. Returns `true` if the apply wrote it, and `false`
/// if the apply removed or emptied it. Fails if the apply did none of these.
fn has_written_marker(dir: &LogDirPlan, marker: Option<&FileStat>) -> Result<bool, StampError> {
    match marker {
        None if dir.removes_marker => Ok(false),
        None => Err(stale_file_error(&dir.path, CLEAN_SHUTDOWN_MARKER, "was deleted")),
        Some(stat) if stat.len == 0 && dir.empties_marker() => Ok(false),
        Some(stat) if stat.len == 0 && dir.hand_over == HandOver::Clean => Ok(true),
        Some(_) => Err(stale_file_error(&dir.path, CLEAN_SHUTDOWN_MARKER, "was created")),
    }
}

/// Reports the segments that had unreadable bytes. A backup with a checksum is a copy with zeros in their place, and
/// one without is the original file.
fn unrestorable_findings(log: &PartitionPlan, steps: &[Step]) -> Vec<Finding> {
    let findings = steps.iter().filter_map(|step| {
        let StepAction::Restore { kept, .. } = &step.action else {
            return None;
        };
        let rewrite = log.verdict.salvage()?.rewrite_of(&step.file)?;
        let bytes: u64 = rewrite.unreadable.iter().map(|range| range.end - range.start).sum();
        let size = size_text(bytes);
        let text = match kept.sha256 {
            Some(_) => format!(
                "The undo cannot restore {size} of this segment. They were unreadable, so the backup has zeros there."
            ),
            None => format!("The undo puts the original file back, of which {size} could not be read."),
        };
        (bytes > 0).then(|| Finding::new(FindingCode::SalvageEffect, Severity::Warning, text).file(&step.file))
    });
    findings.collect()
}

fn without_broker_epoch(marker: &SavedFile) -> SavedFile {
    SavedFile { path: None, len: 0, hole: 0, sha256: None, ..marker.clone() }
}

/// For the hash of each blocked plan, the hash of the plan to undo first. That one can be undone now.
pub(crate) type FirstUndos = BTreeMap<String, String>;

/// Finds, for each backup that cannot be undone yet, the later plan to undo first. `backups` must be all those of
/// `state_dir`.
pub(crate) fn find_first_undos(state_dir: &Path, backups: &[QuarantineEntry]) -> FirstUndos {
    let mut order = FirstUndos::new();
    let (undoable, blocked): (Vec<_>, Vec<_>) = backups.iter().partition(|backup| backup.undo_blocker.is_none());
    if undoable.is_empty() || blocked.is_empty() {
        return order;
    }
    let hashes = journal_hashes(state_dir).unwrap_or_default();
    let mut plans: Vec<_> = hashes.into_iter().filter_map(|hash| PlanInEffect::read(state_dir, hash)).collect();
    plans.order_by_key(|plan| plan.at);
    let is_undoable = |plan: &PlanInEffect| undoable.iter().any(|backup| backup.id == plan.hash);
    // The newest plan comes first, so that `order` already has the entries of a plan's blockers.
    for (index, plan) in plans.iter().enumerate().rev() {
        let later = plans.get(index + 1..).unwrap_or_default();
        if is_undoable(plan) || !plan.has_backup || !plan.is_intact_without(later) {
            continue;
        }
        let blockers = later.iter().filter(|other| plan.folders.keys().any(|folder| other.change_of(folder).is_some()));
        let first_undo = |blocker: &PlanInEffect| {
            if is_undoable(blocker) { Some(blocker.hash.clone()) } else { order.get(&blocker.hash).cloned() }
        };
        let first_undos: Option<Vec<String>> = blockers.map(first_undo).collect();
        if let Some(first) = first_undos.and_then(|mut undos| undos.pop()) {
            order.insert(plan.hash.clone(), first);
        }
    }
    order
}

/// A folder whose files an undo compares with its plan.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum UndoFolder {
    LogDir(PathBuf),
    Partition(PathBuf),
}

impl UndoFolder {
    /// Returns the [`stamps_digest`] of the files as they are now.
    fn digest_now(&self) -> Option<u64> {
        match self {
            Self::LogDir(path) => {
                Some(stamps_digest(&top_level_stamps(&LogDirListing::read(&RealStorage, path).ok()?)))
            }
            Self::Partition(path) => Some(stamps_digest(&stamps_of(&list_partition_dir(&RealStorage, path).ok()?))),
        }
    }
}

/// The [`stamps_digest`] of a folder's files before and after a plan.
struct FolderChange {
    before: u64,
    /// `None` if the job did not finish the folder.
    after: Option<u64>,
}

/// A plan that was applied, fully or partly, and has not been undone.
struct PlanInEffect {
    hash: String,
    at: Timestamp,
    has_backup: bool,
    folders: BTreeMap<UndoFolder, FolderChange>,
}

impl PlanInEffect {
    fn read(state_dir: &Path, hash: String) -> Option<Self> {
        let journal = JournalContents::read(state_dir, &hash).ok()??;
        if journal.undone_by.is_some() || journal.latest_run.undoes.is_some() {
            return None;
        }
        let plan = PlanStore::new(state_dir).find(&hash).ok()?.plan;
        if plan.is_outside_only() {
            return None;
        }
        let mut folders = BTreeMap::new();
        for dir in plan.log_dirs.iter().filter(|dir| !is_unlisted_log_dir(dir)) {
            let before = stamps_digest(&dir.stamps);
            // The journal has no entry for a folder that the job did not change.
            let entry = journal.dirs.get(&dir.path);
            let after = entry.map_or(Some(before), |entry| entry.final_stamps.as_deref().map(stamps_digest));
            folders.insert(UndoFolder::LogDir(dir.path.clone()), FolderChange { before, after });
            for log in dir.partitions.iter().filter(|log| log.verdict.reaches_end() && !log.is_outside()) {
                let before = stamps_digest(&log.stamps);
                let log_entry = journal.partition(&dir.path, &log.dir_name);
                let after = log_entry.map_or(Some(before), |entry| entry.final_stamps.as_deref().map(stamps_digest));
                folders.insert(UndoFolder::Partition(dir.path.join(&log.dir_name)), FolderChange { before, after });
            }
        }
        let has_backup =
            plan.keeps_backup() && journal.undo_blocker().is_none() && describe_missing_backup(&journal).is_none();
        Some(Self { hash, at: journal.latest_run.at, has_backup, folders })
    }

    fn change_of(&self, folder: &UndoFolder) -> Option<&FolderChange> {
        self.folders.get(folder).filter(|change| change.after != Some(change.before))
    }

    /// Checks whether each folder would be as this plan left it, once the `later` plans (oldest first) are undone.
    fn is_intact_without(&self, later: &[Self]) -> bool {
        self.folders.iter().all(|(folder, change)| {
            let Some(after_this_plan) = change.after else { return true };
            match later.iter().find_map(|plan| plan.change_of(folder)) {
                Some(next) => next.before == after_this_plan,
                None => folder.digest_now() == Some(after_this_plan),
            }
        })
    }
}

/// Sums up the names, lengths and modification times of files. An undo restores these, but not the inodes.
fn stamps_digest(stamps: &[FileStamp]) -> u64 {
    let hash_file = |stamp: &FileStamp| {
        let mut hasher = DefaultHasher::new();
        (&stamp.name, stamp.len, stamp.mtime_ns).hash(&mut hasher);
        hasher.finish()
    };
    stamps.iter().filter(|stamp| !is_krescue_file(&stamp.name)).map(hash_file).fold(0, u64::wrapping_add)
}
