//! Divides a segment into valid batches and damaged ranges, and continues after each damaged range.
//!
//! Kafka's recovery, which [`SegmentScanner`](crate::log::SegmentScanner) reproduces, checks only checksums and stops at
//! the first bad one. A [`BatchWalk`] also checks the fields that no checksum covers: base offset, length, leader epoch
//! and magic. It is the one judge of a segment's bytes for `verify`, `preflight`, `salvage` and `export`.

mod context;
mod correction;
mod epochs;
mod order;
mod origin;
mod placement;
mod range;
mod records;
mod search;
mod source;
#[cfg(test)]
mod tests;
mod witnesses;

pub(crate) use context::SegmentContext;
pub(crate) use correction::{Corrected, Correction, correct, may_correct};
use foldhash::HashMap;
pub(crate) use range::{DamagedRange, Defect, Doubt, Found};
pub(crate) use source::{SegmentSource, header_at, valid_at};
pub(crate) use witnesses::Witnesses;

use self::origin::{SECTOR, is_spliced};
use self::placement::{Placed, Placement, shift};
use self::search::{Floor, Search, next_legacy};
use self::source::legacy_at;
use crate::format::batch::LOG_OVERHEAD_I64;
use crate::format::record_batch::BatchHeader;
use crate::terms::{LeaderEpoch, Offset, ProducerEpoch, ProducerId};

/// A batch's defect, the position up to which it reaches, and what is unsure about it.
type Flaw = (Defect, u64, Option<Doubt>);

/// A producer after its latest batch in the segment.
#[derive(Debug, Clone, Copy, Default)]
struct Producer {
    /// Its epoch, and the [`shift`] of its latest data batch.
    shift: Option<(ProducerEpoch, i64)>,
    /// The offset of a record of its open transaction.
    open: Option<Offset>,
}

/// Walks one segment from its start. The work is linear in the length of the file.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct BatchWalk<'a> {
    segment: &'a SegmentContext,
    search: Search<'a>,
    position: u64,
    next_offset: Offset,
    epoch: Option<LeaderEpoch>,
    /// Whether neither the checkpoints nor a batch so far show compaction.
    is_dense: bool,
    has_legacy: bool,
    /// The doubts about single batches that were kept by a decision.
    kept: Vec<Doubt>,
    producers: HashMap<ProducerId, Producer>,
}

impl<'a> BatchWalk<'a> {
    pub(crate) fn new(segment: &'a SegmentContext) -> Self {
        Self {
            segment,
            search: Search::new(segment),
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
    pub(crate) fn next(&mut self, source: &mut impl SegmentSource) -> Option<Found> {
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
        if is_excluded {
            return Some(self.not_a_batch(source));
        }
        let Some(header) = header else {
            return Some(self.not_a_batch(source));
        };
        let end = position + header.size();
        let flaw = self.flaw(source, &header);
        if let Some(flaw @ (_, until, _)) = flaw.filter(|flaw| !self.keeps(flaw.2)) {
            self.search.survey(source, position, self.next_offset);
            let after = self.search.at_boundary(source, until, self.floor());
            return Some(Found::Damaged(self.damaged(source, flaw, after)));
        }
        self.is_dense &= !shows_compaction(&header, self.next_offset);
        self.note_producer(&header);
        self.position = end;
        self.next_offset = header.next_offset();
        self.epoch = Some(header.partition_leader_epoch);
        Some(Found::Batch { position, header })
    }

    /// Checks whether there is a `doubt` that the operator has decided in favor of the batch, and notes it.
    fn keeps(&mut self, doubt: Option<Doubt>) -> bool {
        let kept = if self.segment.keeps_ambiguous { doubt } else { None };
        self.kept.extend(kept);
        kept.is_some()
    }

    /// Returns, after the last part, the doubts about the batches that were kept by a decision.
    pub(crate) fn kept(&self) -> impl Iterator<Item = Doubt> {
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

    fn placed<'h>(&'h self, position: u64, header: &'h BatchHeader) -> Placed<'h> {
        let before = self.producers.get(&header.producer_id);
        let before = before.and_then(|producer| producer.shift);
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

    fn not_a_batch(&mut self, source: &mut impl SegmentSource) -> Found {
        let position = self.position;
        let floor = self.floor();
        if let Some((size, last_offset)) = legacy_at(source, position, self.segment.len) {
            self.has_legacy = true;
            self.position += size;
            self.next_offset = self.next_offset.max(last_offset.plus(1));
            return Found::Legacy { position, size };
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
        Found::Damaged(range)
    }

    /// Moves to the batch `after` the damage, or past it if its base offset is wrong too.
    fn damaged(
        &mut self,
        source: &mut impl SegmentSource,
        (defect, _, mut doubt): Flaw,
        mut after: Option<(u64, BatchHeader)>,
    ) -> DamagedRange {
        if let Some((at, header)) = after {
            let placement = self.after_damage(source, at, &header);
            let its_doubt = placement.doubt(header.base_offset);
            let is_wrong = matches!(placement, Placement::Moved(_));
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
            doubt: doubt.or(ambiguous.map(Doubt::Origin)),
            is_dense: self.is_dense,
            shift_before: first.and_then(|header| self.placed(self.position, &header).shift_before),
        };
        self.position = end;
        self.next_offset = range.resume_offset.unwrap_or(self.next_offset);
        // The range can hold the marker of any open transaction.
        self.producers.values_mut().for_each(|producer| producer.open = None);
        range
    }

    /// Checks the base offset of the first batch after damage, which no batch before it can contradict.
    fn after_damage(&self, source: &mut impl SegmentSource, position: u64, header: &BatchHeader) -> Placement {
        let segment = self.segment;
        let placed = self.placed(position, header);
        let end = position + header.size();
        if !self.is_dense {
            return match (placed.judge(source), self.offset_before_zeroing(source, position, header)) {
                // The damaged bytes had at least one offset.
                (Placement::Unopposed, Some(other)) if header.base_offset == self.next_offset => {
                    Placement::Moved(other)
                }
                (Placement::Unopposed, Some(other)) => Placement::Ambiguous { other, until: end },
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
            *base >= self.next_offset && (is_one_bit_from(stored, base.0, base.0) || is_split && *base != stored)
        }) else {
            return Placement::Unopposed;
        };
        // A checkpoint can be older than the last batch, and a gap after a batch can be the cleaner's.
        let ends_log = end == segment.len && segment.next_base.is_none();
        if !ends_log && other < stored {
            return Placement::Moved(other);
        }
        let is_announced = header_at(source, self.position)
            .is_some_and(|previous| self.position + previous.size() == position && previous.next_offset() == stored);
        match placed.judge(source) {
            Placement::Unopposed if !is_announced => Placement::Ambiguous { other, until: end },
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

    /// Checks the fields outside the checksum of the batch at the walk's position.
    fn flaw(&mut self, source: &mut impl SegmentSource, header: &BatchHeader) -> Option<Flaw> {
        let stored = header.base_offset;
        let end = self.position + header.size();
        let is_in_sequence = stored == self.next_offset;
        let mut placement =
            if self.is_dense { Placement::Unopposed } else { self.placed(self.position, header).judge(source) };
        match placement {
            Placement::Moved(_) => {}
            Placement::Confirmed if stored >= self.next_offset => {}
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
            Placement::Moved(right) => return Some((Defect::Moved(right), end, None)),
            Placement::Ambiguous { until, .. } => {
                return Some((Defect::Unplaced, until, placement.doubt(stored)));
            }
            Placement::Confirmed | Placement::Unopposed => {}
        }
        let epoch = match epochs::right_epoch(source, self.segment, self.floor(), header, end)? {
            Ok(epoch) => epoch,
            Err(both) => return Some((Defect::Unplaced, end, Some(Doubt::Epoch(both)))),
        };
        // Within a gap, the batch may as well have moved into the offsets of another epoch.
        let has_its_epoch = |offset: &Offset| {
            let listed = self.segment.epoch_at(*offset);
            listed.is_some_and(|entry| entry.epoch == header.partition_leader_epoch)
        };
        let mut others = self.placed(self.position, header).alternatives(source).into_iter();
        let may_have_moved = !(self.is_gapless() && is_in_sequence) && placement != Placement::Confirmed;
        Some(match others.find(has_its_epoch) {
            Some(other) if may_have_moved => {
                let doubt = Doubt::OffsetOrEpoch { stored, other, epoch };
                (Defect::Unplaced, end, Some(doubt))
            }
            _ => (Defect::Epoch(epoch), end, None),
        })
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
        Found::Batch { position, header } => Some(position..position + header.size()),
        Found::Legacy { .. } | Found::Damaged(_) => None,
    });
    batches.collect()
}
