//! Builds the verdict in the dashboard's header, such as DO NOT START, with its reason and the next step.
//!
//! It asks `jobs`, `running` or `stopped`, depending on the broker's state, and adds the remarks that apply to all
//! three. It also names that state for the title line.

use super::wording::sentence;
use super::{HostVerdict, jobs, running, stopped};
use crate::check::health::diagnosis::Harm;
use crate::check::verdict::{CheckProgress, Urgency, VerdictLabel};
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
use crate::present::next_step::stop_now_text;
use crate::present::startup::last_stop::LastStop;
use crate::present::text::{age, duration, plural};

/// From this age on, the verdict says when the partitions of a stopped broker were scanned.
const OLD_SCAN_MS: i64 = 600_000;
/// From this age on, the verdict says when the cluster last answered.
const OLD_SAMPLE_MS: i64 = 60_000;

/// The header says how many steps are left if there are at least this many.
const MIN_COUNTED_STEPS: usize = 3;

impl HostVerdict {
    pub(crate) fn from_state(state: &State) -> Self {
        let verdict = match state.world_on_screen().logs.crash_loop() {
            Some(crash_loop) => crash_loop_verdict(state, crash_loop),
            None => with_remarks(state, base_verdict(state)),
        };
        with_route_progress(state, verdict)
    }
}

/// Picks the source of the verdict: a job in progress, a starting or stopping process, or else the broker's state. Only
/// a replayed recording has no automatic check.
fn base_verdict(state: &State) -> HostVerdict {
    let world = state.world_on_screen();
    if let Some(verdict) = jobs::verdict_during_job(world) {
        return verdict;
    }
    if running::transitional_phase(state).is_some() || world.startup_in_progress().is_some() {
        return running::verdict(state);
    }
    if let Some(cause) = &world.list_error {
        return listing_failed_verdict(state, cause);
    }
    match world.broker_state() {
        None => no_broker_verdict(state),
        Some(BrokerRunState::Down) if !world.logs.has_check() => stopped::recorded_verdict(state),
        Some(BrokerRunState::Down) => stopped::verdict(state),
        Some(BrokerRunState::Running { .. }) => running::verdict(state),
        Some(BrokerRunState::Unknown { why }) => stopped::verdict_if_maybe_running(state, why),
    }
}

/// Appends when Kafka will free space, and then either a harmless diagnosis or the age of old facts.
fn with_remarks(state: &State, mut verdict: HostVerdict) -> HostVerdict {
    if let Some(text) = freeing_countdown(state) {
        verdict = verdict.append_reason(&text);
    }
    if let Some((reason, (key, step))) = first_harmless_diagnosis(state) {
        // A step without a key holds a command, which the header must not shorten.
        return match key {
            Some(_) => verdict.append_reason(reason).append_reason(step),
            None if verdict.has_label(VerdictLabel::DO_NOT_START) => verdict.append_detail(reason).append_detail(step),
            None => verdict.append_reason(reason).append_detail(step),
        };
    }
    match old_facts_text(state) {
        Some(text) => verdict.append_reason(&text),
        None => verdict,
    }
}

/// Returns the reason, key and step text of the first diagnosis that is only a note and has a step for the dashboard.
fn first_harmless_diagnosis(state: &State) -> Option<(&str, &(Option<char>, String))> {
    let world = state.world_on_screen();
    let diagnoses = match world.broker_state()? {
        BrokerRunState::Running { .. } => world.logs.diagnoses(),
        _ => world.logs.report()?.diagnoses.as_slice(),
    };
    let mut notes = diagnoses.iter().filter(|diagnosis| diagnosis.harm == Harm::Note);
    notes.find_map(|diagnosis| Some((diagnosis.reason.as_str(), diagnosis.dashboard_step.as_ref()?)))
}

/// Gives the age of the facts that the verdict rests on, if they are old.
fn old_facts_text(state: &State) -> Option<String> {
    let world = state.world_on_screen();
    if state.setup.source == ScreenSource::Recording || world.running_work().is_some() {
        return None;
    }
    let (event, at, min_age_ms) = match world.broker_state()? {
        BrokerRunState::Down => ("The partitions were read", world.logs.checked_at()?, OLD_SCAN_MS),
        _ if world.cluster.unreachable_since.is_some() => return None,
        _ => ("The cluster last answered", world.cluster.facts.as_ref()?.at, OLD_SAMPLE_MS),
    };
    (state.now.0 - at.0 >= min_age_ms).then(|| format!("{event} {}.", age(at, state.now)))
}

fn listing_failed_verdict(state: &State, cause: &str) -> HostVerdict {
    let label = VerdictLabel::of_check(state.world_on_screen().logs.start_verdict(), CheckProgress::Impossible);
    let verdict = HostVerdict::new(label, "krescue cannot list the log dirs.").append_reason(&sentence(cause));
    verdict.with_advised_step_or(state, "fix the cause, then press r to check again.", Some('r'))
}

/// Returns the verdict while no local broker is open, by the number of brokers that were found on this host.
fn no_broker_verdict(state: &State) -> HostVerdict {
    let world = state.world_on_screen();
    let has_cluster = world.cluster.facts.is_some() || world.cluster.unreachable_since.is_some();
    match world.found_brokers.len() as u64 {
        0 if world.mirror.is_some() => {
            HostVerdict::new(VerdictLabel::NoBroker, "This host has no Kafka broker, so only MirrorMaker 2 is shown.")
        }
        0 if has_cluster => running::verdict(state),
        0 | 1 => HostVerdict::new(VerdictLabel::Checking, "Inspecting the broker."),
        count => HostVerdict::new(
            VerdictLabel::Checking,
            format!("Found {} on this host.", plural(count, "broker", "brokers")),
        )
        .with_step_text("choose one, then press Enter to open it.", None),
    }
}

/// Returns the broker's state for the header, such as `STOPPED (crashed)`.
pub(crate) fn broker_state_label(state: &State) -> Option<(String, Urgency)> {
    let world = state.world_on_screen();
    let phase = running::transitional_phase(state);
    let container_start = world.logs.last_stop().and_then(|stop| stop.series.pending_start.as_ref());
    let (text, urgency) = match (world.broker_state()?, phase) {
        _ if world.logs.crash_loop().is_some() => ("RESTARTING", Urgency::Danger),
        (BrokerRunState::Down, _) => match container_start.map(|start| &start.phase) {
            Some(StartPhase::EntryScript) => ("STARTING (entry script)", Urgency::InProgress),
            Some(StartPhase::Restarting) => ("RESTARTING", Urgency::Danger),
            None => stopped_state(&world.logs),
        },
        (_, Some(LifecyclePhase::Stopping(_))) => ("STOPPING", Urgency::InProgress),
        // The process that holds the log dirs is another krescue, so the broker is not running.
        (_, Some(LifecyclePhase::OtherKrescue(_))) => ("STOPPED", Urgency::NeedsAction),
        _ if phase.is_some() || world.startup_in_progress().is_some() => ("STARTING", Urgency::InProgress),
        (BrokerRunState::Unknown { .. }, _) => ("STATE UNKNOWN", Urgency::NeedsAction),
        (BrokerRunState::Running { .. }, _) => running::running_state_label(world),
    };
    Some((text.to_owned(), urgency))
}

/// Says how the broker stopped, judging by the clean shutdown markers of its log dirs.
fn stopped_state(logs: &Logs) -> (&'static str, Urgency) {
    // A new disk has no marker, but no partition to recover either.
    let is_new_disk = |index: usize, stop| stop == Some(StopState::Unclean) && logs.rows().all(|row| row.dir != index);
    let dirs = logs.dirs.iter().enumerate().filter(|(index, dir)| !is_new_disk(*index, dir.stop_state));
    let stops: Vec<_> = dirs.map(|(_, dir)| dir.stop_state).collect();
    let is_unclean = stops.contains(&Some(StopState::Unclean));
    // Log dirs that were only formatted look like those of a crash.
    if is_unclean && logs.rows().all(PartitionRow::is_metadata_log) {
        ("STOPPED", Urgency::NeedsAction)
    } else if is_unclean && logs.last_stop().is_some_and(LastStop::was_requested) {
        ("STOPPED (unclean)", Urgency::Danger)
    } else if is_unclean {
        ("STOPPED (crashed)", Urgency::Danger)
    } else if stops.is_empty() || stops.contains(&None) {
        ("STOPPED", Urgency::NeedsAction)
    } else if logs.dirs.iter().any(|dir| logs.has_own_marker(&dir.path)) {
        ("STOPPED (recovered)", Urgency::NeedsAction)
    } else {
        ("STOPPED (clean)", Urgency::NeedsAction)
    }
}

/// Checks whether the broker is stopped or has not finished its startup.
pub(crate) fn is_before_serving(state: &State) -> bool {
    let world = state.world_on_screen();
    world.is_broker_down()
        || world.startup_in_progress().is_some()
        || matches!(running::transitional_phase(state), Some(LifecyclePhase::Launching(_)))
        || running::has_failed_to_start(world)
}

fn crash_loop_verdict(state: &State, crash_loop: &CrashLoop) -> HostVerdict {
    let verdict = HostVerdict::new(VerdictLabel::CrashLoop, "The broker keeps restarting.");
    let verdict = if crash_loop.cause.is_empty() { verdict } else { verdict.prepend_reason(&crash_loop.cause) };
    if state.can_start_and_stop() {
        let step = format!("press R to see the way back, or press {STOP_KEY} to stop the broker now.");
        return verdict.with_step_text(step, Some('R'));
    }
    let stop = stop_now_text(crash_loop.stop_command.as_deref(), None);
    verdict.with_step_text(format!("press R to see the way back. First {stop}"), None)
}

/// Relates the next step to the *route*, the list of steps that bring the broker back into service, which R opens.
///
/// While the dashboard *runs* the route by itself, the step is to wait. The verdict keeps its own step if the run waits
/// for Kafka or for the operator, but "press R" stays only if the run awaits a specific step. Without a run, the step
/// gets a remark such as "That is step 1 of 4."
fn with_route_progress(state: &State, verdict: HostVerdict) -> HostVerdict {
    if let Some(run) = state.active_run() {
        let waits_for_others =
            run.awaited_step.is_some() || matches!(run.phase, RunPhase::Waiting) && verdict.step_key != Some('R');
        if waits_for_others {
            return verdict;
        }
        return verdict.with_step_text("wait for the run, or press R to watch it.", Some('R'));
    }
    let Some(outline) = state.view.route.current_outline() else { return verdict };
    let steps_left = outline.listed_steps().count();
    let is_up_to_date = state.world.logs.advice().is_some() && state.world.logs.crash_loop().is_none();
    let is_worth_counting = steps_left >= MIN_COUNTED_STEPS && outline.has_several_steps();
    if !is_up_to_date || !is_worth_counting {
        return verdict;
    }
    let remark = match verdict.step_key {
        Some('R') => format!("That is step 1 of {steps_left}."),
        Some(_) => format!("R shows all {steps_left} steps."),
        // A step without a key may end with a shell command, so nothing is appended to it.
        None => return verdict,
    };
    HostVerdict { step_remark: remark, ..verdict }
}

/// Returns a countdown such as "Kafka checks retention within 4 min." for the newest change that frees space. After
/// that check it counts down to the deletion of the files, and after that it returns `None`. `every_ms` is the interval
/// of the retention check, and `delay_ms` is the wait before files are deleted.
fn freeing_countdown(state: &State) -> Option<String> {
    let world = state.world_on_screen();
    if !world.is_broker_running() {
        return None;
    }
    let freeing_changes = world
        .active_changes
        .all
        .iter()
        .filter(|change| change.plan.shrunk_logs().is_some() && !world.is_of_another_cluster(change));
    let change = freeing_changes.max_by_key(|change| change.since)?;
    let elapsed_ms = u64::try_from(state.now.0 - change.since.0).unwrap_or(0);
    let time_left = |wait_ms: u64| (wait_ms > elapsed_ms).then(|| duration((wait_ms - elapsed_ms).div_ceil(1000)));
    let Some(freeing) = world.freed_space.iter().find(|freeing| *freeing.plan == change.plan) else {
        // This dashboard does not follow the change (it is another session's, or deletes nothing yet), so use the
        // retention delay of a volume that is nearly full.
        let pressure = world.logs.report()?.pressure.iter().find(|pressure| pressure.is_tight())?;
        let time = time_left(VolumeBudget::of_pressure(pressure).retention_delay_s() * 1000)?;
        return Some(format!("Kafka acts on the new limit within {time}."));
    };
    let has_finished = freeing.remain_reasons.is_some();
    if has_finished {
        return None;
    }
    let check_interval_ms = freeing.progress.every_ms?;
    Some(match time_left(check_interval_ms) {
        Some(time) if change.plan.act.cleaner_wait_ms().is_some() => format!("The log cleaner begins within {time}."),
        Some(time) => format!("Kafka checks retention within {time}."),
        None => {
            format!("Kafka deletes the files within {}.", time_left(check_interval_ms + freeing.progress.delay_ms?)?)
        }
    })
}
