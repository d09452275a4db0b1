//! Watches a Kafka startup from outside the process: its progress, its recovery threads and the time left.

mod attempts;
mod catch_up;
mod changes;
mod cpu_sharing;
mod dir_meter;
mod dir_reports;
mod estimator;
mod event_source;
mod first_pass;
mod gauges;
mod inference;
mod inferred_partitions;
mod log_bytes;
mod log_file;
mod meter;
mod open_files;
mod poll_interval;
pub(crate) mod report;
mod threads;
mod truncated_bytes;
mod watch;

pub(crate) use attempts::{Attempt, History};
pub(crate) use catch_up::CatchUp;
pub(crate) use estimator::TimeEstimate;
pub(crate) use event_source::EventSource;
pub(crate) use first_pass::FirstPass;
pub(crate) use inference::{InferenceSources, InferredBoot};
pub(crate) use inferred_partitions::LoadedDir;
pub(crate) use log_bytes::{LogBytes, SegmentBytes, reads_per_byte};
pub(crate) use log_file::{log_file_of, server_log_of};
pub(crate) use open_files::{is_listening, listening_here};
pub(crate) use poll_interval::PollInterval;
pub(crate) use report::{BootProgress, BootReport, BootSource, DirReport, WorkReport};
pub(crate) use threads::ProcessIdentity;
pub(crate) use watch::{BootSources, BootWatch, Origin, SETTLE};
