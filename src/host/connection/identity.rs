//! Which cluster the local log dirs belong to. A client that is restricted to it compares the ids on every new
//! connection, before it sends any other request.

use std::collections::BTreeSet;
use std::path::PathBuf;

use crate::client::Client;
use crate::context::{Context, ErrorCode, OpError};
use crate::host::{Candidate, Identity, find_candidates};
use crate::terms::rights;

/// The cluster that a client must be talking to.
#[derive(Debug, Default)]
pub(crate) struct ExpectedCluster {
    /// The accepted ids. The set is empty if no id is known.
    ids: BTreeSet<String>,
    /// Why the id cannot be confirmed although the command is about a local broker.
    unconfirmed: Option<String>,
}

impl ExpectedCluster {
    /// Returns the cluster of the broker that a command is about. `candidate` is an error if no single broker was found.
    pub(crate) fn of(context: &Context, candidate: Result<&Candidate, &OpError>) -> Self {
        let settings = &context.settings;
        match (candidate, &settings.log_dirs, &settings.config) {
            (Ok(candidate), ..) => Self::of_broker(candidate),
            (Err(_), Some(log_dirs), _) => Self::of_log_dirs(&log_dirs.value),
            (Err(error), None, Some(_)) => Self { ids: BTreeSet::new(), unconfirmed: Some(error.in_one_line()) },
            (Err(_), None, None) => Self::of_any_local_broker(context),
        }
    }

    /// Returns the cluster that the `meta.properties` files in `log_dirs` name.
    pub(crate) fn of_log_dirs(log_dirs: &[PathBuf]) -> Self {
        let id_of = |dir| Identity::read(std::slice::from_ref(dir)).cluster_id;
        let ids: BTreeSet<String> = log_dirs.iter().filter_map(id_of).collect();
        let dirs: BTreeSet<_> = log_dirs.iter().map(|dir| dir.display().to_string()).collect();
        let dirs = Vec::from_iter(dirs).join(", ");
        let unconfirmed = match ids.len() {
            0 => Some(format!("no meta.properties with a cluster.id can be read in {dirs}")),
            1 => None,
            _ => Some(format!(
                "the log dirs {dirs} belong to different clusters ({})",
                ids.iter().cloned().collect::<Vec<_>>().join(", ")
            )),
        };
        Self { ids, unconfirmed }
    }

    fn of_broker(candidate: &Candidate) -> Self {
        let mut dirs = candidate.broker.log_dirs.value.clone();
        if candidate.has_configured_log_dirs() {
            let metadata_dir = candidate.broker.metadata_log_dir.iter();
            dirs.extend(metadata_dir.map(|dir| dir.value.clone()));
        }
        Self::of_log_dirs(&dirs)
    }

    /// Accepts the cluster of each broker on a host that runs several. One unknown id leaves nothing to compare with.
    fn of_any_local_broker(context: &Context) -> Self {
        let candidates = find_candidates(context).unwrap_or_default().candidates;
        let each: Vec<Self> = candidates.iter().map(Self::of_broker).collect();
        if each.iter().any(|cluster| cluster.ids.is_empty()) {
            return Self::default();
        }
        Self { ids: each.into_iter().flat_map(|cluster| cluster.ids).collect(), unconfirmed: None }
    }

    /// Returns the id, if exactly one is expected.
    pub(crate) fn id(&self) -> Option<&str> {
        if self.ids.len() != 1 {
            return None;
        }
        self.ids.first().map(String::as_str)
    }

    /// Restricts `client` to this cluster.
    pub(crate) fn restrict(&self, client: Client) -> Client {
        client.restricted(self.ids.iter().cloned().collect(), self.unconfirmed.clone())
    }
}

/// Refuses a change unless the local log dirs, the plan and the brokers all name the same cluster.
///
/// `client` has already compared the brokers' id with the local one, if that is known.
pub(crate) fn confirm_cluster(client: &Client, planned: Option<&str>, live: Option<&str>) -> Result<(), OpError> {
    let Some(live) = live else {
        return Err(OpError::refused(
            "the brokers report no cluster id, so krescue cannot confirm which cluster it would change",
        )
        .code(ErrorCode::ClusterMismatch));
    };
    if let Some(reason) = client.unconfirmed() {
        return Err(OpError::refused(format!(
            "cannot confirm that cluster {live} is the cluster of this host's broker: {reason}"
        ))
        .code(ErrorCode::ClusterMismatch)
        .hint(format!(
            "Nothing was changed. {} an intact log dir with --log-dirs DIR.",
            rights::by_user("Run krescue as root or as the broker's user, or name", "Name")
        ))
        .hint(
            "To change the cluster without this check, run the command with --bootstrap on a host that has no broker.",
        ));
    }
    if planned == Some(live) {
        return Ok(());
    }
    Err(OpError::refused(format!(
        "the plan is for another cluster: it was made for {}, and the brokers belong to {live}",
        planned.unwrap_or("a cluster with an unknown id")
    ))
    .code(ErrorCode::ClusterMismatch)
    .hint("Nothing was changed. Check --bootstrap, or make the plan again."))
}
