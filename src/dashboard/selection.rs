//! Finds the partition, topic, offset or log dir under the cursor, which menus and commands use as their default.

use std::path::PathBuf;

use crate::dashboard::action::PaneId;
use crate::dashboard::panes::recovery::state::detail::DetailItem;
use crate::dashboard::panes::replicas::state::table::ReplicaPage;
use crate::dashboard::panes::volumes::state::items::UsageKey;
use crate::dashboard::state::State;
use crate::dashboard::state::logs::row::{LogId, PartitionRow};
use crate::terms::Offset;

/// Returns the partition with this dir name; the first one if two log dirs have it.
pub(crate) fn find_log(name: &str, state: &State) -> Option<LogId> {
    let dirs = 0..state.world.logs.dirs.len();
    dirs.into_iter().find_map(|dir| state.world.logs.id(dir, name))
}

/// Returns the partition of this host that the viewer or the pane in front has selected.
pub(crate) fn selected_partition(state: &State) -> Option<&PartitionRow> {
    let view = &state.view;
    let world = state.shown();
    let find = |dir: &std::path::Path, name: &str| world.logs.row(world.logs.id(world.logs.dir_at(dir)?, name)?);
    if let Some(viewer) = &view.viewer {
        return find(&viewer.partition.log_dir, &viewer.partition.name);
    }
    match view.pane {
        PaneId::Recovery => state.selected_log(),
        PaneId::Segments => {
            let log = &view.segments.selected_log(world.retention.as_ref()?)?.facts;
            find(&log.log_dir, &log.dir_name)
        }
        PaneId::Volumes if view.cluster_volumes.is_none() => {
            let volumes = &view.volumes;
            let mut keys = volumes.path.iter().chain(volumes.selected_item().map(|item| &item.key));
            keys.find_map(|key| match key {
                UsageKey::Log(name) => find(volumes.open.as_ref()?, name),
                _ => None,
            })
        }
        PaneId::Replicas if view.replicas.page() != ReplicaPage::Brokers => {
            let name = view.replicas.selected(&world.cluster)?.partition.to_string();
            world.logs.row(find_log(&name, state)?)
        }
        _ => None,
    }
}

/// Returns the topic whose own row is selected.
pub(super) fn selected_topic(state: &State) -> Option<String> {
    let view = &state.view;
    match view.pane {
        _ if view.viewer.is_some() => None,
        PaneId::Segments => {
            let facts = state.shown().retention.as_ref()?;
            let is_topic = view.segments.selected_log(facts).is_none();
            if is_topic { view.segments.topic(facts) } else { None }
        }
        PaneId::Volumes if view.cluster_volumes.is_none() => view.volumes.selected_topic().map(str::to_owned),
        _ => None,
    }
}

/// Returns the first offset of the selected segment, batch or record.
pub(super) fn selected_offset(state: &State) -> Option<Offset> {
    let view = &state.view;
    let world = state.shown();
    selected_partition(state)?;
    if let Some(viewer) = &view.viewer {
        return Some(viewer.selected()?.first);
    }
    match view.pane {
        PaneId::Recovery => match view.detail.as_ref()?.selected(world)? {
            DetailItem::Segment(segment) => Some(segment.base_offset),
            DetailItem::Finding(_) => None,
        },
        PaneId::Segments => {
            let (_, log) = view.segments.open_log(world.retention.as_ref()?)?;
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
pub(crate) fn selected_volume(state: &State) -> Option<PathBuf> {
    if state.view.pane != PaneId::Volumes {
        return None;
    }
    let facts = state.world.volumes.as_ref()?;
    let row = state.view.volumes.dir(&facts.report)?;
    Some(row.facts.dir.clone())
}
