//! Reads what a stopped broker's replicas will report to their leaders: log end offsets, leader epochs and high
//! watermarks. Only a few bytes of each partition are read.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::dir_facts::{DirFacts, read_whole};
use super::log_end::offsets_of_dir;
use crate::disk::{DiskError, ReadOptions, Storage, WindowBuffer};
use crate::engine::planning::discover::same_dirs;
use crate::format::clean_shutdown::parse_broker_epoch;
use crate::format::file_name::{
    CLEAN_SHUTDOWN_MARKER, DirName, LEADER_EPOCH_CHECKPOINT, PARTITION_METADATA, PartitionFile,
};
use crate::format::leader_epoch_checkpoint;
use crate::format::partition_metadata::PartitionMetadata;
use crate::log::LeaderEpochs;
use crate::plan::copy_proof::ReplicaHistory;
use crate::plan::{FollowerLog, StopState};
use crate::terms::{Offset, TopicPartition, Uuid, limits};

/// A replica's state on disk, before Kafka has loaded it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ReplicaOnDisk {
    pub log_dir: PathBuf,
    /// The topic id; `None` if `partition.metadata` is missing or unusable.
    pub topic_id: Option<Uuid>,
    /// The offsets and epochs that the replica will report to its leader.
    pub log: FollowerLog,
    /// Whether Kafka will recover the replica at startup, which may lower its log end offset.
    pub is_recovered: bool,
}

/// Reads the current replicas in the log dirs without changing anything. Unreadable ones are left out.
pub(crate) fn read_follower_logs(
    storage: &dyn Storage,
    log_dirs: &[PathBuf],
) -> BTreeMap<TopicPartition, ReplicaOnDisk> {
    let same = same_dirs(log_dirs);
    let mut found = BTreeMap::new();
    let manner = ReadOptions::unlimited(true);
    let mut buffer = WindowBuffer::default();
    for (index, path) in log_dirs.iter().enumerate() {
        if same.contains_key(&index) {
            continue;
        }
        let Ok(facts) = DirFacts::read(storage, path) else {
            continue;
        };
        for sub_dir in facts.listing.sub_dirs() {
            let DirName::Normal(partition) = &sub_dir.parsed else {
                continue;
            };
            if sub_dir.parsed.is_cluster_metadata() || !sub_dir.is_utf8 {
                continue;
            }
            let dir = path.join(&sub_dir.name);
            let log_start = facts.log_starts.get(partition);
            let high_watermark = facts.high_watermarks.get(partition);
            if let Ok(Some(log)) = read_log(storage, &dir, log_start, high_watermark, manner, &mut buffer) {
                let held = ReplicaOnDisk {
                    log_dir: path.clone(),
                    topic_id: topic_id(storage, &dir),
                    log,
                    is_recovered: facts.stop == StopState::Unclean,
                };
                found.insert(partition.clone(), held);
            }
        }
    }
    found
}

/// Returns a reader of each replica's history. A replica that is unreadable, or in two log dirs, has none.
pub(crate) fn read_histories(
    storage: &dyn Storage,
    log_dirs: &[PathBuf],
) -> impl Fn(&TopicPartition) -> Option<ReplicaHistory> {
    let same = same_dirs(log_dirs);
    move |partition| {
        let distinct = (log_dirs.iter().enumerate()).filter(|(at, _)| !same.contains_key(at));
        let dirs = distinct.map(|(_, dir)| dir.join(partition.to_string()));
        let mut dirs = dirs.filter(|dir| storage.stat(dir).is_ok());
        let dir = dirs.next()?;
        if dirs.next().is_some() {
            return None;
        }
        let epochs = epochs(storage, &dir)?;
        let is_empty = epochs.latest().is_none()
            && (storage.list(&dir).ok()?.iter())
                .all(|file| file.stat.len == 0 || !PartitionFile::parse(&file.name).is_log());
        Some(ReplicaHistory { topic_id: topic_id(storage, &dir), epochs, is_empty })
    }
}

/// Reads the broker epoch in the clean shutdown marker of `log_dir`.
pub(crate) fn read_broker_epoch(storage: &dyn Storage, log_dir: &Path) -> Option<i64> {
    let bytes = read_whole(storage, &log_dir.join(CLEAN_SHUTDOWN_MARKER), limits::SMALL_FILE.bytes());
    parse_broker_epoch(&bytes.ok()?).filter(|epoch| *epoch >= 0)
}

/// Reads the leader epoch checkpoint; `None` if it is unreadable or malformed.
fn epochs(storage: &dyn Storage, dir: &Path) -> Option<LeaderEpochs> {
    let path = dir.join(LEADER_EPOCH_CHECKPOINT);
    let bytes = match read_whole(storage, &path, limits::LEADER_EPOCHS.bytes()) {
        Err(error) if error.is_not_found() => Vec::new(),
        read => read.ok()?,
    };
    Some(LeaderEpochs::new(leader_epoch_checkpoint::parse(&bytes).ok()?))
}

/// Reads the topic id of a partition dir.
pub(crate) fn topic_id(storage: &dyn Storage, dir: &Path) -> Option<Uuid> {
    let bytes = read_whole(storage, &dir.join(PARTITION_METADATA), limits::SMALL_FILE.bytes()).ok()?;
    Some(PartitionMetadata::parse(&bytes).ok()?.topic_id)
}

/// Reads one partition; `None` if its leader epoch checkpoint is unusable.
fn read_log(
    storage: &dyn Storage,
    dir: &Path,
    log_start: Option<Offset>,
    high_watermark: Option<Offset>,
    manner: ReadOptions<'_>,
    buffer: &mut WindowBuffer,
) -> Result<Option<FollowerLog>, DiskError> {
    let on_disk = offsets_of_dir(storage, dir, manner, buffer)?;
    let log_start = log_start.unwrap_or(on_disk.start).max(on_disk.start);
    let Some(mut epochs) = epochs(storage, dir) else {
        return Ok(None);
    };
    // Clamp the values as Kafka does at startup.
    let log_end = on_disk.end.max(log_start);
    epochs.truncate_from_end(log_end);
    epochs.truncate_from_start(log_start);
    Ok(Some(FollowerLog {
        log_start,
        log_end,
        epochs,
        high_watermark: high_watermark.map(|at| at.min(log_end).max(log_start)),
    }))
}
