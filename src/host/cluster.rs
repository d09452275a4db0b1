//! Collects evidence about the other replicas of this host's partitions, for offline plans.
//!
//! An offline plan changes the files of a stopped broker, and must show whether the records that it deletes exist
//! elsewhere. The running cluster shows where the leaders' logs start and how large they are. Comparing leader epochs
//! with each leader gives the [proof of a copy](crate::plan::copy_proof): how much of the local replica the leader has
//! too. If the cluster does not answer, the replicas are known only from the metadata log or ZooKeeper.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};

use super::connection::{BlockingClient, LoginChoice, client_properties_beside, login_offer, runtime};
use super::metadata::image_if_lost;
use super::{BrokerCandidate, ClusterAnswer, Host, Network, TopicSettings};
use crate::client::{Address, Client, ClientError, ClientFactory, ClusterMetadata, EpochRequest, OffsetSpec, network};
use crate::context::{Context, OpError, clock};
use crate::engine::{ReplicaLookup, read_histories};
use crate::log::{Finding, FindingCode, Severity};
use crate::metadata::MetadataImage;
use crate::plan::cleanup::{GroupCommits, LeaderCopy};
use crate::plan::copy_proof::{CopyProof, LeaderComparison, LeaderFacts, ReplicaHistory};
use crate::plan::loss::Holders;
use crate::plan::{EvidenceSource, LeaderAnswer, LeaderOffsets, ReplicaEvidence};
use crate::settings::broker_login::Peers;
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
const MAX_SEARCHES: usize = 50;

/// The cluster's partitions and the log end offsets of the other brokers, at one point in time.
#[derive(Debug)]
pub(crate) struct ClusterEvidence {
    pub(crate) metadata: ClusterMetadata,
    /// The addresses through which the cluster answered.
    bootstrap: Vec<Address>,
    /// The login with which it answered.
    connector: ClientFactory,
    /// The log end offset that each other broker reported for its replica.
    ends: BTreeMap<TopicPartition, BTreeMap<i32, Offset>>,
    /// What the leaders report about the partitions that this host's broker follows.
    pub(crate) leaders: BTreeMap<TopicPartition, LeaderCopy>,
    /// How the replicas that this host does not serve compare with their leaders.
    pub(crate) comparisons: Comparisons,
    /// The partitions of the first query for consumer group commits, and the answer to that query.
    pub(crate) commits: OnceLock<(BTreeSet<TopicPartition>, Option<GroupCommits>)>,
    at: Timestamp,
}

impl ClusterEvidence {
    /// Queries the cluster that `--bootstrap` names. Without that option, and only while this host's broker is down,
    /// queries the other brokers that the metadata or the client properties name.
    ///
    /// Returns `None` if there is no broker to query. A failure is a finding, because the command continues without the
    /// answer.
    fn query(host: &Host, topics: &TopicSettings) -> Result<Option<Self>, Box<Finding>> {
        let context = host.context();
        let is_named = context.bootstrap.is_some();
        let (peers, source) = match host.node_id() {
            _ if is_named => (Vec::new(), ""),
            // An address in the metadata may belong to another cluster by now. Only an id can show that.
            Some(id) if host.has_unserved_logs() && host.identity.cluster_id.is_some() => {
                host.peer_addresses(topics, id)
            }
            _ => return Ok(None),
        };
        if !is_named && (peers.is_empty() || network::refusal(&peers).is_some()) {
            return Ok(None);
        }
        let finding = |severity, text: String| {
            let next = "Pass a running broker of this cluster with --bootstrap HOST:PORT, and --command-config FILE if \
                        it needs TLS or SASL.";
            Box::new(Finding::new(FindingCode::ClusterNotAsked, severity, text).next(next))
        };
        let query = || -> Result<Self, OpError> {
            if is_named {
                let live = BlockingClient::new(context)?;
                let metadata = live.run(live.client.metadata(None))?;
                return Ok(live.run(query_log_ends(&live.client, metadata, host)));
            }
            let connector = LoginChoice::of(context, Some(&host.candidate), Peers::Brokers)?.connector(context)?;
            let ours = Vec::from_iter(host.identity.cluster_id.clone());
            let client = |peer: &Address| connector.client(vec![peer.clone()]).restricted(ours.clone(), None);
            let clients = peers.iter().map(client).collect();
            let timed_out = |limit: Duration| OpError::failed(format!("no answer in {} s", limit.as_secs()));
            runtime()?.block_on(async {
                let first = timeout(PEER_TIMEOUT, first_to_answer(clients)).await;
                let client = first.map_err(|_| timed_out(PEER_TIMEOUT))??;
                let metadata = timeout(METADATA_TIMEOUT, client.metadata(None)).await;
                let metadata = metadata.map_err(|_| timed_out(METADATA_TIMEOUT))??;
                Ok(query_log_ends(&Arc::new(client), metadata, host).await)
            })
        };
        let cluster = query().map_err(|error| {
            let failure = |brokers: &str| format!("cannot query {brokers} about the other replicas: {error}");
            if is_named {
                return finding(Severity::Warning, failure("the cluster"));
            }
            // The user did not ask for this query, and all brokers may be down. The metadata log is used instead, with
            // its age.
            let list: Vec<String> = peers.iter().map(ToString::to_string).collect();
            finding(Severity::Routine, failure(&format!("the other brokers ({}, from {source})", list.join(", "))))
        })?;
        match (&host.identity.cluster_id, &cluster.metadata.cluster_id) {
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
                // The answer gives the client the addresses of the brokers.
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

    /// Corrects `image`, this host's possibly outdated cluster metadata. Where it shows `broker` as the only in-sync
    /// replica, but another broker leads by now and `broker` has left the ISR, it gets the current leader and ISR.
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

impl Host {
    /// Returns what the running cluster says about the other replicas. Without it, no copy of a record is proved.
    ///
    /// It is the answer of the `--bootstrap` servers. Without them, and while this broker is stopped or has an offline
    /// log dir, it is that of the other brokers that the metadata log or ZooKeeper names.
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
            Network::Peers => self.query_cluster(),
            Network::PeersIfStopped if self.broker_state.is_down() => self.query_cluster(),
            _ => Ok(None),
        })
    }

    fn query_cluster(&self) -> ClusterAnswer {
        let topics = self.topics();
        // The caller may be a task of another runtime, whose thread must not block on this one.
        let answer = std::thread::scope(|scope| scope.spawn(|| ClusterEvidence::query(self, topics)).join());
        match answer.unwrap_or_else(|panic| std::panic::resume_unwind(panic)) {
            Ok(cluster) => Ok(cluster.map(Arc::new)),
            Err(finding) => Err(Box::new(self.with_client_settings(*finding))),
        }
    }

    /// Checks whether the broker is stopped, or has taken a log dir offline.
    fn has_unserved_logs(&self) -> bool {
        self.broker_state.is_down() || self.offline_dirs().next().is_some()
    }

    /// Returns the addresses of the brokers other than `id`, and where they are from.
    fn peer_addresses(&self, topics: &TopicSettings, id: i32) -> (Vec<Address>, &'static str) {
        let context = self.context();
        let peers_in = |image: &MetadataImage| peers(context, &self.candidate, image, id);
        let login = LoginChoice::of(context, Some(&self.candidate), Peers::Brokers).ok();
        let listed = login.and_then(|login| Address::parse_list(login.bootstrap_servers()?).ok());
        let known = topics.image.as_deref().map_or_default(peers_in);
        if let Some(listed) = listed {
            return ([listed, known].concat(), "bootstrap.servers and the metadata");
        }
        if !known.is_empty() {
            return (known, if topics.is_zookeeper { "ZooKeeper" } else { "this host's metadata log" });
        }
        // Asking the controllers needs the startup facts, which normally include the answer of the other brokers. That
        // answer is being computed here, so use an access that does not wait for it.
        let without_peers = self.with_access(self.access.limited_to(Network::ZooKeeper));
        (image_if_lost(context, &without_peers).as_ref().map_or_default(peers_in), "the controllers")
    }

    /// Returns what krescue would gain by logging in with the broker's own credentials.
    pub(crate) fn login_offer(&self) -> LoginOffer {
        login_offer(&self.context, &self.candidate)
    }

    /// Adds login advice to `finding`: to use the broker's own login, or a client properties file that is next to the
    /// broker's configuration.
    fn with_client_settings(&self, mut finding: Finding) -> Finding {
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

    /// Returns a function that gives a partition's `Holders`: the other brokers with a replica, their ISR state and log
    /// end offsets, and how much the leader is proved to have. `others` is `None` if those brokers are unknown.
    pub(crate) fn holders(&self) -> impl Fn(&TopicPartition) -> Holders + Send + Sync + use<> {
        let node_id = self.node_id();
        let replicas = self.replicas();
        let cluster = self.cluster_answer().as_ref().ok().cloned().flatten();
        let image = self.topics().image.clone();
        let is_damaged = self.topics().damage.is_some();
        move |partition| {
            let evidence = replicas(partition);
            let others = || {
                let current = cluster.as_ref().and_then(|cluster| cluster.metadata.partitions.get(partition));
                let mut brokers = match (image.as_ref().and_then(|image| image.partition(partition)), current) {
                    (Some(stored), _) => stored.replicas.to_vec(),
                    (None, Some(current)) => current.replicas.clone(),
                    (None, None) => return None,
                };
                if let Some(known) = &evidence {
                    brokers.extend(known.isr.iter().chain(known.ends.iter().map(|(id, _)| id)));
                }
                // A damaged metadata log can lack the record that added a replica.
                if is_damaged && let Some(current) = current {
                    brokers.extend(&current.replicas);
                }
                let ours = node_id?;
                brokers.retain(|id| *id != ours);
                brokers.sort_unstable();
                brokers.dedup();
                let is_sole_in_doubt = brokers.is_empty() && is_damaged && current.is_none();
                if is_sole_in_doubt { None } else { Some(brokers) }
            };
            Holders { others: others(), proof: cluster.as_ref().and_then(|cluster| cluster.proof(partition)), evidence }
        }
    }

    /// Returns a lookup of each partition's replicas. It uses the running cluster's answer, or else the metadata
    /// log or ZooKeeper.
    pub(crate) fn replicas(&self) -> ReplicaLookup {
        let cluster = self.cluster_answer().as_ref().ok().cloned().flatten();
        let image = self.topics().image.clone();
        let broker = self.node_id();
        let source = if self.topics().is_zookeeper { EvidenceSource::ZooKeeper } else { EvidenceSource::Disk };
        Arc::new(move |partition| {
            let asked = cluster.as_ref();
            if let Some(found) = asked.and_then(|cluster| cluster.replicas(broker, partition)) {
                return Some(found);
            }
            let image = image.as_ref()?;
            let of_partition = image.partition(partition)?;
            Some(ReplicaEvidence {
                broker,
                isr: of_partition.isr.to_vec(),
                leader: of_partition.leader,
                as_of: image.timestamp,
                source,
                ends: Vec::new(),
            })
        })
    }
}

/// Returns the listeners that the peers of `node` have in the metadata log for the login of this run.
pub(crate) fn peers(context: &Context, node: &BrokerCandidate, image: &MetadataImage, node_id: i32) -> Vec<Address> {
    // An unreadable file is reported later, when the client is created.
    let login = LoginChoice::of(context, Some(node), Peers::Brokers).unwrap_or(LoginChoice::Anonymous);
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
async fn query_log_ends(client: &Arc<Client>, metadata: ClusterMetadata, host: &Host) -> ClusterEvidence {
    let at = clock::now();
    let node_id = host.node_id();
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
    let mut leader_ends = LeaderEnds::new();
    for (partition, ends) in &ends {
        let leader = metadata.partitions.get(partition).and_then(|described| described.leader);
        if let Some((leader, end)) = leader.and_then(|id| ends.get_key_value(&id)) {
            leader_ends.entry(*leader).or_default().insert(partition.clone(), *end);
        }
    }
    ClusterEvidence {
        leaders: leader_copies(client, leader_ends.clone()).await,
        comparisons: compare_with_leaders(client, &metadata, leader_ends, host).await,
        metadata,
        bootstrap: client.config().bootstrap.clone(),
        connector: client.connector(),
        commits: OnceLock::new(),
        ends,
        at,
    }
}

/// The log end offsets that each broker has reported for the partitions that it leads.
type LeaderEnds = BTreeMap<i32, BTreeMap<TopicPartition, Offset>>;

/// How each of this host's replicas compares with its leader.
pub(crate) type Comparisons = BTreeMap<TopicPartition, LeaderComparison>;

/// A replica, and what is known about its partition before the leader is asked.
struct Followed {
    local: ReplicaHistory,
    isr: Vec<i32>,
    topic_id: Option<Uuid>,
    leader_end: Offset,
}

/// Compares this host's replicas with their leaders.
///
/// A partition is left out if its leader does not answer every request.
async fn compare_with_leaders(
    client: &Arc<Client>,
    metadata: &ClusterMetadata,
    leader_ends: LeaderEnds,
    host: &Host,
) -> Comparisons {
    if !host.has_unserved_logs() {
        return Comparisons::new();
    }
    let Some(broker) = host.node_id() else {
        return Comparisons::new();
    };
    let history_of = read_histories(host.disk(), &host.log_dirs);
    let mut by_leader: BTreeMap<i32, BTreeMap<_, _>> = BTreeMap::new();
    for (leader, ends) in leader_ends {
        for (partition, leader_end) in ends {
            if let (Some(known), Some(local)) = (metadata.partitions.get(&partition), history_of(&partition)) {
                let topic_id = metadata.topic_ids.get(&partition.topic).copied();
                let followed = Followed { local, isr: known.isr.clone(), topic_id, leader_end };
                by_leader.entry(leader).or_default().insert(partition, followed);
            }
        }
    }
    let mut asked = JoinSet::new();
    for (leader, led) in by_leader {
        let client = Arc::clone(client);
        asked.spawn(async move {
            timeout(COMPARISON_TIMEOUT, compare_with_leader(&client, broker, leader, led)).await.ok()?
        });
    }
    let answers = asked.join_all().await.into_iter();
    answers.flatten().flatten().collect()
}

/// Compares the replicas in `led` with their `leader`, through rounds of `OffsetsForLeaderEpoch` requests.
///
/// Each round asks the next question of every unfinished comparison. A partition whose question fails is dropped.
async fn compare_with_leader(
    client: &Client,
    broker: i32,
    leader: i32,
    led: BTreeMap<TopicPartition, Followed>,
) -> Option<Comparisons> {
    let partitions: Vec<_> = led.keys().cloned().collect();
    let starts = client.offsets(leader, OffsetSpec::LocalLogStart, &partitions);
    let starts = starts.await.ok()?;
    let all = led.into_iter().filter_map(|(partition, led_partition)| {
        let facts = LeaderFacts {
            leader,
            isr: &led_partition.isr,
            topic_id: led_partition.topic_id,
            log: LeaderOffsets { log_start: starts.get(&partition)?.ok()??, log_end: led_partition.leader_end },
        };
        Some((partition, LeaderComparison::new(broker, led_partition.local, facts)))
    });
    let mut all: Comparisons = all.collect();
    loop {
        let questions = all.iter().filter_map(|(partition, comparison)| {
            Some(EpochRequest { epoch: comparison.question()?, partition: partition.clone() })
        });
        let questions: Vec<_> = questions.collect();
        if questions.is_empty() {
            return Some(all);
        }
        let answers = client.epoch_ends(leader, &questions).await;
        let answers = answers.unwrap_or_default();
        all.retain(|partition, comparison| {
            let Some(Ok(answer)) = answers.get(partition) else {
                return comparison.question().is_none();
            };
            comparison.answer(LeaderAnswer { epoch: answer.epoch, end: answer.end });
            true
        });
    }
}

/// Asks each leader for the start offsets and the size of its own log of each partition (a `LeaderCopy`).
///
/// A partition is left out if its leader does not answer every request.
async fn leader_copies(client: &Arc<Client>, leader_ends: LeaderEnds) -> BTreeMap<TopicPartition, LeaderCopy> {
    let mut asked = JoinSet::new();
    for (leader, ends) in leader_ends {
        let client = Arc::clone(client);
        asked.spawn(async move {
            let deadline = Instant::now() + LEADER_COPY_TIMEOUT;
            let mut copies = timeout_at(deadline, ask_for_copies(&client, leader, ends)).await.ok()??;
            // If this times out, the sizes are taken to include no deleted segments.
            let _ = timeout_at(deadline, find_deleted(&client, leader, &mut copies)).await;
            Some(copies)
        });
    }
    let answers = asked.join_all().await.into_iter();
    answers.flatten().flatten().collect()
}

async fn ask_for_copies(
    client: &Client,
    leader: i32,
    ends: BTreeMap<TopicPartition, Offset>,
) -> Option<Vec<(TopicPartition, LeaderCopy)>> {
    let partitions: Vec<_> = ends.keys().cloned().collect();
    let offsets = |spec| client.offsets(leader, spec, &partitions);
    // The sizes come first, so that each one covers all records from the start on.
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

/// Marks the copies whose size includes segments below their start.
///
/// Kafka raises the start first. It removes the segments a moment later, or after `DeleteRecords` at its next retention
/// check. Until then, a search for the oldest record looks only in the first segment and finds nothing.
async fn find_deleted(client: &Client, leader: i32, copies: &mut [(TopicPartition, LeaderCopy)]) -> Option<()> {
    // A search below the local start would read remote storage.
    let has_deleted =
        |copy: &LeaderCopy| copy.log_start > Offset(0) && copy.log_start == copy.local_start && copy.bytes > 0;
    let mut largest: Vec<_> = copies.iter_mut().filter(|candidate| has_deleted(&candidate.1)).collect();
    largest.first()?;
    largest.order_by_key(|candidate| Reverse(candidate.1.bytes));
    largest.truncate(MAX_SEARCHES);
    let partitions: Vec<_> = largest.iter().map(|candidate| candidate.0.clone()).collect();
    let oldest = client.offsets(leader, OffsetSpec::Since(0), &partitions).await.ok()?;
    let sizes = log_sizes(client, leader, &partitions).await?;
    for (partition, copy) in largest {
        let has_shrunk = sizes.get(partition).is_some_and(|size| *size < copy.bytes);
        copy.counts_deleted = has_shrunk || matches!(oldest.get(partition), Some(Ok(None)));
    }
    Some(())
}

/// Returns the sizes that `broker` reports for its logs of `partitions`.
pub(crate) async fn log_sizes(
    client: &Client,
    broker: i32,
    partitions: &[TopicPartition],
) -> Option<BTreeMap<TopicPartition, u64>> {
    let dirs = client.log_dirs_with(broker, Some(partitions)).await.ok()?;
    let logs = dirs.into_iter().flat_map(|dir| dir.replicas).filter(|replica| !replica.is_future);
    Some(logs.map(|replica| (replica.partition, replica.bytes)).collect())
}
