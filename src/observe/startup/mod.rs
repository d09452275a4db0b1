//! Watches a Kafka startup from outside the process: its progress, its recovery threads and the time left.

pub(super) mod attempts;
mod changes;
mod estimator;
mod event_source;
mod inference;
mod log_bytes;
mod log_file;
mod meter;
mod open_files;
pub(crate) mod report;
mod threads;
mod watch;

pub(crate) use attempts::{StartupAttempt, StartupHistory};
pub(crate) use estimator::TimeEstimate;
pub(crate) use event_source::EventSource;
pub(crate) use inference::{DirToLoad, InferredStartup};
pub(crate) use log_bytes::{PartitionToRecover, SegmentToRecover, reads_per_byte};
pub(crate) use log_file::{server_log_of, server_log_or_stdout_of};
pub(crate) use open_files::{is_listening, local_listening_addresses};
pub(crate) use report::{
    DirReport, FirstRetentionPass, IsrCatchUp, ProgressSource, RecoveryProgress, RecoveryThreadReport, StartupReport,
};
pub(crate) use threads::ProcessIdentity;
pub(crate) use watch::{LINGER_TIME, LogOrigin, StartupWatch};
