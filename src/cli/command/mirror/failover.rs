//! `mirror failover`: the records that a failover loses, and where each group resumes on the target.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;

use super::args::FailoverArgs;
use super::json::{FlowLine, MirrorLine, MirroredPartitionLine, PositionLine};
use super::report::MirrorReport;
use super::set::set_offsets;
use crate::cli::output::{self, Align, Style, Table};
use crate::mirror::FailoverPosition;
use crate::ops::mirror::csv::write_csv;
use crate::ops::mirror::failover::Failover;
use crate::ops::{Exit, OpError};
use crate::present::mirror::Loss;
use crate::present::mirror::summary::{self, age_or_unknown};
use crate::present::text::{offset, plural, sentence};
use crate::terms::shell;

pub(super) fn failover(mut report: MirrorReport<'_>, args: &FailoverArgs) -> Result<Exit, OpError> {
    let context = report.context;
    let known = report.known;
    let failover = Failover::inspect(context, report.sources, known, &args.flow, &args.group)?;
    if args.answers.stored().is_some() || args.restore {
        return Ok(set_offsets(&mut report, &failover, args)?.unwrap_or(Exit::Ok));
    }
    report.begin("mirror failover")?;
    if report.json {
        json_lines(&mut report, &failover)?;
    } else {
        headline(&mut report, &failover)?;
        uncopied(&mut report, &failover)?;
        resume_offsets(&mut report, &failover)?;
    }
    let mut findings = vec![];
    let mut files = BTreeMap::new();
    if let Some(dir) = &args.csv {
        files = write_csv(dir, &failover.positions)?;
        findings.extend(failover.csv_finding());
    }
    findings.extend(failover.findings());
    report.findings_and_sources(findings)?;
    if !report.json && !files.is_empty() {
        reset_commands(&mut report, &failover, &files)?;
    }
    if args.set || args.answers.apply {
        if !report.json {
            writeln!(report.out)?;
        }
        if let Some(exit) = set_offsets(&mut report, &failover, args)? {
            return Ok(exit);
        }
    } else if args.csv.is_none() && failover.positions.iter().any(FailoverPosition::can_be_set) {
        suggest_next(&mut report, &failover, args)?;
    }
    report.end()
}

fn json_lines(report: &mut MirrorReport<'_>, failover: &Failover<'_>) -> Result<(), OpError> {
    let flow = failover.flow;
    let line = FlowLine::new(flow, &failover.status, None, report.known.version_source(flow));
    report.line(&MirrorLine::Flow(Box::new(line)))?;
    for lag in &failover.status.partitions {
        let line = MirroredPartitionLine::new(flow.name.to_string(), lag);
        report.line(&MirrorLine::MirroredPartition(Box::new(line)))?;
    }
    for position in &failover.positions {
        let line = PositionLine::new(flow.name.to_string(), position);
        report.line(&MirrorLine::Position(Box::new(line)))?;
    }
    Ok(())
}

fn headline(report: &mut MirrorReport<'_>, failover: &Failover<'_>) -> io::Result<()> {
    let flow = failover.flow;
    let status = &failover.status;
    let style = match Loss::of_flow(status) {
        Loss::Exactly(0) => Style::Good,
        Loss::Unknown => Style::Warning,
        Loss::Exactly(_) | Loss::AtLeast(_) => Style::Danger,
    };
    output::verdict::write(report.out, style, summary::failover_headline(flow, status))?;
    let source = &flow.name.source;
    if !report.known.facts.clusters.contains_key(source) {
        let text = format!(
            "To count them, add its log dirs: --cluster {source}=DIR[,DIR]",
            source = shell::quote_display(&source)
        );
        output::paragraph(report.out, 0, text)?;
    }
    if let Some(text) = summary::purged_text(flow, status) {
        output::paragraph(report.out, 0, output::danger(text))?;
    }
    output::paragraph(report.out, 0, summary::groups_headline(&failover.positions))
}

/// Prints when the flow last did something, and the partitions that have uncopied records.
fn uncopied(report: &mut MirrorReport<'_>, failover: &Failover<'_>) -> io::Result<()> {
    let flow = failover.flow;
    let status = &failover.status;
    let now = report.context.now;
    let lags = status.partitions.iter();
    let records = lags.clone().filter(|lag| !flow.policy.is_heartbeats(&lag.topic));
    let newest = records.filter_map(|lag| lag.newest_copied).max();
    let mut fields = vec![("Newest copied record", age_or_unknown(newest, now))];
    fields.extend(summary::last_activity(status, now));
    report.section("Replication")?;
    report.fields(fields)?;
    let mut table = Table::new(&[
        ("PARTITION", Align::Left),
        ("NOT COPIED", Align::Right),
        ("NEWEST ON TARGET", Align::Right),
        ("NEWEST ON SOURCE", Align::Right),
    ])
    .indented(2);
    let lagging: Vec<_> = lags.filter(|lag| lag.behind != Some(0)).collect();
    for lag in &lagging {
        table.row(vec![
            format!("{}-{}", lag.topic, lag.partition),
            summary::count_or_unknown(lag.behind),
            age_or_unknown(lag.newest_copied, now),
            age_or_unknown(lag.newest_written, now),
        ]);
    }
    if !lagging.is_empty() {
        writeln!(report.out)?;
    }
    table.write(report.out)
}

fn resume_offsets(report: &mut MirrorReport<'_>, failover: &Failover<'_>) -> io::Result<()> {
    if failover.positions.is_empty() {
        return Ok(());
    }
    let mut columns = vec![
        ("GROUP", Align::Left),
        ("PARTITION", Align::Left),
        ("RESUME AT", Align::Right),
        ("REPLAYED", Align::Right),
        ("SOURCE OFFSET", Align::Right),
    ];
    if output::verbose() {
        columns.push(("BASED ON", Align::Left));
    }
    let mut table = Table::new(&columns).indented(2);
    for position in &failover.positions {
        let mut cells = vec![
            position.group.clone(),
            format!("{}-{}", position.remote_topic, position.partition),
            position.position.map_or_else(|| output::warning("none").to_string(), offset),
            summary::replayed(position.read_again),
            summary::offset_or_unknown(position.upstream),
        ];
        if output::verbose() {
            cells.push(position.source.map_or_default(|source| source.to_string()));
        }
        table.row(cells);
        for note in &position.notes {
            table.under(format!("  {}", output::warning(sentence(&note.to_string()))));
        }
    }
    report.section(format!("Resume offsets on {}", failover.flow.name.target))?;
    table.write(report.out)?;
    let legend = "REPLAYED is how many records the group reads a second time.";
    output::paragraph(report.out, 2, output::dim(legend))?;
    if failover.positions.iter().any(|position| position.read_again.is_none()) {
        output::paragraph(report.out, 2, output::dim(summary::REPLAYED_UNKNOWN))?;
    }
    Ok(())
}

fn reset_commands(
    report: &mut MirrorReport<'_>,
    failover: &Failover<'_>,
    files: &BTreeMap<&str, PathBuf>,
) -> io::Result<()> {
    let written = plural(files.len() as u64, "CSV file", "CSV files");
    writeln!(report.out, "\nWrote {written}.")?;
    output::next(report.out, "Stop MirrorMaker 2 and the groups' consumers, then set the offsets:")?;
    for (group, file) in files {
        let how = shell::quote_option("--from-file", file.display());
        writeln!(report.out, "      {}", output::command(failover.reset_command(group, &how)))?;
    }
    Ok(())
}

fn suggest_next(report: &mut MirrorReport<'_>, failover: &Failover<'_>, args: &FailoverArgs) -> io::Result<()> {
    let flow = args.flow.to_string();
    let mut subcommand = vec!["failover", flow.as_str()];
    subcommand.extend(args.group.iter().flat_map(|group| ["--group", group.as_str()]));
    let text = if failover.target_address().is_some() {
        subcommand.push("--set");
        "Stop MirrorMaker 2 and the groups' consumers, then plan to set the offsets:"
    } else {
        subcommand.extend(["--csv", "offsets"]);
        "Write the offsets to files for kafka-consumer-groups.sh:"
    };
    report.suggest(text, &subcommand)
}
