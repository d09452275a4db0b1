//! Keeps the facts of the verdict current: the automatic check of a stopped broker, and the health of the cluster.
//!
//! The check never changes the pane, a dialog or a plan that is on screen.

use std::sync::Arc;

use super::work::finish_scan;
use crate::check::health::cluster::ClusterHealth;
use crate::check::health::diagnosis::{DiagnosisRun, Harm};
use crate::check::report::{HostReport, Stage};
use crate::check::verdict::{Impact, StartVerdict};
use crate::dashboard::action::Action;
use crate::dashboard::effect::{Effect, Effects, Target};
use crate::dashboard::forms::{next_step, route};
use crate::dashboard::panes::{segments, volumes};
use crate::dashboard::state::State;
use crate::dashboard::state::advice::Advice;
use crate::dashboard::state::notice::Level;
use crate::dashboard::state::work::{Work, WorkKind};
use crate::dashboard::verdict::stopped;
use crate::dashboard::verdict::wording::{gist, place, sentence};
use crate::engine::JobOutcome;
use crate::plan::preflight::Problem;
use crate::plan::{RecoveryPlan, Verdict};
use crate::present::facts::{BrokerFacts, Presence};
use crate::present::replicas::facts::ClusterFacts;
use crate::present::text::plural;
use crate::terms::Timestamp;

/// How many preflight problems get a log line. The Recovery pane lists all of them.
const MAX_LOGGED_PROBLEMS: usize = 10;

/// Takes the newest facts about the broker. A start or a stop makes the results of earlier scans outdated.
pub(super) fn on_opened(state: &mut State, broker: BrokerFacts, effects: &mut Effects) {
    let is_down = broker.presence == Presence::Down;
    let was_down = state.world.presence().map(|presence| *presence == Presence::Down);
    // A quick restart can fall between two polls.
    let has_restarted = matches!(
        (state.world.presence(), &broker.presence),
        (Some(Presence::Running { pid: Some(old) }), Presence::Running { pid: Some(new) }) if old != new
    );
    if has_restarted || was_down.is_some_and(|was_down| was_down != is_down) {
        state.world.logs.on_presence_changed();
        let text = match broker.presence {
            Presence::Down => "The broker stopped.",
            Presence::Running { .. } => "A process began to use the log dirs.",
            Presence::Unknown { .. } => "It is no longer known whether the broker is running.",
        };
        effects.push(log(Target::Krescue, Level::Warn, text.to_owned()));
    }
    state.world.broker = Some(broker);
    if is_down && state.world.logs.sample.take().is_some() {
        state.world.logs.on_crash_costs(Vec::new());
        state.view.volumes.is_sampled = false;
    }
}

/// Sums up a sample of the cluster, and logs it if it is the first or differs from the last one.
pub(super) fn on_cluster_sample(state: &mut State, facts: &ClusterFacts, effects: &mut Effects) {
    let world = &mut state.world;
    let before = std::mem::replace(&mut world.health, ClusterHealth::of(facts));
    let is_first = world.cluster.facts.is_none() || world.cluster.lost.is_some();
    if is_first || world.health.differs_from(&before) {
        let verb = if is_first { "answers" } else { "changed" };
        let text = format!("The cluster {verb}: {}.", world.health.summary());
        effects.push(log(Target::Krescue, Level::Note, text));
    }
}

/// Takes the diagnoses of the running broker, and logs each new one with its whole step.
pub(super) fn on_diagnosed(state: &mut State, found: DiagnosisRun, effects: &mut Effects) {
    let known = state.world.logs.diagnoses();
    for new in found.diagnoses.iter().filter(|new| known.iter().all(|old| old.step != new.step)) {
        let level = if new.harm == Harm::Note { Level::Note } else { Level::Warn };
        effects.push(log(Target::Krescue, level, format!("{} {}", new.reason, new.step_text())));
    }
    state.world.logs.on_diagnosed(found);
}

/// Logs the first of the polls that get no answer.
pub(super) fn on_cluster_lost(state: &State, cause: &str, effects: &mut Effects) {
    if state.world.cluster.lost.is_none() {
        let text = format!("No answer from the cluster. {}", sentence(cause));
        effects.push(log(Target::Krescue, Level::Warn, text));
    }
}

/// Asking for a new check of a stopped broker dismisses its earlier startup failures.
pub(super) fn on_action(state: &mut State, action: &Action) {
    if matches!(action, Action::Refresh) && state.world.presence() == Some(&Presence::Down) {
        state.world.logs.dismiss_failures(state.now);
    }
}

pub(super) fn on_recheck_due(state: &mut State) {
    if state.frozen.is_none() && state.world.presence() == Some(&Presence::Down) {
        let verdict = stopped::of_disk(state);
        state.world.logs.hold_verdict(verdict);
    }
}

pub(super) fn on_started(state: &mut State) {
    state.world.logs.on_check_started();
    // A recovery must not reuse a plan that is older than the check.
    if state.view.all_overlays().next().is_none() {
        state.world.plan.take_if(|shown| !shown.applied);
    }
}

pub(super) fn on_scan_started(state: &mut State, at: Timestamp) {
    state.world.logs.on_check_scan_started(state.session.forbidden().is_some());
    state.world.work = Some(Work::new(WorkKind::Scan, at));
    state.view.table.touch();
}

pub(super) fn on_scanned(state: &mut State, plan: &Arc<RecoveryPlan>, effects: &mut Effects) {
    finish_scan(state, JobOutcome::Done);
    state.world.logs.on_check_scanned(plan, state.now);
    effects.push(summary(state, plan));
}

pub(super) fn on_stopped(state: &mut State, effects: &mut Effects) {
    if state.world.logs.is_check_scanning() {
        state.world.logs.stop_check();
        finish_scan(state, JobOutcome::Stopped);
        let text = "The check was stopped before its end.".to_owned();
        effects.push(log(Target::Krescue, Level::Note, text));
    }
}

pub(super) fn on_failed(state: &mut State, cause: String, effects: &mut Effects) {
    let text = format!("The check failed. {}", sentence(&cause));
    effects.push(log(Target::Krescue, Level::Error, text));
    state.world.logs.on_check_failed(cause.clone());
    finish_scan(state, JobOutcome::Failed { cause });
}

/// Takes the newest report of the check, and opens its step if a form waits for that.
pub(super) fn on_report(
    state: &mut State,
    report: Arc<HostReport>,
    advice: Option<Arc<Advice>>,
    effects: &mut Effects,
) {
    if report.stage == Stage::Rules && state.world.presence().is_none_or(|presence| *presence == Presence::Down) {
        let problems = report.problems.iter().filter(|problem| Impact::of(problem) != Impact::Note);
        on_rules(state, problems.cloned().collect(), effects);
    }
    state.view.volumes.loads.on_pressures(&report.pressure);
    let outline = report.outline.clone();
    state.world.logs.on_report(report, advice);
    super::crash_loop::follow(state, effects);
    // The route of a crash loop is its preview, and a run shows the step that it is taking.
    let is_in_step = state.route_run().is_some_and(|active| active.phase.step().is_some());
    if outline.is_some() && !state.must_stop() && !is_in_step {
        state.view.route.outline = outline;
        route::run::finish_if_settled(state, effects);
    }
    state.view.table.touch();
    next_step::update::on_advised(state, effects);
}

fn on_rules(state: &mut State, problems: Arc<[Problem]>, effects: &mut Effects) {
    let world = &mut state.world;
    effects.extend(new_problems(world.logs.rule_problems().unwrap_or_default(), &problems));
    world.logs.on_rules(problems);
    let mut measured = world.volumes.iter().flat_map(|facts| &facts.report.rows);
    // A log dir has left the configuration.
    if measured.any(|row| world.logs.dir_at(&row.facts.dir).is_none()) {
        volumes::update::read(state, effects);
        segments::reading::read(state, effects);
    }
}

/// Returns a log line for each problem that the previous run of the rules did not report.
fn new_problems(before: &[Problem], problems: &[Problem]) -> Vec<Effect> {
    let worst = problems.iter().take(MAX_LOGGED_PROBLEMS);
    let new = worst.filter(|problem| !before.contains(problem));
    new.filter_map(|problem| {
        let level = match Impact::of(problem) {
            Impact::Fatal | Impact::DataLoss | Impact::Damage => Level::Error,
            Impact::Warning | Impact::Unchecked => Level::Warn,
            Impact::Note => return None,
        };
        let text = gist(&problem.finding);
        let place = place(problem).map_or_else(String::new, |place| format!("{place}: "));
        Some(log(Target::Finding, level, format!("{place}{text}")))
    })
    .collect()
}

fn summary(state: &State, plan: &RecoveryPlan) -> Effect {
    let logs = &state.world.logs;
    let verdict = logs.start_verdict().unwrap_or(StartVerdict::StartWithCare);
    let scanned = plan.partitions().filter(|log| !matches!(log.verdict, Verdict::Skipped { .. }));
    let text = format!("Checked {}: {}.", plural(scanned.count() as u64, "partition", "partitions"), verdict.label());
    let level = match verdict {
        StartVerdict::SafeToStart => Level::Note,
        StartVerdict::StartWithCare | StartVerdict::DoNotStart => Level::Warn,
    };
    log(Target::Krescue, level, text)
}

fn log(target: Target, level: Level, text: String) -> Effect {
    Effect::Log { target, level, text }
}
