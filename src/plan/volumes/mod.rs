//! Analyzes the volumes of a broker's log dirs: their state, usage, growth rate and time until full.
//!
//! [`VolumeFacts`] holds the measurements, and [`VolumeReport::of`] interprets them. Kafka's usage is counted in
//! allocated bytes, because preallocated indexes look large but occupy little space.

mod facts;
mod forecast;
mod growth;
mod pressure;
mod replica_load;
mod report;
mod state;

pub use facts::{
    DirProblem, DirUsage, FileUsage, ForeignEntry, LogUsage, OpenDeletedFiles, SpaceFacts, VolumeFacts, Written,
};
pub(crate) use forecast::{BURST_PERIOD_S, Forecast, LoadMeter, MAX_FORECAST_S, MIN_MEASURED_MS};
pub use growth::{Growth, GrowthSource, SegmentTimes, UsedSample, WINDOWS_MS, growth};
pub(crate) use pressure::{Cause, NEARLY_FULL, Pressure, SOON_SECONDS, Share};
pub(crate) use replica_load::{ExpectedDeletion, ReplicaLoad, SizeLimits};
pub use report::{VolumeReport, VolumeRow};
pub use state::DirState;

#[doc(hidden)]
pub use crate::compat::plan::volumes::*;
