//! What the checkpoints and the `-delete` dirs show about the past of a broker's partitions.

use std::collections::BTreeSet;

use super::facts::{LogDirFacts, StartupFacts};
use crate::format::file_name::RECOVERY_POINT_CHECKPOINT;
use crate::format::file_name::{DirName, HIGH_WATERMARK_CHECKPOINT};
use crate::format::offset_checkpoint::OffsetCheckpoint;
use crate::terms::TopicPartition;

#[derive(Default)]
pub(crate) struct History {
    listed: BTreeSet<TopicPartition>,
    written: BTreeSet<TopicPartition>,
    /// Whether every log dir has its high watermarks, which list all of its partitions.
    is_complete: bool,
}

impl History {
    pub(crate) fn of(facts: &StartupFacts) -> Self {
        let mut history = Self { is_complete: true, ..Self::default() };
        for dir in facts.dirs.iter().filter(|it| it.has_logs) {
            let earlier = of_earlier_topics(facts, dir);
            let newer = newer_recovery_points(dir);
            let mut has_watermarks = false;
            for file in &dir.checkpoints {
                let Some(Ok(checkpoint)) = file.file.bytes().map(OffsetCheckpoint::parse) else {
                    continue;
                };
                has_watermarks |= file.name == HIGH_WATERMARK_CHECKPOINT;
                for (partition, offset) in checkpoint.into_entries() {
                    let was_deleted = file.name == HIGH_WATERMARK_CHECKPOINT
                        && newer.as_ref().is_some_and(|it| it.get(&partition).is_none());
                    if !was_deleted && !earlier.contains(&partition) {
                        history.written.extend((offset.0 > 0).then(|| partition.clone()));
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

/// Returns the partitions whose entries can be those of a deleted topic with the same name.
fn of_earlier_topics<'a>(facts: &StartupFacts, dir: &'a LogDirFacts) -> BTreeSet<&'a TopicPartition> {
    let deleted = dir.logs().filter_map(|log| {
        let DirName::Delete(partition) = &log.parsed else {
            return None;
        };
        let topic = facts.image.as_ref().and_then(|it| it.topic(&partition.topic));
        topic.is_none_or(|it| Some(it.topic_id) != log.topic_id()).then_some(partition)
    });
    deleted.collect()
}

/// Returns the recovery points if they are newer than the high watermarks. Kafka rewrites them when it deletes a partition.
fn newer_recovery_points(dir: &LogDirFacts) -> Option<OffsetCheckpoint> {
    let written = |name: &str| dir.entries.iter().find(|it| it.name == name).map(|it| it.mtime_ns);
    if written(RECOVERY_POINT_CHECKPOINT)? <= written(HIGH_WATERMARK_CHECKPOINT)? {
        return None;
    }
    let points = dir.checkpoints.iter().find(|it| it.name == RECOVERY_POINT_CHECKPOINT)?;
    OffsetCheckpoint::parse(points.file.bytes().filter(|it| !it.is_empty())?).ok()
}
