//! Answers the requests about replicas and their records.

use std::any::Any;
use std::path::Path;

use kafka_protocol::ResponseError;
use kafka_protocol::messages::alter_replica_log_dirs_response::{
    AlterReplicaLogDirPartitionResult, AlterReplicaLogDirTopicResult,
};
use kafka_protocol::messages::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use kafka_protocol::messages::describe_log_dirs_response::{
    DescribeLogDirsPartition, DescribeLogDirsResult, DescribeLogDirsTopic,
};
use kafka_protocol::messages::describe_producers_response::{PartitionResponse, TopicResponse};
use kafka_protocol::messages::fetch_request::FetchPartition;
use kafka_protocol::messages::fetch_response::{FetchableTopicResponse, PartitionData};
use kafka_protocol::messages::list_offsets_response::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};
use kafka_protocol::messages::offset_for_leader_epoch_response::{EpochEndOffset, OffsetForLeaderTopicResult};
use kafka_protocol::messages::{
    AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, DeleteRecordsRequest, DeleteRecordsResponse,
    DescribeLogDirsRequest, DescribeLogDirsResponse, DescribeProducersRequest, DescribeProducersResponse, FetchRequest,
    FetchResponse, ListOffsetsRequest, ListOffsetsResponse, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
    TopicName,
};

use super::{UNKNOWN, on, text};
use crate::disk::VolumeSpace;
use crate::ops::clock;
use crate::ops::simulation::cluster::Cluster;
use crate::ops::simulation::replica::{Replica, for_each_record};
use crate::terms::{Offset, TopicPartition};

/// The only log dir of each other broker, and the size of its volume.
const PEER_DIR: &str = "/var/lib/kafka/data";
const PEER_CAPACITY: u64 = 1 << 30;
/// The timestamps with a special meaning in `ListOffsets`. The other negative ones ask for the log start.
const LATEST: i64 = -1;
const NEWEST: i64 = -3;

pub(super) fn read(cluster: &Cluster, broker: i32, request: &dyn Any) -> Option<Box<dyn Any>> {
    on(request, |request| offsets(cluster, broker, request))
        .or_else(|| on(request, |request| epoch_ends(cluster, broker, request)))
        .or_else(|| on(request, |request| fetch(cluster, broker, request)))
        .or_else(|| on(request, |_: &DescribeLogDirsRequest| log_dirs(cluster, broker)))
        .or_else(|| on(request, no_producers))
}

fn key(topic: &str, partition: i32) -> TopicPartition {
    TopicPartition::new(topic, partition)
}

fn offsets(cluster: &Cluster, broker: i32, request: &ListOffsetsRequest) -> ListOffsetsResponse {
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|asked| {
            let answer = ListOffsetsPartitionResponse::default().with_partition_index(asked.partition_index);
            let Some(replica) = cluster.replica(broker, &key(&topic.name, asked.partition_index)) else {
                return answer.with_error_code(UNKNOWN);
            };
            let (timestamp, offset) = offset_at(replica, asked.timestamp).unwrap_or((-1, Offset(-1)));
            answer.with_timestamp(timestamp).with_offset(offset.0)
        });
        ListOffsetsTopicResponse::default().with_name(topic.name.clone()).with_partitions(partitions.collect())
    });
    ListOffsetsResponse::default().with_topics(topics.collect())
}

fn offset_at(replica: &Replica, timestamp: i64) -> Option<(i64, Offset)> {
    match timestamp {
        LATEST => Some((-1, replica.end)),
        NEWEST => replica
            .find(replica.end.plus(-1), |batch| Some((batch.header().max_timestamp.0, batch.header().last_offset()))),
        0.. => replica.find(replica.start, |batch| {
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

/// Returns the newest epoch up to `wanted`, and where it ends.
fn epoch_end(replica: &Replica, wanted: i32) -> (i32, i64) {
    let epochs = replica.epochs();
    let epoch = epochs.iter().map(|entry| entry.epoch.0).rfind(|epoch| *epoch <= wanted).unwrap_or(wanted);
    (epoch, epochs.iter().find(|entry| entry.epoch.0 > wanted).map_or(replica.end, |next| next.start_offset).0)
}

fn epoch_ends(cluster: &Cluster, broker: i32, request: &OffsetForLeaderEpochRequest) -> OffsetForLeaderEpochResponse {
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|asked| {
            let mut answer = EpochEndOffset::default().with_partition(asked.partition);
            match cluster.replica(broker, &key(&topic.topic, asked.partition)) {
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
            let found =
                cluster.replica(broker, &key(&topic.topic, asked.partition)).map(|replica| records(replica, asked));
            found
                .unwrap_or_else(|| PartitionData::default().with_error_code(UNKNOWN))
                .with_partition_index(asked.partition)
        });
        FetchableTopicResponse::default().with_topic(topic.topic.clone()).with_partitions(partitions.collect())
    });
    FetchResponse::default().with_responses(topics.collect())
}

fn records(replica: &Replica, wanted: &FetchPartition) -> PartitionData {
    let mut answer = PartitionData::default().with_log_start_offset(replica.start.0);
    (answer.high_watermark, answer.last_stable_offset) = (replica.end.0, replica.end.0);
    let from = Offset(wanted.fetch_offset);
    if wanted.last_fetched_epoch >= 0 {
        (answer.diverging_epoch.epoch, answer.diverging_epoch.end_offset) =
            epoch_end(replica, wanted.last_fetched_epoch);
    } else if (replica.start..=replica.end).contains(&from) {
        let mut bytes = Vec::new();
        let limit = usize::try_from(wanted.partition_max_bytes).unwrap_or(0);
        replica.find(from, |batch| {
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
        let led = cluster.local.keys().filter(|partition| !cluster.copies.contains_key(partition));
        let topics = cluster.copies.keys().chain(led).filter_map(|partition| {
            let replica = cluster
                .replica(broker, partition)
                .filter(|replica| broker != cluster.id || replica.dir.starts_with(dir))?;
            let size = DescribeLogDirsPartition::default()
                .with_partition_index(partition.partition)
                .with_partition_size(replica.bytes().cast_signed());
            Some(
                DescribeLogDirsTopic::default()
                    .with_name(TopicName(text(&partition.topic)))
                    .with_partitions(vec![size]),
            )
        });
        let (total, free) = if broker == cluster.id {
            VolumeSpace::of(dir).map_or((0, 0), |space| (space.total, space.free))
        } else {
            (PEER_CAPACITY, PEER_CAPACITY.saturating_sub(cluster.copies.values().map(Replica::bytes).sum()))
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

pub(super) fn delete_records(cluster: &mut Cluster, request: &DeleteRecordsRequest) -> DeleteRecordsResponse {
    let mut topics = Vec::new();
    for topic in &request.topics {
        let mut results = Vec::new();
        for wanted in &topic.partitions {
            let partition = key(&topic.name, wanted.partition_index);
            let result = DeleteRecordsPartitionResult::default().with_partition_index(wanted.partition_index);
            results.push(match cluster.copies.get_mut(&partition).or_else(|| cluster.local.get_mut(&partition)) {
                Some(leader) if wanted.offset > leader.end.0 => {
                    result.with_error_code(ResponseError::OffsetOutOfRange.code())
                }
                Some(leader) => match leader.delete_before(Offset(wanted.offset), clock::now()) {
                    Ok(()) => result.with_low_watermark(leader.start.0),
                    Err(_) => result.with_error_code(ResponseError::KafkaStorageError.code()),
                },
                None => result.with_error_code(UNKNOWN),
            });
        }
        topics.push(DeleteRecordsTopicResult::default().with_name(topic.name.clone()).with_partitions(results));
    }
    DeleteRecordsResponse::default().with_topics(topics)
}

pub(super) fn move_replicas(
    cluster: &mut Cluster,
    request: &AlterReplicaLogDirsRequest,
) -> AlterReplicaLogDirsResponse {
    let mut results = Vec::new();
    for dir in &request.dirs {
        for partition in
            dir.topics.iter().flat_map(|topic| topic.partitions.iter().map(|index| key(&topic.name, *index)))
        {
            let error = move_replica(cluster, &partition, Path::new(dir.path.as_str())).err();
            results.push(
                AlterReplicaLogDirPartitionResult::default().with_error_code(error.map_or(0, |error| error.code())),
            );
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
        cluster.join(partition);
    }
    Ok(())
}
