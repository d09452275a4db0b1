//! Divides a segment into valid batches and damaged ranges, and continues after each damaged range.
//!
//! Kafka's recovery, which [`SegmentScanner`](crate::log::SegmentScanner) reproduces, checks only checksums and stops
//! at the first bad one. A [`BatchWalk`] also checks the fields that no checksum covers: base offset, length, leader
//! epoch and magic. It is the one judge of a segment's bytes for `verify`, `preflight`, `salvage` and `export`.
//!
//! Where the offsets of neighbors contradict each other, the walk finds the batch whose base offset is wrong. The
//! neighbors also reveal a wrong leader epoch, because epochs never fall within a log. `leader-epoch-checkpoint` alone
//! cannot decide: a startup that reads a wrong epoch adds it to that file and drops true ones.
//!
//! A batch is *intact* if its checksum is valid, and *raised* or *lowered* if damage has changed its base offset. An
//! intact batch is *foreign* if it is not this log's, but a record's value or a sector of another log. A *survey* of
//! the segment finds the foreign batches and excludes them. Its result is reused.
//!
//! A log is *gapless* if nothing shows that it was ever compacted. `segment.checkpoints` are its recovery point and
//! high watermark. A *placement* is the verdict of the indexes, the snapshot and the sequence numbers on a base offset:
//! `Confirmed`, `Unopposed`, proven to be another (`Moved`), or `Ambiguous`.

mod context;
mod correction;
mod origin;
mod placement;
mod range;
mod search;
mod source;

use foldhash::HashMap;

use self::context::differ_in_one_bit;
use self::origin::{SECTOR, is_spliced};
use self::placement::{BatchInContext, OffsetPlacement, sequence_shift};
use self::search::{BatchSearch, NextBatchFloor, next_legacy};
use self::source::legacy_at;
use crate::format::batch::LOG_OVERHEAD_I64;
use crate::format::record_batch::BatchHeader;
use crate::terms::{LeaderEpoch, Offset, ProducerEpoch, ProducerId};

pub(crate) use context::{SegmentContext, Witnesses};
pub(crate) use correction::{CorrectedBatch, Correction, correct, may_correct};
pub(crate) use range::{DamagedRange, Defect, RangeDoubt, SegmentPart};
pub(crate) use source::{SegmentSource, header_at, valid_header_at};

/// What is wrong with the batch at the walk's position.
#[derive(Clone, Copy)]
struct Flaw {
    defect: Defect,
    /// The position up to which the defect reaches.
    end: u64,
    /// The two readings of an intact batch, if both fit the evidence.
    doubt: Option<RangeDoubt>,
}

/// A producer after its latest batch in the segment.
#[derive(Debug, Clone, Copy, Default)]
struct WalkedProducer {
    /// Its epoch, and the *shift* of its latest data batch: the base offset minus the base sequence.
    shift: Option<(ProducerEpoch, i64)>,
    /// The offset of a record of its open transaction.
    in_transaction_at: Option<Offset>,
}

/// Walks one segment from its start. The work is linear in the length of the file.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct BatchWalk<'a> {
    segment: &'a SegmentContext,
    search: BatchSearch<'a>,
    position: u64,
    next_offset: Offset,
    last_epoch: Option<LeaderEpoch>,
    /// Whether no compaction is known from this segment on. Unlike `is_gapless`, this also holds in the part of a
    /// compacted log that this broker's cleaner has not reached.
    is_dense: bool,
    has_legacy: bool,
    /// The doubts about single batches that `--keep-ambiguous` has kept.
    kept_doubts: Vec<RangeDoubt>,
    producers: HashMap<ProducerId, WalkedProducer>,
}

impl<'a> BatchWalk<'a> {
    pub(crate) fn new(segment: &'a SegmentContext) -> Self {
        Self {
            segment,
            search: BatchSearch::new(segment),
            position: 0,
            next_offset: segment.base_offset,
            last_epoch: segment.previous_epoch,
            is_dense: segment.is_dense_at(segment.base_offset),
            has_legacy: false,
            kept_doubts: Vec::new(),
            producers: HashMap::default(),
        }
    }

    /// Skips to a batch that the index names.
    pub(crate) fn seek(&mut self, position: u64) {
        self.position = position;
    }

    /// Skips to a batch that the index names and whose base offset is trusted.
    pub(crate) fn resume(&mut self, position: u64, base_offset: Offset) {
        self.position = position;
        self.next_offset = base_offset;
    }

    /// Returns the next part; `None` at the end of the file. The parts cover the file without gaps or overlaps.
    pub(crate) fn next(&mut self, source: &mut impl SegmentSource) -> Option<SegmentPart> {
        let position = self.position;
        let len = self.segment.len;
        if position >= len {
            return None;
        }
        // Even an intact first batch can be foreign, so the start of a segment is always surveyed.
        if position == 0 && legacy_at(source, 0, len).is_none() {
            self.search.survey(source, 0, self.next_offset);
        }
        let header = valid_header_at(source, position, len);
        // A batch is *spliced* if a sector boundary in its header may join this log's base offset to another log's
        // records.
        let may_be_foreign =
            header.is_some_and(|header| is_spliced(source, self.segment, position, &header, self.next_offset));
        if may_be_foreign {
            self.search.survey(source, position, self.next_offset);
        }
        let is_excluded = (position == 0 || may_be_foreign) && self.search.is_excluded(position);
        let header = match header {
            Some(header) if !is_excluded => header,
            _ => return Some(self.legacy_or_damage(source)),
        };
        let end = position + header.size();
        if let Some(flaw) = self.find_flaw(source, &header).filter(|flaw| !self.keep_despite(flaw.doubt)) {
            self.search.survey(source, position, self.next_offset);
            let next_batch = self.search.at_boundary(source, flaw.end, self.floor());
            return Some(SegmentPart::Damaged(self.skip_damage(source, flaw, next_batch)));
        }
        self.is_dense &= !shows_compaction(&header, self.next_offset);
        self.note_producer(&header);
        self.position = end;
        self.next_offset = header.next_offset();
        self.last_epoch = Some(header.partition_leader_epoch);
        Some(SegmentPart::Batch { position, header })
    }

    /// Checks whether there is a `doubt` that `--keep-ambiguous` decides in favor of the batch, and records it if so.
    fn keep_despite(&mut self, doubt: Option<RangeDoubt>) -> bool {
        let kept = if self.segment.keeps_ambiguous { doubt } else { None };
        self.kept_doubts.extend(kept);
        kept.is_some()
    }

    /// Returns, after the last part, the doubts about the batches that `--keep-ambiguous` has kept.
    pub(crate) fn kept_doubts(&self) -> impl Iterator<Item = RangeDoubt> {
        self.search.kept_doubts().chain(self.kept_doubts.iter().copied())
    }

    /// Returns the positions in `range` at which runs of intact batches start that may be this log's.
    pub(crate) fn intact_runs(&self, range: &DamagedRange) -> Vec<u64> {
        let first = (range.defect != Defect::Invalid).then_some(range.position);
        let later = self.search.intact_starts(range.position..range.end());
        first.into_iter().chain(later).collect()
    }

    /// Checks whether nothing so far suggests that the log was ever compacted, on any broker.
    fn is_gapless(&self) -> bool {
        self.is_dense && self.segment.is_gapless
    }

    /// Checks, after the last part, whether a file proves that the offsets up to the next segment were lost and not
    /// compacted away.
    pub(crate) fn has_lost_end(&self, source: &mut impl SegmentSource) -> bool {
        let segment = self.segment;
        let end = self.next_offset;
        if segment.next_base.is_none_or(|next_base| next_base <= end) {
            return false;
        }
        // The cleaner keeps a marker as long as its transaction has records.
        let lacks_marker = segment.witnesses.producers.as_ref().is_some_and(|snapshot| {
            let is_still_open = |id: &ProducerId, record: Offset| {
                let mut entries = snapshot.iter().filter(|entry| entry.producer_id == *id);
                entries.any(|entry| entry.current_txn_first_offset.is_some_and(|first| first <= record))
            };
            let mut producers = self.producers.iter();
            producers.any(|(id, producer)| producer.in_transaction_at.is_some_and(|record| !is_still_open(id, record)))
        });
        lacks_marker || segment.proves_lost_end(source, end)
    }

    fn note_producer(&mut self, header: &BatchHeader) {
        if !header.producer_id.is_some() {
            return;
        }
        let producer = self.producers.entry(header.producer_id).or_default();
        if header.attributes.is_control() {
            producer.in_transaction_at = None;
        } else if header.attributes.is_transactional() && header.records_count > 0 {
            producer.in_transaction_at = Some(header.base_offset);
        }
        if let Some(shift) = sequence_shift(header) {
            producer.shift = Some((header.producer_epoch, shift));
        }
    }

    /// Bundles a batch with what came before it, so that `judge` can return its placement.
    fn placed<'h>(&'h self, position: u64, header: &'h BatchHeader) -> BatchInContext<'h> {
        let last_shift = self.producers.get(&header.producer_id).and_then(|producer| producer.shift);
        BatchInContext {
            segment: self.segment,
            position,
            header,
            min_base: self.next_offset,
            shift_before: last_shift.and_then(|(epoch, shift)| (epoch == header.producer_epoch).then_some(shift)),
        }
    }

    /// Returns the lowest offset and leader epoch that the next batch may have.
    fn floor(&self) -> NextBatchFloor {
        NextBatchFloor { offset: self.next_offset, epoch: self.last_epoch }
    }

    /// Returns the part at a position without a usable batch: a message of magic 0 or 1, or else a damaged range.
    fn legacy_or_damage(&mut self, source: &mut impl SegmentSource) -> SegmentPart {
        let position = self.position;
        let floor = self.floor();
        if let Some((size, last_offset)) = legacy_at(source, position, self.segment.len) {
            self.has_legacy = true;
            self.position += size;
            self.next_offset = self.next_offset.max(last_offset.plus(1));
            return SegmentPart::Legacy { position, size };
        }
        self.search.survey(source, position, floor.offset);
        let next_batch = self.search.after_invalid(source, position, floor);
        let flaw = Flaw { defect: Defect::Invalid, end: position, doubt: None };
        let mut range = self.skip_damage(source, flaw, next_batch);
        if (self.has_legacy || position == 0)
            && let Some((found, offset)) = next_legacy(source, self.segment, &range)
        {
            // The range ends earlier, at a message of magic 0 or 1.
            range.len = found - position;
            range.resume_offset = Some(offset);
            range = DamagedRange { next_batch: None, doubt: None, last_intact: None, ..range };
            self.resume(found, floor.offset);
        }
        SegmentPart::Damaged(range)
    }

    /// Returns the damaged range up to `next_batch`, and moves the walk there. If that batch has a wrong or doubtful
    /// base offset, the range includes it.
    fn skip_damage(
        &mut self,
        source: &mut impl SegmentSource,
        Flaw { defect, mut doubt, .. }: Flaw,
        mut next_batch: Option<(u64, BatchHeader)>,
    ) -> DamagedRange {
        if let Some((position, header)) = next_batch {
            let placement = self.judge_resumed(source, position, &header);
            let next_doubt = placement.doubt(header.base_offset);
            let is_wrong = matches!(placement, OffsetPlacement::Moved(_));
            if is_wrong || next_doubt.is_some() && !self.segment.keeps_ambiguous {
                doubt = doubt.or(next_doubt);
                next_batch = self.search.at_boundary(source, position + header.size(), self.floor());
            } else {
                self.kept_doubts.extend(next_doubt);
            }
        }
        let end = next_batch.map_or(self.segment.len, |(position, _)| position);
        let after = next_batch.map(|(_, header)| header);
        let first = header_at(source, self.position);
        let (foreign_from, ambiguous) = self.search.excluded_in(self.position..end);
        let range = DamagedRange {
            position: self.position,
            len: end - self.position,
            first_offset: self.next_offset,
            resume_offset: after.map(|header| header.base_offset).or(self.segment.next_base),
            epoch_before: self.last_epoch,
            next_batch: after,
            defect,
            gave_up: self.search.gave_up(),
            is_unreadable: !source.is_readable(self.position..end),
            foreign_from,
            last_intact: self.search.intact_starts(self.position..end).last(),
            doubt: doubt.or(ambiguous.map(RangeDoubt::Origin)),
            is_dense: self.is_dense,
            shift_before: first.and_then(|header| self.placed(self.position, &header).shift_before),
        };
        self.position = end;
        self.next_offset = range.resume_offset.unwrap_or(self.next_offset);
        // The range can hold the marker of any open transaction.
        self.producers.values_mut().for_each(|producer| producer.in_transaction_at = None);
        range
    }

    /// Checks the base offset of the first batch after damage, which no batch before it can contradict. Without
    /// compaction it ends where the next batch begins. A difference counts if a flipped bit or lost sector explains it.
    fn judge_resumed(&self, source: &mut impl SegmentSource, position: u64, header: &BatchHeader) -> OffsetPlacement {
        let segment = self.segment;
        let placed = self.placed(position, header);
        let end = position + header.size();
        if !self.is_dense {
            return match (placed.judge(source), self.offset_before_zeroing(source, position, header)) {
                // The damaged bytes had at least one offset.
                (OffsetPlacement::Unopposed, Some(other)) if header.base_offset == self.next_offset => {
                    OffsetPlacement::Moved(other)
                }
                (OffsetPlacement::Unopposed, Some(other)) => OffsetPlacement::Ambiguous { other, until: end },
                (placement, _) => placement,
            };
        }
        let log_end = segment.checkpoints.into_iter().flatten().max();
        let segment_end = segment.next_base.or(log_end);
        let next_base = if end == segment.len {
            segment_end
        } else {
            // The next batch counts only if its own successor confirms it.
            valid_header_at(source, end, segment.len).and_then(|next| {
                let third = header_at(source, end + next.size()).map(|header| header.base_offset);
                let is_confirmed = third.or(segment_end) == Some(next.next_offset());
                (is_confirmed && next.records_count > 0).then_some(next.base_offset)
            })
        };
        let fitting_base = next_base.map(|offset| offset.plus(-span(header)));
        // A lost sector can end inside the base offset.
        let crosses_sector = position % SECTOR + LOG_OVERHEAD_I64.unsigned_abs() > SECTOR;
        let stored = header.base_offset;
        let is_explained = |base: Offset| differ_in_one_bit(stored.0, base.0) || crosses_sector && base != stored;
        let Some(other) = fitting_base.filter(|base| *base >= self.next_offset && is_explained(*base)) else {
            return OffsetPlacement::Unopposed;
        };
        // A lower `other` is proof, because the batch then overlaps its successor. A higher one means only a gap, which
        // the cleaner may have left. At the end of the log, the checkpoint can be older than the last batch.
        let ends_log = end == segment.len && segment.next_base.is_none();
        if !ends_log && other < stored {
            return OffsetPlacement::Moved(other);
        }
        // The damaged batch's header speaks for `stored` if both its length and its offsets lead exactly here.
        let follows_damaged_header = header_at(source, self.position)
            .is_some_and(|previous| self.position + previous.size() == position && previous.next_offset() == stored);
        match placed.judge(source) {
            OffsetPlacement::Unopposed if !follows_damaged_header => OffsetPlacement::Ambiguous { other, until: end },
            placement => placement,
        }
    }

    /// Returns a higher base offset that fits too, if a zeroed sector reaches into that field.
    fn offset_before_zeroing(
        &self,
        source: &mut impl SegmentSource,
        position: u64,
        header: &BatchHeader,
    ) -> Option<Offset> {
        let zeroed_bytes = (SECTOR - position % SECTOR).min(8);
        if source.read(position - position % SECTOR, SECTOR).iter().any(|byte| *byte != 0) {
            return None;
        }
        // The field has 8 bytes and is big-endian. This adds the lowest of its zeroed bits.
        let other = header.base_offset.plus(1 << (8 * (8 - zeroed_bytes)));
        let next = valid_header_at(source, position + header.size(), self.segment.len);
        let limit = next.map(|next| next.base_offset).or(self.segment.next_base)?;
        (other.plus(span(header)) <= limit).then_some(other)
    }

    /// Returns what is wrong with the base offset or else the leader epoch of the intact batch at the walk's position.
    fn find_flaw(&mut self, source: &mut impl SegmentSource, header: &BatchHeader) -> Option<Flaw> {
        let stored = header.base_offset;
        let end = self.position + header.size();
        let is_in_sequence = stored == self.next_offset;
        let mut placement =
            if self.is_dense { OffsetPlacement::Unopposed } else { self.placed(self.position, header).judge(source) };
        let needs_neighbors = match placement {
            OffsetPlacement::Moved(_) => false,
            OffsetPlacement::Confirmed => stored < self.next_offset,
            OffsetPlacement::Unopposed | OffsetPlacement::Ambiguous { .. } => !is_in_sequence,
        };
        if needs_neighbors {
            if let Some(flaw) = self.offset_flaw(source, header, end) {
                return Some(flaw);
            }
            if self.is_dense && stored > self.next_offset {
                placement = self.judge_first_gap(source, header, end);
            }
        }
        match placement {
            OffsetPlacement::Moved(right) => return Some(Flaw { defect: Defect::Moved(right), end, doubt: None }),
            OffsetPlacement::Ambiguous { until, .. } => {
                return Some(Flaw { defect: Defect::Ambiguous, end: until, doubt: placement.doubt(stored) });
            }
            OffsetPlacement::Confirmed | OffsetPlacement::Unopposed => {}
        }
        let flaw = self.epoch_flaw(source, header, end)?;
        let Defect::Epoch(epoch) = flaw.defect else { return Some(flaw) };
        // The epoch looks wrong. But within a gap, a flipped base offset may have moved the batch into another epoch.
        let has_its_epoch = |offset: &Offset| self.segment.listed_epoch(*offset) == Some(header.partition_leader_epoch);
        let mut others = self.placed(self.position, header).alternative_bases(source).into_iter();
        let may_have_moved = !(self.is_gapless() && is_in_sequence) && placement != OffsetPlacement::Confirmed;
        let Some(other) = others.find(has_its_epoch).filter(|_| may_have_moved) else { return Some(flaw) };
        Some(Flaw { defect: Defect::Ambiguous, end, doubt: Some(RangeDoubt::OffsetOrEpoch { stored, other, epoch }) })
    }

    /// Judges the leader epoch of the batch that ends at `end`; `None` if nothing contradicts it. The checkpoint's
    /// epoch wins if it fits the neighbors and is confirmed. Otherwise only a dip or a spike, such as 5, 1, 5 or
    /// 5, 9, 5, is wrong, and the right epoch is that of a neighbor.
    fn epoch_flaw(&self, source: &mut impl SegmentSource, header: &BatchHeader, end: u64) -> Option<Flaw> {
        let segment = self.segment;
        let stored = header.partition_leader_epoch;
        let previous = self.last_epoch;
        let entry = segment.epoch_at(header.base_offset);
        let starts_here = entry.is_some_and(|entry| entry.start_offset >= self.next_offset);
        let listed = entry.map(|entry| entry.epoch);
        if previous == Some(stored) && (!starts_here || listed == previous) {
            return None;
        }
        let [next, third] = self.next_two_epochs(source, end);
        let fits = |epoch: LeaderEpoch| previous <= Some(epoch) && next.is_none_or(|next| epoch <= next);
        let is_one_bit = |epoch: &LeaderEpoch| (epoch.0 ^ stored.0).count_ones() == 1;
        if let Some(listed) = listed.filter(|epoch| *epoch != stored && fits(*epoch)) {
            let is_confirmed = starts_here || previous == Some(listed) || next == Some(listed);
            let is_next_epoch = i64::from(stored.0) == i64::from(listed.0) + 1;
            // The checkpoint may lack a true epoch, and lists none for upgraded batches. So an unlisted epoch stands if
            // the next batch has it too. Without a next batch, it stands if it fits, and either follows the listed
            // epoch or differs from it in more than one bit.
            let is_true_but_unlisted = !segment.lists_epoch(stored)
                && next.map_or(fits(stored) && (is_next_epoch || !is_one_bit(&listed)), |next| next == stored);
            if is_confirmed && !is_true_but_unlisted {
                return Some(Flaw { defect: Defect::Epoch(listed), end, doubt: None });
            }
        }
        let is_doubted = listed != Some(stored);
        let is_dip = previous.is_some_and(|low| stored < low && next.map_or(is_doubted, |next| next >= low));
        let is_spike =
            next.is_some_and(|next| next < stored && fits(next)) && third.map_or(is_doubted, |third| third < stored);
        if !is_dip && !is_spike {
            return None;
        }
        // The right epoch is the neighbor's that is one flipped bit away. If both or neither are, it is ambiguous.
        match (previous, next) {
            (Some(previous), Some(next)) if previous != next && is_one_bit(&previous) == is_one_bit(&next) => {
                Some(Flaw { defect: Defect::Ambiguous, end, doubt: Some(RangeDoubt::Epoch([previous, next])) })
            }
            _ => Some(Flaw { defect: Defect::Epoch(next.filter(is_one_bit).or(previous).or(next)?), end, doubt: None }),
        }
    }

    fn next_two_epochs(&self, source: &mut impl SegmentSource, mut position: u64) -> [Option<LeaderEpoch>; 2] {
        let mut epochs = [None; 2];
        for epoch in &mut epochs {
            if position == self.segment.len {
                *epoch = self.segment.next_epoch;
            }
            let Some(header) = valid_header_at(source, position, self.segment.len) else {
                break;
            };
            *epoch = Some(header.partition_leader_epoch);
            position += header.size();
        }
        epochs
    }

    /// Judges a batch that ends at `end` and does not start where the previous one ended. Returns `None` if it may be
    /// right. A gap alone proves nothing, because compaction leaves gaps.
    fn offset_flaw(&mut self, source: &mut impl SegmentSource, header: &BatchHeader, end: u64) -> Option<Flaw> {
        let len = self.segment.len;
        let wrong_if = |is_wrong: bool| is_wrong.then_some(Flaw { defect: Defect::BaseOffset, end, doubt: None });
        let adjacent = valid_header_at(source, end, len).filter(|next| self.segment.can_hold(next));
        let is_continued = adjacent.is_some_and(|next| next.base_offset == header.next_offset());
        if header.base_offset < self.next_offset {
            // The first batch of a follower's log can start below the segment's base offset.
            let is_first = self.position == 0 && self.segment.previous_epoch.is_none();
            return wrong_if(!(is_first && self.segment.can_hold(header) && is_continued));
        }
        if is_continued || !self.segment.can_hold(header) {
            return wrong_if(!is_continued);
        }
        // The header of a damaged successor can still show where this batch ended.
        let following = header_at(source, end).map(|next| next.base_offset);
        if adjacent.is_none() && following == Some(self.next_offset.plus(span(header))) {
            return wrong_if(true);
        }
        let successor = adjacent.map(|next| (end, next)).or_else(|| {
            self.search.survey(source, self.position, self.next_offset);
            self.search.at_boundary(source, end, self.floor())
        });
        match successor {
            Some((_, next)) if next.base_offset >= header.next_offset() => None,
            Some((position, next)) => self.overlap_flaw(source, header, &next, position + next.size()),
            None => wrong_if(self.segment.next_base.is_none() && self.is_last_batch_raised(header)),
        }
    }

    /// Judges the first gap of a log, before a batch that overlaps no other.
    ///
    /// One flipped bit explains it as well as compaction does if the successor that would tell them apart is damaged,
    /// or was never written.
    fn judge_first_gap(&self, source: &mut impl SegmentSource, header: &BatchHeader, end: u64) -> OffsetPlacement {
        let segment = self.segment;
        let other = self.next_offset;
        let placed = self.placed(self.position, header);
        let lacks_successor = if end < segment.len {
            let following = header_at(source, end).map(|next| next.base_offset);
            following != Some(header.next_offset())
                && valid_header_at(source, end, segment.len).is_none_or(|next| !segment.can_hold(&next))
        } else {
            segment.is_gapless && segment.next_base.is_none() && !header.attributes.is_control()
        };
        let may_be_raised = lacks_successor
            && header.records_count > 0
            && differ_in_one_bit(header.base_offset.0, other.0)
            && !segment.checkpoints.contains(&Some(header.next_offset()))
            && !placed.has_lowest_base();
        match placed.judge(source) {
            OffsetPlacement::Unopposed if may_be_raised => OffsetPlacement::Ambiguous { other, until: end },
            placement => placement,
        }
    }

    /// Judges a batch that overlaps `next`, which ends at `next_end`. Returns `None` if only `next` is wrong. If either
    /// can be wrong, the flaw covers both.
    fn overlap_flaw(
        &self,
        source: &mut impl SegmentSource,
        header: &BatchHeader,
        next: &BatchHeader,
        next_end: u64,
    ) -> Option<Flaw> {
        let this_was_raised = Flaw { defect: Defect::BaseOffset, end: self.position + header.size(), doubt: None };
        let third = valid_header_at(source, next_end, self.segment.len);
        let offset_after_both = third.map(|third| third.base_offset).or(self.segment.next_base);
        // `max_own_base` and `max_next_base` are the highest base offsets at which each batch fits before its
        // successor. If one batch has no room between its neighbors, then moving it explains nothing, and the other one
        // is wrong.
        let max_own_base = next.base_offset.0.saturating_sub(span(header));
        if max_own_base < self.next_offset.0 {
            return None;
        }
        let max_next_base = offset_after_both.map_or(i64::MAX, |limit| limit.0.saturating_sub(span(next)));
        let next_ends_log = offset_after_both.is_none() && self.segment.checkpoints.contains(&Some(next.next_offset()));
        if next_ends_log || max_next_base < header.next_offset().0 {
            return Some(this_was_raised);
        }
        let placed = self.placed(self.position, header);
        let placement = placed.judge(source);
        if placed.has_lowest_base() || placement == OffsetPlacement::Confirmed && offset_after_both.is_some() {
            return None;
        }
        if matches!(placement, OffsetPlacement::Moved(_)) {
            return Some(this_was_raised);
        }
        // If only one of the two is explained by a flipped bit or an exact fit, that one is wrong.
        let may_be_raised =
            max_own_base == self.next_offset.0 || is_one_bit_from(header.base_offset, self.next_offset.0, max_own_base);
        let next_may_be_lowered = is_one_bit_from(next.base_offset, header.next_offset().0, max_next_base);
        if may_be_raised != next_may_be_lowered {
            return may_be_raised.then_some(this_was_raised);
        }
        // Without compaction, the gap before this batch speaks against it.
        let either_is_wrong = Flaw { defect: Defect::Overlap, end: next_end, doubt: None };
        Some(if self.is_gapless() { this_was_raised } else { either_is_wrong })
    }

    /// Checks whether the log's last batch was raised: a checkpoint is where it would end without the gap before it.
    fn is_last_batch_raised(&self, header: &BatchHeader) -> bool {
        let checkpoints = || self.segment.checkpoints.into_iter().flatten();
        let is_one_bit = differ_in_one_bit(header.base_offset.0, self.next_offset.0);
        let is_confirmed = checkpoints().any(|offset| offset == self.next_offset.plus(span(header)));
        let is_real_gap = checkpoints().any(|offset| offset == header.next_offset());
        // Salvage itself leaves a gap before an empty batch or a restored marker.
        let is_data = header.records_count > 0 && !header.attributes.is_control();
        !is_real_gap && is_confirmed && (is_one_bit || self.is_gapless() && is_data)
    }
}

/// Checks whether a batch that follows the offset `expected` shows that the log was compacted.
///
/// A gap before an empty batch or a marker does not, because salvage leaves such gaps.
pub(crate) fn shows_compaction(header: &BatchHeader, expected: Offset) -> bool {
    let is_filler = header.attributes.is_control() || header.records_count == 0 && span(header) == 1;
    !is_filler && (header.base_offset > expected || i64::from(header.records_count) < span(header))
}

/// Returns how many offsets a batch covers.
fn span(header: &BatchHeader) -> i64 {
    i64::from(header.last_offset_delta) + 1
}

fn is_one_bit_from(stored: Offset, lowest: i64, highest: i64) -> bool {
    (0..64).any(|bit| (lowest..=highest).contains(&(stored.0 ^ (1 << bit))))
}

/// Returns the byte ranges of the valid batches in an active segment, including those after damage.
///
/// A batch that is only the value of a record is not among them.
#[cfg(feature = "testing")]
pub fn valid_batches(mut segment: &[u8], base_offset: Offset) -> Vec<std::ops::Range<u64>> {
    let context = SegmentContext { base_offset, len: segment.len() as u64, ..SegmentContext::default() };
    let mut walk = BatchWalk::new(&context);
    let parts = std::iter::from_fn(|| walk.next(&mut segment));
    let batches = parts.filter_map(|found| match found {
        SegmentPart::Batch { position, header } => Some(position..position + header.size()),
        SegmentPart::Legacy { .. } | SegmentPart::Damaged(_) => None,
    });
    batches.collect()
}

#[cfg(test)]
mod tests;
