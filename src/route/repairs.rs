//! Adds the repairs of a stopped broker to its route, in the order in which they depend on each other.
//!
//! This file only names each repair. The *driver*, `ops::next_step`, tries to make its plan. If that fails, the driver
//! notes why in `attempts` and asks again, and the repair is then skipped or replaced by a step for the operator. A
//! repair that only `LacksSpace` stays in the route, because the driver adds its need to the space that is to be freed.

use std::ops::ControlFlow;

use super::next_step::{NextStep, StepKind};
use super::problems::{RepairKind, needs_refetch};
use super::step::{StageResult, end_with, has_repair};
use super::{AttemptOutcome, RouteAttempt, RouteFacts, RouteStep};
use crate::check::report::HostReport;
use crate::check::verdict::StartupImpact;
use crate::log::{FindingCode, Severity};
use crate::plan::loss::LossEntry;
use crate::plan::preflight::Problem;

/// A kind of repair. The driver finds its exact operations by trying to plan it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RouteRepair {
    /// Copies the partitions off a failing or read-only disk.
    Evacuate,
    /// Brings back the records that an interrupted compaction has left in the state dir.
    FinishCompaction,
    /// Rebuilds or salvages files with bad sectors.
    UnreadableFiles,
    /// Applies the safe fixes of `preflight --fix`.
    Fix,
    /// Moves small partitions to another volume.
    FreeInodes,
    Metadata,
    /// Takes lost records from the `-delete` or `-future` dir of a move, which Kafka would delete.
    RestoreFromMove,
    RebuildIndexes,
    /// Lets Kafka fetch again the replicas whose segments were removed or emptied.
    Refetch,
    /// Marks the offsets of emptied segments as a gap. An empty segment ends each search by time that reaches it.
    SalvageEmptied,
    /// Deletes the empty segments after the last record.
    TruncateGap,
    /// Recovers the partitions, each with the option that loses the least.
    Recover,
    AcceptLoss,
    /// Recovers an undamaged broker offline, because a timeout or a lack of memory keeps killing Kafka's own recovery.
    RecoverAfterKills,
    /// Recovers an undamaged broker offline, to spare Kafka a second pass over what the check has scanned.
    RecoverFaster,
    /// Has the operator read all segments that may have lost their transaction indexes.
    VerifyTransactionIndexes,
    /// Elects a better replica. Waiting for it to lead would never end, because Kafka waits for this broker.
    Elect,
}

/// A step that may fix some of the problems: a plan of krescue, or a task for the operator.
enum Candidate {
    Plan(RouteRepair),
    Manual(NextStep),
}

/// Returns the repairs that the report calls for, whether or not they can be planned.
pub(super) fn needed_repairs(facts: RouteFacts<'_>) -> Vec<RouteRepair> {
    let plan = |candidate| if let Candidate::Plan(repair) = candidate { Some(repair) } else { None };
    candidates(facts).into_iter().filter_map(plan).collect()
}

fn candidates(facts: RouteFacts<'_>) -> Vec<Candidate> {
    let report = facts.report;
    let plan_if_scanned = |repair, code| {
        if facts.is_scanned { Candidate::Plan(repair) } else { Candidate::Manual(scan_for_repair_step(code)) }
    };
    let mut list = Vec::new();
    if report.fixable_problem().is_some() {
        list.push(Candidate::Plan(RouteRepair::Fix));
    }
    if report.damaged_metadata().is_some() {
        list.push(start_voters_step(facts).map_or(Candidate::Plan(RouteRepair::Metadata), Candidate::Manual));
    } else if let Some(incompatible) =
        report.blocking_problems().find(|problem| problem.finding.code == FindingCode::MetadataIncompatible)
    {
        // The later repairs are planned for a release and a configuration, so those must be right first.
        list.push(Candidate::Manual(NextStep::fix_problem(incompatible)));
    }
    if report.loss.unaccepted().any(LossEntry::is_missing_or_damaged) {
        list.push(Candidate::Plan(RouteRepair::RestoreFromMove));
    }
    if report.harmful_indexes().next().is_some() {
        list.push(plan_if_scanned(RouteRepair::RebuildIndexes, FindingCode::IndexCorrupt));
    }
    // The gap at the end can be an emptied segment. Truncating it first leaves less to refetch.
    if report.gap_at_end().is_some() {
        list.push(Candidate::Plan(RouteRepair::TruncateGap));
    }
    if report.problems.iter().any(needs_refetch) {
        list.push(Candidate::Plan(RouteRepair::Refetch));
    }
    // The recovery comes later, because it rebuilds the indexes that show how an emptied segment's transactions ended.
    if report.emptied_segments().next().is_some() {
        list.push(plan_if_scanned(RouteRepair::SalvageEmptied, FindingCode::SegmentEmptied));
    }
    if let Some(worst) = report.worst_to_recover()
        && (facts.is_scanned || worst.finding.severity >= Severity::Loss)
    {
        list.push(plan_if_scanned(RouteRepair::Recover, worst.finding.code));
    }
    list
}

/// Returns the step to start the other voters, if this voter's metadata log is empty or has lost its end, and another
/// voter is down. Every host must choose the same order without asking another, so those with whole logs start first.
pub(super) fn start_voters_step(facts: RouteFacts<'_>) -> Option<NextStep> {
    if !facts.space.broker.lacks_voters || facts.report.emptied_metadata().is_none() {
        return None;
    }
    Some(NextStep::from(StepKind::StartVoters).with_code(NextStep::OTHER_REPLICAS))
}

pub(super) fn scan_for_repair_step(code: FindingCode) -> NextStep {
    NextStep::from(StepKind::ScanForRepair).with_finding_code(code)
}

/// Adds the repairs. Returns a step for damage that no plan repairs, but that does not forbid the start.
pub(super) fn add_steps(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>) -> StageResult<Option<NextStep>> {
    let report = facts.report;
    let mut has_plan = false;
    let mut unrepaired = None;
    for candidate in candidates(facts) {
        let manual = match candidate {
            Candidate::Manual(step) => step,
            Candidate::Plan(repair) => match attempt_outcome(facts, repair) {
                None | Some(AttemptOutcome::LacksSpace) => {
                    if !has_repair(steps, &[repair]) {
                        steps.push(RouteStep::Repair(repair));
                    }
                    has_plan = true;
                    continue;
                }
                Some(AttemptOutcome::Blocked(step)) => step.clone(),
                Some(AttemptOutcome::Unavailable | AttemptOutcome::FreesTooLittle(_)) => continue,
            },
        };
        if matches!(manual.kind, StepKind::AllowSalvage { .. }) {
            // This step removes the reason why a salvage was refused. It waits until the other repairs are added,
            // because most damage that cannot be salvaged does not forbid the start.
            unrepaired = Some(manual);
        } else if still_blocking(report, steps).next().is_some() {
            // End the route at the operator's step. The later repairs depend on the small files and the metadata log.
            return end_with_manual(facts, steps, manual);
        } else {
            unrepaired.get_or_insert(manual);
        }
    }
    if has_plan {
        return ControlFlow::Continue(None);
    }
    resolve_blockers(facts, steps, unrepaired.as_ref())?;
    let has_damage = report.serious_problems().any(|problem| StartupImpact::of(problem) == StartupImpact::Damage);
    ControlFlow::Continue(if has_damage { unrepaired } else { None })
}

/// Handles the problems that forbid the start although no repair is left. The operator fixes them by hand, or accepts
/// the loss if they are only about records that are already gone. `unrepaired` is the step of a refused repair.
fn resolve_blockers(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>, unrepaired: Option<&NextStep>) -> StageResult {
    let report = facts.report;
    let blocking: Vec<_> = still_blocking(report, steps).collect();
    if let Some(problem) = blocking.iter().find(|problem| RepairKind::for_problem(problem) != RepairKind::AcceptLoss) {
        let step = match unrepaired {
            Some(step) if allows_salvage_of(step, problem) => step.clone(),
            _ => NextStep::fix_problem(problem),
        };
        return end_with_manual(facts, steps, step);
    }
    let Some(loss) = blocking.first() else { return ControlFlow::Continue(()) };
    if report.has_unread_batches() {
        return end_with(steps, check_batches_step());
    }
    if !try_add_repair(facts, steps, RouteRepair::AcceptLoss)? {
        return end_with_manual(facts, steps, NextStep::fix_problem(loss));
    }
    ControlFlow::Continue(())
}

/// Checks whether `step` removes the reason why the damage in `problem` cannot be salvaged.
fn allows_salvage_of(step: &NextStep, problem: &Problem) -> bool {
    let StepKind::AllowSalvage { partition, .. } = &step.kind else { return false };
    problem.finding.damage.is_some() && problem.partition.as_ref() == Some(partition)
}

/// Returns the problems that forbid the start, except a lack of space or inodes that one of `steps` ends.
fn still_blocking<'a>(report: &'a HostReport, steps: &[RouteStep]) -> impl Iterator<Item = &'a Problem> + use<'a> {
    let has_room = steps.iter().any(RouteStep::frees_unserved_volume);
    let has_inodes = has_repair(steps, &[RouteRepair::FreeInodes]);
    report.blocking_problems().filter(move |problem| {
        let is_cured = has_room && RepairKind::for_problem(problem) == RepairKind::FreeSpace
            || has_inodes && problem.finding.code == FindingCode::NoInodes;
        !is_cured
    })
}

pub(super) fn check_batches_step() -> NextStep {
    NextStep::from(StepKind::CheckBatches).with_finding_code(FindingCode::NotLookedAt)
}

/// Adds `repair`, and returns whether it is available. If the operator must do something first, the route ends there.
pub(super) fn try_add_repair(
    facts: RouteFacts<'_>,
    steps: &mut Vec<RouteStep>,
    repair: RouteRepair,
) -> StageResult<bool> {
    match attempt_outcome(facts, repair) {
        None | Some(AttemptOutcome::LacksSpace) => {
            steps.push(RouteStep::Repair(repair));
            ControlFlow::Continue(true)
        }
        Some(AttemptOutcome::Blocked(step)) => end_with_manual(facts, steps, step.clone()),
        Some(AttemptOutcome::Unavailable | AttemptOutcome::FreesTooLittle(_)) => ControlFlow::Continue(false),
    }
}

pub(super) fn attempt_outcome(facts: RouteFacts<'_>, repair: RouteRepair) -> Option<&AttemptOutcome> {
    facts.space.attempts.get(&RouteAttempt::Repair(repair))
}

/// Ends the route with `step`. If that waits for other replicas, an election is tried first.
pub(super) fn end_with_manual<T>(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>, step: NextStep) -> StageResult<T> {
    if step.has_code(NextStep::OTHER_REPLICAS) && attempt_outcome(facts, RouteRepair::Elect).is_none() {
        return end_with(steps, RouteStep::Repair(RouteRepair::Elect));
    }
    end_with(steps, step)
}
