//! Checks, applies and detects repairs of a log dir's top-level entries: owners, and directories to create, remove or
//! rename.
//!
//! A plan lists these repairs as `DirRepair` values in the `mends` field of each log dir.

use std::path::{Path, PathBuf};

use super::checks::check_set_owner;
use super::resume::has_owner;
use crate::disk::{BrokerUser, DiskError, Storage, if_exists};
use crate::engine::EngineError;
use crate::engine::read::file_metadata::decode_owner;
use crate::plan::{DirRepair, LogDirPlan, PlanKind, RecoveryPlan, StepAction};

/// Joins `name` to `dir`. For `.` it returns `dir` without a trailing component, so that a symbolic link is still
/// detected.
pub(super) fn entry_path(dir: &Path, name: &str) -> PathBuf {
    if name == "." { dir.to_owned() } else { dir.join(name) }
}

/// Returns the user to whom a plan gives the files that have a wrong owner.
pub(super) fn corrected_owner(plan: &RecoveryPlan) -> Option<BrokerUser> {
    if plan.act != PlanKind::Mend || plan.undoes.is_some() {
        return None;
    }
    let from_repairs = plan.log_dirs.iter().flat_map(|dir| &dir.mends).filter_map(|repair| match repair {
        DirRepair::SetOwner { to, .. } => Some(to),
        _ => None,
    });
    let from_steps = plan.partitions().flat_map(|log| &log.steps).filter_map(|step| match &step.action {
        StepAction::SetOwner { to, .. } => Some(&**to),
        _ => None,
    });
    from_repairs.chain(from_steps).next().map(|owner| BrokerUser { uid: owner.uid, gid: Some(owner.gid) })
}

/// Durably applies one repair. It is safe to repeat.
pub(super) fn apply_repair(storage: &dyn Storage, log_dir: &Path, repair: &DirRepair) -> Result<(), EngineError> {
    let path = entry_path(log_dir, repair.name());
    match repair {
        // Files are written together with the checkpoints, where their old content is backed up.
        DirRepair::Write { .. } => return Ok(()),
        DirRepair::SetOwner { to, .. } => {
            storage.set_owner(&path, &decode_owner(to))?;
            storage.sync_file(&path)?;
        }
        DirRepair::RemoveDir { .. } => _ = if_exists(storage.remove_dir(&path))?,
        DirRepair::CreateDir { owner, .. } => {
            storage.create_dir(&path)?;
            storage.set_owner(&path, &decode_owner(owner))?;
        }
        // An interrupted run renamed it, and may have given the old name to another directory.
        DirRepair::RenameDir { to, .. } if storage.stat(&log_dir.join(to)).is_ok() => {}
        DirRepair::RenameDir { to, .. } => _ = if_exists(storage.rename(&path, &log_dir.join(to)))?,
    }
    tracing::debug!(target: "engine", ?path, "Repaired an entry of the log dir");
    Ok(storage.sync_dir(log_dir)?)
}

/// Returns the repairs that are already applied, except for file writes.
pub(in crate::engine) fn applied_repairs<'a>(
    storage: &'a dyn Storage,
    dir: &'a LogDirPlan,
) -> impl Iterator<Item = &'a DirRepair> {
    dir.mends.iter().filter(|repair| is_applied(storage, dir, repair).unwrap_or(false))
}

fn is_applied(storage: &dyn Storage, dir: &LogDirPlan, repair: &DirRepair) -> Result<bool, DiskError> {
    let stat_if_exists = |name: &str| if_exists(storage.stat(&entry_path(&dir.path, name)));
    let stat = stat_if_exists(repair.name())?;
    Ok(match repair {
        DirRepair::Write { .. } => false,
        DirRepair::SetOwner { to, .. } => stat.is_some_and(|stat| has_owner(&stat, to)),
        DirRepair::RemoveDir { .. } => stat.is_none(),
        DirRepair::CreateDir { .. } => stat.is_some(),
        DirRepair::RenameDir { name, to, .. } => {
            let is_name_reused = renames(dir).any(|(_, new_name)| new_name == name);
            stat_if_exists(to)?.is_some() && (stat.is_none() || is_name_reused)
        }
    })
}

pub(super) fn all_repairs(dir: &LogDirPlan) -> impl Iterator<Item = &DirRepair> {
    dir.mends.iter().chain(dir.undo.iter().flat_map(|undo| &undo.mends))
}

/// Returns the old and the new name of each directory that the plan renames.
fn renames(dir: &LogDirPlan) -> impl Iterator<Item = (&str, &str)> {
    all_repairs(dir).filter_map(|repair| match repair {
        DirRepair::RenameDir { name, to, .. } => Some((name.as_str(), to.as_str())),
        _ => None,
    })
}

pub(in crate::engine) fn is_renamed_dir(dir: &LogDirPlan, name: &str) -> bool {
    renames(dir).any(|(from, to)| from == name || to == name)
}

/// Checks that each pending repair is still needed and permitted. The error is a message for the operator.
pub(super) fn check_repairs(storage: &dyn Storage, dir: &LogDirPlan) -> Result<(), String> {
    for repair in all_repairs(dir) {
        if is_applied(storage, dir, repair).map_err(|error| error.message())? {
            continue;
        }
        let path = entry_path(&dir.path, repair.name());
        let changed = |how: &str| Err(format!("{} {how} since the plan was made: create a new plan", path.display()));
        let stat = storage.stat(&path);
        match repair {
            DirRepair::Write { .. } | DirRepair::CreateDir { .. } => {}
            DirRepair::SetOwner { from, to, .. } => match stat {
                Ok(stat) if has_owner(&stat, from) => check_set_owner(&path, to)?,
                Ok(_) => return changed("changed owner or mode"),
                Err(_) => return changed("vanished"),
            },
            DirRepair::RemoveDir { .. } => match storage.list(&path) {
                Ok(names) if names.is_empty() => {}
                Ok(_) => return changed("was written to"),
                Err(error) => return Err(error.message()),
            },
            DirRepair::RenameDir { to, .. } => {
                stat.map_err(|error| error.message())?;
                let target = dir.path.join(to);
                match storage.stat(&target) {
                    Err(error) if error.is_not_found() => {}
                    // An earlier repair frees the name.
                    Ok(_) if renames(dir).any(|(from, _)| from == to) => {}
                    _ => return Err(format!("{} already exists", target.display())),
                }
            }
        }
    }
    Ok(())
}
