//! Gives all panes the sizes of one *sample*, which is the periodic listing of a running broker's files.
//!
//! Settings, findings and the state of a volume arrive at other times. The `apply_to_*` functions give them the sizes
//! of the newest sample before they are drawn, so no screen has two sizes for a partition.

use std::sync::Arc;

use crate::dashboard::state::State;
use crate::dashboard::state::sample::HostSample;
use crate::plan::volumes::{LogDirState, VolumeFacts, VolumeReport};

pub(super) fn on_sample(state: &mut State, sample: HostSample) {
    if !state.world.may_broker_be_running() {
        return;
    }
    if let Some(open_listing) = &mut state.view.volumes.partition_files
        && state.frozen.is_none()
        && let Some(new) = sample.dir(&open_listing.log_dir).and_then(|dir| dir.open_files.as_ref())
        && new.dir_name == open_listing.dir_name
    {
        open_listing.clone_from(new);
    }
    state.world.logs.check.crash_costs = sample.dirs.iter().filter_map(|dir| dir.crash_cost.clone()).collect();
    state.world.logs.on_sample(sample);
    apply_to_rows(state);
    apply_to_segments(state);
    apply_to_volumes(state);
}

/// Copies the sample's sizes to the partition table, and marks that table for sorting.
pub(super) fn apply_to_rows(state: &mut State) {
    let is_starting = state.world.startup_in_progress().is_some();
    // A new partition shows in the Segments pane only once its settings are read, so request that read.
    state.view.segments.last_read.is_outdated |= state.world.logs.apply_sampled_sizes(is_starting);
    state.view.recovery_table.mark_outdated();
}

/// Updates the Segments pane from the sample. A partition that the sample lacks is dropped, unless the pane's own facts
/// are newer than the sample.
pub(crate) fn apply_to_segments(state: &mut State) {
    let (Some(sample), Some(facts)) = (&state.world.logs.sample, &mut state.world.retention) else {
        return;
    };
    let facts = Arc::make_mut(facts);
    facts.host.now = facts.host.now.max(sample.now);
    facts.sources.checkpoints.extend(sample.dirs.iter().map(|dir| (dir.files.path.clone(), dir.files.checkpoints)));
    facts.host.logs.retain_mut(|log| {
        let Some(dir) = sample.dir(&log.facts.log_dir) else { return true };
        match dir.files.partition(&log.facts.dir_name) {
            Some(sampled) if sampled.partition.is_some() => sampled.apply_to(&mut log.facts),
            Some(_) => {}
            None => return dir.at < facts.read_at,
        }
        true
    });
}

/// Recounts the usage in the Volumes pane from the sample. A missing or unknown log dir keeps its old facts.
pub(crate) fn apply_to_volumes(state: &mut State) {
    let (Some(sample), Some(facts)) = (&state.world.logs.sample, &mut state.world.volumes) else {
        return;
    };
    let report = &mut Arc::make_mut(facts).report;
    let view = &mut state.view.volumes;
    let dirs = report.rows.iter_mut().map(|row| {
        if matches!(row.state, LogDirState::Missing | LogDirState::Unknown) {
            return row.facts.clone();
        }
        let Some(dir) = sample.dir(&row.facts.dir) else {
            return row.facts.clone();
        };
        // The old usage is cleared so that the clone below does not copy it.
        row.facts.usage.logs.clear();
        // Other files' size is the used space minus Kafka's files, so both must be from the same moment.
        let mut facts = VolumeFacts { space: dir.space, ..row.facts.clone() };
        facts.usage.logs = dir.files.partitions.iter().map(|partition| partition.usage.clone()).collect();
        view.copy_recent_writes(&mut facts);
        facts
    });
    let recounted = VolumeReport::of(dirs.collect(), &[], report.at, report.full_at);
    // Only what depends on the sizes is taken over. The state and the forecast of a log dir stay.
    for (row, new) in report.rows.iter_mut().zip(recounted.rows) {
        row.facts.usage = new.facts.usage;
        row.kinds = new.kinds;
        row.foreign = new.foreign;
        row.imbalance = new.imbalance;
        row.takes_next = new.takes_next;
    }
    view.on_sampled(report);
}
