//! Divides a segment into blocks at the entries of its offset index, and reads and checks single blocks.

use std::ops::Range;

use super::FullReadReason;
use crate::format::offset_index::{self, OffsetEntry};
use crate::format::record_batch::{BatchHeader, MAGIC, UncheckedBatch};
use crate::format::zeros::len_before_zeros;
use crate::terms::Offset;

const MIN_BLOCK_BYTES: u64 = 64 << 10;
/// A larger block means that the index lacks entries.
const MAX_BLOCK_BYTES: u64 = 64 << 20;
/// A truncation leaves stale entries at the end of an index, so the last block checks at least this many.
const LAST_BLOCK_ENTRIES: usize = 3;
/// A sample reads at most this fraction of the segment, and keeps at most this many headers in memory.
const SAMPLE_DIVISOR: u64 = 4;
const MAX_SAMPLED_BATCHES: usize = 200_000;

/// Returns the bytes of a range of the segment; `None` if they cannot be read.
pub(crate) type ReadRange<'a> = &'a mut dyn FnMut(Range<u64>) -> Option<Vec<u8>>;

struct Block {
    bytes: Range<u64>,
    /// The numbers of the index entries that point into it.
    entries: Range<usize>,
    /// Its batches; empty until it is read.
    batches: Vec<BatchHeader>,
}

/// The blocks of one segment, numbered from 0.
pub(super) struct Blocks<'a> {
    base_offset: Offset,
    entries: Vec<OffsetEntry>,
    all: Vec<Block>,
    read_range: ReadRange<'a>,
    len: u64,
    sampled_bytes: u64,
    sampled_batches: usize,
}

fn position_of(entry: OffsetEntry) -> u64 {
    entry.position.unsigned_abs().into()
}

impl<'a> Blocks<'a> {
    /// Divides the first `len` bytes of a segment. Fails unless both fields of the index rise, and only zeros follow.
    pub(super) fn new(
        base_offset: Offset,
        len: u64,
        index: &[u8],
        read_range: ReadRange<'a>,
    ) -> Result<Self, FullReadReason> {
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
                blocks.push(Block { bytes: start..position, entries: first_entry..number, batches: Vec::new() });
                (start, first_entry) = (position, number);
            }
        }
        blocks.push(Block { bytes: start..len, entries: first_entry..entries.len(), batches: Vec::new() });
        Ok(Self { base_offset, entries, all: blocks, read_range, len, sampled_bytes: 0, sampled_batches: 0 })
    }

    /// Returns the number of the last block.
    pub(super) fn last(&self) -> usize {
        self.all.len() - 1
    }

    pub(super) fn start(&self, number: usize) -> u64 {
        self.all.get(number).map_or(self.len, |block| block.bytes.start)
    }

    pub(super) fn is_read(&self, number: usize) -> bool {
        self.all.get(number).is_some_and(|block| !block.batches.is_empty())
    }

    /// Checks whether so much was read that reading the rest in order is as fast as sampling more.
    pub(super) fn is_sample_full(&self) -> bool {
        self.sampled_bytes > self.len / SAMPLE_DIVISOR || self.sampled_batches > MAX_SAMPLED_BATCHES
    }

    /// Returns the number and the batches of each block from `first` on that was read.
    pub(super) fn read_from(&self, first: usize) -> impl Iterator<Item = (usize, &[BatchHeader])> {
        let blocks = self.all.iter().enumerate().skip(first);
        blocks.filter(|(_, block)| !block.batches.is_empty()).map(|(number, block)| (number, block.batches.as_slice()))
    }

    /// Returns all batches that were read, in the order of the segment.
    pub(super) fn batches(&self) -> impl Iterator<Item = &BatchHeader> {
        self.all.iter().flat_map(|block| &block.batches)
    }

    pub(super) fn unread_bytes_before(&self, number: usize) -> u64 {
        let unread = self.all.iter().take(number).filter(|block| block.batches.is_empty());
        unread.map(|block| block.bytes.end - block.bytes.start).sum()
    }

    pub(super) fn entries_before(&self, number: usize) -> &[OffsetEntry] {
        let count = self.all.get(number).map_or(self.entries.len(), |block| block.entries.start);
        self.entries.get(..count).unwrap_or_default()
    }

    /// Returns the offset in the last index entry that is below `end`.
    pub(super) fn last_indexed_before(&self, end: Offset) -> Option<Offset> {
        let count = self.entries.partition_point(|entry| self.offset_of(*entry) < end);
        Some(self.offset_of(*self.entries.get(count.checked_sub(1)?)?))
    }

    fn offset_of(&self, entry: OffsetEntry) -> Offset {
        self.base_offset.plus(entry.relative_offset.into())
    }

    /// Returns the batch that has `offset`, and the number of its block.
    pub(super) fn find(&mut self, offset: Offset) -> Result<(usize, BatchHeader), FullReadReason> {
        // An entry has the last offset of a whole append, so the batch is in that append or after the entry before it.
        let entry = self.entries.partition_point(|entry| self.offset_of(*entry) < offset);
        let first = self.all.partition_point(|block| block.entries.end < entry);
        for number in first..=self.last().min(first + 1) {
            let batches = self.read(number)?;
            if let Some(batch) = batches.iter().find(|batch| (batch.base_offset..batch.next_offset()).contains(&offset))
            {
                return Ok((number, *batch));
            }
        }
        Err(FullReadReason::Mismatch)
    }

    /// Returns the batches of a block, and reads it if that was not done before.
    pub(super) fn read(&mut self, number: usize) -> Result<&[BatchHeader], FullReadReason> {
        let is_last = number == self.last();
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

/// Returns the batches at the start of `bytes` that have valid checksums and consecutive offsets.
fn valid_batches(mut bytes: &[u8]) -> Vec<BatchHeader> {
    let mut batches: Vec<BatchHeader> = Vec::new();
    while let Ok((batch, rest)) = UncheckedBatch::split_first(bytes) {
        let header = *batch.header();
        let follows = batches.last().is_none_or(|last| last.next_offset() == header.base_offset);
        if header.magic != MAGIC || header.last_offset_delta < 0 || !follows || batch.check_crc().is_err() {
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
