//! The file operations that a plan consists of, and the data that an apply saves so that an undo can reverse them.
//!
//! A [`Step`] changes one file of a partition. A repair changes a top-level entry of a log dir that would otherwise
//! disrupt Kafka's startup.

use std::path::PathBuf;
use std::sync::Arc;

use ring::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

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
        content: StepContent,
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

impl Step {
    /// Returns a step that needs no sync before it.
    pub(crate) fn new(file: impl Into<String>, action: StepAction, quarantine: Quarantine, reason: &str) -> Self {
        Self { file: file.into(), action, quarantine, after_sync: false, reason: reason.to_owned() }
    }

    /// Returns the step with a sync of all earlier steps before it.
    pub(crate) fn after_sync(self) -> Self {
        Self { after_sync: true, ..self }
    }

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

/// The bytes that a step writes, identified by their hash. They are held in memory or in the plan's folder.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepContent {
    pub len: u64,
    /// Their SHA-256 in lower-case hex.
    pub sha256: String,
    /// The bytes; `None` once they are stored by their hash in the plan's folder.
    #[serde(skip)]
    pub bytes: Option<Arc<[u8]>>,
}

impl StepContent {
    /// Returns the content `bytes`, held in memory.
    pub fn new(bytes: Vec<u8>) -> Self {
        Self { len: bytes.len() as u64, sha256: sha256(&bytes), bytes: Some(bytes.into()) }
    }
}

/// Returns the SHA-256 of `bytes` in lower-case hex.
pub(crate) fn sha256(bytes: &[u8]) -> String {
    hex(digest(&SHA256, bytes).as_ref())
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    let mut text = String::with_capacity(bytes.len() * 2);
    text.extend(digits.filter_map(|digit| char::from_digit(digit.into(), 16)));
    text
}

/// One change to a top-level entry of a log dir. Each takes effect in one system call or rename, is idempotent, and can
/// be undone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "mend", rename_all = "snake_case")]
pub enum DirRepair {
    /// Creates or replaces a checkpoint or `meta.properties` atomically, by a rename. `replaces` is the old length.
    Write { file: String, text: String, replaces: Option<u64>, reason: String },
    /// Changes the owner, mode and access attributes of a file or directory. The name `.` stands for the log dir.
    SetOwner { file: String, from: FileOwner, to: FileOwner, reason: String },
    /// Removes an empty directory that is not a partition. Its `owner` is saved for an undo.
    RemoveDir { name: String, owner: FileOwner, reason: String },
    /// Recreates a directory that an apply removed.
    CreateDir { name: String, owner: FileOwner },
    /// Renames a partition directory.
    RenameDir { name: String, to: String, reason: String },
}

impl DirRepair {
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

/// Owner, group, mode and the extended attributes that decide access.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileOwner {
    pub uid: u32,
    pub gid: u32,
    /// Permission bits.
    pub mode: u32,
    /// The extended attributes as (name, value) pairs, both in lower-case hex.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub attributes: Vec<(String, String)>,
}

/// The bytes that an apply removed from a file: the whole file, or its truncated tail.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedFile {
    /// The path of the saved copy. `None` if the bytes are all zero and need no copy.
    pub path: Option<PathBuf>,
    /// The number of removed bytes.
    pub len: u64,
    /// How many of the bytes are the hole at the end of a preallocated index. The hole is neither copied nor hashed.
    #[serde(default)]
    pub hole: u64,
    /// The SHA-256 of the remaining bytes in lower-case hex. `None` for zeros and for a large file that was linked.
    pub sha256: Option<String>,
    /// The file's original modification time, in ns since 1970.
    pub mtime_ns: i64,
    pub owner: FileOwner,
}

/// The changes that an undo makes to the top-level files of a log dir.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct DirUndo {
    /// Restores the checkpoints that were written after recovery. These steps run before the partitions' steps.
    pub checkpoints: Vec<Step>,
    /// Restores the clean shutdown marker that the apply removed or replaced. This also runs before the partitions'
    /// steps.
    pub marker: Option<Step>,
    /// Restores what a truncation changed up front: the recovery points, then the marker. These steps run after the
    /// partitions' steps.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub late: Vec<Step>,
    /// Reverts the apply's other changes to the log dir's entries, in this order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub mends: Vec<DirRepair>,
}
