//! Reads the files that show which batches a log had: its indexes, its snapshots, and what is left of lost segments.
//!
//! The repair of damaged batches and the checks for missing offsets use them to tell records that were lost from
//! records that compaction removed. A file that is missing or cannot be read is no evidence. A `segments` parameter has
//! the base offset and the length of each segment, in ascending order.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Arc, OnceLock};

use super::dir_facts::read_whole;
use super::segment_file::{SegmentFile, read_segment_context};
use crate::disk::Storage;
use crate::engine::retention::read_index;
use crate::format::file_name::{FileKind, PartitionFile, leading_offset, segment_file_name};
use crate::format::producer_snapshot;
use crate::format::time_index::{self, TimeEntry};
use crate::format::txn_index::{self, AbortedTxn};
use crate::log::{BatchWalk, OffsetGap, SegmentContext, Witnesses, shows_compaction, valid_header_at};
use crate::terms::{Offset, Order, limits};

/// How much of a segment is read to see whether it was compacted.
const SAMPLE_BYTES: u64 = 256 << 10;
/// How many segments on each side of a gap are read for that.
const SAMPLED_SEGMENTS: usize = 4;

/// Reads the time index and the transaction index of the segment `base`, and the snapshot after it, which is at `end`.
/// Each index counts up to its first entry that is out of order.
pub(super) fn read_witnesses(storage: &dyn Storage, dir: &Path, base: Offset, end: Option<Offset>) -> Witnesses {
    let read = |offset, kind| {
        let path = dir.join(segment_file_name(offset, kind));
        read_whole(storage, &path, limits::PRODUCER_SNAPSHOT.bytes()).unwrap_or_default()
    };
    let mut previous_entry = (0, 0);
    let rises = |entry: &TimeEntry| {
        let (time, offset) = std::mem::replace(&mut previous_entry, (entry.timestamp.0, entry.relative_offset));
        time < entry.timestamp.0 && offset <= entry.relative_offset
    };
    let times = read_index(storage, &dir.join(segment_file_name(base, FileKind::TimeIndex))).unwrap_or_default();
    let mut last_abort = base;
    let is_valid = |abort: &AbortedTxn| {
        std::mem::replace(&mut last_abort, abort.last_offset) <= abort.last_offset
            && abort.version == txn_index::VERSION
    };
    let aborts = read(base, FileKind::TxnIndex);
    let snapshot = end.map(|end| read(end, FileKind::Snapshot));
    let mut producers = snapshot.and_then(|bytes| producer_snapshot::decode(&bytes).ok());
    if let Some(entries) = &mut producers {
        entries.order_by_key(|producer| producer.last_offset);
    }
    Witnesses {
        times: time_index::decode(&times).take_while(rises).collect(),
        aborts: txn_index::decode(&aborts).take_while(is_valid).collect(),
        producers,
        index_mismatches: OnceLock::new(),
    }
}

/// Returns the base offsets of the segments of which only an index with entries is left. `files` are names and lengths.
///
/// Any other file with that base offset, except a snapshot, rules the segment out. Kafka renames the files of a segment
/// that it deletes or replaces, so a renamed file shows an interrupted deletion and not a loss.
pub(in crate::engine) fn orphan_index_bases<'a>(files: impl Iterator<Item = (&'a str, u64)>) -> Arc<[Offset]> {
    let mut indexed = BTreeSet::new();
    let mut not_orphaned = BTreeSet::new();
    for (name, len) in files {
        match PartitionFile::parse(name) {
            PartitionFile::Segment { offset, kind } if kind.is_index() => {
                indexed.extend((len > 0).then_some(offset));
            }
            PartitionFile::Segment { kind: FileKind::Snapshot, .. } => {}
            _ => not_orphaned.extend(leading_offset(name)),
        }
    }
    indexed.difference(&not_orphaned).copied().collect()
}

/// Checks whether Kafka has just deleted segments before `first`. It trims the leader epochs only afterward.
pub(in crate::engine) fn is_deleting_before<'a>(mut names: impl Iterator<Item = &'a str>, first: Offset) -> bool {
    names.any(|name| name.ends_with(".log.deleted") && leading_offset(name).is_some_and(|base| base < first))
}

/// Returns the offsets that are missing before the `first` segment, as orphaned indexes or the leader epochs show.
///
/// Kafka trims `leader-epoch-checkpoint` when it deletes segments, so an epoch that starts earlier shows a loss. The
/// epochs are ignored with `epochs_may_lag`, which is set for a tiered topic and during a deletion.
pub(in crate::engine) fn gap_before_first_segment(
    log: &SegmentContext,
    first: Offset,
    log_start: Offset,
    epochs_may_lag: bool,
) -> Option<OffsetGap> {
    let first_epoch_start = if epochs_may_lag { None } else { log.epochs.first().map(|entry| entry.start_offset) };
    let first_orphan = log.orphan_index_bases.first().copied();
    let from = first_orphan.into_iter().chain(first_epoch_start).min()?.max(log_start);
    (from < first).then_some(OffsetGap { after: from, from, to: first })
}

/// Checks whether the batches near the gap before the segment `next` show that the log was once compacted.
///
/// Nothing else shows that on a replica that was copied after the topic's `cleanup.policy` had changed.
pub(in crate::engine) fn was_compacted(
    storage: &dyn Storage,
    dir: &Path,
    segments: &[(Offset, u64)],
    next: Offset,
) -> bool {
    let at = segments.partition_point(|(base, _)| *base < next);
    let near = segments.iter().enumerate().take(at + SAMPLED_SEGMENTS);
    near.skip(at.saturating_sub(SAMPLED_SEGMENTS)).any(|(number, &(base, len))| {
        let path = dir.join(segment_file_name(base, FileKind::Log));
        let next_base = segments.get(number + 1).map(|segment| segment.0);
        let file = SegmentFile::open(storage, &path, len);
        file.is_ok_and(|mut file| has_compacted_batch(&mut file, base, len, next_base))
    })
}

/// Checks whether compaction explains the gap that starts at `from`: no index has an offset in the gap, and the nearby
/// batches were compacted. `leftovers` is the result of `orphan_index_bases`.
pub(in crate::engine) fn is_compaction_gap(
    storage: &dyn Storage,
    dir: &Path,
    segments: &[(Offset, u64)],
    leftovers: &Arc<[Offset]>,
    from: Offset,
) -> bool {
    let before = segments.partition_point(|(base, _)| *base <= from).checked_sub(1);
    let Some(around @ [_, (next, _), ..]) = before.and_then(|at| segments.get(at..)) else {
        return false;
    };
    let log = SegmentContext { orphan_index_bases: Arc::clone(leftovers), ..SegmentContext::default() };
    !is_gap_referenced(storage, dir, around, &log, from) && was_compacted(storage, dir, segments, *next)
}

/// Checks whether an index has an offset between `from` and the second of `segments`, which proves that a batch was
/// lost. If the first segment cannot be opened, its indexes are believed without a comparison with its batches.
pub(in crate::engine) fn is_gap_referenced(
    storage: &dyn Storage,
    dir: &Path,
    segments: &[(Offset, u64)],
    log: &SegmentContext,
    from: Offset,
) -> bool {
    let segment = read_segment_context(storage, dir, segments, log);
    match SegmentFile::open(storage, &dir.join(segment_file_name(segment.base_offset, FileKind::Log)), segment.len) {
        Ok(mut file) => segment.proves_lost_end(&mut file, from),
        Err(_) => segment.proves_lost_end(&mut [0_u8; 0].as_slice(), from),
    }
}

/// Checks whether one of the first batches of a segment shows compaction, by skipping offsets. A corrupt base offset
/// skips some too, but then overlaps what follows. So a batch counts only if the next batch or segment is in order.
fn has_compacted_batch(file: &mut SegmentFile, base: Offset, len: u64, next_base: Option<Offset>) -> bool {
    let mut position = 0;
    let mut previous_end = None;
    let mut saw_compaction = false;
    while position < SAMPLE_BYTES
        && let Some(header) = valid_header_at(file, position, len)
        && header.base_offset >= previous_end.unwrap_or(base)
    {
        if saw_compaction {
            return true;
        }
        saw_compaction = shows_compaction(&header, previous_end.unwrap_or(header.base_offset));
        position += header.size();
        previous_end = Some(header.next_offset());
    }
    saw_compaction && position == len && previous_end <= next_base
}

/// Walks the first of two `segments`, and checks whether offsets were lost between them.
pub(in crate::engine) fn has_lost_end(
    storage: &dyn Storage,
    dir: &Path,
    segments: [(Offset, u64); 2],
    log: &SegmentContext,
) -> bool {
    let [(base, len), _] = segments;
    let segment = read_segment_context(storage, dir, &segments, log);
    let path = dir.join(segment_file_name(base, FileKind::Log));
    let Ok(mut file) = SegmentFile::open(storage, &path, len) else {
        return false;
    };
    let mut walk = BatchWalk::new(&segment);
    while walk.next(&mut file).is_some() {}
    file.check_reads().is_ok() && walk.has_lost_end(&mut file)
}
