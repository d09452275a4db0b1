//! Describes the entries of the audit log, in which krescue records who changed what, and with which plan.
//! A *job* applies one plan. It writes a `Log` entry for each changed partition, a `HandOver` entry for each finished
//! log dir, and an `End` entry. A `Live` entry is a change to the running cluster, or a start or stop of the broker.

use std::fmt::Write as _;

use jiff::tz::TimeZone;

use crate::engine::{AuditAction, AuditEntry, AuditStep, AuditWho, JobOutcome};
use crate::plan::HandOver;
use crate::plan::salvage::runs_text;
use crate::present::command_line::{hand_over_value, short_hash};
use crate::present::text::{self, with_period};
use crate::terms::{Offset, Timestamp};

/// Returns an entry in one line, with its time as it is stored.
pub(crate) fn audit_sentence(entry: &AuditEntry) -> String {
    format!("{} {}{}: {}", entry.at, who_text(&entry.who), plan_text(entry), action_text(&entry.act, true))
}

pub(crate) fn is_same_job(entry: &AuditEntry, next: &AuditEntry) -> bool {
    let job_goes_on = matches!(entry.act, AuditAction::Log { .. } | AuditAction::HandOver { .. });
    let may_continue =
        matches!(next.act, AuditAction::Log { .. } | AuditAction::HandOver { .. } | AuditAction::End { .. });
    job_goes_on && may_continue && entry.plan == next.plan && entry.who == next.who
}

/// Returns the time in `zone`, the user and the plan of an entry.
pub(crate) fn job_heading(entry: &AuditEntry, zone: &TimeZone) -> String {
    let time = entry
        .at
        .parse::<jiff::Timestamp>()
        .map_or_else(|_| entry.at.clone(), |at| text::date_time(Timestamp(at.as_millisecond()), zone));
    format!("{time}  {}{}", who_text(&entry.who), plan_text(entry))
}

fn who_text(who: &AuditWho) -> String {
    let mut text = who.user.clone();
    if !who.host.is_empty() {
        let _ = write!(text, "@{}", who.host);
    }
    if let Some(user) = &who.sudo_user {
        let _ = write!(text, " ({user} used sudo)");
    }
    if let Some(terminal) = &who.terminal {
        let _ = write!(text, " on {terminal}");
    }
    if let Some(client) = who.ssh_connection.as_ref().and_then(|connection| connection.split(' ').next()) {
        let _ = write!(text, " from {client}");
    }
    text
}

fn plan_text(entry: &AuditEntry) -> String {
    match (&entry.plan, &entry.undoes) {
        (Some(plan), Some(undone)) => format!(", plan {} (undoes {})", short_hash(plan), short_hash(undone)),
        (Some(plan), None) => format!(", plan {}", short_hash(plan)),
        _ => String::new(),
    }
}

/// Describes what was done, as a sentence. With `verbose`, it names the `--hand-over` value of a log dir.
pub(crate) fn action_text(act: &AuditAction, verbose: bool) -> String {
    let text = match act {
        AuditAction::Log { dir, partition, steps, lost_offsets, .. } => {
            let steps = text::plural(steps.len() as u64, "step", "steps");
            let mut text = format!("Changed {} in {steps}", dir.join(partition).display());
            if !lost_offsets.is_empty() {
                let lost: Vec<_> = lost_offsets.iter().map(|run| run.map(Offset)).collect();
                let _ = write!(text, " and dropped {}", runs_text(&lost));
            }
            text
        }
        AuditAction::HandOver { dir, hand_over } => {
            let dir = dir.display();
            let what = match hand_over {
                HandOver::None => format!("Finished {dir} without advancing its recovery points"),
                HandOver::Verify => format!("Updated the recovery points of {dir}"),
                HandOver::Clean => format!("Marked {dir} as shut down cleanly"),
            };
            if verbose { format!("{what} (--hand-over {})", hand_over_value(*hand_over)) } else { what }
        }
        AuditAction::End { outcome } => match outcome {
            JobOutcome::Done => "The job finished".to_owned(),
            JobOutcome::DoneButLeft { left } => {
                format!("The job finished, but left {} unchanged", text::plural(*left, "partition", "partitions"))
            }
            JobOutcome::Refused { cause } => format!("The job was refused: {cause}"),
            JobOutcome::Stopped => "The job was stopped on request".to_owned(),
            JobOutcome::Failed { cause } => format!("The job failed: {cause}"),
        },
        AuditAction::Purge { dir, bytes } => format!("Deleted the backup {} ({})", dir.display(), text::bytes(*bytes)),
        AuditAction::Live { what, outcome, .. } => format!("{what}: {outcome}"),
        AuditAction::Refused { what, cause } => format!("Refused to run {what}: {cause}"),
    };
    with_period(&text)
}

/// Describes the change of one file with exact lengths, and the checksum of the bytes that were removed.
pub(crate) fn step_text(step: &AuditStep) -> String {
    let len = |len: Option<u64>| len.map_or_else(|| "no file".to_owned(), |len| text::plural(len, "byte", "bytes"));
    let mut text = format!("{} {}: {} → {}", step.action, step.file, len(step.before), len(step.after));
    if let Some(sha256) = &step.cut_sha256 {
        let _ = write!(text, "\n  SHA-256 of the removed bytes: {sha256}");
    }
    text
}
