//! Builds file stamps (inode, length and modification time), which let a plan detect changed files.

use std::path::Path;

use crate::disk::{DiskError, FileStat, Listed, Storage};
use crate::plan::FileStamp;

/// Returns the stamp of the file `name`.
pub(in crate::engine) fn stamp(name: impl Into<String>, stat: &FileStat) -> FileStamp {
    FileStamp { name: name.into(), inode: stat.inode, len: stat.len, mtime_ns: stat.mtime_ns }
}

/// Returns the stamps of a listing, in its order.
pub(crate) fn stamps_of(listed: &[Listed]) -> Vec<FileStamp> {
    let stamp = |entry: &Listed| stamp(&entry.name, &entry.stat);
    listed.iter().map(stamp).collect()
}

/// Lists a partition directory. A missing directory counts as empty.
pub(in crate::engine) fn list_log(storage: &dyn Storage, dir: &Path) -> Result<Vec<Listed>, DiskError> {
    match storage.list(dir) {
        Err(error) if error.is_not_found() => Ok(Vec::new()),
        listed => listed,
    }
}
