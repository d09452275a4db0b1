//! The order of a table: its column, its direction, and the order of names.

use std::cmp::{Ordering, Reverse};

use super::cursor::neighbor;
use crate::terms::Order;

/// The direction in which a table is sorted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// The usual order: names ascending, sizes and severities descending.
    Natural,
    /// The reverse of the usual order.
    Turned,
}

impl Direction {
    /// Returns the opposite direction.
    #[must_use]
    pub(crate) fn turned(self) -> Self {
        match self {
            Self::Natural => Self::Turned,
            Self::Turned => Self::Natural,
        }
    }

    /// Turns a comparison in the usual order into one in this direction.
    pub(crate) fn apply(self, order: Ordering) -> Ordering {
        match self {
            Self::Natural => order,
            Self::Turned => order.reverse(),
        }
    }

    /// Sorts `rows` by a key that ascends in the usual order. Rows with equal keys keep their order in both directions.
    pub(crate) fn sort<T: Copy, K: Ord>(self, rows: &mut [T], key: impl Fn(T) -> K) {
        match self {
            Self::Natural => rows.order_by_cached_key(|row| key(*row)),
            Self::Turned => rows.order_by_cached_key(|row| Reverse(key(*row))),
        }
    }
}

/// Returns the order by the column `step` places to the right of `column`. A new column starts in its usual direction.
pub(crate) fn sort_beside<C: Copy + PartialEq>(columns: &[C], column: C, step: isize) -> (C, Direction) {
    (neighbor(columns, column, step), Direction::Natural)
}

/// Returns the first column whose name starts with `typed`, ignoring case. An empty text names none.
pub(crate) fn column_named<C: Copy, N: AsRef<str>>(
    columns: impl IntoIterator<Item = C>,
    typed: &str,
    name: impl Fn(C) -> N,
) -> Option<C> {
    let starts = |name: &str| name.get(..typed.len()).is_some_and(|start| start.eq_ignore_ascii_case(typed));
    columns.into_iter().find(|column| !typed.is_empty() && starts(name(*column).as_ref()))
}

/// Compares names so that `orders-9` comes before `orders-10`.
pub(crate) fn natural(a: &str, b: &str) -> Ordering {
    split(a).cmp(&split(b)).then_with(|| a.cmp(b))
}

fn split(name: &str) -> (&str, Option<u64>) {
    let digits = name.bytes().rev().take_while(u8::is_ascii_digit).count();
    let (stem, number) = name.split_at(name.len() - digits);
    (stem, number.parse().ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ties_keep_their_order_in_both_directions() {
        for (direction, expected) in [(Direction::Natural, ["b", "c", "aa"]), (Direction::Turned, ["aa", "b", "c"])] {
            let mut rows = ["b", "aa", "c"];
            direction.sort(&mut rows, str::len);
            assert_eq!(rows, expected);
        }
    }

    #[test]
    fn the_next_column_starts_in_its_usual_direction() {
        assert_eq!(sort_beside(&["name", "size"], "size", 1), ("name", Direction::Natural));
    }
}
