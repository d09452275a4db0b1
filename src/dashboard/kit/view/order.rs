//! The order of a table whose rows the state does not sort. It compares what the cells show.

use std::cmp::Ordering;

use super::drawn::Resort;
use crate::dashboard::kit::{cursor, natural};
use crate::terms::Order;

/// A column that can be sorted by: its index, and whether it holds quantities.
pub(super) type SortColumn = (usize, bool);
pub(super) type Sort = (usize, SortOrder);

/// Returns the order after a change. Stepping past the last column returns to the pane's own order.
pub(super) fn changed(sort: Option<Sort>, change: Resort, columns: &[SortColumn]) -> Option<Sort> {
    let first_order = |&(index, is_quantity): &SortColumn| {
        (index, if is_quantity { SortOrder::Descending } else { SortOrder::Ascending })
    };
    let reversed = |(index, order): Sort| match order {
        SortOrder::Ascending => (index, SortOrder::Descending),
        SortOrder::Descending => (index, SortOrder::Ascending),
    };
    match change {
        Resort::Reverse => sort.map(reversed).or(columns.first().map(|column| (column.0, SortOrder::Descending))),
        Resort::By(index) if sort.is_some_and(|sort| sort.0 == index) => sort.map(reversed),
        Resort::By(index) => columns.iter().find(|column| column.0 == index).map(first_order).or(sort),
        Resort::Beside(step) => {
            let place = sort.and_then(|sort| columns.iter().position(|column| column.0 == sort.0));
            columns.get(cursor::wrapped(place.unwrap_or(columns.len()), step, columns.len() + 1)).map(first_order)
        }
    }
}

/// Returns the indexes of `texts` in their order. Texts that are not quantities come last among quantities.
pub(super) fn sorted(texts: &[String], is_quantity: bool, order: SortOrder) -> Vec<usize> {
    let key = |(index, text): (usize, &String)| (index, if is_quantity { magnitude(text) } else { None });
    let mut rows: Vec<_> = texts.iter().enumerate().map(key).collect();
    let text = |index: usize| texts.get(index).map_or("", |text| text.trim());
    rows.order_by(|a, b| {
        let ascending = match (a.1, b.1) {
            (Some(a), Some(b)) => a.total_cmp(&b),
            (None, None) => natural(text(a.0), text(b.0)),
            (Some(_), None) => return Ordering::Less,
            (None, Some(_)) => return Ordering::Greater,
        };
        match order {
            SortOrder::Ascending => ascending,
            SortOrder::Descending => ascending.reverse(),
        }
    });
    rows.into_iter().map(|row| row.0).collect()
}

/// Returns a count, a size in bytes or a duration in seconds.
fn magnitude(text: &str) -> Option<f64> {
    let mut words = text.split_whitespace();
    let number = words.next()?.trim_start_matches(['~', '−', '+', '>']).replace(',', "");
    let digits = number.split(|c: char| !c.is_ascii_digit() && c != '.').next()?;
    let unit = words.next().unwrap_or_default();
    let size = ["KiB", "MiB", "GiB", "TiB", "PiB"].iter().zip(1..).find(|size_unit| *size_unit.0 == unit);
    let factor = match (unit, size) {
        (_, Some((_, power))) => 1024_f64.powi(power),
        ("min", _) => 60.0,
        ("h", _) => 3600.0,
        ("d" | "day" | "days", _) => 86_400.0,
        ("year" | "years", _) => 31_556_952.0,
        _ => 1.0,
    };
    // A duration has up to two parts, as in "2 h 30 min".
    let rest = match unit {
        "d" | "h" | "min" => magnitude(&words.collect::<Vec<_>>().join(" ")),
        _ => None,
    };
    Some(digits.parse::<f64>().ok()? * factor + rest.unwrap_or(0.0))
}

/// The direction in which a column is sorted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SortOrder {
    Ascending,
    Descending,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::present::text;

    #[test]
    fn sizes_durations_and_counts_are_ordered_by_their_value() {
        for format in [text::bytes, text::duration, text::count] {
            let values = [3, 5_000_000_000, 7800, 70_000, 2_000_000, 9000];
            let mut texts = values.map(format).to_vec();
            texts.insert(0, "-".to_owned());
            assert_eq!(sorted(&texts, true, SortOrder::Descending), [2, 5, 4, 6, 3, 1, 0], "{texts:?}");
        }
    }
}
