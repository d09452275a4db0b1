//! Prints the status of one broker for people.

use std::io::{self, Write};

use crate::check::health::controller::{ControllerSample, MemberRole, MemberState};
use crate::cli::output::{self, Align, Fold, Style, Table};
use crate::cli::report::RunLine;
use crate::cli::report::findings::{
    headline, layout, write_account, write_answer, write_diagnoses, write_filled_volume, write_findings,
    write_last_stop, write_log_dirs, write_provenance, write_verdict,
};
use crate::engine::Reading;
use crate::host::Host;
use crate::ops::status::StatusReport;
use crate::present::controller::{MEMBER_COLUMNS, leader_text, log_rows, member_cells};
use crate::present::findings::{Occasion, printable};
use crate::present::health::unreachable_text;
use crate::present::status::Status;

/// Prints the verdict, the broker's state, its log dirs, the problems and the known loss.
pub(super) fn write_status(out: &mut dyn Write, host: &Host, report: &StatusReport, run: &RunLine) -> io::Result<()> {
    let status = &report.status;
    let (style, verdict) = headline(&report.host);
    write_verdict(out, style, &verdict)?;
    write_answer(out, Style::Plain, &report.state_text)?;
    if let Some(text) = report.host.health.as_ref().and_then(unreachable_text) {
        write_answer(out, Style::Plain, &text)?;
    }
    write_filled_volume(out, &report.host)?;
    write_last_stop(out, report.host.last_stop.as_ref())?;
    match report.host.controller() {
        Some(sample) => write_controller(out, sample)?,
        None => write_log_dirs(out, &status.dirs, &host.presence, Reading::Structure)?,
    }
    write_diagnoses(out, &report.host)?;
    write_findings(out, &report.problems, Occasion::Startup, layout())?;
    if status.verdict.is_some() {
        write_account(out, &report.host.loss)?;
    }
    write_work(out, status)?;
    write_provenance(out, run)?;
    // The sample of a controller has newer facts about its metadata.
    let metadata = if status.controller.is_none() { status.metadata.as_ref() } else { None };
    for line in metadata.into_iter().flat_map(|metadata| &metadata.text).chain(&status.not_seen) {
        output::detail(out, printable(line))?;
    }
    Ok(())
}

/// Prints the quorum and the metadata log. The observers that are in sync need `--verbose`.
fn write_controller(out: &mut dyn Write, sample: &ControllerSample) -> io::Result<()> {
    let aligns = [Align::Left, Align::Left, Align::Left, Align::Right, Align::Right, Align::Left];
    let mut members = Table::new(&MEMBER_COLUMNS.into_iter().zip(aligns).collect::<Vec<_>>());
    for member in sample.members() {
        if member.role != MemberRole::Observer || member.state != MemberState::InSync || output::verbose() {
            members.row(member_cells(&member, sample.node).into());
        }
    }
    writeln!(out)?;
    members.write(out)?;
    output::paragraph(out, 0, leader_text(sample))?;
    let Some(log) = &sample.log else {
        return Ok(());
    };
    writeln!(out, "\nMetadata log")?;
    let mut facts = Table::without_headings(&[Align::Left, Align::Left]).indented(2);
    for (label, value) in log_rows(log, sample.at) {
        facts.row(vec![label.to_owned(), value]);
    }
    facts.write(out)
}

/// Prints the jobs and the changes to running clusters that are not finished.
fn write_work(out: &mut dyn Write, status: &Status) -> io::Result<()> {
    let running = status.running_jobs.iter();
    let mut lines: Vec<String> = running.map(|id| format!("Job {id} is running.")).collect();
    lines.extend(status.killed_job.iter().chain(&status.in_force).cloned());
    if !lines.is_empty() {
        writeln!(out, "\n{}", output::warning("Unfinished work"))?;
    }
    for (index, line) in lines.iter().enumerate() {
        Fold::Item(index).write(out, |out| output::paragraph(out, 2, line))?;
    }
    Ok(())
}
