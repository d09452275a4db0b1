//! Handles the keys and the events of the Segments pane.
//!
//! It decides when the *facts*, the segments and their retention settings, are read again. It starts and cancels the
//! read of a compacted partition's record keys. It also updates the *marks*: the offsets that the pane draws as
//! damaged, or as deleted by a startup or a plan.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::state::facts::{RetentionFacts, RetentionRowKey, partition_dir_key, segment_keys};
use super::state::map::{OpenPlan, SegmentMarks};
use super::state::{FinishedKeyRead, LastFactsRead, RunningKeyRead};
use super::text::{self, is_read_deferred};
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
const PAUSE_FACTOR: i64 = 200;
/// The pause, and its least multiple of the last read's duration, while the retention form shows a preview.
const FORM_PAUSE_MS: i64 = 5_000;
const FORM_PAUSE_FACTOR: i64 = 5;
/// The least multiple of the last read's duration, for facts that are known to be outdated, as by a new partition.
const OUTDATED_PAUSE_FACTOR: i64 = 20;

/// Handles an action while the pane is in front and no dialog is open. Returns `false` to leave it to the shared keys.
pub(crate) fn on_action(state: &mut State, action: &Action, effects: &mut Effects) -> bool {
    match action {
        // `:orders-2` opens that partition in this pane.
        Action::JumpTo(name) => {
            let mut logs = state.world_on_screen().retention.iter().flat_map(|facts| &facts.host.logs);
            let Some(found) = logs.find(|log| log.facts.dir_name == *name).map(partition_dir_key) else {
                return false;
            };
            state.view.segments.show_segments_of(found);
        }
        Action::Letter('K') => start_key_read(state, effects),
        Action::Letter(FOLD_KEY) => state.view.segments.toggle_fold(),
        Action::Back => return cancel_open_key_read(state, effects),
        Action::Letter('d') => show_selected_settings(state),
        // `f` opens the plan for the first advised step that has one. Otherwise both keys list the advice.
        Action::Letter(key @ ('C' | 'f')) => {
            let Some((name, all)) = text::advice_for_selection(state) else {
                return false;
            };
            let mut steps = all.iter().flat_map(|advice| &advice.steps);
            let operation =
                if *key == 'f' { steps.find_map(|step| text::operation_for_step(state, step)) } else { None };
            match operation {
                Some(operation) => state.queue_action(Action::Do(operation)),
                None => {
                    state.view.overlays.push(Overlay::text(&format!("Retention of {name}"), text::advice_lines(all)));
                }
            }
        }
        _ => return false,
    }
    true
}

/// Moves the cursor among the segments of the open partition, or else among the topics or partitions.
pub(crate) fn move_by(state: &mut State, rows: isize) {
    let Some(facts) = state.world_on_screen().retention.clone() else {
        return;
    };
    let view = &mut state.view.segments;
    if let Some((_, log)) = view.find_open_partition(&facts) {
        let index = cursor::moved(view.segment_cursor(log).unwrap_or(0), rows, segment_keys(log).count());
        view.selected_segment = segment_keys(log).nth(index);
    } else {
        let row = cursor::moved_row(&view.rows, view.row_cursor(&facts), rows);
        view.selected_row_key = row.and_then(|row| view.key_of(&facts, row));
    }
}

/// Opens the selected partition, or lists the partitions of the selected topic.
pub(crate) fn open_selected(state: &mut State) {
    let Some(facts) = state.world_on_screen().retention.clone() else {
        return;
    };
    let view = &mut state.view.segments;
    if view.find_open_partition(&facts).is_some() {
        return;
    }
    match view.selected_row_key.clone() {
        Some(RetentionRowKey::Partition(key)) => view.show_segments_of(key),
        Some(RetentionRowKey::Topic(topic)) => {
            view.opened_topic = Some(topic);
            view.mark_outdated();
        }
        None => {}
    }
}

/// Closes the partition, else drops the filter, else closes the topic. Returns `false` if there is nothing to close.
pub(crate) fn go_back(state: &mut State) -> bool {
    let facts = state.world_on_screen().retention.clone();
    let view = &mut state.view.segments;
    if let Some((open, facts)) = view.open_partition.take().zip(facts) {
        view.select(&facts, RetentionRowKey::Partition(open));
    } else if !view.filter.clear() && view.opened_topic.take().is_none() {
        return false;
    }
    view.mark_outdated();
    true
}

pub(crate) fn show_selected_settings(state: &mut State) {
    let facts = state.world_on_screen().retention.as_ref();
    if let Some(topic) = facts.and_then(|facts| state.view.segments.selected_topic(facts)) {
        show_topic_settings(state, &topic);
    }
}

/// Shows every setting of a topic, and the sources of the facts.
pub(crate) fn show_topic_settings(state: &mut State, topic: &str) {
    let Some(facts) = state.world_on_screen().retention.clone() else {
        return;
    };
    let mut lines = vec![format!("Source: {}", facts.settings_source)];
    let log = state.view.segments.selected_partition(&facts).filter(|log| log.facts.topic_partition.topic == topic);
    lines.extend(log.map(|log| retention::sources_text(log, &facts.sources, state.now)));
    lines.push(String::new());
    lines.extend(facts.settings.topic_settings(topic).iter().map(retention::setting_row));
    state.view.overlays.push(Overlay::Text { title: format!("Settings of {topic}"), lines, scroll: 0 });
}

/// Returns the dir name of the selected partition, or of the first partition of the selected topic.
pub(crate) fn selected_partition(state: &State) -> Option<String> {
    let log = selected_or_first_partition(state, state.world_on_screen().retention.as_ref()?)?;
    Some(log.facts.dir_name.clone())
}

pub(crate) fn selected_or_first_partition<'a>(state: &State, facts: &'a RetentionFacts) -> Option<&'a RetainedLog> {
    let view = &state.view.segments;
    view.selected_partition(facts).or_else(|| {
        let topic = view.selected_topic(facts)?;
        facts.host.logs.iter().find(|log| log.facts.topic_partition.topic == topic)
    })
}

pub(crate) fn read_facts_if_missing(state: &mut State, effects: &mut Effects) {
    if state.world.retention.is_none() {
        read_facts(state, effects);
    }
}

/// Starts a read of the facts, and notes the state of the host so that a later change can be noticed.
pub(crate) fn read_facts(state: &mut State, effects: &mut Effects) {
    let is_possible = state.world.broker.is_some() && state.setup.source == ScreenSource::Host;
    if !is_possible || state.view.segments.is_reading {
        return;
    }
    if state.view.segments.last_read.last_job_ended_at != last_job_end(state) {
        // A job may have changed the records.
        cancel_key_read(state, effects);
        state.view.segments.key_reads.finished.clear();
    }
    state.view.segments.last_read = LastFactsRead {
        started_at: Some(state.now),
        ended_at: None,
        last_job_ended_at: last_job_end(state),
        broker_was_stopped: state.world.is_broker_down(),
        broker_was_starting: state.world.startup_in_progress().is_some(),
        broker_was_serving: is_serving(state),
        is_outdated: false,
    };
    state.view.segments.is_reading = true;
    effects.push(Effect::ReadRetention);
}

/// Reads the facts after a new listing of the log dirs (as after each applied plan), unless they are still current.
pub(crate) fn on_listed(state: &mut State, effects: &mut Effects) {
    let ended = state.view.segments.last_read.ended_at;
    let is_fresh = ended.is_some_and(|at| state.now.0.saturating_sub(at.0) < FRESH_MS);
    let is_outdated = state.view.segments.last_read.is_outdated && state.world.is_broker_down();
    let needs_read = !is_fresh || is_outdated || host_has_changed(state);
    if needs_read && !is_read_deferred(state) {
        read_facts(state, effects);
    }
}

/// Reads the facts again if they are old and on screen.
pub(crate) fn on_tick(state: &mut State, now: Timestamp, effects: &mut Effects) {
    cancel_key_read_if_broker_started(state, effects);
    let last = &state.view.segments.last_read;
    let (Some(started), Some(ended)) = (last.started_at, last.ended_at) else {
        return;
    };
    let (pause_ms, factor) = if state.view.segments.form.is_some() {
        (FORM_PAUSE_MS, FORM_PAUSE_FACTOR)
    } else if last.is_outdated {
        (FRESH_MS, OUTDATED_PAUSE_FACTOR)
    } else if state.world.is_broker_down() {
        (STOPPED_PAUSE_MS, PAUSE_FACTOR)
    } else {
        (RUNNING_PAUSE_MS, PAUSE_FACTOR)
    };
    let read_ms = ended.0.saturating_sub(started.0);
    let is_due = now.0.saturating_sub(ended.0) >= pause_ms.max(read_ms.saturating_mul(factor));
    let is_on_screen = matches!(state.view.pane, PaneId::Overview | PaneId::Segments);
    if (is_due || has_begun_to_serve(state)) && is_on_screen && state.world.running_work().is_none() {
        read_facts(state, effects);
    }
}

/// Takes the result of a read. A finding or an error is logged only when it is new.
pub(crate) fn on_facts_read(state: &mut State, result: Result<Arc<RetentionFacts>, String>, effects: &mut Effects) {
    let view = &mut state.view.segments;
    let was_requested = std::mem::take(&mut view.is_reading);
    view.last_read.ended_at = Some(state.now);
    match result {
        Ok(facts) => {
            let logged: BTreeSet<_> = state.world.retention.iter().flat_map(|previous| &previous.warnings).collect();
            let new_notes = facts.warnings.iter().filter(|note| !logged.contains(note));
            effects.extend(new_notes.map(|note| Effect::Log {
                source: LogLineSource::Finding,
                level: NoticeLevel::Warn,
                text: note.clone(),
            }));
            state.world.retention = Some(facts);
            view.error = None;
            // Update the sizes from the newest listing of a running broker's files.
            sample::apply_to_segments(state);
        }
        Err(cause) if view.error.as_ref() == Some(&cause) => {}
        Err(cause) => {
            effects.push(Effect::Log {
                source: LogLineSource::Krescue,
                level: NoticeLevel::Error,
                text: format!("Cannot read the segments: {cause}"),
            });
            view.error = Some(cause);
        }
    }
    if was_requested && host_has_changed(state) {
        read_facts(state, effects);
    }
}

/// Checks whether a job has ended, or the broker has started or stopped, since the last read began.
fn host_has_changed(state: &State) -> bool {
    let last = &state.view.segments.last_read;
    last.last_job_ended_at != last_job_end(state) || last.broker_was_stopped != state.world.is_broker_down()
}

/// Checks whether the broker serves now, but was starting or did not answer during the last read.
fn has_begun_to_serve(state: &State) -> bool {
    let last = &state.view.segments.last_read;
    // `silence` is the reason why no broker answered.
    let was_unanswered = state.world.retention.as_ref().is_some_and(|facts| facts.sources.silence.is_some());
    (last.broker_was_starting || was_unanswered) && !last.broker_was_serving && is_serving(state)
}

fn is_serving(state: &State) -> bool {
    let world = &state.world;
    world.startup_in_progress().is_none()
        && world.cluster.unreachable_since.is_none()
        && world.health.membership == Membership::Active
}

fn last_job_end(state: &State) -> Option<Timestamp> {
    state.world.finished_job.as_ref().map(|job| job.at)
}

/// Opens the selected partition and reads its keys. That cancels the read of another partition.
fn start_key_read(state: &mut State, effects: &mut Effects) {
    let Some(facts) = state.world_on_screen().retention.clone() else {
        return;
    };
    let Some(log) = state.view.segments.selected_partition(&facts).filter(|log| is_compacted(log)) else {
        return state.view.show_notice(NoticeLevel::Note, "Select a compacted partition to read its keys.", state.now);
    };
    let is_stopped = state.world.is_broker_down();
    let view = &mut state.view.segments;
    view.show_segments_of(partition_dir_key(log));
    if view.key_reads.running_for(&partition_dir_key(log)).is_some() {
        return;
    }
    view.key_reads.last_id += 1;
    let id = view.key_reads.last_id;
    view.key_reads.running =
        Some(RunningKeyRead { id, log: partition_dir_key(log), is_full_speed: is_stopped, percent: 0 });
    effects.push(Effect::Query(Query::RecordKeys {
        id,
        partition: partition_dir_key(log),
        is_broker_down: is_stopped,
    }));
}

/// Cancels the read of the open partition's keys. Returns `false` if there is none.
fn cancel_open_key_read(state: &mut State, effects: &mut Effects) -> bool {
    let view = &state.view.segments;
    let is_reading = view.open_partition.as_ref().is_some_and(|log| view.key_reads.running_for(log).is_some());
    if is_reading {
        cancel_key_read(state, effects);
    }
    is_reading
}

fn cancel_key_read(state: &mut State, effects: &mut Effects) -> Option<RunningKeyRead> {
    let read = state.view.segments.key_reads.running.take()?;
    effects.push(Effect::Query(Query::CancelRecordKeys));
    Some(read)
}

/// Ends a read of keys at full speed once the broker is no longer known to be stopped.
fn cancel_key_read_if_broker_started(state: &mut State, effects: &mut Effects) {
    let is_unlimited = state.view.segments.key_reads.running.as_ref().is_some_and(|read| read.is_full_speed);
    if !is_unlimited || state.world.is_broker_down() {
        return;
    }
    if let Some(read) = cancel_key_read(state, effects) {
        let result = Err("the broker has started".to_owned());
        state.view.segments.key_reads.finished.insert(read.log, FinishedKeyRead { result, at: state.now });
    }
}

pub(crate) fn on_key_progress(state: &mut State, id: u64, percent: u64) {
    if let Some(read) = state.view.segments.key_reads.running.as_mut().filter(|read| read.id == id) {
        read.percent = percent;
    }
}

pub(crate) fn on_key_result(state: &mut State, id: u64, result: Result<KeyBytes, String>) {
    let keys = &mut state.view.segments.key_reads;
    if let Some(read) = keys.running.take_if(|read| read.id == id) {
        keys.finished.insert(read.log, FinishedKeyRead { result, at: state.now });
    }
}

impl State {
    /// Rebuilds the marks if the scan results, the startup's losses or the open plan have changed.
    pub(crate) fn refresh_segment_marks(&mut self) {
        let world = self.world_on_screen();
        let is_stopped = world.is_broker_down() && world.startup_in_progress().is_none();
        let start_loss = if is_stopped { world.logs.loss_at_startup() } else { None };
        let plan_hash = match self.view.top_overlay() {
            Some(Overlay::Plan(dialog)) if !dialog.is_sent => Some(dialog.hash.clone()),
            _ => None,
        };
        let inputs = (start_loss.is_some(), plan_hash);
        // The table of the Recovery pane is stale whenever scan results have changed.
        if !self.view.recovery_table.is_up_to_date || inputs != self.view.segments.marks_built_for {
            let open_plan = inputs.1.as_ref().map_or_default(|hash| self.open_plan(hash));
            let marks = SegmentMarks::new(&world.logs, start_loss, &open_plan);
            self.view.segments.set_marks(marks);
            self.view.segments.marks_built_for = inputs;
        }
        self.view.segments.set_growing_topics(&self.view.volumes.projections.growing_topics);
    }

    /// Collects what the marks need of the plan with this hash, whose dialog is open. It recovers a partition if it
    /// runs the steps of a recovery, a chosen repair (`Ask`), a truncation or a salvage.
    fn open_plan(&self, hash: &str) -> OpenPlan<'_> {
        let open = self.world.plan.iter().filter(|stored| stored.hash == hash);
        let recovered = open.flat_map(|stored| stored.plan.partitions()).filter(|log| {
            log.verdict.is_applied()
                && matches!(
                    log.verdict,
                    Verdict::Recover | Verdict::Ask(_) | Verdict::Truncate(_) | Verdict::Salvage(_)
                )
        });
        let is_config = |part: &AdminChange| matches!(part.act, AdminAction::TopicConfigs { .. });
        OpenPlan {
            loss: self.plan_loss().unwrap_or_default(),
            recovered_partitions: recovered.map(|log| log.dir_name.as_str()).collect(),
            changes_retention: self
                .admin_plan_on_screen()
                .is_some_and(|checked| checked.plan.parts().iter().any(is_config)),
        }
    }
}
