//! Decides which partitions share one row, so that a table leads with those that matter.

use crate::present::text;

/// Kafka's own partitions have segments of 100 MiB and are compacted. One of this size deserves a row.
const LARGE_INTERNAL_BYTES: u64 = 256 << 20;
/// Fewer rows than this are listed, because a fold would save nothing.
pub(crate) const MIN_FOLDED: usize = 2;
/// The key that lists the folded rows, and folds them again.
pub(crate) const FOLD_KEY: char = 'z';

/// Checks whether a topic or a partition dir is one of Kafka's own.
pub(crate) fn is_internal(name: &str) -> bool {
    name.starts_with("__")
}

/// Checks whether a partition is empty, or is internal and of the usual size. It is folded unless it has a problem.
pub(crate) fn is_minor(name: &str, bytes: Option<u64>) -> bool {
    bytes == Some(0) || is_internal(name) && bytes.is_none_or(|bytes| bytes < LARGE_INTERNAL_BYTES)
}

/// Whether the folded rows are listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Fold {
    #[default]
    Closed,
    Open,
}

impl Fold {
    pub(crate) fn toggle(&mut self) {
        *self = match self {
            Self::Closed => Self::Open,
            Self::Open => Self::Closed,
        };
    }

    pub(crate) fn glyph(self) -> char {
        match self {
            Self::Closed => '▸',
            Self::Open => '▾',
        }
    }
}

/// Returns the name of the row that stands for this many minor partitions.
pub(crate) fn minor_label(partitions: u64) -> String {
    text::plural(partitions, "empty or internal partition", "empty or internal partitions")
}

/// Returns the line that stands for minor partitions below a table, with its key.
pub(crate) fn fold_line(partitions: u64) -> String {
    format!("▸ {}. Press {FOLD_KEY} to list them.", minor_label(partitions))
}
