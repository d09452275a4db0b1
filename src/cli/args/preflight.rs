//! Arguments of `preflight`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, ValueEnum};

use super::Answers;
use crate::cli::value::parse_seconds;
use crate::settings::Quarantine;

/// Arguments of `preflight`.
#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub struct PreflightArgs {
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Exit with 3 only at this level or worse: loss or warning (see below)
    #[arg(long, value_name = "LEVEL", conflicts_with_all = ["fix", "apply", "stop", "failed"], hide_possible_values = true)]
    pub fail_on: Option<FailOn>,
    /// Read only names, sizes and small files. Damaged batches are not found
    #[arg(long, visible_alias = "skip-batches")]
    pub structure: bool,
    /// Check a shutdown instead: how long it takes, and which partitions fall below min.insync.replicas
    #[arg(long, conflicts_with_all = ["fix", "apply", "failed"])]
    pub stop: bool,
    /// The time until the broker is killed, if no systemd unit gives it (terminationGracePeriodSeconds, docker stop -t)
    #[arg(long, value_name = "SECONDS", value_parser = parse_seconds, requires = "stop")]
    pub grace: Option<u64>,
    /// For this failed log dir, show which partitions have no other copy, and what to do before and after startup
    #[arg(long, value_name = "DIR", conflicts_with_all = ["fix", "apply"])]
    pub failed: Option<PathBuf>,
    /// Plan the repairs that are safe
    #[arg(long)]
    pub fix: bool,
    /// Whether to apply the plan of `--fix`.
    #[command(flatten)]
    pub answers: Answers,
    /// Back up replaced files here for undo, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub quarantine: Option<Quarantine>,
}

/// The least severe verdict of `preflight` that gives a non-zero exit code.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
#[non_exhaustive]
pub enum FailOn {
    /// The broker must not be started, or the verdict is unknown
    Loss,
    /// Any warning, too
    Warning,
}
