//! Describes what an offline plan, one for the files of a stopped broker, changes. One sentence sums up the plan before
//! and after it is applied, and a few labelled lines give its effects. `account` describes the lost records.
//!
//! A *salvage* repairs or drops only the damaged batches of a partition. An *evacuation* copies a log dir off a failing
//! disk. A `Mend` plan repairs small files and owners, or records that the operator accepts a loss.
//! The verdict `Ask` means that Kafka would delete valid records, and is `accepted` once the operator has chosen a
//! repair.

use std::collections::HashSet;
use std::path::Path;

use super::{has_steps, has_work, misses_clean_marker};
use crate::format::file_name::{DirName, PartitionFile};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::evacuation::Evacuation;
use crate::plan::metadata::MetadataMethod;
use crate::plan::salvage::{RangeRepair, Salvage};
use crate::plan::{Class, DirRepair, HandOver, PartitionPlan, PlanKind, RecoveryPlan, StepAction, Verdict};
use crate::present::balance::move_text;
use crate::present::cleanup::{short_dir, summary};
use crate::present::command_line::short_hash;
use crate::present::confirm::PlanSummary;
use crate::present::partition_text::{MAX_NAMES, names_text, partition_count};
use crate::present::plan_line::{PlanLine, Tone, first_sentences, line};
use crate::present::recovery;
use crate::present::text::{self, bytes, plural, sentence, with_period};
use crate::terms::{CommandLine, Order};

/// A summary describes this many moves and counts the rest.
const MAX_MOVES: usize = 4;

/// Returns what a plan would do, or why it does nothing.
pub(crate) fn headline(plan: &RecoveryPlan, hash: &str) -> String {
    if !has_work(plan) {
        return nothing_to_do_text(plan);
    }
    let effect = MainEffect::of(plan);
    format!("Plan {} will {} {}.", short_hash(hash), effect.verb, effect.object)
}

/// Returns what a cleanup has freed, without a final period.
pub(crate) fn freed_text(planned: u64, measured: Option<u64>) -> String {
    /// The file system's own bookkeeping explains a shortfall of this many bytes, plus a tenth of the planned size.
    const TOLERANCE: u64 = 64 << 10;
    match measured {
        None => format!("Freed about {}", bytes(planned)),
        Some(freed) if planned.saturating_sub(freed) <= TOLERANCE + planned / 10 => {
            // Anything beyond the plan was freed by the file system or by another program.
            format!("Freed {}", bytes(freed.min(planned)))
        }
        Some(freed) => format!(
            "Freed only {} of the planned {}. New writes, a snapshot, a link or an open file took the rest",
            bytes(freed),
            bytes(planned)
        ),
    }
}

/// Returns what an apply did that ran to its end. `freed` is what the job measured.
pub(crate) fn result_text(plan: &RecoveryPlan, freed: Option<u64>) -> String {
    if plan.act == PlanKind::CleanUp && plan.undoes.is_none() {
        return with_period(&freed_text(PlanSummary::of(plan).freed_bytes, freed));
    }
    let effect = MainEffect::of(plan);
    format!("{} {}.", effect.past, effect.object)
}

/// The main effect of a plan, as the parts of a sentence.
struct MainEffect {
    verb: &'static str,
    /// The verb in the past tense, capitalized.
    past: &'static str,
    object: String,
}

impl MainEffect {
    fn of(plan: &RecoveryPlan) -> Self {
        let effect = |verb, past, object| Self { verb, past, object };
        let changed = plan.partitions().filter(|log| log.is_changed());
        let names: Vec<&str> = changed.map(|log| log.dir_name.as_str()).collect();
        let partitions = names_text(&names);
        if let Some(undone) = &plan.undoes {
            let what = if names.is_empty() { "the log dirs" } else { &partitions };
            let object = format!("{what} to the state before plan {}", short_hash(undone));
            return effect("restore", "Restored", object);
        }
        if !has_steps(plan) {
            let object = "only the checkpoints and shutdown markers".to_owned();
            return effect("update", "Updated", object);
        }
        let target = plan.partitions().find_map(|log| match &log.verdict {
            Verdict::Truncate(cut) => Some(format!(" to {}", cut.asked.label())),
            Verdict::Move(relocation) => Some(format!(" to {}", relocation.to.display())),
            _ => None,
        });
        let to_target = target.unwrap_or_default();
        match plan.act {
            PlanKind::Recover => effect("recover", "Recovered", partitions),
            PlanKind::Salvage => effect("salvage", "Salvaged", partitions),
            PlanKind::Truncate => effect("truncate", "Truncated", partitions + &to_target),
            PlanKind::Move if let Some(evacuation) = plan.evacuation() => {
                let count = partition_count(evacuation.copies().count());
                effect("copy", "Copied", format!("{count} off {}", evacuation.source.path.display()))
            }
            PlanKind::Move if plan.is_balance() => effect("move", "Moved", partitions),
            PlanKind::Move => effect("move", "Moved", partitions + &to_target),
            PlanKind::CleanUp => effect("free", "Freed", bytes(PlanSummary::of(plan).freed_bytes)),
            PlanKind::Metadata(method) => metadata_effect(plan, method),
            PlanKind::Mend if plan.accepts_losses() => {
                effect("accept", "Accepted", "the loss that has already happened".to_owned())
            }
            PlanKind::Mend => {
                let entries: usize = plan.log_dirs.iter().map(|dir| dir.mends.len()).sum();
                let files = plural(entries as u64, "entry of a log dir", "entries of the log dirs");
                let object = match (names.is_empty(), entries) {
                    (true, _) => files,
                    (false, 0) => partitions,
                    (false, _) => format!("{partitions}, and {files}"),
                };
                effect("repair", "Repaired", object)
            }
        }
    }
}

fn nothing_to_do_text(plan: &RecoveryPlan) -> String {
    let dir_findings = plan.log_dirs.iter().flat_map(|dir| &dir.findings);
    let mut findings = dir_findings.chain(plan.partitions().flat_map(|log| &log.findings));
    if let Some(finding) = findings.find(|finding| finding.code == FindingCode::NoEffect) {
        return finding.text.clone();
    }
    let text = match plan.act {
        _ if plan.undoes.is_some() => "Nothing to undo.",
        PlanKind::Recover if PlanSummary::of(plan).unresolved_partitions() > 0 => "The plan changes nothing.",
        PlanKind::Recover => "Nothing to recover.",
        PlanKind::Salvage if salvage_loses_records(plan) => {
            "Records are missing, and this salvage cannot bring them back."
        }
        PlanKind::Salvage => &format!(
            "Nothing to salvage: no damaged range was found. A torn tail is left to {}.",
            CommandLine::recover()
        ),
        PlanKind::Truncate => "Nothing to truncate.",
        PlanKind::Move if plan.evacuation().is_some() => "Nothing to copy: every partition has its copy.",
        PlanKind::Move => "Nothing to move: the partition is already in that log dir.",
        PlanKind::CleanUp => "Nothing to delete.",
        PlanKind::Mend => "There is nothing that krescue can repair.",
        PlanKind::Metadata(_) => "The metadata log needs no repair.",
    };
    text.to_owned()
}

/// Returns a sentence for each reason why partitions stay unchanged.
pub(crate) fn unresolved_sentences(plan: &RecoveryPlan) -> Vec<String> {
    let names_with = |matches: fn(&Verdict) -> bool| {
        let logs = plan.partitions().filter(|log| matches(&log.verdict));
        // A partition can be in two log dirs.
        let mut seen = HashSet::new();
        let names: Vec<&str> = logs.map(|log| log.dir_name.as_str()).filter(|name| seen.insert(*name)).collect();
        (!names.is_empty()).then(|| names_text(&names))
    };
    let undecided = names_with(|verdict| matches!(verdict, Verdict::Ask(ask) if !ask.accepted))
        .map(|names| format!("krescue leaves {names} unchanged until you choose a repair."));
    let refused = names_with(|verdict| matches!(verdict, Verdict::Refused { .. })).map(|names| match plan.act {
        PlanKind::Recover => format!("Kafka cannot load {names}, and this plan does not fix that."),
        _ if plan.evacuation().is_some() => format!("This plan does not copy {names}."),
        _ => format!("krescue cannot change {names} safely."),
    });
    let unreadable = names_with(|verdict| matches!(verdict, Verdict::Unreadable { .. }))
        .map(|names| format!("krescue could not read {names}."));
    [undecided, refused, unreadable].into_iter().flatten().collect()
}

/// Returns the log end offset of the partition that `plan` truncates, as a sentence.
pub(crate) fn new_log_end_text(plan: &RecoveryPlan) -> Option<String> {
    let log = plan.partitions().find(|log| matches!(log.verdict, Verdict::Truncate(_)))?;
    let end = text::offset(log.log_end_offset?);
    Some(with_period(&format!("The log end offset of {} is now {end}", log.dir_name)))
}

/// Returns what a plan changes, in a few labelled lines.
pub(super) fn effect_lines(plan: &RecoveryPlan) -> Vec<PlanLine> {
    let row = |label, text: String| vec![line(label, Tone::Plain, text)];
    if !has_work(plan) {
        return row("Changes", nothing_to_do_text(plan));
    }
    match plan.act {
        _ if plan.undoes.is_some() => undo_lines(plan),
        PlanKind::CleanUp => cleanup_lines(plan),
        PlanKind::Mend if plan.accepts_losses() => {
            row("Changes", "Records your decision, so that the verdict allows the start.".to_owned())
        }
        PlanKind::Mend => row("Fixes", fixes_text(plan)),
        PlanKind::Metadata(_) => metadata_repair_lines(plan),
        PlanKind::Move if let Some(evacuation) = plan.evacuation() => evacuation_lines(evacuation),
        PlanKind::Move => row("Moves", moves_text(plan)),
        PlanKind::Recover | PlanKind::Truncate | PlanKind::Salvage => {
            let roundings = plan.partitions().filter_map(rounding_text).map(|text| line("Log end", Tone::Warn, text));
            roundings.chain(repairs_line(plan)).collect()
        }
    }
}

/// Describes a cleanup, starting with the freed size. An *outside* entry of the plan is a directory that is no
/// partition: it holds files that are not Kafka's, or the backup of an earlier plan.
fn cleanup_lines(plan: &RecoveryPlan) -> Vec<PlanLine> {
    let names: Vec<String> = names_where(plan, |log| !log.is_outside()).into_iter().map(short_dir).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let freed = bytes(PlanSummary::of(plan).freed_bytes);
    let freed = match names.as_slice() {
        [] => with_period(&freed),
        names => format!("{freed} in {}.", names_text(names)),
    };
    let mut lines = vec![line("Frees", Tone::Good, freed)];
    if plan.has_compaction() {
        let (label, text) = summary::compaction_effect(plan);
        lines.push(line(label, Tone::Plain, text));
    }
    if plan.has_move() {
        lines.push(line("Moves", Tone::Plain, first_sentences(&move_sentences(plan), MAX_MOVES)));
    }
    let outside_dirs = plan.partitions().filter(|log| log.is_outside() && log.purged_plan().is_none());
    let files = outside_dirs.flat_map(|log| log.steps.iter().map(|step| format!("{}{}", log.dir_name, step.file)));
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

fn metadata_repair_lines(plan: &RecoveryPlan) -> Vec<PlanLine> {
    let effect = MainEffect::of(plan);
    let mut lines = vec![line("Repairs", Tone::Plain, sentence(&format!("{} {}", effect.verb, effect.object)))];
    if let count @ 1.. = restored_stray_count(plan) {
        let strays = plural(count, "stray partition", "stray partitions");
        lines.push(line("Restores", Tone::Good, with_period(&strays)));
    }
    lines
}

/// Returns what a repair of the metadata log cannot restore, and what the operator must do about it.
pub(super) fn metadata_caveats(plan: &RecoveryPlan) -> Vec<PlanLine> {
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

fn undo_lines(plan: &RecoveryPlan) -> Vec<PlanLine> {
    let restores = match names_where(plan, PartitionPlan::is_changed).as_slice() {
        [] => "The log dirs' own files, as they were before that plan.".to_owned(),
        names => format!("The files of {} and the checkpoints, as they were before that plan.", names_text(names)),
    };
    let then = "Problems that the plan repaired come back. Check the verdict before you start the broker.";
    vec![line("Restores", Tone::Plain, restores), line("Then", Tone::Warn, then)]
}

/// Explains why a truncation deletes more than was asked for.
pub(crate) fn rounding_text(log: &PartitionPlan) -> Option<String> {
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

/// Sums up the repairs of a recovery or a salvage. Returns `None` if there are none.
fn repairs_line(plan: &RecoveryPlan) -> Option<PlanLine> {
    let is_recovered = |log: &PartitionPlan| log.verdict == Verdict::Recover;
    let trimmed = names_where(plan, |log| is_recovered(log) && shortens(log));
    let rebuilt = names_where(plan, |log| is_recovered(log) && !shortens(log));
    let salvages: Vec<_> = salvaged_partitions(plan)
        .map(|(log, salvage)| format!("{}: {}", log.dir_name, salvage_repairs_text(salvage)))
        .collect();
    let mut sentences = Vec::new();
    if !salvages.is_empty() {
        sentences.push(first_sentences(&salvages, MAX_NAMES));
    }
    if !trimmed.is_empty() {
        sentences.push(format!("Trims the invalid end of {}, as Kafka would.", names_text(&trimmed)));
    }
    if !rebuilt.is_empty() {
        sentences.push(format!("Updates the indexes and snapshots of {}.", names_text(&rebuilt)));
    }
    let mut steps = plan.partitions().flat_map(|log| &log.steps);
    if steps.any(|step| matches!(PartitionFile::parse(&step.file), PartitionFile::Deleted)) {
        sentences.push("Removes stale .deleted files.".to_owned());
    }
    (!sentences.is_empty()).then(|| line("Repairs", Tone::Plain, sentences.join(" ")))
}

/// Returns the last part of a log dir's path, unless another log dir of the plan has the same.
pub(crate) fn dir_label(plan: &RecoveryPlan, path: &Path) -> String {
    let same_name = plan.log_dirs.iter().filter(|dir| dir.path.file_name() == path.file_name());
    let name = if same_name.count() == 1 { path.file_name() } else { None };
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

fn moves_text(plan: &RecoveryPlan) -> String {
    let freed = match PlanSummary::of(plan).freed_bytes {
        0 => String::new(),
        bytes => format!(" That frees {} on the old volume.", text::bytes(bytes)),
    };
    first_sentences(&move_sentences(plan), MAX_MOVES) + &freed
}

fn fixes_text(plan: &RecoveryPlan) -> String {
    let dir_fixes = plan.log_dirs.iter().flat_map(|dir| {
        let label = dir_label(plan, &dir.path);
        dir.mends.iter().map(move |fix| format!("{label}: {} ({}).", recovery::repair_text(fix), fix.reason()))
    });
    let partition_fixes = plan.partitions().filter(|log| log.is_changed()).flat_map(|log| {
        let name = &log.dir_name;
        log.steps.iter().map(move |step| format!("{name}: {} ({}).", recovery::step_text(step), step.reason))
    });
    first_sentences(&dir_fixes.chain(partition_fixes).collect::<Vec<_>>(), MAX_NAMES)
}

/// Returns one line about the partitions that the plan leaves unrepaired, the worst first.
pub(super) fn remains_line(plan: &RecoveryPlan) -> Option<PlanLine> {
    let mut problems: Vec<_> = plan.partitions().filter_map(remaining_problem).collect();
    problems.order_by_key(|problem| problem.tone != Tone::Danger);
    let tone = problems.first()?.tone;
    let sentences: Vec<_> = problems.into_iter().map(|problem| problem.text).collect();
    Some(line("Remains", tone, first_sentences(&sentences, 2)))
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
    let tone = if blocker.is_some() { Tone::Danger } else { Tone::Warn };
    let refusals = log.findings.iter().filter(|finding| finding.code == FindingCode::DecisionRefused);
    let sentences = blocker.into_iter().chain(refusals.map(|refusal| refusal.text.clone())).collect::<Vec<_>>();
    (!sentences.is_empty()).then(|| line("Remains", tone, sentences.join(" ")))
}

/// Explains how much Kafka scans at the next startup. That depends on the plan's `--hand-over` mode: whether it leaves
/// the recovery points (`None`), updates them (`Verify`), or also writes the clean shutdown marker (`Clean`).
pub(super) fn next_startup_lines(plan: &RecoveryPlan) -> Vec<PlanLine> {
    // Only a recovery and a truncation have a hand-over, and only they always need the Kafka version.
    if plan.undoes.is_some() || !plan.act.always_needs_kafka_version() {
        return Vec::new();
    }
    let unmarked_dirs = plan.log_dirs.iter().filter(|dir| misses_clean_marker(plan, dir));
    let unmarked_dirs: Vec<_> = unmarked_dirs.map(|dir| dir_label(plan, &dir.path)).collect();
    let reread = reread_bytes(plan);
    let size = bytes(reread);
    let (tone, text) = if !unmarked_dirs.is_empty() {
        let dirs = unmarked_dirs.join(" or ");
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
        .filter_map(|log| log.final_segment().map(|(_, len)| len))
        .sum()
}

pub(crate) fn startup_text(hand_over: HandOver) -> &'static str {
    match hand_over {
        HandOver::None => "Kafka repeats the whole recovery, because the recovery points stay as they are.",
        HandOver::Verify => "Kafka rechecks only the last segment of each recovered partition.",
        HandOver::Clean => "Kafka skips recovery, because the shutdown is marked as clean.",
    }
}

/// Returns the names of the partitions that have steps and match.
fn names_where(plan: &RecoveryPlan, matches: impl Fn(&PartitionPlan) -> bool) -> Vec<&str> {
    let logs = plan.partitions().filter(|log| !log.steps.is_empty() && matches(log));
    logs.map(|log| log.dir_name.as_str()).collect()
}

pub(crate) fn salvaged_partitions(plan: &RecoveryPlan) -> impl Iterator<Item = (&PartitionPlan, &Salvage)> {
    plan.partitions().filter_map(|log| Some((log, log.verdict.salvage()?)))
}

/// Checks whether records stay lost after the salvages of a plan.
pub(crate) fn salvage_loses_records(plan: &RecoveryPlan) -> bool {
    let mut findings = plan.partitions().flat_map(|log| &log.findings);
    let misses_segment =
        plan.act == PlanKind::Salvage && findings.any(|finding| finding.code == FindingCode::SegmentMissing);
    misses_segment || salvaged_partitions(plan).any(|(_, salvage)| salvage.lost_records() > 0)
}

/// Checks whether a salvage of the plan aborts a transaction whose outcome is unknown.
pub(super) fn salvage_hides_records(plan: &RecoveryPlan) -> bool {
    let mut markers = salvaged_partitions(plan).flat_map(|(_, salvage)| salvage.markers());
    markers.any(|marker| marker.hidden_records.is_some())
}

/// Says what the repairs of a salvage do, as a sentence: `Corrects 1 batch and drops 2 damaged ranges.`
pub(crate) fn salvage_repairs_text(salvage: &Salvage) -> String {
    if salvage.rewrites.is_empty() {
        return "Lists the aborted transactions in the transaction index again.".to_owned();
    }
    let mut copied = 0;
    let mut corrected = 0;
    let mut dropped = 0;
    let mut markers = 0;
    for range in &salvage.ranges {
        match &range.repair {
            RangeRepair::Copy { .. } => copied += 1,
            RangeRepair::Correct { .. } => corrected += 1,
            RangeRepair::Drop { markers: restored } => {
                dropped += 1;
                markers += restored.len() as u64;
            }
        }
    }
    let parts = [
        ("copies", copied, "range from a replica", "ranges from a replica"),
        ("corrects", corrected, "corrupt batch", "corrupt batches"),
        ("drops", dropped, "damaged range", "damaged ranges"),
        ("restores", markers, "transaction marker", "transaction markers"),
    ];
    let parts = parts.into_iter().filter(|(_, count, ..)| *count > 0);
    let parts: Vec<_> = parts.map(|(verb, count, one, many)| format!("{verb} {}", plural(count, one, many))).collect();
    if parts.is_empty() {
        return "Rewrites a segment that has bad sectors.".to_owned();
    }
    sentence(&parts.join(", "))
}

fn metadata_effect(plan: &RecoveryPlan, method: MetadataMethod) -> MainEffect {
    let (verb, past, object) = match method {
        MetadataMethod::RemoveFiles => ("remove", "Removed", "the damaged files of the metadata log"),
        MetadataMethod::Refetch => {
            ("replace", "Replaced", "this node's copy of the metadata log with the quorum leader's")
        }
        MetadataMethod::Copy => ("replace", "Replaced", "the metadata log with another node's copy"),
        MetadataMethod::Merge | MetadataMethod::MergeWithLoss => {
            ("merge", "Merged", "the valid records of the metadata log into a new snapshot")
        }
        MetadataMethod::Rebuild => ("rebuild", "Rebuilt", "the metadata log from the partition dirs"),
        MetadataMethod::SingleVoter => ("rewrite", "Rewrote", "the metadata log for a quorum of only this node"),
        MetadataMethod::RestoreStrays => {
            let strays = plural(restored_stray_count(plan), "stray partition", "stray partitions");
            return MainEffect { verb: "restore", past: "Restored", object: strays };
        }
    };
    MainEffect { verb, past, object: object.to_owned() }
}

/// Counts the `-stray` dirs that `plan` renames back.
fn restored_stray_count(plan: &RecoveryPlan) -> u64 {
    let repairs = plan.log_dirs.iter().flat_map(|dir| &dir.mends);
    repairs.filter(|repair| repair.name().ends_with("-stray")).count() as u64
}

/// Returns the label, the tone and the explanation of a method's risk. `harmless` is the label if it loses nothing.
pub(crate) fn metadata_risk(method: MetadataMethod, harmless: &'static str) -> (&'static str, Tone, &'static str) {
    match method.class() {
        Class::C => (
            "METADATA LOSS",
            Tone::Danger,
            "Settings and access rules may be lost. The plan deletes no record of a topic.",
        ),
        Class::A | Class::B => (harmless, Tone::Good, "Only the metadata log and the names of stray dirs change."),
    }
}

fn evacuation_lines(evacuation: Evacuation<'_>) -> Vec<PlanLine> {
    let moves = || evacuation.copies().filter_map(|(log, _)| log.verdict.relocation());
    let mut sentences = Vec::new();
    for target in evacuation.targets() {
        let to_target = || moves().filter(|moved| moved.to == target);
        if let count @ 1.. = to_target().count() {
            let size = bytes(to_target().map(|moved| moved.bytes).sum());
            sentences.push(format!("{} ({size}) to {}.", partition_count(count), target.display()));
        }
    }
    let last_copies = moves().filter(|moved| moved.last_copy).count();
    if last_copies > 0 && last_copies < moves().count() {
        sentences.push(format!("The {last_copies} without another in-sync replica come first."));
    }
    let salvage = "If bytes of a segment cannot be read, a second plan salvages the copy and shows what is lost.";
    let mut lines =
        vec![line("Copies", Tone::Plain, sentences.join(" ")), line("Bad sectors", Tone::Plain, salvage.to_owned())];
    let repairs = evacuation.others.iter().flat_map(|dir| &dir.mends);
    let replaced_dirs = repairs.filter(|repair| matches!(repair, DirRepair::RenameDir { .. }));
    if let count @ 1.. = replaced_dirs.count() as u64 {
        let copies = plural(count, "empty partition", "empty partitions");
        let text = format!("{copies} that Kafka created when the disk failed.");
        lines.push(line("Replaces", Tone::Plain, text));
    }
    lines.push(line("Afterwards", Tone::Warn, evacuation.config_change.to_owned()));
    lines
}
