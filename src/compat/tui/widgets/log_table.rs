//! The table of partitions, as the Recovery pane draws it.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::dashboard::kit::view::Theme;
use crate::dashboard::panes::recovery::view::RecoveryPane;
use crate::dashboard::state::State;

use super::SortableTable;

/// Draws the partitions in the order of the state's table, scrolled so that the selected one is visible.
pub fn log_table(_table: &mut SortableTable, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    RecoveryPane::render_table(state, theme, area, buf);
}
