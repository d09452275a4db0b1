//! `transactions`: finds the hanging transactions of the running cluster, and aborts one.

use std::io::{self, Write};

use clap::Args as ClapArgs;
use serde::Serialize;

use crate::cli::admin_run::run_admin_request;
use crate::cli::args::ApplyArgs;
use crate::cli::args::value::{parse_partition, parse_topic};
use crate::cli::output::{self, Align, Style, Table};
use crate::cli::report::{JsonReport, Report as _, RunSummary};
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::admin::abort::advice_to_export_first;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::cluster::transactions::inspect_transactions;
use crate::ops::offline::planning_options;
use crate::ops::{Context, Exit, OpError};
use crate::plan::{AdminRequest, abort_command};
use crate::present::partition_text::MAX_NAMES;
use crate::present::text::{offset, sentence};
use crate::present::transactions::{TransactionReport, TransactionRow, TransactionState, idle_time};
use crate::terms::{Offset, TopicPartition, broker_login};

pub(super) const HELP: &str = "\
== transactions
Asks each leader for its open transactions, and the coordinators whether they
will end them. A hanging one stops read_committed consumers and compaction.
The exit code is 3 if one hangs, or if that could not be checked. --abort
refuses a transaction that is not proved to hang. For a stopped broker, krescue
segments reports the transactions that look old.

Examples:
  krescue transactions
  krescue transactions --abort orders-7 --start-offset 57
  krescue transactions --abort orders-7 --start-offset 57 --apply

{cluster}
";

#[derive(Debug, ClapArgs)]
#[group(skip)]
#[command(mut_arg("apply", |apply| apply.requires("abort")))]
#[non_exhaustive]
pub(crate) struct TransactionsArgs {
    /// Check only these topics or partitions
    #[arg(value_name = "TOPIC[-N]", value_delimiter = ',', conflicts_with = "abort", value_parser = parse_topic)]
    pub topic: Vec<String>,
    /// Plan to abort a hanging transaction in this partition, such as orders-7
    #[arg(long, value_name = "PARTITION", requires = "start_offset", value_parser = parse_partition)]
    pub abort: Option<TopicPartition>,
    /// The first offset of the transaction to abort
    #[arg(long, value_name = "N", requires = "abort", value_parser = clap::value_parser!(i64).range(0..))]
    pub start_offset: Option<i64>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    #[command(flatten)]
    pub answers: ApplyArgs,
}

pub(in crate::cli) fn transactions(
    context: &Context,
    args: &TransactionsArgs,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let cluster = BlockingClient::new(context)?;
    if let Some((partition, start_offset)) = args.abort.clone().zip(args.start_offset) {
        let request = AdminRequest::AbortTransaction { partition, start_offset: Offset(start_offset) };
        return run_admin_request(context, &cluster, &request, &args.answers, args.json, out);
    }
    let report = cluster.block_on(inspect_transactions(&cluster.client, &args.topic))?;
    let exit = if report.has_findings() { Exit::Findings } else { Exit::Ok };
    if args.json {
        write_json(out, context, &report, exit)?;
    } else {
        write_text(out, context, &report)?;
    }
    Ok(exit)
}

/// The number of transactions in the table without `--verbose`.
const MAX_ROWS: usize = 30;
const NEEDED_RIGHTS: &str =
    "Name the topics to check, or pass --command-config FILE with Describe on the cluster and on all topics.";

/// An open transaction, from `transactions`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct TransactionLine<'a> {
    topic: &'a str,
    partition: i32,
    leader_id: i32,
    producer_id: i64,
    producer_epoch: i16,
    /// The id of the transaction, or `null` if no coordinator lists it.
    transactional_id: Option<&'a str>,
    start_offset: i64,
    /// The time of the producer's last write, in ms since 1970. That was `age_ms` ago.
    last_timestamp: i64,
    age_ms: i64,
    /// `hanging`, `active` or `unknown`.
    state: &'static str,
    text: &'a str,
    /// The command that aborts a hanging transaction.
    next: Option<String>,
}

fn abort_command_if_hanging(context: &Context, row: &TransactionRow) -> Option<String> {
    let abort = abort_command(&row.partition, row.start_offset);
    (row.state == TransactionState::Hanging).then(|| abort.with(&planning_options(context)).to_string())
}

/// Returns one message for each reason why partitions were not checked.
fn unchecked_messages(report: &TransactionReport) -> Vec<String> {
    let groups = output::group_by(&report.unchecked, |(_, why)| why.clone());
    let message = |(why, members): (String, Vec<&(_, String)>)| {
        let names = output::abridged_list(members.iter().map(|(partition, _)| partition), MAX_NAMES);
        sentence(&format!("not checked: {names}: {why}"))
    };
    let mut messages: Vec<String> = groups.into_iter().map(message).collect();
    if report.may_miss_topics {
        let remedy = broker_login::step().unwrap_or(NEEDED_RIGHTS);
        messages.push(format!("Not checked: the topics that ACLs may hide from this client. {remedy}"));
    }
    messages
}

/// Writes a line for each transaction and for each reason why partitions were not checked, then the summary.
pub(crate) fn write_json(
    out: &mut dyn Write,
    context: &Context,
    report: &TransactionReport,
    exit: Exit,
) -> io::Result<()> {
    let mut json = JsonReport::new(out);
    for row in &report.rows {
        let line = TransactionLine {
            topic: &row.partition.topic,
            partition: row.partition.partition,
            leader_id: row.leader,
            producer_id: row.producer_id.0,
            producer_epoch: row.producer_epoch.0,
            transactional_id: row.transactional_id.as_deref(),
            start_offset: row.start_offset.0,
            last_timestamp: row.last_timestamp.0,
            age_ms: report.at.0.saturating_sub(row.last_timestamp.0),
            state: row.state.name(),
            text: &row.reason,
            next: abort_command_if_hanging(context, row),
        };
        json.write_line_of_kind("transaction", &line)?;
    }
    for text in unchecked_messages(report) {
        json.finding(None, None, &Finding::new(FindingCode::ClusterNotAsked, Severity::Warning, text))?;
    }
    json.end_without_plan(&RunSummary { exit, ..RunSummary::empty() })
}

/// Writes the answer, a table of the transactions, and the commands that plan their aborts.
pub(crate) fn write_text(out: &mut dyn Write, context: &Context, report: &TransactionReport) -> io::Result<()> {
    let style = if report.has_findings() { Style::Warning } else { Style::Good };
    output::verdict::write(out, style, report.headline())?;
    let limit = if output::verbose() { usize::MAX } else { MAX_ROWS };
    let shown = report.rows.get(..limit).unwrap_or(&report.rows);
    let mut table = Table::new(&[
        ("PARTITION", Align::Left),
        ("START OFFSET", Align::Right),
        ("PRODUCER", Align::Right),
        ("DATED", Align::Right),
        ("STATE", Align::Left),
        ("TRANSACTIONAL ID", Align::Left),
    ]);
    for row in shown {
        table.row(vec![
            row.partition.to_string(),
            offset(row.start_offset),
            row.producer_id.to_string(),
            format!("{} ago", idle_time(row.last_timestamp, report.at)),
            row.state.name().to_owned(),
            row.transactional_id.as_deref().unwrap_or("-").to_owned(),
        ]);
        if row.state != TransactionState::Active {
            table.line_under_row(format!("  {}", sentence(&row.reason)));
        }
    }
    table.write_section(out)?;
    output::write_omitted_count(out, report.rows.len() - shown.len())?;
    for text in unchecked_messages(report) {
        output::hanging_paragraph(out, format!("{} ", output::warning("Warning:")), text)?;
    }
    for row in shown {
        let Some(command) = abort_command_if_hanging(context, row) else {
            continue;
        };
        writeln!(out)?;
        match advice_to_export_first(context, row) {
            // The transaction seems to be committed, so an abort would hide valid records.
            Some(advice) => output::next_advice(out, advice)?,
            None => output::next_command(out, "Plan the abort:", command)?,
        }
    }
    Ok(())
}
