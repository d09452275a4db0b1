//! `completions`: prints the completion script of a shell.

use std::io::Write;

use clap::Args as ClapArgs;

use crate::ops::{Exit, OpError};

pub(super) const HELP: &str = "\
== completions
Examples:
  krescue completions bash > /etc/bash_completion.d/krescue
  krescue completions fish > ~/.config/fish/completions/krescue.fish
";

#[derive(Debug, ClapArgs)]
pub(crate) struct CompletionsArgs {
    /// The shell to print the script for
    #[arg(value_enum)]
    pub shell: clap_complete::Shell,
}

pub(in crate::cli) fn completions(
    args: &CompletionsArgs,
    mut root: clap::Command,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    // The generator panics if its writer fails, as on a closed pipe, so it writes to memory.
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut root, "krescue", &mut script);
    out.write_all(&script)?;
    Ok(Exit::Ok)
}
