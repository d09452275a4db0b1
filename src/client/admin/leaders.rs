//! Reassigns partitions and elects leaders (`ListPartitionReassignments`, `AlterPartitionReassignments`,
//! `ElectLeaders`).

use std::collections::BTreeMap;

use kafka_protocol::messages::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use kafka_protocol::messages::elect_leaders_request::TopicPartitions;
use kafka_protocol::messages::{
    AlterPartitionReassignmentsRequest, BrokerId, DescribeQuorumRequest, ElectLeadersRequest,
    ListPartitionReassignmentsRequest,
};

use super::metadata::plain_broker_ids;
use super::{partition_numbers_by_topic, topic_name};
use crate::client::cluster::{Client, Recipient, check_error_code};
use crate::client::error::{ClientError, KafkaError};
use crate::terms::TopicPartition;

const UNCLEAN_ELECTION: i8 = 1;
/// Each changed partition takes one metadata record, and the controller rejects a request that needs over 10,000.
const PARTITIONS_PER_REQUEST: usize = 1000;

/// The partitions that the controller refused, each with its error.
type Refusals = BTreeMap<TopicPartition, KafkaError>;

impl Client {
    /// Checks whether broker `id` is in KRaft mode. Only such a broker offers `DescribeQuorum`.
    pub(crate) async fn is_kraft(&self, id: i32) -> Result<bool, ClientError> {
        let versions = self.api_versions(id).await?;
        Ok(versions.broker_range::<DescribeQuorumRequest>().is_some())
    }

    /// Returns the brokers that each running reassignment adds, and those that it removes.
    pub(crate) async fn reassignments(&self) -> Result<BTreeMap<TopicPartition, (Vec<i32>, Vec<i32>)>, ClientError> {
        let build = |_| ListPartitionReassignmentsRequest::default().with_topics(None);
        let (response, _) = self.ask(Recipient::Controller, build).await?;
        let message = response.error_message.as_deref();
        check_error_code(response.error_code, message, || "listing the reassignments".to_owned())?;
        let running = response.topics.iter().flat_map(|topic| {
            topic.partitions.iter().map(|reassignment| {
                let partition = TopicPartition::new(topic.name.to_string(), reassignment.partition_index);
                let brokers = (
                    plain_broker_ids(&reassignment.adding_replicas),
                    plain_broker_ids(&reassignment.removing_replicas),
                );
                (partition, brokers)
            })
        });
        Ok(running.collect())
    }

    /// Assigns each partition to its brokers, in their order. `None` cancels the running reassignment.
    pub(crate) async fn reassign(
        &self,
        targets: &BTreeMap<TopicPartition, Option<Vec<i32>>>,
    ) -> Result<Refusals, ClientError> {
        let mut refusals = Refusals::new();
        for chunk in Vec::from_iter(targets).chunks(PARTITIONS_PER_REQUEST) {
            let mut topics: BTreeMap<&str, Vec<ReassignablePartition>> = BTreeMap::new();
            for (partition, brokers) in chunk {
                let replicas = brokers.as_ref().map(|ids| ids.iter().copied().map(BrokerId).collect());
                let target =
                    ReassignablePartition::default().with_partition_index(partition.partition).with_replicas(replicas);
                topics.entry(&partition.topic).or_default().push(target);
            }
            let build = |_| {
                let topics = topics.iter().map(|(name, partitions)| {
                    ReassignableTopic::default().with_name(topic_name(name)).with_partitions(partitions.clone())
                });
                AlterPartitionReassignmentsRequest::default().with_topics(topics.collect())
            };
            let (response, _) = self.ask(Recipient::Controller, build).await?;
            let message = response.error_message.as_deref();
            check_error_code(response.error_code, message, || "reassigning partitions".to_owned())?;
            for topic in &response.responses {
                for answer in &topic.partitions {
                    refusals.extend(refusal(&topic.name, answer.partition_index, answer.error_code));
                }
            }
        }
        Ok(refusals)
    }

    /// Makes the first running replica of each partition its leader, whether or not that replica is in sync.
    pub(crate) async fn elect_unclean(&self, partitions: &[TopicPartition]) -> Result<Refusals, ClientError> {
        let mut refusals = Refusals::new();
        for chunk in partitions.chunks(PARTITIONS_PER_REQUEST) {
            let build = |_| {
                let topics = partition_numbers_by_topic(chunk).into_iter().map(|(name, numbers)| {
                    TopicPartitions::default().with_topic(topic_name(name)).with_partitions(numbers)
                });
                ElectLeadersRequest::default()
                    .with_election_type(UNCLEAN_ELECTION)
                    .with_topic_partitions(Some(topics.collect()))
            };
            let (response, _) = self.ask(Recipient::Controller, build).await?;
            check_error_code(response.error_code, None, || "electing leaders".to_owned())?;
            for topic in &response.replica_election_results {
                for answer in &topic.partition_result {
                    refusals.extend(refusal(&topic.topic, answer.partition_id, answer.error_code));
                }
            }
        }
        Ok(refusals)
    }
}

fn refusal(topic: &str, partition: i32, code: i16) -> Option<(TopicPartition, KafkaError)> {
    Some((TopicPartition::new(topic, partition), KafkaError::from_code(code)?))
}
