//! Arguments of `watch`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

/// Arguments of `watch`.
#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub struct WatchArgs {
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
