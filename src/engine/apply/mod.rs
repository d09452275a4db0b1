//! Applies a stored plan: the checks before the first step, the steps of each partition, then each log dir's
//! checkpoints and marker.
//!
//! No job changes Kafka's files in a log dir that a broker serves, or empties a segment after an I/O error. None leaves
//! a half-written file under its final name. Only a metadata repair changes the contents of the metadata log.
//!
//! Deleting or replacing a link leaves its target alone. Undo restores a link to a file, and an empty directory for a
//! link to a directory. Copies keep their owner, mode, holes and ACLs. A program loses its set-user-id and set-group-id
//! bits.

mod changed_files;
pub(in crate::engine) mod checks;
mod cleanup;
pub(in crate::engine) mod compaction;
pub(in crate::engine) mod dir_files;
mod evacuation;
pub(in crate::engine) mod metadata_log;
pub(in crate::engine) mod partition;
pub(in crate::engine) mod relocation;
pub(in crate::engine) mod repair;
pub(in crate::engine) mod resume;
pub(crate) mod run;
pub(in crate::engine) mod salvage;
pub(in crate::engine) mod space;
pub(in crate::engine) mod stamps;

use crate::disk::{DiskAction, DiskError};
use crate::engine::EngineError;
use crate::engine::job::context::JobContext;
use crate::terms::{CommandLine, FileError, IoFailure};

/// The reason why an apply ends before its last step. `run` turns it into the outcome of the job.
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

fn stop_if_requested(context: &JobContext) -> Result<(), ApplyFailure> {
    if context.is_cancelled() { Err(ApplyFailure::Stopped) } else { Ok(()) }
}

impl ApplyFailure {
    /// Turns `Damaged` into `Failed`. Once files have changed, a failure can no longer be reported as a refusal.
    pub(in crate::engine) fn into_failure_after_changes(self) -> Self {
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
        error.to_file_error().into()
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
