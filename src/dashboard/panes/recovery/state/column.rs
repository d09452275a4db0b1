//! The columns by which the partition table can be sorted.

use crate::dashboard::kit::{SortKey, column_named};

/// A column of the partition table, from left to right.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub enum LogColumn {
    Partition,
    Dir,
    #[default]
    State,
    Segments,
    /// The size of the `.log` files.
    Bytes,
    /// The records that are lost or would be lost.
    Offsets,
    Finding,
}

impl SortKey for LogColumn {
    fn title(self) -> &'static str {
        match self {
            Self::Partition => "PARTITION",
            Self::Dir => "DIR",
            Self::State => "STATE",
            Self::Segments => "SEGMENTS",
            Self::Bytes => "BYTES",
            Self::Offsets => "OFFSETS",
            Self::Finding => "FINDING",
        }
    }

    fn descends(self) -> bool {
        matches!(self, Self::Segments | Self::Bytes | Self::Offsets | Self::Finding)
    }
}

impl LogColumn {
    pub const ALL: [Self; 7] =
        [Self::Partition, Self::Dir, Self::State, Self::Segments, Self::Bytes, Self::Offsets, Self::Finding];

    /// Returns the column whose name or title on screen starts with `name`, ignoring case.
    pub fn parse(name: &str) -> Option<Self> {
        let name = name.to_ascii_uppercase();
        let name = match name.as_str() {
            "SIZE" => "BYTES",
            "LOSS" => "OFFSETS",
            other => other,
        };
        column_named(&Self::ALL, name)
    }
}
