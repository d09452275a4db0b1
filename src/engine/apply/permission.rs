//! Checks before the first step that the current user may perform every step. Errors are messages for the operator.

use std::collections::BTreeMap;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use nix::unistd::geteuid;
use rustix::fs::{Access, access};

use super::checks::is_changed;
use super::repair::entry_path;
use crate::disk::{NewOwner, Storage, files, may_give_to_group};
use crate::plan::{FileOwner, LogDirPlan, Step, StepAction};
use crate::terms::rights;

/// Checks that a log dir's top-level files can be changed.
pub(in crate::engine) fn check_dir_permissions(dir: &LogDirPlan) -> Result<(), String> {
    if !is_changed(dir) {
        return Ok(());
    }
    check_dir_writable(&dir.path)?;
    check_new_file_owner(&dir.path, &dir.path.join("new"))
}

/// Checks that a partition's steps are permitted.
pub(in crate::engine) fn check_log_permissions(
    storage: &dyn Storage,
    log_dir: &Path,
    dir_name: &str,
    steps: &[&Step],
) -> Result<(), String> {
    let dir = log_dir.join(dir_name);
    // Changing an owner or a mode, or removing the directory itself, needs no write permission on it.
    let changes_names = |step: &&Step| !matches!(step.action, StepAction::SetOwner { .. } | StepAction::RemoveDir);
    if steps.iter().any(changes_names) {
        check_dir_writable(&dir)?;
    }
    let mut creates = false;
    // A file that an earlier step renames still has its old name at this point.
    let mut old_names: BTreeMap<&str, PathBuf> = BTreeMap::new();
    for step in steps {
        let path = old_names.get(step.file.as_str()).cloned().unwrap_or_else(|| dir.join(&step.file));
        match &step.action {
            StepAction::SetLen { .. } => check_access(&path, Access::WRITE_OK)?,
            StepAction::Write { replaces: None, .. }
            | StepAction::CopyPart { replaces: None, .. }
            | StepAction::Allocate { replaces: None, .. } => creates = true,
            StepAction::Append { kept, .. } => {
                check_access(&path, Access::WRITE_OK)?;
                check_chown(&path, kept.owner.uid, kept.owner.gid)?;
            }
            StepAction::Restore { kept, replaces } => {
                if replaces.is_some() {
                    check_not_immutable(&path)?;
                }
                check_chown(&path, kept.owner.uid, kept.owner.gid)?;
            }
            StepAction::Write { .. } | StepAction::CopyPart { .. } | StepAction::Allocate { .. } => {
                check_not_immutable(&path)?;
                check_new_file_owner(log_dir, &path)?;
            }
            StepAction::Remove { .. } => check_not_immutable(&path)?,
            StepAction::CopyOut { to, .. } => {
                check_access(&path, Access::READ_OK)?;
                let stat = storage.stat(&path).map_err(|error| error.message())?;
                check_chown(&to.join(&step.file), stat.uid, stat.gid)?;
            }
            StepAction::MoveDir { from, to } => {
                for parent in [from, to].into_iter().filter_map(|path| path.parent()) {
                    check_dir_writable(parent)?;
                }
            }
            StepAction::RemoveDir => check_dir_writable(log_dir)?,
            StepAction::SetOwner { to, .. } => check_set_owner(&entry_path(&dir, &step.file), to)?,
            StepAction::Rename { to } => {
                check_not_immutable(&path)?;
                old_names.insert(to, path);
            }
        }
    }
    if creates {
        check_new_file_owner(log_dir, &dir.join("new"))?;
    }
    Ok(())
}

pub(super) fn check_dir_writable(dir: &Path) -> Result<(), String> {
    check_access(dir, Access::WRITE_OK | Access::EXEC_OK)
}

fn check_access(path: &Path, wanted: Access) -> Result<(), String> {
    files::check_access(path, wanted).map_err(|error| refusal(path, &error))
}

/// Checks for an immutable flag or a read-only mount. Otherwise only the directory's permissions decide about removal.
fn check_not_immutable(path: &Path) -> Result<(), String> {
    match access(path, Access::WRITE_OK) {
        Err(error @ (rustix::io::Errno::PERM | rustix::io::Errno::ROFS)) if !path.is_symlink() => {
            Err(refusal(path, &error.into()))
        }
        _ => Ok(()),
    }
}

/// Checks that a new file at `path` can be given its required owner and group.
fn check_new_file_owner(log_dir: &Path, path: &Path) -> Result<(), String> {
    if geteuid().is_root() {
        return Ok(());
    }
    let owner = NewOwner::default().of_file(log_dir, path).map_err(|error| error.message())?;
    check_chown(path.ancestors().find(|ancestor| ancestor.exists()).unwrap_or(path), owner.uid, owner.gid)
}

/// Checks that the current user can give a file to `uid` and `gid`.
pub(super) fn check_chown(path: &Path, uid: u32, gid: u32) -> Result<(), String> {
    let user = geteuid();
    if user.is_root() {
        return Ok(());
    }
    if uid == user.as_raw() && may_give_to_group(gid) {
        return Ok(());
    }
    Err(format!(
        "{} must be owned by user {uid} and group {gid}, but user {user} cannot change its owner: \
         run as that user or as root",
        path.display()
    ))
}

/// Checks that the owner of `path` can be changed. Symbolic links are refused.
pub(in crate::engine) fn check_set_owner(path: &Path, to: &FileOwner) -> Result<(), String> {
    if std::fs::symlink_metadata(path).is_ok_and(|stat| stat.is_symlink()) {
        return Err(format!("{} is a symbolic link: check its target and change the owner manually", path.display()));
    }
    check_not_immutable(path)?;
    files::check_attributes(path).map_err(|error| refusal(path, &error))?;
    check_chown(path, to.uid, to.gid)?;
    match std::fs::metadata(path).map(|metadata| metadata.uid()) {
        Ok(owner) if ![0, owner].contains(&geteuid().as_raw()) => Err(format!(
            "only root can change {}, which belongs to user {owner}: run as root, or in a rescue pod with --user 0",
            path.display()
        )),
        _ => Ok(()),
    }
}

fn refusal(path: &Path, error: &io::Error) -> String {
    let hint = match error.raw_os_error() {
        // The refusal of a link has its own next step.
        None => return format!("{} cannot be changed: {error}", path.display()),
        Some(nix::libc::EPERM) => "check its attributes with lsattr",
        Some(nix::libc::EROFS) => "remount the volume read-write",
        _ => rights::by_user(
            "run as the broker's user or as root",
            "check the disk and its mount, or run as the broker's user",
        ),
    };
    format!("{} cannot be changed: {error}; {hint}", path.display())
}
