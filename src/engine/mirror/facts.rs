//! Reads what the MirrorMaker 2 checks need to know about a cluster, its *facts*, from the log dirs of one of its
//! hosts: each partition's offsets, the metadata, MirrorMaker's internal topics, and the consumer group commits in the
//! local `__consumer_offsets` partitions.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;

use super::records::{RecordReader, segments_in};
use crate::disk::{
    DiskEntryKind, DiskError, LockState, LogDirListing, ReadOptions, ReadRateLimiter, Storage, SubDir, WindowBuffer,
    lock_state,
};
use crate::engine::compaction::overwritten_prefix_lens;
use crate::engine::read::dir_facts::read_whole;
use crate::engine::read::log_end::read_segment_end;
use crate::engine::read::segment_file::read_epoch_checkpoint;
use crate::engine::read_metadata_dir;
use crate::format::file_name::{
    CLEANER_CHECKPOINT, DirName, FileKind, LOG_START_CHECKPOINT, META_PROPERTIES, PartitionFile,
};
use crate::format::meta_properties::MetaProperties;
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::format::txn_index;
use crate::metadata::{ConfigKey, MetadataImage, PartitionImage, TopicImage};
use crate::mirror::{
    CommittedRecords, FactFinding, FactSource, GROUPS_TOPIC, InternalTopic, InternalTopicContent, MirrorClusterFacts,
    MirrorClusterMetadata, MirrorLogFacts, SyncThinning, TopicMetadata, is_progress_topic,
};
use crate::plan::cleanup::GroupCommits;
use crate::terms::{Offset, Timestamp, TopicPartition, limits};

/// A larger heartbeats topic is assumed not to be MirrorMaker's.
const MAX_HEARTBEATS_BYTES: u64 = 64 << 20;
/// The read limit while the broker is running.
pub(super) const LIVE_BYTES_PER_SECOND: u64 = 50 << 20;

/// [`CommitReadExtent::Recent`] reads the whole topic up to this size, and half as much of a larger one.
const MAX_RECENT_BYTES: u64 = 64 << 20;
/// The same for [`CommitReadExtent::Newest`].
const MAX_CHEAP_BYTES: u64 = 4 << 20;

/// The parameters for reading a cluster's facts.
#[derive(Debug, Clone, Copy)]
pub struct FactsRequest<'a> {
    pub log_dirs: &'a [PathBuf],
    /// The name of this host, which is recorded in the facts.
    pub host: &'a str,
    /// The time to record as the time of reading.
    pub now: Timestamp,
    /// The rule for discarding older offset syncs.
    pub thinning: SyncThinning,
    /// A counter that is increased by the bytes read.
    pub counter: &'a AtomicU64,
}

/// Reads a cluster's facts from the log dirs of this host.
///
/// While the broker is running, reads are limited to 50 MiB/s and leave the page cache as it is. An unreadable
/// partition becomes a finding, and only a log dir that cannot be listed is an error.
pub fn read_cluster_facts(storage: &dyn Storage, request: FactsRequest<'_>) -> Result<MirrorClusterFacts, DiskError> {
    read_facts(storage, request, &|_| true, None)
}

/// Reads only the topics that [`crate::mirror::mirror_progress`] needs to determine how far mirrors have copied the cluster.
pub(crate) fn read_copied_facts(
    storage: &dyn Storage,
    request: FactsRequest<'_>,
    image: Option<&MetadataImage>,
) -> Result<MirrorClusterFacts, DiskError> {
    let is_needed =
        |dir: &SubDir| matches!(&dir.parsed, DirName::Normal(partition) if is_progress_topic(&partition.topic));
    let mut facts = read_facts(storage, request, &is_needed, None)?;
    facts.metadata = image.map(cluster_metadata);
    Ok(facts)
}

/// Reads the facts of the partition directories that match `is_wanted`.
fn read_facts(
    storage: &dyn Storage,
    request: FactsRequest<'_>,
    is_wanted: &dyn Fn(&SubDir) -> bool,
    tail_bytes: Option<u64>,
) -> Result<MirrorClusterFacts, DiskError> {
    let is_live = request.log_dirs.iter().any(|dir| is_locked(dir));
    let pace = ReadRateLimiter::with_rate(is_live.then_some(LIVE_BYTES_PER_SECOND));
    let mut facts = MirrorClusterFacts {
        sources: vec![FactSource {
            host: request.host.to_owned(),
            places: request.log_dirs.iter().map(|dir| dir.display().to_string()).collect(),
            node_id: None,
            read_at: request.now,
            live: false,
        }],
        ..MirrorClusterFacts::default()
    };
    let mut buffer = WindowBuffer::default();
    for path in request.log_dirs {
        let listing = LogDirListing::read(storage, path)?;
        let mut reader = LogDirReader {
            storage,
            path,
            request,
            manner: ReadOptions { pace: &pace, keeps_cache: is_live, counter: request.counter },
            buffer: &mut buffer,
            log_starts: read_checkpoint(storage, &path.join(LOG_START_CHECKPOINT)),
            first_dirty: read_checkpoint(storage, &path.join(CLEANER_CHECKPOINT)),
            facts: &mut facts,
            tail_bytes,
        };
        reader.add_node_and_cluster_id();
        for sub_dir in listing.sub_dirs().filter(is_wanted) {
            reader.add_sub_dir(&sub_dir);
        }
    }
    Ok(facts)
}

/// Checks whether another process, normally a broker, holds a log dir's lock.
pub(super) fn is_locked(dir: &Path) -> bool {
    matches!(lock_state(dir), Ok(LockState::Held { .. }))
}

fn read_checkpoint(storage: &dyn Storage, path: &Path) -> OffsetCheckpoint {
    let bytes = read_whole(storage, path, limits::OFFSET_CHECKPOINT.bytes()).unwrap_or_default();
    OffsetCheckpoint::parse(&bytes).unwrap_or_default()
}

/// Adds the facts of one log dir.
struct LogDirReader<'a> {
    storage: &'a dyn Storage,
    path: &'a Path,
    request: FactsRequest<'a>,
    manner: ReadOptions<'a>,
    buffer: &'a mut WindowBuffer,
    log_starts: OffsetCheckpoint,
    first_dirty: OffsetCheckpoint,
    facts: &'a mut MirrorClusterFacts,
    /// How many bytes are read at the end of each partition; `None` for all.
    tail_bytes: Option<u64>,
}

impl LogDirReader<'_> {
    fn add_node_and_cluster_id(&mut self) {
        let path = self.path.join(META_PROPERTIES);
        let Ok(bytes) = read_whole(self.storage, &path, limits::SMALL_FILE.bytes()) else {
            return self.add_finding(&path, "missing, so the cluster of this log dir is unknown");
        };
        if let Ok(meta) = MetaProperties::parse(&bytes) {
            if let Some(source) = self.facts.sources.first_mut() {
                source.node_id = source.node_id.or(meta.node_id);
            }
            let earlier_id = self.facts.cluster_id.clone();
            if earlier_id.is_some() && earlier_id != meta.cluster_id {
                self.add_finding(&path, "it belongs to a different cluster than the previous log dirs");
            }
            self.facts.cluster_id = earlier_id.or(meta.cluster_id);
        }
    }

    fn add_sub_dir(&mut self, sub_dir: &SubDir) {
        let path = self.path.join(&sub_dir.name);
        if sub_dir.parsed.is_cluster_metadata() {
            match read_metadata_dir(self.storage, &path, None) {
                Ok(Some(folded)) => self.facts.metadata = Some(cluster_metadata(&folded.image)),
                Ok(None) => {}
                Err(error) => self.add_finding(&path, error.message()),
            }
            return;
        }
        let DirName::Normal(partition) = &sub_dir.parsed else {
            return;
        };
        match self.read_log(&path, partition) {
            Ok(Some(log)) => self.facts.add_replica(&partition.topic, partition.partition, log),
            Ok(None) => {}
            Err(error) => self.add_finding(&path, error.message()),
        }
    }

    /// Reads one partition; `None` if it has no segment.
    fn read_log(&mut self, path: &Path, partition: &TopicPartition) -> Result<Option<MirrorLogFacts>, DiskError> {
        let mut segments = vec![];
        let mut txn_indexes = vec![];
        let mut bytes = 0;
        for entry in self.storage.list(path)? {
            if entry.stat.kind != DiskEntryKind::File || !entry.is_utf8 {
                continue;
            }
            match PartitionFile::parse(&entry.name) {
                PartitionFile::Segment { offset, kind: FileKind::Log } => {
                    bytes += entry.stat.len;
                    segments.push((offset, entry.name));
                }
                PartitionFile::Segment { kind: FileKind::TxnIndex, .. } => txn_indexes.push(entry.name),
                _ => {}
            }
        }
        segments.sort_unstable();
        let Some((first, _)) = segments.first() else {
            return Ok(None);
        };
        let topic = InternalTopic::from_name(&partition.topic)
            .filter(|topic| *topic != InternalTopic::Heartbeats || bytes <= MAX_HEARTBEATS_BYTES);
        let epochs = read_epoch_checkpoint(self.storage, path, limits::LEADER_EPOCHS).unwrap_or_default();
        let mut log = MirrorLogFacts {
            host: self.request.host.to_owned(),
            dir: path.display().to_string(),
            leader_epoch: epochs.last().map(|entry| entry.epoch),
            log_start_offset: self.log_starts.get(partition).map_or(*first, |start| start.max(*first)),
            log_end_offset: *first,
            newest_timestamp: None,
            content: None,
        };
        if let Some(topic) = topic {
            self.read_internal_topic(&mut log, path, partition, topic, &segments, &txn_indexes)?;
        } else if let Some((base, name)) = segments.last() {
            let end = read_segment_end(self.storage, &path.join(name), *base, self.manner, self.buffer)?;
            log.log_end_offset = end.next_offset;
            log.newest_timestamp = end.newest_timestamp();
        }
        // If the log start offset is past the end, the log is empty at that offset.
        log.log_end_offset = log.log_end_offset.max(log.log_start_offset);
        Ok(Some(log))
    }

    /// Decodes the committed records of an internal topic's partition into `log`, and sets its end from them.
    fn read_internal_topic(
        &mut self,
        log: &mut MirrorLogFacts,
        path: &Path,
        partition: &TopicPartition,
        topic: InternalTopic,
        segments: &[(Offset, String)],
        txn_indexes: &[String],
    ) -> Result<(), DiskError> {
        let mut aborted = vec![];
        for name in txn_indexes {
            let bytes = read_whole(self.storage, &path.join(name), limits::INDEX.bytes())?;
            aborted.extend(txn_index::decode(&bytes));
        }
        let first_dirty = self.first_dirty.get(partition).unwrap_or(Offset::ZERO);
        let mut content = InternalTopicContent::new(topic, self.request.thinning);
        let start = log.log_start_offset;
        // Only the newest commit of each key counts, so bytes that are known to be overwritten are skipped. Older
        // offset syncs do count.
        let skipped_heads = match topic {
            InternalTopic::Groups => overwritten_prefix_lens(path, &self.storage.list(path)?),
            _ => BTreeMap::new(),
        };
        let records = CommittedRecords::for_files(aborted, first_dirty);
        let mut reader =
            RecordReader { storage: self.storage, options: self.manner, buffer: self.buffer, records, skipped_heads };
        let skipped = reader.read(path, segments, self.tail_bytes, &mut |record| {
            if record.offset >= start {
                content.push(record);
            }
        })?;
        log.log_end_offset = reader.records.log_end_offset.unwrap_or(start);
        log.newest_timestamp = reader.records.newest_timestamp;
        for (file, text) in skipped {
            self.add_finding(&file, text);
        }
        if let Some(text) = content.decoding_problem() {
            self.add_finding(path, text);
        }
        log.content = Some(content);
        Ok(())
    }

    fn add_finding(&mut self, path: &Path, text: impl Into<String>) {
        self.facts.findings.push(FactFinding { place: path.display().to_string(), text: text.into() });
    }
}

fn cluster_metadata(image: &MetadataImage) -> MirrorClusterMetadata {
    let topics = image.topics().map(|(name, topic)| {
        let partitions = topic.partitions.numbered();
        let replicas = partitions.iter().map(|(partition, state)| (*partition, state.replicas.to_vec())).collect();
        let directories = if InternalTopic::from_name(name).is_some() {
            partitions.iter().map(|(partition, state)| (*partition, replica_dir_ids(state))).collect()
        } else {
            BTreeMap::new()
        };
        let configs: BTreeMap<String, String> =
            image.topic_configs(name).map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
        (name.to_owned(), TopicMetadata { replicas, configs, directories, in_force: dynamic_retention(image, topic) })
    });
    MirrorClusterMetadata {
        timestamp: Some(image.timestamp).filter(|at| at.0 >= 0),
        brokers: image.brokers().map(|(id, broker)| (id, broker.rack.clone())).collect(),
        hosts: image.brokers().filter_map(|(id, broker)| Some((id, broker.endpoints.first()?.host.clone()))).collect(),
        topics: topics.collect(),
    }
}

/// Returns the id of each replica's log dir, by broker.
fn replica_dir_ids(partition: &PartitionImage) -> BTreeMap<i32, String> {
    let all = partition.replicas.iter().zip(&partition.directories);
    all.filter(|(_, id)| !id.is_reserved()).map(|(broker, id)| (*broker, id.to_string())).collect()
}

/// Returns a topic's retention from the dynamic broker configs: those of its replicas first, then the cluster default.
fn dynamic_retention(image: &MetadataImage, topic: &TopicImage) -> BTreeMap<String, String> {
    let find = |key: ConfigKey| {
        let (name, _) = key.broker_keys.first()?;
        let brokers = topic.partitions.values().flat_map(|partition| &partition.replicas);
        let mut levels = brokers.copied().map(Some).chain([None]);
        let value = levels.find_map(|broker| image.broker_config(broker, name))?;
        Some((key.topic_key.to_owned(), value.trim().to_owned()))
    };
    let keys = [ConfigKey::RETENTION_MS, ConfigKey::RETENTION_BYTES, ConfigKey::CLEANUP_POLICY];
    keys.into_iter().filter_map(find).collect()
}

/// How much of `__consumer_offsets` is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CommitReadExtent {
    All,
    /// Of a large topic, only the end of each partition is read. It has the groups that were consuming.
    Recent,
    /// Like `Recent`, but so little is read that every check can afford it.
    Newest,
}

impl CommitReadExtent {
    /// Returns how many bytes to read at the end of each partition, or `None` for all.
    pub(crate) fn tail_bytes(self, storage: &dyn Storage, log_dirs: &[PathBuf]) -> Option<u64> {
        let limit = match self {
            Self::All => return None,
            Self::Recent => MAX_RECENT_BYTES,
            Self::Newest => MAX_CHEAP_BYTES,
        };
        let (partitions, bytes) = groups_topic_size(storage, log_dirs)?;
        (bytes > limit).then(|| limit / 2 / partitions)
    }

    /// Checks whether the commits are so few that even a check or a lossless plan may name the groups.
    pub(crate) fn is_cheap(storage: &dyn Storage, log_dirs: &[PathBuf]) -> bool {
        groups_topic_size(storage, log_dirs).is_some_and(|(_, bytes)| bytes <= MAX_CHEAP_BYTES)
    }
}

/// Returns the number and the bytes of the local partitions of `__consumer_offsets`.
fn groups_topic_size(storage: &dyn Storage, log_dirs: &[PathBuf]) -> Option<(u64, u64)> {
    let mut partitions = 0;
    let mut bytes = 0_u64;
    for dir in log_dirs {
        for sub_dir in LogDirListing::read(storage, dir).ok()?.sub_dirs().filter(is_groups_partition) {
            let segments = segments_in(storage, &dir.join(sub_dir.name)).unwrap_or_default();
            bytes = segments.iter().fold(bytes, |sum, (.., len)| sum.saturating_add(*len));
            partitions += 1;
        }
    }
    Some((partitions, bytes))
}

fn is_groups_partition(sub_dir: &SubDir) -> bool {
    matches!(&sub_dir.parsed, DirName::Normal(partition) if partition.topic == GROUPS_TOPIC)
}

/// Reads the commits of all groups stored in these log dirs. `partitions` is the partition count of
/// `__consumer_offsets`, if known. The result lists what could not be read. With `tail_bytes`, it reads about that
/// many bytes at the end of each partition.
pub(crate) fn read_commits(
    storage: &dyn Storage,
    request: FactsRequest<'_>,
    partitions: Option<i32>,
    tail_bytes: Option<u64>,
) -> GroupCommits {
    let mut commits = GroupCommits { partitions, ..GroupCommits::default() };
    let facts = match read_facts(storage, request, &is_groups_partition, tail_bytes) {
        Ok(facts) => facts,
        Err(error) => {
            commits.unread.push(error.message());
            return commits;
        }
    };
    let read = facts.logs.get(GROUPS_TOPIC).into_iter().flatten();
    commits.read = read.map(|(number, _)| *number).collect();
    let problems = facts.findings.iter().filter(|finding| finding.place.contains(GROUPS_TOPIC));
    commits.unread = problems.map(|finding| format!("{}: {}", finding.place, finding.text)).collect();
    commits.unread.extend(tail_bytes.map(|_| "only its newest commits were read".to_owned()));
    for (group, group_facts) in facts.groups().unwrap_or_default() {
        for (topic, partitions) in &group_facts.commits {
            for (number, commit) in partitions {
                let by_group = commits.committed.entry(TopicPartition::new(topic, *number)).or_default();
                by_group.insert(group.to_owned(), commit.offset);
            }
        }
    }
    commits
}
