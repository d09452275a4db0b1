//! Names `krescue salvage` as the next step wherever it can repair what a finding reports.

use crate::engine::planning::log_target::LogTarget;
use crate::format::file_name::{DirName, PartitionFile};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::PartitionPlan;
use crate::terms::CommandLine;

pub(super) fn offer_salvage(target: &LogTarget, plan: &mut PartitionPlan, bad_sectors: &[Option<String>]) {
    if !matches!(target.parsed, DirName::Normal(_)) || plan.findings.iter().any(Finding::refuses_salvage) {
        return;
    }
    let inputs = &target.inputs;
    let checkpointed = inputs.recovery_point.max(inputs.high_watermark);
    let is_repairable = |finding: &&mut Finding| match (finding.code, finding.damage) {
        (FindingCode::BaseOffsetCorrupt, _) => true,
        // An end that was never checkpointed is a torn tail, which recovery trims.
        (_, Some(damage)) => damage.resume_offset.is_some() || checkpointed > Some(damage.first_offset),
        (FindingCode::LeaderEpochsChanged, None) => {
            finding.severity == Severity::Warning
                && finding.file.as_deref().is_some_and(|name| PartitionFile::parse(name).is_log())
        }
        (FindingCode::Unreadable, None) => bad_sectors.contains(&finding.file),
        _ => false,
    };
    for finding in plan.findings.iter_mut().filter(is_repairable) {
        let name = &target.dir_name;
        finding.next = format!(
            "With the broker stopped, run {} to repair only the damage.",
            CommandLine::salvage().partition(name)
        );
    }
}
