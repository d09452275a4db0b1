//! Builds the header's verdict for a starting or running broker, by passing the newest samples to `check::health`. A
//! *sample* is one poll of the process, the volumes or the cluster. *The check* is the dashboard's automatic preflight
//! check, which reads the files and plans a next step.

use super::wording::dir_label;
use super::{CheckStage, HostVerdict, VerdictCauseKind};
use crate::check::health::controller::NodeKind;
use crate::check::health::diagnosis::Diagnosis;
use crate::check::health::facts::{ClusterHealth, Membership};
use crate::check::health::{
    ClusterAnswer, DirSample, EmergencySetting, HEALTH_SOURCES, HealthCause, HealthFacts, MAX_LAUNCH_MS,
    OngoingStartup, ProcessPhase,
};
use crate::check::judge_process;
use crate::check::verdict::{Label, Urgency};
use crate::dashboard::panes::replicas::scope::local_broker;
use crate::dashboard::panes::volumes::text::pressure;
use crate::dashboard::state::lifecycle::LifecyclePhase;
use crate::dashboard::state::startup::WatchedStartup;
use crate::dashboard::state::world::World;
use crate::dashboard::state::{ScreenSource, State};
use crate::observe::CatchUp;
use crate::observe::server_log::StartupEnd;
use crate::plan::preflight::CheckSources;
use crate::present::admin::readable_description;
use crate::present::broker_verdict::{health_sentences, statement};
use crate::present::facts::BrokerRunState;
use crate::present::text::{clock, recent_age, sentence};
use crate::route::next_step::{NextStep, StepKind};
use crate::route::{Planned, health_first};
use crate::terms::Timestamp;

/// The ms after a startup in which the cluster need not have answered yet.
const ANSWER_MS: i64 = 15_000;
/// A shutdown that takes longer than this many ms needs attention.
const SLOW_STOP_MS: i64 = 300_000;

/// Returns the phase that was last reported for the process that holds the log dirs now.
fn reported_phase(world: &World) -> Option<LifecyclePhase> {
    let seen = world.logs.check.lifecycle?;
    (world.broker_state() == Some(&BrokerRunState::Running { pid: seen.pid })).then_some(seen.phase)
}

/// Checks whether the startup of the current process has failed. The process then lives for some more seconds.
pub(super) fn has_failed_to_start(world: &World) -> bool {
    let failed = world.startup.as_ref().filter(|startup| matches!(startup.report.end, Some(StartupEnd::Died { .. })));
    failed.is_some_and(|startup| match reported_phase(world) {
        Some(LifecyclePhase::Launching(at)) => startup.seen >= at,
        Some(LifecyclePhase::Stopping(_)) => true,
        Some(LifecyclePhase::Running | LifecyclePhase::OtherKrescue(_)) | None => false,
    })
}

/// Returns the id of the process if it got a signal to stop during its recovery.
fn recovering_pid(world: &World) -> Option<u32> {
    world.startup.as_ref().filter(|startup| startup.report.was_stopped_in_recovery())?;
    match world.broker_state()? {
        BrokerRunState::Running { pid } => *pid,
        BrokerRunState::Down | BrokerRunState::Unknown { .. } => None,
    }
}

/// Returns the reported phase while the process is launching or stopping, or is another krescue. Returns `None` for a
/// running broker, and once a launch has led to a watched startup or has lasted `MAX_LAUNCH_MS`.
pub(super) fn phase(state: &State) -> Option<LifecyclePhase> {
    let world = state.shown();
    let phase = reported_phase(world)?;
    let is_over = match phase {
        LifecyclePhase::Launching(at) => {
            state.now.0 - at.0 > MAX_LAUNCH_MS || world.startup.as_ref().is_some_and(|startup| startup.seen >= at)
        }
        LifecyclePhase::Running => true,
        LifecyclePhase::Stopping(_) | LifecyclePhase::OtherKrescue(_) => false,
    };
    (!is_over).then_some(phase)
}

/// Returns the cluster's totals, unless it has stopped answering or the broker was still starting when it answered.
fn health(world: &World) -> Option<&ClusterHealth> {
    let facts = world.cluster.facts.as_ref()?;
    (world.cluster.lost.is_none() && !world.logs.is_before_startup(facts.at)).then_some(&world.health)
}

/// Returns what the local metadata log shows about a broker that has just started.
fn catch_up(world: &World) -> Option<&CatchUp> {
    let startup = world.startup.as_ref().filter(|startup| startup.is_up())?;
    startup.report.catch_up.as_ref()
}

/// Returns the header's state of a broker whose process is alive.
pub(super) fn broker_state(world: &World) -> (&'static str, Urgency) {
    let is_fenced_on_disk = catch_up(world).is_some_and(|seen| seen.fenced == Some(true));
    match health(world).map(|health| health.membership) {
        Some(Membership::Fenced) => ("PROCESS UP, FENCED", Urgency::Danger),
        Some(Membership::Silent) => ("PROCESS UP, NOT ANSWERING", Urgency::Danger),
        None if is_fenced_on_disk => ("PROCESS UP, FENCED", Urgency::Danger),
        _ => ("RUNNING", Urgency::Fine),
    }
}

/// Judges the newest samples, and adds the next step. For a healthy broker, that is a report that is due after a data
/// loss. Otherwise it is the step that the health verdict asks for, or else the one that the last check planned. A
/// shutdown, a recording without cluster answers and a failed check each get their own text.
pub(super) fn verdict(state: &State) -> HostVerdict {
    let world = state.shown();
    let facts = samples(state);
    let health = judge_process(&facts, world.logs.report().map(|report| report.problems.as_slice()));
    let mut verdict = HostVerdict::of_sentences(health.label, health_sentences(&health, &state.setup.zone));
    verdict.cause = Some(VerdictCauseKind::of_health(&health.cause));
    verdict.writes = health.writes;
    if matches!(health.cause, HealthCause::EmergencySetting { .. }) && health.startup_losses == 0 {
        verdict.brief = statement(&health.cause, &state.setup.zone);
    }
    let advice = world.logs.advice();
    let of_health = health_first(&health, advice.map_or(Planned::Nothing, |advice| advice.planned));
    let step = of_health.as_ref().or(advice.map(|advice| &advice.step));
    let causes = [Some(&health.cause), health.before_restart.as_ref()];
    let mut known = causes.into_iter().flatten().filter_map(HealthCause::diagnosis);
    let diagnosis = known.find(|found| of_health.as_ref().is_some_and(|step| step.kind == found.step().kind));
    let verdict = match (state.view.due_reports.first(), diagnosis) {
        (Some(command), _) if health.label == Label::Healthy && !facts.is_remote => {
            verdict.with_words(format!("type :{command} to check what the lost records have affected."), None)
        }
        (_, Some(Diagnosis { on_screen: Some((key, words)), .. })) => verdict.with_words(words, *key),
        (_, Some(found)) => verdict.with_words(found.step_text(), None),
        (_, None) => verdict.with_step(state, step.unwrap_or(&NextStep::NOTHING)),
    };
    let verdict = verdict.with_urgency(health.urgency);
    let is_unrecorded = state.setup.subject == ScreenSource::Recording && verdict.is(Label::Checking);
    if health.label == Label::Stopping
        && let Some(LifecyclePhase::Stopping(at)) = phase(state)
    {
        let time = clock(at, &state.setup.zone);
        let ago = recent_age(at, state.now);
        let slow = (state.now.0 - at.0 > SLOW_STOP_MS).then_some(Urgency::Work);
        let verdict = verdict.with_urgency(slow.unwrap_or(health.urgency));
        verdict.before(&format!("krescue first saw that at {time}, {ago}."))
    } else if is_unrecorded && world.startup.as_ref().is_some_and(WatchedStartup::is_up) {
        let reason = "Kafka has started. The recording holds no answer from the cluster.";
        HostVerdict::new(Label::Started, reason)
    } else if is_unrecorded {
        let reason = "The broker is running. The recording has no answer from the cluster up to this point.";
        HostVerdict::new(Label::Unknown, reason)
    } else if let CheckStage::Failed(cause) = &world.logs.check.stage
        && health.label == Label::Checking
    {
        HostVerdict::new(Label::Unknown, "The broker is running, but the check of its files failed.")
            .before(&sentence(cause))
            .with_step(state, &StepKind::CheckAgain { has_cause: false }.into())
    } else {
        verdict
    }
}

/// Returns which sources of facts were read, or `None` until both the diagnosis and the check of the files have ended.
fn sources(world: &World) -> Option<CheckSources> {
    if !world.logs.has_check() {
        // A recording has no logs to read, so it is judged by its samples.
        return Some(CheckSources::read(HEALTH_SOURCES));
    }
    if world.logs.awaits_step() {
        return None;
    }
    let diagnosed = world.logs.check.diagnosed.as_ref()?;
    Some(diagnosed.sources.clone())
}

/// Returns the kind of this node, without a controller's sample that was taken before its startup.
fn node_kind(world: &World) -> NodeKind {
    match world.logs.node_kind.sample() {
        Some(sample) if world.logs.is_before_startup(sample.at) => NodeKind::Controller(None),
        _ => world.logs.node_kind.clone(),
    }
}

/// Collects everything that `judge_process` needs from the dashboard's state.
fn samples(state: &State) -> HealthFacts<'_> {
    let world = state.shown();
    let phase = phase(state);
    let is_current = |startup: &&WatchedStartup| phase.is_none() && (startup.is_up() || startup.goes_on());
    let startup = world.startup.as_ref().filter(is_current);
    // Ignore a silent cluster until `ANSWER_MS` after the startup, because this may be its only broker.
    let asked_at = Timestamp(state.now.0 - ANSWER_MS);
    let lost = if world.logs.is_before_startup(asked_at) { None } else { world.cluster.lost.as_ref() };
    let volumes = world.volumes.iter().map(|facts| &facts.report);
    let dirs = volumes.flat_map(|all| &all.rows).map(|row| DirSample {
        path: row.facts.dir.clone(),
        name: dir_label(world, &row.facts.dir),
        state: row.state,
        free: row.facts.space.map(|space| space.free),
        pressure: pressure(state, row),
    });
    let settings = state.emergency_settings();
    let settings = settings.map(|setting| EmergencySetting {
        plan: setting.plan.hash(),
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
                recovering_pid(world).map_or(ProcessPhase::Stopping, ProcessPhase::StoppingInRecovery)
            }
            Some(LifecyclePhase::OtherKrescue(pid)) => ProcessPhase::OtherKrescue(pid),
            Some(LifecyclePhase::Running) | None => ProcessPhase::Running,
        },
        startup: world.is_starting().map(|startup| OngoingStartup {
            report: &startup.report,
            history: &startup.history,
            problems: &startup.once.troubles,
            watched_since: startup.seen,
            now: state.now,
        }),
        check: world.logs.startup_check(),
        startup_losses: startup.map_or(0, WatchedStartup::losses),
        dirs: dirs.collect(),
        is_projecting: state.view.volumes.loads.is_awaited,
        cluster: match health(world) {
            Some(health) => ClusterAnswer::Current(health),
            None => lost.map_or(ClusterAnswer::Awaited, |(_, why)| ClusterAnswer::Unreachable(why)),
        },
        is_remote: world.broker.is_none(),
        has_hidden_topics: world.cluster.hidden.affects_verdict(),
        login_offer: state.view.broker_login.offer(),
        in_sync_in: local_broker(state).map(|broker| broker.eta),
        replicas: world.cluster.facts.as_ref().map_or_default(|facts| &*facts.rows),
        volumes: world.cluster.facts.as_ref().map_or_default(|facts| &*facts.volumes),
        diagnoses: world.logs.diagnoses(),
        sources: sources(world),
        catch_up: catch_up(world).cloned(),
        emergency_settings: settings.collect(),
        damage: world.logs.damage_in_rows(),
    }
}
