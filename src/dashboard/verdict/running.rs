//! Builds the header's verdict for a starting or running broker, by passing the newest samples to `check::health`. A
//! *sample* is one poll of the process, the volumes or the cluster. *The check* is the dashboard's automatic preflight
//! check, which reads the files and plans a next step.

use super::wording::dir_label;
use super::{CheckStage, HostVerdict, VerdictCauseKind};
use crate::check::health::controller::NodeKind;
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::facts::{ClusterHealth, Membership};
use crate::check::health::{
    ClusterAnswer, DirHealthSample, EmergencySetting, HEALTH_SOURCES, Health, HealthCause, HealthFacts, MAX_LAUNCH_MS,
    OngoingStartup, ProcessPhase,
};
use crate::check::judge_health;
use crate::check::verdict::{Urgency, VerdictLabel};
use crate::dashboard::panes::replicas::scope::local_broker;
use crate::dashboard::panes::volumes::text::current_pressure;
use crate::dashboard::state::lifecycle::LifecyclePhase;
use crate::dashboard::state::startup::WatchedStartup;
use crate::dashboard::state::world::World;
use crate::dashboard::state::{ScreenSource, State};
use crate::observe::IsrCatchUp;
use crate::observe::server_log::StartupEnd;
use crate::plan::preflight::CheckSources;
use crate::present::admin::readable_description;
use crate::present::broker_verdict::{health_cause_text, health_sentences};
use crate::present::facts::BrokerRunState;
use crate::present::text::{clock, recent_age, sentence};
use crate::route::next_step::{NextStep, StepKind};
use crate::route::{StepPurpose, urgent_health_step};
use crate::terms::Timestamp;

/// The ms after a startup in which the cluster need not have answered yet.
const ANSWER_GRACE_MS: i64 = 15_000;
/// A shutdown that takes longer than this many ms needs attention.
const SLOW_STOP_MS: i64 = 300_000;

/// Returns the phase that was last reported for the process that holds the log dirs now.
fn reported_phase(world: &World) -> Option<LifecyclePhase> {
    let process = world.logs.check.lifecycle?;
    (world.broker_state() == Some(&BrokerRunState::Running { pid: process.pid })).then_some(process.phase)
}

/// Checks whether the startup of the current process has failed. The process then lives for some more seconds.
pub(super) fn has_failed_to_start(world: &World) -> bool {
    let failed = world.startup.as_ref().filter(|startup| matches!(startup.report.end, Some(StartupEnd::Died { .. })));
    failed.is_some_and(|startup| match reported_phase(world) {
        Some(LifecyclePhase::Launching(at)) => startup.first_seen_at >= at,
        Some(LifecyclePhase::Stopping(_)) => true,
        Some(LifecyclePhase::Running | LifecyclePhase::OtherKrescue(_)) | None => false,
    })
}

/// Returns the id of the process if it got a signal to stop during its recovery.
fn pid_stopped_in_recovery(world: &World) -> Option<u32> {
    if !world.startup.as_ref()?.report.was_stopped_in_recovery() {
        return None;
    }
    match world.broker_state()? {
        BrokerRunState::Running { pid } => *pid,
        BrokerRunState::Down | BrokerRunState::Unknown { .. } => None,
    }
}

/// Returns the reported phase while the process is launching or stopping, or is another krescue. Returns `None` for a
/// running broker, and once a launch has led to a watched startup or has lasted `MAX_LAUNCH_MS`.
pub(super) fn transitional_phase(state: &State) -> Option<LifecyclePhase> {
    let world = state.world_on_screen();
    let phase = reported_phase(world)?;
    let is_over = match phase {
        LifecyclePhase::Launching(at) => {
            state.now.0 - at.0 > MAX_LAUNCH_MS
                || world.startup.as_ref().is_some_and(|startup| startup.first_seen_at >= at)
        }
        LifecyclePhase::Running => true,
        LifecyclePhase::Stopping(_) | LifecyclePhase::OtherKrescue(_) => false,
    };
    (!is_over).then_some(phase)
}

/// Returns the cluster's totals, unless it has stopped answering or the broker was still starting when it answered.
fn cluster_health(world: &World) -> Option<&ClusterHealth> {
    let facts = world.cluster.facts.as_ref()?;
    (world.cluster.unreachable_since.is_none() && !world.logs.is_before_broker_up(facts.at)).then_some(&world.health)
}

/// Returns what the local metadata log shows about a broker that has just started.
fn catch_up(world: &World) -> Option<&IsrCatchUp> {
    let startup = world.startup.as_ref().filter(|startup| startup.is_up())?;
    startup.report.catch_up.as_ref()
}

pub(super) fn running_state_label(world: &World) -> (&'static str, Urgency) {
    let is_fenced_on_disk = catch_up(world).is_some_and(|progress| progress.fenced == Some(true));
    match cluster_health(world).map(|health| health.membership) {
        Some(Membership::Fenced) => ("PROCESS UP, FENCED", Urgency::Danger),
        Some(Membership::Silent) => ("PROCESS UP, NOT ANSWERING", Urgency::Danger),
        None if is_fenced_on_disk => ("PROCESS UP, FENCED", Urgency::Danger),
        _ => ("RUNNING", Urgency::Fine),
    }
}

/// Judges the newest samples, and adds the next step.
pub(super) fn verdict(state: &State) -> HostVerdict {
    let world = state.world_on_screen();
    let facts = health_facts(state);
    let health = judge_health(&facts, world.logs.report().map(|report| report.problems.as_slice()));
    if health.label == VerdictLabel::Checking
        && let Some(verdict) = verdict_if_wait_is_futile(state)
    {
        return verdict;
    }
    let mut verdict = HostVerdict::from_sentences(health.label, health_sentences(&health, &state.setup.zone));
    verdict.cause = Some(VerdictCauseKind::of_health(&health.cause));
    verdict.writes = health.writes;
    verdict.urgency = health.urgency;
    if matches!(health.cause, HealthCause::EmergencySetting { .. }) && health.startup_losses == 0 {
        verdict.brief_reason = health_cause_text(&health.cause, &state.setup.zone);
    }
    // After a data loss, a healthy broker leaves one thing to do: to run the reports on its effects.
    verdict = match state.view.due_reports.first() {
        Some(command) if health.label == VerdictLabel::Healthy && !facts.is_remote => {
            verdict.with_step_text(format!("type :{command} to check what the lost records have affected."), None)
        }
        _ => with_next_step(state, &health, verdict),
    };
    if health.label == VerdictLabel::Stopping
        && let Some(LifecyclePhase::Stopping(since)) = transitional_phase(state)
    {
        if state.now.0 - since.0 > SLOW_STOP_MS {
            verdict.urgency = Urgency::NeedsAction;
        }
        let time = clock(since, &state.setup.zone);
        return verdict.append_reason(&format!("krescue first saw that at {time}, {}.", recent_age(since, state.now)));
    }
    verdict
}

/// Returns what to show instead of CHECKING if no more facts will come: in a recording, or after a failed check.
fn verdict_if_wait_is_futile(state: &State) -> Option<HostVerdict> {
    let world = state.world_on_screen();
    if state.setup.source == ScreenSource::Recording {
        return Some(if world.startup.as_ref().is_some_and(WatchedStartup::is_up) {
            HostVerdict::new(
                VerdictLabel::Started,
                "Kafka has started. The recording holds no answer from the cluster.",
            )
        } else {
            let reason = "The broker is running. The recording has no answer from the cluster up to this point.";
            HostVerdict::new(VerdictLabel::Unknown, reason)
        });
    }
    let CheckStage::Failed(cause) = &world.logs.check.stage else { return None };
    let verdict = HostVerdict::new(VerdictLabel::Unknown, "The broker is running, but the check of its files failed.");
    Some(verdict.append_reason(&sentence(cause)).with_step(state, &StepKind::CheckAgain { has_cause: false }.into()))
}

/// Adds the step that `health` calls for, or the one that the last check planned if that is more urgent. A step that
/// comes from a diagnosis is given in the words of that diagnosis.
fn with_next_step(state: &State, health: &Health, verdict: HostVerdict) -> HostVerdict {
    let advice = state.world_on_screen().logs.advice();
    let Some(step) =
        urgent_health_step(health, advice.map_or(StepPurpose::NothingPlanned, |advice| advice.first_step_purpose))
    else {
        return verdict.with_step(state, advice.map_or(&NextStep::NOTHING, |advice| &advice.step));
    };
    let causes = [Some(&health.cause), health.restart_blocker.as_ref()];
    let mut all_diagnoses = causes.into_iter().flatten().filter_map(HealthCause::diagnosis);
    match all_diagnoses.find(|diagnosis| diagnosis.step().kind == step.kind) {
        Some(Diagnosis { dashboard_step: Some((key, text)), .. }) => verdict.with_step_text(text, *key),
        Some(diagnosis) => verdict.with_step_text(diagnosis.step_text(), None),
        None => verdict.with_step(state, &step),
    }
}

/// Returns which sources of facts were read, or `None` until both the diagnosis and the check of the files have ended.
fn checked_sources(world: &World) -> Option<CheckSources> {
    if !world.logs.has_check() {
        // A recording has no logs to read, so it is judged by its samples.
        return Some(CheckSources::read(HEALTH_SOURCES));
    }
    if world.logs.awaits_step() {
        return None;
    }
    let diagnosed = world.logs.check.diagnosis_run.as_ref()?;
    Some(diagnosed.sources.clone())
}

/// Returns the kind of this node, without a controller's sample that was taken before its startup.
fn node_kind(world: &World) -> NodeKind {
    match world.logs.node_kind.controller_sample() {
        Some(sample) if world.logs.is_before_broker_up(sample.at) => NodeKind::Controller(None),
        _ => world.logs.node_kind.clone(),
    }
}

/// Collects everything that `judge_health` needs from the dashboard's state.
fn health_facts(state: &State) -> HealthFacts<'_> {
    let world = state.world_on_screen();
    let phase = transitional_phase(state);
    let is_current = |startup: &&WatchedStartup| phase.is_none() && (startup.is_up() || startup.is_in_progress());
    let startup = world.startup.as_ref().filter(is_current);
    // Ignore a silent cluster until `ANSWER_GRACE_MS` after the startup, because this may be its only broker.
    let has_just_started = world.logs.is_before_broker_up(Timestamp(state.now.0 - ANSWER_GRACE_MS));
    let connection_loss = if has_just_started { None } else { world.cluster.unreachable_since.as_ref() };
    let volumes = world.volumes.iter().map(|facts| &facts.report);
    let dirs = volumes.flat_map(|report| &report.rows).map(|row| DirHealthSample {
        path: row.facts.dir.clone(),
        name: dir_label(world, &row.facts.dir),
        state: row.state,
        free: row.facts.space.map(|space| space.free),
        pressure: current_pressure(state, row),
    });
    let settings = state.emergency_settings().map(|setting| EmergencySetting {
        plan_hash: setting.plan.hash(),
        since: setting.since,
        seen_at: state.now,
        description: readable_description(&setting.plan),
    });
    HealthFacts {
        node_kind: node_kind(world),
        phase: match phase {
            Some(LifecyclePhase::Launching(_)) => ProcessPhase::Launching,
            Some(LifecyclePhase::Stopping(_)) if has_failed_to_start(world) => ProcessPhase::Failing,
            Some(LifecyclePhase::Stopping(_)) => {
                pid_stopped_in_recovery(world).map_or(ProcessPhase::Stopping, ProcessPhase::StoppingInRecovery)
            }
            Some(LifecyclePhase::OtherKrescue(pid)) => ProcessPhase::OtherKrescue(pid),
            Some(LifecyclePhase::Running) | None => ProcessPhase::Running,
        },
        startup: world.startup_in_progress().map(|startup| OngoingStartup {
            report: &startup.report,
            history: &startup.history,
            problems: &startup.events.logged_problems,
            watched_since: startup.first_seen_at,
            now: state.now,
        }),
        startup_check: world.logs.startup_check(),
        startup_losses: startup.map_or(0, WatchedStartup::loss_count),
        dirs: dirs.collect(),
        awaits_volume_forecast: state.view.volumes.projections.awaits_first_projection,
        cluster: match cluster_health(world) {
            Some(health) => ClusterAnswer::Current(health),
            None => connection_loss.map_or(ClusterAnswer::Awaited, |(_, why)| ClusterAnswer::Unreachable(why)),
        },
        is_remote: world.broker.is_none(),
        has_hidden_topics: world.cluster.hidden_topics.affects_verdict(),
        login_offer: state.view.broker_login.offer(),
        in_sync_in: local_broker(state).map(|broker| broker.eta),
        replicas: world.cluster.facts.as_ref().map_or_default(|facts| &*facts.rows),
        volumes: world.cluster.facts.as_ref().map_or_default(|facts| &*facts.volumes),
        diagnoses: world.logs.diagnoses(),
        sources: checked_sources(world),
        local_catch_up: catch_up(world).cloned(),
        emergency_settings: settings.collect(),
        damage: world.logs.damage_in_rows(),
    }
}
