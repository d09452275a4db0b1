//! The ways to free space that are neither Kafka's stale files nor a partition's oldest segments.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::MoveDestination;
use crate::format::other_file::OtherFileKind;
use crate::terms::{Offset, Timestamp, TopicPartition};

/// The kinds of ways that a cleanup takes by itself if it is allowed to. Files that are not Kafka's are not among them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Also {
    Backups,
    Moves,
    Replicas,
}

impl Also {
    pub(crate) const ALL: [Self; 3] = [Self::Backups, Self::Moves, Self::Replicas];

    /// Returns its word on the command line.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Backups => "backups",
            Self::Moves => "moves",
            Self::Replicas => "replicas",
        }
    }
}

/// One way to free space.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Way {
    pub(crate) action: WayAction,
    /// The bytes that become free on the volume.
    pub(crate) freed: u64,
    pub(crate) is_marked: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum WayAction {
    /// Deletes the backup of an applied plan.
    Backup { plan: String, dir: PathBuf, at: Timestamp },
    /// Deletes files that are not Kafka's, or moves them to the quarantine.
    Files {
        dir: PathBuf,
        /// One file, or all rotated logs of the directory.
        names: Vec<String>,
        kind: OtherFileKind,
        /// The last write to any of them.
        modified: Timestamp,
        /// The user who owns the largest of them.
        owner: String,
        /// Whether they are the broker's own dumps or rotated logs.
        is_recognized: bool,
    },
    /// Moves a partition to a log dir on another volume.
    Move {
        partition: TopicPartition,
        from: PathBuf,
        to: PathBuf,
        /// The bytes that the replica will fetch from its leader. They are written to the new volume.
        catch_up: u64,
    },
    /// Empties a follower replica, which Kafka then fetches again.
    Replica {
        partition: TopicPartition,
        log_dir: PathBuf,
        leader: i32,
        /// The bytes that it will fetch in addition to those that it lacks now.
        refetch: u64,
    },
}

impl Way {
    pub(crate) fn new(action: WayAction, freed: u64) -> Self {
        Self { action, freed, is_marked: false }
    }

    /// Returns by how much the volume has more space once the broker has caught up.
    pub(crate) fn gain(&self) -> u64 {
        match self.action {
            WayAction::Move { catch_up, .. } => self.freed.saturating_add(catch_up),
            WayAction::Replica { refetch, .. } => self.freed.saturating_sub(refetch),
            WayAction::Backup { .. } | WayAction::Files { .. } => self.freed,
        }
    }

    /// Returns the permission that an automatic selection needs for it; `None` if only the operator may select it.
    pub(crate) fn also(&self) -> Option<Also> {
        match self.action {
            WayAction::Backup { .. } => Some(Also::Backups),
            WayAction::Move { .. } => Some(Also::Moves),
            WayAction::Replica { .. } => Some(Also::Replicas),
            WayAction::Files { .. } => None,
        }
    }

    /// Returns the log dir and the partition that it takes whole. Nothing else of that partition can be selected with it.
    pub(crate) fn partition(&self) -> Option<(&Path, &TopicPartition)> {
        match &self.action {
            WayAction::Move { partition, from, .. } => Some((from, partition)),
            WayAction::Replica { partition, log_dir, .. } => Some((log_dir, partition)),
            WayAction::Backup { .. } | WayAction::Files { .. } => None,
        }
    }

    /// Checks whether it takes the directory `dir_name` of `log_dir` whole.
    pub(crate) fn takes(&self, log_dir: &Path, dir_name: &str) -> bool {
        self.partition().is_some_and(|(dir, partition)| dir == log_dir && partition.to_string() == dir_name)
    }

    /// Checks whether it deletes files that may be another program's data. No next step selects such a way.
    pub(crate) fn is_unrecognized(&self) -> bool {
        matches!(self.action, WayAction::Files { is_recognized: false, .. })
    }

    pub(crate) fn is_heap_dump(&self) -> bool {
        matches!(self.action, WayAction::Files { kind: OtherFileKind::HeapDump, is_recognized: true, .. })
    }

    /// Checks whether it is a move.
    pub(crate) fn is_move(&self) -> bool {
        matches!(self.action, WayAction::Move { .. })
    }
}

/// The ways of a volume, and the facts that rank its segments.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct OtherWays {
    /// The ways, the largest of each kind first.
    pub(crate) ways: Vec<Way>,
    /// What the log dirs on other volumes can take, one log dir for each volume.
    pub(crate) rooms: Vec<MoveDestination>,
    pub(crate) inflow: super::Inflow,
    /// The partitions of which no other broker is known to have an in-sync copy.
    pub(crate) sole: BTreeSet<TopicPartition>,
    /// The base offsets of the active segments that can be deleted.
    pub(crate) active: BTreeMap<TopicPartition, Offset>,
    /// The partitions whose leader has already deleted some of their segments.
    pub(crate) deleted_by_leader: BTreeSet<TopicPartition>,
}
