//! Selects the row that was clicked in a summary or a preview.

use super::{common, keys};
use crate::dashboard::action::PaneId;
use crate::dashboard::effect::Effects;
use crate::dashboard::panes::segments::state::facts::{HostKey, key as log_key};
use crate::dashboard::selection;
use crate::dashboard::state::State;

/// Shows `pane` with the cursor on a row, which had this index and name in the clicked table.
pub(super) fn on_row(state: &mut State, pane: PaneId, index: usize, name: &str, effects: &mut Effects) {
    let is_overview = state.view.pane == PaneId::Overview;
    keys::show(state, pane, effects);
    if is_overview {
        common::set_filter(state, "");
    }
    let log = selection::find_log(name, state);
    let world = state.frozen.as_ref().map_or(&state.world, |frozen| &frozen.world);
    let view = &mut state.view;
    match pane {
        PaneId::Recovery if let Some(log) = log => {
            view.detail = None;
            view.table.select(log);
        }
        PaneId::Segments if let Some(facts) = &world.retention => {
            let log = facts.host.logs.iter().find(|log| log.facts.dir_name == name);
            let key = match log {
                Some(log) if world.logs.topics().iter().all(|topic| topic != name) => HostKey::Log(log_key(log)),
                _ => HostKey::Topic(name.to_owned()),
            };
            view.segments.select(facts, key);
        }
        PaneId::Volumes if let Some(facts) = &world.volumes => {
            view.cluster_volumes = None;
            view.volumes.select_named(&facts.report, name);
        }
        PaneId::Replicas => view.replicas.select_listed(&world.cluster, is_overview, index, name),
        _ => {}
    }
}
