//! Finds the segments that Kafka takes for older than their records, and so deletes too early.
//!
//! Kafka dates a segment that it does not recover by the last entry of its time index. Without an entry, it uses the
//! modification time. The batches are read only if these two disagree, or if the index has an impossible size.

use super::index_end::last_position_before;
use super::log_facts::{FilesOfSegment, LogFactsReader, RetentionBounds, TimestampMethod, UNREAD_TIME};
use crate::disk::{DiskAction, DiskError};
use crate::engine::read::segment_file::SegmentFile;
use crate::format::file_name::{FileKind, segment_file_name};
use crate::format::legacy_message::LegacyHeader;
use crate::format::time_index;
use crate::log::{BatchWalk, Finding, FindingCode, SegmentContext, SegmentPart, SegmentSource as _, Severity};
use crate::plan::retention::{SegmentFacts, TimeSource};
use crate::terms::{CommandLine, Offset, Timestamp};

/// How far a producer's clock may differ from the broker's without a suspicion, in ms.
const CLOCK_SKEW_MS: i64 = 3_600_000;
/// A time index that ends at most this many ms too early is not worth a repair.
const HARMLESS_MS: i64 = 500;
/// Reading a segment of this many bytes costs less than looking up its end in the offset index.
const SMALL_SEGMENT_BYTES: u64 = 64 << 10;
/// The size of a time index that was never trimmed, with the default `segment.index.bytes`.
const PREALLOCATED_LEN: u64 = 10_485_756;

/// What `check_ages` does about a segment whose records are newer than Kafka thinks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum AgeCheck {
    /// It reports the segments that the next retention pass deletes.
    ReportExpired,
    /// It also reports the later ones that are suspect.
    ReportSuspects,
    /// It gives a segment that seems expired the timestamp of its records, so that no cleanup takes it for expired.
    Correct,
}

/// A segment with a record that is newer than the timestamp by which Kafka dates it.
#[derive(Debug, Clone, Copy)]
pub(in crate::engine) struct WrongAge {
    assumed: Timestamp,
    source: TimeSource,
    newest: Timestamp,
}

impl WrongAge {
    /// Compares the timestamp that Kafka takes from `source` with that of the `newest` record.
    pub(in crate::engine) fn detect(assumed: Timestamp, source: TimeSource, newest: Timestamp) -> Option<Self> {
        let tolerance = if source == TimeSource::FileTime { CLOCK_SKEW_MS } else { HARMLESS_MS };
        (newest.0.saturating_sub(assumed.0) > tolerance).then_some(Self { assumed, source, newest })
    }

    /// Returns the finding for the segment at `base`. It is a loss if the next retention pass deletes the segment.
    pub(in crate::engine) fn finding(self, base: Offset, severity: Severity) -> Finding {
        let cause = match self.source {
            TimeSource::FileTime => "The time index has no entry, and the segment's modification time is",
            TimeSource::TimeIndex | TimeSource::Batches => "The time index ends at",
        };
        let when = if severity == Severity::Loss { "soon after startup" } else { "too early" };
        let text = format!(
            "{cause} {}, but the segment has a record from {}. Kafka's retention uses the older time, and would delete \
             the segment {when}.",
            self.assumed.utc_text(),
            self.newest.utc_text()
        );
        Finding::new(FindingCode::IndexCorrupt, severity, text)
            .file(segment_file_name(base, FileKind::TimeIndex))
            .offset(base)
            .next(format!("Rebuild the index with {} while the broker is stopped.", CommandLine::verify().fix()))
    }
}

impl LogFactsReader<'_> {
    /// Reads the batches of each segment whose timestamp looks wrong, and adds a finding or corrects `segments`, as
    /// `limits.age_check` says. Segments that startup recovers, or that retention deletes at any age, are left out.
    pub(super) fn check_ages(
        &mut self,
        limits: RetentionBounds<'_>,
        segment_files: &[FilesOfSegment],
        segments: &mut [SegmentFacts],
        recovered_from: Option<Offset>,
    ) {
        let mut bytes_after: u128 = segments.iter().map(|segment| u128::from(segment.bytes)).sum();
        let mut is_deleted = true;
        for (index, (files, segment)) in segment_files.iter().zip(segments).enumerate() {
            let next = segment_files.get(index + 1).map(|next| next.base_offset);
            bytes_after -= u128::from(segment.bytes);
            if limits.deletes_at_any_age(bytes_after, next) {
                continue;
            }
            // Retention reaches a segment only if it deletes all earlier ones.
            let is_reached = is_deleted;
            is_deleted &= limits.has_expired(segment.largest_timestamp);
            if !is_deleted && limits.age_check != AgeCheck::ReportSuspects {
                return;
            }
            let kafka_trusts_index = TimestampMethod::choose(files, next, recovered_from) == TimestampMethod::TimeIndex
                && !limits.is_recovered(files);
            let is_suspect = has_impossible_size(files) || is_reached && mtime_disagrees(limits, files, segment);
            if !kafka_trusts_index || !is_suspect || segment.bytes == 0 {
                continue;
            }
            match self.find_wrong_age(limits, files, *segment) {
                Ok(None) => {}
                Ok(Some(wrong)) if limits.age_check == AgeCheck::Correct => {
                    segment.largest_timestamp = wrong.newest;
                    segment.time_source = TimeSource::Batches;
                }
                Ok(Some(wrong)) => {
                    let severity = if is_deleted { Severity::Loss } else { Severity::Warning };
                    self.findings.push(wrong.finding(files.base_offset, severity));
                }
                Err(error) => {
                    self.report_unreadable::<()>(&self.path(files.base_offset, FileKind::Log), &error);
                }
            }
        }
    }

    /// Reads a segment's batches, and returns the mismatch if a record is newer than Kafka assumes. Returns `None` also
    /// if the records have expired as well, because the wrong timestamp then does no harm.
    fn find_wrong_age(
        &mut self,
        limits: RetentionBounds<'_>,
        files: &FilesOfSegment,
        mut segment: SegmentFacts,
    ) -> Result<Option<WrongAge>, DiskError> {
        // `UNREAD_TIME` is a placeholder for a segment whose time index was not read yet.
        if segment.largest_timestamp == UNREAD_TIME {
            segment = self.segment_facts(files, TimestampMethod::TimeIndex, None);
        }
        // The last batch headers are enough to show that a segment is healthy. Whole batches are read only to confirm a
        // mismatch by their checksums. A `tail` that is unreadable, or too long to read, shows no mismatch.
        if segment.bytes > SMALL_SEGMENT_BYTES {
            let tail = self.walk_tail(files, TimestampMethod::Tail);
            let ends_at_segment_end = tail.is_some_and(|tail| tail.end.0 == segment.bytes);
            let has_newer_batch = tail.is_some_and(|tail| tail.largest_timestamp > segment.largest_timestamp);
            if tail.is_none() || ends_at_segment_end && !has_newer_batch {
                return Ok(None);
            }
        }
        let start = self.last_indexed_position(&segment)?;
        let mut newest = self.newest_timestamp_from(&segment, start)?;
        // Timestamps need not rise, so with a wrong index any batch can be the newest. The whole segment is read if its
        // last batches have expired but its modification time has not.
        let is_index_wrong = newest > segment.largest_timestamp;
        let may_have_unexpired_batch = limits.has_expired(newest) && !limits.has_expired(files.written_at());
        if is_index_wrong && start > 0 && may_have_unexpired_batch {
            newest = self.newest_timestamp_from(&segment, 0)?;
        }
        if limits.has_expired(newest) {
            return Ok(None);
        }
        Ok(WrongAge::detect(segment.largest_timestamp, segment.time_source, newest))
    }

    fn last_indexed_position(&self, segment: &SegmentFacts) -> Result<u64, DiskError> {
        if segment.bytes <= SMALL_SEGMENT_BYTES {
            return Ok(0);
        }
        let path = self.path(segment.base_offset, FileKind::Index);
        let index = self.access.storage.open(&path)?;
        let position = index.opened_len().and_then(|len| last_position_before(index.as_ref(), len, segment.bytes));
        position.map(|position| position.0).map_err(|error| DiskError::new(DiskAction::Read, &path, error))
    }

    /// Returns the largest timestamp of the valid batches from the position `start` on.
    fn newest_timestamp_from(&self, segment: &SegmentFacts, start: u64) -> Result<Timestamp, DiskError> {
        let path = self.path(segment.base_offset, FileKind::Log);
        let mut file = SegmentFile::open(self.access.storage, &path, segment.bytes)?.failing_at_bad_sectors();
        let context =
            SegmentContext { base_offset: segment.base_offset, len: segment.bytes, ..SegmentContext::default() };
        let mut walk = BatchWalk::new(&context);
        walk.seek(start);
        let mut newest = None;
        while (self.access.is_wanted)()
            && let Some(found) = walk.next(&mut file)
        {
            newest = newest.max(match found {
                SegmentPart::Batch { header, .. } => Some(header.max_timestamp),
                SegmentPart::Legacy { position, size } => {
                    LegacyHeader::decode(file.read(position, size)).map(|header| header.timestamp)
                }
                SegmentPart::Damaged(_) => None,
            });
        }
        file.check_reads()?;
        match newest {
            // The offset index is wrong too, or the last batch is damaged.
            None if start > 0 => self.newest_timestamp_from(segment, 0),
            _ => Ok(newest.unwrap_or(Timestamp::NONE)),
        }
    }
}

/// Checks whether the modification time of a segment fails to confirm the timestamp that Kafka uses. An expired
/// timestamp is unconfirmed if it is 0 (from an index that ends in zeros), if it is the modification time itself, or if
/// the modification time has not expired.
fn mtime_disagrees(limits: RetentionBounds<'_>, files: &FilesOfSegment, segment: &SegmentFacts) -> bool {
    let assumed = segment.largest_timestamp;
    if !limits.has_expired(assumed) {
        return files.written_at().0.saturating_sub(assumed.0) > CLOCK_SKEW_MS;
    }
    assumed == Timestamp(0) || segment.time_source == TimeSource::FileTime || !limits.has_expired(files.written_at())
}

/// Checks whether a time index was cut inside an entry, or was not trimmed.
fn has_impossible_size(files: &FilesOfSegment) -> bool {
    let Some(index) = files.time_index else { return false };
    let is_torn = !index.len.is_multiple_of(time_index::ENTRY_LEN as u64);
    is_torn || index.len > files.log.len || index.len == PREALLOCATED_LEN
}
