//! Reads the facts that retention depends on from one partition directory.

use std::path::Path;
use std::sync::atomic::AtomicU64;

use super::frontier::Frontier;
use super::index_end::{last_time, last_written_time, tail_starts};
use super::offset_gaps::without_compaction_gaps;
use crate::disk::{
    DiskAction, DiskError, EntryKind, FileStat, Listed, ReadAt, ReadOptions, ReadRateLimiter, SegmentBytes, Storage,
    WindowBuffer,
};
use crate::engine::Reading;
use crate::format::file_name::{DELETED_SUFFIX, FileKind, PartitionFile, leading_offset};
use crate::format::time_index;
use crate::log::{Feed, Finding, FindingCode, HeaderTimes, SegmentParser, Severity, TimeWalk};
use crate::plan::retention::{
    HighWatermark, LogFacts, LogRole, SegmentFacts, StaleSegment, StaleSegmentKind, TimeSource,
};
use crate::terms::{Offset, Position, Timestamp, TopicPartition};

/// The most bytes of a segment that are walked without a request. The default index interval is 4 KiB.
pub(super) const MAX_WALK_BYTES: u64 = 16 << 20;

/// The end of a segment is too far from its last index entry.
pub(super) struct TooFar;

/// A partition's inputs that come from checkpoints and metadata.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "facts of the metadata")]
pub(in crate::engine) struct LogContext {
    pub(in crate::engine) topic_partition: TopicPartition,
    pub(in crate::engine) role: LogRole,
    /// The checkpointed log start.
    pub(in crate::engine) log_start_offset: Option<Offset>,
    /// The checkpointed high watermark.
    pub(in crate::engine) high_watermark: Option<Offset>,
    /// The checkpointed first dirty offset.
    pub(in crate::engine) cleaner_offset: Option<Offset>,
    /// When that checkpoint was written.
    pub(in crate::engine) cleaner_written_at: Option<Timestamp>,
    /// The recovery point from which startup scans; `None` after a clean shutdown.
    pub(in crate::engine) recovered_from: Option<Offset>,
    /// Whether this broker is the only in-sync replica and that satisfies the minimum ISR.
    pub(in crate::engine) is_sole_in_sync: bool,
    pub(in crate::engine) is_compacted: bool,
    /// Whether all batch headers after the newest producer snapshot are read, for transactions that started there.
    pub(in crate::engine) finds_new_transactions: bool,
    /// Whether the user has asked for this partition by name.
    pub(in crate::engine) is_selected: bool,
    /// Which segments are checked for a gap before the next one.
    pub(in crate::engine) gaps: Gaps,
}

/// Which closed segments are checked for a gap before the next one. Compacted logs have gaps by design.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) enum Gaps {
    /// No segment is checked.
    Unread,
    /// Segments that span too many offsets for their size are checked.
    Suspects,
    /// Every closed segment is checked.
    All,
}

/// The storage and the limits for reading partition files.
pub(in crate::engine) struct LogFiles<'a> {
    pub(in crate::engine) storage: &'a dyn Storage,
    pub(in crate::engine) pace: &'a ReadRateLimiter,
    pub(in crate::engine) is_live: bool,
    /// Returns `false` once the result is no longer needed.
    pub(in crate::engine) is_wanted: &'a (dyn Fn() -> bool + Sync),
}

/// The existing files of one segment.
#[derive(Debug, Default)]
pub(super) struct Files {
    pub(super) base_offset: Offset,
    pub(super) log: Option<FileStat>,
    pub(super) index: Option<FileStat>,
    pub(super) time_index: Option<FileStat>,
    pub(super) allocated: u64,
}

/// Reads the facts that retention depends on, and the modification time of each segment. `listed` is the partition directory's listing.
/// A closed segment that has its size of the `earlier` read is not opened again.
pub(in crate::engine) fn log_facts(
    files: &LogFiles<'_>,
    log_dir: &Path,
    dir_name: &str,
    listed: &[Listed],
    context: LogContext,
    frontier: Option<Frontier<'_>>,
    earlier: Option<&LogFacts>,
) -> (LogFacts, Vec<Timestamp>) {
    let dir = log_dir.join(dir_name);
    let mut reader = LogRead::new(files, &dir);
    let (groups, leftovers) = group(listed);
    let first_base = groups.first().map_or(Offset::ZERO, |group| group.base_offset);
    let log_start_offset = context.log_start_offset.unwrap_or(first_base).max(first_base);
    let limits = frontier.map(|frontier| Frontier { log_start: frontier.log_start.max(log_start_offset), ..frontier });
    let frontier = limits.filter(|limits| !limits.needs_all);
    let (mut segments, end) = if let Some(frontier) = frontier {
        reader.segments_up_to(frontier, &groups, context.recovered_from)
    } else {
        // Only a new read would repeat the findings.
        let closed = earlier.filter(|log| log.findings.is_empty()).and_then(|log| log.segments.split_last());
        let read = reader.segments(&groups, context.recovered_from, closed.map_or(&[], |(_, segments)| segments));
        let gaps = reader.gaps(listed, &groups, context.gaps);
        let gaps = without_compaction_gaps(files.storage, &dir, listed, gaps);
        reader.findings.extend(gaps.findings());
        read
    };
    if let Some(limits) = limits
        && limits.expired_before.is_some()
        && limits.reading != Reading::Structure
        && !files.is_live
    {
        reader.check_ages(limits, &groups, &mut segments, context.recovered_from);
    }
    let log_end_offset = match (end, groups.last()) {
        (Some(end), Some(active)) => Some(end.next_offset.unwrap_or(active.base_offset)),
        (None, Some(_)) => None,
        (_, None) => Some(log_start_offset),
    };
    let high_watermark = match (context.is_sole_in_sync, context.high_watermark, log_end_offset) {
        (true, _, Some(end)) => HighWatermark::SoleInSync(end),
        (_, Some(offset), Some(end)) => HighWatermark::Checkpoint(offset.min(end).max(log_start_offset)),
        _ => HighWatermark::Unknown,
    };
    let active_since = if end.is_some() && frontier.is_none() {
        groups.last().and_then(|active| reader.first_timestamp(active))
    } else {
        None
    };
    let open_transaction = match frontier {
        Some(_) => None,
        None => reader.open_transaction(listed, &groups, log_end_offset, &context, earlier),
    };
    let written = groups.iter().filter_map(|group| group.log);
    let written = written.map(|log| Timestamp(log.mtime_ns.div_euclid(1_000_000)));
    let facts = LogFacts {
        log_dir: log_dir.to_owned(),
        dir_name: dir_name.to_owned(),
        topic_partition: context.topic_partition,
        role: context.role,
        segments,
        log_start_offset,
        log_end_offset,
        high_watermark,
        active_since,
        cleaner_offset: context.cleaner_offset,
        cleaner_written_at: context.cleaner_written_at,
        open_transaction,
        recovered_from: context.recovered_from,
        leftovers,
        findings: reader.findings,
    };
    (facts, written.collect())
}

/// Groups a directory's files by segment.
pub(super) fn group(listed: &[Listed]) -> (Vec<Files>, Vec<StaleSegment>) {
    let mut groups: Vec<Files> = Vec::with_capacity(listed.len() / 3);
    let mut leftovers = Vec::new();
    for entry in listed {
        if entry.stat.kind != EntryKind::File || !entry.is_utf8 {
            continue;
        }
        let (offset, kind) = match PartitionFile::parse(&entry.name) {
            PartitionFile::Segment { offset, kind } => (offset, kind),
            other => {
                leftovers.extend(leftover(entry, other));
                continue;
            }
        };
        // The names are sorted, so a new group is nearly always the last.
        let at = groups.partition_point(|group| group.base_offset < offset);
        let group = match groups.get_mut(at) {
            Some(group) if group.base_offset == offset => group,
            _ => groups.insert_mut(at, Files { base_offset: offset, ..Files::default() }),
        };
        group.allocated += entry.stat.allocated;
        match kind {
            FileKind::Log => group.log = Some(entry.stat),
            FileKind::Index => group.index = Some(entry.stat),
            FileKind::TimeIndex => group.time_index = Some(entry.stat),
            FileKind::TxnIndex | FileKind::Snapshot => {}
        }
    }
    groups.retain(|group| group.log.is_some());
    (groups, leftovers)
}

/// Classifies a `.log.deleted`, `.log.cleaned` or `.log.swap` file; `None` for any other.
fn leftover(entry: &Listed, parsed: PartitionFile) -> Option<StaleSegment> {
    let (base_offset, kind) = match parsed {
        PartitionFile::Deleted => {
            let name = entry.name.strip_suffix(DELETED_SUFFIX)?;
            let is_log = name.ends_with(FileKind::Log.suffix());
            (is_log.then(|| leading_offset(name))?, StaleSegmentKind::Deleted)
        }
        PartitionFile::Cleaned { offset, kind: Some(FileKind::Log) } => (Some(offset), StaleSegmentKind::Cleaned),
        PartitionFile::Swap { offset, kind: Some(FileKind::Log) } => (Some(offset), StaleSegmentKind::Swap),
        _ => return None,
    };
    Some(StaleSegment {
        base_offset,
        kind,
        bytes: entry.stat.len,
        allocated: entry.stat.allocated,
        changed_at: Timestamp(entry.stat.changed_ns.div_euclid(1_000_000)),
    })
}

pub(super) struct LogRead<'a> {
    pub(super) files: &'a LogFiles<'a>,
    pub(super) dir: &'a Path,
    buffer: WindowBuffer,
    pub(super) findings: Vec<Finding>,
}

/// The method for finding a segment's largest timestamp.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum TimestampMethod {
    /// Take the last entry of the time index, even if it is zeros.
    TimeIndex,
    /// Take the last non-zero entry and the batch headers after it.
    Tail,
    /// Read all batch headers, because startup will rebuild the indexes.
    Headers,
}

impl TimestampMethod {
    /// Returns the method for the segment that is followed by the one at `next`.
    pub(super) fn of(group: &Files, next: Option<Offset>, recovered_from: Option<Offset>) -> Self {
        let is_recovered = recovered_from.is_some_and(|point| next.is_none_or(|next| next > point));
        match (group.index.is_some(), is_recovered) {
            (false, _) => Self::Headers,
            (true, true) => Self::Tail,
            (true, false) => Self::TimeIndex,
        }
    }
}

impl<'a> LogRead<'a> {
    /// Returns a reader of the files of `dir`.
    pub(super) fn new(files: &'a LogFiles<'a>, dir: &'a Path) -> Self {
        Self { files, dir, buffer: WindowBuffer::default(), findings: Vec::new() }
    }

    /// Returns the segments and the result of walking the last one's final headers, which is `None` if they cannot be
    /// read.
    fn segments(
        &mut self,
        groups: &[Files],
        recovered_from: Option<Offset>,
        closed: &[SegmentFacts],
    ) -> (Vec<SegmentFacts>, Option<HeaderTimes>) {
        let mut segments = Vec::with_capacity(groups.len());
        let mut end = None;
        for (number, group) in groups.iter().enumerate() {
            let next = groups.get(number + 1).map(|next| next.base_offset);
            if let (Some(known), Some(log), Some(_)) = (SegmentFacts::find(closed, group.base_offset), group.log, next)
                && known.bytes == log.len
                && known.time_source != TimeSource::FileTime
            {
                segments.push(SegmentFacts { allocated: log.allocated, freed: group.allocated, ..*known });
                continue;
            }
            let way = TimestampMethod::of(group, next, recovered_from);
            let tail = (way != TimestampMethod::TimeIndex || next.is_none()).then(|| self.tail(group, way)).flatten();
            if next.is_none() {
                end = tail;
            }
            segments.push(self.segment(group, way, tail));
        }
        (segments, end)
    }

    pub(super) fn segment(&mut self, group: &Files, way: TimestampMethod, tail: Option<HeaderTimes>) -> SegmentFacts {
        let log = group.log;
        let len = log.map_or(0, |stat| stat.len);
        let by_index = match way {
            TimestampMethod::TimeIndex => self.time_index(group, last_time),
            TimestampMethod::Tail => self.time_index(group, last_written_time),
            TimestampMethod::Headers => None,
        };
        let by_headers = if way == TimestampMethod::TimeIndex { None } else { tail.map(|tail| tail.largest_timestamp) };
        let by_headers = by_headers.filter(|timestamp| timestamp.0 >= 0);
        let by_index = by_index.filter(|timestamp| timestamp.0 >= 0);
        let (largest_timestamp, time_source) = match (by_index, by_headers) {
            (Some(index), Some(headers)) if headers > index => (headers, TimeSource::Batches),
            (Some(index), _) => (index, TimeSource::TimeIndex),
            (None, Some(headers)) => (headers, TimeSource::Batches),
            (None, None) => {
                let mtime_ns = log.map_or(0, |stat| stat.mtime_ns);
                (Timestamp(mtime_ns.div_euclid(1_000_000)), TimeSource::FileTime)
            }
        };
        SegmentFacts {
            base_offset: group.base_offset,
            // Startup trims a preallocated or torn tail, and a running broker does not count it.
            bytes: match tail {
                Some(tail) if way == TimestampMethod::Tail && tail.next_offset.is_some() => len.min(tail.end.0),
                _ => len,
            },
            allocated: log.map_or(0, |stat| stat.allocated),
            freed: group.allocated,
            largest_timestamp,
            time_source,
        }
    }

    /// Reads the last timestamp of a time index; one that is missing, empty or unreadable has none.
    fn time_index(
        &mut self,
        group: &Files,
        last: impl Fn(&dyn ReadAt, u64) -> std::io::Result<Option<Timestamp>>,
    ) -> Option<Timestamp> {
        let stat = group.time_index?;
        let path = self.path(group.base_offset, FileKind::TimeIndex);
        if !stat.len.is_multiple_of(time_index::ENTRY_LEN as u64) {
            let text = "the size is not a multiple of 12 bytes, so Kafka takes the last complete entry \
                        as the segment's largest timestamp";
            self.add_finding(&path, Finding::new(FindingCode::IndexCorrupt, Severity::Warning, text));
        }
        let file = match self.files.storage.open(&path) {
            Ok(file) => file,
            Err(error) => return self.unreadable(&path, &error),
        };
        match last(file.as_ref(), stat.len) {
            Ok(found) => found,
            Err(source) => self.unreadable(&path, &DiskError::new(DiskAction::Read, &path, source)),
        }
    }

    /// Walks a segment's batch headers: all of them, or those after the last index entry.
    pub(super) fn tail(&mut self, group: &Files, way: TimestampMethod) -> Option<HeaderTimes> {
        let max_bytes = if self.files.is_live { MAX_WALK_BYTES } else { u64::MAX };
        self.tail_within(group, way, max_bytes).ok()?
    }

    /// Does the same if that reads at most `max_bytes`. Returns `Ok(None)` after a read error.
    pub(super) fn tail_within(
        &mut self,
        group: &Files,
        way: TimestampMethod,
        max_bytes: u64,
    ) -> Result<Option<HeaderTimes>, TooFar> {
        let (len, allocated) = group.log.map_or((0, 0), |stat| (stat.len, stat.allocated));
        // A running broker may have preallocated its segment.
        let written = if self.files.is_live { len.min(allocated) } else { len };
        let mut times = None;
        for start in self.tail_starts(group, way).unwrap_or_default() {
            if written.saturating_sub(start.0) > max_bytes {
                return Err(TooFar);
            }
            times = self.walk(group, TimeWalk::new(start, len));
            if times.is_none_or(|times| times.next_offset.is_some()) {
                break;
            }
        }
        Ok(times)
    }

    fn tail_starts(&mut self, group: &Files, way: TimestampMethod) -> Option<Vec<Position>> {
        if way == TimestampMethod::Headers || group.index.is_none() {
            return Some(vec![Position(0)]);
        }
        let log_len = group.log.map_or(0, |stat| stat.len);
        self.search_index(group, |index, len| tail_starts(index, len, log_len))
    }

    /// Searches the offset index of a segment. Returns `None` if it is missing or unreadable.
    pub(super) fn search_index<T>(
        &mut self,
        group: &Files,
        search: impl FnOnce(&dyn ReadAt, u64) -> std::io::Result<T>,
    ) -> Option<T> {
        let len = group.index?.len;
        let path = self.path(group.base_offset, FileKind::Index);
        let found = self.files.storage.open(&path).and_then(|file| {
            search(file.as_ref(), len).map_err(|source| DiskError::new(DiskAction::Read, &path, source))
        });
        match found {
            Ok(found) => Some(found),
            Err(error) => self.unreadable(&path, &error),
        }
    }

    pub(super) fn first_timestamp(&mut self, active: &Files) -> Option<Timestamp> {
        let len = active.log.map_or(0, |stat| stat.len);
        self.walk(active, TimeWalk::first_batch(len))?.first_timestamp.filter(|timestamp| timestamp.0 >= 0)
    }

    pub(super) fn walk(&mut self, group: &Files, mut walk: TimeWalk) -> Option<HeaderTimes> {
        self.parse(group, &mut walk)?;
        Some(walk.finish())
    }

    /// Feeds a segment to `walk`. Returns `None` if it cannot be read.
    pub(super) fn parse(&mut self, group: &Files, walk: &mut impl SegmentParser) -> Option<()> {
        let path = self.path(group.base_offset, FileKind::Log);
        let len = group.log.map_or(0, |stat| stat.len);
        let counter = AtomicU64::new(0);
        let walked = self.files.storage.open(&path).and_then(|file| {
            let manner = ReadOptions { pace: self.files.pace, keeps_cache: self.files.is_live, counter: &counter };
            let mut bytes = SegmentBytes::new(file, &path, len, &mut self.buffer, manner).growing();
            let mut needed = 0;
            loop {
                match walk.feed(bytes.window(walk.position().0, needed)?) {
                    Feed::Done => return Ok(()),
                    Feed::More { needed: more } => needed = more,
                }
            }
        });
        match walked {
            Ok(()) => Some(()),
            Err(error) => self.unreadable(&path, &error),
        }
    }

    pub(super) fn path(&self, base_offset: Offset, kind: FileKind) -> std::path::PathBuf {
        self.dir.join(crate::format::file_name::segment_file_name(base_offset, kind))
    }

    /// Adds a finding for an unreadable file, unless a running broker has just deleted it.
    pub(super) fn unreadable<T>(&mut self, path: &Path, error: &DiskError) -> Option<T> {
        if !(error.is_not_found() && self.files.is_live) {
            self.add_finding(path, Finding::of_error(FindingCode::Unreadable, Severity::Warning, &error.file_error()));
        }
        None
    }

    fn add_finding(&mut self, path: &Path, finding: Finding) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        self.findings.push(finding.file(name));
    }
}
