//! The order of the log dirs and of their contents.

use super::items::Entry;
use super::load::Loads;
use crate::dashboard::kit::Direction;
use crate::plan::volumes::VolumeRow;
use crate::terms::Order;

/// A column that the Volumes pane can be sorted by.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VolumeColumn {
    /// The name. Log dirs are in the order of the configuration.
    Name,
    /// The state of a log dir.
    State,
    Size,
    /// The free bytes of the volume.
    Free,
    /// The used share of the volume.
    Used,
    /// The allocated bytes of Kafka's files.
    Kafka,
    /// The bytes of other files.
    Foreign,
    /// Kafka's bytes compared with the mean of all log dirs.
    Imbalance,
    /// The time until the volume is full.
    FullIn,
    /// The allocated bytes, with indexes.
    Bytes,
    /// The length of the `.log` files.
    Length,
    Files,
    /// The time of the last write.
    Written,
}

impl VolumeColumn {
    /// The columns of the table of log dirs.
    pub(crate) const OF_DIRS: [Self; 9] = [
        Self::Name,
        Self::State,
        Self::Size,
        Self::Free,
        Self::Used,
        Self::Kafka,
        Self::Foreign,
        Self::Imbalance,
        Self::FullIn,
    ];
    /// The columns of the contents of a log dir.
    pub(crate) const OF_ITEMS: [Self; 5] = [Self::Name, Self::Bytes, Self::Length, Self::Files, Self::Written];

    /// Returns the name that `:sort` accepts.
    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Name => "NAME",
            Self::State => "STATE",
            Self::Size => "SIZE",
            Self::Free => "FREE",
            Self::Used => "USED",
            Self::Kafka => "KAFKA",
            Self::Foreign => "FOREIGN",
            Self::Imbalance => "IMBALANCE",
            Self::FullIn => "FULL IN",
            Self::Bytes => "BYTES",
            Self::Length => "LENGTH",
            Self::Files => "FILES",
            Self::Written => "WRITTEN",
        }
    }

    /// Returns whether the natural order is descending, so that the largest or worst row comes first.
    pub(crate) fn descends(self) -> bool {
        !matches!(self, Self::Name | Self::Free | Self::FullIn)
    }
}

/// A column and a direction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VolumeSort {
    /// The column that decides the order.
    pub column: VolumeColumn,
    /// Whether the column's natural order is reversed.
    pub direction: Direction,
}

impl VolumeSort {
    pub(super) fn natural(column: VolumeColumn) -> Self {
        Self { column, direction: Direction::Natural }
    }

    /// Sorts log dirs, each with its index in the configuration. Unknown values come last.
    pub(super) fn sort_dirs(self, rows: &mut [(usize, &VolumeRow)], loads: &Loads) {
        let size = |row: &VolumeRow| row.facts.space.map(|space| space.total);
        let free = |row: &VolumeRow| row.facts.space.map_or(u64::MAX, |space| space.free);
        let used = |row: &VolumeRow| row.facts.space.map(|space| space.used_percent());
        let full_in = |row: &VolumeRow| {
            let seconds = loads
                .of(row)
                .filter(|pressure| pressure.is_served)
                .and_then(|pressure| pressure.forecast.outlook.full_in());
            (!row.is_exhausted(), seconds.unwrap_or(u64::MAX))
        };
        rows.order_by(|(first, a), (second, b)| {
            let order = match self.column {
                VolumeColumn::State => b.state.cmp(&a.state),
                VolumeColumn::Size => size(b).cmp(&size(a)),
                VolumeColumn::Free => free(a).cmp(&free(b)),
                VolumeColumn::Used => used(b).cmp(&used(a)),
                VolumeColumn::Kafka => b.kafka().cmp(&a.kafka()),
                VolumeColumn::Foreign => b.foreign.cmp(&a.foreign),
                VolumeColumn::Imbalance => b.imbalance.cmp(&a.imbalance),
                VolumeColumn::FullIn => full_in(a).cmp(&full_in(b)),
                _ => first.cmp(second),
            };
            self.direction.apply(order).then(first.cmp(second))
        });
    }

    pub(super) fn sort_entries(self, entries: &mut [Entry]) {
        entries.order_by(|first, second| {
            let a = &first.item;
            let b = &second.item;
            let order = match self.column {
                VolumeColumn::Name => a.order(b),
                VolumeColumn::Length => second.data.log_bytes.cmp(&first.data.log_bytes),
                VolumeColumn::Files => b.usage.files.cmp(&a.usage.files),
                VolumeColumn::Written => b.written_at.cmp(&a.written_at),
                _ => b.usage.allocated.cmp(&a.usage.allocated),
            };
            self.direction.apply(order).then_with(|| a.order(b))
        });
    }
}
