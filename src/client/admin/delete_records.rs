//! Deleting records below an offset (`DeleteRecords`).

use std::collections::BTreeMap;

use kafka_protocol::messages::DeleteRecordsRequest;
use kafka_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use tokio::sync::Mutex;

use super::{OffsetSpec, partition_numbers_by_topic, topic_name, topic_names};
use crate::client::cluster::{Client, Recipient, check_error_code};
use crate::client::error::{ClientError, KafkaError};
use crate::terms::{Offset, TopicPartition};

/// The retry budget, in request timeouts, for leader changes and slow followers.
const RETRY_TIMEOUTS: u32 = 3;

/// The log start offset after records were deleted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DeletionOutcome {
    /// The lowest log start offset among the online replicas.
    OnAllReplicas(Offset),
    /// The leader's log start offset. The followers did not confirm the deletion.
    OnLeaderOnly(Offset),
}

/// The first offset to keep in each partition.
type TargetOffsets = BTreeMap<TopicPartition, Offset>;

/// The outcome of [`Client::delete_records`], which can succeed for only some of the partitions.
#[derive(Debug, Default)]
pub(crate) struct RecordDeletions {
    pub(crate) done: BTreeMap<TopicPartition, DeletionOutcome>,
    /// Why the other partitions are not done. [`ClientError::had_no_effect`] is true only if none has changed.
    pub(crate) error: Option<ClientError>,
}

impl RecordDeletions {
    fn pending(&self, targets: &TargetOffsets) -> Vec<TopicPartition> {
        targets.keys().filter(|partition| !self.done.contains_key(partition)).cloned().collect()
    }

    /// Keeps the latest error, but never replaces one after which records may be gone. That one leads to a retry.
    fn note_error(&mut self, error: ClientError) {
        if self.error.as_ref().is_none_or(ClientError::had_no_effect) {
            self.error = Some(error);
        }
    }
}

impl Client {
    /// Deletes the records below each of `targets`, with one request for each leader.
    ///
    /// A partition fails if no leader responds, the offset is above the high watermark, or the topic's policy is only
    /// `compact`.
    pub(crate) async fn delete_records(&self, targets: &TargetOffsets) -> RecordDeletions {
        let limit = self.config().request_timeout.saturating_mul(RETRY_TIMEOUTS);
        let progress = Mutex::new(RecordDeletions::default());
        let attempt = || async { self.delete_pending(targets, &mut *progress.lock().await).await };
        let error = self.retry(limit, attempt).await.err();
        let mut result = progress.into_inner();
        // The leader deletes first and then waits for its followers, so the records may be gone despite a timeout.
        if error.as_ref().is_some_and(|error| !error.had_no_effect()) {
            for (partition, start) in self.log_starts(&result.pending(targets)).await {
                if targets.get(&partition).is_some_and(|target| start >= *target) {
                    result.done.insert(partition, DeletionOutcome::OnLeaderOnly(start));
                }
            }
        }
        if result.done.len() < targets.len() {
            result.error = error;
        }
        result
    }

    /// Makes one attempt for the partitions that `progress` does not have as done.
    async fn delete_pending(&self, targets: &TargetOffsets, progress: &mut RecordDeletions) -> Result<(), ClientError> {
        let pending = progress.pending(targets);
        let metadata = self.metadata(Some(&topic_names(&pending))).await?;
        let mut by_leader: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
        for partition in pending {
            let refusal = |code: KafkaError| code.into_refusal(format!("finding the leader of {partition}"));
            match metadata.partitions.get(&partition).map(|state| state.leader) {
                Some(Some(leader)) => by_leader.entry(leader).or_default().push(partition),
                Some(None) => progress.note_error(refusal(KafkaError::LEADER_NOT_AVAILABLE)),
                None => progress.note_error(refusal(KafkaError::UNKNOWN_TOPIC_OR_PARTITION)),
            }
        }
        for (leader, partitions) in by_leader {
            if let Err(error) = self.delete_on_leader(leader, &partitions, targets, progress).await {
                progress.note_error(error);
            }
        }
        progress.error.take().map_or(Ok(()), Err)
    }

    async fn delete_on_leader(
        &self,
        leader: i32,
        partitions: &[TopicPartition],
        targets: &TargetOffsets,
        progress: &mut RecordDeletions,
    ) -> Result<(), ClientError> {
        // The leader's wait for its followers must expire before the client's request timeout.
        let follower_wait_ms = self.config().request_timeout.as_millis() / 2;
        let follower_wait_ms = i32::try_from(follower_wait_ms).unwrap_or(i32::MAX);
        let build = |_| {
            let topics = partition_numbers_by_topic(partitions).into_iter().map(|(name, numbers)| {
                let partitions = numbers.into_iter().filter_map(|number| {
                    let target = targets.get(&TopicPartition::new(name, number))?;
                    Some(DeleteRecordsPartition::default().with_partition_index(number).with_offset(target.0))
                });
                DeleteRecordsTopic::default().with_name(topic_name(name)).with_partitions(partitions.collect())
            });
            DeleteRecordsRequest::default().with_topics(topics.collect()).with_timeout_ms(follower_wait_ms)
        };
        let (response, _) = self.ask(Recipient::Broker(leader), build).await?;
        let mut answers = BTreeMap::new();
        for topic in &response.topics {
            for answer in &topic.partitions {
                answers.insert(TopicPartition::new(topic.name.to_string(), answer.partition_index), answer);
            }
        }
        for partition in partitions {
            let what = format!("deleting records of {partition}");
            let Some(answer) = answers.get(partition) else {
                return Err(KafkaError::UNKNOWN_SERVER_ERROR.into_refusal(what));
            };
            if let Err(error) = check_error_code(answer.error_code, None, || what) {
                progress.note_error(error);
            } else {
                progress.done.insert(partition.clone(), DeletionOutcome::OnAllReplicas(Offset(answer.low_watermark)));
            }
        }
        Ok(())
    }

    /// Returns the log start offsets of `partitions`, without those whose leaders do not answer.
    async fn log_starts(&self, partitions: &[TopicPartition]) -> BTreeMap<TopicPartition, Offset> {
        let mut starts = BTreeMap::new();
        let Ok(metadata) = self.metadata(Some(&topic_names(partitions))).await else {
            return starts;
        };
        for (leader, mut led) in metadata.partitions_by_leader() {
            led.retain(|partition| partitions.contains(partition));
            starts.extend(self.known_offsets(leader, OffsetSpec::LogStart, &led).await.unwrap_or_default());
        }
        starts
    }
}
