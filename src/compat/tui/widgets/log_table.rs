//! The table of partitions, as the Recovery pane draws it.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::app::State;
use crate::tui::panes::RecoveryPane;
use crate::tui::theme::Theme;

use super::SortableTable;

/// Draws the partitions in the order of the state's table, scrolled so that the selected one is visible.
pub fn log_table(_table: &mut SortableTable, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer) {
    RecoveryPane::render_table(state, theme, area, buf);
}
