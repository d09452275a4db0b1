//! Handles the keys of the Replicas pane, and takes each new *sample*: the result of one poll of the running cluster.

use std::sync::Arc;

use super::state::table::ReplicaPage;
use super::text::{TonedText, details_notes};
use crate::dashboard::action::Action;
use crate::dashboard::forms::overlay::Overlay;
use crate::dashboard::kit::FOLD_KEY;
use crate::dashboard::state::{ScreenSource, State};
use crate::present::replicas::facts::ClusterFacts;
use crate::terms::Timestamp;

/// The length in bytes up to which a paragraph fits into the details dialog.
const MAX_PARAGRAPH: usize = 500;

pub(crate) fn on_sample(state: &mut State, mut facts: ClusterFacts) {
    if state.setup.source == ScreenSource::Recording {
        state.view.replicas.replay_estimator.update_estimates(facts.at, &mut facts.rows, facts.node_id);
    }
    state.world.cluster.facts = Some(facts);
    state.world.cluster.unreachable_since = None;
    // The history needs every sample, and several may arrive between two frames.
    if state.frozen.is_none() {
        state.view.replicas.invalidate();
        state.view.replicas.refresh(&state.world.cluster);
    }
}

/// Notes that no broker answered. The time of the first failure stays.
pub(crate) fn on_unreachable(state: &mut State, cause: String, at: Timestamp) {
    let lost = &mut state.world.cluster.unreachable_since;
    let since = lost.take().map_or(at, |(since, _)| since);
    *lost = Some((since, cause));
}

/// Takes the leaders and ISRs from the metadata log on disk.
pub(crate) fn on_disk_facts(state: &mut State, stored: Arc<ClusterFacts>) {
    if state.frozen.is_none() {
        state.view.replicas.set_disk_facts(stored);
    }
}

/// Handles an action while the pane is in front and no dialog is open. Returns `false` to leave it to the shared keys.
pub(crate) fn on_action(state: &mut State, action: &Action) -> bool {
    let world = state.frozen.as_ref().map_or(&state.world, |frozen| &frozen.world);
    let view = &mut state.view.replicas;
    let shows_brokers = view.page() == ReplicaPage::Brokers;
    match action {
        Action::Enter => view.enter(),
        Action::Back => return view.back(),
        Action::MoveToFirst if !shows_brokers => view.unpin(),
        Action::Letter(FOLD_KEY) => view.toggle_fold(),
        Action::Letter('d') => show_details(state, &details_notes(state)),
        // These need the list of replicas, and the shared keys then change its scope or its order.
        Action::NextReplicaScope => {
            view.open_list();
            return false;
        }
        Action::ShiftSortColumn(_) | Action::SortReplicas(_) | Action::ReverseOrder if shows_brokers => {
            view.open_list();
            return false;
        }
        // A sample must not change the subject of a command while it is typed, and a new order keeps the selection.
        Action::OpenCommandLine
        | Action::OpenMenu
        | Action::ShiftSortColumn(_)
        | Action::SortReplicas(_)
        | Action::ReverseOrder => {
            view.pin_selection(&world.cluster);
            return false;
        }
        _ => return false,
    }
    true
}

/// Opens a dialog with the full text about the selection.
pub(crate) fn show_details(state: &mut State, notes: &[TonedText]) {
    // The dialog scrolls by paragraph, so a list of many errors gets one paragraph for each.
    let paragraphs = notes.iter().flat_map(|note| match note.text.len() {
        ..MAX_PARAGRAPH => vec![note.text.as_str()],
        _ => note.text.split_inclusive("; ").collect(),
    });
    state.view.overlays.push(Overlay::text("Details", paragraphs.map(str::to_owned).collect()));
}

/// Returns the dir name of the selected partition. The page of brokers selects none.
pub(crate) fn selected_partition(state: &State) -> Option<String> {
    let view = &state.view.replicas;
    let row = view.selected_replica(&state.world_on_screen().cluster)?;
    (view.page() != ReplicaPage::Brokers).then(|| row.partition.to_string())
}

pub(crate) fn move_by(state: &mut State, rows: isize) {
    let world = state.frozen.as_ref().map_or(&state.world, |frozen| &frozen.world);
    state.view.replicas.move_by(&world.cluster, rows);
}
