//! The columns of the list of replicas, and the order that each one gives.

use std::cmp::Ordering;

use super::history::Track;
use crate::dashboard::kit::column_named;
use crate::observe::cluster::ReplicaRow;

/// A column of the list of replicas, from left to right.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ReplicaColumn {
    Partition,
    Leader,
    Isr,
    /// The broker that holds the replica.
    Replica,
    LagRecords,
    LagBytes,
    /// The bytes that the replica writes per second.
    Rate,
    /// The time until the replica is in sync.
    InSyncIn,
    /// The most important fact about the replica.
    Note,
}

impl ReplicaColumn {
    /// All columns, from left to right.
    pub const ALL: [Self; 9] = [
        Self::Partition,
        Self::Leader,
        Self::Isr,
        Self::Replica,
        Self::LagRecords,
        Self::LagBytes,
        Self::Rate,
        Self::InSyncIn,
        Self::Note,
    ];

    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Partition => "PARTITION",
            Self::Leader => "LEADER",
            Self::Isr => "ISR",
            Self::Replica => "BROKER",
            Self::LagRecords => "RECORDS",
            Self::LagBytes => "LAG",
            Self::Rate => "RATE",
            Self::InSyncIn => "ETA",
            Self::Note => "STATUS",
        }
    }

    /// Returns whether the column sorts in descending order by default.
    pub(crate) fn descends(self) -> bool {
        matches!(self, Self::LagRecords | Self::LagBytes | Self::Rate | Self::InSyncIn | Self::Note)
    }

    /// Returns the column whose name starts with `name`, ignoring case.
    pub fn parse(name: &str) -> Option<Self> {
        column_named(Self::ALL, name, Self::title)
    }

    /// Compares two replicas in the column's default direction. The caller orders ties by name.
    pub(super) fn compare(self, a: Replica<'_>, b: Replica<'_>) -> Ordering {
        match self {
            Self::Partition => a.name_rank.cmp(&b.name_rank),
            Self::Leader => a.row.leader.cmp(&b.row.leader),
            Self::Isr => a.row.isr.len().cmp(&b.row.isr.len()),
            Self::Replica => a.row.broker.cmp(&b.row.broker),
            Self::LagRecords => b.records().cmp(&a.records()),
            Self::LagBytes => (b.bytes(), b.records()).cmp(&(a.bytes(), a.records())),
            Self::Rate => {
                let rate = |replica: Replica<'_>| replica.row.log_end.and(replica.row.bytes_per_s).unwrap_or(-1.0);
                rate(b).total_cmp(&rate(a))
            }
            Self::InSyncIn => b.row.in_sync_in.rank().cmp(&a.row.in_sync_in.rank()),
            Self::Note => {
                let urgency = |replica: Replica<'_>| (severity(replica.row), replica.truncated, replica.records());
                urgency(b).cmp(&urgency(a))
            }
        }
    }
}

/// A replica with everything that it is sorted by. An unknown value sorts as the worst.
#[derive(Clone, Copy)]
pub(super) struct Replica<'a> {
    pub(super) row: &'a ReplicaRow,
    pub(super) track: &'a Track,
    /// The records that the replica will truncate at startup.
    pub(super) truncated: u64,
    /// The place of the topic in natural order, and the partition number.
    pub(super) name_rank: (usize, i32),
}

impl Replica<'_> {
    fn records(self) -> u64 {
        self.track.lag.map_or(u64::MAX, |lag| lag.records)
    }

    fn bytes(self) -> u64 {
        self.track.lag.and_then(|lag| lag.bytes).unwrap_or(u64::MAX)
    }
}

/// Returns whether a replica is outside the ISR, or its partition has no leader.
pub(super) fn is_behind(row: &ReplicaRow) -> bool {
    !row.is_in_sync() || row.leader.is_none()
}

/// Returns how urgently a replica needs attention. Zero means not at all.
pub(super) fn severity(row: &ReplicaRow) -> u8 {
    let is_below_min = row.is_under_min_isr() == Some(true);
    match row {
        _ if row.leader.is_none() => 5,
        _ if !row.is_in_sync() && row.isr.len() <= 1 => 4,
        _ if !row.is_in_sync() && is_below_min => 3,
        _ if !row.is_in_sync() => 2,
        _ if is_below_min || !row.causes.is_empty() => 1,
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_column_is_found_by_the_start_of_its_title() {
        for column in ReplicaColumn::ALL {
            assert_eq!(ReplicaColumn::parse(column.title()), Some(column));
        }
        assert_eq!(ReplicaColumn::parse("re"), Some(ReplicaColumn::LagRecords));
        assert_eq!(ReplicaColumn::parse("eta"), Some(ReplicaColumn::InSyncIn));
        assert_eq!(ReplicaColumn::parse("stat"), Some(ReplicaColumn::Note));
        assert_eq!(ReplicaColumn::parse(""), None);
    }
}
