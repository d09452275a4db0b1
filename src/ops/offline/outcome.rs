//! Decides the exit code of a command from its plan.

use crate::host::{Host, has_problems};
use crate::log::FindingCode;
use crate::ops::Exit;
use crate::plan::{LogDirPlan, RecoveryPlan};
use crate::present::offline::salvage::loses_records;
use crate::present::offline::{has_steps, misses_clean_marker};

/// Returns the exit code of a command that only shows `plan`.
pub(crate) fn exit_of_shown(host: &Host, plan: &RecoveryPlan) -> Exit {
    let of_dirs = plan.log_dirs.iter().flat_map(|dir| &dir.findings);
    let of_partitions = plan.partitions().flat_map(|log| &log.findings);
    let is_quiet = plan.undoes.is_none()
        && is_complete(host, plan)
        && !has_steps(plan)
        && !has_problems(of_dirs.chain(of_partitions));
    if is_quiet { Exit::Ok } else { Exit::Findings }
}

/// Returns the exit code of `--apply` for a plan that has nothing to apply.
pub(crate) fn exit_without_job(host: &Host, plan: &RecoveryPlan) -> Exit {
    if is_complete(host, plan) && !loses_records(plan) { Exit::Ok } else { Exit::Findings }
}

/// Checks whether the plan leaves no selected partition and no log dir unresolved.
fn is_complete(host: &Host, plan: &RecoveryPlan) -> bool {
    let has_failed = |dir: &LogDirPlan| {
        dir.partitions.is_empty() && dir.findings.iter().any(|finding| finding.code == FindingCode::LogDir)
    };
    host.broken.is_empty()
        && !plan.partitions().any(|log| log.verdict.is_unresolved())
        && !plan.log_dirs.iter().any(|dir| has_failed(dir) || misses_clean_marker(plan, dir))
}
