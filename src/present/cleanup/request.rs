//! A request to free space, as the command line and the dashboard make it.

use std::path::PathBuf;

use crate::log::UsageKind;
use crate::plan::cleanup::CleanupGoal;
use crate::plan::retention::WhatIf;

/// What the cleanup deletes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CleanupAsk {
    /// The stale files that Kafka would remove by itself.
    Leftovers,
    /// Dirs that the metadata proves to be strays.
    Strays,
    /// What retention deletes at the next pass, of all topics or of these.
    PastRetention(Vec<String>),
    /// The valid records that lower retention limits would delete.
    Shorten(Shorten),
    /// This many bytes, starting with the safest deletions.
    Free(u64),
    /// Only the marked items.
    Marked(Vec<FreeChoice>),
}

impl CleanupAsk {
    /// Returns the goal that the planner selects files for.
    pub(crate) fn goal(&self) -> CleanupGoal {
        match self {
            Self::Leftovers => CleanupGoal::Leftovers,
            Self::Strays => CleanupGoal::Strays,
            Self::PastRetention(_) | Self::Shorten(_) => CleanupGoal::PastRetention,
            Self::Free(bytes) => CleanupGoal::Free(*bytes),
            // Nothing is added to the marked items.
            Self::Marked(_) => CleanupGoal::Free(0),
        }
    }
}

/// Lower retention limits and the topics that they apply to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Shorten {
    /// Topics or partitions; an empty list means all.
    pub names: Vec<String>,
    /// The limits that replace the configured ones.
    pub limits: WhatIf,
    /// Whether deleted files are kept for an undo.
    pub copies: Copies,
}

/// An item that was marked for deletion.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FreeChoice {
    pub log_dir: PathBuf,
    pub dir_name: String,
    /// The part of the dir to delete.
    pub what: FreeWhat,
}

/// The part of a dir that is deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FreeWhat {
    /// Its stale files of one kind.
    Leftover(UsageKind),
    /// This many of its oldest segments.
    Segments(usize),
}

/// A request for a cleanup plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CleanupRequest {
    /// What the cleanup deletes.
    pub ask: CleanupAsk,
    /// A log dir on the volume to be freed; `None` means all log dirs.
    pub on: Option<PathBuf>,
    /// Whether deleted files are kept for an undo.
    pub copies: Copies,
}

/// Whether deleted files are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Copies {
    /// They are kept in the quarantine.
    #[default]
    Kept,
    /// They are deleted permanently.
    None,
}
