//! Finds the state of a [`SegmentScanner`] near the end of a segment, without reading most of the batches before it.
//!
//! This is valid only if the kernel has kept everything that Kafka wrote, which the caller must prove. Kafka's own
//! indexes then stand for the unread batches. The producers' state comes from the newest snapshot and from a sample of
//! the batches after it. `producers` proves that the sample has the last batch of every producer.

mod blocks;
mod producers;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};

use self::blocks::{Blocks, ReadRange};
use self::producers::ProducerSearch;
use super::parser::SegmentLimits;
use super::segment_scanner::SegmentScanner;
use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::format::offset_index;
use crate::format::producer_snapshot::SnapshotEntry;
use crate::format::record_batch::BatchHeader;
use crate::format::time_index::{self, TimeEntry};
use crate::format::zeros::len_before_zeros;
use crate::terms::{Offset, Timestamp};

/// A shortcut must spare this many bytes, or half of the segment. Less is not worth a check after the start.
const MIN_SKIPPED_BYTES: u64 = 8 << 20;
const PAGE_BYTES: usize = 4096;

/// Whether a recovery has left out a part of an unflushed segment, because only the broker's process had crashed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Shortcut {
    /// This many bytes were not read.
    Skipped(u64),
    /// The segment was read in full.
    Refused(FullReadReason),
}

/// Why a large unflushed segment is read in full. The names in JSON are a contract.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FullReadReason {
    /// The kernel does not show how long the volume has been mounted, or whether its writes have succeeded.
    Unsupported,
    /// The broker may have written the segment before the volume was mounted.
    Remounted,
    DiskError,
    /// The files are copies, or were changed after the broker had stopped.
    FilesChanged,
    /// Kafka was killed while it replaced, truncated or recovered the files.
    Interrupted,
    /// The batches that were read do not agree with the indexes, the snapshot or the leader epochs.
    Mismatch,
    /// The partition is damaged, or has lost records.
    Damage,
    Transactions,
    /// Batches have no sequence numbers, and no leader has confirmed that the partition has no producer state.
    PlainProducers,
    /// Too many producers have started or stopped to find them all in a sample.
    ManyProducers,
}

/// An unflushed segment of a broker whose process has crashed, with the small files of its partition.
pub(crate) struct CrashedSegment<'a> {
    pub(crate) base_offset: Offset,
    pub(crate) file_len: u64,
    /// The length of the file up to its preallocated hole.
    pub(crate) data_len: u64,
    pub(crate) limits: SegmentLimits,
    pub(crate) offset_index: &'a [u8],
    pub(crate) time_index: &'a [u8],
    pub(crate) epochs: &'a [EpochEntry],
    /// The producers at the base offset.
    pub(crate) first_producers: &'a [SnapshotEntry],
    /// The offset of the newest snapshot from the base offset to the end of the segment.
    pub(crate) snapshot_offset: Offset,
    pub(crate) snapshot: &'a [SnapshotEntry],
    /// Why the batches after that snapshot must be read, if it has any after it.
    pub(crate) doubt_after_snapshot: Option<FullReadReason>,
    pub(crate) high_watermark: Offset,
    /// Asks whether a running leader has the batches below the high watermark, and knows no producer of the partition.
    pub(crate) leader_knows_no_producer: &'a dyn Fn() -> bool,
}

/// A scanner that continues after the skipped batches.
#[derive(Debug)]
pub(crate) struct SkippedPrefix {
    pub(crate) scanner: SegmentScanner,
    pub(crate) skipped_bytes: u64,
}

impl CrashedSegment<'_> {
    /// Reads a sample of the segment, and returns a scanner for its end.
    pub(crate) fn skip_prefix(&self, read: ReadRange<'_>) -> Result<SkippedPrefix, FullReadReason> {
        let times = self.time_entries()?;
        let mut blocks = Blocks::new(self.base_offset, self.data_len, self.offset_index, read)?;
        let last_block = blocks.last();
        let starts_at_base = blocks.read(0)?.first().is_some_and(|batch| batch.base_offset == self.base_offset);
        if !starts_at_base {
            return Err(FullReadReason::Mismatch);
        }
        let (first_unproved, why) = self.prove_producers(&mut blocks)?;
        let resume_block = first_unproved.min(last_block);
        // The block before it shows whether the time index is up to date.
        blocks.read(resume_block.saturating_sub(1))?;
        let next_batch = *blocks.read(resume_block)?.first().ok_or(FullReadReason::Mismatch)?;
        let kept_times = self.kept_time_entries(&times, &mut blocks, next_batch.base_offset)?;
        if !blocks.batches().all(|batch| batch.base_offset > next_batch.base_offset || self.has_epoch_of(batch)) {
            return Err(FullReadReason::Mismatch);
        }
        let skipped_bytes = blocks.unread_bytes_before(resume_block);
        if skipped_bytes < MIN_SKIPPED_BYTES.min(self.data_len / 2) {
            return Err(why);
        }
        let scanner = self.scanner_at(&blocks, resume_block, &next_batch, kept_times)?;
        Ok(SkippedPrefix { scanner, skipped_bytes })
    }

    /// Returns the first block from which the producers' state needs every batch, and the reason for that.
    fn prove_producers(&self, blocks: &mut Blocks<'_>) -> Result<(usize, FullReadReason), FullReadReason> {
        let last_block = blocks.last();
        let last_batches = blocks.read(last_block)?;
        let end_offset = last_batches.last().ok_or(FullReadReason::Mismatch)?.next_offset();
        let has_plain_batch = last_batches.iter().any(|batch| !batch.producer_id.is_some());
        if self.hides_transactions() {
            return Err(FullReadReason::Transactions);
        }
        if self.snapshot_offset == end_offset {
            return Ok((last_block, FullReadReason::Mismatch));
        }
        if let Some(doubt) = self.doubt_after_snapshot {
            return Err(doubt);
        }
        let (snapshot_block, batch) = blocks.find(self.snapshot_offset)?;
        if batch.base_offset != self.snapshot_offset {
            return Err(FullReadReason::Mismatch);
        }
        if has_plain_batch {
            let first_unproved = if self.has_no_producers(blocks, end_offset)? { last_block } else { snapshot_block };
            return Ok((first_unproved, FullReadReason::PlainProducers));
        }
        ProducerSearch::new(self.snapshot, self.snapshot_offset, snapshot_block).run(blocks)
    }

    /// Checks whether transactions may have begun or ended before the newest snapshot. Only their batches show how.
    fn hides_transactions(&self) -> bool {
        if self.snapshot_offset == self.base_offset {
            return false;
        }
        let is_open = |producer: &SnapshotEntry| producer.current_txn_first_offset.is_some_and(|first| first.0 >= 0);
        self.first_producers.iter().any(is_open)
            || self.snapshot.iter().any(|producer| is_open(producer) || producer.coordinator_epoch >= 0)
    }

    /// Checks that the partition has no producer state. The leader vouches only for the batches below the high watermark.
    fn has_no_producers(&self, blocks: &mut Blocks<'_>, end_offset: Offset) -> Result<bool, FullReadReason> {
        if !self.snapshot.is_empty() || !self.first_producers.is_empty() || !(self.leader_knows_no_producer)() {
            return Ok(false);
        }
        let first_unconfirmed = self.high_watermark.clamp(self.base_offset, end_offset.plus(-1));
        for number in blocks.find(first_unconfirmed)?.0..blocks.last() {
            if blocks.is_sample_full() {
                return Ok(false);
            }
            blocks.read(number)?;
        }
        Ok(blocks.batches().all(|batch| !batch.producer_id.is_some()))
    }

    /// Returns the entries of the time index, if both of their fields rise.
    fn time_entries(&self) -> Result<Vec<TimeEntry>, FullReadReason> {
        let len = len_before_zeros(self.time_index).next_multiple_of(time_index::ENTRY_LEN);
        // On a full volume, Kafka runs on without the entries that need a new page.
        let may_lack_entries = len > 0 && len.next_multiple_of(PAGE_BYTES) - len < time_index::ENTRY_LEN;
        let entries: Vec<_> = time_index::decode(self.time_index).take(len / time_index::ENTRY_LEN).collect();
        let rises = entries.is_sorted_by(|a, b| a.timestamp < b.timestamp && a.relative_offset < b.relative_offset);
        if may_lack_entries || !rises { Err(FullReadReason::Mismatch) } else { Ok(entries) }
    }

    /// Returns the time entries of the batches below `end`, if the last one has the largest timestamp among them.
    fn kept_time_entries<'t>(
        &self,
        entries: &'t [TimeEntry],
        blocks: &mut Blocks<'_>,
        end: Offset,
    ) -> Result<&'t [TimeEntry], FullReadReason> {
        let count = entries.partition_point(|entry| self.offset_of(entry.relative_offset) < end);
        let (kept, later) = entries.split_at(count);
        let mut largest = Timestamp::NONE;
        if let Some(last) = kept.last() {
            let (_, batch) = blocks.find(self.offset_of(last.relative_offset))?;
            if batch.max_timestamp != last.timestamp {
                return Err(FullReadReason::Mismatch);
            }
            largest = last.timestamp;
        }
        // A batch without an index entry of its own gets no time entry if the next indexed batch has a later timestamp.
        let last_indexed = blocks.last_indexed_before(end);
        let bound_of = |batch: &BatchHeader| match later.first() {
            Some(next) if Some(batch.base_offset) > last_indexed => next.timestamp,
            _ => largest,
        };
        let mut earlier = blocks.batches().take_while(|batch| batch.base_offset < end);
        if earlier.any(|batch| batch.max_timestamp > bound_of(batch)) {
            return Err(FullReadReason::Mismatch);
        }
        Ok(kept)
    }

    /// Checks that the checkpoint has a batch's leader epoch. Kafka drops the entries below the log start offset.
    fn has_epoch_of(&self, batch: &BatchHeader) -> bool {
        let started = self.epochs.partition_point(|entry| entry.start_offset <= batch.base_offset);
        match started.checked_sub(1).and_then(|number| self.epochs.get(number)) {
            Some(entry) => entry.epoch == batch.partition_leader_epoch,
            None => self.epochs.first().is_some_and(|first| batch.partition_leader_epoch <= first.epoch),
        }
    }

    fn offset_of(&self, relative_offset: i32) -> Offset {
        self.base_offset.plus(relative_offset.into())
    }

    /// Returns a scanner as it would be before `next_batch`, which is the first of block `number`.
    fn scanner_at(
        &self,
        blocks: &Blocks<'_>,
        number: usize,
        next_batch: &BatchHeader,
        times: &[TimeEntry],
    ) -> Result<SegmentScanner, FullReadReason> {
        let next_offset = next_batch.base_offset;
        let mut scanner = SegmentScanner::summarizing(self.base_offset, self.file_len, self.limits);
        scanner.position = blocks.start(number);
        scanner.next_offset = next_offset;
        scanner.largest_next_offset = next_offset;
        scanner.producer_end = Some(next_offset);
        scanner.records = next_offset.0.abs_diff(self.base_offset.0);
        scanner.highest_epoch = next_batch.partition_leader_epoch;

        let index = &mut scanner.index;
        let offsets = blocks.entries_before(number);
        index.offset_entries = offset_index::encode(offsets);
        if let Some(last) = offsets.last() {
            index.last_indexed_position = u64::from(last.position.unsigned_abs());
            index.last_offset = Some(self.offset_of(last.relative_offset));
        }
        index.time_entries = time_index::encode(times);
        if let Some(last) = times.last() {
            let offset = self.offset_of(last.relative_offset);
            index.last_time = Some((last.timestamp, offset));
            index.on_timestamp(last.timestamp, offset);
        }

        let offsets = self.base_offset..next_offset;
        let sampled = blocks.batches().filter(|batch| batch.base_offset >= self.snapshot_offset);
        let events = producers::last_batches(self.snapshot, sampled, &offsets);
        scanner.producers.restore(events, &[]).ok_or(FullReadReason::Mismatch)?;
        Ok(scanner)
    }
}
