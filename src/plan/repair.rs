//! Repairs to the top-level entries of a log dir that would otherwise disrupt Kafka's startup.

use serde::{Deserialize, Serialize};

use super::FileOwner;

/// One change to a top-level entry of a log dir. Each takes effect in one system call or rename, is idempotent, and can
/// be undone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "mend", rename_all = "snake_case")]
pub enum Repair {
    /// Creates or replaces a checkpoint or `meta.properties` atomically, by a rename.
    Write {
        file: String,
        /// The new contents.
        text: String,
        /// The length of the replaced file in bytes, if one exists.
        replaces: Option<u64>,
        reason: String,
    },
    /// Changes the owner, mode and access attributes of a file or directory.
    SetOwner {
        /// The entry's name, or `.` for the log dir itself.
        file: String,
        /// The current owner and mode.
        from: FileOwner,
        /// The new owner and mode.
        to: FileOwner,
        reason: String,
    },
    /// Removes an empty directory that is not a partition.
    RemoveDir {
        name: String,
        /// The owner and mode, saved for an undo.
        owner: FileOwner,
        reason: String,
    },
    /// Recreates a directory that an apply removed.
    CreateDir { name: String, owner: FileOwner },
    /// Renames a partition directory.
    RenameDir {
        /// The current name.
        name: String,
        /// The new name.
        to: String,
        reason: String,
    },
}

impl Repair {
    /// Returns the name of the affected entry.
    pub fn name(&self) -> &str {
        match self {
            Self::Write { file, .. } | Self::SetOwner { file, .. } => file,
            Self::RemoveDir { name, .. } | Self::CreateDir { name, .. } | Self::RenameDir { name, .. } => name,
        }
    }

    pub(crate) fn reason(&self) -> &str {
        match self {
            Self::Write { reason, .. }
            | Self::SetOwner { reason, .. }
            | Self::RemoveDir { reason, .. }
            | Self::RenameDir { reason, .. } => reason,
            Self::CreateDir { .. } => "restore the original",
        }
    }

    /// Returns the inverse change. A write has none, because the replaced bytes are saved separately.
    #[must_use]
    pub(crate) fn inverse(&self) -> Option<Self> {
        match self.clone() {
            Self::Write { .. } => None,
            Self::SetOwner { file, from, to, reason } => Some(Self::SetOwner { file, from: to, to: from, reason }),
            Self::RemoveDir { name, owner, .. } => Some(Self::CreateDir { name, owner }),
            Self::CreateDir { name, owner } => {
                Some(Self::RemoveDir { name, owner, reason: "restore the original".to_owned() })
            }
            Self::RenameDir { name, to, reason } => Some(Self::RenameDir { name: to, to: name, reason }),
        }
    }
}
