//! Queries the running cluster about the other replicas of this host's partitions, as evidence for offline plans.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::task::JoinSet;

use super::comparisons::{Comparisons, compare_with_leaders};
use super::connection::{BlockingClient, Login, runtime};
use super::leader_copies::leader_copies;
use crate::client::{Address, Client, ClientError, ClusterMetadata, Connector, OffsetSpec, network};
use crate::cluster::MetadataImage;
use crate::context::{Context, OpError, clock};
use crate::disk::Storage;
use crate::host::{Candidate, Identity};
use crate::log::{Finding, FindingCode, Severity};
use crate::plan::cleanup::{GroupCommits, LeaderCopy};
use crate::plan::copy_proof::CopyProof;
use crate::plan::{EvidenceSource, ReplicaEvidence};
use crate::settings::broker_login::Peers;
use crate::terms::{Offset, Timestamp, TopicPartition};

/// The timeout for the first answer of brokers that were found in the metadata log rather than named by the user.
const PEER_TIMEOUT: Duration = Duration::from_secs(4);
/// The timeout for the metadata after that answer. It leaves time to ask another broker if the first one has frozen.
const METADATA_TIMEOUT: Duration = Duration::from_secs(15);

/// The cluster's partitions and the log end offsets of the other brokers, at one point in time.
#[derive(Debug)]
pub(crate) struct ClusterEvidence {
    pub(crate) metadata: ClusterMetadata,
    /// The addresses through which the cluster answered.
    bootstrap: Vec<Address>,
    /// The login with which it answered.
    connector: Connector,
    /// The log end offset that each other broker reported for its replica.
    ends: BTreeMap<TopicPartition, BTreeMap<i32, Offset>>,
    /// What the leaders report about the partitions that this host's broker follows.
    pub(crate) leaders: BTreeMap<TopicPartition, LeaderCopy>,
    /// How the replicas that this host does not serve compare with their leaders.
    pub(crate) comparisons: Comparisons,
    /// The partitions whose commits were asked first, and the answer.
    pub(crate) commits: OnceLock<(BTreeSet<TopicPartition>, Option<GroupCommits>)>,
    at: Timestamp,
}

/// The local broker on whose behalf the cluster is queried.
pub(crate) struct LocalBroker<'a> {
    pub(crate) candidate: &'a Candidate,
    /// The ids in its log dirs.
    pub(crate) identity: &'a Identity,
    pub(crate) node_id: Option<i32>,
    pub(crate) disk: &'a dyn Storage,
    pub(crate) log_dirs: &'a [PathBuf],
    /// Whether the broker is stopped, or has taken a log dir offline.
    pub(crate) is_down: bool,
    /// The cluster metadata that it has, and a name for its source.
    pub(crate) image: Option<&'a MetadataImage>,
    pub(crate) image_source: &'static str,
    /// Fetches the cluster metadata from the controllers, if the broker's own is lost.
    pub(crate) from_controllers: &'a (dyn Fn() -> Option<MetadataImage> + Sync),
}

impl LocalBroker<'_> {
    /// Returns the addresses of the other brokers, and where they are from.
    fn way_in(&self, context: &Context, id: i32) -> (Vec<Address>, &'static str) {
        let of = |image: Option<&MetadataImage>| {
            image.map_or_else(Vec::new, |image| peers(context, self.candidate, image, id))
        };
        let login = Login::of(context, Some(self.candidate), Peers::Brokers).ok();
        let listed = login.and_then(|login| Address::parse_list(login.bootstrap_servers()?).ok());
        match (listed, of(self.image)) {
            (Some(listed), known) => ([listed, known].concat(), "bootstrap.servers and the metadata"),
            (None, known) if known.is_empty() => (of((self.from_controllers)().as_ref()), "the controllers"),
            (None, known) => (known, self.image_source),
        }
    }
}

impl ClusterEvidence {
    /// Queries the cluster that `--bootstrap` names. Without that option, and only while this host's broker is down,
    /// queries the other brokers that the metadata or the client properties name.
    ///
    /// Returns `None` if there is no broker to query. A failure is a finding, because the command continues without the
    /// answer.
    pub(crate) fn query(context: &Context, by: &LocalBroker<'_>) -> Result<Option<Self>, Box<Finding>> {
        let is_named = context.bootstrap.is_some();
        let (peers, source) = match by.node_id {
            _ if is_named => (Vec::new(), ""),
            // An address in the metadata may belong to another cluster by now. Only an id can show that.
            Some(id) if by.is_down && by.identity.cluster_id.is_some() => by.way_in(context, id),
            _ => return Ok(None),
        };
        if !is_named && (peers.is_empty() || network::refusal(&peers).is_some()) {
            return Ok(None);
        }
        let finding = |severity, text: String| {
            let finding = Finding::new(FindingCode::ClusterNotAsked, severity, text);
            Box::new(
                finding
                    .next("Pass a running broker of this cluster with --bootstrap HOST:PORT, and --command-config FILE if it needs TLS or SASL."),
            )
        };
        let query = || -> Result<Self, OpError> {
            if is_named {
                let live = BlockingClient::new(context)?;
                let metadata = live.run(live.client.metadata(None))?;
                return Ok(live.run(query_log_ends(&live.client, metadata, by)));
            }
            let connector = Login::of(context, Some(by.candidate), Peers::Brokers)?.connector(context)?;
            let ours = Vec::from_iter(by.identity.cluster_id.clone());
            let client = |peer: &Address| connector.client(vec![peer.clone()]).restricted(ours.clone(), None);
            let clients = peers.iter().map(client).collect();
            let timed_out = |limit: Duration| OpError::failed(format!("no answer in {} s", limit.as_secs()));
            runtime()?.block_on(async {
                let first = tokio::time::timeout(PEER_TIMEOUT, first_to_answer(clients)).await;
                let client = first.map_err(|_| timed_out(PEER_TIMEOUT))??;
                let metadata = tokio::time::timeout(METADATA_TIMEOUT, client.metadata(None)).await;
                let metadata = metadata.map_err(|_| timed_out(METADATA_TIMEOUT))??;
                Ok(query_log_ends(&Arc::new(client), metadata, by).await)
            })
        };
        let severity = if is_named {
            Severity::Warning
        } else {
            // The user did not ask for this query, and all brokers may be down. The metadata log is used instead, with
            // its age.
            Severity::Routine
        };
        let list: Vec<String> = peers.iter().map(ToString::to_string).collect();
        let cluster = query().map_err(|error| {
            let brokers = if is_named {
                "the cluster".to_owned()
            } else {
                format!("the other brokers ({}, from {source})", list.join(", "))
            };
            let text = format!("cannot query {brokers} about the other replicas: {error}");
            finding(severity, text)
        })?;
        match (&by.identity.cluster_id, &cluster.metadata.cluster_id) {
            (Some(ours), Some(theirs)) if ours != theirs => {
                let text = format!("--bootstrap points to cluster {theirs}, but these log dirs belong to {ours}");
                Err(finding(Severity::Warning, text))
            }
            (None, Some(theirs)) => {
                let text =
                    format!("the answer of cluster {theirs} is not used: the cluster id of these log dirs is unknown");
                Err(finding(Severity::Warning, text))
            }
            _ => Ok(Some(cluster)),
        }
    }

    /// Runs `ask` with a new client of the same cluster. Returns `None` if the cluster no longer answers.
    pub(crate) fn ask_again<F: Future<Output: Send>>(
        &self,
        ask: impl FnOnce(Arc<Client>) -> F + Send,
    ) -> Option<F::Output> {
        let client = self.connector.client(self.bootstrap.clone());
        let client = Arc::new(client.restricted_to(self.metadata.cluster_id.clone()?));
        let run = || {
            runtime().ok()?.block_on(async {
                // The answer tells the client the addresses of the brokers.
                client.metadata(Some(&[])).await.ok()?;
                Some(ask(client).await)
            })
        };
        // The caller may be a task of another runtime, whose thread must not block on this one.
        std::thread::scope(|scope| scope.spawn(run).join().ok()?)
    }

    /// Returns how much of this host's replica its leader is proved to have.
    pub(crate) fn proof(&self, partition: &TopicPartition) -> Option<CopyProof> {
        self.comparisons.get(partition)?.proof()
    }

    /// Checks whether another broker has reported the log end offset of its replica.
    pub(crate) fn has_answered(&self, partition: &TopicPartition, broker: i32) -> bool {
        (self.ends.get(partition)).is_some_and(|ends| ends.contains_key(&broker))
    }

    /// Checks whether another member of the current ISR of `partition` has answered.
    pub(crate) fn has_peer_in_sync(&self, partition: &TopicPartition) -> bool {
        let known = self.metadata.partitions.get(partition);
        known.is_some_and(|known| known.isr.iter().any(|id| self.has_answered(partition, *id)))
    }

    /// Updates the partitions of which `image` shows `broker` as the only in-sync replica, although another leads by now.
    pub(crate) fn update_leaders(&self, image: &mut Arc<MetadataImage>, broker: i32) {
        for (partition, known) in &self.metadata.partitions {
            let stored = image.partition(partition);
            if let Some(leader) = known.leader.filter(|id| self.has_answered(partition, *id))
                && !known.isr.contains(&broker)
                && stored.is_some_and(|stored| stored.isr.iter().all(|id| *id == broker))
            {
                Arc::make_mut(image).set_leader(partition, leader, &known.isr);
            }
        }
    }

    /// Returns the replicas of a partition as evidence for `broker`, or `None` if the cluster does not have the
    /// partition.
    pub(crate) fn replicas(&self, broker: Option<i32>, partition: &TopicPartition) -> Option<ReplicaEvidence> {
        let found = self.metadata.partitions.get(partition)?;
        Some(ReplicaEvidence {
            broker,
            isr: found.isr.clone(),
            leader: found.leader,
            as_of: self.at,
            source: EvidenceSource::Cluster,
            ends: (self.ends.get(partition).into_iter().flatten()).map(|(broker, end)| (*broker, *end)).collect(),
        })
    }
}

/// Returns the listeners that the peers of `node` have in the metadata log for the login of this run.
pub(crate) fn peers(context: &Context, node: &Candidate, image: &MetadataImage, node_id: i32) -> Vec<Address> {
    // An unreadable file is reported later, when the client is created.
    let login = Login::of(context, Some(node), Peers::Brokers).unwrap_or(Login::Anonymous);
    login.registered(image, |id| id != node_id)
}

/// Requests the list of brokers from all clients at once, so that a frozen broker does not hide a running one.
async fn first_to_answer(clients: Vec<Client>) -> Result<Client, ClientError> {
    let mut asked = JoinSet::new();
    for client in clients {
        asked.spawn(async move { client.metadata(Some(&[])).await.map(|_| client) });
    }
    let mut errors = Vec::new();
    while let Some(Ok(answer)) = asked.join_next().await {
        match answer {
            Ok(first) => return Ok(first),
            Err(error) => errors.push(error),
        }
    }
    if errors.len() == 1 {
        return Err(errors.remove(0));
    }
    let mut tried: Vec<_> = errors.iter().map(ClientError::in_one_line).collect();
    tried.sort();
    Err(ClientError::NoBroker { tried })
}

/// Queries all other brokers at once for their log end offsets of the partitions that this host's broker has.
async fn query_log_ends(client: &Arc<Client>, metadata: ClusterMetadata, by: &LocalBroker<'_>) -> ClusterEvidence {
    let at = clock::now();
    let node_id = by.node_id;
    let mut by_broker: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
    for (partition, known) in &metadata.partitions {
        if node_id.is_none_or(|id| !known.replicas.contains(&id)) {
            continue;
        }
        for broker in known.replicas.iter().filter(|id| Some(**id) != node_id) {
            by_broker.entry(*broker).or_default().push(partition.clone());
        }
    }
    let mut ends: BTreeMap<TopicPartition, BTreeMap<i32, Offset>> = BTreeMap::new();
    let running = client.brokers();
    let mut asked = JoinSet::new();
    for (broker, partitions) in by_broker.into_iter().filter(|(id, _)| running.contains(id)) {
        let client = Arc::clone(client);
        asked.spawn(async move {
            let offsets = client.offsets(broker, OffsetSpec::LogEnd, &partitions).await;
            (broker, offsets)
        });
    }
    for (broker, offsets) in asked.join_all().await {
        // The offsets of a broker that does not answer stay unknown.
        for (partition, answer) in offsets.unwrap_or_default() {
            if let Ok(Some(end)) = answer {
                ends.entry(partition).or_default().insert(broker, end);
            }
        }
    }
    ClusterEvidence {
        leaders: leader_copies(client, &metadata, &ends).await,
        comparisons: compare_with_leaders(client, &metadata, &ends, by).await,
        metadata,
        bootstrap: client.config().bootstrap.clone(),
        connector: client.connector(),
        commits: OnceLock::new(),
        ends,
        at,
    }
}
