//! Detects segments that are missing from a log, without a full scan.
//!
//! A *gap* is a range of offsets between the end of one segment and the base offset of the next. Only the end of a
//! *suspect* segment is read: one that spans too many offsets for its size, or that is followed by the index or
//! snapshot of a missing segment.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use super::index_end::last_timed_offset;
use super::log_facts::{
    FileAccess, FilesOfSegment, GapCheck, LogFactsReader, MAX_WALK_BYTES, TailTooLong, TimestampMethod,
    group_by_segment,
};
use crate::disk::{DiskEntryKind, ListedEntry, ReadRateLimiter, Storage};
use crate::engine::read::evidence::{has_lost_end, is_compaction_gap, is_gap_referenced, orphan_index_bases};
use crate::format::file_name::{FileKind, PartitionFile, segment_file_name};
use crate::format::offset_index;
use crate::log::{GapSearch, OffsetGap, SegmentContext, segments_before_gaps};
use crate::terms::Offset;

/// Finds the gaps after a partition's suspect segments. Use [`compacted_gaps`] on a compacted log, and neither while a
/// broker writes to it. Once `is_wanted` returns `false`, the remaining segments count as unread.
pub(in crate::engine) fn offset_gaps(
    storage: &dyn Storage,
    dir: &Path,
    listed: &[ListedEntry],
    is_wanted: &(dyn Fn() -> bool + Sync),
) -> GapSearch {
    let search = suspect_gaps(storage, dir, listed, is_wanted);
    without_compaction_gaps(storage, dir, listed, search)
}

/// Leaves out the gaps from a time when the topic was compacted.
pub(super) fn without_compaction_gaps(
    storage: &dyn Storage,
    dir: &Path,
    listed: &[ListedEntry],
    mut search: GapSearch,
) -> GapSearch {
    if !search.gaps.is_empty() {
        let segments = sizes(&group_by_segment(listed).0);
        let lost_bases = lost_segment_bases(listed);
        search.gaps.retain(|gap| !is_compaction_gap(storage, dir, &segments, &lost_bases, gap.from));
    }
    search
}

/// Returns the gap before the first segment, which is the only one that a listing alone can prove.
pub(in crate::engine) fn listed_gaps(listed: &[ListedEntry]) -> GapSearch {
    let gaps = match gap_at_start(listed) {
        Some(gap) if !listed.iter().any(is_swap) => vec![gap],
        _ => Vec::new(),
    };
    GapSearch { gaps, unread: 0 }
}

/// Checks, without reading a batch, whether the indexes of a suspect segment end too far before the next segment.
pub(in crate::engine) fn indexes_end_early(storage: &dyn Storage, dir: &Path, listed: &[ListedEntry]) -> bool {
    let (segment_files, _) = group_by_segment(listed);
    let sizes = sizes(&segment_files);
    let reaches_next = |at: usize| -> Option<bool> {
        let (base, len) = *sizes.get(at)?;
        let (next, _) = *sizes.get(at + 1)?;
        let open = |kind| storage.open(&dir.join(segment_file_name(base, kind))).ok();
        let expected_last = i128::from(next.0) - i128::from(base.0) - 1;
        let last_in_time_index = open(FileKind::TimeIndex).and_then(|file| last_timed_offset(file.as_ref()));
        if last_in_time_index.map(i128::from) == Some(expected_last) {
            return Some(true);
        }
        let index = open(FileKind::Index)?;
        let mut bytes = [0; offset_index::ENTRY_LEN];
        let slot = index.opened_len().ok()?.checked_sub(bytes.len() as u64)?;
        index.fill(&mut bytes, slot).ok()?;
        let entry = offset_index::decode(&bytes).next()?;
        let offset = i128::from(entry.relative_offset);
        let position = i128::from(entry.position);
        // The segment counts as complete if the bytes after the entry need at most twice the offsets per byte of those
        // before it to reach `expected_last`. The two ratios are cross-multiplied.
        Some(position > 0 && (expected_last - offset) * position <= 2 * (i128::from(len) - position) * offset)
    };
    let mut suspects = with_orphan_files(listed, &segment_files).chain(segments_before_gaps(&sizes));
    suspects.any(|at| reaches_next(at) != Some(true))
}

/// Returns the base offset and the length of each segment.
fn sizes(segment_files: &[FilesOfSegment]) -> Vec<(Offset, u64)> {
    segment_files.iter().map(|files| (files.base_offset, files.log.len)).collect()
}

/// Returns the base offsets of the segments of which only an index with entries is left.
fn lost_segment_bases(listed: &[ListedEntry]) -> Arc<[Offset]> {
    orphan_index_bases(listed.iter().map(|file| (&*file.name, file.stat.len)))
}

/// Checks for a `.swap` file. Kafka has then not finished replacing segments, so a gap proves no loss.
fn is_swap(file: &ListedEntry) -> bool {
    matches!(PartitionFile::parse(&file.name), PartitionFile::Swap { .. })
}

fn suspect_gaps(
    storage: &dyn Storage,
    dir: &Path,
    listed: &[ListedEntry],
    is_wanted: &(dyn Fn() -> bool + Sync),
) -> GapSearch {
    let access = FileAccess { storage, pace: &ReadRateLimiter::unlimited(), is_live: false, is_wanted };
    let (segment_files, _) = group_by_segment(listed);
    find_gaps(&mut LogFactsReader::new(&access, dir), listed, &segment_files, GapCheck::Suspects)
}

/// Finds the gaps in a compacted log that its cleaner, which has reached `dirty_from`, did not make.
///
/// A gap counts if it is before the first segment, or if an index has one of its offsets. From `dirty_from` on, it also
/// counts if the batches of the segment before it (at `gap.after`) show a loss, such as a missing transaction marker.
pub(in crate::engine) fn compacted_gaps(
    storage: &dyn Storage,
    dir: &Path,
    listed: &[ListedEntry],
    dirty_from: Offset,
) -> GapSearch {
    let orphan_index_bases = lost_segment_bases(listed);
    let log = SegmentContext { dirty_from: Some(dirty_from), orphan_index_bases, ..SegmentContext::default() };
    let (segment_files, _) = group_by_segment(listed);
    let with_len = |base: Offset| {
        let at = segment_files.binary_search_by_key(&base, |files| files.base_offset);
        (base, at.ok().and_then(|at| segment_files.get(at)).map_or(0, |files| files.log.len))
    };
    if listed.iter().any(is_swap) {
        return GapSearch::default();
    }
    let mut gaps = suspect_gaps(storage, dir, listed, &|| true).gaps;
    gaps.retain(|gap| {
        let segments = [gap.after, gap.to].map(with_len);
        let is_before_first_segment = gap.after == gap.from;
        is_before_first_segment
            || is_gap_referenced(storage, dir, &segments, &log, gap.from)
            || gap.to >= dirty_from && has_lost_end(storage, dir, segments, &log)
    });
    GapSearch { gaps, unread: 0 }
}

/// Returns where in `segment_files` the closed segments are that have an index or a snapshot of another offset in their
/// range. Kafka writes these files at the base offset of each segment, so they can be what is left of a missing one.
fn with_orphan_files(listed: &[ListedEntry], segment_files: &[FilesOfSegment]) -> impl Iterator<Item = usize> {
    listed.iter().filter_map(|entry| {
        let PartitionFile::Segment { offset, .. } = PartitionFile::parse(&entry.name) else {
            return None;
        };
        let next = segment_files.binary_search_by_key(&offset, |files| files.base_offset).err()?;
        if next < segment_files.len() { next.checked_sub(1) } else { None }
    })
}

/// Returns the gap before the first segment, if an index with entries is all that is left of an earlier one. A deletion
/// by Kafka does not look like that, even if it is interrupted, because it leaves renamed files.
fn gap_at_start(listed: &[ListedEntry]) -> Option<OffsetGap> {
    let mut first_log = None;
    let mut first_index = Offset(i64::MAX);
    for entry in listed {
        match PartitionFile::parse(&entry.name) {
            PartitionFile::Segment { offset, kind: FileKind::Log }
                if entry.stat.kind == DiskEntryKind::File && entry.is_utf8 =>
            {
                first_log = Some(offset.min(first_log.unwrap_or(offset)));
            }
            PartitionFile::Segment { offset, kind } if kind.is_index() => first_index = first_index.min(offset),
            _ => {}
        }
    }
    let to = first_log.filter(|base| first_index < *base)?;
    let from = lost_segment_bases(listed).first().copied().filter(|offset| *offset < to)?;
    Some(OffsetGap { after: from, from, to })
}

/// Returns the gaps between segments. A segment with an unreadable end is skipped, and one whose end is too far
/// from its last index entry is counted as unread.
pub(super) fn find_gaps(
    reader: &mut LogFactsReader<'_>,
    listed: &[ListedEntry],
    segment_files: &[FilesOfSegment],
    check: GapCheck,
) -> GapSearch {
    let to_check: BTreeSet<usize> = match check {
        GapCheck::Off => return GapSearch::default(),
        GapCheck::Suspects => {
            with_orphan_files(listed, segment_files).chain(segments_before_gaps(&sizes(segment_files))).collect()
        }
        GapCheck::All => (0..segment_files.len().saturating_sub(1)).collect(),
    };
    let mut search = GapSearch::default();
    search.gaps.extend(gap_at_start(listed));
    for at in to_check {
        let (Some(files), Some(next)) = (segment_files.get(at), segment_files.get(at + 1)) else {
            continue;
        };
        let tail = if (reader.access.is_wanted)() {
            reader.walk_tail_within(files, TimestampMethod::Tail, MAX_WALK_BYTES)
        } else {
            Err(TailTooLong)
        };
        let Ok(tail) = tail else {
            search.unread += 1;
            continue;
        };
        // A corrupt or torn segment is reported by recovery instead.
        if let Some(tail) = tail
            && let Some(from) = tail.next_offset
            && tail.end.0 == files.log.len
            && from < next.base_offset
        {
            search.gaps.push(OffsetGap { after: files.base_offset, from, to: next.base_offset });
        }
    }
    search
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;
    use crate::disk::RealStorage;
    use crate::format::file_name::{FileKind, segment_file_name};
    use crate::terms::Offset;

    /// Searches a dir with segments of these bytes, ten offsets each, without indexes.
    fn search(bytes: &[u64], is_wanted: &(dyn Fn() -> bool + Sync)) -> GapSearch {
        let dir = tempfile::tempdir().unwrap();
        for (base, bytes) in (0..).step_by(10).zip(bytes) {
            let name = segment_file_name(Offset(base), FileKind::Log);
            let file = std::fs::File::create(dir.path().join(name)).unwrap();
            file.set_len(*bytes).unwrap();
        }
        let listed = Storage::list(&RealStorage, dir.path()).unwrap();
        offset_gaps(&RealStorage, dir.path(), &listed, is_wanted)
    }

    #[test]
    fn a_long_segment_without_an_index_is_not_walked() {
        let found = search(&[1 << 40, 1 << 40, 0], &|| true);
        assert_eq!((found.gaps.len(), found.unread), (0, 2));
        // Short segments are walked. These hold no batch, so nothing is reported.
        let found = search(&[1 << 10, 1 << 10, 0], &|| true);
        assert_eq!((found.gaps.len(), found.unread), (0, 0));
    }

    #[test]
    fn a_cancelled_search_ends() {
        let asked = AtomicUsize::new(0);
        let found = search(&[1, 1, 0], &|| asked.fetch_add(1, Ordering::Relaxed) == 0);
        assert_eq!(found.unread, 1);
    }
}
