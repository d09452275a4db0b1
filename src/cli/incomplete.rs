//! A bare `undo`, `cleanup` or `truncate PARTITION`: lists what the command can do on this broker.
//!
//! Such a command line is still a usage error. The list goes to standard error, and no plan is stored.

use std::io::{self, Write};

use super::args::{GlobalArgs, Incomplete};
use super::command::cleanup::choices::list_cleanups;
use super::command::quarantine::{LsArgs, quarantine_ls};
use super::command::truncate::list_truncations;
use super::output;
use crate::host::{Host, HostAccess};
use crate::ops::offline::gate::check_stopped;
use crate::ops::offline::planning_options;
use crate::ops::offline::prepare::{Observer, Planner, Purpose};
use crate::ops::offline::request::Request;
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::plan::RecoveryPlan;
use crate::settings::Flags;
use crate::terms::CommandLine;
use crate::terms::command_line::Subcommand;

pub(in crate::cli) fn list_choices(incomplete: &Incomplete, global: &GlobalArgs) -> Exit {
    let (subcommand, choice) = match incomplete {
        Incomplete::Undo => (Subcommand::Undo, "the plan to undo"),
        Incomplete::Cleanup(_) => (Subcommand::Cleanup, "what to delete"),
        Incomplete::Truncate(_) => (Subcommand::Truncate, "where to truncate"),
    };
    let err = &mut output::stderr();
    let _ = writeln!(err, "Choose {choice}.\n");
    let listed = Context::read(global, Flags::default()).and_then(|context| match incomplete {
        Incomplete::Undo => quarantine_ls(&context, &LsArgs { json: false }, err).map(drop),
        Incomplete::Cleanup(on) => list_cleanups(&context, on.as_deref(), err),
        Incomplete::Truncate(partition) => list_truncations(&context, partition, err),
    });
    if let Err(error) = listed {
        let _ = error.write(err);
    }
    let _ = writeln!(err, "\nAll options: {}", CommandLine::from(subcommand).help());
    Exit::Usage
}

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

pub(super) fn try_plan(
    context: &Context,
    host: &Host,
    request: &Request,
    observer: &mut dyn Observer,
) -> Result<Option<RecoveryPlan>, OpError> {
    // A trial passes the checks of an apply, which refuse `--now`. This list is only a preview for that time.
    let context = &Context { now_given: false, ..context.clone() };
    let mut planner = Planner { context, host, purpose: Purpose::Trial, earlier: None, observer };
    Ok(planner.plan(request)?.map(|draft| draft.made.plan))
}

/// Writes a command with the global options of this run.
pub(super) fn write_command(err: &mut dyn Write, context: &Context, command: CommandLine) -> io::Result<()> {
    let line = command.with(&planning_options(context));
    writeln!(err, "  {}", output::command(line))
}
