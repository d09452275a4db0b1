//! What the checkpoints and the `-delete` dirs show about the past of a broker's partitions.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use super::facts::{LogDirFacts, StartupFacts};
use crate::format::file_name::{DirName, HIGH_WATERMARK_CHECKPOINT};
use crate::format::file_name::{META_PROPERTIES, RECOVERY_POINT_CHECKPOINT};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::plan::recreated::{CurrentDir, PartitionPast, has_times_of_copy};
use crate::terms::TopicPartition;

#[derive(Default)]
pub(crate) struct History {
    listed: BTreeSet<TopicPartition>,
    written: BTreeSet<TopicPartition>,
    /// The partitions in the high watermarks. The other checkpoints can keep the entry of a deleted partition.
    pub(crate) served: BTreeSet<TopicPartition>,
    /// Whether every log dir has its high watermarks, which list all of its partitions.
    is_complete: bool,
}

impl History {
    pub(crate) fn of(facts: &StartupFacts) -> Self {
        let mut history = Self { is_complete: true, ..Self::default() };
        for dir in facts.dirs.iter().filter(|dir| dir.has_logs) {
            let deleted = deleted_dirs(facts, dir);
            let points = recovery_points(dir);
            let written = |name: &str| dir.entry(name).map(|file| file.mtime_ns);
            let checkpointed_at = written(HIGH_WATERMARK_CHECKPOINT);
            let flushed_at = written(RECOVERY_POINT_CHECKPOINT);
            let is_copy =
                LazyCell::new(|| has_times_of_copy(dir.meta.bytes()?, written(META_PROPERTIES)?, checkpointed_at?));
            let mut has_watermarks = false;
            for file in &dir.checkpoints {
                let Some(Ok(checkpoint)) = file.file.bytes().map(OffsetCheckpoint::parse) else {
                    continue;
                };
                has_watermarks |= file.name == HIGH_WATERMARK_CHECKPOINT;
                for (partition, offset) in checkpoint.into_entries() {
                    let is_dropped = file.name == HIGH_WATERMARK_CHECKPOINT
                        && points.as_ref().is_some_and(|points| points.get(&partition).is_none());
                    let past = PartitionPast {
                        checkpointed_at,
                        dropped_at: if is_dropped { flushed_at } else { None },
                        has_deleted_dir: deleted.contains(&partition),
                        is_moving_in: false,
                        recreated_at: None,
                    };
                    // The rules ask only about partitions without records on disk.
                    if !past.is_of_deleted_dir(|| Some(CurrentDir::Absent), || *is_copy == Some(true)) {
                        history.written.extend((offset.0 > 0).then(|| partition.clone()));
                        history.served.extend((file.name == HIGH_WATERMARK_CHECKPOINT).then(|| partition.clone()));
                        history.listed.insert(partition);
                    }
                }
            }
            history.is_complete &= has_watermarks;
        }
        history
    }

    /// Checks whether a checkpoint has an offset above 0.
    pub(crate) fn had_records(&self, partition: &TopicPartition) -> bool {
        self.written.contains(partition)
    }

    /// Checks whether the broker did not have the partition at its last checkpoint.
    pub(crate) fn is_new(&self, partition: &TopicPartition) -> bool {
        self.is_complete && !self.listed.contains(partition)
    }
}

/// Returns the partitions with a `-delete` dir, unless that has the id of the current topic, as after a reassignment.
fn deleted_dirs<'a>(facts: &StartupFacts, dir: &'a LogDirFacts) -> BTreeSet<&'a TopicPartition> {
    let deleted = dir.logs().filter_map(|log| {
        let DirName::Delete(partition) = &log.parsed else {
            return None;
        };
        let topic = facts.image.as_ref().and_then(|image| image.topic(&partition.topic));
        topic.is_none_or(|topic| Some(topic.topic_id) != log.topic_id()).then_some(partition)
    });
    deleted.collect()
}

fn recovery_points(dir: &LogDirFacts) -> Option<OffsetCheckpoint> {
    let points = dir.checkpoints.iter().find(|checkpoint| checkpoint.name == RECOVERY_POINT_CHECKPOINT)?;
    OffsetCheckpoint::parse(points.file.bytes().filter(|bytes| !bytes.is_empty())?).ok()
}
