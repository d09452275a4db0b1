//! `status --merge`: prints the status lines of many hosts as one table, worst first.

use std::io::{self, Write};
use std::path::Path;

use serde::Serialize;

use crate::cli::output::write_json_line;
use crate::cli::output::{self, Align, Style, Table};
use crate::cli::report::findings::write_verdict;
use crate::ops::status::merge::{ColdStart, Fleet};
use crate::ops::{Exit, OpError};
use crate::plan::refill::{StartMethod, StartSteps};
use crate::plan::{ColdStartPlan, NewestLog, QuorumOutlook, StartupSlot};
use crate::present::findings::printable;
use crate::present::status::{cold_start, fleet};
use crate::present::text::plural;

/// How many partitions with differing replicas are listed without `--verbose`.
const MAX_PARTITIONS: usize = 40;

/// A JSON line about a cluster that is completely stopped.
#[derive(Debug, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
enum ColdStartLine<'a> {
    NewestLog(&'a NewestLog),
    QuorumOutlook(&'a QuorumOutlook),
    BootPlace(&'a StartupSlot),
    ColdStart(&'a StartSteps),
}

/// Runs `status --merge`. The path `-` means standard input.
pub(super) fn merge(input: &Path, json: bool, out: &mut dyn Write) -> Result<Exit, OpError> {
    let merged = Fleet::read(input)?;
    if json {
        for text in merged.gaps.iter().chain(&merged.skipped) {
            output::warn(text);
        }
        write_json(&merged, out)?;
    } else {
        write_text(&merged, out)?;
    }
    Ok(merged.exit())
}

fn write_json(merged: &Fleet, out: &mut dyn Write) -> io::Result<()> {
    for host in &merged.hosts {
        writeln!(out, "{}", host.line)?;
    }
    for compared in &merged.cold_starts {
        if let ColdStart::Compared(cluster, steps) = compared {
            let partitions = cluster.partitions.iter().map(ColdStartLine::NewestLog);
            let quorum = cluster.quorum.iter().map(ColdStartLine::QuorumOutlook);
            let places = if steps.metadata.is_none() { cluster.order.as_slice() } else { &[] };
            let order = places.iter().map(ColdStartLine::BootPlace);
            for line in partitions.chain(quorum).chain([ColdStartLine::ColdStart(steps)]).chain(order) {
                write_json_line(out, &line)?;
            }
        }
    }
    Ok(())
}

fn write_text(merged: &Fleet, out: &mut dyn Write) -> io::Result<()> {
    let style = match merged.exit() {
        Exit::Ok if !merged.hosts.iter().any(fleet::Host::is_unwell) => Style::Good,
        _ => Style::Warning,
    };
    write_verdict(out, style, &fleet::headline(&merged.hosts))?;
    for text in merged.gaps.iter().chain(&merged.skipped) {
        write_verdict(out, style, text)?;
    }
    for compared in &merged.cold_starts {
        let text = match compared {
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
    for compared in &merged.cold_starts {
        if let ColdStart::Compared(cluster, steps) = compared {
            write_replicas(cluster, out)?;
            write_order(cluster, steps, out)?;
        }
    }
    Ok(())
}

fn write_replicas(cluster: &ColdStartPlan, out: &mut dyn Write) -> io::Result<()> {
    let mut differing = cold_start::differing(cluster).peekable();
    if differing.peek().is_none() {
        return Ok(());
    }
    writeln!(out, "\n{}", output::heading("Replicas that differ"))?;
    let max = if output::verbose() { usize::MAX } else { MAX_PARTITIONS };
    let mut table = Table::without_headings(&[Align::Left; 2]).indented(2);
    for newest in differing.by_ref().take(max) {
        table.row(vec![
            printable(&format!("{}-{}", newest.topic, newest.partition)),
            output::lines(cold_start::replica_lines(newest)),
        ]);
    }
    table.write(out)?;
    let hidden = differing.count() as u64;
    if hidden > 0 {
        let more = plural(hidden, "more partition is", "more partitions are");
        writeln!(out, "  {more} hidden. Show all with --verbose.")?;
    }
    Ok(())
}

fn write_order(cluster: &ColdStartPlan, steps: &StartSteps, out: &mut dyn Write) -> io::Result<()> {
    if let Some(quorum) = &cluster.quorum {
        writeln!(out, "\n{}", output::heading("Controller quorum"))?;
        for line in cold_start::quorum_lines(quorum) {
            output::paragraph(out, 2, printable(&line))?;
        }
    }
    if let Some(gap) = &steps.metadata {
        writeln!(out)?;
        return output::next(out, cold_start::repair_text(gap));
    }
    if !steps.refills.is_empty() {
        writeln!(out)?;
        output::next(out, cold_start::refill_first())?;
    }
    for (host, refills) in output::group_by(&steps.refills, |refill| refill.host.clone()) {
        writeln!(out, "  On {}:", printable(&host))?;
        for refill in refills {
            writeln!(out, "    {}", output::command(cold_start::refill_command(refill)))?;
        }
    }
    writeln!(out)?;
    output::next(out, cold_start::start_text(steps.method))?;
    for (index, place) in cluster.order.iter().enumerate() {
        let broker = printable(&cold_start::broker_text(place));
        writeln!(out, "{:>3}. {broker}", index + 1)?;
        if steps.method == StartMethod::Order
            && let Some(risk) = cold_start::risk_text(place)
        {
            output::paragraph(out, 5, output::warning(printable(&risk)))?;
        }
    }
    Ok(())
}
