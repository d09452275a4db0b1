//! The state of a log dir.

use serde::{Deserialize, Serialize};

use super::DirProblem;
use crate::terms::IoFailure;

/// The overall state of a log dir.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DirState {
    /// It can be used.
    Online,
    /// No new replica is placed on it.
    Cordoned,
    /// The file system is read-only.
    ReadOnly,
    /// The kernel reports I/O errors.
    Failing,
    /// The broker has taken the dir offline.
    Offline,
    /// The dir cannot be accessed.
    Missing,
    /// Its volume is not mounted.
    NotMounted,
    /// krescue's user may not read the log dir.
    Unknown,
}

impl DirState {
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Online => "online",
            Self::Cordoned => "cordoned",
            Self::ReadOnly => "read-only",
            Self::Failing => "failing",
            Self::Offline => "offline",
            Self::Missing => "missing",
            Self::NotMounted => "not mounted",
            Self::Unknown => "unknown",
        }
    }

    pub(super) fn of(problems: &[DirProblem]) -> Self {
        let state = |problem: &DirProblem| match problem {
            DirProblem::Missing { cause } if cause.failure == Some(IoFailure::DENIED) => Self::Unknown,
            DirProblem::Missing { .. } => Self::Missing,
            DirProblem::NotMounted { .. } => Self::NotMounted,
            DirProblem::Offline { .. } => Self::Offline,
            DirProblem::ReadOnly => Self::ReadOnly,
            DirProblem::Failing { .. } => Self::Failing,
            DirProblem::Cordoned => Self::Cordoned,
        };
        problems.iter().map(state).max().unwrap_or(Self::Online)
    }
}
