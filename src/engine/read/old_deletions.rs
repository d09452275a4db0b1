//! Recognizes the stray dirs of topics whose deletion has expired from the metadata log.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::follower_logs::topic_id;
use crate::cluster::inspection::ReadableRecords;
use crate::disk::Storage;
use crate::format::file_name::{DirName, PARTITION_METADATA, PartitionFile};
use crate::terms::Uuid;

/// Returns the ids of those topics.
///
/// Such a topic was created before the oldest snapshot, unlike one that was lost with the log's end. And the metadata
/// knows another partition that was here in the topic's lifetime, unlike metadata that began again from nothing.
pub(crate) fn old_deletions(
    storage: &dyn Storage,
    records: &ReadableRecords,
    log_dirs: &[PathBuf],
) -> BTreeSet<Uuid> {
    let is_reliable = records.is_whole() && records.unknown_record.is_none();
    let Some(expired_until) = records.expired_until.filter(|_| is_reliable) else {
        return BTreeSet::new();
    };
    let created = |dir: &Path| Some(storage.stat(&dir.join(PARTITION_METADATA)).ok()?.mtime_ns);
    let is_known = |id: Uuid| records.image.topic_name(id).is_some();
    let (mut strays, mut live) = (Vec::new(), BTreeSet::new());
    for log_dir in log_dirs {
        for entry in storage.list(log_dir).into_iter().flatten() {
            let dir = log_dir.join(&entry.name);
            match DirName::parse(&entry.name) {
                DirName::Stray(_) => strays.push(dir),
                DirName::Normal(_) => live.extend(created(&dir).map(|time| (time, dir))),
                _ => {}
            }
        }
    }
    let oldest_known = live
        .iter()
        .find(|(_, dir)| topic_id(storage, dir).is_some_and(is_known));
    let deleted_id = |dir: &PathBuf| {
        let id = topic_id(storage, dir).filter(|it| !is_known(*it))?;
        let (began, files) = (created(dir)?, storage.list(dir).ok()?);
        let segments = files
            .iter()
            .filter(|it| it.stat.len > 0 && PartitionFile::parse(&it.name).is_log());
        let last_write = segments.map(|it| it.stat.mtime_ns).fold(began, i64::max);
        (began / 1_000_000 < expired_until.0 && oldest_known?.0 <= last_write).then_some(id)
    };
    strays.iter().filter_map(deleted_id).collect()
}
