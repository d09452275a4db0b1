//! Deleting records below an offset (`DeleteRecords`).

use std::collections::BTreeMap;

use kafka_protocol::messages::DeleteRecordsRequest;
use kafka_protocol::messages::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use tokio::sync::Mutex;

use super::{OffsetSpec, by_topic, topic_name, topic_names};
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

/// The first offset to keep in each partition.
type Cuts = BTreeMap<TopicPartition, Offset>;

/// The result of a deletion in several partitions.
#[derive(Debug, Default)]
pub(crate) struct Deletions {
    pub(crate) done: BTreeMap<TopicPartition, Deleted>,
    /// Why the other partitions are not done. It is definite only if none of them has changed.
    pub(crate) error: Option<ClientError>,
}

impl Deletions {
    fn pending(&self, cuts: &Cuts) -> Vec<TopicPartition> {
        cuts.keys().filter(|partition| !self.done.contains_key(partition)).cloned().collect()
    }

    /// An error that leaves the outcome open replaces a definite one, so that its partitions are tried again.
    fn note_error(&mut self, error: ClientError) {
        if self.error.as_ref().is_none_or(ClientError::is_definite) {
            self.error = Some(error);
        }
    }
}

impl Client {
    /// Deletes the records below each of `cuts`, with one request for each leader.
    ///
    /// A partition fails if no leader responds, the offset is above the high watermark, or the topic's policy is only
    /// `compact`.
    pub(crate) async fn delete_records(&self, cuts: &Cuts) -> Deletions {
        let limit = self.config().request_timeout.saturating_mul(RETRY_TIMEOUTS);
        let progress = Mutex::new(Deletions::default());
        let attempt = || async { self.delete_pending(cuts, &mut *progress.lock().await).await };
        let error = self.retry(limit, attempt).await.err();
        let mut result = progress.into_inner();
        // The leader deletes first and then waits for its followers, so the records may be gone despite a timeout.
        if error.as_ref().is_some_and(|error| !error.is_definite()) {
            for (partition, start) in self.log_starts(&result.pending(cuts)).await {
                if cuts.get(&partition).is_some_and(|before| start >= *before) {
                    result.done.insert(partition, Deleted::OnLeader(start));
                }
            }
        }
        if result.done.len() < cuts.len() {
            result.error = error;
        }
        result
    }

    async fn delete_pending(&self, cuts: &Cuts, progress: &mut Deletions) -> Result<(), ClientError> {
        let pending = progress.pending(cuts);
        let metadata = self.metadata(Some(&topic_names(&pending))).await?;
        let mut by_leader: BTreeMap<i32, Vec<TopicPartition>> = BTreeMap::new();
        for partition in pending {
            let code = match metadata.partitions.get(&partition).map(|known| known.leader) {
                Some(Some(leader)) => {
                    by_leader.entry(leader).or_default().push(partition);
                    continue;
                }
                Some(None) => KafkaError::LEADER_NOT_AVAILABLE,
                None => KafkaError::UNKNOWN_TOPIC_OR_PARTITION,
            };
            progress.note_error(code.refusing(format!("finding the leader of {partition}")));
        }
        for (leader, partitions) in by_leader {
            if let Err(error) = self.delete_on(leader, &partitions, cuts, progress).await {
                progress.note_error(error);
            }
        }
        progress.error.take().map_or(Ok(()), Err)
    }

    async fn delete_on(
        &self,
        leader: i32,
        partitions: &[TopicPartition],
        cuts: &Cuts,
        progress: &mut Deletions,
    ) -> Result<(), ClientError> {
        // The leader's wait for its followers must expire before the client's request timeout.
        let followers_ms = self.config().request_timeout.as_millis() / 2;
        let followers_ms = i32::try_from(followers_ms).unwrap_or(i32::MAX);
        let build = |_| {
            let topics = by_topic(partitions).into_iter().map(|(name, numbers)| {
                let partitions = numbers.into_iter().filter_map(|number| {
                    let before = cuts.get(&TopicPartition::new(name, number))?;
                    Some(DeleteRecordsPartition::default().with_partition_index(number).with_offset(before.0))
                });
                DeleteRecordsTopic::default().with_name(topic_name(name)).with_partitions(partitions.collect())
            });
            DeleteRecordsRequest::default().with_topics(topics.collect()).with_timeout_ms(followers_ms)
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
                return Err(KafkaError::UNKNOWN_SERVER_ERROR.refusing(what));
            };
            if let Err(error) = check_error_code(answer.error_code, None, || what) {
                progress.note_error(error);
            } else {
                progress.done.insert(partition.clone(), Deleted::Everywhere(Offset(answer.low_watermark)));
            }
        }
        Ok(())
    }

    /// Leaves out the partitions whose leaders do not answer.
    async fn log_starts(&self, partitions: &[TopicPartition]) -> BTreeMap<TopicPartition, Offset> {
        let mut starts = BTreeMap::new();
        let Ok(metadata) = self.metadata(Some(&topic_names(partitions))).await else {
            return starts;
        };
        for (leader, mut led) in metadata.by_leader() {
            led.retain(|partition| partitions.contains(partition));
            let answers = self.offsets(leader, OffsetSpec::LogStart, &led).await.unwrap_or_default();
            starts.extend(answers.into_iter().filter_map(|(partition, answer)| Some((partition, answer.ok()??))));
        }
        starts
    }
}
