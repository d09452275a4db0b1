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
pub(super) fn inspect_stopped_broker(context: &Context) -> Result<Host, OpError> {
    let host = Host::find(context, HostAccess::PLAN_WITH_METADATA)?;
    check_stopped(&host)?;
    Ok(host)
}

pub(super) fn with_hint_if_running(error: OpError, hint: String) -> OpError {
    if error.code == ErrorCode::BrokerRunning { error.hint(hint) } else { error }
}

/// Makes the real plan of `request` and checks it as for an apply, but neither stores nor applies it.
pub(super) fn make_trial_plan(
    context: &Context,
    host: &Host,
    request: &Request,
    observer: &mut dyn Observer,
) -> Result<Option<RecoveryPlan>, OpError> {
    // The checks of an apply would refuse `--now`, but a list of choices may be a preview for that time.
    let context = &Context { is_now_given: false, ..context.clone() };
    let mut planner = OfflinePlanner { context, host, purpose: PlanPurpose::Trial, earlier_scan: None, observer };
    Ok(planner.plan(request)?.map(|draft| draft.draft.plan))
}

/// Writes a command with the global options of this run.
pub(super) fn write_choice_command(err: &mut dyn Write, context: &Context, command: CommandLine) -> io::Result<()> {
    let line = command.with(&planning_options(context));
    writeln!(err, "  {}", output::command(line))
}
