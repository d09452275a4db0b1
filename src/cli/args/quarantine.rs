//! Arguments of `quarantine`.

use clap::{Args as ClapArgs, Subcommand};

use crate::cli::value::{HashPrefix, parse_duration, parse_hash};
use crate::settings::{Quarantine, parse_rate};

/// Arguments of `quarantine`.
#[derive(Debug, ClapArgs)]
pub struct QuarantineArgs {
    /// The subcommand.
    #[command(subcommand)]
    pub command: QuarantineCommand,
}

/// The subcommands of `quarantine`.
#[derive(Debug, Subcommand)]
pub enum QuarantineCommand {
    /// List each plan's backup: age, size and whether it can be undone
    Ls(LsArgs),
    /// Delete backups. Their plans can no longer be undone
    Purge(PurgeArgs),
}

/// All subcommands of `quarantine`. [`QuarantineCommand`] is released and cannot grow.
#[derive(Debug, Subcommand)]
pub(in crate::cli) enum QuarantineAction {
    #[command(flatten)]
    Backups(QuarantineCommand),
    /// Save deleted segments that still exist, for export
    Save(SaveArgs),
}

/// Arguments of `quarantine save`.
#[derive(Debug, ClapArgs)]
pub(in crate::cli) struct SaveArgs {
    /// Save only this topic or partition
    #[arg(value_name = "TOPIC[-N]")]
    pub(crate) topic: Option<String>,
    /// Save them here [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR")]
    pub(crate) quarantine: Option<Quarantine>,
    /// The read limit [default: 50MiB/s while the broker is running]
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    pub(crate) rate: Option<u64>,
    /// Print JSON lines
    #[arg(long)]
    pub(crate) json: bool,
}

/// Arguments of `quarantine ls`.
#[derive(Debug, ClapArgs)]
pub struct LsArgs {
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
}

/// Arguments of `quarantine purge`.
#[derive(Debug, ClapArgs)]
#[command(group(clap::ArgGroup::new("which").required(true).multiple(true).args(["older_than", "plan"])))]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub struct PurgeArgs {
    /// Delete only backups older than this, such as 30d, 12h or 90m
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub older_than: Option<u64>,
    /// Delete only this plan's backup (8 or more hex digits of its hash)
    #[arg(long, value_name = "HASH", value_parser = parse_hash)]
    pub plan: Option<HashPrefix>,
    /// Do not ask for confirmation, for scripts
    #[arg(long)]
    pub yes_to_all: bool,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
}
