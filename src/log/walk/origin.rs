//! Finds batches with a valid checksum that are not part of the log.
//!
//! Such *foreign* batches are the value of a damaged record, or come from a sector or a whole file of another
//! partition. Foreign bytes start and end in the middle of a batch, so a *run* of consecutive valid batches is either
//! all this log's or all foreign. The *edges* of a run are the invalid bytes on either side of it. The offset index,
//! the time index and the producer snapshot each *vote* for a run if most of their entries about it match its batches,
//! and against it if most do not. The votes and the edges decide:
//!
//! | Those files | Ordinary damage does not explain an edge | It explains both |
//! |---|---|---|
//! | Vote for the run | Kept. Between such an edge and more damage, the offset index must vote for it | Kept |
//! | Do not vote | Ambiguous, unless the run is long, or starts or ends exactly as the segment does | Kept |
//! | Vote against it | Foreign | Ambiguous |
//!
//! A run that starts the segment at its base offset is foreign only if two files vote against it.
//!
//! An *ambiguous* run may be this log's or foreign. It is excluded unless the operator chooses to keep it.
//!
//! `segment.is_gapless` means that nothing suggests that the log was ever compacted, and `is_dense_at` the same from
//! one offset on. `previous_epoch` is `None` in a log's first segment, which may start at another offset than its name.

use std::ops::Range;

use super::context::{Votes, differ_in_one_bit};
use super::correction::{flipped_bit, size_matching_crc};
use super::search::{lengths_before, next_header};
use super::source::{SegmentSource, batch_fits, crc_of, header_at, records_end, valid_header_at};
use super::{SegmentContext, shows_compaction, span};
use crate::format::record_batch::{BatchHeader, CHECKED_FROM, CRC_OFFSET, HEADER_LEN, MAGIC};
use crate::format::zeros::are_zeros;
use crate::terms::{Offset, Order, limits};

/// A run of more bytes is not taken for a misdirected write unless a file votes against it.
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

#[derive(Debug, Default)]
pub(super) struct SurveyResult {
    /// The byte ranges whose batches are not this log's, or may not be, in ascending order.
    pub(super) excluded: Vec<ExcludedBytes>,
    /// The first and the last offset of each ambiguous run that the operator has chosen to keep.
    pub(super) kept_runs: Vec<[Offset; 2]>,
    /// The positions at which valid batches resume that are not foreign, in ascending order.
    pub(super) run_starts: Vec<u64>,
}

/// Whose batches a run has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum RunOrigin {
    Own,
    /// It starts at the file name's offset, and no file votes. It is the log's own unless it overlaps later batches.
    OwnByFileName,
    Ambiguous,
    Foreign,
}

/// The invalid bytes from the end of a run to the next one, or to the end of the file.
#[derive(Debug, Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
struct RunEdge {
    end: u64,
    next: Option<BatchHeader>,
    /// Whether the run continues after these bytes, because they are at most one damaged batch.
    continues_run: bool,
    /// Whether the damage needs no foreign bytes as its cause: it is one batch, a zeroed sector or a torn end.
    is_explained: bool,
    /// Whether it starts with neither a header nor padding. A foreign sector would go on with one of them.
    is_garbled: bool,
}

impl RunEdge {
    /// Returns an edge without bytes, before a batch that does not continue the run.
    fn abrupt(end: u64, next: BatchHeader) -> Self {
        Self { end, next: Some(next), continues_run: false, is_explained: false, is_garbled: false }
    }
}

struct SurveyedRun {
    range: Range<u64>,
    /// The positions of its first valid batch, and of the one after each damaged batch inside it.
    starts: Vec<u64>,
    first: BatchHeader,
    next_offset: Offset,
    votes: Votes,
}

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
    pub(super) fn run(
        mut self,
        source: &mut impl SegmentSource,
        position: u64,
        expected: Offset,
    ) -> Option<SurveyResult> {
        let mut leading = self.edge_at(source, position, expected);
        if leading.end == position
            && let Some(next) = leading.next
            && is_spliced(source, self.segment, position, &next, expected)
        {
            leading = RunEdge::abrupt(position, next);
        }
        let mut first_run_is_own = position > 0 && leading.continues_run;
        let mut unjudged = Vec::new();
        while let Some(first) = leading.next {
            let mut run = SurveyedRun {
                range: leading.end..leading.end,
                starts: vec![leading.end],
                first,
                next_offset: first.base_offset,
                votes: Votes::default(),
            };
            let trailing = self.extend_run(source, &mut run)?;
            unjudged.push((leading, run, trailing));
            leading = trailing;
        }
        let stale = self.stale_indexes(&unjudged);
        let mut runs = Vec::new();
        for (leading, mut run, trailing) in unjudged {
            run.votes.ignore_indexes(stale);
            let origin = if std::mem::take(&mut first_run_is_own) {
                RunOrigin::Own
            } else {
                self.judge(source, &run, &leading, &trailing)
            };
            // A damaged first batch has the origin of the run that it leads to.
            if leading.continues_run {
                run.range.start = position;
            }
            runs.push((run, origin));
        }
        if position == 0 && self.is_foreign_file(&runs) {
            for (_, origin) in runs.iter_mut().filter(|(_, origin)| *origin != RunOrigin::Foreign) {
                *origin = RunOrigin::Ambiguous;
            }
        }
        Some(self.collect_origins(&runs, expected))
    }

    /// Returns whether the offset index and the time index are stale, as in a copy made before a cleaning or a
    /// truncation. An index is stale, and loses its vote, if it contradicts runs that otherwise look right: damage
    /// explains their edges, the other files agree, and they start and end where the segment should.
    fn stale_indexes(&self, runs: &[(RunEdge, SurveyedRun, RunEdge)]) -> [bool; 2] {
        let segment = self.segment;
        let (Some((_, first, _)), Some((_, last, _))) = (runs.first(), runs.last()) else {
            return [false; 2];
        };
        let are_plausible = runs.iter().all(|(leading, run, trailing)| {
            leading.is_explained && trailing.is_explained && run.votes.fits_other_files()
        });
        let may_be_cleaned = !segment.is_gapless && segment.next_base.is_some();
        let starts_right = first.range.start > 0
            || segment.starts_with(&first.first)
            || !segment.is_gapless && first.first.base_offset >= segment.base_offset;
        let ends_right = match segment.next_base {
            Some(next) => next == last.next_offset,
            None => !segment.continued_after(last.next_offset),
        };
        // The cleaner may have removed the segment's last records. The time index must then fit the remaining ones.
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

    /// Checks whether no file votes for any run, and the segment ends exactly with batches that a file contradicts.
    ///
    /// A foreign sector would end inside a batch, so the whole file may be another partition's.
    fn is_foreign_file(&self, runs: &[(SurveyedRun, RunOrigin)]) -> bool {
        runs.iter().all(|(run, _)| run.votes.files_for() == 0)
            && runs.last().is_some_and(|(last, _)| {
                last.range.end == self.segment.len
                    && last.range.end > last.range.start + last.first.size()
                    && last.votes.files_against() > 0
                    && self.segment.next_base.is_some_and(|next_base| next_base != last.next_offset)
            })
    }

    /// Builds the result from the judged runs. An `Own` run always stays. One that is `OwnByFileName` or that the
    /// operator keeps stays only if its offsets fit between `floor` and the next `Own` run. All others are excluded.
    fn collect_origins(mut self, runs: &[(SurveyedRun, RunOrigin)], mut floor: Offset) -> SurveyResult {
        let mut kept_runs = Vec::new();
        let mut own_runs = runs.iter().filter(|(_, origin)| *origin == RunOrigin::Own).map(|(run, _)| run).peekable();
        for (run, origin) in runs {
            own_runs.next_if(|own| own.range == run.range);
            // The next run sets no limit if damage has put its base offset, which has no checksum, out of range.
            let next = own_runs.peek().filter(|next| self.segment.can_hold(&next.first));
            let limit = next.map(|next| next.first.base_offset);
            let fits = floor <= run.first.base_offset
                && (limit.or(self.segment.next_base)).is_none_or(|limit| run.next_offset <= limit);
            let offsets = [run.first.base_offset, run.next_offset.plus(-1)];
            match origin {
                RunOrigin::Own => {}
                RunOrigin::OwnByFileName if fits => {}
                RunOrigin::Ambiguous if fits && self.segment.keeps_ambiguous => kept_runs.push(offsets),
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
        // An excluded run absorbs the damaged batches inside it.
        excluded.dedup_by(|inner, outer| inner.range.start < outer.range.end);
        let maybe_own = runs.iter().filter(|(_, origin)| *origin != RunOrigin::Foreign);
        let run_starts = maybe_own.flat_map(|(run, _)| &run.starts).copied().collect();
        SurveyResult { excluded, kept_runs, run_starts }
    }

    /// Extends a run across single damaged batches, and returns the edge after it. `None` ends the pass early.
    fn extend_run(&mut self, source: &mut impl SegmentSource, run: &mut SurveyedRun) -> Option<RunEdge> {
        let mut is_unbroken = run.range.start == 0;
        loop {
            // Where the last batch ends if a flipped bit has raised its base offset.
            let mut moved_end = None;
            while let Some(header) = valid_header_at(source, run.range.end, self.segment.len) {
                if !run.range.is_empty() && is_spliced(source, self.segment, run.range.end, &header, run.next_offset) {
                    return Some(RunEdge::abrupt(run.range.end, header));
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
                // An unbroken run is proven by a lead of two votes, or by a tie if it is long.
                let needed_lead = if run.range.end > LONG_RUN { 0 } else { 2 };
                if is_unbroken && run.votes.files_for() >= run.votes.files_against() + needed_lead {
                    return None;
                }
            }
            is_unbroken = false;
            let edge = match self.overlapping_edge(source, run.range.end) {
                Some(edge) => edge,
                None => self.edge_at(source, run.range.end, run.next_offset),
            };
            run.range.end = run.range.end.min(edge.end);
            if edge.continues_run && run.range.end < edge.end {
                run.range.end = edge.end;
                run.starts.extend(edge.next.map(|_| edge.end));
                run.votes.skip_damaged();
            }
            if !edge.continues_run || edge.next.is_none() {
                run.next_offset = moved_end.unwrap_or(run.next_offset);
                run.votes.end_run(self.segment, run.range.end);
                return Some(edge);
            }
        }
    }

    /// Finds a batch that starts just before `end`. Zeros can both end a foreign batch and start a base offset.
    fn overlapping_edge(&mut self, source: &mut impl SegmentSource, end: u64) -> Option<RunEdge> {
        (end.saturating_sub(size_of::<i64>() as u64)..end).find_map(|at| {
            header_at(source, at).filter(|header| header.magic == MAGIC && self.segment.can_hold(header))?;
            Some(RunEdge::abrupt(at, self.valid_within_budget(source, at)?))
        })
    }

    /// Decides whether a run is this log's, by the table in the module comment.
    fn judge(
        &self,
        source: &mut impl SegmentSource,
        run: &SurveyedRun,
        leading: &RunEdge,
        trailing: &RunEdge,
    ) -> RunOrigin {
        let segment = self.segment;
        let Range { start, end } = run.range.clone();
        // Garbled bytes also follow a record's value, so they count as damage only if the run continues the log.
        let is_explained =
            leading.is_explained && (trailing.is_explained || trailing.is_garbled && leading.continues_run);
        let is_suspect = (!is_explained || self.is_wrong_at_both_ends(run, trailing)) && end - start <= LONG_RUN;
        // Only the offset index knows positions. The other files can also match a partition with the same producer.
        let needs_index = is_suspect && !leading.is_explained && end < segment.len;
        let ends_exactly = end == segment.len
            && (!segment.is_dense_at(segment.base_offset)
                || segment.next_base.is_none_or(|next_base| next_base == run.next_offset));
        let is_truncated_file = start == 0 && trailing.next.is_none() && segment.next_base.is_some();
        let starts_exactly = start == 0 && segment.starts_with(&run.first);
        let files_for = run.votes.files_for();
        let files_against = run.votes.files_against();
        let wins_vote = files_for > files_against && (!needs_index || run.votes.is_indexed());
        // A tied vote does not keep a run that ends the file at the wrong offset, because the file may be foreign.
        let may_be_foreign_file = files_for > 0 && (end >= segment.len || is_truncated_file) && !ends_exactly;
        if wins_vote || files_for == files_against && !is_suspect && !may_be_foreign_file {
            return RunOrigin::Own;
        }
        match (files_for, files_against) {
            // The length field before the run makes it a record's value.
            (0, 0) if lengths_before(source, start).contains(&(end - start)) => RunOrigin::Foreign,
            (0, 0) if ends_exactly => RunOrigin::Own,
            (0, 0) if starts_exactly => RunOrigin::OwnByFileName,
            (0, _) if is_suspect && files_against > usize::from(starts_exactly) => RunOrigin::Foreign,
            _ => RunOrigin::Ambiguous,
        }
    }

    /// Checks whether a run starts the segment at another offset and ends in damage. Foreign bytes would explain both.
    fn is_wrong_at_both_ends(&self, run: &SurveyedRun, trailing: &RunEdge) -> bool {
        let segment = self.segment;
        let first = &run.first;
        // A follower can copy a gap into an empty segment, and crash.
        let may_be_torn =
            trailing.next.is_none() && segment.next_base.is_none() && !segment.continued_after(run.next_offset);
        let is_late = first.base_offset > segment.base_offset
            && shows_compaction(first, segment.base_offset)
            && segment.is_dense_at(segment.base_offset)
            && (segment.is_gapless || !may_be_torn);
        run.range.start == 0
            && run.range.end < segment.len
            && segment.previous_epoch.is_some()
            && (first.base_offset < segment.base_offset || is_late)
    }

    /// Classifies the invalid bytes from `start` on, if any. `expected` is the offset after the batch before them.
    fn edge_at(&mut self, source: &mut impl SegmentSource, start: u64, expected: Offset) -> RunEdge {
        let len = self.segment.len;
        let continuing = |end, next| RunEdge { end, next, continues_run: true, is_explained: true, is_garbled: false };
        let valid = valid_header_at(source, start, len);
        if valid.is_some() || start >= len {
            return continuing(start, valid);
        }
        let header = header_at(source, start);
        if let Some(header) = header.filter(|header| batch_fits(header, start, len)) {
            let end = start + header.size();
            let next = self.valid_within_budget(source, end);
            let following = next.map(|next| next.base_offset).or(self.segment.next_base);
            let possible_ends = [header.next_offset(), expected.plus(span(&header))];
            if (next.is_some() || end == len)
                && following.is_none_or(|offset| possible_ends.contains(&offset))
                // A flipped bit in the length can make a batch reach exactly to a later one.
                && size_matching_crc(source, &header, start..end).is_none_or(|size| size == header.size())
            {
                // This is one damaged batch, so anything inside it that looks like a batch is a record's value.
                self.exclude(start + 1..end);
                return continuing(end, next);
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
        RunEdge {
            end,
            next,
            continues_run: is_one_batch,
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
            batch_fits(header, at, len) && (0..=span(header)).contains(&i64::from(header.records_count))
        };
        while self.budget > 0
            && let Some((found, _)) = next_header(source, position, len, is_plausible)
        {
            position = found + 1;
            let Some(first) = self.valid_within_budget(source, found) else {
                continue;
            };
            let mut end = found + first.size();
            let mut belongs_to_log = self.segment.has_index_entry(found, &first);
            while end <= records_end
                && let Some(header) = valid_header_at(source, end, len)
            {
                belongs_to_log |= self.segment.has_index_entry(end, &header);
                end += header.size();
                belongs_to_log |= end == len && self.segment.next_base == Some(header.next_offset());
            }
            if end > records_end || belongs_to_log {
                return (found, Some(first));
            }
            self.exclude(found..end);
            position = end;
        }
        (len, None)
    }

    /// Returns the valid batch at `position`, and charges an invalid one to the budget.
    fn valid_within_budget(&mut self, source: &mut impl SegmentSource, position: u64) -> Option<BatchHeader> {
        let len = self.segment.len;
        let header = header_at(source, position).filter(|header| batch_fits(header, position, len))?;
        if self.budget == 0 {
            return None;
        }
        let valid = valid_header_at(source, position, len);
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

/// Checks whether the sector at `start` continues with neither zeros nor the header of a batch from `expected`.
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
