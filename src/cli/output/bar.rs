//! Bars for progress and disk usage.

use super::style::Style;
use crate::present::volumes::{FILLING_UP, NEARLY_FULL};

/// The width of a usage bar in columns, without its percentage.
const USAGE_CELLS: usize = 20;

/// Returns a bar of `cells` columns, such as `███░░░`. It is full only when `part` has reached `whole`.
pub(crate) fn bar(part: u64, whole: u64, cells: usize) -> String {
    let filled = (u128::from(part.min(whole)) * cells as u128)
        .checked_div(u128::from(whole))
        .and_then(|filled| usize::try_from(filled).ok())
        .unwrap_or(0);
    "█".repeat(filled) + &"░".repeat(cells.saturating_sub(filled))
}

/// Returns a bar with its percentage, such as `█████████████████░░░  87%`, colored by how full it is.
pub(crate) fn usage_bar(used: u64, total: u64) -> String {
    let bar = bar(used, total, USAGE_CELLS);
    let Some(percent) = crate::present::text::percent(used, total) else {
        return format!("{bar}  n/a");
    };
    let style = match percent {
        NEARLY_FULL.. => Style::Danger,
        FILLING_UP.. => Style::Warning,
        _ => Style::Good,
    };
    format!("{} {percent:>3}%", style.paint(bar))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bar_is_full_only_at_the_end() {
        assert_eq!(bar(0, 0, 4), "░░░░");
        assert_eq!(bar(50, 100, 4), "██░░");
        assert_eq!(bar(u64::MAX - 1, u64::MAX, 4), "███░");
        assert_eq!(bar(101, 100, 4), "████");
    }

    #[test]
    fn usage_has_a_fixed_width() {
        assert_eq!(usage_bar(25, 100), "█████░░░░░░░░░░░░░░░  25%");
        assert_eq!(usage_bar(0, 0), "░░░░░░░░░░░░░░░░░░░░  n/a");
    }
}
