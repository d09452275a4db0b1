//! What is known about a segment without reading its batches.

use std::sync::Arc;

use super::Witnesses;
use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::format::offset_index::OffsetEntry;
use crate::format::record_batch::BatchHeader;
use crate::terms::{LeaderEpoch, Offset};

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

    /// Checks whether a batch has the segment's base offset, and no other epoch is listed for that.
    pub(super) fn starts_with(&self, header: &BatchHeader) -> bool {
        let listed = self.epoch_at(self.base_offset);
        header.base_offset == self.base_offset
            && listed.is_none_or(|entry| entry.epoch == header.partition_leader_epoch)
    }

    pub(super) fn lists_epoch(&self, epoch: LeaderEpoch) -> bool {
        let found = self.epochs.binary_search_by_key(&epoch, |entry| entry.epoch);
        found.is_ok()
    }

    /// Checks whether the index has an entry for this batch.
    pub(super) fn indexes(&self, position: u64, header: &BatchHeader) -> bool {
        let found = i32::try_from(position).ok().and_then(|position| {
            let at = self.index.binary_search_by_key(&position, |entry| entry.position);
            self.index.get(at.ok()?)
        });
        // An entry can name the last offset of several batches that were appended together.
        found.is_some_and(|entry| self.base_offset.plus(i64::from(entry.relative_offset)) >= header.base_offset)
    }

    /// Checks whether this segment can hold the offsets of a batch.
    pub(super) fn can_hold(&self, header: &BatchHeader) -> bool {
        let relative = header.base_offset.0.checked_sub(self.base_offset.0);
        let last = relative.and_then(|first| first.checked_add(i64::from(header.last_offset_delta)));
        last.is_some_and(|last| (0..=i64::from(i32::MAX)).contains(&last))
            && self.next_base.is_none_or(|next_base| header.last_offset() < next_base)
    }
}
