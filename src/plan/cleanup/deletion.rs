//! The cost and the totals of the deletions in one partition directory.

use serde::{Deserialize, Serialize};

use crate::log::UsageKind;
use crate::plan::{Class, GroupBelow};
use crate::terms::Offset;

/// The risk of a deletion, in ascending order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DeletionCost {
    /// Stale files that the broker removes by itself, at the latest at its next startup.
    Leftover(UsageKind),
    /// Local segments that are in tiered storage. The log start offset stays.
    Uploaded,
    /// A stray replica: this host's metadata does not assign it to this broker.
    Stray,
    /// Segments that the broker's next retention pass deletes.
    PastRetention,
    /// Valid records that Kafka would still keep.
    Records,
}

impl DeletionCost {
    /// Returns the risk class, which decides how the deletion is confirmed.
    pub fn class(self) -> Class {
        match self {
            Self::Leftover(_) | Self::Uploaded => Class::A,
            Self::PastRetention => Class::B,
            Self::Stray | Self::Records => Class::C,
        }
    }

    pub(crate) fn label(self) -> String {
        match self {
            Self::Leftover(kind) => format!("leftover {}", kind.label()),
            Self::Uploaded => "in tiered storage".to_owned(),
            Self::Stray => "stray".to_owned(),
            Self::PastRetention => "past retention".to_owned(),
            Self::Records => "oldest records".to_owned(),
        }
    }
}

/// The totals of the deletions in one partition directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Deletion {
    /// The highest cost among the deletions.
    pub cost: DeletionCost,
    pub freed: u64,
    /// The bytes of valid batches that are deleted before they are past retention.
    pub lost_bytes: u64,
    /// The number of deleted offsets, an upper bound on the records. `None` for a whole log that was not read.
    pub lost_offsets: Option<u64>,
    pub deleted_segments: u64,
    /// The previous log start offset, if segments are deleted.
    pub log_start_before: Option<Offset>,
    pub removes_dir: bool,
    /// The groups whose committed offset is below the new log start offset. `None` if no commits are known.
    #[serde(default)]
    pub groups: Option<Vec<GroupBelow>>,
}
