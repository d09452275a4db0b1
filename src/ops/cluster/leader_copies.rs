//! Asks the leaders where their logs start and how large they are.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::client::{Client, ClusterMetadata, OffsetSpec};
use crate::plan::cleanup::LeaderCopy;
use crate::terms::{Offset, TopicPartition};

/// The time for all requests to one leader. The leaders are asked at once.
const TIMEOUT: Duration = Duration::from_secs(4);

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
        let leader = metadata.partitions.get(partition).and_then(|it| it.leader);
        if let Some((leader, end)) = leader.and_then(|id| ends.get_key_value(&id)) {
            let led = by_leader.entry(*leader).or_default();
            led.insert(partition.clone(), *end);
        }
    }
    let mut asked = JoinSet::new();
    for (leader, ends) in by_leader {
        let client = Arc::clone(client);
        asked.spawn(async move { timeout(TIMEOUT, ask(&client, leader, ends)).await.ok()? });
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
    // The sizes come first. If retention deletes in between, the catch-up is then overestimated and not underestimated.
    let dirs = client.log_dirs_with(leader, Some(&partitions)).await.ok()?.into_iter();
    let starts = offsets(OffsetSpec::LogStart).await.ok()?;
    let local_starts = offsets(OffsetSpec::LocalLogStart).await.ok()?;

    let replicas = dirs.flat_map(|it| it.replicas).filter(|it| !it.is_future);
    let copies = replicas.filter_map(|it| {
        let copy = LeaderCopy {
            leader,
            log_start: starts.get(&it.partition)?.ok()??,
            local_start: local_starts.get(&it.partition)?.ok()??,
            log_end: *ends.get(&it.partition)?,
            bytes: it.bytes,
        };
        Some((it.partition, copy))
    });
    Some(copies.collect())
}
