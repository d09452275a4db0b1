//! A broker's progress in rejoining the ISRs after it has loaded its partitions.

use serde::{Deserialize, Serialize};

use crate::terms::Timestamp;

/// The state of a broker's replicas according to the metadata log.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct CatchUp {
    /// Whether the broker is fenced; `None` until this incarnation has registered.
    pub fenced: Option<bool>,
    /// The number of partitions with a replica on this broker.
    pub partitions: u64,
    /// The number of those replicas outside the ISR. Until this incarnation registers, it is the count of the previous
    /// one.
    pub not_in_sync: u64,
    /// The name of one such partition.
    pub first: Option<String>,
    /// The timestamp of the newest metadata record.
    pub as_of: Option<Timestamp>,
}

impl CatchUp {
    /// Returns whether the broker is still unregistered, fenced, or outside an ISR.
    pub(crate) fn is_behind(&self) -> bool {
        self.fenced != Some(false) || self.not_in_sync > 0
    }
}
