//! Compares this host's replicas with their leaders, for the [proof of a copy](crate::plan::copy_proof).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::client::{Client, ClusterMetadata, EpochRequest, OffsetSpec};
use crate::engine::read_histories;
use crate::host::cluster::LocalBroker;
use crate::plan::copy_proof::{LeaderComparison, LeaderFacts, ReplicaHistory};
use crate::plan::{LeaderAnswer, LeaderLog};
use crate::terms::{Offset, TopicPartition, Uuid};

/// The time for all requests to one leader. The leaders are asked at once.
const TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) type Comparisons = BTreeMap<TopicPartition, LeaderComparison>;

/// A replica, and what is known about its partition before the leader is asked.
struct Followed {
    local: ReplicaHistory,
    isr: Vec<i32>,
    topic_id: Option<Uuid>,
    leader_end: Offset,
}

/// Compares the replicas whose leader is among the brokers that have reported their log `ends`.
///
/// A partition is left out if its leader does not answer every request.
pub(crate) async fn compare_with_leaders(
    client: &Arc<Client>,
    metadata: &ClusterMetadata,
    ends: &BTreeMap<TopicPartition, BTreeMap<i32, Offset>>,
    by: &LocalBroker<'_>,
) -> Comparisons {
    if !by.is_down {
        return Comparisons::new();
    }
    let Some(broker) = by.node_id else {
        return Comparisons::new();
    };
    let history_of = read_histories(by.disk, by.log_dirs);
    let mut by_leader: BTreeMap<i32, BTreeMap<_, _>> = BTreeMap::new();
    for (partition, ends) in ends {
        if let Some(known) = metadata.partitions.get(partition)
            && let Some((leader, end)) = known.leader.and_then(|id| ends.get_key_value(&id))
            && let Some(local) = history_of(partition)
        {
            let followed = Followed {
                local,
                isr: known.isr.clone(),
                topic_id: metadata.topic_ids.get(&partition.topic).copied(),
                leader_end: *end,
            };
            let led = by_leader.entry(*leader).or_default();
            led.insert(partition.clone(), followed);
        }
    }
    let mut asked = JoinSet::new();
    for (leader, led) in by_leader {
        let client = Arc::clone(client);
        asked.spawn(async move { timeout(TIMEOUT, ask(&client, broker, leader, led)).await.ok()? });
    }
    let answers = asked.join_all().await.into_iter();
    answers.flatten().flatten().collect()
}

/// Asks one leader. Each round covers all of its partitions.
async fn ask(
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
            log: LeaderLog { log_start: starts.get(&partition)?.ok()??, log_end: led_partition.leader_end },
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
            let epoch = answer.epoch;
            let end = answer.end;
            comparison.answer(LeaderAnswer { epoch, end });
            true
        });
    }
}
