//! The review of a plan for a stopped broker's files: the title, risk, loss, effect and backup that the operator
//! confirms. `present::review` calls this module. The *loss account* lists the records that are lost. The class is the
//! risk: A loses no data, B only what Kafka would delete too, and C valid records.
//!
//! The brief form says what the plan does, what that loses, and whether it can be undone. The details have the whole
//! review, every entry of the loss account, each partition, and every file operation.
//! A `Mend` plan repairs small files and owners, or records that the operator accepts a loss (`accepts_losses`). An
//! entry `is_outside` if it is a directory that is no partition.

use std::collections::{BTreeSet, HashSet};
use std::path::Path;

use super::effect::{
    dir_label, effect_lines, metadata_caveats, next_startup_lines, remaining_problem, remains_line, reread_bytes,
    rounding_text, shortens,
};
use super::{changed_partitions, effect, has_work};
use crate::log::{FindingCode, UsageKind};
use crate::plan::cleanup::DeletionCost;
use crate::plan::loss::{
    LossAccount, LossCause, LossClaim, LossEntry, LossEvidence, OtherCopies, RecordState, Unchecked,
};
use crate::plan::{
    BackupFit, Class, HandOver, LogDirPlan, OnLoss, PartitionPlan, PlanKind, RecoveryPlan, SpaceLimit, Step,
    TruncationTarget, Verdict, WayBack,
};
use crate::present::cleanup::summary;
use crate::present::command_line::short_hash;
use crate::present::confirm::{PlanSummary, class_label};
use crate::present::partition_text::{chosen_repair, names_text, partition_count};
use crate::present::plan_line::{PlanLine, Tone, line};
use crate::present::review::{BriefReview, ReviewContext, Risk};
use crate::present::route::limits_title;
use crate::present::text::{self, bytes, plural, sentence, with_period};
use crate::present::{account, recovery};

const MOVE_EXPLANATION: &str = "The original is removed only once the partition is complete in its new log dir.";

const NO_BACKUP: &str = "None. The plan cannot be undone.";

/// From this size on, a cleanup says how long its backup takes.
const SLOW_BACKUP_BYTES: u64 = 1 << 30;

/// A longer list of partition names would fill a line of the dialog.
const MAX_NAMES_LEN: usize = 60;

/// Returns the review as a table. The loss comes first, so that it is visible on a small screen.
pub(in crate::present) fn rows(
    plan: &RecoveryPlan,
    risk: PlanLine,
    loss: Vec<PlanLine>,
    fits: &[BackupFit],
) -> Vec<PlanLine> {
    [loss, effect_lines(plan), vec![risk], Vec::from_iter(backup_line(plan, fits)), next_startup_lines(plan)].concat()
}

/// Returns the loss account, and says so if the plan itself deletes no record.
pub(in crate::present) fn loss_lines(plan: &RecoveryPlan, loss: &LossAccount) -> Vec<PlanLine> {
    let mut lines = account::summary_lines(loss);
    let deletes_nothing = loss.of_cause(LossCause::Plan).next().is_none();
    if deletes_nothing && makes_new_changes(plan) && !plan.accepts_losses() {
        let only_overwritten = line("Deletes", Tone::Good, "Only overwritten and aborted records.");
        lines.insert(0, if plan.has_compaction() { only_overwritten } else { no_record_deleted() });
    }
    lines
}

/// Checks whether the plan changes something and is not an undo.
fn makes_new_changes(plan: &RecoveryPlan) -> bool {
    has_work(plan) && plan.undoes.is_none()
}

fn no_record_deleted() -> PlanLine {
    line("Deletes", Tone::Good, "No record.")
}

/// Returns what is still wrong afterwards. The command line prints the findings behind these lines instead.
fn remaining_lines(plan: &RecoveryPlan) -> Vec<PlanLine> {
    metadata_caveats(plan).into_iter().chain(remains_line(plan)).collect()
}

pub(crate) fn title(plan: &RecoveryPlan) -> String {
    if let Some(undone) = &plan.undoes {
        return format!("Undo plan {}", short_hash(undone));
    }
    let is_skipped = |log: &&PartitionPlan| matches!(log.verdict, Verdict::Skipped { .. });
    let selected: Vec<_> = plan.partitions().filter(|log| !is_skipped(log)).collect();
    let object = match selected.as_slice() {
        [one] => one.dir_name.clone(),
        all => partition_count(all.len()),
    };
    match (plan.act, selected.as_slice()) {
        (PlanKind::Recover, _) => {
            // The metadata log does not count as a partition that is left out.
            if plan.partitions().filter(is_skipped).all(|log| log.dir_name == "__cluster_metadata-0") {
                "Recover the broker".to_owned()
            } else {
                format!("Recover {object}")
            }
        }
        (PlanKind::Truncate, [one]) if let Verdict::Truncate(cut) = &one.verdict => match cut.asked {
            TruncationTarget::Offset(offset) => format!("Truncate {object} at offset {}", text::offset(offset)),
            other => format!("Truncate {object} at {}", other.label()),
        },
        (PlanKind::Salvage, _) => format!("Salvage {object}"),
        (PlanKind::Truncate, _) => format!("Truncate {object}"),
        (PlanKind::CleanUp, _) => format!("Free {} of disk space", bytes(PlanSummary::of(plan).freed_bytes)),
        (PlanKind::Mend, _) if plan.accepts_losses() => "Accept the loss".to_owned(),
        (PlanKind::Mend, _) => "Fix startup problems".to_owned(),
        (PlanKind::Metadata(_), _) => "Repair the metadata log".to_owned(),
        (PlanKind::Move, _) if let Some(evacuation) = plan.evacuation() => {
            format!("Evacuate {}", evacuation.source.path.display())
        }
        (PlanKind::Move, _) => format!("Move {object}"),
    }
}

pub(in crate::present) fn risk(plan: &RecoveryPlan, loss: &LossAccount) -> Risk {
    let claim = LossEvidence::of_offline(plan, loss).claim();
    let (label, tone, explanation) = risk_text(plan, loss, &claim);
    Risk {
        label,
        not_checked: if makes_new_changes(plan) { account::not_checked_line(&claim) } else { None },
        tone,
        class: plan.class().or(plan.undoes.as_ref().map(|_| Class::A)),
        explanation: Some(explanation),
    }
}

/// Chooses the text of a plan's risk. `claim` is what the evidence lets krescue promise, such as no data loss.
fn risk_text(plan: &RecoveryPlan, loss: &LossAccount, claim: &LossClaim) -> RiskText {
    let good = |explanation| (account::claim_label(claim), Tone::Good, explanation);
    if !has_work(plan) {
        return ("No changes", Tone::Good, "The plan changes nothing.");
    }
    if plan.undoes.is_some() {
        return ("Restores files", Tone::Warn, "The files come from the backup.");
    }
    if plan.accepts_losses() {
        return data_loss("The records are gone already. Starting the broker makes that final.");
    }
    let salvages = effect::salvaged_partitions(plan).next().is_some();
    match (plan.class(), plan.act) {
        (None, _) => good("Only checkpoints and shutdown markers change."),
        (_, PlanKind::Metadata(method)) => effect::metadata_risk(method, account::claim_label(claim)),
        _ if plan.evacuation().is_some() => good("The source is only read."),
        (Some(Class::C), PlanKind::Move) => MOVES_ONLY_COPY,
        (_, PlanKind::Move) => good(MOVE_EXPLANATION),
        (_, PlanKind::CleanUp) => cleanup_risk(plan, claim),
        (Some(Class::A), _) if salvages => good("The damaged bytes are repaired."),
        (Some(Class::A), PlanKind::Mend) => good("No record is touched."),
        (Some(Class::A), _) => good("Only files that can be rebuilt change, such as indexes."),
        (Some(Class::B), _) if plan.partitions().any(|log| chosen_repair(log) == Some(OnLoss::Leave)) => {
            ("Damage remains", Tone::Warn, "No valid record is deleted, but the damage stays in the partition.")
        }
        (Some(Class::B), _) if salvages => (
            "Deletes no valid record",
            Tone::Good,
            "The damaged bytes are repaired. Only bytes that Kafka would remove too are trimmed.",
        ),
        (Some(Class::B), _) => {
            like_kafka("Kafka would remove the same bytes at startup. No valid record was found in them.")
        }
        (Some(Class::C), _) => data_loss_risk(plan, loss),
    }
}

/// Returns the risk of a recovery, salvage or truncation in class C, by the kind of records that it deletes.
fn data_loss_risk(plan: &RecoveryPlan, loss: &LossAccount) -> RiskText {
    let deletes_any = loss.of_cause(LossCause::Plan).next().is_some();
    let deletes_only = |state| loss.of_cause(LossCause::Plan).all(|entry| entry.state == state);
    match plan.act {
        PlanKind::Recover if deletes_any && deletes_only(RecordState::Replica) => DROPS_REPLICA,
        PlanKind::Recover | PlanKind::Salvage if deletes_only(RecordState::Damaged) => {
            data_loss("The damaged records are dropped. Every valid batch is kept.")
        }
        PlanKind::Salvage if effect::salvage_hides_records(plan) => data_loss(
            "It aborts a transaction that may have been committed. Consumers with read_committed skip its records.",
        ),
        _ => data_loss("Valid records are deleted from this broker."),
    }
}

fn like_kafka(explanation: &'static str) -> RiskText {
    (class_label(Some(Class::B)), Tone::Warn, explanation)
}

fn data_loss(explanation: &'static str) -> RiskText {
    (class_label(Some(Class::C)), Tone::Danger, explanation)
}

/// The label, the tone and the explanation of a risk.
type RiskText = (&'static str, Tone, &'static str);

pub(in crate::present) const MOVES_ONLY_COPY: RiskText =
    ("Moves the only copy", Tone::Warn, "No record is deleted, but no other replica is known to be in sync.");
const DROPS_REPLICA: RiskText = (
    "Deletes this replica",
    Tone::Warn,
    "This broker gives up its copy, so the records depend on the other in-sync replicas.",
);

/// Returns the risk of the worst thing that a cleanup does. The numbers rank the risks, and the highest wins.
fn cleanup_risk(plan: &RecoveryPlan, claim: &LossClaim) -> RiskText {
    let good = |explanation| (account::claim_label(claim), Tone::Good, explanation);
    let ranked_risk = |log: &PartitionPlan| -> Option<(u8, RiskText)> {
        let cost = match &log.verdict {
            Verdict::Move(moved) if moved.last_copy => return Some((5, MOVES_ONLY_COPY)),
            Verdict::Move(_) => return Some((2, good(MOVE_EXPLANATION))),
            Verdict::Delete(deletion) => deletion.cost,
            _ => return None,
        };
        Some(match cost {
            _ if log.deletes_unrecognized() => {
                (7, (account::claim_label(&LossClaim::DeletesUnrecognized), Tone::Danger, account::UNRECOGNIZED_FILE))
            }
            _ if *claim == LossClaim::DeletesBackup => {
                (3, (account::claim_label(claim), Tone::Warn, account::DELETED_BACKUP))
            }
            _ if log.is_compaction() => (4, like_kafka(summary::COMPACTION_EXPLANATION)),
            _ if log.drops_replica() => (6, DROPS_REPLICA),
            DeletionCost::Records | DeletionCost::Stray => {
                (8, data_loss("Valid records are deleted from this broker."))
            }
            DeletionCost::PastRetention => {
                (4, like_kafka("These segments are past retention, or their leader has deleted them."))
            }
            _ if log.is_outside() => (3, good("No record in Kafka's logs is touched.")),
            DeletionCost::Uploaded => (1, good("Kafka has uploaded these segments to tiered storage.")),
            DeletionCost::Leftover(UsageKind::FutureDirs) => {
                (1, good("Deleting a -future dir cancels its move. The current replica keeps the records."))
            }
            DeletionCost::Leftover(_) => (0, good("Kafka would delete these stale files by itself.")),
        })
    };
    let worst = plan.partitions().filter_map(ranked_risk).max_by_key(|(rank, _)| *rank);
    worst.map_or(good("Only checkpoints change."), |(_, risk)| risk)
}

/// Describes whether the plan can be undone. `fits` compares the backup's size with each limit on the space for it.
fn backup_line(plan: &RecoveryPlan, fits: &[BackupFit]) -> Option<PlanLine> {
    if !has_work(plan) {
        return None;
    }
    let (tone, text) = match plan.way_back(fits) {
        WayBack::IsUndo => return None,
        WayBack::SourceStays => (Tone::Plain, "None is needed, because the source stays as it is.".to_owned()),
        WayBack::MoveBack => (Tone::Plain, "None. To undo the move, move the partition back.".to_owned()),
        WayBack::Kept(dir) if plan.act == PlanKind::CleanUp => {
            let bytes = plan.partitions().map(backup_bytes).sum();
            let cost = format!("Copying {} takes about {}.", text::bytes(bytes), backup_time_text(bytes));
            (Tone::Plain, format!("In {}, so the plan can be undone. {cost}", dir.display()))
        }
        WayBack::Kept(dir) => (Tone::Plain, format!("In {}, so the plan can be undone.", dir.display())),
        WayBack::Unchecked(dir, limits) => {
            let limits: Vec<_> = limits.into_iter().map(SpaceLimit::label).collect();
            (Tone::Warn, format!("In {}, if it fits. Not checked: {}.", dir.display(), limits.join(", ")))
        }
        WayBack::NoRoom(dir, fit) => (Tone::Danger, format!("None is possible: {}.", backup_limit_text(dir, fit))),
        WayBack::None if plan.class() == Some(Class::C) => (Tone::Danger, NO_BACKUP.to_owned()),
        WayBack::None => (Tone::Plain, NO_BACKUP.to_owned()),
    };
    Some(line("Backup", tone, text))
}

/// Says that the plan `first` blocks an undo, in lower case and without a final period.
pub(crate) fn undo_first_text(first: &str) -> String {
    format!("the later plan {} must be undone first", short_hash(first))
}

/// Says which limit a backup in `dir` exceeds, in lower case and without a final period.
pub(crate) fn backup_limit_text(dir: &Path, fit: BackupFit) -> String {
    format!(
        "a backup in {} needs {}, but {} allows only {} more",
        dir.display(),
        bytes(fit.needed),
        fit.headroom.limit.label(),
        bytes(fit.headroom.bytes)
    )
}

/// Estimates what a cleanup backs up of a partition. Indexes are left out, because most of their length can be a hole.
fn backup_bytes(log: &PartitionPlan) -> u64 {
    let steps = log.steps.iter().filter(|step| log.is_outside() || !step.file.contains("index"));
    steps.map(Step::removed_bytes).sum()
}

pub(in crate::present) fn backup_time_text(bytes: u64) -> String {
    /// The assumed rate of a copy between two volumes, in bytes per second.
    const COPY_RATE: u64 = 100 << 20;
    text::duration(bytes.div_ceil(COPY_RATE))
}

/// Returns what a dialog opens with: what the plan does, what that loses, and whether it can be undone.
pub(in crate::present) fn brief(
    plan: &RecoveryPlan,
    loss: &LossAccount,
    risk: Risk,
    fits: &[BackupFit],
    context: &ReviewContext<'_>,
) -> BriefReview {
    let steps: usize = changed_partitions(plan).iter().map(|(_, log)| log.steps.len()).sum();
    let fixes: usize = plan.log_dirs.iter().map(|dir| dir.mends.len()).sum();
    let (own_loss, other_losses) = split_loss(plan, loss);
    // With `beside_broker`, the broker keeps running on its other log dirs, so no start has to be prevented.
    let supervisor = if plan.beside_broker { None } else { context.supervisor };
    let supervisor_warning = supervisor.map(|supervisor| {
        let text = format!("{} may start the broker. To prevent that, run: {}", supervisor.name, supervisor.hold);
        line("", Tone::Warn, text)
    });
    let mut effect = brief_lines(plan, own_loss, fits);
    effect.extend(risk.not_checked.clone());
    if !context.pending_limits.is_empty() {
        let limits = limits_title(context.pending_limits);
        effect.push(line("Setting", Tone::Warn, format!("Once the broker answers, krescue will {limits} for good.")));
    } else if context.uses_chosen_limits {
        effect.push(line("Setting", Tone::Plain, "Unchanged."));
    }
    let operations = match (steps + fixes) as u64 {
        0 => "Details".to_owned(),
        count => plural(count, "file operation", "file operations"),
    };
    BriefReview {
        title: context.undone_title.map_or_else(|| title(plan), |title| format!("Undo: {title}")),
        risk,
        effect,
        notes: Vec::from_iter(supervisor_warning),
        details_heading: match other_losses {
            None => operations,
            Some(losses) => format!("{operations}, and {losses}"),
        },
    }
}

/// Returns what the preview of a truncation would delete, or why it cannot be applied.
pub(crate) fn truncation_preview(plan: &RecoveryPlan, loss: &LossAccount) -> Result<Vec<PlanLine>, String> {
    let Some(log) = plan.partitions().find(|log| !matches!(log.verdict, Verdict::Skipped { .. })) else {
        return Err("This directory is not a partition that can be truncated.".to_owned());
    };
    match &log.verdict {
        Verdict::Truncate(_) => {}
        Verdict::Refused { cause } | Verdict::Unreadable { cause } => {
            return Err(with_period(&format!("Cannot truncate {}: {cause}", log.dir_name)));
        }
        _ => {
            let reason = log.findings.iter().find(|finding| finding.code == FindingCode::NoEffect);
            return Err(reason.map_or("Nothing would be deleted.", |finding| finding.text.as_str()).to_owned());
        }
    }
    let mut lines = account::record_lines(loss);
    // The preview does not ask the other brokers, so the plan may say the opposite.
    if loss.entries.iter().any(|entry| entry.other_copies == OtherCopies::Unknown) {
        for line in lines.iter_mut().filter(|line| line.label == "Replicas") {
            "The plan shows whether another replica has them.".clone_into(&mut line.text);
            line.tone = Tone::Plain;
        }
    }
    if lines.is_empty() {
        lines.push(no_record_deleted());
    }
    lines.extend(rounding_text(log).map(|text| line("Rounded", Tone::Warn, text)));
    Ok(lines)
}

/// Returns the part of `loss` that `plan` causes or makes final, and a phrase for the other losses.
fn split_loss(plan: &RecoveryPlan, loss: &LossAccount) -> (LossAccount, Option<String>) {
    // These plans decide about the whole broker, so every data loss counts as theirs. Any other plan answers only for
    // what it deletes, and for the losses in the partitions that it repairs.
    let owns_all = plan.accepts_losses()
        || plan.undoes.is_some()
        || plan.evacuation().is_some()
        || matches!(plan.act, PlanKind::Metadata(_));
    let partitions = plan.partitions().filter(|log| {
        let is_cut = matches!(log.verdict, Verdict::Recover | Verdict::Truncate(_)) && shortens(log);
        is_cut || chosen_repair(log).is_some()
    });
    let repaired: HashSet<&str> = partitions.map(|log| log.dir_name.as_str()).collect();
    let is_own = |entry: &LossEntry| match entry.cause {
        LossCause::Plan | LossCause::OtherBrokers => true,
        _ => entry.is_data_loss() && (owns_all || repaired.contains(&*entry.partition)),
    };
    let (entries, others): (Vec<_>, Vec<_>) = loss.entries.iter().cloned().partition(is_own);
    let mut unchecked = loss.unchecked.clone();
    unchecked.retain(|check| owns_all || !matches!(check, Unchecked::LostWrites | Unchecked::LogEnds));
    let others = others.iter().filter(|entry| entry.is_data_loss());
    let names = Vec::from_iter(others.map(|entry| entry.partition.as_str()).collect::<BTreeSet<_>>());
    let others = (!names.is_empty()).then(|| format!("a loss in {} from another cause", names_or_count(&names)));
    (LossAccount { entries, unchecked, ..LossAccount::default() }, others)
}

/// Returns the body of the dialog: the effect, the plan's own loss, what remains, the backup and the next startup.
fn brief_lines(plan: &RecoveryPlan, mut own_loss: LossAccount, fits: &[BackupFit]) -> Vec<PlanLine> {
    let mut lines = effect_lines(plan);
    match plan.act {
        PlanKind::Recover if makes_new_changes(plan) => lines = Vec::from_iter(brief_repairs(plan)),
        // Replace the first line, which only repeats the freed size of the title.
        PlanKind::CleanUp if makes_new_changes(plan) => {
            let rest = lines.into_iter().skip(1);
            lines = brief_removals(plan).into_iter().chain(rest).collect();
        }
        _ => {}
    }
    // The "Removes" line already counts the expired segments.
    own_loss.entries.retain(|entry| entry.state != RecordState::Expired);
    // One line comes before the loss, so that the loss is visible on a small screen.
    let rest = lines.split_off(lines.len().min(1));
    lines.extend(account::brief_lines(&own_loss, "After the start"));
    lines.extend(rest);
    lines.extend(remaining_lines(plan));
    lines.extend(brief_backup(plan, fits));
    lines.extend(next_startup_lines(plan).iter().filter_map(|line| brief_startup(plan, line)));
    lines
}

/// Names the partitions of a recovery, grouped by what happens to them.
fn brief_repairs(plan: &RecoveryPlan) -> Option<PlanLine> {
    let mut groups = ["salvages", "truncates", "moves away", "keeps the damage in", "trims", "reindexes"]
        .map(|verb| (verb, Vec::<&str>::new()));
    let [salvaged, truncated, moved, left_damaged, trimmed, reindexed] = groups.each_mut().map(|(_, names)| names);
    for log in plan.partitions() {
        let name = log.dir_name.as_str();
        match chosen_repair(log) {
            Some(OnLoss::Salvage) => salvaged.push(name),
            Some(OnLoss::SetAside) => moved.push(name),
            Some(OnLoss::Leave) => left_damaged.push(name),
            Some(_) => truncated.push(name),
            None if log.verdict != Verdict::Recover || log.steps.is_empty() => {}
            None if shortens(log) => trimmed.push(name),
            None => reindexed.push(name),
        }
    }
    let parts = groups.iter().filter(|(_, names)| !names.is_empty());
    let parts = parts.map(|(verb, names)| format!("{verb} {}", names_or_count(names)));
    list_line("Repairs", &parts.collect::<Vec<_>>())
}

/// Counts what a cleanup removes from Kafka's own files, by kind.
fn brief_removals(plan: &RecoveryPlan) -> Option<PlanLine> {
    let mut stale = 0;
    let mut uploaded = 0;
    let mut expired = 0;
    let mut oldest = 0;
    let mut replicas = 0;
    let mut expired_in = Vec::new();
    for log in changed_partitions(plan).into_iter().map(|(_, log)| log).filter(|log| !log.is_outside()) {
        if let Verdict::Delete(deletion) = &log.verdict {
            match deletion.cost {
                // A compaction has its own line in the review.
                _ if log.is_compaction() => {}
                DeletionCost::Leftover(_) => stale += 1,
                DeletionCost::Uploaded => uploaded += deletion.deleted_segments,
                DeletionCost::PastRetention => {
                    expired += deletion.deleted_segments;
                    expired_in.push(log.dir_name.as_str());
                }
                DeletionCost::Records => oldest += deletion.deleted_segments,
                DeletionCost::Stray => replicas += 1,
            }
        }
    }
    let counted = [
        (uploaded, "uploaded segment", "uploaded segments"),
        (oldest, "oldest segment", "oldest segments"),
        (replicas, "replica", "replicas"),
    ];
    let counted = counted.into_iter().filter(|(count, ..)| *count > 0);
    let counted = counted.map(|(count, one, many)| plural(count, one, many));
    let stale = (stale > 0).then(|| format!("stale files of {}", partition_count(stale)));
    let expired = (expired > 0).then(|| {
        let segments = plural(expired, "expired segment", "expired segments");
        format!("{segments} of {}", names_or_count(&expired_in))
    });
    let parts: Vec<_> = stale.into_iter().chain(expired).chain(counted).collect();
    list_line("Removes", &parts)
}

fn names_or_count(names: &[&str]) -> String {
    let text = names_text(names);
    if names.len() > 1 && text.len() > MAX_NAMES_LEN { partition_count(names.len()) } else { text }
}

fn list_line(label: &'static str, parts: &[String]) -> Option<PlanLine> {
    (!parts.is_empty()).then(|| line(label, Tone::Plain, sentence(&parts.join(", "))))
}

/// Shortens the line about the backup, if there is one and it is quick to make.
pub(crate) fn brief_backup(plan: &RecoveryPlan, fits: &[BackupFit]) -> Option<PlanLine> {
    let full = backup_line(plan, fits)?;
    let is_slow = plan.act == PlanKind::CleanUp && PlanSummary::of(plan).quarantine_bytes >= SLOW_BACKUP_BYTES;
    if !matches!(plan.way_back(fits), WayBack::Kept(_)) || is_slow {
        return Some(full);
    }
    Some(line(full.label, full.tone, "Kept, for an undo."))
}

/// Shortens the line about the next startup. A recovery always shows it, because a key in the dialog changes it.
fn brief_startup(plan: &RecoveryPlan, full: &PlanLine) -> Option<PlanLine> {
    let text = match (plan.hand_over, reread_bytes(plan)) {
        _ if full.tone != Tone::Plain => full.text.clone(),
        _ if plan.act != PlanKind::Recover => return None,
        (_, size @ 1..) => format!("Kafka rereads {}.", bytes(size)),
        (HandOver::Clean, _) => "Kafka skips recovery.".to_owned(),
        _ => full.text.clone(),
    };
    Some(line("Startup", full.tone, text))
}

/// Returns the whole review, every entry of the loss account, each partition, and every file operation.
pub(in crate::present) fn details(
    plan: &RecoveryPlan,
    hash: &str,
    loss: &LossAccount,
    fits: &[BackupFit],
    context: &ReviewContext<'_>,
) -> Vec<PlanLine> {
    let remains = remaining_lines(plan);
    let mut entry_lines = account::detail_lines(loss);
    // If a cause has only one entry, move its detailed line up in place of the summary, so that it is not shown twice.
    let mut losses = loss_lines(plan, loss);
    for cause in [LossCause::Plan, LossCause::AlreadyLost] {
        let label = account::cause_label(cause);
        if loss.of_cause(cause).count() == 1
            && let Some(summary) = losses.iter_mut().find(|line| line.label == label)
            && let Some(index) = entry_lines.iter().position(|line| line.label == label)
        {
            *summary = entry_lines.remove(index);
        }
    }
    let mut lines = [
        losses,
        effect_lines(plan),
        remains.clone(),
        Vec::from_iter(backup_line(plan, fits)),
        next_startup_lines(plan),
    ]
    .concat();
    lines.push(line("", Tone::Plain, ""));
    lines.extend(entry_lines);
    for (dir, log) in changed_partitions(plan) {
        let place = format!("{} on {}", log.dir_name, dir_label(plan, &dir.path));
        lines.push(line("Partition", Tone::Warn, place));
        lines.extend(partition_result_sentences(log).into_iter().map(|text| line("", Tone::Plain, text)));
        lines.extend(log.steps.iter().map(recovery::step_text).map(|text| line("", Tone::Plain, format!("  {text}"))));
    }
    for dir in &plan.log_dirs {
        let operations = dir_operations(dir);
        if !operations.is_empty() {
            lines.push(line("Log dir", Tone::Warn, dir_label(plan, &dir.path)));
        }
        lines.extend(operations.iter().map(|text| line("", Tone::Plain, format!("  {text}"))));
    }
    let problems = plan.partitions().filter_map(remaining_problem);
    lines.extend(problems.filter(|problem| !remains.contains(problem)));
    if let Some(supervisor) = context.supervisor {
        lines.push(line("Before", Tone::Plain, &supervisor.hold));
        lines.push(line("After", Tone::Plain, &supervisor.release));
    }
    let node = context.node_id.map_or_else(|| "the broker".to_owned(), |id| format!("broker {id}"));
    let identity = format!(
        "{} for {node} on {}, Kafka {} ({})",
        short_hash(hash),
        context.host,
        plan.kafka_version,
        plan.version_source
    );
    lines.push(line("Plan", Tone::Plain, identity));
    lines
}

/// Says what a partition frees, and where its log starts or ends afterwards.
fn partition_result_sentences(log: &PartitionPlan) -> Vec<String> {
    let mut lines = Vec::new();
    if let Verdict::Delete(deletion) = &log.verdict {
        let freed = bytes(deletion.freed);
        let what = if log.is_compaction() { "overwritten records".to_owned() } else { deletion.cost.label() };
        lines.push(format!("Frees {freed} ({what})."));
        if deletion.deleted_segments > 0
            && let Some(start) = log.log_start_offset
        {
            lines.push(format!("The log start offset becomes {}.", text::offset(start)));
        }
    } else if let Some(end) = log.log_end_offset
        && shortens(log)
    {
        lines.push(format!("The log end offset will be {}.", text::offset(end)));
    }
    lines
}

/// Lists the changes to a log dir's own files.
fn dir_operations(dir: &LogDirPlan) -> Vec<String> {
    let fixes = dir.mends.iter().map(|fix| format!("{} ({})", recovery::repair_text(fix), fix.reason()));
    let mut operations: Vec<_> = fixes.collect();
    if let Some(undo) = &dir.undo {
        let steps = undo.checkpoints.iter().chain(&undo.marker);
        operations.extend(steps.chain(&undo.late).map(recovery::step_text));
    }
    let lowers_checkpoints = dir.lowered.as_ref().is_some_and(|lowered| {
        lowered.recovery_points.is_some() || lowered.high_watermarks.is_some() || lowered.cleaner_offsets.is_some()
    });
    let others = [
        (dir.empties_marker() && !dir.removes_marker, "empty the clean shutdown marker"),
        (dir.removes_marker, "delete the clean shutdown marker"),
        (lowers_checkpoints, "lower the checkpointed offsets"),
        (dir.log_starts.is_some(), "update the log start offsets"),
        (dir.recovery_points.is_some(), "update the recovery points"),
        (dir.hand_over == HandOver::Clean, "write the clean shutdown marker"),
    ];
    let others = others.into_iter().filter(|(happens, _)| *happens);
    operations.extend(others.map(|(_, text)| text.to_owned()));
    operations
}
