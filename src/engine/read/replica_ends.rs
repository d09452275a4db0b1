//! Reads where the replicas of a stopped broker end.
//!
//! [`read_follower_logs`] returns what they will report to their leaders: log end offsets, leader epochs and high
//! watermarks. It reads only a few bytes of each partition. [`read_replica_ends`] also finds the highest leader epoch
//! and producer id in each replica, to check or repair the metadata log.

use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};

use super::dir_facts::{DirFacts, read_whole};
use super::log_end::{SegmentTail, offsets_of_dir};
use crate::disk::{DiskError, ReadOptions, Storage, WindowBuffer, map_while_waiting};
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
/// A controller writes a record every 500 ms, so a crash leaves partitions that are newer than its log by less than this.
const MAX_CRASH_LEAD_MS: i64 = 5000;
/// How much of a segment is searched for producer ids if it is newer than that.
const SEARCHED_BYTES: u64 = 256 << 10;
/// The search for an unallocated producer id ends with the first group of partitions that has one. The groups double
/// from this size on.
const FIRST_GROUP: usize = 64;

/// A replica's state on disk, before Kafka has loaded it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ReplicaOnDisk {
    pub log_dir: PathBuf,
    /// The topic id; `None` if `partition.metadata` is missing or unusable.
    pub topic_id: Option<Uuid>,
    /// The offsets and epochs that the replica will report to its leader.
    pub log: FollowerLog,
    /// Whether Kafka will recover the replica at startup, which may lower its log end offset.
    pub is_recovered: bool,
}

/// Reads the current replicas in the log dirs without changing anything. Unreadable ones are left out.
pub(crate) fn read_follower_logs(
    storage: &dyn Storage,
    log_dirs: &[PathBuf],
) -> BTreeMap<TopicPartition, ReplicaOnDisk> {
    let mut found = BTreeMap::new();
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
            if let Some(log) = read_log(storage, &dir, log_start, high_watermark, &mut buffer) {
                let held = ReplicaOnDisk {
                    log_dir: path.clone(),
                    topic_id: topic_id(storage, &dir),
                    log,
                    is_recovered: facts.stop == StopState::Unclean,
                };
                found.insert(partition.clone(), held);
            }
        }
    }
    found
}

/// Returns a reader of each replica's history. A replica that is unreadable, or in two log dirs, has none.
pub(crate) fn read_histories(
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
        let epochs = epochs(storage, &dir)?;
        let is_empty = epochs.latest().is_none()
            && (storage.list(&dir).ok()?.iter())
                .all(|file| file.stat.len == 0 || !PartitionFile::parse(&file.name).is_log());
        Some(ReplicaHistory { topic_id: topic_id(storage, &dir), epochs, is_empty })
    }
}

/// Reads the broker epoch in the clean shutdown marker of `log_dir`.
pub(crate) fn read_broker_epoch(storage: &dyn Storage, log_dir: &Path) -> Option<i64> {
    let bytes = read_whole(storage, &log_dir.join(CLEAN_SHUTDOWN_MARKER), limits::SMALL_FILE.bytes());
    parse_broker_epoch(&bytes.ok()?).filter(|epoch| *epoch >= 0)
}

/// Reads the leader epoch checkpoint; `None` if it is unreadable or malformed.
fn epochs(storage: &dyn Storage, dir: &Path) -> Option<LeaderEpochs> {
    let path = dir.join(LEADER_EPOCH_CHECKPOINT);
    let bytes = match read_whole(storage, &path, limits::LEADER_EPOCHS.bytes()) {
        Err(error) if error.is_not_found() => Vec::new(),
        read => read.ok()?,
    };
    Some(LeaderEpochs::new(leader_epoch_checkpoint::parse(&bytes).ok()?))
}

pub(crate) fn topic_id(storage: &dyn Storage, dir: &Path) -> Option<Uuid> {
    let bytes = read_whole(storage, &dir.join(PARTITION_METADATA), limits::SMALL_FILE.bytes()).ok()?;
    Some(PartitionMetadataFile::parse(&bytes).ok()?.topic_id)
}

/// Reads one partition; `None` if it is unreadable, or its leader epoch checkpoint is unusable.
fn read_log(
    storage: &dyn Storage,
    dir: &Path,
    log_start: Option<Offset>,
    high_watermark: Option<Offset>,
    buffer: &mut WindowBuffer,
) -> Option<FollowerLog> {
    let on_disk = offsets_of_dir(storage, dir, ReadOptions::unlimited(true), buffer).ok()?;
    let log_start = log_start.unwrap_or(on_disk.start).max(on_disk.start);
    let mut epochs = epochs(storage, dir)?;
    // Clamp the values as Kafka does at startup.
    let log_end = on_disk.end.max(log_start);
    epochs.truncate_from_end(log_end);
    epochs.truncate_from_start(log_start);
    let high_watermark = high_watermark.map(|at| at.min(log_end).max(log_start));
    Some(FollowerLog { log_start, log_end, epochs, high_watermark })
}

/// Fills in the log end offset, the highest leader epoch and the highest producer id of each replica in `node`. It
/// reads no more than Kafka does at its next startup.
pub(crate) fn read_replica_ends(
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
            // Kafka recovered a stray before it renamed it.
            let is_recovered = is_clean || matches!(log.parsed, DirName::Stray(_));
            read_batches(storage, stored, &dir, log, is_recovered, &mut end)?;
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

/// Reads the tail of the last segment that has data. In an unrecovered log it reads on from the recovery point, up to
/// the first invalid batch, and skips what a stored scan covers.
fn read_batches(
    storage: &dyn Storage,
    stored: Option<&ScanStore>,
    dir: &Path,
    log: &PartitionFacts,
    is_recovered: bool,
    end: &mut ExportedEnd,
) -> Result<(), DiskError> {
    let segments = log.segments();
    let trusted = if is_recovered { segments.len() } else { segments.len().saturating_sub(log.scanned().len()) };
    let (trusted, scanned) = segments.split_at(trusted);
    let options = ReadOptions::unlimited(false);
    let mut buffer = WindowBuffer::default();
    let path_of = |segment: &ListedSegment| dir.join(segment_file_name(segment.base_offset, FileKind::Log));
    // Returns whether the batches are valid up to the end of the segment.
    let mut read = |segment: &ListedSegment, start: Option<u64>, end: &mut ExportedEnd| -> Result<bool, DiskError> {
        let tail = SegmentTail { path: &path_of(segment), base_offset: segment.base_offset, len: segment.bytes, start };
        let found = tail.read(storage, options, &mut buffer)?;
        if found.next_offset > segment.base_offset {
            end.end_offset = found.next_offset;
        }
        end.last_epoch = found.last_header.map_or(end.last_epoch, |header| header.partition_leader_epoch.0);
        end.highest_epoch = end.highest_epoch.max(end.last_epoch);
        end.highest_producer_id = end.highest_producer_id.max(found.highest_producer_id);
        Ok(found.position == segment.bytes)
    };
    if let Some(last) = trusted.iter().rfind(|segment| segment.bytes > 0) {
        let has_index = last.index.is_some_and(|len| len >= offset_index::ENTRY_LEN as u64);
        read(last, if has_index { None } else { Some(0) }, end)?;
    }
    if let Some(last) = trusted.last() {
        end.end_offset = end.end_offset.max(last.base_offset);
    }
    for segment in scanned {
        end.end_offset = segment.base_offset;
        let path = path_of(segment);
        let known =
            stored.and_then(|scans| scans.peek(&path, segment.base_offset)?.last_indexed_and_highest_producer());
        let (start, producer_id) = known.unwrap_or((0, -1));
        end.highest_producer_id = end.highest_producer_id.max(producer_id);
        if segment.bytes > 0 && !read(segment, Some(start), end)? {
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
    pub(crate) log_time: Timestamp,
    pub(crate) reads_batches: bool,
}

impl UnallocatedProducerSearch<'_> {
    /// Returns one such id, and the name of its partition dir. Other checks report a file that cannot be read.
    pub(crate) fn run(&self, dirs: &[LogDirFacts]) -> Option<(i64, String)> {
        let logs = dirs.iter().flat_map(|dir| dir.logs().map(move |log| (dir, log)));
        let logs: Vec<_> = logs.filter(|(_, log)| matches!(log.parsed, DirName::Normal(_))).collect();
        first_found(&logs, |dir, log| self.in_snapshot(dir, log))
            .or_else(|| first_found(&logs, |dir, log| self.in_last_segment(dir, log)))
    }

    /// Returns by how many milliseconds a file is newer than the log, if it is.
    fn lead(&self, mtime_ns: i64) -> Option<i64> {
        let lead = (mtime_ns / 1_000_000).saturating_sub(self.log_time.0);
        (lead > 0).then_some(lead)
    }

    /// Brokers accept any id, such as that of a producer that has failed over from another cluster. So an id shows a
    /// loss only if it is among the next to be allocated, or was written long after the log's end.
    fn shows_loss(&self, id: i64, lead: i64) -> bool {
        let is_next = id < self.next_producer_id.saturating_add(PRODUCER_ID_BLOCK);
        id >= self.next_producer_id && (is_next || lead > MAX_CRASH_LEAD_MS)
    }

    fn in_snapshot(&self, dir: &Path, log: &PartitionFacts) -> Option<i64> {
        let snapshot = newest_snapshot(log)?;
        let lead = self.lead(snapshot.mtime_ns)?;
        let id = highest_in_snapshot(self.storage, dir, snapshot).ok()?;
        self.shows_loss(id, lead).then_some(id)
    }

    fn in_last_segment(&self, dir: &Path, log: &PartitionFacts) -> Option<i64> {
        if !self.reads_batches {
            return None;
        }
        let segment = log.segments().into_iter().rfind(|segment| segment.bytes > 0)?;
        let lead = self.lead(segment.mtime_ns)?;
        let path = dir.join(segment_file_name(segment.base_offset, FileKind::Log));
        let mut tail = SegmentTail { path: &path, base_offset: segment.base_offset, len: segment.bytes, start: None };
        let searched = if lead > MAX_CRASH_LEAD_MS { SEARCHED_BYTES } else { 0 };
        let head = SegmentTail { len: segment.bytes.saturating_sub(searched), ..tail };
        // Without an index, the search would read the whole segment.
        tail.start = Some(if head.len == 0 { 0 } else { head.last_indexed_position(self.storage)? });
        let is_transaction_log = is_transaction_log(dir);
        let mut highest = None;
        let mut visit = |header: &BatchHeader, batch: &[u8]| {
            let id =
                if is_transaction_log { highest_in_transaction_states(header, batch) } else { header.producer_id.0 };
            if self.shows_loss(id, lead) {
                highest = highest.max(Some(id));
            }
        };
        tail.visit(self.storage, ReadOptions::unlimited(false), &mut WindowBuffer::default(), &mut visit).ok()?;
        highest
    }
}

/// Searches `logs` in groups. Returns the highest id of the first group that has one, and the name of its partition dir.
fn first_found(
    mut logs: &[(&LogDirFacts, &PartitionFacts)],
    search: impl Fn(&Path, &PartitionFacts) -> Option<i64> + Sync,
) -> Option<(i64, String)> {
    let mut size = FIRST_GROUP;
    while !logs.is_empty() {
        let group = logs.split_off(..size.min(logs.len()))?;
        let found = map_while_waiting(group, |(dir, log)| {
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

/// Returns the highest producer id in a batch of `__transaction_state`, or -1. Such a producer may have written nothing.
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
