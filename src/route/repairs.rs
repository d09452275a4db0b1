//! Stage 4 of a route (see `route`): the repairs of a stopped broker, in the order in which they depend on each other.
//!
//! This file only names each repair. The *driver*, `ops::next_step`, tries to make its plan. If that fails, the driver
//! notes why in `attempts` and asks again, and the repair is then skipped or replaced by a step for the operator.

use std::ops::ControlFlow;

use super::next_step::{NextStep, StepKind};
use super::problems::{Cure, needs_refetch};
use super::step::{Stage, end_with, has_repair};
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
    SkipRecovery,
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

/// Returns the repairs that the report calls for.
pub(super) fn wanted(facts: RouteFacts<'_>) -> Vec<RouteRepair> {
    let plan = |candidate| if let Candidate::Plan(repair) = candidate { Some(repair) } else { None };
    candidates(facts).into_iter().filter_map(plan).collect()
}

fn candidates(facts: RouteFacts<'_>) -> Vec<Candidate> {
    let report = facts.report;
    let after_scan = |repair, code| {
        if facts.is_scanned { Candidate::Plan(repair) } else { Candidate::Manual(find_repair(code)) }
    };
    let mut all = Vec::new();
    if report.fixable().is_some() {
        all.push(Candidate::Plan(RouteRepair::Fix));
    }
    if report.damaged_metadata().is_some() {
        all.push(await_voters(facts).map_or(Candidate::Plan(RouteRepair::Metadata), Candidate::Manual));
    } else if let Some(wrong) =
        report.blocking().find(|problem| problem.finding.code == FindingCode::MetadataIncompatible)
    {
        // The later repairs are planned for a release and a configuration, so those must be right first.
        all.push(Candidate::Manual(NextStep::fix(wrong)));
    }
    if report.loss.unaccepted().any(LossEntry::is_missing_or_damaged) {
        all.push(Candidate::Plan(RouteRepair::RestoreFromMove));
    }
    if report.harmful_indexes().next().is_some() {
        all.push(after_scan(RouteRepair::RebuildIndexes, FindingCode::IndexCorrupt));
    }
    // The gap at the end can be an emptied segment. Truncating it first leaves less to refetch.
    if report.gap_at_end().is_some() {
        all.push(Candidate::Plan(RouteRepair::TruncateGap));
    }
    if report.problems.iter().any(needs_refetch) {
        all.push(Candidate::Plan(RouteRepair::Refetch));
    }
    // This precedes the recovery, which would rebuild an emptied segment's indexes. Those show how its transactions
    // ended.
    if report.emptied_segments().next().is_some() {
        all.push(after_scan(RouteRepair::SalvageEmptied, FindingCode::SegmentEmptied));
    }
    if let Some(worst) = report.worst_to_recover()
        && (facts.is_scanned || worst.finding.severity >= Severity::Loss)
    {
        all.push(after_scan(RouteRepair::Recover, worst.finding.code));
    }
    all
}

/// Returns the step of a voter that has lost metadata records while others are down.
///
/// Every host must come to the same order without asking another. So the voters with whole logs always start first.
pub(super) fn await_voters(facts: RouteFacts<'_>) -> Option<NextStep> {
    if !facts.space.broker.lacks_voters || facts.report.emptied_metadata().is_none() {
        return None;
    }
    Some(NextStep::from(StepKind::StartVoters).with_code(NextStep::OTHER_REPLICAS))
}

pub(super) fn find_repair(code: FindingCode) -> NextStep {
    NextStep::from(StepKind::FindRepair).about(code)
}

/// Adds the repairs. Returns a step for damage that no plan repairs, but that does not forbid the start.
pub(super) fn add_steps(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>) -> Stage<Option<NextStep>> {
    let report = facts.report;
    let mut has_plan = false;
    let mut unrepaired = None;
    for candidate in candidates(facts) {
        let manual = match candidate {
            Candidate::Manual(step) => step,
            Candidate::Plan(repair) => match outcome(facts, repair) {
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
            // Keep this step for later and continue. Most damage that cannot be salvaged does not forbid the start.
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
    settle_the_rest(facts, steps, unrepaired.as_ref())?;
    let has_damage = report.serious().any(|problem| StartupImpact::of(problem) == StartupImpact::Damage);
    ControlFlow::Continue(if has_damage { unrepaired } else { None })
}

/// Handles the problems that forbid the start although no repair is left. The operator fixes them by hand, or accepts
/// the loss if they are only about records that are already gone. `unrepaired` is the step of a refused repair.
fn settle_the_rest(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>, unrepaired: Option<&NextStep>) -> Stage {
    let report = facts.report;
    let blocking: Vec<_> = still_blocking(report, steps).collect();
    if let Some(problem) = blocking.iter().find(|problem| Cure::of(problem) != Cure::Accept) {
        let step = match unrepaired {
            Some(step) if allows_salvage_of(step, problem) => step.clone(),
            _ => NextStep::fix(problem),
        };
        return end_with_manual(facts, steps, step);
    }
    let Some(loss) = blocking.first() else {
        return ControlFlow::Continue(());
    };
    if report.has_unread_batches() {
        return end_with(steps, check_batches());
    }
    if !try_plan(facts, steps, RouteRepair::AcceptLoss)? {
        return end_with_manual(facts, steps, NextStep::fix(loss));
    }
    ControlFlow::Continue(())
}

/// Checks whether `step` names what the salvage of the damage in `problem` needs.
fn allows_salvage_of(step: &NextStep, problem: &Problem) -> bool {
    let StepKind::AllowSalvage { partition, .. } = &step.kind else {
        return false;
    };
    problem.finding.damage.is_some() && problem.partition.as_ref() == Some(partition)
}

/// Returns the problems that forbid the start, apart from those that `steps` make room for.
fn still_blocking<'a>(report: &'a HostReport, steps: &[RouteStep]) -> impl Iterator<Item = &'a Problem> + use<'a> {
    let has_room = steps.iter().any(RouteStep::makes_room);
    let has_inodes = has_repair(steps, &[RouteRepair::FreeInodes]);
    report.blocking().filter(move |problem| {
        let is_cured = has_room && Cure::of(problem) == Cure::FreeSpace
            || has_inodes && problem.finding.code == FindingCode::NoInodes;
        !is_cured
    })
}

pub(super) fn check_batches() -> NextStep {
    NextStep::from(StepKind::CheckBatches).about(FindingCode::NotLookedAt)
}

/// Adds `repair`, and returns whether it is available. If the operator must do something first, the route ends there.
pub(super) fn try_plan(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>, repair: RouteRepair) -> Stage<bool> {
    match outcome(facts, repair) {
        None | Some(AttemptOutcome::LacksSpace) => {
            steps.push(RouteStep::Repair(repair));
            ControlFlow::Continue(true)
        }
        Some(AttemptOutcome::Blocked(step)) => end_with_manual(facts, steps, step.clone()),
        Some(AttemptOutcome::Unavailable | AttemptOutcome::FreesTooLittle(_)) => ControlFlow::Continue(false),
    }
}

pub(super) fn outcome(facts: RouteFacts<'_>, repair: RouteRepair) -> Option<&AttemptOutcome> {
    facts.space.attempts.get(&RouteAttempt::Repair(repair))
}

/// Ends the route with `step`. If that waits for other replicas, an election is tried first.
pub(super) fn end_with_manual<T>(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>, step: NextStep) -> Stage<T> {
    if step.has_code(NextStep::OTHER_REPLICAS) && outcome(facts, RouteRepair::Elect).is_none() {
        return end_with(steps, RouteStep::Repair(RouteRepair::Elect));
    }
    end_with(steps, step)
}
