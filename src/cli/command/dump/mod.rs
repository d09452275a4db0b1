//! `krescue dump FILE`: decodes one file of a log dir by its name.
//!
//! Each line of text is a row: its kind, then names and values. JSON has the same rows in the same order, as objects.
//! A damaged file is shown as far as possible, with a `finding` row for each problem. Only an unreadable file or an
//! unknown file name is an error. The rows are:
//!
//! | kind | file | fields |
//! |---|---|---|
//! | `file` | every file, first | `path`, `content`, `bytes` |
//! | `batch` | `.log`, `.checkpoint` | `position`, `bytes`, `base_offset`, `last_offset`, `magic`, `crc`, `crc_ok`, … |
//! | `message` | `.log` of magic 0 and 1 | as above |
//! | `record`, `control_record`, `metadata_record` | the same, with `--records` | `offset`, `timestamp`, … |
//! | `index_entry`, `time_index_entry`, `aborted_txn` | the indexes | `position`, … |
//! | `producer` | `.snapshot` | `producer_id`, … |
//! | `checkpoint_entry`, `epoch` | the checkpoints | `topic`, `partition`, `offset`; `epoch`, `start_offset` |
//! | `property`, `meta_properties`, `partition_metadata`, `clean_shutdown`, `quorum_state` | the rest | |
//! | `zeros` | a tail of zeros | `position`, `bytes` |
//! | `finding` | any damaged file | `code`, `severity`, `file`, `position`, `text` |
//! | `summary` | every file, last | counts, `findings`, `exit` |

mod batches;
mod input_output;

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use clap::Args as ClapArgs;

use self::batches::{RecordKind, dump_batches};
use self::input_output::{DumpReport, DumpedFile};
use crate::format::checkpoint::{CheckpointError, CheckpointFailure};
use crate::format::clean_shutdown::parse_broker_epoch;
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, CLEANED_SUFFIX, DELETED_SUFFIX, DirName, FileKind, LEADER_EPOCH_CHECKPOINT, META_PROPERTIES,
    PARTITION_METADATA, QUORUM_STATE, SWAP_SUFFIX, leading_offset,
};
use crate::format::meta_properties::{MetaProperties, MetaPropertiesVersion};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::partition_metadata::PartitionMetadataFile;
use crate::format::properties::Properties;
use crate::format::quorum_state::QuorumState;
use crate::format::{leader_epoch_checkpoint, offset_index, producer_snapshot, time_index, txn_index};
use crate::log::Severity;
use crate::ops::{ErrorCode, Exit, OpError};
use crate::present::dump::DumpRow;
use crate::present::records::decode::Coordinator;
use crate::settings::redacted_setting;
use crate::terms::limits::{self, Limit};
use crate::terms::{Offset, shell};

pub use batches::DumpDepth;

pub(in crate::cli) const HELP: &str = "\
== dump
Decodes segments, indexes, snapshots, checkpoints, the metadata log and
properties files. Needs no broker and no configuration. Secrets are hidden.

Examples:
  krescue dump orders-7/00000000000000000000.log --records
  krescue dump recovery-point-offset-checkpoint --json

Exit codes:
  0  The file has no problems
  1  The file cannot be read
  2  Usage error, or the file's name is not one that Kafka uses
  3  Problems were found
";

#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
#[derive(Debug, ClapArgs)]
pub(crate) struct DumpArgs {
    /// The file to decode. Its name gives its format
    #[arg(value_name = "FILE")]
    pub file: PathBuf,
    /// Also show the records in each batch
    #[arg(long, visible_aliases = ["print-data-log", "deep-iteration"])]
    pub records: bool,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
}

const INDEX_ENTRIES_PER_READ: usize = 1 << 15;

const NOT_INCREASING: &str = "This entry is not greater than the previous one. It is stale, or the index is damaged.";

/// The format of a file, which chooses its decoder.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum FileFormat {
    Segment { base_offset: Option<Offset> },
    Metadata,
    Index { base_offset: Option<Offset> },
    TimeIndex { base_offset: Option<Offset> },
    TxnIndex,
    ProducerSnapshot,
    OffsetCheckpoint,
    LeaderEpochs,
    MetaProperties,
    Properties,
    PartitionMetadata,
    CleanShutdown,
    QuorumState,
}

impl FileFormat {
    fn name(self) -> &'static str {
        match self {
            Self::Segment { .. } => "segment",
            Self::Metadata => "metadata",
            Self::Index { .. } => "offset_index",
            Self::TimeIndex { .. } => "time_index",
            Self::TxnIndex => "transaction_index",
            Self::ProducerSnapshot => "producer_snapshot",
            Self::OffsetCheckpoint => "offset_checkpoint",
            Self::LeaderEpochs => "leader_epochs",
            Self::MetaProperties => "meta_properties",
            Self::Properties => "properties",
            Self::PartitionMetadata => "partition_metadata",
            Self::CleanShutdown => "clean_shutdown_marker",
            Self::QuorumState => "quorum_state",
        }
    }

    /// Returns the size limit of a format that is read whole.
    fn size_limit(self) -> Option<Limit> {
        match self {
            Self::ProducerSnapshot => Some(limits::PRODUCER_SNAPSHOT),
            Self::OffsetCheckpoint => Some(limits::OFFSET_CHECKPOINT),
            Self::LeaderEpochs => Some(limits::LEADER_EPOCHS),
            Self::Properties => Some(limits::PROPERTIES_FILE),
            Self::MetaProperties | Self::PartitionMetadata | Self::CleanShutdown | Self::QuorumState => {
                Some(limits::SMALL_FILE)
            }
            Self::Segment { .. } | Self::Metadata | Self::Index { .. } | Self::TimeIndex { .. } | Self::TxnIndex => {
                None
            }
        }
    }

    fn check_len(self, path: &Path, len: u64) -> Result<(), OpError> {
        let Some(max) = self.size_limit().filter(|max| len > max.bytes()) else {
            return Ok(());
        };
        let text =
            format!("cannot dump {}: it has {len} bytes, and the limit for this kind of file is {max}", path.display());
        Err(OpError::usage(text)
            .code(ErrorCode::FileInvalid)
            .hint(format!("The file is probably damaged. Show its start with: od -c -N 512 {}", shell::quote(path))))
    }

    /// Determines the format from the names of the file and its directory. Suffixes such as `.deleted` do not count.
    fn from_name(name: &str, dir_name: &str) -> Option<Self> {
        let mut stem = name;
        for suffix in [DELETED_SUFFIX, CLEANED_SUFFIX, SWAP_SUFFIX, ".tmp", ".part"] {
            stem = stem.strip_suffix(suffix).unwrap_or(stem);
        }
        let base_offset = leading_offset(name);
        let has_suffix = |kind: FileKind| stem.ends_with(kind.suffix());
        let format = match stem {
            LEADER_EPOCH_CHECKPOINT => Self::LeaderEpochs,
            META_PROPERTIES => Self::MetaProperties,
            PARTITION_METADATA => Self::PartitionMetadata,
            CLEAN_SHUTDOWN_MARKER => Self::CleanShutdown,
            QUORUM_STATE => Self::QuorumState,
            _ if stem.ends_with("-offset-checkpoint") => Self::OffsetCheckpoint,
            _ if stem.ends_with(".checkpoint") => Self::Metadata,
            _ if stem.ends_with(".properties") => Self::Properties,
            _ if has_suffix(FileKind::Log) && DirName::parse(dir_name).is_cluster_metadata() => Self::Metadata,
            _ if has_suffix(FileKind::Log) => Self::Segment { base_offset },
            _ if has_suffix(FileKind::TimeIndex) => Self::TimeIndex { base_offset },
            _ if has_suffix(FileKind::TxnIndex) => Self::TxnIndex,
            _ if has_suffix(FileKind::Index) => Self::Index { base_offset },
            _ if has_suffix(FileKind::Snapshot) => Self::ProducerSnapshot,
            _ => return None,
        };
        Some(format)
    }
}

/// Decodes the file at `path` and writes it to `out`, as text or as JSON lines.
///
/// Returns [`Exit::Findings`] if the file is damaged.
///
/// # Errors
///
/// The name is not one of Kafka's, or the file cannot be read.
pub fn dump(path: &Path, depth: DumpDepth, json: bool, out: &mut dyn Write) -> Result<Exit, OpError> {
    let text = |part: Option<&std::ffi::OsStr>| part.map_or_default(|part| part.to_string_lossy().into_owned());
    let name = text(path.file_name());
    let absolute = std::path::absolute(path).unwrap_or_else(|_| path.to_owned());
    let dir_name = text(absolute.parent().and_then(Path::file_name));
    let format = FileFormat::from_name(&name, &dir_name).ok_or_else(|| {
        OpError::usage(format!("cannot dump {name:?}: the name is not that of a Kafka file")).code(ErrorCode::FileInvalid)
            .hint("krescue chooses the decoder by the name. Give the file the name that it had in the log dir, such as 00000000000000000000.log.")
    })?;
    let source = DumpedFile::open(path)?;
    format.check_len(path, source.len)?;
    let mut report = DumpReport::new(out, json, name);
    report.row(
        &DumpRow::new("file")
            .with("path", path.to_string_lossy().into_owned())
            .with("content", format.name())
            .with("bytes", source.len),
    )?;
    // Each decoder prints its rows, and returns the start of the summary row.
    let summary = match format {
        FileFormat::Segment { base_offset } => {
            let kind = DirName::parse(&dir_name)
                .partition()
                .and_then(|partition| Coordinator::of(&partition.topic))
                .map_or(RecordKind::Data, RecordKind::Coordinator);
            dump_batches(&source, base_offset, kind, depth, &mut report)
        }
        FileFormat::Metadata => dump_batches(&source, None, RecordKind::Metadata, depth, &mut report),
        FileFormat::Index { base_offset } => dump_offset_index(&source, base_offset, &mut report),
        FileFormat::TimeIndex { base_offset } => dump_time_index(&source, base_offset, &mut report),
        FileFormat::TxnIndex => dump_txn_index(&source, &mut report),
        FileFormat::ProducerSnapshot => dump_producer_snapshot(&source, &mut report),
        FileFormat::OffsetCheckpoint => dump_offset_checkpoint(&source, path, &mut report),
        FileFormat::LeaderEpochs => dump_leader_epochs(&source, path, &mut report),
        FileFormat::MetaProperties => dump_meta_properties(&source, &mut report),
        FileFormat::Properties => dump_properties(&source, &mut report),
        FileFormat::PartitionMetadata => dump_partition_metadata(&source, &mut report),
        FileFormat::CleanShutdown => dump_clean_shutdown(&source, &mut report),
        FileFormat::QuorumState => dump_quorum_state(&source, &mut report),
    }?;
    let findings = report.findings;
    let exit = if findings == 0 { Exit::Ok } else { Exit::Findings };
    report.row(&summary.with("findings", findings).with("exit", exit.code()))?;
    Ok(exit)
}

fn dump_offset_index(
    source: &DumpedFile,
    base_offset: Option<Offset>,
    report: &mut DumpReport<'_>,
) -> Result<DumpRow, OpError> {
    let mut last: Option<offset_index::OffsetEntry> = None;
    dump_index_entries(source, offset_index::ENTRY_LEN, report, |position, bytes, report| {
        let Some(entry) = offset_index::decode(bytes).next() else {
            return Ok(());
        };
        report.row(
            &DumpRow::new("index_entry")
                .with("position", position)
                .with("offset", absolute_offset(base_offset, entry.relative_offset))
                .with("relative_offset", entry.relative_offset)
                .with("log_position", entry.position),
        )?;
        let is_increasing =
            last.is_none_or(|last| entry.relative_offset > last.relative_offset && entry.position > last.position);
        if !is_increasing || entry.relative_offset < 0 || entry.position < 0 {
            report.finding("index_not_rising", Severity::Warning, position, NOT_INCREASING)?;
        }
        last = Some(entry);
        Ok(())
    })
}

fn dump_time_index(
    source: &DumpedFile,
    base_offset: Option<Offset>,
    report: &mut DumpReport<'_>,
) -> Result<DumpRow, OpError> {
    let mut last: Option<time_index::TimeEntry> = None;
    dump_index_entries(source, time_index::ENTRY_LEN, report, |position, bytes, report| {
        let Some(entry) = time_index::decode(bytes).next() else {
            return Ok(());
        };
        report.row(
            &DumpRow::new("time_index_entry")
                .with("position", position)
                .with("timestamp", entry.timestamp)
                .with("timestamp_ms", entry.timestamp.0)
                .with("offset", absolute_offset(base_offset, entry.relative_offset))
                .with("relative_offset", entry.relative_offset),
        )?;
        let is_increasing =
            last.is_none_or(|last| entry.timestamp > last.timestamp && entry.relative_offset >= last.relative_offset);
        if !is_increasing || entry.relative_offset < 0 {
            report.finding("index_not_rising", Severity::Warning, position, NOT_INCREASING)?;
        }
        last = Some(entry);
        Ok(())
    })
}

fn dump_txn_index(source: &DumpedFile, report: &mut DumpReport<'_>) -> Result<DumpRow, OpError> {
    let mut last: Option<Offset> = None;
    dump_index_entries(source, txn_index::ENTRY_LEN, report, |position, bytes, report| {
        let Some(txn) = txn_index::decode(bytes).next() else {
            return Ok(());
        };
        report.row(
            &DumpRow::new("aborted_txn")
                .with("position", position)
                .with("version", txn.version)
                .with("producer_id", txn.producer_id.0)
                .with("first_offset", txn.first_offset)
                .with("last_offset", txn.last_offset)
                .with("last_stable_offset", txn.last_stable_offset),
        )?;
        if txn.version != txn_index::VERSION {
            let text = format!("The entry has the unknown version {}. Kafka 4.4 would fail to start.", txn.version);
            report.finding("txn_index_corrupt", Severity::Fatal, position, text)?;
        } else if last.is_some_and(|last| txn.last_offset <= last) {
            let text = "The last offset is not greater than that of the previous entry.";
            report.finding("txn_index_corrupt", Severity::Warning, position, text)?;
        }
        last = Some(txn.last_offset);
        Ok(())
    })
}

fn absolute_offset(base_offset: Option<Offset>, relative_offset: i32) -> Option<Offset> {
    base_offset.map(|base| base.plus(i64::from(relative_offset)))
}

/// Calls `dump_entry` with the position and bytes of each entry, and reports trailing zeros and an incomplete last
/// entry. Returns the summary row.
fn dump_index_entries(
    source: &DumpedFile,
    entry_len: usize,
    report: &mut DumpReport<'_>,
    mut dump_entry: impl FnMut(u64, &[u8], &mut DumpReport<'_>) -> Result<(), OpError>,
) -> Result<DumpRow, OpError> {
    let summary = |entries: u64| DumpRow::new("summary").with("entries", entries);
    let entry_bytes = entry_len as u64;
    let entries_end = source.len - source.len % entry_bytes;
    let mut entries = 0_u64;
    let mut position = 0_u64;
    // The end of the last run of zeros, so that each run is searched once.
    let mut zeros_end = 0_u64;
    while position < entries_end {
        let bytes = source.read(position, INDEX_ENTRIES_PER_READ * entry_len)?;
        if bytes.len() < entry_len {
            break;
        }
        for entry in bytes.chunks_exact(entry_len) {
            // An entry of zeros ends the index only if nothing but zeros follows: timestamp 0 is a valid first entry.
            if position >= zeros_end && entry.iter().all(|byte| *byte == 0) {
                zeros_end = source.first_non_zero(position)?;
                if zeros_end == source.len {
                    let row = DumpRow::new("zeros").with("position", position);
                    report.row(&row.with("bytes", zeros_end - position))?;
                    return Ok(summary(entries));
                }
            }
            dump_entry(position, entry, report)?;
            entries += 1;
            position += entry_bytes;
        }
    }
    if entries_end < source.len {
        let text = format!("The file ends with an incomplete entry of {} bytes.", source.len - entries_end);
        report.finding("partial_entry", Severity::Warning, entries_end, text)?;
    }
    Ok(summary(entries))
}

fn dump_producer_snapshot(source: &DumpedFile, report: &mut DumpReport<'_>) -> Result<DumpRow, OpError> {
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
            &DumpRow::new("producer")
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
    Ok(DumpRow::new("summary").with("producers", entries.len()))
}

fn dump_offset_checkpoint(source: &DumpedFile, path: &Path, report: &mut DumpReport<'_>) -> Result<DumpRow, OpError> {
    let checkpoint = match OffsetCheckpoint::parse(&source.read_all()?) {
        Ok(checkpoint) => checkpoint,
        Err(error) => {
            let effect = match error.failure() {
                CheckpointFailure::Io => "Kafka would ignore every entry and take the log dir offline",
                CheckpointFailure::IllegalArgument => "Kafka would ignore every entry",
            };
            report_malformed(&error, path, effect, report)?;
            OffsetCheckpoint::default()
        }
    };
    for (partition, offset) in checkpoint.entries() {
        report.row(
            &DumpRow::new("checkpoint_entry")
                .with("topic", partition.topic.as_str())
                .with("partition", partition.partition)
                .with("offset", *offset),
        )?;
    }
    Ok(DumpRow::new("summary").with("entries", checkpoint.entries().len()))
}

fn dump_leader_epochs(source: &DumpedFile, path: &Path, report: &mut DumpReport<'_>) -> Result<DumpRow, OpError> {
    let entries = match leader_epoch_checkpoint::parse(&source.read_all()?) {
        Ok(entries) => entries,
        Err(error) => {
            let effect = match error.failure() {
                CheckpointFailure::Io => "Kafka would take the log dir offline",
                CheckpointFailure::IllegalArgument => "Kafka would fail to start",
            };
            report_malformed(&error, path, effect, report)?;
            vec![]
        }
    };
    for entry in &entries {
        report.row(&DumpRow::new("epoch").with("epoch", entry.epoch).with("start_offset", entry.start_offset))?;
    }
    Ok(DumpRow::new("summary").with("entries", entries.len()))
}

fn report_malformed(error: &CheckpointError, path: &Path, effect: &str, report: &mut DumpReport<'_>) -> io::Result<()> {
    let text = error.kafka_text(&path.to_string_lossy());
    let severity = match error.failure() {
        CheckpointFailure::Io => Severity::Fatal,
        CheckpointFailure::IllegalArgument => Severity::Warning,
    };
    report.finding("checkpoint_malformed", severity, 0, format!("{}. {effect}.", text.trim_end_matches('.')))
}

fn dump_meta_properties(source: &DumpedFile, report: &mut DumpReport<'_>) -> Result<DumpRow, OpError> {
    match MetaProperties::parse(&source.read_all()?) {
        Ok(meta) => {
            let version = match meta.version {
                MetaPropertiesVersion::V0 => 0,
                MetaPropertiesVersion::V1 => 1,
            };
            let row = DumpRow::new("meta_properties")
                .with("version", version)
                .with("cluster_id", meta.cluster_id)
                .with("node_id", meta.node_id)
                .with("directory_id", meta.directory_id.map(|id| id.to_string()));
            report.row(&row)?;
        }
        Err(error) => {
            let text = format!("{error}. Kafka would take the log dir offline.");
            report.finding("log_dir", Severity::Fatal, 0, text)?;
        }
    }
    Ok(DumpRow::new("summary"))
}

fn dump_properties(source: &DumpedFile, report: &mut DumpReport<'_>) -> Result<DumpRow, OpError> {
    let properties = match Properties::parse(&source.read_all()?) {
        Ok(properties) => properties,
        Err(error) => {
            report.finding("malformed", Severity::Fatal, 0, error.to_string())?;
            Properties::default()
        }
    };
    for property in &properties.entries {
        let (key, value) = redacted_setting(&property.key, &property.value);
        report.row(&DumpRow::new("property").with("line", property.line).with("key", key).with("value", value))?;
    }
    Ok(DumpRow::new("summary").with("entries", properties.entries.len()))
}

fn dump_partition_metadata(source: &DumpedFile, report: &mut DumpReport<'_>) -> Result<DumpRow, OpError> {
    match PartitionMetadataFile::parse(&source.read_all()?) {
        Ok(metadata) => report.row(
            &DumpRow::new("partition_metadata")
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
    Ok(DumpRow::new("summary"))
}

fn dump_clean_shutdown(source: &DumpedFile, report: &mut DumpReport<'_>) -> Result<DumpRow, OpError> {
    let epoch = parse_broker_epoch(&source.read_all()?);
    report.row(&DumpRow::new("clean_shutdown").with("broker_epoch", epoch))?;
    Ok(DumpRow::new("summary"))
}

fn dump_quorum_state(source: &DumpedFile, report: &mut DumpReport<'_>) -> Result<DumpRow, OpError> {
    match QuorumState::parse(&source.read_all()?) {
        Ok(state) => report.row(
            &DumpRow::new("quorum_state")
                .with("data_version", state.data_version)
                .with("leader_id", state.leader_id)
                .with("leader_epoch", state.leader_epoch)
                .with("voted_id", state.voted_id)
                .with("voted_directory_id", state.voted_directory_id.map(|id| id.to_string()))
                .with("current_voters", state.current_voters),
        )?,
        Err(error) => {
            report.finding("malformed", Severity::Fatal, 0, format!("{error}. Kafka would fail to start."))?;
        }
    }
    Ok(DumpRow::new("summary"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_determines_the_kind_of_a_file() {
        let of = |name| FileFormat::from_name(name, "t-0").map(FileFormat::name);
        for (name, content) in [
            ("00000000000000000042.log", Some("segment")),
            ("00000000000000000042.log.deleted", Some("segment")),
            ("00000000000000000042.timeindex.swap", Some("time_index")),
            ("00000000000000000042.index.cleaned", Some("offset_index")),
            ("00000000000000000042.txnindex", Some("transaction_index")),
            ("00000000000000000042.snapshot", Some("producer_snapshot")),
            ("recovery-point-offset-checkpoint", Some("offset_checkpoint")),
            ("cleaner-offset-checkpoint.tmp", Some("offset_checkpoint")),
            ("leader-epoch-checkpoint", Some("leader_epochs")),
            ("bootstrap.checkpoint", Some("metadata")),
            ("00000000000000000166-0000000001.checkpoint.deleted", Some("metadata")),
            ("server.properties", Some("properties")),
            ("meta.properties", Some("meta_properties")),
            ("partition.metadata", Some("partition_metadata")),
            (".kafka_cleanshutdown", Some("clean_shutdown_marker")),
            ("quorum-state", Some("quorum_state")),
            (".lock", None),
            ("core.1234", None),
        ] {
            assert_eq!(of(name), content, "{name}");
        }
        let log = "00000000000000000000.log";
        assert_eq!(FileFormat::from_name(log, "__cluster_metadata-0"), Some(FileFormat::Metadata));
    }
}
