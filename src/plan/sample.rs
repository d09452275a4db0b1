//! A sample of the segment sizes and checkpointed offsets in a running broker's log dir at one moment. Every pane of
//! the dashboard takes its sizes from one sample, so that the panes agree.

use std::path::PathBuf;

use super::retention::{CheckpointTimes, HighWatermark, LogFacts, SegmentFacts, StaleSegment, TimeSource};
use super::volumes::LogUsage;
use crate::terms::{Offset, Timestamp, TopicPartition};

#[derive(Debug, Clone, PartialEq)]
pub(crate) struct LogDirSample {
    pub(crate) path: PathBuf,
    /// The subdirectories, sorted by name.
    pub(crate) partitions: Vec<PartitionSample>,
    pub(crate) checkpoints: CheckpointTimes,
}

impl LogDirSample {
    pub(crate) fn partition(&self, name: &str) -> Option<&PartitionSample> {
        self.partitions.get(self.partitions.binary_search_by(|partition| partition.usage.name.as_str().cmp(name)).ok()?)
    }
}

/// One subdirectory of a log dir.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct PartitionSample {
    pub(crate) usage: LogUsage,
    /// This is `None` for a stale dir, for the metadata log, and for a dir that cannot be listed.
    pub(crate) partition: Option<TopicPartition>,
    /// A segment that was not read at its current size has the time of its file.
    pub(crate) segments: Vec<SegmentFacts>,
    pub(crate) stale_segments: Vec<StaleSegment>,
    /// This is known if the active segment was read at its current size.
    pub(crate) tail: Option<LogTail>,
    /// The three offsets are those of the checkpoints.
    pub(crate) recovery_point: Option<Offset>,
    pub(crate) high_watermark: Option<Offset>,
    pub(crate) log_start: Option<Offset>,
}

/// What the batch headers of an active segment show.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct LogTail {
    pub(crate) log_end: Offset,
    pub(crate) active_since: Option<Timestamp>,
}

impl PartitionSample {
    pub(crate) fn bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.bytes).sum()
    }

    /// Returns the segments that Kafka would recover after a crash.
    pub(crate) fn unflushed_segments(&self) -> impl Iterator<Item = &SegmentFacts> {
        let first = self.segments.iter().rposition(|segment| Some(segment.base_offset) <= self.recovery_point);
        self.segments.iter().skip(first.unwrap_or(0))
    }

    /// Updates `log`, which an earlier and deeper read produced, from this sample. Timestamps read from batches stay
    /// unless the segment has grown, and a high watermark that the broker reported stays until the checkpoint passes
    /// it.
    pub(crate) fn apply_to(&self, log: &mut LogFacts) {
        let keeping_batch_time = |new: &SegmentFacts| match SegmentFacts::find(&log.segments, new.base_offset) {
            Some(read) if new.time_source == TimeSource::FileTime && read.bytes >= new.bytes => {
                SegmentFacts { largest_timestamp: read.largest_timestamp, time_source: read.time_source, ..*new }
            }
            _ => *new,
        };
        log.segments = self.segments.iter().map(keeping_batch_time).collect();
        log.leftovers.clone_from(&self.stale_segments);
        let base = |segment: &SegmentFacts| segment.base_offset;
        let start = self.segments.first().map(base).max(self.log_start);
        log.log_start_offset = log.log_start_offset.max(start.unwrap_or_default());
        log.recovered_from = log.recovered_from.map(|known| self.recovery_point.unwrap_or(known));
        if let Some(tail) = self.tail {
            log.log_end_offset = Some(tail.log_end);
            log.active_since = tail.active_since;
        } else {
            let active_base = self.segments.last().map_or_default(base);
            log.log_end_offset = log.log_end_offset.map(|known| known.max(active_base));
        }
        let Some(end) = log.log_end_offset else { return };
        log.high_watermark = match (log.high_watermark, self.high_watermark) {
            (HighWatermark::SoleInSync(_), _) => HighWatermark::SoleInSync(end),
            (HighWatermark::Reported(reported), checkpointed) if checkpointed <= Some(reported) => {
                HighWatermark::Reported(reported.min(end))
            }
            (_, Some(checkpointed)) => HighWatermark::Checkpoint(checkpointed.min(end).max(log.log_start_offset)),
            (known, None) => known,
        };
    }
}
