//! `status`: the state of one broker, or of many hosts in one table.
//!
//! `--merge` reads the JSON status lines of the hosts, and prints the worst first. For a *cold start*, in which all
//! brokers of a cluster are stopped, it also compares their replicas by the log end offsets in those lines, and says in
//! which order to start them. To *refill* a short replica is to replace its directory with the newest replica's.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

use clap::Args as ClapArgs;
use serde::Serialize;

use crate::check::health::controller::{ControllerSample, MemberRole, MemberState};
use crate::cli::output::{self, Align, Foldable, Style, Table, write_json_line};
use crate::cli::planning::{CheckProgressObserver, only_candidate_with_warnings};
use crate::cli::report::findings::{
    finding_layout, styled_headline, write_diagnoses, write_filled_volume, write_findings, write_last_stop,
    write_log_dirs, write_loss_account, write_next_step, write_provenance, write_route, write_verdict,
    write_verdict_note,
};
use crate::cli::report::{RunLine, SummaryAdvice};
use crate::engine::Reading;
use crate::host::{Host, HostAccess, find_candidates};
use crate::ops::status::merge::{ColdStart, Fleet};
use crate::ops::status::textfile::write_metrics;
use crate::ops::status::{LogEnds, StatusReport, inspect};
use crate::ops::{Context, Exit, OpError};
use crate::plan::cold_start::{StartMethod, StartSteps};
use crate::plan::{ColdStartPlan, NewestLog, QuorumOutlook, StartupSlot};
use crate::present::broker_verdict::unreachable_text;
use crate::present::controller::{MEMBER_COLUMNS, leader_text, log_rows, member_cells};
use crate::present::findings::{Occasion, printable};
use crate::present::status::{BrokerStatus, cold_start, fleet};
use crate::present::text::plural;

pub(in crate::cli) const HELP: &str = "\
== status
Reads names, sizes and small files, so it is fast and changes nothing.

{checks}

Examples:
  krescue status
  krescue status --prometheus /var/lib/node_exporter/krescue.prom
  krescue status --merge all-hosts.jsonl

{inspect}
";

#[derive(Debug, Default, ClapArgs)]
pub(crate) struct StatusArgs {
    /// Print one line of JSON
    #[arg(long)]
    pub json: bool,
    /// Merge the `status --json` lines of many hosts into one table, worst first. "-" reads standard input
    #[arg(long, value_name = "FILE|-", conflicts_with = "prometheus")]
    pub merge: Option<PathBuf>,
    /// Also write metrics to this file, atomically, for the node exporter's textfile collector
    #[arg(long, value_name = "FILE")]
    pub prometheus: Option<PathBuf>,
}

/// How many partitions with differing replicas are listed without `--verbose`.
const MAX_DIFFERING_PARTITIONS: usize = 40;

pub(in crate::cli) fn status(context: &Context, args: &StatusArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    if let Some(input) = &args.merge {
        return merge(input, args.json, out);
    }
    let candidate = only_candidate_with_warnings(find_candidates(context)?)?;
    let host = Host::open_in_any_state(context, candidate, HostAccess::STATUS)?;
    let log_ends = if args.json { LogEnds::Read } else { LogEnds::Skip };
    // A timer that only writes the metrics must not pay for planning the next steps.
    let wants_route = args.prometheus.is_none() || args.json;
    let mut progress = if wants_route { CheckProgressObserver::WithRoute } else { CheckProgressObserver::VerdictOnly };
    let report = inspect(context, &host, log_ends, &mut progress)?;
    if let Some(path) = &args.prometheus {
        write_metrics(context, &host, &report, path)?;
    }
    let run = host.run_line(context, "status", Reading::Structure);
    if args.json {
        let advice = SummaryAdvice::from_report(&report.host_report, &report.proposal);
        write_json_line(out, &StatusLine { kind: "status", run: &run, status: &report.status, advice })?;
    } else {
        write_status(out, &host, &report, &run)?;
        write_route(out, &report.proposal)?;
        write_next_step(out, &report.proposal.next_step)?;
    }
    Ok(report.exit)
}

/// Runs `status --merge`. The path `-` means standard input.
fn merge(input: &Path, json: bool, out: &mut dyn Write) -> Result<Exit, OpError> {
    let merged = Fleet::read(input)?;
    if json {
        for text in merged.warnings.iter().chain(&merged.skipped_note) {
            output::warn(text);
        }
        write_merged_json(&merged, out)?;
    } else {
        write_merged_text(&merged, out)?;
    }
    Ok(merged.exit())
}

fn write_status(out: &mut dyn Write, host: &Host, report: &StatusReport, run: &RunLine) -> io::Result<()> {
    let status = &report.status;
    let (style, verdict) = styled_headline(&report.host_report);
    write_verdict(out, style, &verdict)?;
    write_verdict_note(out, Style::Plain, &report.state_text)?;
    if let Some(text) = report.host_report.health.as_ref().and_then(unreachable_text) {
        write_verdict_note(out, Style::Plain, &text)?;
    }
    write_filled_volume(out, &report.host_report)?;
    write_last_stop(out, report.host_report.last_stop.as_ref())?;
    match report.host_report.controller() {
        Some(sample) => write_controller(out, sample)?,
        None => write_log_dirs(out, &status.dirs, &host.broker_state, Reading::Structure)?,
    }
    write_diagnoses(out, &report.host_report, &report.proposal.next_step)?;
    write_findings(out, &report.problems, Occasion::Startup, finding_layout())?;
    // Only a broker that is not running has a verdict, which says whether it may be started.
    if status.verdict.is_some() {
        write_loss_account(out, &report.host_report.loss)?;
    }
    write_unfinished_work(out, status)?;
    write_provenance(out, run)?;
    // The sample of a controller has newer facts about its metadata.
    let metadata = if status.controller.is_none() { status.metadata.as_ref() } else { None };
    let metadata_lines = metadata.into_iter().flat_map(|metadata| &metadata.text);
    for line in metadata_lines.chain(&status.not_seen) {
        output::verbose_paragraph(out, printable(line))?;
    }
    Ok(())
}

/// Prints the quorum and the metadata log. The observers that are in sync need `--verbose`.
fn write_controller(out: &mut dyn Write, sample: &ControllerSample) -> io::Result<()> {
    let aligns = [Align::Left, Align::Left, Align::Left, Align::Right, Align::Right, Align::Left];
    let mut members = Table::new(&MEMBER_COLUMNS.into_iter().zip(aligns).collect::<Vec<_>>());
    for member in sample.members() {
        let is_synced_observer = member.role == MemberRole::Observer && member.state == MemberState::InSync;
        if !is_synced_observer || output::verbose() {
            members.row(member_cells(&member, sample.own_id).into());
        }
    }
    writeln!(out)?;
    members.write(out)?;
    output::paragraph(out, 0, leader_text(sample))?;
    let Some(log) = &sample.log else {
        return Ok(());
    };
    writeln!(out, "\nMetadata log")?;
    output::write_field_table(out, log_rows(log, sample.at))
}

/// Prints the running or killed jobs, and the temporary changes that are still in effect on the cluster.
fn write_unfinished_work(out: &mut dyn Write, status: &BrokerStatus) -> io::Result<()> {
    let running = status.running_jobs.iter();
    let mut lines: Vec<String> = running.map(|id| format!("Job {id} is running.")).collect();
    lines.extend(status.killed_job.iter().chain(&status.in_force).cloned());
    if !lines.is_empty() {
        writeln!(out, "\n{}", output::warning("Unfinished work"))?;
    }
    for (index, line) in lines.iter().enumerate() {
        Foldable::Item(index).write(out, |out| output::paragraph(out, 2, line))?;
    }
    Ok(())
}

fn write_merged_text(merged: &Fleet, out: &mut dyn Write) -> io::Result<()> {
    let is_fine = merged.exit() == Exit::Ok && !merged.hosts.iter().any(fleet::FleetHost::is_running_unhealthy);
    let style = if is_fine { Style::Good } else { Style::Warning };
    write_verdict(out, style, &fleet::headline(&merged.hosts))?;
    for text in merged.warnings.iter().chain(&merged.skipped_note) {
        write_verdict(out, style, text)?;
    }
    for start in &merged.cold_starts {
        let text = match start {
            ColdStart::Compared(cluster, _) => printable(&cold_start::headline(cluster)),
            ColdStart::DuplicateId { cluster_id, broker } => {
                cold_start::duplicate_id_text(cluster_id.as_deref(), *broker)
            }
        };
        write_verdict(out, style, &text)?;
    }
    let mut table = Table::new(&[
        ("HOST", Align::Left),
        ("BROKER", Align::Right),
        ("STATE", Align::Left),
        ("VERDICT", Align::Left),
        ("FATAL", Align::Right),
        ("LOSS", Align::Right),
        ("WARN", Align::Right),
        ("TO SCAN", Align::Right),
        ("SITUATION", Align::Left),
    ]);
    for host in &merged.hosts {
        table.row(host.cells());
    }
    writeln!(out)?;
    table.write(out)?;
    for start in &merged.cold_starts {
        if let ColdStart::Compared(cluster, steps) = start {
            write_differing_replicas(cluster, out)?;
            write_start_order(cluster, steps, out)?;
        }
    }
    Ok(())
}

fn write_differing_replicas(cluster: &ColdStartPlan, out: &mut dyn Write) -> io::Result<()> {
    let mut differing = cold_start::differing_partitions(cluster).peekable();
    if differing.peek().is_none() {
        return Ok(());
    }
    writeln!(out, "\n{}", output::heading("Replicas that differ"))?;
    let max = if output::verbose() { usize::MAX } else { MAX_DIFFERING_PARTITIONS };
    let rows = differing.by_ref().take(max).map(|newest| {
        let name = printable(&format!("{}-{}", newest.topic, newest.partition));
        (name, output::join_lines(cold_start::replica_lines(newest)))
    });
    output::write_field_table(out, rows)?;
    let hidden = differing.count() as u64;
    if hidden > 0 {
        let more = plural(hidden, "more partition is", "more partitions are");
        writeln!(out, "  {more} hidden. Show all with --verbose.")?;
    }
    Ok(())
}

/// Prints how to start a stopped cluster: a metadata repair, or else the replicas to refill and the order of brokers.
fn write_start_order(cluster: &ColdStartPlan, steps: &StartSteps, out: &mut dyn Write) -> io::Result<()> {
    if let Some(quorum) = &cluster.quorum {
        writeln!(out, "\n{}", output::heading("Controller quorum"))?;
        for line in cold_start::quorum_lines(quorum) {
            output::paragraph(out, 2, printable(&line))?;
        }
    }
    if let Some(gap) = &steps.metadata {
        writeln!(out)?;
        return output::next_advice(out, cold_start::repair_text(gap));
    }
    if !steps.refills.is_empty() {
        writeln!(out)?;
        output::next_advice(out, cold_start::refill_intro())?;
    }
    for (host, refills) in output::group_by(&steps.refills, |refill| refill.host.clone()) {
        writeln!(out, "  On {}:", printable(&host))?;
        for refill in refills {
            writeln!(out, "    {}", output::command(cold_start::refill_command(refill)))?;
        }
    }
    writeln!(out)?;
    output::next_advice(out, cold_start::start_text(steps.method))?;
    for (index, slot) in cluster.order.iter().enumerate() {
        let broker = printable(&cold_start::broker_text(slot));
        writeln!(out, "{:>3}. {broker}", index + 1)?;
        if steps.method == StartMethod::Order
            && let Some(risk) = cold_start::risk_text(slot)
        {
            output::paragraph(out, 5, output::warning(printable(&risk)))?;
        }
    }
    Ok(())
}

/// The only line of `status`.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(in crate::cli) struct StatusLine<'a> {
    kind: &'static str,
    #[serde(flatten)]
    run: &'a RunLine,
    #[serde(flatten)]
    status: &'a BrokerStatus,
    #[serde(flatten)]
    advice: SummaryAdvice,
}

/// A JSON line about a cluster that is completely stopped.
#[derive(Debug, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
enum ColdStartLine<'a> {
    NewestLog(&'a NewestLog),
    QuorumOutlook(&'a QuorumOutlook),
    BootPlace(&'a StartupSlot),
    ColdStart(&'a StartSteps),
}

fn write_merged_json(merged: &Fleet, out: &mut dyn Write) -> io::Result<()> {
    for host in &merged.hosts {
        writeln!(out, "{}", host.line)?;
    }
    for start in &merged.cold_starts {
        if let ColdStart::Compared(cluster, steps) = start {
            let partitions = cluster.partitions.iter().map(ColdStartLine::NewestLog);
            let quorum = cluster.quorum.iter().map(ColdStartLine::QuorumOutlook);
            // While the metadata needs a repair, there is no order to start in.
            let slots = if steps.metadata.is_none() { cluster.order.as_slice() } else { &[] };
            let order = slots.iter().map(ColdStartLine::BootPlace);
            for line in partitions.chain(quorum).chain([ColdStartLine::ColdStart(steps)]).chain(order) {
                write_json_line(out, &line)?;
            }
        }
    }
    Ok(())
}
