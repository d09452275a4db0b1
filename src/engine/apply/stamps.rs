//! Compares a directory with the file stamps that a plan recorded.
//!
//! A *stamp* is a file's name, inode, length and modification time. If one differs, something has changed the directory
//! since planning, and the plan must not be applied.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::metadata_log::is_krescue_file;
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
    StaleFile {
        path: PathBuf,
        /// The difference, such as `was deleted`.
        change: String,
    },
    /// A partly applied partition matches no state of the plan. The message names the file or directory.
    #[error("{0}")]
    NoMatchingState(String),
}

/// Compares every entry of a partition directory with the plan's stamps. krescue's temporary files are ignored.
pub(super) fn check_partition_stamps(
    storage: &dyn Storage,
    dir: &Path,
    stamps: &[FileStamp],
) -> Result<(), StampError> {
    let listed = match storage.list(dir) {
        // An undo will recreate this directory.
        Err(error) if error.is_not_found() && stamps.is_empty() => Vec::new(),
        listed => listed?,
    };
    let mut unmatched: BTreeMap<&str, &FileStamp> =
        stamps.iter().filter(|stamp| !is_krescue_file(&stamp.name)).map(|stamp| (stamp.name.as_str(), stamp)).collect();
    for entry in listed.iter().filter(|entry| !is_krescue_file(&entry.name)) {
        let Some(stamp) = unmatched.remove(entry.name.as_str()) else {
            // In a directory that is not a partition, only the files that the plan names matter.
            if is_outside_dir(dir) {
                continue;
            }
            return Err(stale_file_error(dir, &entry.name, "was created"));
        };
        check_stamp(dir, stamp, entry.stat.inode, entry.stat.len, entry.stat.mtime_ns)?;
    }
    match unmatched.keys().next() {
        Some(name) => Err(stale_file_error(dir, name, "was deleted")),
        None => Ok(()),
    }
}

pub(in crate::engine) fn check_no_new_partitions(
    listing: &LogDirListing,
    in_plan: impl Fn(&str) -> bool,
) -> Result<(), StampError> {
    for dir in listing.sub_dirs() {
        let is_partition = !matches!(dir.parsed, DirName::Invalid | DirName::RemoteLogIndexCache);
        if is_partition && !in_plan(&dir.name) {
            return Err(stale_file_error(&listing.path, &dir.name, "was created"));
        }
    }
    Ok(())
}

pub(super) fn check_top_level_stamps(
    dir: &Path,
    planned: &[FileStamp],
    current: &[FileStamp],
) -> Result<(), StampError> {
    let find = |stamps: &[FileStamp], name: &str| stamps.iter().find(|stamp| stamp.name == name).cloned();
    for stamp in planned {
        let Some(found) = find(current, &stamp.name) else {
            return Err(stale_file_error(dir, &stamp.name, "was deleted"));
        };
        check_stamp(dir, stamp, found.inode, found.len, found.mtime_ns)?;
    }
    match current.iter().find(|stamp| find(planned, &stamp.name).is_none()) {
        Some(stamp) => Err(stale_file_error(dir, &stamp.name, "was created")),
        None => Ok(()),
    }
}

fn check_stamp(dir: &Path, stamp: &FileStamp, inode: u64, len: u64, mtime_ns: i64) -> Result<(), StampError> {
    if stamp.inode != inode {
        return Err(stale_file_error(dir, &stamp.name, "was replaced"));
    }
    if stamp.len != len {
        return Err(stale_file_error(dir, &stamp.name, &format!("changed size from {} to {len} bytes", stamp.len)));
    }
    if stamp.mtime_ns != mtime_ns {
        return Err(stale_file_error(dir, &stamp.name, "was modified"));
    }
    Ok(())
}

pub(in crate::engine) fn stale_file_error(dir: &Path, name: &str, how: &str) -> StampError {
    StampError::StaleFile { path: dir.join(name), change: how.to_owned() }
}
