//! The file operations that a plan consists of.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::{Content, FileOwner, SavedFile};

/// Whether the bytes that a step removes are first copied to the quarantine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Quarantine {
    /// No copy is needed, because the bytes can be regenerated from the log.
    Regenerable,
    /// The bytes are copied first, unless the plan has no quarantine.
    Keep,
}

/// What a step does to one file of its dir.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "action", rename_all = "snake_case")]
#[non_exhaustive]
pub enum StepAction {
    /// Removes the file.
    Remove {
        /// Its length in bytes.
        len: u64,
    },
    /// Truncates the file to `to` bytes.
    SetLen {
        /// Its length in bytes.
        from: u64,
        /// Its new length in bytes, always smaller.
        to: u64,
    },
    /// Creates or replaces the file as a whole, by a rename.
    Write {
        /// The new contents.
        content: Content,
        /// The length of the file that it replaces.
        replaces: Option<u64>,
    },
    /// Creates or replaces the file with bytes of another file of the dir, by a rename.
    ///
    /// In a [salvage](super::salvage::Salvage), the source is the repaired form of the file itself.
    CopyPart {
        /// The other file's name.
        source: String,
        /// The start position in the source, in bytes.
        start: u64,
        /// The number of bytes to copy.
        len: u64,
        /// The length of the file that it replaces.
        replaces: Option<u64>,
    },
    /// Creates or replaces the file with a sparse file of zeros, by a rename.
    Allocate {
        /// The new length in bytes.
        len: u64,
        /// The length of the file that it replaces.
        replaces: Option<u64>,
    },
    /// Removes the directory that the earlier steps emptied. The step's `file` is its name. This is always the last
    /// step.
    RemoveDir,
    /// Gives the file another name.
    Rename {
        /// The new name.
        to: String,
    },
    /// Puts a whole file back from the quarantine, by a rename.
    Restore {
        /// The saved copy of the whole file.
        kept: Box<SavedFile>,
        /// The length of the file that it replaces.
        replaces: Option<u64>,
    },
    /// Restores the bytes that a truncation removed.
    Append {
        /// Its length in bytes.
        from: u64,
        /// Its new length in bytes, always larger.
        to: u64,
        /// The saved bytes after position `from`.
        kept: Box<SavedFile>,
    },
    /// Copies the file into a dir of another log dir, holes, owner, mode and time included, and compares the bytes.
    CopyOut {
        /// The absolute path of the destination directory.
        to: PathBuf,
        /// Its length in bytes.
        len: u64,
        /// Bytes that it takes on its volume.
        allocated: u64,
    },
    /// Renames a directory within its file system. The step's `file` is its name. If it is the partition's own
    /// directory, later steps use the new path.
    MoveDir {
        /// The absolute path of the directory before the move.
        from: PathBuf,
        /// Its new path, absolute.
        to: PathBuf,
    },
    /// Gives the file another owner and mode; the name `.` stands for the dir itself.
    SetOwner {
        /// The current owner and mode.
        from: Box<FileOwner>,
        /// The new owner and mode.
        to: Box<FileOwner>,
    },
}

/// One change of one file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Step {
    /// The file's name inside its partition dir.
    pub file: String,
    /// The operation on the file.
    #[serde(flatten)]
    pub action: StepAction,
    /// Whether removed bytes are first copied to the quarantine.
    pub quarantine: Quarantine,
    /// Whether all earlier steps are synced first. Steps between two syncs may become durable in any order.
    pub after_sync: bool,
    /// A short reason for the operator. It is part of the plan's hash.
    pub reason: String,
}

impl StepAction {
    /// Returns whether the action creates a file under an unused name.
    pub(super) fn is_new_file(&self) -> bool {
        matches!(
            self,
            Self::Write { replaces: None, .. }
                | Self::CopyPart { replaces: None, .. }
                | Self::Allocate { replaces: None, .. }
        )
    }
}

impl Step {
    /// Returns how many bytes the step removes or overwrites.
    pub fn removed_bytes(&self) -> u64 {
        match &self.action {
            StepAction::Remove { len } => *len,
            StepAction::SetLen { from, to } => from.saturating_sub(*to),
            StepAction::Write { replaces, .. }
            | StepAction::CopyPart { replaces, .. }
            | StepAction::Allocate { replaces, .. } => replaces.unwrap_or(0),
            StepAction::RemoveDir
            | StepAction::Rename { .. }
            | StepAction::Restore { .. }
            | StepAction::Append { .. }
            | StepAction::CopyOut { .. }
            | StepAction::MoveDir { .. }
            | StepAction::SetOwner { .. } => 0,
        }
    }
}
