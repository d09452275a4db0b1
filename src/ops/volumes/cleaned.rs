//! Reads how far the log cleaner has compacted the busy replicas of a volume, and what it has kept.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::path::{Path, PathBuf};

use super::load::ListedVolume;
use crate::disk::{Storage, map_while_waiting};
use crate::engine::{read_cleaner_checkpoint, read_kept_share};
use crate::host::Host;
use crate::ops::retention::compaction::{MAX_KEY_SAMPLES, sample_keys};
use crate::plan::volumes::{Cause, CleanerProgress, Projection, ReplicaLoad};
use crate::terms::{Offset, Order};

/// This many replicas of a topic are sampled, the busiest first. The others are taken to be like the last of them.
const MAX_SAMPLED: usize = 4;
/// The keys of a topic are worth a sample if it takes one part in this many of its volume.
const NOTABLE_DIVISOR: u64 = 100;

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
            read_kept_share(disk, &replica.path, &segment_sizes(replica), *first_dirty)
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

/// Corrects the cleaner's history by a sample of the keys, if the largest compacted topics may fill the volume.
pub(super) fn add_key_samples(volume: &mut ListedVolume, host: &Host) {
    let load = &mut volume.load;
    let least = load.space.total / NOTABLE_DIVISOR;
    let mut sizes: BTreeMap<Cause, u64> = BTreeMap::new();
    for replica in load.busiest().into_iter().filter(|replica| replica.limits.is_some_and(|limits| limits.is_compacted))
    {
        *sizes.entry(replica.cause.clone()).or_default() += replica.log_bytes();
    }
    let mut topics: Vec<_> = sizes.into_iter().filter(|(_, bytes)| *bytes >= least).collect();
    if topics.is_empty() || !Projection::of(load).depends_on_cleaner() {
        return;
    }
    topics.order_by_key(|(_, bytes)| Reverse(*bytes));
    for (topic, _) in topics.into_iter().take(MAX_KEY_SAMPLES) {
        let replicas: Vec<_> = load.replicas_mut().filter(|replica| replica.cause == topic).collect();
        let largest = replicas.iter().max_by_key(|replica| replica.log_bytes());
        let first_dirty = |replica: &ReplicaLoad| replica.cleaned.map(|cleaned| cleaned.first_dirty);
        let sample =
            largest.and_then(|replica| sample_keys(host, &replica.path, &segment_sizes(replica), first_dirty(replica)));
        let Some(sample) = sample else { continue };
        for replica in replicas {
            let first_dirty = first_dirty(replica).unwrap_or(Offset(0));
            let kept = sample.correct(replica.cleaned.map(|cleaned| cleaned.kept));
            replica.cleaned = kept.map(|kept| CleanerProgress { first_dirty, kept });
        }
    }
}

fn segment_sizes(replica: &ReplicaLoad) -> Vec<(Offset, u64)> {
    replica.segments.iter().map(|segment| (Offset(segment.base_offset), segment.bytes)).collect()
}

/// Returns the first dirty offset of each partition dir.
fn checkpoint(disk: &dyn Storage, log_dir: &Path) -> Vec<(PathBuf, Offset)> {
    let entries = read_cleaner_checkpoint(disk, log_dir).into_entries();
    entries.map(|(partition, offset)| (log_dir.join(partition.to_string()), offset)).collect()
}
