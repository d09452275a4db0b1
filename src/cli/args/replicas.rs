//! Arguments of `replicas`.

use clap::Args as ClapArgs;

use crate::cli::value::parse_duration;

/// Arguments of `replicas`.
#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub struct ReplicasArgs {
    /// Show only these topics or partitions
    #[arg(value_name = "TOPIC[-N]", value_delimiter = ',', value_parser = crate::cli::value::parse_topic)]
    pub topic: Vec<String>,
    /// Show only this broker's replicas [default with --wait-in-sync: this host's broker]
    #[arg(long, value_name = "ID", visible_alias = "broker-id")]
    pub broker: Option<i32>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Wait up to this long (such as 30m) until the broker's replicas are in sync
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub wait_in_sync: Option<u64>,
    /// Also show the replicas that are in sync
    #[arg(long)]
    pub all: bool,
}
