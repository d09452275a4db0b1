//! `move`: moves a replica to another log dir of its broker, whether the broker is running or stopped.

use std::io::Write;

use clap::Args as ClapArgs;

use crate::cli::admin_run::run_admin_request;
use crate::cli::args::ApplyArgs;
use crate::cli::args::value::parse_partition;
use crate::cli::plan_run::PlanRun;
use crate::host::HostBrokerState;
use crate::ops::admin::move_checks::{inspect_local_broker, no_listener_refusal, offline_refusal};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::{Context, Exit, OpError};
use crate::plan::AdminRequest;
use crate::present::offline::request::Request;
use crate::terms::TopicPartition;

pub(super) const HELP: &str = "\
== move
A running broker moves the replica itself. If this host's broker is stopped,
krescue copies the files, compares them and then deletes the source.

The copy has a -delete name until it is verified, so Kafka removes an unfinished
one. If krescue is killed between the last two renames, Kafka refuses to start
(duplicate log directories). Run the same command again to finish the move.
With the broker stopped, the exit codes are those of krescue recover.

Examples:
  krescue move orders-7 --to /data2
  krescue move orders-7 --to /data2 --broker 3 --apply
  krescue move orders-7 --cancel --apply

{cluster}
";

#[derive(Debug, ClapArgs)]
#[group(skip)]
#[command(group(clap::ArgGroup::new("where").required(true).args(["to", "cancel"])))]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct MoveArgs {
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
    #[command(flatten)]
    pub answers: ApplyArgs,
}

pub(in crate::cli) fn move_replica(context: &Context, args: &MoveArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    // Only a running broker can cancel a move, or be addressed by its id.
    let local = if args.cancel || args.broker.is_some() { None } else { inspect_local_broker(context)? };
    if let Some(broker) = &local {
        if broker.broker_state == HostBrokerState::Down {
            let request = Request::Move { partition: args.partition.clone(), to: args.to.clone().unwrap_or_default() };
            return PlanRun::new(context, request, &args.answers, args.json, out).run();
        }
        if let Some(refusal) = offline_refusal(broker, &args.partition) {
            return Err(refusal);
        }
    }
    // The state of this host's broker may explain a failed connection better than the client's error does.
    let broker_state = local.map(|broker| broker.broker_state);
    let cluster = BlockingClient::new(context).map_err(|error| {
        let to = args.to.as_deref().unwrap_or_default();
        broker_state.and_then(|state| no_listener_refusal(&state, &args.partition, to)).unwrap_or(error)
    })?;
    let request = AdminRequest::Move {
        partition: args.partition.clone(),
        broker: cluster.target_broker(args.broker)?,
        to: args.to.clone(),
    };
    run_admin_request(context, &cluster, &request, &args.answers, args.json, out)
}
