//! Builds the route of a stopped broker: the steps after which it serves again.
//!
//! The stages end a crash loop, make the files usable, free space, repair, start, and keep the broker running.
//! Each can end the route early through `?`. A route is *open* if it ends at a step whose result decides what follows.
//! With `EarlyEnd::Unread`, a stage asks the caller to read a missing fact and to build the route again. A *budget*
//! says how many bytes a volume lacks, and a *limit* is a lower retention setting.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use super::free_space::{self, CleanupSize};
use super::next_step::{Consumers, NextStep, StepKind};
use super::outline::OutlineTask;
use super::problems::{RepairKind, is_unreadable_file, outlasts_repairs};
use super::relief::ahead;
use super::repairs::{
    self, attempt_outcome, check_batches_step, end_with_manual, scan_for_repair_step, try_add_repair,
};
use super::running::log_in_step;
use super::step::{EarlyEnd, StageResult, end_with, has_repair};
use super::{AttemptOutcome, BrokerControl, RouteFacts, RouteRepair, RouteStep, UnreadFact, producers};
use crate::check::report::{HostReport, ReportStage};
use crate::check::verdict::{StartVerdict, is_unreadable};
use crate::log::FindingCode;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{CleanerNeed, VolumeGoal};
use crate::plan::loss::{GroupEffect, LossCause, LossEntry, OtherCopies, RecordState};
use crate::plan::preflight::{Problem, ProblemKind};
use crate::terms::command_line::Subcommand;

/// Runs the stages in order. If a repair leaves the route open, the start and the steps after it are still added, so
/// that the operator sees the whole way.
pub(super) fn add_steps(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>) -> StageResult {
    // The container engine has already begun to start the broker.
    let is_starting = facts.report.pending_start().is_some();
    match step_to_end_crash_loop(facts.report, facts.space.broker) {
        Some(step) => steps.push(RouteStep::Manual(step)),
        None if is_starting => return end_with(steps, StepKind::FollowStartup),
        None => {}
    }
    make_files_usable(facts, steps)?;
    free_volumes(facts, steps)?;
    let repair_result = repair_and_start(facts, steps);
    if let ControlFlow::Break(EarlyEnd::Unread(_)) = repair_result {
        return repair_result;
    }
    // The volumes have room, so the start is known even if a step before it is open. Put it after any acceptance.
    let start = steps.pop_if(|step| manual_task(step) == Some(OutlineTask::Start));
    if needs_acceptance(facts, steps) {
        steps.push(RouteStep::Repair(RouteRepair::AcceptLoss));
    }
    let start = start.unwrap_or_else(|| StepKind::Start(facts.space.broker.start_command.clone()).into());
    // The code `BEYOND_CUT` marks the steps about groups whose commits are after the end of a truncated log.
    match consumers_to_reset(facts.report, steps) {
        Some(consumers) => {
            let reset = NextStep::from(StepKind::ResetAfterStart(consumers.clone()));
            steps.extend([without_consumers(start, consumers), reset.with_code(NextStep::BEYOND_CUT).into()]);
        }
        None => steps.push(start),
    }
    ahead::add_steps_after_start(facts.space, steps)?;
    repair_result
}

/// Returns the consumers that would skip new records, because a log that no other replica continues has lost its end.
fn consumers_to_reset(report: &HostReport, steps: &[RouteStep]) -> Option<Consumers> {
    let has_step = |repair| has_repair(steps, &[repair]);
    let mut groups = BTreeSet::new();
    let mut partitions_with_unread_groups = BTreeSet::new();
    for entry in &report.loss.entries {
        let is_final = entry.other_copies == OtherCopies::None || entry.accepted || has_step(RouteRepair::AcceptLoss);
        // A recovery may keep what the startup would cut. The check after it shows that.
        let may_be_kept = entry.cause == LossCause::StartupRecovery && has_step(RouteRepair::Recover);
        if !entry.is_data_loss() || !is_final || may_be_kept {
            continue;
        }
        let beyond_end = entry.groups.iter().filter(|group| group.effect == GroupEffect::BeyondEnd);
        groups.extend(beyond_end.map(|group| group.group.clone()));
        let is_lost_end =
            entry.cause == LossCause::AlreadyLost && entry.first_offset.is_some() && entry.last_offset.is_none();
        // No consumer group reads Kafka's own topics.
        if is_lost_end && !entry.groups_complete && !entry.partition.starts_with("__") {
            partitions_with_unread_groups.insert(entry.partition.clone());
        }
    }
    if !partitions_with_unread_groups.is_empty() {
        return Some(Consumers::OfPartitions(partitions_with_unread_groups));
    }
    (!groups.is_empty()).then_some(Consumers::OfGroups(groups))
}

/// Adds to a plain `start` that `consumers` must stay stopped.
fn without_consumers(start: RouteStep, consumers: Consumers) -> RouteStep {
    match start {
        RouteStep::Manual(NextStep { kind: StepKind::Start(start), .. }) => {
            NextStep::from(StepKind::StartWithoutConsumers { consumers, start }).with_code(NextStep::BEYOND_CUT).into()
        }
        other => other,
    }
}

fn manual_task(step: &RouteStep) -> Option<OutlineTask> {
    if let RouteStep::Manual(step) = step { Some(OutlineTask::of_manual(step)) } else { None }
}

/// Checks whether records that are already gone will still forbid the start after the check or the repair that `steps`
/// end with. The operator must then accept that loss.
fn needs_acceptance(facts: RouteFacts<'_>, steps: &[RouteStep]) -> bool {
    let is_unaccepted_loss = |entry: &LossEntry| {
        (entry.cause, entry.state) == (LossCause::AlreadyLost, RecordState::Missing) && !entry.accepted
    };
    let brings_nothing_back = |step: &RouteStep| match step {
        RouteStep::Repair(RouteRepair::Recover | RouteRepair::Metadata | RouteRepair::RebuildIndexes) => true,
        _ => manual_task(step) == Some(OutlineTask::Check),
    };
    steps.last().is_some_and(brings_nothing_back)
        && !has_repair(steps, &[RouteRepair::AcceptLoss, RouteRepair::Refetch])
        && attempt_outcome(facts, RouteRepair::AcceptLoss).is_none()
        && facts.report.blocking_problems().any(|problem| RepairKind::for_problem(problem) == RepairKind::AcceptLoss)
        && facts.report.loss.entries.iter().any(is_unaccepted_loss)
}

fn repair_and_start(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>) -> StageResult {
    let report = facts.report;
    // The other brokers may have the records whose loss forbids the start.
    let has_unknown_copies = || report.loss.unaccepted().any(|entry| entry.other_copies == OtherCopies::Unknown);
    if facts.space.broker.lacks_login && report.verdict() == Some(StartVerdict::DoNotStart) && has_unknown_copies() {
        return end_with(steps, log_in_step(Subcommand::Preflight));
    }
    let unrepaired = repairs::add_steps(facts, steps)?;
    add_start(facts, unrepaired, steps)
}

/// Returns the step that comes before any repair, if a supervisor is about to begin a startup that must not run.
pub(crate) fn step_to_end_crash_loop(report: &HostReport, broker: &BrokerControl) -> Option<NextStep> {
    // `must_stop` means that the supervisor keeps starting the broker, which was checked as if it were stopped.
    if broker.must_stop {
        return Some(StepKind::EndCrashLoop(broker.stop_command.clone()).into());
    }
    let stop = report.last_stop.as_ref()?;
    if !stop.series.is_restarting {
        return None;
    }
    // `stop.next` is what must be fixed before a start. Docker and Kubernetes retry a failing startup forever.
    let is_endless = stop.next.is_some() && broker.is_in_container;
    let is_futile = stop.series.is_recovery_killed || report.verdict() == Some(StartVerdict::DoNotStart);
    (is_endless || is_futile).then(|| StepKind::EndCrashLoop(broker.stop_command.clone()).into())
}

/// Checks whether the first step is known without reading any batch, as for a crash loop or a full volume.
pub(crate) fn is_first_step_known_before_scan(report: &HostReport, broker: &BrokerControl) -> bool {
    if step_to_end_crash_loop(report, broker).is_some()
        || report.problem_of_kind(ProblemKind::UnfinishedCompaction).is_some()
    {
        return true;
    }
    let sees_wrong_files =
        report.blocking_problems().any(|problem| RepairKind::for_problem(problem) == RepairKind::WrongFiles);
    (sees_wrong_files || report.lack_of_space().is_some()) && !report.blocking_problems().any(is_unreadable)
}

/// Adds the steps after which krescue sees the right files and can read them. Any earlier change could destroy data.
fn make_files_usable(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>) -> StageResult {
    let report = facts.report;
    if let Some(step) = &facts.space.broker.step_if_maybe_running {
        return end_with(steps, step.clone());
    }
    let has_failing_disk = report.evacuation().is_some() || report.read_only_volume().is_some();
    if has_failing_disk && try_add_repair(facts, steps, RouteRepair::Evacuate)? {
        return ControlFlow::Break(EarlyEnd::Open);
    }
    if let Some(problem) = report
        .blocking_problems()
        .find(|problem| RepairKind::for_problem(problem) == RepairKind::WrongFiles && !is_unreadable_file(problem))
    {
        return end_with(steps, NextStep::fix_problem(problem));
    }
    // Finish an interrupted offline compaction first. Its segment looks damaged, so a repair would drop its records.
    if let Some(compaction) = report.problem_of_kind(ProblemKind::UnfinishedCompaction) {
        if try_add_repair(facts, steps, RouteRepair::FinishCompaction)? {
            return ControlFlow::Break(EarlyEnd::Open);
        }
        return end_with(steps, NextStep::fix_problem(compaction));
    }
    // Resume an interrupted split of a segment first, because any other change would make that impossible.
    if let Some(split) = report.problems.iter().find(|problem| problem.kind == ProblemKind::HalfSplit) {
        return end_with(steps, NextStep::follow_advice(split));
    }
    if report.unreadable_files().next().is_some() {
        if !facts.is_scanned {
            return end_with(steps, scan_for_repair_step(FindingCode::Unreadable));
        }
        if attempt_outcome(facts, RouteRepair::UnreadableFiles) != Some(&AttemptOutcome::LacksSpace) {
            try_add_repair(facts, steps, RouteRepair::UnreadableFiles)?;
        }
    }
    // Apply `preflight --fix` before freeing space. A broken small file, such as a checkpoint, keeps its log dir out of
    // any move, so that records might be deleted instead. If the fix is blocked, the route ends only if a move is
    // possible at all. The fix waits if saved segments must first be copied back into their partition (`CopyBack`).
    let lacks_space = facts.space.budgets.iter().any(|budget| budget.required_bytes() > 0);
    if report.fixable_problem().is_some() && lacks_space && report.problem_of_kind(ProblemKind::CopyBack).is_none() {
        match attempt_outcome(facts, RouteRepair::Fix) {
            None => steps.push(RouteStep::Repair(RouteRepair::Fix)),
            Some(AttemptOutcome::Blocked(step)) if can_any_volume_take_moves(facts) => {
                return end_with(steps, step.clone());
            }
            Some(_) => {}
        }
    }
    ControlFlow::Continue(())
}

/// Adds one cleanup that makes room for every repair, for the startup, and for the minutes until a new limit acts.
fn free_volumes(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>) -> StageResult {
    let RouteFacts { report, space, .. } = facts;
    let is_start_blocked =
        report.lack_of_space().is_some() || space.budgets.iter().any(|budget| budget.repair_shortfall > 0);
    if is_start_blocked && !facts.has_repair_needs {
        return ControlFlow::Break(EarlyEnd::Unread(UnreadFact::RepairNeeds(repairs::needed_repairs(facts))));
    }
    let goal = |budget: &VolumeBudget| {
        Some(VolumeGoal { dir: budget.dirs.first()?.clone(), bytes: budget.required_bytes(), topic: None })
    };
    let goals: Vec<_> = space.budgets.iter().filter_map(goal).filter(|goal| goal.bytes > 0).collect();
    if let Some(full) = report.lack_of_space()
        && goals.is_empty()
    {
        return end_with(steps, NextStep::fix_problem(full));
    }
    if is_start_blocked {
        free_space::add_steps(space, &goals, size_of_cleanup(facts), steps)?;
    } else if !goals.is_empty() {
        free_space::add_steps_to_keep_running(space, &goals, steps)?;
    } else if let Some(cleaner_need) = report.cleaner_needs.first() {
        free_space::add_step_for_cleaner(space, cleaner_need, steps)?;
    }
    if report.lack_of_inodes().is_some() {
        try_add_repair(facts, steps, RouteRepair::FreeInodes)?;
    }
    // Segments that were saved from deletion must be copied back into their partition.
    if let Some(copy_back) = report.problem_of_kind(ProblemKind::CopyBack) {
        return end_with(steps, NextStep::fix_problem(copy_back));
    }
    ControlFlow::Continue(())
}

/// Returns how much the cleanup frees. If `preflight --fix` lacks space and a volume could take moves, it deletes
/// records only for that fix, because moves may then free the rest without a loss.
fn size_of_cleanup(facts: RouteFacts<'_>) -> CleanupSize {
    let is_fix_waiting = attempt_outcome(facts, RouteRepair::Fix) == Some(&AttemptOutcome::LacksSpace);
    if is_fix_waiting && can_any_volume_take_moves(facts) { CleanupSize::ForRepair } else { CleanupSize::WithHeadroom }
}

fn can_any_volume_take_moves(facts: RouteFacts<'_>) -> bool {
    facts.space.budgets.iter().any(|budget| budget.move_room() > 0)
}

/// Adds an offline recovery if that is needed or faster, the limits and the quota for a topic that fills a volume, and
/// then the start. `unrepaired` is the operator's step for damage that no plan repairs, and ends the route.
fn add_start(facts: RouteFacts<'_>, unrepaired: Option<NextStep>, steps: &mut Vec<RouteStep>) -> StageResult {
    let report = facts.report;
    let is_recovery_killed = report.last_stop.as_ref().is_some_and(|stop| stop.series.is_recovery_killed);
    let recoveries = [RouteRepair::Recover, RouteRepair::RecoverAfterKills];
    if is_recovery_killed && facts.is_scanned && !has_repair(steps, &recoveries) {
        try_add_repair(facts, steps, RouteRepair::RecoverAfterKills)?;
    }
    if let Some(step) = unrepaired {
        return end_with_manual(facts, steps, step);
    }
    // The advice for an interrupted job, for a broker that may lead after lost writes, and for missing records needs
    // the files as they are. So the optional recovery is skipped.
    let must_keep_files = report.problem_of_kind(ProblemKind::UnfinishedJob).is_some()
        || report.unsafe_first_start().is_some()
        || report.lack_of_records().is_some();
    if facts.is_scanned && !must_keep_files && !has_repair(steps, &recoveries) {
        try_add_repair(facts, steps, RouteRepair::RecoverFaster)?;
    }
    let mut last = start_or_substitute(facts, steps)?;
    let is_start = matches!(last.kind, StepKind::Start(_));
    if !report.has_unread_batches() {
        let limits_and_quota = ahead::steps_before_start(facts.space, steps)?;
        steps.extend(limits_and_quota);
        // Ask to stop the producers if a volume would refill at once. After a cleanup or quota, the next check decides.
        let has_cleanup_or_quota = steps.iter().any(|step| step.frees_unserved_volume() || step.is_quota());
        if report.problem_of_kind(ProblemKind::Refills).is_some() && !has_cleanup_or_quota {
            last = producers::with_producers_stopped(facts.space, last);
        }
    }
    if !is_start {
        return end_with_manual(facts, steps, last);
    }
    steps.push(last.into());
    ControlFlow::Continue(())
}

/// Returns the start, or what the operator must do in its place.
fn start_or_substitute(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>) -> StageResult<NextStep> {
    let report = facts.report;
    let start = facts.space.broker.start_command.clone();
    // The broker's systemd unit needs a change before the start.
    if let Some(unit) = report.problem_of_kind(ProblemKind::Unit) {
        return ControlFlow::Continue(NextStep::fix_problem(unit));
    }
    // A blocking problem is left at this point only if a repair precedes it. These are the ones that no repair cures.
    if let Some(problem) = report.blocking_problems().find(|problem| outlasts_repairs(problem)) {
        return ControlFlow::Continue(NextStep::fix_problem(problem));
    }
    if let Some(step) = repairs::start_voters_step(facts) {
        return ControlFlow::Continue(step);
    }
    // A plan before the start may remove the cause of the last failure. The check after it shows that.
    let has_plan = steps.iter().any(|step| step.frees_unserved_volume() || matches!(step, RouteStep::Repair(_)));
    if let Some(failure) = report.serious_problems().find(|problem| problem.kind == ProblemKind::LastStop)
        && !has_plan
    {
        let step = if report.has_unread_batches() {
            StepKind::FixFailureThenCheck(Box::new(failure.clone()))
        } else {
            StepKind::FixFailureThenStart { failure: Box::new(failure.clone()), start }
        };
        return ControlFlow::Continue(NextStep::from(step).with_finding_code(failure.finding.code));
    }
    // The batches must be read before the start, also if the earlier steps were chosen before the scan had ended.
    let has_steps_before_scan = report.stage < ReportStage::Scanned && !steps.is_empty();
    if report.has_unread_batches() || has_steps_before_scan {
        return ControlFlow::Continue(check_batches_step());
    }
    if report.problem_of_kind(ProblemKind::TxnIndexesUnread).is_some() {
        try_add_repair(facts, steps, RouteRepair::VerifyTransactionIndexes)?;
    }
    ControlFlow::Continue(step_for_risky_start(facts, steps).unwrap_or_else(|| StepKind::Start(start).into()))
}

/// Returns the step for a start that is allowed, but may cost records.
fn step_for_risky_start(facts: RouteFacts<'_>, steps: &[RouteStep]) -> Option<NextStep> {
    let report = facts.report;
    if let Some(step) = step_for_missing_records(report) {
        return Some(step);
    }
    if let Some(job) = report.problem_of_kind(ProblemKind::UnfinishedJob) {
        return Some(NextStep::follow_advice(job));
    }
    if let Some(problem) = report.cleaner_needs.iter().find_map(|need| cleaner_warning(facts, need, steps)) {
        return Some(NextStep::fix_problem(&problem).with_code(&problem.kind.name()));
    }
    // This broker would become leader before the other replicas can be compared.
    if let Some(problem) = report.problem_of_kind(ProblemKind::FirstLeader) {
        return Some(NextStep::fix_problem(problem));
    }
    // It would truncate the last copy of acknowledged records, or might lead although it may have lost writes.
    let problem = report.problem_of_kind(ProblemKind::LastCopy).or_else(|| report.unsafe_first_start())?;
    Some(NextStep::follow_advice(problem).with_code(&problem.kind.name()))
}

/// Returns the warning that will remain after `steps`, if they leave the log cleaner too little room.
fn cleaner_warning(facts: RouteFacts<'_>, need: &CleanerNeed, steps: &[RouteStep]) -> Option<Problem> {
    let gained = facts.space.budget_of(&need.dir).map_or(0, |budget| free_space::bytes_freed_by(budget, steps));
    if gained == 0 {
        let is_about_it =
            |problem: &&Problem| problem.kind == ProblemKind::CleanerCopy && problem.dir.as_ref() == Some(&need.dir);
        return facts.report.problems.iter().find(is_about_it).cloned();
    }
    let text = "After the cleanup, Kafka's log cleaner still lacks the room for its copy.";
    (gained < need.min_bytes).then(|| need.warning(text.to_owned(), gained))
}

/// Returns what the operator should try about a replica that lacks records. Its code says that other brokers must come
/// back first, unless the cause is a log dir that is older than the broker's last run (`OldDisk`).
pub(super) fn step_for_missing_records(report: &HostReport) -> Option<NextStep> {
    let problem = report.lack_of_records()?;
    let code = if problem.kind == ProblemKind::OldDisk { &problem.kind.name() } else { NextStep::OTHER_REPLICAS };
    Some(NextStep::fix_problem(problem).with_code(code))
}
