//! Replays (folds) the batches of a snapshot and of the metadata log into an image.
//!
//! The order is Kafka's: the newest complete snapshot, then every log batch from the snapshot's end offset. The records
//! of a metadata transaction are applied together or not at all.

use std::collections::BTreeMap;
use std::fmt;

use crate::format::FormatError;
use crate::format::control_record::ControlType;
use crate::format::metadata_record::{
    MetadataRecord, RecordType, Voter, decode_snapshot_header, decode_voters, record_type_name,
};
use crate::format::record::{Record, Records, plain_records};
use crate::format::record_batch::{Batch, BatchHeader};
use crate::metadata::image::MetadataImage;
use crate::metadata::replay::{ReplayEvent, ReplayFault, ReplayTrace};
use crate::terms::{LeaderEpoch, Offset, Uuid, limits};

/// The maximum number of anomalies that are kept. The rest are only counted.
const MAX_ANOMALIES: usize = 100;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FoldError {
    /// A batch has a length below 14.
    #[error("batch at {position} has length {size}")]
    TooSmall {
        position: u64,
        /// The value of the batch's length field, in bytes.
        size: i32,
    },
    #[error("snapshot has no footer")]
    NoFooter,
    /// A batch is not of magic 2 or its checksum is wrong.
    #[error("batch at {position} is corrupt")]
    Corrupt { position: u64 },
}

/// An anomaly in a metadata log. The replay continues after it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FoldAnomaly {
    Undecodable {
        offset: Offset,
        /// The decoding error, or `None` if the batch cannot be split into records.
        error: Option<FormatError>,
    },
    /// A record is of a type or a version that krescue does not know.
    UnknownRecord { offset: Offset, kind: RecordType },
    /// Records are missing before this batch, so the image may lack their changes.
    Gap {
        /// The first missing offset.
        from: Offset,
        /// The first offset after the gap.
        to: Offset,
    },
    /// A record changes a topic, partition or broker that does not exist.
    UnknownTarget { offset: Offset },
}

impl fmt::Display for FoldAnomaly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Undecodable { offset, error } => {
                write!(f, "the record at offset {offset} cannot be decoded")?;
                match error {
                    Some(error) => write!(f, " ({error}), so its changes are missing"),
                    None => f.write_str(", so the changes of its batch are missing"),
                }
            }
            Self::UnknownRecord { offset, kind } => {
                let name = record_type_name(kind.key).unwrap_or("unknown");
                write!(
                    f,
                    "the record at offset {offset} has type {} ({name}) version {}, which krescue \
                     does not support yet, so topics, configs or replicas may be missing",
                    kind.key, kind.version
                )
            }
            Self::Gap { from, to } => write!(f, "the records from offset {from} to {to} and their changes are missing"),
            Self::UnknownTarget { offset } => write!(
                f,
                "the record at offset {offset} changes something that does not exist, so an \
                 earlier record is missing"
            ),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum BatchOrigin {
    Snapshot,
    Log,
}

/// A replay in progress: the image so far, the records of any open transaction, and the anomalies that were found.
#[derive(Debug, Clone, Default)]
pub struct ImageFold {
    pub(super) image: MetadataImage,
    high_watermark: Option<Offset>,
    /// Batches of an older epoch are skipped, because Kafka would truncate them in favor of the snapshot.
    snapshot_epoch: Option<LeaderEpoch>,
    transaction: Option<Vec<(Offset, MetadataRecord)>>,
    pub(super) anomalies: Vec<FoldAnomaly>,
    pub(super) anomalies_left_out: u64,
    saw_footer: bool,
    /// The names, by id, of the topics that were deleted after the snapshot.
    pub(super) deleted_topics: BTreeMap<Uuid, String>,
    /// The voters, if control records set them. A static quorum has no such records.
    pub(crate) voters: Option<Vec<Voter>>,
    /// Set for an inspection, which needs to know whether Kafka can replay the records.
    trace: Option<ReplayTrace>,
}

impl ImageFold {
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns a fold that skips the batches that are not committed at `high_watermark`.
    pub(crate) fn up_to(high_watermark: Offset) -> Self {
        Self { high_watermark: Some(high_watermark), ..Self::default() }
    }

    /// Returns a fold that also collects [`ReplayEvent`]s.
    pub(super) fn with_trace() -> Self {
        Self { trace: Some(ReplayTrace::default()), ..Self::default() }
    }

    /// Returns the events since the last call, each with the offset of its record.
    pub(super) fn take_events(&mut self) -> Vec<(Offset, ReplayEvent)> {
        self.trace.as_mut().map_or_default(ReplayTrace::take_events)
    }

    pub(super) fn is_in_transaction(&self) -> bool {
        self.transaction.is_some()
    }

    /// Folds a batch of the log as if it began at `base_offset`, whatever its leader epoch is.
    pub(super) fn apply_log_batch_at(&mut self, batch: &Batch<'_>, base_offset: Offset) {
        let header = BatchHeader { base_offset, ..*batch.header() };
        self.append_log_batch(&header, batch.payload());
    }

    /// Folds a batch of a snapshot. All snapshot batches must come before any log batch.
    pub fn apply_snapshot_batch(&mut self, batch: &Batch<'_>) {
        self.apply_batch(batch.header(), batch.payload(), BatchOrigin::Snapshot);
    }

    /// Ends the snapshot, whose file name gives `end_offset` and `epoch`.
    ///
    /// Returns whether the snapshot ended in its footer. If it did not, discard this fold and start a new one.
    pub(crate) fn end_snapshot(&mut self, end_offset: Offset, epoch: LeaderEpoch) -> bool {
        self.transaction = None;
        self.image.next_offset = end_offset;
        self.image.epoch = epoch;
        self.snapshot_epoch = Some(epoch);
        self.saw_footer
    }

    /// Folds a batch of the log. Pass batches in log order; those that the snapshot covers are skipped.
    pub(crate) fn apply_log_batch(&mut self, batch: &Batch<'_>) {
        let header = batch.header();
        let expected = self.image.next_offset;
        let is_before_snapshot_epoch = Some(header.partition_leader_epoch) < self.snapshot_epoch;
        let is_applied = header.last_offset() < expected;
        let is_uncommitted = self.high_watermark.is_some_and(|high_watermark| header.last_offset() >= high_watermark);
        if is_before_snapshot_epoch || is_applied || is_uncommitted {
            return;
        }
        if header.base_offset > expected {
            self.report(FoldAnomaly::Gap { from: expected, to: header.base_offset });
        }
        self.append_log_batch(header, batch.payload());
    }

    fn append_log_batch(&mut self, header: &BatchHeader, payload: &[u8]) {
        self.apply_batch(header, payload, BatchOrigin::Log);
        self.image.next_offset = header.next_offset();
        self.image.epoch = header.partition_leader_epoch;
        self.image.timestamp = self.image.timestamp.max(header.max_timestamp);
    }

    pub(crate) fn image(&self) -> &MetadataImage {
        &self.image
    }

    /// Returns the image, without the records of an unfinished transaction.
    pub fn into_image(self) -> MetadataImage {
        self.image
    }

    /// Applies the records of one batch. A log batch may overlap the snapshot, whose records are not applied twice.
    fn apply_batch(&mut self, header: &BatchHeader, payload: &[u8], origin: BatchOrigin) {
        let Ok(plain) = plain_records(header, payload, limits::METADATA_BATCH.len()) else {
            return self.report_undecodable(header);
        };
        for record in Records::new(header, &plain) {
            match record {
                Err(_) => return self.report_undecodable(header),
                Ok(record) if header.attributes.is_control() => self.apply_control_record(&record, origin),
                Ok(record) if origin == BatchOrigin::Log && record.offset < self.image.next_offset => {}
                Ok(record) => self.apply_data_record(&record),
            }
        }
    }

    fn report_undecodable(&mut self, header: &BatchHeader) {
        self.report(FoldAnomaly::Undecodable { offset: header.base_offset, error: None });
    }

    fn apply_control_record(&mut self, record: &Record<'_>, origin: BatchOrigin) {
        let kind = record.key.and_then(|key| ControlType::decode_key(key).ok());
        let value = record.value.unwrap_or_default();
        if let Some(trace) = &mut self.trace {
            trace.note_control_record(record.offset, kind, value);
        }
        match kind {
            Some(ControlType::KRaftVoters) => match decode_voters(value) {
                Ok(voters) => {
                    self.image.voters = voters.iter().map(|voter| voter.id).collect();
                    self.voters = Some(voters);
                }
                Err(error) => self.report(FoldAnomaly::Undecodable { offset: record.offset, error: Some(error) }),
            },
            _ if origin == BatchOrigin::Log => {}
            Some(ControlType::SnapshotHeader) => {
                if let Ok(header) = decode_snapshot_header(value) {
                    self.image.timestamp = header.last_contained_log_timestamp;
                }
            }
            Some(ControlType::SnapshotFooter) => self.saw_footer = true,
            _ => {}
        }
    }

    /// Decodes a record, and applies it or holds it back until the open transaction ends.
    fn apply_data_record(&mut self, record: &Record<'_>) {
        let offset = record.offset;
        let decoded = match &mut self.trace {
            Some(trace) => trace.decode(record, self.transaction.is_some()),
            None => MetadataRecord::decode(record.value.unwrap_or_default()),
        };
        let decoded = match decoded {
            Ok(decoded) => decoded,
            Err(error) => return self.report(FoldAnomaly::Undecodable { offset, error: Some(error) }),
        };
        if let MetadataRecord::RegisterBroker(broker) = &decoded {
            self.image.highest_metadata_versions.0.insert(broker.broker_id, broker.highest_level);
        }
        match (decoded, &mut self.transaction) {
            (MetadataRecord::BeginTransaction, _) => self.transaction = Some(vec![]),
            (MetadataRecord::AbortTransaction, _) => self.transaction = None,
            (MetadataRecord::EndTransaction, transaction) => {
                for (offset, record) in transaction.take().unwrap_or_default() {
                    self.apply_to_image(offset, record);
                }
            }
            (record, Some(transaction)) => transaction.push((offset, record)),
            (record, None) => self.apply_to_image(offset, record),
        }
    }

    fn apply_to_image(&mut self, offset: Offset, record: MetadataRecord) {
        if let Some(trace) = &mut self.trace {
            trace.check_before_apply(offset, &record, &self.image);
        }
        if let MetadataRecord::RemoveTopic { topic_id } = &record
            && let Some(name) = self.image.topic_name(*topic_id)
        {
            self.deleted_topics.insert(*topic_id, name.to_owned());
        }
        if let MetadataRecord::Other(kind) = record {
            if kind.is_unknown() {
                self.report(FoldAnomaly::UnknownRecord { offset, kind });
            }
        } else if !self.image.apply(record) {
            self.report(FoldAnomaly::UnknownTarget { offset });
        }
    }

    fn report(&mut self, anomaly: FoldAnomaly) {
        match (&mut self.trace, &anomaly) {
            (Some(trace), FoldAnomaly::Undecodable { offset, .. }) => trace.note_fault(*offset, ReplayFault::Malformed),
            (Some(trace), FoldAnomaly::UnknownTarget { offset }) => {
                trace.note_fault(*offset, ReplayFault::UnknownTarget);
            }
            _ => {}
        }
        if self.anomalies.len() < MAX_ANOMALIES {
            self.anomalies.push(anomaly);
        } else {
            self.anomalies_left_out += 1;
        }
    }
}
