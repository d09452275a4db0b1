//! The reasons why an apply (the execution of a plan's file operations) ends before its last step. `apply::run` turns
//! them into the outcome of the job.

use crate::disk::{DiskAction, DiskError};
use crate::engine::EngineError;
use crate::terms::{CommandLine, FileError, IoFailure};

/// The reason why a partition's steps were not all applied.
#[derive(Debug)]
pub(in crate::engine) enum ApplyFailure {
    /// A stop was requested. The current step was completed.
    Stopped,
    /// A backup or the stored plan is damaged. The message names the file.
    Damaged(String),
    /// An operation failed. The message names the file.
    Failed(String),
    /// An operation failed because of the disk.
    DiskFailed(String),
}

impl ApplyFailure {
    /// Turns `Damaged` into `Failed`. Once files have changed, a failure can no longer be reported as a refusal.
    pub(in crate::engine) fn after_changes(self) -> Self {
        match self {
            Self::Damaged(cause) => Self::Failed(cause),
            other => other,
        }
    }
}

impl From<FileError> for ApplyFailure {
    fn from(FileError { message, failure }: FileError) -> Self {
        if failure.is_some_and(IoFailure::is_disk_failure) { Self::DiskFailed(message) } else { Self::Failed(message) }
    }
}

impl From<DiskError> for ApplyFailure {
    fn from(error: DiskError) -> Self {
        let is_read = matches!(error.action, DiskAction::Read | DiskAction::List | DiskAction::Open);
        if is_read && error.is_disk_failure() {
            let advice =
                format!("If the disk is failing, {} copies its log dir around the errors", CommandLine::evacuate());
            return Self::DiskFailed(format!("{}. {advice}", error.message()));
        }
        error.file_error().into()
    }
}

impl From<EngineError> for ApplyFailure {
    fn from(error: EngineError) -> Self {
        match error {
            EngineError::StateDamaged { .. } => Self::Damaged(error.sentence()),
            _ => FileError::from(error).into(),
        }
    }
}
