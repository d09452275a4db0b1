//! Finds the segment from which a log must be read to repair damage, and the state of the log before it.

use crate::disk::Storage;
use crate::engine::planning::log_target::LogTarget;
use crate::engine::read::dir_facts::read_whole;
use crate::engine::read::segment_file::SegmentFile;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::offset_index;
use crate::format::producer_snapshot::SnapshotEntry;
use crate::format::record_batch::BatchHeader;
use crate::log::valid_at;
use crate::terms::{Offset, limits};

/// The start of a segment other than the first, at which a producer snapshot stands in for all earlier batches.
pub(super) struct PassStart {
    /// The number of segments before it.
    pub(super) skipped: usize,
    pub(super) producers: Vec<SnapshotEntry>,
    /// The last batch before it.
    pub(super) before: BatchHeader,
    /// The segment and the position of that batch.
    pub(super) before_place: (Offset, u64),
}

impl PassStart {
    /// Returns the start for damage at or after `suspect`; `None` if the whole log must be read.
    pub(super) fn find(storage: &dyn Storage, target: &LogTarget, suspect: Offset) -> Option<Self> {
        let segments = &target.segments;
        let count = segments.partition_point(|(base, _)| *base <= suspect);
        (1..count).rev().find_map(|skipped| {
            let &(previous, len) = segments.get(skipped - 1)?;
            let &(base, _) = segments.get(skipped)?;
            let producers = target.snapshot(storage, base)?;
            let (position, before) = last_batch(storage, target, previous, len)?;
            let end = before.next_offset();
            (end == base || end < base && !target.is_gapless).then_some(Self {
                skipped,
                producers,
                before,
                before_place: (previous, position),
            })
        })
    }
}

/// Reads a segment from its last index entry, and returns its last batch with the position if all those are valid.
fn last_batch(storage: &dyn Storage, target: &LogTarget, base: Offset, len: u64) -> Option<(u64, BatchHeader)> {
    let path = |kind| target.path().join(segment_file_name(base, kind));
    let index = read_whole(storage, &path(FileKind::Index), limits::INDEX.bytes()).unwrap_or_default();
    let entry = offset_index::decode(&index).rfind(|entry| entry.position > 0);
    let mut position = u64::try_from(entry.map_or(0, |entry| entry.position)).ok()?;
    let mut file = SegmentFile::open(storage, &path(FileKind::Log), len).ok()?.strict();
    loop {
        let header = valid_at(&mut file, position, len)?;
        if position + header.size() == len {
            return Some((position, header));
        }
        position += header.size();
    }
}
