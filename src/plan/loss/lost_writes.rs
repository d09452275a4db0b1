//! The signs of a power cut: bytes that Kafka wrote are not on disk.

use crate::format::file_name::{CLEAN_SHUTDOWN_MARKER, DirName, PartitionFile};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::salvage::Salvage;
use crate::plan::{LogDirPlan, PartitionPlan, RecoveryPlan, StopState, Verdict};

/// Returns the partitions that look as they do after a power cut.
pub(crate) fn signs_of_lost_writes(plan: &RecoveryPlan) -> impl Iterator<Item = &PartitionPlan> {
    let dirs = plan.log_dirs.iter();
    let unclean = dirs.filter(|dir| !dir.was_closed_by_kafka(plan.kafka_version));
    let logs = unclean.flat_map(|dir| &dir.partitions);
    logs.filter(|log| has_sign(log) && matches!(DirName::parse(&log.dir_name), DirName::Normal(_)))
}

fn has_sign(log: &PartitionPlan) -> bool {
    let cuts = || log.findings.iter().filter(|finding| finding.is_cut());
    let is_short = (log.findings.iter()).any(|finding| finding.code == FindingCode::EndBelowHighWatermark)
        && cuts().all(|cut| cut.severity < Severity::Loss)
        && !matches!(log.verdict, Verdict::Truncate(_));
    // A salvage fills a lost end up to the checkpoint, which is older than the last write.
    let lost = log.verdict.salvage().map(Salvage::lost_offsets);
    let end = lost.and_then(|ranges| Some(ranges.last()?[1].plus(1)));
    is_short
        || end.is_some() && end == log.log_end_offset
        || cuts().any(|cut| cut.code == FindingCode::ZeroTail)
        // Kafka rolls a segment in order to append to it, and then syncs the older one.
        || matches!(log.segments.as_slice(), [_, .., active] if active.bytes == 0)
}

impl LogDirPlan {
    /// Checks whether this applied plan caused the sign in `now`: it cut the log there, or it removed the marker of the
    /// clean shutdown that left the log so.
    pub(crate) fn explains_sign(&self, now: &PartitionPlan) -> bool {
        let last_base = now.segments.last().map(|segment| segment.base_offset);
        let end = now.log_end_offset.or(last_base);
        let marker = (self.stamps.iter()).find(|stamp| stamp.name == CLEAN_SHUTDOWN_MARKER);
        let logs = (now.stamps.iter()).filter(|stamp| PartitionFile::parse(&stamp.name).is_log());
        let written = logs.map(|stamp| stamp.mtime_ns).max();
        let was_closed = self.stop == StopState::Clean && written <= marker.map(|stamp| stamp.mtime_ns);
        self.partitions.iter().any(|then| {
            then.dir_name == now.dir_name
                && (was_closed || then.verdict.is_applied() && then.log_end_offset == end)
                && (now.high_watermark <= end || now.high_watermark == then.high_watermark)
                && !now.findings.iter().any(Finding::is_cut)
        })
    }
}
