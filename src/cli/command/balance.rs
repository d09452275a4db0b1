//! `balance`: evens out the log dirs of a broker, whether it is running or stopped.

use std::io::Write;

use super::plan_run::PlanRun;
use crate::cli::admin_run::AdminRun;
use crate::cli::args::BalanceArgs;
use crate::cli::report::balance::{end_without_moves, write_balance};
use crate::ops::admin::balance::plan_live_balance;
use crate::ops::admin::move_route::inspect_local_broker;
use crate::ops::broker::Presence;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::offline::request::Request;
use crate::ops::{Context, Exit, OpError};
use crate::plan::AdminRequest;

pub(in crate::cli) fn balance(
    context: &Context,
    args: &BalanceArgs,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    // Only a running broker can be addressed by its id.
    if args.broker.is_none()
        && let Some(local) = inspect_local_broker(context)?
        && local.presence == Presence::Down
    {
        let request = Request::Balance {
            tolerance: args.tolerance,
        };
        return PlanRun::new(context, request, (&args.answers, args.json), out).run();
    }
    let live = BlockingClient::new(context)?;
    let (broker, tolerance) = (live.broker(args.broker)?, args.tolerance);
    let request = AdminRequest::Balance { broker, tolerance };
    let mut run = AdminRun {
        context,
        live: &live,
        answers: &args.answers,
        json: args.json,
        arguments: request.arguments(),
        request: Some(&request),
        out,
        applied: None,
    };
    if let Some(exit) = run.apply_stored(|plan| request.is_met_by(plan))? {
        return Ok(exit);
    }
    let (report, plan) = live.run(plan_live_balance(&live.client, broker, tolerance))?;
    write_balance(run.out, &report, args.json)?;
    match plan {
        Some(plan) => {
            if !args.json {
                writeln!(run.out)?;
            }
            run.show(&plan.into())
        }
        None => Ok(end_without_moves(run.out, &report, args.json)?),
    }
}
