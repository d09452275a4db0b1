//! Builds the verdict in the dashboard's header, such as DO NOT START, with its reason and the next step.
//!
//! It picks `jobs`, `running` or `stopped` by the broker's state. A *route* is the list of steps that bring the broker
//! back into service, and during a *run* the dashboard takes those steps after the operator has confirmed them.

use super::wording::sentence;
use super::{HostVerdict, jobs, running, step, stopped};
use crate::check::health::diagnosis::Harm;
use crate::check::verdict::{CheckProgress, Label, Urgency};
use crate::dashboard::forms::route::state::RunPhase;
use crate::dashboard::forms::service::state::STOP_KEY;
use crate::dashboard::state::lifecycle::LifecyclePhase;
use crate::dashboard::state::logs::row::PartitionRow;
use crate::dashboard::state::logs::{CrashLoop, Logs};
use crate::dashboard::state::{ScreenSource, State};
use crate::observe::container_engine::StartPhase;
use crate::plan::StopState;
use crate::plan::budget::VolumeBudget;
use crate::present::facts::BrokerRunState;
use crate::present::next_step::stop_now;
use crate::present::startup::last_stop::LastStop;
use crate::present::text::{age, duration, plural};

/// The age in ms from which the verdict gives the age of the scan, and of the cluster's answer.
const OLD_SCAN_MS: i64 = 600_000;
const OLD_SAMPLE_MS: i64 = 60_000;

/// The banner says how many steps there are if they are at least this many.
const MIN_COUNTED_STEPS: usize = 3;

impl HostVerdict {
    pub(crate) fn of(state: &State) -> Self {
        with_route(state, Self::without_run(state))
    }

    /// Returns the verdict before `with_route` adjusts its step: `of_facts`, plus a countdown and a note or an age.
    fn without_run(state: &State) -> Self {
        if let Some(found) = state.shown().logs.crash_loop() {
            return of_crash_loop(state, found);
        }
        let mut verdict = Self::of_facts(state);
        if let Some(text) = countdown(state) {
            verdict = verdict.before(&text);
        }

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

    /// Picks the source of the verdict: a job in progress, a starting or stopping process, or else the broker's state.
    fn of_facts(state: &State) -> Self {
        let world = state.shown();
        if let Some(verdict) = jobs::in_progress(world) {
            return verdict;
        }
        if running::phase(state).is_some() || world.is_starting().is_some() {
            return running::verdict(state);
        }
        if let Some(cause) = &world.list_error {
            return unlisted(state, cause);
        }
        match world.broker_state() {
            None => without_broker(state),
            Some(BrokerRunState::Down) if !world.logs.has_check() => stopped::recorded_verdict(state),
            Some(BrokerRunState::Down) => stopped::verdict(state),
            Some(BrokerRunState::Running { .. }) => running::verdict(state),
            Some(BrokerRunState::Unknown { why }) => stopped::maybe_running(state, why),
        }
    }
}

/// Returns the reason, key and step text of the first diagnosis that is only a note and has a step for the dashboard.
fn note(state: &State) -> Option<(&str, &(Option<char>, String))> {
    let world = state.shown();
    let all = match world.broker_state()? {
        BrokerRunState::Running { .. } => world.logs.diagnoses(),
        _ => world.logs.report()?.diagnoses.as_slice(),
    };
    let mut notes = all.iter().filter(|diagnosis| diagnosis.harm == Harm::Note);
    notes.find_map(|diagnosis| Some((diagnosis.reason.as_str(), diagnosis.on_screen.as_ref()?)))
}

/// Gives the age of the facts that the verdict rests on, if they are old.
fn old_facts(state: &State) -> Option<String> {
    let world = state.shown();
    if state.setup.subject == ScreenSource::Recording || world.running().is_some() {
        return None;
    }
    let (what, at, limit) = match world.broker_state()? {
        BrokerRunState::Down => ("The partitions were read", world.logs.checked_at()?, OLD_SCAN_MS),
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
    let (text, urgency) = match world.broker_state()? {
        _ if world.logs.crash_loop().is_some() => ("RESTARTING", Urgency::Danger),
        BrokerRunState::Down
            if let Some(start) = world.logs.last_stop().and_then(|stop| stop.series.pending.as_ref()) =>
        {
            match start.phase {
                StartPhase::EntryScript => ("STARTING (entry script)", Urgency::Busy),
                StartPhase::Restarting => ("RESTARTING", Urgency::Danger),
            }
        }
        BrokerRunState::Down => stopped_state(&world.logs),
        _ if matches!(phase, Some(LifecyclePhase::Stopping(_))) => ("STOPPING", Urgency::Busy),
        _ if matches!(phase, Some(LifecyclePhase::OtherKrescue(_))) => ("STOPPED", Urgency::Work),
        _ if phase.is_some() || world.is_starting().is_some() => ("STARTING", Urgency::Busy),
        BrokerRunState::Unknown { .. } => ("STATE UNKNOWN", Urgency::Work),
        BrokerRunState::Running { .. } => running::broker_state(world),
    };
    Some((text.to_owned(), urgency))
}

fn stopped_state(logs: &Logs) -> (&'static str, Urgency) {
    // A new disk has no marker, but no partition to recover either.
    let is_new = |index: usize, stop| stop == Some(StopState::Unclean) && logs.rows().all(|row| row.dir != index);
    let dirs = logs.dirs.iter().enumerate().filter(|(index, dir)| !is_new(*index, dir.stop));
    let stops: Vec<_> = dirs.map(|(_, dir)| dir.stop).collect();
    let is_unclean = stops.contains(&Some(StopState::Unclean));
    // Log dirs that were only formatted look like those of a crash.
    if is_unclean && logs.rows().all(PartitionRow::is_metadata_log) {
        ("STOPPED", Urgency::Work)
    } else if is_unclean && logs.last_stop().is_some_and(LastStop::was_asked_for) {
        ("STOPPED (unclean)", Urgency::Danger)
    } else if is_unclean {
        ("STOPPED (crashed)", Urgency::Danger)
    } else if stops.is_empty() || stops.contains(&None) {
        ("STOPPED", Urgency::Work)
    } else if logs.dirs.iter().any(|dir| logs.has_own_marker(&dir.path)) {
        ("STOPPED (recovered)", Urgency::Work)
    } else {
        ("STOPPED (clean)", Urgency::Work)
    }
}

/// Checks whether the broker is stopped or has not finished its startup.
pub(crate) fn is_before_serving(state: &State) -> bool {
    let world = state.shown();
    world.is_broker_down()
        || world.is_starting().is_some()
        || matches!(running::phase(state), Some(LifecyclePhase::Launching(_)))
        || running::has_failed_to_start(world)
}

fn of_crash_loop(state: &State, found: &CrashLoop) -> HostVerdict {
    let verdict = HostVerdict::new(Label::CrashLoop, "The broker keeps restarting.");
    let verdict = if found.cause.is_empty() { verdict } else { verdict.after(&found.cause) };
    if state.can_start_and_stop() {
        verdict
            .with_words(format!("press R to see the way back, or press {STOP_KEY} to stop the broker now."), Some('R'))
    } else {
        verdict
            .with_words(format!("press R to see the way back. First {}", stop_now(found.stop.as_deref(), None)), None)
    }
}

/// During a run, replaces the next step with "wait for the run", unless the run itself waits for someone else. Without
/// a run, it adds a remark such as "That is step 1 of 4."
fn with_route(state: &State, verdict: HostVerdict) -> HostVerdict {
    let route = &state.view.route;
    let left = route.current().map_or(0, |outline| outline.listed().count());
    if let Some(active) = state.route_run() {
        if active.awaited.is_some() || matches!(active.phase, RunPhase::Waiting) && verdict.key != Some('R') {
            return verdict;
        }
        return verdict.with_words("wait for the run, or press R to watch it.", Some('R'));
    }
    let is_current = state.world.logs.advice().is_some() && state.world.logs.crash_loop().is_none();
    if !is_current || left < MIN_COUNTED_STEPS || !route.current().is_some_and(|outline| outline.has_several_steps()) {
        return verdict;
    }
    let aside = match verdict.key {
        Some('R') => format!("That is step 1 of {left}."),
        Some(_) => format!("R shows all {left} steps."),
        // A step without a key may end with a shell command, so nothing is appended to it.
        None => return verdict,
    };
    HostVerdict { aside, ..verdict }
}

/// Returns a countdown such as "Kafka checks retention within 4 min." for the newest change that frees space. After
/// that check it counts down to the deletion of the files, and after that it returns `None`.
fn countdown(state: &State) -> Option<String> {
    let world = state.shown();
    if !world.is_broker_running() {
        return None;
    }
    let limits =
        world.changes.all.iter().filter(|change| change.plan.frees().is_some() && !world.is_of_another_cluster(change));
    let change = limits.max_by_key(|change| change.since)?;
    let freeing = world.freeing.iter().find(|freeing| *freeing.plan == change.plan);
    let left = |ms: u64| {
        let passed = u64::try_from(state.now.0 - change.since.0).unwrap_or(0);
        ms.checked_sub(passed).filter(|left| *left > 0).map(|left| duration(left.div_ceil(1000)))
    };
    if let Some(freeing) = freeing {
        let so_far = &freeing.so_far;
        if freeing.stays.is_some() {
            return None;
        }
        let every_ms = so_far.every_ms?;
        return match left(every_ms) {
            Some(time) if change.plan.act.cleaner_wait_ms().is_some() => {
                Some(format!("The log cleaner begins within {time}."))
            }
            Some(time) => Some(format!("Kafka checks retention within {time}.")),
            None => left(every_ms + so_far.delay_ms?).map(|time| format!("Kafka deletes the files within {time}.")),
        };
    }
    // This dashboard does not follow the change (it is another session's, or deletes nothing yet), so use the retention
    // delay of a volume that is nearly full.
    let pressure = world.logs.report()?.pressure.iter().find(|pressure| pressure.is_tight())?;
    let time = left(VolumeBudget::of(pressure).retention_delay_s() * 1000)?;
    Some(format!("Kafka acts on the new limit within {time}."))
}
