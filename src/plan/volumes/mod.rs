//! Analyzes the volumes of a broker's log dirs: their state, usage, growth rate and time until full.
//!
//! [`VolumeFacts`] holds the measurements, and [`VolumeReport::of`] interprets them. Kafka's usage is counted in
//! allocated bytes, because preallocated indexes look large but occupy little space.
//!
//! The forecast goes from a `VolumeLoad`, through the `Trace` and the `Rate` of each source, to one `Projection`.
//! The same traces give the `Past`.

mod brokers;
mod cleaner;
mod cleaner_change;
mod curve;
mod facts;
mod fit;
mod forecast;
mod growth;
mod heading;
mod layout;
mod past;
mod pressure;
mod projection;
mod rate;
mod replica_load;
mod report;
mod samples;
mod size_limit;
mod source;
mod source_log;
mod state;
mod trace;

pub(crate) use brokers::{BrokerSpace, MIN_KEPT_DIVISOR, ReportedDir};
pub(crate) use cleaner::{CleanerProgress, CleanerSettings};
pub(crate) use cleaner_change::{CLEANER_BACKOFF_MS, CleanerChange};
pub(crate) use curve::Curve;
pub use facts::VolumeFacts;
pub(crate) use facts::{
    DirProblem, DirUsage, FileUsage, ForeignEntry, LogUsage, MIN_PREALLOCATED, OpenDeletedFiles, SpaceFacts, Written,
};
pub(crate) use fit::{Fit, FitTopic, GOAL_PERCENT, OrdinaryGrowth, Protection, TopicChoices, size_for};
pub(crate) use forecast::{Forecast, Outlook};
pub(crate) use growth::{Growth, GrowthSource, SegmentTimes, UsedSample, WINDOWS_MS, growth};
pub(crate) use heading::{Heading, SegmentSaving};
pub(crate) use layout::{Horizon, Layout, RESCUE_SECONDS, ReplicaMove, WEEK_SECONDS, move_limit};
pub(crate) use past::Past;
pub(crate) use pressure::{Cause, HeldFiles, NEARLY_FULL, Pressure, SOON_SECONDS, Share};
pub(crate) use projection::{Change, Projection};
pub(crate) use rate::is_proved_by;
pub(crate) use replica_load::{
    MIN_WRITING_MS, QUOTA_EFFECT_SECONDS, Quota, RecordTimes, ReplicaLoad, Replication, SizeLimits, VolumeLoad,
};
pub use report::VolumeReport;
pub(crate) use report::VolumeRow;
pub(crate) use samples::{FolderSample, Sizes, VolumeSamples};
pub(crate) use size_limit::{SizeLimit, rounded_bytes};
pub(crate) use state::DirState;
pub(crate) use trace::{Trace, float, whole};

#[cfg(test)]
#[path = "../../../tests/projection/mod.rs"]
mod tests;
