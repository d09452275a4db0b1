//! Asks a leader for the last offset that it has copied to tiered storage (`ListOffsets`, Kafka 3.9 and later).

use std::collections::BTreeMap;

use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::{BrokerId, ListOffsetsRequest, TopicName};
use kafka_protocol::protocol::StrBytes;

use super::by_topic;
use crate::client::cluster::{Client, Recipient};
use crate::client::error::ClientError;
use crate::terms::{Offset, TopicPartition};

/// The timestamp that stands for the last offset in tiered storage.
const LATEST_TIERED: i64 = -5;
/// An earlier version would take that value for a real timestamp.
const MIN_VERSION: i16 = 9;

impl Client {
    /// Returns the last uploaded offset of `partitions` from their leader `id`. It omits those without one, and all of
    /// them if the broker is too old.
    pub(crate) async fn last_tiered_offsets(
        &self,
        id: i32,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, Offset>, ClientError> {
        let build = |version| {
            let supported = if version >= MIN_VERSION { partitions } else { &[] };
            let mut request = ListOffsetsRequest::default().with_replica_id(BrokerId(-1));
            for (name, numbers) in by_topic(supported) {
                let mut topic = ListOffsetsTopic::default();
                topic.name = TopicName(StrBytes::from_string(name.to_owned()));
                topic.partitions.extend(numbers.into_iter().map(|number| {
                    let partition = ListOffsetsPartition::default().with_partition_index(number);
                    partition.with_timestamp(LATEST_TIERED)
                }));
                request.topics.push(topic);
            }
            request
        };
        let (response, _) = self.ask(Recipient::Broker(id), build).await?;
        let mut found = BTreeMap::new();
        for topic in response.topics {
            let answers = topic.partitions.iter();
            for answer in answers.filter(|answer| answer.error_code == 0 && answer.offset >= 0) {
                let key = TopicPartition::new(topic.name.to_string(), answer.partition_index);
                found.insert(key, Offset(answer.offset));
            }
        }
        Ok(found)
    }
}
