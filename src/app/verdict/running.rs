//! Gives the rules of a starting or running broker the dashboard's newest samples, and finds the key of their step.

use super::next::{advised, free_served_volume, open, see_full_volume};
use super::wording::{dir_label, first_sentence};
use super::{HostVerdict, Label, Next, press};
use crate::app::action::PaneId;
use crate::app::state::forms::service::STOP_KEY;
use crate::app::state::lifecycle::Phase;
use crate::app::state::replicas::local_broker;
use crate::app::state::{Boot, State, Subject, World};
use crate::app::volume_pane::pressure;
use crate::observe::CatchUp;
use crate::present::admin::report::readable_description;

use crate::check::health::cluster::{ClusterHealth, Membership};
use crate::check::health::{Activity, ClusterAnswer, DirHealth, Health, HealthFacts, HealthStep, Startup};
use crate::plan::volumes::{DirState, VolumeRow};
use crate::present::facts::Presence;
use crate::present::text::{age, clock, recent_age};
use crate::present::urgency::Urgency;
use crate::terms::Timestamp;

/// The ms after a startup in which the cluster need not have answered yet.
const ANSWER_MS: i64 = 15_000;
/// A JVM that has shown no startup after this many ms is judged like any running broker.
const MAX_LAUNCH_MS: i64 = 120_000;
/// A shutdown that takes longer than this many ms needs attention.
const SLOW_STOP_MS: i64 = 300_000;

/// Returns the phase of the process that holds the log dirs now.
pub(super) fn phase(state: &State) -> Option<Phase> {
    let world = state.shown();
    let seen = world.logs.lifecycle()?;
    let is_current = world.presence() == Some(&Presence::Running { pid: seen.pid });
    let is_over = match seen.phase {
        Phase::Launching(at) => {
            state.now.0 - at.0 > MAX_LAUNCH_MS || world.boot.as_ref().is_some_and(|it| it.seen >= at)
        }
        Phase::Running => true,
        Phase::Stopping(_) | Phase::OtherKrescue(_) => false,
    };
    (is_current && !is_over).then_some(seen.phase)
}

/// Returns the sums, unless the cluster has stopped answering or the broker was still starting when it answered.
fn health(world: &World) -> Option<&ClusterHealth> {
    let facts = world.cluster.facts.as_ref()?;
    (world.cluster.lost.is_none() && !world.logs.is_before_startup(facts.at)).then_some(&world.health)
}

/// Returns what the local metadata log shows about a broker that has just started.
fn catch_up(world: &World) -> Option<&CatchUp> {
    let boot = world.boot.as_ref().filter(|boot| boot.is_up())?;
    boot.report.catch_up.as_ref()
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

pub(super) fn verdict(state: &State) -> HostVerdict {
    let (world, facts) = (state.shown(), facts(state));
    let health = Health::of(&facts);
    let is_setting = health.step == HealthStep::RestoreSetting;
    let next = match state.view.dialogs.due_reports.first() {
        Some(command) if health.label == Label::Healthy && !facts.is_remote => {
            format!("type :{command} to check what the lost records have affected.").into()
        }
        _ => key_of(state, health.step),
    };
    let mut verdict = HostVerdict::new(health.label, health.reason, next).with_urgency(health.urgency);
    if is_setting {
        verdict.brief.truncate(first_sentence(&verdict.reason).len());
    }
    let is_unrecorded = state.setup.subject == Subject::Recording && verdict.is(Label::Checking);
    if let Some(Phase::Stopping(at)) = phase(state) {
        let (time, ago) = (clock(at, &state.setup.zone), recent_age(at, state.now));
        let slow = (state.now.0 - at.0 > SLOW_STOP_MS).then_some(Urgency::Work);
        let verdict = verdict.with_urgency(slow.unwrap_or(health.urgency));
        verdict.before(&format!("krescue first saw that at {time}, {ago}."))
    } else if is_unrecorded && world.boot.as_ref().is_some_and(Boot::is_up) {
        let reason = "Kafka has started. The recording holds no answer from the cluster.";
        HostVerdict::new(Label::Started, reason, "")
    } else if is_unrecorded {
        let reason = "The broker is running. The recording has no answer from the cluster up to this point.";
        HostVerdict::new(Label::Unknown, reason, "")
    } else {
        verdict
    }
}

fn facts(state: &State) -> HealthFacts<'_> {
    let (world, phase) = (state.shown(), phase(state));
    let is_current = |it: &&Boot| phase.is_none() && (it.is_up() || it.goes_on());
    let boot = world.boot.as_ref().filter(is_current);
    // No broker answers while the only one is starting.
    let asked_at = Timestamp(state.now.0 - ANSWER_MS);
    let is_lost = world.cluster.lost.is_some() && !world.logs.is_before_startup(asked_at);
    let volumes = world.volumes.iter().map(|it| &it.report);
    let dirs = volumes.flat_map(|all| &all.rows).map(|row| dir(state, row));
    let settings = state.emergency_settings();
    let settings = settings.map(|it| (age(it.since, state.now), readable_description(&it.plan)));
    HealthFacts {
        activity: match (phase, world.booting()) {
            (Some(Phase::Launching(_)), _) => Activity::Launching,
            (Some(Phase::Stopping(_)), _) => Activity::Stopping,
            (Some(Phase::OtherKrescue(pid)), _) => Activity::OtherKrescue(pid),
            (_, Some(boot)) => Activity::Starting(Startup {
                report: &boot.report,
                history: &boot.history,
                zone: state.setup.zone.clone(),
            }),
            (_, None) => Activity::Serving,
        },
        check: world.logs.startup_check(),
        startup_problems: world.booting().map(|it| it.once.troubles.as_slice()).unwrap_or_default(),
        startup_losses: boot.map_or(0, Boot::losses),
        dirs: dirs.collect(),
        cluster: match health(world) {
            Some(health) => ClusterAnswer::Current(health),
            None if is_lost => ClusterAnswer::Unreachable,
            None => ClusterAnswer::Awaited,
        },
        is_remote: world.broker.is_none(),
        has_hidden_topics: !world.cluster.hidden.is_empty(),
        in_sync_in: local_broker(state).map(|broker| broker.eta),
        replicas: world.cluster.facts.as_ref().map(|it| &*it.rows).unwrap_or_default(),
        diagnoses: world.logs.diagnoses(),
        catch_up: catch_up(world).cloned(),
        emergency_settings: settings.collect(),
        damage: world.logs.damage().map(str::to_owned),
    }
}

/// The preflight rules decide whether a volume is full. Until they have run, the measured space does.
fn dir(state: &State, row: &VolumeRow) -> DirHealth {
    let (advice, path) = (state.shown().logs.advice(), &row.facts.dir);
    let full = advice.and_then(|it| it.full_dir.as_ref().filter(|it| it.path == *path));
    let is_full = full.is_some() || advice.is_none() && row.is_full();
    let offline = full.filter(|it| !it.is_served);
    DirHealth {
        name: dir_label(state.shown(), path),
        state: offline.map_or(row.state, |_| DirState::Offline),
        full_at: row.facts.space.filter(|_| is_full).map(|it| it.free),
        pressure: pressure(state, row),
    }
}

fn key_of(state: &State, step: HealthStep) -> Next {
    let partitions = |purpose| open(PaneId::Recovery, purpose, "select a partition for details.");
    let volumes = |purpose, then| open(PaneId::Volumes, purpose, then);
    match step {
        HealthStep::FreeSpace | HealthStep::SeeDamage | HealthStep::RepairDisk(DirState::Offline)
            if let Some(next) = advised(state) =>
        {
            next
        }
        HealthStep::StopNow(_) if state.can_start_and_stop() => press(STOP_KEY, "to stop the broker now."),
        HealthStep::RecoverOffline(_) if state.can_start_and_stop() => {
            press(STOP_KEY, "to stop the broker for an offline recovery.")
        }
        HealthStep::Diagnosed(found) => {
            let (key, words) = found.on_screen.clone().unwrap_or_else(|| (None, found.step_text()));
            let mut next = Next::from(words);
            next.key = key;
            next
        }
        HealthStep::Nothing => "".into(),
        HealthStep::Plain(text) | HealthStep::StopNow(text) => text.into(),
        HealthStep::Replicas(purpose, then) => open(PaneId::Replicas, &purpose, &then),
        HealthStep::FollowStartup => {
            press('2', "to watch each partition.").after("wait, or").in_pane(PaneId::Recovery, "wait for the startup.")
        }
        HealthStep::RecoverOffline(Some(command)) => {
            format!("stop the broker for an offline recovery: {command}").into()
        }
        HealthStep::RecoverOffline(None) => press('R', "to recover it offline.").after("stop the broker, then"),
        HealthStep::FreeWhileServed => free_served_volume(state),
        HealthStep::FreeSpace => see_full_volume(),
        HealthStep::RepairDisk(_) => {
            volumes("to see the cause.", "repair or replace the disk, then restart the broker.")
        }
        HealthStep::RestoreSetting => super::next::settle_setting(state),
        HealthStep::SeeLosses => partitions("to see what was lost."),
        HealthStep::SeeDamage => partitions("for details."),
    }
}
