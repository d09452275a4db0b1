//! Watches a Kafka startup from outside the process: its progress, its recovery threads and the time left.

pub(super) mod attempts;
mod changes;
mod dir_reports;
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
pub(crate) use inference::{InferredStartup, LoadedDir};
pub(crate) use log_bytes::{LogBytes, SegmentToRecover, reads_per_byte};
pub(crate) use log_file::{log_file_of, server_log_of};
pub(crate) use open_files::{is_listening, listening_here};
pub(crate) use report::{CatchUp, DirReport, FirstPass, ProgressSource, RecoveryProgress, StartupReport, WorkReport};
pub(crate) use threads::ProcessIdentity;
pub(crate) use watch::{LogOrigin, SETTLE, StartupWatch};
