//! Predicts what Kafka's retention does with each segment of a log, and why.
//!
//! [`plan_retention`] takes the on-disk [`LogFacts`] and the configured [`RetentionLimits`]. For every segment it
//! returns a verdict, its reason, the margin to each limit, and the time of the next change. "Deleted" means by a
//! retention pass at the given time, under the given limits.
//!
//! The rules and their order follow `UnifiedLog.deleteOldSegments`: log start offset, then size, then time. Each rule
//! starts at the oldest segment and stops at the first that it keeps. A segment that extends past the high watermark is
//! never deleted. Compaction follows `LogCleanerManager`.

pub(crate) mod compacted_size;
mod evaluate;
mod facts;
pub(crate) mod host;
pub(crate) mod kept_share;
mod limits;
pub(crate) mod surprise;
pub(crate) mod uploads;
mod verdict;

pub(crate) use evaluate::CompactionFacts;
pub(crate) use facts::{CheckpointTimes, OpenTransaction, StaleSegment, StaleSegmentKind};
pub(crate) use host::{CleanerGaveUp, TopicBudget, TopicPlacement, TopicRetention};
pub(crate) use limits::{
    PolicyEvidence, RetentionEvidence, cleaner_map_keys, is_internal, parse_retention_bytes, parse_retention_ms,
};
pub(crate) use verdict::{DirtyPart, LogRetention, RetentionTotals, SegmentAmount, SegmentRetention};

pub use evaluate::plan_retention;
pub use facts::{FactSources, HighWatermark, LogFacts, LogRole, SegmentFacts, TimeSource};
pub use host::{HostRetention, RetainedLog, WhatIfScope};
pub use limits::{BrokerRules, RetentionLimits, WhatIf};
pub use verdict::{RetentionReason, RetentionVerdict};
