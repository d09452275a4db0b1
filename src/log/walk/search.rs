//! Searches for the next valid batch after damage.
//!
//! A valid checksum is not enough, because the value of a record can hold whole batches. A candidate must also fit the
//! offsets and epochs around it, must not follow a length field that makes it a value, and must not be excluded by the
//! *survey* (`OriginSurvey`), a pass that finds batches of other logs. Batches that may belong to either log are
//! *ambiguous*, and are excluded unless the operator keeps them. A batch forged for this place can still pass.

use std::ops::Range;

use super::origin::{ExcludedBytes, OriginSurvey, SurveyResult};
use super::source::{SegmentSource, batch_fits, header_at, legacy_at, valid_header_at};
use super::{DamagedRange, RangeDoubt, SegmentContext, span};
use crate::format::Cursor;
use crate::format::batch::HEADER_UP_TO_MAGIC;
use crate::format::record_batch::{BatchHeader, HEADER_LEN, MAGIC};
use crate::terms::{LeaderEpoch, Offset};

/// How many bytes are searched for a magic byte at once.
const SEARCH_WINDOW: u64 = 32 << 10;
/// A run of valid batches of this many bytes counts as part of the log.
const LONG_RUN: u64 = 8 << 20;
/// How many runs that end in damage are compared with each other.
const MAX_COMPARED_RUNS: usize = 8;
const MAX_VARINT_LEN: u64 = 5;
/// How many bytes after damage are searched for a message of magic 0 or 1.
const LEGACY_SEARCH_BYTES: u64 = 4 << 20;

/// The lowest offset and epoch that the next batch can have.
#[derive(Debug, Clone, Copy)]
pub(super) struct NextBatchFloor {
    pub(super) offset: Offset,
    pub(super) epoch: Option<LeaderEpoch>,
}

/// Valid batches with rising offsets that directly follow each other.
#[derive(Debug, Clone, Copy)]
struct FollowedRun {
    position: u64,
    first: BatchHeader,
    /// The position up to which the run was followed.
    end: u64,
    /// The offset at the run's first gap, or after its last batch.
    contiguous_end: Offset,
    /// Whether the run reaches the end of the file or an index entry, or is long.
    is_anchored: bool,
}

#[derive(Debug)]
pub(super) struct BatchSearch<'a> {
    segment: &'a SegmentContext,
    /// How many more bytes may be checksummed for candidates, or `None` once they are used up. It starts at a multiple
    /// of the segment's length, so that the search stays linear however many false candidates there are.
    budget: Option<u64>,
    /// `None` until the rest of the segment is surveyed.
    origins: Option<SurveyResult>,
}

impl<'a> BatchSearch<'a> {
    pub(super) fn new(segment: &'a SegmentContext) -> Self {
        let budget = segment.len.saturating_mul(3 * MAX_COMPARED_RUNS as u64);
        Self { segment, budget: Some(budget.saturating_add(8 << 20)), origins: None }
    }

    /// Surveys the segment from `position`, where the log's batches end with `expected`, unless that is done already.
    pub(super) fn survey(&mut self, source: &mut impl SegmentSource, position: u64, expected: Offset) {
        if self.origins.is_none() {
            self.origins = OriginSurvey::new(self.segment).run(source, position, expected);
        }
    }

    fn excluded_from(&self, position: u64) -> impl Iterator<Item = &ExcludedBytes> {
        let all = self.origins.as_ref().map_or(&[][..], |origins| &origins.excluded);
        all.iter().skip(all.partition_point(|excluded| excluded.range.end <= position))
    }

    pub(super) fn is_excluded(&self, position: u64) -> bool {
        let next = self.excluded_from(position).next();
        next.is_some_and(|excluded| excluded.range.start <= position)
    }

    /// Returns the first excluded position in `range`, and the offsets of its first ambiguous batches.
    pub(super) fn excluded_in(&self, range: Range<u64>) -> (Option<u64>, Option<[Offset; 2]>) {
        let inside = || {
            let later = self.excluded_from(range.start);
            later.take_while(|excluded| excluded.range.start < range.end)
        };
        (inside().next().map(|excluded| excluded.range.start), inside().find_map(|excluded| excluded.ambiguous))
    }

    /// Returns each position in `range` at which valid batches resume that may be this log's.
    pub(super) fn intact_starts(&self, range: Range<u64>) -> impl Iterator<Item = u64> {
        let all = self.origins.as_ref().map_or(&[][..], |origins| &origins.run_starts);
        let later = all.iter().skip(all.partition_point(|start| *start < range.start));
        later.copied().take_while(move |start| *start < range.end)
    }

    /// Returns the doubts about the ambiguous runs that the operator has chosen to keep.
    pub(super) fn kept_doubts(&self) -> impl Iterator<Item = RangeDoubt> {
        let runs = self.origins.iter().flat_map(|origins| &origins.kept_runs);
        runs.copied().map(RangeDoubt::Origin)
    }

    pub(super) fn gave_up(&self) -> bool {
        self.budget.is_none()
    }

    /// Returns the first batch after the invalid one at `position`. That one's length is tried first.
    pub(super) fn after_invalid(
        &mut self,
        source: &mut impl SegmentSource,
        position: u64,
        floor: NextBatchFloor,
    ) -> Option<(u64, BatchHeader)> {
        let len = self.segment.len;
        let header = header_at(source, position).filter(|header| batch_fits(header, position, len));
        let end = header.map(|header| position + header.size());
        if let (Some(header), Some(end)) = (header, end) {
            // A wrong length can point at a later batch, which then has another offset.
            let expected = floor.offset.plus(span(&header));
            // The invalid batch fills the file and leads exactly to the next segment, so no batch follows it.
            if end == len && self.segment.next_base == Some(expected) {
                return None;
            }
            let next = header_at(source, end).filter(|next| next.base_offset == expected);
            if let Some(next) = next.filter(|next| self.is_valid_candidate(source, end, next, floor)) {
                return Some((end, next));
            }
        }
        self.find_batch(source, position + 1, end, floor)
    }

    /// Returns the first batch from `position`, which is known to be the end of a batch.
    pub(super) fn at_boundary(
        &mut self,
        source: &mut impl SegmentSource,
        position: u64,
        floor: NextBatchFloor,
    ) -> Option<(u64, BatchHeader)> {
        self.find_batch(source, position, Some(position), floor)
    }

    /// Returns the first batch of the first run whose offsets no later run contradicts.
    fn find_batch(
        &mut self,
        source: &mut impl SegmentSource,
        mut position: u64,
        boundary: Option<u64>,
        floor: NextBatchFloor,
    ) -> Option<(u64, BatchHeader)> {
        let mut runs: Vec<FollowedRun> = Vec::new();
        while runs.len() < MAX_COMPARED_RUNS && runs.last().is_none_or(|run| !run.is_anchored) {
            let Some(run) = self.next_run(source, position, boundary, floor) else {
                break;
            };
            position = run.end;
            runs.push(run);
        }
        let first = runs.into_iter().rev().reduce(|later, earlier| {
            // Prefer the earlier run unless its offsets overlap the later one's. Also prefer it if damage may only have
            // lowered the base offset of the later run's first batch, which no checksum covers. The signs are that the
            // runs touch, that no batch continues that batch's offsets, and that the earlier run has several batches or
            // is continued by the later run's second one. The caller then judges the lowered batch.
            let later_is_lowered = earlier.end == later.position
                && later.contiguous_end == later.first.next_offset()
                && (earlier.end > earlier.position + earlier.first.size()
                    || header_at(source, later.position + later.first.size())
                        .is_some_and(|second| second.base_offset == earlier.contiguous_end.plus(span(&later.first))));
            if earlier.contiguous_end <= later.first.base_offset || later_is_lowered { earlier } else { later }
        });
        first.map(|run| (run.position, run.first))
    }

    /// Returns the next run of valid batches from `position` that has a fitting leader epoch and is no record's value.
    /// A run that starts at `boundary`, where a batch is known to end, is never taken for a value.
    fn next_run(
        &mut self,
        source: &mut impl SegmentSource,
        mut position: u64,
        boundary: Option<u64>,
        floor: NextBatchFloor,
    ) -> Option<FollowedRun> {
        while !self.gave_up() {
            let is_plausible = |at, header: &BatchHeader| self.is_plausible(at, header, floor);
            let (found, header) = next_header(source, position, self.segment.len, is_plausible)?;
            position = found + 1;
            if !self.is_valid_candidate(source, found, &header, floor) {
                continue;
            }
            let value_lens = if boundary == Some(found) { Vec::new() } else { lengths_before(source, found) };
            match self.follow_run(source, found, header, &value_lens) {
                Ok(run) if self.has_right_epoch(&run, floor) => return Some(run),
                Ok(_) => position = found + header.size(),
                Err(value_end) => position = value_end,
            }
        }
        None
    }

    fn is_plausible(&self, position: u64, header: &BatchHeader, floor: NextBatchFloor) -> bool {
        header.base_offset >= floor.offset
            && self.segment.can_hold(header)
            && batch_fits(header, position, self.segment.len)
            && (0..=span(header)).contains(&i64::from(header.records_count))
            && !self.is_excluded(position)
    }

    fn is_valid_candidate(
        &mut self,
        source: &mut impl SegmentSource,
        position: u64,
        header: &BatchHeader,
        floor: NextBatchFloor,
    ) -> bool {
        if !self.is_plausible(position, header, floor) {
            return false;
        }
        self.budget = self.budget.and_then(|budget| budget.checked_sub(header.size()));
        !self.gave_up() && valid_header_at(source, position, self.segment.len).is_some()
    }

    /// Follows the run that starts with `first`. If it is a value of one of `value_lens` bytes, the error is its end.
    fn follow_run(
        &mut self,
        source: &mut impl SegmentSource,
        position: u64,
        first: BatchHeader,
        value_lens: &[u64],
    ) -> Result<FollowedRun, u64> {
        let mut run =
            FollowedRun { position, first, end: position, contiguous_end: first.base_offset, is_anchored: true };
        let anchoring_len = value_lens.iter().copied().fold(LONG_RUN, u64::max);
        let mut header = first;
        loop {
            let is_indexed = self.segment.has_index_entry(run.end, &header);
            let is_first = run.end == position;
            run.end += header.size();
            if header.base_offset == run.contiguous_end {
                run.contiguous_end = header.next_offset();
            }
            if is_indexed {
                return Ok(run);
            }
            let floor = NextBatchFloor { offset: header.next_offset(), epoch: None };
            let next = header_at(source, run.end).filter(|next| {
                next.partition_leader_epoch >= header.partition_leader_epoch
                    && self.is_valid_candidate(source, run.end, next, floor)
            });
            // The bytes before a run can spell its length by chance, so a run that continues is not a value.
            let continues = !is_first && next.is_some_and(|next| next.base_offset == floor.offset);
            if value_lens.contains(&(run.end - position)) && !continues {
                return Err(run.end);
            }
            if run.end == self.segment.len || run.end - position > anchoring_len {
                return Ok(run);
            }
            let Some(next) = next else {
                return Ok(FollowedRun { is_anchored: false, ..run });
            };
            header = next;
        }
    }

    /// Checks a run's epoch against `leader-epoch-checkpoint`, or against `floor` if the file has no entry for it. The
    /// file can lack true epochs, so an index entry overrules it. So does an anchored run of several batches, if its
    /// epoch is that of `floor` or is missing from the file.
    fn has_right_epoch(&self, run: &FollowedRun, floor: NextBatchFloor) -> bool {
        let epoch = run.first.partition_leader_epoch;
        let listed = self.segment.epoch_at(run.first.base_offset);
        let has_several_batches = run.end > run.position + run.first.size();
        let is_proven = run.is_anchored && has_several_batches;
        listed.map_or(floor.epoch.is_none_or(|lowest| lowest <= epoch), |entry| entry.epoch == epoch)
            || self.segment.has_index_entry(run.position, &run.first)
            || is_proven && (floor.epoch == Some(epoch) || !self.segment.lists_epoch(epoch))
    }
}

/// Returns the first plausible header at or after `position`, in a file of `len` bytes.
pub(super) fn next_header(
    source: &mut impl SegmentSource,
    mut position: u64,
    len: u64,
    is_plausible: impl Fn(u64, &BatchHeader) -> bool,
) -> Option<(u64, BatchHeader)> {
    loop {
        let bytes = source.read(position, len.checked_sub(position)?.min(SEARCH_WINDOW));
        let starts = bytes.len().checked_sub(HEADER_LEN)? + 1;
        let magics = bytes.get(HEADER_UP_TO_MAGIC - 1..)?.get(..starts)?;
        let found = memchr::memchr_iter(MAGIC.cast_unsigned(), magics).find_map(|at| {
            let header = BatchHeader::decode(bytes.get(at..)?)?;
            let at = position + at as u64;
            is_plausible(at, &header).then_some((at, header))
        });
        if found.is_some() {
            return found;
        }
        position += starts as u64;
    }
}

/// Returns the position and the offset of the first message of magic 0 or 1 within a damaged range.
///
/// A compressed message can show the messages inside it. So a candidate must not follow a 4-byte length that makes it a
/// value. It must also start where the damaged message claims to end, or lead to a higher offset or to the end of the
/// range. As in `BatchSearch`, a `budget` limits the bytes that are checksummed.
pub(super) fn next_legacy(
    source: &mut impl SegmentSource,
    segment: &SegmentContext,
    range: &DamagedRange,
) -> Option<(u64, Offset)> {
    let offsets = range.first_offset..range.resume_offset.unwrap_or(Offset(i64::MAX));
    let end = range.end();
    let mut budget = LEGACY_SEARCH_BYTES * 16;
    let declared_end = header_at(source, range.position).map(|header| range.position + header.size());
    let searched = range.position + 1..end.min(range.position + LEGACY_SEARCH_BYTES);
    declared_end.into_iter().chain(searched).find_map(|position| {
        let mut cursor = Cursor::new(source.read(position, HEADER_UP_TO_MAGIC as u64));
        let offset = Offset(cursor.i64().ok()?);
        let size = cursor.i32().ok()?;
        let is_near = offset.0.saturating_sub(segment.base_offset.0) <= i64::from(i32::MAX);
        let size = u64::try_from(size).ok().filter(|size| *size > 0 && position + size < end)?;
        if !offsets.contains(&offset) || !is_near || !matches!(cursor.rest(), [_, _, _, _, 0 | 1]) {
            return None;
        }
        budget = budget.checked_sub(size)?;
        let (size, _) = legacy_at(source, position, end)?;
        let is_followed = position + size == end
            || Some(position) == declared_end
            || legacy_at(source, position + size, end).is_some_and(|(_, next)| next > offset);
        let is_value = source.read(position.saturating_sub(4), 4) == u32::try_from(size).ok()?.to_be_bytes();
        (is_followed && !is_value).then_some((position, offset))
    })
}

/// Returns the value of each varint that can end at `position`. A record's value has its length there.
pub(super) fn lengths_before(source: &mut impl SegmentSource, position: u64) -> Vec<u64> {
    let count = position.min(MAX_VARINT_LEN);
    let bytes = source.read(position - count, count);
    let lengths = (0..bytes.len()).filter_map(|start| {
        let mut cursor = Cursor::new(bytes.get(start..)?);
        let length = u64::try_from(cursor.varint().ok()?).ok();
        if cursor.is_empty() { length } else { None }
    });
    lengths.collect()
}
