//! Predicts what this host's replicas will truncate when they start to follow their leaders.
//!
//! The prediction compares the local files with the leaders' answers to `OffsetForLeaderEpoch`, as a follower does.

use std::collections::{BTreeMap, BTreeSet};

use super::HostBroker;
use crate::client::{Client, ClusterMetadata, EpochRequest};
use crate::engine::{ReplicaOnDisk, read_follower_logs};
use crate::observe::cluster::ClusterSample;
use crate::plan::{LeaderAnswer, LeaderOffsets, TruncationForecast, TruncationSearch};
use crate::present::replicas::facts::ReplicaForecast;
use crate::terms::TopicPartition;

/// The limit on rounds of requests. Each local epoch that the leader does not know takes one round.
const MAX_ROUNDS: usize = 1000;

/// The search for one replica's truncation point, and the leader that answers it.
struct PendingSearch {
    leader: i32,
    search: TruncationSearch,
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
    let serves = sample.metadata.brokers.iter().any(|broker| broker.id == host.node_id);
    if serves || host.cluster_id.is_none() || host.cluster_id != sample.metadata.cluster_id {
        return BTreeMap::new();
    }
    let mut recovered = BTreeSet::new();
    let mut open: BTreeMap<TopicPartition, PendingSearch> = BTreeMap::new();
    for (partition, local) in read_follower_logs(disk, &host.log_dirs) {
        let Some(known) = sample.metadata.partitions.get(&partition) else {
            continue;
        };
        if is_stray(&sample.metadata, host.node_id, &partition, &local) {
            continue;
        }
        let Some(leader) = known.leader else {
            continue;
        };
        let replica = sample.replicas.get(&(partition.clone(), leader));
        let log = replica
            .and_then(|replica| Some(LeaderOffsets { log_start: replica.log_start?, log_end: replica.log_end?.0 }));
        let Some(log) = log else { continue };
        recovered.extend(local.is_recovered.then(|| partition.clone()));
        let search = TruncationSearch::new(local.log, log);
        open.insert(partition, PendingSearch { leader, search });
    }
    let forecasts = finish_searches(client, open).await.into_iter();
    let forecasts = forecasts.map(|(partition, forecast)| {
        let forecast = ReplicaForecast { forecast, is_recovered: recovered.contains(&partition) };
        (partition, forecast)
    });
    forecasts.collect()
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
    let known = metadata.partitions.get(partition);
    ids.is_some_and(|(ours, theirs)| ours != *theirs) || known.is_some_and(|known| !known.replicas.contains(&node_id))
}

/// Runs the searches to their end, with one request for each leader and round. One without an answer is left out.
async fn finish_searches(
    client: &Client,
    mut open: BTreeMap<TopicPartition, PendingSearch>,
) -> BTreeMap<TopicPartition, TruncationForecast> {
    let mut forecasts = BTreeMap::new();
    for _ in 0..MAX_ROUNDS {
        let (asking, done): (BTreeMap<_, _>, BTreeMap<_, _>) =
            std::mem::take(&mut open).into_iter().partition(|(_, search)| search.search.question().is_some());
        let done = done.into_iter();
        forecasts.extend(done.map(|(partition, finished)| (partition, finished.search.forecast())));
        if asking.is_empty() {
            break;
        }
        open = ask(client, asking).await;
    }
    forecasts
}

/// Sends each search's next request to its leader, and returns the searches that got an answer.
async fn ask(
    client: &Client,
    mut asking: BTreeMap<TopicPartition, PendingSearch>,
) -> BTreeMap<TopicPartition, PendingSearch> {
    let mut questions: BTreeMap<i32, Vec<EpochRequest>> = BTreeMap::new();
    for (partition, search) in &asking {
        if let Some(epoch) = search.search.question() {
            questions.entry(search.leader).or_default().push(EpochRequest { partition: partition.clone(), epoch });
        }
    }
    let mut answered = BTreeMap::new();
    for (leader, questions) in questions {
        let answers = client.epoch_ends(leader, &questions).await;
        for (partition, answer) in answers.unwrap_or_default() {
            let Some(mut search) = asking.remove(&partition) else {
                continue;
            };
            if let Ok(answer) = answer {
                search.search.answer(LeaderAnswer { epoch: answer.epoch, end: answer.end });
                answered.insert(partition, search);
            }
        }
    }
    answered
}
