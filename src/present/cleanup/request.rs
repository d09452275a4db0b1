//! A request to free space, as the command line and the dashboard make it.
//!
//! Its choice of a backup is a field of the forms for free space and for retention.

use std::path::PathBuf;

use crate::log::UsageKind;
use crate::plan::cleanup::{BackupObstacle, BackupSize, CleanupBackup, CleanupGoal};
use crate::plan::retention::WhatIf;
use crate::present::offline::review::backup_time;
use crate::present::plan_line::Tone;

const KEEP: &str = "keep a copy";

const NOT_NEEDED: &str = "not needed";

/// What the cleanup deletes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RequestedCleanup {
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

impl RequestedCleanup {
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
    pub copies: BackupChoice,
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
    pub ask: RequestedCleanup,
    /// A log dir on the volume to be freed; `None` means all log dirs.
    pub on: Option<PathBuf>,
    /// Whether deleted files are kept for an undo.
    pub copies: BackupChoice,
}

/// Whether deleted files are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum BackupChoice {
    /// They are kept in the quarantine.
    #[default]
    Kept,
    /// They are deleted permanently.
    None,
}

impl BackupChoice {
    /// Proposes a backup only if the plan can have one, as the next step does.
    pub(crate) fn proposed_for(room: BackupSize) -> Self {
        if room.fits() { Self::Kept } else { Self::None }
    }
}

/// The backup field of a form: its value, and what that means.
pub(crate) struct BackupField {
    pub(crate) value: &'static str,
    pub(crate) note: String,
    pub(crate) tone: Tone,
}

impl BackupField {
    fn new(value: &'static str, tone: Tone, note: impl Into<String>) -> Self {
        Self { value, note: note.into(), tone }
    }

    /// Returns the field for the deletion of segments.
    pub(crate) fn of(copies: BackupChoice, room: BackupSize) -> Self {
        match (copies, room.fits()) {
            // Only the plan knows the size of the copy.
            (BackupChoice::Kept, true) if room.bytes > 0 => {
                Self::new(KEEP, Tone::Plain, format!("Copying takes about {}.", backup_time(room.bytes)))
            }
            (BackupChoice::Kept, true) => Self::new(KEEP, Tone::Plain, "for an undo, if it fits"),
            (BackupChoice::Kept, false) => Self::new(KEEP, Tone::Warn, "needs --quarantine DIR on another volume"),
            (BackupChoice::None, true) => Self::new("keep no copy", Tone::Warn, "cannot be undone"),
            (BackupChoice::None, false) => Self::new("keep no copy", Tone::Warn, "cannot be undone: no spare volume"),
        }
    }

    /// Returns the field for the rows that are selected; `None` if there are none.
    pub(crate) fn of_selection(copies: BackupChoice, room: BackupSize, selected: Option<CleanupBackup>) -> Self {
        match (copies, selected) {
            (BackupChoice::None, Some(backup)) if !backup.is_needed => {
                Self::new(NOT_NEEDED, Tone::Plain, "Stale files are deleted without a copy.")
            }
            (BackupChoice::Kept, None) => Self::new(KEEP, Tone::Plain, ""),
            (BackupChoice::Kept, Some(backup)) if backup.has_no_undo => {
                let value = if backup.is_needed { KEEP } else { NOT_NEEDED };
                Self::new(value, Tone::Plain, "A move or a compaction cannot be undone.")
            }
            _ => Self::of(copies, room),
        }
    }

    /// Returns the field for a change to the running cluster.
    pub(crate) fn of_admin_change() -> Self {
        Self::new("none", Tone::Plain, "Kafka makes this change itself.")
    }
}

/// Says how to get past `obstacle` in the form.
pub(crate) fn backup_obstacle_text(obstacle: BackupObstacle) -> &'static str {
    match obstacle {
        BackupObstacle::NoUndo => {
            "A plan with a move or a compaction keeps no copy. Apply that first, or set Backup to \"keep no copy\"."
        }
        BackupObstacle::NoRoom => {
            "A copy needs space on another volume. Set Backup to \"keep no copy\", or start krescue with \
             KRESCUE_QUARANTINE=DIR."
        }
    }
}
