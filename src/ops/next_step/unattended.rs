//! Chooses the repairs that run just before Kafka starts, when no operator is present to decide.
//!
//! Kafka starts next, whatever krescue does. So nothing here waits for a person or for another broker, and a partition
//! gets its best repair in place of Kafka's truncation. A *salvage* is the repair that rewrites a log around its
//! damage, and the *gate* checks a plan's preconditions. No method returns a request that was already `tried`.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::recovery::{is_untrimmed, needs_decided_salvage};
use super::repairs::{RepairCandidate, partitions_of, wrong_index};
use super::{Advisor, StepCommand};
use crate::engine::{StoredPlan, TxnIndexCheck};
use crate::host::Host;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::OpError;
use crate::ops::offline::account::{AccountBuilder, AccountEffort};
use crate::ops::offline::gate::check_plan;
use crate::ops::offline::prepare::ReviewablePlan;
use crate::ops::preflight::rules::{startup_problems, unfinished_job_problems};
use crate::plan::loss::{LossAccount, LossCause, LossEntry, RecordState};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};
use crate::plan::salvage::SalvageChoices;
use crate::plan::{OnLoss, PartitionPlan, PlanKind, Verdict, WayBack};
use crate::present::offline::has_work;
use crate::present::offline::repair_options::{PartitionRepairs, RepairOption, damaged_partitions};
use crate::present::offline::request::{RecoverRequest, Request};
use crate::present::partition_text::chosen_repair;
use crate::terms::TopicPartition;

/// A partition that a recovery would leave to Kafka, and the repairs that krescue may choose for it, best first.
struct UndecidedPartition<'a> {
    partition: &'a TopicPartition,
    repairs: Vec<&'a RepairOption>,
}

impl Advisor<'_> {
    /// Returns the interrupted move, truncation or split of a segment. Any other change would prevent its resumption.
    ///
    /// A cleanup that deletes records is never resumed, because the operator may have stopped it on purpose.
    pub(crate) fn job_to_finish(&self) -> Option<StoredPlan> {
        let state_dir = &self.context.settings.state_dir.as_ref()?.value;
        let stored = StoredPlan::find_interrupted(state_dir, &self.host.log_dirs)?;
        let has_begun = !stored.half_applied_partitions(state_dir)?.is_empty();
        // A truncation's first step tears a batch. A salvage would take that for damage, and keep the later segments.
        let is_truncation = has_begun && stored.plan.act == PlanKind::Truncate;
        // Only a move is undone by moving back. No limits of a backup (`&[]`) are needed to tell that.
        let is_move = stored.plan.way_back(&[]) == WayBack::MoveBack;
        let problems = unfinished_job_problems(&self.context, self.host).unwrap_or_default();
        let is_split = problems.iter().any(|problem| problem.kind == ProblemKind::HalfSplit);
        (is_move || is_split || is_truncation).then_some(stored)
    }

    /// Returns the next command that comes before the scan: the end of a compaction, a fix that keeps records, or the
    /// salvage of an emptied segment.
    pub(crate) fn unattended_fix(&mut self, tried: &[Request]) -> Option<StepCommand> {
        let problems = startup_problems(self.host, &self.host.startup_facts());
        let mut commands = Vec::new();
        for problem in &problems {
            let is_lossy = matches!(problem.at_startup, StartupEffect::MarksStray | StartupEffect::EmptiesSegments);
            if problem.kind == ProblemKind::UnfinishedCompaction
                && let Some(RepairCandidate::Untried { command, .. }) = self.finish_compaction(problem)
            {
                commands.push(*command);
            } else if is_lossy && !problem.fixes.is_empty() {
                commands.push(self.command_for(Request::Fix));
            } else if problem.finding.code == FindingCode::SegmentEmptied {
                let partitions = partitions_of(std::iter::once(problem)).into_iter();
                for partition in partitions.filter(|partition| self.is_last_copy(partition)) {
                    let choices = SalvageChoices { no_other_copy: true, ..SalvageChoices::default() };
                    commands.push(self.command_for(Request::Salvage(partition, choices)));
                }
            }
        }
        commands.dedup_by(|a, b| a.request == b.request);
        self.first_to_pass_gate(commands, tried)
    }

    /// Returns a better command than the recovery `base`, whose plan is `planned`, or `None` if there is none. After
    /// any command but a recovery, the caller plans `base` again.
    pub(crate) fn unattended_repair(
        &mut self,
        base: &RecoverRequest,
        planned: &ReviewablePlan,
        tried: &[Request],
    ) -> Result<Option<StepCommand>, OpError> {
        let plan = planned.prepared.plan();
        if let Some(command) = self.index_repair(planned, tried) {
            return Ok(Some(command));
        }
        // `false`: the gate is asked without `--yes-to-all`.
        let is_refused = || has_work(plan) && check_plan(&self.context, self.host, plan, false).is_err();
        if !plan.partitions().any(is_left_to_kafka) && !is_refused() {
            return Ok(None);
        }
        // `compare_options` reuses `self.scan`, and leaves each damaged partition's repairs in `self.repair_options`.
        self.scan = Some(Arc::new(plan.clone()));
        let mut base = base.clone();
        let (scan, context) = self.compare_options(&mut base)?;
        let compared = std::mem::take(&mut self.repair_options);
        let mut undecided = Vec::new();
        for (_, log, partition) in damaged_partitions(&scan) {
            if !is_left_to_kafka(log) || !base.has_no_decision_for(log) {
                continue;
            }
            let options = compared.iter().find(|repairs| repairs.dir_name == log.dir_name);
            if let Some(salvage) = self.salvage_of_last_copy(log, partition, options, tried) {
                return Ok(Some(salvage));
            }
            let options = options.into_iter().flat_map(|repairs| &repairs.options);
            let repairs = options.filter(|repair| self.may_choose(repair, log, partition)).collect();
            undecided.push(UndecidedPartition { partition, repairs });
        }
        let recoveries = decision_sets(&undecided).into_iter().map(|decisions| {
            let decisions = [base.decisions.clone(), decisions].concat();
            let request = Request::Recover(RecoverRequest { decisions, ..base.clone() });
            StepCommand { context: context.clone(), request }
        });
        Ok(self.first_to_pass_gate(recoveries.collect(), tried))
    }

    /// Returns the first of `commands` that passes the gate, if need be without its backup. It needs no description.
    fn first_to_pass_gate(&mut self, commands: Vec<StepCommand>, tried: &[Request]) -> Option<StepCommand> {
        let mut untried = commands.into_iter().filter(|command| !tried.contains(&command.request));
        untried.find_map(|command| self.try_command(command, "", None).ok()?.command)
    }

    /// Rebuilds the transaction indexes that are known to be wrong, and the time indexes by which retention would delete
    /// records too early.
    fn index_repair(&mut self, planned: &ReviewablePlan, tried: &[Request]) -> Option<StepCommand> {
        let context = &self.context;
        let host = self.host;
        let scan = planned.prepared.plan();
        let mut problems =
            TxnIndexCheck::from_earlier_checks(host.disk(), scan, host.usable_state_dir(context)).problems;
        if planned.loss.of_cause(LossCause::StartupRetention).any(|entry| entry.state == RecordState::Valid) {
            let builder = AccountBuilder::new(context, host, &host.startup_facts());
            let (_, index_check) = builder.account_of_start(scan, AccountEffort::Full);
            let deletes_records =
                |finding: &Finding| finding.code == FindingCode::IndexCorrupt && finding.severity >= Severity::Loss;
            problems.extend(index_check.problems.into_iter().filter(|problem| deletes_records(&problem.finding)));
        }
        if problems.is_empty() {
            return None;
        }
        let wrong_indexes: BTreeSet<_> = problems.iter().filter_map(wrong_index).collect();
        let command = self.command_for(Request::RebuildIndexes(partitions_of(problems.iter()), wrong_indexes));
        self.first_to_pass_gate(vec![command], tried)
    }

    /// Returns a separate salvage if Kafka would truncate the partition's only copy, and a recovery cannot salvage it.
    fn salvage_of_last_copy(
        &mut self,
        log: &PartitionPlan,
        partition: &TopicPartition,
        options: Option<&PartitionRepairs>,
        tried: &[Request],
    ) -> Option<StepCommand> {
        let is_tried =
            tried.iter().any(|request| matches!(request, Request::Salvage(salvaged, _) if salvaged == partition));
        let truncates_last_copy = || will_kafka_truncate(log) && self.is_last_copy(partition);
        if is_tried || !truncates_last_copy() || !needs_decided_salvage(log, options) {
            return None;
        }
        let choices =
            SalvageChoices { no_other_copy: true, accepts_large_correction: true, ..SalvageChoices::default() };
        let (command, _) = self.decided_salvage(log, partition, options.and_then(PartitionRepairs::best), choices)?;
        self.first_to_pass_gate(vec![command], tried)
    }

    /// Checks whether a repair is certain to be no worse than Kafka's startup.
    fn may_choose(&self, repair: &RepairOption, log: &PartitionPlan, partition: &TopicPartition) -> bool {
        if repair.outcome.is_err() {
            return false;
        }
        match repair.decision {
            // Kafka deletes nothing from a partition that it cannot load, so a loss there can wait for the operator.
            OnLoss::Salvage => will_kafka_truncate(log) || is_lossless(repair),
            OnLoss::SetAside => is_lossless(repair),
            // A follower fetches a truncated end again, but never fills a gap.
            OnLoss::CutHere => self.is_last_copy(partition),
            OnLoss::LikeKafka => true,
            OnLoss::Leave | OnLoss::Ask => false,
        }
    }

    /// Checks whether no other replica is in sync, so that Kafka would not fetch truncated records again.
    fn is_last_copy(&self, partition: &TopicPartition) -> bool {
        let holders = self.host.holders_lookup()(partition);
        holders.is_sole_replica() || holders.evidence.is_some_and(|evidence| evidence.other_in_sync().next().is_none())
    }
}

/// Counts the unaccepted losses: the records that a plan gives up, and those already missing at the end of a partition.
/// An earlier gap in its middle is left out. It stays for as long as its segment, and must not fail every start.
pub(crate) fn count_lost_ranges(loss: &LossAccount) -> usize {
    let lost_ends = loss.of_cause(LossCause::AlreadyLost).filter(|entry| entry.last_offset.is_none());
    let ranges = loss.of_cause(LossCause::Plan).chain(lost_ends);
    ranges.filter(|entry| entry.is_data_loss() && !entry.accepted).count()
}

/// Returns the losses that no unattended step has repaired, and that a recovery leaves as they are.
pub(crate) fn losses_for_the_operator(host: &Host) -> Vec<Problem> {
    let mut problems = startup_problems(host, &host.startup_facts());
    problems.retain(|problem| {
        let is_emptied = problem.finding.code == FindingCode::SegmentEmptied;
        problem.is_metadata_loss() || is_emptied && problem.finding.severity >= Severity::Loss
    });
    problems
}

/// Returns the sets of decisions to try, best first. The host's policy may forbid a loss, and a salvage needs space.
fn decision_sets(undecided: &[UndecidedPartition<'_>]) -> Vec<Vec<(TopicPartition, OnLoss)>> {
    let choose = |is_wanted: fn(&RepairOption) -> bool| -> Vec<_> {
        let best = |damaged: &UndecidedPartition<'_>| {
            let repair = damaged.repairs.iter().find(|repair| is_wanted(repair))?;
            Some((damaged.partition.clone(), repair.decision))
        };
        undecided.iter().filter_map(best).collect()
    };
    let mut sets = vec![
        choose(|_| true),
        choose(|repair| repair.decision == OnLoss::Salvage && is_lossless(repair)),
        choose(|repair| repair.decision != OnLoss::Salvage),
    ];
    sets.retain(|decisions| !decisions.is_empty());
    sets.dedup();
    // The last resort is a recovery that leaves all damage to Kafka.
    sets.push(Vec::new());
    sets
}

fn is_lossless(repair: &RepairOption) -> bool {
    !repair.loss.entries.iter().any(LossEntry::is_data_loss)
}

/// Checks whether Kafka's startup would delete records of `log`, and no repair is chosen.
fn will_kafka_truncate(log: &PartitionPlan) -> bool {
    matches!(log.verdict, Verdict::Ask(_)) && chosen_repair(log).is_none()
}

/// Checks whether Kafka would truncate `log`, fail to load it, or append after an incomplete batch.
fn is_left_to_kafka(log: &PartitionPlan) -> bool {
    will_kafka_truncate(log) || is_untrimmed(log)
}
