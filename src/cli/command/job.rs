//! The hidden `__job` command runs a *job*: a process of its own that applies one plan and outlives the terminal.

use clap::Args as ClapArgs;

use crate::cli::args::value::parse_job_id;
use crate::ops::offline::exit_for_outcome;
use crate::ops::offline::job::run_job;
use crate::ops::{Context, Exit, OpError};

/// Arguments of the hidden `__job`.
#[derive(Debug, ClapArgs)]
pub(crate) struct JobArgs {
    /// The job's id
    pub id: String,
}

/// Runs a job in this process. [`crate::engine::start_job`] starts krescue with this subcommand.
pub(in crate::cli) fn job(context: &Context, args: &JobArgs) -> Result<Exit, OpError> {
    let outcome = run_job(context, &parse_job_id(&args.id)?)?;
    Ok(exit_for_outcome(&outcome))
}
