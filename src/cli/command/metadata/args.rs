//! The arguments and the help of `metadata`.

use std::num::NonZeroUsize;
use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};

use crate::cli::args::Answers;
use crate::cluster::release_support::parse_level;
use crate::settings::Quarantine;

pub(in crate::cli) const HELP: &str = "\
== metadata
Works on __cluster_metadata-0, the KRaft metadata log. No other command changes
it. Start with check, which names the repair.

Examples:
  krescue metadata check
  krescue metadata repair --apply
== metadata check
Examples:
  krescue metadata check
  krescue metadata check --json

{inspect}
== metadata show
Shows what can still be read, also from a damaged log. Secrets are hidden.

Examples:
  krescue metadata show
  krescue metadata show --verbose    # with every partition
== metadata repair
A broker or one voter of a healthy quorum fetches the log again. The only voter
drops damaged files, or merges the valid records into a new snapshot. Stray
partitions that the repaired log knows are renamed back.

Examples:
  krescue metadata repair
  krescue metadata repair --from /tmp/broker-2 --apply

{plan}
== metadata rebuild
Keeps the topic ids and every readable record. Where settings may be lost, it
turns retention off and keeps access closed. Stop all nodes first.

Examples:
  krescue metadata rebuild --backup metadata.backup
  krescue metadata rebuild --topic-config topics.txt --apply
  krescue metadata rebuild --facts node-2.json node-3.json

{plan}
== metadata quorum
Compares the logs of the surviving nodes, and plans a quorum of one voter on the
node with the newest. All nodes must be stopped.

Examples:
  krescue metadata quorum --facts node-4.json node-5.json
  krescue metadata quorum --facts node-4.json node-5.json --apply

{plan}
== metadata export
The facts are the ends of the metadata log and of each replica, with the topic
ids. They hold no secrets. Keep the node stopped until the repair is done.

Examples:
  krescue metadata export > node-2.json
  krescue metadata export --config controller.properties > node-3.json
== metadata backup
Works while the node is running or stopped, and is safe to run from a timer. The
file holds credentials, so only its owner can read it. Restore it with
metadata rebuild --backup FILE.

Examples:
  krescue metadata backup --to /var/backups/krescue --keep 48
  krescue metadata backup --verify metadata.backup
";

#[derive(Debug, ClapArgs)]
#[non_exhaustive]
pub(crate) struct MetadataArgs {
    /// Print JSON lines
    #[arg(long, global = true)]
    pub json: bool,
    #[command(subcommand)]
    pub command: MetadataCommand,
}

/// The subcommands of `metadata`.
#[derive(Debug, Subcommand)]
#[non_exhaustive]
pub(crate) enum MetadataCommand {
    /// Show the damage, what startup would do, and the recommended repair
    Check,
    /// Show the topics, partitions, configs and voters in the log
    Show,
    /// Repair the log in the way that fits this node's role
    #[command(mut_arg("backup", |arg| arg.hide(true)))]
    Repair {
        /// Fetch the log from the leader even if this node's copy is undamaged
        #[arg(long, conflicts_with_all = ["from", "yes"])]
        refetch: bool,
        /// The options of the plan.
        #[command(flatten)]
        plan: MetadataPlanArgs,
    },
    /// Write a new log from the partition dirs and a backup
    Rebuild(MetadataPlanArgs),
    /// Make this node the only voter, after a majority of the voters is lost
    #[command(mut_arg("backup", |arg| arg.hide(true)))]
    Quorum(MetadataPlanArgs),
    /// Print this stopped node's facts as JSON, for --facts on another host
    Export,
    /// Save topics, settings, ACLs, quotas and credentials, or verify a backup
    #[non_exhaustive]
    Backup {
        /// Write the backup into this directory
        #[arg(long, value_name = "DIR", required_unless_present = "verify")]
        to: Option<PathBuf>,
        /// Keep the newest N backups of this cluster in DIR
        #[arg(long, value_name = "N", default_value = "48")]
        keep: NonZeroUsize,
        /// Check a backup and show what it holds
        #[arg(long, value_name = "FILE", conflicts_with_all = ["to", "keep"])]
        verify: Option<PathBuf>,
    },
}

/// The options of the commands that change the metadata log.
#[derive(Debug, ClapArgs)]
#[non_exhaustive]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct MetadataPlanArgs {
    /// Use another node's log: a folder with its metadata log and meta.properties
    #[arg(long, value_name = "DIR", conflicts_with = "yes")]
    pub from: Option<PathBuf>,
    /// The output of "metadata export" from each of the other nodes
    #[arg(long, value_name = "FILE", num_args = 1.., value_delimiter = ',', conflicts_with = "yes")]
    pub facts: Vec<PathBuf>,
    /// Go on although nodes or partitions are missing
    #[arg(long, conflicts_with = "yes")]
    pub allow_missing: bool,
    /// Restore this backup, or "none" [default: the newest on this host]
    #[arg(long, value_name = "FILE", conflicts_with_all = ["from", "yes"])]
    pub(crate) backup: Option<PathBuf>,
    /// Keep the recorded retention: no setting changed after the records end
    #[arg(long, conflicts_with = "yes")]
    pub(crate) trust_settings: bool,
    /// Set a feature level in a rebuilt log, such as metadata.version=3.9-IV0
    #[arg(long, value_name = "NAME=LEVEL", value_parser = parse_feature, conflicts_with = "yes")]
    pub(crate) feature: Vec<(String, i16)>,
    /// Count controllers that do not answer as stopped
    #[arg(long, conflicts_with = "yes")]
    pub(crate) assume_stopped: bool,
    #[command(flatten)]
    pub answers: Answers,
    /// Keep the old directory here [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR")]
    pub quarantine: Option<Quarantine>,
}

fn parse_feature(text: &str) -> Result<(String, i16), String> {
    let parsed = text.split_once('=').and_then(|(name, level)| Some((name.to_owned(), parse_level(name, level)?)));
    parsed.ok_or_else(|| {
        "write a feature and its level, such as metadata.version=21 or metadata.version=3.9-IV0".to_owned()
    })
}

impl MetadataArgs {
    /// Returns the value of `--quarantine`.
    pub(crate) fn quarantine(&self) -> Option<Quarantine> {
        match &self.command {
            MetadataCommand::Repair { plan, .. } | MetadataCommand::Rebuild(plan) | MetadataCommand::Quorum(plan) => {
                plan.quarantine.clone()
            }
            MetadataCommand::Check
            | MetadataCommand::Show
            | MetadataCommand::Export
            | MetadataCommand::Backup { .. } => None,
        }
    }
}
