//! Speeds up the recovery after a crash of only Kafka's process. This *shortcut* finds the state of a
//! [`SegmentScanner`] near the end of a segment, without reading most of the batches before it.
//!
//! This is valid only if the kernel has kept everything that Kafka wrote, which the caller must prove. Kafka's own
//! indexes then stand for the unread batches. The segment is divided into [`Blocks`] at the entries of its offset
//! index, and only single blocks are read and checked.
//!
//! The producers' state comes from the newest snapshot and from a sample of the blocks after it. The sample grows until
//! its sequence numbers prove that it has the last batch of every producer. An idempotent producer spends one sequence
//! number for each offset. Suppose that 1,000 offsets were not read, and that the producers of the next batches have
//! spent 1,000 sequence numbers since they were last seen. Then no other producer has written in between. A choice by
//! time would not be safe: Kafka duplicates the retries of a producer that it has forgotten, and librdkafka fails if
//! Kafka has an old sequence number.

use std::ops::Range;

use foldhash::{HashMap, HashSet};
use serde::{Deserialize, Serialize};

use super::parser::SegmentLimits;
use super::segment_scanner::SegmentScanner;
use crate::format::leader_epoch_checkpoint::EpochEntry;
use crate::format::offset_index::{self, OffsetEntry};
use crate::format::producer_snapshot::SnapshotEntry;
use crate::format::record_batch::{BatchHeader, MAGIC, UncheckedBatch};
use crate::format::time_index::{self, TimeEntry};
use crate::format::zeros::len_before_zeros;
use crate::log::producer_events::{DataRun, ProducerEvent};
use crate::terms::{Offset, Order, ProducerEpoch, ProducerId, Timestamp};

/// A shortcut must skip this many bytes, or half of the segment. Skipped bytes have to be checked for damage once the
/// broker is running, and a smaller saving is not worth that.
const MIN_SKIPPED_BYTES: u64 = 8 << 20;
const PAGE_BYTES: usize = 4096;

const MIN_BLOCK_BYTES: u64 = 64 << 10;
/// A larger block means that the index lacks entries.
const MAX_BLOCK_BYTES: u64 = 64 << 20;
/// A truncation leaves stale entries at the end of an index, so the last block checks at least this many.
const LAST_BLOCK_ENTRIES: usize = 3;
/// A sample reads at most one part in this many of the segment, and keeps at most `MAX_SAMPLED_BATCHES` headers.
const SAMPLE_DIVISOR: u64 = 4;
const MAX_SAMPLED_BATCHES: usize = 200_000;

/// `LastBatchSearch::run` gives up after this many probes.
const MAX_PROBES: usize = 200;
/// Sequence numbers wrap to 0 here.
const SEQUENCE_MODULUS: i64 = 1 << 31;

/// Whether a recovery has left out a part of an unflushed segment, because only the broker's process had crashed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Shortcut {
    /// This many bytes were not read.
    Skipped(u64),
    /// The segment was read in full.
    Refused(FullReadReason),
}

/// Why a large unflushed segment is [read in full](process-crash.md#when-krescue-reads-everything).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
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
    /// Why the batches after that snapshot cannot be trusted unread, such as a remount since they were written.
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
    /// Reads a sample of the segment, and returns a scanner that continues near its end. The error says why the whole
    /// segment must be read, such as a sample that contradicts the indexes or the leader epochs.
    pub(crate) fn skip_prefix(&self, read: ReadRange<'_>) -> Result<SkippedPrefix, FullReadReason> {
        let times = self.time_entries()?;
        let mut blocks = Blocks::new(self.base_offset, self.data_len, self.offset_index, read)?;
        let last_block = blocks.last_number();
        let starts_at_base = blocks.read(0)?.first().is_some_and(|batch| batch.base_offset == self.base_offset);
        if !starts_at_base {
            return Err(FullReadReason::Mismatch);
        }
        let (first_unproved, reason_if_too_little) = self.prove_producers(&mut blocks)?;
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
            return Err(reason_if_too_little);
        }
        let scanner = self.scanner_at(&blocks, resume_block, &next_batch, kept_times)?;
        Ok(SkippedPrefix { scanner, skipped_bytes })
    }

    /// Returns the first block from which every batch must be read to know the producers' state, and the reason to
    /// report if too little is skipped. An error means that the whole segment must be read.
    fn prove_producers(&self, blocks: &mut Blocks<'_>) -> Result<(usize, FullReadReason), FullReadReason> {
        let last_block = blocks.last_number();
        let last_batches = blocks.read(last_block)?;
        let end_offset = last_batches.last().ok_or(FullReadReason::Mismatch)?.next_offset();
        let lacks_producer_id = last_batches.iter().any(|batch| !batch.producer_id.is_some());
        if self.hides_transactions() {
            return Err(FullReadReason::Transactions);
        }
        // The snapshot has every producer. If too little is skipped all the same, the report calls that a mismatch.
        if self.snapshot_offset == end_offset {
            return Ok((last_block, FullReadReason::Mismatch));
        }
        if let Some(doubt) = self.doubt_after_snapshot {
            return Err(doubt);
        }
        let (snapshot_block, batch) = blocks.find_batch(self.snapshot_offset)?;
        if batch.base_offset != self.snapshot_offset {
            return Err(FullReadReason::Mismatch);
        }
        if lacks_producer_id {
            let first_unproved = if self.has_no_producers(blocks, end_offset)? { last_block } else { snapshot_block };
            return Ok((first_unproved, FullReadReason::PlainProducers));
        }
        LastBatchSearch::new(self.snapshot, self.snapshot_offset, snapshot_block).run(blocks)
    }

    /// Checks whether transactions may have begun or ended before the newest snapshot. Only their batches show how. A
    /// producer has a `coordinator_epoch` once a transaction marker was written for it.
    fn hides_transactions(&self) -> bool {
        if self.snapshot_offset == self.base_offset {
            return false;
        }
        self.first_producers.iter().any(has_open_transaction)
            || self.snapshot.iter().any(|producer| has_open_transaction(producer) || producer.coordinator_epoch >= 0)
    }

    /// Checks that the partition has no producer state. The leader's answer covers only the batches below the high
    /// watermark, so the later ones are read.
    fn has_no_producers(&self, blocks: &mut Blocks<'_>, end_offset: Offset) -> Result<bool, FullReadReason> {
        if !self.snapshot.is_empty() || !self.first_producers.is_empty() || !(self.leader_knows_no_producer)() {
            return Ok(false);
        }
        let first_unconfirmed = self.high_watermark.clamp(self.base_offset, end_offset.plus(-1));
        let (first_block, _) = blocks.find_batch(first_unconfirmed)?;
        for number in first_block..blocks.last_number() {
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
        // On a full volume, Kafka runs on without the entries that need a new page. So an index whose last page has no
        // room for another entry may be incomplete.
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
            let (_, batch) = blocks.find_batch(self.offset_of(last.relative_offset))?;
            if batch.max_timestamp != last.timestamp {
                return Err(FullReadReason::Mismatch);
            }
            largest = last.timestamp;
        }
        // No batch may be newer than the last kept time entry. The exception is a batch after the last offset index
        // entry before `end`: Kafka adds time entries only with offset entries, so the next time entry covers it.
        let last_indexed = blocks.last_indexed_before(end);
        let max_timestamp_of = |batch: &BatchHeader| match later.first() {
            Some(next) if Some(batch.base_offset) > last_indexed => next.timestamp,
            _ => largest,
        };
        let mut earlier = blocks.batches().take_while(|batch| batch.base_offset < end);
        if earlier.any(|batch| batch.max_timestamp > max_timestamp_of(batch)) {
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
        scanner.position = blocks.start_position(number);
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
        let events = last_batches(self.snapshot, sampled, &offsets);
        scanner.producers.restore(events, &[]).ok_or(FullReadReason::Mismatch)?;
        Ok(scanner)
    }
}

/// Returns the bytes of a range of the segment; `None` if they cannot be read.
pub(crate) type ReadRange<'a> = &'a mut dyn FnMut(Range<u64>) -> Option<Vec<u8>>;

/// The bytes of a segment between two entries of its offset index.
struct IndexedBlock {
    bytes: Range<u64>,
    /// The numbers of the index entries that point into it.
    entries: Range<usize>,
    /// Its batches; empty until it is read.
    batches: Vec<BatchHeader>,
}

/// The blocks of one segment, numbered from 0.
struct Blocks<'a> {
    base_offset: Offset,
    entries: Vec<OffsetEntry>,
    all: Vec<IndexedBlock>,
    read_range: ReadRange<'a>,
    len: u64,
    sampled_bytes: u64,
    sampled_batches: usize,
}

impl<'a> Blocks<'a> {
    /// Divides the first `len` bytes of a segment. Fails unless both fields of the index rise, and only zeros follow.
    fn new(base_offset: Offset, len: u64, index: &[u8], read_range: ReadRange<'a>) -> Result<Self, FullReadReason> {
        let count = len_before_zeros(index).div_ceil(offset_index::ENTRY_LEN);
        let entries: Vec<_> = offset_index::decode(index).take(count).collect();
        let rises = entries.is_sorted_by(|a, b| a.relative_offset < b.relative_offset && a.position < b.position);
        let is_inside = entries.iter().all(|entry| entry.position > 0 && position_of(*entry) < len);
        if !rises || !is_inside || entries.len() < LAST_BLOCK_ENTRIES {
            return Err(FullReadReason::Mismatch);
        }
        let mut blocks = Vec::new();
        let mut start = 0;
        let mut first_entry = 0;
        for (number, entry) in entries.iter().enumerate().take(entries.len() + 1 - LAST_BLOCK_ENTRIES) {
            let position = position_of(*entry);
            if position - start >= MIN_BLOCK_BYTES {
                blocks.push(IndexedBlock { bytes: start..position, entries: first_entry..number, batches: Vec::new() });
                start = position;
                first_entry = number;
            }
        }
        blocks.push(IndexedBlock { bytes: start..len, entries: first_entry..entries.len(), batches: Vec::new() });
        Ok(Self { base_offset, entries, all: blocks, read_range, len, sampled_bytes: 0, sampled_batches: 0 })
    }

    fn last_number(&self) -> usize {
        self.all.len() - 1
    }

    fn start_position(&self, number: usize) -> u64 {
        self.all.get(number).map_or(self.len, |block| block.bytes.start)
    }

    fn is_read(&self, number: usize) -> bool {
        self.all.get(number).is_some_and(|block| !block.batches.is_empty())
    }

    /// Checks whether so much was read that reading the rest in order is as fast as sampling more.
    fn is_sample_full(&self) -> bool {
        self.sampled_bytes > self.len / SAMPLE_DIVISOR || self.sampled_batches > MAX_SAMPLED_BATCHES
    }

    /// Returns the number and the batches of each block from `first` on that was read.
    fn sampled_from(&self, first: usize) -> impl Iterator<Item = (usize, &[BatchHeader])> {
        let blocks = self.all.iter().enumerate().skip(first);
        blocks.filter(|(_, block)| !block.batches.is_empty()).map(|(number, block)| (number, block.batches.as_slice()))
    }

    /// Returns all batches that were read, in the order of the segment.
    fn batches(&self) -> impl Iterator<Item = &BatchHeader> {
        self.all.iter().flat_map(|block| &block.batches)
    }

    fn unread_bytes_before(&self, number: usize) -> u64 {
        let unread = self.all.iter().take(number).filter(|block| block.batches.is_empty());
        unread.map(|block| block.bytes.end - block.bytes.start).sum()
    }

    fn entries_before(&self, number: usize) -> &[OffsetEntry] {
        let count = self.all.get(number).map_or(self.entries.len(), |block| block.entries.start);
        self.entries.get(..count).unwrap_or_default()
    }

    fn last_indexed_before(&self, end: Offset) -> Option<Offset> {
        let count = self.entries.partition_point(|entry| self.offset_of(*entry) < end);
        Some(self.offset_of(*self.entries.get(count.checked_sub(1)?)?))
    }

    fn offset_of(&self, entry: OffsetEntry) -> Offset {
        self.base_offset.plus(entry.relative_offset.into())
    }

    /// Returns the batch that has `offset`, and the number of its block.
    fn find_batch(&mut self, offset: Offset) -> Result<(usize, BatchHeader), FullReadReason> {
        // An entry has the last offset of a whole append, so the batch is in that append or after the entry before it.
        let entry = self.entries.partition_point(|entry| self.offset_of(*entry) < offset);
        let first = self.all.partition_point(|block| block.entries.end < entry);
        for number in first..=self.last_number().min(first + 1) {
            let has_offset = |batch: &&BatchHeader| (batch.base_offset..batch.next_offset()).contains(&offset);
            if let Some(batch) = self.read(number)?.iter().find(has_offset) {
                return Ok((number, *batch));
            }
        }
        Err(FullReadReason::Mismatch)
    }

    /// Returns the batches of a block, and reads it if that was not done before.
    fn read(&mut self, number: usize) -> Result<&[BatchHeader], FullReadReason> {
        let is_last = number == self.last_number();
        let block = self.all.get_mut(number).ok_or(FullReadReason::Mismatch)?;
        if block.batches.is_empty() {
            let len = block.bytes.end - block.bytes.start;
            if len > MAX_BLOCK_BYTES {
                return Err(FullReadReason::Mismatch);
            }
            let bytes = (self.read_range)(block.bytes.clone()).ok_or(FullReadReason::DiskError)?;
            let batches = valid_batches(&bytes);
            let entries = self.entries.get(block.entries.clone()).unwrap_or_default();
            // The scanner judges what follows the last valid batch of the segment.
            let is_whole = is_last || batches.iter().map(BatchHeader::size).sum::<u64>() == len;
            if !is_whole || !fits_entries(&batches, block.bytes.start, entries, self.base_offset) {
                return Err(FullReadReason::Mismatch);
            }
            self.sampled_bytes += len;
            self.sampled_batches += batches.len();
            block.batches = batches;
        }
        Ok(&block.batches)
    }
}

fn has_open_transaction(producer: &SnapshotEntry) -> bool {
    producer.current_txn_first_offset.is_some_and(|first| first.0 >= 0)
}

fn position_of(entry: OffsetEntry) -> u64 {
    entry.position.unsigned_abs().into()
}

/// Returns the batches at the start of `bytes` that have valid checksums and consecutive offsets.
fn valid_batches(mut bytes: &[u8]) -> Vec<BatchHeader> {
    let mut batches: Vec<BatchHeader> = Vec::new();
    while let Ok((batch, rest)) = UncheckedBatch::split_first(bytes) {
        let header = *batch.header();
        let is_consecutive = batches.last().is_none_or(|last| last.next_offset() == header.base_offset);
        if header.magic != MAGIC || header.last_offset_delta < 0 || !is_consecutive || batch.check_crc().is_err() {
            break;
        }
        batches.push(header);
        bytes = rest;
    }
    batches
}

/// Checks that each entry has the position of a batch, and the last offset of that batch or of a later one.
fn fits_entries(batches: &[BatchHeader], start: u64, entries: &[OffsetEntry], base_offset: Offset) -> bool {
    let mut position = start;
    let mut rest = batches;
    entries.iter().all(|entry| {
        while position < position_of(*entry)
            && let Some(batch) = rest.split_off_first()
        {
            position += batch.size();
        }
        let offset = base_offset.plus(entry.relative_offset.into());
        position == position_of(*entry) && rest.binary_search_by_key(&offset, BatchHeader::last_offset).is_ok()
    })
}

/// Where a producer was last seen.
#[derive(Debug, Clone, Copy)]
struct LastSequence {
    epoch: ProducerEpoch,
    sequence: i32,
}

/// The search for the producers that have written after a snapshot.
struct LastBatchSearch {
    /// The producers as they are before `next_block`.
    proved: HashMap<ProducerId, LastSequence>,
    next_block: usize,
    next_offset: Offset,
    /// Whether a block from `next_block` on has a transaction. Its markers spend no sequence numbers.
    has_transaction: bool,
}

impl LastBatchSearch {
    fn new(snapshot: &[SnapshotEntry], offset: Offset, block: usize) -> Self {
        let mut proved = HashMap::default();
        for entry in snapshot.iter().filter(|entry| entry.last_sequence >= 0 && !has_open_transaction(entry)) {
            let last = LastSequence { epoch: entry.producer_epoch, sequence: entry.last_sequence };
            proved.insert(entry.producer_id, last);
        }
        Self { proved, next_block: block, next_offset: offset, has_transaction: false }
    }

    /// Returns the first block from which every batch must be read, and the reason for that.
    ///
    /// It alternates between two kinds of reads, which get the same share. A *probe* reads in the middle of the first
    /// stretch of unread blocks (a *gap*), and finds producers that have started or stopped there. Reading more of the
    /// segment's end (the *tail*) finds those that write rarely.
    fn run(mut self, blocks: &mut Blocks<'_>) -> Result<(usize, FullReadReason), FullReadReason> {
        let end = blocks.last_number() + 1;
        let mut tail_start = blocks.last_number();
        let mut probes = 0;
        // This starts above 0, so that the first reads extend the tail.
        let mut probed_blocks = 2;
        self.advance(blocks)?;
        while self.next_block < end && !self.has_transaction && probes < MAX_PROBES && !blocks.is_sample_full() {
            let tail_blocks = end - tail_start;
            if tail_blocks <= probed_blocks && tail_start > self.next_block {
                let start = tail_start.saturating_sub(tail_blocks.div_ceil(2)).max(self.next_block);
                read_producers(blocks, start..tail_start, &mut HashSet::default())?;
                tail_start = start;
                self.advance(blocks)?;
            } else {
                probed_blocks += self.probe(blocks)?;
                probes += 1;
            }
        }
        let reason = if self.has_transaction {
            FullReadReason::Transactions
        } else if blocks.batches().any(|batch| !batch.producer_id.is_some()) {
            FullReadReason::PlainProducers
        } else {
            FullReadReason::ManyProducers
        };
        Ok((self.next_block, reason))
    }

    /// Reads from the middle of the first gap, and doubles the length while that finds new producers. Returns how many
    /// blocks it has read.
    fn probe(&mut self, blocks: &mut Blocks<'_>) -> Result<usize, FullReadReason> {
        let gap_start = self.next_block;
        let gap_end =
            (gap_start..blocks.last_number()).find(|number| blocks.is_read(*number)).unwrap_or(blocks.last_number());
        let middle = gap_start.midpoint(gap_end);
        let mut producers = HashSet::default();
        let mut end = middle;
        while end < gap_end && self.next_block == gap_start {
            let earlier_count = producers.len();
            let next_blocks = end..gap_end.min(end + (end - middle).max(1));
            end = next_blocks.end;
            read_producers(blocks, next_blocks, &mut producers)?;
            self.advance(blocks)?;
            if producers.len() == earlier_count {
                break;
            }
        }
        Ok(end - middle)
    }

    /// Moves `next_block` past each read block at whose end the sequence numbers account for all unread offsets. Each
    /// unread offset adds 1 to `unaccounted`. Each sequence number that a known producer spent unseen takes 1 off.
    fn advance(&mut self, blocks: &Blocks<'_>) -> Result<(), FullReadReason> {
        let mut unproved: HashMap<ProducerId, LastSequence> = HashMap::default();
        let mut expected_block = self.next_block;
        let mut expected_offset = self.next_offset;
        // The unread offsets that no producer accounts for; `None` while nothing is unread.
        let mut unaccounted: Option<i64> = None;
        for (number, batches) in blocks.sampled_from(self.next_block) {
            // The block of the snapshot can begin before it.
            let covered = batches.partition_point(|batch| batch.base_offset < self.next_offset);
            let batches = batches.get(covered..).unwrap_or_default();
            let unread = batches.first().map_or(-1, |first| first.base_offset.0.saturating_sub(expected_offset.0));
            if unread < 0 || (unread == 0) != (number == expected_block) {
                return Err(FullReadReason::Mismatch);
            }
            if unread > 0 {
                unaccounted = Some(unaccounted.unwrap_or(0).saturating_add(unread));
            }
            for batch in batches {
                if batch.attributes.is_transactional() || batch.attributes.is_control() {
                    self.has_transaction = true;
                    return Ok(());
                }
                expected_offset = batch.next_offset();
                if !batch.producer_id.is_some() {
                    continue;
                }
                let id = batch.producer_id;
                let current = LastSequence { epoch: batch.producer_epoch, sequence: batch.last_sequence() };
                let previous = unproved.insert(id, current).or_else(|| self.proved.get(&id).copied());
                if let (Some(unaccounted), Some(previous)) = (&mut unaccounted, previous)
                    && previous.epoch == current.epoch
                {
                    let spent_unseen = i64::from(batch.base_sequence) - i64::from(previous.sequence) - 1;
                    *unaccounted -= spent_unseen.rem_euclid(SEQUENCE_MODULUS);
                }
            }
            expected_block = number + 1;
            match unaccounted {
                None | Some(0) => {
                    self.proved.extend(unproved.drain());
                    self.next_block = expected_block;
                    self.next_offset = expected_offset;
                    unaccounted = None;
                }
                // A producer has skipped sequence numbers, so the count proves nothing from here on.
                Some(..0) => break,
                Some(1..) => {}
            }
        }
        Ok(())
    }
}

fn read_producers(
    blocks: &mut Blocks<'_>,
    numbers: Range<usize>,
    producers: &mut HashSet<ProducerId>,
) -> Result<(), FullReadReason> {
    for number in numbers {
        producers.extend(blocks.read(number)?.iter().map(|batch| batch.producer_id));
    }
    Ok(())
}

/// Returns an event for the last batch of each producer within `offsets`, from a snapshot and the `later` batches.
fn last_batches<'a>(
    snapshot: &[SnapshotEntry],
    later: impl Iterator<Item = &'a BatchHeader>,
    offsets: &Range<Offset>,
) -> Vec<ProducerEvent> {
    let from_snapshot = snapshot.iter().map(|entry| DataRun {
        producer_id: entry.producer_id,
        producer_epoch: entry.producer_epoch,
        first_base_offset: entry.last_offset.plus(-i64::from(entry.offset_delta)),
        transactional: false,
        last_sequence: entry.last_sequence,
        last_offset: entry.last_offset,
        offset_delta: entry.offset_delta,
        timestamp: entry.timestamp,
    });
    let from_sample = later.filter(|batch| batch.producer_id.is_some()).map(DataRun::of_batch);
    let mut runs: HashMap<ProducerId, DataRun> = HashMap::default();
    for run in from_snapshot.chain(from_sample).filter(|run| offsets.contains(&run.last_offset)) {
        let merged = runs.entry(run.producer_id).or_insert(run);
        *merged = DataRun { first_base_offset: merged.first_base_offset, ..run };
    }
    let mut runs: Vec<DataRun> = runs.into_values().collect();
    runs.order_by_key(|run| run.first_base_offset);
    runs.into_iter().map(ProducerEvent::Data).collect()
}

#[cfg(test)]
mod tests;
