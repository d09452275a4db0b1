//! The part of a loss account for a topic that will keep fewer records, even if none is past its new limit yet.

use serde::{Deserialize, Serialize};

/// When Kafka begins to delete from a topic whose limit is lowered, and who has not read it to its end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LowerLimit {
    pub(crate) topic: String,
    #[serde(flatten)]
    pub(crate) start: DeletionStart,
    /// The longest time between two retention checks of a broker, if all report it.
    pub(crate) check_interval_ms: Option<u64>,
    /// The group with the most unread records comes first.
    pub(crate) groups_behind: Vec<GroupLag>,
    /// Whether all commits and all log end offsets are known.
    pub(crate) groups_complete: bool,
}

/// The earliest moment at which Kafka deletes by the new limits, soonest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(tag = "begins", rename_all = "snake_case")]
pub(crate) enum DeletionStart {
    /// Some records are past a limit already.
    NextCheck,
    /// The topic becomes compacted, or is compacted sooner. The log cleaner has no schedule.
    NextCompaction,
    /// A leader did not report the age or the size of a partition, or a broker did not report a limit.
    Unknown,
    /// The oldest record expires after this time, or the largest partition reaches its limit after this growth.
    Later { after_ms: Option<u64>, after_bytes: Option<u64> },
}

/// A consumer group that has not read a topic to its end.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GroupLag {
    pub(crate) group: String,
    /// The unread offsets in all partitions.
    pub(crate) lag: u64,
}
