//! What an offline plan changes apart from its loss account, in a few labelled lines.

use std::path::Path;

use super::salvage::{repairs_text, salvaged};
use super::{has_work, is_changed, metadata, misses_clean_marker, summary};
use crate::format::file_name::{DirName, PartitionFile};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::{HandOver, PartitionPlan, PlanKind, RecoveryPlan, StepAction, Verdict};
use crate::present::balance::move_text;
use crate::present::cleanup::compaction;
use crate::present::cleanup::short_dir;
use crate::present::command_line::short_hash;
use crate::present::confirm::PlanSummary;
use crate::present::loss::{MAX_NAMES, names_text};
use crate::present::plan_line::{PlanLine, Tone, first_few, line};
use crate::present::recovery;
use crate::present::text::{self, plural, with_period};
use crate::terms::Order;

pub(super) fn effect(plan: &RecoveryPlan) -> Vec<PlanLine> {
    let row = |label, text: String| vec![line(label, Tone::Plain, text)];
    match plan.act {
        _ if !has_work(plan) => row("Changes", summary::nothing_to_do(plan)),
        _ if plan.undoes.is_some() => undo(plan),
        PlanKind::CleanUp => cleanup(plan),
        PlanKind::Mend if plan.accepts_losses() => {
            row("Changes", "Records your decision, so that the verdict allows the start.".to_owned())
        }
        PlanKind::Mend => row("Fixes", fixes(plan)),
        PlanKind::Metadata(_) => metadata_repair(plan),
        PlanKind::Move if let Some(evacuation) = plan.evacuation() => super::evacuation::effect(evacuation),
        PlanKind::Move => row("Moves", moves(plan)),
        PlanKind::Recover | PlanKind::Truncate | PlanKind::Salvage => {
            let roundings = plan.partitions().filter_map(rounding);
            let roundings = roundings.map(|text| line("Log end", Tone::Warn, text));
            roundings.chain(repairs(plan)).collect()
        }
    }
}

fn cleanup(plan: &RecoveryPlan) -> Vec<PlanLine> {
    let names = names_where(plan, |log| !log.is_outside());
    let names: Vec<String> = names.into_iter().map(short_dir).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let freed = text::bytes(PlanSummary::of(plan).freed_bytes);
    let freed = match names.as_slice() {
        [] => with_period(&freed),
        names => format!("{freed} in {}.", names_text(names)),
    };
    let mut lines = vec![line("Frees", Tone::Good, freed)];
    if plan.has_compaction() {
        let (label, text) = compaction::effect(plan);
        lines.push(line(label, Tone::Plain, text));
    }
    if plan.has_move() {
        lines.push(line("Moves", Tone::Plain, first_few(&move_sentences(plan), 4)));
    }
    let others = plan.partitions().filter(|log| log.is_outside() && log.purged_plan().is_none());
    let files = others.flat_map(|log| log.steps.iter().map(|step| format!("{}{}", log.dir_name, step.file)));
    let files: Vec<String> = files.collect();
    if !files.is_empty() {
        let (verb, to) = if plan.keeps_backup() { ("Moves", " to the backup") } else { ("Deletes", "") };
        let names: Vec<&str> = files.iter().map(String::as_str).collect();
        lines.push(line("Other files", Tone::Warn, format!("{verb} {}{to}.", names_text(&names))));
    }
    let purged: Vec<&str> = plan.partitions().filter_map(|log| log.purged_plan()).map(short_hash).collect();
    if !purged.is_empty() {
        let text =
            format!("Deletes the backup of plan {}. What it holds cannot be restored afterwards.", names_text(&purged));
        lines.push(line("Ends undo", Tone::Warn, text));
    }
    lines
}

fn metadata_repair(plan: &RecoveryPlan) -> Vec<PlanLine> {
    let mut lines = vec![line("Repairs", Tone::Plain, summary::intent(plan))];
    if let count @ 1.. = metadata::restored_strays(plan) {
        let strays = plural(count, "stray partition", "stray partitions");
        lines.push(line("Restores", Tone::Good, with_period(&strays)));
    }
    lines
}

/// Returns what a repair of the metadata log cannot restore, and what the operator must do about it.
pub(super) fn caveats(plan: &RecoveryPlan) -> Vec<PlanLine> {
    let is_repair = matches!(plan.act, PlanKind::Metadata(_)) && plan.undoes.is_none();
    if !is_repair {
        return Vec::new();
    }
    let mut lines = Vec::new();
    let findings = plan.partitions().flat_map(|log| &log.findings);
    for finding in findings.filter(|finding| finding.severity > Severity::Routine) {
        let (label, tone) = match finding.code {
            FindingCode::MetadataLost if finding.severity > Severity::Warning => ("Loses", Tone::Danger),
            FindingCode::RetentionSuspended => ("Retention", Tone::Warn),
            _ => ("Note", Tone::Warn),
        };
        let text = format!("{} {}", finding.text, finding.next);
        lines.push(line(label, tone, text.trim_end()));
    }
    lines
}

fn undo(plan: &RecoveryPlan) -> Vec<PlanLine> {
    let restores = match names_where(plan, is_changed).as_slice() {
        [] => "The log dirs' own files, as they were before that plan.".to_owned(),
        names => format!("The files of {} and the checkpoints, as they were before that plan.", names_text(names)),
    };
    let then = "Problems that the plan repaired come back. Check the verdict before you start the broker.";
    vec![line("Restores", Tone::Plain, restores), line("Then", Tone::Warn, then)]
}

/// Explains why a truncation deletes more than was asked for.
pub(crate) fn rounding(log: &PartitionPlan) -> Option<String> {
    let Verdict::Truncate(cut) = &log.verdict else {
        return None;
    };
    let is_rounding = |finding: &&Finding| finding.code == FindingCode::WholeBatchCut;
    Some(format!(
        "Offset {} is inside a batch, and Kafka deletes whole batches, so the deletion starts at offset {}.",
        text::offset(cut.offset),
        text::offset(log.findings.iter().find(is_rounding)?.offset?)
    ))
}

/// Checks whether a plan truncates or deletes a segment of a partition.
pub fn shortens(plan: &PartitionPlan) -> bool {
    plan.steps.iter().any(|step| {
        matches!(step.action, StepAction::Remove { .. } | StepAction::SetLen { .. })
            && PartitionFile::parse(&step.file).is_log()
    })
}

fn repairs(plan: &RecoveryPlan) -> Option<PlanLine> {
    let is_recovered = |log: &PartitionPlan| log.verdict == Verdict::Recover;
    let trimmed = names_where(plan, |log| is_recovered(log) && shortens(log));
    let rebuilt = names_where(plan, |log| is_recovered(log) && !shortens(log));
    let salvages: Vec<_> =
        salvaged(plan).map(|(log, salvage)| format!("{}: {}", log.dir_name, repairs_text(salvage))).collect();
    let mut sentences = Vec::new();
    if !salvages.is_empty() {
        sentences.push(first_few(&salvages, MAX_NAMES));
    }
    if !trimmed.is_empty() {
        let names = names_text(&trimmed);
        sentences.push(format!("Trims the invalid end of {names}, as Kafka would."));
    }
    if !rebuilt.is_empty() {
        let names = names_text(&rebuilt);
        sentences.push(format!("Updates the indexes and snapshots of {names}."));
    }
    let mut steps = plan.partitions().flat_map(|log| &log.steps);
    if steps.any(|step| matches!(PartitionFile::parse(&step.file), PartitionFile::Deleted)) {
        sentences.push("Removes stale .deleted files.".to_owned());
    }
    (!sentences.is_empty()).then(|| line("Repairs", Tone::Plain, sentences.join(" ")))
}

/// Returns the last part of a log dir's path, unless another log dir of the plan has the same.
pub(crate) fn dir_label(plan: &RecoveryPlan, path: &Path) -> String {
    let same = plan.log_dirs.iter().filter(|dir| dir.path.file_name() == path.file_name());
    let name = if same.count() == 1 { path.file_name() } else { None };
    name.map_or(path, Path::new).display().to_string()
}

fn move_sentences(plan: &RecoveryPlan) -> Vec<String> {
    let mut sentences = Vec::new();
    for dir in &plan.log_dirs {
        for log in &dir.partitions {
            if let Verdict::Move(moved) = &log.verdict {
                let from = dir_label(plan, &dir.path);
                let to = dir_label(plan, &moved.to);
                sentences.push(with_period(&move_text(&log.dir_name, moved.bytes, from, to)));
            }
        }
    }
    sentences
}

fn moves(plan: &RecoveryPlan) -> String {
    let sentences = move_sentences(plan);
    let freed = match PlanSummary::of(plan).freed_bytes {
        0 => String::new(),
        bytes => format!(" That frees {} on the old volume.", text::bytes(bytes)),
    };
    first_few(&sentences, 4) + &freed
}

fn fixes(plan: &RecoveryPlan) -> String {
    let of_dirs = plan.log_dirs.iter().flat_map(|dir| {
        let label = dir_label(plan, &dir.path);
        let fixes = dir.mends.iter();
        fixes.map(move |fix| format!("{label}: {} ({}).", recovery::mend(fix), fix.reason()))
    });
    let of_partitions = plan.partitions().filter(|log| is_changed(log)).flat_map(|log| {
        let name = &log.dir_name;
        let steps = log.steps.iter();
        steps.map(move |step| format!("{name}: {} ({}).", recovery::step(step), step.reason))
    });
    first_few(&of_dirs.chain(of_partitions).collect::<Vec<_>>(), MAX_NAMES)
}

pub(super) fn remains(plan: &RecoveryPlan) -> Option<PlanLine> {
    let mut problems: Vec<_> = plan.partitions().filter_map(remaining_problem).collect();
    problems.order_by_key(|problem| problem.tone != Tone::Danger);
    let tone = problems.first()?.tone;
    let sentences: Vec<_> = problems.into_iter().map(|problem| problem.text).collect();
    Some(line("Remains", tone, first_few(&sentences, 2)))
}

/// Describes why a partition stays unchanged. The loss account has the records that this costs.
pub(crate) fn remaining_problem(log: &PartitionPlan) -> Option<PlanLine> {
    let name = &log.dir_name;
    let blocker = match &log.verdict {
        Verdict::Ask(ask) if !ask.accepted => Some(format!("{name} needs a decision.")),
        Verdict::Refused { cause } => Some(with_period(&format!("{name} is not changed: {cause}"))),
        Verdict::Unreadable { cause } => Some(with_period(&format!("{name} cannot be read: {cause}"))),
        _ => None,
    };
    let tone = blocker.as_ref().map_or(Tone::Warn, |_| Tone::Danger);
    let refusals = log.findings.iter();
    let refusals = refusals.filter(|finding| finding.code == FindingCode::DecisionRefused);
    let all = blocker.into_iter().chain(refusals.map(|refusal| refusal.text.clone())).collect::<Vec<_>>();
    (!all.is_empty()).then(|| line("Remains", tone, all.join(" ")))
}

/// Explains what the plan's `--hand-over` mode means for the next startup, if it has such a mode.
pub(super) fn next_startup(plan: &RecoveryPlan) -> Vec<PlanLine> {
    if plan.undoes.is_some() || !plan.act.always_needs_kafka_version() {
        return Vec::new();
    }
    let dirs = plan.log_dirs.iter();
    let unmarked = dirs.filter(|dir| misses_clean_marker(plan, dir));
    let unmarked: Vec<_> = unmarked.map(|dir| dir_label(plan, &dir.path)).collect();
    let reread = reread_bytes(plan);
    let size = text::bytes(reread);
    let (tone, text) = if !unmarked.is_empty() {
        let dirs = unmarked.join(" or ");
        let others = if reread == 0 { String::new() } else { format!(", and {size} of the others") };
        let text = format!(
            "Kafka scans only the partitions that stay unrecovered{others}. They rule out a clean shutdown marker in \
             {dirs}, so the others there get a new, empty segment."
        );
        (Tone::Warn, text)
    } else if reread > 0 {
        let text = format!("Kafka rereads {size}: the last segment of each recovered partition.");
        (Tone::Plain, text)
    } else {
        (Tone::Plain, startup_text(plan.hand_over).to_owned())
    };
    vec![line("Next startup", tone, text)]
}

/// Returns the bytes of the recovered partitions that Kafka scans again despite their new recovery points.
pub(crate) fn reread_bytes(plan: &RecoveryPlan) -> u64 {
    let dirs = plan.log_dirs.iter();
    let unmarked = dirs.filter(|dir| plan.act == PlanKind::Recover && dir.hand_over == HandOver::Verify);
    let logs = unmarked.flat_map(|dir| &dir.partitions);
    logs.filter(|log| log.verdict.reaches_end() && !matches!(DirName::parse(&log.dir_name), DirName::Delete(_)))
        .filter_map(|log| Some(log.final_segment()?.1))
        .sum()
}

/// Describes how much Kafka reads at the next startup.
pub(crate) fn startup_text(hand_over: HandOver) -> &'static str {
    match hand_over {
        HandOver::None => "Kafka repeats the whole recovery, because the recovery points stay as they are.",
        HandOver::Verify => "Kafka rechecks only the last segment of each recovered partition.",
        HandOver::Clean => "Kafka skips recovery, because the shutdown is marked as clean.",
    }
}

/// Returns the names of the changed partitions that match.
fn names_where(plan: &RecoveryPlan, matches: impl Fn(&PartitionPlan) -> bool) -> Vec<&str> {
    let logs = plan.partitions();
    let logs = logs.filter(|log| !log.steps.is_empty() && matches(log));
    logs.map(|log| log.dir_name.as_str()).collect()
}
