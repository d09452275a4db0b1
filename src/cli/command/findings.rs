//! Prints the parts that `status`, `preflight`, `scan` and `verify` share: the answer, the findings and the provenance.

use std::collections::HashMap;
use std::io::{self, Write};

use crate::check::report::HostReport;
use crate::check::step::NextStep;
use crate::check::verdict::{Impact, StartVerdict};
use crate::cli::output::Fold;
use crate::cli::output::{self, Style};
use crate::cli::report::{Report as _, RunLine, TextReport, write_lines};
use crate::ops::Context;
use crate::ops::offline::repeated_options;
use crate::plan::loss::LossAccount;
use crate::plan::preflight::Problem;
use crate::present::account;
use crate::present::findings::{Layout, Occasion, Row, printable, sections};
use crate::present::health::health_headline;
use crate::present::pressure::filled_text;
use crate::present::start_verdict::start_headline;
use crate::present::startup::last_stop::LastStop;
use crate::present::urgency::Urgency;
use crate::terms::{CommandLine, Order};

/// A longer subject gets a line of its own.
const MAX_SUBJECT_WIDTH: usize = 26;

/// Returns the layout that `--verbose` selects.
pub(super) fn layout() -> Layout {
    if output::verbose() { Layout::Verbose } else { Layout::Brief }
}

/// Returns the color of a verdict.
pub(super) fn verdict_style(verdict: StartVerdict) -> Style {
    match verdict {
        StartVerdict::DoNotStart => Style::Danger,
        StartVerdict::StartWithCare => Style::Warning,
        StartVerdict::SafeToStart => Style::Good,
    }
}

/// Returns the color of the worst problem.
pub(super) fn worst_style(problems: &[Problem]) -> Style {
    let worst = problems.iter().map(Impact::of).min();
    impact_style(worst.unwrap_or(Impact::Note))
}

fn impact_style(impact: Impact) -> Style {
    match impact {
        Impact::Fatal | Impact::DataLoss => Style::Danger,
        Impact::Damage | Impact::Warning | Impact::Unchecked => Style::Warning,
        Impact::Note => Style::Good,
    }
}

/// Returns the verdict of a report with its color.
pub(super) fn headline(report: &HostReport) -> (Style, String) {
    let Some(health) = &report.health else {
        return (verdict_style(report.assessment.verdict), start_headline(report));
    };
    let style = match health.urgency {
        Urgency::Danger => Style::Danger,
        Urgency::Fine => Style::Good,
        _ => Style::Warning,
    };
    (style, health_headline(health))
}

/// Prints what has filled a volume of a stopped broker.
pub(super) fn write_filled_volume(out: &mut dyn Write, report: &HostReport) -> io::Result<()> {
    report.filled_volume().map_or(Ok(()), |it| write_answer(out, Style::Warning, &filled_text(it)))
}

/// Prints the diagnoses that the verdict does not show, each after an empty line.
pub(super) fn write_diagnoses(out: &mut dyn Write, report: &HostReport) -> io::Result<()> {
    for (index, found) in report.other_diagnoses().enumerate() {
        Fold::Item(index).write(out, |out| {
            writeln!(out)?;
            let code = output::dim(format!("[{}]", found.code));
            output::paragraph(out, 0, format!("{} {code}", printable(&found.reason)))?;
            if found.step != *report.next_step() {
                output::paragraph(out, 2, printable(&found.step_text()))?;
            }
            Ok(())
        })?;
    }
    Ok(())
}

/// Prints a command's answer.
pub(super) fn write_answer(out: &mut dyn Write, style: Style, text: &str) -> io::Result<()> {
    output::paragraph(out, 0, style.paint(printable(text)))
}

/// Prints why the broker stopped, unless a finding shows that.
pub(super) fn write_last_stop(out: &mut dyn Write, stop: Option<&LastStop>) -> io::Result<()> {
    let note = stop.and_then(LastStop::note);
    note.map_or(Ok(()), |text| write_answer(out, Style::Plain, text))
}

/// Prints one section for each impact that occurs, each after an empty line.
pub(super) fn write_findings(
    out: &mut dyn Write,
    problems: &[Problem],
    occasion: Occasion,
    layout: Layout,
) -> io::Result<()> {
    for (index, section) in sections(problems, occasion, layout).iter().enumerate() {
        writeln!(out)?;
        if !section.rows.is_empty() {
            let style = match section.impact {
                Impact::Note => Style::Heading,
                impact => impact_style(impact),
            };
            writeln!(out, "{}", style.paint(&section.title))?;
            write_rows(out, &section.rows, index)?;
        }
        if let Some(hidden) = &section.hidden {
            output::paragraph(out, 0, output::dim(hidden))?;
        }
    }
    Ok(())
}

/// Prints the rows of a section. A full page keeps the first row of each code before any second one.
fn write_rows(out: &mut dyn Write, rows: &[Row], rank: usize) -> io::Result<()> {
    let widths = rows.iter().map(|row| output::width(&row.subject));
    let width = widths.filter(|width| *width <= MAX_SUBJECT_WIDTH).max();
    let width = width.unwrap_or(0).max(2);
    let indent = width + 4;
    let mut seen = HashMap::<&str, usize>::new();
    let mut ranked = Vec::new();
    for row in rows {
        let similar = seen.entry(&row.code).or_default();
        ranked.push((rank + 3 * *similar, row));
        *similar += 1;
    }
    ranked.order_by_key(|(rank, _)| *rank);
    for (rank, row) in ranked {
        let text = format!("{} {}", row.text, output::dim(format!("[{}]", row.code)));
        Fold::Item(rank).write(out, |out| {
            if let Some(padding) = width.checked_sub(output::width(&row.subject)) {
                let prefix = format!("  {}{}  ", row.subject, " ".repeat(padding));
                output::hanging(out, prefix, text)?;
            } else {
                writeln!(out, "  {}", row.subject)?;
                output::paragraph(out, indent, text)?;
            }
            Fold::Detail(2)
                .write(out, |out| row.details.iter().try_for_each(|line| output::paragraph(out, indent, line)))
        })?;
    }
    Ok(())
}

/// With `--verbose`, prints the broker, version and configuration that were checked.
pub(super) fn write_provenance(out: &mut dyn Write, run: &RunLine) -> io::Result<()> {
    if output::verbose() {
        writeln!(out)?;
        TextReport::new(out).run(run)?;
    }
    Ok(())
}

/// Prints the next step after an empty line. `words` are a subcommand and its arguments. The options that selected this
/// broker are added.
pub(super) fn write_next(
    out: &mut dyn Write,
    context: &Context,
    text: &str,
    command: impl Into<CommandLine>,
) -> io::Result<()> {
    let command = command.into().with(&repeated_options(context));
    writeln!(out)?;
    output::next_command(out, text, command)
}

/// Prints a next step after an empty line, with its command if it is a plan.
pub(super) fn write_next_step(out: &mut dyn Write, step: &NextStep) -> io::Result<()> {
    let Some(text) = step.text() else {
        return Ok(());
    };
    writeln!(out)?;
    match step.command() {
        Some(command) => {
            let text = format!("{text} This shows the plan, and --apply applies it:");
            output::next_command(out, &printable(&text), command)
        }
        None => output::next(out, printable(&text)),
    }
}

/// Prints a loss account after an empty line, unless it has no entry.
pub(super) fn write_account(out: &mut dyn Write, loss: &LossAccount) -> io::Result<()> {
    if loss.entries.is_empty() {
        return Ok(());
    }
    let lines = if output::verbose() { account::detail_lines(loss) } else { account::lines(loss) };
    writeln!(out, "\n{}", output::heading("Records lost if the broker starts now"))?;
    write_lines(out, &lines)
}
