//! Updates a log dir's checkpoints and clean shutdown marker before and after the partition steps.
//!
//! After a recovery, the recovery points and then the marker tell Kafka what it need not scan at startup. An undo
//! reverts these files first. A `LogDirPlan` lists the writes: `lowered` for a truncation, `arrival` and `departure`
//! for the target and the source of a move, `mends` for repairs, and `hand_over` for the end of a recovery.

use std::path::Path;

use super::checks::is_changed;
use super::partition::ApplyShared;
use super::repair::apply_repair;
use crate::disk::{DiskError, LogDirListing, Ownership, Storage, if_exists};
use crate::engine::EngineError;
use crate::engine::backup::journal::{CheckpointBackup, DirBackups, Journal, JournalLine};
use crate::engine::backup::quarantine::{QuarantineDir, RemovedRange, restore_to_temp, verify_backup, with_suffix};
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::dir_facts::stamps;
use crate::engine::read::file_metadata::stamp;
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

/// Backs up the marker and the checkpoints that the apply will delete or replace. The originals do not change.
pub(in crate::engine) fn back_up_dir_files(
    storage: &dyn Storage,
    quarantine: QuarantineDir<'_>,
    journal: &Journal,
    plan: &LogDirPlan,
) -> Result<(), DiskError> {
    if quarantine.root.is_none() {
        return Ok(());
    }
    let keep = |name: &str| -> Result<Option<SavedFile>, DiskError> {
        let path = plan.path.join(name);
        let Some(stat) = if_exists(storage.stat(&path))? else {
            return Ok(None);
        };
        let stamp = stamp(name, &stat);
        let cut = RemovedRange {
            path: &path,
            stamp: &stamp,
            from: 0,
            until: stat.len,
            // The marker is emptied in place, which would also empty a hard link to it.
            in_place: name == CLEAN_SHUTDOWN_MARKER,
            quarantine: Quarantine::Keep,
        };
        Ok(quarantine.back_up_or_keep(cut, &plan.path)?.file)
    };
    let mut kept = DirBackups::default();
    if plan.removes_marker || plan.empties_marker() {
        kept.marker = keep(CLEAN_SHUTDOWN_MARKER)?;
    }
    for (name, content) in written_checkpoints(plan) {
        kept.checkpoints.push(CheckpointBackup { kept: keep(&name)?, name, sha256: content.sha256, len: content.len });
    }
    if kept == DirBackups::default() {
        return Ok(());
    }
    journal.write(&JournalLine::Dir { dir: plan.path.clone(), kept })
}

/// Returns the name and content of every checkpoint write. A truncation may write the recovery points twice.
pub(in crate::engine) fn written_checkpoints(plan: &LogDirPlan) -> Vec<(String, StepContent)> {
    let mut all = checkpoints(plan);
    if let Some(points) = plan.lowered.as_ref().and_then(|lowered| lowered.recovery_points.as_ref()) {
        let lowered = (RECOVERY_POINT_CHECKPOINT.to_owned(), StepContent::new(encode(points)));
        if !all.contains(&lowered) {
            all.push(lowered);
        }
    }
    all.extend(plan.arrival.iter().flat_map(moved_checkpoints));
    all
}

/// Returns the name and content of each checkpoint that a move writes.
fn moved_checkpoints(moved: &MovedCheckpoints) -> impl Iterator<Item = (String, StepContent)> {
    [
        (RECOVERY_POINT_CHECKPOINT, &moved.recovery_points),
        (LOG_START_CHECKPOINT, &moved.log_starts),
        (HIGH_WATERMARK_CHECKPOINT, &moved.high_watermarks),
        (CLEANER_CHECKPOINT, &moved.cleaner_offsets),
    ]
    .into_iter()
    .filter_map(|(name, entries)| Some((name.to_owned(), StepContent::new(encode(entries.as_ref()?)))))
}

/// Returns the name and final content of each checkpoint that the apply writes.
fn checkpoints(plan: &LogDirPlan) -> Vec<(String, StepContent)> {
    let lowered = plan.lowered.as_ref();
    let handed_over = if plan.hand_over == HandOver::None { None } else { plan.recovery_points.as_ref() };
    let points = handed_over.or_else(|| lowered?.recovery_points.as_ref());
    [
        (RECOVERY_POINT_CHECKPOINT, points),
        (HIGH_WATERMARK_CHECKPOINT, lowered.and_then(|lowered| lowered.high_watermarks.as_ref())),
        (CLEANER_CHECKPOINT, lowered.and_then(|lowered| lowered.cleaner_offsets.as_ref())),
        (LOG_START_CHECKPOINT, plan.log_starts.as_ref()),
    ]
    .into_iter()
    .filter_map(|(name, entries)| Some((name.to_owned(), StepContent::new(encode(entries?)))))
    .chain(plan.mends.iter().filter_map(|repair| match repair {
        DirRepair::Write { file, text, .. } => Some((file.clone(), StepContent::new(text.clone().into_bytes()))),
        _ => None,
    }))
    .chain(plan.departure.iter().flat_map(moved_checkpoints))
    .collect()
}

fn encode(entries: &[CheckpointEntry]) -> Vec<u8> {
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

/// Durably takes the broker epoch out of the marker before a replica is shortened. This needs no free space.
pub(in crate::engine) fn empty_marker(storage: &dyn Storage, plan: &LogDirPlan) -> Result<(), DiskError> {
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
pub(in crate::engine) fn finish_log_dir(shared: &ApplyShared<'_>, plan: &LogDirPlan) -> Result<(), EngineError> {
    let storage = shared.storage;
    let journal = shared.journal;
    remove_temp_checkpoints(storage, plan)?;
    if plan.removes_marker
        && plan.undo.is_none()
        && plan.lowered.is_none()
        && plan.arrival.is_none()
        && plan.hand_over != HandOver::Clean
    {
        remove_marker(storage, &plan.path)?;
    }
    for (name, content) in checkpoints(plan) {
        edit_checkpoint(shared, plan, &name, &content.bytes.unwrap_or_default())?;
    }
    for repair in &plan.mends {
        apply_repair(storage, &plan.path, repair)?;
    }
    if plan.hand_over == HandOver::Clean {
        // The marker is empty: every Kafka release then skips the scan, and none reads a broker epoch from it.
        let marker = plan.path.join(CLEAN_SHUTDOWN_MARKER);
        storage.write_file(&marker, b"", &shared.owner.of_file(&plan.path, &marker)?)?;
        storage.sync_file(&marker)?;
        storage.sync_dir(&plan.path)?;
    }
    for step in plan.undo.iter().flat_map(|undo| &undo.late) {
        revert_file(storage, &plan.path, step)?;
    }
    if !is_changed(plan) {
        return Ok(());
    }
    let listing = LogDirListing::read(storage, &plan.path)?;
    Ok(journal.write(&JournalLine::DirLeft { dir: plan.path.clone(), stamps: stamps(&listing) })?)
}

/// Returns the steps of an undo on the top-level files of a log dir.
pub(super) fn undo_steps(plan: &LogDirPlan) -> impl Iterator<Item = &Step> {
    plan.undo.iter().flat_map(|undo| undo.checkpoints.iter().chain(&undo.marker).chain(&undo.late))
}

/// Verifies the backups of the marker and the checkpoints that an undo will restore.
pub(in crate::engine) fn check_dir_undo(storage: &dyn Storage, plan: &LogDirPlan) -> Result<(), EngineError> {
    for step in undo_steps(plan) {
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
pub(in crate::engine) fn revert_dir_files(storage: &dyn Storage, plan: &LogDirPlan) -> Result<(), EngineError> {
    let Some(undo) = &plan.undo else {
        return Ok(());
    };
    let put_back = |step| revert_file(storage, &plan.path, step);
    match &undo.marker {
        Some(marker) if plan.removes_marker => put_back(marker)?,
        None if plan.removes_marker => remove_marker(storage, &plan.path)?,
        _ => {}
    }
    undo.mends.iter().try_for_each(|repair| apply_repair(storage, &plan.path, repair))?;
    undo.checkpoints.iter().try_for_each(put_back)?;
    match &undo.marker {
        Some(marker) if !plan.removes_marker => put_back(marker),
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
pub(in crate::engine) fn begin_log_dir(shared: &ApplyShared<'_>, plan: &LogDirPlan) -> Result<(), DiskError> {
    if plan.lowered.is_none() && plan.arrival.is_none() {
        return Ok(());
    }
    remove_temp_checkpoints(shared.storage, plan)?;
    if plan.removes_marker {
        remove_marker(shared.storage, &plan.path)?;
    }
    if let Some(points) = plan.lowered.as_ref().and_then(|lowered| lowered.recovery_points.as_ref()) {
        edit_checkpoint(shared, plan, RECOVERY_POINT_CHECKPOINT, &encode(points))?;
    }
    for (name, content) in plan.arrival.iter().flat_map(moved_checkpoints) {
        edit_checkpoint(shared, plan, &name, &content.bytes.unwrap_or_default())?;
    }
    Ok(())
}

/// Removes the temporary checkpoint files of a killed run.
fn remove_temp_checkpoints(storage: &dyn Storage, plan: &LogDirPlan) -> Result<(), DiskError> {
    let repaired = plan.mends.iter().map(DirRepair::name);
    for name in [RECOVERY_POINT_CHECKPOINT, HIGH_WATERMARK_CHECKPOINT, CLEANER_CHECKPOINT, LOG_START_CHECKPOINT]
        .into_iter()
        .chain(repaired)
    {
        let temp = with_suffix(&plan.path.join(name), TEMP_SUFFIX);
        match storage.stat(&temp) {
            Err(error) if error.is_not_found() => {}
            _ => storage.remove(&temp)?,
        }
    }
    Ok(())
}

/// Writes a checkpoint of `plan`. A truncation and a move change single entries, so the file keeps almost the
/// modification time that Kafka gave it.
fn edit_checkpoint(shared: &ApplyShared<'_>, plan: &LogDirPlan, name: &str, bytes: &[u8]) -> Result<(), DiskError> {
    let path = plan.path.join(name);
    let is_edit = plan.lowered.is_some() || plan.arrival.is_some() || plan.departure.is_some();
    let before = is_edit.then(|| shared.storage.stat(&path).ok()).flatten();
    let owner = shared.owner.of_file(&plan.path, &path)?;
    replace_file(shared.storage, &plan.path, name, bytes, &owner, before.map(|stat| edited_at(stat.mtime_ns)))
}

/// Durably creates or replaces a file at the top of a log dir.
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
