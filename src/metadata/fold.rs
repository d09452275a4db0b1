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

/// The maximum number of findings that are kept. The rest are only counted.
const MAX_FINDINGS: usize = 100;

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
pub enum FoldFinding {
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
    Dangling { offset: Offset },
}

impl fmt::Display for FoldFinding {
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
            Self::Dangling { offset } => write!(
                f,
                "the record at offset {offset} changes something that does not exist, so an \
                 earlier record is missing"
            ),
        }
    }
}

/// A replay in progress: the image so far, the records of any open transaction, and the anomalies that were found.
#[derive(Debug, Clone, Default)]
pub struct ImageFold {
    pub(super) image: MetadataImage,
    limit: Option<Offset>,
    /// Batches of an older epoch are skipped, because Kafka would truncate them in favor of the snapshot.
    snapshot_epoch: Option<LeaderEpoch>,
    transaction: Option<Vec<(Offset, MetadataRecord)>>,
    pub(super) findings: Vec<FoldFinding>,
    pub(super) findings_left_out: u64,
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

    /// Returns a fold that leaves out records from `high_watermark` on.
    pub(crate) fn up_to(high_watermark: Offset) -> Self {
        Self { limit: Some(high_watermark), ..Self::default() }
    }

    /// Returns a fold that also collects [`ReplayEvent`]s.
    pub(super) fn traced() -> Self {
        Self { trace: Some(ReplayTrace::default()), ..Self::default() }
    }

    /// Returns the events since the last call, each with the offset of its record.
    pub(super) fn take_events(&mut self) -> Vec<(Offset, ReplayEvent)> {
        self.trace.as_mut().map_or_default(ReplayTrace::take)
    }

    pub(super) fn is_in_transaction(&self) -> bool {
        self.transaction.is_some()
    }

    /// Folds a batch of the log as if it began at `base_offset`, whatever its leader epoch is.
    pub(super) fn replay_batch(&mut self, batch: &Batch<'_>, base_offset: Offset) {
        let header = BatchHeader { base_offset, ..*batch.header() };
        self.append(&header, batch.payload());
    }

    /// Folds a batch of a snapshot. All snapshot batches must come before any log batch.
    pub fn snapshot_batch(&mut self, batch: &Batch<'_>) {
        self.records(batch.header(), batch.payload(), true);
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
    pub(crate) fn log_batch(&mut self, batch: &Batch<'_>) {
        let header = batch.header();
        let expected = self.image.next_offset;
        let is_older = Some(header.partition_leader_epoch) < self.snapshot_epoch;
        let is_known = header.last_offset() < expected;
        let is_beyond = self.limit.is_some_and(|limit| header.last_offset() >= limit);
        if is_older || is_known || is_beyond {
            return;
        }
        if header.base_offset > expected {
            self.found(FoldFinding::Gap { from: expected, to: header.base_offset });
        }
        self.append(header, batch.payload());
    }

    fn append(&mut self, header: &BatchHeader, payload: &[u8]) {
        self.records(header, payload, false);
        self.image.next_offset = header.next_offset();
        self.image.epoch = header.partition_leader_epoch;
        self.image.timestamp = self.image.timestamp.max(header.max_timestamp);
    }

    pub(crate) fn image(&self) -> &MetadataImage {
        &self.image
    }

    /// Returns the image, without the records of an unfinished transaction.
    pub fn finish(self) -> MetadataImage {
        self.image
    }

    /// Applies the records of one batch. A log batch may overlap the snapshot, whose records are not applied twice.
    fn records(&mut self, header: &BatchHeader, payload: &[u8], is_snapshot: bool) {
        let Ok(plain) = plain_records(header, payload, limits::METADATA_BATCH.len()) else {
            return self.undecodable(header);
        };
        for record in Records::new(header, &plain) {
            match record {
                Err(_) => return self.undecodable(header),
                Ok(record) if header.attributes.is_control() => self.control(&record, is_snapshot),
                Ok(record) if !is_snapshot && record.offset < self.image.next_offset => {}
                Ok(record) => self.record(&record),
            }
        }
    }

    fn undecodable(&mut self, header: &BatchHeader) {
        self.found(FoldFinding::Undecodable { offset: header.base_offset, error: None });
    }

    fn control(&mut self, record: &Record<'_>, is_snapshot: bool) {
        let kind = record.key.and_then(|key| ControlType::decode_key(key).ok());
        let value = record.value.unwrap_or_default();
        if let Some(trace) = &mut self.trace {
            trace.control(record.offset, kind, value);
        }
        match kind {
            Some(ControlType::KRaftVoters) => match decode_voters(value) {
                Ok(voters) => {
                    self.image.voters = voters.iter().map(|voter| voter.id).collect();
                    self.voters = Some(voters);
                }
                Err(error) => self.found(FoldFinding::Undecodable { offset: record.offset, error: Some(error) }),
            },
            _ if !is_snapshot => {}
            Some(ControlType::SnapshotHeader) => {
                if let Ok(header) = decode_snapshot_header(value) {
                    self.image.timestamp = header.last_contained_log_timestamp;
                }
            }
            Some(ControlType::SnapshotFooter) => self.saw_footer = true,
            _ => {}
        }
    }

    fn record(&mut self, record: &Record<'_>) {
        let offset = record.offset;
        let decoded = match &mut self.trace {
            Some(trace) => trace.decode(record, self.transaction.is_some()),
            None => MetadataRecord::decode(record.value.unwrap_or_default()),
        };
        let decoded = match decoded {
            Ok(decoded) => decoded,
            Err(error) => return self.found(FoldFinding::Undecodable { offset, error: Some(error) }),
        };
        if let MetadataRecord::RegisterBroker(broker) = &decoded {
            self.image.highest_levels.0.insert(broker.broker_id, broker.highest_level);
        }
        match (decoded, &mut self.transaction) {
            (MetadataRecord::BeginTransaction, _) => self.transaction = Some(vec![]),
            (MetadataRecord::AbortTransaction, _) => self.transaction = None,
            (MetadataRecord::EndTransaction, transaction) => {
                for (offset, record) in transaction.take().unwrap_or_default() {
                    self.apply(offset, record);
                }
            }
            (record, Some(transaction)) => transaction.push((offset, record)),
            (record, None) => self.apply(offset, record),
        }
    }

    fn apply(&mut self, offset: Offset, record: MetadataRecord) {
        if let Some(trace) = &mut self.trace {
            trace.before_apply(offset, &record, &self.image);
        }
        if let MetadataRecord::RemoveTopic { topic_id } = &record
            && let Some(name) = self.image.topic_name(*topic_id)
        {
            self.deleted_topics.insert(*topic_id, name.to_owned());
        }
        if let MetadataRecord::Other(kind) = record {
            if kind.is_unknown() {
                self.found(FoldFinding::UnknownRecord { offset, kind });
            }
        } else if !self.image.apply(record) {
            self.found(FoldFinding::Dangling { offset });
        }
    }

    fn found(&mut self, finding: FoldFinding) {
        match (&mut self.trace, &finding) {
            (Some(trace), FoldFinding::Undecodable { offset, .. }) => trace.fault(*offset, ReplayFault::Malformed),
            (Some(trace), FoldFinding::Dangling { offset }) => trace.fault(*offset, ReplayFault::UnknownTarget),
            _ => {}
        }
        if self.findings.len() < MAX_FINDINGS {
            self.findings.push(finding);
        } else {
            self.findings_left_out += 1;
        }
    }
}
