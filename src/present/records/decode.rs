//! Decodes the records that Kafka writes for itself, for `dump` and the viewer: control records, metadata records, and
//! the records of `__consumer_offsets` and `__transaction_state`.

use super::Payload;
use crate::format::control_record::ControlType;
use crate::format::file_name::METADATA_TOPIC;
use crate::format::group_record::{ClassicGroupValue, OffsetCommitValue};
use crate::format::metadata_record::{
    MetadataRecord, decode_kraft_version, decode_leader_change, decode_snapshot_header, decode_voters, record_type_name,
};
use crate::format::record::Record;
use crate::format::record_batch::BatchHeader;
use crate::format::transaction_record::{TransactionValue, transactional_id};
use crate::format::{Cursor, FormatError};
use crate::metadata::secrets::redacted_config_value;
use crate::mirror::GROUPS_TOPIC;
use crate::present::dump::DumpRow;
use crate::terms::Uuid;
use crate::terms::limits::DUMPED_METADATA_RECORD;

const COMMIT_TYPE: &str = "OffsetCommit";
const TRANSACTION_TYPE: &str = "TransactionLog";

/// Returns the key and the value of one of Kafka's own records as text. A value of `None` is shown as it is stored.
pub(crate) fn decoded_key_and_value(
    topic: &str,
    header: &BatchHeader,
    record: &Record<'_>,
) -> Option<(String, Option<String>)> {
    /// The viewer has its own columns for the offset and the timestamp.
    const BASE_FIELDS: usize = 2;
    // A metadata record can hold a secret, so its bytes are not shown even if they cannot be decoded.
    let without_key = |row: Result<DumpRow, String>| {
        let value = row.map_or_else(|cause| cause, |row| row.fields_text(BASE_FIELDS));
        Some((String::new(), Some(value)))
    };
    match topic {
        _ if header.attributes.is_control() => without_key(control_row(record)),
        METADATA_TOPIC if record.value?.len() > DUMPED_METADATA_RECORD.len() => {
            without_key(Err("(too large to decode)".to_owned()))
        }
        METADATA_TOPIC => without_key(metadata_row(record)),
        _ => Some(Coordinator::of(topic)?.decode(record.key, record.value)?.texts(record.value)),
    }
}

pub(crate) fn base_row(kind: &'static str, record: &Record<'_>) -> DumpRow {
    DumpRow::new(kind).with("offset", record.offset).with("timestamp", record.timestamp)
}

pub(crate) fn control_row(record: &Record<'_>) -> Result<DumpRow, String> {
    let key = record.key.unwrap_or_default();
    let kind = ControlType::decode_key(key).map_err(|error| error.to_string())?;
    let row = base_row("control_record", record).with("type", kind.to_string());
    let value = record.value.unwrap_or_default();
    let fail = |error: FormatError| format!("value of {kind}: {error}");
    Ok(match kind {
        ControlType::Abort | ControlType::Commit => {
            let mut cursor = Cursor::new(value);
            let _version = cursor.i16().map_err(fail)?;
            row.with("coordinator_epoch", cursor.i32().map_err(fail)?)
        }
        ControlType::LeaderChange => row.with("leader_id", decode_leader_change(value).map_err(fail)?.leader_id),
        ControlType::SnapshotHeader => {
            let header = decode_snapshot_header(value).map_err(fail)?;
            row.with("last_contained_log_timestamp", header.last_contained_log_timestamp)
        }
        ControlType::KRaftVersion => row.with("kraft_version", decode_kraft_version(value).map_err(fail)?),
        ControlType::KRaftVoters => {
            let voters: Vec<_> = decode_voters(value).map_err(fail)?.iter().map(ToString::to_string).collect();
            row.with("voters", voters.join(", "))
        }
        ControlType::SnapshotFooter | ControlType::Unknown(_) => row,
    })
}

pub(crate) fn metadata_row(record: &Record<'_>) -> Result<DumpRow, String> {
    let value = record.value.unwrap_or_default();
    let fail = |error: FormatError| format!("record at offset {}: {error}", record.offset);
    let kind = MetadataRecord::decode_type(value).map_err(fail)?;
    let name = record_type_name(kind.key).map_or_else(|| kind.key.to_string(), str::to_owned);
    let row = base_row("metadata_record", record).with("type", name).with("version", kind.version);
    Ok(metadata_fields(row, MetadataRecord::decode(value).map_err(fail)?))
}

fn metadata_fields(row: DumpRow, record: MetadataRecord) -> DumpRow {
    match record {
        MetadataRecord::Topic { name, topic_id } => row.with("name", name).with("topic_id", topic_id.to_string()),
        MetadataRecord::RemoveTopic { topic_id } => row.with("topic_id", topic_id.to_string()),
        MetadataRecord::Partition(partition) => row
            .with("topic_id", partition.topic_id.to_string())
            .with("partition", partition.partition)
            .with("replicas", partition.replicas)
            .with("isr", partition.isr)
            .with("leader", partition.leader)
            .with("leader_epoch", partition.leader_epoch)
            .with("partition_epoch", partition.partition_epoch)
            .with("directories", uuids(&partition.directories))
            .with("elr", partition.elr)
            .with("last_known_elr", partition.last_known_elr),
        MetadataRecord::PartitionChange(change) => row
            .with("topic_id", change.topic_id.to_string())
            .with("partition", change.partition)
            .with("replicas", change.replicas)
            .with("isr", change.isr)
            .with("leader", change.leader)
            .with("directories", change.directories.map(|ids| uuids(&ids)))
            .with("elr", change.elr)
            .with("last_known_elr", change.last_known_elr),
        MetadataRecord::ClientQuota(quota) => {
            let part =
                |(kind, name): &(String, Option<String>)| format!("{kind}={}", name.as_deref().unwrap_or("<default>"));
            row.with("entity", quota.entity.iter().map(part).collect::<Vec<_>>())
                .with("key", quota.key.as_str())
                .with("value", quota.value.map(|value| value.to_string()))
        }
        MetadataRecord::ClearElr { topic } => row.with("topic", topic),
        MetadataRecord::Config(config) => {
            let shown = config.value.as_deref().map(|value| redacted_config_value(&config.key, value));
            row.with("resource_type", config.resource_type.to_string())
                .with("resource", config.resource_name.as_str())
                .with("key", config.key.as_str())
                .with("value", shown)
        }
        MetadataRecord::RegisterBroker(broker) => row
            .with("broker_id", broker.broker_id)
            .with("broker_epoch", broker.broker_epoch)
            .with("incarnation_id", broker.incarnation_id.to_string())
            .with("rack", broker.rack)
            .with("fenced", broker.fenced)
            .with("log_dirs", uuids(&broker.log_dirs)),
        MetadataRecord::UnregisterBroker { broker_id } => row.with("broker_id", broker_id),
        MetadataRecord::FenceBroker { broker_id, fenced } => row.with("broker_id", broker_id).with("fenced", fenced),
        MetadataRecord::BrokerRegistrationChange(change) => row
            .with("broker_id", change.broker_id)
            .with("broker_epoch", change.broker_epoch)
            .with("fencing", format!("{:?}", change.fenced).to_ascii_lowercase())
            .with("log_dirs", uuids(&change.log_dirs)),
        MetadataRecord::FeatureLevel { name, level } => row.with("name", name).with("level", level),
        MetadataRecord::BeginTransaction
        | MetadataRecord::EndTransaction
        | MetadataRecord::AbortTransaction
        | MetadataRecord::Other(_) => row,
    }
}

fn uuids(ids: &[Uuid]) -> Vec<String> {
    ids.iter().map(ToString::to_string).collect()
}

/// The part of Kafka that writes an internal topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Coordinator {
    Group,
    Transaction,
}

impl Coordinator {
    pub(crate) fn of(topic: &str) -> Option<Self> {
        match topic {
            GROUPS_TOPIC => Some(Self::Group),
            "__transaction_state" => Some(Self::Transaction),
            _ => None,
        }
    }

    /// Returns `None` if the key is malformed or of an unknown kind.
    pub(crate) fn decode(self, key: Option<&[u8]>, value: Option<&[u8]>) -> Option<CoordinatorRecord> {
        let value = value.filter(|bytes| bytes.len() <= DUMPED_METADATA_RECORD.len());
        match self {
            Self::Group => group_record(key?, value),
            // `transactional_id` gets no value, because only the id in the key is needed from it.
            Self::Transaction => Some(CoordinatorRecord {
                name: TRANSACTION_TYPE,
                key: DumpRow::new("key").with("transactional_id", transactional_id(key?, None).ok()??.0),
                value: value.and_then(transaction_value),
            }),
        }
    }
}

#[derive(Debug)]
pub(crate) struct CoordinatorRecord {
    /// Kafka's name for this kind of record.
    pub(crate) name: &'static str,
    pub(crate) key: DumpRow,
    /// `None` for a tombstone, and for a value that is not decoded.
    pub(crate) value: Option<DumpRow>,
}

impl CoordinatorRecord {
    /// Returns the key and the value for the viewer. A tombstone keeps its null value, so its key has the name.
    fn texts(&self, stored: Option<&[u8]>) -> (String, Option<String>) {
        let name = self.name;
        let key = self.key.values_text();
        let value = match (&self.value, stored) {
            (_, None) => return (format!("{key} ({name})"), None),
            // Their first field shows the kind, and must fit a narrow column.
            (Some(row), _) if matches!(name, COMMIT_TYPE | TRANSACTION_TYPE) => row.fields_text(0),
            (Some(row), _) => format!("{name}  {}", row.fields_text(0)),
            (None, Some(bytes)) => format!("{name}  {}", Payload::hex_summary(bytes)),
        };
        (key, Some(value))
    }
}

fn transaction_value(value: &[u8]) -> Option<DumpRow> {
    let transaction = TransactionValue::decode(value)?;
    // The text repeats each topic, so it can be far longer than the record.
    let text_len: usize = transaction.partitions.iter().map(|(topic, _)| topic.len() + size_of::<String>()).sum();
    if text_len > DUMPED_METADATA_RECORD.len() {
        return None;
    }
    let partitions = transaction.partitions.iter().map(|(topic, number)| format!("{topic}-{number}"));
    let row = DumpRow::new("value")
        .with("state", transaction.state)
        .with("producer_id", transaction.producer_id)
        .with("producer_epoch", transaction.producer_epoch)
        .with("partitions", partitions.collect::<Vec<_>>())
        .with("timeout_ms", transaction.timeout_ms)
        .with("start_timestamp", transaction.start_timestamp)
        .with("update_timestamp", transaction.update_timestamp);
    Some(transaction.tagged.into_iter().fold(row, |row, (name, value)| row.with(name, value)))
}

/// Describes a kind of record of `__consumer_offsets`, by the number that starts its key. Returns Kafka's name for it,
/// the name of the string that follows the group in the key, and the name of the epoch that starts the value.
fn group_layout(kind: i16) -> Option<(&'static str, Option<&'static str>, Option<&'static str>)> {
    let member = Some("member");
    let [group_epoch, assignment_epoch, member_epoch] = ["group_epoch", "assignment_epoch", "member_epoch"].map(Some);
    Some(match kind {
        0 => ("LegacyOffsetCommit", Some("topic"), None),
        1 => (COMMIT_TYPE, Some("topic"), None),
        2 => ("GroupMetadata", None, None),
        3 => ("ConsumerGroupMetadata", None, group_epoch),
        4 => ("ConsumerGroupPartitionMetadata", None, None),
        5 => ("ConsumerGroupMemberMetadata", member, None),
        6 => ("ConsumerGroupTargetAssignmentMetadata", None, assignment_epoch),
        7 => ("ConsumerGroupTargetAssignmentMember", member, None),
        8 => ("ConsumerGroupCurrentMemberAssignment", member, member_epoch),
        9 => ("ShareGroupPartitionMetadata", None, None),
        10 => ("ShareGroupMemberMetadata", member, None),
        11 => ("ShareGroupMetadata", None, group_epoch),
        12 => ("ShareGroupTargetAssignmentMetadata", None, assignment_epoch),
        13 => ("ShareGroupTargetAssignmentMember", member, None),
        14 => ("ShareGroupCurrentMemberAssignment", member, member_epoch),
        15 => ("ShareGroupStatePartitionMetadata", None, None),
        16 => ("ConsumerGroupRegularExpression", Some("regex"), None),
        17 => ("StreamsGroupMetadata", None, group_epoch),
        19 => ("StreamsGroupMemberMetadata", member, None),
        20 => ("StreamsGroupTargetAssignmentMetadata", None, assignment_epoch),
        21 => ("StreamsGroupTargetAssignmentMember", member, None),
        22 => ("StreamsGroupCurrentMemberAssignment", member, member_epoch),
        23 => ("StreamsGroupTopology", None, Some("topology_epoch")),
        _ => return None,
    })
}

fn group_record(key: &[u8], value: Option<&[u8]>) -> Option<CoordinatorRecord> {
    let mut cursor = Cursor::new(key);
    let kind = cursor.i16().ok()?;
    let (name, second_key_field, epoch_field) = group_layout(kind)?;
    let mut key = DumpRow::new("key").with("group", cursor.string().ok()?);
    if let Some(field) = second_key_field {
        key = key.with(field, cursor.string().ok()?);
    }
    // Kinds 0 and 1 are offset commits.
    if matches!(kind, 0 | 1) {
        key = key.with("partition", cursor.i32().ok()?);
    }
    let value = value.and_then(|bytes| group_value(kind, epoch_field, bytes));
    Some(CoordinatorRecord { name, key, value })
}

fn group_value(kind: i16, epoch_field: Option<&'static str>, value: &[u8]) -> Option<DumpRow> {
    let row = DumpRow::new("value");
    Some(match kind {
        0 | 1 => {
            let commit = OffsetCommitValue::decode(value).ok()?;
            row.with("committed_offset", commit.offset)
                .with("leader_epoch", commit.leader_epoch)
                .with("commit_timestamp", commit.commit_timestamp)
                .with("metadata", commit.metadata)
        }
        2 => {
            let group = ClassicGroupValue::decode(value).ok()?;
            row.with("generation", group.generation)
                .with("protocol_type", group.protocol_type)
                .with("client_ids", group.members)
        }
        // Only version 0 of these values exists.
        _ => row.with(epoch_field?, Cursor::new(value.strip_prefix(&[0, 0])?).i32().ok()?),
    })
}
