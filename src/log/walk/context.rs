//! What the other files of a segment recorded about its batches, and how the batches compare with that.
//!
//! A checksum shows that bytes are a batch, but not that the batch belongs here. The indexes and the producer snapshot
//! were written when the batch was appended, so they can show that. But an index can also be stale: a copy of a log dir
//! can have one from before a cleaning or a truncation.
//!
//! A log is *gapless* if nothing suggests that it was ever compacted, and *dense* from an offset on if no known
//! compaction has reached that offset. Each file casts one *vote* for or against a run of consecutive batches: for it
//! if more of its entries match the batches (*hits*) than contradict them (*misses*).

use std::sync::{Arc, OnceLock};

use super::source::{SegmentSource, valid_at};
use super::span;
use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::format::offset_index::OffsetEntry;
use crate::format::producer_snapshot::SnapshotEntry;
use crate::format::record_batch::BatchHeader;
use crate::format::time_index::TimeEntry;
use crate::format::txn_index::AbortedTxn;
use crate::terms::{LeaderEpoch, Offset, Timestamp};

/// How much of a segment is read to see whether its indexes are stale.
const COMPARED_BYTES: u64 = 4 << 20;

/// What is known about a segment without reading its batches.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct SegmentContext {
    pub(crate) base_offset: Offset,
    /// The length of the `.log` file in bytes.
    pub(crate) len: u64,
    /// The base offset of the next segment; `None` for the active segment.
    pub(crate) next_base: Option<Offset>,
    /// The entries of `leader-epoch-checkpoint`, in ascending order.
    pub(crate) epochs: Arc<[EpochEntry]>,
    /// The leader epoch of the last valid batch before this segment.
    pub(crate) previous_epoch: Option<LeaderEpoch>,
    /// The leader epoch of the first batch of the next segment.
    pub(crate) next_epoch: Option<LeaderEpoch>,
    /// The entries of the segment's `.index`, in ascending order.
    pub(crate) index: Vec<OffsetEntry>,
    /// Whether nothing suggests that the log was ever compacted.
    pub(crate) is_gapless: bool,
    pub(crate) witnesses: Witnesses,
    /// The offset from which this broker's cleaner has not compacted the log; `None` if it is not a compacted log.
    pub(crate) dirty_from: Option<Offset>,
    /// The base offsets of the segments of which only an index is left, in ascending order.
    pub(crate) leftovers: Arc<[Offset]>,
    /// The checkpointed recovery point and high watermark.
    pub(crate) checkpoints: [Option<Offset>; 2],
    /// Whether ambiguous batches count as valid, where their offsets fit between their neighbors.
    pub(crate) keeps_ambiguous: bool,
}

impl SegmentContext {
    /// Checks whether no compaction is known that could have removed `offset` or a later one.
    ///
    /// A gap there is still no evidence of damage. A follower copies its leader's gaps, and the cleaner writes its
    /// checkpoint only after it has replaced the segments.
    pub(crate) fn is_dense_at(&self, offset: Offset) -> bool {
        self.is_gapless || self.dirty_from.is_some_and(|dirty_from| dirty_from <= offset)
    }

    /// Checks whether a checkpoint or the index of a lost segment shows that the log went on after `end`.
    pub(crate) fn continued_after(&self, end: Offset) -> bool {
        self.checkpoints.iter().any(|checkpoint| *checkpoint > Some(end)) || self.leftovers.last() >= Some(&end)
    }

    /// Returns the checkpoint's entry for the epoch that contains `offset`.
    pub(crate) fn epoch_at(&self, offset: Offset) -> Option<EpochEntry> {
        let after = self.epochs.partition_point(|entry| entry.start_offset <= offset);
        self.epochs.get(after.checked_sub(1)?).copied()
    }

    /// Returns the epoch that the checkpoint lists for `offset`.
    pub(super) fn listed_epoch(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.epoch_at(offset).map(|entry| entry.epoch)
    }

    /// Checks whether a batch has the segment's base offset, and no other epoch is listed for that.
    pub(super) fn starts_with(&self, header: &BatchHeader) -> bool {
        let listed = self.listed_epoch(self.base_offset);
        header.base_offset == self.base_offset && listed.is_none_or(|epoch| epoch == header.partition_leader_epoch)
    }

    pub(super) fn lists_epoch(&self, epoch: LeaderEpoch) -> bool {
        self.epochs.binary_search_by_key(&epoch, |entry| entry.epoch).is_ok()
    }

    /// Checks whether the index has an entry for this batch.
    pub(super) fn indexes(&self, position: u64, header: &BatchHeader) -> bool {
        let found = i32::try_from(position).ok().and_then(|position| {
            let at = self.index.binary_search_by_key(&position, |entry| entry.position);
            self.index.get(at.ok()?)
        });
        // An entry can name the last offset of several batches that were appended together.
        found.is_some_and(|entry| self.absolute(entry.relative_offset) >= header.base_offset)
    }

    /// Checks whether this segment can hold the offsets of a batch.
    pub(super) fn can_hold(&self, header: &BatchHeader) -> bool {
        let relative = header.base_offset.0.checked_sub(self.base_offset.0);
        let last = relative.and_then(|first| first.checked_add(i64::from(header.last_offset_delta)));
        last.is_some_and(|last| (0..=i64::from(i32::MAX)).contains(&last))
            && self.next_base.is_none_or(|next_base| header.last_offset() < next_base)
    }

    pub(super) fn absolute(&self, relative: i32) -> Offset {
        self.base_offset.plus(i64::from(relative))
    }

    /// Returns the offset of the time index entry that has the largest timestamp of this batch.
    pub(super) fn timed_offset(&self, header: &BatchHeader) -> Option<Offset> {
        let times = &self.witnesses.times;
        let at = times.binary_search_by_key(&header.max_timestamp, |entry| entry.timestamp);
        Some(self.absolute(times.get(at.ok()?)?.relative_offset))
    }

    /// Returns the snapshot's entries whose last batch ends from `first` to `last`.
    pub(super) fn last_batches(&self, first: Offset, last: Offset) -> impl Iterator<Item = &SnapshotEntry> {
        let all = self.witnesses.producers.as_deref().unwrap_or_default();
        let from = all.partition_point(|producer| producer.last_offset < first);
        all.iter().skip(from).take_while(move |producer| producer.last_offset <= last)
    }

    /// Checks whether an index has an offset between `end`, where the batches end, and the next segment. A batch with
    /// that offset must have existed, so the end of the segment was lost.
    ///
    /// In a compacted log, the indexes count only if they fit the remaining batches, or they may predate a compaction.
    pub(crate) fn names_offset_from(&self, source: &mut impl SegmentSource, end: Offset) -> bool {
        let missing = end..self.next_base.unwrap_or(end);
        let Witnesses { times, aborts, .. } = &self.witnesses;
        let leftover = self.leftovers.get(self.leftovers.partition_point(|offset| *offset < end));
        let last_abort = aborts.last().map(|abort| &abort.last_offset);
        if leftover.into_iter().chain(last_abort).any(|offset| missing.contains(offset)) {
            return true;
        }
        let is_missing = |relative| missing.contains(&self.absolute(relative));
        let is_past_end = |position: i32| u64::from(position.unsigned_abs()) >= self.len;
        let is_named =
            self.index.last().is_some_and(|entry| is_past_end(entry.position) && is_missing(entry.relative_offset))
                || times.last().is_some_and(|entry| is_missing(entry.relative_offset));
        is_named && (self.is_gapless || self.misfits(source) == Misfits::default())
    }

    /// Compares the indexes with the first batches of the segment. If those are damaged, they disprove no entry.
    pub(super) fn misfits(&self, source: &mut impl SegmentSource) -> Misfits {
        *self.witnesses.misfits.get_or_init(|| {
            let mut votes = Votes::default();
            let mut position = 0;
            while position < self.len.min(COMPARED_BYTES) {
                let Some(header) = valid_at(source, position, self.len) else {
                    return Misfits::default();
                };
                votes.add(self, position, &header);
                position += header.size();
            }
            votes.end(self, position);
            Misfits { index: votes.index.misses, times: votes.times.misses, is_misaligned: votes.misaligned > 0 }
        })
    }
}

/// The files that describe a segment, other than its `.index`.
#[derive(Debug, Clone, Default)]
pub(crate) struct Witnesses {
    /// The entries of its `.timeindex`, in ascending order.
    pub(crate) times: Vec<TimeEntry>,
    /// The entries of its `.txnindex`, in ascending order.
    pub(crate) aborts: Vec<AbortedTxn>,
    /// The snapshot at its end, sorted by last offset; `None` if there is no valid one.
    pub(crate) producers: Option<Vec<SnapshotEntry>>,
    /// The comparison of the indexes with the first batches. It is made when an index first contradicts an intact
    /// batch.
    pub(crate) misfits: OnceLock<Misfits>,
}

/// How many entries of a segment's indexes do not fit its intact batches.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Misfits {
    index: u32,
    times: u32,
    /// Whether an entry of the offset index points into a batch.
    is_misaligned: bool,
}

impl Misfits {
    /// Checks whether the indexes are stale, because one wrong base offset cannot explain the entries.
    pub(super) fn are_stale(self) -> bool {
        self.index > 1 || self.times > 1 || self.is_misaligned
    }
}

/// Checks whether a snapshot's entry has the producer, the sequence numbers and the timestamp of this batch.
pub(super) fn describes(entry: &SnapshotEntry, header: &BatchHeader) -> bool {
    // A marker changes the entry's timestamp, and compaction changes the batch's.
    let keeps_time = !header.attributes.is_transactional() && i64::from(header.records_count) == span(header);
    entry.producer_id == header.producer_id
        && (!keeps_time || entry.timestamp == header.max_timestamp)
        && entry.last_sequence == header.last_sequence()
        && entry.offset_delta == header.last_offset_delta
}

pub(super) fn differ_in_one_bit(a: i64, b: i64) -> bool {
    (a ^ b).count_ones() == 1
}

/// How often one file agrees with some batches, and how often it contradicts them.
#[derive(Debug, Clone, Copy, Default)]
struct VoteCount {
    hits: u32,
    misses: u32,
}

/// What the files say about consecutive batches. Each file has one vote, because any one of them can be corrupt.
#[derive(Debug, Default)]
pub(super) struct Votes {
    index: VoteCount,
    times: VoteCount,
    snapshot: VoteCount,
    /// Whether the batches contradict the segment names or the leader epochs in a way that one wrong field cannot.
    is_out_of_place: bool,
    /// The offset of the latest index entry. It can be that of a later batch of the same append.
    indexed: Option<Offset>,
    previous: Option<(u64, BatchHeader)>,
    /// The highest offset and the largest timestamp so far.
    highest: Option<(Offset, Timestamp)>,
    /// The batch at the start of the segment.
    first: Option<BatchHeader>,
    /// How many batches have a leader epoch that is listed for other offsets.
    other_epochs: u32,
    /// How many entries of the offset index point into a batch.
    misaligned: u32,
    /// How many batches have a timestamp that the time index rules out, even if it is from before a cleaning.
    mistimed: u32,
}

impl Votes {
    /// Compares the next batch of a run with each file, and counts the hits and misses. The misses are taken back if
    /// one wrong base offset explains them.
    pub(super) fn add(&mut self, segment: &SegmentContext, position: u64, header: &BatchHeader) {
        let after = match self.previous {
            Some((_, previous)) => previous.next_offset(),
            None if position == 0 => segment.base_offset,
            None => header.base_offset,
        };
        let misses = [self.index, self.times, self.snapshot].map(|count| count.misses);
        self.add_index(segment, position, header);
        self.add_times(segment, after.min(header.base_offset), header);
        self.add_epoch(segment, position, header);
        let own = (header.last_offset(), header.max_timestamp);
        let (offset, time) = self.highest.unwrap_or(own);
        self.highest = Some((offset.max(own.0), time.max(own.1)));
        let is_data = header.records_count > 0 && !header.attributes.is_control();
        for entry in segment.last_batches(header.base_offset, header.last_offset()) {
            let ends_here = entry.last_offset == header.last_offset();
            if describes(entry, header) {
                self.snapshot.hits += u32::from(ends_here);
            } else if is_data && !(ends_here && entry.producer_id == header.producer_id) {
                self.snapshot.misses += 1;
            }
        }
        if let Some((0, first)) = self.previous {
            // The first two batches lie below the offset in the file name, which only a log's first segment may do. If
            // just the first one's base offset were damaged, the second would be where it belongs.
            self.is_out_of_place |= segment.previous_epoch.is_some()
                && first.base_offset < segment.base_offset
                && header.base_offset < segment.base_offset.plus(span(&first));
        }
        if after == header.base_offset
            && let Some((at, previous)) = self.previous
        {
            // Kafka names a new segment after its first batch. Compaction explains a later start, but no other epoch.
            let has_other_epoch = |batch: &BatchHeader| {
                segment.listed_epoch(batch.base_offset).is_some_and(|listed| listed != batch.partition_leader_epoch)
            };
            let starts_late = at == 0
                && previous.base_offset > segment.base_offset
                && !previous.attributes.is_control()
                && previous.records_count > 0
                && segment.previous_epoch.is_some()
                && segment.is_dense_at(segment.base_offset)
                && (segment.is_gapless || has_other_epoch(&previous) && has_other_epoch(header));
            // The cleaner drops an entry of the transaction index together with its marker.
            let skipped = segment.base_offset..previous.base_offset;
            let lacks_abort = at == 0
                && segment.is_dense_at(segment.base_offset)
                && (segment.witnesses.aborts.first()).is_some_and(|abort| skipped.contains(&abort.last_offset));
            self.is_out_of_place |=
                starts_late || lacks_abort || !segment.can_hold(&previous) && !segment.can_hold(header);
        }
        // One wrong base offset contradicts every file, but says nothing against the batches around it.
        let may_have_moved = self.previous.is_some_and(|(_, previous)| {
            differ_in_one_bit(header.base_offset.0, after.0) && segment.is_dense_at(after)
                || after != header.base_offset && segment.can_hold(&previous) && !segment.can_hold(header)
        });
        self.previous = Some((position, *header));
        let is_moved_first = position == 0
            && !segment.can_hold(header)
            && (0..64).any(|bit| {
                let base_offset = Offset(header.base_offset.0 ^ (1 << bit));
                segment.can_hold(&BatchHeader { base_offset, ..*header })
                    && (base_offset == after || !segment.is_gapless)
            });
        if may_have_moved || is_moved_first {
            [self.index.misses, self.times.misses, self.snapshot.misses] = misses;
        }
        if may_have_moved {
            self.skip();
        }
    }

    /// Notes a damaged batch. The entries that describe it must not count against its neighbors.
    pub(super) fn skip(&mut self) {
        (self.previous, self.indexed) = (None, None);
    }

    /// Counts a batch whose leader epoch the checkpoint lists for other offsets. Two of them put the run out of place.
    /// A run whose first batch fits the start of the segment is exempt.
    fn add_epoch(&mut self, segment: &SegmentContext, position: u64, header: &BatchHeader) {
        self.first = self.first.or((position == 0).then_some(*header));
        let epoch = header.partition_leader_epoch;
        if self.first.is_none_or(|first| !segment.starts_with(&first))
            && let Some(listed) = segment.epoch_at(header.base_offset)
            && listed.epoch != epoch
            && segment.lists_epoch(epoch)
        {
            // The checkpoint may be wrong: a startup that reads a damaged epoch lists it, and the true one too late.
            let may_be_true = match self.first {
                Some(first) => {
                    first.base_offset == segment.base_offset
                        && epoch > listed.epoch
                        && segment.next_epoch.is_none_or(|next_epoch| epoch <= next_epoch)
                }
                None => epoch > listed.epoch || segment.next_epoch.is_none_or(|next_epoch| next_epoch < listed.epoch),
            };
            self.other_epochs += u32::from(!may_be_true);
            self.is_out_of_place |= self.other_epochs > 1;
        }
    }

    /// Counts a hit if an index entry names the last offset of this batch. An entry that points into the batch, or
    /// names a lower offset, is a miss.
    fn add_index(&mut self, segment: &SegmentContext, position: u64, header: &BatchHeader) {
        if let Some((at, offset)) = entry_from(segment, position) {
            if at == position {
                self.indexed = Some(offset);
            } else if at < position + header.size() {
                self.index.misses += 1;
                self.misaligned += 1;
            }
        }
        if let Some(offset) = self.indexed.take_if(|offset| *offset <= header.last_offset()) {
            self.index.hits += u32::from(offset == header.last_offset());
            self.index.misses += u32::from(offset != header.last_offset());
        }
    }

    /// Counts the hits and misses of the time index entries for the offsets from `first` to the end of this batch.
    fn add_times(&mut self, segment: &SegmentContext, first: Offset, header: &BatchHeader) {
        let last = header.last_offset();
        let times = &segment.witnesses.times;
        let covering = times.get(times.partition_point(|entry| segment.absolute(entry.relative_offset) < last));
        if let Some(entry) = covering {
            // An entry names the first batch that has reached its timestamp.
            let is_tied = entry.timestamp == header.max_timestamp && segment.absolute(entry.relative_offset) > last;
            // The cleaner lowers the timestamp of a batch only by removing some of its records.
            let is_other_batch = entry.timestamp > header.max_timestamp
                && segment.absolute(entry.relative_offset) == last
                && i64::from(header.records_count) == span(header);
            self.mistimed += u32::from(entry.timestamp < header.max_timestamp || is_tied || is_other_batch);
        }
        if let Some(offset) = segment.timed_offset(header) {
            self.times.hits += u32::from(offset == last);
            let shift = offset.0.wrapping_sub(last.0);
            // Older releases name the record instead of the batch. One flipped bit is no sign of another log.
            if (header.base_offset..=last).contains(&offset) || shift.unsigned_abs().is_power_of_two() {
                return;
            }
        }
        let at = times.partition_point(|entry| segment.absolute(entry.relative_offset) < first);
        if let Some(entry) = times.get(at) {
            let offset = segment.absolute(entry.relative_offset);
            let is_flipped = offset == last && differ_in_one_bit(entry.timestamp.0, header.max_timestamp.0);
            self.times.misses += u32::from(offset <= last && !is_flipped);
        }
    }

    /// Notes that the batches end at `position`. An index entry never points past the batch that it names.
    pub(super) fn end(&mut self, segment: &SegmentContext, position: u64) {
        if let Some(((_, offset), (_, last))) = entry_from(segment, position).zip(self.previous) {
            self.index.misses += u32::from(offset <= last.last_offset());
        }
        // A time index entry has the largest timestamp up to its offset.
        if let Some((offset, time)) = self.highest {
            let times = &segment.witnesses.times;
            let later = times.partition_point(|entry| segment.absolute(entry.relative_offset) <= offset);
            self.times.misses += u32::from(times.get(later).is_some_and(|entry| entry.timestamp < time));
        }
    }

    /// Checks whether neither the snapshot, nor the leader epochs, nor the segment names speak against the batches.
    pub(super) fn fits_other_files(&self) -> bool {
        !self.is_out_of_place && self.snapshot.misses == 0
    }

    /// Checks whether the time index can be that of these batches and of others that the cleaner has removed.
    pub(super) fn fits_earlier_cleaning(&self) -> bool {
        self.mistimed == 0
    }

    /// Returns whether the offset index and the time index speak against the batches.
    pub(super) fn opposing_indexes(&self) -> [bool; 2] {
        [self.index, self.times].map(|count| count.misses > count.hits)
    }

    /// Drops the votes of the offset index and of the time index, where they are `stale`.
    pub(super) fn ignore_indexes(&mut self, stale: [bool; 2]) {
        for (count, is_stale) in [&mut self.index, &mut self.times].into_iter().zip(stale) {
            if is_stale {
                *count = VoteCount::default();
            }
        }
    }

    /// Checks whether the index speaks for the batches. It is the only file that knows their positions.
    pub(super) fn is_indexed(&self) -> bool {
        self.index.hits > self.index.misses
    }

    /// Returns how many files speak for the batches, and how many against them.
    pub(super) fn result(&self) -> (usize, usize) {
        let counts = [self.index, self.times, self.snapshot];
        let agrees = |count: &&VoteCount| count.hits > count.misses;
        let against = counts.iter().filter(|count| count.misses > count.hits).count();
        (counts.iter().filter(agrees).count(), against + usize::from(self.is_out_of_place))
    }
}

/// Returns the position and the offset of the first index entry at or after `position`.
fn entry_from(segment: &SegmentContext, position: u64) -> Option<(u64, Offset)> {
    let at = |position: i32| u64::from(position.unsigned_abs());
    let index = &segment.index;
    let entry = index.get(index.partition_point(|entry| at(entry.position) < position))?;
    Some((at(entry.position), segment.absolute(entry.relative_offset)))
}
