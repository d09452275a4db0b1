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
use crate::ops::offline::{exit_of, killed_cause, start_job};
use crate::ops::{Context, Exit, OpError};
use crate::plan::{LogDirPlan, PartitionPlan};

/// How often the running job is polled.
const TICK: Duration = Duration::from_millis(50);

#[derive(Debug)]
pub(in crate::cli) struct Applied {
    pub(in crate::cli) job: String,
    pub(in crate::cli) exit: Exit,
    /// The reason why the job did not run to its end.
    pub(in crate::cli) cause: Option<String>,
    /// Whether the job may have changed a file.
    pub(in crate::cli) began: bool,
    /// The bytes that a cleanup was measured to free.
    pub(in crate::cli) freed: Option<u64>,
    /// The last reported state of each partition, by log dir and directory name.
    logs: HashMap<PathBuf, HashMap<String, LogState>>,
}

impl Applied {
    /// Returns whether a partition is in its planned final state.
    pub(in crate::cli) fn reached(&self, dir: &LogDirPlan, log: &PartitionPlan) -> PartitionPlanState {
        let reported = self.logs.get(&dir.path).and_then(|logs| logs.get(&log.dir_name));
        let is_finished = matches!(self.exit, Exit::Ok | Exit::Findings);
        match reported {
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
pub(in crate::cli) fn apply(
    context: &Context,
    token: Token,
    confirmed: Confirmed,
    mut on_line: impl FnMut(ProgressLine) -> Result<(), OpError>,
) -> Result<Applied, OpError> {
    output::verdict::withdraw();
    let signal = StopSignal::on_signals();
    let mut handle = start_job(context, token, confirmed)?;
    let job = handle.id().to_string();
    let mut progress = ProgressReport::start();
    let mut logs: HashMap<PathBuf, HashMap<String, LogState>> = HashMap::new();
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
                logs.entry(log_dir).or_default().insert(name, state);
            }
        }
        if tail.state != JobState::Running {
            break tail.state;
        }
        if signal.was_received() && !is_stopping {
            is_stopping = true;
            handle.request_stop()?;
            output::note(format!("krescue: job {job} will stop after its current step"));
        }
        if let Some(counters) = &tail.progress
            && let Some(line) = progress.tick(counters)
        {
            on_line(ProgressLine { job: Some(job.clone()), ..line })?;
        }
        handle.wait(TICK);
    };
    let (exit, cause) = ending(&state, &handle.stderr_path());
    let is_finished = matches!(exit, Exit::Ok | Exit::Findings);
    Ok(Applied {
        job,
        exit,
        cause,
        freed: handle.freed(),
        // A killed job may have done more than it reported.
        began: began || is_finished || state == JobState::Killed,
        logs,
    })
}

/// Returns the exit code for the final state of a job, and the cause if it did not run to its end.
fn ending(state: &JobState, stderr: &Path) -> (Exit, Option<String>) {
    let JobState::Ended(outcome) = state else {
        return (Exit::Failed, Some(killed_cause(stderr)));
    };
    let cause = match outcome {
        JobOutcome::Done | JobOutcome::DoneButLeft { .. } => None,
        JobOutcome::Refused { cause } | JobOutcome::Failed { cause } => Some(cause.clone()),
        JobOutcome::Stopped => Some("the job was stopped on request".to_owned()),
    };
    (exit_of(outcome), cause)
}
