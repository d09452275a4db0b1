//! Reproduces the iteration order of a `java.util.HashMap<Long, …>`.
//!
//! Kafka writes the entries of a producer snapshot in that order. Identical bytes need the same buckets, chains, trees
//! and resizes.
//!
//! Java turns a long bin into a red-black tree, which [`JavaTree`] reproduces as far as it affects the order. The bin's
//! nodes also stay in a list. A new node is inserted right after its tree parent, and after each change the root moves
//! to the front of the list.

use std::collections::HashMap;

const INITIAL_CAPACITY: usize = 16;
const MIN_TREEIFY_CAPACITY: usize = 64;
const UNTREEIFY_UP_TO: usize = 6;

/// The index that stands for no node of a [`JavaTree`].
const NIL: usize = usize::MAX;

/// How a new key joins its bin; Java's `put` and `computeIfAbsent` differ.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Insertion {
    /// `HashMap.put`: the key is appended to the chain, and the table grows after the insertion.
    Put,
    /// `HashMap.computeIfAbsent`: the key is prepended to the chain, and the table grows before the insertion.
    ComputeIfAbsent,
}

/// The keys of one bucket in their order; a long one has a tree.
#[derive(Debug, Clone, Default)]
struct Bin {
    keys: Vec<i64>,
    tree: Option<JavaTree>,
}

impl Bin {
    fn treeify(&mut self) {
        if self.tree.is_none() {
            self.tree = Some(JavaTree::from_keys(&mut self.keys));
        }
    }

    /// Splits the bin by a bit of its keys' hashes, each part in its order.
    fn split(self, bit: u32) -> (Self, Self) {
        let (high, low): (Vec<i64>, Vec<i64>) = self.keys.iter().partition(|key| java_hash(**key) & bit != 0);
        let Some(tree) = self.tree else {
            return (Self { keys: low, tree: None }, Self { keys: high, tree: None });
        };
        let part = |keys: Vec<i64>| {
            let mut bin = Self { keys, tree: None };
            if bin.keys.len() > UNTREEIFY_UP_TO {
                // Java builds a new tree only if the other part has keys too.
                bin.tree = (bin.keys.len() == self.keys.len()).then(|| tree.clone());
                bin.treeify();
            }
            bin
        };
        (part(low), part(high))
    }
}

/// A map with `long` keys and Java's iteration order. It supports insertion and clearing, but not removal.
#[derive(Debug, Clone)]
pub(crate) struct JavaMap<V> {
    values: HashMap<i64, V>,
    bins: Vec<Bin>,
    insertion: Insertion,
}

impl<V> JavaMap<V> {
    pub(crate) fn new(insertion: Insertion) -> Self {
        Self { values: HashMap::new(), bins: Vec::new(), insertion }
    }

    pub(crate) fn get(&self, key: i64) -> Option<&V> {
        self.values.get(&key)
    }

    /// Returns the value of `key` to be changed in place, which keeps the order.
    pub(crate) fn get_mut(&mut self, key: i64) -> Option<&mut V> {
        self.values.get_mut(&key)
    }

    pub(crate) fn len(&self) -> usize {
        self.values.len()
    }

    /// Removes all keys. As in Java, the table keeps its size, which affects the order of later keys.
    pub(crate) fn clear(&mut self) {
        self.values.clear();
        self.bins.fill_with(Bin::default);
    }

    pub(crate) fn insert(&mut self, key: i64, value: V) {
        if self.values.insert(key, value).is_some() {
            return;
        }
        // `values` has the key already, but `computeIfAbsent` counts it only afterward.
        let grows_first = self.insertion == Insertion::ComputeIfAbsent && self.values.len() - 1 > self.threshold();
        if self.bins.is_empty() || grows_first {
            self.grow();
        }
        self.link(key);
        if self.insertion == Insertion::Put && self.values.len() > self.threshold() {
            self.grow();
        }
    }

    /// Returns keys and values in Java's order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (i64, &V)> {
        self.bins.iter().flat_map(|bin| &bin.keys).filter_map(|key| self.values.get(key).map(|value| (*key, value)))
    }

    fn link(&mut self, key: i64) {
        let index = self.bin_of(key);
        let Some(bin) = self.bins.get_mut(index) else { return };
        if let Some(tree) = &mut bin.tree {
            return tree.insert(key, &mut bin.keys);
        }
        // Both methods have the threshold 8, but only `computeIfAbsent` counts the new key toward it.
        let (place, longest_chain) = match self.insertion {
            Insertion::Put => (bin.keys.len(), 8),
            Insertion::ComputeIfAbsent => (0, 7),
        };
        bin.keys.insert(place, key);
        if bin.keys.len() > longest_chain {
            self.treeify(index);
        }
    }

    fn threshold(&self) -> usize {
        self.bins.len() / 4 * 3
    }

    /// A long bin makes a small table grow; in a large one it becomes a tree.
    fn treeify(&mut self, index: usize) {
        if self.bins.len() < MIN_TREEIFY_CAPACITY {
            self.grow();
        } else if let Some(bin) = self.bins.get_mut(index) {
            bin.treeify();
        }
    }

    /// Doubles the table; each bin is split in two.
    fn grow(&mut self) {
        if self.bins.is_empty() {
            self.bins = vec![Bin::default(); INITIAL_CAPACITY];
            return;
        }
        let bit = u32::try_from(self.bins.len()).unwrap_or(u32::MAX);
        let (low, high): (Vec<Bin>, Vec<Bin>) = self.bins.drain(..).map(|bin| bin.split(bit)).unzip();
        self.bins = low.into_iter().chain(high).collect();
    }

    fn bin_of(&self, key: i64) -> usize {
        java_hash(key) as usize & (self.bins.len() - 1)
    }
}

/// Returns `HashMap.hash` of a `Long`.
fn java_hash(key: i64) -> u32 {
    let key = key.cast_unsigned();
    #[expect(clippy::cast_possible_truncation, reason = "Long.hashCode keeps the low 32 bits")]
    let hash = (key ^ (key >> 32)) as u32;
    hash ^ (hash >> 16)
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ChildSide {
    Left,
    Right,
}

impl ChildSide {
    fn opposite(self) -> Self {
        if self == Self::Left { Self::Right } else { Self::Left }
    }
}

#[derive(Debug, Clone, Copy)]
struct JavaTreeNode {
    key: i64,
    parent: usize,
    left: usize,
    right: usize,
    red: bool,
}

#[derive(Debug, Clone)]
struct JavaTree {
    nodes: Vec<JavaTreeNode>,
    root: usize,
}

impl JavaTree {
    /// Makes a tree of a bin's keys in their order, and moves its root to the front of the keys.
    fn from_keys(keys: &mut Vec<i64>) -> Self {
        let mut tree = Self { nodes: Vec::with_capacity(keys.len()), root: NIL };
        for key in keys.iter() {
            tree.link(*key);
        }
        tree.move_root_to_front(keys);
        tree
    }

    /// Inserts a key that is not in the bin yet.
    fn insert(&mut self, key: i64, keys: &mut Vec<i64>) {
        let parent = self.link(key);
        let place = parent.and_then(|parent| keys.iter().position(|other| *other == parent));
        keys.insert(place.map_or(0, |place| place + 1), key);
        self.move_root_to_front(keys);
    }

    fn move_root_to_front(&self, keys: &mut Vec<i64>) {
        if let Some(root) = self.nodes.get(self.root)
            && let Some(place) = keys.iter().position(|key| *key == root.key)
        {
            let root = keys.remove(place);
            keys.insert(0, root);
        }
    }

    /// Links a key into the tree; returns its parent's key at that moment, before the tree is balanced.
    fn link(&mut self, key: i64) -> Option<i64> {
        let order = (java_hash(key).cast_signed(), key);
        let mut parent = NIL;
        let mut at = self.root;
        let mut goes_left = false;
        while let Some(node) = self.nodes.get(at) {
            parent = at;
            goes_left = order < (java_hash(node.key).cast_signed(), node.key);
            at = if goes_left { node.left } else { node.right };
        }
        let new = self.nodes.len();
        self.nodes.push(JavaTreeNode { key, parent, left: NIL, right: NIL, red: true });
        let parent_key = self.nodes.get(parent).map(|node| node.key);
        match self.nodes.get_mut(parent) {
            None => self.root = new,
            Some(node) if goes_left => node.left = new,
            Some(node) => node.right = new,
        }
        self.balance(new);
        parent_key
    }

    /// Restores the colours after `at` was linked in red.
    fn balance(&mut self, mut at: usize) {
        while self.is_red(self.parent(at)) {
            let parent = self.parent(at);
            let grandparent = self.parent(parent);
            let parent_side = self.side_of(parent);
            let uncle = self.child(grandparent, parent_side.opposite());
            if self.is_red(uncle) {
                self.set_red(parent, false);
                self.set_red(uncle, false);
                self.set_red(grandparent, true);
                at = grandparent;
                continue;
            }
            if self.side_of(at) != parent_side {
                at = parent;
                self.rotate(at, parent_side);
            }
            self.set_red(self.parent(at), false);
            self.set_red(grandparent, true);
            self.rotate(grandparent, parent_side.opposite());
        }
        self.set_red(self.root, false);
    }

    /// Moves `at` down to `side`. Its child on the other side takes its place.
    fn rotate(&mut self, at: usize, side: ChildSide) {
        let child = self.child(at, side.opposite());
        let inner = self.child(child, side);
        let parent = self.parent(at);
        self.set_child(at, side.opposite(), inner);
        self.set_parent(inner, at);
        self.set_child(child, side, at);
        self.set_parent(child, parent);
        if parent == NIL {
            self.root = child;
        } else {
            self.set_child(parent, self.side_of(at), child);
        }
        self.set_parent(at, child);
    }

    fn set_child(&mut self, at: usize, side: ChildSide, child: usize) {
        match (self.nodes.get_mut(at), side) {
            (Some(node), ChildSide::Left) => node.left = child,
            (Some(node), ChildSide::Right) => node.right = child,
            (None, _) => {}
        }
    }

    fn set_parent(&mut self, at: usize, parent: usize) {
        if let Some(node) = self.nodes.get_mut(at) {
            node.parent = parent;
        }
    }

    fn set_red(&mut self, at: usize, red: bool) {
        if let Some(node) = self.nodes.get_mut(at) {
            node.red = red;
        }
    }

    fn is_red(&self, at: usize) -> bool {
        self.nodes.get(at).is_some_and(|node| node.red)
    }

    fn parent(&self, at: usize) -> usize {
        self.nodes.get(at).map_or(NIL, |node| node.parent)
    }

    fn child(&self, at: usize, side: ChildSide) -> usize {
        self.nodes.get(at).map_or(NIL, |node| if side == ChildSide::Left { node.left } else { node.right })
    }

    fn side_of(&self, at: usize) -> ChildSide {
        if self.child(self.parent(at), ChildSide::Left) == at { ChildSide::Left } else { ChildSide::Right }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn order(insertion: Insertion, keys: &[i64]) -> Vec<i64> {
        order_in(&mut JavaMap::new(insertion), keys)
    }

    fn order_in(map: &mut JavaMap<()>, keys: &[i64]) -> Vec<i64> {
        for key in keys {
            map.insert(*key, ());
        }
        map.iter().map(|(key, ())| key).collect()
    }

    // The expected orders come from JDK 17.
    #[test]
    fn put_orders_by_bucket_then_by_insertion() {
        assert_eq!(order(Insertion::Put, &[17, 1, 33, 16, 32, 48, 0, 5]), [16, 32, 48, 0, 17, 1, 33, 5]);
    }

    #[test]
    fn compute_if_absent_prepends_to_the_chain() {
        assert_eq!(order(Insertion::ComputeIfAbsent, &[17, 1, 33, 16, 32, 48, 0, 5]), [0, 48, 32, 16, 33, 1, 17, 5]);
    }

    /// Compares with JDK 17's order for thousands of colliding keys and both insertion methods:
    /// `tests/golden/java-map`.
    #[test]
    fn long_bins_are_ordered_as_the_jdk_orders_them() {
        let vectors = include_str!("../../tests/golden/java-map/orders.txt");
        let mut compared = 0;
        for line in vectors.lines().filter(|line| !line.starts_with('#')) {
            let [way, keys, want] = line.split(' ').collect::<Vec<_>>()[..] else { panic!("{line}") };
            let parse = |text: &str| text.split(',').map(|key| key.parse().unwrap()).collect::<Vec<i64>>();
            let insertion = if way == "compute" { Insertion::ComputeIfAbsent } else { Insertion::Put };
            let keys = parse(keys);
            if way == "cleared" {
                let (before, after) = keys.split_at(keys.len() / 4 * 3);
                let mut map = JavaMap::new(insertion);
                order_in(&mut map, before);
                map.clear();
                assert_eq!(order_in(&mut map, after), parse(want), "{line}");
            } else {
                assert_eq!(order(insertion, &keys), parse(want), "{line}");
            }
            compared += 1;
        }
        assert!(compared >= 100, "{compared}");
    }

    #[test]
    fn a_second_value_keeps_the_place() {
        let mut map = JavaMap::new(Insertion::Put);
        for (key, value) in [(16, 'a'), (0, 'b'), (16, 'c')] {
            map.insert(key, value);
        }
        assert_eq!(map.iter().map(|(k, v)| (k, *v)).collect::<Vec<_>>(), [(16, 'c'), (0, 'b')]);
        assert_eq!(map.len(), 2);
    }
}
