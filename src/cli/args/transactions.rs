//! Arguments of `transactions`.

use clap::Args as ClapArgs;

use super::Answers;
use crate::cli::value::parse_partition;
use crate::terms::TopicPartition;

/// Arguments of `transactions`.
#[derive(Debug, ClapArgs)]
#[group(skip)]
#[command(mut_arg("apply", |apply| apply.requires("abort")))]
#[non_exhaustive]
pub struct TransactionsArgs {
    /// Check only these topics or partitions
    #[arg(value_name = "TOPIC[-N]", value_delimiter = ',', conflicts_with = "abort", value_parser = crate::cli::value::parse_topic)]
    pub topic: Vec<String>,
    /// Plan to abort a hanging transaction in this partition, such as orders-7
    #[arg(long, value_name = "PARTITION", requires = "start_offset", value_parser = parse_partition)]
    pub abort: Option<TopicPartition>,
    /// The first offset of the transaction to abort
    #[arg(long, value_name = "N", requires = "abort", value_parser = clap::value_parser!(i64).range(0..))]
    pub start_offset: Option<i64>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Whether to apply the plan.
    #[command(flatten)]
    pub answers: Answers,
}
