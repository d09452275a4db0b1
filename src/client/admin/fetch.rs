//! Fetches records from a partition's leader (`Fetch`), without a fetch session or a consumer group.

use std::collections::BTreeMap;

use bytes::Bytes;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::{BrokerId, FetchRequest};

use super::{EpochEnd, EpochRequest, topic_name};
use crate::client::cluster::{Client, Recipient, check_error_code};
use crate::client::error::{ClientError, KafkaError};
use crate::terms::{Offset, ProducerId, TopicPartition};

/// The isolation level that stops at the last stable offset and lists aborted transactions.
pub(super) const READ_COMMITTED: i8 = 1;
pub(super) const READ_UNCOMMITTED: i8 = 0;
/// The session epoch of a full fetch that creates no session.
const NO_SESSION: i32 = -1;
/// The replica id of a client that is not a follower.
pub(super) const CONSUMER_REPLICA: i32 = -1;
/// A fetch from this offset is past the end of any epoch, so the broker answers with that end.
const OFFSET_AFTER_EVERY_LOG: i64 = 1 << 62;

#[derive(Debug, Clone, Default)]
pub(crate) struct FetchedRecords {
    /// Raw batches. The first may start before the requested offset, and the last may be incomplete.
    pub records: Bytes,
    /// The producer id and first offset of each aborted transaction among the records.
    pub aborted_transactions: Vec<(ProducerId, Offset)>,
}

impl Client {
    /// Fetches about `max_bytes` of records from the leader `id`, from offset `from` up to the last stable offset.
    pub(crate) async fn fetch_committed(
        &self,
        id: i32,
        partition: &TopicPartition,
        from: Offset,
        max_bytes: i32,
    ) -> Result<FetchedRecords, ClientError> {
        self.fetch_isolated(READ_COMMITTED, id, partition, from, max_bytes).await
    }

    /// Fetches like [`Client::fetch_committed`], but up to the high watermark.
    pub(crate) async fn fetch_uncommitted(
        &self,
        id: i32,
        partition: &TopicPartition,
        from: Offset,
        max_bytes: i32,
    ) -> Result<FetchedRecords, ClientError> {
        self.fetch_isolated(READ_UNCOMMITTED, id, partition, from, max_bytes).await
    }

    /// Asks the replicas on broker `id` for the end offsets of leader epochs. Unlike [`Client::epoch_ends`], this works
    /// on followers, even without a leader. It needs Read on the topics.
    ///
    /// A fetch from after the end of an epoch returns no records, but the point where the logs diverge.
    pub(crate) async fn replica_epoch_ends(
        &self,
        id: i32,
        requests: &[EpochRequest],
    ) -> Result<BTreeMap<TopicPartition, Result<EpochEnd, KafkaError>>, ClientError> {
        let mut topics: BTreeMap<&str, Vec<FetchPartition>> = BTreeMap::new();
        for EpochRequest { partition, epoch } in requests {
            let requested = FetchPartition::default()
                .with_partition(partition.partition)
                .with_fetch_offset(OFFSET_AFTER_EVERY_LOG)
                .with_last_fetched_epoch(epoch.0);
            topics.entry(&partition.topic).or_default().push(requested);
        }
        let build = |_| {
            let topics = topics.iter().map(|(name, partitions)| {
                FetchTopic::default().with_topic(topic_name(name)).with_partitions(partitions.clone())
            });
            FetchRequest::default()
                .with_replica_id(BrokerId(CONSUMER_REPLICA))
                .with_session_epoch(NO_SESSION)
                .with_topics(topics.collect())
        };
        let (response, _) = self.ask(Recipient::Broker(id), build).await?;
        check_error_code(response.error_code, None, || format!("reading the leader epochs of broker {id}"))?;
        let ends = response.responses.iter().flat_map(|topic| {
            topic.partitions.iter().map(|partition| {
                let diverging = &partition.diverging_epoch;
                let end = EpochEnd::from_response(diverging.epoch, diverging.end_offset);
                let answer = match KafkaError::from_code(partition.error_code) {
                    // The epoch is after the replica's latest one.
                    None | Some(KafkaError::OFFSET_OUT_OF_RANGE) => Ok(end),
                    Some(error) => Err(error),
                };
                (TopicPartition::new(topic.topic.to_string(), partition.partition_index), answer)
            })
        });
        Ok(ends.collect())
    }

    async fn fetch_isolated(
        &self,
        isolation_level: i8,
        id: i32,
        partition: &TopicPartition,
        from: Offset,
        max_bytes: i32,
    ) -> Result<FetchedRecords, ClientError> {
        let build = |_| {
            let requested = FetchPartition::default()
                .with_partition(partition.partition)
                .with_current_leader_epoch(-1)
                .with_fetch_offset(from.0)
                .with_log_start_offset(-1)
                .with_partition_max_bytes(max_bytes);
            let topic = FetchTopic::default().with_topic(topic_name(&partition.topic)).with_partitions(vec![requested]);
            FetchRequest::default()
                .with_replica_id(BrokerId(CONSUMER_REPLICA))
                .with_max_bytes(max_bytes)
                .with_isolation_level(isolation_level)
                .with_session_epoch(NO_SESSION)
                .with_topics(vec![topic])
        };
        let what = || format!("fetching records of {partition}");
        let (response, _) = self.ask(Recipient::Broker(id), build).await?;
        check_error_code(response.error_code, None, what)?;
        let mut answers = response.responses.into_iter().flat_map(|topic| topic.partitions);
        let Some(answer) = answers.next() else {
            return Ok(FetchedRecords::default());
        };
        check_error_code(answer.error_code, None, what)?;
        let aborted = answer.aborted_transactions.into_iter().flatten();
        let aborted = aborted.map(|aborted| (ProducerId(aborted.producer_id.0), Offset(aborted.first_offset)));
        Ok(FetchedRecords { records: answer.records.unwrap_or_default(), aborted_transactions: aborted.collect() })
    }
}
