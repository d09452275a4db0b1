//! Asks a replica for offsets of its log (`ListOffsets`, `OffsetForLeaderEpoch`).
//!
//! From version 1, replica id −2 ("debugging") makes a leader or a follower answer from its own log. Only this id skips
//! the leader check in `KafkaApis.handleListOffsetRequest`. With −1 only the leader answers, and the latest offset is
//! the high watermark. krescue never sends an id of 0 or more, because the leader would treat it as that follower.
//!
//! A leader also reports the end offsets of leader epochs and, from Kafka 3.9, the last offset that it has copied to
//! tiered storage.

use std::collections::BTreeMap;

use kafka_protocol::messages::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use kafka_protocol::messages::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use kafka_protocol::messages::{BrokerId, ListOffsetsRequest, ListOffsetsResponse, OffsetForLeaderEpochRequest};

use super::fetch::{READ_COMMITTED, READ_UNCOMMITTED};
use super::{by_topic, topic_name};
use crate::client::cluster::{Client, Recipient};
use crate::client::error::{ClientError, KafkaError};
use crate::terms::{LeaderEpoch, Offset, Timestamp, TopicPartition};

/// Kafka's `DEBUGGING_REPLICA_ID`, for a client that is not a follower.
const DEBUGGING_REPLICA: i32 = -2;
const CONSUMER: i32 = -1;
/// The first version with [`OffsetSpec::Newest`]. An older broker takes its timestamp for a time and returns the first record.
const NEWEST_SINCE: i16 = 7;

/// The most requests that narrow down a search. They find a time in a week to within 40 ms.
const MAX_BISECTIONS: usize = 24;

/// The timestamp that stands for the last offset in tiered storage.
const LATEST_TIERED: i64 = -5;
/// An earlier version would take that value for a real timestamp.
const LATEST_TIERED_SINCE: i16 = 9;

/// The offset that a `ListOffsets` request asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OffsetSpec {
    /// The log end offset of the queried replica.
    LogEnd,
    /// The first offset in the queried replica's local files.
    LocalLogStart,
    /// The leader's log start offset, including tiered storage.
    LogStart,
    /// The leader's high watermark.
    HighWatermark,
    /// The leader's first offset with a timestamp at or after this one (epoch milliseconds). The leader may find none
    /// although there is one, so only `Client::first_since` may draw a conclusion from an empty answer.
    Since(i64),
    /// The leader's record with the largest timestamp, from Kafka 3.0. See [`Client::newest`].
    Newest,
}

impl OffsetSpec {
    fn replica(self) -> i32 {
        match self {
            Self::LogEnd | Self::LocalLogStart => DEBUGGING_REPLICA,
            Self::LogStart | Self::HighWatermark | Self::Since(_) | Self::Newest => CONSUMER,
        }
    }

    /// Returns the value of the request's timestamp field. Versions before 8 have no tiered storage, so their log start
    /// is the local one.
    fn timestamp(self, version: i16) -> i64 {
        match self {
            Self::LogEnd | Self::HighWatermark => -1,
            Self::LocalLogStart if version >= 8 => -4,
            Self::LocalLogStart | Self::LogStart => -2,
            Self::Newest => -3,
            Self::Since(timestamp) => timestamp.max(0),
        }
    }
}

/// An offset or the broker's error. `Ok(None)` means that the broker has found no record.
pub(crate) type OffsetResult = Result<Option<Offset>, KafkaError>;

/// What a search by time has proved about the first record at or after that time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FirstSince {
    At(Offset),
    /// The log has no such record.
    AllOlder,
    /// The record has this offset or a lower one.
    NoLaterThan(Offset),
    Unknown,
}

impl FirstSince {
    /// Returns the offset from which no record is older, at the latest. `end` is the end of the log.
    pub(crate) fn latest(self, end: Offset) -> Option<Offset> {
        match self {
            Self::At(offset) | Self::NoLaterThan(offset) => Some(offset),
            Self::AllOlder => Some(end),
            Self::Unknown => None,
        }
    }
}

/// The times between which the earliest successful search of one log lies.
struct Bisection {
    failed: i64,
    latest: i64,
    log_start: Offset,
}

impl Bisection {
    fn middle(&self) -> i64 {
        self.latest - (self.latest - self.failed) / 2
    }
}

/// A query for the end offset of one leader epoch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EpochRequest {
    /// The partition, which the queried broker must lead.
    pub partition: TopicPartition,
    pub epoch: LeaderEpoch,
}

/// The leader's response to an [`EpochRequest`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct EpochEnd {
    /// The leader's largest epoch at or below the requested one, or `None` if it has none.
    pub epoch: Option<LeaderEpoch>,
    /// The exclusive end offset of that epoch, or `None` if the leader does not know it.
    pub end: Option<Offset>,
}

impl EpochEnd {
    /// Reads the two fields of a response, in which a negative number means none.
    pub(super) fn of_response(epoch: i32, end_offset: i64) -> Self {
        Self { epoch: (epoch >= 0).then_some(LeaderEpoch(epoch)), end: (end_offset >= 0).then_some(Offset(end_offset)) }
    }
}

impl Client {
    /// Asks the leader `id` for the first record at or after `time` in each of `partitions`. A partition whose search
    /// fails with an error is omitted.
    ///
    /// Kafka searches only the first segment whose largest timestamp is new enough. It finds nothing if that segment is
    /// below the log start offset, or if compaction has removed its newer records. So an empty answer counts only if the
    /// log is empty or its largest timestamp is older. Otherwise, searches for later times bound the offset.
    pub(crate) async fn first_since(
        &self,
        id: i32,
        time: Timestamp,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, FirstSince>, ClientError> {
        let time = Timestamp(time.0.max(0));
        let answers = self.offsets(id, OffsetSpec::Since(time.0), partitions).await?.into_iter();
        let mut found: BTreeMap<_, _> = answers
            .filter_map(|(partition, answer)| {
                Some((partition, answer.ok()?.map_or(FirstSince::Unknown, FirstSince::At)))
            })
            .collect();
        let newest = self.newest(id, &unknown_partitions(&found)).await.unwrap_or_default();
        found.extend(
            newest.iter().filter(|answer| *answer.1 < time).map(|answer| (answer.0.clone(), FirstSince::AllOlder)),
        );
        let open = unknown_partitions(&found);
        let starts = self.offsets(id, OffsetSpec::LogStart, &open).await?;
        let ends = self.offsets(id, OffsetSpec::HighWatermark, &open).await?;
        let mut searches = BTreeMap::new();
        for partition in open {
            let Some(&Ok(Some(log_start))) = starts.get(&partition) else { continue };
            if ends.get(&partition) == Some(&Ok(Some(log_start))) {
                found.insert(partition, FirstSince::AllOlder);
            } else if let Some(newest) = newest.get(&partition) {
                searches.insert(partition, Bisection { failed: time.0, latest: newest.0, log_start });
            }
        }
        found.extend(self.bisect(id, searches).await?);
        Ok(found)
    }

    /// Returns the lowest offset that a search finds in each log.
    async fn bisect(
        &self,
        id: i32,
        mut searches: BTreeMap<TopicPartition, Bisection>,
    ) -> Result<BTreeMap<TopicPartition, FirstSince>, ClientError> {
        let mut found = BTreeMap::new();
        for _ in 0..MAX_BISECTIONS {
            searches.retain(|_, search| search.failed < search.latest);
            if searches.is_empty() {
                break;
            }
            let partitions: Vec<_> = searches.keys().cloned().collect();
            let middle =
                |partition: &TopicPartition| OffsetSpec::Since(searches.get(partition).map_or(0, Bisection::middle));
            let answers =
                offsets_by_partition(self.list_each(id, CONSUMER, READ_UNCOMMITTED, &partitions, middle).await?);
            for (partition, answer) in answers {
                let Some(search) = searches.get_mut(&partition) else { continue };
                match answer {
                    Ok(Some(offset)) if offset <= search.log_start => {
                        searches.remove(&partition);
                        found.insert(partition, FirstSince::At(offset));
                    }
                    Ok(Some(offset)) => {
                        search.latest = search.middle() - 1;
                        found.insert(partition, FirstSince::NoLaterThan(offset));
                    }
                    Ok(None) | Err(_) => search.failed = search.middle(),
                }
            }
        }
        Ok(found)
    }

    /// Asks broker `id` for one offset of each of `partitions`. An error for a single partition is in the map.
    pub async fn offsets(
        &self,
        id: i32,
        spec: OffsetSpec,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, OffsetResult>, ClientError> {
        if partitions.is_empty() {
            return Ok(BTreeMap::new());
        }
        self.list(id, spec, READ_UNCOMMITTED, partitions).await.map(offsets_by_partition)
    }

    /// Works like [`Self::offsets`], but leaves out each partition whose offset the broker does not report.
    pub(crate) async fn known_offsets(
        &self,
        id: i32,
        spec: OffsetSpec,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, Offset>, ClientError> {
        let answers = self.offsets(id, spec, partitions).await?.into_iter();
        Ok(answers.filter_map(|(partition, answer)| Some((partition, answer.ok()??))).collect())
    }

    /// Asks the leader `id` for the offset up to which a `read_committed` consumer can read each of `partitions`.
    pub(crate) async fn last_stable_offsets(
        &self,
        id: i32,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, OffsetResult>, ClientError> {
        self.list(id, OffsetSpec::HighWatermark, READ_COMMITTED, partitions).await.map(offsets_by_partition)
    }

    /// Returns the largest timestamp of each of `partitions`, from their leader `id`. Empty partitions and partitions
    /// with an error are omitted. This needs Kafka 3.0.
    pub async fn newest(
        &self,
        id: i32,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, Timestamp>, ClientError> {
        self.timestamps(id, OffsetSpec::Newest, partitions).await
    }

    /// Like [`Self::newest`], for the record that `spec` finds.
    pub(crate) async fn timestamps(
        &self,
        id: i32,
        spec: OffsetSpec,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, Timestamp>, ClientError> {
        if partitions.is_empty() {
            return Ok(BTreeMap::new());
        }
        let response = self.list(id, spec, READ_UNCOMMITTED, partitions).await?;
        let mut found = BTreeMap::new();
        for topic in response.topics {
            for partition in topic.partitions {
                if partition.error_code == 0 && partition.timestamp >= 0 {
                    let key = TopicPartition::new(topic.name.to_string(), partition.partition_index);
                    found.insert(key, Timestamp(partition.timestamp));
                }
            }
        }
        Ok(found)
    }

    async fn list(
        &self,
        id: i32,
        spec: OffsetSpec,
        isolation_level: i8,
        partitions: &[TopicPartition],
    ) -> Result<ListOffsetsResponse, ClientError> {
        if spec == OffsetSpec::Newest
            && let Some((min, max)) = self.versions(id).await?.of_api::<ListOffsetsRequest>()
            && max < NEWEST_SINCE
        {
            return Err(ClientError::Unsupported {
                address: format!("broker {id}"),
                what: "ListOffsets for the largest timestamp",
                theirs: format!("{min} to {max}"),
                ours: format!("{NEWEST_SINCE} and later"),
            });
        }
        self.list_each(id, spec.replica(), isolation_level, partitions, |_| spec).await
    }

    async fn list_each(
        &self,
        id: i32,
        replica: i32,
        isolation_level: i8,
        partitions: &[TopicPartition],
        spec: impl Fn(&TopicPartition) -> OffsetSpec,
    ) -> Result<ListOffsetsResponse, ClientError> {
        let build = |version| {
            ListOffsetsRequest::default()
                .with_replica_id(BrokerId(replica))
                .with_isolation_level(isolation_level)
                .with_topics(request_topics(partitions, |partition| spec(partition).timestamp(version)))
        };
        let (response, _) = self.ask(Recipient::Broker(id), build).await?;
        Ok(response)
    }

    /// Returns the last uploaded offset of `partitions` from their leader `id`. It omits those without one, and all of
    /// them if the broker is too old.
    pub(crate) async fn last_tiered_offsets(
        &self,
        id: i32,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, Offset>, ClientError> {
        let build = |version| {
            let supported = if version >= LATEST_TIERED_SINCE { partitions } else { &[] };
            ListOffsetsRequest::default()
                .with_replica_id(BrokerId(CONSUMER))
                .with_topics(request_topics(supported, |_| LATEST_TIERED))
        };
        let (response, _) = self.ask(Recipient::Broker(id), build).await?;
        let answers = offsets_by_partition(response).into_iter();
        Ok(answers.filter_map(|(partition, answer)| Some((partition, answer.ok()??))).collect())
    }

    /// Asks the leader `id` for the end offsets of epochs. An error for a single partition is in the map.
    pub(crate) async fn epoch_ends(
        &self,
        id: i32,
        questions: &[EpochRequest],
    ) -> Result<BTreeMap<TopicPartition, Result<EpochEnd, KafkaError>>, ClientError> {
        if questions.is_empty() {
            return Ok(BTreeMap::new());
        }
        let mut topics: BTreeMap<&str, Vec<OffsetForLeaderPartition>> = BTreeMap::new();
        for question in questions {
            let partition = OffsetForLeaderPartition::default()
                .with_partition(question.partition.partition)
                .with_current_leader_epoch(-1)
                .with_leader_epoch(question.epoch.0);
            topics.entry(&question.partition.topic).or_default().push(partition);
        }
        let build = |version| {
            let topics = topics.iter().map(|(name, partitions)| {
                OffsetForLeaderTopic::default().with_topic(topic_name(name)).with_partitions(partitions.clone())
            });
            let request = OffsetForLeaderEpochRequest::default().with_topics(topics.collect());
            // The replica id field exists from version 3.
            if version < 3 {
                return request;
            }
            request.with_replica_id(BrokerId(DEBUGGING_REPLICA))
        };
        let (response, _) = self.ask(Recipient::Broker(id), build).await?;
        let mut ends = BTreeMap::new();
        for topic in response.topics {
            for partition in topic.partitions {
                let key = TopicPartition::new(topic.topic.to_string(), partition.partition);
                let end = EpochEnd::of_response(partition.leader_epoch, partition.end_offset);
                ends.insert(key, KafkaError::check(partition.error_code).map(|()| end));
            }
        }
        Ok(ends)
    }
}

fn unknown_partitions(found: &BTreeMap<TopicPartition, FirstSince>) -> Vec<TopicPartition> {
    found.iter().filter(|answer| *answer.1 == FirstSince::Unknown).map(|answer| answer.0.clone()).collect()
}

fn request_topics(partitions: &[TopicPartition], timestamp: impl Fn(&TopicPartition) -> i64) -> Vec<ListOffsetsTopic> {
    let topics = by_topic(partitions).into_iter().map(|(name, numbers)| {
        let partitions = numbers.into_iter().map(|number| {
            let timestamp = timestamp(&TopicPartition::new(name, number));
            ListOffsetsPartition::default().with_partition_index(number).with_timestamp(timestamp)
        });
        ListOffsetsTopic::default().with_name(topic_name(name)).with_partitions(partitions.collect())
    });
    topics.collect()
}

fn offsets_by_partition(response: ListOffsetsResponse) -> BTreeMap<TopicPartition, OffsetResult> {
    let mut offsets = BTreeMap::new();
    for topic in response.topics {
        for partition in topic.partitions {
            let key = TopicPartition::new(topic.name.to_string(), partition.partition_index);
            let offset = (partition.offset >= 0).then_some(Offset(partition.offset));
            offsets.insert(key, KafkaError::check(partition.error_code).map(|()| offset));
        }
    }
    offsets
}
