//! Applies a stored plan: the checks before the first step, the steps of each partition, then each log dir's
//! checkpoints and marker.
//!
//! No job changes Kafka's files in a log dir that a broker serves, or empties a segment after an I/O error. None leaves
//! a half-written file under its final name. Only a metadata repair changes the contents of the metadata log.
//!
//! Deleting or replacing a link leaves its target alone. Undo restores a link to a file, and an empty directory for a
//! link to a directory. Copies keep their owner, mode, holes and ACLs. A program loses its set-user-id and set-group-id
//! bits.

pub(in crate::engine) mod apply_log;
mod changed_files;
pub(in crate::engine) mod checks;
mod compaction;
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
pub(crate) mod run;
pub(in crate::engine) mod salvage;
pub(in crate::engine) mod segment_swap;
pub(in crate::engine) mod space;
pub(in crate::engine) mod staging_dir;
pub(in crate::engine) mod stamps;
pub(in crate::engine) mod unchanged;
