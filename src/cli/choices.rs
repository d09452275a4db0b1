//! A bare `undo`, `cleanup` or `truncate PARTITION`: lists what the command can do on this broker.
//!
//! Such a command line is still a usage error. The list goes to standard error, and no plan is stored.

use std::io::Write as _;

use super::args::GlobalArgs;
use super::args::command::Incomplete;
use super::command::cleanup::choices::list_cleanups;
use super::command::quarantine::{LsArgs, quarantine_ls};
use super::command::truncate::list_truncations;
use super::output;
use crate::ops::{Context, Exit};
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
