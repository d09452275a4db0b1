//! Asks the controllers about their quorum, and samples the quorum and the metadata log of a dedicated controller.
//!
//! Each voter is asked for the state of the quorum. The active controller answers with it, and the others refuse. That
//! answer is the *leader view*. The health check and the dashboard take the samples.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::task::JoinSet;

use crate::check::health::controller::{ControllerSample, FileTotal, KnownVoter, MetadataLogSample, NoLeaderView};
use crate::check::health::{PartitionReplication, WriteRefusals};
use crate::client::{Address, Client, ClientError, KafkaError};
use crate::context::clock;
use crate::disk::RealStorage;
use crate::engine::read_quorum_state;
use crate::format::file_name::PartitionFile;
use crate::format::metadata_record::Voter;
use crate::host::launch::Launch;
use crate::host::ports::{probe_voters, voter_addresses};
use crate::host::{BrokerCandidate, Host};
use crate::metadata::MetadataImage;
use crate::observe::cluster::Quorum;
use crate::ops::Context;
use crate::ops::cluster::connection::{controller_client, lacks_controller_login, new_runtime};
use crate::ops::metadata::follower::metadata_files;
use crate::terms::Timestamp;

/// A healthy quorum elects a leader, and its voters find that leader, within this time.
const ELECTION_TIME: Duration = Duration::from_secs(3);
const RETRY_PAUSE: Duration = Duration::from_millis(300);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct MetadataView<'a> {
    pub(crate) image: Option<&'a MetadataImage>,
    /// The voters of a dynamic quorum.
    pub(crate) voters: &'a [Voter],
}

impl<'a> MetadataView<'a> {
    pub(crate) fn from_host(host: &'a Host) -> Self {
        let topics = host.topics_with_log();
        Self { image: topics.image.as_deref(), voters: &topics.voters }
    }
}

pub(crate) struct ControllerSampler {
    candidate: BrokerCandidate,
    launch: Launch,
    node: Option<i32>,
    clients: VoterClients,
    last_epoch: LastEpoch,
}

/// What the last sample showed about the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum LastEpoch {
    NotSampled,
    Leaderless,
    Led(i32),
}

impl ControllerSampler {
    pub(crate) fn new(host: &Host) -> Self {
        Self {
            candidate: host.candidate.clone(),
            launch: host.launch.clone(),
            node: host.node_id(),
            clients: VoterClients::new(host.context(), &host.candidate),
            last_epoch: LastEpoch::NotSampled,
        }
    }

    pub(crate) fn sample(&mut self, metadata: MetadataView<'_>) -> ControllerSample {
        // The time is taken first, so that it fits `metadata`. The requests can wait seconds for a frozen voter.
        let at = clock::now();
        let addresses = voter_addresses(&self.candidate.broker, metadata.voters);
        let leader_view = self.view_after_election(&addresses);
        let unreachable = if leader_view.is_ok() { Vec::new() } else { self.unreachable_voters(metadata.voters) };
        let to_voter = |(id, address)| KnownVoter { id, address, is_unreachable: unreachable.contains(&id) };
        let dir = self.candidate.metadata_log();
        let state = dir.as_ref().and_then(|dir| read_quorum_state(&RealStorage, dir)?.ok());
        let state_with_leader = state.filter(|state| state.leader_id >= 0);
        ControllerSample {
            at,
            own_id: self.node,
            leader_view,
            voters: addresses.into_iter().map(to_voter).collect(),
            stored_leader: state_with_leader.map(|state| (state.leader_id, state.leader_epoch)),
            log: dir.as_ref().zip(metadata.image).map(|(dir, image)| log_sample(dir, image)),
        }
    }

    /// Asks for the leader view, and repeats that for up to `ELECTION_TIME` while an election may explain the answer:
    /// there is no leader, or a new one has had no fetch from some voter yet. A state that the last sample showed too
    /// is no election, and is returned at once.
    fn view_after_election(&mut self, addresses: &[(i32, String)]) -> Result<Quorum, NoLeaderView> {
        let begin = Instant::now();
        loop {
            let view = self.clients.ask(addresses).leader_view;
            let epoch = view.as_ref().map_or(LastEpoch::Leaderless, |quorum| LastEpoch::Led(quorum.epoch));
            let may_be_electing = match &view {
                Ok(quorum) => quorum.voters.iter().any(|voter| voter.last_caught_up.is_none()),
                Err(why) => *why == NoLeaderView::NoLeader,
            };
            if !may_be_electing || epoch == self.last_epoch || begin.elapsed() >= ELECTION_TIME {
                self.last_epoch = epoch;
                return match view {
                    Ok(quorum) if quorum.live_voters().is_none() => Err(NoLeaderView::Failed(
                        "the active controller does not report when the voters fetch".to_owned(),
                    )),
                    view => view,
                };
            }
            std::thread::sleep(RETRY_PAUSE);
        }
    }

    /// Returns the voters that refuse krescue's connection. A voter is left out if krescue is on another network than
    /// the controller, which may still reach it. `recorded` has the voters in the metadata log.
    fn unreachable_voters(&self, recorded: &[Voter]) -> Vec<i32> {
        let mut ids = Vec::new();
        for (id, voter) in probe_voters(&self.candidate.broker, recorded) {
            let is_evidence = Address::parse(&voter.address).is_ok_and(|address| self.launch.shares_route_to(&address));
            if voter.connect_error.is_some() && is_evidence {
                ids.push(id);
            }
        }
        ids
    }
}

fn log_sample(dir: &Path, image: &MetadataImage) -> MetadataLogSample {
    let mut segments = FileTotal::default();
    let mut snapshots = FileTotal::default();
    let mut snapshot_offset = None;
    for (name, bytes) in metadata_files(dir) {
        let total = match PartitionFile::parse(&name) {
            PartitionFile::MetadataSnapshot { end_offset, .. } => {
                snapshot_offset = snapshot_offset.max(Some(end_offset));
                &mut snapshots
            }
            file if file.is_log() => &mut segments,
            _ => continue,
        };
        total.files += 1;
        total.bytes += bytes;
    }
    let partitions = image.partitions().map(|(topic, _, state)| PartitionReplication {
        topic,
        has_leader: state.leader.is_some(),
        replicas: state.replicas.len(),
        in_sync: state.isr.len(),
    });
    MetadataLogSample {
        dir: dir.to_owned(),
        log_end_offset: image.next_offset,
        last_record_at: (image.timestamp != Timestamp::NONE).then_some(image.timestamp),
        segments,
        snapshots,
        snapshot_offset,
        brokers: image.brokers().len() as u64,
        fenced_brokers: image.brokers().filter(|(_, broker)| broker.fenced).map(|(id, _)| id).collect(),
        topics: image.topics().count() as u64,
        partitions: image.partitions().count() as u64,
        refusals: WriteRefusals::count(partitions, image, None),
    }
}

#[derive(Debug)]
pub(crate) struct VoterAnswers {
    pub(crate) leader_view: Result<Quorum, NoLeaderView>,
    /// The voters whose request timed out.
    pub(crate) silent: Vec<i32>,
}

/// The connections to the voters of this host's node. They stay open from one question to the next.
pub(crate) struct VoterClients {
    context: Context,
    candidate: BrokerCandidate,
    /// The clients by address. They are declared first, because they must be dropped before their runtime.
    clients: BTreeMap<String, Arc<Client>>,
    runtime: Result<tokio::runtime::Runtime, String>,
}

impl VoterClients {
    pub(crate) fn new(context: &Context, candidate: &BrokerCandidate) -> Self {
        Self {
            context: context.clone(),
            candidate: candidate.clone(),
            clients: BTreeMap::new(),
            runtime: new_runtime().map_err(|error| error.in_one_line()),
        }
    }

    /// Asks all `voters` at once. Each has its id and its address.
    pub(crate) fn ask(&mut self, voters: &[(i32, String)]) -> VoterAnswers {
        let without_answer = |why| VoterAnswers { leader_view: Err(why), silent: Vec::new() };
        if lacks_controller_login(&self.context, &self.candidate) {
            return without_answer(NoLeaderView::NeedsLogin);
        }
        match self.send_to_all(voters) {
            Ok(replies) => self.combine_replies(replies),
            Err(cause) => without_answer(NoLeaderView::Failed(cause)),
        }
    }

    fn send_to_all(&mut self, voters: &[(i32, String)]) -> Result<Vec<VoterReply>, String> {
        let mut requests = JoinSet::new();
        for (id, address) in voters.iter().cloned() {
            // A voter without an endpoint cannot lead either.
            let Ok(parsed) = Address::parse(&address) else { continue };
            let client = match self.clients.remove(&address) {
                Some(client) => client,
                None => controller_client(&self.context, &self.candidate, &parsed)
                    .map(Arc::new)
                    .map_err(|error| error.in_one_line())?,
            };
            let request = async move {
                let result = tokio::time::timeout(ANSWER_TIMEOUT, client.quorum()).await.ok();
                VoterReply { id, address, client, result }
            };
            requests.spawn_on(request, self.runtime.as_ref()?.handle());
        }
        Ok(self.runtime.as_ref()?.block_on(requests.join_all()))
    }

    /// Takes the leader view with the highest epoch from the replies, and keeps the connections that are still usable.
    /// Without a view, the quorum counts as leaderless only if a voter has denied being the leader, and every failure
    /// was a timeout or a failed connect.
    fn combine_replies(&mut self, replies: Vec<VoterReply>) -> VoterAnswers {
        let mut views = Vec::new();
        let mut silent = Vec::new();
        let mut has_follower = false;
        let mut other_failure = None;
        let mut absence_cause = None;
        for VoterReply { id, address, client, result } in replies {
            match result {
                Some(Ok(quorum)) => views.push(quorum),
                Some(Err(ClientError::Refused { code, .. })) if code == KafkaError::NOT_LEADER_OR_FOLLOWER => {
                    has_follower = true;
                }
                // A connection with an unanswered request is of no further use, so its client is dropped.
                None => {
                    silent.push(id);
                    absence_cause = Some(format!("controller {id} did not answer in {} s", ANSWER_TIMEOUT.as_secs()));
                    continue;
                }
                Some(Err(error)) => {
                    if matches!(error, ClientError::TimedOut { .. }) {
                        silent.push(id);
                    }
                    let text = Some(format!("controller {id}: {}", error.in_one_line()));
                    if matches!(error, ClientError::TimedOut { .. } | ClientError::Connect { .. }) {
                        absence_cause = text;
                    } else {
                        other_failure = text;
                    }
                    continue;
                }
            }
            self.clients.insert(address, client);
        }
        let leader_view = views.into_iter().max_by_key(|quorum| quorum.epoch).ok_or_else(|| match other_failure {
            // The controller that has refused krescue may be the leader.
            Some(cause) => NoLeaderView::Failed(cause),
            None if has_follower => NoLeaderView::NoLeader,
            None => NoLeaderView::Failed(absence_cause.unwrap_or_else(|| "the voters are unknown".to_owned())),
        });
        VoterAnswers { leader_view, silent }
    }
}

struct VoterReply {
    id: i32,
    address: String,
    client: Arc<Client>,
    /// It is `None` after [`ANSWER_TIMEOUT`].
    result: Option<Result<Quorum, ClientError>>,
}
