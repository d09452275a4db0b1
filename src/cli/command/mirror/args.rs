//! The help and the arguments of `mirror`, which inspects MirrorMaker 2. A *flow* copies one cluster to another. In
//! `HELP`, `== NAME` begins the help page of a command, and `{mirror}` stands for the shared list of exit codes. The
//! options that name its sources fill a [`MirrorSources`], which knows nothing of clap.

use std::path::{Path, PathBuf};

use clap::{Args as ClapArgs, Subcommand};

use crate::cli::args::ApplyArgs;
use crate::client::Address;
use crate::mirror::FlowName;
use crate::ops::mirror::{ClusterLocation, ClusterSource, MirrorSources};
use crate::terms::KafkaVersion;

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
    pub sources: SourceArgs,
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
    pub answers: ApplyArgs,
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

#[derive(Debug, Clone, ClapArgs)]
pub(crate) struct SourceArgs {
    /// MirrorMaker 2's properties, connector JSON or Strimzi YAML [default: read from its connectors' topics]
    #[arg(long, global = true, help_heading = "Sources", value_name = "FILE")]
    pub(crate) mm2: Option<PathBuf>,
    /// A cluster, as ALIAS=DIR[,DIR] for one broker's log dirs or ALIAS=HOST:PORT if it is running. Repeatable
    #[arg(long, global = true, help_heading = "Sources", value_name = "ALIAS=WHERE", value_parser = parse_cluster)]
    cluster: Vec<ClusterSource>,
    /// Files that `krescue mirror facts` wrote on other hosts
    #[arg(long, global = true, help_heading = "Sources", value_name = "FILE", num_args = 1..)]
    facts: Vec<PathBuf>,
    /// The MirrorMaker 2 version [default: what its connectors report, else 4.3.1]
    #[arg(long, global = true, help_heading = "Sources", value_name = "X.Y.Z")]
    mm2_version: Option<KafkaVersion>,
}

impl From<SourceArgs> for MirrorSources {
    fn from(args: SourceArgs) -> Self {
        Self { mm2_config: args.mm2, clusters: args.cluster, facts_files: args.facts, mm2_version: args.mm2_version }
    }
}

fn parse_cluster(text: &str) -> Result<ClusterSource, String> {
    let wrong_form = || "expected ALIAS=DIR[,DIR] or ALIAS=HOST:PORT, such as primary=/data1,/data2".to_owned();
    let (alias, location) = text.split_once('=').ok_or_else(wrong_form)?;
    let entries: Vec<&str> = location.split(',').map(str::trim).filter(|entry| !entry.is_empty()).collect();
    if alias.trim().is_empty() || entries.is_empty() {
        return Err(wrong_form());
    }
    // An entry that contains a slash or exists on disk is a directory.
    let is_dir = |entry: &&str| entry.contains('/') || Path::new(entry).is_dir();
    let at = if !entries.iter().any(is_dir) && Address::parse_list(location).is_ok() {
        ClusterLocation::Live(entries.join(","))
    } else {
        ClusterLocation::LogDirs(entries.into_iter().map(PathBuf::from).collect())
    };
    Ok(ClusterSource { alias: alias.trim().to_owned(), location: at })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_is_an_alias_and_its_log_dirs() {
        let place = parse_cluster("us-west=/data1, /data2,").unwrap();
        assert_eq!(place.alias, "us-west");
        let dirs = ["/data1", "/data2"].map(PathBuf::from);
        assert_eq!(place.location, ClusterLocation::LogDirs(dirs.to_vec()));
        let live = parse_cluster("b=kafka-1:9092, kafka-2:9092").unwrap();
        assert_eq!(live.location, ClusterLocation::Live("kafka-1:9092,kafka-2:9092".to_owned()));
        let odd = parse_cluster("b=data:1/x").unwrap();
        assert_eq!(odd.location, ClusterLocation::LogDirs(vec!["data:1/x".into()]));
        for bad in ["/data1", "=/data1", "a=", "a=,"] {
            assert!(parse_cluster(bad).is_err(), "{bad}");
        }
    }
}
