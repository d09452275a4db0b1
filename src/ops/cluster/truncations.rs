//! Predicts what this host's replicas will truncate when they start to follow their leaders.
//!
//! The prediction compares the local files with the leaders' answers to `OffsetForLeaderEpoch`, as a follower does.

use std::collections::BTreeMap;

use super::HostBroker;
use crate::client::{Client, ClusterMetadata, EpochRequest};
use crate::engine::{ReplicaOnDisk, read_follower_logs};
use crate::observe::cluster::ClusterSample;
use crate::plan::{LeaderAnswer, LeaderOffsets, TruncationSearch};
use crate::present::replicas::facts::ReplicaForecast;
use crate::terms::TopicPartition;

/// The limit on rounds of requests. Each local epoch that the leader does not know takes one round.
const MAX_ROUNDS: usize = 1000;

/// The search for one replica's truncation point, and the leader that answers it.
struct PendingSearch {
    leader: i32,
    search: TruncationSearch,
    is_recovered: bool,
}

/// Predicts the truncation of each log of `host`. A log whose leader does not answer is left out.
///
/// The result is empty while the cluster lists the broker, and if the cluster ids differ or are unknown.
pub(super) async fn forecast_truncations(
    disk: &dyn crate::disk::Storage,
    client: &Client,
    sample: &ClusterSample,
    host: &HostBroker,
) -> BTreeMap<TopicPartition, ReplicaForecast> {
    let is_online = sample.metadata.is_online(host.node_id);
    if is_online || host.cluster_id.is_none() || host.cluster_id != sample.metadata.cluster_id {
        return BTreeMap::new();
    }
    let mut searches: BTreeMap<TopicPartition, PendingSearch> = BTreeMap::new();
    for (partition, local) in read_follower_logs(disk, &host.log_dirs) {
        if is_stray(&sample.metadata, host.node_id, &partition, &local) {
            continue;
        }
        let Some(leader) = sample.metadata.leader_of(&partition) else {
            continue;
        };
        let replica = sample.replicas.get(&(partition.clone(), leader));
        let log = replica
            .and_then(|replica| Some(LeaderOffsets { log_start: replica.log_start?, log_end: replica.log_end?.0 }));
        let Some(log) = log else { continue };
        let search = TruncationSearch::new(local.log, log);
        searches.insert(partition, PendingSearch { leader, search, is_recovered: local.needs_recovery });
    }
    let mut forecasts = BTreeMap::new();
    for _ in 0..MAX_ROUNDS {
        for (partition, finished) in searches.extract_if(.., |_, pending| pending.search.next_epoch_to_ask().is_none())
        {
            let forecast = finished.search.forecast();
            forecasts.insert(partition, ReplicaForecast { forecast, is_recovered: finished.is_recovered });
        }
        if searches.is_empty() {
            break;
        }
        searches = ask_leaders(client, searches).await;
    }
    forecasts
}

/// Checks whether Kafka treats a log as a stray at startup, and so never follows a leader with it: its topic was
/// recreated, or the partition was moved to other brokers.
pub(crate) fn is_stray(
    metadata: &ClusterMetadata,
    node_id: i32,
    partition: &TopicPartition,
    local: &ReplicaOnDisk,
) -> bool {
    let ids = local.topic_id.zip(metadata.topic_ids.get(&partition.topic));
    let state = metadata.partitions.get(partition);
    ids.is_some_and(|(ours, theirs)| ours != *theirs) || state.is_some_and(|state| !state.replicas.contains(&node_id))
}

/// Sends the searches' next questions, in one request for each leader. Returns the searches that got an answer.
async fn ask_leaders(
    client: &Client,
    mut searches: BTreeMap<TopicPartition, PendingSearch>,
) -> BTreeMap<TopicPartition, PendingSearch> {
    let mut questions: BTreeMap<i32, Vec<EpochRequest>> = BTreeMap::new();
    for (partition, pending) in &searches {
        if let Some(epoch) = pending.search.next_epoch_to_ask() {
            questions.entry(pending.leader).or_default().push(EpochRequest { partition: partition.clone(), epoch });
        }
    }
    let mut answered = BTreeMap::new();
    for (leader, questions) in questions {
        let answers = client.epoch_ends(leader, &questions).await;
        for (partition, answer) in answers.unwrap_or_default() {
            if let (Some(mut pending), Ok(answer)) = (searches.remove(&partition), answer) {
                pending.search.answer(LeaderAnswer { epoch: answer.epoch, end: answer.end_offset });
                answered.insert(partition, pending);
            }
        }
    }
    answered
}
