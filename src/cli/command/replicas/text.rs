//! The text output of `replicas`: the verdict, a table of replicas, the causes, and the next step.

use std::io::{self, Write};

use crate::check::step::NextStep;
use crate::cli::output::{self, Align, Style, Table};
use crate::cli::report::findings::write_next_step;
use crate::observe::cluster::ReplicaRow;
use crate::ops::cluster::next_step::HIDDEN_TOPICS;
use crate::present::replicas::report::ReplicaReport;
use crate::present::replicas::{self, UNKNOWN};
use crate::present::text::{count, offset, plural, sentence};
use crate::present::urgency::Urgency;

/// The number of replicas in the table without `--all` or `--verbose`.
const MAX_ROWS: usize = 30;
/// The number of causes that are listed without `--all` or `--verbose`.
const MAX_CAUSES: usize = 12;
/// The number of partitions that are named for one cause.
const MAX_NAMES: usize = 3;

type Cell = fn(&ReplicaRow) -> String;

/// The columns of the table. A column with no known value is left out.
const COLUMNS: [(&str, Align, Cell); 10] = [
    ("PARTITION", Align::Left, |row| row.partition.to_string()),
    ("BROKER", Align::Right, |row| row.broker.to_string()),
    ("LEADER", Align::Right, |row| replicas::ids(row.leader.as_slice())),
    ("ISR", Align::Left, |row| replicas::ids(&row.isr)),
    // Without a leader there is no lag, and only the ends compare the replicas.
    ("LOG END", Align::Right, |row| match (row.leader, row.log_end) {
        (Some(_), _) => "-".to_owned(),
        (None, end) => end.map_or_else(|| UNKNOWN.to_owned(), offset),
    }),
    ("LAG", Align::Right, replicas::lag_records),
    ("LAG BYTES", Align::Right, replicas::lag_bytes),
    ("LAG TIME", Align::Right, replicas::lag_time),
    ("RATE", Align::Right, replicas::bytes_rate),
    ("ETA", Align::Left, replicas::in_sync_in),
];

/// Writes the report. The table has the replicas that need attention, or every replica if `all` is set.
pub(super) fn write_report(report: &ReplicaReport, next: &NextStep, all: bool, out: &mut dyn Write) -> io::Result<()> {
    let rows: Vec<&ReplicaRow> = if all { report.rows.iter().collect() } else { report.rows_needing_attention() };
    let is_complete = all || output::verbose();
    let limit = |max| if is_complete { usize::MAX } else { max };
    write_verdict(report, out)?;
    write_table(&rows, limit(MAX_ROWS), out)?;
    write_causes(report, &rows, limit(MAX_CAUSES), out)?;
    write_quorum(report, out)?;
    let sample = &report.sample;
    let provenance = format!(
        "Sampled {} with {} in {} ms.",
        plural(sample.metadata.brokers.len() as u64, "broker", "brokers"),
        plural(sample.requests, "request", "requests"),
        count(sample.took_ms)
    );
    output::detail(out, provenance)?;
    if !report.hidden.is_empty() && next.code.as_deref() != Some(HIDDEN_TOPICS) {
        writeln!(out)?;
        output::hanging(out, "Fix: ", replicas::HIDDEN_TOPICS_REMEDY)?;
    }
    write_next_step(out, next)
}

fn write_verdict(report: &ReplicaReport, out: &mut dyn Write) -> io::Result<()> {
    let problems = report.problems();
    let Some((worst, others)) = problems.split_first() else {
        let totals = report.totals();
        if totals.replicas == 0 {
            return writeln!(out, "No replicas found.");
        }
        let text = format!(
            "{} {} of {}, all in sync.",
            output::good("HEALTHY:"),
            plural(totals.replicas, "replica", "replicas"),
            plural(totals.partitions, "partition", "partitions")
        );
        return output::verdict::write_styled(out, Style::Good, text);
    };
    let style = match worst.urgency {
        Urgency::Danger => Style::Danger,
        _ => Style::Warning,
    };
    let label = style.paint(format!("{}:", worst.label));
    output::verdict::write_styled(out, style, format!("{label} {}", worst.text))?;
    for problem in others {
        output::paragraph(out, 0, &problem.text)?;
    }
    let forecasts = report.rows.iter().filter_map(|row| report.forecast(row));
    match replicas::truncation_summary(forecasts) {
        Some(text) => output::paragraph(out, 0, text),
        None => Ok(()),
    }
}

fn write_table(rows: &[&ReplicaRow], limit: usize, out: &mut dyn Write) -> io::Result<()> {
    if rows.is_empty() {
        return Ok(());
    }
    let shown = rows.get(..limit).unwrap_or(rows);
    let mut columns = COLUMNS.to_vec();
    columns.retain(|(_, _, cell)| {
        let is_known = |row: &&ReplicaRow| !matches!(cell(row).as_str(), UNKNOWN | "-");
        shown.iter().any(is_known)
    });
    let headings: Vec<_> = columns.iter().map(|column| (column.0, column.1)).collect();
    let mut table = Table::new(&headings);
    for row in shown {
        table.row(columns.iter().map(|(_, _, cell)| cell(row)).collect());
    }
    writeln!(out)?;
    table.write(out)?;
    write_omitted(rows.len().saturating_sub(limit), out)
}

/// Writes each cause once for each broker, with the partitions that it affects. A remedy is written only once.
fn write_causes(report: &ReplicaReport, rows: &[&ReplicaRow], limit: usize, out: &mut dyn Write) -> io::Result<()> {
    let notes = rows.iter().flat_map(|row| {
        let notes = report.notes(row).into_iter();
        notes.map(move |note| (*row, note))
    });
    let groups = output::group_by(notes, |(row, note)| (row.broker, note.clone()));
    let mut remedies = Vec::new();
    let mut last_heading = String::new();
    for ((broker, note), members) in groups.iter().take(limit) {
        let names = output::name_some(members.iter().map(|(row, _)| &row.partition), MAX_NAMES);
        let heading = format!("On broker {broker}: {names}");
        if heading != last_heading {
            writeln!(out)?;
            output::paragraph(out, 0, &heading)?;
            last_heading = heading;
        }
        output::paragraph(out, 2, sentence(&note.text))?;
        if let Some(remedy) = note.remedy.filter(|remedy| !remedies.contains(remedy)) {
            remedies.push(remedy);
            output::hanging(out, "  Fix: ", remedy)?;
        }
    }
    write_omitted(groups.len().saturating_sub(limit), out)
}

fn write_omitted(omitted: usize, out: &mut dyn Write) -> io::Result<()> {
    if omitted == 0 {
        return Ok(());
    }
    let text = format!("{} more. Show them with --verbose.", count(omitted as u64));
    writeln!(out, "{}", output::dim(text))
}

/// Writes the controller quorum if a voter is missing, and otherwise only with `--verbose`.
fn write_quorum(report: &ReplicaReport, out: &mut dyn Write) -> io::Result<()> {
    let Some(quorum) = &report.quorum else {
        return Ok(());
    };
    let fetching = quorum.current_voters();
    if fetching.is_none_or(|voters| voters.len() == quorum.voters.len()) {
        return output::detail(out, replicas::quorum(quorum));
    }
    writeln!(out)?;
    output::paragraph(out, 0, replicas::quorum(quorum))
}
