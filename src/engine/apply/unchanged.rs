//! Finds the parts of a plan that an apply leaves unchanged.

use crate::engine::planning::dir_plan::needs_kafka_recovery;
use crate::plan::{HandOver, LogDirPlan, RecoveryPlan};

/// Counts the requested partitions that stay unchanged. A log dir that could not be listed counts as one.
pub(super) fn unchanged_count(plan: &RecoveryPlan) -> u64 {
    let in_dir = |dir: &LogDirPlan| {
        if is_failed_dir(dir) {
            return 1;
        }
        // An unselected partition counts too if it prevented the requested clean shutdown marker.
        let lacks_marker = plan.hand_over == HandOver::Clean && dir.hand_over == HandOver::Verify;
        let logs = dir.partitions.iter();
        let left = logs.filter(|log| log.verdict.is_unresolved() || lacks_marker && needs_kafka_recovery(log));
        left.count()
    };
    plan.log_dirs.iter().map(in_dir).sum::<usize>() as u64
}

/// Checks whether planning found no log dir to read there.
pub(crate) fn is_failed_dir(dir: &LogDirPlan) -> bool {
    dir.partitions.is_empty()
        && dir.stamps.is_empty()
        && dir.findings.iter().any(|finding| finding.code == crate::log::FindingCode::LogDir)
}
