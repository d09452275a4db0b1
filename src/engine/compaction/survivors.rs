//! Produces the *survivors* of a segment: the batches that are left once compaction has removed the overwritten and
//! aborted records, with their new indexes. A `CompactionSurvey` says which records those are.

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
pub(in crate::engine) struct Survivors {
    pub(in crate::engine) len: u64,
    pub(in crate::engine) index: Vec<u8>,
    pub(in crate::engine) time_index: Vec<u8>,
}

/// Takes the next piece of a new segment.
pub(in crate::engine) type PieceWriter<'a> = dyn FnMut(&[u8]) -> Result<(), DiskError> + 'a;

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
    ) -> Result<Survivors, CompactionError> {
        self.add_bytes(&reader.torn_tail(file, valid_len)?)?;
        self.flush()?;
        let (index, time_index) = self.indexes.finish().map_err(|_| file.damaged_at(0))?;
        Ok(Survivors { len: self.len, index, time_index })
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
            if let Some(number) = survey.record_for_time(reader, segment)? {
                survey.removed.remove(number);
                segment.kept_for_time = 1;
            }
        }
        Ok(Self { segments, ..survey })
    }

    /// Returns the last record with the largest timestamp of `segment`, if all such records are removed.
    fn record_for_time(
        &self,
        reader: &CompactionReader<'_>,
        segment: &SurveyedSegment,
    ) -> Result<Option<u32>, CompactionError> {
        let Some(newest) = segment.newest else {
            return Ok(None);
        };
        // Many batches can have the same timestamp, and the last one usually decides.
        let found = self.removed_newest(reader, segment, newest.timestamp, newest.last)?;
        if found.is_none() || newest.first == newest.last || self.is_disposable(segment) {
            return Ok(found);
        }
        self.removed_newest(reader, segment, newest.timestamp, newest.first)
    }

    /// Returns the newest record of the batches with `timestamp` from `start` on, unless one that is as new stays.
    fn removed_newest(
        &self,
        reader: &CompactionReader<'_>,
        segment: &SurveyedSegment,
        timestamp: Timestamp,
        start: SurveyPosition,
    ) -> Result<Option<u32>, CompactionError> {
        if self.removed.count(start.record..segment.records.end) == 0 {
            return Ok(None);
        }
        let mut next_record = start.record;
        // The order prefers a later timestamp, then a record that stays anyway, and then a later record.
        let mut best = None;
        reader.walk(&segment.file, start.position, |position, batch| {
            let numbers = self.numbers(batch.header(), next_record);
            next_record = numbers.end;
            if batch.header().max_timestamp == timestamp {
                let read = for_each_record(batch, numbers.start, |number, record, _| {
                    let stays = !numbers.contains(&number) || !self.removed.contains(number);
                    best = best.max(Some((record.timestamp, stays, number)));
                });
                read.map_err(|error| segment.file.undecodable(position, &error))?;
            }
            Ok(if matches!(best, Some((_, true, _))) { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
        })?;
        Ok(best.filter(|(_, stays, _)| !stays).map(|(_, _, number)| number))
    }

    /// Checks whether nothing at all is left of `segment`.
    pub(in crate::engine) fn is_emptied(&self, segment: &SurveyedSegment) -> bool {
        self.is_disposable(segment) && segment.kept_for_time == 0
    }

    /// Checks whether `segment` could be emptied without the loss of a key, a marker or a producer's state.
    pub(in crate::engine) fn is_disposable(&self, segment: &SurveyedSegment) -> bool {
        let offsets = segment.file.base_offset..segment.file.next_base.unwrap_or(Offset(i64::MAX));
        !segment.has_other_bytes
            && self.removed_from(segment) + segment.kept_for_time == segment.records.end - segment.records.start
            && !self.history.keeps_batch_in(offsets)
    }

    /// Reads `segment` again, and passes its survivors to `write`. Without one, they are only measured.
    pub(in crate::engine) fn survivors(
        &self,
        reader: &CompactionReader<'_>,
        segment: &SurveyedSegment,
        limits: SegmentLimits,
        write: Option<&mut PieceWriter<'_>>,
    ) -> Result<Survivors, CompactionError> {
        if self.is_emptied(segment) {
            return Ok(Survivors::default());
        }
        let file = &segment.file;
        let mut new = NewSegment::new(file, limits, write);
        let (start, mut next_record) = match segment.newest {
            Some(newest) if self.is_disposable(segment) => (newest.last.position, newest.last.record),
            _ => self.removed_until(segment).map_or((0, segment.records.start), |place| (place.position, place.record)),
        };
        let valid_len = reader.walk(file, start, |position, batch| {
            let header = batch.header();
            let numbers = self.numbers(header, next_record);
            next_record = numbers.end;
            let removed = self.removed.count(numbers.clone());
            // The last batch stays even without records. Otherwise the segment would look as if it had lost its end.
            let is_last = position + header.size() == segment.valid_len;
            if removed == 0 {
                new.add_batch(batch.bytes())?;
            } else if removed < numbers.end - numbers.start {
                let smaller = without_records(batch, numbers.start, |number| self.removed.contains(number));
                new.add_batch(&smaller.map_err(|error| file.undecodable(position, &error))?)?;
            } else if is_last || self.history.keeps_batch_in(header.base_offset..header.next_offset()) {
                new.add_batch(&without_all_records(header, reader.dir))?;
            }
            Ok(ControlFlow::Continue(()))
        })?;
        if valid_len != segment.valid_len || next_record != segment.records.end {
            return Err(file.changed());
        }
        new.finish(reader, file, valid_len)
    }
}

/// Checks every batch of the survivors in the file at `path`, and indexes them.
pub(in crate::engine) fn check_batches(
    storage: &dyn Storage,
    path: &Path,
    base_offset: Offset,
    limits: SegmentLimits,
) -> Result<Survivors, CompactionError> {
    let stat = storage.stat(path)?;
    let file =
        LogFile { path: path.to_owned(), base_offset, next_base: None, len: stat.len, allocated: stat.allocated };
    let options = ReadOptions::unlimited(false);
    let reader = CompactionReader { storage, dir: path.parent().unwrap_or(path), options, is_wanted: &|| true };
    let mut new = NewSegment::new(&file, limits, None);
    let valid_len = reader.walk(&file, 0, |_, batch| {
        new.add_batch(batch.bytes())?;
        Ok(ControlFlow::Continue(()))
    })?;
    new.finish(&reader, &file, valid_len)
}
