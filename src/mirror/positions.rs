//! Looks up how far Kafka Connect has recorded a flow's copying.

use super::content::{ByPartition, PositionFact};

/// The source offsets of one flow, from each partition of the target's offsets topics.
#[derive(Debug, Default)]
pub(super) struct Positions<'a>(pub(super) Vec<&'a ByPartition<PositionFact>>);

impl<'a> Positions<'a> {
    /// Returns the newest position of a source partition.
    pub(super) fn get(&self, topic: &str, partition: i32) -> Option<&'a PositionFact> {
        let found = self.0.iter().copied().filter_map(|topics| topics.get(topic)?.get(&partition));
        found.max_by_key(|fact| fact.timestamp)
    }
}
