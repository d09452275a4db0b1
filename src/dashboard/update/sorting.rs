//! The order of the tables.

use crate::dashboard::action::{Action, PaneId};
use crate::dashboard::kit::sort_beside;
use crate::dashboard::panes::recovery::state::column::LogColumn;
use crate::dashboard::panes::volumes::state::sort::VolumeSort;
use crate::dashboard::state::State;

/// Sorts the table of the pane in front.
pub(super) fn on_action(state: &mut State, action: &Action) {
    let pane = state.view.pane;
    let table = &mut state.view.table;
    let replicas = &mut state.view.replicas;
    let volumes = &mut state.view.volumes;
    let mirror = &mut state.view.mirror;
    match (action, pane) {
        (Action::SortBeside(step), PaneId::Volumes) => volumes.sort_beside(*step),
        (Action::SortBeside(step), PaneId::Mirror) => mirror.sort_beside(*step),
        (Action::SortBeside(step), PaneId::Replicas) => replicas.sort_beside(*step),
        (Action::SortBeside(step), _) => {
            (table.sort, table.direction) = sort_beside(&LogColumn::ALL, table.sort, *step);
        }
        (Action::SortBy { column, direction }, _) => {
            (table.sort, table.direction) = (*column, *direction);
        }
        (Action::SortReplicas { column, direction }, _) => {
            (replicas.sort, replicas.direction) = (*column, *direction);
        }
        (&Action::SortVolumes { column, direction }, _) => {
            *volumes.sort_mut() = VolumeSort { column, direction };
        }
        (&Action::SortMirror(sort), _) => mirror.sort_by(sort),
        (Action::NextScope, _) => replicas.scope = replicas.scope.next(),
        (Action::TurnOrder, PaneId::Volumes) => {
            let sort = volumes.sort_mut();
            sort.direction = sort.direction.turned();
        }
        (Action::TurnOrder, PaneId::Mirror) => mirror.turn(),
        (Action::TurnOrder, PaneId::Replicas) => replicas.direction = replicas.direction.turned(),
        (Action::TurnOrder, _) => table.direction = table.direction.turned(),
        _ => {}
    }
    table.touch();
    replicas.touch();
    volumes.touch();
}
