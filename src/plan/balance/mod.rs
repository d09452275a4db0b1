//! Plans the fewest moves that even out the log dirs of a broker.
//!
//! Each log dir has a share of the partitions' bytes, in proportion to the space that it can give them: what they use
//! there now, plus what is free. The dirs are even when each is within a tolerance of its share. Partitions move only
//! from dirs above their share to dirs below it, so no move waits for the space that another one frees.
//!
//! Dirs on one volume, and those of a running broker before Kafka 3.3, get equal shares. The budget of each volume
//! limits what it takes. Offline, cordoned and failing dirs, the metadata log, and partitions that `move` refuses are
//! left out.

mod search;

use std::path::{Path, PathBuf};

use search::{Item, Side, fewest_moves};

use super::budget::VolumeBudget;
use super::volumes::{DirState, VolumeReport, VolumeRow};
use crate::log::UsageKind;
use crate::terms::TopicPartition;

/// The percentage by which a log dir may differ from its share, unless the operator gives another.
pub(crate) const DEFAULT_TOLERANCE: u8 = 10;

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
    pub(crate) fn of(row: &VolumeRow) -> Option<Self> {
        (row.state == DirState::Online).then(|| Self {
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
pub(crate) struct DirShare {
    pub(crate) dir: PathBuf,
    pub(crate) bytes: u64,
    /// The bytes that it would have if the dirs were exactly even.
    pub(crate) share: u64,
    pub(crate) bytes_after: u64,
    /// The free bytes that are its part of the volume.
    free: Option<u64>,
}

/// One move of a balance.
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
    pub(crate) dirs: Vec<DirShare>,
    pub(crate) moves: Vec<PlannedMove>,
    /// The percentage by which a dir may differ from its share.
    pub(crate) tolerance: u8,
}

impl Balance {
    /// Plans the moves. If no moves make the dirs even, it plans those that bring them clearly closer.
    pub(crate) fn plan(loads: &[DirLoad], tolerance: u8) -> Self {
        let mut dirs = shares(loads);
        let mut sources = Vec::new();
        let mut targets = Vec::new();
        let mut items = Vec::new();
        let mut origins = Vec::new();
        let mut target_dirs = Vec::new();
        for (index, (dir, load)) in dirs.iter().zip(loads).enumerate() {
            let gap = dir.bytes.abs_diff(dir.share);
            let slack = slack(dir.share, tolerance);
            if dir.bytes <= dir.share {
                let on_volume = loads.iter().filter(|other| other.shares_volume_with(load)).count() as u64;
                let room = load.room.map(|room| room / on_volume);
                targets.push(Side::new(gap, slack, room.unwrap_or(u64::MAX)));
                target_dirs.push(index);
                continue;
            }
            for (partition, bytes) in load.movable.iter().filter(|(_, bytes)| *bytes > 0) {
                items.push(Item { source: sources.len(), bytes: *bytes });
                origins.push((index, partition, *bytes));
            }
            sources.push(Side::new(gap, slack, u64::MAX));
        }
        let mut moves = Vec::new();
        for (item, target) in fewest_moves(&sources, &targets, &items) {
            let (Some(&(from, partition, bytes)), Some(&to)) = (origins.get(item), target_dirs.get(target)) else {
                continue;
            };
            if let Ok([from, to]) = dirs.get_disjoint_mut([from, to]) {
                from.bytes_after = from.bytes_after.saturating_sub(bytes);
                to.bytes_after = to.bytes_after.saturating_add(bytes);
                moves.push(PlannedMove {
                    partition: partition.clone(),
                    from: from.dir.clone(),
                    to: to.dir.clone(),
                    bytes,
                });
            }
        }
        Self { dirs, moves, tolerance }
    }

    /// Checks whether every dir is within the tolerance after the moves.
    pub(crate) fn ends_even(&self) -> bool {
        let mut dirs = self.dirs.iter();
        dirs.all(|dir| dir.bytes_after.abs_diff(dir.share) <= slack(dir.share, self.tolerance))
    }

    pub(crate) fn moved_bytes(&self) -> u64 {
        self.moves.iter().map(|planned| planned.bytes).sum()
    }
}

/// Checks whether a balance is worth suggesting.
pub(crate) fn is_uneven(report: &VolumeReport) -> bool {
    let mut rows = report.rows.iter();
    rows.any(|row| exceeds_share(report, &row.facts.dir))
}

/// Checks whether `dir` exceeds its share, and by at least 5% of its space.
fn exceeds_share(report: &VolumeReport, dir: &Path) -> bool {
    let loads: Vec<DirLoad> = report.rows.iter().filter_map(DirLoad::of).collect();
    report.is_whole()
        && shares(&loads).iter().filter(|share| share.dir == dir).any(|share| {
            let space = share.free.unwrap_or(0).saturating_add(share.bytes);
            share.bytes.saturating_sub(share.share) > slack(share.share, DEFAULT_TOLERANCE).max(space / 20)
        })
}

fn shares(loads: &[DirLoad]) -> Vec<DirShare> {
    // The free bytes and the whole space of a dir, as its part of the volume.
    let space = |load: &DirLoad| {
        let same = loads.iter().filter(|other| other.shares_volume_with(load));
        let count = same.clone().count() as u64;
        let used = same.map(|other| other.bytes).sum();
        let free = load.free?;
        Some((free / count, free.saturating_add(used) / count))
    };
    let spaces: Vec<Option<(u64, u64)>> = loads.iter().map(space).collect();
    let weights: Option<Vec<u64>> = spaces.iter().map(|space| space.map(|sizes| sizes.1.max(1))).collect();
    let weights = weights.unwrap_or_else(|| vec![1; loads.len()]);
    let all_weights = weights.iter().fold(0, |sum: u64, weight| sum.saturating_add(*weight));
    let all_bytes = loads.iter().map(|load| load.bytes).sum();
    let dirs = loads.iter().zip(weights).zip(spaces);
    dirs.map(|((load, weight), space)| DirShare {
        dir: load.dir.clone(),
        bytes: load.bytes,
        share: part(all_bytes, weight, all_weights),
        bytes_after: load.bytes,
        free: space.map(|(free, _)| free),
    })
    .collect()
}

fn slack(share: u64, tolerance: u8) -> u64 {
    part(share, tolerance.into(), 100)
}

/// Returns `numerator / denominator` of `whole`.
fn part(whole: u64, numerator: u64, denominator: u64) -> u64 {
    let exact = u128::from(whole) * u128::from(numerator) / u128::from(denominator.max(1));
    u64::try_from(exact).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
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
        assert!(balance.moves.is_empty() && balance.ends_even());
    }

    #[test]
    fn crumbs_are_not_moved_around_a_partition_that_is_too_large() {
        let loads = [load("a", None, &[10_000, 1, 2, 3]), load("b", None, &[50])];
        let balance = Balance::plan(&loads, DEFAULT_TOLERANCE);
        assert!(balance.moves.is_empty() && !balance.ends_even());
    }

    #[test]
    fn a_new_disk_is_filled_from_twenty_thousand_partitions() {
        let sizes: Vec<u64> = (0..10_000).map(|number| 1000 + number % 977).collect();
        let loads = [load("a", None, &sizes), load("b", None, &sizes), load("c", None, &[])];
        assert!(Balance::plan(&loads, DEFAULT_TOLERANCE).ends_even());
    }
}
