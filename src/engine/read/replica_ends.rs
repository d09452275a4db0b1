//! Reads where each replica ends, and the highest leader epoch and producer id in it, for a repair of the metadata log.

use std::collections::HashMap;
use std::path::Path;

use super::dir_facts::read_whole;
use super::log_end::SegmentTail;
use crate::disk::{DiskError, ReadOptions, Storage, WindowBuffer};
use crate::engine::store::parallel::parallel_map;
use crate::engine::store::scans::ScanStore;
use crate::format::file_name::{DirName, FileKind, PartitionFile, segment_file_name};
use crate::format::{offset_index, producer_snapshot};
use crate::plan::metadata::{LocalNode, ReplicaEnd};
use crate::plan::preflight::{PartitionFacts, SegmentFacts};
use crate::terms::limits;

/// Completes the ends of the node's replicas. It reads no more than Kafka does at its next startup.
pub(crate) fn read_replica_ends(
    storage: &dyn Storage,
    stored: Option<&ScanStore>,
    node: &mut LocalNode,
) -> Result<(), DiskError> {
    let dirs = node.startup.dirs.iter();
    let logs: HashMap<(&Path, &str), (&PartitionFacts, bool)> = dirs
        .flat_map(|dir| dir.logs().map(move |log| ((dir.path.as_path(), log.dir_name.as_str()), (log, dir.is_clean()))))
        .collect();
    let ends = parallel_map(&node.replicas, |replica| -> Result<ReplicaEnd, DiskError> {
        let mut end = replica.facts.end;
        if let Some(&(log, is_clean)) = logs.get(&(replica.log_dir.as_path(), replica.dir_name.as_str())) {
            let dir = replica.log_dir.join(&replica.dir_name);
            // Kafka recovered a stray before it renamed it.
            let is_recovered = is_clean || matches!(log.parsed, DirName::Stray(_));
            read_batches(storage, stored, &dir, log, is_recovered, &mut end)?;
            end.highest_producer_id = end.highest_producer_id.max(highest_in_snapshot(storage, &dir, log)?);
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
    end: &mut ReplicaEnd,
) -> Result<(), DiskError> {
    let segments = log.segments();
    let trusted = if is_recovered { segments.len() } else { segments.len().saturating_sub(log.scanned().len()) };
    let (trusted, scanned) = segments.split_at(trusted);
    let options = ReadOptions::unlimited(false);
    let mut buffer = WindowBuffer::default();
    let path_of = |segment: &SegmentFacts| dir.join(segment_file_name(segment.base_offset, FileKind::Log));
    // Returns whether the batches are valid up to the end of the segment.
    let mut read = |segment: &SegmentFacts, start: Option<u64>, end: &mut ReplicaEnd| -> Result<bool, DiskError> {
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
        let known = stored.and_then(|it| it.peek(&path, segment.base_offset)?.last_indexed_and_highest_producer());
        let (start, producer_id) = known.unwrap_or((0, -1));
        end.highest_producer_id = end.highest_producer_id.max(producer_id);
        if segment.bytes > 0 && !read(segment, Some(start), end)? {
            break;
        }
    }
    Ok(())
}

/// Returns the highest producer id in the newest producer snapshot, or -1. Kafka discards a corrupt snapshot too.
fn highest_in_snapshot(storage: &dyn Storage, dir: &Path, log: &PartitionFacts) -> Result<i64, DiskError> {
    let is_snapshot =
        |name: &str| matches!(PartitionFile::parse(name), PartitionFile::Segment { kind: FileKind::Snapshot, .. });
    let Some(newest) = log.entries.iter().rfind(|entry| is_snapshot(&entry.name)) else {
        return Ok(-1);
    };
    let bytes = read_whole(storage, &dir.join(&newest.name), limits::PRODUCER_SNAPSHOT.bytes())?;
    let entries = producer_snapshot::decode(&bytes).unwrap_or_default();
    Ok(entries.iter().map(|entry| entry.producer_id.0).max().unwrap_or(-1))
}
