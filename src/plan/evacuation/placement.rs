//! Chooses the target of each partition.

use crate::terms::Order;
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// A target's volume, and what the broker's user may still use of it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Space {
    pub(crate) device: u64,
    pub(crate) free_bytes: u64,
}

/// A partition that needs a target.
#[derive(Debug, Clone)]
pub(crate) struct Arrival {
    /// The bytes that are still to be copied.
    pub(crate) bytes: u64,
    /// Whether no other replica is known to be in sync.
    pub(crate) is_sole: bool,
    /// The indexes of the targets that may take it.
    pub(crate) allowed: Vec<usize>,
}

/// Returns the index of the target of each arrival, or `None` if it fits nowhere.
///
/// Sole replicas get their space first, and large partitions before small ones. Each goes to the emptiest volume.
pub(crate) fn place(arrivals: &[Arrival], targets: &[Space]) -> Vec<Option<usize>> {
    let volumes = targets.iter().map(|target| (target.device, target.free_bytes));
    let mut free: BTreeMap<u64, u64> = volumes.collect();
    let mut given: BTreeMap<usize, u64> = BTreeMap::new();
    let mut order: Vec<_> = arrivals.iter().enumerate().collect();
    order.order_by_key(|(_, arrival)| (!arrival.is_sole, Reverse(arrival.bytes)));
    let mut places = BTreeMap::new();
    for (number, arrival) in order {
        let options = arrival.allowed.iter().filter_map(|index| {
            let device = targets.get(*index)?.device;
            let left = free.get(&device)?.checked_sub(arrival.bytes)?;
            // Targets on one volume take turns.
            let load = given.get(index).copied().unwrap_or(0);
            Some((left, Reverse((load, *index)), device))
        });
        if let Some((left, Reverse((load, index)), device)) = options.max() {
            free.insert(device, left);
            given.insert(index, load + arrival.bytes);
            places.insert(number, index);
        }
    }
    (0..arrivals.len()).map(|number| places.get(&number).copied()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn placed(arrivals: &[(u64, bool)], targets: &[(u64, u64)]) -> Vec<Option<usize>> {
        let arrivals =
            arrivals.iter().map(|&(bytes, is_sole)| Arrival { bytes, is_sole, allowed: (0..targets.len()).collect() });
        let spaces = targets.iter().map(|&(device, free_bytes)| Space { device, free_bytes });
        place(&arrivals.collect::<Vec<_>>(), &spaces.collect::<Vec<_>>())
    }

    #[test]
    fn a_sole_replica_gets_scarce_space_first() {
        assert_eq!(placed(&[(90, false), (20, true)], &[(1, 100)]), [None, Some(0)]);
    }

    #[test]
    fn targets_on_one_volume_share_its_space() {
        let arrivals = [(40, true); 3];
        assert_eq!(placed(&arrivals, &[(1, 100), (1, 100)]), [Some(0), Some(1), None]);
        assert_eq!(placed(&arrivals, &[(1, 100), (2, 100)]), [Some(0), Some(1), Some(0)]);
    }
}
