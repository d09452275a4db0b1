//! Compares a directory with the file stamps that a plan recorded.
//!
//! A *stamp* is a file's name, inode, length and modification time. If one differs, something has changed the directory
//! since planning, and the plan must not be applied.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::metadata_log::is_own_file;
use crate::disk::{DiskError, LogDirListing, Storage};
use crate::format::file_name::DirName;
use crate::plan::FileStamp;
use crate::plan::cleanup::is_outside_dir;

/// The reason why a directory does not match its plan.
#[derive(Debug, thiserror::Error)]
pub(in crate::engine) enum StampError {
    #[error("{}", .0.message())]
    Disk(#[from] DiskError),
    /// A file differs from the stamp that the plan recorded.
    #[error("{} {change} since the plan was made", path.display())]
    Stale {
        path: PathBuf,
        /// The difference, such as `was deleted`.
        change: String,
    },
    /// A partly applied partition matches no state of the plan. The message names the file or directory.
    #[error("{0}")]
    Changed(String),
}

/// Compares every entry of a partition directory with the plan's stamps. krescue's temporary files are ignored.
pub(in crate::engine) fn check_partition(
    storage: &dyn Storage,
    dir: &Path,
    stamps: &[FileStamp],
) -> Result<(), StampError> {
    let listed = match storage.list(dir) {
        // An undo will recreate this directory.
        Err(error) if error.is_not_found() && stamps.is_empty() => Vec::new(),
        listed => listed?,
    };
    let mut known: BTreeMap<&str, &FileStamp> =
        stamps.iter().filter(|stamp| !is_own_file(&stamp.name)).map(|stamp| (stamp.name.as_str(), stamp)).collect();
    for entry in listed.iter().filter(|entry| !is_own_file(&entry.name)) {
        let Some(stamp) = known.remove(entry.name.as_str()) else {
            if is_outside_dir(dir) {
                continue;
            }
            return Err(changed(dir, &entry.name, "was created"));
        };
        compare(dir, stamp, entry.stat.inode, entry.stat.len, entry.stat.mtime_ns)?;
    }
    match known.keys().next() {
        Some(name) => Err(changed(dir, name, "was deleted")),
        None => Ok(()),
    }
}

/// Checks that no partition directory was created since planning.
pub(in crate::engine) fn check_names(listing: &LogDirListing, known: impl Fn(&str) -> bool) -> Result<(), StampError> {
    for dir in listing.sub_dirs() {
        let matters = !matches!(dir.parsed, DirName::Invalid | DirName::RemoteLogIndexCache);
        if matters && !known(&dir.name) {
            return Err(changed(&listing.path, &dir.name, "was created"));
        }
    }
    Ok(())
}

/// Compares a log dir's top-level files with the plan's stamps.
pub(in crate::engine) fn check_log_dir(dir: &Path, planned: &[FileStamp], now: &[FileStamp]) -> Result<(), StampError> {
    let find = |stamps: &[FileStamp], name: &str| stamps.iter().find(|stamp| stamp.name == name).cloned();
    for stamp in planned {
        let Some(found) = find(now, &stamp.name) else {
            return Err(changed(dir, &stamp.name, "was deleted"));
        };
        compare(dir, stamp, found.inode, found.len, found.mtime_ns)?;
    }
    match now.iter().find(|stamp| find(planned, &stamp.name).is_none()) {
        Some(stamp) => Err(changed(dir, &stamp.name, "was created")),
        None => Ok(()),
    }
}

fn compare(dir: &Path, stamp: &FileStamp, inode: u64, len: u64, mtime_ns: i64) -> Result<(), StampError> {
    if stamp.inode != inode {
        return Err(changed(dir, &stamp.name, "was replaced"));
    }
    if stamp.len != len {
        let text = format!("changed size from {} to {len} bytes", stamp.len);
        return Err(changed(dir, &stamp.name, &text));
    }
    if stamp.mtime_ns != mtime_ns {
        return Err(changed(dir, &stamp.name, "was modified"));
    }
    Ok(())
}

pub(in crate::engine) fn changed(dir: &Path, name: &str, how: &str) -> StampError {
    StampError::Stale { path: dir.join(name), change: how.to_owned() }
}
