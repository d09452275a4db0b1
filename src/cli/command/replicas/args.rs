//! The arguments and the help of `replicas`.

use clap::Args as ClapArgs;

use crate::cli::args::Answers;
use crate::cli::value::{parse_duration, parse_partition};
use crate::terms::TopicPartition;

pub(in crate::cli) const HELP: &str = "\
== replicas
Asks every replica for its own log end offset and compares it with the leader's.
The lag of a replica that does not answer is unknown.

Examples:
  krescue replicas orders --all --bootstrap-server kafka-1:9092
  krescue replicas --wait-in-sync 30m    # during a rolling restart
  krescue replicas --cancel-reassignment orders-7 --apply

To throttle replication or to restore the preferred leaders, use Kafka's tools:
  kafka-configs.sh --bootstrap-server HOST:PORT --alter --entity-type brokers \\
    --entity-name ID --add-config follower.replication.throttled.rate=BYTES
    # Also set follower.replication.throttled.replicas on the topic.
    # Remove both afterwards.
  kafka-leader-election.sh --bootstrap-server HOST:PORT \\
    --election-type preferred --all-topic-partitions

Exit codes:
  0  Every replica is in sync
  1  krescue failed
  2  Usage error
  3  A replica is out of sync (still, after --wait-in-sync), a broker does not
     answer, or ACLs hide topics
  4  This host's log dirs belong to another cluster
";

#[derive(Debug, ClapArgs)]
#[command(mut_arg("apply", |apply| apply.requires("cancel_reassignment")))]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct ReplicasArgs {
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
    /// Plan to cancel the running reassignment of these partitions
    #[arg(
        long,
        value_name = "PARTITION",
        value_delimiter = ',',
        value_parser = parse_partition,
        conflicts_with_all = ["topic", "broker", "wait_in_sync", "all"]
    )]
    pub cancel_reassignment: Vec<TopicPartition>,
    #[command(flatten)]
    pub answers: Answers,
}
