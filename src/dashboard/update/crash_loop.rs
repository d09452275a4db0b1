//! Decides when a crash loop begins and ends for the screen.

use std::path::Path;

use crate::check::step::StepKind;
use crate::check::verdict::StartVerdict;
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::route;
use crate::dashboard::forms::route::state::RouteTask;
use crate::dashboard::state::State;
use crate::dashboard::state::lifecycle::Phase;
use crate::dashboard::state::logs::crash_loop::CrashLoop;
use crate::dashboard::state::notice::Level;
use crate::dashboard::verdict::stopped;
use crate::dashboard::verdict::wording::dir_label;
use crate::plan::preflight::freed_threshold;
use crate::present::facts::Presence;

/// A loop has ended if its broker has stayed down or up for this many ms, and no restart is known to be coming.
const QUIET_MS: i64 = 8_000;
/// A broker that fails again within this many ms is in the same loop.
const PAUSE_MS: i64 = 120_000;
/// Startups that have failed this often in a row are a loop, if the next one is bound to fail too.
const MIN_FAILURES: usize = 2;

pub(super) fn follow(state: &mut State, effects: &mut Effects) {
    if !state.world.logs.has_check() {
        return;
    }
    if let Some(Phase::Launching(at)) = state.world.logs.lifecycle().map(|lifecycle| lifecycle.phase) {
        state.world.logs.on_launch(at);
    }
    let known = state.world.logs.crash_loop().cloned();
    let current = match (sign_of_loop(state), known.clone()) {
        // The first words stay. Those of a startup and of a stopped broker differ, although the cause is the same.
        (Some(seen), Some(known)) => Some(CrashLoop { seen_at: seen.seen_at, stop: known.stop.or(seen.stop), ..known }),
        (Some(seen), None) => Some(seen),
        (None, Some(known)) => still_looping(state, known),
        (None, None) => resumed(state),
    };
    let has_begun = known.is_none() && current.is_some();
    let has_ended = known.is_some() && current.is_none();
    state.world.logs.set_crash_loop(current);
    if has_ended && state.world.presence() != Some(&Presence::Down) {
        state.world.logs.pause_crash_loop(known);
    }
    if has_begun {
        // The notice of the last failure would repeat the verdict.
        state.view.notice.take_if(|notice| notice.level == Level::Error);
    } else if has_ended && state.world.presence() == Some(&Presence::Down) {
        // The last check may have had no outline, because its step was the stop.
        if state.world.logs.report().is_some_and(|report| report.outline.is_none() && report.next.is_some()) {
            effects.push(Effect::Route(RouteTask::CheckAgain));
        }
        state.view.route.outline = state.world.logs.report().and_then(|report| report.outline.clone());
    }
    route::open::follow_preview(state, effects);
}

/// Returns the loop that the newest check of the stopped or the starting broker shows.
fn sign_of_loop(state: &State) -> Option<CrashLoop> {
    let world = &state.world;
    let logs = &state.world.logs;
    if let Some(advice) = logs.advice().filter(|advice| logs.is_after_own_stop(advice.at))
        && let StepKind::EndCrashLoop(stop) = &advice.step.kind
    {
        let cause = if logs.crash_loop().is_none() { stopped::cause_of_loop(state) } else { String::new() };
        let is_forbidden = logs.start_verdict() == Some(StartVerdict::DoNotStart);
        return Some(CrashLoop { cause, is_forbidden, stop: stop.clone(), seen_at: advice.at });
    }
    let Some(boot) = world.booting().filter(|boot| logs.is_after_own_stop(boot.seen)) else {
        return quick_failures(state);
    };
    if boot.history.failed.len().max(logs.seen_failures()) < MIN_FAILURES {
        return None;
    }
    // A startup may fail before its check has ended.
    let hazard = state.startup_hazard();
    let cause = match full_dir(state) {
        Some(dir) if hazard.is_some() || logs.seen_failures() >= MIN_FAILURES => {
            format!("Log dir {} is full.", dir_label(world, dir))
        }
        _ => hazard?.reason.clone(),
    };
    let stop = logs.startup_check().and_then(|check| check.stop_command.clone());
    Some(CrashLoop { cause, is_forbidden: hazard.is_some(), stop, seen_at: state.now })
}

/// Returns the loop of startups that fail on a full volume so soon that none is seen in progress.
fn quick_failures(state: &State) -> Option<CrashLoop> {
    let world = &state.world;
    let Phase::Launching(at) = world.logs.lifecycle()?.phase else { return None };
    if world.logs.seen_launches() <= MIN_FAILURES || state.now.0 - at.0 >= QUIET_MS {
        return None;
    }
    let cause = format!("Log dir {} is full.", dir_label(world, full_dir(state)?));
    Some(CrashLoop { cause, is_forbidden: false, stop: None, seen_at: at })
}

/// Returns a log dir that has no more room than a failed startup frees by itself.
fn full_dir(state: &State) -> Option<&Path> {
    let mut dirs = state.world.volumes.iter().flat_map(|facts| &facts.report.rows).map(|row| &row.facts);
    let full = dirs.find(|facts| facts.space.is_some_and(|space| space.free < freed_threshold(space.total)))?;
    Some(&full.dir)
}

/// Returns the last loop if its broker has served for a moment, and is down again on a volume that is still full.
fn resumed(state: &State) -> Option<CrashLoop> {
    let world = &state.world;
    let paused = world.logs.paused_crash_loop()?;
    let is_recent = state.now.0 - paused.seen_at.0 < PAUSE_MS;
    if world.presence() != Some(&Presence::Down) || !is_recent || full_dir(state).is_none() {
        return None;
    }
    Some(CrashLoop { seen_at: state.now, ..paused.clone() })
}

/// Returns the loop unless its cause is gone, or its broker has stayed down or up.
fn still_looping(state: &State, known: CrashLoop) -> Option<CrashLoop> {
    let world = &state.world;
    let logs = &state.world.logs;
    let is_quiet = state.now.0 - known.seen_at.0 >= QUIET_MS;
    if world.presence() == Some(&Presence::Down) {
        let is_cured =
            known.is_forbidden && logs.start_verdict().is_some_and(|verdict| verdict != StartVerdict::DoNotStart);
        let has_step = logs.advice().is_some();
        return if has_step && (is_quiet || is_cured) { None } else { Some(known) };
    }
    let may_succeed = known.is_forbidden && logs.startup_check().is_some_and(|check| check.hazards.is_empty());
    if world.booting().is_some() && may_succeed {
        return None;
    }
    if crate::dashboard::verdict::host::is_before_serving(state) {
        return Some(CrashLoop { seen_at: state.now, ..known });
    }
    (!is_quiet).then_some(known)
}
