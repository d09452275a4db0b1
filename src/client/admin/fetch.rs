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
/// An offset after the end of every log.
const FAR_OFFSET: i64 = 1 << 62;

#[derive(Debug, Clone, Default)]
pub(crate) struct Fetched {
    /// Raw batches. The first may start before the requested offset, and the last may be incomplete.
    pub records: Bytes,
    /// The producer id and first offset of each aborted transaction among the records.
    pub aborted: Vec<(ProducerId, Offset)>,
}

impl Client {
    /// Fetches about `max_bytes` of records from the leader `id`, from offset `from` up to the last stable offset.
    pub(crate) async fn fetch(
        &self,
        id: i32,
        partition: &TopicPartition,
        from: Offset,
        max_bytes: i32,
    ) -> Result<Fetched, ClientError> {
        self.fetch_with(READ_COMMITTED, id, partition, from, max_bytes).await
    }

    /// Fetches like [`Client::fetch`], but up to the high watermark.
    pub(crate) async fn fetch_uncommitted(
        &self,
        id: i32,
        partition: &TopicPartition,
        from: Offset,
        max_bytes: i32,
    ) -> Result<Fetched, ClientError> {
        self.fetch_with(READ_UNCOMMITTED, id, partition, from, max_bytes).await
    }

    /// Like [`Client::epoch_ends`], but any replica answers, even without a leader. It needs Read on the topics.
    ///
    /// A fetch from after the end of an epoch returns no records, but the point where the logs diverge.
    pub(crate) async fn replica_epoch_ends(
        &self,
        id: i32,
        questions: &[EpochRequest],
    ) -> Result<BTreeMap<TopicPartition, Result<EpochEnd, KafkaError>>, ClientError> {
        let mut topics: BTreeMap<&str, Vec<FetchPartition>> = BTreeMap::new();
        for EpochRequest { partition, epoch } in questions {
            let wanted = FetchPartition::default()
                .with_partition(partition.partition)
                .with_fetch_offset(FAR_OFFSET)
                .with_last_fetched_epoch(epoch.0);
            topics.entry(&partition.topic).or_default().push(wanted);
        }
        let build = |_| {
            let topics = topics.iter().map(|(name, partitions)| {
                FetchTopic::default().with_topic(topic_name(name)).with_partitions(partitions.clone())
            });
            FetchRequest::default()
                .with_replica_id(BrokerId(-1))
                .with_session_epoch(NO_SESSION)
                .with_topics(topics.collect())
        };
        let (response, _) = self.ask(Recipient::Broker(id), build).await?;
        check_error_code(response.error_code, None, || format!("reading the leader epochs of broker {id}"))?;
        let ends = response.responses.iter().flat_map(|topic| {
            topic.partitions.iter().map(|partition| {
                let diverging = &partition.diverging_epoch;
                let end = EpochEnd::of_response(diverging.epoch, diverging.end_offset);
                let answer = match KafkaError::of(partition.error_code) {
                    // The epoch is after the replica's latest one.
                    None | Some(KafkaError::OFFSET_OUT_OF_RANGE) => Ok(end),
                    Some(error) => Err(error),
                };
                (TopicPartition::new(topic.topic.to_string(), partition.partition_index), answer)
            })
        });
        Ok(ends.collect())
    }

    async fn fetch_with(
        &self,
        isolation_level: i8,
        id: i32,
        partition: &TopicPartition,
        from: Offset,
        max_bytes: i32,
    ) -> Result<Fetched, ClientError> {
        let build = |_| {
            let wanted = FetchPartition::default()
                .with_partition(partition.partition)
                .with_current_leader_epoch(-1)
                .with_fetch_offset(from.0)
                .with_log_start_offset(-1)
                .with_partition_max_bytes(max_bytes);
            let topic = FetchTopic::default().with_topic(topic_name(&partition.topic)).with_partitions(vec![wanted]);
            FetchRequest::default()
                .with_replica_id(BrokerId(-1))
                .with_max_bytes(max_bytes)
                .with_isolation_level(isolation_level)
                .with_session_epoch(NO_SESSION)
                .with_topics(vec![topic])
        };
        let what = || format!("fetching records of {partition}");
        let (response, _) = self.ask(Recipient::Broker(id), build).await?;
        check_error_code(response.error_code, None, what)?;
        let mut all = response.responses.into_iter().flat_map(|topic| topic.partitions);
        let Some(answer) = all.next() else {
            return Ok(Fetched::default());
        };
        check_error_code(answer.error_code, None, what)?;
        let aborted = answer.aborted_transactions.into_iter().flatten();
        let aborted = aborted.map(|aborted| (ProducerId(aborted.producer_id.0), Offset(aborted.first_offset)));
        Ok(Fetched { records: answer.records.unwrap_or_default(), aborted: aborted.collect() })
    }
}
