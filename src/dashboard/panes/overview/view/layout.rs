//! Divides the overview among its panes by what they have to show.

use ratatui::layout::{Constraint, Layout, Rect};

use crate::dashboard::kit::view::cells;
use crate::dashboard::screen::pane::Height;

/// From this width on, the panes stand in two columns.
const TWO_COLUMNS: u16 = 116;
/// The top and the bottom border of a pane.
const BORDERS: u16 = 2;
/// The lines of the Events pane, borders included.
const MIN_EVENTS: u16 = 4;
const MAX_EVENTS: u16 = 10;
/// The most lines of the Writes pane.
const MAX_GRAPH: u16 = 12;
/// The Events pane is left out if a summary would get fewer lines than this.
const COMFORTABLE: u16 = 8;

/// The areas of the overview, frames included.
pub(super) struct Arrangement {
    /// Recovery, Segments, Volumes and Replicas.
    pub(super) panes: [Rect; 4],
    pub(super) writes: Option<Rect>,
    pub(super) events: Option<Rect>,
    /// False on a low screen, where neighbors share a border.
    pub(super) has_own_borders: bool,
}

/// Returns the width of the narrowest pane.
pub(super) fn pane_width(area: Rect) -> u16 {
    if area.width < TWO_COLUMNS { area.width } else { area.width / 2 }
}

/// `writes` is the pane above the others, which only a running broker has.
pub(super) fn arrange(area: Rect, writes: Option<Height>, heights: [Height; 4]) -> Arrangement {
    if area.width >= TWO_COLUMNS {
        return in_two_columns(area, writes, heights);
    }
    let column: Vec<Height> = writes.into_iter().chain(heights).collect();
    let (area, events) = split_events(area, &[&column]);
    let has_own_borders = total(&column, |height| height.min) <= area.height;
    let mut areas = stack(area, &column, has_own_borders).into_iter();
    let writes = writes.and_then(|_| areas.next());
    let panes = heights.map(|_| areas.next().unwrap_or_default());
    Arrangement { panes, writes, events, has_own_borders }
}

fn in_two_columns(area: Rect, writes: Option<Height>, heights: [Height; 4]) -> Arrangement {
    let [recovery, segments, volumes, replicas] = heights;
    // The rows line up unless that would take lines from a pane that needs them.
    let rows = [larger(recovery, volumes), larger(segments, replicas)];
    let band = writes.map_or(0, |height| {
        // The graph grows into the lines that no other pane can fill.
        let unused =
            area.height.saturating_sub(total(&rows, |height| height.wanted).saturating_add(MAX_EVENTS + BORDERS));
        (area.height / 5).clamp(height.min, height.wanted.max(height.min)).max(unused.min(MAX_GRAPH)) + BORDERS
    });
    let [top, area] = Layout::vertical([Constraint::Length(band), Constraint::Fill(1)]).areas(area);
    let is_aligned = total(&rows, |height| height.wanted).saturating_add(MIN_EVENTS) <= area.height;
    let [left, right] = if is_aligned { [rows; 2] } else { [[recovery, segments], [volumes, replicas]] };
    let (area, events) = split_events(area, &[&left, &right]);
    let [left_area, right_area] = Layout::horizontal([Constraint::Fill(1); 2]).areas(area);
    let mut areas = stack(left_area, &left, true).into_iter().chain(stack(right_area, &right, true));
    let panes = heights.map(|_| areas.next().unwrap_or_default());
    Arrangement { panes, writes: writes.map(|_| top), events, has_own_borders: true }
}

fn larger(a: Height, b: Height) -> Height {
    Height::new(a.min.max(b.min), a.wanted.max(b.wanted))
}

/// Returns the lines of a column of panes with their borders.
fn total(heights: &[Height], lines: impl Fn(&Height) -> u16) -> u16 {
    let framed = heights.iter().map(|height| lines(height).saturating_add(BORDERS));
    framed.fold(0, u16::saturating_add)
}

/// Takes the Events pane off the bottom of `area` if the `columns` of summaries can spare the lines.
fn split_events(area: Rect, columns: &[&[Height]]) -> (Rect, Option<Rect>) {
    let spare = |lines: fn(&Height) -> u16| {
        let needed = columns.iter().map(|column| total(column, lines)).max();
        area.height.saturating_sub(needed.unwrap_or(0))
    };
    if spare(|height| height.wanted.min(COMFORTABLE).max(height.min)) < MIN_EVENTS {
        return (area, None);
    }
    let height = spare(|height| height.wanted).clamp(MIN_EVENTS, MAX_EVENTS);
    let [rest, events] = Layout::vertical([Constraint::Fill(1), Constraint::Length(height)]).areas(area);
    (rest, Some(events))
}

/// Places panes one below the other.
fn stack(area: Rect, heights: &[Height], has_own_borders: bool) -> Vec<Rect> {
    let count = cells(heights.len());
    let overlap = u16::from(!has_own_borders);
    let borders = count * BORDERS - (count - 1) * overlap;
    let mut y = area.y;
    let place = |lines: u16| {
        let pane = Rect::new(area.x, y, area.width, lines + BORDERS);
        y = y.saturating_add(pane.height - overlap);
        pane.intersection(area)
    };
    share(area.height.saturating_sub(borders), heights).into_iter().map(place).collect()
}

/// Deals out `lines` one at a time: first up to each pane's minimum, then up to what it wants. The pane that wants the
/// most gets the rest, because it is the likeliest to have more to show.
fn share(mut lines: u16, heights: &[Height]) -> Vec<u16> {
    let mut given = vec![0; heights.len()];
    let limits: [fn(&Height) -> u16; 2] = [|height| height.min, |height| height.wanted];
    for limit in limits {
        loop {
            let steps = given.iter_mut().zip(heights).filter(|(given, height)| **given < limit(height));
            let steps =
                steps.map(|(given, height)| (if *given == height.min { height.next } else { *given + 1 }, given));
            let Some((next, given)) =
                steps.filter(|(next, given)| next - **given <= lines).min_by_key(|(next, _)| *next)
            else {
                break;
            };
            lines -= next - *given;
            *given = next;
        }
    }
    if let Some((largest, _)) = given.iter_mut().zip(heights).max_by_key(|(_, height)| height.wanted) {
        *largest += lines;
    }
    given
}

#[cfg(test)]
mod tests {
    use super::*;

    fn heights(wanted: [u16; 4]) -> [Height; 4] {
        wanted.map(|wanted| Height::new(2, wanted))
    }

    #[test]
    fn no_pane_is_left_empty_while_another_needs_lines() {
        assert_eq!(share(20, &heights([2, 30, 3, 4])), [2, 11, 3, 4]);
        let layout = arrange(Rect::new(0, 0, 120, 27), None, heights([3, 40, 40, 3]));
        assert_eq!(layout.panes.map(|pane| pane.height), [5, 18, 18, 5]);
    }

    #[test]
    fn a_pane_with_little_to_show_gets_no_more_lines() {
        let layout = arrange(Rect::new(0, 0, 160, 39), Some(Height::new(3, 6)), heights([7, 24, 14, 3]));
        assert_eq!(layout.writes.map(|area| area.height), Some(8));
        assert_eq!(layout.panes.map(|pane| pane.height), [9, 18, 22, 5]);
    }

    #[test]
    fn a_pane_gets_no_lines_that_it_cannot_use() {
        let panes = [Height::new(2, 9), Height { min: 1, wanted: 6, next: 5 }];
        assert_eq!((share(7, &panes), share(10, &panes)), (vec![6, 1], vec![5, 5]));
    }

    #[test]
    fn rows_line_up_when_everything_fits() {
        let layout = arrange(Rect::new(0, 0, 120, 27), None, heights([3, 8, 6, 4]));
        assert_eq!(layout.panes.map(|pane| pane.height), [8, 10, 8, 10]);
        assert_eq!(layout.events.map(|area| area.height), Some(9));
    }

    #[test]
    fn a_low_screen_shares_borders_to_keep_two_lines_for_each_pane() {
        let layout = arrange(Rect::new(0, 0, 80, 13), None, heights([9; 4]));
        assert!(!layout.has_own_borders);
        assert_eq!(layout.panes.map(|pane| (pane.y, pane.height)), [(0, 4), (3, 4), (6, 4), (9, 4)]);
    }
}
