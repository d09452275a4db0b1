//! Starts and cancels the read of a compacted partition's keys, and takes its result.

use super::state::facts::key;
use super::state::keys::{FinishedRead, RunningRead};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::query::Question;
use crate::dashboard::state::State;
use crate::dashboard::state::notice::Level;
use crate::plan::retention::compacted_size::{KeyBytes, is_compacted};
use crate::present::facts::Presence;

/// Opens the selected partition and reads its keys. That cancels the read of another partition.
pub(super) fn start(state: &mut State, effects: &mut Effects) {
    let Some(facts) = state.shown().retention.clone() else {
        return;
    };
    let Some(log) = state.view.segments.selected_log(&facts).filter(|log| is_compacted(log)) else {
        return state.view.tell(Level::Note, "Select a compacted partition to read its keys.", state.now);
    };
    let is_stopped = state.world.presence() == Some(&Presence::Down);
    let view = &mut state.view.segments;
    view.open(key(log));
    if view.keys.running_for(&key(log)).is_some() {
        return;
    }
    view.keys.last_id += 1;
    let id = view.keys.last_id;
    view.keys.running = Some(RunningRead { id, log: key(log), is_unlimited: is_stopped, percent: 0 });
    effects.push(Effect::Ask(Question::Keys { id, log: key(log), is_stopped }));
}

/// Cancels the read of the open partition. Returns `false` if there is none.
pub(super) fn cancel_open(state: &mut State, effects: &mut Effects) -> bool {
    let view = &state.view.segments;
    let is_reading = view.open.as_ref().is_some_and(|log| view.keys.running_for(log).is_some());
    if is_reading {
        cancel(state, effects);
    }
    is_reading
}

fn cancel(state: &mut State, effects: &mut Effects) -> Option<RunningRead> {
    let read = state.view.segments.keys.running.take()?;
    effects.push(Effect::Ask(Question::StopKeys));
    Some(read)
}

/// Ends a read at full speed once the broker is no longer known to be stopped.
pub(super) fn yield_to_broker(state: &mut State, effects: &mut Effects) {
    let is_unlimited = state.view.segments.keys.running.as_ref().is_some_and(|read| read.is_unlimited);
    if !is_unlimited || state.world.presence() == Some(&Presence::Down) {
        return;
    }
    if let Some(read) = cancel(state, effects) {
        let result = Err("the broker has started".to_owned());
        state.view.segments.keys.finished.insert(read.log, FinishedRead { result, at: state.now });
    }
}

/// Drops all reads, because a job may have changed the records.
pub(super) fn forget(state: &mut State, effects: &mut Effects) {
    cancel(state, effects);
    state.view.segments.keys.finished.clear();
}

pub(crate) fn on_progress(state: &mut State, id: u64, percent: u64) {
    if let Some(read) = state.view.segments.keys.running.as_mut().filter(|read| read.id == id) {
        read.percent = percent;
    }
}

pub(crate) fn on_result(state: &mut State, id: u64, result: Result<KeyBytes, String>) {
    let keys = &mut state.view.segments.keys;
    if let Some(read) = keys.running.take_if(|read| read.id == id) {
        keys.finished.insert(read.log, FinishedRead { result, at: state.now });
    }
}
