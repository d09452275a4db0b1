//! Starts the *job*, a separate process that applies a stored plan, and gives the exit code of a job or of a plan that
//! gets none. Starting a job takes a `Token`, the proof from `gate` that the plan's preconditions hold.

use std::path::Path;

use super::gate::Token;
use crate::engine::{self, Confirmed, JobHandle, JobId, JobOutcome, JobSpec};
use crate::host::launch::enter_container_of;
use crate::host::{BrokerCandidate, Host, has_problems};
use crate::log::FindingCode;
use crate::ops::{Context, Exit, OpError, clock};
use crate::plan::{LogDirPlan, RecoveryPlan};
use crate::present::offline::effect::salvage_loses_records;
use crate::present::offline::{has_steps, misses_clean_marker};
use crate::settings::{BrokerConfig, SettingSource, Sourced};

/// Starts a process that applies the plan of `token`. The process outlives this one.
pub(crate) fn start_job(context: &Context, token: Token, confirmed: Confirmed) -> Result<JobHandle, OpError> {
    let state_dir = &context.state_dir()?.value;
    let state_dir = std::path::absolute(state_dir).unwrap_or_else(|_| state_dir.clone());
    let spec = JobSpec {
        plan: token.plan,
        also_locked: token.also_locked,
        started_at: clock::now(),
        who: context.audit_identity(),
        confirmed,
        threads: context.settings.threads.as_ref().map(|threads| threads.value.get()),
        undoes: token.undoes,
    };
    Ok(engine::start_job_for_user(&state_dir, &spec, token.broker_user)?)
}

/// Runs a job in this process. It first looks up the broker's container, which may have placed a link in its log dirs
/// since the plan was made.
pub(crate) fn run_job(context: &Context, id: &JobId) -> Result<JobOutcome, OpError> {
    let state_dir = &context.state_dir()?.value;
    if let Some(job) = engine::list_jobs(state_dir).into_iter().flatten().find(|job| job.id == *id) {
        let log_dirs = Sourced::new(job.spec.also_locked, SettingSource::Default);
        enter_container_of(&BrokerCandidate::new("a job", BrokerConfig::default_with_log_dirs(log_dirs)));
    }
    Ok(engine::run_job(state_dir, id, &context.settings.policy)?)
}

pub(crate) fn exit_for_outcome(outcome: &JobOutcome) -> Exit {
    match outcome {
        JobOutcome::Done => Exit::Ok,
        JobOutcome::DoneButLeft { .. } => Exit::Findings,
        JobOutcome::Refused { .. } => Exit::Refused,
        JobOutcome::Stopped => Exit::Stopped,
        JobOutcome::Failed { .. } => Exit::Failed,
    }
}

/// Describes a job whose process died, with the first line that it wrote to the file `stderr`.
pub(crate) fn killed_cause(stderr: &Path) -> String {
    let output = std::fs::read_to_string(stderr).unwrap_or_default();
    let message = output.lines().next().unwrap_or("no error message");
    format!("the job's process was killed ({message})")
}

/// Returns the exit code of a command that only shows `plan`.
pub(crate) fn exit_for_preview(host: &Host, plan: &RecoveryPlan) -> Exit {
    let dir_findings = plan.log_dirs.iter().flat_map(|dir| &dir.findings);
    let partition_findings = plan.partitions().flat_map(|log| &log.findings);
    let has_nothing_to_report = plan.undoes.is_none()
        && is_complete(host, plan)
        && !has_steps(plan)
        && !has_problems(dir_findings.chain(partition_findings));
    if has_nothing_to_report { Exit::Ok } else { Exit::Findings }
}

/// Returns the exit code of `--apply` for a plan that has nothing to apply.
pub(crate) fn exit_without_job(host: &Host, plan: &RecoveryPlan) -> Exit {
    if is_complete(host, plan) && !salvage_loses_records(plan) { Exit::Ok } else { Exit::Findings }
}

/// Checks whether the plan leaves no selected partition and no log dir unresolved.
fn is_complete(host: &Host, plan: &RecoveryPlan) -> bool {
    let has_failed = |dir: &LogDirPlan| {
        dir.partitions.is_empty() && dir.findings.iter().any(|finding| finding.code == FindingCode::LogDir)
    };
    host.log_dir_errors.is_empty()
        && !plan.partitions().any(|log| log.verdict.is_unresolved())
        && !plan.log_dirs.iter().any(|dir| has_failed(dir) || misses_clean_marker(plan, dir))
}
