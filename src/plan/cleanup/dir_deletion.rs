//! One row in the list of ways to free space: deleting the stale files or the oldest segments of one partition dir.
//!
//! To *mark* is to select for deletion. Other rows are marked as a whole, but this one consists of *pieces*, of which
//! the first few can be marked: for example, the oldest 3 of 10 segments.

use std::path::PathBuf;

use super::DeletionCost;
use crate::plan::GroupBelow;
use crate::terms::Offset;

/// The smallest part of a deletion that can be marked: a group of stale files, or a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeletionPiece {
    pub freed: u64,
    pub bytes: u64,
    /// The log start offset after it is deleted; `None` for stale files.
    pub next_offset: Option<Offset>,
}

/// Stale files or segments of one partition dir that can be deleted at the same risk.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DirDeletion {
    pub log_dir: PathBuf,
    pub dir_name: String,
    /// What deleting it loses.
    pub cost: DeletionCost,
    /// Its pieces, in the order of deletion.
    pub pieces: Vec<DeletionPiece>,
    /// How many of the first pieces are marked.
    pub marked: usize,
    /// The current log start offset.
    pub log_start: Option<Offset>,
    /// Which other replicas have the records; `None` for stale files, or if that is unknown.
    pub elsewhere: Option<String>,
    /// The consumer groups that have not read past the last piece; `None` if their offsets are unknown.
    pub groups: Option<Vec<GroupBelow>>,
    /// Whether the offsets of the groups were not read, because no segment was selected.
    pub groups_unasked: bool,
}

impl DirDeletion {
    /// Returns the bytes that its marked pieces free.
    pub(crate) fn freed(&self) -> u64 {
        self.pieces.iter().take(self.marked).map(|of| of.freed).sum()
    }

    /// Returns the bytes that all of it would free.
    pub fn whole(&self) -> u64 {
        self.pieces.iter().map(|of| of.freed).sum()
    }

    /// Returns the bytes of valid records that deleting its marked pieces loses.
    pub fn lost(&self) -> u64 {
        match self.cost {
            DeletionCost::Records => self.pieces.iter().take(self.marked).map(|of| of.bytes).sum(),
            _ => 0,
        }
    }

    /// Returns the log start offset after the marked pieces are deleted.
    pub(crate) fn next_start(&self) -> Option<Offset> {
        if self.cost == DeletionCost::Uploaded {
            return self.log_start;
        }
        let last = self.marked.checked_sub(1)?;
        self.pieces.get(last)?.next_offset
    }

    /// Returns the groups that have not read all of the marked pieces; `None` if their offsets are unknown.
    pub(crate) fn groups_below(&self) -> Option<Vec<GroupBelow>> {
        let start = self.next_start();
        let below = |of: &&GroupBelow| start.is_some_and(|start| of.committed < start);
        let known = self.groups.as_ref()?;
        Some(known.iter().filter(below).cloned().collect())
    }

    /// Returns the deletion as it is, or with all of its pieces marked if none is.
    #[must_use]
    pub(crate) fn marked_or_whole(&self) -> Self {
        let marked = if self.marked > 0 { self.marked } else { self.pieces.len() };
        Self { marked, ..self.clone() }
    }

    pub(crate) fn is_same_partition(&self, other: &Self) -> bool {
        self.log_dir == other.log_dir && self.dir_name == other.dir_name
    }
}
