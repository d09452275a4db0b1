//! Stable sorting through one shared copy of the algorithm.
//!
//! The standard library compiles its stable sort again for each closure, which adds several kilobytes of machine code
//! for each call. These methods sort the indexes instead, and then move the items.

use std::cmp::Ordering;

/// The stable sorts of a slice.
pub(crate) trait Order<T> {
    /// Sorts like [`slice::sort_by`].
    fn order_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Sorts like [`slice::sort_by_key`].
    fn order_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.order_by(|a, b| key(a).cmp(&key(b)));
    }

    /// Sorts like [`slice::sort_by_cached_key`].
    fn order_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);
}

impl<T> Order<T> for [T] {
    fn order_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let sources = sorted_indexes(self.len(), &mut |a, b| match (self.get(a), self.get(b)) {
            (Some(a), Some(b)) => compare(a, b),
            _ => Ordering::Equal,
        });
        permute(sources, &mut |a, b| self.swap(a, b));
    }

    fn order_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K) {
        let keys: Vec<K> = self.iter().map(key).collect();
        let sources = sorted_indexes(keys.len(), &mut |a, b| keys.get(a).cmp(&keys.get(b)));
        permute(sources, &mut |a, b| self.swap(a, b));
    }
}

/// Returns, for each place of the sorted slice, the index of the item that belongs there; nothing if it is sorted.
fn sorted_indexes(len: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    if (1..len).all(|at| compare(at - 1, at).is_le()) {
        return Vec::new();
    }
    let mut indexes: Vec<usize> = (0..len).collect();
    indexes.sort_by(|&a, &b| compare(a, b));
    indexes
}

/// Moves each item to its place by following the cycles of the permutation. A finished place becomes its own source.
fn permute(mut sources: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..sources.len() {
        let mut place = start;
        while let Some(slot) = sources.get_mut(place) {
            let source = std::mem::replace(slot, place);
            if source == start || source == place {
                break;
            }
            swap(place, source);
            place = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::Order;

    proptest! {
        #[test]
        fn the_order_equals_that_of_the_standard_library(keys in prop::collection::vec(0u8..8, 0..80)) {
            let items: Vec<(usize, u8)> = keys.into_iter().enumerate().collect();
            let (mut expected, mut by_key, mut cached) = (items.clone(), items.clone(), items);
            expected.sort_by_key(|item| item.1);
            by_key.order_by_key(|item| item.1);
            cached.order_by_cached_key(|item| item.1);
            prop_assert_eq!(&by_key, &expected);
            prop_assert_eq!(&cached, &expected);
        }
    }
}
