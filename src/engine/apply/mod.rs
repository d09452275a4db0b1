//! Applies a stored plan: the checks before the first step, the steps of each partition, then each log dir's
//! checkpoints and marker.

pub(in crate::engine) mod apply_log;
pub(in crate::engine) mod checks;
pub(in crate::engine) mod dir_files;
pub(in crate::engine) mod dir_progress;
mod evacuation;
mod interrupted;
mod journaled;
mod log_backup;
pub(in crate::engine) mod log_failure;
pub(in crate::engine) mod log_progress;
pub(in crate::engine) mod metadata_log;
mod meter;
pub(in crate::engine) mod obstacles;
pub(in crate::engine) mod permission;
mod pieces;
pub(in crate::engine) mod recheck;
pub(in crate::engine) mod relocation;
pub(in crate::engine) mod repair;
pub(in crate::engine) mod run;
pub(in crate::engine) mod salvage;
pub(in crate::engine) mod space;
pub(in crate::engine) mod staging_dir;
pub(in crate::engine) mod stamps;
pub(in crate::engine) mod unchanged;
