//! Prints the parts that the inspecting commands share: the answer, the log dirs, the findings and the next step.

use std::collections::HashMap;
use std::io::{self, Write};

use super::line::BootFindingLine;
use super::{JsonReport, Line, Report as _, RunLine, TextReport, write_lines};
use crate::check::report::HostReport;
use crate::check::step::NextStep;
use crate::check::verdict::{Impact, StartVerdict};
use crate::cli::output::{self, Align, Fold, Style, Table};
use crate::engine::Reading;
use crate::host::Presence;
use crate::log::Severity;
use crate::ops::offline::repeated_options;
use crate::ops::{Context, Exit, OpError};
use crate::plan::loss::LossAccount;
use crate::plan::preflight::Problem;
use crate::present::account;
use crate::present::findings::{Layout, Occasion, Row, printable, sections};
use crate::present::health::health_headline;
use crate::present::pressure::filled_text;
use crate::present::start_verdict::start_headline;
use crate::present::startup::last_stop::LastStop;
use crate::present::status::{ShutdownState, StatusLogDir};
use crate::present::text::{bytes, count};
use crate::present::urgency::Urgency;
use crate::terms::{CommandLine, Order};

/// A longer subject gets a line of its own.
const MAX_SUBJECT_WIDTH: usize = 26;

/// Returns the layout that `--verbose` selects.
pub(in crate::cli) fn layout() -> Layout {
    if output::verbose() { Layout::Verbose } else { Layout::Brief }
}

/// Returns the color of a verdict.
pub(in crate::cli) fn verdict_style(verdict: StartVerdict) -> Style {
    match verdict {
        StartVerdict::DoNotStart => Style::Danger,
        StartVerdict::StartWithCare => Style::Warning,
        StartVerdict::SafeToStart => Style::Good,
    }
}

/// Returns the color of the worst problem.
pub(in crate::cli) fn worst_style(problems: &[Problem]) -> Style {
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
pub(in crate::cli) fn headline(report: &HostReport) -> (Style, String) {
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
pub(in crate::cli) fn write_filled_volume(out: &mut dyn Write, report: &HostReport) -> io::Result<()> {
    report.filled_volume().map_or(Ok(()), |volume| write_answer(out, Style::Warning, &filled_text(volume)))
}

/// Prints the diagnoses that the verdict does not show, each after an empty line.
pub(in crate::cli) fn write_diagnoses(out: &mut dyn Write, report: &HostReport) -> io::Result<()> {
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

/// Prints a command's verdict.
pub(in crate::cli) fn write_verdict(out: &mut dyn Write, style: Style, text: &str) -> io::Result<()> {
    output::verdict::write(out, style, printable(text))
}

/// Prints a sentence that adds to the verdict.
pub(in crate::cli) fn write_answer(out: &mut dyn Write, style: Style, text: &str) -> io::Result<()> {
    output::paragraph(out, 0, style.paint(printable(text)))
}

/// Prints why the broker stopped, unless a finding shows that.
pub(in crate::cli) fn write_last_stop(out: &mut dyn Write, stop: Option<&LastStop>) -> io::Result<()> {
    let note = stop.and_then(LastStop::note);
    note.map_or(Ok(()), |text| write_answer(out, Style::Plain, text))
}

/// Prints one section for each impact that occurs, each after an empty line.
pub(in crate::cli) fn write_findings(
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
pub(in crate::cli) fn write_provenance(out: &mut dyn Write, run: &RunLine) -> io::Result<()> {
    if output::verbose() {
        writeln!(out)?;
        TextReport::new(out).run(run)?;
    }
    Ok(())
}

/// Prints the next step after an empty line. `words` are a subcommand and its arguments. The options that selected this
/// broker are added.
pub(in crate::cli) fn write_next(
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
pub(in crate::cli) fn write_next_step(out: &mut dyn Write, step: &NextStep) -> io::Result<()> {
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
pub(in crate::cli) fn write_account(out: &mut dyn Write, loss: &LossAccount) -> io::Result<()> {
    if loss.entries.is_empty() {
        return Ok(());
    }
    let lines = if output::verbose() { account::detail_lines(loss) } else { account::lines(loss) };
    writeln!(out, "\n{}", output::heading("Records lost if the broker starts now"))?;
    write_lines(out, &lines)
}

/// Prints the table of log dirs, after an empty line.
pub(in crate::cli) fn write_log_dirs(
    out: &mut dyn Write,
    dirs: &[StatusLogDir],
    presence: &Presence,
    reading: Reading,
) -> io::Result<()> {
    let is_running = matches!(presence, Presence::Running { .. });
    let scan_heading = if is_running {
        "SCAN AFTER CRASH"
    } else if reading == Reading::Structure {
        // Kafka deletes the segments after a corrupt batch without reading them.
        "SCAN IF UNDAMAGED"
    } else {
        "SCAN AT STARTUP"
    };
    let mut table = Table::new(&[
        ("LOG DIR", Align::Left),
        ("STATE", Align::Left),
        ("PARTITIONS", Align::Right),
        ("SIZE", Align::Right),
        (scan_heading, Align::Right),
    ]);
    for dir in dirs {
        let state = match dir.state {
            ShutdownState::Unreadable => output::danger("unreadable"),
            _ if presence.is_offline(dir.dir.as_ref()) => output::danger("offline"),
            _ if is_running => Style::Plain.paint("in use"),
            ShutdownState::Clean if dir.is_recovered => output::good("recovered"),
            ShutdownState::Clean => output::good("clean"),
            ShutdownState::Unclean => output::warning("unclean"),
        };
        let (partitions, size) = dir.shown;
        let totals = [dir.logs.map(|_| count(partitions)), dir.bytes.map(|_| bytes(size)), dir.scan_bytes.map(bytes)];
        let mut cells = vec![printable(&dir.dir), state.to_string()];
        cells.extend(totals.map(|total| total.unwrap_or_else(|| "unknown".to_owned())));
        table.row(cells);
        let is_failed = matches!(dir.state, ShutdownState::Unreadable) || presence.is_offline(dir.dir.as_ref());
        table.fold(Fold::Item(if is_failed { 0 } else { 3 }));
    }
    writeln!(out)?;
    table.write(out)
}

/// Prints a warning for each record of the state dir that cannot be read, and returns the exit status for them.
pub(in crate::cli) fn report_unreadable(messages: &[String], json: bool, out: &mut dyn Write) -> Result<Exit, OpError> {
    for text in messages {
        if json {
            JsonReport::new(out).line(&Line::BootFinding(BootFindingLine {
                base_offset: None,
                code: "state_unreadable",
                severity: Severity::Warning,
                dir: None,
                partition: None,
                lost_bytes: None,
                text,
                next: &CommandLine::audit().to_string(),
            }))?;
        } else {
            output::paragraph(out, 0, output::warning(text))?;
        }
    }
    Ok(if messages.is_empty() { Exit::Ok } else { Exit::Findings })
}
