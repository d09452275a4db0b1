//! Recognizes checkpointed high watermarks that belong to a deleted topic of the same name.

use std::collections::{BTreeMap, BTreeSet};

use super::dir_facts::read_whole;
use crate::disk::{LogDirListing, Storage};
use crate::format::file_name::{
    DirName, HIGH_WATERMARK_CHECKPOINT, META_PROPERTIES, PARTITION_METADATA, RECOVERY_POINT_CHECKPOINT,
};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::terms::{Timestamp, TopicPartition};

/// Returns the partitions that were deleted and created again after the high watermarks were checkpointed.
///
/// File times alone do not show that, because a copy changes them. A deletion leaves a `-delete` dir for a while, and
/// Kafka rewrites the `recovery_points` without the partition at once. A file time at which the metadata log has the topic
/// `recreated` is not from a copy either.
pub(in crate::engine) fn superseded_watermarks(
    storage: &dyn Storage,
    log_dir: &LogDirListing,
    recovery_points: &OffsetCheckpoint,
    recreated: &BTreeMap<String, Timestamp>,
) -> BTreeSet<TopicPartition> {
    /// A broker creates a new topic's dirs within this many ms.
    const CREATION_MS: u64 = 10_000;
    let [written, flushed] =
        [HIGH_WATERMARK_CHECKPOINT, RECOVERY_POINT_CHECKPOINT].map(|name| log_dir.file(name).map(|it| it.mtime_ns));
    let deleted = log_dir.sub_dirs().filter_map(|it| match it.parsed {
        DirName::Delete(partition) => Some(partition),
        _ => None,
    });
    let deleted: BTreeSet<_> = deleted.collect();
    let newer = log_dir.sub_dirs().filter_map(|it| {
        let (DirName::Normal(partition) | DirName::Future(partition)) = it.parsed else {
            return None;
        };
        let since = if deleted.contains(&partition) {
            written
        } else {
            flushed.filter(|_| flushed > written && recovery_points.get(&partition).is_none())
        };
        let recorded = recreated.get(&*partition.topic);
        if since.is_none() && recorded.is_none() {
            return None;
        }
        let dir = log_dir.path.join(it.name);
        let created = storage.stat(&dir.join(PARTITION_METADATA)).or_else(|_| storage.stat(&dir));
        let created = created.ok()?.mtime_ns;
        let is_by_kafka = recorded.is_some_and(|it| it.0.abs_diff(created / 1_000_000) <= CREATION_MS);
        let since = if is_by_kafka { written } else { since };
        (created > since?).then_some(partition)
    });
    let newer: BTreeSet<_> = newer.collect();
    if newer.is_empty() || has_times_of_copy(storage, log_dir) == Some(true) {
        return BTreeSet::new();
    }
    newer
}

/// Checks whether the file times show only the order in which the log dir was copied.
///
/// Kafka writes the local time into a comment of `meta.properties`. If the file has another time, a copy has set it.
fn has_times_of_copy(storage: &dyn Storage, log_dir: &LogDirListing) -> Option<bool> {
    /// Time zones differ by multiples of this many seconds.
    const ZONE_STEP: i64 = 900;
    /// How far the comment and the time of Kafka's own file can differ, in seconds.
    const TOLERANCE: i64 = 5;
    /// A checkpoint that is this many seconds newer was written after the copy.
    const LONGEST_COPY: i64 = 86_400;
    const MAX_BYTES: u64 = 64 << 10;
    let [modified, checkpointed] = [META_PROPERTIES, HIGH_WATERMARK_CHECKPOINT]
        .map(|name| log_dir.file(name).map(|it| it.mtime_ns / 1_000_000_000));
    let bytes = read_whole(storage, &log_dir.path.join(META_PROPERTIES), MAX_BYTES).ok()?;
    let text = String::from_utf8_lossy(&bytes);
    let comments = text.lines().filter(|it| it.starts_with('#'));
    let stated = comments.flat_map(str::split_whitespace).find_map(|word| {
        let (minute, second) = word.split_once(':')?.1.split_once(':')?;
        Some(60 * i64::from(minute.parse::<u8>().ok()?) + i64::from(second.parse::<u8>().ok()?))
    })?;
    let difference = (modified? - stated).rem_euclid(ZONE_STEP);
    let differs = difference.min(ZONE_STEP - difference) > TOLERANCE;
    Some(differs && checkpointed? - modified? < LONGEST_COPY)
}
