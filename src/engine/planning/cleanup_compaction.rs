//! Measures the compaction of a partition for a cleanup, and adds it to the plan.

use super::cleanup_job::{CleanupFiles, PartitionOnDisk};
use super::cleanup_log::{CleanupLog, add, is_regular_file};
use super::cleanup_ways::deletion;
use crate::disk::{ReadOptions, ReadRateLimiter, Storage};
use crate::engine::compaction::{LogReader, ReadBounds, ReadGoal, estimate_compaction};
use crate::engine::read::file_stamp::stamps_of;
use crate::format::file_name::PartitionFile;
use crate::log::SegmentLimits;
use crate::plan::cleanup::{Compaction, DeletionCost, SegmentRewrite, finishing_step, guarded_segment};
use crate::plan::{LogConfig, PartitionPlan};

impl PartitionOnDisk<'_> {
    /// Checks whether an interrupted compaction has left a segment's records in the state dir.
    pub(crate) fn is_guarded(&self) -> bool {
        self.log.files().iter().any(|file| guarded_segment(&file.name).is_some())
    }
}

impl CleanupFiles {
    /// Reads the keys of a partition. The error is a clause that says why it cannot be compacted.
    pub(crate) fn compaction(
        &self,
        (storage, pace): (&dyn Storage, &ReadRateLimiter),
        partition: &PartitionOnDisk<'_>,
        (bounds, goal): (ReadBounds, ReadGoal),
        limits: SegmentLimits,
    ) -> Result<Compaction, String> {
        let dir = partition.log_dir.join(&partition.log.name);
        if let Some(error) = &partition.log.error {
            return Err(error.clone());
        }
        for file in &partition.log.files() {
            match PartitionFile::parse(&file.name) {
                PartitionFile::Swap { .. } => return Err("a .swap file needs a recovery first".to_owned()),
                PartitionFile::Segment { .. } if !is_regular_file(file) => {
                    return Err(format!("{} is not a regular file", file.name));
                }
                _ => {}
            }
        }
        if self.held.holds_segments_of(&dir) {
            return Err("a link, a snapshot or a process keeps its segments in use".to_owned());
        }
        let options = ReadOptions { pace, ..ReadOptions::unlimited(false) };
        let reader = LogReader { storage, dir: &dir, options, is_wanted: &|| !pace.is_stopped() };
        estimate_compaction(&reader, bounds, goal, limits).map_err(|error| error.to_string())
    }
}

/// Adds `compaction` to the plan of a partition, after the deletion of its stale files.
pub(super) fn add_compaction(plan: &mut PartitionPlan, log: &CleanupLog, compaction: &Compaction) {
    let files = log.files();
    plan.steps.extend(files.iter().filter_map(|file| guarded_segment(&file.name)).map(finishing_step));
    plan.steps.extend(compaction.rewrites.iter().map(SegmentRewrite::step));
    plan.stamps = stamps_of(&files);
    plan.config = LogConfig {
        index_interval_bytes: compaction.limits.index_interval_bytes,
        segment_index_bytes: compaction.limits.segment_index_bytes,
        compact: true,
        ..plan.config
    };
    if !compaction.rewrites.is_empty()
        && let Some(last) = plan.segments.iter_mut().rfind(|segment| segment.base_offset < compaction.end)
    {
        last.next_offset = Some(compaction.end);
    }
    add(plan, deletion(DeletionCost::PastRetention, compaction.freed()));
}
