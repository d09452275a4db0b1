//! Divides the bytes of a compacted partition by what its keys show.

use std::ops::ControlFlow;

use super::batches::{CompactionError, LogReader};
use super::survey::{ReadBounds, ReadGoal, Survey};
use crate::format::record::RecordError;
use crate::format::record_batch::Batch;
use crate::log::compaction::for_each_record;

/// Some records, and their share of the bytes of their batches.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct RecordShare {
    pub(crate) records: u64,
    pub(crate) bytes: u64,
}

/// What the `.log` files of a partition hold. The parts add up to their size.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct KeyUsage {
    /// The newest value of each key, and the records without a key.
    pub(crate) live: RecordShare,
    /// The records whose key has a later value or tombstone.
    pub(crate) overwritten: RecordShare,
    /// The tombstones that are the newest record of their key.
    pub(crate) deleted: RecordShare,
    pub(crate) aborted: RecordShare,
    /// The bytes of transaction markers and empty batches.
    pub(crate) marker_bytes: u64,
    /// The bytes from the first open transaction on, and beyond the most records that one read covers.
    pub(crate) undecided_bytes: u64,
}

/// Reads the partition at least twice: once for the keys, and once for the sizes.
pub(crate) fn read_key_usage(reader: &LogReader<'_>) -> Result<KeyUsage, CompactionError> {
    let survey = Survey::read(reader, ReadBounds::WHOLE_LOG, ReadGoal::EVERYTHING)?;
    let mut usage = KeyUsage::default();
    for segment in &survey.segments {
        let mut next_record = segment.records.start;
        let decided = reader.walk(&segment.file, 0, |position, batch| {
            if batch.header().next_offset() > survey.horizon {
                return Ok(ControlFlow::Break(()));
            }
            let numbers = survey.numbers(batch.header(), next_record);
            next_record = numbers.end;
            if numbers.is_empty() {
                usage.marker_bytes += batch.header().size();
            } else {
                usage.add(&survey, batch, numbers.start).map_err(|error| segment.file.undecodable(position, &error))?;
            }
            Ok(ControlFlow::Continue(()))
        })?;
        usage.undecided_bytes += segment.file.len - decided;
    }
    let last_read = survey.segments.last().map(|segment| segment.file.base_offset);
    let unread = reader.log_files()?.into_iter().filter(|file| Some(file.base_offset) > last_read);
    usage.undecided_bytes += unread.map(|file| file.len).sum::<u64>();
    Ok(usage)
}

impl KeyUsage {
    /// Divides a batch among its records in proportion to their uncompressed sizes.
    fn add(&mut self, survey: &Survey, batch: &Batch<'_>, first: u32) -> Result<(), RecordError> {
        let mut plain = Self::default();
        let is_aborted = survey.history.is_aborted(batch.header());
        for_each_record(batch, first, |number, record, bytes| {
            let share = if is_aborted {
                &mut plain.aborted
            } else if survey.removed.contains(number) {
                &mut plain.overwritten
            } else if record.key.is_some() && record.value.is_none() {
                &mut plain.deleted
            } else {
                &mut plain.live
            };
            share.records += 1;
            share.bytes += bytes.len() as u64;
        })?;
        let mut size_left = batch.header().size();
        let mut plain_left: u64 = plain.shares().iter().map(|share| share.bytes).sum();
        for (sum, share) in self.shares().into_iter().zip(plain.shares()) {
            let bytes = (size_left * share.bytes).checked_div(plain_left).unwrap_or(0);
            sum.records += share.records;
            sum.bytes += bytes;
            size_left -= bytes;
            plain_left -= share.bytes;
        }
        Ok(())
    }

    fn shares(&mut self) -> [&mut RecordShare; 4] {
        [&mut self.live, &mut self.overwritten, &mut self.deleted, &mut self.aborted]
    }
}
