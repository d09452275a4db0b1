//! The topics of the listed partitions.

use std::sync::Arc;

use super::Logs;
use super::row::METADATA_LOG_DIR;
use crate::mirror::InternalTopic;
use crate::plan::parse_partition;

impl Logs {
    /// Returns the names of the topics, sorted.
    pub(crate) fn topics(&self) -> &Arc<Vec<String>> {
        &self.topics
    }

    /// Checks whether this broker holds a topic of MirrorMaker 2.
    pub(crate) fn has_mirror_topic(&self) -> bool {
        self.has_mirror_topic
    }

    pub(super) fn add_topic(&mut self, dir_name: &str) {
        if dir_name != METADATA_LOG_DIR
            && let Ok(partition) = parse_partition(dir_name)
            && let Err(at) = self.topics.binary_search(&partition.topic)
        {
            // Kafka Connect has the other internal topics without any mirror.
            self.has_mirror_topic |= partition.topic.starts_with("mm2-")
                || matches!(
                    InternalTopic::of(&partition.topic),
                    Some(InternalTopic::Checkpoints | InternalTopic::Heartbeats)
                );
            Arc::make_mut(&mut self.topics).insert(at, partition.topic);
        }
    }
}
