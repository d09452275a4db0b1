//! Checks that a *donor* (another replica or a backup) has the very batches that a damaged byte *range* of the local
//! log held, before `krescue salvage` copies them in. The *neighbors* are the valid batches around the range. The
//! *checkpoints* are the log's recovery point and high watermark. A log *is dense at* an offset if no compaction is
//! known from there on. A *torn tail* is a partial write at the log's end that no checkpoint covers.
//!
//! Replicas hold identical batches, except where they diverged or were compacted differently. Each broker also
//! stamps its own delete horizon on a batch with a tombstone, which changes the batch's bytes but not its records.

use super::findings::offsets_text;
use crate::format::checksum::crc32c_append;
use crate::format::quantity::counted;
use crate::format::record::{Records, plain_records};
use crate::format::record_batch::{Batch, BatchHeader, CHECKED_FROM, HEADER_LEN};
use crate::log::{DamagedRange, SegmentContext, SegmentSource, header_at, shows_compaction};
use crate::terms::{Offset, limits};

/// How many bytes are asked for at once past the end of a truncated file.
const READ_PAST_END_BYTES: u64 = 1 << 20;

/// How many bytes of a record's timestamp a delete horizon can add or save.
const MAX_HORIZON_BYTES: u64 = 10;

/// A valid batch next to a damaged range.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Neighbor {
    pub(crate) header: BatchHeader,
    /// The checksum of its decoded records; `None` if they were not read.
    records_crc: Option<u32>,
}

impl Neighbor {
    /// Describes a batch. `bytes` are the whole batch, or empty.
    pub(crate) fn new(header: BatchHeader, bytes: &[u8]) -> Self {
        Self { header, records_crc: records_checksum(&header, bytes) }
    }

    /// Checks whether the donor's `batch` equals this one, apart from a delete horizon.
    fn has_records_of(&self, batch: Batch<'_>) -> bool {
        let theirs = batch.header();
        self.header == *theirs
            || differ_only_in_horizon(&self.header, theirs)
                && (self.records_crc).is_none_or(|checksum| Some(checksum) == records_checksum(theirs, batch.bytes()))
    }
}

/// Returns a checksum of the decoded records, which a delete horizon does not change.
fn records_checksum(header: &BatchHeader, batch: &[u8]) -> Option<u32> {
    let plain = plain_records(header, batch.get(HEADER_LEN..)?, limits::CORRECTED_RECORDS.len()).ok()?;
    Records::new(header, &plain).try_fold(0, |crc, record| {
        let record = record.ok()?;
        let numbers = [record.offset.0, record.timestamp.0].map(i64::to_be_bytes);
        let headers = record.headers().flat_map(|(name, value)| [Some(name), value]);
        let fields = [Some(numbers.as_flattened()), record.key, record.value];
        Some(fields.into_iter().chain(headers).fold(crc, |crc, field| {
            let len = field.map_or(u64::MAX, |bytes| bytes.len() as u64);
            crc32c_append(crc32c_append(crc, &len.to_be_bytes()), field.unwrap_or_default())
        }))
    })
}

/// Checks whether two headers are equal apart from what a delete horizon changes.
fn differ_only_in_horizon(ours: &BatchHeader, theirs: &BatchHeader) -> bool {
    let restamped = BatchHeader {
        batch_length: ours.batch_length,
        crc: ours.crc,
        attributes: ours.attributes,
        base_timestamp: ours.base_timestamp,
        ..*theirs
    };
    (ours.attributes.has_delete_horizon() || theirs.attributes.has_delete_horizon())
        && ours.attributes.without_delete_horizon().0 == theirs.attributes.without_delete_horizon().0
        && *ours == restamped
}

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
    /// Its `resume_offset` is where valid batches go on, or `None` at the end of the log. Its `next_batch` is `None` if
    /// it reaches the end of its file.
    range: &'a DamagedRange,
    /// The valid batches before and after the range. They may be in other segments.
    neighbors: [Option<Neighbor>; 2],
    /// The offset after the batches that were copied so far.
    next_offset: Offset,
    /// The bytes of the range that the copied batches replace.
    copied_bytes: u64,
    /// By how many bytes the copied batches can differ from those, because of their delete horizons.
    horizon_slack: u64,
    /// Whether the partition has no other replica, from which the donor could have diverged.
    is_only_copy: bool,
    /// Whether the copy continues past the checkpoints, to the end of the donor's matching batches.
    copies_to_donors_end: bool,
    /// Whether the donor has shown a batch that equals a neighbor, which ties its log to this one.
    has_matched_neighbor: bool,
    /// Whether `leader-epoch-checkpoint` lists the epoch of the last copied batch.
    has_listed_epoch: bool,
    /// Whether a damaged batch still had the checksum or the checksummed bytes of the donor's batch.
    has_matched_checksum: bool,
    /// Whether the copied batches have a gap, as where the donor's own damage was skipped.
    has_offset_gap: bool,
}

impl<'a> DonorCheck<'a> {
    pub(crate) fn new(
        segment: &'a SegmentContext,
        range: &'a DamagedRange,
        neighbors: [Option<Neighbor>; 2],
        is_only_copy: bool,
    ) -> Self {
        Self {
            segment,
            range,
            neighbors,
            next_offset: range.first_offset,
            copied_bytes: 0,
            horizon_slack: 0,
            is_only_copy,
            copies_to_donors_end: false,
            has_matched_neighbor: false,
            has_listed_epoch: false,
            has_matched_checksum: false,
            has_offset_gap: false,
        }
    }

    /// Copies up to the donor's end if this log has lost every byte. The checkpoints would omit the newest records.
    pub(crate) fn until_donors_end(self) -> Self {
        let has_lost_all = self.covers_whole_log() && self.range.len == 0 && self.range.resume_offset.is_none();
        Self { copies_to_donors_end: has_lost_all, ..self }
    }

    fn covers_whole_log(&self) -> bool {
        self.neighbors.iter().all(Option::is_none)
    }

    /// Checks whether the copy may be longer than the range, because the file has lost its end and is not compacted.
    fn may_exceed_range(&self) -> bool {
        self.lacks_offsets_at_end() || self.copies_to_donors_end && self.segment.is_dense_at(self.range.first_offset)
    }

    /// Returns how many bytes are still needed from `offset`: the rest of the range, and its neighbors.
    pub(crate) fn bytes_needed_from(&self, offset: Offset) -> u64 {
        let neighbors = self.neighbors.iter().flatten().map(|neighbor| &neighbor.header);
        let ahead = neighbors.filter(|header| header.last_offset() >= offset);
        let refill = if self.may_exceed_range() { READ_PAST_END_BYTES } else { 0 };
        ahead.map(BatchHeader::size).sum::<u64>() + self.uncopied_bytes().max(refill)
    }

    fn uncopied_bytes(&self) -> u64 {
        self.range.len.saturating_sub(self.copied_bytes)
    }

    /// Returns the offset that the range is known to reach: the next batch's, or else a checkpoint's.
    fn known_end(&self) -> Option<Offset> {
        let checkpoints = self.segment.checkpoints.into_iter().flatten();
        self.range.resume_offset.or(checkpoints.max())
    }

    /// Checks whether offsets are missing although the file ends, so that the copy may be longer than the range.
    ///
    /// This never holds in the compacted part of a log, where only the range's length shows that a donor differs.
    fn lacks_offsets_at_end(&self) -> bool {
        self.segment.is_dense_at(self.range.first_offset)
            && self.range.next_batch.is_none()
            && self.known_end().is_some_and(|end| self.next_offset < end)
    }

    /// Checks whether the rest of the range is the end of the log above all checkpoints, which is a torn tail.
    fn rest_is_torn_tail(&self) -> bool {
        self.range.resume_offset.is_none()
            && self.copied_bytes > 0
            && self.known_end().is_some_and(|end| end <= self.next_offset)
    }

    /// Checks the donor's next batch, and returns whether it is before, inside or after the damaged range. A batch at a
    /// neighbor's offsets must have that neighbor's records. `local` is the damaged segment.
    pub(crate) fn check_batch(
        &mut self,
        local: &mut impl SegmentSource,
        batch: Batch<'_>,
    ) -> Result<DonorBatch, String> {
        let header = batch.header();
        let offsets = || offsets_text([header.base_offset, header.last_offset()]);
        for neighbor in self.neighbors.iter().flatten() {
            let ours = &neighbor.header;
            if ours.base_offset <= header.last_offset() && header.base_offset <= ours.last_offset() {
                if !neighbor.has_records_of(batch) {
                    return Err(format!("its batch at {} differs from the valid one here", offsets()));
                }
                self.has_matched_neighbor = true;
            }
        }
        if header.last_offset() < self.range.first_offset {
            return Ok(DonorBatch::Before);
        }
        let is_filled = self.uncopied_bytes() == 0 && !self.may_exceed_range();
        if self.range.resume_offset.map_or(is_filled, |offset| header.base_offset >= offset) {
            return Ok(DonorBatch::After);
        }
        // The donor skips offsets before this batch, or has compacted records away (`shows_compaction`).
        let has_gap = header.base_offset != self.next_offset || shows_compaction(header, self.next_offset);
        if has_gap && self.copies_to_donors_end && self.rest_is_torn_tail() {
            return Ok(DonorBatch::After);
        }
        self.copied_bytes += match self.check_inside(local, batch) {
            // All checkpointed offsets are restored, so a mismatch only ends the copy.
            Err(_) if self.rest_is_torn_tail() => return Ok(DonorBatch::After),
            checked => checked?,
        };
        self.has_offset_gap |= has_gap;
        self.has_listed_epoch = self.segment.epoch_at(header.base_offset).is_some();
        self.next_offset = header.next_offset();
        Ok(DonorBatch::Inside)
    }

    /// Checks that a batch fits the next place in the range, and returns the size that it had here.
    fn check_inside(&mut self, local: &mut impl SegmentSource, batch: Batch<'_>) -> Result<u64, String> {
        let header = batch.header();
        let resume = self.range.resume_offset;
        let offsets = || offsets_text([header.base_offset, header.last_offset()]);
        if header.base_offset < self.next_offset || resume.is_some_and(|offset| header.last_offset() >= offset) {
            return Err(format!("its batch at {} does not fit between the valid ones here", offsets()));
        }
        let end = self.range.position + self.copied_bytes + header.size();
        // A file that has lost its end may grow, up to Kafka's 2 GiB limit for a segment.
        let may_refill = self.may_exceed_range() && i32::try_from(end).is_ok();
        // If the local header differs only in its delete horizon (`restamped`), its size counts and not the donor's.
        let damaged_header = header_at(local, self.range.position + self.copied_bytes);
        let restamped = damaged_header.filter(|own| differ_only_in_horizon(own, header));
        let batch_slack = u64::from(header.records_count.unsigned_abs()) * MAX_HORIZON_BYTES;
        if header.attributes.has_delete_horizon() || restamped.is_some() {
            self.horizon_slack += batch_slack;
        }
        let local_size = restamped.map(|own| own.size()).filter(|size| size.abs_diff(header.size()) <= batch_slack);
        let size = local_size.unwrap_or(header.size());
        if size > self.uncopied_bytes() + self.horizon_slack && !may_refill {
            if !self.segment.is_dense_at(self.range.first_offset) && self.range.next_batch.is_none() {
                return Err(
                    "the missing batches are in the compacted part of the log, where replicas can differ".to_owned()
                );
            }
            let len = counted(self.range.len, "byte");
            return Err(format!("its batches are longer than the {len} of the damaged range"));
        }
        if !self.has_right_epoch(header) {
            return Err(format!(
                "its batch at {} has leader epoch {}, which contradicts leader-epoch-checkpoint here",
                offsets(),
                header.partition_leader_epoch
            ));
        }
        if !self.agrees_with_damaged_bytes(local, batch) && restamped.is_none() {
            return Err(format!(
                "its batch at {} has other contents than the damaged one had, as after a different compaction",
                offsets()
            ));
        }
        Ok(size)
    }

    /// Returns the bytes left after the copied batches if they are a torn tail, and not another file's contents.
    pub(crate) fn torn_tail_bytes(&self) -> u64 {
        // The range may start with another file's bytes (`starts_foreign`), unless a checksum has tied it to this log.
        let is_foreign = self.range.starts_foreign() && !self.has_matched_checksum;
        if self.rest_is_torn_tail() && !is_foreign { self.uncopied_bytes() } else { 0 }
    }

    /// Ends the comparison. It fails unless the copied batches fill the range and something ties the donor to this log.
    /// Returns whether a damaged header still had the checksum of the donor's batch.
    pub(crate) fn finish(&self) -> Result<bool, String> {
        if self.uncopied_bytes() > self.horizon_slack && !self.rest_is_torn_tail() {
            return Err(format!(
                "it has {} of valid batches where the damaged range has {}",
                counted(self.copied_bytes, "byte"),
                self.range.len
            ));
        }
        // Offsets may stay missing only if the copy has replaced exactly the damaged bytes.
        if self.lacks_offsets_at_end() && (self.copied_bytes != self.range.len || self.copied_bytes == 0) {
            return Err(format!("it has no valid batch at offset {}", self.next_offset));
        }
        if self.has_offset_gap && self.copied_bytes > self.range.len + self.horizon_slack {
            return Err("it lacks some of the missing offsets too".to_owned());
        }
        if self.copied_bytes == 0 {
            return Err("the missing offsets are compacted here, so its batches can differ".to_owned());
        }
        // Replicas that have the same leader epoch at an offset are equal up to it.
        if self.covers_whole_log() && !self.has_listed_epoch && !self.is_only_copy {
            return Err("this replica has no valid batch and no leader epoch to compare it with".to_owned());
        }
        if !self.covers_whole_log() && !self.has_matched_neighbor {
            return Err("it has neither the batch before the damage nor the one after it".to_owned());
        }
        Ok(self.has_matched_checksum)
    }

    /// Checks that the batch's leader epoch fits between the neighbors' and agrees with `leader-epoch-checkpoint`.
    fn has_right_epoch(&self, header: &BatchHeader) -> bool {
        let epoch = header.partition_leader_epoch;
        let [before, after] = self.neighbors.map(|neighbor| Some(neighbor?.header.partition_leader_epoch));
        // Kafka may have put a corrupt epoch into that file at startup, so two equal neighbors overrule it.
        if before.is_some() && before == after {
            return before == Some(epoch);
        }
        let listed = self.segment.epoch_at(header.base_offset);
        listed.is_none_or(|entry| entry.epoch == epoch)
            && before.is_none_or(|before| before <= epoch)
            && after.is_none_or(|after| epoch <= after)
    }

    /// Checks that the damaged bytes at the batch's place do not contradict it. They do if their header is equal but
    /// for the checksum, and the contents differ: the donor then has other records, as after a different compaction.
    fn agrees_with_damaged_bytes(&mut self, local: &mut impl SegmentSource, batch: Batch<'_>) -> bool {
        let theirs = batch.header();
        let position = self.range.position + self.copied_bytes;
        let Some(ours) = BatchHeader::decode(local.read(position, HEADER_LEN as u64)) else {
            return true;
        };
        // `CHECKED_FROM` is the first byte that a batch's CRC covers.
        let has_same_bytes = |bytes: &[u8]| bytes.get(CHECKED_FROM..) == batch.bytes().get(CHECKED_FROM..);
        if ours.crc == theirs.crc || has_same_bytes(local.read(position, theirs.size())) {
            self.has_matched_checksum = true;
            return true;
        }
        ours != BatchHeader { crc: ours.crc, ..*theirs }
    }
}
