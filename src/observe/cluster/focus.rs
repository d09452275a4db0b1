//! Samples the partitions that *concern* one broker, at a cost that does not grow with the cluster. A partition
//! concerns it if it has a replica there, or has no leader. A *sample* is one poll of the cluster.
//!
//! Kafka returns metadata only for whole topics, so the topics of one broker can be as large as the cluster. Their
//! metadata is therefore kept between samples. A cluster of up to 4,000 partitions is described in every sample. A
//! larger one is described once a minute, when a broker joins or leaves, and when the user refreshes. In between, a
//! sample describes the topics that may be changing, and this broker's other topics take turns.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::row::ReplicaRow;
use super::sample::{ClusterSample, LogDirCoverage, ReplicationConfigs, add_eligible_leaders, measure_replicas};
use crate::client::{Client, ClientError, ClusterMetadata};
use crate::terms::{Order, Timestamp, TopicPartition};

/// The partitions that a usual sample describes. Each takes about 45 bytes.
const PARTITIONS_PER_SAMPLE: usize = 4_000;
/// The interval at which a larger cluster is described completely, to find leaderless partitions elsewhere.
const FULL_REFRESH_INTERVAL_MS: i64 = 60_000;
/// A follower that lags by less than this many ms is not about to leave the ISR.
const USUAL_LAG_MS: u64 = 1_000;

/// Checks whether a partition counts for the verdict on `broker`: it has a replica there, or no leader.
/// Without a broker, every partition counts.
pub(crate) fn partition_concerns_broker(broker: Option<i32>, replicas: &[i32], leader: Option<i32>) -> bool {
    leader.is_none() || broker.is_none_or(|id| replicas.contains(&id))
}

/// The metadata of the partitions that concern a broker.
#[derive(Debug, Default)]
pub(crate) struct BrokerFocus {
    pub(crate) broker: i32,
    metadata: ClusterMetadata,
    /// Every topic of the cluster.
    topics: BTreeMap<String, DescribedTopic>,
    all_described_at: Option<Timestamp>,
    /// The topics whose leader, ISR or assignment may be changing. The next sample requests their metadata.
    changing_topics: BTreeSet<String>,
}

#[derive(Debug, Clone, Copy)]
struct DescribedTopic {
    partitions: usize,
    described_at: Timestamp,
}

impl BrokerFocus {
    pub(crate) fn new(broker: i32) -> Self {
        Self { broker, ..Self::default() }
    }

    /// Makes the next sample describe all topics.
    pub(crate) fn expire_metadata(&mut self) {
        self.all_described_at = None;
    }

    /// Checks whether the cluster has partitions that the last sample left out.
    pub(crate) fn is_partial(&self) -> bool {
        self.cluster_partitions() > self.metadata.partitions.len()
    }

    /// Measures all replicas of the partitions that concern the broker.
    pub(crate) async fn sample(
        &mut self,
        client: &Arc<Client>,
        configs: &ReplicationConfigs,
        clock: fn() -> Timestamp,
    ) -> Result<ClusterSample, ClientError> {
        let fetch_metadata = async {
            self.refresh(client, clock()).await?;
            let coverage =
                if self.is_partial() { LogDirCoverage::FocusedOn(self.broker) } else { LogDirCoverage::AllBrokers };
            Ok((self.metadata.clone(), coverage))
        };
        measure_replicas(client, fetch_metadata, configs, clock).await
    }

    /// Notes the topics whose leader, ISR or assignment may be changing, as `sample` and its `rows` show.
    pub(crate) fn note_changes(&mut self, sample: &ClusterSample, rows: &[ReplicaRow]) {
        let may_change = |row: &&ReplicaRow| {
            let is_leader_silent = !sample.high_watermarks.contains_key(&row.partition);
            // A silent replica is about to leave the ISR, and one outside the ISR that answers is about to join it.
            let isr_may_change = row.is_in_sync() != row.log_end.is_some();
            let lags_unusually = row.lag_records > Some(0) && row.lag_ms.is_none_or(|ms| ms >= USUAL_LAG_MS);
            is_leader_silent || isr_may_change || lags_unusually
        };
        let dirs = sample.brokers.get(&self.broker).and_then(|broker| broker.log_dirs.as_ref());
        let on_disk = dirs.into_iter().flatten().flat_map(|dir| &dir.replicas).map(|replica| &replica.partition);
        let new_replicas = on_disk.filter(|partition| !sample.metadata.partitions.contains_key(partition));
        self.changing_topics = topics_of(rows.iter().filter(may_change).map(|row| &row.partition).chain(new_replicas));
    }

    fn cluster_partitions(&self) -> usize {
        self.topics.values().map(|topic| topic.partitions).sum()
    }

    /// Requests the metadata of the topics that are due, or of all topics if a broker has joined or left.
    async fn refresh(&mut self, client: &Client, now: Timestamp) -> Result<(), ClientError> {
        if let Some(topics) = self.due_topics(now) {
            let answer = client.metadata(Some(&topics.iter().cloned().collect::<Vec<_>>())).await?;
            let broker_ids =
                |metadata: &ClusterMetadata| metadata.brokers.iter().map(|broker| broker.id).collect::<BTreeSet<_>>();
            // A broker that comes or goes changes leaders and ISRs in any topic.
            if broker_ids(&answer) == broker_ids(&self.metadata) {
                return self.merge_answer(client, answer, |topic| topics.contains(topic), now).await;
            }
        }
        // Describe all topics (`None`), and replace the metadata of every one.
        self.merge_answer(client, client.metadata(None).await?, |_| true, now).await?;
        self.all_described_at = Some(now);
        Ok(())
    }

    /// Returns the topics to describe, or `None` for all topics of the cluster. They are the `changing_topics`, plus
    /// this broker's least recently described topics until `PARTITIONS_PER_SAMPLE` is reached.
    fn due_topics(&self, now: Timestamp) -> Option<BTreeSet<String>> {
        let age = now.0.saturating_sub(self.all_described_at?.0);
        if !(0..FULL_REFRESH_INTERVAL_MS).contains(&age) || self.cluster_partitions() <= PARTITIONS_PER_SAMPLE {
            return None;
        }
        let own_topics = topics_of(self.metadata.partitions.keys());
        let mut waiting: Vec<_> =
            own_topics.difference(&self.changing_topics).filter_map(|topic| self.topics.get_key_value(topic)).collect();
        waiting.order_by_key(|(_, topic)| topic.described_at);
        let mut due = self.changing_topics.clone();
        let mut partitions = 0;
        for (name, topic) in waiting {
            if partitions >= PARTITIONS_PER_SAMPLE {
                break;
            }
            partitions += topic.partitions;
            due.insert(name.clone());
        }
        Some(due)
    }

    /// Replaces the metadata of the requested topics with those partitions of `answer` that concern the broker.
    async fn merge_answer(
        &mut self,
        client: &Client,
        mut answer: ClusterMetadata,
        was_requested: impl Fn(&String) -> bool,
        described_at: Timestamp,
    ) -> Result<(), ClientError> {
        let mut described = BTreeMap::new();
        for (partition, state) in std::mem::take(&mut answer.partitions) {
            let topic = described.entry(partition.topic.clone());
            topic.or_insert(DescribedTopic { partitions: 0, described_at }).partitions += 1;
            if partition_concerns_broker(Some(self.broker), &state.replicas, state.leader) {
                answer.partitions.insert(partition, state);
            }
        }
        // Only a replica outside the ISR can be an eligible leader replica (ELR).
        let under_replicated =
            answer.partitions.iter().filter(|(_, partition)| partition.isr.len() < partition.replicas.len());
        let under_replicated = Vec::from_iter(topics_of(under_replicated.map(|(partition, _)| partition)));
        if !under_replicated.is_empty() {
            add_eligible_leaders(client, &mut answer, Some(&under_replicated)).await?;
        }
        let concerned_topics = topics_of(answer.partitions.keys());
        answer.topic_ids.retain(|topic, _| concerned_topics.contains(topic));
        let previous = std::mem::replace(&mut self.metadata, answer);
        self.metadata
            .partitions
            .extend(previous.partitions.into_iter().filter(|(partition, _)| !was_requested(&partition.topic)));
        self.metadata.topic_ids.extend(previous.topic_ids.into_iter().filter(|(topic, _)| !was_requested(topic)));
        self.topics.retain(|topic, _| !was_requested(topic));
        self.topics.extend(described);
        Ok(())
    }
}

fn topics_of<'a>(partitions: impl Iterator<Item = &'a TopicPartition>) -> BTreeSet<String> {
    partitions.map(|partition| partition.topic.clone()).collect()
}
