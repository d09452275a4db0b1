//! What the verdict says about a crash loop, a route and a change of retention.

use super::HostVerdict;
use crate::check::label::Label;
use crate::dashboard::forms::route::state::Phase;
use crate::dashboard::forms::service::state::STOP_KEY;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::crash_loop::CrashLoop;
use crate::plan::budget::VolumeBudget;
use crate::present::facts::Presence;
use crate::present::next_step::stop_now;
use crate::present::text::duration;

/// The banner says how many steps there are if they are at least this many.
const MIN_COUNTED_STEPS: usize = 3;

pub(super) fn of_crash_loop(state: &State, found: &CrashLoop) -> HostVerdict {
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

/// Names the run in place of the step that it takes, or says that the step begins a longer route.
pub(super) fn with_route(state: &State, verdict: HostVerdict) -> HostVerdict {
    let route = state.route();
    let left = route.current().map_or(0, |outline| outline.listed().count());
    if let Some(active) = state.route_run() {
        if active.awaited.is_some() || matches!(active.phase, Phase::Waiting) && verdict.key != Some('R') {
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
        // The step may end with a command.
        None => return verdict,
    };
    HostVerdict { aside, ..verdict }
}

/// Adds the time until Kafka has acted on the newest lower limit.
pub(super) fn with_countdown(state: &State, verdict: HostVerdict) -> HostVerdict {
    match countdown(state) {
        Some(text) => verdict.before(&text),
        None => verdict,
    }
}

fn countdown(state: &State) -> Option<String> {
    let world = state.shown();
    if !matches!(world.presence(), Some(Presence::Running { .. })) {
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
    // Another session has made the change, or its plan deletes nothing yet.
    let pressure = world.logs.report()?.pressure.iter().find(|pressure| pressure.is_tight())?;
    let time = left(VolumeBudget::of(pressure).retention_delay_s() * 1000)?;
    Some(format!("Kafka acts on the new limit within {time}."))
}
