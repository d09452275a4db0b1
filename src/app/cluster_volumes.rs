//! The table of the log dirs of the whole cluster: its text, its rows and its cursor.

use crate::observe::cluster::BrokerVolume;
use crate::present::volumes::state_word;

use super::action::PaneId;
use super::kit::cursor::moved_row;
use super::state::State;

/// The cursor of the table, while it replaces the volumes of this host.
#[derive(Debug, Clone, Default)]
pub struct ClusterVolumesView {
    /// The broker and the log dir under the cursor.
    selected: Option<(i32, String)>,
}

/// Returns whether the table is on screen.
pub fn is_in_front(state: &State) -> bool {
    state.view.pane == PaneId::Volumes && state.view.cluster_volumes.is_some()
}

/// Returns the rows that match the filter, and the position of the cursor among them.
pub fn rows(state: &State) -> (Vec<&BrokerVolume>, usize) {
    let facts = state.shown().cluster.facts.iter().filter(|it| !it.is_partial());
    let passes = |it: &&BrokerVolume| {
        let broker = format!("broker {}", it.broker);
        let texts = [broker.as_str(), it.dir.as_str(), state_word(it)];
        state.view.volumes.filter.lets_pass(texts.into_iter())
    };
    let rows: Vec<_> = facts.flat_map(|facts| &facts.volumes).filter(passes).collect();
    let cursor = state.view.cluster_volumes.as_ref().and_then(|view| {
        let (broker, dir) = view.selected.as_ref()?;
        rows.iter().position(|it| it.broker == *broker && it.dir == *dir)
    });
    (rows, cursor.unwrap_or(0))
}

/// Returns the log dir under the cursor; `None` unless the table is in front and has a row.
pub(super) fn selected(state: &State) -> Option<&BrokerVolume> {
    let (rows, cursor) = rows(state);
    rows.get(cursor).copied().filter(|_| is_in_front(state))
}

/// Returns the view with its cursor moved by `step` rows; it stops at both ends.
pub(super) fn moved(state: &State, step: isize) -> ClusterVolumesView {
    let (rows, place) = rows(state);
    let row = moved_row(&rows, Some(place), step);
    ClusterVolumesView { selected: row.map(|it| (it.broker, it.dir.clone())) }
}

#[doc(hidden)]
pub use crate::compat::app::cluster_volumes::*;
