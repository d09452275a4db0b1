//! Reads the timestamps of a log only as far as retention can delete. Kafka stops at the first segment that it keeps,
//! and on a cold disk every further time index costs a seek.

use super::log_facts::{Files, LogFiles, LogRead, TimestampMethod};
use super::segment_age::AgeCheck;
use crate::disk::{ReadRateLimiter, Storage};
use crate::engine::Reading;
use crate::format::file_name::FileKind;
use crate::log::{HeaderTimes, TimeWalk};
use crate::plan::SegmentSummary;
use crate::plan::retention::{LogFacts, SegmentFacts, TimeSource};
use crate::terms::{Offset, Position, Timestamp};

/// The timestamp of a segment that was not read. Such a segment never expires, and ranks as the newest.
pub(super) const UNREAD: Timestamp = Timestamp(i64::MAX);

/// The log end offset of a log whose end is read later. No closed segment's fate depends on it.
pub(crate) const UNREAD_END: Offset = Offset(i64::MAX);

/// Whether the end of a log is needed although retention deletes nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EndNeed {
    Never,
    /// The log gets [`UNREAD_END`], and the caller uses [`read_log_end`].
    Later,
    Now,
}

/// The limits of one log, which decide how far it is read. Gaps and transactions are not looked for.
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
    fn scan_of(&self, group: &Files, is_active: bool) -> Option<HeaderTimes> {
        let at = self.scanned.binary_search_by_key(&group.base_offset, |segment| segment.base_offset);
        let scan = self.scanned.get(at.ok()?)?;
        let len = group.log?.len;
        let end = scan.valid_bytes.filter(|valid| *valid == len || is_active && scan.bytes == len)?;
        scan.scanned.then_some(HeaderTimes {
            first_timestamp: None,
            largest_timestamp: scan.largest_timestamp?,
            next_offset: scan.next_offset,
            end: Position(end),
        })
    }

    /// Checks whether the scan has found that startup rebuilds the indexes of a segment.
    pub(super) fn is_recovered(&self, group: &Files) -> bool {
        let at = self.scanned.binary_search_by_key(&group.base_offset, |segment| segment.base_offset);
        at.ok().and_then(|at| self.scanned.get(at)).is_some_and(|segment| segment.scanned)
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

fn unread(group: &Files) -> SegmentFacts {
    SegmentFacts {
        base_offset: group.base_offset,
        bytes: group.log.map_or(0, |stat| stat.len),
        allocated: group.log.map_or(0, |stat| stat.allocated),
        freed: group.allocated,
        largest_timestamp: UNREAD,
        time_source: TimeSource::FileTime,
    }
}

impl LogRead<'_> {
    /// Returns all segments, with timestamps up to the first one that retention keeps, and the end of the log if needed.
    pub(super) fn segments_up_to(
        &mut self,
        frontier: Frontier<'_>,
        groups: &[Files],
        recovered_from: Option<Offset>,
    ) -> (Vec<SegmentFacts>, Option<HeaderTimes>) {
        let mut segments: Vec<_> = groups.iter().map(unread).collect();
        let mut bytes_after: u128 = segments.iter().map(|segment| u128::from(segment.bytes)).sum();
        // Startup trims the segments that it recovers, and the size limit applies to what is left.
        let needs_sizes = frontier.is_over_size(bytes_after);
        let mut is_reached = true;
        let mut needs_end = frontier.end == EndNeed::Now;
        let mut end = None;
        for (number, (group, segment)) in groups.iter().zip(&mut segments).enumerate() {
            let next = groups.get(number + 1).map(|next| next.base_offset);
            let way = TimestampMethod::of(group, next, recovered_from);
            let scan = if way == TimestampMethod::TimeIndex { None } else { frontier.scan_of(group, next.is_none()) };
            bytes_after -= u128::from(segment.bytes);
            let is_given_up = frontier.deletes_at_any_age(bytes_after, next);
            let mut tail = scan;
            if let Some(times) = scan {
                *segment = SegmentFacts { bytes: times.end.0, ..self.segment(group, TimestampMethod::Headers, scan) };
            } else if frontier.reading == Reading::Structure {
                tail = Some(TimeWalk::new(Position(0), 0).finish());
                if is_reached && way != TimestampMethod::Headers {
                    *segment = self.segment(group, way, None);
                }
            } else if needs_sizes && way == TimestampMethod::Tail
                || is_reached && self.may_have_expired(frontier, group, way)
            {
                (*segment, tail) = self.timed(group, way);
            }
            is_reached &= is_given_up || frontier.has_expired(segment.largest_timestamp);
            needs_end |= is_reached;
            if next.is_none() && needs_end {
                end = tail.or_else(|| self.tail(group, way));
            } else if next.is_none() && frontier.end == EndNeed::Later {
                let next_offset = (segment.bytes > 0).then_some(UNREAD_END);
                end = tail.or(Some(HeaderTimes { next_offset, ..TimeWalk::new(Position(0), 0).finish() }));
            }
        }
        (segments, end)
    }

    /// A segment without an index would be read whole, which one recent batch makes unnecessary.
    fn may_have_expired(&mut self, frontier: Frontier<'_>, group: &Files, way: TimestampMethod) -> bool {
        frontier.expired_before.is_some()
            && (way != TimestampMethod::Headers
                || self.first_timestamp(group).is_none_or(|time| frontier.has_expired(time)))
    }

    fn files_of(&self, segment: &SegmentFacts) -> Option<Files> {
        let stat = |kind| self.files.storage.stat(&self.path(segment.base_offset, kind)).ok();
        Some(Files {
            base_offset: segment.base_offset,
            log: Some(stat(FileKind::Log)?),
            index: stat(FileKind::Index),
            time_index: stat(FileKind::TimeIndex),
            allocated: segment.freed,
        })
    }

    fn timed(&mut self, group: &Files, way: TimestampMethod) -> (SegmentFacts, Option<HeaderTimes>) {
        let tail = (way != TimestampMethod::TimeIndex).then(|| self.tail(group, way)).flatten();
        (self.segment(group, way, tail), tail)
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
    let files =
        LogFiles { storage, pace: live_pace.unwrap_or(&unlimited), is_live: live_pace.is_some(), is_wanted: &|| true };
    let mut reader = LogRead::new(&files, &dir);
    let group = reader.files_of(segment)?;
    (*segment, _) = reader.timed(&group, TimestampMethod::of(&group, next, log.recovered_from));
    Some(*segment)
}

/// Reads the offset after the last batch of a stopped broker's active segment; `None` if it has none, or is unreadable.
pub(crate) fn read_log_end(storage: &dyn Storage, log: &LogFacts) -> Option<Offset> {
    let files = LogFiles { storage, pace: &ReadRateLimiter::unlimited(), is_live: false, is_wanted: &|| true };
    let dir = log.log_dir.join(&log.dir_name);
    let mut reader = LogRead::new(&files, &dir);
    let group = reader.files_of(log.segments.last()?)?;
    reader.tail(&group, TimestampMethod::of(&group, None, log.recovered_from))?.next_offset
}
