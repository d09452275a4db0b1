//! Applies the move of a partition to another log dir: copies its files, and detects how far an interrupted run got.
//!
//! A copy gets the source's modification time only after it is durable and has been compared with the source. That time
//! therefore marks a temporary file as complete, and a rerun copies only the others.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::Ordering;

use super::partition::ApplyShared;
use super::stamps::{StampError, check_partition_stamps, stale_file_error};
use super::{ApplyFailure, stop_if_requested};
use crate::disk::{CopyRange, DiskAction, DiskEntryKind, DiskError, FileStat, Ownership, Storage, if_exists};
use crate::engine::backup::quarantine::with_suffix;
use crate::engine::planning::log_target::TEMP_SUFFIX;
use crate::engine::read::file_bytes::have_same_bytes;
use crate::format::file_name::PartitionFile;
use crate::plan::{LogDirPlan, PartitionPlan, RecoveryPlan, Step, StepAction, Verdict};

/// Bytes copied between two checks for a stop request.
const COPY_CHUNK_BYTES: u64 = 8 << 20;

/// Creates the target directory and removes files of an earlier run that `steps` do not copy.
pub(super) fn prepare_copy_dir(
    storage: &dyn Storage,
    source: &Path,
    copy: &Path,
    steps: &[Step],
) -> Result<(), DiskError> {
    let owner = Ownership::of_dir(source)?;
    if if_exists(storage.stat(copy))?.is_none() {
        storage.create_dir(copy)?;
    }
    storage.set_owner(copy, &owner)?;
    let copied = steps.iter().filter(|step| matches!(step.action, StepAction::CopyOut { .. }));
    let names: BTreeSet<&str> = copied.map(|step| step.file.as_str()).collect();
    for entry in storage.list(copy)? {
        let name = entry.name.strip_suffix(TEMP_SUFFIX).unwrap_or(&entry.name);
        if entry.stat.kind == DiskEntryKind::File && !names.contains(name) {
            storage.remove(&copy.join(&entry.name))?;
        }
    }
    Ok(())
}

/// Durably copies one file to a temporary name and verifies it. A complete earlier copy is reused.
pub(super) fn copy_to_temp(
    shared: &ApplyShared<'_>,
    log_dir: &Path,
    source: &Path,
    target: &Path,
) -> Result<(), ApplyFailure> {
    let storage = shared.storage;
    let temp = with_suffix(target, TEMP_SUFFIX);
    let stat = storage.stat(source)?;
    let add_progress = |bytes: u64| {
        let dirs = &shared.stored.plan.log_dirs;
        let index = dirs.iter().position(|dir| dir.path == log_dir);
        if let Some(counters) = index.and_then(|index| shared.context.dir_counters(index)) {
            counters.bytes_done.fetch_add(bytes, Ordering::Relaxed);
        }
    };
    if is_complete_copy(storage, target, &stat)? || is_complete_copy(storage, &temp, &stat)? {
        add_progress(stat.len);
        return Ok(());
    }
    let copied = copy_and_compare(shared, source, &stat, &temp, &add_progress);
    if matches!(copied, Err(ApplyFailure::Failed(_) | ApplyFailure::DiskFailed(_))) {
        // An incomplete copy is useless; a rerun starts it again.
        let _ = storage.remove(&temp);
    }
    copied
}

/// Copies the data of `source` to `temp`, keeps its holes, and compares both files. Holes count as progress too.
fn copy_and_compare(
    shared: &ApplyShared<'_>,
    source: &Path,
    stat: &FileStat,
    temp: &Path,
    add_progress: &dyn Fn(u64),
) -> Result<(), ApplyFailure> {
    let storage = shared.storage;
    let owner = Ownership::of(source).map_err(DiskError::of(DiskAction::Stat, source))?.for_copy();
    let writable = owner.made_writable();
    storage.write_file(temp, b"", writable.as_ref().unwrap_or(&owner))?;
    storage.set_len(temp, stat.len)?;
    let file = storage.open(source)?;
    let read_error = |error| DiskError::new(DiskAction::Read, source, error);
    let mut counted_until = 0;
    while let Some(from) = file.next_data(counted_until).map_err(read_error)? {
        let end = file.data_end(from).map_err(read_error)?.min(stat.len);
        if from >= end {
            break;
        }
        let mut at = from;
        while at < end {
            stop_if_requested(shared.context)?;
            let len = (end - at).min(COPY_CHUNK_BYTES);
            storage.copy_into(source, CopyRange { from: at, len, to: at }, temp)?;
            at += len;
            add_progress(at - counted_until);
            counted_until = at;
        }
    }
    add_progress(stat.len.saturating_sub(counted_until));
    if writable.is_some() {
        storage.set_owner(temp, &owner)?;
    }
    storage.sync_file(temp)?;
    // Compare with the disk, not with the page cache.
    storage.open(temp)?.drop_cached(0, stat.len);
    if !have_same_bytes(storage, source, 0, temp, 0, stat.len)? {
        return Err(ApplyFailure::Failed(format!(
            "{} differs from its source {} after copying: the disk, cable or memory may be faulty; \
             check the kernel log",
            temp.display(),
            source.display()
        )));
    }
    storage.set_mtime(temp, stat.mtime_ns)?;
    tracing::debug!(target: "engine", ?source, len = stat.len, "Copied and verified a file");
    Ok(())
}

/// Renames a directory of a move.
///
/// The source gets a longer name, which can need a block that its full volume does not have. Its copy is in place by
/// then, so its files make room: the segments last, because a new plan recognizes the copy by them.
pub(super) fn rename_moved_dir(
    storage: &dyn Storage,
    plan: &PartitionPlan,
    from: &Path,
    to: &Path,
) -> Result<(), DiskError> {
    // `aside` is the temporary directory name, which the copy has first and the source last.
    let is_source = plan.verdict.relocation().is_some_and(|relocation| {
        to.file_name().is_some_and(|name| name == relocation.aside.as_str()) && !to.starts_with(&relocation.to)
    });
    for removes_segments in [false, true] {
        match storage.rename(from, to) {
            Err(error) if is_source && error.is_out_of_space() => {}
            renamed => return renamed,
        }
        for file in storage.list(from)? {
            if removes_segments || !PartitionFile::parse(&file.name).is_log() {
                storage.remove(&from.join(&file.name))?;
            }
        }
        storage.sync_volume(from)?;
    }
    storage.rename(from, to)
}

/// Checks whether `path` has the length and modification time of its source.
fn is_complete_copy(storage: &dyn Storage, path: &Path, source: &FileStat) -> Result<bool, DiskError> {
    Ok(if_exists(storage.stat(path))?.is_some_and(|found| found.len == source.len && found.mtime_ns == source.mtime_ns))
}

/// Returns how many steps of a move are applied. A move copies the files, gives the copy its final name, renames the
/// source, and deletes the source's files. The directory names show which of these phases was reached, and the files
/// show how far it got.
pub(super) fn count_applied_move_steps(
    storage: &dyn Storage,
    dir: &Path,
    plan: &PartitionPlan,
) -> Result<usize, StampError> {
    let stat_if_exists = |path: &Path| if_exists(storage.stat(path));
    let deleted_error = || Err(stale_file_error(dir, ".", "was deleted"));
    let renames_source = |step: &Step| matches!(&step.action, StepAction::MoveDir { from, .. } if from == dir);
    let Some(source_rename) = plan.steps.iter().position(renames_source) else { return deleted_error() };
    if stat_if_exists(dir)?.is_some() {
        check_partition_stamps(storage, dir, &plan.stamps)?;
        // A move within one volume begins with the rename.
        let Some(target_rename) = source_rename.checked_sub(1) else { return Ok(0) };
        if let Some(StepAction::MoveDir { to, .. }) = plan.steps.get(target_rename).map(|step| &step.action)
            && stat_if_exists(to)?.is_some()
        {
            return Ok(source_rename);
        }
        return Ok(count_copied(storage, dir, &plan.steps)?);
    }
    let Verdict::Move(relocation) = &plan.verdict else { return deleted_error() };
    if stat_if_exists(&relocation.to.join(&plan.dir_name))?.is_none() {
        return deleted_error();
    }
    let Some(StepAction::MoveDir { to: renamed, .. }) = plan.steps.get(source_rename).map(|step| &step.action) else {
        return deleted_error();
    };
    let later_steps = plan.steps.get(source_rename + 1..).unwrap_or_default();
    if later_steps.is_empty() || stat_if_exists(renamed)?.is_none() {
        return Ok(plan.steps.len());
    }
    let mut done = source_rename + 1;
    for step in later_steps {
        let is_removed =
            matches!(step.action, StepAction::Remove { .. }) && stat_if_exists(&renamed.join(&step.file))?.is_none();
        if !is_removed {
            break;
        }
        done += 1;
    }
    Ok(done)
}

/// Counts the leading `steps` whose file in `dir` has a complete copy under its final name.
fn count_copied(storage: &dyn Storage, dir: &Path, steps: &[Step]) -> Result<usize, DiskError> {
    let mut count = 0;
    for step in steps {
        let StepAction::CopyOut { to, .. } = &step.action else { break };
        let source = storage.stat(&dir.join(&step.file))?;
        if !is_complete_copy(storage, &to.join(&step.file), &source)? {
            break;
        }
        count += 1;
    }
    Ok(count)
}

/// Checks whether a move in the plan creates or removes the directory `name` in this log dir.
pub(super) fn is_dir_of_move(plan: &RecoveryPlan, dir: &LogDirPlan, name: &str) -> bool {
    let is_moved = |from: &LogDirPlan, log: &PartitionPlan| {
        log.verdict.relocation().is_some_and(|relocation| {
            let is_source_or_target = dir.path == from.path || dir.path == relocation.to;
            is_source_or_target && (name == relocation.aside || name == log.dir_name)
        })
    };
    plan.log_dirs.iter().any(|from| from.partitions.iter().any(|log| is_moved(from, log)))
}

pub(super) fn copied_bytes(log: &PartitionPlan) -> u64 {
    log.verdict.relocation().map_or(0, |relocation| relocation.copied_bytes)
}
