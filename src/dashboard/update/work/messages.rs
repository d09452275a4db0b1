//! The notices and log lines about scans, plans and jobs.

use std::path::Path;

use crate::dashboard::effect::{Effect, Target};
use crate::dashboard::state::logs::Logs;
use crate::dashboard::state::logs::row::is_log;
use crate::dashboard::state::notice::Level;
use crate::dashboard::state::world::ShownPlan;
use crate::dashboard::verdict::wording::{gist, sentence};
use crate::engine::{JobEvent, JobOutcome};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::loss::{Cause, LossAccount};
use crate::plan::{OnLoss, PartitionPlan, PlanKind, Verdict};
use crate::present::account;
use crate::present::cleanup::compaction;
use crate::present::confirm::PlanSummary;
use crate::present::loss::decision;
use crate::present::offline::summary::freed_text;
use crate::present::recording::Verified;
use crate::present::text::{bytes, offset, plural};

fn partitions(count: u64) -> String {
    plural(count, "partition", "partitions")
}

/// Describes how a job ended. `applied` is its plan, if the session knows it.
pub(super) fn job_ended(
    outcome: &JobOutcome,
    applied: Option<(&ShownPlan, &LossAccount)>,
    freed: Option<u64>,
) -> (Level, String) {
    let done = || applied.map_or_else(|| "The job finished.".to_owned(), |applied| changes(applied, freed));
    let undo = match applied {
        Some((shown, _)) if shown.plan.keeps_backup() && shown.plan.beside_broker => " An undo needs a stopped broker.",
        Some((shown, _)) if shown.plan.keeps_backup() => " Press U to undo.",
        _ => "",
    };
    match outcome {
        JobOutcome::Done => (Level::Note, format!("{}{undo}", done())),
        JobOutcome::DoneButLeft { left } => {
            let left = plural(*left, "partition was", "partitions were");
            (Level::Warn, format!("{} {left} skipped.{undo}", done()))
        }
        JobOutcome::Refused { cause } => {
            (Level::Warn, format!("The job was refused and changed nothing. {}", sentence(cause)))
        }
        JobOutcome::Stopped => (Level::Warn, "The job was stopped before it finished.".to_owned()),
        JobOutcome::Failed { cause } => {
            (Level::Error, format!("The job failed before it finished. {}", sentence(cause)))
        }
    }
}

/// Describes what an applied plan changed.
fn changes((shown, loss): (&ShownPlan, &LossAccount), freed: Option<u64>) -> String {
    let plan = &shown.plan;
    let sum = &shown.sum;
    let mut changed = plan.partitions().filter(|log| log.verdict.is_applied() && !log.steps.is_empty());
    let subject = match (changed.next(), changed.next()) {
        (Some(only), None) => only.dir_name.clone(),
        _ => partitions(sum.changed),
    };
    let main = match plan.act {
        _ if plan.undoes.is_some() => return format!("Undid the plan and restored {subject}."),
        PlanKind::Recover if sum.changed == 0 => "Finished the recovery".to_owned(),
        PlanKind::Recover => format!("Recovered {subject}"),
        PlanKind::Salvage => format!("Salvaged {subject}"),
        PlanKind::Truncate => format!("Truncated {subject}"),
        PlanKind::CleanUp => freed_text(sum.freed_bytes, freed),
        PlanKind::Mend if plan.accepts_losses() => "Accepted the loss".to_owned(),
        PlanKind::Mend => "Applied the preflight repairs".to_owned(),
        PlanKind::Metadata(_) => "Repaired the metadata log".to_owned(),
        PlanKind::Move if plan.evacuation().is_some() => {
            format!("Copied {}", bytes(sum.moved_bytes))
        }
        PlanKind::Move => format!("Moved {}", bytes(sum.moved_bytes)),
    };
    let outcomes: Vec<_> = plan.partitions().filter_map(partition_outcome).collect();
    let is_only_compacted = plan.has_compaction() && loss.of_cause(Cause::Plan).next().is_none();
    let result = if is_only_compacted { compaction::RESULT.to_owned() } else { account::brief::result_text(loss) };
    match outcomes.as_slice() {
        [outcome] => format!("{main}. {outcome} {result}"),
        _ => format!("{main}. {result}"),
    }
}

/// Describes what became of a partition that the operator decided about.
fn partition_outcome(log: &PartitionPlan) -> Option<String> {
    let name = &log.dir_name;
    let is_truncated = matches!(log.verdict, Verdict::Truncate(_));
    match decision(log) {
        Some(OnLoss::SetAside) => {
            Some(format!("Kafka will refetch {name}, so start this broker while the others are up."))
        }
        Some(OnLoss::Leave) => Some(format!("{name} stays damaged.")),
        Some(OnLoss::CutHere) => Some(format!("{name} has a gap in its offsets.")),
        Some(OnLoss::Salvage) => Some(format!("{name} is salvaged.")),
        None if !is_truncated => None,
        _ => Some(format!("The log end offset of {name} is now {}.", offset(log.log_end_offset?))),
    }
}

/// Returns the log line of an event. Routine steps and findings that the rows already have get none.
pub(super) fn log_line(logs: &Logs, event: &JobEvent) -> Option<Effect> {
    let (target, level, text) = match event {
        JobEvent::Finding { log_dir, dir_name, finding } => {
            let (level, text) = finding_line(logs, log_dir, dir_name.as_deref(), finding)?;
            (Target::Finding, level, text)
        }
        JobEvent::Step { dir_name, file, reason, .. } if is_log(file) => {
            (Target::Job, Level::Note, format!("{dir_name}: {reason} ({file})"))
        }
        JobEvent::Note { text } => (Target::Job, Level::Note, sentence(text)),
        _ => return None,
    };
    Some(Effect::Log { target, level, text })
}

fn finding_line(logs: &Logs, log_dir: &Path, dir_name: Option<&str>, finding: &Finding) -> Option<(Level, String)> {
    let level = match finding.severity {
        // The finding that causes the deletion of later segments has its own line.
        _ if finding.code == FindingCode::SegmentDropped => return None,
        Severity::Routine => return None,
        Severity::Warning => Level::Warn,
        Severity::Loss | Severity::Fatal => Level::Error,
    };
    let index = logs.dir_at(log_dir)?;
    let dir = logs.dirs.get(index)?;
    let known = match dir_name {
        Some(name) => logs.id(index, name).and_then(|id| logs.row(id)).map(|row| &row.findings),
        None => Some(&dir.findings),
    };
    // A partition gets a line for each damaged place or worse problem, and none for the consequences.
    let is_covered = |other: &Finding| {
        let follows = dir_name.is_some() && finding.damage.is_none();
        other == finding || (follows && other.severity >= finding.severity)
    };
    if known.is_some_and(|findings| findings.iter().any(is_covered)) {
        return None;
    }
    let subject = dir_name.unwrap_or(&dir.label);
    Some((level, format!("{subject}: {}", gist(finding))))
}

pub(super) fn verified(verified: Verified) -> (Level, String) {
    let read = format!("Verified {} ({})", partitions(verified.logs), bytes(verified.bytes));
    match verified.bad {
        0 => (Level::Note, format!("{read}: no problems found.")),
        bad => {
            let bad = plural(bad, "partition has", "partitions have");
            (Level::Error, format!("{read}: {bad} problems."))
        }
    }
}

pub(super) fn preflight([fatal, loss, warnings]: [u64; 3]) -> (Level, String) {
    let kinds = [
        (fatal, "startup failure", "startup failures"),
        (loss, "data loss", "data losses"),
        (warnings, "warning", "warnings"),
    ];
    let found = kinds.into_iter().filter(|(count, ..)| *count > 0);
    let found: Vec<String> = found.map(|(count, one, many)| plural(count, one, many)).collect();
    if found.is_empty() {
        let text = "Preflight found no problems in the configuration, metadata log and small files.";
        return (Level::Note, text.to_owned());
    }
    let level = if fatal + loss > 0 { Level::Error } else { Level::Warn };
    (level, format!("Preflight found {}.", found.join(", ")))
}

pub(super) fn planned(hash: &str, sum: &PlanSummary) -> String {
    format!("Plan {hash} is ready. It would change {}.", partitions(sum.changed))
}
