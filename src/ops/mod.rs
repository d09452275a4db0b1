//! The use cases, each in one place: inspect a broker, make a plan, apply it.
//!
//! The command line and the dashboard both call this layer, and neither has a safety rule of its own. Nothing here
//! prints, prompts or uses a clap type. A feature has one folder.

pub(crate) mod admin;
pub(crate) mod check;
pub(crate) mod cleanup;
pub(crate) mod cluster;
pub(crate) mod deleted;
pub(crate) mod demo_folder;
pub(crate) mod diagnosis;
pub(crate) mod export;
#[cfg(feature = "testing")]
pub(crate) mod fuzzing;
pub(crate) mod leaders;
pub(crate) mod listing;
pub(crate) mod log_levels;
pub(crate) mod metadata;
pub(crate) mod mirror;
pub(crate) mod next_step;
pub(crate) mod offline;
pub(crate) mod preflight;
pub(crate) mod prescan;
pub(crate) mod quorum;
pub(crate) mod recording;
pub(crate) mod records;
pub(crate) mod rescue_pod;
pub(crate) mod retention;
pub(crate) mod scan;
pub(crate) mod service;
pub(crate) mod simulation;
pub(crate) mod startup;
pub(crate) mod state_dir;
pub(crate) mod status;
pub(crate) mod verify;
pub(crate) mod volumes;

pub(crate) use crate::context::{Context, DataOrigin, OpError, clock};

pub use crate::context::{ErrorCode, Exit};
