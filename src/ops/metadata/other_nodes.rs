//! Asks the other nodes what a repair of this node's metadata log must know to be safe: whether they are stopped,
//! whether the controller quorum has a leader, which voters follow it, and which partitions it knows.
//!
//! Only a refused connection shows that a node is stopped: a firewall makes a healthy controller time out.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use super::backup::with_backup_hint;
use crate::client::{Address, Client, Quorum, network};
use crate::host::Host;
use crate::host::connection::controller_client;
use crate::host::metadata::{other_controllers, valid_addresses};
use crate::metadata::inspection::LogEnd;
use crate::metadata::{FoldAnomaly, MetadataImage, fold_in_memory};
use crate::ops::cluster::connection::{live_client, new_runtime};
use crate::ops::{Context, ErrorCode, OpError};
use crate::plan::metadata::{KnownPartitions, LeaderMetadata, LocalNode, LogFiles, check_leader};
use crate::terms::{CommandLine, LeaderEpoch, Offset, Placeholder};

/// How long the other voters get to fetch from the leader. An idle follower fetches twice a second.
const FETCH_TIMEOUT: Duration = Duration::from_secs(6);
const POLL_INTERVAL: Duration = Duration::from_millis(250);

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

struct QuorumLeader {
    quorum: Quorum,
    /// The voters, apart from this node, that did not fetch while they were watched.
    silent_voters: Vec<i32>,
    metadata: LeaderMetadata,
}

impl QuorumLeader {
    fn new(quorum: Quorum, silent_voters: Vec<i32>, known: KnownPartitions, files: Option<LogFiles>) -> Self {
        let elected = (quorum.leader, LeaderEpoch(quorum.epoch));
        Self { quorum, silent_voters, metadata: LeaderMetadata { known, elected, files } }
    }
}

/// Returns what the leader knows, if this node can safely drop its copy of the log and its vote.
pub(super) fn require_leader(context: &Context, host: &Host, node: &LocalNode) -> Result<LeaderMetadata, OpError> {
    // The dashboard calls this from within its own runtime.
    let asked = std::thread::scope(|scope| {
        let asking =
            scope.spawn(|| -> Result<_, OpError> { Ok(new_runtime()?.block_on(find_leader(context, host, node))) });
        asking.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    });
    let leader = asked?.map_err(|errors| with_backup_hint(no_leader_error(node, &errors), context, node))?;
    let is_voter = leader.quorum.voters.iter().any(|voter| voter.id == node.id());
    if leader.quorum.leader == node.id() {
        return Err(quorum_unsafe(format!("the quorum still names this node, {}, as its leader", node.id()))
            .hint("Check that no other process uses this node id, and try again."));
    }
    if is_voter && let Some(voter) = leader.silent_voters.first() {
        return Err(quorum_unsafe(format!("voter {voter} is down, so this voter must keep its log and its vote"))
            .hint("An emptied voter can help elect a leader that lacks committed records. Start the other voter, and try again."));
    }
    // `check_leader` refuses a leader that has lost records, because this node's copy may then be the last one.
    let committed = LogEnd { epoch: leader.quorum.epoch, offset: leader.quorum.high_watermark };
    check_leader(node, committed, &leader.metadata.known)?;
    Ok(leader.metadata)
}

pub(super) fn high_watermark(context: &Context, host: &Host) -> Result<Offset, OpError> {
    new_runtime()?.block_on(async {
        let client = live_client(context, Ok(host.candidate.clone()))?.client;
        let offset = Some(client.quorum().await?.high_watermark).filter(|offset| offset.0 > 0);
        offset.ok_or_else(|| OpError::failed("the quorum's leader has committed no record yet"))
    })
}

fn quorum_unsafe(message: String) -> OpError {
    OpError::refused(message).code(ErrorCode::QuorumUnsafe)
}

fn no_leader_error(node: &LocalNode, errors: &[String]) -> OpError {
    let mut error = if node.voters().contains(&node.id()) {
        quorum_unsafe("the other voters are not all up with a leader, so this voter must keep its log and its vote".to_owned())
            .hint("An emptied voter can help elect a leader that lacks committed records. Start all other voters, and try again.")
            .hint(format!("If that is impossible, stop all nodes and take the newest copy: {}", CommandLine::metadata_repair().from(Placeholder::Dir)))
            .hint(format!("If a majority of the voters is lost for good: {}", CommandLine::metadata_quorum().facts(Placeholder::Files)))
    } else {
        quorum_unsafe(
            "no quorum leader was found, so this node's copy of the metadata log may be the last one".to_owned(),
        )
        .hint("Start the controllers, and try again.")
    };
    error.causes = vec![errors.join("; ")];
    error.causes.retain(|cause| !cause.is_empty());
    error.hint("If the quorum is healthy, name a running broker with --bootstrap HOST:PORT, and the login with --broker-login or --command-config FILE.")
}

/// Asks the controllers, and else a broker, which cannot supply the log. The error has one text for each try.
async fn find_leader(context: &Context, host: &Host, node: &LocalNode) -> Result<QuorumLeader, Vec<String>> {
    let mut errors = Vec::new();
    for address in valid_addresses(other_controllers(node)) {
        match ask_controller(context, host, node, &address).await {
            Ok(leader) => return Ok(leader),
            Err(error) => errors.push(format!("controller {address}: {}", error.in_one_line())),
        }
    }
    if context.bootstrap.is_some() || !node.other_brokers().is_empty() {
        match ask_broker(context, host, node).await {
            Ok(leader) => return Ok(leader),
            Err(error) => errors.push(format!("brokers: {}", error.in_one_line())),
        }
    }
    Err(errors)
}

async fn ask_controller(
    context: &Context,
    host: &Host,
    node: &LocalNode,
    address: &Address,
) -> Result<QuorumLeader, OpError> {
    let client = controller_client(context, &host.candidate, address)?;
    let (quorum, silent_voters) = watch_voters(&client, node).await?;
    let files = client.fetch_metadata_log(address, &node.cluster_id(), &quorum).await?;
    // To *fold* the log is to replay its records into a metadata image, here up to the high watermark.
    let folded = fold_in_memory(&files, Some(quorum.high_watermark));
    // The files are copied as they are, so their records need not be known.
    let is_unknown = |finding: &FoldAnomaly| matches!(finding, FoldAnomaly::UnknownRecord { .. });
    let folded = folded.filter(|folded| folded.damaged_files.is_empty() && folded.anomalies.iter().all(is_unknown));
    let folded = folded.ok_or_else(|| OpError::failed("the leader's own metadata log is damaged"))?;
    let known = KnownPartitions::of(&folded.image, folded.deleted_topics.into_keys().collect());
    Ok(QuorumLeader::new(quorum, silent_voters, known, Some(files)))
}

async fn ask_broker(context: &Context, host: &Host, node: &LocalNode) -> Result<QuorumLeader, OpError> {
    let client = live_client(context, Ok(host.candidate.clone()))?.client;
    let (quorum, silent_voters) = watch_voters(&client, node).await?;
    let metadata = client.metadata(None).await?;
    // A broker keeps answering from its old metadata when the leader has lost the log.
    let replicas = quorum.voters.iter().chain(&quorum.observers);
    let following: BTreeSet<i32> =
        replicas.filter(|replica| replica.log_end_offset.0 > 0).map(|replica| replica.id).collect();
    let mut brokers = metadata.brokers.iter().map(|broker| broker.id);
    if let Some(id) = brokers.find(|id| *id != node.id() && !following.contains(id)) {
        return Err(OpError::failed(format!(
            "broker {id} does not follow the quorum leader, so its topics may be outdated"
        )));
    }
    let mut known = KnownPartitions::default();
    known.topics.extend(metadata.topic_ids.iter().map(|(name, id)| (*id, name.clone())));
    for (partition, state) in metadata.partitions {
        if let Some(id) = metadata.topic_ids.get(&partition.topic) {
            known.replicas.insert((*id, partition.partition), state.replicas);
        }
    }
    Ok(QuorumLeader::new(quorum, silent_voters, known, None))
}

/// Returns the quorum and its silent voters.
///
/// A recent fetch does not show that a voter is still up, and neither does the next one: the leader may still hold the
/// last request of a dead voter. A voter of this node's quorum therefore counts as up after two more fetches.
async fn watch_voters(client: &Client, node: &LocalNode) -> Result<(Quorum, Vec<i32>), OpError> {
    let deadline = Instant::now() + FETCH_TIMEOUT;
    let mut fetches: BTreeMap<i32, BTreeSet<_>> = BTreeMap::new();
    loop {
        let quorum = client.quorum().await?;
        if !quorum.voters.iter().any(|voter| voter.id == node.id()) {
            return Ok((quorum, Vec::new()));
        }
        let mut silent = Vec::new();
        for voter in &quorum.voters {
            let times = fetches.entry(voter.id).or_default();
            times.insert(voter.last_fetch);
            // The first time is that of a fetch from before the watch.
            let has_fetched_twice = times.len() >= 3;
            if !has_fetched_twice && ![node.id(), quorum.leader].contains(&voter.id) {
                silent.push(voter.id);
            }
        }
        if silent.is_empty() || Instant::now() >= deadline {
            return Ok((quorum, silent));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

enum ConnectResult {
    Running,
    Stopped,
    /// The text says what happened instead of an answer.
    Silent(String),
}

/// What connection attempts show about the other controllers.
pub(super) struct OtherControllers {
    /// The address of one that is running.
    pub(super) running: Option<String>,
    /// Each one that did not answer, with the cause.
    silent: Vec<String>,
}

impl OtherControllers {
    pub(super) fn probe(node: &LocalNode) -> Self {
        let addresses = other_controllers(node);
        let answers = try_connect_all(&addresses);
        let mut controllers = Self { running: None, silent: Vec::new() };
        for (address, answer) in addresses.into_iter().zip(answers) {
            match answer {
                ConnectResult::Running => controllers.running = controllers.running.or(Some(address)),
                ConnectResult::Silent(cause) => controllers.silent.push(format!("{address} ({cause})")),
                ConnectResult::Stopped => {}
            }
        }
        controllers
    }

    /// Refuses unless all are stopped. Returns the silent ones if the operator says that they are.
    pub(super) fn require_stopped(self, assume_stopped: bool) -> Result<Vec<String>, OpError> {
        if let Some(address) = self.running {
            return Err(quorum_unsafe(format!(
                "the controller at {address} is running, so a new log would compete with its log"
            ))
            .hint(format!("If the quorum has a leader, fetch its log instead: {}", CommandLine::metadata_repair()))
            .hint("Otherwise stop all nodes first."));
        }
        if self.silent.is_empty() || assume_stopped {
            return Ok(self.silent);
        }
        let silent = self.silent.join(", ");
        Err(quorum_unsafe(format!("these controllers did not answer, so they may be running: {silent}"))
            .hint("A firewall or a network policy can hide a healthy quorum, and this repair could then replace its metadata.")
            .hint("Check on each of their hosts that Kafka is stopped. Then make the plan again with --assume-stopped."))
    }
}

/// Returns those of the brokers `ids` whose registered listeners all refuse a connection.
pub(crate) fn stopped_brokers(image: &MetadataImage, ids: &BTreeSet<i32>) -> BTreeSet<i32> {
    let mut owners = Vec::new();
    let mut addresses = Vec::new();
    for (id, broker) in image.brokers().filter(|(id, _)| ids.contains(id)) {
        for endpoint in &broker.endpoints {
            owners.push(id);
            addresses.push(Address { host: endpoint.host.clone(), port: endpoint.port }.to_string());
        }
    }
    let mut stopped: BTreeSet<i32> = owners.iter().copied().collect();
    for (id, answer) in owners.iter().zip(try_connect_all(&addresses)) {
        if !matches!(answer, ConnectResult::Stopped) {
            stopped.remove(id);
        }
    }
    stopped
}

fn try_connect_all(addresses: &[String]) -> Vec<ConnectResult> {
    std::thread::scope(|scope| {
        let asking: Vec<_> = addresses.iter().map(|address| scope.spawn(|| try_connect(address))).collect();
        let joined = asking.into_iter().map(std::thread::ScopedJoinHandle::join);
        joined.map(|result| result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
    })
}

fn try_connect(text: &str) -> ConnectResult {
    // No process listens on port 0. With an unspecified host, it is Kafka's placeholder for an unknown address.
    if text.parse().is_ok_and(|address: SocketAddr| address.port() == 0 && !address.ip().is_unspecified()) {
        return ConnectResult::Stopped;
    }
    let Ok(address) = Address::parse(text) else {
        return ConnectResult::Silent("not an address".to_owned());
    };
    let mut answer = None;
    for socket in network::resolve(&address.host, address.port) {
        let Err(error) = network::connect_blocking(&socket.ip().to_string(), socket.port(), CONNECT_TIMEOUT) else {
            return ConnectResult::Running;
        };
        match error.kind() {
            ErrorKind::ConnectionRefused => answer = answer.or(Some(ConnectResult::Stopped)),
            // On a host without IPv6, `localhost` may still resolve to `::1`.
            kind if kind != ErrorKind::TimedOut && socket.is_ipv6() && socket.ip().is_loopback() => {}
            ErrorKind::TimedOut => answer = Some(ConnectResult::Silent("the connection timed out".to_owned())),
            kind => answer = Some(ConnectResult::Silent(kind.to_string())),
        }
    }
    answer.unwrap_or_else(|| ConnectResult::Silent("its name has no usable address".to_owned()))
}
