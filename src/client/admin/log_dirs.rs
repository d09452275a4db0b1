//! Lists a broker's log dirs with their replicas, and moves a replica between them (`DescribeLogDirs`,
//! `AlterReplicaLogDirs`).

use std::path::{Path, PathBuf};

use kafka_protocol::messages::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use kafka_protocol::messages::describe_log_dirs_request::DescribableLogDirTopic;
use kafka_protocol::messages::{AlterReplicaLogDirsRequest, DescribeLogDirsRequest};
use kafka_protocol::protocol::StrBytes;

use super::{partition_numbers_by_topic, topic_name};
use crate::client::cluster::{Client, Recipient, check_error_code};
use crate::client::error::{ClientError, KafkaError};
use crate::terms::TopicPartition;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogDirReport {
    /// The path on the broker's host.
    pub path: PathBuf,
    pub error: Option<KafkaError>,
    /// The size of the volume in bytes. `None` before Kafka 3.3 and for an offline dir.
    pub total_bytes: Option<u64>,
    /// The free bytes that the broker can use. `None` in the same cases as `total`.
    pub usable_bytes: Option<u64>,
    pub replicas: Vec<DirReplica>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DirReplica {
    pub partition: TopicPartition,
    /// The size of the segments in bytes, without indexes.
    pub bytes: u64,
    /// The number of offsets that a future replica still has to copy. Meaningless for a current replica.
    pub offset_lag: i64,
    /// Whether this is the destination of an unfinished move between log dirs.
    pub is_future: bool,
}

impl Client {
    /// Asks broker `id` for its log dirs and all replicas in them.
    pub async fn log_dirs(&self, id: i32) -> Result<Vec<LogDirReport>, ClientError> {
        self.log_dirs_with_replicas(id, None).await
    }

    /// Asks broker `id` for its log dirs, with the replicas of `partitions` or with all replicas.
    pub(crate) async fn log_dirs_with_replicas(
        &self,
        id: i32,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<Vec<LogDirReport>, ClientError> {
        let topic = |(name, numbers): (&str, Vec<i32>)| {
            DescribableLogDirTopic::default().with_topic(topic_name(name)).with_partitions(numbers)
        };
        let build = |_| {
            let topics =
                partitions.map(|partitions| partition_numbers_by_topic(partitions).into_iter().map(topic).collect());
            DescribeLogDirsRequest::default().with_topics(topics)
        };
        let (response, version) = self.ask(Recipient::Broker(id), build).await?;
        check_error_code(response.error_code, None, || format!("listing the log dirs of broker {id}"))?;
        // The sizes of the volume exist from version 4, and are -1 if they are unknown.
        let volume_bytes = |count: i64| if version >= 4 { u64::try_from(count).ok() } else { None };
        let reports = response.results.into_iter().map(|dir| {
            let replicas = dir.topics.into_iter().flat_map(|topic| {
                let name = topic.name.to_string();
                topic.partitions.into_iter().map(move |partition| DirReplica {
                    partition: TopicPartition::new(name.clone(), partition.partition_index),
                    bytes: u64::try_from(partition.partition_size).unwrap_or(0),
                    offset_lag: partition.offset_lag,
                    is_future: partition.is_future_key,
                })
            });
            LogDirReport {
                path: PathBuf::from(dir.log_dir.to_string()),
                error: KafkaError::from_code(dir.error_code),
                total_bytes: volume_bytes(dir.total_bytes),
                usable_bytes: volume_bytes(dir.usable_bytes),
                replicas: replicas.collect(),
            }
        });
        Ok(reports.collect())
    }

    /// Asks broker `id` to start moving its replica of `partition` to the log dir `to`, spelled as in the broker's
    /// config. Passing the replica's current dir cancels a running move.
    pub async fn move_replica(&self, id: i32, partition: &TopicPartition, to: &Path) -> Result<(), ClientError> {
        let path = to.display().to_string();
        let build = |_| {
            let topic = AlterReplicaLogDirTopic::default()
                .with_name(topic_name(&partition.topic))
                .with_partitions(vec![partition.partition]);
            let dir =
                AlterReplicaLogDir::default().with_path(StrBytes::from_string(path.clone())).with_topics(vec![topic]);
            AlterReplicaLogDirsRequest::default().with_dirs(vec![dir])
        };
        let (response, _) = self.ask(Recipient::Broker(id), build).await?;
        let mut all = response.results.iter().flat_map(|topic| &topic.partitions);
        all.try_for_each(|answer| check_error_code(answer.error_code, None, || format!("moving {partition} to {path}")))
    }
}
