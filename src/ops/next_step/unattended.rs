//! Chooses the repairs that run just before Kafka starts, when no operator is present to decide.
//!
//! Kafka starts next, whatever krescue does. So nothing here waits for a person or for another broker, and a partition
//! gets its best repair in place of Kafka's truncation. A *salvage* is the repair that rewrites a log around its
//! damage, and the *gate* checks a plan's preconditions. No method returns a request that was already `tried`.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::recovery::{is_untrimmed, needs_decided_salvage};
use super::repairs::{RepairCandidate, partitions_of, wrong_index};
use super::{Advisor, RequestStep};
use crate::engine::{StoredPlan, TxnIndexCheck};
use crate::host::Host;
use crate::log::{Finding, FindingCode, Severity};
use crate::ops::OpError;
use crate::ops::offline::account::{Books, Effort, Inventory};
use crate::ops::offline::gate::check_plan;
use crate::ops::offline::prepare::Prepared;
use crate::ops::preflight::rules::{half_splits, startup_problems};
use crate::plan::loss::{LossAccount, LossCause, LossEntry, RecordState};
use crate::plan::preflight::{Problem, ProblemKind, StartupEffect};
use crate::plan::salvage::SalvageChoices;
use crate::plan::{OnLoss, PartitionPlan, PlanKind, Verdict, WayBack};
use crate::present::offline::has_work;
use crate::present::offline::repair_options::{PartitionRepairs, RepairOption, damaged};
use crate::present::offline::request::{RecoverRequest, Request};
use crate::present::partition_text::decision;
use crate::terms::TopicPartition;

/// A partition that a recovery would leave to Kafka, and the repairs that krescue may choose for it, best first.
struct OpenPartition<'a> {
    partition: &'a TopicPartition,
    repairs: Vec<&'a RepairOption>,
}

impl Advisor<'_> {
    /// Returns the interrupted split, move or truncation. Any other change would keep it from being resumed.
    ///
    /// A cleanup that deletes records is never resumed, because the operator may have stopped it on purpose.
    pub(crate) fn job_to_finish(&self) -> Option<StoredPlan> {
        let state_dir = &self.context.settings.state_dir.as_ref()?.value;
        let stored = StoredPlan::interrupted(state_dir, &self.host.log_dirs)?;
        let has_begun = !stored.half_applied(state_dir)?.is_empty();
        // A truncation's first step tears a batch. A salvage would take that for damage, and keep the later segments.
        let is_truncation = has_begun && stored.plan.act == PlanKind::Truncate;
        let is_move = stored.plan.way_back(&[]) == WayBack::MoveBack;
        let problems = half_splits(&self.context, self.host).unwrap_or_default();
        let is_split = problems.iter().any(|problem| problem.kind == ProblemKind::HalfSplit);
        (is_move || is_split || is_truncation).then_some(stored)
    }

    /// Returns the next step that comes before the scan: the end of a compaction, a fix that keeps records, or the salvage
    /// of an emptied segment.
    pub(crate) fn unattended_fix(&mut self, tried: &[Request]) -> Option<RequestStep> {
        let problems = startup_problems(self.host, &self.host.startup());
        let mut steps = Vec::new();
        for problem in &problems {
            let deletes = matches!(problem.at_startup, StartupEffect::MarksStray | StartupEffect::EmptiesSegments);
            if problem.kind == ProblemKind::UnfinishedCompaction
                && let Some(RepairCandidate::Untried { step, .. }) = self.finish_compaction(problem)
            {
                steps.push(*step);
            } else if deletes && !problem.fixes.is_empty() {
                steps.push(self.step(Request::Fix));
            } else if problem.finding.code == FindingCode::SegmentEmptied {
                let partitions = partitions_of(std::iter::once(problem)).into_iter();
                for partition in partitions.filter(|partition| self.is_last_copy(partition)) {
                    let choices = SalvageChoices { no_other_copy: true, ..SalvageChoices::default() };
                    steps.push(self.step(Request::Salvage(partition, choices)));
                }
            }
        }
        steps.dedup_by(|a, b| a.request == b.request);
        self.first_applicable(steps, tried)
    }

    /// Returns the step to take in place of `planned`, which is the plan of `base`. Any step but a recovery is followed
    /// by another plan of `base`.
    pub(crate) fn unattended_repair(
        &mut self,
        base: &RecoverRequest,
        planned: &Prepared,
        tried: &[Request],
    ) -> Result<Option<RequestStep>, OpError> {
        let plan = planned.kept.plan();
        if let Some(step) = self.index_repair(planned, tried) {
            return Ok(Some(step));
        }
        let is_refused = || has_work(plan) && check_plan(&self.context, self.host, plan, false).is_err();
        if !plan.partitions().any(is_left_to_kafka) && !is_refused() {
            return Ok(None);
        }
        self.scan = Some(Arc::new(plan.clone()));
        let mut base = base.clone();
        let (scan, step) = self.compare_options(&mut base)?;
        let compared = std::mem::take(&mut self.repairs);
        let mut open = Vec::new();
        for (_, log, partition) in damaged(&scan) {
            if !is_left_to_kafka(log) || !base.leaves_open(log) {
                continue;
            }
            let options = compared.iter().find(|repairs| repairs.dir_name == log.dir_name);
            if let Some(salvage) = self.salvage_of_last_copy((log, partition), options, tried) {
                return Ok(Some(salvage));
            }
            let options = options.into_iter().flat_map(|repairs| &repairs.options);
            let repairs = options.filter(|repair| self.may_choose(repair, log, partition)).collect();
            open.push(OpenPartition { partition, repairs });
        }
        let recoveries = fallbacks(&open).into_iter().map(|decisions| {
            let decisions = [base.decisions.clone(), decisions].concat();
            RequestStep { request: Request::Recover(RecoverRequest { decisions, ..base.clone() }), ..step.clone() }
        });
        Ok(self.first_applicable(recoveries.collect(), tried))
    }

    /// Returns the first of `steps` that passes the gate, if need be without its backup.
    fn first_applicable(&mut self, steps: Vec<RequestStep>, tried: &[Request]) -> Option<RequestStep> {
        let mut untried = steps.into_iter().filter(|step| !tried.contains(&step.request));
        untried.find_map(|step| self.try_step(step, "", None).ok()?.step)
    }

    /// Rebuilds the transaction indexes that are known to be wrong, and the time indexes by which retention would delete
    /// records too early.
    fn index_repair(&mut self, planned: &Prepared, tried: &[Request]) -> Option<RequestStep> {
        let context = &self.context;
        let host = self.host;
        let scan = planned.kept.plan();
        let mut problems = TxnIndexCheck::remembered(host.disk(), scan, host.usable_state_dir(context)).problems;
        if planned.loss.of_cause(LossCause::StartupRetention).any(|entry| entry.state == RecordState::Valid) {
            let books = Books { context, host, inventory: Inventory::of(host, &host.startup()) };
            let found = books.account_of_start(scan, Effort::Full).1.problems;
            let deletes =
                |finding: &Finding| finding.code == FindingCode::IndexCorrupt && finding.severity >= Severity::Loss;
            problems.extend(found.into_iter().filter(|problem| deletes(&problem.finding)));
        }
        if problems.is_empty() {
            return None;
        }
        let wrong: BTreeSet<_> = problems.iter().filter_map(wrong_index).collect();
        let step = self.step(Request::RebuildIndexes(partitions_of(problems.iter()), wrong));
        self.first_applicable(vec![step], tried)
    }

    /// Returns the salvage that a recovery refuses, if Kafka would truncate the only copy of the partition.
    fn salvage_of_last_copy(
        &mut self,
        (log, partition): (&PartitionPlan, &TopicPartition),
        options: Option<&PartitionRepairs>,
        tried: &[Request],
    ) -> Option<RequestStep> {
        let is_tried =
            tried.iter().any(|request| matches!(request, Request::Salvage(salvaged, _) if salvaged == partition));
        if is_tried || !is_truncated(log) || !self.is_last_copy(partition) || !needs_decided_salvage(log, options) {
            return None;
        }
        let choices =
            SalvageChoices { no_other_copy: true, accepts_large_correction: true, ..SalvageChoices::default() };
        let (step, _) = self.decided_salvage((log, partition), options.and_then(PartitionRepairs::best), choices)?;
        self.first_applicable(vec![step], tried)
    }

    /// Checks whether a repair is certain to be no worse than Kafka's startup.
    fn may_choose(&self, repair: &RepairOption, log: &PartitionPlan, partition: &TopicPartition) -> bool {
        if repair.outcome.is_err() {
            return false;
        }
        match repair.decision {
            // Kafka deletes nothing from a partition that it cannot load, so a loss there can wait for the operator.
            OnLoss::Salvage => is_truncated(log) || is_lossless(repair),
            OnLoss::SetAside => is_lossless(repair),
            // A follower fetches a truncated end again, but never fills a gap.
            OnLoss::CutHere => self.is_last_copy(partition),
            OnLoss::LikeKafka => true,
            OnLoss::Leave | OnLoss::Ask => false,
        }
    }

    /// Checks whether no other replica is in sync, so that Kafka would not fetch truncated records again.
    fn is_last_copy(&self, partition: &TopicPartition) -> bool {
        let holders = self.host.holders()(partition);
        holders.is_sole_replica() || holders.evidence.is_some_and(|evidence| evidence.others().next().is_none())
    }
}

/// Counts the ranges of records that a plan gives up, and the lost ends that the operator has not accepted.
///
/// A gap is left out. It stays for as long as its segment, and must not fail every start.
pub(crate) fn count_lost_ranges(loss: &LossAccount) -> usize {
    let lost_ends = loss.of_cause(LossCause::AlreadyLost).filter(|entry| entry.last_offset.is_none());
    let ranges = loss.of_cause(LossCause::Plan).chain(lost_ends);
    ranges.filter(|entry| entry.is_data_loss() && !entry.accepted).count()
}

/// Returns the losses that no unattended step has repaired, and that a recovery leaves as they are.
pub(crate) fn losses_for_the_operator(host: &Host) -> Vec<Problem> {
    let mut problems = startup_problems(host, &host.startup());
    problems.retain(|problem| {
        let is_emptied = problem.finding.code == FindingCode::SegmentEmptied;
        problem.is_metadata_loss() || is_emptied && problem.finding.severity >= Severity::Loss
    });
    problems
}

/// Returns the sets of decisions to try, best first. The host's policy may forbid a loss, and a salvage needs space.
fn fallbacks(open: &[OpenPartition<'_>]) -> Vec<Vec<(TopicPartition, OnLoss)>> {
    let choose = |is_wanted: fn(&RepairOption) -> bool| -> Vec<_> {
        let best = |damaged: &OpenPartition<'_>| {
            let repair = damaged.repairs.iter().find(|repair| is_wanted(repair))?;
            Some((damaged.partition.clone(), repair.decision))
        };
        open.iter().filter_map(best).collect()
    };
    let mut sets = vec![
        choose(|_| true),
        choose(|repair| repair.decision == OnLoss::Salvage && is_lossless(repair)),
        choose(|repair| repair.decision != OnLoss::Salvage),
    ];
    sets.retain(|decisions| !decisions.is_empty());
    sets.dedup();
    sets.push(Vec::new());
    sets
}

fn is_lossless(repair: &RepairOption) -> bool {
    !repair.loss.entries.iter().any(LossEntry::is_data_loss)
}

/// Checks whether Kafka's startup would delete records of `log`, and no repair is chosen.
fn is_truncated(log: &PartitionPlan) -> bool {
    matches!(log.verdict, Verdict::Ask(_)) && decision(log).is_none()
}

fn is_left_to_kafka(log: &PartitionPlan) -> bool {
    is_truncated(log) || is_untrimmed(log)
}
