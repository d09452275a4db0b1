//! The target and the result of a truncation.
//!
//! `krescue truncate` leaves the same bytes as Kafka's `truncateTo` followed by a clean shutdown. The target must not
//! be below the log start offset, and the ISR must be known. If the deleted batch holds the log start offset, an empty
//! log starts there. After a crash, krescue refuses to truncate after damage in the same segment, because Kafka would
//! truncate again at that damage. krescue removes a clean-shutdown marker while it works, so that Kafka would recover a
//! half-truncated log.
//!
//! The last stable offset counts only transactions that were open at the newest producer snapshot or began after it.

use serde::{Deserialize, Serialize};

use crate::terms::{LeaderEpoch, Offset};

/// The requested end of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(tag = "to", content = "value", rename_all = "snake_case")]
pub enum TruncationTarget {
    /// At this offset (exclusive).
    Offset(Offset),
    /// At the checkpointed high watermark.
    HighWatermark,
    /// At the last stable offset: the first open transaction below the high watermark, or else the high watermark.
    LastStable,
    /// Where this leader epoch ends, by the log's own epochs.
    Epoch(LeaderEpoch),
}

impl TruncationTarget {
    pub(crate) fn label(self) -> String {
        match self {
            Self::Offset(offset) => format!("offset {offset}"),
            Self::HighWatermark => "the high watermark".to_owned(),
            Self::LastStable => "the last stable offset".to_owned(),
            Self::Epoch(epoch) => format!("the end of leader epoch {epoch}"),
        }
    }

    /// Returns whether the target depends on the checkpointed high watermark, which can be up to 5 s old.
    pub(crate) fn uses_checkpoint(self) -> bool {
        matches!(self, Self::HighWatermark | Self::LastStable)
    }
}

/// The summary of a planned truncation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Truncation {
    /// The requested target.
    pub asked: TruncationTarget,
    /// The offset that Kafka would truncate to. It becomes the in-memory log end offset and an upper bound of the
    /// recovery point.
    pub offset: Offset,
    /// The log end offset after recovery and before the truncation.
    pub end_before: Offset,
    /// The base offset of the last segment afterwards.
    pub active_base: Offset,
    /// The base offset of the last segment before.
    pub active_base_before: Offset,
    /// The bytes of valid batches that are deleted.
    pub lost_bytes: u64,
    /// The number of records in those batches, if they were read.
    pub lost_records: Option<u64>,
    pub lost_segments: u64,
}
