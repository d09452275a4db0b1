//! The backup field of the dashboard's forms for free space and for retention. It says whether krescue keeps a copy of
//! what it deletes, which an undo needs.

use crate::plan::cleanup::{BackupChoice, BackupObstacle, BackupSize, CleanupBackup};
use crate::present::offline::review::backup_time_text;
use crate::present::plan_line::Tone;

const KEEP: &str = "keep a copy";

const NOT_NEEDED: &str = "not needed";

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

    /// Returns the field for the deletion of segments. `size` has the size of the backup and the free space in the
    /// quarantine, the directory that holds backups.
    pub(crate) fn of_deletion(choice: BackupChoice, size: BackupSize) -> Self {
        match (choice, size.fits()) {
            // The size of the copy is 0 until a plan has been made, so only then can its time be shown.
            (BackupChoice::Kept, true) if size.bytes > 0 => {
                Self::new(KEEP, Tone::Plain, format!("Copying takes about {}.", backup_time_text(size.bytes)))
            }
            (BackupChoice::Kept, true) => Self::new(KEEP, Tone::Plain, "for an undo, if it fits"),
            (BackupChoice::Kept, false) => Self::new(KEEP, Tone::Warn, "needs --quarantine DIR on another volume"),
            (BackupChoice::None, true) => Self::new("keep no copy", Tone::Warn, "cannot be undone"),
            (BackupChoice::None, false) => Self::new("keep no copy", Tone::Warn, "cannot be undone: no spare volume"),
        }
    }

    /// Returns the field for the selected rows of the form. `selected` is their need for a backup, or `None` without
    /// rows.
    pub(crate) fn of_selection(choice: BackupChoice, size: BackupSize, selected: Option<CleanupBackup>) -> Self {
        match (choice, selected) {
            // `needs_waiver` means that the operator must explicitly give up the backup.
            (BackupChoice::None, Some(backup)) if !backup.needs_waiver => {
                Self::new(NOT_NEEDED, Tone::Plain, "Stale files are deleted without a copy.")
            }
            (BackupChoice::Kept, None) => Self::new(KEEP, Tone::Plain, ""),
            (BackupChoice::Kept, Some(backup)) if backup.has_no_undo => {
                let value = if backup.needs_waiver { KEEP } else { NOT_NEEDED };
                Self::new(value, Tone::Plain, "A move or a compaction cannot be undone.")
            }
            _ => Self::of_deletion(choice, size),
        }
    }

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
