//! Computes the disk space that a topic can use. `retention.bytes` applies per partition, and a log stays somewhat
//! above it.

use super::host::RetainedLog;
use crate::cluster::CleanupPolicy;

/// The inputs of a topic's disk budget.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TopicBudget {
    /// How many partitions it has in the cluster.
    pub partitions: u64,
    /// How many replicas each has.
    pub replicas: u64,
    /// `retention.bytes` of a partition.
    pub limit: u64,
    /// The topic's `segment.bytes`.
    pub segment_bytes: u64,
}

impl TopicBudget {
    /// Returns the budget of a log's topic. Returns `None` if no size limit applies or the partition count is unknown.
    pub(crate) fn of(log: &RetainedLog) -> Option<Self> {
        let placement = log.placement?;
        let limit = u64::try_from(log.limits.retention_bytes).ok()?;
        let deletes = matches!(log.limits.policy, CleanupPolicy::Delete | CleanupPolicy::CompactDelete);
        deletes.then_some(Self {
            partitions: placement.partitions,
            replicas: placement.replicas,
            limit,
            segment_bytes: u64::try_from(log.config.segment_bytes.value).unwrap_or(0),
        })
    }

    /// Returns the limit over all partitions and replicas, in bytes.
    pub(crate) fn nominal(self) -> u64 {
        self.over_all(self.limit)
    }

    /// Returns the topic's realistic peak size in bytes. Each log can reach its limit plus one segment, and indexes add
    /// at most 20 bytes per 4 KiB.
    pub(crate) fn peak(self) -> u64 {
        let log = self.limit.saturating_add(self.segment_bytes);
        self.over_all(log.saturating_add(log / 200))
    }

    /// Returns the bytes in `.deleted` segments if every log has one waiting for `file.delete.delay.ms` at the same
    /// time.
    pub(crate) fn pending(self) -> u64 {
        self.over_all(self.segment_bytes)
    }

    fn over_all(self, bytes: u64) -> u64 {
        bytes.saturating_mul(self.partitions).saturating_mul(self.replicas)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_is_per_partition_and_the_peak_is_one_segment_higher() {
        let budget = TopicBudget { partitions: 12, replicas: 3, limit: 5 << 30, segment_bytes: 1 << 30 };
        assert_eq!(budget.nominal(), 180 << 30);
        let without_indexes = 216_u64 << 30;
        assert!(budget.peak() > without_indexes && budget.peak() < without_indexes + (2 << 30));
        assert_eq!(budget.pending(), 36 << 30);
    }
}
