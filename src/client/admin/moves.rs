//! Moving a replica to another log dir of its broker (`AlterReplicaLogDirs`).

use std::path::Path;

use kafka_protocol::messages::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use kafka_protocol::messages::{AlterReplicaLogDirsRequest, TopicName};
use kafka_protocol::protocol::StrBytes;

use crate::client::cluster::{Client, Recipient, check_error_code};
use crate::client::error::ClientError;
use crate::terms::TopicPartition;

impl Client {
    /// Asks broker `id` to start moving its replica of `partition` to the log dir `to`, spelled as in the broker's
    /// config. Passing the replica's current dir cancels a running move.
    ///
    /// # Errors
    ///
    /// Fails if the broker rejects the move or does not respond.
    pub async fn move_replica(&self, id: i32, partition: &TopicPartition, to: &Path) -> Result<(), ClientError> {
        let path = to.display().to_string();
        let build = |_| {
            let topic = AlterReplicaLogDirTopic::default()
                .with_name(TopicName(StrBytes::from_string(partition.topic.clone())))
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
