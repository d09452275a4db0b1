//! `stop`: asks a job, the process that applies a plan, to stop after its current step.

use std::io::Write;

use clap::Args as ClapArgs;

use crate::cli::args::value::parse_job_id;
use crate::cli::output::next_command;
use crate::engine::{JobState, list_jobs, request_stop};
use crate::ops::offline::location_options;
use crate::ops::{Context, Exit, OpError};
use crate::terms::CommandLine;

pub(super) const HELP: &str = "\
== stop
The command that started the job exits with 5. Run it again to continue.

Examples:
  krescue stop 20261130T140231Z-7f3a91c2
  krescue stop 20261130T140231Z-7f3a91c2 --state-dir /var/lib/krescue

Exit codes:
  0  The job was asked to stop, or is not running
  1  There is no such job, or krescue failed
  2  Usage error
";

#[derive(Debug, ClapArgs)]
pub(crate) struct StopArgs {
    /// The job's id, as `krescue jobs` shows it
    pub id: String,
}

pub(in crate::cli) fn stop(context: &Context, args: &StopArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let state_dir = &context.state_dir()?.value;
    let id = parse_job_id(&args.id)?;
    request_stop(state_dir, &id)?;
    let is_running = list_jobs(state_dir)?.into_iter().any(|job| job.id == id && job.state == JobState::Running);
    if is_running {
        writeln!(out, "Job {id} will stop after its current step.")?;
        let jobs = CommandLine::jobs().with(&location_options(context)).to_string();
        next_command(out, "Check that it has stopped:", jobs)?;
    } else {
        writeln!(out, "Job {id} is not running, so there is nothing to stop.")?;
    }
    Ok(Exit::Ok)
}
