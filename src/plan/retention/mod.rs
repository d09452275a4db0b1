//! Predicts what Kafka's retention does with each segment of a log, and why.
//!
//! [`plan_retention`] takes the on-disk [`LogFacts`] and the configured [`RetentionLimits`]. For every segment it
//! returns a verdict, its reason, the margin to each limit, and the time of the next change. "Deleted" means by a
//! retention pass at the given time, under the given limits.
//!
//! The rules and their order follow `UnifiedLog.deleteOldSegments`: log start offset, then size, then time. Each rule
//! starts at the oldest segment and stops at the first that it keeps. A segment that extends past the high watermark is
//! never deleted. Compaction follows `LogCleanerManager`.

mod budget;
pub(crate) mod compacted_size;
mod compaction;
mod evaluate;
mod evidence;
mod facts;
mod host;
pub(crate) mod kept_share;
pub(crate) mod key_sample;
mod limits;
mod passes;
pub(crate) mod segment_size;
mod sources;
pub(crate) mod surprise;
mod totals;
pub(crate) mod uploads;
mod verdict;
mod what_if;

pub(crate) use budget::TopicBudget;
pub(crate) use compaction::{CompactionFacts, DirtyPart};
pub use evaluate::plan_retention;
pub(crate) use evidence::{PolicyEvidence, RetentionEvidence};
pub use facts::{HighWatermark, LogFacts, LogRole, SegmentFacts, TimeSource};
pub(crate) use facts::{OpenTransaction, StaleSegment, StaleSegmentKind};
pub(crate) use host::{CleanerGaveUp, Placement, TopicRetention};
pub use host::{HostRetention, RetainedLog, WhatIfScope};
pub use limits::{BrokerRules, RetentionLimits};
pub(crate) use limits::{cleaner_map_keys, is_internal};
pub(crate) use sources::CheckpointTimes;
pub use sources::FactSources;
pub(crate) use totals::{Amount, RetentionTotals};
pub(crate) use verdict::{LogRetention, SegmentRetention};
pub use verdict::{RetentionReason, RetentionVerdict};
pub use what_if::WhatIf;
pub(crate) use what_if::{parse_retention_bytes, parse_retention_ms};
