//! Reads log dirs: checkpoints, metadata and other small files, and segments through the parsers in [`crate::log`].

pub(in crate::engine) mod dir_facts;
pub(in crate::engine) mod evidence;
pub(in crate::engine) mod file_bytes;
pub(in crate::engine) mod file_metadata;
pub(in crate::engine) mod gaps;
pub(in crate::engine) mod log_end;
pub(in crate::engine) mod log_reader;
pub(crate) mod metadata_dir;
pub(in crate::engine) mod obsolete_strays;
pub(in crate::engine) mod patched;
pub(in crate::engine) mod process_crash;
pub(in crate::engine) mod remote_logs;
pub(in crate::engine) mod replica_ends;
pub(in crate::engine) mod segment_file;
pub(in crate::engine) mod startup_facts;
pub(in crate::engine) mod txn_indexes;
