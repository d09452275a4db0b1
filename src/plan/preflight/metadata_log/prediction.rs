//! A *prediction* describes one defect of a KRaft metadata log: its cause, what the node will do at startup, and what
//! repairs it. `rules.rs` makes the predictions, and `report.rs` words them for the operator.

use std::ops::RangeInclusive;

use super::node::MetadataNode;
use crate::metadata::inspection::{
    BatchLocation, MetadataLogDamage, MetadataSegmentFile, MetadataSnapshotFile, MetadataTruncation, SnapshotDamage,
};
use crate::metadata::replay::ReplayFault;
use crate::terms::{FileError, LeaderEpoch, Offset, Uuid};

#[derive(Debug)]
pub(super) struct Prediction<'a> {
    pub(super) cause: MetadataLogCause<'a>,
    pub(super) outcome: PredictedStartup,
    pub(super) repair: ManualRepair<'a>,
}

#[derive(Debug)]
pub(super) enum MetadataLogCause<'a> {
    /// None of the named log dirs holds the metadata log, and no configuration says where it is.
    NotFound,
    /// A broker is using the log, or may be.
    InUse,
    /// krescue cannot read the log or one of its files.
    Unreadable(FileError),
    /// The records are those of Confluent Server.
    ConfluentServer,
    /// A repair of the log was interrupted or is still running.
    Interrupted,
    /// The log is missing or holds no records.
    NoRecords,
    /// `quorum-state` cannot be parsed.
    QuorumState {
        error: String,
    },
    /// One of several voters has run on this log, and its `quorum-state` is gone.
    VoteLost,
    /// Another small file cannot be parsed, or has the wrong content.
    SmallFile {
        file: &'static str,
        error: String,
    },
    /// Kafka takes a file for a segment or a snapshot and cannot parse its name.
    FileName {
        file: &'a str,
    },
    /// The newest snapshot is damaged.
    Snapshot {
        file: &'a MetadataSnapshotFile,
        damage: SnapshotDamage,
    },
    /// The log begins after offset 0, and no snapshot reaches its first offset.
    NoSnapshot {
        first: &'a MetadataSegmentFile,
    },
    /// A range of the log is damaged. `truncation` is set if Kafka truncates the log there.
    Damage {
        damage: &'a MetadataLogDamage,
        truncation: Option<&'a MetadataTruncation>,
    },
    /// A batch has a higher leader epoch than the quorum ever had.
    EpochTooHigh {
        place: &'a BatchLocation,
        epoch: LeaderEpoch,
        known: LeaderEpoch,
    },
    /// `file` refers to an offset beyond the end of the log.
    EndMissing {
        file: &'a str,
        offset: Offset,
        end_offset: Offset,
    },
    /// The broker has acted on a record that the log does not have.
    RecordLost(LostRecordSign<'a>),
    /// An intact record cannot be replayed.
    Record {
        place: &'a BatchLocation,
        fault: ReplayFault,
    },
    /// The release does not know a record's type, or knows it only up to version `newest`.
    RecordType {
        place: &'a BatchLocation,
        key: u32,
        version: u32,
        newest: Option<u8>,
    },
    /// The release does not support a feature level. Without a place, it is in `bootstrap.checkpoint`.
    Feature {
        place: Option<&'a BatchLocation>,
        name: &'a str,
        level: i16,
        supported: RangeInclusive<i16>,
    },
    NoMetadataVersion,
    /// `quorum-state` contradicts the configuration or the release.
    QuorumMismatch(QuorumMismatch),
    /// The configuration names no voters, and neither does the log.
    NoVoters,
    /// The voter record names this node with another directory id than `meta.properties` has.
    DirectoryId {
        recorded: Uuid,
        actual: Uuid,
    },
}

/// A value in the broker's files that only a lost record of the metadata log can explain.
#[derive(Debug)]
pub(super) enum LostRecordSign<'a> {
    ProducerId { dir_name: &'a str, id: i64, next: i64 },
    LeaderEpoch { dir_name: &'a str, epoch: LeaderEpoch, recorded: LeaderEpoch },
    BrokerEpoch { epoch: i64, end_offset: Offset },
}

/// How `quorum-state` contradicts the configuration or the release.
#[derive(Debug)]
pub(super) enum QuorumMismatch {
    Voters {
        stored: Vec<i32>,
        configured: Vec<i32>,
    },
    /// The node has voted, but it is not a voter.
    VoteOfObserver,
    /// The file has a layout that the release cannot read.
    DataVersion(i16),
}

/// What the node does at startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PredictedStartup {
    /// The node starts, and there is nothing to do.
    Normal,
    /// The node starts with all its metadata, but the operator should know.
    Tolerated,
    /// The node fetches the missing records from the quorum leader.
    Refetches,
    /// The node starts, and its files do not show whether metadata is lost.
    MayLoseMetadata,
    /// The node starts without some of its metadata.
    LosesMetadata,
    Exits,
    /// The node exits or loads wrong metadata. The files do not show which.
    Misbehaves,
    /// The node never finishes starting.
    Hangs,
    /// The node exits if it runs the assumed release.
    DependsOnRelease,
    /// krescue could not check. `is_expected` is set if the rest of the report explains that.
    NotChecked {
        is_expected: bool,
    },
}

/// What an operator can do to the files by hand. `metadata repair` plans the same changes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ManualRepair<'a> {
    /// No file needs to change, or the cause determines the next step.
    None,
    /// Move one file away.
    RemoveFile(&'a str),
    /// Move these snapshots away, so that Kafka loads an older one.
    RemoveSnapshots(&'a [MetadataSnapshotFile]),
    /// Move away the segments before `first_kept`, and the older snapshots.
    RemoveCoveredSegments { first_kept: &'a MetadataSegmentFile },
    /// Keep the log from this batch on, which is the first after the newest snapshot.
    KeepFrom(&'a BatchLocation),
    /// Replace the directory with the quorum leader's log.
    Refetch,
    /// Replace the directory with a copy from another node or from a backup.
    RestoreCopy,
}

impl<'a> Prediction<'a> {
    pub(super) fn new(cause: MetadataLogCause<'a>, outcome: PredictedStartup) -> Self {
        Self { cause, outcome, repair: ManualRepair::None }
    }

    pub(super) fn repair(self, repair: ManualRepair<'a>) -> Self {
        Self { repair, ..self }
    }

    /// Returns whether the cause keeps records from being replayed as they were written.
    pub(super) fn breaks_replay(&self) -> bool {
        let is_of_records = matches!(
            self.cause,
            MetadataLogCause::NoRecords
                | MetadataLogCause::Snapshot { .. }
                | MetadataLogCause::NoSnapshot { .. }
                | MetadataLogCause::Damage { .. }
                | MetadataLogCause::EndMissing { .. }
                | MetadataLogCause::RecordLost(_)
        );
        is_of_records && !matches!(self.outcome, PredictedStartup::Normal | PredictedStartup::Tolerated)
    }

    /// Returns whether the node will not run on the metadata that is on its disk now. That metadata
    /// then says nothing about which partitions become stray.
    pub(super) fn replaces_local_metadata(&self) -> bool {
        self.breaks_replay()
            && !matches!(self.outcome, PredictedStartup::LosesMetadata | PredictedStartup::MayLoseMetadata)
    }
}

impl ManualRepair<'_> {
    /// Returns the repair for a log that cannot be repaired in place.
    pub(super) fn replace_log(node: &MetadataNode<'_>) -> Self {
        if node.can_refetch() { Self::Refetch } else { Self::RestoreCopy }
    }
}
