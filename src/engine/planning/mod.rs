//! Builds plans: finds the partitions, runs the recovery state machine on each, and combines the results by log dir.
//! Nothing in a log dir is changed.

pub(in crate::engine) mod bad_sectors;
mod cleanup_choice;
pub(in crate::engine) mod cleanup_compaction;
mod cleanup_findings;
pub(in crate::engine) mod cleanup_held;
pub(crate) mod cleanup_job;
pub(in crate::engine) mod cleanup_log;
mod cleanup_roll;
mod cleanup_uploaded;
pub(in crate::engine) mod cleanup_ways;
pub(in crate::engine) mod dir_plan;
pub(in crate::engine) mod discover;
pub(in crate::engine) mod evacuation;
pub(in crate::engine) mod index_repair;
mod log_changes;
pub(in crate::engine) mod log_damage;
pub(in crate::engine) mod log_driver;
pub(in crate::engine) mod log_finish;
mod log_planner;
mod log_routine;
mod log_scans;
pub(in crate::engine) mod log_structure;
pub(in crate::engine) mod log_target;
pub(in crate::engine) mod log_verify;
mod obstacles;
pub(crate) mod plan_job;
pub(crate) mod plan_spec;
mod relocation_checkpoints;
pub(crate) mod relocation_job;
pub(in crate::engine) mod reuse;
pub(in crate::engine) mod salvage;
pub(in crate::engine) mod scan_cache;
pub(in crate::engine) mod scan_job;
pub(in crate::engine) mod truncation_dir_plan;
pub(in crate::engine) mod undo_plan;
