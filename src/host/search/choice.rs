//! Chooses among the nodes of a host: by the name of a container or by a node id, or any one for its cluster.

use std::collections::BTreeSet;
use std::sync::{PoisonError, RwLock};

use super::{SearchResult, only_candidate};
use crate::context::{ErrorCode, OpError};
use crate::host::ports::{is_dedicated_controller, node_noun};
use crate::host::{Candidate, Identity};
use crate::terms::shell;

/// The value of `--node`. It is set before the settings are read, because parsing looks up the names of log dirs.
static CHOSEN: RwLock<Option<String>> = RwLock::new(None);

/// Narrows every search of this process to the node with this container name or id.
pub(crate) fn choose_node(name: Option<String>) {
    *CHOSEN.write().unwrap_or_else(PoisonError::into_inner) = name;
}

pub(crate) fn chosen_node() -> Option<String> {
    CHOSEN.read().unwrap_or_else(PoisonError::into_inner).clone()
}

/// The names by which `--node` selects a candidate.
struct NodeNames {
    container: Option<String>,
    id: Option<i32>,
}

impl NodeNames {
    fn of(candidate: &Candidate) -> Self {
        Self { container: candidate.container_name(), id: candidate.node_id(&identity(candidate)) }
    }

    fn has(&self, name: &str) -> bool {
        self.container.as_deref() == Some(name) || self.id.is_some_and(|id| name.parse() == Ok(id))
    }
}

fn identity(candidate: &Candidate) -> Identity {
    Identity::read(&candidate.broker.log_dirs.value)
}

/// Keeps the candidates that are named `name`. `weaker` searches on, because a search stops at its strongest evidence.
pub(super) fn narrow(
    mut found: SearchResult,
    name: &str,
    weaker: impl FnOnce() -> SearchResult,
) -> Result<SearchResult, OpError> {
    let is_named = |candidate: &Candidate| NodeNames::of(candidate).has(name);
    let (mut named, others): (Vec<_>, Vec<_>) = found.candidates.into_iter().partition(is_named);
    if named.is_empty() {
        named = weaker().candidates.into_iter().filter(is_named).collect();
    }
    if named.is_empty() {
        let text = format!("no broker on this host has the container name or node id {}", shell::quote(name));
        let error = OpError::usage(text).code(ErrorCode::BrokerNotFound);
        return Err(found.notes.into_iter().chain(choices(&others)).fold(error, OpError::hint));
    }
    found.candidates = named;
    Ok(found)
}

/// Returns one line for each candidate: the option that selects it, and what tells it from the others.
pub(super) fn choices(candidates: &[Candidate]) -> Vec<String> {
    let names: Vec<NodeNames> = candidates.iter().map(NodeNames::of).collect();
    let is_unique = |name: &String| names.iter().filter(|other| other.has(name)).count() == 1;
    let mut lines = Vec::new();
    for (candidate, own) in candidates.iter().zip(&names) {
        let name = own.container.clone().into_iter().chain(own.id.map(|id| id.to_string())).find(is_unique);
        let option = match (name, &candidate.broker.path) {
            (Some(name), _) => format!("--node {}", shell::quote(name)),
            (None, Some(path)) => format!("--config {}", shell::quote(path)),
            (None, None) => format!("--log-dirs {}", shell::quote(candidate.label())),
        };
        let role = node_noun(&candidate.broker);
        let node = own.id.map_or_default(|id| format!("{role} {id}, "));
        let state = if candidate.was_used() { "" } else { ", new or not mounted" };
        lines.push(format!("{option}  ({node}{}; log dirs: {}{state})", candidate.found_by, candidate.log_dirs_text()));
    }
    lines
}

/// The node through which a command reaches the cluster.
pub(crate) struct ClusterEntry {
    pub(crate) candidate: Candidate,
    /// Whether it is one of several brokers, so that a command about one broker must name that.
    pub(crate) is_arbitrary: bool,
}

/// Returns the only node, or any broker if all nodes belong to one cluster. A running one is preferred.
pub(crate) fn cluster_entry(found: SearchResult) -> Result<ClusterEntry, OpError> {
    let clusters: BTreeSet<Option<String>> =
        found.candidates.iter().map(|candidate| identity(candidate).cluster_id).collect();
    let is_one_cluster = clusters.len() == 1 && !clusters.contains(&None);
    let is_broker = |candidate: &&Candidate| !is_dedicated_controller(&candidate.broker);
    let rank =
        |candidate: &&Candidate| (!is_broker(candidate), candidate.pid.is_none(), candidate.broker.path.is_none());
    match found.candidates.iter().min_by_key(rank) {
        Some(best) if is_one_cluster => Ok(ClusterEntry {
            candidate: best.clone(),
            is_arbitrary: found.candidates.iter().filter(is_broker).count() > 1,
        }),
        _ => Ok(ClusterEntry { candidate: only_candidate(found)?, is_arbitrary: false }),
    }
}
