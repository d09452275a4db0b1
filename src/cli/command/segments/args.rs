//! The arguments and the help of `segments`.

use clap::Args as ClapArgs;

use crate::cli::value::parse_topic_or_partition;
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

#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct SegmentsArgs {
    /// Preview other limits, such as retention.ms=3d,retention.bytes=20GiB (-1: no limit)
    #[arg(long, value_name = "KEY=VALUE,..", value_parser = WhatIf::parse)]
    pub what_if: Option<WhatIf>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Read compacted partitions, and count their live, overwritten and deleted bytes
    #[arg(long)]
    pub keys: bool,
    /// The read limit of --keys while the broker is running [default: 50MiB/s]
    #[arg(long, value_name = "RATE", value_parser = parse_rate, requires = "keys")]
    pub rate: Option<u64>,
    /// Show these topics' totals, or these partitions segment by segment
    #[arg(value_name = "TOPIC[-N]", value_delimiter = ',', value_parser = parse_topic_or_partition)]
    pub names: Vec<String>,
    /// The partitions that `names` selects on this host.
    #[arg(skip)]
    pub partition: Vec<TopicPartition>,
}
