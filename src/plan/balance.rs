//! Plans the fewest moves that even out the log dirs of a broker.
//!
//! Each log dir has a share of the partitions' bytes, in proportion to the space that it can give them: what they use
//! there now, plus what is free. The dirs are even when each is within a tolerance of its share. Partitions move only
//! from dirs above their share to dirs below it, so no move waits for the space that another one frees.
//!
//! Dirs on one volume, and those of a running broker before Kafka 3.3, get equal shares. The budget of each volume
//! limits what it takes. Offline, cordoned and failing dirs, the metadata log, and partitions that `move` refuses are
//! left out.
//!
//! A greedy pass finds a good set of moves at any size. An exhaustive search then looks for a shorter one. The problem
//! is NP-hard, so that search has a fixed number of steps, after which the greedy solution stands.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::path::PathBuf;

use super::budget::VolumeBudget;
use super::share_of;
use super::volumes::{LogDirState, VolumeReport, VolumeRow};
use crate::log::UsageKind;
use crate::terms::{Order, TopicPartition};

/// The percentage by which a log dir may differ from its share, unless the operator gives another.
pub(crate) const DEFAULT_TOLERANCE: u8 = 10;

/// The exhaustive search tries at most this many moves in total.
const MAX_STEPS: u32 = 200_000;
/// The exhaustive search looks only for solutions with at most this many moves.
const MAX_DEPTH: usize = 64;

/// A log dir that takes part in a balance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DirLoad {
    pub(crate) dir: PathBuf,
    /// An identifier of its volume, if known. Dirs on one volume get equal parts of it.
    pub(crate) volume: Option<String>,
    /// The free bytes of the volume. If one dir lacks this, all shares are equal.
    pub(crate) free: Option<u64>,
    /// The bytes that moves may add to the volume, if its size is known.
    pub(crate) room: Option<u64>,
    pub(crate) bytes: u64,
    /// The partitions that may be moved, with their bytes.
    pub(crate) movable: Vec<(TopicPartition, u64)>,
}

impl DirLoad {
    /// Returns the load of a log dir on this host, without movable partitions. A dir that is not online has none.
    pub(crate) fn of_online_dir(row: &VolumeRow) -> Option<Self> {
        (row.state == LogDirState::Online).then(|| Self {
            dir: row.facts.dir.clone(),
            volume: row.facts.volume.clone(),
            free: row.facts.space.map(|space| space.free),
            room: row.facts.space.map(|space| VolumeBudget::of_space(space).move_room()),
            bytes: row.kinds.sum(is_partition_data).allocated,
            movable: Vec::new(),
        })
    }

    fn shares_volume_with(&self, other: &Self) -> bool {
        self.dir == other.dir || self.volume.is_some() && self.volume == other.volume
    }
}

/// Checks whether files of this kind move with their partition.
pub(crate) fn is_partition_data(kind: UsageKind) -> bool {
    matches!(kind, UsageKind::Topics | UsageKind::Internal)
}

/// The bytes of a log dir before and after a balance.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct DirBalance {
    pub(crate) dir: PathBuf,
    pub(crate) bytes: u64,
    /// The bytes that it would have if the dirs were exactly even.
    pub(crate) share: u64,
    pub(crate) bytes_after: u64,
    /// The free bytes that are its part of the volume.
    free: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PlannedMove {
    pub(crate) partition: TopicPartition,
    pub(crate) from: PathBuf,
    pub(crate) to: PathBuf,
    pub(crate) bytes: u64,
}

/// The moves that even out some log dirs, and their effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Balance {
    pub(crate) dirs: Vec<DirBalance>,
    pub(crate) moves: Vec<PlannedMove>,
    /// The percentage by which a dir may differ from its share.
    pub(crate) tolerance: u8,
}

impl Balance {
    /// Plans moves from the dirs above their share (`sources`) to the others (`targets`). If no moves make the dirs
    /// even, it plans those that bring them clearly closer.
    pub(crate) fn plan(loads: &[DirLoad], tolerance: u8) -> Self {
        let mut dirs = shares(loads);
        let mut sources = Vec::new();
        let mut targets = Vec::new();
        let mut items = Vec::new();
        // The search knows only indexes. These lists lead from an item or a target back to its dir.
        let mut origins = Vec::new();
        let mut target_dirs = Vec::new();
        for (index, (dir, load)) in dirs.iter().zip(loads).enumerate() {
            let gap = dir.bytes.abs_diff(dir.share);
            let slack = slack(dir.share, tolerance);
            if dir.bytes <= dir.share {
                let on_volume = loads.iter().filter(|other| other.shares_volume_with(load)).count() as u64;
                let room = load.room.map(|room| room / on_volume);
                targets.push(DirGap::new(gap, slack, room.unwrap_or(u64::MAX)));
                target_dirs.push(index);
                continue;
            }
            for (partition, bytes) in load.movable.iter().filter(|(_, bytes)| *bytes > 0) {
                items.push(MovablePartition { source: sources.len(), bytes: *bytes });
                origins.push((index, partition, *bytes));
            }
            sources.push(DirGap::new(gap, slack, u64::MAX));
        }
        let mut moves = Vec::new();
        for (item, target) in fewest_moves(&sources, &targets, &items) {
            let (Some(&(from, partition, bytes)), Some(&to)) = (origins.get(item), target_dirs.get(target)) else {
                continue;
            };
            if let Ok([from, to]) = dirs.get_disjoint_mut([from, to]) {
                from.bytes_after = from.bytes_after.saturating_sub(bytes);
                to.bytes_after = to.bytes_after.saturating_add(bytes);
                let partition = partition.clone();
                moves.push(PlannedMove { partition, from: from.dir.clone(), to: to.dir.clone(), bytes });
            }
        }
        Self { dirs, moves, tolerance }
    }

    /// Checks whether every dir is within the tolerance after the moves.
    pub(crate) fn is_even_after_moves(&self) -> bool {
        self.dirs.iter().all(|dir| dir.bytes_after.abs_diff(dir.share) <= slack(dir.share, self.tolerance))
    }

    pub(crate) fn moved_bytes(&self) -> u64 {
        self.moves.iter().map(|planned| planned.bytes).sum()
    }
}

/// Checks whether a balance is worth suggesting: a dir exceeds its share, and by at least 5% of its space.
pub(crate) fn is_uneven(report: &VolumeReport) -> bool {
    let loads: Vec<DirLoad> = report.rows.iter().filter_map(DirLoad::of_online_dir).collect();
    let exceeds_share = |dir: &DirBalance| {
        let space = dir.free.unwrap_or(0).saturating_add(dir.bytes);
        dir.bytes.saturating_sub(dir.share) > slack(dir.share, DEFAULT_TOLERANCE).max(space / 20)
    };
    // `is_whole` means that every dir was measured completely.
    report.is_whole() && shares(&loads).iter().any(exceeds_share)
}

/// Splits all partition bytes among the dirs, in proportion to their space. The shares are equal if the free space of
/// any dir is unknown.
fn shares(loads: &[DirLoad]) -> Vec<DirBalance> {
    // The free bytes and the whole space of a dir, as its part of the volume.
    let space = |load: &DirLoad| {
        let same = loads.iter().filter(|other| other.shares_volume_with(load));
        let count = same.clone().count() as u64;
        let used = same.map(|other| other.bytes).sum();
        let free = load.free?;
        Some((free / count, free.saturating_add(used) / count))
    };
    let spaces: Vec<Option<(u64, u64)>> = loads.iter().map(space).collect();
    let weights: Option<Vec<u64>> = spaces.iter().map(|space| space.map(|(_, whole)| whole.max(1))).collect();
    let weights = weights.unwrap_or_else(|| vec![1; loads.len()]);
    let all_weights = weights.iter().fold(0, |sum: u64, weight| sum.saturating_add(*weight));
    let all_bytes = loads.iter().map(|load| load.bytes).sum();
    let dirs = loads.iter().zip(weights).zip(spaces);
    dirs.map(|((load, weight), space)| DirBalance {
        dir: load.dir.clone(),
        bytes: load.bytes,
        share: share_of(all_bytes, weight, all_weights),
        bytes_after: load.bytes,
        free: space.map(|(free, _)| free),
    })
    .collect()
}

/// Returns the bytes by which a dir may differ from its `share`.
fn slack(share: u64, tolerance: u8) -> u64 {
    share_of(share, tolerance.into(), 100)
}

/// How far a log dir is from its share during a search. The dir only gives bytes, or only takes them.
#[derive(Debug, Clone, Copy)]
struct DirGap {
    /// The bytes by which it differed from its share at first.
    gap: u64,
    /// The bytes by which it may differ in the end.
    slack: u64,
    /// The most bytes that it can take.
    room: u64,
    moved: u64,
}

impl DirGap {
    fn new(gap: u64, slack: u64, room: u64) -> Self {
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

    /// Returns the most bytes that it can still give or take, without passing its share by more than `slack`.
    fn limit(&self) -> u64 {
        let limit = self.gap.saturating_add(self.slack).min(self.room);
        limit.saturating_sub(self.moved)
    }
}

#[derive(Debug, Clone, Copy)]
struct MovablePartition {
    source: usize,
    bytes: u64,
}

/// The index of an *item*, which is a `MovablePartition`, and the index of the target dir that it moves to.
type Move = (usize, usize);

/// The state of all log dirs during a search.
#[derive(Debug, Clone)]
struct DirGaps {
    sources: Vec<DirGap>,
    targets: Vec<DirGap>,
}

impl DirGaps {
    fn pair(&mut self, source: usize, target: usize) -> impl Iterator<Item = &mut DirGap> {
        let source = self.sources.get_mut(source);
        source.into_iter().chain(self.targets.get_mut(target))
    }

    /// Returns a lower bound of the bytes that must still be moved.
    fn bytes_to_move(&self) -> u64 {
        let sum = |dirs: &[DirGap]| dirs.iter().map(|dir| dir.excess(0)).sum::<u64>();
        sum(&self.sources).max(sum(&self.targets))
    }
}

/// Returns the moves, or the most useful ones if the tolerance cannot be reached.
fn fewest_moves(sources: &[DirGap], targets: &[DirGap], items: &[MovablePartition]) -> Vec<Move> {
    let start = DirGaps { sources: sources.to_vec(), targets: targets.to_vec() };
    let mut end = start.clone();
    let mut moves = greedy_moves(&mut end, items);
    let is_even = end.bytes_to_move() == 0;
    let max_moves = if is_even { moves.len().saturating_sub(1) } else { items.len() };
    if let Some(shorter) = ExhaustiveSearch::new(start, items).run(max_moves.min(MAX_DEPTH)) {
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
fn greedy_moves(dirs: &mut DirGaps, items: &[MovablePartition]) -> Vec<Move> {
    // For each source, the size and the index of each item that has not moved yet.
    let mut unmoved = vec![BTreeSet::new(); dirs.sources.len()];
    for (index, item) in items.iter().enumerate() {
        if let Some(of_source) = unmoved.get_mut(item.source) {
            of_source.insert((item.bytes, index));
        }
    }
    let mut moves = Vec::new();
    loop {
        let mut best = None;
        for (source, (from, sizes)) in dirs.sources.iter().zip(&unmoved).enumerate() {
            for (target, to) in dirs.targets.iter().enumerate() {
                for (bytes, item) in candidates(from, to, sizes) {
                    let gain = |measure: fn(&DirGap, u64) -> u64| {
                        let total = |bytes| i128::from(measure(from, bytes)) + i128::from(measure(to, bytes));
                        total(0) - total(bytes)
                    };
                    let rank = (gain(DirGap::excess), gain(DirGap::distance), Reverse(bytes));
                    best = best.max(Some((rank, item, source, target)));
                }
            }
        }
        // A move helps if it lowers the excess by at least one byte.
        let Some(((1.., _, Reverse(bytes)), item, source, target)) = best else {
            return moves;
        };
        for dir in dirs.pair(source, target) {
            dir.moved += bytes;
        }
        if let Some(sizes) = unmoved.get_mut(source) {
            sizes.remove(&(bytes, item));
        }
        moves.push((item, target));
    }
}

/// Returns the partitions worth trying for a move: those of `sizes` just below and above the ideal size and the largest
/// tolerated size, if the target has room for them.
fn candidates(from: &DirGap, to: &DirGap, sizes: &BTreeSet<(u64, usize)>) -> impl Iterator<Item = (u64, usize)> {
    let gap = |dir: &DirGap| dir.gap.saturating_sub(dir.moved);
    let room = to.room.saturating_sub(to.moved);
    let bounds = [gap(from).min(gap(to)), from.limit().min(to.limit())];
    let nearest = bounds.into_iter().flat_map(move |bytes| {
        let bound = (bytes, usize::MAX);
        [sizes.range(..bound).next_back(), sizes.range(bound..).next()]
    });
    nearest.flatten().copied().filter(move |candidate| candidate.0 <= room)
}

/// A depth-first search over sets of items, largest first.
struct ExhaustiveSearch {
    dirs: DirGaps,
    /// The items with their indexes, by descending size.
    items: Vec<(usize, MovablePartition)>,
    /// The bytes of the first 0, 1, 2, ... of them.
    sums: Vec<u64>,
    steps_left: u32,
    moves: Vec<Move>,
}

impl ExhaustiveSearch {
    fn new(dirs: DirGaps, items: &[MovablePartition]) -> Self {
        let mut items: Vec<_> = items.iter().copied().enumerate().collect();
        items.order_by_key(|(_, item)| Reverse(item.bytes));
        let sums = items.iter().scan(0, |sum: &mut u64, (_, item)| {
            *sum = sum.saturating_add(item.bytes);
            Some(*sum)
        });
        Self { dirs, sums: [0].into_iter().chain(sums).collect(), items, steps_left: MAX_STEPS, moves: Vec::new() }
    }

    /// Returns a shortest solution, if it has at most `max_moves` moves and is found in time.
    fn run(mut self, max_moves: usize) -> Option<Vec<Move>> {
        let is_found = (0..=max_moves).any(|count| self.extend(0, count));
        is_found.then_some(self.moves)
    }

    /// Tries to complete the solution with at most `count` of the items from `first` on.
    fn extend(&mut self, first: usize, count: usize) -> bool {
        let bytes_to_move = self.dirs.bytes_to_move();
        if bytes_to_move == 0 {
            return true;
        }
        let mut at = first;
        while let Some(&(index, item)) = self.items.get(at) {
            // Stop once even the largest of the remaining items are too small together.
            let sum = |end: usize| self.sums.get(end).or(self.sums.last()).map_or(0, |total| *total);
            if sum(at + count) - sum(at) < bytes_to_move {
                break;
            }
            at += 1;
            for target in 0..self.dirs.targets.len() {
                let Some(steps_left) = self.steps_left.checked_sub(1) else {
                    return false;
                };
                self.steps_left = steps_left;
                let fits = |dir: &mut DirGap| item.bytes <= dir.limit();
                if !self.dirs.pair(item.source, target).all(fits) {
                    continue;
                }
                for dir in self.dirs.pair(item.source, target) {
                    dir.moved += item.bytes;
                }
                self.moves.push((index, target));
                if self.extend(at, count - 1) {
                    return true;
                }
                self.moves.pop();
                for dir in self.dirs.pair(item.source, target) {
                    dir.moved -= item.bytes;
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

    fn load(name: &str, free: Option<u64>, sizes: &[u64]) -> DirLoad {
        let partition = |(number, size): (i32, &u64)| (TopicPartition::new(name, number), *size);
        DirLoad {
            dir: name.into(),
            volume: None,
            free,
            room: free,
            bytes: sizes.iter().sum(),
            movable: (0..).zip(sizes).map(partition).collect(),
        }
    }

    fn after(loads: &[DirLoad]) -> Vec<u64> {
        let dirs = Balance::plan(loads, DEFAULT_TOLERANCE).dirs;
        dirs.iter().map(|dir| dir.bytes_after).collect()
    }

    #[test]
    fn a_larger_volume_gets_a_larger_share() {
        let loads = [load("a", Some(200), &[200; 4]), load("b", Some(3000), &[])];
        assert_eq!(after(&loads), [200, 600]);
    }

    #[test]
    fn dirs_of_unknown_size_or_on_one_volume_get_equal_shares() {
        let loads = [load("a", None, &[100; 4]), load("b", Some(9000), &[])];
        assert_eq!(after(&loads), [200, 200]);
        let mut loads = [load("a", Some(500), &[100; 4]), load("b", Some(500), &[])];
        for load in &mut loads {
            load.volume = Some("sda".to_owned());
        }
        assert_eq!(after(&loads), [200, 200]);
    }

    #[test]
    fn even_dirs_need_no_move() {
        let balance = Balance::plan(&[load("a", None, &[100, 9]), load("b", None, &[91])], 10);
        assert!(balance.moves.is_empty() && balance.is_even_after_moves());
    }

    #[test]
    fn crumbs_are_not_moved_around_a_partition_that_is_too_large() {
        let loads = [load("a", None, &[10_000, 1, 2, 3]), load("b", None, &[50])];
        let balance = Balance::plan(&loads, DEFAULT_TOLERANCE);
        assert!(balance.moves.is_empty() && !balance.is_even_after_moves());
    }

    #[test]
    fn a_new_disk_is_filled_from_twenty_thousand_partitions() {
        let sizes: Vec<u64> = (0..10_000).map(|number| 1000 + number % 977).collect();
        let loads = [load("a", None, &sizes), load("b", None, &sizes), load("c", None, &[])];
        assert!(Balance::plan(&loads, DEFAULT_TOLERANCE).is_even_after_moves());
    }

    /// Returns the dirs after `moves`.
    fn apply(sources: &[DirGap], targets: &[DirGap], items: &[MovablePartition], moves: &[Move]) -> Vec<DirGap> {
        let mut dirs = [sources, targets].concat();
        for &(item, target) in moves {
            dirs[items[item].source].moved += items[item].bytes;
            dirs[sources.len() + target].moved += items[item].bytes;
        }
        dirs
    }

    fn is_solved(dirs: &[DirGap]) -> bool {
        let is_within = |dir: &DirGap| dir.gap.abs_diff(dir.moved) <= dir.slack && dir.moved <= dir.room;
        dirs.iter().all(is_within)
    }

    proptest! {
        #[test]
        fn no_assignment_needs_fewer_moves(
            gaps in prop::array::uniform3(0..40_u64),
            slack in 0..8_u64,
            room in 20..90_u64,
            sizes in prop::collection::vec((0..2_usize, 1..30_u64), 0..7),
        ) {
            let sources = [gaps[0], gaps[1]].map(|gap| DirGap::new(gap, slack, u64::MAX));
            let first = gaps[2].min(gaps[0] + gaps[1]);
            let targets = [first, gaps[0] + gaps[1] - first].map(|gap| DirGap::new(gap, slack, room));
            let items: Vec<_> = sizes.iter().map(|&(source, bytes)| MovablePartition { source, bytes }).collect();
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
            prop_assert!(end.iter().all(|dir| dir.moved <= dir.room));
            prop_assert_eq!(moves.iter().map(|(item, _)| item).collect::<BTreeSet<_>>().len(), moves.len());
            prop_assert_eq!(is_solved(&end).then_some(moves.len()), solved.map(|solution| solution.len()).min());
        }
    }
}
