//! The segments of the selected partition, in the space that a short table leaves on a large screen.

use crossterm::event::KeyCode;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;

use super::partition::PartitionView;
use super::parts::{render_rule, take_top};
use super::strip;
use crate::dashboard::kit::view::Theme;
use crate::dashboard::kit::view::drawn::{Target, clickable};
use crate::dashboard::panes::segments::state::facts::{LogKey, find};
use crate::dashboard::state::State;

/// A gap, the title, the strip, and the header of the table with two rows.
const MIN_HEIGHT: u16 = 2 + strip::HEIGHT + 3;

/// Draws a partition in `area`, which spans the inside of a frame. It draws nothing if that is too low.
pub(crate) fn render(state: &State, log: &LogKey, theme: &Theme, mut area: Rect, buf: &mut Buffer) {
    if area.height < MIN_HEIGHT {
        return;
    }
    let Some(facts) = state.shown().retention.as_ref() else { return };
    let Some(view) = find(facts, log).and_then(|(number, _)| PartitionView::of(state, facts, number, theme)) else {
        return;
    };
    take_top(&mut area, 1);
    render_rule(&format!("Segments of {}", log.1), theme, take_top(&mut area, 1), buf);
    view.render_preview(area, buf);
    clickable(area, Target::Key(KeyCode::Enter));
}
