//! The arguments and the help of `watch`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

pub(in crate::cli) const HELP: &str = "\
== watch
Prints the progress of log recovery once a second, with the time remaining.

Examples:
  krescue watch
  krescue watch --until-in-sync
  krescue watch --log /var/log/kafka/server.log --record startup.rec

Exit codes:
  0  The broker is up
  1  The broker died, or krescue failed
  2  Usage error
  3  The broker is up but lost data
";

#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct WatchArgs {
    /// The broker's server.log. "-" reads standard input [default: the file that the broker logs to]
    #[arg(long, value_name = "FILE|-")]
    pub log: Option<PathBuf>,
    /// The broker's Prometheus exporter or Jolokia, as an HTTP URL [default: from its -javaagent options]
    #[arg(long, value_name = "URL")]
    pub metrics: Option<String>,
    /// Keep watching after startup until all the broker's partitions are in sync
    #[arg(long)]
    pub until_in_sync: bool,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
}
