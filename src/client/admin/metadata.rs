//! Reads topics, leaders, ISRs and eligible leader replicas (`Metadata`, `DescribeTopicPartitions`).

use std::collections::{BTreeMap, BTreeSet};

use kafka_protocol::messages::describe_topic_partitions_request::{Cursor, TopicRequest};
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{BrokerId, DescribeTopicPartitionsRequest, MetadataRequest, MetadataResponse};

use super::topic_name;
use crate::client::address::Address;
use crate::client::cluster::{BrokerNode, Client, Recipient, check_error_code};
use crate::client::error::{ClientError, KafkaError};
use crate::terms::{LeaderEpoch, TopicPartition, Uuid};

/// Brokers may apply a lower limit.
const PARTITIONS_PER_PAGE: i32 = 2000;
/// A topic name that no cluster has. Brokers answer "unknown topic" only to a client that may describe any topic.
const PROBE_TOPIC: &str = "krescue.describe-permission-probe";

/// The cluster as a `Metadata` response describes it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ClusterMetadata {
    pub cluster_id: Option<String>,
    /// The brokers that are online.
    pub brokers: Vec<BrokerNode>,
    /// The controller's id. A `KRaft` cluster reports an arbitrary broker.
    pub controller: Option<i32>,
    pub partitions: BTreeMap<TopicPartition, PartitionMetadata>,
    /// Topic ids by name, empty before Kafka 2.8. A recreated topic has a new id.
    pub topic_ids: BTreeMap<String, Uuid>,
    /// Topics that the broker did not describe, with its error.
    pub topic_errors: Vec<(String, KafkaError)>,
}

impl ClusterMetadata {
    pub(crate) fn leader_of(&self, partition: &TopicPartition) -> Option<i32> {
        self.partitions.get(partition)?.leader
    }

    pub(crate) fn is_online(&self, broker: i32) -> bool {
        self.brokers.iter().any(|online| online.id == broker)
    }

    pub(crate) fn partitions_by_leader(&self) -> BTreeMap<i32, Vec<TopicPartition>> {
        let mut leaders: BTreeMap<i32, Vec<_>> = BTreeMap::new();
        for (partition, state) in &self.partitions {
            if let Some(leader) = state.leader {
                leaders.entry(leader).or_default().push(partition.clone());
            }
        }
        leaders
    }
}

/// A partition as a `Metadata` response describes it.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PartitionMetadata {
    pub leader: Option<i32>,
    /// The leader epoch. `None` before Kafka 2.1.
    pub leader_epoch: Option<LeaderEpoch>,
    /// The assigned replicas, with the preferred leader first.
    pub replicas: Vec<i32>,
    pub isr: Vec<i32>,
    /// The eligible leader replicas (KIP-966), or `None` if the brokers do not report them.
    pub elr: Option<Vec<i32>>,
    /// The replicas whose broker or log dir is offline.
    pub offline_replicas: Vec<i32>,
    pub error: Option<KafkaError>,
}

impl Client {
    /// Returns the metadata of `topics`, or of all topics, and updates the client's list of brokers.
    /// [`Client::elr_lists`] requests the eligible leader replicas separately.
    pub async fn metadata(&self, topics: Option<&[String]>) -> Result<ClusterMetadata, ClientError> {
        let build = |version: i16| {
            let topics = topics.map(|topics| {
                let topic = |name: &String| MetadataRequestTopic::default().with_name(Some(topic_name(name)));
                topics.iter().map(topic).collect()
            });
            // In version 0 an empty list means all topics. Every supported broker has a later version.
            debug_assert!(version >= 1, "brokers from 2.8 on");
            // The flag exists from version 4. Earlier versions can only be encoded with its default, which is true.
            MetadataRequest::default().with_topics(topics).with_allow_auto_topic_creation(version < 4)
        };
        let (response, _) = self.ask(Recipient::Any, build).await?;
        check_error_code(response.error_code, None, || "reading the cluster metadata".to_owned())?;
        let metadata = metadata_from_response(response);
        self.set_brokers(&metadata.brokers, metadata.controller);
        Ok(metadata)
    }

    /// Returns whether this client is proved to see every topic. Unless the cluster has no authorizer, that needs the
    /// list of the ACLs, because one of them can deny a single topic.
    ///
    /// Topics that match the same ACLs get the same answer. So one name for each ACL, and one that matches none, cover
    /// all.
    pub(crate) async fn sees_all_topics(&self) -> Result<bool, ClientError> {
        let Ok(acls) = self.topic_acls().await else {
            return Ok(false);
        };
        let named_acls = acls.into_iter().flatten().filter(|acl| acl.topic != "*");
        let matching_names = named_acls.map(|acl| acl.topic + if acl.is_prefix { PROBE_TOPIC } else { "" });
        let names: BTreeSet<_> = matching_names.chain([PROBE_TOPIC.to_owned()]).collect();
        Ok(self.denied_topics(&Vec::from_iter(names)).await?.is_empty())
    }

    /// Returns those of `topics` that this client may not describe, whether or not they exist.
    pub(crate) async fn denied_topics(&self, topics: &[String]) -> Result<BTreeSet<String>, ClientError> {
        if topics.is_empty() {
            return Ok(BTreeSet::new());
        }
        let refused = self.metadata(Some(topics)).await?.topic_errors.into_iter();
        let denied = refused.filter(|(_, error)| *error == KafkaError::TOPIC_AUTHORIZATION_FAILED);
        Ok(denied.map(|(topic, _)| topic).collect())
    }

    /// Returns the eligible leader replicas (ELR) and the last known ELR of the partitions of `topics`, or of all.
    /// This needs Kafka 3.8.
    pub(crate) async fn elr_lists(
        &self,
        topics: Option<&[String]>,
    ) -> Result<BTreeMap<TopicPartition, (Vec<i32>, Vec<i32>)>, ClientError> {
        let mut lists = BTreeMap::new();
        let mut cursor: Option<Cursor> = None;
        let topic = |name: &String| TopicRequest::default().with_name(topic_name(name));
        let topics: Vec<_> = topics.into_iter().flatten().map(topic).collect();
        loop {
            let build = |_| {
                DescribeTopicPartitionsRequest::default()
                    .with_topics(topics.clone())
                    .with_response_partition_limit(PARTITIONS_PER_PAGE)
                    .with_cursor(cursor.clone())
            };
            let (response, _) = self.ask(Recipient::Any, build).await?;
            let count_before_page = lists.len();
            for topic in response.topics {
                let name = topic.name.map_or_default(|name| name.to_string());
                for partition in topic.partitions {
                    let eligible = partition.eligible_leader_replicas.unwrap_or_default();
                    let key = TopicPartition::new(name.clone(), partition.partition_index);
                    let last_known = partition.last_known_elr.unwrap_or_default();
                    lists.insert(key, (plain_broker_ids(&eligible), plain_broker_ids(&last_known)));
                }
            }
            cursor = response.next_cursor.map(|next| {
                Cursor::default().with_topic_name(next.topic_name).with_partition_index(next.partition_index)
            });
            // Stop if a page adds nothing, or a faulty cursor would loop forever.
            if cursor.is_none() || lists.len() == count_before_page {
                return Ok(lists);
            }
        }
    }
}

pub(super) fn plain_broker_ids(list: &[BrokerId]) -> Vec<i32> {
    list.iter().map(|id| id.0).collect()
}

fn metadata_from_response(response: MetadataResponse) -> ClusterMetadata {
    let brokers = response.brokers.iter().filter_map(|broker| {
        Some(BrokerNode {
            id: broker.node_id.0,
            address: Address { host: broker.host.to_string(), port: u16::try_from(broker.port).ok()? },
            rack: broker.rack.as_ref().map(ToString::to_string),
        })
    });
    let mut metadata = ClusterMetadata {
        cluster_id: response.cluster_id.as_ref().map(ToString::to_string),
        brokers: brokers.collect(),
        controller: Some(response.controller_id.0).filter(|id| *id >= 0),
        ..ClusterMetadata::default()
    };
    for topic in response.topics {
        let name = topic.name.map_or_default(|name| name.to_string());
        let id = Uuid(topic.topic_id.into_bytes());
        if id != Uuid::ZERO {
            metadata.topic_ids.insert(name.clone(), id);
        }
        if let Some(error) = KafkaError::from_code(topic.error_code) {
            metadata.topic_errors.push((name.clone(), error));
        }
        for partition in topic.partitions {
            let key = TopicPartition::new(name.clone(), partition.partition_index);
            let state = PartitionMetadata {
                leader: Some(partition.leader_id.0).filter(|id| *id >= 0),
                leader_epoch: Some(LeaderEpoch(partition.leader_epoch)).filter(|epoch| epoch.0 >= 0),
                replicas: plain_broker_ids(&partition.replica_nodes),
                isr: plain_broker_ids(&partition.isr_nodes),
                elr: None,
                offline_replicas: plain_broker_ids(&partition.offline_replicas),
                error: KafkaError::from_code(partition.error_code),
            };
            metadata.partitions.insert(key, state);
        }
    }
    metadata
}
