//! Samples the partitions that *concern* one broker, at a cost that does not grow with the cluster. A partition
//! concerns it if it has a replica there, or has no leader. A *sample* is one poll of the cluster.
//!
//! Kafka describes only whole topics, so the topics of one broker can be as large as the cluster. Their metadata is
//! therefore kept between samples. A sample describes the topics whose offsets suggest a change, and the others in turns.
//!
//! The dashboard requests the metadata of up to 4,000 partitions in every sample. In a larger cluster, it requests all
//! of it once a minute, when a broker joins or leaves, and on a refresh. A topic with a lagging or silent replica, a
//! new leader or no leader is in the next sample, and this broker's other topics take turns.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::row::ReplicaRow;
use super::sample::{ClusterSample, Configs, Coverage, add_eligible, measure};
use crate::client::{Client, ClientError, ClusterMetadata};
use crate::terms::{Order, Timestamp, TopicPartition};

/// The partitions that a usual sample describes. Each takes about 45 bytes.
const PARTITIONS_PER_SAMPLE: usize = 4_000;
/// The interval at which a larger cluster is described completely, to find leaderless partitions elsewhere.
const SURVEY_INTERVAL_MS: i64 = 60_000;
/// A follower that lags by less than this many ms is not about to leave the ISR.
const USUAL_LAG_MS: u64 = 1_000;

/// Checks whether a partition counts for the verdict on `broker`: it has a replica there, or no leader.
/// Without a broker, every partition counts.
pub(crate) fn concerns(broker: Option<i32>, replicas: &[i32], leader: Option<i32>) -> bool {
    leader.is_none() || broker.is_none_or(|id| replicas.contains(&id))
}

/// The metadata of the partitions that concern a broker.
#[derive(Debug, Default)]
pub(crate) struct BrokerFocus {
    pub(crate) broker: i32,
    metadata: ClusterMetadata,
    /// Every topic of the cluster.
    topics: BTreeMap<String, DescribedTopic>,
    /// When all topics were last described.
    surveyed_at: Option<Timestamp>,
    /// The topics whose leader, ISR or assignment may be changing. The next sample requests their metadata.
    suspects: BTreeSet<String>,
}

#[derive(Debug, Clone, Copy)]
struct DescribedTopic {
    partitions: usize,
    at: Timestamp,
}

impl BrokerFocus {
    pub(crate) fn new(broker: i32) -> Self {
        Self { broker, ..Self::default() }
    }

    /// Makes the next sample describe all topics.
    pub(crate) fn expire(&mut self) {
        self.surveyed_at = None;
    }

    /// Checks whether the cluster has partitions that the last sample left out.
    pub(crate) fn is_partial(&self) -> bool {
        self.cluster_partitions() > self.metadata.partitions.len()
    }

    /// Measures all replicas of the partitions that concern the broker.
    pub(crate) async fn sample(
        &mut self,
        client: &Arc<Client>,
        configs: &Configs,
        clock: fn() -> Timestamp,
    ) -> Result<ClusterSample, ClientError> {
        let described = async {
            self.refresh(client, clock()).await?;
            let coverage = if self.is_partial() { Coverage::Around(self.broker) } else { Coverage::AllBrokers };
            Ok((self.metadata.clone(), coverage))
        };
        measure(client, described, configs, clock).await
    }

    /// Notes the topics whose leader, ISR or assignment may be changing, as `sample` and its `rows` show.
    pub(crate) fn note_changes(&mut self, sample: &ClusterSample, rows: &[ReplicaRow]) {
        let may_change = |row: &&ReplicaRow| {
            // A change is likely if no leader reported a high watermark, if a replica in the ISR is silent or one
            // outside it answers, or if a replica lags by more than usual.
            !sample.high_watermarks.contains_key(&row.partition)
                || row.is_in_sync() != row.log_end.is_some()
                || row.lag_records > Some(0) && row.lag_ms.is_none_or(|ms| ms >= USUAL_LAG_MS)
        };
        let dirs = sample.brokers.get(&self.broker).and_then(|broker| broker.log_dirs.as_ref());
        let held = dirs.into_iter().flatten().flat_map(|dir| &dir.replicas).map(|replica| &replica.partition);
        let new = held.filter(|partition| !sample.metadata.partitions.contains_key(partition));
        self.suspects = topics_of(rows.iter().filter(may_change).map(|row| &row.partition).chain(new));
    }

    fn cluster_partitions(&self) -> usize {
        self.topics.values().map(|topic| topic.partitions).sum()
    }

    /// Requests the metadata of the topics that are due, or of all topics if a broker has joined or left.
    async fn refresh(&mut self, client: &Client, now: Timestamp) -> Result<(), ClientError> {
        if let Some(topics) = self.due_topics(now) {
            let answer = client.metadata(Some(&topics.iter().cloned().collect::<Vec<_>>())).await?;
            let ids =
                |metadata: &ClusterMetadata| metadata.brokers.iter().map(|broker| broker.id).collect::<BTreeSet<_>>();
            // A broker that comes or goes changes leaders and ISRs in any topic.
            if ids(&answer) == ids(&self.metadata) {
                return self.replace(client, answer, |topic| topics.contains(topic), now).await;
            }
        }
        self.replace(client, client.metadata(None).await?, |_| true, now).await?;
        self.surveyed_at = Some(now);
        Ok(())
    }

    /// Returns the topics to describe, or `None` for all topics of the cluster. They are the `suspects`, plus this
    /// broker's least recently described topics until `PARTITIONS_PER_SAMPLE` is reached.
    fn due_topics(&self, now: Timestamp) -> Option<BTreeSet<String>> {
        let age = now.0.saturating_sub(self.surveyed_at?.0);
        if !(0..SURVEY_INTERVAL_MS).contains(&age) || self.cluster_partitions() <= PARTITIONS_PER_SAMPLE {
            return None;
        }
        let ours = topics_of(self.metadata.partitions.keys());
        let mut waiting: Vec<_> =
            ours.difference(&self.suspects).filter_map(|topic| self.topics.get_key_value(topic)).collect();
        waiting.order_by_key(|(_, topic)| topic.at);
        let mut due = self.suspects.clone();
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

    /// Replaces what is known of the requested topics with `answer`.
    async fn replace(
        &mut self,
        client: &Client,
        mut answer: ClusterMetadata,
        was_requested: impl Fn(&String) -> bool,
        at: Timestamp,
    ) -> Result<(), ClientError> {
        let mut described = BTreeMap::new();
        for (partition, known) in std::mem::take(&mut answer.partitions) {
            described.entry(partition.topic.clone()).or_insert(DescribedTopic { partitions: 0, at }).partitions += 1;
            if concerns(Some(self.broker), &known.replicas, known.leader) {
                answer.partitions.insert(partition, known);
            }
        }
        // Only a replica outside the ISR can be in the ELR.
        let incomplete =
            answer.partitions.iter().filter(|(_, partition)| partition.isr.len() < partition.replicas.len());
        let incomplete = Vec::from_iter(topics_of(incomplete.map(|(partition, _)| partition)));
        if !incomplete.is_empty() {
            add_eligible(client, &mut answer, Some(&incomplete)).await?;
        }
        let ours = topics_of(answer.partitions.keys());
        answer.topic_ids.retain(|topic, _| ours.contains(topic));
        let before = std::mem::replace(&mut self.metadata, answer);
        self.metadata
            .partitions
            .extend(before.partitions.into_iter().filter(|(partition, _)| !was_requested(&partition.topic)));
        self.metadata.topic_ids.extend(before.topic_ids.into_iter().filter(|(topic, _)| !was_requested(topic)));
        self.topics.retain(|topic, _| !was_requested(topic));
        self.topics.extend(described);
        Ok(())
    }
}

fn topics_of<'a>(partitions: impl Iterator<Item = &'a TopicPartition>) -> BTreeSet<String> {
    partitions.map(|partition| partition.topic.clone()).collect()
}
