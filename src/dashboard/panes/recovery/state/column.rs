//! The columns by which the Recovery pane's partition table can be sorted.

use crate::dashboard::kit::{SortKey, column_named};

/// A column of the partition table, from left to right.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub enum RecoveryColumn {
    Partition,
    Dir,
    #[default]
    State,
    Segments,
    /// The size of the `.log` files.
    Bytes,
    /// The records that are lost or would be lost.
    Loss,
    Finding,
}

impl SortKey for RecoveryColumn {
    fn title(self) -> &'static str {
        match self {
            Self::Partition => "PARTITION",
            Self::Dir => "DIR",
            Self::State => "STATE",
            Self::Segments => "SEGMENTS",
            Self::Bytes => "BYTES",
            Self::Loss => "OFFSETS",
            Self::Finding => "FINDING",
        }
    }

    fn descends(self) -> bool {
        matches!(self, Self::Segments | Self::Bytes | Self::Loss | Self::Finding)
    }
}

impl RecoveryColumn {
    pub const ALL: [Self; 7] =
        [Self::Partition, Self::Dir, Self::State, Self::Segments, Self::Bytes, Self::Loss, Self::Finding];

    /// Returns the column whose name or title on screen starts with `name`, ignoring case.
    pub fn parse(name: &str) -> Option<Self> {
        let name = name.to_ascii_uppercase();
        // `title` gives the names that `:sort` takes. The table shows two columns under other titles.
        let name = match name.as_str() {
            "SIZE" => "BYTES",
            "LOSS" => "OFFSETS",
            other => other,
        };
        column_named(&Self::ALL, name)
    }
}
