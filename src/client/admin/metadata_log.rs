//! Reads the metadata log from the active controller (`Fetch`, `FetchSnapshot`), as an observer without an id.
//!
//! A controller listener answers no `Metadata` request, so this is the only way to its topic ids while no broker is up.

use kafka_protocol::messages::fetch_request::{FetchPartition, FetchTopic};
use kafka_protocol::messages::fetch_response::PartitionData;
use kafka_protocol::messages::fetch_snapshot_request::{PartitionSnapshot, SnapshotId, TopicSnapshot};
use kafka_protocol::messages::{BrokerId, FetchRequest, FetchSnapshotRequest, TopicName};
use kafka_protocol::protocol::StrBytes;

use super::Quorum;
use crate::client::address::Address;
use crate::client::cluster::{Client, check_error_code};
use crate::client::connection::Connection;
use crate::client::error::ClientError;
use crate::client::message::METADATA_FETCH_VERSION;
use crate::format::file_name::{FileKind, METADATA_TOPIC, metadata_snapshot_name, segment_file_name};
use crate::format::record_batch::UncheckedBatch;
use crate::terms::{LeaderEpoch, Offset, limits};

const METADATA_TOPIC_ID: &str = "00000000-0000-0000-0000-000000000001";
const BYTES_PER_REQUEST: i32 = 4 << 20;

impl Client {
    /// Returns the newest snapshot and the committed log of the controller at `address`, as file names and bytes.
    ///
    /// The controller must be the leader of `quorum`. It refuses a `cluster_id` that is not its own.
    pub(crate) async fn metadata_log(
        &self,
        address: &Address,
        cluster_id: &str,
        quorum: &Quorum,
    ) -> Result<Vec<(String, Vec<u8>)>, ClientError> {
        let mut leader = Leader {
            connection: self.open(address).await?,
            address,
            cluster_id: StrBytes::from_string(cluster_id.to_owned()),
            epoch: quorum.epoch,
        };
        let mut files = Vec::new();
        let mut log = Vec::new();
        let mut start = 0;
        let mut offset = 0;
        let mut epoch = 0;
        while offset < quorum.high_watermark.0 {
            let before = offset;
            let answer = leader.fetch(offset, epoch).await?;
            if answer.snapshot_id.end_offset > offset {
                (offset, epoch) = (answer.snapshot_id.end_offset, answer.snapshot_id.epoch);
                let name = metadata_snapshot_name(Offset(offset), LeaderEpoch(epoch));
                (files, log, start) = (vec![(name, leader.snapshot(offset, epoch).await?)], Vec::new(), offset);
            }
            let records = answer.records.unwrap_or_default();
            let mut rest: &[u8] = &records;
            // The leader sends its whole log, also the records that no majority has yet.
            while offset < quorum.high_watermark.0
                && let Ok((batch, after)) = UncheckedBatch::split_first(rest)
            {
                (offset, epoch) = (batch.header().next_offset().0, batch.header().partition_leader_epoch.0);
                log.extend(rest.get(..rest.len() - after.len()).unwrap_or_default());
                rest = after;
            }
            leader.check_size("Fetch", &log)?;
            if offset <= before {
                return Err(leader.malformed("Fetch", "the log does not reach its high watermark"));
            }
        }
        files.push((segment_file_name(Offset(start), FileKind::Log), log));
        Ok(files)
    }
}

struct Leader<'a> {
    connection: Connection,
    address: &'a Address,
    cluster_id: StrBytes,
    epoch: i32,
}

impl Leader<'_> {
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

    fn check(&self, code: i16) -> Result<(), ClientError> {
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
            .with_replica_id(BrokerId(-1))
            .with_max_bytes(BYTES_PER_REQUEST)
            .with_topics(vec![topic]);
        let response = self.connection.send(&request, METADATA_FETCH_VERSION).await?;
        self.check(response.error_code)?;
        let answer = response.responses.into_iter().flat_map(|topic| topic.partitions).next();
        let answer = answer.ok_or_else(|| self.malformed("Fetch", "it contains no partition"))?;
        self.check(answer.error_code)?;
        Ok(answer)
    }

    async fn snapshot(&mut self, end_offset: i64, epoch: i32) -> Result<Vec<u8>, ClientError> {
        let mut bytes: Vec<u8> = Vec::new();
        let position = |bytes: &[u8]| i64::try_from(bytes.len()).unwrap_or(i64::MAX);
        loop {
            let partition = PartitionSnapshot::default()
                .with_current_leader_epoch(self.epoch)
                .with_snapshot_id(SnapshotId::default().with_end_offset(end_offset).with_epoch(epoch))
                .with_position(position(&bytes));
            let topic = TopicSnapshot::default()
                .with_name(TopicName(StrBytes::from_static_str(METADATA_TOPIC)))
                .with_partitions(vec![partition]);
            let request = FetchSnapshotRequest::default()
                .with_cluster_id(Some(self.cluster_id.clone()))
                .with_replica_id(BrokerId(-1))
                .with_max_bytes(BYTES_PER_REQUEST)
                .with_topics(vec![topic]);
            let response = self.connection.send(&request, 0).await?;
            self.check(response.error_code)?;
            let answer = response.topics.into_iter().flat_map(|topic| topic.partitions).next();
            let answer = answer.ok_or_else(|| self.malformed("FetchSnapshot", "it contains no partition"))?;
            self.check(answer.error_code)?;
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
