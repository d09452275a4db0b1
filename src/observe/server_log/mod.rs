//! Follows a broker's server log: splits lines of any layout, parses them into events, and folds the events into
//! startups.

mod cause_kind;
mod cleaner;
mod cluster_id;
pub(crate) mod entries;
mod event;
pub(crate) mod exception;
mod failed_start;
mod failure;
mod files;
pub(super) mod journal;
mod last_run;
mod layout;
pub(crate) mod line;
mod losses;
mod reader;
mod source;
mod startup;
mod symptoms;

pub(crate) use cause_kind::{ErrorCauseKind, ErrorSignature, is_about_failed_dir, paths_in};
pub(crate) use cleaner::CleanerLog;
pub(crate) use cluster_id::LoggedClusterId;
pub(crate) use event::{LOADING_FAULT_PREFIX, RemovedSegment, announces_exit};
pub(crate) use failed_start::{ContainerExit, FailedStart, last_output_time};
pub(crate) use failure::{errors_in, is_hang};
pub(crate) use files::FileTail;
pub(crate) use last_run::{LastRun, ProcessEnd};
pub(crate) use line::{LineTime, LogLevel};
pub(crate) use losses::{LoggedCreation, LoggedLoss, LoggedLossCause, logged_follower_truncations};
pub(crate) use source::LogSource;
pub(crate) use startup::{FinishedPartition, LoggedProblem, RecoveringPartition, StartupPhase, StrayFilter};
pub(crate) use symptoms::{
    ConnectFailure, DirFailure, FailedFetches, LoggedError, RefusedWrites, Symptoms, dir_failures,
};

pub use event::StartupEvent;
pub use reader::{ServerLogReader, TimedEvent};
pub use startup::{LoggedStartup, LoggedStartups, StartupEnd};
