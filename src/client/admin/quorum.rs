//! Reads the state of the controller quorum (`DescribeQuorum`).

use kafka_protocol::messages::describe_quorum_request::{PartitionData, TopicData};
use kafka_protocol::messages::{DescribeQuorumRequest, TopicName};
use kafka_protocol::protocol::StrBytes;
use serde::{Deserialize, Serialize};

use crate::client::cluster::{Client, Recipient, check_error_code};
use crate::client::error::ClientError;
use crate::format::file_name::METADATA_TOPIC;
use crate::terms::{Offset, Timestamp};

/// The quorum of the metadata log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quorum {
    /// The node id of the active controller.
    pub leader: i32,
    /// The leader epoch of the metadata log.
    pub epoch: i32,
    /// The exclusive end of the committed metadata records.
    pub high_watermark: Offset,
    pub voters: Vec<QuorumReplica>,
    /// The nodes that only replicate the log, usually the brokers.
    pub observers: Vec<QuorumReplica>,
}

/// A replica of the metadata log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuorumReplica {
    /// The replica's `node.id`.
    pub id: i32,
    /// The exclusive end of the replica's metadata log.
    pub log_end_offset: Offset,
    /// The time of the replica's last fetch, if the controller reports it.
    pub last_fetch: Option<Timestamp>,
    /// The time when the replica was last caught up, if the controller reports it.
    pub last_caught_up: Option<Timestamp>,
}

/// A voter that has not fetched for this many milliseconds counts as down. `controller.quorum.fetch.timeout.ms`
/// defaults to 2 s.
const SILENT_MS: u64 = 10_000;

impl Quorum {
    /// Returns the voters that fetched recently by the active controller's clock, or `None` if fetch times are not
    /// reported.
    pub(crate) fn current_voters(&self) -> Option<Vec<i32>> {
        self.leader_time()?;
        let current = self.voters.iter().filter(|voter| self.is_recent(voter.last_fetch));
        Some(current.map(|voter| voter.id).collect())
    }

    /// The active controller reports its present time as its own last fetch.
    fn leader_time(&self) -> Option<Timestamp> {
        self.voters.iter().find(|voter| voter.id == self.leader)?.last_fetch
    }

    /// Returns how long ago a time in this answer was, by the active controller's clock.
    pub(crate) fn age_ms(&self, at: Timestamp) -> Option<u64> {
        Some(u64::try_from(self.leader_time()?.0.saturating_sub(at.0)).unwrap_or(0))
    }

    /// Checks whether a replica that last did something at this time still counts as doing it.
    pub(crate) fn is_recent(&self, at: Option<Timestamp>) -> bool {
        at.and_then(|at| self.age_ms(at)).is_some_and(|age| age <= SILENT_MS)
    }

    /// Returns how many of the current voters may fail before no controller can be elected.
    pub(crate) fn may_fail(&self) -> Option<usize> {
        let majority = self.voters.len() / 2 + 1;
        Some(self.current_voters()?.len().saturating_sub(majority))
    }
}

impl Client {
    /// Returns the state of the controller quorum.
    ///
    /// # Errors
    ///
    /// Fails if no broker responds, the cluster uses `ZooKeeper`, or the client is not authorized.
    pub(crate) async fn quorum(&self) -> Result<Quorum, ClientError> {
        let build = |_| {
            let topic = TopicData::default()
                .with_topic_name(TopicName(StrBytes::from_static_str(METADATA_TOPIC)))
                .with_partitions(vec![PartitionData::default()]);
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
        let replicas = |list: Vec<kafka_protocol::messages::describe_quorum_response::ReplicaState>| {
            let replica = |state: kafka_protocol::messages::describe_quorum_response::ReplicaState| QuorumReplica {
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
        assert_eq!(all.current_voters(), Some(vec![1, 2, 3]));
        assert_eq!(all.may_fail(), Some(1));
        let one_gone = quorum(&[Some(now), Some(now - 400), Some(now - 90_000)]);
        assert_eq!(one_gone.current_voters(), Some(vec![1, 2]));
        assert_eq!(one_gone.may_fail(), Some(0));
        assert_eq!(quorum(&[None, None, None]).may_fail(), None);
    }
}
