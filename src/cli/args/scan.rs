//! Arguments of `scan`.

use clap::Args as ClapArgs;

use crate::cli::value::parse_partition;
use crate::settings::parse_rate;
use crate::terms::TopicPartition;

/// Arguments of `scan`.
#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub struct ScanArgs {
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Read only names, sizes and checkpoints. Damaged batches are not found
    #[arg(long, conflicts_with = "read_batches", visible_alias = "skip-batches")]
    pub structure: bool,
    /// Read batches even while the broker is running, limited by --rate
    #[arg(long)]
    pub read_batches: bool,
    /// The read limit while the broker is running [default: 50MiB/s]
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    pub rate: Option<u64>,
    /// Scan only these partitions, such as orders-7
    #[arg(long, value_name = "PARTITION", num_args = 1.., value_delimiter = ',', value_parser = parse_partition)]
    pub partition: Vec<TopicPartition>,
}
