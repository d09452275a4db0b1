//! Decides when the facts of the Segments pane are read, and takes the result.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::keys;
use super::state::LastRead;
use super::state::facts::RetentionFacts;
use super::text::waits_for_pane;
use crate::check::health::cluster::Membership;
use crate::dashboard::action::PaneId;
use crate::dashboard::effect::{Effect, Effects, Target};
use crate::dashboard::state::notice::Level;
use crate::dashboard::state::{State, Subject};
use crate::dashboard::update::sample;
use crate::present::facts::Presence;
use crate::terms::Timestamp;

/// A listing this soon after a read does not cause another one. Several listings arrive at launch.
const FRESH_MS: i64 = 10_000;
/// The pause between two reads while the broker is running. They renew the settings; the sizes come from the samples.
const RUNNING_PAUSE_MS: i64 = 60_000;
/// The pause while the broker is stopped, when only the clock changes a verdict.
const STOPPED_PAUSE_MS: i64 = 300_000;
/// A pause is also at least this many times as long as the last read, which limits the load on a large host.
const PAUSE_PER_READ: i64 = 200;
/// The same two values while the retention form shows a preview.
const FORM_PAUSE_MS: i64 = 5_000;
const FORM_PAUSE_PER_READ: i64 = 5;
/// The factor for facts that are known to be outdated, as by a new partition.
const OUTDATED_PAUSE_PER_READ: i64 = 20;

/// Reads the facts unless they are there or being read.
pub(crate) fn read_if_missing(state: &mut State, effects: &mut Effects) {
    if state.world.retention.is_none() {
        read(state, effects);
    }
}

/// Reads the facts again.
pub(crate) fn read(state: &mut State, effects: &mut Effects) {
    let is_possible = state.world.broker.is_some() && state.setup.subject == Subject::Host;
    if !is_possible || state.view.segments.is_reading {
        return;
    }
    if state.view.segments.last_read.after_job != last_job(state) {
        keys::forget(state, effects);
    }
    state.view.segments.last_read = LastRead {
        started: Some(state.now),
        ended: None,
        after_job: last_job(state),
        broker_was_stopped: is_stopped(state),
        broker_was_starting: state.world.booting().is_some(),
        broker_was_serving: is_serving(state),
        is_outdated: false,
    };
    state.view.segments.is_reading = true;
    effects.push(Effect::ReadRetention);
}

/// Follows a new listing of the log dirs, which also comes after each applied plan.
pub(crate) fn on_listed(state: &mut State, effects: &mut Effects) {
    let ended = state.view.segments.last_read.ended;
    let is_fresh = ended.is_some_and(|at| state.now.0.saturating_sub(at.0) < FRESH_MS);
    let is_outdated = state.view.segments.last_read.is_outdated && is_stopped(state);
    if (!is_fresh || is_outdated || host_has_changed(state)) && !waits_for_pane(state) {
        read(state, effects);
    }
}

/// Reads the facts again if they are old and on screen.
pub(crate) fn on_tick(state: &mut State, now: Timestamp, effects: &mut Effects) {
    keys::yield_to_broker(state, effects);
    let last = &state.view.segments.last_read;
    let (Some(started), Some(ended)) = (last.started, last.ended) else {
        return;
    };
    let (pause, per_read) = if state.view.segments.form.is_some() {
        (FORM_PAUSE_MS, FORM_PAUSE_PER_READ)
    } else if last.is_outdated {
        (FRESH_MS, OUTDATED_PAUSE_PER_READ)
    } else if is_stopped(state) {
        (STOPPED_PAUSE_MS, PAUSE_PER_READ)
    } else {
        (RUNNING_PAUSE_MS, PAUSE_PER_READ)
    };
    let took = ended.0.saturating_sub(started.0);
    let is_due = now.0.saturating_sub(ended.0) >= pause.max(took.saturating_mul(per_read));
    let is_shown = matches!(state.view.pane, PaneId::Overview | PaneId::Segments);
    if (is_due || has_begun_to_serve(state)) && is_shown && state.world.running().is_none() {
        read(state, effects);
    }
}

/// Takes the result of a read. A finding or an error is logged only when it is new.
pub(crate) fn on_read(state: &mut State, result: Result<Arc<RetentionFacts>, String>, effects: &mut Effects) {
    let view = &mut state.view.segments;
    let was_requested = std::mem::take(&mut view.is_reading);
    view.last_read.ended = Some(state.now);
    match result {
        Ok(facts) => {
            let before = state.world.retention.iter();
            let known: BTreeSet<_> = before.flat_map(|facts| &facts.notes).collect();
            let notes = facts.notes.iter().filter(|note| !known.contains(note));
            effects.extend(notes.map(|note| Effect::Log {
                target: Target::Finding,
                level: Level::Warn,
                text: note.clone(),
            }));
            state.world.retention = Some(facts);
            view.error = None;
            sample::join_segments(state);
        }
        Err(cause) if view.error.as_ref() == Some(&cause) => {}
        Err(cause) => {
            effects.push(Effect::Log {
                target: Target::Krescue,
                level: Level::Error,
                text: format!("Cannot read the segments: {cause}"),
            });
            view.error = Some(cause);
        }
    }
    if was_requested && host_has_changed(state) {
        read(state, effects);
    }
}

/// Checks whether a job has ended, or the broker has started or stopped, since the last read began.
fn host_has_changed(state: &State) -> bool {
    let last = &state.view.segments.last_read;
    last.after_job != last_job(state) || last.broker_was_stopped != is_stopped(state)
}

/// Checks whether the broker serves now, but was starting or did not answer during the last read.
fn has_begun_to_serve(state: &State) -> bool {
    let last = &state.view.segments.last_read;
    let was_unanswered = state.world.retention.as_ref().is_some_and(|facts| facts.sources.silence.is_some());
    (last.broker_was_starting || was_unanswered) && !last.broker_was_serving && is_serving(state)
}

fn is_serving(state: &State) -> bool {
    let world = &state.world;
    world.booting().is_none() && world.cluster.lost.is_none() && world.health.membership == Membership::Active
}

fn last_job(state: &State) -> Option<Timestamp> {
    state.world.ended.as_ref().map(|job| job.at)
}

fn is_stopped(state: &State) -> bool {
    state.world.presence() == Some(&Presence::Down)
}
