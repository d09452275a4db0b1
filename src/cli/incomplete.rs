//! Helps a command to list its choices when the command line does not say what to change.
//!
//! For example, a bare `krescue cleanup` shows what each kind of cleanup would free, with the command for each.

use std::io::{self, Write};

use super::output;
use crate::host::{Host, HostAccess};
use crate::ops::offline::gate::check_stopped;
use crate::ops::offline::planning_options;
use crate::ops::offline::prepare::{Observer, OfflinePlanner, PlanPurpose};
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::RecoveryPlan;
use crate::present::offline::request::Request;
use crate::terms::CommandLine;

/// Inspects the broker as the complete command does, and refuses unless it is stopped.
pub(super) fn stopped_broker(context: &Context) -> Result<Host, OpError> {
    let host = Host::find(context, HostAccess::PLAN_WITH_METADATA)?;
    check_stopped(&host)?;
    Ok(host)
}

/// Adds `alternative` to the refusal for a running broker.
pub(super) fn when_running(error: OpError, alternative: String) -> OpError {
    if error.code == ErrorCode::BrokerRunning { error.hint(alternative) } else { error }
}

/// Makes a *trial plan*: the real plan of `request`, checked as for an apply, but neither stored nor applied.
pub(super) fn try_plan(
    context: &Context,
    host: &Host,
    request: &Request,
    observer: &mut dyn Observer,
) -> Result<Option<RecoveryPlan>, OpError> {
    // A trial passes the checks of an apply, which refuse `--now`. This list is only a preview for that time.
    let context = &Context { now_given: false, ..context.clone() };
    let mut planner = OfflinePlanner { context, host, purpose: PlanPurpose::Trial, earlier: None, observer };
    Ok(planner.plan(request)?.map(|draft| draft.made.plan))
}

/// Writes a command with the global options of this run.
pub(super) fn write_command(err: &mut dyn Write, context: &Context, command: CommandLine) -> io::Result<()> {
    let line = command.with(&planning_options(context));
    writeln!(err, "  {}", output::command(line))
}
