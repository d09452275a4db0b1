//! Remembers where the last frame drew its rows, keys and tables, so that `screen::input` can resolve a click or a key.
//!
//! Widgets draw into a bare buffer, so they add to a record that belongs to the drawing thread.
//! Outside of [`record_frame`], they add nothing.

use std::cell::RefCell;

use crossterm::event::KeyCode;
use ratatui::layout::{Position, Rect};

use crate::dashboard::action::Action;

thread_local! {
    static FRAME: RefCell<Option<FrameRecord>> = const { RefCell::new(None) };
}

/// What a click on a part of the screen does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ClickTarget {
    Key(KeyCode),
    Action(Action),
    /// Selects the row this far from the cursor, or opens the selected one.
    RowFromCursor(isize),
    /// Opens the row with this index and name in its own pane. It is for tables without a cursor, as on the overview.
    ListedRow(usize, String),
    /// Sorts by the column with this index and title.
    ColumnTitle(usize, String),
}

impl ClickTarget {
    pub(crate) fn row(index: usize, cursor: usize) -> Self {
        Self::RowFromCursor(index.cast_signed() - cursor.cast_signed())
    }
}

/// A change to the order of a *self-sorting* table, which orders its rows by the text of their cells.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SortChange {
    /// Sorts by the column this many places to the right.
    ByNeighbor(isize),
    /// Sorts by the column with this index.
    ByColumn(usize),
    Reverse,
}

/// The table that has the cursor.
#[derive(Debug, Clone)]
pub(crate) enum DrawnTable {
    /// The pane has sorted the rows, by the column with this index if one has an arrow.
    SortedByPane(Option<usize>),
    /// `order` has the pane's index of each row from the top, or is empty if no column is chosen.
    SelfSorting { order: Vec<usize>, cursor_row: usize },
}

/// What the page keys add to the scroll position or the cursor of a dialog, so that they skip no line.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Paging {
    pub(crate) up: isize,
    pub(crate) down: isize,
    /// The distance to the end of the text; `None` if a cursor moves instead.
    pub(crate) to_end: Option<isize>,
}

/// What one frame has drawn that a later click or key needs.
#[derive(Debug, Default)]
pub(crate) struct FrameRecord {
    pub(crate) click_targets: Vec<(Rect, ClickTarget)>,
    pub(crate) table: Option<DrawnTable>,
    pub(crate) paging: Option<Paging>,
    /// Where the first topic name is drawn whose common prefix is replaced by `*`. The legend for `*` goes below it.
    pub(crate) first_abbreviation: Option<Position>,
    /// The changes of order that the operator asked for. A self-sorting table applies them when it is drawn next.
    pub(crate) sort_changes: Vec<SortChange>,
}

impl FrameRecord {
    /// Returns the target that was drawn last at a cell.
    pub(crate) fn target_at(&self, cell: Position) -> Option<ClickTarget> {
        let found = self.click_targets.iter().rfind(|(area, _)| area.contains(cell));
        found.map(|(_, target)| target.clone())
    }
}

pub(crate) fn record_frame(sort_changes: Vec<SortChange>, draw: impl FnOnce()) -> FrameRecord {
    FRAME.set(Some(FrameRecord { sort_changes, ..FrameRecord::default() }));
    draw();
    FRAME.take().unwrap_or_default()
}

pub(crate) fn edit_frame_record(change: impl FnOnce(&mut FrameRecord)) {
    FRAME.with_borrow_mut(|drawn| drawn.as_mut().map(change));
}

pub(crate) fn mark_clickable(area: Rect, target: ClickTarget) {
    edit_frame_record(|drawn| drawn.click_targets.push((area, target)));
}
