//! The text of `volumes`.

use std::io::{self, Write};

use crate::cli::output::{self, Align, Style, Table};
use crate::cli::report::{Report as _, TextReport};
use crate::log::{Finding, Severity};
use crate::plan::volumes::{DirState, Pressure, VolumeRow};
use crate::present::pressure::worst_text;
use crate::present::text::{bytes, plural};
use crate::present::volumes::{self, NEARLY_FULL};

/// Writes the answer, a table of the log dirs, and the contents and findings of each.
pub(crate) fn write_volumes(
    out: &mut dyn Write,
    dirs: &[(&VolumeRow, Vec<Finding>)],
    pressures: &[Pressure],
    is_stopped: bool,
) -> io::Result<()> {
    let worst = |findings: &[Finding]| findings.iter().map(|finding| finding.severity).max();
    let rows: Vec<&VolumeRow> = dirs.iter().map(|(row, _)| *row).collect();
    let troubled = dirs.iter().filter(|(_, findings)| worst(findings) > Some(Severity::Routine));
    let troubled: Vec<&VolumeRow> = troubled.map(|(row, _)| *row).collect();
    let filling = worst_text(&rows, pressures);
    let style = match dirs.iter().filter_map(|(_, findings)| worst(findings)).max() {
        None | Some(Severity::Routine) if filling.is_some() => Style::Warning,
        None | Some(Severity::Routine) => Style::Good,
        Some(Severity::Warning) => Style::Warning,
        Some(Severity::Loss | Severity::Fatal) => Style::Danger,
    };
    let headline = match filling {
        Some(filling) if troubled.is_empty() || rows.iter().any(|row| row.is_exhausted()) => filling,
        Some(filling) => format!("{} {filling}", volumes::headline(&rows, &troubled)),
        None => volumes::headline(&rows, &troubled),
    };
    output::verdict::write(out, style, headline)?;
    writeln!(out)?;
    write_overview(out, &rows)?;
    let mut hidden = 0;
    for (row, findings) in dirs {
        write_contents(out, row, pressures.iter().find(|pressure| pressure.holds(&row.facts.dir)), is_stopped)?;
        for finding in findings {
            if finding.severity > Severity::Routine || is_nearly_full(row) || output::verbose() {
                let mut finding = finding.clone();
                // The last line has a command that can be pasted.
                if row.full_finding().as_ref() == Some(&finding) && is_nearly_full(row) {
                    finding.next.clear();
                }
                TextReport::new(out).finding(Some(&row.facts.dir), None, &finding)?;
            } else {
                hidden += 1;
            }
        }
    }
    if hidden > 0 {
        let notes = plural(hidden, "harmless note is", "harmless notes are");
        writeln!(out, "\n{}", output::dim(format!("{notes} hidden. Add --verbose to see all.")))?;
    }
    Ok(())
}

fn is_nearly_full(row: &VolumeRow) -> bool {
    let space = row.facts.space;
    space.is_some_and(|space| space.used_percent() >= NEARLY_FULL)
}

fn write_overview(out: &mut dyn Write, rows: &[&VolumeRow]) -> io::Result<()> {
    let mut table = Table::new(&[
        ("LOG DIR", Align::Left),
        ("STATE", Align::Left),
        ("USED", Align::Left),
        ("FREE", Align::Right),
        ("SIZE", Align::Right),
    ]);
    for row in rows {
        let space = row.facts.space;
        let style = match row.state {
            DirState::Online => Style::Plain,
            DirState::Cordoned | DirState::Unknown => Style::Warning,
            _ => Style::Danger,
        };
        // The percentage is rounded up, as `df` does it.
        let used = space.map(|space| output::usage_bar(space.used_percent(), 100));
        table.row(vec![
            row.facts.dir.display().to_string(),
            style.paint(row.state.label()).to_string(),
            used.unwrap_or_else(|| volumes::UNKNOWN.to_owned()),
            volumes::known(space.map(|space| space.free)),
            volumes::known(space.map(|space| space.total)),
        ]);
    }
    table.write(out)
}

fn write_contents(
    out: &mut dyn Write,
    row: &VolumeRow,
    pressure: Option<&Pressure>,
    is_stopped: bool,
) -> io::Result<()> {
    let facts = &row.facts;
    let mount = facts.fs_type.as_ref().zip(facts.mount_point.as_ref());
    let mount = mount.map(|(fs, path)| format!(" ({fs}, mounted on {})", path.display()));
    let dir = output::heading(facts.dir.display());
    writeln!(out, "\n{dir}{}", mount.unwrap_or_default())?;
    let mut table = Table::without_headings(&[Align::Right, Align::Left]).indented(2);
    for (size, text) in volumes::contents(row) {
        table.row(vec![bytes(size), text]);
    }
    // Log dirs on one volume have the same figures for the volume.
    let has_own_volume = facts.space.is_some() && row.shares_with.is_none();
    if has_own_volume {
        let text = "other files on the whole volume, not Kafka's".to_owned();
        table.row(vec![volumes::known(row.foreign), text]);
    }
    table.write(out)?;
    if row.has_unreadable_parts() {
        let text = "Some files could not be read, so these sizes are incomplete.";
        output::paragraph(out, 2, output::warning(text))?;
    }
    if has_own_volume {
        output::paragraph(out, 2, output::lines(volumes::growth(row, pressure, is_stopped)))?;
    }
    for sentence in volumes::details(row) {
        output::detail(out, format!("  {sentence}"))?;
    }
    Ok(())
}
