//! Deleting records below an offset (`DeleteRecords`).

use kafka_protocol::messages::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use kafka_protocol::messages::{DeleteRecordsRequest, TopicName};
use kafka_protocol::protocol::StrBytes;

use super::Special;
use crate::client::cluster::{Client, Whom, refused};
use crate::client::error::{ClientError, KafkaError};
use crate::terms::{Offset, TopicPartition};

/// For how many request time-outs it is tried while leaders move or followers are late.
const RETRY_TIMEOUTS: u32 = 3;

/// Where a log begins once records were deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deleted {
    /// The lowest log start of its living replicas.
    Everywhere(Offset),
    /// The leader's log start; that its followers have followed was not confirmed.
    OnLeader(Offset),
}

impl Client {
    /// Lets all records of a partition below `before` go, at whichever broker leads it.
    ///
    /// # Errors
    ///
    /// No leader answers, or it refuses: the offset lies behind the high watermark, or the topic is only compacted.
    pub async fn delete_records(
        &self,
        partition: &TopicPartition,
        before: Offset,
    ) -> Result<Deleted, ClientError> {
        let limit = self.config().request_timeout.saturating_mul(RETRY_TIMEOUTS);
        match self
            .retry(limit, || self.delete_once(partition, before))
            .await
        {
            Ok(start) => Ok(Deleted::Everywhere(start)),
            Err(error) if error.is_definite() => Err(error),
            // A leader deletes first and waits for its followers then: a time-out does not say that the records are there.
            Err(error) => {
                let start = self
                    .log_start(partition)
                    .await
                    .filter(|start| *start >= before);
                start.map(Deleted::OnLeader).ok_or(error)
            }
        }
    }

    async fn delete_once(
        &self,
        partition: &TopicPartition,
        before: Offset,
    ) -> Result<Offset, ClientError> {
        // The leader must give up on its followers before we give up on the leader.
        let followers_ms = self.config().request_timeout.as_millis() / 2;
        let followers_ms = i32::try_from(followers_ms).unwrap_or(i32::MAX);
        let build = |_| {
            let of_partition = DeleteRecordsPartition::default()
                .with_partition_index(partition.partition)
                .with_offset(before.0);
            let topic = DeleteRecordsTopic::default()
                .with_name(TopicName(StrBytes::from_string(partition.topic.clone())))
                .with_partitions(vec![of_partition]);
            DeleteRecordsRequest::default()
                .with_topics(vec![topic])
                .with_timeout_ms(followers_ms)
        };
        let leader = self.leader_of(partition).await?;
        let (response, _) = self.ask(Whom::Broker(leader), build).await?;
        let mut start = before;
        for answer in response.topics.iter().flat_map(|topic| &topic.partitions) {
            refused(answer.error_code, None, || {
                format!("deleting records of {partition}")
            })?;
            start = Offset(answer.low_watermark);
        }
        Ok(start)
    }

    async fn log_start(&self, partition: &TopicPartition) -> Option<Offset> {
        let leader = self.leader_of(partition).await.ok()?;
        let one = std::slice::from_ref(partition);
        let mut starts = self.offsets(leader, Special::LogStart, one).await.ok()?;
        starts.remove(partition)?.ok()?
    }

    async fn leader_of(&self, partition: &TopicPartition) -> Result<i32, ClientError> {
        let topic = std::slice::from_ref(&partition.topic);
        let metadata = self.metadata(Some(topic)).await?;
        let refused = |code| ClientError::Refused {
            what: format!("the leader of {partition}"),
            code,
            message: None,
        };
        let known = metadata.partitions.get(partition);
        let known = known.ok_or_else(|| refused(KafkaError::UNKNOWN_TOPIC_OR_PARTITION))?;
        known
            .leader
            .ok_or_else(|| refused(KafkaError::LEADER_NOT_AVAILABLE))
    }
}
