//! Decides which rows a table lists, and in which order.
//!
//! A table is sorted by a column in a direction, and can have a text filter. *Minor* partitions, which are empty or
//! internal, are *folded* into one row, so that the table leads with those that matter.

use std::cmp::{Ordering, Reverse};

use regex::Regex;

use super::cursor::neighbor;
use crate::present::text;
use crate::terms::Order;

/// Kafka's own partitions have segments of 100 MiB and are compacted. One of this size deserves a row.
const LARGE_INTERNAL_BYTES: u64 = 256 << 20;
/// Fewer rows than this are listed, because a fold would save nothing.
pub(crate) const MIN_FOLDED_ROWS: usize = 2;
/// The key that lists the folded rows, and folds them again.
pub(crate) const FOLD_KEY: char = 'z';

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum SortDirection {
    /// The usual order: names ascending, sizes and severities descending.
    #[default]
    Usual,
    Reversed,
}

impl SortDirection {
    /// Turns a comparison in the usual order into one in this direction.
    pub(crate) fn apply(self, order: Ordering) -> Ordering {
        match self {
            Self::Usual => order,
            Self::Reversed => order.reverse(),
        }
    }

    /// Sorts `rows` by a key that ascends in the usual order. Rows with equal keys keep their order in both directions.
    pub(crate) fn sort<T: Copy, K: Ord>(self, rows: &mut [T], key: impl Fn(T) -> K) {
        match self {
            Self::Usual => rows.order_by_cached_key(|row| key(*row)),
            Self::Reversed => rows.order_by_cached_key(|row| Reverse(key(*row))),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SortOrder {
    Ascending,
    Descending,
}

/// A column that a pane can sort its rows by.
pub(crate) trait SortKey: Copy + PartialEq {
    fn title(self) -> &'static str;

    /// Checks whether the usual order is descending, so that the largest or worst row comes first.
    fn descends(self) -> bool;

    /// Returns the title as the operator types it after the command `:sort`.
    fn command_name(self) -> String {
        self.title().to_ascii_lowercase().replace(' ', "-")
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Sort<C> {
    pub(crate) column: C,
    pub(crate) direction: SortDirection,
}

impl<C: Copy + PartialEq> Sort<C> {
    pub(crate) fn by(column: C) -> Self {
        Self { column, direction: SortDirection::Usual }
    }

    pub(crate) fn reversed(self) -> Self {
        match self.direction {
            SortDirection::Usual => Self { direction: SortDirection::Reversed, ..self },
            SortDirection::Reversed => Self::by(self.column),
        }
    }

    /// Returns the order by the column `step` places to the right. A new column starts in its usual direction.
    pub(crate) fn by_neighbor(self, columns: &[C], step: isize) -> Self {
        Self::by(neighbor(columns, self.column, step))
    }

    /// Returns the arrow in the title of `column`; `None` if the table is sorted by another one.
    pub(crate) fn arrow(self, column: C) -> Option<SortOrder>
    where
        C: SortKey,
    {
        let is_descending = column.descends() == (self.direction == SortDirection::Usual);
        let order = if is_descending { SortOrder::Descending } else { SortOrder::Ascending };
        (self.column == column).then_some(order)
    }
}

/// Returns the first column whose name starts with `typed`, ignoring case. An empty text names none.
pub(crate) fn column_named<'a, C: SortKey + 'a>(columns: impl IntoIterator<Item = &'a C>, typed: &str) -> Option<C> {
    let typed = typed.to_ascii_lowercase();
    columns.into_iter().copied().find(|column| !typed.is_empty() && column.command_name().starts_with(&typed))
}

/// Compares names so that `orders-9` comes before `orders-10`.
pub(crate) fn natural_cmp(a: &str, b: &str) -> Ordering {
    split_trailing_number(a).cmp(&split_trailing_number(b)).then_with(|| a.cmp(b))
}

fn split_trailing_number(name: &str) -> (&str, Option<u64>) {
    let digits = name.bytes().rev().take_while(u8::is_ascii_digit).count();
    let (stem, number) = name.split_at(name.len() - digits);
    (stem, number.parse().ok())
}

/// A pattern that selects rows.
#[derive(Debug, Clone, Default)]
pub struct Filter {
    text: String,
    regex: Option<Regex>,
    inverted: bool,
    error: Option<String>,
}

impl Filter {
    /// Parses `text` as a case-insensitive regular expression. A leading `!` inverts it.
    ///
    /// An invalid pattern hides nothing and keeps its error.
    pub fn new(text: &str) -> Self {
        let (inverted, pattern) = match text.strip_prefix('!') {
            Some(rest) => (true, rest),
            None => (false, text),
        };
        let mut filter = Self { text: text.to_owned(), inverted, ..Self::default() };
        if pattern.is_empty() {
            return filter;
        }
        match regex::RegexBuilder::new(pattern).case_insensitive(true).size_limit(1 << 20).build() {
            Ok(regex) => filter.regex = Some(regex),
            Err(error) => {
                let text = error.to_string();
                let cause_line = text.lines().last().unwrap_or_default();
                filter.error = Some(cause_line.trim_start_matches("error: ").to_owned());
            }
        }
        filter
    }

    pub fn text(&self) -> &str {
        &self.text
    }

    pub(crate) fn error(&self) -> Option<&str> {
        self.error.as_deref()
    }

    /// Checks whether the filter can hide rows.
    pub fn is_active(&self) -> bool {
        self.regex.is_some()
    }

    /// Removes the filter if it can hide rows, and returns whether it did.
    pub(crate) fn clear(&mut self) -> bool {
        let was_active = self.is_active();
        if was_active {
            *self = Self::default();
        }
        was_active
    }

    pub(crate) fn accepts<'a>(&self, mut texts: impl Iterator<Item = &'a str>) -> bool {
        self.regex.as_ref().is_none_or(|regex| texts.any(|text| regex.is_match(text)) != self.inverted)
    }
}

impl PartialEq for Filter {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

/// Checks whether a topic or a partition dir is one of Kafka's own.
pub(crate) fn is_internal_topic(name: &str) -> bool {
    name.starts_with("__")
}

/// Checks whether a partition is empty, or is internal and of the usual size. It is folded unless it has a problem.
pub(crate) fn is_minor_partition(name: &str, bytes: Option<u64>) -> bool {
    bytes == Some(0) || is_internal_topic(name) && bytes.is_none_or(|bytes| bytes < LARGE_INTERNAL_BYTES)
}

/// Whether the folded rows are listed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum RowFold {
    #[default]
    Closed,
    Open,
}

impl RowFold {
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
pub(crate) fn minor_partitions_label(partitions: u64) -> String {
    text::plural(partitions, "empty or internal partition", "empty or internal partitions")
}

/// Returns the line that stands for minor partitions below a table, with its key.
pub(crate) fn folded_rows_text(partitions: u64) -> String {
    format!("▸ {}. Press {FOLD_KEY} to list them.", minor_partitions_label(partitions))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ties_keep_their_order_in_both_directions() {
        for (direction, expected) in
            [(SortDirection::Usual, ["b", "c", "aa"]), (SortDirection::Reversed, ["aa", "b", "c"])]
        {
            let mut rows = ["b", "aa", "c"];
            direction.sort(&mut rows, str::len);
            assert_eq!(rows, expected);
        }
    }

    #[test]
    fn the_next_column_starts_in_its_usual_direction() {
        assert_eq!(Sort::by("size").reversed().by_neighbor(&["name", "size"], 1), Sort::by("name"));
    }
}
