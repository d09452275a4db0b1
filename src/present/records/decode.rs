//! Decodes the records that Kafka writes for itself.

use super::coordinator::Coordinator;
use crate::cluster::secrets::shown_config;
use crate::format::Cursor;
use crate::format::control_record::ControlType;
use crate::format::file_name::METADATA_TOPIC;
use crate::format::metadata_record::{
    MetadataRecord, decode_kraft_version, decode_leader_change, decode_snapshot_header, decode_voters, record_type_name,
};
use crate::format::record::Record;
use crate::format::record_batch::BatchHeader;
use crate::present::dump::Row;
use crate::terms::{Uuid, limits};

/// Returns the key and the value of one of Kafka's own records as text. A value of `None` is shown as it is stored.
pub(crate) fn decoded(topic: &str, header: &BatchHeader, record: &Record<'_>) -> Option<(String, Option<String>)> {
    // A metadata record can hold a secret, so its bytes are not shown even if they cannot be decoded.
    let of_row = |row: Result<Row, String>| {
        let value = row.map_or_else(|cause| cause, |row| row.fields_text(2));
        Some((String::new(), Some(value)))
    };
    match topic {
        _ if header.attributes.is_control() => of_row(control_row(record)),
        METADATA_TOPIC if record.value?.len() > limits::DUMPED_METADATA_RECORD.len() => {
            of_row(Err("(too large to decode)".to_owned()))
        }
        METADATA_TOPIC => of_row(metadata_row(record)),
        _ => {
            let decoded = Coordinator::of(topic)?.decode(record.key, record.value)?;
            Some(decoded.texts(record.value))
        }
    }
}

pub(crate) fn base_row(kind: &'static str, record: &Record<'_>) -> Row {
    Row::new(kind).with("offset", record.offset).with("timestamp", record.timestamp)
}

pub(crate) fn control_row(record: &Record<'_>) -> Result<Row, String> {
    let key = record.key.unwrap_or_default();
    let kind = ControlType::decode_key(key).map_err(|error| error.to_string())?;
    let row = base_row("control_record", record).with("type", kind.to_string());
    let value = record.value.unwrap_or_default();
    let fail = |error: crate::format::FormatError| format!("value of {kind}: {error}");
    Ok(match kind {
        ControlType::Abort | ControlType::Commit => {
            let mut cursor = Cursor::new(value);
            cursor.i16().map_err(fail)?;
            row.with("coordinator_epoch", cursor.i32().map_err(fail)?)
        }
        ControlType::LeaderChange => row.with("leader_id", decode_leader_change(value).map_err(fail)?.leader_id),
        ControlType::SnapshotHeader => {
            let header = decode_snapshot_header(value).map_err(fail)?;
            row.with("last_contained_log_timestamp", header.last_contained_log_timestamp)
        }
        ControlType::KRaftVersion => row.with("kraft_version", decode_kraft_version(value).map_err(fail)?),
        ControlType::KRaftVoters => {
            let voters = decode_voters(value).map_err(fail)?;
            let voters: Vec<_> = voters.iter().map(ToString::to_string).collect();
            row.with("voters", voters.join(", "))
        }
        ControlType::SnapshotFooter | ControlType::Unknown(_) => row,
    })
}

pub(crate) fn metadata_row(record: &Record<'_>) -> Result<Row, String> {
    let value = record.value.unwrap_or_default();
    let fail = |error: crate::format::FormatError| format!("record at offset {}: {error}", record.offset);
    let kind = MetadataRecord::decode_type(value).map_err(fail)?;
    let name = record_type_name(kind.key).map_or_else(|| kind.key.to_string(), str::to_owned);
    let row = base_row("metadata_record", record).with("type", name).with("version", kind.version);
    Ok(metadata_fields(row, MetadataRecord::decode(value).map_err(fail)?))
}

fn metadata_fields(row: Row, record: MetadataRecord) -> Row {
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
            let shown = config.value.as_deref().map(|value| shown_config(&config.key, value));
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
