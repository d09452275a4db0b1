//! The interface of a pane, and of its summary on the overview.

use crossterm::event::KeyEvent;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::text::Span;

use super::keymap::Binding;
use crate::dashboard::action::Action;
use crate::dashboard::kit::view::{KeyHint, Theme};
use crate::dashboard::state::State;

/// A part of the screen with its own keys. It formats the state and never changes it.
pub(crate) trait Pane {
    /// Draws the pane with its frames. `area` may have any size.
    fn render(&mut self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer);

    fn on_key(&self, state: &State, key: KeyEvent) -> Option<Action>;

    /// Returns all keys of the pane, for the help.
    fn bindings(&self, state: &State) -> Vec<&'static Binding>;

    /// Returns the keys that the footer shows, most useful first. The footer adds the global keys that fit.
    fn key_hints(&self, _state: &State) -> Vec<KeyHint> {
        Vec::new()
    }
}

/// The lines that a summary needs inside its frame.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SummaryHeight {
    /// The lines for the most important facts. An 80x24 screen has 2 or 3 for each pane.
    pub(crate) min: u16,
    pub(crate) max_useful: u16,
    /// The smallest height above `min` at which the summary shows more.
    pub(crate) next_useful: u16,
}

impl SummaryHeight {
    /// Returns the height of a summary that can use each further line.
    pub(crate) const fn new(min: u16, max_useful: u16) -> Self {
        Self { min, max_useful, next_useful: min + 1 }
    }
}

/// A pane as the overview shows it. The overview draws the frame.
pub(crate) trait Summary {
    /// Returns the headline fact for the top right corner of the frame, in at most 38 columns.
    fn headline(&self, state: &State, theme: &Theme) -> Option<Span<'static>>;

    fn height(&self, state: &State, width: u16) -> SummaryHeight;

    /// Draws the content, most important facts first. `area` may have any size.
    fn render(&self, state: &State, theme: &Theme, area: Rect, buf: &mut Buffer);
}
