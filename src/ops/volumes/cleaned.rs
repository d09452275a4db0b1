//! Reads how far the log cleaner has compacted the busy replicas of a volume, and what it has kept.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use super::load::ListedVolume;
use crate::disk::{Storage, map_while_waiting};
use crate::engine::{read_cleaner_checkpoint, read_kept_share};
use crate::plan::volumes::{Cause, CleanerProgress, ReplicaLoad};
use crate::terms::Offset;

/// This many replicas of a topic are sampled, the busiest first. The others are taken to be like the last of them.
const MAX_SAMPLED: usize = 4;

pub(super) fn add_cleaner_progress(volume: &mut ListedVolume, disk: &dyn Storage) {
    let is_compacted = |replica: &&mut ReplicaLoad| replica.limits.is_some_and(|limits| limits.is_compacted);
    let mut replicas = volume.load.busiest();
    replicas.retain(is_compacted);
    let log_dirs: BTreeSet<&Path> = replicas.iter().filter_map(|replica| replica.path.parent()).collect();
    let first_dirty: HashMap<PathBuf, Offset> = log_dirs.into_iter().flat_map(|dir| checkpoint(disk, dir)).collect();

    let mut topics: BTreeMap<Cause, Vec<(&mut ReplicaLoad, Offset)>> = BTreeMap::new();
    for replica in replicas {
        if let Some(&offset) = first_dirty.get(&replica.path) {
            topics.entry(replica.cause.clone()).or_default().push((replica, offset));
        }
    }
    let topics: Vec<_> = topics.into_values().collect();
    let sampled = map_while_waiting(&topics, |replicas| {
        let read = |(replica, first_dirty): &(&mut ReplicaLoad, Offset)| {
            let segments: Vec<_> = replica.segments.iter().map(|it| (Offset(it.base_offset), it.bytes)).collect();
            read_kept_share(disk, &replica.path, &segments, *first_dirty)
        };
        replicas.iter().take(MAX_SAMPLED).map(read).collect::<Vec<_>>()
    });
    for (replicas, shares) in topics.into_iter().zip(sampled) {
        let last = shares.iter().flatten().next_back().copied();
        for (index, (replica, first_dirty)) in replicas.into_iter().enumerate() {
            let kept = shares.get(index).copied().unwrap_or(last);
            replica.cleaned = kept.map(|kept| CleanerProgress { first_dirty, kept });
        }
    }
}

/// Returns the first dirty offset of each partition dir.
fn checkpoint(disk: &dyn Storage, log_dir: &Path) -> Vec<(PathBuf, Offset)> {
    let entries = read_cleaner_checkpoint(disk, log_dir).into_entries();
    entries.map(|(partition, offset)| (log_dir.join(partition.to_string()), offset)).collect()
}
