//! Divides the overview among its four panes by what they have to show.

use ratatui::layout::{Constraint, Layout, Rect};

use crate::dashboard::screen::pane::Height;

/// From this width on, the panes stand in two columns.
const TWO_COLUMNS: u16 = 116;
/// The top and the bottom border of a pane.
const BORDERS: u16 = 2;
/// The lines of the Events pane, borders included.
const MIN_EVENTS: u16 = 4;
const MAX_EVENTS: u16 = 10;
/// The Events pane is left out if a summary would get fewer lines than this.
const COMFORTABLE: u16 = 8;

/// The areas of the overview, frames included.
pub(super) struct Arrangement {
    /// Recovery, Segments, Volumes and Replicas.
    pub(super) panes: [Rect; 4],
    pub(super) events: Option<Rect>,
    /// False on a low screen, where neighbors share a border.
    pub(super) has_own_borders: bool,
}

/// Returns the width of the narrowest pane.
pub(super) fn pane_width(area: Rect) -> u16 {
    if area.width < TWO_COLUMNS { area.width } else { area.width / 2 }
}

pub(super) fn arrange(area: Rect, heights: [Height; 4]) -> Arrangement {
    if area.width < TWO_COLUMNS {
        let (area, events) = split_events(area, &[&heights]);
        let has_own_borders = total(&heights, |it| it.min) <= area.height;
        return Arrangement { panes: stack(area, heights, has_own_borders), events, has_own_borders };
    }
    let [recovery, segments, volumes, replicas] = heights;
    let columns = [[recovery, segments], [volumes, replicas]];
    // The rows line up unless that would take lines from a pane that needs them.
    let rows = [larger(recovery, volumes), larger(segments, replicas)];
    let fits_aligned = total(&rows, |it| it.wanted).saturating_add(MIN_EVENTS) <= area.height;
    let needs = if fits_aligned { [rows; 2] } else { columns };
    let (area, events) = split_events(area, &needs.each_ref().map(<[Height; 2]>::as_slice));
    let wastes = |(column, index): (&[Height; 2], usize)| {
        let given = share(area.height.saturating_sub(2 * BORDERS), rows);
        let lines = |index: usize| (column.get(index).map(|it| it.wanted), given.get(index).copied());
        let ((wanted, given), (other_wanted, other_given)) = (lines(index), lines(1 - index));
        wanted > given && other_wanted.map(|it| it + 1) < other_given
    };
    let is_aligned = fits_aligned || !columns.iter().flat_map(|it| [(it, 0), (it, 1)]).any(wastes);
    let [left, right] = if is_aligned { [rows; 2] } else { columns };
    let [left_area, right_area] = Layout::horizontal([Constraint::Fill(1); 2]).areas(area);
    let [recovery, segments] = stack(left_area, left, true);
    let [volumes, replicas] = stack(right_area, right, true);
    Arrangement { panes: [recovery, segments, volumes, replicas], events, has_own_borders: true }
}

fn larger(a: Height, b: Height) -> Height {
    Height { min: a.min.max(b.min), wanted: a.wanted.max(b.wanted) }
}

/// Returns the lines of a column of panes with their borders.
fn total(heights: &[Height], lines: impl Fn(&Height) -> u16) -> u16 {
    let framed = heights.iter().map(|it| lines(it).saturating_add(BORDERS));
    framed.fold(0, u16::saturating_add)
}

/// Takes the Events pane off the bottom of `area` if the `columns` of summaries can spare the lines.
fn split_events(area: Rect, columns: &[&[Height]]) -> (Rect, Option<Rect>) {
    let spare = |lines: fn(&Height) -> u16| {
        let needed = columns.iter().map(|it| total(it, lines)).max();
        area.height.saturating_sub(needed.unwrap_or(0))
    };
    if spare(|it| it.wanted.min(COMFORTABLE).max(it.min)) < MIN_EVENTS {
        return (area, None);
    }
    let height = spare(|it| it.wanted).clamp(MIN_EVENTS, MAX_EVENTS);
    let [rest, events] = Layout::vertical([Constraint::Fill(1), Constraint::Length(height)]).areas(area);
    (rest, Some(events))
}

/// Places panes one below the other.
fn stack<const N: usize>(area: Rect, heights: [Height; N], has_own_borders: bool) -> [Rect; N] {
    let count = u16::try_from(N).unwrap_or(u16::MAX);
    let overlap = u16::from(!has_own_borders);
    let borders = count * BORDERS - (count - 1) * overlap;
    let mut y = area.y;
    share(area.height.saturating_sub(borders), heights).map(|lines| {
        let pane = Rect::new(area.x, y, area.width, lines + BORDERS);
        y = y.saturating_add(pane.height - overlap);
        pane.intersection(area)
    })
}

/// Deals out `lines` one at a time: first up to each pane's minimum, then up to what it wants, then the rest.
fn share<const N: usize>(mut lines: u16, heights: [Height; N]) -> [u16; N] {
    let mut given = [0; N];
    let limits: [fn(&Height) -> u16; 3] = [|it| it.min, |it| it.wanted, |_| u16::MAX];
    for limit in limits {
        while lines > 0 {
            let all = given.iter_mut().zip(&heights);
            let open = all.filter(|(given, height)| **given < limit(height));
            let Some((smallest, _)) = open.min_by_key(|(given, _)| **given) else {
                break;
            };
            *smallest += 1;
            lines -= 1;
        }
    }
    given
}

#[cfg(test)]
mod tests {
    use super::*;

    fn heights(wanted: [u16; 4]) -> [Height; 4] {
        wanted.map(|wanted| Height { min: 2, wanted })
    }

    #[test]
    fn no_pane_is_left_empty_while_another_needs_lines() {
        assert_eq!(share(20, heights([2, 30, 3, 4])), [2, 11, 3, 4]);
        let layout = arrange(Rect::new(0, 0, 120, 27), heights([3, 40, 40, 3]));
        assert_eq!(layout.panes.map(|it| it.height), [5, 18, 18, 5]);
    }

    #[test]
    fn rows_line_up_when_everything_fits() {
        let layout = arrange(Rect::new(0, 0, 120, 27), heights([3, 8, 6, 4]));
        assert_eq!(layout.panes.map(|it| it.height), [8, 10, 8, 10]);
        assert_eq!(layout.events.map(|it| it.height), Some(9));
    }

    #[test]
    fn a_low_screen_shares_borders_to_keep_two_lines_for_each_pane() {
        let layout = arrange(Rect::new(0, 0, 80, 13), heights([9; 4]));
        assert!(!layout.has_own_borders);
        assert_eq!(layout.panes.map(|it| (it.y, it.height)), [(0, 4), (3, 4), (6, 4), (9, 4)]);
    }
}
