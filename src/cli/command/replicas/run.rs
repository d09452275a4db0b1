//! Runs `replicas` and writes its progress and its JSON lines.

use std::io::Write;
use std::time::{Duration, Instant};

use super::args::ReplicasArgs;
use super::json::{BrokerLine, CatchUpLine, LiveRunLine, QuorumLine, ReplicaLine, ReplicasSummaryLine};
use super::stored::write_stored;
use super::text::write_report;
use crate::check::step::NextStep;
use crate::cli::admin_run::run_request;
use crate::cli::output;
use crate::cli::report::JsonReport;
use crate::ops::cluster::connection::BlockingClient;
use crate::ops::cluster::names::scope_of;
use crate::ops::cluster::next_step::after_sample;
use crate::ops::cluster::replicas::{inspect_replicas, stored_replicas, wait_until_in_sync};
use crate::ops::cluster::sampler::ReplicaScope;
use crate::ops::diagnosis::cause_in_sample;
use crate::ops::{Context, Exit, OpError, clock};
use crate::plan::ClusterRequest;
use crate::present::replicas::report::{CatchUpProgress, ReplicaReport};
use crate::present::text::duration;

/// The time between two progress lines in text.
const TEXT_INTERVAL: Duration = Duration::from_secs(10);
/// The time between two progress lines in JSON.
const JSON_INTERVAL: Duration = Duration::from_secs(2);
/// The width of the progress bar.
const BAR_CELLS: usize = 10;

pub(in crate::cli) fn replicas(context: &Context, args: &ReplicasArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let live = match BlockingClient::new(context) {
        Ok(live) => live,
        Err(error) => {
            let is_report = args.cancel_reassignment.is_empty() && args.wait_in_sync.is_none();
            if is_report && let Some(facts) = stored_replicas(context, &error) {
                write_stored(facts, args, out)?;
            }
            return Err(error);
        }
    };
    if !args.cancel_reassignment.is_empty() {
        let request = ClusterRequest::CancelReassignments(args.cancel_reassignment.clone());
        return Ok(run_request(context, &live, request, &args.answers, args.json, out)?.exit);
    }
    let mut scope = ReplicaScope { broker: args.broker, ..live.run(scope_of(&live.client, &args.topic)) };
    let mut report = if let Some(seconds) = args.wait_in_sync {
        scope.broker = Some(live.broker(args.broker)?);
        wait(context, &live, &scope, seconds, args.json, out)?
    } else {
        live.run(inspect_replicas(context, &live, &scope))?
    };
    report.local_cause = cause_in_sample(context, &report);
    // A wait has succeeded once the replicas are in sync.
    let exit = if report.has_findings() || report.local_cause.is_some() && args.wait_in_sync.is_none() {
        Exit::Findings
    } else {
        Exit::Ok
    };
    let next = live.run(after_sample(live.route(context), &report, &scope));
    if args.json {
        write_json(context, &live, &report, (exit, &next), out)?;
    } else {
        write_report(&report, &next, args.all, out)?;
    }
    Ok(exit)
}

fn wait(
    context: &Context,
    live: &BlockingClient,
    scope: &ReplicaScope,
    seconds: u64,
    json: bool,
    out: &mut dyn Write,
) -> Result<ReplicaReport, OpError> {
    let interval = if json { JSON_INTERVAL } else { TEXT_INTERVAL };
    let mut last_line: Option<Instant> = None;
    let on_progress = |report: &ReplicaReport| -> Result<(), OpError> {
        if last_line.is_some_and(|at| at.elapsed() < interval) {
            return Ok(());
        }
        last_line = Some(Instant::now());
        let progress = CatchUpProgress::of(&report.rows);
        if json {
            JsonReport::new(out).line_of("progress", &CatchUpLine::of(progress))?;
        } else {
            let bar = output::bar(progress.in_sync, progress.replicas, BAR_CELLS);
            writeln!(out, "{bar} {}", progress.text)?;
        }
        Ok(out.flush()?)
    };
    let timeout = Duration::from_secs(seconds);
    let report = live.run(wait_until_in_sync(context, live, scope, timeout, on_progress))?;
    if !json && report.totals().out_of_sync > 0 {
        writeln!(out, "Stopped waiting after {}.", duration(seconds))?;
    }
    Ok(report)
}

fn write_json(
    context: &Context,
    live: &BlockingClient,
    report: &ReplicaReport,
    (exit, next): (Exit, &NextStep),
    out: &mut dyn Write,
) -> Result<(), OpError> {
    let sample = &report.sample;
    let now = clock::now();
    let mut json = JsonReport::new(out);
    json.line_of(
        "run",
        &LiveRunLine {
            schema: 1,
            krescue_version: env!("CARGO_PKG_VERSION"),
            command: "replicas",
            kafka_version: None,
            now: sample.at.rfc3339(),
            host: context.host.clone(),
            node_id: live.node_id,
            cluster_id: sample.metadata.cluster_id.clone(),
            bootstrap: live.bootstrap(),
            found_by: live.found_by.clone(),
            brokers: sample.metadata.brokers.iter().map(|broker| broker.id).collect(),
            requests: sample.requests,
            took_ms: sample.took_ms,
        },
    )?;
    for broker in BrokerLine::all_of(sample) {
        json.line_of("broker", &broker)?;
    }
    if let Some(quorum) = &report.quorum {
        json.line_of("quorum", &QuorumLine::of(quorum))?;
    }
    for reassignment in &report.reassignments {
        json.line_of("reassignment", reassignment)?;
    }
    for row in &report.rows {
        let replica = ReplicaLine::of(row, report.forecast(row), now);
        json.line_of("replica", &replica)?;
    }
    let summary = ReplicasSummaryLine::of(report, exit, next);
    Ok(json.line_of("summary", &summary)?)
}
