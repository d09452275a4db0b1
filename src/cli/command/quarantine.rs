//! `quarantine`: lists and deletes the backups of applied plans, and saves deleted segments.

use super::findings::write_next;
use std::collections::BTreeSet;
use std::io::{self, Write};

use nix::sys::signal::{SigSet, Signal};

use crate::cli::args::{LsArgs, PurgeArgs, SaveArgs};
use crate::cli::confirm::{self, check_answer};
use crate::cli::output::{self, Align, Table, name_some, paragraph};
use crate::cli::report::{BackupLine, JsonReport, Line, MAX_NAMES};
use crate::disk::DeletedSegment;
use crate::engine::{JobOutcome, PlanBackup, purge_backup};
use crate::ops::deleted::save::save;
use crate::ops::offline::gate::check_may_change;
use crate::ops::offline::{backups, location_options, undo_command};
use crate::ops::{Context, Exit, OpError, clock};
use crate::present::command_line::short_hash;
use crate::present::text::{age, bytes, plural, topic_list, with_period};
use crate::terms::{CommandLine, shell};

pub(in crate::cli) fn quarantine_ls(context: &Context, args: &LsArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let state_dir = &context.state_dir()?.value;
    let plans = backups::select(context, None, None)?;
    if args.json {
        let mut report = JsonReport::new(out);
        for kept in &plans {
            report.line(&Line::Kept(line(context, kept, false)))?;
        }
        return Ok(Exit::Ok);
    }
    let Some(newest) = plans.last() else {
        paragraph(out, 0, format!("The plans in {} have no backups.", state_dir.display()))?;
        return Ok(Exit::Ok);
    };
    writeln!(out, "The quarantine holds {}.\n", total_text(&plans))?;
    write_table(context, &plans, out)?;
    writeln!(out)?;
    if let Some(kept) = plans.iter().rfind(|kept| kept.why_not.is_none()) {
        writeln!(out, "To undo a plan:     {}", output::command(undo_command(context, &kept.plan)))?;
    }
    let oldest = short_hash(&plans.first().unwrap_or(newest).plan);
    let purge = CommandLine::quarantine_purge().plan(oldest).with(&location_options(context)).to_string();
    writeln!(out, "To delete a backup: {}", output::command(purge))?;
    Ok(Exit::Ok)
}

pub(in crate::cli) fn quarantine_purge(
    context: &Context,
    args: &PurgeArgs,
    is_dry_run: bool,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    if !is_dry_run {
        let yes_to_all = context.settings.policy.forbids_yes_to_all();
        check_may_change(context, "quarantine purge", yes_to_all.filter(|_| args.yes_to_all))?;
        if !args.yes_to_all {
            check_answer()?;
        }
    }
    let state_dir = &context.state_dir()?.value;
    let prefix = args.plan.as_ref().map(|hash| hash.0.as_str());
    let plans = backups::select(context, prefix, args.older_than)?;
    if plans.is_empty() {
        if !args.json {
            writeln!(out, "Nothing to purge: no backup is that old.")?;
        }
        return Ok(Exit::Ok);
    }
    let total = total_text(&plans);
    if !args.json {
        writeln!(out, "This deletes {total} for good.\n")?;
        write_table(context, &plans, out)?;
        writeln!(out)?;
    }
    if is_dry_run {
        if args.json {
            for kept in &plans {
                JsonReport::new(out).line(&Line::Kept(line(context, kept, false)))?;
            }
        } else {
            writeln!(out, "Nothing was deleted. To delete, replace --dry-run with --apply.")?;
        }
        return Ok(Exit::Ok);
    }
    if !args.yes_to_all {
        out.flush()?;
        let size = bytes(plans.iter().map(PlanBackup::data_bytes).sum());
        let question = output::lines([
            "Without its backup, a plan cannot be undone.",
            &format!("Type \"{size}\" to delete {total}: "),
        ]);
        // Scripts that compute the phrase from `--json` get the sum of the file lengths.
        let lengths = bytes(plans.iter().map(|kept| kept.bytes).sum());
        confirm::ask_for_any(&question, &[&size, &lengths])?;
    }
    let who = context.who();
    for kept in &plans {
        let at = clock::now();
        purge_backup(state_dir, kept, (&who, at), &context.settings.policy)?;
        if args.json {
            JsonReport::new(out).line(&Line::Kept(line(context, kept, true)))?;
        }
    }
    if !args.json {
        writeln!(out, "Deleted {total}.")?;
    }
    Ok(Exit::Ok)
}

pub(in crate::cli) fn quarantine_save(
    context: &Context,
    args: &SaveArgs,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    // This process soon has the last copy, so a lost terminal must not end it.
    let _ = SigSet::from(Signal::SIGHUP).thread_block();
    let saved = save(context, args.topic.as_deref(), |size| {
        if !args.json {
            let _ = writeln!(out, "The files are open. Copying {}: do not interrupt this.", bytes(size));
            let _ = out.flush();
        }
    })?;
    let exit = if saved.failures.is_empty() { Exit::Ok } else { Exit::Failed };
    let partitions = saved.segments.iter().filter_map(|it| it.dir_name().partition().cloned());
    let topics: BTreeSet<_> = partitions.map(|it| it.topic).collect();
    let size: u64 = saved.segments.iter().map(|it| it.stat.len).sum();
    if args.json {
        let line = serde_json::json!({
            "kind": "saved", "plan": saved.id, "dir": saved.dir.to_string_lossy(), "topics": topics,
            "files": saved.segments.len(), "bytes": size, "failures": saved.failures,
        });
        writeln!(out, "{line}")?;
        return Ok(exit);
    }
    saved.failures.iter().for_each(output::warn);
    if topics.is_empty() {
        return Err(OpError::failed("no segment was saved"));
    }
    let count = plural(saved.segments.len() as u64, "segment", "segments");
    let names = topic_list(topics.iter().map(String::as_str));
    paragraph(out, 0, format!("Saved {count} ({}) of {names}.", bytes(size)))?;
    let topic_of = |it: &DeletedSegment| it.dir_name().partition().map(|it| it.topic.clone());
    let (removed, deleted): (Vec<_>, Vec<_>) = saved.segments.iter().partition(|it| it.is_served());
    let removed: BTreeSet<_> = removed.into_iter().filter_map(topic_of).collect();
    if !removed.is_empty() {
        let (names, options) = (topic_list(removed.iter().map(String::as_str)), location_options(context));
        let text = format!(
            "Unless another replica is in sync, copy the segments of {names} back once the broker is stopped. This then prints the command: {}",
            CommandLine::preflight().with(&options)
        );
        paragraph(out, 0, text)?;
    }
    let Some(largest) = deleted.into_iter().max_by_key(|it| it.stat.len).and_then(topic_of) else {
        write_next(out, context, "Check whether the broker may stop now:", CommandLine::status())?;
        return Ok(exit);
    };
    let topic = shell::name_argument(&largest);
    writeln!(out)?;
    let text = "Repeat this on the other brokers now. Then export each topic:";
    output::next_command(out, text, CommandLine::export().from(&saved.dir).target(topic).to_string())?;
    Ok(exit)
}

fn line(context: &Context, kept: &PlanBackup, purged: bool) -> BackupLine {
    BackupLine {
        plan: kept.plan.clone(),
        at: kept.at.rfc3339(),
        age_s: backups::age_seconds(context, kept),
        who: kept.who.to_string(),
        dir: kept.dir.display().to_string(),
        bytes: kept.bytes,
        files: kept.files,
        partitions: kept.partitions.clone(),
        state: state(kept),
        can_undo: kept.why_not.is_none() && !purged,
        why_not: kept.why_not.clone(),
        purged,
    }
}

fn state(kept: &PlanBackup) -> &'static str {
    match &kept.ended {
        None => "killed",
        Some(JobOutcome::Done) => "done",
        Some(JobOutcome::DoneButLeft { .. }) => "done_but_left",
        Some(JobOutcome::Stopped) => "stopped",
        Some(JobOutcome::Failed { .. }) => "failed",
        Some(JobOutcome::Refused { .. }) => "refused",
    }
}

/// Returns the number and the size of backups: `2 backups (1.20 MiB)`.
fn total_text(plans: &[PlanBackup]) -> String {
    let size = bytes(plans.iter().map(PlanBackup::data_bytes).sum());
    format!("{} ({size})", plural(plans.len() as u64, "backup", "backups"))
}

fn write_table(context: &Context, plans: &[PlanBackup], out: &mut dyn Write) -> io::Result<()> {
    let mut table = Table::new(&[
        ("PLAN", Align::Left),
        ("APPLIED", Align::Left),
        ("BY", Align::Left),
        ("SIZE", Align::Right),
        ("PARTITIONS", Align::Left),
    ]);
    for kept in plans {
        table.row(vec![
            short_hash(&kept.plan).to_owned(),
            age(kept.at, context.now),
            kept.who.to_string(),
            bytes(kept.data_bytes()),
            name_some(&kept.partitions, MAX_NAMES),
        ]);
        if !matches!(kept.ended, Some(JobOutcome::Done | JobOutcome::DoneButLeft { .. })) {
            table.under(format!("  The job did not finish ({}).", state(kept)));
        }
        if let Some(why) = &kept.why_not {
            table.under(with_period(&format!("  Cannot be undone: {why}")));
        }
    }
    table.write(out)
}
