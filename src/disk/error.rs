//! The error of a failed file operation, with its path and position.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};

use crate::terms::{FileError, IoFailure, Position};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum DiskAction {
    List,
    Stat,
    Open,
    Read,
    Write,
    Create,
    Copy,
    SetLen,
    Rename,
    Link,
    Remove,
    /// Flushing to stable storage.
    Sync,
    SetOwner,
    SetTime,
    Lock,
}

impl fmt::Display for DiskAction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::List => "list",
            Self::Stat => "inspect",
            Self::Open => "open",
            Self::Read => "read",
            Self::Write => "write",
            Self::Create => "create",
            Self::Copy => "copy",
            Self::SetLen => "set the length of",
            Self::Rename => "rename",
            Self::Link => "link",
            Self::Remove => "remove",
            Self::Sync => "sync",
            Self::SetOwner => "set owner and mode of",
            Self::SetTime => "set the modification time of",
            Self::Lock => "lock",
        })
    }
}

/// A failed system call, with its path and position.
#[derive(Debug, thiserror::Error)]
#[error("cannot {action} {}{}", path.display(), position.map_or_default(|at| format!(" at byte {at}")))]
pub struct DiskError {
    pub action: DiskAction,
    pub path: PathBuf,
    /// The byte position of a failed read or write, if known.
    pub position: Option<Position>,
    #[source]
    pub source: io::Error,
}

impl DiskError {
    pub fn new(action: DiskAction, path: &Path, source: io::Error) -> Self {
        Self { action, path: path.to_owned(), position: None, source }
    }

    /// Returns a closure for `map_err`.
    pub fn of(action: DiskAction, path: &Path) -> impl FnOnce(io::Error) -> Self + '_ {
        move |source| Self::new(action, path, source)
    }

    #[must_use]
    pub fn at(mut self, position: u64) -> Self {
        self.position = Some(Position(position));
        self
    }

    /// Returns the error and its cause in one line.
    pub(crate) fn message(&self) -> String {
        format!("{self}: {}", self.source)
    }

    pub(crate) fn is_not_found(&self) -> bool {
        self.source.kind() == io::ErrorKind::NotFound
    }

    /// Returns the error as a value that can be cloned and stored.
    pub(crate) fn to_file_error(&self) -> FileError {
        FileError { message: self.message(), failure: IoFailure::of(&self.source) }
    }

    /// Checks whether the disk could not read a part of a file.
    pub(crate) fn is_bad_sector(&self) -> bool {
        self.action == DiskAction::Read && IoFailure::of(&self.source) == Some(IoFailure::BAD_SECTOR)
    }

    /// Checks whether the disk hangs, cannot read, or has a corrupt file system.
    pub(crate) fn is_disk_failure(&self) -> bool {
        IoFailure::of(&self.source).is_some_and(IoFailure::is_disk_failure)
    }

    /// Checks whether the volume or the quota has no block or no inode left.
    pub(crate) fn is_out_of_space(&self) -> bool {
        matches!(self.source.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
    }
}

/// Turns the error of a missing file or directory into `None`.
pub(crate) fn if_exists<T>(result: Result<T, DiskError>) -> Result<Option<T>, DiskError> {
    match result {
        Err(error) if error.is_not_found() => Ok(None),
        result => result.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_message_names_path_position_and_cause() {
        let error =
            DiskError::new(DiskAction::Read, Path::new("/d/t-0/0.log"), io::Error::from_raw_os_error(5)).at(4096);
        assert_eq!(error.message(), "cannot read /d/t-0/0.log at byte 4096: Input/output error (os error 5)");
    }
}
