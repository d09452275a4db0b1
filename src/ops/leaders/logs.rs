//! Asks running replicas for their offsets and leader epochs. This works without a leader.
//!
//! Elections compare the answers to find the best replica, and `groups` compares commits with them.

use std::collections::{BTreeMap, BTreeSet};

use crate::client::{Client, ClusterMetadata, EpochRequest, OffsetSpec, topic_names};
use crate::plan::FollowerLog;
use crate::plan::follower::EpochSearch;
use crate::terms::{LeaderEpoch, Order, TopicPartition};

/// Each epoch of a log takes one round of requests. Older ones stay unknown.
const MAX_ROUNDS: usize = 1000;

/// The answers of one partition's replicas.
#[derive(Debug, Clone, Default)]
pub(super) struct ReplicaLogs {
    /// The logs by broker, in the order of the assignment.
    pub(super) logs: Vec<(i32, FollowerLog)>,
    /// Why the epochs of a log are missing, if they are.
    pub(super) epoch_error: Option<String>,
}

/// Asks every running replica of `partitions`. One that does not answer is left out.
pub(super) async fn replica_logs(
    client: &Client,
    metadata: &ClusterMetadata,
    partitions: &[TopicPartition],
) -> BTreeMap<TopicPartition, ReplicaLogs> {
    let assignment_index = |partition: &TopicPartition, broker: i32| {
        let state = metadata.partitions.get(partition)?;
        if state.offline_replicas.contains(&broker) {
            return None;
        }
        state.replicas.iter().position(|id| *id == broker)
    };
    let mut found: BTreeMap<TopicPartition, ReplicaLogs> = BTreeMap::new();
    for broker in metadata.brokers.iter().map(|broker| broker.id) {
        let held = partitions.iter().filter(|partition| assignment_index(partition, broker).is_some());
        let held: Vec<_> = held.cloned().collect();
        // A request that this broker failed to forward says nothing about its replicas.
        client.wait_for_backoff(broker).await;
        for (partition, log, error) in logs_with_epochs(client, metadata, broker, &held).await {
            let replicas = found.entry(partition).or_default();
            replicas.logs.push((broker, log));
            replicas.epoch_error = replicas.epoch_error.take().or(error);
        }
    }
    for (partition, replicas) in &mut found {
        (replicas.logs).order_by_key(|(broker, _)| assignment_index(partition, *broker));
    }
    found
}

/// Returns the replicas of `partitions` that a reassignment has removed since `metadata` was read.
pub(super) async fn removed_replicas(
    client: &Client,
    metadata: &ClusterMetadata,
    partitions: &[TopicPartition],
) -> BTreeSet<(TopicPartition, i32)> {
    let Ok(current) = client.metadata(Some(&topic_names(partitions))).await else {
        return BTreeSet::new();
    };
    let removed = current.partitions.iter().flat_map(|(partition, now)| {
        let before = metadata.partitions.get(partition).into_iter();
        before
            .flat_map(|state| &state.replicas)
            .filter(|id| !now.replicas.contains(id))
            .map(|id| (partition.clone(), *id))
    });
    removed.collect()
}

/// Returns the start and the end of a broker's replicas. `start` selects the local or the tiered start.
pub(super) async fn logs_without_epochs(
    client: &Client,
    broker: i32,
    start: OffsetSpec,
    partitions: &[TopicPartition],
) -> BTreeMap<TopicPartition, FollowerLog> {
    let Ok(starts) = client.known_offsets(broker, start, partitions).await else {
        return BTreeMap::new();
    };
    let ends = client.known_offsets(broker, OffsetSpec::LogEnd, partitions).await;
    let logs = ends.unwrap_or_default().into_iter().filter_map(|(partition, end)| {
        let start = *starts.get(&partition)?;
        Some((partition, FollowerLog::between(start, end)))
    });
    logs.collect()
}

/// Returns a broker's logs, each with the reason if its epochs are missing. Kafka answers for one epoch of a log at a
/// time, so this takes rounds. A round asks about all logs at once.
pub(super) async fn logs_with_epochs(
    client: &Client,
    metadata: &ClusterMetadata,
    broker: i32,
    partitions: &[TopicPartition],
) -> Vec<(TopicPartition, FollowerLog, Option<String>)> {
    let logs = logs_without_epochs(client, broker, OffsetSpec::LocalLogStart, partitions).await;
    let searches = logs.into_iter().map(|(partition, log)| {
        let current = metadata.partitions.get(&partition).and_then(|state| state.leader_epoch);
        let search = EpochSearch::new(log, current.unwrap_or(LeaderEpoch(-1)));
        (partition, search, None)
    });
    let mut searches: Vec<(TopicPartition, EpochSearch, Option<String>)> = searches.collect();
    for _ in 0..MAX_ROUNDS {
        let questions = searches.iter().filter_map(|(partition, search, error)| {
            let epoch = search.next_epoch_to_ask()?;
            error.is_none().then(|| EpochRequest { epoch, partition: partition.clone() })
        });
        let questions: Vec<_> = questions.collect();
        if questions.is_empty() {
            break;
        }
        let answers = client.replica_epoch_ends(broker, &questions).await;
        for (partition, search, error) in &mut searches {
            if error.is_some() || search.next_epoch_to_ask().is_none() {
                continue;
            }
            match answers.as_ref().map(|answers| answers.get(partition)) {
                Ok(Some(Ok(answer))) => search.answer(answer.epoch.zip(answer.end_offset)),
                Ok(Some(Err(code))) => *error = Some(format!("broker {broker} answers with {code}")),
                Ok(None) => *error = Some(format!("a quota throttles this client on broker {broker}")),
                Err(cause) => *error = Some(cause.in_one_line()),
            }
        }
    }
    searches.into_iter().map(|(partition, search, error)| (partition, search.finish(), error)).collect()
}
