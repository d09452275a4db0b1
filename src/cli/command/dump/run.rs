//! Chooses the decoder for a file by its name.

use std::io::Write;
use std::path::Path;

use super::batches::{DumpDepth, dump_batches};
use super::record_row::RecordKind;
use super::report::Report;
use super::source::Source;
use super::{index, small_file};
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, CLEANED_SUFFIX, DELETED_SUFFIX, DirName, FileKind, LEADER_EPOCH_CHECKPOINT, META_PROPERTIES,
    PARTITION_METADATA, QUORUM_STATE, SWAP_SUFFIX, leading_offset,
};
use crate::ops::{ErrorCode, Exit, OpError};
use crate::present::dump::Row;
use crate::present::records::coordinator::Coordinator;
use crate::terms::limits::{self, Limit};
use crate::terms::{Offset, shell};

/// The kind of a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Content {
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

impl Content {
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

    /// Returns the size limit of a kind that is read whole.
    fn limit(self) -> Option<Limit> {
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

    /// Refuses a file that is too large to be of this kind.
    fn check_len(self, path: &Path, len: u64) -> Result<(), OpError> {
        let Some(max) = self.limit().filter(|max| len > max.bytes()) else {
            return Ok(());
        };
        let text =
            format!("cannot dump {}: it has {len} bytes, and the limit for this kind of file is {max}", path.display());
        Err(OpError::usage(text)
            .code(ErrorCode::FileInvalid)
            .hint(format!("The file is probably damaged. Show its start with: od -c -N 512 {}", shell::quote(path))))
    }

    /// Determines the kind from the file's name and the name of its directory.
    fn of(name: &str, dir_name: &str) -> Option<Self> {
        let mut stem = name;
        for suffix in [DELETED_SUFFIX, CLEANED_SUFFIX, SWAP_SUFFIX, ".tmp", ".part"] {
            stem = stem.strip_suffix(suffix).unwrap_or(stem);
        }
        let base_offset = leading_offset(name);
        let is = |kind: FileKind| stem.ends_with(kind.suffix());
        let content = match stem {
            LEADER_EPOCH_CHECKPOINT => Self::LeaderEpochs,
            META_PROPERTIES => Self::MetaProperties,
            PARTITION_METADATA => Self::PartitionMetadata,
            CLEAN_SHUTDOWN_MARKER => Self::CleanShutdown,
            QUORUM_STATE => Self::QuorumState,
            _ if stem.ends_with("-offset-checkpoint") => Self::OffsetCheckpoint,
            _ if stem.ends_with(".checkpoint") => Self::Metadata,
            _ if stem.ends_with(".properties") => Self::Properties,
            _ if is(FileKind::Log) && DirName::parse(dir_name).is_cluster_metadata() => Self::Metadata,
            _ if is(FileKind::Log) => Self::Segment { base_offset },
            _ if is(FileKind::TimeIndex) => Self::TimeIndex { base_offset },
            _ if is(FileKind::TxnIndex) => Self::TxnIndex,
            _ if is(FileKind::Index) => Self::Index { base_offset },
            _ if is(FileKind::Snapshot) => Self::ProducerSnapshot,
            _ => return None,
        };
        Some(content)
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
    let content = Content::of(&name, &dir_name).ok_or_else(|| {
        OpError::usage(format!("cannot dump {name:?}: the name is not that of a Kafka file")).code(ErrorCode::FileInvalid)
            .hint("krescue chooses the decoder by the name. Give the file the name that it had in the log dir, such as 00000000000000000000.log.")
    })?;
    let source = Source::open(path)?;
    content.check_len(path, source.len())?;
    let mut report = Report::new(out, json, name);
    report.row(
        &Row::new("file")
            .with("path", path.to_string_lossy().into_owned())
            .with("content", content.name())
            .with("bytes", source.len()),
    )?;
    let summary = match content {
        Content::Segment { base_offset } => {
            let kind = DirName::parse(&dir_name)
                .partition()
                .and_then(|partition| Coordinator::of(&partition.topic))
                .map_or(RecordKind::Data, RecordKind::Coordinator);
            dump_batches(&source, base_offset, kind, depth, &mut report)
        }
        Content::Metadata => dump_batches(&source, None, RecordKind::Metadata, depth, &mut report),
        Content::Index { base_offset } => index::offset_index(&source, base_offset, &mut report),
        Content::TimeIndex { base_offset } => index::time_index(&source, base_offset, &mut report),
        Content::TxnIndex => index::txn_index(&source, &mut report),
        Content::ProducerSnapshot => small_file::producer_snapshot(&source, &mut report),
        Content::OffsetCheckpoint => small_file::offset_checkpoint(&source, path, &mut report),
        Content::LeaderEpochs => small_file::leader_epochs(&source, path, &mut report),
        Content::MetaProperties => small_file::meta_properties(&source, &mut report),
        Content::Properties => small_file::properties(&source, &mut report),
        Content::PartitionMetadata => small_file::partition_metadata(&source, &mut report),
        Content::CleanShutdown => small_file::clean_shutdown(&source, &mut report),
        Content::QuorumState => small_file::quorum_state(&source, &mut report),
    }?;
    let findings = report.findings();
    let exit = if findings == 0 { Exit::Ok } else { Exit::Findings };
    report.row(&summary.with("findings", findings).with("exit", exit.code()))?;
    Ok(exit)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_determines_the_kind_of_a_file() {
        let of = |name| Content::of(name, "t-0").map(Content::name);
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
        assert_eq!(Content::of(log, "__cluster_metadata-0"), Some(Content::Metadata));
    }
}
