//! Decides for each record of a partition whether a compaction removes it. The result is a *survey*, which numbers the
//! data records in log order and has one bit for each. Only records before the *horizon* count: the first offset that
//! is in an open transaction or beyond the `ReadBounds`.
//!
//! One pass reads the segments from the oldest on. The keys of a transaction wait until its marker has been read, and
//! the keys that did not fit into the table take further passes. A second thread looks up the keys, while the first one
//! reads and decodes the next batches.

use std::ops::{ControlFlow, Range};
use std::sync::{Arc, Mutex, MutexGuard};

use super::batches::{CompactionError, CompactionReader, LogFile};
use crate::disk::spawn_without_signals;
use crate::engine::lock;
use crate::format::record_batch::{Batch, BatchHeader};
use crate::log::compaction::{NewestKeys, ProducerHistory, RecordSet, for_each_record};
use crate::terms::{Offset, Timestamp};

/// A survey ends before this many records, whose bits take 32 MiB. A later compaction can then get further.
const MAX_RECORDS: u32 = 1 << 28;
/// The bytes between two positions from which a later read of a segment can start.
const RESUME_INTERVAL: u64 = 1 << 20;
/// Each removable byte justifies reading this many. What is read beyond that counts as wasted.
const READ_PER_REMOVED_BYTE: u64 = 4;

/// The second thread gets the keys in chunks of about this size. Looking one up takes far longer than a thread's start.
const CHUNK_BYTES: usize = 2 << 20;

/// The part of a log whose records may replace older ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ReadBounds {
    /// The first offset that a truncation could still remove.
    pub(crate) end_offset: Offset,
    /// The part ends before the first batch with a later timestamp.
    pub(crate) max_timestamp: Timestamp,
    /// The log is known to have reached this offset, so a broken batch before it is no torn tail.
    pub(crate) written_until: Offset,
}

impl ReadBounds {
    pub(crate) const WHOLE_LOG: Self =
        Self { end_offset: Offset(i64::MAX), max_timestamp: Timestamp(i64::MAX), written_until: Offset::ZERO };
}

/// When a survey has read enough. It always ends with a whole segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ReadGoal {
    pub(crate) bytes_to_free: u64,
    /// The survey gives up after this many [wasted bytes](Self::wasted_bytes).
    pub(crate) max_wasted_bytes: u64,
}

impl ReadGoal {
    pub(crate) const EVERYTHING: Self = Self { bytes_to_free: u64::MAX, max_wasted_bytes: u64::MAX };

    /// Returns the bytes that were `read` beyond `READ_PER_REMOVED_BYTE` for each `removable` byte.
    pub(crate) fn wasted_bytes(read: u64, removable: u64) -> u64 {
        read.saturating_sub(removable.saturating_mul(READ_PER_REMOVED_BYTE))
    }
}

#[derive(Debug)]
pub(in crate::engine) struct SurveyedSegment {
    pub(in crate::engine) file: LogFile,
    /// The numbers of its data records before the end of the survey.
    pub(super) record_numbers: Range<u32>,
    /// The position after its last batch.
    pub(super) valid_len: u64,
    /// Whether it has more than those records: a marker, an empty batch, a later batch or a torn tail.
    pub(super) has_other_bytes: bool,
    /// `None` if no batch has a record.
    pub(super) newest_batches: Option<NewestBatches>,
    /// This is 1 if `for_compaction` keeps a removable record, so that searches by time still find the segment.
    pub(super) kept_for_time_search: u32,
    /// Positions, about 1 MiB apart, from which a later read can start if all records before them are removed. Only
    /// data records precede them. Each comes with the base offset of its batch.
    resume_points: Vec<(SurveyPosition, Offset)>,
}

/// The batches with records that have the largest timestamp of a segment.
#[derive(Debug, Clone, Copy)]
pub(super) struct NewestBatches {
    pub(super) timestamp: Timestamp,
    pub(super) first: SurveyPosition,
    pub(super) last: SurveyPosition,
}

/// The records that can be removed from the oldest segments of a log.
#[derive(Debug)]
pub(in crate::engine) struct CompactionSurvey {
    pub(in crate::engine) segments: Vec<SurveyedSegment>,
    /// The offset after the last batch that was taken into account.
    pub(super) end_offset: Offset,
    pub(super) horizon: Offset,
    pub(super) producer_history: ProducerHistory,
    /// The numbers of the overwritten and aborted records.
    pub(super) removed_records: RecordSet,
    /// Whether the goal has ended the survey before the bounds or the end of the log did.
    pub(super) is_partial: bool,
}

/// A place in the surveyed segments.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct SurveyPosition {
    segment: usize,
    pub(super) position: u64,
    /// The number of the first data record from there on.
    pub(super) record_number: u32,
}

impl CompactionSurvey {
    /// Finds all overwritten and aborted records, with the empty table `keys`. A compaction calls this through
    /// `for_compaction`, which then keeps some of those records for Kafka's searches by time.
    pub(super) fn read(
        reader: &CompactionReader<'_>,
        bounds: ReadBounds,
        goal: ReadGoal,
        keys: NewestKeys,
    ) -> Result<Self, CompactionError> {
        let mut surveyor = Surveyor {
            reader,
            bounds,
            segments: Vec::new(),
            end: Offset::ZERO,
            record_count: 0,
            history: ProducerHistory::default(),
            key_pass: KeyPass { keys: KeyQueue::new(keys), first_record: 0, last_batch: None },
            cursor: SurveyPosition::default(),
        };
        let mut bytes_read = 0;
        let mut is_partial = false;
        for file in reader.log_files()? {
            if file.base_offset >= surveyor.bounds.end_offset {
                break;
            }
            let removable = surveyor.estimate_removable(bytes_read);
            if removable >= goal.bytes_to_free || ReadGoal::wasted_bytes(bytes_read, removable) >= goal.max_wasted_bytes
            {
                is_partial = true;
                break;
            }
            bytes_read += file.len;
            surveyor.add_segment(file)?;
            surveyor.decide_until_horizon()?;
        }
        surveyor.decide_skipped_keys()?;
        // The last batch before the horizon stays, even if it is empty, because a consumer reaches the first open
        // transaction only by a batch that ends there.
        if let Some(last) = surveyor.key_pass.last_batch {
            surveyor.history.keep_batch(last);
        }
        surveyor.history.finish();
        let horizon = surveyor.horizon();
        let removed_records = std::mem::take(&mut surveyor.key_pass.keys.table().removed);
        let Surveyor { segments, end, history, .. } = surveyor;
        Ok(Self { segments, end_offset: end, horizon, producer_history: history, removed_records, is_partial })
    }

    pub(in crate::engine) fn removed_count_in(&self, segment: &SurveyedSegment) -> u32 {
        self.removed_records.count_in(segment.record_numbers.clone())
    }

    /// Returns a place in `segment` before which nothing survives, so that no later pass needs those bytes.
    pub(super) fn removed_prefix_end(&self, segment: &SurveyedSegment) -> Option<SurveyPosition> {
        let is_all_removed = |(place, offset): &(SurveyPosition, Offset)| {
            self.removed_records.count_in(segment.record_numbers.start..place.record_number)
                == place.record_number - segment.record_numbers.start
                && !self.producer_history.keeps_batch_in(segment.file.base_offset..*offset)
        };
        let last = segment.resume_points.partition_point(is_all_removed).checked_sub(1)?;
        segment.resume_points.get(last).map(|(place, _)| *place)
    }

    /// Returns the numbers of the records of the batch with this header, if `first` is the next number.
    pub(super) fn record_numbers(&self, header: &BatchHeader, first: u32) -> Range<u32> {
        if header.next_offset() > self.end_offset {
            first..first
        } else {
            first..first.saturating_add(data_records(header))
        }
    }
}

fn data_records(header: &BatchHeader) -> u32 {
    if header.attributes.is_control() { 0 } else { header.records_count.unsigned_abs() }
}

/// The state of a [`CompactionSurvey`] while it reads.
struct Surveyor<'a> {
    reader: &'a CompactionReader<'a>,
    /// Its end is lowered to the first batch that is beyond the bounds.
    bounds: ReadBounds,
    segments: Vec<SurveyedSegment>,
    /// The offset after the last batch that was read within the bounds.
    end: Offset,
    record_count: u32,
    history: ProducerHistory,
    key_pass: KeyPass,
    /// The first batch whose keys this pass has not seen.
    cursor: SurveyPosition,
}

/// One pass over the keys of the surveyed segments. It skips those before `first_record`, which are already decided.
struct KeyPass {
    keys: KeyQueue,
    first_record: u32,
    /// The base offset of the last batch before the horizon.
    last_batch: Option<Offset>,
}

impl KeyPass {
    /// Takes a batch before the horizon, which is at `place` in `file`. Returns the place after it.
    #[inline]
    fn add(
        &mut self,
        batch: &Batch<'_>,
        history: &ProducerHistory,
        file: &LogFile,
        place: SurveyPosition,
    ) -> Result<SurveyPosition, CompactionError> {
        let header = batch.header();
        let numbers = place.record_number..place.record_number.saturating_add(data_records(header));
        let after = SurveyPosition { position: place.position + header.size(), record_number: numbers.end, ..place };
        self.last_batch = Some(header.base_offset);
        if numbers.is_empty() || numbers.end <= self.first_record {
            return Ok(after);
        }
        if history.is_aborted(header) {
            self.keys.add_aborted(numbers);
            return Ok(after);
        }
        let added = for_each_record(batch, numbers.start, |number, record, _| {
            if let Some(key) = record.key
                && number >= self.first_record
            {
                self.keys.add(key, number);
            }
        });
        added.map_err(|error| file.decode_error(place.position, &error))?;
        Ok(after)
    }
}

impl Surveyor<'_> {
    fn horizon(&self) -> Offset {
        self.history.first_open_offset().unwrap_or(self.end)
    }

    /// Estimates how many of the bytes that were `read` are removed, as if all records had the same size.
    fn estimate_removable(&mut self, read: u64) -> u64 {
        let removed = self.key_pass.keys.table().removed.len();
        let share = u128::from(read) * u128::from(removed) / u128::from(self.record_count.max(1));
        u64::try_from(share).unwrap_or(read)
    }

    /// Checks all batches of the next segment. Until a transaction begins, it decides about their records too.
    fn add_segment(&mut self, file: LogFile) -> Result<(), CompactionError> {
        let first_record = self.record_count;
        let segment = self.segments.len();
        let mut has_other_bytes = false;
        let mut newest_batches: Option<NewestBatches> = None;
        let mut log_end = file.base_offset;
        let mut resume_points = Vec::new();
        let mut next_resume_point = RESUME_INTERVAL;
        let valid_len = self.reader.for_each_batch(&file, 0, |position, batch| {
            let header = batch.header();
            let record_numbers = data_records(header);
            log_end = header.next_offset();
            let place = SurveyPosition { segment, position, record_number: self.record_count };
            if position >= next_resume_point && !has_other_bytes {
                resume_points.push((place, header.base_offset));
                next_resume_point = position + RESUME_INTERVAL;
            }
            if header.records_count != 0 {
                let timestamp = header.max_timestamp;
                match &mut newest_batches {
                    Some(newest_batches) if timestamp < newest_batches.timestamp => {}
                    Some(newest_batches) if timestamp == newest_batches.timestamp => newest_batches.last = place,
                    _ => newest_batches = Some(NewestBatches { timestamp, first: place, last: place }),
                }
            }
            let is_beyond_bounds = header.next_offset() > self.bounds.end_offset
                || header.max_timestamp > self.bounds.max_timestamp
                || record_numbers > MAX_RECORDS - self.record_count;
            has_other_bytes |= is_beyond_bounds || record_numbers == 0;
            if is_beyond_bounds {
                self.bounds.end_offset = self.bounds.end_offset.min(header.base_offset);
                return Ok(ControlFlow::Continue(()));
            }
            self.history.add(batch).map_err(|_| file.damaged_at(position))?;
            if self.cursor == place && !self.history.has_open_transaction() {
                self.cursor = self.key_pass.add(batch, &self.history, &file, place)?;
            }
            self.record_count += record_numbers;
            self.end = header.next_offset();
            Ok(ControlFlow::Continue(()))
        })?;
        has_other_bytes |= !self.reader.read_torn_tail(&file, valid_len)?.is_empty();
        if valid_len < file.len && log_end < self.bounds.written_until {
            return Err(file.damaged_at(valid_len));
        }
        let record_numbers = first_record..self.record_count;
        self.segments.push(SurveyedSegment {
            file,
            record_numbers,
            valid_len,
            has_other_bytes,
            newest_batches,
            kept_for_time_search: 0,
            resume_points,
        });
        Ok(())
    }

    /// Decides about the batches from the first undecided one up to the horizon.
    fn decide_until_horizon(&mut self) -> Result<(), CompactionError> {
        let horizon = self.horizon();
        while let Some(segment) = self.segments.get(self.cursor.segment) {
            if self.cursor.position < segment.valid_len {
                self.reader.for_each_batch(&segment.file, self.cursor.position, |_, batch| {
                    if batch.header().next_offset() > horizon {
                        return Ok(ControlFlow::Break(()));
                    }
                    self.cursor = self.key_pass.add(batch, &self.history, &segment.file, self.cursor)?;
                    Ok(ControlFlow::Continue(()))
                })?;
            }
            if self.cursor.position < segment.valid_len {
                break;
            }
            if self.cursor.record_number != segment.record_numbers.end {
                return Err(segment.file.changed_error());
            }
            self.cursor = SurveyPosition { segment: self.cursor.segment + 1, position: 0, ..self.cursor };
        }
        Ok(())
    }

    /// Repeats the pass from the first record whose key did not fit, until all have.
    fn decide_skipped_keys(&mut self) -> Result<(), CompactionError> {
        while let Some(first) = self.key_pass.keys.end_pass() {
            let segment = self.segments.partition_point(|segment| segment.record_numbers.end <= first);
            let record_number = self.segments.get(segment).map_or(first, |segment| segment.record_numbers.start);
            self.key_pass.first_record = first;
            self.cursor = SurveyPosition { segment, position: 0, record_number };
            self.decide_until_horizon()?;
        }
        Ok(())
    }
}

/// Records in the order in which they were read.
#[derive(Default)]
struct KeyChunk {
    /// The keys, one after the other.
    keys: Vec<u8>,
    /// The number of each record, and the length of its key.
    records: Vec<(u32, usize)>,
    aborted: Vec<Range<u32>>,
}

impl KeyChunk {
    fn is_full(&self) -> bool {
        self.keys.len() + size_of_val(&*self.records) + size_of_val(&*self.aborted) >= CHUNK_BYTES
    }
}

/// The newest record of each key, the records found to be removable so far, and the chunk that is to be looked up next.
struct KeyTable {
    keys: NewestKeys,
    removed: RecordSet,
    waiting: KeyChunk,
}

impl KeyTable {
    /// Locks the table, and looks up the chunk that waits. Whichever thread comes first does that, so the order holds.
    fn up_to_date(table: &Mutex<Self>) -> MutexGuard<'_, Self> {
        let mut table = lock(table);
        table.look_up_waiting();
        table
    }

    fn look_up_waiting(&mut self) {
        self.waiting.aborted.drain(..).flatten().for_each(|number| self.removed.insert(number));
        let mut rest = self.waiting.keys.as_slice();
        for (number, len) in self.waiting.records.drain(..) {
            let (key, later_keys) = rest.split_at(len);
            rest = later_keys;
            // A record that an earlier pass has removed needs no lookup, because a later record has its key.
            if !self.removed.contains(number) {
                self.keys.add(key, number, &mut self.removed);
            }
        }
        self.keys.flush(&mut self.removed);
        self.waiting.keys.clear();
    }
}

/// Collects the records of a pass in chunks, and feeds those to the table in their order.
struct KeyQueue {
    table: Arc<Mutex<KeyTable>>,
    filling: KeyChunk,
}

impl KeyQueue {
    fn new(keys: NewestKeys) -> Self {
        let table = KeyTable { keys, removed: RecordSet::default(), waiting: KeyChunk::default() };
        Self { table: Arc::new(Mutex::new(table)), filling: KeyChunk::default() }
    }

    #[inline]
    fn add(&mut self, key: &[u8], number: u32) {
        self.filling.keys.extend_from_slice(key);
        self.filling.records.push((number, key.len()));
        if self.filling.is_full() {
            self.look_up_in_background();
        }
    }

    fn add_aborted(&mut self, numbers: Range<u32>) {
        self.filling.aborted.push(numbers);
        if self.filling.is_full() {
            self.look_up_in_background();
        }
    }

    /// Returns the table with all records that were added.
    fn table(&mut self) -> MutexGuard<'_, KeyTable> {
        let mut table = KeyTable::up_to_date(&self.table);
        std::mem::swap(&mut table.waiting, &mut self.filling);
        table.look_up_waiting();
        table
    }

    /// Returns the record at which another pass must begin, if some keys did not fit.
    fn end_pass(&mut self) -> Option<u32> {
        let table = &mut *self.table();
        table.keys.end_pass(&mut table.removed)
    }

    /// Passes the full chunk to a new thread, which looks up its keys while this one reads on.
    fn look_up_in_background(&mut self) {
        std::mem::swap(&mut KeyTable::up_to_date(&self.table).waiting, &mut self.filling);
        let table = Arc::clone(&self.table);
        // Without the thread, the next call looks the chunk up.
        let _ = spawn_without_signals("krescue-keys", move || drop(KeyTable::up_to_date(&table)));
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
            let reader = CompactionReader { storage: &RealStorage, dir: dir.path(), options, is_wanted: &|| true };
            let keys = NewestKeys::with_max_keys(max_keys);
            let survey = CompactionSurvey::read(&reader, ReadBounds::WHOLE_LOG, ReadGoal::EVERYTHING, keys).unwrap();
            assert_eq!(
                (survey.removed_records.count_in(0..130), survey.removed_records.len()),
                (130, 130),
                "{max_keys}"
            );
            assert!(passes.contains(&counter.into_inner().div_ceil(size)), "{max_keys}");
        }
    }

    #[test]
    fn the_order_of_the_records_holds_across_chunks() {
        const RECORDS: u32 = 40_000;
        let mut queue = KeyQueue::new(NewestKeys::default());
        for number in 0..RECORDS {
            let key = (number % 100).to_be_bytes().repeat(100);
            queue.add(&key, number);
        }
        queue.add_aborted(RECORDS..RECORDS + 5);
        assert!(RECORDS as usize * 400 > 5 * CHUNK_BYTES);
        let removed = &queue.table().removed;
        assert_eq!(removed.count_in(0..RECORDS - 100), RECORDS - 100);
        assert_eq!(removed.count_in(RECORDS - 100..RECORDS), 0);
        assert_eq!(removed.count_in(RECORDS..RECORDS + 10), 5);
    }
}
