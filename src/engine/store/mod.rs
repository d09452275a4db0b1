//! The data in the state dir: plans and their file contents, old values of cluster changes, known damage, stored
//! scans, and verify results.

pub(in crate::engine) mod backup_dirs;
pub(in crate::engine) mod cluster_store;
pub(in crate::engine) mod content_pack;
pub(in crate::engine) mod contents;
pub(in crate::engine) mod damage_store;
pub(crate) mod live_store;
mod log_row;
pub(in crate::engine) mod loss_store;
pub(in crate::engine) mod parallel;
mod plan_file;
pub(in crate::engine) mod plan_hash;
mod plan_outline;
pub(in crate::engine) mod plan_scan;
pub(in crate::engine) mod plan_store;
pub(in crate::engine) mod prune;
pub(in crate::engine) mod route_store;
pub(in crate::engine) mod scans;
pub(in crate::engine) mod skipped_store;
pub(in crate::engine) mod throttle_store;
pub(crate) mod verify_store;
