//! Follows a broker's server log: splits lines of any layout, parses them into events, and folds the events into
//! startups.

mod boot;
pub(crate) mod cause;
mod cause_kind;
mod cleaner;
mod cluster_id;
mod dir_failure;
mod entities;
pub(crate) mod entries;
mod event;
mod excerpt;
mod failed_start;
mod failure;
#[cfg(feature = "tui")]
pub(crate) mod follower;
pub(super) mod journal;
mod last_run;
mod layout;
pub(crate) mod line;
mod loader_event;
mod losses;
mod metadata_log;
mod older_event;
mod problem;
mod reader;
mod registration;
mod rotated;
mod signature;
mod source;
mod symptoms;
mod tail;
mod truncations;
mod wait;

pub(crate) use boot::strays::StrayFilter;
pub use boot::{Boot, BootEnd, Boots};
pub(crate) use boot::{BootLog, BootPhase, DoneLog};
pub(crate) use cause_kind::{CauseKind, is_about_failed_dir, paths_in};
pub(crate) use cleaner::CleanerLog;
pub(crate) use cluster_id::LoggedClusterId;
pub(crate) use dir_failure::{DirFailure, dir_failures};
pub(crate) use entities::RemovedSegment;
pub use event::BootEvent;
pub(crate) use event::{LOADING_FAULT, announces_exit};
pub(crate) use failed_start::{ContainerExit, FailedStart, last_output_time};
pub(crate) use failure::{errors_in, is_hang};
pub(crate) use last_run::{LastRun, RunEnd};
pub(crate) use line::{Level, LineTime};
pub(crate) use losses::{LoggedCause, LoggedCreation, LoggedLoss};
pub(crate) use problem::BootProblem;
pub use reader::{LogReader, TimedEvent};
pub(crate) use signature::Signature;
pub(crate) use source::LogSource;
pub(crate) use symptoms::{ConnectFailure, FailedFetches, LoggedError, RefusedWrites, Symptoms};
pub(crate) use tail::Tail;
pub(crate) use truncations::logged_truncations;
