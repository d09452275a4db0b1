//! Reports the state of this host's broker, and whether the screen needs data on the other brokers.

use super::state::table::{BrokerSummary, ReplicaListScope, ReplicaPage};
use crate::dashboard::action::PaneId;
use crate::dashboard::panes::cluster_volumes;
use crate::dashboard::state::State;

/// Returns what the cluster reports about this host's broker, or `None` while no broker answers.
pub(crate) fn local_broker(state: &State) -> Option<&BrokerSummary> {
    let cluster = &state.world_on_screen().cluster;
    if cluster.facts.is_none() || cluster.unreachable_since.is_some() {
        return None;
    }
    state.view.replicas.summary.brokers.iter().find(|broker| broker.is_local)
}

/// Checks whether the view in front shows replicas that do not concern this host's broker.
pub(crate) fn shows_other_brokers(state: &State) -> bool {
    let table = &state.view.replicas;
    let lists_others = || match table.page() {
        ReplicaPage::Broker(id) => table.summary.brokers.iter().all(|broker| broker.id != id || !broker.is_local),
        ReplicaPage::Brokers | ReplicaPage::List => table.scope == ReplicaListScope::Cluster,
    };
    (state.view.pane == PaneId::Replicas && lists_others()) || cluster_volumes::rows::is_in_front(state)
}
