//! The problems that Kafka logs during a startup.

use serde::{Deserialize, Serialize};

use super::event::BootEvent;
use super::line::LineTime;

/// An event that the operator must know about, with its exception.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BootProblem {
    pub time: LineTime,
    pub event: BootEvent,
    /// The exception that Kafka logged with it.
    pub cause: Option<String>,
    /// The bytes truncated from the segment, from its size before and after; Kafka does not log them. It is `None` for
    /// other events, and if the earlier size is unknown.
    #[serde(default)]
    pub cut_bytes: Option<u64>,
}

impl BootProblem {
    /// Checks whether the broker's registration with the controller ended in an error.
    pub(crate) fn is_failed_registration(&self) -> bool {
        matches!(&self.event, BootEvent::Error(text) if text.contains("Unable to register broker"))
    }

    /// Returns whether records are lost or unserved even though the startup continues. A torn tail is not a loss. Nor
    /// is a partition that failed to load: either its log dir goes offline next, or the startup fails.
    pub(crate) fn is_loss(&self) -> bool {
        match &self.event {
            BootEvent::Emptied { .. }
            | BootEvent::SegmentsDeleted { .. }
            | BootEvent::AllDeleted { .. }
            | BootEvent::Stray { .. }
            | BootEvent::DirOffline { .. }
            | BootEvent::RecreatedEmpty { .. }
            | BootEvent::MetadataNotApplied { .. }
            | BootEvent::CleanerDead => true,
            BootEvent::InvalidMessages { .. } => self.cause.as_deref().is_some_and(is_checksum_error),
            _ => false,
        }
    }
}

/// Checks whether an exception is about a whole batch that is corrupt, which no torn write explains.
pub(super) fn is_checksum_error(exception: &str) -> bool {
    exception.contains("Record is corrupt") || exception.contains("Record batch is corrupt")
}
