//! The arguments and the help of `mirror`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};

use crate::cli::args::Answers;
use crate::mirror::FlowName;
use crate::ops::mirror::MirrorSources;

pub(in crate::cli) const HELP: &str = "\
== mirror
Reads log dirs or running clusters. Without a command, opens the dashboard's
Mirror pane, even on a host without a broker. Without a terminal or with --json,
prints the flows.

Examples:
  krescue mirror flows --mm2 mm2.properties
  krescue mirror lint --cluster primary=/data1 --cluster secondary=kafka-9:9092
  krescue mirror failover \"primary->secondary\"

{mirror}
== mirror flows
Examples:
  krescue mirror flows
  krescue mirror flows --partitions --mm2 mm2.properties

{mirror}
== mirror translate
Gives the offsets that Kafka's RemoteClusterUtils would return after MirrorMaker
2 writes its next checkpoints.

Examples:
  krescue mirror translate billing
  krescue mirror translate --all --flow \"primary->secondary\"

{mirror}
== mirror failover
Also shows how many records each group would read again or lose. Changes nothing
without --apply.

Examples:
  krescue mirror failover \"primary->secondary\"
  krescue mirror failover \"primary->secondary\" --csv offsets/
  krescue mirror failover \"primary->secondary\" --set --apply

{mirror}
     With --apply: the offsets of some groups were not set
  4  Refused; nothing was changed
== mirror lint
Also lists the checks that were skipped because data is missing.

Examples:
  krescue mirror lint --mm2 mm2.properties
  krescue mirror lint --facts primary.json secondary.json

{mirror}
== mirror promote
Prints the steps and their commands. Changes nothing.

Examples:
  krescue mirror promote \"primary->secondary\"
  krescue mirror promote \"primary->secondary\" --mm2 mm2.properties

{mirror}
== mirror facts
Run it on a broker of each cluster, and give the files to --facts on any host.

Examples:
  krescue mirror facts > primary.json
  krescue mirror facts --cluster secondary=/data1,/data2 > secondary.json

{mirror}
";

#[derive(Debug, ClapArgs)]
pub(crate) struct MirrorArgs {
    /// Where to read the state of the clusters.
    #[command(flatten)]
    pub sources: MirrorSources,
    /// Print JSON lines
    #[arg(long, global = true)]
    pub json: bool,
    /// The subcommand. Without one, the dashboard opens.
    #[command(subcommand)]
    pub command: Option<MirrorCommand>,
}

/// The subcommands of `mirror`.
#[derive(Debug, Subcommand)]
pub(crate) enum MirrorCommand {
    /// Show each flow's topics, lag and last heartbeat
    Flows(MirrorFlowsArgs),
    /// Translate a group's committed offsets to the other cluster
    Translate(TranslateArgs),
    /// Show where each group resumes if the source cluster is lost
    Failover(FailoverArgs),
    /// Check the configuration for problems
    Lint,
    /// List the steps to switch to the target cluster, and back
    Promote(PromoteArgs),
    /// Print this host's view as one JSON object, for --facts
    Facts,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct MirrorFlowsArgs {
    /// Also show each topic and partition
    #[arg(long)]
    pub partitions: bool,
}

#[derive(Debug, ClapArgs)]
#[command(group(clap::ArgGroup::new("which").required(true).args(["group", "all"])))]
pub(crate) struct TranslateArgs {
    /// The consumer group (--group GROUP works too)
    #[arg(value_name = "GROUP")]
    pub group: Option<String>,
    /// Translate every group that the flow's filters include
    #[arg(long, visible_alias = "all-groups")]
    pub all: bool,
    /// Use only this flow, such as "primary->secondary"
    #[arg(long, value_name = "FLOW", value_parser = parse_flow)]
    pub flow: Option<FlowName>,
}

#[derive(Debug, ClapArgs)]
#[group(skip)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct FailoverArgs {
    /// The flow, such as "primary->secondary"
    #[arg(value_name = "FLOW", value_parser = parse_flow)]
    pub flow: FlowName,
    /// Write GROUP.csv files here, for kafka-consumer-groups.sh --reset-offsets --from-file
    #[arg(long, value_name = "DIR")]
    pub csv: Option<PathBuf>,
    /// Include only this group. Repeatable
    #[arg(long, value_name = "GROUP")]
    pub group: Vec<String>,
    /// Plan to commit the offsets on the running target cluster, for groups without members
    #[arg(long)]
    pub set: bool,
    /// Restore the offsets from before krescue set them
    #[arg(long, conflicts_with_all = ["set", "group"])]
    pub restore: bool,
    #[command(flatten)]
    pub answers: Answers,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct PromoteArgs {
    /// The flow, such as "primary->secondary"
    #[arg(value_name = "FLOW", value_parser = parse_flow)]
    pub flow: FlowName,
}

fn parse_flow(text: &str) -> Result<FlowName, String> {
    FlowName::parse(text).ok_or_else(|| "expected SOURCE->TARGET in quotes, such as \"primary->secondary\"".to_owned())
}
