//! The tables of `segments`: the topics of a host, or the segments of a partition.

use std::io::{self, Write};

use crate::cli::output::{self, Align, Style, Table};
use crate::cluster::ConfigSource;
use crate::ops::retention::HostLogs;
use crate::plan::retention::{Amount, HostRetention, LogRetention, RetainedLog, RetentionTotals, StaleSegmentKind};
use crate::present::retention::fate::{Fate, Tally, fate_label};
use crate::present::{retention, text};
use crate::terms::Timestamp;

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
    if let Some(backlog) = retention::backlog(log, judged).filter(|_| has_backlog) {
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
        add("Uploaded", until.map_or_else(unknown, |it| format!("all records before offset {it}")));
    }
    if let Some(budget) = retention::budget(log) {
        add("Topic size limit", budget);
    }
    add("Log start offset", text::offset(facts.log_start_offset));
    let high_watermark = retention::high_watermark_text(facts.high_watermark);
    add("High watermark", high_watermark);
    add("Log end offset", retention::optional_offset(facts.log_end_offset));
    let settings = read.settings.of(&facts.topic_partition.topic);
    let changed = settings.iter().filter(|it| it.in_force.source != ConfigSource::Default);
    for setting in changed.filter(|_| output::verbose()) {
        let origin = retention::setting_origin(setting);
        add(&setting.name, format!("{} from {origin}", setting.in_force.value));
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
    for file in facts.leftovers.iter().filter(|_| output::verbose()) {
        table.row(vec![
            retention::optional_offset(file.base_offset),
            text::bytes(file.bytes),
            String::new(),
            retention::leftover(log, file, host.now, host.is_served),
        ]);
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
    if facts.segments.iter().any(|it| retention::largest(it).ends_with('*')) {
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
