//! Defines the options that every command with a plan shares. Such a command only shows its plan unless `--apply` is
//! given.

use clap::{Args as ClapArgs, ValueEnum};

use crate::cli::args::value::{HashPrefix, parse_hash};
use crate::plan::HandOver;

/// What krescue writes after recovery, which decides how much Kafka reads again at startup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub enum HandOverArg {
    /// Write no checkpoint and no marker, so that Kafka reads everything again.
    None,
    /// Set the recovery points to the log end offsets, so that Kafka reads only each last segment again.
    #[default]
    Verify,
    /// Also write an empty clean-shutdown marker, so that Kafka reads nothing again.
    Clean,
}

impl From<HandOverArg> for HandOver {
    fn from(given: HandOverArg) -> Self {
        match given {
            HandOverArg::None => Self::None,
            HandOverArg::Verify => Self::Verify,
            HandOverArg::Clean => Self::Clean,
        }
    }
}

/// Whether to apply a plan, and how it is confirmed.
#[derive(Debug, Clone, Default, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct ApplyArgs {
    /// Apply the plan after you confirm it
    #[arg(long, visible_alias = "execute")]
    pub apply: bool,
    /// Apply the stored plan with this hash (8 or more hex digits) without asking
    #[arg(long, value_name = "HASH", requires = "apply", value_parser = parse_hash)]
    pub yes: Option<HashPrefix>,
    /// Answer yes to every confirmation, for scripts
    #[arg(long, requires = "apply", conflicts_with = "yes")]
    pub yes_to_all: bool,
    /// Only show the plan, which is the default
    #[arg(long, conflicts_with = "apply", display_order = 998)]
    pub dry_run: bool,
}

impl ApplyArgs {
    /// Returns the hash of the stored plan to apply, if one was given.
    pub(crate) fn stored(&self) -> Option<&HashPrefix> {
        if self.apply { self.yes.as_ref() } else { None }
    }
}
