//! Handles the keys and the events of the Segments pane.
//!
//! It decides when the *facts*, the segments and their retention settings, are read again. It starts and cancels the
//! read of a compacted partition's record keys. It also updates the *marks*: the offsets that the pane draws as
//! damaged, or as deleted by a startup or a plan.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::state::facts::{HostKey, RetentionFacts, key, segment_keys};
use super::state::map::{OpenPlan, SegmentMarks};
use super::state::{FinishedRead, LastRead, RunningRead};
use super::text::{self, waits_for_pane};
use crate::check::health::facts::Membership;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::{Effect, Effects, LogLineSource};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::{FOLD_KEY, cursor};
use crate::dashboard::query::Query;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::{ScreenSource, State};
use crate::dashboard::update::sample;
use crate::plan::retention::RetainedLog;
use crate::plan::retention::compacted_size::{KeyBytes, is_compacted};
use crate::plan::{AdminAction, AdminChange, Verdict};
use crate::present::retention;
use crate::terms::Timestamp;

/// A listing of the log dirs this soon after a read causes no other read. Several arrive when the dashboard opens.
const FRESH_MS: i64 = 10_000;
/// The pause between two reads while the broker is running. They renew the settings; the sizes come from the samples.
const RUNNING_PAUSE_MS: i64 = 60_000;
/// The pause while the broker is stopped, when only the clock changes a verdict.
const STOPPED_PAUSE_MS: i64 = 300_000;
/// A pause is also at least this many times as long as the last read, which limits the load on a large host.
const PAUSE_PER_READ: i64 = 200;
/// The pause, and its least multiple of the last read's duration, while the retention form shows a preview.
const FORM_PAUSE_MS: i64 = 5_000;
const FORM_PAUSE_PER_READ: i64 = 5;
/// The least multiple of the last read's duration, for facts that are known to be outdated, as by a new partition.
const OUTDATED_PAUSE_PER_READ: i64 = 20;

/// Handles an action while the pane is in front and no dialog is open. Returns `false` to leave it to the shared keys.
pub(crate) fn on_action(state: &mut State, action: &Action, effects: &mut Effects) -> bool {
    match action {
        // `:orders-2` opens that partition in this pane.
        Action::JumpTo(name) => {
            let mut logs = state.shown().retention.iter().flat_map(|facts| &facts.host.logs);
            let Some(found) = logs.find(|log| log.facts.dir_name == *name).map(key) else {
                return false;
            };
            state.view.segments.open(found);
        }
        Action::Choose('K') => start_key_read(state, effects),
        Action::Choose(FOLD_KEY) => state.view.segments.toggle_fold(),
        Action::Back => return cancel_open_key_read(state, effects),
        Action::Choose('d') => open_settings(state),
        // `f` opens the plan for the first advised step that has one. Otherwise both keys list the advice.
        Action::Choose(key @ ('C' | 'f')) => {
            let Some((name, found)) = text::selected(state) else {
                return false;
            };
            let mut steps = found.iter().flat_map(|advice| &advice.steps);
            let operation = if *key == 'f' { steps.find_map(|step| text::operation_of(state, step)) } else { None };
            match operation {
                Some(operation) => state.follow_with(Action::Do(operation)),
                None => state.view.overlays.push(Overlay::lines(&format!("Retention of {name}"), text::details(found))),
            }
        }
        _ => return false,
    }
    true
}

pub(crate) fn move_by(state: &mut State, rows: isize) {
    let Some(facts) = state.shown().retention.clone() else {
        return;
    };
    let view = &mut state.view.segments;
    if let Some((_, log)) = view.open_log(&facts) {
        let index = cursor::moved(view.segment_cursor(log).unwrap_or(0), rows, segment_keys(log).count());
        view.selected = segment_keys(log).nth(index);
    } else {
        let row = cursor::moved_row(&view.rows, view.host_cursor(&facts), rows);
        view.host_selected = row.and_then(|row| view.key_of(&facts, row));
    }
}

/// Opens the selected partition, or lists the partitions of the selected topic.
pub(crate) fn enter(state: &mut State) {
    let Some(facts) = state.shown().retention.clone() else {
        return;
    };
    let view = &mut state.view.segments;
    if view.open_log(&facts).is_some() {
        return;
    }
    match view.host_selected.clone() {
        Some(HostKey::Log(key)) => view.open(key),
        Some(HostKey::Topic(topic)) => {
            view.unfolded = Some(topic);
            view.touch();
        }
        None => {}
    }
}

/// Closes the partition, else drops the filter, else closes the topic. Returns `false` if there is nothing to close.
pub(crate) fn back(state: &mut State) -> bool {
    let facts = state.shown().retention.clone();
    let view = &mut state.view.segments;
    if let Some((open, facts)) = view.open.take().zip(facts) {
        view.select(&facts, HostKey::Log(open));
    } else if !view.filter.clear() && view.unfolded.take().is_none() {
        return false;
    }
    view.touch();
    true
}

/// Shows the settings of the selected topic.
pub(crate) fn open_settings(state: &mut State) {
    let facts = state.shown().retention.as_ref();
    if let Some(topic) = facts.and_then(|facts| state.view.segments.topic(facts)) {
        show_settings(state, &topic);
    }
}

/// Shows every setting of a topic, and the sources of the facts.
pub(crate) fn show_settings(state: &mut State, topic: &str) {
    let Some(facts) = state.shown().retention.clone() else {
        return;
    };
    let mut lines = vec![format!("Source: {}", facts.settings_source)];
    let log = state.view.segments.selected_log(&facts);
    let log = log.filter(|log| log.facts.topic_partition.topic == topic);
    lines.extend(log.map(|log| retention::sources(log, &facts.sources, state.now)));
    lines.push(String::new());
    lines.extend(facts.settings.of(topic).iter().map(retention::setting));
    state.view.overlays.push(Overlay::Lines { title: format!("Settings of {topic}"), lines, scroll: 0 });
}

/// Returns the dir name of the selected partition, or of the first partition of the selected topic.
pub(crate) fn selected_partition(state: &State) -> Option<String> {
    let log = selected_or_first(state, state.shown().retention.as_ref()?)?;
    Some(log.facts.dir_name.clone())
}

pub(crate) fn selected_or_first<'a>(state: &State, facts: &'a RetentionFacts) -> Option<&'a RetainedLog> {
    let view = &state.view.segments;
    view.selected_log(facts).or_else(|| {
        let topic = view.topic(facts)?;
        let mut logs = facts.host.logs.iter();
        logs.find(|log| log.facts.topic_partition.topic == topic)
    })
}

/// Reads the facts unless they are there or being read.
pub(crate) fn read_if_missing(state: &mut State, effects: &mut Effects) {
    if state.world.retention.is_none() {
        read(state, effects);
    }
}

pub(crate) fn read(state: &mut State, effects: &mut Effects) {
    let is_possible = state.world.broker.is_some() && state.setup.subject == ScreenSource::Host;
    if !is_possible || state.view.segments.is_reading {
        return;
    }
    if state.view.segments.last_read.after_job != last_job(state) {
        // A job may have changed the records.
        cancel_key_read(state, effects);
        state.view.segments.keys.finished.clear();
    }
    state.view.segments.last_read = LastRead {
        started: Some(state.now),
        ended: None,
        after_job: last_job(state),
        broker_was_stopped: state.world.is_broker_down(),
        broker_was_starting: state.world.is_starting().is_some(),
        broker_was_serving: is_serving(state),
        is_outdated: false,
    };
    state.view.segments.is_reading = true;
    effects.push(Effect::ReadRetention);
}

/// Reads the facts after a new listing of the log dirs (as after each applied plan), unless they are still current.
pub(crate) fn on_listed(state: &mut State, effects: &mut Effects) {
    let ended = state.view.segments.last_read.ended;
    let is_fresh = ended.is_some_and(|at| state.now.0.saturating_sub(at.0) < FRESH_MS);
    let is_outdated = state.view.segments.last_read.is_outdated && state.world.is_broker_down();
    if (!is_fresh || is_outdated || host_has_changed(state)) && !waits_for_pane(state) {
        read(state, effects);
    }
}

/// Reads the facts again if they are old and on screen.
pub(crate) fn on_tick(state: &mut State, now: Timestamp, effects: &mut Effects) {
    yield_key_read_to_broker(state, effects);
    let last = &state.view.segments.last_read;
    let (Some(started), Some(ended)) = (last.started, last.ended) else {
        return;
    };
    let (pause, per_read) = if state.view.segments.form.is_some() {
        (FORM_PAUSE_MS, FORM_PAUSE_PER_READ)
    } else if last.is_outdated {
        (FRESH_MS, OUTDATED_PAUSE_PER_READ)
    } else if state.world.is_broker_down() {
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
                target: LogLineSource::Finding,
                level: NoticeLevel::Warn,
                text: note.clone(),
            }));
            state.world.retention = Some(facts);
            view.error = None;
            sample::join_segments(state);
        }
        Err(cause) if view.error.as_ref() == Some(&cause) => {}
        Err(cause) => {
            effects.push(Effect::Log {
                target: LogLineSource::Krescue,
                level: NoticeLevel::Error,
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
    last.after_job != last_job(state) || last.broker_was_stopped != state.world.is_broker_down()
}

/// Checks whether the broker serves now, but was starting or did not answer during the last read.
fn has_begun_to_serve(state: &State) -> bool {
    let last = &state.view.segments.last_read;
    let was_unanswered = state.world.retention.as_ref().is_some_and(|facts| facts.sources.silence.is_some());
    (last.broker_was_starting || was_unanswered) && !last.broker_was_serving && is_serving(state)
}

fn is_serving(state: &State) -> bool {
    let world = &state.world;
    world.is_starting().is_none() && world.cluster.lost.is_none() && world.health.membership == Membership::Active
}

fn last_job(state: &State) -> Option<Timestamp> {
    state.world.ended.as_ref().map(|job| job.at)
}

/// Opens the selected partition and reads its keys. That cancels the read of another partition.
fn start_key_read(state: &mut State, effects: &mut Effects) {
    let Some(facts) = state.shown().retention.clone() else {
        return;
    };
    let Some(log) = state.view.segments.selected_log(&facts).filter(|log| is_compacted(log)) else {
        return state.view.tell(NoticeLevel::Note, "Select a compacted partition to read its keys.", state.now);
    };
    let is_stopped = state.world.is_broker_down();
    let view = &mut state.view.segments;
    view.open(key(log));
    if view.keys.running_for(&key(log)).is_some() {
        return;
    }
    view.keys.last_id += 1;
    let id = view.keys.last_id;
    view.keys.running = Some(RunningRead { id, log: key(log), is_unlimited: is_stopped, percent: 0 });
    effects.push(Effect::Ask(Query::Keys { id, log: key(log), is_stopped }));
}

/// Cancels the read of the open partition's keys. Returns `false` if there is none.
fn cancel_open_key_read(state: &mut State, effects: &mut Effects) -> bool {
    let view = &state.view.segments;
    let is_reading = view.open.as_ref().is_some_and(|log| view.keys.running_for(log).is_some());
    if is_reading {
        cancel_key_read(state, effects);
    }
    is_reading
}

fn cancel_key_read(state: &mut State, effects: &mut Effects) -> Option<RunningRead> {
    let read = state.view.segments.keys.running.take()?;
    effects.push(Effect::Ask(Query::StopKeys));
    Some(read)
}

/// Ends a read of keys at full speed once the broker is no longer known to be stopped.
fn yield_key_read_to_broker(state: &mut State, effects: &mut Effects) {
    let is_unlimited = state.view.segments.keys.running.as_ref().is_some_and(|read| read.is_unlimited);
    if !is_unlimited || state.world.is_broker_down() {
        return;
    }
    if let Some(read) = cancel_key_read(state, effects) {
        let result = Err("the broker has started".to_owned());
        state.view.segments.keys.finished.insert(read.log, FinishedRead { result, at: state.now });
    }
}

pub(crate) fn on_key_progress(state: &mut State, id: u64, percent: u64) {
    if let Some(read) = state.view.segments.keys.running.as_mut().filter(|read| read.id == id) {
        read.percent = percent;
    }
}

pub(crate) fn on_key_result(state: &mut State, id: u64, result: Result<KeyBytes, String>) {
    let keys = &mut state.view.segments.keys;
    if let Some(read) = keys.running.take_if(|read| read.id == id) {
        keys.finished.insert(read.log, FinishedRead { result, at: state.now });
    }
}

impl State {
    /// Rebuilds the marks if the scan results, the startup's losses or the open plan have changed.
    pub(crate) fn refresh_marks(&mut self) {
        let world = self.shown();
        let is_stopped = world.is_broker_down() && world.is_starting().is_none();
        let start = if is_stopped { world.logs.start_loss() } else { None };
        let plan = match self.view.top() {
            Some(Overlay::Plan(dialog)) if !dialog.applied => Some(dialog.hash.clone()),
            _ => None,
        };
        let wanted = (start.is_some(), plan);
        if !self.view.table.is_fresh || wanted != self.view.segments.marked_for {
            let of_plan = wanted.1.as_ref().map_or_default(|hash| self.open_plan(hash));
            let marks = SegmentMarks::new(&world.logs, start, &of_plan);
            self.view.segments.set_marks(marks);
            self.view.segments.marked_for = wanted;
        }
        self.view.segments.set_growing(&self.view.volumes.loads.growing);
    }

    fn open_plan(&self, hash: &str) -> OpenPlan<'_> {
        let open = self.world.plan.iter().filter(|shown| shown.hash == hash);
        let recovered = open.flat_map(|shown| shown.plan.partitions()).filter(|log| {
            log.verdict.is_applied()
                && matches!(
                    log.verdict,
                    Verdict::Recover | Verdict::Ask(_) | Verdict::Truncate(_) | Verdict::Salvage(_)
                )
        });
        let is_config = |part: &AdminChange| matches!(part.act, AdminAction::TopicConfigs { .. });
        OpenPlan {
            loss: self.plan_loss().unwrap_or_default(),
            recovered: recovered.map(|log| log.dir_name.as_str()).collect(),
            changes_retention: self.shown_change().is_some_and(|checked| checked.plan.parts().iter().any(is_config)),
        }
    }
}
