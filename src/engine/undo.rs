//! Plans an undo: the steps of an applied plan in reverse, using their backups. The plan's *journal* lists those
//! backups, and the *marker* is Kafka's clean shutdown marker.
//!
//! Every intermediate state is one that the apply passed through, so Kafka can start from each and reaches the applied
//! plan's result. The order is: remove the marker that the apply wrote, restore the checkpoints, restore the original
//! marker, then reverse the steps. A truncation changed the marker and the recovery points before its steps, so its
//! undo restores them last. While a replica is still shortened, the marker is restored empty, because its broker epoch
//! would claim that no record was lost.
//!
//! [`undo_order`] finds the plans whose undo is blocked only by later plans. Undoing a later plan brings back the files
//! that it found. That helps only if those are the files that the earlier plan left. If the broker ran between the two
//! plans, they are not, and no undo is offered.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::path::{Path, PathBuf};

use super::backup::catalog::{PlanBackup, missing_backup};
use super::backup::journal::{JournalContents, journal_hashes};
use super::planning::log_target::{TEMP_SUFFIX, is_temp_file, remove_temp_step};
use crate::disk::{LogDirListing, RealStorage, Storage};
use crate::engine::apply::metadata_log::{MetadataLog, is_own_file};
use crate::engine::apply::repair::{applied_repairs, is_new_name};
use crate::engine::apply::resume::{StampStrictness, StepMatcher, is_same};
use crate::engine::apply::run::is_failed_dir;
use crate::engine::apply::stamps::{StampError, changed, check_names};
use crate::engine::backup::journal::JournalDir;
use crate::engine::backup::quarantine::is_original;
use crate::engine::diagnostics::short_hash;
use crate::engine::read::dir_facts::{STAMPED, stamps};
use crate::engine::read::file_bytes::hash_range;
use crate::engine::read::file_metadata::{list_log, stamp, stamps_of};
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
    let journal = can_undo(&stored, journal)?;
    let undo =
        UndoPlanner { storage: &RealStorage, state_dir, plan: &stored.plan, hash: &stored.hash, journal: &journal };
    // The apply did not touch a log dir that could not be listed.
    let listed = stored.plan.log_dirs.iter().filter(|dir| !is_failed_dir(dir));
    let log_dirs = listed.map(|dir| undo.log_dir(dir)).collect::<Result<_, _>>()?;
    let plan = RecoveryPlan {
        hand_over: HandOver::None,
        quarantine: None,
        undoes: Some(stored.hash.clone()),
        now,
        log_dirs,
        ..stored.plan.clone()
    };
    let is_empty = |dir: &LogDirPlan| {
        !dir.removes_marker
            && dir.undo.as_ref().is_none_or(|undo| *undo == DirUndo::default())
            && dir.partitions.iter().all(|log| log.steps.is_empty())
    };
    let is_guarded = MetadataLog::of(&RealStorage, &plan).is_some_and(|log| log.is_guarded());
    if plan.log_dirs.iter().all(is_empty) && !is_guarded {
        return Err(undo.refused("the log dirs are already in their state from before the plan".to_owned()));
    }
    tracing::trace!(target: "engine", undoes = %stored.hash, "Planned an undo");
    Ok(DraftPlan::of(plan))
}

/// Returns the journal, or an error if the plan or its journal rules out an undo.
fn can_undo(stored: &StoredPlan, journal: Option<JournalContents>) -> Result<JournalContents, EngineError> {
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
            StampError::Stale { path, change } => {
                self.refused(format!("{} {change} since the plan was applied", path.display()))
            }
            StampError::Changed(change) => self.refused(format!("{change} since the plan was applied")),
        }
    }

    /// Plans the undo in one log dir: its partitions, checkpoints and marker. It is refused if a file is in neither the
    /// state from before the plan nor one that the apply wrote.
    fn log_dir(&self, dir: &LogDirPlan) -> Result<LogDirPlan, EngineError> {
        if self.plan.is_outside_only() {
            let partitions = dir.partitions.iter().map(|log| self.log(dir, log)).collect::<Result<_, _>>()?;
            return Ok(LogDirPlan { partitions, ..dir.clone() });
        }
        let listing = LogDirListing::read(self.storage, &dir.path)?;
        let planned: BTreeSet<&str> = dir.partitions.iter().map(|log| log.dir_name.as_str()).collect();
        let known = |name: &str| planned.contains(name) || is_new_name(dir, name);
        check_names(&listing, known).map_err(|error| self.changed_since_apply(error))?;
        let notes = self.journal.dirs.get(&dir.path);
        let partitions = dir.partitions.iter().map(|log| self.log(dir, log)).collect::<Result<_, _>>()?;
        let mut undo = DirUndo::default();
        for name in STAMPED {
            if name != CLEAN_SHUTDOWN_MARKER {
                let step = self.checkpoint(dir, &listing, notes, name);
                undo.checkpoints.extend(step.map_err(|error| self.changed_since_apply(error))?);
            }
        }
        let planned = dir.stamp(CLEAN_SHUTDOWN_MARKER);
        let now = listing.entry(CLEAN_SHUTDOWN_MARKER);
        let mut removes_marker = false;
        if !is_same(planned, now) {
            // The apply may have removed, emptied or written the marker. Only one that it wrote is removed again.
            removes_marker = match now {
                None if dir.removes_marker => false,
                Some(now) if now.len == 0 && dir.empties_marker() => false,
                Some(now) if dir.hand_over == HandOver::Clean && now.len == 0 => true,
                _ => {
                    let how = if now.is_some() { "was created" } else { "was deleted" };
                    return Err(self.changed_since_apply(changed(&dir.path, CLEAN_SHUTDOWN_MARKER, how)));
                }
            };
            if let Some(mut kept) = notes.and_then(|notes| notes.backups.marker.clone()) {
                let restore = |kept, replaces| {
                    self.step(CLEAN_SHUTDOWN_MARKER, StepAction::Restore { kept: Box::new(kept), replaces })
                };
                if kept.len > 0 && self.is_shortened_since(&dir.path)? {
                    kept = emptied(&kept);
                }
                // The broker epoch comes back only after the steps (`late`), when the replicas have their records
                // again.
                if dir.empties_marker() {
                    undo.marker = now.is_none().then(|| restore(emptied(&kept), None));
                    undo.late.push(restore(kept, Some(0)));
                } else {
                    undo.marker = Some(restore(kept, now.map(|now| now.len)));
                }
            }
        }
        undo.mends = applied_repairs(self.storage, dir).filter_map(DirRepair::inverse).collect();
        undo.mends.reverse();
        if dir.lowered.is_some() {
            undo.late.extend(undo.checkpoints.extract_if(.., |step| step.file == RECOVERY_POINT_CHECKPOINT));
            undo.late.extend(undo.marker.take());
        }
        Ok(LogDirPlan {
            stop: match now {
                Some(_) => StopState::Clean,
                None => StopState::Unclean,
            },
            removes_marker,
            partitions,
            stamps: stamps(&listing),
            undo: Some(undo),
            ..LogDirPlan::empty(dir.path.clone())
        })
    }

    /// Checks whether a later plan that is still in effect may have shortened a replica in `log_dir`.
    fn is_shortened_since(&self, log_dir: &Path) -> Result<bool, EngineError> {
        let shortens = |hash: &String| -> Result<bool, EngineError> {
            let journal = JournalContents::read(self.state_dir, hash)?;
            if journal.is_none_or(|journal| journal.undone.is_some() || journal.begin.at < self.journal.begin.at) {
                return Ok(false);
            }
            let dirs = PlanStore::new(self.state_dir).find(hash)?.plan.log_dirs;
            Ok(dirs.iter().any(|dir| dir.path == log_dir && dir.shortens_replica()))
        };
        let hashes = journal_hashes(self.state_dir)?;
        Ok(hashes.iter().any(|hash| hash != self.hash && shortens(hash).unwrap_or(true)))
    }

    /// Returns the step that restores a checkpoint; `None` if it is unchanged.
    fn checkpoint(
        &self,
        dir: &LogDirPlan,
        listing: &LogDirListing,
        notes: Option<&JournalDir>,
        name: &str,
    ) -> Result<Option<Step>, StampError> {
        let now = listing.entry(name);
        if is_same(dir.stamp(name), now) {
            return Ok(None);
        }
        let written: Vec<_> = notes
            .into_iter()
            .flat_map(|notes| &notes.backups.checkpoints)
            .filter(|checkpoint| checkpoint.name == name)
            .collect();
        let (Some(now), Some(first)) = (now, written.first()) else {
            let how = if now.is_some() { "was modified" } else { "was deleted" };
            return Err(changed(&dir.path, name, how));
        };
        let path = dir.path.join(name);
        let mut is_ours = false;
        for written in &written {
            is_ours |= now.len == written.len && hash_range(self.storage, &path, 0, now.len)? == written.sha256;
        }
        if !is_ours {
            return Err(changed(&dir.path, name, "was modified"));
        }
        let action = match first.kept.clone() {
            Some(kept) => StepAction::Restore { kept: Box::new(kept), replaces: Some(now.len) },
            None => StepAction::Remove { len: now.len },
        };
        Ok(Some(self.step(name, action)))
    }

    /// Plans the undo of one partition: finds out from its files which steps were applied, and reverses those.
    fn log(&self, dir: &LogDirPlan, log: &PartitionPlan) -> Result<PartitionPlan, EngineError> {
        let path = dir.path.join(&log.dir_name);
        let notes = self.journal.log(&dir.path, &log.dir_name);
        let mut steps = Vec::new();
        let mut now = log.stamps.clone();
        if log.verdict.reaches_end() {
            let kept = notes.map(|notes| &notes.backups);
            let applied_steps = StepMatcher {
                storage: self.storage,
                dir: path.clone(),
                plan: log,
                // Unless an undo has already started, bytes after the truncation point were written by another process.
                backups: if self.journal.undoing { kept } else { None },
                final_stamps: notes.and_then(|notes| notes.final_stamps.as_deref()),
                identity: StampStrictness::OrCopy,
            };
            let done = applied_steps.done().map_err(|error| self.changed_since_apply(error))?;
            // Steps that needed no sync between them need none in reverse either.
            let mut after_sync = true;
            for (number, step) in log.steps.iter().enumerate().rev() {
                if !done.has(number) {
                    after_sync |= step.after_sync;
                    continue;
                }
                let kept = kept.and_then(|kept| kept.get(&number));
                let backwards = self.inverse(step, kept)?;
                steps.extend(backwards.map(|backwards| Step { after_sync, ..backwards }));
                after_sync = step.after_sync;
            }
            let mut listed = list_log(self.storage, &path)?;
            listed.retain(|entry| log.owns(&entry.name));
            let temps = listed.iter().filter(|entry| is_temp_file(entry));
            steps.splice(0..0, temps.map(|temp| remove_temp_step(&stamp(&temp.name, &temp.stat))));
            now = stamps_of(&listed);
        }
        Ok(PartitionPlan {
            verdict: match &log.verdict {
                _ if !steps.is_empty() => Verdict::TakeBack,
                verdict if verdict.reaches_end() => Verdict::Nothing,
                _ => Verdict::Skipped { why: "not changed by that plan".to_owned() },
            },
            findings: unrestorable(log, &steps),
            steps,
            log_start_offset: None,
            log_end_offset: None,
            stamps: now,
            ..log.clone()
        })
    }

    /// Returns the inverse of a step; `None` if it needs none, such as the removal of a temporary file.
    fn inverse(&self, step: &Step, kept: Option<&SavedFile>) -> Result<Option<Step>, EngineError> {
        let needed = || {
            let original = kept.and_then(|file| file.path.as_deref()).filter(|path| is_original(path));
            if let Some(path) = original.filter(|path| self.storage.stat(path).is_err()) {
                let file = &step.file;
                let path = path.display();
                return Err(self.refused(format!("{file} had bad sectors, and its only backup {path} is gone")));
            }
            let kept = kept.cloned().map(Box::new);
            kept.ok_or_else(|| self.refused(format!("there is no backup of {}", step.file)))
        };
        let action = match &step.action {
            StepAction::Remove { .. } if step.file.ends_with(TEMP_SUFFIX) => return Ok(None),
            StepAction::Remove { .. } => StepAction::Restore { kept: needed()?, replaces: None },
            StepAction::SetLen { from, to } => StepAction::Append { from: *to, to: *from, kept: needed()? },
            StepAction::Write { content: StepContent { len, .. }, replaces }
            | StepAction::CopyPart { len, replaces, .. }
            | StepAction::Allocate { len, replaces } => match replaces {
                None => StepAction::Remove { len: *len },
                Some(_) => StepAction::Restore { kept: needed()?, replaces: Some(*len) },
            },
            StepAction::Rename { to } => return Ok(Some(self.step(to, StepAction::Rename { to: step.file.clone() }))),
            StepAction::SetOwner { from, to } => StepAction::SetOwner { from: to.clone(), to: from.clone() },
            // An undo recreates a removed directory without a step. Undos and moves are never undone.
            StepAction::RemoveDir
            | StepAction::Restore { .. }
            | StepAction::Append { .. }
            | StepAction::CopyOut { .. }
            | StepAction::MoveDir { .. } => return Ok(None),
        };
        Ok(Some(self.step(&step.file, action)))
    }

    fn step(&self, file: &str, action: StepAction) -> Step {
        let reason = format!("restore the state before plan {}", short_hash(self.hash));
        Step::new(file, action, Quarantine::Regenerable, &reason).after_sync()
    }
}

/// Reports the segments whose backup is a copy with zeros in place of the bytes that could not be read.
fn unrestorable(log: &PartitionPlan, steps: &[Step]) -> Vec<Finding> {
    let lacking = steps.iter().filter_map(|step| {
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
    lacking.collect()
}

/// Returns a saved marker without its broker epoch.
fn emptied(marker: &SavedFile) -> SavedFile {
    SavedFile { path: None, len: 0, hole: 0, sha256: None, ..marker.clone() }
}

/// For the hash of each blocked plan, the hash of the plan to undo first. That one can be undone now.
pub(crate) type UndoOrder = BTreeMap<String, String>;

/// Finds, for each backup that cannot be undone yet, the later plan to undo first. `backups` must be all those of
/// `state_dir`.
pub(crate) fn undo_order(state_dir: &Path, backups: &[PlanBackup]) -> UndoOrder {
    let mut order = UndoOrder::new();
    let (ready, blocked): (Vec<_>, Vec<_>) = backups.iter().partition(|backup| backup.why_not.is_none());
    if ready.is_empty() || blocked.is_empty() {
        return order;
    }
    let hashes = journal_hashes(state_dir).unwrap_or_default();
    let mut plans: Vec<_> = hashes.into_iter().filter_map(|hash| PlanInEffect::read(state_dir, hash)).collect();
    plans.order_by_key(|plan| plan.at);
    let is_ready = |plan: &PlanInEffect| ready.iter().any(|backup| backup.plan == plan.hash);
    for (index, plan) in plans.iter().enumerate().rev() {
        let later = plans.get(index + 1..).unwrap_or_default();
        if is_ready(plan) || !plan.has_backup || !plan.is_intact_without(later) {
            continue;
        }
        let blockers = later.iter().filter(|other| plan.folders.keys().any(|folder| other.change_of(folder).is_some()));
        let first_step = |blocker: &PlanInEffect| {
            if is_ready(blocker) { Some(blocker.hash.clone()) } else { order.get(&blocker.hash).cloned() }
        };
        let first_steps: Option<Vec<String>> = blockers.map(first_step).collect();
        if let Some(first) = first_steps.and_then(|mut steps| steps.pop()) {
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
    /// Returns the [`digest`] of the files as they are now.
    fn digest_now(&self) -> Option<u64> {
        match self {
            Self::LogDir(path) => Some(digest(&stamps(&LogDirListing::read(&RealStorage, path).ok()?))),
            Self::Partition(path) => Some(digest(&stamps_of(&list_log(&RealStorage, path).ok()?))),
        }
    }
}

/// The [`digest`] of a folder's files before and after a plan.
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
        if journal.undone.is_some() || journal.begin.undoes.is_some() {
            return None;
        }
        let plan = PlanStore::new(state_dir).find(&hash).ok()?.plan;
        if plan.is_outside_only() {
            return None;
        }
        let mut folders = BTreeMap::new();
        for dir in plan.log_dirs.iter().filter(|dir| !is_failed_dir(dir)) {
            let before = digest(&dir.stamps);
            let notes = journal.dirs.get(&dir.path);
            let after = notes.map_or(Some(before), |notes| notes.final_stamps.as_deref().map(digest));
            folders.insert(UndoFolder::LogDir(dir.path.clone()), FolderChange { before, after });
            for log in dir.partitions.iter().filter(|log| log.verdict.reaches_end() && !log.is_outside()) {
                let before = digest(&log.stamps);
                let notes = journal.log(&dir.path, &log.dir_name);
                let after = notes.map_or(Some(before), |notes| notes.final_stamps.as_deref().map(digest));
                folders.insert(UndoFolder::Partition(dir.path.join(&log.dir_name)), FolderChange { before, after });
            }
        }
        let has_backup = plan.keeps_backup() && journal.undo_blocker().is_none() && missing_backup(&journal).is_none();
        Some(Self { hash, at: journal.begin.at, has_backup, folders })
    }

    fn change_of(&self, folder: &UndoFolder) -> Option<&FolderChange> {
        self.folders.get(folder).filter(|change| change.after != Some(change.before))
    }

    /// Checks whether each folder would be as this plan left it, once the `later` plans are undone. The oldest is first.
    fn is_intact_without(&self, later: &[Self]) -> bool {
        self.folders.iter().all(|(folder, own)| {
            let Some(left) = own.after else {
                return true;
            };
            match later.iter().find_map(|plan| plan.change_of(folder)) {
                Some(next) => next.before == left,
                None => folder.digest_now() == Some(left),
            }
        })
    }
}

/// Sums up the names, lengths and modification times of files. An undo restores these, but not the inodes.
fn digest(stamps: &[FileStamp]) -> u64 {
    let of_file = |stamp: &FileStamp| {
        let mut hasher = DefaultHasher::new();
        (&stamp.name, stamp.len, stamp.mtime_ns).hash(&mut hasher);
        hasher.finish()
    };
    stamps.iter().filter(|stamp| !is_own_file(&stamp.name)).map(of_file).fold(0, u64::wrapping_add)
}
