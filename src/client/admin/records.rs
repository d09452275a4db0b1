//! Deleting records below an offset (`DeleteRecords`).

use kafka_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use kafka_protocol::messages::{DeleteRecordsRequest, TopicName};
use kafka_protocol::protocol::StrBytes;

use super::OffsetSpec;
use crate::client::cluster::{Client, Recipient, check_error_code};
use crate::client::error::{ClientError, KafkaError};
use crate::terms::{Offset, TopicPartition};

/// The retry budget, in request timeouts, for leader changes and slow followers.
const RETRY_TIMEOUTS: u32 = 3;

/// The log start offset after records were deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Deleted {
    /// The lowest log start offset among the online replicas.
    Everywhere(Offset),
    /// The leader's log start offset. The followers did not confirm the deletion.
    OnLeader(Offset),
}

impl Client {
    /// Deletes all records of a partition below `before`, through its current leader.
    ///
    /// # Errors
    ///
    /// Fails if no leader responds, the offset is above the high watermark, or the topic's policy is only `compact`.
    pub(crate) async fn delete_records(
        &self,
        partition: &TopicPartition,
        before: Offset,
    ) -> Result<Deleted, ClientError> {
        let limit = self.config().request_timeout.saturating_mul(RETRY_TIMEOUTS);
        match self.retry(limit, || self.delete_once(partition, before)).await {
            Ok(start) => Ok(Deleted::Everywhere(start)),
            Err(error) if error.is_definite() => Err(error),
            // The leader deletes first and then waits for its followers, so the records may be gone despite a timeout.
            Err(error) => {
                let start = self.log_start(partition).await.filter(|start| *start >= before);
                start.map(Deleted::OnLeader).ok_or(error)
            }
        }
    }

    async fn delete_once(&self, partition: &TopicPartition, before: Offset) -> Result<Offset, ClientError> {
        // The leader's wait for its followers must expire before the client's request timeout.
        let followers_ms = self.config().request_timeout.as_millis() / 2;
        let followers_ms = i32::try_from(followers_ms).unwrap_or(i32::MAX);
        let build = |_| {
            let of_partition =
                DeleteRecordsPartition::default().with_partition_index(partition.partition).with_offset(before.0);
            let topic = DeleteRecordsTopic::default()
                .with_name(TopicName(StrBytes::from_string(partition.topic.clone())))
                .with_partitions(vec![of_partition]);
            DeleteRecordsRequest::default().with_topics(vec![topic]).with_timeout_ms(followers_ms)
        };
        let leader = self.leader_of(partition).await?;
        let (response, _) = self.ask(Recipient::Broker(leader), build).await?;
        let mut start = before;
        for answer in response.topics.iter().flat_map(|topic| &topic.partitions) {
            check_error_code(answer.error_code, None, || format!("deleting records of {partition}"))?;
            start = Offset(answer.low_watermark);
        }
        Ok(start)
    }

    async fn log_start(&self, partition: &TopicPartition) -> Option<Offset> {
        let leader = self.leader_of(partition).await.ok()?;
        let one = std::slice::from_ref(partition);
        let mut starts = self.offsets(leader, OffsetSpec::LogStart, one).await.ok()?;
        starts.remove(partition)?.ok()?
    }

    async fn leader_of(&self, partition: &TopicPartition) -> Result<i32, ClientError> {
        let topic = std::slice::from_ref(&partition.topic);
        let metadata = self.metadata(Some(topic)).await?;
        let refused =
            |code| ClientError::Refused { what: format!("finding the leader of {partition}"), code, message: None };
        let known = metadata.partitions.get(partition);
        let known = known.ok_or_else(|| refused(KafkaError::UNKNOWN_TOPIC_OR_PARTITION))?;
        known.leader.ok_or_else(|| refused(KafkaError::LEADER_NOT_AVAILABLE))
    }
}
