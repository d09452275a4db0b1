//! Prints an offline plan as text. Partitions with a problem are named, and the others are counted.

use std::io::{self, Write};

use super::json::log_bytes;
use super::text::write_finding;
use crate::cli::output::{
    self, Align, Style, Table, group_by, hanging, heading, name_some, paragraph,
};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::loss::LossAccount;
use crate::plan::{LogDirPlan, PartitionPlan, PlanKind, RecoveryPlan, StopState, Verdict};
use crate::present::account;
use crate::present::loss::partitions;
use crate::present::offline::is_changed;
use crate::present::offline::partition::{planned_text, steps_text};
use crate::present::offline::review::PlanReview;
use crate::present::plan_line::{PlanLine, Tone, line};
use crate::present::recovery;
use crate::present::text::{bytes, capitalized, plural, sentence};
use crate::terms::Order;

/// How many partitions of a log dir are described in full if they have only warnings. `--verbose` lifts all limits.
const MAX_WARNED: usize = 10;
/// How many findings with the same code are printed for one partition.
const MAX_REPEATS: usize = 2;
/// How many names are listed before the rest is counted.
pub(in crate::cli) const MAX_NAMES: usize = 3;

/// Prints each log dir that has something to show, with its findings and its partitions.
pub(super) fn write_log_dirs(out: &mut dyn Write, plan: &RecoveryPlan) -> io::Result<()> {
    // `cleanup` lists what it deletes in a table of its own.
    if plan.act == PlanKind::CleanUp && plan.undoes.is_none() && !output::verbose() {
        return write_warnings(out, plan);
    }
    for dir in &plan.log_dirs {
        let mut body = output::TextWriter(Vec::new());
        write_findings(&mut body, 2, &dir.findings)?;
        // A repair of the metadata log can rename thousands of directories.
        let is_brief = matches!(plan.act, PlanKind::Metadata(_)) && !output::verbose();
        let shown = if is_brief { MAX_NAMES } else { usize::MAX };
        for repair in dir.mends.iter().take(shown) {
            let text = format!(
                "{}: {}",
                capitalized(&recovery::mend(repair)),
                repair.reason()
            );
            paragraph(&mut body, 2, sentence(&text))?;
        }
        if let hidden @ 1.. = dir.mends.len().saturating_sub(shown) {
            let hidden = plural(hidden as u64, "more rename is", "more renames are");
            paragraph(
                &mut body,
                2,
                output::dim(format!("{hidden} shown with --verbose.")),
            )?;
        }
        write_partitions(&mut body, plan.act, dir)?;
        if !body.0.is_empty() || output::verbose() {
            writeln!(out)?;
            paragraph(out, 0, dir_heading(plan, dir))?;
            out.write_all(&body.0)?;
        }
    }
    Ok(())
}

fn write_warnings(out: &mut dyn Write, plan: &RecoveryPlan) -> io::Result<()> {
    for dir in &plan.log_dirs {
        write_findings(out, 0, &dir.findings)?;
        for log in &dir.partitions {
            if log.verdict.is_unresolved() {
                paragraph(
                    out,
                    0,
                    format!(
                        "{}: {}",
                        heading(&log.dir_name),
                        planned_text(plan.act, log)
                    ),
                )?;
            } else if worst(log) > Severity::Routine {
                writeln!(out, "{}", heading(&log.dir_name))?;
            }
            write_findings(out, 2, &log.findings)?;
        }
    }
    Ok(())
}

fn dir_heading(plan: &RecoveryPlan, dir: &LogDirPlan) -> String {
    let path = heading(dir.path.display());
    if plan.act != PlanKind::Recover || plan.undoes.is_some() {
        return path.to_string();
    }
    let shutdown = match dir.stop {
        StopState::Clean if dir.is_recovered(plan.kafka_version) => "recovered",
        StopState::Clean => "clean shutdown",
        StopState::Unclean => "unclean shutdown",
    };
    let size = bytes(dir.partitions.iter().map(log_bytes).sum());
    format!(
        "{path} ({shutdown}, {}, {size})",
        partitions(dir.partitions.len())
    )
}

fn worst(log: &PartitionPlan) -> Severity {
    log.findings
        .iter()
        .map(|it| it.severity)
        .max()
        .unwrap_or(Severity::Routine)
}

fn write_partitions(out: &mut dyn Write, act: PlanKind, dir: &LogDirPlan) -> io::Result<()> {
    let (mut warned, mut routine) = (Vec::new(), Vec::new());
    let mut logs: Vec<&PartitionPlan> = dir.partitions.iter().collect();
    logs.order_by_key(|log| std::cmp::Reverse((log.verdict.is_unresolved(), worst(log))));
    for log in logs {
        let is_ordinary = matches!(
            log.verdict,
            Verdict::Nothing | Verdict::Recover | Verdict::TakeBack
        );
        match worst(log) {
            Severity::Routine if matches!(log.verdict, Verdict::Skipped { .. }) => {}
            Severity::Routine if is_ordinary => routine.extend(is_changed(log).then_some(log)),
            Severity::Warning if is_ordinary => warned.push(log),
            _ => write_partition(out, act, log)?,
        }
    }
    // A single partition needs no summary.
    if output::verbose() || routine.len() == 1 && warned.len() < MAX_WARNED {
        warned.append(&mut routine);
    }
    let shown = if output::verbose() {
        warned.len()
    } else {
        warned.len().min(MAX_WARNED)
    };
    let hidden = warned.split_off(shown);
    for log in warned {
        write_partition(out, act, log)?;
    }
    write_group(out, "with warnings, which --verbose shows", &hidden)?;
    write_group(
        out,
        "with routine changes (indexes, snapshots and stale files)",
        &routine,
    )
}

fn write_partition(out: &mut dyn Write, act: PlanKind, log: &PartitionPlan) -> io::Result<()> {
    paragraph(
        out,
        2,
        format!("{}: {}", heading(&log.dir_name), planned_text(act, log)),
    )?;
    let mut findings = log.findings.clone();
    if matches!(log.verdict, Verdict::Ask(_)) {
        // Each damaged segment advises choosing a repair. The options are explained once, after the plan.
        let damaged = findings
            .iter_mut()
            .filter(|it| it.file.is_some() && it.severity == Severity::Loss);
        damaged.for_each(|it| it.next.clear());
    }
    write_findings(out, 4, &findings)?;
    if is_changed(log) {
        hanging(out, "    Steps: ", steps_text([log.steps.as_slice()]))?;
    }
    Ok(())
}

fn write_group(out: &mut dyn Write, what: &str, logs: &[&PartitionPlan]) -> io::Result<()> {
    if logs.is_empty() {
        return Ok(());
    }
    let names = name_some(logs.iter().map(|log| &log.dir_name), MAX_NAMES);
    paragraph(
        out,
        2,
        format!("{} {what}: {names}", heading(partitions(logs.len()))),
    )?;
    let changed = logs.iter().filter(|log| is_changed(log));
    match steps_text(changed.map(|log| log.steps.as_slice())).as_str() {
        "" => Ok(()),
        steps => hanging(out, "    Steps: ", steps),
    }
}

fn write_findings(out: &mut dyn Write, indent: usize, findings: &[Finding]) -> io::Result<()> {
    // The heading of a log dir says how it was shut down.
    let is_shown = |it: &&Finding| {
        it.code != FindingCode::UncleanStop
            && (it.severity > Severity::Routine || output::verbose())
    };
    let max = if output::verbose() {
        usize::MAX
    } else {
        MAX_REPEATS
    };
    for (code, group) in group_by(findings.iter().filter(is_shown), |it| it.code) {
        // These findings do not repeat each other.
        let max = match code {
            FindingCode::MetadataLost
            | FindingCode::FactsMissing
            | FindingCode::ManualStep
            | FindingCode::RangeRepaired
            | FindingCode::RangeDropped
            | FindingCode::SalvageEffect => usize::MAX,
            _ => max,
        };
        for finding in group.iter().take(max) {
            write_finding(out, indent, finding)?;
        }
        if let hidden @ 1.. = group.len().saturating_sub(max) {
            let hidden = plural(
                hidden as u64,
                "more finding of this kind is",
                "more findings of this kind are",
            );
            paragraph(
                out,
                indent,
                output::dim(format!("{hidden} shown with --verbose.")),
            )?;
        }
    }
    Ok(())
}

/// Prints what the operator agrees to by applying a plan. With `--verbose`, the loss has one row for each entry.
pub(in crate::cli) fn write_review(
    out: &mut dyn Write,
    (review, loss): (&PlanReview, &LossAccount),
    title: &str,
) -> io::Result<()> {
    let risk = line("Risk", review.risk.tone, review.risk.text());
    let details = output::verbose().then(|| account::detail_lines(loss));
    let rows = (details.iter().flatten())
        .chain(review.loss.iter().filter(|_| details.is_none()))
        .chain(&review.effect)
        .chain([&risk])
        .chain(&review.backup)
        .chain(&review.next_startup);
    writeln!(out)?;
    paragraph(out, 0, heading(title))?;
    write_lines(out, rows)
}

/// Prints labelled lines as a table.
pub(in crate::cli) fn write_lines<'a>(
    out: &mut dyn Write,
    lines: impl IntoIterator<Item = &'a PlanLine>,
) -> io::Result<()> {
    let mut table = Table::without_headings(&[Align::Left; 2]).indented(2);
    for line in lines {
        let style = match line.tone {
            Tone::Plain => Style::Plain,
            Tone::Good => Style::Good,
            Tone::Warn => Style::Warning,
            Tone::Danger => Style::Danger,
        };
        table.row(vec![
            line.label.to_owned(),
            style.paint(&line.text).to_string(),
        ]);
    }
    table.write(out)
}
