//! The title, risk, loss, effect and backup of an offline plan, as parts of its review.

use std::path::Path;

use super::effect::{caveats, effect, next_startup, remains};
use super::{has_work, metadata};
use crate::log::UsageKind;
use crate::plan::cleanup::DeletionCost;
use crate::plan::loss::{Cause, LossAccount, LossClaim, LossEvidence, RecordState};
use crate::plan::{
    BackupFit, Class, OnLoss, PartitionPlan, PlanKind, RecoveryPlan, SpaceLimit, Step, TruncationTarget, Verdict,
    WayBack,
};
use crate::present::account::claim;
use crate::present::cleanup::compaction;
use crate::present::command_line::short_hash;
use crate::present::confirm::{PlanSummary, class_word};
use crate::present::loss::{decision, partitions};
use crate::present::plan_line::{PlanLine, Tone, line};
use crate::present::review::Risk;
use crate::present::{account, text};

/// Returns the review as a table. The loss comes first, so that it is visible on a small screen.
pub(in crate::present) fn rows(
    plan: &RecoveryPlan,
    risk: PlanLine,
    loss: Vec<PlanLine>,
    room: &[BackupFit],
) -> Vec<PlanLine> {
    [loss, effect(plan), vec![risk], Vec::from_iter(backup(plan, room)), next_startup(plan)].concat()
}

/// Returns the loss account, and says so if the plan itself deletes no record.
pub(in crate::present) fn loss_lines(plan: &RecoveryPlan, loss: &LossAccount) -> Vec<PlanLine> {
    let mut lines = account::lines(loss);
    let deletes_nothing = loss.of_cause(Cause::Plan).next().is_none();
    if deletes_nothing && has_work(plan) && plan.undoes.is_none() && !plan.accepts_losses() {
        let only_overwritten = line("Deletes", Tone::Good, "Only overwritten and aborted records.");
        lines.insert(0, if plan.has_compaction() { only_overwritten } else { no_record_deleted() });
    }
    lines
}

pub(super) fn no_record_deleted() -> PlanLine {
    line("Deletes", Tone::Good, "No record.")
}

/// Returns what is still wrong afterwards. The command line prints the findings behind these lines instead.
pub(super) fn remaining(plan: &RecoveryPlan) -> Vec<PlanLine> {
    caveats(plan).into_iter().chain(remains(plan)).collect()
}

/// Returns what a plan does, as a title.
pub(crate) fn title(plan: &RecoveryPlan) -> String {
    if let Some(undone) = &plan.undoes {
        return format!("Undo plan {}", short_hash(undone));
    }
    let is_skipped = |log: &&PartitionPlan| matches!(log.verdict, Verdict::Skipped { .. });
    let selected: Vec<_> = plan.partitions().filter(|log| !is_skipped(log)).collect();
    let object = match selected.as_slice() {
        [one] => one.dir_name.clone(),
        all => partitions(all.len()),
    };
    match (plan.act, selected.as_slice()) {
        (PlanKind::Recover, _) => {
            let mut skipped = plan.partitions().filter(is_skipped);
            if skipped.all(|log| log.dir_name == "__cluster_metadata-0") {
                "Recover the broker".to_owned()
            } else {
                format!("Recover {object}")
            }
        }
        (PlanKind::Truncate, [one]) if let Verdict::Truncate(cut) = &one.verdict => match cut.asked {
            TruncationTarget::Offset(offset) => {
                format!("Truncate {object} at offset {}", text::offset(offset))
            }
            other => format!("Truncate {object} at {}", other.label()),
        },
        (PlanKind::Salvage, _) => format!("Salvage {object}"),
        (PlanKind::Truncate, _) => format!("Truncate {object}"),
        (PlanKind::CleanUp, _) => {
            let freed = PlanSummary::of(plan).freed_bytes;
            format!("Free {} of disk space", text::bytes(freed))
        }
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
    let class = plan.class();
    let any = |matches: fn(&PartitionPlan) -> bool| plan.partitions().any(matches);
    let deleted = || loss.of_cause(Cause::Plan);
    let claim = LossEvidence::of_offline(plan, loss).claim();
    let like_kafka = class_word(Some(Class::B));
    let good = |explanation| (claim::label(&claim), Tone::Good, explanation);
    let data_loss = |explanation| (class_word(Some(Class::C)), Tone::Danger, explanation);
    let (label, tone, explanation) = match (class, plan.act) {
        _ if !has_work(plan) => ("No changes", Tone::Good, "The plan changes nothing."),
        _ if plan.undoes.is_some() => ("Restores files", Tone::Warn, "The files come from the backup."),
        _ if plan.accepts_losses() => data_loss("The records are gone already. Starting the broker makes that final."),
        (None, _) => good("Only checkpoints and shutdown markers change."),
        (_, PlanKind::Metadata(method)) => metadata::risk(method, claim::label(&claim)),
        _ if plan.evacuation().is_some() => good("The source is only read."),
        (Some(Class::C), PlanKind::Move) => ONLY_COPY,
        (_, PlanKind::Move) => good(MOVED),
        (_, PlanKind::CleanUp) => cleanup_risk(plan, &claim),
        (Some(Class::A), _) if any(|log| log.verdict.salvage().is_some()) => good("The damaged bytes are repaired."),
        (Some(Class::A), PlanKind::Mend) => good("No record is touched."),
        (Some(Class::A), _) => good("Only files that can be rebuilt change, such as indexes."),
        (Some(Class::B), _) if any(|log| decision(log) == Some(OnLoss::Leave)) => {
            ("Damage remains", Tone::Warn, "No valid record is deleted, but the damage stays in the partition.")
        }
        (Some(Class::B), _) if any(|log| log.verdict.salvage().is_some()) => (
            "Deletes no valid record",
            Tone::Good,
            "The damaged bytes are repaired. Only bytes that Kafka would remove too are trimmed.",
        ),
        (Some(Class::B), _) => {
            (like_kafka, Tone::Warn, "Kafka would remove the same bytes at startup. No valid record was found in them.")
        }
        (Some(Class::C), PlanKind::Recover)
            if deleted().next().is_some() && deleted().all(|entry| entry.state == RecordState::Replica) =>
        {
            DROPS_REPLICA
        }
        (Some(Class::C), PlanKind::Recover | PlanKind::Salvage)
            if deleted().all(|entry| entry.state == RecordState::Damaged) =>
        {
            data_loss("The damaged records are dropped. Every valid batch is kept.")
        }
        (Some(Class::C), PlanKind::Salvage) if super::salvage::hides_records(plan) => data_loss(
            "It aborts a transaction that may have been committed. Consumers with read_committed skip its records.",
        ),
        (Some(Class::C), _) => data_loss("Valid records are deleted from this broker."),
    };
    let is_forward = has_work(plan) && plan.undoes.is_none();
    Risk {
        label,
        not_checked: if is_forward { claim::not_checked_line(&claim) } else { None },
        tone,
        class: class.or(plan.undoes.as_ref().map(|_| Class::A)),
        explanation: Some(explanation),
    }
}

/// The label, the tone and the explanation of a risk.
type RiskText = (&'static str, Tone, &'static str);

const MOVED: &str = "The original is removed only once the partition is complete in its new log dir.";
pub(in crate::present) const ONLY_COPY: RiskText =
    ("Moves the only copy", Tone::Warn, "No record is deleted, but no other replica is known to be in sync.");
const DROPS_REPLICA: RiskText = (
    "Deletes this replica",
    Tone::Warn,
    "This broker gives up its copy, so the records depend on the other in-sync replicas.",
);

/// Returns the risk of the worst thing that a cleanup does.
fn cleanup_risk(plan: &RecoveryPlan, claim: &LossClaim) -> RiskText {
    let [like_kafka, loss] = [Class::B, Class::C].map(|class| class_word(Some(class)));
    let good = |explanation| (claim::label(claim), Tone::Good, explanation);
    let of_log = |log: &PartitionPlan| -> Option<(u8, RiskText)> {
        let cost = match &log.verdict {
            Verdict::Move(moved) if moved.last_copy => return Some((5, ONLY_COPY)),
            Verdict::Move(_) => return Some((2, good(MOVED))),
            Verdict::Delete(deletion) => deletion.cost,
            _ => return None,
        };
        Some(match cost {
            _ if log.deletes_unrecognized() => {
                (7, (claim::label(&LossClaim::DeletesUnrecognized), Tone::Danger, claim::UNRECOGNIZED_FILE))
            }
            _ if *claim == LossClaim::DeletesBackup => (3, (claim::label(claim), Tone::Warn, claim::DELETED_BACKUP)),
            _ if log.is_compaction() => (4, (like_kafka, Tone::Warn, compaction::EXPLANATION)),
            _ if log.drops_replica() => (6, DROPS_REPLICA),
            DeletionCost::Records | DeletionCost::Stray => {
                (8, (loss, Tone::Danger, "Valid records are deleted from this broker."))
            }
            DeletionCost::PastRetention => {
                let explanation = "These segments are past retention, or their leader has deleted them.";
                (4, (like_kafka, Tone::Warn, explanation))
            }
            _ if log.is_outside() => (3, good("No record in Kafka's logs is touched.")),
            DeletionCost::Uploaded => (1, good("Kafka has uploaded these segments to tiered storage.")),
            DeletionCost::Leftover(UsageKind::FutureDirs) => {
                (1, good("Deleting a -future dir cancels its move. The current replica keeps the records."))
            }
            DeletionCost::Leftover(_) => (0, good("Kafka would delete these stale files by itself.")),
        })
    };
    let worst = plan.partitions().filter_map(of_log).max_by_key(|(rank, _)| *rank);
    worst.map_or(good("Only checkpoints change."), |(_, risk)| risk)
}

pub(super) fn backup(plan: &RecoveryPlan, room: &[BackupFit]) -> Option<PlanLine> {
    if !has_work(plan) {
        return None;
    }
    let (tone, text) = match plan.way_back(room) {
        WayBack::OfUndo => return None,
        WayBack::SourceStays => (Tone::Plain, "None is needed, because the source stays as it is.".to_owned()),
        WayBack::MoveBack => (Tone::Plain, "None. To undo the move, move the partition back.".to_owned()),
        WayBack::Kept(dir) if plan.act == PlanKind::CleanUp => {
            let bytes = plan.partitions().map(copied_bytes).sum();
            let size = text::bytes(bytes);
            let time = backup_time(bytes);
            let cost = format!("Copying {size} takes about {time}.");
            (Tone::Plain, format!("In {}, so the plan can be undone. {cost}", dir.display()))
        }
        WayBack::Kept(dir) => (Tone::Plain, format!("In {}, so the plan can be undone.", dir.display())),
        WayBack::Unchecked(dir, limits) => {
            let limits: Vec<_> = limits.into_iter().map(SpaceLimit::label).collect();
            (Tone::Warn, format!("In {}, if it fits. Not checked: {}.", dir.display(), limits.join(", ")))
        }
        WayBack::NoRoom(dir, fit) => (Tone::Danger, format!("None is possible: {}.", no_room_text(dir, fit))),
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
pub(crate) fn no_room_text(dir: &Path, fit: BackupFit) -> String {
    format!(
        "a backup in {} needs {}, but {} allows only {} more",
        dir.display(),
        text::bytes(fit.needed),
        fit.room.limit.label(),
        text::bytes(fit.room.bytes)
    )
}

/// Returns about what a cleanup copies of a partition. Indexes are left out, because most of their length can be a hole.
fn copied_bytes(log: &PartitionPlan) -> u64 {
    let steps = log.steps.iter().filter(|step| log.is_outside() || !step.file.contains("index"));
    steps.map(Step::removed_bytes).sum()
}

/// Returns the time that a backup of `bytes` costs.
pub(in crate::present) fn backup_time(bytes: u64) -> String {
    /// The assumed rate of a copy between two volumes, in bytes per second.
    const COPY_RATE: u64 = 100 << 20;
    text::duration(bytes.div_ceil(COPY_RATE))
}

const NO_BACKUP: &str = "None. The plan cannot be undone.";
