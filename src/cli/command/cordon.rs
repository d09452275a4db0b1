//! `cordon`: stops a running broker from placing new replicas in a log dir, or allows it again.

use std::io::Write;

use crate::cli::admin_run::run_request;
use crate::cli::args::CordonArgs;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::{Context, Exit, OpError};
use crate::plan::AdminRequest;

pub(in crate::cli) fn cordon(context: &Context, args: &CordonArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let live = BlockingClient::new(context)?;
    let request = AdminRequest::Cordon { broker: live.broker(args.broker)?, dir: args.dir.clone(), on: !args.lift };
    Ok(run_request(context, &live, request, &args.answers, args.json, out)?.exit)
}
