//! Encodes metadata records and whole snapshots.
//!
//! ```text
//! snapshot  control batch  header; for a dynamic quorum also the KRaft version and the voters
//!           data batches   one record for each value, with a null key
//!           control batch  footer
//! ```
//!
//! Batches are uncompressed, have no producer, and count their offsets from 0.

use ring::digest::{SHA256, digest};

use super::{PartitionRecord, PartitionTransition, Voter};
use crate::format::control_record::ControlType;
use crate::format::cursor::put_unsigned_varint;
use crate::format::record::NewRecord;
use crate::format::record_batch::{Attributes, BatchHeader, MAGIC, encode_batch};
use crate::terms::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp, Uuid};

/// A data batch ends once its records reach this size. Kafka's limit is 8 MiB.
const BATCH_BYTES: usize = 1 << 20;
const TOPIC_RESOURCE: u8 = 2;
const BROKER_RESOURCE: u8 = 4;

/// The fields of a flexible message, in order.
struct Fields(Vec<u8>);

impl Fields {
    /// Starts a record with its frame. `key` is the record's type, as `record_type_name` lists them.
    fn record(key: u8, version: u8) -> Self {
        Self(vec![1, key, version])
    }

    /// Starts the value of a control record with its version, 0.
    fn control() -> Self {
        Self(vec![0, 0])
    }

    fn bytes(mut self, bytes: &[u8]) -> Self {
        self.0.extend(bytes);
        self
    }

    fn unsigned_varint(mut self, number: usize) -> Self {
        put_unsigned_varint(&mut self.0, u32::try_from(number).unwrap_or(u32::MAX));
        self
    }

    fn compact_length(self, length: usize) -> Self {
        self.unsigned_varint(length + 1)
    }

    fn text(self, text: &str) -> Self {
        self.compact_length(text.len()).bytes(text.as_bytes())
    }

    fn nullable_text(self, text: Option<&str>) -> Self {
        match text {
            Some(text) => self.text(text),
            None => self.unsigned_varint(0),
        }
    }

    fn array<T>(self, items: &[T], item: impl Fn(Self, &T) -> Self) -> Self {
        items.iter().fold(self.compact_length(items.len()), item)
    }

    fn brokers(self, ids: &[i32]) -> Self {
        self.array(ids, |fields, id| fields.bytes(&id.to_be_bytes()))
    }

    fn no_tags(self) -> Self {
        self.bytes(&[0])
    }

    fn end(self) -> Vec<u8> {
        self.no_tags().0
    }
}

pub(crate) fn feature_level(name: &str, level: i16) -> Vec<u8> {
    Fields::record(12, 0).text(name).bytes(&level.to_be_bytes()).end()
}

pub(crate) fn topic(name: &str, id: Uuid) -> Vec<u8> {
    Fields::record(2, 0).text(name).bytes(&id.0).end()
}

/// Returns a `PartitionRecord` in the lowest version that has its fields: 1 for directories, and 2 for eligible leader
/// replicas.
pub(crate) fn partition(record: &PartitionRecord, transition: &PartitionTransition) -> Vec<u8> {
    let mut tagged: Vec<(u8, Vec<u8>)> = Vec::new();
    if transition.is_recovering {
        tagged.push((0, vec![1]));
    }
    let mut version = u8::from(!record.directories.is_empty());
    for (tag, ids) in [(1, &record.elr), (2, &record.last_known_elr)] {
        if !ids.is_empty() {
            tagged.push((tag, Fields(Vec::new()).brokers(ids).0));
            version = 2;
        }
    }
    let mut fields = Fields::record(3, version)
        .bytes(&record.partition.to_be_bytes())
        .bytes(&record.topic_id.0)
        .brokers(&record.replicas)
        .brokers(&record.isr)
        .brokers(&transition.removing)
        .brokers(&transition.adding)
        .bytes(&record.leader.to_be_bytes())
        .bytes(&record.leader_epoch.0.to_be_bytes())
        .bytes(&record.partition_epoch.to_be_bytes());
    if version > 0 {
        fields = fields.array(&record.directories, |fields, id| fields.bytes(&id.0));
    }
    let tag =
        |fields: Fields, (tag, value): &(u8, Vec<u8>)| fields.bytes(&[*tag]).unsigned_varint(value.len()).bytes(value);
    tagged.iter().fold(fields.unsigned_varint(tagged.len()), tag).0
}

/// Returns a `ConfigRecord` that sets one key of a topic.
pub(crate) fn topic_config(topic: &str, key: &str, value: &str) -> Vec<u8> {
    config(TOPIC_RESOURCE, topic, key, Some(value))
}

/// Returns a `ConfigRecord` that sets a dynamic default of all brokers.
pub(crate) fn broker_default(key: &str, value: &str) -> Vec<u8> {
    config(BROKER_RESOURCE, "", key, Some(value))
}

/// Encodes a `ConfigRecord`. Without a value, it removes the setting.
pub(crate) fn config(resource: u8, name: &str, key: &str, value: Option<&str>) -> Vec<u8> {
    Fields::record(4, 0).bytes(&[resource]).text(name).text(key).nullable_text(value).end()
}

pub(crate) fn quota(record: &super::ClientQuotaRecord) -> Vec<u8> {
    Fields::record(14, 0)
        .array(&record.entity, |fields, (kind, name)| fields.text(kind).nullable_text(name.as_deref()).no_tags())
        .text(&record.key)
        .bytes(&record.value.unwrap_or(0.0).to_be_bytes())
        .bytes(&[record.value.is_none().into()])
        .end()
}

/// Encodes the `RegisterBrokerRecord` of a fenced broker with one plaintext listener, and without features or a rack.
pub(crate) fn registration(broker: i32, epoch: i64, host: &str, port: u16) -> Vec<u8> {
    const PLAINTEXT: [u8; 2] = [0, 0];
    const IS_FENCED: [u8; 1] = [1];
    let ids = Fields::record(0, 0).bytes(&broker.to_be_bytes()).bytes(&Uuid::ZERO.0).bytes(&epoch.to_be_bytes());
    let address = ids.compact_length(1).text("PLAINTEXT").text(host).bytes(&port.to_be_bytes());
    address.bytes(&PLAINTEXT).no_tags().compact_length(0).nullable_text(None).bytes(&IS_FENCED).end()
}

/// Encodes the `BrokerRegistrationChangeRecord` that fences or unfences a broker.
pub(crate) fn fencing(broker: i32, epoch: i64, is_fenced: bool) -> Vec<u8> {
    const ONE_BYTE_WITH_TAG_0: [u8; 3] = [1, 0, 1];
    let change: i8 = if is_fenced { 1 } else { -1 };
    let fields = Fields::record(17, 0).bytes(&broker.to_be_bytes()).bytes(&epoch.to_be_bytes());
    fields.bytes(&ONE_BYTE_WITH_TAG_0).bytes(&change.to_be_bytes()).0
}

/// The kinds of resources of an ACL, with Kafka's numbers.
#[derive(Debug, Clone, Copy)]
pub(crate) enum AclResource {
    Topic = 2,
    Group = 3,
    Cluster = 4,
    TransactionalId = 5,
    DelegationToken = 6,
    User = 7,
}

/// The permission and the operation of an ACL.
#[derive(Debug, Clone, Copy)]
pub(crate) enum AclRule {
    DenyAll,
    AllowCreate,
    AllowDescribe,
    AllowClusterAction,
}

/// The bytes of an `AccessControlEntryRecord` up to the end of its id.
pub(crate) const ACL_ID_END: usize = 3 + 16;

/// Returns an `AccessControlEntryRecord` for a literal name and any host. Its id is a hash of the other fields.
pub(crate) fn acl(resource: AclResource, name: &str, principal: &str, rule: AclRule) -> Vec<u8> {
    const LITERAL: u8 = 3;
    const DENY: u8 = 2;
    const ALLOW: u8 = 3;
    let operation_and_permission = match rule {
        AclRule::DenyAll => [2, DENY],
        AclRule::AllowCreate => [5, ALLOW],
        AclRule::AllowDescribe => [8, ALLOW],
        AclRule::AllowClusterAction => [9, ALLOW],
    };
    let pattern = Fields(vec![resource as u8]).text(name).bytes(&[LITERAL]);
    let entry = pattern.text(principal).text("*").bytes(&operation_and_permission).end();
    let id = digest(&SHA256, &entry);
    Fields::record(18, 0).bytes(id.as_ref().get(..16).unwrap_or_default()).bytes(&entry).0
}

/// Returns a `ProducerIdsRecord` that belongs to no broker, as Kafka writes it into a snapshot.
pub(crate) fn producer_ids(next: ProducerId) -> Vec<u8> {
    Fields::record(15, 0)
        .bytes(&(-1_i32).to_be_bytes())
        .bytes(&(-1_i64).to_be_bytes())
        .bytes(&next.0.to_be_bytes())
        .end()
}

fn voters_value(voters: &[Voter]) -> Vec<u8> {
    const SUPPORTS_KRAFT_0_TO_1: [u8; 4] = [0, 0, 0, 1];
    let voter = |fields: Fields, voter: &Voter| {
        fields
            .bytes(&voter.id.to_be_bytes())
            .bytes(&voter.directory_id.0)
            .array(&voter.endpoints, |fields, (name, host, port)| {
                fields.text(name).text(host).bytes(&port.to_be_bytes()).no_tags()
            })
            .bytes(&SUPPORTS_KRAFT_0_TO_1)
            .no_tags()
            .no_tags()
    };
    Fields::control().array(voters, voter).end()
}

/// Returns a snapshot that holds the data records `values`. `voters` makes the quorum a dynamic one.
pub(crate) fn snapshot(
    epoch: LeaderEpoch,
    timestamp: Timestamp,
    voters: Option<&[Voter]>,
    values: &[Vec<u8>],
) -> Vec<u8> {
    let mut file = SnapshotWriter {
        epoch,
        timestamp,
        bytes: Vec::new(),
        next_offset: Offset::ZERO,
        records: Vec::new(),
        count: 0,
    };
    let header = Fields::control().bytes(&timestamp.0.to_be_bytes());
    file.add(Some(ControlType::SnapshotHeader), &header.end());
    if let Some(voters) = voters {
        let version = Fields::control().bytes(&1_i16.to_be_bytes());
        file.add(Some(ControlType::KRaftVersion), &version.end());
        file.add(Some(ControlType::KRaftVoters), &voters_value(voters));
    }
    file.end_batch(Attributes::default().control());
    for value in values {
        file.add(None, value);
        if file.records.len() >= BATCH_BYTES {
            file.end_batch(Attributes::default());
        }
    }
    file.end_batch(Attributes::default());
    file.add(Some(ControlType::SnapshotFooter), &Fields::control().end());
    file.end_batch(Attributes::default().control());
    file.bytes
}

struct SnapshotWriter {
    epoch: LeaderEpoch,
    timestamp: Timestamp,
    bytes: Vec<u8>,
    next_offset: Offset,
    /// The encoded records of the unfinished batch, and their number.
    records: Vec<u8>,
    count: i32,
}

impl SnapshotWriter {
    fn add(&mut self, control: Option<ControlType>, value: &[u8]) {
        let key = control.map(ControlType::encode_key);
        let record = NewRecord {
            offset_delta: self.count,
            key: key.as_ref().map(<[u8; 4]>::as_slice),
            value: Some(value),
            ..NewRecord::default()
        };
        record.encode_into(&mut self.records);
        self.count += 1;
    }

    fn end_batch(&mut self, attributes: Attributes) {
        if self.count == 0 {
            return;
        }
        let header = BatchHeader {
            base_offset: self.next_offset,
            batch_length: 0,
            partition_leader_epoch: self.epoch,
            magic: MAGIC,
            crc: 0,
            attributes,
            last_offset_delta: self.count - 1,
            base_timestamp: self.timestamp,
            max_timestamp: self.timestamp,
            producer_id: ProducerId(-1),
            producer_epoch: ProducerEpoch(-1),
            base_sequence: -1,
            records_count: self.count,
        };
        self.bytes.extend(encode_batch(&header, &self.records));
        self.next_offset = header.next_offset();
        self.records.clear();
        self.count = 0;
    }
}
