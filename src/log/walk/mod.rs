//! Divides a segment into valid batches and damaged ranges, and continues after each damaged range.
//!
//! Kafka's recovery, which [`SegmentScanner`](crate::log::SegmentScanner) reproduces, checks only checksums and stops
//! at the first bad one. A [`BatchWalk`] also checks the fields that no checksum covers: base offset, length, leader
//! epoch and magic. It is the one judge of a segment's bytes for `verify`, `preflight`, `salvage` and `export`.
//!
//! Where the offsets of neighbors contradict each other, the walk finds the batch whose base offset is wrong. A wrong
//! leader epoch also takes the neighbors, because epochs never fall within a log. `leader-epoch-checkpoint` alone
//! cannot decide: a startup that reads a wrong epoch adds it to that file and drops true ones.
//!
//! A log is *dense* up to a batch if nothing before it shows compaction, and *gapless* if the other files show none
//! either. A batch is *intact* if its checksum is valid, and *raised* or *lowered* if damage has changed its base
//! offset. A *doubt* means that two readings of an intact batch fit, and `--keep-ambiguous` is the *decision* to keep
//! it. The *survey* is a pass that finds intact batches which are *foreign*: a record's value, or another log's sector.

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
use self::placement::{OffsetPlacement, Placed, shift};
use self::search::{BatchSearch, Floor, next_legacy};
use self::source::legacy_at;
use crate::format::batch::LOG_OVERHEAD_I64;
use crate::format::record_batch::BatchHeader;
use crate::terms::{LeaderEpoch, Offset, ProducerEpoch, ProducerId};

pub(crate) use context::{SegmentContext, Witnesses};
pub(crate) use correction::{Corrected, Correction, correct, may_correct};
pub(crate) use range::{DamagedRange, Defect, RangeDoubt, SegmentPart};
pub(crate) use source::{SegmentSource, header_at, valid_at};

/// A batch's defect, the position up to which it reaches, and what is unsure about it.
type Flaw = (Defect, u64, Option<RangeDoubt>);

/// A producer after its latest batch in the segment.
#[derive(Debug, Clone, Copy, Default)]
struct WalkedProducer {
    /// Its epoch, and the *shift* of its latest data batch: the base offset minus the base sequence.
    shift: Option<(ProducerEpoch, i64)>,
    /// The offset of a record of its open transaction.
    open: Option<Offset>,
}

/// Walks one segment from its start. The work is linear in the length of the file.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct BatchWalk<'a> {
    segment: &'a SegmentContext,
    search: BatchSearch<'a>,
    position: u64,
    next_offset: Offset,
    epoch: Option<LeaderEpoch>,
    /// Whether neither the checkpoints nor a batch so far show compaction.
    is_dense: bool,
    has_legacy: bool,
    /// The doubts about single batches that were kept by a decision.
    kept: Vec<RangeDoubt>,
    producers: HashMap<ProducerId, WalkedProducer>,
}

impl<'a> BatchWalk<'a> {
    pub(crate) fn new(segment: &'a SegmentContext) -> Self {
        Self {
            segment,
            search: BatchSearch::new(segment),
            position: 0,
            next_offset: segment.base_offset,
            epoch: segment.previous_epoch,
            is_dense: segment.is_dense_at(segment.base_offset),
            has_legacy: false,
            kept: Vec::new(),
            producers: HashMap::default(),
        }
    }

    /// Skips to a batch that the index names.
    pub(crate) fn seek(&mut self, position: u64) {
        self.position = position;
    }

    /// Skips to a batch that the index names and whose base offset is trusted.
    pub(crate) fn resume(&mut self, position: u64, base_offset: Offset) {
        (self.position, self.next_offset) = (position, base_offset);
    }

    /// Returns the next part; `None` at the end of the file. The parts cover the file without gaps or overlaps.
    pub(crate) fn next(&mut self, source: &mut impl SegmentSource) -> Option<SegmentPart> {
        let position = self.position;
        let len = self.segment.len;
        if position >= len {
            return None;
        }
        if position == 0 && legacy_at(source, 0, len).is_none() {
            self.search.survey(source, 0, self.next_offset);
        }
        let header = valid_at(source, position, len);
        let may_be_foreign =
            header.is_some_and(|header| is_spliced(source, self.segment, position, &header, self.next_offset));
        if may_be_foreign {
            self.search.survey(source, position, self.next_offset);
        }
        let is_excluded = (position == 0 || may_be_foreign) && self.search.is_excluded(position);
        let header = match header {
            Some(header) if !is_excluded => header,
            _ => return Some(self.not_a_batch(source)),
        };
        let end = position + header.size();
        let flaw = self.flaw(source, &header);
        if let Some(flaw @ (_, until, _)) = flaw.filter(|flaw| !self.keeps(flaw.2)) {
            self.search.survey(source, position, self.next_offset);
            let after = self.search.at_boundary(source, until, self.floor());
            return Some(SegmentPart::Damaged(self.damaged(source, flaw, after)));
        }
        self.is_dense &= !shows_compaction(&header, self.next_offset);
        self.note_producer(&header);
        self.position = end;
        self.next_offset = header.next_offset();
        self.epoch = Some(header.partition_leader_epoch);
        Some(SegmentPart::Batch { position, header })
    }

    /// Checks whether there is a `doubt` that the operator has decided in favor of the batch, and notes it.
    fn keeps(&mut self, doubt: Option<RangeDoubt>) -> bool {
        let kept = if self.segment.keeps_ambiguous { doubt } else { None };
        self.kept.extend(kept);
        kept.is_some()
    }

    /// Returns, after the last part, the doubts about the batches that were kept by a decision.
    pub(crate) fn kept(&self) -> impl Iterator<Item = RangeDoubt> {
        self.search.kept().chain(self.kept.iter().copied())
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
    pub(crate) fn lacks_end(&self, source: &mut impl SegmentSource) -> bool {
        let segment = self.segment;
        let end = self.next_offset;
        if segment.next_base.is_none_or(|next_base| next_base <= end) {
            return false;
        }
        // The cleaner keeps a marker as long as its transaction has records.
        let lacks_marker = segment.witnesses.producers.as_ref().is_some_and(|later| {
            let is_open = |id: &ProducerId, record: Offset| {
                let mut entries = later.iter().filter(|entry| entry.producer_id == *id);
                entries.any(|entry| entry.current_txn_first_offset.is_some_and(|first| first <= record))
            };
            let mut producers = self.producers.iter();
            producers.any(|(id, producer)| producer.open.is_some_and(|record| !is_open(id, record)))
        });
        lacks_marker || segment.names_offset_from(source, end)
    }

    fn note_producer(&mut self, header: &BatchHeader) {
        if !header.producer_id.is_some() {
            return;
        }
        let producer = self.producers.entry(header.producer_id).or_default();
        if header.attributes.is_control() {
            producer.open = None;
        } else if header.attributes.is_transactional() && header.records_count > 0 {
            producer.open = Some(header.base_offset);
        }
        if let Some(shift) = shift(header) {
            producer.shift = Some((header.producer_epoch, shift));
        }
    }

    /// Bundles a batch with what came before it, so that `Placed::judge` can weigh the evidence about its base offset.
    fn placed<'h>(&'h self, position: u64, header: &'h BatchHeader) -> Placed<'h> {
        let before = self.producers.get(&header.producer_id).and_then(|producer| producer.shift);
        Placed {
            segment: self.segment,
            position,
            header,
            lowest: self.next_offset,
            shift_before: before.and_then(|(epoch, shift)| (epoch == header.producer_epoch).then_some(shift)),
        }
    }

    fn floor(&self) -> Floor {
        Floor { offset: self.next_offset, epoch: self.epoch }
    }

    /// Returns the part at a position without a usable batch: a message of magic 0 or 1, or else a damaged range.
    fn not_a_batch(&mut self, source: &mut impl SegmentSource) -> SegmentPart {
        let position = self.position;
        let floor = self.floor();
        if let Some((size, last_offset)) = legacy_at(source, position, self.segment.len) {
            self.has_legacy = true;
            self.position += size;
            self.next_offset = self.next_offset.max(last_offset.plus(1));
            return SegmentPart::Legacy { position, size };
        }
        self.search.survey(source, position, floor.offset);
        let after = self.search.after_invalid(source, position, floor);
        let mut range = self.damaged(source, (Defect::Invalid, position, None), after);
        if (self.has_legacy || position == 0)
            && let Some((found, offset)) = next_legacy(source, self.segment, &range)
        {
            (range.len, range.resume_offset) = (found - position, Some(offset));
            (range.after, range.doubt, range.last_intact) = (None, None, None);
            (self.position, self.next_offset) = (found, floor.offset);
        }
        SegmentPart::Damaged(range)
    }

    /// Returns the damaged range up to the batch `after`, and moves the walk there. If that batch has a wrong or
    /// doubtful base offset, the range includes it.
    fn damaged(
        &mut self,
        source: &mut impl SegmentSource,
        (defect, _, mut doubt): Flaw,
        mut after: Option<(u64, BatchHeader)>,
    ) -> DamagedRange {
        if let Some((at, header)) = after {
            let placement = self.after_damage(source, at, &header);
            let its_doubt = placement.doubt(header.base_offset);
            let is_wrong = matches!(placement, OffsetPlacement::Moved(_));
            if is_wrong || its_doubt.is_some() && !self.segment.keeps_ambiguous {
                doubt = doubt.or(its_doubt);
                after = (self.search).at_boundary(source, at + header.size(), self.floor());
            } else {
                self.kept.extend(its_doubt);
            }
        }
        let end = after.map_or(self.segment.len, |(position, _)| position);
        let after = after.map(|(_, header)| header);
        let first = header_at(source, self.position);
        let (foreign_from, ambiguous) = self.search.excluded_in(self.position..end);
        let range = DamagedRange {
            position: self.position,
            len: end - self.position,
            first_offset: self.next_offset,
            resume_offset: after.map(|header| header.base_offset).or(self.segment.next_base),
            epoch_before: self.epoch,
            after,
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
        self.producers.values_mut().for_each(|producer| producer.open = None);
        range
    }

    /// Checks the base offset of the first batch after damage, which no batch before it can contradict. In a dense log,
    /// it should end where the next batch begins. A difference counts only if a flipped bit or a lost sector explains
    /// it.
    fn after_damage(&self, source: &mut impl SegmentSource, position: u64, header: &BatchHeader) -> OffsetPlacement {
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
        let following = if end == segment.len {
            segment_end
        } else {
            // The next batch counts only if its own successor confirms it.
            valid_at(source, end, segment.len).and_then(|next| {
                let third = header_at(source, end + next.size()).map(|header| header.base_offset);
                let is_confirmed = third.or(segment_end) == Some(next.next_offset());
                (is_confirmed && next.records_count > 0).then_some(next.base_offset)
            })
        };
        let right = following.map(|offset| offset.plus(-span(header)));
        // A lost sector can end inside the base offset.
        let is_split = position % SECTOR + LOG_OVERHEAD_I64.unsigned_abs() > SECTOR;
        let stored = header.base_offset;
        let Some(other) = right.filter(|base| {
            *base >= self.next_offset && (differ_in_one_bit(stored.0, base.0) || is_split && *base != stored)
        }) else {
            return OffsetPlacement::Unopposed;
        };
        // A checkpoint can be older than the last batch, and a gap after a batch can be the cleaner's.
        let ends_log = end == segment.len && segment.next_base.is_none();
        if !ends_log && other < stored {
            return OffsetPlacement::Moved(other);
        }
        let is_announced = header_at(source, self.position)
            .is_some_and(|previous| self.position + previous.size() == position && previous.next_offset() == stored);
        match placed.judge(source) {
            OffsetPlacement::Unopposed if !is_announced => OffsetPlacement::Ambiguous { other, until: end },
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
        let zeroed = SECTOR - position % SECTOR;
        if source.read(position - position % SECTOR, SECTOR).iter().any(|byte| *byte != 0) {
            return None;
        }
        let other = header.base_offset.plus(1 << (8 * (8 - zeroed.min(8))));
        let next = valid_at(source, position + header.size(), self.segment.len);
        let limit = next.map(|next| next.base_offset).or(self.segment.next_base)?;
        (other.plus(span(header)) <= limit).then_some(other)
    }

    /// Returns what is wrong with the base offset or else the leader epoch of the intact batch at the walk's position.
    fn flaw(&mut self, source: &mut impl SegmentSource, header: &BatchHeader) -> Option<Flaw> {
        let stored = header.base_offset;
        let end = self.position + header.size();
        let is_in_sequence = stored == self.next_offset;
        let mut placement =
            if self.is_dense { OffsetPlacement::Unopposed } else { self.placed(self.position, header).judge(source) };
        match placement {
            OffsetPlacement::Moved(_) => {}
            OffsetPlacement::Confirmed if stored >= self.next_offset => {}
            _ if is_in_sequence => {}
            _ => {
                if let Some((defect, until)) = self.misplaced(source, header, end) {
                    return Some((defect, until, None));
                }
                if self.is_dense && stored > self.next_offset {
                    placement = self.after_first_gap(source, header, end);
                }
            }
        }
        match placement {
            OffsetPlacement::Moved(right) => return Some((Defect::Moved(right), end, None)),
            OffsetPlacement::Ambiguous { until, .. } => {
                return Some((Defect::Unplaced, until, placement.doubt(stored)));
            }
            OffsetPlacement::Confirmed | OffsetPlacement::Unopposed => {}
        }
        let epoch = match right_epoch(source, self.segment, self.floor(), header, end)? {
            Ok(epoch) => epoch,
            Err(both) => return Some((Defect::Unplaced, end, Some(RangeDoubt::Epoch(both)))),
        };
        // The epoch looks wrong. But within a gap, a flipped base offset may have moved the batch among another
        // epoch's.
        let has_its_epoch = |offset: &Offset| self.segment.listed_epoch(*offset) == Some(header.partition_leader_epoch);
        let mut others = self.placed(self.position, header).alternatives(source).into_iter();
        let may_have_moved = !(self.is_gapless() && is_in_sequence) && placement != OffsetPlacement::Confirmed;
        Some(match others.find(has_its_epoch) {
            Some(other) if may_have_moved => {
                let doubt = RangeDoubt::OffsetOrEpoch { stored, other, epoch };
                (Defect::Unplaced, end, Some(doubt))
            }
            _ => (Defect::Epoch(epoch), end, None),
        })
    }

    /// Judges a batch that does not start where the previous one ended. Returns its defect and the position at which
    /// that ends, or `None` if the batch may be right. A gap alone proves nothing, because compaction leaves gaps.
    fn misplaced(&mut self, source: &mut impl SegmentSource, header: &BatchHeader, end: u64) -> Option<(Defect, u64)> {
        let len = self.segment.len;
        let wrong_if = |is_wrong: bool| is_wrong.then_some((Defect::BaseOffset, end));
        let direct = valid_at(source, end, len).filter(|next| self.segment.can_hold(next));
        let is_continued = direct.is_some_and(|next| next.base_offset == header.next_offset());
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
        if direct.is_none() && following == Some(self.next_offset.plus(span(header))) {
            return wrong_if(true);
        }
        let successor = direct.map(|next| (end, next)).or_else(|| {
            self.search.survey(source, self.position, self.next_offset);
            self.search.at_boundary(source, end, self.floor())
        });
        match successor {
            Some((_, next)) if next.base_offset >= header.next_offset() => None,
            Some((position, next)) => {
                let after_both = position + next.size();
                let third = valid_at(source, after_both, len);
                let limit = third.map(|third| third.base_offset).or(self.segment.next_base);
                let is_raised = self.causes_overlap(source, header, &next, limit);
                is_raised.map_or(Some((Defect::Overlap, after_both)), wrong_if)
            }
            None => wrong_if(self.segment.next_base.is_none() && self.raises_log_end(header)),
        }
    }

    /// Judges the first gap of a log, before a batch that overlaps no other.
    ///
    /// One flipped bit explains it as well as compaction does if the successor that would tell them apart is damaged,
    /// or was never written.
    fn after_first_gap(&self, source: &mut impl SegmentSource, header: &BatchHeader, end: u64) -> OffsetPlacement {
        let segment = self.segment;
        let other = self.next_offset;
        let placed = self.placed(self.position, header);
        let lacks_successor = if end < segment.len {
            let following = header_at(source, end).map(|next| next.base_offset);
            following != Some(header.next_offset())
                && valid_at(source, end, segment.len).is_none_or(|next| !segment.can_hold(&next))
        } else {
            segment.is_gapless && segment.next_base.is_none() && !header.attributes.is_control()
        };
        let is_open = lacks_successor
            && header.records_count > 0
            && differ_in_one_bit(header.base_offset.0, other.0)
            && !segment.checkpoints.contains(&Some(header.next_offset()))
            && !placed.is_lowest();
        match placed.judge(source) {
            OffsetPlacement::Unopposed if is_open => OffsetPlacement::Ambiguous { other, until: end },
            placement => placement,
        }
    }

    /// For two batches that overlap, returns `true` if this one was raised and `false` if `next` was lowered; `None` if
    /// both fit equally well. `limit` is the offset that follows both.
    fn causes_overlap(
        &self,
        source: &mut impl SegmentSource,
        header: &BatchHeader,
        next: &BatchHeader,
        limit: Option<Offset>,
    ) -> Option<bool> {
        let highest_own = next.base_offset.0.saturating_sub(span(header));
        if highest_own < self.next_offset.0 {
            return Some(false);
        }
        let highest = limit.map_or(i64::MAX, |limit| limit.0.saturating_sub(span(next)));
        let ends_log = limit.is_none() && self.segment.checkpoints.contains(&Some(next.next_offset()));
        if ends_log || highest < header.next_offset().0 {
            return Some(true);
        }
        let placed = self.placed(self.position, header);
        match placed.judge(source) {
            _ if placed.is_lowest() => return Some(false),
            OffsetPlacement::Confirmed if limit.is_some() => return Some(false),
            OffsetPlacement::Moved(_) => return Some(true),
            _ => {}
        }
        let may_be_raised =
            highest_own == self.next_offset.0 || is_one_bit_from(header.base_offset, self.next_offset.0, highest_own);
        let may_be_lowered = is_one_bit_from(next.base_offset, header.next_offset().0, highest);
        if may_be_raised == may_be_lowered {
            // Without compaction, the gap before this batch speaks against it.
            return self.is_gapless().then_some(true);
        }
        Some(may_be_raised)
    }

    /// Checks whether the last batch of the log was raised: a checkpoint is where it would end without the gap before
    /// it.
    fn raises_log_end(&self, header: &BatchHeader) -> bool {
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

/// Checks whether one flipped bit turns `stored` into an offset from `lowest` to `highest`.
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

/// Returns the epoch that the batch which ends at `end` should have; `None` if nothing contradicts its own. The
/// checkpoint's epoch wins if it fits the neighbors and is confirmed. Otherwise only a dip or a spike, such as 5, 1, 5
/// or 5, 9, 5, is wrong. The error has two epochs that fit equally well.
fn right_epoch(
    source: &mut impl SegmentSource,
    segment: &SegmentContext,
    floor: Floor,
    header: &BatchHeader,
    end: u64,
) -> Option<Result<LeaderEpoch, [LeaderEpoch; 2]>> {
    let stored = header.partition_leader_epoch;
    let before = floor.epoch;
    let entry = segment.epoch_at(header.base_offset);
    let starts_here = entry.is_some_and(|entry| entry.start_offset >= floor.offset);
    let listed = entry.map(|entry| entry.epoch);
    if before == Some(stored) && (!starts_here || listed == before) {
        return None;
    }
    let [after, third] = later_epochs(source, segment, end);
    let fits = |epoch: LeaderEpoch| before.is_none_or(|b| b <= epoch) && after.is_none_or(|a| epoch <= a);
    let is_one_bit = |epoch: &LeaderEpoch| (epoch.0 ^ stored.0).count_ones() == 1;
    if let Some(listed) = listed.filter(|epoch| *epoch != stored && fits(*epoch)) {
        let is_confirmed = starts_here || before == Some(listed) || after == Some(listed);
        let is_next_epoch = i64::from(stored.0) == i64::from(listed.0) + 1;
        // The checkpoint may lack a true epoch. Upgraded batches have none at all.
        let is_unlisted = !segment.lists_epoch(stored)
            && after.map_or(fits(stored) && (is_next_epoch || !is_one_bit(&listed)), |after| after == stored);
        if is_confirmed && !is_unlisted {
            return Some(Ok(listed));
        }
    }
    let is_doubted = listed != Some(stored);
    let is_dip = before.is_some_and(|b| stored < b && after.map_or(is_doubted, |a| a >= b));
    let is_spike = after.is_some_and(|a| {
        a < stored && before.is_none_or(|b| b <= a) && third.map_or(is_doubted, |third| third < stored)
    });
    let nearest = match (before, after) {
        (Some(b), Some(a)) if a != b && is_one_bit(&a) == is_one_bit(&b) => Err([b, a]),
        _ => Ok(after.filter(is_one_bit).or(before).or(after)?),
    };
    (is_dip || is_spike).then_some(nearest)
}

/// Returns the epochs of the two valid batches from `position`.
fn later_epochs(
    source: &mut impl SegmentSource,
    segment: &SegmentContext,
    mut position: u64,
) -> [Option<LeaderEpoch>; 2] {
    let mut epochs = [None; 2];
    for epoch in &mut epochs {
        if position == segment.len {
            *epoch = segment.next_epoch;
        }
        let Some(header) = valid_at(source, position, segment.len) else {
            break;
        };
        *epoch = Some(header.partition_leader_epoch);
        position += header.size();
    }
    epochs
}

#[cfg(test)]
mod tests;
