//! Decides for each record of a partition whether it is removed.
//!
//! One pass reads the segments from the oldest on. The keys of a transaction wait until its marker has been read, and
//! the keys that did not fit into the table take further passes.

use std::ops::{ControlFlow, Range};

use super::batches::{CompactionError, LogFile, LogReader};
use super::key_queue::KeyQueue;
use crate::format::record_batch::{Batch, BatchHeader};
use crate::log::compaction::{NewestKeys, ProducerHistory, RecordSet, for_each_record};
use crate::terms::{Offset, Timestamp};

/// A survey ends before this many records, whose bits take 32 MiB. The next one gets further in the compacted log.
const MAX_RECORDS: u32 = 1 << 28;
/// The bytes between two places from which a segment can be read again.
const MARK_INTERVAL: u64 = 1 << 20;
/// With a limit on the bytes that are read in vain, each removable byte pays for reading this many.
const READ_PER_REMOVED_BYTE: u64 = 4;

/// The part of a log whose records may replace older ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ReadBounds {
    /// The first offset that a truncation could still remove.
    pub(crate) end: Offset,
    /// The part ends before the first batch with a later timestamp.
    pub(crate) newest: Timestamp,
    /// The log is known to have reached this offset, so a broken batch before it is no torn tail.
    pub(crate) written_until: Offset,
}

impl ReadBounds {
    pub(crate) const WHOLE_LOG: Self =
        Self { end: Offset(i64::MAX), newest: Timestamp(i64::MAX), written_until: Offset::ZERO };
}

/// When a survey has read enough. It always ends with a whole segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ReadGoal {
    /// The bytes to free.
    pub(crate) bytes: u64,
    /// The bytes that may be read without finding anything to remove.
    pub(crate) max_in_vain: u64,
}

impl ReadGoal {
    pub(crate) const EVERYTHING: Self = Self { bytes: u64::MAX, max_in_vain: u64::MAX };

    /// Returns how many of the bytes that were `read` the `removable` ones do not pay for.
    pub(crate) fn in_vain(read: u64, removable: u64) -> u64 {
        read.saturating_sub(removable.saturating_mul(READ_PER_REMOVED_BYTE))
    }
}

/// A segment that was read.
#[derive(Debug)]
pub(in crate::engine) struct SurveyedSegment {
    pub(in crate::engine) file: LogFile,
    /// The numbers of its data records before the end of the survey.
    pub(super) records: Range<u32>,
    /// The position after its last batch.
    pub(super) valid_len: u64,
    /// Whether it has more than those records: a marker, an empty batch, a later batch or a torn tail.
    pub(super) has_other_bytes: bool,
    /// `None` if no batch has a record.
    pub(super) newest: Option<NewestBatches>,
    /// The number of its overwritten or aborted records that stay for searches by time.
    pub(super) kept_for_time: u32,
    /// Some places that only data records precede, each with the base offset of its batch.
    marks: Vec<(Place, Offset)>,
}

/// The batches with records that have the largest timestamp of a segment.
#[derive(Debug, Clone, Copy)]
pub(super) struct NewestBatches {
    pub(super) timestamp: Timestamp,
    pub(super) first: Place,
    pub(super) last: Place,
}

/// The records that can be removed from the oldest segments of a log.
#[derive(Debug)]
pub(in crate::engine) struct Survey {
    pub(in crate::engine) segments: Vec<SurveyedSegment>,
    /// The offset after the last batch that was taken into account.
    pub(super) end: Offset,
    pub(super) horizon: Offset,
    pub(super) history: ProducerHistory,
    pub(super) removed: RecordSet,
    /// Whether the goal has ended the survey before the bounds or the end of the log did.
    pub(super) is_cut_short: bool,
}

/// A place in the surveyed segments.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Place {
    segment: usize,
    pub(super) position: u64,
    /// The number of the first data record from there on.
    pub(super) record: u32,
}

impl Survey {
    /// Finds all overwritten and aborted records. A compaction uses [`Self::for_compaction`].
    pub(super) fn read(reader: &LogReader<'_>, bounds: ReadBounds, goal: ReadGoal) -> Result<Self, CompactionError> {
        Self::read_with(reader, bounds, goal, NewestKeys::default())
    }

    fn read_with(
        reader: &LogReader<'_>,
        bounds: ReadBounds,
        goal: ReadGoal,
        keys: NewestKeys,
    ) -> Result<Self, CompactionError> {
        let mut surveyor = Surveyor {
            reader,
            bounds,
            segments: Vec::new(),
            end: Offset::ZERO,
            records: 0,
            history: ProducerHistory::default(),
            decisions: Decisions { keys: KeyQueue::new(keys), first: 0, last_batch: None },
            undecided: Place::default(),
        };
        let mut bytes_read = 0;
        let mut is_cut_short = false;
        for file in reader.log_files()? {
            if file.base_offset >= surveyor.bounds.end {
                break;
            }
            let removable = surveyor.removable_of(bytes_read);
            if removable >= goal.bytes || ReadGoal::in_vain(bytes_read, removable) >= goal.max_in_vain {
                is_cut_short = true;
                break;
            }
            bytes_read += file.len;
            surveyor.add_segment(file)?;
            surveyor.decide_until_horizon()?;
        }
        surveyor.decide_skipped_keys()?;
        // A consumer reaches the first open transaction only by a batch that ends there.
        if let Some(last) = surveyor.decisions.last_batch {
            surveyor.history.keep_batch(last);
        }
        surveyor.history.finish();
        let horizon = surveyor.horizon();
        let removed = std::mem::take(&mut surveyor.decisions.keys.table().removed);
        let Surveyor { segments, end, history, .. } = surveyor;
        Ok(Self { segments, end, horizon, history, removed, is_cut_short })
    }

    /// Counts the records that are removed from `segment`.
    pub(in crate::engine) fn removed_from(&self, segment: &SurveyedSegment) -> u32 {
        self.removed.count(segment.records.clone())
    }

    /// Returns a place in `segment` before which nothing survives, so that no later pass needs those bytes.
    pub(super) fn removed_until(&self, segment: &SurveyedSegment) -> Option<Place> {
        let is_all_removed = |(place, offset): &(Place, Offset)| {
            self.removed.count(segment.records.start..place.record) == place.record - segment.records.start
                && !self.history.keeps_batch_in(segment.file.base_offset..*offset)
        };
        let last = segment.marks.partition_point(is_all_removed).checked_sub(1)?;
        segment.marks.get(last).map(|(place, _)| *place)
    }

    /// Returns the numbers of the records of the batch with this header, if `first` is the next number.
    pub(super) fn numbers(&self, header: &BatchHeader, first: u32) -> Range<u32> {
        if header.next_offset() > self.end { first..first } else { first..first.saturating_add(data_records(header)) }
    }
}

fn data_records(header: &BatchHeader) -> u32 {
    if header.attributes.is_control() { 0 } else { header.records_count.unsigned_abs() }
}

struct Surveyor<'a> {
    reader: &'a LogReader<'a>,
    /// Its end is lowered to the first batch that is beyond the bounds.
    bounds: ReadBounds,
    segments: Vec<SurveyedSegment>,
    end: Offset,
    records: u32,
    history: ProducerHistory,
    decisions: Decisions,
    /// The first batch whose keys this pass has not seen.
    undecided: Place,
}

struct Decisions {
    keys: KeyQueue,
    /// The record at which this pass begins.
    first: u32,
    /// The base offset of the last batch before the horizon.
    last_batch: Option<Offset>,
}

impl Decisions {
    /// Takes a batch before the horizon, which is at `place` in `file`. Returns the place after it.
    #[inline]
    fn add(
        &mut self,
        batch: &Batch<'_>,
        history: &ProducerHistory,
        file: &LogFile,
        place: Place,
    ) -> Result<Place, CompactionError> {
        let header = batch.header();
        let numbers = place.record..place.record.saturating_add(data_records(header));
        let after = Place { position: place.position + header.size(), record: numbers.end, ..place };
        self.last_batch = Some(header.base_offset);
        if numbers.is_empty() || numbers.end <= self.first {
            return Ok(after);
        }
        if history.is_aborted(header) {
            self.keys.add_aborted(numbers);
            return Ok(after);
        }
        let added = for_each_record(batch, numbers.start, |number, record, _| {
            if let Some(key) = record.key
                && number >= self.first
            {
                self.keys.add(key, number);
            }
        });
        added.map_err(|error| file.undecodable(place.position, &error))?;
        Ok(after)
    }
}

impl Surveyor<'_> {
    fn horizon(&self) -> Offset {
        self.history.first_open_offset().unwrap_or(self.end)
    }

    /// Estimates how many of the bytes that were `read` are removed, as if all records had the same size.
    fn removable_of(&mut self, read: u64) -> u64 {
        let removed = self.decisions.keys.table().removed.len();
        let share = u128::from(read) * u128::from(removed) / u128::from(self.records.max(1));
        u64::try_from(share).unwrap_or(read)
    }

    /// Checks all batches of the next segment. Until a transaction begins, it decides about their records too.
    fn add_segment(&mut self, file: LogFile) -> Result<(), CompactionError> {
        let first_record = self.records;
        let segment = self.segments.len();
        let mut has_other_bytes = false;
        let mut newest: Option<NewestBatches> = None;
        let mut log_end = file.base_offset;
        let mut marks = Vec::new();
        let mut next_mark = MARK_INTERVAL;
        let valid_len = self.reader.walk(&file, 0, |position, batch| {
            let header = batch.header();
            let records = data_records(header);
            log_end = header.next_offset();
            let place = Place { segment, position, record: self.records };
            if position >= next_mark && !has_other_bytes {
                marks.push((place, header.base_offset));
                next_mark = position + MARK_INTERVAL;
            }
            let timestamp = header.max_timestamp;
            match &mut newest {
                _ if header.records_count == 0 => {}
                Some(newest) if timestamp < newest.timestamp => {}
                Some(newest) if timestamp == newest.timestamp => newest.last = place,
                _ => newest = Some(NewestBatches { timestamp, first: place, last: place }),
            }
            let is_beyond_bounds = header.next_offset() > self.bounds.end
                || header.max_timestamp > self.bounds.newest
                || records > MAX_RECORDS - self.records;
            has_other_bytes |= is_beyond_bounds || records == 0;
            if is_beyond_bounds {
                self.bounds.end = self.bounds.end.min(header.base_offset);
                return Ok(ControlFlow::Continue(()));
            }
            self.history.add(batch).map_err(|_| file.damaged_at(position))?;
            if self.undecided == place && !self.history.has_open_transaction() {
                self.undecided = self.decisions.add(batch, &self.history, &file, place)?;
            }
            self.records += records;
            self.end = header.next_offset();
            Ok(ControlFlow::Continue(()))
        })?;
        has_other_bytes |= !self.reader.torn_tail(&file, valid_len)?.is_empty();
        if valid_len < file.len && log_end < self.bounds.written_until {
            return Err(file.damaged_at(valid_len));
        }
        let records = first_record..self.records;
        self.segments.push(SurveyedSegment {
            file,
            records,
            valid_len,
            has_other_bytes,
            newest,
            kept_for_time: 0,
            marks,
        });
        Ok(())
    }

    /// Decides about the batches from the first undecided one up to the horizon.
    fn decide_until_horizon(&mut self) -> Result<(), CompactionError> {
        let horizon = self.horizon();
        while let Some(segment) = self.segments.get(self.undecided.segment) {
            if self.undecided.position < segment.valid_len {
                self.reader.walk(&segment.file, self.undecided.position, |_, batch| {
                    if batch.header().next_offset() > horizon {
                        return Ok(ControlFlow::Break(()));
                    }
                    self.undecided = self.decisions.add(batch, &self.history, &segment.file, self.undecided)?;
                    Ok(ControlFlow::Continue(()))
                })?;
            }
            if self.undecided.position < segment.valid_len {
                break;
            }
            if self.undecided.record != segment.records.end {
                return Err(segment.file.changed());
            }
            self.undecided = Place { segment: self.undecided.segment + 1, position: 0, ..self.undecided };
        }
        Ok(())
    }

    /// Repeats the pass from the first record whose key did not fit, until all have.
    fn decide_skipped_keys(&mut self) -> Result<(), CompactionError> {
        loop {
            let Some(first) = self.decisions.keys.table().end_pass() else {
                return Ok(());
            };
            let segment = self.segments.partition_point(|segment| segment.records.end <= first);
            let record = self.segments.get(segment).map_or(first, |segment| segment.records.start);
            self.decisions.first = first;
            self.undecided = Place { segment, position: 0, record };
            self.decide_until_horizon()?;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicU64;

    use super::*;
    use crate::disk::{ReadOptions, ReadRateLimiter, RealStorage};
    use crate::format::file_name::{FileKind, segment_file_name};
    use crate::format::record::NewRecord;
    use crate::format::record_batch::encode_batch;
    use crate::format::record_batch::tests::case_batch;

    /// Returns a batch of ten records, whose keys are their offsets modulo 70.
    fn batch(base: i64) -> Vec<u8> {
        let mut records = Vec::new();
        for offset_delta in 0..10 {
            let key = ((base + i64::from(offset_delta)) % 70).to_be_bytes();
            NewRecord { offset_delta, key: Some(&key), value: Some(b"v"), ..NewRecord::default() }
                .encode_into(&mut records);
        }
        encode_batch(&BatchHeader::decode(&case_batch(base, 5000)).unwrap(), &records)
    }

    #[test]
    fn more_keys_than_the_table_holds_take_more_passes_to_the_same_result() {
        let dir = tempfile::tempdir().unwrap();
        let mut size = 0;
        for base in [0, 50, 100, 150] {
            let segment: Vec<u8> = (0..5).flat_map(|at| batch(base + 10 * at)).collect();
            size += segment.len() as u64;
            std::fs::write(dir.path().join(segment_file_name(Offset(base), FileKind::Log)), segment).unwrap();
        }
        for (max_keys, passes) in [(70, 1..=1), (35, 2..=4), (8, 5..=18)] {
            let pace = ReadRateLimiter::unlimited();
            let counter = AtomicU64::new(0);
            let options = ReadOptions { pace: &pace, keeps_cache: false, counter: &counter };
            let reader = LogReader { storage: &RealStorage, dir: dir.path(), options, is_wanted: &|| true };
            let keys = NewestKeys::with_max_keys(max_keys);
            let survey = Survey::read_with(&reader, ReadBounds::WHOLE_LOG, ReadGoal::EVERYTHING, keys).unwrap();
            assert_eq!((survey.removed.count(0..130), survey.removed.len()), (130, 130), "{max_keys}");
            assert!(passes.contains(&counter.into_inner().div_ceil(size)), "{max_keys}");
        }
    }
}
