//! Names and decodes the records of `__consumer_offsets` and `__transaction_state`, for `dump` and the viewer.

use super::Payload;
use crate::format::Cursor;
use crate::format::group_record::{ClassicGroupValue, OffsetCommitValue};
use crate::format::transaction_record::{TransactionValue, transactional_id};
use crate::mirror::GROUPS_TOPIC;
use crate::present::dump::Row;
use crate::terms::limits::DUMPED_METADATA_RECORD;

const COMMIT_TYPE: &str = "OffsetCommit";
const TRANSACTION_TYPE: &str = "TransactionLog";

/// The part of Kafka that writes an internal topic.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Coordinator {
    Group,
    Transaction,
}

#[derive(Debug)]
pub(crate) struct CoordinatorRecord {
    /// Kafka's name for this kind of record.
    pub(crate) name: &'static str,
    pub(crate) key: Row,
    /// `None` for a tombstone, and for a value that is not decoded.
    pub(crate) value: Option<Row>,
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
            Self::Transaction => Some(CoordinatorRecord {
                name: TRANSACTION_TYPE,
                key: Row::new("key").with("transactional_id", transactional_id(key?, None).ok()??.0),
                value: value.and_then(transaction_value),
            }),
        }
    }
}

impl CoordinatorRecord {
    /// Returns the key and the value for the viewer. A tombstone keeps its null value, so its key has the name.
    pub(super) fn texts(&self, stored: Option<&[u8]>) -> (String, Option<String>) {
        let name = self.name;
        let key = self.key.values_text();
        let value = match (&self.value, stored) {
            (_, None) => return (format!("{key} ({name})"), None),
            // Their first field shows the kind, and must fit a narrow column.
            (Some(row), _) if matches!(name, COMMIT_TYPE | TRANSACTION_TYPE) => row.fields_text(0),
            (Some(row), _) => format!("{name}  {}", row.fields_text(0)),
            (None, Some(bytes)) => format!("{name}  {}", Payload::summary(bytes)),
        };
        (key, Some(value))
    }
}

fn transaction_value(value: &[u8]) -> Option<Row> {
    let transaction = TransactionValue::decode(value)?;
    // The text repeats each topic, so it can be far longer than the record.
    let text_len: usize = transaction.partitions.iter().map(|(topic, _)| topic.len() + size_of::<String>()).sum();
    if text_len > DUMPED_METADATA_RECORD.len() {
        return None;
    }
    let partitions = transaction.partitions.iter().map(|(topic, number)| format!("{topic}-{number}"));
    let row = Row::new("value")
        .with("state", transaction.state)
        .with("producer_id", transaction.producer_id)
        .with("producer_epoch", transaction.producer_epoch)
        .with("partitions", partitions.collect::<Vec<_>>())
        .with("timeout_ms", transaction.timeout_ms)
        .with("start_timestamp", transaction.start_timestamp)
        .with("update_timestamp", transaction.update_timestamp);
    Some(transaction.tagged.into_iter().fold(row, |row, (name, value)| row.with(name, value)))
}

/// Returns the name of a kind of record, the string after the group in its key, and the epoch that starts its value.
fn group_layout(kind: i16) -> Option<(&'static str, Option<&'static str>, Option<&'static str>)> {
    let member = Some("member");
    let [of_group, of_assignment, of_member] = ["group_epoch", "assignment_epoch", "member_epoch"].map(Some);
    Some(match kind {
        0 => ("LegacyOffsetCommit", Some("topic"), None),
        1 => (COMMIT_TYPE, Some("topic"), None),
        2 => ("GroupMetadata", None, None),
        3 => ("ConsumerGroupMetadata", None, of_group),
        4 => ("ConsumerGroupPartitionMetadata", None, None),
        5 => ("ConsumerGroupMemberMetadata", member, None),
        6 => ("ConsumerGroupTargetAssignmentMetadata", None, of_assignment),
        7 => ("ConsumerGroupTargetAssignmentMember", member, None),
        8 => ("ConsumerGroupCurrentMemberAssignment", member, of_member),
        9 => ("ShareGroupPartitionMetadata", None, None),
        10 => ("ShareGroupMemberMetadata", member, None),
        11 => ("ShareGroupMetadata", None, of_group),
        12 => ("ShareGroupTargetAssignmentMetadata", None, of_assignment),
        13 => ("ShareGroupTargetAssignmentMember", member, None),
        14 => ("ShareGroupCurrentMemberAssignment", member, of_member),
        15 => ("ShareGroupStatePartitionMetadata", None, None),
        16 => ("ConsumerGroupRegularExpression", Some("regex"), None),
        17 => ("StreamsGroupMetadata", None, of_group),
        19 => ("StreamsGroupMemberMetadata", member, None),
        20 => ("StreamsGroupTargetAssignmentMetadata", None, of_assignment),
        21 => ("StreamsGroupTargetAssignmentMember", member, None),
        22 => ("StreamsGroupCurrentMemberAssignment", member, of_member),
        23 => ("StreamsGroupTopology", None, Some("topology_epoch")),
        _ => return None,
    })
}

fn group_record(key: &[u8], value: Option<&[u8]>) -> Option<CoordinatorRecord> {
    let mut from = Cursor::new(key);
    let kind = from.i16().ok()?;
    let (name, second, epoch) = group_layout(kind)?;
    let mut key = Row::new("key").with("group", from.string().ok()?);
    if let Some(field) = second {
        key = key.with(field, from.string().ok()?);
    }
    if matches!(kind, 0 | 1) {
        key = key.with("partition", from.i32().ok()?);
    }
    let value = value.and_then(|bytes| group_value(kind, epoch, bytes));
    Some(CoordinatorRecord { name, key, value })
}

fn group_value(kind: i16, epoch: Option<&'static str>, value: &[u8]) -> Option<Row> {
    let row = Row::new("value");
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
        _ => row.with(epoch?, Cursor::new(value.strip_prefix(&[0, 0])?).i32().ok()?),
    })
}
