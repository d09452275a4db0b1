//! Keeps the facts of the verdict current: the automatic check of a stopped broker, the health of the cluster, and the
//! beginning and end of a crash loop.
//!
//! The *check* is the automatic `krescue preflight`. It never changes the pane, a dialog or a plan that is on screen.
//! Its *advice* is the next step, and its *outline* lists the *route*, which is all steps to a serving broker.

use std::path::Path;
use std::sync::Arc;

use super::work::finish_scan;
use crate::check::health::diagnosis::{DiagnosisRun, Harm};
use crate::check::health::facts::ClusterHealth;
use crate::check::report::{HostReport, ReportStage};
use crate::check::verdict::{StartVerdict, StartupImpact};
use crate::dashboard::action::Action;
use crate::dashboard::effect::{Effect, Effects, LogLineSource};
use crate::dashboard::forms::route::state::RouteEffect;
use crate::dashboard::forms::{next_step, route};
use crate::dashboard::panes::{segments, volumes};
use crate::dashboard::state::State;
use crate::dashboard::state::advice::BrokerAdvice;
use crate::dashboard::state::lifecycle::LifecyclePhase;
use crate::dashboard::state::logs::CrashLoop;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::work::{RunningWork, WorkKind};
use crate::dashboard::verdict::host::is_before_serving;
use crate::dashboard::verdict::stopped;
use crate::dashboard::verdict::wording::{dir_label, problem_place, sentence, short_statement};
use crate::engine::JobOutcome;
use crate::plan::preflight::{Problem, freed_threshold};
use crate::plan::{RecoveryPlan, Verdict};
use crate::present::facts::{BrokerFacts, BrokerRunState};
use crate::present::replicas::facts::ClusterFacts;
use crate::present::text::plural;
use crate::route::next_step::StepKind;
use crate::terms::Timestamp;

/// How many preflight problems get a log line. The Recovery pane lists all of them.
const MAX_LOGGED_PROBLEMS: usize = 10;

/// A crash loop has ended if its broker has stayed down or up for this many ms, and no restart is expected.
const LOOP_END_MS: i64 = 8_000;
/// A broker that fails again within this many ms is in the same loop.
const LOOP_RESUME_MS: i64 = 120_000;
/// Startups that have failed this often in a row are a loop, if the next one is bound to fail too.
const MIN_FAILURES: usize = 2;

/// Takes the newest facts about the broker. A start or a stop makes the results of earlier scans outdated.
pub(super) fn on_broker_opened(state: &mut State, broker: BrokerFacts, effects: &mut Effects) {
    let is_down = broker.broker_state == BrokerRunState::Down;
    let was_down = state.world.broker_state().map(|broker_state| *broker_state == BrokerRunState::Down);
    // A quick restart can fall between two polls.
    let has_restarted = matches!(
        (state.world.broker_state(), &broker.broker_state),
        (Some(BrokerRunState::Running { pid: Some(old) }), BrokerRunState::Running { pid: Some(new) }) if old != new
    );
    if has_restarted || was_down.is_some_and(|was_down| was_down != is_down) {
        state.world.logs.on_broker_state_changed();
        let text = match broker.broker_state {
            BrokerRunState::Down => "The broker stopped.",
            BrokerRunState::Running { .. } => "A process began to use the log dirs.",
            BrokerRunState::Unknown { .. } => "It is no longer known whether the broker is running.",
        };
        effects.push(Effect::log(NoticeLevel::Warn, text));
    }
    state.world.broker = Some(broker);
    if is_down && state.world.logs.sample.take().is_some() {
        state.world.logs.check.crash_costs.clear();
        state.view.volumes.is_sampled = false;
    }
}

/// Sums up a sample of the cluster, and logs it if it is the first or differs from the last one.
pub(super) fn on_cluster_sample(state: &mut State, facts: &ClusterFacts, effects: &mut Effects) {
    let world = &mut state.world;
    let old_health = std::mem::replace(&mut world.health, ClusterHealth::of(facts));
    let is_first = world.cluster.facts.is_none() || world.cluster.unreachable_since.is_some();
    if is_first || world.health.differs_notably_from(&old_health) {
        let verb = if is_first { "answers" } else { "changed" };
        let text = format!("The cluster {verb}: {}.", world.health.summary());
        effects.push(Effect::log(NoticeLevel::Note, text));
    }
}

/// Takes the diagnoses of the running broker, and logs each new one with its whole step.
pub(super) fn on_diagnosed(state: &mut State, found: DiagnosisRun, effects: &mut Effects) {
    let earlier = state.world.logs.diagnoses();
    for new in found.diagnoses.iter().filter(|new| earlier.iter().all(|old| old.step() != new.step())) {
        let level = if new.harm == Harm::Note { NoticeLevel::Note } else { NoticeLevel::Warn };
        effects.push(Effect::log(level, format!("{} {}", new.reason, new.step_text())));
    }
    state.world.logs.check.diagnosis_run = Some(found);
}

/// Logs the first of the polls that get no answer.
pub(super) fn on_cluster_lost(state: &State, cause: &str, effects: &mut Effects) {
    if state.world.cluster.unreachable_since.is_none() {
        let text = format!("No answer from the cluster. {}", sentence(cause));
        effects.push(Effect::log(NoticeLevel::Warn, text));
    }
}

/// Dismisses the earlier startup failures of a stopped broker if the operator asks for a new check.
pub(super) fn dismiss_failures_on_refresh(state: &mut State, action: &Action) {
    if matches!(action, Action::Refresh) && state.world.is_broker_down() {
        state.world.logs.check.failures_dismissed_at = Some(state.now);
    }
}

/// Keeps the present verdict on screen while the dashboard repeats the check of a stopped broker.
pub(super) fn on_recheck_due(state: &mut State) {
    if state.frozen.is_none() && state.world.is_broker_down() {
        let verdict = stopped::verdict_from_check(state);
        state.world.logs.hold_verdict(verdict);
    }
}

pub(super) fn on_started(state: &mut State) {
    state.world.logs.on_check_started();
    // A recovery must not reuse a plan that is older than the check.
    if state.view.all_overlays().next().is_none() {
        state.world.plan.take_if(|shown| !shown.is_applied);
    }
}

pub(super) fn on_scan_started(state: &mut State, at: Timestamp) {
    state.world.logs.on_check_scan_started(state.session.read_only_reason().is_some());
    state.world.work = Some(RunningWork::new(WorkKind::Scan, at));
    state.view.recovery_table.mark_outdated();
}

pub(super) fn on_scanned(state: &mut State, plan: &Arc<RecoveryPlan>, effects: &mut Effects) {
    finish_scan(state, JobOutcome::Done);
    state.world.logs.on_check_scanned(plan, state.now);
    effects.push(summary_line(state, plan));
}

pub(super) fn on_stopped(state: &mut State, effects: &mut Effects) {
    if state.world.logs.is_check_scanning() {
        state.world.logs.stop_check();
        finish_scan(state, JobOutcome::Stopped);
        effects.push(Effect::log(NoticeLevel::Note, "The check was stopped before its end."));
    }
}

pub(super) fn on_failed(state: &mut State, cause: String, effects: &mut Effects) {
    let text = format!("The check failed. {}", sentence(&cause));
    effects.push(Effect::log(NoticeLevel::Error, text));
    state.world.logs.on_check_failed(cause.clone());
    finish_scan(state, JobOutcome::Failed { cause });
}

/// Takes the newest report of the check, and opens its step if a form waits for that.
pub(super) fn on_report(
    state: &mut State,
    report: Arc<HostReport>,
    advice: Option<Arc<BrokerAdvice>>,
    effects: &mut Effects,
) {
    if report.stage == ReportStage::RulesOnly && !state.world.may_broker_be_running() {
        let problems = report.problems.iter().filter(|problem| StartupImpact::of(problem) != StartupImpact::Note);
        on_rules(state, problems.cloned().collect(), effects);
    }
    state.view.volumes.projections.on_pressures(&report.pressure);
    let outline = advice.as_ref().and_then(|advice| advice.outline.clone());
    state.world.logs.on_report(report, advice);
    update_crash_loop(state, effects);
    // Keep the shown route if it is the preview for after a stop, or if a confirmed run is in the middle of a step.
    let is_in_step = state.active_run().is_some_and(|active| active.phase.step_in_progress().is_some());
    if outline.is_some() && !state.must_stop_broker() && !is_in_step {
        state.view.route.outline = outline;
        route::run::finish_if_limit_was_set(state, effects);
    }
    state.view.recovery_table.mark_outdated();
    next_step::on_advised(state, effects);
}

/// Keeps and logs the problems that the preflight rules have found before the scan.
fn on_rules(state: &mut State, problems: Arc<[Problem]>, effects: &mut Effects) {
    let world = &mut state.world;
    effects.extend(new_problem_lines(world.logs.rule_problems().unwrap_or_default(), &problems));
    world.logs.set_rule_problems(problems);
    let mut measured = world.volumes.iter().flat_map(|facts| &facts.report.rows);
    // A log dir has left the configuration, so the sizes and the segments are read again.
    if measured.any(|row| world.logs.dir_index(&row.facts.dir).is_none()) {
        volumes::update::start_walk(state, effects);
        segments::update::read_facts(state, effects);
    }
}

/// Returns a log line for each problem that the previous run of the rules did not report.
fn new_problem_lines(previous: &[Problem], problems: &[Problem]) -> Vec<Effect> {
    let worst = problems.iter().take(MAX_LOGGED_PROBLEMS);
    let new = worst.filter(|problem| !previous.contains(problem));
    new.filter_map(|problem| {
        let level = match StartupImpact::of(problem) {
            StartupImpact::Fatal | StartupImpact::DataLoss | StartupImpact::Damage => NoticeLevel::Error,
            StartupImpact::Warning | StartupImpact::Unchecked => NoticeLevel::Warn,
            StartupImpact::Note => return None,
        };
        let text = short_statement(&problem.finding);
        let place = problem_place(problem).map_or_else(String::new, |place| format!("{place}: "));
        Some(Effect::Log { source: LogLineSource::Finding, level, text: format!("{place}{text}") })
    })
    .collect()
}

fn summary_line(state: &State, plan: &RecoveryPlan) -> Effect {
    let logs = &state.world.logs;
    let verdict = logs.start_verdict().unwrap_or(StartVerdict::StartWithCare);
    let scanned = plan.partitions().filter(|log| !matches!(log.verdict, Verdict::Skipped { .. }));
    let text = format!("Checked {}: {}.", plural(scanned.count() as u64, "partition", "partitions"), verdict.label());
    let level = match verdict {
        StartVerdict::SafeToStart => NoticeLevel::Note,
        StartVerdict::StartWithCare | StartVerdict::DoNotStart => NoticeLevel::Warn,
    };
    Effect::log(level, text)
}

/// Decides whether a crash loop has begun or ended. The screen shows the loop as one steady state, although the broker
/// is down and starting by turns. A loop that ends because the broker came up is kept as `paused`, since it may resume.
pub(super) fn update_crash_loop(state: &mut State, effects: &mut Effects) {
    // A replayed recording runs no check.
    if !state.world.logs.has_check() {
        return;
    }
    if let Some(LifecyclePhase::Launching(at)) = state.world.logs.check.lifecycle.map(|lifecycle| lifecycle.phase) {
        state.world.logs.loop_watch.on_launch(at);
    }
    let previous = state.world.logs.crash_loop().cloned();
    let current = match (detect_loop(state), previous.clone()) {
        // Keep the first text of the cause. A starting and a stopped broker describe the same cause differently.
        (Some(new), Some(old)) => {
            Some(CrashLoop { seen_at: new.seen_at, stop_command: old.stop_command.or(new.stop_command), ..old })
        }
        (Some(new), None) => Some(new),
        (None, Some(old)) => continued_loop(state, old),
        (None, None) => resumed_loop(state),
    };
    let has_begun = previous.is_none() && current.is_some();
    let has_ended = previous.is_some() && current.is_none();
    if current.is_some() {
        state.world.logs.loop_watch.paused = None;
    } else if has_ended && !state.world.is_broker_down() {
        state.world.logs.loop_watch.paused = previous;
    }
    state.world.logs.loop_watch.current = current;
    if has_begun {
        // The notice of the last failure would repeat the verdict.
        state.view.notice.take_if(|notice| notice.level == NoticeLevel::Error);
    } else if has_ended && state.world.is_broker_down() {
        // A check that advised stopping the loop may have no outline, so a new check must provide the route.
        if state.world.logs.advice().is_some_and(|advice| advice.outline.is_none()) {
            effects.push(Effect::Route(RouteEffect::CheckAgain));
        }
        state.view.route.outline = state.world.logs.advice().and_then(|advice| advice.outline.clone());
    }
    route::open::request_preview_if_due(state, effects);
}

/// Returns a crash loop if there is evidence of one now: the check advises ending a loop, or repeated startups have
/// failed and the current one meets a full log dir or a *hazard*, which is a known reason to stop it. Evidence from
/// before this dashboard's own stop of the broker does not count.
fn detect_loop(state: &State) -> Option<CrashLoop> {
    let world = &state.world;
    let logs = &state.world.logs;
    if let Some(advice) = logs.advice().filter(|advice| logs.loop_watch.is_after_own_stop(advice.at))
        && let StepKind::EndCrashLoop(stop_command) = &advice.step.kind
    {
        // An ongoing loop keeps its first cause, so none is worked out for it.
        let cause = if logs.crash_loop().is_none() { stopped::crash_loop_cause(state) } else { String::new() };
        let forbids_start = logs.start_verdict() == Some(StartVerdict::DoNotStart);
        return Some(CrashLoop {
            cause,
            is_start_forbidden: forbids_start,
            stop_command: stop_command.clone(),
            seen_at: advice.at,
        });
    }
    let Some(startup) =
        world.startup_in_progress().filter(|startup| logs.loop_watch.is_after_own_stop(startup.first_seen_at))
    else {
        return detect_quick_failures(state);
    };
    if startup.history.failed.len().max(logs.loop_watch.failed_startups) < MIN_FAILURES {
        return None;
    }
    // A startup may fail before its check has ended.
    let hazard = state.startup_hazard();
    let cause = match full_dir(state) {
        Some(dir) if hazard.is_some() || logs.loop_watch.failed_startups >= MIN_FAILURES => {
            format!("Log dir {} is full.", dir_label(world, dir))
        }
        _ => hazard?.reason.clone(),
    };
    let stop_command = logs.startup_check().and_then(|check| check.stop_command.clone());
    Some(CrashLoop { cause, is_start_forbidden: hazard.is_some(), stop_command, seen_at: state.now })
}

/// Returns the loop of startups that fail on a full volume so soon that none is seen in progress.
fn detect_quick_failures(state: &State) -> Option<CrashLoop> {
    let world = &state.world;
    let LifecyclePhase::Launching(at) = world.logs.check.lifecycle?.phase else { return None };
    if world.logs.loop_watch.launches.len() <= MIN_FAILURES || state.now.0 - at.0 >= LOOP_END_MS {
        return None;
    }
    let cause = format!("Log dir {} is full.", dir_label(world, full_dir(state)?));
    Some(CrashLoop { cause, is_start_forbidden: false, stop_command: None, seen_at: at })
}

/// Returns a log dir that is full, apart from the little space that a failed startup frees by deleting stale files.
fn full_dir(state: &State) -> Option<&Path> {
    let mut dirs = state.world.volumes.iter().flat_map(|facts| &facts.report.rows).map(|row| &row.facts);
    let full = dirs.find(|facts| facts.space.is_some_and(|space| space.free < freed_threshold(space.total)))?;
    Some(&full.dir)
}

/// Returns the last loop if its broker has served for a moment, and is down again on a volume that is still full.
fn resumed_loop(state: &State) -> Option<CrashLoop> {
    let world = &state.world;
    let paused = world.logs.loop_watch.paused.as_ref()?;
    let is_recent = state.now.0 - paused.seen_at.0 < LOOP_RESUME_MS;
    if !world.is_broker_down() || !is_recent || full_dir(state).is_none() {
        return None;
    }
    Some(CrashLoop { seen_at: state.now, ..paused.clone() })
}

/// Returns the `ongoing` loop unless its cause is gone, or its broker has stayed down or up for `LOOP_END_MS`.
fn continued_loop(state: &State, ongoing: CrashLoop) -> Option<CrashLoop> {
    let world = &state.world;
    let logs = &state.world.logs;
    let has_timed_out = state.now.0 - ongoing.seen_at.0 >= LOOP_END_MS;
    if world.is_broker_down() {
        let is_cured = ongoing.is_start_forbidden
            && logs.start_verdict().is_some_and(|verdict| verdict != StartVerdict::DoNotStart);
        let has_step = logs.advice().is_some();
        return if has_step && (has_timed_out || is_cured) { None } else { Some(ongoing) };
    }
    let may_succeed = ongoing.is_start_forbidden && logs.startup_check().is_some_and(|check| check.hazards.is_empty());
    if world.startup_in_progress().is_some() && may_succeed {
        return None;
    }
    if is_before_serving(state) {
        return Some(CrashLoop { seen_at: state.now, ..ongoing });
    }
    (!has_timed_out).then_some(ongoing)
}
