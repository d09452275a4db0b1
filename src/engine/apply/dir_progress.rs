//! Detects how far an interrupted run got with a log dir's clean shutdown marker and checkpoints.

use std::path::Path;

use super::dir_files::written_checkpoints;
use super::stamps::{StampError, changed};
use crate::disk::{FileStat, LogDirListing, Storage};
use crate::engine::read::file_bytes::hash_range;
use crate::format::file_name::CLEAN_SHUTDOWN_MARKER;
use crate::plan::{FileStamp, HandOver, LogDirPlan, Step, StepAction};

/// Checks that each top-level file of a log dir is in its state from either before or after the plan.
pub(in crate::engine) fn check_resumed_dir(
    storage: &dyn Storage,
    dir: &LogDirPlan,
    listing: &LogDirListing,
) -> Result<(), StampError> {
    let written = written_checkpoints(dir);
    let undo: Vec<&Step> =
        dir.undo.iter().flat_map(|undo| undo.checkpoints.iter().chain(&undo.marker).chain(&undo.late)).collect();
    for name in crate::engine::read::dir_facts::STAMPED {
        let now = listing.entry(name);
        let planned = dir.stamps.iter().find(|stamp| stamp.name == name);
        if is_same(planned, now) {
            continue;
        }
        let is_marker = name == CLEAN_SHUTDOWN_MARKER;
        let ours = match now {
            None => dir.removes_marker && is_marker || undo.iter().any(|step| removes(step, name)),
            Some(now) => {
                let mut is_written = false;
                for (_, content) in written.iter().filter(|(of, _)| of == name) {
                    is_written |=
                        content.len == now.len && is_content(storage, &dir.path.join(name), now.len, &content.sha256)?;
                }
                is_written
                    || is_marker && now.len == 0 && (dir.hand_over == HandOver::Clean || dir.empties_marker())
                    || undo.iter().any(|step| restored(step, name, now))
            }
        };
        if !ours {
            let how = match now {
                None => "was deleted",
                Some(_) if planned.is_none() => "was created",
                Some(_) => "was modified",
            };
            return Err(changed(&dir.path, name, how));
        }
    }
    Ok(())
}

/// Checks whether a file still has its planned length and modification time. The inode may differ.
pub(in crate::engine) fn is_same(planned: Option<&FileStamp>, now: Option<&FileStat>) -> bool {
    match (planned, now) {
        (None, None) => true,
        (Some(planned), Some(now)) => planned.len == now.len && planned.mtime_ns == now.mtime_ns,
        _ => false,
    }
}

/// Checks whether the first `len` bytes of a file have this SHA-256.
pub(in crate::engine) fn is_content(
    storage: &dyn Storage,
    path: &Path,
    len: u64,
    sha256: &str,
) -> Result<bool, StampError> {
    let found = hash_range(storage, path, 0, len).map_err(StampError::Disk)?;
    Ok(found == sha256)
}

fn removes(step: &Step, name: &str) -> bool {
    step.file == name && matches!(step.action, StepAction::Remove { .. })
}

fn restored(step: &Step, name: &str, now: &FileStat) -> bool {
    match &step.action {
        StepAction::Restore { kept, .. } if step.file == name => kept.len == now.len && kept.mtime_ns == now.mtime_ns,
        _ => false,
    }
}
