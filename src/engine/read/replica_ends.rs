//! Reads where the replicas of a stopped broker end.
//!
//! [`read_follower_logs`] returns what they will report to their leaders: log end offsets, leader epochs and high
//! watermarks. It reads only a few bytes of each partition. [`fill_replica_ends`] also finds the highest leader epoch
//! and producer id in each replica, to check or repair the metadata log.

use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};

use super::dir_facts::{DirFacts, read_whole};
use super::log_end::{SegmentTail, last_indexed_position, read_offset_range};
use crate::disk::{DiskError, ListedEntry, ReadOptions, Storage, WindowBuffer, map_parallel_reads};
use crate::engine::planning::discover::distinct_dirs;
use crate::engine::store::parallel::parallel_map;
use crate::engine::store::scans::ScanStore;
use crate::format::clean_shutdown::parse_broker_epoch;
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, DirName, FileKind, LEADER_EPOCH_CHECKPOINT, PARTITION_METADATA, PartitionFile,
    segment_file_name,
};
use crate::format::partition_metadata::PartitionMetadataFile;
use crate::format::record::{Records, plain_records};
use crate::format::record_batch::{BatchHeader, HEADER_LEN};
use crate::format::transaction_record::{is_transaction_log, transactional_id};
use crate::format::{leader_epoch_checkpoint, offset_index, producer_snapshot};
use crate::log::LeaderEpochs;
use crate::plan::copy_proof::ReplicaHistory;
use crate::plan::metadata::{ExportedEnd, LocalNode};
use crate::plan::preflight::{EntryFacts, ListedSegment, LogDirFacts, PartitionFacts};
use crate::plan::{FollowerLog, StopState};
use crate::terms::{Offset, Timestamp, TopicPartition, Uuid, limits};

/// A broker is given this many producer ids at a time.
const PRODUCER_ID_BLOCK: i64 = 1000;
/// The most by which a partition's file can be newer than the metadata log after a mere crash. A controller writes a
/// record every 500 ms, so a greater lead suggests that the metadata log has lost its end.
const MAX_CRASH_LEAD_MS: i64 = 5000;
/// The bytes at a segment's end that are searched for producer ids if its lead exceeds `MAX_CRASH_LEAD_MS`.
const SEARCHED_BYTES: u64 = 256 << 10;
/// The search for an unallocated producer id ends with the first group of partitions that has one. The groups double
/// from this size on.
const FIRST_GROUP_SIZE: usize = 64;

/// A replica's state on disk, before Kafka has loaded it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ReplicaOnDisk {
    pub log_dir: PathBuf,
    /// The topic id; `None` if `partition.metadata` is missing or unusable.
    pub topic_id: Option<Uuid>,
    /// The offsets and epochs that the replica will report to its leader.
    pub log: FollowerLog,
    /// Whether Kafka will recover the replica at startup, which may lower its log end offset.
    pub needs_recovery: bool,
}

/// Reads the current replicas in the log dirs without changing anything. Unreadable ones are left out.
pub(crate) fn read_follower_logs(
    storage: &dyn Storage,
    log_dirs: &[PathBuf],
) -> BTreeMap<TopicPartition, ReplicaOnDisk> {
    let mut replicas = BTreeMap::new();
    let mut buffer = WindowBuffer::default();
    for path in distinct_dirs(log_dirs) {
        let Ok(facts) = DirFacts::read(storage, path) else {
            continue;
        };
        for sub_dir in facts.listing.sub_dirs() {
            let DirName::Normal(partition) = &sub_dir.parsed else {
                continue;
            };
            if sub_dir.parsed.is_cluster_metadata() || !sub_dir.is_utf8 {
                continue;
            }
            let dir = path.join(&sub_dir.name);
            let log_start = facts.log_starts.get(partition);
            let high_watermark = facts.high_watermarks.get(partition);
            if let Some(log) = read_follower_log(storage, &dir, log_start, high_watermark, &mut buffer) {
                let replica = ReplicaOnDisk {
                    log_dir: path.clone(),
                    topic_id: read_topic_id(storage, &dir),
                    log,
                    needs_recovery: facts.stop_state == StopState::Unclean,
                };
                replicas.insert(partition.clone(), replica);
            }
        }
    }
    replicas
}

/// Returns a reader of each replica's topic id and leader epochs. One that is unreadable or in two log dirs has none.
pub(crate) fn history_reader(
    storage: &dyn Storage,
    log_dirs: &[PathBuf],
) -> impl Fn(&TopicPartition) -> Option<ReplicaHistory> {
    let log_dirs = distinct_dirs(log_dirs);
    move |partition| {
        let dirs = log_dirs.iter().map(|dir| dir.join(partition.to_string()));
        let mut dirs = dirs.filter(|dir| storage.stat(dir).is_ok());
        let dir = dirs.next()?;
        if dirs.next().is_some() {
            return None;
        }
        let epochs = read_leader_epochs(storage, &dir)?;
        let has_records = |file: &ListedEntry| file.stat.len > 0 && PartitionFile::parse(&file.name).is_log();
        let is_empty = epochs.latest().is_none() && !storage.list(&dir).ok()?.iter().any(has_records);
        Some(ReplicaHistory { topic_id: read_topic_id(storage, &dir), epochs, is_empty })
    }
}

/// Reads the broker epoch in the clean shutdown marker of `log_dir`.
pub(crate) fn read_broker_epoch(storage: &dyn Storage, log_dir: &Path) -> Option<i64> {
    let bytes = read_whole(storage, &log_dir.join(CLEAN_SHUTDOWN_MARKER), limits::SMALL_FILE.bytes());
    parse_broker_epoch(&bytes.ok()?).filter(|epoch| *epoch >= 0)
}

/// Reads the leader epoch checkpoint; `None` if it is unreadable or malformed.
fn read_leader_epochs(storage: &dyn Storage, dir: &Path) -> Option<LeaderEpochs> {
    let path = dir.join(LEADER_EPOCH_CHECKPOINT);
    let bytes = match read_whole(storage, &path, limits::LEADER_EPOCHS.bytes()) {
        Err(error) if error.is_not_found() => Vec::new(),
        read => read.ok()?,
    };
    Some(LeaderEpochs::new(leader_epoch_checkpoint::parse(&bytes).ok()?))
}

pub(crate) fn read_topic_id(storage: &dyn Storage, dir: &Path) -> Option<Uuid> {
    let bytes = read_whole(storage, &dir.join(PARTITION_METADATA), limits::SMALL_FILE.bytes()).ok()?;
    Some(PartitionMetadataFile::parse(&bytes).ok()?.topic_id)
}

/// Reads one partition; `None` if it is unreadable, or its leader epoch checkpoint is unusable.
fn read_follower_log(
    storage: &dyn Storage,
    dir: &Path,
    log_start: Option<Offset>,
    high_watermark: Option<Offset>,
    buffer: &mut WindowBuffer,
) -> Option<FollowerLog> {
    // `true` leaves the page cache as it was found.
    let on_disk = read_offset_range(storage, dir, ReadOptions::unlimited(true), buffer).ok()?;
    let log_start = log_start.unwrap_or(on_disk.start).max(on_disk.start);
    let mut epochs = read_leader_epochs(storage, dir)?;
    // Clamp the values as Kafka does at startup.
    let log_end = on_disk.end.max(log_start);
    epochs.truncate_from_end(log_end);
    epochs.truncate_from_start(log_start);
    let high_watermark = high_watermark.map(|at| at.min(log_end).max(log_start));
    Some(FollowerLog { log_start, log_end, epochs, high_watermark })
}

/// Fills in the log end offset, the highest leader epoch and the highest producer id of each replica in `node`. It
/// reads no more than Kafka does at its next startup.
pub(crate) fn fill_replica_ends(
    storage: &dyn Storage,
    stored: Option<&ScanStore>,
    node: &mut LocalNode,
) -> Result<(), DiskError> {
    let dirs = node.startup.dirs.iter();
    let logs: HashMap<(&Path, &str), (&PartitionFacts, bool)> = dirs
        .flat_map(|dir| dir.logs().map(move |log| ((dir.path.as_path(), log.dir_name.as_str()), (log, dir.is_clean()))))
        .collect();
    let ends = parallel_map(&node.replicas, |replica| -> Result<ExportedEnd, DiskError> {
        let mut end = replica.facts.end;
        if let Some(&(log, is_clean)) = logs.get(&(replica.log_dir.as_path(), replica.dir_name.as_str())) {
            let dir = replica.log_dir.join(&replica.dir_name);
            // Kafka recovers a partition before it renames the dir to `-stray`, so such a dir is all flushed.
            let is_all_flushed = is_clean || matches!(log.parsed_name, DirName::Stray(_));
            update_end_from_batches(storage, stored, &dir, log, is_all_flushed, &mut end)?;
            if let Some(snapshot) = newest_snapshot(log) {
                end.highest_producer_id = end.highest_producer_id.max(highest_in_snapshot(storage, &dir, snapshot)?);
            }
        }
        Ok(end)
    });
    for (replica, end) in node.replicas.iter_mut().zip(ends) {
        replica.facts.end = end?;
    }
    Ok(())
}

/// Updates `end` from the tail of the last flushed segment that has data. Unless the log is all flushed, it reads on
/// from the recovery point, up to the first invalid batch, and skips what the stored scan of an earlier run covers.
fn update_end_from_batches(
    storage: &dyn Storage,
    stored: Option<&ScanStore>,
    dir: &Path,
    log: &PartitionFacts,
    is_all_flushed: bool,
    end: &mut ExportedEnd,
) -> Result<(), DiskError> {
    let segments = log.segments();
    let unflushed_count = if is_all_flushed { 0 } else { log.segments_to_scan().len() };
    let (flushed, unflushed) = segments.split_at(segments.len().saturating_sub(unflushed_count));
    let options = ReadOptions::unlimited(false);
    let mut buffer = WindowBuffer::default();
    let path_of = |segment: &ListedSegment| dir.join(segment_file_name(segment.base_offset, FileKind::Log));
    // Returns whether the batches are valid up to the end of the segment.
    let mut read =
        |segment: &ListedSegment, start_position: Option<u64>, end: &mut ExportedEnd| -> Result<bool, DiskError> {
            let tail = SegmentTail {
                path: &path_of(segment),
                base_offset: segment.base_offset,
                len: segment.bytes,
                start_position,
            };
            let found = tail.find_end(storage, options, &mut buffer)?;
            if found.next_offset > segment.base_offset {
                end.end_offset = found.next_offset;
            }
            end.last_epoch = found.last_header.map_or(end.last_epoch, |header| header.partition_leader_epoch.0);
            end.highest_epoch = end.highest_epoch.max(end.last_epoch);
            end.highest_producer_id = end.highest_producer_id.max(found.highest_producer_id);
            Ok(found.valid_len == segment.bytes)
        };
    if let Some(last) = flushed.iter().rfind(|segment| segment.bytes > 0) {
        let has_index = last.index_bytes.is_some_and(|len| len >= offset_index::ENTRY_LEN as u64);
        read(last, if has_index { None } else { Some(0) }, end)?;
    }
    if let Some(last) = flushed.last() {
        end.end_offset = end.end_offset.max(last.base_offset);
    }
    for segment in unflushed {
        end.end_offset = segment.base_offset;
        let path = path_of(segment);
        let resume_at = stored
            .and_then(|scans| scans.stored_scanner(&path, segment.base_offset)?.last_indexed_and_highest_producer());
        let (start_position, producer_id) = resume_at.unwrap_or((0, -1));
        end.highest_producer_id = end.highest_producer_id.max(producer_id);
        if segment.bytes > 0 && !read(segment, Some(start_position), end)? {
            break;
        }
    }
    Ok(())
}

/// Searches the files that were written after the last record of a metadata log for a producer id that the log never
/// allocated.
pub(crate) struct UnallocatedProducerSearch<'a> {
    pub(crate) storage: &'a dyn Storage,
    pub(crate) next_producer_id: i64,
    /// The time of the log's last record.
    pub(crate) metadata_end_time: Timestamp,
    pub(crate) reads_batches: bool,
}

impl UnallocatedProducerSearch<'_> {
    /// Returns one such id, and the name of its partition dir. Other checks report a file that cannot be read.
    pub(crate) fn find_id(&self, dirs: &[LogDirFacts]) -> Option<(i64, String)> {
        let logs = dirs.iter().flat_map(|dir| dir.logs().map(move |log| (dir, log)));
        let logs: Vec<_> = logs.filter(|(_, log)| matches!(log.parsed_name, DirName::Normal(_))).collect();
        search_in_groups(&logs, |dir, log| self.find_in_snapshot(dir, log))
            .or_else(|| search_in_groups(&logs, |dir, log| self.find_in_last_segment(dir, log)))
    }

    /// Returns by how many milliseconds a file is newer than the metadata log, if it is.
    fn lead_over_log_ms(&self, mtime_ns: i64) -> Option<i64> {
        let lead_ms = (mtime_ns / 1_000_000).saturating_sub(self.metadata_end_time.0);
        (lead_ms > 0).then_some(lead_ms)
    }

    /// Brokers accept any id, such as that of a producer that has failed over from another cluster. So an id shows a
    /// loss only if it is among the next to be allocated, or was written long after the log's end.
    fn shows_loss(&self, id: i64, lead_ms: i64) -> bool {
        let is_next = id < self.next_producer_id.saturating_add(PRODUCER_ID_BLOCK);
        id >= self.next_producer_id && (is_next || lead_ms > MAX_CRASH_LEAD_MS)
    }

    fn find_in_snapshot(&self, dir: &Path, log: &PartitionFacts) -> Option<i64> {
        let snapshot = newest_snapshot(log)?;
        let lead_ms = self.lead_over_log_ms(snapshot.mtime_ns)?;
        let id = highest_in_snapshot(self.storage, dir, snapshot).ok()?;
        self.shows_loss(id, lead_ms).then_some(id)
    }

    fn find_in_last_segment(&self, dir: &Path, log: &PartitionFacts) -> Option<i64> {
        if !self.reads_batches {
            return None;
        }
        let segment = log.segments().into_iter().rfind(|segment| segment.bytes > 0)?;
        let lead_ms = self.lead_over_log_ms(segment.mtime_ns)?;
        let path = dir.join(segment_file_name(segment.base_offset, FileKind::Log));
        let searched = if lead_ms > MAX_CRASH_LEAD_MS { SEARCHED_BYTES } else { 0 };
        let unsearched = segment.bytes.saturating_sub(searched);
        // Without an index, the search would read the whole segment.
        let start_position =
            Some(if unsearched == 0 { 0 } else { last_indexed_position(self.storage, &path, unsearched)? });
        let tail = SegmentTail { path: &path, base_offset: segment.base_offset, len: segment.bytes, start_position };
        let is_transaction_log = is_transaction_log(dir);
        let mut highest = None;
        let mut visit = |header: &BatchHeader, batch: &[u8]| {
            let id =
                if is_transaction_log { highest_in_transaction_states(header, batch) } else { header.producer_id.0 };
            if self.shows_loss(id, lead_ms) {
                highest = highest.max(Some(id));
            }
        };
        tail.visit_batches(self.storage, ReadOptions::unlimited(false), &mut WindowBuffer::default(), &mut visit)
            .ok()?;
        highest
    }
}

/// Returns the highest id of the first group of `logs` that has one, and the name of its partition dir.
fn search_in_groups(
    mut logs: &[(&LogDirFacts, &PartitionFacts)],
    search: impl Fn(&Path, &PartitionFacts) -> Option<i64> + Sync,
) -> Option<(i64, String)> {
    let mut size = FIRST_GROUP_SIZE;
    while !logs.is_empty() {
        let group = logs.split_off(..size.min(logs.len()))?;
        let found = map_parallel_reads(group, |(dir, log)| {
            let id = search(&dir.path.join(&log.dir_name), log)?;
            Some((id, log.dir_name.clone()))
        });
        if let Some(highest) = found.into_iter().flatten().max() {
            return Some(highest);
        }
        size *= 2;
    }
    None
}

/// Returns the highest producer id in a batch of `__transaction_state`, or -1. That producer may have written nothing.
fn highest_in_transaction_states(header: &BatchHeader, batch: &[u8]) -> i64 {
    let payload = batch.get(HEADER_LEN..).unwrap_or_default();
    let plain = plain_records(header, payload, limits::METADATA_BATCH.len()).unwrap_or_default();
    let records = Records::new(header, &plain).map_while(Result::ok);
    let ids = records.filter_map(|record| transactional_id(record.key?, record.value).ok()??.1);
    ids.map(|id| id.0).max().unwrap_or(-1)
}

fn newest_snapshot(log: &PartitionFacts) -> Option<&EntryFacts> {
    log.entries.iter().rfind(|entry| PartitionFile::parse(&entry.name).kind() == Some(FileKind::Snapshot))
}

/// Returns the highest producer id in a producer snapshot, or -1. Kafka discards a corrupt snapshot too.
fn highest_in_snapshot(storage: &dyn Storage, dir: &Path, snapshot: &EntryFacts) -> Result<i64, DiskError> {
    if snapshot.len == producer_snapshot::EMPTY_LEN {
        return Ok(-1);
    }
    let bytes = read_whole(storage, &dir.join(&snapshot.name), limits::PRODUCER_SNAPSHOT.bytes())?;
    let entries = producer_snapshot::decode(&bytes).unwrap_or_default();
    Ok(entries.iter().map(|entry| entry.producer_id.0).max().unwrap_or(-1))
}
