//! The file that `krescue metadata backup` writes: a copy of the KRaft metadata, from which a lost log is rebuilt.
//!
//! ```text
//! header    one line of JSON: kind, schema, cluster_id, created, host, node_id, source, files [name, bytes]
//! files     a snapshot, and the log after it, as Kafka wrote them; either may be absent
//! checksum  "sha256:", 64 hex digits, a line feed; it covers every byte before it
//! ```
//!
//! The records are copied and not interpreted, so a backup also works for a release that krescue does not know.

use serde::{Deserialize, Serialize};

use super::node::LocalNode;
use super::partitions::EPOCH_MARGIN;
use super::refusal::{MetadataRefusal, RefusalKind};
use super::repair::RecommendedRepair;
use crate::format::file_name::{FileKind, PartitionFile, segment_file_name};
use crate::format::record_batch::UncheckedBatch;
use crate::metadata::inspection::{LogEnd, ReadableRecords};
use crate::metadata::release_support::METADATA_VERSION;
use crate::plan::sha256;
use crate::terms::{CommandLine, Offset, Timestamp};

const KIND: &str = "metadata_backup";
const SCHEMA: u32 = 1;
const CHECKSUM_LEN: usize = 72;
const SUFFIX: &str = ".backup";

/// The names and the bytes of the files of a metadata log.
pub(crate) type LogFiles = Vec<(String, Vec<u8>)>;

/// Where a backup was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub(crate) enum BackupSource {
    /// The quorum's leader gave the committed records.
    Quorum,
    /// The files of a running node gave them.
    RunningNode,
    /// The files of a stopped node gave them.
    StoppedNode,
}

/// Who made a backup, and when.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct BackupOrigin {
    pub(crate) cluster_id: String,
    pub(crate) created: Timestamp,
    pub(crate) host: String,
    pub(crate) node_id: i32,
    pub(crate) source: BackupSource,
}

#[derive(Serialize, Deserialize)]
struct Header {
    kind: String,
    schema: u32,
    #[serde(flatten)]
    origin: BackupOrigin,
    files: Vec<FileEntry>,
}

#[derive(Serialize, Deserialize)]
struct FileEntry {
    name: String,
    bytes: usize,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum BackupError {
    #[error("its first line is not the header of a backup")]
    NoHeader,
    #[error("it has format version {0}, which only a newer krescue reads")]
    Schema(u32),
    #[error("its checksum does not match, so it is cut off or damaged")]
    Checksum,
    #[error("its records are incomplete")]
    Incomplete,
}

/// A consistent copy of a cluster's metadata. It holds secrets.
pub(crate) struct Backup {
    pub(crate) origin: BackupOrigin,
    pub(crate) records: ReadableRecords,
    files: LogFiles,
}

impl Backup {
    /// Makes a backup from a log's newest snapshot and its segments. Returns `None` if the log has lost records.
    pub(crate) fn new(origin: BackupOrigin, files: LogFiles) -> Option<Self> {
        let all = ReadableRecords::from_memory(&files);
        // A running node may be writing its last batch.
        if !all.is_gapless_metadata() || all.has_torn_tail && origin.source == BackupSource::StoppedNode {
            return None;
        }
        // Keep every whole batch after the snapshot, and check that the joined files replay the same number of records.
        let files = join_segments(files, Offset(i64::MAX));
        let records = ReadableRecords::from_memory(&files);
        (records.is_gapless_metadata() && records.applied_count == all.applied_count).then_some(Self {
            origin,
            records,
            files,
        })
    }

    /// Returns the backup without the records from `high_watermark` on, or `None` if too few remain.
    pub(crate) fn only_committed(self, high_watermark: Offset) -> Option<Self> {
        Self::new(self.origin, join_segments(self.files, high_watermark))
    }

    /// Returns the time of the last record, or else of the backup.
    pub(crate) fn as_of(&self) -> Timestamp {
        let last_record = self.records.timestamp();
        if last_record.0 > 0 { last_record } else { self.origin.created }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let entry = |(name, bytes): &(String, Vec<u8>)| FileEntry { name: name.clone(), bytes: bytes.len() };
        let header = Header {
            kind: KIND.to_owned(),
            schema: SCHEMA,
            origin: self.origin.clone(),
            files: self.files.iter().map(entry).collect(),
        };
        let mut bytes = serde_json::to_vec(&header).unwrap_or_default();
        bytes.push(b'\n');
        for (_, file) in &self.files {
            bytes.extend(file);
        }
        let checksum = checksum(&bytes);
        bytes.extend(checksum.as_bytes());
        bytes
    }

    /// Reads a backup, and checks its checksum and every record.
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, BackupError> {
        #[derive(Deserialize)]
        struct Format {
            kind: String,
            schema: u32,
        }
        let line = bytes.split(|byte| *byte == b'\n').next().unwrap_or_default();
        let format = serde_json::from_slice::<Format>(line).ok().filter(|format| format.kind == KIND);
        match format.ok_or(BackupError::NoHeader)?.schema {
            SCHEMA => {}
            other => return Err(BackupError::Schema(other)),
        }
        let (covered, stored) = bytes.split_at(bytes.len().saturating_sub(CHECKSUM_LEN));
        if stored != checksum(covered).as_bytes() {
            return Err(BackupError::Checksum);
        }
        let header: Header = serde_json::from_slice(line).map_err(|_| BackupError::NoHeader)?;
        let mut rest = covered.get(line.len() + 1..).unwrap_or_default();
        let mut files = Vec::new();
        for entry in header.files {
            let (file, after) = rest.split_at_checked(entry.bytes).ok_or(BackupError::Incomplete)?;
            files.push((entry.name, file.to_vec()));
            rest = after;
        }
        let records = ReadableRecords::from_memory(&files);
        if !rest.is_empty() || !records.is_gapless_metadata() {
            return Err(BackupError::Incomplete);
        }
        Ok(Self { origin: header.origin, records, files })
    }

    /// Returns the name of the file, such as `metadata-CLUSTER-20261227T120000Z-7-81234.backup` for epoch 7.
    pub(crate) fn file_name(&self) -> String {
        let time = self.origin.created.rfc3339();
        let time = time.split('.').next().unwrap_or_default().replace(['-', ':'], "");
        let LogEnd { epoch, offset } = self.records.end;
        format!("{}{time}Z-{epoch}-{offset}{SUFFIX}", Self::name_prefix(&self.origin.cluster_id))
    }

    fn name_prefix(cluster_id: &str) -> String {
        let is_other = |character: char| !character.is_ascii_alphanumeric() && character != '-';
        format!("metadata-{}-", cluster_id.replace(is_other, "_"))
    }

    /// Returns the end of the records in the file `name`, if that is a backup of this cluster. Unlike the time in the
    /// name, it orders the backups also after the clock was wrong.
    pub(crate) fn end_in_name(cluster_id: &str, name: &str) -> Option<LogEnd> {
        let rest = name.strip_prefix(&Self::name_prefix(cluster_id))?.strip_suffix(SUFFIX)?;
        let [_, epoch, offset] = rest.split('-').collect::<Vec<_>>()[..] else { return None };
        Some(LogEnd { epoch: epoch.parse().ok()?, offset: Offset(offset.parse().ok()?) })
    }

    /// Refuses metadata that does not continue the backup `newest`, in the file `name`. Otherwise a timer would replace
    /// the good backups with those of a cluster that has lost its log.
    pub(crate) fn check_continues(&self, newest: &Self, name: &str) -> Result<(), MetadataRefusal> {
        let end = self.records.end;
        let before = newest.records.end;
        let cause = if end < before {
            format!(
                "the metadata ends at offset {} in epoch {}, but the backup {name} reaches offset {} in epoch {}",
                end.offset, end.epoch, before.offset, before.epoch
            )
        } else if newest.is_forgotten_by(&self.records) {
            format!("the metadata has none of the topics in the backup {name}")
        } else {
            return Ok(());
        };
        Err(RefusalKind::Conflict
            .because(cause)
            .hint(format!(
                "This node lags, or the cluster has lost its metadata. No backup was written or deleted. Run: {}",
                CommandLine::metadata_check()
            ))
            .hint("If the metadata is right, move the old backups away, or name another directory with --to."))
    }

    /// Checks whether the backup has topics, and `records` know none of them.
    pub(crate) fn is_forgotten_by(&self, records: &ReadableRecords) -> bool {
        let mut topics = self.records.image.topics().peekable();
        topics.peek().is_some() && !topics.any(|(_, topic)| records.knows_topic(topic.topic_id))
    }

    /// Checks whether the log may have been rebuilt between this backup and the `later` one, on any host.
    ///
    /// A rebuild adds `EPOCH_MARGIN` to the highest epochs that it finds, which is far more than elections add. A lost
    /// log counts as epoch 0, so its second rebuild shows only as a jump in the partitions' leader epochs.
    pub(crate) fn precedes_rebuild(&self, later: &Self) -> bool {
        let old = &self.records;
        let new = &later.records;
        let mut epoch_rises = old.image.topics().filter_map(|(name, topic)| {
            let after = new.image.topic(name)?.partitions.get(0)?.leader_epoch.0;
            Some(after.saturating_sub(topic.partitions.get(0)?.leader_epoch.0))
        });
        old.end.epoch / EPOCH_MARGIN != new.end.epoch / EPOCH_MARGIN || epoch_rises.any(|rise| rise > EPOCH_MARGIN / 2)
    }

    /// Checks whether a rebuild on `node` can use the backup. An earlier cluster may have had the same id.
    pub(crate) fn is_usable_on(&self, node: &LocalNode) -> bool {
        let image = &self.records.image;
        let mut ids = node.replicas.iter().map(|replica| replica.facts.topic_id);
        let cannot_compare = node.replicas.is_empty() || image.topics().next().is_none();
        self.origin.cluster_id == node.cluster_id()
            && self.records.unknown_record.is_none()
            && (cannot_compare || ids.any(|id| image.topic_name(id).is_some()))
    }

    /// Checks whether restoring the backup loses less than `advice`, a repair that uses only the node's own records.
    /// The backup must have all of the node's changes, unless the node has lost its feature levels or all its topics.
    pub(crate) fn improves_on(&self, node: &LocalNode, advice: RecommendedRepair) -> bool {
        // These include the records in `.deleted` segments. A *lasting* change is one that outlives a restart.
        let own = node.records.most_complete();
        let end = self.records.end;
        let drops_nothing = own.last_lasting_change <= end;
        match advice {
            RecommendedRepair::Rebuild => {
                drops_nothing || own.image.feature_level(METADATA_VERSION).is_none() || self.is_forgotten_by(own)
            }
            // A merge keeps all readable records, so the backup must also have some that the node has lost.
            RecommendedRepair::Merge => {
                let has_lost_end = node.diagnosis.lacks_end && own.end < end;
                drops_nothing && (has_lost_end || own.loss_offsets.iter().any(|offset| *offset < end.offset))
            }
            _ => false,
        }
    }
}

fn checksum(bytes: &[u8]) -> String {
    format!("sha256:{}\n", sha256(bytes))
}

/// Joins the segments into one that has only the whole batches between the snapshot and `end`.
fn join_segments(files: LogFiles, end: Offset) -> LogFiles {
    let (segments, mut kept): (LogFiles, LogFiles) =
        files.into_iter().partition(|(name, _)| PartitionFile::parse(name).is_log());
    let ends = kept.iter().filter_map(|(name, _)| match PartitionFile::parse(name) {
        PartitionFile::MetadataSnapshot { end_offset, .. } => Some(end_offset),
        _ => None,
    });
    let snapshot_end = ends.max().unwrap_or(Offset::ZERO);
    let mut start = None;
    let mut log = Vec::new();
    for (_, bytes) in &segments {
        let mut rest = bytes.as_slice();
        while let Ok((batch, after)) = UncheckedBatch::split_first(rest) {
            if batch.header().next_offset() > snapshot_end && batch.header().next_offset() <= end {
                start.get_or_insert(batch.header().base_offset);
                log.extend(rest.get(..rest.len() - after.len()).unwrap_or_default());
            }
            rest = after;
        }
    }
    kept.extend(start.map(|start| (segment_file_name(start, FileKind::Log), log)));
    kept
}
