//! Collects what decides whether Kafka can replay a metadata log: feature levels, record types and
//! records that contradict earlier ones.

use std::collections::BTreeSet;

use crate::format::control_record::ControlType;
use crate::format::metadata_record::{ConfigRecord, MetadataRecord, RecordType, ResourceType, decode_kraft_version};
use crate::format::record::Record;
use crate::format::{Cursor, FormatError};
use crate::metadata::image::MetadataImage;
use crate::metadata::release_support::{KRAFT_VERSION, newest_record_version};
use crate::terms::{KafkaVersion, Offset};

pub(super) const PRODUCER_IDS_RECORD: u32 = 15;

/// Why Kafka cannot apply a record whose checksum is correct.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReplayFault {
    /// The bytes do not have the layout of the record's type.
    Malformed,
    /// The record changes a topic, partition or broker that no earlier record created.
    UnknownTarget,
    /// The record creates a topic whose name is already in use.
    DuplicateTopic,
    /// The record changes a broker registration that has another epoch.
    WrongBrokerEpoch,
    /// The record begins a transaction inside another one, or ends one that was never begun.
    TransactionOrder,
}

/// A new retention limit of an existing topic that had a higher override, or none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct LoweredLimit {
    pub(crate) topic: String,
    pub(crate) key: String,
    pub(crate) value: u64,
    /// The topic's earlier override, if it had one. A negative value is unlimited.
    pub(crate) previous_value: Option<i64>,
}

/// A record that matters for predicting Kafka's startup, or for explaining deleted records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ReplayEvent {
    Feature {
        name: String,
        level: i16,
    },
    FirstOfType(RecordType),
    /// The record creates a topic whose name is in use. A fault follows.
    DuplicateTopic(String),
    /// The record may shorten a topic's retention.
    LoweredLimit(LoweredLimit),
    /// The record allocates the producer ids below this one.
    NextProducerId(i64),
    Fault(ReplayFault),
}

/// Observes the records of an [`ImageFold`](super::ImageFold).
#[derive(Debug, Clone, Default)]
pub(super) struct ReplayTrace {
    events: Vec<(Offset, ReplayEvent)>,
    /// Records of one type come in long runs, so most records need no lookup in `types`.
    last_type: Option<RecordType>,
    types: BTreeSet<(u32, u32)>,
}

impl ReplayTrace {
    pub(super) fn take_events(&mut self) -> Vec<(Offset, ReplayEvent)> {
        std::mem::take(&mut self.events)
    }

    pub(super) fn note_fault(&mut self, offset: Offset, fault: ReplayFault) {
        self.events.push((offset, ReplayEvent::Fault(fault)));
    }

    /// Notes the level of `kraft.version`, or a fault for a control record that does not belong in a metadata log.
    pub(super) fn note_control_record(&mut self, offset: Offset, kind: Option<ControlType>, value: &[u8]) {
        match kind {
            Some(ControlType::KRaftVersion) if let Ok(level) = decode_kraft_version(value) => {
                self.events.push((offset, ReplayEvent::Feature { name: KRAFT_VERSION.to_owned(), level }));
            }
            Some(
                ControlType::LeaderChange
                | ControlType::SnapshotHeader
                | ControlType::SnapshotFooter
                | ControlType::KRaftVoters,
            ) => {}
            _ => self.note_fault(offset, ReplayFault::Malformed),
        }
    }

    /// Decodes a data record as Kafka does.
    pub(super) fn decode(
        &mut self,
        record: &Record<'_>,
        is_in_transaction: bool,
    ) -> Result<MetadataRecord, FormatError> {
        let value = record.value.unwrap_or_default();
        let kind = MetadataRecord::decode_type(value)?;
        if self.last_type.replace(kind) != Some(kind) && self.types.insert((kind.key, kind.version)) {
            self.events.push((record.offset, ReplayEvent::FirstOfType(kind)));
        }
        // A metadata record has no key.
        if record.key.is_some() {
            self.note_fault(record.offset, ReplayFault::Malformed);
        }
        let decoded = match MetadataRecord::decode(value)? {
            MetadataRecord::Other(kind) if kind.is_unknown() => decode_as_newest(value, kind)?,
            decoded => decoded,
        };
        if kind.key == PRODUCER_IDS_RECORD {
            self.events.push((record.offset, ReplayEvent::NextProducerId(next_producer_id(value)?)));
        }
        let is_out_of_order = match decoded {
            MetadataRecord::BeginTransaction => is_in_transaction,
            MetadataRecord::EndTransaction | MetadataRecord::AbortTransaction => !is_in_transaction,
            _ => false,
        };
        if is_out_of_order {
            self.note_fault(record.offset, ReplayFault::TransactionOrder);
        }
        Ok(decoded)
    }

    /// Checks a record against the image that it is about to change.
    pub(super) fn check_before_apply(&mut self, offset: Offset, record: &MetadataRecord, image: &MetadataImage) {
        match record {
            MetadataRecord::FeatureLevel { name, level } => {
                self.events.push((offset, ReplayEvent::Feature { name: name.clone(), level: *level }));
            }
            MetadataRecord::Topic { name, .. } if image.topic(name).is_some() => {
                self.events.push((offset, ReplayEvent::DuplicateTopic(name.clone())));
                self.note_fault(offset, ReplayFault::DuplicateTopic);
            }
            MetadataRecord::Config(config)
                if config.resource_type == ResourceType::Topic
                    && matches!(config.key.as_str(), "retention.ms" | "retention.bytes") =>
            {
                self.events
                    .extend(lowered_limit(config, image).map(|limit| (offset, ReplayEvent::LoweredLimit(limit))));
            }
            MetadataRecord::BrokerRegistrationChange(change) => {
                let broker = image.broker(change.broker_id);
                if broker.is_some_and(|broker| broker.broker_epoch != change.broker_epoch) {
                    self.note_fault(offset, ReplayFault::WrongBrokerEpoch);
                }
            }
            _ => {}
        }
    }
}

/// Returns the retention limit that `config` sets on an existing topic, unless its override was already as low.
fn lowered_limit(config: &ConfigRecord, image: &MetadataImage) -> Option<LoweredLimit> {
    let topic = &config.resource_name;
    // A new topic gets its overrides before its partitions.
    if image.topic(topic)?.partitions.numbered().is_empty() {
        return None;
    }
    let value: u64 = config.value.as_ref()?.parse().ok()?;
    let previous = image.topic_config(topic, &config.key).and_then(|text| text.parse::<i64>().ok());
    let is_lower = previous.is_none_or(|limit| limit < 0 || limit.unsigned_abs() > value);
    is_lower.then(|| LoweredLimit { topic: topic.clone(), key: config.key.clone(), value, previous_value: previous })
}

/// Returns the first id that a `ProducerIdsRecord` leaves free. It follows the frame, a broker's id and its epoch. The
/// *frame* of a metadata record is three varints: the frame version, the record's type and that type's version.
pub(super) fn next_producer_id(value: &[u8]) -> Result<i64, FormatError> {
    let mut fields = Cursor::new(value);
    fields.bytes(3 + 4 + 8)?;
    fields.i64()
}

/// Decodes a record of an unknown version with the newest layout of its type. Kafka does not check
/// the version, so such a record loads if and only if its fields fit that layout.
fn decode_as_newest(value: &[u8], kind: RecordType) -> Result<MetadataRecord, FormatError> {
    let newest = newest_record_version(KafkaVersion::NEWEST_KNOWN, kind.key);
    match (value, newest) {
        // Each number of the frame takes one byte if it is below 128.
        ([frame, key, version, fields @ ..], Some(newest)) if *version < 128 && *key < 128 => {
            MetadataRecord::decode(&[&[*frame, *key, newest], fields].concat())
        }
        _ => Ok(MetadataRecord::Other(kind)),
    }
}
