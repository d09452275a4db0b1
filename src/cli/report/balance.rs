//! Prints how `krescue balance` would spread the data over the log dirs, for a running broker and for a stopped one.

use std::io::{self, Write};

use serde::Serialize;

use super::{JsonReport, Report as _, RunSummary};
use crate::cli::output::{self, Align, Foldable, Style, Table};
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::Exit;
use crate::plan::balance::DirBalance;
use crate::present::balance::BalanceReport;
use crate::present::text;

/// A log dir, from `balance`. The plan with the moves follows these lines.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) struct BalanceLine {
    dir: String,
    bytes: u64,
    /// What the log dir would hold if the data were spread exactly evenly.
    share: u64,
    /// What it holds after the moves. It holds `bytes` now.
    bytes_after: u64,
}

/// Writes the headline, the log dirs before and after the moves, and a warning for what the balance leaves out.
pub(crate) fn write_balance(out: &mut dyn Write, report: &BalanceReport, json: bool) -> io::Result<()> {
    let dirs = &report.balance.dirs;
    if json {
        let mut json = JsonReport::new(out);
        for dir in dirs {
            let DirBalance { bytes, share, bytes_after, .. } = *dir;
            json.write_line_of_kind(
                "balance",
                &BalanceLine { dir: dir.dir.display().to_string(), bytes, share, bytes_after },
            )?;
        }
        return report.left_out.iter().try_for_each(|text| {
            json.finding(None, None, &Finding::new(FindingCode::Volume, Severity::Warning, text))
        });
    }
    output::verdict::write(out, Style::Heading, report.headline())?;
    let mut table = Table::new(&[
        ("LOG DIR", Align::Left),
        ("NOW", Align::Right),
        ("AFTER", Align::Right),
        ("SHARE", Align::Right),
    ]);
    for dir in dirs {
        let [now, after, share] = [dir.bytes, dir.bytes_after, dir.share].map(text::bytes);
        table.row(vec![dir.dir.display().to_string(), now, after, share]);
        table.fold_last_row(Foldable::Item(1));
    }
    writeln!(out)?;
    table.write(out)?;
    for (index, text) in report.left_out.iter().enumerate() {
        let label = format!("{} ", output::warning("Warning:"));
        Foldable::Item(index).write(out, |out| output::hanging_paragraph(out, label, text))?;
    }
    Ok(())
}

/// Ends a run that has nothing to move, and returns its exit code.
pub(crate) fn end_without_moves(out: &mut dyn Write, report: &BalanceReport, json: bool) -> io::Result<Exit> {
    let exit = if report.balance.is_even_after_moves() && !report.lacks_dir { Exit::Ok } else { Exit::Findings };
    if json {
        JsonReport::new(out).end_without_plan(&RunSummary { exit, ..RunSummary::empty() })?;
    }
    Ok(exit)
}
