//! Decides whether a cleanup can keep a backup.

use std::path::{Path, PathBuf};

/// The quarantine's volume, as seen from the log dirs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct BackupPlace {
    /// The free bytes; 0 without a quarantine.
    pub(crate) free: u64,
    /// The log dirs on that volume.
    pub(crate) log_dirs: Vec<PathBuf>,
}

impl BackupPlace {
    /// Checks whether a backup would use up what deletions in the `freed` log dirs gain.
    pub(crate) fn shares_volume_with(&self, freed: impl IntoIterator<Item: AsRef<Path>>) -> bool {
        freed.into_iter().any(|dir| self.log_dirs.iter().any(|it| it == dir.as_ref()))
    }

    /// Returns the bytes that the backup of deletions in the `freed` log dirs may take.
    pub(crate) fn space_for(&self, freed: impl IntoIterator<Item: AsRef<Path>>) -> u64 {
        if self.shares_volume_with(freed) { 0 } else { self.free }
    }
}
