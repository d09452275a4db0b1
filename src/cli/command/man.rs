//! `man`: prints the manual page, which is generated from the arguments and the help.

use std::io::{self, Write};

use crate::ops::{Exit, OpError};

pub(super) const HELP: &str = "\
== man
Examples:
  krescue man | man -l -
  krescue man > /usr/local/share/man/man1/krescue.1
";

/// Writes the manual: one page for `root`, then one for each command.
pub(in crate::cli) fn man(mut root: clap::Command, out: &mut dyn Write) -> Result<Exit, OpError> {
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
