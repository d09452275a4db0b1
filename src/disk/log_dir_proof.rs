//! Decides whether a directory is provably a log dir. krescue changes no other one.
//!
//! A configuration can name any directory, and the broker's user may be able to edit it. Names such as `backup-1` or
//! `1.log` prove nothing, although Kafka would take them for a partition and a segment.

use std::path::Path;

use super::error::DiskError;
use super::log_dir::LogDirListing;
use super::storage::Storage;
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, CLEANER_CHECKPOINT, HIGH_WATERMARK_CHECKPOINT, LEADER_EPOCH_CHECKPOINT,
    LOG_START_CHECKPOINT, META_PROPERTIES, PARTITION_METADATA, RECOVERY_POINT_CHECKPOINT,
};

/// The names that only Kafka creates in a log dir. The first one is almost always there.
const LOG_DIR_NAMES: [&str; 7] = [
    META_PROPERTIES,
    RECOVERY_POINT_CHECKPOINT,
    HIGH_WATERMARK_CHECKPOINT,
    LOG_START_CHECKPOINT,
    CLEANER_CHECKPOINT,
    CLEAN_SHUTDOWN_MARKER,
    "__cluster_metadata-0",
];
/// The same for a partition dir.
const PARTITION_NAMES: [&str; 2] = [PARTITION_METADATA, LEADER_EPOCH_CHECKPOINT];

/// The next step for a directory that is not provably a log dir.
pub(crate) const CHECK_LOG_DIRS: &str = "Check log.dirs, and that the volume is mounted.";

/// Who has named a directory as a log dir.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NamedBy {
    /// The directory needs one of the files that Kafka keeps beside the partitions.
    Configuration,
    /// A folder with a copy of a partition is enough.
    Operator,
}

/// Checks whether Kafka's own files prove that `dir` is a log dir. An error proves nothing either way.
pub(crate) fn is_log_dir(storage: &dyn Storage, dir: &Path, named_by: NamedBy) -> Result<bool, DiskError> {
    if has_any(storage, dir, &LOG_DIR_NAMES)? {
        return Ok(true);
    }
    if named_by == NamedBy::Operator {
        let listing = LogDirListing::read(storage, dir)?;
        for partition in listing.sub_dirs().filter(|sub_dir| sub_dir.parsed.partition().is_some()) {
            if has_any(storage, &dir.join(partition.name), &PARTITION_NAMES)? {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Returns why `dir` gets no change, without a final period.
pub(crate) fn not_a_log_dir_text(dir: &Path) -> String {
    format!(
        "{} has neither {META_PROPERTIES} nor a checkpoint of Kafka, so krescue does not take it for a log dir and \
         changes nothing in it",
        dir.display()
    )
}

fn has_any(storage: &dyn Storage, dir: &Path, names: &[&str]) -> Result<bool, DiskError> {
    let mut failure = None;
    for name in names {
        match storage.stat(&dir.join(name)) {
            Ok(_) => return Ok(true),
            Err(error) if error.is_not_found() => {}
            Err(error) if error.is_hang() => return Err(error),
            Err(error) => failure = Some(error),
        }
    }
    failure.map_or(Ok(false), Err)
}
