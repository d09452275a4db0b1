//! Starts the job that applies a stored plan, and interprets how it ended.

use std::path::Path;

use super::gate::Token;
use crate::engine::{self, Confirmed, JobHandle, JobId, JobOutcome, JobSpec};
use crate::host::Candidate;
use crate::host::launch::enter_container_of;
use crate::ops::{Context, Exit, OpError, clock};
use crate::settings::{BrokerConfig, Source, Sourced};

/// Starts a process that applies the plan of `token`. The process outlives this one.
pub(crate) fn start_job(context: &Context, token: Token, confirmed: Confirmed) -> Result<JobHandle, OpError> {
    let state_dir = &context.state_dir()?.value;
    let state_dir = std::path::absolute(state_dir).unwrap_or_else(|_| state_dir.clone());
    let threads = context.settings.threads.as_ref();
    let spec = JobSpec {
        plan: token.plan,
        also_locked: token.also_locked,
        started_at: clock::now(),
        who: context.who(),
        confirmed,
        threads: threads.map(|threads| threads.value.get()),
        undoes: token.undoes,
    };
    Ok(engine::start_job_for(&state_dir, &spec, token.broker_user)?)
}

/// Runs a job in this process. A container may have placed a link in its log dirs since the plan was made.
pub(crate) fn run_job(context: &Context, id: &JobId) -> Result<JobOutcome, OpError> {
    let state_dir = &context.state_dir()?.value;
    if let Some(job) = engine::list_jobs(state_dir).into_iter().flatten().find(|job| job.id == *id) {
        let log_dirs = Sourced::new(job.spec.also_locked, Source::Default);
        enter_container_of(&Candidate::new("a job", BrokerConfig::of_log_dirs(log_dirs)));
    }
    Ok(engine::run_job(state_dir, id, &context.settings.policy)?)
}

/// Returns the exit code for the outcome of a job.
pub(crate) fn exit_of(outcome: &JobOutcome) -> Exit {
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
