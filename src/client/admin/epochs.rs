//! Asks a leader for the end offsets of leader epochs (`OffsetForLeaderEpoch`).

use std::collections::BTreeMap;

use kafka_protocol::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use kafka_protocol::messages::{BrokerId, OffsetForLeaderEpochRequest, TopicName};
use kafka_protocol::protocol::StrBytes;

use crate::client::cluster::{Client, Recipient};
use crate::client::error::{ClientError, KafkaError};
use crate::terms::{LeaderEpoch, Offset, TopicPartition};

/// Kafka's `DEBUGGING_REPLICA_ID`, for a client that is not a follower.
const DEBUGGING_REPLICA: i32 = -2;

/// A query for the end offset of one leader epoch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EpochRequest {
    /// The partition, which the queried broker must lead.
    pub partition: TopicPartition,
    /// The epoch whose end offset is requested.
    pub epoch: LeaderEpoch,
}

/// The leader's response to an [`EpochRequest`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct EpochEnd {
    /// The leader's largest epoch at or below the requested one, or `None` if it has none.
    pub epoch: Option<LeaderEpoch>,
    /// The exclusive end offset of that epoch, or `None` if the leader does not know it.
    pub end: Option<Offset>,
}

impl Client {
    /// Asks the leader `id` for the end offsets of epochs.
    ///
    /// # Errors
    ///
    /// Fails if the broker does not respond. Errors for single partitions are returned in the map.
    pub(crate) async fn epoch_ends(
        &self,
        id: i32,
        questions: &[EpochRequest],
    ) -> Result<BTreeMap<TopicPartition, Result<EpochEnd, KafkaError>>, ClientError> {
        if questions.is_empty() {
            return Ok(BTreeMap::new());
        }
        let mut topics: BTreeMap<&str, Vec<OffsetForLeaderPartition>> = BTreeMap::new();
        for question in questions {
            let partition = OffsetForLeaderPartition::default()
                .with_partition(question.partition.partition)
                .with_current_leader_epoch(-1)
                .with_leader_epoch(question.epoch.0);
            topics.entry(&question.partition.topic).or_default().push(partition);
        }
        let build = |version| {
            let topics = topics.iter().map(|(name, partitions)| {
                OffsetForLeaderTopic::default()
                    .with_topic(TopicName(StrBytes::from_string((*name).to_owned())))
                    .with_partitions(partitions.clone())
            });
            let request = OffsetForLeaderEpochRequest::default().with_topics(topics.collect());
            // The replica id field exists from version 3.
            if version < 3 {
                return request;
            }
            request.with_replica_id(BrokerId(DEBUGGING_REPLICA))
        };
        let (response, _) = self.ask(Recipient::Broker(id), build).await?;
        let mut ends = BTreeMap::new();
        for topic in response.topics {
            for partition in topic.partitions {
                let key = TopicPartition::new(topic.topic.to_string(), partition.partition);
                let answer = match KafkaError::of(partition.error_code) {
                    Some(error) => Err(error),
                    None => Ok(EpochEnd {
                        epoch: Some(LeaderEpoch(partition.leader_epoch)).filter(|epoch| epoch.0 >= 0),
                        end: Some(Offset(partition.end_offset)).filter(|end| end.0 >= 0),
                    }),
                };
                ends.insert(key, answer);
            }
        }
        Ok(ends)
    }
}
