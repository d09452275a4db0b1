//! `segments`: what retention does with each segment, why, and what would change that. Changes nothing.

mod advice;
pub(crate) mod args;
mod compaction;
mod json;
mod text;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::PathBuf;

use self::advice::Explanation;
use self::args::SegmentsArgs;
use self::compaction::{CompactionReport, KeyCounts};
use self::json::{log_line, segment_lines, setting_lines};
use self::text::{write_explanations, write_host_explanations, write_partition, write_topics};
use crate::cli::output::{self, Style};
use crate::cli::report::{JsonReport, Report, Summary, TextReport};
use crate::engine::Reading;
use crate::host::names::topic_arguments;
use crate::host::{Host, HostAccess, has_problems};
use crate::log::{Finding, FindingCode};
use crate::ops::offline::planning_options;
use crate::ops::retention::HostLogs;
use crate::ops::retention::compaction::add_cleaner_facts;
use crate::ops::retention::host_logs::read_logs_with_cluster;
use crate::ops::retention::segment_size::segment_size_findings;
use crate::ops::{Context, Exit, OpError, clock};
use crate::plan::retention::surprise::Surprise;
use crate::plan::retention::{HostRetention, LogRetention, WhatIf, WhatIfScope};
use crate::present::retention::summary::RetentionSummary;
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::{Cleanup, Segments};
use crate::terms::{CommandLine, TopicPartition};

pub(in crate::cli) fn segments(context: &Context, args: &SegmentsArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let host = Host::find(context, HostAccess::FILES)?;
    let selection = (!args.partition.is_empty()).then(|| args.partition.iter().cloned().collect());
    let mut read = read_logs_with_cluster(context, &host, selection)?;
    check_selection(args, &host, &read)?;
    add_cleaner_facts(&host, &mut read.host);
    let keys = if args.keys { KeyCounts::read(context, &host, &mut read)? } else { KeyCounts::default() };
    let what_if = args.what_if.unwrap_or_default();
    for log in &mut read.host.logs {
        log.set_limits(what_if);
    }
    let judged = read.host.judge(WhatIf::default(), &WhatIfScope::Host);
    let mut run = host.run_line(context, "segments", Reading::Structure);
    run.topic_settings.clone_from(&read.settings_source);
    run.now = read.host.now.rfc3339();
    let exit = exit(&host, &read);
    if args.json {
        let mut report = JsonReport::new(out);
        report.run(&run)?;
        for (dir, finding) in findings(args, &host, &read) {
            report.finding(dir.as_deref(), None, &finding)?;
        }
        if !args.partition.is_empty() {
            let logs = read.host.logs.iter();
            let topics: BTreeSet<&str> = logs.map(|log| log.facts.topic_partition.topic.as_str()).collect();
            for topic in topics {
                for line in setting_lines(&read.settings, topic) {
                    report.line_of("config", &line)?;
                }
            }
        }
        for (log, judged) in read.host.logs.iter().zip(&judged) {
            // A preview of other limits has no unexpected verdicts.
            let explanation = if args.what_if.is_none() { Explanation::of(context, &read, log, judged) } else { None };
            let compaction = CompactionReport::of(context, &read, log, judged, &keys);
            report.line_of("retention", &log_line(log, judged, &read.sources, explanation, compaction))?;
            for line in segment_lines(&read.host, log, judged) {
                report.line_of("segment", &line)?;
            }
        }
        report.end(&Summary { exit, ..Summary::empty() })?;
    } else {
        TextReport::new(out).run(&run)?;
        let summary = RetentionSummary::of(&read.host, &judged);
        output::verdict::write(out, Style::Heading, output::lines(summary.headline(what_if).lines()))?;
        write_tables(out, context, args, &read, &judged, &keys)?;
        for (index, (dir, mut finding)) in findings(args, &host, &read).into_iter().enumerate() {
            if index == 0 {
                writeln!(out)?;
            }
            // The text has no heading for the dir, so the finding names it.
            let place = dir.map(|mut dir| {
                dir.extend(finding.file.as_deref());
                dir.display().to_string()
            });
            finding.file = place.or(finding.file);
            TextReport::new(out).finding(None, None, &finding)?;
        }
        write_next(out, context, args, &read.host, &judged)?;
    }
    Ok(exit)
}

/// A topic can have too many partitions to show the segments of each.
fn shows_totals(args: &SegmentsArgs) -> bool {
    let is_topic = args.partition.len() > 1 && topic_arguments(&args.partition).is_some();
    args.partition.is_empty() || is_topic && !output::verbose()
}

fn write_tables(
    out: &mut dyn Write,
    context: &Context,
    args: &SegmentsArgs,
    read: &HostLogs,
    judged: &[LogRetention],
    keys: &KeyCounts,
) -> io::Result<()> {
    if shows_totals(args) {
        writeln!(out)?;
        write_topics(out, &read.host, judged)?;
        keys.write_topics(out, &read.host)?;
        if args.what_if.is_none() {
            write_host_explanations(out, context, read, judged, keys)?;
        }
        return Ok(());
    }
    for (log, judged) in read.host.logs.iter().zip(judged) {
        writeln!(out)?;
        write_partition(out, read, log, judged, clock::now())?;
        if args.what_if.is_none() {
            write_explanations(out, context, read, log, judged, keys)?;
        }
    }
    if args.what_if.is_some() {
        keys.write_topics(out, &read.host)?;
    }
    Ok(())
}

/// Suggests a cleanup if the stopped broker has expired segments, or else the details of the largest partition.
fn write_next(
    out: &mut dyn Write,
    context: &Context,
    args: &SegmentsArgs,
    host: &HostRetention,
    judged: &[LogRetention],
) -> io::Result<()> {
    let has_expired = judged.iter().any(|judged| judged.totals.delete.segments > 0);
    let deletes_new_records = args.what_if.is_none()
        && host.logs.iter().zip(judged).any(|(log, judged)| {
            let surprise = Surprise::of(log, judged, host.now);
            matches!(surprise, Some(Surprise::OldTimestamps(_)))
        });
    let largest = host.logs.iter().max_by_key(|log| log.facts.bytes());
    let what_if = args.what_if.map(|limits| limits.to_string());
    let (text, command) = if has_expired && !host.is_served && !deletes_new_records {
        // `a-1` would select a topic of that name.
        let partitions = args.partition.iter();
        let each = || partitions.map(|partition| format!("{}:{}", partition.topic, partition.partition)).collect();
        let names = topic_arguments(&args.partition).unwrap_or_else(each);
        let line = CommandLine::cleanup().past_retention().each(names, Builder::<Cleanup>::name);
        (
            "To free this space without starting the broker, preview a cleanup:",
            line.each(what_if, Builder::<Cleanup>::what_if).build(),
        )
    } else if shows_totals(args)
        && let Some(log) = largest
    {
        let line = CommandLine::segments().partition(&log.facts.topic_partition);
        (
            "Show a partition segment by segment, such as the largest:",
            line.each(what_if, Builder::<Segments>::what_if).build(),
        )
    } else {
        return Ok(());
    };

    writeln!(out)?;
    output::next_command(out, text, command.with(&planning_options(context)))
}

/// Returns the findings about the host, the log dirs and the partitions, each with its dir.
fn findings(args: &SegmentsArgs, host: &Host, read: &HostLogs) -> Vec<(Option<PathBuf>, Finding)> {
    let broken = host.findings().into_iter().filter(|(dir, _)| dir.is_some());
    let of_logs = read.host.logs.iter().flat_map(|log| {
        let dir = log.facts.log_dir.join(&log.facts.dir_name);
        let findings = log.facts.findings.iter();
        findings.map(move |finding| (Some(dir.clone()), finding.clone()))
    });
    // The size depends on the number of a topic's partitions, so all of them must have been read.
    let has_whole_topics = args.partition.is_empty() || topic_arguments(&args.partition).is_some();
    let sizes = if has_whole_topics { segment_size_findings(&read.host.logs, &host.log_dirs) } else { BTreeMap::new() };
    let all = broken
        .chain(read.findings.iter().cloned())
        .chain(of_logs)
        .chain(sizes.into_values().map(|finding| (None, finding)));
    let denials = host.user_denials();
    all.map(|(dir, finding)| (dir, denials.judged(finding))).collect()
}

fn exit(host: &Host, read: &HostLogs) -> Exit {
    let of_logs = read.host.logs.iter().flat_map(|log| &log.facts.findings);
    // The files only suggest that a transaction hangs, and it leaves every verdict valid.
    let of_logs = of_logs.filter(|finding| finding.code != FindingCode::HangingTransaction);
    let of_host = read.findings.iter().map(|(_, finding)| finding);
    if host.broken.is_empty() && !has_problems(of_host.chain(of_logs)) { Exit::Ok } else { Exit::Findings }
}

fn check_selection(args: &SegmentsArgs, host: &Host, read: &HostLogs) -> Result<(), OpError> {
    let is_there = |partition: &TopicPartition| {
        let mut logs = read.host.logs.iter();
        logs.any(|log| log.facts.topic_partition == *partition)
    };
    host.check_named(&args.partition, is_there)
}
