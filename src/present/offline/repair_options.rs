//! The repair options of each damaged partition, as both front ends show them. krescue compares them by *trial plans*:
//! it plans the recovery once with each option, without applying it, and counts what each plan would lose.
//!
//! The *scan* is the plan made before any choice. In it, a partition needs a decision (`Verdict::Ask`) if Kafka would
//! delete acknowledged or valid records from it.

use std::path::{Path, PathBuf};

use super::effect::salvage_repairs_text;
use crate::check::verdict::{StartVerdict, is_refetched};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::loss::{Count, LossAccount, LossCause, OtherCopies, RecordState, ReplicaHolders};
use crate::plan::{OnLoss, PartitionPlan, RecoveryPlan, Verdict};
use crate::present::account::{self, count_text};
use crate::present::partition_text::chosen_repair;
use crate::present::text::{self, with_period};
use crate::terms::{Order, TopicPartition};

/// The options, in the order that decides between equal losses. `option_label` says what each does. `CutHere` comes
/// after `LikeKafka` because it leaves a gap in the offsets, which is worse than a shorter log.
pub(crate) const OPTIONS: [OnLoss; 5] =
    [OnLoss::Salvage, OnLoss::SetAside, OnLoss::LikeKafka, OnLoss::CutHere, OnLoss::Leave];

/// The reason shown for leaving damage in place if that needs a clean shutdown marker. Trial plans never write one.
const NEEDS_MARKER: &str =
    "Needs --hand-over clean, and usable indexes in the damaged segment. Its plan shows the loss.";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PartitionRepairs {
    pub(crate) log_dir: PathBuf,
    pub(crate) dir_name: String,
    pub(crate) partition: TopicPartition,
    /// The damage, in full sentences.
    pub(crate) problem: String,
    /// The available options come first, and among them the one that loses the least.
    pub(crate) options: Vec<RepairOption>,
}

impl PartitionRepairs {
    /// Returns the available option that loses the least, unless that is to change nothing.
    pub(crate) fn best(&self) -> Option<&RepairOption> {
        let first = self.options.first()?;
        (first.outcome.is_ok() && first.decision != OnLoss::Ask).then_some(first)
    }
}

/// One option, with the result of its trial plan.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct RepairOption {
    /// [`OnLoss::Ask`] makes no decision.
    pub(crate) decision: OnLoss,
    /// What the partition has lost once the option is applied.
    pub(crate) loss: LossAccount,
    /// What happens, or why the option is not available.
    pub(crate) outcome: Result<String, String>,
    /// Whether the option failed its trial for lack of a clean shutdown marker.
    pub(crate) needs_marker: bool,
}

impl RepairOption {
    pub(crate) fn label(&self) -> &'static str {
        option_label(self.decision)
    }

    /// Returns the records that the cluster has lost once the option is applied.
    pub(crate) fn lost_records(&self) -> Count {
        // Giving up the whole replica loses nothing, because that is offered only while another replica is in sync.
        let losses = self.loss.entries.iter().filter(|entry| entry.is_data_loss());
        Count::total(losses.filter(|entry| entry.state != RecordState::Replica))
    }

    /// Returns the loss for a table: `nothing`, `5 records`.
    pub(crate) fn lost_text(&self) -> String {
        match self.lost_records() {
            _ if self.outcome.is_err() || self.decision == OnLoss::Ask => String::new(),
            Count::Exact(0) => "nothing".to_owned(),
            Count::Unknown => "unknown".to_owned(),
            count => count_text(count),
        }
    }
}

pub(crate) fn option_label(option: OnLoss) -> &'static str {
    match option {
        OnLoss::Salvage => "Salvage the damaged batches",
        OnLoss::SetAside => "Move it away and refetch it",
        OnLoss::CutHere => "Truncate only the damaged segment",
        OnLoss::LikeKafka => "Do what Kafka would do",
        OnLoss::Leave => "Leave the damage in place",
        OnLoss::Ask => "Decide later",
    }
}

/// Checks whether startup cuts `log` only at damage in its last segment, which Kafka skips only after a clean shutdown.
fn is_cut_in_last_segment(log: &PartitionPlan) -> bool {
    let last = log.segments.last().map(|segment| segment.base_offset);
    let mut cuts = log.findings.iter().filter(|finding| finding.removes_bytes());
    cuts.clone().any(|cut| cut.damage.is_some()) && cuts.all(|cut| cut.offset >= last)
}

/// Checks whether one of the options might repair a partition of the scan.
fn is_damaged(log: &PartitionPlan) -> bool {
    matches!(log.verdict, Verdict::Ask(_) | Verdict::Refused { .. } | Verdict::Salvage(_))
        || log.findings.iter().any(|finding| finding.damage.is_some())
}

/// A damaged partition of a scan, with its log dir.
pub(crate) type DamagedPartition<'a> = (&'a Path, &'a PartitionPlan, &'a TopicPartition);

/// Returns the damaged partitions of `scan`. The one that Kafka would cut the most comes first.
pub(crate) fn damaged_partitions(scan: &RecoveryPlan) -> Vec<DamagedPartition<'_>> {
    let logs = scan.log_dirs.iter().flat_map(|dir| dir.partitions.iter().map(move |log| (dir, log)));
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

/// Returns the options of each partition that has a choice. `plans` has one trial plan for each option. `holders`
/// returns what is known about a partition's other replicas, which decides whether deleted records can be refetched.
pub(crate) fn compare_repairs(
    damaged: &[DamagedPartition<'_>],
    plans: &[(OnLoss, RecoveryPlan)],
    holders: &dyn Fn(&TopicPartition) -> ReplicaHolders,
) -> Vec<PartitionRepairs> {
    let trials = TrialPlans { plans, holders };
    let repairs = damaged.iter().filter_map(|&(dir, log, partition)| {
        Some(PartitionRepairs {
            options: trials.options(dir, log)?,
            log_dir: dir.to_owned(),
            dir_name: log.dir_name.clone(),
            partition: partition.clone(),
            problem: damage_text(log),
        })
    });
    repairs.collect()
}

/// Tries every option for a pending decision, a refetch for a partition that Kafka cannot load, and always a salvage.
pub(crate) fn is_worth_trial(option: OnLoss, scanned: &PartitionPlan) -> bool {
    matches!(
        (&scanned.verdict, option),
        (Verdict::Ask(_), _) | (_, OnLoss::Salvage) | (Verdict::Refused { .. }, OnLoss::SetAside)
    )
}

fn damage_text(log: &PartitionPlan) -> String {
    if let Verdict::Refused { cause } = &log.verdict {
        return with_period(&format!("Kafka cannot load this partition: {cause}"));
    }
    if let Some(damage) = log.findings.iter().find_map(|finding| finding.damage) {
        return format!("The data at {} is corrupt.", damage.offsets_text());
    }
    let worst = log.findings.iter().find(|finding| finding.severity >= Severity::Loss);
    worst
        .map_or_else(|| "Kafka would delete valid records at startup.".to_owned(), |finding| with_period(&finding.text))
}

struct TrialPlans<'a> {
    plans: &'a [(OnLoss, RecoveryPlan)],
    holders: &'a dyn Fn(&TopicPartition) -> ReplicaHolders,
}

impl TrialPlans<'_> {
    /// Returns the options, best first; `None` if there is nothing to choose.
    fn options(&self, dir: &Path, scanned: &PartitionPlan) -> Option<Vec<RepairOption>> {
        let trials = self.plans.iter().filter(|(option, _)| is_worth_trial(*option, scanned));
        let mut options: Vec<RepairOption> = trials
            .filter_map(|(option, plan)| {
                let logs = &plan.log_dirs.iter().find(|log_dir| log_dir.path == dir)?.partitions;
                let index = logs.binary_search_by(|log| log.dir_name.cmp(&scanned.dir_name)).ok()?;
                Some(self.evaluate(*option, plan, logs.get(index)?))
            })
            .collect();
        // Making no decision is offered too, as the option `OnLoss::Ask`.
        let if_undecided = match &scanned.verdict {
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
                options.retain(|option| option.outcome.is_ok() && option.lost_records() == Count::Exact(0));
                "The recovery trims the damaged batch, as Kafka would."
            }
        };
        if options.is_empty() {
            return None;
        }
        let loss = LossAccount::of_log(scanned, self.holders);
        // If Kafka would refetch all that it truncates, `SetAside` loses ties: refetching the whole replica is slower.
        let needs_only_end = is_refetched(scanned, &loss);
        let outcome = Ok(if_undecided.to_owned());
        options.push(RepairOption { decision: OnLoss::Ask, loss, outcome, needs_marker: false });
        options.order_by_key(|option| (rank(option), needs_only_end && option.decision == OnLoss::SetAside));
        Some(options)
    }

    /// Evaluates `option` from its trial `plan`. The option is available only if the planner has followed it for `log`.
    fn evaluate(&self, option: OnLoss, plan: &RecoveryPlan, log: &PartitionPlan) -> RepairOption {
        let loss = LossAccount::of_log(log, self.holders);
        let is_refetched = loss.of_cause(LossCause::Plan).any(|entry| entry.other_copies == OtherCopies::Proved);
        let remark = if is_refetched && option != OnLoss::SetAside { " The leader has these records." } else { "" };
        let is_followed = chosen_repair(log) == Some(option);
        let needs_marker = !is_followed
            && option == OnLoss::Leave
            && matches!(log.verdict, Verdict::Ask(_))
            && is_cut_in_last_segment(log);
        let outcome = if is_followed {
            Ok(outcome_text(option, plan, log) + remark)
        } else if needs_marker {
            Err(NEEDS_MARKER.to_owned())
        } else {
            Err(with_period(&refusal_text(option, log)))
        };
        RepairOption { decision: option, loss, outcome, needs_marker }
    }
}

/// Orders the options: those that repair the partition first, by the valid records and then all records that they lose.
fn rank(option: &RepairOption) -> impl Ord + use<> {
    let losses = option.loss.entries.iter().filter(|entry| entry.is_data_loss());
    let valid = losses.filter(|entry| entry.state == RecordState::Valid);
    let valid_records = valid.fold(0_u64, |sum, entry| sum.saturating_add(entry.valid_records.unwrap_or(u64::MAX)));
    // A lower bound must not win against the exact count of the same records.
    let max_records = match option.lost_records() {
        Count::Exact(records) | Count::AtMost(records) => records,
        Count::AtLeast(_) | Count::Unknown => u64::MAX,
    };
    let loss = option.outcome.is_ok().then_some((valid_records, max_records));
    (option.outcome.is_err(), option.decision == OnLoss::Ask, option.decision == OnLoss::Leave, loss)
}

/// Says what `option` does to `log`, according to its trial `plan`.
fn outcome_text(option: OnLoss, plan: &RecoveryPlan, log: &PartitionPlan) -> String {
    let ask = match &log.verdict {
        Verdict::Salvage(salvage) => return salvage_repairs_text(salvage),
        Verdict::Ask(ask) => ask,
        _ => return String::new(),
    };
    match option {
        OnLoss::SetAside => {
            let source = ask.replicas.as_ref().map_or_default(|replicas| {
                let leader = replicas.leader.filter(|id| Some(*id) != replicas.broker);
                let leader = leader.map_or("the leader".to_owned(), |id| format!("broker {id}"));
                format!(" from {leader} (in sync {})", text::recent_age(replicas.as_of, plan.now))
            });
            format!("Kafka copies {}{source}.", text::bytes(ask.lost_bytes))
        }
        // For `CutHere`, the planner adds a `DecisionTaken` finding if later segments exist and stay.
        OnLoss::CutHere if log.findings.iter().any(|finding| finding.code == FindingCode::DecisionTaken) => {
            "Keeps the later segments. Leaves a gap in the offsets.".to_owned()
        }
        OnLoss::CutHere => "Deletes the rest of the damaged segment.".to_owned(),
        OnLoss::Leave => "Consumers and followers get stuck at the damage.".to_owned(),
        OnLoss::LikeKafka | OnLoss::Salvage | OnLoss::Ask => {
            let (_, cut_bytes) = cut_records_and_bytes(log);
            let size = text::bytes(cut_bytes.max(ask.lost_bytes));
            let deleted = match ask.lost_segments {
                0 => size,
                count => format!("{size} with {}", text::plural(count, "segment", "segments")),
            };
            let end = log.log_end_offset.map_or_default(|end| format!(" New end: {}.", text::offset(end)));
            format!("Deletes {deleted}.{end}")
        }
    }
}

/// Returns why the planner did not follow an option.
fn refusal_text(option: OnLoss, log: &PartitionPlan) -> String {
    let refusal = log.findings.iter().find(|finding| finding.code == FindingCode::DecisionRefused);
    match (refusal, &log.verdict) {
        (_, Verdict::Ask(ask)) if let (OnLoss::SetAside, Some(why)) = (option, &ask.no_set_aside) => {
            text::sentence(why)
        }
        (Some(finding), _) if option == OnLoss::Salvage => format!("{} {}", finding.text, finding.next),
        (Some(finding), _) => finding.text.clone(),
        (None, Verdict::Refused { cause } | Verdict::Unreadable { cause }) => cause.clone(),
        (None, _) if option == OnLoss::Salvage => "No damaged range was found that a salvage can repair".to_owned(),
        (None, _) => "The partition changed since the scan".to_owned(),
    }
}

/// Says what startup would delete, if a partition of `plan` still needs a decision.
pub(crate) fn start_warning(
    plan: &RecoveryPlan,
    holders: &dyn Fn(&TopicPartition) -> ReplicaHolders,
) -> Option<String> {
    let is_undecided = |log: &&PartitionPlan| matches!(&log.verdict, Verdict::Ask(ask) if !ask.accepted);
    let undecided = || plan.partitions().filter(is_undecided);
    let mut loss = LossAccount::default();
    loss.merge(undecided().flat_map(|log| LossAccount::of_log(log, holders).entries));
    let reason = account::loss_statements(&loss, None).into_iter().next()?;
    // If Kafka refetches it all, give no verdict: only a check of the whole broker can say that the start is safe.
    Some(if undecided().all(|log| is_refetched(log, &loss)) {
        text::sentence(&reason)
    } else {
        format!("{}: {reason}.", StartVerdict::DoNotStart.label())
    })
}

/// Returns the records and the bytes that Kafka or the plan cuts from `log`, as the loss account counts them.
pub(super) fn cut_records_and_bytes(log: &PartitionPlan) -> (Count, u64) {
    let loss = LossAccount::of_log(log, &|_| ReplicaHolders::default());
    let cuts = loss.of_cause(LossCause::Plan).chain(loss.of_cause(LossCause::StartupRecovery));
    (Count::total(cuts.clone()), cuts.map(|entry| entry.bytes).sum())
}

pub(crate) fn option_name(option: OnLoss) -> &'static str {
    match option {
        OnLoss::Ask => "ask",
        OnLoss::LikeKafka => "like-kafka",
        OnLoss::CutHere => "cut-here",
        OnLoss::Leave => "leave",
        OnLoss::SetAside => "set-aside",
        OnLoss::Salvage => "salvage",
    }
}
