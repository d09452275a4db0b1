//! Decides whether the partitions of a running broker take writes.

use super::WorstPartitions;
use super::diagnosis::{Diagnosis, Harm};
use super::facts::HealthFacts;
use crate::metadata::MetadataImage;
use crate::plan::preflight::min_isr_of;

/// What is known about the writes of producers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WriteStatus {
    /// The cluster reports that partitions have no leader, or too few in-sync replicas.
    Refused(WorstPartitions),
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

impl WriteStatus {
    /// Returns `Accepted` only on full evidence: a current ISR, known `min.insync.replicas` for all partitions, and no
    /// diagnosed outage. Anything less is `Unknown`, so that "Writes still succeed" never rests on missing data.
    pub(super) fn judge(facts: &HealthFacts<'_>) -> Self {
        if !facts.is_serving() {
            return Self::Unknown;
        }
        if let Some(state) = refusing_partitions(facts) {
            return Self::Refused(state);
        }
        if facts.diagnoses.iter().any(|found| found.code == Diagnosis::WRITES_REFUSED) {
            return Self::RefusedInLog;
        }
        let Some(answer) = facts.cluster_health() else { return Self::Unknown };
        let is_isr_current = answer.silent_peer.is_none() && facts.fenced_or_silent().is_none();
        let knows_partitions = answer.totals.partitions > 0 && !facts.has_hidden_topics && !answer.lacks_min_isr;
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
pub(super) fn refusing_partitions(facts: &HealthFacts<'_>) -> Option<WorstPartitions> {
    if let Some(controller) = facts.node_kind.controller_sample() {
        return controller.current_log()?.refusals.worst();
    }
    let sums = facts.cluster_health()?.totals;
    WriteRefusals { leaderless: sums.without_leader, below_min_isr: sums.under_min_isr }.worst()
}

/// How many partitions refuse writes, by cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct WriteRefusals {
    pub(crate) leaderless: u64,
    pub(crate) below_min_isr: u64,
}

/// What decides whether one partition takes writes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PartitionReplication<'a> {
    pub(crate) topic: &'a str,
    pub(crate) has_leader: bool,
    pub(crate) replicas: usize,
    pub(crate) in_sync: usize,
}

impl WriteRefusals {
    /// `default_min_isr` is the `min.insync.replicas` of a configuration file, which applies unless `image` has one.
    pub(crate) fn count<'a>(
        partitions: impl Iterator<Item = PartitionReplication<'a>>,
        image: &MetadataImage,
        default_min_isr: Option<i32>,
    ) -> Self {
        let mut refusals = Self::default();
        for partition in partitions {
            if !partition.has_leader {
                refusals.leaderless += 1;
            } else if partition.in_sync < partition.replicas {
                let min_isr = usize::try_from(min_isr_of(image, partition.topic, default_min_isr)).unwrap_or(1);
                refusals.below_min_isr += u64::from(partition.in_sync < min_isr);
            }
        }
        refusals
    }

    pub(crate) fn worst(self) -> Option<WorstPartitions> {
        match (self.leaderless, self.below_min_isr) {
            (0, 0) => None,
            (0, below) => Some(WorstPartitions::BelowMinIsr(below)),
            (offline, _) => Some(WorstPartitions::Leaderless(offline)),
        }
    }
}
