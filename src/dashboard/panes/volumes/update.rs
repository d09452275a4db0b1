//! Handles the keys of the Volumes pane, and decides when the volumes are measured.
//!
//! A *walk* counts every file in the log dirs, and is rare. A *sample* reads only the free space, and is frequent. A
//! *projection* predicts when a volume is full. A *recording* is a replayed session, in which nothing can be measured.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use super::state::VolumesView;
use super::state::items::{PartitionFileList, UsageKey};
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
use crate::plan::volumes::{
    FileUsage, LogUsage, RecentGrowth, SpaceFacts, UsedSample, VolumeFacts, VolumeReport, VolumeRow,
};
use crate::present::volumes::VolumesFacts;
use crate::terms::Timestamp;

/// The time between two samples of the free space. A sample costs one `statvfs` for each log dir.
const SAMPLE_MS: i64 = 2_000;
/// The time between two walks while the pane is in front. A walk costs one `stat` for each file.
const WALK_MS: i64 = 60_000;
/// The time between two walks while another pane is in front.
const BACKGROUND_WALK_MS: i64 = 300_000;
/// The shortest time between two walks, however fast the usage changes.
const MIN_WALK_PAUSE_MS: i64 = 4_000;
/// An early walk also waits this many times as long as the last one took, so that walks cannot keep a disk busy.
const PAUSE_PER_WALK: i64 = 20;

/// Starts the first walk, unless it is done or under way.
pub(crate) fn walk_if_missing(state: &mut State, effects: &mut Effects) {
    if state.world.volumes.is_none() && !state.view.volumes.is_walking {
        start_walk(state, effects);
    }
}

/// Starts a walk. If one is under way it may have missed a change, so another one follows it.
pub(crate) fn start_walk(state: &mut State, effects: &mut Effects) {
    let view = &mut state.view.volumes;
    if state.setup.source == ScreenSource::Recording {
        let text = "the recording has no volume data up to this point";
        view.walk_error = state.world.volumes.is_none().then(|| text.to_owned());
    } else if view.is_walking {
        view.schedule.is_walk_queued = true;
    } else if state.world.broker.is_some() {
        view.is_walking = true;
        view.schedule.walked_at = Some(state.now);
        effects.push(Effect::ReadVolumes);
    }
}

/// Samples the free space often, and walks the log dirs rarely.
pub(crate) fn on_tick(state: &mut State, now: Timestamp, effects: &mut Effects) {
    if state.setup.source == ScreenSource::Recording {
        return;
    }
    let is_older = |at: Timestamp, limit: i64| now.0.saturating_sub(at.0) >= limit;
    let walk_ms = walk_interval_ms(state);
    let view = &mut state.view.volumes;
    // The time is cleared until the answer arrives, so that a hanging disk does not collect threads.
    if view.schedule.sampled_at.take_if(|at| is_older(*at, SAMPLE_MS)).is_some() {
        effects.push(Effect::MeasureFreeSpace);
    }
    if !view.is_walking && view.schedule.walked_at.is_some_and(|at| is_older(at, walk_ms)) {
        start_walk(state, effects);
    }
}

/// Returns the time between two walks. It is shorter than usual if the counts or a projection are going out of date.
fn walk_interval_ms(state: &State) -> i64 {
    let view = &state.view.volumes;
    let usual_ms = if state.view.pane == PaneId::Volumes { WALK_MS } else { BACKGROUND_WALK_MS };
    let early_seconds = if has_changed_much(state) { Some(0) } else { view.projections.seconds_until_walk() };
    let Some(early_seconds) = early_seconds else { return usual_ms };
    let rest_ms = view.schedule.last_walk_ms.saturating_mul(PAUSE_PER_WALK);
    rest_ms.max(early_seconds.cast_signed() * 1000).clamp(MIN_WALK_PAUSE_MS, usual_ms)
}

/// Checks whether the usage of a volume is far from what it was when its files were counted.
fn has_changed_much(state: &State) -> bool {
    let has_changed = |row: &VolumeRow| {
        let space = row.facts.space?;
        let used_at_walk = state.view.volumes.used_at_walk.get(&row.facts.dir)?;
        Some(space.used().abs_diff(*used_at_walk) > space.total / VolumesView::RECOUNT_DIVISOR)
    };
    let mut rows = state.world.volumes.iter().flat_map(|facts| &facts.report.rows);
    rows.any(|row| has_changed(row) == Some(true))
}

/// Takes the partial or complete result of a walk.
pub(crate) fn on_walk_result(state: &mut State, result: Result<Arc<VolumesFacts>, String>, effects: &mut Effects) {
    let is_done = result.as_ref().map_or(true, |facts| facts.report.is_whole());
    state.view.volumes.is_walking = !is_done;
    state.view.volumes.walk_error = result.as_ref().err().cloned();
    match result {
        // A partial result would look like less usage, so it never replaces a complete one.
        Ok(facts) => {
            let has_complete_result = state.world.volumes.as_ref().is_some_and(|last| last.report.is_whole());
            if is_done || !has_complete_result {
                let used = |row: &VolumeRow| Some((row.facts.dir.clone(), row.facts.space?.used()));
                state.view.volumes.used_at_walk = facts.report.rows.iter().filter_map(used).collect();
                if state.setup.source == ScreenSource::Recording {
                    state.view.volumes.projections.add_recorded_sample(&facts.report);
                }
                state.world.volumes = Some(facts);
                copy_recent_writes(state);
                // Count the usage again from the newest listing of a running broker's files.
                sample::apply_to_volumes(state);
            }
        }
        Err(cause) => notify(state, effects, NoticeLevel::Error, &cause),
    }
    if is_done {
        select_worst_dir(state);
        let polling = &mut state.view.volumes.schedule;
        let begun = polling.walked_at.replace(state.now);
        polling.last_walk_ms = begun.map_or(0, |at| state.now.0.saturating_sub(at.0));
        if std::mem::take(&mut polling.is_walk_queued) {
            start_walk(state, effects);
        }
    }
}

/// Makes the health verdict wait for the first projection. `past_growth` is `None` until a walk begins, as in a replay.
pub(crate) fn on_walk_begun(state: &mut State) {
    state.view.volumes.projections.on_walk_begun();
    state.view.volumes.past_growth.get_or_insert_default();
}

/// Takes the last day of each volume's growth, as estimated from its segments.
pub(crate) fn on_past_growth(state: &mut State, past: Vec<RecentGrowth>) {
    state.view.volumes.past_growth = Some(past);
    copy_recent_writes(state);
}

/// Adds each partition's recent writes to the result of the last walk. The next sample derives a trend from them.
fn copy_recent_writes(state: &mut State) {
    if let Some(facts) = &mut state.world.volumes {
        for row in &mut Arc::make_mut(facts).report.rows {
            state.view.volumes.copy_recent_writes(&mut row.facts);
        }
    }
    state.view.volumes.invalidate();
}

/// Puts the cursor on a failed log dir, or else on the fullest, until the operator moves it.
fn select_worst_dir(state: &mut State) {
    let mut rows = state.world.volumes.iter().flat_map(|facts| &facts.report.rows);
    let failed = rows.find(|row| text::needs_repair(row)).map(|row| row.facts.dir.as_path());
    if !state.view.volumes.has_selection()
        && let Some(dir) = failed.or_else(|| text::fullest_dir(&state.world))
    {
        state.view.volumes.select_dir(dir);
    }
}

/// Takes the samples that earlier runs have stored.
pub(crate) fn on_stored_usage(state: &mut State, samples: Vec<UsedSample>) {
    state.view.volumes.samples.extend(samples);
    state.view.volumes.invalidate_space();
}

/// Takes the bytes of stale files in each log dir that are proved safe to delete.
pub(crate) fn on_reclaimable(state: &mut State, bytes: BTreeMap<PathBuf, u64>) {
    state.view.volumes.reclaimable_by_dir = bytes;
    state.view.volumes.invalidate_space();
}

/// Records a sample, and updates the free space and the growth rates of the last walk.
pub(crate) fn on_space_sample(state: &mut State, at: Timestamp, dirs: &BTreeMap<PathBuf, SpaceFacts>) {
    let is_stopped = state.world.is_broker_down();
    let view = &mut state.view.volumes;
    view.invalidate_space();
    view.schedule.sampled_at = Some(state.now);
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
        view.projections.on_broker_stopped();
    } else {
        view.projections.add_sample(report);
    }
}

/// Takes the files of a partition, or of a directory outside the log dirs.
pub(crate) fn on_files_listed(
    state: &mut State,
    log_dir: PathBuf,
    dir_name: String,
    files: Result<Vec<FileUsage>, String>,
) {
    let view = &mut state.view.volumes;
    // The name of an outside directory ends with a slash.
    if is_outside_dir(dir_name.as_ref()) {
        view.outside_listings.insert(dir_name, files);
    } else {
        let files = files.map(Arc::from);
        view.partition_files = Some(PartitionFileList { log_dir, dir_name, files });
    }
    view.invalidate();
}

/// Switches between the log dirs of this host and those of the whole cluster.
pub(crate) fn toggle_cluster(state: &mut State) {
    let shows_cluster = !cluster_volumes::rows::is_in_front(state);
    state.view.pane = PaneId::Volumes;
    state.view.volumes.filter = Filter::default();
    state.view.volumes.invalidate();
    state.view.cluster_volumes = shows_cluster.then(|| cluster_volumes::rows::view_moved_by(state, 0));
}

pub(crate) fn move_by(state: &mut State, rows: isize) {
    if cluster_volumes::rows::is_in_front(state) {
        state.view.cluster_volumes = Some(cluster_volumes::rows::view_moved_by(state, rows));
    } else if let Some(facts) = state.world_on_screen().volumes.clone() {
        state.view.volumes.move_by(&facts.report, rows);
    }
}

/// Opens the row under the cursor, and requests the list of its files if that is needed.
pub(crate) fn enter(state: &mut State, effects: &mut Effects) {
    if let Some(facts) = state.world_on_screen().volumes.clone()
        && let Some((dir, name)) = state.view.volumes.enter(&facts.report)
    {
        if state.setup.source == ScreenSource::Recording {
            let cause = "a recording has no file lists".to_owned();
            return on_files_listed(state, dir, name, Err(cause));
        }
        effects.push(Effect::ListFiles { dir, name });
    }
}

/// Goes up one level. Returns `false` at the top level.
pub(crate) fn back(state: &mut State) -> bool {
    if !state.view.volumes.filter.is_active() && state.view.cluster_volumes.take().is_some() {
        return true;
    }
    let facts = state.world_on_screen().volumes.clone();
    let report = facts.as_ref().map(|facts| &facts.report);
    state.view.volumes.back(report)
}

pub(crate) fn toggle_mark(state: &mut State) {
    if let Some(facts) = state.world_on_screen().volumes.clone() {
        state.view.volumes.toggle_mark(&facts.report);
    }
}

/// Opens the details of the selected log dir on `d`. Returns `false` for any other action.
pub(crate) fn open_details_on_key(state: &mut State, action: &Action) -> bool {
    if *action != Action::Letter('d') || cluster_volumes::rows::is_in_front(state) {
        return false;
    }
    let dialog = details_dialog(state);
    state.view.overlays.extend(dialog);
    true
}

/// Returns a dialog with every finding and figure of the selected log dir.
fn details_dialog(state: &State) -> Option<Overlay> {
    let world = state.world_on_screen();
    let view = &state.view.volumes;
    let report = &world.volumes.as_ref()?.report;
    let index = view.current_dir_index(report)?;
    let row = report.rows.get(index)?;
    let mut lines = Vec::new();
    for finding in &view.dir_notes.get(index)?.findings {
        lines.push(text::finding_text(finding));
        lines.extend(Some(finding.next.clone()).filter(|next| !next.is_empty()));
        lines.push(String::new());
    }
    lines.extend(text::figure_sentences(state, row));
    Some(Overlay::Text { title: format!("Log dir {}", world.logs.dir_label(&row.facts.dir)), lines, scroll: 0 })
}

/// Returns the dir name of the selected partition, or of the first partition of the selected topic.
pub(crate) fn selected_partition(state: &State) -> Option<String> {
    if cluster_volumes::rows::is_in_front(state) {
        return None;
    }
    let view = &state.view.volumes;
    let keys = view.drill_path.iter().chain(view.selected_item().map(|item| &item.key));
    let row = view.current_dir(&state.world_on_screen().volumes.as_ref()?.report)?;
    let is_not_stale = |log: &&LogUsage| !log.kind.is_leftover();
    let logs = || row.facts.usage.logs.iter().filter(is_not_stale);
    let found = keys.rev().find_map(|key| match key {
        UsageKey::PartitionDir(name) => logs().find(|log| log.name == *name),
        UsageKey::Topic(topic) => logs().find(|log| log.topic().as_ref() == Some(topic)),
        _ => None,
    });
    found.map(|log| log.name.clone())
}
