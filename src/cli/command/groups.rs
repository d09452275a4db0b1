//! `groups`: compares each consumer group's commits with the logs, and resets those that are beyond a *cut*. A cut is
//! the offset at which a log was truncated. A group that has committed a later offset would skip new records.

use std::collections::BTreeSet;
use std::io::{self, Write};

use clap::Args as ClapArgs;
use serde::Serialize;

use crate::cli::admin_run::run_admin_request;
use crate::cli::args::ApplyArgs;
use crate::cli::output::{self, Align, Style, Table};
use crate::cli::report::findings::{write_next_step, write_verdict};
use crate::cli::report::{JsonReport, Report as _, RunSummary, SummaryAdvice};
use crate::host::{Host, HostAccess};
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::leaders::groups::{report_from_cluster, report_from_disk};
use crate::ops::leaders::next_step::after_groups;
use crate::ops::offline::planning_options;
use crate::ops::{Context, ErrorCode, Exit, OpError};
use crate::plan::AdminRequest;
use crate::present::groups::{CommitState, CutSource, GroupReport, GroupRow};
use crate::present::text::{count, offset, sentence};
use crate::route::next_step::{NextStep, StepKind};
use crate::terms::command_line::Subcommand;
use crate::terms::{LeaderEpoch, Offset, Order, broker_login};

pub(super) const HELP: &str = "\
== groups
Shows each commit against its partition's log. If no broker answers, it reads
this host's stopped broker. A commit beyond the point where a log was cut makes
a group skip new records. The exit code is 3 if there is one, or may be.

Run it on the host where the loss was applied or accepted: the audit log there
shows the cut even after the log has grown. --reset needs a group without
members.

Examples:
  krescue groups
  krescue groups billing --reset --apply

{cluster}
";

#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
#[command(mut_arg("apply", |apply| apply.requires("reset")))]
pub(in crate::cli) struct GroupsArgs {
    /// Only these groups, topics or partitions. With --reset and no --group, each is a group
    #[arg(value_name = "NAME")]
    pub(in crate::cli) only: Vec<String>,
    /// Only this group; can be repeated
    #[arg(long, value_name = "GROUP")]
    pub(in crate::cli) group: Vec<String>,
    /// Plan to move each truncated commit back to the truncation point
    #[arg(long)]
    pub(in crate::cli) reset: bool,
    /// Print JSON lines
    #[arg(long)]
    pub(in crate::cli) json: bool,
    #[command(flatten)]
    pub(in crate::cli) answers: ApplyArgs,
}

/// The number of commits in the table without `--verbose`.
const MAX_ROWS: usize = 40;

pub(in crate::cli) fn groups(context: &Context, args: &GroupsArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    if args.reset {
        let request = AdminRequest::reset_groups(args.group.clone(), args.only.clone());
        let cluster = BlockingClient::new(context)?;
        return run_admin_request(context, &cluster, &request, &args.answers, args.json, out);
    }
    let (report, next) = match ask_cluster(context, args) {
        Ok(answer) => answer,
        Err(error) => read_from_disk(context, args, error)?,
    };
    let exit = if report.has_findings() { Exit::Findings } else { Exit::Ok };
    // Share groups commit no offsets, so it is harmless that they were not checked.
    let warnings = report.missing_reasons.iter().map(|why| (Severity::Warning, why));
    let notes = report.share_groups.iter().map(|why| (Severity::Routine, why));
    let unchecked = warnings.chain(notes).map(|(severity, why)| (severity, sentence(&format!("not checked: {why}"))));
    if args.json {
        let mut json = JsonReport::new(out);
        for row in &report.rows {
            json.write_line_of_kind("commit", &GroupLine::of(row, report.is_from_disk))?;
        }
        for (severity, text) in unchecked {
            json.finding(None, None, &Finding::new(FindingCode::ClusterNotAsked, severity, text))?;
        }
        json.end_without_plan(&RunSummary {
            exit,
            advice: SummaryAdvice::from_step(&next, None),
            ..RunSummary::empty()
        })?;
    } else {
        write_table(&report, out)?;
        for (severity, text) in unchecked {
            if severity == Severity::Routine {
                output::paragraph(out, 0, text)?;
            } else {
                output::hanging_paragraph(out, format!("{} ", output::warning("Warning:")), text)?;
            }
        }
        write_next_step(out, &next)?;
    }
    Ok(exit)
}

/// Keeps only the rows that the positional arguments name. Returns the request that would reset just those.
fn narrow_and_request_reset(report: &mut GroupReport, args: &GroupsArgs) -> Result<AdminRequest, OpError> {
    report.check_named(&args.group).map_err(OpError::failed)?;
    if args.only.is_empty() {
        return Ok(AdminRequest::ResetGroups(args.group.clone()));
    }
    report.retain_named(&args.only).map_err(OpError::failed)?;
    let beyond_cut = report.rows.iter().filter(|row| row.cut.is_some());
    let groups: BTreeSet<_> = beyond_cut.clone().map(|row| row.group.clone()).collect();
    let mut only = args.only.clone();
    only.retain(|name| beyond_cut.clone().any(|row| row.has_name(name)));
    Ok(AdminRequest::reset_groups(Vec::from_iter(groups), only))
}

fn ask_cluster(context: &Context, args: &GroupsArgs) -> Result<(GroupReport, NextStep), OpError> {
    let cluster = BlockingClient::new(context)?;
    let mut report = cluster.block_on(report_from_cluster(context, &cluster.client, &args.group))?;
    let reset = narrow_and_request_reset(&mut report, args)?;
    let next = cluster.block_on(after_groups(cluster.admin(context), &report, &reset));
    // The broker's own login may be allowed to see the groups that this client cannot.
    if next.is_none() && !report.missing_reasons.is_empty() && broker_login::step().is_some() {
        let step = NextStep::from(StepKind::LogIn(Subcommand::Groups)).with_code("broker_login");
        return Ok((report, step.with_options(planning_options(context))));
    }
    Ok((report, next.unwrap_or(NextStep::NOTHING)))
}

/// Reads this host's broker if it is stopped and no cluster was named. Otherwise returns the cluster's `error`.
fn read_from_disk(context: &Context, args: &GroupsArgs, error: OpError) -> Result<(GroupReport, NextStep), OpError> {
    let is_unreachable = matches!(error.code, ErrorCode::ClusterUnreachable | ErrorCode::BrokerNotFound);
    if context.bootstrap.is_some() || !is_unreachable {
        return Err(error);
    }
    let host = Host::find(context, HostAccess::FILES);
    let Some(host) = host.ok().filter(|host| host.broker_state.is_down()) else {
        return Err(error);
    };
    let mut report = report_from_disk(context, &host, &args.group)?;
    let reset = narrow_and_request_reset(&mut report, args)?;
    if report.rows.iter().all(|row| row.cut.is_none()) {
        return Ok((report, NextStep::NOTHING));
    }
    let command = reset.command_line().with(&planning_options(context));
    Ok((report, NextStep::from(StepKind::ResetGroupsLater(command)).with_code(NextStep::BEYOND_CUT)))
}

fn write_table(report: &GroupReport, out: &mut dyn Write) -> io::Result<()> {
    let style = if report.has_findings() { Style::Warning } else { Style::Good };
    write_verdict(out, style, &report.headline())?;
    let mut rows: Vec<_> = report.rows.iter().collect();
    rows.order_by_key(|row| row.state());
    let limit = if output::verbose() { rows.len() } else { MAX_ROWS };
    let mut table = Table::new(&[
        ("GROUP", Align::Left),
        ("PARTITION", Align::Left),
        ("COMMITTED", Align::Right),
        ("LOG END", Align::Right),
        ("LAG", Align::Right),
        ("STATE", Align::Left),
    ]);
    for row in rows.iter().take(limit) {
        table.row(vec![
            row.group.clone(),
            row.partition.to_string(),
            offset(row.commit.offset),
            row.log_range.map_or_else(|| "unknown".to_owned(), |(_, end)| offset(end)),
            row.lag().map_or_else(|| "-".to_owned(), count),
            row.state().label().to_owned(),
        ]);
        if let Some(reason) = row.reason() {
            table.line_under_row(format!("  {reason}"));
        }
    }
    table.write_section(out)?;
    output::write_omitted_count(out, rows.len().saturating_sub(limit))
}

/// One committed offset of one group, from `groups`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct GroupLine<'a> {
    group: &'a str,
    topic: &'a str,
    partition: i32,
    committed: Offset,
    leader_epoch: Option<LeaderEpoch>,
    log_start_offset: Option<Offset>,
    log_end_offset: Option<Offset>,
    lag_records: Option<u64>,
    state: CommitState,
    /// The offset to which the log was truncated.
    cut_offset: Option<Offset>,
    cut_source: Option<CutSource>,
    /// Whether the group has active members.
    has_members: Option<bool>,
    /// Whether krescue read the commit from the files of a stopped broker.
    from_disk: bool,
}

impl<'a> GroupLine<'a> {
    pub(crate) fn of(row: &'a GroupRow, from_disk: bool) -> Self {
        Self {
            group: &row.group,
            topic: &row.partition.topic,
            partition: row.partition.partition,
            committed: row.commit.offset,
            leader_epoch: row.commit.leader_epoch,
            log_start_offset: row.log_range.map(|(start, _)| start),
            log_end_offset: row.log_range.map(|(_, end)| end),
            lag_records: row.lag(),
            state: row.state(),
            cut_offset: row.cut.map(|cut| cut.offset),
            cut_source: row.cut.map(|cut| cut.source),
            has_members: row.has_members,
            from_disk,
        }
    }
}
