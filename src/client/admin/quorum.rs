//! Reads the state and the metadata log of the controller quorum (`DescribeQuorum`, `Fetch`, `FetchSnapshot`).
//!
//! krescue reads the log from the active controller, as an observer without an id. A controller listener answers no
//! `Metadata` request, so this is the only way to its topic ids while no broker is up.

use kafka_protocol::messages::describe_quorum_request::{self, TopicData};
use kafka_protocol::messages::describe_quorum_response::ReplicaState;
use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::fetch_response::PartitionData;
use kafka_protocol::messages::fetch_snapshot_request::{PartitionSnapshot, SnapshotId, TopicSnapshot};
use kafka_protocol::messages::{BrokerId, DescribeQuorumRequest, FetchRequest, FetchSnapshotRequest};
use kafka_protocol::protocol::StrBytes;
use serde::{Deserialize, Serialize};

use super::fetch::CONSUMER_REPLICA;
use super::topic_name;
use crate::client::address::Address;
use crate::client::cluster::{Client, Recipient, check_error_code};
use crate::client::connection::Connection;
use crate::client::error::ClientError;
use crate::client::frame::METADATA_FETCH_VERSION;
use crate::format::file_name::{FileKind, METADATA_TOPIC, metadata_snapshot_name, segment_file_name};
use crate::format::record_batch::UncheckedBatch;
use crate::terms::{LeaderEpoch, Offset, Timestamp, limits};

/// A voter that has not fetched for this many milliseconds counts as down. `controller.quorum.fetch.timeout.ms`
/// defaults to 2 s.
const MAX_FETCH_AGE_MS: u64 = 10_000;

const METADATA_TOPIC_ID: &str = "00000000-0000-0000-0000-000000000001";
const BYTES_PER_REQUEST: i32 = 4 << 20;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quorum {
    /// The node id of the active controller.
    pub leader: i32,
    pub epoch: i32,
    /// The exclusive end of the committed metadata records.
    pub high_watermark: Offset,
    pub voters: Vec<QuorumReplica>,
    /// The nodes that only replicate the log, usually the brokers.
    pub observers: Vec<QuorumReplica>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuorumReplica {
    pub id: i32,
    /// The exclusive end of the replica's metadata log.
    pub log_end_offset: Offset,
    /// The time of the replica's last fetch, if the controller reports it.
    pub last_fetch: Option<Timestamp>,
    /// The time when the replica was last caught up, if the controller reports it.
    pub last_caught_up: Option<Timestamp>,
}

impl Quorum {
    /// Returns the voters that fetched recently by the active controller's clock, or `None` if fetch times are not
    /// reported.
    pub(crate) fn live_voters(&self) -> Option<Vec<i32>> {
        self.leader_time()?;
        let current = self.voters.iter().filter(|voter| self.is_recent(voter.last_fetch));
        Some(current.map(|voter| voter.id).collect())
    }

    /// Returns the active controller's present time, which it reports as its own last fetch.
    fn leader_time(&self) -> Option<Timestamp> {
        self.voters.iter().find(|voter| voter.id == self.leader)?.last_fetch
    }

    /// Returns how long ago a time in this answer was, by the active controller's clock.
    pub(crate) fn age_ms(&self, at: Timestamp) -> Option<u64> {
        Some(u64::try_from(self.leader_time()?.0.saturating_sub(at.0)).unwrap_or(0))
    }

    /// Checks whether a replica's `last_fetch` or `last_caught_up` is at most [`MAX_FETCH_AGE_MS`] old.
    pub(crate) fn is_recent(&self, at: Option<Timestamp>) -> bool {
        at.and_then(|at| self.age_ms(at)).is_some_and(|age| age <= MAX_FETCH_AGE_MS)
    }

    /// Returns how many of the current voters may fail before no controller can be elected.
    pub(crate) fn tolerated_failures(&self) -> Option<usize> {
        let majority = self.voters.len() / 2 + 1;
        Some(self.live_voters()?.len().saturating_sub(majority))
    }
}

impl Client {
    /// Returns the state of the controller quorum. A cluster in `ZooKeeper` mode has none.
    pub(crate) async fn quorum(&self) -> Result<Quorum, ClientError> {
        let build = |_| {
            let topic = TopicData::default()
                .with_topic_name(topic_name(METADATA_TOPIC))
                .with_partitions(vec![describe_quorum_request::PartitionData::default()]);
            DescribeQuorumRequest::default().with_topics(vec![topic])
        };
        let (response, version) = self.ask(Recipient::Any, build).await?;
        let what = || "reading the controller quorum".to_owned();
        check_error_code(response.error_code, response.error_message.as_deref(), what)?;
        let first = response.topics.into_iter().flat_map(|topic| topic.partitions).next();
        let Some(partition) = first else {
            return Err(ClientError::Malformed {
                address: "the broker".to_owned(),
                what: "DescribeQuorum",
                cause: "it contains no partition".to_owned(),
            });
        };
        check_error_code(partition.error_code, partition.error_message.as_deref(), what)?;
        let time = |ms: i64| (version >= 1 && ms >= 0).then_some(Timestamp(ms));
        let replicas = |list: Vec<ReplicaState>| {
            let replica = |state: ReplicaState| QuorumReplica {
                id: state.replica_id.0,
                log_end_offset: Offset(state.log_end_offset),
                last_fetch: time(state.last_fetch_timestamp),
                last_caught_up: time(state.last_caught_up_timestamp),
            };
            list.into_iter().map(replica).collect()
        };
        Ok(Quorum {
            leader: partition.leader_id.0,
            epoch: partition.leader_epoch,
            high_watermark: Offset(partition.high_watermark),
            voters: replicas(partition.current_voters),
            observers: replicas(partition.observers),
        })
    }

    /// Returns the newest snapshot and the committed log of the controller at `address`, as file names and bytes.
    ///
    /// The controller must be the leader of `quorum`. It refuses a `cluster_id` that is not its own.
    pub(crate) async fn fetch_metadata_log(
        &self,
        address: &Address,
        cluster_id: &str,
        quorum: &Quorum,
    ) -> Result<Vec<(String, Vec<u8>)>, ClientError> {
        let mut leader = ActiveController {
            connection: self.open_connection(address).await?,
            address,
            cluster_id: StrBytes::from_string(cluster_id.to_owned()),
            epoch: quorum.epoch,
        };
        let mut files = Vec::new();
        let mut log = Vec::new();
        let mut log_start = 0;
        let mut offset = 0;
        let mut epoch = 0;
        while offset < quorum.high_watermark.0 {
            let offset_before_fetch = offset;
            let answer = leader.fetch(offset, epoch).await?;
            if answer.snapshot_id.end_offset > offset {
                // The controller no longer has the log at this offset. Start over from its snapshot.
                offset = answer.snapshot_id.end_offset;
                epoch = answer.snapshot_id.epoch;
                let name = metadata_snapshot_name(Offset(offset), LeaderEpoch(epoch));
                files = vec![(name, leader.fetch_snapshot(offset, epoch).await?)];
                log = Vec::new();
                log_start = offset;
            }
            let records = answer.records.unwrap_or_default();
            let mut rest: &[u8] = &records;
            // The leader sends its whole log, also the records that no majority has yet.
            while offset < quorum.high_watermark.0
                && let Ok((batch, remainder)) = UncheckedBatch::split_first(rest)
            {
                offset = batch.header().next_offset().0;
                epoch = batch.header().partition_leader_epoch.0;
                log.extend(rest.get(..rest.len() - remainder.len()).unwrap_or_default());
                rest = remainder;
            }
            leader.check_size("Fetch", &log)?;
            if offset <= offset_before_fetch {
                return Err(leader.malformed("Fetch", "the log does not reach its high watermark"));
            }
        }
        files.push((segment_file_name(Offset(log_start), FileKind::Log), log));
        Ok(files)
    }
}

/// A connection to the active controller, which leads the metadata log.
struct ActiveController<'a> {
    connection: Connection,
    address: &'a Address,
    cluster_id: StrBytes,
    epoch: i32,
}

impl ActiveController<'_> {
    fn malformed(&self, what: &'static str, cause: &str) -> ClientError {
        ClientError::Malformed { address: self.address.to_string(), what, cause: cause.to_owned() }
    }

    fn check_size(&self, what: &'static str, fetched: &[u8]) -> Result<(), ClientError> {
        let limit = limits::FETCHED_METADATA;
        if fetched.len() > limit.len() {
            return Err(self.malformed(what, &format!("the metadata is larger than krescue's limit of {limit}")));
        }
        Ok(())
    }

    fn check_code(&self, code: i16) -> Result<(), ClientError> {
        check_error_code(code, None, || format!("reading the metadata log from {}", self.address))
    }

    async fn fetch(&mut self, offset: i64, last_epoch: i32) -> Result<PartitionData, ClientError> {
        let partition = FetchPartition::default()
            .with_current_leader_epoch(self.epoch)
            .with_fetch_offset(offset)
            .with_last_fetched_epoch(last_epoch)
            .with_partition_max_bytes(BYTES_PER_REQUEST);
        let topic = FetchTopic::default()
            .with_topic_id(METADATA_TOPIC_ID.parse().unwrap_or_default())
            .with_partitions(vec![partition]);
        let request = FetchRequest::default()
            .with_cluster_id(Some(self.cluster_id.clone()))
            .with_replica_id(BrokerId(CONSUMER_REPLICA))
            .with_max_bytes(BYTES_PER_REQUEST)
            .with_topics(vec![topic]);
        let response = self.connection.send(&request, METADATA_FETCH_VERSION).await?;
        self.check_code(response.error_code)?;
        let answer = response.responses.into_iter().flat_map(|topic| topic.partitions).next();
        let answer = answer.ok_or_else(|| self.malformed("Fetch", "it contains no partition"))?;
        self.check_code(answer.error_code)?;
        Ok(answer)
    }

    async fn fetch_snapshot(&mut self, end_offset: i64, epoch: i32) -> Result<Vec<u8>, ClientError> {
        let mut bytes: Vec<u8> = Vec::new();
        let position = |bytes: &[u8]| i64::try_from(bytes.len()).unwrap_or(i64::MAX);
        loop {
            let partition = PartitionSnapshot::default()
                .with_current_leader_epoch(self.epoch)
                .with_snapshot_id(SnapshotId::default().with_end_offset(end_offset).with_epoch(epoch))
                .with_position(position(&bytes));
            let topic = TopicSnapshot::default().with_name(topic_name(METADATA_TOPIC)).with_partitions(vec![partition]);
            let request = FetchSnapshotRequest::default()
                .with_cluster_id(Some(self.cluster_id.clone()))
                .with_replica_id(BrokerId(CONSUMER_REPLICA))
                .with_max_bytes(BYTES_PER_REQUEST)
                .with_topics(vec![topic]);
            let response = self.connection.send(&request, 0).await?;
            self.check_code(response.error_code)?;
            let answer = response.topics.into_iter().flat_map(|topic| topic.partitions).next();
            let answer = answer.ok_or_else(|| self.malformed("FetchSnapshot", "it contains no partition"))?;
            self.check_code(answer.error_code)?;
            bytes.extend_from_slice(&answer.unaligned_records);
            if position(&bytes) >= answer.size {
                return Ok(bytes);
            }
            self.check_size("FetchSnapshot", &bytes)?;
            if answer.unaligned_records.is_empty() {
                return Err(self.malformed("FetchSnapshot", "the snapshot does not reach its size"));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn quorum(fetched: &[Option<i64>]) -> Quorum {
        let voter = |(id, last): (i32, &Option<i64>)| QuorumReplica {
            id,
            log_end_offset: Offset(5),
            last_fetch: last.map(Timestamp),
            last_caught_up: None,
        };
        Quorum {
            leader: 1,
            epoch: 3,
            high_watermark: Offset(5),
            voters: (1..).zip(fetched).map(voter).collect(),
            observers: Vec::new(),
        }
    }

    #[test]
    fn a_voter_that_does_not_fetch_counts_as_failed() {
        let now = 100_000;
        let all = quorum(&[Some(now), Some(now - 400), Some(now - 9_000)]);
        assert_eq!(all.live_voters(), Some(vec![1, 2, 3]));
        assert_eq!(all.tolerated_failures(), Some(1));
        let one_gone = quorum(&[Some(now), Some(now - 400), Some(now - 90_000)]);
        assert_eq!(one_gone.live_voters(), Some(vec![1, 2]));
        assert_eq!(one_gone.tolerated_failures(), Some(0));
        assert_eq!(quorum(&[None, None, None]).tolerated_failures(), None);
    }
}
