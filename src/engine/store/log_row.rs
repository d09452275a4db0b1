//! Serializes a partition's plan as an array without field names. With thousands of partitions, this is faster to
//! write, hash and read.

use serde::{Deserialize, Serialize};

use crate::log::Finding;
use crate::plan::{FileStamp, LogConfig, PartitionPlan, Quarantine, SegmentSummary, Step, StepAction, Verdict};
use crate::terms::{Offset, TopicPartition};

type StepRow<Text, Action> = (Text, Action, Quarantine, bool, Text);
type StampRow<Text> = (Text, u64, u64, i64);

/// The deserialized form of [`log_row`].
#[derive(Deserialize)]
pub(super) struct LogRow(
    String,
    Option<TopicPartition>,
    Verdict,
    Vec<Finding>,
    Vec<StepRow<String, StepAction>>,
    Vec<SegmentSummary>,
    [Option<Offset>; 4],
    LogConfig,
    u64,
    Vec<StampRow<String>>,
);

/// Returns a partition's whole plan in the form that [`LogRow`] reads.
pub(super) fn log_row(log: &PartitionPlan) -> impl Serialize {
    (
        &log.dir_name,
        &log.topic_partition,
        &log.verdict,
        &log.findings,
        step_rows(&log.steps),
        &log.segments,
        [log.log_start_offset, log.log_end_offset, log.recovery_point, log.high_watermark],
        log.config,
        log.scan_bytes,
        stamp_rows(&log.stamps),
    )
}

/// Returns steps as rows.
pub(super) fn step_rows(steps: &[Step]) -> Vec<StepRow<&str, &StepAction>> {
    let rows = steps.iter().map(|step| {
        let file = step.file.as_str();
        let reason = step.reason.as_str();
        (file, &step.action, step.quarantine, step.after_sync, reason)
    });
    rows.collect()
}

/// Returns stamps as rows.
pub(super) fn stamp_rows(stamps: &[FileStamp]) -> Vec<StampRow<&str>> {
    let stamps = stamps.iter();
    let rows = stamps.map(|stamp| (stamp.name.as_str(), stamp.inode, stamp.len, stamp.mtime_ns));
    rows.collect()
}

impl From<LogRow> for PartitionPlan {
    fn from(row: LogRow) -> Self {
        let step =
            |(file, action, quarantine, after_sync, reason)| Step { file, action, quarantine, after_sync, reason };
        let stamp = |(name, inode, len, mtime_ns)| FileStamp { name, inode, len, mtime_ns };
        let [log_start_offset, log_end_offset, recovery_point, high_watermark] = row.6;
        Self {
            dir_name: row.0,
            topic_partition: row.1,
            verdict: row.2,
            findings: row.3,
            steps: row.4.into_iter().map(step).collect(),
            segments: row.5,
            log_start_offset,
            log_end_offset,
            recovery_point,
            high_watermark,
            config: row.7,
            scan_bytes: row.8,
            stamps: row.9.into_iter().map(stamp).collect(),
        }
    }
}
