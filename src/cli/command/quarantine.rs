//! `quarantine`: lists and deletes the backups of applied plans, and saves deleted segments. The *quarantine* is the
//! directory in which a plan keeps what it truncates, replaces or deletes, for `undo`.

use std::collections::BTreeSet;
use std::io::{self, Write};

use clap::{Args as ClapArgs, Subcommand};
use nix::sys::signal::{SigSet, Signal};
use serde::Serialize;

use crate::cli::args::GlobalArgs;
use crate::cli::args::value::{HashPrefix, parse_duration_s, parse_hash};
use crate::cli::confirm::{self, check_can_ask};
use crate::cli::output::{self, Align, Table, abridged_list, paragraph};
use crate::cli::report::JsonReport;
use crate::cli::report::findings::write_next_command;
use crate::disk::DeletedSegment;
use crate::engine::{FirstUndos, JobOutcome, QuarantineEntry, find_first_undos, purge_backup};
use crate::ops::deleted::save::{SavedSegments, save};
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
    #[arg(long, value_name = "DURATION", value_parser = parse_duration_s)]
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
    let read_context = || Context::read(global, SettingFlags::default());
    match action {
        QuarantineCommand::Ls(args) => quarantine_ls(&read_context()?, args, out),
        QuarantineCommand::Purge(args) => quarantine_purge(&read_context()?, args, out),
        QuarantineCommand::Save(args) => {
            let flags =
                SettingFlags { quarantine: args.quarantine.clone(), rate: args.rate, ..SettingFlags::default() };
            quarantine_save(&Context::read(global, flags)?, args, out)
        }
    }
}

pub(in crate::cli) fn quarantine_ls(context: &Context, args: &LsArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    let state_dir = &context.state_dir()?.value;
    // No filter by hash or by age.
    let plans = backups::select_backups(context, None, None)?;
    let blockers = find_first_undos(state_dir, &plans);
    if args.json {
        let mut report = JsonReport::new(out);
        for backup in &plans {
            let line = BackupLine { undo_first: blockers.get(&backup.id).cloned(), ..backup_line(context, backup) };
            report.write_line_of_kind("kept", &line)?;
        }
        return Ok(Exit::Ok);
    }
    let Some(oldest) = plans.first() else {
        paragraph(out, 0, format!("The plans in {} have no backups.", state_dir.display()))?;
        return Ok(Exit::Ok);
    };
    writeln!(out, "The quarantine holds {}.\n", total_text(&plans))?;
    write_table(context, &plans, &blockers, out)?;
    writeln!(out)?;
    if let Some(backup) = plans.iter().rfind(|backup| backup.undo_blocker.is_none()) {
        writeln!(out, "To undo a plan:     {}", output::command(undo_command(context, &backup.id)))?;
    }
    let purge =
        CommandLine::quarantine_purge().plan(short_hash(&oldest.id)).with(&location_options(context)).to_string();
    writeln!(out, "To delete a backup: {}", output::command(purge))?;
    Ok(Exit::Ok)
}

fn quarantine_purge(context: &Context, args: &PurgeArgs, out: &mut dyn Write) -> Result<Exit, OpError> {
    if !args.dry_run {
        let policy_refusal = if args.yes_to_all { context.settings.policy.forbids_yes_to_all() } else { None };
        check_may_change(context, "quarantine purge", policy_refusal)?;
        if !args.yes_to_all {
            check_can_ask()?;
        }
    }
    let state_dir = &context.state_dir()?.value;
    let prefix = args.plan.as_ref().map(|hash| hash.0.as_str());
    let plans = backups::select_backups(context, prefix, args.older_than)?;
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
            for backup in &plans {
                JsonReport::new(out).write_line_of_kind("kept", &backup_line(context, backup))?;
            }
        } else {
            writeln!(out, "Nothing was deleted. To delete, replace --dry-run with --apply.")?;
        }
        return Ok(Exit::Ok);
    }
    if !args.yes_to_all {
        out.flush()?;
        let size = bytes(plans.iter().map(QuarantineEntry::data_bytes).sum());
        let question = output::join_lines([
            "Without its backup, a plan cannot be undone.",
            &format!("Type \"{size}\" to delete {total}: "),
        ]);
        // `size` leaves out holes and indexes. The full size is accepted too, because scripts take it from `--json`.
        let lengths = bytes(plans.iter().map(|backup| backup.bytes).sum());
        confirm::ask_for_phrase(&question, &[&size, &lengths])?;
    }
    let who = context.audit_identity();
    for backup in &plans {
        purge_backup(state_dir, backup, &who, clock::now(), &context.settings.policy)?;
        if args.json {
            let line = BackupLine { can_undo: false, purged: true, ..backup_line(context, backup) };
            JsonReport::new(out).write_line_of_kind("kept", &line)?;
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
    let topics: BTreeSet<_> = saved.segments.iter().filter_map(topic_of).collect();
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
    write_steps_after_save(context, &saved, out)?;
    Ok(exit)
}

fn topic_of(segment: &DeletedSegment) -> Option<String> {
    segment.dir_name().partition().map(|partition| partition.topic.clone())
}

/// Says what to do with the saved segments: to copy them back, or to export their records.
fn write_steps_after_save(context: &Context, saved: &SavedSegments, out: &mut dyn Write) -> io::Result<()> {
    // A `removed` segment was unlinked while the broker still serves it. Kafka itself has `deleted` the others.
    let (removed, deleted): (Vec<_>, Vec<_>) = saved.segments.iter().partition(|segment| segment.is_served());
    let removed: BTreeSet<_> = removed.into_iter().filter_map(topic_of).collect();
    if !removed.is_empty() {
        let names = topic_list(removed.iter().map(String::as_str));
        let text = format!(
            "Unless another replica is in sync, copy the segments of {names} back once the broker is stopped. \
             This then prints the command: {}",
            CommandLine::preflight().with(&location_options(context))
        );
        paragraph(out, 0, text)?;
    }
    let Some(largest_topic) = deleted.into_iter().max_by_key(|segment| segment.stat.len).and_then(topic_of) else {
        return write_next_command(out, context, "Check whether the broker may stop now:", CommandLine::status());
    };
    let topic = shell::name_argument(&largest_topic);
    writeln!(out)?;
    let text = "Repeat this on the other brokers now. Then export each topic:";
    output::next_command(out, text, CommandLine::export().from(&saved.dir).target(topic).to_string())
}

fn backup_line(context: &Context, backup: &QuarantineEntry) -> BackupLine {
    BackupLine {
        plan: backup.id.clone(),
        at: backup.created_at.rfc3339(),
        age_s: backups::age_seconds(context, backup),
        who: backup.who.to_string(),
        dir: backup.dir.display().to_string(),
        bytes: backup.bytes,
        files: backup.file_count,
        partitions: backup.partitions.clone(),
        state: job_state(backup),
        can_undo: backup.undo_blocker.is_none(),
        why_not: backup.undo_blocker.clone(),
        undo_first: None,
        purged: false,
    }
}

fn job_state(backup: &QuarantineEntry) -> &'static str {
    match &backup.outcome {
        None => "killed",
        Some(JobOutcome::Done) => "done",
        // The plan was applied, but has left some partitions unchanged.
        Some(JobOutcome::DoneButLeft { .. }) => "done_but_left",
        Some(JobOutcome::Stopped) => "stopped",
        Some(JobOutcome::Failed { .. }) => "failed",
        Some(JobOutcome::Refused { .. }) => "refused",
    }
}

/// Returns the number and the size of backups: `2 backups (1.20 MiB)`.
fn total_text(plans: &[QuarantineEntry]) -> String {
    let size = bytes(plans.iter().map(QuarantineEntry::data_bytes).sum());
    format!("{} ({size})", plural(plans.len() as u64, "backup", "backups"))
}

/// Writes the backups. `blockers` names the later plan that must be undone before each blocked one.
fn write_table(
    context: &Context,
    plans: &[QuarantineEntry],
    blockers: &FirstUndos,
    out: &mut dyn Write,
) -> io::Result<()> {
    let mut table = Table::new(&[
        ("PLAN", Align::Left),
        ("APPLIED", Align::Left),
        ("BY", Align::Left),
        ("SIZE", Align::Right),
        ("PARTITIONS", Align::Left),
    ]);
    for backup in plans {
        table.row(vec![
            short_hash(&backup.id).to_owned(),
            age(backup.created_at, context.now),
            backup.who.to_string(),
            bytes(backup.data_bytes()),
            abridged_list(&backup.partitions, MAX_NAMES),
        ]);
        if !matches!(backup.outcome, Some(JobOutcome::Done | JobOutcome::DoneButLeft { .. })) {
            table.line_under_row(format!("  The job did not finish ({}).", job_state(backup)));
        }
        if let Some(first) = blockers.get(&backup.id) {
            table.line_under_row(format!("  To undo it, {}.", undo_first_text(first)));
        } else if let Some(why) = &backup.undo_blocker {
            table.line_under_row(with_period(&format!("  Cannot be undone: {why}")));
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
