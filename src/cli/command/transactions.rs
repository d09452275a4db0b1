//! `transactions`: finds the hanging transactions of the running cluster, and aborts one.

use std::io::Write;

use crate::cli::admin_run::run_request;
use crate::cli::args::TransactionsArgs;
use crate::cli::report::transaction::{write_json, write_text};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::cluster::transactions::inspect_transactions;
use crate::ops::{Context, Exit, OpError};
use crate::plan::AdminRequest;
use crate::terms::Offset;

pub(in crate::cli) fn transactions(
    context: &Context,
    args: &TransactionsArgs,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let live = BlockingClient::new(context)?;
    if let Some((partition, start_offset)) = args.abort.clone().zip(args.start_offset) {
        let request = AdminRequest::AbortTransaction { partition, start_offset: Offset(start_offset) };
        return Ok(run_request(context, &live, request, &args.answers, args.json, out)?.exit);
    }
    let report = live.run(inspect_transactions(&live.client, &args.topic))?;
    let exit = if report.has_findings() { Exit::Findings } else { Exit::Ok };
    if args.json {
        write_json(out, context, &report, exit)?;
    } else {
        write_text(out, context, &report)?;
    }
    Ok(exit)
}
