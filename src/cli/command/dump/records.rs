//! Dumps the records of a batch.

use super::record_row::{Headers, RecordRow};
use super::report::{Report, Severity};
use crate::cluster::ConfigKey;
use crate::format::Cursor;
use crate::format::compression::DecompressError;
use crate::format::control_record::ControlType;
use crate::format::legacy_message::MessageRef;
use crate::format::metadata_record::{
    MetadataRecord, ResourceType, decode_kraft_version, decode_leader_change,
    decode_snapshot_header, decode_voters, record_type_name,
};
use crate::format::record::{Record, RecordError, Records, plain_records};
use crate::format::record_batch::BatchHeader;
use crate::ops::OpError;
use crate::present::dump::Row;
use crate::settings::shown_setting;
use crate::terms::Uuid;
use crate::terms::limits::{DECOMPRESSED_BATCH, DUMPED_METADATA_RECORD};

/// How record values are decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RecordKind {
    /// The values are application data, and are shown as they are.
    Data,
    /// The values are KRaft metadata records.
    Metadata,
}

/// Reports the records of the batch at `position`.
pub(super) fn dump_records(
    header: &BatchHeader,
    payload: &[u8],
    kind: RecordKind,
    position: u64,
    report: &mut Report<'_>,
) -> Result<(), OpError> {
    let plain = match plain_records(header, payload, DECOMPRESSED_BATCH.len()) {
        Ok(plain) => plain,
        Err(error) => {
            let code = match error {
                RecordError::Decompress(DecompressError::TooLarge { .. }) => "batch_too_long",
                _ => "record_invalid",
            };
            return Ok(report.finding(code, Severity::Warning, position, error.to_string())?);
        }
    };
    let is_control = header.attributes.is_control();
    for record in Records::new(header, &plain) {
        let row = match record {
            Err(error) => Err(error.to_string()),
            Ok(record) if !is_control && kind == RecordKind::Data => {
                report.row(&RecordRow {
                    head: base_row("record", &record).with("sequence", record.sequence),
                    key: record.key,
                    value: record.value,
                    headers: Some(Headers(|| record.headers())),
                })?;
                continue;
            }
            // The decoded fields take many times the size of the record.
            Ok(record) if record.value.map_or(0, <[u8]>::len) > DUMPED_METADATA_RECORD.len() => {
                let text = format!(
                    "The record at offset {} is larger than the limit of {DUMPED_METADATA_RECORD}.",
                    record.offset
                );
                report.finding("batch_too_long", Severity::Warning, position, text)?;
                continue;
            }
            Ok(record) if is_control => control_row(&record),
            Ok(record) => metadata_row(&record),
        };
        match row {
            Ok(row) => report.row(&row)?,
            Err(text) => report.finding("record_invalid", Severity::Warning, position, text)?,
        }
    }
    Ok(())
}

/// Reports a message of magic 0 or 1.
pub(super) fn dump_message(
    message: MessageRef<'_>,
    report: &mut Report<'_>,
) -> Result<(), OpError> {
    let head = Row::new("record")
        .with("offset", message.offset)
        .with("timestamp", message.timestamp);
    Ok(report.row(&RecordRow {
        head,
        key: message.key,
        value: message.value,
        headers: None::<Headers<fn() -> std::iter::Empty<_>>>,
    })?)
}

fn base_row(kind: &'static str, record: &Record<'_>) -> Row {
    Row::new(kind)
        .with("offset", record.offset)
        .with("timestamp", record.timestamp)
}

fn control_row(record: &Record<'_>) -> Result<Row, String> {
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
        ControlType::LeaderChange => row.with(
            "leader_id",
            decode_leader_change(value).map_err(fail)?.leader_id,
        ),
        ControlType::SnapshotHeader => {
            let header = decode_snapshot_header(value).map_err(fail)?;
            row.with(
                "last_contained_log_timestamp",
                header.last_contained_log_timestamp,
            )
        }
        ControlType::KRaftVersion => {
            row.with("kraft_version", decode_kraft_version(value).map_err(fail)?)
        }
        ControlType::KRaftVoters => {
            let voters = decode_voters(value).map_err(fail)?;
            let voters: Vec<_> = voters.iter().map(ToString::to_string).collect();
            row.with("voters", voters.join(", "))
        }
        ControlType::SnapshotFooter | ControlType::Unknown(_) => row,
    })
}

fn metadata_row(record: &Record<'_>) -> Result<Row, String> {
    let value = record.value.unwrap_or_default();
    let fail =
        |error: crate::format::FormatError| format!("record at offset {}: {error}", record.offset);
    let kind = MetadataRecord::decode_type(value).map_err(fail)?;
    let name = record_type_name(kind.key).map_or_else(|| kind.key.to_string(), str::to_owned);
    let row = base_row("metadata_record", record)
        .with("type", name)
        .with("version", kind.version);
    Ok(metadata_fields(
        row,
        MetadataRecord::decode(value).map_err(fail)?,
    ))
}

fn metadata_fields(row: Row, record: MetadataRecord) -> Row {
    match record {
        MetadataRecord::Topic { name, topic_id } => row
            .with("name", name)
            .with("topic_id", topic_id.to_string()),
        MetadataRecord::RemoveTopic { topic_id } => row.with("topic_id", topic_id.to_string()),
        MetadataRecord::Partition(it) => row
            .with("topic_id", it.topic_id.to_string())
            .with("partition", it.partition)
            .with("replicas", it.replicas)
            .with("isr", it.isr)
            .with("leader", it.leader)
            .with("leader_epoch", it.leader_epoch)
            .with("partition_epoch", it.partition_epoch)
            .with("directories", uuids(&it.directories))
            .with("elr", it.elr)
            .with("last_known_elr", it.last_known_elr),
        MetadataRecord::PartitionChange(it) => row
            .with("topic_id", it.topic_id.to_string())
            .with("partition", it.partition)
            .with("replicas", it.replicas)
            .with("isr", it.isr)
            .with("leader", it.leader)
            .with("directories", it.directories.map(|ids| uuids(&ids)))
            .with("elr", it.elr)
            .with("last_known_elr", it.last_known_elr),
        MetadataRecord::ClientQuota(it) => {
            let part = |(kind, name): &(String, Option<String>)| {
                format!("{kind}={}", name.as_deref().unwrap_or("<default>"))
            };
            row.with("entity", it.entity.iter().map(part).collect::<Vec<_>>())
                .with("key", it.key.as_str())
                .with("value", it.value.map(|value| value.to_string()))
        }
        MetadataRecord::ClearElr { topic } => row.with("topic", topic),
        MetadataRecord::Config(it) => {
            let value = it.value.as_deref();
            let shown = value.map(|value| match it.resource_type {
                ResourceType::Topic if is_kafkas_topic_key(&it.key) => value,
                _ => shown_setting(&it.key, value).1,
            });
            row.with("resource_type", it.resource_type.to_string())
                .with("resource", it.resource_name.as_str())
                .with("key", it.key.as_str())
                .with("value", shown)
        }
        MetadataRecord::RegisterBroker(it) => row
            .with("broker_id", it.broker_id)
            .with("broker_epoch", it.broker_epoch)
            .with("incarnation_id", it.incarnation_id.to_string())
            .with("rack", it.rack)
            .with("fenced", it.fenced)
            .with("log_dirs", uuids(&it.log_dirs)),
        MetadataRecord::UnregisterBroker { broker_id } => row.with("broker_id", broker_id),
        MetadataRecord::FenceBroker { broker_id, fenced } => {
            row.with("broker_id", broker_id).with("fenced", fenced)
        }
        MetadataRecord::BrokerRegistrationChange(it) => row
            .with("broker_id", it.broker_id)
            .with("broker_epoch", it.broker_epoch)
            .with("fencing", format!("{:?}", it.fenced).to_ascii_lowercase())
            .with("log_dirs", uuids(&it.log_dirs)),
        MetadataRecord::FeatureLevel { name, level } => row.with("name", name).with("level", level),
        MetadataRecord::BeginTransaction
        | MetadataRecord::EndTransaction
        | MetadataRecord::AbortTransaction
        | MetadataRecord::Other(_) => row,
    }
}

fn is_kafkas_topic_key(key: &str) -> bool {
    ConfigKey::why_not_a_topic_key(key).is_none() && !key.starts_with("confluent.")
}

fn uuids(ids: &[Uuid]) -> Vec<String> {
    ids.iter().map(ToString::to_string).collect()
}
