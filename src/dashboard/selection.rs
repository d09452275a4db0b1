//! Finds the partition, topic, offset or log dir under the cursor, which menus and commands use as their default.

use std::path::{Path, PathBuf};

use crate::dashboard::action::PaneId;
use crate::dashboard::panes::recovery::state::detail::DetailItem;
use crate::dashboard::panes::replicas::state::table::ReplicaPage;
use crate::dashboard::panes::volumes::state::items::UsageKey;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::{LogId, PartitionRow};
use crate::terms::Offset;

/// Returns the partition with this dir name; the first one if two log dirs have it.
pub(crate) fn find_partition(name: &str, state: &State) -> Option<LogId> {
    (0..state.world.logs.dirs.len()).find_map(|dir| state.world.logs.row_id(dir, name))
}

/// Returns the partition of this host that the record viewer or the pane in front has selected.
pub(crate) fn selected_partition(state: &State) -> Option<&PartitionRow> {
    let view = &state.view;
    let world = state.world_on_screen();
    let find = |dir: &Path, name: &str| world.logs.row(world.logs.row_id(world.logs.dir_index(dir)?, name)?);
    if let Some(viewer) = &view.record_viewer {
        return find(&viewer.partition.log_dir, &viewer.partition.name);
    }
    match view.pane {
        PaneId::Recovery => state.selected_partition_row(),
        PaneId::Segments => {
            let log = &view.segments.selected_partition(world.retention.as_ref()?)?.facts;
            find(&log.log_dir, &log.dir_name)
        }
        PaneId::Volumes if view.cluster_volumes.is_none() => {
            let volumes = &view.volumes;
            let mut keys = volumes.drill_path.iter().chain(volumes.selected_item().map(|item| &item.key));
            keys.find_map(|key| match key {
                UsageKey::PartitionDir(name) => find(volumes.open_dir.as_ref()?, name),
                _ => None,
            })
        }
        PaneId::Replicas if view.replicas.page() != ReplicaPage::Brokers => {
            let name = view.replicas.selected_replica(&world.cluster)?.partition.to_string();
            world.logs.row(find_partition(&name, state)?)
        }
        _ => None,
    }
}

/// Returns the topic whose own row is selected.
pub(super) fn selected_topic(state: &State) -> Option<String> {
    let view = &state.view;
    if view.record_viewer.is_some() {
        return None;
    }
    match view.pane {
        PaneId::Segments => {
            let facts = state.world_on_screen().retention.as_ref()?;
            let is_topic_row = view.segments.selected_partition(facts).is_none();
            if is_topic_row { view.segments.selected_topic(facts) } else { None }
        }
        PaneId::Volumes if view.cluster_volumes.is_none() => view.volumes.selected_topic().map(str::to_owned),
        _ => None,
    }
}

/// Returns the first offset of the selected segment, batch or record.
pub(super) fn selected_offset(state: &State) -> Option<Offset> {
    let view = &state.view;
    let world = state.world_on_screen();
    selected_partition(state)?;
    if let Some(viewer) = &view.record_viewer {
        return Some(viewer.selected_row()?.first_offset);
    }
    match view.pane {
        PaneId::Recovery => match view.partition_detail.as_ref()?.selected_item(world)? {
            DetailItem::Segment(segment) => Some(segment.base_offset),
            DetailItem::Finding(_) => None,
        },
        PaneId::Segments => {
            let (_, log) = view.segments.find_open_partition(world.retention.as_ref()?)?;
            let segment = log.facts.segments.get(view.segments.segment_cursor(log)?)?;
            Some(segment.base_offset)
        }
        PaneId::Volumes => match view.volumes.selected_item()?.key {
            UsageKey::Segment(base) => Some(Offset(base)),
            _ => None,
        },
        _ => None,
    }
}

/// Returns the log dir that is selected in the Volumes pane, if that pane is in front.
pub(crate) fn selected_log_dir(state: &State) -> Option<PathBuf> {
    if state.view.pane != PaneId::Volumes {
        return None;
    }
    let facts = state.world.volumes.as_ref()?;
    let row = state.view.volumes.current_dir(&facts.report)?;
    Some(row.facts.dir.clone())
}
