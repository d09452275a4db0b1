//! Checks that the batches of another copy are the ones that a damaged range held.
//!
//! Replicas hold identical batches, except where they diverged or were compacted differently.

use super::findings::offsets_text;
use crate::format::quantity::counted;
use crate::format::record_batch::{Batch, BatchHeader, CHECKED_FROM, HEADER_LEN};
use crate::log::{DamagedRange, SegmentContext, SegmentSource};
use crate::terms::Offset;

/// How many bytes are asked for at once past the end of a truncated file.
const REFILL_READ: u64 = 1 << 20;

/// The role of one of the donor's batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DonorBatch {
    /// It comes before the range.
    Before,
    /// It is part of the repair.
    Inside,
    /// It comes after the range, so no more batches are needed.
    After,
}

/// The comparison of one range with one donor. An error says how the donor differs.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(crate) struct DonorCheck<'a> {
    segment: &'a SegmentContext,
    range: &'a DamagedRange,
    /// The valid batches before and after the range. They may be in other segments.
    neighbors: [Option<BatchHeader>; 2],
    next_offset: Offset,
    copied: u64,
    has_neighbor: bool,
    has_checksum: bool,
    /// Whether the copied batches have a gap, as where the donor's own damage was skipped.
    is_discontinuous: bool,
}

impl<'a> DonorCheck<'a> {
    pub(crate) fn new(
        segment: &'a SegmentContext,
        range: &'a DamagedRange,
        neighbors: [Option<BatchHeader>; 2],
    ) -> Self {
        Self {
            segment,
            range,
            neighbors,
            next_offset: range.first_offset,
            copied: 0,
            has_neighbor: false,
            has_checksum: false,
            is_discontinuous: false,
        }
    }

    /// Returns how many bytes are still needed from `offset`: the rest of the range, and its neighbors.
    pub(crate) fn wanted_bytes(&self, offset: Offset) -> u64 {
        let neighbors = self.neighbors.iter().flatten();
        let ahead = neighbors.filter(|it| it.last_offset() >= offset);
        let refill = if self.is_short() { REFILL_READ } else { 0 };
        ahead.map(BatchHeader::size).sum::<u64>() + self.left().max(refill)
    }

    /// Returns the bytes of the range that no batch was copied for yet.
    fn left(&self) -> u64 {
        self.range.len.saturating_sub(self.copied)
    }

    /// Returns the offset that the range is known to reach: the next batch's, or else a checkpoint's.
    fn known_end(&self) -> Option<Offset> {
        let checkpoints = self.segment.checkpoints.into_iter().flatten();
        self.range.resume_offset.or(checkpoints.max())
    }

    /// Checks whether offsets are missing although the file ends, so that the copy may be longer than the range.
    ///
    /// In a compacted log, only the length would show that a donor has other batches.
    fn is_short(&self) -> bool {
        self.segment.is_gapless
            && self.range.after.is_none()
            && self.known_end().is_some_and(|it| self.next_offset < it)
    }

    /// Checks whether the rest of the range is the end of the log above all checkpoints, which is a torn tail.
    fn is_at_tail(&self) -> bool {
        self.range.resume_offset.is_none()
            && self.copied > 0
            && self.known_end().is_some_and(|it| it <= self.next_offset)
    }

    /// Checks the donor's next batch. `local` is the damaged segment.
    pub(crate) fn on_batch(
        &mut self,
        local: &mut impl SegmentSource,
        batch: Batch<'_>,
    ) -> Result<DonorBatch, String> {
        let header = batch.header();
        let offsets = || offsets_text([header.base_offset, header.last_offset()]);
        for ours in self.neighbors.iter().flatten() {
            if ours.base_offset <= header.last_offset() && header.base_offset <= ours.last_offset()
            {
                if ours != header {
                    return Err(format!(
                        "its batch at {} differs from the valid one here",
                        offsets()
                    ));
                }
                self.has_neighbor = true;
            }
        }
        if header.last_offset() < self.range.first_offset {
            return Ok(DonorBatch::Before);
        }
        let resume = self.range.resume_offset;
        if resume.map_or(self.left() == 0 && !self.is_short(), |it| {
            header.base_offset >= it
        }) {
            return Ok(DonorBatch::After);
        }
        match self.check_inside(local, batch) {
            Err(_) if self.is_at_tail() => return Ok(DonorBatch::After),
            checked => checked?,
        }
        self.copied += header.size();
        self.is_discontinuous |= header.base_offset != self.next_offset;
        self.next_offset = header.next_offset();
        Ok(DonorBatch::Inside)
    }

    /// Checks that a batch fits the next place in the range.
    fn check_inside(
        &mut self,
        local: &mut impl SegmentSource,
        batch: Batch<'_>,
    ) -> Result<(), String> {
        let (header, resume) = (batch.header(), self.range.resume_offset);
        let offsets = || offsets_text([header.base_offset, header.last_offset()]);
        if header.base_offset < self.next_offset
            || resume.is_some_and(|it| header.last_offset() >= it)
        {
            return Err(format!(
                "its batch at {} does not fit between the valid ones here",
                offsets()
            ));
        }
        let end = self.range.position + self.copied + header.size();
        let may_refill = self.is_short() && i32::try_from(end).is_ok();
        if header.size() > self.left() && !may_refill {
            let len = counted(self.range.len, "byte");
            return Err(format!(
                "its batches are longer than the {len} of the damaged range"
            ));
        }
        if !self.has_right_epoch(header) {
            return Err(format!(
                "its batch at {} has leader epoch {}, which contradicts leader-epoch-checkpoint here",
                offsets(),
                header.partition_leader_epoch
            ));
        }
        if !self.matches_remains(local, batch) {
            return Err(format!(
                "its batch at {} has other contents than the damaged one had, as after a different compaction",
                offsets()
            ));
        }
        Ok(())
    }

    /// Ends the comparison. Returns whether a damaged header still had the checksum of the donor's batch.
    pub(crate) fn finish(&self) -> Result<bool, String> {
        if self.left() > 0 && !self.is_at_tail() {
            return Err(format!(
                "it has {} of valid batches where the damaged range has {}",
                counted(self.copied, "byte"),
                self.range.len
            ));
        }
        if self.is_short() && (self.copied != self.range.len || self.copied == 0) {
            return Err(format!(
                "it has no valid batch at offset {}",
                self.next_offset
            ));
        }
        if self.is_discontinuous && self.copied > self.range.len {
            return Err("it lacks some of the missing offsets too".to_owned());
        }
        if !self.has_neighbor {
            return Err(
                "it has neither the batch before the damage nor the one after it".to_owned(),
            );
        }
        Ok(self.has_checksum)
    }

    fn has_right_epoch(&self, header: &BatchHeader) -> bool {
        let epoch = header.partition_leader_epoch;
        let [before, after] = self.neighbors.map(|it| Some(it?.partition_leader_epoch));
        // A startup can have spoiled the checkpoint. Two equal neighbors leave no choice.
        if before.is_some() && before == after {
            return before == Some(epoch);
        }
        let listed = self.segment.epoch_at(header.base_offset);
        listed.is_none_or(|it| it.epoch == epoch)
            && before.is_none_or(|it| it <= epoch)
            && after.is_none_or(|it| epoch <= it)
    }

    /// Compares a batch with what is left at its place. A damaged header contradicts nothing.
    fn matches_remains(&mut self, local: &mut impl SegmentSource, batch: Batch<'_>) -> bool {
        let (theirs, position) = (batch.header(), self.range.position + self.copied);
        let Some(ours) = BatchHeader::decode(local.read(position, HEADER_LEN as u64)) else {
            return true;
        };
        let has_same_bytes =
            |bytes: &[u8]| bytes.get(CHECKED_FROM..) == batch.bytes().get(CHECKED_FROM..);
        if ours.crc == theirs.crc || has_same_bytes(local.read(position, theirs.size())) {
            self.has_checksum = true;
            return true;
        }
        // The cleaner of each broker writes its own delete horizon in place of the base timestamp.
        let has_horizon = [&ours, theirs]
            .iter()
            .any(|it| it.attributes.has_delete_horizon());
        let mut expected = BatchHeader {
            crc: ours.crc,
            ..*theirs
        };
        if has_horizon && matches!(ours.attributes.0 ^ theirs.attributes.0, 0 | 0x40) {
            (expected.attributes, expected.base_timestamp) = (ours.attributes, ours.base_timestamp);
        }
        ours != expected
    }
}
