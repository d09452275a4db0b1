//! Handles the keys of the Volumes pane, and decides when the volumes are measured.
//!
//! A *walk* counts every file in the log dirs, and is rare. A *sample* reads only the free space, and is frequent.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use super::state::VolumesView;
use super::state::items::{FilesOfLog, UsageKey};
use super::text;
use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::effect::{Effect, Effects};
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::Filter;
use crate::dashboard::panes::cluster_volumes;
use crate::dashboard::state::notice::NoticeLevel;
use crate::dashboard::state::{ScreenSource, State};
use crate::dashboard::update::common::notify;
use crate::dashboard::update::sample;
use crate::plan::cleanup::is_outside_dir;
use crate::plan::volumes::{FileUsage, LogUsage, Past, SpaceFacts, UsedSample, VolumeFacts, VolumeReport, VolumeRow};
use crate::present::volumes::VolumesFacts;
use crate::terms::Timestamp;

/// The time between two samples of the free space. A sample costs one `statvfs` for each log dir.
const SAMPLE_MS: i64 = 2_000;
/// The time between two walks while the pane is in front. A walk costs one `stat` for each file.
const WALK_MS: i64 = 60_000;
/// The time between two walks while another pane is in front.
const BACKGROUND_WALK_MS: i64 = 300_000;
/// The pause before a walk that follows a large change is at least this many ms, and this many times as long as the last walk.
const RECOUNT_MS: i64 = 4_000;
const PAUSE_PER_WALK: i64 = 20;

/// Starts the first walk, unless it is done or under way.
pub(crate) fn read_if_missing(state: &mut State, effects: &mut Effects) {
    if state.world.volumes.is_none() && !state.view.volumes.is_reading {
        read(state, effects);
    }
}

/// Starts a walk. If one is under way it may have missed a change, so another one follows it.
pub(crate) fn read(state: &mut State, effects: &mut Effects) {
    let view = &mut state.view.volumes;
    if state.setup.subject == ScreenSource::Recording {
        let text = "the recording has no volume data up to this point";
        view.error = state.world.volumes.is_none().then(|| text.to_owned());
    } else if view.is_reading {
        view.polling.is_walk_queued = true;
    } else if state.world.broker.is_some() {
        view.is_reading = true;
        view.polling.walked_at = Some(state.now);
        effects.push(Effect::ReadVolumes);
    }
}

/// Samples the free space often, and walks the log dirs rarely.
pub(crate) fn on_tick(state: &mut State, now: Timestamp, effects: &mut Effects) {
    if state.setup.subject == ScreenSource::Recording {
        return;
    }
    let is_older = |at: Timestamp, limit: i64| now.0.saturating_sub(at.0) >= limit;
    let mut walk_ms = match state.view.pane {
        PaneId::Volumes => WALK_MS,
        _ => BACKGROUND_WALK_MS,
    };
    if let Some(pause) = has_changed_much(state).then_some(0).or(state.view.volumes.loads.renewal_pause()) {
        let took = state.view.volumes.polling.walk_ms;
        walk_ms = took.saturating_mul(PAUSE_PER_WALK).max(pause.cast_signed() * 1000).clamp(RECOUNT_MS, walk_ms);
    }
    let view = &mut state.view.volumes;
    // The time is cleared until the answer arrives, so that a hanging disk does not collect threads.
    if view.polling.sampled_at.take_if(|at| is_older(*at, SAMPLE_MS)).is_some() {
        effects.push(Effect::SampleVolumes);
    }
    if !view.is_reading && view.polling.walked_at.is_some_and(|at| is_older(at, walk_ms)) {
        read(state, effects);
    }
}

/// Checks whether the usage of a volume is far from what it was when its files were counted.
fn has_changed_much(state: &State) -> bool {
    let has_changed = |row: &VolumeRow| {
        let space = row.facts.space?;
        let counted = state.view.volumes.counted.get(&row.facts.dir)?;
        Some(space.used().abs_diff(*counted) > space.total / VolumesView::RECOUNT_SHARE)
    };
    let mut rows = state.world.volumes.iter().flat_map(|facts| &facts.report.rows);
    rows.any(|row| has_changed(row) == Some(true))
}

/// Takes the partial or complete result of a walk.
pub(crate) fn on_read(state: &mut State, result: Result<Arc<VolumesFacts>, String>, effects: &mut Effects) {
    let is_done = result.as_ref().map_or(true, |facts| facts.report.is_whole());
    state.view.volumes.is_reading = !is_done;
    state.view.volumes.error = result.as_ref().err().cloned();
    match result {
        // A partial result would look like less usage, so it never replaces a complete one.
        Ok(facts) => {
            let known = state.world.volumes.as_ref();
            if is_done || !known.is_some_and(|known| known.report.is_whole()) {
                let used = |row: &VolumeRow| Some((row.facts.dir.clone(), row.facts.space?.used()));
                state.view.volumes.counted = facts.report.rows.iter().filter_map(used).collect();
                if state.setup.subject == ScreenSource::Recording {
                    state.view.volumes.loads.note_recorded(&facts.report);
                }
                state.world.volumes = Some(facts);
                join_writes(state);
                sample::join_volumes(state);
            }
        }
        Err(cause) => notify(state, effects, NoticeLevel::Error, &cause),
    }
    if is_done {
        select_worst(state);
        let polling = &mut state.view.volumes.polling;
        let begun = polling.walked_at.replace(state.now);
        polling.walk_ms = begun.map_or(0, |at| state.now.0.saturating_sub(at.0));
        if std::mem::take(&mut state.view.volumes.polling.is_walk_queued) {
            read(state, effects);
        }
    }
}

pub(crate) fn on_walk_begun(state: &mut State) {
    state.view.volumes.loads.on_walk_begun();
    state.view.volumes.past.get_or_insert_default();
}

/// Takes the last day of each volume's growth, as estimated from its segments.
pub(crate) fn on_past(state: &mut State, past: Vec<Past>) {
    state.view.volumes.past = Some(past);
    join_writes(state);
}

/// Copies the bytes recently written to each partition into the last walk. The next sample derives a trend from them.
fn join_writes(state: &mut State) {
    if let Some(facts) = &mut state.world.volumes {
        for row in &mut Arc::make_mut(facts).report.rows {
            state.view.volumes.add_writes(&mut row.facts);
        }
    }
    state.view.volumes.touch();
}

/// Puts the cursor on a failed log dir, or else on the fullest, until the operator moves it.
fn select_worst(state: &mut State) {
    let mut rows = state.world.volumes.iter().flat_map(|facts| &facts.report.rows);
    let failed = rows.find(|row| text::needs_repair(row)).map(|row| row.facts.dir.as_path());
    if !state.view.volumes.has_selection()
        && let Some(dir) = failed.or_else(|| text::fullest_dir(&state.world))
    {
        state.view.volumes.select_dir(dir);
    }
}

pub(crate) fn on_stored_usage(state: &mut State, samples: Vec<UsedSample>) {
    state.view.volumes.samples.extend(samples);
    state.view.volumes.touch_space();
}

pub(crate) fn on_reclaimable(state: &mut State, bytes: BTreeMap<PathBuf, u64>) {
    state.view.volumes.reclaimable = bytes;
    state.view.volumes.touch_space();
}

/// Records a sample, and updates the free space and the growth rates of the last walk.
pub(crate) fn on_space(state: &mut State, at: Timestamp, dirs: &BTreeMap<PathBuf, SpaceFacts>) {
    let is_stopped = state.world.is_broker_down();
    let view = &mut state.view.volumes;
    view.touch_space();
    view.polling.sampled_at = Some(state.now);
    let Some(facts) = &mut state.world.volumes else {
        return;
    };
    let report = &mut Arc::make_mut(facts).report;
    let rows = std::mem::take(&mut report.rows);
    // Keep the bytes of other files (`foreign`) from the last walk, because a sample cannot show whose files grew.
    let other_bytes: Vec<Option<u64>> = rows.iter().map(|row| row.foreign).collect();
    let mut walked: Vec<_> = rows.into_iter().map(|row| row.facts).collect();
    for facts in &mut walked {
        facts.space = dirs.get(&facts.dir).copied();
    }
    let sample = |dir: &VolumeFacts| Some(UsedSample { at, volume: dir.volume.clone()?, used: dir.space?.used() });
    view.samples.extend(walked.iter().filter_map(sample));
    *report = VolumeReport::of(walked, &view.samples.to_vec(), at, report.full_at);
    for (row, other) in report.rows.iter_mut().zip(other_bytes) {
        row.foreign = other;
    }
    if is_stopped {
        view.loads.on_stopped();
    } else {
        view.loads.note(report);
    }
}

/// Takes the files of a partition, or of a directory outside the log dirs.
pub(crate) fn on_files(state: &mut State, dir: PathBuf, name: String, files: Result<Vec<FileUsage>, String>) {
    let view = &mut state.view.volumes;
    if is_outside_dir(name.as_ref()) {
        view.outside.insert(name, files);
    } else {
        let files = files.map(Arc::from);
        view.files = Some(FilesOfLog { dir, name, files });
    }
    view.touch();
}

/// Switches between the log dirs of this host and those of the whole cluster.
pub(crate) fn toggle_cluster(state: &mut State) {
    let opens = !cluster_volumes::rows::is_in_front(state);
    state.view.pane = PaneId::Volumes;
    state.view.volumes.filter = Filter::default();
    state.view.volumes.touch();
    state.view.cluster_volumes = opens.then(|| cluster_volumes::rows::moved(state, 0));
}

pub(crate) fn move_by(state: &mut State, rows: isize) {
    if cluster_volumes::rows::is_in_front(state) {
        state.view.cluster_volumes = Some(cluster_volumes::rows::moved(state, rows));
    } else if let Some(facts) = state.shown().volumes.clone() {
        state.view.volumes.move_by(&facts.report, rows);
    }
}

pub(crate) fn enter(state: &mut State, effects: &mut Effects) {
    if let Some(facts) = state.shown().volumes.clone()
        && let Some((dir, name)) = state.view.volumes.enter(&facts.report)
    {
        if state.setup.subject == ScreenSource::Recording {
            let cause = "a recording has no file lists".to_owned();
            return on_files(state, dir, name, Err(cause));
        }
        effects.push(Effect::ListFiles { dir, name });
    }
}

/// Goes up one level. Returns `false` at the top level.
pub(crate) fn back(state: &mut State) -> bool {
    if !state.view.volumes.filter.is_active() && state.view.cluster_volumes.take().is_some() {
        return true;
    }
    let facts = state.shown().volumes.clone();
    let report = facts.as_ref().map(|facts| &facts.report);
    state.view.volumes.back(report)
}

pub(crate) fn toggle_mark(state: &mut State) {
    if let Some(facts) = state.shown().volumes.clone() {
        state.view.volumes.toggle_mark(&facts.report);
    }
}

/// Handles an action while the pane is in front and no dialog is open. Returns `false` to leave it to the shared keys.
pub(crate) fn on_action(state: &mut State, action: &Action) -> bool {
    if *action != Action::Choose('d') || cluster_volumes::rows::is_in_front(state) {
        return false;
    }
    let details = details(state);
    state.view.overlays.extend(details);
    true
}

/// Returns a dialog with every finding and figure of the selected log dir.
fn details(state: &State) -> Option<Overlay> {
    let world = state.shown();
    let view = &state.view.volumes;
    let report = &world.volumes.as_ref()?.report;
    let index = view.dir_index(report)?;
    let row = report.rows.get(index)?;
    let mut lines = Vec::new();
    for finding in &view.notes.get(index)?.findings {
        lines.push(text::finding_text(finding));
        lines.extend(Some(finding.next.clone()).filter(|next| !next.is_empty()));
        lines.push(String::new());
    }
    lines.extend(text::figures(state, row));
    Some(Overlay::Lines { title: format!("Log dir {}", world.logs.dir_label(&row.facts.dir)), lines, scroll: 0 })
}

/// Returns the dir name of the selected partition, or of the first partition of the selected topic.
pub(crate) fn selected_partition(state: &State) -> Option<String> {
    if cluster_volumes::rows::is_in_front(state) {
        return None;
    }
    let view = &state.view.volumes;
    let keys = view.path.iter().chain(view.selected_item().map(|item| &item.key));
    let row = view.dir(&state.shown().volumes.as_ref()?.report)?;
    let is_current = |log: &&LogUsage| !log.kind.is_leftover();
    let logs = || row.facts.usage.logs.iter().filter(is_current);
    let found = keys.rev().find_map(|key| match key {
        UsageKey::Log(name) => logs().find(|log| log.name == *name),
        UsageKey::Topic(topic) => logs().find(|log| log.topic().as_ref() == Some(topic)),
        _ => None,
    });
    found.map(|log| log.name.clone())
}
