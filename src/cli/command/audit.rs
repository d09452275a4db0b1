//! `audit`: lists who changed what.

use std::io::{self, Write};

use clap::Args as ClapArgs;
use jiff::tz::TimeZone;

use crate::cli::args::value::{HashPrefix, parse_hash};
use crate::cli::output::{self, heading, name_some, paragraph};
use crate::cli::report::{JsonReport, write_lines};
use crate::engine::{AuditAction, AuditRecord, read_audit_records};
use crate::ops::{Context, Exit, OpError};
use crate::present::account;
use crate::present::audit::{action_text, group_heading, is_same_group, step_text};
use crate::present::partition_text::{MAX_NAMES, partition_count};
use crate::present::text::plural;

pub(super) const HELP: &str = "\
== audit
Lists every apply, undo, purge and refusal that is recorded in the state dir.

Examples:
  krescue audit
  krescue audit --plan 7f3a91c2 --json
";

#[derive(Debug, ClapArgs)]
pub(crate) struct AuditArgs {
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Show only this plan (8 or more hex digits of its hash)
    #[arg(long, value_name = "HASH", value_parser = parse_hash)]
    pub plan: Option<HashPrefix>,
}

pub(in crate::cli) fn audit(context: &Context, args: &AuditArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let state_dir = &context.state_dir()?.value;
    let (mut entries, damaged) = read_audit_records(state_dir)?;
    if let Some(wanted) = &args.plan {
        entries.retain(|AuditRecord { entry, .. }| {
            let mut plans = [&entry.plan, &entry.undoes].into_iter().flatten();
            plans.any(|plan| plan.starts_with(&wanted.0))
        });
    }
    let state_dir = state_dir.display();
    let warning = (damaged > 0).then(|| {
        format!(
            "The audit log in {state_dir} is incomplete: {} cannot be read. A write was interrupted, or the file was edited.",
            plural(damaged, "line", "lines")
        )
    });
    if args.json {
        let mut report = JsonReport::new(out);
        for entry in &entries {
            report.line_of("audit", entry)?;
        }
        // Programs expect only audit entries on standard output.
        if let Some(warning) = warning {
            output::warn(warning);
        }
        return Ok(Exit::Ok);
    }
    match (warning, &args.plan) {
        (Some(warning), _) => paragraph(out, 0, output::warning(warning))?,
        _ if !entries.is_empty() => {}
        (None, Some(plan)) => {
            paragraph(out, 0, format!("The audit log in {state_dir} has no entry for plan {}.", plan.0))?;
        }
        (None, None) => paragraph(out, 0, format!("The audit log in {state_dir} has no entries."))?,
    }
    write_entries(out, &entries)?;
    Ok(Exit::Ok)
}

fn write_entries(out: &mut dyn Write, entries: &[AuditRecord]) -> io::Result<()> {
    let zone = TimeZone::system();
    let groups: Vec<&[AuditRecord]> = entries.chunk_by(|a, b| is_same_group(&a.entry, &b.entry)).collect();
    if !groups.is_empty() {
        let actions = plural(groups.len() as u64, "action is", "actions are");
        writeln!(out, "{actions} in the audit log, oldest first.")?;
    }
    let mut has_files = false;
    for group in groups {
        if let Some(first) = group.first() {
            writeln!(out)?;
            paragraph(out, 0, heading(group_heading(&first.entry, &zone)))?;
        }
        has_files |= write_partitions(out, group)?;
        for AuditRecord { entry, loss_account, broker_login } in group {
            if !matches!(entry.act, AuditAction::Log { .. }) {
                paragraph(out, 2, action_text(&entry.act, output::verbose()))?;
            }
            if let Some(user) = broker_login {
                paragraph(out, 2, format!("Sent with the broker's login, as {user}."))?;
            }
            if let Some(loss) = loss_account.as_ref().filter(|loss| !loss.entries.is_empty()) {
                let lines = if output::verbose() { account::detail_lines(loss) } else { account::lines(loss) };
                write_lines(out, &lines)?;
            }
        }
    }
    if has_files && !output::verbose() {
        writeln!(out, "\nShow each changed file with --verbose.")?;
    }
    Ok(())
}

/// Prints the partitions that one job changed, and returns whether there are any.
fn write_partitions(out: &mut dyn Write, group: &[AuditRecord]) -> io::Result<bool> {
    let mut names = Vec::new();
    for AuditRecord { entry, .. } in group {
        let AuditAction::Log { partition, steps, lost_offsets, .. } = &entry.act else {
            continue;
        };
        names.push(partition);
        if output::verbose() {
            paragraph(out, 2, action_text(&entry.act, output::verbose()))?;
            steps.iter().try_for_each(|step| paragraph(out, 4, step_text(step)))?;
        } else if !lost_offsets.is_empty() {
            paragraph(out, 2, action_text(&entry.act, false))?;
        }
    }
    if !names.is_empty() && !output::verbose() {
        let count = partition_count(names.len());
        paragraph(out, 2, format!("Changed {count}: {}.", name_some(&names, MAX_NAMES)))?;
    }
    Ok(!names.is_empty())
}
