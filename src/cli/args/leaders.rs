//! Arguments of `elect` and `groups`, and those that `replicas` has gained.

use clap::Args as ClapArgs;

use super::Answers;
use crate::cli::value::{parse_partition, parse_topic_or_partition};
use crate::terms::TopicPartition;

/// Arguments of `elect`.
#[derive(Debug, ClapArgs)]
pub(in crate::cli) struct ElectArgs {
    /// The topics or partitions, such as orders-7 [default: all that have no leader]
    #[arg(value_name = "TOPIC[-N]", value_delimiter = ',', value_parser = parse_topic_or_partition)]
    pub(in crate::cli) names: Vec<String>,
    /// Elect this broker, even if a running replica does not answer
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(i32).range(0..))]
    pub(in crate::cli) broker: Option<i32>,
    /// Print JSON lines
    #[arg(long)]
    pub(in crate::cli) json: bool,
    /// Whether to apply the plan.
    #[command(flatten)]
    pub(in crate::cli) answers: Answers,
}

/// Arguments of `groups`.
#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
#[command(mut_arg("apply", |apply| apply.requires("reset")))]
pub(in crate::cli) struct GroupsArgs {
    /// Only these groups, topics or partitions. With --reset and no --group, each is a group
    #[arg(value_name = "NAME")]
    pub(in crate::cli) only: Vec<String>,
    /// Only this group; can be repeated
    #[arg(long, value_name = "GROUP")]
    pub(in crate::cli) group: Vec<String>,
    /// Plan to move each commit that is beyond a cut back to that cut
    #[arg(long)]
    pub(in crate::cli) reset: bool,
    /// Print JSON lines
    #[arg(long)]
    pub(in crate::cli) json: bool,
    /// Whether to apply the plan.
    #[command(flatten)]
    pub(in crate::cli) answers: Answers,
}

// These options are added to `replicas` beside `ReplicasArgs`, whose fields are public API.
#[derive(Debug, ClapArgs)]
#[command(mut_arg("apply", |apply| apply.requires("cancel_reassignment")))]
pub(in crate::cli) struct ReassignmentArgs {
    /// Plan to cancel the running reassignment of these partitions
    #[arg(
        long,
        value_name = "PARTITION",
        value_delimiter = ',',
        value_parser = parse_partition,
        conflicts_with_all = ["topic", "broker", "wait_in_sync", "all"]
    )]
    pub(in crate::cli) cancel_reassignment: Vec<TopicPartition>,
    #[command(flatten)]
    pub(in crate::cli) answers: Answers,
}
