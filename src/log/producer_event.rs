//! The producer state changes that a segment's batches cause.

use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::format::record_batch::BatchHeader;
use crate::terms::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp};

/// One change to a producer's state (`ProducerAppendInfo`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ProducerEvent {
    /// One or more data batches of a producer with the same epoch and kind, with no marker of it between them.
    Data(DataRun),
    /// The end of a transaction.
    Marker(Marker),
    /// A control batch that compaction emptied. It only registers the producer.
    Emptied(ProducerId),
}

/// Consecutive data batches of one producer. Kafka's snapshots keep only the values of the last one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DataRun {
    pub producer_id: ProducerId,
    /// The producer epoch, which all batches of the run share.
    pub producer_epoch: ProducerEpoch,
    /// The base offset of the first batch. If the run opens a transaction, it starts here.
    pub first_base_offset: Offset,
    pub transactional: bool,
    /// Sequence of the last record of the last batch.
    pub last_sequence: i32,
    /// Offset of the last record of the last batch.
    pub last_offset: Offset,
    /// Last minus base offset of the last batch.
    pub offset_delta: i32,
    /// The last batch's largest timestamp.
    pub timestamp: Timestamp,
}

impl DataRun {
    pub(super) fn of_batch(header: &BatchHeader) -> Self {
        Self {
            producer_id: header.producer_id,
            producer_epoch: header.producer_epoch,
            first_base_offset: header.base_offset,
            transactional: header.attributes.is_transactional(),
            last_sequence: header.last_sequence(),
            last_offset: header.last_offset(),
            offset_delta: header.last_offset_delta,
            timestamp: header.max_timestamp,
        }
    }
}

/// A transaction marker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Marker {
    /// The producer whose transaction ends.
    pub producer_id: ProducerId,
    /// The producer epoch in the marker's batch.
    pub producer_epoch: ProducerEpoch,
    /// The marker batch's base offset.
    pub offset: Offset,
    /// `true` for an abort marker and `false` for a commit marker.
    pub aborts: bool,
    pub coordinator_epoch: i32,
    pub timestamp: Timestamp,
}

/// An epoch and the base offset of the first batch seen with it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EpochStart {
    pub epoch: LeaderEpoch,
    /// The first offset of the epoch.
    pub start_offset: Offset,
}

impl From<EpochEntry> for EpochStart {
    fn from(entry: EpochEntry) -> Self {
        Self { epoch: entry.epoch, start_offset: entry.start_offset }
    }
}

impl From<EpochStart> for EpochEntry {
    fn from(start: EpochStart) -> Self {
        Self { epoch: start.epoch, start_offset: start.start_offset }
    }
}

impl ProducerEvent {
    /// Returns the offset at which the event starts, if it has one.
    pub(super) fn offset(&self) -> Option<Offset> {
        match self {
            Self::Data(run) => Some(run.first_base_offset),
            Self::Marker(marker) => Some(marker.offset),
            Self::Emptied(_) => None,
        }
    }

    pub(crate) fn producer_id(&self) -> ProducerId {
        match self {
            Self::Data(run) => run.producer_id,
            Self::Marker(marker) => marker.producer_id,
            Self::Emptied(producer_id) => *producer_id,
        }
    }
}
