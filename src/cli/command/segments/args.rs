//! The arguments and the help of `segments`.

use clap::Args as ClapArgs;

use crate::cli::value::parse_partition;
use crate::plan::retention::WhatIf;
use crate::settings::parse_rate;
use crate::terms::TopicPartition;

pub(in crate::cli) const HELP: &str = "\
== segments
Changes nothing. Without a partition, shows totals for each topic.

Examples:
  krescue segments
  krescue segments users-0 --keys
  krescue segments orders --what-if retention.ms=3d

{inspect}
";

/// Arguments of `segments`.
#[derive(Debug, ClapArgs)]
pub struct SegmentsArgs {
    /// Show these partitions, such as orders-7, segment by segment
    #[arg(value_name = "PARTITION", num_args = 0.., value_delimiter = ',', value_parser = parse_partition)]
    pub partition: Vec<TopicPartition>,
    /// Preview other limits, such as retention.ms=3d,retention.bytes=20GiB (-1: no limit)
    #[arg(long, value_name = "KEY=VALUE,..", value_parser = WhatIf::parse)]
    pub what_if: Option<WhatIf>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
}

/// More arguments of `segments`. [`SegmentsArgs`] is released, so it cannot grow.
#[derive(Debug, ClapArgs)]
#[group(skip)]
pub(in crate::cli) struct MoreSegmentsArgs {
    /// Read compacted partitions, and count their live, overwritten and deleted bytes
    #[arg(long)]
    pub(in crate::cli) keys: bool,
    /// The read limit of --keys while the broker is running [default: 50MiB/s]
    #[arg(long, value_name = "RATE", value_parser = parse_rate, requires = "keys")]
    pub(in crate::cli) rate: Option<u64>,
}
