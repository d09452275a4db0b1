//! `segments`: what retention does with each segment, why, and what would change that. Changes nothing.
//!
//! The text lists the topics of a host or the segments of a partition, with the explanations below them. A segment's
//! *verdict* is what retention does with it, and a `Surprise` is the cause of a verdict that an operator would not
//! expect. The text between two flushes is a *page*. If a page is too long, its `Foldable` parts are left out, the
//! highest rank first.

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
use crate::cli::report::{JsonReport, Report, RunSummary, TextReport};
use crate::engine::Reading;
use crate::host::names::topic_arguments;
use crate::host::{Host, HostAccess, has_problems};
use crate::log::{Finding, FindingCode};
use crate::metadata::ConfigSource;
use crate::ops::offline::planning_options;
use crate::ops::retention::HostLogs;
use crate::ops::retention::compaction::{add_cleaner_facts, partition_dir};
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

/// The highest rank that is shown at all, so a long page first drops the explanation of a small partition's size.
const SMALL_PARTITION_RANK: usize = 19;

pub(in crate::cli) fn segments(context: &Context, args: &SegmentsArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let host = Host::find(context, HostAccess::FILES)?;
    let selection = (!args.partition.is_empty()).then(|| args.partition.iter().cloned().collect());
    let mut host_logs = read_logs_with_cluster(context, &host, selection)?;
    let is_on_host = |named: &TopicPartition| host_logs.host.logs.iter().any(|log| log.facts.topic_partition == *named);
    host.check_selected_exist(&args.partition, is_on_host)?;
    add_cleaner_facts(&host, &mut host_logs.host);
    let keys = if args.keys { KeyCounts::read(context, &host, &mut host_logs)? } else { KeyCounts::default() };
    let what_if = args.what_if.unwrap_or_default();
    for log in &mut host_logs.host.logs {
        log.set_limits(what_if);
    }
    // The logs have the limits of `--what-if` already, so no further ones are passed.
    let verdicts = host_logs.host.judge(WhatIf::default(), &WhatIfScope::Host);
    let mut run = host.run_line(context, "segments", Reading::Structure);
    run.topic_settings.clone_from(&host_logs.settings_source);
    run.now = host_logs.host.now.rfc3339();
    let exit = exit_code(&host, &host_logs);
    let findings = all_findings(args, &host, &host_logs);
    let report = SegmentsOutput { context, args, host_logs: &host_logs, verdicts: &verdicts, keys: &keys };
    if args.json {
        JsonReport::new(out).run(&run)?;
        report.write_json(out, &findings, exit)?;
    } else {
        TextReport::new(out).run(&run)?;
        let summary = RetentionSummary::of(&host_logs.host, &verdicts);
        output::verdict::write(out, Style::Heading, output::join_lines(summary.headline(what_if).lines()))?;
        report.write_tables(out)?;
        write_findings(out, findings)?;
        report.write_next(out)?;
    }
    Ok(exit)
}

fn write_findings(out: &mut dyn Write, findings: Vec<(Option<PathBuf>, Finding)>) -> io::Result<()> {
    if !findings.is_empty() {
        writeln!(out)?;
    }
    for (dir, mut finding) in findings {
        // The text has no heading for the dir, so the finding names it.
        if let Some(mut path) = dir {
            path.extend(finding.file.as_deref());
            finding.file = Some(path.display().to_string());
        }
        TextReport::new(out).finding(None, None, &finding)?;
    }
    Ok(())
}

/// Checks whether the text has totals instead of segments: for the host, and for whole topics without `--verbose`.
fn shows_totals(args: &SegmentsArgs) -> bool {
    // `topic_arguments` returns the topic names that were typed, if they have selected exactly these partitions.
    let names_whole_topics = args.partition.len() > 1 && topic_arguments(&args.partition).is_some();
    args.partition.is_empty() || (names_whole_topics && !output::verbose())
}

struct SegmentsOutput<'a> {
    context: &'a Context,
    args: &'a SegmentsArgs,
    host_logs: &'a HostLogs,
    verdicts: &'a [LogRetention],
    keys: &'a KeyCounts,
}

impl SegmentsOutput<'_> {
    fn write_json(&self, out: &mut dyn Write, findings: &[(Option<PathBuf>, Finding)], exit: Exit) -> io::Result<()> {
        let Self { context, args, host_logs, verdicts, keys } = *self;
        let logs = &host_logs.host.logs;
        let mut json = JsonReport::new(out);
        for (dir, finding) in findings {
            json.finding(dir.as_deref(), None, finding)?;
        }
        if !args.partition.is_empty() {
            let topics: BTreeSet<&str> = logs.iter().map(|log| log.facts.topic_partition.topic.as_str()).collect();
            for line in topics.into_iter().flat_map(|topic| setting_lines(&host_logs.settings, topic)) {
                json.write_line_of_kind("config", &line)?;
            }
        }
        // A preview of other limits has no unexpected verdicts.
        let is_preview = args.what_if.is_some();
        for (log, verdicts) in logs.iter().zip(verdicts) {
            let advise = || RetentionAdvice::of_surprise(log, verdicts, &host_logs.settings, host_logs.host.now);
            let explanation = if is_preview { None } else { advise().map(|advice| Explanation::new(context, advice)) };
            let compaction = CompactionReport::of(context, host_logs, log, verdicts, keys);
            json.write_line_of_kind(
                "retention",
                &log_line(log, verdicts, &host_logs.sources, explanation, compaction),
            )?;
            for line in segment_lines(&host_logs.host, log, verdicts) {
                json.write_line_of_kind("segment", &line)?;
            }
        }
        json.end_without_plan(&RunSummary { exit, ..RunSummary::empty() })
    }

    fn write_tables(&self, out: &mut dyn Write) -> io::Result<()> {
        let Self { args, host_logs, verdicts, keys, .. } = *self;
        if shows_totals(args) {
            writeln!(out)?;
            write_topics(out, &host_logs.host, verdicts)?;
            keys.write_topics(out, &host_logs.host)?;
            if args.what_if.is_none() {
                self.write_host_explanations(out)?;
            }
            return Ok(());
        }
        for (log, verdicts) in host_logs.host.logs.iter().zip(verdicts) {
            writeln!(out)?;
            self.write_partition(out, log, verdicts)?;
            if args.what_if.is_none() {
                self.write_explanations(out, log, verdicts)?;
            }
        }
        if args.what_if.is_some() {
            keys.write_topics(out, &host_logs.host)?;
        }
        Ok(())
    }

    fn write_partition(&self, out: &mut dyn Write, log: &RetainedLog, verdicts: &LogRetention) -> io::Result<()> {
        let facts = &log.facts;
        writeln!(
            out,
            "{} in {}: {}, {}",
            output::heading(&facts.dir_name),
            facts.log_dir.display(),
            text::plural(facts.segments.len() as u64, "segment", "segments"),
            text::bytes(facts.bytes()),
        )?;
        write_settings(out, self.host_logs, log)?;
        let has_backlog = verdicts.dirty.is_some_and(|dirty| dirty.dirty_bytes > 0) || log.gave_up.is_some();
        if has_backlog && let Some(backlog) = retention::backlog_text(log, verdicts) {
            output::paragraph(out, 2, backlog)?;
        }
        writeln!(out)?;
        write_segments(out, &self.host_logs.host, log, verdicts)?;
        // The age of the sources counts from the real time, even if the verdicts are for another one.
        output::verbose_paragraph(
            out,
            format!("  {}", retention::sources_text(log, &self.host_logs.sources, clock::now())),
        )
    }

    /// Writes the explanation of a partition's verdicts, and that of its size, below the tables.
    fn write_explanations(&self, out: &mut dyn Write, log: &RetainedLog, verdicts: &LogRetention) -> io::Result<()> {
        let Self { context, host_logs, keys, .. } = *self;
        if let Some(advice) = RetentionAdvice::of_deletion(log, verdicts, &host_logs.settings, host_logs.host.now) {
            let title = format!("Why {} is not what you may expect", log.facts.dir_name);
            writeln!(out, "\n{}", output::heading(title))?;
            Explanation::new(context, advice).write_body(out)?;
        }
        let Some(report) = CompactionReport::of(context, host_logs, log, verdicts, keys) else {
            return Ok(());
        };
        if !report.is_notable() && Surprise::find(log, verdicts, host_logs.host.now).is_none() {
            return Foldable::Detail(SMALL_PARTITION_RANK).write(out, |out| report.write(out, log));
        }
        report.write(out, log)?;
        // The flush begins a new page, so that these causes do not push a later warning off this one.
        out.flush()
    }

    /// Explains the most important partition of each topic that needs it, and names the topics that do not fit.
    fn write_host_explanations(&self, out: &mut dyn Write) -> io::Result<()> {
        let Self { host_logs, verdicts, .. } = *self;
        let large = large_partitions(&host_logs.host);
        // A lower rank is explained first. A large compacted partition ranks like a surprise about its active segment.
        let rank = |index: usize, log, verdicts| {
            let surprise = Surprise::find(log, verdicts, host_logs.host.now).map(Surprise::rank);
            surprise.or(large.contains(&index).then_some(Surprise::ActiveSegment.rank()))
        };
        let logs = host_logs.host.logs.iter().zip(verdicts).enumerate();
        let mut notable: Vec<_> =
            logs.filter_map(|(index, (log, verdicts))| Some((rank(index, log, verdicts)?, log, verdicts))).collect();
        notable.order_by_cached_key(|(rank, log, _)| (*rank, std::cmp::Reverse(log.facts.bytes())));
        let mut topics = BTreeSet::new();
        notable.retain(|(_, log, _)| topics.insert(log.facts.topic_partition.topic.clone()));
        let limit = if output::verbose() { notable.len() } else { notable.len().min(MAX_EXPLAINED) };
        let (explained, hidden) = notable.split_at(limit);
        for (_, log, verdicts) in explained {
            self.write_explanations(out, log, verdicts)?;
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
        let Self { context, args, host_logs: HostLogs { host, .. }, verdicts, .. } = *self;
        let has_expired = verdicts.iter().any(|verdicts| verdicts.totals.delete.segments > 0);
        // Records with old timestamps expire although they are new. Their deletion must not be suggested.
        let deletes_new_records = args.what_if.is_none()
            && host.logs.iter().zip(verdicts).any(|(log, verdicts)| {
                let surprise = Surprise::find(log, verdicts, host.now);
                matches!(surprise, Some(Surprise::OldTimestamps(_)))
            });
        let largest = host.logs.iter().max_by_key(|log| log.facts.bytes());
        let what_if = args.what_if.map(|limits| limits.to_string());
        let (text, command) = if has_expired && !host.is_served && !deletes_new_records {
            // Partitions are written as `a:1`, because `a-1` would select a topic of that name if there is one.
            let partitions = args.partition.iter();
            let partition_names =
                || partitions.map(|partition| format!("{}:{}", partition.topic, partition.partition)).collect();
            let names = topic_arguments(&args.partition).unwrap_or_else(partition_names);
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
fn all_findings(args: &SegmentsArgs, host: &Host, host_logs: &HostLogs) -> Vec<(Option<PathBuf>, Finding)> {
    let dir_findings = host.findings().into_iter().filter(|(dir, _)| dir.is_some());
    let log_findings = host_logs.host.logs.iter().flat_map(|log| {
        let dir = partition_dir(&log.facts);
        let findings = log.facts.findings.iter();
        findings.map(move |finding| (Some(dir.clone()), finding.clone()))
    });
    // The advised `segment.bytes` depends on the number of a topic's partitions, so all of them must have been read.
    let has_whole_topics = args.partition.is_empty() || topic_arguments(&args.partition).is_some();
    let size_findings =
        if has_whole_topics { segment_size_findings(&host_logs.host.logs, &host.log_dirs) } else { BTreeMap::new() };
    let all = dir_findings
        .chain(host_logs.findings.iter().cloned())
        .chain(log_findings)
        .chain(size_findings.into_values().map(|finding| (None, finding)));
    let denials = host.denials_without_paths();
    all.map(|(dir, finding)| (dir, denials.soften_if_denied(finding))).collect()
}

fn exit_code(host: &Host, host_logs: &HostLogs) -> Exit {
    let log_findings = host_logs.host.logs.iter().flat_map(|log| &log.facts.findings);
    // The files only suggest that a transaction hangs, and it leaves every verdict valid.
    let log_findings = log_findings.filter(|finding| finding.code != FindingCode::HangingTransaction);
    let host_findings = host_logs.findings.iter().map(|(_, finding)| finding);
    if host.log_dir_errors.is_empty() && !has_problems(host_findings.chain(log_findings)) {
        Exit::Ok
    } else {
        Exit::Findings
    }
}

/// Writes the topics of a host, largest first. Sizes are disk space, index files included.
fn write_topics(out: &mut dyn Write, host: &HostRetention, verdicts: &[LogRetention]) -> io::Result<()> {
    let mut columns = vec![("TOPIC", Align::Left)];
    if output::verbose() {
        columns.extend([("PARTITIONS", Align::Right), ("BLOCKED", Align::Right)]);
    }
    columns.extend(["ON DISK", "TO DELETE", "IN 24 H"].map(|title| (title, Align::Right)));
    columns.push(("WHY THE REST IS KEPT", Align::Left));
    let mut table = Table::new(&columns);
    let mut add_row = |name: &str, partitions: usize, totals: RetentionTotals, is_known: bool, why: String| {
        let size = |amount: SegmentAmount, is_known: bool| match amount.segments {
            0 if is_known => "-".to_owned(),
            0 => "unknown".to_owned(),
            _ => text::bytes(amount.bytes),
        };
        let mut cells = vec![name.to_owned()];
        if output::verbose() {
            cells.extend([text::count(partitions as u64), size(totals.held, true)]);
        }
        cells.push(text::bytes(totals.all.bytes));
        cells.extend([size(totals.delete, is_known), size(totals.next_day, is_known), why]);
        table.row(cells);
    };
    let has_known_limits = |log: &RetainedLog| log.limits.evidence.are_limits_known();
    let mut all = RetentionTotals::default();
    for topic in host.topics(verdicts) {
        all += topic.totals;
        let is_known = topic.logs.iter().filter_map(|index| host.logs.get(*index)).all(has_known_limits);
        let is_blocked = !topic.held_by.is_empty();
        let why = if is_known { retention::kept_reason_text(&topic) } else { "retention is unknown".to_owned() };
        let why = if is_blocked || !is_known { output::warning(why).to_string() } else { why };
        add_row(&topic.topic, topic.logs.len(), topic.totals, is_known, why);
    }
    add_row("Total", host.logs.len(), all, host.logs.iter().all(has_known_limits), String::new());
    table.write(out)
}

fn write_settings(out: &mut dyn Write, host_logs: &HostLogs, log: &RetainedLog) -> io::Result<()> {
    let facts = &log.facts;
    let mut rows: Vec<(&str, String)> = retention::limit_rows(log).into();
    if log.limits.tiered {
        rows.push(("Tiered storage", "on; the limits above are the local ones".to_owned()));
        let until = log.limits.evidence.uploaded_until.map(text::offset);
        let unknown = || "unknown; ask the leader with --bootstrap HOST:PORT".to_owned();
        rows.push(("Uploaded", until.map_or_else(unknown, |offset| format!("all records before offset {offset}"))));
    }
    if let Some(budget) = retention::budget_text(log) {
        rows.push(("Topic size limit", budget));
    }
    rows.push(("Log start offset", text::offset(facts.log_start_offset)));
    rows.push(("High watermark", retention::high_watermark_text(facts.high_watermark)));
    rows.push(("Log end offset", retention::offset_or_unknown(facts.log_end_offset)));
    let settings = host_logs.settings.topic_settings(&facts.topic_partition.topic);
    if output::verbose() {
        for setting in settings.iter().filter(|setting| setting.effective.source != ConfigSource::Default) {
            let origin = retention::setting_origin(setting);
            rows.push((setting.name.as_str(), format!("{} from {origin}", setting.effective.value)));
        }
    }
    output::write_field_table(out, rows)
}

fn write_segments(
    out: &mut dyn Write,
    host: &HostRetention,
    log: &RetainedLog,
    verdicts: &LogRetention,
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
        let style = match SegmentFate::of(verdicts, index) {
            SegmentFate::Delete | SegmentFate::Damaged | SegmentFate::StartCut | SegmentFate::PlanCut => Style::Danger,
            SegmentFate::Soon | SegmentFate::Blocked | SegmentFate::Unknown => Style::Warning,
            SegmentFate::Compact | SegmentFate::Keep | SegmentFate::Active => Style::Plain,
        };
        table.row(vec![
            text::offset(segment.base_offset),
            text::bytes(segment.bytes),
            retention::largest_timestamp_text(segment),
            style.paint(retention::verdict_with_cause(log, verdicts, index, host.now)).to_string(),
        ]);
    }
    if output::verbose() {
        for file in &facts.leftovers {
            table.row(vec![
                retention::offset_or_unknown(file.base_offset),
                text::bytes(file.bytes),
                String::new(),
                retention::stale_file_text(log, file, host.now, host.is_served),
            ]);
        }
    }
    table.write(out)?;
    write_segment_totals(out, log, verdicts)
}

/// Writes how many segments meet each fate, the footnote of the table, and the totals of the stale files.
fn write_segment_totals(out: &mut dyn Write, log: &RetainedLog, verdicts: &LogRetention) -> io::Result<()> {
    let facts = &log.facts;
    let tally = FateTally::of(log, verdicts);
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
    if facts.segments.iter().any(|segment| retention::largest_timestamp_text(segment).ends_with('*')) {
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
