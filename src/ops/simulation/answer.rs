//! Answers Kafka protocol requests from the simulated cluster of `krescue demo`. krescue's client passes each request
//! as a value instead of sending it over a socket.
//!
//! The requests concern the cluster as a whole, replicas and their records, settings and quotas, and consumer groups.
//! No consumer runs, so the groups are empty.

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use kafka_protocol::ResponseError;
use kafka_protocol::messages::alter_replica_log_dirs_response::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult,
};
use kafka_protocol::messages::api_versions_response::{ApiVersion, FinalizedFeatureKey};
use kafka_protocol::messages::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use kafka_protocol::messages::describe_client_quotas_response::{EntityData, EntryData, ValueData};
use kafka_protocol::messages::describe_configs_response::{
    DescribeConfigsResourceResult, DescribeConfigsResult, DescribeConfigsSynonym,
};
use kafka_protocol::messages::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use kafka_protocol::messages::describe_producers_response::{PartitionResponse, TopicResponse};
use kafka_protocol::messages::describe_quorum_response::{PartitionData, ReplicaState, TopicData};
use kafka_protocol::messages::describe_topic_partitions_response::{
    DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use kafka_protocol::messages::fetch_request::FetchPartition;
use kafka_protocol::messages::fetch_response::{FetchableTopicResponse, PartitionData as FetchedPartition};
use kafka_protocol::messages::incremental_alter_configs_response::AlterConfigsResourceResponse;
use kafka_protocol::messages::list_groups_response::ListedGroup;
use kafka_protocol::messages::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use kafka_protocol::messages::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use kafka_protocol::messages::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
};
use kafka_protocol::messages::offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
use kafka_protocol::messages::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse,
    ApiKey, ApiVersionsRequest, ApiVersionsResponse, BrokerId, DeleteRecordsRequest, DeleteRecordsResponse,
    DescribeAclsRequest, DescribeAclsResponse, DescribeClientQuotasRequest, DescribeClientQuotasResponse,
    DescribeConfigsRequest, DescribeConfigsResponse, DescribeGroupsRequest, DescribeLogDirsRequest,
    DescribeLogDirsResponse, DescribeProducersRequest, DescribeProducersResponse, DescribeQuorumRequest,
    DescribeQuorumResponse, DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, FetchRequest,
    FetchResponse, FindCoordinatorRequest, FindCoordinatorResponse, GroupId, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse, ListGroupsRequest, ListGroupsResponse, ListOffsetsRequest, ListOffsetsResponse,
    ListPartitionReassignmentsRequest, ListTransactionsRequest, MetadataRequest, MetadataResponse, OffsetCommitRequest,
    OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse, OffsetForLeaderEpochRequest,
    OffsetForLeaderEpochResponse, TopicName,
};
use kafka_protocol::protocol::StrBytes;

use super::cluster::Cluster;
use crate::client::{Api, KafkaError};
use crate::disk::VolumeSpace;
use crate::format::config_table::ReleaseSettings;
use crate::format::group_record::{GroupRecordKey, OffsetCommitValue};
use crate::format::metadata_record::{ClientQuotaRecord, encode};
use crate::metadata::{ConfigSource, EffectiveSetting};
use crate::ops::clock;
use crate::ops::simulation::replica::{SimulatedReplica, for_each_record};
use crate::terms::{Offset, TopicPartition};

const UNKNOWN: i16 = KafkaError::UNKNOWN_TOPIC_OR_PARTITION.0;

/// The only log dir of each other broker, and the size of its volume.
const PEER_DIR: &str = "/var/lib/kafka/data";
const PEER_CAPACITY: u64 = 1 << 30;
/// The timestamps with a special meaning in `ListOffsets`. The other negative ones ask for the log start.
const LATEST: i64 = -1;
const MAX_TIMESTAMP: i64 = -3;

const TOPIC_RESOURCE: i8 = 2;

/// Returns the response of `broker`, if `request` only reads and its API is simulated.
pub(super) fn read(cluster: &Cluster, broker: i32, request: &dyn Any) -> Option<Box<dyn Any>> {
    let no_authorizer = DescribeAclsResponse::default().with_error_code(KafkaError::SECURITY_DISABLED.0);
    let coordinator = FindCoordinatorResponse::default().with_node_id(BrokerId(controller(cluster)));
    handle(request, |_: &ApiVersionsRequest| versions(cluster))
        .or_else(|| handle(request, |request| metadata(cluster, request)))
        .or_else(|| handle(request, |_: &DescribeTopicPartitionsRequest| eligible_replicas(cluster)))
        .or_else(|| handle(request, |_: &DescribeQuorumRequest| quorum(cluster)))
        .or_else(|| handle(request, |_: &DescribeAclsRequest| no_authorizer))
        .or_else(|| handle_as_empty::<ListPartitionReassignmentsRequest>(request))
        .or_else(|| handle_as_empty::<ListTransactionsRequest>(request))
        .or_else(|| handle_as_empty::<DescribeGroupsRequest>(request))
        .or_else(|| handle(request, |request| offsets(cluster, broker, request)))
        .or_else(|| handle(request, |request| epoch_ends(cluster, broker, request)))
        .or_else(|| handle(request, |request| fetch(cluster, broker, request)))
        .or_else(|| handle(request, |_: &DescribeLogDirsRequest| log_dirs(cluster, broker)))
        .or_else(|| handle(request, no_producers))
        .or_else(|| handle(request, |request| describe_configs(cluster, request)))
        .or_else(|| handle(request, |_: &DescribeClientQuotasRequest| quotas(cluster)))
        .or_else(|| handle(request, |_: &FindCoordinatorRequest| coordinator))
        .or_else(|| handle(request, |_: &ListGroupsRequest| list_groups(cluster, broker)))
        .or_else(|| handle(request, |request| fetch_commits(cluster, request)))
}

/// Applies a request that changes the cluster, and returns its response.
pub(super) fn change(cluster: &mut Cluster, request: &dyn Any) -> Option<Box<dyn Any>> {
    handle(request, |request| alter_configs(cluster, request))
        .or_else(|| handle(request, |request| alter_quotas(cluster, request)))
        .or_else(|| handle(request, |request| delete_records(cluster, request)))
        .or_else(|| handle(request, |request| move_replicas(cluster, request)))
        .or_else(|| handle(request, |request| commit_offsets(cluster, request)))
}

/// Calls `handler` if `request` is of the type that it takes.
fn handle<A: Api>(request: &dyn Any, handler: impl FnOnce(&A) -> A::Response) -> Option<Box<dyn Any>> {
    Some(Box::new(handler(request.downcast_ref()?)))
}

fn handle_as_empty<A: Api<Response: Default>>(request: &dyn Any) -> Option<Box<dyn Any>> {
    handle::<A>(request, |_| A::Response::default())
}

fn text(text: &str) -> StrBytes {
    StrBytes::from_string(text.to_owned())
}

fn ids(brokers: &[i32]) -> Vec<BrokerId> {
    brokers.iter().copied().map(BrokerId).collect()
}

/// The first running broker is the controller, and the coordinator of all groups.
fn controller(cluster: &Cluster) -> i32 {
    cluster.image.brokers().find(|(_, broker)| !broker.fenced).map_or(-1, |(id, _)| id)
}

fn versions(cluster: &Cluster) -> ApiVersionsResponse {
    let apis = ApiKey::iter().map(|key| ApiVersion::default().with_api_key(key as i16).with_max_version(i16::MAX));
    let feature = |(name, level)| FinalizedFeatureKey::default().with_name(text(name)).with_max_version_level(level);
    let features = cluster.image.features().map(feature).collect();
    ApiVersionsResponse::default().with_api_keys(apis.collect()).with_finalized_features(features)
}

fn metadata(cluster: &Cluster, request: &MetadataRequest) -> MetadataResponse {
    let brokers = cluster.image.brokers().filter(|(_, broker)| !broker.fenced).filter_map(|(id, broker)| {
        let endpoint = broker.endpoints.first()?;
        let broker = MetadataResponseBroker::default().with_node_id(BrokerId(id));
        Some(broker.with_host(text(&endpoint.host)).with_port(endpoint.port.into()))
    });
    let topics = match &request.topics {
        Some(requested) => requested.iter().filter_map(|asked| Some(topic(cluster, asked.name.as_ref()?))).collect(),
        None => cluster.image.topics().map(|(name, _)| topic(cluster, name)).collect(),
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
        let last_fetch = if broker.fenced { -1 } else { clock::now().0 };
        let voter = ReplicaState::default().with_replica_id(BrokerId(id)).with_log_end_offset(end);
        voter.with_last_fetch_timestamp(last_fetch).with_last_caught_up_timestamp(last_fetch)
    });
    let log = PartitionData::default()
        .with_leader_id(BrokerId(controller(cluster)))
        .with_leader_epoch(cluster.image.epoch.0)
        .with_high_watermark(end)
        .with_current_voters(voters.collect());
    DescribeQuorumResponse::default().with_topics(vec![TopicData::default().with_partitions(vec![log])])
}

fn offsets(cluster: &Cluster, broker: i32, request: &ListOffsetsRequest) -> ListOffsetsResponse {
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|asked| {
            let answer = ListOffsetsPartitionResponse::default().with_partition_index(asked.partition_index);
            let partition = TopicPartition::new(topic.name.as_str(), asked.partition_index);
            let Some(replica) = cluster.replica(broker, &partition) else {
                return answer.with_error_code(UNKNOWN);
            };
            let (timestamp, offset) = offset_at(replica, asked.timestamp).unwrap_or((-1, Offset(-1)));
            answer.with_timestamp(timestamp).with_offset(offset.0)
        });
        ListOffsetsTopicResponse::default().with_name(topic.name.clone()).with_partitions(partitions.collect())
    });
    ListOffsetsResponse::default().with_topics(topics.collect())
}

/// Returns the timestamp and the offset that `ListOffsets` reports for `timestamp`.
fn offset_at(replica: &SimulatedReplica, timestamp: i64) -> Option<(i64, Offset)> {
    match timestamp {
        LATEST => Some((-1, replica.end)),
        MAX_TIMESTAMP => replica.find_in_batches(replica.end.plus(-1), |batch| {
            Some((batch.header().max_timestamp.0, batch.header().last_offset()))
        }),
        0.. => replica.find_in_batches(replica.start, |batch| {
            let mut first = None;
            if batch.header().max_timestamp.0 >= timestamp {
                for_each_record(batch, |record| {
                    if record.timestamp.0 >= timestamp && record.offset >= replica.start {
                        first.get_or_insert((record.timestamp.0, record.offset));
                    }
                });
            }
            first
        }),
        _ => Some((-1, replica.start)),
    }
}

/// Returns the newest epoch up to `max_epoch`, and where it ends.
fn epoch_end(replica: &SimulatedReplica, max_epoch: i32) -> (i32, i64) {
    let epochs = replica.epochs();
    let epoch = epochs.iter().map(|entry| entry.epoch.0).rfind(|epoch| *epoch <= max_epoch).unwrap_or(max_epoch);
    (epoch, epochs.iter().find(|entry| entry.epoch.0 > max_epoch).map_or(replica.end, |next| next.start_offset).0)
}

fn epoch_ends(cluster: &Cluster, broker: i32, request: &OffsetForLeaderEpochRequest) -> OffsetForLeaderEpochResponse {
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|asked| {
            let mut answer = EpochEndOffset::default().with_partition(asked.partition);
            match cluster.replica(broker, &TopicPartition::new(topic.topic.as_str(), asked.partition)) {
                Some(replica) => (answer.leader_epoch, answer.end_offset) = epoch_end(replica, asked.leader_epoch),
                None => answer.error_code = UNKNOWN,
            }
            answer
        });
        OffsetForLeaderTopicResult::default().with_topic(topic.topic.clone()).with_partitions(partitions.collect())
    });
    OffsetForLeaderEpochResponse::default().with_topics(topics.collect())
}

fn fetch(cluster: &Cluster, broker: i32, request: &FetchRequest) -> FetchResponse {
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|asked| {
            let answer = match cluster.replica(broker, &TopicPartition::new(topic.topic.as_str(), asked.partition)) {
                Some(replica) => fetch_partition(replica, asked),
                None => FetchedPartition::default().with_error_code(UNKNOWN),
            };
            answer.with_partition_index(asked.partition)
        });
        FetchableTopicResponse::default().with_topic(topic.topic.clone()).with_partitions(partitions.collect())
    });
    FetchResponse::default().with_responses(topics.collect())
}

/// Answers a fetch of one partition. A request with a `last_fetched_epoch` gets only the end of that epoch.
fn fetch_partition(replica: &SimulatedReplica, asked: &FetchPartition) -> FetchedPartition {
    let mut answer = FetchedPartition::default().with_log_start_offset(replica.start.0);
    answer.high_watermark = replica.end.0;
    answer.last_stable_offset = replica.end.0;
    let from = Offset(asked.fetch_offset);
    if asked.last_fetched_epoch >= 0 {
        (answer.diverging_epoch.epoch, answer.diverging_epoch.end_offset) =
            epoch_end(replica, asked.last_fetched_epoch);
    } else if (replica.start..=replica.end).contains(&from) {
        let mut bytes = Vec::new();
        let limit = usize::try_from(asked.partition_max_bytes).unwrap_or(0);
        replica.find_in_batches(from, |batch| {
            bytes.extend_from_slice(batch.bytes());
            (bytes.len() >= limit).then_some(())
        });
        answer.records = Some(bytes.into());
    } else {
        answer.error_code = ResponseError::OffsetOutOfRange.code();
    }
    answer
}

fn log_dirs(cluster: &Cluster, broker: i32) -> DescribeLogDirsResponse {
    let describe = |dir: &Path| {
        let led = cluster.local.keys().filter(|partition| !cluster.peer_replicas.contains_key(partition));
        let topics = cluster.peer_replicas.keys().chain(led).filter_map(|partition| {
            let replica = cluster
                .replica(broker, partition)
                .filter(|replica| broker != cluster.id || replica.dir.starts_with(dir))?;
            let size = DescribeLogDirsPartition::default()
                .with_partition_index(partition.partition)
                .with_partition_size(replica.bytes().cast_signed());
            let topic = DescribeLogDirsTopic::default().with_name(TopicName(text(&partition.topic)));
            Some(topic.with_partitions(vec![size]))
        });
        let (total, free) = if broker == cluster.id {
            VolumeSpace::of(dir).map_or((0, 0), |space| (space.total, space.free))
        } else {
            (
                PEER_CAPACITY,
                PEER_CAPACITY.saturating_sub(cluster.peer_replicas.values().map(SimulatedReplica::bytes).sum()),
            )
        };
        DescribeLogDirsResult::default()
            .with_log_dir(text(&dir.to_string_lossy()))
            .with_topics(topics.collect())
            .with_total_bytes(total.cast_signed())
            .with_usable_bytes(free.cast_signed())
    };
    DescribeLogDirsResponse::default().with_results(if broker == cluster.id {
        cluster.host.log_dirs.iter().map(|dir| describe(dir)).collect()
    } else {
        vec![describe(Path::new(PEER_DIR))]
    })
}

fn no_producers(request: &DescribeProducersRequest) -> DescribeProducersResponse {
    let topics = request.topics.iter().map(|topic| {
        let partitions =
            topic.partition_indexes.iter().map(|index| PartitionResponse::default().with_partition_index(*index));
        TopicResponse::default().with_name(topic.name.clone()).with_partitions(partitions.collect())
    });
    DescribeProducersResponse::default().with_topics(topics.collect())
}

fn delete_records(cluster: &mut Cluster, request: &DeleteRecordsRequest) -> DeleteRecordsResponse {
    let mut topics = Vec::new();
    for topic in &request.topics {
        let mut results = Vec::new();
        for asked in &topic.partitions {
            let partition = TopicPartition::new(topic.name.as_str(), asked.partition_index);
            let result = DeleteRecordsPartitionResult::default().with_partition_index(asked.partition_index);
            results.push(
                match cluster.peer_replicas.get_mut(&partition).or_else(|| cluster.local.get_mut(&partition)) {
                    Some(leader) if asked.offset > leader.end.0 => {
                        result.with_error_code(ResponseError::OffsetOutOfRange.code())
                    }
                    Some(leader) => match leader.delete_before(Offset(asked.offset), clock::now()) {
                        Ok(()) => result.with_low_watermark(leader.start.0),
                        Err(_) => result.with_error_code(ResponseError::KafkaStorageError.code()),
                    },
                    None => result.with_error_code(UNKNOWN),
                },
            );
        }
        topics.push(DeleteRecordsTopicResult::default().with_name(topic.name.clone()).with_partitions(results));
    }
    DeleteRecordsResponse::default().with_topics(topics)
}

fn move_replicas(cluster: &mut Cluster, request: &AlterReplicaLogDirsRequest) -> AlterReplicaLogDirsResponse {
    let mut results = Vec::new();
    for dir in &request.dirs {
        for topic in &dir.topics {
            for index in &topic.partitions {
                let partition = TopicPartition::new(topic.name.as_str(), *index);
                let error = move_replica(cluster, &partition, Path::new(dir.path.as_str())).err();
                let error_code = error.map_or(0, |error| error.code());
                results.push(AlterReplicaLogDirPartitionResult::default().with_error_code(error_code));
            }
        }
    }
    let topic = AlterReplicaLogDirTopicResult::default().with_partitions(results);
    AlterReplicaLogDirsResponse::default().with_results(vec![topic])
}

fn move_replica(cluster: &mut Cluster, partition: &TopicPartition, to: &Path) -> Result<(), ResponseError> {
    let to = cluster.host.log_dirs.iter().find(|dir| *dir == to).ok_or(ResponseError::LogDirNotFound)?;
    let replica = cluster.local.get_mut(partition).ok_or(ResponseError::ReplicaNotAvailable)?;
    replica.move_to(to.join(partition.to_string())).map_err(|_| ResponseError::KafkaStorageError)?;
    if cluster.image.partition(partition).is_some_and(|state| state.isr.contains(&cluster.id)) {
        cluster.join_isr(partition);
    }
    Ok(())
}

fn source_code(source: ConfigSource) -> i8 {
    match source {
        ConfigSource::Topic | ConfigSource::WhatIf => 1,
        ConfigSource::Broker => 2,
        ConfigSource::AllBrokers => 3,
        ConfigSource::Static => 4,
        ConfigSource::Default => 5,
    }
}

fn config_entry(name: &str, value: Option<&str>, source: ConfigSource) -> DescribeConfigsResourceResult {
    let entry = DescribeConfigsResourceResult::default().with_name(text(name));
    entry.with_value(value.map(text)).with_config_source(source_code(source))
}

fn topic_entry(setting: &EffectiveSetting) -> DescribeConfigsResourceResult {
    // The values are in the unit of the topic's key, so they all carry its name.
    let synonyms = std::iter::once(&setting.effective).chain(&setting.overridden).map(|level| {
        let synonym = DescribeConfigsSynonym::default().with_name(text(&setting.name));
        synonym.with_value(Some(text(&level.value))).with_source(source_code(level.source))
    });
    config_entry(&setting.name, Some(&setting.effective.value), setting.effective.source)
        .with_synonyms(synonyms.collect())
}

/// Returns the settings of broker `id`. All brokers share this host's `server.properties`.
fn broker_entries(cluster: &Cluster, id: i32) -> Vec<DescribeConfigsResourceResult> {
    let entries = ReleaseSettings::nearest(cluster.host.version.version).keys().iter().map(|(name, key)| {
        let levels = [
            (cluster.image.broker_config(Some(id), name), ConfigSource::Broker),
            (cluster.image.broker_config(None, name), ConfigSource::AllBrokers),
            (cluster.host.candidate.broker.properties.get(*name).map(String::as_str), ConfigSource::Static),
        ];
        let (value, source) =
            levels.into_iter().find(|(value, _)| value.is_some()).unwrap_or((key.default, ConfigSource::Default));
        config_entry(name, value, source)
    });
    entries.collect()
}

fn describe_configs(cluster: &Cluster, request: &DescribeConfigsRequest) -> DescribeConfigsResponse {
    let table = cluster.config().settings_table();
    let results = request.resources.iter().map(|resource| {
        let name = resource.resource_name.as_str();
        let result =
            DescribeConfigsResult::default().with_resource_type(resource.resource_type).with_resource_name(text(name));
        let cluster_default = |(key, value)| config_entry(key, Some(value), ConfigSource::AllBrokers);
        let mut entries: Vec<_> = match (resource.resource_type, name.parse()) {
            (TOPIC_RESOURCE, _) if cluster.image.topic(name).is_none() => {
                return result.with_error_code(UNKNOWN);
            }
            (TOPIC_RESOURCE, _) => table.topic_settings(name).iter().map(topic_entry).collect(),
            (_, Ok(id)) => broker_entries(cluster, id),
            (_, Err(_)) => cluster.image.broker_configs(None).map(cluster_default).collect(),
        };
        entries.retain(|entry| resource.configuration_keys.as_ref().is_none_or(|keys| keys.contains(&entry.name)));
        result.with_configs(entries)
    });
    DescribeConfigsResponse::default().with_results(results.collect())
}

/// Applies the changes, and rolls all of them back if a topic's setting is invalid or the request only validates.
fn alter_configs(cluster: &mut Cluster, request: &IncrementalAlterConfigsRequest) -> IncrementalAlterConfigsResponse {
    let image_to_restore = cluster.image.clone();
    let unwritten = cluster.unwritten.len();
    let mut refusals = Vec::new();
    for resource in &request.resources {
        let kind = resource.resource_type;
        let name = resource.resource_name.as_str();
        let settings = cluster.config().settings_table().topic_settings(name);
        for config in &resource.configs {
            cluster.commit_metadata(encode::config(kind.cast_unsigned(), name, &config.name, config.value.as_deref()));
            let is_known = settings.iter().any(|setting| setting.name == config.name.as_str());
            // The second value of `for_topic` is the error about an invalid setting.
            if kind == TOPIC_RESOURCE && (!is_known || cluster.config().for_topic(name).1.is_some()) {
                let why = format!("The simulated broker does not accept this value of {}", config.name.as_str());
                let refusal =
                    AlterConfigsResourceResponse::default().with_error_code(ResponseError::InvalidConfig.code());
                refusals.push(refusal.with_error_message(Some(text(&why))));
            }
        }
    }
    if request.validate_only || !refusals.is_empty() {
        cluster.image = image_to_restore;
        cluster.unwritten.truncate(unwritten);
    } else {
        cluster.schedule_retention();
    }
    IncrementalAlterConfigsResponse::default().with_responses(refusals)
}

fn quotas(cluster: &Cluster) -> DescribeClientQuotasResponse {
    let entries = cluster.image.quotas().map(|(entity, values)| {
        let entity = entity.iter().map(|(kind, name)| {
            EntityData::default().with_entity_type(text(kind)).with_entity_name(name.as_deref().map(text))
        });
        let values = values.iter().map(|(key, value)| ValueData::default().with_key(text(key)).with_value(*value));
        EntryData::default().with_entity(entity.collect()).with_values(values.collect())
    });
    DescribeClientQuotasResponse::default().with_entries(Some(entries.collect()))
}

fn alter_quotas(cluster: &mut Cluster, request: &AlterClientQuotasRequest) -> AlterClientQuotasResponse {
    for entry in &request.entries {
        for op in &entry.ops {
            let parts = entry.entity.iter();
            let entity =
                parts.map(|part| (part.entity_type.to_string(), part.entity_name.as_deref().map(str::to_owned)));
            let value = (!op.remove).then_some(op.value);
            cluster.commit_metadata(encode::quota(&ClientQuotaRecord {
                entity: entity.collect(),
                key: op.key.to_string(),
                value,
            }));
        }
    }
    AlterClientQuotasResponse::default()
}

/// Returns the offset of each group and partition from `__consumer_offsets`, replaced by what krescue has committed.
fn commits(cluster: &Cluster) -> BTreeMap<(String, TopicPartition), Offset> {
    let mut found = BTreeMap::new();
    let replicas = cluster.local.iter().chain(&cluster.peer_replicas);
    for (_, replica) in replicas.filter(|(partition, _)| partition.topic == "__consumer_offsets") {
        replica.find_in_batches(replica.start, |batch| {
            for_each_record(batch, |record| {
                if let Some(Ok(GroupRecordKey::Commit { group, topic, partition })) =
                    record.key.map(GroupRecordKey::decode)
                    && let Some(Ok(value)) = record.value.map(OffsetCommitValue::decode)
                {
                    found.insert((group.to_owned(), TopicPartition::new(topic, partition)), value.offset);
                }
            });
            None::<()>
        });
    }
    found.extend(cluster.commits.clone());
    found
}

fn list_groups(cluster: &Cluster, broker: i32) -> ListGroupsResponse {
    if broker != controller(cluster) {
        return ListGroupsResponse::default();
    }
    let names: BTreeSet<_> = commits(cluster).into_keys().map(|(group, _)| group).collect();
    let groups = names.iter().map(|name| {
        let group = ListedGroup::default().with_group_id(GroupId(text(name)));
        group.with_protocol_type(text("consumer")).with_group_state(text("Empty"))
    });
    ListGroupsResponse::default().with_groups(groups.collect())
}

fn fetch_commits(cluster: &Cluster, request: &OffsetFetchRequest) -> OffsetFetchResponse {
    let commits = commits(cluster);
    let groups = request.groups.iter().map(|asked| {
        let is_asked = |TopicPartition { topic, partition }: &TopicPartition| {
            let mut topics = asked.topics.iter().flatten();
            asked.topics.is_none()
                || topics.any(|entry| entry.name.as_str() == *topic && entry.partition_indexes.contains(partition))
        };
        let own = commits.iter().filter(|((group, key), _)| group == asked.group_id.as_str() && is_asked(key));
        let topics = own.map(|((_, partition), offset)| {
            let commit = OffsetFetchResponsePartitions::default().with_partition_index(partition.partition);
            let topic = OffsetFetchResponseTopics::default().with_name(TopicName(text(&partition.topic)));
            topic.with_partitions(vec![commit.with_committed_offset(offset.0)])
        });
        OffsetFetchResponseGroup::default().with_group_id(asked.group_id.clone()).with_topics(topics.collect())
    });
    OffsetFetchResponse::default().with_groups(groups.collect())
}

fn commit_offsets(cluster: &mut Cluster, request: &OffsetCommitRequest) -> OffsetCommitResponse {
    for topic in &request.topics {
        for commit in &topic.partitions {
            let partition = TopicPartition::new(topic.name.as_str(), commit.partition_index);
            cluster.commits.insert((request.group_id.to_string(), partition), Offset(commit.committed_offset));
        }
    }
    OffsetCommitResponse::default()
}
