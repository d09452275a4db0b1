//! Asks the leaders where their logs start and how large they are.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, timeout_at};

use crate::client::{Client, ClusterMetadata, OffsetSpec};
use crate::plan::cleanup::LeaderCopy;
use crate::terms::{Offset, Order, TopicPartition};

/// The time for all requests to one leader. The leaders are asked at once.
const TIMEOUT: Duration = Duration::from_secs(4);
/// A search by time reads from the leader's disk, so only this many of its largest logs are searched.
const MAX_SEARCHES: usize = 50;

/// Returns the leader's copy of each partition whose leader is among the brokers that have reported their log `ends`.
///
/// A partition is left out if its leader does not answer every request.
pub(crate) async fn leader_copies(
    client: &Arc<Client>,
    metadata: &ClusterMetadata,
    ends: &BTreeMap<TopicPartition, BTreeMap<i32, Offset>>,
) -> BTreeMap<TopicPartition, LeaderCopy> {
    let mut by_leader: BTreeMap<i32, BTreeMap<TopicPartition, Offset>> = BTreeMap::new();
    for (partition, ends) in ends {
        let leader = metadata.partitions.get(partition).and_then(|described| described.leader);
        if let Some((leader, end)) = leader.and_then(|id| ends.get_key_value(&id)) {
            let led = by_leader.entry(*leader).or_default();
            led.insert(partition.clone(), *end);
        }
    }
    let mut asked = JoinSet::new();
    for (leader, ends) in by_leader {
        let client = Arc::clone(client);
        asked.spawn(async move {
            let deadline = Instant::now() + TIMEOUT;
            let mut copies = timeout_at(deadline, ask(&client, leader, ends)).await.ok()??;
            // Without an answer, the sizes count as they are.
            let _ = timeout_at(deadline, find_deleted(&client, leader, &mut copies)).await;
            Some(copies)
        });
    }
    let answers = asked.join_all().await.into_iter();
    answers.flatten().flatten().collect()
}

async fn ask(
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
