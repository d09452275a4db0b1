//! Collects evidence about the other replicas of this host's partitions, for offline plans.
//!
//! An offline plan changes the files of a stopped broker, and must show whether the records that it deletes exist
//! elsewhere. The running cluster shows where the leaders' logs start and how large they are. Comparing leader epochs
//! with each leader gives the [proof of a copy](crate::plan::copy_proof): how much of the local replica the leader has
//! too. If the cluster does not answer, the replicas are known only from the *image*, the cluster metadata from the
//! metadata log or ZooKeeper. `Client::metadata` takes the topics to describe, where `None` means all.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};

use super::connection::{BlockingClient, LoginChoice, client_properties_beside, login_offer, new_runtime};
use super::metadata::controller_image_if_lost;
use super::{BrokerCandidate, ClusterAnswer, Host, NetworkAccess, TopicSettings};
use crate::client::{Address, Client, ClientError, ClientFactory, ClusterMetadata, EpochRequest, OffsetSpec, network};
use crate::context::{Context, OpError, clock};
use crate::engine::{ReplicaLookup, history_reader};
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::MetadataImage;
use crate::plan::cleanup::{GroupCommits, LeaderCopy};
use crate::plan::copy_proof::{CopyProof, LeaderComparison, LeaderFacts, ReplicaHistory};
use crate::plan::loss::ReplicaHolders;
use crate::plan::{EvidenceSource, LeaderAnswer, LeaderOffsets, ReplicaEvidence};
use crate::settings::broker_login::PeerKind;
use crate::terms::broker_login::{LoginOffer, general_step};
use crate::terms::{Offset, Order, Timestamp, TopicPartition, Uuid, shell};

/// The timeout for the first answer of brokers that were found in the metadata log rather than named by the user.
const PEER_TIMEOUT: Duration = Duration::from_secs(4);
/// The timeout for the metadata after that answer. It leaves time to ask another broker if the first one has frozen.
const METADATA_TIMEOUT: Duration = Duration::from_secs(15);

/// The time for all requests that compare replicas with one leader. The leaders are asked at once.
const COMPARISON_TIMEOUT: Duration = Duration::from_secs(10);

/// The time in which one leader must report its offsets and sizes (`LeaderCopy`). The leaders are asked at once.
const LEADER_COPY_TIMEOUT: Duration = Duration::from_secs(4);
/// A search by time reads from the leader's disk, so only this many of its largest logs are searched.
const MAX_TIME_SEARCHES: usize = 50;

/// The cluster's partitions and the log end offsets of the other brokers, at one point in time.
#[derive(Debug)]
pub(crate) struct ClusterEvidence {
    pub(crate) metadata: ClusterMetadata,
    /// The addresses through which the cluster answered.
    bootstrap: Vec<Address>,
    client_factory: ClientFactory,
    log_ends: PeerLogEnds,
    /// What the leaders report about the partitions that this host's broker follows.
    pub(crate) leader_copies: BTreeMap<TopicPartition, LeaderCopy>,
    /// How the replicas that this host does not serve compare with their leaders.
    pub(crate) comparisons: LeaderComparisons,
    /// The partitions of the first query for consumer group commits, and the answer to that query.
    pub(crate) commits: OnceLock<(BTreeSet<TopicPartition>, Option<GroupCommits>)>,
    queried_at: Timestamp,
}

impl ClusterEvidence {
    /// Queries the cluster that `--bootstrap` names. Without that option, and only while this host's broker is down or
    /// has an offline log dir, queries the other brokers that the metadata or the client properties name.
    ///
    /// Returns `None` if there is no broker to query. A failure is a finding, because the command continues without the
    /// answer.
    fn query(host: &Host, topics: &TopicSettings) -> Result<Option<Self>, Box<Finding>> {
        let finding = |severity, text: String| {
            let next = "Pass a running broker of this cluster with --bootstrap HOST:PORT, and --command-config FILE if \
                        it needs TLS or SASL.";
            Box::new(Finding::new(FindingCode::ClusterNotAsked, severity, text).next(next))
        };
        let failure = |severity, brokers: &str, error: &OpError| {
            finding(severity, format!("cannot query {brokers} about the other replicas: {error}"))
        };
        let cluster = if host.context().bootstrap.is_some() {
            Self::query_bootstrap(host).map_err(|error| failure(Severity::Warning, "the cluster", &error))?
        } else {
            // An address in the metadata may belong to another cluster by now. Only the cluster id can show that.
            let may_ask_peers = host.has_unserved_logs() && host.identity.cluster_id.is_some();
            let (peers, source) = match host.node_id() {
                Some(id) if may_ask_peers => host.peer_addresses(topics, id),
                _ => return Ok(None),
            };
            // `why_unreachable` is set if this session may not use the network, as in a demo.
            if peers.is_empty() || network::why_unreachable(&peers).is_some() {
                return Ok(None);
            }
            // A failure is routine, because the user did not ask for this query and all brokers may be down.
            Self::query_peers(host, &peers).map_err(|error| {
                let list: Vec<String> = peers.iter().map(ToString::to_string).collect();
                failure(Severity::Routine, &format!("the other brokers ({}, from {source})", list.join(", ")), &error)
            })?
        };
        let mismatch = match (&host.identity.cluster_id, &cluster.metadata.cluster_id) {
            (Some(ours), Some(theirs)) if ours != theirs => {
                format!("--bootstrap points to cluster {theirs}, but these log dirs belong to {ours}")
            }
            (None, Some(theirs)) => {
                format!("the answer of cluster {theirs} is not used: the cluster id of these log dirs is unknown")
            }
            _ => return Ok(Some(cluster)),
        };
        Err(finding(Severity::Warning, mismatch))
    }

    fn query_bootstrap(host: &Host) -> Result<Self, OpError> {
        let live = BlockingClient::new(host.context())?;
        let metadata = live.block_on(live.client.metadata(None))?;
        Ok(live.block_on(collect_evidence(&live.client, metadata, host)))
    }

    /// Queries the cluster through the first of `peers` that answers with the cluster id of this host.
    fn query_peers(host: &Host, peers: &[Address]) -> Result<Self, OpError> {
        let context = host.context();
        let connector =
            LoginChoice::choose(context, Some(&host.candidate), PeerKind::Brokers)?.client_factory(context)?;
        let cluster_ids = Vec::from_iter(host.identity.cluster_id.clone());
        let client =
            |peer: &Address| connector.new_client(vec![peer.clone()]).restricted_to_clusters(cluster_ids.clone(), None);
        let clients = peers.iter().map(client).collect();
        let timed_out = |limit: Duration| OpError::failed(format!("no answer in {} s", limit.as_secs()));
        new_runtime()?.block_on(async {
            let first = timeout(PEER_TIMEOUT, first_to_answer(clients)).await;
            let client = first.map_err(|_| timed_out(PEER_TIMEOUT))??;
            let metadata = timeout(METADATA_TIMEOUT, client.metadata(None)).await;
            let metadata = metadata.map_err(|_| timed_out(METADATA_TIMEOUT))??;
            Ok(collect_evidence(&Arc::new(client), metadata, host).await)
        })
    }

    /// Runs `ask` with a new client of the same cluster. Returns `None` if the cluster no longer answers.
    pub(crate) fn query_again<F: Future<Output: Send>>(
        &self,
        ask: impl FnOnce(Arc<Client>) -> F + Send,
    ) -> Option<F::Output> {
        let client = self.client_factory.new_client(self.bootstrap.clone());
        let client = Arc::new(client.restricted_to_cluster(self.metadata.cluster_id.clone()?));
        let run = || {
            new_runtime().ok()?.block_on(async {
                // A request for no topics gives the client the addresses of the brokers.
                client.metadata(Some(&[])).await.ok()?;
                Some(ask(client).await)
            })
        };
        // The caller may be a task of another runtime, whose thread must not block on this one.
        std::thread::scope(|scope| scope.spawn(run).join().ok()?)
    }

    /// Returns how much of this host's replica its leader is proved to have.
    pub(crate) fn copy_proof(&self, partition: &TopicPartition) -> Option<CopyProof> {
        self.comparisons.get(partition)?.proof()
    }

    /// Checks whether another broker has reported the log end offset of its replica.
    pub(crate) fn has_reported_log_end(&self, partition: &TopicPartition, broker: i32) -> bool {
        self.log_ends.get(partition).is_some_and(|ends| ends.contains_key(&broker))
    }

    /// Checks whether another member of the current ISR of `partition` has answered.
    pub(crate) fn has_peer_in_sync(&self, partition: &TopicPartition) -> bool {
        let current = self.metadata.partitions.get(partition);
        current.is_some_and(|current| current.isr.iter().any(|id| self.has_reported_log_end(partition, *id)))
    }

    /// Corrects `image`, this host's possibly outdated cluster metadata. A partition gets the current leader and ISR if
    /// `image` shows `broker` as its only in-sync replica, but another broker leads by now and `broker` has left the
    /// ISR.
    pub(crate) fn update_leaders(&self, image: &mut Arc<MetadataImage>, broker: i32) {
        for (partition, current) in &self.metadata.partitions {
            let stored = image.partition(partition);
            if let Some(leader) = current.leader.filter(|id| self.has_reported_log_end(partition, *id))
                && !current.isr.contains(&broker)
                && stored.is_some_and(|stored| stored.isr.iter().all(|id| *id == broker))
            {
                Arc::make_mut(image).set_leader(partition, leader, &current.isr);
            }
        }
    }

    /// Returns the replicas of a partition of `broker`, or `None` if the cluster does not have the partition.
    pub(crate) fn replicas(&self, broker: Option<i32>, partition: &TopicPartition) -> Option<ReplicaEvidence> {
        let current = self.metadata.partitions.get(partition)?;
        Some(ReplicaEvidence {
            broker,
            isr: current.isr.clone(),
            leader: current.leader,
            as_of: self.queried_at,
            source: EvidenceSource::Cluster,
            ends: (self.log_ends.get(partition).into_iter().flatten()).map(|(broker, end)| (*broker, *end)).collect(),
        })
    }
}

impl Host {
    /// Returns what the running cluster says about the other replicas. Without it, no copy of a record is proved.
    pub(crate) fn cluster(&self) -> Option<&ClusterEvidence> {
        self.cluster_answer().as_ref().ok()?.as_deref()
    }

    pub(crate) fn cluster_error(&self) -> Option<&Finding> {
        self.cluster_answer().as_ref().err().map(AsRef::as_ref)
    }

    pub(crate) fn has_cluster_answer(&self) -> bool {
        self.cluster().is_some()
    }

    fn cluster_answer(&self) -> &ClusterAnswer {
        self.answers.cluster.get_or_init(|| match self.access.network {
            NetworkAccess::Peers => self.query_cluster(),
            NetworkAccess::PeersIfStopped if self.broker_state.is_down() => self.query_cluster(),
            _ => Ok(None),
        })
    }

    fn query_cluster(&self) -> ClusterAnswer {
        let topics = self.topics();
        // The caller may be a task of another runtime, whose thread must not block on this one.
        let answer = std::thread::scope(|scope| scope.spawn(|| ClusterEvidence::query(self, topics)).join());
        match answer.unwrap_or_else(|panic| std::panic::resume_unwind(panic)) {
            Ok(cluster) => Ok(cluster.map(Arc::new)),
            Err(finding) => Err(Box::new(self.with_login_advice(*finding))),
        }
    }

    /// Checks whether the broker is stopped, or has taken a log dir offline.
    fn has_unserved_logs(&self) -> bool {
        self.broker_state.is_down() || self.offline_dirs().next().is_some()
    }

    /// Returns the addresses of the brokers other than `id`, and where they are from.
    fn peer_addresses(&self, topics: &TopicSettings, id: i32) -> (Vec<Address>, &'static str) {
        let context = self.context();
        let peers_in = |image: &MetadataImage| registered_peers(context, &self.candidate, image, id);
        let login = LoginChoice::choose(context, Some(&self.candidate), PeerKind::Brokers).ok();
        let configured = login.and_then(|login| Address::parse_list(login.bootstrap_servers()?).ok());
        let registered = topics.image.as_deref().map_or_default(peers_in);
        if let Some(configured) = configured {
            return ([configured, registered].concat(), "bootstrap.servers and the metadata");
        }
        if !registered.is_empty() {
            return (registered, if topics.is_zookeeper { "ZooKeeper" } else { "this host's metadata log" });
        }
        // Asking the controllers needs the startup facts, which normally include the answer of the other brokers. That
        // answer is being computed here, so use an access that does not wait for it.
        let without_peers = self.with_access(self.access.limited_to(NetworkAccess::ZooKeeper));
        (controller_image_if_lost(context, &without_peers).as_ref().map_or_default(peers_in), "the controllers")
    }

    /// Returns what krescue would gain by logging in with the broker's own credentials.
    pub(crate) fn login_offer(&self) -> LoginOffer {
        login_offer(&self.context, &self.candidate)
    }

    /// Adds login advice to `finding`: to use the broker's own login, or a client properties file that is next to the
    /// broker's configuration.
    fn with_login_advice(&self, mut finding: Finding) -> Finding {
        if self.login_offer() != LoginOffer::Nothing {
            finding.next = format!("{} {}", finding.next, general_step());
        }
        if self.context.command_config.is_some() {
            return finding;
        }
        let config = self.candidate.broker.path.as_ref();
        let Some(file) = config.and_then(|path| client_properties_beside(path, None)) else {
            return finding;
        };
        let next =
            format!("{} This file has a client's settings: --command-config {}", finding.next, shell::quote(file));
        finding.next(next)
    }

    /// Returns a function that gives a partition's `ReplicaHolders`: the other brokers with a replica, their ISR state and log
    /// end offsets, and how much the leader is proved to have. `others` is `None` if those brokers are unknown.
    pub(crate) fn holders_lookup(&self) -> impl Fn(&TopicPartition) -> ReplicaHolders + Send + Sync + use<> {
        let node_id = self.node_id();
        let replicas = self.replica_lookup();
        let cluster = self.cluster_answer().as_ref().ok().cloned().flatten();
        let image = self.topics().image.clone();
        let is_damaged = self.topics().damage.is_some();
        move |partition| {
            let evidence = replicas(partition);
            let other_brokers = || {
                let current = cluster.as_ref().and_then(|cluster| cluster.metadata.partitions.get(partition));
                let mut brokers = match (image.as_ref().and_then(|image| image.partition(partition)), current) {
                    (Some(stored), _) => stored.replicas.to_vec(),
                    (None, Some(current)) => current.replicas.clone(),
                    (None, None) => return None,
                };
                if let Some(evidence) = &evidence {
                    brokers.extend(evidence.isr.iter().chain(evidence.ends.iter().map(|(id, _)| id)));
                }
                // A damaged metadata log can lack the record that added a replica.
                if is_damaged && let Some(current) = current {
                    brokers.extend(&current.replicas);
                }
                let own_id = node_id?;
                brokers.retain(|id| *id != own_id);
                brokers.sort_unstable();
                brokers.dedup();
                let may_lack_replicas = brokers.is_empty() && is_damaged && current.is_none();
                if may_lack_replicas { None } else { Some(brokers) }
            };
            let proof = cluster.as_ref().and_then(|cluster| cluster.copy_proof(partition));
            ReplicaHolders { others: other_brokers(), proof, evidence }
        }
    }

    /// Returns a lookup of each partition's replicas. It uses the running cluster's answer, or else the metadata
    /// log or ZooKeeper.
    pub(crate) fn replica_lookup(&self) -> ReplicaLookup {
        let cluster = self.cluster_answer().as_ref().ok().cloned().flatten();
        let image = self.topics().image.clone();
        let broker = self.node_id();
        let source = if self.topics().is_zookeeper { EvidenceSource::ZooKeeper } else { EvidenceSource::Disk };
        Arc::new(move |partition| {
            if let Some(found) = cluster.as_ref().and_then(|cluster| cluster.replicas(broker, partition)) {
                return Some(found);
            }
            let image = image.as_ref()?;
            let stored = image.partition(partition)?;
            Some(ReplicaEvidence {
                broker,
                isr: stored.isr.to_vec(),
                leader: stored.leader,
                as_of: image.timestamp,
                source,
                ends: Vec::new(),
            })
        })
    }
}

/// Returns the listeners that the peers of `node` have in the metadata log for the login of this run.
pub(crate) fn registered_peers(
    context: &Context,
    node: &BrokerCandidate,
    image: &MetadataImage,
    node_id: i32,
) -> Vec<Address> {
    // An unreadable file is reported later, when the client is created.
    let login = LoginChoice::choose(context, Some(node), PeerKind::Brokers).unwrap_or(LoginChoice::Anonymous);
    login.registered_addresses(image, |id| id != node_id)
}

/// Requests the list of brokers from all clients at once, so that a frozen broker does not hide a running one.
async fn first_to_answer(clients: Vec<Client>) -> Result<Client, ClientError> {
    let mut requests = JoinSet::new();
    for client in clients {
        requests.spawn(async move { client.metadata(Some(&[])).await.map(|_| client) });
    }
    let mut errors = Vec::new();
    while let Some(Ok(answer)) = requests.join_next().await {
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

/// Asks the other brokers about the partitions of this host's broker: first for their log end offsets, then each leader
/// for its sizes and its leader epochs.
async fn collect_evidence(client: &Arc<Client>, metadata: ClusterMetadata, host: &Host) -> ClusterEvidence {
    let queried_at = clock::now();
    let log_ends = query_log_ends(client, &metadata, host.node_id()).await;
    let mut leader_ends = LeaderEnds::new();
    for (partition, ends) in &log_ends {
        let leader = metadata.partitions.get(partition).and_then(|current| current.leader);
        if let Some((leader, end)) = leader.and_then(|id| ends.get_key_value(&id)) {
            leader_ends.entry(*leader).or_default().insert(partition.clone(), *end);
        }
    }
    ClusterEvidence {
        leader_copies: leader_copies(client, leader_ends.clone()).await,
        comparisons: compare_with_leaders(client, &metadata, leader_ends, host).await,
        metadata,
        bootstrap: client.config().bootstrap.clone(),
        client_factory: client.factory(),
        commits: OnceLock::new(),
        log_ends,
        queried_at,
    }
}

/// Queries all other brokers at once for their log end offsets of the partitions that broker `node_id` has.
async fn query_log_ends(client: &Arc<Client>, metadata: &ClusterMetadata, node_id: Option<i32>) -> PeerLogEnds {
    let mut by_broker: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
    for (partition, current) in &metadata.partitions {
        if node_id.is_none_or(|id| !current.replicas.contains(&id)) {
            continue;
        }
        for broker in current.replicas.iter().filter(|id| Some(**id) != node_id) {
            by_broker.entry(*broker).or_default().push(partition.clone());
        }
    }
    let mut ends = PeerLogEnds::new();
    let running = client.broker_ids();
    let mut requests = JoinSet::new();
    for (broker, partitions) in by_broker.into_iter().filter(|(id, _)| running.contains(id)) {
        let client = Arc::clone(client);
        requests.spawn(async move { (broker, client.offsets(broker, OffsetSpec::LogEnd, &partitions).await) });
    }
    for (broker, offsets) in requests.join_all().await {
        // The offsets of a broker that does not answer stay unknown.
        for (partition, answer) in offsets.unwrap_or_default() {
            if let Ok(Some(end)) = answer {
                ends.entry(partition).or_default().insert(broker, end);
            }
        }
    }
    ends
}

/// The log end offset that each other broker has reported for its replica of a partition.
type PeerLogEnds = BTreeMap<TopicPartition, BTreeMap<i32, Offset>>;

/// The log end offsets that each broker has reported for the partitions that it leads.
type LeaderEnds = BTreeMap<i32, BTreeMap<TopicPartition, Offset>>;

/// How each of this host's replicas compares with its leader.
pub(crate) type LeaderComparisons = BTreeMap<TopicPartition, LeaderComparison>;

/// A replica, and what is known about its partition before the leader is asked.
struct FollowedPartition {
    local: ReplicaHistory,
    isr: Vec<i32>,
    topic_id: Option<Uuid>,
    leader_end: Offset,
}

/// Compares this host's replicas with their leaders. A partition is left out unless its leader answers every request.
async fn compare_with_leaders(
    client: &Arc<Client>,
    metadata: &ClusterMetadata,
    leader_ends: LeaderEnds,
    host: &Host,
) -> LeaderComparisons {
    if !host.has_unserved_logs() {
        return LeaderComparisons::new();
    }
    let Some(broker) = host.node_id() else {
        return LeaderComparisons::new();
    };
    let history_of = history_reader(host.disk(), &host.log_dirs);
    let mut by_leader: BTreeMap<i32, BTreeMap<_, _>> = BTreeMap::new();
    for (leader, ends) in leader_ends {
        for (partition, leader_end) in ends {
            if let (Some(current), Some(local)) = (metadata.partitions.get(&partition), history_of(&partition)) {
                let topic_id = metadata.topic_ids.get(&partition.topic).copied();
                let followed = FollowedPartition { local, isr: current.isr.clone(), topic_id, leader_end };
                by_leader.entry(leader).or_default().insert(partition, followed);
            }
        }
    }
    let mut requests = JoinSet::new();
    for (leader, partitions) in by_leader {
        let client = Arc::clone(client);
        requests.spawn(async move {
            timeout(COMPARISON_TIMEOUT, compare_with_leader(&client, broker, leader, partitions)).await.ok()?
        });
    }
    requests.join_all().await.into_iter().flatten().flatten().collect()
}

/// Compares the `followed` replicas with their `leader`, through rounds of `OffsetsForLeaderEpoch` requests.
///
/// Each round asks the next question of every unfinished comparison. A partition whose question fails is dropped.
async fn compare_with_leader(
    client: &Client,
    broker: i32,
    leader: i32,
    followed: BTreeMap<TopicPartition, FollowedPartition>,
) -> Option<LeaderComparisons> {
    let partitions: Vec<_> = followed.keys().cloned().collect();
    let starts = client.offsets(leader, OffsetSpec::LocalLogStart, &partitions).await.ok()?;
    let comparisons = followed.into_iter().filter_map(|(partition, replica)| {
        let facts = LeaderFacts {
            leader,
            isr: &replica.isr,
            topic_id: replica.topic_id,
            log: LeaderOffsets { log_start: starts.get(&partition)?.ok()??, log_end: replica.leader_end },
        };
        Some((partition, LeaderComparison::new(broker, replica.local, facts)))
    });
    let mut comparisons: LeaderComparisons = comparisons.collect();
    loop {
        let questions = comparisons.iter().filter_map(|(partition, comparison)| {
            Some(EpochRequest { epoch: comparison.next_epoch_to_ask()?, partition: partition.clone() })
        });
        let questions: Vec<_> = questions.collect();
        if questions.is_empty() {
            return Some(comparisons);
        }
        let answers = client.epoch_ends(leader, &questions).await.unwrap_or_default();
        comparisons.retain(|partition, comparison| {
            let Some(Ok(answer)) = answers.get(partition) else {
                return comparison.next_epoch_to_ask().is_none();
            };
            comparison.answer(LeaderAnswer { epoch: answer.epoch, end: answer.end_offset });
            true
        });
    }
}

/// Asks each leader for the start offsets and the size of its own log of each partition (a `LeaderCopy`).
///
/// A partition is left out if its leader does not answer every request.
async fn leader_copies(client: &Arc<Client>, leader_ends: LeaderEnds) -> BTreeMap<TopicPartition, LeaderCopy> {
    let mut requests = JoinSet::new();
    for (leader, ends) in leader_ends {
        let client = Arc::clone(client);
        requests.spawn(async move {
            let deadline = Instant::now() + LEADER_COPY_TIMEOUT;
            let mut copies = timeout_at(deadline, ask_for_copies(&client, leader, ends)).await.ok()??;
            // If this times out, the sizes are taken to include no deleted segments.
            let _ = timeout_at(deadline, mark_stale_sizes(&client, leader, &mut copies)).await;
            Some(copies)
        });
    }
    requests.join_all().await.into_iter().flatten().flatten().collect()
}

async fn ask_for_copies(
    client: &Client,
    leader: i32,
    ends: BTreeMap<TopicPartition, Offset>,
) -> Option<Vec<(TopicPartition, LeaderCopy)>> {
    let partitions: Vec<_> = ends.keys().cloned().collect();
    let offsets = |spec| client.offsets(leader, spec, &partitions);
    // Retention may delete segments between these requests. The sizes are read first, so that each one includes all
    // records from the log start offset on.
    let sizes = log_sizes(client, leader, &partitions).await?;
    let starts = offsets(OffsetSpec::LogStart).await.ok()?;
    let local_starts = offsets(OffsetSpec::LocalLogStart).await.ok()?;

    let copies = sizes.into_iter().filter_map(|(partition, bytes)| {
        let copy = LeaderCopy {
            leader,
            log_start: starts.get(&partition)?.ok()??,
            local_start: local_starts.get(&partition)?.ok()??,
            log_end: *ends.get(&partition)?,
            bytes,
            counts_deleted: false,
        };
        Some((partition, copy))
    });
    Some(copies.collect())
}

/// Sets `counts_deleted` where a size includes segments below the log start offset. Returns `None` if it examines none.
///
/// Kafka raises the log start offset first. It removes the segments a moment later, or after `DeleteRecords` at its
/// next retention check. Until then, a search for the oldest record looks only in the first segment and finds nothing.
/// If the segments were removed in the meantime, a second request shows a smaller size.
async fn mark_stale_sizes(client: &Client, leader: i32, copies: &mut [(TopicPartition, LeaderCopy)]) -> Option<()> {
    // With tiered storage, a search below the local log start offset would read remote storage.
    let may_count_deleted =
        |copy: &LeaderCopy| copy.log_start > Offset(0) && copy.log_start == copy.local_start && copy.bytes > 0;
    let mut largest: Vec<_> = copies.iter_mut().filter(|(_, copy)| may_count_deleted(copy)).collect();
    if largest.is_empty() {
        return None;
    }
    largest.order_by_key(|(_, copy)| Reverse(copy.bytes));
    largest.truncate(MAX_TIME_SEARCHES);
    let partitions: Vec<_> = largest.iter().map(|(partition, _)| partition.clone()).collect();
    let oldest = client.offsets(leader, OffsetSpec::FirstAtOrAfter(0), &partitions).await.ok()?;
    let sizes = log_sizes(client, leader, &partitions).await?;
    for (partition, copy) in largest {
        let has_shrunk = sizes.get(partition).is_some_and(|size| *size < copy.bytes);
        copy.counts_deleted = has_shrunk || matches!(oldest.get(partition), Some(Ok(None)));
    }
    Some(())
}

pub(crate) async fn log_sizes(
    client: &Client,
    broker: i32,
    partitions: &[TopicPartition],
) -> Option<BTreeMap<TopicPartition, u64>> {
    let dirs = client.log_dirs_with_replicas(broker, Some(partitions)).await.ok()?;
    let logs = dirs.into_iter().flat_map(|dir| dir.replicas).filter(|replica| !replica.is_future);
    Some(logs.map(|replica| (replica.partition, replica.bytes)).collect())
}
