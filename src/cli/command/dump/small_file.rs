//! Dumps producer snapshots, checkpoints and the other files that are read whole.

use std::path::Path;

use super::report::{Report, Severity};
use super::source::Source;
use crate::format::checkpoint::{CheckpointError, CheckpointFailure};
use crate::format::clean_shutdown::parse_broker_epoch;
use crate::format::meta_properties::{MetaProperties, MetaPropertiesVersion};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::partition_metadata::PartitionMetadata;
use crate::format::properties::Properties;
use crate::format::quorum_state::QuorumState;
use crate::format::{leader_epoch_checkpoint, producer_snapshot};
use crate::ops::OpError;
use crate::present::dump::Row;
use crate::settings::shown_setting;

pub(super) fn producer_snapshot(source: &Source, report: &mut Report<'_>) -> Result<Row, OpError> {
    let entries = match producer_snapshot::decode(&source.read_all()?) {
        Ok(entries) => entries,
        Err(error) => {
            let text = format!("{}. Kafka would delete this snapshot and use an older one.", error.kafka_text());
            report.finding("snapshot_corrupt", Severity::Warning, 0, text)?;
            vec![]
        }
    };
    for entry in &entries {
        report.row(
            &Row::new("producer")
                .with("producer_id", entry.producer_id.0)
                .with("producer_epoch", entry.producer_epoch.0)
                .with("last_sequence", entry.last_sequence)
                .with("last_offset", entry.last_offset)
                .with("offset_delta", entry.offset_delta)
                .with("timestamp", entry.timestamp)
                .with("coordinator_epoch", entry.coordinator_epoch)
                .with("current_txn_first_offset", entry.current_txn_first_offset),
        )?;
    }
    Ok(Row::new("summary").with("producers", entries.len()))
}

pub(super) fn offset_checkpoint(source: &Source, path: &Path, report: &mut Report<'_>) -> Result<Row, OpError> {
    let checkpoint = match OffsetCheckpoint::parse(&source.read_all()?) {
        Ok(checkpoint) => checkpoint,
        Err(error) => {
            let effect = match error.failure() {
                CheckpointFailure::Io => "Kafka would ignore every entry and take the log dir offline",
                CheckpointFailure::IllegalArgument => "Kafka would ignore every entry",
            };
            malformed(&error, path, effect, report)?;
            OffsetCheckpoint::default()
        }
    };
    for (partition, offset) in checkpoint.entries() {
        report.row(
            &Row::new("checkpoint_entry")
                .with("topic", partition.topic.as_str())
                .with("partition", partition.partition)
                .with("offset", *offset),
        )?;
    }
    Ok(Row::new("summary").with("entries", checkpoint.entries().len()))
}

pub(super) fn leader_epochs(source: &Source, path: &Path, report: &mut Report<'_>) -> Result<Row, OpError> {
    let entries = match leader_epoch_checkpoint::parse(&source.read_all()?) {
        Ok(entries) => entries,
        Err(error) => {
            let effect = match error.failure() {
                CheckpointFailure::Io => "Kafka would take the log dir offline",
                CheckpointFailure::IllegalArgument => "Kafka would fail to start",
            };
            malformed(&error, path, effect, report)?;
            vec![]
        }
    };
    for entry in &entries {
        report.row(&Row::new("epoch").with("epoch", entry.epoch).with("start_offset", entry.start_offset))?;
    }
    Ok(Row::new("summary").with("entries", entries.len()))
}

fn malformed(error: &CheckpointError, path: &Path, effect: &str, report: &mut Report<'_>) -> Result<(), OpError> {
    let text = error.kafka_text(&path.to_string_lossy());
    let severity = match error.failure() {
        CheckpointFailure::Io => Severity::Fatal,
        CheckpointFailure::IllegalArgument => Severity::Warning,
    };
    report.finding("checkpoint_malformed", severity, 0, format!("{}. {effect}.", text.trim_end_matches('.')))?;
    Ok(())
}

pub(super) fn meta_properties(source: &Source, report: &mut Report<'_>) -> Result<Row, OpError> {
    match MetaProperties::parse(&source.read_all()?) {
        Ok(meta) => report.row(
            &Row::new("meta_properties")
                .with(
                    "version",
                    match meta.version {
                        MetaPropertiesVersion::V0 => 0,
                        MetaPropertiesVersion::V1 => 1,
                    },
                )
                .with("cluster_id", meta.cluster_id)
                .with("node_id", meta.node_id)
                .with("directory_id", meta.directory_id.map(|id| id.to_string())),
        )?,
        Err(error) => {
            let text = format!("{error}. Kafka would take the log dir offline.");
            report.finding("log_dir", Severity::Fatal, 0, text)?;
        }
    }
    Ok(Row::new("summary"))
}

pub(super) fn properties(source: &Source, report: &mut Report<'_>) -> Result<Row, OpError> {
    let properties = match Properties::parse(&source.read_all()?) {
        Ok(properties) => properties,
        Err(error) => {
            report.finding("malformed", Severity::Fatal, 0, error.to_string())?;
            Properties::default()
        }
    };
    for property in &properties.entries {
        let (key, value) = shown_setting(&property.key, &property.value);
        report.row(&Row::new("property").with("line", property.line).with("key", key).with("value", value))?;
    }
    Ok(Row::new("summary").with("entries", properties.entries.len()))
}

pub(super) fn partition_metadata(source: &Source, report: &mut Report<'_>) -> Result<Row, OpError> {
    match PartitionMetadata::parse(&source.read_all()?) {
        Ok(metadata) => report.row(
            &Row::new("partition_metadata")
                .with("version", metadata.version)
                .with("topic_id", metadata.topic_id.to_string()),
        )?,
        Err(error) => {
            let effect =
                if error.is_fatal() { "Kafka would fail to start" } else { "Kafka would take the log dir offline" };
            let text = format!("{error}. {effect}.");
            report.finding("partition_metadata", Severity::Fatal, 0, text)?;
        }
    }
    Ok(Row::new("summary"))
}

pub(super) fn clean_shutdown(source: &Source, report: &mut Report<'_>) -> Result<Row, OpError> {
    let epoch = parse_broker_epoch(&source.read_all()?);
    report.row(&Row::new("clean_shutdown").with("broker_epoch", epoch))?;
    Ok(Row::new("summary"))
}

pub(super) fn quorum_state(source: &Source, report: &mut Report<'_>) -> Result<Row, OpError> {
    match QuorumState::parse(&source.read_all()?) {
        Ok(state) => report.row(
            &Row::new("quorum_state")
                .with("data_version", state.data_version)
                .with("leader_id", state.leader_id)
                .with("leader_epoch", state.leader_epoch)
                .with("voted_id", state.voted_id)
                .with("voted_directory_id", state.voted_directory_id.map(|id| id.to_string()))
                .with("current_voters", state.current_voters),
        )?,
        Err(error) => {
            let text = format!("{error}. Kafka would fail to start.");
            report.finding("malformed", Severity::Fatal, 0, text)?;
        }
    }
    Ok(Row::new("summary"))
}
