//! Carries the checkpoint entries of moved partitions from one log dir to another.

use std::collections::BTreeMap;

use crate::engine::read::dir_facts::DirFacts;
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::plan::{CheckpointEntry, MovedCheckpoints};
use crate::terms::{Offset, TopicPartition};

/// Returns the checkpoints of `dir` after `partitions` have arrived or left, or `None` if there are no such partitions.
///
/// An arriving partition comes with its source. A leaving one has none.
pub(super) fn moved_checkpoints(
    dir: &DirFacts,
    partitions: &[(&TopicPartition, Option<&DirFacts>)],
) -> Option<MovedCheckpoints> {
    let updated = |file: fn(&DirFacts) -> &OffsetCheckpoint| {
        let entries =
            partitions.iter().map(|&(partition, source)| (partition, source.and_then(|dir| file(dir).get(partition))));
        let differing = entries.filter(|(partition, offset)| *offset != file(dir).get(partition));
        let changes: BTreeMap<_, _> = differing.collect();
        (!changes.is_empty()).then(|| with_changes(file(dir), &changes))
    };
    (!partitions.is_empty()).then(|| MovedCheckpoints {
        recovery_points: updated(|dir| &dir.recovery_points),
        log_starts: updated(|dir| &dir.log_starts),
        high_watermarks: updated(|dir| &dir.high_watermarks),
        cleaner_offsets: updated(|dir| &dir.cleaner_offsets),
    })
}

/// Returns a checkpoint's entries, with those of `changes` replaced or removed.
fn with_changes(
    checkpoint: &OffsetCheckpoint,
    changes: &BTreeMap<&TopicPartition, Option<Offset>>,
) -> Vec<CheckpointEntry> {
    let kept = checkpoint.entries().iter();
    let kept = kept.filter(|(partition, _)| !changes.contains_key(partition));
    let added = changes.iter();
    let added = added.filter_map(|(&partition, &offset)| Some((partition.clone(), offset?)));
    kept.cloned().chain(added).map(|(topic_partition, offset)| CheckpointEntry { topic_partition, offset }).collect()
}
