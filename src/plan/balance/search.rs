//! Searches for the fewest moves from sources to targets that bring every log dir within its tolerance.
//!
//! A greedy pass finds a good solution at any size. An exhaustive search then looks for a shorter one. The problem is
//! NP-hard, so that search has a fixed number of steps, after which the greedy solution stands.

use crate::terms::Order;
use std::cmp::Reverse;
use std::collections::BTreeSet;

/// The exhaustive search tries at most this many moves in total.
const MAX_STEPS: u32 = 200_000;
/// The exhaustive search looks only for solutions with at most this many moves.
const MAX_DEPTH: usize = 64;

/// A log dir that only gives bytes, or only takes them.
#[derive(Debug, Clone, Copy)]
pub(super) struct Side {
    /// The bytes by which it differed from its share at first.
    gap: u64,
    /// The bytes by which it may differ in the end.
    slack: u64,
    /// The most bytes that it can take.
    room: u64,
    moved: u64,
}

impl Side {
    pub(super) fn new(gap: u64, slack: u64, room: u64) -> Self {
        Self { gap, slack, room, moved: 0 }
    }

    /// Returns its distance from its share after `bytes` more are moved.
    fn distance(&self, bytes: u64) -> u64 {
        self.gap.abs_diff(self.moved.saturating_add(bytes))
    }

    /// Returns the part of that distance that is not tolerated.
    fn excess(&self, bytes: u64) -> u64 {
        self.distance(bytes).saturating_sub(self.slack)
    }

    /// Returns the most bytes that can still be moved without leaving the tolerance on the other side.
    fn limit(&self) -> u64 {
        let limit = self.gap.saturating_add(self.slack).min(self.room);
        limit.saturating_sub(self.moved)
    }
}

/// A partition that can be moved.
#[derive(Debug, Clone, Copy)]
pub(super) struct Item {
    /// The index of its source.
    pub(super) source: usize,
    pub(super) bytes: u64,
}

/// The index of an item, and the index of its target.
type Move = (usize, usize);

/// The state of all log dirs during a search.
#[derive(Debug, Clone)]
struct Sides {
    sources: Vec<Side>,
    targets: Vec<Side>,
}

impl Sides {
    fn pair(&mut self, source: usize, target: usize) -> impl Iterator<Item = &mut Side> {
        let source = self.sources.get_mut(source);
        source.into_iter().chain(self.targets.get_mut(target))
    }

    /// Returns a lower bound of the bytes that must still be moved.
    fn missing(&self) -> u64 {
        let sum = |sides: &[Side]| sides.iter().map(|side| side.excess(0)).sum::<u64>();
        sum(&self.sources).max(sum(&self.targets))
    }
}

/// Returns the moves, or the most useful ones if the tolerance cannot be reached.
pub(super) fn fewest_moves(sources: &[Side], targets: &[Side], items: &[Item]) -> Vec<Move> {
    let start = Sides { sources: sources.to_vec(), targets: targets.to_vec() };
    let mut end = start.clone();
    let mut moves = greedy(&mut end, items);
    let is_even = end.missing() == 0;
    let max_moves = if is_even { moves.len().saturating_sub(1) } else { items.len() };
    if let Some(shorter) = Exhaustive::new(start, items).run(max_moves.min(MAX_DEPTH)) {
        return shorter;
    }
    // The last moves are the smallest. Those that together fit into the tolerance are not worth their risk.
    let mut dropped = 0;
    while !is_even && let Some(item) = moves.last().and_then(|(item, _)| items.get(*item)) {
        dropped += item.bytes;
        if sources.get(item.source).is_none_or(|source| dropped > source.slack) {
            break;
        }
        moves.pop();
    }
    moves
}

/// Makes the move that helps most, until none helps.
fn greedy(sides: &mut Sides, items: &[Item]) -> Vec<Move> {
    let mut left = vec![BTreeSet::new(); sides.sources.len()];
    for (index, item) in items.iter().enumerate() {
        if let Some(of_source) = left.get_mut(item.source) {
            of_source.insert((item.bytes, index));
        }
    }
    let mut moves = Vec::new();
    loop {
        let mut best = None;
        for (source, (from, sizes)) in sides.sources.iter().zip(&left).enumerate() {
            for (target, to) in sides.targets.iter().enumerate() {
                for (bytes, item) in candidates(from, to, sizes) {
                    let gain = |measure: fn(&Side, u64) -> u64| {
                        let total = |bytes| i128::from(measure(from, bytes)) + i128::from(measure(to, bytes));
                        total(0) - total(bytes)
                    };
                    let rank = (gain(Side::excess), gain(Side::distance), Reverse(bytes));
                    best = best.max(Some((rank, item, source, target)));
                }
            }
        }
        let Some(((1.., _, Reverse(bytes)), item, source, target)) = best else {
            return moves;
        };
        for side in sides.pair(source, target) {
            side.moved += bytes;
        }
        if let Some(sizes) = left.get_mut(source) {
            sizes.remove(&(bytes, item));
        }
        moves.push((item, target));
    }
}

/// Returns the items of `sizes` that are nearest to the ideal move and to the largest tolerated one, and that fit.
fn candidates(from: &Side, to: &Side, sizes: &BTreeSet<(u64, usize)>) -> impl Iterator<Item = (u64, usize)> {
    let gap = |side: &Side| side.gap.saturating_sub(side.moved);
    let room = to.room.saturating_sub(to.moved);
    let bounds = [gap(from).min(gap(to)), from.limit().min(to.limit())];
    let nearest = bounds.into_iter().flat_map(move |bytes| {
        let bound = (bytes, usize::MAX);
        [sizes.range(..bound).next_back(), sizes.range(bound..).next()]
    });
    nearest.flatten().copied().filter(move |candidate| candidate.0 <= room)
}

/// A depth-first search over sets of items, largest first.
struct Exhaustive {
    sides: Sides,
    /// The items with their indexes, by descending size.
    items: Vec<(usize, Item)>,
    /// The bytes of the first 0, 1, 2, ... of them.
    sums: Vec<u64>,
    steps_left: u32,
    moves: Vec<Move>,
}

impl Exhaustive {
    fn new(sides: Sides, items: &[Item]) -> Self {
        let mut items: Vec<_> = items.iter().copied().enumerate().collect();
        items.order_by_key(|(_, item)| Reverse(item.bytes));
        let sums = items.iter().scan(0, |sum: &mut u64, (_, item)| {
            *sum = sum.saturating_add(item.bytes);
            Some(*sum)
        });
        Self { sides, sums: [0].into_iter().chain(sums).collect(), items, steps_left: MAX_STEPS, moves: Vec::new() }
    }

    /// Returns a shortest solution, if it has at most `max_moves` moves and is found in time.
    fn run(mut self, max_moves: usize) -> Option<Vec<Move>> {
        let is_found = (0..=max_moves).any(|count| self.extend(0, count));
        is_found.then_some(self.moves)
    }

    /// Tries to complete the solution with at most `count` of the items from `first` on.
    fn extend(&mut self, first: usize, count: usize) -> bool {
        let missing = self.sides.missing();
        if missing == 0 {
            return true;
        }
        let mut at = first;
        while let Some(&(index, item)) = self.items.get(at) {
            let sum = |end: usize| self.sums.get(end).or(self.sums.last()).map_or(0, |total| *total);
            if sum(at + count) - sum(at) < missing {
                break;
            }
            at += 1;
            for target in 0..self.sides.targets.len() {
                let Some(steps_left) = self.steps_left.checked_sub(1) else {
                    return false;
                };
                self.steps_left = steps_left;
                let fits = |side: &mut Side| item.bytes <= side.limit();
                if !self.sides.pair(item.source, target).all(fits) {
                    continue;
                }
                for side in self.sides.pair(item.source, target) {
                    side.moved += item.bytes;
                }
                self.moves.push((index, target));
                if self.extend(at, count - 1) {
                    return true;
                }
                self.moves.pop();
                for side in self.sides.pair(item.source, target) {
                    side.moved -= item.bytes;
                }
            }
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Returns the sides after `moves`.
    fn apply(sources: &[Side], targets: &[Side], items: &[Item], moves: &[Move]) -> Vec<Side> {
        let mut sides = [sources, targets].concat();
        for &(item, target) in moves {
            sides[items[item].source].moved += items[item].bytes;
            sides[sources.len() + target].moved += items[item].bytes;
        }
        sides
    }

    fn is_solved(sides: &[Side]) -> bool {
        let is_within = |side: &Side| side.gap.abs_diff(side.moved) <= side.slack && side.moved <= side.room;
        sides.iter().all(is_within)
    }

    proptest! {
        #[test]
        fn no_assignment_needs_fewer_moves(
            gaps in prop::array::uniform3(0..40_u64),
            slack in 0..8_u64,
            room in 20..90_u64,
            sizes in prop::collection::vec((0..2_usize, 1..30_u64), 0..7),
        ) {
            let sources = [gaps[0], gaps[1]].map(|gap| Side::new(gap, slack, u64::MAX));
            let first = gaps[2].min(gaps[0] + gaps[1]);
            let targets = [first, gaps[0] + gaps[1] - first].map(|gap| Side::new(gap, slack, room));
            let items: Vec<_> = sizes.iter().map(|&(source, bytes)| Item { source, bytes }).collect();
            // Each item stays, or goes to one of the two targets.
            let assignments = (0..3_usize.pow(u32::try_from(items.len()).unwrap())).map(|mut code| {
                let choices = (0..items.len()).filter_map(|item| {
                    let choice = code % 3;
                    code /= 3;
                    Some((item, choice.checked_sub(1)?))
                });
                choices.collect::<Vec<Move>>()
            });
            let solved = assignments.filter(|moves| is_solved(&apply(&sources, &targets, &items, moves)));
            let moves = fewest_moves(&sources, &targets, &items);
            let end = apply(&sources, &targets, &items, &moves);
            prop_assert!(end.iter().all(|side| side.moved <= side.room));
            prop_assert_eq!(moves.iter().map(|(item, _)| item).collect::<BTreeSet<_>>().len(), moves.len());
            prop_assert_eq!(is_solved(&end).then_some(moves.len()), solved.map(|solution| solution.len()).min());
        }
    }
}
