//! `audit`: prints the audit log in the state dir, which records who changed what.

use std::io::{self, Write};

use clap::Args as ClapArgs;
use jiff::tz::TimeZone;

use crate::cli::args::value::{HashPrefix, parse_hash};
use crate::cli::output::{self, abridged_list, heading, paragraph};
use crate::cli::report::{JsonReport, write_plan_lines};
use crate::engine::{AuditAction, AuditRecord, read_audit_records};
use crate::ops::{Context, Exit, OpError};
use crate::present::account;
use crate::present::audit::{action_text, is_same_job, job_heading, step_text};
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
    let (mut records, damaged_lines) = read_audit_records(state_dir)?;
    if let Some(hash) = &args.plan {
        records.retain(|AuditRecord { entry, .. }| {
            let mut plans = [&entry.plan, &entry.undoes].into_iter().flatten();
            plans.any(|plan| plan.starts_with(&hash.0))
        });
    }
    let state_dir = state_dir.display();
    let warning = (damaged_lines > 0).then(|| {
        let lines = plural(damaged_lines, "line", "lines");
        let cause = "A write was interrupted, or the file was edited.";
        format!("The audit log in {state_dir} is incomplete: {lines} cannot be read. {cause}")
    });
    if args.json {
        let mut report = JsonReport::new(out);
        for record in &records {
            report.write_line_of_kind("audit", record)?;
        }
        // Programs expect only audit entries on standard output.
        if let Some(warning) = warning {
            output::warn(warning);
        }
        return Ok(Exit::Ok);
    }
    if let Some(warning) = warning {
        paragraph(out, 0, output::warning(warning))?;
    } else if records.is_empty() {
        let what = args.plan.as_ref().map_or_else(|| "entries".to_owned(), |plan| format!("entry for plan {}", plan.0));
        paragraph(out, 0, format!("The audit log in {state_dir} has no {what}."))?;
    }
    write_actions(out, &records)?;
    Ok(Exit::Ok)
}

/// Prints the records in groups. A group is one action, such as a job that changed many partitions.
fn write_actions(out: &mut dyn Write, records: &[AuditRecord]) -> io::Result<()> {
    let zone = TimeZone::system();
    let groups: Vec<&[AuditRecord]> = records.chunk_by(|a, b| is_same_job(&a.entry, &b.entry)).collect();
    if !groups.is_empty() {
        let actions = plural(groups.len() as u64, "action is", "actions are");
        writeln!(out, "{actions} in the audit log, oldest first.")?;
    }
    let mut has_changed_files = false;
    for group in groups {
        if let Some(first) = group.first() {
            writeln!(out)?;
            paragraph(out, 0, heading(job_heading(&first.entry, &zone)))?;
        }
        has_changed_files |= write_changed_partitions(out, group)?;
        for AuditRecord { entry, loss_account, broker_login } in group {
            if !matches!(entry.act, AuditAction::Log { .. }) {
                paragraph(out, 2, action_text(&entry.act, output::verbose()))?;
            }
            if let Some(user) = broker_login {
                paragraph(out, 2, format!("Sent with the broker's login, as {user}."))?;
            }
            if let Some(loss) = loss_account.as_ref().filter(|loss| !loss.entries.is_empty()) {
                let lines = if output::verbose() { account::detail_lines(loss) } else { account::summary_lines(loss) };
                write_plan_lines(out, &lines)?;
            }
        }
    }
    if has_changed_files && !output::verbose() {
        writeln!(out, "\nShow each changed file with --verbose.")?;
    }
    Ok(())
}

/// Prints the partitions that a group changed, and returns whether there are any. Without `--verbose`, only one that
/// lost offsets gets a line of its own.
fn write_changed_partitions(out: &mut dyn Write, group: &[AuditRecord]) -> io::Result<bool> {
    let mut names = Vec::new();
    for AuditRecord { entry, .. } in group {
        let AuditAction::Log { partition, steps, lost_offsets, .. } = &entry.act else {
            continue;
        };
        names.push(partition);
        if output::verbose() || !lost_offsets.is_empty() {
            paragraph(out, 2, action_text(&entry.act, output::verbose()))?;
        }
        if output::verbose() {
            steps.iter().try_for_each(|step| paragraph(out, 4, step_text(step)))?;
        }
    }
    if !names.is_empty() && !output::verbose() {
        let count = partition_count(names.len());
        paragraph(out, 2, format!("Changed {count}: {}.", abridged_list(&names, MAX_NAMES)))?;
    }
    Ok(!names.is_empty())
}
