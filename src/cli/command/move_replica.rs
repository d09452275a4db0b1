//! `move`: moves a replica to another log dir of its broker, whether the broker is running or stopped.

use std::io::Write;

use super::plan_run::PlanRun;
use crate::cli::admin_run::run_request;
use crate::cli::args::MoveArgs;
use crate::host::Presence;
use crate::ops::admin::move_route::{inspect_local_broker, no_listener_refusal, offline_refusal};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::offline::request::Request;
use crate::ops::{Context, Exit, OpError};
use crate::plan::AdminRequest;

pub(in crate::cli) fn move_replica(context: &Context, args: &MoveArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    // Only a running broker can cancel a move, or be addressed by its id.
    let local = if args.cancel || args.broker.is_some() { None } else { inspect_local_broker(context)? };
    let presence = match local {
        Some(broker) if broker.presence == Presence::Down => {
            let request = Request::Move { partition: args.partition.clone(), to: args.to.clone().unwrap_or_default() };
            return PlanRun::new(context, request, (&args.answers, args.json), out).run();
        }
        Some(broker) if let Some(refusal) = offline_refusal(&broker, &args.partition) => {
            return Err(refusal);
        }
        broker => broker.map(|broker| broker.presence),
    };
    let live = BlockingClient::new(context).map_err(|error| {
        let to = args.to.as_deref().unwrap_or_default();
        let refusal = presence.and_then(|it| no_listener_refusal(&it, &args.partition, to));
        refusal.unwrap_or(error)
    })?;
    let request = AdminRequest::Move {
        partition: args.partition.clone(),
        broker: live.broker(args.broker)?,
        to: args.to.clone(),
    };
    Ok(run_request(context, &live, request, &args.answers, args.json, out)?.exit)
}
