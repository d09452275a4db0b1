//! The text of `segments`: the topics of a host or the segments of a partition, and the explanations below them.

use std::collections::BTreeSet;
use std::io::{self, Write};

use super::advice::Explanation;
use super::compaction::{CompactionReport, KeyCounts, large_partitions};
use crate::cli::output::{self, Align, Fold, Style, Table};
use crate::cluster::ConfigSource;
use crate::ops::Context;
use crate::ops::retention::HostLogs;
use crate::plan::retention::surprise::Surprise;
use crate::plan::retention::{Amount, HostRetention, LogRetention, RetainedLog, RetentionTotals, StaleSegmentKind};
use crate::present::retention::advice::Advice;
use crate::present::retention::fate::{Fate, Tally, fate_label};
use crate::present::{retention, text};
use crate::terms::{Order, Timestamp};

/// The number of topics that the list of a host explains without `--verbose`.
const MAX_EXPLAINED: usize = 3;
/// The causes of a small partition's size are the first part that a long output leaves out.
const SMALL_PARTITION_RANK: usize = 19;

/// Writes the topics of a host, largest first. Sizes are disk space, index files included.
pub(crate) fn write_topics(out: &mut dyn Write, host: &HostRetention, judged: &[LogRetention]) -> io::Result<()> {
    let mut columns = vec![("TOPIC", Align::Left)];
    if output::verbose() {
        columns.extend([("PARTITIONS", Align::Right), ("BLOCKED", Align::Right)]);
    }
    columns.extend(["ON DISK", "TO DELETE", "IN 24 H"].map(|title| (title, Align::Right)));
    columns.push(("WHY THE REST IS KEPT", Align::Left));
    let mut table = Table::new(&columns);
    let mut add = |name: &str, logs: usize, totals: RetentionTotals, is_known: bool, why: String| {
        let size = |amount: Amount, is_known: bool| match amount.segments {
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

/// Writes the settings and the segments of a partition. `now` is the real time, for the age of the sources.
pub(crate) fn write_partition(
    out: &mut dyn Write,
    read: &HostLogs,
    log: &RetainedLog,
    judged: &LogRetention,
    now: Timestamp,
) -> io::Result<()> {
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
    output::detail(out, format!("  {}", retention::sources(log, &read.sources, now)))
}

fn write_settings(out: &mut dyn Write, read: &HostLogs, log: &RetainedLog) -> io::Result<()> {
    let facts = &log.facts;
    let mut table = Table::without_headings(&[Align::Left; 2]).indented(2);
    let mut add = |key: &str, value: String| table.row(vec![key.to_owned(), value]);
    let limits = retention::limit_rows(log);
    for (key, value) in &limits {
        add(key, value.clone());
    }
    if log.limits.tiered {
        add("Tiered storage", "on; the limits above are the local ones".to_owned());
        let until = log.limits.evidence.uploaded_until.map(text::offset);
        let unknown = || "unknown; ask the leader with --bootstrap HOST:PORT".to_owned();
        add("Uploaded", until.map_or_else(unknown, |offset| format!("all records before offset {offset}")));
    }
    if let Some(budget) = retention::budget(log) {
        add("Topic size limit", budget);
    }
    add("Log start offset", text::offset(facts.log_start_offset));
    let high_watermark = retention::high_watermark_text(facts.high_watermark);
    add("High watermark", high_watermark);
    add("Log end offset", retention::optional_offset(facts.log_end_offset));
    let settings = read.settings.of(&facts.topic_partition.topic);
    if output::verbose() {
        for setting in settings.iter().filter(|setting| setting.in_force.source != ConfigSource::Default) {
            let origin = retention::setting_origin(setting);
            add(&setting.name, format!("{} from {origin}", setting.in_force.value));
        }
    }
    table.write(out)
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
        let style = match Fate::of(judged, index) {
            Fate::Delete | Fate::Damaged | Fate::StartCut | Fate::PlanCut => Style::Danger,
            Fate::Soon | Fate::Blocked | Fate::Unknown => Style::Warning,
            Fate::Compact | Fate::Keep | Fate::Active => Style::Plain,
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
    let tally = Tally::of(log, judged);
    let count = |fate| {
        let Amount { segments, bytes } = tally.get(fate);
        let label = match fate {
            Fate::Delete => "to delete",
            Fate::Soon => "expiring within 24 h",
            Fate::Compact => "to compact",
            Fate::Keep => "kept",
            _ => fate_label(fate),
        };
        (segments > 0).then(|| format!("{segments} {label} ({})", text::bytes(bytes)))
    };
    let counts: Vec<String> = Fate::ALL.into_iter().filter_map(count).collect();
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

/// Writes the explanation of a partition's verdicts, and that of its size, below the tables.
pub(crate) fn write_explanations(
    out: &mut dyn Write,
    context: &Context,
    read: &HostLogs,
    log: &RetainedLog,
    judged: &LogRetention,
    keys: &KeyCounts,
) -> io::Result<()> {
    if let Some(advice) = Advice::of_deletion(log, judged, &read.settings, read.host.now) {
        let title = format!("Why {} is not what you may expect", log.facts.dir_name);
        writeln!(out, "\n{}", output::heading(title))?;
        Explanation::new(context, advice).write_body(out)?;
    }
    let Some(report) = CompactionReport::of(context, read, log, judged, keys) else {
        return Ok(());
    };
    if !report.is_notable() && Surprise::of(log, judged, read.host.now).is_none() {
        return Fold::Detail(SMALL_PARTITION_RANK).write(out, |out| report.write(out, log));
    }
    report.write(out, log)?;
    // A new page, so that the causes do not push a warning out.
    out.flush()
}

/// Explains the most important partition of each topic that needs it, and names the topics that do not fit.
pub(crate) fn write_host_explanations(
    out: &mut dyn Write,
    context: &Context,
    read: &HostLogs,
    judged: &[LogRetention],
    keys: &KeyCounts,
) -> io::Result<()> {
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
        write_explanations(out, context, read, log, judged, keys)?;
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
