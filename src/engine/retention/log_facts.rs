//! Reads the facts that retention depends on from one partition directory.
//!
//! A [`Frontier`] holds a log's retention limits. With one, the timestamps are read only as far as retention can
//! delete. Kafka stops at the first segment that it keeps, and on a cold disk every further time index costs a seek.

use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicU64;

use super::index_end::{last_time, last_written_time, tail_starts};
use super::offset_gaps::{find_gaps, without_compaction_gaps};
use super::segment_age::AgeCheck;
use crate::disk::{
    DiskAction, DiskEntryKind, DiskError, FileStat, ListedEntry, ReadAt, ReadOptions, ReadRateLimiter, SegmentBytes,
    Storage, WindowBuffer,
};
use crate::engine::Reading;
use crate::format::file_name::{DELETED_SUFFIX, FileKind, PartitionFile, leading_offset, segment_file_name};
use crate::format::time_index;
use crate::log::{Feed, Finding, FindingCode, HeaderTimes, SegmentParser, Severity, TimeWalk};
use crate::plan::SegmentSummary;
use crate::plan::retention::{
    HighWatermark, LogFacts, LogRole, SegmentFacts, StaleSegment, StaleSegmentKind, TimeSource,
};
use crate::terms::{Offset, Order, Position, Timestamp, TopicPartition};

/// The most bytes that a routine read walks to find the end of a segment. The default index interval is 4 KiB.
pub(super) const MAX_WALK_BYTES: u64 = 16 << 20;

/// The timestamp of a segment that was not read. Such a segment never expires, and ranks as the newest.
pub(super) const UNREAD: Timestamp = Timestamp(i64::MAX);

/// The log end offset of a log whose end is read later. No closed segment's fate depends on it.
pub(crate) const UNREAD_END: Offset = Offset(i64::MAX);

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
    pub(in crate::engine) gaps: GapCheck,
}

/// Which closed segments are checked for a gap before the next one. Compacted logs have gaps by design.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::engine) enum GapCheck {
    Unread,
    /// Segments that span too many offsets for their size are checked.
    Suspects,
    All,
}

/// The storage and the limits for reading partition files.
pub(in crate::engine) struct PartitionFiles<'a> {
    pub(in crate::engine) storage: &'a dyn Storage,
    pub(in crate::engine) pace: &'a ReadRateLimiter,
    pub(in crate::engine) is_live: bool,
    /// Returns `false` once the result is no longer needed.
    pub(in crate::engine) is_wanted: &'a (dyn Fn() -> bool + Sync),
}

/// The existing files of one segment.
#[derive(Debug)]
pub(super) struct FilesOfSegment {
    pub(super) base_offset: Offset,
    pub(super) log: FileStat,
    pub(super) index: Option<FileStat>,
    pub(super) time_index: Option<FileStat>,
    pub(super) allocated: u64,
}

impl FilesOfSegment {
    pub(super) fn written_at(&self) -> Timestamp {
        Timestamp::from_ns(self.log.mtime_ns)
    }

    /// Returns the facts that the listing shows, with `timestamp` in place of the one that the records have.
    pub(super) fn unread(&self, timestamp: Timestamp) -> SegmentFacts {
        SegmentFacts {
            base_offset: self.base_offset,
            bytes: self.log.len,
            allocated: self.log.allocated,
            freed: self.allocated,
            largest_timestamp: timestamp,
            time_source: TimeSource::FileTime,
        }
    }
}

/// Reads the facts that retention depends on, and the modification time of each segment. `listed` is the partition
/// directory's listing. A closed segment is not opened again if it has the same size as in the `earlier` read.
pub(in crate::engine) fn log_facts(
    files: &PartitionFiles<'_>,
    log_dir: &Path,
    dir_name: &str,
    listed: &[ListedEntry],
    context: LogContext,
    frontier: Option<Frontier<'_>>,
    earlier: Option<&LogFacts>,
) -> (LogFacts, Vec<Timestamp>) {
    let dir = log_dir.join(dir_name);
    let mut reader = LogFactsReader::new(files, &dir);
    let (groups, leftovers) = group(listed);
    let first_base = groups.first().map_or(Offset::ZERO, |group| group.base_offset);
    let log_start_offset = context.log_start_offset.unwrap_or(first_base).max(first_base);
    let limits = frontier.map(|frontier| Frontier { log_start: frontier.log_start.max(log_start_offset), ..frontier });
    let frontier = limits.filter(|limits| !limits.needs_all);
    let (mut segments, end) = if let Some(frontier) = frontier {
        reader.segments_up_to(frontier, &groups, context.recovered_from)
    } else {
        // An earlier read with findings is not reused, because only a new read would report them again.
        let closed = earlier.filter(|log| log.findings.is_empty()).and_then(|log| log.segments.split_last());
        let read = reader.segments(&groups, context.recovered_from, closed.map_or(&[], |(_, segments)| segments));
        let gaps = find_gaps(&mut reader, listed, &groups, context.gaps);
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
    (facts, groups.iter().map(FilesOfSegment::written_at).collect())
}

/// Groups a directory's files by segment.
pub(super) fn group(listed: &[ListedEntry]) -> (Vec<FilesOfSegment>, Vec<StaleSegment>) {
    let mut files = Vec::with_capacity(listed.len());
    let mut leftovers = Vec::new();
    for entry in listed.iter().filter(|entry| entry.stat.kind == DiskEntryKind::File && entry.is_utf8) {
        match PartitionFile::parse(&entry.name) {
            PartitionFile::Segment { offset, kind } => files.push((offset, kind, &entry.stat)),
            other => leftovers.extend(leftover(entry, other)),
        }
    }
    files.order_by_key(|(offset, ..)| *offset);
    let groups = files.chunk_by(|(first, ..), (second, ..)| first == second).filter_map(|files| {
        let stat_of = |wanted: FileKind| files.iter().rfind(|(_, kind, _)| *kind == wanted).map(|(.., stat)| **stat);
        Some(FilesOfSegment {
            base_offset: files.first()?.0,
            log: stat_of(FileKind::Log)?,
            index: stat_of(FileKind::Index),
            time_index: stat_of(FileKind::TimeIndex),
            allocated: files.iter().map(|(.., stat)| stat.allocated).sum(),
        })
    });
    (groups.collect(), leftovers)
}

/// Classifies a `.log.deleted`, `.log.cleaned` or `.log.swap` file; `None` for any other.
fn leftover(entry: &ListedEntry, parsed: PartitionFile) -> Option<StaleSegment> {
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
        changed_at: Timestamp::from_ns(entry.stat.changed_ns),
    })
}

/// Reads the files of one partition dir, and collects the findings about them.
pub(super) struct LogFactsReader<'a> {
    pub(super) files: &'a PartitionFiles<'a>,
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
    pub(super) fn of(group: &FilesOfSegment, next: Option<Offset>, recovered_from: Option<Offset>) -> Self {
        let is_recovered = recovered_from.is_some_and(|point| next.is_none_or(|next| next > point));
        match (group.index.is_some(), is_recovered) {
            (false, _) => Self::Headers,
            (true, true) => Self::Tail,
            (true, false) => Self::TimeIndex,
        }
    }
}

impl<'a> LogFactsReader<'a> {
    pub(super) fn new(files: &'a PartitionFiles<'a>, dir: &'a Path) -> Self {
        Self { files, dir, buffer: WindowBuffer::default(), findings: Vec::new() }
    }

    /// Returns the segments and the result of walking the last one's final headers, which is `None` if they cannot be
    /// read.
    fn segments(
        &mut self,
        groups: &[FilesOfSegment],
        recovered_from: Option<Offset>,
        closed: &[SegmentFacts],
    ) -> (Vec<SegmentFacts>, Option<HeaderTimes>) {
        let mut segments = Vec::with_capacity(groups.len());
        let mut end = None;
        for (number, group) in groups.iter().enumerate() {
            let next = groups.get(number + 1).map(|next| next.base_offset);
            if next.is_some()
                && let Some(known) = SegmentFacts::find(closed, group.base_offset)
                && known.bytes == group.log.len
                && known.time_source != TimeSource::FileTime
            {
                segments.push(SegmentFacts { allocated: group.log.allocated, freed: group.allocated, ..*known });
                continue;
            }
            let method = TimestampMethod::of(group, next, recovered_from);
            let tail =
                (method != TimestampMethod::TimeIndex || next.is_none()).then(|| self.tail(group, method)).flatten();
            if next.is_none() {
                end = tail;
            }
            segments.push(self.segment(group, method, tail));
        }
        (segments, end)
    }

    /// Returns a segment's size and largest timestamp, from its time index and from the batch headers in `tail`.
    pub(super) fn segment(
        &mut self,
        group: &FilesOfSegment,
        method: TimestampMethod,
        tail: Option<HeaderTimes>,
    ) -> SegmentFacts {
        let by_index = match method {
            TimestampMethod::TimeIndex => self.time_index(group, last_time),
            TimestampMethod::Tail => self.time_index(group, last_written_time),
            TimestampMethod::Headers => None,
        };
        let by_headers =
            if method == TimestampMethod::TimeIndex { None } else { tail.map(|tail| tail.largest_timestamp) };
        let by_headers = by_headers.filter(|timestamp| timestamp.0 >= 0);
        let by_index = by_index.filter(|timestamp| timestamp.0 >= 0);
        let (largest_timestamp, time_source) = match (by_index, by_headers) {
            (Some(index), Some(headers)) if headers > index => (headers, TimeSource::Batches),
            (Some(index), _) => (index, TimeSource::TimeIndex),
            (None, Some(headers)) => (headers, TimeSource::Batches),
            (None, None) => (group.written_at(), TimeSource::FileTime),
        };
        // Startup trims a preallocated or torn tail, and a running broker does not count it.
        let bytes = match tail {
            Some(tail) if method == TimestampMethod::Tail && tail.next_offset.is_some() => tail.end.0,
            _ => group.log.len,
        };
        SegmentFacts { bytes: bytes.min(group.log.len), time_source, ..group.unread(largest_timestamp) }
    }

    /// Reads the last timestamp of a time index; one that is missing, empty or unreadable has none.
    fn time_index(
        &mut self,
        group: &FilesOfSegment,
        last: impl Fn(&dyn ReadAt, u64) -> std::io::Result<Option<Timestamp>>,
    ) -> Option<Timestamp> {
        let stat = group.time_index?;
        let path = self.path(group.base_offset, FileKind::TimeIndex);
        if !stat.len.is_multiple_of(time_index::ENTRY_LEN as u64) {
            let text = "the size is not a multiple of 12 bytes, so Kafka takes the last complete entry \
                        as the segment's largest timestamp";
            self.add_finding(&path, Finding::new(FindingCode::IndexCorrupt, Severity::Warning, text));
        }
        self.search(&path, |file| last(file, stat.len))?
    }

    /// Walks a segment's batch headers: all of them, or those after the last index entry.
    pub(super) fn tail(&mut self, group: &FilesOfSegment, method: TimestampMethod) -> Option<HeaderTimes> {
        let max_bytes = if self.files.is_live { MAX_WALK_BYTES } else { u64::MAX };
        self.tail_within(group, method, max_bytes).ok()?
    }

    /// Works like `tail`, but fails if it would read more than `max_bytes`. Returns `Ok(None)` after a read error.
    pub(super) fn tail_within(
        &mut self,
        group: &FilesOfSegment,
        method: TimestampMethod,
        max_bytes: u64,
    ) -> Result<Option<HeaderTimes>, TooFar> {
        let FileStat { len, allocated, .. } = group.log;
        // A running broker may have preallocated its segment.
        let written = if self.files.is_live { len.min(allocated) } else { len };
        let mut times = None;
        for start in self.tail_starts(group, method).unwrap_or_default() {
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

    fn tail_starts(&mut self, group: &FilesOfSegment, method: TimestampMethod) -> Option<Vec<Position>> {
        if method == TimestampMethod::Headers || group.index.is_none() {
            return Some(vec![Position(0)]);
        }
        self.search_index(group, |index, len| tail_starts(index, len, group.log.len))
    }

    /// Searches the offset index of a segment. Returns `None` if it is missing or unreadable.
    pub(super) fn search_index<T>(
        &mut self,
        group: &FilesOfSegment,
        search: impl FnOnce(&dyn ReadAt, u64) -> std::io::Result<T>,
    ) -> Option<T> {
        let len = group.index?.len;
        self.search(&self.path(group.base_offset, FileKind::Index), |file| search(file, len))
    }

    fn search<T>(&mut self, path: &Path, search: impl FnOnce(&dyn ReadAt) -> std::io::Result<T>) -> Option<T> {
        let opened = self.files.storage.open(path);
        let found = opened.and_then(|file| search(file.as_ref()).map_err(DiskError::of(DiskAction::Read, path)));
        found.map_or_else(|error| self.unreadable(path, &error), Some)
    }

    pub(super) fn first_timestamp(&mut self, active: &FilesOfSegment) -> Option<Timestamp> {
        self.walk(active, TimeWalk::first_batch(active.log.len))?.first_timestamp.filter(|timestamp| timestamp.0 >= 0)
    }

    pub(super) fn walk(&mut self, group: &FilesOfSegment, mut walk: TimeWalk) -> Option<HeaderTimes> {
        self.parse(group, &mut walk)?;
        Some(walk.finish())
    }

    /// Feeds a segment to `walk`. Returns `None` if it cannot be read.
    pub(super) fn parse(&mut self, group: &FilesOfSegment, walk: &mut impl SegmentParser) -> Option<()> {
        let path = self.path(group.base_offset, FileKind::Log);
        let counter = AtomicU64::new(0);
        let walked = self.files.storage.open(&path).and_then(|file| {
            let options = ReadOptions { pace: self.files.pace, keeps_cache: self.files.is_live, counter: &counter };
            let mut bytes = SegmentBytes::new(file, &path, group.log.len, &mut self.buffer, options).growing();
            let mut needed = 0;
            loop {
                match walk.feed(bytes.window(walk.position().0, needed)?) {
                    Feed::Done => return Ok(()),
                    Feed::More { needed: more } => needed = more,
                }
            }
        });
        walked.map_or_else(|error| self.unreadable(&path, &error), Some)
    }

    pub(super) fn path(&self, base_offset: Offset, kind: FileKind) -> PathBuf {
        self.dir.join(segment_file_name(base_offset, kind))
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

    /// Returns all segments, with timestamps up to the first one that retention keeps, and the end of the log if needed.
    fn segments_up_to(
        &mut self,
        frontier: Frontier<'_>,
        groups: &[FilesOfSegment],
        recovered_from: Option<Offset>,
    ) -> (Vec<SegmentFacts>, Option<HeaderTimes>) {
        let mut segments: Vec<_> = groups.iter().map(|group| group.unread(UNREAD)).collect();
        let mut bytes_after: u128 = segments.iter().map(|segment| u128::from(segment.bytes)).sum();
        // Startup trims the segments that it recovers, and the size limit applies to what is left.
        let needs_sizes = frontier.is_over_size(bytes_after);
        // Whether retention deletes all segments so far, and so gets to the current one.
        let mut is_reached = true;
        let mut needs_end = frontier.end == EndNeed::Now;
        let mut end = None;
        for (number, (group, segment)) in groups.iter().zip(&mut segments).enumerate() {
            let next = groups.get(number + 1).map(|next| next.base_offset);
            let method = TimestampMethod::of(group, next, recovered_from);
            let scan =
                if method == TimestampMethod::TimeIndex { None } else { frontier.scan_of(group, next.is_none()) };
            bytes_after -= u128::from(segment.bytes);
            let is_given_up = frontier.deletes_at_any_age(bytes_after, next);
            let mut tail = scan;
            if let Some(times) = scan {
                *segment = SegmentFacts { bytes: times.end.0, ..self.segment(group, TimestampMethod::Headers, scan) };
            } else if frontier.reading == Reading::Structure {
                tail = Some(TimeWalk::new(Position(0), 0).finish());
                if is_reached && method != TimestampMethod::Headers {
                    *segment = self.segment(group, method, None);
                }
            } else if needs_sizes && method == TimestampMethod::Tail
                || is_reached && self.may_have_expired(frontier, group, method)
            {
                (*segment, tail) = self.timed(group, method);
            }
            is_reached &= is_given_up || frontier.has_expired(segment.largest_timestamp);
            needs_end |= is_reached;
            if next.is_none() && needs_end {
                end = tail.or_else(|| self.tail(group, method));
            } else if next.is_none() && frontier.end == EndNeed::Later {
                let next_offset = (segment.bytes > 0).then_some(UNREAD_END);
                end = tail.or(Some(HeaderTimes { next_offset, ..TimeWalk::new(Position(0), 0).finish() }));
            }
        }
        (segments, end)
    }

    /// Checks whether a segment's largest timestamp is worth reading. A segment without an index would be read whole,
    /// so its first batch is tried first: if that has not expired, neither has the segment.
    fn may_have_expired(&mut self, frontier: Frontier<'_>, group: &FilesOfSegment, method: TimestampMethod) -> bool {
        frontier.expired_before.is_some()
            && (method != TimestampMethod::Headers
                || self.first_timestamp(group).is_none_or(|time| frontier.has_expired(time)))
    }

    fn files_of(&self, segment: &SegmentFacts) -> Option<FilesOfSegment> {
        let stat = |kind| self.files.storage.stat(&self.path(segment.base_offset, kind)).ok();
        Some(FilesOfSegment {
            base_offset: segment.base_offset,
            log: stat(FileKind::Log)?,
            index: stat(FileKind::Index),
            time_index: stat(FileKind::TimeIndex),
            allocated: segment.freed,
        })
    }

    fn timed(&mut self, group: &FilesOfSegment, method: TimestampMethod) -> (SegmentFacts, Option<HeaderTimes>) {
        let tail = (method != TimestampMethod::TimeIndex).then(|| self.tail(group, method)).flatten();
        (self.segment(group, method, tail), tail)
    }
}

/// Whether the end of a log is needed although retention deletes nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EndNeed {
    Never,
    /// The log gets [`UNREAD_END`], and the caller uses [`read_log_end`].
    Later,
    Now,
}

/// The retention limits of one log. It is read up to the first segment that they keep, without looking for gaps or
/// transactions.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Frontier<'a> {
    /// A segment has expired if its largest timestamp is before this one.
    pub(crate) expired_before: Option<Timestamp>,
    pub(crate) max_bytes: Option<u64>,
    /// The log start offset, if it may be greater than the checkpoint says.
    pub(crate) log_start: Offset,
    pub(crate) end: EndNeed,
    pub(crate) ages: AgeCheck,
    /// Whether what retention deletes depends on every segment, so that all are read.
    pub(crate) needs_all: bool,
    /// If no batch may be read, the log is taken to end where its active segment begins.
    pub(crate) reading: Reading,
    /// What a scan has found out about the segments, sorted by base offset.
    pub(crate) scanned: &'a [SegmentSummary],
}

impl Frontier<'_> {
    /// Returns the result of the scan if that found the whole segment valid, or where the log ends. After a power cut,
    /// the index of a torn segment may lead to no batch.
    fn scan_of(&self, group: &FilesOfSegment, is_active: bool) -> Option<HeaderTimes> {
        let scan = self.summary_of(group)?;
        let len = group.log.len;
        let end = scan.valid_bytes.filter(|valid| *valid == len || is_active && scan.bytes == len)?;
        scan.scanned.then_some(HeaderTimes {
            first_timestamp: None,
            largest_timestamp: scan.largest_timestamp?,
            next_offset: scan.next_offset,
            end: Position(end),
        })
    }

    /// Checks whether the scan has found that startup rebuilds the indexes of a segment.
    pub(super) fn is_recovered(&self, group: &FilesOfSegment) -> bool {
        self.summary_of(group).is_some_and(|segment| segment.scanned)
    }

    fn summary_of(&self, group: &FilesOfSegment) -> Option<&SegmentSummary> {
        self.scanned.get(self.scanned.binary_search_by_key(&group.base_offset, |segment| segment.base_offset).ok()?)
    }

    fn is_over_size(&self, bytes: u128) -> bool {
        self.max_bytes.is_some_and(|max| bytes >= u128::from(max))
    }

    /// Checks whether the size limit or the log start offset deletes the segment before the one at `next`.
    pub(super) fn deletes_at_any_age(&self, bytes_after: u128, next: Option<Offset>) -> bool {
        self.is_over_size(bytes_after) || next.is_some_and(|next| next <= self.log_start)
    }

    pub(super) fn has_expired(&self, time: Timestamp) -> bool {
        self.expired_before.is_some_and(|limit| time < limit)
    }
}

/// Returns segment `index` of a log that was read up to a [`Frontier`], and reads its timestamp if that was left out.
/// `live_pace` is the rate limit while a broker is running.
pub(crate) fn read_segment_time(
    storage: &dyn Storage,
    live_pace: Option<&ReadRateLimiter>,
    log: &mut LogFacts,
    index: usize,
) -> Option<SegmentFacts> {
    let next = log.segments.get(index + 1).map(|next| next.base_offset);
    let segment = log.segments.get_mut(index)?;
    if segment.largest_timestamp != UNREAD {
        return Some(*segment);
    }
    let dir = log.log_dir.join(&log.dir_name);
    let unlimited = ReadRateLimiter::unlimited();
    let pace = live_pace.unwrap_or(&unlimited);
    let files = PartitionFiles { storage, pace, is_live: live_pace.is_some(), is_wanted: &|| true };
    let mut reader = LogFactsReader::new(&files, &dir);
    let group = reader.files_of(segment)?;
    (*segment, _) = reader.timed(&group, TimestampMethod::of(&group, next, log.recovered_from));
    Some(*segment)
}

/// Reads the offset after the last batch of a stopped broker's active segment; `None` if it has none, or is unreadable.
pub(crate) fn read_log_end(storage: &dyn Storage, log: &LogFacts) -> Option<Offset> {
    let files = PartitionFiles { storage, pace: &ReadRateLimiter::unlimited(), is_live: false, is_wanted: &|| true };
    let dir = log.log_dir.join(&log.dir_name);
    let mut reader = LogFactsReader::new(&files, &dir);
    let group = reader.files_of(log.segments.last()?)?;
    reader.tail(&group, TimestampMethod::of(&group, None, log.recovered_from))?.next_offset
}
