//! Compares the trial plans of the repair options of each damaged partition.

use std::path::Path;

use super::decision::cut_of;
use super::options::{PartitionRepairs, Repair};
use super::salvage::repairs_text;
use crate::check::verdict::is_refetched;
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::loss::{Cause, Copies, Count, Holders, LossAccount, RecordState};
use crate::plan::{OnLoss, PartitionPlan, RecoveryPlan, Verdict};
use crate::present::loss::{age_text, decision};
use crate::present::text::{self, with_period};
use crate::terms::{Order, TopicPartition};

/// The options, in the order that decides between equal losses. A gap in the offsets is worse than a shorter log.
pub(crate) const OPTIONS: [OnLoss; 5] =
    [OnLoss::Salvage, OnLoss::SetAside, OnLoss::LikeKafka, OnLoss::CutHere, OnLoss::Leave];

/// What is shown for an option that only a clean shutdown marker allows. No trial has one.
const NEEDS_MARKER: &str =
    "Needs --hand-over clean, and usable indexes in the damaged segment. Its plan shows the loss.";

/// Checks whether startup cuts `log` only at damage in its last segment.
fn is_cut_in_last_segment(log: &PartitionPlan) -> bool {
    let last = log.segments.last().map(|segment| segment.base_offset);
    let mut cuts = log.findings.iter().filter(|finding| finding.is_cut());
    cuts.clone().any(|cut| cut.damage.is_some()) && cuts.all(|cut| cut.offset >= last)
}

/// Checks whether a decision might repair a partition of a scan.
fn is_damaged(log: &PartitionPlan) -> bool {
    matches!(log.verdict, Verdict::Ask(_) | Verdict::Refused { .. } | Verdict::Salvage(_))
        || log.findings.iter().any(|finding| finding.damage.is_some())
}

/// A damaged partition of a scan, with its log dir.
pub(crate) type Damaged<'a> = (&'a Path, &'a PartitionPlan, &'a TopicPartition);

/// Returns the damaged partitions of `scan`. The one that Kafka would cut the most comes first.
pub(crate) fn damaged(scan: &RecoveryPlan) -> Vec<Damaged<'_>> {
    let dirs = scan.log_dirs.iter();
    let logs = dirs.flat_map(|dir| dir.partitions.iter().map(move |log| (dir, log)));
    let mut damaged: Vec<_> = logs
        .filter(|(_, log)| is_damaged(log))
        .filter_map(|(dir, log)| Some((dir.path.as_path(), log, log.topic_partition.as_ref()?)))
        .collect();
    damaged.order_by_key(|(_, log, _)| match &log.verdict {
        Verdict::Ask(ask) => std::cmp::Reverse(ask.lost_records.unwrap_or(u64::MAX)),
        _ => std::cmp::Reverse(0),
    });
    damaged
}

/// Returns the options of each partition that has a choice. `tried` has one plan for each option.
pub(crate) fn compare(
    damaged: &[Damaged<'_>],
    tried: &[(OnLoss, RecoveryPlan)],
    holders: &dyn Fn(&TopicPartition) -> Holders,
) -> Vec<PartitionRepairs> {
    let trials = Trials { tried, holders };
    let repairs = damaged.iter().filter_map(|&(dir, log, partition)| {
        Some(PartitionRepairs {
            options: trials.options(dir, log)?,
            log_dir: dir.to_owned(),
            dir_name: log.dir_name.clone(),
            partition: partition.clone(),
            problem: problem(log),
        })
    });
    repairs.collect()
}

/// Checks whether `option` is worth a trial.
pub(crate) fn may_apply(option: OnLoss, scanned: &PartitionPlan) -> bool {
    matches!(
        (&scanned.verdict, option),
        (Verdict::Ask(_), _) | (_, OnLoss::Salvage) | (Verdict::Refused { .. }, OnLoss::SetAside)
    )
}

fn problem(log: &PartitionPlan) -> String {
    if let Verdict::Refused { cause } = &log.verdict {
        return with_period(&format!("Kafka cannot load this partition: {cause}"));
    }
    if let Some(damage) = log.findings.iter().find_map(|finding| finding.damage) {
        return format!("The data at {} is corrupt.", damage.offsets_text());
    }
    let mut findings = log.findings.iter();
    let worst = findings.find(|finding| finding.severity >= Severity::Loss);
    worst
        .map_or_else(|| "Kafka would delete valid records at startup.".to_owned(), |finding| with_period(&finding.text))
}

/// The plans that try each option.
struct Trials<'a> {
    tried: &'a [(OnLoss, RecoveryPlan)],
    holders: &'a dyn Fn(&TopicPartition) -> Holders,
}

impl Trials<'_> {
    /// Returns the options, best first; `None` if there is nothing to choose.
    fn options(&self, dir: &Path, scanned: &PartitionPlan) -> Option<Vec<Repair>> {
        let trials = self.tried.iter().filter(|(option, _)| may_apply(*option, scanned));
        let mut options: Vec<Repair> = trials
            .filter_map(|(option, plan)| {
                let logs = &plan.log_dirs.iter().find(|log_dir| log_dir.path == dir)?.partitions;
                let at = logs.binary_search_by(|log| log.dir_name.cmp(&scanned.dir_name));
                Some(self.repair(*option, plan, logs.get(at.ok()?)?))
            })
            .collect();
        let later = match &scanned.verdict {
            Verdict::Ask(_) => "Changes nothing. The broker stays unsafe to start.",
            Verdict::Refused { .. } => {
                options.retain(|option| option.outcome.is_ok());
                "Changes nothing. Kafka still cannot load the partition."
            }
            _ if scanned.findings.iter().any(Finding::survives_startup) => {
                "Changes nothing. Consumers and followers get stuck at the damage."
            }
            // No checksum covers a base offset, so no recovery trims such a batch.
            _ if scanned.findings.iter().any(|finding| finding.code == FindingCode::BaseOffsetCorrupt) => {
                "Changes nothing. Consumers can skip or repeat records at the damage."
            }
            // The damage is at the end and above the high watermark, where any recovery trims it.
            _ => {
                options.retain(|option| option.outcome.is_ok() && option.lost() == Count::Exact(0));
                "The recovery trims the damaged batch, as Kafka would."
            }
        };
        options.first()?;
        options.push(Repair {
            decision: OnLoss::Ask,
            loss: LossAccount::of_log(scanned, self.holders),
            outcome: Ok(later.to_owned()),
            needs_marker: false,
        });
        // Refetching the whole replica would be slower than starting Kafka, which refetches only its end.
        let needs_only_end = is_refetched(scanned, &LossAccount::of_log(scanned, self.holders));
        options.order_by_key(|option| (rank(option), needs_only_end && option.decision == OnLoss::SetAside));
        Some(options)
    }

    fn repair(&self, option: OnLoss, plan: &RecoveryPlan, log: &PartitionPlan) -> Repair {
        let loss = LossAccount::of_log(log, self.holders);
        let is_refetched = loss.of_cause(Cause::Plan).any(|entry| entry.other_copies == Copies::Proved);
        let then = if is_refetched && option != OnLoss::SetAside { " The leader has these records." } else { "" };
        let is_followed = decision(log) == Some(option);
        let needs_marker = !is_followed
            && option == OnLoss::Leave
            && matches!(log.verdict, Verdict::Ask(_))
            && is_cut_in_last_segment(log);
        let outcome = if is_followed {
            Ok(outcome(option, plan, log) + then)
        } else if needs_marker {
            Err(NEEDS_MARKER.to_owned())
        } else {
            Err(with_period(&why_not(option, log)))
        };
        Repair { decision: option, loss, outcome, needs_marker }
    }
}

/// Orders the options: those that repair the partition first, by the valid records and then all records that they lose.
fn rank(option: &Repair) -> impl Ord + use<> {
    let entries = option.loss.entries.iter().filter(|entry| entry.is_data_loss());
    let valid = entries.filter(|entry| entry.state == RecordState::Valid);
    let valid = valid.fold(0_u64, |sum, entry| sum.saturating_add(entry.valid_records.unwrap_or(u64::MAX)));
    // A lower bound must not win against the exact count of the same records.
    let most = match option.lost() {
        Count::Exact(records) | Count::AtMost(records) => records,
        Count::AtLeast(_) | Count::Unknown => u64::MAX,
    };
    let postpones = [OnLoss::Ask, OnLoss::Leave].map(|decision| option.decision == decision);
    let loss = option.outcome.is_ok().then_some((valid, most));
    (option.outcome.is_err(), postpones, loss)
}

fn outcome(option: OnLoss, plan: &RecoveryPlan, log: &PartitionPlan) -> String {
    let ask = match &log.verdict {
        Verdict::Salvage(salvage) => return repairs_text(salvage),
        Verdict::Ask(ask) => ask,
        _ => return String::new(),
    };
    match option {
        OnLoss::SetAside => {
            let source = ask.replicas.as_ref().map_or_else(String::new, |replicas| {
                let leader = replicas.leader.filter(|id| Some(*id) != replicas.broker);
                let leader = leader.map_or("the leader".to_owned(), |id| format!("broker {id}"));
                format!(" from {leader} (in sync {})", age_text(replicas.as_of, plan.now))
            });
            format!("Kafka copies {}{source}.", text::bytes(ask.lost_bytes))
        }
        OnLoss::CutHere if log.findings.iter().any(|finding| finding.code == FindingCode::DecisionTaken) => {
            "Keeps the later segments. Leaves a gap in the offsets.".to_owned()
        }
        OnLoss::CutHere => "Deletes the rest of the damaged segment.".to_owned(),
        OnLoss::Leave => "Consumers and followers get stuck at the damage.".to_owned(),
        OnLoss::LikeKafka | OnLoss::Salvage | OnLoss::Ask => {
            let size = text::bytes(cut_of(log).1.max(ask.lost_bytes));
            let deleted = match ask.lost_segments {
                0 => size,
                count => format!("{size} with {}", text::plural(count, "segment", "segments")),
            };
            let end = log.log_end_offset.map_or_else(String::new, |end| format!(" New end: {}.", text::offset(end)));
            format!("Deletes {deleted}.{end}")
        }
    }
}

/// Returns why the planner did not follow an option.
fn why_not(option: OnLoss, log: &PartitionPlan) -> String {
    let mut findings = log.findings.iter();
    let refusal = findings.find(|finding| finding.code == FindingCode::DecisionRefused);
    match (refusal, &log.verdict) {
        (_, Verdict::Ask(ask)) if let (OnLoss::SetAside, Some(why)) = (option, &ask.no_set_aside) => {
            text::sentence(why)
        }
        (Some(finding), _) if option == OnLoss::Salvage => {
            format!("{} {}", finding.text, finding.next)
        }
        (Some(finding), _) => finding.text.clone(),
        (None, Verdict::Refused { cause } | Verdict::Unreadable { cause }) => cause.clone(),
        (None, _) if option == OnLoss::Salvage => "No damaged range was found that a salvage can repair".to_owned(),
        (None, _) => "The partition changed since the scan".to_owned(),
    }
}
