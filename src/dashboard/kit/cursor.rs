//! Moves a cursor through rows, tabs or columns. A negative `step` moves it back.

/// Adds `step` to `index`, and stops at both ends of `len` rows.
pub(crate) fn moved(index: usize, step: isize, len: usize) -> usize {
    index.saturating_add_signed(step).min(len.saturating_sub(1))
}

/// Returns the row `step` rows after `index`, and stops at both ends. `None` counts as the first row.
pub(crate) fn moved_row<T>(rows: &[T], index: Option<usize>, step: isize) -> Option<&T> {
    rows.get(moved(index.unwrap_or(0), step, rows.len()))
}

/// Adds `step` to `index`, and wraps around at both ends of `len` items.
pub(crate) fn moved_wrapping(index: usize, step: isize, len: usize) -> usize {
    let next = index.cast_signed().saturating_add(step);
    next.checked_rem_euclid(len.cast_signed()).map_or(0, isize::cast_unsigned)
}

/// Returns the item `step` places after `item`, and wraps around.
pub(crate) fn neighbor<T: Copy + PartialEq>(all: &[T], item: T, step: isize) -> T {
    let index = all.iter().position(|&other| other == item).unwrap_or(0);
    all.get(moved_wrapping(index, step, all.len())).copied().unwrap_or(item)
}

/// Returns the index of the selected row, or else of the first row; `None` if there is no row.
pub(crate) fn selected_index<T>(rows: &[T], is_selected: impl FnMut(&T) -> bool) -> Option<usize> {
    rows.iter().position(is_selected).or((!rows.is_empty()).then_some(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_stops_at_both_ends() {
        assert_eq!([isize::MIN, -1, 1, isize::MAX].map(|step| moved(2, step, 5)), [0, 1, 3, 4]);
        assert_eq!(moved_row(&['a', 'b'], None, 1), Some(&'b'));
        assert_eq!(moved_row::<char>(&[], None, 1), None);
    }

    #[test]
    fn neighbors_wrap_around() {
        assert_eq!([-1, 1, 3].map(|step| neighbor(&['a', 'b', 'c'], 'a', step)), ['c', 'b', 'a']);
        assert_eq!(neighbor(&[], 'a', 1), 'a');
    }

    #[test]
    fn a_selection_that_is_not_shown_leaves_the_cursor_on_the_first_row() {
        assert_eq!([8, 9].map(|selected| selected_index(&[7, 8], |row| *row == selected)), [Some(1), Some(0)]);
        assert_eq!(selected_index::<u8>(&[], |_| true), None);
    }
}
