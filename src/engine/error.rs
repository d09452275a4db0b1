//! The error type of the engine.

use std::path::PathBuf;

use crate::disk::DiskError;
use crate::terms::FileError;

/// An error of a job, a plan or the state dir. A damaged partition is reported as a finding instead.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EngineError {
    /// A file system operation failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The job was asked to stop.
    #[error("stopped on request")]
    Cancelled,
    /// A worker thread panicked. The panic output is on the terminal or in the job's `stderr` file.
    #[error("a worker thread crashed: {cause}")]
    WorkerDied {
        /// The panic message.
        cause: String,
    },
    /// This session is read-only.
    #[error("{why}: nothing was applied")]
    ReadOnly {
        /// The setting or mode that forbids changes.
        why: &'static str,
    },
    /// A plan id is not a hash prefix of at least 8 hex digits.
    #[error("\"{prefix}\" is not a plan id: give at least 8 hex digits of the plan's hash")]
    BadPlanHash {
        /// The rejected id.
        prefix: String,
    },
    /// No stored plan has that hash.
    #[error("no plan {prefix} in {}", plans.display())]
    NoSuchPlan {
        /// The requested hash prefix.
        prefix: String,
        /// The directory that was searched.
        plans: PathBuf,
    },
    /// Several stored plans have that prefix.
    #[error("{count} plans begin with {prefix}: give more digits")]
    AmbiguousPlan {
        /// The requested hash prefix.
        prefix: String,
        /// The number of matching plans; at least 2.
        count: usize,
    },
    /// A file in the state dir or the quarantine does not parse or does not match its hash.
    #[error("{} is damaged: {cause}", path.display())]
    StateDamaged {
        /// The damaged file.
        path: PathBuf,
        /// A description of the damage.
        cause: String,
    },
    /// An applied plan cannot be undone.
    #[error("plan {} cannot be undone: {cause}", plan.get(..8).unwrap_or(plan))]
    CannotUndo {
        /// The plan's full hash.
        plan: String,
        /// The reason, as a message for the operator.
        cause: String,
    },
    /// The host's policy, a running job or a safety check forbids the operation.
    #[error("{cause}")]
    Refused {
        /// The reason, as a message for the operator.
        cause: String,
    },
    /// No job has that id.
    #[error("no job {id} in {}", jobs.display())]
    NoSuchJob {
        /// The requested job id.
        id: String,
        /// The directory that was searched.
        jobs: PathBuf,
    },
    /// The state dir is inside a log dir.
    #[error("the state dir {} is inside the log dir {}", state_dir.display(), log_dir.display())]
    StateInsideLogDir {
        /// The path of the rejected state dir.
        state_dir: PathBuf,
        /// The log dir that contains it.
        log_dir: PathBuf,
    },
}

impl From<EngineError> for FileError {
    fn from(error: EngineError) -> Self {
        if let EngineError::Disk(error) = error { error.to_file_error() } else { Self::other(error.sentence()) }
    }
}

impl EngineError {
    /// Returns the error and its causes as a one-line message.
    pub fn sentence(&self) -> String {
        match self {
            Self::Disk(error) => error.message(),
            other => other.to_string(),
        }
    }

    pub(super) fn damaged(path: impl Into<PathBuf>, cause: &(impl ToString + ?Sized)) -> Self {
        Self::StateDamaged { path: path.into(), cause: cause.to_string() }
    }
}
