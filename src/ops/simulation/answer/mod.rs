//! Answers krescue's requests from the state of the simulated cluster. This file has those about the cluster as a whole.

mod configs;
mod groups;
mod logs;

use std::any::Any;

use kafka_protocol::messages::api_versions_response::{ApiVersion, FinalizedFeatureKey};
use kafka_protocol::messages::describe_quorum_response::{PartitionData, ReplicaState, TopicData};
use kafka_protocol::messages::describe_topic_partitions_response::{
    DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use kafka_protocol::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use kafka_protocol::messages::{
    ApiKey, ApiVersionsRequest, ApiVersionsResponse, BrokerId, DescribeAclsRequest, DescribeAclsResponse,
    DescribeGroupsRequest, DescribeQuorumRequest, DescribeQuorumResponse, DescribeTopicPartitionsRequest,
    DescribeTopicPartitionsResponse, ListPartitionReassignmentsRequest, ListTransactionsRequest, MetadataRequest,
    MetadataResponse, TopicName,
};
use kafka_protocol::protocol::StrBytes;

use super::cluster::Cluster;
use crate::client::{Api, KafkaError};
use crate::ops::clock;

const UNKNOWN: i16 = KafkaError::UNKNOWN_TOPIC_OR_PARTITION.0;

/// Returns the response of `broker`, if `request` only reads and its API is simulated.
pub(super) fn read(cluster: &Cluster, broker: i32, request: &dyn Any) -> Option<Box<dyn Any>> {
    let no_authorizer = DescribeAclsResponse::default().with_error_code(KafkaError::SECURITY_DISABLED.0);
    on(request, |_: &ApiVersionsRequest| versions(cluster))
        .or_else(|| on(request, |request| metadata(cluster, request)))
        .or_else(|| on(request, |_: &DescribeTopicPartitionsRequest| eligible_replicas(cluster)))
        .or_else(|| on(request, |_: &DescribeQuorumRequest| quorum(cluster)))
        .or_else(|| on(request, |_: &DescribeAclsRequest| no_authorizer))
        .or_else(|| nothing::<ListPartitionReassignmentsRequest>(request))
        .or_else(|| nothing::<ListTransactionsRequest>(request))
        .or_else(|| nothing::<DescribeGroupsRequest>(request))
        .or_else(|| logs::read(cluster, broker, request))
        .or_else(|| configs::read(cluster, request))
        .or_else(|| groups::read(cluster, broker, request))
}

/// Applies a request that changes the cluster, and returns its response.
pub(super) fn change(cluster: &mut Cluster, request: &dyn Any) -> Option<Box<dyn Any>> {
    on(request, |request| configs::alter(cluster, request))
        .or_else(|| on(request, |request| configs::alter_quotas(cluster, request)))
        .or_else(|| on(request, |request| logs::delete_records(cluster, request)))
        .or_else(|| on(request, |request| logs::move_replicas(cluster, request)))
        .or_else(|| on(request, |request| groups::commit(cluster, request)))
}

/// Calls `handler` if `request` is of the type that it takes.
fn on<A: Api>(request: &dyn Any, handler: impl FnOnce(&A) -> A::Response) -> Option<Box<dyn Any>> {
    Some(Box::new(handler(request.downcast_ref()?)))
}

/// Answers with an empty list.
fn nothing<A: Api<Response: Default>>(request: &dyn Any) -> Option<Box<dyn Any>> {
    on::<A>(request, |_| A::Response::default())
}

fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

fn ids(brokers: &[i32]) -> Vec<BrokerId> {
    brokers.iter().copied().map(BrokerId).collect()
}

/// The first running broker is the controller, and the coordinator of all groups.
fn controller(cluster: &Cluster) -> i32 {
    cluster.image.brokers().find(|broker| !broker.1.fenced).map_or(-1, |broker| broker.0)
}

fn versions(cluster: &Cluster) -> ApiVersionsResponse {
    let apis = ApiKey::iter().map(|key| ApiVersion::default().with_api_key(key as i16).with_max_version(i16::MAX));
    let feature = |(name, level)| FinalizedFeatureKey::default().with_name(text(name)).with_max_version_level(level);
    let features = cluster.image.features().map(feature).collect();
    ApiVersionsResponse::default().with_api_keys(apis.collect()).with_finalized_features(features)
}

fn metadata(cluster: &Cluster, request: &MetadataRequest) -> MetadataResponse {
    let brokers = cluster.image.brokers().filter(|broker| !broker.1.fenced).filter_map(|(id, broker)| {
        let at = broker.endpoints.first()?;
        let broker = MetadataResponseBroker::default().with_node_id(BrokerId(id));
        Some(broker.with_host(text(&at.host)).with_port(at.port.into()))
    });
    let topics = match &request.topics {
        Some(wanted) => wanted.iter().filter_map(|asked| Some(topic(cluster, asked.name.as_ref()?))).collect(),
        None => cluster.image.topics().map(|named| topic(cluster, named.0)).collect(),
    };
    MetadataResponse::default()
        .with_cluster_id(cluster.host.identity.cluster_id.as_deref().map(text))
        .with_controller_id(BrokerId(controller(cluster)))
        .with_brokers(brokers.collect())
        .with_topics(topics)
}

fn topic(cluster: &Cluster, name: &str) -> MetadataResponseTopic {
    let answer = MetadataResponseTopic::default().with_name(Some(TopicName(text(name))));
    let Some(topic) = cluster.image.topic(name) else { return answer.with_error_code(UNKNOWN) };
    let partitions = topic.partitions.numbered().iter().map(|(number, partition)| {
        MetadataResponsePartition::default()
            .with_partition_index(*number)
            .with_error_code(if partition.leader.is_some() { 0 } else { KafkaError::LEADER_NOT_AVAILABLE.0 })
            .with_leader_id(BrokerId(partition.leader.unwrap_or(-1)))
            .with_leader_epoch(partition.leader_epoch.0)
            .with_replica_nodes(ids(&partition.replicas))
            .with_isr_nodes(ids(&partition.isr))
            .with_offline_replicas(ids(&partition.replicas).into_iter().filter(|id| !cluster.is_up(id.0)).collect())
    });
    let id = format!("{:032x}", u128::from_be_bytes(topic.topic_id.0));
    answer.with_topic_id(id.parse().unwrap_or_default()).with_partitions(partitions.collect())
}

fn eligible_replicas(cluster: &Cluster) -> DescribeTopicPartitionsResponse {
    let topics = cluster.image.topics().map(|(name, topic)| {
        let partitions = topic.partitions.numbered().iter().map(|(number, partition)| {
            DescribeTopicPartitionsResponsePartition::default()
                .with_partition_index(*number)
                .with_eligible_leader_replicas(Some(ids(&partition.elr)))
                .with_last_known_elr(Some(ids(&partition.last_known_elr)))
        });
        let topic = DescribeTopicPartitionsResponseTopic::default().with_name(Some(TopicName(text(name))));
        topic.with_partitions(partitions.collect())
    });
    DescribeTopicPartitionsResponse::default().with_topics(topics.collect())
}

fn quorum(cluster: &Cluster) -> DescribeQuorumResponse {
    let end = cluster.image.next_offset.0;
    let voters = cluster.image.brokers().map(|(id, broker)| {
        let seen = if broker.fenced { -1 } else { clock::now().0 };
        let voter = ReplicaState::default().with_replica_id(BrokerId(id)).with_log_end_offset(end);
        voter.with_last_fetch_timestamp(seen).with_last_caught_up_timestamp(seen)
    });
    let log = PartitionData::default()
        .with_leader_id(BrokerId(controller(cluster)))
        .with_leader_epoch(cluster.image.epoch.0)
        .with_high_watermark(end)
        .with_current_voters(voters.collect());
    DescribeQuorumResponse::default().with_topics(vec![TopicData::default().with_partitions(vec![log])])
}
