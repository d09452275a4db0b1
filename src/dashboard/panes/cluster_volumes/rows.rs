//! The rows and the cursor of the table of all brokers' log dirs, which the key `v` opens in the Volumes pane.

use super::state::ClusterVolumesView;
use crate::dashboard::action::PaneId;
use crate::dashboard::kit::cursor::moved_row;
use crate::dashboard::state::State;
use crate::observe::cluster::BrokerVolume;
use crate::present::volumes::state_label;

pub(crate) fn is_in_front(state: &State) -> bool {
    state.view.pane == PaneId::Volumes && state.view.cluster_volumes.is_some()
}

/// Returns the rows that match the filter, and the position of the cursor among them.
pub(crate) fn rows_and_cursor(state: &State) -> (Vec<&BrokerVolume>, usize) {
    // A partial poll has asked only some of the brokers.
    let facts = state.world_on_screen().cluster.facts.iter().filter(|facts| !facts.is_partial);
    let matches_filter = |volume: &&BrokerVolume| {
        let broker = format!("broker {}", volume.broker);
        let texts = [broker.as_str(), volume.dir.as_str(), state_label(volume)];
        state.view.volumes.filter.accepts(texts.into_iter())
    };
    let rows: Vec<_> = facts.flat_map(|facts| &facts.volumes).filter(matches_filter).collect();
    let cursor = state.view.cluster_volumes.as_ref().and_then(|view| {
        let (broker, dir) = view.selected.as_ref()?;
        rows.iter().position(|volume| volume.broker == *broker && volume.dir == *dir)
    });
    (rows, cursor.unwrap_or(0))
}

/// Returns the log dir under the cursor; `None` unless the table is in front and has a row.
pub(crate) fn selected_dir(state: &State) -> Option<&BrokerVolume> {
    if !is_in_front(state) {
        return None;
    }
    let (rows, cursor) = rows_and_cursor(state);
    rows.get(cursor).copied()
}

/// Returns the view with its cursor moved by `step` rows; it stops at both ends.
pub(crate) fn view_moved_by(state: &State, step: isize) -> ClusterVolumesView {
    let (rows, cursor) = rows_and_cursor(state);
    let row = moved_row(&rows, Some(cursor), step);
    ClusterVolumesView { selected: row.map(|volume| (volume.broker, volume.dir.clone())) }
}
