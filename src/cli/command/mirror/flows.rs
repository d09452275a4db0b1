//! `mirror flows`: the state, topics and lag of each flow.

use std::io;

use super::json::{FlowLine, MirrorLine, MirroredPartitionLine, MirroredTopicLine};
use super::report::MirrorReport;
use crate::cli::output::{self, Align, Style, Table, name_some};
use crate::mirror::rate::FlowRate;
use crate::mirror::{ConfigOrigin, Flow, FlowState, FlowStatus, PartitionLag, flow_status};
use crate::ops::mirror::left_out::unknown_topics_finding;
use crate::ops::{Exit, OpError};
use crate::present::mirror::Loss;
use crate::present::mirror::loss::purged;
use crate::present::mirror::summary::{self, UNKNOWN, count_or_unknown, offset_or_unknown};
use crate::present::text::{self, plural};
use crate::terms::Offset;

/// Runs `mirror flows`. Without `all_partitions`, the text lists only partitions that need attention.
pub(super) fn flows(mut report: MirrorReport<'_>, all_partitions: bool) -> Result<Exit, OpError> {
    let known = report.known;
    let flows = known.flows.iter();
    let all: Vec<_> = flows.map(|flow| (flow, flow_status(&known.facts, flow))).collect();
    let rates = known.measure_rates();
    let rate = |flow: &Flow| rates.iter().find(|measured| measured.0.name == flow.name).map(|measured| measured.1);
    report.begin("mirror flows")?;
    if report.json {
        for (flow, status) in &all {
            json_lines(&mut report, flow, status, rate(flow))?;
        }
    } else {
        for (flow, status) in &all {
            headline(&mut report, flow, status)?;
            if let Some(trend) = rate(flow).map(|rate| rate.lint(flow, summary::rate_text(&rate))) {
                output::paragraph(report.out, 2, format!("{} {}", trend.text, trend.next))?;
            }
        }
        if all.is_empty() {
            writeln!(report.out, "No MirrorMaker 2 flows were found.")?;
            output::next(report.out, "Pass the configuration with --mm2 FILE, and both clusters with --cluster.")?;
        }
        for (flow, status) in all.iter().filter(|(flow, _)| flow.state == FlowState::Active) {
            report.section(&flow.name)?;
            let fields = fields(&report, flow, status);
            report.fields(fields)?;
            partitions(&mut report, status, all_partitions)?;
        }
    }
    let findings = all.iter().filter_map(|(flow, status)| unknown_topics_finding(flow, status));
    report.findings_and_sources(findings.collect())?;
    if !all.is_empty() {
        report.suggest("Check the configuration for problems:", &["lint"])?;
    }
    report.end()
}

fn json_lines(
    report: &mut MirrorReport<'_>,
    flow: &Flow,
    status: &FlowStatus,
    rate: Option<FlowRate>,
) -> Result<(), OpError> {
    let line = FlowLine::new(flow, status, rate, report.known.version_source(flow));
    report.line(&MirrorLine::Flow(Box::new(line)))?;
    if flow.state != FlowState::Active {
        return Ok(());
    }
    for (topic, verdict) in &status.topics {
        report.line(&MirrorLine::MirroredTopic(MirroredTopicLine {
            flow: flow.name.to_string(),
            topic: topic.clone(),
            remote_topic: flow.remote_topic(topic),
            copied: verdict.is_copied(),
            why: verdict.to_string(),
        }))?;
    }
    for lag in &status.partitions {
        let line = MirroredPartitionLine::new(flow.name.to_string(), lag);
        report.line(&MirrorLine::MirroredPartition(Box::new(line)))?;
    }
    Ok(())
}

fn headline(report: &mut MirrorReport<'_>, flow: &Flow, status: &FlowStatus) -> io::Result<()> {
    let style = match flow.state {
        FlowState::Invalid => Style::Danger,
        FlowState::Off | FlowState::HeartbeatOnly => Style::Plain,
        FlowState::Active if status.has_failed() => Style::Danger,
        FlowState::Active if Loss::of_flow(status) == Loss::Exactly(0) => Style::Good,
        FlowState::Active => Style::Warning,
    };
    output::verdict::write(report.out, style, summary::flow_headline(flow, status))?;
    if let Some(text) = summary::purged_text(flow, status) {
        output::paragraph(report.out, 2, output::danger(text))?;
    }
    Ok(())
}

/// Returns the labelled facts of an active flow. Its version and settings are included if they are assumed.
fn fields(report: &MirrorReport<'_>, flow: &Flow, status: &FlowStatus) -> Vec<(&'static str, String)> {
    let copied = format!(
        "{} with {}",
        plural(status.copied_topics() as u64, "topic", "topics"),
        plural(status.partitions.len() as u64, "partition", "partitions")
    );
    let mut fields = vec![("Copies", copied)];
    for (label, is_copied) in [("Does not copy", Some(false)), ("May not copy", None)] {
        let topics = status.topics.iter().filter(|(_, topic)| topic.is_copied() == is_copied);
        let topics = name_some(topics.map(|(topic, why)| format!("{topic} ({why})")), 5);
        if !topics.is_empty() {
            fields.push((label, topics));
        }
    }
    let state = status.task_state().map_or(UNKNOWN, |task| task.state.as_str());
    let max = flow.number("tasks.max", 1).map(|max| format!(" (tasks.max={max})"));
    let caveat = if state == "RUNNING" { ". May be stale: a killed worker leaves it unchanged." } else { "" };
    fields.push(("Last task state", format!("{state}{}{caveat}", max.unwrap_or_default())));
    for task in status.tasks.iter().filter(|task| task.state == "FAILED") {
        let number = task.task.map_or_default(|number| format!(" task {number}"));
        let cause = task.cause.as_deref().unwrap_or("no cause was reported");
        fields.push(("Failed", format!("{}{number}: {cause}", task.connector)));
    }
    fields.extend(summary::last_activity(status, report.context.now));
    if output::verbose() && !status.hops.is_empty() {
        let hops = status.hops.iter();
        let hops = hops.map(|(alias, count)| format!("{alias} ({})", plural(u64::from(*count), "hop", "hops")));
        fields.push(("Heartbeats from", hops.collect::<Vec<_>>().join(", ")));
    }
    let source = report.known.version_source(flow);
    if output::verbose() || !source.is_known() {
        fields.push(("Version", summary::version_text(flow.version, source)));
    }
    let settings = match &flow.origin {
        ConfigOrigin::Defaults => "unknown, so defaults are assumed. Pass --mm2 FILE.".to_owned(),
        _ if !output::verbose() => return fields,
        ConfigOrigin::File(file) => file.clone(),
        ConfigOrigin::Connectors { topic } => format!("{topic} on {}", flow.name.target),
    };
    fields.push(("Settings", settings));
    fields
}

fn partitions(report: &mut MirrorReport<'_>, status: &FlowStatus, all: bool) -> io::Result<()> {
    let now = report.context.now;
    let is_shown = |lag: &&PartitionLag| all || lag.behind != Some(0) || purged(lag) > 0;
    let lags: Vec<&PartitionLag> = status.partitions.iter().filter(is_shown).collect();
    if lags.is_empty() {
        return Ok(());
    }
    let mut table = Table::new(&[
        ("PARTITION", Align::Left),
        ("LAG", Align::Right),
        ("NEWEST COPIED RECORD", Align::Right),
        ("UNCOPIED RECORDS EXPIRE", Align::Left),
    ])
    .indented(2);
    for lag in &lags {
        table.row(vec![
            format!("{}-{}", lag.topic, lag.partition),
            count_or_unknown(lag.behind),
            summary::age_or_unknown(lag.newest_copied, now),
            summary::retention_deadline(lag, now),
        ]);
    }
    writeln!(report.out)?;
    table.write(report.out)?;
    if all || output::verbose() {
        offsets(report, &lags)?;
    }
    Ok(())
}

fn offsets(report: &mut MirrorReport<'_>, lags: &[&PartitionLag]) -> io::Result<()> {
    let range = |ends: Option<(Offset, Offset)>| {
        ends.map_or_else(
            || UNKNOWN.to_owned(),
            |(start, end)| format!("{}..{}", text::offset(start), text::offset(end)),
        )
    };
    let mut table = Table::new(&[
        ("PARTITION", Align::Left),
        ("OFFSETS", Align::Right),
        ("COPIED TO", Align::Right),
        ("HEADROOM", Align::Right),
        ("TARGET TOPIC", Align::Left),
        ("TARGET OFFSETS", Align::Right),
    ])
    .indented(2);
    for lag in lags {
        table.row(vec![
            format!("{}-{}", lag.topic, lag.partition),
            range(lag.source),
            offset_or_unknown(lag.copied),
            offset_or_unknown(lag.headroom.map(Offset)),
            lag.remote_topic.as_deref().unwrap_or(UNKNOWN).to_owned(),
            range(lag.target),
        ]);
    }
    writeln!(report.out)?;
    table.write(report.out)?;
    let legend = "HEADROOM is how many offsets retention can delete before an uncopied one.";
    output::paragraph(report.out, 2, output::dim(legend))
}
