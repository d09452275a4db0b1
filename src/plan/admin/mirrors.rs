//! The mirrors that may not have copied the records that an admin plan deletes.

use serde::{Deserialize, Serialize};

use crate::terms::{Offset, Timestamp, TopicPartition};

/// The mirroring state of the records that will be deleted.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct LiveMirrors {
    /// The mirrors that are not known to have copied all of these records.
    pub below: Vec<MirrorBelow>,
    /// One message for each reason why the state of other mirrors is unknown.
    pub unread: Vec<String>,
}

impl LiveMirrors {
    /// Returns whether there is nothing to report.
    pub fn is_empty(&self) -> bool {
        self.below.is_empty() && self.unread.is_empty()
    }
}

/// A mirror that is not known to have copied all records that will be deleted.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct MirrorBelow {
    /// The alias of the target cluster, taken from the name of its offset-syncs topic.
    pub mirror: String,
    pub partition: TopicPartition,
    /// The last offset that is known to be copied, if any.
    pub copied: Option<Offset>,
    /// The maximum number of offsets after `copied` that will be deleted.
    pub uncopied: u64,
    /// The timestamp of the mirror's newest offset sync.
    pub last_sync: Option<Timestamp>,
}
