//! Prints the parts that the inspecting commands share: the verdict, the log dirs, the findings, the repair options of
//! damaged partitions, and what to do next.
//!
//! Output is limited to one page. `Foldable` marks a part that may be left out, and its number is its *rank*: a higher
//! one is left out sooner. A hidden `Item` is counted in a line such as `... 7 more`, and a hidden `Detail` is not.

use std::collections::HashMap;
use std::io::{self, Write};

use super::{JsonReport, Report as _, RunLine, TextReport, write_plan_lines};
use crate::check::report::HostReport;
use crate::check::verdict::{StartVerdict, StartupImpact, Urgency};
use crate::cli::output::{self, Align, Foldable, Style, Table, heading, paragraph};
use crate::engine::Reading;
use crate::host::HostBrokerState;
use crate::log::Severity;
use crate::ops::next_step::Proposal;
use crate::ops::offline::repeated_options;
use crate::ops::{Context, Exit, OpError};
use crate::plan::OnLoss;
use crate::plan::loss::LossAccount;
use crate::plan::preflight::Problem;
use crate::present::account;
use crate::present::broker_verdict::{health_headline, start_headline};
use crate::present::findings::{FindingLayout, FindingRow, Occasion, printable, sections};
use crate::present::offline::repair_options::{PartitionRepairs, option_name};
use crate::present::route::{hint_text, risk, total_lines};
use crate::present::startup::last_stop::LastStop;
use crate::present::status::{ShutdownState, StatusLogDir};
use crate::present::text::{bytes, count};
use crate::present::volumes::filled_text;
use crate::route::next_step::NextStep;
use crate::terms::{CommandLine, Order};

/// A row's subject is its first column, such as a partition's name. A longer one gets a line of its own.
const MAX_SUBJECT_WIDTH: usize = 26;

/// The rank of the route's totals. It is high, so that a full page drops them before the findings that lose records.
const TOTALS_RANK: usize = 8;

/// For how many partitions the repair options are listed without `--verbose`.
const MAX_REPAIR_TABLES: usize = 1;

pub(in crate::cli) fn finding_layout() -> FindingLayout {
    if output::verbose() { FindingLayout::Verbose } else { FindingLayout::Brief }
}

pub(in crate::cli) fn verdict_style(verdict: StartVerdict) -> Style {
    match verdict {
        StartVerdict::DoNotStart => Style::Danger,
        StartVerdict::StartWithCare => Style::Warning,
        StartVerdict::SafeToStart => Style::Good,
    }
}

pub(in crate::cli) fn worst_style(problems: &[Problem]) -> Style {
    let worst = problems.iter().map(StartupImpact::of).min();
    impact_style(worst.unwrap_or(StartupImpact::Note))
}

fn impact_style(impact: StartupImpact) -> Style {
    match impact {
        StartupImpact::Fatal | StartupImpact::DataLoss => Style::Danger,
        StartupImpact::Damage | StartupImpact::Warning | StartupImpact::Unchecked => Style::Warning,
        StartupImpact::Note => Style::Good,
    }
}

/// Returns the verdict on a stopped broker, or the health of a running one, with its color.
pub(in crate::cli) fn styled_headline(report: &HostReport) -> (Style, String) {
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
    report.nearly_full_volume().map_or(Ok(()), |volume| write_verdict_note(out, Style::Warning, &filled_text(volume)))
}

/// Prints the diagnoses that the verdict does not show, each after an empty line.
pub(in crate::cli) fn write_diagnoses(out: &mut dyn Write, report: &HostReport, next: &NextStep) -> io::Result<()> {
    for (index, diagnosis) in report.other_diagnoses(next).enumerate() {
        Foldable::Item(index).write(out, |out| {
            writeln!(out)?;
            let code = output::dim(format!("[{}]", diagnosis.code));
            paragraph(out, 0, format!("{} {code}", printable(&diagnosis.reason)))?;
            if diagnosis.step() != *next {
                paragraph(out, 2, printable(&diagnosis.step_text()))?;
            }
            Ok(())
        })?;
    }
    Ok(())
}

pub(in crate::cli) fn write_verdict(out: &mut dyn Write, style: Style, text: &str) -> io::Result<()> {
    output::verdict::write(out, style, printable(text))
}

/// Prints a sentence that adds to the verdict.
pub(in crate::cli) fn write_verdict_note(out: &mut dyn Write, style: Style, text: &str) -> io::Result<()> {
    paragraph(out, 0, style.paint(printable(text)))
}

/// Prints why the broker stopped, unless a finding shows that.
pub(in crate::cli) fn write_last_stop(out: &mut dyn Write, stop: Option<&LastStop>) -> io::Result<()> {
    stop.and_then(LastStop::text_unless_reported).map_or(Ok(()), |text| write_verdict_note(out, Style::Plain, text))
}

/// Prints one section for each impact that occurs, each after an empty line.
pub(in crate::cli) fn write_findings(
    out: &mut dyn Write,
    problems: &[Problem],
    occasion: Occasion,
    layout: FindingLayout,
) -> io::Result<()> {
    for (index, section) in sections(problems, occasion, layout).iter().enumerate() {
        writeln!(out)?;
        if !section.rows.is_empty() {
            let style = match section.impact {
                StartupImpact::Note => Style::Heading,
                impact => impact_style(impact),
            };
            writeln!(out, "{}", style.paint(&section.title))?;
            write_rows(out, &section.rows, index)?;
        }
        if let Some(hidden) = &section.hidden_text {
            paragraph(out, 0, output::dim(hidden))?;
        }
    }
    Ok(())
}

/// Prints the rows of a section. Each repetition of a code ranks like a row three sections further down, so a full page
/// leaves out repetitions first.
fn write_rows(out: &mut dyn Write, rows: &[FindingRow], section_rank: usize) -> io::Result<()> {
    let widths = rows.iter().map(|row| output::width(&row.subject));
    let subject_width = widths.filter(|width| *width <= MAX_SUBJECT_WIDTH).max().unwrap_or(0).max(2);
    let indent = subject_width + 4;
    let mut rows_per_code = HashMap::<&str, usize>::new();
    let mut ranked = Vec::new();
    for row in rows {
        let earlier_rows = rows_per_code.entry(&row.code).or_default();
        ranked.push((section_rank + 3 * *earlier_rows, row));
        *earlier_rows += 1;
    }
    ranked.order_by_key(|(rank, _)| *rank);
    for (rank, row) in ranked {
        let text = format!("{} {}", row.text, output::dim(format!("[{}]", row.code)));
        Foldable::Item(rank).write(out, |out| {
            if let Some(padding) = subject_width.checked_sub(output::width(&row.subject)) {
                let prefix = format!("  {}{}  ", row.subject, " ".repeat(padding));
                output::hanging_paragraph(out, prefix, text)?;
            } else {
                writeln!(out, "  {}", row.subject)?;
                paragraph(out, indent, text)?;
            }
            Foldable::Detail(2).write(out, |out| row.details.iter().try_for_each(|line| paragraph(out, indent, line)))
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

/// Prints the next step after an empty line. The options that selected this broker are added to `command`.
pub(in crate::cli) fn write_next_command(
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
        None => output::next_advice(out, printable(&text)),
    }
}

/// Prints a loss account after an empty line, unless it has no entry.
pub(in crate::cli) fn write_loss_account(out: &mut dyn Write, loss: &LossAccount) -> io::Result<()> {
    if loss.entries.is_empty() {
        return Ok(());
    }
    let lines = if output::verbose() { account::detail_lines(loss) } else { account::summary_lines(loss) };
    writeln!(out, "\n{}", heading("Records lost if the broker starts now"))?;
    write_plan_lines(out, &lines)
}

pub(in crate::cli) fn write_log_dirs(
    out: &mut dyn Write,
    dirs: &[StatusLogDir],
    broker_state: &HostBrokerState,
    reading: Reading,
) -> io::Result<()> {
    let is_running = matches!(broker_state, HostBrokerState::Running { .. });
    let scan_heading = if is_running {
        "SCAN AFTER CRASH"
    } else if reading == Reading::Structure {
        // No batch was read, so the figure assumes no damage. Kafka would stop reading at a corrupt batch.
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
            _ if broker_state.is_offline(dir.dir.as_ref()) => output::danger("offline"),
            _ if is_running => Style::Plain.paint("in use"),
            ShutdownState::Clean if dir.is_recovered => output::good("recovered"),
            ShutdownState::Clean => output::good("clean"),
            ShutdownState::Unclean => output::warning("unclean"),
        };
        // `shown` leaves out the metadata log. `logs` and `bytes` only tell whether the totals are known.
        let (partitions, size) = dir.shown;
        let totals = [dir.logs.map(|_| count(partitions)), dir.bytes.map(|_| bytes(size)), dir.scan_bytes.map(bytes)];
        let mut cells = vec![printable(&dir.dir), state.to_string()];
        cells.extend(totals.map(|total| total.unwrap_or_else(|| "unknown".to_owned())));
        table.row(cells);
        let is_failed = matches!(dir.state, ShutdownState::Unreadable) || broker_state.is_offline(dir.dir.as_ref());
        // A full page leaves out the healthy log dirs before the failed ones.
        table.fold_last_row(Foldable::Item(if is_failed { 0 } else { 3 }));
    }
    writeln!(out)?;
    table.write(out)
}

/// Prints a warning for each record of the state dir that cannot be read, and returns the exit status for them.
pub(in crate::cli) fn report_unreadable_state(
    messages: &[String],
    json: bool,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    for text in messages {
        if json {
            let next = CommandLine::audit().to_string();
            JsonReport::new(out).write_broker_finding("state_unreadable", Severity::Warning, text, &next)?;
        } else {
            paragraph(out, 0, output::warning(text))?;
        }
    }
    Ok(if messages.is_empty() { Exit::Ok } else { Exit::Findings })
}

/// Prints the *route*, the steps back to a broker that serves, if there are several. The route's hints follow.
pub(in crate::cli) fn write_route(out: &mut dyn Write, next: &Proposal) -> io::Result<()> {
    let Some(outline) = &next.outline else {
        return Ok(());
    };
    if outline.has_several_steps() {
        writeln!(out, "\n{}", heading(format!("The way back ({})", risk(outline).0)))?;
        let mut table = Table::without_headings(&[Align::Right, Align::Left]).indented(2);
        for (index, step) in outline.listed_steps().enumerate() {
            let effect = if step.effect.is_empty() { String::new() } else { format!(" ({})", step.effect) };
            table.row(vec![(index + 1).to_string(), format!("{}{effect}", printable(&step.title))]);
        }
        table.write(out)?;
        Foldable::Detail(TOTALS_RANK).write(out, |out| write_plan_lines(out, &total_lines(outline)))?;
    }
    for hint in &outline.hints {
        let (text, command) = hint_text(hint, &next.next_step.options);
        Foldable::Detail(1).write(out, |out| {
            writeln!(out)?;
            output::hanging_paragraph(out, "Hint: ", printable(&text))?;
            command.map_or(Ok(()), |command| writeln!(out, "      {command}"))
        })?;
    }
    Ok(())
}

/// Prints the repair options of each partition, the one that loses the least first. `can_apply_rest` says whether the
/// plan has work for other partitions, which needs no decision.
pub(in crate::cli) fn write_repair_options(
    out: &mut dyn Write,
    repairs: &[PartitionRepairs],
    can_apply_rest: bool,
) -> io::Result<()> {
    let max = if output::verbose() { usize::MAX } else { MAX_REPAIR_TABLES };
    for partition in repairs.iter().take(max) {
        writeln!(out)?;
        paragraph(out, 0, heading(format!("Repair options for {}", partition.dir_name)))?;
        let columns = ["OPTION", "LOSES", "RESULT"].map(|name| (name, Align::Left));
        let mut table = Table::new(&columns).indented(2);
        // `Ask` is the option to decide later, which needs no row.
        for option in partition.options.iter().filter(|option| option.decision != OnLoss::Ask) {
            let result = match &option.outcome {
                Ok(text) => text.clone(),
                // This option is available with a clean shutdown marker, and `why` names the flag that writes one.
                Err(why) if option.needs_marker => why.clone(),
                Err(why) => format!("Not available. {why}"),
            };
            table.row(vec![option_name(option.decision).to_owned(), option.lost_text(), result]);
            if option.outcome.is_err() {
                table.fold_last_row(Foldable::Detail(2));
            }
        }
        table.write(out)?;
    }
    writeln!(out)?;
    if let hidden @ 1.. = repairs.len().saturating_sub(max) {
        paragraph(out, 0, format!("--verbose shows the options of {hidden} more."))?;
    }
    let hint_for_all = if repairs.len() > 1 { ", or --decide rest=best" } else { "" };
    let hint_on_apply =
        if can_apply_rest { " With --apply and no decision, krescue recovers only the other partitions." } else { "" };
    paragraph(out, 0, format!("Choose with --decide PARTITION=OPTION{hint_for_all}.{hint_on_apply}"))
}
