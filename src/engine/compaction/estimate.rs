//! Measures a compacted partition without writing anything: how much a compaction would free, and how many of its bytes
//! are live, overwritten, tombstones or aborted. Both start from a *survey*, which reads the keys and marks the
//! removable records. A `ReadGoal` ends a survey early (`is_partial`): once it has found enough bytes to free, or has
//! *wasted* too many, that is, read more than the removable bytes justify.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use super::batches::{CompactionError, CompactionReader};
use super::survey::{CompactionSurvey, ReadBounds, ReadGoal, SurveyedSegment};
use crate::disk::ListedEntry;
use crate::engine::lock;
use crate::engine::read::file_metadata::stamps_of;
use crate::format::record::RecordError;
use crate::format::record_batch::Batch;
use crate::log::SegmentLimits;
use crate::log::compaction::{NewestKeys, for_each_record};
use crate::plan::FileStamp;
use crate::plan::cleanup::{Compaction, SegmentRewrite};
use crate::terms::{Offset, Timestamp};

/// The last estimate for each partition dir and end offset. A check asks for it several times, and checks are repeated.
static ESTIMATES: Mutex<BTreeMap<(PathBuf, Offset), CachedEstimate>> = Mutex::new(BTreeMap::new());

#[derive(Clone)]
struct CachedEstimate {
    stamps: Vec<FileStamp>,
    bounds: ReadBounds,
    goal: ReadGoal,
    compaction: Compaction,
    /// How many bytes at the start of a segment have only removed records, by its base offset.
    removed_heads: BTreeMap<Offset, u64>,
}

impl CachedEstimate {
    /// Checks whether this cached result serves a new request. The files and the bounds must be the same, and the
    /// result recent. A partial result must also free enough for `goal`, or have given up after wasting at least as
    /// many bytes as `goal` allows.
    fn is_valid_for(&self, stamps: &[FileStamp], bounds: ReadBounds, goal: ReadGoal) -> bool {
        // `max_timestamp` advances with the clock. A slightly older result is safe, because it only removes less.
        const MAX_AGE_MS: i64 = 600_000;
        let is_recent = (0..=MAX_AGE_MS).contains(&bounds.max_timestamp.0.saturating_sub(self.bounds.max_timestamp.0));
        let is_same_log = self.stamps == stamps
            && ReadBounds { max_timestamp: Timestamp(0), ..self.bounds }
                == ReadBounds { max_timestamp: Timestamp(0), ..bounds };
        let has_given_up =
            self.compaction.freed() < self.goal.bytes_to_free && goal.max_wasted_bytes <= self.goal.max_wasted_bytes;
        let has_read_enough =
            !self.compaction.is_partial || self.compaction.freed() >= goal.bytes_to_free || has_given_up;
        is_same_log && is_recent && has_read_enough
    }
}

/// Returns the compaction of as many of the oldest segments as `goal` needs.
pub(crate) fn estimate_compaction(
    reader: &CompactionReader<'_>,
    bounds: ReadBounds,
    goal: ReadGoal,
    limits: SegmentLimits,
) -> Result<Compaction, CompactionError> {
    let stamps = stamps_of(&reader.storage.list(reader.dir)?);
    let key = (reader.dir.to_owned(), bounds.end_offset);
    if let Some(cached) = lock(&ESTIMATES).get(&key)
        && cached.is_valid_for(&stamps, bounds, goal)
    {
        return Ok(Compaction { limits, ..cached.compaction.clone() });
    }
    let mut survey_goal = goal;
    loop {
        let survey = CompactionSurvey::for_compaction(reader, bounds, survey_goal)?;
        let compaction = measure(reader, &survey, limits)?;
        let has_read_too_much =
            ReadGoal::wasted_bytes(compaction.read_bytes, compaction.freed()) >= goal.max_wasted_bytes;
        // A survey estimates the bytes from the number of removed records, which may be the small ones. If it has
        // stopped too early for that reason, it is repeated with at least twice the goal.
        let has_stopped_too_early = survey.is_partial && compaction.freed() < goal.bytes_to_free;
        if has_stopped_too_early && !has_read_too_much && survey_goal.bytes_to_free < u64::MAX {
            survey_goal.bytes_to_free = survey_goal.bytes_to_free.max(compaction.read_bytes).saturating_mul(2);
            continue;
        }
        let head_of =
            |segment: &SurveyedSegment| Some((segment.file.base_offset, survey.removed_prefix_end(segment)?.position));
        let removed_heads = survey.segments.iter().filter_map(head_of).collect();
        let estimate = CachedEstimate { stamps, bounds, goal, compaction: compaction.clone(), removed_heads };
        lock(&ESTIMATES).insert(key, estimate);
        return Ok(compaction);
    }
}

/// Returns for each segment in `dir` how many bytes at its start an earlier estimate has found to be overwritten.
pub(in crate::engine) fn overwritten_prefix_lens(dir: &Path, listed: &[ListedEntry]) -> BTreeMap<Offset, u64> {
    let cache = lock(&ESTIMATES);
    let mut of_dir = cache.range((dir.to_owned(), Offset(i64::MIN))..=(dir.to_owned(), Offset(i64::MAX)));
    let current = of_dir.rfind(|(_, estimate)| estimate.stamps == stamps_of(listed));
    current.map_or_default(|(_, estimate)| estimate.removed_heads.clone())
}

fn measure(
    reader: &CompactionReader<'_>,
    survey: &CompactionSurvey,
    limits: SegmentLimits,
) -> Result<Compaction, CompactionError> {
    let mut rewrites = Vec::new();
    for segment in survey.segments.iter().filter(|segment| survey.removed_count_in(segment) > 0) {
        rewrites.push(SegmentRewrite {
            base_offset: segment.file.base_offset,
            old_len: segment.file.len,
            allocated: segment.file.allocated_bytes,
            new_len: survey.compact_segment(reader, segment, limits, None)?.len,
            is_disposable: survey.is_disposable(segment),
        });
    }
    Ok(Compaction {
        end: survey.end_offset,
        rewrites,
        removed_records: survey.removed_records.len().into(),
        read_bytes: survey.segments.iter().map(|segment| segment.file.len).sum(),
        is_partial: survey.is_partial,
        limits,
    })
}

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
    pub(crate) tombstones: RecordShare,
    pub(crate) aborted: RecordShare,
    /// The bytes of transaction markers and empty batches.
    pub(crate) marker_bytes: u64,
    /// The bytes from the first open transaction on, and beyond the most records that one read covers.
    pub(crate) undecided_bytes: u64,
}

/// Reads the partition at least twice: once for the keys, and once for the sizes.
pub(crate) fn read_key_usage(reader: &CompactionReader<'_>) -> Result<KeyUsage, CompactionError> {
    let survey = CompactionSurvey::read(reader, ReadBounds::WHOLE_LOG, ReadGoal::EVERYTHING, NewestKeys::default())?;
    let mut usage = KeyUsage::default();
    for segment in &survey.segments {
        let mut next_record = segment.record_numbers.start;
        let decided_len = reader.for_each_batch(&segment.file, 0, |position, batch| {
            // The `horizon` is the first offset of an open transaction, or else the end of the survey.
            if batch.header().next_offset() > survey.horizon {
                return Ok(ControlFlow::Break(()));
            }
            let numbers = survey.record_numbers(batch.header(), next_record);
            next_record = numbers.end;
            if numbers.is_empty() {
                usage.marker_bytes += batch.header().size();
            } else {
                let added = usage.add_batch(&survey, batch, numbers.start);
                added.map_err(|error| segment.file.decode_error(position, &error))?;
            }
            Ok(ControlFlow::Continue(()))
        })?;
        usage.undecided_bytes += segment.file.len - decided_len;
    }
    let last_read = survey.segments.last().map(|segment| segment.file.base_offset);
    let unread = reader.log_files()?.into_iter().filter(|file| Some(file.base_offset) > last_read);
    usage.undecided_bytes += unread.map(|file| file.len).sum::<u64>();
    Ok(usage)
}

impl KeyUsage {
    /// Divides a batch among its records in proportion to their uncompressed sizes.
    fn add_batch(&mut self, survey: &CompactionSurvey, batch: &Batch<'_>, first: u32) -> Result<(), RecordError> {
        let mut uncompressed = Self::default();
        let is_aborted = survey.producer_history.is_aborted(batch.header());
        for_each_record(batch, first, |number, record, bytes| {
            let share = if is_aborted {
                &mut uncompressed.aborted
            } else if survey.removed_records.contains(number) {
                &mut uncompressed.overwritten
            } else if record.key.is_some() && record.value.is_none() {
                &mut uncompressed.tombstones
            } else {
                &mut uncompressed.live
            };
            share.records += 1;
            share.bytes += bytes.len() as u64;
        })?;
        let mut size_left = batch.header().size();
        let mut uncompressed_left: u64 = uncompressed.shares().iter().map(|share| share.bytes).sum();
        for (sum, share) in self.shares().into_iter().zip(uncompressed.shares()) {
            let bytes = (size_left * share.bytes).checked_div(uncompressed_left).unwrap_or(0);
            sum.records += share.records;
            sum.bytes += bytes;
            size_left -= bytes;
            uncompressed_left -= share.bytes;
        }
        Ok(())
    }

    fn shares(&mut self) -> [&mut RecordShare; 4] {
        [&mut self.live, &mut self.overwritten, &mut self.tombstones, &mut self.aborted]
    }
}
