//! Produces the *survivors* of a segment: the batches that are left once compaction has removed the overwritten and
//! aborted records, with their new indexes. A `CompactionSurvey` says which records those are. It identifies a data
//! record by its *number*, which counts them in log order. *Newest* means having the largest timestamp.

use std::ops::ControlFlow;
use std::path::Path;

use super::batches::{CompactionError, CompactionReader, LogFile};
use super::survey::{CompactionSurvey, ReadBounds, ReadGoal, SurveyPosition, SurveyedSegment};
use crate::disk::{DiskError, ReadOptions, Storage};
use crate::format::file_name::DirName;
use crate::format::record_batch::BatchHeader;
use crate::log::compaction::{NewestKeys, for_each_record, without_all_records, without_records};
use crate::log::{IndexBuilder, SegmentLimits};
use crate::mirror::GROUPS_TOPIC;
use crate::terms::{Offset, Timestamp};

/// The new segment is handed over in pieces of about this many bytes.
const PIECE_BYTES: usize = 1 << 20;

/// The length and the indexes of a new segment.
#[derive(Debug, Clone, Default)]
pub(in crate::engine) struct CompactedSegment {
    pub(in crate::engine) len: u64,
    pub(in crate::engine) index: Vec<u8>,
    pub(in crate::engine) time_index: Vec<u8>,
}

/// Takes the next piece of a new segment.
pub(in crate::engine) type PieceWriter<'a> = dyn FnMut(&[u8]) -> Result<(), DiskError> + 'a;

/// Builds a new segment and its indexes. Without `write`, the bytes are only counted.
struct NewSegment<'a, 'w> {
    len: u64,
    piece: Vec<u8>,
    write: Option<&'a mut PieceWriter<'w>>,
    indexes: IndexBuilder,
    is_index_full: bool,
}

impl<'a, 'w> NewSegment<'a, 'w> {
    fn new(file: &LogFile, limits: SegmentLimits, write: Option<&'a mut PieceWriter<'w>>) -> Self {
        let indexes = IndexBuilder::new(file.base_offset, limits);
        Self { len: 0, piece: Vec::new(), write, indexes, is_index_full: false }
    }

    /// Ends the segment with what follows the intact batches of `file`. The recovery decides about a torn batch.
    fn finish(
        mut self,
        reader: &CompactionReader<'_>,
        file: &LogFile,
        valid_len: u64,
    ) -> Result<CompactedSegment, CompactionError> {
        self.add_bytes(&reader.read_torn_tail(file, valid_len)?)?;
        self.flush()?;
        let (index, time_index) = self.indexes.finish().map_err(|_| file.damaged_at(0))?;
        Ok(CompactedSegment { len: self.len, index, time_index })
    }

    fn add_batch(&mut self, bytes: &[u8]) -> Result<(), DiskError> {
        if let Some(header) = BatchHeader::decode(bytes) {
            // Once an index is full, batches get no more entries, which only makes a search longer. Their timestamps
            // still count, because the time index must end with the segment's largest one.
            if self.is_index_full {
                self.indexes.on_timestamp(header.max_timestamp, header.last_offset());
            } else {
                self.is_index_full =
                    self.indexes.on_batch(self.len, header.last_offset(), header.max_timestamp).is_err();
            }
        }
        self.add_bytes(bytes)
    }

    fn add_bytes(&mut self, bytes: &[u8]) -> Result<(), DiskError> {
        self.len += bytes.len() as u64;
        if self.write.is_some() {
            self.piece.extend_from_slice(bytes);
        }
        if self.piece.len() >= PIECE_BYTES {
            self.flush()?;
        }
        Ok(())
    }

    fn flush(&mut self) -> Result<(), DiskError> {
        if let Some(write) = &mut self.write {
            write(&self.piece)?;
        }
        self.piece.clear();
        Ok(())
    }
}

impl CompactionSurvey {
    /// Finds the records that a compaction removes. Each segment keeps one record with its largest timestamp, so that
    /// Kafka's searches by time still find it.
    pub(in crate::engine) fn for_compaction(
        reader: &CompactionReader<'_>,
        bounds: ReadBounds,
        goal: ReadGoal,
    ) -> Result<Self, CompactionError> {
        let mut survey = Self::read(reader, bounds, goal, NewestKeys::default())?;
        let name = DirName::parse(&reader.dir.file_name().unwrap_or_default().to_string_lossy());
        // The group coordinator replays records of different keys that depend on each other. A single old record among
        // the newest ones could keep it from loading, so no record of its topic stays for searches by time.
        if name.partition().is_some_and(|partition| partition.topic == GROUPS_TOPIC) {
            return Ok(survey);
        }
        let mut segments = std::mem::take(&mut survey.segments);
        for segment in &mut segments {
            if let Some(number) = survey.record_to_keep_for_time(reader, segment)? {
                survey.removed_records.remove(number);
                segment.kept_for_time_search = 1;
            }
        }
        Ok(Self { segments, ..survey })
    }

    /// Returns the number of the last record with the largest timestamp of `segment`, if all such records are removed.
    fn record_to_keep_for_time(
        &self,
        reader: &CompactionReader<'_>,
        segment: &SurveyedSegment,
    ) -> Result<Option<u32>, CompactionError> {
        let Some(newest) = segment.newest_batches else {
            return Ok(None);
        };
        // Many batches can have that timestamp. Search the last one first, because it usually decides. Search them all
        // only if its record is removed, and one in an earlier batch may stay.
        let found = self.newest_record_if_removed(reader, segment, newest.timestamp, newest.last)?;
        if found.is_none() || newest.first == newest.last || self.is_disposable(segment) {
            return Ok(found);
        }
        self.newest_record_if_removed(reader, segment, newest.timestamp, newest.first)
    }

    /// Searches the batches from `start` on whose largest timestamp is `timestamp`. Returns the number of their newest
    /// record, or `None` if a record with the same time survives anyway.
    fn newest_record_if_removed(
        &self,
        reader: &CompactionReader<'_>,
        segment: &SurveyedSegment,
        timestamp: Timestamp,
        start: SurveyPosition,
    ) -> Result<Option<u32>, CompactionError> {
        if self.removed_records.count_in(start.record_number..segment.record_numbers.end) == 0 {
            return Ok(None);
        }
        let mut next_record = start.record_number;
        // The order prefers a later timestamp, then a record that stays anyway, and then a later record.
        let mut best = None;
        reader.for_each_batch(&segment.file, start.position, |position, batch| {
            let numbers = self.record_numbers(batch.header(), next_record);
            next_record = numbers.end;
            if batch.header().max_timestamp == timestamp {
                let read = for_each_record(batch, numbers.start, |number, record, _| {
                    let stays = !numbers.contains(&number) || !self.removed_records.contains(number);
                    best = best.max(Some((record.timestamp, stays, number)));
                });
                read.map_err(|error| segment.file.decode_error(position, &error))?;
            }
            Ok(if matches!(best, Some((_, true, _))) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })?;
        Ok(best.filter(|(_, stays, _)| !stays).map(|(_, _, number)| number))
    }

    /// Checks whether nothing at all is left of `segment`.
    pub(in crate::engine) fn becomes_empty(&self, segment: &SurveyedSegment) -> bool {
        self.is_disposable(segment) && segment.kept_for_time_search == 0
    }

    /// Checks whether `segment` could be emptied without the loss of a key, a marker or a producer's state. Its *other
    /// bytes* are markers, empty batches, batches after the surveyed range, and a torn tail.
    pub(in crate::engine) fn is_disposable(&self, segment: &SurveyedSegment) -> bool {
        let offsets = segment.file.base_offset..segment.file.next_base.unwrap_or(Offset(i64::MAX));
        let obsolete_records = || self.removed_count_in(segment) + segment.kept_for_time_search;
        let all_records = segment.record_numbers.end - segment.record_numbers.start;
        !segment.has_other_bytes && obsolete_records() == all_records && !self.producer_history.keeps_batch_in(offsets)
    }

    /// Reads `segment` again, and passes its survivors to `write`. Without one, they are only measured.
    pub(in crate::engine) fn compact_segment(
        &self,
        reader: &CompactionReader<'_>,
        segment: &SurveyedSegment,
        limits: SegmentLimits,
        write: Option<&mut PieceWriter<'_>>,
    ) -> Result<CompactedSegment, CompactionError> {
        if self.becomes_empty(segment) {
            return Ok(CompactedSegment::default());
        }
        let file = &segment.file;
        let mut new_segment = NewSegment::new(file, limits, write);
        // The read starts after the part in which nothing survives.
        let (start, mut next_record) = match segment.newest_batches {
            Some(newest) if self.is_disposable(segment) => (newest.last.position, newest.last.record_number),
            _ => self
                .removed_prefix_end(segment)
                .map_or((0, segment.record_numbers.start), |place| (place.position, place.record_number)),
        };
        let valid_len = reader.for_each_batch(file, start, |position, batch| {
            let header = batch.header();
            let numbers = self.record_numbers(header, next_record);
            next_record = numbers.end;
            let removed_count = self.removed_records.count_in(numbers.clone());
            // The last batch stays even without records. Otherwise the segment would look as if it had lost its end.
            let is_last = position + header.size() == segment.valid_len;
            if removed_count == 0 {
                new_segment.add_batch(batch.bytes())?;
            } else if removed_count < numbers.end - numbers.start {
                let smaller = without_records(batch, numbers.start, |number| self.removed_records.contains(number));
                new_segment.add_batch(&smaller.map_err(|error| file.decode_error(position, &error))?)?;
            } else if is_last || self.producer_history.keeps_batch_in(header.base_offset..header.next_offset()) {
                new_segment.add_batch(&without_all_records(header, reader.dir))?;
            }
            Ok(ControlFlow::Continue(()))
        })?;
        if valid_len != segment.valid_len || next_record != segment.record_numbers.end {
            return Err(file.changed_error());
        }
        new_segment.finish(reader, file, valid_len)
    }
}

/// Checks every batch of the survivors in the file at `path`, and indexes them.
pub(in crate::engine) fn verify_and_index(
    storage: &dyn Storage,
    path: &Path,
    base_offset: Offset,
    limits: SegmentLimits,
) -> Result<CompactedSegment, CompactionError> {
    let stat = storage.stat(path)?;
    let file =
        LogFile { path: path.to_owned(), base_offset, next_base: None, len: stat.len, allocated_bytes: stat.allocated };
    let options = ReadOptions::unlimited(false);
    let reader = CompactionReader { storage, dir: path.parent().unwrap_or(path), options, is_wanted: &|| true };
    let mut new_segment = NewSegment::new(&file, limits, None);
    let valid_len = reader.for_each_batch(&file, 0, |_, batch| {
        new_segment.add_batch(batch.bytes())?;
        Ok(ControlFlow::Continue(()))
    })?;
    new_segment.finish(&reader, &file, valid_len)
}
