//! Arguments of `verify`.

use clap::Args as ClapArgs;

use super::Answers;
use crate::cli::value::parse_partition;
use crate::settings::{Quarantine, parse_rate};
use crate::terms::TopicPartition;

/// Arguments of `verify`.
#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub struct VerifyArgs {
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Continue an interrupted run. Skips verified partitions that have not changed
    #[arg(long)]
    pub resume: bool,
    /// The read limit while the broker is running [default: 50MiB/s]
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    pub rate: Option<u64>,
    /// Plan to rebuild invalid indexes from the batches
    #[arg(long)]
    pub fix: bool,
    /// Whether to apply the plan of `--fix`.
    #[command(flatten)]
    pub answers: Answers,
    /// Back up replaced files here for undo, or "none" [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR|none")]
    pub quarantine: Option<Quarantine>,
    /// Verify only these partitions, such as orders-7
    #[arg(long, value_name = "PARTITION", num_args = 1.., value_delimiter = ',', value_parser = parse_partition)]
    pub partition: Vec<TopicPartition>,
}
