//! Reads the facts that retention depends on from one partition directory: the size and the largest timestamp of each
//! segment, and the log's start, end and high watermark.
//!
//! Given a [`RetentionBounds`] (the retention limits), timestamps are read only as far as Kafka deletes. It stops at
//! the first segment that it keeps, and on a cold disk every further time index costs a seek.
//! A *walk* reads batch headers. The *scan* is krescue's earlier simulation of Kafka's log recovery.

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
pub(super) const UNREAD_TIME: Timestamp = Timestamp(i64::MAX);

/// The log end offset of a log whose end is read later. No closed segment's fate depends on it.
pub(crate) const UNREAD_END: Offset = Offset(i64::MAX);

/// The end of a segment is too far from its last index entry.
pub(super) struct TailTooLong;

/// A partition's inputs that come from checkpoints and metadata.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "facts of the metadata")]
pub(super) struct LogContext {
    pub(super) topic_partition: TopicPartition,
    pub(super) role: LogRole,
    pub(super) log_start_offset: Option<Offset>,
    pub(super) high_watermark: Option<Offset>,
    /// The checkpointed first dirty offset, and when that checkpoint was written.
    pub(super) cleaner_offset: Option<Offset>,
    pub(super) cleaner_written_at: Option<Timestamp>,
    /// The recovery point from which startup scans; `None` after a clean shutdown.
    pub(super) recovered_from: Option<Offset>,
    /// Whether this broker is the only in-sync replica and that satisfies the minimum ISR.
    pub(super) is_sole_in_sync: bool,
    pub(super) is_compacted: bool,
    /// Whether all batch headers after the newest producer snapshot are read, for transactions that started there.
    pub(super) finds_new_transactions: bool,
    /// Whether the user has asked for this partition by name.
    pub(super) is_selected: bool,
    pub(super) gap_check: GapCheck,
}

/// Which closed segments are checked for a gap before the next one. Compacted logs have gaps by design.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum GapCheck {
    Off,
    /// Segments that span too many offsets for their size are checked.
    Suspects,
    All,
}

/// How partition files are read.
pub(super) struct FileAccess<'a> {
    pub(super) storage: &'a dyn Storage,
    pub(super) pace: &'a ReadRateLimiter,
    /// Whether a broker is running, and may change the files during the read.
    pub(super) is_live: bool,
    /// Returns `false` once the caller has cancelled the read.
    pub(super) is_wanted: &'a (dyn Fn() -> bool + Sync),
}

/// The existing files of one segment.
#[derive(Debug)]
pub(super) struct FilesOfSegment {
    pub(super) base_offset: Offset,
    pub(super) log: FileStat,
    pub(super) index: Option<FileStat>,
    pub(super) time_index: Option<FileStat>,
    /// The disk space of all its files.
    pub(super) allocated: u64,
}

impl FilesOfSegment {
    pub(super) fn written_at(&self) -> Timestamp {
        Timestamp::from_ns(self.log.mtime_ns)
    }

    /// Returns the facts that the listing shows, with `timestamp` in place of the one that the records have.
    pub(super) fn listed_facts(&self, timestamp: Timestamp) -> SegmentFacts {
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
pub(super) fn read_log_facts(
    access: &FileAccess<'_>,
    log_dir: &Path,
    dir_name: &str,
    listed: &[ListedEntry],
    context: LogContext,
    limits: Option<RetentionBounds<'_>>,
    earlier: Option<&LogFacts>,
) -> (LogFacts, Vec<Timestamp>) {
    let dir = log_dir.join(dir_name);
    let mut reader = LogFactsReader::new(access, &dir);
    let (segment_files, leftovers) = group_by_segment(listed);
    let first_base = segment_files.first().map_or(Offset::ZERO, |files| files.base_offset);
    let log_start_offset = context.log_start_offset.unwrap_or(first_base).max(first_base);
    let limits = limits.map(|limits| RetentionBounds { log_start: limits.log_start.max(log_start_offset), ..limits });
    let partial_read = limits.filter(|limits| !limits.needs_all);
    let (mut segments, end) = if let Some(limits) = partial_read {
        reader.read_deletable_segments(limits, &segment_files, context.recovered_from)
    } else {
        // An earlier read with findings is not reused, because only a new read would report them again.
        let closed = earlier.filter(|log| log.findings.is_empty()).and_then(|log| log.segments.split_last());
        let reusable = closed.map_or(&[][..], |(_, segments)| segments);
        let read = reader.read_all_segments(&segment_files, context.recovered_from, reusable);
        let gaps = find_gaps(&mut reader, listed, &segment_files, context.gap_check);
        let gaps = without_compaction_gaps(access.storage, &dir, listed, gaps);
        reader.findings.extend(gaps.findings());
        read
    };
    if let Some(limits) = limits
        && limits.expired_before.is_some()
        && limits.reading != Reading::Structure
        && !access.is_live
    {
        reader.check_ages(limits, &segment_files, &mut segments, context.recovered_from);
    }
    let log_end_offset = match (end, segment_files.last()) {
        (Some(end), Some(active)) => Some(end.next_offset.unwrap_or(active.base_offset)),
        (None, Some(_)) => None,
        (_, None) => Some(log_start_offset),
    };
    let high_watermark = match (context.is_sole_in_sync, context.high_watermark, log_end_offset) {
        (true, _, Some(end)) => HighWatermark::SoleInSync(end),
        (_, Some(offset), Some(end)) => HighWatermark::Checkpoint(offset.min(end).max(log_start_offset)),
        _ => HighWatermark::Unknown,
    };
    let mut active_since = None;
    let mut open_transaction = None;
    if partial_read.is_none() {
        if let (Some(_), Some(active)) = (end, segment_files.last()) {
            active_since = reader.first_timestamp(active);
        }
        open_transaction = reader.open_transaction(listed, &segment_files, log_end_offset, &context, earlier);
    }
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
    (facts, segment_files.iter().map(FilesOfSegment::written_at).collect())
}

/// Groups a directory's files by segment, in offset order. Also returns the stale segment files.
pub(super) fn group_by_segment(listed: &[ListedEntry]) -> (Vec<FilesOfSegment>, Vec<StaleSegment>) {
    let mut parsed_files = Vec::with_capacity(listed.len());
    let mut leftovers = Vec::new();
    for entry in listed.iter().filter(|entry| entry.stat.kind == DiskEntryKind::File && entry.is_utf8) {
        match PartitionFile::parse(&entry.name) {
            PartitionFile::Segment { offset, kind } => parsed_files.push((offset, kind, &entry.stat)),
            other => leftovers.extend(stale_segment(entry, other)),
        }
    }
    parsed_files.order_by_key(|(offset, ..)| *offset);
    let segment_files = parsed_files.chunk_by(|(first, ..), (second, ..)| first == second).filter_map(|files| {
        let stat_of = |wanted: FileKind| files.iter().rfind(|(_, kind, _)| *kind == wanted).map(|(.., stat)| **stat);
        Some(FilesOfSegment {
            base_offset: files.first()?.0,
            log: stat_of(FileKind::Log)?,
            index: stat_of(FileKind::Index),
            time_index: stat_of(FileKind::TimeIndex),
            allocated: files.iter().map(|(.., stat)| stat.allocated).sum(),
        })
    });
    (segment_files.collect(), leftovers)
}

/// Classifies a `.log.deleted`, `.log.cleaned` or `.log.swap` file; `None` for any other.
fn stale_segment(entry: &ListedEntry, parsed: PartitionFile) -> Option<StaleSegment> {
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
    pub(super) access: &'a FileAccess<'a>,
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
    /// Chooses the method for a segment. Startup rebuilds the indexes from the recovery point `recovered_from` on.
    pub(super) fn choose(files: &FilesOfSegment, next_base: Option<Offset>, recovered_from: Option<Offset>) -> Self {
        let is_recovered = recovered_from.is_some_and(|point| next_base.is_none_or(|base| base > point));
        match (files.index.is_some(), is_recovered) {
            (false, _) => Self::Headers,
            (true, true) => Self::Tail,
            (true, false) => Self::TimeIndex,
        }
    }
}

impl<'a> LogFactsReader<'a> {
    pub(super) fn new(access: &'a FileAccess<'a>, dir: &'a Path) -> Self {
        Self { access, dir, buffer: WindowBuffer::default(), findings: Vec::new() }
    }

    /// Returns all segments, and what the last one's final headers show if they are readable. `reusable` has the
    /// closed segments of an earlier read.
    fn read_all_segments(
        &mut self,
        segment_files: &[FilesOfSegment],
        recovered_from: Option<Offset>,
        reusable: &[SegmentFacts],
    ) -> (Vec<SegmentFacts>, Option<HeaderTimes>) {
        let mut segments = Vec::with_capacity(segment_files.len());
        let mut end = None;
        for (index, files) in segment_files.iter().enumerate() {
            let next_base = segment_files.get(index + 1).map(|next| next.base_offset);
            let is_active = next_base.is_none();
            if !is_active
                && let Some(earlier) = SegmentFacts::find(reusable, files.base_offset)
                && earlier.bytes == files.log.len
                && earlier.time_source != TimeSource::FileTime
            {
                segments.push(SegmentFacts { allocated: files.log.allocated, freed: files.allocated, ..*earlier });
                continue;
            }
            let method = TimestampMethod::choose(files, next_base, recovered_from);
            let tail =
                if is_active || method != TimestampMethod::TimeIndex { self.walk_tail(files, method) } else { None };
            if is_active {
                end = tail;
            }
            segments.push(self.segment_facts(files, method, tail));
        }
        (segments, end)
    }

    /// Returns a segment's size and largest timestamp, from its time index and from the batch headers in `tail`.
    pub(super) fn segment_facts(
        &mut self,
        files: &FilesOfSegment,
        method: TimestampMethod,
        tail: Option<HeaderTimes>,
    ) -> SegmentFacts {
        let by_index = match method {
            TimestampMethod::TimeIndex => self.time_index_timestamp(files, last_time),
            TimestampMethod::Tail => self.time_index_timestamp(files, last_written_time),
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
            (None, None) => (files.written_at(), TimeSource::FileTime),
        };
        // Startup trims a preallocated or torn tail, and a running broker does not count it.
        let bytes = match tail {
            Some(tail) if method == TimestampMethod::Tail && tail.next_offset.is_some() => tail.end.0,
            _ => files.log.len,
        };
        SegmentFacts { bytes: bytes.min(files.log.len), time_source, ..files.listed_facts(largest_timestamp) }
    }

    /// Reads the last timestamp of a time index; one that is missing, empty or unreadable has none.
    fn time_index_timestamp(
        &mut self,
        files: &FilesOfSegment,
        last: impl Fn(&dyn ReadAt, u64) -> std::io::Result<Option<Timestamp>>,
    ) -> Option<Timestamp> {
        let stat = files.time_index?;
        let path = self.path(files.base_offset, FileKind::TimeIndex);
        if !stat.len.is_multiple_of(time_index::ENTRY_LEN as u64) {
            let text = "the size is not a multiple of 12 bytes, so Kafka takes the last complete entry \
                        as the segment's largest timestamp";
            self.add_finding(&path, Finding::new(FindingCode::IndexCorrupt, Severity::Warning, text));
        }
        self.search_file(&path, |file| last(file, stat.len))?
    }

    /// Walks a segment's batch headers: all of them, or those after the last index entry.
    pub(super) fn walk_tail(&mut self, files: &FilesOfSegment, method: TimestampMethod) -> Option<HeaderTimes> {
        let max_bytes = if self.access.is_live { MAX_WALK_BYTES } else { u64::MAX };
        self.walk_tail_within(files, method, max_bytes).ok()?
    }

    /// Works like `walk_tail`, but fails beyond `max_bytes`. Returns `Ok(None)` after a read error.
    pub(super) fn walk_tail_within(
        &mut self,
        files: &FilesOfSegment,
        method: TimestampMethod,
        max_bytes: u64,
    ) -> Result<Option<HeaderTimes>, TailTooLong> {
        let FileStat { len, allocated, .. } = files.log;
        // A running broker may have preallocated its segment.
        let written = if self.access.is_live { len.min(allocated) } else { len };
        let starts = if method == TimestampMethod::Headers || files.index.is_none() {
            vec![Position(0)]
        } else {
            self.search_index(files, |index, index_len| tail_starts(index, index_len, len)).unwrap_or_default()
        };
        // An index entry may lead to no batch, as after a truncation. The walk then starts again further back.
        let mut times = None;
        for start in starts {
            if written.saturating_sub(start.0) > max_bytes {
                return Err(TailTooLong);
            }
            times = self.walk(files, TimeWalk::new(start, len));
            if times.is_none_or(|times| times.next_offset.is_some()) {
                break;
            }
        }
        Ok(times)
    }

    /// Searches the offset index of a segment. Returns `None` if it is missing or unreadable.
    pub(super) fn search_index<T>(
        &mut self,
        files: &FilesOfSegment,
        search: impl FnOnce(&dyn ReadAt, u64) -> std::io::Result<T>,
    ) -> Option<T> {
        let len = files.index?.len;
        self.search_file(&self.path(files.base_offset, FileKind::Index), |file| search(file, len))
    }

    fn search_file<T>(&mut self, path: &Path, search: impl FnOnce(&dyn ReadAt) -> std::io::Result<T>) -> Option<T> {
        let opened = self.access.storage.open(path);
        let found = opened.and_then(|file| search(file.as_ref()).map_err(DiskError::of(DiskAction::Read, path)));
        found.map_or_else(|error| self.report_unreadable(path, &error), Some)
    }

    pub(super) fn first_timestamp(&mut self, active: &FilesOfSegment) -> Option<Timestamp> {
        self.walk(active, TimeWalk::first_batch(active.log.len))?.first_timestamp.filter(|timestamp| timestamp.0 >= 0)
    }

    pub(super) fn walk(&mut self, files: &FilesOfSegment, mut walk: TimeWalk) -> Option<HeaderTimes> {
        self.feed_segment(files, &mut walk)?;
        Some(walk.finish())
    }

    /// Feeds a segment to `walk`. Returns `None` if it cannot be read.
    pub(super) fn feed_segment(&mut self, files: &FilesOfSegment, walk: &mut impl SegmentParser) -> Option<()> {
        let path = self.path(files.base_offset, FileKind::Log);
        let counter = AtomicU64::new(0);
        let walked = self.access.storage.open(&path).and_then(|file| {
            let options = ReadOptions { pace: self.access.pace, keeps_cache: self.access.is_live, counter: &counter };
            let mut bytes =
                SegmentBytes::new(file, &path, files.log.len, &mut self.buffer, options).with_growing_window();
            let mut needed = 0;
            loop {
                match walk.feed(bytes.window(walk.position().0, needed)?) {
                    Feed::Done => return Ok(()),
                    Feed::More { needed: more } => needed = more,
                }
            }
        });
        walked.map_or_else(|error| self.report_unreadable(&path, &error), Some)
    }

    pub(super) fn path(&self, base_offset: Offset, kind: FileKind) -> PathBuf {
        self.dir.join(segment_file_name(base_offset, kind))
    }

    /// Adds a finding for an unreadable file, unless a running broker has just deleted it.
    pub(super) fn report_unreadable<T>(&mut self, path: &Path, error: &DiskError) -> Option<T> {
        if !(error.is_not_found() && self.access.is_live) {
            self.add_finding(
                path,
                Finding::of_error(FindingCode::Unreadable, Severity::Warning, &error.to_file_error()),
            );
        }
        None
    }

    fn add_finding(&mut self, path: &Path, finding: Finding) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        self.findings.push(finding.file(name));
    }

    /// Returns all segments, with timestamps up to the first one that retention keeps, and the log's end if needed.
    fn read_deletable_segments(
        &mut self,
        limits: RetentionBounds<'_>,
        segment_files: &[FilesOfSegment],
        recovered_from: Option<Offset>,
    ) -> (Vec<SegmentFacts>, Option<HeaderTimes>) {
        let mut segments: Vec<_> = segment_files.iter().map(|files| files.listed_facts(UNREAD_TIME)).collect();
        let mut bytes_after: u128 = segments.iter().map(|segment| u128::from(segment.bytes)).sum();
        // Startup trims the segments that it recovers, and the size limit applies to what is left.
        let needs_sizes = limits.is_over_size(bytes_after);
        let mut deletes_all_so_far = true;
        let no_batches = TimeWalk::new(Position(0), 0).finish();
        let mut needs_end = limits.end_need == LogEndNeed::Now;
        let mut end = None;
        for (index, (files, segment)) in segment_files.iter().zip(&mut segments).enumerate() {
            let next_base = segment_files.get(index + 1).map(|next| next.base_offset);
            let method = TimestampMethod::choose(files, next_base, recovered_from);
            let is_active = next_base.is_none();
            let scan = if method == TimestampMethod::TimeIndex { None } else { limits.scanned_times(files, is_active) };
            bytes_after -= u128::from(segment.bytes);
            let is_deleted_at_any_age = limits.deletes_at_any_age(bytes_after, next_base);
            let needs_trimmed_size = needs_sizes && method == TimestampMethod::Tail;
            let mut tail = scan;
            if let Some(times) = scan {
                *segment =
                    SegmentFacts { bytes: times.end.0, ..self.segment_facts(files, TimestampMethod::Headers, scan) };
            } else if limits.reading == Reading::Structure {
                // This mode reads no batch, so only the time index can date the segment.
                tail = Some(no_batches);
                if deletes_all_so_far && method != TimestampMethod::Headers {
                    *segment = self.segment_facts(files, method, None);
                }
            } else if needs_trimmed_size || deletes_all_so_far && self.may_have_expired(limits, files, method) {
                (*segment, tail) = self.read_segment(files, method);
            }
            deletes_all_so_far &= is_deleted_at_any_age || limits.has_expired(segment.largest_timestamp);
            // Retention deletes only below the high watermark, which is capped at the log end offset.
            needs_end |= deletes_all_so_far;
            if is_active && needs_end {
                end = tail.or_else(|| self.walk_tail(files, method));
            } else if is_active && limits.end_need == LogEndNeed::Later {
                let next_offset = (segment.bytes > 0).then_some(UNREAD_END);
                end = tail.or(Some(HeaderTimes { next_offset, ..no_batches }));
            }
        }
        (segments, end)
    }

    /// Checks whether a segment's largest timestamp is worth reading. A segment without an index would be read whole,
    /// so its first batch is tried first: if that has not expired, neither has the segment.
    fn may_have_expired(
        &mut self,
        limits: RetentionBounds<'_>,
        files: &FilesOfSegment,
        method: TimestampMethod,
    ) -> bool {
        limits.expired_before.is_some()
            && (method != TimestampMethod::Headers
                || self.first_timestamp(files).is_none_or(|time| limits.has_expired(time)))
    }

    fn stat_files(&self, segment: &SegmentFacts) -> Option<FilesOfSegment> {
        let stat = |kind| self.access.storage.stat(&self.path(segment.base_offset, kind)).ok();
        Some(FilesOfSegment {
            base_offset: segment.base_offset,
            log: stat(FileKind::Log)?,
            index: stat(FileKind::Index),
            time_index: stat(FileKind::TimeIndex),
            allocated: segment.freed,
        })
    }

    fn read_segment(&mut self, files: &FilesOfSegment, method: TimestampMethod) -> (SegmentFacts, Option<HeaderTimes>) {
        let tail = if method == TimestampMethod::TimeIndex { None } else { self.walk_tail(files, method) };
        (self.segment_facts(files, method, tail), tail)
    }
}

/// Whether the end of a log is needed although retention deletes nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LogEndNeed {
    Never,
    /// The log gets [`UNREAD_END`] for now. The caller uses [`read_log_end`] if the end turns out to matter.
    Later,
    Now,
}

/// The retention limits of one log. It is read up to the first segment that they keep, without looking for gaps or
/// transactions.
#[derive(Debug, Clone, Copy)]
pub(crate) struct RetentionBounds<'a> {
    /// A segment has expired if its largest timestamp is before this one.
    pub(crate) expired_before: Option<Timestamp>,
    pub(crate) max_bytes: Option<u64>,
    /// The log start offset, if it may be greater than the checkpoint says.
    pub(crate) log_start: Offset,
    pub(crate) end_need: LogEndNeed,
    /// What to do about a segment whose records are newer than the timestamp by which Kafka dates it.
    pub(crate) age_check: AgeCheck,
    /// Whether what retention deletes depends on every segment, so that all are read.
    pub(crate) needs_all: bool,
    /// `Reading::Structure` forbids reading batches. The log is then taken to end where its active segment begins.
    pub(crate) reading: Reading,
    /// What a scan has found out about the segments, sorted by base offset.
    pub(crate) scanned: &'a [SegmentSummary],
}

impl RetentionBounds<'_> {
    /// Returns the result of the scan if that found the whole segment valid, or found the end of the active one. After
    /// a power cut, the index of a torn segment may lead to no batch.
    fn scanned_times(&self, files: &FilesOfSegment, is_active: bool) -> Option<HeaderTimes> {
        let scan = self.summary_of(files)?;
        let len = files.log.len;
        let has_found_log_end = is_active && scan.bytes == len;
        let end = scan.valid_bytes.filter(|valid| *valid == len || has_found_log_end)?;
        scan.scanned.then_some(HeaderTimes {
            first_timestamp: None,
            largest_timestamp: scan.largest_timestamp?,
            next_offset: scan.next_offset,
            end: Position(end),
        })
    }

    /// Checks whether Kafka recovers the segment at startup (`SegmentSummary::scanned`), and so rebuilds its indexes.
    pub(super) fn is_recovered(&self, files: &FilesOfSegment) -> bool {
        self.summary_of(files).is_some_and(|segment| segment.scanned)
    }

    fn summary_of(&self, files: &FilesOfSegment) -> Option<&SegmentSummary> {
        self.scanned.get(self.scanned.binary_search_by_key(&files.base_offset, |segment| segment.base_offset).ok()?)
    }

    fn is_over_size(&self, bytes: u128) -> bool {
        self.max_bytes.is_some_and(|max| bytes >= u128::from(max))
    }

    /// Checks whether the size limit or the log start offset deletes a segment that `bytes_after` bytes follow.
    pub(super) fn deletes_at_any_age(&self, bytes_after: u128, next_base: Option<Offset>) -> bool {
        self.is_over_size(bytes_after) || next_base.is_some_and(|base| base <= self.log_start)
    }

    pub(super) fn has_expired(&self, time: Timestamp) -> bool {
        self.expired_before.is_some_and(|limit| time < limit)
    }
}

/// Returns segment `index` of a log that was read with a [`RetentionBounds`], and reads its timestamp if that was left
/// out. `live_rate_limit` is set while a broker is running.
pub(crate) fn read_segment_time(
    storage: &dyn Storage,
    live_rate_limit: Option<&ReadRateLimiter>,
    log: &mut LogFacts,
    index: usize,
) -> Option<SegmentFacts> {
    let next_base = log.segments.get(index + 1).map(|next| next.base_offset);
    let segment = log.segments.get_mut(index)?;
    if segment.largest_timestamp != UNREAD_TIME {
        return Some(*segment);
    }
    let dir = log.log_dir.join(&log.dir_name);
    let unlimited = ReadRateLimiter::unlimited();
    let pace = live_rate_limit.unwrap_or(&unlimited);
    let access = FileAccess { storage, pace, is_live: live_rate_limit.is_some(), is_wanted: &|| true };
    let mut reader = LogFactsReader::new(&access, &dir);
    let files = reader.stat_files(segment)?;
    (*segment, _) = reader.read_segment(&files, TimestampMethod::choose(&files, next_base, log.recovered_from));
    Some(*segment)
}

/// Reads the offset after the last batch of a stopped broker's active segment; `None` if it has none, or is unreadable.
pub(crate) fn read_log_end(storage: &dyn Storage, log: &LogFacts) -> Option<Offset> {
    let access = FileAccess { storage, pace: &ReadRateLimiter::unlimited(), is_live: false, is_wanted: &|| true };
    let dir = log.log_dir.join(&log.dir_name);
    let mut reader = LogFactsReader::new(&access, &dir);
    let files = reader.stat_files(log.segments.last()?)?;
    reader.walk_tail(&files, TimestampMethod::choose(&files, None, log.recovered_from))?.next_offset
}
