//! Recognizes the `-stray` dirs that the cluster gave up on purpose. A stray can also be the last copy of a partition
//! that damaged metadata has forgotten. The current metadata cannot tell the two apart, so this compares the history in
//! the metadata log with the times of the files.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::replica_ends::read_topic_id;
use super::segment_file::read_epoch_checkpoint;
use crate::disk::Storage;
use crate::format::file_name::{DirName, PARTITION_METADATA, PartitionFile};
use crate::metadata::inspection::ReadableRecords;
use crate::terms::{TopicPartition, Uuid, limits};

/// Returns the names of the strays that were reassigned away from `broker` after their last write, or whose topic's
/// deletion has expired from the log.
///
/// A topic that the metadata does not know counts as deleted only under two conditions. It was created before the
/// oldest record of the metadata log, which rules out that it was lost with the log's end. And the metadata knows
/// another partition that was created here before the stray's last write, which rules out a reformatted cluster.
pub(crate) fn find_obsolete_strays(
    storage: &dyn Storage,
    records: &ReadableRecords,
    log_dirs: &[PathBuf],
    broker: i32,
) -> BTreeSet<String> {
    let has_history = records.history_begins_at.is_some() || !records.reassignments.is_empty();
    // The history proves nothing if the metadata log has lost records, or has one that krescue does not know.
    if !has_history || !records.is_gapless_metadata() || records.unknown_record.is_some() {
        return BTreeSet::new();
    }
    let creation_time_ns = |dir: &Path| Some(storage.stat(&dir.join(PARTITION_METADATA)).ok()?.mtime_ns);
    let is_in_metadata = |id: Uuid| records.image.topic_name(id).is_some();
    let mut strays = Vec::new();
    let mut partitions_by_age = BTreeSet::new();
    for log_dir in log_dirs {
        for entry in storage.list(log_dir).into_iter().flatten() {
            let dir = log_dir.join(&entry.name);
            match DirName::parse(&entry.name) {
                DirName::Stray(stray) => strays.push((entry.name, stray.partition, dir)),
                DirName::Normal(_) => partitions_by_age.extend(creation_time_ns(&dir).map(|time| (time, dir))),
                _ => {}
            }
        }
    }
    let oldest_current =
        partitions_by_age.iter().find(|(_, dir)| read_topic_id(storage, dir).is_some_and(is_in_metadata));
    let name_if_obsolete = |(name, partition, dir): (String, i32, PathBuf)| {
        let id = read_topic_id(storage, &dir)?;
        let stray_created_ns = creation_time_ns(&dir)?;
        let files = storage.list(&dir).ok()?;
        let segments = files.iter().filter(|file| file.stat.len > 0 && PartitionFile::parse(&file.name).is_log());
        let last_write_ns = segments.map(|file| file.stat.mtime_ns).fold(stray_created_ns, i64::max);
        let is_obsolete = if let Some(topic) = records.image.topic_name(id) {
            let current_epoch = records.image.partition(&TopicPartition::new(topic, partition))?.leader_epoch.0;
            // The stray is obsolete if a reassignment without this broker came after its last write. Its last leader
            // epoch shows that if it has one, because a startup that trims a segment changes its time but adds no
            // epoch.
            let epochs = read_epoch_checkpoint(storage, &dir, limits::SMALL_FILE).unwrap_or_default();
            let last_epoch = epochs.last().map(|entry| entry.epoch.0);
            let written_ns = if last_epoch.is_some() { stray_created_ns } else { last_write_ns };
            records.reassignments.get(&(id, partition))?.iter().any(|change| {
                let is_later = written_ns / 1_000_000 < change.time.0
                    && last_epoch.is_none_or(|last| last < current_epoch.saturating_sub(change.elections_since));
                is_later && !change.replicas.contains(&broker)
            })
        } else {
            let predates_metadata_log = stray_created_ns / 1_000_000 < records.history_begins_at?.0;
            predates_metadata_log && oldest_current.map(|(created_ns, _)| *created_ns)? <= last_write_ns
        };
        is_obsolete.then_some(name)
    };
    strays.into_iter().filter_map(name_if_obsolete).collect()
}
