//! Prints the steps of a route with their totals.

use std::io::{self, Write};

use super::plan::write_lines;
use crate::check::report::HostReport;
use crate::cli::output::{self, Align, Fold, Table};
use crate::present::findings::printable;
use crate::present::route::{hint_text, risk, totals};

/// On a full page, the findings that lose records come before the totals.
const TOTALS_RANK: usize = 8;

/// Prints the route after an empty line, as far as it says more than the next step.
pub(in crate::cli) fn write_route(out: &mut dyn Write, report: &HostReport) -> io::Result<()> {
    let Some(outline) = &report.outline else {
        return Ok(());
    };
    if outline.has_several_steps() {
        writeln!(out, "\n{}", output::heading(format!("The way back ({})", risk(outline).0)))?;
        let mut table = Table::without_headings(&[Align::Right, Align::Left]).indented(2);
        for (index, step) in outline.listed().enumerate() {
            let effect = if step.effect.is_empty() { String::new() } else { format!(" ({})", step.effect) };
            table.row(vec![(index + 1).to_string(), format!("{}{effect}", printable(&step.title))]);
        }
        table.write(out)?;
        Fold::Detail(TOTALS_RANK).write(out, |out| write_lines(out, &totals(outline)))?;
    }
    for hint in &outline.hints {
        let (text, command) = hint_text(hint, &report.next_step().options);
        Fold::Detail(1).write(out, |out| {
            writeln!(out)?;
            output::hanging(out, "Hint: ", printable(&text))?;
            command.map_or(Ok(()), |command| writeln!(out, "      {command}"))
        })?;
    }
    Ok(())
}
