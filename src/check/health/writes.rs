//! Decides whether the partitions of a running broker take writes.

use super::PartitionState;
use super::diagnosis::{Diagnosis, Harm};
use super::facts::HealthFacts;

/// What is known about the writes of producers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Writes {
    /// The cluster reports that partitions have no leader, or too few in-sync replicas.
    Refused(PartitionState),
    /// Only the broker's log shows that it refuses writes.
    RefusedInLog,
    /// Every partition has a leader and enough in-sync replicas, although `under_replicated` ones lack a replica.
    Accepted {
        under_replicated: u64,
        /// Whether only the partitions of this host's broker were judged.
        is_local: bool,
    },
    Unknown,
}

impl Writes {
    pub(super) fn of(facts: &HealthFacts<'_>) -> Self {
        if !facts.is_serving() {
            return Self::Unknown;
        }
        if let Some(state) = refusing_partitions(facts) {
            return Self::Refused(state);
        }
        if facts.diagnoses.iter().any(|found| found.code == Diagnosis::WRITES_REFUSED) {
            return Self::RefusedInLog;
        }
        let Some(answer) = facts.answer() else {
            return Self::Unknown;
        };
        let is_isr_current = answer.silent_peer.is_none() && facts.absence().is_none();
        let knows_partitions = answer.sums.partitions > 0 && !facts.has_hidden_topics && !answer.lacks_min_isr;
        let has_outage = facts.diagnoses.iter().any(|found| found.harm == Harm::Outage);
        if is_isr_current && knows_partitions && !has_outage {
            return Self::Accepted { under_replicated: answer.under_replicated, is_local: answer.node_id.is_some() };
        }
        Self::Unknown
    }

    pub(crate) fn are_refused(self) -> bool {
        matches!(self, Self::Refused(_) | Self::RefusedInLog)
    }

    /// Returns the name in JSON, which is a contract.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Refused(_) | Self::RefusedInLog => "refused",
            Self::Accepted { .. } => "accepted",
            Self::Unknown => "unknown",
        }
    }
}

/// Returns the worst state in which partitions refuse writes, if any do.
pub(super) fn refusing_partitions(facts: &HealthFacts<'_>) -> Option<PartitionState> {
    let sums = facts.answer()?.sums;
    match (sums.without_leader, sums.under_min_isr) {
        (0, 0) => None,
        (0, below) => Some(PartitionState::BelowMinIsr(below)),
        (offline, _) => Some(PartitionState::Leaderless(offline)),
    }
}
