//! Starts the job that applies a stored plan, and shows its progress until it ends.
//!
//! The job is a separate process. It needs a `Token`, the proof that the plan has passed all precondition checks.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::cli::output;
use crate::cli::report::{PartitionPlanState, ProgressLine, ProgressReport};
use crate::cli::signals::StopSignal;
use crate::engine::{Confirmed, JobOutcome, JobState, LogState};
use crate::ops::offline::gate::Token;
use crate::ops::offline::{exit_for_outcome, killed_cause, start_job};
use crate::ops::{Context, Exit, OpError};
use crate::plan::{LogDirPlan, PartitionPlan};

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How a job has ended, and how far it got.
#[derive(Debug)]
pub(in crate::cli) struct JobResult {
    pub(in crate::cli) job_id: String,
    pub(in crate::cli) exit: Exit,
    /// The reason why the job did not run to its end.
    pub(in crate::cli) cause: Option<String>,
    /// Whether the job has run a step, or may have.
    pub(in crate::cli) has_begun: bool,
    /// The space that a cleanup was measured to free.
    pub(in crate::cli) freed_bytes: Option<u64>,
    /// The last reported state of each partition, by log dir and directory name.
    partition_states: HashMap<PathBuf, HashMap<String, LogState>>,
}

impl JobResult {
    /// Returns whether a partition is in its planned final state. `Left` means that the job has left it unchanged.
    pub(in crate::cli) fn partition_state(&self, dir: &LogDirPlan, log: &PartitionPlan) -> PartitionPlanState {
        let state = self.partition_states.get(&dir.path).and_then(|states| states.get(&log.dir_name));
        let is_finished = matches!(self.exit, Exit::Ok | Exit::Findings);
        match state {
            Some(LogState::Done) => PartitionPlanState::Finished,
            Some(LogState::Left) => PartitionPlanState::Unfinished,
            _ if is_finished && log.verdict.reaches_end() => PartitionPlanState::Finished,
            _ => PartitionPlanState::Unfinished,
        }
    }
}

/// Starts the job for a stored plan and waits for it. SIGINT and SIGTERM make it stop after its current step.
///
/// A job that fails is a result, not an error.
pub(in crate::cli) fn run_apply_job(
    context: &Context,
    token: Token,
    confirmed: Confirmed,
    mut on_progress: impl FnMut(ProgressLine) -> Result<(), OpError>,
) -> Result<JobResult, OpError> {
    // The job outdates the plan's headline, so that must not be repeated at the end of a long output.
    output::verdict::cancel_repeat();
    let signal = StopSignal::catch_signals();
    let mut handle = start_job(context, token, confirmed)?;
    let job_id = handle.id().to_string();
    let mut progress = ProgressReport::start();
    let mut partition_states: HashMap<PathBuf, HashMap<String, LogState>> = HashMap::new();
    let mut is_stopping = false;
    let mut began = false;
    let state = loop {
        let tail = handle.brief_tail()?;
        for event in tail.events {
            began |= event.event == "step";
            if let Some(text) = event.text {
                output::note(format!("krescue: {text}"));
            }
            if let (Some(log_dir), Some(name), Some(state)) = (event.log_dir, event.dir_name, event.state) {
                partition_states.entry(log_dir).or_default().insert(name, state);
            }
        }
        if tail.state != JobState::Running {
            break tail.state;
        }
        if signal.was_received() && !is_stopping {
            is_stopping = true;
            handle.request_stop()?;
            output::note(format!("krescue: job {job_id} will stop after its current step"));
        }
        if let Some(counters) = &tail.progress
            && let Some(line) = progress.show_if_due(counters)
        {
            on_progress(ProgressLine { job: Some(job_id.clone()), ..line })?;
        }
        handle.wait(POLL_INTERVAL);
    };
    let (exit, cause) = exit_and_cause(&state, &handle.stderr_path());
    let is_finished = matches!(exit, Exit::Ok | Exit::Findings);
    Ok(JobResult {
        job_id,
        exit,
        cause,
        freed_bytes: handle.freed_bytes(),
        // A killed job may have done more than it reported.
        has_begun: began || is_finished || state == JobState::Killed,
        partition_states,
    })
}

/// Returns the exit code for the final state of a job, and the cause if it did not run to its end.
fn exit_and_cause(state: &JobState, stderr: &Path) -> (Exit, Option<String>) {
    let JobState::Ended(outcome) = state else {
        return (Exit::Failed, Some(killed_cause(stderr)));
    };
    let cause = match outcome {
        JobOutcome::Done | JobOutcome::DoneButLeft { .. } => None,
        JobOutcome::Refused { cause } | JobOutcome::Failed { cause } => Some(cause.clone()),
        JobOutcome::Stopped => Some("the job was stopped on request".to_owned()),
    };
    (exit_for_outcome(outcome), cause)
}
