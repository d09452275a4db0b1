//! What the other files of a segment recorded about its batches, and how the batches compare with that.
//!
//! A checksum shows that bytes are a batch, but not that the batch belongs here. The indexes and the producer snapshot
//! were written when the batch was appended, so they can show that. But an index can also be stale: a copy of a log dir
//! can have one from before a cleaning or a truncation.

use std::sync::{Arc, OnceLock};

use super::source::{SegmentSource, valid_header_at};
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
    /// The leader epoch of the next segment's first batch.
    pub(crate) next_epoch: Option<LeaderEpoch>,
    /// The entries of the segment's `.index`, in ascending order.
    pub(crate) index: Vec<OffsetEntry>,
    /// Whether nothing suggests that the log was ever compacted.
    pub(crate) is_gapless: bool,
    pub(crate) witnesses: Witnesses,
    /// The offset from which this broker's cleaner has not compacted the log; `None` if it is not a compacted log.
    pub(crate) dirty_from: Option<Offset>,
    /// The base offsets of the segments of which only an index is left, in ascending order.
    pub(crate) orphan_index_bases: Arc<[Offset]>,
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
        self.checkpoints.iter().any(|checkpoint| *checkpoint > Some(end))
            || self.orphan_index_bases.last() >= Some(&end)
    }

    /// Returns the checkpoint's entry for the epoch that contains `offset`.
    pub(crate) fn epoch_at(&self, offset: Offset) -> Option<EpochEntry> {
        let after = self.epochs.partition_point(|entry| entry.start_offset <= offset);
        self.epochs.get(after.checked_sub(1)?).copied()
    }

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

    pub(super) fn has_index_entry(&self, position: u64, header: &BatchHeader) -> bool {
        let found = i32::try_from(position).ok().and_then(|position| {
            let at = self.index.binary_search_by_key(&position, |entry| entry.position);
            self.index.get(at.ok()?)
        });
        // An entry can name the last offset of several batches that were appended together.
        found.is_some_and(|entry| self.absolute(entry.relative_offset) >= header.base_offset)
    }

    /// Checks whether the batch's last offset is in the range of offsets that this segment can have.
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
    pub(super) fn time_index_offset(&self, header: &BatchHeader) -> Option<Offset> {
        let times = &self.witnesses.times;
        let at = times.binary_search_by_key(&header.max_timestamp, |entry| entry.timestamp);
        Some(self.absolute(times.get(at.ok()?)?.relative_offset))
    }

    pub(super) fn producers_ending_in(&self, first: Offset, last: Offset) -> impl Iterator<Item = &SnapshotEntry> {
        let all = self.witnesses.producers.as_deref().unwrap_or_default();
        let from = all.partition_point(|producer| producer.last_offset < first);
        all.iter().skip(from).take_while(move |producer| producer.last_offset <= last)
    }

    /// Checks whether an index has an offset between `end`, where the batches end, and the next segment. A batch with
    /// that offset must have existed, so the end of the segment was lost.
    ///
    /// In a compacted log, the indexes count only if they fit the remaining batches, or they may predate a compaction.
    pub(crate) fn proves_lost_end(&self, source: &mut impl SegmentSource, end: Offset) -> bool {
        let missing = end..self.next_base.unwrap_or(end);
        let Witnesses { times, aborts, .. } = &self.witnesses;
        let leftover = self.orphan_index_bases.get(self.orphan_index_bases.partition_point(|offset| *offset < end));
        let last_abort = aborts.last().map(|abort| &abort.last_offset);
        if leftover.into_iter().chain(last_abort).any(|offset| missing.contains(offset)) {
            return true;
        }
        let is_missing = |relative| missing.contains(&self.absolute(relative));
        let is_past_end = |position: i32| u64::from(position.unsigned_abs()) >= self.len;
        let is_indexed =
            self.index.last().is_some_and(|entry| is_past_end(entry.position) && is_missing(entry.relative_offset))
                || times.last().is_some_and(|entry| is_missing(entry.relative_offset));
        is_indexed && (self.is_gapless || self.index_mismatches(source) == IndexMismatches::default())
    }

    /// Compares the indexes with the first batches of the segment. If those are damaged, they disprove no entry.
    pub(super) fn index_mismatches(&self, source: &mut impl SegmentSource) -> IndexMismatches {
        *self.witnesses.index_mismatches.get_or_init(|| {
            let mut votes = Votes::default();
            let mut position = 0;
            while position < self.len.min(COMPARED_BYTES) {
                let Some(header) = valid_header_at(source, position, self.len) else {
                    return IndexMismatches::default();
                };
                votes.add(self, position, &header);
                position += header.size();
            }
            votes.end_run(self, position);
            IndexMismatches {
                index: votes.index.misses,
                times: votes.times.misses,
                is_misaligned: votes.misaligned > 0,
            }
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
    /// The comparison of the indexes with the first batches. It is made when an index first contradicts a batch.
    pub(crate) index_mismatches: OnceLock<IndexMismatches>,
}

/// How many entries of a segment's indexes do not fit its intact batches.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct IndexMismatches {
    index: u32,
    times: u32,
    /// Whether an entry of the offset index points into a batch.
    is_misaligned: bool,
}

impl IndexMismatches {
    /// Checks whether the indexes are stale: one wrong base offset explains at most one mismatch in each index.
    pub(super) fn are_stale(self) -> bool {
        self.index > 1 || self.times > 1 || self.is_misaligned
    }
}

/// Checks whether a snapshot's entry has the producer, the sequence numbers and the timestamp of this batch.
pub(super) fn describes(entry: &SnapshotEntry, header: &BatchHeader) -> bool {
    // A marker changes the entry's timestamp. Compaction changes the batch's, and leaves fewer records than offsets.
    let keeps_time = !header.attributes.is_transactional() && i64::from(header.records_count) == span(header);
    entry.producer_id == header.producer_id
        && (!keeps_time || entry.timestamp == header.max_timestamp)
        && entry.last_sequence == header.last_sequence()
        && entry.offset_delta == header.last_offset_delta
}

pub(super) fn differ_in_one_bit(a: i64, b: i64) -> bool {
    (a ^ b).count_ones() == 1
}

/// How many entries of one file match some batches (hits), and how many contradict them (misses).
#[derive(Debug, Clone, Copy, Default)]
struct VoteCount {
    hits: u32,
    misses: u32,
}

/// What the files say about a run of consecutive batches. A file votes for the run if it has more hits than misses, and
/// against it if it has fewer. Each file has only one vote, because any one of them can be corrupt.
#[derive(Debug, Default)]
pub(super) struct Votes {
    index: VoteCount,
    times: VoteCount,
    snapshot: VoteCount,
    /// Whether the batches contradict the segment names or the leader epochs in a way that one wrong field cannot.
    is_out_of_place: bool,
    /// The offset of the latest index entry. It can be that of a later batch of the same append.
    unmatched_entry: Option<Offset>,
    previous: Option<(u64, BatchHeader)>,
    /// The highest offset and the largest timestamp so far.
    highest: Option<(Offset, Timestamp)>,
    first_batch: Option<BatchHeader>,
    /// How many batches have a leader epoch that is listed for other offsets.
    wrong_epoch_batches: u32,
    /// How many entries of the offset index point into a batch.
    misaligned: u32,
    /// How many batches have a timestamp that the time index rules out, even if it is from before a cleaning.
    mistimed: u32,
}

impl Votes {
    /// Compares the next batch of a run with each file, and counts the hits and misses. The misses are taken back if
    /// one wrong base offset explains them.
    pub(super) fn add(&mut self, segment: &SegmentContext, position: u64, header: &BatchHeader) {
        let expected = match self.previous {
            Some((_, previous)) => previous.next_offset(),
            None if position == 0 => segment.base_offset,
            None => header.base_offset,
        };
        let earlier_misses = [self.index, self.times, self.snapshot].map(|count| count.misses);
        self.add_index(segment, position, header);
        self.add_times(segment, expected.min(header.base_offset), header);
        self.add_epoch(segment, position, header);
        self.add_snapshot(segment, header);
        let last_offset = header.last_offset();
        let (offset, time) = self.highest.unwrap_or((last_offset, header.max_timestamp));
        self.highest = Some((offset.max(last_offset), time.max(header.max_timestamp)));
        if let Some((previous_position, previous)) = self.previous {
            let is_consecutive = expected == header.base_offset;
            self.is_out_of_place |= previous_position == 0 && is_wrong_start(segment, &previous, header)
                || is_consecutive && !segment.can_hold(&previous) && !segment.can_hold(header);
        }
        // A batch has "moved" if damage has changed its base offset: that is one bit off, or out of the segment's
        // range. Such a batch contradicts every file, but says nothing against the batches around it.
        let may_have_moved = self.previous.is_some_and(|(_, previous)| {
            differ_in_one_bit(header.base_offset.0, expected.0) && segment.is_dense_at(expected)
                || expected != header.base_offset && segment.can_hold(&previous) && !segment.can_hold(header)
        });
        self.previous = Some((position, *header));
        let is_moved_first = position == 0
            && !segment.can_hold(header)
            && (0..64).any(|bit| {
                let base_offset = Offset(header.base_offset.0 ^ (1 << bit));
                segment.can_hold(&BatchHeader { base_offset, ..*header })
                    && (base_offset == expected || !segment.is_gapless)
            });
        if may_have_moved || is_moved_first {
            [self.index.misses, self.times.misses, self.snapshot.misses] = earlier_misses;
        }
        if may_have_moved {
            self.skip_damaged();
        }
    }

    /// Notes a damaged batch. The entries that describe it must not count against its neighbors.
    pub(super) fn skip_damaged(&mut self) {
        self.previous = None;
        self.unmatched_entry = None;
    }

    /// Counts the hits and misses of the snapshot entries whose last offset is in this batch.
    fn add_snapshot(&mut self, segment: &SegmentContext, header: &BatchHeader) {
        let is_data = header.records_count > 0 && !header.attributes.is_control();
        for entry in segment.producers_ending_in(header.base_offset, header.last_offset()) {
            let ends_here = entry.last_offset == header.last_offset();
            if describes(entry, header) {
                self.snapshot.hits += u32::from(ends_here);
            } else if is_data && !(ends_here && entry.producer_id == header.producer_id) {
                self.snapshot.misses += 1;
            }
        }
    }

    /// Counts a batch whose leader epoch the checkpoint lists for other offsets. Two of them put the run out of place.
    /// A run whose first batch fits the start of the segment is exempt.
    fn add_epoch(&mut self, segment: &SegmentContext, position: u64, header: &BatchHeader) {
        self.first_batch = self.first_batch.or((position == 0).then_some(*header));
        let epoch = header.partition_leader_epoch;
        if self.first_batch.is_none_or(|first| !segment.starts_with(&first))
            && let Some(listed) = segment.epoch_at(header.base_offset)
            && listed.epoch != epoch
            && segment.lists_epoch(epoch)
        {
            // The checkpoint may be the wrong one: a startup that reads a damaged epoch lists it, and starts the true
            // epoch too late. So a batch is excused if its epoch is above the listed one, or if the next segment does
            // not confirm the listed one. A run from byte 0 must also fit the segment's name and the next epoch.
            let may_be_true = match self.first_batch {
                Some(first) => {
                    first.base_offset == segment.base_offset
                        && epoch > listed.epoch
                        && segment.next_epoch.is_none_or(|next_epoch| epoch <= next_epoch)
                }
                None => epoch > listed.epoch || segment.next_epoch.is_none_or(|next_epoch| next_epoch < listed.epoch),
            };
            self.wrong_epoch_batches += u32::from(!may_be_true);
            self.is_out_of_place |= self.wrong_epoch_batches > 1;
        }
    }

    /// Counts a hit if an index entry names the last offset of this batch. An entry that points into the batch, or
    /// names a lower offset, is a miss.
    fn add_index(&mut self, segment: &SegmentContext, position: u64, header: &BatchHeader) {
        if let Some((entry_position, offset)) = index_entry_from(segment, position) {
            if entry_position == position {
                self.unmatched_entry = Some(offset);
            } else if entry_position < position + header.size() {
                self.index.misses += 1;
                self.misaligned += 1;
            }
        }
        if let Some(offset) = self.unmatched_entry.take_if(|offset| *offset <= header.last_offset()) {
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
            let is_late = entry.timestamp == header.max_timestamp && segment.absolute(entry.relative_offset) > last;
            // The cleaner lowers the timestamp of a batch only by removing some of its records.
            let is_other_batch = entry.timestamp > header.max_timestamp
                && segment.absolute(entry.relative_offset) == last
                && i64::from(header.records_count) == span(header);
            self.mistimed += u32::from(entry.timestamp < header.max_timestamp || is_late || is_other_batch);
        }
        if let Some(offset) = segment.time_index_offset(header) {
            self.times.hits += u32::from(offset == last);
            let distance = offset.0.wrapping_sub(last.0);
            // Older releases name a record in the batch. A distance of a power of two may be just one flipped bit.
            if (header.base_offset..=last).contains(&offset) || distance.unsigned_abs().is_power_of_two() {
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
    pub(super) fn end_run(&mut self, segment: &SegmentContext, position: u64) {
        if let Some(((_, offset), (_, last))) = index_entry_from(segment, position).zip(self.previous) {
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

    pub(super) fn files_for(&self) -> usize {
        [self.index, self.times, self.snapshot].iter().filter(|count| count.hits > count.misses).count()
    }

    /// Counts the files that speak against the batches. The segment names and the leader epochs count as one more.
    pub(super) fn files_against(&self) -> usize {
        let against = [self.index, self.times, self.snapshot].iter().filter(|count| count.misses > count.hits).count();
        against + usize::from(self.is_out_of_place)
    }
}

/// Checks whether a segment's first two batches contradict its name in a way that one wrong base offset cannot explain.
fn is_wrong_start(segment: &SegmentContext, first: &BatchHeader, second: &BatchHeader) -> bool {
    // Both are below the offset in the file name. Only a log's first segment (no `previous_epoch`) may start so.
    let starts_early = segment.previous_epoch.is_some()
        && first.base_offset < segment.base_offset
        && second.base_offset < segment.base_offset.plus(span(first));
    if first.next_offset() != second.base_offset || !segment.is_dense_at(segment.base_offset) {
        return starts_early;
    }
    // Kafka names a new segment after its first batch. Compaction explains a later start, but no other epoch.
    let has_other_epoch = |batch: &BatchHeader| {
        segment.listed_epoch(batch.base_offset).is_some_and(|listed| listed != batch.partition_leader_epoch)
    };
    let starts_late = first.base_offset > segment.base_offset
        && !first.attributes.is_control()
        && first.records_count > 0
        && segment.previous_epoch.is_some()
        && (segment.is_gapless || has_other_epoch(first) && has_other_epoch(second));
    // The cleaner drops an entry of the transaction index together with its marker.
    let skipped = segment.base_offset..first.base_offset;
    let lacks_abort = segment.witnesses.aborts.first().is_some_and(|abort| skipped.contains(&abort.last_offset));
    starts_early || starts_late || lacks_abort
}

/// Returns the position and the offset of the first index entry at or after `position`.
fn index_entry_from(segment: &SegmentContext, position: u64) -> Option<(u64, Offset)> {
    let at = |position: i32| u64::from(position.unsigned_abs());
    let index = &segment.index;
    let entry = index.get(index.partition_point(|entry| at(entry.position) < position))?;
    Some((at(entry.position), segment.absolute(entry.relative_offset)))
}
