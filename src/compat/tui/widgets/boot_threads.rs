//! The partitions that the recovery threads of a starting broker work on.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use crate::dashboard::kit::view::Theme;
use crate::dashboard::panes::recovery::view::RecoveryPane;
use crate::dashboard::state::world::World;

/// The lines that a table above the threads keeps.
const TABLE_LINES: u16 = 8;

/// Returns how many lines the threads take, of `available` lines that they share with a table.
pub fn boot_threads_height(world: &World, available: u16) -> u16 {
    let threads = world.booting().map_or(0, |boot| boot.report.works.len());
    let wanted = u16::try_from(threads).unwrap_or(u16::MAX).saturating_add(2);
    let spare = available.saturating_sub(TABLE_LINES).min(available / 2);
    if threads == 0 || spare < 3 { 0 } else { wanted.min(spare) }
}

/// Draws a row for each thread below an empty line.
pub fn boot_threads(world: &World, theme: &Theme, area: Rect, buf: &mut Buffer) {
    if world.booting().is_some() && area.height > 0 {
        let rows = Rect { y: area.y + 1, height: area.height - 1, ..area };
        RecoveryPane::render_in_progress(world, theme, rows, buf);
    }
}
