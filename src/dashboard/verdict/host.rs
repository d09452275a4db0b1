//! Chooses the verdict that fits the broker's state.

use super::wording::sentence;
use super::{HostVerdict, jobs, recorded, route, running, step, stopped};
use crate::check::health::diagnosis::Harm;
use crate::check::label::{CheckProgress, Label};
use crate::dashboard::state::lifecycle::Phase;
use crate::dashboard::state::{State, Subject};
use crate::observe::container_engine::StartPhase;
use crate::plan::StopState;
use crate::plan::preflight::METADATA_LOG_DIR;
use crate::present::facts::Presence;
use crate::present::startup::last_stop::LastStop;
use crate::present::text::{age, plural};
use crate::present::urgency::Urgency;

/// The age in ms from which the verdict gives the age of the scan, and of the cluster's answer.
const OLD_SCAN_MS: i64 = 600_000;
const OLD_SAMPLE_MS: i64 = 60_000;

impl HostVerdict {
    pub(crate) fn of(state: &State) -> Self {
        route::with_route(state, Self::without_run(state))
    }

    /// Returns the verdict with the step that the operator would take without a run.
    fn without_run(state: &State) -> Self {
        if let Some(found) = state.shown().logs.crash_loop() {
            return route::of_crash_loop(state, found);
        }
        let verdict = route::with_countdown(state, Self::of_facts(state));

        if let Some((reason, (key, step))) = note(state) {
            // A step without a key holds a command, which the header must not shorten.
            return match key {
                Some(_) => verdict.before(reason).before(step),
                None if verdict.is(Label::DO_NOT_START) => verdict.with_detail(reason).with_detail(step),
                None => verdict.before(reason).with_detail(step),
            };
        }
        match old_facts(state) {
            Some(text) => verdict.before(&text),
            None => verdict,
        }
    }

    fn of_facts(state: &State) -> Self {
        let world = state.shown();
        if let Some(verdict) = jobs::in_progress(world) {
            return verdict;
        }
        if running::phase(state).is_some() || world.booting().is_some() {
            return running::verdict(state);
        }
        if let Some(cause) = &world.list_error {
            return unlisted(state, cause);
        }
        match world.presence() {
            None => without_broker(state),
            Some(Presence::Down) if !world.logs.has_check() => recorded::verdict(state),
            Some(Presence::Down) => stopped::verdict(state),
            Some(Presence::Running { .. }) => running::verdict(state),
            Some(Presence::Unknown { why }) => stopped::maybe_running(state, why),
        }
    }
}

/// Returns the first note that has words for the screen.
fn note(state: &State) -> Option<(&str, &(Option<char>, String))> {
    let world = state.shown();
    let all = match world.presence()? {
        Presence::Running { .. } => world.logs.diagnoses(),
        _ => world.logs.report()?.diagnoses.as_slice(),
    };
    let mut notes = all.iter().filter(|diagnosis| diagnosis.harm == Harm::Note);
    notes.find_map(|diagnosis| Some((diagnosis.reason.as_str(), diagnosis.on_screen.as_ref()?)))
}

/// Gives the age of the facts that the verdict rests on, if they are old.
fn old_facts(state: &State) -> Option<String> {
    let world = state.shown();
    if state.setup.subject == Subject::Recording || world.running().is_some() {
        return None;
    }
    let (what, at, limit) = match world.presence()? {
        Presence::Down => ("The partitions were read", world.logs.checked_at()?, OLD_SCAN_MS),
        _ if world.cluster.lost.is_some() => return None,
        _ => ("The cluster last answered", world.cluster.facts.as_ref()?.at, OLD_SAMPLE_MS),
    };
    (state.now.0 - at.0 >= limit).then(|| format!("{what} {}.", age(at, state.now)))
}

/// Returns the verdict on a host whose log dirs could not be listed.
fn unlisted(state: &State, cause: &str) -> HostVerdict {
    let label = Label::of_check(state.shown().logs.start_verdict(), CheckProgress::Impossible);
    let verdict = HostVerdict::new(label, "krescue cannot list the log dirs.").before(&sentence(cause));
    match step::advised(state) {
        Some(step) => verdict.with_step(state, step),
        None => verdict.with_words("fix the cause, then press r to check again.", Some('r')),
    }
}

fn without_broker(state: &State) -> HostVerdict {
    let world = state.shown();
    let has_cluster = world.cluster.facts.is_some() || world.cluster.lost.is_some();
    match world.choices.len() as u64 {
        0 if world.mirror.is_some() => {
            HostVerdict::new(Label::NoBroker, "This host has no Kafka broker, so only MirrorMaker 2 is shown.")
        }
        0 if has_cluster => running::verdict(state),
        0 | 1 => HostVerdict::new(Label::Checking, "Inspecting the broker."),
        found => {
            HostVerdict::new(Label::Checking, format!("Found {} on this host.", plural(found, "broker", "brokers")))
                .with_words("choose one, then press Enter to open it.", None)
        }
    }
}

/// Returns the broker's state for the header, such as `STOPPED (crashed)`.
pub(crate) fn broker_state(state: &State) -> Option<(String, Urgency)> {
    let world = state.shown();
    let phase = running::phase(state);
    let (text, urgency) = match world.presence()? {
        _ if world.logs.crash_loop().is_some() => ("RESTARTING", Urgency::Danger),
        Presence::Down if let Some(start) = world.logs.last_stop().and_then(|stop| stop.series.pending.as_ref()) => {
            match start.phase {
                StartPhase::EntryScript => ("STARTING (entry script)", Urgency::Busy),
                StartPhase::Restarting => ("RESTARTING", Urgency::Danger),
            }
        }
        Presence::Down => {
            // A new disk has no marker, but no partition to recover either.
            let is_new = |dir: usize| world.logs.rows().all(|row| row.dir != dir);
            let stops = || {
                let all = world.logs.dirs.iter().map(|dir| dir.stop).enumerate();
                all.filter(|(dir, stop)| *stop != Some(StopState::Unclean) || !is_new(*dir)).map(|(_, stop)| stop)
            };
            let is_unclean = stops().any(|stop| stop == Some(StopState::Unclean));
            // Log dirs that were only formatted look like those of a crash.
            if is_unclean && world.logs.rows().all(|row| row.dir_name == METADATA_LOG_DIR) {
                ("STOPPED", Urgency::Work)
            } else if is_unclean && world.logs.last_stop().is_some_and(LastStop::was_asked_for) {
                ("STOPPED (unclean)", Urgency::Danger)
            } else if is_unclean {
                ("STOPPED (crashed)", Urgency::Danger)
            } else if stops().next().is_some() && stops().all(|stop| stop.is_some()) {
                let mut dirs = world.logs.dirs.iter();
                if dirs.any(|dir| world.logs.has_own_marker(&dir.path)) {
                    ("STOPPED (recovered)", Urgency::Work)
                } else {
                    ("STOPPED (clean)", Urgency::Work)
                }
            } else {
                ("STOPPED", Urgency::Work)
            }
        }
        _ if matches!(phase, Some(Phase::Stopping(_))) => ("STOPPING", Urgency::Busy),
        _ if matches!(phase, Some(Phase::OtherKrescue(_))) => ("STOPPED", Urgency::Work),
        _ if phase.is_some() || world.booting().is_some() => ("STARTING", Urgency::Busy),
        Presence::Unknown { .. } => ("STATE UNKNOWN", Urgency::Work),
        Presence::Running { .. } => running::broker_state(world),
    };
    Some((text.to_owned(), urgency))
}

/// Checks whether the broker is stopped or has not finished its startup.
pub(crate) fn is_before_serving(state: &State) -> bool {
    let world = state.shown();
    world.presence() == Some(&Presence::Down)
        || world.booting().is_some()
        || matches!(running::phase(state), Some(Phase::Launching(_)))
        || running::has_failed_to_start(world)
}
