//! Applies a stored plan: the checks before the first step, the steps of each partition, then each log dir's
//! checkpoints and marker.
//!
//! No job changes Kafka's files in a log dir that a broker serves, or empties a segment after an I/O error. None leaves
//! a half-written file under its final name. Only a metadata repair changes the contents of the metadata log.
//!
//! Deleting or replacing a link leaves its target alone. Undo restores a link to a file, and an empty directory for a
//! link to a directory. Copies keep their owner, mode, holes and ACLs. A program loses its set-user-id and set-group-id
//! bits.

mod changed_files;
pub(in crate::engine) mod checks;
mod cleanup;
pub(in crate::engine) mod compaction;
pub(in crate::engine) mod dir_files;
mod evacuation;
pub(in crate::engine) mod failure;
pub(in crate::engine) mod metadata_log;
pub(in crate::engine) mod partition;
pub(in crate::engine) mod relocation;
pub(in crate::engine) mod repair;
pub(in crate::engine) mod resume;
pub(crate) mod run;
pub(in crate::engine) mod salvage;
pub(in crate::engine) mod space;
pub(in crate::engine) mod stamps;
