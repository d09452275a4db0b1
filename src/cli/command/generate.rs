//! `completions` and `man`: text that is generated from the definition of the command line.

use std::io::{self, Write};

use crate::cli::args::CompletionsArgs;
use crate::cli::help;
use crate::ops::{Exit, OpError};

/// Writes the completion script of a shell.
pub(in crate::cli) fn completions(args: &CompletionsArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    // The generator panics if its writer fails, as on a closed pipe, so it writes to memory.
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut help::documented(), "krescue", &mut script);
    out.write_all(&script)?;
    Ok(Exit::Ok)
}

/// Writes the manual: one page, then one for each command.
pub(in crate::cli) fn man(out: &mut dyn Write) -> Result<Exit, OpError> {
    let mut root = help::documented();
    root.build();
    render(&root, out)?;
    Ok(Exit::Ok)
}

/// Writes the page of a command and those of its subcommands.
fn render(command: &clap::Command, out: &mut dyn Write) -> io::Result<()> {
    clap_mangen::Man::new(command.clone()).render(out)?;
    command
        .get_subcommands()
        .filter(|inner| !inner.is_hide_set() && inner.get_name() != "help")
        .try_for_each(|inner| render(inner, out))
}
