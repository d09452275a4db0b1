//! The leaders and ISRs in this host's copy of the metadata log.

use crate::present::replicas::facts::ClusterFacts;

/// The leaders and ISRs that the metadata log on disk records. They are shown while no broker can be reached.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct StoredReplicas {
    /// The state as a sample without offsets, dated by the last metadata record.
    pub(crate) facts: ClusterFacts,
}

impl StoredReplicas {
    /// Extracts the state from `image`. `node_id` is the id of this host's broker.
    #[cfg(test)]
    pub fn new(image: &crate::cluster::MetadataImage, node_id: Option<i32>) -> Self {
        Self { facts: ClusterFacts::of_image(image, None, node_id) }
    }
}
