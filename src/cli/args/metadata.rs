//! Arguments of `metadata`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};

use super::Answers;
use crate::settings::Quarantine;

/// Arguments of `metadata`.
#[derive(Debug, ClapArgs)]
#[non_exhaustive]
pub struct MetadataArgs {
    /// Print JSON lines
    #[arg(long, global = true)]
    pub json: bool,
    /// The subcommand.
    #[command(subcommand)]
    pub command: MetadataCommand,
}

/// The subcommands of `metadata`.
#[derive(Debug, Subcommand)]
#[non_exhaustive]
pub enum MetadataCommand {
    /// Show the damage, what startup would do, and the recommended repair
    Check,
    /// Show the topics, partitions, configs and voters in the log
    Show,
    /// Repair the log in the way that fits this node's role
    Repair {
        /// Fetch the log from the leader even if this node's copy is undamaged
        #[arg(long, conflicts_with_all = ["from", "yes"])]
        refetch: bool,
        /// The options of the plan.
        #[command(flatten)]
        plan: MetadataPlanArgs,
    },
    /// Write a new log from the partition dirs, if no copy exists
    Rebuild(MetadataPlanArgs),
    /// Make this node the only voter, after a majority of the voters is lost
    Quorum(MetadataPlanArgs),
    /// Print this stopped node's facts as JSON, for --facts on another host
    Export,
}

/// The options of the commands that change the metadata log.
#[derive(Debug, ClapArgs)]
#[non_exhaustive]
pub struct MetadataPlanArgs {
    /// Use another node's log: a folder with its metadata log and meta.properties
    #[arg(long, value_name = "DIR", conflicts_with = "yes")]
    pub from: Option<PathBuf>,
    /// The output of "metadata export" from each of the other nodes
    #[arg(long, value_name = "FILE", num_args = 1.., value_delimiter = ',', conflicts_with = "yes")]
    pub facts: Vec<PathBuf>,
    /// Go on although nodes or partitions are missing
    #[arg(long, conflicts_with = "yes")]
    pub allow_missing: bool,
    /// Whether to apply the plan.
    #[command(flatten)]
    pub answers: Answers,
    /// Keep the old directory here [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR")]
    pub quarantine: Option<Quarantine>,
}

impl MetadataArgs {
    /// Returns the value of `--quarantine`.
    pub(crate) fn quarantine(&self) -> Option<Quarantine> {
        match &self.command {
            MetadataCommand::Repair { plan, .. }
            | MetadataCommand::Rebuild(plan)
            | MetadataCommand::Quorum(plan) => plan.quarantine.clone(),
            MetadataCommand::Check | MetadataCommand::Show | MetadataCommand::Export => None,
        }
    }
}
