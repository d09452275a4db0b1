//! Measures what the compaction of a partition frees, without writing anything.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use super::batches::{CompactionError, LogReader};
use super::survey::{ReadBounds, ReadGoal, Survey, SurveyedSegment};
use crate::disk::Listed;
use crate::engine::read::file_stamp::stamps_of;
use crate::log::SegmentLimits;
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
    reader: &LogReader<'_>,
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
        let survey = Survey::for_compaction(reader, bounds, estimated)?;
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
pub(in crate::engine) fn overwritten_heads(dir: &Path, listed: &[Listed]) -> BTreeMap<Offset, u64> {
    let cache = MEASURED.lock().unwrap_or_else(PoisonError::into_inner);
    let mut of_dir = cache.range((dir.to_owned(), Offset(i64::MIN))..=(dir.to_owned(), Offset(i64::MAX)));
    let current = of_dir.rfind(|(_, measured)| measured.stamps == stamps_of(listed));
    current.map_or_default(|(_, measured)| measured.removed_heads.clone())
}

fn measure(reader: &LogReader<'_>, survey: &Survey, limits: SegmentLimits) -> Result<Compaction, CompactionError> {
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
