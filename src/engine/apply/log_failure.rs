//! The reasons why an apply ends before its last step.

use crate::disk::{DiskAction, DiskError};
use crate::engine::EngineError;
use crate::terms::CommandLine;

/// The reason why a partition's steps were not all applied.
#[derive(Debug)]
pub(in crate::engine) enum ApplyFailure {
    /// A stop was requested. The current step was completed.
    Stopped,
    /// A backup or the stored plan is damaged. The message names the file.
    Damaged(String),
    /// An operation failed. The message names the file.
    Failed(String),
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

impl From<DiskError> for ApplyFailure {
    fn from(error: DiskError) -> Self {
        let is_read = matches!(error.action, DiskAction::Read | DiskAction::List | DiskAction::Open);
        if is_read && error.is_disk_failure() {
            let advice =
                format!("If the disk is failing, {} copies its log dir around the errors", CommandLine::evacuate());
            return Self::Failed(format!("{}. {advice}", error.message()));
        }
        Self::Failed(error.message())
    }
}

impl From<EngineError> for ApplyFailure {
    fn from(error: EngineError) -> Self {
        match error {
            EngineError::StateDamaged { .. } => Self::Damaged(error.sentence()),
            _ => Self::Failed(error.sentence()),
        }
    }
}
