//! The forecast of the first retention pass after a startup.

use serde::{Deserialize, Serialize};

/// The segments that Kafka deletes 30 s after loading its partitions (`log.initial.task.delay.ms`), computed from the
/// files and the topic settings.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct FirstPass {
    pub segments: u64,
    /// Their size on the volume in bytes, including indexes.
    pub bytes: u64,
    /// The affected topics with the bytes that each loses, largest first.
    pub topics: Vec<(String, u64)>,
    /// The topics whose retention is unknown. The pass may delete more of them than the numbers above include.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unknown_topics: Vec<String>,
}

impl FirstPass {
    /// Checks whether the numbers cover every topic.
    pub(crate) fn is_complete(&self) -> bool {
        self.unknown_topics.is_empty()
    }
}
