//! Plans a recovery or a truncation: finds the partitions, runs the recovery state machine on each, and combines the
//! results by log dir. Nothing in a log dir is changed.

pub(in crate::engine) mod bad_sectors;
pub(in crate::engine) mod dir_plan;
pub(in crate::engine) mod discover;
pub(in crate::engine) mod index_repair;
pub(in crate::engine) mod log_damage;
pub(in crate::engine) mod log_driver;
pub(in crate::engine) mod log_planner;
pub(in crate::engine) mod log_target;
pub(in crate::engine) mod log_verify;
pub(crate) mod plan_job;
pub(crate) mod plan_spec;
pub(in crate::engine) mod reuse;
pub(in crate::engine) mod scan_cache;
