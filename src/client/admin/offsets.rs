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

use super::fetch::{CONSUMER_REPLICA, READ_COMMITTED, READ_UNCOMMITTED};
use super::{partition_numbers_by_topic, topic_name};
use crate::client::cluster::{Client, Recipient};
use crate::client::error::{ClientError, KafkaError};
use crate::terms::{LeaderEpoch, Offset, Timestamp, TopicPartition};

/// Kafka's `DEBUGGING_REPLICA_ID`, for a client that is not a follower.
const DEBUGGING_REPLICA: i32 = -2;
/// The first version with [`OffsetSpec::MaxTimestamp`]. An older broker would return the first record instead.
const MAX_TIMESTAMP_MIN_VERSION: i16 = 7;

/// The most requests that narrow down a search. They find a time in a week to within 40 ms.
const MAX_BISECTIONS: usize = 24;

/// The timestamp that stands for the last offset in tiered storage.
const LATEST_TIERED: i64 = -5;
/// An earlier version would take that value for a real timestamp.
const LATEST_TIERED_MIN_VERSION: i16 = 9;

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
    /// although there is one, so only `Client::search_by_time` may draw a conclusion from an empty answer.
    FirstAtOrAfter(i64),
    /// The leader's record with the largest timestamp, from Kafka 3.0. See [`Client::max_timestamps`].
    MaxTimestamp,
}

impl OffsetSpec {
    fn replica_id(self) -> i32 {
        match self {
            Self::LogEnd | Self::LocalLogStart => DEBUGGING_REPLICA,
            Self::LogStart | Self::HighWatermark | Self::FirstAtOrAfter(_) | Self::MaxTimestamp => CONSUMER_REPLICA,
        }
    }

    /// Returns the value of the request's timestamp field, in which Kafka's negative constants select an offset.
    /// Versions before 8 have no tiered storage, so their log start is the local one.
    fn timestamp(self, version: i16) -> i64 {
        match self {
            Self::LogEnd | Self::HighWatermark => -1,
            Self::LocalLogStart if version >= 8 => -4,
            Self::LocalLogStart | Self::LogStart => -2,
            Self::MaxTimestamp => -3,
            Self::FirstAtOrAfter(timestamp) => timestamp.max(0),
        }
    }
}

/// An offset or the broker's error. `Ok(None)` means that the broker has found no record.
pub(crate) type OffsetResult = Result<Option<Offset>, KafkaError>;

/// What a search by time has proved about the first record at or after that time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TimeSearchResult {
    At(Offset),
    /// The log has no such record.
    AllOlder,
    /// The record has this offset or a lower one.
    NoLaterThan(Offset),
    Unknown,
}

impl TimeSearchResult {
    /// Returns the highest offset that the record can have. `end` is the end of the log.
    pub(crate) fn upper_bound(self, end: Offset) -> Option<Offset> {
        match self {
            Self::At(offset) | Self::NoLaterThan(offset) => Some(offset),
            Self::AllOlder => Some(end),
            Self::Unknown => None,
        }
    }
}

/// A binary search in one log for the earliest time for which Kafka finds a record. Times are epoch milliseconds.
struct Bisection {
    /// The latest time for which Kafka has found nothing.
    failed_time: i64,
    /// The latest time that is still worth trying.
    max_time: i64,
    log_start: Offset,
}

impl Bisection {
    fn middle(&self) -> i64 {
        self.max_time - (self.max_time - self.failed_time) / 2
    }
}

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
    pub end_offset: Option<Offset>,
}

impl EpochEnd {
    /// Reads the two fields of a response, in which a negative number means none.
    pub(super) fn from_response(epoch: i32, end_offset: i64) -> Self {
        Self {
            epoch: (epoch >= 0).then_some(LeaderEpoch(epoch)),
            end_offset: (end_offset >= 0).then_some(Offset(end_offset)),
        }
    }
}

impl Client {
    /// Asks the leader `id` for the first record at or after `time` in each of `partitions`. A partition whose search
    /// fails with an error is omitted.
    ///
    /// Kafka searches only the first segment whose largest timestamp is new enough. It finds nothing if that segment is
    /// below the log start offset, or if compaction has removed its newer records. So an empty answer counts only if
    /// the log is empty or its largest timestamp is older. Otherwise, searches for later times bound the offset.
    pub(crate) async fn search_by_time(
        &self,
        id: i32,
        time: Timestamp,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, TimeSearchResult>, ClientError> {
        let time = Timestamp(time.0.max(0));
        let answers = self.offsets(id, OffsetSpec::FirstAtOrAfter(time.0), partitions).await?.into_iter();
        let mut found: BTreeMap<_, _> = answers
            .filter_map(|(partition, answer)| {
                Some((partition, answer.ok()?.map_or(TimeSearchResult::Unknown, TimeSearchResult::At)))
            })
            .collect();
        let max_timestamps = self.max_timestamps(id, &unknown_partitions(&found)).await.unwrap_or_default();
        let older_logs = max_timestamps.iter().filter(|(_, largest)| **largest < time);
        found.extend(older_logs.map(|(partition, _)| (partition.clone(), TimeSearchResult::AllOlder)));
        let undecided = unknown_partitions(&found);
        let starts = self.offsets(id, OffsetSpec::LogStart, &undecided).await?;
        let ends = self.offsets(id, OffsetSpec::HighWatermark, &undecided).await?;
        let mut searches = BTreeMap::new();
        for partition in undecided {
            let Some(&Ok(Some(log_start))) = starts.get(&partition) else { continue };
            let is_empty_log = ends.get(&partition) == Some(&Ok(Some(log_start)));
            if is_empty_log {
                found.insert(partition, TimeSearchResult::AllOlder);
            } else if let Some(largest) = max_timestamps.get(&partition) {
                searches.insert(partition, Bisection { failed_time: time.0, max_time: largest.0, log_start });
            }
        }
        found.extend(self.bisect(id, searches).await?);
        Ok(found)
    }

    /// Runs all `searches` together on the leader `id`, and returns the lowest offset that each one finds.
    async fn bisect(
        &self,
        id: i32,
        mut searches: BTreeMap<TopicPartition, Bisection>,
    ) -> Result<BTreeMap<TopicPartition, TimeSearchResult>, ClientError> {
        let mut found = BTreeMap::new();
        for _ in 0..MAX_BISECTIONS {
            searches.retain(|_, search| search.failed_time < search.max_time);
            if searches.is_empty() {
                break;
            }
            let partitions: Vec<_> = searches.keys().cloned().collect();
            let middle = |partition: &TopicPartition| {
                OffsetSpec::FirstAtOrAfter(searches.get(partition).map_or(0, Bisection::middle))
            };
            let response = self.list_offsets_each(id, CONSUMER_REPLICA, READ_UNCOMMITTED, &partitions, middle).await?;
            for (partition, answer) in offsets_by_partition(response) {
                let Some(search) = searches.get_mut(&partition) else { continue };
                match answer {
                    Ok(Some(offset)) if offset <= search.log_start => {
                        searches.remove(&partition);
                        found.insert(partition, TimeSearchResult::At(offset));
                    }
                    Ok(Some(offset)) => {
                        search.max_time = search.middle() - 1;
                        found.insert(partition, TimeSearchResult::NoLaterThan(offset));
                    }
                    Ok(None) | Err(_) => search.failed_time = search.middle(),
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
        self.list_offsets(id, spec, READ_UNCOMMITTED, partitions).await.map(offsets_by_partition)
    }

    /// Works like [`Self::offsets`], but leaves out each partition whose offset the broker does not report.
    pub(crate) async fn known_offsets(
        &self,
        id: i32,
        spec: OffsetSpec,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, Offset>, ClientError> {
        self.offsets(id, spec, partitions).await.map(only_reported)
    }

    /// Asks the leader `id` for the offset up to which a `read_committed` consumer can read each of `partitions`.
    pub(crate) async fn last_stable_offsets(
        &self,
        id: i32,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, OffsetResult>, ClientError> {
        self.list_offsets(id, OffsetSpec::HighWatermark, READ_COMMITTED, partitions).await.map(offsets_by_partition)
    }

    /// Returns the largest timestamp of each of `partitions`, from their leader `id`. Empty partitions and partitions
    /// with an error are omitted. This needs Kafka 3.0.
    pub async fn max_timestamps(
        &self,
        id: i32,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, Timestamp>, ClientError> {
        self.record_timestamps(id, OffsetSpec::MaxTimestamp, partitions).await
    }

    /// Returns the timestamp of the record that `spec` finds in each of `partitions`, if it finds one.
    pub(crate) async fn record_timestamps(
        &self,
        id: i32,
        spec: OffsetSpec,
        partitions: &[TopicPartition],
    ) -> Result<BTreeMap<TopicPartition, Timestamp>, ClientError> {
        if partitions.is_empty() {
            return Ok(BTreeMap::new());
        }
        let response = self.list_offsets(id, spec, READ_UNCOMMITTED, partitions).await?;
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

    async fn list_offsets(
        &self,
        id: i32,
        spec: OffsetSpec,
        isolation_level: i8,
        partitions: &[TopicPartition],
    ) -> Result<ListOffsetsResponse, ClientError> {
        if spec == OffsetSpec::MaxTimestamp
            && let Some((min, max)) = self.api_versions(id).await?.broker_range::<ListOffsetsRequest>()
            && max < MAX_TIMESTAMP_MIN_VERSION
        {
            return Err(ClientError::Unsupported {
                address: format!("broker {id}"),
                what: "ListOffsets for the largest timestamp",
                theirs: format!("{min} to {max}"),
                ours: format!("{MAX_TIMESTAMP_MIN_VERSION} and later"),
            });
        }
        self.list_offsets_each(id, spec.replica_id(), isolation_level, partitions, |_| spec).await
    }

    async fn list_offsets_each(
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
            let supported = if version >= LATEST_TIERED_MIN_VERSION { partitions } else { &[] };
            ListOffsetsRequest::default()
                .with_replica_id(BrokerId(CONSUMER_REPLICA))
                .with_topics(request_topics(supported, |_| LATEST_TIERED))
        };
        let (response, _) = self.ask(Recipient::Broker(id), build).await?;
        Ok(only_reported(offsets_by_partition(response)))
    }

    /// Asks the leader `id` for the end offsets of epochs. An error for a single partition is in the map.
    pub(crate) async fn epoch_ends(
        &self,
        id: i32,
        requests: &[EpochRequest],
    ) -> Result<BTreeMap<TopicPartition, Result<EpochEnd, KafkaError>>, ClientError> {
        if requests.is_empty() {
            return Ok(BTreeMap::new());
        }
        let mut topics: BTreeMap<&str, Vec<OffsetForLeaderPartition>> = BTreeMap::new();
        for request in requests {
            let partition = OffsetForLeaderPartition::default()
                .with_partition(request.partition.partition)
                .with_current_leader_epoch(-1)
                .with_leader_epoch(request.epoch.0);
            topics.entry(&request.partition.topic).or_default().push(partition);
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
                let end = EpochEnd::from_response(partition.leader_epoch, partition.end_offset);
                ends.insert(key, KafkaError::check_code(partition.error_code).map(|()| end));
            }
        }
        Ok(ends)
    }
}

fn unknown_partitions(found: &BTreeMap<TopicPartition, TimeSearchResult>) -> Vec<TopicPartition> {
    found
        .iter()
        .filter(|(_, first)| **first == TimeSearchResult::Unknown)
        .map(|(partition, _)| partition.clone())
        .collect()
}

fn only_reported(answers: BTreeMap<TopicPartition, OffsetResult>) -> BTreeMap<TopicPartition, Offset> {
    answers.into_iter().filter_map(|(partition, answer)| Some((partition, answer.ok()??))).collect()
}

fn request_topics(partitions: &[TopicPartition], timestamp: impl Fn(&TopicPartition) -> i64) -> Vec<ListOffsetsTopic> {
    let topics = partition_numbers_by_topic(partitions).into_iter().map(|(name, numbers)| {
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
            offsets.insert(key, KafkaError::check_code(partition.error_code).map(|()| offset));
        }
    }
    offsets
}
