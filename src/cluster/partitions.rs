//! The partitions of a topic in the metadata image.

use crate::format::metadata_record::{BrokerIds, DirectoryIds};
use crate::terms::LeaderEpoch;

/// A partition in the metadata image.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PartitionImage {
    /// The brokers that hold it, the preferred leader first.
    pub replicas: BrokerIds,
    /// The broker ids of the in-sync replicas.
    pub isr: BrokerIds,
    /// The leader; `None` while there is none.
    pub leader: Option<i32>,
    pub leader_epoch: LeaderEpoch,
    /// A counter that increases with each change to the partition.
    pub partition_epoch: i32,
    /// The log dir of each replica, in their order; empty in metadata from before 3.7.
    pub directories: DirectoryIds,
    /// The eligible leader replicas: not in the ISR, but able to lead without data loss (KIP-966).
    pub elr: BrokerIds,
    /// The last known eligible replicas, used once the ELR is empty.
    pub last_known_elr: BrokerIds,
}

impl PartitionImage {
    /// Returns the brokers from which the controller elects a leader without an unclean election being enabled.
    ///
    /// With eligible leader replicas (KIP-966) the ISR becomes empty when its last member stops. The controller then elects
    /// from the ELR, and if that is empty too, it waits for the last known leader.
    pub(crate) fn leader_candidates(&self) -> &[i32] {
        let lists = [&self.isr, &self.elr, &self.last_known_elr];
        let first = lists.into_iter().find(|list| !list.is_empty());
        first.map_or(&[], |list| list)
    }

    /// Checks whether the ISR has a member other than `broker`.
    pub(crate) fn has_other_in_sync(&self, broker: i32) -> bool {
        self.isr.iter().any(|id| *id != broker)
    }
}

/// The partitions of a topic by number.
///
/// This is a sorted list because the controller writes partitions in order, which would leave each node of a B-tree
/// half empty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Partitions(Vec<(i32, PartitionImage)>);

impl Partitions {
    /// Returns partition `number`.
    pub fn get(&self, number: i32) -> Option<&PartitionImage> {
        Some(&self.0.get(self.find(number).ok()?)?.1)
    }

    /// Returns the partitions with their numbers, in ascending order.
    pub fn numbered(&self) -> &[(i32, PartitionImage)] {
        &self.0
    }

    /// Returns the partitions in ascending order of number.
    pub fn values(&self) -> impl ExactSizeIterator<Item = &PartitionImage> {
        self.0.iter().map(|(_, partition)| partition)
    }

    pub(super) fn values_mut(&mut self) -> impl Iterator<Item = &mut PartitionImage> {
        self.0.iter_mut().map(|(_, partition)| partition)
    }

    pub(super) fn get_mut(&mut self, number: i32) -> Option<&mut PartitionImage> {
        let at = self.find(number).ok()?;
        Some(&mut self.0.get_mut(at)?.1)
    }

    /// Adds partition `number`, or replaces it.
    #[inline]
    pub(super) fn insert(&mut self, number: i32, partition: PartitionImage) {
        match self.find(number) {
            Ok(at) => drop(self.0.splice(at..=at, [(number, partition)])),
            Err(at) => self.0.insert(at, (number, partition)),
        }
    }

    /// Returns the index of partition `number`, or `Err` with the index at which to insert it.
    fn find(&self, number: i32) -> Result<usize, usize> {
        if self.0.last().is_none_or(|(last, _)| *last < number) {
            return Err(self.0.len());
        }
        self.0.binary_search_by_key(&number, |(number, _)| *number)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn in_any_order_and_told_twice_they_are_a_map(numbers in prop::collection::vec(-3..12, 0..30)) {
            let (mut partitions, mut map) = (Partitions::default(), BTreeMap::new());
            for (number, partition_epoch) in numbers.into_iter().zip(0..) {
                let partition = PartitionImage {
                    replicas: BrokerIds::new(),
                    isr: BrokerIds::new(),
                    leader: None,
                    leader_epoch: LeaderEpoch(0),
                    partition_epoch,
                    directories: DirectoryIds::new(),
                    elr: BrokerIds::new(),
                    last_known_elr: BrokerIds::new(),
                };
                partitions.insert(number, partition.clone());
                map.insert(number, partition);
            }
            for number in -4..13 {
                prop_assert_eq!(partitions.get(number), map.get(&number));
            }
            prop_assert_eq!(partitions.numbered(), Vec::from_iter(map));
        }
    }
}
