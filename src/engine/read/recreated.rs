//! Reads what shows that checkpointed high watermarks belong to a deleted topic of the same name.

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};

use super::dir_facts::read_whole;
use crate::disk::{LogDirListing, Storage};
use crate::format::file_name::{
    DirName, HIGH_WATERMARK_CHECKPOINT, META_PROPERTIES, PARTITION_METADATA, RECOVERY_POINT_CHECKPOINT,
};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::plan::recreated::{CurrentDir, PartitionPast, has_times_of_copy};
use crate::terms::{Timestamp, TopicPartition};

const MAX_META_BYTES: u64 = 64 << 10;

/// Returns the partitions whose dirs were deleted and created again after the high watermarks were checkpointed.
pub(in crate::engine) fn superseded_watermarks(
    storage: &dyn Storage,
    log_dir: &LogDirListing,
    recovery_points: &OffsetCheckpoint,
    recreated: &BTreeMap<String, Timestamp>,
) -> BTreeSet<TopicPartition> {
    let [written, flushed] =
        [HIGH_WATERMARK_CHECKPOINT, RECOVERY_POINT_CHECKPOINT].map(|name| log_dir.file(name).map(|file| file.mtime_ns));
    let deleted = log_dir.sub_dirs().filter_map(|sub_dir| match sub_dir.parsed {
        DirName::Delete(partition) => Some(partition),
        _ => None,
    });
    let deleted: BTreeSet<_> = deleted.collect();
    let is_copy = LazyCell::new(|| {
        let bytes = read_whole(storage, &log_dir.path.join(META_PROPERTIES), MAX_META_BYTES).ok()?;
        has_times_of_copy(&bytes, log_dir.file(META_PROPERTIES)?.mtime_ns, written?)
    });
    let newer = log_dir.sub_dirs().filter_map(|sub_dir| {
        let is_moving_in = matches!(sub_dir.parsed, DirName::Future(_));
        let (DirName::Normal(partition) | DirName::Future(partition)) = sub_dir.parsed else {
            return None;
        };
        let past = PartitionPast {
            checkpointed_at: written,
            dropped_at: if recovery_points.get(&partition).is_none() { flushed } else { None },
            has_deleted_dir: deleted.contains(&partition),
            is_moving_in,
            recreated_at: recreated.get(&*partition.topic).copied(),
        };
        let current = || {
            let dir = log_dir.path.join(sub_dir.name);
            let created = storage.stat(&dir.join(PARTITION_METADATA)).or_else(|_| storage.stat(&dir));
            Some(CurrentDir::CreatedAt(created.ok()?.mtime_ns))
        };
        past.is_of_deleted_dir(current, || *is_copy == Some(true)).then_some(partition)
    });
    newer.collect()
}
