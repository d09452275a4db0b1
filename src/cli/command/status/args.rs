//! The arguments and the help of `status`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

pub(in crate::cli) const HELP: &str = "\
== status
Reads names, sizes and small files, so it is fast and changes nothing.

{checks}

Examples:
  krescue status
  krescue status --prometheus /var/lib/node_exporter/krescue.prom
  krescue status --merge all-hosts.jsonl

{inspect}
";

#[derive(Debug, Default, ClapArgs)]
pub(crate) struct StatusArgs {
    /// Print one line of JSON
    #[arg(long)]
    pub json: bool,
    /// Merge the `status --json` lines of many hosts into one table, worst first. "-" reads standard input
    #[arg(long, value_name = "FILE|-", conflicts_with = "prometheus")]
    pub merge: Option<PathBuf>,
    /// Also write metrics to this file, atomically, for the node exporter's textfile collector
    #[arg(long, value_name = "FILE")]
    pub prometheus: Option<PathBuf>,
}
