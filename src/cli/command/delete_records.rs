//! `delete-records`: deletes the oldest records of partitions or topics, on the running cluster.

use std::io::Write;
use std::time::Duration;

use clap::Args as ClapArgs;

use crate::cli::admin_run::{AdminRun, FreedReport};
use crate::cli::args::ApplyArgs;
use crate::cli::args::value::{parse_duration_s, parse_time};
use crate::ops::admin::freed::FreedWatch;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::{Context, Exit, OpError};
use crate::plan::{AdminRequest, RecordsTo, parse_cuts};
use crate::settings::parse_size;
use crate::terms::{CommandLine, Offset, Timestamp};

pub(super) const HELP: &str = "\
== delete-records
Asks the leaders to delete the records. This cannot be undone. The plan shows
which groups have not read them. A whole topic takes --consumed or a time.
Write a topic whose name ends like a partition with a colon: events-2026:
Give each partition its own offset like this: orders:0=1500,7=1200

Examples:
  krescue delete-records orders-7 --delete-before 1500
  krescue delete-records orders --delete-before-time 2026-11-30T00:00:00Z
  krescue delete-records orders clicks --consumed

{cluster}
";

#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
#[group(skip)]
#[command(group(clap::ArgGroup::new("below").args(["to_offset", "to_time", "free", "consumed"])))]
pub(crate) struct DeleteRecordsArgs {
    /// A partition (orders-7), a topic (orders), or the first offsets to keep (orders:0=1500,7=1200)
    #[arg(value_name = "NAME", required = true)]
    pub names: Vec<String>,
    /// Delete the records before this offset
    #[arg(long = "delete-before", value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..), visible_alias = "to-offset")]
    pub to_offset: Option<i64>,
    /// Delete the records before the first one at or after this time (RFC 3339, or ms since 1970)
    #[arg(long = "delete-before-time", value_name = "TIME", value_parser = parse_time, visible_alias = "to-time")]
    pub to_time: Option<Timestamp>,
    /// Free about this much on each replica, estimated from the average record size. Only whole segments are freed
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    pub free: Option<u64>,
    /// Delete only the records that every consumer group of the topic has read
    #[arg(long)]
    pub consumed: bool,
    /// After applying, wait up to this long (such as 10m) for the brokers to free the space of one partition, then explain what is left
    #[arg(long, value_name = "DURATION", value_parser = parse_duration_s)]
    pub wait_freed: Option<u64>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub answers: ApplyArgs,
}

/// Returns the deletion that the arguments ask for. Without a limit option, each name must have its own offsets.
fn deletion_request(args: &DeleteRecordsArgs) -> Result<AdminRequest, OpError> {
    let limits = [
        args.to_offset.map(|offset| RecordsTo::Offset(Offset(offset))),
        args.to_time.map(RecordsTo::Time),
        args.free.map(RecordsTo::Free),
        args.consumed.then_some(RecordsTo::Consumed),
    ];
    let Some(limit) = limits.into_iter().flatten().next() else {
        let cuts = args.names.iter().map(|name| {
            parse_cuts(name).ok_or_else(|| {
                OpError::usage(format!("it is not given which records of {name} to delete")).hint(
                    "Add --delete-before OFFSET, --delete-before-time TIME, --free SIZE or --consumed, or list the \
                     offsets, such as orders:0=1500,7=1200.",
                )
            })
        });
        return Ok(AdminRequest::delete_records(cuts.collect::<Result<Vec<_>, _>>()?.concat()));
    };
    let requests = args.names.iter().map(|name| AdminRequest::deletion(name, limit).map_err(OpError::usage));
    Ok(AdminRequest::combine(requests.collect::<Result<_, _>>()?))
}

pub(in crate::cli) fn delete_records(
    context: &Context,
    args: &DeleteRecordsArgs,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let request = deletion_request(args)?;
    if args.wait_freed.is_some() && !matches!(request, AdminRequest::DeleteRecords { .. }) {
        return Err(OpError::usage("--wait-freed measures a single partition")
            .hint(format!("Leave it out. To see the free space afterwards, run {}", CommandLine::volumes())));
    }
    let cluster = BlockingClient::new(context)?;
    let mut run = AdminRun::new(context, &cluster, request.arguments(), &args.answers, args.json, out);
    let exit = run.run(&request)?;
    let (Some(seconds), Some(change), Exit::Ok) = (args.wait_freed, run.applied_change, exit) else {
        return Ok(exit);
    };
    if let Some(watch) = cluster.block_on(FreedWatch::begin(&cluster.client, &change))? {
        let report = FreedReport { context, cluster: &cluster, watch: &watch, json: args.json };
        report.write(Some(Duration::from_secs(seconds)), out)?;
    }
    Ok(exit)
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::terms::TopicPartition;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: DeleteRecordsArgs,
    }

    fn parsed(line: &str) -> Result<AdminRequest, OpError> {
        deletion_request(&Line::parse_from(line.split(' ')).args)
    }

    #[test]
    fn the_command_of_a_request_is_parsed_back_to_it() {
        let cuts = [("b-1", 10, 7), ("a", 2, 30), ("a", 0, 0), ("b-1", 9, 5), ("a", 2, 40)];
        let cuts = cuts.map(|(topic, number, offset)| (TopicPartition::new(topic, number), Offset(offset)));
        let listed = AdminRequest::delete_records(cuts.to_vec());
        assert_eq!(listed.arguments().join(" "), "delete-records a:0=0,2=30 b-1:9=5,10=7");
        assert_eq!(parsed(&listed.arguments().join(" ")).unwrap(), listed);
        for rest in ["a-0 --delete-before 5", "a --consumed", "a b-1: c-2 --consumed", "a-0 a-1 --free 1024"] {
            let line = format!("delete-records {rest}");
            assert_eq!(parsed(&line).unwrap().arguments().join(" "), line);
        }
    }

    #[test]
    fn a_deletion_without_a_clear_limit_is_a_usage_error() {
        let lines =
            ["a", "a-0", "a:0=5 b-0", "a:0=5 --consumed", "a:0=-1", "a:0=5,", ":0=5", "a --free 1", "a --to-offset 5"];
        for rest in lines {
            assert_eq!(parsed(&format!("delete-records {rest}")).unwrap_err().exit, Exit::Usage, "{rest}");
        }
    }
}
