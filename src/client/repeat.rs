//! Decides whether a request may be sent again when its response is lost.

use kafka_protocol::messages::ApiKey;

use super::api::Api;
use super::error::ClientError;

/// What a request does to the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Effect {
    /// It changes nothing.
    Reads,
    /// It sets an absolute value or offset, so a second copy changes nothing more.
    Sets,
    /// A second copy may do harm. Every request that is not listed counts as this.
    Acts,
}

impl Effect {
    pub(super) fn of<A: Api>() -> Self {
        match ApiKey::try_from(A::KEY) {
            _ if A::NAME.starts_with("Describe") || A::NAME.starts_with("List") => Self::Reads,
            Ok(
                ApiKey::ApiVersions
                | ApiKey::ConsumerGroupDescribe
                | ApiKey::Metadata
                | ApiKey::Fetch
                | ApiKey::FindCoordinator
                | ApiKey::OffsetFetch
                | ApiKey::OffsetForLeaderEpoch,
            ) => Self::Reads,
            // krescue only sets and deletes configs. It never appends to a list.
            Ok(
                ApiKey::IncrementalAlterConfigs
                | ApiKey::AlterClientQuotas
                | ApiKey::AlterPartitionReassignments
                | ApiKey::DeleteRecords
                | ApiKey::OffsetCommit,
            ) => Self::Sets,
            _ => Self::Acts,
        }
    }

    /// Returns whether `error` leaves open that the broker applied the request, and a second copy may do harm.
    pub(super) fn forbids_repeat(self, error: &ClientError) -> bool {
        self == Self::Acts
            && matches!(
                error,
                ClientError::Broken { .. }
                    | ClientError::TimedOut { .. }
                    | ClientError::Malformed { .. }
                    | ClientError::NotKafka { .. }
            )
    }
}
