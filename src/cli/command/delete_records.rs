//! `delete-records`: deletes a partition's records before an offset or a time, on the running cluster.

use std::io::Write;
use std::time::Duration;

use crate::cli::admin_run::{RequestOutcome, run_request};
use crate::cli::args::DeleteRecordsArgs;
use crate::cli::freed_report::FreedReport;
use crate::ops::admin::freed::FreedWatch;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::{Context, Exit, OpError};
use crate::plan::{AdminRequest, RecordsTo};
use crate::terms::Offset;

pub(in crate::cli) fn delete_records(
    context: &Context,
    args: &DeleteRecordsArgs,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let to = match (args.to_offset, args.to_time, args.free) {
        (Some(offset), _, _) => RecordsTo::Offset(Offset(offset)),
        (None, Some(time), _) => RecordsTo::Time(time),
        (None, None, bytes) => RecordsTo::Free(bytes.unwrap_or(0)),
    };
    let request = AdminRequest::DeleteRecords { partition: args.partition.clone(), to };
    let live = BlockingClient::new(context)?;
    let RequestOutcome { exit, applied } = run_request(context, &live, request, &args.answers, args.json, out)?;
    let (Some(seconds), Some(change), Exit::Ok) = (args.wait_freed, applied, exit) else {
        return Ok(exit);
    };
    let watch = live.run(FreedWatch::begin(&live.client, &change))?;
    let Some(watch) = watch else {
        return Ok(exit);
    };
    let report = FreedReport { context, live: &live, watch: &watch, json: args.json };
    report.write(Some(Duration::from_secs(seconds)), out)?;
    Ok(exit)
}
