//! Arguments of the commands that change a running cluster.

use clap::Args as ClapArgs;

use super::Answers;
use crate::cli::value::{parse_duration, parse_partition, parse_setting, parse_time};
use crate::settings::{parse_rate, parse_size};
use crate::terms::{Timestamp, TopicPartition};

/// Arguments of `retention`.
#[derive(Debug, ClapArgs)]
#[group(skip)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub struct RetentionArgs {
    /// The topic to show or change (--topic TOPIC works too)
    // In the protocol, an empty name means the default for all topics.
    #[arg(value_name = "TOPIC", value_parser = crate::cli::value::parse_topic)]
    pub topic: String,
    /// Set topic configs. Times and sizes take units, such as retention.ms=1h or retention.bytes=20GiB
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse_setting, num_args = 1.., visible_alias = "add-config")]
    pub set: Vec<(String, String)>,
    /// Remove the topic's overrides of these configs
    #[arg(long, value_name = "KEY", num_args = 1.., value_delimiter = ',', visible_alias = "delete-config")]
    pub reset: Vec<String>,
    /// Restore the values that the topic had before krescue changed them
    #[arg(long, conflicts_with_all = ["set", "reset"])]
    pub restore: bool,
    /// Wait up to this long (such as 10m) for the brokers to free the space, then explain what is left
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub wait_freed: Option<u64>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Whether to apply the plan.
    #[command(flatten)]
    pub answers: Answers,
}

/// Arguments of `delete-records`.
#[derive(Debug, ClapArgs)]
#[group(skip)]
#[command(group(clap::ArgGroup::new("below").required(true).args(["to_offset", "to_time", "free"])))]
pub struct DeleteRecordsArgs {
    /// The partition, such as orders-7
    #[arg(value_name = "PARTITION", value_parser = parse_partition)]
    pub partition: TopicPartition,
    /// Delete the records before this offset
    #[arg(long = "delete-before", value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..), visible_alias = "to-offset", alias = "offset")]
    pub to_offset: Option<i64>,
    /// Delete the records before the first one at or after this time (RFC 3339, or ms since 1970)
    #[arg(long = "delete-before-time", value_name = "TIME", value_parser = parse_time, visible_alias = "to-time", alias = "to-datetime")]
    pub to_time: Option<Timestamp>,
    /// Free about this much on each replica, estimated from the average record size. Only whole segments are freed
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    pub free: Option<u64>,
    /// After applying, wait up to this long (such as 10m) for the brokers to free the space, then explain what is left
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub wait_freed: Option<u64>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Whether to apply the plan.
    #[command(flatten)]
    pub answers: Answers,
}

/// Arguments of `quota`.
#[derive(Debug, ClapArgs)]
#[group(skip)]
#[command(group(clap::ArgGroup::new("cap").required(true).args(["producer_rate", "none", "restore"])))]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub struct QuotaArgs {
    /// The most that a client may write to each broker, such as 10MiB/s
    #[arg(long, value_name = "RATE", value_parser = parse_rate, visible_alias = "producer-byte-rate")]
    pub producer_rate: Option<u64>,
    /// Remove the quota
    #[arg(long)]
    pub none: bool,
    /// Restore the quota from before krescue changed it
    #[arg(long)]
    pub restore: bool,
    /// Limit only this client [default: all clients without a quota of their own]
    #[arg(long, value_name = "ID")]
    pub client_id: Option<String>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Whether to apply the plan.
    #[command(flatten)]
    pub answers: Answers,
}

/// Arguments of `move`.
#[derive(Debug, ClapArgs)]
#[group(skip)]
#[command(group(clap::ArgGroup::new("where").required(true).args(["to", "cancel"])))]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub struct MoveArgs {
    /// The partition, such as orders-7
    #[arg(value_name = "PARTITION", value_parser = parse_partition)]
    pub partition: TopicPartition,
    /// The destination log dir: its path in log.dirs, or on its host a short name such as data1
    #[arg(long, value_name = "DIR")]
    pub to: Option<String>,
    /// Cancel the move in progress. The replica stays where it is
    #[arg(long)]
    pub cancel: bool,
    /// The broker that has the replica [default: this host's]
    #[arg(long, value_name = "ID", visible_alias = "broker-id")]
    pub broker: Option<i32>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Whether to apply the plan.
    #[command(flatten)]
    pub answers: Answers,
}

/// Arguments of `cordon`.
#[derive(Debug, ClapArgs)]
#[group(skip)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub struct CordonArgs {
    /// The log dir: its path in log.dirs, or on its host a short name such as data1
    #[arg(value_name = "DIR")]
    pub dir: String,
    /// Allow new replicas in the log dir again
    #[arg(long, visible_alias = "uncordon")]
    pub lift: bool,
    /// The broker that has the log dir [default: this host's]
    #[arg(long, value_name = "ID", visible_alias = "broker-id")]
    pub broker: Option<i32>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Whether to apply the plan.
    #[command(flatten)]
    pub answers: Answers,
}
