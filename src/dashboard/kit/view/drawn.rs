//! Remembers where the last frame drew its rows, keys and tables, so that `screen::input` can resolve a click or a key.
//!
//! Widgets draw into a bare buffer, so they add to a record that belongs to the drawing thread.
//! Outside of [`record`], they add nothing.

use std::cell::RefCell;

use crossterm::event::KeyCode;
use ratatui::layout::{Position, Rect};

use crate::dashboard::action::Action;

thread_local! {
    static FRAME: RefCell<Option<Drawn>> = const { RefCell::new(None) };
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ClickTarget {
    Key(KeyCode),
    Act(Action),
    /// Selects the row this far from the cursor, or opens the selected one.
    Row(isize),
    /// Opens the row with this index and name in its own pane. It is for tables without a cursor, as on the overview.
    Listed(usize, String),
    /// Sorts by the column with this index and title.
    Column(usize, String),
}

impl ClickTarget {
    pub(crate) fn row(index: usize, cursor: usize) -> Self {
        Self::Row(index.cast_signed() - cursor.cast_signed())
    }
}

/// A request to sort by the column this many places to the right, by the column with this index, or in reverse. It is
/// for a *self-sorting* table, which the widget orders by its cell texts because the pane has no order of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Resort {
    Beside(isize),
    By(usize),
    Reverse,
}

/// The table that has the cursor.
#[derive(Debug, Clone)]
pub(crate) enum DrawnTable {
    /// The state orders its rows. The index is that of the column with the arrow.
    Ordered(Option<usize>),
    /// It sorts itself. `order` has the state's index of each row, unless it is empty, and `place` is the cursor's row.
    SelfSorting { order: Vec<usize>, place: usize },
}

/// The steps by which a dialog scrolls without skipping a line.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Paging {
    pub(crate) up: isize,
    pub(crate) down: isize,
    /// The step to the last position; `None` if a cursor moves instead.
    pub(crate) end: Option<isize>,
}

#[derive(Debug, Default)]
pub(crate) struct Drawn {
    pub(crate) targets: Vec<(Rect, ClickTarget)>,
    pub(crate) table: Option<DrawnTable>,
    pub(crate) paging: Option<Paging>,
    /// Where the first topic name is drawn whose common prefix is replaced by `*`. The legend for `*` goes below it.
    pub(crate) first_abbreviation: Option<Position>,
    /// The changes of order that the next frame applies.
    pub(crate) resorts: Vec<Resort>,
}

impl Drawn {
    /// Returns the target that was drawn last at a cell.
    pub(crate) fn target_at(&self, cell: Position) -> Option<ClickTarget> {
        let found = self.targets.iter().rfind(|(area, _)| area.contains(cell));
        found.map(|(_, target)| target.clone())
    }
}

/// Draws a frame, and returns what it has recorded.
pub(crate) fn record(resorts: Vec<Resort>, draw: impl FnOnce()) -> Drawn {
    FRAME.set(Some(Drawn { resorts, ..Drawn::default() }));
    draw();
    FRAME.take().unwrap_or_default()
}

/// Changes the record of the frame that is being drawn.
pub(crate) fn note(change: impl FnOnce(&mut Drawn)) {
    FRAME.with_borrow_mut(|drawn| drawn.as_mut().map(change));
}

pub(crate) fn clickable(area: Rect, target: ClickTarget) {
    note(|drawn| drawn.targets.push((area, target)));
}
