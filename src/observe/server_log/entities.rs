//! Partitions and segments as the server log describes them.

use serde::{Deserialize, Serialize};

use crate::terms::{Offset, TopicPartition};

/// A partition that Kafka loaded at startup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadedLog {
    /// Its partition dir, as a path.
    pub path: String,
    pub partition: TopicPartition,
    pub segments: u64,
    /// Its log end offset after loading.
    pub log_end_offset: Offset,
    pub took_ms: u64,
}

/// A segment that recovery deletes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RemovedSegment {
    pub base_offset: Offset,
    pub bytes: u64,
}
