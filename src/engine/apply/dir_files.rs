//! Updates a log dir's checkpoints and clean shutdown marker before and after the partition steps.
//!
//! After a recovery, the recovery points and then the marker tell Kafka what it need not scan at startup. An undo
//! reverts these files first. A `LogDirPlan` lists the writes:
//!
//! - `lowered`: the checkpoints after a truncation.
//! - `arrival` and `departure`: the checkpoints in the target and in the source of a partition move.
//! - `mends`: repairs of top-level files and directories.
//! - `hand_over`: whether a recovery ends by writing the recovery points, and the marker too (`Clean`).

use std::path::Path;

use super::checks::changes_log_dir;
use super::partition::ApplyShared;
use super::repair::apply_repair;
use crate::disk::{DiskError, LogDirListing, Ownership, Storage, if_exists};
use crate::engine::EngineError;
use crate::engine::backup::journal::{CheckpointBackup, DirBackups, Journal, JournalLine};
use crate::engine::backup::quarantine::{QuarantineDir, RemovedRange, restore_to_temp, verify_backup, with_suffix};
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::dir_facts::top_level_stamps;
use crate::engine::read::file_metadata::file_stamp;
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, CLEANER_CHECKPOINT, HIGH_WATERMARK_CHECKPOINT, LOG_START_CHECKPOINT,
    RECOVERY_POINT_CHECKPOINT,
};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::plan::loss::edited_at;
use crate::plan::{
    CheckpointEntry, DirRepair, HandOver, LogDirPlan, MovedCheckpoints, Quarantine, SavedFile, Step, StepAction,
    StepContent,
};

/// Backs up the marker and checkpoints that the apply changes, unless `quarantine` has no `root` dir for backups.
pub(super) fn back_up_dir_files(
    storage: &dyn Storage,
    quarantine: QuarantineDir<'_>,
    journal: &Journal,
    plan: &LogDirPlan,
) -> Result<(), DiskError> {
    if quarantine.root.is_none() {
        return Ok(());
    }
    let back_up = |name: &str| -> Result<Option<SavedFile>, DiskError> {
        let path = plan.path.join(name);
        let Some(stat) = if_exists(storage.stat(&path))? else {
            return Ok(None);
        };
        let stamp = file_stamp(name, &stat);
        let range = RemovedRange {
            path: &path,
            stamp: &stamp,
            from: 0,
            until: stat.len,
            // The marker is emptied in place, which would also empty a hard link to it.
            is_modified_in_place: name == CLEAN_SHUTDOWN_MARKER,
            quarantine: Quarantine::Keep,
        };
        Ok(quarantine.back_up_or_keep_original(range, &plan.path)?.saved_file)
    };
    let mut backups = DirBackups::default();
    if plan.removes_marker || plan.empties_marker() {
        backups.marker = back_up(CLEAN_SHUTDOWN_MARKER)?;
    }
    for (name, content) in written_checkpoints(plan) {
        let kept = back_up(&name)?;
        backups.checkpoints.push(CheckpointBackup { name, kept, sha256: content.sha256, len: content.len });
    }
    if backups == DirBackups::default() {
        return Ok(());
    }
    journal.write(&JournalLine::Dir { dir: plan.path.clone(), kept: backups })
}

/// Returns the name and content of every checkpoint write. A truncation may write the recovery points twice.
pub(super) fn written_checkpoints(plan: &LogDirPlan) -> Vec<(String, StepContent)> {
    let mut all = final_checkpoints(plan);
    if let Some(points) = lowered_recovery_points(plan) {
        let lowered = (RECOVERY_POINT_CHECKPOINT.to_owned(), StepContent::new(encode_checkpoint(points)));
        if !all.contains(&lowered) {
            all.push(lowered);
        }
    }
    all.extend(plan.arrival.iter().flat_map(checkpoints_of_move));
    all
}

fn checkpoints_of_move(moved: &MovedCheckpoints) -> impl Iterator<Item = (String, StepContent)> {
    [
        (RECOVERY_POINT_CHECKPOINT, &moved.recovery_points),
        (LOG_START_CHECKPOINT, &moved.log_starts),
        (HIGH_WATERMARK_CHECKPOINT, &moved.high_watermarks),
        (CLEANER_CHECKPOINT, &moved.cleaner_offsets),
    ]
    .into_iter()
    .filter_map(|(name, entries)| Some((name.to_owned(), StepContent::new(encode_checkpoint(entries.as_ref()?)))))
}

/// Returns the name and final content of each checkpoint that the apply writes.
fn final_checkpoints(plan: &LogDirPlan) -> Vec<(String, StepContent)> {
    let lowered = plan.lowered.as_ref();
    let handed_over = if plan.hand_over == HandOver::None { None } else { plan.recovery_points.as_ref() };
    let offset_checkpoints = [
        (RECOVERY_POINT_CHECKPOINT, handed_over.or_else(|| lowered_recovery_points(plan))),
        (HIGH_WATERMARK_CHECKPOINT, lowered.and_then(|lowered| lowered.high_watermarks.as_ref())),
        (CLEANER_CHECKPOINT, lowered.and_then(|lowered| lowered.cleaner_offsets.as_ref())),
        (LOG_START_CHECKPOINT, plan.log_starts.as_ref()),
    ];
    let encoded = offset_checkpoints
        .into_iter()
        .filter_map(|(name, entries)| Some((name.to_owned(), StepContent::new(encode_checkpoint(entries?)))));
    let repaired = plan.mends.iter().filter_map(|repair| match repair {
        DirRepair::Write { file, text, .. } => Some((file.clone(), StepContent::new(text.clone().into_bytes()))),
        _ => None,
    });
    encoded.chain(repaired).chain(plan.departure.iter().flat_map(checkpoints_of_move)).collect()
}

fn lowered_recovery_points(plan: &LogDirPlan) -> Option<&Vec<CheckpointEntry>> {
    plan.lowered.as_ref()?.recovery_points.as_ref()
}

fn encode_checkpoint(entries: &[CheckpointEntry]) -> Vec<u8> {
    let entries = entries.iter().map(|entry| (entry.topic_partition.clone(), entry.offset)).collect();
    OffsetCheckpoint::new(entries).encode()
}

/// Durably removes the clean shutdown marker.
///
/// In a recovery, the steps must be durable first. They assume a startup that finds the marker, and a startup without
/// it may truncate more.
fn remove_marker(storage: &dyn Storage, log_dir: &Path) -> Result<(), DiskError> {
    tracing::debug!(target: "engine", ?log_dir, "Removing the clean shutdown marker");
    // An interrupted run may already have removed it.
    if_exists(storage.remove(&log_dir.join(CLEAN_SHUTDOWN_MARKER)))?;
    storage.sync_dir(log_dir)
}

/// Durably empties the marker before a replica is shortened. With the broker epoch from the marker, the replica would
/// stay an eligible leader, which the controller elects without comparing logs. Emptying needs no free space.
pub(super) fn clear_marker_epoch(storage: &dyn Storage, plan: &LogDirPlan) -> Result<(), DiskError> {
    if !plan.empties_marker() {
        return Ok(());
    }
    let marker = plan.path.join(CLEAN_SHUTDOWN_MARKER);
    match storage.set_len(&marker, 0) {
        // An interrupted run may already have removed it.
        Err(error) if error.is_not_found() => Ok(()),
        emptied => emptied.and_then(|()| storage.sync_file(&marker)),
    }
}

/// Writes a log dir's final checkpoints, repairs and marker. All partition steps must already be durable.
pub(super) fn write_final_dir_files(shared: &ApplyShared<'_>, plan: &LogDirPlan) -> Result<(), EngineError> {
    let storage = shared.storage;
    remove_temp_checkpoints(storage, plan)?;
    // An undo, a truncation and the target of a move remove the marker before their steps. `Clean` overwrites it below.
    let is_removed_earlier = plan.undo.is_some() || plan.lowered.is_some() || plan.arrival.is_some();
    if plan.removes_marker && !is_removed_earlier && plan.hand_over != HandOver::Clean {
        remove_marker(storage, &plan.path)?;
    }
    for (name, content) in final_checkpoints(plan) {
        write_checkpoint(shared, plan, &name, &content.bytes.unwrap_or_default())?;
    }
    for repair in &plan.mends {
        apply_repair(storage, &plan.path, repair)?;
    }
    if plan.hand_over == HandOver::Clean {
        // The marker is empty: every Kafka release then skips the scan, and none reads a broker epoch from it.
        let marker = plan.path.join(CLEAN_SHUTDOWN_MARKER);
        storage.write_file(&marker, b"", &shared.owner.for_file(&plan.path, &marker)?)?;
        storage.sync_file(&marker)?;
        storage.sync_dir(&plan.path)?;
    }
    // The `late` steps of an undo restore the files that must wait until the partitions have their records again.
    for step in plan.undo.iter().flat_map(|undo| &undo.late) {
        revert_file(storage, &plan.path, step)?;
    }
    if !changes_log_dir(plan) {
        return Ok(());
    }
    // The journal records the state in which the apply leaves these files, so that an undo can detect later changes.
    let listing = LogDirListing::read(storage, &plan.path)?;
    Ok(shared.journal.write(&JournalLine::DirLeft { dir: plan.path.clone(), stamps: top_level_stamps(&listing) })?)
}

pub(super) fn top_level_undo_steps(plan: &LogDirPlan) -> impl Iterator<Item = &Step> {
    plan.undo.iter().flat_map(|undo| undo.checkpoints.iter().chain(&undo.marker).chain(&undo.late))
}

/// Verifies the backups of the marker and the checkpoints that an undo will restore.
pub(super) fn verify_dir_backups(storage: &dyn Storage, plan: &LogDirPlan) -> Result<(), EngineError> {
    for step in top_level_undo_steps(plan) {
        if let StepAction::Restore { kept, .. } = &step.action {
            verify_backup(storage, kept)?;
        }
    }
    Ok(())
}

/// Durably reverts a log dir's top-level files before the partition steps of an undo.
///
/// The order is: remove the marker that the apply wrote, restore the checkpoints, restore the original marker. The
/// original marker comes back before the steps because they assume a startup that finds it.
pub(super) fn revert_dir_files(storage: &dyn Storage, plan: &LogDirPlan) -> Result<(), EngineError> {
    let Some(undo) = &plan.undo else { return Ok(()) };
    let revert = |step| revert_file(storage, &plan.path, step);
    // In an undo, `removes_marker` means that the apply wrote a marker. Restoring the original overwrites that one.
    if plan.removes_marker {
        match &undo.marker {
            Some(marker) => revert(marker)?,
            None => remove_marker(storage, &plan.path)?,
        }
    }
    undo.mends.iter().try_for_each(|repair| apply_repair(storage, &plan.path, repair))?;
    undo.checkpoints.iter().try_for_each(revert)?;
    match &undo.marker {
        Some(marker) if !plan.removes_marker => revert(marker),
        _ => Ok(()),
    }
}

/// Durably applies one undo step to a top-level file of a log dir. It is safe to repeat.
fn revert_file(storage: &dyn Storage, log_dir: &Path, step: &Step) -> Result<(), EngineError> {
    let path = log_dir.join(&step.file);
    tracing::debug!(target: "engine", ?path, "Reverting a file in the log dir");
    match &step.action {
        StepAction::Restore { kept, .. } => {
            let temp = with_suffix(&path, TEMP_SUFFIX);
            restore_to_temp(storage, kept, &temp)?;
            storage.sync_file(&temp)?;
            storage.rename(&temp, &path)?;
            // If both names are hard links to one file, the rename does nothing.
            if storage.stat(&temp).is_ok() {
                storage.remove(&temp)?;
            }
        }
        StepAction::Remove { .. } => _ = if_exists(storage.remove(&path))?,
        _ => {}
    }
    Ok(storage.sync_dir(log_dir)?)
}

/// Durably removes the marker, if needed, and writes the checkpoints that must precede the first step.
///
/// A truncation lowers the recovery points, so that a startup after any prefix of the steps scans the truncated
/// segment. The target of a move gets its entries, so that a startup that finds the partition there also finds those.
pub(super) fn write_early_dir_files(shared: &ApplyShared<'_>, plan: &LogDirPlan) -> Result<(), DiskError> {
    if plan.lowered.is_none() && plan.arrival.is_none() {
        return Ok(());
    }
    remove_temp_checkpoints(shared.storage, plan)?;
    if plan.removes_marker {
        remove_marker(shared.storage, &plan.path)?;
    }
    if let Some(points) = lowered_recovery_points(plan) {
        write_checkpoint(shared, plan, RECOVERY_POINT_CHECKPOINT, &encode_checkpoint(points))?;
    }
    for (name, content) in plan.arrival.iter().flat_map(checkpoints_of_move) {
        write_checkpoint(shared, plan, &name, &content.bytes.unwrap_or_default())?;
    }
    Ok(())
}

/// Removes the temporary checkpoint files of a killed run.
fn remove_temp_checkpoints(storage: &dyn Storage, plan: &LogDirPlan) -> Result<(), DiskError> {
    let repaired = plan.mends.iter().map(DirRepair::name);
    let names = [RECOVERY_POINT_CHECKPOINT, HIGH_WATERMARK_CHECKPOINT, CLEANER_CHECKPOINT, LOG_START_CHECKPOINT];
    for name in names.into_iter().chain(repaired) {
        let temp = with_suffix(&plan.path.join(name), TEMP_SUFFIX);
        match storage.stat(&temp) {
            Err(error) if error.is_not_found() => {}
            _ => storage.remove(&temp)?,
        }
    }
    Ok(())
}

/// Writes a checkpoint of `plan`. Its modification time shows when the broker last ran, so a truncation or a move only
/// adds 1 ns to that time (`edited_at`). That is enough for a stored plan to notice the edit.
fn write_checkpoint(shared: &ApplyShared<'_>, plan: &LogDirPlan, name: &str, bytes: &[u8]) -> Result<(), DiskError> {
    let path = plan.path.join(name);
    let is_edit = plan.lowered.is_some() || plan.arrival.is_some() || plan.departure.is_some();
    let old_file = if is_edit { shared.storage.stat(&path).ok() } else { None };
    let owner = shared.owner.for_file(&plan.path, &path)?;
    replace_file(shared.storage, &plan.path, name, bytes, &owner, old_file.map(|stat| edited_at(stat.mtime_ns)))
}

/// Durably creates or replaces a file at the top of a log dir. Without `mtime_ns`, it gets the current time.
pub(super) fn replace_file(
    storage: &dyn Storage,
    log_dir: &Path,
    name: &str,
    bytes: &[u8],
    owner: &Ownership,
    mtime_ns: Option<i64>,
) -> Result<(), DiskError> {
    let path = log_dir.join(name);
    let temp = with_suffix(&path, TEMP_SUFFIX);
    storage.write_file(&temp, bytes, owner)?;
    if let Some(mtime_ns) = mtime_ns {
        let now = storage.stat(&temp)?.mtime_ns;
        storage.set_mtime(&temp, mtime_ns)?;
        // A file system with coarse timestamps rounds the small change away, which would hide the edit. Use the current
        // time there.
        if storage.stat(&temp)?.mtime_ns != mtime_ns {
            storage.set_mtime(&temp, now)?;
        }
    }
    storage.sync_file(&temp)?;
    storage.rename(&temp, &path)?;
    tracing::debug!(target: "engine", ?path, len = bytes.len(), "Wrote a file in the log dir");
    storage.sync_dir(log_dir)
}
