//! Finds batches with a valid checksum that are not part of the log.
//!
//! They are the value of a damaged record, or a sector or a whole file of another partition. Such bytes start and end
//! in the middle of a batch, so a *run* of consecutive valid batches is either all this log's or all *foreign*. The
//! invalid bytes between two runs are a *seam*. It is *explained* if ordinary damage accounts for it, and a *bridge* if
//! it is exactly one damaged batch. The *other files* are the two indexes and the producer snapshot, which *vote*.
//!
//! | The other files | A seam beside the run is unexplained | Both are explained |
//! |---|---|---|
//! | Speak for the run | Kept. Between such a seam and more damage, only the index counts | Kept |
//! | Are silent | Ambiguous, unless the run is long, or starts or ends exactly as the segment does | Kept |
//! | Speak against it | Foreign | Ambiguous |
//!
//! A run that starts the segment at its base offset is foreign only if two files speak against it.
//!
//! An index has no vote if it contradicts batches that fill their segment without an unexplained seam. It is stale.

use std::ops::Range;

use super::context::{Votes, differ_in_one_bit};
use super::correction::{checked_size, flipped_bit};
use super::search::{lengths_before, next_header};
use super::source::{SegmentSource, crc_of, fits, header_at, records_end, valid_at};
use super::{SegmentContext, shows_compaction, span};
use crate::format::record_batch::{BatchHeader, CHECKED_FROM, CRC_OFFSET, HEADER_LEN, MAGIC};
use crate::format::zeros::are_zeros;
use crate::terms::{Offset, Order, limits};

/// A longer run is not taken for a misdirected write unless a file speaks against it.
const LONG_RUN: u64 = 1 << 20;
/// The smallest unit that a disk writes or loses.
pub(super) const SECTOR: u64 = 512;

/// Bytes in which no batch counts as part of the log.
#[derive(Debug, Clone)]
pub(super) struct ExcludedBytes {
    pub(super) range: Range<u64>,
    /// The first and the last offset of the batches, if they may be this log's after all.
    pub(super) ambiguous: Option<[Offset; 2]>,
}

/// The result of a [`OriginSurvey`].
#[derive(Debug, Default)]
pub(super) struct Origins {
    /// The byte ranges whose batches are not this log's, or may not be, in ascending order.
    pub(super) excluded: Vec<ExcludedBytes>,
    /// The first and the last offset of each ambiguous run that the operator has chosen to keep.
    pub(super) kept: Vec<[Offset; 2]>,
    /// The positions at which valid batches resume that are not foreign, in ascending order.
    pub(super) starts: Vec<u64>,
}

/// Whose batches a run has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RunOrigin {
    Own,
    /// It starts at the file name's offset, and no file votes. It is the log's own unless it overlaps later batches.
    Named,
    Ambiguous,
    Foreign,
}

/// The invalid bytes from the end of a run to the next one, or to the end of the file.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct Seam {
    end: u64,
    next: Option<BatchHeader>,
    /// Whether the bytes are exactly one batch that continues the run and leads to the next one.
    is_bridge: bool,
    /// Whether the damage needs no foreign bytes as its cause: it is one batch, a zeroed sector or a torn end.
    is_explained: bool,
    /// Whether it starts with neither a header nor padding. A foreign sector would go on with one of them.
    is_garbled: bool,
}

impl Seam {
    /// Returns a seam without bytes, before a batch that does not continue the run.
    fn abrupt(end: u64, next: BatchHeader) -> Self {
        Self { end, next: Some(next), is_bridge: false, is_explained: false, is_garbled: false }
    }
}

struct SurveyedRun {
    range: Range<u64>,
    /// The positions of its first valid batch, and of the one after each bridge.
    starts: Vec<u64>,
    first: BatchHeader,
    next_offset: Offset,
    votes: Votes,
}

/// One pass over a segment.
pub(super) struct OriginSurvey<'a> {
    segment: &'a SegmentContext,
    excluded: Vec<ExcludedBytes>,
    /// How many more bytes may be checksummed for false headers. The limit keeps the pass linear.
    budget: u64,
}

impl<'a> OriginSurvey<'a> {
    pub(super) fn new(segment: &'a SegmentContext) -> Self {
        Self { segment, excluded: Vec::new(), budget: segment.len.saturating_mul(4).saturating_add(8 << 20) }
    }

    /// Splits the segment from `position` on into runs, judges each, and returns the bytes that are not the log's.
    /// `expected` is the offset after the batches before `position`.
    ///
    /// At position 0, the result is `None` as soon as the first run is proven. A healthy segment is not read twice.
    pub(super) fn run(mut self, source: &mut impl SegmentSource, position: u64, expected: Offset) -> Option<Origins> {
        let mut left = self.seam(source, position, expected);
        if let Some(next) = left
            .next
            .filter(|header| left.end == position && is_spliced(source, self.segment, position, header, expected))
        {
            left = Seam::abrupt(position, next);
        }
        let mut continues_log = position > 0 && left.is_bridge;
        let mut found = Vec::new();
        while let Some(first) = left.next {
            let mut run = SurveyedRun {
                range: left.end..left.end,
                starts: vec![left.end],
                first,
                next_offset: first.base_offset,
                votes: Votes::default(),
            };
            let right = self.follow(source, &mut run)?;
            found.push((left, run, right));
            left = right;
        }
        let stale = self.stale_indexes(&found);
        let mut runs = Vec::new();
        for (left, mut run, right) in found {
            run.votes.ignore_indexes(stale);
            let origin = if std::mem::take(&mut continues_log) {
                RunOrigin::Own
            } else {
                self.judge(source, &run, &left, &right)
            };
            // A damaged first batch has the origin of the run that it leads to.
            if left.is_bridge {
                run.range.start = position;
            }
            runs.push((run, origin));
        }
        if position == 0 && self.is_foreign_file(&runs) {
            for (_, origin) in runs.iter_mut().filter(|(_, origin)| *origin != RunOrigin::Foreign) {
                *origin = RunOrigin::Ambiguous;
            }
        }
        Some(self.settle(&runs, expected))
    }

    /// Returns whether the offset index and the time index are stale. Each run is between its two seams.
    fn stale_indexes(&self, runs: &[(Seam, SurveyedRun, Seam)]) -> [bool; 2] {
        let segment = self.segment;
        let (Some((_, first, _)), Some((_, last, _))) = (runs.first(), runs.last()) else {
            return [false; 2];
        };
        let are_plausible = runs
            .iter()
            .all(|(left, run, right)| left.is_explained && right.is_explained && run.votes.fits_other_files());
        let may_be_cleaned = !segment.is_gapless && segment.next_base.is_some();
        let starts_right = first.range.start > 0
            || segment.starts_with(&first.first)
            || !segment.is_gapless && first.first.base_offset >= segment.base_offset;
        let ends_right = match segment.next_base {
            Some(next) => next == last.next_offset,
            None => !segment.continued_after(last.next_offset),
        };
        // The cleaner can have removed the last records of the segment.
        let last_timed = segment.witnesses.times.last().map(|entry| segment.absolute(entry.relative_offset));
        let ends_as_cleaned = may_be_cleaned
            && last.range.end == segment.len
            && Some(last.next_offset) < segment.next_base
            && (last.votes.fits_earlier_cleaning() || last_timed == Some(last.next_offset.plus(-1)));
        if are_plausible && starts_right && (ends_right || ends_as_cleaned) {
            return last.votes.opposing_indexes();
        }
        [false; 2]
    }

    /// Checks whether no file speaks for any run, and the segment ends exactly with batches that a file contradicts.
    ///
    /// A foreign sector would end inside a batch, so the whole file may be another partition's.
    fn is_foreign_file(&self, runs: &[(SurveyedRun, RunOrigin)]) -> bool {
        runs.iter().all(|(run, _)| run.votes.result().0 == 0)
            && runs.last().is_some_and(|(last, _)| {
                last.range.end == self.segment.len
                    && last.range.end > last.range.start + last.first.size()
                    && last.votes.result().1 > 0
                    && self.segment.next_base.is_some_and(|next_base| next_base != last.next_offset)
            })
    }

    /// Builds the result from the judged runs. An `Own` run always stays. A `Named` run, or an ambiguous one that the
    /// operator keeps, stays only if its offsets fit between `floor` and the next `Own` run. All others are excluded.
    fn settle(mut self, runs: &[(SurveyedRun, RunOrigin)], mut floor: Offset) -> Origins {
        let mut kept = Vec::new();
        let mut own = runs.iter().filter(|(_, origin)| *origin == RunOrigin::Own).map(|(run, _)| run).peekable();
        for (run, origin) in runs {
            own.next_if(|own| own.range == run.range);
            // Damage can end inside the base offset of the next run.
            let next = own.peek().filter(|next| self.segment.can_hold(&next.first));
            let limit = next.map(|next| next.first.base_offset);
            let fits = floor <= run.first.base_offset
                && (limit.or(self.segment.next_base)).is_none_or(|limit| run.next_offset <= limit);
            let offsets = [run.first.base_offset, run.next_offset.plus(-1)];
            match origin {
                RunOrigin::Own => {}
                RunOrigin::Named if fits => {}
                RunOrigin::Ambiguous if fits && self.segment.keeps_ambiguous => kept.push(offsets),
                _ => {
                    self.excluded.push(ExcludedBytes {
                        range: run.range.clone(),
                        ambiguous: (*origin != RunOrigin::Foreign).then_some(offsets),
                    });
                    continue;
                }
            }
            floor = run.next_offset;
        }
        let mut excluded = self.excluded;
        excluded.order_by_key(|excluded| excluded.range.start);
        // An excluded run absorbs its bridges.
        excluded.dedup_by(|inner, outer| inner.range.start < outer.range.end);
        let possible = runs.iter().filter(|(_, origin)| *origin != RunOrigin::Foreign);
        let starts = possible.flat_map(|(run, _)| &run.starts).copied().collect();
        Origins { excluded, kept, starts }
    }

    /// Extends a run across its bridges, and returns the seam after it. Returns `None` to end the pass early.
    fn follow(&mut self, source: &mut impl SegmentSource, run: &mut SurveyedRun) -> Option<Seam> {
        let mut is_unbroken = run.range.start == 0;
        loop {
            // Where the last batch ends if a flipped bit has raised its base offset.
            let mut moved_end = None;
            while let Some(header) = valid_at(source, run.range.end, self.segment.len) {
                if !run.range.is_empty() && is_spliced(source, self.segment, run.range.end, &header, run.next_offset) {
                    return Some(Seam::abrupt(run.range.end, header));
                }
                run.votes.add(self.segment, run.range.end, &header);
                run.range.end += header.size();
                let is_moved = self.segment.is_gapless
                    && header.base_offset > run.next_offset
                    && differ_in_one_bit(header.base_offset.0, run.next_offset.0)
                    && run.range.end < self.segment.len
                    && header.records_count > 0;
                moved_end = is_moved.then(|| run.next_offset.plus(span(&header)));
                run.next_offset = header.next_offset();
                let (pro, contra) = run.votes.result();
                let is_long = run.range.end > LONG_RUN;
                if is_unbroken && (pro >= contra + 2 || is_long && pro >= contra) {
                    return None;
                }
            }
            is_unbroken = false;
            let seam = match self.overlapping(source, run.range.end) {
                Some(seam) => seam,
                None => self.seam(source, run.range.end, run.next_offset),
            };
            run.range.end = run.range.end.min(seam.end);
            if seam.is_bridge && run.range.end < seam.end {
                run.range.end = seam.end;
                run.starts.extend(seam.next.map(|_| seam.end));
                run.votes.skip();
            }
            if !seam.is_bridge || seam.next.is_none() {
                run.next_offset = moved_end.unwrap_or(run.next_offset);
                run.votes.end(self.segment, run.range.end);
                return Some(seam);
            }
        }
    }

    /// Finds a batch that starts just before `end`. Zeros can both end a foreign batch and start a base offset.
    fn overlapping(&mut self, source: &mut impl SegmentSource, end: u64) -> Option<Seam> {
        (end.saturating_sub(size_of::<i64>() as u64)..end).find_map(|at| {
            header_at(source, at).filter(|header| header.magic == MAGIC && self.segment.can_hold(header))?;
            Some(Seam::abrupt(at, self.checked(source, at)?))
        })
    }

    /// Decides whether a run is this log's, by the table in the module comment. `pro` and `contra` count the files that
    /// speak for and against it: the offset index, the time index and the producer snapshot.
    fn judge(&self, source: &mut impl SegmentSource, run: &SurveyedRun, left: &Seam, right: &Seam) -> RunOrigin {
        let segment = self.segment;
        let Range { start, end } = run.range.clone();
        // Garbled bytes also follow a batch that is a record's value.
        let is_explained = left.is_explained && (right.is_explained || right.is_garbled && left.is_bridge);
        let is_suspect = (!is_explained || self.has_two_faults(run, right)) && end - start <= LONG_RUN;
        // Partitions with the same producer can share timestamps, offsets and sequence numbers.
        let needs_index = is_suspect && !left.is_explained && end < segment.len;
        let ends_exactly = end == segment.len
            && (!segment.is_dense_at(segment.base_offset)
                || segment.next_base.is_none_or(|next_base| next_base == run.next_offset));
        let is_cut_file = start == 0 && right.next.is_none() && segment.next_base.is_some();
        let starts_exactly = start == 0 && segment.starts_with(&run.first);
        match run.votes.result() {
            (pro, contra) if pro > contra && (!needs_index || run.votes.is_indexed()) => RunOrigin::Own,
            // A file that also ends at another offset than the segment can be a whole foreign one.
            (pro, contra)
                if pro == contra && !is_suspect && (pro == 0 || end < segment.len && !is_cut_file || ends_exactly) =>
            {
                RunOrigin::Own
            }
            (0, 0) if lengths_before(source, start).contains(&(end - start)) => RunOrigin::Foreign,
            (0, 0) if ends_exactly => RunOrigin::Own,
            (0, 0) if starts_exactly => RunOrigin::Named,
            (0, contra) if is_suspect && contra > usize::from(starts_exactly) => RunOrigin::Foreign,
            _ => RunOrigin::Ambiguous,
        }
    }

    /// Checks whether a run starts the segment at another offset and ends in damage. Foreign bytes would explain both.
    fn has_two_faults(&self, run: &SurveyedRun, right: &Seam) -> bool {
        let segment = self.segment;
        let first = &run.first;
        // A follower can copy a gap into an empty segment, and crash.
        let may_be_torn =
            right.next.is_none() && segment.next_base.is_none() && !segment.continued_after(run.next_offset);
        let is_late = first.base_offset > segment.base_offset
            && shows_compaction(first, segment.base_offset)
            && segment.is_dense_at(segment.base_offset)
            && (segment.is_gapless || !may_be_torn);
        run.range.start == 0
            && run.range.end < segment.len
            && segment.previous_epoch.is_some()
            && (first.base_offset < segment.base_offset || is_late)
    }

    /// Returns the seam that starts at `start`, after a batch that ends with `expected`. It can be empty. It is a
    /// *bridge* if it is exactly one damaged batch, so that the run continues after it.
    fn seam(&mut self, source: &mut impl SegmentSource, start: u64, expected: Offset) -> Seam {
        let len = self.segment.len;
        let bridge = |end, next| Seam { end, next, is_bridge: true, is_explained: true, is_garbled: false };
        let here = valid_at(source, start, len);
        if here.is_some() || start >= len {
            return bridge(start, here);
        }
        let header = header_at(source, start);
        if let Some(header) = header.filter(|header| fits(header, start, len)) {
            let end = start + header.size();
            let next = self.checked(source, end);
            let following = next.map(|next| next.base_offset).or(self.segment.next_base);
            let ends = [header.next_offset(), expected.plus(span(&header))];
            if (next.is_some() || end == len)
                && following.is_none_or(|offset| ends.contains(&offset))
                // A flipped bit in the length can make a batch reach exactly to a later one.
                && checked_size(source, &header, start..end).is_none_or(|size| size == header.size())
            {
                self.exclude(start + 1..end);
                return bridge(end, next);
            }
        }
        let records_end = header.map_or(start, |header| records_end(source, start, &header));
        let (end, next) = self.next_run(source, start + 1, records_end);
        let is_one_batch = header.is_some_and(|header| {
            (HEADER_LEN as u64..=limits::CORRECTED_BATCH.bytes()).contains(&(end - start))
                && (crc_of(source, 0, start + CHECKED_FROM as u64..end) == header.crc
                    || start + header.size() == end && flipped_bit(source, &header, start..end).is_some())
        });
        let is_torn =
            next.is_none() && header.is_none_or(|header| header.magic == MAGIC && start + header.size() > len);
        Seam {
            end,
            next,
            is_bridge: is_one_batch,
            is_explained: is_one_batch
                || is_torn
                || header.is_some_and(|header| start + header.size() == end)
                || has_zeroed_sector(source, start..end),
            is_garbled: header.is_some_and(|header| is_garbled(source, start, &header, expected)),
        }
    }

    /// Returns the position and the first batch of the next run. A run that ends by `records_end`, within the records
    /// of the damaged batch, is excluded as a record's value unless the index or the segment's end ties it to the log.
    fn next_run(
        &mut self,
        source: &mut impl SegmentSource,
        mut position: u64,
        records_end: u64,
    ) -> (u64, Option<BatchHeader>) {
        let len = self.segment.len;
        let is_plausible = |at, header: &BatchHeader| {
            fits(header, at, len) && (0..=span(header)).contains(&i64::from(header.records_count))
        };
        while self.budget > 0
            && let Some((found, _)) = next_header(source, position, len, is_plausible)
        {
            position = found + 1;
            let Some(first) = self.checked(source, found) else {
                continue;
            };
            let mut end = found + first.size();
            let mut is_tied = self.segment.indexes(found, &first);
            while end <= records_end
                && let Some(header) = valid_at(source, end, len)
            {
                is_tied |= self.segment.indexes(end, &header);
                end += header.size();
                is_tied |= end == len && self.segment.next_base == Some(header.next_offset());
            }
            if end > records_end || is_tied {
                return (found, Some(first));
            }
            self.exclude(found..end);
            position = end;
        }
        (len, None)
    }

    /// Returns the valid batch at `position`, and charges an invalid one to the budget.
    fn checked(&mut self, source: &mut impl SegmentSource, position: u64) -> Option<BatchHeader> {
        let len = self.segment.len;
        let header = header_at(source, position).filter(|header| fits(header, position, len))?;
        let valid = (self.budget > 0).then(|| valid_at(source, position, len))?;
        if valid.is_none() {
            self.budget = self.budget.saturating_sub(header.size());
        }
        valid
    }

    fn exclude(&mut self, range: Range<u64>) {
        self.excluded.push(ExcludedBytes { range, ambiguous: None });
    }
}

/// Checks whether a valid batch may have its base offset from this log and its records from another one.
///
/// That needs a sector boundary in its header, before the checksum. The signs are that the next two batches continue
/// each other at lower offsets, or that its leader epoch is too low and no batch follows.
pub(super) fn is_spliced(
    source: &mut impl SegmentSource,
    segment: &SegmentContext,
    position: u64,
    header: &BatchHeader,
    expected: Offset,
) -> bool {
    if position % SECTOR + (CRC_OFFSET as u64) < SECTOR || header.base_offset != expected {
        return false;
    }
    let end = position + header.size();
    header_at(source, end).is_some_and(|next| {
        if next.magic != MAGIC {
            return segment.listed_epoch(expected).is_some_and(|listed| header.partition_leader_epoch < listed);
        }
        next.base_offset < header.next_offset()
            && header_at(source, end + next.size()).is_some_and(|third| third.base_offset == next.next_offset())
    })
}

/// Checks whether the sector at `start` goes on with bytes that are neither zeros nor the header of a batch from `expected`.
fn is_garbled(source: &mut impl SegmentSource, start: u64, header: &BatchHeader, expected: Offset) -> bool {
    let rest = source.read(start, SECTOR - start % SECTOR);
    let gap = header.base_offset.0.saturating_sub(expected.0);
    rest.len() >= CHECKED_FROM && !are_zeros(rest) && header.magic != MAGIC && !(0..=i64::from(i32::MAX)).contains(&gap)
}

/// Checks whether `range` has a sector of zeros, which is also how an unreadable one reads.
fn has_zeroed_sector(source: &mut impl SegmentSource, range: Range<u64>) -> bool {
    let mut position = range.start.next_multiple_of(SECTOR);
    while position < range.end {
        let bytes = source.read(position, SECTOR);
        if bytes.len() >= CHECKED_FROM && are_zeros(bytes) {
            return true;
        }
        position += SECTOR;
    }
    false
}
