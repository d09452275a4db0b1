//! Analyzes the volumes of a broker's log dirs: their state, usage, growth rate and time until full.
//!
//! [`VolumeFacts`] holds the measurements, and [`VolumeReport::of`] interprets them. Kafka's usage is counted in
//! allocated bytes, because preallocated indexes look large but occupy little space.
//!
//! The forecast begins with a `VolumeLoad`, the measured replicas of a volume. Each *source* (a topic, a copy or other
//! files) gets a `Trace` of its past growth and a `Rate` of its future writes. A `Projection` adds those up.

mod brokers;
mod facts;
mod fit;
mod growth;
mod layout;
mod pressure;
mod projection;
mod rate;
mod replica_load;
mod report;
mod source;
mod source_log;

pub(crate) use brokers::{BrokerSpace, MIN_KEPT_DIVISOR, ReportedDir};
pub(crate) use facts::{
    DirProblem, DirUsage, FileUsage, ForeignEntry, LogUsage, MIN_PREALLOCATED, OpenDeletedFiles, SpaceFacts, Written,
};
pub(crate) use fit::{
    CLEANER_BACKOFF_MS, CleanerChange, FitTopic, GOAL_PERCENT, OrdinaryGrowth, ProtectionReason, SizeLimit,
    TimeLimitFit, TopicChoices, rounded_bytes, volume_size_for,
};
pub(crate) use growth::{
    FolderSample, GrowthSource, RecentGrowth, SegmentTimes, SizeHistory, UsedSample, VolumeGrowth, VolumeSamples,
    WINDOWS_MS,
};
pub(crate) use layout::{Horizon, RESCUE_SECONDS, VolumeLayout, VolumeMove, WEEK_SECONDS, move_limit};
pub(crate) use pressure::{HeldFiles, NEARLY_FULL, Pressure, SOON_SECONDS, Share, UsageCause};
pub(crate) use projection::{Curve, Heading, Projection, SegmentSaving, VolumeChange, VolumeForecast, VolumeOutlook};
pub(crate) use rate::{Trace, float, is_proved_by, whole};
pub(crate) use replica_load::{
    MIN_WRITING_MS, QUOTA_EFFECT_SECONDS, Quota, RecordTimes, ReplicaLoad, ReplicationState, SizeLimits, VolumeLoad,
};
pub(crate) use report::{LogDirState, VolumeRow};
pub(crate) use source_log::{CleanerProgress, CleanerSettings};

pub use facts::VolumeFacts;
pub use report::VolumeReport;

#[cfg(test)]
#[path = "../../../tests/projection/mod.rs"]
mod tests;
