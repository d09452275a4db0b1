//! Prints a plan for a stopped broker and its findings as text.
//!
//! Partitions with a problem are named, and the others are counted. `Foldable` marks a part that may be left out to fit
//! the output on one page, and a higher rank is left out sooner. A rank such as `4 * index` lets the later entries of
//! a long list give way to the first entries of other lists. Ranks of nested parts add up. A hidden `Item` is counted
//! in a line such as `... 7 more`, and a hidden `Detail` is not.

use std::collections::{HashMap, HashSet};
use std::io::{self, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use super::line::RunLine;
use super::parts::Report;
use crate::cli::output::{
    self, Align, Foldable, Style, Table, dim, group_by, hanging_paragraph, heading, paragraph, verbose_paragraph,
};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::preflight::Problem;
use crate::plan::{LogDirPlan, PartitionPlan, PlanKind, RecoveryPlan, StopState, Verdict};
use crate::present::findings::path_of;
use crate::present::offline::partition::{planned_text, steps_text};
use crate::present::partition_text::{MAX_NAMES, partition_count};
use crate::present::plan_line::{PlanLine, Tone};
use crate::present::recovery::{self, severity_label};
use crate::present::status::partition_totals;
use crate::present::text::{bytes, capitalized, count, finding_sentence, plural, sentence};
use crate::terms::Order;

/// The labels of the lines in a plan's summary that a full page may leave out, unless they report a danger.
const OPTIONAL_LABELS: [&str; 5] = ["Diverged", "Retention", "Refetch", "Repairs", "Next startup"];

pub(crate) struct TextReport<'a> {
    out: &'a mut dyn Write,
}

impl<'a> TextReport<'a> {
    pub(crate) fn new(out: &'a mut dyn Write) -> Self {
        Self { out }
    }
}

impl Report for TextReport<'_> {
    fn run(&mut self, run: &RunLine) -> io::Result<()> {
        let broker = run.node_id.map_or_else(|| "unknown id".to_owned(), |id| id.to_string());
        let process = run.pid.map_or_default(|pid| format!(" (process {pid})"));
        verbose_paragraph(self.out, format!("Broker: {broker} on {}, state {}{process}", run.host, run.broker))?;
        verbose_paragraph(self.out, format!("Kafka version: {} ({})", run.kafka_version, run.version_source))?;
        let config = match &run.config {
            Some(path) => format!("{path} ({})", run.found_by),
            None => format!("none, the log dirs are from {}", run.found_by),
        };
        verbose_paragraph(self.out, format!("Configuration: {config}"))?;
        if !run.topic_settings.is_empty() {
            verbose_paragraph(self.out, format!("Topic settings: {}", run.topic_settings))?;
        }
        Ok(())
    }

    fn finding(&mut self, _: Option<&Path>, _: Option<&str>, finding: &Finding) -> io::Result<()> {
        static HAS_SHOWN_MISTAKE: AtomicBool = AtomicBool::new(false);
        if finding.code == FindingCode::UncleanStop && !output::verbose() {
            return Ok(());
        }
        // A mistake in the given settings can make the whole answer wrong, so the first one is never left out.
        let is_mistake = finding.severity > Severity::Routine
            && matches!(
                finding.code,
                FindingCode::TopicConfigUnused | FindingCode::TopicConfigUnknown | FindingCode::ConfigInvalid
            );
        if is_mistake && !HAS_SHOWN_MISTAKE.swap(true, Ordering::Relaxed) {
            return write_finding(self.out, 0, finding);
        }
        let rank = if finding.severity == Severity::Routine { 8 } else { 1 };
        Foldable::Item(rank).write(self.out, |out| write_finding(out, 0, finding))
    }

    fn problem(&mut self, problem: &Problem) -> io::Result<()> {
        let path = path_of(problem);
        let place = match problem.line {
            _ if path.as_os_str().is_empty() => None,
            Some(line) => Some(format!("{}, line {line}", path.display())),
            None => Some(path.display().to_string()),
        };
        write_finding_at(self.out, 0, &problem.finding, place)
    }
}

/// Prints each log dir that has something to show, with its findings and its partitions.
pub(in crate::cli) fn write_plan_log_dirs(out: &mut dyn Write, plan: &RecoveryPlan) -> io::Result<()> {
    // `cleanup` lists what it deletes in a table of its own.
    if plan.act == PlanKind::CleanUp && plan.undoes.is_none() && !output::verbose() {
        return write_cleanup_warnings(out, plan);
    }
    for dir in &plan.log_dirs {
        let mut body = output::EscapingWriter(Vec::new());
        write_findings(&mut body, 2, &dir.findings)?;
        for (index, repair) in dir.mends.iter().enumerate() {
            let text = format!("{}: {}", capitalized(&recovery::repair_text(repair)), repair.reason());
            Foldable::Item(2 * index).write(&mut body, |out| paragraph(out, 2, sentence(&text)))?;
        }
        write_partitions(&mut body, plan.act, dir)?;
        if !body.0.is_empty() || output::verbose() {
            let is_notable = dir.partitions.iter().any(|log| worst_severity(log) > Severity::Routine);
            Foldable::Detail(usize::from(!is_notable)).write(out, |out| {
                writeln!(out)?;
                paragraph(out, 0, dir_heading(plan, dir))?;
                out.write_all(&body.0)
            })?;
        }
    }
    Ok(())
}

fn write_cleanup_warnings(out: &mut dyn Write, plan: &RecoveryPlan) -> io::Result<()> {
    for dir in &plan.log_dirs {
        write_findings(out, 0, &dir.findings)?;
    }
    let is_notable = |log: &&PartitionPlan| log.verdict.is_unresolved() || worst_severity(log) > Severity::Routine;
    let mut notable: Vec<_> = plan.partitions().filter(is_notable).collect();
    notable.order_by_cached_key(|log| std::cmp::Reverse((log.verdict.is_unresolved(), worst_severity(log))));
    for (index, log) in notable.into_iter().enumerate() {
        Foldable::Item(1 + 4 * index).write(out, |out| {
            let name = heading(&log.dir_name);
            if log.verdict.is_unresolved() {
                paragraph(out, 0, format!("{name}: {}", planned_text(plan.act, log)))?;
            } else {
                writeln!(out, "{name}")?;
            }
            write_findings(out, 2, &log.findings)
        })?;
    }
    Ok(())
}

fn dir_heading(plan: &RecoveryPlan, dir: &LogDirPlan) -> String {
    let path = heading(dir.path.display());
    if plan.act != PlanKind::Recover || plan.undoes.is_some() {
        return path.to_string();
    }
    let shutdown = match dir.stop {
        StopState::Clean if dir.was_marked_by_krescue(plan.kafka_version) => "recovered",
        StopState::Clean => "clean shutdown",
        StopState::Unclean => "unclean shutdown",
    };
    let (count, size) = partition_totals(dir);
    let count = plural(count, "partition", "partitions");
    format!("{path} ({shutdown}, {count}, {})", bytes(size))
}

fn worst_severity(log: &PartitionPlan) -> Severity {
    log.findings.iter().map(|finding| finding.severity).max().unwrap_or(Severity::Routine)
}

/// Prints the partitions with a problem, worst first, and counts those that have only routine changes.
fn write_partitions(out: &mut dyn Write, kind: PlanKind, dir: &LogDirPlan) -> io::Result<()> {
    let mut notable = Vec::new();
    let mut routine = Vec::new();
    let mut logs: Vec<&PartitionPlan> = dir.partitions.iter().collect();
    logs.order_by_key(|log| {
        let lost = log.findings.iter().filter_map(|finding| finding.lost_records).fold(0, u64::saturating_add);
        std::cmp::Reverse((log.verdict.is_unresolved(), worst_severity(log), lost))
    });
    for log in logs {
        // `TakeBack` undoes an applied plan.
        let is_ordinary = matches!(log.verdict, Verdict::Nothing | Verdict::Recover | Verdict::TakeBack);
        let is_skipped = matches!(log.verdict, Verdict::Skipped { .. });
        if worst_severity(log) > Severity::Routine || !(is_ordinary || is_skipped) {
            notable.push(log);
        } else if is_ordinary && log.is_changed() {
            routine.push(log);
        }
    }
    // A single partition needs no summary.
    if output::verbose() || routine.len() == 1 {
        notable.append(&mut routine);
    }
    // Among many partitions, details that repeat the codes of an earlier one get the highest rank and are hidden first.
    let is_brief = notable.len() > MAX_NAMES && !output::verbose();
    let mut printed_codes = HashSet::new();
    for (index, log) in notable.into_iter().enumerate() {
        let codes: Vec<_> = log.findings.iter().map(|finding| finding.code).collect();
        let is_repeat = is_brief && !printed_codes.insert(codes);
        Foldable::Item(4 * index).write(out, |out| {
            paragraph(out, 2, format!("{}: {}", heading(&log.dir_name), planned_text(kind, log)))?;
            Foldable::Detail(if is_repeat { usize::MAX } else { 0 }).write(out, |out| write_partition_details(out, log))
        })?;
    }
    if routine.is_empty() {
        return Ok(());
    }
    let partitions = heading(partition_count(routine.len()));
    let text = format!("{partitions} with routine changes (indexes, snapshots and stale files)");
    Foldable::Detail(0).write(out, |out| paragraph(out, 2, text))
}

fn write_partition_details(out: &mut dyn Write, log: &PartitionPlan) -> io::Result<()> {
    let mut findings = log.findings.clone();
    if matches!(log.verdict, Verdict::Ask(_)) {
        // Each damaged segment advises choosing a repair. The options are explained once, after the plan.
        let damaged =
            findings.iter_mut().filter(|finding| finding.file.is_some() && finding.severity == Severity::Loss);
        damaged.for_each(|finding| finding.next.clear());
    }
    write_findings(out, 4, &findings)?;
    if log.is_changed() && output::verbose() {
        hanging_paragraph(out, "    Steps: ", steps_text([log.steps.as_slice()]))?;
    }
    Ok(())
}

fn write_findings(out: &mut dyn Write, indent: usize, findings: &[Finding]) -> io::Result<()> {
    // The heading of a log dir says how it was shut down.
    let is_shown = |finding: &&Finding| {
        finding.code != FindingCode::UncleanStop && (finding.severity > Severity::Routine || output::verbose())
    };
    for (code, group) in group_by(findings.iter().filter(is_shown), |finding| finding.code) {
        for (index, finding) in group.into_iter().enumerate() {
            let rank = match code {
                // Later findings of one code are left out first, except these, which each say something different.
                FindingCode::MetadataLost | FindingCode::FactsMissing | FindingCode::ManualStep => 0,
                FindingCode::RangeRepaired | FindingCode::RangeDropped | FindingCode::SalvageEffect => index,
                // Even the first of these gives way to the first finding of another code, such as the damage itself.
                FindingCode::SegmentDropped | FindingCode::EndBelowHighWatermark => 8 + 10 * index,
                _ => 10 * index,
            };
            Foldable::Item(rank).write(out, |out| write_finding(out, indent, finding))?;
        }
    }
    Ok(())
}

/// Prints labelled lines as a table. A full page keeps the first line of each label, except for `OPTIONAL_LABELS`.
pub(in crate::cli) fn write_plan_lines<'a>(
    out: &mut dyn Write,
    lines: impl IntoIterator<Item = &'a PlanLine>,
) -> io::Result<()> {
    let mut table = Table::without_headings(&[Align::Left; 2]).indented(2);
    let mut lines_per_label = HashMap::<&str, usize>::new();
    let mut label = "";
    for line in lines {
        let style = match line.tone {
            Tone::Plain => Style::Plain,
            Tone::Good => Style::Good,
            Tone::Warn => Style::Warning,
            Tone::Danger => Style::Danger,
        };
        table.row(vec![line.label.to_owned(), style.paint(&line.text).to_string()]);
        if !line.label.is_empty() {
            label = line.label;
        }
        let earlier_lines = lines_per_label.entry(label).or_default();
        if *earlier_lines > 0 {
            table.fold_last_row(Foldable::Item(*earlier_lines - 1));
        } else if line.tone != Tone::Danger && OPTIONAL_LABELS.contains(&label) {
            table.fold_last_row(Foldable::Detail(2));
        }
        *earlier_lines += 1;
    }
    table.write(out)
}

/// Prints a finding with its severity, file, code and next step.
fn write_finding(out: &mut dyn Write, indent: usize, finding: &Finding) -> io::Result<()> {
    let place = finding.file.as_ref().map(|file| match finding.position {
        Some(position) => format!("{file}, byte {}", count(position.0)),
        None => file.clone(),
    });
    write_finding_at(out, indent, finding, place)
}

/// Works like [`write_finding`], and names `place` as the location of the finding.
fn write_finding_at(out: &mut dyn Write, indent: usize, finding: &Finding, place: Option<String>) -> io::Result<()> {
    let (style, label) = match (finding.code, finding.severity) {
        (FindingCode::RangeRepaired, _) => (Style::Good, "Repair"),
        (FindingCode::SalvageEffect, _) => (Style::Plain, "Effect"),
        (_, Severity::Routine) => (Style::Plain, "Note"),
        (_, Severity::Warning) => (Style::Warning, severity_label(Severity::Warning)),
        (_, severe) => (Style::Danger, severity_label(severe)),
    };
    let code = dim(format!("[{}]", finding.code.name()));
    let mut lines = vec![format!("{} {code}", finding_sentence(&finding.text))];
    lines.extend(place.map(|place| format!("In {place}")));
    if !finding.next.is_empty() {
        lines.push(format!("Fix: {}", finding.next));
    }
    hanging_paragraph(out, format!("{:indent$}{} ", "", style.paint(format!("{label}:"))), output::join_lines(lines))
}
