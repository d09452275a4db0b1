//! Decides whether a cleanup can keep a backup.
//!
//! A cleanup deletes files to free space, and its backup is a copy of them in the quarantine dir. A backup on the
//! volume that is being freed would use up the gain, so only a quarantine on another volume has room.

use std::path::{Path, PathBuf};

/// The quarantine's volume, as seen from the log dirs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct BackupVolume {
    /// The free bytes; 0 without a quarantine.
    pub(crate) free: u64,
    /// The log dirs on that volume.
    pub(crate) log_dirs: Vec<PathBuf>,
}

impl BackupVolume {
    /// Checks whether a backup would use up what deletions in the `freed` log dirs gain.
    pub(crate) fn shares_volume_with(&self, freed: impl IntoIterator<Item: AsRef<Path>>) -> bool {
        freed.into_iter().any(|dir| self.log_dirs.iter().any(|log_dir| log_dir == dir.as_ref()))
    }

    /// Returns the bytes that the backup of deletions in the `freed` log dirs may take.
    pub(crate) fn space_for(&self, freed: impl IntoIterator<Item: AsRef<Path>>) -> u64 {
        if self.shares_volume_with(freed) { 0 } else { self.free }
    }
}

/// What a backup would hold, and the room for it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct BackupSize {
    pub(crate) bytes: u64,
    /// The free bytes of a quarantine on another volume; `None` until they are known.
    pub(crate) space: Option<u64>,
}

impl BackupSize {
    pub(crate) fn fits(self) -> bool {
        self.space.is_none_or(|space| space > self.bytes)
    }
}

/// The facts that decide about the backup of a cleanup. A form has them from its selection, and the planner from its draft.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct CleanupBackup {
    /// Whether the operator must give up the backup explicitly.
    pub(crate) is_needed: bool,
    /// Whether the cleanup deletes something that only a backup can bring back and that Kafka would have kept.
    pub(crate) deletes_kept_data: bool,
    /// Whether the cleanup moves or compacts a partition.
    pub(crate) has_no_undo: bool,
    /// Whether the quarantine can take the backup without using up what the cleanup frees.
    pub(crate) has_room: bool,
}

/// Why a cleanup can neither keep its backup nor silently go without it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BackupObstacle {
    /// A plan with a move or a compaction cannot be undone.
    NoUndo,
    NoRoom,
}

impl CleanupBackup {
    /// Returns whether a cleanup with a quarantine keeps a backup there.
    pub(crate) fn is_kept(self) -> Result<bool, BackupObstacle> {
        match self {
            Self { has_no_undo: true, deletes_kept_data: true, .. } => Err(BackupObstacle::NoUndo),
            Self { has_no_undo: true, .. } => Ok(false),
            Self { has_room: false, is_needed: true, .. } => Err(BackupObstacle::NoRoom),
            Self { has_room, .. } => Ok(has_room),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STALE_FILES: CleanupBackup =
        CleanupBackup { is_needed: false, deletes_kept_data: false, has_no_undo: false, has_room: true };
    const RECORDS: CleanupBackup = CleanupBackup { is_needed: true, deletes_kept_data: true, ..STALE_FILES };

    #[test]
    fn without_room_only_a_backup_that_is_not_needed_is_dropped() {
        assert_eq!([STALE_FILES, RECORDS].map(CleanupBackup::is_kept), [Ok(true), Ok(true)]);
        assert_eq!(CleanupBackup { has_room: false, ..STALE_FILES }.is_kept(), Ok(false));
        assert_eq!(CleanupBackup { has_room: false, ..RECORDS }.is_kept(), Err(BackupObstacle::NoRoom));
    }

    #[test]
    fn a_move_drops_the_backup_unless_kept_data_is_deleted_too() {
        assert_eq!(CleanupBackup { has_no_undo: true, is_needed: true, ..STALE_FILES }.is_kept(), Ok(false));
        assert_eq!(CleanupBackup { has_no_undo: true, ..RECORDS }.is_kept(), Err(BackupObstacle::NoUndo));
    }
}
