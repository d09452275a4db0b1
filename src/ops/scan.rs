//! Scans the batches, checksums and indexes of the partitions. Nothing is changed.
//!
//! This is the use case of `krescue scan`. The engine scans by making a recovery plan that is never applied, so the
//! results come as a `RecoveryPlan`, and the *spec* is the input of that plan.

use crate::engine::{PlanSpec, Reading};
use crate::host::{Host, HostAccess, has_problems, spill_dir};
use crate::log::FindingCode;
use crate::ops::check::version_check;
use crate::ops::{Context, Exit, OpError};
use crate::plan::preflight::{Problem, StartupEffect};
use crate::plan::{PartitionPlan, RecoveryPlan, Verdict};
use crate::terms::TopicPartition;

/// When a scan reads batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReadBatches {
    Never,
    /// Only if the broker is known to be stopped.
    IfStopped,
    /// Also while the broker is running, with a rate limit.
    Always,
}

/// Finds the broker, and returns it with the spec of the scan. With no `partitions`, all are scanned.
pub(crate) fn prepare(
    context: &Context,
    batches: ReadBatches,
    partitions: &[TopicPartition],
) -> Result<(Host, PlanSpec), OpError> {
    let access = if batches == ReadBatches::Always { HostAccess::ALL_FILES } else { HostAccess::FILES };
    let host = Host::find(context, access)?;
    let mut spec = host.plan_spec(context);
    spec.reading = match batches {
        ReadBatches::Always => Reading::Everything,
        ReadBatches::IfStopped if host.broker_state.is_down() => Reading::Everything,
        ReadBatches::Never | ReadBatches::IfStopped => Reading::Structure,
    };
    spec.state_dir = spill_dir(context);
    spec.selection = (!partitions.is_empty()).then(|| partitions.iter().cloned().collect());
    Ok((host, spec))
}

/// Checks whether a partition has a finding that is not harmless, or cannot be recovered without help.
pub(crate) fn has_problem(log: &PartitionPlan) -> bool {
    has_problems(&log.findings) || log.verdict.is_unresolved()
}

pub(crate) fn exit(host: &Host, plan: &RecoveryPlan) -> Exit {
    let host_findings = host.findings();
    let dir_findings = plan.log_dirs.iter().flat_map(|dir| &dir.findings);
    let others = host_findings.iter().map(|(_, finding)| finding).chain(dir_findings);
    if has_problems(others) || plan.partitions().any(has_problem) { Exit::Findings } else { Exit::Ok }
}

/// Returns the findings of the host and of the log dirs themselves.
pub(crate) fn host_problems(host: &Host, plan: &RecoveryPlan) -> Vec<Problem> {
    let host_findings = host.findings().into_iter();
    let mut problems: Vec<Problem> =
        host_findings.map(|(dir, finding)| Problem::from_finding(&finding, dir.as_deref())).collect();
    for dir in &plan.log_dirs {
        problems.extend(dir.findings.iter().map(|finding| Problem::from_finding(finding, Some(&dir.path))));
    }
    problems
}

/// Returns everything that a scan found, and the assumption about the Kafka version if it made one.
pub(crate) fn problems(host: &Host, plan: &RecoveryPlan) -> Vec<Problem> {
    let mut problems = host_problems(host, plan);
    for dir in &plan.log_dirs {
        for log in &dir.partitions {
            let found = log.findings.iter().map(|finding| Problem::from_finding(finding, Some(&dir.path)));
            let all = found.chain(unexplained_failure(log).map(|problem| problem.dir(&dir.path)));
            problems.extend(all.map(|problem| problem.partition(&log.dir_name)));
        }
    }
    host.denials(&problems).replace_with_warnings(&mut problems);
    problems.extend(version_check(host));
    problems
}

/// Returns the cause of a partition that cannot be loaded or read, unless one of its findings reports a problem.
fn unexplained_failure(log: &PartitionPlan) -> Option<Problem> {
    let (code, cause) = match &log.verdict {
        Verdict::Refused { cause } => (FindingCode::Refused, cause),
        Verdict::Unreadable { cause } => (FindingCode::Unreadable, cause),
        _ => return None,
    };
    (!has_problems(&log.findings)).then(|| Problem::new(code, StartupEffect::Exits, cause.as_str()))
}
