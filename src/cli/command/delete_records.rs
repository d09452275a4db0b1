//! `delete-records`: deletes a partition's records before an offset or a time, on the running cluster.

use std::io::Write;
use std::time::Duration;

use clap::Args as ClapArgs;

use crate::cli::admin_run::{RequestOutcome, run_request};
use crate::cli::args::Answers;
use crate::cli::freed_report::FreedReport;
use crate::cli::value::{parse_duration, parse_partition, parse_time};
use crate::ops::admin::freed::FreedWatch;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::{Context, Exit, OpError};
use crate::plan::{AdminRequest, RecordsTo};
use crate::settings::parse_size;
use crate::terms::{Offset, Timestamp, TopicPartition};

pub(super) const HELP: &str = "\
== delete-records
Asks the partition's leader to delete the records. This cannot be undone. The
plan shows which groups have not read them.

Examples:
  krescue delete-records orders-7 --delete-before 1500
  krescue delete-records orders-7 --delete-before-time 2026-11-30T00:00:00Z
  krescue delete-records orders-7 --free 20GiB --apply

{cluster}
";

#[derive(Debug, ClapArgs)]
#[group(skip)]
#[command(group(clap::ArgGroup::new("below").required(true).args(["to_offset", "to_time", "free"])))]
pub(crate) struct DeleteRecordsArgs {
    /// The partition, such as orders-7
    #[arg(value_name = "PARTITION", value_parser = parse_partition)]
    pub partition: TopicPartition,
    /// Delete the records before this offset
    #[arg(long = "delete-before", value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..), visible_alias = "to-offset")]
    pub to_offset: Option<i64>,
    /// Delete the records before the first one at or after this time (RFC 3339, or ms since 1970)
    #[arg(long = "delete-before-time", value_name = "TIME", value_parser = parse_time, visible_alias = "to-time")]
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
    #[command(flatten)]
    pub answers: Answers,
}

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
