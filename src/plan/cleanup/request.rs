//! A request to free disk space, from the command line, the dashboard, or the steps that krescue suggests.
//!
//! A *remedy* is one way to free space, such as deleting old segments or moving a partition. Each is a *row* in the
//! cleanup's list. A request names rows (it *marks* them), a kind of data, or an amount for krescue to select.
//!
//! The file also decides whether the cleanup keeps a backup, which is a copy of the deleted files in the quarantine
//! dir. A backup on the volume that is being freed would use up the gain, so only another volume has room for it.

use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};

use super::{Also, RowName};
use crate::log::UsageKind;
use crate::plan::retention::WhatIf;
use crate::plan::volumes::TopicChoices;

/// A request for a cleanup plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CleanupRequest {
    pub(crate) goal: CleanupGoal,
    /// A log dir on the volume to be freed; `None` means all log dirs.
    pub(crate) volume_dir: Option<PathBuf>,
    /// Whether deleted files are kept for an undo.
    pub(crate) backup: BackupChoice,
    pub(crate) choices: Choices,
    /// Whether the broker keeps running. The plan then covers only the volume of `volume_dir`, which the broker must
    /// have taken offline unless the plan deletes no file of Kafka.
    pub(crate) beside_broker: bool,
}

impl CleanupRequest {
    /// Returns the request for all log dirs of a stopped broker, with a backup.
    pub(crate) fn new(goal: CleanupGoal) -> Self {
        Self { goal, volume_dir: None, backup: BackupChoice::Kept, choices: Choices::default(), beside_broker: false }
    }

    pub(crate) fn for_amount(dir: &Path, bytes: u64) -> Self {
        Self { volume_dir: Some(dir.to_owned()), ..Self::new(CleanupGoal::Free(bytes)) }
    }

    /// Returns the request for these rows, and for nothing else.
    pub(crate) fn for_rows(rows: Vec<RowName>) -> Self {
        Self { choices: Choices { rows, ..Choices::default() }, ..Self::new(CleanupGoal::Marked(Vec::new())) }
    }
}

/// What a cleanup deletes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum CleanupGoal {
    /// The stale files that Kafka would remove by itself.
    Leftovers,
    /// The dirs that the metadata proves to be strays.
    Strays,
    /// What retention deletes at the next pass, of all topics or of these.
    PastRetention(Vec<String>),
    /// The valid records that lower retention limits would delete.
    Shorten {
        /// Topics or partitions; an empty list means all.
        names: Vec<String>,
        /// The limits that replace the configured ones.
        limits: WhatIf,
    },
    /// At least this many bytes, starting with the safest deletions.
    Free(u64),
    /// Only these rows, and those that the request's choices name.
    Marked(Vec<MarkedRow>),
}

impl CleanupGoal {
    /// Returns the bytes to select from the list of remedies; `None` for a goal that has no list.
    pub(crate) fn amount(&self) -> Option<u64> {
        match self {
            Self::Free(bytes) => Some(*bytes),
            // Nothing is added to the marked rows.
            Self::Marked(_) => Some(0),
            Self::Leftovers | Self::Strays | Self::PastRetention(_) | Self::Shorten { .. } => None,
        }
    }

    /// Checks whether the cleanup selects from the list of remedies.
    pub(crate) fn has_list(&self) -> bool {
        self.amount().is_some()
    }

    pub(crate) fn is_by_retention(&self) -> bool {
        matches!(self, Self::PastRetention(_) | Self::Shorten { .. })
    }

    pub(crate) fn takes_segments(&self) -> bool {
        self.has_list() || self.is_by_retention()
    }
}

/// Stale files or segments that the operator has marked in the dashboard.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MarkedRow {
    /// The stale files of one kind in a partition dir.
    Stale { log_dir: PathBuf, dir_name: String, kind: UsageKind },
    /// This many of the oldest segments of a partition.
    Segments { log_dir: PathBuf, dir_name: String, count: usize },
}

impl MarkedRow {
    /// Returns the name that selects it on the command line.
    pub(crate) fn name(&self) -> RowName {
        match self {
            Self::Stale { dir_name, .. } => RowName::Stale(dir_name.clone()),
            Self::Segments { dir_name, count, .. } => RowName::Segments(dir_name.clone(), *count),
        }
    }
}

/// Whether deleted files are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum BackupChoice {
    /// They are kept in the quarantine.
    #[default]
    Kept,
    /// They are deleted permanently.
    None,
}

impl BackupChoice {
    /// Returns the default choice: a backup, unless it is known not to fit.
    pub(crate) fn proposed_for(size: BackupSize) -> Self {
        if size.fits() { Self::Kept } else { Self::None }
    }
}

/// What the operator adds to a request for an amount of space.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Choices {
    /// The kinds of remedies that are taken before any valid record.
    pub(crate) also: BTreeSet<Also>,
    /// Whether the selection ends before the valid records, even if it frees less than the amount.
    pub(crate) is_lossless: bool,
    /// The rows that are selected whatever the amount is.
    pub(crate) rows: Vec<RowName>,
    /// The only topic whose valid records are selected for the amount.
    pub(crate) topic: Option<String>,
    /// The topics that keep their valid records, and those that may be shortened although they are protected.
    pub(crate) topics: TopicChoices,
    /// The other volumes that the same plan frees.
    pub(crate) volumes: Vec<VolumeGoal>,
}

impl Choices {
    /// Checks whether the operator has kept the valid records of `topic` out of the selection.
    pub(crate) fn spares(&self, topic: &str) -> bool {
        // In `topics`, `false` marks a topic that must keep its records.
        self.topic.as_ref().is_some_and(|only| only != topic) || self.topics.get(topic) == Some(&false)
    }

    pub(crate) fn with_all_remedies(is_lossless: bool) -> Self {
        Self { also: Also::ALL.into(), is_lossless, ..Self::default() }
    }

    pub(crate) fn without(mut self, kind: Also) -> Self {
        self.also.remove(&kind);
        self
    }
}

/// The amount to free on one volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct VolumeGoal {
    /// A log dir on the volume.
    pub(crate) dir: PathBuf,
    pub(crate) bytes: u64,
    /// The topic that loses valid records there, in place of [`Choices::topic`].
    pub(crate) topic: Option<String>,
}

impl fmt::Display for VolumeGoal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let topic = self.topic.as_ref().map_or_default(|topic| format!(",{topic}"));
        write!(f, "{}{topic}:{}", self.bytes, self.dir.display())
    }
}

/// The volume that holds the quarantine. `log_dirs` are the log dirs on that same volume.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct BackupVolume {
    /// The free bytes; 0 without a quarantine.
    pub(crate) free: u64,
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

/// The facts that decide about the backup of a cleanup. They come from a form's selection or the planner's draft.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct CleanupBackup {
    /// Whether the operator must give up the backup explicitly.
    pub(crate) needs_waiver: bool,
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
    /// Returns whether a cleanup with a quarantine keeps a backup there. It fails if no backup is possible, and the
    /// operator must first agree to go without one.
    pub(crate) fn is_kept(self) -> Result<bool, BackupObstacle> {
        match self {
            Self { has_no_undo: true, deletes_kept_data: true, .. } => Err(BackupObstacle::NoUndo),
            Self { has_no_undo: true, .. } => Ok(false),
            Self { has_room: false, needs_waiver: true, .. } => Err(BackupObstacle::NoRoom),
            Self { has_room, .. } => Ok(has_room),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STALE_FILES: CleanupBackup =
        CleanupBackup { needs_waiver: false, deletes_kept_data: false, has_no_undo: false, has_room: true };
    const RECORDS: CleanupBackup = CleanupBackup { needs_waiver: true, deletes_kept_data: true, ..STALE_FILES };

    #[test]
    fn without_room_only_a_backup_that_is_not_needed_is_dropped() {
        assert_eq!([STALE_FILES, RECORDS].map(CleanupBackup::is_kept), [Ok(true), Ok(true)]);
        assert_eq!(CleanupBackup { has_room: false, ..STALE_FILES }.is_kept(), Ok(false));
        assert_eq!(CleanupBackup { has_room: false, ..RECORDS }.is_kept(), Err(BackupObstacle::NoRoom));
    }

    #[test]
    fn a_move_drops_the_backup_unless_kept_data_is_deleted_too() {
        assert_eq!(CleanupBackup { has_no_undo: true, needs_waiver: true, ..STALE_FILES }.is_kept(), Ok(false));
        assert_eq!(CleanupBackup { has_no_undo: true, ..RECORDS }.is_kept(), Err(BackupObstacle::NoUndo));
    }
}
