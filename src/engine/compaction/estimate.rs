//! Measures a compacted partition without writing anything: how much a compaction would free, and how many of its bytes
//! are live, overwritten, tombstones or aborted. Both start from a *survey*, which reads the keys and marks the
//! removable records.

use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use super::batches::{CompactionError, CompactionReader};
use super::survey::{CompactionSurvey, ReadBounds, ReadGoal, SurveyedSegment};
use crate::disk::ListedEntry;
use crate::engine::read::file_metadata::stamps_of;
use crate::format::record::RecordError;
use crate::format::record_batch::Batch;
use crate::log::SegmentLimits;
use crate::log::compaction::{NewestKeys, for_each_record};
use crate::plan::FileStamp;
use crate::plan::cleanup::{Compaction, SegmentRewrite};
use crate::terms::{Offset, Timestamp};

/// The last result for each partition dir and end offset. One check asks for it several times, and the dashboard repeats
/// its checks.
static MEASURED: Mutex<BTreeMap<(PathBuf, Offset), Measured>> = Mutex::new(BTreeMap::new());

#[derive(Clone)]
struct Measured {
    stamps: Vec<FileStamp>,
    bounds: ReadBounds,
    goal: ReadGoal,
    is_cut_short: bool,
    compaction: Compaction,
    /// How many bytes at the start of a segment have only removed records, by its base offset.
    removed_heads: BTreeMap<Offset, u64>,
}

impl Measured {
    /// Checks whether this cached result serves a new request. The files and the bounds must be the same, and the
    /// result recent. If its read ended early, it must have reached the new goal or have given up under an equally
    /// generous limit.
    fn answers(&self, stamps: &[FileStamp], bounds: ReadBounds, goal: ReadGoal) -> bool {
        // Records only get older, so an earlier result keeps more than it would have to.
        const MAX_AGE_MS: i64 = 600_000;
        let is_recent = (0..=MAX_AGE_MS).contains(&bounds.newest.0.saturating_sub(self.bounds.newest.0));
        let is_same_log = self.stamps == stamps
            && ReadBounds { newest: Timestamp(0), ..self.bounds } == ReadBounds { newest: Timestamp(0), ..bounds };
        let has_given_up = self.compaction.freed() < self.goal.bytes && goal.max_in_vain <= self.goal.max_in_vain;
        is_same_log && is_recent && (!self.is_cut_short || self.compaction.freed() >= goal.bytes || has_given_up)
    }
}

/// Returns the compaction of as many of the oldest segments as `goal` needs.
pub(crate) fn estimate_compaction(
    reader: &CompactionReader<'_>,
    bounds: ReadBounds,
    goal: ReadGoal,
    limits: SegmentLimits,
) -> Result<Compaction, CompactionError> {
    let cache = || MEASURED.lock().unwrap_or_else(PoisonError::into_inner);
    let stamps = stamps_of(&reader.storage.list(reader.dir)?);
    let key = (reader.dir.to_owned(), bounds.end);
    if let Some(known) = cache().get(&key)
        && known.answers(&stamps, bounds, goal)
    {
        return Ok(Compaction { limits, ..known.compaction.clone() });
    }
    let mut estimated = goal;
    loop {
        let survey = CompactionSurvey::for_compaction(reader, bounds, estimated)?;
        let compaction = measure(reader, &survey, limits)?;
        let is_in_vain = ReadGoal::in_vain(compaction.read_bytes, compaction.freed()) >= goal.max_in_vain;
        // The survey has judged by the number of records, and the removed ones may be the small ones.
        if survey.is_cut_short && compaction.freed() < goal.bytes && !is_in_vain && estimated.bytes < u64::MAX {
            estimated.bytes = estimated.bytes.max(compaction.read_bytes).saturating_mul(2);
            continue;
        }
        let is_cut_short = survey.is_cut_short;
        let head_of =
            |segment: &SurveyedSegment| Some((segment.file.base_offset, survey.removed_until(segment)?.position));
        let removed_heads = survey.segments.iter().filter_map(head_of).collect();
        let measured = Measured { stamps, bounds, goal, is_cut_short, compaction: compaction.clone(), removed_heads };
        cache().insert(key, measured);
        return Ok(compaction);
    }
}

/// Returns for each segment in `dir` how many bytes at its start an earlier estimate has found to be overwritten.
pub(in crate::engine) fn overwritten_heads(dir: &Path, listed: &[ListedEntry]) -> BTreeMap<Offset, u64> {
    let cache = MEASURED.lock().unwrap_or_else(PoisonError::into_inner);
    let mut of_dir = cache.range((dir.to_owned(), Offset(i64::MIN))..=(dir.to_owned(), Offset(i64::MAX)));
    let current = of_dir.rfind(|(_, measured)| measured.stamps == stamps_of(listed));
    current.map_or_default(|(_, measured)| measured.removed_heads.clone())
}

fn measure(
    reader: &CompactionReader<'_>,
    survey: &CompactionSurvey,
    limits: SegmentLimits,
) -> Result<Compaction, CompactionError> {
    let mut rewrites = Vec::new();
    for segment in survey.segments.iter().filter(|segment| survey.removed_from(segment) > 0) {
        rewrites.push(SegmentRewrite {
            base_offset: segment.file.base_offset,
            old_len: segment.file.len,
            allocated: segment.file.allocated,
            new_len: survey.survivors(reader, segment, limits, None)?.len,
            is_disposable: survey.is_disposable(segment),
        });
    }
    Ok(Compaction {
        end: survey.end,
        rewrites,
        removed_records: survey.removed.len().into(),
        read_bytes: survey.segments.iter().map(|segment| segment.file.len).sum(),
        is_partial: survey.is_cut_short,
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
    pub(crate) deleted: RecordShare,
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
    fn add(&mut self, survey: &CompactionSurvey, batch: &Batch<'_>, first: u32) -> Result<(), RecordError> {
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
