//! The data that an apply saves so that an undo can restore the original files.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::{Repair, Step};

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
    pub mends: Vec<Repair>,
}
