//! `quarantine`: lists and deletes the backups of applied plans, and saves deleted segments.

use std::collections::BTreeSet;
use std::io::{self, Write};

use clap::{Args as ClapArgs, Subcommand};
use nix::sys::signal::{SigSet, Signal};
use serde::Serialize;

use crate::cli::args::GlobalArgs;
use crate::cli::args::value::{HashPrefix, parse_duration, parse_hash};
use crate::cli::confirm::{self, check_answer};
use crate::cli::output::{self, Align, Table, name_some, paragraph};
use crate::cli::report::JsonReport;
use crate::cli::report::findings::write_next;
use crate::disk::DeletedSegment;
use crate::engine::{JobOutcome, PlanBackup, UndoOrder, purge_backup, undo_order};
use crate::ops::deleted::save::save;
use crate::ops::offline::gate::check_may_change;
use crate::ops::offline::{backups, location_options, undo_command};
use crate::ops::{Context, Exit, OpError, clock};
use crate::present::command_line::short_hash;
use crate::present::offline::review::undo_first_text;
use crate::present::partition_text::MAX_NAMES;
use crate::present::text::{age, bytes, plural, topic_list, with_period};
use crate::settings::{QuarantineSetting, SettingFlags, parse_rate};
use crate::terms::{CommandLine, shell};

pub(super) const HELP: &str = "\
== quarantine
Before krescue truncates, replaces or deletes data, it saves a backup in the
quarantine directory.

Examples:
  krescue quarantine ls
  krescue quarantine purge --older-than 30d
== quarantine ls
Examples:
  krescue quarantine ls
  krescue quarantine ls --json
== quarantine save
Saves the segments of a deleted topic, those that retention has just deleted,
and those that were removed under the running broker. It opens all of them
before it copies any, so only its start must be within Kafka's delay of 60 s.

Examples:
  krescue quarantine save orders
  krescue quarantine save --quarantine /mnt/spare

Exit codes:
  0  Every deleted segment was saved
  1  Some could not be saved
  2  Usage error
  4  None was found, space is lacking, or changes are forbidden
== quarantine purge
Examples:
  krescue quarantine purge --older-than 30d
  krescue quarantine purge --plan 7f3a91c2 --yes-to-all
";

/// The subcommands of `quarantine`.
#[derive(Debug, Subcommand)]
pub(crate) enum QuarantineCommand {
    /// List each plan's backup: age, size and whether it can be undone
    Ls(LsArgs),
    /// Delete backups. Their plans can no longer be undone
    Purge(PurgeArgs),
    /// Save deleted segments that still exist, for export
    Save(SaveArgs),
}

#[derive(Debug, ClapArgs)]
pub(crate) struct SaveArgs {
    /// Save only this topic or partition
    #[arg(value_name = "TOPIC[-N]")]
    pub(crate) topic: Option<String>,
    /// Save them here [default: quarantine in the state dir]
    #[arg(long, value_name = "DIR")]
    pub(crate) quarantine: Option<QuarantineSetting>,
    /// The read limit [default: 50MiB/s while the broker is running]
    #[arg(long, value_name = "RATE", value_parser = parse_rate)]
    pub(crate) rate: Option<u64>,
    /// Print JSON lines
    #[arg(long)]
    pub(crate) json: bool,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct LsArgs {
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
}

#[derive(Debug, ClapArgs)]
#[command(group(clap::ArgGroup::new("which").required(true).multiple(true).args(["older_than", "plan"])))]
#[expect(clippy::struct_excessive_bools, reason = "each bool is a command-line flag")]
pub(crate) struct PurgeArgs {
    /// Delete only backups older than this, such as 30d, 12h or 90m
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    pub older_than: Option<u64>,
    /// Delete only this plan's backup (8 or more hex digits of its hash)
    #[arg(long, value_name = "HASH", value_parser = parse_hash)]
    pub plan: Option<HashPrefix>,
    /// Do not ask for confirmation, for scripts
    #[arg(long)]
    pub yes_to_all: bool,
    /// Print JSON lines
    #[arg(long)]
    pub json: bool,
    /// Delete after you confirm, which is the default
    #[arg(long)]
    pub apply: bool,
    /// Only list what would be deleted
    #[arg(long, conflicts_with_all = ["apply", "yes_to_all"])]
    pub dry_run: bool,
}

pub(in crate::cli) fn quarantine(
    action: &QuarantineCommand,
    global: &GlobalArgs,
    out: &mut dyn Write,
) -> Result<Exit, OpError> {
    let plain = || Context::read(global, SettingFlags::default());
    match action {
        QuarantineCommand::Ls(args) => quarantine_ls(&plain()?, args, out),
        QuarantineCommand::Purge(args) => quarantine_purge(&plain()?, args, out),
        QuarantineCommand::Save(args) => {
            let flags =
                SettingFlags { quarantine: args.quarantine.clone(), rate: args.rate, ..SettingFlags::default() };
            quarantine_save(&Context::read(global, flags)?, args, out)
        }
    }
}

pub(in crate::cli) fn quarantine_ls(context: &Context, args: &LsArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let state_dir = &context.state_dir()?.value;
    let plans = backups::select(context, None, None)?;
    let order = undo_order(state_dir, &plans);
    if args.json {
        let mut report = JsonReport::new(out);
        for kept in &plans {
            let line = BackupLine { undo_first: order.get(&kept.plan).cloned(), ..line(context, kept, false) };
            report.line_of("kept", &line)?;
        }
        return Ok(Exit::Ok);
    }
    let Some(newest) = plans.last() else {
        paragraph(out, 0, format!("The plans in {} have no backups.", state_dir.display()))?;
        return Ok(Exit::Ok);
    };
    writeln!(out, "The quarantine holds {}.\n", total_text(&plans))?;
    write_table(context, &plans, &order, out)?;
    writeln!(out)?;
    if let Some(kept) = plans.iter().rfind(|kept| kept.why_not.is_none()) {
        writeln!(out, "To undo a plan:     {}", output::command(undo_command(context, &kept.plan)))?;
    }
    let oldest = short_hash(&plans.first().unwrap_or(newest).plan);
    let purge = CommandLine::quarantine_purge().plan(oldest).with(&location_options(context)).to_string();
    writeln!(out, "To delete a backup: {}", output::command(purge))?;
    Ok(Exit::Ok)
}

fn quarantine_purge(context: &Context, args: &PurgeArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    if !args.dry_run {
        let yes_to_all = if args.yes_to_all { context.settings.policy.forbids_yes_to_all() } else { None };
        check_may_change(context, "quarantine purge", yes_to_all)?;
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
        write_table(context, &plans, &backups::blocked_plans(context)?, out)?;
        writeln!(out)?;
    }
    if args.dry_run {
        if args.json {
            for kept in &plans {
                JsonReport::new(out).line_of("kept", &line(context, kept, false))?;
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
        // The sum of the file lengths is accepted too, because scripts compute the phrase from `bytes` in `--json`.
        let lengths = bytes(plans.iter().map(|kept| kept.bytes).sum());
        confirm::ask_for_any(&question, &[&size, &lengths])?;
    }
    let who = context.who();
    for kept in &plans {
        purge_backup(state_dir, kept, &who, clock::now(), &context.settings.policy)?;
        if args.json {
            JsonReport::new(out).line_of("kept", &line(context, kept, true))?;
        }
    }
    if !args.json {
        writeln!(out, "Deleted {total}.")?;
    }
    Ok(Exit::Ok)
}

fn quarantine_save(context: &Context, args: &SaveArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    // Once Kafka has unlinked the files, only this process has them open, so a lost terminal must not end it.
    let _ = SigSet::from(Signal::SIGHUP).thread_block();
    let saved = save(context, args.topic.as_deref(), |size| {
        if !args.json {
            let _ = writeln!(out, "The files are open. Copying {}: do not interrupt this.", bytes(size));
            let _ = out.flush();
        }
    })?;
    let exit = if saved.failures.is_empty() { Exit::Ok } else { Exit::Failed };
    let partitions = saved.segments.iter().filter_map(|segment| segment.dir_name().partition().cloned());
    let topics: BTreeSet<_> = partitions.map(|partition| partition.topic).collect();
    let size: u64 = saved.segments.iter().map(|segment| segment.stat.len).sum();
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
    let topic_of = |segment: &DeletedSegment| segment.dir_name().partition().map(|partition| partition.topic.clone());
    // A `removed` segment was unlinked while the broker still serves it. Kafka itself has `deleted` the others.
    let (removed, deleted): (Vec<_>, Vec<_>) = saved.segments.iter().partition(|segment| segment.is_served());
    let removed: BTreeSet<_> = removed.into_iter().filter_map(topic_of).collect();
    if !removed.is_empty() {
        let names = topic_list(removed.iter().map(String::as_str));
        let options = location_options(context);
        let text = format!(
            "Unless another replica is in sync, copy the segments of {names} back once the broker is stopped. This then prints the command: {}",
            CommandLine::preflight().with(&options)
        );
        paragraph(out, 0, text)?;
    }
    let Some(largest) = deleted.into_iter().max_by_key(|segment| segment.stat.len).and_then(topic_of) else {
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
        undo_first: None,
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

fn write_table(context: &Context, plans: &[PlanBackup], order: &UndoOrder, out: &mut dyn Write) -> io::Result<()> {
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
        if let Some(first) = order.get(&kept.plan) {
            table.under(format!("  To undo it, {}.", undo_first_text(first)));
        } else if let Some(why) = &kept.why_not {
            table.under(with_period(&format!("  Cannot be undone: {why}")));
        }
    }
    table.write(out)
}

/// The backup of one plan in the quarantine.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[expect(clippy::struct_excessive_bools, reason = "a field each, as printed")]
pub(crate) struct BackupLine {
    pub(crate) plan: String,
    /// When the plan was applied. `who` names the user.
    pub(crate) at: String,
    pub(crate) age_s: u64,
    pub(crate) who: String,
    /// The directory of the backup. `bytes` is its size, and `files` its number of files.
    pub(crate) dir: String,
    pub(crate) bytes: u64,
    pub(crate) files: u64,
    /// The directory names of the partitions that the plan changed.
    pub(crate) partitions: Vec<String>,
    /// The state of its job: `done`, `done_but_left`, `stopped`, `failed`, `refused` or `killed`.
    pub(crate) state: &'static str,
    /// Whether the plan can be undone. If not, `why_not` has the reason.
    pub(crate) can_undo: bool,
    pub(crate) why_not: Option<String>,
    /// The hash of the plan to undo first, if only later plans block the undo.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) undo_first: Option<String>,
    /// Whether this command has deleted the backup.
    pub(crate) purged: bool,
}
