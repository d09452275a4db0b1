//! The arguments and the help of `volumes`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

use crate::cli::value::parse_whole_percent;

pub(in crate::cli) const HELP: &str = "\
== volumes
On a running broker it watches the volumes for 3 seconds, for the forecast,
or for up to 35 seconds if a flood may just have begun.
With --bootstrap, shows the log dirs of every broker in the cluster.

Examples:
  krescue volumes
  krescue volumes --full-at 90
  krescue volumes --bootstrap-server kafka-1:9092

{inspect}
";

#[derive(Debug, ClapArgs)]
pub(crate) struct VolumesArgs {
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Treat a volume as full at this usage
    #[arg(long, value_name = "PERCENT", default_value_t = 100, value_parser = parse_whole_percent)]
    pub full_at: u8,
    /// The broker's server.log, to find why a log dir went offline [default: the running broker's]
    #[arg(long, value_name = "FILE")]
    pub log: Option<PathBuf>,
}
