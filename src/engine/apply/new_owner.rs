//! Chooses the owner and mode of the files that an apply writes.

use std::path::Path;

use crate::disk::{DiskAction, DiskError, Ownership, Storage};
use crate::format::file_name::{META_PROPERTIES, PartitionFile};
use crate::plan::PartitionPlan;

/// Like [`new_owner`], but a new file takes its mode from a segment of the same partition.
pub(super) fn new_owner_in_log(
    storage: &dyn Storage,
    log_dir: &Path,
    plan: &PartitionPlan,
    path: &Path,
) -> Result<Ownership, DiskError> {
    if let Ok(owner) = Ownership::of(path) {
        return Ok(owner);
    }
    let mut owner = owner_in(log_dir)?;
    let log = plan.stamps.iter().find(|stamp| PartitionFile::parse(&stamp.name).is_log());
    if let Some(log) = log.and_then(|log| storage.stat(&path.with_file_name(&log.name)).ok()) {
        owner.mode = log.mode & 0o777;
    }
    Ok(owner)
}

/// Returns the owner and mode of the file at `path`. A new file gets those of [`owner_in`].
pub(in crate::engine) fn new_owner(log_dir: &Path, path: &Path) -> Result<Ownership, DiskError> {
    Ownership::of(path).or_else(|_| owner_in(log_dir))
}

/// Returns the owner and mode of the log dir's `meta.properties`, which show how the broker creates files. If that file
/// is missing, or only root has formatted the dir, it returns the dir's owner with mode 0644.
fn owner_in(log_dir: &Path) -> Result<Ownership, DiskError> {
    let dir = Ownership::of(log_dir).map_err(DiskError::of(DiskAction::Stat, log_dir))?;
    Ok(match Ownership::of(&log_dir.join(META_PROPERTIES)) {
        Ok(file) if file.uid == dir.uid || dir.uid == 0 => {
            Ownership { uid: file.uid, mode: file.mode & 0o666 | 0o600, ..dir }
        }
        _ => Ownership { mode: 0o644, ..dir },
    })
}
