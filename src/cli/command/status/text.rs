//! Prints the status of one broker for people.

use std::io::{self, Write};

use crate::cli::command::findings::{
    headline, layout, write_account, write_answer, write_diagnoses, write_filled_volume, write_findings,
    write_last_stop, write_provenance,
};
use crate::cli::output::Fold;
use crate::cli::output::{self, Align, Style, Table};
use crate::cli::report::RunLine;
use crate::engine::Reading;
use crate::host::{Host, Presence};
use crate::ops::status::StatusReport;
use crate::present::findings::{Occasion, printable};
use crate::present::health::unreachable_text;
use crate::present::status::{ShutdownState, Status, StatusLogDir};
use crate::present::text::{bytes, count};

/// Prints the verdict, the broker's state, its log dirs, the problems and the known loss.
pub(super) fn write_status(out: &mut dyn Write, host: &Host, report: &StatusReport, run: &RunLine) -> io::Result<()> {
    let status = &report.status;
    let (style, verdict) = headline(&report.host);
    write_answer(out, style, &verdict)?;
    write_answer(out, Style::Plain, &report.state_text)?;
    if let Some(text) = report.host.health.as_ref().and_then(unreachable_text) {
        write_answer(out, Style::Plain, &text)?;
    }
    write_filled_volume(out, &report.host)?;
    write_last_stop(out, report.host.last_stop.as_ref())?;
    write_log_dirs(out, &status.dirs, &host.presence, Reading::Structure)?;
    write_diagnoses(out, &report.host)?;
    write_findings(out, &report.problems, Occasion::Startup, layout())?;
    if status.verdict.is_some() {
        write_account(out, &report.host.loss)?;
    }
    write_work(out, status)?;
    write_provenance(out, run)?;
    let metadata = status.metadata.iter().flat_map(|it| &it.text);
    for line in metadata.chain(&status.not_seen) {
        output::detail(out, printable(line))?;
    }
    Ok(())
}

/// Prints the table of log dirs, after an empty line.
pub(in crate::cli::command) fn write_log_dirs(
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
