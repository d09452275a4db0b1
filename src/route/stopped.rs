//! Builds the route of a stopped broker: the steps after which it serves again. `route` lists the numbered stages.
//!
//! A route is *open* if it ends at a step whose result decides what follows. `try_plan` adds a repair unless planning
//! it has failed before. A *budget* says how many bytes a volume lacks, and a *limit* is a lower retention setting. A
//! `Cure` is the kind of repair that a problem needs. `Cure::Host` means that krescue sees the wrong files, or not all
//! of them, as when a disk is not mounted.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use super::free_space::{self, Size};
use super::next_step::{Consumers, NextStep, StepKind};
use super::outline::OutlineTask;
use super::problems::{Cure, is_unreadable_file, outlasts_repairs};
use super::relief::ahead;
use super::repairs::{self, check_batches, end_with_manual, find_repair, outcome, try_plan};
use super::running::log_in;
use super::step::{End, Stage, end_with, has_repair, need};
use super::{AttemptOutcome, BrokerControl, RouteFacts, RouteRepair, RouteStep, Unread, producers};
use crate::check::report::{HostReport, Stage as ReportStage};
use crate::check::verdict::{StartVerdict, is_unreadable};
use crate::log::FindingCode;
use crate::plan::budget::VolumeBudget;
use crate::plan::cleanup::{CleanerNeed, VolumeGoal};
use crate::plan::loss::{GroupEffect, LossCause, LossEntry, OtherCopies, RecordState};
use crate::plan::preflight::{Problem, ProblemKind};
use crate::terms::command_line::Subcommand;

/// Runs the stages in order. If a repair leaves the route open, the start and the steps after it are still added, so
/// that the operator sees the whole way.
pub(super) fn add_steps(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>) -> Stage {
    let is_starting = facts.report.pending_start().is_some();
    match end_crash_loop(facts.report, facts.space.broker) {
        Some(step) => steps.push(RouteStep::Manual(step)),
        None if is_starting => return end_with(steps, StepKind::FollowStartup),
        None => {}
    }
    make_files_usable(facts, steps)?;
    free_volumes(facts, steps)?;
    let repaired = repair_and_start(facts, steps);
    if let ControlFlow::Break(End::Unread(_)) = repaired {
        return repaired;
    }
    // The volumes have room, so the end of the route is known even if a step before it is open.
    let start = steps.pop_if(|step| manual_task(step) == Some(OutlineTask::Start));
    if needs_acceptance(facts, steps) {
        steps.push(RouteStep::Repair(RouteRepair::AcceptLoss));
    }
    let start = start.unwrap_or_else(|| StepKind::Start(facts.space.broker.start.clone()).into());
    match consumers_to_reset(facts.report, steps) {
        Some(consumers) => {
            let reset = NextStep::from(StepKind::ResetAfterStart(consumers.clone()));
            steps.extend([without_consumers(start, consumers), reset.with_code(NextStep::BEYOND_CUT).into()]);
        }
        None => steps.push(start),
    }
    ahead::add_steps_after_start(facts.space, steps)?;
    repaired
}

/// Returns the consumers that would skip new records, because a log that no other replica continues has lost its end.
fn consumers_to_reset(report: &HostReport, steps: &[RouteStep]) -> Option<Consumers> {
    let has_step = |repair| has_repair(steps, &[repair]);
    let mut groups = BTreeSet::new();
    let mut unknown = BTreeSet::new();
    for entry in &report.loss.entries {
        let is_final = entry.other_copies == OtherCopies::None || entry.accepted || has_step(RouteRepair::AcceptLoss);
        // A recovery may keep what the startup would cut. The check after it shows that.
        let may_be_kept = entry.cause == LossCause::StartupRecovery && has_step(RouteRepair::Recover);
        if !entry.is_data_loss() || !is_final || may_be_kept {
            continue;
        }
        let beyond = entry.groups.iter().filter(|group| group.effect == GroupEffect::BeyondEnd);
        groups.extend(beyond.map(|group| group.group.clone()));
        let is_lost_end =
            entry.cause == LossCause::AlreadyLost && entry.first_offset.is_some() && entry.last_offset.is_none();
        // No consumer group reads Kafka's own topics.
        if is_lost_end && !entry.groups_complete && !entry.partition.starts_with("__") {
            unknown.insert(entry.partition.clone());
        }
    }
    if !unknown.is_empty() {
        return Some(Consumers::OfPartitions(unknown));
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
    let is_open_loss = |entry: &LossEntry| {
        (entry.cause, entry.state) == (LossCause::AlreadyLost, RecordState::Missing) && !entry.accepted
    };
    let brings_nothing_back = |step: &RouteStep| match step {
        RouteStep::Repair(RouteRepair::Recover | RouteRepair::Metadata | RouteRepair::RebuildIndexes) => true,
        _ => manual_task(step) == Some(OutlineTask::Check),
    };
    steps.last().is_some_and(brings_nothing_back)
        && !has_repair(steps, &[RouteRepair::AcceptLoss, RouteRepair::Refetch])
        && outcome(facts, RouteRepair::AcceptLoss).is_none()
        && facts.report.blocking().any(|problem| Cure::of(problem) == Cure::Accept)
        && facts.report.loss.entries.iter().any(is_open_loss)
}

fn repair_and_start(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>) -> Stage {
    let report = facts.report;
    // The other brokers may have the records whose loss forbids the start.
    if facts.space.broker.lacks_login
        && report.verdict() == Some(StartVerdict::DoNotStart)
        && report.loss.unaccepted().any(|entry| entry.other_copies == OtherCopies::Unknown)
    {
        return end_with(steps, log_in(Subcommand::Preflight));
    }
    let unrepaired = repairs::add_steps(facts, steps)?;
    start(facts, unrepaired, steps)
}

/// Returns the step that comes before any repair, if a supervisor is about to begin a startup that must not run.
pub(crate) fn end_crash_loop(report: &HostReport, broker: &BrokerControl) -> Option<NextStep> {
    if broker.must_stop {
        return Some(StepKind::EndCrashLoop(broker.stop.clone()).into());
    }
    let stop = report.last_stop.as_ref()?;
    if !stop.series.is_restarting {
        return None;
    }
    // Docker and Kubernetes never give up on a startup that fails.
    let is_endless = stop.next.is_some() && broker.is_in_container;
    let is_futile = stop.series.is_recovery_killed || report.verdict() == Some(StartVerdict::DoNotStart);
    (is_endless || is_futile).then(|| StepKind::EndCrashLoop(broker.stop.clone()).into())
}

/// Checks whether the first step is known without reading any batch, as for a crash loop or a full volume.
pub(crate) fn is_certain_before_scan(report: &HostReport, broker: &BrokerControl) -> bool {
    if end_crash_loop(report, broker).is_some() || report.of_kind(ProblemKind::UnfinishedCompaction).is_some() {
        return true;
    }
    let sees_wrong_files = report.blocking().any(|problem| Cure::of(problem) == Cure::Host);
    (sees_wrong_files || report.lack_of_space().is_some()) && !report.blocking().any(is_unreadable)
}

/// Stage 2. Until krescue sees the right files and can read them, any other change could destroy data.
fn make_files_usable(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>) -> Stage {
    let report = facts.report;
    if let Some(step) = &facts.space.broker.doubt {
        return end_with(steps, step.clone());
    }
    let has_failing_disk = report.evacuation().is_some() || report.read_only_volume().is_some();
    if has_failing_disk && try_plan(facts, steps, RouteRepair::Evacuate)? {
        return ControlFlow::Break(End::Open);
    }
    if let Some(problem) =
        report.blocking().find(|problem| Cure::of(problem) == Cure::Host && !is_unreadable_file(problem))
    {
        return end_with(steps, NextStep::fix(problem));
    }
    // Finish an interrupted offline compaction first. Its segment looks damaged, and a repair would give up its
    // records.
    if let Some(guard) = report.of_kind(ProblemKind::UnfinishedCompaction) {
        if try_plan(facts, steps, RouteRepair::FinishCompaction)? {
            return ControlFlow::Break(End::Open);
        }
        return end_with(steps, NextStep::fix(guard));
    }
    // Resume an interrupted split of a segment first, because any other change would make that impossible.
    if let Some(split) = report.problems.iter().find(|problem| problem.kind == ProblemKind::HalfSplit) {
        return end_with(steps, NextStep::follow_advice(split));
    }
    if report.unreadable_files().next().is_some() {
        if !facts.is_scanned {
            return end_with(steps, find_repair(FindingCode::Unreadable));
        }
        if outcome(facts, RouteRepair::UnreadableFiles) != Some(&AttemptOutcome::LacksSpace) {
            try_plan(facts, steps, RouteRepair::UnreadableFiles)?;
        }
    }
    // Apply `preflight --fix` before freeing space. A broken small file, such as a checkpoint, keeps its log dir out of
    // any move, so that records might be deleted instead.
    let lacks_space = facts.space.budgets.iter().any(|budget| budget.missing() > 0);
    if report.fixable().is_some() && lacks_space && report.of_kind(ProblemKind::CopyBack).is_none() {
        match outcome(facts, RouteRepair::Fix) {
            None => steps.push(RouteStep::Repair(RouteRepair::Fix)),
            Some(AttemptOutcome::Blocked(step)) if has_volume_with_space(facts) => {
                return end_with(steps, step.clone());
            }
            Some(_) => {}
        }
    }
    ControlFlow::Continue(())
}

/// Stage 3. One cleanup makes room for every repair, for the startup, and for the minutes until a new limit acts.
fn free_volumes(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>) -> Stage {
    let RouteFacts { report, space, .. } = facts;
    let is_start_blocked = report.lack_of_space().is_some() || space.budgets.iter().any(|budget| budget.repairs > 0);
    if is_start_blocked {
        need(facts.has_repair_needs.then_some(()), || Unread::RepairNeeds(repairs::wanted(facts)))?;
    }
    let goal = |budget: &VolumeBudget| {
        Some(VolumeGoal { dir: budget.dirs.first()?.clone(), bytes: budget.missing(), topic: None })
    };
    let goals: Vec<_> = space.budgets.iter().filter_map(goal).filter(|goal| goal.bytes > 0).collect();
    if let Some(full) = report.lack_of_space()
        && goals.is_empty()
    {
        return end_with(steps, NextStep::fix(full));
    }
    if is_start_blocked {
        free_space::add_steps(space, &goals, size_of_cleanup(facts), steps)?;
    } else if !goals.is_empty() {
        free_space::add_steps_to_run(space, &goals, steps)?;
    } else if let Some(need) = report.cleaner_needs.first() {
        free_space::add_step_for_cleaner(space, need, steps)?;
    }
    if report.lack_of_inodes().is_some() {
        try_plan(facts, steps, RouteRepair::FreeInodes)?;
    }
    if let Some(saved) = report.of_kind(ProblemKind::CopyBack) {
        return end_with(steps, NextStep::fix(saved));
    }
    ControlFlow::Continue(())
}

/// Returns how much the cleanup frees. If `preflight --fix` lacks space and a volume could take moves, it deletes
/// records only for that fix, because moves may then free the rest without a loss.
fn size_of_cleanup(facts: RouteFacts<'_>) -> Size {
    let is_fix_waiting = outcome(facts, RouteRepair::Fix) == Some(&AttemptOutcome::LacksSpace);
    if is_fix_waiting && has_volume_with_space(facts) { Size::ForRepair } else { Size::WithHeadroom }
}

fn has_volume_with_space(facts: RouteFacts<'_>) -> bool {
    facts.space.budgets.iter().any(|budget| budget.move_room() > 0)
}

/// Stage 5. Adds an offline recovery if that is needed or faster, the limits and the quota for a topic that fills a
/// volume, and then the start. `unrepaired` is the operator's step for damage that no plan repairs, and ends the route.
fn start(facts: RouteFacts<'_>, unrepaired: Option<NextStep>, steps: &mut Vec<RouteStep>) -> Stage {
    let report = facts.report;
    let is_recovery_killed = report.last_stop.as_ref().is_some_and(|stop| stop.series.is_recovery_killed);
    let recoveries = [RouteRepair::Recover, RouteRepair::SkipRecovery];
    if is_recovery_killed && facts.is_scanned && !has_repair(steps, &recoveries) {
        try_plan(facts, steps, RouteRepair::SkipRecovery)?;
    }
    if let Some(step) = unrepaired {
        return end_with_manual(facts, steps, step);
    }
    // The advice for these three problems needs the files as they are, so the optional recovery is skipped.
    let keeps_files = report.of_kind(ProblemKind::UnfinishedJob).is_some()
        || report.unsafe_first_start().is_some()
        || report.lack_of_records().is_some();
    if facts.is_scanned && !keeps_files && !has_repair(steps, &recoveries) {
        try_plan(facts, steps, RouteRepair::RecoverFaster)?;
    }
    let mut last = last_step(facts, steps)?;
    let is_start = matches!(last.kind, StepKind::Start(_));
    if !report.has_unread_batches() {
        let restraints = ahead::steps_before_start(facts.space, steps)?;
        steps.extend(restraints);
        // Ask to stop the producers if a volume would refill at once. After a cleanup or a quota, the next check
        // decides.
        let is_changed = steps.iter().any(|step| step.makes_room() || step.is_quota());
        if report.of_kind(ProblemKind::Refills).is_some() && !is_changed {
            last = producers::stop_before(facts.space, last);
        }
    }
    if !is_start {
        return end_with_manual(facts, steps, last);
    }
    steps.push(last.into());
    ControlFlow::Continue(())
}

/// Returns the start, or what the operator must do in its place.
fn last_step(facts: RouteFacts<'_>, steps: &mut Vec<RouteStep>) -> Stage<NextStep> {
    let report = facts.report;
    let start = facts.space.broker.start.clone();
    if let Some(unit) = report.of_kind(ProblemKind::Unit) {
        return ControlFlow::Continue(NextStep::fix(unit));
    }
    // A blocking problem is left at this point only if a repair precedes it. These are the ones that no repair cures.
    if let Some(problem) = report.blocking().find(|problem| outlasts_repairs(problem)) {
        return ControlFlow::Continue(NextStep::fix(problem));
    }
    if let Some(step) = repairs::await_voters(facts) {
        return ControlFlow::Continue(step);
    }
    // A plan before the start may remove the cause of the last failure. The check after it shows that.
    let has_plan = steps.iter().any(|step| step.makes_room() || matches!(step, RouteStep::Repair(_)));
    if let Some(failure) = report.serious().find(|problem| problem.kind == ProblemKind::LastStop)
        && !has_plan
    {
        let step = if report.has_unread_batches() {
            StepKind::CureThenCheck(Box::new(failure.clone()))
        } else {
            StepKind::CureThenStart { failure: Box::new(failure.clone()), start }
        };
        return ControlFlow::Continue(NextStep::from(step).about(failure.finding.code));
    }
    // The batches must be read before the start, also if the earlier steps were chosen before the scan had ended.
    if report.has_unread_batches() || report.stage < ReportStage::Scanned && !steps.is_empty() {
        return ControlFlow::Continue(check_batches());
    }
    if report.of_kind(ProblemKind::TxnIndexesUnread).is_some() {
        try_plan(facts, steps, RouteRepair::VerifyTransactionIndexes)?;
    }
    ControlFlow::Continue(risk_of_start(facts, steps).unwrap_or_else(|| StepKind::Start(start).into()))
}

/// Returns the step for a start that is allowed, but may cost records.
fn risk_of_start(facts: RouteFacts<'_>, steps: &[RouteStep]) -> Option<NextStep> {
    let report = facts.report;
    if let Some(step) = find_lost_records(report) {
        return Some(step);
    }
    if let Some(job) = report.of_kind(ProblemKind::UnfinishedJob) {
        return Some(NextStep::follow_advice(job));
    }
    if let Some(problem) = report.cleaner_needs.iter().find_map(|need| cleaner_warning(facts, need, steps)) {
        return Some(NextStep::fix(&problem).with_code(&problem.kind.name()));
    }
    if let Some(problem) = report.of_kind(ProblemKind::FirstLeader) {
        return Some(NextStep::fix(problem));
    }
    let problem = report.of_kind(ProblemKind::LastCopy).or_else(|| report.unsafe_first_start())?;
    Some(NextStep::follow_advice(problem).with_code(&problem.kind.name()))
}

/// Returns the warning that will remain after `steps`, if they leave the log cleaner too little room.
fn cleaner_warning(facts: RouteFacts<'_>, need: &CleanerNeed, steps: &[RouteStep]) -> Option<Problem> {
    let gained = facts.space.budget_of(&need.dir).map_or(0, |budget| free_space::gain_of(budget, steps));
    if gained == 0 {
        let is_about_it =
            |problem: &&Problem| problem.kind == ProblemKind::CleanerCopy && problem.dir.as_ref() == Some(&need.dir);
        return facts.report.problems.iter().find(is_about_it).cloned();
    }
    let text = "After the cleanup, Kafka's log cleaner still lacks the room for its copy.";
    (gained < need.least).then(|| need.warning(text.to_owned(), gained))
}

/// Returns what the operator should try about a replica that lacks records.
pub(super) fn find_lost_records(report: &HostReport) -> Option<NextStep> {
    let problem = report.lack_of_records()?;
    let code = if problem.kind == ProblemKind::OldDisk { &problem.kind.name() } else { NextStep::OTHER_REPLICAS };
    Some(NextStep::fix(problem).with_code(code))
}
