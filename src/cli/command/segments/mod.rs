//! `segments`: what retention does with each segment, why, and what would change that. Changes nothing.
//!
//! The text lists the topics of a host or the segments of a partition, with the explanations below them. A segment's
//! *verdict* is what retention does with it, and a `Surprise` is the cause of a verdict that an operator would not
//! expect. Text is cut to a page between two flushes, and `Foldable` parts of a higher rank are left out first.

mod explanation;
pub(in crate::cli) mod json;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};
use std::path::PathBuf;

use clap::Args as ClapArgs;

use self::explanation::{CompactionReport, Explanation, KeyCounts, large_partitions};
use self::json::{log_line, segment_lines, setting_lines};
use crate::cli::args::value::parse_topic_or_partition;
use crate::cli::output::{self, Align, Foldable, Style, Table};
use crate::cli::report::{JsonReport, Report, Summary, TextReport};
use crate::engine::Reading;
use crate::host::names::topic_arguments;
use crate::host::{Host, HostAccess, has_problems};
use crate::log::{Finding, FindingCode};
use crate::metadata::ConfigSource;
use crate::ops::offline::planning_options;
use crate::ops::retention::HostLogs;
use crate::ops::retention::compaction::{add_cleaner_facts, dir_of};
use crate::ops::retention::host_logs::read_logs_with_cluster;
use crate::ops::retention::segment_size::segment_size_findings;
use crate::ops::{Context, Exit, OpError, clock};
use crate::plan::retention::surprise::Surprise;
use crate::plan::retention::{
    HostRetention, LogRetention, RetainedLog, RetentionTotals, SegmentAmount, StaleSegmentKind, WhatIf, WhatIfScope,
};
use crate::present::retention::advice::RetentionAdvice;
use crate::present::retention::fate::{FateTally, SegmentFate, fate_label};
use crate::present::retention::{self, RetentionSummary};
use crate::present::text;
use crate::settings::parse_rate;
use crate::terms::command_line::Builder;
use crate::terms::command_line::grammar::{Cleanup, Segments};
use crate::terms::{CommandLine, Order, TopicPartition};

pub(in crate::cli) const HELP: &str = "\
== segments
Changes nothing. Without a partition, shows totals for each topic.

Examples:
  krescue segments
  krescue segments users-0 --keys
  krescue segments orders --what-if retention.ms=3d

{inspect}
";

#[derive(Debug, ClapArgs)]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct SegmentsArgs {
    /// Preview other limits, such as retention.ms=3d,retention.bytes=20GiB (-1: no limit)
    #[arg(long, value_name = "KEY=VALUE,..", value_parser = WhatIf::parse)]
    pub what_if: Option<WhatIf>,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Read compacted partitions, and count their live, overwritten and deleted bytes
    #[arg(long)]
    pub keys: bool,
    /// The read limit of --keys while the broker is running [default: 50MiB/s]
    #[arg(long, value_name = "RATE", value_parser = parse_rate, requires = "keys")]
    pub rate: Option<u64>,
    /// Show these topics' totals, or these partitions segment by segment
    #[arg(value_name = "TOPIC[-N]", value_delimiter = ',', value_parser = parse_topic_or_partition)]
    pub names: Vec<String>,
    /// The partitions that `names` selects on this host.
    #[arg(skip)]
    pub partition: Vec<TopicPartition>,
}

/// The number of topics that the list of a host explains without `--verbose`.
const MAX_EXPLAINED: usize = 3;

/// The causes of a small partition's size are the first part that a long output leaves out.
const SMALL_PARTITION_RANK: usize = 19;

pub(in crate::cli) fn segments(context: &Context, args: &SegmentsArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let host = Host::find(context, HostAccess::FILES)?;
    let selection = (!args.partition.is_empty()).then(|| args.partition.iter().cloned().collect());
    let mut read = read_logs_with_cluster(context, &host, selection)?;
    let is_there = |named: &TopicPartition| read.host.logs.iter().any(|log| log.facts.topic_partition == *named);
    host.check_named(&args.partition, is_there)?;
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
        let listing = Listing { context, args, read: &read, judged: &judged, keys: &keys };
        listing.write_tables(out)?;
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
        listing.write_next(out)?;
    }
    Ok(exit)
}

/// Checks whether the text has totals instead of segments: for the host, and for whole topics without `--verbose`.
fn shows_totals(args: &SegmentsArgs) -> bool {
    let is_topic = args.partition.len() > 1 && topic_arguments(&args.partition).is_some();
    args.partition.is_empty() || is_topic && !output::verbose()
}

/// What the text output is made from.
struct Listing<'a> {
    context: &'a Context,
    args: &'a SegmentsArgs,
    read: &'a HostLogs,
    /// The verdicts on each partition of `read`.
    judged: &'a [LogRetention],
    keys: &'a KeyCounts,
}

impl Listing<'_> {
    fn write_tables(&self, out: &mut dyn Write) -> io::Result<()> {
        let Self { args, read, judged, keys, .. } = *self;
        if shows_totals(args) {
            writeln!(out)?;
            write_topics(out, &read.host, judged)?;
            keys.write_topics(out, &read.host)?;
            if args.what_if.is_none() {
                self.write_host_explanations(out)?;
            }
            return Ok(());
        }
        for (log, judged) in read.host.logs.iter().zip(judged) {
            writeln!(out)?;
            write_partition(out, read, log, judged)?;
            if args.what_if.is_none() {
                self.write_explanations(out, log, judged)?;
            }
        }
        if args.what_if.is_some() {
            keys.write_topics(out, &read.host)?;
        }
        Ok(())
    }

    /// Writes the explanation of a partition's verdicts, and that of its size, below the tables.
    fn write_explanations(&self, out: &mut dyn Write, log: &RetainedLog, judged: &LogRetention) -> io::Result<()> {
        let Self { context, read, keys, .. } = *self;
        if let Some(advice) = RetentionAdvice::of_deletion(log, judged, &read.settings, read.host.now) {
            let title = format!("Why {} is not what you may expect", log.facts.dir_name);
            writeln!(out, "\n{}", output::heading(title))?;
            Explanation::new(context, advice).write_body(out)?;
        }
        let Some(report) = CompactionReport::of(context, read, log, judged, keys) else {
            return Ok(());
        };
        if !report.is_notable() && Surprise::of(log, judged, read.host.now).is_none() {
            return Foldable::Detail(SMALL_PARTITION_RANK).write(out, |out| report.write(out, log));
        }
        report.write(out, log)?;
        // The flush begins a new page, so that these causes do not push a later warning off this one.
        out.flush()
    }

    /// Explains the most important partition of each topic that needs it, and names the topics that do not fit.
    fn write_host_explanations(&self, out: &mut dyn Write) -> io::Result<()> {
        let Self { read, judged, .. } = *self;
        let large = large_partitions(&read.host);
        let rank = |number: usize, log, judged| {
            let surprise = Surprise::of(log, judged, read.host.now).map(Surprise::rank);
            surprise.or(large.contains(&number).then_some(Surprise::ActiveSegment.rank()))
        };
        let logs = read.host.logs.iter().zip(judged).enumerate();
        let mut found: Vec<_> =
            logs.filter_map(|(number, (log, judged))| Some((rank(number, log, judged)?, log, judged))).collect();
        found.order_by_cached_key(|(rank, log, _)| (*rank, std::cmp::Reverse(log.facts.bytes())));
        let mut topics = BTreeSet::new();
        found.retain(|(_, log, _)| topics.insert(log.facts.topic_partition.topic.clone()));
        let explained = if output::verbose() { found.len() } else { found.len().min(MAX_EXPLAINED) };
        let (shown, hidden) = found.split_at(explained);
        for (_, log, judged) in shown {
            self.write_explanations(out, log, judged)?;
        }
        if hidden.is_empty() {
            return Ok(());
        }
        let names = hidden.iter().map(|(_, log, ..)| log.facts.topic_partition.topic.as_str());
        let count = text::plural(hidden.len() as u64, "more explanation", "more explanations");
        writeln!(out)?;
        let hint = format!("Use --verbose to see {count}, for {}.", text::topic_list(names));
        output::paragraph(out, 0, hint)
    }

    /// Suggests a cleanup if the stopped broker has expired segments, or else the details of the largest partition.
    fn write_next(&self, out: &mut dyn Write) -> io::Result<()> {
        let Self { context, args, read: HostLogs { host, .. }, judged, .. } = *self;
        let has_expired = judged.iter().any(|judged| judged.totals.delete.segments > 0);
        let deletes_new_records = args.what_if.is_none()
            && host.logs.iter().zip(judged).any(|(log, judged)| {
                let surprise = Surprise::of(log, judged, host.now);
                matches!(surprise, Some(Surprise::OldTimestamps(_)))
            });
        let largest = host.logs.iter().max_by_key(|log| log.facts.bytes());
        let what_if = args.what_if.map(|limits| limits.to_string());
        let (text, command) = if has_expired && !host.is_served && !deletes_new_records {
            // Partitions are written as `a:1`, because `a-1` would select a topic of that name if there is one.
            let partitions = args.partition.iter();
            let each = || partitions.map(|partition| format!("{}:{}", partition.topic, partition.partition)).collect();
            let names = topic_arguments(&args.partition).unwrap_or_else(each);
            let line = CommandLine::cleanup().past_retention().each(names, Builder::<Cleanup>::name);
            let command = line.each(what_if, Builder::<Cleanup>::what_if).build();
            ("To free this space without starting the broker, preview a cleanup:", command)
        } else if shows_totals(args)
            && let Some(log) = largest
        {
            let line = CommandLine::segments().partition(&log.facts.topic_partition);
            let command = line.each(what_if, Builder::<Segments>::what_if).build();
            ("Show a partition segment by segment, such as the largest:", command)
        } else {
            return Ok(());
        };

        writeln!(out)?;
        output::next_command(out, text, command.with(&planning_options(context)))
    }
}

/// Returns the findings about the host, the log dirs and the partitions, each with its dir.
fn findings(args: &SegmentsArgs, host: &Host, read: &HostLogs) -> Vec<(Option<PathBuf>, Finding)> {
    let broken = host.findings().into_iter().filter(|(dir, _)| dir.is_some());
    let of_logs = read.host.logs.iter().flat_map(|log| {
        let dir = dir_of(&log.facts);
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

/// Writes the topics of a host, largest first. Sizes are disk space, index files included.
fn write_topics(out: &mut dyn Write, host: &HostRetention, judged: &[LogRetention]) -> io::Result<()> {
    let mut columns = vec![("TOPIC", Align::Left)];
    if output::verbose() {
        columns.extend([("PARTITIONS", Align::Right), ("BLOCKED", Align::Right)]);
    }
    columns.extend(["ON DISK", "TO DELETE", "IN 24 H"].map(|title| (title, Align::Right)));
    columns.push(("WHY THE REST IS KEPT", Align::Left));
    let mut table = Table::new(&columns);
    let mut add = |name: &str, logs: usize, totals: RetentionTotals, is_known: bool, why: String| {
        let size = |amount: SegmentAmount, is_known: bool| match amount.segments {
            0 if is_known => "-".to_owned(),
            0 => "unknown".to_owned(),
            _ => text::bytes(amount.bytes),
        };
        let mut cells = vec![name.to_owned()];
        if output::verbose() {
            cells.extend([text::count(logs as u64), size(totals.held, true)]);
        }
        cells.push(text::bytes(totals.all.bytes));
        cells.extend([size(totals.delete, is_known), size(totals.next_day, is_known), why]);
        table.row(cells);
    };
    let is_known = |log: &RetainedLog| log.limits.evidence.is_sufficient();
    let mut all = RetentionTotals::default();
    for topic in host.topics(judged) {
        all += topic.totals;
        let mut logs = topic.logs.iter().filter_map(|index| host.logs.get(*index));
        let is_known = logs.all(is_known);
        let why = match (is_known, topic.held_by.is_empty()) {
            (false, _) => output::warning("retention is unknown").to_string(),
            (true, false) => output::warning(retention::why(&topic)).to_string(),
            (true, true) => retention::why(&topic),
        };
        add(&topic.topic, topic.logs.len(), topic.totals, is_known, why);
    }
    add("Total", host.logs.len(), all, host.logs.iter().all(is_known), String::new());
    table.write(out)
}

fn write_partition(out: &mut dyn Write, read: &HostLogs, log: &RetainedLog, judged: &LogRetention) -> io::Result<()> {
    let facts = &log.facts;
    writeln!(
        out,
        "{} in {}: {}, {}",
        output::heading(&facts.dir_name),
        facts.log_dir.display(),
        text::plural(facts.segments.len() as u64, "segment", "segments"),
        text::bytes(facts.bytes()),
    )?;
    write_settings(out, read, log)?;
    let has_backlog = judged.dirty.is_some_and(|dirty| dirty.dirty_bytes > 0) || log.gave_up.is_some();
    if has_backlog && let Some(backlog) = retention::backlog(log, judged) {
        output::paragraph(out, 2, backlog)?;
    }
    writeln!(out)?;
    write_segments(out, &read.host, log, judged)?;
    // The age of the sources counts from the real time, even if the verdicts are for another one.
    output::detail(out, format!("  {}", retention::sources(log, &read.sources, clock::now())))
}

fn write_settings(out: &mut dyn Write, read: &HostLogs, log: &RetainedLog) -> io::Result<()> {
    let facts = &log.facts;
    let mut rows: Vec<(&str, String)> = retention::limit_rows(log).into();
    if log.limits.tiered {
        rows.push(("Tiered storage", "on; the limits above are the local ones".to_owned()));
        let until = log.limits.evidence.uploaded_until.map(text::offset);
        let unknown = || "unknown; ask the leader with --bootstrap HOST:PORT".to_owned();
        rows.push(("Uploaded", until.map_or_else(unknown, |offset| format!("all records before offset {offset}"))));
    }
    if let Some(budget) = retention::budget(log) {
        rows.push(("Topic size limit", budget));
    }
    rows.push(("Log start offset", text::offset(facts.log_start_offset)));
    rows.push(("High watermark", retention::high_watermark_text(facts.high_watermark)));
    rows.push(("Log end offset", retention::optional_offset(facts.log_end_offset)));
    let settings = read.settings.of(&facts.topic_partition.topic);
    if output::verbose() {
        for setting in settings.iter().filter(|setting| setting.in_force.source != ConfigSource::Default) {
            let origin = retention::setting_origin(setting);
            rows.push((setting.name.as_str(), format!("{} from {origin}", setting.in_force.value)));
        }
    }
    output::fields(out, rows)
}

fn write_segments(
    out: &mut dyn Write,
    host: &HostRetention,
    log: &RetainedLog,
    judged: &LogRetention,
) -> io::Result<()> {
    let facts = &log.facts;
    let mut table = Table::new(&[
        ("BASE OFFSET", Align::Right),
        ("SIZE", Align::Right),
        ("NEWEST RECORD (UTC)", Align::Left),
        ("VERDICT", Align::Left),
    ])
    .indented(2);
    for (index, segment) in facts.segments.iter().enumerate() {
        let style = match SegmentFate::of(judged, index) {
            SegmentFate::Delete | SegmentFate::Damaged | SegmentFate::StartCut | SegmentFate::PlanCut => Style::Danger,
            SegmentFate::Soon | SegmentFate::Blocked | SegmentFate::Unknown => Style::Warning,
            SegmentFate::Compact | SegmentFate::Keep | SegmentFate::Active => Style::Plain,
        };
        table.row(vec![
            text::offset(segment.base_offset),
            text::bytes(segment.bytes),
            retention::largest(segment),
            style.paint(retention::segment(log, judged, index, host.now)).to_string(),
        ]);
    }
    if output::verbose() {
        for file in &facts.leftovers {
            table.row(vec![
                retention::optional_offset(file.base_offset),
                text::bytes(file.bytes),
                String::new(),
                retention::leftover(log, file, host.now, host.is_served),
            ]);
        }
    }
    table.write(out)?;
    let tally = FateTally::of(log, judged);
    let count = |fate| {
        let SegmentAmount { segments, bytes } = tally.get(fate);
        let label = match fate {
            SegmentFate::Delete => "to delete",
            SegmentFate::Soon => "expiring within 24 h",
            SegmentFate::Compact => "to compact",
            SegmentFate::Keep => "kept",
            _ => fate_label(fate),
        };
        (segments > 0).then(|| format!("{segments} {label} ({})", text::bytes(bytes)))
    };
    let counts: Vec<String> = SegmentFate::ALL.into_iter().filter_map(count).collect();
    output::paragraph(out, 2, format!("Segments: {}.", counts.join(", ")))?;
    if facts.segments.iter().any(|segment| retention::largest(segment).ends_with('*')) {
        output::paragraph(out, 2, "* No record has a timestamp, so Kafka uses the time of the file.")?;
    }
    for (suffix, files) in output::group_by(&facts.leftovers, |file| retention::suffix(file.kind)) {
        let count = text::plural(files.len() as u64, "segment", "segments");
        let size = text::bytes(files.iter().map(|file| file.bytes).sum());
        let fate = if files.iter().any(|file| file.kind == StaleSegmentKind::Swap) {
            "Kafka swaps such files in at the next startup."
        } else {
            "Kafka removes such files by the next startup."
        };
        output::paragraph(out, 2, format!("Stale: {count} in {suffix} files ({size}). {fate}"))?;
    }
    Ok(())
}
