//! The lines that an offline plan opens with: what it does, what that loses, and whether it can be undone.

use std::collections::{BTreeSet, HashSet};

use super::effect::{effect, next_startup, reread_bytes, rounding, shortens};
use super::review::{self, no_record_deleted};
use super::{changed_partitions, has_work};
use crate::log::FindingCode;
use crate::plan::cleanup::DeletionCost;
use crate::plan::loss::{Cause, Copies, LossAccount, LossEntry, RecordState, Unchecked};
use crate::plan::{BackupFit, HandOver, OnLoss, PartitionPlan, PlanKind, RecoveryPlan, Verdict, WayBack};
use crate::present::account::{self, brief};
use crate::present::confirm::PlanSummary;
use crate::present::loss::{decision, names_text, partitions};
use crate::present::plan_line::{PlanLine, Tone, line};
use crate::present::review::{BriefReview, ReviewContext, Risk};
use crate::present::text::{bytes, plural, sentence, with_period};

/// From this size on, a cleanup says how long its backup takes.
const SLOW_BACKUP: u64 = 1 << 30;
const MAX_NAMES_LEN: usize = 60;

pub(in crate::present) fn review(
    plan: &RecoveryPlan,
    loss: &LossAccount,
    risk: Risk,
    room: &[BackupFit],
    context: &ReviewContext<'_>,
) -> BriefReview {
    let steps: usize = changed_partitions(plan).iter().map(|(_, log)| log.steps.len()).sum();
    let fixes: usize = plan.log_dirs.iter().map(|dir| dir.mends.len()).sum();
    let (own, other_losses) = own_loss(plan, loss);
    let supervisor = if plan.beside_broker { None } else { context.supervisor };
    let hold = supervisor.map(|supervisor| {
        let text = format!("{} may start the broker. To prevent that, run: {}", supervisor.name, supervisor.hold);
        line("", Tone::Warn, text)
    });
    let mut effect = lines(plan, own, room);
    effect.extend(risk.not_checked.clone());
    if !context.later_limits.is_empty() {
        let limits = crate::present::route::limits_title(context.later_limits);
        effect.push(line("Setting", Tone::Warn, format!("Once the broker answers, krescue will {limits} for good.")));
    } else if context.tries_limits {
        effect.push(line("Setting", Tone::Plain, "Unchanged."));
    }
    let operations = match (steps + fixes) as u64 {
        0 => "Details".to_owned(),
        count => plural(count, "file operation", "file operations"),
    };
    BriefReview {
        title: context.undone_title.map_or_else(|| review::title(plan), |title| format!("Undo: {title}")),
        risk,
        effect,
        notes: Vec::from_iter(hold),
        fold: match other_losses {
            None => operations,
            Some(losses) => format!("{operations}, and {losses}"),
        },
    }
}

/// Returns what the preview of a truncation would delete, or why it cannot be applied.
pub(crate) fn truncation_preview(plan: &RecoveryPlan, loss: &LossAccount) -> Result<Vec<PlanLine>, String> {
    let mut all = plan.partitions();
    let Some(log) = all.find(|log| !matches!(log.verdict, Verdict::Skipped { .. })) else {
        return Err("This directory is not a partition that can be truncated.".to_owned());
    };
    let finding = |code| log.findings.iter().find(|finding| finding.code == code);
    match &log.verdict {
        Verdict::Truncate(_) => {}
        Verdict::Refused { cause } | Verdict::Unreadable { cause } => {
            let name = &log.dir_name;
            return Err(with_period(&format!("Cannot truncate {name}: {cause}")));
        }
        _ => {
            let reason = finding(FindingCode::NoEffect).map(|finding| finding.text.clone());
            return Err(reason.unwrap_or_else(|| "Nothing would be deleted.".to_owned()));
        }
    }
    let mut lines = account::record_lines(loss);
    // The preview does not ask the other brokers, so the plan may say the opposite.
    if loss.entries.iter().any(|entry| entry.other_copies == Copies::Unknown) {
        for line in lines.iter_mut().filter(|line| line.label == "Replicas") {
            "The plan shows whether another replica has them.".clone_into(&mut line.text);
            line.tone = Tone::Plain;
        }
    }
    if lines.is_empty() {
        lines.push(no_record_deleted());
    }
    lines.extend(rounding(log).map(|text| line("Rounded", Tone::Warn, text)));
    Ok(lines)
}

/// Returns the part of `loss` that `plan` causes or makes final, and a phrase for the other losses.
fn own_loss(plan: &RecoveryPlan, loss: &LossAccount) -> (LossAccount, Option<String>) {
    // These plans decide about the whole broker. A new metadata log also sets the retention.
    let owns_all = plan.accepts_losses()
        || plan.undoes.is_some()
        || plan.evacuation().is_some()
        || matches!(plan.act, PlanKind::Metadata(_));
    let partitions = plan.partitions().filter(|log| {
        let is_cut = matches!(log.verdict, Verdict::Recover | Verdict::Truncate(_)) && shortens(log);
        is_cut || decision(log).is_some()
    });
    let repaired: HashSet<&str> = partitions.map(|log| log.dir_name.as_str()).collect();
    let is_own = |entry: &LossEntry| match entry.cause {
        Cause::Plan | Cause::OtherBrokers => true,
        _ => entry.is_data_loss() && (owns_all || repaired.contains(&*entry.partition)),
    };
    let (entries, others): (Vec<_>, Vec<_>) = loss.entries.iter().cloned().partition(is_own);
    let mut unchecked = loss.unchecked.clone();
    unchecked.retain(|check| owns_all || !matches!(check, Unchecked::LostWrites | Unchecked::LogEnds));
    let others = others.iter().filter(|entry| entry.is_data_loss());
    let names: BTreeSet<_> = others.map(|entry| entry.partition.as_str()).collect();
    let names = Vec::from_iter(names);
    let others = (!names.is_empty()).then(|| format!("a loss in {} from another cause", named(&names)));
    (LossAccount { entries, unchecked, ..LossAccount::default() }, others)
}

fn lines(plan: &RecoveryPlan, mut own: LossAccount, room: &[BackupFit]) -> Vec<PlanLine> {
    let mut effect = effect(plan);
    let is_forward = has_work(plan) && plan.undoes.is_none();
    match plan.act {
        PlanKind::Recover if is_forward => effect = Vec::from_iter(repairs(plan)),
        // The first line has the freed size, as the title has.
        PlanKind::CleanUp if is_forward => {
            let rest = effect.into_iter().skip(1);
            effect = removals(plan).into_iter().chain(rest).collect();
        }
        _ => {}
    }
    // The line of a cleanup has counted the expired segments.
    own.entries.retain(|entry| entry.state != RecordState::Expired);
    // One line comes before the loss, so that the loss is visible on a small screen.
    let rest = effect.split_off(effect.len().min(1));
    effect.extend(brief::lines(&own, "After the start"));
    effect.extend(rest);
    effect.extend(review::remaining(plan));
    effect.extend(backup(plan, room));
    effect.extend(next_startup(plan).iter().filter_map(|line| startup(plan, line)));
    effect
}

fn repairs(plan: &RecoveryPlan) -> Option<PlanLine> {
    let mut kinds = ["salvages", "truncates", "moves away", "keeps the damage in", "trims", "reindexes"]
        .map(|verb| (verb, Vec::new()));
    let [salvaged, truncated, moved, left, trimmed, reindexed] = &mut kinds;
    for log in plan.partitions() {
        let names = match decision(log) {
            Some(OnLoss::Salvage) => &mut salvaged.1,
            Some(OnLoss::SetAside) => &mut moved.1,
            Some(OnLoss::Leave) => &mut left.1,
            Some(_) => &mut truncated.1,
            None if log.verdict != Verdict::Recover || log.steps.is_empty() => continue,
            None if shortens(log) => &mut trimmed.1,
            None => &mut reindexed.1,
        };
        names.push(log.dir_name.as_str());
    }
    let parts = kinds.iter().filter(|(_, names)| !names.is_empty());
    let parts = parts.map(|(verb, names)| format!("{verb} {}", named(names)));
    listed("Repairs", &parts.collect::<Vec<_>>())
}

fn removals(plan: &RecoveryPlan) -> Option<PlanLine> {
    let mut stale = 0;
    let mut uploaded = 0;
    let mut expired = 0;
    let mut oldest = 0;
    let mut replicas = 0;
    let mut expiring = Vec::new();
    let is_kafkas = |log: &&PartitionPlan| !log.is_outside();
    for log in changed_partitions(plan).into_iter().map(|changed| changed.1).filter(is_kafkas) {
        if let Verdict::Delete(deletion) = &log.verdict {
            match deletion.cost {
                // It has a line of its own.
                _ if log.is_compaction() => {}
                DeletionCost::Leftover(_) => stale += 1,
                DeletionCost::Uploaded => uploaded += deletion.deleted_segments,
                DeletionCost::PastRetention => {
                    expired += deletion.deleted_segments;
                    expiring.push(log.dir_name.as_str());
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
    let counted = counted.into_iter().filter(|count| count.0 > 0);
    let counted = counted.map(|(count, one, many)| plural(count, one, many));
    let stale = (stale > 0).then(|| format!("stale files of {}", partitions(stale)));
    let expired = (expired > 0).then(|| {
        let segments = plural(expired, "expired segment", "expired segments");
        format!("{segments} of {}", named(&expiring))
    });
    let parts: Vec<_> = stale.into_iter().chain(expired).chain(counted).collect();
    listed("Removes", &parts)
}

/// Names the partitions, or counts them if their names would fill a line.
fn named(names: &[&str]) -> String {
    let text = names_text(names);
    if names.len() > 1 && text.len() > MAX_NAMES_LEN { partitions(names.len()) } else { text }
}

fn listed(label: &'static str, parts: &[String]) -> Option<PlanLine> {
    (!parts.is_empty()).then(|| line(label, Tone::Plain, sentence(&parts.join(", "))))
}

pub(crate) fn backup(plan: &RecoveryPlan, room: &[BackupFit]) -> Option<PlanLine> {
    let full = review::backup(plan, room)?;
    let is_slow = plan.act == PlanKind::CleanUp && PlanSummary::of(plan).quarantine_bytes >= SLOW_BACKUP;
    if !matches!(plan.way_back(room), WayBack::Kept(_)) || is_slow {
        return Some(full);
    }
    Some(line(full.label, full.tone, "Kept, for an undo."))
}

/// A recovery always has this line, because a key changes it.
fn startup(plan: &RecoveryPlan, full: &PlanLine) -> Option<PlanLine> {
    let text = match (plan.hand_over, reread_bytes(plan)) {
        _ if full.tone != Tone::Plain => full.text.clone(),
        _ if plan.act != PlanKind::Recover => return None,
        (_, size @ 1..) => format!("Kafka rereads {}.", bytes(size)),
        (HandOver::Clean, _) => "Kafka skips recovery.".to_owned(),
        _ => full.text.clone(),
    };
    Some(line("Startup", full.tone, text))
}
