//! Recognizes what a healthy broker leaves in a partition dir at any moment, so that it raises no alarm.

use super::log_target::LogTarget;
use crate::format::file_name::{DirName, FileKind, leading_offset, segment_file_name};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::preflight::{MISSING_ID_IS_STRAY, is_index_lost};
use crate::plan::{OnLoss, PartitionPlan, Verdict};
use crate::terms::Offset;

/// Turns the warnings about such states into notes.
pub(super) fn settle_warnings(target: &LogTarget, plan: &mut PartitionPlan) {
    for finding in &mut plan.findings {
        if finding.severity == Severity::Warning && is_routine(target, finding) {
            finding.severity = Severity::Routine;
            finding.next.clear();
        }
    }
}

fn is_routine(target: &LogTarget, finding: &Finding) -> bool {
    let file = finding.file.as_deref().unwrap_or_default();
    let base = leading_offset(file);
    let has = |name: &str, suffix: &str| target.entry(&format!("{name}{suffix}")).is_some();
    match finding.code {
        // Kafka removes the files one by one, and serves none of them again.
        _ if matches!(target.parsed, DirName::Delete(_)) => true,
        FindingCode::IndexMissing | FindingCode::TimeIndexMissing => {
            // Kafka creates the time index just after a segment's first write.
            let is_active = target.segments.last().is_some_and(|segment| Some(segment.0) == base);
            let may_follow = finding.code == FindingCode::TimeIndexMissing && is_active && !target.inputs.is_clean();
            let segment = target
                .segments
                .binary_search_by_key(&base, |segment| Some(segment.0))
                .ok()
                .and_then(|at| target.segments.get(at));
            may_follow
                || segment.is_some_and(|(_, bytes)| !is_index_lost(file, *bytes, |name| target.entry(name).is_some()))
        }
        // A roll creates the snapshot before it writes it.
        FindingCode::SnapshotCorrupt => {
            !target.inputs.is_clean()
                && base >= target.segments.last().map(|segment| segment.0)
                && target.entry(file).is_some_and(|listed| listed.stamp.len == 0)
        }
        // Kafka renames the `.log` before its indexes.
        FindingCode::IndexOrphaned => base.is_some_and(|base| has(&segment_file_name(base, FileKind::Log), ".deleted")),
        // Kafka writes this file last when it creates a partition, but before any record.
        FindingCode::PartitionMetadata => {
            matches!(target.parsed, DirName::Stray(_))
                || target.is_unwritten()
                    && target.inputs.high_watermark <= Some(Offset::ZERO)
                    && target.inputs.version >= MISSING_ID_IS_STRAY
        }
        _ => false,
    }
}

/// Drops the steps of an intact partition after a clean shutdown, unless Kafka's exact result was requested.
///
/// Every startup deletes old snapshots and stale files. Doing that for Kafka would cost the log dir its marker.
pub(super) fn leave_tidying_to_kafka(target: &LogTarget, plan: &mut PartitionPlan) {
    if plan.verdict == Verdict::Recover
        && target.inputs.is_clean()
        && target.inputs.on_loss == OnLoss::Ask
        && plan.findings.iter().all(Finding::is_quiet)
    {
        plan.steps.clear();
        plan.verdict = Verdict::Nothing;
    }
}
