//! The bars of the log dirs, as the Recovery pane draws them.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::dashboard::kit::view::Theme;
use crate::dashboard::panes::recovery::view::RecoveryPane;
use crate::dashboard::state::world::World;

/// Returns how many of `available` lines the log dirs take.
pub fn dir_rows_height(world: &World, available: u16) -> u16 {
    let dirs = u16::try_from(world.logs.dirs.len()).unwrap_or(u16::MAX);
    dirs.clamp(1, (available / 3).max(1))
}

/// Draws a bar for each log dir, or one for all of them if `area` is too low.
pub fn dir_rows(world: &World, theme: &Theme, area: Rect, buf: &mut Buffer) {
    RecoveryPane::render_dirs(world, theme, area, buf);
}
